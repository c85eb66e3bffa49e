/* SHUTDOWN, and how the server shuts down, whatever the trigger. Worker 0 goes through the steps,
 * ten times per second, and never waits in one of them:
 *
 *   1. With FAILOVER, a replica takes over by a manual failover, or the time for that runs out.
 *      With SAFE, the shutdown fails if this node still has slots.
 *   2. Writes are paused.
 *   3. MIGRATEs and long scripts end, replicas catch up, and an append-only file that is new gets
 *      all data, or the timeout expires.
 *   4. The data is saved, in the snapshotter's thread.
 *   5. The workers stop, and main.c closes everything.
 *
 * With NOSAVE, no step waits for a script.
 *
 * If saving fails the server continues as before: a running server with data that cannot be saved
 * is better than none. */
#include "server/command/shutdown.h"

#include "server/cluster/bus_thread.h"
#include "server/cluster/cluster_command.h"
#include "server/cluster/current_view.h"
#include "server/command/migration.h"
#include "server/config/config.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/busy_scripts.h"
#include "server/net/listener.h"
#include "server/net/output.h"
#include "server/net/worker.h"
#include "server/persistence/aof_switch.h"
#include "server/persistence/persistence.h"
#include "server/persistence/rdb_save.h"
#include "server/replication/replicas.h"
#include "server/request/call.h"
#include "server/request/command_rows.h"
#include "server/request/info.h"
#include "server/request/pause.h"
#include "server/store/slot_queue.h"
#include "server/sys/callbacks.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/periodic.h"
#include "server/sys/pidfile.h"
#include "server/sys/supervisor.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ANNOUNCED_MS = 350 }; /* after a failover, until the replicas have announced their primary */

enum save_state { SAVE_NOT_BEGUN, SAVE_RUNS, SAVE_FAILED, SAVE_DONE };

/* The shutdown under way; guarded by shutdown_mutex. */
static pthread_mutex_t shutdown_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct shutdown {
    bool asked;
    bool decided;    /* the workers are stopping: too late to abort */
    unsigned number; /* distinguishes it from a later one, if it is aborted */
    unsigned flags;
    unsigned later_flags;   /* of a later SHUTDOWN NOSAVE, which count if a script is in the way */
    int64_t patient_until;  /* monotonic ms; after this, scripts that delay the pause are killed */
    int64_t deadline;       /* monotonic ms; 0: writes are not paused yet */
    int64_t paused_at;      /* monotonic ms */
    int64_t failover_until; /* monotonic ms; 0: no replica has been asked to take over */
    bool may_leave;         /* step 1 is done */
    enum save_state save;
    unsigned saves;            /* that have begun */
    uint64_t changes;          /* changes_since_load when the last one began */
    struct error error;        /* of the save */
    struct callback *refusals; /* of clients that wait for the end */
} shutdown_state;
static struct slot_waiter
    script_stop;        /* keeps new scripts from starting; guarded by shutdown_mutex */
static int exit_status; /* written by worker 0, read by main after the workers have stopped */

bool shutdown_begin(unsigned flags, void (*refused)(void *arg), void *arg)
{
    pthread_mutex_lock(&shutdown_mutex);
    bool begun = !shutdown_state.asked;
    if (begun) {
        shutdown_state.asked = true;
        shutdown_state.number++;
        shutdown_state.flags = flags;
        shutdown_state.later_flags = 0;
        shutdown_state.deadline = shutdown_state.failover_until = 0;
        shutdown_state.may_leave = false;
        shutdown_state.patient_until =
            clock_monotonic_ms() + config_number(CONFIG_SHUTDOWN_TIMEOUT) * 1000;
        shutdown_state.save = SAVE_NOT_BEGUN;
        shutdown_state.saves = 0;
    } else if (flags & SHUTDOWN_NOSAVE) {
        shutdown_state.later_flags = flags;
    }
    if (refused)
        callbacks_add(&shutdown_state.refusals, refused, arg);
    pthread_mutex_unlock(&shutdown_mutex);
    return begun;
}

/* Whether it is still under way, and can be aborted. shutdown_mutex is held. */
static bool shutdown_is_open(unsigned number)
{
    return shutdown_state.asked && !shutdown_state.decided && shutdown_state.number == number;
}

