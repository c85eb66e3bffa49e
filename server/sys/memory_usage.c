/* The estimate is the allocator's last figure plus the changes that threads have reported since.
 *
 * A thread in a turn reports only between commands, so its temporary memory never gets into the
 * estimate that way. But the allocator's figure includes it. So whoever asks the allocator also
 * reads the counters of the threads that are in a turn, and subtracts what they have not reported.
 *
 * The exception is a turn that hands values to another thread to be freed. It reports first, or the
 * estimate would fall by memory that it has never included. */
#include "server/sys/memory_usage.h"

#include "common/memory.h"
#include "server/sys/clock.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

enum {
    FRESH_MS = 100,
    RECENT_MS = 5,         /* the same if the estimate is above the limit */
    OLD_MS = 1000,         /* see memory_usage_watch_peak */
    NOTED_FROM = 4 * 1024, /* smaller changes of a thread are not reported */
    INEXACT_FROM =
        64 * 1024, /* a figure that may be this much too low is good for RECENT_MS only */
};

/* Of one thread, which alone writes it, except where noted. Amounts are in bytes. */
struct memory_thread {
    uint64_t *allocated, *freed; /* the allocator's counters; their difference is the balance */
    _Atomic size_t *requested;   /* the thread's memory_requested; NULL: it is not in `threads` */
    _Atomic int64_t reported;    /* the part of the balance that is in the estimate */
    _Atomic uint64_t turns;      /* beginnings and ends so far: odd within a turn */
    unsigned depth;              /* of nested turns */
    struct memory_thread *next;  /* under mutex */
    struct {
        uint64_t turns, allocated;
        int64_t unreported;
    } before; /* the allocator was asked; under mutex */
};

static thread_local struct memory_thread self;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct memory_usage last;      /* under mutex */
static struct memory_thread *threads; /* the living ones that have begun a turn; under mutex */

/* Any thread changes these. */
static _Atomic int64_t estimate, exempted;
/* When the allocator was last asked (monotonic), and for how long its figure is good. Written under
 * mutex. */
static _Atomic int64_t told_ms = INT64_MIN / 2, good_for_ms;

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
static_assert(MALLCTL_ARENAS_ALL == 4096, "the mallctl names assume this value");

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
    size_t size = sizeof(uint64_t *);
    if (!self.allocated && mallctl("thread.allocatedp", &self.allocated, &size, NULL, 0) != 0)
        return false;
    if (!self.freed && mallctl("thread.deallocatedp", &self.freed, &size, NULL, 0) != 0)
        return false;
    *balance = (int64_t)(*self.allocated - *self.freed);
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

size_t memory_usage_swapped(void)
{
    char line[128];
    unsigned long kb = 0;
    FILE *file = fopen("/proc/self/status", "re");
    if (!file)
        return 0;
    while (fgets(line, sizeof(line), file) && sscanf(line, "VmSwap: %lu", &kb) != 1)
        ;
    fclose(file);
    return kb * 1024;
}

/* ---- The calling thread ---- */

static int64_t memory_usage_unreported(void)
{
    int64_t balance;
    if (!memory_usage_ask_thread(&balance))
        return 0;
    return balance - atomic_load_explicit(&self.reported, memory_order_relaxed);
}

static void memory_usage_add_reported(int64_t change)
{
    int64_t reported = atomic_load_explicit(&self.reported, memory_order_relaxed);
    atomic_store_explicit(&self.reported, reported + change, memory_order_release);
}

/* In this order, a concurrent refresh can miss the change, but not count it twice. */
static void memory_usage_report(int64_t change)
{
    atomic_fetch_add(&estimate, change);
    memory_usage_add_reported(change);
}

void memory_usage_note(void)
{
    int64_t change = memory_usage_unreported();
    if (change >= NOTED_FROM || change <= -NOTED_FROM)
        memory_usage_report(change);
}

/* Within a turn, only the exempted bytes are reported: the rest may be temporary, too. The estimate
 * never includes them while `exempted` doesn't. */
void memory_usage_exempt(ptrdiff_t bytes)
{
    if (bytes > 0)
        atomic_fetch_add(&exempted, bytes);
    if (self.depth == 0)
        memory_usage_note();
    else if (bytes != 0)
        memory_usage_report(bytes);
    if (bytes < 0)
        atomic_fetch_add(&exempted, bytes);
}

void memory_usage_exempt_old(size_t bytes)
{
    atomic_fetch_add(&exempted, (int64_t)bytes);
}

size_t memory_usage_exempted(void)
{
    int64_t bytes = atomic_load(&exempted);
    return bytes > 0 ? (size_t)bytes : 0;
}

/* ---- Turns ---- */

static pthread_key_t leaving; /* for its destructor */

