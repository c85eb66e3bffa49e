/* BITFIELD: a string as an array of integers of any width. The whole request is parsed before
 * anything is read or written. Then the string grows once, to the length that the last write
 * needs. */
#include "server/command/bitmap.h"
#include "server/command/string_edit.h"
#include "server/dispatch/key.h"
#include "server/request/command_rows.h"
#include "server/type/bitmap.h"

#include "common/memory.h"
#include "common/number.h"
#include <ctype.h>
#include <stdckdint.h>
#include <stdlib.h>

enum action { GET, SET, INCREMENT, ACTIONS };

static const struct {
    const char *name;
    int args; /* after the name */
} actions[ACTIONS] = { [GET] = { "GET", 2 }, [SET] = { "SET", 3 }, [INCREMENT] = { "INCRBY", 3 } };

struct operation {
    enum action action;
    enum bitmap_overflow overflow;
    bool is_signed;
    unsigned bits;
    int64_t offset, value;
};

struct bitfield_request {
    struct operation *operations; /* owned */
    size_t count;
    bool writes;
    int64_t last_written; /* the highest bit, or -1 */
};

/* ---- Parsing ---- */

static bool bitfield_parse_width(struct call *call, int index, struct operation *operation)
{
    struct bytes text = call->argv[index];
    int64_t bits;
    operation->is_signed = text.len > 0 && text.data[0] == 'i';
    bool valid = text.len > 1 && (text.data[0] == 'i' || text.data[0] == 'u') &&
                 number_parse((struct bytes){ text.data + 1, text.len - 1 }, &bits) && bits >= 1 &&
                 bits <= (operation->is_signed ? 64 : 63);
    if (!valid) {
        reply_error(call->reply, "Invalid bitfield type. Use something like i16 u8. Note that u64 "
                                 "is not supported but i64 is.");
        return false;
    }
    operation->bits = (unsigned)bits;
    return true;
}

static bool bitfield_parse_overflow(struct call *call, int index, enum bitmap_overflow *overflow)
{
    static const char *const names[] = {
        [BITMAP_WRAP] = "WRAP", [BITMAP_SATURATE] = "SAT", [BITMAP_FAIL] = "FAIL"
    };
    for (unsigned i = 0; i < sizeof(names) / sizeof(*names); i++) {
        if (bytes_is(call->argv[index], names[i])) {
            *overflow = i;
            return true;
        }
    }
    reply_error(call->reply, "Invalid OVERFLOW type specified");
    return false;
}

static bool bitfield_parse_operation(
    struct call *call, int index, struct bitfield_request *request, struct operation *operation)
{
    if (!bitfield_parse_width(call, index + 1, operation) ||
        !bitmap_parse_offset(call, index + 2, operation->bits, &operation->offset))
        return false;
    if (operation->action == GET)
        return true;
    request->writes = true;
    int64_t last;
    if (ckd_add(&last, operation->offset, operation->bits - 1))
        last = INT64_MAX;
    if (request->last_written < last)
        request->last_written = last;
    return call_integer(call, index + 3, &operation->value);
}

static bool bitfield_parse(struct call *call, struct bitfield_request *request)
{
    enum bitmap_overflow overflow = BITMAP_WRAP;
    for (int i = 2; i < call->argc; i++) {
        int left = call->argc - i - 1;
        if (bytes_is(call->argv[i], "OVERFLOW") && left >= 1) {
            if (!bitfield_parse_overflow(call, ++i, &overflow))
                return false;
            continue;
        }
        unsigned action = 0;
        while (action < ACTIONS &&
               !(bytes_is(call->argv[i], actions[action].name) && left >= actions[action].args))
            action++;
        if (action == ACTIONS) {
            call_error_syntax(call);
            return false;
        }
        struct operation *operation = &request->operations[request->count++];
        *operation = (struct operation){ .action = action, .overflow = overflow };
        if (!bitfield_parse_operation(call, i, request, operation))
            return false;
        i += actions[action].args;
    }
    return true;
}

/* ---- Running ---- */

static int64_t bitfield_read(const struct operation *operation, struct bytes bytes)
{
    return (int64_t)bitmap_field_read(
        bytes, (uint64_t)operation->offset, operation->bits, operation->is_signed);
}

/* Returns whether the bytes have changed. */
static bool bitfield_write(
    struct call *call, const struct operation *operation, char *data, size_t len)
{
    uint64_t old = (uint64_t)bitfield_read(operation, (struct bytes){ data, len }), new;
    bool sets = operation->action == SET;
    bool fits =
        bitmap_field_add(sets ? (uint64_t)operation->value : old, sets ? 0 : operation->value,
            operation->bits, operation->is_signed, operation->overflow, &new);
    if (!fits && operation->overflow == BITMAP_FAIL) {
        reply_null(call->reply);
        return false;
    }
    reply_integer(call->reply, (int64_t)(sets ? old : new));
    bitmap_field_write(data, len, (uint64_t)operation->offset, operation->bits, new);
    return old != new;
}

static void bitfield_run_reads(struct call *call, const struct bitfield_request *request)
{
    struct key key;
    bool wrong;
    char scratch[NUMBER_TEXT_MAX];
    bool there = key_read_type(call, 1, TYPE_STRING, &key, &wrong);
    if (wrong)
        return;
    struct bytes bytes = there ? entry_string(key.entry, scratch) : BYTES("");
    reply_array(call->reply, request->count);
    for (size_t i = 0; i < request->count; i++) {
        const struct operation *operation = &request->operations[i];
        reply_integer(call->reply, bitfield_read(operation, bytes));
    }
}

