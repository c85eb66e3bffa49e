/* How the answers of all nodes become one state of the cluster:
 *
 * - A node that answers knows its own role and primary best. For any other node, the view with the
 *   highest epoch counts.
 * - Whether a node is down is decided by the other nodes' views, and by whether it answers us.
 * - A node stays in the model while a node that answers knows it. One that a user named stays also
 *   if none does, until it has left a cluster.
 *
 * The parts of the merge that find owners of slots, shards, moves and the verdict have files of
 * their own. */
#include "console/model/merge.h"

#include "common/memory.h"
#include "console/model/build.h"
#include "console/model/finding.h"
#include "console/model/format.h"
#include "console/model/lost_keys.h"
#include "console/model/moves.h"
#include "console/model/shards.h"
#include "console/model/slots.h"
#include "console/model/takeover.h"
#include "console/model/verdict.h"
#include <stdio.h>
#include <stdlib.h>

/* A node that has died may have sent its last pongs shortly before, so only pongs that are this
 * much newer than those known when it stopped answering us show that it is alive. A pong may also
 * be read up to PONG_DELAY_MS after it was sent. */
enum { HIDDEN_MS = 3000, PONG_DELAY_MS = 1000, TOLD_LAG_MS = 3000 };

/* The node knows no other, and no other knows it. */
static bool merge_is_alone(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    return node->has_view && node->view.line_count == 1 &&
           !model_build_is_known_to_others(model, index);
}

static void merge_add_new_nodes(struct model *model, int64_t now, int64_t wall, int64_t fresh_ms)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!model_node_is_usable(node, now, fresh_ms))
            continue;
        for (size_t l = 0; l < node->view.line_count; l++) {
            const struct model_view_line *line = &node->view.lines[l];
            if ((line->node->flags & NODE_HANDSHAKE) || model->node_count >= MODEL_NODES_MAX ||
                model_find_line_node(model, &node->view, l) != MODEL_NOBODY)
                continue;
            int index = model_build_add(model, &line->node->id, &line->node->address);
            if (model->rounds > 0) {
                char name[64];
                model_log_add(&model->log, wall, MODEL_EVENT_NODE_NEW, MODEL_NEUTRAL, "%s is new",
                    model_node_name(model, index, name, sizeof name));
            }
        }
    }
}

/* The line of CLUSTER NODES that describes the node best: its own, else that with the highest
 * config epoch. */
static const struct model_view_line *merge_best_line(
    const struct model *model, int index, int64_t now, int64_t fresh_ms)
{
    const struct model_view_line *best = NULL;
    for (size_t i = 0; i < model->node_count; i++) {
        if (!model_node_is_usable(model->nodes[i], now, fresh_ms))
            continue;
        const struct model_view_line *line = model_find_line(model, (int)i, index);
        if (line != NULL && (int)i == index)
            return line;
        if (line != NULL && (best == NULL || line->node->config_epoch > best->node->config_epoch))
            best = line;
    }
    return best;
}

/* Drops nodes that were removed from a cluster that still exists, even if a user named them. */
static void merge_drop_seeds_that_left(struct model *model, const bool *known)
{
    bool exists = memchr(known, true, model->node_count) != NULL, has_seed = false;
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        bool has_ended = node->contact == MODEL_PORT_CLOSED || node->address.port == 0;
        if (exists && node->member && node->slot_count == 0 &&
            (merge_is_alone(model, (int)i) || (has_ended && !known[i])))
            node->seed = false;
        has_seed |= node->seed;
    }
    if (!exists && !has_seed) /* the model must not become empty */
        model->nodes[0]->seed = true;
}

