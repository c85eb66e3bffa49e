/* A probe is a connection, a timer, and the state of its current poll. A poll sends PING for the
 * latency and, after its answer, CLUSTER NODES, CLUSTER INFO and INFO at once. The directives that
 * settings.h names are requested less often, and replicas are also asked for their command counts
 * (probe_commands.h). Each answer is put into the model (build.h). */
#include "console/model/probe.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/build.h"
#include "console/model/changes.h"
#include "console/model/peer_console.h"
#include "console/model/permission.h"
#include "console/model/probe_jobs.h"
#include "console/model/probe_letters.h"
#include "console/model/probe_record.h"
#include "console/model/probe_settings.h"
#include "console/model/probe_shards.h"
#include "console/model/probe_state.h"
#include "console/model/refusals.h"
#include "console/model/shards.h"
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    INTERVAL_NODE_MS = 5, /* per node: at most 200 nodes are polled per second */
    OUTDATED_MS = 250,    /* minimum between two polls of a node for which others report a change */
    REFUSAL_MS = 250,     /* see probe_try_announced */
    SILENCE_MS = 2000,    /* the same */
    REPEATS_MAX = 2,      /* see probe_finish */
    LETTERS_CLIENTS_MAX = 1000, /* see probe_ask_letters */
};

int64_t probing_interval(const struct probing *probing)
{
    int64_t scaled = (int64_t)probing->model->node_count * INTERVAL_NODE_MS;
    return scaled > probing->interval_ms ? scaled : probing->interval_ms;
}

/* Begins the next poll after this time, in ms; at once if it is negative. */
static void probe_set_timer(struct model_probe *probe, int64_t ms)
{
    ms = ms > 0 ? ms : 0;
    struct timeval wait = { ms / 1000, ms % 1000 * 1000 };
    probe->due = client_now() + ms;
    event_add(probe->timer, &wait);
}

static int probe_node_index(const struct model *model, const struct model_node *node)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i] == node)
            return (int)i;
    return MODEL_NOBODY;
}

/* --- One poll --- */

static void probe_begin(struct model_probe *probe);

/* All nodes are first polled at nearly the same moment. The second poll comes early, by a different
 * amount for each node. That way some node soon reports any change, and no keystroke has to wait
 * for the answers of 200 nodes. The interval of later polls is shortened a little, so that they
 * can't stay in step with a stall that recurs once per second, and miss it every time. */
static int64_t probe_pause(const struct model_probe *probe)
{
    const struct model *model = probe->probing->model;
    int64_t interval = probing_interval(probe->probing);
    if (probe->finished != 0)
        return interval - interval / 32;
    return interval - probe_node_index(model, probe->node) * interval / (int64_t)model->node_count;
}

/* A node that has answered CLUSTER NODES counts as healthy. If the rest of its poll has failed, it
 * would seem to have no keys and no limits, so the poll is repeated before it counts. The same
 * applies if its connection has just broken, which may not be the node's fault. */
static void probe_finish(struct model_probe *probe)
{
    bool is_partial = probe->is_partial && probe->node->contact == MODEL_ANSWERED;
    /* With TLS, a reset can look like a refused certificate. */
    enum model_contact contact = probe->node->contact;
    bool was_reset = (contact == MODEL_NO_CONNECTION || contact == MODEL_TLS_REFUSED) &&
                     probe->node->contact_since >= probe->started && probe->repeats == 0 &&
                     client_now() - probe->started < probe->probing->limit_ms / 2;
    if ((is_partial || was_reset) && probe->repeats++ < REPEATS_MAX) {
        probe_set_timer(probe, 0);
        return;
    }
    probe->repeats = 0;
    probe->node->is_partly_known = is_partial;
    int64_t pause = probe_pause(probe), took = client_now() - probe->started;
    if (took > probe->node->slowest_poll_ms)
        probe->node->slowest_poll_ms = took;
    if (probe->settings_kept_at == probe->started)
        probe_record_settings(probe);
    probe->finished = probe->started;
    if (probe->again) {
        probe->again = false;
        probe_set_timer(probe, 0);
    } else {
        probe_set_timer(probe, probe->started + pause - client_now());
    }
    probe->probing->finished(probe->probing);
}

