/* The node answers PSYNC with "+FULLRESYNC ID OFFSET" and, when its snapshot begins, with one of
 * two lines before the file: "$LENGTH", or "$EOF:" and a mark of 40 characters, which is repeated
 * after the file. While it isn't ready it sends empty lines. */
#include "console/client/full_sync.h"

#include "common/memory.h"
#include "common/number.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include <stdio.h>
#include <stdlib.h>

enum { MARK_LEN = 40, LINE_MAX_LEN = 300, MOMENT_MAX = 80 };

enum full_sync_state { SYNC_LINES, SYNC_LENGTH, SYNC_MARK, SYNC_STREAM, SYNC_ENDED };

struct full_sync {
    struct client_node *node;
    struct full_sync_receiver receiver;
    enum full_sync_state state;
    int64_t silence_ms;
    char line[LINE_MAX_LEN]; /* the start of a line */
    size_t line_len;
    char moment[MOMENT_MAX];
    uint64_t left; /* bytes of the file, in SYNC_LENGTH */
    char mark[MARK_LEN];
    char last[MARK_LEN]; /* in SYNC_MARK: received and not passed on, as they may be the mark */
    size_t last_len;
};

static void full_sync_end(struct full_sync *sync, const char *error)
{
    client_node_free(sync->node);
    sync->node = NULL;
    sync->state = SYNC_ENDED;
    sync->receiver.done(sync->receiver.context, error);
}

static void full_sync_fail(struct full_sync *sync, const char *what, struct bytes text)
{
    char where[ADDRESS_TEXT_MAX];
    struct error error;
    address_format(where, client_node_address(sync->node));
    error_set(&error, "%s: %s%.*s", where, what, BYTES_SHOWN(text, 250));
    full_sync_end(sync, error.text);
}

/* False: the copy has ended. */
static bool full_sync_hand_on(struct full_sync *sync, struct bytes bytes)
{
    struct error error;
    if (bytes.len == 0 || sync->receiver.take == NULL ||
        sync->receiver.take(sync->receiver.context, bytes, &error))
        return true;
    full_sync_end(sync, error.text);
    return false;
}

/* --- lines before the file --- */

static void full_sync_take_line(struct full_sync *sync, struct bytes line)
{
    if (line.len > 0 && line.data[line.len - 1] == '\r')
        line.len--;
    struct bytes rest = { line.data + 1, line.len > 0 ? line.len - 1 : 0 };
    if (line.len == 0)
        return;
    if (bytes_start_with(line, BYTES("+FULLRESYNC "))) {
        snprintf(sync->moment, sizeof sync->moment, "%.*s", (int)line.len - 12, line.data + 12);
    } else if (bytes_start_with(line, BYTES("$EOF:")) && line.len == 5 + MARK_LEN) {
        memcpy(sync->mark, line.data + 5, MARK_LEN);
        sync->state = SYNC_MARK;
    } else if (line.data[0] == '$' && number_parse_unsigned(rest, &sync->left) && sync->left > 0) {
        sync->state = SYNC_LENGTH;
    } else {
        bool refused = line.data[0] == '-';
        full_sync_fail(sync, refused ? "it refused a full sync: " : "unexpected reply to PSYNC: ",
            refused ? rest : line);
    }
}

static struct bytes full_sync_take_text(struct full_sync *sync, struct bytes bytes)
{
    const char *newline = memchr(bytes.data, '\n', bytes.len);
    size_t len = newline != NULL ? (size_t)(newline - bytes.data) : bytes.len;
    if (sync->line_len + len > sizeof sync->line) {
        full_sync_fail(sync, "unexpected reply to PSYNC: ", bytes);
        return bytes;
    }
    memcpy(sync->line + sync->line_len, bytes.data, len);
    sync->line_len += len;
    if (newline != NULL) {
        struct bytes line = { sync->line, sync->line_len };
        sync->line_len = 0;
        len++;
        full_sync_take_line(sync, line);
    }
    return (struct bytes){ bytes.data + len, bytes.len - len };
}

/* --- the file --- */

static void full_sync_end_file(struct full_sync *sync, struct bytes behind)
{
    if (sync->receiver.stream == NULL) {
        full_sync_end(sync, NULL);
        return;
    }
    sync->state = SYNC_STREAM;
    full_sync_acknowledge(sync, 0);
    sync->receiver.stream(sync->receiver.context, behind);
}

