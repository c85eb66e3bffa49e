/* node_same_data: reads the value and the expiry of each key from both nodes, in pipelines. */
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/value.h"
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

enum { BATCH = 500 };

static bool node_data_replies_equal(const redisReply *a, const redisReply *b)
{
    if (a == NULL || b == NULL || a->type != b->type)
        return false;
    if (a->type == REDIS_REPLY_INTEGER)
        return a->integer == b->integer;
    return a->len == b->len && (a->len == 0 || memcmp(a->str, b->str, a->len) == 0);
}

static void node_data_queue_key(struct client *client, const redisReply *key)
{
    client_queue(client, "GET %b", key->str, key->len);
    client_queue(client, "PEXPIRETIME %b", key->str, key->len);
}

/* Whether this reply to GET says that the value is not a string. */
static bool node_data_is_collection(const redisReply *reply)
{
    return reply != NULL && reply->type == REDIS_REPLY_ERROR &&
           strncmp(reply->str, "WRONGTYPE", 9) == 0;
}

static bool node_data_compare_batch(
    struct client *a, struct client *b, redisReply **keys, size_t count)
{
    bool same = true;
    bool *collections = calloc(count, sizeof(*collections));
    for (size_t i = 0; i < count; i++) {
        node_data_queue_key(a, keys[i]);
        node_data_queue_key(b, keys[i]);
    }
    for (size_t i = 0; i < 2 * count; i++) {
        redisReply *left = client_next_reply(a), *right = client_next_reply(b);
        if (!node_data_replies_equal(left, right) && same) {
            cr_log_warn(
                "key %s differs: %s and %s", keys[i / 2]->str, reply_text(left), reply_text(right));
            same = false;
        }
        collections[i / 2] |= node_data_is_collection(left);
        if (left != NULL)
            freeReplyObject(left);
        if (right != NULL)
            freeReplyObject(right);
    }
    for (size_t i = 0; i < count && same; i++)
        if (collections[i])
            same = value_equal(a, keys[i]->str, keys[i]->len, b, keys[i]->str, keys[i]->len);
    free(collections);
    return same;
}

bool node_same_data(struct node *a, struct node *b)
{
    struct client *left = client_open(node_port(a)), *right = client_open(node_port(b));
    client_try(left, "READONLY");
    client_try(right, "READONLY");
    redisReply *keys = client_command_kept(left, "KEYS *");
    int64_t count = client_integer(right, "DBSIZE");
    cr_assert_not_null(keys);
    bool same = (int64_t)keys->elements == count;
    if (!same)
        cr_log_warn("%zu keys in %s, %lld in %s", keys->elements, node_address(a), (long long)count,
            node_address(b));
    for (size_t at = 0; same && at < keys->elements; at += BATCH) {
        size_t left_over = keys->elements - at;
        same = node_data_compare_batch(
            left, right, keys->element + at, left_over < BATCH ? left_over : BATCH);
    }
    client_close(left);
    client_close(right);
    return same;
}
