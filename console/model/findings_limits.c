/* Conditions that will soon become problems. */
#include "console/model/findings.h"

#include "common/text.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/load_sample.h"
#include "console/model/model.h"
#include "console/model/ping_sample.h"
#include "console/model/slot_load.h"
#include <stdlib.h>
#include <string.h>

enum {
    NEARLY_PERCENT = 90,
    SWAP_LEAST = 64 << 20,    /* bytes: below that, the resident size says little */
    SWAP_MS = 5000,           /* memory that was just allocated becomes resident when it is used */
    MUCH_PERCENT = 30,        /* share of a busy node's work, for one key or slot */
    ALONE_PERCENT = 85,       /* likewise; above this, its other slots matter little */
    BUSIER = 3,               /* times the mean of the others */
    UNEVEN_LEAST = 100 << 20, /* bytes on a primary: less can be moved quickly */
    PINGS = 60,               /* the last ones, see slow-node */
    PINGS_LEAST = 20,
    SLOW_MS = 60000,
    OLD_SAVE_S = 24 * 3600,
    MANY_SLOTS_PERCENT = 110, /* of the average */
};

static int64_t findings_evicted_lately(const struct model_node *node)
{
    return finding_growth(node, node->figures.evicted, node->earlier[0].evicted);
}

/* If memory is already full, other findings report the consequences: memory-full, or evicting. */
static void findings_find_little_memory(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format used, most;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const struct model_figures *figures = &node->figures;
        const char *policy = node->settings.values[SETTING_MAXMEMORY_POLICY];
        int64_t counted = finding_counted_memory(node);
        struct finding_text why = finding_why_no_eviction(node);
        bool evicts = why.text[0] == '\0';
        if (!finding_has_figures(node) || node->replica || figures->memory_max <= 0 ||
            policy[0] == '\0' || counted < figures->memory_max / 100 * NEARLY_PERCENT ||
            (evicts ? findings_evicted_lately(node) > 0 : counted >= figures->memory_max))
            continue;
        if (evicts)
            text_print(why.text, sizeof why.text, "maxmemory-policy is %s", policy);
        struct finding *finding = finding_add(findings, row, model, i,
            "%s will soon %s: %s of %s are used, and %s", finding_node_name(model, i).text,
            !evicts                ? "refuse writes"
            : figures->evicted > 0 ? "evict more keys"
                                   : "evict keys",
            format_bytes(&used, counted), format_bytes(&most, figures->memory_max), why.text);
        finding_set_repair(finding, model, REPAIR_MAXMEMORY, MODEL_NOBODY);
        if (evicts)
            finding->severity = FINDING_NOTE; /* normal for a cache */
    }
}

static void findings_find_evictions(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format age, keys;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int64_t more = findings_evicted_lately(node);
        if (finding_has_figures(node) && more > 0)
            finding_set_repair(finding_add(findings, row, model, i,
                                   "%s evicts keys because its memory is full: %s in %s",
                                   finding_node_name(model, i).text, format_count(&keys, more),
                                   finding_window(&age, node)),
                model, REPAIR_MAXMEMORY, MODEL_NOBODY);
    }
}

/* Client buffers don't count: space for a large value is allocated before its bytes arrive. A
 * replica has such a buffer for its primary, too, but doesn't report its size. In slotd, the zeros
 * of a sparse bitmap aren't resident either, so it reports how much is swapped out. */
static void findings_find_swap(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format used, resident;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_figures *figures = &model->nodes[i]->figures;
        int64_t data = figures->memory - (figures->client_memory > 0 ? figures->client_memory : 0);
        if (!finding_has_figures(model->nodes[i]) || data < SWAP_LEAST ||
            figures->memory_rss <= 0 || figures->memory_rss > data / 4 * 3 ||
            (figures->memory_swapped >= 0 && figures->memory_swapped < data / 8))
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s is partly swapped out: it uses %s, of which %s are resident",
            finding_node_name(model, i).text, format_bytes(&used, data),
            format_bytes(&resident, figures->memory_rss));
        finding_advise(finding, "add memory to the host, or lower the node's maxmemory");
    }
}

