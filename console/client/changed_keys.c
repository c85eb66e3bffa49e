/* slotctl has no built-in knowledge of the primary's commands. The reply to COMMAND gives the
 * positions of the keys in most of them. For the others, COMMAND GETKEYS is sent on a second
 * connection, and the reported offset stays behind the parsed one until the reply arrives. */
#include "console/client/changed_keys.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/resp.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/full_sync.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include <event2/event.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

enum {
    SILENCE_MS = 60000, /* the default of repl-timeout */
    COMMAND_NAME_MAX = 200,
    REQUEST_MAX = 1 << 30, /* bytes of one command in the stream */
};

/* The elements of a command's row in the reply to COMMAND. */
enum { ROW_NAME, ROW_FLAGS = 2, ROW_FIRST, ROW_LAST, ROW_STEP, ROW_SUBCOMMANDS = 9 };

/* A command whose COMMAND GETKEYS reply is still outstanding. */
struct changed_keys_question {
    STAILQ_ENTRY(changed_keys_question) link;
    int64_t offset; /* at which the command begins */
    uint64_t database;
    char name[COMMAND_NAME_MAX];
    /* If the command is a renamed MOVE or COPY, it also writes this key. */
    uint64_t other_database;
    struct buffer other_key; /* owned */
    const char *original;    /* "move" or "copy", whichever fits the arguments */
};

struct changed_keys {
    struct changed_keys_receiver receiver;
    struct client_node *node; /* owned; for questions */
    struct full_sync *sync;   /* owned */
    struct event *timer;      /* owned; for REPLCONF ACK */
    json_t *positions;        /* owned; by "name" or "name|subcommand": [first, last, step] */
    STAILQ_HEAD(, changed_keys_question) questions; /* owned; the oldest first */
    struct buffer input;
    struct resp_reader reader;
    uint64_t database;
    int64_t parsed; /* replication offset; -1: the stream has not begun */
    int64_t wanted, acknowledged;
    bool failed;
};

static void changed_keys_fail(struct changed_keys *feed, const char *error)
{
    if (!feed->failed)
        feed->receiver.fail(feed->receiver.context, error);
    feed->failed = true;
}

__attribute__((format(printf, 2, 3))) static void changed_keys_fail_here(
    struct changed_keys *feed, const char *format, ...)
{
    char where[ADDRESS_TEXT_MAX], what[250];
    struct error error;
    va_list args;
    va_start(args, format);
    vsnprintf(what, sizeof what, format, args);
    va_end(args);
    address_format(where, client_node_address(feed->node));
    error_set(&error, "%.100s: %s", where, what);
    changed_keys_fail(feed, error.text);
}

/* Returns the reply, which the caller frees, or NULL after a failure. */
static redisReply *changed_keys_ask(
    struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    struct error error;
    redisReply *reply = client_node_ask(feed->node, argv, argc, SILENCE_MS, &error);
    if (reply == NULL) {
        changed_keys_fail(feed, error.text);
    } else if (reply_is_error(reply)) {
        changed_keys_fail_here(feed, "%s failed: %.200s", argv[0].data, reply->str);
        freeReplyObject(reply);
        reply = NULL;
    }
    return reply;
}

/* --- where the keys are --- */

static bool changed_keys_are_movable(const redisReply *flags)
{
    struct bytes flag;
    for (size_t i = 0; i < flags->elements; i++)
        if (reply_text(flags->element[i], &flag) && bytes_is(flag, "movablekeys"))
            return true;
    return false;
}

static void changed_keys_read_rows(struct changed_keys *feed, const redisReply *rows, bool nested)
{
    for (size_t i = 0; i < rows->elements; i++) {
        redisReply **row = rows->element[i]->element;
        struct bytes name;
        if (rows->element[i]->elements <= ROW_STEP || !reply_text(row[ROW_NAME], &name))
            continue;
        if (row[ROW_FIRST]->integer > 0 && row[ROW_STEP]->integer > 0 &&
            row[ROW_STEP]->integer <= RESP_ARGS_MAX && !changed_keys_are_movable(row[ROW_FLAGS]))
            json_object_set_new_nocheck(feed->positions, name.data,
                json_pack("[III]", row[ROW_FIRST]->integer, row[ROW_LAST]->integer,
                    row[ROW_STEP]->integer));
        if (!nested && rows->element[i]->elements > ROW_SUBCOMMANDS)
            changed_keys_read_rows(feed, row[ROW_SUBCOMMANDS], true);
    }
}

