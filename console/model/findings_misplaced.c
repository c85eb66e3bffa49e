/* Keys that are, or may be, on a node that doesn't own their slot: open slots and stray keys. */
#include "console/model/findings.h"

#include "common/text.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/key_count.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/model/recovery.h"
#include "console/model/successor.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    STRAY_MS = 2000, /* after a change of slot or role, other nodes' views show it first */
    OPEN_MS = 3000,  /* most slot moves finish sooner */
    UNDER_WAY_MS = 5000,
};

/* --- open slots --- */

/* Open slots with the same source and target are one finding. */
static bool findings_is_same_move(const struct model_slot *a, const struct model_slot *b)
{
    return a->owner == b->owner && a->migrating_to == b->migrating_to &&
           a->importing_at == b->importing_at && a->source == b->source;
}

/* What became of the node to which the slot was moving; empty: it is a primary that answers. */
static struct finding_text findings_target_state(
    const struct model *model, const struct model_slot *slot)
{
    struct finding_text state = { "" };
    const struct model_node *node = model->nodes[open_slots_named_target(slot)];
    if (node->replica) {
        snprintf(state.text, sizeof state.text, ", which is now a replica of %.64s",
            finding_node_name(model, model_find_id(model, &node->primary)).text);
    } else if (model_node_is_lost(node)) {
        snprintf(state.text, sizeof state.text, ", which %.180s", finding_node_state(node).text);
    }
    return state;
}

/* While a slot is importing, Redis doesn't notice that a replica has taken over from its owner. So
 * the node sees a slot that no node serves, and refuses all commands. */
static bool findings_stops_importer(const struct model *model, unsigned slot)
{
    int importer = model->slots[slot].importing_at;
    if (importer == MODEL_NOBODY || !model->slots[slot].served ||
        !model->nodes[importer]->has_view || model->nodes[importer]->says_ok)
        return false;
    const struct model_view *view = &model->nodes[importer]->view;
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *owner = view->lines[i].node;
        for (size_t r = 0; r < owner->range_count; r++)
            if (owner->ranges[r].first <= slot && slot <= owner->ranges[r].last)
                return (owner->flags & NODE_FAIL) != 0;
    }
    return true;
}

/* Why a copy of the owner's slots may be, or become, the only one; NULL: there is no such reason.
 * INFO doesn't say which slots are being exported, and an export that a restart or a failover has
 * interrupted is resumed only when the cluster is up. */
static const char *findings_why_copy_is_needed(const struct model *model, unsigned slot)
{
    const struct model_node *owner = model->nodes[model->slots[slot].owner];
    if (model->slots[slot].denied)
        return "no longer claims the slots, so this may be the only copy. Repair slots-lost first";
    if (model_node_is_lost(owner) || !finding_has_figures(owner))
        return "doesn't answer, so this may be the only copy";
    if (owner->figures.loading || !owner->says_ok)
        return "isn't serving its slots, so this may be the only copy";
    if (owner->figures.exporting_slots > 0 || owner->figures.export_memory > 0)
        return "is still migrating slots, and may delete its own keys when that ends";
    return NULL;
}

/* Withdraws the repair if it is too early to choose. Returns whether it is. */
static bool findings_advise_keeping(
    struct finding *finding, const struct model *model, int64_t copied)
{
    struct format keys;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        int owner = model->slots[s].owner;
        const char *why =
            slot_set_has(finding->slots, s) ? findings_why_copy_is_needed(model, s) : NULL;
        if (why == NULL)
            continue;
        finding->repair = REPAIR_NONE;
        finding_advise(finding, "wait, and keep the copy%s%s%s: %s %s", copied > 0 ? " (" : "",
            copied > 0 ? format_keys(&keys, copied) : "", copied > 0 ? ")" : "",
            finding_node_name(model, owner).text, why);
        return true;
    }
    return false;
}

/* Only the user can know whether the owner has deleted the keys that it lacks, or has lost them.
 * copied: the keys of the finding's slots at the holder; 0: not counted. */
