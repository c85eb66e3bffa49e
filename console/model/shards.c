/* A shard must stay the same shard after a failover. So for each shard that was ever seen, the
 * console remembers which nodes were in it, and which of them was its primary.
 *
 * Each merge matches the current primaries with these known shards. After a failover two of them
 * match one shard: the primary that failed and the replica that took over. The one that has slots
 * becomes the shard's primary, and the other stays a member. */
#include "console/model/shards.h"

#include "common/memory.h"
#include "console/model/format.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct known_shard {
    unsigned number;                /* never reused once this shard has had slots */
    struct model_saved_shard saved; /* see model_shards_restore */
    struct node_id primary;         /* at the last merge; empty: none yet */
    struct node_id absent;          /* its saved primary, if the first merge didn't know that */
    struct node_id *members;        /* owned; all nodes at the last merge, the primary first */
    size_t member_count, member_capacity;
    bool had_slots;
    int primary_index; /* at this merge; or MODEL_NOBODY */
    struct model_history ops_history;
};

/* A lost node, and another one of its shard. */
struct lost_member {
    struct node_id lost, other;
};

struct gossiped_offset {
    struct node_id node;
    int64_t offset;
};

enum { DISSOLVED_KEPT = 64 };

/* A shard that has no nodes any more, and its last primary. */
struct dissolved_shard {
    unsigned number;
    struct node_id primary; /* empty: the entry isn't used */
};

struct model_known_shards {
    struct known_shard *items; /* owned; sorted by number */
    size_t count, capacity;
    struct lost_member *lost; /* owned */
    size_t lost_count, lost_capacity;
    struct gossiped_offset *offsets; /* owned */
    size_t offset_count, offset_capacity;
    unsigned used;                      /* see model_shards_used */
    struct model_shard_number *offered; /* owned; see model_shards_offer; NULL: none */
    size_t offered_count;
    unsigned offered_used;
    bool restored; /* the items are those of model_shards_restore, of any cluster */
    bool copied;   /* from the model of another moment */
    struct dissolved_shard dissolved[DISSOLVED_KEPT]; /* the last ones, as a ring */
    size_t dissolved_total;
};

void model_shards_free(struct model_known_shards *known)
{
    if (known == NULL)
        return;
    for (size_t i = 0; i < known->count; i++)
        free(known->items[i].members);
    free(known->items);
    free(known->lost);
    free(known->offsets);
    free(known->offered);
    free(known);
}

static struct model_known_shards *shards_of(struct model *model)
{
    if (model->known_shards == NULL)
        model->known_shards = memory_alloc_zeroed(1, sizeof *model->known_shards);
    return model->known_shards;
}

void model_shards_add_lost(struct model *model, struct bytes lines)
{
    enum { LINE = 2 * (NODE_ID_LEN + 1) };
    struct model_known_shards *known = shards_of(model);
    for (; lines.len >= LINE; lines = (struct bytes){ lines.data + LINE, lines.len - LINE }) {
        struct lost_member member;
        if (!node_id_parse((struct bytes){ lines.data, NODE_ID_LEN }, &member.lost) ||
            !node_id_parse(
                (struct bytes){ lines.data + NODE_ID_LEN + 1, NODE_ID_LEN }, &member.other))
            return;
        MEMORY_RESERVE(known->lost, known->lost_capacity, known->lost_count + 1);
        known->lost[known->lost_count++] = member;
    }
}

void model_shards_add_offset(struct model *model, const struct node_id *id, int64_t offset)
{
    struct model_known_shards *known = shards_of(model);
    if (offset <= model_shards_offset(model, id))
        return;
    MEMORY_RESERVE(known->offsets, known->offset_capacity, known->offset_count + 1);
    known->offsets[known->offset_count++] = (struct gossiped_offset){ *id, offset };
}

int64_t model_shards_offset(const struct model *model, const struct node_id *id)
{
    const struct model_known_shards *known = model->known_shards;
    for (size_t i = known != NULL ? known->offset_count : 0; i-- > 0;)
        if (node_id_equal(&known->offsets[i].node, id))
            return known->offsets[i].offset;
    return 0;
}

/* The primary that has taken over from a lost one, or MODEL_NOBODY. */
static int shards_find_successor(const struct model *model, const struct model_node *node)
{
    const struct model_known_shards *known = model->known_shards;
    if (node->replica || node->slot_count > 0 || !model_node_is_lost(node))
        return MODEL_NOBODY;
    for (size_t i = 0; i < known->lost_count; i++) {
        if (!node_id_equal(&known->lost[i].lost, &node->id))
            continue;
        int other = model_find_id(model, &known->lost[i].other);
        return other != MODEL_NOBODY && model->nodes[other]->replica
                   ? model_find_id(model, &model->nodes[other]->primary)
                   : other;
    }
    return MODEL_NOBODY;
}

