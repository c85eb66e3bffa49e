/* A node belongs to a folder if it says so itself (CONFIG GET dir). If it doesn't answer, it
 * belongs to the folder if the process of the pidfile has that as its working directory. So no
 * other process is mistaken for the node, and none is ever stopped by mistake. */
#include "console/operation/local.h"
#include "common/address.h"
#include "common/number.h"
#include "common/path.h"
#include "common/text.h"
#include "common/topology.h"
#include "common/words.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/client/trusted_file.h"
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* DAEMON_MS: how long a daemon may take to write its pidfile. */
enum { POLL_MS = 50, DAEMON_MS = 5000, LOG_END_MAX = 320 };

extern char **environ;

/* --- paths --- */

bool local_path(const char *dir, uint16_t port, const char *file, char *path, struct error *error)
{
    int len =
        snprintf(path, LOCAL_PATH_MAX, "%s/%u%s%s", dir, port, file[0] != '\0' ? "/" : "", file);
    return len < LOCAL_PATH_MAX || error_set(error, "the path %.100s... is too long", dir);
}

bool local_make_folder(const char *path, struct error *error)
{
    char part[LOCAL_PATH_MAX];
    snprintf(part, sizeof part, "%s", path);
    for (char *at = part + 1; *at != '\0'; at++) {
        if (*at == '/') {
            *at = '\0';
            mkdir(part, 0777);
            *at = '/';
        }
    }
    struct stat status;
    mkdir(part, 0777);
    if (stat(part, &status) != 0 || !S_ISDIR(status.st_mode))
        return error_set(error, "can't create the directory %.300s: %s", path, strerror(errno));
    return true;
}

static bool local_real_folder(const char *dir, uint16_t port, char *path, struct error *error)
{
    char name[LOCAL_PATH_MAX];
    if (!local_path(dir, port, "", name, error))
        return false;
    char *real = realpath(name, NULL);
    bool fits = real != NULL && strlen(real) + 16 < LOCAL_PATH_MAX;
    if (fits)
        memcpy(path, real, strlen(real) + 1);
    free(real);
    return fits || error_set(error, "%.300s: %s", name, strerror(errno));
}

/* The file DIR/server has the path of the program that has started the nodes: another one may not
 * be able to read their data. An empty path: there is no such file. */
static bool local_recall_server(const char *dir, char *path, struct error *error)
{
    char name[LOCAL_PATH_MAX];
    snprintf(name, sizeof name, "%s/server", dir);
    if (!trusted_file_check(name, error))
        return error_prefix(
            error, "--server was not given, and the file that names the server isn't safe");
    FILE *file = fopen(name, "re");
    bool read = file != NULL && fgets(path, LOCAL_PATH_MAX, file) != NULL;
    if (file != NULL)
        fclose(file);
    path[read ? strcspn(path, "\n") : 0] = '\0';
    return true;
}

static void local_note_server(const char *dir, const char *server)
{
    char name[LOCAL_PATH_MAX];
    snprintf(name, sizeof name, "%s/server", dir);
    FILE *file = fopen(name, "we");
    if (file != NULL) {
        fprintf(file, "%s\n", server);
        fclose(file);
    }
}

