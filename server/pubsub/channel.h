/* Channels and their subscribers. A client can subscribe to a channel, a pattern or a shard
 * channel. Three more kinds are internal: MONITOR, key prefixes of CLIENT TRACKING with BCAST, and
 * a channel of all clients that track keys. There is one table for the process.
 *
 * A channel has a list of subscriptions for each worker, which only that worker uses. The set of
 * workers with subscribers and the total number are guarded by the lock of the channel's stripe. So
 * publishing locks one stripe for a moment and needs no lock to deliver. A channel without
 * subscribers does not exist. The locks of stripes may be taken while a slot is locked; no other
 * lock is taken while they are held. */
#ifndef SERVER_PUBSUB_CHANNEL_H
#define SERVER_PUBSUB_CHANNEL_H

#include "server/pubsub/push.h"
#include "server/request/session.h"

enum channel_kind {
    CHANNEL_PLAIN,
    CHANNEL_PATTERN,
    CHANNEL_SHARD,
    CHANNEL_PREFIX,   /* a key prefix of CLIENT TRACKING with BCAST */
    CHANNEL_MONITOR,  /* one, without a name */
    CHANNEL_TRACKING, /* one, without a name */
    CHANNEL_KINDS
};
/* The kinds below this one are those of SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE, and count for
 * SESSION_SUBSCRIBED. */
enum { CHANNEL_PUBSUB_KINDS = CHANNEL_SHARD + 1 };

/* The subscription of one session to one channel. Owner: the session's worker. */
struct subscription {
    struct session *session;
    struct channel *channel;              /* with a reference */
    struct subscription *next_in_session; /* in the bucket of the session's table */
    uint32_t place;                       /* index in the channel's list of its worker */
};

struct channel_subscribers {
    struct subscription **items; /* owned */
    uint32_t count, capacity;
};

struct channel {
    struct channel *next; /* in its bucket; guarded by the stripe's lock */
    /* One for the table while there are subscribers, one for each subscription and message. */
    atomic_uint refs;
    enum channel_kind kind;
    push_set workers;     /* workers that have subscribers; guarded by the stripe's lock */
    uint32_t subscribers; /* in all workers; guarded by the stripe's lock */
    uint16_t slot;        /* of a shard channel */
    uint64_t hash;
    struct bytes name;                  /* stored after the lists */
    struct channel_subscribers lists[]; /* one for each queue of push.h */
};

static inline struct channel_subscribers *channel_subscribers(
    struct channel *channel, const struct executor *executor)
{
    return &channel->lists[executor->push_queue];
}

/* The subscriptions of a session: a hash table by channel. */
struct subscriptions {
    struct subscription **buckets; /* owned */
    size_t capacity;
    size_t counts[CHANNEL_KINDS];
};

void channel_init(void); /* before any thread runs */

/* --- In the session's thread. Call push_drain before subscriptions change, so that earlier
 * messages are delivered first. --- */

/* False: the session has already subscribed, or its client has gone during a transaction. */
bool channel_subscribe(struct session *session, enum channel_kind kind, struct bytes name);
/* False: the session has not subscribed. */
bool channel_unsubscribe(struct session *session, enum channel_kind kind, struct bytes name);
void channel_end_subscription(
    struct subscription *subscription); /* ends and frees the subscription */
/* Returns the next subscription of the kind, or NULL. Start with *cursor = 0. The caller may end
 * the subscription before it asks for the next one. */
struct subscription *channel_next_subscription(
    const struct session *session, enum channel_kind kind, size_t *cursor);
/* Number of subscriptions of a kind. */
static inline size_t channel_count_of(const struct session *session, enum channel_kind kind)
{
    return session->subscriptions ? session->subscriptions->counts[kind] : 0;
}
/* Visits the subscriptions to channels, patterns and shard channels until visit returns false.
 * Returns false in this case. visit must not change subscriptions. */
bool channel_each_subscription(const struct session *session,
    bool (*visit)(void *arg, enum channel_kind kind, struct bytes name), void *arg);
bool channel_has_subscriber(const struct session *session, const struct channel *channel);
void channel_unsubscribe_all(struct session *session); /* sends no confirmations */
size_t channel_memory_of(const struct session *session);

/* --- From any thread. --- */

/* Returns the channel with a reference, or NULL. *workers and *subscribers are its current values.
 */
struct channel *channel_find(
    enum channel_kind kind, struct bytes name, push_set *workers, size_t *subscribers);
void channel_release(struct channel *channel);
/* Visits all channels of a kind while their stripe is locked. visit must not call functions of this
 * header, except channel_hold. */
void channel_each(
    enum channel_kind kind, void (*visit)(void *arg, struct channel *channel), void *arg);
static inline struct channel *channel_hold(struct channel *channel)
{
    atomic_fetch_add_explicit(&channel->refs, 1, memory_order_relaxed);
    return channel;
}
size_t channel_count(enum channel_kind kind);
/* Sessions that are subscribed to at least one channel or pattern. Any thread. */
size_t channel_subscriber_count(void);

#endif
