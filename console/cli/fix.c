/* fix: repairs what `check` finds. After each repair the cluster is checked again, because one
 * repair can make others unnecessary, or possible. */
#include "console/cli/cli_findings.h"
#include "console/cli/cli_interrupt.h"
#include "console/cli/cli_plan.h"
#include "console/model/format.h"
#include "console/model/lost_keys.h"
#include "console/model/poll.h"
#include "console/model/recovery.h"

enum {
    FIX_ACCEPT_LOSS,
    FIX_RANGE,
    FIX_MERGE,
    REPAIRS_MAX = 1000,
    OVER_MS = 3000, /* some figures are measured once per second */
};

enum fix_pass { FIX_PASS_MEET, FIX_PASS_OTHERS, FIX_PASS_NOT_ACCEPTED, FIX_PASSES };

struct fix {
    struct cli *cli;
    const struct cli_arguments *arguments;
    struct slot_set lossy, merged;
    struct slot_set range; /* empty: not given */
    bool may_evict;        /* the user accepts evictions at the targets of moves */
    bool lost; /* keys may have been lost: earlier, or by a repair, as the user had accepted */
    unsigned emptied; /* slots that were given an owner without any keys */
    json_t *repairs;  /* for the document */
    unsigned done, failed;
};

static bool fix_is_loss(const struct finding *finding)
{
    return strcmp(finding->row->name, "keys-lost") == 0;
}

static bool fix_is_named(const struct fix *fix, const struct finding *finding)
{
    for (int i = 0; i < fix->arguments->count; i++)
        if (strcmp(fix->arguments->words[i], finding->row->name) == 0)
            return true;
    return false;
}

static bool fix_is_in_range(const struct fix *fix, const struct finding *finding)
{
    bool may_be_anywhere = finding->repair == REPAIR_REVEAL_KEYS;
    return slot_set_is_empty(&fix->range) ||
           (may_be_anywhere && !slot_set_is_empty(&fix->merged)) ||
           (finding->slots != NULL && slot_set_overlaps(finding->slots, &fix->range));
}

/* Whether the user wants this repaired: the findings named, or all but notes. A finding caused by
 * another goes away with its cause, unless only this one can be repaired. */
static bool fix_is_wanted(const struct fix *fix, const struct finding *finding)
{
    bool effect = finding->cause != NULL;
    if (fix_is_loss(finding) || !fix_is_in_range(fix, finding))
        return false;
    if (fix->arguments->count == 0)
        return finding->severity != FINDING_NOTE && !effect;
    return fix_is_named(fix, finding) &&
           (!effect || (finding->repair != REPAIR_NONE && finding->cause->repair == REPAIR_NONE));
}

static bool fix_check_name(struct cli *cli, const char *name)
{
    struct buffer known = {};
    const struct finding_row *row;
    for (unsigned i = 0; (row = findings_row(i)) != NULL; i++) {
        if (strcmp(row->name, name) == 0) {
            buffer_free(&known);
            return true;
        }
        buffer_printf(&known, "%s%s", i > 0 ? ", " : "", row->name);
    }
    cli_fail(cli, CLI_USAGE, "there is no finding \"%.60s\"; valid names are %.*s", name,
        (int)known.len, known.data);
    buffer_free(&known);
    return false;
}

static bool fix_check_names(struct cli *cli, const struct cli_arguments *arguments)
{
    for (int i = 0; i < arguments->count; i++)
        if (!fix_check_name(cli, arguments->words[i]))
            return false;
    return true;
}

static bool fix_needs_monitor(const struct cli_arguments *arguments)
{
    const struct finding_row *row;
    for (unsigned i = 0; (row = findings_row(i)) != NULL; i++)
        for (int w = 0; w < arguments->count; w++)
            if (row->needs_monitor && strcmp(arguments->words[w], row->name) == 0)
                return true;
    return false;
}

