/* Compares the replies to COMMAND INFO, COMMAND DOCS and COMMAND GETKEYSANDFLAGS for each command
 * that both redis-server and the server under test have, in RESP2 and RESP3. Summaries,
 * complexities and the texts of histories may differ; everything else must be equal, except what
 * `known_differences` lists. */
#include "common/buffer.h"
#include "tests/support/choice.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <stdlib.h>
#include <string.h>

TestSuite(commands, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

/* Intentional differences: the command, the part that differs, and the reason. */
static const struct {
    const char *name, *part, *reason;
} known_differences[] = {
    { "zrank", "arity", "the option WITHSCORE of Redis 7.2" },
    { "zrank", "arguments", "the option WITHSCORE of Redis 7.2" },
    { "zrank", "history", "the option WITHSCORE of Redis 7.2" },
    { "zrevrank", "arity", "the option WITHSCORE of Redis 7.2" },
    { "zrevrank", "arguments", "the option WITHSCORE of Redis 7.2" },
    { "zrevrank", "history", "the option WITHSCORE of Redis 7.2" },
    { "zrank", "keys", "with the option WITHSCORE of Redis 7.2 one more word is allowed" },
    { "zrevrank", "keys", "with the option WITHSCORE of Redis 7.2 one more word is allowed" },
    { "blpop", "flags", "scripts may call it, as in Redis 7.2" },
    { "brpop", "flags", "scripts may call it, as in Redis 7.2" },
    { "blmove", "flags", "scripts may call it, as in Redis 7.2" },
    { "brpoplpush", "flags", "scripts may call it, as in Redis 7.2" },
    { "bzpopmin", "flags", "scripts may call it, as in Redis 7.2" },
    { "bzpopmax", "flags", "scripts may call it, as in Redis 7.2" },
    { "wait", "flags", "scripts may call it, as in Redis 7.2" },
    { "wait", "categories", "it is in @blocking, as in Valkey" },
    { "cluster|setslot", "arguments", "the option TIMEOUT of Valkey 8" },
    { "hscan", "arguments", "the option NOVALUES of Redis 7.4" },
    { "zscan", "arguments", "the option NOSCORES of Valkey 8.1" },
    { "set", "arguments", "the conditions of Redis 8.4" },
    { "set", "history", "the conditions of Redis 8.4" },
    { "bgsave", "arguments", "the option CANCEL of Valkey 8.1" },
    { "bgsave", "history", "the option CANCEL of Valkey 8.1" },
    { "shutdown", "arguments", "the options SAFE and FAILOVER of Valkey 9" },
    { "shutdown", "history", "the options SAFE and FAILOVER of Valkey 9" },
    { "bitop", "arguments", "the operations of Redis 8.2" },
    { "bitop", "history", "the operations of Redis 8.2" },
    { "geosearch", "arguments", "the option BYPOLYGON of Valkey 9" },
    { "geosearch", "history", "the option BYPOLYGON of Valkey 9" },
    { "geosearchstore", "arguments", "the option BYPOLYGON of Valkey 9" },
    { "geosearchstore", "history", "the option BYPOLYGON of Valkey 9" },
    { "xadd", "arguments", "the options of Redis 8" },
    { "xadd", "history", "the options of Redis 8" },
    { "xtrim", "arguments", "the options of Redis 8" },
    { "xtrim", "history", "the options of Redis 8" },
    { "xreadgroup", "arguments", "the option CLAIM of Redis 8.4" },
    { "xreadgroup", "history", "the option CLAIM of Redis 8.4" },
    { "migrate", "keys",
        "the option KEYS without an empty key before it is an error of MIGRATE itself" },
    { "client|kill", "arguments", "the filters of Valkey 9" },
    { "client|kill", "history", "the filters of Valkey 9" },
    { "client|list", "arguments", "the filters of Valkey 9" },
    { "client|list", "history", "the filters of Valkey 9" },
    { "pfmerge", "keys", "without sources it has one key, which decides where it goes" },
    { "pubsub|help", "categories", "it is in @pubsub, as all of PUBSUB" },
};

static bool is_known_difference(const char *name, const char *part)
{
    for (size_t i = 0; i < sizeof(known_differences) / sizeof(*known_differences); i++)
        if (strcasecmp(known_differences[i].name, name) == 0 &&
            strcmp(known_differences[i].part, part) == 0)
            return true;
    return false;
}

static const char *reply_text_or_nothing(const redisReply *reply)
{
    return reply ? reply_text(reply) : "(nothing)";
}

static void compare(
    const char *name, const char *part, const redisReply *expected, const redisReply *got)
{
    const char *left = reply_text_or_nothing(expected), *right = reply_text_or_nothing(got);
    if (expected && got && expected->type != got->type)
        right = scratch_printf("%s, of another type", right);
    if (strcmp(left, right) != 0 && !is_known_difference(name, part))
        cr_expect(false, "%s, %s: redis-server says %s, the server under test %s", name, part, left,
            right);
}

static int order_by_text(const void *a, const void *b)
{
    const redisReply *const *left = a, *const *right = b;
    return strcmp(reply_text_or_nothing(*left), reply_text_or_nothing(*right));
}

static void compare_unordered(
    const char *name, const char *part, redisReply *expected, redisReply *got)
{
    qsort(expected->element, expected->elements, sizeof(*expected->element), order_by_text);
    qsort(got->element, got->elements, sizeof(*got->element), order_by_text);
    compare(name, part, expected, got);
}

/* ---- COMMAND INFO ---- */

static redisReply *info_named(redisReply *list, const char *name)
{
    for (size_t i = 0; i < list->elements; i++)
        if (strcmp(list->element[i]->element[0]->str, name) == 0)
            return list->element[i];
    return NULL;
}

static void compare_info(redisReply *expected, redisReply *got)
{
    static const char *const parts[] = { "name", "arity", "flags", "first key", "last key", "step",
        "categories", "tips", "key specifications" };
    enum { FLAGS = 2, CATEGORIES = 6, SUBCOMMANDS = 9, FIELDS };
    const char *name = expected->element[0]->str;
    cr_assert(expected->elements == FIELDS && got->elements == FIELDS, "%s: %zu and %zu fields",
        name, expected->elements, got->elements);
    for (size_t i = 0; i < SUBCOMMANDS; i++) {
        redisReply *left = expected->element[i], *right = got->element[i];
        if (i == FLAGS || i == CATEGORIES)
            compare_unordered(name, parts[i], left, right);
        else
            compare(name, parts[i], left, right);
    }
    redisReply *subcommands = expected->element[SUBCOMMANDS];
    for (size_t i = 0; i < subcommands->elements; i++) {
        redisReply *left = subcommands->element[i];
        redisReply *right = info_named(got->element[SUBCOMMANDS], left->element[0]->str);
        if (right) /* tests/tool/command-table reports missing ones */
            compare_info(left, right);
    }
}

/* ---- COMMAND DOCS ---- */

/* The value of a name in a map, which is an array of names and values here, also in RESP3. */
static redisReply *value_of(redisReply *map, const char *name)
{
    for (size_t i = 0; map && i + 1 < map->elements; i += 2)
        if (strcmp(map->element[i]->str, name) == 0)
            return map->element[i + 1];
    return NULL;
}

static const char *versions_of(const redisReply *history)
{
    struct buffer text = {};
    for (size_t i = 0; history && i < history->elements; i++)
        buffer_printf(&text, "%s ", history->element[i]->element[0]->str);
    buffer_terminate(&text);
    const char *copy = scratch_printf("%s", text.data);
    buffer_free(&text);
    return copy;
}

static void compare_docs(const char *name, redisReply *expected, redisReply *got)
{
    static const char *const parts[] = { "since", "group", "module", "doc_flags",
        "deprecated_since", "replaced_by", "arguments" };
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++)
        compare(name, parts[i], value_of(expected, parts[i]), value_of(got, parts[i]));
    cr_expect(value_of(got, "summary") != NULL, "%s has no summary", name);
    cr_expect(!value_of(expected, "complexity") || value_of(got, "complexity"),
        "%s has no complexity", name);
    const char *left = versions_of(value_of(expected, "history"));
    const char *right = versions_of(value_of(got, "history"));
    cr_expect(strcmp(left, right) == 0 || is_known_difference(name, "history"),
        "%s: the versions of its history are %s, of the server under test's %s", name, left, right);
    redisReply *subcommands = value_of(expected, "subcommands");
    for (size_t i = 0; subcommands && i + 1 < subcommands->elements; i += 2) {
        const char *sub = subcommands->element[i]->str;
        redisReply *other = value_of(value_of(got, "subcommands"), sub);
        if (other)
            compare_docs(sub, subcommands->element[i + 1], other);
    }
}

