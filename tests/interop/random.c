/* Sends the same random commands to the server under test, to redis-server and to Valkey. Each
 * reply must equal that of one of these references, and at the end all data must. Commands that
 * redis-server 7.0 doesn't have are compared with Valkey only. Each test has a fixed seed:
 * RANDOM_SEED=N runs other commands, and RANDOM_COUNT=N sets how many. */
#include "tests/support/choice.h"
#include "tests/support/node.h"
#include "tests/support/normalize.h"
#include "tests/support/random_commands.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/value.h"
#include "tests/support/wait.h"
#include <stdio.h>
#include <stdlib.h>

TestSuite(random, .init = nodes_begin, .fini = nodes_end, .timeout = 200);

enum {
    COUNT = 100000,
    BATCH = 250,
    SHOWN = 2, /* how many differences are printed for each pattern */
    DIFFERENCES_MAX = 5000
};

enum side { REDIS, TESTED, VALKEY, SIDES };

struct sides {
    int count; /* without Valkey, one fewer than SIDES */
    struct node *node[SIDES];
    struct raw *raw[SIDES];
    int64_t apart_ms; /* the longest time in which all have run the same commands */
    bool packs_sets;  /* the server under test keeps small sets in listpacks */
    int differences;
    int shown[RANDOM_COMMANDS_PATTERNS_MAX]; /* how many differences each pattern has had */
};

/* How much two times to live may differ: a server may have got EXPIRE later than the other. */
static int64_t time_difference(const struct sides *sides)
{
    enum { LEAST_MS = 3000 };
    return LEAST_MS + sides->apart_ms;
}

static bool equals_a_reference(
    const struct sides *sides, const struct command_pattern *pattern, const struct bytes *replies)
{
    char difference[24];
    snprintf(difference, sizeof(difference), "%lld", (long long)time_difference(sides));
    struct normalize normalize = { pattern->comparison, bytes_of(difference) };
    if (sides->count > VALKEY && normalize_equal(&normalize, replies[VALKEY], replies[TESTED]))
        return true;
    /* For wrong arguments of commands that Redis 8 has as well, slotd has the texts of Redis. */
    if (pattern->of_valkey)
        return strncmp(replies[VALKEY].data, "-ERR ", 5) == 0 &&
               strncmp(replies[TESTED].data, "-ERR ", 5) == 0;
    return normalize_equal(&normalize, replies[REDIS], replies[TESTED]) ||
           normalize_equal_with_listpack(sides->packs_sets, replies[REDIS], replies[TESTED]);
}

static void compare_batch(struct sides *sides, const struct command_pattern **batch,
    const struct buffer *sent, const size_t *starts, int size)
{
    int64_t sent_at = now_ms();
    for (int i = 0; i < size; i++) {
        struct bytes replies[SIDES];
        for (int side = 0; side < sides->count; side++) {
            replies[side] = raw_read_reply(sides->raw[side], 20000);
            cr_assert_gt(replies[side].len, 0, "no reply of %s to \"%s\"",
                node_program(sides->node[side]),
                raw_escape((struct bytes){ sent->data + starts[i], starts[i + 1] - starts[i] }));
        }
        int64_t apart = now_ms() - sent_at;
        sides->apart_ms = apart > sides->apart_ms ? apart : sides->apart_ms;
        if (equals_a_reference(sides, batch[i], replies))
            continue;
        sides->differences++;
        if (sides->shown[random_commands_pattern_index(batch[i])]++ >= SHOWN)
            continue;
        fprintf(stderr, "\"%s\"\n",
            raw_escape((struct bytes){ sent->data + starts[i], starts[i + 1] - starts[i] }));
        for (int side = 0; side < sides->count; side++)
            fprintf(stderr, "  %-26s \"%s\"\n", node_program(sides->node[side]),
                raw_escape(replies[side]));
    }
}

static void run_batch(struct sides *sides, struct random_commands *commands, int size)
{
    const struct command_pattern *batch[BATCH];
    size_t starts[BATCH + 1];
    struct buffer out = {};
    for (int i = 0; i < size; i++) {
        starts[i] = out.len;
        batch[i] = random_commands_append(commands, &out);
    }
    starts[size] = out.len;
    for (int side = 0; side < sides->count; side++)
        cr_assert(raw_send(sides->raw[side], out.data, out.len), "%s has closed the connection",
            node_program(sides->node[side]));
    compare_batch(sides, batch, &out, starts, size);
    buffer_free(&out);
}

