/* Slots that no node serves, or whose owner is in dispute. */
#include "console/model/findings.h"

#include "common/text.h"
#include "console/model/format.h"
#include "console/model/majority.h"
#include "console/model/model.h"
#include "console/model/recovery_backup.h"
#include "console/model/recovery_text.h"
#include "console/model/slots.h"
#include "console/model/successor.h"
#include "console/model/takeover.h"
#include <string.h>

enum {
    AGREE_MS = 5000, /* after each move, gossip needs some time until all nodes agree */
    LOST_MS = 2000,  /* after a change of slot or role, other nodes' views show it first */
};

static const char *findings_has(const struct slot_set *set)
{
    return slot_set_count(set) == 1 ? "has" : "have";
}

static void findings_find_unowned(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct slot_set set = {};
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (model->slots[s].owner == MODEL_NOBODY)
            slot_set_add(&set, s);
    if (model->covered == SLOT_COUNT || !model_slots_are_known(model))
        return;
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY, "%s %s no owner",
        format_slots(&set).text, findings_has(&set));
    finding_set_slots(finding, &set);
    if (model->covered > 0)
        finding_set_repair(finding, model, REPAIR_ASSIGN_SLOTS, MODEL_NOBODY);
    struct finding_text lone = recovery_advise_lone_node(model);
    char command[sizeof finding->advice];
    memcpy(command, finding->advice, sizeof command);
    if (lone.text[0] != '\0')
        finding_advise(finding, "%s; otherwise: %s", lone.text, command);
}

/* After CLUSTER DELSLOTS, or a crash before nodes.conf was written, the other nodes never hear that
 * the owner has lost a slot. */
static void findings_find_denied(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct slot_set set = {};
    int owner = MODEL_NOBODY;
    bool several = false;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (model->slots[s].denied) {
            several |= owner != MODEL_NOBODY && owner != model->slots[s].owner;
            slot_set_add(&set, s);
            owner = model->slots[s].owner;
        }
    }
    if (owner == MODEL_NOBODY)
        return;
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY,
        "%s %s no owner: %s %s lost %s, but the other nodes haven't noticed",
        format_slots(&set).text, findings_has(&set),
        several ? "their owners" : finding_node_name(model, owner).text, several ? "have" : "has",
        slot_set_count(&set) == 1 ? "it" : "them");
    finding_set_slots(finding, &set);
    finding_set_repair(finding, model, REPAIR_ASSIGN_SLOTS, MODEL_NOBODY);
}

/* A node of the shard that is running but doesn't answer: its primary, or else the one with the
 * most data; MODEL_NOBODY: there is none. */
static int findings_stuck_node(const struct model *model, const struct model_node *primary)
{
    int replicas[MODEL_REPLICAS_MAX], stuck = MODEL_NOBODY;
    if (primary->contact == MODEL_NO_ANSWER)
        return model_find_id(model, &primary->id);
    unsigned count = recovery_list_lost(model, model_find_id(model, &primary->id), replicas);
    for (unsigned r = 0; r < count; r++) {
        const struct model_node *node = model->nodes[replicas[r]];
        if (node->contact == MODEL_NO_ANSWER &&
            (stuck == MODEL_NOBODY ||
                recovery_last_known(node).offset > recovery_last_known(model->nodes[stuck]).offset))
            stuck = replicas[r];
    }
    return stuck;
}

/* Whether the node that hangs has to be dealt with first. A primary's complete append-only file
 * has at least as much as any other node. */
static bool findings_depends_on_stuck(int primary, int stuck, const struct recovery *recovery)
{
    if (stuck == primary)
        return recovery->replica == MODEL_NOBODY || !recovery->has_votes;
    return recovery->disk != RECOVERY_DISK_FULL && recovery->copy != RECOVERY_FULL_COPY;
}

