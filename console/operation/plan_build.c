/* What the files that make plans share: adding nodes, steps and moves of slots. */
#include "console/operation/plan_build.h"
#include "common/memory.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/model/build.h"
#include "console/model/capacity.h"
#include "console/model/finding.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/key_count.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/model/poll.h"
#include "console/model/spare.h"
#include "console/operation/plan_method.h"
#include "console/operation/plan_risks.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

int plan_add_node(struct plan *plan, const struct model *model, int index)
{
    const struct model_node *from = model->nodes[index];
    int existing = plan_find_node(plan, &from->id);
    if (existing != PLAN_NO_NODE)
        return existing;
    MEMORY_RESERVE(plan->nodes, plan->node_capacity, plan->node_count + 1);
    struct plan_node *node = &plan->nodes[plan->node_count];
    *node =
        (struct plan_node){ .id = from->id, .address = from->address, .primary = !from->replica };
    node->keeps_unclaimed_slots = model_node_keeps_unclaimed_slots(from);
    node->lacks_aof =
        from->figures.aof == MODEL_AOF_OFF || from->figures.aof == MODEL_AOF_INCOMPLETE;
    memcpy(node->run_id, from->run_id, sizeof node->run_id);
    node->announced = model_node_peer_address(from);
    if (from->announced.ip[0] == '\0' && from->has_view) /* it has met no node yet */
        node->announced.bus_port = model_view_own(&from->view)->address.bus_port;
    model_node_name(model, index, node->name, sizeof node->name);
    if (from->shard >= 0)
        snprintf(node->letter, sizeof node->letter, "%s", model->shards[from->shard].letter);
    node->slots_before = node->slots_after = from->slot_count;
    for (unsigned first = 0, last, ranges = 0; slot_set_next_range(&from->slots, &first, &last);
        first = last + 1) {
        node->first_slot = ranges++ == 0 ? first : node->first_slot;
        node->last_slot = last;
    }
    for (size_t i = 0; i < from->view.line_count && !node_id_is_set(&node->acquaintance); i++)
        if (i != from->view.self && !(from->view.lines[i].node->flags & NODE_HANDSHAKE))
            node->acquaintance = from->view.lines[i].node->id;
    for (size_t i = 0, count = 0; i < model->node_count && count < PLAN_REPLICAS_MAX; i++)
        if (model->nodes[i]->replica && node_id_equal(&model->nodes[i]->primary, &from->id))
            node->replicas[count++] = model->nodes[i]->id;
    return (int)plan->node_count++;
}

void plan_add_members(struct plan *plan, const struct model *model, bool primaries)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node_id_is_set(&node->id) && !model_node_is_lost(node) &&
            !(primaries && node->replica) && !model_is_forgotten(model, (int)i))
            plan_add_node(plan, model, (int)i);
    }
}

int plan_primary_of(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    return node->replica ? model_find_id(model, &node->primary) : index;
}

struct plan_step *plan_add_step(struct plan *plan, enum plan_step_kind kind, int node, int peer)
{
    MEMORY_RESERVE(plan->steps, plan->step_capacity, plan->step_count + 1);
    struct plan_step *step = &plan->steps[plan->step_count++];
    *step = (struct plan_step){ .kind = kind, .node = node, .peer = peer, .keys = -1, .bytes = -1 };
    return step;
}

/* CLUSTER REPLICATE comes first: if it is refused, the node must remain electable in its old
 * shard. */
void plan_add_replicate(struct plan *plan, const struct model *model, int node, int peer)
{
    const struct model_node *own = model->nodes[model_find_id(model, &plan->nodes[node].id)];
    bool changes_primary = own->replica && !node_id_equal(&own->primary, &plan->nodes[peer].id);
    plan_add_step(plan, PLAN_REPLICATE, node, peer);
    if (!own->replica && own->figures.libraries > 0)
        plan_note(plan,
            "warning: the function libraries of %s will be replaced with those of %s. To keep "
            "a copy, run FUNCTION DUMP first",
            plan->nodes[node].name, plan->nodes[peer].name);
    if (model_node_is_slotd(own) || own->no_failover ||
        !(changes_primary || setting_number(&own->settings, SETTING_VALIDITY_FACTOR, 0) == 0))
        return;
    if (own->settings.known[SETTING_VALIDITY_FACTOR]) /* CONFIG is available */
        plan_add_step(plan, PLAN_BAR_ELECTION, node, PLAN_NO_NODE);
    else
        plan_note(plan,
            "if %s fails during the copy, %s can take over without its keys%s: make a backup first",
            plan->nodes[peer].name, plan->nodes[node].name,
            changes_primary ? ""
                            : " (only with cluster-replica-validity-factor 0; slotctl can't read "
                              "that setting)");
}

