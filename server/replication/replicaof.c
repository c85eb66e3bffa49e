/* REPLICAOF changes the role, which stops all turns. The command itself runs within a turn, so a
 * background thread makes the change, and the client is answered when it is made. */
#include "server/replication/replicaof.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/config/config.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/dispatch.h"
#include "server/replication/failover.h"
#include "server/replication/primary_link_status.h"
#include "server/replication/role.h"
#include "server/sys/log.h"
#include "server/sys/thread_pool.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

/* The new role, on its way to the background thread. */
struct change {
    struct async_reply *reply;       /* NULL: the client already has its reply */
    char host[REPLICATION_HOST_MAX]; /* empty: become a primary */
    int port;
    struct change *next;
};

/* Changes wait for scripts that have written. One job makes them all, in the order requested, so
 * that the other threads of the pool stay free. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;          /* guards the queue */
static struct change *first_change, **last_change = &first_change; /* the first is being made */

static void replicaof_answer(struct session *session, void *arg)
{
    if (session)
        reply_ok(&session->reply);
}

static void replicaof_change_role(const struct change *change)
{
    char text[REPLICATION_HOST_MAX + 16] = "";
    if (change->host[0]) {
        role_follow_on_request(change->host, change->port);
        snprintf(text, sizeof(text), "%s %d", change->host, change->port);
    } else {
        role_lead();
    }
    config_set_text(CONFIG_REPLICAOF, text);
}

static void replicaof_make_changes(void *first)
{
    for (struct change *change = first, *next; change; change = next) {
        replicaof_change_role(change);
        pthread_mutex_lock(&mutex);
        first_change = next = change->next;
        if (!next)
            last_change = &first_change;
        pthread_mutex_unlock(&mutex);
        if (change->reply)
            async_reply_finish(change->reply, replicaof_answer, NULL);
        free(change);
    }
}

static bool replicaof_is_changing(void)
{
    pthread_mutex_lock(&mutex);
    bool is_changing = first_change != NULL;
    pthread_mutex_unlock(&mutex);
    return is_changing;
}

/* Takes over the change. */
static void replicaof_queue_change(struct change *change)
{
    pthread_mutex_lock(&mutex);
    bool is_first = !first_change;
    *last_change = change;
    last_change = &change->next;
    pthread_mutex_unlock(&mutex);
    if (is_first)
        thread_pool_run(0, replicaof_make_changes, change);
}

static bool replicaof_parse(struct call *call, struct change *change)
{
    struct bytes host = call->argv[1];
    int64_t port;
    if (bytes_is(host, "no") && bytes_is(call->argv[2], "one"))
        return true;
    if (!number_parse(call->argv[2], &port) || port < 0 || port > 65535) {
        reply_error(call->reply, "Invalid master port");
        return false;
    }
    if (host.len == 0 || host.len >= sizeof(change->host) || memchr(host.data, '\0', host.len)) {
        reply_error(call->reply, "Invalid master host");
        return false;
    }
    for (size_t i = 0; i < host.len; i++) {
        unsigned char c = (unsigned char)host.data[i];
        if (c <= ' ' || c == 0x7f) { /* the host is printed by INFO and written to redis.conf */
            reply_error(call->reply, "Invalid master host");
            return false;
        }
    }
    memcpy(change->host, host.data, host.len);
    change->port = (int)port;
    return true;
}

void replicaof_run(struct call *call)
{
    struct change change = { .port = 0 };
    if (dispatch_is_cluster()) {
        reply_error(call->reply, "ERR REPLICAOF not allowed in cluster mode.");
        return;
    }
    if (failover_is_on()) {
        reply_error(call->reply, "ERR REPLICAOF not allowed while failing over.");
        return;
    }
    if (call->session->flags & SESSION_REPLICA) {
        reply_error(call->reply, "Command is not valid when client is a replica.");
        return;
    }
    if (!replicaof_parse(call, &change))
        return;
    bool is_changing = replicaof_is_changing();
    struct primary_target now = role_target();
    if (!is_changing && change.host[0] && strcasecmp(now.host, change.host) == 0 &&
        now.port == change.port && !primary_link_has_given_up()) {
        reply_simple(call->reply, "OK Already connected to specified master");
        return;
    }
    log_write(LOG_NOTICE, "REPLICAOF %s, requested by '%s'",
        change.host[0] ? change.host : "NO ONE", call->session->peer);
    if (async_reply_is_possible(call))
        change.reply = async_reply_block(call);
    else
        reply_ok(call->reply);
    replicaof_queue_change(memory_copy(&change, sizeof(change)));
}