/* Reads a reply. hiredis can read only nine levels of nested arrays, and COMMAND DOCS has more. */
static redisReply *parse(const char **at)
{
    redisReply *reply = calloc(1, sizeof(*reply));
    char kind = **at;
    long long number = atoll(*at + 1);
    const char *line = *at + 1, *end = strstr(line, "\r\n");
    *at = end + 2;
    if (kind == '*' || kind == '%' || kind == '~') {
        reply->type = REDIS_REPLY_ARRAY;
        reply->elements = (size_t)(kind == '%' ? 2 * number : number);
        reply->element = calloc(reply->elements + 1, sizeof(*reply->element));
        for (size_t i = 0; i < reply->elements; i++)
            reply->element[i] = parse(at);
        return reply;
    }
    if (kind == ':') {
        reply->type = REDIS_REPLY_INTEGER;
        reply->integer = number;
        return reply;
    }
    reply->type = kind == '-' ? REDIS_REPLY_ERROR : REDIS_REPLY_STRING;
    reply->len = (size_t)(end - line);
    if (kind == '$') {
        line = *at;
        reply->len = (size_t)number;
        *at += number + 2;
    }
    reply->str = calloc(1, reply->len + 1);
    memcpy(reply->str, line, reply->len);
    return reply;
}

static redisReply *ask_docs(struct raw *raw, const char *name)
{
    raw_send_text(raw, scratch_printf("COMMAND DOCS %s\r\n", name));
    struct bytes bytes = raw_read_reply(raw, 10000);
    cr_assert_gt(bytes.len, 0, "no documents of %s", name);
    const char *at = scratch_printf("%.*s", (int)bytes.len, bytes.data);
    return parse(&at);
}

