/* CLUSTER subcommands that run in the bus thread, which owns the cluster's state machine.
 *
 * The arguments are parsed and copied here. The bus thread runs the command and writes the reply.
 * When nodes.conf is saved and the new view of the cluster is published, the reply goes back to the
 * client's worker. So a client that receives +OK finds the change in effect. */
#include "server/command/cluster_admin.h"

#include "server/cluster/bus_thread.h"
#include "server/cluster/cluster_command.h"
#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/busy_scripts.h"
#include "server/migration/slot_job.h"
#include "server/replication/primary_link.h"
#include "server/request/pause.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdio.h>
#include <stdlib.h>

struct cluster_admin;
typedef void cluster_admin_fn(struct cluster_admin *job, struct cluster *cluster, int64_t now);

/* A command that has been handed to the bus thread. */
struct cluster_admin {
    struct async_reply *async_reply;
    cluster_admin_fn *run;
    bool ok;
    bool again;      /* it has to wait for something: run it again */
    bool has_reset;  /* CLUSTER RESET: the reply waits until the keys are gone */
    bool opens_slot; /* no key may move unless that change is saved */
    bool has_paused; /* see cluster_admin_pause_writes */
    struct error error;
    struct reply reply; /* used if ok is set; empty: +OK */
    /* Parsed arguments; `id` is a copy of what the client wrote. */
    struct bytes id;
    char *id_memory;
    struct cluster_range *ranges;
    size_t range_count;
    int64_t number, port, bus_port;
    int choice;
    /* SETSLOT with TIMEOUT; in ms. Without a limit, the timeout is INT64_MAX. */
    int64_t timeout, begun;
    struct cluster_confirmation confirmation;
    /* SETSLOT: whether an earlier try was to open the slot, or to end its import, and the number of
     * cancellations then. */
    bool is_cancellable;
    uint32_t cancellations;
};

/* How often CLUSTER SETSLOT has closed or assigned each slot, except to end an import. Belongs to
 * the bus thread. */
static uint32_t cluster_admin_cancellations[SLOT_COUNT];

static void cluster_admin_free(struct cluster_admin *job)
{
    reply_free(&job->reply);
    free(job->id_memory);
    free(job->ranges);
    free(job);
}

static void cluster_admin_reply(struct session *session, void *arg)
{
    struct cluster_admin *job = arg;
    if (session && !job->ok)
        reply_error(&session->reply, "%s", job->error.text);
    else if (session && job->reply.bytes.len == 0)
        reply_ok(&session->reply);
    else if (session)
        reply_raw(&session->reply, buffer_bytes(&job->reply.bytes));
    cluster_admin_free(job);
}

static void cluster_admin_run(struct cluster *cluster, int64_t now, void *arg)
{
    struct cluster_admin *job = arg;
    job->ok = true;
    job->again = false;
    job->run(job, cluster, now);
}

/* For a command that a primary accepts only while it has no keys, or none in a slot. The workers
 * accept writes until the new view is published, so a key that MIGRATE has just deleted from its
 * source could arrive after the check. False: the job has to be run again. */
static bool cluster_admin_pause_writes(struct cluster_admin *job, const struct cluster *cluster)
{
    if (!cluster_is_primary(cluster))
        return true;
    job->has_paused = pause_try_begin_beside_scripts(PAUSE_CLUSTER, true, INT64_MAX);
    job->again = !job->has_paused;
    return job->has_paused;
}

static void cluster_admin_keep_waiting(struct cluster *cluster, int64_t now, void *arg)
{
}

