/* SUBSCRIBE, PUBLISH, PUBSUB and their variants. Sharded channels belong to slots: dispatch routes
 * their commands as if the channels were keys. */
#include "server/pubsub/pubsub.h"
#include "common/glob.h"
#include "server/cluster/bus_thread.h"
#include "server/dispatch/block.h"
#include "server/dispatch/dispatch.h"
#include "server/journal/journal.h"
#include "server/request/call.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"
#include "server/stats/slot_stats.h"

/* ---- Subscribing ---- */

static const struct words {
    const char *subscribe, *unsubscribe;
} subscribe_words[CHANNEL_KINDS] = {
    [CHANNEL_PLAIN] = { "subscribe", "unsubscribe" },
    [CHANNEL_PATTERN] = { "psubscribe", "punsubscribe" },
    [CHANNEL_SHARD] = { "ssubscribe", "sunsubscribe" },
};

/* The count in replies: subscriptions to sharded channels, or to all others and patterns. */
static size_t pubsub_command_subscription_count(
    const struct session *session, enum channel_kind kind)
{
    if (kind == CHANNEL_SHARD)
        return channel_count_of(session, CHANNEL_SHARD);
    return channel_count_of(session, CHANNEL_PLAIN) + channel_count_of(session, CHANNEL_PATTERN);
}

static void pubsub_command_subscribe_to(struct call *call, enum channel_kind kind)
{
    /* As in Redis, a transaction can subscribe to channels, but not to sharded ones. */
    if (call->executor->push_queue < 0 || (kind == CHANNEL_SHARD && !block_may_wait(call))) {
        reply_error(call->reply, "%s isn't allowed for a DENY BLOCKING client",
            kind == CHANNEL_PLAIN     ? "SUBSCRIBE"
            : kind == CHANNEL_PATTERN ? "PSUBSCRIBE"
                                      : "SSUBSCRIBE");
        return;
    }
    push_drain(call->executor);
    for (int i = 1; i < call->argc; i++) {
        channel_subscribe(call->session, kind, call->argv[i]);
        pubsub_confirm(call->session, subscribe_words[kind].subscribe, &call->argv[i],
            pubsub_command_subscription_count(call->session, kind));
    }
}

static void pubsub_command_unsubscribe_all(struct call *call, enum channel_kind kind)
{
    struct session *session = call->session;
    const char *word = subscribe_words[kind].unsubscribe;
    struct subscription *each;
    bool any = false;
    for (size_t cursor = 0; (each = channel_next_subscription(session, kind, &cursor)) != NULL;
        any = true) {
        struct channel *channel = channel_hold(each->channel);
        channel_end_subscription(each);
        pubsub_confirm(
            session, word, &channel->name, pubsub_command_subscription_count(session, kind));
        channel_release(channel);
    }
    if (!any)
        pubsub_confirm(session, word, NULL, pubsub_command_subscription_count(session, kind));
}

static void pubsub_command_unsubscribe_from(struct call *call, enum channel_kind kind)
{
    push_drain(call->executor);
    if (call->argc == 1)
        pubsub_command_unsubscribe_all(call, kind);
    for (int i = 1; i < call->argc; i++) {
        channel_unsubscribe(call->session, kind, call->argv[i]);
        pubsub_confirm(call->session, subscribe_words[kind].unsubscribe, &call->argv[i],
            pubsub_command_subscription_count(call->session, kind));
    }
}

static void pubsub_command_subscribe(struct call *call)
{
    pubsub_command_subscribe_to(call, CHANNEL_PLAIN);
}

static void pubsub_command_psubscribe(struct call *call)
{
    pubsub_command_subscribe_to(call, CHANNEL_PATTERN);
}

static void pubsub_command_ssubscribe(struct call *call)
{
    pubsub_command_subscribe_to(call, CHANNEL_SHARD);
}

static void pubsub_command_unsubscribe(struct call *call)
{
    pubsub_command_unsubscribe_from(call, CHANNEL_PLAIN);
}

static void pubsub_command_punsubscribe(struct call *call)
{
    pubsub_command_unsubscribe_from(call, CHANNEL_PATTERN);
}

static void pubsub_command_sunsubscribe(struct call *call)
{
    pubsub_command_unsubscribe_from(call, CHANNEL_SHARD);
}

