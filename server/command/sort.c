/* SORT and SORT_RO. The elements are copied, each with the value it is sorted by, and the copies
 * are sorted.
 *
 * The patterns of BY and GET contain the elements, so the keys they name are known only when the
 * sorted key has been read. Without a cluster these keys may be in any slot. So SORT releases the
 * lock that the dispatcher took, and locks the slots of all keys that the elements name now. Then
 * it checks again: if other slots are now needed, it repeats this, and as a last resort it locks
 * all slots. */
#include "server/command/collection.h"
#include "server/command/list_key.h"
#include "server/command/sort_items.h"
#include "server/command/zset_key.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/key.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/slot_locks.h"
#include "server/pubsub/push.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "common/number.h"
#include <errno.h>
#include <math.h>
#include <stdlib.h>

/* ---- Sorting ---- */

struct sort_order {
    const struct sort_args *args;
    /* Not by the locale, because a stored result must be the same on every replica. */
    bool by_bytes;
};

/* A zero byte follows each text. */
static int sort_compare_texts(struct bytes a, struct bytes b, bool by_bytes)
{
    return by_bytes ? bytes_compare(a, b) : strcoll(a.data, b.data);
}

static int sort_compare_items(const void *left, const void *right, void *arg)
{
    const struct sort_item *a = left, *b = right;
    const struct sort_order *order = arg;
    int result;
    if (!order->args->alpha) {
        result = (a->score > b->score) - (a->score < b->score);
        if (result == 0)
            result = bytes_compare(a->text, b->text);
    } else if (!order->args->by_pattern) {
        result = sort_compare_texts(a->text, b->text, order->by_bytes);
    } else if (!a->by.data || !b->by.data) {
        result = (a->by.data != NULL) - (b->by.data != NULL);
    } else {
        result = sort_compare_texts(a->by, b->by, order->by_bytes);
    }
    return order->args->descending ? -result : result;
}

/* Reads a zero-terminated text. False: it is not a number. */
static bool sort_parse_number(struct bytes text, double *score)
{
    char *end;
    errno = 0;
    *score = strtod(text.data, &end);
    return *end == '\0' && errno != ERANGE && !isnan(*score);
}

/* Sets the value that each item is sorted by. False: one of them is not a number. */
static bool sort_load_weights(
    struct call *call, struct sort_items *items, const struct sort_args *args)
{
    struct buffer name = {};
    char scratch[NUMBER_TEXT_MAX];
    bool ok = true;
    for (size_t i = 0; i < items->count; i++) {
        struct sort_item *item = &items->items[i];
        struct bytes by = item->text;
        if (args->by_pattern) {
            by = sort_pattern_value(call, call->argv[args->by], item->text, &name, scratch);
            if (!by.data)
                continue;
            by = sort_items_keep(items, by);
        }
        if (args->alpha)
            item->by = by;
        else
            ok = sort_parse_number(by, &item->score) && ok;
    }
    buffer_free(&name);
    return ok;
}

/* ---- The result ---- */

static void sort_reply_result(
    struct call *call, const struct sort_args *args, const struct sort_item *items, size_t count)
{
    struct buffer name = {};
    char scratch[NUMBER_TEXT_MAX];
    size_t each = args->get_count > 0 ? (size_t)args->get_count : 1;
    reply_array(call->reply, count * each);
    for (size_t i = 0; i < count; i++) {
        if (args->get_count == 0)
            reply_bulk(call->reply, items[i].text);
        for (int g = 0; g < args->get_count; g++) {
            struct bytes value =
                sort_pattern_value(call, call->argv[args->gets[g]], items[i].text, &name, scratch);
            if (value.data)
                reply_bulk(call->reply, value);
            else
                reply_null(call->reply);
        }
    }
    buffer_free(&name);
}

