/* The values of the fields are remembered here, so that only slots whose field changes are
 * locked. */
#include "server/cluster/slot_serving.h"

#include "server/cluster/current_view.h"

/* Both are used by the bus thread, and before it runs by the main thread. */
static struct store *store;
static struct {
    uint8_t serving[SLOT_COUNT]; /* the values of the slots' fields; enum slot_serving */
    struct node_id primary;      /* this node's primary at that time; empty: none */
    bool is_primary;             /* this node was one */
    /* By page: its fields are as in a view with this count (cluster_view.h); UINT64_MAX: not
     * all. */
    uint64_t page_changes[SLOT_PAGES];
} slot_serving_known;

void slot_serving_open(struct store *of)
{
    store = of;
}

static enum slot_serving slot_serving_from_view(const struct cluster_view *view, unsigned slot)
{
    const struct cluster_view_node *me = &view->nodes[view->myself];
    uint16_t owner = view->owner[slot];
    bool migrating = view->migrating_to[slot] != CLUSTER_NO_NODE;
    bool importing = view->importing_from[slot] != CLUSTER_NO_NODE;
    if (me->flags & NODE_PRIMARY && owner == view->myself)
        return migrating ? SLOT_MIGRATING : SLOT_MINE;
    if (me->flags & NODE_PRIMARY)
        return importing ? SLOT_IMPORTING : SLOT_FOREIGN;
    if (owner != CLUSTER_NO_NODE && owner == me->primary)
        return migrating ? SLOT_REPLICA_MIGRATING : SLOT_REPLICA;
    return importing ? SLOT_REPLICA_IMPORTING : SLOT_FOREIGN;
}

bool slot_serving_is_outdated(unsigned slot, enum slot_serving serving)
{
    const struct cluster_view *view = current_view_hold();
    bool outdated = view && serving != slot_serving_from_view(view, slot);
    current_view_release(view);
    return outdated;
}

/* Whether this node serves the slot, as its owner or as the owner's replica. */
static bool slot_serving_is_served(enum slot_serving serving)
{
    return store_slot_is_mine(serving) || store_slot_is_replicated(serving);
}

/* Whether subscribers of the slot's sharded channels have to go to another node: this node no
 * longer serves the slot, or it is a replica and has another primary now. */
static bool slot_serving_has_left(
    enum slot_serving before, enum slot_serving now, bool follows_another)
{
    if (store_slot_is_mine(before))
        return !store_slot_is_mine(now);
    return store_slot_is_replicated(before) &&
           (!slot_serving_is_served(now) || (store_slot_is_replicated(now) && follows_another));
}

static struct node_id slot_serving_primary_of(const struct cluster_view *view)
{
    const struct cluster_view_node *primary = cluster_view_my_primary(view);
    return primary != NULL ? primary->id : (struct node_id){ "" };
}

bool slot_serving_is_same(const struct cluster_view *one, const struct cluster_view *other)
{
    const struct cluster_view_node *me = &one->nodes[one->myself];
    const struct cluster_view_node *myself = &other->nodes[other->myself];
    return one->slots_version == other->slots_version && me->primary == myself->primary &&
           (me->flags & NODE_PRIMARY) == (myself->flags & NODE_PRIMARY);
}

/* Sets the field in all databases at once. False: the slot is held by a long-running lock in one of
 * them. */
static bool slot_serving_set_field(unsigned number, enum slot_serving serving)
{
    if (store_lock_number_unless_long(store, number))
        return false;
    for (unsigned database = 0; database < store_databases(store); database++) {
        struct slot *slot = store_slot(store, database, number);
        slot->serving = (uint8_t)serving;
        /* An import ends a moment later, but keys that clients can read must be counted, too. */
        if (slot->hidden && store_slot_is_mine(serving))
            store_set_hidden(store, slot, false);
    }
    store_unlock_number(store, number);
    return true;
}

/* Sets the fields of one page of slots. False: one was held by a long-running lock. */
static bool slot_serving_set_page(const struct cluster_view *view, unsigned page, bool gained,
    bool follows_another, struct slot_set *left)
{
    bool all = true, complete = true;
    for (unsigned slot = page * SLOT_PAGE; slot < (page + 1) * SLOT_PAGE; slot++) {
        enum slot_serving before = slot_serving_known.serving[slot],
                          now = slot_serving_from_view(view, slot);
        if (now == before && !follows_another)
            continue;
        if (store_slot_is_mine(now) == gained &&
            slot_serving_has_left(before, now, follows_another))
            slot_set_add(left, slot);
        if (now == before)
            continue;
        bool is_due = store_slot_is_mine(now) == gained;
        if (is_due && slot_serving_set_field(slot, now)) {
            slot_serving_known.serving[slot] = (uint8_t)now;
            continue;
        }
        complete = false;
        if (is_due) { /* a long script holds the slot: the bus thread must not wait for it */
            all = false;
            slot_set_remove(left, slot);
        }
    }
    if (!gained)
        slot_serving_known.page_changes[page] = complete ? view->page_changes[page] : UINT64_MAX;
    return all;
}

bool slot_serving_set(const struct cluster_view *view, bool gained, struct slot_set *left)
{
    struct node_id primary = slot_serving_primary_of(view);
    bool is_primary = view->nodes[view->myself].flags & NODE_PRIMARY;
    bool follows_another = !node_id_equal(&primary, &slot_serving_known.primary);
    bool same_role = !follows_another && is_primary == slot_serving_known.is_primary;
    bool all = true;
    for (unsigned page = 0; page < SLOT_PAGES; page++)
        if (!same_role || view->page_changes[page] != slot_serving_known.page_changes[page])
            all = slot_serving_set_page(view, page, gained, follows_another, left) && all;
    if (!gained) {
        slot_serving_known.primary = primary;
        slot_serving_known.is_primary = is_primary;
    }
    return all;
}