void plan_add_sync(struct plan *plan, int node, int peer)
{
    plan_add_step(plan, PLAN_SYNC, node, peer);
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == PLAN_BAR_ELECTION && plan->steps[i].node == node)
            plan_add_step(plan, PLAN_ALLOW_ELECTION, node, PLAN_NO_NODE);
}

void plan_add_loss(struct plan *plan, const char *sentence)
{
    size_t len = strlen(plan->losses);
    if (strstr(plan->losses, sentence) == NULL)
        snprintf(
            plan->losses + len, sizeof plan->losses - len, "%s%s", len > 0 ? " " : "", sentence);
}

void plan_note(struct plan *plan, const char *format, ...)
{
    char note[sizeof plan->notes / 4];
    size_t len = strlen(plan->notes);
    va_list args;
    va_start(args, format);
    vsnprintf(note, sizeof note, format, args);
    va_end(args);
    if (strstr(plan->notes, note) == NULL)
        snprintf(plan->notes + len, sizeof plan->notes - len, "%s\n", note);
}

void plan_note_needed_replica(struct plan *plan, const struct model *model, int index)
{
    struct finding_text need = spare_describe_need(model, index);
    if (need.text[0] != '\0')
        plan_note(plan, "%s", need.text);
}

bool plan_add_safety_save(struct plan *plan, const struct model *model, int primary)
{
    const struct model_node *node = model->nodes[primary];
    enum model_saving saving = model_node_saving_at_restart(node);
    bool saves_nothing = saving == MODEL_SAVES_NOTHING;
    if (saves_nothing ? model_node_is_cache(node) : saving != MODEL_SAVES_RDB)
        return false;
    if (!guard_check_save(model, primary, NULL)) {
        plan_note(plan,
            "warning: %s takes no snapshot first, because its RDB file may have the last copy of "
            "some keys; see slotctl check",
            finding_node_name(model, primary).text);
        return false;
    }
    int planned = plan_add_node(plan, model, primary);
    plan_add_step(plan, PLAN_SAVE, planned, PLAN_NO_NODE)->is_optional = saves_nothing;
    if (saves_nothing)
        plan_note(plan,
            "%s would lose its keys in a restart, so slotctl first tries BGSAVE on it. Delete "
            "the RDB file afterwards if you don't want it loaded at the next start",
            plan->nodes[planned].name);
    return true;
}

void plan_prepare_for_migration(
    struct plan *plan, const struct model *model, int primary, size_t added)
{
    struct finding_text risk = spare_describe_migration(model, primary, added);
    if (risk.text[0] == '\0')
        return;
    plan_note(plan, "%s", risk.text);
    plan_add_safety_save(plan, model, primary);
}

/* --- empty nodes --- */

/* Another node of its cluster, preferably one that it can reach. */
static const struct model_view_node *plan_build_peer(const struct model_view *view)
{
    enum { LOST = NODE_PFAIL | NODE_FAIL | NODE_NO_ADDRESS };
    const struct model_view_node *peer = NULL;
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *node = view->lines[i].node;
        if (i != view->self && (peer == NULL || (peer->flags & LOST) != 0))
            peer = node;
    }
    return peer;
}

/* CLUSTER RESET isn't advised: it makes a replica delete its keys, and the replica may have the
 * only copy. `remove` refuses that. */
static bool plan_build_refuse_member(
    const struct model *model, const struct model_node *node, struct error *error)
{
    char where[ADDRESS_TEXT_MAX], peer[ADDRESS_TEXT_MAX];
    const struct model_view *view = &node->view;
    address_format(where, &node->address);
    const struct model_view_node *other = plan_build_peer(view);
    if (other->address.port != 0)
        address_format(peer, &other->address);
    else
        snprintf(peer, sizeof peer, "%s", other->id.text);
    return error_set(error,
        "%.100s is already in a cluster with %.100s (%zu nodes). Check what it holds there; if "
        "that cluster doesn't need it: %s remove %.100s",
        where, peer, view->line_count, finding_command(model, node).text, where);
}

