/* Every usable view claims slots for their owners. As between the nodes themselves, the claim with
 * the highest config epoch wins. Between equal epochs, a node's claim for itself wins. If the
 * winner says that it doesn't have the slot, the others are wrong about it, and the owner is the
 * node that claims the slot for itself. A slot is disputed if a usable view names a different
 * owner. */
#include "console/model/slots.h"

#include "common/memory.h"
#include "console/model/open_slots.h"
#include <stdlib.h>

/* The claim that has won a slot so far. */
struct claim {
    uint64_t epoch;
    bool self; /* by the owner itself */
};

/* Whether the previous view has the same content in this line. With 200 nodes, that is true of
 * nearly all lines. */
static bool slots_is_said_again(
    const struct model_view *view, const struct model_view *before, size_t line)
{
    return before != NULL && line < before->line_count &&
           before->lines[line].node == view->lines[line].node;
}

static void slots_apply_claim(struct model *model, const struct model_view_node *node, int owner,
    bool self, struct claim *claims)
{
    struct claim claim = { node->config_epoch, self };
    for (size_t i = 0; i < node->range_count; i++) {
        for (unsigned s = node->ranges[i].first; s <= node->ranges[i].last; s++) {
            struct model_slot *slot = &model->slots[s];
            if (slot->owner == MODEL_NOBODY || claim.epoch > claims[s].epoch ||
                (claim.epoch == claims[s].epoch && claim.self && !claims[s].self)) {
                slot->owner = (int16_t)owner;
                claims[s] = claim;
            }
        }
    }
}

/* Whether the viewer has received a pong from the line's node since it started. Redis and Valkey
 * also set pong_received when they load nodes.conf, hence the slack. */
static bool slots_has_heard(const struct model_node *node, const struct model_view_line *line)
{
    enum { SLACK_S = 2 };
    const struct model_figures *own = &node->figures;
    return finding_has_figures(node) && own->clock_us > 0 &&
           line->pong_received / 1000 > own->clock_us / 1000000 - own->uptime + SLACK_S;
}

/* Whether slotctl has last seen the node with this line's epoch and number of slots. */
static bool slots_was_seen_as(const struct model_node *node, const struct model_view_node *line)
{
    unsigned count = 0;
    for (size_t i = 0; i < line->range_count; i++)
        count += line->ranges[i].last - line->ranges[i].first + 1u;
    return node->last_seen.config_epoch == line->config_epoch && node->last_seen.slots == count;
}

/* A replica that restarts while its primary is down can learn that primary's latest epoch from a
 * third node, but keeps listing slots that the primary has given away. Returns the replica's line
 * about its primary if a more reliable view differs at the same epoch; otherwise NULL. A view is more
 * reliable if its node has been in contact with the primary, or if it matches slotctl's state. */
static const struct model_view_node *slots_find_stale_line(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    if (!node->replica || !finding_has_figures(node) || node->figures.link_up ||
        node->figures.link_down_for >= 0)
        return NULL;
    int primary = model_find_id(model, &node->primary);
    const struct model_view_line *own =
        primary != MODEL_NOBODY ? model_find_line(model, index, primary) : NULL;
    if (own == NULL || !model_node_is_lost(model->nodes[primary]) || slots_has_heard(node, own))
        return NULL;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_view_line *its = i != index ? model_find_line(model, i, primary) : NULL;
        if (its != NULL && its->node != own->node && its->node->range_count > 0 &&
            its->node->config_epoch == own->node->config_epoch &&
            (slots_has_heard(model->nodes[i], its) ||
                slots_was_seen_as(model->nodes[primary], its->node)))
            return own->node;
    }
    return NULL;
}

static void slots_apply_claims(
    struct model *model, int viewer, const struct model_view *before, struct claim *claims)
{
    const struct model_view *view = &model->nodes[viewer]->view;
    const struct model_view_node *stale = slots_find_stale_line(model, viewer);
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *node = view->lines[i].node;
        if (node->range_count == 0 || (node->flags & NODE_HANDSHAKE) || node == stale ||
            (i != view->self && slots_is_said_again(view, before, i)))
            continue;
        int owner = model_find_line_node(model, view, i);
        if (owner != MODEL_NOBODY)
            slots_apply_claim(model, node, owner, i == view->self, claims);
    }
}

static void slots_mark_disputed(
    struct model *model, const struct model_view *view, const struct model_view *before)
{
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *node = view->lines[i].node;
        if (node->range_count == 0 || slots_is_said_again(view, before, i))
            continue;
        int owner =
            node->flags & NODE_HANDSHAKE ? MODEL_NOBODY : model_find_line_node(model, view, i);
        for (size_t r = 0; r < node->range_count; r++)
            for (unsigned s = node->ranges[r].first; s <= node->ranges[r].last; s++)
                model->slots[s].disputed |= owner != model->slots[s].owner;
    }
}

/* For each slot the node that claims it for itself, with the highest epoch; MODEL_NOBODY: none
 * does. The caller frees them. */
static int *slots_find_claimers(const struct model *model, const bool *usable)
{
    int *claimers = memory_alloc(SLOT_COUNT * sizeof *claimers);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        claimers[s] = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_view_node *own =
            usable[i] ? model_view_own(&model->nodes[i]->view) : NULL;
        for (size_t r = 0; own != NULL && r < own->range_count; r++)
            for (unsigned s = own->ranges[r].first; s <= own->ranges[r].last; s++)
                if (claimers[s] == MODEL_NOBODY ||
                    model->nodes[i]->config_epoch > model->nodes[claimers[s]]->config_epoch)
                    claimers[s] = i;
    }
    return claimers;
}

