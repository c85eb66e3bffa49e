/* A slot move can give its target new replicas: the nodes of a shard that has lost its last slot,
 * and a spare replica of another shard. Redis and Valkey can elect such a follower before it has
 * copied the target, and the shard then loses all its keys. Which nodes follow, and when, depends
 * on their version, on gossip and on other moves. So the model is watched during the moves, and
 * each follower has cluster-replica-no-failover enabled until it is in sync. Doing that in advance
 * would leave the source unable to fail over for the whole move. */
#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/finding.h"
#include "console/model/model.h"
#include "console/model/permission.h"
#include "console/operation/step.h"
#include <event2/event.h>
#include <stdlib.h>
#include <string.h>

enum { LOOK_MS = 50, SYNC_LIMIT_MS = 30 * 60 * 1000 };

enum follower_state {
    FOLLOWER_UNTOUCHED,
    FOLLOWER_BARRING, /* the setting may have been enabled */
    FOLLOWER_BARRED,
    FOLLOWER_REFUSED, /* it doesn't accept CONFIG SET */
};

/* A node of the cluster, which may become a follower. */
struct follower {
    struct operation *operation;
    struct node_id id;
    struct node_id origin; /* the shard whose data it has: that shard's primary at the start */
    char name[64];
    char run_id[NODE_ID_LEN + 1]; /* at the last CONFIG SET, which a restart undoes */
    bool was_promoted;            /* before it was seen in sync */
    enum follower_state state;
    bool is_pending;                /* CONFIG SET hasn't been answered yet */
    bool bars;                      /* its value was "yes" */
    int64_t asked_at;               /* client_now() when it was sent */
    int64_t active_at;              /* client_now() when the node was last seen synchronizing */
    struct client_node *connection; /* owned; NULL: not needed yet */
};

struct step_followers {
    struct event *timer;
    struct step_poll poll; /* after the last move */
    size_t count;
    struct follower **nodes; /* owned */
    int64_t merged_at;       /* of the model, when it was last searched for new replicas */
};

static const struct model_node *step_followers_find(
    const struct operation *operation, const struct node_id *id)
{
    int index = model_find_id(operation->options.model, id);
    return index != MODEL_NOBODY ? operation->options.model->nodes[index] : NULL;
}

/* A replica of an emptied primary is about to follow that node's new primary. */
static const struct model_node *step_followers_primary_of(
    const struct operation *operation, const struct model_node *node)
{
    for (int level = 0; level < 2 && node != NULL && node->replica; level++)
        node = step_followers_find(operation, &node->primary);
    return node;
}

static const struct follower *step_followers_get(
    const struct step_followers *followers, const struct node_id *id)
{
    for (size_t i = 0; i < followers->count; i++)
        if (node_id_equal(&followers->nodes[i]->id, id))
            return followers->nodes[i];
    return NULL;
}

/* The target of a move whose data the node has, or NULL. */
static const struct node_id *step_followers_target_of(
    const struct operation *operation, const struct model_node *node)
{
    const struct plan *plan = &operation->plan;
    const struct follower *known = step_followers_get(operation->followers, &node->id);
    for (size_t s = 0; known != NULL && s < plan->step_count; s++)
        if (plan->steps[s].kind == PLAN_MOVE &&
            node_id_equal(&plan->nodes[plan->steps[s].node].id, &known->origin))
            return &known->origin;
    return NULL;
}

static bool step_followers_may_be_barred(const struct follower *follower)
{
    return follower->state == FOLLOWER_BARRING || follower->state == FOLLOWER_BARRED;
}

static void step_followers_on_set(void *context, struct client_answer *answer)
{
    struct follower *follower = context;
    follower->is_pending = false;
    if (follower->operation->report.outcome != OPERATION_RUNNING)
        return;
    if (reply_is_ok(answer->reply)) {
        follower->state = follower->bars ? FOLLOWER_BARRED : FOLLOWER_UNTOUCHED;
        step_log(follower->operation,
            follower->bars ? "%s has joined another shard, and can't be elected until it is in sync"
                           : "%s can be elected again",
            follower->name);
    } else if (step_followers_find(follower->operation, &follower->id) == NULL) {
        follower->state = FOLLOWER_UNTOUCHED; /* it was removed and stopped */
    } else if (follower->bars && permission_is_denial(answer->reply)) {
        follower->state = FOLLOWER_REFUSED;
        step_election_warn_of_denial(follower->operation, follower->name);
    }
}

