/* wait: waits until the cluster is healthy, agrees with itself, or is in sync. Each state includes
 * the conditions of those before it. */
#include "console/cli/wait.h"
#include "common/memory.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include "console/model/permission.h"
#include "console/model/poll.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    LOST_MS = 600000, /* a host may restart in that time */
    IDLE_MS = 20000,  /* replicas try to connect once per second */
    SAY_AGAIN_MS = 10000,
    START_MS = 5000
};

static const char *const wait_names[] = {
    [WAIT_OK] = "ok",
    [WAIT_AGREED] = "agreed",
    [WAIT_SYNCED] = "synced",
};

/* The replication offset that the replicas of a primary have to reach. */
struct wait_target {
    struct node_id primary;
    int64_t offset;
};

struct waiting {
    struct cli *cli;
    const struct model *model;
    enum wait_state state;
    struct node_id only;         /* the replica that counts; empty: all */
    bool patient;                /* without a limit */
    bool holds;                  /* the state is reached */
    bool is_agreed;              /* only the replicas may still be awaited */
    bool has_unknown_node;       /* a node doesn't know another */
    int64_t started;             /* client_now() */
    uint64_t rounds;             /* of the model; data from before these may be out of date */
    struct wait_target *targets; /* owned */
    size_t target_count, target_capacity;
    int64_t lost_since; /* client_now() when a node stopped answering or agreeing; or 0 */
    int64_t idle_ms;    /* how long a replica has received nothing from a working primary */
    int64_t looked_at;  /* client_now() when that was last measured; 0: never */
    char why[300];      /* what is still missing */
    bool why_shown;     /* the cursor is on the line that shows it */
    int64_t said_at;    /* client_now() when it was last printed to a log; at first the start */
};

static bool wait_misses(struct waiting *waiting, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Keeps the reason for the error, and shows it: at once on a terminal, and periodically in a log if
 * the wait has no limit. Returns false. */
static bool wait_misses(struct waiting *waiting, const char *format, ...)
{
    char before[sizeof waiting->why];
    memcpy(before, waiting->why, sizeof before);
    va_list args;
    va_start(args, format);
    vsnprintf(waiting->why, sizeof waiting->why, format, args);
    va_end(args);
    if (isatty(STDOUT_FILENO) && strcmp(before, waiting->why) != 0) {
        cli_print(waiting->cli, "\r  waiting: %.60s\033[K", waiting->why);
        fflush(stdout);
        waiting->why_shown = true;
    } else if (waiting->patient && client_now() - waiting->said_at >= SAY_AGAIN_MS) {
        cli_print(waiting->cli, "waiting: %s\n", waiting->why);
        fflush(stdout);
        waiting->said_at = client_now();
    }
    return false;
}

/* A node that is running, but refuses slotctl, keeps its earlier view and figures in the model.
 * They may be those of the process before a restart. */
static bool wait_has_answer(struct waiting *waiting, int index)
{
    const struct model_node *node = waiting->model->nodes[index];
    struct finding_text name = finding_node_name(waiting->model, index);
    if (node->address.port == 0)
        return wait_misses(waiting,
            "%s %s. If it was restarted without its nodes.conf, it has a new ID: see slotctl check",
            name.text, finding_node_state(node).text);
    if (model_node_is_lost(node) || (!node->has_view && node->trouble[0] == '\0'))
        return wait_misses(waiting, "%s %s", name.text, finding_node_state(node).text);
    return (node->has_view && node->contact == MODEL_ANSWERED) ||
           wait_misses(waiting, "%s doesn't answer: %s", name.text, node->trouble);
}

/* A replica that is down doesn't count: the cluster works without it. */
static bool wait_is_ok(struct waiting *waiting)
{
    const struct model *model = waiting->model;
    bool ok = model->served == SLOT_COUNT && model->disputed == 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        ok &= model_node_is_lost(node) ||
              (node->has_view && node->says_ok && node->health != MODEL_SUSPECTED);
    }
    return ok ||
           wait_misses(waiting, "%s",
               model->verdict.text[0] != '\0' ? model->verdict.text : "the nodes don't agree yet");
}