/* A cluster that already has both servers isn't made worse, and may need the node to get rid of one. */
static bool plan_build_check_program(const struct model *model, int index, struct error *error)
{
    const char *version = model->nodes[index]->figures.version;
    int rival = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++)
        if (model_version_clashes(version, model_node_last_version(model->nodes[i])))
            rival = i;
    if (rival == MODEL_NOBODY)
        return true;
    const struct model_node *other = model->nodes[rival];
    for (size_t i = 0; i < model->node_count && other->view.line_count > 1; i++)
        if (model->nodes[i]->view.line_count > 1 &&
            model_version_clashes(other->figures.version, model->nodes[i]->figures.version))
            return true;
    return error_set(error,
        "%s runs %s, and %s runs %s. In a cluster with Redis 8 or later, Valkey corrupts its "
        "nodes.conf, and can't be restarted. To change servers, copy the data to a new cluster "
        "with slotctl import --follow",
        finding_node_name(model, index).text, version, finding_node_name(model, rival).text,
        model_node_last_version(other));
}

static bool plan_build_check_empty(
    const struct model *model, const struct address *address, struct error *error)
{
    char where[ADDRESS_TEXT_MAX];
    address_format(where, address);
    int index = model_find_address(model, address);
    if (index == MODEL_NOBODY)
        return error_set(error, "%.100s is listed twice, or under two addresses", where);
    const struct model_node *node = model->nodes[index];
    if (node->trouble[0] != '\0')
        return model_node_fail(node, error);
    if (!node->has_view || node->figures_at == 0)
        return error_set(error, "%.100s answers, but didn't report its state", where);
    if (node->view.line_count > 1)
        return plan_build_refuse_member(model, node, error);
    if (node->figures.keys > 0) {
        struct format keys;
        return error_set(error,
            "%.100s holds %s, and a new node must be empty. Before you delete them, run "
            "SAVE there and copy its RDB file: slotctl restore FILE adds them to a cluster",
            where, format_keys(&keys, node->figures.keys));
    }
    if (model_view_own(&node->view)->range_count > 0) {
        return error_set(error,
            "%.100s already has slots, but no keys. To remove the slots, run CLUSTER FLUSHSLOTS on "
            "it",
            where);
    }
    return plan_build_check_program(model, index, error) &&
           guard_check_address(model, index, error);
}

int plan_add_empty(struct plan *plan, const struct model *model, const struct address *address,
    struct error *error)
{
    size_t before = plan->node_count;
    if (!plan_build_check_empty(model, address, error))
        return PLAN_NO_NODE;
    int index = model_find_address(model, address), added = plan_add_node(plan, model, index);
    if (plan->node_count == before) {
        error_set(error, "%.60s:%u is listed twice", address->ip, address->port);
        return PLAN_NO_NODE;
    }
    struct plan_node *node = &plan->nodes[added];
    node->primary = true;
    node->letter[0] = '\0';
    return added;
}

/* A soft CLUSTER RESET keeps the epochs. They are 0 only on a node that has never met another. */
void plan_add_new_id(struct plan *plan, const struct model *model, int node)
{
    int index = model_find_id(model, &plan->nodes[node].id);
    const struct model_node *own = model->nodes[index];
    if ((own->says_epoch > 0 || own->config_epoch > 0) && own->view.line_count == 1 &&
        own->figures.keys <= 0 && !model_build_is_known_to_others(model, index))
        plan_add_step(plan, PLAN_NEW_ID, node, PLAN_NO_NODE);
}

/* --- moves of slots --- */

/* How many keys of the slot the node has, and how many bytes they are. Before the first count, they
 * are the average of their owner. -1: not known. */