static void cluster_admin_finish(void *arg)
{
    struct cluster_admin *job = arg;
    if (job->has_paused)
        pause_end(PAUSE_CLUSTER);
    job->has_paused = false;
    if (job->ok && job->opens_slot && bus_thread_has_unsaved_conf())
        job->ok = error_set(&job->error,
            "ERR The slot is open, but this node can't save its cluster configuration file");
    if (job->again)
        bus_thread_post_later(cluster_admin_run, cluster_admin_finish, job);
    else if (job->has_reset && bus_thread_is_emptying())
        bus_thread_post_later(cluster_admin_keep_waiting, cluster_admin_finish, job);
    else
        async_reply_finish(job->async_reply, cluster_admin_reply, job);
}

static void cluster_admin_send(struct call *call, struct cluster_admin *job)
{
    if (!async_reply_is_possible(call)) {
        reply_error(
            call->reply, "CLUSTER commands that change the cluster are not allowed in a script");
        cluster_admin_free(job);
        return;
    }
    job->reply.protocol = call->reply->protocol;
    job->async_reply = async_reply_begin(call);
    bus_thread_post(cluster_admin_run, cluster_admin_finish, job);
}

static struct cluster_admin *cluster_admin_create(cluster_admin_fn *run)
{
    struct cluster_admin *job = memory_alloc_zeroed(1, sizeof(*job));
    job->run = run;
    return job;
}

static void cluster_admin_set_id(struct cluster_admin *job, struct bytes id)
{
    job->id_memory = memory_copy(id.data, id.len);
    job->id = (struct bytes){ job->id_memory, id.len };
}

/* ---- Nodes ---- */

static void cluster_admin_run_meet(struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    job->ok = cluster_meet(cluster, job->id, job->port, job->bus_port, now, &job->error);
}

void cluster_admin_meet(struct call *call)
{
    int64_t port, bus_port = -1; /* none: port + 10000 */
    if (!call_check_cluster(call))
        return;
    if (call->argc > 5) {
        call_error_arity(call);
        return;
    }
    if (!number_parse(call->argv[3], &port)) {
        reply_error(
            call->reply, "Invalid TCP base port specified: %.*s", BYTES_SHOWN(call->argv[3], 64));
        return;
    }
    if (call->argc == 5 && !number_parse(call->argv[4], &bus_port)) {
        reply_error(
            call->reply, "Invalid TCP bus port specified: %.*s", BYTES_SHOWN(call->argv[4], 64));
        return;
    }
    struct cluster_admin *job = cluster_admin_create(cluster_admin_run_meet);
    cluster_admin_set_id(job, call->argv[2]);
    job->port = port;
    job->bus_port = bus_port;
    cluster_admin_send(call, job);
}

/* For a command whose one argument is the ID of a node. */
static void cluster_admin_send_with_id(struct call *call, cluster_admin_fn *run)
{
    if (!call_check_cluster(call))
        return;
    struct cluster_admin *job = cluster_admin_create(run);
    cluster_admin_set_id(job, call->argv[2]);
    cluster_admin_send(call, job);
}

enum { LINK_TO = 1, LINK_FROM = 2 };

static void cluster_admin_run_kill_links(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    job->ok = cluster_close_links(
        cluster, job->id, job->choice & LINK_TO, job->choice & LINK_FROM, now, &job->error);
}

void cluster_admin_kill_links(struct call *call)
{
    struct bytes which = call->argv[3];
    if (!config_is(CONFIG_CLUSTER_ENABLED)) {
        reply_error(call->reply, "Debug option only available for cluster mode enabled setup!");
        return;
    }
    int choice = bytes_is(which, "to")     ? LINK_TO
                 : bytes_is(which, "from") ? LINK_FROM
                 : bytes_is(which, "all")  ? LINK_TO | LINK_FROM
                                           : 0;
    if (!bytes_is(call->argv[2], "kill")) {
        call_error_subcommand(call);
        return;
    }
    if (choice == 0) {
        reply_error(call->reply, "Unknown direction %.*s", BYTES_SHOWN(which, 64));
        return;
    }
    struct cluster_admin *job = cluster_admin_create(cluster_admin_run_kill_links);
    cluster_admin_set_id(job, call->argv[4]);
    job->choice = choice;
    cluster_admin_send(call, job);
}