static bool probe_is_standalone(const struct client_answer *answer)
{
    return answer->error != NULL && strstr(answer->error, "cluster support disabled") != NULL;
}

static enum model_contact probe_contact(
    const struct model_probe *probe, const struct client_answer *answer)
{
    if (answer->result == CLIENT_NO_SOCKET)
        return MODEL_NOT_ASKED;
    if (answer->result == CLIENT_NO_LOGIN || reply_error_is(answer->reply, "NOAUTH"))
        return MODEL_LOGIN_REFUSED;
    if (answer->result == CLIENT_NO_TLS)
        return MODEL_TLS_REFUSED;
    if (answer->result == CLIENT_REJECTED)
        return strstr(answer->error, "max number of clients") != NULL ? MODEL_CLIENTS_FULL
                                                                      : MODEL_COMMAND_REFUSED;
    if (reply_error_is(answer->reply, "BUSY"))
        return MODEL_SCRIPT_RUNS;
    if (probe_is_standalone(answer) && node_id_is_set(&probe->node->id))
        return MODEL_OTHER_NODE;
    if (answer->result == CLIENT_ANSWERED)
        return MODEL_COMMAND_REFUSED;
    const struct address *address = &probe->node->address;
    struct address target = address_map_find(&client_options(probe->probing->client)->map, address);
    if (answer->port_closed && address_equal(&target, address))
        return MODEL_PORT_CLOSED;
    return answer->result == CLIENT_TIMEOUT && answer->connected ? MODEL_NO_ANSWER
                                                                 : MODEL_NO_CONNECTION;
}

static const char *probe_trouble(
    const struct model_probe *probe, const struct client_answer *answer)
{
    if (answer->error == NULL)
        return "its reply to CLUSTER NODES is not a string";
    if (!probe_is_standalone(answer))
        return answer->error;
    return node_id_is_set(&probe->node->id)
               ? "a server that is not in cluster mode answers at its address"
               : "this server is not a cluster node (cluster-enabled no); slotctl import can copy "
                 "its keys into a cluster";
}

/* The text of an answer. If there is none, its data is NULL, and the reason is stored in the
 * node. */
static struct bytes probe_take_text(struct model_probe *probe, const struct client_answer *answer)
{
    struct bytes text = { NULL, 0 };
    struct model *model = probe->probing->model;
    int index = probe_node_index(model, probe->node);
    if (reply_error_is(answer->reply, "LOADING")) { /* its figures will say that it is loading */
        model_build_contact(model, index, client_now());
        probe_record(probe, RECORDING_CONTACT, BYTES(""));
    } else if (answer->error != NULL || !reply_text(answer->reply, &text)) {
        const char *why = probe_trouble(probe, answer);
        model_build_trouble(model, index, probe_contact(probe, answer), why, client_now());
        probe_record_number(probe, RECORDING_TROUBLE, probe_contact(probe, answer), why);
    }
    return text;
}

void probe_count_answer(
    struct model_probe *probe, enum permission permission, const struct client_answer *answer)
{
    permission_keep(probe->node, permission, permission_is_denial(answer->reply));
    if (--probe->waiting == 0)
        probe_finish(probe);
}

static void probe_take_ping(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    probe->node->latency_us = answer->result == CLIENT_ANSWERED ? answer->took_us : -1;
    probe->node->says_misconf = reply_error_is(answer->reply, "MISCONF");
    probe_record_number(
        probe, RECORDING_PING, probe->node->latency_us, probe->node->says_misconf ? "MISCONF" : "");
    probe_count_answer(probe, PERMISSION_PING, answer);
}

/* Doesn't wait for the next poll of nodes that have a new role, so that a failover is seen at
 * once. */
static void probe_poll_outdated(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        if (node->outdated && node->probe != NULL) {
            node->outdated = false;
            probe_soon(node->probe, node->probe->started + OUTDATED_MS - client_now());
        }
    }
}

/* The request was CLUSTER NODES, because the user may be denied CLUSTER MYID. The node itself has
 * just answered it, with the same login. */
