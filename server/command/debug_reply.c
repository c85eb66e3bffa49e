/* DEBUG subcommands for tests of clients: replies of every type, errors, lines in the log, pattern
 * matching. */
#include "server/command/debug.h"

#include "common/glob.h"
#include "server/sys/log.h"

#include "common/memory.h"
#include "common/random.h"
#include <stdlib.h>

/* ---- PROTOCOL ---- */

static void debug_protocol_string(struct reply *reply)
{
    reply_bulk_text(reply, "Hello World");
}

static void debug_protocol_integer(struct reply *reply)
{
    reply_integer(reply, 12345);
}

static void debug_protocol_double(struct reply *reply)
{
    reply_double(reply, 3.141);
}

static void debug_protocol_bignum(struct reply *reply)
{
    static const char digits[] = "1234567999999999999999999999999999999";
    if (reply->protocol == 2)
        reply_bulk_text(reply, digits);
    else
        reply_raw(reply, BYTES("(1234567999999999999999999999999999999\r\n"));
}

static void debug_protocol_null(struct reply *reply)
{
    reply_null(reply);
}

static void debug_protocol_three_numbers(struct reply *reply)
{
    for (int i = 0; i < 3; i++)
        reply_integer(reply, i);
}

static void debug_protocol_array(struct reply *reply)
{
    reply_array(reply, 3);
    debug_protocol_three_numbers(reply);
}

static void debug_protocol_set(struct reply *reply)
{
    reply_set(reply, 3);
    debug_protocol_three_numbers(reply);
}

static void debug_protocol_map(struct reply *reply)
{
    reply_map(reply, 3);
    for (int i = 0; i < 3; i++) {
        reply_integer(reply, i);
        reply_bool(reply, i == 1);
    }
}

/* Replies with an error in RESP2, for types that only RESP3 has. */
static bool debug_protocol_has_resp3(struct reply *reply)
{
    if (reply->protocol == 2)
        reply_error(reply, "RESP2 is not supported by this command");
    return reply->protocol != 2;
}

static void debug_protocol_attribute(struct reply *reply)
{
    if (reply->protocol != 2) {
        reply_raw(reply, BYTES("|1\r\n"));
        reply_bulk_text(reply, "key-popularity");
        reply_array(reply, 2);
        reply_bulk_text(reply, "key:123");
        reply_integer(reply, 90);
    }
    reply_bulk_text(reply, "Some real reply following the attribute");
}

static void debug_protocol_push(struct reply *reply)
{
    if (!debug_protocol_has_resp3(reply))
        return;
    reply_push(reply, 2);
    reply_bulk_text(reply, "server-cpu-usage");
    reply_integer(reply, 42);
}

static void debug_protocol_verbatim(struct reply *reply)
{
    reply_verbatim(reply, "txt", BYTES("This is a verbatim\nstring"));
}

static void debug_protocol_true(struct reply *reply)
{
    reply_bool(reply, true);
}

static void debug_protocol_false(struct reply *reply)
{
    reply_bool(reply, false);
}

static const struct {
    const char *name;
    void (*say)(struct reply *reply);
} debug_protocol_types[] = {
    { "string", debug_protocol_string },
    { "integer", debug_protocol_integer },
    { "double", debug_protocol_double },
    { "null", debug_protocol_null },
    { "array", debug_protocol_array },
    { "set", debug_protocol_set },
    { "map", debug_protocol_map },
    { "attrib", debug_protocol_attribute },
    { "push", debug_protocol_push },
    { "verbatim", debug_protocol_verbatim },
    { "true", debug_protocol_true },
    { "false", debug_protocol_false },
    { "bignum", debug_protocol_bignum },
};

/* DEBUG PROTOCOL kind */
static void debug_protocol(struct call *call)
{
    for (size_t i = 0; i < sizeof(debug_protocol_types) / sizeof(*debug_protocol_types); i++) {
        if (bytes_is(call->argv[2], debug_protocol_types[i].name)) {
            debug_protocol_types[i].say(call->reply);
            return;
        }
    }
    reply_error(call->reply, "Wrong protocol type name. Please use one of the following: "
                             "string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|"
                             "true|false");
}

/* ---- Errors, log, patterns ---- */

/* DEBUG ERROR text: replies with the text as it is, without "ERR " before it. Line ends become
 * spaces. */
static void debug_error(struct call *call)
{
    struct bytes text = call->argv[2];
    char *line = memory_copy(text.data, text.len);
    for (size_t i = 0; i < text.len; i++)
        if (line[i] == '\r' || line[i] == '\n')
            line[i] = ' ';
    struct buffer resp = {};
    buffer_append_char(&resp, '-');
    buffer_append(&resp, line, text.len);
    buffer_append_text(&resp, "\r\n");
    reply_raw(call->reply, buffer_bytes(&resp));
    buffer_free(&resp);
    free(line);
}

/* DEBUG LOG text */
static void debug_log(struct call *call)
{
    enum { SHOWN = 1024 };
    struct bytes text = call->argv[2];
    log_write(LOG_WARNING, "DEBUG LOG: %.*s", BYTES_SHOWN(text, SHOWN));
    reply_ok(call->reply);
}

/* DEBUG STRINGMATCH-TEST: matches random patterns against random strings, to check that matching
 * terminates. */
static void debug_stringmatch_test(struct call *call)
{
    enum { ROUNDS = 20000, LENGTH = 32 };
    static const char characters[] = "ab*?[]^-\\c";
    for (int round = 0; round < ROUNDS; round++) {
        char texts[2][LENGTH];
        size_t lens[2];
        for (int i = 0; i < 2; i++) {
            lens[i] = random_below(LENGTH);
            for (size_t at = 0; at < lens[i]; at++)
                texts[i][at] = characters[random_below(sizeof(characters) - 1)];
        }
        glob_matches(
            (struct bytes){ texts[0], lens[0] }, (struct bytes){ texts[1], lens[1] }, round & 1);
    }
    reply_simple(call->reply, "Apparently Redis did not crash: test passed");
}

/* DEBUG STRINGMATCH-LEN length pattern: replies 1 if the pattern matches a text of that many 'a's,
 * else 0. */
static void debug_stringmatch_len(struct call *call)
{
    enum { LENGTH_MAX = 1024 * 1024 };
    int64_t len;
    if (!call_integer(call, 2, &len))
        return;
    if (len < 0 || len > LENGTH_MAX) {
        reply_error(call->reply, "value is out of range, must be between 0 and 1048576");
        return;
    }
    char *text = memory_alloc((size_t)len + 1);
    memset(text, 'a', (size_t)len);
    reply_integer(
        call->reply, glob_matches(call->argv[3], (struct bytes){ text, (size_t)len }, false));
    free(text);
}

const struct debug_subcommand debug_reply_subcommands[] = {
    { "protocol", debug_protocol, 3, 3, "PROTOCOL <type>",
        "    Replies with an example of a type: string, integer, double, bignum, null, array, set, "
        "map, "
        "attrib, push, verbatim, true, false." },
    { "error", debug_error, 3, 3, "ERROR <string>", "    Replies with this error." },
    { "log", debug_log, 3, 3, "LOG <message>", "    Writes the message to the log." },
    { "stringmatch-test", debug_stringmatch_test, 2, 2, "STRINGMATCH-TEST",
        "    Matches random patterns against random strings." },
    { "stringmatch-len", debug_stringmatch_len, 4, 4, "STRINGMATCH-LEN <length> <pattern>",
        "    Checks whether a string of that many 'a's matches the pattern." },
    {},
};