static void plan_build_keys_at(
    const struct model *model, int node, unsigned slot, double *keys, double *bytes)
{
    const struct model_slot *state = &model->slots[slot];
    const struct model_figures *figures =
        state->owner != MODEL_NOBODY ? &model->nodes[state->owner]->figures : NULL;
    double counted = model->slot_keys[slot], measured = (double)model->slot_bytes[slot];
    *keys = *bytes = -1;
    if (figures == NULL || (node != state->owner && node != open_slots_other_end(model, slot)))
        return;
    if (model->slot_keys[slot] == MODEL_KEYS_UNKNOWN) {
        if (model->nodes[state->owner]->figures_at == 0 || figures->keys < 0)
            return;
        counted = (double)figures->keys / model->nodes[state->owner]->slot_count;
    }
    *keys = node == state->owner ? counted : model->open_keys[slot];
    if (*keys == 0)
        *bytes = 0;
    else if (measured > 0 && counted > 0)
        *bytes = measured / counted * *keys;
    else if (figures->keys > 0 && figures->dataset >= 0)
        *bytes = (double)figures->dataset / (double)figures->keys * *keys;
}

/* Sets keys and bytes of the slots that a step moves. An earlier step may bring some of them.
 * Leaves the figures as they are where those of a slot aren't known. */
static void plan_build_set_figures(struct plan *plan, const struct model *model, size_t index)
{
    struct plan_step *step = &plan->steps[index];
    double keys = 0, bytes = 0;
    bool bytes_known = true, is_average = false;
    for (size_t i = 0; i <= index; i++) {
        const struct plan_step *earlier = &plan->steps[i];
        if (earlier->kind != PLAN_MOVE || (i < index && earlier->node != step->peer))
            continue;
        int from = model_find_id(model, &plan->nodes[earlier->peer].id);
        for (unsigned s = 0; s < SLOT_COUNT; s++) {
            double slot_keys, slot_bytes;
            if (!slot_set_has(step->slots, s) || !slot_set_has(earlier->slots, s))
                continue;
            plan_build_keys_at(model, from, s, &slot_keys, &slot_bytes);
            if (slot_keys < 0)
                return;
            keys += slot_keys;
            bytes += slot_bytes;
            bytes_known &= slot_bytes >= 0;
            is_average |= model->slot_keys[s] == MODEL_KEYS_UNKNOWN;
        }
    }
    step->is_average = is_average;
    step->keys = (int64_t)(keys + 0.5);
    step->bytes = bytes_known ? (int64_t)(bytes + 0.5) : -1;
}

struct plan_step *plan_add_move(
    struct plan *plan, const struct model *model, int to, int from, const struct slot_set *slots)
{
    int target = plan_add_node(plan, model, to), source = plan_add_node(plan, model, from);
    struct plan_step *step = plan_add_step(plan, PLAN_MOVE, target, source);
    unsigned count = slot_set_count(slots);
    step->slots = memory_copy(slots, sizeof *slots);
    plan_build_set_figures(plan, model, plan->step_count - 1);
    plan->nodes[target].slots_after += count;
    plan->nodes[source].slots_after -=
        count < plan->nodes[source].slots_after ? count : plan->nodes[source].slots_after;
    return step;
}

/* Estimates the seconds that all moves take. With eight slots moving at once on one machine, a slot
 * without keys takes redis-server 7.0 some 0.3 ms and slotd 2.5 ms. On a slower network each slot
 * also waits for five round trips. */
static int64_t plan_build_estimate_seconds(const struct plan *plan, const struct model *model)
{
    enum { SLOT_US = 1500, KEY_US = 30, ROUND_TRIPS = 5, AT_ONCE = 8 };
    int64_t keys = plan_key_count(plan), sum = keys * KEY_US;
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind != PLAN_MOVE)
            continue;
        int to = model_find_id(model, &plan->nodes[step->node].id);
        int64_t latency = model->nodes[to]->latency_us;
        if (keys < 0 || latency < 0)
            return -1;
        sum += slot_set_count(step->slots) * (SLOT_US + ROUND_TRIPS * latency / AT_ONCE);
    }
    int64_t rate = model->poll != NULL ? client_options(model_poll_client(model))->move_rate : 0;
    return rate > 0 && keys / rate > sum / 1000000 ? keys / rate : sum / 1000000;
}

/* Says where the bytes come from. */
static void plan_build_note_sample(struct plan *plan, const struct model *model)
{
    struct slot_set moved;
    plan_moved_slots(plan, &moved);
    if (plan->by == PLAN_BY_BYTES)
        slot_set_add_range(&moved, 0, SLOT_COUNT - 1);
    if (slot_set_overlaps(&moved, &model->slots_sampled))
        plan_note(plan, "bytes are estimated from a sample of keys");
}

