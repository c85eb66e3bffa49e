/* Reads the values and expiries of a group of keys from the source.
 *
 * Both must be read atomically, or a key that a client sets in between becomes permanent or
 * expires early. So they are read in a transaction. A source may refuse that: the user isn't
 * allowed to use MULTI, or its memory is full. Then the expiry is read before and after the value,
 * and the key is read again if they differ. */
#include "console/cli/import.h"

#include "console/cli/cli_route.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include <string.h>

enum {
    LOOK_KEYS = 100,
    READS_MAX = 100,   /* of one key */
    SAME_TTL_MS = 100, /* how much PTTL may drop between two calls */
    TTL_NO_KEY = -2,
    READ_MS = 60000, /* without --timeout; DUMP of a large key takes many seconds */
};

/* --- answers --- */

static bool import_has_answers(void *context)
{
    return ((struct import *)context)->waiting == 0;
}

/* Returns whether there is a reply other than an error. An error is recorded, unless it is a
 * redirect or CLUSTERDOWN, or the source `may_refuse`. */
static bool import_take_answer(
    struct import_key *key, const struct client_answer *answer, bool may_refuse)
{
    struct import *import = key->import;
    struct reply_redirect redirect;
    import->waiting--;
    if (answer->error == NULL)
        return true;
    if (answer->reply != NULL && reply_redirect_parse(answer->reply, &redirect)) {
        key->elsewhere = key->redirected = true;
        import->moving |= redirect.ask;
    } else if (reply_error_is(answer->reply, "CLUSTERDOWN")) {
        key->redirected = true;
    } else if (!may_refuse && reply_error_is(answer->reply, "NOPERM") &&
               strstr(answer->error, " key") != NULL) {
        struct error error;
        error_set(&error, "%s. The user on the source must be allowed to read all keys (~*)",
            answer->error);
        import_keep_failure(import, error.text);
    } else if (answer->reply == NULL || !may_refuse) {
        import_keep_failure(import, answer->error);
    }
    return false;
}

/* The key has been read. PTTL may be 0 for a key that is about to expire. */
static void import_set_expiry(struct import_key *key, int64_t ttl)
{
    key->expiry = ttl < 0 ? 0 : ttl + (key->import->old ? key->import->clock : 0);
    key->read = true;
}

static void import_on_time(void *context, struct client_answer *answer)
{
    struct import_key *key = context;
    if (import_take_answer(key, answer, false) && !reply_time(answer->reply, &key->import->clock))
        import_keep_failure(key->import, "the source's reply to TIME is invalid");
}

static void import_on_queued(void *context, struct client_answer *answer)
{
    import_take_answer(context, answer, true);
}

/* A MULTI that is refused uses up ASKING, so the redirects that follow don't tell why. */
static void import_on_multi(void *context, struct client_answer *answer)
{
    struct import_key *key = context;
    if (!import_take_answer(key, answer, true))
        key->import->no_transactions = true;
}

static void import_on_transaction(void *context, struct client_answer *answer)
{
    struct import_key *key = context;
    redisReply *reply = answer->reply;
    if (!import_take_answer(key, answer, true) || reply->elements != 2 ||
        reply->element[0]->type != REDIS_REPLY_INTEGER || reply_is_error(reply->element[1])) {
        key->import->no_transactions |= !key->redirected;
        return;
    }
    import_set_expiry(key, reply->element[0]->integer);
    if (reply->element[1]->type == REDIS_REPLY_STRING) {
        key->value = reply->element[1];
        reply->element[1] = NULL;
    }
}

static void import_on_first_expiry(void *context, struct client_answer *answer)
{
    struct import_key *key = context;
    if (import_take_answer(key, answer, false))
        key->first_ttl = answer->reply->integer;
}

static void import_on_value(void *context, struct client_answer *answer)
{
    struct import_key *key = context;
    if (import_take_answer(key, answer, false) && answer->reply->type == REDIS_REPLY_STRING)
        key->value = client_answer_take(answer);
}

static void import_on_second_expiry(void *context, struct client_answer *answer)
{
    struct import_key *key = context;
    if (import_take_answer(key, answer, false) && !key->redirected) {
        int64_t ttl = answer->reply->integer, fall = key->first_ttl - ttl;
        bool same = fall == 0 || (key->import->old && ttl >= 0 && fall > 0 && fall <= SAME_TTL_MS);
        if (key->value == NULL || (same && ttl != TTL_NO_KEY))
            import_set_expiry(key, ttl);
    }
    if (!key->read) {
        freeReplyObject(key->value);
        key->value = NULL;
    }
}

/* --- requests --- */

static struct bytes import_expiry_command(const struct import *import)
{
    return import->old ? BYTES("PTTL") : BYTES("PEXPIRETIME");
}

