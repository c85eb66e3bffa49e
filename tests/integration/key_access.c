/* Random requests for almost every command, made from COMMAND DOCS: options are left out, repeated
 * and swapped, and keys and other arguments look like options. Debug and sanitizer builds
 * of the server end if a command uses a key that was not found in its request, or whose slot is not
 * locked (dispatch/key.c, store/store.c). Any build must stay alive, and its replica must have the
 * same data. The test prints its seed: RANDOM_SEED=N sends the same requests again. */
#include "common/bytes.h"
#include "tests/support/choice.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TestSuite(key_access, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum { WORDS_MAX = 256, GROUPS_MAX = 32, MANY = 100 };

struct request {
    const char *words[WORDS_MAX];
    int count;
    int announced; /* keys or fields that the number before them has announced; -1: any number */
};

static uint64_t state;

static unsigned draw(unsigned limit)
{
    state = state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)(state >> 33) % limit;
}

/* ---- Making requests ---- */

static void add(struct request *request, const char *word)
{
    if (request->count < WORDS_MAX)
        request->words[request->count++] = word;
}

static const char *draw_key(void)
{
    static const char *const keys[] = { "a", "b", "c", "d", "e", "f", "g", "h", "STORE",
        "storedist", "KEYS", "streams", "LIMIT", "count", "GET", "by", "AUTH", "GROUP", "" };
    return keys[draw(sizeof(keys) / sizeof(*keys))];
}

/* The value of a field of an argument, or NULL. COMMAND DOCS gives names and values in turn. */
static const redisReply *field_of(const redisReply *map, const char *name)
{
    for (size_t i = 0; map && i + 1 < map->elements; i += 2)
        if (strcmp(map->element[i]->str, name) == 0)
            return map->element[i + 1];
    return NULL;
}

static bool has_flag(const redisReply *argument, const char *flag)
{
    const redisReply *flags = field_of(argument, "flags");
    for (size_t i = 0; flags && i < flags->elements; i++)
        if (strcmp(flags->element[i]->str, flag) == 0)
            return true;
    return false;
}

#define SCRIPT "return redis.call('exists', KEYS[1] or 'a')"
static const char *script_sha1;

/* Scripts and functions for EVALSHA and FCALL. Random requests delete them. */
static void load_scripts(struct node *node)
{
    script_sha1 = node_text(node, "SCRIPT LOAD %s", SCRIPT);
    node_expect(node, "x", "FUNCTION LOAD REPLACE %s",
        "#!lua name=x\nredis.register_function{function_name='f', flags={'no-writes'}, "
        "callback=function(keys) return redis.call('exists', keys[1] or 'a') end}");
}

/* A value for an argument that is not a key. No request waits for long. */
static void add_value(struct request *request, const char *name, const char *type)
{
    static const char *const numbers[] = { "0", "1", "2", "3", "-1", "1.5" };
    if (strcmp(name, "numkeys") == 0 || strcmp(name, "numfields") == 0) {
        request->announced = draw(30) ? 1 + (int)draw(3) : MANY;
        add(request, scratch_printf("%d", request->announced));
    } else if (strcmp(name, "timeout") == 0 || strcmp(name, "milliseconds") == 0) {
        add(request, strcmp(type, "double") == 0 ? "0.001" : "1");
    } else if (strcmp(name, "port") == 0) {
        add(request, "1"); /* MIGRATE: nothing listens there */
    } else if (strcmp(name, "host") == 0) {
        add(request, "127.0.0.1");
    } else if (strcmp(name, "script") == 0) {
        add(request, draw(2) ? "return redis.call('set', KEYS[1] or 'a', ARGV[1] or 'b')" : SCRIPT);
    } else if (strcmp(name, "sha1") == 0) {
        add(request, script_sha1);
    } else if (strcmp(name, "path") == 0) {
        add(request, draw(4) ? "$" : "$..*");
    } else if (strcmp(name, "function") == 0) {
        add(request, "f");
    } else if (strcmp(name, "operation") == 0) {
        add(request, "XOR");
    } else if (strcmp(name, "group") == 0 && draw(4)) {
        add(request, "g");
    } else if (strcmp(name, "min") == 0 && strcmp(type, "string") == 0) {
        add(request, "-");
    } else if (strcmp(name, "max") == 0 && strcmp(type, "string") == 0) {
        add(request, "+");
    } else if (strcmp(type, "integer") == 0 || strcmp(type, "double") == 0 ||
               strcmp(type, "unix-time") == 0) {
        add(request, draw(20) ? numbers[draw(sizeof(numbers) / sizeof(*numbers))] : draw_key());
    } else {
        add(request, draw(3) ? scratch_printf("%u", draw(4)) : draw_key());
    }
}

static void add_argument(struct request *request, const redisReply *argument);