/* Outside a cluster there are no messages to drop. */
static void cluster_admin_send_drop_option(struct call *call, cluster_admin_fn *run)
{
    int64_t number;
    if (!call_integer(call, 2, &number))
        return;
    if (!config_is(CONFIG_CLUSTER_ENABLED)) {
        reply_ok(call->reply);
        return;
    }
    struct cluster_admin *job = cluster_admin_create(run);
    job->number = number;
    cluster_admin_send(call, job);
}

static void cluster_admin_run_drop(struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    cluster_drop_messages(cluster, job->number);
}

void cluster_admin_drop_messages(struct call *call)
{
    cluster_admin_send_drop_option(call, cluster_admin_run_drop);
}

static void cluster_admin_run_close_on_drop(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    cluster_close_on_drop(cluster, job->number != 0);
}

void cluster_admin_close_on_drop(struct call *call)
{
    cluster_admin_send_drop_option(call, cluster_admin_run_close_on_drop);
}

static void cluster_admin_run_forget(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    job->ok = cluster_forget(cluster, job->id, now, &job->error);
}

void cluster_admin_forget(struct call *call)
{
    cluster_admin_send_with_id(call, cluster_admin_run_forget);
}

static void cluster_admin_run_replicate(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    if (cluster_admin_pause_writes(job, cluster))
        job->ok = cluster_replicate(cluster, job->id, now, &job->error);
    if (job->ok) /* the primary may be the same as before */
        primary_link_retry();
}

void cluster_admin_replicate(struct call *call)
{
    cluster_admin_send_with_id(call, cluster_admin_run_replicate);
}

static void cluster_admin_run_count_failure_reports(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    int64_t count;
    job->ok = cluster_count_failure_reports(cluster, job->id, now, &count, &job->error);
    if (job->ok)
        reply_integer(&job->reply, count);
}

void cluster_admin_count_failure_reports(struct call *call)
{
    cluster_admin_send_with_id(call, cluster_admin_run_count_failure_reports);
}

/* ---- Slots ---- */

static bool cluster_admin_refuse_slot(struct call *call)
{
    reply_error(call->reply, "Invalid or out of range slot");
    return false;
}

/* Parses slots from argv[2] on, or pairs of first and last slots. */
static bool cluster_admin_parse_ranges(struct call *call, bool pairs, struct cluster_admin *job)
{
    int step = pairs ? 2 : 1;
    job->ranges = memory_alloc((size_t)call->argc * sizeof(*job->ranges));
    for (int i = 2; i + step <= call->argc; i += step) {
        unsigned first, last;
        if (!slot_parse(call->argv[i], &first) || !slot_parse(call->argv[i + step - 1], &last))
            return cluster_admin_refuse_slot(call);
        if (first > last) {
            reply_error(call->reply, "start slot number %u is greater than end slot number %u",
                first, last);
            return false;
        }
        job->ranges[job->range_count++] = (struct cluster_range){ (uint16_t)first, (uint16_t)last };
    }
    return true;
}

static void cluster_admin_send_ranges(struct call *call, bool pairs, cluster_admin_fn *run)
{
    if (!call_check_cluster(call))
        return;
    if (pairs && call->argc % 2 == 1) {
        call_error_arity(call);
        return;
    }
    struct cluster_admin *job = cluster_admin_create(run);
    if (cluster_admin_parse_ranges(call, pairs, job)) {
        cluster_admin_send(call, job);
        return;
    }
    cluster_admin_free(job);
}

static void cluster_admin_run_addslots(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    job->ok = cluster_add_slots(cluster, job->ranges, job->range_count, now, &job->error);
}

static void cluster_admin_run_delslots(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    job->ok = cluster_del_slots(cluster, job->ranges, job->range_count, now, &job->error);
}

