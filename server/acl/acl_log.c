#define XXH_INLINE_ALL
#include "server/acl/acl_log.h"

#include "common/memory.h"
#include "server/config/config.h"
#include "server/request/info.h"
#include "server/sys/clock.h"
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <xxhash.h>

enum {
    COMPARED_ENTRIES = 10, /* newest entries that a new denial is compared with */
    MERGE_MS = 60 * 1000,  /* maximum age of an entry that a new denial is merged into */
    TEXT_MAX = 4096,       /* bytes kept of each text */
};

struct denial {
    struct denial *next;
    enum acl_reason reason;
    enum acl_context context;
    uint64_t count;
    int64_t id;
    int64_t first_ms, at_ms; /* the first and the latest denial; Unix time */
    uint64_t hash; /* of all of the object and the user, which may have been cut off here */
    struct bytes object, user, client; /* owned */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct denial *newest; /* list of entries, guarded by mutex */
static size_t entry_count;
static int64_t next_id; /* guarded by mutex */

static _Atomic uint64_t counters[ACL_REASON_CERTIFICATE + 1];

static const char *const reasons[] = { [ACL_REASON_COMMAND] = "command",
    [ACL_REASON_KEY] = "key",
    [ACL_REASON_CHANNEL] = "channel",
    [ACL_REASON_DATABASE] = "database",
    [ACL_REASON_AUTH] = "auth",
    [ACL_REASON_CERTIFICATE] = "tls-cert" };
static const char *const contexts[] = {
    [ACL_TOPLEVEL] = "toplevel", [ACL_IN_MULTI] = "multi", [ACL_IN_SCRIPT] = "lua"
};

static struct bytes acl_log_copy_text(struct bytes text)
{
    size_t len = text.len < TEXT_MAX ? text.len : TEXT_MAX;
    char *made = memory_alloc(len + 1);
    if (len > 0)
        memcpy(made, text.data, len);
    return (struct bytes){ made, len };
}

static void acl_log_free_entry(struct denial *entry)
{
    free((char *)entry->object.data);
    free((char *)entry->user.data);
    free((char *)entry->client.data);
    free(entry);
}

static bool acl_log_are_similar(const struct denial *a, const struct denial *b)
{
    return a->reason == b->reason && a->context == b->context && b->at_ms - a->at_ms <= MERGE_MS &&
           a->hash == b->hash && bytes_equal(a->object, b->object) && bytes_equal(a->user, b->user);
}

/* Removes and returns a recent entry that describes the same denial; NULL: there is none. */
static struct denial *acl_log_take_similar(const struct denial *entry)
{
    struct denial **place = &newest;
    for (int i = 0; i < COMPARED_ENTRIES && *place; i++, place = &(*place)->next) {
        struct denial *found = *place;
        if (!acl_log_are_similar(found, entry))
            continue;
        *place = found->next;
        entry_count--;
        return found;
    }
    return NULL;
}

static void acl_log_truncate(size_t count)
{
    struct denial **place = &newest;
    for (size_t i = 0; i < count && *place; i++)
        place = &(*place)->next;
    while (*place) {
        struct denial *last = *place;
        *place = last->next;
        acl_log_free_entry(last);
        entry_count--;
    }
}

void acl_log_add(enum acl_reason reason, enum acl_context context, struct bytes object,
    struct bytes user, struct bytes client)
{
    atomic_fetch_add(&counters[reason], 1);
    struct denial *entry = memory_alloc_zeroed(1, sizeof(*entry));
    *entry = (struct denial){ .reason = reason,
        .context = context,
        .count = 1,
        .at_ms = clock_unix_ms(),
        .hash = XXH3_64bits_withSeed(object.data, object.len, XXH3_64bits(user.data, user.len)),
        .object = acl_log_copy_text(object),
        .user = acl_log_copy_text(user),
        .client = acl_log_copy_text(client) };
    pthread_mutex_lock(&mutex);
    struct denial *before = acl_log_take_similar(entry);
    entry->next = newest;
    newest = entry;
    entry_count++;
    if (before) {
        entry->count += before->count;
        entry->id = before->id;
        entry->first_ms = before->first_ms;
        acl_log_free_entry(before);
    } else {
        entry->id = next_id++;
        entry->first_ms = entry->at_ms;
        acl_log_truncate((size_t)config_number(CONFIG_ACLLOG_MAX_LEN));
    }
    pthread_mutex_unlock(&mutex);
}

static void acl_log_reply_entry(struct reply *reply, const struct denial *entry, int64_t now)
{
    reply_map(reply, 10);
    reply_bulk_text(reply, "count");
    reply_integer(reply, (int64_t)entry->count);
    reply_bulk_text(reply, "reason");
    reply_bulk_text(reply, reasons[entry->reason]);
    reply_bulk_text(reply, "context");
    reply_bulk_text(reply, contexts[entry->context]);
    reply_bulk_text(reply, "object");
    reply_bulk(reply, entry->object);
    reply_bulk_text(reply, "username");
    reply_bulk(reply, entry->user);
    reply_bulk_text(reply, "age-seconds");
    reply_double(reply, (double)(now - entry->at_ms) / 1000);
    reply_bulk_text(reply, "client-info");
    reply_bulk(reply, entry->client);
    reply_bulk_text(reply, "entry-id");
    reply_integer(reply, entry->id);
    reply_bulk_text(reply, "timestamp-created");
    reply_integer(reply, entry->first_ms);
    reply_bulk_text(reply, "timestamp-last-updated");
    reply_integer(reply, entry->at_ms);
}

void acl_log_reply(struct call *call, size_t count)
{
    int64_t now = clock_unix_ms();
    pthread_mutex_lock(&mutex);
    const struct denial *entry = newest;
    count = count < entry_count ? count : entry_count;
    reply_array(call->reply, count);
    for (size_t i = 0; i < count; i++, entry = entry->next)
        acl_log_reply_entry(call->reply, entry, now);
    pthread_mutex_unlock(&mutex);
}

void acl_log_reset(void)
{
    pthread_mutex_lock(&mutex);
    acl_log_truncate(0);
    pthread_mutex_unlock(&mutex);
}

static void acl_log_append_info(struct buffer *out)
{
    static const enum acl_reason order[] = { ACL_REASON_AUTH, ACL_REASON_COMMAND, ACL_REASON_KEY,
        ACL_REASON_CHANNEL, ACL_REASON_CERTIFICATE, ACL_REASON_DATABASE };
    static const char *const names[] = { "auth", "cmd", "key", "channel", "tls_cert", "db" };
    for (size_t i = 0; i < sizeof(order) / sizeof(*order); i++)
        buffer_printf(out, "acl_access_denied_%s:%" PRIu64 "\r\n", names[i],
            atomic_load(&counters[order[i]]));
}

void acl_log_reset_counters(void)
{
    for (size_t i = 0; i < sizeof(counters) / sizeof(*counters); i++)
        atomic_store(&counters[i], 0);
}

void acl_log_init(void)
{
    info_register("stats", acl_log_append_info);
}
