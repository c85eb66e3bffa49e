/* Sends invalidations to clients that cache keys. There are three cases:
 *
 *   - a key that the client has read was changed: a table has the readers of each key;
 *   - a key with a prefix was changed (BCAST): each prefix is an internal channel, and the changes
 *     of one command are sent together;
 *   - all keys were flushed: all clients that track keys are subscribed to one internal channel. */
#include "server/pubsub/tracking.h"

#include "server/config/config.h"
#include "server/pubsub/channel.h"
#include "server/pubsub/tracking_table.h"
#include "server/request/command_keys.h"
#include "server/request/info.h"

#include "common/memory.h"
#include "common/resp.h"
#include <stdlib.h>

_Atomic uint32_t tracking_count;

static const struct bytes no_name = { "", 0 };

static struct blob *tracking_create_blob(struct bytes text)
{
    struct blob *blob = blob_create(text.len, text.len);
    if (text.len > 0)
        memcpy(blob->data, text.data, text.len);
    return blob;
}

/* ---- Invalidations of one client; in its thread ---- */

static void tracking_write_text(struct session *session, const char *text)
{
    buffer_append_text(&push_target(session)->bytes, text);
}

/* Writes an invalidation. The session may be the target of another client's REDIRECT. */
static void tracking_write_invalidation(struct session *session, bool redirected, struct blob *keys)
{
    if (session->reply.protocol > 2)
        tracking_write_text(session, ">2\r\n$10\r\ninvalidate\r\n");
    else if (redirected && session->flags & SESSION_SUBSCRIBED)
        tracking_write_text(session, "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n");
    else
        return;
    push_write_raw(session, keys);
}

/* An invalidation for a redirect target, which may belong to another worker. */
struct redirected_invalidation {
    struct push push;
    uint64_t to;
    struct blob *keys; /* held */
};

static void tracking_deliver_redirected(struct push *push, struct executor *executor)
{
    struct redirected_invalidation *redirected = (struct redirected_invalidation *)push;
    struct session *session = executor->find_session(executor, redirected->to);
    if (session)
        tracking_write_invalidation(session, true, redirected->keys);
}

static void tracking_free_redirected(struct push *push)
{
    blob_release(((struct redirected_invalidation *)push)->keys);
    free(push);
}

static void tracking_report_broken_redirect(struct session *session)
{
    session->tracking->flags |= TRACKING_BROKEN;
    if (session->reply.protocol < 3)
        return;
    buffer_printf(&push_target(session)->bytes, ">2\r\n$21\r\ntracking-redir-broken\r\n:%llu\r\n",
        (unsigned long long)session->tracking->redirect);
    session->executor->flush(session);
}

static void tracking_invalidate(struct session *session, struct blob *keys)
{
    uint64_t to = session->tracking->redirect;
    if (!to) {
        tracking_write_invalidation(session, false, keys);
        return;
    }
    struct executor *where = session_where(to);
    if (!where) {
        tracking_report_broken_redirect(session);
        return;
    }
    struct redirected_invalidation *redirected = memory_alloc(sizeof(*redirected));
    *redirected = (struct redirected_invalidation){
        .push = { .deliver = tracking_deliver_redirected, .free = tracking_free_redirected },
        .to = to,
        .keys = blob_hold(keys)
    };
    atomic_init(&redirected->push.refs, 1);
    if (where == session->executor) {
        tracking_deliver_redirected(&redirected->push, where);
        tracking_free_redirected(&redirected->push);
    } else {
        push_send(session->executor, &redirected->push, push_bit(where));
    }
}

/* ---- Changes of keys that clients have read ---- */

/* A changed key and the clients that had read it. */
struct key_change {
    struct push push;
    uint64_t by;
    struct blob *keys; /* held */
    struct tracking_readers readers;
};

static void tracking_deliver_change(struct push *push, struct executor *executor)
{
    struct key_change *change = (struct key_change *)push;
    for (size_t i = 0; i < change->readers.count; i++) {
        const struct tracking_reader *reader = &change->readers.items[i];
        if (reader->push_queue != executor->push_queue)
            continue;
        struct session *session = executor->find_session(executor, reader->id);
        if (!session || !session->tracking || session->tracking->flags & TRACKING_BCAST ||
            (session->tracking->flags & TRACKING_NOLOOP && change->by == session->id))
            continue;
        tracking_invalidate(session, change->keys);
    }
}

