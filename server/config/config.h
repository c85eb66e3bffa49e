/* The configuration of the process, with the syntax and names of redis.conf. Each directive is a
 * row of the table in config_table.c.
 *
 * Any thread may read any value at any time: numbers, booleans and choices with config_number,
 * texts with config_text. A module that must act when CONFIG SET changes a directive registers a
 * function with config_on_change. */
#ifndef SERVER_CONFIG_CONFIG_H
#define SERVER_CONFIG_CONFIG_H

#include "common/buffer.h"
#include "common/error.h"
#include <stdint.h>

enum config_id {
    /* numbers, booleans, choices, sizes */
    CONFIG_PORT,
    CONFIG_PROTECTED_MODE,
    CONFIG_DAEMONIZE,
    CONFIG_LOGLEVEL, /* enum config_loglevel */
    CONFIG_DATABASES,
    CONFIG_MAXCLIENTS,
    CONFIG_TIMEOUT, /* seconds */
    CONFIG_TCP_KEEPALIVE,
    CONFIG_TCP_BACKLOG,
    CONFIG_UNIXSOCKETPERM,
    CONFIG_IO_THREADS, /* worker threads */
    CONFIG_HZ,
    CONFIG_APPENDONLY,
    CONFIG_APPENDFSYNC, /* enum config_fsync */
    CONFIG_NO_APPENDFSYNC_ON_REWRITE,
    CONFIG_AUTO_AOF_REWRITE_PERCENTAGE,
    CONFIG_AUTO_AOF_REWRITE_MIN_SIZE,
    CONFIG_AOF_LOAD_SKIP_FAILED,
    CONFIG_AOF_LOAD_TRUNCATED,
    CONFIG_AOF_USE_RDB_PREAMBLE,
    CONFIG_RDBCOMPRESSION,
    CONFIG_RDBCHECKSUM,
    CONFIG_STOP_WRITES_ON_BGSAVE_ERROR,
    CONFIG_CLUSTER_ENABLED,
    CONFIG_CLUSTER_NODE_TIMEOUT,  /* ms */
    CONFIG_CLUSTER_PING_INTERVAL, /* for tests: ms; 0: half of the node timeout */
    CONFIG_CLUSTER_PORT,
    CONFIG_CLUSTER_ANNOUNCE_PORT,
    CONFIG_CLUSTER_ANNOUNCE_BUS_PORT,
    CONFIG_CLUSTER_REQUIRE_FULL_COVERAGE,
    CONFIG_CLUSTER_REPLICA_VALIDITY_FACTOR,
    CONFIG_CLUSTER_MIGRATION_BARRIER,
    CONFIG_CLUSTER_ALLOW_REPLICA_MIGRATION,
    CONFIG_CLUSTER_REPLICA_NO_FAILOVER,
    CONFIG_CLUSTER_FAILOVER_ON_DISK_FAILURE,
    CONFIG_CLUSTER_ALLOW_READS_WHEN_DOWN,
    CONFIG_CLUSTER_ALLOW_PUBSUBSHARD_WHEN_DOWN,
    CONFIG_CLUSTER_SLOT_STATS_ENABLED,
    CONFIG_REPL_BACKLOG_SIZE,
    CONFIG_REPL_BACKLOG_TTL,
    CONFIG_REPL_TIMEOUT,             /* seconds */
    CONFIG_REPL_PING_REPLICA_PERIOD, /* seconds */
    CONFIG_REPL_DISKLESS_SYNC,
    CONFIG_REPL_DISKLESS_SYNC_DELAY,
    CONFIG_REPL_DISABLE_TCP_NODELAY,
    CONFIG_REPLICA_READ_ONLY,
    CONFIG_REPLICA_SERVE_STALE_DATA,
    CONFIG_REPLICA_PRIORITY,
    CONFIG_REPLICA_ANNOUNCE_PORT,
    CONFIG_MIN_REPLICAS_TO_WRITE,
    CONFIG_MIN_REPLICAS_MAX_LAG,
    CONFIG_CLIENT_QUERY_BUFFER_LIMIT,
    CONFIG_PROTO_MAX_BULK_LEN,
    CONFIG_OUTPUT_LIMIT_NORMAL_HARD, /* client-output-buffer-limit: three classes of hard, soft,
                                        seconds */
    CONFIG_OUTPUT_LIMIT_NORMAL_SOFT,
    CONFIG_OUTPUT_LIMIT_NORMAL_SECONDS,
    CONFIG_OUTPUT_LIMIT_REPLICA_HARD,
    CONFIG_OUTPUT_LIMIT_REPLICA_SOFT,
    CONFIG_OUTPUT_LIMIT_REPLICA_SECONDS,
    CONFIG_OUTPUT_LIMIT_PUBSUB_HARD,
    CONFIG_OUTPUT_LIMIT_PUBSUB_SOFT,
    CONFIG_OUTPUT_LIMIT_PUBSUB_SECONDS,
    CONFIG_SLOWLOG_LOG_SLOWER_THAN, /* microseconds */
    CONFIG_SLOWLOG_MAX_LEN,
    CONFIG_COMMANDLOG_LARGE_REPLY_MAX_LEN,
    CONFIG_COMMANDLOG_LARGE_REQUEST_MAX_LEN,
    CONFIG_COMMANDLOG_REPLY_LARGER_THAN,
    CONFIG_COMMANDLOG_REQUEST_LARGER_THAN,
    CONFIG_LATENCY_MONITOR_THRESHOLD, /* ms */
    CONFIG_LATENCY_TRACKING,
    CONFIG_ENABLE_DEBUG_COMMAND,     /* enum config_permission */
    CONFIG_ENABLE_PROTECTED_CONFIGS, /* enum config_permission */
    CONFIG_LAZYFREE_LAZY_USER_FLUSH,
    CONFIG_SHUTDOWN_TIMEOUT, /* seconds */
    /* for tests: microseconds for each key; -N: one microsecond for every N keys */
    CONFIG_RDB_KEY_SAVE_DELAY,
    CONFIG_KEY_LOAD_DELAY,
    /* larger values leave their packed encoding: number of members, bytes of the longest one */
    CONFIG_HASH_MAX_LISTPACK_ENTRIES,
    CONFIG_HASH_MAX_LISTPACK_VALUE,
    CONFIG_SET_MAX_INTSET_ENTRIES,
    CONFIG_ZSET_MAX_LISTPACK_ENTRIES,
    CONFIG_ZSET_MAX_LISTPACK_VALUE,
    CONFIG_LIST_MAX_LISTPACK_SIZE, /* members in a node; -1 to -5: nodes of 4 kB to 64 kB */
    CONFIG_LIST_COMPRESS_DEPTH,
    CONFIG_STREAM_IDMP_DURATION,
    CONFIG_STREAM_IDMP_MAXSIZE,
    CONFIG_STREAM_NODE_MAX_BYTES,
    CONFIG_STREAM_NODE_MAX_ENTRIES,
    CONFIG_HLL_SPARSE_MAX_BYTES,
    CONFIG_MAXMEMORY,        /* bytes; 0: no limit */
    CONFIG_MAXMEMORY_POLICY, /* bits of enum config_eviction; 0: noeviction */
    CONFIG_MAXMEMORY_SAMPLES,
    CONFIG_MAXMEMORY_EVICTION_TENACITY,
    CONFIG_LFU_LOG_FACTOR,
    CONFIG_LFU_DECAY_TIME, /* minutes */
    CONFIG_REPLICA_IGNORE_MAXMEMORY,
    CONFIG_LAZYFREE_LAZY_EVICTION,
    CONFIG_ACL_PUBSUB_DEFAULT, /* enum config_channels */
    CONFIG_ACLLOG_MAX_LEN,
    CONFIG_BUSY_REPLY_THRESHOLD,   /* ms */
    CONFIG_MAXMEMORY_CLIENTS,      /* bytes; negative: percent of maxmemory */
    CONFIG_NOTIFY_KEYSPACE_EVENTS, /* enum notify_class */
    CONFIG_TRACKING_TABLE_MAX_KEYS,
    /* most of these are accepted but have no effect (DIRECTIVE_IGNORED) */
    CONFIG_CLUSTER_PREFERRED_ENDPOINT_TYPE,
    CONFIG_CLUSTER_ANNOUNCE_TLS_PORT,
    CONFIG_TLS_PORT,
    CONFIG_TLS_CLUSTER,
    CONFIG_TLS_CLUSTER_TRANSITION,
    CONFIG_TLS_REPLICATION,
    CONFIG_TLS_PREFER_SERVER_CIPHERS,
    CONFIG_TLS_SESSION_CACHING,
    CONFIG_TLS_SESSION_CACHE_SIZE,
    CONFIG_TLS_SESSION_CACHE_TIMEOUT,
    CONFIG_TLS_AUTH_CLIENTS, /* enum config_certificate */
    CONFIG_ENABLE_DEBUG_ASSERT,
    CONFIG_ACTIVE_DEFRAG_CYCLE_MAX,
    CONFIG_ACTIVE_DEFRAG_CYCLE_MIN,
    CONFIG_ACTIVE_DEFRAG_THRESHOLD_LOWER,
    CONFIG_ACTIVE_DEFRAG_THRESHOLD_UPPER,
    CONFIG_ACTIVE_DEFRAG_MAX_SCAN_FIELDS,
    CONFIG_ACTIVE_EXPIRE_EFFORT,
    CONFIG_ACTIVE_DEFRAG_IGNORE_BYTES,
    CONFIG_ACTIVEDEFRAG,
    CONFIG_ACTIVEREHASHING,
    CONFIG_ALWAYS_SHOW_LOGO,
    CONFIG_AOF_DISABLE_AUTO_GC,
    CONFIG_AOF_REWRITE_INCREMENTAL_FSYNC,
    CONFIG_AOF_TIMESTAMP_ENABLED,
    CONFIG_CRASH_LOG_ENABLED,
    CONFIG_CRASH_MEMCHECK_ENABLED,
    CONFIG_DISABLE_THP,
    CONFIG_DYNAMIC_HZ,
    CONFIG_IO_THREADS_DO_READS,
    CONFIG_JEMALLOC_BG_THREAD,
    CONFIG_LOADING_PROCESS_EVENTS_INTERVAL_BYTES,
    CONFIG_WATCHDOG_PERIOD,
    CONFIG_USE_EXIT_ON_PANIC,
    CONFIG_LAZYFREE_LAZY_EXPIRE,
    CONFIG_LAZYFREE_LAZY_SERVER_DEL,
    CONFIG_LAZYFREE_LAZY_USER_DEL,
    CONFIG_RDB_DEL_SYNC_FILES,
    CONFIG_RDB_SAVE_INCREMENTAL_FSYNC,
    CONFIG_REPLICA_IGNORE_DISK_WRITE_ERRORS,
    CONFIG_SET_PROC_TITLE,
    CONFIG_SYSLOG_ENABLED,
    CONFIG_REPLICA_LAZY_FLUSH,
    CONFIG_REPLICA_ANNOUNCED,
    CONFIG_CLUSTER_LINK_SENDBUF_LIMIT,
    CONFIG_ENABLE_MODULE_COMMAND,
    CONFIG_OOM_SCORE_ADJ,
    CONFIG_PROPAGATION_ERROR_BEHAVIOR,
    CONFIG_REPL_DISKLESS_LOAD,
    CONFIG_REPL_DISKLESS_SYNC_MAX_REPLICAS,
    CONFIG_SANITIZE_DUMP_PAYLOAD,
    CONFIG_SOCKET_MARK_ID,
    CONFIG_SUPERVISED,
    CONFIG_SYSLOG_FACILITY,
    CONFIG_ACTIVE_DEFRAG_CYCLE_US,
    CONFIG_CLUSTER_ANNOUNCE_CLIENT_PORT,
    CONFIG_CLUSTER_ANNOUNCE_CLIENT_TLS_PORT,
    CONFIG_CLUSTER_BLACKLIST_TTL,
    CONFIG_CLUSTER_COMPATIBILITY_SAMPLE_RATIO,
    CONFIG_CLUSTER_CONFIG_SAVE_BEHAVIOR,
    CONFIG_CLUSTER_DATABASES,
    CONFIG_CLUSTER_MANUAL_FAILOVER_TIMEOUT,
    CONFIG_CLUSTER_SLOT_MIGRATION_LOG_MAX_LEN,
    CONFIG_DUAL_CHANNEL_REPLICATION_ENABLED,
    CONFIG_EXTENDED_REDIS_COMPATIBILITY,
    CONFIG_HIDE_USER_DATA_FROM_LOG,
    CONFIG_IMPORT_MODE,
    CONFIG_LOG_FORMAT,
    CONFIG_LOG_TIMESTAMP_FORMAT,
    CONFIG_LUA_ENABLE_DEPRECATED_API,
    CONFIG_AOF_LOAD_CORRUPT_TAIL_MAX_SIZE,
    CONFIG_CLUSTER_SLOT_MIGRATION_HANDOFF_MAX_LAG_BYTES,
    CONFIG_CLUSTER_SLOT_MIGRATION_WRITE_PAUSE_TIMEOUT,
    CONFIG_KEY_MEMORY_HISTOGRAMS,
    CONFIG_LOOKAHEAD,
    CONFIG_VSET_FORCE_SINGLE_THREADED_EXECUTION,
    CONFIG_MAX_NEW_CONNECTIONS_PER_CYCLE,
    CONFIG_MAX_NEW_TLS_CONNECTIONS_PER_CYCLE,
    CONFIG_MPTCP,
    CONFIG_PREFETCH_BATCH_MAX_SIZE,
    CONFIG_RDB_FORMAT,
    CONFIG_RDB_VERSION_CHECK,
    CONFIG_RDMA_COMPLETION_VECTOR,
    CONFIG_RDMA_PORT,
    CONFIG_RDMA_RX_SIZE,
    CONFIG_REPL_MPTCP,
    CONFIG_REPLICA_FULL_SYNC_BUFFER_LIMIT,
    CONFIG_SET_MAX_LISTPACK_ENTRIES,
    CONFIG_SET_MAX_LISTPACK_VALUE,
    CONFIG_TLS_AUTH_CLIENTS_USER,    /* enum config_certificate_user */
    CONFIG_TLS_AUTO_RELOAD_INTERVAL, /* seconds */
    CONFIG_NUMBER_COUNT,
    /* texts */
    CONFIG_BIND = CONFIG_NUMBER_COUNT,
    CONFIG_UNIXSOCKET,
    CONFIG_REQUIREPASS,
    CONFIG_MASTERAUTH,
    CONFIG_MASTERUSER,
    CONFIG_DIR,
    CONFIG_LOGFILE,
    CONFIG_PIDFILE,
    CONFIG_APPENDDIRNAME,
    CONFIG_APPENDFILENAME,
    CONFIG_DBFILENAME,
    CONFIG_SAVE, /* "3600 1 300 100 60 10000" */
    CONFIG_REPLICAOF,
    CONFIG_REPLICA_ANNOUNCE_IP,
    CONFIG_CLUSTER_CONFIG_FILE,
    CONFIG_CLUSTER_ANNOUNCE_IP,
    CONFIG_CLUSTER_ANNOUNCE_HOSTNAME,
    CONFIG_LATENCY_TRACKING_INFO_PERCENTILES, /* "50 99 99.9" */
    CONFIG_ACLFILE,
    CONFIG_TLS_CA_CERT_DIR,
    CONFIG_TLS_CA_CERT_FILE,
    CONFIG_TLS_CERT_FILE,
    CONFIG_TLS_CIPHERS,
    CONFIG_TLS_CIPHERSUITES,
    CONFIG_TLS_CLIENT_CERT_FILE,
    CONFIG_TLS_CLIENT_KEY_FILE,
    CONFIG_TLS_DH_PARAMS_FILE,
    CONFIG_TLS_KEY_FILE,
    CONFIG_TLS_PROTOCOLS,
    CONFIG_TLS_CLIENT_KEY_FILE_PASS,
    CONFIG_TLS_KEY_FILE_PASS,
    CONFIG_AOF_REWRITE_CPULIST,
    CONFIG_BGSAVE_CPULIST,
    CONFIG_BIO_CPULIST,
    CONFIG_SERVER_CPULIST,
    CONFIG_BIND_SOURCE_ADDR,
    CONFIG_IGNORE_WARNINGS,
    CONFIG_SYSLOG_IDENT,
    CONFIG_PROC_TITLE_TEMPLATE,
    CONFIG_OOM_SCORE_ADJ_VALUES,
    CONFIG_SHUTDOWN_ON_SIGINT,
    CONFIG_SHUTDOWN_ON_SIGTERM,
    CONFIG_AVAILABILITY_ZONE,
    CONFIG_CLUSTER_ANNOUNCE_CLIENT_IPV4,
    CONFIG_CLUSTER_ANNOUNCE_CLIENT_IPV6,
    CONFIG_CLUSTER_ANNOUNCE_HUMAN_NODENAME,
    CONFIG_HASH_SEED,
    CONFIG_LOCALE_COLLATE,
    CONFIG_RDMA_BIND,
    CONFIG_UNIXSOCKETGROUP,
    CONFIG_SLOT_MIGRATION_MAX_FAILOVER_REPL_BYTES,
    CONFIG_COUNT
};