static void add_argument_once(struct request *request, const redisReply *argument)
{
    const char *type = field_of(argument, "type")->str;
    const redisReply *token = field_of(argument, "token");
    const redisReply *inner = field_of(argument, "arguments");
    if (token)
        add(request, token->str);
    if (strcmp(type, "pure-token") == 0)
        return;
    if (strcmp(type, "oneof") == 0)
        add_argument(request, inner->element[draw((unsigned)inner->elements)]);
    else if (strcmp(type, "block") == 0)
        for (size_t i = 0; i < inner->elements; i++)
            add_argument(request, inner->element[i]);
    else if (strcmp(type, "key") == 0)
        add(request, draw_key());
    else
        add_value(request, field_of(argument, "name")->str, type);
}

static void add_argument(struct request *request, const redisReply *argument)
{
    bool is_optional = has_flag(argument, "optional");
    int times = is_optional ? (int)draw(2) : 1;
    if (has_flag(argument, "multiple")) {
        int more = draw(100) ? (int)draw(3) : MANY;
        times = request->announced >= 0 && draw(20) ? request->announced : times + more;
        request->announced = -1;
    } else if (is_optional && draw(8) == 0) {
        times = 2; /* most commands take the last one, or refuse it */
    }
    for (int i = 0; i < times; i++)
        add_argument_once(request, argument);
}

/* Options come in any order; where they are swapped with other arguments, the request is often
 * wrong. */
static void add_arguments(struct request *request, const redisReply *arguments)
{
    const redisReply *order[GROUPS_MAX];
    size_t count = arguments->elements < GROUPS_MAX ? arguments->elements : GROUPS_MAX;
    for (size_t i = 0; i < count; i++)
        order[i] = arguments->element[i];
    for (size_t i = 1; i < count; i++) {
        size_t other = draw((unsigned)count);
        if (has_flag(order[i], "optional") && (has_flag(order[other], "optional") || !draw(20))) {
            const redisReply *swapped = order[i];
            order[i] = order[other];
            order[other] = swapped;
        }
    }
    for (size_t i = 0; i < count; i++)
        add_argument(request, order[i]);
}

/* ---- Sending them ---- */

/* Returns whether the reply is not an error. */
static bool send_request(struct node *node, struct request *request)
{
    redisReply *reply =
        client_command_argv(node_client(node), request->count, request->words, NULL);
    if (!reply) {
        for (int i = 0; i < request->count; i++)
            fprintf(stderr, "\"%s\" ", request->words[i]);
        cr_assert_fail("no reply: %s", client_error(node_client(node)));
    }
    bool success = reply->type != REDIS_REPLY_ERROR;
    freeReplyObject(reply);
    return success;
}

/* Alone, in a transaction, or from a script that has declared no keys. */
static bool run_request(struct node *node, struct request *request)
{
    unsigned way = draw(6);
    if (way == 0) {
        struct request script = { .announced = -1 };
        add(&script, "EVAL");
        add(&script, "return redis.pcall(unpack(ARGV))");
        add(&script, "0");
        for (int i = 0; i < request->count; i++)
            add(&script, request->words[i]);
        return send_request(node, &script);
    }
    if (way == 1)
        node_expect(node, "OK", "MULTI");
    bool success = send_request(node, request);
    if (way == 1)
        freeReplyObject(client_command(node_client(node), "EXEC"));
    return success && way != 1; /* that was only +QUEUED */
}

static bool has_key(const redisReply *arguments)
{
    for (size_t i = 0; arguments && i < arguments->elements; i++)
        if (strcmp(field_of(arguments->element[i], "type")->str, "key") == 0 ||
            has_key(field_of(arguments->element[i], "arguments")))
            return true;
    return false;
}

/* "get", "xgroup|create". */
struct command {
    const char *container, *name;
    const redisReply *arguments; /* NULL: none, or see add_bitfield */
    bool has_keys;
    int successes; /* requests without an error */
};

static struct command commands[500];
static int command_count;

/* Commands after which the test could not continue. */
static bool is_left_out(const char *name)
{
    static const char *const names[] = { "auth", "client|kill", "client|pause", "client|reply",
        "client|tracking", "command|docs", "config|rewrite", "config|set", "debug", "discard",
        "exec", "failover", "hello", "monitor", "multi", "psubscribe", "psync", "punsubscribe",
        "quit", "replconf", "replicaof", "reset", "select", "shutdown", "slaveof", "ssubscribe",
        "subscribe", "sunsubscribe", "sync", "unsubscribe" };
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    return false;
}

static void find_commands(struct node *node)
{
    const redisReply *names = client_command_kept(node_client(node), "COMMAND LIST");
    for (size_t i = 0; i < names->elements; i++) {
        char *name = scratch_printf("%s", names->element[i]->str), *bar = strchr(name, '|');
        if (is_left_out(name))
            continue;
        bool is_bitfield = strcmp(name, "bitfield") == 0;
        const redisReply *docs =
            is_bitfield ? NULL : client_command_kept(node_client(node), "COMMAND DOCS %s", name);
        const redisReply *arguments = docs ? field_of(docs->element[1], "arguments") : NULL;
        if (bar)
            *bar = '\0';
        commands[command_count++] = (struct command){ bar ? name : NULL, bar ? bar + 1 : name,
            arguments, is_bitfield || has_key(arguments), 0 };
    }
}