static bool fix_read_lossy(struct fix *fix, const char *value)
{
    static const char before_slots[] = "evictions,";
    struct error error;
    if (value == NULL)
        return true;
    if (strcmp(value, "evictions") == 0) {
        fix->may_evict = true;
        return true;
    }
    if (strncmp(value, before_slots, strlen(before_slots)) == 0) {
        fix->may_evict = true;
        value += strlen(before_slots);
    }
    if (strcmp(value, "all") == 0) {
        slot_set_add_range(&fix->lossy, 0, SLOT_COUNT - 1);
        fix->may_evict = true;
        return true;
    }
    if (slot_set_parse(bytes_of(value), &fix->lossy, &error))
        return true;
    cli_fail(fix->cli, CLI_USAGE, "--accept-loss: %s, \"evictions\" or \"all\"", error.text);
    return false;
}

static bool fix_read_merged(struct fix *fix, const char *value)
{
    struct error error;
    if (value != NULL && strcmp(value, "all") == 0) {
        slot_set_add_range(&fix->merged, 0, SLOT_COUNT - 1);
    } else if (value != NULL && !slot_set_parse(bytes_of(value), &fix->merged, &error)) {
        cli_fail(fix->cli, CLI_USAGE, "--merge: %s, or \"all\"", error.text);
        return false;
    }
    return true;
}

/* --range also limits the slots of the other options. */
static bool fix_read_options(struct fix *fix, const struct cli_arguments *arguments)
{
    const char *range = arguments->values[FIX_RANGE];
    struct error error;
    if (range != NULL && !slot_set_parse(bytes_of(range), &fix->range, &error)) {
        cli_fail(fix->cli, CLI_USAGE, "--range: %s", error.text);
        return false;
    }
    if (!fix_read_lossy(fix, arguments->values[FIX_ACCEPT_LOSS]) ||
        !fix_read_merged(fix, arguments->values[FIX_MERGE]))
        return false;
    if (range != NULL) {
        slot_set_intersect(&fix->lossy, &fix->range);
        slot_set_intersect(&fix->merged, &fix->range);
    }
    return true;
}

/* Whether the finding has slots that are outside --range. */
static bool fix_exceeds_range(const struct fix *fix, const struct finding *finding)
{
    return !slot_set_is_empty(&fix->range) && finding->slots != NULL &&
           !slot_set_is_subset(finding->slots, &fix->range);
}

static void fix_report(
    struct fix *fix, const struct finding *finding, const char *result, const char *why)
{
    json_array_append_new(
        fix->repairs, json_pack("{s:s,s:s,s:s,s:s,s:s}", "kind", finding->row->name, "node",
                          finding->name, "text", finding->text, "result", result, "why", why));
}

/* Whether both describe the same problem. The text may contain figures that change, but one node
 * may have several slots or directives to repair. */
static bool fix_is_same(const json_t *repair, const struct finding *finding)
{
    const char *kind = json_string_value(json_object_get(repair, "kind"));
    const char *node = json_string_value(json_object_get(repair, "node"));
    const char *text = json_string_value(json_object_get(repair, "text"));
    bool alone = node[0] != '\0' && finding->slots == NULL && finding->setting == SETTING_COUNT;
    return strcmp(text, finding->text) == 0 ||
           (alone && strcmp(kind, finding->row->name) == 0 && strcmp(node, finding->name) == 0);
}

/* Whether the same finding was reported before, with this result. */
static bool fix_has_reported(
    const struct fix *fix, const struct finding *finding, const char *result)
{
    size_t i;
    json_t *repair;
    json_array_foreach(fix->repairs, i, repair)
    {
        if (fix_is_same(repair, finding) &&
            strcmp(json_string_value(json_object_get(repair, "result")), result) == 0)
            return true;
    }
    return false;
}

static bool fix_leave(struct fix *fix, const struct finding *finding, const char *why)
{
    if (!fix_has_reported(fix, finding, "not repaired")) {
        cli_print(fix->cli, "%s\n  not repaired: %s\n", finding->text, why);
        fix_report(fix, finding, "not repaired", why);
    }
    fix->failed++;
    return true;
}

/* The slots in which the plan may lose keys. A Valkey replica that takes over also deletes its keys
 * in the slots of other shards. */
static struct slot_set fix_find_lossy_slots(
    const struct fix *fix, const struct finding *finding, const struct plan *plan)
{
    struct slot_set slots = {};
    int64_t strays = plan->kind == PLAN_FAILOVER ? plan->steps[0].strays : 0;
    if (strays == RECOVERY_STRAYS_UNKNOWN)
        slot_set_add_range(&slots, 0, SLOT_COUNT - 1);
    else if (strays > 0)
        slots = recovery_find_stray_slots(
            fix->cli->model, model_find_id(fix->cli->model, &finding->repair_node));
    slot_set_add_all(&slots, finding->slots);
    return slots;
}