static void merge_drop_unknown(
    struct model *model, const bool *known, int64_t wall, void (*release)(struct model_node *node))
{
    /* This runs the callbacks of pending requests, which may look up any node. */
    for (size_t i = 0; release != NULL && i < model->node_count; i++)
        if (!known[i] && !model->nodes[i]->seed)
            release(model->nodes[i]);
    size_t kept = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        if (known[i] || node->seed) {
            model->nodes[kept++] = node;
            continue;
        }
        if (node->member && node_id_is_set(&node->id)) {
            char address[ADDRESS_TEXT_MAX] = "without an address";
            if (node->address.port != 0)
                address_format(address, &node->address);
            model_log_add(&model->log, wall, MODEL_EVENT_NODE_GONE, MODEL_NEUTRAL,
                "%.8s (%s) was forgotten by the cluster", node->id.text, address);
        }
        model->reorderings++;
        model_node_free(node);
    }
    model->node_count = kept;
}

static int merge_compare_addresses(const void *a, const void *b)
{
    const struct model_node *one = *(struct model_node *const *)a;
    const struct model_node *other = *(struct model_node *const *)b;
    if ((one->address.port == 0) != (other->address.port == 0)) /* it has lost its address */
        return one->address.port == 0 ? 1 : -1;
    int hosts = strverscmp(one->address.ip, other->address.ip);
    if (hosts != 0)
        return hosts;
    if (one->address.port != other->address.port)
        return one->address.port < other->address.port ? -1 : 1;
    return strcmp(one->id.text, other->id.text);
}

/* Copies role, primary and epoch. The address is copied only if the node doesn't answer at the one
 * that we have. */
static void merge_take_line(struct model_node *node, const struct model_view_node *line)
{
    node->replica = (line->flags & NODE_REPLICA) != 0;
    node->primary = line->primary;
    node->config_epoch = line->config_epoch;
    node->no_failover = (line->flags & NODE_NO_FAILOVER) != 0;
    bool reached = node->heard_at != 0 && node->trouble[0] == '\0';
    if (line->address.ip[0] == '\0' || line->address.port == 0)
        return;
    if (strcmp(node->announced.ip, line->address.ip) != 0)
        node->new_ip[0] = '\0';
    node->announced = line->address;
    if (!reached)
        node->address = model_node_peer_address(node);
}

/* The announced IP address counts as long as any other node is connected to it there. */
static void merge_find_new_ip(struct model *model, int index, int64_t now, int64_t fresh_ms)
{
    struct model_node *node = model->nodes[index];
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_view_line *line =
            i != index && model_node_is_usable(model->nodes[i], now, fresh_ms)
                ? model_find_line(model, i, index)
                : NULL;
        if (line == NULL || !line->node->connected ||
            line->node->flags & (NODE_PFAIL | NODE_FAIL | NODE_HANDSHAKE))
            continue;
        const char *ip = line->node->address.ip;
        if (strcmp(ip, node->announced.ip) == 0) {
            node->new_ip[0] = '\0';
            return;
        }
        if (!model_node_is_localhost(ip))
            memcpy(node->new_ip, ip, sizeof node->new_ip);
    }
}

/* A node is listed as "noaddr" once another one answers at its address. Some peers may know its new
 * address. Otherwise, a console that was already running forgets the old one, so that it gives the
 * same advice as a new console. */
static void merge_find_lost_address(struct model *model, int index, int64_t now, int64_t fresh_ms,
    void (*release)(struct model_node *node))
{
    struct model_node *node = model->nodes[index];
    if (node->contact != MODEL_OTHER_NODE && node->address.port != 0)
        return;
    node->new_ip[0] = '\0';
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_view_line *line = model_node_is_usable(model->nodes[i], now, fresh_ms)
                                                 ? model_find_line(model, i, index)
                                                 : NULL;
        if (line != NULL && line->node->connected && line->node->address.port != 0) {
            node->address = node->announced = line->node->address;
            return;
        }
    }
    if (release != NULL)
        release(node);
    node->address = node->announced = (struct address){};
}