bool local_find_server(const char *dir, const char *name, char *path, struct error *error)
{
    char noted[LOCAL_PATH_MAX];
    if (strlen(dir) + sizeof "/server" > LOCAL_PATH_MAX ||
        (name != NULL && strlen(name) >= LOCAL_PATH_MAX))
        return error_set(error,
            "a path is too long: --dir and --server are limited to about %d bytes", LOCAL_PATH_MAX);
    if (name == NULL && !local_recall_server(dir, noted, error))
        return false;
    if (name == NULL && noted[0] != '\0')
        name = noted;
    if (name != NULL && strchr(name, '/') == NULL) {
        snprintf(path, LOCAL_PATH_MAX, "%s", name);
        return true;
    }
    char beside[LOCAL_PATH_MAX] = "";
    if (name == NULL) {
        ssize_t len = readlink("/proc/self/exe", beside, sizeof beside - 8);
        char *slash = len > 0 ? memrchr(beside, '/', (size_t)len) : NULL;
        if (slash == NULL)
            return error_set(error, "can't find the directory of slotctl: use --server PATH");
        memcpy(slash, "/slotd", sizeof "/slotd");
        name = beside;
    }
    /* Absolute, but with links left as they are: a program may look at the name it was started
     * by. */
    char cwd[LOCAL_PATH_MAX] = "";
    if (name[0] != '/' && getcwd(cwd, sizeof cwd) == NULL)
        return error_set(error, "the current directory: %s", strerror(errno));
    int len = snprintf(path, LOCAL_PATH_MAX, "%s%s%s", cwd, name[0] != '/' ? "/" : "", name);
    return (len < LOCAL_PATH_MAX && access(path, X_OK) == 0) ||
           error_set(error, "%.300s can't be run (%s): build it, or use --server PATH", name,
               strerror(errno));
}

enum { VALUE_MAX = LOCAL_PATH_MAX };

/* Writes the first word of the directive's last value in node.conf, without quotes, to `value`,
 * which has VALUE_MAX bytes and is unchanged if there is none. False: the file can't be read, or
 * includes another one that may override that value. */
static bool local_read_setting(const char *dir, uint16_t port, const char *directive, char *value)
{
    char path[LOCAL_PATH_MAX], line[4 * VALUE_MAX]; /* a byte may be written as \xHH */
    FILE *file = local_path(dir, port, "node.conf", path, NULL) ? fopen(path, "re") : NULL;
    if (file == NULL)
        return false;
    bool is_final = true;
    while (fgets(line, sizeof line, file) != NULL) {
        struct words words;
        if (!words_split(bytes_of(line), &words))
            continue;
        if (words.count > 1 && bytes_is(words.items[0], directive)) {
            text_print(value, VALUE_MAX, "%.*s", BYTES_SHOWN(words.items[1], VALUE_MAX));
            is_final = true;
        } else if (words.count > 1 && bytes_is(words.items[0], "include")) {
            is_final = false;
        }
        words_free(&words);
    }
    bool is_read = is_final && !ferror(file);
    fclose(file);
    return is_read;
}

uint16_t local_client_port(const char *dir, uint16_t port, bool tls)
{
    char value[VALUE_MAX] = "";
    uint64_t number;
    if (!local_read_setting(dir, port, tls ? "tls-port" : "port", value) && value[0] == '\0')
        return port;
    return number_parse_unsigned(bytes_of(value), &number) ? (uint16_t)number : tls ? 0 : port;
}

bool local_may_enable_aof(const char *dir, uint16_t port)
{
    char value[VALUE_MAX] = "";
    return !local_read_setting(dir, port, "appendonly", value) || bytes_is(bytes_of(value), "yes");
}

bool local_has_aof(const char *dir, uint16_t port)
{
    char folder[VALUE_MAX] = "appendonlydir", file[VALUE_MAX] = "appendonly.aof";
    char value[VALUE_MAX] = "", name[3 * VALUE_MAX], path[LOCAL_PATH_MAX];
    local_read_setting(dir, port, "appenddirname", folder);
    local_read_setting(dir, port, "appendfilename", file);
    snprintf(name, sizeof name, "%s/%s.manifest", folder, file);
    return local_read_setting(dir, port, "appendonly", value) && bytes_is(bytes_of(value), "yes") &&
           local_path(dir, port, name, path, NULL) && access(path, F_OK) == 0;
}

bool local_exists(const char *dir, uint16_t port)
{
    char path[LOCAL_PATH_MAX];
    return local_path(dir, port, "node.conf", path, NULL) && !path_is_missing(path);
}