/* Returns the result as a list. Where GET finds no value, the element is empty. */
static struct list *sort_create_result(
    struct call *call, const struct sort_args *args, const struct sort_item *items, size_t count)
{
    struct buffer name = {};
    char scratch[NUMBER_TEXT_MAX];
    struct list *list = list_key_create();
    for (size_t i = 0; i < count; i++) {
        if (args->get_count == 0)
            list_push(list, LIST_TAIL, items[i].text);
        for (int g = 0; g < args->get_count; g++)
            list_push(list, LIST_TAIL,
                sort_pattern_value(call, call->argv[args->gets[g]], items[i].text, &name, scratch));
    }
    buffer_free(&name);
    return list;
}

/* Journals the result instead of the request: the keys and fields that the patterns name may have
 * expired here but not on a replica, or by the time that the append-only file is loaded. */
static void sort_journal_result(struct call *call, const struct key *key)
{
    enum { WORDS = 2, ELEMENTS = 256 /* in one RPUSH */ };
    call_effect_delete(call, key->name);
    if (!key->entry)
        return;
    struct bytes argv[WORDS + ELEMENTS] = { BYTES("RPUSH"), key->name };
    struct list_cursor cursor;
    char scratch[NUMBER_TEXT_MAX];
    for (bool there = list_seek(&cursor, entry_value(key->entry), 0); there;) {
        struct sort_items copies = {};
        int argc = WORDS;
        for (; there && argc < WORDS + ELEMENTS; there = list_next(&cursor))
            argv[argc++] = sort_items_keep(&copies, list_get(&cursor, scratch));
        call_effect(call, argv, argc);
        sort_items_free(&copies);
    }
    list_cursor_end(&cursor);
}

static void sort_store_result(
    struct call *call, const struct sort_args *args, const struct sort_item *items, size_t count)
{
    struct key key;
    struct entry *entry = NULL;
    struct list *list = sort_create_result(call, args, items, count);
    size_t stored = list->count;
    key_write(call, args->store, &key);
    if (stored > 0)
        entry = entry_create_value(key.name, TYPE_LIST, ENCODING_QUICKLIST, list, ENTRY_NO_EXPIRY);
    else
        list_release(list);
    collection_store_result(call, &key, entry, NOTIFY_LIST, "sortstore");
    call_count_changes(call, stored);
    if (args->other_keys && call->changed)
        sort_journal_result(call, &key);
    reply_integer(call->reply, (int64_t)stored);
}

/* The elements of a set have no order of their own. Where the result is stored or read by a script,
 * it must be the same on every replica: then a set is sorted even if BY asks for no order. */
static void sort_require_order(
    const struct call *call, const struct entry *entry, struct sort_args *args)
{
    if (!entry || entry->type != TYPE_SET || !args->unsorted || !(args->store || call->in_script))
        return;
    args->unsorted = args->by_pattern = false;
    args->alpha = true;
}

/* redis-server converts a sorted set to its large encoding to sort it, which OBJECT ENCODING
 * shows. */
static void sort_enlarge_zset(struct call *call, struct key *key)
{
    if (!key->entry || key->entry->type != TYPE_ZSET || key->entry->encoding != ENCODING_LISTPACK)
        return;
    struct zset zset = zset_key_begin_change(call, key);
    zset_enlarge(&zset);
    entry_set_value(key->entry, zset.value);
    key->entry->encoding = zset.encoding;
}

/* Runs the command. All slots that it needs are locked. */
static void sort_locked(struct call *call, struct sort_args *args)
{
    struct key key;
    struct sort_items items;
    size_t first, count;
    key_read(call, 1, &key);
    if (key.entry && !sort_items_can_load(key.entry)) {
        call_error_type(call);
        return;
    }
    sort_require_order(call, key.entry, args);
    sort_enlarge_zset(call, &key);
    sort_items_load(&items, key.entry, args, &first, &count);
    struct sort_order order = { args, args->store > 0 };
    bool ok = args->unsorted || sort_load_weights(call, &items, args);
    if (ok && !args->unsorted && items.count > 1)
        qsort_r(items.items, items.count, sizeof(*items.items), sort_compare_items, &order);
    if (!ok)
        reply_error(call->reply, "One or more scores can't be converted into double");
    else if (args->store)
        sort_store_result(call, args, items.items + first, count);
    else
        sort_reply_result(call, args, items.items + first, count);
    sort_items_free(&items);
}

