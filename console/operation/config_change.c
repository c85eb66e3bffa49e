/* One node is changed after the other. Where one refuses, those before it get their old values
 * again. */
#include "console/operation/config_change.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/read_only.h"
#include "console/client/secret_words.h"
#include "console/model/model.h"
#include "console/model/poll.h"
#include "console/operation/state_file.h"
#include <stdlib.h>
#include <string.h>

enum { KEPT_MAX = 100 };

enum phase { CHANGING, REVERTING, REWRITING };

struct config_change {
    char *directive;
    json_t *from, *to; /* owned */
    json_t *undone;    /* owned; the values that taking it back sets, as they are kept */
    struct config_node *nodes;
    size_t count;
    bool rewrite, undo;
    enum phase phase;
    size_t next; /* the node that is asked, or will be */
    struct client *client;
    /* One for each node, which stays open: a new one might need the new port or password. NULL: none
     * yet. */
    struct client_node **connections;
    const struct model *model;   /* see struct config_request */
    struct client_request *sent; /* the present one */
    char error[400];             /* empty: none so far */
    bool half;                   /* a node may have kept the new value */
    void (*done)(void *context, const char *error);
    void *context;
};

static const char config_change_file[] = "config";

/* --- The old values --- */

/* Whether a user hasn't damaged this part of the file. Passwords are null. */
static bool config_change_is_valid(const json_t *kept)
{
    const char *id;
    json_t *value, *values = json_object_get(kept, "values");
    json_object_foreach(values, id, value)
    {
        if (!json_is_string(value) && !json_is_null(value))
            return false;
    }
    return json_is_string(json_object_get(kept, "name"));
}

/* Whether it was a change of this directive (NULL: any) at one of these nodes. */
static bool config_change_is_of(
    const json_t *kept, const struct config_node *nodes, size_t count, const char *directive)
{
    if (!config_change_is_valid(kept) ||
        (directive != NULL &&
            strcmp(json_string_value(json_object_get(kept, "name")), directive) != 0))
        return false;
    for (size_t i = 0; i < count; i++)
        if (json_object_get(json_object_get(kept, "values"), nodes[i].id.text) != NULL)
            return true;
    return false;
}

json_t *config_change_last_of(
    const struct config_node *nodes, size_t count, const char *directive, struct error *error)
{
    json_t *all = state_file_read(config_change_file, error), *kept = NULL;
    if (all == NULL)
        return NULL;
    for (size_t i = json_array_size(all); i-- > 0 && kept == NULL;)
        if (config_change_is_of(json_array_get(all, i), nodes, count, directive))
            kept = json_incref(json_array_get(all, i));
    json_decref(all);
    if (kept == NULL) {
        error_set(error, "slotctl has no record of a change on these nodes%s%.100s",
            directive != NULL ? " to " : "", directive != NULL ? directive : "");
        return NULL;
    }
    const char *name = json_string_value(json_object_get(kept, "name"));
    if (secret_words_is_directive(name)) {
        error_set(error,
            "%.60s was changed last, but slotctl doesn't store passwords: set the old one "
            "yourself. config undo NAME undoes the last change to another directive",
            name);
        json_decref(kept);
        return NULL;
    }
    return kept;
}

json_t *config_change_last(const struct config_node *nodes, size_t count, struct error *error)
{
    return config_change_last_of(nodes, count, NULL, error);
}

/* The old values of the nodes that are changed. */
static json_t *config_change_old_values(const struct config_change *change)
{
    json_t *values = json_object(), *old;
    const char *id;
    json_object_foreach(change->from, id, old)
    {
        if (json_object_get(change->to, id) != NULL)
            json_object_set_new(values, id,
                secret_words_is_directive(change->directive) ? json_null() : json_incref(old));
    }
    return values;
}

/* Where the nodes are before the change. */
static json_t *config_change_addresses(const struct config_change *change)
{
    json_t *addresses = json_object();
    char text[ADDRESS_TEXT_MAX];
    for (size_t i = 0; i < change->count; i++) {
        address_format(text, &change->nodes[i].address);
        if (json_object_get(change->undone, change->nodes[i].id.text) != NULL)
            json_object_set_new(addresses, change->nodes[i].id.text, json_string(text));
    }
    return addresses;
}