static struct known_shard *shards_find_member(
    struct model_known_shards *known, const struct node_id *id)
{
    for (size_t i = 0; i < known->count; i++) {
        for (size_t m = 0; m < known->items[i].member_count; m++)
            if (node_id_equal(&known->items[i].members[m], id))
                return &known->items[i];
    }
    return NULL;
}

static bool shards_has_slots(const struct model *model, const struct known_shard *shard)
{
    for (size_t m = 0; m < shard->member_count; m++) {
        int member = model_find_id(model, &shard->members[m]);
        if (member != MODEL_NOBODY && model->nodes[member]->slot_count > 0)
            return true;
    }
    return false;
}

/* Empty if it isn't known. */
static const struct node_id *shards_last_primary(const struct known_shard *shard)
{
    return node_id_is_set(&shard->primary) ? &shard->primary : &shard->absent;
}

/* The shard of a primary. A new node starts with a shard of its own. If it took over from another
 * node before it was seen as a replica, it is in that node's shard. */
static struct known_shard *shards_find_own(
    const struct model *model, struct model_known_shards *known, const struct model_node *node)
{
    struct known_shard *own = shards_find_member(known, &node->id);
    if (node->slot_count == 0 || (own != NULL && own->had_slots))
        return own;
    for (size_t i = 0; i < known->count; i++) {
        int old = model_find_id(model, &known->items[i].primary);
        if (node_id_equal(shards_last_primary(&known->items[i]), &node->id) &&
            !shards_has_slots(model, &known->items[i]))
            return &known->items[i]; /* the cluster had forgotten it, but not its replicas */
        if (old != MODEL_NOBODY && model->nodes[old]->replica &&
            node_id_equal(&model->nodes[old]->primary, &node->id))
            return &known->items[i];
        if (old != MODEL_NOBODY && model->nodes[old]->address.port == 0 &&
            !shards_has_slots(model, &known->items[i]))
            return &known->items[i]; /* it is that primary, without its nodes.conf */
    }
    return own;
}

/* A new node is a primary without slots until it becomes a replica. Only some consoles see that, so
 * the number that it had meanwhile is reused. */
static struct known_shard *shards_add(struct model_known_shards *known)
{
    unsigned next = known->count > 0 ? known->items[known->count - 1].number + 1 : 0;
    MEMORY_RESERVE(known->items, known->capacity, known->count + 1);
    struct known_shard *shard = &known->items[known->count++];
    *shard = (struct known_shard){ .number = next > known->used ? next : known->used,
        .primary_index = MODEL_NOBODY };
    return shard;
}

static int shards_compare_numbers(const void *a, const void *b)
{
    const struct known_shard *one = a, *other = b;
    return (one->number > other->number) - (one->number < other->number);
}

/* Whether the node with this ID is the primary, or a replica of it. */
static bool shards_leads(const struct model *model, int primary, const struct node_id *id)
{
    int node = model_find_id(model, id);
    return node == primary ||
           (node != MODEL_NOBODY && model->nodes[node]->replica &&
               node_id_equal(&model->nodes[node]->primary, &model->nodes[primary]->id));
}

static bool shards_has_number(const struct model_known_shards *known, unsigned number)
{
    for (size_t i = 0; i < known->count; i++)
        if (known->items[i].number == number)
            return true;
    return false;
}

/* Gives a primary the letter that its shard had before it was dissolved: a primary of the past, or
 * one that the cluster had forgotten and that still has slots. Returns false if there is none. */
static bool shards_add_dissolved(
    const struct model *model, struct model_known_shards *known, int primary)
{
    for (size_t i = 0; i < DISSOLVED_KEPT; i++) {
        struct dissolved_shard *old = &known->dissolved[i];
        bool returns = known->copied ? shards_leads(model, primary, &old->primary)
                                     : model->nodes[primary]->slot_count > 0 &&
                                           node_id_equal(&model->nodes[primary]->id, &old->primary);
        if (!node_id_is_set(&old->primary) || !returns || shards_has_number(known, old->number))
            continue;
        MEMORY_RESERVE(known->items, known->capacity, known->count + 1);
        known->items[known->count++] =
            (struct known_shard){ .number = old->number, .primary_index = primary };
        qsort(known->items, known->count, sizeof *known->items, shards_compare_numbers);
        *old = (struct dissolved_shard){};
        return true;
    }
    return false;
}

