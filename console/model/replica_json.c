#include "console/model/replica_json.h"

#include "common/text.h"

bool replica_json_is_at_risk(const struct model_node *replica, const struct model_node *primary)
{
    return model_node_lacks_json(replica, primary) ||
           (model_node_may_have_json(primary) && replica->figures.version[0] != '\0' &&
               replica->figures.json != primary->figures.json);
}

struct finding_text replica_json_describe(const struct model *model, int replica, int primary)
{
    const struct model_node *node = model->nodes[replica], *other = model->nodes[primary];
    struct finding_text text = { "" }, name = finding_node_name(model, replica),
                        other_name = finding_node_name(model, primary);
    if (!replica_json_is_at_risk(node, other))
        return text;
    if (node->figures.json == MODEL_JSON_NONE)
        text_print(text.text, sizeof text.text,
            "%s has no JSON module, so it can't store the JSON documents that %s %s", name.text,
            other_name.text, other->figures.json_used ? "has" : "may have");
    else if (model_node_lacks_json(node, other))
        text_print(text.text, sizeof text.text,
            "%s has rejected a replicated command, so it may lack changes to JSON documents of %s",
            name.text, other_name.text);
    else
        text_print(text.text, sizeof text.text,
            "%s and %s implement JSON differently, so their JSON documents may differ in content "
            "and expiry",
            name.text, other_name.text);
    return text;
}

static enum replica_json replica_json_compare(
    const struct model_node *replica, const struct model_node *other)
{
    return model_node_lacks_json(replica, other)     ? REPLICA_JSON_LACKS
           : replica_json_is_at_risk(replica, other) ? REPLICA_JSON_DIFFERS
                                                     : REPLICA_JSON_SAME;
}

/* Once the primary is lost, a module that may never have been used must not make a replica that
 * is behind look better than one with all writes. */
static enum replica_json replica_json_compare_if_used(
    const struct model_node *replica, const struct model_node *other)
{
    bool was_used =
        other->figures.json_used || replica->figures.json_used || replica->figures.has_rejected;
    return was_used ? replica_json_compare(replica, other) : REPLICA_JSON_SAME;
}

enum replica_json replica_json_of(const struct model *model, const struct model_node *replica)
{
    int primary = replica->replica ? model_find_id(model, &replica->primary) : MODEL_NOBODY;
    if (primary == MODEL_NOBODY)
        return REPLICA_JSON_SAME;
    if (model->nodes[primary]->figures.version[0] != '\0')
        return model_node_is_lost(model->nodes[primary])
                   ? replica_json_compare_if_used(replica, model->nodes[primary])
                   : replica_json_compare(replica, model->nodes[primary]);
    if (model_node_has_skipped_writes(replica))
        return REPLICA_JSON_LACKS;
    enum replica_json least = REPLICA_JSON_SAME;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        if (other != replica && other->replica &&
            node_id_equal(&other->primary, &replica->primary) &&
            replica_json_compare_if_used(replica, other) < least)
            least = replica_json_compare_if_used(replica, other);
    }
    return least;
}

struct finding_text replica_json_advise(const struct model *model, int replica, int primary)
{
    struct finding_text text;
    text_print(text.text, sizeof text.text,
        "a restart with a module doesn't bring back what it has skipped, so replace it with a node "
        "that %s: slotctl replace %s NEW",
        model->nodes[primary]->figures.json_used ? "runs slotd"
                                                 : "has the JSON module of its primary",
        finding_node_name(model, replica).text);
    return text;
}

/* A former primary keeps json_used after it has copied a successor without the documents. */
static bool replica_json_has_better_sibling(
    const struct model *model, const struct model_node *node)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        if (other != node && other->replica && !model_node_is_lost(other) &&
            node_id_equal(&other->primary, &node->primary) && other->figures.json_used &&
            other->figures.link_up && node->figures.link_up &&
            model_missing_between(&other->figures, &node->figures) > 0)
            return true;
    }
    return false;
}

bool replica_json_is_only_copy(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    int index = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (index == MODEL_NOBODY || model_node_is_lost(node) ||
        model_node_is_lost(model->nodes[index]) || replica_json_has_better_sibling(model, node))
        return false;
    const struct model_figures *own = &node->figures, *its = &model->nodes[index]->figures;
    bool lacks = model_node_lacks_json(model->nodes[index], node);
    if (lacks && own->json_used && its->json == MODEL_JSON_NONE)
        return true; /* writes in transit, or skipped deletions, can hide it in the key counts */
    /* A primary that has JSON may have copied its data from a node without JSON. */
    return (lacks || (own->json_used && !its->json_used)) && own->link_up && !its->loading &&
           (model_missing_between(own, its) > 0 ||
               (lacks && its->has_rejected && model_missing_between(its, own) > 0));
}

bool replica_json_explains_missing_keys(const struct model *model, int replica)
{
    int primary = model_find_id(model, &model->nodes[replica]->primary);
    return replica_json_is_only_copy(model, replica) && model->nodes[primary]->figures.has_rejected;
}

int replica_json_find_only_copy(const struct model *model, int primary, int successor)
{
    if (successor != MODEL_NOBODY && replica_json_is_only_copy(model, successor))
        return MODEL_NOBODY;
    return model_find_replica(model, primary, replica_json_is_only_copy);
}

struct finding_text replica_json_describe_only_copy(const struct model *model, int replica)
{
    int primary = model_find_id(model, &model->nodes[replica]->primary);
    const struct model_figures *its = &model->nodes[primary]->figures;
    struct finding_text text;
    text_print(text.text, sizeof text.text,
        "replica %s may have the only copy of JSON documents: its primary %s has %s",
        finding_node_name(model, replica).text, finding_node_name(model, primary).text,
        its->json == MODEL_JSON_NONE                      ? "no JSON module"
        : its->keys > model->nodes[replica]->figures.keys ? "rejected a replicated command"
                                                          : "fewer keys");
    return text;
}
