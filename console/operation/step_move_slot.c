/* Moves one slot, with the commands that every Redis Cluster node knows:
 *
 *   OPEN     SETSLOT IMPORTING at the target, then SETSLOT MIGRATING at the source. From now on the
 *            source redirects clients to the target for keys that it doesn't have.
 *   KEYS     GETKEYSINSLOT and MIGRATE at the source, until it has no keys of the slot, in any of
 *            its databases. (With cluster-databases, a cluster has several.)
 *   CLOSE    SETSLOT NODE at all primaries: see step_move_close.c.
 *
 * A slot is rolled back only before SETSLOT MIGRATING. From then on, clients may create keys at the
 * target at any time, even if MIGRATE has moved none, and closing the slot would hide these keys.
 *
 * All these commands can be given twice. So an interrupted move continues by giving them again. */
#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/operation/operation_file.h"
#include "console/operation/step_move.h"
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    MIGRATE_MS = 2000, /* how long the source waits for the target; doubled after a failure */
    MIGRATE_MAX_MS = 10000,
    MIGRATE_LIMIT_MS = 30000, /* how long the console waits for the source */
    MIGRATE_TRIES = 6,        /* in a row */
    MIGRATE_FIXED = 6,        /* its first arguments, which it always has */
};

static const char *step_slot_node_id(const struct operation *operation, int node)
{
    return operation->plan.nodes[node].id.text;
}

int64_t step_move_request_ms(const struct operation *operation)
{
    return operation->options.request_ms > 0 ? operation->options.request_ms
                                             : client_options(operation->client)->request_ms;
}

/* The source may answer only after the MIGRATEs that run there. */
static int64_t step_slot_limit(const struct operation *operation, int node)
{
    const struct step_move *move = operation->move;
    return step_move_request_ms(operation) +
           (node == move->source ? (int64_t)move->migrating * MIGRATE_LIMIT_MS : 0);
}

/* Each moving slot has its own connections to source and target. */
static unsigned step_slot_connection(const struct moving_slot *slot, int node)
{
    const struct step_move *move = slot->operation->move;
    bool is_end = node == move->source || node == move->target;
    return is_end ? (unsigned)(slot - move->slots) % MOVE_SLOTS : 0;
}

void step_move_slot_ask_cluster(struct moving_slot *slot, int node, unsigned tries,
    step_on_reply *on_reply, const char *verb, const char *word, const char *id)
{
    struct bytes argv[5] = { BYTES("CLUSTER"), bytes_of(verb), bytes_of(slot->text), bytes_of(word),
        bytes_of(id != NULL ? id : "") };
    step_ask_on(slot->operation, node, step_slot_connection(slot, node), tries,
        step_slot_limit(slot->operation, node), on_reply, slot, argv, id != NULL ? 5 : 4);
}

static void step_slot_fetch_keys(struct moving_slot *slot);

/* --- OPEN --- */

static void step_slot_on_source_importing(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (reply_is_ok(reply))
        step_slot_fetch_keys(slot);
    else
        step_move_slot_failed(slot, node, "SETSLOT IMPORTING", error);
}

static void step_slot_on_source_told(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (reply_is_ok(reply))
        step_move_slot_ask_cluster(slot, node, STEP_TRIES, step_slot_on_source_importing, "SETSLOT",
            "IMPORTING", step_slot_node_id(operation, operation->move->target));
    else
        step_move_slot_failed(slot, node, "SETSLOT NODE", error);
}

static void step_slot_on_withdrawn(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    slot->closed = reply_is_ok(reply);
    step_move_slot_failed(slot, operation->move->source, "SETSLOT MIGRATING", slot->failure);
}

/* A source that isn't the owner, because keys were left behind there, runs MIGRATE only for a slot
 * that it imports. It is told the owner first: while a slot was importing, Redis ignores that a
 * replica has taken over from its owner, and then knows no owner at all. */
