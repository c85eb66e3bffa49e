/* All directives, one row each, in the order of their names. Names, defaults and ranges are those
 * of Redis 7.0, except for io-threads. conf/slotd.conf explains each directive. */
#include "server/config/config_type.h"
#include "server/config/cores.h"

#include "common/memory.h"
#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { WORKERS_MAX = 8, HOSTNAME_MAX = 255 };

/* ---- Functions of the rows: defaults, checks and effects ---- */

static int64_t config_default_workers(void)
{
    int cores = cores_usable("");
    return cores < WORKERS_MAX ? cores : WORKERS_MAX;
}

static bool config_check_dbfilename(const char *text, struct error *error)
{
    if (strlen(text) > NAME_MAX)
        return error_set(error, "dbfilename can't be longer than %d bytes", NAME_MAX);
    return !strchr(text, '/') || error_set(error, "dbfilename can't be a path, just a filename");
}

static bool config_check_appendfilename(const char *text, struct error *error)
{
    if (text[0] == '\0')
        return error_set(error, "appendfilename can't be empty");
    return !strchr(text, '/') ||
           error_set(error, "appendfilename can't be a path, just a filename");
}

static bool config_check_appenddirname(const char *text, struct error *error)
{
    if (text[0] == '\0')
        return error_set(error, "appenddirname can't be empty");
    return !strchr(text, '/') || error_set(error, "appenddirname can't be a path, just a dirname");
}

static bool config_check_cluster_config_file(const char *text, struct error *error)
{
    return text[0] != '\0' || error_set(error, "cluster-config-file can't be empty");
}

static bool config_check_ipv4(const char *text, struct error *error)
{
    struct in_addr address;
    return text[0] == '\0' || inet_pton(AF_INET, text, &address) == 1 ||
           error_set(error, "Invalid IPv4 address");
}

static bool config_check_ipv6(const char *text, struct error *error)
{
    struct in6_addr address;
    return text[0] == '\0' || inet_pton(AF_INET6, text, &address) == 1 ||
           error_set(error, "Invalid IPv6 address");
}

static bool config_check_nodename(const char *text, struct error *error)
{
    if (strlen(text) > HOSTNAME_MAX)
        return error_set(error, "Announced human node names must be less than 256 characters");
    for (const char *c = text; *c; c++)
        if (!isgraph((unsigned char)*c) || strchr("\"',=\\`", *c))
            return error_set(error, "Announced human node name contained invalid character");
    return true;
}

static bool config_check_hostname(const char *text, struct error *error)
{
    if (strlen(text) > HOSTNAME_MAX)
        return error_set(error, "Hostnames must be less than 256 characters");
    for (const char *c = text; *c; c++)
        if (!isalnum((unsigned char)*c) && *c != '-' && *c != '.')
            return error_set(
                error, "Hostnames may only contain alphanumeric characters, hyphens or dots");
    return true;
}

static bool config_check_address(const char *text, struct error *error)
{
    if (strlen(text) > HOSTNAME_MAX)
        return error_set(
            error, "an announced address can have at most %d characters", HOSTNAME_MAX);
    for (const char *c = text; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("-.:_", *c))
            return error_set(error, "an announced address must be an IP address or a host name");
    return true;
}

/* It becomes a line of INFO. */
static bool config_check_info_text(const char *text, struct error *error)
{
    for (const char *c = text; *c; c++)
        if (iscntrl((unsigned char)*c))
            return error_set(error, "%s", "control characters are not allowed");
    return true;
}

static bool config_check_percentiles(const char *text, struct error *error)
{
    const char *at = text;
    for (int count = 0; *at; count++) {
        char *end;
        double value = strtod(at, &end);
        if (end == at || (*end != '\0' && *end != ' ') || count == 16)
            return error_set(error, "Invalid latency-tracking-info-percentiles parameters");
        if (!(value >= 0 && value <= 100))
            return error_set(error,
                "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]");
        at = end + strspn(end, " ");
    }
    return true;
}

static bool config_check_bind(const char *text, struct error *error)
{
    int count = 0;
    for (const char *at = text; *at; at += strspn(at, " ")) {
        size_t len = strcspn(at, " ");
        if (len > 255)
            return error_set(error, "a bind address can have at most 255 characters");
        if (++count > 16)
            return error_set(error, "Too many bind addresses specified.");
        at += len;
    }
    return true;
}

/* Only the variables that Redis knows are accepted. */
static bool config_check_title(const char *text, struct error *error)
{
    static const char *const variables[] = { "{title}", "{listen-addr}", "{server-mode}", "{port}",
        "{tls-port}", "{unixsocket}", "{config-file}" };
    for (const char *at = strchr(text, '{'); at; at = strchr(at + 1, '{')) {
        bool known = false;
        for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++)
            known = known || strncmp(at, variables[i], strlen(variables[i])) == 0;
        if (!known)
            return error_set(error, "template format is invalid or contains unknown variables");
    }
    return true;
}

static bool config_check_oom_values(const char *text, struct error *error)
{
    enum { VALUES = 3, LIMIT = 2000 };
    const char *at = text;
    int count = 0;
    for (; *at; count++) {
        char *end;
        long value = strtol(at, &end, 10);
        if (end == at || (*end != '\0' && *end != ' ') || value < -LIMIT || value > LIMIT)
            return error_set(error, "Invalid oom-score-adj-values, elements must be between -2000 "
                                    "and 2000.");
        at = end + strspn(end, " ");
    }
    return count == VALUES || error_set(error, "wrong number of arguments");
}

static const char *const shutdown_words[] = { "default", "save", "nosave", "now", "force", "safe",
    "failover" };
enum {
    SHUTDOWN_WORDS = sizeof(shutdown_words) / sizeof(shutdown_words[0]),
    WORD_SAVE = 1,
    WORD_NOSAVE = 2
};

/* Sets said[i] for each word in the text; false: there is an unknown word. */
static bool config_parse_shutdown(const char *text, bool said[SHUTDOWN_WORDS])
{
    for (const char *at = text; *at; at += strspn(at, " ")) {
        struct bytes word = { at, strcspn(at, " ") };
        int i = 0;
        while (i < SHUTDOWN_WORDS && !bytes_is(word, shutdown_words[i]))
            i++;
        if (i == SHUTDOWN_WORDS)
            return false;
        said[i] = true;
        at += word.len;
    }
    return true;
}

