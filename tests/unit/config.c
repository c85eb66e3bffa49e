/* Directives: redis.conf, the command line, CONFIG SET and CONFIG REWRITE. */
#include "server/config/config.h"
#include "server/config/config_file.h"
#include "server/config/config_type.h"
#include "server/config/cores.h"

#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <ctype.h>
#include <sched.h>
#include <stdlib.h>
#include <unistd.h>

#define ROWS(table) (sizeof(table) / sizeof((table)[0]))

static const char *path_in_folder(const char *name)
{
    return scratch_printf("%s/%s", scratch_folder(), name);
}

/* Loads the text as a file; the message is in *error. */
static bool load_text(const char *text, struct error *error)
{
    const char *path = path_in_folder("node.conf");
    file_write_text(path, text);
    return config_load(path, 0, NULL, error);
}

static void expect_loaded(const char *text)
{
    struct error error = { "" };
    cr_assert(load_text(text, &error), "%s\n%s", text, error.text);
}

/* What CONFIG GET replies, as scratch text. NULL: there is no such directive. */
struct search {
    const char *name;
    char *value;
};

static void note_value(void *arg, const char *name, struct bytes value)
{
    struct search *search = arg;
    if (strcmp(search->name, name) == 0)
        search->value = scratch_copy(value.data, value.len);
}

static const char *value_of(const char *name)
{
    struct search search = { name, NULL };
    config_each(NULL, note_value, &search);
    return search.value;
}

static void expect_found_by_name(void *arg, const char *name, struct bytes value)
{
    struct search search = { name, NULL };
    char *other = scratch_printf("%c%s", toupper(name[0]), name + 1);
    config_visit_one((struct bytes){ other, strlen(name) + 1 }, note_value, &search);
    config_visit_one((struct bytes){ other, strlen(name) - 1 }, note_value, &search);
    cr_assert_null(search.value, "%s is found by a longer or shorter name", name);
    config_visit_one(bytes_of(other), note_value, &search);
    cr_assert(search.value && bytes_equal(bytes_of(search.value), value), "%s is not found", name);
}

static void expect_value(const char *name, const char *value)
{
    const char *is = value_of(name);
    cr_assert(is && strcmp(is, value) == 0, "%s is %s, not %s", name, is ? is : "unknown", value);
}

/* As redis-server 7.0 shows them. */
Test(config, defaults_are_those_of_redis)
{
    static const char *const rows[][2] = {
        { "port", "6379" },
        { "bind", "* -::*" },
        { "protected-mode", "yes" },
        { "save", "3600 1 300 100 60 10000" },
        { "client-output-buffer-limit",
            "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60" },
        { "client-query-buffer-limit", "1073741824" },
        { "appendfsync", "everysec" },
        { "loglevel", "notice" },
        { "unixsocketperm", "0" },
        { "replicaof", "" },
        { "slaveof", "" },
        { "cluster-node-timeout", "15000" },
        { "latency-tracking-info-percentiles", "50 99 99.9" },
        { "enable-debug-command", "no" },
    };
    struct error error;
    cr_assert(config_load(NULL, 0, NULL, &error));
    for (size_t i = 0; i < ROWS(rows); i++)
        expect_value(rows[i][0], rows[i][1]);
    cr_assert_str_eq(config_path(), "");
    char *dir = getcwd(NULL, 0);
    expect_value("dir", dir);
    free(dir);
}

Test(config, every_directive_is_found_by_its_name_in_either_case)
{
    expect_loaded("");
    config_each(NULL, expect_found_by_name, NULL);
}

Test(config, workers_are_as_many_as_cores_but_eight_at_most)
{
    struct error error;
    cr_assert(config_load(NULL, 0, NULL, &error));
    int cores = cores_usable("");
    cr_assert_eq(config_number(CONFIG_IO_THREADS), cores < 8 ? cores : 8);
}

Test(config, a_process_uses_the_cores_that_it_may_run_on)
{
    cpu_set_t cpus, one;
    int first = 0;
    cr_assert_eq(sched_getaffinity(0, sizeof(cpus), &cpus), 0);
    cr_expect_leq(cores_usable(""), CPU_COUNT(&cpus));
    while (!CPU_ISSET(first, &cpus))
        first++;
    CPU_ZERO(&one);
    CPU_SET(first, &one);
    cr_assert_eq(sched_setaffinity(0, sizeof(one), &one), 0);
    cr_expect_eq(cores_usable(""), 1);
}