static void findings_find_slow_disk(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (finding_has_figures(node) &&
            finding_growth(node, node->figures.slow_fsyncs, node->earlier[0].slow_fsyncs) > 0)
            finding_advise(finding_add(findings, row, model, i,
                               "%s has a slow disk: an fsync of the append-only file takes seconds",
                               finding_node_name(model, i).text),
                "check what else writes to that disk, or move the node to another disk");
    }
}

static void findings_find_old_saves(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format age, changes;
    struct error refusal;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const struct model_figures *figures = &node->figures;
        int64_t seconds = figures->clock_us / 1000000 - figures->saved_at;
        bool appends = strcmp(node->settings.values[SETTING_APPENDONLY], "no") != 0;
        bool saves = node->settings.values[SETTING_SAVE][0] != '\0';
        if (!finding_has_figures(node) || appends || !saves || figures->saved_at <= 0 ||
            figures->unsaved_changes <= 0 || seconds < OLD_SAVE_S)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s last saved its data %s ago, and has %s unsaved changes",
            finding_node_name(model, i).text, format_duration(&age, seconds * 1000),
            format_count(&changes, figures->unsaved_changes));
        finding_set_repair(finding, model, REPAIR_SAVE, MODEL_NOBODY);
        if (!guard_check_repair_save(model, i, &refusal))
            finding_advise(finding, "%s", refusal.text);
    }
}

static int findings_compare_samples(const void *a, const void *b)
{
    float one = *(const float *)a, other = *(const float *)b;
    return (one > other) - (one < other);
}

/* The 90th percentile of recent PING latencies, in milliseconds; 0: not known yet. */
static double findings_ping_p90(const struct model_node *node)
{
    float samples[PINGS];
    unsigned count = node->latency_history.count < PINGS ? node->latency_history.count : PINGS;
    if (count < PINGS_LEAST)
        return 0;
    for (unsigned i = 0; i < count; i++)
        samples[i] = model_history_at(&node->latency_history, i);
    qsort(samples, count, sizeof *samples, findings_compare_samples);
    return samples[(count * 9 + 9) / 10 - 1];
}

/* After a poll has timed out, the finding is hidden, but its one-minute timer keeps running. */
static void findings_find_slow_nodes(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format time;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        double ms = findings_ping_p90(node);
        if (ms <= PING_SLOW_MS ||
            (node->contact != MODEL_ANSWERED && model->merged_at - node->heard_at >= SLOW_MS))
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s responds slowly: the 90th percentile of PING latency is %s",
            finding_node_name(model, i).text, format_duration(&time, (int64_t)ms));
        finding->under_way = node->contact != MODEL_ANSWERED;
        finding_advise(
            finding, "check its slow log, the CPU load of its host, and the network path to it");
    }
}

/* `check` doesn't poll for a whole minute, so it has only a sample. */
static void findings_find_slow_pings(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format longest, total;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!ping_sample_is_slow(&node->pings) ||
            model->merged_at - node->pings.ended_at >= SLOW_MS)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s responds slowly: in a sample of %s, the 90th percentile of PING latency is above "
            "%d ms, and the maximum is %s",
            finding_node_name(model, i).text, format_duration(&total, node->pings.total_ms),
            PING_SLOW_MS, format_duration(&longest, node->pings.longest_ms));
        finding->once = true;
        finding_advise(finding, "to see whether this persists: %s watch",
            finding_command(model, model->nodes[i]).text);
    }
}

/* The mean of all other primaries; -1: there is none. */
static double findings_mean_of_others(const struct model *model, const struct model_node *node,
    double (*load_of)(const struct model_node *node))
{
    double sum = 0;
    unsigned primaries = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        sum += other != node && other->slot_count > 0 ? load_of(other) : 0;
        primaries += other != node && other->slot_count > 0;
    }
    return primaries > 0 ? sum / primaries : -1;
}

static double findings_dataset(const struct model_node *node)
{
    return (double)node->figures.dataset;
}