static bool config_check_shutdown(const char *text, struct error *error)
{
    bool said[SHUTDOWN_WORDS] = { false };
    if (text[0] == '\0' || !config_parse_shutdown(text, said))
        return error_set(error, "argument(s) must be one of the following: default, save, "
                                "nosave, now, force, safe, failover");
    return !(said[WORD_SAVE] && said[WORD_NOSAVE]) ||
           error_set(error, "shutdown options SAVE and NOSAVE can't be used simultaneously");
}

/* Writes the words as CONFIG GET shows them: each once, in one order; "default" if there are
 * none. */
static bool config_apply_shutdown(const struct directive *row, struct error *error)
{
    char *text = config_text(row->id);
    bool said[SHUTDOWN_WORDS] = { false };
    char flags[64] = "";
    config_parse_shutdown(text, said);
    for (int i = 1; i < SHUTDOWN_WORDS; i++)
        if (said[i])
            snprintf(flags + strlen(flags), sizeof(flags) - strlen(flags), "%s%s",
                flags[0] ? " " : "", shutdown_words[i]);
    config_set_text(row->id, flags[0] ? flags : shutdown_words[0]);
    free(text);
    return true;
}

/* Changes the working directory; the value becomes its absolute path. */
static bool config_apply_dir(const struct directive *row, struct error *error)
{
    char *wanted = config_text(row->id);
    bool done = chdir(wanted) == 0;
    if (!done)
        error_set(error, "%s", strerror(errno));
    free(wanted);
    char *full = done ? getcwd(NULL, 0) : NULL;
    if (full != NULL)
        config_set_text(row->id, full);
    free(full);
    return done;
}

/* Redis accepts any number and limits it to 1 to 500, which CONFIG GET then shows. */
static bool config_apply_hz(const struct directive *row, struct error *error)
{
    int64_t hz = config_number(row->id);
    config_set_number(row->id, hz < 1 ? 1 : hz > 500 ? 500 : hz);
    return true;
}

/* For SORT ... ALPHA. An empty value means the locale of the environment. */
static bool config_apply_locale(const struct directive *row, struct error *error)
{
    char *name = config_text(row->id);
    bool done = setlocale(LC_COLLATE, name) != NULL || name[0] == '\0' ||
                error_set(error,
                    "the locale '%.64s' is not installed; `locale -a` lists those that are", name);
    free(name);
    return done;
}

static const struct config_choice log_levels[] = { { "debug", CONFIG_LOG_DEBUG },
    { "verbose", CONFIG_LOG_VERBOSE }, { "notice", CONFIG_LOG_NOTICE },
    { "warning", CONFIG_LOG_WARNING }, { NULL, 0 } };
static const struct config_choice fsync_policies[] = { { "everysec", CONFIG_FSYNC_EVERYSEC },
    { "always", CONFIG_FSYNC_ALWAYS }, { "no", CONFIG_FSYNC_NO }, { NULL, 0 } };
static const struct config_choice eviction_policies[] = { { "volatile-lru", CONFIG_EVICT_VOLATILE |
                                                                                CONFIG_EVICT_LRU },
    { "volatile-lfu", CONFIG_EVICT_VOLATILE | CONFIG_EVICT_LFU },
    { "volatile-random", CONFIG_EVICT_VOLATILE | CONFIG_EVICT_RANDOM },
    { "volatile-ttl", CONFIG_EVICT_VOLATILE | CONFIG_EVICT_TTL },
    { "allkeys-lru", CONFIG_EVICT_LRU }, { "allkeys-lfu", CONFIG_EVICT_LFU },
    { "allkeys-random", CONFIG_EVICT_RANDOM }, { "noeviction", 0 }, { NULL, 0 } };
static const struct config_choice acl_channels[] = { { "allchannels", CONFIG_ALL_CHANNELS },
    { "resetchannels", CONFIG_NO_CHANNELS }, { NULL, 0 } };
static const struct config_choice endpoint_types[] = { { "ip", CONFIG_ENDPOINT_IP },
    { "hostname", CONFIG_ENDPOINT_HOSTNAME }, { "unknown-endpoint", CONFIG_ENDPOINT_UNKNOWN },
    { NULL, 0 } };
static const struct config_choice tls_auth[] = { { "no", CONFIG_CERTIFICATE_IGNORED },
    { "yes", CONFIG_CERTIFICATE_REQUIRED }, { "optional", CONFIG_CERTIFICATE_OPTIONAL },
    { NULL, 0 } };
static const struct config_choice tls_users[] = { { "off", CONFIG_USER_OFF },
    { "CN", CONFIG_USER_CN }, { "URI", CONFIG_USER_URI }, { NULL, 0 } };
static const struct config_choice oom_score_adj[] = { { "no", 0 }, { "yes", 1 }, { "relative", 1 },
    { "absolute", 2 }, { NULL, 0 } };
static const struct config_choice propagation_errors[] = { { "ignore", 0 }, { "panic", 1 },
    { "panic-on-replicas", 2 }, { NULL, 0 } };
static const struct config_choice diskless_load[] = { { "disabled", 0 }, { "on-empty-db", 1 },
    { "swapdb", 2 }, { "flush-before-load", 3 }, { "flushdb", 4 }, { NULL, 0 } };
static const struct config_choice sanitize[] = { { "no", 0 }, { "yes", 1 }, { "clients", 2 },
    { NULL, 0 } };
static const struct config_choice supervised[] = { { "upstart", 1 }, { "systemd", 2 },
    { "auto", 3 }, { "no", 0 }, { NULL, 0 } };
static const struct config_choice syslog_facilities[] = { { "user", 8 }, { "local0", 0 },
    { "local1", 1 }, { "local2", 2 }, { "local3", 3 }, { "local4", 4 }, { "local5", 5 },
    { "local6", 6 }, { "local7", 7 }, { NULL, 0 } };