/* Cancels the shutdown, so the server keeps running. False: it is no longer under way, or the
 * workers are already stopping. */
static bool shutdown_cancel(unsigned number)
{
    struct callback *refusals = NULL;
    pthread_mutex_lock(&shutdown_mutex);
    bool open = shutdown_is_open(number);
    if (open) {
        refusals = shutdown_state.refusals;
        shutdown_state.asked = false;
        shutdown_state.refusals = NULL;
        pause_end(PAUSE_SHUTDOWN); /* under the mutex: the next shutdown pauses again */
        slot_queue_leave(&script_stop);
        busy_script_limit_frozen_waits(false);
    }
    pthread_mutex_unlock(&shutdown_mutex);
    if (!open)
        return false;
    supervisor_notify("STATUS=Ready to accept connections");
    callbacks_run(refusals);
    return true;
}

/* ---- The steps, in worker 0 ---- */

static bool shutdown_has_slots(void)
{
    const struct cluster_view *view = current_view_hold();
    bool has = view && view->nodes[view->myself].slot_count > 0;
    current_view_release(view);
    return has;
}

/* In the bus thread. */
static void shutdown_hand_over(struct cluster *cluster, int64_t now, void *number)
{
    if (cluster_hand_over(cluster, now))
        return;
    bool has_replicas = replicas_count(0).online > 0; /* the bus may not show them yet */
    pthread_mutex_lock(&shutdown_mutex);
    int64_t began = shutdown_state.failover_until - CLUSTER_FAILOVER_TIMEOUT;
    if (shutdown_is_open((unsigned)(uintptr_t)number) &&
        (!has_replicas || clock_monotonic_ms() - began >= ANNOUNCED_MS))
        shutdown_state.failover_until = clock_monotonic_ms();
    pthread_mutex_unlock(&shutdown_mutex);
}

static bool shutdown_waits_for_failover(const struct shutdown *now)
{
    if (!(now->flags & SHUTDOWN_FAILOVER) || condition_all() & CONDITION_LOADING)
        return false;
    if (now->failover_until == 0) {
        pthread_mutex_lock(&shutdown_mutex);
        if (shutdown_is_open(now->number))
            shutdown_state.failover_until = clock_monotonic_ms() + CLUSTER_FAILOVER_TIMEOUT;
        pthread_mutex_unlock(&shutdown_mutex);
    }
    if (now->failover_until == 0 || clock_monotonic_ms() < now->failover_until) {
        bus_thread_post(shutdown_hand_over, NULL, (void *)(uintptr_t)now->number);
        return true;
    }
    log_write(LOG_WARNING,
        "No replica has taken over. SHUTDOWN FAILOVER needs a replica that runs "
        "slotd, is in sync, can save its data and does not have cluster-replica-no-failover");
    return false;
}

/* False: the shutdown has been cancelled. */
static bool shutdown_check_safe(const struct shutdown *now)
{
    if ((now->flags & (SHUTDOWN_SAFE | SHUTDOWN_FORCE)) != SHUTDOWN_SAFE || !shutdown_has_slots())
        return true;
    log_write(LOG_WARNING, "This node is a primary with slots, so a shutdown with SAFE is refused. "
                           "Add FAILOVER to let a replica take over first");
    shutdown_cancel(now->number);
    return false;
}

/* False: the shutdown has to wait, or has been cancelled. */
static bool shutdown_leave_slots(const struct shutdown *now)
{
    if ((shutdown_has_slots() && shutdown_waits_for_failover(now)) || !shutdown_check_safe(now))
        return false;
    pthread_mutex_lock(&shutdown_mutex);
    if (shutdown_is_open(now->number))
        shutdown_state.may_leave = true;
    pthread_mutex_unlock(&shutdown_mutex);
    return true;
}

static void shutdown_end_scripts(const struct shutdown *now)
{
    busy_script_end_readers();
    pthread_mutex_lock(&shutdown_mutex);
    busy_script_limit_frozen_waits(shutdown_is_open(now->number));
    pthread_mutex_unlock(&shutdown_mutex);
}

/* False: a script that has written is still running, or the shutdown has been aborted in the
 * meantime. */