static void findings_find_largest(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format bytes, mean;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!finding_has_figures(node) || node->slot_count == 0 ||
            node->figures.dataset < UNEVEN_LEAST)
            continue;
        double others = findings_mean_of_others(model, node, findings_dataset);
        if (others < 0 || findings_dataset(node) < BUSIER * others)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s has far more data than the other primaries: %s, compared with an average of %s",
            finding_node_name(model, i).text, format_bytes(&bytes, node->figures.dataset),
            format_bytes(&mean, (int64_t)others));
        finding_advise(finding, "%s rebalance --by bytes", finding_command(model, node).text);
    }
}

static double findings_ops(const struct model_node *node)
{
    return node->ops;
}

/* The shard's commands per second, if they are far more than the mean of the other shards, which is
 * stored in *others; otherwise 0. Replicas don't count the writes of their primary. */
static double findings_uneven_shard_ops(
    const struct model *model, const struct model_node *primary, double *others)
{
    double own = 0, sum = 0;
    unsigned count = 0;
    for (int i = 0; i < (int)model->shard_count; i++) {
        if (i == primary->shard) {
            own = model->shards[i].ops;
        } else if (model->shards[i].slot_count > 0) {
            sum += model->shards[i].ops;
            count++;
        }
    }
    *others = count > 0 ? sum / count : 0;
    return count > 0 && own >= LOAD_SAMPLE_BUSY && own >= BUSIER * *others ? own : 0;
}

/* Reads from replicas can make a shard busy while its primary is idle, and can hide a busy primary
 * in the totals of the shards, so both are compared. */
static void findings_find_busiest(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    unsigned primaries = 0;
    struct format ops, mean;
    for (size_t i = 0; i < model->node_count; i++)
        primaries += model->nodes[i]->slot_count > 0;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->slot_count == 0)
            continue;
        double others = findings_mean_of_others(model, node, findings_ops), other_shards;
        double shard = findings_uneven_shard_ops(model, node, &other_shards);
        bool is_busier =
            others >= 0 && node->ops >= LOAD_SAMPLE_BUSY && node->ops >= BUSIER * others;
        bool by_replicas = shard > 0 && (!is_busier || shard > 2 * node->ops);
        if (!is_busier && !by_replicas)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s%s is far busier than the other %s: %s op/s%s, compared with an average of %s op/s",
            by_replicas ? "the shard of " : "", finding_node_name(model, i).text,
            by_replicas ? "shards" : "primaries",
            format_short(&ops, by_replicas ? shard : node->ops),
            by_replicas ? " including its replicas" : "",
            format_short(&mean, by_replicas ? other_shards : others));
        if (node->slot_count > SLOT_COUNT / primaries * MANY_SLOTS_PERCENT / 100)
            finding_set_repair(finding, model, REPAIR_LOAD, MODEL_NOBODY);
        else if (by_replicas)
            finding_advise(finding,
                "spread the reads across the shard's nodes, or add a replica; for the load of each "
                "node: %s status",
                finding_command(model, node).text);
        else
            finding_advise(finding,
                "a few keys or slots cause this; to find them: %s check --hot-keys",
                finding_command(model, node).text);
    }
}

/* A key or slot that gets many of a node's commands explains why the node is busier than others. */
static void findings_explain_load(struct findings *findings, const struct finding *cause)
{
    for (size_t i = 0; i < findings->total; i++) {
        struct finding *finding = findings->items[i];
        if (strcmp(finding->row->name, "uneven-load") == 0 && finding->cause == NULL &&
            node_id_equal(&finding->node, &cause->node))
            finding->cause = cause;
    }
}

static const char *findings_load_measure(const struct model_load *load)
{
    return load->is_of_traffic ? "traffic" : "commands";
}

/* The end of a finding's text; empty if the client is not known. */
static struct finding_text findings_name_busiest_client(const struct model_load *load)
{
    struct finding_text end = { "" };
    if (load->client[0] != '\0')
        text_print(end.text, sizeof end.text, "; %u%% of the traffic is with %s",
            load->client_percent, load->client);
    return end;
}