/* The values of CONFIG_LOGLEVEL, from all lines to the fewest. */
enum config_loglevel {
    CONFIG_LOG_DEBUG,
    CONFIG_LOG_VERBOSE,
    CONFIG_LOG_NOTICE,
    CONFIG_LOG_WARNING
};

/* The values of CONFIG_APPENDFSYNC: when the append-only file is synced to the disk. */
enum config_fsync {
    CONFIG_FSYNC_NO, /* whenever the kernel does it */
    CONFIG_FSYNC_EVERYSEC,
    CONFIG_FSYNC_ALWAYS, /* before the reply to a write is sent */
};

/* The values of CONFIG_RDB_VERSION_CHECK: which RDB files are read. */
enum config_version_check { CONFIG_KNOWN_VERSIONS, CONFIG_ALL_VERSIONS };

/* The values of CONFIG_RDB_FORMAT: whose format is written where Redis and Valkey differ. */
enum config_rdb_format { CONFIG_RDB_REDIS, CONFIG_RDB_VALKEY };

/* cluster-config-save-behavior */
enum config_save_behavior { CONFIG_SAVE_SYNC, CONFIG_SAVE_BEST_EFFORT };

/* Who may use a dangerous command: nobody, any client, or clients on this machine only. */
enum config_permission { CONFIG_NOBODY, CONFIG_ANYONE, CONFIG_LOCAL };

