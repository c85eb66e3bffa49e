#include "server/pubsub/channel.h"

#include "common/memory.h"
#include "common/slot.h"
#include <pthread.h>
#include <stdlib.h>
#include <sys/random.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

enum { STRIPES = 64, FIRST_BUCKETS = 8 };

/* Each message is compared with every pattern, and each changed key with every prefix, so all
 * patterns and all prefixes are in their first stripe. */
struct stripe {
    pthread_rwlock_t lock;
    struct channel **buckets; /* owned; the channels by hash */
    size_t capacity;
    atomic_size_t count; /* written under the lock */
} __attribute__((aligned(64)));

static struct stripe stripes[CHANNEL_KINDS][STRIPES];
static uint64_t seed; /* random, so that clients cannot choose names that fall into one bucket */

void channel_init(void)
{
    if (getrandom(&seed, sizeof(seed), 0) != sizeof(seed))
        seed = (uint64_t)(uintptr_t)&seed;
    for (unsigned kind = 0; kind < CHANNEL_KINDS; kind++)
        for (unsigned i = 0; i < STRIPES; i++)
            pthread_rwlock_init(&stripes[kind][i].lock, NULL);
}

static uint64_t channel_hash(struct bytes name)
{
    return XXH3_64bits_withSeed(name.data, name.len, seed);
}

static struct stripe *channel_find_stripe(enum channel_kind kind, uint64_t hash)
{
    bool in_first = kind == CHANNEL_PATTERN || kind == CHANNEL_PREFIX;
    return &stripes[kind][in_first ? 0 : hash >> 58];
}

/* ---- A stripe's table; under its lock ---- */

static struct channel **channel_stripe_search(
    struct stripe *stripe, uint64_t hash, struct bytes name)
{
    struct channel **place = &stripe->buckets[hash & (stripe->capacity - 1)];
    while (*place && ((*place)->hash != hash || !bytes_equal((*place)->name, name)))
        place = &(*place)->next;
    return place;
}

static void channel_stripe_grow(struct stripe *stripe)
{
    size_t capacity = stripe->capacity ? stripe->capacity * 2 : FIRST_BUCKETS;
    struct channel **buckets = memory_alloc_zeroed(capacity, sizeof(struct channel *));
    for (size_t i = 0; i < stripe->capacity; i++) {
        for (struct channel *channel = stripe->buckets[i], *next; channel; channel = next) {
            next = channel->next;
            channel->next = buckets[channel->hash & (capacity - 1)];
            buckets[channel->hash & (capacity - 1)] = channel;
        }
    }
    free(stripe->buckets);
    stripe->buckets = buckets;
    stripe->capacity = capacity;
}

static struct channel *channel_create(enum channel_kind kind, uint64_t hash, struct bytes name)
{
    size_t lists = push_queue_count() * sizeof(struct channel_subscribers);
    struct channel *channel = memory_alloc(sizeof(*channel) + lists + name.len);
    *channel = (struct channel){ .kind = kind, .hash = hash };
    atomic_init(&channel->refs, 1);
    memset(channel->lists, 0, lists);
    char *copy = (char *)channel->lists + lists;
    if (name.len > 0)
        memcpy(copy, name.data, name.len);
    channel->name = (struct bytes){ copy, name.len };
    channel->slot = kind == CHANNEL_SHARD ? (uint16_t)slot_of_key(name) : 0;
    return channel;
}

void channel_release(struct channel *channel)
{
    if (atomic_fetch_sub_explicit(&channel->refs, 1, memory_order_acq_rel) > 1)
        return;
    for (unsigned i = 0; i < push_queue_count(); i++)
        free(channel->lists[i].items);
    free(channel);
}

/* Counts one more subscriber of this worker, and creates the channel if it does not exist. Returns
 * it with a reference. */
static struct channel *channel_add_subscriber(
    struct executor *executor, enum channel_kind kind, struct bytes name)
{
    uint64_t hash = channel_hash(name);
    struct stripe *stripe = channel_find_stripe(kind, hash);
    pthread_rwlock_wrlock(&stripe->lock);
    if (atomic_load_explicit(&stripe->count, memory_order_relaxed) >= stripe->capacity)
        channel_stripe_grow(stripe);
    struct channel **place = channel_stripe_search(stripe, hash, name);
    if (!*place) {
        *place = channel_create(kind, hash, name);
        atomic_fetch_add_explicit(&stripe->count, 1, memory_order_relaxed);
    }
    struct channel *channel = channel_hold(*place);
    channel->workers |= push_bit(executor);
    channel->subscribers++;
    pthread_rwlock_unlock(&stripe->lock);
    return channel;
}

