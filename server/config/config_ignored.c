/* Directives that a redis.conf may have but that have no effect in slotd, each with the reason.
 * They are checked and stored like all others, so that slotd starts with a file made for Redis and
 * CONFIG GET shows what was set. conf/README.md lists them, too. */
#include "server/config/config_ignored.h"

#include "server/config/config_type.h"

#include <stdlib.h>

static const struct {
    const char *name, *reason;
} reasons[] = {
    { "active-defrag-cycle-max",
        "slotd has no active defragmentation; the allocator releases unused memory automatically" },
    { "active-defrag-cycle-min",
        "slotd has no active defragmentation; the allocator releases unused memory automatically" },
    { "active-defrag-cycle-us",
        "slotd has no active defragmentation; the allocator releases unused memory automatically" },
    { "active-defrag-ignore-bytes",
        "slotd has no active defragmentation; the allocator releases unused memory automatically" },
    { "active-defrag-max-scan-fields",
        "slotd has no active defragmentation; the allocator releases unused memory automatically" },
    { "active-defrag-threshold-lower",
        "slotd has no active defragmentation; the allocator releases unused memory automatically" },
    { "active-defrag-threshold-upper",
        "slotd has no active defragmentation; the allocator releases unused memory automatically" },
    { "activedefrag",
        "slotd has no active defragmentation; the allocator releases unused memory automatically" },
    { "activerehashing", "hash tables are resized incrementally by writes" },
    { "always-show-logo", "there is no logo" },
    { "aof-load-corrupt-tail-max-size",
        "slotd never truncates a damaged file at startup; use slotd-check-aof --fix" },
    { "aof-rewrite-incremental-fsync", "snapshots are always synced to disk in small steps" },
    { "cluster-announce-client-port", "clients get the same port as other nodes" },
    { "cluster-announce-client-tls-port", "clients get the same port as other nodes" },
    { "cluster-blacklist-ttl",
        "nodes that were removed with CLUSTER FORGET are always ignored for 60 seconds" },
    { "cluster-compatibility-sample-ratio",
        "slotd does not check whether commands would work in a cluster" },
    { "cluster-manual-failover-timeout", "the timeout of a manual failover is always 5 seconds" },
    { "cluster-slot-migration-handoff-max-lag-bytes",
        "writes pause when the target has caught up" },
    { "cluster-slot-migration-write-pause-timeout",
        "the write pause of a slot migration has no configurable timeout" },
    { "crash-memcheck-enabled", "a crash leaves a core file if the system is configured for it" },
    { "dynamic-hz", "periodic tasks run ten times per second, or once per second while there is "
                    "nothing to do" },
    { "enable-debug-assert", "additional checks are compiled in by make VARIANT=debug" },
    { "enable-module-command", "modules are not supported" },
    { "extended-redis-compatibility", "slotd always identifies itself to clients as Redis" },
    { "hash-seed", "each node chooses its own seed" },
    { "hz", "periodic tasks run ten times per second, or once per second while there is nothing to "
            "do" },
    { "ignore-warnings", "slotd does not log the warnings that this suppresses" },
    { "import-mode", "keys also expire and are evicted during an import" },
    { "io-threads-do-reads", "each worker thread reads from its own clients and writes to them" },
    { "jemalloc-bg-thread", "the allocator is configured with MALLOC_CONF" },
    { "key-memory-histograms", "key memory histograms are not supported" },
    { "lazyfree-lazy-user-del", "large values are always freed in the background" },
    { "loading-process-events-interval-bytes",
        "other threads serve clients while the data is being loaded" },
    { "log-format", "the log has the format of Redis 7.0" },
    { "log-timestamp-format", "the log has the format of Redis 7.0" },
    { "lookahead", "memory is prefetched for all pending requests" },
    { "lua-enable-deprecated-api", "getfenv, setfenv and newproxy are never available to scripts" },
    { "mptcp", "connections use plain TCP" },
    { "no-appendfsync-on-rewrite",
        "the append-only file is always synced during a rewrite, and rewrites do not delay that" },
    { "prefetch-batch-max-size", "memory is prefetched for all pending requests" },
    { "propagation-error-behavior", "errors of replicated commands are always logged" },
    { "rdb-del-sync-files", "a full resynchronization leaves no RDB file" },
    { "rdb-save-incremental-fsync", "snapshots are always synced to disk in small steps" },
    { "rdma-bind", "RDMA is not supported" },
    { "rdma-completion-vector", "RDMA is not supported" },
    { "rdma-port", "RDMA is not supported" },
    { "rdma-rx-size", "RDMA is not supported" },
    { "repl-diskless-load",
        "a replica always receives the whole snapshot before it replaces its data" },
    { "repl-diskless-sync",
        "a full resynchronization is always streamed, except to clients that "
        "need its length first; turning it off only disables dual-channel replication" },
    { "repl-mptcp", "connections use plain TCP" },
    { "replica-ignore-disk-write-errors",
        "a replica always continues to replicate if its disk fails" },
    { "replica-lazy-flush", "large values are always freed in the background" },
    { "sanitize-dump-payload", "RESTORE payloads are always fully validated" },
    { "slot-migration-max-failover-repl-bytes", "writes pause when the target has caught up" },
    { "use-exit-on-panic", "after a fatal error, slotd always terminates with a signal" },
    { "vset-force-single-threaded-execution", "vector sets are not supported" },
    { "watchdog-period", "use a debugger or perf to see what a busy server is doing" },
};

const char *config_ignored_reason(const struct directive *row)
{
    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
        if (strcmp(reasons[i].name, row->name) == 0)
            return reasons[i].reason;
    abort(); /* a row without a reason here; tests/unit/config.c checks every row */
}

static config_report_fn *report_ignored; /* set once, before any thread runs */

void config_ignored_report(const struct directive *row)
{
    if (!report_ignored || !(row->flags & DIRECTIVE_IGNORED))
        return;
    struct config_value now, initial;
    config_value_read(row, &now);
    directive_default(row, &initial);
    if (!config_value_equal(row, &now, &initial))
        report_ignored(row->name, config_ignored_reason(row));
    config_value_free(&now);
    config_value_free(&initial);
}

void config_report_ignored(config_report_fn *report)
{
    report_ignored = report;
    for (const struct directive *row = config_directives; row->name; row++)
        config_ignored_report(row);
}
