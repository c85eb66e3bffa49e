/* DEBUG RELOAD and LOADAOF: save the data set, empty it and load it again, in a background thread.
 * The stream of a primary is paused meanwhile. So are all clients while the data is saved; while it
 * is loaded, they get the error LOADING, as at the start of the server. */
#include "server/command/debug.h"

#include "server/dispatch/async_reply.h"
#include "server/persistence/data_set.h"
#include "server/persistence/persistence.h"
#include "server/persistence/rdb_save.h"
#include "server/replication/replication.h"
#include "server/request/condition.h"
#include "server/request/executor.h"
#include "server/request/pause.h"
#include "server/sys/log.h"
#include "server/sys/thread_pool.h"

#include "common/memory.h"
#include <stdlib.h>

struct reload {
    struct async_reply *async_reply;
    bool aof, save, flush, merge;
    bool failed;
    struct error error;
};

static void debug_reload_end(struct reload *reload)
{
    pause_end(PAUSE_RELOAD);
    persistence_end_reload();
    async_reply_send_result(reload->async_reply, reload->failed ? &reload->error : NULL);
    free(reload);
}

/* Runs in a background thread. */
static void debug_reload_load(void *arg)
{
    struct reload *reload = arg;
    condition_set(CONDITION_LOADING, true);
    executor_retry_all(); /* waiting clients get the error now */
    uint64_t keys = data_set_count_keys();
    bool ok = reload->aof ? persistence_reload_aof(&reload->error)
                          : persistence_reload_rdb(reload->flush, reload->merge, &reload->error);
    if (!ok && condition_all() & CONDITION_REPLICA && data_set_count_keys() != keys)
        replication_note_incomplete();
    condition_set(CONDITION_LOADING, false);
    reload->failed = !ok;
    if (!ok) {
        error_prefix(&reload->error, "Error trying to load the %s", reload->aof ? "AOF" : "RDB");
        log_write(LOG_WARNING, "DEBUG RELOAD failed: %s", reload->error.text);
    }
    debug_reload_end(reload);
}

static void debug_reload_end_failed(void *arg)
{
    debug_reload_end(arg);
}

/* Runs in the snapshot thread, which must not be held up: loading runs in a background thread. */
static void debug_reload_saved(void *context, const struct error *error)
{
    struct reload *reload = context;
    if (error) {
        reload->error = *error;
        reload->failed = true;
        thread_pool_run(0, debug_reload_end_failed, reload);
        return;
    }
    thread_pool_run(0, debug_reload_load, reload);
}

/* Runs in a background thread, because the pause stops all turns. */
static void debug_reload_begin(void *arg)
{
    struct reload *reload = arg;
    pause_begin(PAUSE_RELOAD, false, INT64_MAX);
    if (!reload->save) {
        debug_reload_load(reload);
    } else if (!rdb_save_begin(false, debug_reload_saved, reload, &reload->error)) {
        reload->failed = true;
        debug_reload_end(reload);
    }
}

static void debug_reload_start(struct call *call, const struct reload *options)
{
    if (condition_all() & CONDITION_LOADING) {
        reply_error(call->reply, "this node is still loading its data");
    } else if (call->in_exec || !async_reply_is_possible(call)) {
        reply_error(call->reply, "the data cannot be reloaded within a transaction");
    } else if (!persistence_begin_reload()) {
        reply_error(call->reply, "the data is already being reloaded");
    } else {
        struct reload *reload = memory_alloc(sizeof(*reload));
        *reload = *options;
        reload->async_reply = async_reply_block(call);
        thread_pool_run(0, debug_reload_begin, reload);
    }
}

/* DEBUG RELOAD [NOSAVE] [NOFLUSH] [MERGE] */
static void debug_reload(struct call *call)
{
    struct reload options = { .save = true, .flush = true };
    for (int i = 2; i < call->argc; i++) {
        if (bytes_is(call->argv[i], "MERGE")) {
            options.merge = true;
        } else if (bytes_is(call->argv[i], "NOFLUSH")) {
            options.flush = false;
        } else if (bytes_is(call->argv[i], "NOSAVE")) {
            options.save = false;
        } else {
            reply_error(
                call->reply, "DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.");
            return;
        }
    }
    debug_reload_start(call, &options);
}

/* DEBUG LOADAOF */
static void debug_loadaof(struct call *call)
{
    debug_reload_start(call, &(struct reload){ .aof = true });
}

const struct debug_subcommand debug_reload_subcommands[] = {
    { "reload", debug_reload, 2, 0, "RELOAD [NOSAVE] [NOFLUSH] [MERGE]",
        "    Saves the RDB file, deletes all keys and loads the file. NOSAVE: loads the existing "
        "file; NOFLUSH: keeps the keys; MERGE: replaces keys that exist." },
    { "loadaof", debug_loadaof, 2, 2, "LOADAOF",
        "    Brings the append-only file up to date, deletes all keys and loads the file." },
    {},
};