static void findings_advise_on_leftovers(
    struct finding *finding, const struct model *model, int holder, int64_t copied)
{
    char command[sizeof finding->advice], counts[200] = "";
    struct finding_text name = finding_node_name(model, holder);
    struct format copied_text, owned_text;
    if (findings_advise_keeping(finding, model, copied))
        return;
    int64_t owned = model_key_count_sum(model, finding->slots);
    bool has_more = owned < copied;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        has_more |= slot_set_has(finding->slots, s) && model->open_keys[s] > model->slot_keys[s];
    if (copied > 0 && owned >= 0)
        text_print(counts, sizeof counts, "the copy has %s, and the owner has %s%s. ",
            format_keys(&copied_text, copied), format_keys(&owned_text, owned),
            has_more ? ". Some exist only in the copy, so keep it unless clients have deleted them"
                     : "");
    if (copied > 0 && owned == 0) {
        finding->severity = FINDING_PROBLEM;
        finding->clients = "these keys appear to be missing";
    }
    memcpy(command, finding->advice, sizeof command);
    bool has_flushslot = !model->nodes[holder]->imported_keys_are_from_rdb;
    finding_advise(finding,
        "%sTo merge the copy, run %s --merge SLOTS; no key is lost, but deleted keys reappear, and "
        "the merge stops at a key whose value differs. To discard it, run %s on %s for each %s, "
        "then run slotctl fix, and SAVE on that node; keys that exist only in the copy are lost, "
        "and so are any newer values. Equal key counts don't prove that the data is the same. "
        "Use only the slots of this finding, which slotctl check --json lists in full: other open "
        "slots may have the only copy of their keys",
        counts, command, has_flushslot ? "CLUSTER FLUSHSLOT" : "ASKING and DEL", name.text,
        has_flushslot ? "affected slot" : "key that CLUSTER GETKEYSINSLOT lists");
}

/* If the owner is down, the holder's keys have been counted only as strays. */
static int64_t findings_count_open_keys(
    const struct model *model, int holder, const struct slot_set *set)
{
    int64_t keys = 0;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        keys += slot_set_has(set, s) ? model->open_keys[s] : 0;
    return keys > 0 ? keys : model_node_count_strays(model->nodes[holder], set);
}

/* Whether keys of these open slots have moved to a node that doesn't serve them: only one end knows
 * of the move, so clients are either not sent there, or are sent back. */
static bool findings_strands_keys(
    const struct model *model, const struct slot_set *set, unsigned first)
{
    const struct model_slot *slot = &model->slots[first];
    int target = open_slots_target(model, first);
    return target != MODEL_NOBODY && target != slot->owner &&
           slot->migrating_to != slot->importing_at && !open_slots_is_leftover(model, first) &&
           findings_count_open_keys(model, target, set) > 0;
}

static void findings_advise_recovery_first(
    struct finding *finding, const struct model *model, int target)
{
    char command[sizeof finding->advice];
    memcpy(command, finding->advice, sizeof command);
    finding_advise(finding,
        "first recover the shard of %s, which may have the only copy of some keys. Then run %s",
        finding_node_name(model, target).text, command);
    finding->clients = "commands fail for keys that have moved, and for new keys";
}

static void findings_advise_on_mixed_copy(
    struct finding *finding, const struct model *model, int target)
{
    char command[sizeof finding->advice];
    memcpy(command, finding->advice, sizeof command);
    finding_advise(finding,
        "%s already had keys in these slots before the move. Some may be outdated, and others may "
        "exist nowhere else. To finish the move, run %s --merge SLOTS; no key is lost, but deleted "
        "keys can reappear",
        finding_node_name(model, target).text, command);
}

/* Extends the text if keys of the open slot are at risk, or may be lost already. */
static void findings_add_open_risk(
    struct finding *finding, const struct model *model, unsigned slot)
{
    size_t len = strlen(finding->text);
    int replica = open_slots_unaware_replica(model, slot);
    if (replica != MODEL_NOBODY) {
        text_print(finding->text + len, sizeof finding->text - len,
            "; replica %s doesn't know of the import, so a failover to it would delete the keys "
            "that have arrived",
            finding_node_name(model, replica).text);
    } else if (open_slots_may_have_lost_keys(model, slot)) {
        char command[sizeof finding->advice];
        struct finding_text name = finding_node_name(model, open_slots_target(model, slot));
        text_print(finding->text + len, sizeof finding->text - len,
            "; if %s took over during the move, it may have deleted the keys that had arrived",
            name.text);
        memcpy(command, finding->advice, sizeof command);
        finding_advise(finding,
            "if the former primary of %s is still down, copy its files before you start it: "
            "slotctl restore FILE --missing restores keys from an RDB file. To finish the move: %s",
            name.text, command);
        finding->severity = FINDING_PROBLEM;
        finding->clients = "commands fail for keys that have moved, and for new keys";
    }
}

