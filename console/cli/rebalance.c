/* rebalance: gives each primary its share of the slots, keys, bytes or load. */
#include "common/memory.h"
#include "console/cli/cli_count.h"
#include "console/cli/cli_plan.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include <stdio.h>
#include <stdlib.h>

enum {
    REBALANCE_BY,
    REBALANCE_WEIGHT,
    REBALANCE_THRESHOLD,
    REBALANCE_MEASURE,
    REBALANCE_MAX_MOVES,
    REBALANCE_WATCH,
    REBALANCE_ACCEPT_LOSS
};

enum { MEASURE_SECONDS = 10, WATCH_MOVES = 100, WATCH_POLL_MS = 1000, HOUR_MS = 3600 * 1000 };

struct rebalance {
    struct cli *cli;
    struct plan_rebalance_request *request; /* owned */
    int64_t seconds;                        /* of a measurement of the load */
    bool accepts_loss;
};

/* Measures what the plan needs, and makes it. */
static bool rebalance_plan(struct rebalance *rebalance, struct plan *plan, struct error *error)
{
    struct cli *cli = rebalance->cli;
    enum plan_measure by = rebalance->request->by;
    struct slot_set all = {};
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    if (by == PLAN_BY_KEYS || by == PLAN_BY_BYTES)
        cli_count_keys(cli, &all, by == PLAN_BY_BYTES);
    if (by == PLAN_BY_LOAD &&
        (!cli_count_loads(cli, rebalance->seconds * 1000) || cli_model(cli) == NULL)) {
        cli->error[0] = '\0';
        return error_set(error, "the load could not be measured: the nodes don't answer");
    }
    cli_count_keys_of_targets(cli, MODEL_NOBODY);
    if (!plan_rebalance(cli->model, rebalance->request, plan, error))
        return false;
    if (rebalance->accepts_loss)
        plan->eviction = PLAN_EVICTION_ACCEPTED;
    return true;
}

static int rebalance_once(struct rebalance *rebalance)
{
    struct plan plan;
    struct error error;
    if (rebalance->request->by == PLAN_BY_LOAD) {
        cli_print(rebalance->cli, "measuring the load for %lld s\n", (long long)rebalance->seconds);
        fflush(stdout);
    }
    return rebalance_plan(rebalance, &plan, &error)
               ? cli_plan_run(rebalance->cli, &plan)
               : cli_fail(rebalance->cli, CLI_PROBLEM, "%s", error.text);
}

/* --- --watch --- */

struct rebalance_watch {
    /* When each of the allowed moves was last used, as a ring that begins with the oldest; 0:
     * never. */
    int64_t *moved_at;
    unsigned limit, oldest;
    bool was_uneven;    /* in the last measurement */
    struct error state; /* what was last printed */
};

static unsigned rebalance_moves_left(const struct rebalance_watch *watch)
{
    unsigned left = 0;
    for (unsigned i = 0; i < watch->limit; i++)
        left += watch->moved_at[i] == 0 || client_now() - watch->moved_at[i] >= HOUR_MS;
    return left;
}

/* Prints the state if it has changed. */
static void rebalance_tell(struct cli *cli, struct rebalance_watch *watch, const char *state)
{
    struct format clock;
    if (strcmp(state, watch->state.text) == 0)
        return;
    error_set(&watch->state, "%s", state);
    cli_print(cli, "%s  %s\n", format_clock(&clock, client_wall_clock()), state);
    cli_print_line(
        cli, json_pack("{s:I,s:s}", "at", (json_int_t)client_wall_clock(), "text", state));
    fflush(stdout);
}

static int rebalance_move(struct cli *cli, struct rebalance_watch *watch, struct plan *plan)
{
    for (unsigned i = plan_slot_count(plan); i > 0; i--) {
        watch->moved_at[watch->oldest] = client_now();
        watch->oldest = (watch->oldest + 1) % watch->limit;
    }
    rebalance_tell(cli, watch, "the load is still uneven: moving slots");
    int code = cli_plan_run(cli, plan);
    if (code != CLI_DONE)
        return code;
    json_t *line = json_object();
    for (const struct cli_field *field = cli_plan_fields; field->name != NULL; field++)
        if (json_object_set(line, field->name, json_object_get(cli->document, field->name)) == 0)
            json_object_del(cli->document, field->name);
    cli_print_line(cli, line);
    return cli_model(cli) != NULL ? CLI_DONE : CLI_NO_CONNECTION; /* for the new owners */
}

