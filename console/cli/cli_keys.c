/* Requests keep their arguments until they are answered, because a redirect means sending them
 * again. Redirected requests are sent one by one from outside the event loop: there are few, and
 * only while slots move or a replica takes over. */
#include "console/cli/cli_keys.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/rdb.h"
#include "common/text.h"
#include "common/words.h"
#include "console/cli/cli_nodes.h"
#include "console/cli/cli_progress.h"
#include "console/cli/cli_route.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/open_slots.h"
#include "console/operation/operation_about.h"
#include <stdio.h>
#include <stdlib.h>

enum {
    WAITING_MAX = 4000,                   /* requests */
    WAITING_BYTES_MAX = 32 * 1024 * 1024, /* or one request, if it is larger */
    ANSWER_MS = 60000,                    /* timeout for an answer, plus one second per: */
    BYTES_PER_SECOND = 10 * 1024 * 1024,
    SHOWN_NAME_MAX = 60,
    LISTED_MAX = 100000, /* refused keys, and skipped ones */
    ARGUMENTS_MAX = 8,
    FAILOVERS_MAX = 5,
    BULK_LIMIT = 512 * 1024 * 1024,   /* the default of proto-max-bulk-len */
    QUERY_LIMIT = 1024 * 1024 * 1024, /* and of client-query-buffer-limit */
    QUERY_RESERVE = 64 * 1024,        /* for the other arguments, and the next request */
};

struct cli_keys_request {
    STAILQ_ENTRY(cli_keys_request) link;
    struct cli_keys *keys;
    struct address owner;
    unsigned database;
    bool replace;
    const char *skip_reason;
    struct buffer name,
        payload; /* no payload: deletes the key with `replace`, or else looks for it */
    struct cli_key_times times;
    char numbers[2][NUMBER_TEXT_MAX + 1]; /* times as text */
};

void cli_key_list_add(struct cli_key_list *list, unsigned database, struct bytes name)
{
    struct buffer shown = {};
    struct format where;
    size_t len = strlen(list->names);
    bool cut = name.len > SHOWN_NAME_MAX;
    words_quote(&shown, (struct bytes){ name.data, cut ? SHOWN_NAME_MAX : name.len });
    buffer_printf(&shown, "%s%s", cut ? "..." : "", format_in_database(&where, database));
    if (len + shown.len + 9 < sizeof list->names) {
        snprintf(list->names + len, sizeof list->names - len, "%s%.*s", len > 0 ? ", " : "",
            (int)shown.len, shown.data);
    } else if (len > 0 && list->names[len - 1] != '.') {
        snprintf(list->names + len, sizeof list->names - len, ", ...");
    }
    list->count++;
    buffer_free(&shown);
}

void cli_keys_report_refused(struct cli *cli, struct cli_key_list *list, unsigned database,
    struct bytes name, const char *why)
{
    struct buffer shown = {};
    struct format count;
    struct format where;
    cli_key_list_add(list, database, name);
    if (list->count > LISTED_MAX)
        return;
    words_quote(&shown, name);
    cli_progress_end(cli);
    cli_print(cli, "refused: %.*s%s: %s\n", (int)shown.len, shown.data,
        format_in_database(&where, database), why);
    fflush(stdout); /* the command may be killed */
    if (json_object_get(cli->document, "refused_keys") == NULL)
        cli_set(cli, "refused_keys", json_array());
    json_array_append_new(json_object_get(cli->document, "refused_keys"),
        json_pack("{s:s%, s:i, s:s}", "key", shown.data, shown.len, "database", (int)database,
            "reason", why));
    if (list->count == LISTED_MAX)
        cli_print(
            cli, "only the first %s refused keys are listed\n", format_count(&count, LISTED_MAX));
    buffer_free(&shown);
}

static void cli_key_list_merge(struct cli_key_list *list, const struct cli_key_list *more)
{
    size_t len = strlen(list->names);
    if (more->count > 0 && len + strlen(more->names) + 12 < sizeof list->names)
        text_print(
            list->names + len, sizeof list->names - len, "%s%s", len > 0 ? ", " : "", more->names);
    else if (len == 0)
        memcpy(list->names, more->names, sizeof list->names);
    else if (more->count > 0 && list->names[len - 1] != '.')
        snprintf(list->names + len, sizeof list->names - len, ", ...");
    list->count += more->count;
}