static bool config_change_keep(const struct config_change *change, struct error *error)
{
    json_t *all = state_file_read(config_change_file, error);
    if (all == NULL)
        return false;
    json_array_append_new(all, json_pack("{s:I,s:s,s:O,s:o}", "at", (json_int_t)client_wall_clock(),
                                   "name", change->directive, "values", change->undone, "addresses",
                                   config_change_addresses(change)));
    while (json_array_size(all) > KEPT_MAX)
        json_array_remove(all, 0);
    bool kept = state_file_write(config_change_file, all, error);
    json_decref(all);
    return kept;
}

/* Whether each of these values is among the kept ones. */
static bool config_change_has_values(const json_t *kept, json_t *values)
{
    const char *id;
    json_t *value;
    json_object_foreach(values, id, value)
    {
        if (!json_equal(json_object_get(json_object_get(kept, "values"), id), value))
            return false;
    }
    return true;
}

/* Forgets a change that was taken back, or has failed. It is kept for the nodes that were left
 * out. */
static bool config_change_forget(const struct config_change *change, struct error *error)
{
    json_t *all = state_file_read(config_change_file, error);
    bool done = all != NULL;
    for (size_t i = json_array_size(all); i-- > 0;) {
        json_t *kept = json_array_get(all, i), *values = json_object_get(kept, "values"), *value;
        const char *id;
        if (config_change_is_of(kept, change->nodes, change->count, change->directive) &&
            config_change_has_values(kept, change->undone)) {
            json_object_foreach(change->undone, id, value)
            {
                json_object_del(values, id);
                json_object_del(json_object_get(kept, "addresses"), id);
            }
            if (json_object_size(values) == 0)
                json_array_remove(all, i);
            done = state_file_write(config_change_file, all, error);
            break;
        }
    }
    json_decref(all);
    return done;
}

/* CONFIG REWRITE has written all directives of the node, so undoing any of its changes must rewrite
 * the file, too. Otherwise, the change would be back after a restart. */
static bool config_change_mark_rewritten(const struct config_node *node, struct error *error)
{
    json_t *all = state_file_read(config_change_file, error), *kept;
    bool changed = false;
    size_t i;
    json_array_foreach(all, i, kept)
    {
        if (config_change_is_of(kept, node, 1, NULL) &&
            !json_is_true(json_object_get(kept, "rewritten"))) {
            json_object_set_new(kept, "rewritten", json_true());
            changed = true;
        }
    }
    bool done = all != NULL && (!changed || state_file_write(config_change_file, all, error));
    json_decref(all);
    return done;
}

/* --- Asking the nodes --- */

static void config_change_go_on(struct config_change *change);

/* The old values of a failed change are kept if a node may still have the new one. Otherwise, undo
 * would take back the change before it. */
static void config_change_end(struct config_change *change)
{
    struct error error;
    bool forgets = change->undo ? change->phase != REVERTING : config_change_is_undone(change);
    if (forgets && !config_change_forget(change, &error)) {
        char before[sizeof change->error];
        memcpy(before, change->error, sizeof before);
        text_print(change->error, sizeof change->error,
            "%.200s, but the record of the change remains, so the next undo will find it again: %s",
            before[0] != '\0' ? before : "the old values were restored", error.text);
    }
    change->done(change->context, change->error[0] != '\0' ? change->error : NULL);
}

static void config_change_refused(struct config_change *change, const char *why)
{
    const char *name = change->nodes[change->next].name;
    char before[sizeof change->error];
    memcpy(before, change->error, sizeof before);
    switch (change->phase) {
    case CHANGING:
        text_print(
            change->error, sizeof change->error, "%s: %s; the old values were restored", name, why);
        change->phase = REVERTING;
        break;
    case REVERTING:
        change->half = true;
        text_print(change->error, sizeof change->error, "%.250s; but %s may have the new value: %s",
            before, name, why);
        break;
    case REWRITING:
        text_print(change->error, sizeof change->error,
            "the value is set, but %s can't write it to its configuration file: %s", name, why);
        break;
    }
}