/* Keys that weren't measured count with the average size of their node's keys. */
static int64_t plan_build_step_bytes(const struct plan_step *step, const struct model_figures *from)
{
    if (step->bytes >= 0 || step->keys == 0)
        return step->bytes > 0 ? step->bytes : 0;
    bool known = step->keys > 0 && from->keys > 0 && from->dataset > 0;
    return known ? from->dataset / from->keys * step->keys : 1;
}

bool plan_build_next_move(
    const struct plan *plan, const struct model *model, struct plan_build_move *move)
{
    size_t next = move->step != NULL ? (size_t)(move->step - plan->steps) + 1 : 0;
    while (next < plan->step_count && plan->steps[next].kind != PLAN_MOVE)
        next++;
    if (next == plan->step_count)
        return false;
    move->step = &plan->steps[next];
    move->to = model_find_id(model, &plan->nodes[move->step->node].id);
    move->from = model_find_id(model, &plan->nodes[move->step->peer].id);
    return true;
}

/* What the connections of a move and their buffers need on each of its ends. Redis 7.0 needs the
 * most. */
enum { PLAN_BUILD_MOVE_BYTES = 640 * 1024 };

/* Whether the plan takes keys from this node, and the move itself may make it evict others. */
static bool plan_build_is_full_source(const struct plan *plan, const struct model *model, int node)
{
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);)
        if (move.step->peer == node && move.from != MODEL_NOBODY)
            return capacity_find_room(model->nodes[move.from], PLAN_BUILD_MOVE_BYTES, false) ==
                   CAPACITY_EVICTS;
    return false;
}

/* Whether the target could evict keys if it received all data of its sources. It needs room for the
 * keys, for a request and for its backlog. One that is full already needs no closer look. */
static bool plan_build_may_overfill(const struct plan *plan, const struct model *model, int target)
{
    int64_t bytes = 0;
    bool expiring = false;
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);) {
        if (move.to != target || move.from == MODEL_NOBODY)
            continue;
        bytes += MIN(model->nodes[move.from]->figures.dataset, INT64_MAX / 4 - bytes);
        expiring |= model->nodes[move.from]->figures.expires > 0;
    }
    const struct model_node *node = model->nodes[target];
    return capacity_find_room(node, PLAN_BUILD_MOVE_BYTES, false) == CAPACITY_HAS_ROOM &&
           capacity_find_room(node, 2 * bytes + capacity_backlog_growth(node, bytes), expiring) ==
               CAPACITY_EVICTS;
}

void plan_slots_to_measure(
    const struct plan *plan, const struct model *model, struct slot_set *slots)
{
    plan_moved_slots(plan, slots);
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);)
        if (move.from != MODEL_NOBODY && move.to != MODEL_NOBODY &&
            plan_build_may_overfill(plan, model, move.to))
            slot_set_add_all(slots, &model->nodes[move.from]->slots);
}

/* How many of the source's bytes may be large values that the sample of these slots has missed; 0
 * unless all its slots were measured. The keys of a node take more memory than MEMORY USAGE reports,
 * and so do its connections. */
static int64_t plan_build_count_unexplained(
    const struct model *model, const struct plan_step *step, const struct model_node *from)
{
    enum { OVERHEAD_BYTES = 4 * 1024 * 1024 };
    double rest = (double)from->figures.dataset;
    /* Redis and Valkey also measure only a sample of each key's elements. */
    if (step->keys == 0 ||
        (model_node_is_slotd(from) && !slot_set_overlaps(step->slots, &model->slots_sampled)))
        return 0;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (!slot_set_has(&from->slots, s) || model->slot_keys[s] == 0)
            continue;
        if (model->slot_bytes[s] == MODEL_KEYS_UNKNOWN)
            return 0;
        rest -= 2 * (double)model->slot_bytes[s] + (double)capacity_slot_overhead(from);
    }
    return rest > OVERHEAD_BYTES ? (int64_t)rest : 0;
}