/* In each row another folder has a file of /proc and two of /sys/fs/cgroup. */
Test(config, a_process_uses_the_cores_of_its_cgroups_quota)
{
    static const struct {
        const char *cgroup, *files[2][2];
        int cores; /* or fewer, if the machine has fewer */
    } rows[] = {
        { "0::/\n", { { "cpu.max", "max 100000\n" } }, CPU_SETSIZE },
        { "0::/\n", { { "cpu.max", "100000 100000\n" } }, 1 },
        { "0::/\n", { { "cpu.max", "20000 100000\n" } }, 1 },
        { "0::/\n", { { "cpu.max", "110000 100000\n" } }, 2 },
        { "0::/a/b\n", { { "a/cpu.max", "100000 100000\n" }, { "a/b/cpu.max", "max 100000\n" } },
            1 },
        { "0::/on/the/host\n", { { "cpu.max", "100000 100000\n" } }, 1 },
        { "5:cpuset:/b\n4:cpu,cpuacct:/a\n0::/\n",
            { { "cpu/a/cpu.cfs_quota_us", "50000\n" }, { "cpu/a/cpu.cfs_period_us", "50000\n" } },
            1 },
        { "4:cpu,cpuacct:/a\n0::/\n",
            { { "cpu/a/cpu.cfs_quota_us", "-1\n" }, { "cpu/a/cpu.cfs_period_us", "50000\n" } },
            CPU_SETSIZE },
        { "nonsense\n", { { "cpu.max", "100000 100000\n" } }, CPU_SETSIZE },
    };
    static const char *const folders[] = { "", "proc", "proc/self", "sys", "sys/fs",
        "sys/fs/cgroup", "sys/fs/cgroup/a", "sys/fs/cgroup/a/b", "sys/fs/cgroup/cpu",
        "sys/fs/cgroup/cpu/a" };
    cpu_set_t cpus;
    cr_assert_eq(sched_getaffinity(0, sizeof(cpus), &cpus), 0);
    for (size_t i = 0; i < ROWS(rows); i++) {
        const char *root = path_in_folder(scratch_printf("%zu", i));
        for (size_t f = 0; f < ROWS(folders); f++)
            folder_make(scratch_printf("%s/%s", root, folders[f]));
        file_write_text(scratch_printf("%s/proc/self/cgroup", root), rows[i].cgroup);
        for (int f = 0; f < 2 && rows[i].files[f][0]; f++)
            file_write_text(scratch_printf("%s/sys/fs/cgroup/%s", root, rows[i].files[f][0]),
                rows[i].files[f][1]);
        int most = CPU_COUNT(&cpus), cores = rows[i].cores < most ? rows[i].cores : most;
        cr_expect_eq(cores_usable(root), cores, "row %zu: %d cores", i, cores_usable(root));
    }
}

/* Numbers and texts are kept in arrays of their own. */
Test(config, each_directive_is_among_those_of_its_type)
{
    for (const struct directive *row = config_directives; row->name; row++)
        cr_expect_eq(row->id < CONFIG_NUMBER_COUNT, row->type->numbers > 0, "%s", row->name);
}

Test(config, files_are_read_as_redis_reads_them)
{
    expect_loaded("# comment\n\n  PORT\t7001  \r\n"
                  "save 60 1\nsave 30 2\n"
                  "bind 127.0.0.1 ::1\n"
                  "requirepass \"a \\\"b\\\"\"\n"
                  "repl-backlog-size 2mb\n"
                  "client-output-buffer-limit replica 1kb 2k 3\n"
                  "unixsocketperm 770\n"
                  "slave-priority 7\n"
                  "maxclients 10\nmaxclients 20");
    expect_value("port", "7001");
    expect_value("save", "60 1 30 2");
    expect_value("bind", "127.0.0.1 ::1");
    expect_value("requirepass", "a \"b\"");
    expect_value("repl-backlog-size", "2097152");
    expect_value(
        "client-output-buffer-limit", "normal 0 0 0 slave 1024 2000 3 pubsub 33554432 8388608 60");
    expect_value("unixsocketperm", "770");
    expect_value("replica-priority", "7");
    expect_value("maxclients", "20");
    cr_assert_str_eq(config_path(), path_in_folder("node.conf"));

    expect_loaded("save \"\"\n");
    expect_value("save", "");
    expect_loaded("save\nbind\n"); /* as Redis's own tests write it */
    expect_value("save", "");
    expect_loaded("save 60 1\nsave \"\"\nsave \"5 6\"\n");
    expect_value("save", "5 6");
}

