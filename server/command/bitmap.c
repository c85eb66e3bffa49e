/* BITCOUNT, BITOP, BITPOS, GETBIT, SETBIT: a string as an array of bits. Bits after the end of the
 * string count as zeroes. */
#include "server/command/bitmap.h"

#include "server/command/string_edit.h"
#include "server/config/config.h"
#include "server/dispatch/key.h"
#include "server/request/command_rows.h"
#include "server/type/bitmap.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdckdint.h>
#include <stdlib.h>

bool bitmap_parse_offset(struct call *call, int index, unsigned unit, int64_t *offset)
{
    struct bytes text = call->argv[index];
    int64_t factor = 1;
    if (unit > 0 && text.len > 0 && text.data[0] == '#') {
        text = (struct bytes){ text.data + 1, text.len - 1 };
        factor = unit;
    }
    bool valid = number_parse(text, offset) && !ckd_mul(offset, *offset, factor) && *offset >= 0;
    if (valid && call_from_client(call))
        valid = *offset / 8 < config_number(CONFIG_PROTO_MAX_BULK_LEN);
    if (!valid)
        reply_error(call->reply, "bit offset is not an integer or out of range");
    return valid;
}

/* ---- Single bits ---- */

static void bitmap_setbit(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t offset, value;
    if (!bitmap_parse_offset(call, 2, 0, &offset))
        return;
    if (!number_parse(call->argv[3], &value) || value < 0 || value > 1) {
        reply_error(call->reply, "bit is not an integer or out of range");
        return;
    }
    bool there = key_write_type(call, 1, TYPE_STRING, &key, &wrong);
    if (wrong || string_exceeds_memory(call, offset / 8 + 1))
        return;
    char scratch[NUMBER_TEXT_MAX];
    size_t at = (size_t)offset / 8, len = there ? entry_string(key.entry, scratch).len : 0;
    char *byte = string_edit_begin(call, &key, at + 1) + at;
    unsigned mask = 0x80u >> (offset % 8);
    bool old = *byte & mask;
    *byte = (char)(value ? *byte | mask : *byte & ~mask);
    if (at >= len || old != value) {
        key_did_change(call, &key);
        key_notify(call, &key, NOTIFY_STRING, "setbit");
    }
    reply_integer(call->reply, old);
}

static void bitmap_getbit(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t offset;
    char scratch[NUMBER_TEXT_MAX];
    if (!bitmap_parse_offset(call, 2, 0, &offset))
        return;
    bool there = key_read_type(call, 1, TYPE_STRING, &key, &wrong);
    if (wrong)
        return;
    struct bytes bytes = there ? entry_string(key.entry, scratch) : BYTES("");
    size_t at = (size_t)offset / 8;
    reply_integer(
        call->reply, at < bytes.len && (unsigned char)bytes.data[at] & (0x80u >> (offset % 8)));
}

/* ---- Ranges ---- */

/* A range as in BITCOUNT and BITPOS: both ends are included, negative numbers count from the
 * end. */
struct range {
    int64_t first, last; /* as given */
    bool in_bits;
};

static bool bitmap_parse_unit(struct call *call, int index, struct range *range)
{
    range->in_bits = bytes_is(call->argv[index], "BIT");
    if (range->in_bits || bytes_is(call->argv[index], "BYTE"))
        return true;
    call_error_syntax(call);
    return false;
}

/* Turns the range into positions of bits within len bytes. False: the range is empty. */
static bool bitmap_resolve_range(struct range *range, size_t len)
{
    int64_t total = range->in_bits ? (int64_t)len * 8 : (int64_t)len;
    if (range->first < 0)
        range->first = range->first + total > 0 ? range->first + total : 0;
    if (range->last < 0)
        range->last = range->last + total > 0 ? range->last + total : 0;
    if (range->last >= total)
        range->last = total - 1;
    if (range->first > range->last)
        return false;
    if (!range->in_bits) {
        range->first *= 8;
        range->last = range->last * 8 + 7;
    }
    return true;
}

/* Parses "[start [end [BYTE | BIT]]]", from argv[at] on. False: the error is in the reply. */
static bool bitmap_parse_range(struct call *call, int at, struct range *range)
{
    int count = call->argc - at;
    *range = (struct range){ 0, -1, false };
    if (count > 3) {
        call_error_syntax(call);
        return false;
    }
    return (count < 1 || call_integer(call, at, &range->first)) &&
           (count < 3 || bitmap_parse_unit(call, at + 2, range)) &&
           (count < 2 || call_integer(call, at + 1, &range->last));
}

static void bitmap_bitcount(struct call *call)
{
    struct key key;
    struct range range;
    bool wrong;
    char scratch[NUMBER_TEXT_MAX];
    if (!bitmap_parse_range(call, 2, &range))
        return;
    if (!key_read_type(call, 1, TYPE_STRING, &key, &wrong) ||
        (range.first < 0 && range.last < 0 && range.first > range.last)) {
        if (!wrong)
            reply_integer(call->reply, 0);
        return;
    }
    struct bytes bytes = entry_string(key.entry, scratch);
    bool any = bitmap_resolve_range(&range, bytes.len);
    reply_integer(call->reply, any ? bitmap_count_range(bytes, range.first, range.last) : 0);
}