static void full_sync_take_counted(struct full_sync *sync, struct bytes bytes)
{
    size_t len = bytes.len < sync->left ? bytes.len : (size_t)sync->left;
    sync->left -= len;
    if (full_sync_hand_on(sync, (struct bytes){ bytes.data, len }) && sync->left == 0)
        full_sync_end_file(sync, (struct bytes){ bytes.data + len, bytes.len - len });
}

/* Nothing follows the mark, because the node waits for an answer. */
static void full_sync_take_marked(struct full_sync *sync, struct bytes bytes)
{
    size_t ready = sync->last_len + bytes.len;
    ready = ready > MARK_LEN ? ready - MARK_LEN : 0; /* bytes that can't be part of the mark */
    size_t old = ready < sync->last_len ? ready : sync->last_len;
    struct bytes now = { bytes.data, ready - old };
    if (!full_sync_hand_on(sync, (struct bytes){ sync->last, old }) ||
        !full_sync_hand_on(sync, now))
        return;
    sync->last_len -= old;
    memmove(sync->last, sync->last + old, sync->last_len);
    memcpy(sync->last + sync->last_len, bytes.data + now.len, bytes.len - now.len);
    sync->last_len += bytes.len - now.len;
    if (sync->last_len == MARK_LEN && memcmp(sync->last, sync->mark, MARK_LEN) == 0)
        full_sync_end_file(sync, BYTES(""));
}

static void full_sync_on_bytes(void *context, struct bytes bytes)
{
    struct full_sync *sync = context;
    while (sync->state == SYNC_LINES && bytes.len > 0)
        bytes = full_sync_take_text(sync, bytes);
    if (sync->state == SYNC_LENGTH && bytes.len > 0)
        full_sync_take_counted(sync, bytes);
    else if (sync->state == SYNC_MARK && bytes.len > 0)
        full_sync_take_marked(sync, bytes);
    else if (sync->state == SYNC_STREAM)
        sync->receiver.stream(sync->receiver.context, bytes);
}

/* --- asking for it --- */

static void full_sync_on_lost(void *context, struct client_answer *answer)
{
    full_sync_end(context, answer->error);
}

static void full_sync_on_prepared(void *context, struct client_answer *answer)
{
    struct full_sync *sync = context;
    struct bytes psync[] = { BYTES("PSYNC"), BYTES("?"), BYTES("-1") };
    if (answer->result != CLIENT_ANSWERED)
        full_sync_end(sync, answer->error);
    else
        client_node_stream(
            sync->node, psync, 3, sync->silence_ms, full_sync_on_bytes, full_sync_on_lost, sync);
}

struct full_sync *full_sync_start(struct client *client, const struct address *address,
    int64_t silence_ms, const struct full_sync_receiver *receiver)
{
    struct full_sync *sync = memory_alloc_zeroed(1, sizeof *sync);
    sync->receiver = *receiver;
    sync->silence_ms = silence_ms;
    sync->node = client_node_new(client, address);
    /* The answers may be errors: not every server knows every word. The version makes Valkey use
     * its newest format; in an older one it can't save hashes with fields that expire. */
    client_node_send_words(sync->node, 0, NULL, NULL, "REPLCONF", "version", "255.0.0", NULL);
    client_node_send_words(sync->node, 0, NULL, NULL, "REPLCONF", "capa", "eof", NULL);
    /* Only the part that the receiver wants: an empty file, or no stream. */
    bool streams = receiver->stream != NULL;
    client_node_send_words(sync->node, 0, full_sync_on_prepared, sync, "REPLCONF",
        streams ? "rdb-filter-only" : "rdb-only", streams ? "" : "1", NULL);
    return sync;
}

void full_sync_free(struct full_sync *sync)
{
    if (sync != NULL) {
        client_node_free(sync->node);
        free(sync);
    }
}

void full_sync_acknowledge(struct full_sync *sync, int64_t offset)
{
    char text[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("REPLCONF"), BYTES("ACK"),
        { text, number_format(text, offset) } };
    if (sync->state == SYNC_STREAM)
        client_node_tell(sync->node, argv, 3);
}

const char *full_sync_moment(const struct full_sync *sync)
{
    return sync->moment;
}