void cli_keys_add_refused(struct cli_keys *keys, const struct cli_keys *more)
{
    if (keys->refused.count == 0)
        memcpy(keys->refusal, more->refusal, sizeof keys->refusal);
    cli_key_list_merge(&keys->refused, &more->refused);
}

void cli_keys_init(struct cli_keys *keys, struct cli *cli, bool replace)
{
    *keys = (struct cli_keys){ .cli = cli, .replace = replace };
    STAILQ_INIT(&keys->redirected);
}

void cli_keys_keep_failure(struct cli_keys *keys, const char *failure)
{
    if (keys->failure[0] == '\0')
        snprintf(keys->failure, sizeof keys->failure, "%.399s", failure);
}

/* For a key that may or may not have been written. */
static void cli_keys_fail_request(struct cli_keys *keys, const char *failure)
{
    keys->has_gaps = true;
    cli_keys_keep_failure(keys, failure);
}

static void cli_keys_free_request(struct cli_keys_request *request)
{
    request->keys->waiting--;
    request->keys->waiting_bytes -= request->name.len + request->payload.len;
    buffer_free(&request->name);
    buffer_free(&request->payload);
    free(request);
}

static size_t cli_keys_write_arguments(struct cli_keys_request *request, struct bytes *argv)
{
    size_t argc = 0;
    const struct cli_key_times *times = &request->times;
    argv[argc++] = request->payload.len > 0 ? BYTES("RESTORE")
                   : request->replace       ? BYTES("UNLINK")
                                            : BYTES("EXISTS");
    argv[argc++] = buffer_bytes(&request->name);
    if (request->payload.len == 0)
        return argc;
    argv[argc++] =
        (struct bytes){ request->numbers[0], number_format(request->numbers[0], times->expiry) };
    argv[argc++] = buffer_bytes(&request->payload);
    if (times->expiry > 0)
        argv[argc++] = BYTES("ABSTTL");
    if (request->replace)
        argv[argc++] = BYTES("REPLACE");
    if (times->idle >= 0 || times->freq >= 0) {
        int64_t number = times->idle >= 0 ? times->idle : times->freq;
        argv[argc++] = times->idle >= 0 ? BYTES("IDLETIME") : BYTES("FREQ");
        argv[argc++] =
            (struct bytes){ request->numbers[1], number_format(request->numbers[1], number) };
    }
    return argc;
}

/* --- answers --- */

static const char cli_keys_long_name[] =
    "the name is too long for proto-max-bulk-len or client-query-buffer-limit";

static void cli_keys_refuse(struct cli_keys_request *request, struct bytes why)
{
    struct cli_keys *keys = request->keys;
    char where[ADDRESS_TEXT_MAX];
    struct error error;
    const char *type =
        request->payload.len > 0 ? rdb_type_name((uint8_t)request->payload.data[0]) : "deletion";
    error_set(&error, "%.*s (%s)", BYTES_SHOWN(why, 120), type);
    cli_keys_report_refused(
        keys->cli, &keys->refused, request->database, buffer_bytes(&request->name), error.text);
    if (keys->refusal[0] != '\0')
        return;
    address_format(where, &request->owner);
    bool has_reason = reply_bad_format_reason(why).len > 0 ||
                      bytes_start_with(why, BYTES("NOPERM")) || bytes_is(why, cli_keys_long_name);
    error_set(&error, "%.60s rejects %s%.70s (%s)%s: %.*s", where,
        request->payload.len > 0 ? "the value of " : "", keys->refused.names, type,
        has_reason ? "" : ", which may need a newer server, a module or another rdb-format",
        BYTES_SHOWN(why, 120));
    snprintf(keys->refusal, sizeof keys->refusal, "%.299s", error.text);
}

int cli_keys_fail_refused(struct cli *cli, const struct cli_keys *keys)
{
    struct format count;
    return cli_add_problem(cli, "%s key%s refused: %s\n%s",
        format_count(&count, keys->refused.count), keys->refused.count == 1 ? "" : "s",
        keys->refused.names, keys->refusal);
}

