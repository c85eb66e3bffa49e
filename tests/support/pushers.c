#include "tests/support/pushers.h"

#include "tests/support/raw.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    CLIENTS_MAX = 16,
    PIPELINE_MAX = 64,
    REPLY_LIMIT_MS = 10000,
    STOP_LIMIT_MS = 100, /* how long to wait for a reply before checking `stop` */
    WAIT_MS = 1000,
};

enum failure { REFUSED = -1, BROKEN = -2 }; /* an error reply; no reply */

/* Only its thread may use it until the thread has ended. */
struct pusher {
    struct pushers *pushers;
    pthread_t thread;
    int number, pipeline;
    int64_t sent;
    int64_t *times; /* [i]: when the number i was acknowledged, as in now_ms; 0: it was not */
    size_t capacity;
    atomic_bool failed; /* any thread may read it */
};

struct pushers {
    struct pushers_options options;
    int port;
    struct pusher clients[CLIENTS_MAX];
    atomic_bool stop;
    atomic_long acknowledged;
};

/* Sends the next numbers; false where the connection broke. */
static bool pushers_send(struct pusher *pusher, struct raw *raw, struct buffer *requests)
{
    const struct pushers_options *options = &pusher->pushers->options;
    requests->len = 0;
    for (int i = 0; i < pusher->pipeline; i++)
        buffer_printf(requests, "RPUSH %s:%d %lld\r\n", options->list, pusher->number,
            (long long)++pusher->sent);
    if (options->replicas > 0)
        buffer_printf(requests, "WAIT %d %d\r\n", options->replicas, WAIT_MS);
    return raw_send(raw, requests->data, requests->len);
}

static void pushers_note(struct pusher *pusher, int64_t number)
{
    if ((size_t)number >= pusher->capacity) {
        size_t old = pusher->capacity;
        pusher->capacity = 2 * (size_t)number + 1024;
        pusher->times = realloc(pusher->times, pusher->capacity * sizeof(*pusher->times));
        if (pusher->times == NULL)
            abort();
        memset(pusher->times + old, 0, (pusher->capacity - old) * sizeof(*pusher->times));
    }
    pusher->times[number] = now_ms();
    atomic_fetch_add(&pusher->pushers->acknowledged, 1);
}

/* A reply that is a positive integer or zero, or one of enum failure. */
static long pushers_read_integer(const struct pushers *pushers, struct raw *raw)
{
    int64_t deadline = wait_deadline(REPLY_LIMIT_MS);
    struct bytes reply;
    do
        reply = raw_read_reply(raw, STOP_LIMIT_MS);
    while (reply.len == 0 && !atomic_load(&pushers->stop) && !raw_wait_closed(raw, 0) &&
           now_ms() < deadline);
    return reply.len == 0         ? BROKEN
           : reply.data[0] == ':' ? strtol(reply.data + 1, NULL, 10)
                                  : REFUSED;
}

/* Reads the replies to what pushers_send has sent, and notes what they acknowledge. Returns the
 * worst failure, or 0. */
static long pushers_read(struct pusher *pusher, struct raw *raw)
{
    bool taken[PIPELINE_MAX] = { false };
    int wanted = pusher->pushers->options.replicas;
    long worst = 0;
    for (int i = 0; i < pusher->pipeline && worst > BROKEN; i++) {
        long length = pushers_read_integer(pusher->pushers, raw);
        taken[i] = length > 0;
        worst = length < worst ? length : worst;
    }
    if (wanted > 0) {
        long replicas = worst > BROKEN ? pushers_read_integer(pusher->pushers, raw) : BROKEN;
        if (replicas < wanted)
            return replicas < worst ? replicas : worst;
    }
    for (int i = 0; i < pusher->pipeline; i++)
        if (taken[i])
            pushers_note(pusher, pusher->sent - pusher->pipeline + 1 + i);
    return worst;
}

static struct raw *pushers_connect(const struct pusher *pusher, bool other)
{
    const struct pushers_options *options = &pusher->pushers->options;
    if (other)
        return raw_open_address(options->other_ip, options->other_port);
    return raw_open_address(options->ip != NULL ? options->ip : "127.0.0.1", pusher->pushers->port);
}