/* Writes the arguments that accept the loss of these slots. A long list is replaced by "all" if
 * that can't apply to another finding. */
static void fix_write_lossy(const struct fix *fix, const struct finding *finding,
    const struct slot_set *slots, struct buffer *out)
{
    enum { LIST_MAX = 200 };
    const struct findings *findings = &fix->cli->model->findings;
    size_t start = out->len, of_kind = 0;
    for (size_t i = 0; i < findings->total; i++)
        of_kind += findings->items[i]->row == finding->row;
    format_ranges(slots, 0, out);
    if (out->len - start > LIST_MAX && of_kind == 1) {
        out->len = start;
        buffer_printf(out, "all %s", finding->row->name);
    }
}

/* Leaves a finding without a plan. If only a possible loss of keys forbids the repair, says how to
 * accept that. */
static bool fix_leave_unplanned(struct fix *fix, const struct finding *finding, const char *why)
{
    struct plan plan;
    struct error ignored;
    if (finding->slots == NULL || !plan_repair(fix->cli->model, finding,
                                      &(struct plan_loss){ finding->slots }, &plan, &ignored))
        return fix_leave(fix, finding, why);
    struct buffer text = {};
    buffer_printf(&text, "%s; to proceed anyway: --accept-loss ", why);
    struct slot_set slots = fix_find_lossy_slots(fix, finding, &plan);
    fix_write_lossy(fix, finding, &slots, &text);
    if (!slot_set_is_empty(&fix->range) && !slot_set_is_subset(&slots, &fix->range))
        buffer_append_text(&text, ", without --range");
    if (plan.kind == PLAN_FAILOVER) /* `why` names only the first risk */
        buffer_printf(&text, "\n  warning: %s", plan_losses(&plan));
    plan_free(&plan);
    buffer_terminate(&text);
    fix_leave(fix, finding, text.data);
    buffer_free(&text);
    return true;
}

/* Whether --yes would accept a cost that the user may not be aware of. */
static bool fix_must_be_named(const struct fix *fix, const struct plan *plan)
{
    return plan->has_price && fix->cli->options.yes && !fix->cli->options.dry_run &&
           fix->arguments->count == 0;
}

static unsigned fix_count_empty_slots(const struct plan *plan)
{
    unsigned slots = 0;
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == PLAN_CLAIM && plan->steps[i].keys == 0)
            slots += slot_set_count(plan->steps[i].slots);
    return slots;
}

/* Plans and runs one repair. Returns false if fix must stop: the user said no, or it failed. */
static bool fix_repair(struct fix *fix, const struct finding *finding, int *code)
{
    struct cli *cli = fix->cli;
    struct plan plan;
    struct error error;
    if (fix_has_reported(fix, finding, "repaired")) {
        if (finding->repair == REPAIR_REVEAL_KEYS && !slot_set_is_empty(&fix->range))
            return true; /* the remaining keys are outside the range */
        bool met = finding->repair == REPAIR_MEET;
        error_set(&error, "it persists after the repair%s%s", met ? ": " : "",
            met ? plan_repair_meet_caveat : "");
        return fix_leave(fix, finding, error.text);
    }
    struct plan_loss accepted = { &fix->lossy, fix->may_evict && !fix_exceeds_range(fix, finding),
        &fix->merged };
    if (!plan_repair(cli->model, finding, &accepted, &plan, &error)) {
        /* An error may be too short for the whole advice. */
        bool is_advice = bytes_start_with(bytes_of(finding->advice), bytes_of(error.text));
        return fix_leave_unplanned(fix, finding, is_advice ? finding->advice : error.text);
    }
    if (plan.kind == PLAN_FAILOVER && plan.steps[0].strays > 0) {
        struct slot_set slots = fix_find_lossy_slots(fix, finding, &plan);
        if (!slot_set_is_subset(&slots, &fix->lossy)) {
            plan_free(&plan);
            return fix_leave_unplanned(fix, finding,
                "the new primary would also delete keys in slots that you haven't named");
        }
    }
    if (fix_must_be_named(fix, &plan)) {
        plan_free(&plan);
        return fix_leave(fix, finding,
            "the repair has side effects (see --dry-run), so --yes applies it only if you name the "
            "finding");
    }
    cli_print(cli, "%s\n", finding->text);
    fix_report(fix, finding, cli->options.dry_run ? "planned" : "repaired", "");
    bool loses = plan.loses_keys || plan.may_have_lost_keys;
    int64_t overwritten = cli->keys_overwritten;
    fix->emptied += fix_count_empty_slots(&plan);
    *code = cli_plan_run(cli, &plan);
    fix->done += *code == CLI_DONE;
    fix->lost |= loses || cli->keys_overwritten > overwritten;
    return *code == CLI_DONE;
}

