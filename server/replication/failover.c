/* The steps of a failover, done by worker 0, ten times per second:
 *
 *   1. Writes of clients are paused, and MIGRATE deletes the keys that it has sent.
 *   2. The target, or the first of all replicas, acknowledges the last offset.
 *   3. This node becomes its replica, with a PSYNC that asks it to become the primary.
 *
 * Until the target agrees, this node can become the primary again. */
#include "server/replication/failover.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/config/config.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/migrating_keys.h"
#include "server/replication/replicas.h"
#include "server/replication/role.h"
#include "server/request/condition.h"
#include "server/request/pause.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/periodic.h"
#include "server/sys/thread_pool.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum state { NONE, ASKED, WAITING, HANDING_OVER };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the following */
static struct {
    enum state state;
    char host[REPLICA_IP_MAX]; /* empty: any replica */
    int port;
    bool force;
    int64_t acked_offset; /* by the target, before the handover; -1: FORCE did not wait for that */
    int64_t timeout_ms;   /* 0: none */
    int64_t
        paused_at; /* monotonic ms; the timeout begins here, because scripts can delay the pause */
} failover;

static enum state failover_get_state(void)
{
    pthread_mutex_lock(&mutex);
    enum state state = failover.state;
    pthread_mutex_unlock(&mutex);
    return state;
}

bool failover_is_on(void)
{
    return failover_get_state() != NONE;
}

const char *failover_state(void)
{
    static const char *const names[] = { [NONE] = "no-failover",
        [ASKED] = "waiting-for-sync",
        [WAITING] = "waiting-for-sync",
        [HANDING_OVER] = "failover-in-progress" };
    return names[failover_get_state()];
}

/* Changes the state; false: it is not `from` any more. */
static bool failover_change_state(enum state from, enum state to)
{
    pthread_mutex_lock(&mutex);
    bool moved = failover.state == from;
    if (moved)
        failover.state = to;
    if (moved && to == WAITING)
        failover.paused_at = clock_monotonic_ms();
    pthread_mutex_unlock(&mutex);
    return moved;
}

void failover_succeeded(void)
{
    if (!failover_change_state(HANDING_OVER, NONE))
        return;
    char text[REPLICATION_HOST_MAX + 16];
    struct primary_target target = role_target();
    snprintf(text, sizeof(text), "%s %d", target.host, target.port);
    config_set_text(CONFIG_REPLICAOF, text);
    pause_end(PAUSE_FAILOVER);
    log_write(LOG_NOTICE, "Failover completed: %s:%d is the new primary", target.host, target.port);
}

/* Must not be called within a turn. */
static void failover_lead_again(void)
{
    role_lead();
    pause_end(PAUSE_FAILOVER);
}

void failover_refused(const char *reason)
{
    if (!failover_change_state(HANDING_OVER, NONE))
        return;
    log_write(
        LOG_WARNING, "Failover target rejected psync request, failover cancelled: %s", reason);
    failover_lead_again();
}

bool failover_check_target(int64_t offset, struct error *error)
{
    pthread_mutex_lock(&mutex);
    int64_t acked = failover.acked_offset;
    pthread_mutex_unlock(&mutex);
    if (offset >= acked)
        return true;
    error_set(error,
        "the target has lost data: it had acknowledged offset %lld, but is now at %lld",
        (long long)acked, (long long)offset);
    if (failover_change_state(HANDING_OVER, NONE)) {
        log_write(LOG_WARNING, "Failover cancelled: %s", error->text);
        failover_lead_again();
    }
    return false;
}

/* Held by background threads that change the role, so that a thread that runs late changes
 * nothing. */
static pthread_mutex_t changing_role = PTHREAD_MUTEX_INITIALIZER;

static void failover_lead_again_later(void *arg)
{
    pthread_mutex_lock(&changing_role);
    failover_lead_again();
    pthread_mutex_unlock(&changing_role);
    if (arg)
        async_reply_send_result(arg, NULL);
}

/* The call, if there is one, gets its reply when this node is a primary again. */
static void failover_cancel(const char *why, struct call *call)
{
    pthread_mutex_lock(&mutex);
    enum state before = failover.state;
    failover.state = NONE;
    pthread_mutex_unlock(&mutex);
    bool replies_later =
        call && before == HANDING_OVER && !call->in_exec && async_reply_is_possible(call);
    if (call && !replies_later)
        reply_ok(call->reply);
    if (before == NONE)
        return;
    log_write(LOG_NOTICE, "Failover cancelled: %s", why);
    if (before == HANDING_OVER)
        thread_pool_run(
            0, failover_lead_again_later, replies_later ? async_reply_begin(call) : NULL);
    else
        pause_end(PAUSE_FAILOVER);
}

/* ---- The steps ---- */

static void failover_pause_writes(void)
{
    bool paused =
        pause_try_begin(PAUSE_FAILOVER, true, INT64_MAX) && !migrating_keys_are_in_transit();
    if (paused)
        replicas_request_acks(true);
    if (paused ? !failover_change_state(ASKED, WAITING) : failover_get_state() != ASKED)
        pause_end(PAUSE_FAILOVER); /* cancelled in the meantime */
}

struct target {
    char host[REPLICA_IP_MAX];
    int port;
};

