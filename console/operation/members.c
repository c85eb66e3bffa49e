/* A list with an object {ID: MEMBER, ...} for each cluster, the newest last. A member is
 * {"address": "IP:PORT", "day": when it was last seen, in days since 1970, "importing": false,
 * "outsider": false}; a removed one has only "day". A member with either mark is watched. If it
 * last answered as a seed that no other node could reach, "seed" is that address, so that a
 * suggested command with a single -h also finds it. If the list can't be saved, forgotten nodes are
 * found only if the user names them. */
#include "console/operation/members.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/model/poll.h"
#include "console/operation/state_file.h"
#include <stdlib.h>

enum { CLUSTERS_KEPT = 50, ASK_MS = 2000, ASK_ALL_MS = 5000, DAYS_KEPT = 30, DAY_MS = 86400000 };

static const char members_file[] = "members";

/* The entry that has most of the model's nodes; NULL: there is none. A single node in common may
 * have moved from one cluster to another. */
static json_t *members_find_entry(const json_t *all, const struct model *model)
{
    for (size_t e = json_array_size(all); e-- > 0;) {
        json_t *entry = json_array_get(all, e);
        size_t common = 0;
        for (size_t i = 0; i < model->node_count; i++)
            common += json_object_get(entry, model->nodes[i]->id.text) != NULL;
        if (2 * common > model->node_count)
            return entry;
    }
    return NULL;
}

static json_int_t members_today(void)
{
    return client_wall_clock() / DAY_MS;
}

static bool members_is_importing(const struct model_view *view)
{
    for (size_t m = 0; m < view->move_count; m++)
        if (view->moves[m].importing)
            return true;
    return false;
}

static bool members_has_mark(const json_t *member, const char *mark)
{
    return json_is_true(json_object_get(member, mark));
}

static bool members_is_watched(const json_t *member)
{
    return members_has_mark(member, "importing") || members_has_mark(member, "outsider");
}

/* Whether a member that the model lacks may still have the only copy of some keys. When the target
 * of a move is forgotten, the source closes the slot, so the cluster looks complete. */
static bool members_may_matter(const struct model *model, const json_t *member)
{
    return members_today() - json_integer_value(json_object_get(member, "day")) <= DAYS_KEPT &&
           (model->served < SLOT_COUNT || model->open > 0 || members_is_watched(member));
}

/* Whether the other primaries with slots, as far as they answer, have forgotten the node. */
static bool members_is_forgotten(const struct model *model, const struct model_node *node)
{
    bool any = false;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        if (other == node || other->slot_count == 0 || !other->has_view)
            continue;
        if (model_view_find(&other->view, &node->id, 0) != NULL)
            return false;
        any = true;
    }
    return any;
}

/* Whether the node may be running at an address that no other node knows. One that hangs has
 * accepted the connection, and one that only this host can't reach needs --map. */
static bool members_is_unreachable(const struct model *model, int index)
{
    return index != MODEL_NOBODY &&
           (model->nodes[index]->contact >= MODEL_NO_CONNECTION ||
               model->nodes[index]->address.port == 0) &&
           !model_is_reached(model, index);
}

/* A node keeps its marks until it has rejoined, and has slots or no keys: Redis 7.2 and later
 * forget a node again if it rejoins within a minute. */
static bool members_keeps_marks(const struct model *model, const struct model_node *node)
{
    return !node->has_view || members_is_forgotten(model, node) ||
           (!node->replica && node->slot_count == 0 && node->figures.keys != 0);
}

/* Returns whether the entry has changed. */
static bool members_add(json_t *entry, const struct model *model, const struct model_node *node)
{
    char address[ADDRESS_TEXT_MAX];
    const json_t *before = json_object_get(entry, node->id.text);
    if (!node_id_is_set(&node->id) || node->address.port == 0)
        return false;
    int index = model_find_id(model, &node->id);
    bool may_have_keys = node->slot_count > 0 || (!node->replica && node->figures.keys != 0);
    bool importing = (node->has_view && members_is_importing(&node->view)) ||
                     (members_has_mark(before, "importing") && members_keeps_marks(model, node));
    bool outsider = (may_have_keys && model_is_outsider(model, index)) ||
                    (members_has_mark(before, "outsider") && members_keeps_marks(model, node));
    bool removed = json_is_object(before) && json_object_get(before, "address") == NULL;
    if ((removed && node->slot_count == 0 && !importing && !outsider) ||
        (before == NULL && json_object_size(entry) >= 2 * (size_t)MODEL_NODES_MAX))
        return false;
    address_format(address, &node->address);
    json_t *member = json_pack("{s:s,s:I,s:b,s:b}", "address", address, "day", members_today(),
        "importing", importing, "outsider", outsider);
    if (node->seed && node->contact == MODEL_ANSWERED && node->view.line_count > 1 &&
        !model_is_reached(model, index))
        json_object_set_new(member, "seed", json_string(address));
    else if (node->contact != MODEL_ANSWERED)
        json_object_set(member, "seed", json_object_get(before, "seed"));
    bool changed = !json_equal(before, member);
    return json_object_set_new(entry, node->id.text, member) == 0 && changed;
}

