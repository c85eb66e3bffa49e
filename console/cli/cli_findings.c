/* Counting the keys takes 16384 short requests, spread over all primaries. Only a node that has
 * more keys than its slots is asked for the slots of others. For slots without an owner, all
 * primaries are asked. */
#include "console/cli/cli_findings.h"

#include "console/cli/cli_count.h"
#include "console/client/client.h"
#include "console/model/findings_flapping.h"
#include "console/model/load_sample.h"
#include "console/model/lost_keys.h"
#include "console/model/permission.h"
#include "console/model/ping_sample.h"
#include "console/model/poll.h"
#include "console/operation/interrupted.h"
#include "console/operation/last_seen.h"
#include "console/operation/strays_seen.h"
#include <unistd.h>

enum {
    GROWTH_MS = 1500,   /* longer than status waits for rates, so that it sees no more than check */
    MONITOR_MS = 60000, /* the longest time for MONITOR at all busy primaries, one by one */
};

static void cli_findings_count_keys(struct cli *cli)
{
    struct slot_set all = {};
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    cli_count_keys(cli, &all, false);
    cli_count_keys_elsewhere(cli);
}

/* A replica has no rate of commands until it has been polled for MODEL_RATE_MS. That is only worth
 * waiting for if it has been busy between the first polls. */
static bool cli_findings_awaits_rate(const struct model *model, const struct model_node *node)
{
    int64_t more = node->figures.commands_total - node->rated.commands_total - node->own_requests;
    if (node->replica && 2 * node->ops >= LOAD_SAMPLE_BUSY)
        return node->rated_at >= model->merged_at; /* the findings don't reflect it yet */
    return node->ops < 0 && node->contact == MODEL_ANSWERED && more > 0 &&
           more * 1000 >= LOAD_SAMPLE_BUSY / 2 * (node->figures_at - node->rated_at);
}

/* A counter of failures matters only while it rises, which the first polls can't show. */
static bool cli_findings_awaits_growth(const struct model *model, const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    bool counts =
        figures->slow_fsyncs > 0 ||
        (figures->noreplicas_errors > 0 && permission_is_refused(node, PERMISSION_CONFIG)) ||
        (figures->connections_rejected > 0 &&
            2 * model_node_count_connections(node) >= figures->clients_max);
    return counts && node->contact == MODEL_ANSWERED &&
           (node->figures_at - node->earlier_at[0] < GROWTH_MS ||
               node->figures_at >= model->merged_at);
}

/* Whether a last copy is about to be overwritten. Its finding must not wait for any other. */
static bool cli_findings_are_urgent(const struct model *model)
{
    for (size_t i = 0; i < model->findings.count; i++) {
        const struct finding *finding = model->findings.items[i];
        int node = strcmp(finding->row->name, "last-copy") == 0
                       ? model_find_id(model, &finding->node)
                       : MODEL_NOBODY;
        if (node != MODEL_NOBODY && model->nodes[node]->syncs &&
            !model_node_is_slotd(model->nodes[node]))
            return true;
    }
    return false;
}

bool cli_findings_have_settled(void *context)
{
    const struct model *model = context;
    if (cli_findings_are_urgent(model))
        return true;
    const struct findings *findings = &model->findings;
    for (size_t i = findings->count; i < findings->total; i++)
        if (findings->items[i]->row->settle_ms < FINDINGS_BRIEF_MS)
            return false;
    for (size_t i = 0; i < model->node_count; i++)
        if ((model->nodes[i]->unnoticed && model->nodes[i]->health != MODEL_HIDDEN) ||
            cli_findings_awaits_rate(model, model->nodes[i]) ||
            cli_findings_awaits_growth(model, model->nodes[i]) ||
            load_sample_is_due(model->nodes[i]) || model->nodes[i]->load.at >= model->merged_at)
            return false;
    return true;
}

/* Merging the answers again, after something was counted. */
struct merging {
    const struct model *model;
    uint64_t rounds, change; /* of the model: when all nodes have answered; before the merge */
    int64_t patient_until;
};

static bool cli_findings_are_merged(void *context)
{
    const struct merging *merging = context;
    return merging->model->rounds >= merging->rounds ||
           (merging->model->change > merging->change && client_now() >= merging->patient_until);
}

/* A node that has already failed to answer isn't waited for a second time. */
static void cli_findings_merge_again(struct cli *cli, struct model *model)
{
    enum { PATIENCE_MS = 1000, PATIENCE_NODE_MS = 10, LIMIT_MS = 20000 };
    struct merging merging = { .model = model,
        .rounds = model_poll_request_round(model),
        .change = model->change,
        .patient_until =
            client_now() + PATIENCE_MS + (int64_t)model->node_count * PATIENCE_NODE_MS };
    client_run_until(cli->client, cli_findings_are_merged, &merging, LIMIT_MS);
}