/* Nodes are introduced to each other first, because other repairs may need that. Moves that
 * --accept-loss doesn't name come last: fix stops at a conflict, and might never reach the others. */
static enum fix_pass fix_pass_of(const struct fix *fix, const struct finding *finding)
{
    bool moves_keys = finding->repair == REPAIR_FINISH_MOVE || finding->repair == REPAIR_MOVE_KEYS;
    if (finding->repair == REPAIR_MEET)
        return FIX_PASS_MEET;
    return moves_keys && !slot_set_is_empty(&fix->lossy) &&
                   !slot_set_overlaps(finding->slots, &fix->lossy)
               ? FIX_PASS_NOT_ACCEPTED
               : FIX_PASS_OTHERS;
}

/* The next finding from `at` on that is to be repaired; NULL: there is none. */
static const struct finding *fix_next(const struct fix *fix, size_t *at)
{
    const struct findings *findings = &fix->cli->model->findings;
    while (*at < FIX_PASSES * findings->count) {
        size_t pass = *at / findings->count;
        const struct finding *finding = findings->items[(*at)++ % findings->count];
        if (fix_is_wanted(fix, finding) && fix_pass_of(fix, finding) == pass)
            return finding;
    }
    return NULL;
}

/* Whether the finding that was repaired last is gone. */
static bool fix_is_over(void *context)
{
    const struct fix *fix = context;
    const struct findings *findings = &fix->cli->model->findings;
    const json_t *last = json_array_get(fix->repairs, json_array_size(fix->repairs) - 1);
    for (size_t i = 0; i < findings->count; i++)
        if (fix_is_same(last, findings->items[i]))
            return false;
    return true;
}

static int fix_all(struct fix *fix)
{
    struct cli *cli = fix->cli;
    const struct finding *finding;
    size_t at = 0;
    while (fix->done < REPAIRS_MAX && (finding = fix_next(fix, &at)) != NULL) {
        unsigned done = fix->done;
        int code = CLI_DONE;
        bool may_return = finding->repair == REPAIR_MEET;
        if (!fix_repair(fix, finding, &code))
            return code;
        if (cli_interrupt_has_arrived())
            return cli_fail(
                cli, CLI_PROBLEM, "interrupted; run slotctl fix again for any remaining repairs");
        if (fix->done == done || cli->options.dry_run)
            continue;
        if (cli_find_all(cli, false, false) == NULL)
            return CLI_NO_CONNECTION;
        client_run_until(cli->client, fix_is_over, fix, OVER_MS);
        if (may_return)
            cli_findings_confirm(cli);
        at = 0;
        fix->failed = 0;
    }
    return CLI_DONE;
}

static bool fix_has_work(void *context)
{
    size_t at = 0;
    return fix_next(context, &at) != NULL;
}

/* Some findings count only when they have lasted for longer than the first check takes. */
static void fix_wait_for_named(struct fix *fix)
{
    const struct finding_row *row;
    int64_t longest = 0;
    for (unsigned i = 0; (row = findings_row(i)) != NULL; i++)
        for (int w = 0; w < fix->arguments->count; w++)
            if (strcmp(fix->arguments->words[w], row->name) == 0 && row->settle_ms > longest)
                longest = row->settle_ms;
    if (longest <= FINDINGS_BRIEF_MS || fix_has_work(fix))
        return;
    cli_print(fix->cli, "observing the nodes for 30 seconds\n");
    client_run_until(
        fix->cli->client, fix_has_work, fix, 2 * MODEL_WINDOW_MS + longest + FINDINGS_BRIEF_MS);
}