static const struct config_choice permissions[] = { { "no", CONFIG_NOBODY },
    { "yes", CONFIG_ANYONE }, { "local", CONFIG_LOCAL }, { NULL, 0 } };

static const struct config_choice version_checks[] = { { "strict", CONFIG_KNOWN_VERSIONS },
    { "relaxed", CONFIG_ALL_VERSIONS }, { NULL, 0 } };
static const struct config_choice rdb_formats[] = { { "redis", CONFIG_RDB_REDIS },
    { "valkey", CONFIG_RDB_VALKEY }, { NULL, 0 } };
static const struct config_choice save_behaviors[] = { { "sync", CONFIG_SAVE_SYNC },
    { "best-effort", CONFIG_SAVE_BEST_EFFORT }, { NULL, 0 } };
/* Choices for directives that have no effect. */
static const struct config_choice log_formats[] = { { "legacy", 0 }, { "logfmt", 1 }, { NULL, 0 } };
static const struct config_choice log_timestamps[] = { { "legacy", 0 }, { "iso8601", 1 },
    { "milliseconds", 2 }, { NULL, 0 } };

/* ---- The rows ---- */

/* NUMBER(name, alias, ID, flags, min, max, default), and likewise for the other types. */
#define NUMBER(name, alias, id, flags, min, max, initial)                                          \
    { name, alias, &config_type_number, CONFIG_##id, flags, min, max, initial, NULL, NULL, NULL,   \
        NULL }
#define SIZE(name, alias, id, flags, min, max, initial)                                            \
    { name, alias, &config_type_size, CONFIG_##id, flags, min, max, initial, NULL, NULL, NULL,     \
        NULL }