static struct finding *findings_add_open(struct findings *findings, const struct finding_row *row,
    const struct model *model, const struct slot_set *set, unsigned first)
{
    const struct model_slot *slot = &model->slots[first];
    const char *pronoun = slot_set_count(set) == 1 ? "it" : "them";
    struct finding *finding;
    if (slot->source != MODEL_NOBODY && slot->migrating_to != MODEL_NOBODY) {
        struct finding_text state = findings_target_state(model, slot);
        bool half = state.text[0] == '\0' && slot->importing_at == MODEL_NOBODY;
        finding = finding_add(findings, row, model, MODEL_NOBODY,
            "%s %s open: %s is migrating %s to %s%s", format_slots(set).text, format_slots_are(set),
            finding_node_name(model, slot->source).text, pronoun,
            finding_node_name(model, slot->migrating_to).text,
            half ? ", which is not importing" : state.text);
    } else if (open_slots_is_leftover(model, first) && !slot->denied) {
        finding = finding_add(findings, row, model, MODEL_NOBODY,
            "%s %s open: %s has a copy that may be outdated, because %s has been serving %s",
            format_slots(set).text, format_slots_are(set),
            finding_node_name(model, slot->importing_at).text,
            finding_node_name(model, slot->owner).text, pronoun);
    } else {
        finding = finding_add(findings, row, model, MODEL_NOBODY,
            "%s %s open: %s is importing %s, but no node is migrating %s there%s",
            format_slots(set).text, format_slots_are(set),
            finding_node_name(model, slot->importing_at).text, pronoun, pronoun,
            findings_stops_importer(model, first) ? ", so it doesn't see the new owner" : "");
    }
    if (findings_stops_importer(model, first)) {
        finding->severity = FINDING_PROBLEM;
        finding->clients = "all commands to the importing node fail with CLUSTERDOWN";
    } else if (findings_strands_keys(model, set, first)) {
        size_t len = strlen(finding->text);
        text_print(finding->text + len, sizeof finding->text - len,
            "; clients can't access the keys that have moved");
        finding->severity = FINDING_PROBLEM;
        finding->clients = "the keys that have moved appear to be missing, or their commands fail";
    }
    finding_set_slots(finding, set);
    int target = open_slots_named_target(slot);
    finding->cause = finding_explaining(findings, &model->nodes[target]->id);
    finding_set_repair(finding, model, REPAIR_FINISH_MOVE, MODEL_NOBODY);
    if (open_slots_is_leftover(model, first))
        findings_advise_on_leftovers(finding, model, slot->importing_at,
            findings_count_open_keys(model, slot->importing_at, set));
    else if (open_slots_lost_target(model, first) != MODEL_NOBODY)
        findings_advise_recovery_first(finding, model, open_slots_lost_target(model, first));
    else if (open_slots_moves_onto_leftovers(model, first))
        findings_advise_on_mixed_copy(finding, model, open_slots_target(model, first));
    else
        findings_add_open_risk(finding, model, first);
    return finding;
}

/* Whether keys have left the slot recently: a large slot may take a long time. Keys also expire or
 * are deleted, so both ends must know of the move, and the source must be running MIGRATE. */
static bool findings_is_under_way(const struct model *model, unsigned slot)
{
    int source = model->slots[slot].source;
    if (source == MODEL_NOBODY || model->slots[slot].migrating_to == MODEL_NOBODY ||
        model->slots[slot].importing_at != model->slots[slot].migrating_to ||
        model->nodes[source]->figures.migrate_sockets == 0)
        return false;
    const struct model_migration *migration =
        &model->nodes[source]->migrations[slot % MODEL_MIGRATIONS];
    return migration->slot == slot && migration->changed_at != 0 &&
           model->merged_at - migration->changed_at < UNDER_WAY_MS;
}

static void findings_find_open(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct slot_set listed = {};
    for (unsigned s = 0; model->open > 0 && s < SLOT_COUNT; s++) {
        if (!open_slots_has(model, s) || slot_set_has(&listed, s))
            continue;
        struct slot_set set = {};
        bool under_way = findings_is_under_way(model, s);
        for (unsigned t = s; t < SLOT_COUNT; t++) {
            if (open_slots_has(model, t) && findings_is_under_way(model, t) == under_way &&
                open_slots_is_leftover(model, t) == open_slots_is_leftover(model, s) &&
                open_slots_moves_onto_leftovers(model, t) ==
                    open_slots_moves_onto_leftovers(model, s) &&
                findings_is_same_move(&model->slots[s], &model->slots[t])) {
                slot_set_add(&set, t);
                slot_set_add(&listed, t);
            }
        }
        findings_add_open(findings, row, model, &set, s)->under_way = under_way;
    }
}

/* --- stray keys --- */

