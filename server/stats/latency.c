/* Histograms of the run times of each command.
 *
 * Each executor writes its own histograms; readers add them up. A reset cannot clear histograms
 * that other threads write, so it stores the current sums, which are then subtracted from all later
 * ones. */
#include "server/stats/latency.h"

#include "server/config/config.h"
#include "server/stats/histogram.h"
#include "server/stats/stats.h"
#include "server/sys/clock.h"
#include "server/sys/latency_events.h"

#include "common/memory.h"
#include <pthread.h>
#include <stdlib.h>

_Atomic uint64_t latency_threshold = UINT64_MAX;
atomic_bool latency_tracking;

/* Nanoseconds in 2^20 clock ticks; written once by latency_init. */
static uint64_t ns_of_ticks;

/* For each executor an array with one entry for each command, filled by the executor's thread. */
struct command_histogram {
    struct histogram *_Atomic histogram;
};
static struct command_histogram *_Atomic histograms[EXECUTORS_MAX];

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct histogram_sum *
    *sums_at_reset; /* by command; guarded by mutex; NULL before the first reset */

/* ---- Histograms ---- */

void latency_track(const struct call *call, uint64_t ticks)
{
    unsigned index = call->executor->index;
    struct command_histogram *mine = atomic_load_explicit(&histograms[index], memory_order_relaxed);
    if (__builtin_expect(!mine, 0)) {
        mine = memory_alloc_zeroed(command_count(), sizeof(*mine));
        atomic_store_explicit(&histograms[index], mine, memory_order_release);
    }
    struct command_histogram *entry = &mine[call->entry->id];
    struct histogram *histogram = atomic_load_explicit(&entry->histogram, memory_order_relaxed);
    if (__builtin_expect(!histogram, 0)) {
        histogram = memory_alloc_zeroed(1, sizeof(*histogram));
        atomic_store_explicit(&entry->histogram, histogram, memory_order_release);
    }
    uint64_t ns = (uint64_t)((unsigned __int128)ticks * ns_of_ticks >> 20);
    histogram_add(histogram, ns);
}

/* Adds up the histograms of one command since the start. False: it has never run. */
static bool latency_sum_histograms(unsigned id, struct histogram_sum *sum)
{
    bool ran = false;
    for (unsigned i = 0; i < executor_count(); i++) {
        const struct command_histogram *theirs =
            atomic_load_explicit(&histograms[i], memory_order_acquire);
        const struct histogram *histogram =
            theirs ? atomic_load_explicit(&theirs[id].histogram, memory_order_acquire) : NULL;
        if (!histogram)
            continue;
        if (!ran)
            memset(sum, 0, sizeof(*sum));
        ran = true;
        histogram_sum_add(sum, histogram);
    }
    return ran;
}

bool latency_histogram(unsigned id, struct histogram_sum *sum)
{
    pthread_mutex_lock(&mutex); /* so that no reset happens between the two sums */
    bool ran = latency_sum_histograms(id, sum);
    if (ran && sums_at_reset && sums_at_reset[id])
        histogram_sum_subtract(sum, sums_at_reset[id]);
    pthread_mutex_unlock(&mutex);
    return ran && sum->total > 0;
}

static void latency_reset_histograms(void)
{
    pthread_mutex_lock(&mutex);
    if (!sums_at_reset)
        sums_at_reset = memory_alloc_zeroed(command_count(), sizeof(struct histogram_sum *));
    struct histogram_sum *sum = memory_alloc(sizeof(*sum));
    for (unsigned id = 0; id < command_count(); id++) {
        if (!latency_sum_histograms(id, sum))
            continue;
        if (!sums_at_reset[id])
            sums_at_reset[id] = memory_alloc(sizeof(*sum));
        *sums_at_reset[id] = *sum;
    }
    free(sum);
    pthread_mutex_unlock(&mutex);
}

void latency_note_slow(const struct call *call, uint64_t ticks)
{
    bool fast = call->entry->command->flags & CMD_FAST;
    latency_event_add(
        fast ? "fast-command" : "command", (int64_t)(clock_ticks_to_us(ticks) / 1000));
}

/* Appends the percentiles that latency-tracking-info-percentiles lists. */
static void latency_append_percentiles(
    struct buffer *out, const struct histogram_sum *sum, const char *percentiles)
{
    bool first = true;
    while (*percentiles) {
        char *end;
        double percentile = strtod(percentiles, &end);
        buffer_printf(out, "%sp%.9g=%.3f", first ? "" : ",", percentile,
            (double)histogram_sum_percentile(sum, percentile) / 1000);
        first = false;
        percentiles = end + strspn(end, " ");
    }
}

void latency_append_info(struct buffer *out)
{
    char *percentiles = config_text(CONFIG_LATENCY_TRACKING_INFO_PERCENTILES);
    struct histogram_sum *sum = memory_alloc(sizeof(*sum));
    for (unsigned id = 0; percentiles[0] && id < command_count(); id++) {
        if (!latency_histogram(id, sum))
            continue;
        buffer_printf(out, "latency_percentiles_usec_%s:", command_by_id(id)->name);
        latency_append_percentiles(out, sum, percentiles);
        buffer_append_text(out, "\r\n");
    }
    free(sum);
    free(percentiles);
}

/* ---- Configuration ---- */

static bool latency_apply_config(enum config_id id, struct error *error)
{
    int64_t ms = config_number(CONFIG_LATENCY_MONITOR_THRESHOLD);
    uint64_t us = ms > 0 && ms < INT64_MAX / 1000 ? (uint64_t)ms * 1000 : UINT64_MAX;
    atomic_store(&latency_threshold, us == UINT64_MAX ? us : clock_us_to_ticks(us));
    atomic_store(&latency_tracking, config_is(CONFIG_LATENCY_TRACKING));
    return true;
}

void latency_init(void)
{
    ns_of_ticks = (uint64_t)(1048576e9 / (double)clock_us_to_ticks(1000000));
    config_on_change(CONFIG_LATENCY_MONITOR_THRESHOLD, latency_apply_config);
    config_on_change(CONFIG_LATENCY_TRACKING, latency_apply_config);
    stats_on_reset(latency_reset_histograms);
    latency_apply_config(CONFIG_LATENCY_TRACKING, NULL);
}