static void cli_keys_report_skipped(const struct cli_keys_request *request)
{
    struct cli_keys *keys = request->keys;
    struct buffer name = {};
    struct format text;
    if (++keys->skipped > LISTED_MAX)
        return;
    words_quote(&name, buffer_bytes(&request->name));
    cli_progress_end(keys->cli);
    cli_announce(keys->cli, "skipped: %.*s%s: %s", (int)name.len, name.data,
        format_in_database(&text, request->database), request->skip_reason);
    if (keys->skipped == LISTED_MAX)
        cli_announce(keys->cli, "only the first %s skipped keys are listed",
            format_count(&text, LISTED_MAX));
    buffer_free(&name);
}

/* Other errors are about the node, or about the command. */
static bool cli_keys_is_about_key(const struct cli_keys_request *request, const redisReply *reply)
{
    return (reply_error_is(reply, "ERR") && request->payload.len > 0) ||
           (reply_error_is(reply, "NOPERM") && strstr(reply->str, "to access") != NULL);
}

/* Returns whether the request is to be sent again. */
static bool cli_keys_take_reply(struct cli_keys_request *request, const redisReply *reply)
{
    struct cli_keys *keys = request->keys;
    struct reply_redirect redirect;
    struct bytes text = { "", 0 };
    reply_text(reply, &text);
    if (reply_redirect_parse(reply, &redirect)) {
        slot_set_add(&keys->rerouted, slot_of_key(buffer_bytes(&request->name)));
        return true;
    }
    if (reply->type == REDIS_REPLY_INTEGER && request->payload.len == 0) {
        if (request->replace)
            keys->written++;
        else if (reply->integer > 0)
            cli_key_list_add(&keys->existing, request->database, buffer_bytes(&request->name));
    } else if (reply_is_ok(reply)) {
        keys->written++;
        keys->bytes += (int64_t)request->payload.len;
    } else if (reply_error_is(reply, "BUSYKEY") && request->skip_reason != NULL) {
        cli_keys_report_skipped(request);
    } else if (reply_error_is(reply, "BUSYKEY")) {
        cli_key_list_add(&keys->existing, request->database, buffer_bytes(&request->name));
    } else if (cli_keys_is_about_key(request, reply)) {
        if (request->payload.len > 0 || request->replace) /* not for EXISTS: a write follows */
            cli_keys_refuse(request, text);
    } else {
        char where[ADDRESS_TEXT_MAX];
        struct error error;
        address_format(where, &request->owner);
        error_set(&error, "%s: %.*s", where, BYTES_SHOWN(text, 250));
        cli_keys_fail_request(keys, error.text);
    }
    return false;
}

static void cli_keys_on_answer(void *context, struct client_answer *answer)
{
    struct cli_keys_request *request = context;
    if (answer->result != CLIENT_ANSWERED) {
        cli_keys_fail_request(request->keys, answer->error);
    } else if (reply_error_is(answer->reply, "CLUSTERDOWN") ||
               cli_keys_take_reply(request, answer->reply)) {
        STAILQ_INSERT_TAIL(&request->keys->redirected, request, link);
        return;
    }
    cli_keys_free_request(request);
}

/* --- values that are too large --- */

/* The lowest value of the directive on any primary. */
static uint64_t cli_keys_find_limit(struct cli *cli, const char *directive, uint64_t otherwise)
{
    struct bytes argv[] = { BYTES("CONFIG"), BYTES("GET"), bytes_of(directive) }, text;
    struct cli_nodes nodes;
    uint64_t limit, least = UINT64_MAX;
    if (cli_nodes_choose_primaries(cli, &nodes) == CLI_DONE) {
        cli_nodes_ask(cli, &nodes, argv, 3);
        for (size_t i = 0; i < nodes.count; i++) {
            const redisReply *reply = nodes.items[i].reply;
            if (reply != NULL && reply->elements == 2 && reply_text(reply->element[1], &text) &&
                number_parse_unsigned(text, &limit) && limit < least)
                least = limit;
        }
    }
    cli_nodes_free(&nodes);
    return least != UINT64_MAX ? least : otherwise;
}