static void step_slot_on_migrating(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    bool not_owner = reply_is_error(reply) && strstr(reply->str, "not the owner") != NULL;
    if (reply_is_ok(reply)) {
        slot->migrating_at = client_now();
        step_crossing_pass(slot, step_slot_fetch_keys);
    } else if (not_owner && slot->target_owns) {
        slot->source_imports = true;
        step_move_slot_ask_cluster(slot, node, STEP_TRIES, step_slot_on_source_told, "SETSLOT",
            "NODE", step_slot_node_id(operation, operation->move->target));
    } else if (not_owner && !step_current(operation)->resumed) { /* another tool has moved it */
        slot->opened = false;
        snprintf(slot->failure, sizeof slot->failure, "%s", error);
        step_move_slot_ask_cluster(slot, operation->move->target, STEP_TRIES,
            step_slot_on_withdrawn, "SETSLOT", "STABLE", NULL);
    } else {
        slot->closed = slot->target_owns && reply_is_error(reply) &&
                       strstr(reply->str, "only with") != NULL; /* the source is a replica by now */
        step_move_slot_failed(slot, node, "SETSLOT MIGRATING", error);
    }
}

void step_move_slot_open_source(struct moving_slot *slot)
{
    const struct operation *operation = slot->operation;
    operation_file_opens_slots(
        step_file(operation->whole), &operation->plan.nodes[operation->move->target].id);
    slot->opened = true;
    step_move_slot_ask_cluster(slot, operation->move->source, STEP_TRIES, step_slot_on_migrating,
        "SETSLOT", "MIGRATING", step_slot_node_id(operation, operation->move->target));
}

static void step_slot_on_rolled_back(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    step_move_slot_roll_back(context, reply_is_ok(reply));
}

static void step_slot_open_or_roll_back(struct moving_slot *slot)
{
    const struct step_move *move = slot->operation->move;
    if (step_move_is_ending(slot->operation))
        step_move_slot_ask_cluster(slot, move->target, move->failing ? 1 : STEP_TRIES,
            step_slot_on_rolled_back, "SETSLOT", "STABLE", NULL);
    else
        step_move_slot_open_source(slot);
}

static void step_slot_on_importing(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    slot->announced_at = client_now();
    slot->target_owns = reply_is_error(reply) && strstr(reply->str, "already the owner") != NULL;
    if (!reply_is_ok(reply) && !slot->target_owns)
        step_move_slot_failed(slot, node, "SETSLOT IMPORTING", error);
    else if (slot->target_owns || step_current(operation)->resumed)
        step_move_slot_open_source(slot);
    else
        step_crossing_pass(slot, step_slot_open_or_roll_back);
}

void step_move_slot_begin(struct moving_slot *slot)
{
    const struct step_move *move = slot->operation->move;
    step_move_slot_ask_cluster(slot, move->target, STEP_TRIES, step_slot_on_importing, "SETSLOT",
        "IMPORTING", step_slot_node_id(slot->operation, move->source));
}

/* --- KEYS --- */

static void step_slot_free_batch(struct moving_slot *slot)
{
    free(slot->argv);
    slot->argv = NULL;
}

static bool step_slot_others_fail(const struct moving_slot *slot)
{
    const struct step_move *move = slot->operation->move;
    for (size_t i = 0; i < MOVE_SLOTS; i++)
        if (&move->slots[i] != slot && move->slots[i].busy && move->slots[i].failures > 0)
            return true;
    return false;
}

/* A cluster that is down may come back when a replica has taken over. */
static bool step_slot_may_retry(const struct moving_slot *slot, const char *error)
{
    const struct operation *operation = slot->operation;
    int64_t waited = client_now() - slot->failing_since;
    return !operation->move->failing &&
           (slot->failures < MIGRATE_TRIES ||
               (step_move_is_cluster_down(error) && !operation->cancelling &&
                   waited < operation->options.wait_ms));
}

static void step_slot_on_given_up(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    slot->closed = reply_is_ok(reply);
    step_log(operation,
        "warning: %s still has keys in slot %u, which it doesn't own. They may be deleted if that "
        "node restarts or fails over",
        step_node_name(operation, node), slot->number);
    step_move_slot_failed(slot, node, "MIGRATE", slot->failure);
}

void step_move_slot_give_up(struct moving_slot *slot, const char *error)
{
    int source = slot->operation->move->source;
    snprintf(slot->failure, sizeof slot->failure, "%s", error);
    if (slot->source_imports)
        step_move_slot_ask_cluster(
            slot, source, STEP_TRIES, step_slot_on_given_up, "SETSLOT", "STABLE", NULL);
    else
        step_move_slot_failed(slot, source, "MIGRATE", slot->failure);
}

