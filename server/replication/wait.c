/* Each worker has a list of its clients that wait. It goes through the list when a gate
 * (journal/gate.h) reports that an offset was reached, when a timeout expires, and ten times per
 * second to find clients that are gone. Only that worker uses the list. */
#include "server/replication/wait.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/config/config.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/block.h"
#include "server/journal/gate.h"
#include "server/journal/journal.h"
#include "server/net/worker.h"
#include "server/persistence/persistence.h"
#include "server/replication/replicas.h"
#include "server/replication/replication.h"
#include "server/request/condition.h"
#include "server/request/info.h"
#include "server/sys/clock.h"
#include "server/sys/periodic.h"
#include <pthread.h>
#include <stdlib.h>

struct waiter {
    struct waiter *next;
    struct waiter *next_of_all, **previous_of_all; /* in `all`, under all_lock */
    _Atomic int unblocked;                         /* enum unblocked; written under all_lock */
    struct wait_list *list;
    struct async_reply *reply;
    uint64_t session_id;
    int64_t offset;   /* see wait_offset */
    int64_t deadline; /* monotonic ms; 0: none */
    size_t need;      /* replicas that must have reached the offset */
    bool aof;         /* WAITAOF: the offset has to be on the disks of the replicas */
    bool need_local;  /* WAITAOF: and on the disk of this node */
};

/* CLIENT UNBLOCK ends the wait like a timeout, or with an error. */
enum unblocked { NOT_UNBLOCKED, UNBLOCKED_TIMEOUT, UNBLOCKED_ERROR };

/* The gates: offsets that replicas have acknowledged, that are on their disks, that are on this
 * node's disk. */
enum { REPLICAS, REPLICA_DISKS, OWN_DISK, GATES };

/* The clients of one worker that wait. */
struct wait_list {
    struct executor *executor;
    struct waiter *first;
    struct gate_listener *listeners[GATES];
    struct event *timer;
};

/* By the executor's index; each entry is created and used in its executor's thread. */
static struct wait_list *wait_lists[EXECUTORS_MAX];

/* The clients of all workers, for CLIENT UNBLOCK. */
static pthread_mutex_t all_lock = PTHREAD_MUTEX_INITIALIZER;
static struct waiter *all; /* guarded by all_lock */

static atomic_size_t limited; /* clients of all workers that wait with a time limit */

/* ---- Replies ---- */

static void wait_answer_replicas(struct session *session, void *arg)
{
    if (session)
        reply_integer(&session->reply, (int64_t)(intptr_t)arg);
}

static void wait_reply_aof(struct reply *reply, bool local, size_t replicas)
{
    reply_array(reply, 2);
    reply_integer(reply, local);
    reply_integer(reply, (int64_t)replicas);
}

/* arg: twice the number of replicas, plus one if the offset is on this node's disk. */
static void wait_answer_aof(struct session *session, void *arg)
{
    uintptr_t counts = (uintptr_t)arg;
    if (session)
        wait_reply_aof(&session->reply, counts & 1, counts / 2);
}

static const char wait_no_aof[] =
    "WAITAOF cannot be used when numlocal is set but appendonly is disabled.";

static void wait_answer_no_aof(struct session *session, void *arg)
{
    if (session)
        reply_error(&session->reply, "%s", wait_no_aof);
}

static void wait_answer_role_changed(struct session *session, void *arg)
{
    if (!session)
        return;
    reply_error(&session->reply, "UNBLOCKED force unblock from blocking operation, instance state "
                                 "changed (master -> replica?)");
    session->flags |= SESSION_CLOSE_AFTER_REPLY;
}

static void wait_answer_unblocked(struct session *session, void *arg)
{
    if (session)
        reply_error(&session->reply, "UNBLOCKED client unblocked via CLIENT UNBLOCK");
}

/* ---- Waiting ---- */

/* From now on CLIENT UNBLOCK does not find the client. Returns whether it had already unblocked the
 * client. */
static enum unblocked wait_remove_from_all(struct waiter *waiter)
{
    pthread_mutex_lock(&all_lock);
    *waiter->previous_of_all = waiter->next_of_all;
    if (waiter->next_of_all)
        waiter->next_of_all->previous_of_all = waiter->previous_of_all;
    enum unblocked how = (enum unblocked)atomic_load(&waiter->unblocked);
    pthread_mutex_unlock(&all_lock);
    return how;
}

static void wait_add_to_all(struct waiter *waiter)
{
    pthread_mutex_lock(&all_lock);
    waiter->next_of_all = all;
    waiter->previous_of_all = &all;
    if (all)
        all->previous_of_all = &waiter->next_of_all;
    all = waiter;
    pthread_mutex_unlock(&all_lock);
}