/* Given two primaries that are members of the shard, whether a rather than b is the shard's
 * primary. */
static bool shards_is_better_primary(
    const struct model *model, const struct known_shard *shard, int a, int b)
{
    const struct model_node *one = model->nodes[a], *other = model->nodes[b];
    if ((one->slot_count > 0) != (other->slot_count > 0))
        return one->slot_count > 0;
    if ((one->health == MODEL_FAILED) != (other->health == MODEL_FAILED))
        return other->health == MODEL_FAILED;
    if (node_id_is_set(&shard->primary) || shard->member_count == 0)
        return node_id_equal(&one->id, &shard->primary);
    /* The members are from another moment. The letter follows their primary. */
    return shards_leads(model, a, &shard->members[0]);
}

static int shards_lowest_slot(const struct model_node *node)
{
    unsigned first = 0, last;
    return slot_set_next_range(&node->slots, &first, &last) ? (int)first : SLOT_COUNT;
}

static bool shards_is_member(const struct model *model, int index, int primary)
{
    const struct model_node *node = model->nodes[index];
    return index == primary ||
           (node->replica && node_id_equal(&node->primary, &model->nodes[primary]->id)) ||
           shards_find_successor(model, node) == primary;
}

/* The first of the shard's nodes. Nodes are sorted by address. */
static int shards_first_node(const struct model *model, int primary)
{
    int first = 0;
    while (!shards_is_member(model, first, primary))
        first++;
    return first;
}

/* Where most of its slots are: the start of the range that has more than half of them. Shards with
 * scattered slots come after the others, as they usually joined later; then those without any. */
static int shards_place(const struct model_node *primary)
{
    unsigned first = 0, last;
    for (; slot_set_next_range(&primary->slots, &first, &last); first = last + 1)
        if (2 * (last - first + 1) > primary->slot_count)
            return (int)first;
    return SLOT_COUNT + shards_lowest_slot(primary);
}

static int shards_compare(const void *a, const void *b, void *context)
{
    const struct model *model = context;
    int one = *(const int *)a, other = *(const int *)b;
    int order = shards_place(model->nodes[one]) - shards_place(model->nodes[other]);
    return order != 0 ? order : shards_first_node(model, one) - shards_first_node(model, other);
}

/* Makes a new shard for each of these primaries, in the order of their slots. That stays the same
 * when nodes leave, join or change roles, and when some slots move, so consoles on other machines
 * assign the same letters. */
static void shards_add_new(
    struct model *model, struct model_known_shards *known, int *unplaced, size_t count)
{
    qsort_r(unplaced, count, sizeof *unplaced, shards_compare, model);
    for (size_t i = 0; i < count; i++)
        if (!shards_add_dissolved(model, known, unplaced[i]))
            shards_add(known)->primary_index = unplaced[i];
}

static void shards_find_primaries(struct model *model, struct model_known_shards *known)
{
    int *unplaced = memory_alloc((2 * model->node_count + 1) * sizeof *unplaced);
    size_t count = 0;
    for (size_t i = 0; i < known->count; i++)
        known->items[i].primary_index = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica || !node_id_is_set(&node->id))
            continue;
        struct known_shard *shard = shards_find_own(model, known, node);
        bool lost = model_node_is_lost(node);
        if (shard == NULL) {
            /* A primary without slots gets a shard only while it answers. */
            unplaced[count] = i;
            count += node->slot_count > 0 || (node->heard_at != 0 && !lost);
            continue;
        }
        int other = i;
        if (shard->primary_index == MODEL_NOBODY ||
            shards_is_better_primary(model, shard, i, shard->primary_index)) {
            other = shard->primary_index;
            shard->primary_index = i;
        }
        if (other != MODEL_NOBODY && model->nodes[other]->slot_count > 0)
            unplaced[count++] = other;
    }
    shards_add_new(model, known, unplaced, count);
    free(unplaced);
}

