/* LPOP, RPOP and LMPOP, and their blocking forms. LMPOP and the blocking forms are journaled as an
 * LPOP or RPOP of the key they used. */
#include "server/command/count_args.h"
#include "server/command/list_key.h"
#include "server/request/command_rows.h"

#include "common/number.h"

/* Replies with the element at an end and removes it. */
static void list_pop_one(struct call *call, struct key *key, enum list_end end)
{
    struct list_cursor cursor;
    char scratch[NUMBER_TEXT_MAX];
    list_seek(&cursor, list_from_entry(key->entry), end == LIST_HEAD ? 0 : -1);
    reply_bulk(call->reply, list_get(&cursor, scratch));
    list_cursor_end(&cursor);
    list_key_pop(call, key, end, 1);
}

/* Replies with up to `count` elements and removes them. Returns how many there were. */
static size_t list_pop_several(struct call *call, struct key *key, enum list_end end, int64_t count)
{
    const struct list *list = list_from_entry(key->entry);
    size_t popped = (uint64_t)count < list->count ? (size_t)count : list->count;
    list_key_reply_range(
        call, list, end == LIST_HEAD ? 0 : list->count - 1, popped, end == LIST_HEAD ? 1 : -1);
    if (popped > 0)
        list_key_pop(call, key, end, popped);
    return popped;
}

static void list_pop_run(struct call *call, enum list_end end)
{
    struct key key;
    bool wrong, counted = call->argc == 3;
    int64_t count;
    if (call->argc > 3) {
        call_error_arity(call);
        return;
    }
    if (counted && !count_parse(call, 2, 0, "value is out of range, must be positive", &count))
        return;
    if (!key_write_type(call, 1, TYPE_LIST, &key, &wrong)) {
        if (!wrong && counted)
            reply_null_array(call->reply);
        else if (!wrong)
            reply_null(call->reply);
    } else if (counted) {
        list_pop_several(call, &key, end, count);
    } else {
        list_pop_one(call, &key, end);
    }
}

static void list_lpop(struct call *call)
{
    list_pop_run(call, LIST_HEAD);
}

static void list_rpop(struct call *call)
{
    list_pop_run(call, LIST_TAIL);
}

/* ---- Popping from the first key that exists ---- */

static struct bytes list_pop_name(enum list_end end)
{
    return end == LIST_HEAD ? BYTES("LPOP") : BYTES("RPOP");
}

static void list_pop_or_block(struct call *call, enum list_end end)
{
    struct key key;
    bool wrong;
    int64_t timeout_ms;
    if (!block_timeout_seconds(call, call->argc - 1, &timeout_ms))
        return;
    if (block_find_any(call, 1, call->argc - 2, TYPE_LIST, &key, &wrong)) {
        struct bytes name = key.name;
        reply_array(call->reply, 2);
        reply_bulk(call->reply, name);
        list_pop_one(call, &key, end);
        call_effect(call, (struct bytes[]){ list_pop_name(end), name }, 2);
    } else if (!wrong) {
        block_on_any(call, 1, call->argc - 2, TYPE_LIST, timeout_ms);
    }
}

static void list_blpop(struct call *call)
{
    list_pop_or_block(call, LIST_HEAD);
}

static void list_brpop(struct call *call)
{
    list_pop_or_block(call, LIST_TAIL);
}

/* Pops from the first key that exists. False: there is none, or (*wrong) the error is in the
 * reply. */
static bool list_pop_first_key(struct call *call, const struct count_pop_args *args, bool *wrong)
{
    struct key key;
    if (!block_find_any(call, args->first_key, args->key_count, TYPE_LIST, &key, wrong))
        return false;
    enum list_end end = args->from_end ? LIST_TAIL : LIST_HEAD;
    struct bytes name = key.name;
    char digits[NUMBER_TEXT_MAX];
    reply_array(call->reply, 2);
    reply_bulk(call->reply, name);
    size_t popped = list_pop_several(call, &key, end, args->count);
    struct bytes number = { digits, number_format(digits, (int64_t)popped) };
    call_effect(call, (struct bytes[]){ list_pop_name(end), name, number }, 3);
    return true;
}

static void list_lmpop(struct call *call)
{
    struct count_pop_args args;
    bool wrong;
    if (count_parse_pop(call, 1, "LEFT", "RIGHT", &args) &&
        !list_pop_first_key(call, &args, &wrong) && !wrong)
        reply_null_array(call->reply);
}

static void list_blmpop(struct call *call)
{
    struct count_pop_args args;
    int64_t timeout_ms;
    bool wrong;
    if (!block_timeout_seconds(call, 1, &timeout_ms) ||
        !count_parse_pop(call, 2, "LEFT", "RIGHT", &args))
        return;
    if (!list_pop_first_key(call, &args, &wrong) && !wrong)
        block_on_any(call, args.first_key, args.key_count, TYPE_LIST, timeout_ms);
}

/* ---- The table ---- */

#define POP_ROW(name, run, text)                                                                   \
    { name, run, -2, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE)),        \
        .group = "list", .since = "1.0.0", .complexity = "O(N) for N returned elements",           \
        .summary = text, .args = ARGS(KEY_ARG, OPTION("count", ARG_INTEGER, NULL, "6.2.0")),       \
        .history = HISTORY({ "6.2.0", "New argument `count`" }) }

#define BLOCKING_POP_ROW(name, run, text)                                                          \
    { name, run, -3, CMD_WRITE | CMD_BLOCKING,                                                     \
        KEYS(KEYS_AT(1, KEY_RW | KEY_ACCESS | KEY_DELETE, -2)), .group = "list", .since = "2.0.0", \
        .complexity = "O(N) for N given keys", .summary = text,                                    \
        .args = ARGS(ARG_MANY("key", ARG_KEY), ARG("timeout", ARG_DOUBLE)),                        \
        .history = HISTORY({ "6.0.0", "`timeout` may be fractional" }) }

const struct command list_pop_commands[] = {
    { "blmpop", list_blmpop, -5, CMD_WRITE | CMD_BLOCKING | CMD_MOVABLE_KEYS,
        KEYS(COUNTED_KEYS(2, KEY_RW | KEY_ACCESS | KEY_DELETE)), .group = "list", .since = "7.0.0",
        .complexity = "O(N+M) for N given keys and M returned elements",
        .summary =
            "Pops elements from the first key that exists, from either end, or waits for one",
        .args = ARGS(ARG("timeout", ARG_DOUBLE), COUNTED_KEY_ARGS,
            CHOICE("where", 0, list_end_args), OPTION("count", ARG_INTEGER, "COUNT", NULL)) },
    BLOCKING_POP_ROW(
        "blpop", list_blpop, "Pops the first element from the first key that exists, or waits"),
    BLOCKING_POP_ROW(
        "brpop", list_brpop, "Pops the last element from the first key that exists, or waits"),
    { "lmpop", list_lmpop, -4, CMD_WRITE | CMD_MOVABLE_KEYS,
        KEYS(COUNTED_KEYS(1, KEY_RW | KEY_ACCESS | KEY_DELETE)), .group = "list", .since = "7.0.0",
        .complexity = "O(N+M) for N given keys and M returned elements",
        .summary = "Pops elements from the first key that exists, from either end",
        .args = ARGS(COUNTED_KEY_ARGS, CHOICE("where", 0, list_end_args),
            OPTION("count", ARG_INTEGER, "COUNT", NULL)) },
    POP_ROW("lpop", list_lpop, "Removes elements from the head of a list, and returns them"),
    POP_ROW("rpop", list_rpop, "Removes elements from the tail of a list, and returns them"), {}
};