/* To the next node; backwards where the old values are set again. A node that hasn't answered may
 * have the new value, so it gets the old one, too. */
static void config_change_on_answer(void *context, struct client_answer *answer)
{
    struct config_change *change = context;
    struct error error;
    change->sent = NULL;
    bool unsure = change->phase == CHANGING &&
                  (answer->result == CLIENT_TIMEOUT || answer->result == CLIENT_LOST);
    if (answer->error != NULL)
        config_change_refused(change, answer->error);
    else if (change->phase == REWRITING &&
             !config_change_mark_rewritten(&change->nodes[change->next], &error) &&
             change->error[0] == '\0')
        text_print(change->error, sizeof change->error,
            "the value is set and written, but that can't be recorded, so config undo will need "
            "--rewrite: %s",
            error.text);
    if (!unsure)
        change->next += change->phase == REVERTING ? (size_t)-1 : 1;
    config_change_go_on(change);
}

/* To the next node. */
static struct client_node *config_change_connection(struct config_change *change)
{
    const struct config_node *next = &change->nodes[change->next];
    struct client_node **own = &change->connections[change->next], *polled = NULL;
    if (change->model != NULL && strcmp(change->directive, "maxclients") == 0)
        polled = model_poll_connection(change->model, model_find_id(change->model, &next->id));
    if (polled == NULL && *own == NULL)
        *own = client_node_new(change->client, &next->address);
    return polled != NULL ? polled : *own;
}

static void config_change_send(struct config_change *change, const char *value)
{
    struct client_node *node = config_change_connection(change);
    change->sent = change->phase == REWRITING
                       ? client_node_send_words(
                             node, 0, config_change_on_answer, change, "CONFIG", "REWRITE", NULL)
                       : client_node_send_words(node, 0, config_change_on_answer, change, "CONFIG",
                             "SET", change->directive, value, NULL);
}

/* Asks the next node that has something to do. Behind the last one the next phase begins. */
static void config_change_go_on(struct config_change *change)
{
    while (change->next < change->count) {
        const char *id = change->nodes[change->next].id.text;
        const json_t *to = json_object_get(change->to, id);
        const json_t *value = change->phase == REVERTING ? json_object_get(change->from, id) : to;
        if (to != NULL && value != NULL) {
            config_change_send(change, json_string_value(value));
            return;
        }
        change->next += change->phase == REVERTING ? (size_t)-1 : 1;
    }
    if (change->phase == CHANGING && change->rewrite) {
        change->phase = REWRITING;
        change->next = 0;
        config_change_go_on(change);
        return;
    }
    config_change_end(change);
}

/* Whether all values are the same. */
static bool config_change_is_uniform(const json_t *values)
{
    const char *id, *first = NULL;
    json_t *value;
    json_object_foreach((json_t *)values, id, value)
    {
        if (first != NULL && strcmp(first, json_string_value(value)) != 0)
            return false;
        first = json_string_value(value);
    }
    return true;
}

/* Where the node can be reached after the change: its port, and *host. Of the other ports that a node
 * has, none may be the port of another node on its host, either. */
static uint64_t config_change_new_port(
    const struct config_request *request, const struct config_node *node, const char **host)
{
    const char *value = json_string_value(json_object_get(request->to, node->id.text));
    const char *last = strrchr(request->directive, '-');
    uint64_t port;
    last = last != NULL ? last + 1 : request->directive;
    *host = node->address.ip;
    if (value == NULL)
        return node->address.port;
    if (strcmp(last, "port") == 0 && number_parse_unsigned(bytes_of(value), &port) && port > 0)
        return port;
    if ((strncmp(last, "ip", 2) == 0 || strcmp(last, "hostname") == 0) && value[0] != '\0')
        *host = value;
    return node->address.port;
}

