#include "server/request/write_lease.h"

#include "server/request/condition.h"
#include "server/sys/clock.h"
#include <pthread.h>

/* Requests that began before the end of the lease and end within this time are fine: no replica is
 * elected so soon after it (lease.c, election.c). */
enum { GRACE_MS = 100 };

/* INT64_MAX: this node needs none (no cluster, a replica, or the cluster is down and refuses writes
 * anyway). Written under the mutex. */
static _Atomic int64_t write_lease_end = INT64_MAX;
static atomic_uint losses;

/* Keeps the condition and the end in agreement. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static bool is_over_while_down; /* guarded by the mutex */

void write_lease_set(int64_t end, bool is_down)
{
    pthread_mutex_lock(&mutex);
    int64_t now = clock_boot_ms();
    bool was_over = is_over_while_down;
    is_over_while_down = is_down && now - GRACE_MS > end;
    if (is_down)
        end = INT64_MAX;
    if ((end == INT64_MAX && now - GRACE_MS > write_lease_end) || (is_over_while_down && !was_over))
        losses++;
    write_lease_end = end;
    if (now < end && condition_all() & CONDITION_NO_LEASE)
        condition_set(CONDITION_NO_LEASE, false);
    pthread_mutex_unlock(&mutex);
}

bool write_lease_is_over(void)
{
    int64_t end = atomic_load_explicit(&write_lease_end, memory_order_relaxed);
    return end != INT64_MAX && clock_boot_ms() >= end;
}

void write_lease_check(void)
{
    if (!write_lease_is_over() || condition_all() & CONDITION_NO_LEASE)
        return;
    pthread_mutex_lock(&mutex);
    if (write_lease_is_over())
        condition_set(CONDITION_NO_LEASE, true);
    pthread_mutex_unlock(&mutex);
}

unsigned write_lease_losses(void)
{
    return atomic_load_explicit(&losses, memory_order_relaxed);
}

bool write_lease_is_broken(unsigned before)
{
    int64_t end = atomic_load_explicit(&write_lease_end, memory_order_relaxed);
    return write_lease_losses() != before || (end != INT64_MAX && clock_boot_ms() > end + GRACE_MS);
}
