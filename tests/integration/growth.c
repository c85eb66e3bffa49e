/* Commands whose cost once grew with the square of their elements. Each runs at two sizes, and the
 * CPU time of the server per element must be about the same; or at one size, at which quadratic
 * work would exceed the time limit. */
#include "tests/support/choice.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <time.h>

TestSuite(growth, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum {
    SMALL = 200,
    LARGE = 16 * SMALL,
    FACTOR_MAX = 4, /* of the time per element; quadratic work has 16 */
    ROUNDS = 20,    /* one is enough if nothing disturbs it */
};

/* Both scripts have the size in `n`, and in `t` that many pairs of a score and a member. */
struct work {
    const char *limit; /* a directive that is 0 for `prepare`, and n - 1 for `measured` */
    const char *prepare, *measured;
};

static void run_script(struct node *node, const char *script, int size)
{
    const char *whole =
        scratch_printf("local n, t = tonumber(ARGV[1]), {} "
                       "for i = 1, n do t[2 * i - 1], t[2 * i] = i + 0.5, 'm' .. i end "
                       "%s return 1",
            script);
    node_expect(node, "1", "EVAL %s 0 %d", whole, size);
}

static double cpu_ns(struct node *node)
{
    clockid_t cpu;
    struct timespec used;
    cr_assert_eq(clock_getcpuclockid(node_pid(node), &cpu), 0);
    clock_gettime(cpu, &used);
    return (double)used.tv_sec * 1e9 + (double)used.tv_nsec;
}

static double measure_scripts(struct node *node, const void *arg, int size)
{
    const struct work *work = arg;
    node_expect(node, "OK", "FLUSHALL SYNC");
    if (work->limit)
        node_expect(node, "OK", "CONFIG SET %s 0", work->limit);
    run_script(node, work->prepare, size);
    if (work->limit)
        node_expect(node, "OK", "CONFIG SET %s %d", work->limit, size - 1);
    double before = cpu_ns(node);
    run_script(node, work->measured, size);
    return cpu_ns(node) - before;
}

/* measure returns the CPU time in ns for that many elements. */
static void expect_linear_time(
    struct node *node, double (*measure)(struct node *, const void *arg, int size), const void *arg)
{
    double small = 0, large = 0;
    measure(node, arg, SMALL); /* warms up, and compiles scripts */
    for (int round = 0; round < ROUNDS; round++) {
        small = measure(node, arg, SMALL) / SMALL;
        large = measure(node, arg, LARGE) / LARGE;
        if (large < FACTOR_MAX * small)
            return;
    }
    cr_assert_fail(
        "%.0f ns for each of %d elements, but %.0f ns for each of %d", small, SMALL, large, LARGE);
}

static void expect_linear(struct work work)
{
    struct node *node = node_start("io-threads 1\nhll-sparse-max-bytes 10000\n");
    if (node_info_is(node, "mem_allocator", "sanitizer"))
        cr_skip_test("with a sanitizer, a listpack is copied whenever it grows");
    expect_linear_time(node, measure_scripts, &work);
}

Test(growth, hset_of_more_fields_than_a_listpack_takes)
{
    expect_linear(
        (struct work){ "hash-max-listpack-entries", "", "redis.call('HSET', 'k', unpack(t))" });
}

Test(growth, zadd_of_more_members_than_a_listpack_takes)
{
    expect_linear(
        (struct work){ "zset-max-listpack-entries", "", "redis.call('ZADD', 'k', unpack(t))" });
}

Test(growth, zunionstore_into_a_listpack)
{
    expect_linear((struct work){ "zset-max-listpack-entries",
        "redis.call('ZADD', 'from', unpack(t, 3))", "redis.call('ZUNIONSTORE', 'k', 1, 'from')" });
}

Test(growth, lrem_of_every_second_element)
{
    expect_linear((struct work){ NULL,
        "for i = 1, n do t[2 * i] = 'a' end redis.call('RPUSH', 'k', unpack(t))",
        "redis.call('LREM', 'k', 0, 'a')" });
}

Test(growth, pfmerge_of_a_sparse_hyperloglog)
{
    expect_linear((struct work){ NULL, "redis.call('PFADD', 'from', unpack(t, 1, n))",
        "for i = 1, 4 do redis.call('PFMERGE', i, 'from') end" });
}

Test(growth, script_with_many_undeclared_slots)
{
    expect_linear((struct work){ NULL, "",
        "for database = 0, 15 do redis.call('SELECT', database) "
        "for i = 1, 2 * n do redis.call('EXISTS', i) end end" });
}

/* Searching from the head, this would take minutes. */
Test(growth, lrem_with_a_negative_count_searches_from_the_tail)
{
    node_expect(node_start("io-threads 1\n"), "500000", "EVAL %s 1 k",
        "local t = {} for i = 1, 5000 do t[i] = 'a' end "
        "for i = 1, 100 do redis.call('RPUSH', 'k', unpack(t)) end "
        "for i = 1, 20000 do redis.call('RPUSH', 'k', 'b') redis.call('LREM', 'k', -1, 'b') end "
        "return redis.call('LLEN', 'k')");
}

/* Lua's own hash function skips the bytes in which these strings differ; with it, this would take
 * about a minute. */
Test(growth, script_with_many_similar_long_strings)
{
    node_expect(node_start("io-threads 1\n"), "100000", "EVAL %s 0",
        "local t, rest = {}, ('x'):rep(250) "
        "for i = 1, 100000 do t[i] = rest .. 100000 + i .. '}' end return #t");
}

/* Half of the keys have the tag. The limits are over seven standard deviations away. */
Test(growth, randomkey_finds_the_keys_of_a_new_hash_tag)
{
    node_expect(node_start("io-threads 1\n"), "1", "EVAL %s 0",
        "for i = 1, 5000 do redis.call('SET', i, 1) end redis.call('RANDOMKEY') "
        "for i = 1, 5000 do redis.call('SET', '{t}' .. i, 1) end local tagged = 0 "
        "for i = 1, 200 do if redis.call('RANDOMKEY'):find('{') then tagged = tagged + 1 end end "
        "return tagged > 45 and tagged < 155");
}

static double measure_transaction(struct node *node, const void *script, int size)
{
    struct client *client = node_client(node);
    cr_assert(client_queue(client, "MULTI"));
    for (int i = 0; i < size; i++)
        cr_assert(client_queue(client, "EVAL %s 1 %d", (const char *)script, i));
    client_expect_success(client, 1 + size);
    double before = cpu_ns(node);
    cr_assert(client_queue(client, "EXEC"));
    client_expect_success(client, 1);
    return cpu_ns(node) - before;
}

Test(growth, transaction_of_scripts_in_many_slots)
{
    expect_linear_time(node_start("io-threads 1\n"), measure_transaction, "return 1");
}

static void write_users(const char *path, int count)
{
    FILE *file = fopen(path, "w");
    cr_assert_not_null(file);
    for (int i = 0; i < count; i++)
        fprintf(file, "user u%d\n", i);
    cr_assert_eq(fclose(file), 0);
}

/* The users are new at the first load, and are kept at the second. */
static double measure_acl_load(struct node *node, const void *path, int size)
{
    write_users(path, 0);
    node_expect(node, "OK", "ACL LOAD");
    write_users(path, 4 * size); /* a comparison of names is cheap beside the rest */
    double before = cpu_ns(node);
    node_expect(node, "OK", "ACL LOAD");
    node_expect(node, "OK", "ACL LOAD");
    return cpu_ns(node) - before;
}

/* A long test, so that it isn't run with the sanitizers, whose realloc copies at every call. */
Test(growth, acl_load_of_many_users, LONG_TEST)
{
    const char *path = scratch_path("users.acl");
    write_users(path, 0);
    struct node *node = node_start(scratch_printf("io-threads 1\naclfile %s\n", path));
    expect_linear_time(node, measure_acl_load, path);
}