static bool wait_is_agreed(struct waiting *waiting)
{
    const struct model *model = waiting->model;
    char one[64], other[64];
    int64_t age;
    for (int i = 0; i < (int)model->node_count; i++)
        if (!wait_has_answer(waiting, i))
            return false;
    for (int i = 0; i < (int)model->node_count; i++) {
        model_node_name(model, i, one, sizeof one);
        for (int j = 0; j < (int)model->node_count; j++) {
            enum model_opinion opinion = model_opinion(model, i, j, &age);
            if (opinion != MODEL_THINKS_SELF && opinion != MODEL_THINKS_OK) {
                waiting->has_unknown_node = opinion == MODEL_THINKS_NOTHING;
                return wait_misses(waiting, "%s reports %s as: %s", one,
                    model_node_name(model, j, other, sizeof other), model_opinion_text(opinion));
            }
        }
    }
    return true;
}

/* The offset that this primary had when it was first seen, or its lowest since a restart. */
static int64_t wait_target(struct waiting *waiting, const struct model_node *primary)
{
    for (size_t i = 0; i < waiting->target_count; i++) {
        struct wait_target *target = &waiting->targets[i];
        if (!node_id_equal(&target->primary, &primary->id))
            continue;
        if (!primary->figures.loading && primary->figures.offset < target->offset)
            target->offset = primary->figures.offset;
        return target->offset;
    }
    MEMORY_RESERVE(waiting->targets, waiting->target_capacity, waiting->target_count + 1);
    waiting->targets[waiting->target_count++] =
        (struct wait_target){ primary->id, primary->figures.offset };
    return primary->figures.offset;
}

static bool wait_is_synced(struct waiting *waiting)
{
    const struct model *model = waiting->model;
    char name[64];
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        if (node_id_is_set(&waiting->only) ? !node_id_equal(&waiting->only, &node->id)
                                           : !node->replica)
            continue;
        model_node_name(model, i, name, sizeof name);
        if (!wait_has_answer(waiting, i))
            return false;
        if (!node->replica)
            return wait_misses(waiting, "%s is no longer a replica", name);
        if (node->figures_at < waiting->started)
            return wait_misses(waiting, "replica %s doesn't answer INFO", name);
        if (model_cannot_load(model, node))
            return wait_misses(waiting, "%s", finding_describe_unreadable(model, i).text);
        if (primary == MODEL_NOBODY || !node->figures.link_up)
            return wait_misses(waiting, "replica %s isn't connected to its primary", name);
        /* After a full sync, the keys aren't in that file until the rewrite ends. */
        if (node_id_is_set(&waiting->only) && node->figures.rewrite_pending &&
            !node->figures.rewrite_failed)
            return wait_misses(waiting, "replica %s is writing its append-only file", name);
        int64_t left = wait_target(waiting, model->nodes[primary]) - node->figures.offset;
        if (left > 0) {
            return wait_misses(
                waiting, "replica %s is %lld bytes behind its primary", name, (long long)left);
        }
    }
    return true;
}

static bool wait_counts(const struct waiting *waiting, const struct model_node *node)
{
    return !node_id_is_set(&waiting->only) || node_id_equal(&waiting->only, &node->id);
}

/* Whether a node refuses slotctl, has lost its address, has been forgotten or promoted, or is a
 * replica that answers but gets no data that it can read, although its primary could send some. */
static bool wait_is_idle(const struct waiting *waiting)
{
    const struct model *model = waiting->model;
    for (size_t i = 0; waiting->state == WAIT_SYNCED && i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        bool refuses = node->contact == MODEL_ANSWERED
                           ? permission_is_refused(node, PERMISSION_INFO)
                           : model_node_responds(node) && node->contact != MODEL_SCRIPT_RUNS;
        bool was_promoted = node_id_is_set(&waiting->only) && !node->replica;
        if ((refuses || was_promoted || node->address.port == 0) && wait_counts(waiting, node))
            return true;
        if (primary != MODEL_NOBODY && wait_counts(waiting, node) && !model_node_is_lost(node) &&
            !node->figures.link_up && (!node->syncs || model_cannot_load(model, node)) &&
            !node->figures.loading && model_node_is_serving(model->nodes[primary]))
            return true;
    }
    return waiting->has_unknown_node;
}