/* How nodes are named to clients: the values of CONFIG_CLUSTER_PREFERRED_ENDPOINT_TYPE. */
enum config_endpoint { CONFIG_ENDPOINT_IP, CONFIG_ENDPOINT_HOSTNAME, CONFIG_ENDPOINT_UNKNOWN };

/* Whether clients must have a certificate: the values of CONFIG_TLS_AUTH_CLIENTS. */
enum config_certificate {
    CONFIG_CERTIFICATE_IGNORED,
    CONFIG_CERTIFICATE_REQUIRED,
    CONFIG_CERTIFICATE_OPTIONAL,
};

/* The field of a client's certificate that names its user: CONFIG_TLS_AUTH_CLIENTS_USER. */
enum config_certificate_user { CONFIG_USER_OFF, CONFIG_USER_CN, CONFIG_USER_URI };

/* The bits of CONFIG_MAXMEMORY_POLICY. */
enum config_eviction {
    CONFIG_EVICT_LRU = 1,
    CONFIG_EVICT_LFU = 2,
    CONFIG_EVICT_TTL = 4,
    CONFIG_EVICT_RANDOM = 8,
    CONFIG_EVICT_VOLATILE = 16, /* only keys with an expiry */
};

/* The channels of a new user: the values of CONFIG_ACL_PUBSUB_DEFAULT. */
enum config_channels { CONFIG_NO_CHANNELS, CONFIG_ALL_CHANNELS };