/* Returns whether the entry has changed. */
static bool members_prune(json_t *entry, const struct model *model)
{
    size_t before = json_object_size(entry);
    const char *name;
    json_t *member;
    void *next;
    json_object_foreach_safe(entry, next, name, member)
    {
        struct node_id id;
        if (!node_id_parse(bytes_of(name), &id) ||
            (model_find_id(model, &id) == MODEL_NOBODY && !members_may_matter(model, member)))
            json_object_del(entry, name);
    }
    return json_object_size(entry) < before;
}

void members_remember(const struct model *model)
{
    struct error error;
    bool changed = false;
    int lock;
    json_t *all = state_file_open(members_file, JSON_ARRAY, &lock, NULL);
    json_t *entry = members_find_entry(all, model);
    if (entry == NULL)
        json_array_append_new(all, entry = json_object());
    for (size_t i = 0; i < model->node_count; i++)
        changed |= members_add(entry, model, model->nodes[i]);
    changed |= members_prune(entry, model);
    while (json_array_size(all) > CLUSTERS_KEPT)
        json_array_remove(all, 0);
    if (changed && lock >= 0)
        state_file_write(members_file, all, &error);
    state_file_unlock(lock);
    json_decref(all);
}

void members_mark_importing(const struct node_id *id, bool importing)
{
    struct error error;
    size_t i;
    bool changed = false;
    int lock = state_file_lock();
    json_t *all = state_file_read(members_file, &error), *entry;
    json_array_foreach(all, i, entry)
    {
        json_t *member = json_object_get(entry, id->text);
        const json_t *before = json_object_get(member, "importing");
        if (before != NULL && json_is_true(before) != importing)
            changed |= json_object_set_new(member, "importing", json_boolean(importing)) == 0;
    }
    if (changed && lock >= 0)
        state_file_write(members_file, all, &error);
    state_file_unlock(lock);
    json_decref(all);
}

bool members_was_importing(const struct model *model, const struct node_id *id)
{
    struct error error;
    json_t *all = state_file_read(members_file, &error);
    bool importing =
        members_has_mark(json_object_get(members_find_entry(all, model), id->text), "importing");
    json_decref(all);
    return importing;
}

void members_mark_removed(const struct node_id *id)
{
    struct error error;
    size_t i;
    int lock = state_file_lock();
    json_t *all = state_file_read(members_file, &error), *entry;
    json_array_foreach(all, i, entry)
    {
        if (json_object_get(entry, id->text) != NULL)
            json_object_set_new(entry, id->text, json_pack("{s:I}", "day", members_today()));
    }
    if (json_array_size(all) > 0 && lock >= 0)
        state_file_write(members_file, all, &error);
    state_file_unlock(lock);
    json_decref(all);
}

/* Whether the node with this view knows most primaries of the model: then it is in no other
 * cluster. */
static bool members_is_of_cluster(const struct model *model, const struct model_view *view)
{
    unsigned primaries = 0, known = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        primaries += node->slot_count > 0;
        known += node->slot_count > 0 && model_view_find(view, &node->id, 0) != NULL;
    }
    return 2 * known > primaries;
}

/* Whether the node with this view may have keys that no node of the model has. One whose shard's
 * slots all have other owners was forgotten on purpose, unless it is watched. */
static bool members_is_missed(
    const struct model *model, const struct model_view *view, bool is_watched)
{
    const struct model_view_node *own = model_view_own(view);
    struct slot_set slots =
        model_view_slots(view, node_id_is_set(&own->primary) ? &own->primary : &own->id);
    bool missed = members_is_importing(view) || is_watched;
    int primary =
        node_id_is_set(&own->primary) ? model_find_id(model, &own->primary) : MODEL_NOBODY;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        missed |= slot_set_has(&slots, s) && !model->slots[s].served &&
                  (model->slots[s].owner == MODEL_NOBODY || model->slots[s].owner == primary);
    return missed && members_is_of_cluster(model, view);
}

/* --- Asking the nodes that the model lacks --- */

enum members_answer { MEMBERS_SILENT, MEMBERS_GONE, MEMBERS_MISSED };

struct members_question {
    struct members_search *search;
    struct node_id id;        /* empty: any unreachable node may answer at this address */
    struct client_node *node; /* owned */
    bool is_watched;
    enum members_answer answer;
};

