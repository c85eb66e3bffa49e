/* What can be wrong with a node. */
#include "console/model/findings.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/model/changes.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/model/permission.h"
#include "console/model/recovery_backup.h"
#include "console/model/recovery_text.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    RESTARTED_S = 300,
    RESTARTED_TIMES = 4, /* another node has been up this many times as long */
    CLOCKS_MS = 2000,    /* clock skew; less can be due to slow answers */
    CLOCKS_SETTLE_MS = 1500,
};

/* Whether it is a primary that no replica has replaced. */
static bool findings_leads_shard(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    return !node->replica && node_id_is_set(&node->id) &&
           (node->shard < 0 || model->shards[node->shard].primary == index);
}

/* What to do about a node whose address now belongs to another node. While its primary is lost, it
 * may have the only copy of its keys, wherever it is. */
static void findings_advise_removal(struct finding *finding, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index], *entry = finding_entry(model);
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (entry == NULL)
        return;
    struct client_command command = finding_command(model, entry);
    if (primary != MODEL_NOBODY && model_node_is_lost(model->nodes[primary])) {
        finding_advise(finding,
            "if it is running without its nodes.conf, keep its keys, which may be the last copy, "
            "and add it again: %s replace %s HOST:PORT",
            command.text, finding->name);
        return;
    }
    if (findings_leads_shard(model, index)) { /* only its keys can show where it belongs */
        finding_advise(finding,
            "if it was restarted with its keys but without its nodes.conf, add it again: %s "
            "replace %s HOST:PORT; if it has no keys or is gone for good: %s remove %s",
            command.text, finding->name, command.text, finding->name);
        return;
    }
    bool ignores_rdb =
        node->last_seen.saving == MODEL_SAVES_AOF && !recovery_may_run(model, node, "slotd");
    finding_advise(finding,
        "if it was restarted without its nodes.conf, %sadd it again: %s replace %s HOST:PORT; if "
        "it is gone for good: %s remove %s",
        ignores_rdb ? "copy its RDB file if it has one, and " : "", command.text, finding->name,
        command.text, finding->name);
}

static const char findings_restore_advice[] =
    "If keys are missing afterwards, slotctl restore FILE --missing restores them from an RDB "
    "file, and also brings back keys that clients have deleted since. To convert an append-only "
    "file, start a standalone server with it, and run SAVE";

/* A primary without slots has keys if it was receiving its first slot. While that slot is open,
 * clients are sent to its shard, so it is recovered like one with slots, except that no replica is
 * elected. Returns whether that is the case. It may also have had slots that were given to other
 * nodes while it was down, and then becomes a replica when it is started. */
static bool findings_advise_on_target(struct finding *finding, const struct model *model, int index)
{
    bool is_target = false;
    for (unsigned s = 0; model->open > 0 && s < SLOT_COUNT; s++)
        is_target |= open_slots_lost_target(model, s) == index;
    if (!is_target)
        return false;
    struct recovery recovery = recovery_find(model, index, MODEL_NOBODY);
    char command[sizeof finding->advice] = "";
    if (recovery.replica != MODEL_NOBODY)
        text_print(command, sizeof command, "%s failover %s --takeover",
            finding_command(model, model->nodes[recovery.replica]).text,
            finding_node_name(model, recovery.replica).text);
    recovery_advise(model, index, &recovery, command, finding->advice, sizeof finding->advice);
    return true;
}

/* If no slot is open, the keys of a shard without slots may be the rest of an interrupted move, or
 * left over from slots that it has given away. So they are saved before anything else is done, and
 * only the user brings them back. */
static void findings_advise_saving_first(
    struct finding *finding, const struct model *model, int index)
{
    char then[sizeof finding->advice];
    struct finding_text save = { "" };
    struct recovery recovery = recovery_find(model, index, MODEL_NOBODY);
    if (recovery.replica != MODEL_NOBODY)
        text_print(save.text, sizeof save.text, " (run SAVE on %s before that)",
            finding_node_name(model, recovery.replica).text);
    memcpy(then, finding->advice, sizeof then);
    finding_advise(finding,
        "first copy its files and those of any replicas%s. If slots were being moved to it, they "
        "may have the only copy of some keys; slotctl can't tell such keys from outdated ones. %s. "
        "Once you have the copies, %s",
        save.text, findings_restore_advice, then);
}

/* For a Redis or Valkey node that is known to have been receiving slots. The advice begins with
 * `hang`, the result of recovery_warn_of_hang. */
