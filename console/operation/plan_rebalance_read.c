/* Reads the options of a rebalance, for the command and for the dashboard's prompt. */
#include "common/memory.h"
#include "common/number.h"
#include "console/model/model.h"
#include "console/operation/plan_build.h"
#include <stdlib.h>

static bool plan_rebalance_read_measure(
    const char *text, enum plan_measure *measure, struct error *error)
{
    for (int by = PLAN_BY_SLOTS; by <= PLAN_BY_LOAD; by++) {
        if (strcmp(text, plan_measure_name((enum plan_measure)by)) == 0) {
            *measure = (enum plan_measure)by;
            return true;
        }
    }
    return error_set(error, "--by must be slots, keys, bytes or load, not \"%.40s\"", text);
}

/* Reads "NODE=W". */
static bool plan_rebalance_read_weight(
    const struct model *model, struct bytes text, struct plan_weight *weight, struct error *error)
{
    enum { WEIGHT_MAX = 1000000 };
    const char *equals = text.len > 0 ? memrchr(text.data, '=', text.len) : NULL;
    if (equals == NULL)
        return error_set(
            error, "--weight must be NODE=WEIGHT,..., not \"%.*s\"", BYTES_SHOWN(text, 80));
    struct bytes name = { text.data, (size_t)(equals - text.data) };
    struct bytes number = { equals + 1, text.len - name.len - 1 };
    int node = model_find_node(model, name, error);
    if (node == MODEL_NOBODY)
        return error_prefix(error, "--weight");
    weight->node = model->nodes[node]->id;
    if (!number_parse_double(number, &weight->weight) || !(weight->weight >= 0) ||
        weight->weight > WEIGHT_MAX)
        return error_set(error,
            "--weight: the weight of %.*s must be a number from 0 to %d, not \"%.*s\"",
            BYTES_SHOWN(name, 80), WEIGHT_MAX, BYTES_SHOWN(number, 40));
    return true;
}

/* Whether the last weight is for a shard that no earlier weight names. */
static bool plan_rebalance_is_new(
    const struct model *model, const struct plan_rebalance_request *request, struct error *error)
{
    char name[64];
    size_t last = request->weight_count - 1;
    int node = plan_primary_of(model, model_find_id(model, &request->weights[last].node));
    for (size_t i = 0; i < last; i++) {
        int other = plan_primary_of(model, model_find_id(model, &request->weights[i].node));
        if (other == node && node != MODEL_NOBODY)
            return error_set(error,
                "--weight: %s is listed twice, or together with one of its replicas",
                model_node_name(model, node, name, sizeof name));
    }
    return true;
}

static bool plan_rebalance_read_weights(const struct model *model, const char *text,
    struct plan_rebalance_request *request, struct error *error)
{
    for (;; text++) {
        struct bytes one = { text, strcspn(text, ",") };
        if (!plan_rebalance_read_weight(
                model, one, &request->weights[request->weight_count++], error))
            return false;
        if (!plan_rebalance_is_new(model, request, error))
            return false;
        text += one.len;
        if (*text == '\0')
            return true;
    }
}

struct plan_rebalance_request *plan_rebalance_read(const struct model *model, const char *by,
    const char *weights, const char *threshold, struct error *error)
{
    size_t count = 1;
    for (const char *at = weights; at != NULL && *at != '\0'; at++)
        count += *at == ',';
    struct plan_rebalance_request *request =
        memory_alloc_zeroed(1, sizeof *request + count * sizeof *request->weights);
    bool good = (by == NULL || plan_rebalance_read_measure(by, &request->by, error)) &&
                (weights == NULL || plan_rebalance_read_weights(model, weights, request, error));
    request->threshold = request->by == PLAN_BY_LOAD ? PLAN_LOAD_THRESHOLD : PLAN_THRESHOLD;
    request->most_moves = SLOT_COUNT;
    for (size_t i = 0; good && request->by == PLAN_BY_LOAD && i < request->weight_count; i++)
        good = request->weights[i].weight > 0 ||
               error_set(error,
                   "--by load can't empty a node: use weight 0 with --by slots, keys or bytes");
    if (good && threshold != NULL &&
        (!number_parse_double(bytes_of(threshold), &request->threshold) ||
            !(request->threshold >= 0) || request->threshold > 100))
        good = error_set(
            error, "--threshold must be a percentage from 0 to 100, not \"%.40s\"", threshold);
    if (good)
        return request;
    free(request);
    return NULL;
}
