/* The handle names its session by executor and ID, never by pointer, so the session may end before
 * its reply is ready. */
#include "server/dispatch/async_reply.h"

#include "common/memory.h"
#include "server/dispatch/exec_reply.h"
#include "server/pubsub/channel.h"
#include "server/pubsub/push.h"
#include "server/request/suspension.h"
#include "server/stats/errorstats.h"
#include "server/sys/thread_pool.h"
#include <stdlib.h>

enum { SUSPENDED_MS = 2 }; /* until a reply for a suspended transaction is delivered again */

struct async_reply {
    struct push push; /* first: of a reply that is sent in order with messages */
    struct executor *executor;
    uint64_t session_id;
    unsigned command; /* its ID */
    bool is_blocked;  /* see async_reply_block() */
    bool has_place;   /* it is one of several replies that are gathered, ... */
    size_t place;     /* ... in this place (exec_reply.h) */
    void (*finish)(struct session *session, void *arg);
    void *arg;
};

static atomic_size_t async_reply_waiting; /* replies that have not come yet */
static atomic_size_t async_reply_blocked; /* those of them that count in blocked_clients */

size_t async_reply_count(void)
{
    return atomic_load(&async_reply_waiting);
}

size_t async_reply_count_blocked(void)
{
    return atomic_load(&async_reply_blocked);
}

static void async_reply_uncount(const struct async_reply *async_reply)
{
    atomic_fetch_sub(&async_reply_waiting, 1);
    if (async_reply->is_blocked)
        atomic_fetch_sub(&async_reply_blocked, 1);
}

bool async_reply_is_possible(const struct call *call)
{
    return (!call->in_exec || call->may_park) && call->executor->post &&
           !(call->session->flags & SESSION_PRIMARY);
}

struct async_reply *async_reply_begin(struct call *call)
{
    struct async_reply *async_reply = memory_alloc_zeroed(1, sizeof(*async_reply));
    async_reply->executor = call->executor;
    async_reply->session_id = call->session->id;
    async_reply->command = call->entry->id;
    async_reply->has_place = call->session->exec_reply != NULL;
    if (async_reply->has_place)
        async_reply->place = exec_reply_defer(call->session);
    call->session->flags = (call->session->flags | SESSION_PARKED) & ~(unsigned)SESSION_BLOCKS;
    atomic_fetch_add(&async_reply_waiting, 1);
    return async_reply;
}

struct async_reply *async_reply_block(struct call *call)
{
    struct async_reply *async_reply = async_reply_begin(call);
    async_reply->is_blocked = true;
    atomic_fetch_add(&async_reply_blocked, 1);
    return async_reply;
}

/* Dispatch has counted the errors that were written before the command parked. */
static void async_reply_count_error(struct async_reply *async_reply, const struct reply *reply)
{
    struct executor *executor = async_reply->executor;
    counter_add(&executor->commands[async_reply->command].failed, 1);
    counter_add(&executor->counters.errors, 1);
    errorstats_count(reply->last_error);
}

/* Writes the reply. Returns whether the session waits for no other one. */
static bool async_reply_write(struct async_reply *async_reply, struct session *session)
{
    if (async_reply->has_place) {
        bool complete =
            exec_reply_fill(session, async_reply->place, async_reply->finish, async_reply->arg);
        session->flags &= ~(complete ? SESSION_PARKED : 0u);
        return complete;
    }
    session->flags &= ~(unsigned)SESSION_PARKED;
    uint32_t errors = session->reply.errors;
    async_reply->finish(session, async_reply->arg);
    if (session->reply.errors != errors)
        async_reply_count_error(async_reply, &session->reply);
    return true;
}

struct delivery {
    struct async_reply async_reply;
    struct session *session;
};

static void async_reply_write_and_resume(void *arg)
{
    struct delivery delivery = *(struct delivery *)arg; /* arg is invalid after a suspension */
    if (async_reply_write(&delivery.async_reply, delivery.session))
        delivery.session->executor->resume(delivery.session);
}

/* The same if postponed commands may run, which can cause pushes. */
static void async_reply_write_and_run_postponed(void *arg)
{
    struct session *session = ((struct delivery *)arg)->session;
    async_reply_write_and_resume(arg);
    push_flush(session->executor);
    if (session->pushed)
        push_join(session);
}