static void findings_advise_against_start(
    struct finding *finding, const struct model *model, int index, const char *hang)
{
    struct client_command slotctl = finding_command(model, finding_entry(model));
    struct recovery recovery = recovery_find(model, index, MODEL_NOBODY);
    int replica = recovery.copy != RECOVERY_NO_COPY ? recovery.replica : MODEL_NOBODY;
    finding_advise(finding,
        "%sdon't start it with its nodes.conf: slots were being moved to it, and Redis and Valkey "
        "can then claim slots with outdated keys. ",
        hang);
    size_t len = strlen(finding->advice);
    if (replica != MODEL_NOBODY)
        text_print(finding->advice + len, sizeof finding->advice - len,
            "Run %s failover %s --takeover, and then slotctl check again", slotctl.text,
            finding_node_name(model, replica).text);
    else
        text_print(finding->advice + len, sizeof finding->advice - len,
            "Run %s resume %u --forget, remove any replicas of it, and run %s remove %s. Then "
            "restore its keys from the copy, and add an empty node instead",
            slotctl.text, model->lost_target.operation, slotctl.text, finding->name);
}

/* A Redis or Valkey node that was receiving slots when it failed may have saved a claim that no
 * other node has heard of. When it returns, it can take these slots, and with them all its former
 * ones. A Redis node without slots doesn't notice that it has been replaced, and continues to
 * import. Once the move has ended, only its nodes.conf shows either. */
static void findings_advise_return(struct finding *finding, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index], *entry = finding_entry(model);
    struct finding_text usual = recovery_advise_return(model, index);
    struct finding_text hang = recovery_warn_of_hang(model, index);
    bool may_claim =
        entry != NULL && !node->replica &&
        (recovery_may_run(model, node, "valkey") || recovery_may_run(model, node, "redis"));
    if (may_claim && node_id_is_set(&node->id) &&
        node_id_equal(&model->lost_target.node, &node->id))
        findings_advise_against_start(finding, model, index, hang.text);
    else if (may_claim)
        finding_advise(finding,
            "%sif slots were being moved to it when it failed, don't start it with its nodes.conf: "
            "Redis and Valkey can then claim slots with outdated keys, and other nodes delete the "
            "newer ones. The same can happen if slotctl fix has reassigned some of its slots to a "
            "node that runs Redis 7.0.12 to 7.2.1. In both cases, keep its files, run %s remove "
            "%s, and add an empty node instead. Otherwise, %s",
            hang.text, finding_command(model, entry).text, finding->name, usual.text);
    else
        finding_advise(finding, "%s%s", hang.text, usual.text);
}

/* What to do about a node without slots that isn't running at its address. */
static void findings_advise_on_stopped(
    struct finding *finding, const struct model *model, int index)
{
    if (findings_advise_on_target(finding, model, index))
        return;
    if (model->nodes[index]->address.port != 0)
        findings_advise_return(finding, model, index);
    else
        findings_advise_removal(finding, model, index);
    if (findings_leads_shard(model, index))
        findings_advise_saving_first(finding, model, index);
}

/* Adds to the advice for a replica that doesn't answer. When Valkey 9.1 continues after a pause, it
 * acts on an old FAIL message, and gets votes even if its primary has recovered since. */
static void findings_warn_of_election(
    struct finding *finding, const struct model *model, const struct model_node *node)
{
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (primary == MODEL_NOBODY || model->nodes[primary]->slot_count == 0 ||
        model_node_responds(node))
        return;
    size_t len = strlen(finding->advice);
    if (model_node_is_lost(model->nodes[primary]))
        text_print(finding->advice + len, sizeof finding->advice - len,
            ". Follow the advice for slots-not-served first: while %s is down, this node can be "
            "elected with older data",
            finding_node_name(model, primary).text);
    else if (recovery_may_be_running(node) && recovery_may_run(model, node, "valkey"))
        text_print(finding->advice + len, sizeof finding->advice - len,
            ". If %s has also been down in the meantime, run slotctl backup before this node "
            "continues: a Valkey replica can then take over with its old data",
            finding_node_name(model, primary).text);
}

static void findings_advise_way_back(struct finding *finding, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    if (recovery_is_isolated_with_writes(model, index))
        recovery_backup_advise_isolated(finding, model, index);
    else if (finding_has_just_returned(node))
        finding_advise(finding, "wait: the other nodes will soon mark it as reachable");
    else if (node->contact == MODEL_NOT_ASKED)
        finding_advise(finding, "%s", finding_not_asked_advice);
    else if (model_node_responds(node))
        finding_advise(
            finding, "make sure that the other nodes can connect to its cluster bus port");
    else if (node->contact == MODEL_NO_ANSWER)
        recovery_advise_on_hang(finding, model, index);
    else
        findings_advise_on_stopped(finding, model, index);
    findings_warn_of_election(finding, model, node);
}