static enum model_announced probe_judge_announced(
    struct model_node *node, const struct client_answer *answer)
{
    struct bytes text;
    struct model_view view;
    struct error error;
    bool is_rejected = answer->result == CLIENT_NO_LOGIN ||
                       reply_error_is(answer->reply, "NOAUTH") ||
                       reply_error_is(answer->reply, "NOPERM");
    if (is_rejected && node->answers_at_announced)
        return MODEL_ANNOUNCED_NO_FAULT; /* its password has changed since that login */
    node->answers_at_announced = false;
    if (answer->port_closed)
        return MODEL_ANNOUNCED_REFUSES;
    if (is_rejected || reply_error_is(answer->reply, "ERR"))
        return MODEL_ANNOUNCED_OTHER_NODE;
    if (answer->error != NULL || !reply_text(answer->reply, &text) ||
        !model_view_parse(text, &view, &error))
        return MODEL_ANNOUNCED_NO_FAULT;
    node->answers_at_announced = node_id_equal(&model_view_own(&view)->id, &node->id);
    model_view_free(&view);
    return node->answers_at_announced ? MODEL_ANNOUNCED_NO_FAULT : MODEL_ANNOUNCED_OTHER_NODE;
}

/* A timeout counts only at the first attempt. That attempt has a longer limit for a seed, because
 * any other node has already been reached at the address that its peers use. */
static void probe_take_announced(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    if (answer->result != CLIENT_TIMEOUT &&
        (answer->result != CLIENT_REFUSED || answer->port_closed))
        probe->node->at_announced = probe_judge_announced(probe->node, answer);
    else if (probe->is_first_try)
        probe->node->at_announced = MODEL_ANNOUNCED_SILENT;
    probe_record_number(probe, RECORDING_ANNOUNCED, probe->node->at_announced, "");
    client_node_free(probe->announced);
    probe->announced = NULL;
    if (--probe->waiting == 0)
        probe_finish(probe);
}

/* A node that the user has named is polled at that address, while clients are redirected to the one
 * that it announces. The bus may not use that address, so no other node notices if it is wrong. A
 * refusal takes about as long as a PING; a firewall that drops packets must delay polls only briefly. */
static void probe_try_announced(struct model_probe *probe)
{
    struct model_node *node = probe->node;
    if (!node->has_view)
        return;
    const struct address *announced = &model_view_own(&node->view)->address;
    if (announced->ip[0] == '\0' || announced->port == 0 ||
        address_equal(announced, &node->address))
        return;
    bool is_settled = node->at_announced == MODEL_ANNOUNCED_NO_FAULT ||
                      (node->at_announced == MODEL_ANNOUNCED_SILENT &&
                          !model_has_wrong_address(probe->probing->model, node));
    probe->is_first_try = !address_equal(announced, &probe->tried);
    if (!probe->is_first_try && is_settled && probe->settings_at != probe->started)
        return; /* it is tried again when the directives are read */
    node->answers_at_announced &= !probe->is_first_try;
    probe->tried = *announced;
    probe->waiting++;
    probe->announced = client_node_new(probe->probing->client, announced);
    client_node_connect_once(probe->announced);
    client_node_send_words(probe->announced,
        (probe->is_first_try && node->seed ? SILENCE_MS : REFUSAL_MS) + 2 * node->latency_us / 1000,
        probe_take_announced, probe, "CLUSTER", "NODES", NULL);
}

static void probe_take_cluster_nodes(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct model *model = probe->probing->model;
    struct bytes text = probe_take_text(probe, answer);
    probe->node->certificate_end = probe_certificate_end(&probe->certificate, probe->connection);
    if (text.data != NULL) {
        model_build_view(
            model, probe_node_index(model, probe->node), text, client_now(), client_wall_clock());
        probe_record_view(probe, text);
        probe_try_announced(probe);
        if (model->cluster_changed)
            probe_poll_outdated(model);
    }
    probe_count_answer(probe, PERMISSION_NODES, answer);
}