void cluster_admin_addslots(struct call *call)
{
    cluster_admin_send_ranges(call, false, cluster_admin_run_addslots);
}

void cluster_admin_addslotsrange(struct call *call)
{
    cluster_admin_send_ranges(call, true, cluster_admin_run_addslots);
}

void cluster_admin_delslots(struct call *call)
{
    cluster_admin_send_ranges(call, false, cluster_admin_run_delslots);
}

void cluster_admin_delslotsrange(struct call *call)
{
    cluster_admin_send_ranges(call, true, cluster_admin_run_delslots);
}

static void cluster_admin_run_flushslots(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    if (cluster_admin_pause_writes(job, cluster))
        job->ok = cluster_flush_slots(cluster, now, &job->error);
}

static void cluster_admin_run_confirm(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    if (cluster_replicas_confirm(cluster, &job->confirmation, now))
        return;
    job->again = now - job->begun < job->timeout;
    if (!job->again)
        job->ok = error_set(&job->error, "NOREPLICAS Not enough good replicas to write.");
}

/* Whether clients can create keys in the slot. In one that is migrating, they get ASK. */
static bool cluster_admin_accepts_new_keys(unsigned slot)
{
    const struct cluster_view *view = current_view_hold();
    bool accepts = view->owner[slot] == view->myself && view->migrating_to[slot] == CLUSTER_NO_NODE;
    current_view_release(view);
    return accepts;
}

static bool cluster_admin_takes_slot(const struct cluster_admin *job, const struct cluster *cluster)
{
    return job->choice == CLUSTER_SETSLOT_NODE &&
           bytes_equal(job->id, bytes_of(cluster_my_id(cluster)->text));
}

/* While a command waits, an operator may take its move back. This node would then open the slot
 * again, or take it without its keys. */
static bool cluster_admin_check_move(struct cluster_admin *job)
{
    const struct cluster_view *view = current_view_hold();
    bool is_importing = view->importing_from[job->number] != CLUSTER_NO_NODE,
         is_mine = view->owner[job->number] == view->myself;
    /* A source that has given away its last slot becomes a replica, which leaves the slot without
     * an owner. */
    bool is_released = view->owner[job->number] == CLUSTER_NO_NODE && view->node_count > 1;
    uint32_t cancellations = cluster_admin_cancellations[job->number];
    current_view_release(view);
    bool is_open = job->opens_slot || is_importing;
    if (job->is_cancellable &&
        (job->cancellations != cancellations || !(is_open || is_mine || is_released)))
        return error_set(&job->error,
            "ERR The move of slot %u was cancelled while this command was waiting",
            (unsigned)job->number);
    job->is_cancellable |= is_open;
    job->cancellations = cancellations;
    return true;
}

static void cluster_admin_run_setslot(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    job->ok = cluster_may_set_slot(cluster, &job->error);
    if (job->ok && job->number < 0)
        job->ok = error_set(&job->error, "ERR Invalid or out of range slot");
    if (job->ok && job->choice < 0)
        job->ok = error_set(&job->error,
            "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP");
    if (job->ok && bus_thread_is_emptying()) /* imported keys would be deleted, too */
        job->ok = error_set(&job->error,
            "ERR This node is still deleting its keys after CLUSTER RESET. If a script is "
            "running, wait for it to finish or use SCRIPT KILL");
    if (job->ok)
        job->ok = slot_job_check_unused((unsigned)job->number, &job->error);
    job->opens_slot =
        job->choice == CLUSTER_SETSLOT_MIGRATING || job->choice == CLUSTER_SETSLOT_IMPORTING;
    if (job->ok && (job->opens_slot || cluster_admin_takes_slot(job, cluster)))
        job->ok = cluster_admin_check_move(job);
    if (job->ok && job->choice == CLUSTER_SETSLOT_NODE &&
        cluster_admin_accepts_new_keys((unsigned)job->number) &&
        !cluster_admin_pause_writes(job, cluster))
        return;
    if (job->ok)
        job->ok = cluster_set_slot(cluster, (unsigned)job->number,
            (enum cluster_setslot)job->choice, job->id, now, &job->error);
    if (job->ok && !job->is_cancellable) /* it has neither begun a move nor ended an import */
        cluster_admin_cancellations[job->number]++;
    if (job->ok && job->timeout > 0) {
        job->begun = now;
        job->run = cluster_admin_run_confirm;
        job->run(job, cluster, now);
    }
    if (job->ok || job->error.text[0] != '\0')
        return;
    const char *busy = busy_script_error();
    if (busy)
        error_set(&job->error, "%s", busy);
    job->again = !busy;
}