/* ---- Publishing ---- */

/* Forwards the message: in a cluster to the other nodes over the bus, otherwise to the replicas in
 * the replication stream. The append-only file gets that stream, too, so the message is added only
 * while there is a backlog for replicas; loading a file publishes nothing. */
static void pubsub_command_forward(struct call *call, bool sharded)
{
    if (dispatch_is_cluster())
        bus_thread_publish(sharded, call->argv[1], call->argv[2]);
    else if (call_from_client(call) && journal_backlog(call->executor->journal).active)
        call_effect(call, call->argv, call->argc);
}

static void pubsub_command_publish_to(struct call *call, enum channel_kind kind)
{
    if (call->session->flags & SESSION_LOADER) {
        reply_integer(call->reply, 0);
        return;
    }
    bool later = call->in_exec || call->slot || call->reply != &call->session->reply ||
                 call->session->flags & SESSION_SUBSCRIBED;
    size_t count = pubsub_publish(call->executor, kind, call->argv[1], call->argv[2], later);
    if (kind == CHANNEL_SHARD) /* "smessage" is as long as "spublish" */
        slot_stats_note_later(call, 0, count * call_request_size(call));
    pubsub_command_forward(call, kind == CHANNEL_SHARD);
    reply_integer(call->reply, (int64_t)count);
}

static void pubsub_command_publish(struct call *call)
{
    pubsub_command_publish_to(call, CHANNEL_PLAIN);
}

static void pubsub_command_spublish(struct call *call)
{
    pubsub_command_publish_to(call, CHANNEL_SHARD);
}

/* ---- PUBSUB ---- */

struct listing {
    struct reply *reply;
    const struct bytes *pattern; /* NULL: all */
    size_t count;
};

static void pubsub_command_reply_channel(void *arg, struct channel *channel)
{
    struct listing *listing = arg;
    if (listing->pattern && !glob_matches(*listing->pattern, channel->name, false))
        return;
    reply_bulk(listing->reply, channel->name);
    listing->count++;
}

static void pubsub_command_reply_channels(struct call *call, enum channel_kind kind)
{
    if (call->argc > 3) {
        call_error_subcommand(call);
        return;
    }
    struct listing listing = { call->reply, call->argc == 3 ? &call->argv[2] : NULL, 0 };
    struct reply_mark mark = reply_deferred(call->reply);
    channel_each(kind, pubsub_command_reply_channel, &listing);
    reply_deferred_array(call->reply, mark, listing.count);
}

static void pubsub_command_reply_subscriber_counts(struct call *call, enum channel_kind kind)
{
    reply_array(call->reply, (size_t)(call->argc - 2) * 2);
    for (int i = 2; i < call->argc; i++) {
        push_set workers;
        size_t subscribers = 0;
        struct channel *channel = channel_find(kind, call->argv[i], &workers, &subscribers);
        reply_bulk(call->reply, call->argv[i]);
        reply_integer(call->reply, (int64_t)subscribers);
        if (channel)
            channel_release(channel);
    }
}

static void pubsub_command_channels(struct call *call)
{
    pubsub_command_reply_channels(call, CHANNEL_PLAIN);
}

static void pubsub_command_shardchannels(struct call *call)
{
    pubsub_command_reply_channels(call, CHANNEL_SHARD);
}

static void pubsub_command_numsub(struct call *call)
{
    pubsub_command_reply_subscriber_counts(call, CHANNEL_PLAIN);
}

static void pubsub_command_shardnumsub(struct call *call)
{
    pubsub_command_reply_subscriber_counts(call, CHANNEL_SHARD);
}

static void pubsub_command_numpat(struct call *call)
{
    reply_integer(call->reply, (int64_t)channel_count(CHANNEL_PATTERN));
}

/* ---- The table ---- */

enum {
    LISTENS = CMD_PUBSUB | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_WHILE_SUBSCRIBED,
    SPEAKS = CMD_PUBSUB | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_MAY_REPLICATE,
    ASKS = CMD_PUBSUB | CMD_LOADING | CMD_STALE,
};

#define ROW(...) ROW_OF("pubsub", __VA_ARGS__)

