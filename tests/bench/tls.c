/* What TLS costs in slotd, redis-server and Valkey: CPU time per request and per handshake, the
 * delay that handshakes cause for another client, and memory per idle connection. Each server has
 * one thread for requests. The clients have certificates, whose keys are P-256. They ask for
 * X25519 as the key exchange, which is OpenSSL's default, whatever the system's openssl.cnf prefers.
 * The servers are measured in turn, and the results are medians.
 *
 * The cost depends heavily on the version of OpenSSL. So slotd is compared with redis-server with
 * the libraries of this system, and then with Redis 8 and Valkey with those of their packages.
 * A third comparison leaves each server with the libraries that it is installed with. */
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/pki.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/tls_client.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

TestSuite(bench, .init = nodes_begin, .fini = nodes_end, .timeout = 900);

enum { SERVERS_MAX = 3, ROUNDS_MAX = 25, IDLE_CLIENTS = 500, BUSY_CLIENTS = 50 };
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

static int64_t requests_served(const struct server *server)
{
    return node_info_number(server->node, "total_commands_processed");
}

/* The measurement begins when the handshakes of redis-benchmark are over. */
static double measure_command(struct server *server, const char *command, int pipeline)
{
    int64_t warm = requests_served(server) + 100 * BUSY_CLIENTS * pipeline;
    FILE *benchmark = popen(scratch_printf("echo $$; exec redis-benchmark %s -p %d -t %s -d 32 "
                                           "-r 10000 -c %d -n 10000000 -P %d >/dev/null",
                                pki_options(), server->port, command, BUSY_CLIENTS, pipeline),
        "r");
    char pid[32];
    cr_assert(benchmark && fgets(pid, sizeof(pid), benchmark));
    wait_until(60000, requests_served(server) > warm);
    int64_t first = requests_served(server);
    double before = cpu_us(server);
    usleep((useconds_t)scale * 250000);
    double used = cpu_us(server) - before;
    int64_t count = requests_served(server) - first;
    kill(atoi(pid), SIGKILL);
    pclose(benchmark);
    return used / (double)count;
}

static double measure_requests(struct server *server, int pipeline)
{
    double set = measure_command(server, "set", pipeline);
    return (set + measure_command(server, "get", pipeline)) / 2;
}

/* Each connection also sends one request, so that it gets its session ticket. */
static double measure_handshakes(struct server *server, int resumes)
{
    int count = scale * 20;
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

/* Set before the threads start. */
static int64_t storm_end; /* us */
static bool storm_resumes;

static atomic_int storm_count; /* handshakes */

static void *make_handshakes(void *server)
{
    struct tls_client *last = NULL;
    for (int64_t next = now_us(); now_us() < storm_end; storm_count++) {
        struct tls_client *client =
            connect_and_ping(server, last && storm_resumes ? SSL_get_session(last->ssl) : NULL);
        if (last)
            tls_client_close(last);
        last = client;
        next += 1000000 * STORM_THREADS / HANDSHAKES_PER_SECOND;
        int64_t early = next - now_us();
        if (early > 0)
            usleep((useconds_t)early);
    }
    if (last)
        tls_client_close(last);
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
static double measure_delay(struct server *server, int resumes)
{
    static double delays[100000];
    size_t count = 0;
    pthread_t threads[STORM_THREADS];
    struct tls_client *client = connect_and_ping(server, NULL);
    int64_t start = now_us();
    storm_end = start + scale * 700000;
    storm_resumes = resumes;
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
    /* Measurements of each server in a round. The speed of a shared machine can change by a third
     * within a second, so the turns are short where that is possible. */
    int turns;
} rows[] = {
    /* Memory comes first: later, the servers would reuse what they have freed. */
    { "kB per idle connection", measure_idle_memory, 0, 0.5, true, 1 },
    { "us CPU per request, pipeline 1", measure_requests, 1, 0.7, true, 1 },
    { "us CPU per request, pipeline 16", measure_requests, 16, 0.7, true, 1 },
    { "us CPU per full handshake", measure_handshakes, false, 1, true, 20 },
    { "us CPU per resumed handshake", measure_handshakes, true, 1, true, 20 },
    { "ms p99 during full handshakes", measure_delay, false, 5, false, 1 },
    { "ms p99 during resumed handshakes", measure_delay, true, 5, false, 1 },
};

static void print_row(const struct row *row, struct server *servers, int count, int rounds)
{
    double values[SERVERS_MAX][ROUNDS_MAX] = {}, medians[SERVERS_MAX], best = 1e18;
    for (int round = 0; round < rounds; round++)
        for (int turn = 0; turn < row->turns * count; turn++) {
            int i = (round + turn) % count;
            values[i][round] += row->measure(&servers[i], row->argument) / row->turns;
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
    if (row->measure == measure_delay) {
        printf("%-34s", "  handshakes per second, of 1,000");
        for (int i = 0; i < count; i++)
            printf(" %9.0f", servers[i].rate);
        printf("\n");
    }
    fflush(stdout);
}

/* The clients share the processors with the server, so they save what they can. */
static int trust_server(X509_STORE_CTX *store, void *arg)
{
    return 1;
}

/* Server 0 is slotd. */
static void compare(const char *title, struct server *servers, int count)
{
    const char *files = pki_begin(), *wanted = getenv("BENCH_ROUNDS");
    const char *only = getenv("BENCH_TLS_ROWS");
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
        cr_assert(SSL_CTX_set1_groups_list(context, "X25519:P-256"));
        SSL_CTX_set_cert_verify_callback(context, trust_server, NULL);
        printf(" %9s", servers[i].name);
    }
    printf("\n");
    for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(*rows); row++)
        if (!only || strstr(row->what, only))
            print_row(row, servers, count, row->measure == measure_idle_memory ? 1 : rounds);
    printf("\n");
}

Test(bench, libraries_of_the_system)
{
    struct server servers[] = { { "slotd" }, { "redis", "redis-server" } };
    compare("TLS, this system's OpenSSL", servers, 2);
}

Test(bench, libraries_as_installed)
{
    struct server servers[] = { { "slotd" }, { "redis 8", node_find_peer("redis") },
        { "valkey", node_find_peer("valkey") } };
    compare("TLS, each with its own OpenSSL", servers, 3);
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