/* For a replica that has missed a failover, and doesn't know that the lost primary has the slots. */
static void findings_advise_missed_failover(struct finding *finding, const struct model *model,
    int primary, const struct recovery *recovery)
{
    struct recovery_holder holders[2 + RECOVERY_OTHERS_MAX] = {
        { recovery->replica, RECOVERY_IN_MEMORY, false }, { primary, RECOVERY_ON_DISK, false }
    };
    memcpy(holders + 2, recovery->others, recovery->other_count * sizeof *holders);
    finding_advise(finding,
        "don't start %s yet, because that would replace the keys of %s, which has missed a "
        "failover and can't take over these slots. First %s%s. Then %s, and restore the backups. "
        "If %s can't be started, run %s exec CLUSTER FAILOVER TAKEOVER instead. Then run slotctl "
        "fix, which shows the remaining steps",
        finding->name, finding_node_name(model, recovery->replica).text,
        recovery_backup_describe(model, holders, 2 + recovery->other_count).text,
        recovery_backup_replace_hint, recovery_describe_start(model, primary).text, finding->name,
        finding_command(model, model->nodes[recovery->replica]).text);
}

/* Whether the viewer lists the node as a primary with slots. */
static bool findings_sees_as_owner(const struct model *model, int viewer, int node)
{
    const struct model_view_line *line = model_find_line(model, viewer, node);
    return line != NULL && line->node->range_count > 0 && (line->node->flags & NODE_PRIMARY);
}

/* Offers the takeover, but gives the safest option first. */
static void findings_advise_recovery(struct finding *finding, const struct model *model,
    int primary, const struct recovery *recovery)
{
    char command[sizeof finding->advice];
    int replica = recovery->replica;
    bool gets_no_slots = recovery->copy != RECOVERY_NO_COPY &&
                         recovery_would_get_no_slots(model, model->nodes[replica]);
    if (gets_no_slots && !findings_sees_as_owner(model, replica, primary)) {
        findings_advise_missed_failover(finding, model, primary, recovery);
        return;
    }
    if (replica != MODEL_NOBODY)
        finding_set_repair(finding, model, REPAIR_FAILOVER, replica);
    else if (takeover_is_overdue(model, model->nodes[primary]))
        finding->repair = REPAIR_ASSIGN_SLOTS; /* for users who accept the loss of its keys */
    if (gets_no_slots)
        text_print(command, sizeof command, "%s exec CLUSTER REPLICATE %s, and then %s",
            finding_command(model, model->nodes[replica]).text, model->nodes[primary]->id.text,
            finding->advice);
    else
        memcpy(command, finding->advice, sizeof command);
    recovery_advise(model, primary, recovery, command, finding->advice, sizeof finding->advice);
}

/* It came back without its nodes.conf, so it is now a different node. Since the others can't ask
 * the old one any more, they may never report it as failed, and elect no replica. Unless a replica
 * has all keys, they may exist only in files that the new node hasn't found. */
static void findings_advise_nameless(struct finding *finding, const struct model *model,
    int primary, const struct recovery *recovery)
{
    char otherwise[sizeof finding->advice];
    const struct model_node *entry = finding_entry(model);
    findings_advise_recovery(finding, model, primary, recovery);
    memcpy(otherwise, finding->advice, sizeof otherwise);
    if (entry == NULL)
        return;
    if (recovery->copy == RECOVERY_FULL_COPY || recovery->disk == RECOVERY_DISK_EMPTY)
        finding_advise(finding,
            "if it was restarted without its nodes.conf, add it again: %s replace %s HOST:PORT; "
            "otherwise %s",
            finding_command(model, entry).text, finding->name, otherwise);
    else
        finding_advise(finding,
            "first look for its old files: it may have been started in an empty directory. If they "
            "include its nodes.conf, stop the node that now has its address (unless that is "
            "another member of the cluster: then use a different address), and %s. If it has lost "
            "its nodes.conf, add it again: %s replace %s HOST:PORT",
            otherwise, finding_command(model, entry).text, finding->name);
}

static const char findings_reuse_warning[] =
    " (and don't reuse its nodes.conf, or this version of Redis may delete those keys)";