static void probe_take_cluster_info(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct model *model = probe->probing->model;
    struct bytes text;
    if (answer->error == NULL && reply_text(answer->reply, &text)) {
        model_build_cluster_info(model, probe_node_index(model, probe->node), text);
        probe_record(probe, RECORDING_CLUSTER_INFO, text);
    } else if (permission_is_denial(answer->reply)) {
        probe->node->says_ok = true; /* it isn't known to be bad */
    }
    probe_count_answer(probe, PERMISSION_STATE, answer);
}

static const char *probe_user(const struct model_probe *probe)
{
    return client_options(probe->probing->client)->user;
}

static void probe_take_letters(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct bytes list;
    if (answer->error == NULL && reply_text(answer->reply, &list))
        probe_letters_take(probe->probing->model, list, probe_user(probe));
    probe_count_answer(probe, PERMISSION_CLIENTS, answer);
}

/* Runs once, at the start. Short commands, which a script may run every few seconds, skip nodes
 * with many clients. A console that records, such as the dashboard, is long-running and doesn't
 * skip them. */
static void probe_ask_letters(struct model_probe *probe)
{
    const struct probing *probing = probe->probing;
    struct model_node *node = probe->node;
    if (probe->finished != 0 || !node->seed || node->view.line_count < 2 ||
        !client_gives_names(probing->client) ||
        (probing->recording == NULL && node->figures.clients > LETTERS_CLIENTS_MAX))
        return;
    probe->waiting++;
    node->own_requests++;
    client_node_send_words(
        probe->connection, probing->limit_ms, probe_take_letters, probe, "CLIENT", "LIST", NULL);
}

static void probe_take_info(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct model *model = probe->probing->model;
    struct bytes text;
    /* The figures of another server would hide what the node was last seen with. */
    if (probe->node->contact != MODEL_OTHER_NODE && answer->error == NULL &&
        reply_text(answer->reply, &text)) {
        char run_id[sizeof probe->node->run_id];
        memcpy(run_id, probe->node->run_id, sizeof run_id);
        model_build_info(model, probe_node_index(model, probe->node), text, client_now());
        if (strcmp(run_id, probe->node->run_id) != 0 && probe->settings_at != probe->started)
            probe->settings_at = 0; /* they are those of the previous process */
        probe_record_info(probe, text);
        probe_ask_letters(probe);
        probe_jobs_ask(probe);
        probe_shard_keys_ask(probe);
    }
    probe->is_partial |= reply_is_temporary(answer->reply);
    permission_keep(probe->node, PERMISSION_NAME, !client_gives_names(probe->probing->client));
    probe_count_answer(probe, PERMISSION_INFO, answer);
}

static void probe_take_writes(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    probe_commands_take_writes(&probe->commands, answer);
    probe_count_answer(probe, PERMISSION_COMMANDS, answer);
}

static void probe_take_command_stats(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct bytes text;
    if (answer->error == NULL && reply_text(answer->reply, &text)) {
        probe->node->client_commands = probe_commands_count(&probe->commands, text);
        probe_record_number(probe, RECORDING_CLIENT_COMMANDS, probe->node->client_commands, "");
    }
    probe_count_answer(probe, PERMISSION_INFO, answer);
}

/* Only for replicas, and for nodes whose role isn't known yet. */
static void probe_ask_commands(struct model_probe *probe, int64_t limit, bool writes)
{
    const struct model_node *node = probe->node;
    if ((node->figures_at != 0 && !node->figures.replica) || probe->commands.refused)
        return;
    if (writes || probe->commands.writes == NULL) {
        probe->waiting++;
        probe->node->own_requests++;
        client_node_send_words(probe->connection, limit, probe_take_writes, probe, "COMMAND",
            "LIST", "FILTERBY", "ACLCAT", "write", NULL);
    }
    probe->waiting++;
    probe->node->own_requests++;
    client_node_send_words(
        probe->connection, limit, probe_take_command_stats, probe, "INFO", "commandstats", NULL);
}

static void probe_take_client_list(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct bytes list = { "", 0 }; /* without the permission, nothing is known */
    if (answer->error == NULL)
        reply_text(answer->reply, &list);
    if (answer->result == CLIENT_ANSWERED && !reply_error_is(answer->reply, "BUSY"))
        changes_take(probe->probing->model, list, probe_user(probe), probe->started);
    probe_count_answer(probe, PERMISSION_CLIENTS, answer);
}

