/* The list of jobs, and their threads. */
#include "server/migration/slot_job.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/resp.h"
#include "server/config/config.h"
#include "server/request/condition.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/thread.h"
#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>

/* Set by slot_job_init. */
static struct store *store;
static struct journal *journal;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t thread_ended = PTHREAD_COND_INITIALIZER;
static struct slot_job *newest; /* guarded by the mutex */
static size_t threads;          /* likewise */
static atomic_bool is_ending;   /* written under the mutex */

void slot_job_init(struct store *the_store, struct journal *the_journal)
{
    store = the_store;
    journal = the_journal;
}

struct store *slot_job_store(void)
{
    return store;
}

struct journal *slot_job_journal(void)
{
    return journal;
}

/* ---- The list ---- */

void slot_job_lock(void)
{
    pthread_mutex_lock(&mutex);
}

void slot_job_unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

struct slot_job *slot_job_newest(void)
{
    return newest;
}

struct slot_job *slot_job_hold(struct slot_job *job)
{
    atomic_fetch_add(&job->references, 1);
    return job;
}

void slot_job_release(struct slot_job *job)
{
    if (atomic_fetch_sub(&job->references, 1) > 1)
        return;
    sem_destroy(&job->wake);
    buffer_free(&job->outbox);
    free(job);
}

static bool slot_job_has_slots(const struct slot_job *job)
{
    return job->open || (job->has_thread && job->state < JOB_SUCCESS);
}

void slot_job_forget_old(void)
{
    int64_t room = config_number(CONFIG_CLUSTER_SLOT_MIGRATION_LOG_MAX_LEN);
    for (struct slot_job **at = &newest, *job; (job = *at) != NULL;) {
        if (slot_job_has_slots(job) || room-- > 0) {
            at = &job->next;
            continue;
        }
        *at = job->next;
        slot_job_release(job);
    }
}

struct slot_job *slot_job_add(const struct slot_job_spec *spec, enum slot_job_state state)
{
    struct slot_job *job = memory_alloc_zeroed(1, sizeof(*job));
    slot_job_forget_old();
    job->spec = *spec;
    job->created_ms = job->updated_ms = job->acked_ms = clock_unix_ms();
    job->references = 1;
    job->state = state;
    job->fd = -1;
    sem_init(&job->wake, 0, 0);
    job->next = newest;
    return newest = job;
}

struct slot_job *slot_job_find_overlap(const struct slot_set *slots)
{
    struct slot_job *job = newest;
    while (job && !(slot_job_has_slots(job) && slot_set_overlaps(slots, &job->spec.slots)))
        job = job->next;
    return job;
}

struct slot_job *slot_job_find_name(const struct node_id *name)
{
    struct slot_job *job = newest;
    while (job && !node_id_equal(&job->spec.name, name))
        job = job->next;
    return job;
}

bool slot_job_check_unused(unsigned slot, struct error *error)
{
    struct slot_set slots = {};
    slot_set_add(&slots, slot);
    slot_job_lock();
    const struct slot_job *job = slot_job_find_overlap(&slots);
    if (job)
        error_set(error, "ERR Slot %s in progress.", job->spec.is_export ? "export" : "import");
    slot_job_unlock();
    return job == NULL;
}

/* ---- Stopping ---- */

void slot_job_stop_locked(struct slot_job *job, const char *reason)
{
    if (job->stopped || !job->has_thread || job->state >= JOB_SUCCESS)
        return;
    error_set(&job->reason, "%s", reason);
    atomic_store(&job->stopped, true);
    atomic_store(&job->access.closed, true);
    if (job->fd >= 0)
        shutdown(job->fd, SHUT_RDWR);
    sem_post(&job->wake);
}

bool slot_job_cancel(struct slot_job *job, const char *reason)
{
    if (!job->has_thread || job->state >= JOB_FAILOVER_GRANTED)
        return false;
    job->cancelled = job->cancelled || !job->stopped;
    slot_job_stop_locked(job, reason);
    return true;
}

