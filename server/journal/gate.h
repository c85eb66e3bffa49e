/* The gate holds back replies until enough followers have reached an offset of the journal.
 * `appendfsync always`, WAIT, WAITAOF and manual failover use it.
 *
 * A follower reports its progress: the AOF's fsync, or the acknowledgements of a replica. A
 * listener is a worker thread that is woken when a follower passes an offset. It keeps the replies
 * at their connections, each with its offset and the number of followers that it needs:
 *
 *     if (!gate_wait(listener, offset, need)) hold the reply;
 *     ... woken: for each held reply: if (gate_wait(listener, its offset, its need)) send it;
 *
 * Any thread may call any function; a listener belongs to one thread. */
#ifndef SERVER_JOURNAL_GATE_H
#define SERVER_JOURNAL_GATE_H

#include <stddef.h>
#include <stdint.h>

struct gate;
struct gate_follower;
struct gate_listener;

/* The offset of a follower that lets all replies pass, such as an AOF that is turned off. */
#define GATE_OPEN INT64_MAX

struct gate *gate_create(void);
void gate_destroy(struct gate *gate); /* followers and listeners must have been removed */

struct gate_follower *gate_follower_add(struct gate *gate, int64_t offset);
void gate_follower_remove(struct gate_follower *follower); /* wakes no listener */
/* The follower has reached the offset. A lower offset than before is ignored: acknowledgements may
 * arrive late. */
void gate_follower_advance(struct gate_follower *follower, int64_t offset);
/* Sets the offset, which may be lower than before: after a full sync, or when the AOF is turned on
 * again. */
void gate_follower_set(struct gate_follower *follower, int64_t offset);
int64_t gate_follower_offset(const struct gate_follower *follower);

/* The highest offset that any follower has reached; -1 without followers. One atomic load. */
int64_t gate_highest(const struct gate *gate);
/* The number of followers that have reached the offset: the reply of WAIT. */
size_t gate_count(const struct gate *gate, int64_t offset);

/* wake is called in the follower's thread, at most once per wait. It must be cheap
 * (write to an eventfd) and must not call functions of the gate. */
struct gate_listener *gate_listener_add(
    struct gate *gate, void (*wake)(void *context), void *context);
/* When it returns, wake is not running and will not be called. */
void gate_listener_remove(struct gate_listener *listener);

/* True: `need` followers have reached the offset. False: not yet; the listener will be woken when a
 * follower passes it (or a lower offset that the listener waits for). need 0 is always true. */
bool gate_wait(struct gate_listener *listener, int64_t offset, size_t need);
/* Wakes all listeners that wait, so that they check their replies again: after a time-out has
 * changed, a follower has left, or the node has become a replica. */
void gate_wake_all(struct gate *gate);

#endif