static const char findings_discard_advice[] =
    "run CLUSTER SETSLOT SLOT IMPORTING OWNER-ID on that node, then ASKING and DEL for each key, "
    "and finally slotctl fix; keys and newer values that exist only in the copy will be lost";

/* For a former replica. Unlike leftovers, its slots appear neither in INFO nor in CLUSTER NODES. */
static void findings_advise_on_old_copy(
    struct finding *finding, const struct model *model, int64_t keys)
{
    char command[sizeof finding->advice];
    if (findings_advise_keeping(finding, model, keys))
        return;
    memcpy(command, finding->advice, sizeof command);
    finding_advise(finding,
        "%s was a replica in the owner's shard. To merge the copy, run %s --merge SLOTS; no key is "
        "lost, but deleted keys reappear. To discard it, %s",
        finding->name, command, findings_discard_advice);
}

/* For Redis or Valkey after a promotion or a restart: they don't record where keys have come
 * from. */
static void findings_advise_on_unknown_copy(struct finding *finding)
{
    char command[sizeof finding->advice];
    memcpy(command, finding->advice, sizeof command);
    finding_advise(finding,
        "run %s, which loses no key. But if %s has these keys from an old file, or missed their "
        "move as a replica, deleted keys reappear. To discard the copy instead, %s",
        command, finding->name, findings_discard_advice);
}

/* A replica of Redis or Valkey that has changed shards can be elected before it has synchronized.
 * Its number of keys then hides the loss from lost_keys.h. misplaced: the keys of the finding. */
static void findings_add_wrong_shard(
    struct finding *finding, const struct model *model, int index, int64_t misplaced)
{
    const struct model_node *node = model->nodes[index];
    if (model_node_is_slotd(node) || node->slot_count == 0 || node->figures.second_offset <= 0 ||
        2 * misplaced <= node->figures.keys)
        return;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        if (other->slot_count == 0 ||
            (finding->slots != NULL && !slot_set_overlaps(finding->slots, &other->slots)) ||
            !finding_has_figures(other) || other == node)
            continue;
        /* The ID of the other primary changes when it restarts or is replaced. A similar number of
         * keys is a hint, too, unless an unfinished move may have brought them. */
        bool is_source = strcmp(other->figures.replid, node->figures.replid2) == 0;
        if (!is_source &&
            (model->open > 0 || llabs(misplaced - other->figures.keys) > misplaced / 10))
            continue;
        char advice[sizeof finding->advice];
        size_t len = strlen(finding->text);
        text_print(finding->text + len, sizeof finding->text - len,
            ". It seems to have taken over with the data of %s, so the keys of its own shard may "
            "be lost",
            is_source || finding->slots != NULL ? finding_node_name(model, i).text
                                                : "another shard");
        memcpy(advice, finding->advice, sizeof advice);
        finding_advise(finding,
            "back up the files of the shard's other nodes now, before you start any that are down. "
            "On those that haven't synchronized yet, also run SAVE, and copy the new file; slotctl "
            "restore FILE --missing restores its keys. As for the misplaced keys: %s",
            advice);
        finding->severity = FINDING_PROBLEM;
        return;
    }
}

/* outdated: the keys of open_slots_has_old_copy, or else the node's other strays. */
static void findings_add_stray_keys(struct findings *findings, const struct finding_row *row,
    const struct model *model, int index, bool outdated)
{
    const struct model_node *node = model->nodes[index];
    struct slot_set set = {};
    int64_t keys = 0;
    for (size_t k = 0; k < node->stray_count; k++) {
        unsigned slot = node->strays[k].slot;
        const struct model_slot *state = &model->slots[slot];
        if (state->owner == index || state->owner == MODEL_NOBODY || state->denied ||
            state->second_owner == index || open_slots_has(model, slot) ||
            (!state->served && successor_find(model, state->owner).node == index))
            continue; /* the repair of that finding covers these keys */
        if (open_slots_has_old_copy(model, index, slot) != outdated)
            continue;
        slot_set_add(&set, slot);
        keys += node->strays[k].keys;
    }
    if (keys == 0)
        return;
    struct format count;
    struct finding *finding = finding_add(findings, row, model, index,
        "%s has %s in %s, which it doesn't own: %s%s", finding_node_name(model, index).text,
        format_keys(&count, keys), format_slots(&set).text,
        outdated    ? "this copy may be outdated"
        : keys == 1 ? "clients can't access it"
                    : "clients can't access them",
        model_node_deletes_strays_if_promoted(node)
            ? ", and a restart or failover deletes such keys"
        : model_node_deletes_strays(node) ? ", and a restart deletes such keys"
                                          : "");
    finding_set_slots(finding, &set);
    finding_set_repair(finding, model, REPAIR_MOVE_KEYS, index);
    if (outdated && slot_set_overlaps(&set, &node->leftovers))
        findings_advise_on_leftovers(finding, model, index, keys);
    else if (outdated)
        findings_advise_on_old_copy(finding, model, keys);
    else if (!model_node_is_slotd(node) && node->figures.second_offset > 0)
        findings_advise_on_unknown_copy(finding);
    findings_add_wrong_shard(finding, model, index, keys);
}

