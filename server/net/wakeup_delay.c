/* The kernel reports how long a thread ran, and how long it waited for a processor. There are two
 * reasons for a delay. A worker that has a processor almost to itself and uses most of it sleeps
 * about as long as a network card gathers packets before an interrupt. If threads compete for
 * processors, workers slow each other and their clients down when they wake, so they sleep longer.
 *
 * There is no delay if clients send so rarely that nothing would arrive in that time, or if there
 * are few connections: all of them may be waiting for this worker. */
#include "server/net/wakeup_delay.h"

#include "server/sys/clock.h"
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum {
    MANY_CONNECTIONS = 16,
    READS_MIN = 3, /* expected during the longest sleep */
    TIMER_SLACK_NS = 1000,
};

/* A reason for a delay. It applies from the first percentage on, until the value falls below the
 * second one. */
struct cause {
    unsigned from, until;
    size_t enough;
    int64_t sleep_max_ns;
};

/* The worker needs this share of a processor's time. */
static const struct cause busy = { 60, 40, 6, 200000 };
/* The worker waits for a processor for this share of the time that it runs. */
static const struct cause crowded = { 20, 10, 14, 400000 };

/* A worker that uses less of a processor than this has no reason for a delay, however long it
 * waits. */
enum { IDLE_PERCENT = 10 };

/* Source: Linux, Documentation/scheduler/sched-stats.rst. */
static struct wakeup_delay_times wakeup_delay_read_times(struct wakeup_delay *delay)
{
    if (delay->schedstat == 0)
        delay->schedstat = open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
    char text[96];
    ssize_t len = pread(delay->schedstat, text, sizeof(text) - 1, 0);
    text[len > 0 ? len : 0] = '\0';
    struct wakeup_delay_times times = { .now_ns = clock_monotonic_us() * 1000 };
    if (sscanf(text, "%" SCNu64 " %" SCNu64, &times.ran_ns, &times.waited_ns) != 2)
        times.ran_ns = times.waited_ns = 0;
    return times;
}

/* Changes the scheduling policy, unless an administrator has set another one. */
static void wakeup_delay_set_policy(int from, int to)
{
    if (sched_getscheduler(0) == from)
        sched_setscheduler(0, to, &(struct sched_param){});
}

static bool wakeup_delay_applies(
    const struct cause *cause, bool already, uint64_t part, uint64_t whole)
{
    return part * 100 >= whole * (already ? cause->until : cause->from);
}

/* The reason for a delay, or NULL. already: there is a delay now. */
static const struct cause *wakeup_delay_find_cause(
    bool already, uint64_t passed_ns, uint64_t ran_ns, uint64_t waited_ns)
{
    if (ran_ns * 100 >= passed_ns * IDLE_PERCENT &&
        wakeup_delay_applies(&crowded, already, waited_ns, ran_ns))
        return &crowded;
    return wakeup_delay_applies(&busy, already, ran_ns + waited_ns, passed_ns) ? &busy : NULL;
}

void wakeup_delay_tick(struct wakeup_delay *delay, size_t connections, uint64_t reads)
{
    if (connections < MANY_CONNECTIONS && delay->sleep_ns == 0)
        return; /* there is no delay, so the times don't matter */
    struct wakeup_delay_times times = wakeup_delay_read_times(delay);
    wakeup_delay_update(delay, &times, connections, reads);
}

void wakeup_delay_update(struct wakeup_delay *delay, const struct wakeup_delay_times *times,
    size_t connections, uint64_t reads)
{
    const struct wakeup_delay_times *last = &delay->last;
    int64_t passed = times->now_ns - last->now_ns + 1;
    int64_t came = (int64_t)(reads - delay->reads);
    bool was_delayed = delay->sleep_ns > 0;
    const struct cause *cause = wakeup_delay_find_cause(was_delayed, (uint64_t)passed,
        times->ran_ns - last->ran_ns, times->waited_ns - last->waited_ns);
    delay->last = *times;
    delay->reads = reads;

    delay->sleep_ns = 0;
    if (cause && connections >= MANY_CONNECTIONS &&
        came * cause->sleep_max_ns >= passed * READS_MIN) {
        /* While this worker waits, only the other half of the clients can send something. */
        delay->enough = connections / 2 < cause->enough ? connections / 2 : cause->enough;
        int64_t sleep = passed * (int64_t)delay->enough / came;
        delay->sleep_ns = sleep < cause->sleep_max_ns ? sleep : cause->sleep_max_ns;
    }
    bool delayed = delay->sleep_ns > 0;
    if (delayed == was_delayed)
        return;
    wakeup_delay_set_policy(
        delayed ? SCHED_OTHER : SCHED_BATCH, delayed ? SCHED_BATCH : SCHED_OTHER);
    prctl(PR_SET_TIMERSLACK, delayed ? TIMER_SLACK_NS : 0); /* 0: the default */
}

void wakeup_delay_sleep(const struct wakeup_delay *delay, size_t found)
{
    if (delay->sleep_ns > 0 && found > 0 && found < delay->enough)
        nanosleep(&(struct timespec){ 0, delay->sleep_ns }, NULL);
}
