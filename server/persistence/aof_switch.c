#include "server/persistence/aof_switch.h"

#include "server/config/config.h"
#include "server/request/condition.h"
#include "server/sys/callbacks.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/thread_pool.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

enum { RETRY_MS = 1000 };

/* Set once, by aof_switch_open. */
static struct aof *aof;
static struct journal *journal;

/* Held while the AOF is being turned on or off. */
static pthread_mutex_t switch_mutex = PTHREAD_MUTEX_INITIALIZER;
static bool closed; /* it stays off; guarded by switch_mutex */
/* When to retry a restart that has failed (monotonic). Written under switch_mutex. */
static _Atomic int64_t retry_ms;

/* switch_mutex is held. */
static bool aof_switch_may_start(struct error *error)
{
    return !closed || error_set(error, "the server is shutting down");
}

/* The running jobs, and the functions to call when they have ended; guarded by `jobs_mutex`. */
static pthread_mutex_t jobs_mutex = PTHREAD_MUTEX_INITIALIZER;
static unsigned jobs;
static struct callback *callbacks;
static unsigned holds;   /* see aof_switch_hold */
static bool is_off_held; /* one of the jobs has not been started because of them */

void aof_switch_open(struct aof *the_aof, struct journal *the_journal)
{
    aof = the_aof;
    journal = the_journal;
}

static bool aof_switch_try_lock(struct error *error)
{
    return pthread_mutex_trylock(&switch_mutex) == 0 ||
           error_set(
               error, "the append-only file is being enabled or disabled. Try again in a moment");
}

bool aof_switch_check_dir(struct error *error)
{
    if (!aof_switch_try_lock(error))
        return false;
    char *dir = config_text(CONFIG_DIR);
    bool is_outside = aof_is_outside(aof, dir);
    pthread_mutex_unlock(&switch_mutex);
    free(dir);
    return !is_outside ||
           error_set(error, "the append-only file is in use and would stay in the old directory. "
                            "Turn appendonly off first, in a separate command outside a "
                            "transaction, and wait for any AOF rewrite to finish");
}

bool aof_switch_on(struct error *error)
{
    if (!aof_switch_try_lock(error))
        return false;
    bool ok = aof_is_on(aof) || (aof_switch_may_start(error) && aof_start_with_rewrite(aof, error));
    if (ok && aof_is_gone(aof)) /* it has not been stopped yet, as in a transaction */
        ok = error_set(error,
            "the directory of the append-only file was deleted or replaced, and "
            "the file is still being disabled. Try again in a moment, outside a transaction");
    pthread_mutex_unlock(&switch_mutex);
    return ok;
}

/* switch_mutex is held. */
static bool aof_switch_stop(struct error *error)
{
    aof_set_restart_failed(aof, false);
    return !aof_is_on(aof) || aof_stop(aof, AOF_STOP_MS, error);
}

bool aof_switch_off(struct error *error)
{
    pthread_mutex_lock(&switch_mutex);
    bool ok = aof_switch_stop(error);
    pthread_mutex_unlock(&switch_mutex);
    return ok;
}

bool aof_switch_close(struct error *error)
{
    pthread_mutex_lock(&switch_mutex);
    closed = true;
    bool ok = aof_switch_stop(error);
    pthread_mutex_unlock(&switch_mutex);
    return ok;
}

bool aof_switch_resume(struct error *error)
{
    pthread_mutex_lock(&switch_mutex);
    bool ok = aof_is_on(aof) || (aof_switch_may_start(error) && aof_start(aof, error));
    pthread_mutex_unlock(&switch_mutex);
    return ok;
}

/* switch_mutex is held. */
static void aof_switch_start_again(void)
{
    struct error error;
    bool fails = config_is(CONFIG_APPENDONLY) && !aof_is_on(aof) && !closed &&
                 !aof_start_with_rewrite(aof, &error);
    if (fails && !aof_switch_has_failed())
        log_write(LOG_WARNING, "Cannot restart the append-only file: %s. Retrying once per second",
            error.text);
    atomic_store(&retry_ms, clock_monotonic_ms() + RETRY_MS);
    aof_set_restart_failed(aof, fails);
}

void aof_switch_restart(void)
{
    pthread_mutex_lock(&switch_mutex);
    if (config_is(CONFIG_APPENDONLY)) {
        if (aof_is_on(aof)) /* otherwise an earlier failure must remain visible */
            aof_switch_stop(NULL);
        aof_switch_start_again();
    }
    pthread_mutex_unlock(&switch_mutex);
}