static void findings_advise_successor(
    struct finding *finding, const struct model *model, int primary, int successor)
{
    char command[sizeof finding->advice];
    struct format keys;
    struct finding_text name = finding_node_name(model, successor);
    int64_t count = model_node_count_strays(model->nodes[successor], finding->slots);
    finding_set_repair(finding, model, REPAIR_ASSIGN_SLOTS, MODEL_NOBODY);
    memcpy(command, finding->advice, sizeof command);
    finding_advise(finding,
        "%s has taken over from %s without these slots, but has their data%s%s%s. Assign them to "
        "%s before you start %s again%s: %s",
        name.text, finding_node_name(model, primary).text, count > 0 ? " (" : "",
        count > 0 ? format_keys(&keys, count) : "", count > 0 ? ")" : "", name.text,
        finding_node_name(model, primary).text,
        model_node_keeps_unclaimed_slots(model->nodes[successor]) ? findings_reuse_warning : "",
        command);
}

static void findings_advise_doubtful_successor(
    struct finding *finding, const struct model *model, int primary, int successor)
{
    const struct recovery_holder both[] = { { successor, RECOVERY_IN_MEMORY },
        { primary, RECOVERY_ON_DISK } };
    struct finding_text name = finding_node_name(model, successor);
    struct format keys;
    struct buffer command = {};
    finding_set_repair(finding, model, REPAIR_ASSIGN_SLOTS, MODEL_NOBODY);
    buffer_printf(&command, "%s --accept-loss ", finding->advice);
    format_ranges(finding->slots, 0, &command);
    finding_advise(finding,
        "don't start %s yet: %s has taken over from it without these slots, and has %s in them, "
        "but may lack some keys or writes. First %s%s. If %s was writing a complete append-only "
        "file, start it again with appendonly yes. If it saved an RDB file when it shut down, "
        "start it from that file. Otherwise, leave it stopped%s, reassign the slots with this "
        "command, and then restore the backups: %.*s",
        finding->name, name.text,
        format_keys(&keys, model_node_count_strays(model->nodes[successor], finding->slots)),
        recovery_backup_describe(model, both, 2).text, recovery_backup_replace_hint, finding->name,
        model_node_keeps_unclaimed_slots(model->nodes[successor]) ? findings_reuse_warning : "",
        (int)command.len, command.data);
    buffer_free(&command);
}

static void findings_advise_hidden_key_holder(
    struct finding *finding, const struct model *model, int primary, int successor)
{
    struct buffer slots = {};
    format_ranges(finding->slots, 0, &slots);
    finding_advise(finding,
        "don't start %s yet: %s may have taken over from it without these slots, and has hidden "
        "keys that may be the newest copy. Run %s fix keys-hidden --merge %.*s, and then run "
        "slotctl check again",
        finding->name, finding_node_name(model, successor).text,
        finding_command(model, model->nodes[successor]).text, (int)slots.len, slots.data);
    buffer_free(&slots);
}

/* The other replicas, and the files of the primary, may have writes that the successor has missed.
 * If one of them is elected first, the successor deletes its own. */
static void findings_advise_unaccepted(
    struct finding *finding, const struct model *model, int primary, int successor)
{
    struct recovery_holder holders[RECOVERY_OTHERS_MAX] = {
        { successor, RECOVERY_IN_MEMORY, false }, { primary, RECOVERY_ON_DISK, false }
    };
    unsigned count = 2;
    for (int i = 0; i < (int)model->node_count && count < RECOVERY_OTHERS_MAX; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && node_id_equal(&node->primary, &model->nodes[primary]->id))
            holders[count++] = (struct recovery_holder){ i,
                model_node_responds(node) ? RECOVERY_IN_MEMORY : RECOVERY_ON_DISK, false };
    }
    struct format keys;
    struct finding_text old = finding_node_name(model, primary), exception = { "Then" };
    if (model->nodes[successor]->figures.replicated_bytes <= 0) /* it has restarted since */
        text_print(exception.text, sizeof exception.text,
            "If their logs show that %s has served the slots since that takeover, its data is "
            "newer: %s. Otherwise,",
            old.text, recovery_describe_start(model, primary).text);
    finding_advise(finding,
        "don't start %s yet, because that would replace the keys of %s, which has taken over with "
        "%s. The other nodes don't accept it, because its config epoch is too old. First %s%s. %s "
        "run %s exec CLUSTER BUMPEPOCH, restore those keys, and run slotctl check again",
        old.text, finding_node_name(model, successor).text,
        format_keys(&keys, model->nodes[successor]->figures.keys),
        recovery_backup_describe(model, holders, count).text, recovery_backup_replace_hint,
        exception.text, finding_command(model, model->nodes[successor]).text);
}

