#include "server/sys/memory_usage.h"

#include "server/sys/clock.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
    FRESH_MS = 100,
    RECENT_MS = 5,         /* the same if the estimate is above the limit */
    NOTED_FROM = 4 * 1024, /* smaller changes of a thread are not reported */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct memory_usage last; /* under mutex */

/* What the allocator reported last, when that was, and the changes that threads have reported
 * since. */
static _Atomic int64_t told_used, told_ms = INT64_MIN / 2, noted;

static _Atomic int64_t exempted; /* any thread changes it */

#if defined(SLOTD_SANITIZE)

/* The sanitizers have an allocator of their own, which only counts bytes. gcc has no header for
 * it. */
size_t __sanitizer_get_current_allocated_bytes(void);

static void memory_usage_ask_allocator(struct memory_usage *usage)
{
    usage->used = usage->active = usage->resident = __sanitizer_get_current_allocated_bytes();
}

/* There is no per-thread count. */
static bool memory_usage_ask_thread(int64_t *balance)
{
    *balance = 0;
    return false;
}

void memory_usage_purge(void)
{
}

bool memory_usage_print(struct buffer *out)
{
    return false;
}

const char *memory_usage_allocator(void)
{
    return "sanitizer";
}

#else

#include <jemalloc/jemalloc.h>

#define ALL_ARENAS "stats.arenas.4096"
_Static_assert(MALLCTL_ARENAS_ALL == 4096, "the index that stands for all arenas");

static size_t memory_usage_ask(const char *name)
{
    size_t value = 0, size = sizeof(value);
    return mallctl(name, &value, &size, NULL, 0) == 0 ? value : 0;
}

/* The allocator counts freed memory in the thread caches as allocated. */
static void memory_usage_ask_allocator(struct memory_usage *usage)
{
    uint64_t epoch = 1;
    size_t size = sizeof(epoch);
    mallctl("epoch", &epoch, &size, &epoch, size); /* updates the statistics */
    size_t allocated = memory_usage_ask("stats.allocated");
    size_t cached = memory_usage_ask(ALL_ARENAS ".tcache_bytes");
    usage->used = allocated > cached ? allocated - cached : 0;
    usage->active = memory_usage_ask("stats.active");
    usage->resident = memory_usage_ask("stats.resident");
    usage->muzzy = memory_usage_ask(ALL_ARENAS ".pmuzzy") * memory_usage_ask("arenas.page");
}

/* Bytes that the thread has allocated since it began, minus those it has freed. */
static bool memory_usage_ask_thread(int64_t *balance)
{
    static _Thread_local uint64_t *allocated, *freed;
    size_t size = sizeof(uint64_t *);
    if (!allocated && mallctl("thread.allocatedp", &allocated, &size, NULL, 0) != 0)
        return false;
    if (!freed && mallctl("thread.deallocatedp", &freed, &size, NULL, 0) != 0)
        return false;
    *balance = (int64_t)(*allocated - *freed);
    return true;
}

void memory_usage_purge(void)
{
    char name[64];
    mallctl("thread.tcache.flush", NULL, NULL, NULL, 0);
    snprintf(name, sizeof(name), "arena.%u.purge", (unsigned)MALLCTL_ARENAS_ALL);
    mallctl(name, NULL, NULL, NULL, 0);
}

static void memory_usage_append_text(void *arg, const char *text)
{
    buffer_append_text(arg, text);
}

bool memory_usage_print(struct buffer *out)
{
    malloc_stats_print(memory_usage_append_text, out, NULL);
    return true;
}

/* The version of the loaded library, such as "5.3.0-0-g54ea...", may differ from the one at compile
 * time. */
static char allocator_name[32];

static void memory_usage_name_allocator(void)
{
    const char *version = "";
    size_t size = sizeof(version);
    mallctl("version", &version, &size, NULL, 0);
    snprintf(allocator_name, sizeof(allocator_name), "jemalloc-%.*s", (int)strcspn(version, "-"),
        version);
}