/* Nodes that own slots are covered by the finding about unserved slots. */
static void findings_find_down(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!model_node_is_lost(node) || node->health == MODEL_HIDDEN || node->slot_count > 0 ||
            model_node_is_loading(node))
            continue;
        struct finding *finding =
            finding_add(findings, row, model, i, "%s%s %s", node->replica ? "replica " : "",
                finding_node_name(model, i).text, finding_node_state(node).text);
        finding->explains = true;
        if (node->address.port != 0)
            findings_advise_way_back(finding, model, i);
        else
            findings_advise_on_stopped(finding, model, i);
    }
}

static void findings_find_hidden(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->health != MODEL_HIDDEN || (node->slot_count > 0 && !model_node_is_serving(node)))
            continue; /* covered by the finding about unserved slots */
        struct finding *finding = finding_add(findings, row, model, i, "%s %s",
            finding_node_name(model, i).text, finding_node_state(node).text);
        finding_advise(finding, "%s",
            node->misplaced ? findings_announce_advice
                            : "clients on this network can't use it either: check the firewall "
                              "and the address that it announces (cluster-announce-ip)");
        recovery_backup_advise_first(finding, model, i);
    }
}

static const char findings_good_user[] =
    "connect as a user that may run PING, INFO, CLUSTER and CONFIG GET";

static void findings_find_refusing(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        struct finding_text name = finding_node_name(model, i);
        if (node->contact == MODEL_LOGIN_REFUSED) {
            struct finding *finding = finding_add(findings, row, model, i,
                "%s rejects these credentials: %.150s", name.text, finding_reason(node));
            finding_advise(finding, "set the user and password with --user and SLOTCTL_AUTH");
        } else if (node->contact == MODEL_COMMAND_REFUSED &&
                   bytes_start_with(bytes_of(finding_reason(node)), BYTES("line "))) {
            finding_advise(finding_add(findings, row, model, i, /* the error is topology_parse's */
                               "%s sent an invalid reply to CLUSTER NODES: %.150s", name.text,
                               finding_reason(node)),
                "look at that line of its CLUSTER NODES; Valkey 9 prints such lines for Redis 8 "
                "nodes");
        } else if (node->contact == MODEL_COMMAND_REFUSED &&
                   bytes_start_with(bytes_of(finding_reason(node)), BYTES("DENIED"))) {
            struct finding *finding = finding_add(findings, row, model, i,
                "%s is in protected mode, and rejects all clients from other hosts", name.text);
            finding_advise(finding,
                "connect to it on its own host, and set requirepass, or protected-mode no");
            recovery_backup_advise_first(finding, model, i);
        } else if (node->contact == MODEL_COMMAND_REFUSED) {
            finding_advise(
                finding_add(findings, row, model, i, "%s rejects slotctl's commands: %.150s",
                    name.text, finding_reason(node)),
                "%s", findings_good_user);
        } else if (node->contact == MODEL_ANSWERED &&
                   permission_is_refused(node, PERMISSION_INFO)) {
            finding_advise(finding_add(findings, row, model, i,
                               "%s denies INFO to this user, so its memory, clients and replicas "
                               "can't be checked",
                               name.text),
                "%s", findings_good_user);
        }
    }
}

/* If very many commands are denied, there is room only for their names. */
static void findings_find_missing_permissions(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct buffer text = {}, unseen = {};
    size_t nodes = 0;
    unsigned wanted = 0, refused = 0;
    for (unsigned p = 0; p < PERMISSION_COUNT; p++)
        wanted |= (unsigned)!permissions[p].has_own_finding << p;
    for (size_t i = 0; i < model->node_count; i++) {
        nodes += (model->nodes[i]->refused & wanted) != 0;
        refused |= model->nodes[i]->refused & wanted;
    }
    if (refused == 0)
        return;
    buffer_printf(&text, "%zu of %zu nodes deny this user", nodes, model->node_count);
    for (unsigned p = 0; p < PERMISSION_COUNT; p++) {
        if ((refused >> p & 1) == 0)
            continue;
        buffer_printf(&text, "%s %s", unseen.len > 0 ? "," : "", permissions[p].command);
        buffer_printf(
            &unseen, "%s %s", unseen.len > 0 ? "," : "; not checked:", permissions[p].shows);
    }
    if (text.len + unseen.len < sizeof findings->items[0]->text)
        buffer_append(&text, unseen.data, unseen.len);
    finding_advise(
        finding_add(findings, row, model, MODEL_NOBODY, "%.*s", (int)text.len, text.data),
        "to check these too, allow the user to run these commands (ACL SETUSER), and don't "
        "rename them (rename-command)");
    buffer_free(&text);
    buffer_free(&unseen);
}