/* Handles a line that does not set a value, such as rename-command. words[0] is its name. False
 * with error: the line is wrong. */
typedef bool config_line_fn(const struct bytes *words, size_t count, struct error *error);
/* Registers the function for lines that begin with `name`. Before config_load. CONFIG REWRITE
 * leaves such lines as they are. */
void config_on_line(const char *name, config_line_fn *handle);

/* Sets the defaults, then reads the file (NULL: none), then the arguments ("--port", "7001",
 * "--save", "", ...); a "-" as first or last argument stands for lines on standard input. Changes
 * the working directory where `dir` is set. On failure the text of error is the whole message for
 * standard error: several lines with the file, the line and the reason. Before any thread runs. */
bool config_load(const char *path, int argc, char **argv, struct error *error);
/* The absolute path of the configuration file; "" if there is none. */
const char *config_path(void);

/* The directive of the port for TLS connections or for plain ones: tls-port or port. If that port
 * is 0 and the other one is not, it returns the other directive. */
enum config_id config_port_id(bool tls);

int64_t config_number(enum config_id id);
static inline bool config_is(enum config_id id)
{
    return config_number(id) != 0;
}
/* A copy of the text, which the caller frees. Never NULL: an unset text is "". */
char *config_text(enum config_id id);
/* The same for a password, which may have zero bytes in it: sets *len. A zero follows it. */
char *config_password(enum config_id id, size_t *len);
bool config_text_is_set(enum config_id id); /* whether it is not empty */
/* Appends the value as CONFIG GET shows it. */
void config_show(enum config_id id, struct buffer *out);
/* Sets a value without calling the functions of config_on_change: for REPLICAOF and the like. */
void config_set_number(enum config_id id, int64_t value);
void config_set_text(enum config_id id, const char *text);
void config_set_bytes(enum config_id id, struct bytes text);

