/* What can be wrong with what nodes know and report about each other. */
#include "console/model/findings.h"

#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/recovery_backup.h"
#include "console/model/takeover.h"
#include <string.h>

enum {
    SUSPECTED_MS = 2000,    /* a pfail that clears by itself is ignored */
    GOSSIP_SLACK_MS = 1000, /* gossip reports pong times in whole seconds */
};

const char findings_announce_advice[] =
    "set its cluster-announce-ip and cluster-announce-port (or cluster-announce-client-*, if it "
    "has these) to an address that clients and replicas can reach, or open that port in the "
    "firewall";

static bool findings_is_open_slot(const struct finding *finding)
{
    return strcmp(finding->row->name, "slots-open") == 0;
}

/* Whether the finding can explain cluster_state:fail. An open slot can, because its node may have
 * missed a failover, unless another finding has caused it. */
static bool findings_may_stop_cluster(const struct finding *finding)
{
    return findings_is_open_slot(finding) ? finding->cause == NULL
                                          : finding->repair != REPAIR_MAXCLIENTS;
}

/* The cause of the errors on a node whose cluster_state is fail: slots that no node serves. */
static const struct finding *findings_slot_problem(const struct findings *findings)
{
    for (size_t i = 0; i < findings->total; i++)
        if (findings->items[i]->slots != NULL && findings->items[i]->severity == FINDING_PROBLEM &&
            findings_may_stop_cluster(findings->items[i]))
            return findings->items[i];
    return NULL;
}

/* The replica that keeps a restarted slotd primary from serving clients; or MODEL_NOBODY. */
static int findings_find_awaited_replica(const struct model *model, int primary)
{
    if (model->nodes[primary]->replica)
        return MODEL_NOBODY;
    if (recovery_waits_for_replica(model, primary))
        return model_find_loading_replica(model, primary);
    int replica = recovery_find_last_copy(model, primary);
    if (replica == MODEL_NOBODY)
        return MODEL_NOBODY;
    const struct model_node *own = model->nodes[primary], *its = model->nodes[replica];
    bool is_newer_process = own->figures.uptime < its->figures.uptime;
    return is_newer_process && model_node_is_slotd(own) && model_node_is_slotd(its) ? replica
                                                                                    : MODEL_NOBODY;
}

/* The other nodes know no owner of that node's slots. NULL: there is no such node. */
static const struct finding *findings_forgotten_owner(struct finding *const *items, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(items[i]->row->name, "node-forgotten") == 0 &&
            items[i]->severity == FINDING_PROBLEM)
            return items[i];
    return NULL;
}

/* The same for a node that has only just rejoined, and may be dropped again. */
static const struct finding *findings_rejoined_owner(const struct model *model)
{
    const struct findings *old = &model->findings;
    const struct finding *finding = findings_forgotten_owner(old->items, old->total);
    return finding != NULL ? finding : findings_forgotten_owner(old->ended, old->ended_count);
}

/* Like model_opinion. But Redis 8 shows a link as connected during each attempt to connect, so a
 * link counts only if it has carried a pong within the node timeout. */
static enum model_opinion findings_link_opinion(const struct model *model, int from, int about)
{
    const struct model_node *viewer = model->nodes[from];
    int64_t age, limit = setting_number(&viewer->settings, SETTING_NODE_TIMEOUT, 0);
    enum model_opinion opinion = model_opinion(model, from, about, &age);
    bool knows_age = age > 0 && viewer->figures_at != 0; /* INFO has the node's clock */
    return opinion == MODEL_THINKS_OK && knows_age && limit > 0 &&
                   age + viewer->clock_ahead > limit + GOSSIP_SLACK_MS
               ? MODEL_THINKS_NO_LINK
               : opinion;
}

