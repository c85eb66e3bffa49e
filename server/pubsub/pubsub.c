/* Publishes messages and delivers them.
 *
 * The RESP text of a message is made once for the channel and once for each pattern that matches,
 * and is shared by all receivers. The message keeps the channels that were found, so the workers
 * need not search again. */
#include "server/pubsub/pubsub.h"

#include "common/glob.h"
#include "common/memory.h"
#include "common/number.h"
#include "server/request/info.h"
#include <stdlib.h>

struct message_part {
    struct channel *channel; /* held */
    struct blob *text;       /* held */
    bool for_publisher;      /* for the publisher, after its reply */
};

struct message {
    struct push push;
    struct session *publisher; /* a receiver whose own command sent this, or NULL; valid until
                                  `publisher_at` has delivered the message */
    const struct executor *publisher_at;
    size_t count;
    struct message_part parts[];
};

/* ---- Delivery, in the thread of each worker ---- */

static void pubsub_deliver_message(struct push *push, struct executor *executor)
{
    struct message *message = (struct message *)push;
    struct session *publisher = message->publisher_at == executor ? message->publisher : NULL;
    for (size_t i = 0; i < message->count; i++) {
        struct channel_subscribers *list = channel_subscribers(message->parts[i].channel, executor);
        if (message->parts[i].for_publisher && publisher)
            push_write(publisher, message->parts[i].text);
        for (uint32_t k = 0; k < list->count; k++)
            if (list->items[k]->session != publisher)
                push_write(list->items[k]->session, message->parts[i].text);
    }
}

static void pubsub_free_message(struct push *push)
{
    struct message *message = (struct message *)push;
    for (size_t i = 0; i < message->count; i++) {
        channel_release(message->parts[i].channel);
        blob_release(message->parts[i].text);
    }
    free(message);
}

/* ---- Publishing ---- */

/* The channel and the patterns whose subscribers receive a message. */
struct receivers {
    struct bytes name;
    struct channel **channels; /* `few` or allocated; each with a reference */
    struct channel *few[8];
    size_t count, capacity;
    size_t subscribers;
    push_set workers;
};

static void pubsub_add_match(
    struct receivers *receivers, struct channel *channel, push_set workers, size_t count)
{
    if (receivers->count == receivers->capacity) {
        size_t capacity = receivers->capacity * 2;
        bool few = receivers->channels == receivers->few;
        struct channel **channels =
            memory_resize(few ? NULL : receivers->channels, capacity * sizeof(*channels));
        if (few)
            memcpy(channels, receivers->few, sizeof(receivers->few));
        receivers->channels = channels;
        receivers->capacity = capacity;
    }
    receivers->channels[receivers->count++] = channel;
    receivers->workers |= workers;
    receivers->subscribers += count;
}

static void pubsub_match_pattern(void *arg, struct channel *pattern)
{
    struct receivers *receivers = arg;
    if (glob_matches(pattern->name, receivers->name, false))
        pubsub_add_match(receivers, channel_hold(pattern), pattern->workers, pattern->subscribers);
}

static char *pubsub_put_text(char *at, const char *text)
{
    size_t len = strlen(text);
    memcpy(at, text, len);
    return at + len;
}

static char *pubsub_put_bulk(char *at, struct bytes value)
{
    *at++ = '$';
    at += number_format(at, (int64_t)value.len);
    *at++ = '\r';
    *at++ = '\n';
    if (value.len > 0)
        memcpy(at, value.data, value.len);
    at += value.len;
    *at++ = '\r';
    *at++ = '\n';
    return at;
}

/* Returns the RESP text for subscribers of the channel, without its first byte. */
static struct blob *pubsub_create_text(
    const struct channel *channel, struct bytes name, struct bytes message)
{
    static const char *const heads[CHANNEL_KINDS] = { "3\r\n$7\r\nmessage\r\n",
        "4\r\n$8\r\npmessage\r\n", "3\r\n$8\r\nsmessage\r\n" };
    enum { HEAD_MAX = 24, BULK_MAX = NUMBER_TEXT_MAX + 5 };
    size_t capacity = HEAD_MAX + 3 * BULK_MAX + channel->name.len + name.len + message.len;
    struct blob *text = blob_create(capacity, capacity);
    char *at = pubsub_put_text(text->data, heads[channel->kind]);
    if (channel->kind == CHANNEL_PATTERN)
        at = pubsub_put_bulk(at, channel->name);
    at = pubsub_put_bulk(at, name);
    at = pubsub_put_bulk(at, message);
    text->len = (size_t)(at - text->data);
    return text;
}

/* The publisher itself may be a subscriber. It gets a deferred message right after the reply of its
 * command, even if it has unsubscribed by then. */
static void pubsub_write_to_publisher(struct executor *here, struct message *message)
{
    struct session *client = here ? here->run.client : NULL;
    if (!client || !(client->flags & SESSION_SUBSCRIBED))
        return;
    message->publisher = client;
    message->publisher_at = here;
    for (size_t i = 0; i < message->count; i++) {
        struct message_part *part = &message->parts[i];
        part->for_publisher = channel_has_subscriber(client, part->channel);
    }
}