/* Writes the first `words` words of a command in lower case, as COMMAND names it. */
static void changed_keys_write_name(char *name, const struct bytes *argv, size_t words)
{
    snprintf(name, COMMAND_NAME_MAX, "%.*s%s%.*s", BYTES_SHOWN(argv[0], 90), words > 1 ? "|" : "",
        BYTES_SHOWN(words > 1 ? argv[1] : BYTES(""), 90));
    text_to_lower(name);
}

static void changed_keys_free_question(struct changed_keys_question *question)
{
    buffer_free(&question->other_key);
    free(question);
}

/* The key that a MOVE or COPY with these arguments would write to another database; or NULL. */
static const struct bytes *changed_keys_find_other_key(
    const struct bytes *argv, size_t argc, uint64_t *database)
{
    if (argc == 3)
        return number_parse_unsigned(argv[2], database) ? &argv[1] : NULL;
    const struct bytes *key = NULL;
    for (size_t i = 3; i + 1 < argc; i++)
        if (bytes_is(argv[i], "db") && number_parse_unsigned(argv[i + 1], database))
            key = &argv[2];
    return key;
}

/* COMMAND INFO has the original name of a renamed command. */
static void changed_keys_on_name(void *context, struct client_answer *answer)
{
    struct changed_keys *feed = context;
    const struct changed_keys_question *question = STAILQ_FIRST(&feed->questions);
    const redisReply *rows = answer->reply;
    struct bytes name;
    if (answer->error != NULL)
        changed_keys_fail_here(feed, "slotctl can't tell which command %.60s is: %.150s",
            question->name, answer->error);
    if (!feed->failed && rows->elements > 0 && rows->element[0]->elements > ROW_NAME &&
        reply_text(rows->element[0]->element[ROW_NAME], &name) &&
        bytes_is(name, question->original))
        feed->receiver.key(feed->receiver.context, question->other_database,
            buffer_bytes(&question->other_key), false);
}

static void changed_keys_on_keys(void *context, struct client_answer *answer)
{
    struct changed_keys *feed = context;
    struct changed_keys_question *question = STAILQ_FIRST(&feed->questions);
    struct bytes name;
    STAILQ_REMOVE_HEAD(&feed->questions, link);
    if (answer->error != NULL)
        changed_keys_fail_here(feed, "slotctl can't tell which keys %.60s has changed: %.150s",
            question->name, answer->error);
    for (size_t i = 0; !feed->failed && i < answer->reply->elements; i++)
        if (reply_text(answer->reply->element[i], &name))
            feed->receiver.key(feed->receiver.context, question->database, name, false);
    changed_keys_free_question(question);
}

static void changed_keys_ask_for_keys(
    struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    struct changed_keys_question *question = memory_alloc_zeroed(1, sizeof *question);
    struct bytes *words = memory_alloc((argc + 2) * sizeof *words);
    question->offset = feed->parsed;
    question->database = feed->database;
    changed_keys_write_name(question->name, argv, 1);
    STAILQ_INSERT_TAIL(&feed->questions, question, link);
    words[0] = BYTES("COMMAND");
    const struct bytes *other = changed_keys_find_other_key(argv, argc, &question->other_database);
    if (other != NULL) {
        question->original = argc == 3 ? "move" : "copy";
        buffer_append(&question->other_key, other->data, other->len);
        client_node_send(feed->node, (struct bytes[]){ words[0], BYTES("INFO"), argv[0] }, 3,
            SILENCE_MS, changed_keys_on_name, feed);
    }
    words[1] = BYTES("GETKEYS");
    memcpy(words + 2, argv, argc * sizeof *argv);
    client_node_send(feed->node, words, argc + 2, SILENCE_MS, changed_keys_on_keys, feed);
    free(words);
}

static void changed_keys_report(
    struct changed_keys *feed, const struct bytes *argv, size_t argc, bool deletes)
{
    char name[COMMAND_NAME_MAX];
    json_int_t first, last, step;
    json_t *positions = NULL;
    for (size_t words = 1; words <= 2 && words <= argc && positions == NULL; words++) {
        changed_keys_write_name(name, argv, words);
        positions = json_object_get(feed->positions, name);
    }
    if (json_unpack(positions, "[III]", &first, &last, &step) != 0) {
        changed_keys_ask_for_keys(feed, argv, argc);
        return;
    }
    last += last < 0 ? (json_int_t)argc : 0;
    for (json_int_t i = first; i <= last && i < (json_int_t)argc; i += step)
        feed->receiver.key(feed->receiver.context, feed->database, argv[i], deletes);
}

/* --- commands that affect more than their keys --- */

static void changed_keys_take_select(
    struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    if (argc != 2 || !number_parse_unsigned(argv[1], &feed->database))
        changed_keys_fail_here(feed, "the replication stream has an invalid SELECT");
}

