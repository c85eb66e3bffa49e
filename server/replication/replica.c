/* A replica is created by its first REPLCONF, PSYNC or SYNC, and freed with its connection. */
#include "server/replication/replica.h"

#include "common/memory.h"
#include "server/net/connection.h"
#include "server/persistence/persistence.h"
#include "server/replication/replica_output.h"
#include "server/replication/replicas.h"
#include "server/replication/stream_hold.h"
#include "server/request/executor.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <stdio.h>
#include <stdlib.h>

/* Copies the address out of "[::1]:7001" or "1.2.3.4:7001". */
static void replica_copy_ip(char *out, size_t size, const char *peer)
{
    const char *end = strrchr(peer, ':');
    size_t len = end ? (size_t)(end - peer) : strlen(peer);
    if (len > 1 && peer[0] == '[' && peer[len - 1] == ']') {
        peer++;
        len -= 2;
    }
    snprintf(out, size, "%.*s", (int)len, peer);
}

struct replica *replica_of(struct session *session)
{
    if (session->replica)
        return session->replica;
    struct replica *replica = memory_alloc_zeroed(1, sizeof(*replica));
    replica->executor = session->executor;
    replica->session_id = session->id;
    replica->ack_ms = replica->progress_ms = clock_monotonic_ms();
    replica_copy_ip(replica->ip, sizeof(replica->ip), session->peer);
    session->replica = replica;
    connection_set_stream(session, &replica_output);
    replicas_add(replica);
    return replica;
}

void replica_free(struct replica *replica)
{
    replicas_remove(replica); /* so that no worker requests a snapshot for it any more */
    if (replica->queue) {
        snapshot_queue_cancel(replica->queue, persistence_snapshotter());
        snapshot_queue_close(replica->queue); /* from now on only this thread uses the reader */
        stream_hold_release(replica->session_id);
    }
    replica_output_forget(replica);
    journal_reader_close(replica->reader);
    gate_follower_remove(replica->follower);
    gate_follower_remove(replica->fsynced);
    buffer_free(&replica->head);
    if (replica->state == REPLICA_ONLINE)
        replicas_check_minimum();
    free(replica);
}

void replica_set_state(struct replica *replica, enum replica_state state)
{
    replicas_lock();
    replica->state = state;
    replicas_update_slot_stats();
    replica->ack_ms = replica->progress_ms = clock_monotonic_ms();
    if (state == REPLICA_ONLINE && !replica->follower) {
        replica->follower = gate_follower_add(replicas_gate(), 0);
        replica->fsynced = gate_follower_add(replicas_fsync_gate(), -1);
    }
    replicas_unlock();
    replicas_check_minimum();
}

void replica_acknowledge(struct replica *replica, int64_t offset, int64_t fsynced)
{
    int64_t written = journal_offset(replicas_journal());
    replicas_lock();
    replica->ack_ms = clock_monotonic_ms();
    replicas_unlock();
    if (replica->state == REPLICA_LOADING || replica->state == REPLICA_BUFFERING) {
        replica_set_state(replica, REPLICA_ONLINE);
        log_write(LOG_NOTICE, "Replica %s:%d has loaded the snapshot and is online", replica->ip,
            replica->port);
        replica_wake(replica);
    }
    if (replica->state == REPLICA_ONLINE)
        gate_follower_advance(replica->follower, offset < written ? offset : written);
    if (replica->state == REPLICA_ONLINE && fsynced >= 0)
        gate_follower_advance(replica->fsynced, fsynced < written ? fsynced : written);
}

/* ---- Tasks for the replica's worker ---- */

/* A task names the replica by its session, because the replica may be gone when the task runs. */
struct replica_task {
    struct executor *executor;
    uint64_t session_id;
};

static void replica_post_task(const struct replica *replica, void (*fn)(void *arg))
{
    struct replica_task *task = memory_alloc(sizeof(*task));
    *task = (struct replica_task){ replica->executor, replica->session_id };
    task->executor->post(task->executor, fn, task);
}

/* Frees the task and returns the replica's session; NULL if it is gone. */
static struct session *replica_take_task(void *arg)
{
    struct replica_task *task = arg;
    struct session *session = task->executor->find_session(task->executor, task->session_id);
    free(task);
    return session && session->replica ? session : NULL;
}

static void replica_on_wake(void *arg)
{
    struct session *session = replica_take_task(arg);
    if (session)
        connection_stream_ready(session);
}

static void replica_on_close(void *arg)
{
    struct session *session = replica_take_task(arg);
    if (session)
        connection_close(connection_of(session));
}

void replica_wake(const struct replica *replica)
{
    replica_post_task(replica, replica_on_wake);
}

void replica_request_close(const struct replica *replica)
{
    replica_post_task(replica, replica_on_close);
}