/* A sync that the primary refuses appears to be in progress for a moment on every retry. */
static bool wait_has_been_idle(struct waiting *waiting)
{
    int64_t now = client_now();
    int64_t passed = waiting->looked_at != 0 ? now - waiting->looked_at : 0;
    waiting->looked_at = now;
    waiting->idle_ms += wait_is_idle(waiting) ? passed : -passed;
    if (waiting->idle_ms < 0)
        waiting->idle_ms = 0;
    return waiting->idle_ms > IDLE_MS;
}

/* Whether a node that counts has not answered, or has received no data, or the nodes have
 * disagreed, for too long. */
static bool wait_is_hopeless(struct waiting *waiting)
{
    const struct model *model = waiting->model;
    bool lost = false, is_loading = false;
    if (wait_has_been_idle(waiting))
        return true;
    for (size_t i = 0; i < model->node_count; i++) {
        lost |= model_node_is_lost(model->nodes[i]) && wait_counts(waiting, model->nodes[i]);
        is_loading |= model->nodes[i]->figures.loading;
    }
    lost |= !waiting->is_agreed && !is_loading;
    if (!lost)
        waiting->lost_since = 0;
    else if (waiting->lost_since == 0)
        waiting->lost_since = client_now();
    return lost && client_now() - waiting->lost_since > LOST_MS;
}

static bool wait_holds(struct waiting *waiting)
{
    waiting->has_unknown_node = false;
    waiting->is_agreed =
        node_id_is_set(&waiting->only) ||
        (wait_is_ok(waiting) && (waiting->state < WAIT_AGREED || wait_is_agreed(waiting)));
    return waiting->is_agreed && (waiting->state < WAIT_SYNCED || wait_is_synced(waiting));
}

static bool wait_is_over(void *context)
{
    struct waiting *waiting = context;
    if (waiting->model->rounds < waiting->rounds)
        return false;
    waiting->holds = wait_holds(waiting);
    return waiting->holds || (waiting->patient && wait_is_hopeless(waiting));
}

/* For an error: the time was too short to hear from all nodes. */
static void wait_name_silent(struct waiting *waiting)
{
    char name[64];
    for (int i = 0; i < (int)waiting->model->node_count; i++)
        if (waiting->model->nodes[i]->heard_at == 0) {
            wait_misses(waiting, "%s hasn't answered yet",
                model_node_name(waiting->model, i, name, sizeof name));
            return;
        }
    wait_misses(waiting, "not all nodes have answered yet");
}

static int wait_fail(struct cli *cli, const struct waiting *waiting, int64_t limit_ms)
{
    const struct model *model = waiting->model;
    struct format age;
    bool answered = false;
    format_duration(&age, limit_ms);
    for (size_t i = 0; i < model->node_count; i++)
        answered |= model->nodes[i]->heard_at != 0;
    if (!answered) {
        return cli_fail(cli, CLI_NO_CONNECTION, "no node has answered for %s: %s", age.text,
            model->nodes[0]->trouble);
    }
    return cli_fail(cli, CLI_PROBLEM, "the cluster isn't %s after %s: %s",
        wait_names[waiting->state], age.text, waiting->why);
}

static int wait_until(
    struct cli *cli, enum wait_state state, const struct node_id *only, int64_t limit)
{
    int64_t start = client_now();
    struct model *model = cli_model_unasked(cli);
    struct waiting waiting = { .cli = cli,
        .model = model,
        .state = state,
        .only = *only,
        .patient = limit < 0,
        .started = start,
        .said_at = start };
    struct format age;
    waiting.rounds = model_poll_request_round(model);
    client_run_until(cli->client, wait_is_over, &waiting, limit);
    free(waiting.targets);
    if (!waiting.holds && waiting.why[0] == '\0')
        wait_name_silent(&waiting);
    if (waiting.why_shown)
        cli_print(cli, "\r\033[K");
    cli_set(cli, "waited_ms", json_integer(client_now() - start));
    if (!waiting.holds)
        return wait_fail(cli, &waiting, client_now() - start);
    cli_print(cli, "%s after %s\n", state == WAIT_OK ? "OK" : wait_names[state],
        format_duration(&age, client_now() - start));
    return CLI_DONE;
}

