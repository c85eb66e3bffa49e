#include "console/model/changes.h"

#include "common/text.h"
#include "console/client/client.h"
#include "console/model/peer_console.h"
#include <stdio.h>

enum {
    NEW_MS = 60000, /* older findings are not attributed to a change, unless one is under way */
    ANSWER_MS = 10000,
    CHANGED_MS = 4000, /* nodes need a moment to settle after a change ends */
    LONGEST_MS = CHANGES_MINUTES_MAX * 60000,
    IDLE_S = 60, /* a running console repeats its name with every poll */
};

static const char changes_prefix[] = "slotctl-changes:";

/* Writes "slotctl-changes:HOST:PROCESS/TOKEN:". */
static size_t changes_write_own(char *text, size_t size)
{
    return (size_t)snprintf(text, size, "%s%s:", changes_prefix, peer_console_own_name());
}

void changes_announce(struct model *model, const struct address *nodes, size_t count)
{
    char address[ADDRESS_TEXT_MAX];
    size_t size = sizeof model->changing;
    size_t len = count > 0 ? changes_write_own(model->changing, size) : 0;
    model->changing[len] = '\0';
    model->changing_since = client_now();
    for (size_t i = 0; i < count && len + ADDRESS_TEXT_MAX + 1 < size; i++) {
        int node = model_find_address(model, &nodes[i]);
        struct address known =
            node != MODEL_NOBODY ? model_node_peer_address(model->nodes[node]) : nodes[i];
        address_format(address, &known);
        len +=
            (size_t)snprintf(model->changing + len, size - len, "%s%s", i > 0 ? "," : "", address);
    }
}

bool changes_are_announced(const struct model *model, int64_t now)
{
    return model->changing[0] != '\0' && now - model->changing_since < LONGEST_MS;
}

/* A problem affects clients whatever its cause. Moving slots are recognized in other ways. */
static bool changes_may_explain(const struct finding *finding)
{
    return finding->severity != FINDING_PROBLEM && finding->slots == NULL &&
           node_id_is_set(&finding->node) && !finding->row->is_announcement;
}

/* Whether an announcement could explain a finding about this node; NULL: any node. */
static bool changes_are_in_question(
    const struct model *model, const struct model_node *node, int64_t now)
{
    for (size_t i = 0; i < model->findings.total; i++) {
        const struct finding *finding = model->findings.items[i];
        if (changes_may_explain(finding) && (finding->under_way || now - finding->since < NEW_MS) &&
            (node == NULL || node_id_equal(&node->id, &finding->node)))
            return true;
    }
    return false;
}

/* Whether `one` should be asked rather than `other`. A console that has restarted a node may not
 * have reconnected to it yet, so nodes with findings come last. */
static bool changes_prefer(const struct model *model, const struct model_node *one,
    const struct model_node *other, int64_t now)
{
    bool in_question = changes_are_in_question(model, other, now);
    if (in_question != changes_are_in_question(model, one, now))
        return in_question;
    return one->figures.clients != other->figures.clients
               ? one->figures.clients < other->figures.clients
               : one->place < other->place;
}

bool changes_are_wanted(const struct model *model, const struct model_node *node, int64_t now)
{
    bool wanted = node->contact == MODEL_ANSWERED && changes_are_in_question(model, NULL, now);
    for (size_t i = 0; wanted && i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        wanted = other == node || other->contact != MODEL_ANSWERED ||
                 changes_prefer(model, node, other, now);
    }
    return wanted;
}

/* An untrusted client doesn't displace a trusted one. */
static void changes_take_node(struct model_node *node, const struct peer_console *peer)
{
    struct model_announcer *announcer = &node->announcer;
    struct bytes rest = peer->name;
    int64_t now = client_now();
    if (peer->trusted)
        node->changed_at = now;
    else if (announcer->trusted && now - announcer->at < CHANGED_MS)
        return;
    bytes_cut(&rest, ':');
    struct bytes host = bytes_cut(&rest, ':'), tagged = bytes_cut(&rest, ':');
    struct bytes process = bytes_cut(&tagged, '/');
    *announcer = (struct model_announcer){ .at = now, .trusted = peer->trusted };
    text_print(announcer->text, sizeof announcer->text, "%.*s (user %.*s, process %.*s on %.*s)",
        BYTES_SHOWN(peer->address, 54), BYTES_SHOWN(peer->user, 40), BYTES_SHOWN(process, 10),
        BYTES_SHOWN(host, 64));
}