static void pubsub_send_message(
    struct executor *here, const struct receivers *receivers, struct bytes text, bool defer)
{
    struct message *message =
        memory_alloc(sizeof(*message) + receivers->count * sizeof(struct message_part));
    *message = (struct message){ .push = { .deliver = pubsub_deliver_message,
                                     .free = pubsub_free_message },
        .count = receivers->count };
    atomic_init(&message->push.refs, 1);
    for (size_t i = 0; i < receivers->count; i++)
        message->parts[i] = (struct message_part){ .channel = receivers->channels[i],
            .text = pubsub_create_text(receivers->channels[i], receivers->name, text) };
    if (defer)
        pubsub_write_to_publisher(here, message);
    if (defer)
        push_defer(here, &message->push, receivers->workers);
    else
        push_send(here, &message->push, receivers->workers);
}

size_t pubsub_publish(struct executor *here, enum channel_kind kind, struct bytes name,
    struct bytes message, bool defer)
{
    struct receivers receivers = { .name = name };
    receivers.channels = receivers.few;
    receivers.capacity = sizeof(receivers.few) / sizeof(*receivers.few);
    push_set workers;
    size_t subscribers;
    struct channel *channel = channel_find(kind, name, &workers, &subscribers);
    if (channel)
        pubsub_add_match(&receivers, channel, workers, subscribers);
    if (kind == CHANNEL_PLAIN)
        channel_each(CHANNEL_PATTERN, pubsub_match_pattern, &receivers);
    if (receivers.count > 0)
        pubsub_send_message(here, &receivers, message, defer);
    if (receivers.channels != receivers.few)
        free(receivers.channels);
    return receivers.subscribers;
}

/* ---- Slots that move to another shard ---- */

/* Ends all subscriptions to some shard channels. */
struct slot_removal {
    struct push push;
    const struct slot_set *slots; /* only while the channels are collected */
    push_set workers;
    struct channel **channels; /* owned; held */
    size_t count, capacity;
};

/* The message has the number of shard channels that the client is still subscribed to. */
static void pubsub_end_shard_subscription(struct subscription *subscription)
{
    struct session *session = subscription->session;
    struct channel *channel = channel_hold(subscription->channel);
    channel_end_subscription(subscription);
    pubsub_confirm(
        session, "sunsubscribe", &channel->name, channel_count_of(session, CHANNEL_SHARD));
    channel_release(channel);
    session->executor->flush(session);
}

static void pubsub_deliver_slot_removal(struct push *push, struct executor *executor)
{
    struct slot_removal *removal = (struct slot_removal *)push;
    for (size_t i = 0; i < removal->count; i++) {
        struct channel_subscribers *list = channel_subscribers(removal->channels[i], executor);
        while (list->count > 0)
            pubsub_end_shard_subscription(list->items[list->count - 1]);
    }
}

static void pubsub_free_slot_removal(struct push *push)
{
    struct slot_removal *removal = (struct slot_removal *)push;
    for (size_t i = 0; i < removal->count; i++)
        channel_release(removal->channels[i]);
    free(removal->channels);
    free(removal);
}

static void pubsub_add_shard_channel(void *arg, struct channel *channel)
{
    struct slot_removal *removal = arg;
    if (!slot_set_has(removal->slots, channel->slot))
        return;
    MEMORY_RESERVE(removal->channels, removal->capacity, removal->count + 1);
    removal->channels[removal->count++] = channel_hold(channel);
    removal->workers |= channel->workers;
}

void pubsub_unsubscribe_slots(const struct slot_set *slots)
{
    struct slot_removal *removal = memory_alloc_zeroed(1, sizeof(*removal));
    removal->push =
        (struct push){ .deliver = pubsub_deliver_slot_removal, .free = pubsub_free_slot_removal };
    atomic_init(&removal->push.refs, 1);
    removal->slots = slots;
    channel_each(CHANNEL_SHARD, pubsub_add_shard_channel, removal);
    removal->slots = NULL;
    push_send(NULL, &removal->push, removal->workers);
}

/* ---- Confirmations ---- */

void pubsub_confirm(
    struct session *session, const char *kind, const struct bytes *name, size_t count)
{
    struct reply *reply = push_target(session);
    bool muted = reply->muted;
    reply->muted = false;
    reply_push(reply, 3);
    reply_bulk_text(reply, kind);
    if (name)
        reply_bulk(reply, *name);
    else
        reply_null(reply);
    reply_integer(reply, (int64_t)count);
    reply->muted = muted;
}

/* ---- INFO ---- */

static void pubsub_append_stats_info(struct buffer *out)
{
    buffer_printf(out, "pubsub_channels:%zu\r\npubsub_patterns:%zu\r\npubsubshard_channels:%zu\r\n",
        channel_count(CHANNEL_PLAIN), channel_count(CHANNEL_PATTERN), channel_count(CHANNEL_SHARD));
}

static void pubsub_append_clients_info(struct buffer *out)
{
    buffer_printf(out, "pubsub_clients:%zu\r\n", channel_subscriber_count());
}

void pubsub_init(void)
{
    channel_init();
    info_register("clients", pubsub_append_clients_info);
    info_register("stats", pubsub_append_stats_info);
}
