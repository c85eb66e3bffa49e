/* DBSIZE, KEYS, RANDOMKEY, SCAN, CLUSTERSCAN: commands on the whole database. They go through the
 * slots that have keys, one after another, and hold a slot's lock only for a few of its keys at a
 * time. So no other client waits long, and the reply is not a point-in-time snapshot. */
#include "common/glob.h"
#include "server/command/scan_cursor.h"
#include "server/dispatch/expire_cycle.h"
#include "server/dispatch/key.h"
#include "server/dispatch/redirect.h"
#include "server/dispatch/slot_scan.h"
#include "server/pubsub/push.h"
#include "server/request/command_rows.h"
#include "server/request/condition.h"
#include "server/request/pause.h"

#include "common/number.h"
#include "common/random.h"

static void scan_dbsize(struct call *call)
{
    reply_integer(call->reply, store_visible_key_count(call->store, call->database));
}

/* Which keys are returned. */
struct filter {
    bool all; /* any name */
    struct bytes pattern;
    const struct type *type; /* NULL: any */
};

/* Whether the entry has expired. If so it is removed, where that is allowed, and is no longer
 * valid. Within a transaction or script that is left to the expire cycle: the DEL must not come
 * between its commands. */
static bool scan_drops_expired(struct call *call, struct slot *slot, struct entry *entry)
{
    if (!entry_is_expired(entry, call->now))
        return false;
    if (!call->in_exec && !(condition_all() & CONDITION_REPLICA) && !pause_is_on()) {
        expire_cycle_remove(call->executor, call->database, slot, entry);
        push_enqueue_deferred(call->executor);
    }
    return true;
}

static bool scan_matches(const struct filter *filter, const struct entry *entry)
{
    if (filter->type && filter->type != type_of(entry->type))
        return false;
    return filter->all || glob_matches(filter->pattern, entry_key(entry), false);
}

static void scan_note_if_empty(const struct call *call, const struct slot *slot)
{
    if (!call->in_exec)
        store_note_if_empty(call->store, slot);
}

/* Scans a piece of a locked slot from *position on, at least `enough` entries if there are that
 * many, and moves *position. Replies with the keys that match and counts them in *found. Returns
 * how many entries were scanned. */
static size_t scan_reply_piece(struct call *call, struct slot *slot, uint64_t *position,
    size_t enough, const struct filter *filter, struct slot_scan *scan, struct reply *reply,
    size_t *found)
{
    scan_note_if_empty(call, slot);
    *position = slot_scan_piece(call->store, slot, *position, enough, scan);
    for (size_t i = 0; i < scan->count; i++) {
        if (scan_matches(filter, scan->entries[i]) &&
            !scan_drops_expired(call, slot, scan->entries[i])) {
            reply_bulk(reply, entry_key(scan->entries[i]));
            ++*found;
        }
    }
    return scan->count;
}

static bool scan_matches_all(struct bytes pattern)
{
    return pattern.len == 1 && pattern.data[0] == '*';
}

/* The next slot that may have keys, from this one on; SLOT_COUNT: none. */
static unsigned scan_next_slot(const struct call *call, unsigned slot)
{
    return store_next_filled(call->store, call->database, slot);
}

/* The first slot to prefetch for a scan of up to that many keys, or SLOT_COUNT. Prefetching pays
 * only if there are too many keys for the cache, slots have few keys each, and the scan goes
 * through many of them. */
static unsigned scan_first_to_prefetch(
    const struct call *call, unsigned first, unsigned last, size_t count)
{
    enum { COUNT_MIN = 100, KEYS_MIN = 4000, KEYS_MAX = 32 * SLOT_COUNT };
    if (first == last || count < COUNT_MIN)
        return SLOT_COUNT;
    int64_t keys = store_visible_key_count(call->store, call->database);
    return keys >= KEYS_MIN && keys <= KEYS_MAX ? first : SLOT_COUNT;
}