uint64_t cli_keys_find_largest(struct cli *cli)
{
    cli->bulk_limit = cli_keys_find_limit(cli, "proto-max-bulk-len", BULK_LIMIT);
    cli->query_limit = cli_keys_find_limit(cli, "client-query-buffer-limit", QUERY_LIMIT);
    uint64_t query = cli->query_limit - QUERY_RESERVE;
    return cli->bulk_limit < query ? cli->bulk_limit : query;
}

bool cli_keys_name_fits(const struct cli *cli, struct bytes name, size_t payload_len)
{
    return cli->bulk_limit == 0 ||
           (name.len <= cli->bulk_limit &&
               name.len + payload_len <= cli->query_limit - QUERY_RESERVE / 2);
}

void cli_keys_refuse_large(
    struct cli_keys *keys, unsigned database, struct bytes name, uint64_t largest)
{
    struct format size;
    cli_keys_report_refused(keys->cli, &keys->refused, database, name, CLI_KEYS_TOO_LARGE);
    if (keys->refusal[0] == '\0')
        text_print(keys->refusal, sizeof keys->refusal,
            "the value of %.70s is larger than the %s that the nodes accept; raise "
            "proto-max-bulk-len and client-query-buffer-limit",
            keys->refused.names, format_bytes(&size, (int64_t)largest));
}

/* --- sending --- */

int64_t cli_keys_limit(const struct cli_keys *keys, size_t len)
{
    int64_t limit = cli_request_ms(keys->cli) > 0 ? cli_request_ms(keys->cli) : ANSWER_MS;
    return limit + (int64_t)len * 1000 / BYTES_PER_SECOND;
}

static bool cli_keys_ask_room(struct cli_keys *keys, const struct address *node, unsigned database,
    struct bytes name, int64_t need, struct error *why)
{
    struct cli_key_list key = {};
    char what[sizeof "the key " + sizeof key.names];
    cli_key_list_add(&key, database, name);
    snprintf(what, sizeof what, "the key %s", key.names);
    return cli_room_ask(keys->room, node, what, need, why);
}

/* The key needs room on the next node, too. */
static bool cli_keys_on_redirect(void *context, const struct address *next, struct error *error)
{
    const struct cli_keys_request *request = context;
    struct cli_keys *keys = request->keys;
    struct bytes name = buffer_bytes(&request->name);
    slot_set_add(&keys->rerouted, slot_of_key(name));
    if (request->payload.len == 0 ||
        !cli_room_is_watched(keys->room, model_find_address(keys->cli->model, next)))
        return true;
    int64_t need = cli_room_need(name, buffer_bytes(&request->payload));
    return cli_room_take(keys->room, next, need) ||
           cli_keys_ask_room(keys, next, request->database, name, need, error);
}

static void cli_keys_send_redirected(struct cli_keys *keys)
{
    struct cli_keys_request *request;
    while ((request = STAILQ_FIRST(&keys->redirected)) != NULL) {
        struct bytes argv[ARGUMENTS_MAX];
        struct error error;
        size_t argc = cli_keys_write_arguments(request, argv);
        STAILQ_REMOVE_HEAD(&keys->redirected, link);
        redisReply *reply = NULL;
        if (keys->failure[0] == '\0') {
            struct cli_route_request route = { argv, argc, request->database,
                cli_keys_limit(keys, request->payload.len), .retries = true,
                .on_redirect = cli_keys_on_redirect, .context = request };
            reply = cli_route(keys->cli, &route, &request->owner, &error);
            if (reply == NULL)
                cli_keys_keep_failure(keys, error.text);
        }
        if (reply == NULL || cli_keys_take_reply(request, reply))
            keys->has_gaps = true;
        freeReplyObject(reply);
        cli_keys_free_request(request);
    }
}

static bool cli_keys_has_room(void *context)
{
    const struct cli_keys *keys = context;
    return !STAILQ_EMPTY(&keys->redirected) ||
           (keys->waiting <= WAITING_MAX / 2 && keys->waiting_bytes <= WAITING_BYTES_MAX / 2);
}

static bool cli_keys_has_all(void *context)
{
    const struct cli_keys *keys = context;
    return !STAILQ_EMPTY(&keys->redirected) || keys->waiting == 0;
}