static void (*const findings_successor_advice[])(
    struct finding *finding, const struct model *model, int primary, int successor) = {
    [SUCCESSOR_HIDES_KEYS] = findings_advise_hidden_key_holder,
    [SUCCESSOR_DOUBTFUL] = findings_advise_doubtful_successor,
    [SUCCESSOR_CERTAIN] = findings_advise_successor,
    [SUCCESSOR_UNACCEPTED] = findings_advise_unaccepted,
};

/* A member that was down when a primary was removed still has its ID, with the slots that it had.
 * Returns false unless nodes that have forgotten the ID claim all slots of the finding. */
static bool findings_advise_on_old_id(struct finding *finding, const struct model *model, int old)
{
    int second = MODEL_NOBODY, member = 0;
    int64_t age;
    if (model->nodes[old]->address.port != 0)
        return false;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (!slot_set_has(finding->slots, s))
            continue;
        second = model->slots[s].second_owner;
        /* A node that has lost its nodes.conf claims the slots of its keys, and knows nobody. */
        if (second == MODEL_NOBODY || model->nodes[second]->view.line_count <= 1 ||
            model_opinion(model, second, old, &age) != MODEL_THINKS_NOTHING)
            return false;
    }
    while (member < (int)model->node_count && model_find_line(model, member, old) == NULL)
        member++;
    if (second == MODEL_NOBODY || member == (int)model->node_count)
        return false;
    finding_advise(finding,
        "%s serves these slots, and has forgotten this ID. Before other nodes learn it, run "
        "CLUSTER FORGET %s on %s and on any other node that still lists it",
        finding_node_name(model, second).text, model->nodes[old]->id.text,
        finding_node_name(model, member).text);
    return true;
}

/* A replica may copy a primary that returns before the election, even if that primary is empty. */
static void findings_advise_waiting(struct finding *finding, const struct model *model, int primary,
    const struct recovery *recovery)
{
    const struct model_node *replica = model->nodes[recovery->replica];
    char loss[sizeof(struct finding_text) + 3] = "", caution[sizeof(struct finding_text)] = "";
    if (recovery->copy != RECOVERY_FULL_COPY && replica->figures_at != 0)
        text_print(
            loss, sizeof loss, " (%s)", recovery_describe_loss(model, primary, recovery).text);
    if (recovery->takes_over && replica->figures.keys > 0 &&
        !recovery_notices_empty_primary(replica))
        text_print(caution, sizeof caution, ". Don't restart %s until then",
            finding_node_name(model, primary).text);
    finding_advise(finding, "wait: %s will take over%s%s",
        finding_node_name(model, recovery->replica).text, loss, caution);
}

