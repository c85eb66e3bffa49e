/* check: finds what is wrong with the cluster, and names the commands that repair it. */
#include "common/text.h"
#include "console/cli/cli_findings.h"
#include "console/cli/resume.h"
#include "console/client/client.h"
#include "console/client/read_only.h"
#include "console/model/guard.h"
#include "console/model/lost_keys.h"
#include "console/model/old_views.h"
#include "console/model/poll.h"
#include "console/model/verdict.h"
#include "console/operation/last_seen.h"
#include <string.h>

enum { CHECK_HOT_KEYS, CHECK_QUIET, CHECK_DISMISS };

/* --quiet hides neither what --hot-keys has found nor the fact that MONITOR has run. */
static bool check_has_load_to_report(const struct model *model)
{
    for (size_t i = 0; i < model->findings.count; i++)
        if (model->findings.items[i]->row->needs_monitor)
            return true;
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->load.at != 0 && !model->nodes[i]->load.is_of_traffic)
            return true;
    return false;
}

/* "16384 of 16384 slots served". A running owner doesn't serve its slots while its cluster_state is
 * fail, so then the line says only that they have one. */
static struct finding_text check_describe_slots(const struct model *model)
{
    struct finding_text text;
    unsigned failing = 0;
    for (size_t i = 0; i < model->findings.count; i++)
        failing += strcmp(model->findings.items[i]->row->name, "cluster-state-fail") == 0;
    if (failing == 0)
        text_print(text.text, sizeof text.text, "%u of %d slots served", model->served, SLOT_COUNT);
    else
        text_print(text.text, sizeof text.text,
            "%u of %d slots have a running owner, but cluster_state is fail on %u node%s",
            model->served, SLOT_COUNT, failing, failing == 1 ? "" : "s");
    return text;
}

/* Lists the losses, because another console may have found some that the user hasn't seen. Those
 * that this run finds are not dismissed. Returns false if no node answers. */
static bool check_dismiss(struct cli *cli)
{
    int64_t now = client_wall_clock();
    struct model *model = cli_model_with_losses(cli);
    if (model == NULL)
        return false;
    const char *verb = cli->options.dry_run ? "would dismiss" : "dismissing";
    for (unsigned i = 0; i < model->log.loss_count; i++)
        if (model->log.losses[i].wall <= now)
            cli_print(cli, "%s: %s\n", verb, model->log.losses[i].text);
    int missed = old_views_find_missed(model);
    if (missed != MODEL_NOBODY)
        cli_print(cli, "%s: %s\n", verb, old_views_describe(model, missed).text);
    if (model->damaged_file[0] != '\0')
        cli_print(cli, "%s: the damaged state file %s\n", verb, model->damaged_file);
    if (!cli->options.dry_run)
        lost_keys_dismiss(model, now);
    return true;
}

static int check_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct error error;
    bool dismisses = arguments->values[CHECK_DISMISS] != NULL && !cli->options.dry_run;
    if (dismisses && !read_only_permits(&cli->options.client, &error))
        return cli_fail(cli, CLI_NOT_CONFIRMED, "%s", error.text);
    if (arguments->values[CHECK_DISMISS] != NULL && !check_dismiss(cli))
        return CLI_NO_CONNECTION;
    struct finding_text holders = { "" };
    if (dismisses)
        holders = guard_name_protected_nodes(cli->model);
    bool quiet = arguments->values[CHECK_QUIET] != NULL;
    bool hot_keys = arguments->values[CHECK_HOT_KEYS] != NULL;
    struct model *model = cli_find_all(cli, hot_keys, quiet);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    if (dismisses && !last_seen_update(model, true))
        return cli_fail(cli, CLI_PROBLEM,
            "nothing was dismissed, because slotctl can't write to its state directory "
            "($XDG_STATE_HOME/slotctl or ~/.local/state/slotctl)");
    if (holders.text[0] != '\0' && guard_name_protected_nodes(model).text[0] == '\0')
        cli_announce(cli,
            "slotctl no longer protects the files of %s. They may have the last copy of moved "
            "keys, so copy them now if you haven't",
            holders.text);
    cli_findings_confirm(cli);
    bool silent = quiet && !(hot_keys && check_has_load_to_report(model));
    int code = cli_findings_exit(cli, silent);
    if (silent && code == CLI_DONE)
        return code;
    if (quiet && hot_keys) /* cli_find_all has left it out */
        cli_announce(cli, "%s", model_poll_monitor_notice);
    const struct findings *findings = &model->findings;
    const char *verdict = model_level_text(model->verdict.level);
    for (size_t i = 0; i < findings->count; i++)
        cli_findings_print(cli, findings->items[i]);
    cli_print(cli, "%s  %zu node%s, %s: %u problem%s, %u warning%s\n", verdict, model->node_count,
        model->node_count == 1 ? "" : "s", check_describe_slots(model).text, findings->problems,
        findings->problems == 1 ? "" : "s", findings->warnings, findings->warnings == 1 ? "" : "s");
    resume_print_hint(cli, model);
    cli_set(cli, "verdict", json_string(verdict));
    cli_set(cli, "problems", json_integer(findings->problems));
    cli_set(cli, "warnings", json_integer(findings->warnings));
    cli_set(cli, "slots_served", json_integer(model->served));
    cli_set(cli, "findings", findings_to_json(findings));
    return code;
}

static const struct cli_field check_fields[] = {
    { "verdict", "OK, warning or FAIL" },
    { "problems", "number of findings that affect clients now" },
    { "warnings", "number of findings that will affect clients unless they are repaired" },
    { "slots_served", "number of slots that are being served" },
    { "findings", "most serious first: kind, severity, text, node, slots, cause (the kind of "
                  "another finding, or null), repair (what to do, or null)" },
    { "interrupted", "a summary of what slotctl resume would list, or null" },
    {},
};

const struct cli_command check_command = {
    .name = "check",
    .usage = "[--hot-keys] [--quiet] [--dismiss]",
    .summary = "find problems, and show how to repair them",
    .description =
        "Looks for slots that no node serves, that are open (their move was interrupted) or that "
        "two nodes claim; for nodes that don't answer, refuse writes or disagree about the "
        "cluster; for replicas that are disconnected or lagging; and for conditions that will soon "
        "become problems. It changes nothing in the cluster. The exit code is 1 if there is a "
        "problem, and 5 if there are only warnings; notes don't count.",
    .options = { [CHECK_HOT_KEYS] = { "--hot-keys", NULL,
                     "also find the busiest keys and slots: runs HOTKEYS or MONITOR for a second "
                     "on each busy primary" },
        [CHECK_QUIET] = { "--quiet", NULL,
            "print nothing when all is well, for cron; hot keys and any use of MONITOR are still "
            "reported" },
        [CHECK_DISMISS] = { "--dismiss", NULL,
            "stop reporting views-outdated and the key losses found so far" } },
    .examples = { { "slotctl -p 7001 check",
        "Discovers the cluster through the node on port 7001, and checks every node." } },
    .fields = check_fields,
    .reads = true,
    .reports_losses = true,
    .run = check_run,
};
