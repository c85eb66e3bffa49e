/* The kernel cleans up after a test: it kills each server when the test's process ends
 * (PR_SET_PDEATHSIG), and frees reserved ports, because a reservation is a Unix socket with an
 * abstract name that is bound while the test runs.
 *
 * The ports are 11000 to 15999, so that their bus ports (+10000) are below the range that the
 * kernel takes for outgoing connections. */
#include "tests/support/node.h"
#include "tests/support/file.h"
#include "tests/support/sanitizer.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    PORT_FIRST = 11000,
    PORT_COUNT = 5000,
    NODES_MAX = 1024,
    READY_LIMIT_MS = 15000,
    STOP_LIMIT_MS = 20000,
};

struct node {
    const char *program, *folder, *address;
    int port;
    int files;  /* RLIMIT_NOFILE; 0: the limit of the test */
    pid_t pid;  /* 0: it does not run */
    int status; /* wait status of the last end */
    struct client *client;
};

/* All nodes of the test, for nodes_end. */
static struct node *nodes[NODES_MAX];
static int node_count;

static bool port_is_free(int port)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    bool is_free = fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
                   listen(fd, 1) == 0;
    close(fd);
    return is_free;
}

/* Reserves the port until this process ends; false where another test has reserved it. */
static bool port_lock(int port)
{
    struct sockaddr_un name = { .sun_family = AF_UNIX };
    int len = snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1, "slotd-test-port-%d", port);
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    cr_assert(fd >= 0, "socket: %s", strerror(errno));
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len);
    if (bind(fd, (struct sockaddr *)&name, size) == 0)
        return true;
    close(fd);
    return false;
}

int port_reserve(void)
{
    static unsigned next;
    if (next == 0)
        next = (unsigned)getpid() * 37;
    for (int tries = 0; tries < PORT_COUNT; tries++) {
        int port = PORT_FIRST + (int)(next++ % PORT_COUNT);
        if (port_lock(port) && port_is_free(port) && port_is_free(port + 10000))
            return port;
    }
    cr_assert_fail("no free port from %d to %d", PORT_FIRST, PORT_FIRST + PORT_COUNT - 1);
    return 0;
}

int port_reserve_row(int count)
{
    for (int tries = 0; tries < 200; tries++) {
        int first = port_reserve(), got = 1;
        while (got < count && port_reserve() == first + got)
            got++;
        if (got == count)
            return first;
    }
    cr_assert_fail("no %d free ports in a row", count);
    return 0;
}

void nodes_begin(void)
{
    signal(SIGPIPE, SIG_IGN);
    setenv("XDG_STATE_HOME", scratch_folder(), 1); /* what slotctl remembers */
    /* Many tests interrupt a reshard while slots are open. Others choose the method themselves. */
    setenv("SLOTCTL_MOVE_METHOD", "keys", 0);
}

static struct node *node_vprepare(const char *program, const char *config, va_list args)
{
    cr_assert(node_count < NODES_MAX, "a test has at most %d nodes", NODES_MAX);
    struct node *node = calloc(1, sizeof(*node));
    cr_assert_not_null(node);
    node->program = program_path(program);
    node->port = port_reserve();
    node->address = scratch_printf("127.0.0.1:%d", node->port);
    node->folder = scratch_printf("%s/%d", scratch_folder(), node->port);
    folder_make(node->folder);
    file_write_text(
        node_path(node, "redis.conf"), scratch_printf("port %d\nbind 127.0.0.1\nsave \"\"\n%s",
                                           node->port, scratch_vprintf(config, args)));
    nodes[node_count++] = node;
    return node;
}

struct node *node_prepare(const char *config, ...)
{
    va_list args;
    va_start(args, config);
    struct node *node = node_vprepare(server_path(), config, args);
    va_end(args);
    return node;
}

struct node *node_prepare_program(const char *program, const char *config, ...)
{
    va_list args;
    va_start(args, config);
    struct node *node = node_vprepare(program != NULL ? program : server_path(), config, args);
    va_end(args);
    return node;
}

const char *node_peer_or_null(const char *name)
{
    const char *path = scratch_printf("build/peers/%s/server", name);
    return file_exists(path) ? path : NULL;
}

const char *node_find_peer(const char *name)
{
    const char *path = node_peer_or_null(name);
    if (path == NULL)
        cr_skip_test("there is no build/peers/%s/server: `make deps` could not fetch it", name);
    return path;
}