static bool shutdown_pause(struct shutdown *now)
{
    replicas_note_shutdown(REPLICAS_ALL_SAVED); /* it can only be known once writes are paused */
    bool paused = now->flags & SHUTDOWN_NOSAVE
                      ? pause_try_begin_beside_scripts(PAUSE_SHUTDOWN, true, INT64_MAX)
                      : pause_try_begin(PAUSE_SHUTDOWN, true, INT64_MAX);
    if (!paused && (now->flags & SHUTDOWN_NOW || clock_monotonic_ms() >= now->patient_until))
        shutdown_end_scripts(now);
    pthread_mutex_lock(&shutdown_mutex);
    bool open = shutdown_is_open(now->number);
    if (!open) {
        pause_end(PAUSE_SHUTDOWN);
    } else if (paused) {
        now->paused_at = shutdown_state.paused_at = clock_monotonic_ms();
        now->deadline = now->paused_at + config_number(CONFIG_SHUTDOWN_TIMEOUT) * 1000;
        shutdown_state.deadline = now->deadline;
        slot_queue_join(&script_stop, &slot_queue_all);
    }
    pthread_mutex_unlock(&shutdown_mutex);
    if (!open || !paused)
        return false;
    log_write(LOG_NOTICE, "Shutting down");
    supervisor_notify("STATUS=Shutting down");
    return true;
}

/* Whether a long script is running: the save needs its slots. When time runs out, it is killed,
 * unless it has already written. */
static bool shutdown_waits_for_script(const struct shutdown *now, bool in_time)
{
    if (now->flags & SHUTDOWN_NOSAVE)
        return false;
    if (busy_script_any() && !in_time)
        shutdown_end_scripts(now);
    return busy_script_any();
}

/* Exits in the middle of scripts. Their writes are lost with them: none of these is in the journal,
 * and no client receives a reply, even if its script ends while the AOF is being closed. In the
 * main thread. */
static void shutdown_exit_now(void)
{
    struct error error;
    output_halt();
    log_write(LOG_WARNING, "Exiting without waiting for a busy script to finish");
    if (!aof_switch_off(&error))
        log_write(LOG_WARNING, "%s", error.text);
    pidfile_remove();
    listener_close(); /* so that a client that sees its connection end is not accepted again */
    _exit(exit_status);
}

static void shutdown_stop(const struct shutdown *now)
{
    if (!shutdown_check_safe(now)) /* a replica may have taken over while it was saving */
        return;
    pthread_mutex_lock(&shutdown_mutex);
    bool decided = shutdown_is_open(now->number);
    if (decided)
        shutdown_state.decided = true;
    pthread_mutex_unlock(&shutdown_mutex);
    if (!decided)
        return;
    supervisor_notify("STOPPING=1\nSTATUS=Ending");
    if (busy_script_any())
        shutdown_exit_now();
    workers_stop();
}

int shutdown_after_workers(void)
{
    if (busy_script_any())
        shutdown_exit_now();
    return exit_status;
}

/* After a failure: with FORCE the shutdown continues, otherwise it is cancelled. */
static bool shutdown_goes_on_after(const struct shutdown *now, const char *failure)
{
    log_write(LOG_WARNING, "%s", failure);
    if (now->flags & SHUTDOWN_FORCE) {
        exit_status = EXIT_FAILURE;
        return true;
    }
    log_write(LOG_WARNING, "Errors trying to shut down the server, which continues to run. Fix the "
                           "errors above, or use SHUTDOWN FORCE to exit even if saving fails");
    shutdown_cancel(now->number);
    return false;
}

/* In the snapshotter's thread. */
static void shutdown_save_ended(void *number, const struct error *error)
{
    pthread_mutex_lock(&shutdown_mutex);
    if (shutdown_is_open((unsigned)(uintptr_t)number)) {
        shutdown_state.save = !error                     ? SAVE_DONE
                              : rdb_save_was_cancelled() ? SAVE_NOT_BEGUN /* try again */
                                                         : SAVE_FAILED;
        if (error)
            shutdown_state.error = *error;
    }
    pthread_mutex_unlock(&shutdown_mutex);
}

/* With `appendonly yes` the next start reads the append-only file alone. So the file must have the
 * data, which it lacks after CONFIG SET appendonly yes, a full sync or a long disk failure, until
 * its first rewrite has succeeded. */