/* Whether the viewer still uses a link to the bus port that the node announced earlier. */
static bool findings_has_old_link(const struct model *model, int from, int about)
{
    const struct model_node *node = model->nodes[about];
    return node->has_view && findings_link_opinion(model, from, about) == MODEL_THINKS_OK &&
           model_find_line(model, from, about)->node->address.bus_port !=
               model_view_own(&node->view)->address.bus_port;
}

/* Whether the node answers us and reaches the others, while none of them has a bus link to it. */
static bool findings_is_unreachable(const struct model *model, int index)
{
    unsigned others = 0;
    int64_t age;
    if (!model->nodes[index]->member || model->nodes[index]->contact != MODEL_ANSWERED)
        return false;
    for (int i = 0; i < (int)model->node_count; i++) {
        if (i == index || !model->nodes[i]->member || model->nodes[i]->contact != MODEL_ANSWERED ||
            findings_has_old_link(model, i, index))
            continue;
        enum model_opinion opinion = findings_link_opinion(model, i, index);
        if ((opinion != MODEL_THINKS_NO_LINK && opinion != MODEL_THINKS_PFAIL) ||
            model_opinion(model, index, i, &age) != MODEL_THINKS_OK)
            return false;
        others++;
    }
    return others > 0;
}

static void findings_add_wrong_port(
    const struct finding_row *row, const struct model *model, struct findings *findings, int index)
{
    const struct model_node *node = model->nodes[index];
    struct finding *finding =
        finding_add(findings, row, model, index, "%s", finding_wrong_address(model, index).text);
    finding->explains = true;
    if (node->slot_count > 0)
        finding->severity = FINDING_PROBLEM;
    if (model_peers_use_wrong_address(model, node))
        finding_advise(finding, "%s", findings_announce_advice);
    else
        finding_advise(finding,
            "run CLUSTER MEET %s %u on another node, because this one still reports its previous "
            "IP address",
            node->new_ip, node->announced.port);
    recovery_backup_advise_first(finding, model, index);
}

/* Clients are redirected to that address, too. It differs from the one at which we reached the
 * node, unless only the bus port is wrong. */
static void findings_find_wrong_addresses(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!findings_is_unreachable(model, i)) {
            if (model_has_wrong_address(model, node))
                findings_add_wrong_port(row, model, findings, i);
            continue;
        }
        struct finding *finding = finding_add(findings, row, model, i,
            "no other node can connect to %s at the address that it announces, %s:%u (bus port %u)",
            finding_node_name(model, i).text, node->announced.ip, node->announced.port,
            node->announced.bus_port);
        finding->explains = true;
        if (node->slot_count > 0 && !address_equal(&node->announced, &node->address))
            finding->severity = FINDING_PROBLEM;
        finding_advise(finding,
            "set cluster-announce-ip and cluster-announce-bus-port on this node to an address that "
            "the other nodes can reach, or open its bus port in the firewall");
        recovery_backup_advise_first(finding, model, i);
    }
}

/* A node that prefers host names redirects to "?" if it knows none. Whether names resolve isn't
 * checked: clients may use different resolvers than this host. */
static void findings_find_missing_hostnames(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    int prefers = MODEL_NOBODY, first = MODEL_NOBODY;
    unsigned count = 0;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node->member || !node->has_view || node->contact != MODEL_ANSWERED)
            continue;
        if (prefers == MODEL_NOBODY &&
            strcmp(node->settings.values[SETTING_ENDPOINT_TYPE], "hostname") == 0)
            prefers = i;
        if (node->view.hostname[0] != '\0')
            continue;
        if (count++ == 0 || (node->slot_count > 0 && model->nodes[first]->slot_count == 0))
            first = i;
    }
    if (prefers == MODEL_NOBODY || count == 0)
        return;
    struct finding *finding = finding_add(findings, row, model, first,
        "%u node%s no host name, including %s, but %s has cluster-preferred-endpoint-type "
        "hostname: it gives clients the address ?:%u",
        count, count == 1 ? " announces" : "s announce", finding_node_name(model, first).text,
        finding_node_name(model, prefers).text,
        model_view_own(&model->nodes[first]->view)->address.port);
    if (model->nodes[first]->slot_count > 0)
        finding->severity = FINDING_PROBLEM;
    finding_advise(finding, "set cluster-announce-hostname on each node, or: slotctl config set "
                            "cluster-preferred-endpoint-type ip");
}