/* ---- Keys ---- */

/* Calls with up to eight arguments. Some of them are numbers, which a command may take for its
 * number of keys. */
static void compare_keys(const char *name, struct client *expected, struct client *got)
{
    enum { WORDS = 11 };
    const char *words[WORDS] = { "COMMAND", "GETKEYSANDFLAGS", name, "1", "2", "2", "STORE", "1",
        "KEYS", "STREAMS", "1" };
    for (int count = 3; count <= WORDS; count++) {
        redisReply *left = client_command_argv(expected, count, words, NULL);
        redisReply *right = client_command_argv(got, count, words, NULL);
        compare(name, "keys", left, right);
        freeReplyObject(left);
        freeReplyObject(right);
    }
}

/* ---- All commands ---- */

static struct client *open_with_protocol(struct node *node, int protocol)
{
    struct client *client = client_open(node_port(node));
    freeReplyObject(client_command(client, "HELLO %d", protocol));
    return client;
}

static void compare_all(int protocol)
{
    struct node *redis = node_start_program("redis-server", "io-threads 1\n");
    struct node *tested = node_start("cluster-enabled no\n");
    struct client *a = open_with_protocol(redis, protocol),
                  *b = open_with_protocol(tested, protocol);
    redisReply *names = client_command(a, "COMMAND LIST");
    struct raw *raws[] = { raw_open(node_port(redis)), raw_open(node_port(tested)) };
    for (int i = 0; i < 2; i++) {
        raw_send_text(raws[i], scratch_printf("HELLO %d\r\n", protocol));
        cr_assert_gt(raw_read_reply(raws[i], 10000).len, 0);
    }
    size_t both = 0;
    for (size_t i = 0; i < names->elements; i++) {
        const char *name = names->element[i]->str;
        redisReply *left = client_command(a, "COMMAND INFO %s", name);
        redisReply *right = client_command(b, "COMMAND INFO %s", name);
        redisReply *left_docs = ask_docs(raws[0], name), *right_docs = ask_docs(raws[1], name);
        if (right->element[0]->elements > 0) {
            both++;
            compare_info(left->element[0], right->element[0]);
            compare_docs(name, value_of(left_docs, name), value_of(right_docs, name));
            compare_keys(name, a, b);
        }
        freeReplyObject(left);
        freeReplyObject(right);
        freeReplyObject(left_docs);
        freeReplyObject(right_docs);
    }
    cr_expect_gt(both, 150, "only %zu commands are in both servers", both);
    freeReplyObject(names);
    client_close(a);
    client_close(b);
    raw_close(raws[0]);
    raw_close(raws[1]);
}

Test(commands, are_described_as_in_redis_in_resp2, VARIANT_TEST)
{
    compare_all(2);
}

Test(commands, are_described_as_in_redis_in_resp3)
{
    compare_all(3);
}