static bool shutdown_is_aof_incomplete(void)
{
    const struct aof *aof = persistence_aof();
    return config_is(CONFIG_APPENDONLY) &&
           (aof_is_on(aof) ? aof_synced_offset(aof) < 0 : aof_lacks_data(aof));
}

static bool shutdown_is_aof_failing(const struct shutdown *now)
{
    return !(now->flags & SHUTDOWN_NOSAVE) && aof_is_on(persistence_aof()) &&
           aof_errno(persistence_aof()) != 0;
}

/* A replica confirms writes that are not in its file yet, and closing the file waits only
 * briefly. */
static bool shutdown_is_aof_behind(void)
{
    enum { LAG_MAX = 1024 * 1024 };
    return aof_errno(persistence_aof()) == 0 && aof_lag(persistence_aof()) > LAG_MAX;
}

/* A busy disk is often behind for a moment, so it gets some time even with NOW. */
static bool shutdown_has_time_for_aof(const struct shutdown *now)
{
    enum { LEAST_MS = 10000 };
    return !(now->flags & SHUTDOWN_FORCE) && clock_monotonic_ms() < now->paused_at + LEAST_MS;
}

static bool shutdown_check_aof(const struct shutdown *now)
{
    if (shutdown_is_aof_incomplete())
        return shutdown_goes_on_after(now, "Writing initial AOF, can't exit");
    bool lacks_writes = shutdown_is_aof_failing(now) ||
                        (shutdown_is_aof_behind() && !shutdown_has_time_for_aof(now));
    return !lacks_writes ||
           shutdown_goes_on_after(now,
               "The append-only file lacks the latest writes, because its disk is failing or slow");
}

/* The disk may have room again, and the next regular attempt may be minutes away. */
static void shutdown_retry_rewrite(void)
{
    bool scheduled;
    if (aof_lacks_data(persistence_aof()))
        persistence_rewrite_aof(&scheduled, NULL);
}

/* A primary that has handed over stays until it has announced its new role (node_role.c), or the
 * other nodes would list it as a failed primary. */
static bool shutdown_waits_for_announcement(const struct shutdown *now)
{
    return now->failover_until != 0 && !shutdown_has_slots() &&
           clock_monotonic_ms() - now->paused_at < ANNOUNCED_MS;
}

static void shutdown_save(const struct shutdown *now)
{
    if (!shutdown_check_aof(now))
        return;
    uint64_t changes = rdb_save_figures().changes_since_load;
    pthread_mutex_lock(&shutdown_mutex);
    if (shutdown_is_open(now->number)) {
        shutdown_state.save = SAVE_RUNS;
        shutdown_state.saves++;
        shutdown_state.changes = changes;
        pause_make_final(PAUSE_SHUTDOWN); /* the file would lack later writes */
    }
    pthread_mutex_unlock(&shutdown_mutex);
    if (now->flags & SHUTDOWN_NOSAVE || !rdb_save_begin_last(now->flags & SHUTDOWN_SAVE,
                                            shutdown_save_ended, (void *)(uintptr_t)now->number))
        shutdown_stop(now);
}

/* If its primary fails during the save, a replica applies the writes that it has received since. */
static void shutdown_end_save(const struct shutdown *now)
{
    enum { SAVES_MAX = 3 };
    if (now->save == SAVE_DONE && now->saves < SAVES_MAX &&
        rdb_save_figures().changes_since_load > now->changes) {
        shutdown_save(now);
        return;
    }
    struct error error = now->error;
    if (now->save == SAVE_FAILED) {
        error_prefix(&error, "Error trying to save the DB, can't exit");
        if (!shutdown_goes_on_after(now, error.text))
            return;
    }
    if (shutdown_check_aof(now)) /* again: it may have been turned on meanwhile */
        shutdown_stop(now);
}