/* In a background thread: a worker must not wait for the end of all turns. */
static void failover_follow_target(void *arg)
{
    struct target *target = arg;
    pthread_mutex_lock(&changing_role);
    if (failover_get_state() == HANDING_OVER) /* not cancelled in the meantime */
        role_follow(target->host, target->port, true, PRIMARY_DATA_SAME);
    pthread_mutex_unlock(&changing_role);
    free(target);
}

static void failover_hand_over(const char *host, int port, int64_t acked_offset)
{
    pthread_mutex_lock(&mutex);
    failover.acked_offset = acked_offset;
    pthread_mutex_unlock(&mutex);
    if (!failover_change_state(WAITING, HANDING_OVER))
        return;
    log_write(LOG_NOTICE, "Making the replica %s:%d the primary", host, port);
    struct target *target = memory_alloc(sizeof(*target));
    snprintf(target->host, sizeof(target->host), "%s", host);
    target->port = port;
    thread_pool_run(0, failover_follow_target, target);
}

static void failover_wait_for_target(int64_t now)
{
    struct replica_status target;
    pthread_mutex_lock(&mutex);
    char host[REPLICA_IP_MAX];
    memcpy(host, failover.host, sizeof(host));
    int port = failover.port;
    bool force = failover.force,
         late = failover.timeout_ms && now - failover.paused_at >= failover.timeout_ms;
    pthread_mutex_unlock(&mutex);
    int64_t needed = replicas_needed_offset();
    if (replicas_find(host, port, needed, &target))
        failover_hand_over(target.ip, target.port, needed);
    else if (late && force) {
        log_write(
            LOG_WARNING, "Failover target %s:%d: time out exceeded, failing over.", host, port);
        failover_hand_over(host, port, -1);
    } else if (late)
        failover_cancel("no replica has received all writes within the timeout", NULL);
}

static void failover_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    switch (failover_get_state()) {
    case ASKED:
        failover_pause_writes();
        break;
    case WAITING:
        failover_wait_for_target(clock_monotonic_ms());
        break;
    case NONE:
    case HANDING_OVER:
        break;
    }
}

void failover_open(void)
{
    periodic_add(failover_tick, false);
}

/* ---- The command ---- */

struct options {
    bool has_target, force, abort, has_timeout;
    char host[REPLICA_IP_MAX]; /* empty: any replica */
    int64_t port, timeout_ms;
};

static bool failover_parse(struct call *call, struct options *options)
{
    *options = (struct options){};
    for (int i = 1; i < call->argc; i++) {
        struct bytes word = call->argv[i];
        if (bytes_is(word, "timeout") && i + 1 < call->argc && !options->has_timeout) {
            if (!call_integer(call, ++i, &options->timeout_ms))
                return false;
            if (options->timeout_ms <= 0) {
                reply_error(call->reply, "ERR FAILOVER timeout must be greater than 0");
                return false;
            }
            options->has_timeout = true;
        } else if (bytes_is(word, "abort") && i == 1 && call->argc == 2) {
            options->abort = true;
        } else if (bytes_is(word, "to") && i + 2 < call->argc && !options->has_target) {
            struct bytes host = call->argv[i + 1];
            snprintf(options->host, sizeof(options->host), "%.*s", (int)host.len, host.data);
            if (!call_integer(call, i + 2, &options->port))
                return false;
            options->has_target = true;
            i += 2;
        } else if (bytes_is(word, "force") && !options->force) {
            options->force = true;
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

/* Why the failover is not possible, as the text of the reply; NULL: it is possible. */
static const char *failover_find_obstacle(const struct options *options)
{
    struct replica_status replica;
    if (failover_is_on())
        return "FAILOVER already in progress.";
    if (condition_all() & CONDITION_REPLICA)
        return "FAILOVER is not valid when server is a replica.";
    if (replicas_count(0).attached == 0)
        return "FAILOVER requires connected replicas.";
    if (options->force && (!options->has_timeout || !options->has_target))
        return "FAILOVER with force option requires both a timeout and target HOST and IP.";
    if (!options->has_target)
        return NULL;
    if (!replicas_find(options->host, (int)options->port, -1, &replica))
        return "FAILOVER target HOST and PORT is not a replica.";
    return replica.state == REPLICA_ONLINE ? NULL : "FAILOVER target replica is not online.";
}

static void failover_begin(const struct options *options)
{
    pthread_mutex_lock(&mutex);
    failover.state = ASKED;
    failover.force = options->force;
    failover.port = (int)options->port;
    failover.timeout_ms = options->timeout_ms;
    memcpy(failover.host, options->host, sizeof(failover.host));
    pthread_mutex_unlock(&mutex);
    log_write(LOG_NOTICE, "Failover started: writes are paused");
}

void failover_run(struct call *call)
{
    struct options options;
    if (dispatch_is_cluster()) {
        reply_error(call->reply, "FAILOVER not allowed in cluster mode. "
                                 "Use CLUSTER FAILOVER command instead.");
        return;
    }
    if (!failover_parse(call, &options))
        return;
    if (options.abort && !failover_is_on()) {
        reply_error(call->reply, "No failover in progress.");
        return;
    }
    const char *against = options.abort ? NULL : failover_find_obstacle(&options);
    if (against) {
        reply_error(call->reply, "ERR %s", against);
        return;
    }
    if (options.abort) {
        failover_cancel("FAILOVER ABORT", call);
        return;
    }
    failover_begin(&options);
    reply_ok(call->reply);
}