bool local_check_dir(const char *dir, uint16_t port, struct error *error)
{
    char value[VALUE_MAX] = ".", folder[LOCAL_PATH_MAX];
    struct stat own, named;
    local_read_setting(dir, port, "dir", value);
    if (!local_path(dir, port, "", folder, error))
        return false;
    int fd = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return true; /* the node is new */
    bool is_own = fstat(fd, &own) == 0 && fstatat(fd, value, &named, 0) == 0 &&
                  own.st_dev == named.st_dev && own.st_ino == named.st_ino;
    close(fd);
    return is_own ||
           error_set(error,
               "%.150s/node.conf sets dir to %.150s, so the node would use the files there. CONFIG "
               "REWRITE adds that line. If you have copied or moved the nodes, delete it from each "
               "node.conf",
               folder, value);
}

bool local_read_topology(const char *dir, uint16_t port, struct topology *topology)
{
    char name[VALUE_MAX] = "nodes.conf", path[LOCAL_PATH_MAX], *text = NULL;
    size_t size = 0;
    struct error error;
    local_read_setting(dir, port, "cluster-config-file", name);
    FILE *file = local_path(dir, port, name, path, NULL) ? fopen(path, "re") : NULL;
    if (file == NULL)
        return false;
    bool is_read =
        getdelim(&text, &size, '\0', file) > 0 && topology_parse(bytes_of(text), topology, &error);
    fclose(file);
    free(text);
    return is_read;
}

/* The bus port identifies the node, because the other port may be 0 with TLS. */
uint16_t local_find_primary(const char *dir, uint16_t port)
{
    struct topology topology;
    struct node_id primary = {};
    uint16_t found = 0;
    if (!local_read_topology(dir, port, &topology))
        return 0;
    for (size_t i = 0; i < topology.count; i++)
        if (topology.nodes[i].flags & NODE_MYSELF)
            primary = topology.nodes[i].primary;
    for (size_t i = 0; i < topology.count; i++)
        if (node_id_equal(&topology.nodes[i].id, &primary))
            found = (uint16_t)(topology.nodes[i].address.bus_port - ADDRESS_BUS_PORT_OFFSET);
    topology_free(&topology);
    return found;
}

void local_order_by_role(
    const char *dir, const uint16_t *ports, size_t count, enum node_flag first, size_t *order)
{
    size_t others[LOCAL_NODES_MAX], other_count = 0, first_count = 0;
    for (size_t i = 0; i < count; i++)
        if ((local_find_primary(dir, ports[i]) != 0 ? NODE_REPLICA : NODE_PRIMARY) == first)
            order[first_count++] = i;
        else
            others[other_count++] = i;
    memcpy(order + first_count, others, other_count * sizeof *order);
}

bool local_starts_empty(const char *dir, uint16_t port)
{
    char value[VALUE_MAX] = "", name[VALUE_MAX] = "dump.rdb", path[LOCAL_PATH_MAX];
    if (!local_read_setting(dir, port, "appendonly", value))
        return !local_exists(dir, port);
    if (bytes_is(bytes_of(value), "yes"))
        return !local_has_aof(dir, port);
    return local_read_setting(dir, port, "dbfilename", name) &&
           local_path(dir, port, name, path, NULL) && path_is_missing(path);
}

/* --- asking a node --- */

/* limit_ms: 0 for the client's limit. */
static redisReply *local_ask(struct client *client, uint16_t port, const struct bytes *argv,
    size_t argc, int64_t limit_ms, struct error *error)
{
    struct address address = { .ip = "127.0.0.1", .port = port };
    struct client_node *node = client_node_new(client, &address);
    redisReply *reply = client_node_ask(node, argv, argc, limit_ms, error);
    client_node_free(node);
    return reply;
}

/* Whether the port is in use on this machine. */
static bool local_is_busy(unsigned port)
{
    struct sockaddr_in to = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int on = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    bool busy = bind(fd, (struct sockaddr *)&to, sizeof to) != 0 && errno == EADDRINUSE;
    close(fd);
    return busy;
}