static void changed_keys_take_deletion(
    struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    changed_keys_report(feed, argv, argc, true);
}

static void changed_keys_take_move(struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    uint64_t database;
    changed_keys_report(feed, argv, argc, false);
    if (argc > 2 && number_parse_unsigned(argv[2], &database))
        feed->receiver.key(feed->receiver.context, database, argv[1], false);
}

static void changed_keys_take_copy(struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    uint64_t database = feed->database;
    for (size_t i = 3; i + 1 < argc; i++)
        if (bytes_is(argv[i], "db"))
            number_parse_unsigned(argv[i + 1], &database);
    if (argc > 2)
        feed->receiver.key(feed->receiver.context, database, argv[2], false);
}

/* If STORE is repeated, Redis writes to the last key, but COMMAND GETKEYS may name another. */
static void changed_keys_take_store(
    struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    size_t options = bytes_is(argv[0], "sort") ? 2 : bytes_is(argv[0], "georadius") ? 6 : 5;
    size_t destination = 0;
    for (size_t i = options; i + 1 < argc; i++)
        if (bytes_is(argv[i], "store") || bytes_is(argv[i], "storedist"))
            destination = ++i;
        else if (bytes_is(argv[i], "by") || bytes_is(argv[i], "get"))
            i++;
    if (destination != 0)
        feed->receiver.key(feed->receiver.context, feed->database, argv[destination], false);
}

static void changed_keys_take_flush(
    struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    changed_keys_fail_here(feed,
        "a client ran %.*s on the source, and slotctl doesn't replay that command",
        BYTES_SHOWN(argv[0], 20));
}

static void changed_keys_take_flushdb(
    struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    int64_t only = feed->receiver.only_database;
    if (only < 0 || (uint64_t)only == feed->database)
        changed_keys_take_flush(feed, argv, argc);
}

static void changed_keys_take_function(
    struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    bool flushes = (argc > 1 && bytes_is(argv[1], "flush")) ||
                   (argc == 4 && bytes_is(argv[1], "restore") && bytes_is(argv[3], "flush"));
    bool deletes = argc == 3 && bytes_is(argv[1], "delete");
    if (flushes)
        changed_keys_take_flush(feed, &BYTES("FUNCTION FLUSH"), 1);
    else
        feed->receiver.functions(feed->receiver.context, deletes ? argv[2] : BYTES(""));
}

/* The other subcommands mark the phases of a slot migration. */
static void changed_keys_take_cluster(
    struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    if (argc > 1 && bytes_is(argv[1], "flushslot"))
        changed_keys_take_flush(feed, argv + 1, argc - 1);
}

static const struct {
    const char *name;
    /* NULL: the command changes no key. */
    void (*take)(struct changed_keys *feed, const struct bytes *argv, size_t argc);
} changed_keys_commands[] = {
    { "select", changed_keys_take_select },
    { "del", changed_keys_take_deletion },
    { "unlink", changed_keys_take_deletion },
    { "hdel", changed_keys_take_deletion },
    { "move", changed_keys_take_move },
    { "copy", changed_keys_take_copy },
    { "sort", changed_keys_take_store },
    { "georadius", changed_keys_take_store },
    { "georadiusbymember", changed_keys_take_store },
    { "function", changed_keys_take_function },
    { "flushall", changed_keys_take_flush },
    { "flushdb", changed_keys_take_flushdb },
    { "swapdb", changed_keys_take_flush },
    { "cluster", changed_keys_take_cluster },
    { "trimslots" }, /* Redis 8.4 deletes the keys of slots that another node has now */
    { "multi" },
    { "exec" },
    { "ping" },
    { "replconf" },
    { "publish" },
    { "spublish" },
    { "script" },
};

static void changed_keys_take_command(
    struct changed_keys *feed, const struct bytes *argv, size_t argc)
{
    for (size_t i = 0; i < sizeof changed_keys_commands / sizeof *changed_keys_commands; i++) {
        if (bytes_is(argv[0], changed_keys_commands[i].name)) {
            if (changed_keys_commands[i].take != NULL)
                changed_keys_commands[i].take(feed, argv, argc);
            return;
        }
    }
    changed_keys_report(feed, argv, argc, false);
}

/* --- the stream --- */