static void *pushers_run(void *context)
{
    struct pusher *pusher = context;
    struct raw *raw = NULL;
    bool has_other = pusher->pushers->options.other_ip != NULL, other = false;
    struct buffer requests = {};
    while (!atomic_load(&pusher->pushers->stop)) {
        if (raw == NULL)
            raw = pushers_connect(pusher, other);
        long worst = BROKEN;
        if (raw != NULL && pushers_send(pusher, raw, &requests))
            worst = pushers_read(pusher, raw);
        if (worst == BROKEN || (worst == REFUSED && has_other)) {
            raw_close(raw);
            raw = NULL;
            other = has_other && !other;
        }
        if (worst < 0) {
            atomic_store(&pusher->failed, true);
            usleep(1000);
        }
        if (pusher->pushers->options.pause_us > 0)
            usleep((useconds_t)pusher->pushers->options.pause_us);
    }
    buffer_free(&requests);
    raw_close(raw);
    return NULL;
}

struct pushers *pushers_start(struct node *node, const struct pushers_options *options)
{
    struct pushers *pushers = calloc(1, sizeof(*pushers));
    cr_assert_not_null(pushers);
    cr_assert(options->clients <= CLIENTS_MAX && options->pipeline <= PIPELINE_MAX);
    pushers->options = *options;
    pushers->port = node_port(node);
    for (int i = 0; i < options->clients; i++) {
        struct pusher *pusher = &pushers->clients[i];
        pusher->pushers = pushers;
        pusher->number = i;
        pusher->pipeline = i % 2 == 1 && options->pipeline > 0 ? options->pipeline : 1;
        cr_assert_eq(pthread_create(&pusher->thread, NULL, pushers_run, pusher), 0);
    }
    return pushers;
}

long pushers_acknowledged(const struct pushers *pushers)
{
    return atomic_load(&pushers->acknowledged);
}

bool pushers_all_failed(const struct pushers *pushers)
{
    for (int i = 0; i < pushers->options.clients; i++)
        if (!atomic_load(&pushers->clients[i].failed))
            return false;
    return true;
}

void pushers_stop(struct pushers *pushers)
{
    atomic_store(&pushers->stop, true);
    for (int i = 0; i < pushers->options.clients; i++)
        pthread_join(pushers->clients[i].thread, NULL);
}

/* Adds what has become of one client's writes; `list` is the reply of LRANGE. */
static void pushers_compare(
    const struct pusher *pusher, const redisReply *list, struct pushers_result *result)
{
    int64_t first = INT64_MAX, last = 0;
    int *found = calloc((size_t)pusher->sent + 1, sizeof(*found));
    cr_assert_not_null(found);
    for (size_t i = 0; i < list->elements; i++) {
        long long number = strtoll(list->element[i]->str, NULL, 10);
        cr_assert(number > 0 && number <= pusher->sent, "%lld was never sent", number);
        if (++found[number] == 2)
            result->doubled++;
    }
    for (size_t i = 1; i <= (size_t)pusher->sent && i < pusher->capacity; i++) {
        int64_t at = pusher->times[i];
        if (at == 0 || found[i] > 0)
            continue;
        result->lost++;
        first = at < first ? at : first;
        last = at > last ? at : last;
    }
    if (last > 0 && last - first > result->lost_ms)
        result->lost_ms = last - first;
    free(found);
}

struct pushers_result pushers_check(const struct pushers *pushers, struct node *node)
{
    struct pushers_result result = { .acknowledged = pushers_acknowledged(pushers) };
    for (int i = 0; i < pushers->options.clients; i++) {
        redisReply *list =
            client_command(node_client(node), "LRANGE %s:%d 0 -1", pushers->options.list, i);
        cr_assert(list != NULL && list->type == REDIS_REPLY_ARRAY, "LRANGE: %s",
            list != NULL ? reply_text(list) : client_error(node_client(node)));
        pushers_compare(&pushers->clients[i], list, &result);
        freeReplyObject(list);
    }
    return result;
}

void pushers_free(struct pushers *pushers)
{
    for (int i = 0; i < pushers->options.clients; i++)
        free(pushers->clients[i].times);
    free(pushers);
}