/* Slots move only after two uneven measurements in a row, so that a short peak moves none. */
static int rebalance_watch_round(struct rebalance *rebalance, struct rebalance_watch *watch)
{
    struct plan plan;
    struct error error;
    const char *state = "the load is uneven: measuring again";
    bool was_uneven = watch->was_uneven;
    unsigned left = rebalance->request->most_moves = rebalance_moves_left(watch);
    watch->was_uneven = false;
    if (!rebalance_plan(rebalance, &plan, &error)) {
        error_prefix(&error, "waiting");
        rebalance_tell(rebalance->cli, watch, error.text);
        return CLI_DONE;
    }
    if (plan.step_count > 0 && was_uneven)
        return rebalance_move(rebalance->cli, watch, &plan);
    if (plan.step_count > 0)
        watch->was_uneven = true;
    else if (plan.distance <= plan.threshold)
        state = "the load is balanced";
    else if (left == 0)
        state = "the load is uneven, but the hourly move limit has been reached (--max-moves)";
    else
        state = "the load is uneven, but no move would spread it more evenly";
    rebalance_tell(rebalance->cli, watch, state);
    plan_free(&plan);
    return CLI_DONE;
}

/* Ends at the first move that fails or is cancelled, or at a signal between moves. */
static int rebalance_keep_level(struct rebalance *rebalance)
{
    struct cli *cli = rebalance->cli;
    struct rebalance_watch watch = { .limit = rebalance->request->most_moves };
    bool yes = cli->options.yes;
    int code = CLI_DONE;
    cli_print(cli,
        "measure the load every %lld s, and move up to %u slots per hour to keep it balanced\n",
        (long long)rebalance->seconds, watch.limit);
    if (!cli->options.dry_run && !cli_plan_confirm(cli, "Move slots without asking again?"))
        return CLI_NOT_CONFIRMED;
    watch.moved_at = memory_alloc_zeroed(watch.limit, sizeof *watch.moved_at);
    cli->options.yes = cli->lines = true;
    while (code == CLI_DONE)
        code = rebalance_watch_round(rebalance, &watch);
    cli->options.yes = yes;
    free(watch.moved_at);
    return code;
}

/* --- the command --- */

static bool rebalance_read_load_options(struct rebalance *rebalance, const char *const *values)
{
    struct cli *cli = rebalance->cli;
    const char *seconds = values[REBALANCE_MEASURE], *moves = values[REBALANCE_MAX_MOVES];
    int64_t most = values[REBALANCE_WATCH] != NULL ? WATCH_MOVES : SLOT_COUNT;
    if (rebalance->request->by != PLAN_BY_LOAD &&
        (seconds != NULL || moves != NULL || values[REBALANCE_WATCH] != NULL)) {
        cli_fail(cli, CLI_USAGE, "--measure, --max-moves and --watch need --by load");
        return false;
    }
    if ((seconds != NULL &&
            !cli_read_number(cli, "--measure", seconds, 1, 3600, &rebalance->seconds)) ||
        (moves != NULL && !cli_read_number(cli, "--max-moves", moves, 1, SLOT_COUNT, &most)))
        return false;
    rebalance->request->most_moves = (unsigned)most;
    return true;
}

static int rebalance_check(struct cli *cli, const struct cli_arguments *arguments)
{
    const char *const *values = arguments->values;
    struct rebalance rebalance = { .cli = cli };
    struct error error;
    rebalance.request =
        plan_rebalance_read(NULL, values[REBALANCE_BY], NULL, values[REBALANCE_THRESHOLD], &error);
    if (rebalance.request == NULL)
        return cli_fail(cli, CLI_USAGE, "%s", error.text);
    bool valid = rebalance_read_load_options(&rebalance, values);
    free(rebalance.request);
    return valid ? CLI_DONE : CLI_USAGE;
}