static void merge_roles(struct model *model, int64_t now, int64_t wall, int64_t fresh_ms,
    void (*release)(struct model_node *node))
{
    bool *known = memory_alloc_zeroed(model->node_count + 1, sizeof *known);
    char name[64], primary_name[64];
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        struct node_id old_primary = node->primary;
        bool was_replica = node->replica;
        const struct model_view_line *line = merge_best_line(model, (int)i, now, fresh_ms);
        known[i] = line != NULL && !merge_is_alone(model, (int)i);
        if (line == NULL)
            continue;
        node->member |= known[i] || (model->node_count == 1 && line->node->range_count > 0);
        merge_take_line(node, line->node);
        if (line->node->address.port == 0)
            merge_find_lost_address(model, (int)i, now, fresh_ms, release);
        merge_find_new_ip(model, (int)i, now, fresh_ms);
        memcpy(node->hostname, node->view.hostname, sizeof node->hostname);
        if (model->rounds > 0 && node->replica && node_id_is_set(&node->primary) &&
            (!was_replica || !node_id_equal(&old_primary, &node->primary))) {
            model_log_add(&model->log, wall, MODEL_EVENT_ROLE, MODEL_NEUTRAL,
                "%s is now a replica of %s", model_node_name(model, (int)i, name, sizeof name),
                model_node_name(model, model_find_id(model, &node->primary), primary_name,
                    sizeof primary_name));
        }
    }
    merge_drop_seeds_that_left(model, known);
    merge_drop_unknown(model, known, wall, release);
    free(known);
    for (size_t i = 1; i < model->node_count; i++)
        model->reorderings += merge_compare_addresses(&model->nodes[i - 1], &model->nodes[i]) > 0;
    qsort(model->nodes, model->node_count, sizeof *model->nodes, merge_compare_addresses);
    model_build_index(model);
}

/* --- health --- */

/* How many other nodes know a node, and how many of them report it as pfail and as fail. */
struct opinions {
    unsigned knowing, connected, pfail, fail;
};

static struct opinions merge_count_opinions(
    const struct model *model, int index, int64_t now, int64_t fresh_ms)
{
    struct opinions opinions = {};
    for (size_t i = 0; i < model->node_count; i++) {
        if ((int)i == index || !model_node_is_usable(model->nodes[i], now, fresh_ms))
            continue;
        const struct model_view_line *line = model_find_line(model, (int)i, index);
        if (line != NULL) {
            opinions.knowing++;
            opinions.connected += model_node_is_linked(model->nodes[index], line);
            opinions.pfail += (line->node->flags & NODE_PFAIL) != 0;
            opinions.fail += (line->node->flags & NODE_FAIL) != 0;
        }
    }
    return opinions;
}

/* When any other node last got a pong from this one, by that node's clock; 0: not known. */
static int64_t merge_newest_pong(const struct model *model, int index)
{
    int64_t newest = 0;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *viewer = model->nodes[i];
        if (i == index || !viewer->has_view || viewer->trouble[0] != '\0')
            continue;
        const struct model_view_line *line = model_find_line(model, i, index);
        if (line != NULL && line->pong_received > newest)
            newest = line->pong_received;
    }
    return newest;
}

/* Whether another node has had a pong from this one after `wall`, by our clock. */
static bool merge_has_pong_after(const struct model *model, int index, int64_t wall)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *viewer = model->nodes[i];
        if (i == index || !viewer->has_view || viewer->trouble[0] != '\0')
            continue;
        const struct model_view_line *line = model_find_line(model, i, index);
        if (line != NULL && line->pong_received - viewer->clock_ahead > wall)
            return true;
    }
    return false;
}

/* Whether the node has replicas that answer, and none of them is connected to it. *ms: for at least
 * how long; 0: not known. */
static bool merge_has_lost_replicas(const struct model *model, int index, int64_t *ms)
{
    bool lost = false;
    *ms = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *replica = model->nodes[i];
        if (!replica->replica || replica->figures_at == 0 || replica->contact != MODEL_ANSWERED ||
            !node_id_equal(&replica->primary, &model->nodes[index]->id))
            continue;
        if (replica->figures.link_up)
            return false;
        lost = true;
        if (replica->figures.link_down_for * 1000 > *ms)
            *ms = replica->figures.link_down_for * 1000;
    }
    return lost;
}

/* Whether the client port that a running node announces is not its own. Its host refuses
 * connections there, or another node answers, while other nodes are reachable at their announced
 * addresses. A firewall may refuse them only for us, so that counts only if the port isn't the
 * usual one for its bus port. */