static void findings_find_suspected(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->health == MODEL_SUSPECTED && !findings_is_unreachable(model, i))
            finding_advise(finding_add(findings, row, model, i,
                               "%s answers, but other nodes suspect that it is down",
                               finding_node_name(model, i).text),
                "check the network between the nodes, and its cluster bus port");
}

/* Whether a node that has slots and answers is unknown to the viewer. */
static bool findings_lacks_owner(const struct model *model, int viewer)
{
    for (int i = 0; i < (int)model->node_count && model->nodes[viewer]->member; i++)
        if (model->nodes[i]->slot_count > 0 && model->nodes[i]->contact == MODEL_ANSWERED &&
            model_find_line(model, viewer, i) == NULL)
            return true;
    return false;
}

/* A primary without slots is not a problem: clients have nothing to ask it for, and perhaps it has
 * just joined. */
static void findings_find_refusing_state(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        bool empty = !node->replica && node->slot_count == 0;
        if (!node->has_view || node->contact != MODEL_ANSWERED || model_node_is_lost(node) ||
            node->says_ok || empty)
            continue;
        bool reads = strcmp(node->settings.values[SETTING_READS_WHEN_DOWN], "yes") == 0;
        struct finding *finding =
            finding_add(findings, row, model, i, "%s %s: its cluster_state is fail",
                finding_node_name(model, i).text, reads ? "is read-only" : "refuses commands");
        finding->cause = findings_slot_problem(findings);
        if (finding->cause == NULL)
            finding->cause = findings_forgotten_owner(findings->items, findings->total);
        if (finding->cause != NULL)
            continue;
        const struct finding *rejoined = findings_rejoined_owner(model);
        int stalled = recovery_find_stalled_replica(model, i),
            awaited = findings_find_awaited_replica(model, i);
        if (findings_lacks_owner(model, i))
            finding_set_repair(finding, model, REPAIR_MEET, i);
        else if (rejoined != NULL)
            finding_advise(finding,
                "%s was forgotten and has only just rejoined; if the other nodes drop it again: %s",
                rejoined->name, rejoined->advice);
        else if (recovery_is_isolated_with_writes(model, i))
            recovery_backup_advise_isolated(finding, model, i);
        else if (stalled != MODEL_NOBODY)
            finding_advise(finding,
                "follow the advice for its replica %s now. After a restart without keys, a primary "
                "waits for up to cluster-node-timeout for a replica to take over",
                finding_node_name(model, stalled).text);
        else if (awaited != MODEL_NOBODY)
            finding_advise(finding,
                "wait: it has been restarted, and its replica %s may have more data and take over. "
                "If that doesn't happen, check the other findings and its cluster bus port",
                finding_node_name(model, awaited).text);
        else
            finding_advise(finding, "check that other nodes can connect to its cluster bus port");
    }
}

/* --- who knows whom --- */

static void findings_find_forgotten(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        if (!model_is_forgotten(model, i))
            continue;
        bool known = false;
        for (int n = 0; n < (int)model->node_count; n++)
            known |= n != i && model->nodes[n]->contact == MODEL_ANSWERED &&
                     model_find_line(model, n, i) != NULL;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s was forgotten: it still lists itself as a member of the cluster, but no %s does",
            finding_node_name(model, i).text, known ? "node outside its shard" : "other node");
        if (model->nodes[i]->slot_count > 0)
            finding->severity = FINDING_PROBLEM;
        finding_set_repair(finding, model, REPAIR_MEET, i);
        /* No key can move while the cluster is down for lack of that node's slots. */
        for (size_t f = 0; f < findings->total && model->nodes[i]->slot_count > 0; f++)
            if (findings_is_open_slot(findings->items[f]) && findings->items[f]->cause == NULL)
                findings->items[f]->cause = finding;
    }
}