/* What is set in the files that Debian ships with Redis 8.0 and Valkey 9.1. */
/* Redis 7.0 does so, too. They don't exist for CONFIG GET. */
Test(config, directives_from_before_redis_7_are_passed_over)
{
    expect_loaded("list-max-ziplist-entries 512\nlist-max-ziplist-value 64\n"
                  "lua-replicate-commands no\nport 7001\n");
    expect_value("port", "7001");
    cr_expect_null(value_of("list-max-ziplist-entries"));
}

Test(config, files_of_redis_8_and_valkey_9_are_read)
{
    static const char both[] = "bind 127.0.0.1 -::1\n"
                               "protected-mode yes\n"
                               "port 6379\n"
                               "tcp-backlog 511\n"
                               "timeout 0\n"
                               "tcp-keepalive 300\n"
                               "daemonize yes\n"
                               "loglevel notice\n"
                               "databases 16\n"
                               "always-show-logo no\n"
                               "set-proc-title yes\n"
                               "proc-title-template \"{title} {listen-addr} {server-mode}\"\n"
                               "locale-collate \"\"\n"
                               "stop-writes-on-bgsave-error yes\n"
                               "rdbcompression yes\n"
                               "rdbchecksum yes\n"
                               "dbfilename dump.rdb\n"
                               "rdb-del-sync-files no\n"
                               "replica-serve-stale-data yes\n"
                               "replica-read-only yes\n"
                               "repl-diskless-sync yes\n"
                               "repl-diskless-sync-delay 5\n"
                               "repl-diskless-sync-max-replicas 0\n"
                               "repl-diskless-load disabled\n"
                               "repl-disable-tcp-nodelay no\n"
                               "replica-priority 100\n"
                               "acllog-max-len 128\n"
                               "oom-score-adj no\n"
                               "oom-score-adj-values 0 200 800\n"
                               "disable-thp yes\n"
                               "appendonly no\n"
                               "appendfilename \"appendonly.aof\"\n"
                               "appenddirname \"appendonlydir\"\n"
                               "appendfsync everysec\n"
                               "no-appendfsync-on-rewrite no\n"
                               "auto-aof-rewrite-percentage 100\n"
                               "auto-aof-rewrite-min-size 64mb\n"
                               "aof-load-truncated yes\n"
                               "aof-use-rdb-preamble yes\n"
                               "aof-timestamp-enabled no\n"
                               "latency-monitor-threshold 0\n"
                               "notify-keyspace-events \"\"\n"
                               "hash-max-listpack-entries 512\n"
                               "hash-max-listpack-value 64\n"
                               "list-max-listpack-size -2\n"
                               "list-compress-depth 0\n"
                               "set-max-intset-entries 512\n"
                               "set-max-listpack-entries 128\n"
                               "set-max-listpack-value 64\n"
                               "zset-max-listpack-entries 128\n"
                               "zset-max-listpack-value 64\n"
                               "hll-sparse-max-bytes 3000\n"
                               "stream-node-max-bytes 4096\n"
                               "stream-node-max-entries 100\n"
                               "activerehashing yes\n"
                               "client-output-buffer-limit normal 0 0 0\n"
                               "client-output-buffer-limit replica 256mb 64mb 60\n"
                               "client-output-buffer-limit pubsub 32mb 8mb 60\n"
                               "hz 10\n"
                               "aof-rewrite-incremental-fsync yes\n"
                               "rdb-save-incremental-fsync yes\n"
                               "jemalloc-bg-thread yes\n";
    static const char redis[] = "include /etc/redis/pre.d/*.conf\n"
                                "pidfile /run/redis/redis-server.pid\n"
                                "logfile /var/log/redis/redis-server.log\n"
                                "lazyfree-lazy-eviction no\n"
                                "lazyfree-lazy-expire no\n"
                                "lazyfree-lazy-server-del no\n"
                                "replica-lazy-flush no\n"
                                "lazyfree-lazy-user-del no\n"
                                "lazyfree-lazy-user-flush no\n"
                                "slowlog-log-slower-than 10000\n"
                                "slowlog-max-len 128\n"
                                "dynamic-hz yes\n"
                                "include /etc/redis/post.d/*.conf\n";
    static const char valkey[] = "pidfile /run/valkey/valkey-server.pid\n"
                                 "logfile /var/log/valkey/valkey-server.log\n"
                                 "hide-user-data-from-log yes\n"
                                 "rdb-version-check strict\n"
                                 "dual-channel-replication-enabled no\n"
                                 "lazyfree-lazy-eviction yes\n"
                                 "lazyfree-lazy-expire yes\n"
                                 "lazyfree-lazy-server-del yes\n"
                                 "replica-lazy-flush yes\n"
                                 "lazyfree-lazy-user-del yes\n"
                                 "lazyfree-lazy-user-flush yes\n"
                                 "commandlog-execution-slower-than 10000\n"
                                 "commandlog-slow-execution-max-len 128\n"
                                 "commandlog-request-larger-than 1048576\n"
                                 "commandlog-large-request-max-len 128\n"
                                 "commandlog-reply-larger-than 1048576\n"
                                 "commandlog-large-reply-max-len 128\n";
    expect_loaded(scratch_printf("%s%s", both, redis));
    expect_value("lazyfree-lazy-expire", "no");
    expect_loaded(scratch_printf("%s%s", both, valkey));
    expect_value("commandlog-execution-slower-than", "10000");
    expect_value("hide-user-data-from-log", "yes");
}

