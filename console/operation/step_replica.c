/* Steps that make a replica follow its primary. */
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/model/view.h"
#include "console/operation/step.h"

enum { SYNC_LOOK_MS = 200 };

static void step_replica_fail(struct operation *operation, int node, const char *error)
{
    step_write_resume(operation, node);
    step_end(operation, OPERATION_FAILED, "%s: %.400s", step_node_name(operation, node),
        error != NULL ? error : "unexpected reply");
}

/* --- the password --- */

static void step_replica_on_login(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply_is_ok(reply))
        step_done(operation);
    else
        step_replica_fail(operation, node, error);
}

/* The password goes from node to node, and is neither shown nor kept. */
static void step_replica_on_password(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes argv[] = { BYTES("CONFIG"), BYTES("SET"), BYTES("masterauth"), { NULL, 0 } };
    if (error == NULL && reply->elements == 2 && reply_text(reply->element[1], &argv[3]))
        step_ask(operation, step_current(operation)->node, STEP_TRIES,
            operation->options.request_ms, step_replica_on_login, NULL, argv, 4);
    else
        step_replica_fail(operation, node, error);
}

void step_login(struct operation *operation)
{
    step_ask_words(operation, step_current(operation)->peer, step_replica_on_password, NULL,
        "CONFIG", "GET", "requirepass", NULL);
}

/* --- the data --- */

/* Counts the polls in which no data arrives. A sync that the primary refuses keeps appearing to be
 * in progress for a moment. */
static unsigned step_replica_count_idle(unsigned idle, bool syncs)
{
    if (!syncs)
        return idle + 1;
    return idle > 0 ? idle - 1 : 0;
}

/* replica: its index in the model. */
static void step_replica_fail_loading(struct operation *operation, int replica)
{
    const struct model *model = operation->options.model;
    step_write_resume(operation, step_current(operation)->peer);
    step_end(operation, OPERATION_FAILED, "%s. See its log; upgrade it, or run slotctl remove %s",
        finding_describe_unreadable(model, replica).text, finding_node_name(model, replica).text);
}

/* A replica that was moved here from another shard may be needed there. */
static void step_replica_fail_idle(struct operation *operation, int node, int replica)
{
    const struct model *model = operation->options.model;
    int former = replica != MODEL_NOBODY ? model_find_former_primary(model, model->nodes[replica])
                                         : MODEL_NOBODY;
    char text[400];
    size_t len = text_print(text, sizeof text,
        "it receives no data from its primary; slotctl check may show the cause");
    if (replica != MODEL_NOBODY && model->nodes[replica]->slot_count > 0)
        text_print(text, sizeof text,
            "it has been promoted. If that happened before it had synchronized, the shard's keys "
            "may exist only in the files of the old primary. Copy those before you restart that "
            "node");
    else if (former != MODEL_NOBODY && !model_node_is_lost(model->nodes[former]))
        text_print(text + len, sizeof text - len,
            ". It still has the keys of %s; to return it to that shard, run CLUSTER REPLICATE %s "
            "on it",
            finding_node_name(model, former).text, model->nodes[former]->id.text);
    step_replica_fail(operation, node, text);
}

/* Whether the node follows the planned primary, or has stayed in its shard through a failover. */
static bool step_replica_is_in_shard(const struct model_view *view, const struct plan_node *planned)
{
    const struct node_id *primary = &model_view_own(view)->primary;
    const struct model_view_line *line = model_view_find(view, &planned->id, 0);
    for (int i = 0; i < PLAN_REPLICAS_MAX; i++)
        if (node_id_equal(primary, &planned->replicas[i]))
            return true;
    return !node_id_is_set(primary) || node_id_equal(primary, &planned->id) ||
           (line != NULL && node_id_equal(primary, &line->node->primary));
}

/* While it was waiting for the data, the node may have migrated to a shard without replicas. */
static void step_replica_on_nodes(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    int peer = step_current(operation)->peer;
    struct model_view view;
    if (!step_setup_parse_view(operation, node, reply, error, &view))
        return;
    bool in_shard = step_replica_is_in_shard(&view, &operation->plan.nodes[peer]);
    model_view_free(&view);
    if (in_shard)
        step_done(operation);
    else
        step_end(operation, OPERATION_FAILED,
            "%s is a replica, but not in the shard of %s. Another client has moved it, or it has "
            "migrated to a primary without replicas (cluster-allow-replica-migration); slotctl "
            "status shows where it is",
            step_node_name(operation, node), step_node_name(operation, peer));
}

static void step_replica_on_link(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes info = { NULL, 0 }, link;
    bool answers = error == NULL && reply_text(reply, &info);
    bool up = answers && reply_field(info, "master_link_status", &link) && bytes_is(link, "up");
    bool syncs =
        !answers || (reply_field(info, "master_sync_in_progress", &link) && bytes_is(link, "1"));
    const struct model *model = operation->options.model;
    int replica = step_node_index(operation, node),
        primary = step_node_index(operation, step_current(operation)->peer);
    /* A primary that can't write its snapshot is asked again and again. */
    if (answers && primary != MODEL_NOBODY && model_node_has_disk_error(model->nodes[primary]))
        syncs &= reply_field_number(info, "master_sync_read_bytes", 0) > 0;
    bool is_promoted = answers && reply_field(info, "role", &link) && bytes_is(link, "master") &&
                       replica != MODEL_NOBODY && model->nodes[replica]->slot_count > 0;
    operation->waiting = up ? 0 : step_replica_count_idle(operation->waiting, syncs);
    if (up)
        step_ask_words(operation, node, step_replica_on_nodes, NULL, "CLUSTER", "NODES", NULL);
    else if (operation->cancelling)
        step_end_cancelled(operation);
    else if (replica != MODEL_NOBODY && model_cannot_load(model, model->nodes[replica]))
        step_replica_fail_loading(operation, replica);
    else if (error != NULL && !reply_error_is(reply, "LOADING"))
        step_replica_fail(operation, node, error);
    else if (operation->waiting * SYNC_LOOK_MS > operation->options.wait_ms || is_promoted)
        step_replica_fail_idle(operation, node, replica);
    else
        step_later(operation, SYNC_LOOK_MS, step_sync);
}

/* Waits for as long as data arrives, which depends on its size. */
void step_sync(struct operation *operation)
{
    step_ask_words(operation, step_current(operation)->node, step_replica_on_link, NULL, "INFO",
        "replication", NULL);
}