/* Registers a function that CONFIG SET calls when it has changed the directive. It runs in the
 * thread of CONFIG SET, with the new value already in effect; if it returns false with an error,
 * the old value is restored. Before any thread runs. */
typedef bool config_apply_fn(enum config_id id, struct error *error);
void config_on_change(enum config_id id, config_apply_fn *apply);

/* CONFIG SET: changes all pairs or none. A directive that needs a function of config_on_change but
 * has none can't be changed. Any thread may call it, one at a time, but not from within such a
 * function. */
struct config_pair {
    struct bytes name, value;
};
enum config_outcome {
    CONFIG_CHANGED,
    CONFIG_UNKNOWN, /* the pair *culprit names no directive */
    CONFIG_REFUSED, /* error says what is wrong with the pair *culprit */
};
enum config_outcome config_change(const struct config_pair *pairs, size_t count,
    bool may_set_protected, size_t *culprit, struct error *error);

/* Calls visit for each name of each directive (slave-priority and replica-priority are two) that
 * `wants` accepts, in alphabetical order; wants NULL: for all. value is what CONFIG GET shows; it
 * is valid during the call only. A hidden directive is shown only if it is requested by its exact
 * name. */
typedef bool config_wants_fn(void *arg, const char *name, bool hidden);
typedef void config_visit_fn(void *arg, const char *name, struct bytes value);
void config_each(config_wants_fn *wants, config_visit_fn *visit, void *arg);
/* The same for the directive with this name, in upper or lower case, if there is one. */
void config_visit_one(struct bytes name, config_visit_fn *visit, void *arg);
/* Whether the directive holds a password, which the slow log and MONITOR must not show. */
bool config_is_secret(struct bytes name);
/* Whether CONFIG SET may change the directive while the data is being loaded. */
bool config_may_change_while_loading(struct bytes name);

/* Some directives of redis.conf are accepted but have no effect in slotd. Calls report for each of
 * them that is set to something other than its default, and again whenever CONFIG SET changes one.
 * Once, after config_load and before any thread runs. */
typedef void config_report_fn(const char *name, const char *reason);
void config_report_ignored(config_report_fn *report);

/* CONFIG REWRITE: comments and the order of lines stay, changed directives are replaced in place,
 * new ones are added at the end. The new file is complete on the disk before it replaces the old
 * one. defaults: directives with their default values are added, too. */
bool config_rewrite(bool defaults, struct error *error);
/* Records that a restart would use the current values, as after a start or config_rewrite. */
void config_note_startup_values(void);
/* The value of appendonly at that time. Any thread. */
bool config_starts_with_aof(void);

/* The `user` lines that were read: "user NAME RULE ...", each with a line end, quoted as
 * words_split expects. The ACLs interpret them. */
struct bytes config_user_lines(void);
/* Registers the function that appends the `user` lines that CONFIG REWRITE writes instead. */
void config_on_rewrite(void (*write)(struct buffer *out));

#endif
