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