static void scan_keys(struct call *call)
{
    struct filter filter = { .all = scan_matches_all(call->argv[1]), .pattern = call->argv[1] };
    unsigned first = 0, last = SLOT_COUNT - 1;
    if (scan_pattern_slot(filter.pattern, &first))
        last = first;
    struct slot_scan scan = {};
    size_t found = 0;
    struct reply_mark mark = reply_deferred(call->reply);
    unsigned ahead = scan_first_to_prefetch(call, first, last, SIZE_MAX);
    for (unsigned number = first; (number = scan_next_slot(call, number)) <= last; number++) {
        if (number >= ahead)
            ahead = slot_scan_prefetch(call->store, call->database, number);
        struct slot *slot = store_slot(call->store, call->database, number);
        for (uint64_t position = 0; position < TABLE_SCAN_END;) {
            call_lock_slot(call, slot);
            scan_reply_piece(
                call, slot, &position, SLOT_SCAN_PIECE, &filter, &scan, call->reply, &found);
            call_unlock_slot(call, slot);
        }
    }
    reply_deferred_array(call->reply, mark, found);
    slot_scan_free(&scan);
}

/* ---- SCAN ---- */

struct scan_args {
    struct scan_cursor cursor;
    size_t count;
    struct filter filter;
    unsigned last;             /* the last slot to scan */
    bool takes_slot, has_slot; /* the option SLOT of CLUSTERSCAN; `last` is its value */
};

/* What one call has found so far. */
struct scan_result {
    struct slot_scan piece;
    struct reply names;
    size_t seen, found; /* entries that were scanned; keys in `names` */
};

static bool scan_parse_slot(struct call *call, struct bytes text, struct scan_args *args)
{
    if (args->has_slot)
        reply_error(call->reply, "SLOT option can only be specified once");
    else if (!slot_parse(text, &args->last))
        reply_error(call->reply, "Invalid or out of range slot");
    else
        return args->has_slot = true;
    return false;
}

static bool scan_parse_type(struct call *call, struct bytes name, struct filter *filter)
{
    for (enum type_id id = 0; id < TYPE_COUNT; id++) {
        filter->type = type_of(id);
        if (bytes_is(name, filter->type->name))
            return true;
    }
    reply_error(call->reply, "unknown type name '%.*s'", BYTES_SHOWN(name, 64));
    return false;
}

