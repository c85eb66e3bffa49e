/* replace: puts a new node in the place of another. The new one becomes a replica in the other's
 * shard, takes over when it has all the data, and the old one leaves. Each part is a plan of its
 * own; what was done in an interrupted run is not done again.
 *
 * The new node may also be the old one itself, which has come back without its nodes.conf. */
#include "console/cli/add.h"
#include "console/cli/cli_count.h"
#include "console/cli/cli_findings.h"
#include "console/cli/cli_plan.h"
#include "console/cli/wait.h"
#include "console/client/client.h"
#include "console/model/capacity.h"
#include "console/model/changes.h"
#include "console/model/clocks.h"
#include "console/model/guard.h"
#include "console/model/poll.h"
#include "console/model/recovery.h"
#include "console/model/replica_json.h"
#include "console/operation/interrupted.h"
#include "console/operation/operation_about.h"
#include "console/operation/plan_failover.h"
#include "console/operation/plan_remove.h"
#include "console/operation/plan_risks.h"
#include <stdio.h>

enum { FOLLOW_MS = 30000 };
enum { REPLACE_ACCEPT_LOSS };

struct replacement {
    struct cli *cli;
    struct node_id old;
    struct address address; /* of the new node */
    bool accepts_loss;      /* see plan_rejoin and plan_remove_check_members */
    bool is_idle;           /* the old node is a running primary without slots */
    bool keeps_keys;        /* the user has confirmed that a returning node serves its slots */
    bool has_warned_of_rdb; /* a returning node is planned more than once */
};

/* Whether the new node is already a member of the old one's shard. */
static bool replace_has_joined(const struct replacement *replacement)
{
    const struct model *model = replacement->cli->model;
    int new_node = model_find_address(model, &replacement->address);
    int old = model_find_id(model, &replacement->old);
    return new_node != MODEL_NOBODY && old != MODEL_NOBODY && model->nodes[new_node]->shard >= 0 &&
           model->nodes[new_node]->shard == model->nodes[old]->shard;
}

/* Whether it is the primary of that shard, as after the failover of an interrupted run. */
static bool replace_has_taken_over(const struct replacement *replacement)
{
    const struct model *model = replacement->cli->model;
    return replace_has_joined(replacement) &&
           !model->nodes[model_find_address(model, &replacement->address)]->replica;
}

/* Whether it has joined that shard, or has become a replica in another one. */
static bool replace_has_role(void *context)
{
    const struct replacement *replacement = context;
    const struct model *model = replacement->cli->model;
    int new_node = model_find_address(model, &replacement->address);
    return replace_has_joined(replacement) ||
           (new_node != MODEL_NOBODY && model->nodes[new_node]->replica &&
               model->nodes[new_node]->shard >= 0);
}

/* Whether an interrupted run got as far as resetting the old node. Others may still know it, and
 * the new node must not meet it again. */
static bool replace_has_reset(const struct replacement *replacement)
{
    const struct model *model = replacement->cli->model;
    int new_node = model_find_address(model, &replacement->address);
    int old = model_find_id(model, &replacement->old);
    return new_node != MODEL_NOBODY && model->nodes[new_node]->shard >= 0 && old != MODEL_NOBODY &&
           model->nodes[old]->slot_count == 0 && model->nodes[old]->has_view &&
           model->nodes[old]->view.line_count == 1;
}

/* Somebody else may have added the new node to another shard at the same time. */
static int replace_check_shard(struct replacement *replacement)
{
    struct cli *cli = replacement->cli;
    if (model_find_id(cli->model, &replacement->old) == MODEL_NOBODY ||
        replace_has_joined(replacement))
        return CLI_DONE;
    return cli_fail(cli, CLI_PROBLEM,
        "the new node is not in the shard of the old one, which stays in the cluster: slotctl "
        "status shows where it is");
}