Test(config, errors_name_the_line_and_the_reason)
{
    static const struct {
        const char *text;
        unsigned line;
        const char *reason;
    } rows[] = {
        { "port 1\nfoo bar\n", 2, "has no directive 'foo'" },
        { "port\n", 1, "wrong number of arguments" },
        { "port 1 2\n", 1, "wrong number of arguments" },
        { "\n\nport abc\n", 3, "argument couldn't be parsed into an integer" },
        { "port 65536\n", 1, "argument must be between 0 and 65535 inclusive" },
        { "appendonly maybe\n", 1, "argument must be 'yes' or 'no'" },
        { "loglevel loud\n", 1,
            "argument(s) must be one of the following: debug, verbose, notice, warning" },
        { "repl-backlog-size 1x\n", 1, "argument must be a memory value" },
        { "repl-backlog-size 0\n", 1, "argument must be between 1 and" },
        { "unixsocketperm 800\n", 1, "octal" },
        { "unixsocketperm 1777\n", 1, "argument must be between 0 and 777 inclusive" },
        { "save 60\n", 1, "Invalid save parameters" },
        { "save 0 1\n", 1, "Invalid save parameters" },
        { "port \"1\n", 1, "Unbalanced quotes" },
        { "dbfilename a/b\n", 1, "can't be a path" },
        { "appendfilename \"\"\n", 1, "can't be empty" },
        { "cluster-announce-hostname a_b\n", 1, "Hostnames may only contain" },
        { "client-output-buffer-limit normal 1 2\n", 1,
            "Wrong number of arguments in buffer limit" },
        { "client-output-buffer-limit other 1 2 3\n", 1, "Invalid client class" },
        { "client-output-buffer-limit normal 1 2 x\n", 1, "Error in hard, soft or soft_seconds" },
        { "replicaof 1.2.3.4 65536\n", 1, "Invalid primary port" },
        { "dir /proc/nonexistent\n", 1, "No such file or directory" },
        { "io-threads 257\n", 1, "argument must be between 1 and 256 inclusive" },
        { "include\n", 1, "wrong number of arguments" },
        { "lua-replicate-commands yes no\n", 1, "wrong number of arguments" },
    };
    for (size_t i = 0; i < ROWS(rows); i++) {
        struct error error = { "" };
        cr_assert_not(load_text(rows[i].text, &error), "%s", rows[i].text);
        const char *where = scratch_printf("Reading the configuration file %s, at line %u\n>>> '",
            path_in_folder("node.conf"), rows[i].line);
        cr_assert(strstr(error.text,
                      "*** FATAL CONFIG FILE ERROR (slotd " SLOTD_VERSION ") ***\n") == error.text);
        cr_assert(strstr(error.text, where), "%s\nnot in\n%s", where, error.text);
        cr_assert(strstr(error.text, rows[i].reason), "%s\nnot in\n%s", rows[i].reason, error.text);
    }
}