/* What can be done about a primary that is lost. */
static void findings_advise_takeover(
    struct finding *finding, const struct model *model, int index, const struct majority_risk *risk)
{
    const struct model_node *primary = model->nodes[index];
    struct recovery recovery = recovery_find(model, index, MODEL_NOBODY);
    int stuck = findings_stuck_node(model, primary);
    struct successor successor = successor_find(model, index);
    int loading = model_find_loading_replica(model, index);
    bool automatic = recovery_is_automatic(model, index, &recovery);
    if (primary->health == MODEL_HIDDEN || findings_advise_on_old_id(finding, model, index))
        return;
    struct recovery_backup election = majority_advise_on_election(model, index);
    bool is_urgent = election.text[0] != '\0' && !finding_has_just_returned(primary);
    if (finding_has_just_returned(primary))
        finding_advise(finding, "wait: the other nodes will soon mark it as reachable");
    else if (successor.kind != SUCCESSOR_NONE)
        findings_successor_advice[successor.kind](finding, model, index, successor.node);
    else if (loading != MODEL_NOBODY && !model_node_responds(primary) &&
             (recovery.replica == loading || recovery.copy != RECOVERY_FULL_COPY))
        recovery_advise_during_load(model, index, loading, finding->advice, sizeof finding->advice);
    else if (primary->address.port == 0)
        findings_advise_nameless(finding, model, index, &recovery);
    else if (primary->contact == MODEL_NOT_ASKED)
        finding_advise(finding, "%s", finding_not_asked_advice);
    else if (model_node_responds(primary))
        finding_advise(
            finding, "make sure that the nodes can connect to each other's cluster bus ports");
    else if (stuck != MODEL_NOBODY && findings_depends_on_stuck(index, stuck, &recovery))
        recovery_advise_on_stuck(finding, model, index, stuck, &recovery);
    else if (is_urgent && recovery.has_ended)
        findings_advise_recovery(finding, model, index, &recovery);
    else if (automatic && is_urgent)
        finding_advise(finding, "run slotctl check again");
    else if (automatic && takeover_time_left(model, primary) == 0)
        finding_advise(finding, "%s, so no replica will be elected yet. If it is running, %s",
            primary->unnoticed ? "no node suspects it" : "too few nodes suspect it",
            findings_announce_advice);
    else if (automatic)
        findings_advise_waiting(finding, model, index, &recovery);
    else if (recovery.replica != MODEL_NOBODY &&
             takeover_is_heard(model, primary, model->merged_wall))
        finding_advise(finding, "other nodes have just heard from it, so it may still accept "
                                "writes: check the network");
    else
        findings_advise_recovery(finding, model, index, &recovery);
    struct error first;
    char then[sizeof finding->advice];
    memcpy(then, finding->advice, sizeof then);
    if (is_urgent)
        finding_advise(finding, "%s. Next, %s", election.text, then);
    else if (majority_advise(model, risk, index, &first) ||
             majority_advise_on_migration(model, index, &first))
        finding_advise(finding, "%s. After that, %s", first.text, then);
}

/* Its files may be older or newer than the data of its replicas. With a backup of these, waiting
 * loses neither. */
static void findings_advise_on_loading(
    struct finding *finding, const struct model *model, int primary)
{
    finding_advise(finding, "wait until %s has loaded its data", finding->name);
    recovery_backup_advise_first(finding, model, primary);
}

/* A replica that isn't connected synchronizes when the script ends, and the primary can't say
 * whether it still has the keys. */
static void findings_advise_on_script(struct finding *finding, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    const char *kill = finding_kill_command(node);
    if (kill == NULL || model_find_replica(model, index, recovery_risks_sync) == MODEL_NOBODY) {
        finding_set_kill(finding, model, node);
        return;
    }
    finding_advise(finding, "run %s exec %s. If the script can't be killed and never ends, %s",
        finding_command(model, node).text, kill, recovery_advise_on_unkillable(model, index).text);
    recovery_backup_advise_first(finding, model, index);
}

/* Puts a backup of the source before the advice for a lost primary that no replica can replace. */
static void findings_advise_saving_source(
    struct finding *finding, const struct model *model, int index)
{
    int source = recovery_find_failed_exporter(model, index);
    char then[sizeof finding->advice];
    if (source == MODEL_NOBODY)
        return;
    memcpy(then, finding->advice, sizeof then);
    finding_advise(finding,
        "an atomic migration from %s has failed. If %s was its target, first copy the files of the "
        "source, which may contain the only copy of keys that were moved earlier. Next, stop the "
        "source's clients, run SAVE on it, and copy the new RDB file as well, because the source "
        "deletes its newer keys if the restarted target claims the slots. Then %s",
        finding_node_name(model, source).text, finding->name, then);
}