static void bitfield_run_writes(struct call *call, const struct bitfield_request *request)
{
    struct key key;
    bool wrong;
    char scratch[NUMBER_TEXT_MAX];
    bool there = key_write_type(call, 1, TYPE_STRING, &key, &wrong);
    if (wrong || string_exceeds_memory(call, request->last_written / 8 + 1))
        return;
    size_t old_len = there ? entry_string(key.entry, scratch).len : 0;
    size_t size = (size_t)request->last_written / 8 + 1;
    char *data = string_edit_begin(call, &key, size);
    size_t len = old_len > size ? old_len : size;
    size_t changes = 0;
    reply_array(call->reply, request->count);
    for (size_t i = 0; i < request->count; i++) {
        const struct operation *operation = &request->operations[i];
        if (operation->action == GET)
            reply_integer(call->reply, bitfield_read(operation, (struct bytes){ data, len }));
        else
            changes += bitfield_write(call, operation, data, len) || len > old_len;
    }
    if (changes > 0) {
        call_count_changes(call, changes);
        key_did_change(call, &key);
        key_notify(call, &key, NOTIFY_STRING, "setbit");
    }
}

static void bitfield_run(struct call *call, bool may_write)
{
    struct bitfield_request request = { .last_written = -1 };
    request.operations = memory_alloc(((size_t)call->argc / 3 + 1) * sizeof(*request.operations));
    if (!bitfield_parse(call, &request))
        goto end;
    if (request.writes && !may_write)
        reply_error(call->reply, "BITFIELD_RO only supports the GET subcommand");
    else if (request.writes)
        bitfield_run_writes(call, &request);
    else
        bitfield_run_reads(call, &request);
end:
    free(request.operations);
}

static void bitfield_command(struct call *call)
{
    bitfield_run(call, true);
}

static void bitfield_ro(struct call *call)
{
    bitfield_run(call, false);
}

/* ---- The table ---- */

static const struct command_arg get_args[] = { ARG("encoding", ARG_STRING),
    ARG("offset", ARG_INTEGER), {} };
static const struct command_arg set_args[] = { ARG("encoding", ARG_STRING),
    ARG("offset", ARG_INTEGER), ARG("value", ARG_INTEGER), {} };
static const struct command_arg increment_args[] = { ARG("encoding", ARG_STRING),
    ARG("offset", ARG_INTEGER), ARG("increment", ARG_INTEGER), {} };
static const struct command_arg overflow_args[] = { TOKEN("wrap", "WRAP"), TOKEN("sat", "SAT"),
    TOKEN("fail", "FAIL"), {} };
static const struct command_arg write_operation_args[] = { { "encoding_offset_value", ARG_BLOCK, 0,
                                                               "SET", 0, NULL, set_args },
    { "encoding_offset_increment", ARG_BLOCK, 0, "INCRBY", 0, NULL, increment_args }, {} };
static const struct command_arg write_args[] = { { "wrap_sat_fail", ARG_ONEOF, ARG_OPTIONAL,
                                                     "OVERFLOW", 0, NULL, overflow_args },
    { "write_operation", ARG_ONEOF, 0, NULL, 0, NULL, write_operation_args }, {} };
static const struct command_arg operation_args[] = { { "encoding_offset", ARG_BLOCK, 0, "GET", 0,
                                                         NULL, get_args },
    { "write", ARG_BLOCK, 0, NULL, 0, NULL, write_args }, {} };

/* BITFIELD is read-only if all its operations are GET, apart from any OVERFLOW. */
static unsigned bitfield_key_flags(const struct bytes *argv, int argc)
{
    for (int i = 2; i < argc; i++) {
        int args = bytes_is(argv[i], "get") ? 2 : bytes_is(argv[i], "overflow") ? 1 : argc;
        if (i + args >= argc)
            return KEY_RW | KEY_ACCESS | KEY_UPDATE;
        i += args;
    }
    return KEY_RO | KEY_ACCESS;
}

const struct command bitfield_commands[] = {
    { "bitfield", bitfield_command, -2, CMD_WRITE | CMD_DENYOOM, .key_flags = bitfield_key_flags,
        .keys = KEYS({ KEY_BEGIN_INDEX, KEY_RW | KEY_ACCESS | KEY_UPDATE | KEY_VARIABLE_FLAGS, 1,
            NULL, KEY_FIND_RANGE, 0, 1, 0, 0, 0,
            "This command allows both access and modification of the key" }),
        .group = "bitmap", .since = "3.2.0", .complexity = "O(1) for each operation",
        .summary = "Reads and writes integers of any bit width in a string",
        .args = ARGS(KEY_ARG, { "operation", ARG_ONEOF, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL,
                                  operation_args }) },
    { "bitfield_ro", bitfield_ro, -2, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "bitmap", .since = "6.0.0", .complexity = "O(1) for each operation",
        .summary = "Reads integers of any bit width in a string",
        .args = ARGS(KEY_ARG,
            { "encoding_offset", ARG_BLOCK, ARG_OPTIONAL | ARG_MULTIPLE | ARG_MULTIPLE_TOKEN, "GET",
                0, NULL, get_args }) },
    {}
};