/* Asks the node for its working directory. False if it doesn't give one. */
static bool local_ask_folder(struct client *client, uint16_t port, char *path, struct error *error)
{
    static const struct bytes argv[] = { { "CONFIG", 6 }, { "GET", 3 }, { "dir", 3 } };
    struct bytes text;
    redisReply *reply = local_ask(client, port, argv, 3, 0, error);
    bool told = reply != NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements == 2 &&
                reply_text(reply->element[1], &text) && text.len < LOCAL_PATH_MAX;
    if (told) {
        memcpy(path, text.data, text.len);
        path[text.len] = '\0';
    } else if (reply_is_error(reply)) {
        error_set(error, "%.200s", reply->str);
    }
    if (reply != NULL)
        freeReplyObject(reply);
    return told;
}

static pid_t local_read_pid(const char *dir, uint16_t port)
{
    char path[LOCAL_PATH_MAX], text[32] = "";
    if (!local_path(dir, port, "node.pid", path, NULL))
        return 0;
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return 0;
    bool read = fgets(text, sizeof text, file) != NULL;
    fclose(file);
    text[strcspn(text, "\r\n")] = '\0';
    int64_t pid;
    return read && number_parse(bytes_of(text), &pid) && pid > 1 && pid < INT32_MAX ? (pid_t)pid
                                                                                    : 0;
}

pid_t local_find_process(const char *dir, uint16_t port)
{
    char link[64], cwd[LOCAL_PATH_MAX], folder[LOCAL_PATH_MAX];
    pid_t pid = local_read_pid(dir, port);
    if (pid == 0 || !local_real_folder(dir, port, folder, NULL))
        return 0;
    snprintf(link, sizeof link, "/proc/%d/cwd", (int)pid);
    ssize_t len = readlink(link, cwd, sizeof cwd - 1);
    if (len < 0)
        return 0;
    cwd[len] = '\0';
    return strcmp(cwd, folder) == 0 ? pid : 0;
}

bool local_probe(
    struct client *client, const char *dir, uint16_t port, bool *running, struct error *error)
{
    char folder[LOCAL_PATH_MAX] = "", said[LOCAL_PATH_MAX];
    struct error why = { "" };
    bool exists = local_real_folder(dir, port, folder, NULL);
    *running = false;
    if (exists && local_find_process(dir, port) != 0) {
        *running = true;
        return true;
    }
    if (local_is_busy(port)) {
        if (local_ask_folder(client, port, said, &why) && exists && strcmp(said, folder) == 0) {
            *running = true;
            return true;
        }
        return error_set(error,
            "port %u is in use by another program; stop that program, or choose other ports with "
            "--port",
            port);
    }
    if (local_is_busy(port + ADDRESS_BUS_PORT_OFFSET)) {
        return error_set(error,
            "port %u, the cluster bus port of %u, is in use by another program; stop that program, "
            "or choose other ports with --port",
            port + ADDRESS_BUS_PORT_OFFSET, port);
    }
    return true;
}

/* --- starting --- */

static void local_write_setting(struct buffer *out, const char *name, const char *value)
{
    buffer_printf(out, "%s ", name);
    words_quote(out, bytes_of(value));
    buffer_append_char(out, '\n');
}

/* A node is started in its folder. All paths are relative to that, so that it can be moved. */
static void local_write_settings(const struct client *client, uint16_t port, struct buffer *out)
{
    char number[8];
    const char *password = client_options(client)->password;
    snprintf(number, sizeof number, "%u", port);
    if (client_options(client)->tls.on) {
        local_write_setting(out, "port", "0");
        local_write_setting(out, "tls-port", number);
        local_write_setting(out, "tls-cert-file", "../" LOCAL_TLS_FOLDER "/node.crt");
        local_write_setting(out, "tls-key-file", "../" LOCAL_TLS_FOLDER "/node.key");
        local_write_setting(out, "tls-ca-cert-file", "../" LOCAL_TLS_FOLDER "/ca.crt");
        local_write_setting(out, "tls-cluster", "yes");
        local_write_setting(out, "tls-replication", "yes");
    } else {
        local_write_setting(out, "port", number);
    }
    local_write_setting(out, "bind", "127.0.0.1");
    local_write_setting(out, "cluster-enabled", "yes");
    local_write_setting(out, "cluster-config-file", "nodes.conf");
    local_write_setting(out, "cluster-node-timeout", "5000");
    local_write_setting(out, "appendonly", "yes");
    local_write_setting(out, "daemonize", "yes");
    local_write_setting(out, "pidfile", "node.pid");
    local_write_setting(out, "logfile", "node.log");
    if (password[0] != '\0') {
        local_write_setting(out, "requirepass", password);
        local_write_setting(out, "masterauth", password);
    }
}

