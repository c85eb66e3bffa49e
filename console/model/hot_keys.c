/* A measurement is the difference between two replies to HOTKEYS GET. The first one ranks the keys.
 * A slot may be busy with many keys that are not listed; so a second session measures the slot
 * whose listed keys have the most traffic.
 *
 * Keys are ranked by traffic, because CPU time also counts the moments in which the node's process
 * was not running. */
#include "console/model/hot_keys.h"

#include "common/memory.h"
#include "common/text.h"
#include "common/words.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/busiest_client.h"
#include <event2/event.h>
#include <stdlib.h>
#include <string.h>

enum {
    MEASURE_MS = 500,
    BYTES_LEAST = 10000, /* fewer are not significant */
};

struct hot_keys {
    struct client_node *connection;
    struct event *timer;
    void (*done)(void *context, const struct hot_keys_result *result);
    void *context;
    redisReply *before;  /* owned; the first of the two replies */
    redisReply *clients; /* owned; CLIENT LIST before the first measurement, or NULL */
    double bytes;        /* the node's traffic during the first measurement */
    bool is_own;         /* the session was started here */
    bool has_keys;       /* the first measurement is in `result` */
    bool wants_slot;     /* a second measurement is needed */
    struct hot_keys_result result;
};

/* --- replies to HOTKEYS GET --- */

static const redisReply *hot_keys_field(const redisReply *reply, const char *name)
{
    const redisReply *map = reply != NULL && reply->elements == 1 ? reply->element[0] : NULL;
    struct bytes text;
    for (size_t i = 0; map != NULL && i + 1 < map->elements; i += 2)
        if (reply_text(map->element[i], &text) && bytes_is(text, name))
            return map->element[i + 1];
    return NULL;
}

/* -1: there is none. */
static double hot_keys_number(const redisReply *reply, const char *name)
{
    const redisReply *field = hot_keys_field(reply, name);
    return field != NULL && field->type == REDIS_REPLY_INTEGER ? (double)field->integer : -1;
}

static double hot_keys_growth(
    const struct hot_keys *search, const redisReply *after, const char *name)
{
    return hot_keys_number(after, name) - hot_keys_number(search->before, name);
}

/* The list has names and bytes, in descending order. A key that isn't in it had at most as many as
 * the last one. */
static double hot_keys_bytes_of(const redisReply *list, struct bytes key)
{
    double bytes = 0;
    struct bytes name;
    for (size_t i = 0; list != NULL && i + 1 < list->elements; i += 2) {
        bytes = (double)list->element[i + 1]->integer;
        if (reply_text(list->element[i], &name) && bytes_equal(name, key))
            break;
    }
    return bytes;
}

static unsigned hot_keys_percent(double share)
{
    return share < 1 ? (unsigned)(share * 100) : 100;
}

static void hot_keys_keep_name(struct model_load *load, struct bytes key)
{
    struct buffer word = {};
    words_quote(&word, key);
    int quote = word.data[0] == '"';
    text_print(load->key, sizeof load->key, "%.*s", (int)word.len - 2 * quote, word.data + quote);
    buffer_free(&word);
}

static void hot_keys_evaluate_keys(struct hot_keys *search, const redisReply *after)
{
    struct model_load *load = &search->result.load;
    float *shares = search->result.shares;
    const redisReply *list = hot_keys_field(after, "by-net-bytes");
    const redisReply *earlier = hot_keys_field(search->before, "by-net-bytes");
    double total = hot_keys_growth(search, after, "total-net-bytes"), most = 0;
    struct bytes key;
    for (size_t i = 0; list != NULL && total >= BYTES_LEAST && i + 1 < list->elements; i += 2) {
        if (!reply_text(list->element[i], &key))
            continue;
        double share =
            ((double)list->element[i + 1]->integer - hot_keys_bytes_of(earlier, key)) / total;
        unsigned slot = slot_of_key(key);
        if (share <= 0)
            continue;
        shares[slot] += (float)share;
        if (shares[slot] > shares[load->slot])
            load->slot = slot;
        if (share > most) {
            most = share;
            load->key_slot = slot;
            hot_keys_keep_name(load, key);
        }
    }
    load->key_percent = hot_keys_percent(most);
    search->bytes = total;
    search->has_keys = true;
    search->wants_slot = search->is_own && most > 0;
}

static void hot_keys_evaluate_slot(struct hot_keys *search, const redisReply *after)
{
    double total = hot_keys_growth(search, after, "net-bytes-all-commands-all-slots");
    double of_slot = hot_keys_growth(search, after, "net-bytes-all-commands-selected-slots");
    if (total >= BYTES_LEAST && of_slot >= 0)
        search->result.shares[search->result.load.slot] = (float)(of_slot / total);
}

/* --- the steps, from the last to the first --- */

static void hot_keys_report(struct hot_keys *search)
{
    struct model_load *load = &search->result.load;
    load->at = client_now();
    load->is_of_traffic = true;
    load->slot_percent = hot_keys_percent(search->result.shares[load->slot]);
    search->done(search->context, &search->result);
}

/* The clients were observed for longer than the keys. Half of the keys' traffic leaves room for
 * different ways of counting. */
static void hot_keys_take_last_clients(void *context, struct client_answer *answer)
{
    struct hot_keys *search = context;
    struct bytes before, after;
    if (answer->error == NULL && reply_text(search->clients, &before) &&
        reply_text(answer->reply, &after))
        busiest_client_find(before, after, search->bytes / 2, &search->result.load);
    hot_keys_report(search);
}

