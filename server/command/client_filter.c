/* Each filter is a row with a parser and a test. Most filters also have a negation, which begins
 * with NOT-. If a filter is repeated, its last value counts, but IDs accumulate. */
#include "server/command/client_filter.h"

#include "server/acl/acl_users.h"
#include "server/dispatch/client_info.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdlib.h>
#include <string.h>

enum client_type { CLIENT_NORMAL, CLIENT_REPLICA, CLIENT_PRIMARY, CLIENT_PUBSUB };

/* What a filter compares with. */
struct filter_value {
    bool is_given;
    struct buffer text; /* as the client wrote it */
    int64_t number;
    uint64_t *ids; /* owned; ascending */
    size_t id_count, id_capacity;
};

/* The filter that is being parsed. */
struct filter_input {
    struct call *call;
    bool kills;
    const char *name; /* of its row */
    bool is_negated;
    int at; /* of its value in argv; a parser that takes several values moves it to the last one */
};

/* The session that is tested. */
struct filter_subject {
    const struct session *session;
    int64_t now; /* Unix time in ms */
};

/* ---- Parsers. False: the error is in the reply. ---- */

static bool client_filter_parse_ids(struct filter_input *in, struct filter_value *value)
{
    const struct call *call = in->call;
    int64_t id;
    do {
        if (!number_parse(call->argv[in->at], &id) || id < 1) {
            reply_error(call->reply,
                in->kills ? "client-id should be greater than 0" : "Invalid client ID");
            return false;
        }
        MEMORY_RESERVE(value->ids, value->id_capacity, value->id_count + 1);
        value->ids[value->id_count++] = (uint64_t)id;
    } while (++in->at < call->argc && number_parse(call->argv[in->at], &id));
    in->at--;
    return true;
}

static bool client_filter_parse_type(struct filter_input *in, struct filter_value *value)
{
    static const struct {
        const char *word;
        enum client_type type;
    } types[] = {
        { "normal", CLIENT_NORMAL },
        { "slave", CLIENT_REPLICA },
        { "replica", CLIENT_REPLICA },
        { "pubsub", CLIENT_PUBSUB },
        { "master", CLIENT_PRIMARY },
        { "primary", CLIENT_PRIMARY },
    };
    struct bytes word = in->call->argv[in->at];
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
        if (bytes_is(word, types[i].word)) {
            value->number = types[i].type;
            return true;
        }
    }
    reply_error(in->call->reply, "Unknown client type '%.*s'", BYTES_SHOWN(word, 64));
    return false;
}

static bool client_filter_parse_user(struct filter_input *in, struct filter_value *value)
{
    struct bytes name = in->call->argv[in->at];
    if (acl_users_has(name))
        return true;
    reply_error(in->call->reply, "No such user '%.*s'", BYTES_SHOWN(name, 64));
    return false;
}

static bool client_filter_parse_seconds(struct filter_input *in, struct filter_value *value)
{
    if (!number_parse(in->call->argv[in->at], &value->number))
        reply_error(in->call->reply, "%s is not an integer or out of range", in->name);
    else if (value->number < 1)
        reply_error(in->call->reply, "%s should be greater than 0", in->name);
    else
        return true;
    return false;
}

static bool client_filter_parse_database(struct filter_input *in, struct filter_value *value)
{
    const char *name = in->is_negated ? "NOT-DB" : "DB";
    unsigned count = store_databases(in->call->store);
    if (!number_parse(in->call->argv[in->at], &value->number))
        reply_error(in->call->reply, "%s is not an integer or out of range", name);
    else if (value->number < 0 || value->number >= count)
        reply_error(in->call->reply, "%s number should be between 0 and %u", name, count - 1);
    else
        return true;
    return false;
}

static bool client_filter_has_letters(struct bytes all, struct bytes wanted)
{
    for (size_t i = 0; i < wanted.len; i++)
        if (all.len == 0 || !memchr(all.data, wanted.data[i], all.len))
            return false;
    return true;
}

static bool client_filter_check_letters(
    const struct filter_input *in, struct bytes known, const char *negation)
{
    struct bytes letters = in->call->argv[in->at];
    if (client_filter_has_letters(known, letters))
        return true;
    reply_error(in->call->reply, "Unknown %s found in the %s filter: %.*s", in->name,
        in->is_negated ? negation : "provided", BYTES_SHOWN(letters, 64));
    return false;
}

