/* Slots move atomically wherever both shards have the same commands for it, unless that
 * could lose data that MIGRATE would keep (see "How slots move" in console/commands.md). This file
 * has the reasons that the model shows. step_move_checks.c asks the nodes for the others. */
#include "console/operation/plan_method.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/model/capacity.h"
#include "console/model/finding.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/model/poll.h"
#include "console/operation/plan_build.h"

/* Whether the primary and its replicas have these commands. A replica that does not answer has no
 * version, and is no obstacle. */
static bool plan_method_suits_shard(
    const struct model *model, int primary, enum migration_commands commands, struct error *why)
{
    for (int n = 0; n < (int)model->node_count; n++) {
        const struct model_node *node = model->nodes[n];
        const char *version = node->figures.version;
        bool is_replica = node->replica && version[0] != '\0' &&
                          node_id_equal(&node->primary, &model->nodes[primary]->id);
        if (n != primary && !is_replica)
            continue;
        enum migration_commands own = migration_job_commands(&node->figures);
        if (own == MIGRATION_NONE || own != commands)
            return error_set(why, "%s (%s) %s", finding_node_name(model, n).text,
                version[0] != '\0' ? version : "version unknown",
                own == MIGRATION_NONE ? "has no atomic migration"
                                      : "has a different protocol for atomic migration");
    }
    /* A target refuses or deletes such keys. */
    return model->nodes[primary]->stray_count == 0 ||
           error_set(why, "%s has keys in slots that it doesn't own",
               finding_node_name(model, primary).text);
}

/* Valkey can put writes into the wrong database. A database may get its first key at any time. */
static bool plan_method_has_one_database(const struct model *model, int node, struct error *why)
{
    int64_t databases = setting_number(&model->nodes[node]->settings, SETTING_DATABASES, 0);
    return databases == 1 ||
           error_set(why, "%s %s several databases, which Valkey can mix up",
               finding_node_name(model, node).text, databases == 0 ? "may have" : "has");
}

/* For a move in which not all nodes are slotd. */
static bool plan_method_suits_others(
    const struct plan_step *step, const struct model *model, int from, int to, struct error *why)
{
    const struct model_node *source = model->nodes[from], *target = model->nodes[to];
    if (capacity_find_room(target, step->bytes > 0 ? step->bytes : 0,
            source->figures.expires > 0) != CAPACITY_HAS_ROOM) /* Redis would exceed it */
        return error_set(why, "%s would reach its maxmemory", finding_node_name(model, to).text);
    if (migration_job_commands(&source->figures) == MIGRATION_VALKEY)
        return plan_method_has_one_database(model, from, why) &&
               plan_method_has_one_database(model, to, why);
    return model_node_reads(target, source) ||
           error_set(why, "%s would drop any keys of %s that it can't read",
               finding_node_name(model, to).text, finding_node_name(model, from).text);
}

static bool plan_method_is_all_slotd(const struct model *model, int primary)
{
    for (int n = 0; n < (int)model->node_count; n++) {
        const struct model_node *node = model->nodes[n];
        if (node->replica && node_id_equal(&node->primary, &model->nodes[primary]->id) &&
            node->figures.version[0] != '\0' && !model_node_is_slotd(node))
            return false;
    }
    return model_node_is_slotd(model->nodes[primary]);
}

struct plan_method plan_method_choose(const struct plan *plan, const struct plan_step *step,
    const struct model *model, struct error *why)
{
    const struct plan_method keys = { MIGRATION_NONE };
    int from = model_find_id(model, &plan->nodes[step->peer].id);
    int to = model_find_id(model, &plan->nodes[step->node].id);
    if (step->resumed || step->left_behind || plan->kind == PLAN_REPAIR) {
        error_set(why, "some of their keys may have moved already");
        return keys;
    }
    if (from == MODEL_NOBODY || to == MODEL_NOBODY) {
        error_set(why, "one of the nodes has left the cluster");
        return keys;
    }
    if (plan_build_evicts_at(plan, model, step->node)) { /* keys that are hidden can't be evicted */
        error_set(why, "%s would have to evict keys", finding_node_name(model, to).text);
        return keys;
    }
    struct plan_method method = { .commands = migration_job_commands(&model->nodes[from]->figures),
        .from_slotd = model_node_is_slotd(model->nodes[from]),
        .to_slotd = model_node_is_slotd(model->nodes[to]) };
    bool suits = plan_method_suits_shard(model, from, method.commands, why) &&
                 plan_method_suits_shard(model, to, method.commands, why) &&
                 ((plan_method_is_all_slotd(model, from) && plan_method_is_all_slotd(model, to)) ||
                     plan_method_suits_others(step, model, from, to, why));
    return suits ? method : keys;
}

void plan_method_note_risks(struct plan *plan, const struct model *model)
{
    bool wants_keys = model->poll != NULL &&
                      client_options(model_poll_client(model))->move_method == CLIENT_MOVE_KEYS;
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind != PLAN_MOVE || step->resumed || step->left_behind)
            continue;
        int to = model_find_id(model, &plan->nodes[step->node].id);
        if (model_find_replica(model, to, open_slots_trims_if_promoted) != MODEL_NOBODY &&
            (wants_keys ||
                plan_method_choose(plan, step, model, NULL).commands == MIGRATION_NONE)) {
            plan_note(plan, "warning: if these slots were part of the target's latest atomic "
                            "migration and the target fails over during this move, Redis deletes "
                            "the keys already moved into open slots");
            return;
        }
    }
}

void plan_method_describe(struct plan *plan, const struct model *model)
{
    struct error why;
    unsigned moves = 0, by_keys = 0;
    bool has_checks = false;
    plan->method[0] = '\0';
    if (plan->kind == PLAN_REPAIR || model->poll == NULL ||
        client_options(model_poll_client(model))->move_method == CLIENT_MOVE_KEYS)
        return;
    for (size_t i = 0; i < plan->step_count; i++) {
        if (plan->steps[i].kind != PLAN_MOVE)
            continue;
        struct plan_method method =
            plan_method_choose(plan, &plan->steps[i], model, by_keys == 0 ? &why : NULL);
        moves++;
        by_keys += method.commands == MIGRATION_NONE;
        has_checks |= method.commands != MIGRATION_NONE && !(method.from_slotd && method.to_slotd);
    }
    const char *but =
        has_checks
            ? " (with MIGRATE where a loss of data is foreseeable; --move-method keys is safer)"
            : "";
    if (moves == 0)
        return;
    if (by_keys == 0)
        text_print(plan->method, sizeof plan->method, "the slots move atomically%s", but);
    else if (by_keys == moves)
        text_print(
            plan->method, sizeof plan->method, "the slots move with MIGRATE, because %s", why.text);
    else
        text_print(plan->method, sizeof plan->method,
            "%u of %u moves use%s MIGRATE,%s because %s; the other slots move atomically%s",
            by_keys, moves, by_keys == 1 ? "s" : "", by_keys == 1 ? "" : " the first", why.text,
            but);
}
