/* A client that has the reply to a write may ask a replica for it next. So at the end of each turn,
 * before the replies, the worker sends the journal to the replicas: its own writes, and those of
 * other workers that have arrived meanwhile.
 *
 * This is for replicas that have been sent everything so far, the current ones. Any worker may send
 * to them, one at a time. When the socket of a replica is full, it stops being current. Then only
 * its own worker sends to it, and replies do not wait for it, until it has caught up. */
#include "server/replication/replica_output.h"

#include "server/replication/replicas.h"
#include <pthread.h>
#include <sys/uio.h>

enum { VIEWS = 16 }; /* of the journal's blocks: 1 MB */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct replica *first; /* the current replicas; guarded by the mutex */

/* The journal's offset up to which all current replicas have been sent everything. Written under
 * the mutex. */
static _Atomic int64_t sent = INT64_MAX;

/* Sends what the journal has. False: the replica is not current any more, because the socket is
 * full or broken or there is too much to send. The mutex is held. */
static bool replica_output_send_rest(struct replica *replica)
{
    struct iovec views[VIEWS];
    size_t count = journal_reader_peek(replica->reader, views, VIEWS), wanted = 0;
    if (replica->is_stopped)
        return false;
    if (count == 0)
        return !journal_reader_is_cut(replica->reader);
    for (size_t i = 0; i < count; i++)
        wanted += views[i].iov_len;
    ssize_t written = transport_writev(replica->transport, views, count);
    if (written <= 0)
        return false;
    journal_reader_advance(replica->reader, (size_t)written);
    replicas_count_bytes((size_t)written);
    return (size_t)written == wanted && count < VIEWS;
}

/* The mutex is held. */
static void replica_output_remove_current(struct replica *replica)
{
    struct replica **place = &first;
    while (*place != replica)
        place = &(*place)->next_current;
    *place = replica->next_current;
    replica->current = false;
    if (!first)
        atomic_store(&sent, INT64_MAX);
}

void replica_output_send_turn(void)
{
    if (atomic_load_explicit(&sent, memory_order_relaxed) >= journal_offset(replicas_journal()))
        return;
    pthread_mutex_lock(&mutex);
    int64_t offset = journal_offset(replicas_journal());
    if (atomic_load(&sent) < offset) {
        for (struct replica *replica = first, *next; replica; replica = next) {
            next = replica->next_current;
            /* journal_wake, which comes next, tells its worker that there is more to send */
            if (!replica_output_send_rest(replica))
                replica_output_remove_current(replica);
        }
        if (first)
            atomic_store(&sent, offset);
    }
    pthread_mutex_unlock(&mutex);
}

void replica_output_set_current(struct replica *replica, struct transport *transport)
{
    pthread_mutex_lock(&mutex);
    replica->transport = transport;
    replica->current = true;
    replica->next_current = first;
    first = replica;
    atomic_store(&sent, 0);
    pthread_mutex_unlock(&mutex);
}

bool replica_output_stays_current(struct replica *replica)
{
    pthread_mutex_lock(&mutex);
    while (replica->current && !journal_reader_wait(replica->reader))
        if (!replica_output_send_rest(replica))
            replica_output_remove_current(replica);
    bool current = replica->current;
    pthread_mutex_unlock(&mutex);
    return current;
}

void replica_output_forget(struct replica *replica)
{
    pthread_mutex_lock(&mutex);
    if (replica->current)
        replica_output_remove_current(replica);
    pthread_mutex_unlock(&mutex);
}