static void probe_take_flag(void *context, struct client_answer *answer)
{
    probe_count_answer(context, PERMISSION_FLAG, answer);
}

static void probe_take_name(void *context, struct client_answer *answer)
{
    probe_count_answer(context, PERMISSION_NAME, answer);
}

/* Gives the connection a name that other consoles read, see peer_console.h. */
static void probe_publish_name(struct model_probe *probe, const char *name)
{
    int64_t limit = probe->probing->limit_ms;
    bool flag = peer_console_needs_flag(probe_user(probe));
    probe->waiting += 1 + flag;
    probe->node->own_requests += 1 + flag;
    if (flag)
        client_node_send_words(probe->connection, limit, probe_take_flag, probe, "READONLY", NULL);
    client_node_send_words(
        probe->connection, limit, probe_take_name, probe, "CLIENT", "SETNAME", name, NULL);
}

/* Tells other consoles what this one is changing, and asks what they are changing. */
static void probe_exchange_changes(struct model_probe *probe, int64_t limit)
{
    const struct model *model = probe->probing->model;
    bool changes = changes_are_announced(model, probe->started),
         asks = changes_are_wanted(model, probe->node, probe->started);
    probe->waiting += asks;
    probe->node->own_requests += asks;
    if (changes)
        probe_publish_name(probe, model->changing);
    if (asks)
        client_node_send_words(
            probe->connection, limit, probe_take_client_list, probe, "CLIENT", "LIST", NULL);
    probe->named = probe->named && !changes;
}

/* Repeated whenever the directives are requested, because the connection may be a new one. */
static void probe_name_connection(struct model_probe *probe, bool settings)
{
    const struct probing *probing = probe->probing;
    const struct model *model = probing->model;
    unsigned letters = probe_letters_are_announced(model) ? model_shards_used(model) : 0;
    if ((probe->named && !settings && letters == probe->letters) ||
        changes_are_announced(model, probe->started))
        return;
    probe->named = true;
    probe->letters = letters;
    if (letters == 0 || !client_gives_names(probing->client)) {
        probe->node->own_requests += client_node_name(probe->connection);
        return;
    }
    struct buffer name = {};
    probe_letters_write(model, &name);
    probe_publish_name(probe, name.data);
    buffer_free(&name);
}

static void probe_take_acl_log(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    if (answer->result == CLIENT_ANSWERED)
        refusals_take(probe->probing->model, probe->node, answer->reply);
    probe_count_answer(probe, PERMISSION_ACL_LOG, answer);
}

static void probe_ask_acl_log(struct model_probe *probe, int64_t limit)
{
    if (!refusals_are_wanted(probe->probing->model, probe->node))
        return;
    probe->waiting++;
    probe->node->own_requests++;
    client_node_send_words(
        probe->connection, limit, probe_take_acl_log, probe, "ACL", "LOG", "10", NULL);
}

static void probe_take_shards(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct buffer lost = {};
    if (answer->error == NULL) {
        probe_shards_write(answer->reply, &lost);
        probe_shards_read_offsets(answer->reply, probe->probing->model);
    }
    model_shards_add_lost(probe->probing->model, buffer_bytes(&lost));
    if (lost.len > 0)
        probe_record(probe, RECORDING_SHARDS, buffer_bytes(&lost));
    buffer_free(&lost);
    probe_count_answer(probe, PERMISSION_SHARDS, answer);
}

/* Later on, the model itself remembers which node was in which shard. */
static void probe_ask_shards(struct model_probe *probe, int64_t limit)
{
    if (probe->finished != 0 || !probe->node->seed)
        return;
    probe->waiting++;
    probe->node->own_requests++;
    client_node_send_words(
        probe->connection, limit, probe_take_shards, probe, "CLUSTER", "SHARDS", NULL);
}