struct model *cli_find_all(struct cli *cli, bool monitor, bool quiet)
{
    model_poll_ask_settings(cli_model_unasked(cli)); /* `fix` may have changed some */
    struct model *model = cli_model_with_losses(cli);
    if (model == NULL)
        return NULL;
    interrupted_forget_undone(model);
    model_poll_sample_load(model);
    if (monitor && !quiet)
        cli_announce(cli, "%s", model_poll_monitor_notice);
    if (monitor)
        model_poll_monitor(model);
    uint64_t counted_nodes = strays_seen_digest_nodes(model);
    cli_findings_count_keys(cli);
    cli_findings_merge_again(cli, model);
    if (!cli_findings_are_urgent(model) && ping_sample_take(model))
        cli_findings_merge_again(cli, model);
    client_run_until(
        cli->client, cli_findings_have_settled, model, monitor ? MONITOR_MS : FINDINGS_BRIEF_MS);
    unsigned losses = model->log.loss_count;
    if (strays_seen_digest_nodes(model) == counted_nodes)
        strays_seen_update(model);
    if (model->log.loss_count > losses)
        cli_findings_merge_again(cli, model);
    return model;
}

static bool cli_findings_are_certain(void *context)
{
    return cli_findings_are_urgent(context) ||
           (!findings_flapping_leaves_doubt(context) && !lost_keys_are_in_doubt(context));
}

/* If different findings take turns, none may ever last long enough. So in the end, the next one
 * that is seen counts. */
void cli_findings_confirm(struct cli *cli)
{
    struct model *model = cli->model;
    client_run_until(cli->client, cli_findings_are_certain, model, FINDINGS_BRIEF_MS);
    model->findings.skips_settling = true;
    client_run_until(cli->client, cli_findings_are_certain, model, FINDINGS_BRIEF_MS);
    model->findings.skips_settling = false;
    /* A replica may have had the missing keys at the first poll, and have synchronized since. */
    unsigned losses = model->log.loss_count;
    last_seen_update(model, cli->command->reports_losses);
    if (model->log.loss_count > losses)
        cli_findings_merge_again(cli, model);
}

int cli_findings_exit(struct cli *cli, bool quiet)
{
    static const int codes[] = {
        [MODEL_WAITING] = CLI_PROBLEM,
        [MODEL_OK] = CLI_DONE,
        [MODEL_WARNING] = CLI_WARNING,
        [MODEL_FAIL] = CLI_PROBLEM,
    };
    int code = codes[cli->model->verdict.level];
    cli->lines |= quiet && code == CLI_DONE; /* no document either */
    return code;
}

void cli_findings_print(const struct cli *cli, const struct finding *finding)
{
    static const char *const colors[] = {
        [FINDING_NOTE] = "",
        [FINDING_WARNING] = "\033[33m",
        [FINDING_PROBLEM] = "\033[31m",
    };
    const char *color = cli->color ? colors[finding->severity] : "";
    cli_print(cli, "%s%s%s%s: %s\n", finding->cause != NULL ? "    causes: " : "", color,
        findings_severity_text(finding->severity), color[0] != '\0' ? "\033[0m" : "",
        finding->text);
    if (finding->cause != NULL)
        return;
    bool is_terminal = isatty(STDOUT_FILENO); /* a script gets the whole advice in one line */
    struct bytes rest = bytes_of(finding->advice);
    for (const char *label = "repair:"; rest.len > 0; label = "") {
        struct bytes line = is_terminal ? finding_cut_sentence(&rest) : bytes_cut(&rest, '\0');
        cli_print(cli, "    %-7s %.*s\n", label, (int)line.len, line.data);
    }
}

void cli_findings_explain_outage(struct cli *cli)
{
    bool is_down = false;
    for (size_t i = 0; i < cli->model->node_count; i++)
        is_down |= cli->model->nodes[i]->slot_count > 0 && model_node_is_lost(cli->model->nodes[i]);
    if (!is_down || cli->options.json || cli_find_all(cli, false, true) == NULL)
        return;
    cli_findings_confirm(cli);
    const struct findings *findings = &cli->model->findings;
    if (findings->count > 0)
        cli_print(cli, "slotctl check reports:\n");
    for (size_t i = 0; i < findings->count; i++)
        cli_findings_print(cli, findings->items[i]);
}