/* A node whose old value isn't known would be left out. */
static bool config_change_check_values(const struct config_request *request, struct error *error)
{
    if (json_object_size(request->to) == 0)
        return error_set(error,
            "the value is not valid UTF-8; to set arbitrary bytes, use slotctl call CONFIG SET");
    for (size_t i = 0; i < request->count; i++) {
        const char *id = request->nodes[i].id.text;
        if (json_object_get(request->to, id) != NULL && json_object_get(request->from, id) == NULL)
            return error_set(error,
                "%s doesn't answer, has no %.60s, or has a value that is not valid UTF-8: set it "
                "on the other nodes only",
                request->nodes[i].name, request->directive);
    }
    return true;
}

bool config_change_check(const struct config_request *request, struct error *error)
{
    if (!config_change_check_values(request, error))
        return false;
    if (!config_change_is_own(request->directive))
        return true;
    if (json_object_size(request->to) > 1 && config_change_is_uniform(request->to) &&
        !config_change_is_uniform(request->from))
        return error_set(error, "%.60s must be different on each node: set it on one node only",
            request->directive);
    for (size_t i = 0; i < request->count; i++) {
        const struct config_node *one = &request->nodes[i];
        const char *host, *other_host;
        uint64_t port = config_change_new_port(request, one, &host);
        for (size_t j = 0; j < i; j++) {
            const struct config_node *other = &request->nodes[j];
            if (config_change_new_port(request, other, &other_host) == port &&
                strcmp(host, other_host) == 0 && !address_equal(&one->address, &other->address))
                return error_set(error,
                    "%s and %s would both be at %.100s:%llu: give each node its own %.60s",
                    other->name, one->name, host, (unsigned long long)port, request->directive);
        }
    }
    return true;
}

struct config_change *config_change_start(struct client *client,
    const struct config_request *request, void (*done)(void *context, const char *error),
    void *context, struct error *error)
{
    if (!read_only_permits(client_options(client), error) || !config_change_check(request, error))
        return NULL;
    struct config_change *change = memory_alloc_zeroed(1, sizeof *change);
    change->directive = memory_copy_text(request->directive);
    change->from = json_deep_copy(request->from);
    change->to = json_deep_copy(request->to);
    change->nodes = memory_copy(request->nodes, request->count * sizeof *request->nodes);
    change->connections = memory_alloc_zeroed(request->count, sizeof *change->connections);
    change->count = request->count;
    change->rewrite = request->rewrite;
    change->undo = request->undo;
    change->client = client;
    change->model = request->model;
    change->done = done;
    change->context = context;
    change->undone = change->undo ? json_incref(change->to) : config_change_old_values(change);
    if (!change->undo && !config_change_keep(change, error)) {
        error_prefix(error, "nothing was changed, because the old values can't be saved");
        config_change_free(change);
        return NULL;
    }
    config_change_go_on(change);
    return change;
}

bool config_change_is_undone(const struct config_change *change)
{
    return change->phase == REVERTING && !change->half;
}

void config_change_free(struct config_change *change)
{
    if (change == NULL)
        return;
    if (change->sent != NULL)
        client_request_forget(change->sent);
    for (size_t i = 0; i < change->count; i++)
        client_node_free(change->connections[i]);
    free(change->connections);
    json_decref(change->undone);
    json_decref(change->from);
    json_decref(change->to);
    free(change->directive);
    free(change->nodes);
    free(change);
}

/* --- Directives --- */

bool config_change_is_own(const char *directive)
{
    static const char *const own[] = { "aclfile", "appenddirname", "appendfilename",
        "availability-zone", "bind", "bind-source-addr", "bus-port", "cluster-announce-bus-port",
        "cluster-announce-client-ipv4", "cluster-announce-client-ipv6",
        "cluster-announce-client-port", "cluster-announce-client-tls-port",
        "cluster-announce-hostname", "cluster-announce-human-nodename", "cluster-announce-ip",
        "cluster-announce-port", "cluster-announce-tls-port", "cluster-config-file", "cluster-port",
        "dbfilename", "dir", "logfile", "pidfile", "port", "rdma-bind", "rdma-port",
        "replica-announce-ip", "replica-announce-port", "replicaof", "slave-announce-ip",
        "slave-announce-port", "slaveof", "tls-port", "unixsocket" };
    for (size_t i = 0; i < sizeof own / sizeof *own; i++)
        if (strcmp(directive, own[i]) == 0)
            return true;
    return false;
}