static const char step_slot_silence[] = "IOERR the target doesn't answer";

static void step_slot_ask_target(struct moving_slot *slot);

/* may_arrive: keys may be on their way to the target. */
static void step_slot_retry(struct moving_slot *slot, const char *error, bool may_arrive)
{
    struct timeval wait = { STEP_RETRY_MS / 1000, STEP_RETRY_MS % 1000 * 1000 };
    slot->operation->move->roles.known_at = 0;
    if (++slot->failures == 1)
        slot->failing_since = client_now();
    if (!step_slot_may_retry(slot, error)) {
        step_move_slot_give_up(slot, error);
        return;
    }
    if (slot->failures == 1 && !step_slot_others_fail(slot))
        step_log(slot->operation, "slot %u: MIGRATE failed, retrying: %.300s%s", slot->number,
            error,
            may_arrive
                ? ". The keys may still reach the target, so a key that a client deletes now may "
                  "reappear"
                : "");
    slot->next = step_slot_ask_target;
    event_add(slot->timer, &wait);
}

static void step_slot_migrate_failed(struct moving_slot *slot, const char *error)
{
    step_slot_retry(slot, error,
        strstr(error, "Target instance replied") == NULL && !step_request_is_busy(error) &&
            !step_move_is_cluster_down(error));
}

static void step_slot_on_target_asked(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    operation->move->target_silent = reply == NULL;
    if (reply == NULL) {
        step_slot_migrate_failed(context, step_request_is_busy(error) ? error : step_slot_silence);
        return;
    }
    step_move_slot_send(operation);
    step_slot_fetch_keys(context);
}

/* A redis-server runs nothing else during a MIGRATE. If it waited for a target that hangs, again
 * and again, the other nodes would consider it failed, too. */
static void step_slot_ask_target(struct moving_slot *slot)
{
    struct bytes ping = BYTES("PING");
    step_move_slot_ask(slot, slot->operation->move->target, step_slot_on_target_asked, &ping, 1);
}

static int step_slot_migrate_ms(const struct moving_slot *slot)
{
    int ms = MIGRATE_MS;
    for (unsigned i = 0; i < slot->failures && ms < MIGRATE_MAX_MS; i++)
        ms *= 2;
    return ms < MIGRATE_MAX_MS ? ms : MIGRATE_MAX_MS;
}

static void step_slot_batch_done(struct moving_slot *slot, bool moved)
{
    slot->failures = 0;
    slot->keys_moved += moved ? (unsigned)slot->keys : 0;
    slot->operation->whole->keys_done += moved ? (int64_t)slot->keys : 0;
    step_move_replicas_note(slot->operation);
    step_progress(slot->operation);
    step_move_repeat_name(slot->operation);
    if (moved && slot->last_keys)
        step_move_next_database(slot); /* a migrating slot gets no new keys */
    else
        step_slot_fetch_keys(slot);
}

/* No answer in time, a target that can't be reached or is running a script, or a cluster that is
 * down. */
static bool step_slot_is_temporary(const redisReply *reply)
{
    return reply == NULL || reply_error_is(reply, "IOERR") ||
           step_move_is_cluster_down(reply->str) || strstr(reply->str, "error: BUSY ") != NULL;
}

/* Whether the target has refused keys for good, and not because it has them. */
static bool step_slot_is_refusal(const redisReply *reply)
{
    return reply_is_error(reply) && strstr(reply->str, "Target instance replied") != NULL &&
           strstr(reply->str, "BUSYKEY") == NULL && !step_slot_is_temporary(reply);
}

static void step_slot_on_target_told(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    char failure[sizeof slot->failure];
    memcpy(failure, slot->failure, sizeof failure); /* giving up writes to that field */
    step_slot_migrate_failed(slot, failure);
}

/* For a slot that another interrupted move has opened at this node: its owner, if that has taken
 * over from the source of that move; otherwise NULL. Only Redis misses such a failover. */
static const struct model_node *step_slot_find_new_owner(const struct operation *operation,
    const struct model_node *node, const struct topology_move *open)
{
    const struct model *model = operation->options.model;
    int owner = model->slots[open->slot].owner;
    bool is_new = owner != MODEL_NOBODY && model->nodes[owner] != node &&
                  !node_id_equal(&open->peer, &model->nodes[owner]->id);
    return is_new && !model_node_is_slotd(node) && !model_node_is_valkey(node) &&
                   !slot_set_has(step_current(operation)->slots, open->slot)
               ? model->nodes[owner]
               : NULL;
}