static void bitmap_bitpos(struct call *call)
{
    struct key key;
    bool wrong;
    char scratch[NUMBER_TEXT_MAX];
    int64_t bit;
    if (!call_integer(call, 2, &bit))
        return;
    if (bit != 0 && bit != 1) {
        reply_error(call->reply, "The bit argument must be 1 or 0.");
        return;
    }
    struct range range;
    if (!bitmap_parse_range(call, 3, &range))
        return;
    if (!key_read_type(call, 1, TYPE_STRING, &key, &wrong)) {
        if (!wrong)
            reply_integer(call->reply, bit ? -1 : 0);
        return;
    }
    struct bytes bytes = entry_string(key.entry, scratch);
    if (!bitmap_resolve_range(&range, bytes.len)) {
        reply_integer(call->reply, -1);
        return;
    }
    int64_t found = bitmap_find(bytes, range.first, range.last, bit);
    /* Where no end was given, the zeroes after the string count. */
    if (found < 0 && !bit && call->argc < 5)
        found = (int64_t)bytes.len * 8;
    reply_integer(call->reply, found);
}

/* ---- BITOP ---- */

enum { FEW = 16 };

/* The source strings; a key that does not exist is an empty string. */
struct sources {
    struct bytes few[FEW];
    char few_scratch[FEW][NUMBER_TEXT_MAX];
    struct bytes *bytes; /* points to few, or is allocated if there are more */
    char (*scratch)[NUMBER_TEXT_MAX];
    size_t count;
    size_t longest;
};

static bool bitmap_read_sources(struct call *call, struct sources *sources)
{
    sources->count = (size_t)call->argc - 3;
    sources->longest = 0;
    sources->bytes = sources->few;
    sources->scratch = sources->few_scratch;
    if (sources->count > FEW) {
        sources->bytes = memory_alloc(sources->count * sizeof(*sources->bytes));
        sources->scratch = memory_alloc(sources->count * sizeof(*sources->scratch));
    }
    for (size_t i = 0; i < sources->count; i++) {
        struct key key;
        bool wrong;
        bool there = key_read_type(call, 3 + (int)i, TYPE_STRING, &key, &wrong);
        if (wrong)
            return false;
        sources->bytes[i] = there ? entry_string(key.entry, sources->scratch[i]) : BYTES("");
        if (sources->bytes[i].len > sources->longest)
            sources->longest = sources->bytes[i].len;
    }
    return true;
}

static void bitmap_free_sources(struct sources *sources)
{
    if (sources->bytes == sources->few)
        return;
    free(sources->bytes);
    free(sources->scratch);
}

static struct entry *bitmap_create_result(
    enum bitmap_operation operation, const struct sources *sources, struct bytes name)
{
    size_t len = sources->longest;
    if (len <= ENTRY_INLINE_MAX) {
        char bytes[ENTRY_INLINE_MAX];
        bitmap_join(operation, sources->bytes, sources->count, bytes, len);
        return entry_create_raw(name, (struct bytes){ bytes, len }, NULL, ENTRY_NO_EXPIRY);
    }
    struct blob *blob = blob_create(len, len);
    bitmap_join(operation, sources->bytes, sources->count, blob->data, len);
    return entry_create_raw(name, BYTES(""), blob, ENTRY_NO_EXPIRY);
}

static const struct {
    const char *name;
    bool needs_two; /* sources */
    bool is_newer;  /* than Redis 7.0: its result is journaled, which every replica understands */
} bitmap_operations[BITMAP_OPERATIONS] = {
    [BITMAP_AND] = { "AND" },
    [BITMAP_OR] = { "OR" },
    [BITMAP_XOR] = { "XOR" },
    [BITMAP_NOT] = { "NOT" },
    [BITMAP_DIFF] = { "DIFF", .needs_two = true, .is_newer = true },
    [BITMAP_DIFF1] = { "DIFF1", .needs_two = true, .is_newer = true },
    [BITMAP_ANDOR] = { "ANDOR", .needs_two = true, .is_newer = true },
    [BITMAP_ONE] = { "ONE", .is_newer = true },
};

/* False: the error is in the reply. */
static bool bitmap_parse_operation(struct call *call, unsigned *operation)
{
    unsigned i = 0;
    while (i < BITMAP_OPERATIONS && !bytes_is(call->argv[1], bitmap_operations[i].name))
        i++;
    *operation = i;
    if (i == BITMAP_OPERATIONS)
        call_error_syntax(call);
    else if (i == BITMAP_NOT && call->argc != 4)
        reply_error(call->reply, "BITOP NOT must be called with a single source key.");
    else if (bitmap_operations[i].needs_two && call->argc < 5)
        reply_error(call->reply, "ERR BITOP %s must be called with at least two source keys.",
            bitmap_operations[i].name);
    else
        return true;
    return false;
}

