/* A cluster can have several databases. GETKEYSINSLOT and MIGRATE see only the one that
 * their connection has selected, and a node that loses a slot deletes the keys of all. So the keys
 * of a slot move from one database after the other, before the slot gets its new owner. */
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/capacity.h"
#include "console/operation/step_move.h"
#include <stdio.h>

enum { LIMIT_MS = 60000 }; /* the source may run a MIGRATE first */

static void step_database_on_selected(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (node == operation->move->source)
        slot->wrong_database = !reply_is_ok(reply);
}

static void step_database_ask_target(
    struct moving_slot *slot, unsigned connection, unsigned database, step_on_reply *on_reply)
{
    struct operation *operation = slot->operation;
    char number[16];
    snprintf(number, sizeof number, "%u", database);
    struct bytes argv[] = { BYTES("SELECT"), bytes_of(number) };
    step_ask_on(operation, operation->move->target, connection, STEP_TRIES,
        step_move_request_ms(operation), on_reply, slot, argv, 2);
}

/* Returns a sentence to append to the error. slotctl backup isn't advised, because it refuses a
 * cluster with open slots. */
static const char *step_database_advise(const redisReply *reply, const char *error)
{
    if (reply == NULL)
        return "";
    return strstr(error, "out of range") != NULL || strstr(error, "in cluster mode") != NULL
               ? ". Raise cluster-databases on the target and its replicas, which must all run "
                 "slotd or all run Valkey 9. Before restarting each node, run SAVE and copy its "
                 "RDB file"
               : ". MIGRATE requires SELECT to be allowed on the target";
}

/* Asks the target for the next database in which the source has keys, and finally for database 0. */
static void step_database_try_next(struct moving_slot *slot);

static void step_database_on_tried(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    char text[400];
    if (error != NULL) {
        text_print(text, sizeof text, "%.200s%s", error, step_database_advise(reply, error));
        slot->opened = step_current(operation)->resumed;
        slot->closed = !slot->opened;
        step_move_slot_failed(slot, node, "SELECT", text);
    } else if (slot->untried > 0) {
        step_database_try_next(slot);
    } else {
        operation->move->may_select = true;
        step_move_slot_begin(slot);
    }
}

static void step_database_try_next(struct moving_slot *slot)
{
    const struct step_move *move = slot->operation->move;
    const struct model_node *source = step_node_in_model(slot->operation, move->source);
    unsigned index = --slot->untried;
    unsigned database = index > 0 && source != NULL ? source->figures.databases[index - 1] : 0;
    step_database_ask_target(slot, STEP_NAMED_CONNECTION, database, step_database_on_tried);
}

/* MIGRATE sends SELECT and the keys together. If the target refuses only SELECT, it stores the keys
 * in database 0, while the source reports an error and keeps them. */
void step_database_begin_slot(struct moving_slot *slot)
{
    const struct step_move *move = slot->operation->move;
    const struct model_node *source = step_node_in_model(slot->operation, move->source);
    /* An open slot needs only the databases that it uses: see step_database_confirm. */
    bool is_open = step_current(slot->operation)->resumed;
    unsigned count = source != NULL && !is_open ? source->figures.database_count : 0;
    if (move->may_select) {
        step_move_slot_begin(slot);
        return;
    }
    slot->untried = 1 + (count < MODEL_DATABASES_MAX ? count : MODEL_DATABASES_MAX);
    step_database_try_next(slot);
}

/* A replica of the target that lacks the slot's current database, or MODEL_NOBODY. */
static int step_database_find_lacking_replica(const struct moving_slot *slot)
{
    const struct operation *operation = slot->operation;
    const struct model *model = operation->options.model;
    const struct node_id *target = &operation->plan.nodes[operation->move->target].id;
    for (int n = 0; n < (int)model->node_count; n++)
        if (model->nodes[n]->replica && node_id_equal(&model->nodes[n]->primary, target) &&
            slot->database >= capacity_count_databases(model->nodes[n]))
            return n;
    return MODEL_NOBODY;
}

static void step_database_on_confirmed(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    int replica = step_database_find_lacking_replica(slot);
    char text[400];
    if (error != NULL) {
        text_print(text, sizeof text, "%.160s. The slot has keys in database %u%s", error,
            slot->database, step_database_advise(reply, error));
        step_move_slot_failed(slot, node, "SELECT", text);
    } else if (replica != MODEL_NOBODY) {
        text_print(text, sizeof text,
            "its replica %s has no database %u, but the slot has keys there. Move the replica's "
            "data files aside to force a full sync, and restart it with the same server software "
            "and cluster-databases setting as its primary",
            finding_node_name(operation->options.model, replica).text, slot->database);
        step_move_slot_failed(slot, node, "the import", text);
    } else {
        slot->confirmed_database = slot->database;
        step_move_slot_continue(slot);
    }
}

/* Clients may have begun to use the database after the step has tried the others. */
void step_database_confirm(struct moving_slot *slot)
{
    unsigned connection = (unsigned)(slot - slot->operation->move->slots);
    step_database_ask_target(slot, connection, slot->database, step_database_on_confirmed);
}

/* It goes out with the next command, and on the same connection. */
void step_move_slot_select(struct moving_slot *slot, int node)
{
    char number[16];
    snprintf(number, sizeof number, "%u", slot->database);
    struct bytes argv[] = { BYTES("SELECT"), bytes_of(number) };
    if (slot->operation->move->selects)
        step_move_slot_ask(slot, node, step_database_on_selected, argv, 2);
}

/* INFO keyspace has a line for each database with keys: dbN:keys=... Returns the lowest above
 * `last`; 0: none. */
static unsigned step_database_find(struct bytes info, unsigned last)
{
    unsigned next = 0, number;
    for (const char *at = info.data; at != NULL && (at = strstr(at, "\ndb")) != NULL; at++)
        if (sscanf(at + 1, "db%u:", &number) == 1 && number > last && (next == 0 || number < next))
            next = number;
    return next;
}

static void step_database_end(struct moving_slot *slot)
{
    if (slot->unresolved > 0)
        step_move_end_with_conflicts(slot);
    else
        step_close_begin(slot);
}

static void step_database_continue(struct moving_slot *slot)
{
    slot->database = step_database_find(buffer_bytes(&slot->keyspace), slot->database);
    if (slot->database == 0) {
        step_database_end(slot);
        return;
    }
    slot->operation->move->selects = true;
    step_move_slot_continue(slot);
}

static void step_database_on_keyspace(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    struct bytes info;
    if (error != NULL || !reply_text(reply, &info)) {
        step_move_slot_failed(slot, node, "INFO keyspace", error);
        return;
    }
    slot->keyspace.len = 0;
    buffer_append(&slot->keyspace, info.data, info.len);
    buffer_terminate(&slot->keyspace);
    step_database_continue(slot);
}

static bool step_database_may_have_others(const struct operation *operation)
{
    const struct model_node *source = step_node_in_model(operation, operation->move->source);
    return source == NULL || capacity_count_databases(source) > 1 ||
           model_node_has_databases(source);
}

/* A migrating slot gets no new keys, so it is enough to list the databases once, and to look once
 * in each. */
void step_move_next_database(struct moving_slot *slot)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("keyspace") };
    int source = slot->operation->move->source;
    if (slot->database != 0)
        step_database_continue(slot);
    else if (step_database_may_have_others(slot->operation))
        step_ask(slot->operation, source, STEP_TRIES, LIMIT_MS, step_database_on_keyspace, slot,
            argv, 2);
    else
        step_database_end(slot);
}