/* A node that the user has named, and that has never met the others. If it is the only one known,
 * that is also why no slot has an owner. */
static void findings_find_alone(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format count;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->member || !node->has_view || node->contact != MODEL_ANSWERED ||
            node->slot_count > 0)
            continue;
        const char *keys = node->figures.keys > 0 ? format_count(&count, node->figures.keys) : "no";
        struct finding *finding = finding_add(findings, row, model, i,
            "%s is not part of a cluster: it has never met other nodes, and has %s keys",
            finding_node_name(model, i).text, keys);
        if (model->node_count > 1) {
            finding->severity = FINDING_NOTE;
        } else if (node->figures.keys == 0) {
            finding_advise(finding,
                "if it has been in a cluster and has lost its nodes.conf, run slotctl -h OTHER "
                "check on another member. Otherwise, create a cluster with slotctl create, or add "
                "the node to one: slotctl -h OTHER add %s:%u",
                node->address.ip, node->address.port);
        }
        for (size_t f = 0; f < findings->total && model->node_count == 1; f++)
            if (findings->items[f]->slots != NULL)
                findings->items[f]->cause = finding;
    }
}

/* How many other nodes, not counting lost ones, a node doesn't know or has no bus link to. */
struct findings_links {
    unsigned unknown, no_link;
    int unknown_node, no_link_node; /* one of them */
};

static struct findings_links findings_count_links(
    const struct model *model, const struct findings *findings, int from)
{
    struct findings_links links = { 0, 0, MODEL_NOBODY, MODEL_NOBODY };
    for (int about = 0; about < (int)model->node_count; about++) {
        enum model_opinion opinion = findings_link_opinion(model, from, about);
        if (!model->nodes[about]->member || model_node_is_lost(model->nodes[about]) ||
            model_is_forgotten(model, about))
            continue;
        if (opinion == MODEL_THINKS_NOTHING || opinion == MODEL_THINKS_HANDSHAKE) {
            links.unknown++;
            links.unknown_node = about;
        } else if (opinion == MODEL_THINKS_NO_LINK &&
                   finding_explaining(findings, &model->nodes[about]->id) == NULL) {
            links.no_link++;
            links.no_link_node = about;
        }
    }
    return links;
}

static void findings_find_strangers(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node->has_view || !node->member || node->contact != MODEL_ANSWERED ||
            model_is_forgotten(model, i))
            continue;
        struct findings_links links = findings_count_links(model, findings, i);
        if (links.unknown > 0) {
            struct finding *finding = finding_add(findings, row, model, i,
                "%s doesn't know %u other node%s, including %s", finding_node_name(model, i).text,
                links.unknown, links.unknown == 1 ? "" : "s",
                finding_node_name(model, links.unknown_node).text);
            finding_set_repair(finding, model, REPAIR_MEET, i);
        } else if (links.no_link > 0 && !model_node_is_loading(node)) { /* Valkey connects later */
            struct finding *finding = finding_add(findings, row, model, i,
                "%s has no bus link to %u other node%s, including %s",
                finding_node_name(model, i).text, links.no_link, links.no_link == 1 ? "" : "s",
                finding_node_name(model, links.no_link_node).text);
            const struct model_view_line *line = model_find_line(model, i, links.no_link_node);
            struct address peer = model_node_peer_address(model->nodes[links.no_link_node]);
            if (line != NULL && line->node->address.port == 0)
                finding_advise(finding,
                    "run CLUSTER MEET %s %u %u on it%s, because it has lost the address of that "
                    "node",
                    peer.ip, peer.port, peer.bus_port,
                    address_is_ip(peer.ip) ? "" : ", with the IP address in place of that name");
            else
                finding_advise(finding,
                    "make sure that the nodes can connect to each other's cluster bus ports");
            recovery_backup_advise_first(finding, model, MODEL_NOBODY);
        }
    }
}

