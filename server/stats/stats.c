#include "server/stats/stats.h"

#include "common/memory.h"
#include "server/request/command.h"
#include "server/sys/clock.h"
#include <pthread.h>
#include <stdlib.h>

enum { RESETS_MAX = 16, SAMPLES = 16, RATES_MAX = 4 };

/* Both structs consist only of counters. */
enum {
    FIELDS = sizeof(struct executor_counters) / sizeof(uint64_t),
    COMMAND_FIELDS = sizeof(struct command_counter) / sizeof(uint64_t),
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the sums and samples */
static struct executor_counters total_at_reset;
static struct command_counter
    *commands_at_reset; /* one for each command; NULL before the first reset */

/* The counters at one time. Rates are calculated from the oldest and the newest sample. */
static struct sample {
    int64_t at_ms;
    struct executor_counters total;
    uint64_t others[RATES_MAX];
} samples[SAMPLES];
static size_t sample_count; /* since the start or the last reset */

static void (*stats_reset_functions[RESETS_MAX])(void); /* written before any thread runs */
static size_t reset_count;

static struct {
    const char *name;
    uint64_t (*read)(void);
} stats_extra_rates[RATES_MAX]; /* likewise */
static size_t stats_extra_rate_count;

/* The sums are used by one thread only, so relaxed loads and stores are enough. */
static uint64_t stats_load(const _Atomic uint64_t *counter)
{
    return atomic_load_explicit(counter, memory_order_relaxed);
}

/* Adds `count` adjacent counters to the sums, or subtracts them if sign is -1. */
static void stats_add_counters(
    _Atomic uint64_t *sums, const _Atomic uint64_t *counters, size_t count, int sign)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t value = sign < 0 ? 0 - stats_load(&counters[i]) : stats_load(&counters[i]);
        atomic_store_explicit(&sums[i], stats_load(&sums[i]) + value, memory_order_relaxed);
    }
}

static void stats_sum_total(struct executor_counters *total)
{
    memset(total, 0, sizeof(*total));
    for (unsigned i = 0; i < executor_count(); i++)
        stats_add_counters(&total->commands, &executor_at(i)->counters.commands, FIELDS, 1);
}

static void stats_sum_command(unsigned id, struct command_counter *command)
{
    memset(command, 0, sizeof(*command));
    for (unsigned i = 0; i < executor_count(); i++)
        stats_add_counters(&command->calls, &executor_at(i)->commands[id].calls, COMMAND_FIELDS, 1);
}

void stats_total(struct executor_counters *total)
{
    pthread_mutex_lock(&mutex);
    stats_sum_total(total);
    stats_add_counters(&total->commands, &total_at_reset.commands, FIELDS, -1);
    pthread_mutex_unlock(&mutex);
}

void stats_command(unsigned id, struct command_counter *command)
{
    pthread_mutex_lock(&mutex);
    stats_sum_command(id, command);
    if (commands_at_reset)
        stats_add_counters(&command->calls, &commands_at_reset[id].calls, COMMAND_FIELDS, -1);
    pthread_mutex_unlock(&mutex);
}

void stats_reset(void)
{
    pthread_mutex_lock(&mutex);
    stats_sum_total(&total_at_reset);
    if (!commands_at_reset)
        commands_at_reset = memory_alloc_zeroed(command_count(), sizeof(*commands_at_reset));
    for (unsigned id = 0; id < command_count(); id++)
        stats_sum_command(id, &commands_at_reset[id]);
    sample_count = 0;
    pthread_mutex_unlock(&mutex);
    for (size_t i = 0; i < reset_count; i++)
        stats_reset_functions[i]();
}

void stats_on_reset(void (*reset)(void))
{
    if (reset_count == RESETS_MAX)
        abort(); /* enlarge the table */
    stats_reset_functions[reset_count++] = reset;
}

atomic_uint stats_meters;

void stats_set_meter(enum stats_meter meter, bool on)
{
    if (on)
        atomic_fetch_or(&stats_meters, meter);
    else
        atomic_fetch_and(&stats_meters, ~(unsigned)meter);
}

bool stats_tick(int64_t now_monotonic_ms)
{
    pthread_mutex_lock(&mutex);
    uint64_t before = samples[(sample_count + SAMPLES - 1) % SAMPLES].total.commands;
    struct sample *sample = &samples[sample_count++ % SAMPLES];
    sample->at_ms = now_monotonic_ms;
    stats_sum_total(&sample->total);
    for (size_t i = 0; i < stats_extra_rate_count; i++)
        sample->others[i] = stats_extra_rates[i].read();
    bool any = sample->total.commands != before;
    pthread_mutex_unlock(&mutex);
    return any;
}

/* Finds the samples to compare and returns the seconds between them; 0: there are not two. The
 * mutex is held. */
static double stats_find_span(const struct sample **oldest, const struct sample **newest)
{
    if (sample_count < 2)
        return 0;
    *newest = &samples[(sample_count - 1) % SAMPLES];
    *oldest = &samples[sample_count > SAMPLES ? sample_count % SAMPLES : 0];
    int64_t ms = (*newest)->at_ms - (*oldest)->at_ms;
    return ms > 0 ? (double)ms / 1000 : 0;
}

void stats_rates(struct stats_rates *rates)
{
    const struct sample *oldest, *newest;
    *rates = (struct stats_rates){};
    pthread_mutex_lock(&mutex);
    double seconds = stats_find_span(&oldest, &newest);
    if (seconds > 0) {
        const struct executor_counters *from = &oldest->total, *to = &newest->total;
        rates->commands = (double)(to->commands - from->commands) / seconds;
        rates->bytes_in = (double)(to->bytes_in - from->bytes_in) / seconds;
        rates->bytes_out = (double)(to->bytes_out - from->bytes_out) / seconds;
        uint64_t turns = to->turns - from->turns;
        rates->turns = (double)turns / seconds;
        if (turns > 0)
            rates->turn_us =
                (double)clock_ticks_to_us(to->busy_ticks - from->busy_ticks) / (double)turns;
        uint64_t looked = to->expire_checked - from->expire_checked;
        if (looked > 0)
            rates->expire_expired =
                (double)(to->expire_expired - from->expire_expired) / (double)looked;
    }
    pthread_mutex_unlock(&mutex);
}

void stats_add_rate(const char *name, uint64_t (*read)(void))
{
    if (stats_extra_rate_count == RATES_MAX)
        abort(); /* as above */
    stats_extra_rates[stats_extra_rate_count].name = name;
    stats_extra_rates[stats_extra_rate_count++].read = read;
}

void stats_append_rates(struct buffer *out)
{
    const struct sample *oldest, *newest;
    pthread_mutex_lock(&mutex);
    double seconds = stats_find_span(&oldest, &newest);
    for (size_t i = 0; i < stats_extra_rate_count; i++) {
        double bytes = seconds > 0 ? (double)(newest->others[i] - oldest->others[i]) : 0;
        buffer_printf(out, "%s:%.2f\r\n", stats_extra_rates[i].name,
            bytes > 0 ? bytes / seconds / 1024 : 0.0);
    }
    pthread_mutex_unlock(&mutex);
}