/* node: NULL if it has left the cluster since an earlier call. */
static void step_followers_set(struct follower *follower, const struct model_node *node, bool bars)
{
    struct operation *operation = follower->operation;
    if (client_now() - follower->asked_at < STEP_RETRY_MS)
        return;
    if (follower->connection == NULL)
        follower->connection = client_node_new(operation->client, &node->address);
    if (follower->state == FOLLOWER_UNTOUCHED)
        follower->state = FOLLOWER_BARRING;
    if (node != NULL)
        memcpy(follower->run_id, node->run_id, sizeof follower->run_id);
    follower->is_pending = true;
    follower->bars = bars;
    follower->asked_at = client_now();
    client_node_send_words(follower->connection, operation->options.request_ms,
        step_followers_on_set, follower, "CONFIG", "SET", "cluster-replica-no-failover",
        bars ? "yes" : "no", NULL);
}

/* A replica adopts the replication ID of its primary when it has loaded the data. */
static void step_followers_update(struct follower *follower)
{
    const struct operation *operation = follower->operation;
    const struct model_node *node = step_followers_find(operation, &follower->id),
                            *primary = step_followers_primary_of(operation, node);
    if (node == NULL && step_followers_may_be_barred(follower) && !follower->is_pending)
        step_followers_set(follower, NULL, false);
    if (primary == NULL || !finding_has_figures(node) || model_node_is_slotd(node) ||
        follower->is_pending || follower->state == FOLLOWER_REFUSED ||
        (follower->state == FOLLOWER_UNTOUCHED && node_id_equal(&primary->id, &follower->origin)))
        return;
    bool has_data =
        !node->figures.loading && strcmp(node->figures.replid, primary->figures.replid) == 0;
    if (node->figures.loading || (node->syncs && !model_node_is_lost(primary)))
        follower->active_at = client_now();
    const struct node_id *target = step_followers_target_of(operation, primary);
    if (has_data && target != NULL)
        follower->origin = *target;
    if (follower->state == FOLLOWER_UNTOUCHED) {
        if (target != NULL && !node_id_equal(target, &follower->origin) && !node->no_failover)
            step_followers_set(follower, node, true);
    } else if (has_data || follower->state == FOLLOWER_BARRING ||
               strcmp(follower->run_id, node->run_id) != 0) {
        follower->was_promoted |= node->slot_count > 0;
        step_followers_set(follower, node, !has_data);
    }
}

static void step_followers_add(struct operation *operation, int index, const struct node_id *origin)
{
    const struct model *model = operation->options.model;
    struct step_followers *followers = operation->followers;
    struct follower *follower = memory_alloc(sizeof *follower);
    *follower = (struct follower){ operation, model->nodes[index]->id, *origin };
    model_node_name(model, index, follower->name, sizeof follower->name);
    followers->nodes =
        memory_resize(followers->nodes, (followers->count + 1) * sizeof(struct follower *));
    followers->nodes[followers->count++] = follower;
}

/* A replica that has joined the cluster during the moves is assumed to have no data yet. */
static void step_followers_update_all(struct operation *operation)
{
    const struct model *model = operation->options.model;
    struct step_followers *followers = operation->followers;
    for (int i = 0; followers->merged_at != model->merged_at && i < (int)model->node_count; i++)
        if (model->nodes[i]->replica && step_followers_get(followers, &model->nodes[i]->id) == NULL)
            step_followers_add(operation, i, &model->nodes[i]->id);
    followers->merged_at = model->merged_at;
    for (size_t i = 0; i < followers->count; i++)
        step_followers_update(followers->nodes[i]);
}

static void step_followers_look(evutil_socket_t fd, short what, void *context)
{
    struct operation *operation = context;
    if (operation->report.outcome == OPERATION_RUNNING)
        step_followers_update_all(operation);
}