static void findings_find_unknown_hot_keys(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_load *load = &model->nodes[i]->load;
        if (load->at == 0 || load->obstacle[0] == '\0')
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "can't look for hot keys on %s: %s", finding_node_name(model, i).text, load->obstacle);
        finding->once = true;
        finding_advise(finding,
            "slotctl must be allowed to run HOTKEYS START. If nobody needs the node's "
            "current session or its results, run HOTKEYS STOP and HOTKEYS RESET there");
    }
}

static void findings_find_hot_keys(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const struct model_load *load = &node->load;
        if (load->at == 0 || node->ops < LOAD_SAMPLE_BUSY || load->key_percent < MUCH_PERCENT)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "the key \"%s\" (slot %u) accounts for %u%% of the %s on %s%s", load->key,
            load->key_slot, load->key_percent, findings_load_measure(load),
            finding_node_name(model, i).text, findings_name_busiest_client(load).text);
        finding->once = true;
        finding_advise(finding, "moving slots doesn't help: split the data across several keys, "
                                "cache it in the clients (CLIENT TRACKING), or read from replicas");
        findings_explain_load(findings, finding);
    }
}

static void findings_find_hot_slots(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->load.at == 0 || node->ops < LOAD_SAMPLE_BUSY)
            continue;
        unsigned slot = 0, percent = finding_hottest_slot(model, node, &slot);
        if (percent < MUCH_PERCENT ||
            (node->load.key_percent >= MUCH_PERCENT && node->load.key_slot == slot))
            continue; /* a hot key's slot is reported with the key */
        bool measured = slot_load_of(model, slot).cpu > 0;
        struct finding *finding =
            finding_add(findings, row, model, i, "slot %u accounts for %u%% of the %s on %s%s",
                slot, percent, measured ? "CPU time" : findings_load_measure(&node->load),
                finding_node_name(model, i).text, findings_name_busiest_client(&node->load).text);
        finding->once = !measured;
        if (percent < ALONE_PERCENT)
            finding_set_repair(finding, model, REPAIR_HOT_SLOT, MODEL_NOBODY);
        else
            finding_advise(finding,
                "keys with the same {tag} share a slot: use more tags. Moving the other "
                "slots away wouldn't help, because they cause little load");
        findings_explain_load(findings, finding);
    }
}

const struct finding_row findings_of_limits[] = {
    { "memory-nearly-full", FINDING_WARNING, 0, findings_find_little_memory,
        "nothing yet; when memory is full, writes fail or keys are evicted", FINDING_IN_KEYS },
    { "swapped", FINDING_WARNING, SWAP_MS, findings_find_swap, "high latency", FINDING_AT_NODE },
    { "slow-disk", FINDING_WARNING, 0, findings_find_slow_disk, "high latency for writes",
        FINDING_IN_SLOW_LOG },
    { "slow-node", FINDING_WARNING, SLOW_MS, findings_find_slow_nodes, "high latency",
        FINDING_IN_SLOW_LOG },
    { "slow-ping", FINDING_NOTE, 0, findings_find_slow_pings, "high latency", FINDING_IN_SLOW_LOG,
        .shown_by_status = true },
    { "old-save", FINDING_WARNING, 0, findings_find_old_saves,
        "nothing, but a crash now would lose these changes", FINDING_AT_NODE },
    { "evicting", FINDING_NOTE, 0, findings_find_evictions, "keys disappear before they expire",
        FINDING_IN_KEYS },
    { "uneven-load", FINDING_NOTE, 5000, findings_find_busiest,
        "higher latency than on the other nodes", FINDING_IN_SLOTS },
    { "uneven-memory", FINDING_NOTE, 5000, findings_find_largest,
        "nothing yet, but this node will run out of memory first", FINDING_IN_SLOTS },
    { "hot-key", FINDING_NOTE, 0, findings_find_hot_keys,
        "higher latency once this node is saturated", FINDING_IN_KEYS, .needs_monitor = true },
    { "hot-slot", FINDING_NOTE, 0, findings_find_hot_slots,
        "higher latency once this node is saturated", FINDING_IN_SLOTS, .needs_monitor = true },
    { "hot-keys-unknown", FINDING_NOTE, 0, findings_find_unknown_hot_keys, "nothing",
        FINDING_AT_NODE, .needs_monitor = true },
    { NULL },
};
