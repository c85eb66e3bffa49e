/* What TLS costs in slotd, redis-server and Valkey: CPU time per request and per handshake, the
 * delay that handshakes cause for another client, and memory per idle connection. Each server has
 * one thread for requests. The clients have certificates, and all keys are P-256. The servers are
 * measured in turn, and the results are medians.
 *
 * The cost depends heavily on the version of OpenSSL. So slotd is compared with redis-server with
 * the libraries of this system, and then with Redis 8 and Valkey with those of their packages. */
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/pki.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/tls_client.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

TestSuite(bench, .init = nodes_begin, .fini = nodes_end, .timeout = 900);

enum { SERVERS_MAX = 3, ROUNDS_MAX = 25, IDLE_CLIENTS = 500 };
enum { HANDSHAKES_PER_SECOND = 1000, STORM_THREADS = 4 };

struct server {
    const char *name, *program;
    struct node *node;
    int port;
    double rate; /* handshakes per second in the last measure_delay */
};

static SSL_CTX *context; /* of all clients */
static int scale;        /* 1 with BENCH_QUICK, else 3 */

static double cpu_us(const struct server *server)
{
    clockid_t clock;
    struct timespec time;
    cr_assert(clock_getcpuclockid(node_pid(server->node), &clock) == 0);
    clock_gettime(clock, &time);
    return (double)time.tv_sec * 1e6 + (double)time.tv_nsec / 1e3;
}

static struct tls_client *connect_and_ping(const struct server *server, SSL_SESSION *session)
{
    struct tls_client *client =
        tls_client_open(server->port, .context = context, .session = session);
    cr_assert_str_eq(tls_client_ask(client, "PING"), "+PONG\r\n");
    cr_assert_eq(SSL_session_reused(client->ssl), session != NULL);
    return client;
}

static double measure_idle_memory(struct server *server, int unused)
{
    struct tls_client *clients[IDLE_CLIENTS];
    long before = node_rss(server->node);
    for (int i = 0; i < IDLE_CLIENTS; i++)
        clients[i] = connect_and_ping(server, NULL);
    long after = node_rss(server->node);
    for (int i = 0; i < IDLE_CLIENTS; i++)
        tls_client_close(clients[i]);
    return (double)(after - before) / IDLE_CLIENTS / 1000;
}

static double measure_requests(struct server *server, int pipeline)
{
    int count = scale * (pipeline == 1 ? 15000 : 150000);
    const char *output;
    double before = cpu_us(server);
    int code = shell_run(300000, &output,
        "redis-benchmark %s -p %d -q -t set,get -d 32 -r 10000 -n %d -P %d", pki_options(),
        server->port, count, pipeline);
    cr_assert_eq(code, 0, "%s", output);
    return (cpu_us(server) - before) / (2 * count);
}

/* Each connection also sends one request, so that it gets its session ticket. */
static double measure_handshakes(struct server *server, int resumes)
{
    int count = scale * 100;
    struct tls_client *last = connect_and_ping(server, NULL);
    double before = cpu_us(server);
    for (int i = 0; i < count; i++) {
        struct tls_client *next =
            connect_and_ping(server, resumes ? SSL_get_session(last->ssl) : NULL);
        tls_client_close(last);
        last = next;
    }
    tls_client_close(last);
    return (cpu_us(server) - before) / count;
}

static int64_t storm_end;      /* us; set before the threads start */
static atomic_int storm_count; /* handshakes */

static void *make_handshakes(void *server)
{
    for (int64_t next = now_us(); now_us() < storm_end; storm_count++) {
        tls_client_close(connect_and_ping(server, NULL));
        next += 1000000 * STORM_THREADS / HANDSHAKES_PER_SECOND;
        int64_t early = next - now_us();
        if (early > 0)
            usleep((useconds_t)early);
    }
    return NULL;
}