/* Needed besides the gate OWN_DISK, which is open, too, if there is no AOF to wait for. While the
 * first rewrite of the AOF runs, only wait_tick() notices its end. */
static bool wait_has_fsynced(int64_t offset)
{
    return aof_synced_offset(persistence_aof()) >= offset;
}

static bool wait_is_reached(struct wait_list *list, const struct waiter *waiter)
{
    if (!waiter->aof)
        return gate_wait(list->listeners[REPLICAS], waiter->offset, waiter->need);
    bool local = !waiter->need_local || (gate_wait(list->listeners[OWN_DISK], waiter->offset, 1) &&
                                            wait_has_fsynced(waiter->offset));
    return gate_wait(list->listeners[REPLICA_DISKS], waiter->offset, waiter->need) && local;
}

static void wait_answer(const struct waiter *waiter)
{
    if (!waiter->aof) {
        size_t count = gate_count(replicas_gate(), waiter->offset);
        async_reply_finish(waiter->reply, wait_answer_replicas, (void *)(uintptr_t)count);
        return;
    }
    size_t count =
        2 * gate_count(replicas_fsync_gate(), waiter->offset) + wait_has_fsynced(waiter->offset);
    async_reply_finish(waiter->reply, wait_answer_aof, (void *)(uintptr_t)count);
}

/* Answers the client if it need not wait any longer; returns whether it did. */
static bool wait_finish_if_over(struct wait_list *list, struct waiter *waiter, int64_t now)
{
    bool changed = condition_all() & CONDITION_REPLICA;
    bool gone = !list->executor->find_session(list->executor, waiter->session_id);
    bool late = waiter->deadline && now >= waiter->deadline;
    bool off =
        waiter->need_local && !(aof_is_on(persistence_aof()) && config_is(CONFIG_APPENDONLY));
    if (!changed && !gone && !late && !off && !atomic_load(&waiter->unblocked) &&
        !wait_is_reached(list, waiter))
        return false;
    if (wait_remove_from_all(waiter) == UNBLOCKED_ERROR)
        async_reply_finish(waiter->reply, wait_answer_unblocked, NULL);
    else if (changed)
        async_reply_finish(waiter->reply, wait_answer_role_changed, NULL);
    else if (off)
        async_reply_finish(waiter->reply, wait_answer_no_aof, NULL);
    else
        wait_answer(waiter);
    return true;
}

static void wait_check(struct wait_list *list)
{
    int64_t now = clock_monotonic_ms(), next = 0;
    for (struct waiter **at = &list->first; *at;) {
        struct waiter *waiter = *at;
        if (wait_finish_if_over(list, waiter, now)) {
            *at = waiter->next;
            atomic_fetch_sub(&limited, waiter->deadline != 0);
            free(waiter);
            continue;
        }
        if (waiter->deadline && (!next || waiter->deadline < next))
            next = waiter->deadline;
        at = &waiter->next;
    }
    if (next) {
        int64_t left = next - now;
        event_add(list->timer,
            &(struct timeval){ (time_t)(left / 1000), (suseconds_t)(left % 1000 * 1000) });
    }
}

static void wait_on_task(void *arg)
{
    wait_check(arg);
}

/* May be called in another worker's thread: that of the replica's worker. */
static void wait_on_gate(void *context)
{
    struct wait_list *list = context;
    list->executor->post(list->executor, wait_on_task, list);
}

/* For CLIENT UNBLOCK; any thread. The client's worker sends the reply soon. */
static bool wait_unblock(uint64_t session_id, bool with_error)
{
    pthread_mutex_lock(&all_lock);
    struct waiter *waiter = all;
    while (waiter && (waiter->session_id != session_id || atomic_load(&waiter->unblocked)))
        waiter = waiter->next_of_all;
    if (waiter) {
        struct executor *executor = waiter->list->executor;
        atomic_store(&waiter->unblocked, with_error ? UNBLOCKED_ERROR : UNBLOCKED_TIMEOUT);
        executor->post(executor, wait_on_task, waiter->list);
    }
    pthread_mutex_unlock(&all_lock);
    return waiter != NULL;
}

static void wait_on_timer(evutil_socket_t fd, short what, void *arg)
{
    wait_check(arg);
}

static void wait_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    struct wait_list *list = wait_lists[executor->index];
    if (list && list->first)
        wait_check(list);
}

/* ---- The commands ---- */