/* Parses TIMEOUT, which is argv[at], and its value. False: the error is in the reply. */
static bool cluster_admin_parse_timeout(struct call *call, int at, struct cluster_admin *job)
{
    if (at + 1 == call->argc)
        reply_error(call->reply, "Missing timeout value");
    else if (!number_parse(call->argv[at + 1], &job->timeout))
        reply_error(call->reply, "timeout is not an integer or out of range");
    else if (job->timeout < 0)
        reply_error(call->reply, "timeout is negative");
    else if (job->timeout == 0)
        job->timeout = INT64_MAX;
    return job->timeout > 0;
}

/* False: the error is in the reply. A wrong action is reported later, after the errors that come
 * first in Redis. */
static bool cluster_admin_parse_setslot(struct call *call, struct cluster_admin *job)
{
    static const struct {
        const char *word;
        int argc;
        enum cluster_setslot action;
    } actions[] = {
        { "migrating", 5, CLUSTER_SETSLOT_MIGRATING },
        { "importing", 5, CLUSTER_SETSLOT_IMPORTING },
        { "stable", 4, CLUSTER_SETSLOT_STABLE },
        { "node", 5, CLUSTER_SETSLOT_NODE },
    };
    job->choice = -1;
    for (size_t i = 0; i < sizeof(actions) / sizeof(*actions); i++) {
        int end = actions[i].argc, more = call->argc - end;
        bool has_timeout = (more == 1 || more == 2) && bytes_is(call->argv[end], "timeout");
        if (!bytes_is(call->argv[3], actions[i].word) || (more != 0 && !has_timeout))
            continue;
        job->choice = (int)actions[i].action;
        return !has_timeout || cluster_admin_parse_timeout(call, end, job);
    }
    return true;
}

/* Valkey also sends this command to its replicas, so it can be in an append-only file, too. It is
 * ignored there: the cluster bus tells a replica who owns a slot. */
void cluster_admin_setslot(struct call *call)
{
    if (!call_from_client(call)) {
        reply_ok(call->reply);
        return;
    }
    if (!call_check_cluster(call))
        return;
    unsigned slot;
    struct cluster_admin *job = cluster_admin_create(cluster_admin_run_setslot);
    job->number = slot_parse(call->argv[2], &slot) ? (int64_t)slot : -1;
    if (!cluster_admin_parse_setslot(call, job)) {
        cluster_admin_free(job);
        return;
    }
    if (call->argc > 4)
        cluster_admin_set_id(job, call->argv[4]);
    cluster_admin_send(call, job);
}

/* ---- Roles and epochs ---- */

static void cluster_admin_run_failover(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    job->ok = cluster_failover(cluster, (enum cluster_failover)job->choice, now, &job->error);
}

void cluster_admin_failover(struct call *call)
{
    if (!call_check_cluster(call))
        return;
    if (call->argc > 3) {
        call_error_subcommand(call);
        return;
    }
    int choice = CLUSTER_FAILOVER_PLAIN;
    if (call->argc == 3 && bytes_is(call->argv[2], "force"))
        choice = CLUSTER_FAILOVER_FORCE;
    else if (call->argc == 3 && bytes_is(call->argv[2], "takeover"))
        choice = CLUSTER_FAILOVER_TAKEOVER;
    else if (call->argc != 2) {
        call_error_syntax(call);
        return;
    }
    struct cluster_admin *job = cluster_admin_create(cluster_admin_run_failover);
    job->choice = choice;
    cluster_admin_send(call, job);
}