Test(config, contradicting_directives_are_refused)
{
    struct error error;
    cr_assert_not(load_text("cluster-enabled yes\nreplicaof 127.0.0.1 6379\n", &error));
    cr_assert(strstr(error.text, "replicaof directive not allowed in cluster mode"));
    cr_assert_not(load_text("cluster-enabled yes\nport 55536\n", &error));
    cr_assert(strstr(error.text, "cluster-port"));
    expect_loaded("cluster-enabled yes\nport 55536\ncluster-port 20000\n");
}

Test(config, a_very_long_line_is_shortened_in_the_error)
{
    char *text = scratch_printf("requirepass %0*d\n", 100000, 1);
    struct error error = { "" };
    cr_assert_not(load_text(text, &error));
    cr_assert(strstr(error.text, "...'\nargument is longer than"), "%s", error.text);
}

Test(config, command_line_options_override_the_file)
{
    struct error error = { "" };
    file_write_text(path_in_folder("node.conf"), "port 1\nmaxclients 5\n");
    char *argv[] = { "--port", "7005", "--bind", "127.0.0.1", "::1", "--save", "--requirepass",
        "--x y", "--masterauth", "", "--appendonly yes", "--save" };
    cr_assert(
        config_load(path_in_folder("node.conf"), (int)ROWS(argv), argv, &error), "%s", error.text);
    expect_value("port", "7005");
    expect_value("maxclients", "5");
    expect_value("bind", "127.0.0.1 ::1");
    expect_value("save", "");
    expect_value("requirepass", "--x y");
    expect_value("appendonly", "yes");

    static char *wrong[][2] = { { "--port", NULL }, { "--foo", "1" }, { "stray", NULL } };
    for (size_t i = 0; i < ROWS(wrong); i++) {
        cr_assert_not(config_load(NULL, wrong[i][1] ? 2 : 1, wrong[i], &error), "%s", wrong[i][0]);
        cr_assert(
            strstr(error.text, wrong[i][0] + (wrong[i][0][0] == '-' ? 2 : 0)), "%s", error.text);
    }
}

Test(config, included_files_take_effect_at_their_place)
{
    struct error error;
    file_write_text(path_in_folder("a.inc"), "port 1\nmaxclients 1\n");
    file_write_text(path_in_folder("b.inc"), "port 2\n");
    expect_loaded(scratch_printf("maxclients 9\ninclude %s\ntimeout 3\n", path_in_folder("*.inc")));
    expect_value("port", "2");
    expect_value("maxclients", "1");
    expect_value("timeout", "3");
    expect_loaded(scratch_printf("include %s\n", path_in_folder("*.none")));

    cr_assert_not(load_text(scratch_printf("include %s\n", path_in_folder("c.inc")), &error));
    cr_assert(strstr(error.text, "c.inc") && strstr(error.text, "No such file"), "%s", error.text);
    file_write_text(path_in_folder("b.inc"), "port x\n");
    cr_assert_not(load_text(scratch_printf("include %s\n", path_in_folder("*.inc")), &error));
    cr_assert(strstr(error.text, "b.inc, at line 1"), "%s", error.text);
    cr_assert_not(load_text(scratch_printf("include %s\n", path_in_folder("node.conf")), &error));
    cr_assert(strstr(error.text, "include each other"), "%s", error.text);
}

/* ---- CONFIG SET ---- */

static enum config_outcome set(const char *first, const char *value, struct error *error)
{
    struct config_pair pair = { bytes_of(first), bytes_of(value) };
    size_t culprit;
    return config_change(&pair, 1, false, &culprit, error);
}