static void cli_keys_wait(struct cli_keys *keys, bool (*ready)(void *context))
{
    do {
        cli_keys_send_redirected(keys);
        if (!client_run_until(keys->cli->client, ready, keys, -1))
            cli_keys_keep_failure(keys, "interrupted");
    } while (!STAILQ_EMPTY(&keys->redirected) || !ready(keys));
}

struct address cli_keys_find_owner(const struct cli *cli, struct bytes name)
{
    int owner = cli->model->slots[slot_of_key(name)].owner;
    return owner != MODEL_NOBODY ? cli->model->nodes[owner]->address : cli->options.seed;
}

static bool cli_keys_send(struct cli_keys *keys, struct cli_keys_request *request)
{
    struct bytes argv[ARGUMENTS_MAX];
    size_t len = request->name.len + request->payload.len;
    if (keys->waiting >= WAITING_MAX || keys->waiting_bytes + len > WAITING_BYTES_MAX)
        cli_keys_wait(keys, len > WAITING_BYTES_MAX / 2 ? cli_keys_has_all : cli_keys_has_room);
    request->owner = cli_keys_find_owner(keys->cli, buffer_bytes(&request->name));
    request->keys = keys;
    keys->waiting++;
    keys->waiting_bytes += len;
    if (!cli_keys_name_fits(keys->cli, buffer_bytes(&request->name), request->payload.len)) {
        if (request->payload.len > 0 || request->replace)
            cli_keys_refuse(request, bytes_of(cli_keys_long_name));
        cli_keys_free_request(request);
        return keys->failure[0] == '\0';
    }
    client_node_send(cli_connection_database(keys->cli, &request->owner, request->database), argv,
        cli_keys_write_arguments(request, argv), cli_keys_limit(keys, keys->waiting_bytes),
        cli_keys_on_answer, request);
    return keys->failure[0] == '\0';
}

static struct cli_keys_request *cli_keys_new_request(unsigned database, struct bytes name)
{
    struct cli_keys_request *request = memory_alloc_zeroed(1, sizeof *request);
    request->database = database;
    buffer_append(&request->name, name.data, name.len);
    return request;
}

/* Returns whether the key's owner can take it without evicting keys. */
static bool cli_keys_find_room(
    struct cli_keys *keys, unsigned database, struct bytes name, struct bytes payload)
{
    struct error why;
    if (!cli_room_is_watched(keys->room, keys->cli->model->slots[slot_of_key(name)].owner))
        return true;
    struct address owner = cli_keys_find_owner(keys->cli, name);
    int64_t need = cli_room_need(name, payload);
    if (cli_room_take(keys->room, &owner, need))
        return true;
    if (cli_keys_finish(keys) && !cli_keys_ask_room(keys, &owner, database, name, need, &why))
        cli_keys_keep_failure(keys, why.text);
    return keys->failure[0] == '\0';
}

bool cli_keys_write(struct cli_keys *keys, unsigned database, struct bytes name,
    struct buffer *payload, const struct cli_key_times *times)
{
    if (!cli_keys_wants(keys, name) ||
        !cli_keys_find_room(keys, database, name, buffer_bytes(payload))) {
        buffer_free(payload);
        keys->has_gaps |= keys->failure[0] != '\0';
        return keys->failure[0] == '\0';
    }
    struct cli_keys_request *request = cli_keys_new_request(database, name);
    request->replace = keys->replace;
    request->skip_reason = keys->skip_reason;
    request->payload = *payload;
    request->times = *times;
    *payload = (struct buffer){};
    return cli_keys_send(keys, request);
}

bool cli_keys_delete(struct cli_keys *keys, unsigned database, struct bytes name)
{
    struct cli_keys_request *request = cli_keys_new_request(database, name);
    request->replace = true;
    return cli_keys_send(keys, request);
}

bool cli_keys_look_for(struct cli_keys *keys, unsigned database, struct bytes name)
{
    return cli_keys_send(keys, cli_keys_new_request(database, name));
}

bool cli_keys_finish(struct cli_keys *keys)
{
    cli_keys_wait(keys, cli_keys_has_all);
    return keys->failure[0] == '\0';
}

/* --- primaries that restart or are replaced --- */

const char cli_keys_old_values[] =
    "a primary was restarted, replaced or emptied in the meantime, so keys "
    "that were written there may have their old values again";