static void cluster_admin_run_reset(struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    if (cluster_admin_pause_writes(job, cluster))
        job->has_reset = job->ok = cluster_reset(cluster, job->choice, now, &job->error);
}

void cluster_admin_reset(struct call *call)
{
    if (!call_check_cluster(call))
        return;
    if (call->argc > 3) {
        call_error_subcommand(call);
        return;
    }
    bool hard = call->argc == 3 && bytes_is(call->argv[2], "hard");
    if (call->argc == 3 && !hard && !bytes_is(call->argv[2], "soft")) {
        call_error_syntax(call);
        return;
    }
    struct cluster_admin *job = cluster_admin_create(cluster_admin_run_reset);
    job->choice = hard;
    cluster_admin_send(call, job);
}

static void cluster_admin_run_set_config_epoch(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    job->ok = cluster_set_config_epoch(cluster, job->number, now, &job->error);
}

void cluster_admin_set_config_epoch(struct call *call)
{
    int64_t epoch;
    if (!call_check_cluster(call) || !call_integer(call, 2, &epoch))
        return;
    struct cluster_admin *job = cluster_admin_create(cluster_admin_run_set_config_epoch);
    job->number = epoch;
    cluster_admin_send(call, job);
}

static void cluster_admin_run_bumpepoch(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    uint64_t epoch;
    char text[64];
    bool bumped = cluster_bump_epoch(cluster, now, &epoch);
    snprintf(text, sizeof(text), "%s %llu", bumped ? "BUMPED" : "STILL", (unsigned long long)epoch);
    reply_simple(&job->reply, text);
}

static void cluster_admin_run_saveconfig(
    struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    job->ok = bus_thread_save_conf(&job->error);
}

static void cluster_admin_run_links(struct cluster_admin *job, struct cluster *cluster, int64_t now)
{
    const struct cluster_view *view = current_view_hold();
    struct reply *reply = &job->reply;
    reply_array(reply, view->link_count);
    for (size_t i = 0; i < view->link_count; i++) {
        const struct cluster_view_link *link = &view->links[i];
        struct bus_thread_link state = bus_thread_link_state(link->link);
        reply_map(reply, 6);
        reply_bulk_text(reply, "direction");
        reply_bulk_text(reply, link->inbound ? "from" : "to");
        reply_bulk_text(reply, "node");
        reply_bulk_text(reply, view->nodes[link->node].id.text);
        reply_bulk_text(reply, "create-time");
        reply_integer(reply, link->created);
        reply_bulk_text(reply, "events");
        reply_bulk_text(reply, state.is_writing ? "rw" : "r");
        reply_bulk_text(reply, "send-buffer-allocated");
        reply_integer(reply, (int64_t)state.allocated);
        reply_bulk_text(reply, "send-buffer-used");
        reply_integer(reply, (int64_t)state.unsent);
    }
    current_view_release(view);
}

static void cluster_admin_send_plain(struct call *call, cluster_admin_fn *run)
{
    if (call_check_cluster(call))
        cluster_admin_send(call, cluster_admin_create(run));
}

void cluster_admin_flushslots(struct call *call)
{
    cluster_admin_send_plain(call, cluster_admin_run_flushslots);
}

void cluster_admin_bumpepoch(struct call *call)
{
    cluster_admin_send_plain(call, cluster_admin_run_bumpepoch);
}

void cluster_admin_saveconfig(struct call *call)
{
    cluster_admin_send_plain(call, cluster_admin_run_saveconfig);
}

void cluster_admin_links(struct call *call)
{
    cluster_admin_send_plain(call, cluster_admin_run_links);
}