Test(config, config_set_refuses_with_the_errors_of_redis)
{
    static const struct {
        const char *name, *value, *reason; /* reason NULL: it is taken; "": unknown */
    } rows[] = {
        { "timeout", "5", NULL },
        { "TIMEOUT", "6", NULL },
        { "slave-priority", "3", NULL },
        { "save", "60 5 70 6", NULL },
        { "save", "", NULL },
        { "client-output-buffer-limit", "pubsub 1 2 3", NULL },
        { "nosuch", "1", "" },
        { "databases", "3", "can't set immutable config" },
        { "dir", "/tmp", "can't set protected config" },
        { "dbfilename", "x", "can't set protected config" },
        { "timeout", "x", "argument couldn't be parsed into an integer" },
        { "timeout", "-1", "argument must be between 0 and 2147483647 inclusive" },
        { "requirepass", "x",
            "can't set immutable config" }, /* no function is registered for its changes */
    };
    expect_loaded("");
    for (size_t i = 0; i < ROWS(rows); i++) {
        struct error error = { "" };
        enum config_outcome wanted = !rows[i].reason     ? CONFIG_CHANGED
                                     : rows[i].reason[0] ? CONFIG_REFUSED
                                                         : CONFIG_UNKNOWN;
        cr_assert_eq(set(rows[i].name, rows[i].value, &error), wanted, "%s %s: %s", rows[i].name,
            rows[i].value, error.text);
        if (wanted == CONFIG_REFUSED)
            cr_assert_str_eq(error.text, rows[i].reason);
    }
    expect_value("timeout", "6");
    expect_value("save", "");
    expect_value(
        "client-output-buffer-limit", "normal 0 0 0 slave 268435456 67108864 60 pubsub 1 2 3");
}

static int64_t port_seen, backlog_seen;
static unsigned port_changes;

static bool note_port(enum config_id id, struct error *error)
{
    port_seen = config_number(id);
    port_changes++;
    return true;
}

static bool refuse_small_backlog(enum config_id id, struct error *error)
{
    backlog_seen = config_number(id);
    return backlog_seen >= 1000 || error_set(error, "too small");
}

Test(config, several_changes_are_made_together_or_not_at_all)
{
    expect_loaded("port 7000\nrepl-backlog-size 5000\ntimeout 1\n");
    config_on_change(CONFIG_PORT, note_port);
    config_on_change(CONFIG_REPL_BACKLOG_SIZE, refuse_small_backlog);
    struct error error;
    size_t culprit;

    const struct config_pair good[] = { { BYTES("port"), BYTES("7001") },
        { BYTES("repl-backlog-size"), BYTES("2kb") } };
    cr_assert_eq(config_change(good, 2, false, &culprit, &error), CONFIG_CHANGED);
    cr_assert_eq(port_seen, 7001);
    cr_assert_eq(backlog_seen, 2048);

    const struct config_pair refused[] = { { BYTES("timeout"), BYTES("9") },
        { BYTES("port"), BYTES("7002") }, { BYTES("repl-backlog-size"), BYTES("10") } };
    cr_assert_eq(config_change(refused, 3, false, &culprit, &error), CONFIG_REFUSED);
    cr_assert_eq(culprit, 2);
    cr_assert_str_eq(error.text, "too small");
    expect_value("timeout", "1");
    expect_value("port", "7001");
    expect_value("repl-backlog-size", "2048");
    cr_assert_eq(port_seen, 7001); /* called again when the change was undone */
    cr_assert_eq(backlog_seen, 2048);

    const struct config_pair wrong[] = { { BYTES("port"), BYTES("7003") },
        { BYTES("hz"), BYTES("x") } };
    port_changes = 0;
    cr_assert_eq(config_change(wrong, 2, false, &culprit, &error), CONFIG_REFUSED);
    cr_assert_eq(culprit, 1);
    cr_assert_eq(port_changes, 0);
    expect_value("port", "7001");

    const struct config_pair twice[] = { { BYTES("hz"), BYTES("5") }, { BYTES("HZ"), BYTES("6") } };
    cr_assert_eq(config_change(twice, 2, false, &culprit, &error), CONFIG_REFUSED);
    cr_assert_str_eq(error.text, "duplicate parameter");
    expect_value("hz", "10");

    const struct config_pair same[] = { { BYTES("port"), BYTES("7001") } };
    cr_assert_eq(config_change(same, 1, false, &culprit, &error), CONFIG_CHANGED);
    cr_assert_eq(port_changes, 0, "the value is the same, so no function is called");
}