bool cli_keys_wants(const struct cli_keys *keys, struct bytes name)
{
    return keys->only == NULL || slot_set_has(keys->only, slot_of_key(name));
}

bool cli_keys_look(struct cli_keys *keys)
{
    if (cli_interrupt_look(keys->interrupt))
        cli_keys_keep_failure(keys, "interrupted");
    return keys->failure[0] == '\0';
}

/* The primaries that answer, as {"NODE ID": "RUN ID"}. The caller owns the object. */
static json_t *cli_keys_list_primaries(const struct model *model)
{
    json_t *primaries = json_object();
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node->replica && !model_node_is_lost(node))
            json_object_set_new(primaries, node->id.text, json_string(node->run_id));
    }
    return primaries;
}

static bool cli_keys_has_restarted(const json_t *primaries, const struct model_node *node)
{
    const char *run_id = json_string_value(json_object_get(primaries, node->id.text));
    return run_id != NULL && strcmp(run_id, node->run_id) != 0;
}

/* Who had the slots when their keys were written. */
struct cli_keys_owners {
    struct node_id ids[SLOT_COUNT];
    uint64_t epochs[SLOT_COUNT]; /* of these nodes */
    json_t *primaries;           /* owned; see cli_keys_list_primaries */
    json_t *histories;           /* owned; master_replid2 by node ID. A promotion changes it. */
    /* A new node with a second replication ID counts as promoted, although it may only have been
     * reset. That is harmless if no clients write. */
    bool suspects_new_nodes;
};

static void cli_keys_note_owners(const struct cli_keys *keys, struct cli_keys_owners *owners)
{
    const struct model *model = keys->cli->model;
    owners->suspects_new_nodes = keys->is_sole_writer;
    json_decref(owners->primaries);
    owners->primaries = cli_keys_list_primaries(model);
    json_decref(owners->histories);
    owners->histories = json_object();
    for (size_t i = 0; i < model->node_count; i++)
        if (finding_has_figures(model->nodes[i]))
            json_object_set_new(owners->histories, model->nodes[i]->id.text,
                json_string(model->nodes[i]->figures.replid2));
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        int owner = model->slots[slot].owner;
        owners->ids[slot] =
            owner != MODEL_NOBODY ? model->nodes[owner]->id : (struct node_id){ "" };
        owners->epochs[slot] = owner != MODEL_NOBODY ? model->nodes[owner]->config_epoch : 0;
    }
}

/* If a primary goes down after it has received its last key, no write fails to reveal that. */
static bool cli_keys_check_primaries(
    struct cli_keys *keys, const struct model *model, const json_t *primaries)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        struct error failure;
        if (node->slot_count > 0 && model_node_is_lost(node) &&
            json_object_get(primaries, node->id.text) != NULL) {
            error_set(&failure, "%s in this cluster doesn't answer, and may have lost keys",
                finding_node_name(model, i).text);
            cli_keys_keep_failure(keys, failure.text);
            return false;
        }
    }
    return true;
}

/* Whether a slot's owner `before` has restarted, failed or become a replica since it was noted, or
 * will when it hears that another node of its shard has taken over. A migrated slot also counts if
 * its new owner has restarted. */
static bool cli_keys_may_be_lost(
    const json_t *primaries, const struct model_node *before, const struct model_node *now)
{
    return cli_keys_has_restarted(primaries, before) || cli_keys_has_restarted(primaries, now) ||
           (now != before &&
               (before->replica || model_node_is_lost(before) || before->shard == now->shard));
}

/* Comparing slot owners misses a failover that was reversed, or that followed a slot move. */
static bool cli_keys_was_promoted(
    const struct cli_keys_owners *owners, const struct model_node *node)
{
    const char *history = json_string_value(json_object_get(owners->histories, node->id.text));
    return node->figures.second_offset > 0 &&
           (history == NULL ? owners->suspects_new_nodes
                            : strcmp(history, node->figures.replid2) != 0);
}

static bool cli_keys_had_failover(const struct model *model, const struct cli_keys_owners *owners)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (cli_keys_was_promoted(owners, model->nodes[i]) ||
            cli_keys_has_restarted(owners->primaries, model->nodes[i]))
            return true;
    return false;
}

