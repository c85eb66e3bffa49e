/* EXEC's reply is kept as parts, in the order of the commands: text that was written at once, and
 * places of deferred replies in between. Whatever writes a part finds it in session->reply, so
 * commands need not know of this; the session's own reply is kept in `outside` meanwhile. */
#include "server/dispatch/exec_reply.h"

#include "common/memory.h"
#include "server/dispatch/transaction.h"
#include "server/pubsub/push.h"
#include <stdlib.h>

struct exec_part {
    struct reply reply;
    bool is_missing; /* the place of a deferred reply that has not come yet */
    void (*run)(struct session *session, size_t command); /* of a postponed command, or NULL */
    size_t command;
};

struct exec_reply {
    bool is_under_way;    /* EXEC runs, or a postponed command */
    struct reply outside; /* the session's own reply, while another one is in its place */
    struct exec_part *parts;
    size_t count, capacity;
    size_t missing;            /* deferred replies that have not come yet */
    size_t postponed;          /* of these, commands that have not run */
    struct exec_part *running; /* of the postponed command that runs now; it may park again */
};

/* An empty reply with the state of this one, and what is left of its limit. */
static struct reply exec_reply_empty(const struct reply *reply)
{
    size_t size = reply_size(reply);
    size_t left = reply->limit > size ? reply->limit - size : 1; /* 0 would be no limit */
    struct reply empty = { .protocol = reply->protocol,
        .limit = reply->limit > 0 ? left : 0,
        .muted = reply->muted,
        .errors = reply->errors,
        .error = reply->error };
    memcpy(empty.last_error, reply->last_error, sizeof(empty.last_error));
    return empty;
}

static struct exec_part *exec_reply_add_part(struct exec_reply *exec)
{
    MEMORY_RESERVE(exec->parts, exec->capacity, exec->count + 1);
    struct exec_part *part = &exec->parts[exec->count++];
    memset(part, 0, sizeof(*part));
    return part;
}

void exec_reply_begin(struct session *session)
{
    struct exec_reply *exec = memory_alloc_zeroed(1, sizeof(*exec));
    exec->is_under_way = true;
    exec->outside = session->reply;
    session->reply = exec_reply_empty(&exec->outside);
    session->exec_reply = exec;
}

/* Makes a part of what has been written since the last place. */
static void exec_reply_cut_part(struct session *session)
{
    struct exec_part *part = exec_reply_add_part(session->exec_reply);
    part->reply = session->reply;
    session->reply = exec_reply_empty(&part->reply);
}

size_t exec_reply_defer(struct session *session)
{
    struct exec_reply *exec = session->exec_reply;
    if (exec->running) {
        exec->running->run = NULL;
        return (size_t)(exec->running - exec->parts);
    }
    if (reply_size(&session->reply) > 0)
        exec_reply_cut_part(session);
    struct exec_part *part = exec_reply_add_part(exec);
    part->reply = exec_reply_empty(&session->reply);
    part->is_missing = true;
    exec->missing++;
    return exec->count - 1;
}

bool exec_reply_must_postpone(const struct session *session, unsigned flags)
{
    const struct exec_reply *exec = session->exec_reply;
    if (!exec || exec->missing == 0 || flags & CMD_WRITE)
        return false;
    return flags & CMD_AFTER_PARKED || (flags & CMD_PARKS && exec->postponed > 0);
}

void exec_reply_postpone(
    struct session *session, size_t command, void (*run)(struct session *session, size_t command))
{
    size_t place = exec_reply_defer(session); /* may move the parts */
    session->exec_reply->parts[place].run = run;
    session->exec_reply->parts[place].command = command;
    session->exec_reply->postponed++;
}

void exec_reply_free(struct session *session)
{
    struct exec_reply *exec = session->exec_reply;
    if (!exec)
        return;
    session->exec_reply = NULL;
    for (size_t i = 0; i < exec->count; i++)
        reply_free(&exec->parts[i].reply);
    free(exec->parts);
    free(exec);
}

/* Puts the parts together. The reply goes out whole: a CLIENT REPLY among the commands has muted
 * only what was written after it. */
static void exec_reply_join_parts(struct session *session)
{
    struct exec_reply *exec = session->exec_reply;
    for (size_t i = 0; i < exec->count; i++)
        reply_join(&session->reply, &exec->parts[i].reply);
    exec_reply_free(session);
    if (session->pushed)
        push_join(session);
}

bool exec_reply_is_under_way(const struct session *session)
{
    return session->exec_reply && session->exec_reply->is_under_way;
}

void exec_reply_end(struct session *session)
{
    struct exec_reply *exec = session->exec_reply;
    exec->is_under_way = false;
    exec_reply_cut_part(session);
    struct reply state = session->reply; /* empty */
    session->reply = exec->outside;
    session->reply.protocol = state.protocol;
    session->reply.muted = state.muted;
    session->reply.errors = state.errors;
    memcpy(session->reply.last_error, state.last_error, sizeof(state.last_error));
    if (exec->missing == 0)
        exec_reply_join_parts(session);
    else
        session->flags |= SESSION_PARKED;
}

/* Calls write() with its output directed to this part. */
static void exec_reply_write_part(struct session *session, size_t place,
    void (*write)(struct session *session, void *arg), void *arg)
{
    struct exec_reply *exec = session->exec_reply;
    exec->outside = session->reply;
    session->reply = exec->parts[place].reply;
    write(session, arg);
    exec->parts[place].reply = session->reply;
    session->reply = exec->outside;
}

static void exec_reply_mark_filled(struct exec_reply *exec, size_t place)
{
    exec->parts[place].is_missing = false;
    exec->missing--;
}

static void exec_reply_run_command(struct session *session, void *arg)
{
    const struct exec_part *part = arg;
    part->run(session, part->command);
}

/* Runs the postponed commands whose preceding replies have all arrived. */
static void exec_reply_run_postponed(struct session *session)
{
    struct exec_reply *exec = session->exec_reply;
    for (size_t i = 0; i < exec->count && exec->postponed > 0; i++) {
        struct exec_part *part = &exec->parts[i];
        if (!part->is_missing)
            continue;
        if (!part->run)
            return;
        exec->running = part;
        exec->postponed--;
        exec_reply_write_part(session, i, exec_reply_run_command, part);
        exec->running = NULL;
        if (!part->run)
            return; /* it has parked, and its reply is still missing */
        exec_reply_mark_filled(exec, i);
    }
}

const struct reply *exec_reply_outside(const struct session *session)
{
    const struct exec_reply *exec = session->exec_reply;
    return exec && exec->is_under_way ? &exec->outside : &session->reply;
}

bool exec_reply_has_postponed(const struct session *session)
{
    return session->exec_reply && session->exec_reply->postponed > 0;
}

bool exec_reply_fill(struct session *session, size_t place,
    void (*write)(struct session *session, void *arg), void *arg)
{
    struct exec_reply *exec = session->exec_reply;
    exec_reply_write_part(session, place, write, arg);
    exec_reply_mark_filled(exec, place);
    exec->is_under_way = true;
    exec_reply_run_postponed(session);
    exec->is_under_way = false;
    if (exec->missing > 0)
        return false;
    exec_reply_join_parts(session);
    if (session->transaction)
        transaction_discard(session);
    return true;
}