/* The most bytes that one of the measured keys in these slots can have. */
static int64_t plan_build_estimate_largest_key(
    const struct model *model, const struct slot_set *slots)
{
    int64_t largest = 0;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        int64_t keys = model->slot_keys[s];
        if (slot_set_has(slots, s) && keys > 0)
            largest = MAX(largest, model->slot_bytes[s] / keys * MIN(keys, KEY_COUNT_SAMPLE));
    }
    return largest;
}

/* The keys that a node of the plan receives in one step, or in all if `only` is NULL. holder: that
 * node, or one of its replicas. */
static struct capacity_arrival plan_build_find_arrival(const struct plan *plan,
    const struct model *model, int target, const struct plan_step *only,
    const struct model_node *holder)
{
    struct capacity_arrival arrival = { .reserve = PLAN_BUILD_MOVE_BYTES };
    int64_t overhead = capacity_slot_overhead(holder), largest = 0;
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);) {
        if (move.step->node != target || move.from == MODEL_NOBODY ||
            (only != NULL && move.step != only))
            continue;
        const struct model_figures *from = &model->nodes[move.from]->figures;
        bool is_guessed = move.step->is_average ||
                          (model->nodes[move.from]->refuses_samples && move.step->keys > 0);
        bool may_have_all = is_guessed && from->keys > 0 && from->dataset > 0;
        /* Only the whole plan includes this: the figure would grow with each finished step. */
        int64_t unexplained =
            only != NULL ? 0
                         : plan_build_count_unexplained(model, move.step, model->nodes[move.from]);
        arrival.bytes +=
            may_have_all ? from->dataset : plan_build_step_bytes(move.step, from) + unexplained;
        for (unsigned s = 0; !move.step->left_behind && s < SLOT_COUNT; s++)
            if (slot_set_has(move.step->slots, s) && model->slot_keys[s] != 0)
                arrival.bytes += overhead;
        if (!move.step->left_behind)
            largest = MAX(
                largest, plan_build_estimate_largest_key(model, move.step->slots) + unexplained);
        /* The sizes that slotd reports leave out the allocator's rounding, which is up to a
         * quarter. */
        if (model_node_is_slotd(model->nodes[move.from]) && move.step->bytes > 0)
            arrival.reserve += move.step->bytes / 4;
        arrival.keys += move.step->keys > 0 ? move.step->keys : 0;
        arrival.expiring |= from->expires > 0;
        arrival.is_upper_bound |= may_have_all || unexplained > 0;
    }
    /* A target holds the request and its value at the same time. */
    arrival.reserve += largest;
    int64_t extra = arrival.keys * CAPACITY_KEY_OVERHEAD;
    arrival.reserve += extra + capacity_backlog_growth(holder, arrival.bytes + extra);
    if (arrival.is_upper_bound)
        arrival.keys = 0;
    return arrival;
}

/* What the node does with these keys. Sets `why` unless it has room. */
static enum capacity_room plan_build_find_room(const struct plan *plan, const struct model *model,
    int target, const struct plan_step *only, struct error *why)
{
    int index = model_find_id(model, &plan->nodes[target].id);
    if (index == MODEL_NOBODY)
        return CAPACITY_HAS_ROOM;
    return capacity_check_arrival(model->nodes[index], plan->nodes[target].name,
        plan_build_find_arrival(plan, model, target, only, model->nodes[index]), why);
}

/* By how many bytes the keys exceed the room of a target, which must be in the model; at least 1. */
static int64_t plan_build_count_excess(
    const struct plan *plan, const struct model *model, int target)
{
    const struct model_node *node = model->nodes[model_find_id(model, &plan->nodes[target].id)];
    struct capacity_arrival arrival = plan_build_find_arrival(plan, model, target, NULL, node);
    return MAX(finding_counted_memory(node) + arrival.bytes + PLAN_BUILD_MOVE_BYTES -
                   node->figures.memory_max,
        1);
}

/* A replica ignores its maxmemory until it is promoted. */
static void plan_build_note_small_replicas(struct plan *plan, const struct model *model, int target)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node->replica || !node_id_equal(&node->primary, &plan->nodes[target].id))
            continue;
        struct capacity_arrival arrival = plan_build_find_arrival(plan, model, target, NULL, node);
        if (arrival.bytes > 0 &&
            capacity_find_room(node, arrival.bytes, arrival.expiring) == CAPACITY_EVICTS)
            plan_note(plan,
                "warning: the keys may exceed the maxmemory of replica %s, which would then evict "
                "keys%s. Raise its limit first",
                finding_node_name(model, i).text,
                model_node_ignores_maxmemory(node) ? " after a failover" : "");
    }
}

