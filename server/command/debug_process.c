/* DEBUG subcommands that end or restart the process, or change how it works. */
#include "server/command/debug.h"

#include "server/command/cluster_admin.h"
#include "server/command/shutdown.h"
#include "server/config/config.h"
#include "server/dispatch/async_reply.h"
#include "server/net/output.h"
#include "server/replication/dual_channel.h"
#include "server/sys/log.h"
#include "server/sys/periodic.h"
#include "server/sys/restart.h"
#include "server/sys/thread_pool.h"

#include "common/memory.h"
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#ifndef SLOTD_SANITIZE
#include <jemalloc/jemalloc.h>
#else
/* The allocator of the sanitizers has no such interface. */
static int mallctl(const char *name, void *old, size_t *old_size, void *value, size_t size)
{
    return ENOENT;
}
#endif

static void debug_segfault(struct call *call)
{
    log_write(LOG_WARNING, "DEBUG SEGFAULT: crashing the process");
#if defined(SLOTD_SANITIZE)
    signal(SIGSEGV, SIG_DFL); /* a sanitizer would report it as an error */
#endif
    raise(SIGSEGV);
}

static void debug_panic(struct call *call)
{
    log_write(LOG_WARNING, "DEBUG PANIC: a client requested a crash");
    abort();
}

static void debug_assert(struct call *call)
{
    log_write(LOG_WARNING, "DEBUG ASSERT: assertion failed: 1 == 2");
    abort();
}

static void debug_oom(struct call *call)
{
    memory_exhausted(SIZE_MAX / 2);
}

/* ---- Restarts ---- */

enum { DELAY_MOST_MS = 3600 * 1000 };

static bool debug_parse_delay(struct call *call, int *delay_ms)
{
    int64_t delay = 0;
    if (call->argc > 2 && !call_integer(call, 2, &delay))
        return false;
    *delay_ms = (int)(delay < 0 ? 0 : delay > DELAY_MOST_MS ? DELAY_MOST_MS : delay);
    return true;
}

static void debug_restart_now(void *arg)
{
    restart_now();
}

/* DEBUG CRASH-AND-RECOVER [milliseconds]. There is no reply: the connection breaks. */
static void debug_crash_and_recover(struct call *call)
{
    int delay_ms;
    if (!debug_parse_delay(call, &delay_ms))
        return;
    log_write(LOG_WARNING, "DEBUG CRASH-AND-RECOVER: restarting in %d ms", delay_ms);
    if (async_reply_is_possible(call))
        async_reply_block(call);
    thread_pool_run(delay_ms, debug_restart_now, NULL);
}

/* Runs if the shutdown has failed. */
static void debug_restart_refused(void *arg)
{
    restart_after_shutdown(-1);
    struct buffer resp = {};
    buffer_append_text(&resp, "-ERR failed to restart the server. Check server logs.\r\n");
    async_reply_send(arg, resp);
}

/* DEBUG RESTART [milliseconds]: shuts down as SHUTDOWN does, then starts again. */
static void debug_restart(struct call *call)
{
    int delay_ms;
    if (!debug_parse_delay(call, &delay_ms))
        return;
    if (call->in_exec || !async_reply_is_possible(call)) {
        reply_error(call->reply, "DEBUG RESTART is not allowed in a transaction");
        return;
    }
    struct async_reply *async_reply = async_reply_block(call);
    restart_after_shutdown(delay_ms);
    shutdown_begin(0, debug_restart_refused, async_reply);
}

/* DEBUG LEAK text */
static void debug_leak(struct call *call)
{
    static _Atomic(char *) last; /* keeps the compiler from removing the copy */
    atomic_store(&last, memory_copy(call->argv[2].data, call->argv[2].len));
    reply_ok(call->reply);
}

/* DEBUG PAUSE-CRON 0 | 1. The suspended work includes ending pauses and expiring keys. */
static void debug_pause_cron(struct call *call)
{
    periodic_pause(debug_is_on(call->argv[2]));
    reply_ok(call->reply);
}

/* DEBUG PAUSE-AFTER-FORK 0 | 1. The name is from Valkey, which makes its snapshots with fork. */
static void debug_pause_after_fork(struct call *call)
{
    dual_channel_set_debug_stop(debug_is_on(call->argv[2]));
    reply_ok(call->reply);
}

/* DEBUG REPLYBUFFER PEAK-RESET-TIME milliseconds | NEVER | RESET
 * DEBUG REPLYBUFFER RESIZING 0 | 1 */
static void debug_replybuffer(struct call *call)
{
    struct bytes what = call->argv[2], value = call->argv[3];
    int64_t ms = bytes_is(value, "never") ? OUTPUT_NEVER_IDLE : OUTPUT_IDLE_MS;
    bool is_word = bytes_is(value, "never") || bytes_is(value, "reset");
    if (bytes_is(what, "resizing")) {
        output_set_shrinking(debug_is_on(value));
    } else if (!bytes_is(what, "peak-reset-time")) {
        call_error_subcommand(call);
        return;
    } else if (is_word || call_integer(call, 3, &ms)) {
        output_set_idle_time(ms);
    } else {
        return;
    }
    reply_ok(call->reply);
}

/* ---- The allocator ---- */

enum { NAME_MAX_LEN = 128 };

static bool debug_mallctl_name(struct call *call, char *name)
{
    struct bytes word = call->argv[2];
    if (word.len >= NAME_MAX_LEN || memchr(word.data, '\0', word.len)) {
        reply_error(call->reply, "%s", strerror(ENOENT));
        return false;
    }
    memcpy(name, word.data, word.len);
    name[word.len] = '\0';
    return true;
}