static void findings_find_not_served(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct majority_risk risk = majority_find_risk(model);
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->slot_count == 0 || model_node_is_serving(node))
            continue;
        bool alone = model_node_is_lost(node) && node->health != MODEL_HIDDEN &&
                     model_best_replica(model, node) == MODEL_NOBODY &&
                     model_find_loading_replica(model, i) == MODEL_NOBODY &&
                     successor_find(model, i).kind == SUCCESSOR_NONE;
        struct finding *finding = finding_add(findings, row, model, i, "%s %s not served: %s %s%s",
            format_slots(&node->slots).text, format_slots_are(&node->slots),
            finding_node_name(model, i).text, finding_node_state(node).text,
            alone ? ", and none of its replicas is reachable" : "");
        finding_set_slots(finding, &node->slots);
        finding->explains = true;
        if (model_node_is_loading(node))
            findings_advise_on_loading(finding, model, i);
        else if (node->misplaced)
            finding_advise(finding, "%s", findings_announce_advice);
        else if (node->blocked)
            finding_advise(finding,
                "check the network and the firewall between these hosts. Other nodes still reach "
                "its bus port, so it may be accepting writes from clients elsewhere. If it has "
                "never been reachable at this address, check cluster-announce-port");
        else if (node->health == MODEL_HIDDEN)
            finding_advise(finding,
                "either its clients are paused (CLIENT PAUSE), which will time out, or a "
                "slow command is running: find the client that sent it");
        else if (model_node_is_lost(node))
            findings_advise_takeover(finding, model, i, &risk);
        else if (node->contact == MODEL_SCRIPT_RUNS)
            findings_advise_on_script(finding, model, i);
        if (alone && !node->misplaced && !node->blocked)
            findings_advise_saving_source(finding, model, i);
        if (!model_node_is_loading(node) && (node->misplaced || node->blocked))
            recovery_backup_advise_first(finding, model, i);
    }
}

static void findings_find_disputed(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; model->disputed > 0 && i < (int)model->node_count; i++) {
        struct slot_set set = {};
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (model->slots[s].disputed && model->slots[s].owner == i &&
                model->slots[s].second_owner == MODEL_NOBODY)
                slot_set_add(&set, s);
        if (slot_set_is_empty(&set))
            continue;
        struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY,
            "nodes disagree about who owns %s: it should be %s", format_slots(&set).text,
            finding_node_name(model, i).text);
        finding_set_slots(finding, &set);
        finding->cause = finding_explaining(findings, &model->nodes[i]->id);
        finding_set_repair(finding, model, REPAIR_EPOCH, i);
    }
}

/* --- slots that two nodes claim --- */

/* Whether the second owner used to be the owner's primary, in which case the whole shard is
 * affected. */
static bool findings_has_successor(const struct model *model, int second, int owner)
{
    const struct model_view_line *line = model_find_line(model, second, owner);
    return line != NULL && (line->node->flags & NODE_REPLICA) &&
           node_id_equal(&line->node->primary, &model->nodes[second]->id);
}

/* Its data is older than its successor's, except for its last writes. Comparing all its keys would
 * be slow, and would bring back deleted ones. */
static void findings_add_succeeded(struct findings *findings, const struct finding_row *row,
    const struct model *model, const struct slot_set *set, int second, int owner)
{
    struct finding_text name = finding_node_name(model, second),
                        successor = finding_node_name(model, owner);
    struct finding *finding = finding_add(findings, row, model, second,
        "%s still claims %s, but its replica %s has taken over: when it finds out, it will lose "
        "the writes that %s hasn't received",
        name.text, format_slots(set).text, successor.text, successor.text);
    finding_set_slots(finding, set);
    if (model_node_is_loading(model->nodes[second]))
        finding_advise(
            finding, "to keep these writes, %s", recovery_advise_on_loading(model, second).text);
    else
        finding_advise(finding,
            "to keep these writes, save the data of %s first: %s, "
            "and later slotctl restore FILE --missing for new keys, and --replace --match PATTERN "
            "for changed ones. Then restore its access to the cluster bus ports of the other nodes",
            name.text, recovery_backup_command(model, model->nodes[second]).text);
}

/* Whether only the second owner has forgotten the owner. */
static bool findings_is_owner_known_to_others(const struct model *model, int second, int owner)
{
    int64_t age;
    for (int i = 0; i < (int)model->node_count; i++)
        if (i != second && i != owner && model->nodes[i]->slot_count > 0 &&
            finding_has_figures(model->nodes[i]) && model->nodes[i]->has_view &&
            model_opinion(model, i, owner, &age) != MODEL_THINKS_NOTHING)
            return true;
    return false;
}

