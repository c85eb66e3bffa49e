#include "server/dispatch/busy_scripts.h"

#include "server/config/config.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <pthread.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the list */
static struct running_script *busy_list;
atomic_uint busy_count;
static atomic_bool frozen_waits_are_limited; /* any thread */

static const char busy_eval[] = "BUSY Redis is busy running a script. You can only call SCRIPT "
                                "KILL or SHUTDOWN NOSAVE.";
static const char busy_function[] = "BUSY Redis is busy running a script. You can only call "
                                    "FUNCTION KILL or SHUTDOWN NOSAVE.";

void busy_script_enter(struct running_script *script)
{
    slot_lock_acquire(&script->lock);
    slot_lock_hold_long(&script->lock);
    pthread_mutex_lock(&mutex);
    script->next = busy_list;
    script->previous = &busy_list;
    if (busy_list)
        busy_list->previous = &script->next;
    busy_list = script;
    atomic_fetch_add(&busy_count, 1);
    pthread_mutex_unlock(&mutex);
}

void busy_script_leave(struct running_script *script)
{
    pthread_mutex_lock(&mutex);
    *script->previous = script->next;
    if (script->next)
        script->next->previous = script->previous;
    atomic_fetch_sub(&busy_count, 1);
    pthread_mutex_unlock(&mutex);
    slot_lock_release(&script->lock);
}

bool busy_script_is_over_threshold(const struct running_script *script)
{
    int64_t threshold_ms = config_number(CONFIG_BUSY_REPLY_THRESHOLD);
    return threshold_ms > 0 && atomic_load(&script->run_us) / 1000 >= threshold_ms;
}

enum busy_kind busy_script_kind(void)
{
    enum busy_kind kind = BUSY_NOTHING;
    if (!busy_script_any())
        return BUSY_NOTHING;
    pthread_mutex_lock(&mutex);
    for (struct running_script *script = busy_list; script && !kind; script = script->next)
        if (busy_script_is_over_threshold(script))
            kind = script->is_function ? BUSY_FUNCTION : BUSY_SCRIPT;
    pthread_mutex_unlock(&mutex);
    return kind;
}

const char *busy_script_error(void)
{
    static const char *const errors[] = {
        [BUSY_NOTHING] = NULL, [BUSY_SCRIPT] = busy_eval, [BUSY_FUNCTION] = busy_function
    };
    return errors[busy_script_kind()];
}

static const char *busy_script_kill_one(struct running_script *script, bool functions)
{
    if (script->from_primary)
        return "UNKILLABLE The busy script was sent by a master instance in the context of "
               "replication and cannot be killed.";
    if (running_script_state(script) == SCRIPT_WRITING)
        return "UNKILLABLE Sorry the script already executed write commands against the dataset. "
               "You can either wait the script termination or kill the server in a hard way using "
               "the SHUTDOWN NOSAVE command.";
    if (script->is_function != functions)
        return script->is_function ? busy_function : busy_eval;
    unsigned running = SCRIPT_RUNNING;
    if (!atomic_compare_exchange_strong(&script->state, &running, SCRIPT_KILLED) &&
        running == SCRIPT_WRITING)
        return busy_script_kill_one(script, functions); /* it has just begun to write */
    log_write(LOG_NOTICE, "Lua script killed by user with SCRIPT KILL.");
    return NULL;
}

/* The oldest script, or NULL. Killing a script leaves its transaction half done, so one of those
 * must have run for a second. The mutex is held. */
static const struct running_script *busy_script_find_oldest(void)
{
    const struct running_script *oldest = busy_list;
    for (const struct running_script *script = busy_list; script; script = script->next)
        if (script->start_us < oldest->start_us)
            oldest = script;
    bool is_spared = oldest && oldest->must_finish &&
                     config_number(CONFIG_BUSY_REPLY_THRESHOLD) > 0 &&
                     clock_monotonic_us() - oldest->start_us < 1000000;
    return is_spared ? NULL : oldest;
}

/* Kills the oldest script and all that are over the threshold; the others are probably healthy.
 * Returns an error only if none could be killed. */
const char *busy_script_kill(bool functions)
{
    const char *error = NULL;
    bool killed = false, any = false;
    pthread_mutex_lock(&mutex);
    const struct running_script *oldest = busy_script_find_oldest();
    for (struct running_script *script = busy_list; script; script = script->next) {
        if (script != oldest && !busy_script_is_over_threshold(script))
            continue;
        const char *why = busy_script_kill_one(script, functions);
        any = true;
        killed = killed || !why;
        if (why)
            error = why;
    }
    pthread_mutex_unlock(&mutex);
    if (!any)
        return "NOTBUSY No scripts in execution right now.";
    return killed ? NULL : error;
}

void busy_script_end_readers(void)
{
    pthread_mutex_lock(&mutex);
    for (struct running_script *script = busy_list; script; script = script->next) {
        unsigned running = SCRIPT_RUNNING;
        if (!script->from_primary && !script->must_finish &&
            atomic_compare_exchange_strong(&script->state, &running, SCRIPT_KILLED))
            log_write(LOG_NOTICE,
                "Killing the script %s, because replication, a change of role or a shutdown cannot "
                "wait for it",
                script->name);
    }
    pthread_mutex_unlock(&mutex);
}

void busy_script_limit_frozen_waits(bool on)
{
    atomic_store(&frozen_waits_are_limited, on);
}

bool busy_script_frozen_waits_are_limited(void)
{
    return atomic_load(&frozen_waits_are_limited);
}

bool busy_script_tell(bool functions,
    void (*tell)(void *arg, const char *name, const struct bytes *argv, int argc, int64_t ms),
    void *arg)
{
    int64_t now = clock_monotonic_us();
    pthread_mutex_lock(&mutex);
    struct running_script *script = busy_list;
    while (script && functions && !script->is_function)
        script = script->next;
    if (script)
        tell(arg, script->name, script->argv, script->argc, (now - script->start_us) / 1000);
    pthread_mutex_unlock(&mutex);
    return script != NULL;
}
