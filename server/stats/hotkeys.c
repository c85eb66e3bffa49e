/* Each executor counts in tables of its own, under a mutex that others take only to start, stop or
 * read a session. So workers don't wait for each other, and the tables are merged for a report. */
#include "server/stats/hotkeys.h"

#include "server/request/command_keys.h"
#include "server/request/info.h"
#include "server/stats/stats.h"
#include "server/sys/clock.h"
#include "server/sys/periodic.h"
#include <pthread.h>
#include <sys/resource.h>

/* What one executor has counted. CPU time is in clock ticks. */
static struct tracker {
    alignas(64) pthread_mutex_t mutex; /* guards the rest; taken after hotkeys_mutex */
    bool is_on;
    uint64_t random;
    uint64_t sums[HOTKEYS_METRICS][HOTKEYS_SCOPES];
    struct top_keys keys[HOTKEYS_METRICS];
} hotkeys_trackers[EXECUTORS_MAX];

/* Clocks of the process, in ms. */
struct hotkeys_times {
    int64_t monotonic, user, system;
};

static pthread_mutex_t hotkeys_mutex = PTHREAD_MUTEX_INITIALIZER;
/* Guarded by hotkeys_mutex. The options change only while no tracker is on, so a tracker that is on
 * reads them under its own mutex. */
static struct {
    enum { HOTKEYS_NONE, HOTKEYS_ACTIVE, HOTKEYS_STOPPED } state;
    struct hotkeys_options options;
    int64_t started_ms; /* Unix time */
    struct hotkeys_times begin, end;
} hotkeys_session;

/* ---- Counting ---- */

/* At random, because every Nth command could always be the same one of a client's loop. */
static bool hotkeys_is_sampled(struct tracker *tracker, uint64_t ratio)
{
    tracker->random =
        tracker->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (tracker->random >> 32) * ratio >> 32 == 0;
}

static void hotkeys_count_keys(
    struct tracker *tracker, const struct call *call, const uint64_t *costs)
{
    struct command_keys keys;
    command_keys_find(&keys, call->entry->command, call->argv, call->argc);
    for (int i = 0; i < keys.count; i++) {
        struct bytes name = call->argv[keys.positions[i]];
        uint64_t hash = store_hash(call->store, name);
        for (int metric = 0; metric < HOTKEYS_METRICS; metric++)
            if (hotkeys_session.options.metrics[metric])
                top_keys_add(
                    &tracker->keys[metric], hash, name, costs[metric] / (uint64_t)keys.count);
    }
    command_keys_free(&keys);
}

static void hotkeys_count(struct tracker *tracker, const struct call *call, const uint64_t *costs)
{
    const struct hotkeys_options *options = &hotkeys_session.options;
    bool is_selected = !options->has_slots ||
                       slot_set_has(&options->slots, store_slot_number(call->store, call->slot));
    bool is_sampled = is_selected && hotkeys_is_sampled(tracker, (uint64_t)options->ratio);
    for (int metric = 0; metric < HOTKEYS_METRICS; metric++) {
        tracker->sums[metric][HOTKEYS_ALL] += costs[metric];
        tracker->sums[metric][HOTKEYS_SELECTED] += is_selected ? costs[metric] : 0;
        tracker->sums[metric][HOTKEYS_SAMPLED] += is_sampled ? costs[metric] : 0;
    }
    if (is_sampled)
        hotkeys_count_keys(tracker, call, costs);
}

void hotkeys_note(const struct call *call, uint64_t ticks, size_t reply_bytes)
{
    if (!call->slot || call->in_script)
        return;
    const uint64_t costs[HOTKEYS_METRICS] = { [HOTKEYS_CPU] = ticks,
        [HOTKEYS_NET] = call_request_size(call) + reply_bytes };
    struct tracker *tracker = &hotkeys_trackers[call->executor->index];
    pthread_mutex_lock(&tracker->mutex);
    if (tracker->is_on)
        hotkeys_count(tracker, call, costs);
    pthread_mutex_unlock(&tracker->mutex);
}

/* ---- The session ---- */

static struct hotkeys_times hotkeys_read_clocks(void)
{
    struct rusage usage = {};
    getrusage(RUSAGE_SELF, &usage);
    return (struct hotkeys_times){ clock_monotonic_ms(),
        (int64_t)usage.ru_utime.tv_sec * 1000 + usage.ru_utime.tv_usec / 1000,
        (int64_t)usage.ru_stime.tv_sec * 1000 + usage.ru_stime.tv_usec / 1000 };
}

/* hotkeys_mutex is held, as for the next function. */
static void hotkeys_switch_trackers(bool on, bool clears)
{
    stats_set_meter(METER_HOTKEYS, on);
    for (struct tracker *tracker = hotkeys_trackers; tracker < hotkeys_trackers + EXECUTORS_MAX;
        tracker++) {
        pthread_mutex_lock(&tracker->mutex);
        tracker->is_on = on;
        for (int metric = 0; clears && metric < HOTKEYS_METRICS; metric++) {
            memset(tracker->sums[metric], 0, sizeof(tracker->sums[metric]));
            top_keys_clear(&tracker->keys[metric]);
        }
        pthread_mutex_unlock(&tracker->mutex);
    }
}