static enum replicas_unsaved shutdown_find_unsaved(const struct shutdown *now)
{
    struct rdb_save_figures figures = rdb_save_figures();
    bool saves = now->flags & SHUTDOWN_SAVE ||
                 (!(now->flags & SHUTDOWN_NOSAVE) && config_text_is_set(CONFIG_SAVE));
    const struct aof *aof = persistence_aof();
    /* With FORCE, the node exits even if it can't write, so only what is in its files counts. */
    bool will_be_saved = (saves || aof_is_on(aof)) && !(now->flags & SHUTDOWN_FORCE);
    bool is_in_aof = aof_is_on(aof) && aof_errno(aof) == 0 && !shutdown_is_aof_incomplete() &&
                     !shutdown_is_aof_behind();
    if (will_be_saved || is_in_aof || figures.changes == 0)
        return REPLICAS_ALL_SAVED;
    return figures.own_changes > 0 ? REPLICAS_OWN_UNSAVED : REPLICAS_INHERITED_UNSAVED;
}

static void shutdown_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    pthread_mutex_lock(&shutdown_mutex);
    if (shutdown_state.later_flags && shutdown_state.save == SAVE_NOT_BEGUN && busy_script_any())
        shutdown_state.flags = shutdown_state.later_flags;
    struct shutdown now = shutdown_state;
    pthread_mutex_unlock(&shutdown_mutex);
    bool is_new = !now.deadline;
    if (!now.asked || now.decided || now.save == SAVE_RUNS ||
        (!now.may_leave && !shutdown_leave_slots(&now)) || (!now.deadline && !shutdown_pause(&now)))
        return;
    if (is_new)
        shutdown_retry_rewrite();
    replicas_note_shutdown(shutdown_find_unsaved(&now));
    bool in_time = !(now.flags & SHUTDOWN_NOW) && clock_monotonic_ms() < now.deadline;
    if ((in_time && (shutdown_is_aof_incomplete() || shutdown_is_aof_failing(&now))) ||
        (shutdown_is_aof_behind() && (in_time || shutdown_has_time_for_aof(&now))))
        return;
    if (now.save != SAVE_NOT_BEGUN) {
        shutdown_end_save(&now);
        return;
    }
    if (shutdown_waits_for_script(&now, in_time) || shutdown_waits_for_announcement(&now) ||
        (in_time &&
            (migration_any() || pause_is_for(PAUSE_RELOAD) || replicas_count_lagging() > 0)))
        return;
    replicas_log_lagging();
    shutdown_save(&now);
}

static void shutdown_append_info(struct buffer *out)
{
    pthread_mutex_lock(&shutdown_mutex);
    int64_t deadline = shutdown_state.asked ? shutdown_state.deadline : 0;
    pthread_mutex_unlock(&shutdown_mutex);
    int64_t left = deadline - clock_monotonic_ms();
    if (deadline > 0)
        buffer_printf(out, "shutdown_in_milliseconds:%lld\r\n", (long long)(left > 0 ? left : 0));
}

/* Adds the flag of a word that SHUTDOWN and shutdown-on-sigterm take ("nosave"). False: it is none
 * of them. */
static bool shutdown_parse_flag(struct bytes word, unsigned *flags)
{
    static const struct {
        const char *word;
        enum shutdown_flag flag;
    } words[] = { { "save", SHUTDOWN_SAVE }, { "nosave", SHUTDOWN_NOSAVE }, { "now", SHUTDOWN_NOW },
        { "force", SHUTDOWN_FORCE }, { "safe", SHUTDOWN_SAFE }, { "failover", SHUTDOWN_FAILOVER } };
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        if (bytes_is(word, words[i].word)) {
            *flags |= words[i].flag;
            return true;
        }
    }
    return false;
}

/* ---- Signals ---- */

/* The flags in shutdown-on-sigint or shutdown-on-sigterm, whose text is "default" or flags. */
static unsigned shutdown_flags_of_signal(int number)
{
    char *text =
        config_text(number == SIGINT ? CONFIG_SHUTDOWN_ON_SIGINT : CONFIG_SHUTDOWN_ON_SIGTERM);
    unsigned flags = 0;
    for (const char *at = text; *at; at += strspn(at, " ")) {
        struct bytes word = { at, strcspn(at, " ") };
        shutdown_parse_flag(word, &flags);
        at += word.len;
    }
    free(text);
    return flags;
}