static bool merge_has_wrong_port(const struct model *model, const struct model_node *node)
{
    bool refused = node->contact == MODEL_PORT_CLOSED &&
                   node->announced.port + ADDRESS_BUS_PORT_OFFSET != node->announced.bus_port;
    return (refused || node->contact == MODEL_OTHER_NODE) &&
           address_equal(&node->announced, &node->address) &&
           model_reaches_announced_address(model);
}

/* Whether other nodes still get pongs from a node that has stopped answering us, or that has lost
 * its replicas. Views that arrive late can have much newer pongs of a node that has died, and its
 * replicas may have been disconnected before. So at least one pong must also date from after the
 * node stopped answering. If some nodes suspect it, a partition explains the lost replicas. */
static bool merge_is_hidden(
    const struct model *model, int index, bool suspected, int64_t now, int64_t wall)
{
    struct model_node *node = model->nodes[index];
    int64_t newest = merge_newest_pong(model, index), ms;
    bool lost_replicas = merge_has_lost_replicas(model, index, &ms);
    if (node->last_pong == 0)
        node->last_pong = newest;
    int64_t silent_since = wall - (now - node->contact_since);
    bool hidden =
        node->address.port != 0 && /* else the pongs were from the process that has it now */
        (node->health == MODEL_HIDDEN ||
            merge_has_pong_after(model, index, silent_since + PONG_DELAY_MS)) &&
        (newest - node->last_pong > HIDDEN_MS || (ms > 0 && newest - (wall - ms) > HIDDEN_MS));
    bool no_connection = hidden && node->contact >= MODEL_NO_CONNECTION;
    node->misplaced = no_connection && merge_has_wrong_port(model, node);
    node->blocked = no_connection && !node->misplaced && lost_replicas && !suspected;
    return hidden;
}

/* Whether the viewer has had no pong from a node for twice its node timeout, and still doesn't
 * suspect it. Its other pongs serve as the time reference, so clocks don't matter. */
static bool merge_is_still_heard(
    const struct model_node *viewer, const struct model_view_line *line)
{
    int64_t limit = 2 * setting_number(&viewer->settings, SETTING_NODE_TIMEOUT, 0);
    if (limit == 0 || line->pong_received == 0 || (line->node->flags & NODE_PFAIL) != 0)
        return false;
    for (size_t i = 0; i < viewer->view.line_count; i++)
        if (viewer->view.lines[i].pong_received - line->pong_received > limit)
            return true;
    return false;
}

/* Whether the node keeps sending to the others, none of which can connect to it. Redis and Valkey
 * show a link as connected during each attempt, so that counts only with a recent pong. */
static bool merge_only_sends(const struct model *model, int index)
{
    unsigned viewers = 0, hearing = 0;
    if (model->nodes[index]->contact < MODEL_NO_CONNECTION ||
        model->nodes[index]->address.port == 0)
        return false;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *viewer = model->nodes[i];
        if (i == index || !viewer->has_view || viewer->contact != MODEL_ANSWERED)
            continue;
        const struct model_view_line *line = model_find_line(model, i, index);
        if (line == NULL)
            continue;
        bool hears = merge_is_still_heard(viewer, line);
        if (line->node->connected && !hears && (line->node->flags & NODE_PFAIL) == 0)
            return false;
        viewers++;
        hearing += hears;
    }
    return 2 * hearing > viewers;
}

/* Whether a replica that we can't connect to is still replicating from another IP address. */
static bool merge_only_replicates(const struct model *model, const struct model_node *node)
{
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    return node->listed_elsewhere && node->contact >= MODEL_NO_CONNECTION &&
           primary != MODEL_NOBODY && finding_has_figures(model->nodes[primary]);
}

static bool merge_is_told_lag(const struct model_node *replica, int64_t now)
{
    return replica->told_lag_at != 0 && now - replica->told_lag_at < TOLD_LAG_MS;
}