struct members_search {
    struct model *model;
    size_t count, answered;
    struct members_question questions[];
};

static void members_on_answer(void *context, struct client_answer *answer)
{
    struct members_question *question = context;
    struct model_view view;
    struct error error;
    struct bytes text;
    question->search->answered++;
    if (answer->reply == NULL || reply_is_error(answer->reply) ||
        !reply_text(answer->reply, &text) || !model_view_parse(text, &view, &error))
        return;
    const struct model *model = question->search->model;
    const struct node_id *id = &model_view_own(&view)->id;
    bool is_missed = node_id_is_set(&question->id)
                         ? node_id_equal(id, &question->id) &&
                               members_is_missed(model, &view, question->is_watched)
                         : members_is_unreachable(model, model_find_id(model, id));
    question->answer = is_missed ? MEMBERS_MISSED : MEMBERS_GONE;
    model_view_free(&view);
}

static struct members_question *members_ask(
    struct members_search *search, const struct address *address)
{
    struct members_question *question = &search->questions[search->count++];
    question->search = search;
    question->node = client_node_new(model_poll_client(search->model), address);
    client_node_send_words(
        question->node, ASK_MS, members_on_answer, question, "CLUSTER", "NODES", NULL);
    return question;
}

static void members_ask_seed(struct members_search *search, const struct address *address)
{
    for (size_t i = 0; i < search->count; i++)
        if (address_equal(client_node_address(search->questions[i].node), address))
            return;
    if (model_find_address(search->model, address) == MODEL_NOBODY)
        members_ask(search, address);
}

/* A node that seems to be down may be running at a new address. */
static void members_ask_seeds(struct members_search *search, const json_t *entry)
{
    const struct model *model = search->model;
    bool is_needed = false;
    for (int i = 0; i < (int)model->node_count; i++) {
        const json_t *member = json_object_get(entry, model->nodes[i]->id.text);
        const char *text = json_string_value(json_object_get(member, "seed"));
        struct address address;
        struct error error;
        if (!members_is_unreachable(model, i))
            continue;
        is_needed = true;
        if (text != NULL && address_parse(bytes_of(text), &address, &error))
            members_ask_seed(search, &address);
    }
    for (size_t i = 1; is_needed && i < model->given_seeds.count; i++)
        members_ask_seed(search, &model->given_seeds.nodes[i]);
}

struct members_search *members_search_start(struct model *model)
{
    struct error error;
    json_t *all = state_file_read(members_file, &error), *entry = members_find_entry(all, model),
           *value;
    struct members_search *search = memory_alloc_zeroed(
        1, sizeof *search + (json_object_size(entry) + SEEDS_MAX) * sizeof *search->questions);
    const char *name;
    search->model = model;
    json_object_foreach(entry, name, value)
    {
        struct node_id id;
        struct address address;
        const char *text = json_string_value(json_object_get(value, "address"));
        if (!node_id_parse(bytes_of(name), &id) || model_find_id(model, &id) != MODEL_NOBODY ||
            text == NULL || !members_may_matter(model, value) ||
            !address_parse(bytes_of(text), &address, &error))
            continue;
        struct members_question *question = members_ask(search, &address);
        question->id = id;
        question->is_watched = members_is_watched(value);
    }
    members_ask_seeds(search, entry);
    json_decref(all);
    return search;
}

bool members_search_is_done(const struct members_search *search)
{
    return search->answered == search->count;
}

bool members_search_end(struct members_search *search)
{
    if (search == NULL)
        return false;
    struct model *model = search->model;
    struct error error;
    int lock = state_file_lock();
    json_t *all = state_file_read(members_file, &error), *entry = members_find_entry(all, model);
    size_t before = json_object_size(entry);
    bool found = false;
    for (size_t i = 0; i < search->count; i++) {
        struct members_question *question = &search->questions[i];
        if (question->answer == MEMBERS_MISSED)
            found |= model_add_seed(model, client_node_address(question->node));
        else if (question->answer == MEMBERS_GONE ||
                 (model->served == SLOT_COUNT && members_search_is_done(search) &&
                     !question->is_watched))
            json_object_del(entry, question->id.text);
        client_node_free(question->node);
    }
    if (json_object_size(entry) < before && lock >= 0)
        state_file_write(members_file, all, &error);
    state_file_unlock(lock);
    json_decref(all);
    free(search);
    return found;
}

static bool members_have_answered(void *context)
{
    return members_search_is_done(context);
}

bool members_find_forgotten(struct model *model)
{
    struct members_search *search = members_search_start(model);
    if (!members_search_is_done(search))
        client_run_until(model_poll_client(model), members_have_answered, search, ASK_ALL_MS);
    return members_search_end(search);
}
