/* Measures how fast 1000 slots move to another primary while a client writes to them: with CLUSTER
 * MIGRATESLOTS between slotd nodes and between Valkey nodes, and with redis-cli between
 * redis-server nodes. The servers take turns, and each figure is the median of BENCH_ROUNDS rounds
 * (3). Used by `make bench-slots`. BENCH_KEYS=N runs only that number of keys, with a set of
 * BENCH_MEMBERS. BENCH_SERVERS=1 runs only slotd, and 2 only slotd and Valkey. */
#include "common/slot.h"
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

TestSuite(slots, .init = nodes_begin, .fini = nodes_end, .timeout = 7200);

enum { SLOTS = 1000, VALUE_SIZE = 100, BATCH = 1000, ROUNDS_MAX = 15, LIMIT = 1800 * 1000 };
enum { SLOTD, VALKEY, REDIS, SERVERS };
enum figure { RATE, CPU, LONGEST, LONGEST_BEFORE, SOURCE_MEMORY, TARGET_MEMORY, FIGURES };

static const char *const server_names[SERVERS] = { "slotd", "Valkey", "redis-server" };

static const struct {
    const char *name;
    int decimals;
} figures[FIGURES] = {
    [RATE] = { "keys per second", 0 },
    [CPU] = { "CPU time of both nodes per key, us", 2 },
    [LONGEST] = { "longest write, ms", 1 },
    [LONGEST_BEFORE] = { "longest write in the second before the move, ms", 1 },
    [SOURCE_MEMORY] = { "peak memory of the source, % more than before", 1 },
    [TARGET_MEMORY] = { "peak memory of the target, % more than the source had", 1 },
};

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
    char value[VALUE_SIZE + 1] = {};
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

/* ---- The client ---- */

/* Writes to one slot after the other, with a pause of 0.1 ms. Every tenth write adds a member to
 * the large set, if there is one. Its thread owns all but the atomic fields until it has ended. */
struct timer {
    pthread_t thread;
    struct raw *nodes[2]; /* source and target */
    bool has_moved[SLOTS];
    bool adds_members;
    long added;
    atomic_long writes;
    _Atomic int64_t longest_us; /* with redirects */
    atomic_bool stop, failed;
};

static struct bytes timer_ask(struct raw *node, const char *command)
{
    return raw_send_text(node, command) ? raw_read_reply(node, LIMIT) : BYTES("");
}

static bool timer_write(struct timer *timer, unsigned slot, const char *command)
{
    for (;;) {
        struct bytes reply = timer_ask(timer->nodes[timer->has_moved[slot]], command);
        if (bytes_start_with(reply, BYTES("-ASK"))) {
            timer_ask(timer->nodes[1], "ASKING\r\n");
            reply = timer_ask(timer->nodes[1], command);
        }
        if (!bytes_start_with(reply, BYTES("-MOVED")))
            return reply.len > 0 && reply.data[0] != '-';
        timer->has_moved[slot] = !timer->has_moved[slot];
    }
}

static void *timer_run(void *context)
{
    struct timer *timer = context;
    for (long i = 0; !timer->stop && !timer->failed; timer->writes = ++i) {
        char command[100];
        bool adds = timer->adds_members && i % 10 == 9;
        unsigned slot = adds ? 0 : (unsigned)(i % SLOTS);
        if (adds)
            sprintf(command, "SADD %slarge new:%ld\r\n", tag_of(slot), timer->added++);
        else
            sprintf(command, "SET %s%u %ld\r\n", tag_of(slot), slot, i);
        int64_t begin = now_us();
        timer->failed = !timer_write(timer, slot, command);
        int64_t took = now_us() - begin;
        if (took > timer->longest_us)
            timer->longest_us = took;
        usleep(100);
    }
    return NULL;
}

/* The longest write since the last call, in ms, once all slots have been written again. */
static double timer_take_longest(struct timer *timer)
{
    long end = timer->writes + SLOTS;
    wait_until(LIMIT, timer->writes > end || timer->failed);
    cr_assert_not(timer->failed, "a write has failed");
    return (double)atomic_exchange(&timer->longest_us, 0) / 1000;
}

/* ---- One move ---- */

static double cpu_seconds(struct node *node)
{
    static const char *const fields[] = { "used_cpu_sys", "used_cpu_user", "used_cpu_sys_children",
        "used_cpu_user_children" };
    double sum = 0;
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
        sum += atof(node_info(node, fields[i]));
    return sum;
}

/* The most bytes that the process has had resident since the last call. The kernel misses no peak,
 * as a server's own samples can. */
static double take_peak_memory(struct node *node)
{
    const char *output;
    int pid = (int)node_pid(node);
    int status = shell_run(10000, &output,
        "awk '/^VmHWM/ { print $2 }' /proc/%d/status && echo 5 >/proc/%d/clear_refs", pid, pid);
    cr_assert_eq(status, 0, "%s", output);
    return atof(output) * 1024;
}