struct node *node_start(const char *config, ...)
{
    va_list args;
    va_start(args, config);
    struct node *node = node_vprepare(server_path(), config, args);
    va_end(args);
    node_launch(node);
    return node;
}

struct node *node_start_program(const char *program, const char *config, ...)
{
    va_list args;
    va_start(args, config);
    struct node *node = node_vprepare(program != NULL ? program : server_path(), config, args);
    va_end(args);
    node_launch(node);
    return node;
}

struct node *node_start_owner(const char *config, ...)
{
    va_list args;
    va_start(args, config);
    struct node *node = node_vprepare(server_path(), config, args);
    va_end(args);
    node_add_config(node, "cluster-enabled yes\ncluster-node-timeout 500\n");
    node_launch(node);
    node_expect(node, "OK", "CLUSTER ADDSLOTSRANGE 0 16383");
    wait_until(10000, strstr(node_text(node, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    return node;
}

struct node *node_start_replica(struct node *primary, const char *config, ...)
{
    va_list args;
    va_start(args, config);
    struct node *replica = node_vprepare(server_path(), config, args);
    va_end(args);
    node_add_config(replica, "replicaof 127.0.0.1 %d\n", primary->port);
    node_launch(replica);
    return replica;
}

/* Becomes the server; runs in the child process. */
static void node_exec(const struct node *node, const char *args, pid_t parent)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGPIPE, SIG_DFL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent || chdir(node->folder) != 0)
        _exit(127);
    sanitizer_set_environment(node->folder);
    int log = open("log", O_WRONLY | O_CREAT | O_APPEND, 0600);
    dup2(open("/dev/null", O_RDONLY), 0);
    dup2(log, 1);
    dup2(log, 2);
    if (node->files > 0)
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){ (rlim_t)node->files, (rlim_t)node->files });
    const char *line =
        scratch_printf("'%s' ./redis.conf %s", node->program, args != NULL ? args : "");
    shell_exec_if_plain(line);
    /* The shell splits the arguments, and then becomes the server. */
    execl("/bin/sh", "sh", "-c", scratch_printf("exec %s", line), (char *)NULL);
    _exit(127);
}

void node_spawn(struct node *node, const char *args)
{
    cr_assert_eq(node->pid, 0, "%s runs already", node->address);
    pid_t parent = getpid();
    node->pid = fork();
    cr_assert(node->pid >= 0, "fork: %s", strerror(errno));
    if (node->pid == 0)
        node_exec(node, args, parent);
}

/* Whether the process has ended. Takes its wait status and closes its client then. */
static bool node_reap(struct node *node)
{
    if (node->pid != 0 && waitpid(node->pid, &node->status, WNOHANG) == node->pid) {
        node->pid = 0;
        client_close(node->client);
        node->client = NULL;
    }
    return node->pid == 0;
}

bool node_runs(struct node *node)
{
    return !node_reap(node);
}

/* Looks for the line in the part of the log that the current process has written. */
static bool node_log_says_ready(const struct node *node)
{
    const char *line = node_log(node), *own = scratch_printf("%d:", (int)node->pid);
    for (; (line = strstr(line, own)) != NULL; line += strlen(own))
        if (strncmp(line + strcspn(line, "*\n"), "* Ready to accept connections", 29) == 0)
            return true;
    return false;
}

/* Whether the node answers and has loaded its data. Where PING needs a password, only the log tells
 * whether the data is loaded. */
static bool node_is_ready(struct node *node)
{
    cr_assert(node_runs(node), "%s %s ended during its start, wait status 0x%x; its log:\n%s",
        node->program, node->address, node->status, node_log(node));
    struct client *client = client_open(node->port);
    client_set_timeout(client, 1000);
    const char *reply = client_try(client, "PING");
    client_close(client);
    return reply != NULL && strncmp(reply, "-LOADING", 8) != 0 &&
           (strncmp(reply, "-NOAUTH", 7) != 0 || node_log_says_ready(node));
}

void node_wait_ready(struct node *node, int limit_ms)
{
    wait_until(limit_ms, node_is_ready(node));
}

void node_launch(struct node *node)
{
    node_spawn(node, NULL);
    node_wait_ready(node, READY_LIMIT_MS);
}

const char *node_expect_refusal(struct node *node, const char *args)
{
    node_spawn(node, args);
    int status = node_wait_exit(node, 10000);
    cr_assert(WIFEXITED(status) && WEXITSTATUS(status) != 0, "wait status 0x%x", status);
    return node_log(node);
}

void node_restart(struct node *node)
{
    node_launch(node);
}