static void hot_keys_finish(struct hot_keys *search)
{
    if (search->clients != NULL && search->bytes >= BYTES_LEAST)
        client_node_send_words(
            search->connection, 0, hot_keys_take_last_clients, search, "CLIENT", "LIST", NULL);
    else
        hot_keys_report(search);
}

/* Ends the search early. error is NULL if the reason is another client's session. */
static void hot_keys_give_up(struct hot_keys *search, const char *error)
{
    struct model_load *load = &search->result.load;
    if (!search->has_keys)
        text_print(load->obstacle, sizeof load->obstacle, "%s",
            error != NULL
                ? client_reason(error)
                : "another HOTKEYS session is running, or its results have not been reset");
    hot_keys_finish(search);
}

static void hot_keys_begin_session(struct hot_keys *search);

static void hot_keys_take_reset(void *context, struct client_answer *answer)
{
    struct hot_keys *search = context;
    if (search->wants_slot && answer->error == NULL)
        hot_keys_begin_session(search);
    else
        hot_keys_finish(search);
}

static void hot_keys_take_stop(void *context, struct client_answer *answer)
{
    struct hot_keys *search = context;
    client_node_send_words(
        search->connection, 0, hot_keys_take_reset, search, "HOTKEYS", "RESET", NULL);
}

static void hot_keys_take_after(void *context, struct client_answer *answer)
{
    struct hot_keys *search = context;
    bool is_same = hot_keys_growth(search, answer->reply, "collection-start-time-unix-ms") == 0;
    if (is_same && search->has_keys)
        hot_keys_evaluate_slot(search, answer->reply);
    else if (is_same)
        hot_keys_evaluate_keys(search, answer->reply);
    if (is_same && search->is_own)
        client_node_send_words(
            search->connection, 0, hot_keys_take_stop, search, "HOTKEYS", "STOP", NULL);
    else if (is_same)
        hot_keys_finish(search);
    else
        hot_keys_give_up(search, answer->error);
}

static void hot_keys_timer_fired(evutil_socket_t fd, short what, void *context)
{
    struct hot_keys *search = context;
    client_node_send_words(
        search->connection, 0, hot_keys_take_after, search, "HOTKEYS", "GET", NULL);
}

static void hot_keys_take_before(void *context, struct client_answer *answer)
{
    struct hot_keys *search = context;
    const redisReply *reply = answer->reply;
    bool is_useful = hot_keys_number(reply, "tracking-active") == 1 &&
                     hot_keys_field(reply, "by-net-bytes") != NULL &&
                     hot_keys_field(reply, "net-bytes-all-commands-selected-slots") == NULL;
    if (answer->error != NULL || (!search->is_own && !is_useful)) {
        hot_keys_give_up(search, answer->error);
        return;
    }
    freeReplyObject(search->before);
    search->before = client_answer_take(answer);
    event_add(search->timer, &(struct timeval){ 0, MEASURE_MS * 1000 });
}

static void hot_keys_take_start(void *context, struct client_answer *answer)
{
    struct hot_keys *search = context;
    search->is_own = reply_is_ok(answer->reply);
    if (search->is_own)
        client_node_send_words(
            search->connection, 0, hot_keys_take_before, search, "HOTKEYS", "GET", NULL);
    else
        hot_keys_give_up(search, answer->error);
}

/* DURATION ends the session if slotctl doesn't. */
static void hot_keys_begin_session(struct hot_keys *search)
{
    char slot[16];
    text_print(slot, sizeof slot, "%u", search->result.load.slot);
    client_node_send_words(search->connection, 0, hot_keys_take_start, search, "HOTKEYS", "START",
        "METRICS", "1", "NET", "COUNT", "64", "DURATION", "10", search->wants_slot ? "SLOTS" : NULL,
        "1", slot, NULL);
    search->wants_slot = false;
}

static void hot_keys_take_first(void *context, struct client_answer *answer)
{
    if (answer->error == NULL && answer->reply->type == REDIS_REPLY_NIL)
        hot_keys_begin_session(context);
    else
        hot_keys_take_before(context, answer);
}

/* The reply may be large, so it has to arrive before the traffic is measured. */
static void hot_keys_take_first_clients(void *context, struct client_answer *answer)
{
    struct hot_keys *search = context;
    if (answer->error == NULL)
        search->clients = client_answer_take(answer);
    client_node_send_words(
        search->connection, 0, hot_keys_take_first, search, "HOTKEYS", "GET", NULL);
}

static void hot_keys_take_probe(void *context, struct client_answer *answer)
{
    struct hot_keys *search = context;
    if (answer->error == NULL)
        client_node_send_words(
            search->connection, 0, hot_keys_take_first_clients, search, "CLIENT", "LIST", NULL);
    else if (strstr(answer->error, "unknown command") != NULL)
        search->done(search->context, NULL);
    else
        hot_keys_give_up(search, answer->error);
}

struct hot_keys *hot_keys_start(struct client *client, const struct address *address,
    void (*done)(void *context, const struct hot_keys_result *result), void *context)
{
    struct hot_keys *search = memory_alloc_zeroed(1, sizeof *search);
    search->done = done;
    search->context = context;
    search->timer = evtimer_new(client_base(client), hot_keys_timer_fired, search);
    search->connection = client_node_new(client, address);
    client_node_send_words(
        search->connection, 0, hot_keys_take_probe, search, "HOTKEYS", "GET", NULL);
    return search;
}

void hot_keys_free(struct hot_keys *search)
{
    if (search == NULL)
        return;
    client_node_free(search->connection);
    event_free(search->timer);
    freeReplyObject(search->before);
    freeReplyObject(search->clients);
    free(search);
}