/* result NULL: the key was deleted. */
static void bitmap_journal_result(struct call *call, const struct entry *result)
{
    char scratch[NUMBER_TEXT_MAX];
    struct bytes name = call->argv[2];
    if (result)
        call_effect(call, (struct bytes[]){ BYTES("SET"), name, entry_string(result, scratch) }, 3);
    else
        call_effect_delete(call, name);
}

static void bitmap_bitop(struct call *call)
{
    unsigned operation;
    if (!bitmap_parse_operation(call, &operation))
        return;
    struct sources sources;
    if (bitmap_read_sources(call, &sources)) {
        struct entry *result =
            sources.longest > 0 ? bitmap_create_result(operation, &sources, call->argv[2]) : NULL;
        struct key key;
        bool there = key_write(call, 2, &key);
        if (bitmap_operations[operation].is_newer && (result || there))
            bitmap_journal_result(call, result);
        if (result) {
            key_set(call, &key, result);
            key_notify(call, &key, NOTIFY_STRING, "set");
        } else if (there) {
            key_delete(call, &key);
            key_notify(call, &key, NOTIFY_GENERIC, "del");
        }
        reply_integer(call->reply, (int64_t)sources.longest);
    }
    bitmap_free_sources(&sources);
}

/* ---- The table ---- */

static const struct command_arg operation_args[] = { TOKEN("and", "AND"), TOKEN("or", "OR"),
    TOKEN("xor", "XOR"), TOKEN("not", "NOT"), TOKEN("diff", "DIFF"), TOKEN("diff1", "DIFF1"),
    TOKEN("andor", "ANDOR"), TOKEN("one", "ONE"), {} };
static const struct command_arg unit_args[] = { TOKEN("byte", "BYTE"), TOKEN("bit", "BIT"), {} };
static const struct command_arg count_range_args[] = { ARG("start", ARG_INTEGER),
    ARG("end", ARG_INTEGER), { "index_unit", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "7.0.0", unit_args },
    {} };
static const struct command_arg end_args[] = { ARG("end", ARG_INTEGER),
    { "index_unit", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "7.0.0", unit_args }, {} };
static const struct command_arg find_range_args[] = { ARG("start", ARG_INTEGER),
    { "end_index", ARG_BLOCK, ARG_OPTIONAL, NULL, 0, NULL, end_args }, {} };

const struct command bitmap_commands[] = {
    { "bitcount", bitmap_bitcount, -2, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "bitmap", .since = "2.6.0", .complexity = "O(N), N bytes counted",
        .summary = "Counts the bits of a string that are 1",
        .history = HISTORY({ "7.0.0", "New option `BYTE|BIT`" }),
        .args =
            ARGS(KEY_ARG, { "index", ARG_BLOCK, ARG_OPTIONAL, NULL, 0, NULL, count_range_args }) },
    { "bitop", bitmap_bitop, -4, CMD_WRITE | CMD_DENYOOM,
        KEYS(KEYS_AT(2, KEY_OW | KEY_UPDATE, 0), KEYS_AT(3, KEY_RO | KEY_ACCESS, -1)),
        .group = "bitmap", .since = "2.6.0", .complexity = "O(N), N bytes of all sources",
        .summary = "Combines strings bit by bit, and stores the result",
        .history = HISTORY({ "8.2.0", "New operations `DIFF`, `DIFF1`, `ANDOR` and `ONE`" }),
        .args = ARGS(CHOICE("operation", 0, operation_args), ARG("destkey", ARG_KEY),
            { "key", ARG_KEY, ARG_MULTIPLE, NULL, 1, NULL, NULL }) },
    { "bitpos", bitmap_bitpos, -3, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "bitmap", .since = "2.8.7", .complexity = "O(N), N bytes searched",
        .summary = "Finds the first bit of a string that is 1, or that is 0",
        .history = HISTORY({ "7.0.0", "New option `BYTE|BIT`" }),
        .args = ARGS(KEY_ARG, ARG("bit", ARG_INTEGER),
            { "index", ARG_BLOCK, ARG_OPTIONAL, NULL, 0, NULL, find_range_args }) },
    { "getbit", bitmap_getbit, 3, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "bitmap", .since = "2.2.0", .complexity = "O(1)",
        .summary = "Returns the bit at an offset in a string",
        .args = ARGS(KEY_ARG, ARG("offset", ARG_INTEGER)) },
    { "setbit", bitmap_setbit, 4, CMD_WRITE | CMD_DENYOOM,
        KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE)), .group = "bitmap", .since = "2.2.0",
        .complexity = "O(1); O(N) if the string grows to N bytes",
        .summary = "Sets or clears the bit at an offset in a string, and returns its old value",
        .args = ARGS(KEY_ARG, ARG("offset", ARG_INTEGER), ARG("value", ARG_INTEGER)) },
    {}
};