void node_kill(struct node *node)
{
    cr_assert(node_runs(node), "%s does not run", node->address);
    kill(node->pid, SIGKILL);
    wait_until(10000, node_reap(node));
}

int node_stop(struct node *node)
{
    cr_assert(node_runs(node), "%s does not run", node->address);
    kill(node->pid, SIGTERM);
    return node_wait_exit(node, STOP_LIMIT_MS);
}

int node_wait_exit(struct node *node, int limit_ms)
{
    cr_assert(wait_for(limit_ms, node_reap(node)), "%s did not end within %d ms; its log:\n%s",
        node->address, limit_ms, node_log(node));
    return node->status;
}

/* Whether all threads of the process are stopped. On a busy machine they keep running for a while
 * after SIGSTOP. */
static bool node_is_stopped(pid_t pid)
{
    DIR *threads = opendir(scratch_printf("/proc/%d/task", (int)pid));
    bool stopped = threads != NULL;
    for (struct dirent *entry; stopped && (entry = readdir(threads)) != NULL;) {
        if (entry->d_name[0] == '.')
            continue;
        const char *stat =
            file_read(scratch_printf("/proc/%d/task/%s/stat", (int)pid, entry->d_name), NULL);
        const char *name_end = stat != NULL ? strrchr(stat, ')') : NULL;
        stopped = name_end != NULL && name_end[2] == 'T';
    }
    if (threads != NULL)
        closedir(threads);
    return stopped;
}

void node_pause(struct node *node)
{
    kill(node->pid, SIGSTOP);
    wait_until(10000, node_is_stopped(node->pid));
}

void node_resume(struct node *node)
{
    kill(node->pid, SIGCONT);
}

/* A node that can't save its data ignores SIGTERM. */
static bool node_has_refused_to_end(const struct node *node, size_t log_offset)
{
    const char *log = node_log(node);
    return strlen(log) > log_offset &&
           strstr(log + log_offset, "Errors trying to shut down") != NULL;
}

/* Ends all nodes before it checks anything, so that none is left after a failure. Slow builds get
 * SIGTERM, because the leak sanitizer reports at a normal end. */
void nodes_end(void)
{
    const char *early = NULL, *reports = NULL;
    bool has_sanitizer = test_slowness() > 1;
    size_t logged[NODES_MAX] = {};
    for (int i = 0; i < node_count; i++) {
        struct node *node = nodes[i];
        bool ran = node->pid != 0;
        if (ran && !node_runs(node)) {
            early =
                scratch_printf("%s ended by itself, wait status 0x%x", node->address, node->status);
            ran = false;
        }
        if (ran) {
            logged[i] = has_sanitizer ? strlen(node_log(node)) : 0;
            kill(node->pid, SIGCONT);
            kill(node->pid, has_sanitizer ? SIGTERM : SIGKILL);
        }
    }
    for (int i = 0; i < node_count; i++) {
        struct node *node = nodes[i];
        if (node->pid != 0)
            wait_for(5000, node_reap(node) || node_has_refused_to_end(node, logged[i]));
        if (node->pid != 0) {
            kill(node->pid, SIGKILL);
            wait_for(5000, node_reap(node));
        }
        const char *report = sanitizer_reports(node->folder);
        if (report != NULL && reports == NULL)
            reports = scratch_printf("%s: %.12000s", node->address, report);
    }
    cr_expect(reports == NULL, "%s", reports);
    cr_expect(early == NULL, "%s", early);
}

void node_write_config(struct node *node, const char *config, ...)
{
    va_list args;
    va_start(args, config);
    file_write_text(node_path(node, "redis.conf"), scratch_vprintf(config, args));
    va_end(args);
}

void node_add_config(struct node *node, const char *config, ...)
{
    va_list args;
    va_start(args, config);
    const char *more = scratch_vprintf(config, args);
    va_end(args);
    file_append(node_path(node, "redis.conf"), more, strlen(more));
}

void node_set_program(struct node *node, const char *program)
{
    node->program = program_path(program);
}

void node_limit_files(struct node *node, int files)
{
    node->files = files;
}

int node_port(const struct node *node)
{
    return node->port;
}

pid_t node_pid(const struct node *node)
{
    return node->pid;
}

const char *node_folder(const struct node *node)
{
    return node->folder;
}

const char *node_program(const struct node *node)
{
    return node->program;
}

const char *node_address(const struct node *node)
{
    return node->address;
}

char *node_path(const struct node *node, const char *name)
{
    return scratch_printf("%s/%s", node->folder, name);
}

