/* LMOVE and RPOPLPUSH, and their blocking forms. They move an element from one list to another, or
 * from one end of a list to its other end. */
#include "server/command/list_key.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include <stdlib.h>

struct list_move {
    enum list_end from, to;
    bool is_rpoplpush; /* and is journaled as such */
};

/* Returns a copy of the element at an end. The caller frees its data. */
static struct bytes list_move_copy_element(const struct list *list, enum list_end end)
{
    struct list_cursor cursor;
    char scratch[NUMBER_TEXT_MAX];
    list_seek(&cursor, list, end == LIST_HEAD ? 0 : -1);
    struct bytes value = list_get(&cursor, scratch);
    value.data = memory_copy(value.data, value.len);
    list_cursor_end(&cursor);
    return value;
}

static void list_move_effect(struct call *call, const struct list_move *move)
{
    struct bytes argv[5] = { move->is_rpoplpush ? BYTES("RPOPLPUSH") : BYTES("LMOVE") };
    int argc = move->is_rpoplpush ? 3 : 5;
    memcpy(argv + 1, call->argv + 1, (size_t)(argc - 1) * sizeof(*argv));
    call_effect(call, argv, argc);
}

/* A move within one list. The element is pushed first, so that the list never becomes empty. */
static void list_move_rotate(
    struct call *call, struct key *key, const struct list_move *move, struct bytes value)
{
    struct list *list = list_key_begin_change(call, key);
    list_push(list, move->to, value);
    size_t index = move->from == LIST_HEAD ? 0 : list->count - 1;
    if (move->from == move->to)
        index = move->from == LIST_HEAD ? 1 : list->count - 2;
    list_remove(list, index, 1);
    key_did_change(call, key);
    list_key_notify_push(call, key, move->to);
    reply_bulk(call->reply, value);
    key_notify(call, key, NOTIFY_LIST, move->from == LIST_HEAD ? "lpop" : "rpop");
}

/* False: the source does not exist, and no reply has been written; or a key is of another type
 * (*wrong), and the error is in the reply. */
static bool list_move_element(struct call *call, const struct list_move *move, bool *wrong)
{
    struct key from, to;
    if (!key_write_type(call, 1, TYPE_LIST, &from, wrong))
        return false;
    bool same = bytes_equal(call->argv[1], call->argv[2]);
    if (!same && !key_write_type(call, 2, TYPE_LIST, &to, wrong) && *wrong)
        return false;
    /* If the second key had expired, looking it up has removed it, which may move the first key's
     * cell. */
    key_peek(call, 1, &from);
    struct bytes value = list_move_copy_element(list_from_entry(from.entry), move->from);
    if (same) {
        list_move_rotate(call, &from, move, value);
    } else {
        list_key_push(call, &to, move->to, &value, 1);
        list_key_notify_push(call, &to, move->to);
        reply_bulk(call->reply, value);
        key_peek(call, 1, &from); /* creating a key may have moved the cell */
        list_key_pop(call, &from, move->from, 1);
    }
    list_move_effect(call, move);
    free((char *)value.data);
    return true;
}

static void list_move_now(struct call *call, const struct list_move *move)
{
    bool wrong;
    if (!list_move_element(call, move, &wrong) && !wrong)
        reply_null(call->reply);
}

static void list_move_or_block(struct call *call, const struct list_move *move, int64_t timeout_ms)
{
    bool wrong;
    if (list_move_element(call, move, &wrong) || wrong)
        return;
    block_on_keys(call, &(struct block_wish){ .positions = (int[]){ 1 },
                            .count = 1,
                            .type = TYPE_LIST,
                            .timeout_ms = timeout_ms,
                            .nothing = BLOCK_NULL });
}

static bool list_move_parse_ends(struct call *call, struct list_move *move)
{
    *move = (struct list_move){ .is_rpoplpush = false };
    return list_key_parse_end(call, 3, &move->from) && list_key_parse_end(call, 4, &move->to);
}

static const struct list_move list_move_rpoplpush = { LIST_TAIL, LIST_HEAD, true };

static void list_rpoplpush(struct call *call)
{
    list_move_now(call, &list_move_rpoplpush);
}

static void list_lmove(struct call *call)
{
    struct list_move move;
    if (list_move_parse_ends(call, &move))
        list_move_now(call, &move);
}

static void list_brpoplpush(struct call *call)
{
    int64_t timeout_ms;
    if (block_timeout_seconds(call, 3, &timeout_ms))
        list_move_or_block(call, &list_move_rpoplpush, timeout_ms);
}

static void list_blmove(struct call *call)
{
    struct list_move move;
    int64_t timeout_ms;
    if (list_move_parse_ends(call, &move) && block_timeout_seconds(call, 5, &timeout_ms))
        list_move_or_block(call, &move, timeout_ms);
}

/* ---- The table ---- */

#define MOVE_KEYS                                                                                  \
    KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE), KEYS_AT(2, KEY_RW | KEY_INSERT, 0))
#define MOVE_KEY_ARGS                                                                              \
    ARG("source", ARG_KEY),                                                                        \
    {                                                                                              \
        "destination", ARG_KEY, 0, NULL, 1, NULL, NULL                                             \
    }
#define END_ARGS CHOICE("wherefrom", 0, list_end_args), CHOICE("whereto", 0, list_end_args)

const struct command list_move_commands[] = {
    { "blmove", list_blmove, 6, CMD_WRITE | CMD_DENYOOM | CMD_BLOCKING, MOVE_KEYS, .group = "list",
        .since = "6.2.0", .complexity = "O(1)",
        .summary = "Moves an element from one list to another, or waits for one",
        .args = ARGS(MOVE_KEY_ARGS, END_ARGS, ARG("timeout", ARG_DOUBLE)) },
    { "brpoplpush", list_brpoplpush, 4, CMD_WRITE | CMD_DENYOOM | CMD_BLOCKING, MOVE_KEYS,
        .group = "list", .since = "2.2.0", .complexity = "O(1)",
        .summary = "Moves the last element of a list to the head of another, or waits for one",
        .args = ARGS(MOVE_KEY_ARGS, ARG("timeout", ARG_DOUBLE)),
        .history = HISTORY({ "6.0.0", "`timeout` may be fractional" }), .deprecated_since = "6.2.0",
        .replaced_by = "`BLMOVE` with the `RIGHT` and `LEFT` arguments" },
    { "lmove", list_lmove, 5, CMD_WRITE | CMD_DENYOOM, MOVE_KEYS, .group = "list", .since = "6.2.0",
        .complexity = "O(1)", .summary = "Moves an element from one list to another",
        .args = ARGS(MOVE_KEY_ARGS, END_ARGS) },
    { "rpoplpush", list_rpoplpush, 3, CMD_WRITE | CMD_DENYOOM, MOVE_KEYS, .group = "list",
        .since = "1.2.0", .complexity = "O(1)",
        .summary = "Moves the last element of a list to the head of another",
        .args = ARGS(MOVE_KEY_ARGS), .deprecated_since = "6.2.0",
        .replaced_by = "`LMOVE` with the `RIGHT` and `LEFT` arguments" },
    {}
};