static void hotkeys_end_session(void)
{
    hotkeys_switch_trackers(false, false);
    hotkeys_session.state = HOTKEYS_STOPPED;
    hotkeys_session.end = hotkeys_read_clocks();
}

/* Takes hotkeys_mutex, and ends a session whose time is over. Returns whether one is active. */
static bool hotkeys_lock(void)
{
    pthread_mutex_lock(&hotkeys_mutex);
    int64_t limit_ms = hotkeys_session.options.seconds * 1000;
    if (hotkeys_session.state == HOTKEYS_ACTIVE && limit_ms > 0 &&
        clock_monotonic_ms() - hotkeys_session.begin.monotonic >= limit_ms)
        hotkeys_end_session();
    return hotkeys_session.state == HOTKEYS_ACTIVE;
}

bool hotkeys_start(const struct hotkeys_options *options)
{
    bool is_active = hotkeys_lock();
    if (!is_active) {
        hotkeys_session.state = HOTKEYS_ACTIVE;
        hotkeys_session.options = *options;
        hotkeys_session.started_ms = clock_unix_ms();
        hotkeys_session.begin = hotkeys_read_clocks();
        hotkeys_switch_trackers(true, true);
    }
    pthread_mutex_unlock(&hotkeys_mutex);
    return !is_active;
}

bool hotkeys_stop(void)
{
    bool is_active = hotkeys_lock();
    if (is_active)
        hotkeys_end_session();
    pthread_mutex_unlock(&hotkeys_mutex);
    return is_active;
}

bool hotkeys_reset(void)
{
    bool is_active = hotkeys_lock();
    if (!is_active) {
        hotkeys_session.state = HOTKEYS_NONE;
        hotkeys_switch_trackers(false, true);
    }
    pthread_mutex_unlock(&hotkeys_mutex);
    return !is_active;
}

bool hotkeys_is_active(void)
{
    bool is_active = hotkeys_lock();
    pthread_mutex_unlock(&hotkeys_mutex);
    return is_active;
}

/* ---- Reports ---- */

static void hotkeys_collect(struct hotkeys_report *report, struct tracker *tracker)
{
    pthread_mutex_lock(&tracker->mutex);
    for (int metric = 0; metric < HOTKEYS_METRICS; metric++) {
        for (int scope = 0; scope < HOTKEYS_SCOPES; scope++)
            report->sums[metric][scope] += tracker->sums[metric][scope];
        top_keys_collect(&report->keys[metric], &tracker->keys[metric]);
    }
    pthread_mutex_unlock(&tracker->mutex);
}

bool hotkeys_get(struct hotkeys_report *report)
{
    *report = (struct hotkeys_report){ .is_active = hotkeys_lock() };
    if (hotkeys_session.state == HOTKEYS_NONE) {
        pthread_mutex_unlock(&hotkeys_mutex);
        return false;
    }
    for (unsigned i = 0; i < executor_count(); i++)
        hotkeys_collect(report, &hotkeys_trackers[i]);
    struct hotkeys_times end = report->is_active ? hotkeys_read_clocks() : hotkeys_session.end;
    report->options = hotkeys_session.options;
    report->started_ms = hotkeys_session.started_ms;
    report->duration_ms = end.monotonic - hotkeys_session.begin.monotonic;
    report->user_ms = end.user - hotkeys_session.begin.user;
    report->system_ms = end.system - hotkeys_session.begin.system;
    pthread_mutex_unlock(&hotkeys_mutex);
    for (int metric = 0; metric < HOTKEYS_METRICS; metric++)
        top_keys_rank(&report->keys[metric], (size_t)report->options.count);
    for (int scope = 0; scope < HOTKEYS_SCOPES; scope++)
        report->sums[HOTKEYS_CPU][scope] = clock_ticks_to_us(report->sums[HOTKEYS_CPU][scope]);
    struct top_keys_list *by_time = &report->keys[HOTKEYS_CPU];
    for (size_t i = 0; i < by_time->count; i++)
        by_time->items[i].sum = clock_ticks_to_us(by_time->items[i].sum);
    return true;
}

static void hotkeys_append_info(struct buffer *out)
{
    bool is_active = hotkeys_lock();
    if (hotkeys_session.state != HOTKEYS_NONE)
        buffer_printf(out, "hotkeys-tracking-active:%d\r\n", is_active);
    pthread_mutex_unlock(&hotkeys_mutex);
}

/* Ends a session on time even if no client queries it. */
static void hotkeys_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    if (stats_meters_on() & METER_HOTKEYS)
        hotkeys_is_active();
}

void hotkeys_init(void)
{
    for (unsigned i = 0; i < EXECUTORS_MAX; i++) {
        pthread_mutex_init(&hotkeys_trackers[i].mutex, NULL);
        hotkeys_trackers[i].random = clock_ticks() + i;
    }
    periodic_add(hotkeys_tick, false);
    info_register("hotkeys", hotkeys_append_info);
}