void slot_job_stop(struct slot_job *job, const char *reason)
{
    slot_job_lock();
    slot_job_stop_locked(job, reason);
    slot_job_unlock();
}

bool slot_job_fail(struct slot_job *job, const char *format, ...)
{
    struct buffer reason = {};
    va_list args;
    va_start(args, format);
    buffer_vprintf(&reason, format, args);
    va_end(args);
    buffer_terminate(&reason);
    slot_job_stop(job, reason.data);
    buffer_free(&reason);
    return false;
}

void slot_job_stop_all(const struct slot_set *slots, const char *reason)
{
    slot_job_lock();
    for (struct slot_job *job = threads > 0 ? newest : NULL; job; job = job->next)
        if (job->has_thread && slot_set_overlaps(slots, &job->spec.slots))
            slot_job_stop_locked(job, reason);
    slot_job_unlock();
}

/* ---- Threads ---- */

struct slot_job_thread {
    struct slot_job *job; /* held */
    void (*run)(struct slot_job *job);
};

static void *slot_job_run_thread(void *arg)
{
    struct slot_job_thread thread = *(struct slot_job_thread *)arg;
    free(arg);
    thread_enter("slot migration", THREAD_SERVER);
    thread.run(thread.job);
    slot_queue_leave(&thread.job->waiter);
    slot_job_lock();
    thread.job->has_thread = false;
    slot_job_release(thread.job);
    threads--;
    pthread_cond_signal(&thread_ended);
    slot_job_unlock();
    return NULL;
}

bool slot_job_check_room(size_t count, struct error *error)
{
    return threads + count <= SLOT_JOBS_MAX ||
           error_set(error, "At most %d slot migrations can run at a time", SLOT_JOBS_MAX);
}

bool slot_job_start(struct slot_job *job, void (*run)(struct slot_job *job))
{
    struct slot_job_thread *thread = memory_alloc(sizeof(*thread));
    pthread_t id;
    *thread = (struct slot_job_thread){ slot_job_hold(job), run };
    atomic_store(&job->stopped, false);
    job->has_thread = true;
    if (!is_ending && pthread_create(&id, NULL, slot_job_run_thread, thread) == 0) {
        pthread_detach(id);
        threads++;
        return true;
    }
    free(thread);
    slot_job_stop_locked(job, "Cannot start a thread for the migration");
    job->has_thread = false;
    job->state = JOB_FAILED;
    atomic_fetch_sub(&job->references, 1); /* the list has another one */
    return false;
}

void slot_job_end_threads(void)
{
    slot_job_lock();
    atomic_store(&is_ending, true);
    for (struct slot_job *job = newest; job; job = job->next)
        slot_job_stop_locked(job, "The server is shutting down");
    while (threads > 0)
        pthread_cond_wait(&thread_ended, &mutex);
    slot_job_unlock();
}

bool slot_job_is_ending(void)
{
    return atomic_load(&is_ending);
}

bool slot_job_may_act(void)
{
    return !slot_job_is_ending() && !(condition_all() & (CONDITION_REPLICA | CONDITION_LOADING));
}

void slot_job_sleep(struct slot_job *job, int ms)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    int64_t ns = until.tv_nsec + (int64_t)ms * 1000000;
    until.tv_sec += ns / 1000000000;
    until.tv_nsec = ns % 1000000000;
    sem_clockwait(&job->wake, CLOCK_MONOTONIC, &until);
}

/* ---- States ---- */

bool slot_job_check_decided(unsigned slot, struct error *error)
{
    bool undecided = false;
    slot_job_lock();
    for (const struct slot_job *job = newest; job && !undecided; job = job->next)
        undecided = job->undecided && slot_set_has(&job->spec.slots, slot);
    slot_job_unlock();
    return !undecided || error_set(error,
                             "The migration of slot %u is still undecided, so these keys may "
                             "become the only copy. Try again later",
                             slot);
}