/* Lost keys are shown until a user dismisses them. No repair exists, so none has failed. */
static void fix_print_losses(struct fix *fix)
{
    const struct findings *findings = &fix->cli->model->findings;
    for (size_t i = 0; i < findings->count; i++) {
        const struct finding *finding = findings->items[i];
        if (!fix_is_loss(finding))
            continue;
        cli_print(fix->cli, "%s\n  not repaired: %s\n", finding->text, finding->advice);
        fix_report(fix, finding, "not repaired", finding->advice);
        fix->lost = true;
    }
}

/* A named finding may only be the effect of another, in which case nothing was done about it. */
static void fix_leave_effects(struct fix *fix)
{
    const struct findings *findings = &fix->cli->model->findings;
    struct error why;
    for (size_t i = 0; i < findings->count; i++) {
        const struct finding *finding = findings->items[i];
        if (finding->cause == NULL || !fix_is_named(fix, finding) || !fix_is_in_range(fix, finding))
            continue;
        error_set(&why, "its cause, %s, must be repaired first: %s", finding->cause->row->name,
            finding->cause->text);
        fix_leave(fix, finding, why.text);
    }
}

static bool fix_sees_other_copy(const struct model *model)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (recovery_is_last_copy(model, i) || recovery_has_orphaned_keys(model, i) ||
            model->nodes[i]->figures.copy_keys > 0)
            return true;
    return false;
}

static void fix_print_emptied(const struct fix *fix, const char *start)
{
    if (fix->emptied > 0 && !fix->cli->options.dry_run)
        cli_print(fix->cli,
            "%sno keys were found for %u of the slots that had no owner: any keys that they "
            "contained are lost%s%s\n",
            start, fix->emptied,
            fix_sees_other_copy(fix->cli->model) ? ", unless a replica or a dump.rdb.replaced-* "
                                                   "file still has them: see slotctl check"
                                                 : "",
            fix->lost && fix->done > 1 ? ". See above for other possible losses" : "");
}

static void fix_print_end(const struct fix *fix)
{
    const struct findings *findings = &fix->cli->model->findings;
    bool notes = false, others = false;
    for (size_t i = 0; i < findings->count; i++) {
        const struct finding *finding = findings->items[i];
        notes |= finding->severity == FINDING_NOTE;
        others |= finding->severity != FINDING_NOTE && !fix_is_loss(finding);
    }
    if (fix->emptied > 0 && !fix->cli->options.dry_run)
        fix_print_emptied(fix, "the repairs are done, but ");
    else if (fix->done > 0)
        cli_print(fix->cli, "%s\n",
            fix->cli->options.dry_run ? "nothing was changed: this is what fix would do"
            : fix->lost ? "the repairs are done, but keys may have been lost: see above"
            : lost_keys_are_in_doubt(fix->cli->model)
                ? "the repairs are done, but a primary is missing keys: run slotctl check"
            : others || fix->cli->model->open > 0 ? "the repairs are done"
                                                  : "everything is repaired");
    else
        cli_print(fix->cli, "there is nothing to repair%s\n",
            fix->lost ? ", but keys may have been lost: see above"
            : notes   ? "; notes are repaired only if you name them"
                      : "");
    if (fix->cli->model->open > 0 && !others)
        cli_print(fix->cli, "some slots are open and seem to be moving. If their move has just "
                            "been interrupted, run slotctl fix again in 10 seconds\n");
    if (others && !fix->cli->options.dry_run &&
        (fix->arguments->count > 0 || !slot_set_is_empty(&fix->range)))
        cli_print(fix->cli,
            "this applies only to the findings that you have selected: slotctl check reports "
            "others. The most serious is: %s\n",
            fix->cli->model->verdict.text);
}

static int fix_check(struct cli *cli, const struct cli_arguments *arguments)
{
    struct fix fix = { .cli = cli };
    return fix_check_names(cli, arguments) && fix_read_options(&fix, arguments) ? CLI_DONE
                                                                                : CLI_USAGE;
}