const char *memory_usage_allocator(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, memory_usage_name_allocator);
    return allocator_name;
}

#endif

/* The second number of /proc/self/statm, in pages. */
static size_t memory_usage_read_rss(void)
{
    unsigned long total = 0, resident = 0;
    FILE *file = fopen("/proc/self/statm", "re");
    if (!file)
        return 0;
    if (fscanf(file, "%lu %lu", &total, &resident) != 2)
        resident = 0;
    fclose(file);
    return resident * (size_t)sysconf(_SC_PAGESIZE);
}

/* The balance of the thread when it last reported a change. */
static _Thread_local int64_t noted_balance;

/* mutex is held. Changes that other threads have not reported yet are in the allocator's figures,
 * and will be reported once more later; each of these is small. */
static void memory_usage_refresh(int64_t now)
{
    int64_t balance;
    if (memory_usage_ask_thread(&balance))
        noted_balance = balance;
    atomic_store(&noted, 0);
    memory_usage_ask_allocator(&last);
    if (last.used > last.peak) {
        last.peak = last.used;
        last.peak_ms = clock_unix_ms();
    }
    atomic_store(&told_used, (int64_t)last.used);
    atomic_store(&told_ms, now);
}

void memory_usage_note(void)
{
    int64_t balance;
    if (!memory_usage_ask_thread(&balance))
        return;
    int64_t change = balance - noted_balance;
    if (change < NOTED_FROM && change > -NOTED_FROM)
        return;
    atomic_fetch_add_explicit(&noted, change, memory_order_relaxed);
    noted_balance = balance;
}

void memory_usage_exempt(ptrdiff_t bytes)
{
    memory_usage_note(); /* first, or other threads would count memory that has been freed */
    atomic_fetch_add_explicit(&exempted, bytes, memory_order_relaxed);
}

size_t memory_usage_exempted(void)
{
    int64_t bytes = atomic_load_explicit(&exempted, memory_order_relaxed);
    return bytes > 0 ? (size_t)bytes : 0;
}

/* With the changes that the calling thread has not reported. */
static size_t memory_usage_last_estimate(void)
{
    int64_t balance, used = atomic_load_explicit(&told_used, memory_order_relaxed) +
                            atomic_load_explicit(&noted, memory_order_relaxed);
    if (memory_usage_ask_thread(&balance))
        used += balance - noted_balance;
    return used > 0 ? (size_t)used : 0;
}

size_t memory_usage_estimate(size_t limit)
{
    memory_usage_note();
    size_t used = memory_usage_last_estimate();
    int64_t balance, age_max = used > limit ? RECENT_MS : FRESH_MS;
    if (!memory_usage_ask_thread(&balance))
        age_max = 0; /* threads report nothing, so only the allocator knows */
    int64_t now = clock_monotonic_ms();
    if (now - atomic_load_explicit(&told_ms, memory_order_relaxed) < age_max)
        return used;
    if (pthread_mutex_trylock(&mutex) == 0) {
        memory_usage_refresh(now);
        pthread_mutex_unlock(&mutex);
    }
    return memory_usage_last_estimate();
}

void memory_usage_update_peak(void)
{
    pthread_mutex_lock(&mutex);
    memory_usage_refresh(clock_monotonic_ms());
    pthread_mutex_unlock(&mutex);
}

void memory_usage_read(struct memory_usage *usage)
{
    int64_t now = clock_monotonic_ms();
    pthread_mutex_lock(&mutex);
    static int64_t rss_ms = INT64_MIN; /* under mutex */
    memory_usage_refresh(now);
    if (rss_ms == INT64_MIN || now - rss_ms >= FRESH_MS) {
        last.rss = memory_usage_read_rss();
        rss_ms = now;
    }
    *usage = last;
    pthread_mutex_unlock(&mutex);
}

size_t memory_usage_total(void)
{
    return (size_t)sysconf(_SC_PHYS_PAGES) * (size_t)sysconf(_SC_PAGESIZE);
}