/* argc is 2 for a command that takes the key's name, or else 1. */
static void import_send(struct client_node *node, struct import_key *key, struct bytes command,
    size_t argc, void (*done)(void *context, struct client_answer *answer))
{
    struct bytes argv[] = { command, key->name };
    int64_t limit = cli_request_ms(key->import->cli);
    key->import->waiting++;
    client_node_send(node, argv, argc, limit > 0 ? limit : READ_MS, done, key);
}

/* ASKING holds for one command, or for one transaction. */
static void import_send_asking(struct client_node *node, struct import_key *key)
{
    if (key->elsewhere)
        import_send(node, key, BYTES("ASKING"), 1, import_on_queued);
}

static void import_send_read(struct client_node *node, struct import_key *key)
{
    struct bytes expiry = import_expiry_command(key->import);
    key->redirected = false;
    if (key->import->old) /* for each key, because the source may stall between two of them */
        import_send(node, key, BYTES("TIME"), 1, import_on_time);
    import_send_asking(node, key);
    if (key->import->no_transactions) {
        import_send(node, key, expiry, 2, import_on_first_expiry);
        import_send_asking(node, key);
        import_send(node, key, BYTES("DUMP"), 2, import_on_value);
        import_send_asking(node, key);
        import_send(node, key, expiry, 2, import_on_second_expiry);
    } else {
        import_send(node, key, BYTES("MULTI"), 1, import_on_multi);
        import_send(node, key, expiry, 2, import_on_queued);
        import_send(node, key, BYTES("DUMP"), 2, import_on_queued);
        import_send(node, key, BYTES("EXEC"), 1, import_on_transaction);
    }
}

/* The node to ask for the key next; waits for a brief CLUSTERDOWN to end. NULL: there is a
 * failure. */
static struct client_node *import_find_holder(struct import *import, const struct import_key *key)
{
    struct bytes argv[] = { import_expiry_command(import), key->name };
    struct address address = *client_node_address(import->source);
    unsigned database = (unsigned)import->from.number;
    struct error error;
    if (!key->elsewhere && !key->redirected)
        return import->source;
    struct cli_route_request request = { argv, 2, database, .retries = true };
    redisReply *reply = cli_route(&import->reader, &request, &address, &error);
    if (import_check_reply(import, reply, &error) == NULL)
        return NULL;
    freeReplyObject(reply);
    return key->elsewhere ? cli_connection_database(&import->reader, &address, database)
                          : import->source;
}

static void import_read_again(struct import *import, struct import_key *key)
{
    if (key->redirected && !key->elsewhere && !import->changed && import->owners.len > 0 &&
        !slot_set_has(&import->owned, slot_of_key(key->name)))
        key->read = key->elsewhere = true; /* a stray: its slot has no owner */
    for (int i = 0; !key->read && import->failure[0] == '\0'; i++) {
        struct client_node *node = import_find_holder(import, key);
        if (i == READS_MAX) {
            import_keep_failure(
                import, "a key on the source changes or moves every time it is read");
        } else if (node != NULL) {
            import_send_read(node, key);
            client_run_until(import->client, import_has_answers, import, -1);
        }
    }
}

static void import_on_size(void *context, struct client_answer *answer)
{
    struct import_key *key = context;
    struct reply_redirect redirect;
    key->import->waiting--;
    if (answer->reply == NULL)
        import_keep_failure(key->import, answer->error);
    else if (answer->error == NULL)
        key->bytes = answer->reply->type == REDIS_REPLY_INTEGER ? answer->reply->integer : 0;
    else if (!reply_redirect_parse(answer->reply, &redirect) &&
             !reply_error_is(answer->reply, "CLUSTERDOWN"))
        key->import->no_sizes = true;
}

void import_read_sizes(struct import *import, size_t count)
{
    int64_t limit = cli_request_ms(import->cli);
    for (size_t i = 0; i < count && !import->no_sizes; i++) {
        struct bytes argv[] = { BYTES("MEMORY"), BYTES("USAGE"), import->keys[i].name,
            BYTES("SAMPLES"), BYTES("1000") };
        import->waiting++;
        client_node_send(
            import->source, argv, 5, limit > 0 ? limit : READ_MS, import_on_size, &import->keys[i]);
    }
    client_run_until(import->client, import_has_answers, import, -1);
}

void import_read_values(struct import *import, struct import_key *keys, size_t count)
{
    for (size_t i = 0; i < count; i++)
        import_send_read(import->source, &keys[i]);
    client_run_until(import->client, import_has_answers, import, -1);
    for (size_t i = 0; i < count && import->failure[0] == '\0' && !import->outdated; i++) {
        import_read_again(import, &keys[i]);
        if (keys[i].elsewhere && !import->changed && ++import->elsewhere % LOOK_KEYS == 0 &&
            import->failure[0] == '\0')
            import_look_at_owners(import); /* after a failover it is quicker to start over */
    }
}