static const struct command_arg one_pattern[] = { ARG("pattern", ARG_PATTERN), {} };

static const struct command pubsub_subcommands[] = {
    ROW("channels", pubsub_command_channels, -2, ASKS, "2.8.0", "O(N), N channels",
        "Lists the channels that have subscribers",
        .args = ARGS(OPTION("pattern", ARG_PATTERN, NULL, NULL))),
    ROW("help", call_help, 2, CMD_LOADING | CMD_STALE, "6.2.0", "O(1)", "Lists the subcommands"),
    ROW("numpat", pubsub_command_numpat, 2, ASKS, "2.8.0", "O(1)",
        "Counts the patterns that have subscribers"),
    ROW("numsub", pubsub_command_numsub, -2, ASKS, "2.8.0", "O(N), N given channels",
        "Counts the subscribers of each given channel",
        .args = ARGS({ "channel", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL })),
    ROW("shardchannels", pubsub_command_shardchannels, -2, ASKS, "7.0.0",
        "O(N), N sharded channels", "Lists the sharded channels that have subscribers",
        .args = ARGS(OPTION("pattern", ARG_PATTERN, NULL, NULL))),
    ROW("shardnumsub", pubsub_command_shardnumsub, -2, ASKS, "7.0.0", "O(N), N given channels",
        "Counts the subscribers of each given sharded channel",
        .args =
            ARGS({ "shardchannel", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL })),
    {},
};

const struct command pubsub_commands[] = {
    ROW("subscribe", pubsub_command_subscribe, -2, LISTENS, "2.0.0", "O(N), N channels",
        "Subscribes this client to channels", .channels = CHANNELS_ALL,
        .args = ARGS(ARG_MANY("channel", ARG_STRING))),
    ROW("unsubscribe", pubsub_command_unsubscribe, -1, LISTENS, "2.0.0", "O(N), N channels",
        "Unsubscribes this client from some channels, or from all",
        .args = ARGS({ "channel", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL })),
    ROW("psubscribe", pubsub_command_psubscribe, -2, LISTENS, "2.0.0", "O(N), N patterns",
        "Subscribes this client to all channels that match patterns", .channels = CHANNELS_PATTERNS,
        .args = ARGS({ "pattern", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, one_pattern })),
    ROW("punsubscribe", pubsub_command_punsubscribe, -1, LISTENS, "2.0.0", "O(N), N patterns",
        "Unsubscribes this client from some patterns, or from all",
        .args = ARGS({ "pattern", ARG_PATTERN, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL })),
    ROW("ssubscribe", pubsub_command_ssubscribe, -2, LISTENS, "7.0.0", "O(N), N channels",
        "Subscribes this client to sharded channels", .channels = CHANNELS_ALL,
        .keys = KEYS(KEYS_AT(1, KEY_NOT_KEY, -1)),
        .args = ARGS(ARG_MANY("shardchannel", ARG_STRING))),
    ROW("sunsubscribe", pubsub_command_sunsubscribe, -1, LISTENS, "7.0.0", "O(N), N channels",
        "Unsubscribes this client from some sharded channels, or from all", .is_local = true,
        .keys = KEYS(KEYS_AT(1, KEY_NOT_KEY, -1)),
        .args =
            ARGS({ "shardchannel", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL })),
    ROW("publish", pubsub_command_publish, 3, SPEAKS, "2.0.0",
        "O(N+M), N subscribers of the channel, M patterns that anyone has subscribed to",
        "Sends a message to all subscribers of a channel", .channels = CHANNELS_FIRST,
        .args = ARGS(ARG("channel", ARG_STRING), ARG("message", ARG_STRING))),
    ROW("spublish", pubsub_command_spublish, 3, SPEAKS, "7.0.0",
        "O(N), N subscribers of the channel",
        "Sends a message to all subscribers of a sharded channel", .channels = CHANNELS_FIRST,
        .keys = KEYS(KEYS_AT(1, KEY_NOT_KEY, 0)),
        .args = ARGS(ARG("shardchannel", ARG_STRING), ARG("message", ARG_STRING))),
    ROW("pubsub", NULL, -2, 0, "2.8.0", "Depends on the subcommand",
        "Shows which channels and patterns have subscribers", .subcommands = pubsub_subcommands),
    {},
};