bool plan_build_evicts_at(const struct plan *plan, const struct model *model, int target)
{
    return plan_build_find_room(plan, model, target, NULL, NULL) == CAPACITY_EVICTS;
}

bool plan_would_evict(const struct plan *plan, const struct model *model, struct error *why)
{
    for (int n = 0; n < (int)plan->node_count; n++)
        if (plan_build_find_room(plan, model, n, NULL, why) == CAPACITY_EVICTS)
            return true;
    return false;
}

bool plan_step_would_evict(const struct plan *plan, const struct plan_step *step,
    const struct model *model, struct error *why)
{
    return plan_build_find_room(plan, model, step->node, step, why) == CAPACITY_EVICTS;
}

void plan_note_memory(struct plan *plan, const struct model *model)
{
    struct error why;
    const char *later = plan->notes + plan->memory_notes.end; /* an earlier estimate is removed */
    memmove(plan->notes + plan->memory_notes.start, later, strlen(later) + 1);
    plan->memory_notes.start = strlen(plan->notes);
    for (int n = 0; n < (int)plan->node_count; n++) {
        enum capacity_room room = plan_build_find_room(plan, model, n, NULL, &why);
        plan->nodes[n].evicted_bytes =
            room == CAPACITY_EVICTS ? plan_build_count_excess(plan, model, n) : 0;
        if (room != CAPACITY_HAS_ROOM)
            plan_note(plan, "%s", why.text);
        else if (plan_build_is_full_source(plan, model, n))
            plan_note(plan,
                "%s is close to its maxmemory, and may evict some keys, because the move needs "
                "memory there, too",
                plan->nodes[n].name);
        if (room == CAPACITY_HAS_ROOM)
            plan_build_note_small_replicas(plan, model, n);
    }
    plan->memory_notes.end = strlen(plan->notes);
}

static void plan_build_update_figures(struct plan *plan, const struct model *model)
{
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == PLAN_MOVE)
            plan_build_set_figures(plan, model, i);
    plan->seconds = plan_build_estimate_seconds(plan, model);
    plan_method_describe(plan, model);
    plan_build_note_sample(plan, model);
    plan_note_memory(plan, model);
    plan_risks_note_formats(plan, model);
}

bool plan_update_figures(struct plan *plan, const struct model *model)
{
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);)
        if (move.from == MODEL_NOBODY || move.to == MODEL_NOBODY)
            return false;
    bool is_average = false;
    plan_build_update_figures(plan, model);
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);)
        is_average |= move.step->is_average && model->nodes[move.from]->figures.keys > 0;
    if (is_average)
        plan_note(plan,
            "keys and bytes are averages: the nodes didn't report the number of keys per slot");
    return true;
}

/* shown: the evicted_bytes of the node when the plan was confirmed. */
static bool plan_build_check_growth(
    const struct plan *plan, const struct model *model, int node, int64_t shown, struct error *why)
{
    enum { TOLERATED_BYTES = 1024 * 1024 };
    if (plan->nodes[node].evicted_bytes <= (shown > 0 ? 2 * shown + TOLERATED_BYTES : 0))
        return true;
    plan_build_find_room(plan, model, node, NULL, why);
    if (shown > 0)
        error_prefix(why, "the loss would be far greater than the plan said");
    return false;
}

bool plan_remeasure(struct plan *plan, const struct model *model, struct error *why)
{
    struct plan shown;
    plan_copy(&shown, plan);
    bool ok = plan_update_figures(plan, model) ||
              error_set(why, "a node in the plan has left the cluster");
    for (int n = 0; n < (int)plan->node_count; n++) {
        ok = ok && plan_build_check_growth(plan, model, n, shown.nodes[n].evicted_bytes, why);
        plan->nodes[n].evicted_bytes = shown.nodes[n].evicted_bytes;
    }
    plan_free(&shown);
    return ok;
}

void plan_finish_moves(struct plan *plan, const struct model *model)
{
    plan_add_members(plan, model, true);
    plan_build_update_figures(plan, model);
    plan_method_note_risks(plan, model);
}