/* Counts one subscriber fewer. last: this worker has no other subscriber. */
static void channel_remove_subscriber(struct executor *executor, struct channel *channel, bool last)
{
    struct stripe *stripe = channel_find_stripe(channel->kind, channel->hash);
    pthread_rwlock_wrlock(&stripe->lock);
    if (last)
        channel->workers &= (push_set)~push_bit(executor);
    bool unused = --channel->subscribers == 0;
    if (unused) {
        *channel_stripe_search(stripe, channel->hash, channel->name) = channel->next;
        atomic_fetch_sub_explicit(&stripe->count, 1, memory_order_relaxed);
    }
    pthread_rwlock_unlock(&stripe->lock);
    if (unused)
        channel_release(channel);
}

/* ---- A session's table ---- */

static struct subscription **channel_session_bucket(
    struct subscription **buckets, size_t capacity, const struct channel *channel)
{
    return &buckets[channel->hash & (capacity - 1)];
}

static struct subscription **channel_find_subscription(
    const struct session *session, enum channel_kind kind, struct bytes name)
{
    struct subscriptions *all = session->subscriptions;
    if (!all)
        return NULL;
    uint64_t hash = channel_hash(name);
    struct subscription **place = &all->buckets[hash & (all->capacity - 1)];
    for (; *place; place = &(*place)->next_in_session) {
        const struct channel *channel = (*place)->channel;
        if (channel->hash == hash && channel->kind == kind && bytes_equal(channel->name, name))
            return place;
    }
    return NULL;
}

static size_t channel_count_kinds(const struct subscriptions *all, unsigned kinds)
{
    size_t count = 0;
    for (unsigned kind = 0; kind < kinds; kind++)
        count += all->counts[kind];
    return count;
}

static void channel_session_resize(struct subscriptions *all, size_t capacity)
{
    struct subscription **buckets = memory_alloc_zeroed(capacity, sizeof(struct subscription *));
    for (size_t i = 0; i < all->capacity; i++) {
        for (struct subscription *each = all->buckets[i], *next; each; each = next) {
            next = each->next_in_session;
            struct subscription **bucket = channel_session_bucket(buckets, capacity, each->channel);
            each->next_in_session = *bucket;
            *bucket = each;
        }
    }
    free(all->buckets);
    all->buckets = buckets;
    all->capacity = capacity;
}

static atomic_size_t channel_subscribed_sessions; /* with SESSION_SUBSCRIBED; any thread */

size_t channel_subscriber_count(void)
{
    return atomic_load(&channel_subscribed_sessions);
}

static void channel_session_add(struct session *session, struct subscription *subscription)
{
    if (!session->subscriptions)
        session->subscriptions = memory_alloc_zeroed(1, sizeof(struct subscriptions));
    struct subscriptions *all = session->subscriptions;
    if (channel_count_kinds(all, CHANNEL_KINDS) >= all->capacity)
        channel_session_resize(all, all->capacity ? all->capacity * 2 : 4);
    struct subscription **bucket =
        channel_session_bucket(all->buckets, all->capacity, subscription->channel);
    subscription->next_in_session = *bucket;
    *bucket = subscription;
    all->counts[subscription->channel->kind]++;
    if ((unsigned)subscription->channel->kind < CHANNEL_PUBSUB_KINDS &&
        !(session->flags & SESSION_SUBSCRIBED)) {
        session->flags |= SESSION_SUBSCRIBED;
        atomic_fetch_add(&channel_subscribed_sessions, 1);
    }
}

/* Updates the session's flag after a subscription has ended, and frees an empty table. */
static void channel_session_shrink(struct session *session)
{
    struct subscriptions *all = session->subscriptions;
    if (channel_count_kinds(all, CHANNEL_PUBSUB_KINDS) == 0 &&
        session->flags & SESSION_SUBSCRIBED) {
        session->flags &= ~(unsigned)SESSION_SUBSCRIBED;
        atomic_fetch_sub(&channel_subscribed_sessions, 1);
    }
    if (channel_count_kinds(all, CHANNEL_KINDS) > 0)
        return;
    free(all->buckets);
    free(all);
    session->subscriptions = NULL;
}

/* ---- Subscriptions: in the channel and in the session ---- */

bool channel_subscribe(struct session *session, enum channel_kind kind, struct bytes name)
{
    if (session->flags & SESSION_GONE || channel_find_subscription(session, kind, name))
        return false;
    struct executor *executor = session->executor;
    struct subscription *subscription = memory_alloc(sizeof(*subscription));
    *subscription = (struct subscription){ .session = session,
        .channel = channel_add_subscriber(executor, kind, name) };
    struct channel_subscribers *list = channel_subscribers(subscription->channel, executor);
    if (list->count == list->capacity) { /* most channels have one subscriber in a worker */
        list->capacity = list->capacity ? list->capacity * 2 : 1;
        list->items = memory_resize(list->items, list->capacity * sizeof(*list->items));
    }
    subscription->place = list->count;
    list->items[list->count++] = subscription;
    channel_session_add(session, subscription);
    return true;
}