Test(config, dir_changes_the_directory_of_the_process)
{
    expect_loaded("");
    folder_make(path_in_folder("data"));
    struct config_pair pair = { BYTES("dir"), bytes_of(path_in_folder("data/../data")) };
    struct error error;
    size_t culprit;
    cr_assert_eq(config_change(&pair, 1, true, &culprit, &error), CONFIG_CHANGED);
    expect_value("dir", path_in_folder("data"));
    char *now = getcwd(NULL, 0);
    cr_assert_str_eq(now, path_in_folder("data"));
    free(now);
    pair.value = BYTES("/proc/nonexistent");
    cr_assert_eq(config_change(&pair, 1, true, &culprit, &error), CONFIG_REFUSED);
    cr_assert_str_eq(error.text, "No such file or directory");
    expect_value("dir", path_in_folder("data"));
}

/* ---- CONFIG REWRITE ---- */

static void expect_rewritten(const char *before, const char *after)
{
    struct error error = { "" };
    const char *path = path_in_folder("node.conf");
    file_write_text(path, before);
    cr_assert(config_rewrite(false, &error), "%s", error.text);
    const char *is = file_read(path, NULL);
    cr_assert_str_eq(is, after, "is:\n%s\nshould be:\n%s", is, after);
}

Test(config, rewrite_changes_only_lines_with_other_values)
{
    struct error error;
    const char *dir = scratch_printf("dir %s\n", scratch_folder());
    const char *before =
        scratch_printf("# mine\n  port   07\n%s\nMAXCLIENTS 10\n# end\nmaxclients 20\n"
                       "slave-priority 5\nsave 60 1\nsave 30 2\n",
            dir);
    cr_assert_not(load_text(before, &error), "07 is no number");
    before = scratch_printf("# mine\n  port   7\n%s\nMAXCLIENTS 10\n# end\nmaxclients 20\n"
                            "slave-priority 5\nsave 60 1\nsave 30 2\n",
        dir);
    expect_loaded(before);
    expect_rewritten(before, scratch_printf("# mine\n  port   7\n%s\nmaxclients 20\n# end\n"
                                            "slave-priority 5\nsave 60 1 30 2\n",
                                 dir));

    cr_assert_eq(set("replica-priority", "6", &error), CONFIG_CHANGED);
    cr_assert_eq(set("masterauth", "a \"b", &error), CONFIG_CHANGED);
    cr_assert_eq(set("client-query-buffer-limit", "3145728", &error), CONFIG_CHANGED);
    const char *after = scratch_printf("# mine\n  port   7\n%s\nmaxclients 20\n# end\n"
                                       "replica-priority 6\nsave 60 1 30 2\n\n"
                                       "# Generated by CONFIG REWRITE\n"
                                       "client-query-buffer-limit 3mb\nmasterauth \"a \\\"b\"\n",
        dir);
    expect_rewritten(before, after);
    expect_rewritten(after, after);
    struct error load_error = { "" };
    cr_assert(
        config_load(path_in_folder("node.conf"), 0, NULL, &load_error), "%s", load_error.text);
    expect_value("masterauth", "a \"b");
    expect_value("replica-priority", "6");
}

Test(config, rewrite_needs_a_file_and_leaves_no_temporary_one)
{
    struct error error;
    cr_assert(config_load(NULL, 0, NULL, &error));
    cr_assert_not(config_rewrite(false, &error));
    cr_assert_str_eq(error.text, "The server is running without a config file");
    expect_loaded("port 1\n");
    cr_assert(config_rewrite(false, &error));
    cr_assert_null(file_find(scratch_folder(), ".tmp"));
}