/* DEBUG MALLCTL name [value]: replies with the old value of a numeric setting. Its size is found by
 * trial: the allocator refuses all others. */
static void debug_mallctl(struct call *call)
{
    char name[NAME_MAX_LEN];
    int64_t value = 0, old = 0;
    if (!debug_mallctl_name(call, name) || (call->argc > 3 && !call_integer(call, 3, &value)))
        return;
    int failed = EINVAL;
    for (size_t size = sizeof(old); size > 0 && failed == EINVAL; size /= 2) {
        size_t old_size = size;
        old = 0;
        bool sets = call->argc > 3;
        failed = mallctl(name, &old, &old_size, sets ? &value : NULL, sets ? size : 0);
        if (failed == EPERM && sets)
            failed = mallctl(name, NULL, 0, &value, size);
    }
    if (failed)
        reply_error(call->reply, "%s", strerror(failed));
    else
        reply_integer(call->reply, old);
}

/* DEBUG MALLCTL-STR name [value]: the same for a string. The value VOID calls a function of the
 * allocator that takes no value. */
static void debug_mallctl_str(struct call *call)
{
    char name[NAME_MAX_LEN];
    const char *old = NULL, *value = NULL;
    size_t size = sizeof(old);
    if (!debug_mallctl_name(call, name))
        return;
    if (call->argc > 3 && bytes_equal(call->argv[3], BYTES("VOID"))) {
        int failed = mallctl(name, NULL, NULL, NULL, 0);
        if (failed)
            reply_error(call->reply, "%s", strerror(failed));
        else
            reply_ok(call->reply);
        return;
    }
    if (call->argc > 3) /* never freed: the allocator keeps the pointer */
        value = memory_copy_as_text(call->argv[3].data, call->argv[3].len);
    int failed = mallctl(name, &old, &size, value ? (void *)&value : NULL, value ? size : 0);
    if (failed == EPERM && value)
        failed = mallctl(name, NULL, 0, &value, size);
    if (failed)
        reply_error(call->reply, "%s", strerror(failed));
    else if (old)
        reply_bulk_text(call->reply, old);
    else
        reply_null(call->reply);
}

static void debug_config_rewrite(struct call *call)
{
    struct error error;
    if (config_rewrite(true, &error))
        reply_ok(call->reply);
    else
        reply_error(call->reply, "ERR CONFIG-REWRITE-FORCE-ALL failed: %s", error.text);
}

const struct debug_subcommand debug_process_subcommands[] = {
    { "segfault", debug_segfault, 2, 2, "SEGFAULT", "    Crashes with a segmentation fault." },
    { "panic", debug_panic, 2, 2, "PANIC", "    Crashes as after a fatal error." },
    { "assert", debug_assert, 2, 2, "ASSERT", "    Crashes as after a failed assertion." },
    { "oom", debug_oom, 2, 2, "OOM", "    Crashes as if there were no memory left." },
    { "restart", debug_restart, 2, 3, "RESTART [<milliseconds>]",
        "    Shuts down as SHUTDOWN does, and starts again after that time." },
    { "crash-and-recover", debug_crash_and_recover, 2, 3, "CRASH-AND-RECOVER [<milliseconds>]",
        "    Restarts after that time without saving, as after a crash." },
    { "leak", debug_leak, 3, 3, "LEAK <string>", "    Leaks the memory of a copy of the string." },
    { "config-rewrite-force-all", debug_config_rewrite, 2, 2, "CONFIG-REWRITE-FORCE-ALL",
        "    Writes all directives into the configuration file, including those with default "
        "values." },
    { "pause-cron", debug_pause_cron, 3, 3, "PAUSE-CRON <0|1>",
        "    With 1, pauses the periodic tasks, which otherwise run ten times per second." },
    { "pause-after-fork", debug_pause_after_fork, 3, 3, "PAUSE-AFTER-FORK <0|1>",
        "    With 1, the process stops until SIGCONT when the snapshot of a dual-channel sync has "
        "begun." },
    { "replybuffer", debug_replybuffer, 4, 4,
        "REPLYBUFFER PEAK-RESET-TIME <milliseconds|NEVER|RESET>",
        "    Sets how long a client must be idle before its reply buffer is freed." },
    { "replybuffer", debug_replybuffer, 4, 4, "REPLYBUFFER RESIZING <0|1>",
        "    With 0, the reply buffers of idle clients are not freed." },
    { "clusterlink", cluster_admin_kill_links, 5, 5, "CLUSTERLINK KILL <to|from|all> <node-id>",
        "    Closes the cluster bus links to or from a node. They are reconnected automatically." },
    { "drop-cluster-packet-filter", cluster_admin_drop_messages, 3, 3,
        "DROP-CLUSTER-PACKET-FILTER <type>",
        "    Drops received cluster bus messages of this type: none with -1, and all with -2." },
    { "close-cluster-link-on-packet-drop", cluster_admin_close_on_drop, 3, 3,
        "CLOSE-CLUSTER-LINK-ON-PACKET-DROP <0|1>",
        "    With 1, a link is closed when one of its messages is dropped." },
    { "mallctl", debug_mallctl, 3, 4, "MALLCTL <key> [<val>]",
        "    Returns or sets a numeric option of the allocator." },
    { "mallctl-str", debug_mallctl_str, 3, 4, "MALLCTL-STR <key> [<val>]",
        "    Returns or sets a text option of the allocator." },
    {},
};
