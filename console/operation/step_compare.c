/* Compares the key counts of a primary and its replica before a planned failover. The guard has
 * done so with one poll, but while clients write, the two answers are from different replication
 * offsets, and the writes between them can hide missing keys. So the node that is behind is asked
 * again, until the offsets are equal or the time is up. The closest two answers decide. */
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/build.h"
#include "console/model/format.h"
#include "console/model/replica_json.h"
#include "console/operation/step.h"
#include <stdlib.h>

enum { PRIMARY, REPLICA };
enum { LIMIT_MS = 200 };

static void step_compare_ask(struct operation *operation, int side);

static void step_compare_decide(struct operation *operation)
{
    const struct model *model = operation->options.model;
    const struct plan_step *step = step_current(operation);
    int replica = model_find_id(model, &operation->plan.nodes[step->node].id);
    struct format keys;
    char why[300];
    if (operation->compare.missing == 0 ||
        (replica != MODEL_NOBODY && replica_json_explains_missing_keys(model, replica))) {
        operation->compare.next(operation);
        return;
    }
    text_print(why, sizeof why,
        "at least %s would be lost: the replica is missing them, although it has received the "
        "writes. Upgrade it if it is older than its primary; then remove it and add it again",
        format_keys(&keys, operation->compare.missing));
    step_failover_fail(operation, why);
}

static void step_compare_on_info(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct model_figures *of = operation->compare.of;
    struct bytes info;
    if (error != NULL || !reply_text(reply, &info)) {
        step_compare_decide(operation); /* a primary that slotctl can't ask can still hand over */
        return;
    }
    model_build_figures(&of[node == step_current(operation)->node ? REPLICA : PRIMARY], info);
    if (++operation->compare.answers == 1) {
        step_compare_ask(operation, REPLICA);
        return;
    }
    int64_t distance = llabs(of[PRIMARY].offset - of[REPLICA].offset);
    bool is_comparable = of[REPLICA].link_up && of[REPLICA].evicted <= 0;
    if (is_comparable && distance < operation->compare.distance) {
        operation->compare.distance = distance;
        operation->compare.missing = model_missing_between(&of[PRIMARY], &of[REPLICA]);
    }
    if (!is_comparable || distance == 0 || client_now() - operation->compare.started >= LIMIT_MS)
        step_compare_decide(operation);
    else
        step_compare_ask(operation, of[REPLICA].offset < of[PRIMARY].offset ? REPLICA : PRIMARY);
}

static void step_compare_ask(struct operation *operation, int side)
{
    static const struct bytes info = { "INFO", 4 };
    const struct plan_step *step = step_current(operation);
    step_ask(operation, side == REPLICA ? step->node : step->peer, 1, operation->options.request_ms,
        step_compare_on_info, NULL, &info, 1);
}

void step_compare(struct operation *operation, void (*next)(struct operation *operation))
{
    operation->compare.answers = 0;
    operation->compare.started = client_now();
    operation->compare.distance = INT64_MAX;
    operation->compare.missing = 0;
    operation->compare.next = next;
    step_compare_ask(operation, PRIMARY);
}
