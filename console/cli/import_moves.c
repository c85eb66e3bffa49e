/* Notices that keys have moved within the source while it was scanned. A key that moves from a node
 * that hasn't been scanned yet to one that has is listed by neither, and causes no redirect.
 *
 * So each primary is asked about itself before and after a scan. Its slots show a finished move of
 * which the others haven't heard yet, its epoch shows a slot that has left and returned, and its
 * statistics show keys that have moved in a slot that is still open or was rolled back. */
#include "console/cli/import.h"

#include "console/cli/cli_migrations.h"
#include "console/client/reply.h"
#include "console/model/hidden_keys.h"
#include "console/model/node.h"
#include "console/model/view.h"
#include <stdio.h>

static bool import_is_source(const struct import *import, const struct node_id *id)
{
    for (size_t i = 0; i < import->source_count; i++)
        if (node_id_equal(&import->ids[i], id))
            return true;
    return false;
}

/* Appends what a move would change. Returns false if keys may be moving unnoticed. With --follow,
 * the replication streams name the keys that MIGRATE moves. */
static bool import_describe_primary(struct import *import, size_t index, struct buffer *out)
{
    struct client_node *node = cli_connection(&import->reader, &import->sources[index]);
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("NODES") }, text;
    struct model_view view;
    struct error error;
    int64_t migrations = import->follow ? 0 : cli_migrations_count(node, 0);
    redisReply *reply = client_node_ask(node, argv, 2, 0, &error);
    bool read =
        !reply_is_error(reply) && reply_text(reply, &text) && model_view_parse(text, &view, &error);
    freeReplyObject(reply);
    if (!read)
        return false;
    const struct model_view_node *own = model_view_own(&view);
    buffer_printf(out, "\n%s %llu %lld", own->id.text, (unsigned long long)own->config_epoch,
        (long long)migrations);
    for (size_t i = 0; i < own->range_count; i++)
        buffer_printf(out, " %u-%u", own->ranges[i].first, own->ranges[i].last);
    bool noticed = true;
    for (size_t i = 0; i < view.move_count && !import->follow; i++)
        noticed &= migrations >= 0 &&
                   (view.moves[i].importing || import_is_source(import, &view.moves[i].peer));
    model_view_free(&view);
    return noticed;
}

bool import_look_at_moves(struct import *import)
{
    struct buffer now = {};
    bool noticed = true;
    for (size_t i = 0; i < import->source_count && import->owners.len > 0; i++)
        noticed &= import_describe_primary(import, i, &now);
    bool same = bytes_equal(buffer_bytes(&now), buffer_bytes(&import->primaries));
    buffer_free(&import->primaries);
    import->primaries = now;
    return !same || !noticed;
}

enum { COUNT_TRIES = 3 };

/* Returns the reply, which the caller frees. Sets *failed if it says nothing about the node. */
static redisReply *import_ask_for_count(
    struct client_node *connection, const struct bytes *argv, size_t argc, bool *failed)
{
    struct error error;
    redisReply *reply = client_node_ask(connection, argv, argc, 0, &error);
    *failed |= reply_is_temporary(reply);
    return reply;
}

/* Returns -1 if a request has failed temporarily. The transaction keeps other clients' writes
 * out. */
static int64_t import_count_hidden_at(struct client_node *connection)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("server") }, info, version;
    struct model_node node = {};
    struct hidden_keys hidden;
    bool failed = false;
    redisReply *reply = import_ask_for_count(connection, argv, 2, &failed);
    if (reply_text(reply, &info) && reply_field(info, "redis_version", &version))
        snprintf(node.figures.version, sizeof node.figures.version, "redis %.*s",
            BYTES_SHOWN(version, 16));
    freeReplyObject(reply);
    if (!model_node_may_hide_keys(&node))
        return failed ? -1 : 0;
    freeReplyObject(import_ask_for_count(connection, &BYTES("MULTI"), 1, &failed));
    for (unsigned i = 0; i < HIDDEN_KEYS_REQUESTS; i++)
        freeReplyObject(import_ask_for_count(
            connection, hidden_keys_requests[i].argv, hidden_keys_requests[i].argc, &failed));
    reply = import_ask_for_count(connection, &BYTES("EXEC"), 1, &failed);
    failed |= reply_is_error(reply) && strstr(reply->str, "BUSY") != NULL; /* in EXECABORT */
    for (unsigned i = 0;
        reply != NULL && reply->elements == HIDDEN_KEYS_REQUESTS && i < reply->elements; i++)
        hidden_keys_take(&hidden, i, reply->element[i], &node);
    freeReplyObject(reply);
    return failed ? -1 : node.hidden_keys;
}

void import_note_hidden_keys(struct import *import, size_t source)
{
    if (import->owners.len > 0)
        import->has_hidden |=
            import_count_hidden_at(cli_connection(&import->reader, &import->sources[source])) > 0;
}

int64_t import_count_hidden_keys(struct import *import)
{
    int64_t keys = 0;
    for (size_t i = 0; i < import->source_count && import->owners.len > 0; i++) {
        int64_t own = -1;
        for (int tries = 0; tries < COUNT_TRIES && own < 0; tries++)
            own = import_count_hidden_at(cli_connection(&import->reader, &import->sources[i]));
        if (own < 0)
            import_keep_failure(import,
                "a primary of the source is busy or doesn't answer, so slotctl can't tell whether "
                "it has keys in slots that it doesn't own");
        else
            keys += own;
    }
    import->has_hidden |= keys > 0;
    return keys;
}