/* Known only after a count of all keys, see key_count.h. */
static void findings_find_stray_keys(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        if (model->nodes[i]->replica) /* it was the primary when they were counted */
            continue;
        findings_add_stray_keys(findings, row, model, i, false);
        findings_add_stray_keys(findings, row, model, i, true);
    }
}

/* Its repair opens the slots, after which the keys are counted and moved like any others. It comes
 * first, because the other repairs need to know where keys are. */
static void findings_find_hidden_keys(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        struct format keys;
        if (node->replica || node->hidden_keys == 0 || model_node_is_lost(node))
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s has %s in slots that it doesn't own: clients can't access such keys, and a "
            "restart deletes them",
            finding_node_name(model, i).text, format_keys(&keys, node->hidden_keys));
        finding_set_repair(finding, model, REPAIR_REVEAL_KEYS, i);
        finding_advise(finding,
            "they may be the only copy, as after an interrupted move, or an outdated one, as after "
            "a failover during an atomic migration. To merge them, run %s fix keys-hidden "
            "slots-open --merge all; no key is lost, but deleted keys reappear. To discard them, "
            "wait until no slot is open, and run TRIMSLOTS on %s for the slots that it doesn't own",
            finding_command(model, node).text, finding->name);
        findings_add_wrong_shard(finding, model, i, node->hidden_keys);
    }
}

/* Only the file of the operation shows this, because no node reports an open slot. */
static void findings_find_lost_target(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    const struct model_lost_target *target = &model->lost_target;
    bool is_member = node_id_is_set(&target->node);
    int node = is_member ? model_find_id(model, &target->node) : MODEL_NOBODY;
    if (target->operation == 0 ||
        (node != MODEL_NOBODY &&
            (!model_node_is_lost(model->nodes[node]) || model->nodes[node]->slot_count > 0)))
        return; /* a shard with slots has to be recovered anyway */
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY, "%s",
        open_slots_describe_lost_target(model, target).text);
    finding_advise(finding,
        "copy the files of that node first, and then follow any other advice about it. If it "
        "doesn't return, or rejoins as a replica and deletes its keys, restore them from the "
        "copy with slotctl restore FILE --missing. Otherwise run slotctl check again. To end "
        "this warning and the protection of these keys, run slotctl resume %u --forget",
        target->operation);
}

static void findings_find_uncounted_move(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    if (!model->has_uncounted_move)
        return;
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY,
        "slotctl can't tell yet whether an earlier slot move has lost keys");
    finding->once = true;
    struct finding_text holders = guard_name_protected_nodes(model);
    if (holders.text[0] != '\0') {
        finding_advise(finding,
            "the target of that move has failed, so copy the RDB and append-only files of %s now. "
            "Until they are rewritten, they may contain the last copy of the moved keys. Then "
            "repair the other findings, and run slotctl check again",
            holders.text);
        return;
    }
    finding_advise(finding, "wait for running migrations, repair the other findings, allow CLUSTER "
                            "COUNTKEYSINSLOT, and make sure that slotctl can write to its state "
                            "directory; then run slotctl check again");
}

const struct finding_row findings_of_hidden_keys[] = {
    { "keys-hidden", FINDING_PROBLEM, 0, findings_find_hidden_keys,
        "these keys appear to be missing", FINDING_AT_NODE },
    { NULL },
};

const struct finding_row findings_of_misplaced_keys[] = {
    { "slots-open", FINDING_WARNING, OPEN_MS, findings_find_open, "only some extra redirects (ASK)",
        FINDING_IN_SLOTS },
    { "keys-elsewhere", FINDING_WARNING, STRAY_MS, findings_find_stray_keys,
        "these keys appear to be missing", FINDING_IN_SLOTS },
    { "target-lost", FINDING_WARNING, 0, findings_find_lost_target,
        "any keys that have moved appear to be missing", FINDING_IN_SLOTS },
    { "move-uncounted", FINDING_NOTE, 0, findings_find_uncounted_move,
        "nothing, unless keys were lost", FINDING_IN_SLOTS },
    { NULL },
};