#define BOOL(name, alias, id, flags, initial)                                                      \
    { name, alias, &config_type_bool, CONFIG_##id, flags, 0, 1, initial, NULL, NULL, NULL, NULL }
#define CHOICE(name, id, flags, initial, choices, apply)                                           \
    { name, NULL, &config_type_choice, CONFIG_##id, flags, 0, 0, initial, NULL, choices, NULL,     \
        apply }
#define TEXT(name, alias, id, flags, initial, check)                                               \
    { name, alias, &config_type_text, CONFIG_##id, flags, 0, 0, initial, NULL, NULL, check, NULL }
#define WORDS(name, alias, id, flags, initial, kind, check)                                        \
    { name, alias, &config_type_##kind, CONFIG_##id, (flags) | DIRECTIVE_WORDS, 0, 0, initial,     \
        NULL, NULL, check, NULL }

#define IMMUTABLE DIRECTIVE_IMMUTABLE
#define HOOK DIRECTIVE_NEEDS_HOOK
#define IGNORED DIRECTIVE_IGNORED
#define RELOADS DIRECTIVE_RELOADS
#define HIDDEN DIRECTIVE_HIDDEN
#define INT INT32_MAX
#define ANY INT64_MAX

const struct directive config_directives[] = {
    CHOICE("acl-pubsub-default", ACL_PUBSUB_DEFAULT, 0, "resetchannels", acl_channels, NULL),
    TEXT("aclfile", NULL, ACLFILE, IMMUTABLE, "", NULL),
    NUMBER("acllog-max-len", NULL, ACLLOG_MAX_LEN, 0, 0, ANY, "128"),
    NUMBER("active-defrag-cycle-max", NULL, ACTIVE_DEFRAG_CYCLE_MAX, IGNORED, 1, 99, "25"),
    NUMBER("active-defrag-cycle-min", NULL, ACTIVE_DEFRAG_CYCLE_MIN, IGNORED, 1, 99, "1"),
    NUMBER("active-defrag-cycle-us", NULL, ACTIVE_DEFRAG_CYCLE_US, IGNORED, 0, 100000, "500"),
    SIZE("active-defrag-ignore-bytes", NULL, ACTIVE_DEFRAG_IGNORE_BYTES, IGNORED, 1, ANY, "100mb"),
    NUMBER("active-defrag-max-scan-fields", NULL, ACTIVE_DEFRAG_MAX_SCAN_FIELDS, IGNORED, 1, ANY,
        "1000"),
    NUMBER("active-defrag-threshold-lower", NULL, ACTIVE_DEFRAG_THRESHOLD_LOWER, IGNORED, 0, 1000,
        "10"),
    NUMBER("active-defrag-threshold-upper", NULL, ACTIVE_DEFRAG_THRESHOLD_UPPER, IGNORED, 0, 1000,
        "100"),
    NUMBER("active-expire-effort", NULL, ACTIVE_EXPIRE_EFFORT, 0, 1, 10, "1"),
    BOOL("activedefrag", NULL, ACTIVEDEFRAG, IGNORED | DIRECTIVE_REFUSED, "no"),
    BOOL("activerehashing", NULL, ACTIVEREHASHING, IGNORED, "yes"),
    BOOL("always-show-logo", NULL, ALWAYS_SHOW_LOGO, IMMUTABLE | IGNORED, "no"),
    BOOL("aof-disable-auto-gc", NULL, AOF_DISABLE_AUTO_GC, 0, "no"),
    NUMBER("aof-load-corrupt-tail-max-size", NULL, AOF_LOAD_CORRUPT_TAIL_MAX_SIZE, IGNORED, 0, ANY,
        "0"),
    BOOL("aof-load-skip-failed", NULL, AOF_LOAD_SKIP_FAILED, 0, "no"),
    BOOL("aof-load-truncated", NULL, AOF_LOAD_TRUNCATED, 0, "yes"),
    BOOL("aof-rewrite-incremental-fsync", NULL, AOF_REWRITE_INCREMENTAL_FSYNC, IGNORED, "yes"),
    BOOL("aof-timestamp-enabled", NULL, AOF_TIMESTAMP_ENABLED, 0, "no"),
    BOOL("aof-use-rdb-preamble", NULL, AOF_USE_RDB_PREAMBLE, 0, "yes"),
    TEXT("aof_rewrite_cpulist", "aof-rewrite-cpulist", AOF_REWRITE_CPULIST,
        IMMUTABLE | DIRECTIVE_ALIAS_HIDDEN, "", NULL),
    TEXT("appenddirname", NULL, APPENDDIRNAME, IMMUTABLE, "appendonlydir",
        config_check_appenddirname),
    TEXT("appendfilename", NULL, APPENDFILENAME, IMMUTABLE, "appendonly.aof",
        config_check_appendfilename),
    CHOICE("appendfsync", APPENDFSYNC, HOOK, "everysec", fsync_policies, NULL),
    BOOL("appendonly", NULL, APPENDONLY, HOOK | DIRECTIVE_NOT_LOADING, "no"),
    SIZE("auto-aof-rewrite-min-size", NULL, AUTO_AOF_REWRITE_MIN_SIZE, 0, 0, ANY, "64mb"),
    NUMBER("auto-aof-rewrite-percentage", NULL, AUTO_AOF_REWRITE_PERCENTAGE, 0, 0, INT, "100"),
    TEXT("availability-zone", NULL, AVAILABILITY_ZONE, 0, "", config_check_info_text),
    TEXT("bgsave_cpulist", "bgsave-cpulist", BGSAVE_CPULIST, IMMUTABLE | DIRECTIVE_ALIAS_HIDDEN, "",
        NULL),
    WORDS("bind", NULL, BIND, HOOK, "* -::*", words, config_check_bind),
    TEXT("bind-source-addr", NULL, BIND_SOURCE_ADDR, 0, "", NULL),
    TEXT("bio_cpulist", "bio-cpulist", BIO_CPULIST, IMMUTABLE | DIRECTIVE_ALIAS_HIDDEN, "", NULL),
    NUMBER("busy-reply-threshold", "lua-time-limit", BUSY_REPLY_THRESHOLD, 0, 0, ANY, "5000"),
    { "client-output-buffer-limit", NULL, &config_type_output_limits,
        CONFIG_OUTPUT_LIMIT_NORMAL_HARD, DIRECTIVE_WORDS, 0, 0,
        "normal 0 0 0 replica 256mb 64mb 60 pubsub 32mb 8mb 60", NULL, NULL, NULL, NULL },
    SIZE("client-query-buffer-limit", NULL, CLIENT_QUERY_BUFFER_LIMIT, 0, 1024 * 1024, ANY, "1gb"),
    BOOL(
        "cluster-allow-pubsubshard-when-down", NULL, CLUSTER_ALLOW_PUBSUBSHARD_WHEN_DOWN, 0, "yes"),
    BOOL("cluster-allow-reads-when-down", NULL, CLUSTER_ALLOW_READS_WHEN_DOWN, 0, "no"),
    BOOL("cluster-allow-replica-migration", NULL, CLUSTER_ALLOW_REPLICA_MIGRATION, 0, "yes"),
    NUMBER("cluster-announce-bus-port", NULL, CLUSTER_ANNOUNCE_BUS_PORT, 0, 0, 65535, "0"),
    TEXT("cluster-announce-client-ipv4", NULL, CLUSTER_ANNOUNCE_CLIENT_IPV4, 0, "",
        config_check_ipv4),
    TEXT("cluster-announce-client-ipv6", NULL, CLUSTER_ANNOUNCE_CLIENT_IPV6, 0, "",
        config_check_ipv6),
    NUMBER(
        "cluster-announce-client-port", NULL, CLUSTER_ANNOUNCE_CLIENT_PORT, IGNORED, 0, 65535, "0"),
    NUMBER("cluster-announce-client-tls-port", NULL, CLUSTER_ANNOUNCE_CLIENT_TLS_PORT, IGNORED, 0,
        65535, "0"),
    TEXT(
        "cluster-announce-hostname", NULL, CLUSTER_ANNOUNCE_HOSTNAME, 0, "", config_check_hostname),
    TEXT("cluster-announce-human-nodename", NULL, CLUSTER_ANNOUNCE_HUMAN_NODENAME, 0, "",
        config_check_nodename),
    TEXT("cluster-announce-ip", NULL, CLUSTER_ANNOUNCE_IP, 0, "", config_check_address),
    NUMBER("cluster-announce-port", NULL, CLUSTER_ANNOUNCE_PORT, 0, 0, 65535, "0"),
    NUMBER("cluster-announce-tls-port", NULL, CLUSTER_ANNOUNCE_TLS_PORT, 0, 0, 65535, "0"),
    NUMBER("cluster-blacklist-ttl", NULL, CLUSTER_BLACKLIST_TTL, IGNORED, 0, ANY, "60"),
    NUMBER("cluster-compatibility-sample-ratio", NULL, CLUSTER_COMPATIBILITY_SAMPLE_RATIO, IGNORED,
        0, 100, "0"),
    TEXT("cluster-config-file", NULL, CLUSTER_CONFIG_FILE, IMMUTABLE, "nodes.conf",
        config_check_cluster_config_file),
    CHOICE("cluster-config-save-behavior", CLUSTER_CONFIG_SAVE_BEHAVIOR, 0, "best-effort",
        save_behaviors, NULL),
    NUMBER("cluster-databases", NULL, CLUSTER_DATABASES, IMMUTABLE | HIDDEN, 1, 1024, "1"),
    BOOL("cluster-enabled", NULL, CLUSTER_ENABLED, IMMUTABLE, "no"),
    BOOL("cluster-failover-on-disk-failure", NULL, CLUSTER_FAILOVER_ON_DISK_FAILURE, 0, "yes"),
    SIZE("cluster-link-sendbuf-limit", NULL, CLUSTER_LINK_SENDBUF_LIMIT, 0, 0, ANY, "0"),
    NUMBER("cluster-manual-failover-timeout", NULL, CLUSTER_MANUAL_FAILOVER_TIMEOUT, IGNORED, 1,
        INT, "5000"),
    NUMBER("cluster-migration-barrier", NULL, CLUSTER_MIGRATION_BARRIER, 0, 0, INT, "1"),
    NUMBER("cluster-node-timeout", NULL, CLUSTER_NODE_TIMEOUT, 0, 0, ANY, "15000"),
    NUMBER("cluster-ping-interval", NULL, CLUSTER_PING_INTERVAL, HIDDEN, 0, ANY, "0"),
    NUMBER("cluster-port", NULL, CLUSTER_PORT, IMMUTABLE, 0, 65535, "0"),
    CHOICE("cluster-preferred-endpoint-type", CLUSTER_PREFERRED_ENDPOINT_TYPE, 0, "ip",
        endpoint_types, NULL),
    BOOL("cluster-replica-no-failover", "cluster-slave-no-failover", CLUSTER_REPLICA_NO_FAILOVER, 0,
        "no"),
    NUMBER("cluster-replica-validity-factor", "cluster-slave-validity-factor",
        CLUSTER_REPLICA_VALIDITY_FACTOR, 0, 0, INT, "10"),
    BOOL("cluster-require-full-coverage", NULL, CLUSTER_REQUIRE_FULL_COVERAGE, 0, "yes"),
    SIZE("cluster-slot-migration-handoff-max-lag-bytes", NULL,
        CLUSTER_SLOT_MIGRATION_HANDOFF_MAX_LAG_BYTES, IGNORED, 0, ANY, "1mb"),
    NUMBER("cluster-slot-migration-log-max-len", NULL, CLUSTER_SLOT_MIGRATION_LOG_MAX_LEN, 0, 0,
        ANY, "1000"),
    NUMBER("cluster-slot-migration-write-pause-timeout", NULL,
        CLUSTER_SLOT_MIGRATION_WRITE_PAUSE_TIMEOUT, IGNORED, 0, ANY, "10000"),
    BOOL("cluster-slot-stats-enabled", NULL, CLUSTER_SLOT_STATS_ENABLED, 0, "no"),
    NUMBER("commandlog-large-reply-max-len", NULL, COMMANDLOG_LARGE_REPLY_MAX_LEN, HOOK, 0, ANY,
        "128"),
    NUMBER("commandlog-large-request-max-len", NULL, COMMANDLOG_LARGE_REQUEST_MAX_LEN, HOOK, 0, ANY,
        "128"),
    NUMBER("commandlog-reply-larger-than", NULL, COMMANDLOG_REPLY_LARGER_THAN, HOOK, -1, ANY,
        "1048576"),
    NUMBER("commandlog-request-larger-than", NULL, COMMANDLOG_REQUEST_LARGER_THAN, HOOK, -1, ANY,
        "1048576"),
    BOOL("crash-log-enabled", NULL, CRASH_LOG_ENABLED, 0, "yes"),
    BOOL("crash-memcheck-enabled", NULL, CRASH_MEMCHECK_ENABLED, IGNORED, "yes"),
    BOOL("daemonize", NULL, DAEMONIZE, IMMUTABLE, "no"),
    NUMBER("databases", NULL, DATABASES, IMMUTABLE, 1, 65536, "16"),
    TEXT("dbfilename", NULL, DBFILENAME, DIRECTIVE_PROTECTED, "dump.rdb", config_check_dbfilename),
    { "dir", NULL, &config_type_text, CONFIG_DIR,
        DIRECTIVE_PROTECTED | DIRECTIVE_KEPT | DIRECTIVE_NOT_LOADING | RELOADS, 0, 0, ".", NULL,
        NULL, NULL, config_apply_dir },
    BOOL("disable-thp", NULL, DISABLE_THP, IMMUTABLE, "yes"),
    BOOL("dual-channel-replication-enabled", NULL, DUAL_CHANNEL_REPLICATION_ENABLED, 0, "no"),
    BOOL("dynamic-hz", NULL, DYNAMIC_HZ, IGNORED, "yes"),
    BOOL("enable-debug-assert", NULL, ENABLE_DEBUG_ASSERT, IMMUTABLE | HIDDEN | IGNORED, "no"),
    CHOICE("enable-debug-command", ENABLE_DEBUG_COMMAND, IMMUTABLE, "no", permissions, NULL),
    CHOICE("enable-module-command", ENABLE_MODULE_COMMAND, IMMUTABLE | IGNORED, "no", permissions,
        NULL),
    CHOICE(
        "enable-protected-configs", ENABLE_PROTECTED_CONFIGS, IMMUTABLE, "no", permissions, NULL),
    BOOL("extended-redis-compatibility", NULL, EXTENDED_REDIS_COMPATIBILITY, IGNORED, "no"),
    NUMBER("hash-max-listpack-entries", "hash-max-ziplist-entries", HASH_MAX_LISTPACK_ENTRIES, 0, 0,
        ANY, "512"),
    SIZE("hash-max-listpack-value", "hash-max-ziplist-value", HASH_MAX_LISTPACK_VALUE, 0, 0, ANY,
        "64"),
    TEXT("hash-seed", NULL, HASH_SEED, IGNORED, "", NULL),
    BOOL("hide-user-data-from-log", NULL, HIDE_USER_DATA_FROM_LOG, 0, "no"),
    SIZE("hll-sparse-max-bytes", NULL, HLL_SPARSE_MAX_BYTES, 0, 0, ANY, "3000"),
    { "hz", NULL, &config_type_number, CONFIG_HZ, IGNORED, 0, INT, "10", NULL, NULL, NULL,
        config_apply_hz },
    TEXT("ignore-warnings", NULL, IGNORE_WARNINGS, IGNORED, "", NULL),
    BOOL("import-mode", NULL, IMPORT_MODE, IGNORED, "no"),
    { "io-threads", NULL, &config_type_number, CONFIG_IO_THREADS, IMMUTABLE, 1, 256, NULL,
        config_default_workers, NULL, NULL, NULL },
    BOOL("io-threads-do-reads", NULL, IO_THREADS_DO_READS, IMMUTABLE | IGNORED, "no"),
    BOOL("jemalloc-bg-thread", NULL, JEMALLOC_BG_THREAD, IGNORED, "yes"),
    NUMBER("key-load-delay", NULL, KEY_LOAD_DELAY, HIDDEN, INT32_MIN, INT, "0"),
    BOOL("key-memory-histograms", NULL, KEY_MEMORY_HISTOGRAMS, IGNORED, "no"),
    NUMBER("latency-monitor-threshold", NULL, LATENCY_MONITOR_THRESHOLD, HOOK, 0, ANY, "0"),
    BOOL("latency-tracking", NULL, LATENCY_TRACKING, HOOK, "yes"),
    WORDS("latency-tracking-info-percentiles", NULL, LATENCY_TRACKING_INFO_PERCENTILES, 0,
        "50 99 99.9", percentiles, config_check_percentiles),
    BOOL("lazyfree-lazy-eviction", NULL, LAZYFREE_LAZY_EVICTION, 0, "no"),
    BOOL("lazyfree-lazy-expire", NULL, LAZYFREE_LAZY_EXPIRE, 0, "no"),
    BOOL("lazyfree-lazy-server-del", NULL, LAZYFREE_LAZY_SERVER_DEL, 0, "no"),
    BOOL("lazyfree-lazy-user-del", NULL, LAZYFREE_LAZY_USER_DEL, IGNORED, "no"),
    BOOL("lazyfree-lazy-user-flush", NULL, LAZYFREE_LAZY_USER_FLUSH, 0, "no"),
    NUMBER("lfu-decay-time", NULL, LFU_DECAY_TIME, 0, 0, INT, "1"),
    NUMBER("lfu-log-factor", NULL, LFU_LOG_FACTOR, 0, 0, INT, "10"),
    NUMBER("list-compress-depth", NULL, LIST_COMPRESS_DEPTH, 0, 0, INT, "0"),
    NUMBER("list-max-listpack-size", "list-max-ziplist-size", LIST_MAX_LISTPACK_SIZE, 0, INT32_MIN,
        INT, "-2"),
    NUMBER("loading-process-events-interval-bytes", NULL, LOADING_PROCESS_EVENTS_INTERVAL_BYTES,
        HIDDEN | IGNORED, 1024, INT, "2097152"),
    { "locale-collate", NULL, &config_type_text, CONFIG_LOCALE_COLLATE, IMMUTABLE | HIDDEN, 0, 0,
        "", NULL, NULL, NULL, config_apply_locale },
    CHOICE("log-format", LOG_FORMAT, IGNORED, "legacy", log_formats, NULL),
    CHOICE("log-timestamp-format", LOG_TIMESTAMP_FORMAT, IGNORED, "legacy", log_timestamps, NULL),
    TEXT("logfile", NULL, LOGFILE, IMMUTABLE, "", NULL),
    CHOICE("loglevel", LOGLEVEL, 0, "notice", log_levels, NULL),
    NUMBER("lookahead", NULL, LOOKAHEAD, IGNORED, 1, INT, "16"),
    BOOL("lua-enable-deprecated-api", NULL, LUA_ENABLE_DEPRECATED_API, IMMUTABLE | HIDDEN | IGNORED,
        "no"),
    TEXT("masterauth", "primaryauth", MASTERAUTH, DIRECTIVE_SECRET, "", NULL),
    TEXT("masteruser", "primaryuser", MASTERUSER, DIRECTIVE_SECRET, "", NULL),
    NUMBER("max-new-connections-per-cycle", NULL, MAX_NEW_CONNECTIONS_PER_CYCLE, 0, 1, 1000, "256"),
    NUMBER("max-new-tls-connections-per-cycle", NULL, MAX_NEW_TLS_CONNECTIONS_PER_CYCLE, 0, 1, 1000,
        "1"),
    NUMBER("maxclients", NULL, MAXCLIENTS, 0, 1, UINT32_MAX, "10000"),
    SIZE("maxmemory", NULL, MAXMEMORY, 0, 0, ANY, "0"),
    { "maxmemory-clients", NULL, &config_type_size_or_percent, CONFIG_MAXMEMORY_CLIENTS, 0, 0, ANY,
        "0", NULL, NULL, NULL, NULL },
    NUMBER("maxmemory-eviction-tenacity", NULL, MAXMEMORY_EVICTION_TENACITY, 0, 0, 100, "10"),
    CHOICE("maxmemory-policy", MAXMEMORY_POLICY, 0, "noeviction", eviction_policies, NULL),
    NUMBER("maxmemory-samples", NULL, MAXMEMORY_SAMPLES, 0, 1, INT, "5"),
    NUMBER("min-replicas-max-lag", "min-slaves-max-lag", MIN_REPLICAS_MAX_LAG, 0, 0, INT, "10"),
    NUMBER("min-replicas-to-write", "min-slaves-to-write", MIN_REPLICAS_TO_WRITE, 0, 0, INT, "0"),
    BOOL("mptcp", NULL, MPTCP, IGNORED, "no"),
    BOOL("no-appendfsync-on-rewrite", NULL, NO_APPENDFSYNC_ON_REWRITE, IGNORED, "no"),
    { "notify-keyspace-events", NULL, &config_type_events, CONFIG_NOTIFY_KEYSPACE_EVENTS, HOOK, 0,
        0, "", NULL, NULL, NULL, NULL },
    CHOICE("oom-score-adj", OOM_SCORE_ADJ, 0, "no", oom_score_adj, NULL),
    WORDS("oom-score-adj-values", NULL, OOM_SCORE_ADJ_VALUES, 0, "0 200 800", words,
        config_check_oom_values),
    TEXT("pidfile", NULL, PIDFILE, IMMUTABLE, "", NULL),
    NUMBER("port", NULL, PORT, HOOK, 0, 65535, "6379"),
    NUMBER("prefetch-batch-max-size", NULL, PREFETCH_BATCH_MAX_SIZE, IGNORED, 0, 128, "16"),
    TEXT("proc-title-template", NULL, PROC_TITLE_TEMPLATE, 0, "{title} {listen-addr} {server-mode}",
        config_check_title),
    CHOICE("propagation-error-behavior", PROPAGATION_ERROR_BEHAVIOR, IGNORED, "ignore",
        propagation_errors, NULL),
    BOOL("protected-mode", NULL, PROTECTED_MODE, 0, "yes"),
    SIZE("proto-max-bulk-len", NULL, PROTO_MAX_BULK_LEN, 0, 1024 * 1024, ANY, "512mb"),
    BOOL("rdb-del-sync-files", NULL, RDB_DEL_SYNC_FILES, IGNORED, "no"),
    CHOICE("rdb-format", RDB_FORMAT, 0, "redis", rdb_formats, NULL),
    NUMBER("rdb-key-save-delay", NULL, RDB_KEY_SAVE_DELAY, HIDDEN, INT32_MIN, INT, "0"),
    BOOL("rdb-save-incremental-fsync", NULL, RDB_SAVE_INCREMENTAL_FSYNC, IGNORED, "yes"),
    CHOICE("rdb-version-check", RDB_VERSION_CHECK, 0, "strict", version_checks, NULL),
    BOOL("rdbchecksum", NULL, RDBCHECKSUM, IMMUTABLE, "yes"),
    BOOL("rdbcompression", NULL, RDBCOMPRESSION, 0, "yes"),
    TEXT("rdma-bind", NULL, RDMA_BIND, IGNORED, "", NULL),
    NUMBER("rdma-completion-vector", NULL, RDMA_COMPLETION_VECTOR, IGNORED, -1, 1024, "-1"),
    NUMBER("rdma-port", NULL, RDMA_PORT, IGNORED, 0, 65535, "0"),
    NUMBER("rdma-rx-size", NULL, RDMA_RX_SIZE, IGNORED, 65536, 16777216, "1048576"),
    SIZE("repl-backlog-size", NULL, REPL_BACKLOG_SIZE, HOOK, 1, ANY, "10mb"),
    NUMBER("repl-backlog-ttl", NULL, REPL_BACKLOG_TTL, 0, 0, ANY, "3600"),
    BOOL("repl-disable-tcp-nodelay", NULL, REPL_DISABLE_TCP_NODELAY, 0, "no"),
    CHOICE("repl-diskless-load", REPL_DISKLESS_LOAD, IGNORED | DIRECTIVE_NOT_LOADING, "disabled",
        diskless_load, NULL),
    BOOL("repl-diskless-sync", NULL, REPL_DISKLESS_SYNC, IGNORED, "yes"),
    NUMBER("repl-diskless-sync-delay", NULL, REPL_DISKLESS_SYNC_DELAY, 0, 0, INT, "0"),
    NUMBER(
        "repl-diskless-sync-max-replicas", NULL, REPL_DISKLESS_SYNC_MAX_REPLICAS, 0, 0, INT, "0"),
    BOOL("repl-mptcp", NULL, REPL_MPTCP, IGNORED, "no"),
    NUMBER("repl-ping-replica-period", "repl-ping-slave-period", REPL_PING_REPLICA_PERIOD, 0, 1,
        INT, "10"),
    NUMBER("repl-timeout", NULL, REPL_TIMEOUT, 0, 1, INT, "60"),
    TEXT("replica-announce-ip", "slave-announce-ip", REPLICA_ANNOUNCE_IP, 0, "",
        config_check_address),
    NUMBER("replica-announce-port", "slave-announce-port", REPLICA_ANNOUNCE_PORT, 0, 0, 65535, "0"),
    BOOL("replica-announced", "slave-announced", REPLICA_ANNOUNCED, 0, "yes"),
    SIZE("replica-full-sync-buffer-limit", NULL, REPLICA_FULL_SYNC_BUFFER_LIMIT, 0, 0, ANY, "0"),
    BOOL("replica-ignore-disk-write-errors", NULL, REPLICA_IGNORE_DISK_WRITE_ERRORS, IGNORED, "no"),
    BOOL("replica-ignore-maxmemory", "slave-ignore-maxmemory", REPLICA_IGNORE_MAXMEMORY, 0, "yes"),
    BOOL("replica-lazy-flush", "slave-lazy-flush", REPLICA_LAZY_FLUSH, IGNORED, "no"),
    NUMBER("replica-priority", "slave-priority", REPLICA_PRIORITY, 0, 0, INT, "100"),
    BOOL("replica-read-only", "slave-read-only", REPLICA_READ_ONLY, 0, "yes"),
    BOOL("replica-serve-stale-data", "slave-serve-stale-data", REPLICA_SERVE_STALE_DATA, 0, "yes"),
    WORDS("replicaof", "slaveof", REPLICAOF, IMMUTABLE, "no one", replicaof, NULL),
    TEXT("requirepass", NULL, REQUIREPASS, DIRECTIVE_SECRET | HOOK, "", NULL),
    CHOICE("sanitize-dump-payload", SANITIZE_DUMP_PAYLOAD, IGNORED, "no", sanitize, NULL),
    WORDS("save", NULL, SAVE, 0, "3600 1 300 100 60 10000", save, NULL),
    TEXT("server_cpulist", "server-cpulist", SERVER_CPULIST, IMMUTABLE | DIRECTIVE_ALIAS_HIDDEN, "",
        NULL),
    NUMBER("set-max-intset-entries", NULL, SET_MAX_INTSET_ENTRIES, 0, 0, ANY, "512"),
    NUMBER("set-max-listpack-entries", NULL, SET_MAX_LISTPACK_ENTRIES, 0, 0, ANY, "128"),
    SIZE("set-max-listpack-value", NULL, SET_MAX_LISTPACK_VALUE, 0, 0, ANY, "64"),
    BOOL("set-proc-title", NULL, SET_PROC_TITLE, IMMUTABLE, "yes"),
    { "shutdown-on-sigint", NULL, &config_type_words, CONFIG_SHUTDOWN_ON_SIGINT, DIRECTIVE_WORDS, 0,
        0, "default", NULL, NULL, config_check_shutdown, config_apply_shutdown },
    { "shutdown-on-sigterm", NULL, &config_type_words, CONFIG_SHUTDOWN_ON_SIGTERM, DIRECTIVE_WORDS,
        0, 0, "default", NULL, NULL, config_check_shutdown, config_apply_shutdown },
    NUMBER("shutdown-timeout", NULL, SHUTDOWN_TIMEOUT, 0, 0, INT, "10"),
    TEXT("slot-migration-max-failover-repl-bytes", NULL, SLOT_MIGRATION_MAX_FAILOVER_REPL_BYTES,
        IGNORED, "0", NULL),
    NUMBER("slowlog-log-slower-than", "commandlog-execution-slower-than", SLOWLOG_LOG_SLOWER_THAN,
        HOOK, -1, ANY, "10000"),
    NUMBER("slowlog-max-len", "commandlog-slow-execution-max-len", SLOWLOG_MAX_LEN, HOOK, 0, ANY,
        "128"),
    NUMBER("socket-mark-id", NULL, SOCKET_MARK_ID, IMMUTABLE, 0, UINT32_MAX, "0"),
    BOOL("stop-writes-on-bgsave-error", NULL, STOP_WRITES_ON_BGSAVE_ERROR, 0, "yes"),
    NUMBER("stream-idmp-duration", NULL, STREAM_IDMP_DURATION, 0, 1, 86400, "100"),
    NUMBER("stream-idmp-maxsize", NULL, STREAM_IDMP_MAXSIZE, 0, 1, 10000, "100"),
    SIZE("stream-node-max-bytes", NULL, STREAM_NODE_MAX_BYTES, 0, 0, ANY, "4096"),
    NUMBER("stream-node-max-entries", NULL, STREAM_NODE_MAX_ENTRIES, 0, 0, ANY, "100"),
    CHOICE("supervised", SUPERVISED, IMMUTABLE, "no", supervised, NULL),
    BOOL("syslog-enabled", NULL, SYSLOG_ENABLED, IMMUTABLE, "no"),
    CHOICE("syslog-facility", SYSLOG_FACILITY, IMMUTABLE, "local0", syslog_facilities, NULL),
    TEXT("syslog-ident", NULL, SYSLOG_IDENT, IMMUTABLE, "redis", NULL),
    NUMBER("tcp-backlog", NULL, TCP_BACKLOG, IMMUTABLE, 0, INT, "511"),
    NUMBER("tcp-keepalive", NULL, TCP_KEEPALIVE, 0, 0, INT, "300"),
    NUMBER("timeout", NULL, TIMEOUT, 0, 0, INT, "0"),
    CHOICE("tls-auth-clients", TLS_AUTH_CLIENTS, 0, "yes", tls_auth, NULL),
    CHOICE("tls-auth-clients-user", TLS_AUTH_CLIENTS_USER, 0, "off", tls_users, NULL),
    NUMBER("tls-auto-reload-interval", NULL, TLS_AUTO_RELOAD_INTERVAL, 0, 0, INT, "0"),
    TEXT("tls-ca-cert-dir", NULL, TLS_CA_CERT_DIR, RELOADS, "", NULL),
    TEXT("tls-ca-cert-file", NULL, TLS_CA_CERT_FILE, RELOADS, "", NULL),
    TEXT("tls-cert-file", NULL, TLS_CERT_FILE, RELOADS, "", NULL),
    TEXT("tls-ciphers", NULL, TLS_CIPHERS, 0, "", NULL),
    TEXT("tls-ciphersuites", NULL, TLS_CIPHERSUITES, 0, "", NULL),
    TEXT("tls-client-cert-file", NULL, TLS_CLIENT_CERT_FILE, RELOADS, "", NULL),
    TEXT("tls-client-key-file", NULL, TLS_CLIENT_KEY_FILE, RELOADS, "", NULL),
    TEXT("tls-client-key-file-pass", NULL, TLS_CLIENT_KEY_FILE_PASS, DIRECTIVE_SECRET, "", NULL),
    BOOL("tls-cluster", NULL, TLS_CLUSTER, 0, "no"),
    BOOL("tls-cluster-transition", NULL, TLS_CLUSTER_TRANSITION, 0, "no"),
    TEXT("tls-dh-params-file", NULL, TLS_DH_PARAMS_FILE, RELOADS, "", NULL),
    TEXT("tls-key-file", NULL, TLS_KEY_FILE, RELOADS, "", NULL),
    TEXT("tls-key-file-pass", NULL, TLS_KEY_FILE_PASS, DIRECTIVE_SECRET, "", NULL),
    NUMBER("tls-port", NULL, TLS_PORT, 0, 0, 65535, "0"),
    BOOL("tls-prefer-server-ciphers", NULL, TLS_PREFER_SERVER_CIPHERS, 0, "no"),
    TEXT("tls-protocols", NULL, TLS_PROTOCOLS, 0, "", NULL),
    BOOL("tls-replication", NULL, TLS_REPLICATION, 0, "no"),
    NUMBER("tls-session-cache-size", NULL, TLS_SESSION_CACHE_SIZE, 0, 0, INT, "20480"),
    NUMBER("tls-session-cache-timeout", NULL, TLS_SESSION_CACHE_TIMEOUT, 0, 0, INT, "300"),
    BOOL("tls-session-caching", NULL, TLS_SESSION_CACHING, 0, "yes"),
    NUMBER("tracking-table-max-keys", NULL, TRACKING_TABLE_MAX_KEYS, 0, 0, ANY, "1000000"),
    TEXT("unixsocket", NULL, UNIXSOCKET, IMMUTABLE, "", NULL),
    TEXT("unixsocketgroup", NULL, UNIXSOCKETGROUP, IMMUTABLE | HIDDEN, "", NULL),
    { "unixsocketperm", NULL, &config_type_octal, CONFIG_UNIXSOCKETPERM, IMMUTABLE, 0, 0777, "0",
        NULL, NULL, NULL, NULL },
    BOOL("use-exit-on-panic", NULL, USE_EXIT_ON_PANIC, HIDDEN | IGNORED, "no"),
    BOOL("vset-force-single-threaded-execution", NULL, VSET_FORCE_SINGLE_THREADED_EXECUTION,
        IGNORED, "no"),
    NUMBER("watchdog-period", NULL, WATCHDOG_PERIOD, HIDDEN | IGNORED, 0, INT, "0"),
    NUMBER("zset-max-listpack-entries", "zset-max-ziplist-entries", ZSET_MAX_LISTPACK_ENTRIES, 0, 0,
        ANY, "128"),
    SIZE("zset-max-listpack-value", "zset-max-ziplist-value", ZSET_MAX_LISTPACK_VALUE, 0, 0, ANY,
        "64"),
    {},
};
static_assert(sizeof(config_directives) / sizeof(config_directives[0]) <= DIRECTIVES_MAX,
    "DIRECTIVES_MAX must be raised");