char *node_log(const struct node *node)
{
    char *text = file_read(node_path(node, "log"), NULL);
    return text != NULL ? text : scratch_copy("", 0);
}

bool node_log_has(const struct node *node, const char *text)
{
    return strstr(node_log(node), text) != NULL;
}

long node_rss(const struct node *node)
{
    const char *statm = file_read(scratch_printf("/proc/%d/statm", (int)node->pid), NULL);
    long pages = 0;
    cr_assert(statm != NULL && sscanf(statm, "%*d %ld", &pages) == 1, "%s: no /proc/PID/statm",
        node->address);
    return pages * sysconf(_SC_PAGESIZE);
}

struct client *node_client(struct node *node)
{
    if (node->client == NULL)
        node->client = client_open(node->port);
    return node->client;
}

const char *node_info(struct node *node, const char *field)
{
    const char *text = node_try(node, "INFO"); /* the other sections are expensive */
    if (text != NULL && info_field(text, field) == NULL)
        text = node_try(node, "INFO everything");
    return text != NULL ? info_field(text, field) : NULL;
}

int64_t node_info_number(struct node *node, const char *field)
{
    const char *value = node_info(node, field);
    return value != NULL ? strtoll(value, NULL, 10) : -1;
}

int64_t node_calls(struct node *node, const char *command)
{
    const char *field = scratch_printf("cmdstat_%s:calls=", command);
    const char *found = strstr(node_text(node, "INFO commandstats"), field);
    return found != NULL ? atoll(found + strlen(field)) : 0;
}

bool node_info_is(struct node *node, const char *field, const char *value)
{
    const char *is = node_info(node, field);
    return is != NULL && strcmp(is, value) == 0;
}

const char *node_id(struct node *node)
{
    return node_text(node, "CLUSTER MYID");
}

const char *node_role(struct node *node)
{
    const char *role = info_field(node_try(node, "INFO replication"), "role");
    return role != NULL ? role : "";
}

bool node_has_role(struct node *node, const char *role)
{
    return strcmp(node_role(node), role) == 0;
}

void node_wait_blocked(struct node *node, int count)
{
    wait_until(10000, node_info_number(node, "blocked_clients") == count);
}

/* Asks once for both fields: a rewrite that is scheduled may begin between two requests. */
static bool node_has_rewritten_aof(struct node *node)
{
    const char *text = node_try(node, "INFO persistence");
    return text != NULL && info_number(text, "aof_rewrite_in_progress") == 0 &&
           info_number(text, "aof_rewrite_scheduled") == 0;
}

void node_wait_aof_rewrite(struct node *node)
{
    wait_until(30000, node_has_rewritten_aof(node));
}

void node_write_keys(struct node *node, int first, int count)
{
    for (int i = first; i < first + count; i++)
        client_queue(node_client(node), "SET k%d value-%d", i, i);
    client_expect_success(node_client(node), count);
}

void node_expect_keys(struct node *node, int count)
{
    for (int i = 0; i < count; i++)
        node_expect(node, scratch_printf("value-%d", i), "GET k%d", i);
}

bool node_in_sync(struct node *replica, struct node *primary)
{
    const char *there = node_try(primary, "INFO replication");
    const char *here = node_try(replica, "INFO replication");
    if (there == NULL || here == NULL)
        return false;
    const char *link = info_field(here, "master_link_status");
    return link != NULL && strcmp(link, "up") == 0 &&
           info_number(here, "slave_repl_offset") >= info_number(there, "master_repl_offset");
}

/* Sends batches of SET until the process is killed. */
static void node_run_load(int port, const char *key)
{
    enum { BATCH = 400, PAUSE_US = 20000 };
    const char *mark = strstr(key, "__rand_int__");
    struct client *client = client_open(port);
    for (;; usleep(PAUSE_US)) {
        for (int i = 0; i < BATCH; i++) {
            char name[256];
            if (mark != NULL)
                snprintf(name, sizeof(name), "%.*s%ld", (int)(mark - key), key, random() % 1000000);
            client_queue(client, "SET %s 1", mark != NULL ? name : key);
        }
        for (int i = 0; i < BATCH; i++)
            freeReplyObject(client_next_reply(client));
    }
}

pid_t node_start_load(struct node *node, const char *key)
{
    pid_t load = fork();
    cr_assert(load >= 0, "fork: %s", strerror(errno));
    if (load == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        node_run_load(node->port, key);
    }
    return load;
}

void node_end_load(pid_t load)
{
    kill(load, SIGKILL);
    waitpid(load, NULL, 0);
}