void step_followers_watch(struct operation *operation)
{
    const struct model *model = operation->options.model;
    bool is_all_slotd = true;
    for (size_t i = 0; i < model->node_count; i++)
        is_all_slotd &= model_node_is_slotd(model->nodes[i]);
    if (operation->followers != NULL || is_all_slotd)
        return;
    struct step_followers *followers = operation->followers =
        memory_alloc_zeroed(1, sizeof *followers);
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        step_followers_add(operation, i, node->replica ? &node->primary : &node->id);
    }
    followers->timer =
        event_new(client_base(operation->client), -1, EV_PERSIST, step_followers_look, operation);
    event_add(followers->timer, &(struct timeval){ 0, LOOK_MS * 1000 });
}

/* The follower or its primary, if either is down; otherwise NULL. A fork for the full sync can keep
 * a node from answering for seconds, so that alone doesn't count. */
static const struct model_node *step_followers_find_failed(const struct follower *follower)
{
    const struct model_node *node = step_followers_find(follower->operation, &follower->id),
                            *both[] = { step_followers_primary_of(follower->operation, node),
                                node };
    for (int i = 0; i < 2; i++)
        if (both[i] != NULL &&
            (both[i]->contact == MODEL_PORT_CLOSED || both[i]->health == MODEL_FAILED))
            return both[i];
    return NULL;
}

static bool step_followers_is_awaited(const struct follower *follower, bool is_ending)
{
    const struct operation *operation = follower->operation;
    int64_t now = client_now(), waited = now - operation->followers->poll.asked_at;
    if (is_ending || step_followers_find_failed(follower) != NULL)
        return follower->is_pending && waited < operation->options.request_ms;
    return step_followers_may_be_barred(follower) && waited < SYNC_LIMIT_MS &&
           (waited < operation->options.wait_ms ||
               now - follower->active_at < operation->options.wait_ms);
}

bool step_followers_wait(
    struct operation *operation, bool is_ending, void (*next)(struct operation *operation))
{
    struct step_followers *followers = operation->followers;
    if (followers == NULL)
        return false;
    if (followers->poll.asked_at == 0)
        followers->poll = step_poll_nodes(operation);
    bool waits = !step_has_polled(operation, followers->poll, MODEL_NOBODY);
    step_followers_update_all(operation);
    for (size_t i = 0; i < followers->count; i++)
        waits |= step_followers_is_awaited(followers->nodes[i], is_ending);
    if (waits)
        step_later(operation, LOOK_MS, next);
    return waits;
}

bool step_followers_check(const struct operation *operation, struct error *error)
{
    const struct model *model = operation->options.model;
    for (size_t i = 0; operation->followers != NULL && i < operation->followers->count; i++) {
        const struct follower *follower = operation->followers->nodes[i];
        const struct model_node *failed = step_followers_find_failed(follower);
        if (follower->was_promoted)
            return error_set(error,
                "%s has become a primary, perhaps before it had the keys of its new shard. Copy "
                "the files of the old primary before you restart it",
                follower->name);
        if (!step_followers_may_be_barred(follower))
            continue;
        return failed == NULL
                   ? error_set(error, "%s hasn't synchronized with its new primary", follower->name)
                   : error_set(error, "%s hasn't finished its full sync: %s %s", follower->name,
                         finding_node_name(model, model_find_id(model, &failed->id)).text,
                         finding_node_state(failed).text);
    }
    return true;
}

void step_followers_report(struct operation *operation)
{
    for (size_t i = 0; operation->followers != NULL && i < operation->followers->count; i++)
        if (step_followers_may_be_barred(operation->followers->nodes[i]))
            step_election_warn_of_bar(operation, operation->followers->nodes[i]->name);
}

void step_followers_free(struct step_followers *followers)
{
    if (followers == NULL)
        return;
    for (size_t i = 0; i < followers->count; i++) {
        client_node_free(followers->nodes[i]->connection);
        free(followers->nodes[i]);
    }
    free(followers->nodes);
    event_free(followers->timer);
    free(followers);
}