/* Restores the DUMP of one server on the other, and compares the values. */
static void compare_dump(struct client *from, struct client *to, const redisReply *key)
{
    redisReply *dump = client_command(from, "DUMP %b", key->str, key->len);
    redisReply *ok = client_command(to, "RESTORE {copy} 0 %b REPLACE", dump->str, dump->len);
    cr_expect(ok->type == REDIS_REPLY_STATUS &&
                  value_equal(from, key->str, key->len, to, "{copy}", strlen("{copy}")),
        "%s: after DUMP and RESTORE it has another value: %s", key->str, reply_text(ok));
    freeReplyObject(dump);
    freeReplyObject(ok);
}

/* Compares the keys that match the pattern with those of a reference. */
static void compare_data(struct sides *sides, enum side reference, const char *pattern)
{
    struct client *redis = node_client(sides->node[reference]),
                  *other = node_client(sides->node[TESTED]);
    redisReply *keys = client_command_kept(redis, "KEYS %s", pattern);
    cr_expect_eq(client_command_kept(other, "KEYS %s", pattern)->elements, keys->elements);
    for (size_t i = 0; i < keys->elements; i++) {
        const redisReply *key = keys->element[i];
        cr_expect(value_equal(redis, key->str, key->len, other, key->str, key->len),
            "%s has another value", key->str);
        int64_t expires = client_integer(redis, "PEXPIRETIME %b", key->str, key->len);
        int64_t expires_there = client_integer(other, "PEXPIRETIME %b", key->str, key->len);
        cr_expect(llabs(expires - expires_there) < time_difference(sides) &&
                      (expires < 0) == (expires_there < 0),
            "%s expires at %lld, and at %lld", key->str, (long long)expires,
            (long long)expires_there);
        compare_dump(redis, other, key);
        if (reference == REDIS) /* Valkey can't read the format of Redis for fields that expire */
            compare_dump(other, redis, key);
    }
}

static uint64_t number_from_environment(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text != NULL ? strtoull(text, NULL, 10) : otherwise;
}

static void compare_servers(int protocol)
{
    const char *programs[SIDES] = { [REDIS] = "redis-server",
        [VALKEY] = server_is_slotd() ? node_peer_or_null("valkey") : NULL };
    struct sides sides = { .count = programs[VALKEY] != NULL ? SIDES : SIDES - 1 };
    struct random_commands commands = { .state = number_from_environment(
                                            "RANDOM_SEED", (uint64_t)protocol) };
    commands.with_valkey = sides.count > VALKEY;
    commands.is_compared = true;
    int count =
        (int)number_from_environment("RANDOM_COUNT", (uint64_t)test_amount(COUNT, COUNT / 4));
    fprintf(stderr, "RANDOM_SEED=%llu (RESP%d, %d commands)\n", (unsigned long long)commands.state,
        protocol, count);
    for (int side = 0; side < sides.count; side++) {
        sides.node[side] =
            node_start_program(programs[side], "cluster-enabled yes\ncluster-node-timeout 500\n"
                                               "hash-max-listpack-entries 6\n"
                                               "hash-max-listpack-value 20\n"
                                               "zset-max-listpack-entries 6\n"
                                               "zset-max-listpack-value 20\n"
                                               "set-max-intset-entries 6\n");
        node_expect(sides.node[side], "OK", "CLUSTER ADDSLOTSRANGE 0 16383");
    }
    /* One run has the encodings of Redis 7.0, so that each "hashtable" is compared exactly. */
    sides.packs_sets = server_is_slotd() && protocol == 3;
    for (int side = TESTED; side < sides.count && server_is_slotd(); side++)
        node_expect(sides.node[side], "OK", "CONFIG SET set-max-listpack-entries %d",
            sides.packs_sets ? 8 : 0);
    for (int side = 0; side < sides.count; side++) {
        wait_until(
            10000, strstr(node_text(sides.node[side], "CLUSTER INFO"), "cluster_state:ok") != NULL);
        sides.raw[side] = raw_open(node_port(sides.node[side]));
        if (protocol == 3) {
            raw_send_text(sides.raw[side], "HELLO 3\r\n");
            raw_read_reply(sides.raw[side], 5000);
        }
    }
    for (int done = 0; done < count && sides.differences < DIFFERENCES_MAX; done += BATCH)
        run_batch(&sides, &commands, BATCH);
    cr_expect_eq(sides.differences, 0, "%d replies differ", sides.differences);
    if (commands.with_valkey)
        compare_data(&sides, VALKEY, "{[ab]}[g_]?");
    compare_data(&sides, REDIS, "{[ab]}[^g_]*");
}

Test(random, commands_get_equal_replies_in_resp2, LONG_TEST)
{
    compare_servers(2);
}

Test(random, commands_get_equal_replies_in_resp3, SHORTENED_TEST)
{
    compare_servers(3);
}