/* Finds slots that other nodes attribute to a node that doesn't claim them. */
static void slots_correct_denied(struct model *model, const bool *usable)
{
    int *claimers = NULL;
    struct slot_set confirmed = {};
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_view_node *own =
            usable[i] ? model_view_own(&model->nodes[i]->view) : NULL;
        for (size_t r = 0; own != NULL && r < own->range_count; r++)
            for (unsigned s = own->ranges[r].first; s <= own->ranges[r].last; s++)
                if (model->slots[s].owner == i)
                    slot_set_add(&confirmed, s);
    }
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        struct model_slot *slot = &model->slots[s];
        if (slot->owner == MODEL_NOBODY || !usable[slot->owner] || slot_set_has(&confirmed, s))
            continue;
        if (claimers == NULL)
            claimers = slots_find_claimers(model, usable);
        slot->denied = claimers[s] == MODEL_NOBODY;
        slot->owner = (int16_t)(slot->denied ? slot->owner : claimers[s]);
    }
    free(claimers);
}

/* Finds nodes that claim slots of others for themselves. */
static void slots_find_second_owners(struct model *model, const bool *usable)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_view_node *own =
            usable[i] ? model_view_own(&model->nodes[i]->view) : NULL;
        for (size_t r = 0; own != NULL && r < own->range_count; r++)
            for (unsigned s = own->ranges[r].first; s <= own->ranges[r].last; s++)
                if (model->slots[s].owner != i)
                    model->slots[s].second_owner = (int16_t)i;
    }
}

/* Keys aren't strays any more when their node owns the slot. Otherwise, when the slot moves on,
 * they would seem to have been left behind. */
static void slots_forget_strays(const struct model *model)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        size_t kept = 0;
        for (size_t k = 0; k < node->stray_count; k++) {
            const struct model_slot *slot = &model->slots[node->strays[k].slot];
            if (slot->owner == i && !slot->denied)
                slot_set_remove(&node->counted, node->strays[k].slot);
            else
                node->strays[kept++] = node->strays[k];
        }
        node->stray_count = kept;
    }
}

/* In Valkey, replicas report their primary's moves as if they were their own. */
static void slots_apply_moves(struct model *model, int node, const struct model_view *view)
{
    if (model_view_own(view)->flags & NODE_REPLICA)
        return;
    for (size_t i = 0; i < view->move_count; i++) {
        const struct topology_move *move = &view->moves[i];
        struct model_slot *slot = &model->slots[move->slot];
        int peer = model_find_id(model, &move->peer);
        if (move->importing) {
            slot->importing_at = (int16_t)node;
            if (slot->source == MODEL_NOBODY)
                slot->source = (int16_t)peer;
        } else {
            slot->migrating_to = (int16_t)peer;
            slot->source = (int16_t)node;
        }
    }
}

void model_slots_find_owners(struct model *model, int64_t now, int64_t fresh_ms)
{
    static const struct model_slot empty = { MODEL_NOBODY, MODEL_NOBODY, MODEL_NOBODY, MODEL_NOBODY,
        MODEL_NOBODY, false, false, false };
    struct claim *claims = memory_alloc_zeroed(SLOT_COUNT, sizeof *claims);
    bool *usable = memory_alloc_zeroed(model->node_count + 1, sizeof *usable);
    const struct model_view *before = NULL;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        model->slots[s] = empty;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_view *view = &model->nodes[i]->view;
        usable[i] = model_node_is_usable(model->nodes[i], now, fresh_ms);
        if (usable[i]) {
            slots_apply_claims(model, i, before, claims);
            slots_apply_moves(model, (int)i, view);
            before = view;
        }
    }
    slots_correct_denied(model, usable);
    slots_find_second_owners(model, usable);
    slots_forget_strays(model);
    before = NULL;
    for (size_t i = 0; i < model->node_count; i++) {
        if (usable[i]) {
            slots_mark_disputed(model, &model->nodes[i]->view, before);
            before = &model->nodes[i]->view;
        }
    }
    free(usable);
    free(claims);
}

/* Counts the consecutive slots from `first` on that have the same owner. Returns the next slot. */
static unsigned slots_count_range(struct model *model, unsigned first)
{
    int index = model->slots[first].owner;
    bool served = index != MODEL_NOBODY && model_node_is_serving(model->nodes[index]);
    unsigned end = first, disputed = 0, open = 0;
    for (; end < SLOT_COUNT && model->slots[end].owner == index; end++) {
        model->slots[end].served = served;
        disputed += model->slots[end].disputed;
        open += open_slots_named_target(&model->slots[end]) != MODEL_NOBODY;
    }
    model->disputed += disputed;
    model->open += open;
    if (index != MODEL_NOBODY) {
        slot_set_add_range(&model->nodes[index]->slots, first, end - 1);
        model->nodes[index]->slot_count += end - first;
        model->covered += end - first;
        model->served += served ? end - first : 0;
    }
    return end;
}

void model_slots_count(struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        memset(&model->nodes[i]->slots, 0, sizeof model->nodes[i]->slots);
        model->nodes[i]->slot_count = 0;
    }
    model->covered = model->served = model->disputed = model->open = 0;
    for (unsigned first = 0; first < SLOT_COUNT;)
        first = slots_count_range(model, first);
}

bool model_slots_are_known(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->has_view)
            return true;
    return false;
}