const char *slot_job_state_name(enum slot_job_state state)
{
    static const char *const names[] = {
        [JOB_CONNECTING] = "connecting",
        [JOB_AUTHENTICATING] = "reading-auth-response",
        [JOB_ESTABLISHING] = "reading-establish-response",
        [JOB_SNAPSHOTTING] = "snapshotting",
        [JOB_REPLICATING] = "replicating",
        [JOB_WAITING_TO_PAUSE] = "waiting-to-pause",
        [JOB_FAILOVER_PAUSED] = "failover-paused",
        [JOB_WAITING_FOR_ACK] = "waiting-for-ack",
        [JOB_RECEIVING_SNAPSHOT] = "receiving-snapshot",
        [JOB_WAITING_FOR_PAUSED] = "waiting-for-paused",
        [JOB_FAILOVER_REQUESTED] = "failover-requested",
        [JOB_FAILOVER_GRANTED] = "failover-granted",
        [JOB_CLEANING_UP] = "cleaning-up",
        [JOB_ON_PRIMARY] = "occurring-on-primary",
        [JOB_SUCCESS] = "success",
        [JOB_FAILED] = "failed",
        [JOB_CANCELLED] = "cancelled",
    };
    return names[state];
}

void slot_job_set_state(struct slot_job *job, enum slot_job_state state)
{
    slot_job_lock();
    job->state = state;
    job->updated_ms = clock_unix_ms();
    slot_job_unlock();
}

void slot_job_finish(struct slot_job *job, bool success)
{
    slot_job_lock();
    job->state = success ? JOB_SUCCESS : job->cancelled ? JOB_CANCELLED : JOB_FAILED;
    job->updated_ms = clock_unix_ms();
    struct error reason = job->reason;
    slot_job_unlock();
    const char *operation = job->spec.is_export ? "export" : "import";
    if (success)
        log_write(LOG_NOTICE, "Slot %s %s has moved %u slots", operation, job->spec.name.text,
            slot_set_count(&job->spec.slots));
    else
        log_write(
            LOG_WARNING, "Slot %s %s has failed: %s", operation, job->spec.name.text, reason.text);
}

/* ---- Slots as text and as an array ---- */

void slot_job_append_ranges(struct buffer *out, const struct slot_set *slots)
{
    const char *space = "";
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        buffer_printf(out, "%s%u-%u", space, first, last);
        space = " ";
    }
}

void slot_job_append_command(
    struct buffer *out, const char *const *words, const struct slot_set *slots)
{
    struct buffer args = {};
    char digits[NUMBER_TEXT_MAX];
    size_t count = 2 + (slots != NULL);
    resp_write_bulk(&args, BYTES("CLUSTER"));
    resp_write_bulk(&args, BYTES("SYNCSLOTS"));
    for (; *words; words++, count++)
        resp_write_bulk(&args, bytes_of(*words));
    if (slots)
        resp_write_bulk(&args, BYTES("SLOTSRANGE"));
    for (unsigned first = 0, last; slots && slot_set_next_range(slots, &first, &last);
        first = last + 1, count += 2) {
        resp_write_bulk(&args, (struct bytes){ digits, number_format(digits, first) });
        resp_write_bulk(&args, (struct bytes){ digits, number_format(digits, last) });
    }
    resp_write_array(out, count);
    buffer_append(out, args.data, args.len);
    buffer_free(&args);
}

struct slot **slot_job_list_slots(const struct slot_set *set, size_t *count)
{
    unsigned databases = store_databases(store);
    struct slot **slots = memory_alloc((slot_set_count(set) * databases + 1) * sizeof(*slots));
    *count = 0;
    for (unsigned database = 0; database < databases; database++)
        for (unsigned first = 0, last; slot_set_next_range(set, &first, &last); first = last + 1)
            for (unsigned number = first; number <= last; number++)
                slots[(*count)++] = store_slot(store, database, number);
    return slots;
}