/* ---- Locks ---- */

struct sort_slots {
    struct slot **slots; /* owned */
    size_t count, capacity;
};

static void sort_slots_add(struct sort_slots *slots, struct slot *slot)
{
    MEMORY_RESERVE(slots->slots, slots->capacity, slots->count + 1);
    slots->slots[slots->count++] = slot;
}

/* Adds the slot of the key that the pattern names for the element. name: scratch. */
static void sort_slots_add_pattern(struct call *call, struct sort_slots *wanted,
    struct bytes pattern, struct bytes element, struct buffer *name)
{
    struct bytes field;
    name->len = 0;
    if (sort_pattern_key(pattern, element, name, &field))
        sort_slots_add(
            wanted, store_slot(call->store, call->database, slot_of_key(buffer_bytes(name))));
}

/* Adds the slots of the keys in the request, which the dispatcher has locked. */
static void sort_slots_add_own(
    struct call *call, const struct sort_args *args, struct sort_slots *wanted)
{
    sort_slots_add(wanted, call->slot);
    if (args->store)
        sort_slots_add(
            wanted, store_slot(call->store, call->database, slot_of_key(call->argv[args->store])));
}

/* Adds the slots of the keys that the patterns name for the current elements. */
static void sort_slots_add_named(
    struct call *call, const struct sort_args *args, struct sort_slots *wanted)
{
    struct sort_items items;
    size_t first, count;
    struct buffer name = {};
    table_cell *cell = store_find(call->slot, call->hash, call->argv[1]);
    const struct entry *entry = cell ? table_cell_entry(cell) : NULL;
    if (!entry || !sort_items_can_load(entry))
        return;
    sort_items_load(&items, entry, args, &first, &count);
    for (size_t i = 0; i < items.count; i++) {
        struct bytes text = items.items[i].text;
        if (args->by_pattern && !args->unsorted)
            sort_slots_add_pattern(call, wanted, call->argv[args->by], text, &name);
        for (int g = 0; g < args->get_count; g++)
            sort_slots_add_pattern(call, wanted, call->argv[args->gets[g]], text, &name);
    }
    buffer_free(&name);
    sort_items_free(&items);
}

static int sort_compare_slots(const void *a, const void *b)
{
    const struct slot *const *left = a, *const *right = b;
    return *left < *right ? -1 : *left > *right;
}

static bool sort_slots_are_locked(const struct sort_slots *wanted, const struct sort_slots *locked)
{
    for (size_t i = 0; i < wanted->count; i++)
        if (!bsearch(&wanted->slots[i], locked->slots, locked->count, sizeof(struct slot *),
                sort_compare_slots))
            return false;
    return true;
}

/* Replaces the locks in *locked by those of all slots that the command needs. False: a long-running
 * script holds one of them; then nothing is locked. */
static bool sort_lock_slots(
    struct call *call, const struct sort_args *args, struct sort_slots *locked)
{
    enum { TRIES = 3, MANY = 4096 }; /* after this many tries, or for more slots, lock all */
    for (int i = 0; i < TRIES; i++) {
        struct sort_slots wanted = { .count = 0 };
        sort_slots_add_own(call, args, &wanted);
        sort_slots_add_named(call, args, &wanted);
        if (sort_slots_are_locked(&wanted, locked)) {
            free(wanted.slots);
            return true;
        }
        store_unlock_many(locked->slots, locked->count);
        free(locked->slots);
        *locked = wanted;
        if (i + 1 == TRIES || wanted.count > MANY) {
            for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
                sort_slots_add(locked, store_slot(call->store, call->database, slot));
            i = TRIES;
        }
        if (!call_lock_slots(call, locked->slots, &locked->count)) {
            locked->count = 0;
            return false;
        }
    }
    return true;
}