static void tracking_free_change(struct push *push)
{
    struct key_change *change = (struct key_change *)push;
    blob_release(change->keys);
    free(change->readers.items);
    free(change);
}

static struct blob *tracking_create_array(const struct bytes *keys, size_t count)
{
    struct buffer out = {};
    resp_write_array(&out, count);
    for (size_t i = 0; i < count; i++)
        resp_write_bulk(&out, keys[i]);
    struct blob *blob = tracking_create_blob(buffer_bytes(&out));
    buffer_free(&out);
    return blob;
}

static struct push *tracking_create_change(
    uint64_t by, struct bytes key, struct tracking_readers readers, push_set *to)
{
    struct key_change *change = memory_alloc(sizeof(*change));
    *change = (struct key_change){ .push = { .deliver = tracking_deliver_change,
                                       .free = tracking_free_change },
        .by = by,
        .keys = tracking_create_array(&key, 1),
        .readers = readers };
    atomic_init(&change->push.refs, 1);
    *to = 0;
    for (size_t i = 0; i < readers.count; i++)
        *to |= (push_set)(1u << readers.items[i].push_queue);
    return &change->push;
}

/* ---- Keys with a prefix ---- */

/* The keys that one command has changed. */
struct tracking_changes {
    struct push push;
    struct executor *executor; /* of the command */
    uint64_t by;
    struct buffer
        names; /* while the command runs: for each key its length (a size_t) and its bytes */
    size_t count;
    struct prefix_changes {
        struct channel *channel; /* the prefix; with a reference */
        struct blob *keys;       /* held */
    } *prefixes;                 /* owned; sorted by prefix */
    size_t prefix_count, prefix_capacity;
    const struct bytes *sorted; /* sorted keys, while prefixes are filled in */
    push_set workers;
};

static void tracking_deliver_prefixes(struct push *push, struct executor *executor)
{
    struct tracking_changes *changes = (struct tracking_changes *)push;
    for (size_t i = 0; i < changes->prefix_count; i++) {
        struct channel_subscribers *list =
            channel_subscribers(changes->prefixes[i].channel, executor);
        for (uint32_t k = 0; k < list->count; k++) {
            struct session *session = list->items[k]->session;
            bool is_own = session->id == changes->by;
            if (!(is_own && session->tracking->flags & TRACKING_NOLOOP))
                tracking_invalidate(session, changes->prefixes[i].keys);
        }
    }
}

static void tracking_free_prefixes(struct push *push)
{
    struct tracking_changes *changes = (struct tracking_changes *)push;
    for (size_t i = 0; i < changes->prefix_count; i++) {
        channel_release(changes->prefixes[i].channel);
        blob_release(changes->prefixes[i].keys);
    }
    free(changes->prefixes);
    buffer_free(&changes->names);
    free(changes);
}

static int tracking_compare_prefixes(const void *a, const void *b)
{
    return bytes_compare(((const struct prefix_changes *)a)->channel->name,
        ((const struct prefix_changes *)b)->channel->name);
}

static void tracking_match_prefix(void *arg, struct channel *channel)
{
    struct tracking_changes *changes = arg;
    struct bytes *matching = memory_alloc((changes->count + 1) * sizeof(*matching));
    size_t count = 0;
    for (size_t i = 0; i < changes->count; i++) {
        struct bytes key = changes->sorted[i];
        bool again = i > 0 && bytes_equal(key, changes->sorted[i - 1]);
        if (!again && bytes_start_with(key, channel->name))
            matching[count++] = key;
    }
    if (count > 0) {
        MEMORY_RESERVE(changes->prefixes, changes->prefix_capacity, changes->prefix_count + 1);
        changes->prefixes[changes->prefix_count++] = (struct prefix_changes){ channel_hold(channel),
            tracking_create_array(matching, count) };
        changes->workers |= channel->workers;
    }
    free(matching);
}