/* Tells the source or the target the owners of such slots. The target is also told the owner of
 * those that this step has yet to begin. A failure shows when MIGRATE keeps getting CLUSTERDOWN. */
static void step_slot_tell_owners(struct operation *operation, int node)
{
    struct step_move *move = operation->move;
    const struct model_node *known = step_node_in_model(operation, node);
    bool *is_told = node == move->target ? &move->target_told : &move->source_told;
    if (*is_told || known == NULL)
        return;
    *is_told = true;
    for (size_t i = 0; i < known->view.move_count; i++) {
        const struct topology_move *open = &known->view.moves[i];
        const struct model_node *owner = step_slot_find_new_owner(operation, known, open);
        bool is_pending = node == move->target && slot_set_has(&move->left, open->slot);
        char number[8];
        snprintf(number, sizeof number, "%u", open->slot);
        if (open->importing && (owner != NULL || is_pending))
            step_ask_words(operation, node, step_ignore_reply, NULL, "CLUSTER", "SETSLOT", number,
                "NODE", owner != NULL ? owner->id.text : step_slot_node_id(operation, move->source),
                NULL);
    }
}

/* While a slot is importing, Redis ignores that a replica has taken over from its owner. Then the
 * target knows no owner, or a failed one, and takes no keys until it is told the new one for all
 * such slots. */
static void step_slot_tell_target(struct moving_slot *slot, const char *error)
{
    const struct step_move *move = slot->operation->move;
    snprintf(slot->failure, sizeof slot->failure, "%s", error);
    step_move_slot_ask_cluster(slot, move->target, 1, step_slot_on_target_told, "SETSLOT", "NODE",
        step_slot_node_id(slot->operation, move->source));
}

static void step_slot_on_migrated(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    slot->migrating = false;
    operation->move->migrating--;
    operation->move->target_silent = reply != NULL && reply_error_is(reply, "IOERR");
    step_held_up(operation, operation->migrate_at);
    /* Redis and Valkey delete each key for which they have read a reply. */
    if (reply == NULL || (operation->move->target_silent && strstr(reply->str, "reading") != NULL))
        step_move_replicas_note_possible(operation);
    if (step_slot_is_refusal(reply)) {
        step_move_slot_send(operation);
        step_move_refused(slot, error);
        return;
    }
    slot->has_uncounted |= error != NULL;
    if (error != NULL && strstr(error, "BUSYKEY") != NULL) {
        step_move_slot_send(operation);
        step_move_conflict(slot);
        return;
    }
    step_slot_free_batch(slot);
    step_move_slot_send(operation);
    bool is_down = error != NULL && step_move_is_cluster_down(error),
         is_target_down = is_down && strstr(error, "Target") != NULL;
    if (is_down)
        step_slot_tell_owners(
            operation, is_target_down ? operation->move->target : operation->move->source);
    if (is_target_down && !slot->target_owns)
        step_slot_tell_target(slot, error);
    else if (error != NULL && step_slot_is_temporary(reply))
        step_slot_migrate_failed(slot, error);
    else if (error != NULL)
        step_move_slot_give_up(slot, error);
    else
        step_slot_batch_done(slot, reply_is_ok(reply)); /* otherwise NOKEY: the keys are gone */
}