/* Not for transactions and scripts: they already hold all slots. */
static void sort_with_patterns(struct call *call, struct sort_args *args)
{
    struct sort_slots locked = { .count = 0 };
    sort_slots_add_own(call, args, &locked);
    qsort(locked.slots, locked.count, sizeof(*locked.slots), sort_compare_slots);
    if (locked.count == 2 && locked.slots[0] == locked.slots[1])
        locked.count = 1;
    if (!sort_lock_slots(call, args, &locked) ||
        (migrating_keys_any() && migrating_keys_block(call))) {
        call->retry = true;
    } else {
        sort_locked(call, args);
        /* The journal must have the write before other commands can change the keys. */
        if (call->changed && args->store)
            call_flush_effects(call->executor, call->session);
    }
    slot_locks_finish(call->executor, locked.slots, locked.count);
    store_unlock_many(locked.slots, locked.count);
    free(locked.slots);
    call->unlocked = true;
}

static void sort_run(struct call *call, bool read_only)
{
    struct sort_args args;
    if (sort_args_parse(call, read_only, &args)) {
        if (args.other_keys && !call_holds_database(call))
            sort_with_patterns(call, &args);
        else
            sort_locked(call, &args);
    }
    sort_args_free(&args);
}

static void sort_sort(struct call *call)
{
    sort_run(call, false);
}

static void sort_sort_ro(struct call *call)
{
    sort_run(call, true);
}

/* ---- The table ---- */

static const struct command_arg limit_args[] = { ARG("offset", ARG_INTEGER),
    ARG("count", ARG_INTEGER), {} };
static const struct command_arg orders[] = { TOKEN("asc", "ASC"), TOKEN("desc", "DESC"), {} };

#define PATTERN_KEYS                                                                               \
    { KEY_BEGIN_UNKNOWN, KEY_RO | KEY_ACCESS, 0, NULL, KEY_FIND_UNKNOWN, 0, 0, 0, 0, 0,            \
        "For the optional BY/GET keyword. It is marked 'unknown' because the key names "           \
        "derive "                                                                                  \
        "from the content of the key we sort" }
#define SORT_ARGS                                                                                  \
    KEY_ARG, { "pattern", ARG_PATTERN, ARG_OPTIONAL, "BY", 1, NULL, NULL },                        \
        { "offset_count", ARG_BLOCK, ARG_OPTIONAL, "LIMIT", 0, NULL, limit_args },                 \
        { "pattern", ARG_PATTERN, ARG_OPTIONAL | ARG_MULTIPLE | ARG_MULTIPLE_TOKEN, "GET", 1,      \
            NULL, NULL },                                                                          \
        CHOICE("order", ARG_OPTIONAL, orders), OPTION("sorting", ARG_PURE_TOKEN, "ALPHA", NULL)

const struct command sort_commands[] = {
    { "sort", sort_sort, -2, CMD_WRITE | CMD_DENYOOM | CMD_MOVABLE_KEYS,
        KEYS(ONE_KEY(KEY_RO | KEY_ACCESS), PATTERN_KEYS,
            { KEY_BEGIN_UNKNOWN, KEY_OW | KEY_UPDATE, 2, "STORE", KEY_FIND_UNKNOWN, 0, 0, 0, 0, 0,
                "For the optional STORE keyword. It is marked 'unknown' because the keyword can "
                "appear anywhere in the argument array" }),
        .first_option = 2, .options = OPTIONS({ "BY", 1 }, { "GET", 1 }, { "LIMIT", 2 }),
        .categories = "@set @sortedset @list @dangerous", .group = "generic", .since = "1.0.0",
        .complexity = "O(N+M*log(M)) for M returned elements of N",
        .summary = "Returns the elements of a list, set or sorted set in order, or stores them",
        .args = ARGS(SORT_ARGS, { "destination", ARG_KEY, ARG_OPTIONAL, "STORE", 2, NULL, NULL }) },
    { "sort_ro", sort_sort_ro, -2, CMD_READONLY | CMD_MOVABLE_KEYS,
        KEYS(ONE_KEY(KEY_RO | KEY_ACCESS), PATTERN_KEYS),
        .categories = "@set @sortedset @list @dangerous", .group = "generic", .since = "7.0.0",
        .complexity = "O(N+M*log(M)) for M returned elements of N",
        .summary = "Returns the elements of a list, set or sorted set in order",
        .args = ARGS(SORT_ARGS) },
    {}
};