static void memory_usage_remove_thread(void *thread)
{
    pthread_mutex_lock(&mutex);
    struct memory_thread **link = &threads;
    while (*link != thread)
        link = &(*link)->next;
    *link = (*link)->next;
    pthread_mutex_unlock(&mutex);
}

static void memory_usage_create_key(void)
{
    if (pthread_key_create(&leaving, memory_usage_remove_thread) != 0)
        memory_exhausted(sizeof(leaving));
}

static void memory_usage_add_thread(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, memory_usage_create_key);
    if (pthread_setspecific(leaving, &self) != 0)
        memory_exhausted(sizeof(self));
    pthread_mutex_lock(&mutex);
    self.requested = &memory_requested;
    self.next = threads;
    threads = &self;
    pthread_mutex_unlock(&mutex);
}

/* At the beginning and at the end of a turn. */
static void memory_usage_count_turn(void)
{
    memory_usage_note();
    uint64_t turns = atomic_load_explicit(&self.turns, memory_order_relaxed);
    atomic_store_explicit(&self.turns, turns + 1, memory_order_release);
}

void memory_usage_begin_turn(void)
{
    int64_t balance;
    if (!memory_usage_ask_thread(&balance) || self.depth++ > 0)
        return;
    if (!self.requested)
        memory_usage_add_thread();
    memory_usage_count_turn();
}

void memory_usage_end_turn(void)
{
    if (self.depth > 0 && --self.depth == 0)
        memory_usage_count_turn();
}

/* ---- Asking the allocator. mutex is held. ---- */

static void memory_usage_look_before(struct memory_thread *thread)
{
    thread->before.turns = atomic_load(&thread->turns);
    thread->before.allocated = __atomic_load_n(thread->allocated, __ATOMIC_SEQ_CST);
    uint64_t freed = __atomic_load_n(thread->freed, __ATOMIC_SEQ_CST);
    thread->before.unreported =
        (int64_t)(thread->before.allocated - freed) - atomic_load(&thread->reported);
}

/* The most that the thread can have held unreported in a turn at any time since
 * memory_usage_look_before. What it has freed is not subtracted, as the allocator's figure may
 * still include that. */
static int64_t memory_usage_look_after(const struct memory_thread *thread, bool *is_inexact)
{
    if (thread->before.turns % 2 == 0 && atomic_load(&thread->turns) == thread->before.turns)
        return 0;
    size_t requested = atomic_load(thread->requested);
    uint64_t since = __atomic_load_n(thread->allocated, __ATOMIC_SEQ_CST) -
                     thread->before.allocated + memory_usage_of_allocation(requested);
    *is_inexact |= llabs(thread->before.unreported) + (int64_t)since >= INEXACT_FROM;
    return MAX(thread->before.unreported, 0) + (int64_t)since;
}

/* Changes that threads outside a turn have not reported yet are in the allocator's figure, and may
 * be reported once more later; each of these is small. */
static void memory_usage_refresh(int64_t now)
{
    int64_t withheld = memory_usage_unreported();
    if (self.depth == 0 || withheld < 0) {
        memory_usage_add_reported(withheld);
        withheld = 0;
    }
    for (struct memory_thread *thread = threads; thread; thread = thread->next)
        memory_usage_look_before(thread);
    int64_t replaced = atomic_load(&estimate); /* later reports stay in the estimate */
    memory_usage_ask_allocator(&last);
    bool is_inexact = false;
    for (struct memory_thread *thread = threads; thread; thread = thread->next)
        withheld += thread != &self ? memory_usage_look_after(thread, &is_inexact) : 0;
    atomic_fetch_add(&estimate, (int64_t)last.used - withheld - replaced);
    atomic_store(&good_for_ms, is_inexact ? RECENT_MS : FRESH_MS);
    atomic_store(&told_ms, now);
    if (last.used > last.peak) {
        last.peak = last.used;
        last.peak_ms = clock_unix_ms();
    }
}

/* ---- Figures ---- */

/* With the changes that the calling thread has not reported. */
static size_t memory_usage_last_estimate(void)
{
    int64_t used = atomic_load(&estimate) + memory_usage_unreported();
    return used > 0 ? (size_t)used : 0;
}

size_t memory_usage_estimate(size_t limit)
{
    memory_usage_note();
    size_t used = memory_usage_last_estimate();
    int64_t balance, age_max = used > limit ? RECENT_MS : atomic_load(&good_for_ms);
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

void memory_usage_watch_peak(void)
{
    int64_t now = clock_monotonic_ms();
    pthread_mutex_lock(&mutex);
    if (atomic_load(&estimate) > (int64_t)last.peak || now - atomic_load(&told_ms) >= OLD_MS)
        memory_usage_refresh(now);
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
