/* Sets a directive at all nodes of the plan, or at none. Their values are asked for first, because
 * they may have changed since the plan was made: config_change.h keeps them for `config undo`. */
#include "common/memory.h"
#include "common/number.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/operation/config_change.h"
#include "console/operation/operation_file.h"
#include "console/operation/step.h"
#include <stdio.h>
#include <stdlib.h>

struct step_config {
    json_t *from, *to;
    struct config_node *nodes;
    struct config_change *change; /* NULL: not begun yet */
};

void step_config_free(struct step_config *config)
{
    if (config == NULL)
        return;
    config_change_free(config->change);
    json_decref(config->from);
    json_decref(config->to);
    free(config->nodes);
    free(config);
}

static void step_config_end(struct operation *operation, const char *error)
{
    step_config_free(operation->config);
    operation->config = NULL;
    if (error == NULL) {
        step_done(operation);
        return;
    }
    step_write_resume(operation, 0);
    step_end(operation, OPERATION_FAILED, "%s", error);
}

static void step_config_on_changed(void *context, const char *error)
{
    struct operation *operation = context;
    char text[400];
    snprintf(text, sizeof text, "%s", error != NULL ? error : ""); /* it is freed with the change */
    if (config_change_is_undone(operation->config->change))
        operation_file_undone(operation->file);
    step_config_end(operation, error != NULL ? text : NULL);
}

static void step_config_change(struct operation *operation)
{
    struct step_config *config = operation->config;
    struct error error;
    struct config_request request = { .directive = step_current(operation)->directive,
        .from = config->from,
        .to = config->to,
        .nodes = config->nodes,
        .model = operation->options.model,
        .count = operation->plan.node_count };
    config->change =
        config_change_start(operation->client, &request, step_config_on_changed, operation, &error);
    if (config->change == NULL)
        step_config_end(operation, error.text);
}

/* The reply is the directive's name and its value. */
static void step_config_on_value(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes value;
    const char *directive = step_current(operation)->directive;
    if (error == NULL && reply->elements == 2 && reply_text(reply->element[1], &value)) {
        json_object_set_new(operation->config->from, operation->plan.nodes[node].id.text,
            json_stringn(value.data, value.len));
    } else {
        operation->agreed = false;
        snprintf(operation->disagreement, sizeof operation->disagreement, "%.60s: %.180s",
            step_node_name(operation, node), error != NULL ? error : "it has no such directive");
    }
    if (--operation->waiting > 0)
        return;
    if (operation->agreed)
        step_config_change(operation);
    else
        step_end(operation, OPERATION_FAILED, "%s was not changed: %s", directive,
            operation->disagreement);
}

/* A node that takes no more clients can't be asked for its limit, but the model knows it. */
static bool step_config_knows_maxclients(struct operation *operation)
{
    const struct model *model = operation->options.model;
    if (model == NULL || strcmp(step_current(operation)->directive, "maxclients") != 0)
        return false;
    for (size_t i = 0; i < operation->plan.node_count; i++) {
        const char *id = operation->plan.nodes[i].id.text;
        const struct model_node *node = step_node_in_model(operation, (int)i);
        if (node == NULL || node->figures.clients_max <= 0)
            return false;
        json_object_set_new(operation->config->from, id,
            json_sprintf("%lld", (long long)node->figures.clients_max));
    }
    return true;
}

/* A node of the plan whose maxmemory the step would lower below what it uses, because its limit and
 * its data have grown since the plan was made; or PLAN_NO_NODE. */
static int step_config_find_over_limit(const struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    const struct model *model = operation->options.model;
    int64_t limit;
    if (model == NULL || strcmp(step->directive, "maxmemory") != 0 ||
        !number_parse_size(bytes_of(step->value), &limit) || limit == 0)
        return PLAN_NO_NODE;
    for (int i = 0; i < (int)operation->plan.node_count; i++) {
        const struct model_node *node = step_node_in_model(operation, i);
        if (node != NULL && finding_counted_memory(node) > limit &&
            (node->figures.memory_max == 0 || node->figures.memory_max > limit))
            return i;
    }
    return PLAN_NO_NODE;
}

void step_config(struct operation *operation)
{
    const struct plan *plan = &operation->plan;
    const struct plan_step *step = step_current(operation);
    int over_limit = step_config_find_over_limit(operation);
    if (over_limit != PLAN_NO_NODE) {
        step_end(operation, OPERATION_FAILED,
            "maxmemory was not changed: %s now uses more than %s, so it could evict keys. Run "
            "slotctl check again",
            step_node_name(operation, over_limit), step->value);
        return;
    }
    struct step_config *config = operation->config = memory_alloc_zeroed(1, sizeof *config);
    config->from = json_object();
    config->to = json_object();
    config->nodes = memory_alloc_zeroed(plan->node_count, sizeof *config->nodes);
    operation->agreed = true;
    operation->waiting = (unsigned)plan->node_count;
    bool is_known = step_config_knows_maxclients(operation);
    for (size_t i = 0; i < plan->node_count; i++) {
        config->nodes[i].id = plan->nodes[i].id;
        config->nodes[i].address = plan->nodes[i].address;
        snprintf(config->nodes[i].name, sizeof config->nodes[i].name, "%s", plan->nodes[i].name);
        json_object_set_new(config->to, plan->nodes[i].id.text, json_string(step->value));
        if (!is_known)
            step_ask_words(operation, (int)i, step_config_on_value, NULL, "CONFIG", "GET",
                step->directive, NULL);
    }
    if (is_known)
        step_config_change(operation);
}