void step_move_slot_send(struct operation *operation)
{
    struct step_move *move = operation->move;
    while (move->migrating < MOVE_MIGRATES) {
        struct moving_slot *first = NULL;
        for (size_t i = 0; i < MOVE_SLOTS; i++) {
            struct moving_slot *slot = &move->slots[i];
            if (slot->queue_number != 0 &&
                (first == NULL || slot->queue_number < first->queue_number))
                first = slot;
        }
        if (first == NULL)
            return;
        unsigned turn = first->queue_number;
        first->queue_number = 0;
        if (step_move_wait_if_paused(first, step_slot_fetch_keys)) {
            step_slot_free_batch(first);
            continue;
        }
        if (move->replicas.gave_up) {
            step_move_slot_failed(first, move->target, "MIGRATE", "its replicas can't keep up");
            continue;
        }
        if (move->roles.replaced) {
            step_move_slot_give_up(first, "a replica has taken over");
            continue;
        }
        if (move->target_silent && step_move_is_ending(operation)) {
            step_move_slot_give_up(first, step_slot_silence);
            continue;
        }
        struct error why;
        int64_t bytes = step_room_estimate(operation, first->number, (int64_t)first->keys);
        bool waits = move->target_silent || !step_move_replicas_keep_up(move);
        enum room_answer room =
            waits ? ROOM_ASKING : step_room_ask(operation, bytes, step_move_slot_send, &why);
        if (room == ROOM_LACKING) {
            step_move_slot_give_up(first, why.text);
            continue;
        }
        if (room == ROOM_ASKING || !step_roles_are_known(operation)) {
            first->queue_number = turn;
            return;
        }
        step_room_use(operation, bytes);
        first->migrating = true;
        operation->migrate_at = client_now();
        move->migrating++;
        step_move_slot_select(first, move->source);
        step_ask_on(operation, move->source, step_slot_connection(first, move->source), 1,
            MIGRATE_LIMIT_MS, step_slot_on_migrated, first, first->argv, first->argc);
    }
}

static void step_slot_on_protected(struct moving_slot *slot, const char *error)
{
    if (error != NULL) {
        step_slot_retry(slot, error, false);
        return;
    }
    slot->queue_number = ++slot->operation->move->queue_end;
    step_move_slot_send(slot->operation);
}

static void step_slot_enqueue(struct moving_slot *slot)
{
    step_expiry_protect(slot, step_slot_on_protected);
}

/* Nodes announce the port for slotctl's own kind of connection, but MIGRATE uses TLS if the source
 * has tls-cluster yes. slotd corrects the port itself. A port that is mapped can't be corrected. */
static unsigned step_slot_choose_port(const struct operation *operation)
{
    const struct step_move *move = operation->move;
    const struct model_node *source = step_node_in_model(operation, move->source),
                            *target = step_node_in_model(operation, move->target);
    unsigned announced = operation->plan.nodes[move->target].announced.port;
    if (source == NULL || target == NULL || model_node_is_slotd(source) ||
        !source->settings.known[SETTING_TLS_CLUSTER])
        return announced;
    bool tls = strcmp(source->settings.values[SETTING_TLS_CLUSTER], "yes") == 0;
    int64_t right = setting_number(&target->settings, tls ? SETTING_TLS_PORT : SETTING_PORT, 0),
            wrong = setting_number(&target->settings, tls ? SETTING_PORT : SETTING_TLS_PORT, 0);
    return announced == wrong && right > 0 ? (unsigned)right : announced;
}

/* MIGRATE host port "" database timeout [AUTH password | AUTH2 user password] KEYS key ...
 *
 * It never has REPLACE: keys that the target has are looked at first, see step_move_conflict.c. */
static void step_slot_queue_migrate(struct moving_slot *slot, const redisReply *keys)
{
    enum { FIXED = 10 };
    const struct operation *operation = slot->operation;
    struct step_move *move = operation->move;
    const struct address *to = &operation->plan.nodes[move->target].announced;
    const struct client_options *client = client_options(operation->client);
    struct bytes *argv = memory_alloc((FIXED + keys->elements) * sizeof *argv);
    char port[8], timeout[16], database[16];
    size_t argc = 0;
    snprintf(database, sizeof database, "%u", slot->database);
    snprintf(port, sizeof port, "%u", step_slot_choose_port(operation));
    snprintf(timeout, sizeof timeout, "%d", step_slot_migrate_ms(slot));
    const struct bytes start[MIGRATE_FIXED] = { BYTES("MIGRATE"), bytes_of(to->ip), bytes_of(port),
        BYTES(""), bytes_of(database), bytes_of(timeout) };
    memcpy(argv, start, sizeof start);
    argc = MIGRATE_FIXED;
    /* A target without a password would reject a plain AUTH, but still store the keys. */
    if (client->user[0] != '\0' || client->password[0] != '\0') {
        argv[argc++] = BYTES("AUTH2");
        argv[argc++] = bytes_of(client->user[0] != '\0' ? client->user : "default");
        argv[argc++] = bytes_of(client->password);
    }
    argv[argc++] = BYTES("KEYS");
    for (size_t i = 0; i < keys->elements; i++)
        argv[argc++] = (struct bytes){ keys->element[i]->str, keys->element[i]->len };
    step_slot_free_batch(slot); /* the keys of another database that were compared */
    slot->argv = step_copy_arguments(argv, argc);
    slot->argc = argc;
    slot->keys = keys->elements;
    free(argv);
    step_batch_limit(slot, step_slot_enqueue);
}