static struct wait_list *wait_get_worker_list(struct executor *executor)
{
    struct wait_list *list = wait_lists[executor->index];
    if (list)
        return list;
    struct worker *worker = executor->worker;
    list = memory_alloc_zeroed(1, sizeof(*list));
    list->executor = executor;
    list->listeners[REPLICAS] = gate_listener_add(replicas_gate(), wait_on_gate, list);
    list->listeners[REPLICA_DISKS] = gate_listener_add(replicas_fsync_gate(), wait_on_gate, list);
    list->listeners[OWN_DISK] = gate_listener_add(aof_gate(persistence_aof()), wait_on_gate, list);
    list->timer = event_new(worker->base, -1, 0, wait_on_timer, list);
    wait_lists[executor->index] = list;
    return list;
}

static void wait_begin(struct call *call, const struct waiter *request, int64_t timeout_ms)
{
    struct wait_list *list = wait_get_worker_list(call->executor);
    struct waiter *waiter = memory_alloc(sizeof(*waiter));
    *waiter = *request;
    waiter->reply = async_reply_block(call);
    call->session->flags |= SESSION_BLOCKS;
    waiter->session_id = call->session->id;
    waiter->deadline = timeout_ms > 0 ? clock_monotonic_ms() + timeout_ms : 0;
    atomic_fetch_add(&limited, waiter->deadline != 0);
    waiter->next = list->first;
    list->first = waiter;
    waiter->list = list;
    wait_add_to_all(waiter);
    replicas_request_acks(false);
    wait_check(list);
}

static bool wait_parse_timeout(struct call *call, int index, int64_t *timeout_ms)
{
    if (!number_parse(call->argv[index], timeout_ms)) {
        reply_error(call->reply, "timeout is not an integer or out of range");
        return false;
    }
    if (*timeout_ms >= 0 && *timeout_ms <= INT64_MAX / 4)
        return true;
    reply_error(call->reply, *timeout_ms < 0 ? "timeout is negative" : "timeout is out of range");
    return false;
}

/* All that the client knows of must be safe: its writes, and what it may have read before. */
static int64_t wait_offset(const struct call *call)
{
    const struct session *session = call->session;
    int64_t newest = replicas_needed_offset();
    if (call->in_script) /* its session is not the client's */
        return newest;
    int64_t written = (int64_t)session->write_offset, seen = session->seen_offset;
    int64_t known = written > seen ? written : seen;
    return known < newest ? known : newest;
}

void wait_replicas(struct call *call)
{
    int64_t need, timeout_ms;
    if (condition_all() & CONDITION_REPLICA) {
        reply_error(call->reply, "ERR WAIT cannot be used with replica instances. Please also note "
                                 "that since Redis 4.0 if a replica is configured to be writable "
                                 "(which is not the default) writes to replicas are just local and "
                                 "are not propagated.");
        return;
    }
    if (!call_integer(call, 1, &need) || !wait_parse_timeout(call, 2, &timeout_ms))
        return;
    struct waiter request = { .offset = wait_offset(call), .need = (size_t)need };
    size_t reached = gate_count(replicas_gate(), request.offset);
    if ((int64_t)reached >= need || !async_reply_is_possible(call))
        reply_integer(call->reply, (int64_t)reached);
    else
        wait_begin(call, &request, timeout_ms);
}

/* WAITAOF numlocal numreplicas timeout */
void wait_aof(struct call *call)
{
    int64_t local, need, timeout_ms;
    if (!call_integer(call, 1, &local))
        return;
    if (local < 0 || local > 1) {
        reply_error(call->reply, "value is out of range, must be between 0 and 1");
        return;
    }
    if (!call_integer(call, 2, &need))
        return;
    if (need < 0) {
        reply_error(call->reply, "value is out of range, must be positive");
        return;
    }
    if (!wait_parse_timeout(call, 3, &timeout_ms))
        return;
    if (condition_all() & CONDITION_REPLICA) {
        reply_error(call->reply, "WAITAOF cannot be used with replica instances. Please also note "
                                 "that writes to replicas are just local and are not propagated.");
        return;
    }
    if (local && !aof_is_on(persistence_aof())) {
        reply_error(call->reply, "%s", wait_no_aof);
        return;
    }
    struct waiter request = {
        .offset = wait_offset(call), .need = (size_t)need, .aof = true, .need_local = local
    };
    bool here = wait_has_fsynced(request.offset);
    size_t reached = gate_count(replicas_fsync_gate(), request.offset);
    if ((reached >= request.need && (here || !local)) || !async_reply_is_possible(call))
        wait_reply_aof(call->reply, here, reached);
    else
        wait_begin(call, &request, timeout_ms);
}

static void wait_add_info(struct buffer *out)
{
    buffer_printf(out, "clients_in_timeout_table:%zu\r\n", atomic_load(&limited) + block_limited());
}

void wait_open(void)
{
    info_register("clients", wait_add_info);
    periodic_add(wait_tick, true);
    block_also(wait_unblock);
}