/* Called when the command is done: finds the prefixes that its changed keys match. */
static push_set tracking_complete_prefixes(struct push *push)
{
    struct tracking_changes *changes = (struct tracking_changes *)push;
    changes->executor->run.changes = NULL;
    struct bytes *sorted = memory_alloc((changes->count + 1) * sizeof(*sorted));
    const char *at = changes->names.data;
    for (size_t i = 0; i < changes->count; i++) {
        memcpy(&sorted[i].len, at, sizeof(size_t));
        sorted[i].data = at + sizeof(size_t);
        at += sizeof(size_t) + sorted[i].len;
    }
    qsort(sorted, changes->count, sizeof(*sorted), bytes_compare_items);
    changes->sorted = sorted;
    channel_each(CHANNEL_PREFIX, tracking_match_prefix, changes);
    if (changes->prefix_count > 1)
        qsort(changes->prefixes, changes->prefix_count, sizeof(*changes->prefixes),
            tracking_compare_prefixes);
    changes->sorted = NULL;
    free(sorted);
    return changes->workers;
}

static void tracking_gather_change(struct executor *executor, uint64_t by, struct bytes key)
{
    struct tracking_changes *changes = executor->run.changes;
    if (!changes) {
        changes = memory_alloc_zeroed(1, sizeof(*changes));
        changes->push = (struct push){ .deliver = tracking_deliver_prefixes,
            .free = tracking_free_prefixes,
            .complete = tracking_complete_prefixes };
        atomic_init(&changes->push.refs, 1);
        changes->executor = executor;
        changes->by = by;
        executor->run.changes = changes;
        push_defer(executor, &changes->push, 0);
    }
    buffer_append(&changes->names, &key.len, sizeof(key.len));
    buffer_append(&changes->names, key.data, key.len);
    changes->count++;
}

void tracking_changed(struct executor *executor, uint64_t by, struct bytes key)
{
    struct tracking_readers readers = tracking_table_take(key);
    if (readers.count > 0) {
        push_set to;
        struct push *push = tracking_create_change(by, key, readers, &to);
        push_defer_after_reply(executor, push, to);
    }
    if (channel_count(CHANNEL_PREFIX) > 0)
        tracking_gather_change(executor, by, key);
}

/* ---- Flushes ---- */

struct tracking_flush_push {
    struct push push;
    struct channel *trackers; /* held */
};

static void tracking_deliver_flush(struct push *push, struct executor *executor)
{
    struct channel_subscribers *list =
        channel_subscribers(((struct tracking_flush_push *)push)->trackers, executor);
    struct blob *null2 = tracking_create_blob(BYTES("$-1\r\n")),
                *null3 = tracking_create_blob(BYTES("_\r\n"));
    for (uint32_t i = 0; i < list->count; i++) {
        struct session *session = list->items[i]->session;
        tracking_invalidate(session, session->reply.protocol > 2 ? null3 : null2);
    }
    blob_release(null2);
    blob_release(null3);
}

static void tracking_free_flush(struct push *push)
{
    channel_release(((struct tracking_flush_push *)push)->trackers);
    free(push);
}

void tracking_flush(struct executor *executor)
{
    if (!tracking_is_on())
        return;
    tracking_table_clear();
    push_set workers;
    size_t subscribers;
    struct channel *trackers = channel_find(CHANNEL_TRACKING, no_name, &workers, &subscribers);
    if (!trackers)
        return;
    struct tracking_flush_push *flush = memory_alloc(sizeof(*flush));
    *flush = (struct tracking_flush_push){ .push = { .deliver = tracking_deliver_flush,
                                               .free = tracking_free_flush },
        .trackers = trackers };
    atomic_init(&flush->push.refs, 1);
    if (executor)
        push_defer(executor, &flush->push, workers);
    else
        push_send(NULL, &flush->push, workers);
}

/* ---- Keys that were read ---- */

/* Removes keys from the table until it is within its limit, and invalidates them. Slots may be
 * locked. */
static void tracking_shrink_table(void)
{
    struct bytes key;
    struct tracking_readers readers;
    size_t max = (size_t)config_number(CONFIG_TRACKING_TABLE_MAX_KEYS);
    while (max > 0 && tracking_table_keys() > max && tracking_table_take_any(&key, &readers)) {
        push_set to;
        struct push *change = tracking_create_change(0, key, readers, &to);
        push_send(NULL, change, to);
        free((char *)key.data);
    }
}