/* The default of each directive is written as a line and loaded again. */
Test(config, every_directive_reads_what_it_writes)
{
    expect_loaded("");
    for (const struct directive *row = config_directives; row->name; row++) {
        struct config_value value;
        directive_default(row, &value);
        struct buffer line = {};
        row->type->write(row, &value, &line);
        struct config_value now;
        expect_loaded(scratch_copy(line.data ? line.data : "", line.len));
        config_value_read(row, &now);
        cr_assert(row->id == CONFIG_DIR || config_value_equal(row, &value, &now), "%s", row->name);
        config_value_free(&value);
        config_value_free(&now);
        buffer_free(&line);
    }
}

Test(config, the_table_is_sorted_and_has_no_duplicates)
{
    const struct directive *row = config_directives;
    for (; row[1].name; row++)
        cr_assert(strcmp(row->name, row[1].name) < 0, "%s before %s", row->name, row[1].name);
    for (row = config_directives; row->name; row++)
        for (const struct directive *other = row + 1; other->name; other++)
            cr_assert(row->id != other->id, "%s and %s", row->name, other->name);
}

/* Numbers and texts are in two arrays; a number among the texts would be written past the end of
 * its array. */
Test(config, numbers_and_texts_have_ids_of_their_kind)
{
    for (const struct directive *row = config_directives; row->name; row++) {
        unsigned numbers = row->type->numbers, id = row->id;
        bool fits = numbers > 0 ? id + numbers <= CONFIG_NUMBER_COUNT
                                : id >= CONFIG_NUMBER_COUNT && id < CONFIG_COUNT;
        cr_assert(fits, "%s", row->name);
    }
}

Test(config, passwords_are_secret)
{
    cr_assert(config_is_secret(BYTES("RequirePass")));
    cr_assert(config_is_secret(BYTES("masterauth")));
    cr_assert_not(config_is_secret(BYTES("port")));
    cr_assert_not(config_is_secret(BYTES("nosuch")));
}

/* ---- conf/slotd.conf: each directive commented out with #, below its explanation ---- */

/* How many lines a directive has there: one, or one for each class of clients. */
static unsigned lines_in_annotated_file(const struct directive *row)
{
    bool for_tests = row->id == CONFIG_KEY_LOAD_DELAY || row->id == CONFIG_RDB_KEY_SAVE_DELAY ||
                     row->id == CONFIG_CLUSTER_PING_INTERVAL;
    if (for_tests || row->flags & DIRECTIVE_IGNORED)
        return 0;
    return row->type == &config_type_output_limits ? 3 : 1;
}

static void expect_line_has_default(const struct directive *row, const char *line)
{
    struct config_value initial, value;
    expect_loaded("");
    config_value_read(row, &initial);
    expect_loaded(line);
    config_value_read(row, &value);
    cr_expect(config_value_equal(row, &value, &initial), "%s is not the default", line);
    config_value_free(&initial);
    config_value_free(&value);
}

Test(config, the_annotated_file_has_each_directive_once_with_its_default)
{
    const char *all = file_read("conf/slotd.conf", NULL);
    cr_assert(all, "run from the root of the sources");
    unsigned lines[DIRECTIVES_MAX] = {};
    bool needs_restart = false; /* as the paragraph says */
    struct bytes rest = bytes_of(all), line;
    while (config_file_next_line(&rest, &line)) {
        const char *text = scratch_copy(line.data, line.len);
        cr_expect(text[0] == '#' || text[0] == '\0', "not behind a #: %s", text);
        needs_restart = text[0] && (needs_restart || strstr(text, "[restart]"));
        if (text[0] == '\0' || text[1] == '\0' || text[1] == ' ')
            continue;
        const struct directive *row =
            directive_find((struct bytes){ text + 1, strcspn(text + 1, " ") });
        cr_assert(row, "no such directive: %s", text);
        lines[row - config_directives]++;
        cr_expect_eq(needs_restart, (row->flags & DIRECTIVE_IMMUTABLE) != 0,
            "[restart] is %s above %s", needs_restart ? "wrong" : "missing", row->name);
        if (row->initial) /* otherwise it depends on the machine */
            expect_line_has_default(row, text + 1);
    }
    for (const struct directive *row = config_directives; row->name; row++)
        cr_expect_eq(lines[row - config_directives], lines_in_annotated_file(row),
            "%s has %u lines instead of %u", row->name, lines[row - config_directives],
            lines_in_annotated_file(row));
}
