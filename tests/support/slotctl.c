#include "tests/support/slotctl.h"
#include "common/slot.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { CLEAN_LIMIT_MS = 60000 };

const char *slotctl_output = "";

int slotctl(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const char *line = scratch_vprintf(format, args);
    va_end(args);
    return shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "'%s' %s", console_path(), line);
}

json_t *slotctl_json(int expected, const char *format, ...)
{
    va_list args;
    json_error_t error;
    va_start(args, format);
    const char *line = scratch_vprintf(format, args);
    va_end(args);
    int code = shell_run(
        SLOTCTL_LIMIT_MS, &slotctl_output, "'%s' --json %s 2>/dev/null", console_path(), line);
    json_t *json = json_loads(slotctl_output, 0, &error);
    cr_assert_not_null(json, "%s: not one JSON document: %s\n%s", line, error.text, slotctl_output);
    cr_assert(code == expected || expected < 0, "%s: exit code %d\n%s", line, code, slotctl_output);
    cr_assert_eq(json_integer_value(json_object_get(json, "exit_code")), code);
    return json;
}

json_t *slotctl_status(int port)
{
    slotctl("--json -p %d status", port);
    json_t *status = json_loads(slotctl_output, 0, NULL);
    cr_assert_not_null(json_object_get(status, "verdict"), "%s", slotctl_output);
    return status;
}

const char *slotctl_json_text(const json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));
    return text != NULL ? text : "";
}

int64_t slotctl_json_number(const json_t *json, const char *name)
{
    return json_integer_value(json_object_get(json, name));
}

bool slotctl_printed(const char *part)
{
    return strstr(slotctl_output, part) != NULL;
}

const char *slotctl_add_ballast(struct cluster *cluster, unsigned slot)
{
    char prefix[32];
    int tag = 0;
    do
        snprintf(prefix, sizeof prefix, "{%d}", tag++);
    while (slot_of_key(bytes_of(prefix)) != slot);
    cluster_fill(cluster, prefix, SLOTCTL_BALLAST);
    return "--rate 1000";
}

struct terminal *slotctl_ask(struct cluster *cluster, const char *command)
{
    struct terminal *terminal = terminal_start(
        200, 30, "", "%s -p %d %s", console_path(), cluster_first_port(cluster), command);
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "[y/N]");
    return terminal;
}

/* After a diskless sync, Redis may send nothing for up to a second although the link is up. */
static void slotctl_wait_streaming(const struct cluster *cluster, struct node *replica)
{
    int64_t port = node_info_number(replica, "master_port");
    for (int i = 0; i < cluster->count; i++) {
        if (node_port(cluster->nodes[i]) != port)
            continue;
        int64_t offset = node_info_number(cluster->nodes[i], "master_repl_offset");
        wait_until(CLEAN_LIMIT_MS, node_info_number(replica, "slave_repl_offset") >= offset);
    }
}

void slotctl_wait_clean(const struct cluster *cluster)
{
    cr_assert(wait_for(CLEAN_LIMIT_MS, slotctl("-p %d check", cluster_first_port(cluster)) == 0),
        "%s", slotctl_output);
    for (int i = 0; i < cluster->count; i++)
        if (node_runs(cluster->nodes[i]))
            slotctl_wait_streaming(cluster, cluster->nodes[i]);
}

/* Asks the replica all the time while status runs. */
static bool slotctl_tells_load(const struct cluster *cluster, struct node *replica)
{
    enum { LEAST_OPS = 20 }; /* per second */
    const char *output = scratch_path("load.out");
    size_t i;
    json_t *node;
    bool right = true;
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d --json status", node_port(cluster->nodes[0])));
    while (!slotctl_has_ended(pid)) {
        for (int n = 0; n < 5; n++)
            node_expect(replica, "PONG", "PING");
        usleep(5000); /* paces the load; not a wait for a condition */
    }
    waitpid(pid, NULL, 0);
    slotctl_output = file_read(output, NULL);
    json_t *status = json_loads(slotctl_output, 0, NULL);
    json_array_foreach(json_object_get(status, "nodes"), i, node)
    {
        const json_t *ops = json_object_get(node, "ops");
        bool busy = strcmp(slotctl_json_text(node, "role"), "primary") == 0 ||
                    strcmp(slotctl_json_text(node, "address"), node_address(replica)) == 0;
        right &= json_is_real(ops) && (json_real_value(ops) >= LEAST_OPS) == busy;
    }
    right &= json_array_size(json_object_get(status, "nodes")) == (size_t)cluster->count;
    json_decref(status);
    return right;
}