static void probe_take_migration(void *context, struct client_answer *answer)
{
    const struct probe_migration *migration = context;
    struct model_probe *probe = migration->probe;
    if (answer->error == NULL && answer->reply->type == REDIS_REPLY_INTEGER)
        model_build_migration(probe->node, migration->slot, answer->reply->integer, client_now());
    probe_count_answer(probe, PERMISSION_COUNT_KEYS, answer);
}

/* Asks how many keys are left in slots that the node is migrating, to see whether they are being
 * moved. */
static void probe_ask_migrations(struct model_probe *probe, int64_t limit)
{
    const struct model_view *view = &probe->node->view;
    unsigned asked = 0;
    for (size_t i = 0; i < view->move_count && asked < MODEL_MIGRATIONS; i++) {
        if (view->moves[i].importing)
            continue;
        struct probe_migration *migration = &probe->migrations[asked++];
        char slot[16];
        *migration = (struct probe_migration){ probe, view->moves[i].slot };
        snprintf(slot, sizeof slot, "%u", migration->slot);
        client_node_send_words(probe->connection, limit, probe_take_migration, migration, "CLUSTER",
            "COUNTKEYSINSLOT", slot, NULL);
    }
    probe->waiting += asked;
    probe->node->own_requests += asked;
}

static void probe_begin(struct model_probe *probe)
{
    int64_t limit = probe->probing->limit_ms;
    probe->started = client_now();
    probe->waiting = 4;
    probe->is_partial = false;
    bool settings = probe_has_old_settings(probe);
    probe_choose_kept(probe, settings);
    client_node_set_address(probe->connection, &probe->node->address);
    client_node_measure(probe->connection, limit, probe_take_ping, probe);
    client_node_send_words(
        probe->connection, limit, probe_take_cluster_nodes, probe, "CLUSTER", "NODES", NULL);
    client_node_send_words(
        probe->connection, limit, probe_take_cluster_info, probe, "CLUSTER", "INFO", NULL);
    if (settings)
        probe_ask_directives(probe, limit);
    probe_name_connection(probe, settings); /* before the commands of replicas are counted */
    probe_ask_shards(probe, limit);
    probe_ask_migrations(probe, limit);
    probe_ask_commands(probe, limit, settings);
    probe_ask_acl_log(probe, limit);
    probe_exchange_changes(probe, limit);
    /* Sent last, so that its totals include all the other requests. */
    client_node_send_words(probe->connection, limit, probe_take_info, probe, "INFO", NULL);
}

static void probe_timer_fired(evutil_socket_t fd, short what, void *context)
{
    probe_begin(context);
}

/* --- What poll.c uses --- */

void probe_start(struct probing *probing, struct model_node *node, int64_t wait)
{
    struct model_probe *probe = memory_alloc_zeroed(1, sizeof *probe);
    probe->probing = probing;
    probe->node = node;
    probe->connection = client_node_new(probing->client, &node->address);
    probe->timer = evtimer_new(client_base(probing->client), probe_timer_fired, probe);
    node->probe = probe;
    probe_set_timer(probe, wait);
}

void probe_free(struct model_node *node)
{
    struct model_probe *probe = node->probe;
    if (probe == NULL)
        return;
    node->probe = NULL;
    event_free(probe->timer);
    client_node_free(probe->connection);
    client_node_free(probe->announced);
    client_node_free(probe->certificate.connection);
    probe_commands_free(&probe->commands);
    free(probe);
}

void probe_release(struct model_node *node)
{
    struct model_probe *probe = node->probe;
    if (probe != NULL && client_node_pending(probe->connection) > probe->waiting) {
        probe->waiting += 1; /* so that the aborted answers do not finish the poll */
        client_node_abort(probe->connection, "was forgotten by the cluster");
    }
    probe_free(node);
}

void probe_soon(struct model_probe *probe, int64_t wait)
{
    if (probe->waiting > 0)
        probe->again = true;
    else if (client_now() + wait < probe->due)
        probe_set_timer(probe, wait);
}

bool probe_has_finished(const struct model_probe *probe, int64_t since)
{
    return probe->finished >= since;
}

void probe_ask_settings(struct model_probe *probe)
{
    probe->settings_at = 0;
}

struct client_node *probe_connection(const struct model_probe *probe)
{
    return probe->connection;
}