/* Returns the bytes that a child process of the source has copied. */
static double move_atomically(struct node *source, struct node *target)
{
    const char *jobs;
    int64_t deadline = wait_deadline(600000);
    node_expect(
        source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 %d NODE %s", SLOTS - 1, node_id(target));
    while (!strstr(jobs = node_text(source, "CLUSTER GETSLOTMIGRATIONS"), "state, success")) {
        cr_assert(!strstr(jobs, "state, failed") && now_ms() < deadline, "%s", jobs);
        usleep(2000);
    }
    return atof(strstr(jobs, "cow_size, ") + strlen("cow_size, "));
}

static double move_with_redis_cli(struct node *source, struct node *target)
{
    cr_assert_eq(system(scratch_printf("redis-cli --cluster reshard %s --cluster-from %s "
                                       "--cluster-to %s --cluster-slots %d --cluster-yes "
                                       "--cluster-pipeline 100 >/dev/null",
                     node_address(source), node_id(source), node_id(target), SLOTS)),
        0);
    return 0;
}

static void measure(bool is_atomic, long keys, long members, double result[FIGURES])
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 60000\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct timer timer = { .nodes = { raw_open(node_port(source)), raw_open(node_port(target)) },
        .adds_members = members > 0 };
    fill(source, keys, members);
    take_peak_memory(source);
    take_peak_memory(target);
    double memory = take_peak_memory(source);
    cr_assert_eq(pthread_create(&timer.thread, NULL, timer_run, &timer), 0);
    timer_take_longest(&timer);
    sleep(1);
    result[LONGEST_BEFORE] = timer_take_longest(&timer);

    double cpu = cpu_seconds(source) + cpu_seconds(target);
    int64_t begin = now_us();
    double copied = (is_atomic ? move_atomically : move_with_redis_cli)(source, target);
    result[RATE] = (double)keys * 1e6 / (double)(now_us() - begin);
    result[CPU] = (cpu_seconds(source) + cpu_seconds(target) - cpu) * 1e6 / (double)keys;
    result[LONGEST] = timer_take_longest(&timer);
    timer.stop = true;
    pthread_join(timer.thread, NULL);
    result[SOURCE_MEMORY] = ((take_peak_memory(source) + copied) / memory - 1) * 100;
    result[TARGET_MEMORY] = (take_peak_memory(target) / memory - 1) * 100;

    cr_expect_eq(node_integer(target, "DBSIZE"), keys + (members > 0));
    cr_expect_eq(node_integer(target, "SCARD %s", scratch_printf("%slarge", tag_of(0))),
        members + timer.added);
    for (int i = 0; i < 2; i++) {
        raw_close(timer.nodes[i]);
        node_kill(cluster->nodes[i]);
    }
}

/* ---- The tables ---- */

static int compare_doubles(const void *one, const void *other)
{
    double a = *(const double *)one, b = *(const double *)other;
    return (a > b) - (a < b);
}

static void print_target(const char *name, bool is_met)
{
    printf("%s: %s\n", name, is_met ? "met" : "NOT MET");
}

/* A server that is missing has a rate of 0. */
static void print_table(long keys, long members, double medians[SERVERS][FIGURES])
{
    const double *slotd = medians[SLOTD];
    printf("\n| %ld keys%s |", keys,
        members > 0 ? scratch_printf(" and a set of %ld members", members) : "");
    for (int server = 0; server < SERVERS; server++)
        printf(" %s |", server_names[server]);
    printf("\n|---|---|---|---|\n");
    for (int figure = 0; figure < FIGURES; figure++) {
        printf("| %s |", figures[figure].name);
        for (int server = 0; server < SERVERS; server++)
            if (medians[server][RATE] > 0)
                printf(" %.*f |", figures[figure].decimals, medians[server][figure]);
            else
                printf(" not run |");
        printf("\n");
    }
    printf("\n");
    if (members == 0 && medians[VALKEY][RATE] > 0) {
        double ratio = slotd[RATE] / medians[VALKEY][RATE];
        print_target(scratch_printf("4 times Valkey's rate (it is %.1f)", ratio), ratio >= 4);
    }
    if (members == 0)
        print_target("150,000 keys per second", slotd[RATE] >= 150000);
    print_target("longest write 5 ms", slotd[LONGEST] <= 5);
    print_target("5 % more memory", slotd[SOURCE_MEMORY] <= 5 && slotd[TARGET_MEMORY] <= 5);
    fflush(stdout);
}

static long read_variable(const char *name, long otherwise)
{
    return getenv(name) != NULL ? atol(getenv(name)) : otherwise;
}

static void compare(const char *const programs[SERVERS], long keys, long members)
{
    double values[SERVERS][FIGURES][ROUNDS_MAX] = {}, medians[SERVERS][FIGURES];
    long rounds = read_variable("BENCH_ROUNDS", 3);
    cr_assert(rounds > 0 && rounds <= ROUNDS_MAX && keys >= SLOTS);
    for (int round = 0; round < rounds; round++) {
        for (int server = 0; server < SERVERS; server++) {
            double result[FIGURES];
            if (programs[server] == NULL || server >= read_variable("BENCH_SERVERS", SERVERS))
                continue;
            setenv("SERVER", programs[server], 1);
            measure(server != REDIS, keys, members, result);
            for (int figure = 0; figure < FIGURES; figure++)
                values[server][figure][round] = result[figure];
        }
    }
    for (int server = 0; server < SERVERS; server++) {
        for (int figure = 0; figure < FIGURES; figure++) {
            qsort(values[server][figure], (size_t)rounds, sizeof(double), compare_doubles);
            medians[server][figure] = values[server][figure][rounds / 2];
        }
    }
    print_table(keys, members, medians);
}

Test(slots, compare)
{
    const char *const programs[SERVERS] = { scratch_printf("%s", server_path()),
        node_peer_or_null("valkey"), "redis-server" };
    compare(programs, read_variable("BENCH_KEYS", 200000), read_variable("BENCH_MEMBERS", 0));
    if (getenv("BENCH_KEYS") != NULL)
        return;
    compare(programs, 2000000, 0);
    compare(programs, 200000, 1000000);
}