/* Whether the noted primaries are running, and no others. */
static bool cli_keys_has_same_primaries(const struct model *model, const json_t *primaries)
{
    json_t *now = cli_keys_list_primaries(model);
    bool same = json_equal(now, primaries);
    json_decref(now);
    return same;
}

/* The target of an open slot gets its new keys. target may be MODEL_NOBODY. */
static bool cli_keys_target_has_failed(
    const struct model *model, const struct cli_keys_owners *owners, int target)
{
    const struct model_node *node = target != MODEL_NOBODY ? model->nodes[target] : NULL;
    return node != NULL &&
           (node->replica || model_node_is_lost(node) || cli_keys_was_promoted(owners, node) ||
               cli_keys_has_restarted(owners->primaries, node));
}

/* Finds the slots whose keys may have been lost since the owners were noted. False: there are none,
 * or keys->failure is set. */
static bool cli_keys_find_failovers(
    struct cli_keys *keys, const struct cli_keys_owners *owners, struct slot_set *slots)
{
    const struct model *model = cli_model(keys->cli);
    *slots = (struct slot_set){};
    if (model == NULL) {
        cli_keys_keep_failure(keys, keys->cli->error);
        return false;
    }
    if (!cli_keys_check_primaries(keys, model, owners->primaries))
        return false;
    bool had_failover = cli_keys_had_failover(model, owners), has_moves = false,
         has_returns = false;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        int now = model->slots[slot].owner, before = model_find_id(model, &owners->ids[slot]);
        int target = open_slots_named_target(&model->slots[slot]);
        if (now == MODEL_NOBODY)
            continue;
        bool was_rerouted = slot_set_has(&keys->rerouted, slot);
        bool may_have_moved = now != before || target != MODEL_NOBODY ||
                              model->nodes[now]->config_epoch != owners->epochs[slot];
        /* It may have passed through a node that has failed, or its move was given up. That alone
         * doesn't justify undoing what clients have deleted. */
        bool has_returned = was_rerouted && now == before && target == MODEL_NOBODY;
        bool is_suspect = has_returned || (may_have_moved && had_failover);
        if (before == MODEL_NOBODY || cli_keys_was_promoted(owners, model->nodes[now]) ||
            cli_keys_was_promoted(owners, model->nodes[before]) ||
            cli_keys_may_be_lost(owners->primaries, model->nodes[before], model->nodes[now]) ||
            (was_rerouted && cli_keys_target_has_failed(model, owners, target)) ||
            (is_suspect && keys->is_sole_writer)) {
            slot_set_add(slots, slot);
        } else {
            has_moves |= may_have_moved || was_rerouted;
            has_returns |= has_returned;
        }
    }
    keys->may_have_old_values |= has_moves && had_failover && keys->replace;
    keys->rerouted = (struct slot_set){};
    bool is_uncertain =
        has_returns ||
        (has_moves && (had_failover || !cli_keys_has_same_primaries(model, owners->primaries)));
    if (is_uncertain && !keys->is_sole_writer) /* see follow_note_primaries */
        cli_announce(keys->cli,
            "warning: slots were moving while keys were being written, and slotctl can't tell "
            "whether a node has lost any. If a node has failed or was restarted, or if a move was "
            "abandoned, %s: run slotctl check, and then %s",
            keys->replace ? "keys may be missing or have their old values" : "keys may be missing",
            keys->replace ? "run this command again" : "copy those keys again");
    return !slot_set_is_empty(slots);
}