/* The addresses "IP:PORT,IP:PORT" after the third colon of a name; none if the name is this
 * console's own, or is no longer repeated. */
static struct bytes changes_read_addresses(const struct peer_console *peer)
{
    char own[128];
    struct bytes rest = peer->name;
    changes_write_own(own, sizeof own);
    if (peer->idle >= IDLE_S || bytes_start_with(peer->name, bytes_of(own)))
        return (struct bytes){ "", 0 };
    if (rest.len > sizeof((struct model *)NULL)->changing) /* no console's name is longer */
        rest.len = sizeof((struct model *)NULL)->changing;
    for (int colons = 0; colons < 3; colons++)
        bytes_cut(&rest, ':');
    return rest;
}

static void changes_take_name(struct model *model, const struct peer_console *peer)
{
    struct address address;
    struct error error;
    for (struct bytes rest = changes_read_addresses(peer); rest.len > 0;) {
        if (!address_parse(bytes_cut(&rest, ','), &address, &error))
            continue;
        for (size_t i = 0; i < model->node_count; i++) {
            struct address known = model_node_peer_address(model->nodes[i]);
            if (address_equal(&known, &address) ||
                address_equal(&model->nodes[i]->address, &address))
                changes_take_node(model->nodes[i], peer);
        }
    }
}

bool changes_check_others(struct bytes client_list, const struct address *node, struct error *error)
{
    struct peer_console peer;
    char address[ADDRESS_TEXT_MAX];
    address_format(address, node);
    while (peer_console_next(&client_list, changes_prefix, "", &peer))
        for (struct bytes rest = changes_read_addresses(&peer); rest.len > 0;)
            if (bytes_equal(bytes_cut(&rest, ','), bytes_of(address)))
                return error_set(error,
                    "another slotctl (client %.*s) is changing this node: try again when that has "
                    "ended",
                    BYTES_SHOWN(peer.address, 54));
    return true;
}

bool changes_check_failover(struct bytes client_list, struct error *error)
{
    struct peer_console peer;
    while (peer_console_next(&client_list, CHANGES_FAILOVER_NAME, "", &peer))
        if (peer.idle < IDLE_S)
            return error_set(error,
                "another slotctl (client %.*s) is promoting this node: try again when that has "
                "ended",
                BYTES_SHOWN(peer.address, 54));
    return true;
}

void changes_take(struct model *model, struct bytes client_list, const char *user, int64_t asked_at)
{
    struct peer_console peer;
    while (peer_console_next(&client_list, changes_prefix, user, &peer))
        changes_take_name(model, &peer);
    model->changes_known_at = asked_at;
}

/* Whether an announcement that was last seen at this time still holds. Only a reply ends it: the
 * node that is asked may hang. */
static bool changes_still_hold(const struct model *model, int64_t seen_at, int64_t now)
{
    int64_t known_at = model->changes_known_at < now ? model->changes_known_at : now;
    return seen_at != 0 && known_at - seen_at < CHANGED_MS &&
           now - seen_at < CHANGED_MS + ANSWER_MS;
}

bool changes_have_announcer(const struct model *model, const struct model_node *node, int64_t now)
{
    return changes_still_hold(model, node->announcer.at, now);
}

bool changes_have_restarted(const struct model_node *node)
{
    int64_t started_at = node->figures_at - node->figures.uptime * 1000;
    return node->changed_at != 0 && started_at < node->changed_at + CHANGED_MS;
}

/* Whether the finding has counted at the last merge, or continues the report of its node's failure
 * in other words. To withhold it would show the cluster as OK in between. */
static bool changes_is_already_reported(const struct model *model, const struct finding *finding)
{
    for (size_t i = 0; i < model->findings.count; i++) {
        const struct finding *old = model->findings.items[i];
        if (findings_are_same(old, finding) ||
            (old->explains && node_id_equal(&old->node, &finding->node)))
            return true;
    }
    return false;
}

bool changes_explain(const struct model *model, const struct finding *finding, int64_t now)
{
    int node = model_find_id(model, &finding->node);
    if (!changes_may_explain(finding) || node == MODEL_NOBODY)
        return false;
    return (changes_still_hold(model, model->nodes[node]->changed_at, now) &&
               now - finding->since < LONGEST_MS) ||
           (model->changes_known_at < finding->since && now - finding->since < ANSWER_MS &&
               !changes_is_already_reported(model, finding));
}