static int replace_take_over(struct replacement *replacement)
{
    struct cli *cli = replacement->cli;
    struct plan plan;
    struct error error;
    const struct model *model = cli_model(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    int old = model_find_id(model, &replacement->old);
    int new_node = model_find_address(model, &replacement->address);
    int code = replace_check_shard(replacement);
    if (code != CLI_DONE || old == MODEL_NOBODY)
        return code;
    if (model->nodes[old]->slot_count == 0) { /* a reshard may have emptied it meanwhile */
        replacement->is_idle = model->nodes[new_node]->replica &&
                               node_id_equal(&model->nodes[new_node]->primary, &replacement->old) &&
                               !model->nodes[old]->replica;
        return CLI_DONE;
    }
    return plan_failover(model, new_node, PLAN_FAILOVER_PLAIN, &plan, &error)
               ? cli_plan_run(cli, &plan)
               : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
}

/* After the failover, other replicas need a moment to follow the new primary. */
static bool replace_is_free(void *context)
{
    const struct replacement *replacement = context;
    const struct model *model = replacement->cli->model;
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->replica &&
            node_id_equal(&model->nodes[i]->primary, &replacement->old) &&
            !model_node_is_lost(model->nodes[i]))
            return false;
    return true;
}

static int replace_remove(struct replacement *replacement)
{
    struct cli *cli = replacement->cli;
    struct plan plan;
    struct error error;
    if (!replacement->is_idle) /* otherwise there is no new primary to follow */
        client_run_until(cli->client, replace_is_free, replacement, FOLLOW_MS);
    const struct model *model = cli_model(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    int old = model_find_id(model, &replacement->old);
    int new_node = model_find_address(model, &replacement->address);
    if (new_node != MODEL_NOBODY && model->nodes[new_node]->member)
        interrupted_replace_node(&replacement->old, &model->nodes[new_node]->id);
    if (old == MODEL_NOBODY)
        return CLI_DONE;
    if (new_node != MODEL_NOBODY && model_node_has_skipped_writes(model->nodes[new_node]) &&
        !model_node_is_lost(model->nodes[old]) && model->nodes[old]->replica)
        return cli_fail(cli, CLI_PROBLEM,
            "%s has rejected a replicated command, so it may lack writes that %s has, and that "
            "node was not removed. If the log of the new node shows that the command was harmless, "
            "run CONFIG RESETSTAT on it and continue; otherwise keep the old node, and fail over "
            "to it if the new one has become the primary",
            finding_node_name(model, new_node).text, finding_node_name(model, old).text);
    if (new_node != MODEL_NOBODY && !replacement->accepts_loss && model->nodes[new_node]->replica &&
        model->nodes[new_node]->no_failover && !model->nodes[old]->no_failover &&
        !model_node_is_lost(model->nodes[old]) && model->nodes[old]->replica)
        return cli_fail(cli, CLI_PROBLEM,
            "%s was not removed, because %s wouldn't take over automatically. Run CONFIG SET "
            "cluster-replica-no-failover no on the new node and continue, or add --accept-loss if "
            "the setting is intended",
            finding_node_name(model, old).text, finding_node_name(model, new_node).text);
    return plan_remove(model, old, replacement->accepts_loss, &plan, &error)
               ? cli_plan_run(cli, &plan)
               : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
}

/* Whether the new node could be elected before it has the keys. A restart undoes what add has done
 * to prevent that. */
static bool replace_risks_election(const struct replacement *replacement)
{
    const struct model *model = replacement->cli->model;
    int index = model_find_address(model, &replacement->address);
    const struct model_node *node = index != MODEL_NOBODY ? model->nodes[index] : NULL;
    return node != NULL && node->replica && !model_node_is_slotd(node) && !node->no_failover &&
           !node->figures.link_up && node->figures.keys == 0 &&
           setting_number(&node->settings, SETTING_VALIDITY_FACTOR, 1) == 0;
}

static int replace_all_steps(void *context)
{
    struct replacement *replacement = context;
    struct cli *cli = replacement->cli;
    int code = CLI_DONE;
    int64_t begun = client_wall_clock();
    if (replace_has_reset(replacement))
        return replace_remove(replacement);
    if (replacement->is_idle) {
        code = add_nodes(cli, &replacement->address, 1, NULL);
        return code == CLI_DONE ? replace_remove(replacement) : code;
    }
    if (!replace_has_joined(replacement) || replace_risks_election(replacement))
        code = add_nodes(cli, &replacement->address, 1, replacement->old.text);
    if (code == CLI_DONE) /* the model may show its new role a moment later */
        client_run_until(cli->client, replace_has_role, replacement, FOLLOW_MS);
    const struct model *model = code == CLI_DONE ? cli_model(cli) : NULL;
    if (model == NULL)
        return code != CLI_DONE ? code : CLI_NO_CONNECTION;
    int new_node = model_find_address(model, &replacement->address);
    if (new_node == MODEL_NOBODY)
        return cli_fail(cli, CLI_PROBLEM, "the new node has left the cluster");
    code = replace_check_shard(replacement);
    if (code == CLI_DONE && model->nodes[new_node]->replica) {
        struct node_id id = model->nodes[new_node]->id;
        code = wait_until_replica_is_synced(cli, &id, -1);
    }
    if (code == CLI_DONE) /* if the primary has restarted, its files may have the only copy */
        code = cli_check_losses(cli, begun);
    if (code == CLI_DONE)
        code = replace_take_over(replacement);
    if (code == CLI_DONE)
        code = cli_check_losses(cli, begun);
    return code == CLI_DONE ? replace_remove(replacement) : code;
}

/* The new node must not have less of the JSON documents than the old one. */
static int replace_check_json(const struct replacement *replacement)
{
    const struct model *model = replacement->cli->model;
    int new_node = model_find_address(model, &replacement->address);
    int old = model_find_id(model, &replacement->old);
    int holder =
        old != MODEL_NOBODY ? replica_json_find_only_copy(model, old, new_node) : MODEL_NOBODY;
    if (holder != MODEL_NOBODY)
        return cli_fail(replacement->cli, CLI_PROBLEM, "%s. Run slotctl failover %s first",
            replica_json_describe_only_copy(model, holder).text,
            finding_node_name(model, holder).text);
    if (new_node == MODEL_NOBODY || old == MODEL_NOBODY ||
        !model_node_lacks_json(model->nodes[new_node], model->nodes[old]))
        return CLI_DONE;
    return cli_fail(replacement->cli, CLI_PROBLEM,
        "%s: use an empty node with the same JSON support",
        replica_json_describe(model, new_node, old).text);
}

/* The new node must be able to hold all keys of the shard. */
static int replace_check_data(const struct replacement *replacement)
{
    const struct model *model = replacement->cli->model;
    struct error error;
    int new_node = model_find_address(model, &replacement->address);
    int primary = model_find_id(model, &replacement->old);
    if (primary != MODEL_NOBODY && model->nodes[primary]->shard >= 0)
        primary = model->shards[model->nodes[primary]->shard].primary;
    if (new_node == MODEL_NOBODY || primary == MODEL_NOBODY || new_node == primary ||
        model->nodes[new_node]->slot_count > 0)
        return replace_check_json(replacement);
    if (capacity_loses_keys(model->nodes[new_node], model->nodes[primary]))
        capacity_fail(model, new_node, primary, &error);
    else if (clocks_check_successor(model, new_node, primary, &error))
        return replace_check_json(replacement);
    return cli_fail(replacement->cli, CLI_PROBLEM, "%s", error.text);
}

/* Whether the old node, which has no slots, could leave now. */
static int replace_check_removal(const struct replacement *replacement)
{
    struct cli *cli = replacement->cli;
    struct plan plan;
    struct error error;
    if (!plan_remove(cli->model, model_find_id(cli->model, &replacement->old),
            replacement->accepts_loss, &plan, &error))
        return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    plan_free(&plan);
    return CLI_DONE;
}

/* No replica can take over from a primary without slots, so the new node joins as another one. */
static int replace_check_idle(struct replacement *replacement)
{
    struct plan plan;
    int code = replace_check_removal(replacement);
    if (code == CLI_DONE)
        code = add_plan_nodes(replacement->cli, &replacement->address, 1, NULL, &plan);
    if (code == CLI_DONE)
        plan_free(&plan);
    return code;
}

/* Finds out whether the new node can join, unless it has already joined. */
static int replace_check(struct replacement *replacement)
{
    struct cli *cli = replacement->cli;
    struct plan plan;
    struct error error;
    if (!replacement->accepts_loss && !plan_remove_check_members(cli->model,
                                          model_find_id(cli->model, &replacement->old), &error))
        return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    if (replace_has_reset(replacement))
        return CLI_DONE;
    if (replacement->is_idle)
        return replace_check_idle(replacement);
    cli_count_keys_at_risk(cli);
    struct guard_request request = { GUARD_RETIRE, model_find_id(cli->model, &replacement->old) };
    if (request.node == MODEL_NOBODY)
        return cli_fail(cli, CLI_PROBLEM, "the old node has left the cluster");
    if (!guard_permits(cli->model, &request, &error) ||
        !guard_check_followers(cli->model, request.node, &error) ||
        !guard_check_other_holders(cli->model, request.node,
            model_find_address(cli->model, &replacement->address), &error) ||
        !guard_check_comparable(cli->model, request.node, &error))
        return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    if (replace_has_joined(replacement)) {
        const struct model *model = replacement->cli->model;
        const struct model_node *old = model->nodes[request.node];
        if (old->slot_count > 0 && model_node_is_lost(old))
            return cli_fail(cli, CLI_PROBLEM,
                "%s %s. Recover its shard before you replace it; slotctl check shows how",
                finding_node_name(model, request.node).text, finding_node_state(old).text);
        int new_node = model_find_address(model, &replacement->address);
        struct finding_text risk = replica_json_describe(model, new_node, request.node);
        int code = replace_check_data(replacement);
        if (code == CLI_DONE && risk.text[0] != '\0')
            cli_print(replacement->cli, "note: %s\n", risk.text);
        if (code == CLI_DONE && new_node != MODEL_NOBODY && model->nodes[new_node]->no_failover)
            cli_announce(cli,
                "warning: %s has cluster-replica-no-failover enabled, possibly by an interrupted "
                "run. Disable the setting after the sync, or the node won't take over "
                "automatically",
                finding_node_name(model, new_node).text);
        return code;
    }
    int code = cli->model->nodes[request.node]->slot_count == 0 && replace_is_free(replacement)
                   ? replace_check_removal(replacement)
                   : CLI_DONE;
    if (code == CLI_DONE)
        code = add_plan_nodes(cli, &replacement->address, 1, replacement->old.text, &plan);
    if (code == CLI_DONE) {
        int old = model_find_id(cli->model, &replacement->old),
            new_node = model_find_address(cli->model, &replacement->address);
        if (old != MODEL_NOBODY && new_node != MODEL_NOBODY &&
            cli->model->nodes[old]->slot_count > 0)
            plan_failover_note_followers(&plan, cli->model, old, new_node, old);
        if (old != MODEL_NOBODY && new_node != MODEL_NOBODY)
            plan_risks_note_unsaved(&plan, cli->model, new_node, old);
        if (old != MODEL_NOBODY)
            plan_remove_note_lost(&plan, cli->model, old);
        code = replace_check_data(replacement);
        if (code == CLI_DONE && old != MODEL_NOBODY && !replacement->accepts_loss &&
            !plan_remove_check_shared_files(cli->model, old, &error))
            code = cli_fail(cli, CLI_PROBLEM, "%s", error.text);
        if (code == CLI_DONE)
            cli_print(replacement->cli, "%s", plan.notes);
        plan_free(&plan);
    }
    return code;
}

/* --- a node that has come back without its nodes.conf --- */

static int replace_plan_return(struct replacement *replacement, struct plan *plan)
{
    struct cli *cli = replacement->cli;
    struct error error;
    model_add_seed(cli->model, &replacement->address);
    if (!wait_until_nodes_have_started(cli, &replacement->address, 1, &error))
        return cli_fail(cli, CLI_NO_CONNECTION, "%s", error.text);
    const struct model *model = cli_model(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    int old = model_find_id(model, &replacement->old);
    if (old == MODEL_NOBODY)
        return cli_fail(cli, CLI_PROBLEM, "the old node has left the cluster");
    int node = model_find_address(model, &replacement->address);
    if (node != MODEL_NOBODY && recovery_may_have_newer_rdb(model->nodes[node]) &&
        !replacement->has_warned_of_rdb) {
        replacement->has_warned_of_rdb = true;
        cli_announce(cli, /* refusals advise SAVE or FLUSHALL, so they need this, too */
            "warning: before anything else, copy the RDB file of %s, if there is one. The node "
            "didn't load it at startup, so it may have other keys, and SAVE, FLUSHALL or a full "
            "sync would overwrite it",
            finding_node_name(model, node).text);
    }
    return plan_rejoin(model, old, &replacement->address, replacement->accepts_loss, plan, &error)
               ? CLI_DONE
               : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
}

static bool replace_joins_as_primary(const struct plan *plan)
{
    return plan->kind == PLAN_ADD && plan->step_count > 0 && plan->nodes[0].primary;
}

/* Whether the replicas of the old ID have heard of the node. */
static bool replace_is_known(void *context)
{
    const struct replacement *replacement = context;
    const struct model *model = replacement->cli->model;
    int node = model_find_address(model, &replacement->address);
    for (int i = 0; i < (int)model->node_count && node != MODEL_NOBODY; i++) {
        const struct model_node *replica = model->nodes[i];
        int64_t age;
        if (replica->replica && node_id_equal(&replica->primary, &replacement->old) &&
            !model_node_is_lost(replica) && model_opinion(model, i, node, &age) != MODEL_THINKS_OK)
            return false;
    }
    return true;
}

/* When a replica of Redis or Valkey returns, it attributes the node's config epoch to the old
 * ID, which had the same address. It can then win an election with its outdated keys. */
static int replace_remove_lost_replicas(struct replacement *replacement)
{
    struct cli *cli = replacement->cli;
    int code = CLI_DONE;
    for (size_t left = cli->model->node_count; left > 0 && code == CLI_DONE; left--) {
        struct plan plan;
        struct error error;
        if (cli_model(cli) == NULL)
            return CLI_NO_CONNECTION;
        int replica = plan_rejoin_find_lost_replica(cli->model, &replacement->old);
        if (replica == MODEL_NOBODY)
            break;
        code = plan_remove(cli->model, replica, true, &plan, &error)
                   ? cli_plan_run(cli, &plan)
                   : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    }
    return code;
}

static int replace_all_steps_of_return(void *context)
{
    struct replacement *replacement = context;
    struct plan plan = {};
    int code = CLI_DONE;
    bool again = true;
    for (int i = 0; i < 2 && again && code == CLI_DONE; i++) {
        code = replace_plan_return(replacement, &plan);
        bool as_primary = replace_joins_as_primary(&plan);
        if (code == CLI_DONE && i == 0 && replacement->keeps_keys && !as_primary) {
            plan_free(&plan);
            return cli_fail(replacement->cli, CLI_PROBLEM,
                "nothing was changed: the shard has changed since the plan was shown, and the node "
                "might lose its keys. Run the command again to see the new plan");
        }
        again = as_primary || plan.kind == PLAN_FAILOVER;
        if (code == CLI_DONE && plan.step_count > 0)
            code = cli_plan_run(replacement->cli, &plan);
        if (code == CLI_DONE && as_primary)
            client_run_until(replacement->cli->client, replace_is_known, replacement, FOLLOW_MS);
    }
    if (code == CLI_DONE && replacement->accepts_loss)
        code = replace_remove_lost_replicas(replacement);
    return code == CLI_DONE ? replace_remove(replacement) : code;
}

static int replace_announce_return(
    struct replacement *replacement, const char *old_name, const char *new_name)
{
    struct plan plan = {};
    int code = replace_plan_return(replacement, &plan);
    if (code != CLI_DONE)
        return code;
    replacement->keeps_keys = replace_joins_as_primary(&plan);
    cli_print(replacement->cli, "%s", plan.notes);
    if (plan.kind == PLAN_FAILOVER)
        cli_announce(replacement->cli, "%s takes over from %s", plan.nodes[plan.steps[0].node].name,
            old_name);
    bool joins =
        plan.kind == PLAN_FAILOVER ||
        (plan.step_count > 0 && address_equal(&plan.nodes[0].address, &replacement->address));
    cli_announce(replacement->cli, "%s %s, and the other nodes forget %s", new_name,
        !joins                    ? "is already a member"
        : replacement->keeps_keys ? "joins as a primary"
                                  : "joins as a replica",
        old_name);
    plan_free(&plan);
    return CLI_DONE;
}

/* --- the command --- */

/* Running the command again continues it, until the old node is gone. */
static json_t *replace_about(const struct replacement *replacement, const char *new_name)
{
    char line[ADDRESS_TEXT_MAX + 80];
    const char *old = replacement->old.text;
    snprintf(line, sizeof line, "replace %s %s%s", old, new_name,
        replacement->accepts_loss ? " --accept-loss" : "");
    return operation_about_command("replace", line, json_pack("[s]", line), json_array(),
        json_pack("[s]", old), json_pack("[{s:s,s:s}]", "step", "forget", "node", old));
}

static int replace_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct replacement replacement = { .cli = cli,
        .accepts_loss = arguments->values[REPLACE_ACCEPT_LOSS] != NULL };
    struct cli_arguments second = { .words = arguments->words + 1, .count = 1 };
    char old_name[64], new_name[ADDRESS_TEXT_MAX];
    int old, code = cli_read_node(cli, arguments, &old);
    if (code == CLI_DONE)
        code = cli_read_addresses(cli, &second, &replacement.address);
    if (code != CLI_DONE)
        return code;
    const struct model_node *node = cli->model->nodes[old];
    replacement.old = node->id;
    model_node_name(cli->model, old, old_name, sizeof old_name);
    address_format(new_name, &replacement.address);
    if (address_equal(&node->address, &replacement.address))
        return cli_fail(cli, CLI_USAGE,
            "%s can't replace itself. If it has just been started without its nodes.conf, try "
            "again in a few seconds",
            old_name);
    /* The checks ask all nodes again, after which `node` may be gone. */
    bool replica = node->replica, has_slots = node->slot_count > 0;
    bool returns = node->address.port == 0;
    int successor = model_find_address(cli->model, &replacement.address);
    replacement.is_idle =
        !replica && node->slot_count == 0 && !model_node_is_lost(node) &&
        (successor == MODEL_NOBODY || cli->model->nodes[successor]->slot_count == 0);
    struct address changed[] = { replacement.address, node->address };
    code = returns ? replace_announce_return(&replacement, old_name, new_name)
                   : replace_check(&replacement);
    if (code == CLI_PROBLEM)
        cli_findings_explain_outage(cli);
    if (code != CLI_DONE)
        return code;
    if (replacement.is_idle)
        cli_announce(cli, "%s joins as a primary without slots, and %s leaves the cluster",
            new_name, old_name);
    else if (!returns && replace_has_taken_over(&replacement))
        cli_announce(cli,
            "%s is already the primary of the shard, so no node is added, and %s leaves the "
            "cluster",
            new_name, old_name);
    else if (!returns)
        cli_announce(cli,
            "%s %s a replica in the shard of %s, receives its data%s, and %s leaves the cluster",
            new_name, replace_has_joined(&replacement) ? "is already" : "becomes", old_name,
            has_slots ? ", takes over its slots" : "", old_name);
    if (cli->options.dry_run)
        return CLI_DONE;
    if (!cli_plan_confirm(cli, "Replace it?"))
        return CLI_NOT_CONFIRMED;
    bool yes = cli->options.yes;
    cli->options.yes = true; /* for the plans that it consists of */
    changes_announce(cli->model, changed, returns ? 1 : 2);
    code = cli_plan_run_whole(cli, replace_about(&replacement, new_name),
        returns ? replace_all_steps_of_return : replace_all_steps, &replacement);
    cli->options.yes = yes;
    return code;
}

static const struct cli_field replace_fields[] = {
    { "waited_ms", "duration of the new node's initial sync, in milliseconds" },
    {},
};

const struct cli_command replace_command = {
    .name = "replace",
    .usage = "NODE HOST:PORT [--accept-loss]",
    .summary = "replace a node with a new, empty one",
    .description =
        "The new node becomes a replica, receives all data, and takes over if NODE is a primary. "
        "Then NODE leaves the cluster. Nothing is lost, and clients can read and write all keys "
        "throughout. To continue after an interruption, run the same command again. A new node is "
        "refused if it lacks a database that the shard uses, would evict keys because of its "
        "maxmemory, or would expire them early because its clock is ahead. If NODE may have JSON "
        "documents, a new node without JSON is refused, and with another implementation of JSON "
        "the documents may differ.\nThis command also lets a node rejoin after it was restarted "
        "without its nodes.conf: NODE is its old ID, and HOST:PORT is its address. The node serves "
        "its slots again in three cases: no replica has a copy; its RDB file is newer than the "
        "data of its replicas; or it has an append-only file with appendfsync always, and its "
        "replica is known to have no other writes. Otherwise it becomes a replica in its shard, "
        "and its keys are replaced, provided that the replication offsets show that the shard has "
        "all its writes.\nWith --accept-loss, it is enough that a node of the shard, other than an "
        "outdated replica, has at least as many keys. The option also lets the node serve the "
        "slots if it was a replica and its primary is gone, or if it was the primary, and its "
        "replicas are outdated and have no more keys than it has.",
    .options = { [REPLACE_ACCEPT_LOSS] = { "--accept-loss", NULL,
                     "let a node rejoin even if newer keys may be lost: its own, those of a node "
                     "that is outdated or doesn't answer, or those in files that it hasn't "
                     "loaded; replace a node that may be hanging with keys that its shard lacks; "
                     "with Redis, replace a running node even if a member is down" } },
    .examples = { { "slotctl -p 7001 replace 7003 10.0.0.9:7001",
        "Replaces the node on port 7003 with one on another host." } },
    .words_min = 2,
    .words_max = 2,
    .fields = replace_fields,
    .plans = true,
    .run = replace_run,
};