/* A file that exists is left as it is: the user may have changed it. */
static bool local_write_file_once(const char *path, const struct buffer *text, struct error *error)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 && errno == EEXIST)
        return trusted_file_check(path, error); /* it may name modules */
    bool written = fd >= 0 && write(fd, text->data, text->len) == (ssize_t)text->len;
    if (fd >= 0 && close(fd) != 0)
        written = false;
    return written || error_set(error, "can't write %.300s: %s", path, strerror(errno));
}

/* With the settings of a new node.conf, Redis and Valkey would ignore an RDB file, and overwrite it. */
static bool local_check_foreign_files(const char *dir, uint16_t port, struct error *error)
{
    static const char *const names[] = { "nodes.conf", "dump.rdb", "appendonly.aof",
        "appendonlydir" };
    char path[LOCAL_PATH_MAX];
    if (!local_path(dir, port, "node.conf", path, error))
        return false;
    bool is_own = access(path, F_OK) == 0;
    for (size_t i = 0; !is_own && i < sizeof names / sizeof *names; i++)
        if (local_path(dir, port, names[i], path, error) && access(path, F_OK) == 0)
            return error_set(error,
                "%.300s exists, but its directory has no node.conf. Starting a node there with new "
                "settings could overwrite the data. Choose another --dir, or copy the node's "
                "configuration file to node.conf in that directory",
                path);
    return true;
}

static bool local_prepare(
    const struct client *client, const char *dir, uint16_t port, char *folder, struct error *error)
{
    char path[LOCAL_PATH_MAX];
    if (!local_check_foreign_files(dir, port, error) || !local_path(dir, port, "", path, error) ||
        !local_make_folder(path, error) || !local_real_folder(dir, port, folder, error))
        return false;
    struct buffer text = {};
    local_write_settings(client, port, &text);
    bool written = local_path(dir, port, "node.conf", path, error) &&
                   local_write_file_once(path, &text, error);
    buffer_free(&text);
    return written;
}