/* Writes the keys of these slots again. */
static void cli_keys_repeat(struct cli_keys *keys, const struct slot_set *slots,
    void (*write)(void *context, struct cli_keys *keys), void *context)
{
    struct cli_keys again;
    struct format count;
    cli_keys_init(&again, keys->cli, keys->replace && keys->is_sole_writer);
    again.only = slots;
    again.room = keys->room;
    cli_room_forget_budgets(keys->room);
    again.interrupt = keys->interrupt;
    write(context, &again);
    if (!cli_keys_finish(&again))
        cli_keys_keep_failure(keys, again.failure);
    cli_keys_add_refused(keys, &again);
    keys->rerouted = again.rerouted;
    keys->may_have_old_values |= again.existing.count > 0;
    if (again.written > 0 || again.existing.count > 0)
        cli_print(keys->cli, "a primary was restarted, replaced or emptied in the meantime; "
                             "slotctl check shows whether it has lost other keys\n");
    if (keys->is_sole_writer) /* these include deletions, and new changes */
        keys->written += again.written;
    else if (again.written > 0)
        cli_print(keys->cli, "  %s written again, even if clients had deleted them\n",
            format_keys(&count, again.written));
    if (again.existing.count > 0)
        cli_print(keys->cli, "  %s skipped, although that node may have older values\n",
            format_keys(&count, again.existing.count));
}

/* How often the node has run FLUSHALL or FLUSHDB; -1: it doesn't say. */
static int64_t cli_keys_count_flushes(struct cli *cli, struct cli_node *node)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("commandstats") }, info;
    if (!cli_node_ask(cli, node, argv, 2) || !reply_text(node->reply, &info))
        return -1;
    return (uint32_t)reply_command_calls(info, "flushall") +
           (uint32_t)reply_command_calls(info, "flushdb");
}

/* The first call stores the count of each node in `counts`, by node ID. The second one fails if
 * that of a primary with slots has increased. Nodes that have joined in between aren't checked. */
static void cli_keys_check_flushes(struct cli_keys *keys, json_t *counts, bool is_first)
{
    const struct model *model = keys->cli->model;
    for (int i = 0; i < (int)model->node_count && keys->failure[0] == '\0'; i++) {
        if ((!is_first && model->nodes[i]->slot_count == 0) || model_node_is_lost(model->nodes[i]))
            continue;
        struct cli_node node = { .id = model->nodes[i]->id, .address = model->nodes[i]->address };
        struct error failure;
        error_set(&failure,
            "a client has flushed %s in this cluster, which may have deleted keys that were "
            "already copied",
            finding_node_name(model, i).text);
        int64_t count = cli_keys_count_flushes(keys->cli, &node);
        const json_t *before = json_object_get(counts, node.id.text);
        if (before != NULL && count > json_integer_value(before))
            cli_keys_keep_failure(keys, failure.text);
        else if (count >= 0)
            json_object_set_new(counts, node.id.text, json_integer(count));
        freeReplyObject(node.reply);
    }
}

bool cli_keys_write_all(
    struct cli_keys *keys, void (*write)(void *context, struct cli_keys *keys), void *context)
{
    struct cli_keys_owners *owners = memory_alloc_zeroed(1, sizeof *owners);
    struct slot_set slots;
    struct cli_interrupt interrupt;
    cli_interrupt_catch(&interrupt, keys->cli);
    keys->interrupt = &interrupt;
    keys->cli->operating = true; /* it stops cleanly after a signal */
    cli_keys_note_owners(keys, owners);
    json_t *flushes = json_object();
    cli_keys_check_flushes(keys, flushes, true);
    write(context, keys);
    for (int i = 0; cli_keys_finish(keys) && cli_keys_find_failovers(keys, owners, &slots); i++) {
        cli_keys_note_owners(keys, owners);
        if (i < FAILOVERS_MAX)
            cli_keys_repeat(keys, &slots, write, context);
        else
            cli_keys_keep_failure(keys, "there were too many failovers");
    }
    cli_keys_check_flushes(keys, flushes, false);
    json_decref(flushes);
    keys->cli->operating = false;
    keys->interrupt = NULL;
    cli_interrupt_release(&interrupt);
    json_decref(owners->primaries);
    json_decref(owners->histories);
    free(owners);
    return keys->failure[0] == '\0';
}

json_t *cli_keys_about(
    const struct cli *cli, const char *name, const char *summary, const char *line)
{
    const struct model *model = cli->model;
    json_t *about = operation_about_command(
        name, summary, json_pack("[s]", line), json_array(), json_array(), json_array());
    json_object_set_new(about, "writes_keys", json_true());
    for (size_t i = 0; i < model->node_count; i++)
        if (node_id_is_set(&model->nodes[i]->id))
            json_object_set_new(
                json_object_get(about, "nodes"), model->nodes[i]->id.text, json_array());
    return about;
}
