/* Each node is the authority on its own role and epoch, and model->slots has the owners. Nearly all
 * lines of all views are shared, because nodes mostly agree, so each shared line is compared only
 * once. */
#include "console/model/disagreement.h"

#include "common/memory.h"
#include "console/model/format.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

struct disagreements {
    const struct model *model;
    const struct model_view_node **right; /* for each node, a line that describes it correctly */
    struct disagreement *found;
    size_t count, most;
};

struct disagreement_name {
    char text[64];
};

static struct disagreement_name disagreement_name(const struct model *model, int node)
{
    struct disagreement_name name;
    model_node_name(model, node, name.text, sizeof name.text);
    return name;
}

static bool disagreement_is_known(const struct model_node *node)
{
    return node->has_view && node->contact == MODEL_ANSWERED;
}

/* The text follows the name of the node that disagrees. */
__attribute__((format(printf, 4, 5))) static void disagreement_add(
    struct disagreements *all, int from, int about, const char *format, ...)
{
    struct disagreement found = { from, about, "" };
    int len =
        snprintf(found.text, sizeof found.text, "%s ", disagreement_name(all->model, from).text);
    va_list args;
    va_start(args, format);
    vsnprintf(found.text + len, sizeof found.text - (size_t)len, format, args);
    va_end(args);
    if (all->count++ < all->most)
        all->found[all->count - 1] = found;
}

static unsigned disagreement_count_slots(const struct model_view_node *node)
{
    unsigned count = 0;
    for (size_t r = 0; r < node->range_count; r++)
        count += node->ranges[r].last - node->ranges[r].first + 1U;
    return count;
}

/* False: the line gives the node a slot that another node owns. */
static bool disagreement_check_slots(
    struct disagreements *all, int from, int about, const struct model_view_node *node)
{
    struct slot_set wrong = {};
    int owner = MODEL_NOBODY;
    for (size_t r = 0; r < node->range_count; r++) {
        for (unsigned s = node->ranges[r].first; s <= node->ranges[r].last; s++) {
            int right = all->model->slots[s].owner;
            if (right == about || (owner != MODEL_NOBODY && right != owner))
                continue;
            owner = right;
            slot_set_add(&wrong, s);
        }
    }
    if (owner == MODEL_NOBODY)
        return true;
    disagreement_add(all, from, about, "assigns %s to %s instead of %s", format_slots(&wrong).text,
        disagreement_name(all->model, about).text, disagreement_name(all->model, owner).text);
    return false;
}

/* False: the line has a different role or epoch than the node itself reports. */
static bool disagreement_check_role(
    struct disagreements *all, int from, int about, const struct model_view_node *node)
{
    if (!disagreement_is_known(all->model->nodes[about]) || (node->flags & NODE_HANDSHAKE))
        return true;
    const struct model_view_node *own = model_view_own(&all->model->nodes[about]->view);
    struct disagreement_name name = disagreement_name(all->model, about);
    bool replica = own->flags & NODE_REPLICA;
    if (replica != !!(node->flags & NODE_REPLICA))
        disagreement_add(all, from, about, "sees %s as a %s", name.text,
            replica ? "primary, but it is a replica" : "replica, but it is a primary");
    else if (replica && !node_id_equal(&own->primary, &node->primary))
        disagreement_add(all, from, about, "sees %s as a replica of another primary", name.text);
    else if (!replica && own->config_epoch != node->config_epoch)
        disagreement_add(all, from, about, "reports epoch %llu for %s, which has %llu",
            (unsigned long long)node->config_epoch, name.text,
            (unsigned long long)own->config_epoch);
    else
        return true;
    return false;
}

/* Slots that have an owner, but not in this view. */
static void disagreement_check_missing(struct disagreements *all, int from)
{
    const struct model_view *view = &all->model->nodes[from]->view;
    struct slot_set missing = {};
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (all->model->slots[s].owner != MODEL_NOBODY)
            slot_set_add(&missing, s);
    for (size_t i = 0; i < view->line_count; i++)
        for (size_t r = 0; r < view->lines[i].node->range_count; r++)
            for (unsigned s = view->lines[i].node->ranges[r].first;
                s <= view->lines[i].node->ranges[r].last; s++)
                slot_set_remove(&missing, s);
    if (!slot_set_is_empty(&missing))
        disagreement_add(all, from, from, "sees no owner for %s", format_slots(&missing).text);
}

static void disagreement_check_view(struct disagreements *all, int from)
{
    const struct model *model = all->model;
    const struct model_view *view = &model->nodes[from]->view;
    unsigned slots = 0;
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *node = view->lines[i].node;
        int about = model_find_line_node(model, view, i);
        slots += disagreement_count_slots(node);
        if (about == MODEL_NOBODY || all->right[about] == node)
            continue;
        if (disagreement_check_slots(all, from, about, node) &&
            disagreement_check_role(all, from, about, node))
            all->right[about] = node;
    }
    if (slots < model->covered)
        disagreement_check_missing(all, from);
    if (model->nodes[from]->says_epoch < model->epoch)
        disagreement_add(all, from, from, "is at epoch %llu, but the cluster is at %llu",
            (unsigned long long)model->nodes[from]->says_epoch, (unsigned long long)model->epoch);
}

size_t disagreements_find(const struct model *model, struct disagreement *found, size_t most)
{
    struct disagreements all = { .model = model,
        .right = memory_alloc_zeroed(model->node_count + 1, sizeof *all.right),
        .found = found,
        .most = most };
    for (int i = 0; i < (int)model->node_count; i++)
        if (disagreement_is_known(model->nodes[i]) && model->nodes[i]->member)
            disagreement_check_view(&all, i);
    free(all.right);
    return all.count;
}
