#include "server/sys/thread_pool.h"

#include "common/memory.h"
#include "server/sys/clock.h"
#include "server/sys/thread.h"
#include <pthread.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

struct job {
    struct job *next;
    int64_t due; /* monotonic ms */
    void (*fn)(void *arg);
    void *arg;
};

struct pool {
    pthread_mutex_t mutex; /* guards the rest */
    pthread_cond_t changed;
    bool ready;        /* `changed` has been initialized */
    struct job *first; /* the waiting jobs, ordered by `due` */
    int threads, idle;
};

static struct pool local_pool = { .mutex = PTHREAD_MUTEX_INITIALIZER },
                   remote_pool = { .mutex = PTHREAD_MUTEX_INITIALIZER };

/* Waits until a job may be due. The mutex is held. */
static void thread_pool_wait_for_job(struct pool *pool)
{
    pool->idle++;
    if (pool->first) {
        int64_t due = pool->first->due;
        struct timespec until = { due / 1000, due % 1000 * 1000000 };
        pthread_cond_timedwait(&pool->changed, &pool->mutex, &until);
    } else {
        pthread_cond_wait(&pool->changed, &pool->mutex);
    }
    pool->idle--;
}

static void *thread_pool_work(void *arg)
{
    struct pool *pool = arg;
    thread_enter("background", THREAD_BACKGROUND);
    pthread_mutex_lock(&pool->mutex);
    for (;;) {
        while (!pool->first || pool->first->due > clock_monotonic_ms())
            thread_pool_wait_for_job(pool);
        struct job *job = pool->first;
        pool->first = job->next;
        pthread_mutex_unlock(&pool->mutex);
        job->fn(job->arg);
        free(job);
        pthread_mutex_lock(&pool->mutex);
    }
    return NULL;
}

/* The mutex is held. */
static void thread_pool_start_thread(struct pool *pool)
{
    if (!pool->ready) {
        pthread_condattr_t attributes;
        pthread_condattr_init(&attributes);
        pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
        pthread_cond_init(&pool->changed, &attributes);
        pthread_condattr_destroy(&attributes);
        pool->ready = true;
    }
    pthread_t thread;
    if (pthread_create(&thread, NULL, thread_pool_work, pool) == 0) {
        pthread_detach(thread);
        pool->threads++;
    } else if (pool->threads == 0) {
        memory_exhausted(0); /* the job would never run */
    }
}

/* Whether there are more jobs than idle threads, and another thread may be started. The mutex is
 * held. */
static bool thread_pool_needs_thread(const struct pool *pool)
{
    int jobs = 0;
    for (const struct job *job = pool->first; job && jobs <= pool->idle; job = job->next)
        jobs++;
    return jobs > pool->idle && pool->threads < BACKGROUND_THREADS_MAX;
}

static void thread_pool_add(struct pool *pool, int after_ms, void (*fn)(void *arg), void *arg)
{
    struct job *job = memory_alloc(sizeof(*job));
    *job = (struct job){ .due = clock_monotonic_ms() + after_ms, .fn = fn, .arg = arg };
    pthread_mutex_lock(&pool->mutex);
    struct job **at = &pool->first;
    while (*at && (*at)->due <= job->due)
        at = &(*at)->next;
    job->next = *at;
    *at = job;
    if (thread_pool_needs_thread(pool))
        thread_pool_start_thread(pool);
    pthread_cond_signal(&pool->changed);
    pthread_mutex_unlock(&pool->mutex);
}

void thread_pool_run(int after_ms, void (*fn)(void *arg), void *arg)
{
    thread_pool_add(&local_pool, after_ms, fn, arg);
}

void thread_pool_run_remote(void (*fn)(void *arg), void *arg)
{
    thread_pool_add(&remote_pool, 0, fn, arg);
}

static bool thread_pool_is_at_rest(struct pool *pool)
{
    pthread_mutex_lock(&pool->mutex);
    bool rests =
        pool->idle == pool->threads && (!pool->first || pool->first->due > clock_monotonic_ms());
    pthread_mutex_unlock(&pool->mutex);
    return rests;
}

void thread_pool_finish(void)
{
    while (!thread_pool_is_at_rest(&remote_pool) || !thread_pool_is_at_rest(&local_pool))
        usleep(1000);
}