static int compare_values(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static double percentile(double *values, size_t count, size_t percent)
{
    qsort(values, count, sizeof(*values), compare_values);
    return values[count * percent / 100];
}

/* The 99th percentile of another client's round trips, in ms. */
static double measure_delay(struct server *server, int unused)
{
    static double delays[100000];
    size_t count = 0;
    pthread_t threads[STORM_THREADS];
    struct tls_client *client = connect_and_ping(server, NULL);
    int64_t start = now_us();
    storm_end = start + scale * 700000;
    storm_count = 0;
    for (int i = 0; i < STORM_THREADS; i++)
        pthread_create(&threads[i], NULL, make_handshakes, server);
    do {
        int64_t sent = now_us();
        tls_client_ask(client, "PING");
        delays[count++] = (double)(now_us() - sent);
        usleep(1000);
    } while (now_us() < storm_end && count < sizeof(delays) / sizeof(*delays));
    for (int i = 0; i < STORM_THREADS; i++)
        pthread_join(threads[i], NULL);
    server->rate = storm_count * 1e6 / (double)(now_us() - start);
    tls_client_close(client);
    return percentile(delays, count, 99) / 1e3;
}

static const struct row {
    const char *what;
    double (*measure)(struct server *server, int argument);
    int argument;
    double limit;
    bool is_ratio; /* the limit is for slotd's figure divided by the best of the others */
} rows[] = {
    /* Memory comes first: later, the servers would reuse what they have freed. */
    { "kB per idle connection", measure_idle_memory, 0, 0.5, true },
    { "us CPU per request, pipeline 1", measure_requests, 1, 0.7, true },
    { "us CPU per request, pipeline 16", measure_requests, 16, 0.7, true },
    { "us CPU per full handshake", measure_handshakes, false, 1, true },
    { "us CPU per resumed handshake", measure_handshakes, true, 1, true },
    { "ms p99 during 1,000 handshakes/s", measure_delay, 0, 5, false },
};

static void print_row(const struct row *row, struct server *servers, int count, int rounds)
{
    double values[SERVERS_MAX][ROUNDS_MAX], medians[SERVERS_MAX], best = 1e18;
    for (int round = 0; round < rounds; round++)
        for (int turn = 0; turn < count; turn++) {
            int i = (round + turn) % count;
            values[i][round] = row->measure(&servers[i], row->argument);
        }
    printf("%-34s", row->what);
    for (int i = 0; i < count; i++) {
        medians[i] = percentile(values[i], (size_t)rounds, 50);
        printf(" %9.2f", medians[i]);
        best = i > 0 && medians[i] < best ? medians[i] : best;
    }
    double value = row->is_ratio ? medians[0] / best : medians[0];
    printf("   %-7s %s%.2f (at most %.2f)\n", value <= row->limit ? "met" : "NOT MET",
        row->is_ratio ? "ratio " : "", value, row->limit);
    fflush(stdout);
}

/* Server 0 is slotd. */
static void compare(const char *title, struct server *servers, int count)
{
    const char *files = pki_begin(), *wanted = getenv("BENCH_ROUNDS");
    bool quick = getenv("BENCH_QUICK") && getenv("BENCH_QUICK")[0];
    int rounds = wanted && wanted[0] ? atoi(wanted) : quick ? 3 : 5;
    cr_assert(rounds > 0 && rounds <= ROUNDS_MAX, "BENCH_ROUNDS must be 1 to %d", ROUNDS_MAX);
    scale = quick ? 1 : 3;
    printf("%-34s", title);
    for (int i = 0; i < count; i++) {
        servers[i].port = port_reserve();
        servers[i].node = node_start_program(
            servers[i].program, "io-threads 1\ntls-port %d\n%s", servers[i].port, files);
        context = SSL_get_SSL_CTX(tls_client_open(servers[i].port, .certificate = "node")->ssl);
        printf(" %9s", servers[i].name);
    }
    printf("\n");
    for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(*rows); row++)
        print_row(row, servers, count, row->measure == measure_idle_memory ? 1 : rounds);
    printf("%-34s", "handshakes/s that were reached");
    for (int i = 0; i < count; i++)
        printf(" %9.0f", servers[i].rate);
    printf("\n\n");
}

Test(bench, libraries_of_the_system)
{
    struct server servers[] = { { "slotd" }, { "redis", "redis-server" } };
    compare("TLS, this system's OpenSSL", servers, 2);
}

Test(bench, libraries_of_valkey)
{
    const char *slotd = scratch_printf("%s/slotd", scratch_folder());
    struct server servers[] = { { "slotd", slotd }, { "redis 8", node_find_peer("redis") },
        { "valkey", node_find_peer("valkey") } };
    file_write_text(
        slotd, scratch_printf(
                   "#!/bin/sh\nfrom=$(dirname \"%s\"/build/peers/valkey/root/usr/lib/*/libc.so.6)\n"
                   "exec \"$from\"/ld-linux*.so.* --library-path \"$from\" \"%s\" \"$@\"\n",
                   getcwd(NULL, 0), node_program(node_prepare(""))));
    cr_assert(chmod(slotd, 0700) == 0);
    compare("TLS, the OpenSSL of Valkey", servers, 3);
}