static void shards_log_failover(
    struct model *model, const struct known_shard *shard, int64_t now, int64_t wall)
{
    int old = model_find_id(model, &shard->primary);
    const struct model_node *head = model->nodes[shard->primary_index];
    char old_name[64] = "its primary", name[64], after[40] = "";
    struct format duration;
    if (old != MODEL_NOBODY) {
        model_node_name(model, old, old_name, sizeof old_name);
        if (model->nodes[old]->lost_at != 0) {
            snprintf(after, sizeof after, " after %s",
                format_duration(&duration, now - model->nodes[old]->lost_at));
        }
    }
    model_log_add(&model->log, wall, MODEL_EVENT_FAILOVER, MODEL_NEUTRAL,
        "%s took over from %s (epoch %llu)%s",
        model_node_name(model, shard->primary_index, name, sizeof name), old_name,
        (unsigned long long)head->config_epoch, after);
}

static void shards_add_member(struct known_shard *shard, const struct node_id *id)
{
    MEMORY_RESERVE(shard->members, shard->member_capacity, shard->member_count + 1);
    shard->members[shard->member_count++] = *id;
    if (node_id_equal(id, &shard->primary)) {
        memmove(shard->members + 1, shard->members, (shard->member_count - 1) * sizeof *id);
        shard->members[0] = *id;
    }
}

void model_shards_copy_letters(struct model *model, const struct model *from)
{
    const struct model_known_shards *old = from->known_shards;
    struct model_known_shards *known = shards_of(model);
    for (size_t i = 0; old != NULL && i < old->count; i++) {
        struct known_shard *shard = shards_add(known);
        shard->number = old->items[i].number;
        shard->saved = old->items[i].saved;
        shard->had_slots = old->items[i].had_slots;
        for (size_t m = 0; m < old->items[i].member_count; m++)
            shards_add_member(shard, &old->items[i].members[m]);
    }
    known->used = old != NULL ? old->used : 0;
    known->restored = old != NULL && old->restored;
    known->copied = old != NULL;
    if (old != NULL) {
        memcpy(known->dissolved, old->dissolved, sizeof known->dissolved);
        known->dissolved_total = old->dissolved_total;
    }
}

void model_shards_restore(struct model *model, const struct model_saved_shard *saved,
    const struct node_id *members, size_t count)
{
    struct model_known_shards *known = shards_of(model);
    struct known_shard *shard = shards_add(known);
    shard->number = saved->number;
    shard->saved = *saved;
    shard->had_slots = true;
    for (size_t i = 0; i < count; i++)
        shards_add_member(shard, &members[i]);
    known->restored = true;
}

static struct known_shard *shards_find_primary(
    struct model_known_shards *known, const struct node_id *primary)
{
    for (size_t i = 0; i < known->count; i++)
        if (node_id_is_set(&known->items[i].primary) &&
            node_id_equal(&known->items[i].primary, primary))
            return &known->items[i];
    return NULL;
}

/* Puts replicas into the shard of their primary. Nodes without one stay in the shard where they
 * were. */
static void shards_assign_members(struct model *model, struct model_known_shards *known)
{
    struct known_shard **shards = memory_alloc_zeroed(model->node_count + 1, sizeof *shards);
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node_id_is_set(&node->id))
            continue;
        shards[i] = shards_find_primary(known, node->replica ? &node->primary : &node->id);
        if (shards[i] == NULL && node->replica)
            shards[i] = shards_find_member(known, &node->primary);
        if (shards[i] == NULL)
            shards[i] = shards_find_member(known, &node->id);
        int successor = shards[i] == NULL ? shards_find_successor(model, node) : MODEL_NOBODY;
        if (successor != MODEL_NOBODY)
            shards[i] = shards_find_primary(known, &model->nodes[successor]->id);
    }
    for (size_t i = 0; i < known->count; i++)
        known->items[i].member_count = 0;
    for (size_t i = 0; i < model->node_count; i++)
        if (shards[i] != NULL)
            shards_add_member(shards[i], &model->nodes[i]->id);
    free(shards);
}

static void shards_drop_empty(struct model_known_shards *known)
{
    size_t kept = 0;
    for (size_t i = 0; i < known->count; i++) {
        const struct known_shard *shard = &known->items[i];
        if (shard->member_count > 0) {
            known->items[kept++] = *shard;
            continue;
        }
        if (node_id_is_set(shards_last_primary(shard)) &&
            (shard->number < known->used || shard->number < shard->saved.used))
            known->dissolved[known->dissolved_total++ % DISSOLVED_KEPT] =
                (struct dissolved_shard){ shard->number, *shards_last_primary(shard) };
        free(shard->members);
    }
    known->count = kept;
}

/* Whether a restored shard, or one that was saved with it, has a node of this cluster. */
static bool shards_is_ours(const struct model_known_shards *known, const struct known_shard *shard)
{
    for (size_t i = 0; node_id_is_set(&shard->saved.cluster) && i < known->count; i++)
        if (known->items[i].member_count > 0 &&
            node_id_equal(&known->items[i].saved.cluster, &shard->saved.cluster))
            return true;
    return false;
}

