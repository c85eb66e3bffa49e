/* CLIENT TRACKING and the other subcommands for client-side caching (pubsub/tracking.h). */
#include "server/command/client.h"

#include "server/pubsub/channel.h"
#include "server/pubsub/tracking.h"

#include "common/memory.h"
#include <stdlib.h>

struct tracking_options {
    unsigned flags;
    int64_t redirect;       /* 0: none */
    struct bytes *prefixes; /* owned; the bytes themselves are the request's */
    size_t count;
};

/* ---- CLIENT TRACKING ---- */

static bool client_tracking_parse_redirect(
    struct call *call, int at, struct tracking_options *options)
{
    if (options->redirect != 0) {
        reply_error(call->reply, "A client can only redirect to a single other client");
        return false;
    }
    if (!call_integer(call, at, &options->redirect))
        return false;
    if (options->redirect > 0 && session_where((uint64_t)options->redirect))
        return true;
    reply_error(call->reply, "The client ID you want redirect to does not exist");
    return false;
}

static bool client_tracking_parse_options(struct call *call, struct tracking_options *options)
{
    static const struct {
        const char *word;
        unsigned flag;
    } words[] = { { "bcast", TRACKING_BCAST }, { "optin", TRACKING_OPTIN },
        { "optout", TRACKING_OPTOUT }, { "noloop", TRACKING_NOLOOP } };
    for (int i = 3; i < call->argc; i++) {
        bool more = i + 1 < call->argc;
        unsigned flag = 0;
        for (size_t k = 0; k < sizeof(words) / sizeof(*words); k++)
            flag |= bytes_is(call->argv[i], words[k].word) ? words[k].flag : 0;
        options->flags |= flag;
        if (flag)
            continue;
        if (bytes_is(call->argv[i], "redirect") && more) {
            if (!client_tracking_parse_redirect(call, ++i, options))
                return false;
        } else if (bytes_is(call->argv[i], "prefix") && more) {
            options->prefixes[options->count++] = call->argv[++i];
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

static bool client_tracking_overlaps(struct bytes a, struct bytes b)
{
    return bytes_start_with(a, b) || bytes_start_with(b, a);
}

/* The prefixes that the session tracks, sorted. The caller frees the array. */
static struct bytes *client_tracking_copy_prefixes(const struct session *session, size_t *count)
{
    *count = 0;
    struct bytes *all =
        memory_alloc((channel_count_of(session, CHANNEL_PREFIX) + 1) * sizeof(*all));
    const struct subscriptions *subscriptions = session->subscriptions;
    for (size_t i = 0; subscriptions && i < subscriptions->capacity; i++) {
        const struct subscription *each = subscriptions->buckets[i];
        for (; each; each = each->next_in_session)
            if (each->channel->kind == CHANNEL_PREFIX)
                all[(*count)++] = each->channel->name;
    }
    qsort(all, *count, sizeof(*all), bytes_compare_items);
    return all;
}

static bool client_tracking_refuse_overlap(
    struct call *call, struct bytes prefix, struct bytes other, const char *which)
{
    reply_error(call->reply,
        "Prefix '%.*s' overlaps with %s prefix '%.*s'. Prefixes for a single client must not "
        "overlap.",
        (int)prefix.len, prefix.data, which, (int)other.len, other.data);
    return false;
}

static bool client_tracking_check_prefixes(
    struct call *call, const struct tracking_options *options)
{
    size_t count;
    struct bytes *existing = client_tracking_copy_prefixes(call->session, &count);
    bool apart = true;
    for (size_t i = 0; i < options->count && apart; i++) {
        for (size_t k = 0; k < count && apart; k++)
            if (client_tracking_overlaps(options->prefixes[i], existing[k]))
                apart = client_tracking_refuse_overlap(
                    call, options->prefixes[i], existing[k], "an existing");
        for (size_t k = i + 1; k < options->count && apart; k++)
            if (client_tracking_overlaps(options->prefixes[i], options->prefixes[k]))
                apart = client_tracking_refuse_overlap(
                    call, options->prefixes[i], options->prefixes[k], "another provided");
    }
    free(existing);
    return apart;
}

static bool client_tracking_check_options(struct call *call, const struct tracking_options *options)
{
    const struct tracking *now = call->session->tracking;
    unsigned opts = TRACKING_OPTIN | TRACKING_OPTOUT, flags = options->flags;
    const char *why = NULL;
    if (!(flags & TRACKING_BCAST) && options->count > 0)
        why = "PREFIX option requires BCAST mode to be enabled";
    else if (now && (now->flags ^ flags) & TRACKING_BCAST)
        why = "You can't switch BCAST mode on/off before disabling tracking for this client, and "
              "then re-enabling it with a different mode.";
    else if (flags & TRACKING_BCAST && flags & opts)
        why = "OPTIN and OPTOUT are not compatible with BCAST";
    else if ((flags & opts) == opts)
        why = "You can't specify both OPTIN mode and OPTOUT mode";
    else if (now && ((flags & TRACKING_OPTIN && now->flags & TRACKING_OPTOUT) ||
                        (flags & TRACKING_OPTOUT && now->flags & TRACKING_OPTIN)))
        why = "You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
              "then re-enabling it with a different mode.";
    if (why)
        reply_error(call->reply, "%s", why);
    return !why && (!(flags & TRACKING_BCAST) || client_tracking_check_prefixes(call, options));
}

void client_command_tracking(struct call *call)
{
    struct tracking_options options = { .prefixes = memory_alloc(
                                            (size_t)call->argc * sizeof(struct bytes)) };
    if (client_tracking_parse_options(call, &options)) {
        if (bytes_is(call->argv[2], "off")) {
            push_drain(call->executor);
            tracking_stop(call->session);
            reply_ok(call->reply);
        } else if (!bytes_is(call->argv[2], "on") || call->executor->push_queue < 0) {
            call_error_syntax(call);
        } else if (client_tracking_check_options(call, &options)) {
            unsigned kept =
                call->session->tracking ? call->session->tracking->flags & TRACKING_CACHING : 0;
            tracking_start(call->session, options.flags | kept, (uint64_t)options.redirect,
                options.prefixes, options.count);
            reply_ok(call->reply);
        }
    }
    free(options.prefixes);
}

/* ---- TRACKINGINFO, CACHING, GETREDIR ---- */

void client_command_trackinginfo(struct call *call)
{
    const struct session *session = call->session;
    struct reply *reply = call->reply;
    unsigned flags = session->tracking ? session->tracking->flags : 0;
    const struct {
        bool on;
        const char *word;
    } words[] = {
        { !session->tracking, "off" },
        { session->tracking, "on" },
        { flags & TRACKING_BCAST, "bcast" },
        { flags & TRACKING_OPTIN, "optin" },
        { flags & TRACKING_OPTIN && flags & TRACKING_CACHING, "caching-yes" },
        { flags & TRACKING_OPTOUT, "optout" },
        { flags & TRACKING_OPTOUT && flags & TRACKING_CACHING, "caching-no" },
        { flags & TRACKING_NOLOOP, "noloop" },
        { flags & TRACKING_BROKEN, "broken_redirect" },
    };
    enum { WORDS = sizeof(words) / sizeof(*words) };
    size_t count = 0;
    for (size_t i = 0; i < WORDS; i++)
        count += words[i].on;
    reply_map(reply, 3);
    reply_bulk_text(reply, "flags");
    reply_set(reply, count);
    for (size_t i = 0; i < WORDS; i++)
        if (words[i].on)
            reply_bulk_text(reply, words[i].word);
    reply_bulk_text(reply, "redirect");
    reply_integer(reply, tracking_redirect(session));
    reply_bulk_text(reply, "prefixes");
    struct bytes *prefixes = client_tracking_copy_prefixes(session, &count);
    reply_array(reply, count);
    for (size_t i = 0; i < count; i++)
        reply_bulk(reply, prefixes[i]);
    free(prefixes);
}

void client_command_caching(struct call *call)
{
    struct tracking *tracking = call->session->tracking;
    bool yes = bytes_is(call->argv[2], "yes");
    if (!tracking)
        reply_error(call->reply, "CLIENT CACHING can be called only when the client is in tracking "
                                 "mode with OPTIN or OPTOUT mode enabled");
    else if (!yes && !bytes_is(call->argv[2], "no"))
        call_error_syntax(call);
    else if (yes && !(tracking->flags & TRACKING_OPTIN))
        reply_error(call->reply,
            "CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
    else if (!yes && !(tracking->flags & TRACKING_OPTOUT))
        reply_error(call->reply,
            "CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
    else {
        tracking->flags |= TRACKING_CACHING;
        reply_ok(call->reply);
    }
}

void client_command_getredir(struct call *call)
{
    reply_integer(call->reply, tracking_redirect(call->session));
}