static bool scan_parse_options(struct call *call, struct scan_args *args)
{
    for (int i = 2; i < call->argc; i += 2) {
        struct bytes word = call->argv[i];
        bool has_value = i + 1 < call->argc;
        struct bytes value = has_value ? call->argv[i + 1] : BYTES("");
        int64_t count;
        if (has_value && bytes_is(word, "COUNT")) {
            if (!call_integer(call, i + 1, &count))
                return false;
            if (count < 1) {
                call_error_syntax(call);
                return false;
            }
            args->count = (size_t)count;
        } else if (has_value && bytes_is(word, "MATCH")) {
            args->filter.pattern = value;
            args->filter.all = scan_matches_all(value);
        } else if (has_value && bytes_is(word, "TYPE")) {
            if (!scan_parse_type(call, value, &args->filter))
                return false;
        } else if (has_value && args->takes_slot && bytes_is(word, "SLOT")) {
            if (!scan_parse_slot(call, value, args))
                return false;
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

/* If all names that match the pattern belong to one slot, the scan begins and ends there. */
static void scan_narrow(struct scan_args *args)
{
    unsigned only;
    if (args->filter.all || !scan_pattern_slot(args->filter.pattern, &only))
        return;
    if (args->cursor.slot < only)
        args->cursor = (struct scan_cursor){ only, 0 };
    if (only < args->last)
        args->last = only;
}

/* Advances the cursor to a slot with keys, if its current slot has none. False: all have been
 * scanned. */
static bool scan_find_slot(const struct call *call, struct scan_args *args)
{
    unsigned slot = scan_next_slot(call, args->cursor.slot);
    if (slot > args->last)
        slot = SLOT_COUNT;
    if (slot != args->cursor.slot)
        args->cursor = (struct scan_cursor){ slot, 0 };
    return slot < SLOT_COUNT;
}

/* Scans a piece of the cursor's slot, which is locked, and moves the cursor. */
static void scan_step(
    struct call *call, struct scan_args *args, struct slot *slot, struct scan_result *result)
{
    size_t left = args->count - result->seen;
    uint64_t position = args->cursor.position;
    result->seen +=
        scan_reply_piece(call, slot, &position, left < SLOT_SCAN_PIECE ? left : SLOT_SCAN_PIECE,
            &args->filter, &result->piece, &result->names, &result->found);
    if (position < TABLE_SCAN_END)
        args->cursor.position = (uint32_t)position;
    else
        args->cursor = (struct scan_cursor){ args->cursor.slot + 1, 0 };
}

static struct scan_result scan_begin_result(const struct call *call)
{
    return (struct scan_result){ .names = { .protocol = call->reply->protocol,
                                     .muted = call->reply->muted } };
}

/* Also frees the result. */
static void scan_reply_result(struct call *call, struct bytes cursor, struct scan_result *result)
{
    reply_array(call->reply, 2);
    reply_bulk(call->reply, cursor);
    reply_array(call->reply, result->found);
    reply_raw(call->reply, buffer_bytes(&result->names.bytes));
    reply_free(&result->names);
    slot_scan_free(&result->piece);
}

static void scan_command(struct call *call)
{
    struct scan_args args = { .count = 10, .filter = { .all = true }, .last = SLOT_COUNT - 1 };
    if (!scan_cursor_parse(call->argv[1], &args.cursor)) {
        reply_error(call->reply, "invalid cursor");
        return;
    }
    if (!scan_parse_options(call, &args))
        return;
    scan_narrow(&args);
    struct scan_result result = scan_begin_result(call);
    unsigned ahead = scan_first_to_prefetch(call, args.cursor.slot, args.last, args.count);
    while (scan_find_slot(call, &args) && result.seen < args.count) {
        if (args.cursor.slot >= ahead)
            ahead = slot_scan_prefetch(call->store, call->database, args.cursor.slot);
        struct slot *slot = store_slot(call->store, call->database, args.cursor.slot);
        call_lock_slot(call, slot);
        scan_step(call, &args, slot, &result);
        call_unlock_slot(call, slot);
    }
    char digits[NUMBER_TEXT_MAX];
    size_t len = number_format_unsigned(digits, scan_cursor_pack(args.cursor));
    scan_reply_result(call, (struct bytes){ digits, len }, &result);
}

/* ---- CLUSTERSCAN ----
 *
 * A slot without keys may be another node's. So no slot is skipped: each is locked, and the call
 * ends at the first one that is served differently from the cursor's. */

/* Whether the client may read the slot here, which is locked. If not, the redirect is in the reply,
 * or call->retry is set. */
static bool scan_is_served(struct call *call, struct slot *slot)
{
    struct redirect redirect = { .slot = slot, .flags = CMD_READONLY, .key_count = 1 };
    call->retry = !call->in_exec && redirect_is_outdated(call->session, slot);
    return !call->retry && redirect_is_served(call->session, call->reply, &redirect);
}

/* False: the cursor's slot is not served here, see scan_is_served. */
static bool scan_served_slots(struct call *call, struct scan_args *args, struct scan_result *result)
{
    struct slot *first = store_slot(call->store, call->database, args->cursor.slot);
    call_lock_slot(call, first);
    unsigned serving = first->serving;
    bool is_served = scan_is_served(call, first);
    if (is_served)
        scan_step(call, args, first, result);
    call_unlock_slot(call, first);
    bool goes_on = is_served && !store_slot_is_arriving(serving); /* ASKING is for one slot */
    while (goes_on && args->cursor.slot <= args->last && result->seen < args->count) {
        struct slot *slot = store_slot(call->store, call->database, args->cursor.slot);
        call_lock_slot(call, slot);
        goes_on = slot->serving == serving && !redirect_is_outdated(call->session, slot);
        if (goes_on)
            scan_step(call, args, slot, result);
        call_unlock_slot(call, slot);
    }
    return is_served;
}

/* CLUSTERSCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot] */
static void scan_clusterscan(struct call *call)
{
    struct scan_args args = {
        .count = 10, .filter = { .all = true }, .last = SLOT_COUNT - 1, .takes_slot = true
    };
    if (!call_check_cluster(call) || !scan_parse_options(call, &args))
        return;
    uint32_t origin = store_hash(call->store, BYTES("origin")) & 0xffffff;
    bool begins = bytes_is(call->argv[1], "0");
    if (begins) {
        args.cursor.slot = args.has_slot ? args.last : 0;
    } else if (!scan_cursor_parse_routed(call->argv[1], origin, &args.cursor)) {
        reply_error(call->reply, "Invalid cursor");
        return;
    } else if (args.has_slot && args.cursor.slot != args.last) {
        reply_error(call->reply, "Cursor slot mismatch with SLOT argument");
        return;
    }
    unsigned routed =
        args.cursor.slot; /* the client chose this node for it, unless the scan is starting */
    scan_narrow(&args);
    struct scan_result result = scan_begin_result(call);
    if (!begins && args.cursor.slot == routed && routed <= args.last &&
        !scan_served_slots(call, &args, &result))
        return;
    if (args.cursor.slot > args.last)
        args.cursor.slot = SLOT_COUNT;
    struct buffer cursor = {};
    scan_cursor_append_routed(&cursor, args.cursor, origin);
    scan_reply_result(call, buffer_bytes(&cursor), &result);
    buffer_free(&cursor);
}

/* ---- RANDOMKEY ---- */

/* The store draws slots by an upper bound of their number of keys, so some draws are rejected. After
 * many keys have been removed, that may take too many tries. Then the keys of all slots are
 * counted, which also corrects the bounds, and the slot is chosen by these counts. */

static uint32_t scan_count_keys(struct call *call, unsigned number)
{
    struct slot *slot = store_slot(call->store, call->database, number);
    call_lock_slot(call, slot);
    uint32_t count = store_visible_keys(slot);
    store_note_size(call->store, slot);
    scan_note_if_empty(call, slot);
    call_unlock_slot(call, slot);
    return count;
}

static bool scan_choose_slot_by_chance(struct call *call, unsigned *number)
{
    enum { TRIES = 64 };
    uint64_t rank;
    for (int i = 0; i < TRIES; i++)
        if (store_draw_slot(call->store, call->database, number, &rank) &&
            rank < scan_count_keys(call, *number))
            return true;
    return false;
}

static bool scan_choose_slot_by_count(struct call *call, unsigned *number)
{
    uint64_t total = 0;
    for (unsigned i = 0; (i = scan_next_slot(call, i)) < SLOT_COUNT; i++) {
        uint32_t count = scan_count_keys(call, i);
        total += count;
        if (count > 0 && random_below(total) < count)
            *number = i;
    }
    return total > 0;
}

/* Replies with a random key of the slot. False: the slot is empty, or that key has expired. */
static bool scan_reply_random_key(struct call *call, unsigned number)
{
    struct slot *slot = store_slot(call->store, call->database, number);
    call_lock_slot(call, slot);
    struct entry *entry = store_random(slot, random_next());
    bool live = entry && !scan_drops_expired(call, slot, entry);
    if (live)
        reply_bulk(call->reply, entry_key(entry));
    call_unlock_slot(call, slot);
    return live;
}

/* Replies with the first key that has not expired, for databases in which almost all keys have.
 * Looks at a limited number of entries. */
static bool scan_reply_any_key(struct call *call)
{
    enum { LOOKS = 64 * 1024 };
    struct slot_scan scan = {};
    bool found = false;
    size_t looks = 0;
    for (unsigned number = 0; number < SLOT_COUNT && !found && looks < LOOKS; number++) {
        struct slot *slot = store_slot(call->store, call->database, number);
        call_lock_slot(call, slot);
        for (uint64_t at = 0; at < TABLE_SCAN_END && !found && looks < LOOKS; looks += scan.count) {
            at = slot_scan_piece(call->store, slot, at, SLOT_SCAN_PIECE, &scan);
            for (size_t i = 0; i < scan.count && !found; i++) {
                found = !scan_drops_expired(call, slot, scan.entries[i]);
                if (found)
                    reply_bulk(call->reply, entry_key(scan.entries[i]));
            }
        }
        call_unlock_slot(call, slot);
    }
    slot_scan_free(&scan);
    return found;
}

static void scan_randomkey(struct call *call)
{
    enum { TRIES = 16 };
    unsigned number = 0;
    bool empty = scan_next_slot(call, 0) == SLOT_COUNT;
    for (int i = 0; i < TRIES && !empty; i++) {
        empty =
            !scan_choose_slot_by_chance(call, &number) && !scan_choose_slot_by_count(call, &number);
        if (!empty && scan_reply_random_key(call, number))
            return;
    }
    if (empty || !scan_reply_any_key(call))
        reply_null(call->reply);
}

/* ---- The table ---- */

const struct command scan_commands[] = {
    { "clusterscan", scan_clusterscan, -2, CMD_READONLY | CMD_ALL_SLOTS,
        KEYS(ONE_KEY(KEY_NOT_KEY | KEY_CURSOR)), .categories = "@keyspace", .group = "cluster",
        .since = "9.1.0", .complexity = "O(N) for a whole scan, N keys and slots in the cluster",
        .summary = "Iterates over the keys of the whole cluster; each cursor is routed like a key",
        .tips =
            TIPS("nondeterministic_output", "request_policy:special", "response_policy:special"),
        .args = ARGS(ARG("cursor", ARG_STRING), OPTION("pattern", ARG_PATTERN, "MATCH", NULL),
            OPTION("count", ARG_INTEGER, "COUNT", NULL), OPTION("type", ARG_STRING, "TYPE", NULL),
            OPTION("slot", ARG_INTEGER, "SLOT", NULL)) },
    { "dbsize", scan_dbsize, 1, CMD_READONLY | CMD_FAST | CMD_AFTER_PARKED,
        .categories = "@keyspace", .group = "server", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Counts the keys in the current database",
        .tips = TIPS("request_policy:all_shards", "response_policy:agg_sum") },
    { "keys", scan_keys, 2, CMD_READONLY | CMD_ALL_SLOTS, .walks_database = true,
        .categories = "@dangerous", .group = "generic", .since = "1.0.0",
        .complexity = "O(N), N keys in the database, or in the slot if the pattern has a hash tag",
        .summary = "Lists all keys that match a pattern",
        .tips = TIPS("request_policy:all_shards", "nondeterministic_output_order"),
        .args = ARGS(ARG("pattern", ARG_PATTERN)) },
    { "randomkey", scan_randomkey, 1, CMD_READONLY | CMD_ALL_SLOTS, .walks_database = true,
        .group = "generic", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Returns a random key of the current database",
        .tips = TIPS("request_policy:all_shards", "nondeterministic_output") },
    { "scan", scan_command, -2, CMD_READONLY | CMD_ALL_SLOTS, .walks_database = true,
        .group = "generic", .since = "2.8.0",
        .complexity = "O(1) for each call, O(N) for a whole scan, N keys in the database",
        .summary = "Iterates over the keys of the current database, a batch per call",
        .tips = TIPS("nondeterministic_output", "request_policy:special"),
        .history = HISTORY({ "6.0.0", "New option `TYPE`" }),
        .args = ARGS(ARG("cursor", ARG_INTEGER), OPTION("pattern", ARG_PATTERN, "MATCH", NULL),
            OPTION("count", ARG_INTEGER, "COUNT", NULL),
            OPTION("type", ARG_STRING, "TYPE", "6.0.0")) },
    {}
};