/* The second owner gives up the slots. But if no other node knows the owner, it has been
 * forgotten and clients use the other nodes, so the owner gives them up instead. */
static void findings_add_claimed_twice(struct findings *findings, const struct finding_row *row,
    const struct model *model, const struct slot_set *set, int second, int owner)
{
    int64_t age;
    bool is_unknown = model_opinion(model, second, owner, &age) == MODEL_THINKS_NOTHING;
    bool forgotten = is_unknown && !findings_is_owner_known_to_others(model, second, owner);
    int from = forgotten ? owner : second, to = forgotten ? second : owner;
    struct finding *finding = finding_add(findings, row, model, from,
        "%s claims %s, which %s owns: when the two reconnect, %s will %s its keys in %s",
        finding_node_name(model, from).text, format_slots(set).text,
        finding_node_name(model, to).text, finding_node_name(model, second).text,
        model_node_is_slotd(model->nodes[second]) ? "stop serving" : "delete",
        slot_set_count(set) == 1 ? "it" : "them");
    finding_set_slots(finding, set);
    if (findings_advise_on_old_id(finding, model, owner))
        return;
    struct successor successor = successor_find(model, owner);
    if (successor.kind == SUCCESSOR_UNACCEPTED && successor.node == second)
        finding_advise(finding, "follow the advice for the slots that are not served");
    else if (model->nodes[owner]->address.port == 0 && model->nodes[second]->view.line_count == 1)
        finding_advise(finding,
            "%s has probably lost its nodes.conf: follow the advice for the slots that are not "
            "served",
            finding_node_name(model, second).text);
    else if (is_unknown && !forgotten) /* it can't give slots to a node that it doesn't know */
        finding_advise(finding,
            "%s has forgotten the owner of these slots, so its data may be stale. Keep clients "
            "away from it, and back it up: %s. Then run CLUSTER MEET "
            "on it with the address of %s. Afterwards, slotctl restore FILE --missing restores any "
            "missing keys, including deleted ones",
            finding_node_name(model, second).text,
            recovery_backup_command(model, model->nodes[second]).text,
            finding_node_name(model, owner).text);
    else
        finding_set_repair(finding, model, REPAIR_SECOND_OWNER, to);
}

static void findings_find_claimed_twice(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct slot_set listed = {};
    for (unsigned s = 0; model->disputed > 0 && s < SLOT_COUNT; s++) {
        int second = model->slots[s].second_owner, owner = model->slots[s].owner;
        if (second == MODEL_NOBODY || slot_set_has(&listed, s))
            continue;
        struct slot_set set = {};
        for (unsigned t = s; t < SLOT_COUNT; t++) {
            if (model->slots[t].second_owner == second && model->slots[t].owner == owner) {
                slot_set_add(&set, t);
                slot_set_add(&listed, t);
            }
        }
        if (findings_has_successor(model, second, owner))
            findings_add_succeeded(findings, row, model, &set, second, owner);
        else
            findings_add_claimed_twice(findings, row, model, &set, second, owner);
    }
}

const struct finding_row findings_of_slots[] = {
    { "slots-without-owner", FINDING_PROBLEM, 0, findings_find_unowned,
        "commands for these slots fail with CLUSTERDOWN", FINDING_IN_SLOTS },
    { "slots-lost", FINDING_PROBLEM, LOST_MS, findings_find_denied, "commands for these slots fail",
        FINDING_IN_SLOTS },
    { "slots-not-served", FINDING_PROBLEM, 0, findings_find_not_served,
        "commands for these slots fail; with cluster-require-full-coverage, all others soon fail "
        "too",
        FINDING_AT_NODE },
    { "slots-claimed-twice", FINDING_PROBLEM, AGREE_MS, findings_find_claimed_twice,
        "writes go to two different nodes, and reads may be stale", FINDING_IN_SLOTS },
    { "slots-disputed", FINDING_WARNING, AGREE_MS, findings_find_disputed,
        "commands for these slots may be redirected back and forth, or read stale values",
        FINDING_IN_GOSSIP },
    { NULL },
};