/* As a deferred push, for a command that exceeds the limit while its slots are locked. */
static push_set tracking_complete_shrink(struct push *push)
{
    tracking_shrink_table();
    return 0;
}

static bool tracking_config_changed(enum config_id id, struct error *error)
{
    tracking_shrink_table();
    return true;
}

static void tracking_deliver_nothing(struct push *push, struct executor *executor)
{
}

static void tracking_free_shrink(struct push *push)
{
    free(push);
}

void tracking_remember(const struct session *session, const struct call *call)
{
    unsigned flags = session->tracking->flags;
    bool caching = flags & TRACKING_CACHING;
    if (flags & TRACKING_BCAST || (flags & TRACKING_OPTIN && !caching) ||
        (flags & TRACKING_OPTOUT && caching))
        return;
    struct command_keys keys;
    command_keys_find(&keys, call->entry->command, call->argv, call->argc);
    struct tracking_reader reader = { session->id, (int8_t)session->executor->push_queue };
    for (int i = 0; i < keys.count; i++)
        tracking_table_add(call->argv[keys.positions[i]], reader);
    command_keys_free(&keys);
    size_t max = (size_t)config_number(CONFIG_TRACKING_TABLE_MAX_KEYS);
    if (max == 0 || tracking_table_keys() <= max)
        return;
    struct push *push = memory_alloc(sizeof(*push));
    *push = (struct push){ .deliver = tracking_deliver_nothing,
        .free = tracking_free_shrink,
        .complete = tracking_complete_shrink };
    atomic_init(&push->refs, 1);
    push_defer(call->executor, push, 0);
}

void tracking_command_over(struct session *session, const struct command_entry *entry)
{
    bool keeps = entry && entry->parent && entry->parent->flags & CMD_KEEPS_CACHING;
    if (!keeps && !session->transaction)
        session->tracking->flags &= ~(unsigned)TRACKING_CACHING;
}

/* ---- Start and stop ---- */

void tracking_start(struct session *session, unsigned flags, uint64_t redirect,
    const struct bytes *prefixes, size_t count)
{
    push_drain(session->executor);
    if (!session->tracking) {
        session->tracking = memory_alloc_zeroed(1, sizeof(*session->tracking));
        session->flags |= SESSION_TRACKING;
        channel_subscribe(session, CHANNEL_TRACKING, no_name);
        atomic_fetch_add(&tracking_count, 1);
    }
    *session->tracking = (struct tracking){ flags, redirect };
    for (size_t i = 0; flags & TRACKING_BCAST && i < count; i++)
        channel_subscribe(session, CHANNEL_PREFIX, prefixes[i]);
    if (flags & TRACKING_BCAST && count == 0) /* all keys, even if prefixes were given earlier */
        channel_subscribe(session, CHANNEL_PREFIX, no_name);
}

void tracking_stop(struct session *session)
{
    if (!session->tracking)
        return;
    struct subscription *each;
    for (size_t cursor = 0;
        (each = channel_next_subscription(session, CHANNEL_PREFIX, &cursor)) != NULL;)
        channel_end_subscription(each);
    channel_unsubscribe(session, CHANNEL_TRACKING, no_name);
    free(session->tracking);
    session->tracking = NULL;
    session->flags &= ~(unsigned)SESSION_TRACKING;
    /* A client's entries in the table are removed when their keys change. When no client tracks any
     * more, the whole table is cleared. */
    if (atomic_fetch_sub(&tracking_count, 1) == 1)
        tracking_table_clear();
}

/* ---- INFO ---- */

static void tracking_append_clients_info(struct buffer *out)
{
    buffer_printf(out, "tracking_clients:%u\r\n", atomic_load(&tracking_count));
}

static void tracking_append_stats_info(struct buffer *out)
{
    buffer_printf(out,
        "tracking_total_keys:%zu\r\ntracking_total_items:%zu\r\ntracking_total_prefixes:%zu\r\n",
        tracking_table_keys(), tracking_table_items(), channel_count(CHANNEL_PREFIX));
}

void tracking_init(void)
{
    tracking_table_init();
    info_register("clients", tracking_append_clients_info);
    info_register("stats", tracking_append_stats_info);
    config_on_change(CONFIG_TRACKING_TABLE_MAX_KEYS, tracking_config_changed);
}
