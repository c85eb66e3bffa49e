/* What TLS costs in slotd, redis-server and Valkey: CPU time per request and per handshake, the
 * delay that handshakes cause for another client, and memory per idle connection. Each server has
 * one thread for requests. The clients have certificates, and all keys are P-256. */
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
#include <time.h>
#include <unistd.h>

TestSuite(bench, .init = nodes_begin, .fini = nodes_end, .timeout = 900);

enum { SERVERS_MAX = 3, IDLE_CLIENTS = 500, HANDSHAKES_PER_SECOND = 1000, STORM_THREADS = 4 };

struct server {
    const char *name;
    struct node *node;
    int port;
};

static SSL_CTX *context; /* of all clients */
static int scale;        /* 1 with BENCH_QUICK, else 5 */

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

static double measure_idle_memory(const struct server *server, int unused)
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

static double measure_requests(const struct server *server, int pipeline)
{
    int count = scale * (pipeline == 1 ? 30000 : 200000);
    const char *output;
    double before = cpu_us(server);
    int code = shell_run(300000, &output,
        "redis-benchmark %s -p %d -q -t set,get -d 32 -r 10000 -n %d -P %d", pki_options(),
        server->port, count, pipeline);
    cr_assert_eq(code, 0, "%s", output);
    return (cpu_us(server) - before) / (2 * count);
}

/* Each connection also sends one request, so that it gets its session ticket. */
static double measure_handshakes(const struct server *server, int resumes)
{
    int count = scale * 200;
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

static atomic_int storm_left; /* handshakes */

static void *make_handshakes(void *server)
{
    for (int64_t next = now_us(); atomic_fetch_sub(&storm_left, 1) > 0;) {
        tls_client_close(connect_and_ping(server, NULL));
        next += 1000000 * STORM_THREADS / HANDSHAKES_PER_SECOND;
        int64_t early = next - now_us();
        if (early > 0)
            usleep((useconds_t)early);
    }
    return NULL;
}

static int compare_delays(const void *a, const void *b)
{
    return *(const int *)a - *(const int *)b;
}

/* The 99th percentile of another client's round trips, in ms. */
static double measure_delay(const struct server *server, int unused)
{
    static int delays[100000];
    size_t count = 0;
    pthread_t threads[STORM_THREADS];
    struct tls_client *client = connect_and_ping(server, NULL);
    int total = scale * 400;
    int64_t start = now_us();
    storm_left = total;
    for (int i = 0; i < STORM_THREADS; i++)
        pthread_create(&threads[i], NULL, make_handshakes, (void *)server);
    do {
        int64_t sent = now_us();
        tls_client_ask(client, "PING");
        delays[count++] = (int)(now_us() - sent);
        usleep(1000);
    } while (storm_left > 0 && count < sizeof(delays) / sizeof(*delays));
    for (int i = 0; i < STORM_THREADS; i++)
        pthread_join(threads[i], NULL);
    double rate = total * 1e6 / (double)(now_us() - start);
    if (rate < 0.9 * HANDSHAKES_PER_SECOND)
        printf("  (only %.0f handshakes per second were reached with %s)\n", rate, server->name);
    qsort(delays, count, sizeof(*delays), compare_delays);
    return delays[count * 99 / 100] / 1e3;
}

static const struct row {
    const char *what;
    double (*measure)(const struct server *server, int argument);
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

Test(bench, tls)
{
    const char *files = pki_begin(), *valkey = "build/peers/valkey/server";
    const char *programs[] = { NULL, "redis-server", valkey };
    struct server servers[SERVERS_MAX] = { { "slotd" }, { "redis" }, { "valkey" } };
    int count = file_exists(valkey) ? 3 : 2;
    scale = getenv("BENCH_QUICK") && getenv("BENCH_QUICK")[0] ? 1 : 5;
    printf("%-34s", "With TLS");
    for (int i = 0; i < count; i++) {
        servers[i].port = port_reserve();
        servers[i].node = node_start_program(
            programs[i], "io-threads 1\ntls-port %d\n%s", servers[i].port, files);
        context = SSL_get_SSL_CTX(tls_client_open(servers[i].port, .certificate = "node")->ssl);
        printf(" %9s", servers[i].name);
    }
    printf("\n");
    for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(*rows); row++) {
        double values[SERVERS_MAX], best = 1e18;
        for (int i = 0; i < count; i++)
            values[i] = row->measure(&servers[i], row->argument);
        printf("%-34s", row->what);
        for (int i = 0; i < count; i++) {
            printf(" %9.2f", values[i]);
            best = i > 0 && values[i] < best ? values[i] : best;
        }
        double value = row->is_ratio ? values[0] / best : values[0];
        printf("   %-7s %s%.2f (at most %.2f)\n", value <= row->limit ? "met" : "NOT MET",
            row->is_ratio ? "ratio " : "", value, row->limit);
        fflush(stdout);
    }
}
