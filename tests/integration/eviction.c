/* Eviction with maxmemory: the limit is kept, often used keys stay, replicas delete the same keys
 * as their primary, and RDB files contain idle times and frequencies. */
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <math.h>
#include <poll.h>
#include <stdlib.h>

TestSuite(eviction, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum {
    KEYS = 20000,
    LOOKUPS = 60000,
    BATCH = 100,
    ROOM = 3 * 1024 * 1024, /* memory for about a third of the keys */
    SLACK =
        768 * 1024, /* how far the limit may be exceeded: each thread has some memory of its own */
    VALUE = 300,
};

static const char *const evicting[] = { "allkeys-lru", "allkeys-lfu", "allkeys-random",
    "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl" };

/* The keys are chosen with a Zipf distribution. Element i is the sum of the weights 1 / rank^0.9 of
 * all keys up to i. */
static double *zipf_sums(void)
{
    double *sums = malloc(KEYS * sizeof(*sums)), sum = 0;
    for (int i = 0; i < KEYS; i++)
        sums[i] = sum += 1 / pow(i + 1, 0.9);
    return sums;
}

static int zipf_draw(const double *sums, unsigned *state)
{
    double wanted = rand_r(state) / (double)RAND_MAX * sums[KEYS - 1];
    int low = 0, high = KEYS - 1;
    while (low < high) {
        int middle = (low + high) / 2;
        if (sums[middle] < wanted)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* A node that is used as a cache. All servers get the same keys. */
struct cache {
    struct node *node;
    bool timed;     /* its keys expire */
    unsigned state; /* of rand_r */
    int64_t limit;
    int hits, refused;
    int64_t over; /* the most that used_memory was above the limit */
};

static struct cache begin_cache(struct node *node, const char *policy)
{
    int64_t limit = node_info_number(node, "used_memory") + ROOM;
    node_expect(node, "OK", "CONFIG SET maxmemory-policy %s", policy);
    node_expect(node, "OK", "CONFIG SET maxmemory %lld", (long long)limit);
    return (struct cache){
        .node = node, .timed = strncmp(policy, "volatile", 8) == 0, .state = 12345, .limit = limit
    };
}

/* Reads a batch of keys, and sets those that are missing. */
static void use_cache(struct cache *cache, const double *sums, bool is_warm)
{
    struct client *client = node_client(cache->node);
    const char *value = scratch_printf("%*s", VALUE, "v");
    int keys[BATCH], missed = 0;
    for (int i = 0; i < BATCH; i++) {
        keys[i] = zipf_draw(sums, &cache->state);
        client_queue(client, "GET key:%d", keys[i]);
    }
    for (int i = 0; i < BATCH; i++) {
        redisReply *reply = client_next_reply(client);
        if (reply->type == REDIS_REPLY_NIL)
            keys[missed++] = keys[i];
        else
            cache->hits += is_warm;
        freeReplyObject(reply);
    }
    for (int i = 0; i < missed; i++)
        client_queue(client, cache->timed ? "SET key:%d %s EX %d" : "SET key:%d %s", keys[i], value,
            10000 + keys[i] % 1000);
    for (int i = 0; i < missed; i++) {
        redisReply *reply = client_next_reply(client);
        cache->refused += reply->type == REDIS_REPLY_ERROR;
        freeReplyObject(reply);
    }
    int64_t over = info_number(client_text(client, "INFO memory"), "used_memory") - cache->limit;
    cache->over = over > cache->over ? over : cache->over;
}

/* The servers take turns: idle times are whole seconds, so a slower run would have more hits. */
static void compare_with_redis(const char *policy)
{
    struct node *node = node_start("io-threads 2\n");
    struct cache ours = begin_cache(node, policy);
    struct cache theirs = begin_cache(node_start_program("redis-server", ""), policy);
    double *sums = zipf_sums();
    for (int done = 0; done < LOOKUPS; done += BATCH) {
        use_cache(&theirs, sums, done > LOOKUPS / 3);
        use_cache(&ours, sums, done > LOOKUPS / 3);
    }
    free(sums);
    fprintf(stderr, "%s: %d hits, redis-server %d; at most %lld bytes above the limit\n", policy,
        ours.hits, theirs.hits, (long long)ours.over);
    cr_expect_geq(
        ours.hits, theirs.hits * 0.95, "%s: %d hits to %d", policy, ours.hits, theirs.hits);
    cr_expect_eq(ours.refused, 0, "%s refuses writes", policy);
    cr_expect_leq(ours.over, SLACK, "%s: %lld bytes above the limit", policy, (long long)ours.over);
    cr_expect_gt(node_info_number(node, "evicted_keys"), 0);
}

Test(eviction, allkeys_policies_keep_the_limit_and_the_hot_keys, SHORTENED_TEST)
{
    for (int i = 0; i < test_amount(3, 1); i++)
        compare_with_redis(evicting[i]);
}

Test(eviction, volatile_policies_keep_the_limit_and_the_hot_keys, SHORTENED_TEST)
{
    for (int i = 0; i < test_amount(4, 1); i++)
        compare_with_redis(evicting[3 + i]);
}

/* Sets KEYS keys. `format` is a SET with %d for the number and %s for the value. */
static void set_keys(struct node *node, const char *format)
{
    const char *value = scratch_printf("%*s", VALUE, "v");
    for (int done = 0; done < KEYS; done += BATCH) {
        for (int i = done; i < done + BATCH; i++)
            client_queue(node_client(node), format, i, value);
        client_expect_success(node_client(node), BATCH);
    }
}

/* Sets keys until the server refuses one. Returns how many it accepted. */
static int write_until_refused(struct node *node, const char *prefix)
{
    char *value = scratch_printf("%*s", 5 * VALUE, "v");
    int taken = 0;
    for (; taken < 100000; taken++) {
        const char *reply = node_text(node, "SET %s%d %s", prefix, taken, value);
        if (strcmp(reply, "OK") != 0) {
            cr_expect_str_eq(reply, "-OOM command not allowed when used memory > 'maxmemory'.");
            break;
        }
    }
    return taken;
}

static void set_limit(struct node *node, const char *policy)
{
    int64_t used = node_info_number(node, "used_memory");
    node_expect(node, "OK", "CONFIG SET maxmemory %lld maxmemory-policy %s", (long long)used + ROOM,
        policy);
}

Test(eviction, noeviction_refuses_writes)
{
    struct node *node = node_start("");
    set_limit(node, "noeviction");
    int taken = write_until_refused(node, "k");
    cr_assert(taken > 1000 && taken < 100000, "%d keys were taken", taken);
    cr_expect_eq(node_info_number(node, "evicted_keys"), 0);
    cr_expect_eq(node_integer(node, "DBSIZE"), taken);
    node_expect(node, "1", "DEL k0");
    node_expect(node, "1", "EXISTS k1");
    /* Memory may be just under the limit again after the last key. Half of it is certainly
     * above. */
    node_expect(node, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(node, "used_memory") / 2);
    wait_until(10000, node_info_number(node, "current_eviction_exceeded_time") > 0);
    /* As in Valkey and Redis 8, a transaction can free memory. Redis 7.0 queues nothing. */
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "EXISTS k1");
    node_expect(node, "QUEUED", "UNLINK k1");
    node_expect(node, "[1, 1]", "EXEC");
    node_expect(node, "OK", "MULTI");
    node_expect(node, "-OOM*", "SET k1 v");
    node_expect(node, "QUEUED", "UNLINK k2");
    node_expect(node, "-EXECABORT*", "EXEC");
    node_expect(node, "OK", "CONFIG SET maxmemory 0");
    node_expect(node, "OK", "SET k0 v");
    cr_expect_eq(node_info_number(node, "current_eviction_exceeded_time"), 0);
    cr_expect_gt(node_info_number(node, "total_eviction_exceeded_time"), 0);
}

/* With one client the limit holds except for the memory of a reply, which is always the same. */
Test(eviction, limit_is_kept_exactly, CASE_TEST)
{
    enum { SMALL_ROOM = 100 * 1024, REPLY = 4096, ROUNDS = 20, WRITES = 2000 };
    int64_t least = INT64_MAX, most = INT64_MIN;
    struct node *node = node_start("io-threads 1\nmaxmemory-policy allkeys-random\n");
    for (int round = 0; round < ROUNDS; round++) {
        node_expect(node, "OK", "CONFIG SET maxmemory 0");
        node_expect(node, "OK", "FLUSHALL SYNC");
        int64_t limit = node_info_number(node, "used_memory") + SMALL_ROOM;
        node_expect(node, "OK", "CONFIG SET maxmemory %lld", (long long)limit);
        for (int i = 0; i < WRITES; i++)
            client_queue(node_client(node), "SETEX %d:%d 10000 x", round, i);
        client_expect_success(node_client(node), WRITES);
        int64_t over = node_info_number(node, "used_memory") - limit;
        least = over < least ? over : least;
        most = over > most ? over : most;
    }
    cr_expect_lt(most, REPLY);
    cr_expect_lt(most - least, REPLY / 4, "%lld to %lld", (long long)least, (long long)most);
}

Test(eviction, volatile_policies_keep_keys_without_expiry, CASE_TEST)
{
    struct node *node = node_start("");
    for (int i = 0; i < 500; i++)
        node_expect(node, "OK", "SET stays%d %d", i, i);
    set_limit(node, "volatile-lru");
    set_keys(node, "SET goes%d %s EX 1000");
    cr_expect_gt(node_info_number(node, "evicted_keys"), 5000);
    for (int i = 0; i < 500; i++)
        node_expect(node, scratch_printf("%d", i), "GET stays%d", i);
    int taken = write_until_refused(node, "full");
    cr_expect_lt(taken, 100000, "without keys that may be evicted it must refuse writes");
}

/* All keys in one slot; then only a few keys, in all slots. */
Test(eviction, keys_are_evicted_from_one_slot_and_from_few_keys)
{
    struct node *node = node_start("");
    set_limit(node, "allkeys-lru");
    set_keys(node, "SET {one}%d %s");
    cr_expect_gt(node_info_number(node, "evicted_keys"), 5000);
    node_expect(node, "OK", "FLUSHALL");
    const char *large = scratch_printf("%*s", 200000, "v");
    for (int i = 0; i < 200; i++)
        node_expect(node, "OK", "SET few%d %s", i, large);
    int64_t left = node_integer(node, "DBSIZE");
    cr_expect(left > 5 && left < 40, "%lld large keys are left", (long long)left);
}

Test(eviction, a_volatile_key_is_found_in_a_slot_with_many_others)
{
    struct node *node = node_start("maxmemory-policy volatile-lru\n");
    set_keys(node, "SET {one}%d %s");
    node_expect(node, "OK", "SET {one}goes 1 EX 1000");
    node_expect(node, "OK", "CONFIG SET maxmemory 1");
    node_expect(node, "-OOM*", "SET k 1");
    node_expect(node, "0", "EXISTS {one}goes");
}

/* The memory of an evicted value is not free yet when the next commands run. */
Test(eviction, no_keys_are_evicted_for_values_that_are_being_freed)
{
    enum { VALUES = 5, SIZE = 9000000, READS = 20 };
    struct node *node = node_start("io-threads 1\nmaxmemory-policy allkeys-random\n");
    for (int i = 0; i < VALUES; i++)
        node_integer(node, "SETRANGE k%d %d x", i, SIZE);
    int64_t limit = node_info_number(node, "used_memory") - SIZE / 2;
    client_queue(node_client(node), "CONFIG SET maxmemory %lld", (long long)limit);
    for (int i = 0; i < READS; i++)
        client_queue(node_client(node), "STRLEN k0");
    client_expect_success(node_client(node), 1 + READS);
    wait_until(10000, node_info_number(node, "lazyfreed_objects") > 0);
    node_expect(node, "4", "DBSIZE");
}

Test(eviction, lowered_maxmemory_evicts_without_a_command)
{
    struct node *node = node_start("maxmemory-policy allkeys-random\n");
    int64_t empty = node_info_number(node, "used_memory");
    set_keys(node, "SET k%d %s");
    int64_t goal = empty + ROOM / 2;
    node_expect(node, "OK", "CONFIG SET maxmemory %lld", (long long)goal);
    wait_until(20000, node_info_number(node, "used_memory") <= goal + SLACK);
    cr_expect_gt(node_integer(node, "DBSIZE"), 100);
}

Test(eviction, replicas_evict_only_what_their_primary_evicts)
{
    struct node *primary = node_start("repl-backlog-size 1mb\n"); /* it counts toward the limit */
    struct node *replica = node_start("");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru");
    set_limit(primary, "allkeys-lru");
    set_keys(primary, "SET k%d %s");
    /* The comparison below takes memory, and must not evict more keys. */
    node_expect(primary, "OK", "CONFIG SET maxmemory 0");
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_gt(node_info_number(primary, "evicted_keys"), 5000);
    cr_expect_eq(node_info_number(replica, "evicted_keys"), 0);
    cr_expect(node_same_data(primary, replica));
}

/* The allocator rounds these values up by a sixth. */
Test(eviction, writes_that_a_stalled_replica_has_not_read_evict_nothing, CASE_TEST)
{
    struct node *primary = node_start("repl-backlog-size 1mb\nmaxmemory-policy allkeys-lru\n");
    struct node *replica = node_start("");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "SET cold value");
    node_expect(primary, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(primary, "used_memory") + 5000000);
    node_pause(replica);
    const char *value = scratch_printf("%070000d", 0);
    for (int i = 0; i < 1000; i++)
        node_expect(primary, "OK", "SET hot %s", value);
    cr_expect_eq(node_info_number(primary, "evicted_keys"), 0);
    node_resume(replica);
}

/* The save takes a second, in which all requests could be read. */
Test(eviction, requests_that_wait_behind_a_save_evict_nothing, CASE_TEST)
{
    enum { WRITES = 300 };
    struct node *node = node_start("maxmemory-policy allkeys-lru\nrdb-key-save-delay 1000000\n");
    struct client *client = node_client(node);
    node_expect(node, "OK", "SET cold value");
    node_expect(node, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(node, "used_memory") + 12000000);
    const char *value = scratch_printf("%0100000d", 0);
    client_queue(client, "SAVE");
    for (int i = 0; i < WRITES; i++)
        client_queue(client, "SET hot %s", value);
    client_expect_success(client, 1 + WRITES);
    cr_expect_eq(node_info_number(node, "evicted_keys"), 0);
}

/* Each client gets an input buffer of 2 MB. */
Test(eviction, requests_that_many_clients_have_piled_up_evict_nothing, CASE_TEST)
{
    enum { CLIENTS = 10 };
    struct node *node = node_start("maxmemory-policy allkeys-lru\n");
    node_expect(node, "OK", "SET cold value");
    node_expect(node, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(node, "used_memory") + 8000000);
    node_expect(node, "OK", "CLIENT PAUSE 1000 WRITE");
    cr_assert_eq(
        shell_run(60000, NULL, "redis-benchmark -p %d -c %d -P 3000 -n %d -d 1000 -t set -q",
            node_port(node), CLIENTS, CLIENTS * 3000),
        0);
    cr_expect_eq(node_info_number(node, "evicted_keys"), 0);
}

Test(eviction, the_exemption_of_piled_up_requests_ends_when_their_client_blocks, CASE_TEST)
{
    struct node *node = node_start("");
    struct buffer requests = {};
    for (int i = 0; i < 900; i++)
        buffer_printf(&requests, "SET k %01000d\r\n", 0);
    buffer_printf(&requests, "BLPOP list 0\r\nSET k %02000d\r\n", 0);
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    struct raw *raw = raw_open(node_port(node));
    raw_send(raw, requests.data, requests.len);
    wait_until(20000, node_info_number(node, "mem_not_counted_for_evict") > 900000);
    node_expect(node, "OK", "CLIENT UNPAUSE");
    wait_until(20000, node_info_number(node, "mem_not_counted_for_evict") < 500000);
    raw_close(raw);
    buffer_free(&requests);
}

/* Saves a key with this idle time or frequency on one node, and loads it on the other. */
static void check_saved_usage(struct node *from, struct node *to, const char *policy,
    const char *option, int64_t value, const char *question)
{
    node_add_config(to, "maxmemory-policy %s\n", policy);
    node_expect(from, "OK", "CONFIG SET maxmemory-policy %s", policy);
    node_expect(from, "OK", "SET source v");
    redisReply *dump = client_command(node_client(from), "DUMP source");
    redisReply *ok = client_command(node_client(from), "RESTORE k 0 %b %s %lld", dump->str,
        dump->len, option, (long long)value);
    cr_assert_eq(ok->type, REDIS_REPLY_STATUS, "%s", reply_text(ok));
    freeReplyObject(dump);
    freeReplyObject(ok);
    node_expect(from, "OK", "SAVE");
    file_copy(node_path(from, "dump.rdb"), node_path(to, "dump.rdb"));
    node_launch(to);
    int64_t got = node_integer(to, "OBJECT %s k", question);
    cr_expect(llabs(got - value) <= value / 50, "%s to %s: %s is %lld, not %lld",
        node_program(from), node_program(to), question, (long long)got, (long long)value);
}

Test(eviction, rdb_files_keep_idle_times_and_frequencies)
{
    static const char *const programs[][2] = { { NULL, "redis-server" }, { "redis-server", NULL },
        { NULL, NULL } };
    for (size_t i = 0; i < sizeof(programs) / sizeof(*programs); i++) {
        check_saved_usage(node_start_program(programs[i][0], ""),
            node_prepare_program(programs[i][1], ""), "allkeys-lru", "IDLETIME", 5000, "IDLETIME");
        check_saved_usage(node_start_program(programs[i][0], ""),
            node_prepare_program(programs[i][1], ""), "volatile-lfu", "FREQ", 200, "FREQ");
    }
}

/* Clients that cache the key get an invalidation, and subscribers a keyspace event. */
Test(eviction, evictions_cause_invalidations_and_events)
{
    struct node *node = node_start("io-threads 2\nnotify-keyspace-events Ee\n");
    struct raw *reader = raw_open(node_port(node)), *listener = raw_open(node_port(node));
    node_expect(node, "OK", "SET cached v");
    raw_send_text(reader, "HELLO 3\r\nCLIENT TRACKING ON\r\nGET cached\r\n");
    for (int i = 0; i < 3; i++)
        raw_read_reply(reader, 5000);
    raw_send_text(listener, "SUBSCRIBE __keyevent@0__:evicted\r\n");
    raw_read_reply(listener, 5000);
    node_expect(node, "OK", "CONFIG SET maxmemory-policy allkeys-random maxmemory 1");
    struct bytes told = raw_read_reply(reader, 10000);
    cr_expect(bytes_equal(told, BYTES(">2\r\n$10\r\ninvalidate\r\n*1\r\n$6\r\ncached\r\n")), "%s",
        raw_escape(told));
    told = raw_read_reply(listener, 10000);
    cr_expect(bytes_equal(told, BYTES("*3\r\n$7\r\nmessage\r\n$22\r\n__keyevent@0__:evicted\r\n"
                                      "$6\r\ncached\r\n")),
        "%s", raw_escape(told));
    raw_close(reader);
    raw_close(listener);
}

Test(eviction, rename_keeps_the_frequency)
{
    struct node *node =
        node_start("maxmemory-policy allkeys-lfu\nlfu-log-factor 0\nlfu-decay-time 0\n");
    node_expect(node, "OK", "SET {k}a v");
    for (int i = 0; i < 60; i++)
        node_text(node, "GET {k}a");
    int64_t before = node_integer(node, "OBJECT FREQ {k}a");
    cr_expect_gt(before, 50);
    node_expect(node, "OK", "RENAME {k}a {k}b");
    cr_expect_geq(node_integer(node, "OBJECT FREQ {k}b"), before);
}

/* Keys of all types, and the commands that read them: first the key, then the command. */
static const char *const made[] = { "SET s 12345", "RPUSH l 1 2 3", "HSET h a 1 b 2",
    "SADD t a b c", "SADD i 1 2 3", "ZADD z 1 a 2 b", "GEOADD g 1 1 a 2 2 b", "XADD x 1-0 a b",
    "PFADD p a b" };
static const char *const reads[][2] = { { "s", "GET s" }, { "s", "STRLEN s" },
    { "s", "GETRANGE s 0 1" }, { "s", "MGET s none" }, { "s", "GETEX s" }, { "s", "LCS s s" },
    { "s", "GETBIT s 1" }, { "s", "BITCOUNT s" }, { "s", "BITPOS s 1" },
    { "s", "BITFIELD s GET u8 0" }, { "s", "BITFIELD_RO s GET u8 0" }, { "s", "DUMP s" },
    { "s", "EVAL return{redis.call('get','s')} 0" }, { "l", "LLEN l" }, { "l", "LRANGE l 0 -1" },
    { "l", "LINDEX l 0" }, { "l", "LPOS l 1" }, { "l", "SORT l" }, { "l", "SORT_RO l" },
    { "h", "HGET h a" }, { "h", "HMGET h a b" }, { "h", "HGETALL h" }, { "h", "HKEYS h" },
    { "h", "HVALS h" }, { "h", "HLEN h" }, { "h", "HEXISTS h a" }, { "h", "HSTRLEN h a" },
    { "h", "HRANDFIELD h" }, { "h", "HSCAN h 0" }, { "t", "SMEMBERS t" }, { "t", "SISMEMBER t a" },
    { "t", "SMISMEMBER t a" }, { "t", "SCARD t" }, { "t", "SRANDMEMBER t" }, { "t", "SSCAN t 0" },
    { "i", "SINTER i t" }, { "i", "SINTERCARD 2 t i" }, { "i", "SUNION t i" }, { "t", "SDIFF t i" },
    { "i", "SUNIONSTORE none i t" }, { "z", "ZRANGE z 0 -1" }, { "z", "ZRANGE z 0 1 BYSCORE" },
    { "z", "ZREVRANGEBYSCORE z 1 0" }, { "z", "ZRANGEBYLEX z - +" }, { "z", "ZSCORE z a" },
    { "z", "ZMSCORE z a" }, { "z", "ZRANK z a" }, { "z", "ZCARD z" }, { "z", "ZCOUNT z 0 1" },
    { "z", "ZLEXCOUNT z - +" }, { "z", "ZRANDMEMBER z" }, { "z", "ZSCAN z 0" },
    { "z", "ZUNION 1 z" }, { "z", "ZINTER 2 z z" }, { "z", "ZDIFF 1 z" },
    { "z", "ZRANGESTORE none z 0 -1" }, { "g", "GEOPOS g a" }, { "g", "GEODIST g a b" },
    { "g", "GEOHASH g a" }, { "g", "GEOSEARCH g FROMMEMBER a BYRADIUS 1 km" }, { "x", "XLEN x" },
    { "x", "XRANGE x - +" }, { "x", "XREVRANGE x + -" }, { "x", "XREAD STREAMS x 0" },
    { "x", "XINFO STREAM x" }, { "p", "PFCOUNT p" }, { "p", "PFCOUNT p p" } };

/* Sets the idle time or frequency of a key with RESTORE, runs the command, and returns the new one.
 * kind: "IDLETIME" or "FREQ". */
static int64_t usage_after(
    struct client *client, const char *key, const char *kind, int64_t value, const char *command)
{
    redisReply *dump = client_command(client, "DUMP %s", key);
    redisReply *restored = client_command(client, "RESTORE %s 0 %b %s %lld REPLACE", key, dump->str,
        dump->len, kind, (long long)value);
    cr_assert_str_eq(reply_text(restored), "OK");
    freeReplyObject(dump);
    freeReplyObject(restored);
    redisReply *reply = client_command(client, command);
    cr_assert_neq(reply->type, REDIS_REPLY_ERROR, "%s: %s", command, reply->str);
    freeReplyObject(reply);
    return client_integer(client, "OBJECT %s %s", kind, key);
}

/* No command of such a client changes the idle time or the frequency of a key, except TOUCH. */
Test(eviction, client_no_touch_keeps_idle_time_and_frequency)
{
    enum { IDLE = 1000, OFTEN = 10 };
    struct node *node = node_start("lfu-log-factor 0\nlfu-decay-time 0\n");
    struct client *client = node_client(node);
    for (size_t i = 0; i < sizeof(made) / sizeof(*made); i++)
        client_command_kept(client, made[i]);
    for (int lfu = 0; lfu < 2; lfu++) {
        const char *kind = lfu ? "FREQ" : "IDLETIME";
        int64_t value = lfu ? OFTEN : IDLE;
        client_expect(
            client, "OK", "CONFIG SET maxmemory-policy %s", lfu ? "allkeys-lfu" : "allkeys-lru");
        for (size_t i = 0; i < sizeof(reads) / sizeof(*reads); i++) {
            const char *key = reads[i][0], *command = reads[i][1];
            client_expect(client, "OK", "CLIENT NO-TOUCH on");
            int64_t use = usage_after(client, key, kind, value, command);
            cr_expect(lfu ? use == OFTEN : use >= IDLE, "%s counted: %s is %lld", command, kind,
                (long long)use);
            client_expect(client, "OK", "CLIENT NO-TOUCH off");
            use = usage_after(client, key, kind, value, command);
            cr_expect(lfu ? use > OFTEN : use < IDLE, "%s did not count: %s is %lld", command, kind,
                (long long)use);
        }
        client_expect(client, "OK", "CLIENT NO-TOUCH on");
        int64_t use = usage_after(client, "s", kind, value, "TOUCH s");
        cr_expect(lfu ? use > OFTEN : use < IDLE, "TOUCH did not count: %s is %lld", kind,
            (long long)use);
    }
}

static int64_t not_counted(struct node *node)
{
    return node_info_number(node, "mem_not_counted_for_evict");
}

/* Returns an array of `count` elements as JSON text. */
static const char *json_array_of(const char *element, int count)
{
    struct buffer text = {};
    for (int i = 0; i < count; i++)
        buffer_printf(&text, "%s%s", i == 0 ? "[" : ",", element);
    const char *array = scratch_printf("%s]", text.data);
    buffer_free(&text);
    return array;
}

/* The snapshot stalls in the text of a document in slot 0, before it has reached the other keys. */
Test(eviction, a_stalled_snapshot_evicts_nothing)
{
    enum { MB = 1024 * 1024, TEXT_MB = 24 };
    struct node *node =
        node_start("enable-debug-command yes\nrdbcompression no\nrepl-backlog-size 16kb\n"
                   "repl-diskless-sync-delay 0\nmaxmemory-policy allkeys-lru\n");
    node_expect(node, "OK", "JSON.SET {06S} $ %s", json_array_of("0", TEXT_MB));
    node_expect(node, "OK", "JSON.SET {06S} $[*] %s", scratch_printf("\"%0*d\"", MB, 0));
    node_expect(node, "OK", "DEBUG POPULATE 4 key %d", MB);
    int64_t used = node_info_number(node, "used_memory"), before = not_counted(node);
    node_expect(node, "OK", "CONFIG SET maxmemory %lld", (long long)used + 3 * MB);
    struct raw *replica = raw_open_buffered(node_port(node), 16384);
    raw_expect(replica, "+OK\r\n", "REPLCONF capa eof");
    cr_assert(raw_send_text(replica, "PSYNC ? -1\r\n"));
    wait_until(30000, node_info_number(node, "used_memory") > used + (TEXT_MB + 2) * MB);
    for (int i = 0; i < 4; i++)
        node_expect(node, "0", "SETBIT key:%d 0 1", i);
    node_expect(node, "5", "DBSIZE");
    cr_expect_eq(node_info_number(node, "evicted_keys"), 0);
    raw_close(replica);
    wait_until(30000, not_counted(node) < before + 128 * 1024); /* the journal is active now */
}

/* The values that the snapshot has picked count once they are replaced, so they must be few. */
Test(eviction, a_snapshot_holds_few_large_values_of_a_slot)
{
    enum { MB = 1024 * 1024, VALUES = 24 };
    struct node *node = node_start("enable-debug-command yes\nrdb-key-save-delay 100000\n"
                                   "maxmemory-policy allkeys-lru\n");
    node_expect(node, "OK", "DEBUG POPULATE %d {tag} %d", VALUES, MB);
    int64_t used = node_info_number(node, "used_memory");
    node_expect(node, "OK", "CONFIG SET maxmemory %lld", (long long)used + 10 * MB);
    node_expect(node, "Background saving started", "BGSAVE");
    wait_until(30000, node_info_number(node, "current_save_keys_processed") > 0 ||
                          node_info_number(node, "rdb_bgsave_in_progress") == 0);
    for (int i = 0; i < VALUES; i++)
        node_expect(node, "0", "SETBIT {tag}:%d 0 1", i);
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 0");
    wait_until(30000, node_info_number(node, "rdb_bgsave_in_progress") == 0);
    cr_expect_eq(node_info_number(node, "evicted_keys"), 0);
    node_expect(node, "OK", "CONFIG SET maxmemory 0");
    node_expect(node, "OK", "DEBUG RELOAD NOSAVE");
    cr_expect_eq(node_integer(node, "DBSIZE"), VALUES);
}

/* Sends writes to the node until the other client, which has another worker, has a reply. INFO makes
 * the node ask the allocator. */
static void write_until_reply(struct node *node, struct raw *other)
{
    do {
        node_info_number(node, "used_memory");
        node_expect(node, "OK", "SET small v");
    } while (poll(&(struct pollfd){ raw_fd(other), POLLIN }, 1, 0) == 0);
}

/* JSON.SET holds 12 MB of old values until it ends, so that it can be undone. */
Test(eviction, memory_counts_when_the_command_of_another_worker_has_ended)
{
    struct node *node = node_start("io-threads 2\n");
    if (node_info_is(node, "mem_allocator", "sanitizer"))
        cr_skip_test("a sanitizer doesn't count the memory of each thread");
    const char *value = scratch_printf("[\"%0*d\"]", 600, 0);
    node_expect(node, "OK", "JSON.SET big $ %s", json_array_of("{\"v\":0}", 20000));
    node_expect(node, "OK", "JSON.SET big $[*].v %s", value);
    set_limit(node, "allkeys-lru");
    struct raw *other = raw_open(node_port(node));
    for (int i = 0; i < 3; i++) {
        cr_assert(
            raw_send_command(other, 4, (const char *[]){ "JSON.SET", "big", "$[*].v", value }));
        write_until_reply(node, other);
        raw_expect_next(other, "+OK\r\n");
    }
    cr_expect_eq(node_info_number(node, "evicted_keys"), 0);
    node_expect(node, "OK", "CONFIG SET maxmemory-policy noeviction");
    raw_expect(other, ":9000001\r\n", "SETRANGE lasting 9000000 x");
    wait_until(10000, strncmp(client_text(node_client(node), "SET small v"), "-OOM", 4) == 0);
    raw_close(other);
}

Test(eviction, dump_leaves_no_memory_exempted)
{
    struct node *node = node_start("maxmemory 1gb\n");
    node_expect(node, "OK", "JSON.SET j $ %s", json_array_of("[1234567]", 30000));
    int64_t before = not_counted(node);
    client_command_kept(node_client(node), "DUMP j");
    cr_expect_eq(not_counted(node), before);
}

/* The client's own next command evicts the key that it has cached. */
Test(eviction, clients_hear_of_evicted_keys_before_the_reply)
{
    struct node *node = node_start("io-threads 1\nmaxmemory-policy volatile-random\n");
    struct raw *raw = raw_open(node_port(node));
    cr_expect(raw_send_text(raw, "HELLO 3\r\n") && raw_read_reply(raw, 5000).len > 0);
    raw_expect(raw, "+OK\r\n", "CLIENT TRACKING ON");
    raw_expect(raw, "+OK\r\n", "SET k v EX 1000");
    raw_expect(raw, "$1\r\nv\r\n", "GET k");
    raw_send_text(raw, "CONFIG SET maxmemory 1000\r\nPING\r\n");
    raw_expect_next(raw, "+OK\r\n");
    raw_expect_next(raw, ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n");
    raw_expect_next(raw, "+PONG\r\n");
    raw_close(raw);
}