int wait_until_cluster_is(struct cli *cli, enum wait_state state, int64_t limit_ms)
{
    static const struct node_id all;
    return wait_until(cli, state, &all, limit_ms);
}

int wait_until_replica_is_synced(struct cli *cli, const struct node_id *replica, int64_t limit_ms)
{
    return wait_until(cli, WAIT_SYNCED, replica, limit_ms);
}

/* --- new nodes --- */

struct wait_start {
    const struct model *model;
    const struct address *nodes;
    size_t count;
};

/* The first node that may be about to start; NULL: there is none. */
static const struct address *wait_find_starting(const struct wait_start *start)
{
    for (size_t i = 0; i < start->count; i++) {
        int index = model_find_address(start->model, &start->nodes[i]);
        const struct model_node *node = index != MODEL_NOBODY ? start->model->nodes[index] : NULL;
        if (node != NULL &&
            (node->contact >= MODEL_NO_CONNECTION ||
                (node->contact == MODEL_ANSWERED &&
                    (!node->has_view || node->figures_at == 0 || node->figures.loading))))
            return &start->nodes[i];
    }
    return NULL;
}

static bool wait_have_started(void *context)
{
    return wait_find_starting(context) == NULL;
}

bool wait_until_nodes_have_started(
    struct cli *cli, const struct address *nodes, size_t count, struct error *error)
{
    struct wait_start start = { cli->model, nodes, count };
    char where[ADDRESS_TEXT_MAX];
    bool answered = model_poll_refresh(cli->model, error);
    const struct address *starting = wait_find_starting(&start);
    if (starting == NULL)
        return answered;
    address_format(where, starting);
    cli_print(cli, "waiting for %s to start\n", where);
    fflush(stdout);
    client_run_until(cli->client, wait_have_started, &start, START_MS);
    return model_poll_refresh(cli->model, error);
}

/* WAIT_STATES: there is none of this name. */
static enum wait_state wait_find_state(const char *name)
{
    int state = 0;
    while (state < WAIT_STATES && strcmp(name, wait_names[state]) != 0)
        state++;
    return (enum wait_state)state;
}

static int wait_check(struct cli *cli, const struct cli_arguments *arguments)
{
    if (wait_find_state(arguments->words[0]) == WAIT_STATES)
        return cli_fail(
            cli, CLI_USAGE, "wait takes ok, agreed or synced, not \"%.60s\"", arguments->words[0]);
    return CLI_DONE;
}

static int wait_run(struct cli *cli, const struct cli_arguments *arguments)
{
    return wait_until_cluster_is(cli, wait_find_state(arguments->words[0]), cli_whole_ms(cli));
}

static const struct cli_field wait_fields[] = {
    { "waited_ms", "how long it took, in milliseconds" },
    {},
};

const struct cli_command wait_command = {
    .name = "wait",
    .usage = "ok|agreed|synced [--timeout SECONDS]",
    .summary = "wait until the cluster is healthy, or its replicas are in sync",
    .description =
        "ok: all slots are served, according to every node that answers. agreed: in addition, all "
        "nodes answer, know each other and agree on the owner of each slot. synced: in addition, "
        "each replica has all writes that its primary had when the wait began.\n"
        "Waits for up to 60 seconds, or as long as --timeout specifies. The exit code is 1 if the "
        "cluster has not reached the state by then, and 3 if no node answered.",
    .examples = { { "slotctl -p 7001 wait ok --timeout 20",
                      "Use this in scripts, after a command that changes the cluster." },
        { "slotctl -p 7001 wait synced", "Use this before you stop a primary." } },
    .words_min = 1,
    .words_max = 1,
    .fields = wait_fields,
    .completion = "ok|agreed|synced",
    .whole_timeout = true,
    .reads = true,
    .check = wait_check,
    .run = wait_run,
};