static enum model_health merge_node_health(
    const struct model *model, int index, struct opinions opinions, int64_t now, int64_t wall)
{
    struct model_node *node = model->nodes[index];
    bool silent = node->contact >= MODEL_NO_ANSWER || node->address.port == 0;
    node->misplaced = node->blocked = false;
    if (!silent)
        node->last_pong = 0;
    bool may_run = opinions.pfail == 0 || takeover_is_heard(model, node, wall);
    node->unnoticed = silent && opinions.knowing > 0 && opinions.fail == 0 && may_run;
    node->seems_alive =
        node->unnoticed && node->address.port != 0 && 2 * opinions.connected > opinions.knowing;
    if (opinions.fail + opinions.pfail > 0 && merge_only_replicates(model, node)) {
        node->misplaced = true;
        return MODEL_HIDDEN;
    }
    if (opinions.fail > 0 && (silent || 2 * opinions.fail > opinions.knowing))
        return MODEL_FAILED;
    if (silent && merge_only_sends(model, index)) {
        node->misplaced = true;
        return MODEL_HIDDEN;
    }
    if (silent)
        return may_run && merge_is_hidden(model, index, opinions.pfail > 0, now, wall)
                   ? MODEL_HIDDEN
                   : MODEL_SILENT;
    if (node->contact == MODEL_NOT_ASKED)
        return MODEL_UNKNOWN;
    if (opinions.fail + opinions.pfail > 0)
        return MODEL_SUSPECTED;
    if (node->contact != MODEL_ANSWERED)
        return MODEL_REFUSING;
    if (node->figures_at == 0)
        return MODEL_UP;
    if (node->figures.loading || node->syncs)
        return MODEL_LOADING;
    return node->replica && !node->figures.link_up ? MODEL_CUT_OFF : MODEL_UP;
}

static void merge_log_health(struct model *model, int index, int64_t now, int64_t wall)
{
    struct model_node *node = model->nodes[index];
    char name[64];
    struct format duration;
    model_node_name(model, index, name, sizeof name);
    bool lost = model_node_is_lost(node);
    if (lost && node->lost_at == 0) {
        int64_t last_pong = node->heard_at == 0 ? merge_newest_pong(model, index) : 0;
        node->lost_at = last_pong > 0 && last_pong < wall ? now - (wall - last_pong) : now;
        model_log_add(&model->log, wall, MODEL_EVENT_NODE_LOST, MODEL_BAD, "%s is unreachable: %s",
            name,
            node->trouble[0] != '\0' ? finding_reason(node)
                                     : "the other nodes report it as failed");
    } else if (!lost && node->lost_at != 0) {
        model_log_add(&model->log, wall, MODEL_EVENT_NODE_BACK, MODEL_GOOD, "%s is back after %s",
            name, format_duration(&duration, now - node->lost_at));
        node->lost_at = 0;
    } else if (node->health == MODEL_SUSPECTED) {
        model_log_add(&model->log, wall, MODEL_EVENT_NODE_SUSPECTED, MODEL_BAD,
            "other nodes suspect that %s is down", name);
    }
}

/* A replica that the network has cut off reports its connection as up until repl-timeout, even if
 * its primary has been restarted since. */
static void merge_correct_link(const struct model *model, struct model_node *replica)
{
    struct model_figures *own = &replica->figures;
    int index =
        replica->replica && own->link_up ? model_find_id(model, &replica->primary) : MODEL_NOBODY;
    if (index == MODEL_NOBODY || !finding_has_figures(model->nodes[index]))
        return;
    const struct model_figures *its = &model->nodes[index]->figures;
    if (its->replica || its->uptime < 0 || own->link_idle <= 0 ||
        its->uptime > own->link_idle + 1 || strcmp(its->replid, own->replid) == 0)
        return;
    own->link_up = false;
    own->link_down_for = own->link_idle;
}

static void merge_health(struct model *model, int64_t now, int64_t wall, int64_t fresh_ms)
{
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        node->syncs = node->replica && (node->figures.syncing ||
                                           (merge_is_told_lag(node, now) && node->told_lag < 0));
        enum model_health health = merge_node_health(
            model, (int)i, merge_count_opinions(model, (int)i, now, fresh_ms), now, wall);
        if (health != node->health) {
            node->health = health;
            node->health_since = now;
            merge_log_health(model, (int)i, now, wall);
        }
    }
}