static void changed_keys_on_stream(void *context, struct bytes bytes)
{
    struct changed_keys *feed = context;
    size_t done = 0, len;
    if (feed->parsed < 0 &&
        sscanf(full_sync_moment(feed->sync), "%*s %" SCNd64, &feed->parsed) != 1)
        changed_keys_fail_here(feed, "its reply to PSYNC has no replication offset");
    if (feed->input.len + bytes.len > REQUEST_MAX)
        changed_keys_fail_here(feed, "the replication stream has a command of more than 1 GB");
    if (feed->failed)
        return;
    buffer_append(&feed->input, bytes.data, bytes.len);
    while (!feed->failed && done < feed->input.len) {
        enum resp_status status =
            resp_read(&feed->reader, feed->input.data + done, feed->input.len - done, &len);
        if (status == RESP_ERROR)
            changed_keys_fail_here(
                feed, "the replication stream can't be parsed: %s", feed->reader.error);
        if (status != RESP_OK)
            break;
        if (feed->reader.argc > 0)
            changed_keys_take_command(feed, feed->reader.argv, feed->reader.argc);
        done += len;
        feed->parsed += (int64_t)len;
    }
    buffer_consume(&feed->input, done);
}

static void changed_keys_on_end(void *context, const char *error)
{
    changed_keys_fail(context, error);
}

static void changed_keys_on_timer(evutil_socket_t fd, short what, void *context)
{
    struct changed_keys *feed = context;
    full_sync_acknowledge(feed->sync, feed->acknowledged);
}

void changed_keys_acknowledge(struct changed_keys *feed, int64_t offset)
{
    feed->acknowledged = offset;
    full_sync_acknowledge(feed->sync, offset);
}

static bool changed_keys_has_caught_up(void *context)
{
    const struct changed_keys *feed = context;
    const struct changed_keys_question *oldest = STAILQ_FIRST(&feed->questions);
    return feed->failed || (oldest != NULL ? oldest->offset : feed->parsed) >= feed->wanted;
}

/* Returns the primary's replication offset, or -1 after a failure. */
static int64_t changed_keys_ask_offset(struct changed_keys *feed)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("replication") }, info, role;
    int64_t offset = -1;
    redisReply *reply = changed_keys_ask(feed, argv, 2);
    if (reply_text(reply, &info) && reply_field(info, "role", &role) && bytes_is(role, "master"))
        offset = reply_field_number(info, "master_repl_offset", -1);
    if (offset < 0)
        changed_keys_fail_here(feed, "it is a replica, and only a primary has all writes");
    if (reply != NULL)
        freeReplyObject(reply);
    return offset;
}

int64_t changed_keys_catch_up(struct changed_keys *feed)
{
    feed->wanted = changed_keys_ask_offset(feed);
    if (!client_run_until(
            client_node_client(feed->node), changed_keys_has_caught_up, feed, SILENCE_MS))
        changed_keys_fail_here(feed, "the replication stream lags by more than a minute");
    return feed->failed ? -1 : feed->wanted;
}

struct changed_keys *changed_keys_start(struct client *client, const struct address *address,
    const struct changed_keys_receiver *receiver)
{
    struct changed_keys *feed = memory_alloc_zeroed(1, sizeof *feed);
    struct bytes command = BYTES("COMMAND");
    feed->receiver = *receiver;
    feed->node = client_node_new(client, address);
    feed->positions = json_object();
    feed->parsed = -1;
    feed->reader.bulk_max = REQUEST_MAX;
    feed->timer = event_new(client_base(client), -1, EV_PERSIST, changed_keys_on_timer, feed);
    STAILQ_INIT(&feed->questions);
    redisReply *rows = changed_keys_ask(feed, &command, 1);
    if (rows != NULL) {
        changed_keys_read_rows(feed, rows, false);
        freeReplyObject(rows);
    }
    if (!feed->failed && changed_keys_ask_offset(feed) >= 0) {
        feed->sync = full_sync_start(client, address, SILENCE_MS,
            &(struct full_sync_receiver){
                .stream = changed_keys_on_stream, .done = changed_keys_on_end, .context = feed });
        event_add(feed->timer, &(struct timeval){ .tv_sec = 1 });
        client_run_until(client, changed_keys_has_caught_up, feed, -1);
    }
    if (!feed->failed)
        return feed;
    changed_keys_free(feed);
    return NULL;
}

void changed_keys_free(struct changed_keys *feed)
{
    struct changed_keys_question *question;
    if (feed == NULL)
        return;
    while ((question = STAILQ_FIRST(&feed->questions)) != NULL) {
        STAILQ_REMOVE_HEAD(&feed->questions, link);
        changed_keys_free_question(question);
    }
    event_free(feed->timer);
    full_sync_free(feed->sync);
    client_node_free(feed->node);
    json_decref(feed->positions);
    buffer_free(&feed->input);
    resp_reader_free(&feed->reader);
    free(feed);
}