/* The documentation of its arguments is nested too deeply for hiredis. */
static void add_bitfield(struct request *request)
{
    static const char *const operations[][4] = { { "GET", "u8", "0" }, { "SET", "i5", "#1", "3" },
        { "INCRBY", "u2", "100", "1" }, { "OVERFLOW", "SAT" }, { "GET", "GET", "0" } };
    add(request, draw_key());
    for (int left = draw(20) ? (int)draw(4) : MANY / 4; left > 0; left--) {
        const char *const *words = operations[draw(draw(10) ? 4 : 5)];
        for (int i = 0; i < 4 && words[i]; i++)
            add(request, words[i]);
    }
}

/* Mostly one with keys: after FLUSHALL there is little to do for the others. */
static struct command *draw_command(void)
{
    struct command *command;
    do
        command = &commands[draw((unsigned)command_count)];
    while (!command->has_keys && draw(4));
    return command;
}

static void run_command(struct node *node, struct command *command)
{
    struct request request = { .announced = -1 };
    if (command->container)
        add(&request, command->container);
    add(&request, command->name);
    if (command->arguments)
        add_arguments(&request, command->arguments);
    else if (command->has_keys)
        add_bitfield(&request);
    command->successes += run_request(node, &request);
}

/* Random requests seldom make a stream with a consumer group, or a JSON array. */
static void begin_anew(struct node *node)
{
    node_expect(node, "OK", "FLUSHALL");
    load_scripts(node);
    for (int i = 0; i < 2; i++)
        freeReplyObject(client_command(node_client(node), "JSON.SET %s $ [1,[true]]", draw_key()));
    for (int i = 0; i < 20; i++)
        freeReplyObject(
            client_command(node_client(node), "XGROUP CREATE %s g 0 MKSTREAM", draw_key()));
}

static void choose_seed(void)
{
    const char *seed = getenv("RANDOM_SEED");
    state = seed ? strtoull(seed, NULL, 10) : (uint64_t)now_ms();
    fprintf(stderr, "RANDOM_SEED=%llu\n", (unsigned long long)state);
}

Test(key_access, commands_use_only_keys_of_their_request, SHORTENED_TEST)
{
    choose_seed();
    struct node *node = node_start("databases 4\n"); /* some commands lock every slot of each */
    struct node *replica = node_start_replica(node, "databases 4\n");
    wait_until(20000, node_in_sync(replica, node));
    find_commands(node);
    cr_assert_gt(command_count, 200);
    /* With one client, the thread sanitizer has little to find, and locking all slots is slow. */
    const bool brief = test_slowness() > 2;
    const int requests = brief ? 1000 : test_amount(20000, 5000);
    for (int i = 0; i < requests; i++) {
        if (i % 200 == 0)
            begin_anew(node);
        run_command(node, draw_command());
    }
    int with_keys = 0, failed = 0;
    for (int i = 0; i < command_count; i++) {
        with_keys += commands[i].has_keys;
        if (commands[i].has_keys && !commands[i].successes && !brief) {
            fprintf(stderr, "always an error: %s\n", commands[i].name);
            failed++;
        }
    }
    cr_assert(with_keys > 100 && failed < with_keys / 5, "most requests must make sense");
    wait_until(20000, node_in_sync(replica, node));
    wait_until(15000, node_same_data(node, replica));
}

/* These would end the script, or change what the node owns. */
static bool is_for_busy_node(const struct command *command)
{
    static const char *const words[] = { "kill", "reset", "slots", "setslot", "failover", "meet",
        "forget", "replicate", "migrate" };
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
        if (strstr(command->name, words[i]))
            return command->container && strcmp(command->container, "config") == 0;
    return true;
}

/* A script holds the slot of "a". On one worker, that also serves the clients meanwhile: a command
 * that waited for the slot there would wait forever, and so would the script. */
static void check_answers_beside_a_script(int workers)
{
    enum { EACH = 2 };
    choose_seed();
    struct node *node = node_start_owner("io-threads %d\nbusy-reply-threshold 1\n", workers);
    struct client *busy = client_open(node_port(node));
    find_commands(node);
    load_scripts(node);
    cr_assert(client_queue(busy, "EVAL %s 1 a", "while true do end") && client_flush(busy));
    wait_until(10000, strncmp(node_text(node, "GET a"), "-BUSY", 5) == 0);
    for (int i = 0; i < EACH * command_count; i++)
        if (is_for_busy_node(&commands[i % command_count]))
            run_command(node, &commands[i % command_count]);
    node_expect(node, "OK", "SCRIPT KILL");
    redisReply *reply = client_next_reply(busy);
    cr_assert(reply && reply->type == REDIS_REPLY_ERROR, "%s", reply_text(reply));
    freeReplyObject(reply);
    client_close(busy);
}

Test(key_access, every_command_is_answered_beside_a_busy_script_on_one_worker, VARIANT_TEST)
{
    check_answers_beside_a_script(1);
}

Test(key_access, every_command_is_answered_beside_a_busy_script_on_two_workers)
{
    check_answers_beside_a_script(2);
}
