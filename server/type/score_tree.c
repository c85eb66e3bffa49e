/* Leaves grow in steps and are split when they are full; inner nodes have a fixed size. A branch of
 * an inner node always has an exact copy of the first member below it: so a search never goes down
 * to the wrong child, and no branch refers to a removed member.
 *
 * When a node is split at either end, it stays full, so members that are added in order are packed
 * tightly. Two neighbours that together fill at most three quarters of a node are merged. */
#include "server/type/score_tree.h"

#include "common/memory.h"
#include <stdlib.h>

enum { LEAF_MAX = 63, INNER_MAX = 31, LEAF_MERGE = 47, INNER_MERGE = 23, LEAF_AHEAD = 4 };

struct score_tree_node {
    _Atomic uint32_t refs;
    uint16_t used;
    uint16_t room; /* capacity of a leaf */
    char data[];   /* struct scored_item or struct score_tree_branch */
};

struct score_tree_branch {
    struct scored_item first; /* the first member below */
    struct score_tree_node *child;
    size_t count; /* members below */
};

static struct scored_item *score_tree_leaf_items(const struct score_tree_node *leaf)
{
    return (struct scored_item *)leaf->data;
}

static struct score_tree_branch *score_tree_branches(const struct score_tree_node *inner)
{
    return (struct score_tree_branch *)inner->data;
}

/* ---- Nodes ---- */

/* Capacities of leaves that fill the allocator's size classes: 256 bytes, 384, 512, 640 ... */
static const uint8_t rooms[] = { 3, 7, 15, 23, 31, 39, 47, 55, LEAF_MAX };

static uint16_t score_tree_leaf_room(unsigned used)
{
    unsigned i = 0;
    while (rooms[i] < used)
        i++;
    return rooms[i];
}

static struct score_tree_node *score_tree_leaf_create(unsigned used)
{
    uint16_t room = score_tree_leaf_room(used);
    struct score_tree_node *leaf = memory_alloc(sizeof(*leaf) + room * sizeof(struct scored_item));
    atomic_init(&leaf->refs, 1);
    leaf->used = (uint16_t)used;
    leaf->room = room;
    return leaf;
}

static struct score_tree_node *score_tree_inner_create(unsigned used)
{
    struct score_tree_node *inner =
        memory_alloc(sizeof(*inner) + INNER_MAX * sizeof(struct score_tree_branch));
    atomic_init(&inner->refs, 1);
    inner->used = (uint16_t)used;
    inner->room = INNER_MAX;
    return inner;
}

static struct score_tree_node *score_tree_leaf_resize(struct score_tree_node *leaf, unsigned used)
{
    uint16_t room = score_tree_leaf_room(used);
    leaf = memory_resize(leaf, sizeof(*leaf) + room * sizeof(struct scored_item));
    leaf->room = room;
    return leaf;
}

static void score_tree_node_hold(struct score_tree_node *node)
{
    refs_add(&node->refs);
}

static void score_tree_node_release(struct score_tree_node *node, unsigned height)
{
    if (!refs_drop(&node->refs))
        return;
    for (unsigned i = 0; height > 0 && i < node->used; i++)
        score_tree_node_release(score_tree_branches(node)[i].child, height - 1);
    free(node);
}

/* Returns the node at *at; if it is shared, *at gets a copy. */
static struct score_tree_node *score_tree_node_own(struct score_tree_node **at, unsigned height)
{
    struct score_tree_node *node = *at;
    if (!refs_are_shared(&node->refs))
        return node;
    struct score_tree_node *mine =
        height > 0 ? score_tree_inner_create(node->used) : score_tree_leaf_create(node->used);
    memcpy(mine->data, node->data,
        node->used * (height > 0 ? sizeof(struct score_tree_branch) : sizeof(struct scored_item)));
    for (unsigned i = 0; height > 0 && i < node->used; i++)
        score_tree_node_hold(score_tree_branches(node)[i].child);
    score_tree_node_release(node, height);
    *at = mine;
    return mine;
}