/* Nodes without slots. */
static void findings_find_loading(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!model_node_is_loading(node) || node->slot_count > 0)
            continue;
        struct finding *finding =
            finding_add(findings, row, model, i, "%s%s %s", node->replica ? "replica " : "",
                finding_node_name(model, i).text, finding_node_state(node).text);
        finding->explains = true;
        if (model->node_count == 1)
            finding_advise(finding,
                "run slotctl check with another node now: if this one is a primary, its replicas "
                "may replace their keys with whatever it loads");
        else
            finding_advise(finding, "%swait until it has loaded its data",
                node->replica || model_node_is_slotd(node)
                    ? ""
                    : "if it was a primary, and keys may have been lost in its failover, copy its "
                      "files now, because its next synchronization replaces them. Otherwise, ");
        if (node->figures.keys <= 0 || !recovery_may_load_last_copy(model, i))
            continue;
        finding_advise(finding, "it may have keys that the rest of its shard lacks, so %s",
            recovery_advise_on_loading(model, i).text);
        if (!model_node_is_slotd(node) && recovery_judge_loading(model, i) == RECOVERY_LIKELY)
            finding->severity = FINDING_PROBLEM;
    }
}

/* slotd keeps serving the other slots. */
static void findings_find_busy_slots(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const char *script = node->figures.busy_script;
        if (!finding_has_figures(node) || script[0] == '\0')
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s is running a slow %s: commands for its slots fail with BUSY",
            finding_node_name(model, i).text, script);
        finding_set_kill(finding, model, node);
        if (node->replica)
            finding->severity = FINDING_WARNING;
    }
}

/* A replica of Redis or Valkey receives nothing while its script runs. When that ends, it is
 * elected, or copies whichever node has its primary's address. Returns whether that is harmless,
 * because its primary is known to have continued its replication history. */
static bool findings_may_end_script(const struct model *model, const struct model_node *node)
{
    int replicas[MODEL_REPLICAS_MAX],
        index = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    const struct model_node *primary = index != MODEL_NOBODY ? model->nodes[index] : NULL;
    if (primary == NULL || model_node_is_lost(primary))
        return !node->replica;
    return recovery_last_known(node).replid[0] != '\0'
               ? recovery_has_followed(node, primary)
               : primary->figures.keys > 0 &&
                     primary->figures.replicas >=
                         model_shard_replicas(model, primary->shard, replicas);
}

static void findings_find_busy(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->contact != MODEL_SCRIPT_RUNS || model_node_is_lost(node) || node->slot_count > 0)
            continue;
        struct finding *finding =
            finding_add(findings, row, model, i, "%s%s %s", node->replica ? "replica " : "",
                finding_node_name(model, i).text, finding_node_state(node).text);
        finding->explains = true;
        const char *kill = finding_kill_command(node);
        if (kill == NULL || findings_may_end_script(model, node))
            finding_set_kill(finding, model, node);
        else
            finding_advise(finding,
                "its primary may have failed or been replaced while the script was running. Once "
                "the script ends, this replica may lose its keys in a full sync, or be elected "
                "with stale data. So first block its connections to the other nodes. Then run %s "
                "exec %s, run SAVE on it, and copy its RDB file. Run slotctl check again before "
                "you unblock it",
                finding_command(model, node).text, kill);
    }
}

/* Nodes report whole seconds, so "2.0 s" would be too precise. */
static const char *findings_write_uptime(struct format *out, int64_t seconds)
{
    enum { TENTHS_BELOW = 10 };
    if (seconds >= TENTHS_BELOW)
        return format_duration(out, seconds * 1000);
    snprintf(out->text, sizeof out->text, "%lld s", (long long)seconds);
    return out->text;
}

/* In a new cluster, all nodes have about the same uptime. */
static void findings_find_restarted(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format age;
    int64_t longest = 0;
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->figures.uptime > longest)
            longest = model->nodes[i]->figures.uptime;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int64_t uptime = node->figures.uptime;
        if (node->figures_at == 0 || node->contact != MODEL_ANSWERED || !node->member ||
            uptime < 0 || uptime >= RESTARTED_S || longest <= RESTARTED_TIMES * (uptime + 1) ||
            changes_have_restarted(node))
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s was started %s ago, long after the other nodes", finding_node_name(model, i).text,
            findings_write_uptime(&age, uptime));
        finding->once = true;
        finding_advise(finding, "if the restart was not planned, check the end of its old log, and "
                                "the kernel log for the OOM killer");
    }
}