/* --- sums --- */

/* Bytes that a replica is behind its primary; -1: not known. */
static int64_t merge_lag(const struct model *model, const struct model_node *replica, int64_t now)
{
    if (merge_is_told_lag(replica, now) && !(replica->is_listed_twice && replica->figures_at != 0))
        return replica->told_lag;
    int primary = model_find_id(model, &replica->primary);
    if (primary == MODEL_NOBODY || replica->figures_at == 0 || replica->figures.offset < 0 ||
        model->nodes[primary]->figures_at == 0)
        return -1;
    int64_t lag = model->nodes[primary]->figures.offset - replica->figures.offset;
    return lag > 0 ? lag : 0;
}

static void merge_awaited(const struct model *model, struct model_node *node)
{
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (primary == MODEL_NOBODY || !finding_has_figures(model->nodes[primary]) ||
        !finding_has_figures(node) || node->figures.link_up) {
        node->awaited = (struct node_id){};
        return;
    }
    int64_t syncs = model->nodes[primary]->figures.full_syncs;
    if (!node_id_equal(&node->awaited, &node->primary) || syncs < node->awaited_syncs) {
        node->awaited = node->syncs ? node->primary : (struct node_id){};
        node->awaited_syncs = syncs;
    }
}

static bool merge_has_diverged(const struct model *model, const struct model_node *node)
{
    const struct model_figures *own = &node->figures;
    if (!node->replica || !model_node_has_own_changes(node))
        return false;
    int primary = model_find_id(model, &node->primary);
    return own->written_as_replica > 0 || primary == MODEL_NOBODY ||
           !model_are_full_caches(&model->nodes[primary]->figures, own);
}

static void merge_totals(struct model *model, int64_t now, int64_t fresh_ms)
{
    model->keys = model->memory = 0;
    model->ops = 0;
    model->epoch = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        if (node->trouble[0] != '\0')
            node->ops = 0;
        node->lag = -1;
        node->fresh_until = node->heard_at + fresh_ms;
        if (node->figures_at != 0) {
            model->memory += node->figures.memory > 0 ? node->figures.memory : 0;
            /* The node that took over from a lost primary has its keys. */
            bool counts = !node->replica && (node->slot_count > 0 || !model_node_is_lost(node));
            model->keys += counts && node->figures.keys > 0 ? node->figures.keys : 0;
            model->ops += node->ops > 0 ? node->ops : 0;
        }
        if (node->replica)
            node->lag = merge_lag(model, node, now);
        node->has_diverged = merge_has_diverged(model, node);
        merge_awaited(model, node);
        model->epoch = node->says_epoch > model->epoch ? node->says_epoch : model->epoch;
    }
}

static bool merge_has_usable_view(const struct model *model, int64_t now, int64_t fresh_ms)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model_node_is_usable(model->nodes[i], now, fresh_ms))
            return true;
    return false;
}

void model_merge(struct model *model, int64_t now, int64_t wall, int64_t fresh_ms,
    void (*release)(struct model_node *node))
{
    bool usable = merge_has_usable_view(model, now, fresh_ms);
    if (usable) {
        model_moves_remember_owners(model);
        merge_add_new_nodes(model, now, wall, fresh_ms);
        merge_roles(model, now, wall, fresh_ms, release);
    }
    for (size_t i = 0; i < model->node_count; i++)
        merge_correct_link(model, model->nodes[i]);
    merge_health(model, now, wall, fresh_ms);
    if (usable)
        model_slots_find_owners(model, now, fresh_ms);
    model_slots_count(model);
    if (usable) {
        model_shards_group(model, now, wall);
        model_moves_log(model, now, wall);
    } else {
        model_shards_sum(model);
    }
    merge_totals(model, now, fresh_ms);
    lost_keys_find(model, now, wall);
    model->cluster_changed = false;
    model->merged_at = now;
    model->merged_wall = wall;
    findings_update(model, now, wall);
    model_verdict_update(model, now, wall);
    model->change++;
}
