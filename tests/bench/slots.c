/* Measures how fast 1000 slots move to another primary while clients write to them: with CLUSTER
 * MIGRATESLOTS between slotd nodes and between Valkey nodes, and with redis-cli between redis-server
 * nodes. Used by `make bench-slots`. BENCH_KEYS=N chooses one number of keys. */
#include "common/slot.h"
#include "tests/support/cluster.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <stdio.h>
#include <stdlib.h>

TestSuite(slots, .init = nodes_begin, .fini = nodes_end, .timeout = 3600);

enum { SLOTS = 1000, VALUE_SIZE = 100, BATCH = 1000, MEMBERS = 1000000, LIMIT = 1800 * 1000 };

/* A hash tag for each of the slots. */
static const char *tag_of(unsigned slot)
{
    static char tags[SLOTS][12];
    for (unsigned n = 0; tags[slot][0] == '\0'; n++) {
        char tag[12];
        unsigned found = slot_of_key((struct bytes){ tag, (size_t)sprintf(tag, "{%u}", n) });
        if (found < SLOTS && tags[found][0] == '\0')
            strcpy(tags[found], tag);
    }
    return tags[slot];
}

static void fill(struct node *node, long keys, long members)
{
    char value[VALUE_SIZE + 1] = { 0 };
    memset(value, 'v', VALUE_SIZE);
    for (long i = 0; i < keys + members; i++) {
        if (i < keys)
            client_queue(node_client(node), "SET %s%ld %s", tag_of(i % SLOTS), i, value);
        else
            client_queue(node_client(node), "SADD %slarge member:%ld", tag_of(0), i);
        if ((i + 1) % BATCH == 0 || i + 1 == keys + members)
            client_expect_success(node_client(node), (int)(i % BATCH) + 1);
    }
}

static double cpu_seconds(struct node *node)
{
    static const char *const fields[] = { "used_cpu_sys", "used_cpu_user", "used_cpu_sys_children",
        "used_cpu_user_children" };
    double sum = 0;
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
        sum += atof(node_info(node, fields[i]));
    return sum;
}

static bool has_ended(struct node *source)
{
    const char *jobs = node_text(source, "CLUSTER GETSLOTMIGRATIONS");
    cr_assert_null(strstr(jobs, "state, failed"), "%s", jobs);
    return strstr(jobs, "state, success") != NULL;
}

static void move(struct node *source, struct node *target, bool is_atomic)
{
    if (is_atomic) {
        node_expect(source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 %d NODE %s", SLOTS - 1,
            node_id(target));
        wait_until(LIMIT, has_ended(source));
        return;
    }
    cr_assert_eq(system(scratch_printf("redis-cli --cluster reshard %s --cluster-from %s "
                                       "--cluster-to %s --cluster-slots %d --cluster-yes "
                                       "--cluster-pipeline 100 >/dev/null",
                     node_address(source), node_id(source), node_id(target), SLOTS)),
        0);
}

static void measure(const char *name, bool is_atomic, long keys, long members)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 60000\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    fill(source, keys, members);
    struct writer *writer = writer_start(cluster,
        &(struct writer_options){ .threads = 1, .slot_max = SLOTS - 1, .reply_ms = LIMIT });
    writer_wait_round(writer, LIMIT);
    double memory = (double)node_info_number(source, "used_memory");
    double cpu = cpu_seconds(source) + cpu_seconds(target);
    int64_t begin = now_ms();
    move(source, target, is_atomic);
    int64_t end = now_ms();
    cpu = cpu_seconds(source) + cpu_seconds(target) - cpu;
    double peak = (double)node_info_number(source, "used_memory_peak");
    writer_wait(writer, 10, LIMIT);
    writer_stop(writer);
    cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    printf("%-13s %8ld keys%s: %8.0f keys per second, %5.2f us of CPU per key, longest write %4lld "
           "ms, source's memory %+.1f %%\n",
        name, keys, members > 0 ? " and a large set" : "",
        (double)keys * 1000 / (double)(end - begin), cpu * 1e6 / (double)keys,
        (long long)writer_longest_outage(writer, begin, end, 0, SLOTS - 1),
        (peak / memory - 1) * 100);
    fflush(stdout);
    writer_free(writer);
    node_kill(source);
    node_kill(target);
}

static void measure_all(const char *name, const char *program, bool is_atomic)
{
    const char *keys = getenv("BENCH_KEYS");
    if (program)
        setenv("SERVER", program, 1);
    measure(name, is_atomic, keys ? atol(keys) : 200000, 0);
    if (keys)
        return;
    measure(name, is_atomic, 2000000, 0);
    measure(name, is_atomic, 200000, MEMBERS);
}

Test(slots, slotd)
{
    measure_all("slotd", NULL, true);
}

Test(slots, valkey)
{
    measure_all("Valkey", node_find_peer("valkey"), true);
}

Test(slots, redis_cli)
{
    measure_all("redis-server", "redis-server", false);
}