static pid_t local_spawn(const char *server, const char *folder, struct error *error)
{
    posix_spawn_file_actions_t actions;
    char *argv[] = { (char *)server, "./node.conf", NULL };
    pid_t pid = 0;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addchdir_np(&actions, folder);
    posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_addopen(&actions, 1, "node.out", O_WRONLY | O_CREAT | O_TRUNC, 0600);
    posix_spawn_file_actions_adddup2(&actions, 1, 2);
    int failure = posix_spawnp(&pid, server, &actions, NULL, argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    if (failure != 0) {
        error_set(error, "can't start %.200s: %s", server, strerror(failure));
        return 0;
    }
    return pid;
}

/* Reads the last lines of a log file, as one line. */
static void local_read_log_end(const char *folder, const char *name, char *text)
{
    char path[LOCAL_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "re");
    text[0] = '\0';
    if (file == NULL)
        return;
    fseek(file, 0, SEEK_END);
    long size = ftell(file);
    fseek(file, size > LOG_END_MAX - 1 ? size - (LOG_END_MAX - 1) : 0, SEEK_SET);
    size_t len = fread(text, 1, LOG_END_MAX - 1, file);
    fclose(file);
    while (len > 0 && text[len - 1] == '\n')
        len--;
    text[len] = '\0';
    char *whole = size >= LOG_END_MAX ? memchr(text, '\n', len) : NULL;
    if (whole != NULL) /* the first line is incomplete */
        memmove(text, whole + 1, strlen(whole));
    for (char *end = text; (end = strchr(end, '\n')) != NULL;)
        *end = ' ';
}

static bool local_fail_start(
    const char *folder, uint16_t port, const char *why, struct error *error)
{
    char text[LOG_END_MAX];
    local_read_log_end(folder, "node.out", text);
    if (text[0] == '\0')
        local_read_log_end(folder, "node.log", text);
    return error_set(
        error, "node %u %s%s%s", port, why, text[0] != '\0' ? "; its log ends with: " : "", text);
}

/* Whether the node answers PING and has loaded its data. */
static bool local_answers(struct client *client, uint16_t port)
{
    static const struct bytes ping = { "PING", 4 };
    redisReply *reply = local_ask(client, port, &ping, 1, 0, NULL);
    bool ready = reply != NULL && !reply_error_is(reply, "LOADING");
    if (reply != NULL)
        freeReplyObject(reply);
    return ready;
}

bool local_start(struct client *client, const char *dir, uint16_t port, const char *server,
    int64_t limit_ms, struct error *error)
{
    char folder[LOCAL_PATH_MAX];
    if (!local_prepare(client, dir, port, folder, error))
        return false;
    bool tls = client_options(client)->tls.on;
    uint16_t client_port = local_client_port(dir, port, tls);
    if (client_port == 0)
        return error_set(error, "can't connect to node %u %s TLS: set %s in %.300s/node.conf", port,
            tls ? "with" : "without", tls ? "tls-port" : "port", folder);
    pid_t child = local_spawn(server, folder, error);
    if (child == 0)
        return false;
    int64_t start = client_now();
    bool seen = false; /* its daemon process was seen */
    while (client_now() - start < limit_ms) {
        int status;
        if (child != 0 && waitpid(child, &status, WNOHANG) == child) {
            child = 0; /* it became a daemon, or it failed */
            if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
                return local_fail_start(folder, port, "did not start", error);
        }
        if (local_is_busy(client_port) && local_answers(client, client_port)) {
            local_note_server(dir, server);
            return true;
        }
        bool runs = child == 0 && local_find_process(dir, port) != 0;
        if (child == 0 && !runs && (seen || client_now() - start > DAEMON_MS))
            return local_fail_start(folder, port, "has exited", error);
        seen |= runs;
        client_run_for(client, POLL_MS);
    }
    return local_fail_start(folder, port, "did not answer in time", error);
}

/* --- stopping --- */

bool local_save(struct client *client, uint16_t port, int64_t limit_ms, struct error *error)
{
    redisReply *reply = local_ask(client, port, &BYTES("SAVE"), 1, limit_ms, error);
    if (reply == NULL)
        return false;
    bool is_saved = !reply_is_error(reply) || error_set(error, "%.200s", reply->str);
    freeReplyObject(reply);
    return is_saved;
}

/* Whether a process has ended. It may still be a zombie: in many containers PID 1 never reaps
 * orphans. */
static bool local_has_ended(pid_t pid)
{
    int process = pidfd_open(pid, 0);
    if (process < 0) /* it is gone, or the kernel has no pidfds */
        return kill(pid, 0) != 0 && errno == ESRCH;
    bool ended = poll(&(struct pollfd){ .fd = process, .events = POLLIN }, 1, 0) > 0;
    close(process);
    return ended;
}

static bool local_is_gone(const char *dir, uint16_t port, pid_t pid)
{
    return pid != 0 ? local_has_ended(pid)
                    : !local_is_busy(port) && local_find_process(dir, port) == 0;
}

static bool local_is_rewriting(struct client *client, uint16_t port)
{
    static const struct bytes argv[] = { { "INFO", 4 }, { "persistence", 11 } };
    struct bytes info;
    struct error error;
    redisReply *reply = local_ask(client, port, argv, 2, 0, &error);
    bool is_rewriting =
        reply_text(reply, &info) && (reply_field_number(info, "aof_rewrite_in_progress", 0) != 0 ||
                                        reply_field_number(info, "aof_rewrite_scheduled", 0) != 0);
    if (reply != NULL)
        freeReplyObject(reply);
    return is_rewriting;
}

/* Returns the reply to SHUTDOWN, if there is one. Redis and Valkey refuse while they write the
 * append-only file after a full sync, so there is a second attempt when that has ended. */
static redisReply *local_shut_down(struct client *client, uint16_t port, int64_t limit_ms)
{
    static const struct bytes argv[] = { { "SHUTDOWN", 8 }, { "SAVE", 4 } };
    int64_t start = client_now();
    struct error error;
    redisReply *reply = local_ask(client, port, argv, 2, limit_ms, &error);
    if (!reply_is_error(reply))
        return reply;
    freeReplyObject(reply);
    while (local_is_rewriting(client, port) && client_now() - start < limit_ms)
        client_run_for(client, POLL_MS);
    return local_ask(client, port, argv, 2, limit_ms, &error);
}

bool local_stop(struct client *client, const char *dir, uint16_t port, enum local_check check,
    int64_t limit_ms, bool *was_running, struct error *error)
{
    char folder[LOCAL_PATH_MAX], said[LOCAL_PATH_MAX];
    struct error why = { "" };
    *was_running = false;
    if (!local_real_folder(dir, port, folder, error))
        return false;
    pid_t pid = local_find_process(dir, port);
    bool is_busy = local_is_busy(port),
         answers = is_busy && local_ask_folder(client, port, said, &why);
    bool is_ours = answers && strcmp(said, folder) == 0;
    if (pid == 0 && !is_ours)
        return !is_busy || answers ||
               error_set(error,
                   "port %u is in use, but slotctl can't tell whether it belongs to this node "
                   "(%.200s)",
                   port, why.text);
    *was_running = true;
    if (is_ours && check == LOCAL_DID_NOT_ANSWER)
        return error_set(error,
            "node %u was unreachable during the safety check, but is answering now: run the "
            "command again",
            port);
    if (!is_ours && check != LOCAL_ACCEPTS_LOSS && !local_has_aof(dir, port))
        return error_set(error,
            "node %u has no append-only file, and can't be told to save (%.200s). Try again, or "
            "add --accept-loss",
            port, why.text);
    int64_t start = client_now();
    redisReply *reply = is_ours ? local_shut_down(client, port, limit_ms) : NULL;
    if (reply_is_error(reply)) {
        error_set(error, "node %u refuses to shut down: %.200s", port,
            local_is_rewriting(client, port)
                ? "it is still writing its append-only file. Run the command again, or with a "
                  "higher --timeout"
                : reply->str);
        freeReplyObject(reply);
        return false;
    }
    if (reply != NULL)
        freeReplyObject(reply);
    if (!is_ours && kill(pid, SIGTERM) != 0) {
        return error_set(
            error, "node %u (process %d) can't be stopped: %s", port, (int)pid, strerror(errno));
    }
    while (!local_is_gone(dir, port, pid)) {
        if (client_now() - start >= limit_ms) {
            return error_set(error, "node %u (process %d) is still running after %g s", port,
                (int)pid, (double)limit_ms / 1000);
        }
        client_run_for(client, POLL_MS);
    }
    return true;
}

/* --- listing --- */

static int local_compare_ports(const void *a, const void *b)
{
    return *(const uint16_t *)a - *(const uint16_t *)b;
}

bool local_list(const char *dir, uint16_t *ports, size_t *count, struct error *error)
{
    const struct dirent *entry;
    int failure = 0;
    DIR *folder = opendir(dir);
    *count = 0;
    if (folder == NULL)
        return error_set(error,
            "%.300s: %s. To stop a node whose directory was deleted, and discard its keys: "
            "slotctl -p PORT exec SHUTDOWN NOSAVE",
            dir, strerror(errno));
    while ((entry = path_next_entry(folder, &failure)) != NULL && *count < LOCAL_NODES_MAX) {
        uint64_t port;
        if (number_parse_unsigned(bytes_of(entry->d_name), &port) && port > 0 && port <= 65535 &&
            local_exists(dir, (uint16_t)port))
            ports[(*count)++] = (uint16_t)port;
    }
    closedir(folder);
    qsort(ports, *count, sizeof *ports, local_compare_ports);
    return failure == 0 || error_set(error, "%.300s: %s", dir, strerror(failure));
}
