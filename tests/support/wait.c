#include "tests/support/wait.h"
#include "tests/support/choice.h"
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

/* A condition usually asks a server or starts a program, which costs CPU time. So a pause is
 * several times as long as the evaluation of the condition before it, and grows with the time that
 * has been waited so far. */
enum { SHORTEST_PAUSE_MS = 10, LONGEST_PAUSE_MS = 100, PAUSE_FACTOR = 4 };
enum { LONGEST_BACKOFF_MS = 250, BACKOFF_DIVISOR = 16 };
static thread_local int64_t evaluation_start;

enum { DEFAULT_LIMIT_S = 60, LOAD_INTERVAL_MS = 100 };
/* So that a test can still say what it waited for: tests/tool/run-tests kills it after 900 s. */
enum { LONGEST_WAIT_MS = 300000 };

int64_t now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

int64_t now_ms(void)
{
    return now_us() / 1000;
}

double test_slowness(void)
{
    const char *text = getenv("TEST_SLOWNESS");
    double factor = text != NULL ? atof(text) : 1;
    return factor > 1 ? factor : 1;
}

/* How many processes are runnable per core: now, or on average in the last minute. */
static double machine_load(void)
{
    double last_minute = 0;
    int running = 0;
    FILE *file = fopen("/proc/loadavg", "r");
    if (file == NULL || fscanf(file, "%lf %*f %*f %d", &last_minute, &running) != 2)
        last_minute = 0;
    if (file != NULL)
        fclose(file);
    return (running > last_minute ? running : last_minute) / (double)sysconf(_SC_NPROCESSORS_ONLN);
}

/* How much longer everything may take than a release build takes on a machine without load. */
static double time_factor(void)
{
    /* Reading the load costs more than a request to a server. */
    static thread_local double load;
    static thread_local int64_t next_reading;
    if (now_ms() >= next_reading) {
        load = machine_load();
        next_reading = now_ms() + LOAD_INTERVAL_MS;
    }
    return test_slowness() * (load > 1 ? load : 1);
}

int64_t wait_limit(int limit_ms)
{
    double limit = limit_ms * (limit_ms < 1000 ? test_slowness() : time_factor());
    return (int64_t)(limit < LONGEST_WAIT_MS ? limit : LONGEST_WAIT_MS);
}

/* This limit only ends tests that hang, so it leaves room for a load that grows during the test. */
double test_time_limit(double seconds)
{
    return (seconds > 0 ? seconds : DEFAULT_LIMIT_S) * 2 * time_factor();
}

int test_amount(int full, int least)
{
    int amount =
        (int)((choice_is_shortened() ? full / 4 : full) / (test_slowness() * test_slowness()));
    return amount > least ? amount : least;
}

int64_t wait_deadline(int limit_ms)
{
    evaluation_start = now_ms();
    return evaluation_start + wait_limit(limit_ms);
}

bool wait_pause(int64_t deadline)
{
    return wait_backoff(deadline, now_ms());
}

bool wait_backoff(int64_t deadline, int64_t since)
{
    int64_t now = now_ms(), left = deadline - now, pause = (now - evaluation_start) * PAUSE_FACTOR;
    if (left <= 0)
        return false;
    pause = pause < SHORTEST_PAUSE_MS  ? SHORTEST_PAUSE_MS
            : pause > LONGEST_PAUSE_MS ? LONGEST_PAUSE_MS
                                       : pause;
    int64_t backoff = (now - since) / BACKOFF_DIVISOR;
    backoff = backoff < LONGEST_BACKOFF_MS ? backoff : LONGEST_BACKOFF_MS;
    pause = pause > backoff ? pause : backoff;
    pause = pause < left ? pause : left;
    nanosleep(&(struct timespec){ .tv_nsec = pause * 1000000 }, NULL);
    evaluation_start = now_ms();
    return true;
}