static void findings_find_changing(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_announcer *announcer = &model->nodes[i]->announcer;
        if (!changes_have_announcer(model, model->nodes[i], model->merged_at))
            continue;
        struct finding *finding =
            announcer->trusted
                ? finding_add(findings, row, model, i,
                      "%s is being changed by the slotctl at %s; warnings about the node are "
                      "suppressed for up to %d minutes",
                      finding_node_name(model, i).text, announcer->text, CHANGES_MINUTES_MAX)
                : finding_add(findings, row, model, i,
                      "the client at %s claims to be changing %s; this is ignored, because it is "
                      "not a slotctl that is logged in as the same user",
                      announcer->text, finding_node_name(model, i).text);
        finding->once = true;
        finding->is_logged = announcer->trusted; /* the change itself causes events */
    }
}

static int findings_compare_clocks(const void *a, const void *b)
{
    int64_t one = *(const int64_t *)a, other = *(const int64_t *)b;
    return (one > other) - (one < other);
}

/* Clocks are compared with the median of the nodes' clocks, because ours may be wrong. It only
 * breaks a tie. */
static void findings_find_clocks(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format apart;
    int64_t *ahead = memory_alloc((model->node_count + 1) * sizeof *ahead);
    size_t count = 0;
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->contact == MODEL_ANSWERED && model->nodes[i]->figures.clock_us > 0)
            ahead[count++] = model->nodes[i]->clock_ahead;
    if (count % 2 == 0)
        ahead[count++] = 0;
    qsort(ahead, count, sizeof *ahead, findings_compare_clocks);
    int64_t middle = ahead[count / 2];
    free(ahead);
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int64_t ms = node->clock_ahead - middle;
        if (node->contact != MODEL_ANSWERED || node->figures.clock_us <= 0 ||
            llabs(ms) < CLOCKS_MS || node->figures.loading)
            continue; /* a node that is loading may answer very late */
        struct finding *finding = finding_add(findings, row, model, i,
            "the clock of %s is %s %s the other nodes: keys expire at the wrong time",
            finding_node_name(model, i).text, format_duration(&apart, llabs(ms)),
            ms > 0 ? "ahead of" : "behind");
        finding_advise(finding, "synchronize the clock of its host with NTP");
    }
}

static void findings_find_unsaved_conf(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        if (!model->nodes[i]->has_unsaved_conf || model->nodes[i]->contact != MODEL_ANSWERED)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s can't write its nodes.conf, so %s", finding_node_name(model, i).text,
            model->nodes[i]->replica ? "it may not take over automatically if its primary fails"
                                     : "a restart could undo changes to its role and slots");
        finding_advise(finding,
            "don't restart it yet. Make its directory writable or free up disk space (its "
            "log shows the error), and it will save the file automatically");
    }
}

const struct finding_row findings_of_nodes[] = {
    { "node-down", FINDING_WARNING, 0, findings_find_down, "nothing for now: it serves no slots",
        FINDING_AT_NODE },
    { "node-hidden", FINDING_WARNING, 0, findings_find_hidden,
        "nothing, if they can reach the node", FINDING_AT_NODE },
    { "node-refuses", FINDING_WARNING, 0, findings_find_refusing,
        "nothing, if their credentials are accepted", FINDING_AT_NODE },
    { "permission-missing", FINDING_NOTE, 0, findings_find_missing_permissions, "nothing",
        FINDING_AT_NODE, .limits_sight = true },
    { "node-loading", FINDING_WARNING, 0, findings_find_loading,
        "nothing for now: it serves no slots", FINDING_AT_NODE },
    { "slots-busy", FINDING_PROBLEM, 0, findings_find_busy_slots,
        "commands for some slots fail with BUSY", FINDING_IN_SLOW_LOG },
    { "node-busy", FINDING_WARNING, 0, findings_find_busy, "reads from this replica fail with BUSY",
        FINDING_AT_NODE },
    { "clocks-apart", FINDING_WARNING, CLOCKS_SETTLE_MS, findings_find_clocks,
        "keys expire too early or too late", FINDING_AT_NODE },
    { "node-restarted", FINDING_NOTE, 0, findings_find_restarted,
        "connections to it were briefly lost", FINDING_AT_NODE },
    { "node-changing", FINDING_NOTE, 0, findings_find_changing, "nothing", FINDING_AT_NODE,
        .shown_by_status = true, .is_announcement = true },
    { "nodes-conf-unsaved", FINDING_WARNING, 0, findings_find_unsaved_conf,
        "nothing, until a node of this shard fails or is restarted", FINDING_AT_NODE },
    { NULL },
};
