/* Measures the dashboard: from a key to its paint, from a failover to the screen, and what it costs
 * while nobody presses a key, with clusters of 6 and of 200 nodes. The nodes are one process that
 * answers as all of them, so they don't affect the figures. Used by `make bench-console`;
 * $CONSOLE is the program, default build/slotctl. */
#include "common/buffer.h"
#include "common/memory.h"
#include "common/number.h"
#include <arpa/inet.h>
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/listener.h>
#include <fcntl.h>
#include <hiredis/hiredis.h>
#include <poll.h>
#include <pty.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

enum {
    ROWS = 50,
    COLUMNS = 160,
    START_MS = 6000,
    IDLE_MS = 60000, /* once per minute, the dashboard looks for keys in wrong places */
    FAILOVERS = 5,
    FAILOVER_MS = 30000,
    HISTORY_MS = 180000, /* at most, until the history is full */
    KEYS = 100,
    SLOT_KEYS = 600,
    NODES_MAX = 200,
};

static int64_t bench_read_clock(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static int64_t bench_now_us(void)
{
    return bench_read_clock(CLOCK_MONOTONIC);
}

static void bench_fail(const char *what)
{
    fprintf(stderr, "bench-console: %s: %s\n", what, strerror(errno));
    exit(1);
}

/* --- Targets --- */

static struct target {
    int nodes;
    const char *what;
    double value, limit;
} targets[16];
static size_t target_count;

static void bench_expect(int nodes, const char *what, double value, double limit)
{
    targets[target_count++] = (struct target){ nodes, what, value, limit };
}

static void bench_print_targets(void)
{
    printf("\nTargets:\n");
    for (size_t i = 0; i < target_count; i++) {
        const struct target *target = &targets[i];
        printf("  %-7s %3d nodes, %-40s %7.2f  (at most %.2f)\n",
            target->value <= target->limit ? "met" : "MISSED", target->nodes, target->what,
            target->value, target->limit);
    }
}

/* --- Nodes --- */

/* The first half are primaries with the same number of slots, and each of the others is a replica
 * of one of them. Their ports follow each other. */
struct stand_in {
    int first_port, nodes;
    int64_t commands[NODES_MAX], counted_at[NODES_MAX];
    /* Set by the process that measures; the stand-in shares its memory. */
    volatile int failovers; /* of the first shard */
    volatile bool restless; /* every answer has much new data, which fills the history */
};

struct stand_in_client {
    struct stand_in *all;
    int node;
    redisReader *reader; /* requests have the form of replies */
};

/* The node of this shard that is a replica at the moment. */
static int stand_in_replica(const struct stand_in *all, int shard)
{
    return shard == 0 && all->failovers % 2 != 0 ? 0 : all->nodes / 2 + shard;
}

/* The first slot of a shard; for the shard past the last, the number of slots. */
static int stand_in_first_slot(const struct stand_in *all, int shard)
{
    return shard * 16384 / (all->nodes / 2);
}

struct stand_in_id {
    char text[41];
};

/* As hard to compress as a real one. */
static struct stand_in_id stand_in_make_id(int node)
{
    struct stand_in_id id;
    uint32_t number = (uint32_t)node + 1;
    for (int i = 0; i < 5; i++) {
        number = number * 2654435761U + 12345;
        snprintf(id.text + 8 * i, sizeof id.text - 8 * (size_t)i, "%08x", number);
    }
    return id;
}

static void stand_in_write_nodes(const struct stand_in *all, int self, struct buffer *out)
{
    int64_t now = (int64_t)time(NULL) * 1000;
    int shards = all->nodes / 2;
    for (int i = 0; i < all->nodes; i++) {
        int shard = i % shards, epoch = shard == 0 ? all->nodes + all->failovers : shard + 1;
        int replica = stand_in_replica(all, shard), primary = 2 * shard + shards - replica;
        if (all->restless && shard == 1)
            epoch = (int)(bench_now_us() & 0x3fffffff) + all->nodes;
        buffer_printf(out, "%s 127.0.0.1:%d@%d %s", stand_in_make_id(i).text, all->first_port + i,
            all->first_port + i + 10000, i == self ? "myself," : "");
        if (i == replica)
            buffer_printf(out, "slave %s", stand_in_make_id(primary).text);
        else
            buffer_printf(out, "master -");
        buffer_printf(
            out, " 0 %lld %d connected", i == self ? 0 : (long long)now - rand() % 5000, epoch);
        if (i == primary)
            buffer_printf(out, " %d-%d", stand_in_first_slot(all, shard),
                stand_in_first_slot(all, shard + 1) - 1);
        buffer_append_char(out, '\n');
    }
}

/* Each node has between 80 and 120 commands per second. Some keys come and go: how many there are
 * depends on the offset alone, as in a real shard, so that no replica seems to lack some. */
static void stand_in_write_info(struct stand_in *all, int self, struct buffer *out)
{
    int64_t now = bench_now_us(), passed = now - all->counted_at[self];
    int shard = self % (all->nodes / 2),
        slots = stand_in_first_slot(all, shard + 1) - stand_in_first_slot(all, shard);
    int64_t offset = now / 10000; /* grows by 100 per second */
    int more_keys = abs((int)(offset / 20 % 100) - 50);
    all->commands[self] += passed * (80 + rand() % 41) / 1000000;
    all->counted_at[self] = now;
    buffer_printf(out,
        "redis_version:7.0.15\r\nuptime_in_seconds:%lld\r\nrun_id:%s\r\n"
        "connected_clients:20\r\nmaxclients:10000\r\nused_memory:%d\r\nused_memory_rss:90000000\r\n"
        "used_memory_peak:90000000\r\nmaxmemory:0\r\ntotal_commands_processed:%lld\r\n"
        "master_repl_offset:%lld\r\nrdb_last_bgsave_status:ok\r\nmaster_link_status:up\r\n"
        "aof_last_write_status:ok\r\nloading:0\r\ndb0:keys=%d,expires=10,avg_ttl=0\r\n",
        (long long)now / 1000000, stand_in_make_id(self + 1000).text, 80000000 + self * 1000,
        (long long)all->commands[self], (long long)offset, slots * SLOT_KEYS + more_keys);
    for (int i = 0; all->restless && i < 50; i++) /* only these are kept in the history */
        buffer_printf(out, "slave%d:%d\r\n", i, rand());
    while (out->len < 5000) /* as long as that of a real node, where some 50 figures are new */
        buffer_printf(out, "another_field_%zu:%d\r\n", out->len, out->len < 2000 ? rand() : 0);
}

static void stand_in_answer(
    struct stand_in_client *client, const redisReply *request, struct evbuffer *to)
{
    struct buffer text = {};
    const char *first = request->element[0]->str,
               *second = request->elements > 1 ? request->element[1]->str : "";
    if (strcasecmp(first, "PING") == 0) {
        evbuffer_add_printf(to, "+PONG\r\n");
        return;
    }
    if (strcasecmp(first, "CONFIG") == 0) {
        evbuffer_add_printf(to, "*0\r\n");
        return;
    }
    if (strcasecmp(second, "SLOT-STATS") == 0) {
        evbuffer_add_printf(to, "-ERR Unknown subcommand\r\n");
        return;
    }
    if (strcasecmp(second, "COUNTKEYSINSLOT") == 0 && request->elements == 3) {
        int slot = atoi(request->element[2]->str), shard = client->node % (client->all->nodes / 2);
        bool own = slot >= stand_in_first_slot(client->all, shard) &&
                   slot < stand_in_first_slot(client->all, shard + 1);
        evbuffer_add_printf(to, ":%d\r\n", own ? SLOT_KEYS : 0);
        return;
    }
    if (strcasecmp(first, "INFO") == 0)
        stand_in_write_info(client->all, client->node, &text);
    else if (strcasecmp(second, "NODES") == 0)
        stand_in_write_nodes(client->all, client->node, &text);
    else
        buffer_printf(
            &text, "cluster_state:ok\r\ncluster_current_epoch:%d\r\n", client->all->nodes);
    evbuffer_add_printf(to, "$%zu\r\n", text.len);
    evbuffer_add(to, text.data, text.len);
    evbuffer_add_printf(to, "\r\n");
    buffer_free(&text);
}

static void stand_in_on_read(struct bufferevent *stream, void *context)
{
    struct stand_in_client *client = context;
    char chunk[4096];
    size_t got;
    void *request;
    while ((got = bufferevent_read(stream, chunk, sizeof chunk)) > 0)
        redisReaderFeed(client->reader, chunk, got);
    while (redisReaderGetReply(client->reader, &request) == REDIS_OK && request != NULL) {
        stand_in_answer(client, request, bufferevent_get_output(stream));
        freeReplyObject(request);
    }
}

static void stand_in_on_end(struct bufferevent *stream, short what, void *context)
{
    struct stand_in_client *client = context;
    redisReaderFree(client->reader);
    free(client);
    bufferevent_free(stream);
}

static void stand_in_accept(struct evconnlistener *listener, evutil_socket_t fd,
    struct sockaddr *from, int len, void *context)
{
    struct stand_in_client *client = memory_alloc_zeroed(1, sizeof *client);
    struct sockaddr_in local;
    socklen_t local_len = sizeof local;
    getsockname(fd, (struct sockaddr *)&local, &local_len);
    client->all = context;
    client->node = ntohs(local.sin_port) - client->all->first_port;
    client->reader = redisReaderCreate();
    struct bufferevent *stream =
        bufferevent_socket_new(evconnlistener_get_base(listener), fd, BEV_OPT_CLOSE_ON_FREE);
    bufferevent_setcb(stream, stand_in_on_read, NULL, stand_in_on_end, client);
    bufferevent_enable(stream, EV_READ | EV_WRITE);
}

/* Listens on this many consecutive ports. False: one of them is taken. */
static bool stand_in_listen(struct event_base *base, struct stand_in *all)
{
    struct evconnlistener *listeners[NODES_MAX];
    for (int i = 0; i < all->nodes; i++) {
        struct sockaddr_in address = { .sin_family = AF_INET,
            .sin_port = htons((uint16_t)(all->first_port + i)),
            .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        listeners[i] = evconnlistener_new_bind(base, stand_in_accept, all,
            LEV_OPT_CLOSE_ON_FREE | LEV_OPT_REUSEABLE, -1, (struct sockaddr *)&address,
            sizeof address);
        if (listeners[i] == NULL) {
            while (i-- > 0)
                evconnlistener_free(listeners[i]);
            return false;
        }
    }
    return true;
}

/* Starts the process. */
static pid_t stand_in_start(int nodes, struct stand_in **shared)
{
    int ready[2];
    struct stand_in *all =
        mmap(NULL, sizeof *all, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (all == MAP_FAILED || pipe(ready) != 0)
        bench_fail("can't start the nodes");
    *shared = all;
    all->nodes = nodes;
    for (int i = 0; i < nodes; i++)
        all->counted_at[i] = bench_now_us();
    pid_t pid = fork();
    if (pid == 0) {
        struct event_base *base = event_base_new();
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        for (all->first_port = 12000; !stand_in_listen(base, all); all->first_port += nodes)
            if (all->first_port > 20000)
                exit(1);
        if (write(ready[1], "", 1) > 0)
            event_base_dispatch(base);
        exit(1);
    }
    close(ready[1]);
    char byte;
    if (read(ready[0], &byte, 1) != 1)
        bench_fail("no free ports");
    close(ready[0]);
    return pid;
}

/* --- Programs in a terminal --- */

struct program {
    pid_t pid;
    int terminal;
    clockid_t cpu; /* its CPU time */
};

static struct program program_start(void (*run)(void *context), void *context)
{
    struct program program;
    struct winsize size = { .ws_row = ROWS, .ws_col = COLUMNS };
    program.pid = forkpty(&program.terminal, NULL, NULL, &size);
    if (program.pid == 0) {
        run(context);
        _exit(127);
    }
    if (program.pid < 0 || clock_getcpuclockid(program.pid, &program.cpu) != 0)
        bench_fail("can't start a program in a terminal");
    return program;
}

static void program_end(struct program *program)
{
    kill(program->pid, SIGTERM);
    close(program->terminal);
    waitpid(program->pid, NULL, 0);
}

/* Reads what the program writes, for this long or until it has written `wanted` (NULL: nothing ends
 * it). Returns whether it has. *bytes grows by the number of bytes. */
static bool program_read(struct program *program, int ms, const char *wanted, int64_t *bytes)
{
    int64_t end = bench_now_us() + ms * 1000LL, left;
    static char text[1 << 20];
    size_t len = 0;
    while ((left = end - bench_now_us()) > 0) {
        struct pollfd wait = { program->terminal, POLLIN, 0 };
        ssize_t got = 0;
        if (poll(&wait, 1, (int)(left / 1000) + 1) > 0 &&
            (got = read(program->terminal, text + len, sizeof text - len)) <= 0)
            bench_fail("the dashboard has ended");
        len += (size_t)got;
        *bytes += got;
        if (wanted != NULL && memmem(text, len, wanted, strlen(wanted)) != NULL)
            return true;
        if (wanted == NULL || len == sizeof text)
            len = 0;
    }
    return false;
}

static void program_wait(struct program *program, int ms)
{
    int64_t bytes = 0;
    program_read(program, ms, NULL, &bytes);
}

/* Its resident memory in MB. */
static double program_memory(const struct program *program)
{
    char path[64];
    long all = 0, resident = 0;
    snprintf(path, sizeof path, "/proc/%d/statm", program->pid);
    FILE *file = fopen(path, "r");
    if (file == NULL || fscanf(file, "%ld %ld", &all, &resident) != 2)
        bench_fail(path);
    fclose(file);
    return (double)resident * (double)sysconf(_SC_PAGESIZE) / (1 << 20);
}

/* --- What is measured --- */

static int bench_compare(const void *a, const void *b)
{
    int64_t one = *(const int64_t *)a, other = *(const int64_t *)b;
    return one < other ? -1 : one > other;
}

struct key_times {
    int64_t wall[KEYS], cpu[KEYS]; /* microseconds */
};

/* Presses a key and waits for the first byte that the program writes. */
static void bench_press(struct program *program, struct key_times *times, int i)
{
    char chunk[65536];
    /* Waits until the screen has been quiet for a moment, so that the next paint is that of the
     * key. */
    struct pollfd wait = { program->terminal, POLLIN, 0 };
    while (poll(&wait, 1, 30) > 0 && read(program->terminal, chunk, sizeof chunk) > 0) {
    }
    int64_t cpu = bench_read_clock(program->cpu), start = bench_now_us();
    if (write(program->terminal, i % 2 ? "1" : "2", 1) != 1 || poll(&wait, 1, 5000) <= 0)
        bench_fail("a key has no effect");
    times->wall[i] = bench_now_us() - start;
    times->cpu[i] = bench_read_clock(program->cpu) - cpu;
}

/* Writes back what it reads. */
static void bench_run_echo(void *context)
{
    struct termios modes;
    char byte;
    tcgetattr(STDIN_FILENO, &modes);
    cfmakeraw(&modes);
    tcsetattr(STDIN_FILENO, TCSANOW, &modes);
    while (read(STDIN_FILENO, &byte, 1) == 1 && write(STDOUT_FILENO, &byte, 1) == 1) {
    }
}

/* The keys go to both programs in turn, so that both run under the same machine load. */
static void bench_keys(struct program *dashboard, int nodes)
{
    struct program echo = program_start(bench_run_echo, NULL);
    struct key_times times, control;
    program_wait(&echo, 200);
    for (int i = 0; i < KEYS; i++) {
        bench_press(dashboard, &times, i);
        bench_press(&echo, &control, i);
    }
    program_end(&echo);
    qsort(times.wall, KEYS, sizeof *times.wall, bench_compare);
    qsort(times.cpu, KEYS, sizeof *times.cpu, bench_compare);
    qsort(control.wall, KEYS, sizeof *control.wall, bench_compare);
    printf(
        "  from a key to the first byte of its paint   median %5.1f ms, 95th percentile %5.1f ms\n"
        "    CPU time of the dashboard in between      median %5.1f ms\n"
        "    a program that only echoes the key        median %5.1f ms, 95th percentile %5.1f ms\n",
        (double)times.wall[KEYS / 2] / 1000, (double)times.wall[KEYS * 95 / 100] / 1000,
        (double)times.cpu[KEYS / 2] / 1000, (double)control.wall[KEYS / 2] / 1000,
        (double)control.wall[KEYS * 95 / 100] / 1000);
    bench_expect(nodes, "ms from a key to its paint", (double)times.wall[KEYS / 2] / 1000, 5);
}

static void bench_idle(struct program *dashboard, int nodes)
{
    program_wait(dashboard, 1000); /* what the last key still paints */
    int64_t cpu = bench_read_clock(dashboard->cpu), start = bench_now_us(), bytes = 0;
    program_read(dashboard, IDLE_MS, NULL, &bytes);
    int64_t took = bench_now_us() - start;
    cpu = bench_read_clock(dashboard->cpu) - cpu;
    double percent = (double)cpu * 100 / (double)took;
    long long a_second = (long long)(bytes * 1000000 / took);
    printf(
        "  while nobody presses a key, for %2d s         %.2f %% of a CPU, %lld bytes per second\n",
        IDLE_MS / 1000, percent, a_second);
    bench_expect(
        nodes, "% of a CPU while nobody presses a key", percent, nodes == NODES_MAX ? 5 : 0.5);
    bench_expect(nodes, "bytes per second to the terminal then", (double)a_second, 300);
}

/* Looks at the list of events, and has it painted from its top again and again (g, Ctrl-L) until it
 * shows the new epoch. */
static int64_t bench_fail_over(struct program *dashboard, struct stand_in *all)
{
    enum { LOOK_MS = 50, PAUSE_MS = 1300 };
    int64_t bytes = 0;
    char wanted[40];
    program_wait(dashboard, PAUSE_MS);
    int64_t start = bench_now_us(), end = start + FAILOVER_MS * 1000;
    all->failovers++;
    snprintf(wanted, sizeof wanted, "(epoch %d)", all->nodes + all->failovers);
    do {
        errno = ETIMEDOUT;
        if (bench_now_us() > end || write(dashboard->terminal, "g\f", 2) != 2)
            bench_fail("a failover isn't shown");
    } while (!program_read(dashboard, LOOK_MS, wanted, &bytes));
    return bench_now_us() - start;
}

static void bench_failovers(struct program *dashboard, struct stand_in *all)
{
    int64_t took[FAILOVERS];
    if (write(dashboard->terminal, "e", 1) != 1)
        bench_fail("can't press a key");
    for (int i = 0; i < FAILOVERS; i++)
        took[i] = bench_fail_over(dashboard, all);
    qsort(took, FAILOVERS, sizeof *took, bench_compare);
    printf(
        "  from a failover to the screen               median %.0f ms, the longest of %d %.0f ms\n",
        (double)took[FAILOVERS / 2] / 1000, FAILOVERS, (double)took[FAILOVERS - 1] / 1000);
    bench_expect(all->nodes, "ms from a failover to the screen, at most",
        (double)took[FAILOVERS - 1] / 1000, 1000);
}

/* Makes the nodes report enough new data for the history to reach its maximum size. */
static void bench_history(struct program *dashboard, struct stand_in *all)
{
    enum { STEP_MS = 10000 };
    double before = 0, memory = program_memory(dashboard);
    all->restless = true;
    for (int ms = 0; ms < HISTORY_MS && memory > before + 0.1; ms += STEP_MS) {
        before = memory;
        program_wait(dashboard, STEP_MS);
        memory = program_memory(dashboard);
    }
    all->restless = false;
    printf("  memory with a full history                  %.1f MB\n", memory);
    bench_expect(all->nodes, "MB with a full history", memory, 20);
}

struct dashboard_options {
    const char *program, *port, *folder;
};

static void bench_run_dashboard(void *context)
{
    const struct dashboard_options *options = context;
    setenv("TERM", "xterm-256color", 1);
    setenv("LC_ALL", "C.UTF-8", 1);
    setenv("XDG_STATE_HOME", options->folder, 1);
    execlp(options->program, options->program, "-p", options->port, NULL);
}

static void bench_run(const char *program, int nodes)
{
    char port[16], folder[] = "/tmp/bench-console-XXXXXX", command[100];
    struct stand_in *all;
    pid_t stand_in = stand_in_start(nodes, &all);
    snprintf(port, sizeof port, "%d", all->first_port);
    if (mkdtemp(folder) == NULL)
        bench_fail(folder);
    struct dashboard_options options = { program, port, folder };
    struct program dashboard = program_start(bench_run_dashboard, &options);
    printf("%d nodes\n", nodes);
    program_wait(&dashboard, START_MS);
    bench_keys(&dashboard, nodes);
    bench_idle(&dashboard, nodes);
    printf("  memory                                      %.1f MB\n", program_memory(&dashboard));
    fflush(stdout);
    bench_failovers(&dashboard, all);
    if (nodes == NODES_MAX)
        bench_history(&dashboard, all);
    fflush(stdout);
    program_end(&dashboard);
    kill(stand_in, SIGKILL);
    waitpid(stand_in, NULL, 0);
    munmap(all, sizeof *all);
    snprintf(command, sizeof command, "rm -r %s", folder);
    if (system(command) != 0)
        bench_fail(folder);
}

int main(void)
{
    const char *program = getenv("CONSOLE");
    if (program == NULL)
        program = "build/slotctl";
    printf("The dashboard in a terminal of %dx%d. One process answers as all nodes; each has some "
           "100 commands a\n"
           "second. Memory is what is resident, with libraries.\n\n",
        COLUMNS, ROWS);
    bench_run(program, 6);
    bench_run(program, NODES_MAX);
    bench_print_targets();
    return 0;
}