/* A shard's nodes may have been replaced since it was saved. It then continues with the new node
 * that owns its middle slot. */
static void shards_follow_slot(
    const struct model *model, struct model_known_shards *known, struct known_shard *shard)
{
    int owner = shard->saved.slot >= 0 ? model->slots[shard->saved.slot].owner : MODEL_NOBODY;
    if (owner != MODEL_NOBODY && !shards_has_slots(model, shard) &&
        shards_find_member(known, &model->nodes[owner]->id) == NULL && shards_is_ours(known, shard))
        shards_add_member(shard, &model->nodes[owner]->id);
}

/* Keeps only the shards of this cluster. If two clusters were merged, a letter may occur twice. */
static void shards_choose_restored(const struct model *model, struct model_known_shards *known)
{
    known->restored = false;
    for (size_t i = 0; i < known->count; i++) {
        struct known_shard *shard = &known->items[i];
        size_t members = shard->member_count;
        if (members > 0 && model_find_id(model, &shard->members[0]) == MODEL_NOBODY)
            shard->absent = shard->members[0];
        shard->member_count = 0;
        for (size_t m = 0; m < members; m++)
            if (model_find_id(model, &shard->members[m]) != MODEL_NOBODY)
                shard->members[shard->member_count++] = shard->members[m];
    }
    for (size_t i = 0; i < known->count; i++) {
        shards_follow_slot(model, known, &known->items[i]);
        if (!shards_is_ours(known, &known->items[i]))
            known->items[i].absent = (struct node_id){};
    }
    shards_drop_empty(known);
    if (known->count > 0)
        qsort(known->items, known->count, sizeof *known->items, shards_compare_numbers);
    for (size_t i = 1; i < known->count; i++)
        if (known->items[i].number == known->items[i - 1].number)
            known->items[i].member_count = 0;
    shards_drop_empty(known);
    for (size_t i = 0; i < known->count; i++)
        if (known->items[i].saved.used > known->used)
            known->used = known->items[i].saved.used;
}

unsigned model_shards_used(const struct model *model)
{
    return model->known_shards != NULL ? model->known_shards->used : 0;
}

void model_shards_offer(
    struct model *model, unsigned used, const struct model_shard_number *numbers, size_t count)
{
    struct model_known_shards *known = shards_of(model);
    if (count == 0 || (known->offered != NULL && used <= known->offered_used))
        return;
    free(known->offered);
    known->offered = memory_copy(numbers, count * sizeof *numbers);
    known->offered_count = count;
    known->offered_used = used;
}

/* The index of the first offered number that names one of the shard's nodes; -1: there is none. */
static int shards_find_offered(
    const struct model_known_shards *known, const struct known_shard *shard)
{
    for (size_t i = 0; i < known->offered_count; i++)
        for (size_t m = 0; m < shard->member_count; m++)
            if (strncmp(shard->members[m].text, known->offered[i].node, 8) == 0)
                return (int)i;
    return -1;
}

/* Whether the offer changes the order of two shards that this machine remembers. One of them may
 * get a letter that was never used here: it is then newer than this machine has assumed. */
static bool shards_offer_reorders(const struct model_known_shards *known)
{
    unsigned lowest[2] = { 0, 0 }; /* for the next shard with a used letter, and with a new one */
    for (size_t i = 0; i < known->count; i++) {
        int found = shards_find_offered(known, &known->items[i]);
        if (found < 0 || known->items[i].saved.used == 0)
            continue;
        unsigned number = known->offered[found].number;
        if (number < lowest[number >= known->used])
            return true;
        lowest[number >= known->used] = number;
    }
    return false;
}

/* An offer that names none of our shards comes from another cluster. */
static void shards_take_offer(struct model_known_shards *known)
{
    unsigned next = known->offered[known->offered_count - 1].number + 1;
    bool is_ours = false;
    for (size_t i = 0; i < known->count; i++)
        is_ours |= shards_find_offered(known, &known->items[i]) >= 0;
    if (is_ours && known->offered_used > known->used && !shards_offer_reorders(known)) {
        known->used = known->offered_used;
        next = next > known->used ? next : known->used;
        for (size_t i = 0; i < known->count; i++) {
            int found = shards_find_offered(known, &known->items[i]);
            known->items[i].number = found >= 0 ? known->offered[found].number : next++;
        }
        qsort(known->items, known->count, sizeof *known->items, shards_compare_numbers);
        memset(known->dissolved, 0, sizeof known->dissolved);
    }
    free(known->offered);
    known->offered = NULL;
}