static void shutdown_on_signal(evutil_socket_t number, short what, void *arg)
{
    log_write(LOG_WARNING, "Received %s", number == SIGINT ? "SIGINT" : "SIGTERM");
    if (!shutdown_begin(shutdown_flags_of_signal(number), NULL, NULL) && number == SIGINT) {
        log_write(LOG_WARNING, "Received SIGINT again: exiting immediately, without saving");
        _exit(EXIT_FAILURE);
    }
}

bool shutdown_open(struct event_base *base, struct error *error)
{
    static const int signals[] = { SIGTERM, SIGINT };
    for (size_t i = 0; i < sizeof(signals) / sizeof(*signals); i++) {
        struct event *event = evsignal_new(base, signals[i], shutdown_on_signal, NULL);
        if (!event || event_add(event, NULL) < 0)
            return error_set(error, "cannot install the handler for signal %d", signals[i]);
    }
    periodic_add(shutdown_tick, false);
    info_register("server", shutdown_append_info);
    return true;
}

/* ---- The command: it gets a reply only if the server keeps running ---- */

static void shutdown_write_error(struct session *session, void *text)
{
    if (session)
        reply_error(&session->reply, "%s", (const char *)text);
}

static void shutdown_reply_refused(void *reply)
{
    static char text[] = "ERR Errors trying to SHUTDOWN. Check logs.";
    async_reply_finish(reply, shutdown_write_error, text);
}

static void shutdown_run_abort(struct call *call)
{
    pthread_mutex_lock(&shutdown_mutex);
    unsigned number = shutdown_state.number;
    pthread_mutex_unlock(&shutdown_mutex);
    if (!shutdown_cancel(number)) {
        reply_error(call->reply, "No shutdown in progress.");
        return;
    }
    log_write(LOG_NOTICE, "Shutdown manually aborted");
    reply_ok(call->reply);
}

/* SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [SAFE] [FAILOVER] [ABORT] */
static void shutdown_run(struct call *call)
{
    unsigned flags = 0;
    bool abort_it = false, ok = true;
    for (int i = 1; i < call->argc; i++)
        if (bytes_is(call->argv[i], "abort"))
            abort_it = true;
        else
            ok = ok && shutdown_parse_flag(call->argv[i], &flags);
    if (!ok || (abort_it && call->argc > 2) || (flags & SHUTDOWN_SAVE && flags & SHUTDOWN_NOSAVE)) {
        call_error_syntax(call);
        return;
    }
    if (abort_it) {
        shutdown_run_abort(call);
        return;
    }
    if (flags & SHUTDOWN_FAILOVER && !config_is(CONFIG_CLUSTER_ENABLED)) {
        reply_error(call->reply, "SHUTDOWN FAILOVER is only supported in cluster mode.");
        return;
    }
    const char *busy = flags & SHUTDOWN_NOSAVE ? NULL : busy_script_error();
    if (busy) {
        reply_error(call->reply, "%s", busy);
        return;
    }
    if (!async_reply_is_possible(call)) {
        shutdown_begin(flags, NULL, NULL);
        reply_ok(call->reply);
        return;
    }
    shutdown_begin(flags, shutdown_reply_refused, async_reply_block(call));
}

static const struct command_arg nosave_save[] = {
    TOKEN("nosave", "NOSAVE"),
    TOKEN("save", "SAVE"),
    {},
};

const struct command shutdown_commands[] = {
    { "shutdown", shutdown_run, -1,
        .flags = CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_ALLOW_BUSY | CMD_NO_MULTI,
        .group = "server", .since = "1.0.0", .complexity = "O(N) when saving, N keys in total",
        .summary = "Saves the data if save points are set, and exits",
        .history = HISTORY({ "7.0.0", "New options `NOW`, `FORCE` and `ABORT`" },
            { "9.0.0", "New options `SAFE` and `FAILOVER`" }),
        .args = ARGS({ "nosave_save", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, NULL, nosave_save },
            OPTION("now", ARG_PURE_TOKEN, "NOW", "7.0.0"),
            OPTION("force", ARG_PURE_TOKEN, "FORCE", "7.0.0"),
            OPTION("safe", ARG_PURE_TOKEN, "SAFE", "9.0.0"),
            OPTION("failover", ARG_PURE_TOKEN, "FAILOVER", "9.0.0"),
            OPTION("abort", ARG_PURE_TOKEN, "ABORT", "7.0.0")) },
    {},
};
