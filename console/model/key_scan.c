#include "console/model/key_scan.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/poll.h"
#include <stdio.h>
#include <stdlib.h>

enum { STEP = 1000 }; /* keys that a node examines per SCAN: about 0.3 ms */

/* One primary. */
struct key_scan_node {
    struct key_scan *scan;
    struct client_node *connection; /* NULL: it is done */
    int64_t keys, seen;             /* its keys at the start; keys scanned so far */
    redisReply *found;              /* owned; its last answer to SCAN */
    size_t place, unanswered;       /* the next name in it; keys whose expiry isn't known yet */
};

struct key_scan {
    struct key_names *names;
    struct slot_set slots;
    char *pattern, *type; /* owned */
    bool by_expiry;
    struct key_scan_expiry expiry;
    struct key_scan_node *nodes;
    size_t count, running;
    char trouble[200];
    void (*changed)(void *context);
    void *context;
};

static void key_scan_ask(struct key_scan_node *node, const char *cursor);

static void key_scan_set_trouble(struct key_scan *scan, const char *trouble)
{
    text_print(scan->trouble, sizeof scan->trouble, "incomplete: %s", trouble);
}

static void key_scan_end(struct key_scan_node *node, const char *trouble)
{
    client_node_free(node->connection);
    node->connection = NULL;
    node->seen = node->keys;
    node->scan->running--;
    if (trouble != NULL)
        key_scan_set_trouble(node->scan, trouble);
}

/* Takes the next name of a key in the slots. False: there is none. */
static bool key_scan_take_name(struct key_scan_node *node, struct bytes *name)
{
    const redisReply *names = node->found->element[1];
    while (node->place < names->elements)
        if (reply_text(names->element[node->place++], name) &&
            slot_set_has(&node->scan->slots, slot_of_key(*name)))
            return true;
    return false;
}

/* Called when all keys from the last SCAN have been processed. */
static void key_scan_go_on(struct key_scan_node *node)
{
    struct key_scan *scan = node->scan;
    struct bytes cursor;
    if (!reply_text(node->found->element[0], &cursor) || bytes_is(cursor, "0"))
        key_scan_end(node, NULL);
    else if (key_names_count(scan->names) + key_names_unsorted(scan->names) > KEY_SCAN_MAX)
        key_scan_end(node, "there are more than 2 million keys; use a pattern");
    else
        key_scan_ask(node, cursor.data); /* hiredis NUL-terminates strings */
    scan->changed(scan->context);
}

/* The answers come in the order of the names. */
static void key_scan_on_expiry(void *context, struct client_answer *answer)
{
    struct key_scan_node *node = context;
    struct key_scan *scan = node->scan;
    struct bytes name;
    bool named = key_scan_take_name(node, &name);
    if (answer->error != NULL)
        key_scan_set_trouble(scan, answer->error);
    else if (named && answer->reply->type == REDIS_REPLY_INTEGER &&
             answer->reply->integer >= scan->expiry.least &&
             answer->reply->integer <= scan->expiry.most)
        key_names_add(scan->names, name);
    if (--node->unanswered == 0)
        key_scan_go_on(node);
}

static void key_scan_take(struct key_scan_node *node)
{
    struct bytes argv[] = { BYTES("PTTL"), {} };
    node->place = 0;
    while (key_scan_take_name(node, &argv[1])) {
        if (node->scan->by_expiry) {
            client_node_send(node->connection, argv, 2, 0, key_scan_on_expiry, node);
            node->unanswered++;
        } else {
            key_names_add(node->scan->names, argv[1]);
        }
    }
    node->place = 0;
    if (node->unanswered == 0)
        key_scan_go_on(node);
}

static void key_scan_on_answer(void *context, struct client_answer *answer)
{
    struct key_scan_node *node = context;
    struct key_scan *scan = node->scan;
    const redisReply *reply = answer->reply;
    node->seen += STEP;
    if (answer->error == NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements == 2 &&
        reply->element[1]->type == REDIS_REPLY_ARRAY) {
        freeReplyObject(node->found);
        node->found = client_answer_take(answer);
        key_scan_take(node);
        return;
    }
    key_scan_end(
        node, answer->error != NULL ? answer->error : "a node sent an invalid reply to SCAN");
    scan->changed(scan->context);
}

static void key_scan_ask(struct key_scan_node *node, const char *cursor)
{
    const struct key_scan *scan = node->scan;
    bool typed = scan->type[0] != '\0';
    client_node_send_words(node->connection, 0, key_scan_on_answer, node, "SCAN", cursor, "MATCH",
        scan->pattern, "COUNT", "1000", typed ? "TYPE" : NULL, scan->type, NULL);
}

struct key_scan *key_scan_start(struct model *model, struct key_names *names, unsigned database,
    const struct slot_set *slots, const char *pattern, const char *type,
    const struct key_scan_expiry *expiry, void (*changed)(void *context), void *context)
{
    struct key_scan *scan = memory_alloc_zeroed(1, sizeof *scan);
    scan->names = names;
    scan->slots = *slots;
    scan->pattern = memory_copy_text(pattern);
    scan->type = memory_copy_text(type);
    scan->by_expiry = expiry != NULL;
    if (expiry != NULL)
        scan->expiry = *expiry;
    scan->changed = changed;
    scan->context = context;
    scan->nodes = memory_alloc_zeroed(model->node_count + 1, sizeof *scan->nodes);
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica || !slot_set_overlaps(&node->slots, slots))
            continue;
        struct key_scan_node *primary = &scan->nodes[scan->count++];
        primary->scan = scan;
        primary->keys = node->figures.keys;
        primary->connection = client_node_new(model_poll_client(model), &node->address);
        client_node_select(primary->connection, database);
        client_node_name(primary->connection);
        scan->running++;
        key_scan_ask(primary, "0");
    }
    return scan;
}

void key_scan_free(struct key_scan *scan)
{
    if (scan == NULL)
        return;
    for (size_t i = 0; i < scan->count; i++) {
        client_node_free(scan->nodes[i].connection);
        freeReplyObject(scan->nodes[i].found);
    }
    free(scan->nodes);
    free(scan->pattern);
    free(scan->type);
    free(scan);
}

bool key_scan_is_running(const struct key_scan *scan)
{
    return scan != NULL && scan->running > 0;
}

unsigned key_scan_percent(const struct key_scan *scan)
{
    int64_t keys = 0, seen = 0;
    for (size_t i = 0; i < scan->count; i++) {
        const struct key_scan_node *node = &scan->nodes[i];
        keys += node->keys;
        seen += node->seen < node->keys ? node->seen : node->keys;
    }
    return keys > 0 ? (unsigned)(seen * 100 / keys) : 100;
}

const char *key_scan_trouble(const struct key_scan *scan)
{
    return scan != NULL ? scan->trouble : "";
}