static void shards_write_letter(unsigned number, char letter[4])
{
    char text[8];
    size_t at = sizeof text;
    text[--at] = '\0';
    for (unsigned n = number + 1; n > 0; n = (n - 1) / 26)
        text[--at] = (char)('A' + (n - 1) % 26);
    snprintf(letter, 4, "%.3s", text + at);
}

static void shards_write_to_model(struct model *model, struct model_known_shards *known)
{
    free(model->shards);
    model->shards = memory_alloc_zeroed(known->count + 1, sizeof *model->shards);
    model->shard_count = known->count;
    for (size_t i = 0; i < model->node_count; i++)
        model->nodes[i]->shard = -1;
    for (size_t i = 0; i < known->count; i++) {
        struct known_shard *from = &known->items[i];
        struct model_shard *shard = &model->shards[i];
        shards_write_letter(from->number, shard->letter);
        shard->number = from->number;
        shard->primary = from->primary_index;
        shard->ops_history = from->ops_history;
        for (size_t m = 0; m < from->member_count; m++) {
            int index = model_find_id(model, &from->members[m]);
            model->nodes[index]->shard = (int)i;
            if (index != shard->primary && shard->member_count < MODEL_REPLICAS_MAX)
                shard->members[shard->member_count++] = index;
        }
    }
}

void model_shards_group(struct model *model, int64_t now, int64_t wall)
{
    struct model_known_shards *known = shards_of(model);
    bool has_ids = false;
    for (size_t i = 0; i < model->node_count; i++)
        has_ids |= node_id_is_set(&model->nodes[i]->id);
    if ((known->restored || known->copied) &&
        !has_ids) { /* no node has said yet which cluster this is */
        for (size_t i = 0; i < model->node_count; i++)
            model->nodes[i]->shard = -1;
        return;
    }
    if (known->restored)
        shards_choose_restored(model, known);
    shards_find_primaries(model, known);
    for (size_t i = 0; i < known->count; i++) {
        struct known_shard *shard = &known->items[i];
        if (shard->primary_index == MODEL_NOBODY)
            continue;
        const struct node_id *id = &model->nodes[shard->primary_index]->id;
        if (node_id_is_set(&shard->primary) && !node_id_equal(&shard->primary, id))
            shards_log_failover(model, shard, now, wall);
        shard->primary = *id;
        /* A node that knows no others may be one without its nodes.conf, which has been given only
         * some of its slots so far. When it has all, it belongs in its old shard. */
        const struct model_node *primary = model->nodes[shard->primary_index];
        if (primary->slot_count == 0 || (primary->view.line_count == 1 && model->node_count > 1))
            continue;
        shard->had_slots = true;
        known->used = shard->number < known->used ? known->used : shard->number + 1;
    }
    shards_assign_members(model, known);
    shards_drop_empty(known);
    if (known->offered != NULL)
        shards_take_offer(known);
    shards_write_to_model(model, known);
    model_shards_sum(model);
}

void model_shards_sum(struct model *model)
{
    for (size_t i = 0; i < model->shard_count; i++) {
        struct model_shard *shard = &model->shards[i];
        shard->first_slot = -1;
        shard->slot_count = 0;
        shard->keys = shard->memory = 0;
        shard->ops = 0;
        if (shard->primary != MODEL_NOBODY) {
            const struct model_node *primary = model->nodes[shard->primary];
            int lowest = shards_lowest_slot(primary);
            shard->first_slot = lowest < SLOT_COUNT ? lowest : -1;
            shard->slot_count = primary->slot_count;
            shard->keys = primary->figures_at != 0 ? primary->figures.keys : 0;
            shard->memory = primary->figures_at != 0 ? primary->figures.memory : 0;
            shard->ops = primary->ops;
        }
        for (unsigned m = 0; m < shard->member_count; m++)
            if (model->nodes[shard->members[m]]->ops > 0)
                shard->ops += model->nodes[shard->members[m]]->ops;
    }
}

void model_shards_sample(struct model *model)
{
    model_history_add(&model->ops_history, model->ops);
    for (size_t i = 0; i < model->shard_count; i++) {
        model_history_add(&model->shards[i].ops_history, model->shards[i].ops);
        model->known_shards->items[i].ops_history = model->shards[i].ops_history;
    }
}
