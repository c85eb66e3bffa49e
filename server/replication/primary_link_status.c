#include "server/replication/primary_link_status.h"

#include "server/replication/role.h"
#include "server/sys/clock.h"
#include <pthread.h>
#include <stdio.h>

/* Guarded by mutex. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static uint64_t current_generation; /* of the target that the status is about */
static struct primary_link_status current;
static bool given_up;

static _Atomic uint64_t bytes_received;
static _Atomic bool is_behind, is_held_up;
static _Atomic int64_t unapplied, last_write;

struct primary_link_status primary_link_status(void)
{
    pthread_mutex_lock(&mutex);
    struct primary_link_status copy = current;
    pthread_mutex_unlock(&mutex);
    return copy;
}

bool primary_link_is_up(void)
{
    return primary_link_status().state == REPLICATION_CONNECTED;
}

bool primary_link_has_given_up(void)
{
    pthread_mutex_lock(&mutex);
    bool copy = given_up;
    pthread_mutex_unlock(&mutex);
    return copy;
}

uint64_t primary_link_bytes_received(void)
{
    return atomic_load_explicit(&bytes_received, memory_order_relaxed);
}

void primary_link_reset_stats(void)
{
    atomic_store(&bytes_received, 0);
}

bool primary_link_is_behind(void)
{
    return atomic_load_explicit(&is_behind, memory_order_relaxed);
}

bool primary_link_is_held_up(void)
{
    return atomic_load(&is_held_up);
}

int64_t primary_link_unapplied(void)
{
    return atomic_load_explicit(&unapplied, memory_order_relaxed);
}

int64_t primary_link_last_write(void)
{
    return atomic_load_explicit(&last_write, memory_order_relaxed);
}

void primary_link_set_last_write(int64_t offset)
{
    atomic_store_explicit(&last_write, offset, memory_order_relaxed);
}

void primary_link_set_unapplied(int64_t bytes)
{
    atomic_store_explicit(&unapplied, bytes, memory_order_relaxed);
}

void primary_link_set_behind(bool behind)
{
    atomic_store_explicit(&is_behind, behind, memory_order_relaxed);
    if (!behind)
        atomic_store_explicit(&is_held_up, false, memory_order_relaxed);
}

void primary_link_set_held_up(void)
{
    atomic_store(&is_held_up, true);
}

/* Begins a status for a newer target. Returns whether the status is about the generation now. The
 * mutex is held. */
static bool primary_link_status_is_about(uint64_t generation, bool replica)
{
    if (current_generation < generation) {
        current_generation = generation;
        given_up = false;
        current = (struct primary_link_status){ .state = replica ? REPLICATION_CONNECT
                                                                 : REPLICATION_NONE };
    }
    return current_generation == generation;
}

void primary_link_status_reset(uint64_t generation, bool replica)
{
    pthread_mutex_lock(&mutex);
    primary_link_status_is_about(generation, replica);
    pthread_mutex_unlock(&mutex);
}

void primary_link_set_state(uint64_t generation, enum replication_state state)
{
    role_set_stale(generation, state != REPLICATION_CONNECTED);
    pthread_mutex_lock(&mutex);
    if (primary_link_status_is_about(generation, true)) {
        if (state == REPLICATION_CONNECTED) {
            current.ever_connected = true;
            current.has_refused_writes = false;
            current.new_changes = 0;
            current.down_since_ms = 0;
            current.failure[0] = '\0';
            current.last_io_ms = clock_boot_ms();
        } else if (current.state == REPLICATION_CONNECTED) {
            current.down_since_ms = clock_boot_ms();
        }
        current.state = state;
    }
    pthread_mutex_unlock(&mutex);
}

void primary_link_set_lost_data(uint64_t generation, bool lost)
{
    pthread_mutex_lock(&mutex);
    if (primary_link_status_is_about(generation, true)) {
        current.lost_data = lost;
        current.lost_data_ms = clock_monotonic_ms();
    }
    pthread_mutex_unlock(&mutex);
}

void primary_link_set_history(
    uint64_t generation, enum primary_link_succession succession, uint64_t write_epoch)
{
    pthread_mutex_lock(&mutex);
    if (primary_link_status_is_about(generation, true)) {
        current.succession = succession;
        current.write_epoch = write_epoch;
    }
    pthread_mutex_unlock(&mutex);
}

void primary_link_set_info(uint64_t generation, bool refused, int64_t new_changes)
{
    pthread_mutex_lock(&mutex);
    if (primary_link_status_is_about(generation, true)) {
        current.info_refused = refused;
        current.new_changes = new_changes;
    }
    pthread_mutex_unlock(&mutex);
}

void primary_link_note_refusal(uint64_t generation)
{
    pthread_mutex_lock(&mutex);
    if (primary_link_status_is_about(generation, true))
        current.has_refused_writes = true;
    pthread_mutex_unlock(&mutex);
}

void primary_link_set_failure(uint64_t generation, const char *text, bool gives_up)
{
    pthread_mutex_lock(&mutex);
    if (primary_link_status_is_about(generation, true)) {
        snprintf(current.failure, sizeof(current.failure), "%s", text);
        given_up = gives_up;
    }
    pthread_mutex_unlock(&mutex);
}

/* Without a generation: the thread has only one socket, and late bytes of an old one do no harm. */
void primary_link_count_bytes(size_t received)
{
    atomic_fetch_add_explicit(&bytes_received, received, memory_order_relaxed);
    pthread_mutex_lock(&mutex);
    current.last_io_ms = clock_boot_ms();
    pthread_mutex_unlock(&mutex);
}

void primary_link_set_sync_progress(int64_t total, int64_t read)
{
    pthread_mutex_lock(&mutex);
    current.sync_total = total;
    current.sync_read = read;
    current.sync_io_ms = clock_boot_ms();
    pthread_mutex_unlock(&mutex);
}