static int rebalance_run(struct cli *cli, const struct cli_arguments *arguments)
{
    const char *const *values = arguments->values;
    struct rebalance rebalance = { .cli = cli,
        .seconds = MEASURE_SECONDS,
        .accepts_loss = values[REBALANCE_ACCEPT_LOSS] != NULL };
    struct error error;
    if (values[REBALANCE_WATCH] != NULL)
        cli->poll_ms = WATCH_POLL_MS;
    const struct model *model = cli_model_for_moves(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    rebalance.request = plan_rebalance_read(
        model, values[REBALANCE_BY], values[REBALANCE_WEIGHT], values[REBALANCE_THRESHOLD], &error);
    if (rebalance.request == NULL)
        return cli_fail(cli, CLI_USAGE, "%s", error.text);
    int code = !rebalance_read_load_options(&rebalance, values) ? CLI_USAGE
               : values[REBALANCE_WATCH] != NULL                ? rebalance_keep_level(&rebalance)
                                                                : rebalance_once(&rebalance);
    free(rebalance.request);
    return code;
}

const struct cli_command rebalance_command = {
    .name = "rebalance",
    .usage = "[--by slots|keys|bytes|load] [--weight NODE=W,...] [--threshold PERCENT] [--watch]",
    .summary = "balance slots, keys, bytes or load across all primaries",
    .description =
        "Gives all primaries, including those that have none yet, the same number of slots; with "
        "--by, the same number of keys or the same amount of memory. As little data as possible is "
        "moved. A slot can't be split: if one holds more than a node's share, the plan says so.\n"
        "--weight changes a node's share: 2 doubles it, and 0 empties the node so that it can be "
        "removed.\n"
        "If a node doesn't report the size of its slots, their size is estimated from up to 16 "
        "keys per slot, and the plan says so.\n"
        "--by load measures the commands of each slot and their CPU time, and moves as few slots "
        "as possible to balance both. All primaries need cluster-slot-stats-enabled. With --watch, "
        "it runs until it is stopped or a move fails, and moves slots whenever two measurements in "
        "a row are uneven. With --json, it then prints one line for each plan and each change of "
        "state. Stop it before you empty a node, or it gives that node slots again. Redis and "
        "Valkey report only CPU time, and not that of scripts without a #!lua line.",
    .options = { [REBALANCE_BY] = { "--by", "slots|keys|bytes|load",
                     "what to balance (default slots)" },
        [REBALANCE_WEIGHT] = { "--weight", "NODE=W,...",
            "the node's weight (default 1); 0 moves all its slots away", .is_list = true },
        [REBALANCE_THRESHOLD] = { "--threshold", "PERCENT",
            "do nothing if all nodes are this close to their share (default 2, or 10 with --by "
            "load)" },
        [REBALANCE_MEASURE] = { "--measure", "SECONDS",
            "how long the load is measured (default 10)" },
        [REBALANCE_MAX_MOVES] = { "--max-moves", "SLOTS",
            "with --by load, the most slots to move (default: no limit, or 100 per hour with "
            "--watch)" },
        [REBALANCE_WATCH] = { "--watch", NULL, "keep the load balanced" },
        [REBALANCE_ACCEPT_LOSS] = { "--accept-loss", NULL,
            "with --yes or --watch, move slots even if a target has to evict keys" } },
    .examples = { { "slotctl -p 7001 rebalance --weight 7004=0",
                      "Moves all slots away from the node on port 7004, which can then be "
                      "removed." },
        { "slotctl -p 7001 rebalance --by bytes --dry-run",
            "Shows what would be moved to balance memory usage." },
        { "slotctl -p 7001 --rate 5000 rebalance --by load --watch --yes",
            "Keeps the load balanced, and moves at most 5000 keys per second." } },
    .plans = true,
    .check = rebalance_check,
    .run = rebalance_run,
};