void channel_end_subscription(struct subscription *subscription)
{
    struct session *session = subscription->session;
    struct subscriptions *all = session->subscriptions;
    struct channel *channel = subscription->channel;
    struct subscription **place = channel_session_bucket(all->buckets, all->capacity, channel);
    while (*place != subscription)
        place = &(*place)->next_in_session;
    *place = subscription->next_in_session;
    all->counts[channel->kind]--;
    channel_session_shrink(session);

    struct channel_subscribers *list = channel_subscribers(channel, session->executor);
    struct subscription *last = list->items[--list->count];
    list->items[subscription->place] = last;
    last->place = subscription->place;
    channel_remove_subscriber(session->executor, channel, list->count == 0);
    channel_release(channel);
    free(subscription);
}

bool channel_unsubscribe(struct session *session, enum channel_kind kind, struct bytes name)
{
    struct subscription **place = channel_find_subscription(session, kind, name);
    if (!place)
        return false;
    channel_end_subscription(*place);
    return true;
}

struct subscription *channel_next_subscription(
    const struct session *session, enum channel_kind kind, size_t *cursor)
{
    const struct subscriptions *all = session->subscriptions;
    for (; all && *cursor < all->capacity; ++*cursor) {
        struct subscription *each = all->buckets[*cursor];
        while (each && each->channel->kind != kind)
            each = each->next_in_session;
        if (each)
            return each;
    }
    return NULL;
}

bool channel_each_subscription(const struct session *session,
    bool (*visit)(void *arg, enum channel_kind kind, struct bytes name), void *arg)
{
    const struct subscriptions *all = session->subscriptions;
    for (size_t i = 0; all && i < all->capacity; i++) {
        for (const struct subscription *each = all->buckets[i]; each; each = each->next_in_session)
            if (each->channel->kind < (enum channel_kind)CHANNEL_PUBSUB_KINDS &&
                !visit(arg, each->channel->kind, each->channel->name))
                return false;
    }
    return true;
}

void channel_unsubscribe_all(struct session *session)
{
    for (unsigned kind = 0; kind < CHANNEL_KINDS; kind++) {
        struct subscription *each;
        for (size_t cursor = 0; (each = channel_next_subscription(session, kind, &cursor)) != NULL;)
            channel_end_subscription(each);
    }
}

size_t channel_memory_of(const struct session *session)
{
    const struct subscriptions *all = session->subscriptions;
    return all ? sizeof(*all) + all->capacity * sizeof(*all->buckets) +
                     channel_count_kinds(all, CHANNEL_KINDS) * sizeof(struct subscription)
               : 0;
}

bool channel_has_subscriber(const struct session *session, const struct channel *channel)
{
    return channel_find_subscription(session, channel->kind, channel->name) != NULL;
}

/* ---- From any thread ---- */

struct channel *channel_find(
    enum channel_kind kind, struct bytes name, push_set *workers, size_t *subscribers)
{
    uint64_t hash = channel_hash(name);
    struct stripe *stripe = channel_find_stripe(kind, hash);
    /* A client whose subscription was confirmed has taken the lock after the count was raised, so
     * the count is not missed. */
    if (atomic_load_explicit(&stripe->count, memory_order_relaxed) == 0)
        return NULL;
    pthread_rwlock_rdlock(&stripe->lock);
    struct channel *channel = stripe->capacity ? *channel_stripe_search(stripe, hash, name) : NULL;
    if (channel) {
        channel_hold(channel);
        *workers = channel->workers;
        *subscribers = channel->subscribers;
    }
    pthread_rwlock_unlock(&stripe->lock);
    return channel;
}

void channel_each(
    enum channel_kind kind, void (*visit)(void *arg, struct channel *channel), void *arg)
{
    for (unsigned i = 0; i < STRIPES; i++) {
        struct stripe *stripe = &stripes[kind][i];
        if (atomic_load_explicit(&stripe->count, memory_order_relaxed) == 0)
            continue;
        pthread_rwlock_rdlock(&stripe->lock);
        for (size_t bucket = 0; bucket < stripe->capacity; bucket++)
            for (struct channel *channel = stripe->buckets[bucket]; channel;
                channel = channel->next)
                visit(arg, channel);
        pthread_rwlock_unlock(&stripe->lock);
    }
}

size_t channel_count(enum channel_kind kind)
{
    size_t count = 0;
    for (unsigned i = 0; i < STRIPES; i++)
        count += atomic_load_explicit(&stripes[kind][i].count, memory_order_relaxed);
    return count;
}