/* In the session's worker. */
static void async_reply_deliver(struct async_reply *async_reply)
{
    struct executor *executor = async_reply->executor;
    struct session *session = executor->find_session(executor, async_reply->session_id);
    /* Not the push: the thread that has sent it may still release it. */
    struct delivery delivery = { .session = session,
        .async_reply = { .executor = executor,
            .command = async_reply->command,
            .has_place = async_reply->has_place,
            .place = async_reply->place,
            .finish = async_reply->finish,
            .arg = async_reply->arg } };
    async_reply_uncount(async_reply);
    if (!session) {
        async_reply->finish(NULL, async_reply->arg);
    } else if (async_reply->has_place && exec_reply_has_postponed(session)) {
        executor_read_clock(executor);
        turn_begin(executor->turn);
        suspension_run(session, async_reply_write_and_run_postponed, &delivery);
        turn_end(executor->turn);
    } else {
        async_reply_write_and_resume(&delivery);
    }
}

static void async_reply_arrive(void *arg)
{
    struct async_reply *async_reply = arg;
    struct executor *executor = async_reply->executor;
    struct session *session = executor->find_session(executor, async_reply->session_id);
    if (session && (exec_reply_is_under_way(session) ||
                       (exec_reply_has_postponed(session) && !suspension_may_begin(executor)))) {
        executor->post_after(executor, SUSPENDED_MS, async_reply_arrive, async_reply);
        return;
    }
    async_reply_deliver(async_reply);
    free(async_reply);
}

void async_reply_drop(struct async_reply *async_reply)
{
    async_reply_uncount(async_reply);
    free(async_reply);
}

void async_reply_finish(
    struct async_reply *async_reply, void (*finish)(struct session *session, void *arg), void *arg)
{
    async_reply->finish = finish;
    async_reply->arg = arg;
    async_reply->executor->post(async_reply->executor, async_reply_arrive, async_reply);
}

/* ---- In order with messages ---- */

static void async_reply_deliver_push(struct push *push, struct executor *executor)
{
    async_reply_deliver((struct async_reply *)push);
}

static void async_reply_free_push(struct push *push)
{
    free(push);
}

/* Whether the session could get a message before or after the reply. */
static bool async_reply_has_messages(const struct executor *here)
{
    return here->run.pushes || channel_count(CHANNEL_PLAIN) > 0 ||
           channel_count(CHANNEL_PATTERN) > 0 || channel_count(CHANNEL_SHARD) > 0;
}

void async_reply_finish_in_order(struct async_reply *async_reply, struct executor *here,
    void (*finish)(struct session *session, void *arg), void *arg)
{
    if (!async_reply_has_messages(here)) {
        async_reply_finish(async_reply, finish, arg);
        return;
    }
    async_reply->finish = finish;
    async_reply->arg = arg;
    async_reply->push = (struct push){
        .refs = 1, .deliver = async_reply_deliver_push, .free = async_reply_free_push
    };
    push_defer_reply(here, &async_reply->push, push_bit(async_reply->executor));
}

/* ---- Ordinary replies ---- */

static void async_reply_write_resp(struct session *session, void *arg)
{
    struct buffer *resp = arg;
    if (session)
        reply_raw(&session->reply, buffer_bytes(resp));
    buffer_free(resp);
    free(resp);
}

void async_reply_send(struct async_reply *async_reply, struct buffer resp)
{
    async_reply_finish(async_reply, async_reply_write_resp, memory_copy(&resp, sizeof(resp)));
}

static void async_reply_write_result(struct session *session, void *arg)
{
    struct error *error = arg;
    if (session && error)
        reply_error(&session->reply, "%s", error->text);
    else if (session)
        reply_ok(&session->reply);
    free(error);
}

void async_reply_send_result(struct async_reply *async_reply, const struct error *error)
{
    struct error *copy = error ? memory_copy(error, sizeof(*error)) : NULL;
    async_reply_finish(async_reply, async_reply_write_result, copy);
}

struct async_reply_task {
    struct async_reply *async_reply;
    void (*run)(struct reply *reply);
    uint8_t protocol;
};

static void async_reply_run_task(void *arg)
{
    struct async_reply_task *task = arg;
    struct reply reply = { .protocol = task->protocol };
    task->run(&reply);
    async_reply_send(task->async_reply, reply.bytes);
    free(task);
}

void async_reply_run(struct call *call, void (*run)(struct reply *reply))
{
    if (!async_reply_is_possible(call)) {
        run(call->reply);
        return;
    }
    struct async_reply_task *task = memory_alloc(sizeof(*task));
    *task = (struct async_reply_task){ async_reply_begin(call), run, call->reply->protocol };
    thread_pool_run(0, async_reply_run_task, task);
}