void slotctl_expect_load(struct cluster *cluster)
{
    struct writer *writer = writer_start(cluster, NULL);
    struct node *replica = cluster_replica_of(cluster, cluster->nodes[1]);
    writer_wait(writer, 1000, CLEAN_LIMIT_MS);
    cr_expect(wait_for(CLEAN_LIMIT_MS, slotctl_tells_load(cluster, replica)), "%s", slotctl_output);
    writer_stop(writer);
    writer_free(writer);
}

bool slotctl_found(
    const char *kind, const char *severity, const struct node *node, const char *part)
{
    size_t i;
    bool found = false;
    json_t *finding, *check = json_loads(slotctl_output, 0, NULL);
    const char *port = node != NULL ? scratch_printf("%d", node_port(node)) : "";
    json_array_foreach(json_object_get(check, "findings"), i, finding)
    {
        const char *name = slotctl_json_text(finding, "node");
        size_t len = strlen(name);
        found |= strcmp(slotctl_json_text(finding, "kind"), kind) == 0 &&
                 strcmp(slotctl_json_text(finding, "severity"), severity) == 0 &&
                 len >= strlen(port) && strcmp(name + len - strlen(port), port) == 0 &&
                 strstr(slotctl_json_text(finding, "text"), part) != NULL;
    }
    json_decref(check);
    return found;
}

bool slotctl_finds(const char *options, const char *kind, const char *severity, const char *part)
{
    slotctl("%s --json check", options);
    return slotctl_found(kind, severity, NULL, part);
}

pid_t slotctl_start(const char *output, const char *line)
{
    pid_t pid = fork();
    if (pid == 0) {
        execl("/bin/bash", "bash", "-c",
            scratch_printf("exec '%s' %s > %s 2>&1 </dev/null", console_path(), line, output),
            NULL);
        _exit(127);
    }
    return pid;
}

static struct {
    pid_t pid;
    int output; /* a pipe that was full when slotctl started */
} slotctl_held;

static bool slotctl_is_writing(pid_t pid)
{
    char call[64] = "";
    FILE *file = fopen(scratch_printf("/proc/%d/syscall", (int)pid), "r");
    cr_assert_not_null(file);
    bool has_read = fgets(call, sizeof call, file) != NULL;
    fclose(file);
    return has_read && strstr(call, scratch_printf("%d 0x1 ", SYS_write)) == call;
}

void slotctl_hold(const char *line)
{
    int ends[2];
    cr_assert_eq(pipe(ends), 0);
    int size = fcntl(ends[1], F_SETPIPE_SZ, 1);
    cr_assert_eq(write(ends[1], scratch_printf("%*s", size, ""), (size_t)size), size);
    slotctl_held.pid =
        slotctl_start(scratch_printf("/dev/fd/%d", ends[1]), scratch_printf("--yes %s", line));
    slotctl_held.output = ends[0];
    close(ends[1]);
    wait_until(SLOTCTL_LIMIT_MS, slotctl_is_writing(slotctl_held.pid));
}

void slotctl_unblock(void)
{
    cr_assert_gt(fcntl(slotctl_held.output, F_SETPIPE_SZ, 128 * 1024), 0);
}

int slotctl_release(void)
{
    static char text[100000];
    int status;
    FILE *output = fdopen(slotctl_held.output, "r");
    text[fread(text, 1, sizeof text - 1, output)] = '\0';
    fclose(output);
    slotctl_output = text + strspn(text, " ");
    waitpid(slotctl_held.pid, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

bool slotctl_has_ended(pid_t pid)
{
    siginfo_t info = {};
    return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid == pid;
}