/* Includes the flags of Valkey that no client of slotd ever has. */
static bool client_filter_parse_flags(struct filter_input *in, struct filter_value *value)
{
    return client_filter_check_letters(in, BYTES("SOMPxbtRBdcUreTNuAIiE"), "NOT-FLAGS");
}

static bool client_filter_parse_capabilities(struct filter_input *in, struct filter_value *value)
{
    return client_filter_check_letters(in, BYTES("r"), "NOT-CAPA");
}

/* ---- Tests ---- */

static int client_filter_compare_ids(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

static bool client_filter_test_id(const struct filter_value *value, struct filter_subject subject)
{
    return bsearch(&subject.session->id, value->ids, value->id_count, sizeof(*value->ids),
        client_filter_compare_ids);
}

static bool client_filter_test_type(const struct filter_value *value, struct filter_subject subject)
{
    unsigned flags = subject.session->flags;
    return value->number == (flags & SESSION_REPLICA         ? CLIENT_REPLICA
                                : flags & SESSION_PRIMARY    ? CLIENT_PRIMARY
                                : flags & SESSION_SUBSCRIBED ? CLIENT_PUBSUB
                                                             : CLIENT_NORMAL);
}

/* text: NULL if the session has none. */
static bool client_filter_is_text(const struct filter_value *value, const char *text)
{
    return text && bytes_equal(buffer_bytes(&value->text), bytes_of(text));
}

static bool client_filter_test_peer(const struct filter_value *value, struct filter_subject subject)
{
    return client_filter_is_text(value, subject.session->peer);
}

static bool client_filter_test_local(
    const struct filter_value *value, struct filter_subject subject)
{
    return client_filter_is_text(value, subject.session->local);
}

/* The address is "127.0.0.1:7001" or "[::1]:7001". */
static bool client_filter_test_ip(const struct filter_value *value, struct filter_subject subject)
{
    const char *peer = subject.session->peer, *colon = strrchr(peer, ':');
    if (!colon || subject.session->flags & SESSION_UNIX_SOCKET)
        return false;
    size_t bracket = peer[0] == '[';
    struct bytes ip = { peer + bracket, (size_t)(colon - peer) - 2 * bracket };
    return bytes_equal(buffer_bytes(&value->text), ip);
}

static bool client_filter_test_user(const struct filter_value *value, struct filter_subject subject)
{
    return !(subject.session->flags & SESSION_PRIMARY) &&
           client_filter_is_text(value, acl_session_user_name(subject.session));
}

static bool client_filter_test_name(const struct filter_value *value, struct filter_subject subject)
{
    return client_filter_is_text(value, subject.session->name);
}

static bool client_filter_test_library(
    const struct filter_value *value, struct filter_subject subject)
{
    return client_filter_is_text(value, subject.session->library_name);
}

static bool client_filter_test_version(
    const struct filter_value *value, struct filter_subject subject)
{
    return client_filter_is_text(value, subject.session->library_version);
}

static bool client_filter_test_age(const struct filter_value *value, struct filter_subject subject)
{
    return (subject.now - subject.session->created_ms) / 1000 >= value->number;
}

static bool client_filter_test_idle(const struct filter_value *value, struct filter_subject subject)
{
    return (subject.now - subject.session->active_ms) / 1000 >= value->number;
}

static bool client_filter_test_database(
    const struct filter_value *value, struct filter_subject subject)
{
    return subject.session->database == value->number;
}

static bool client_filter_test_flags(
    const struct filter_value *value, struct filter_subject subject)
{
    struct buffer flags = {};
    client_append_flags(&flags, subject.session);
    bool has = client_filter_has_letters(buffer_bytes(&flags), buffer_bytes(&value->text));
    buffer_free(&flags);
    return has;
}

static bool client_filter_test_capabilities(
    const struct filter_value *value, struct filter_subject subject)
{
    return client_filter_has_letters(
        bytes_of(client_capabilities(subject.session)), buffer_bytes(&value->text));
}

/* ---- The table ---- */

static const struct filter_row {
    const char *name;
    bool (*parse)(struct filter_input *in, struct filter_value *value); /* NULL: takes any text */
    bool (*test)(const struct filter_value *value, struct filter_subject subject);
    bool has_negation;
    bool is_specific; /* see client_filter_is_specific */
} client_filter_rows[] = {
    { "id", client_filter_parse_ids, client_filter_test_id, true, true },
    { "type", client_filter_parse_type, client_filter_test_type, true, true },
    { "addr", NULL, client_filter_test_peer, true, true },
    { "laddr", NULL, client_filter_test_local, true, true },
    { "ip", NULL, client_filter_test_ip, true, true },
    { "flags", client_filter_parse_flags, client_filter_test_flags, true, true },
    { "user", client_filter_parse_user, client_filter_test_user, true, false },
    { "name", NULL, client_filter_test_name, true, false },
    { "lib-name", NULL, client_filter_test_library, true, false },
    { "lib-ver", NULL, client_filter_test_version, true, false },
    { "db", client_filter_parse_database, client_filter_test_database, true, false },
    { "capa", client_filter_parse_capabilities, client_filter_test_capabilities, true, false },
    { "maxage", client_filter_parse_seconds, client_filter_test_age, false, false },
    { "idle", client_filter_parse_seconds, client_filter_test_idle, false, false },
};
enum { CLIENT_FILTERS = sizeof(client_filter_rows) / sizeof(*client_filter_rows) };

struct client_filter {
    struct filter_value values[CLIENT_FILTERS][2]; /* by row; the second is for its negation */
    uint64_t skipped; /* ID of the session that SKIPME skips; 0: none */
};

/* Parses the value at in->at for the filter with this name. */
static bool client_filter_parse_one(
    struct client_filter *filter, struct bytes name, struct filter_input *in)
{
    struct bytes text = in->call->argv[in->at];
    if (bytes_is(name, "skipme") && (bytes_is(text, "yes") || bytes_is(text, "no"))) {
        filter->skipped = bytes_is(text, "yes") ? in->call->session->id : 0;
        return true;
    }
    in->is_negated = name.len > 4 && bytes_is((struct bytes){ name.data, 4 }, "not-");
    if (in->is_negated)
        name = (struct bytes){ name.data + 4, name.len - 4 };
    for (size_t i = 0; i < CLIENT_FILTERS; i++) {
        const struct filter_row *row = &client_filter_rows[i];
        if (!bytes_is(name, row->name) || (in->is_negated && !row->has_negation))
            continue;
        struct filter_value *value = &filter->values[i][in->is_negated];
        value->is_given = true;
        value->text.len = 0;
        buffer_append(&value->text, text.data, text.len);
        in->name = row->name;
        return !row->parse || row->parse(in, value);
    }
    call_error_syntax(in->call);
    return false;
}

static bool client_filter_parse_all(struct client_filter *filter, struct call *call, bool kills)
{
    struct filter_input in = { .call = call, .kills = kills, .at = 2 };
    if (kills && call->argc == 3)
        return client_filter_parse_one(filter, BYTES("addr"), &in);
    filter->skipped = kills ? call->session->id : 0;
    for (; in.at < call->argc; in.at++) {
        struct bytes name = call->argv[in.at++];
        if (in.at == call->argc) {
            call_error_syntax(call);
            return false;
        }
        if (!client_filter_parse_one(filter, name, &in))
            return false;
    }
    return true;
}

struct client_filter *client_filter_parse(struct call *call, bool kills)
{
    struct client_filter *filter = memory_alloc_zeroed(1, sizeof(*filter));
    if (!client_filter_parse_all(filter, call, kills)) {
        client_filter_free(filter);
        return NULL;
    }
    for (size_t i = 0; i < 2 * CLIENT_FILTERS; i++) {
        struct filter_value *value = &filter->values[i / 2][i % 2];
        if (value->id_count > 0)
            qsort(value->ids, value->id_count, sizeof(*value->ids), client_filter_compare_ids);
    }
    return filter;
}

void client_filter_free(struct client_filter *filter)
{
    for (size_t i = 0; i < 2 * CLIENT_FILTERS; i++) {
        buffer_free(&filter->values[i / 2][i % 2].text);
        free(filter->values[i / 2][i % 2].ids);
    }
    free(filter);
}

bool client_filter_matches(
    const struct client_filter *filter, const struct session *session, int64_t now)
{
    struct filter_subject subject = { session, now };
    for (size_t i = 0; i < CLIENT_FILTERS; i++) {
        const struct filter_value *wanted = &filter->values[i][0],
                                  *unwanted = &filter->values[i][1];
        if ((wanted->is_given && !client_filter_rows[i].test(wanted, subject)) ||
            (unwanted->is_given && client_filter_rows[i].test(unwanted, subject)))
            return false;
    }
    return session->id != filter->skipped;
}

bool client_filter_is_specific(const struct client_filter *filter)
{
    for (size_t i = 0; i < CLIENT_FILTERS; i++)
        if (client_filter_rows[i].is_specific && filter->values[i][0].text.len > 0)
            return true;
    return false;
}