static void findings_find_equal_epochs(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        for (int j = i + 1; j < (int)model->node_count; j++) {
            const struct model_node *a = model->nodes[i], *b = model->nodes[j];
            if (a->slot_count == 0 || b->slot_count == 0 || a->config_epoch != b->config_epoch)
                continue;
            struct finding *finding = finding_add(findings, row, model, j,
                "%s and %s have the same config epoch (%llu): if both claim a slot, neither claim "
                "wins",
                finding_node_name(model, i).text, finding_node_name(model, j).text,
                (unsigned long long)a->config_epoch);
            if (model_node_is_lost(b))
                finding_advise(
                    finding, "first recover the shard of %s", finding_node_name(model, j).text);
            else
                finding_set_repair(finding, model, REPAIR_EPOCH, j);
        }
    }
}

static void findings_find_disputed_roles(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = node->replica && !model_node_is_lost(node)
                          ? model_find_id(model, &node->primary)
                          : MODEL_NOBODY;
        for (int viewer = 0; primary != MODEL_NOBODY && viewer < (int)model->node_count; viewer++) {
            if (!takeover_ignores_replica(model, viewer, node, model->nodes[primary]))
                continue;
            struct finding *finding = finding_add(findings, row, model, i,
                "%s is a replica of %s, but %s lists it as a primary, and won't vote for it",
                finding_node_name(model, i).text, finding_node_name(model, primary).text,
                finding_node_name(model, viewer).text);
            if (model_node_is_lost(model->nodes[primary]))
                finding_advise(finding, "follow the advice for slots-not-served");
            else
                finding_set_repair(finding, model, REPAIR_EPOCH, primary);
            break;
        }
    }
}

const struct finding_row findings_of_gossip[] = {
    { "wrong-address", FINDING_WARNING, FINDINGS_GOSSIP_MS, findings_find_wrong_addresses,
        "redirects to this node fail, unless only its bus port is wrong", FINDING_IN_GOSSIP },
    { "no-hostname", FINDING_WARNING, 0, findings_find_missing_hostnames,
        "redirects to these nodes fail", FINDING_AT_NODE },
    { "node-suspected", FINDING_WARNING, SUSPECTED_MS, findings_find_suspected,
        "nothing yet; if most primaries can't reach it, a replica takes over", FINDING_IN_GOSSIP },
    { "node-forgotten", FINDING_WARNING, FINDINGS_GOSSIP_MS, findings_find_forgotten,
        "other nodes don't redirect them to its slots, if it has any; its topology is out of date",
        FINDING_IN_GOSSIP },
    { "cluster-state-fail", FINDING_PROBLEM, FINDINGS_GOSSIP_MS, findings_find_refusing_state,
        "this node replies with CLUSTERDOWN; with cluster-allow-reads-when-down, reads work",
        FINDING_IN_GOSSIP },
    { "node-unknown", FINDING_WARNING, FINDINGS_GOSSIP_MS, findings_find_strangers,
        "nothing, unless they ask these nodes for the topology", FINDING_IN_GOSSIP },
    { "equal-epochs", FINDING_WARNING, FINDINGS_GOSSIP_MS, findings_find_equal_epochs,
        "nothing yet, but nodes may later disagree about slot owners", FINDING_IN_GOSSIP },
    { "role-disputed", FINDING_WARNING, FINDINGS_GOSSIP_MS, findings_find_disputed_roles,
        "nothing yet, but the replica may not be elected if its primary fails", FINDING_IN_GOSSIP },
    { "node-alone", FINDING_PROBLEM, 0, findings_find_alone,
        "this node replies to all commands with CLUSTERDOWN", FINDING_AT_NODE },
    { NULL },
};
