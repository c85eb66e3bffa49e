#include "server/replication/stream_hold.h"

#include "common/memory.h"
#include "server/config/config.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <pthread.h>
#include <stdlib.h>

struct stream_hold {
    struct stream_hold *next;
    uint64_t id;
    struct journal_reader *reader;
    int64_t sent_ms; /* monotonic: when the whole snapshot was sent; 0: not yet */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the list and its holds */
static struct stream_hold *first;

/* The link that points to the hold, or the NULL at the end of the list. The mutex is held. */
static struct stream_hold **stream_hold_find(uint64_t id)
{
    struct stream_hold **place = &first;
    while (*place && (*place)->id != id)
        place = &(*place)->next;
    return place;
}

/* The mutex is held. */
static void stream_hold_remove(struct stream_hold **place)
{
    struct stream_hold *hold = *place;
    *place = hold->next;
    journal_reader_close(hold->reader);
    free(hold);
}

void stream_hold_add(uint64_t id, struct journal_reader *reader)
{
    struct stream_hold *hold = memory_alloc(sizeof(*hold));
    pthread_mutex_lock(&mutex);
    *hold = (struct stream_hold){ .next = first, .id = id, .reader = reader };
    first = hold;
    pthread_mutex_unlock(&mutex);
}

bool stream_hold_exists(uint64_t id)
{
    pthread_mutex_lock(&mutex);
    bool exists = *stream_hold_find(id) != NULL;
    pthread_mutex_unlock(&mutex);
    return exists;
}

size_t stream_hold_count(void)
{
    size_t count = 0;
    pthread_mutex_lock(&mutex);
    for (const struct stream_hold *hold = first; hold; hold = hold->next)
        count++;
    pthread_mutex_unlock(&mutex);
    return count;
}

void stream_hold_start_timeout(uint64_t id)
{
    pthread_mutex_lock(&mutex);
    struct stream_hold *hold = *stream_hold_find(id);
    if (hold)
        hold->sent_ms = clock_monotonic_ms();
    pthread_mutex_unlock(&mutex);
}

void stream_hold_release(uint64_t id)
{
    pthread_mutex_lock(&mutex);
    struct stream_hold **place = stream_hold_find(id);
    if (*place)
        stream_hold_remove(place);
    pthread_mutex_unlock(&mutex);
}

uint64_t stream_hold_expire(const struct journal_limit *limit, int64_t now)
{
    int64_t timeout = config_number(CONFIG_REPL_TIMEOUT) * 1000;
    uint64_t over_limit = 0;
    pthread_mutex_lock(&mutex);
    for (struct stream_hold **place = &first; *place && !over_limit;) {
        struct stream_hold *hold = *place;
        if (journal_reader_over_limit(hold->reader, limit, now)) {
            over_limit = hold->id;
        } else if (!hold->sent_ms || now - hold->sent_ms <= timeout) {
            place = &hold->next;
            continue;
        }
        log_write(LOG_WARNING,
            "The replica of a dual-channel sync (client ID %llu) did not request the "
            "replication stream before %s",
            (unsigned long long)hold->id,
            over_limit ? "it exceeded client-output-buffer-limit replica" : "repl-timeout expired");
        stream_hold_remove(place);
    }
    pthread_mutex_unlock(&mutex);
    return over_limit;
}