static int fix_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct fix fix = { .cli = cli, .arguments = arguments };
    if (!fix_read_options(&fix, arguments))
        return CLI_USAGE;
    model_poll_ask_all_settings(cli_model_unasked(cli)); /* for the ACL users of replicas */
    if (cli_find_all(cli, fix_needs_monitor(arguments), false) == NULL)
        return CLI_NO_CONNECTION;
    cli_findings_confirm(cli);
    fix_wait_for_named(&fix);
    fix.repairs = json_array();
    bool is_resumed = cli->file != NULL; /* resume continues, and reports a loss when it ends */
    cli->may_have_lost_keys &= is_resumed;
    int code = fix_all(&fix);
    if (code == CLI_DONE && fix.done == 0 && fix.failed == 0)
        fix_leave_effects(&fix);
    fix_print_losses(&fix);
    cli_set(cli, "repairs", fix.repairs);
    if (code != CLI_DONE || fix.failed > 0)
        fix_print_emptied(&fix, "");
    if (code != CLI_DONE)
        return code;
    if (fix.failed > 0)
        return cli_fail(cli, CLI_PROBLEM, "%u finding%s left; see above", fix.failed,
            fix.failed == 1 ? " is" : "s are");
    fix_print_end(&fix);
    if (fix.lost && fix.done == 0 && !is_resumed)
        return cli_fail(
            cli, CLI_PROBLEM, "the loss will be reported until you run slotctl check --dismiss");
    return cli->may_have_lost_keys && !is_resumed
               ? cli_fail(cli, CLI_PROBLEM, "a move may have lost keys; see above")
               : CLI_DONE;
}

static const struct cli_field fix_fields[] = {
    { "repairs", "for each finding: kind, node (empty if none), text, result (planned, repaired, "
                 "not repaired), why (the reason if it was not repaired)" },
    {},
};

const struct cli_command fix_command = {
    .name = "fix",
    .usage = "[--accept-loss SLOTS] [--merge SLOTS] [--range SLOTS] [FINDING ...]",
    .summary = "repair what check finds",
    .description =
        "Repairs everything that check finds, or only the named findings. Each repair is shown "
        "first and must be confirmed; --yes confirms all, and --dry-run only shows them. "
        "Interrupted slot moves are finished or rolled back. Slots without an owner are assigned "
        "to the node that has most of their keys, once all primaries have reported their key "
        "counts.\n"
        "A repair that could lose or overwrite keys is skipped, and fix explains why. To allow it, "
        "use --accept-loss with these slots or with \"all\"; --yes is not enough. Keys are listed "
        "before they are overwritten; after the first 200, they are only counted.\n"
        "A move whose target would evict keys is skipped, too. --accept-loss evictions allows that "
        "and nothing else; slots may follow, as in evictions,0-99. \"all\" allows every loss, "
        "including evictions. With --range, no keys outside that range are overwritten or merged, "
        "and evictions are allowed only for findings whose slots are all in it.\n"
        "An atomic migration that fails can leave a copy of a slot behind. That copy may be "
        "outdated, but it may also be the only one, so fix leaves it alone. --merge moves its keys "
        "to the owner, which brings back any that the owner has deleted. To discard it instead, "
        "run CLUSTER FLUSHSLOT on its node.\n"
        "Some repairs have side effects: a script is killed, connections are closed, or a node may "
        "use more memory. --yes applies them only if you name the finding. Notes, too, are "
        "repaired only if you name them. If you name hot-slot or hot-key, HOTKEYS or MONITOR runs "
        "for a second on each busy primary.\n"
        "fix can be interrupted and run again.",
    .options = { [FIX_ACCEPT_LOSS] = { "--accept-loss", "SLOTS|all",
                     "allow key loss in these slots (0-99,200), in all, or only by eviction "
                     "(evictions)",
                     .is_list = true },
        [FIX_RANGE] = { "--range", "SLOTS", "repair only findings about these slots (0-99,200)",
            .is_list = true },
        [FIX_MERGE] = { "--merge", "SLOTS|all",
            "merge leftover copies of these slots into their owners; deleted keys may reappear",
            .is_list = true } },
    .examples = { { "slotctl -p 7001 fix --dry-run", "Shows what would be done." },
        { "slotctl -p 7001 fix slots-open --yes", "Finishes moves that were interrupted." } },
    .completion = "@findings",
    .fields = fix_fields,
    .plans = true,
    .reports_losses = true,
    .words_max = -1,
    .check = fix_check,
    .run = fix_run,
};