bool step_move_is_key_list(const redisReply *reply)
{
    if (reply == NULL || reply->type != REDIS_REPLY_ARRAY || reply->elements > MOVE_KEYS_MAX)
        return false;
    for (size_t i = 0; i < reply->elements; i++)
        if (reply->element[i]->type != REDIS_REPLY_STRING)
            return false;
    return true;
}

/* If this has failed, it is repeated after the next poll. */
static void step_slot_on_announced(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    slot->announced_at = client_now();
    step_slot_fetch_keys(slot);
}

static void step_slot_on_keys(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (operation->move->selects && (reply == NULL || slot->wrong_database)) {
        step_slot_migrate_failed(slot, error != NULL ? error
                                                     : "SELECT failed: the user may not be allowed "
                                                       "to run it, or to access the database");
    } else if (!step_move_is_key_list(reply)) {
        step_move_slot_failed(slot, node, "GETKEYSINSLOT", error);
    } else if (reply->elements == 0) {
        step_move_next_database(slot);
    } else if (slot->database != 0 && slot->database != slot->confirmed_database) {
        step_database_confirm(slot);
    } else if (step_move_replicas_missed(slot)) {
        step_move_slot_ask_cluster(slot, operation->move->target, 1, step_slot_on_announced,
            "SETSLOT", "IMPORTING", step_slot_node_id(operation, operation->move->source));
    } else {
        slot->last_keys = reply->elements < slot->wanted;
        step_count_listed(slot, reply->elements);
        step_slot_queue_migrate(slot, reply);
    }
}

static void step_slot_fetch_keys(struct moving_slot *slot)
{
    char count[16];
    if (step_move_wait_if_paused(slot, step_slot_fetch_keys))
        return;
    step_msetex_poll(slot);
    slot->wanted = step_batch_count_keys(slot);
    snprintf(count, sizeof count, "%u", slot->wanted);
    step_move_slot_select(slot, slot->operation->move->source);
    /* A second try would have another connection, which doesn't know of the SELECT. */
    step_move_slot_ask_cluster(slot, slot->operation->move->source,
        slot->operation->move->selects ? 1 : STEP_TRIES, step_slot_on_keys, "GETKEYSINSLOT", count,
        NULL);
}

/* --- after a conflict --- */

void step_move_slot_ask(struct moving_slot *slot, int node, step_on_reply *on_reply,
    const struct bytes *argv, size_t argc)
{
    step_ask_on(slot->operation, node, step_slot_connection(slot, node), 1,
        step_slot_limit(slot->operation, node), on_reply, slot, argv, argc);
}

void step_move_slot_ask_source(
    struct moving_slot *slot, step_on_reply *on_reply, const struct bytes *argv, size_t argc)
{
    int source = slot->operation->move->source;
    if (slot->source_imports)
        step_move_slot_ask(slot, source, step_ignore_reply, &BYTES("ASKING"), 1);
    step_move_slot_ask(slot, source, on_reply, argv, argc);
}

void step_move_slot_replace(struct moving_slot *slot)
{
    struct bytes *argv = memory_alloc((slot->argc + 1) * sizeof *argv);
    memcpy(argv, slot->argv, MIGRATE_FIXED * sizeof *argv);
    argv[MIGRATE_FIXED] = BYTES("REPLACE");
    memcpy(argv + MIGRATE_FIXED + 1, slot->argv + MIGRATE_FIXED,
        (slot->argc - MIGRATE_FIXED) * sizeof *argv);
    struct bytes *copy = step_copy_arguments(argv, slot->argc + 1);
    free(argv);
    step_slot_free_batch(slot);
    slot->argv = copy;
    slot->argc++;
    step_slot_enqueue(slot);
}

void step_move_slot_continue(struct moving_slot *slot)
{
    step_slot_free_batch(slot);
    step_slot_fetch_keys(slot);
}