bool aof_switch_has_failed(void)
{
    return !aof_is_on(aof) && aof_lacks_data(aof);
}

/* ---- In the background ---- */

static void aof_switch_end_job(void)
{
    struct callback *ended = NULL;
    pthread_mutex_lock(&jobs_mutex);
    if (--jobs == 0) {
        ended = callbacks;
        callbacks = NULL;
    }
    pthread_mutex_unlock(&jobs_mutex);
    callbacks_run(ended);
}

/* appendonly may have changed while the job waited, and again while it stopped the AOF. */
static void aof_switch_off_job(void *arg)
{
    struct error error;
    pthread_mutex_lock(&switch_mutex);
    if (!config_is(CONFIG_APPENDONLY) && !aof_switch_stop(&error))
        log_write(LOG_WARNING, "The append-only file was disabled with an error: %s", error.text);
    aof_switch_start_again();
    if (journal_offset(journal) > 0 && !(condition_all() & CONDITION_REPLICA))
        journal_mark_gap(journal);
    pthread_mutex_unlock(&switch_mutex);
    aof_switch_end_job();
}

static void aof_switch_renew_job(void *arg)
{
    pthread_mutex_lock(&switch_mutex);
    if (aof_errno(aof) != 0) {
        log_write(LOG_WARNING,
            "The append-only file cannot be written, and too much data is buffered "
            "for it. slotd will rewrite it as soon as the disk is writable again");
        aof_stop(aof, 0, NULL);
        aof_switch_start_again();
    }
    pthread_mutex_unlock(&switch_mutex);
    aof_switch_end_job();
}

static void aof_switch_retry_job(void *arg)
{
    pthread_mutex_lock(&switch_mutex);
    if (aof_switch_has_failed()) /* otherwise a full sync may have turned it off */
        aof_switch_start_again();
    pthread_mutex_unlock(&switch_mutex);
    aof_switch_end_job();
}

static void aof_switch_delete_history_job(void *arg)
{
    pthread_mutex_lock(&switch_mutex);
    if (!(condition_all() & CONDITION_LOADING)) /* else the loader does it */
        aof_delete_history(aof);
    pthread_mutex_unlock(&switch_mutex);
    aof_switch_end_job();
}

static void aof_switch_begin_job(void (*job)(void *arg))
{
    pthread_mutex_lock(&jobs_mutex);
    jobs++;
    pthread_mutex_unlock(&jobs_mutex);
    thread_pool_run(0, job, NULL);
}

void aof_switch_off_soon(void)
{
    pthread_mutex_lock(&jobs_mutex);
    bool is_held = holds > 0;
    jobs += is_held && !is_off_held;
    is_off_held |= is_held;
    pthread_mutex_unlock(&jobs_mutex);
    if (!is_held)
        aof_switch_begin_job(aof_switch_off_job);
}

void aof_switch_hold(void)
{
    pthread_mutex_lock(&jobs_mutex);
    holds++;
    pthread_mutex_unlock(&jobs_mutex);
}

void aof_switch_release(void *unused)
{
    pthread_mutex_lock(&jobs_mutex);
    bool starts = --holds == 0 && is_off_held;
    is_off_held &= !starts;
    pthread_mutex_unlock(&jobs_mutex);
    if (starts)
        thread_pool_run(0, aof_switch_off_job, NULL);
}

void aof_switch_renew_soon(void)
{
    if (!aof_switch_is_busy())
        aof_switch_begin_job(aof_switch_renew_job);
}

void aof_switch_retry_if_due(void)
{
    if (aof_switch_has_failed() && clock_monotonic_ms() >= atomic_load(&retry_ms) &&
        !aof_switch_is_busy())
        aof_switch_begin_job(aof_switch_retry_job);
}

void aof_switch_delete_history_soon(void)
{
    aof_switch_begin_job(aof_switch_delete_history_job);
}

bool aof_switch_is_busy(void)
{
    pthread_mutex_lock(&jobs_mutex);
    bool busy = jobs > 0;
    pthread_mutex_unlock(&jobs_mutex);
    return busy;
}

bool aof_switch_wait(void (*done)(void *arg), void *arg)
{
    pthread_mutex_lock(&jobs_mutex);
    bool waits = jobs > 0;
    if (waits)
        callbacks_add(&callbacks, done, arg);
    pthread_mutex_unlock(&jobs_mutex);
    return waits;
}