static size_t score_tree_count_below(const struct score_tree_node *node, unsigned height)
{
    size_t count = height > 0 ? 0 : node->used;
    for (unsigned i = 0; height > 0 && i < node->used; i++)
        count += score_tree_branches(node)[i].count;
    return count;
}

/* Updates the first member and the count of a branch. */
static void score_tree_branch_refresh(struct score_tree_branch *branch, unsigned height)
{
    const struct score_tree_node *child = branch->child;
    branch->first =
        height > 0 ? score_tree_branches(child)[0].first : score_tree_leaf_items(child)[0];
    branch->count = score_tree_count_below(child, height);
}

static struct score_tree_branch score_tree_branch_to(struct score_tree_node *child, unsigned height)
{
    struct score_tree_branch branch = { .child = child };
    score_tree_branch_refresh(&branch, height);
    return branch;
}

/* ---- The order ---- */

static bool score_tree_is_before(
    const struct scored_item *scored, double score, struct bytes member)
{
    if (scored->score != score)
        return scored->score < score;
    return bytes_compare(scored_item_member(scored->item), member) < 0;
}

/* The number of members of a leaf before this one. */
static unsigned score_tree_leaf_place(
    const struct score_tree_node *leaf, double score, struct bytes member)
{
    unsigned low = 0, high = leaf->used;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        if (score_tree_is_before(&score_tree_leaf_items(leaf)[middle], score, member))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The child in which the member is or belongs: the last one that does not begin after it. */
static unsigned score_tree_child_place(
    const struct score_tree_node *inner, double score, struct bytes member)
{
    unsigned low = 1, high = inner->used;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        const struct scored_item *first = &score_tree_branches(inner)[middle].first;
        if (first->score != score ? first->score < score
                                  : bytes_compare(scored_item_member(first->item), member) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low - 1;
}

/* ---- Creating and freeing ---- */

void score_tree_clone(struct score_tree *to, const struct score_tree *from)
{
    *to = *from;
    if (to->root)
        score_tree_node_hold(to->root);
}

void score_tree_free(struct score_tree *tree)
{
    if (tree->root)
        score_tree_node_release(tree->root, tree->height);
    *tree = (struct score_tree){};
}

size_t score_tree_memory(const struct score_tree *tree)
{
    return tree->count * (sizeof(struct scored_item) + 3);
}

/* ---- Insert ---- */

static void score_tree_leaf_put(
    struct score_tree_node **at, unsigned place, const struct scored_item *scored)
{
    struct score_tree_node *leaf = *at;
    if (leaf->used == leaf->room)
        leaf = *at = score_tree_leaf_resize(leaf, leaf->used + 1u);
    struct scored_item *gap = score_tree_leaf_items(leaf) + place;
    memmove(gap + 1, gap, (leaf->used - place) * sizeof(*gap));
    *gap = *scored;
    leaf->used++;
}

/* Returns the new node to the right if the leaf was split, or NULL. */
static struct score_tree_node *score_tree_leaf_insert(
    struct score_tree_node **at, const struct scored_item *scored)
{
    struct score_tree_node *leaf = *at;
    unsigned place = score_tree_leaf_place(leaf, scored->score, scored_item_member(scored->item));
    if (leaf->used < LEAF_MAX) {
        score_tree_leaf_put(at, place, scored);
        return NULL;
    }
    if (place == 0 || place == LEAF_MAX) { /* the full leaf stays full */
        struct score_tree_node *other = score_tree_leaf_create(1);
        score_tree_leaf_items(other)[0] = *scored;
        if (place > 0)
            return other;
        *at = other;
        return leaf;
    }
    enum { LEFT = (LEAF_MAX + 1) / 2 };
    struct score_tree_node *right = score_tree_leaf_create(LEAF_MAX - LEFT);
    memcpy(right->data, score_tree_leaf_items(leaf) + LEFT, (LEAF_MAX - LEFT) * sizeof(*scored));
    leaf->used = LEFT;
    *at = score_tree_leaf_resize(leaf, LEFT + 1);
    if (place <= LEFT)
        score_tree_leaf_put(at, place, scored);
    else
        score_tree_leaf_put(&right, place - LEFT, scored);
    return right;
}

static void score_tree_inner_put(
    struct score_tree_node *inner, unsigned place, const struct score_tree_branch *branch)
{
    struct score_tree_branch *gap = score_tree_branches(inner) + place;
    memmove(gap + 1, gap, (inner->used - place) * sizeof(*gap));
    *gap = *branch;
    inner->used++;
}

static struct score_tree_node *score_tree_inner_insert(
    struct score_tree_node *inner, unsigned place, const struct score_tree_branch *branch)
{
    if (inner->used < INNER_MAX) {
        score_tree_inner_put(inner, place, branch);
        return NULL;
    }
    unsigned left = place == INNER_MAX ? INNER_MAX : (INNER_MAX + 1) / 2;
    struct score_tree_node *right = score_tree_inner_create(INNER_MAX - left);
    memcpy(right->data, score_tree_branches(inner) + left, (INNER_MAX - left) * sizeof(*branch));
    inner->used = (uint16_t)left;
    if (place < left)
        score_tree_inner_put(inner, place, branch);
    else
        score_tree_inner_put(right, place - left, branch);
    return right;
}

static struct score_tree_node *score_tree_insert_below(
    struct score_tree_node **at, unsigned height, const struct scored_item *scored)
{
    struct score_tree_node *node = score_tree_node_own(at, height);
    if (height == 0)
        return score_tree_leaf_insert(at, scored);
    unsigned place = score_tree_child_place(node, scored->score, scored_item_member(scored->item));
    struct score_tree_branch *branch = &score_tree_branches(node)[place];
    struct score_tree_node *more = score_tree_insert_below(&branch->child, height - 1, scored);
    if (!more) {
        branch->count++;
        branch->first = height > 1 ? score_tree_branches(branch->child)[0].first
                                   : score_tree_leaf_items(branch->child)[0];
        return NULL;
    }
    score_tree_branch_refresh(branch, height - 1);
    struct score_tree_branch added = score_tree_branch_to(more, height - 1);
    return score_tree_inner_insert(node, place + 1, &added);
}

void score_tree_insert(struct score_tree *tree, struct scored_item scored)
{
    tree->count++;
    if (!tree->root) {
        tree->root = score_tree_leaf_create(1);
        score_tree_leaf_items(tree->root)[0] = scored;
        return;
    }
    struct score_tree_node *more = score_tree_insert_below(&tree->root, tree->height, &scored);
    if (!more)
        return;
    struct score_tree_node *root = score_tree_inner_create(2);
    score_tree_branches(root)[0] = score_tree_branch_to(tree->root, tree->height);
    score_tree_branches(root)[1] = score_tree_branch_to(more, tree->height);
    tree->root = root;
    if (++tree->height > SCORE_TREE_HEIGHT_MAX)
        abort(); /* impossible: memory would run out long before */
}

/* ---- Remove ---- */

/* Moves all members of the right node to the left one. Their parent must not be shared. */
static void score_tree_merge_nodes(
    struct score_tree_branch *left, struct score_tree_branch *right, unsigned height)
{
    struct score_tree_node *to = score_tree_node_own(&left->child, height),
                           *from = score_tree_node_own(&right->child, height);
    unsigned used = to->used + (unsigned)from->used;
    size_t size = height > 0 ? sizeof(struct score_tree_branch) : sizeof(struct scored_item);
    if (used > to->room)
        to = left->child = score_tree_leaf_resize(to, used);
    memcpy(to->data + to->used * size, from->data, from->used * size);
    to->used = (uint16_t)used;
    left->count += right->count;
    free(from);
}

static void score_tree_drop_branch(struct score_tree_node *inner, unsigned place)
{
    struct score_tree_branch *gap = score_tree_branches(inner) + place;
    inner->used--;
    memmove(gap, gap + 1, (inner->used - place) * sizeof(*gap));
}

/* Merges the child at the place with the next one if both are small. Returns whether it did. */
static bool score_tree_merge_pair(struct score_tree_node *inner, unsigned place, unsigned height)
{
    if (place + 1 >= inner->used)
        return false;
    struct score_tree_branch *pair = &score_tree_branches(inner)[place];
    unsigned used = pair[0].child->used + (unsigned)pair[1].child->used;
    if (used > (height > 0 ? INNER_MERGE : LEAF_MERGE))
        return false;
    score_tree_merge_nodes(&pair[0], &pair[1], height);
    score_tree_drop_branch(inner, place + 1);
    return true;
}

static void score_tree_leaf_remove(struct score_tree_node **at, unsigned place)
{
    struct score_tree_node *leaf = *at;
    struct scored_item *gap = score_tree_leaf_items(leaf) + place;
    leaf->used--;
    memmove(gap, gap + 1, (leaf->used - place) * sizeof(*gap));
    if (leaf->used > 0 &&
        leaf->room > score_tree_leaf_room(leaf->used + 8u < LEAF_MAX ? leaf->used + 8u : LEAF_MAX))
        *at = score_tree_leaf_resize(leaf, leaf->used);
}

/* Whether `other` can replace the member at this place without a move: it has the same score, or
 * belongs between the same two neighbours in this leaf. */
static bool score_tree_fits_place(
    const struct score_tree_node *leaf, unsigned place, const struct scored_item *other)
{
    if (score_tree_leaf_items(leaf)[place].score == other->score)
        return true;
    struct bytes member = scored_item_member(other->item);
    return place > 0 && place + 1u < leaf->used &&
           score_tree_is_before(&score_tree_leaf_items(leaf)[place - 1], other->score, member) &&
           !score_tree_is_before(&score_tree_leaf_items(leaf)[place + 1], other->score, member);
}

/* Removes the member and returns true; or replaces it by `other`, if that can have its place, and
 * returns false. */
static bool score_tree_remove_or_replace(struct score_tree_node **at, unsigned height, double score,
    struct bytes member, const struct scored_item *other)
{
    struct score_tree_node *node = score_tree_node_own(at, height);
    if (height == 0) {
        unsigned place = score_tree_leaf_place(node, score, member);
        bool stays = other && score_tree_fits_place(node, place, other);
        if (stays)
            score_tree_leaf_items(node)[place] = *other;
        else
            score_tree_leaf_remove(at, place);
        return !stays;
    }
    unsigned place = score_tree_child_place(node, score, member);
    struct score_tree_branch *branch = &score_tree_branches(node)[place];
    bool taken = score_tree_remove_or_replace(&branch->child, height - 1, score, member, other);
    branch->count -= taken;
    if (branch->child->used == 0) {
        score_tree_node_release(branch->child, height - 1);
        score_tree_drop_branch(node, place);
        return true;
    }
    branch->first = height > 1 ? score_tree_branches(branch->child)[0].first
                               : score_tree_leaf_items(branch->child)[0];
    if (taken && !score_tree_merge_pair(node, place, height - 1) && place > 0)
        score_tree_merge_pair(node, place - 1, height - 1);
    return taken;
}

static void score_tree_finish_removal(struct score_tree *tree)
{
    tree->count--;
    while (tree->height > 0 && tree->root->used == 1) {
        struct score_tree_node *child =
            score_tree_branches(score_tree_node_own(&tree->root, tree->height))->child;
        free(tree->root);
        tree->root = child;
        tree->height--;
    }
    if (tree->count == 0)
        score_tree_free(tree);
}

void score_tree_remove(struct score_tree *tree, struct scored_item scored)
{
    score_tree_remove_or_replace(
        &tree->root, tree->height, scored.score, scored_item_member(scored.item), NULL);
    score_tree_finish_removal(tree);
}

void score_tree_replace(struct score_tree *tree, struct scored_item old, struct scored_item other)
{
    struct bytes member = scored_item_member(other.item);
    if (!score_tree_remove_or_replace(&tree->root, tree->height, old.score, member, &other))
        return;
    score_tree_finish_removal(tree);
    score_tree_insert(tree, other);
}

/* ---- Ranks ---- */

size_t score_tree_rank(const struct score_tree *tree, double score, struct bytes member)
{
    const struct score_tree_node *node = tree->root;
    size_t rank = 0;
    if (!node)
        return 0;
    for (unsigned height = tree->height; height > 0; height--) {
        unsigned place = score_tree_child_place(node, score, member);
        for (unsigned i = 0; i < place; i++)
            rank += score_tree_branches(node)[i].count;
        node = score_tree_branches(node)[place].child;
    }
    return rank + score_tree_leaf_place(node, score, member);
}

size_t score_tree_search(
    const struct score_tree *tree, score_tree_before_fn *before, const void *arg)
{
    const struct score_tree_node *node = tree->root;
    size_t rank = 0;
    if (!node)
        return 0;
    for (unsigned height = tree->height; height > 0; height--) {
        unsigned low = 1, high = node->used;
        while (low < high) {
            unsigned middle = (low + high) / 2;
            if (before(arg, &score_tree_branches(node)[middle].first))
                low = middle + 1;
            else
                high = middle;
        }
        for (unsigned i = 0; i < low - 1; i++)
            rank += score_tree_branches(node)[i].count;
        node = score_tree_branches(node)[low - 1].child;
    }
    unsigned low = 0, high = node->used;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        if (before(arg, &score_tree_leaf_items(node)[middle]))
            low = middle + 1;
        else
            high = middle;
    }
    return rank + low;
}

/* ---- Walking ---- */

const struct scored_item *score_tree_seek(
    const struct score_tree *tree, size_t rank, struct score_tree_cursor *cursor)
{
    if (rank >= tree->count)
        return NULL;
    const struct score_tree_node *node = tree->root;
    cursor->height = tree->height;
    for (unsigned height = tree->height; height > 0; height--) {
        const struct score_tree_branch *branches = score_tree_branches(node);
        unsigned place = 0;
        while (rank >= branches[place].count)
            rank -= branches[place++].count;
        cursor->path[height] = node;
        cursor->at[height] = (uint8_t)place;
        node = branches[place].child;
    }
    cursor->path[0] = node;
    cursor->at[0] = (uint8_t)rank;
    return &score_tree_leaf_items(node)[rank];
}

/* Moves down from a branch to its first or last leaf. */
static const struct scored_item *score_tree_descend(
    struct score_tree_cursor *cursor, unsigned height, bool last)
{
    while (height > 0) {
        const struct score_tree_node *node =
            score_tree_branches(cursor->path[height])[cursor->at[height]].child;
        height--;
        cursor->path[height] = node;
        cursor->at[height] = (uint8_t)(last ? node->used - 1 : 0);
    }
    return &score_tree_leaf_items(cursor->path[0])[cursor->at[0]];
}

const struct scored_item *score_tree_next(struct score_tree_cursor *cursor)
{
    for (unsigned height = 0; height <= cursor->height; height++) {
        if (cursor->at[height] + 1u < cursor->path[height]->used) {
            cursor->at[height]++;
            const struct scored_item *scored = score_tree_descend(cursor, height, false);
            if (cursor->at[0] + LEAF_AHEAD < cursor->path[0]->used)
                __builtin_prefetch(scored[LEAF_AHEAD].item);
            return scored;
        }
    }
    return NULL;
}

const struct scored_item *score_tree_previous(struct score_tree_cursor *cursor)
{
    for (unsigned height = 0; height <= cursor->height; height++) {
        if (cursor->at[height] > 0) {
            cursor->at[height]--;
            const struct scored_item *scored = score_tree_descend(cursor, height, true);
            if (cursor->at[0] >= LEAF_AHEAD)
                __builtin_prefetch(scored[-LEAF_AHEAD].item);
            return scored;
        }
    }
    return NULL;
}
