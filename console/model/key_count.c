/* The keys of all slots in a span are counted with one CLUSTER SLOT-STATS if the node supports it,
 * and otherwise with a CLUSTER COUNTKEYSINSLOT for each slot. Bytes that SLOT-STATS doesn't report
 * are estimated: MEMORY USAGE of some keys of the slot, times their number.
 *
 * SLOT-STATS counts the keys of all databases, COUNTKEYSINSLOT only those of the selected one. So
 * it is sent once for each database that has keys. A sample likewise has a part for each database,
 * which is weighted by its number of keys.
 *
 * At most WINDOW requests are in flight at a time, so that counting 16384 slots delays neither the
 * nodes' other clients nor the polls on the same connections. */
#include "console/model/key_count.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/connections.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/capacity.h"
#include "console/model/hidden_keys.h"
#include "console/model/open_slots.h"
#include "console/model/permission.h"
#include "console/model/poll.h"
#include "console/model/recovery.h"
#include "console/model/slot_load.h"
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    WINDOW = 256,
    SPAN = 256,                /* slots per SLOT-STATS request */
    SAMPLED_MAX = 64,          /* slots sampled at a time */
    STRAYS_AHEAD_MS = 3600000, /* see model_key_count_start_elsewhere */
};

/* The keys of one slot whose sizes are being measured. */
struct key_sample {
    unsigned waiting, part_count;
    bool has_failed; /* otherwise a key that wasn't measured has been deleted or has expired */
    struct key_sample_part {
        unsigned database, measured;
        int64_t bytes;  /* of the measured keys */
        int64_t weight; /* its number of keys, or 1 if there are no other parts */
    } parts[MODEL_DATABASES_MAX + 1];
};

/* The number of keys in one slot on one node, summed over its databases. */
struct key_sum {
    unsigned waiting;
    int64_t keys; /* -1: one of the databases wasn't counted */
};

/* A request in flight. */
struct counting {
    struct model_key_count *count;
    struct counting *previous, *next;
    struct client_request *request;
    struct node_id node;
    /* Handles the answer; NULL: there was none, or it is an error. */
    void (*take)(struct counting *counting, const redisReply *reply);
    unsigned slot, database;
    struct slot_set *span;        /* for SLOT-STATS: the slots requested; owned */
    struct key_sample *sample;    /* of a sample; freed with the last of its requests */
    struct key_sample_part *part; /* in `sample` */
    struct key_sum *sum;          /* of COUNTKEYSINSLOT; the same */
};

/* A node that is asked for slots that it doesn't own. */
struct asked_node {
    struct node_id id;
    bool all;    /* all slots; false: only those without an owner */
    int64_t due; /* the lower, the sooner it is asked for all slots */
};

struct model_key_count {
    struct model *model;
    struct slot_set spans;       /* not asked for yet with SLOT-STATS */
    struct slot_set open;        /* open slots whose other end hasn't been asked yet */
    struct slot_set slots;       /* not asked for yet with COUNTKEYSINSLOT */
    struct slot_set unsampled;   /* counted, but their bytes aren't known yet */
    bool bytes;                  /* bytes are wanted, too */
    bool stats_only;             /* slots that SLOT-STATS omits aren't requested again */
    struct slot_set unowned;     /* slots without an owner, when counting on other nodes */
    struct asked_node *nodes;    /* owned; NULL: only the owner of each slot is asked */
    size_t node_count, asked;    /* asked: nodes started so far; `slots` belongs to the last one */
    size_t compared;             /* nodes that were checked for hidden keys, which comes last */
    struct hidden_keys hidden;   /* the answers of one of them, which arrive in order */
    struct node_id denied_by;    /* the last node that has denied COUNTKEYSINSLOT or SELECT */
    struct node_id origin_asked; /* the last node of key_count_ask_origin */
    unsigned waiting, sampling, wanted, answered, failed;
    struct connections databases; /* to databases other than 0 */
    struct counting *first;       /* the list of requests in flight */
    struct event *next; /* sends more requests, or ends the count, outside of any callback */
    void (*done)(void *context, unsigned failed);
    void *context;
};

/* --- requests --- */

static void key_count_free_request(struct counting *counting)
{
    struct key_sample *sample = counting->sample;
    if (sample != NULL && --sample->waiting == 0)
        free(sample);
    if (counting->sum != NULL && --counting->sum->waiting == 0)
        free(counting->sum);
    free(counting->span);
    free(counting);
}

static void key_count_take_keys(struct counting *counting, const redisReply *reply);
static void key_count_take_stats(struct counting *counting, const redisReply *reply);
static void key_count_take_usage(struct counting *counting, const redisReply *reply);

static void key_count_answered(void *context, struct client_answer *answer)
{
    struct counting *counting = context;
    struct model_key_count *count = counting->count;
    int node = model_find_id(count->model, &counting->node);
    if (node != MODEL_NOBODY && answer->result == CLIENT_ANSWERED)
        count->model->nodes[node]->own_requests++;
    if (node != MODEL_NOBODY && counting->take == key_count_take_keys)
        permission_keep(
            count->model->nodes[node], PERMISSION_COUNT_KEYS, permission_is_denial(answer->reply));
    bool may_not_select = answer->result == CLIENT_REJECTED && strstr(answer->error, "NOPERM");
    if (node != MODEL_NOBODY && counting->database != 0)
        permission_keep(count->model->nodes[node], PERMISSION_SELECT, may_not_select);
    if (counting->take == key_count_take_keys &&
        (may_not_select || permission_is_denial(answer->reply)))
        count->denied_by = counting->node;
    if (node != MODEL_NOBODY && counting->take == key_count_take_stats)
        permission_keep(
            count->model->nodes[node], PERMISSION_SLOT_STATS, permission_is_denial(answer->reply));
    if (node != MODEL_NOBODY && counting->sample != NULL && answer->reply != NULL &&
        (counting->take == key_count_take_usage || permission_is_denial(answer->reply)))
        count->model->nodes[node]->refuses_samples = permission_is_denial(answer->reply);
    if (counting->previous != NULL)
        counting->previous->next = counting->next;
    else
        count->first = counting->next;
    if (counting->next != NULL)
        counting->next->previous = counting->previous;
    count->waiting--;
    if (counting->sample != NULL && answer->error != NULL)
        counting->sample->has_failed = true;
    counting->take(counting, answer->error == NULL ? answer->reply : NULL);
    key_count_free_request(counting);
    event_active(count->next, EV_TIMEOUT, 0);
}

/* Sends a request about a slot to a node of the model that can be asked. */
static struct counting *key_count_send(struct model_key_count *count, int node, unsigned database,
    unsigned slot, void (*take)(struct counting *, const redisReply *), const struct bytes *argv,
    size_t argc)
{
    struct counting *counting = memory_alloc_zeroed(1, sizeof *counting);
    counting->count = count;
    counting->slot = slot;
    counting->database = database;
    counting->node = count->model->nodes[node]->id;
    counting->take = take;
    counting->next = count->first;
    if (count->first != NULL)
        count->first->previous = counting;
    count->first = counting;
    count->waiting++;
    struct client_node *connection =
        database == 0 ? model_poll_connection(count->model, node)
                      : connections_get_database(&count->databases, model_poll_client(count->model),
                            &count->model->nodes[node]->address, database);
    counting->request = client_node_send(connection, argv, argc, 0, key_count_answered, counting);
    return counting;
}

static bool key_count_can_ask(const struct model_key_count *count, int node)
{
    return model_poll_connection(count->model, node) != NULL &&
           count->model->nodes[node]->trouble[0] == '\0';
}

static struct bytes key_count_number(char text[16], unsigned number)
{
    return (struct bytes){ text, (size_t)snprintf(text, 16, "%u", number) };
}

/* --- bytes, from a sample of keys --- */

/* Sends a request for one part of a sample. */
static void key_count_ask_part(struct model_key_count *count, int node, unsigned slot,
    struct key_sample *sample, struct key_sample_part *part,
    void (*take)(struct counting *, const redisReply *), const struct bytes *argv, size_t argc)
{
    struct counting *counting = key_count_send(count, node, part->database, slot, take, argv, argc);
    counting->sample = sample;
    counting->part = part;
    sample->waiting++;
}

/* Keeps the estimate if this was the last answer of its sample. */
static void key_count_end_sample(const struct counting *counting)
{
    const struct key_sample *sample = counting->sample;
    struct model *model = counting->count->model;
    double bytes = 0, weight = 0;
    int64_t keys = model->slot_keys[counting->slot], measured = 0;
    if (sample->waiting > 1)
        return;
    counting->count->sampling--;
    for (unsigned i = 0; i < sample->part_count; i++) {
        const struct key_sample_part *part = &sample->parts[i];
        if (part->measured == 0)
            continue;
        bytes += (double)part->bytes / part->measured * (double)part->weight;
        weight += (double)part->weight;
        measured += part->measured;
    }
    if ((measured == 0 && sample->has_failed) || keys < 0)
        return;
    model->slot_bytes[counting->slot] = measured > 0 ? (int64_t)(bytes / weight * (double)keys) : 0;
    slot_set_remove(&model->slots_unmeasured, counting->slot);
    if (keys > measured)
        slot_set_add(&model->slots_sampled, counting->slot);
    else
        slot_set_remove(&model->slots_sampled, counting->slot);
}

static void key_count_take_usage(struct counting *counting, const redisReply *reply)
{
    if (reply != NULL && reply->type == REDIS_REPLY_INTEGER && reply->integer >= 0) {
        counting->part->bytes += reply->integer;
        counting->part->measured++;
    }
    key_count_end_sample(counting);
}

static void key_count_take_weight(struct counting *counting, const redisReply *reply)
{
    if (reply != NULL && reply->type == REDIS_REPLY_INTEGER && reply->integer > 0)
        counting->part->weight = reply->integer;
    key_count_end_sample(counting);
}

static void key_count_take_names(struct counting *counting, const redisReply *reply)
{
    struct model_key_count *count = counting->count;
    int node = model_find_id(count->model, &counting->node);
    size_t keys = reply != NULL && reply->type == REDIS_REPLY_ARRAY ? reply->elements : 0;
    for (size_t i = 0; i < keys && i < KEY_COUNT_SAMPLE && node != MODEL_NOBODY; i++) {
        struct bytes argv[] = { BYTES("MEMORY"), BYTES("USAGE"), { NULL, 0 } };
        if (reply_text(reply->element[i], &argv[2]) && key_count_can_ask(count, node))
            key_count_ask_part(count, node, counting->slot, counting->sample, counting->part,
                key_count_take_usage, argv, 3);
        else
            counting->sample->has_failed = true;
    }
    key_count_end_sample(counting);
}

static void key_count_ask_names(struct model_key_count *count, unsigned slot)
{
    char number[16], most[16];
    int owner = count->model->slots[slot].owner;
    struct bytes names[] = { BYTES("CLUSTER"), BYTES("GETKEYSINSLOT"),
        key_count_number(number, slot), key_count_number(most, KEY_COUNT_SAMPLE) };
    struct bytes weight[] = { BYTES("CLUSTER"), BYTES("COUNTKEYSINSLOT"), names[2] };
    if (!key_count_can_ask(count, owner))
        return;
    const struct model_figures *figures = &count->model->nodes[owner]->figures;
    struct key_sample *sample = memory_alloc_zeroed(1, sizeof *sample);
    sample->part_count = 1; /* database 0 */
    for (unsigned i = 0; i < figures->database_count && i < MODEL_DATABASES_MAX; i++)
        if (figures->databases[i] != 0)
            sample->parts[sample->part_count++].database = figures->databases[i];
    count->sampling++;
    for (unsigned i = 0; i < sample->part_count; i++) {
        struct key_sample_part *part = &sample->parts[i];
        part->weight = 1;
        key_count_ask_part(count, owner, slot, sample, part, key_count_take_names, names, 4);
        if (sample->part_count > 1)
            key_count_ask_part(count, owner, slot, sample, part, key_count_take_weight, weight, 3);
    }
}

/* --- keys --- */

/* Stores the number of keys that the node has in a slot that it doesn't own. */
static void key_count_keep_stray(struct model_node *node, unsigned slot, int32_t keys)
{
    size_t at = 0, end = node->stray_count;
    while (at < end) {
        size_t middle = at + (end - at) / 2;
        if (node->strays[middle].slot < slot)
            at = middle + 1;
        else
            end = middle;
    }
    bool known = at < node->stray_count && node->strays[at].slot == slot;
    if (known && keys > 0) {
        node->strays[at].keys = keys;
    } else if (known) {
        node->stray_count--;
        memmove(node->strays + at, node->strays + at + 1,
            (node->stray_count - at) * sizeof *node->strays);
    } else if (keys > 0) {
        MEMORY_RESERVE(node->strays, node->stray_capacity, node->stray_count + 1);
        memmove(node->strays + at + 1, node->strays + at,
            (node->stray_count - at) * sizeof *node->strays);
        node->strays[at] = (struct model_stray){ (uint16_t)slot, keys };
        node->stray_count++;
    }
}

/* bytes is -1 if not reported. */
static void key_count_keep(
    struct model_key_count *count, unsigned slot, int64_t keys, int64_t bytes)
{
    enum { NODE_SAMPLE = 16 }; /* keys that slotd measures for CLUSTER SLOT-STATS */
    struct model *model = count->model;
    model->slot_keys[slot] = (int32_t)keys;
    model->slot_keys_at[slot] = client_now();
    if (bytes >= 0 || keys == 0) {
        slot_set_remove(&model->slots_unmeasured, slot);
        model->slot_bytes[slot] = keys == 0 ? 0 : bytes;
        if (keys > NODE_SAMPLE)
            slot_set_add(&model->slots_sampled, slot);
        else
            slot_set_remove(&model->slots_sampled, slot);
    } else {
        slot_set_add(&model->slots_unmeasured, slot);
        if (count->bytes)
            slot_set_add(&count->unsampled, slot);
    }
}

/* Sends COUNTKEYSINSLOT for each database of the node. */
static void key_count_ask_databases(struct model_key_count *count, int node, unsigned slot,
    void (*take)(struct counting *, const redisReply *))
{
    char number[16];
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("COUNTKEYSINSLOT"),
        key_count_number(number, slot) };
    const struct model_figures *figures = &count->model->nodes[node]->figures;
    struct key_sum *sum = memory_alloc(sizeof *sum);
    *sum = (struct key_sum){ 1, figures->database_count > MODEL_DATABASES_MAX ? -1 : 0 };
    key_count_send(count, node, 0, slot, take, argv, 3)->sum = sum;
    for (unsigned i = 0; sum->keys == 0 && i < figures->database_count; i++) {
        if (figures->databases[i] == 0)
            continue;
        sum->waiting++;
        key_count_send(count, node, figures->databases[i], slot, take, argv, 3)->sum = sum;
    }
}

/* Adds the keys of one database to the sum. Returns whether that was the last one. */
static bool key_count_add_database(struct counting *counting, const redisReply *reply)
{
    struct key_sum *sum = counting->sum;
    bool counted = sum->keys >= 0 && reply != NULL && reply->type == REDIS_REPLY_INTEGER &&
                   reply->integer >= 0 && reply->integer <= INT32_MAX - sum->keys;
    sum->keys = counted ? sum->keys + reply->integer : -1;
    return sum->waiting == 1;
}

/* The node, which may be MODEL_NOBODY, hasn't told how many keys it has in a slot. */
static void key_count_note_failure(struct model_key_count *count, int node)
{
    count->failed++;
    if (count->nodes != NULL && node != MODEL_NOBODY)
        count->model->nodes[node]->strays_unknown = true;
}

static void key_count_take_keys(struct counting *counting, const redisReply *reply)
{
    if (!key_count_add_database(counting, reply))
        return;
    int64_t keys = counting->sum->keys;
    struct model_key_count *count = counting->count;
    const struct model *model = count->model;
    int node = model_find_id(model, &counting->node);
    bool unowned = slot_set_has(&count->unowned, counting->slot);
    count->answered++;
    if (node == MODEL_NOBODY || keys < 0) {
        key_count_note_failure(count, node);
        return;
    }
    if (unowned)
        slot_set_add(&model->nodes[node]->counted, counting->slot);
    if (model->slots[counting->slot].owner == node && !unowned)
        key_count_keep(count, counting->slot, keys, -1);
    else if (count->nodes != NULL)
        key_count_keep_stray(model->nodes[node], counting->slot, (int32_t)keys);
}

/* How many keys of an open slot its other end has. */
static void key_count_take_open(struct counting *counting, const redisReply *reply)
{
    if (key_count_add_database(counting, reply) && counting->sum->keys >= 0)
        counting->count->model->open_keys[counting->slot] = (int32_t)counting->sum->keys;
}

static void key_count_take_commandstats(struct counting *counting, const redisReply *reply)
{
    struct model *model = counting->count->model;
    int node = model_find_id(model, &counting->node);
    struct bytes info, calls;
    if (node != MODEL_NOBODY)
        model->nodes[node]->imported_keys_are_from_rdb =
            reply_text(reply, &info) && !reply_field(info, "cmdstat_restore-asking", &calls);
}

/* Finds out where the keys come from that a node imports although no node is migrating them. */
static void key_count_ask_origin(struct model_key_count *count, int index, unsigned slot)
{
    static const struct bytes argv[] = { { "INFO", 4 }, { "commandstats", 12 } };
    const struct model_slot *state = &count->model->slots[slot];
    const struct model_node *node = count->model->nodes[index];
    if (state->importing_at != index || state->migrating_to != MODEL_NOBODY ||
        model_node_is_slotd(node) || node->figures.loaded_keys <= 0 ||
        node_id_equal(&node->id, &count->origin_asked))
        return;
    count->origin_asked = node->id;
    key_count_send(count, index, 0, slot, key_count_take_commandstats, argv, 2);
}

static void key_count_ask_open(struct model_key_count *count, unsigned slot)
{
    int node = open_slots_other_end(count->model, slot);
    count->model->open_keys[slot] = 0;
    if (!key_count_can_ask(count, node))
        return;
    key_count_ask_origin(count, node, slot);
    key_count_ask_databases(count, node, slot, key_count_take_open);
}

static void key_count_ask_keys(struct model_key_count *count, int node, unsigned slot)
{
    if (key_count_can_ask(count, node) &&
        !node_id_equal(&count->model->nodes[node]->id, &count->denied_by)) {
        key_count_ask_databases(count, node, slot, key_count_take_keys);
    } else {
        count->answered++;
        key_count_note_failure(count, node);
    }
}

/* --- many slots at once --- */

/* Handles one slot of a SLOT-STATS reply: its number, and name-value pairs. */
static void key_count_take_stats_of(struct counting *counting, const redisReply *row)
{
    int64_t keys = -1, bytes = -1, cpu = -1, in = 0, out = 0, calls = -1;
    const struct {
        const char *name;
        int64_t *value;
    } all[] = { { "key-count", &keys }, { "memory-bytes", &bytes }, { "cpu-usec", &cpu },
        { "network-bytes-in", &in }, { "network-bytes-out", &out }, { "commands", &calls } };
    if (row->type != REDIS_REPLY_ARRAY || row->elements != 2 ||
        row->element[0]->type != REDIS_REPLY_INTEGER || row->element[0]->integer < 0 ||
        row->element[0]->integer >= SLOT_COUNT)
        return;
    unsigned slot = (unsigned)row->element[0]->integer;
    const redisReply *stats = row->element[1];
    for (size_t i = 0; i + 1 < stats->elements; i += 2) {
        struct bytes name;
        const redisReply *value = stats->element[i + 1];
        if (!reply_text(stats->element[i], &name) || value->type != REDIS_REPLY_INTEGER)
            continue;
        for (size_t known = 0; known < sizeof all / sizeof *all; known++)
            if (bytes_is(name, all[known].name))
                *all[known].value = value->integer;
    }
    if (keys < 0 || keys > INT32_MAX || !slot_set_has(counting->span, slot))
        return;
    slot_set_remove(counting->span, slot);
    counting->count->answered++;
    key_count_keep(counting->count, slot, keys, bytes);
    slot_load_keep(counting->count->model, slot, cpu >= 0 ? SLOT_LOAD_COUNTED : SLOT_LOAD_OFF,
        (uint64_t)cpu, (uint64_t)in + (uint64_t)out, calls);
}

/* Nothing more can be learnt about these slots. */
static void key_count_give_up(struct model_key_count *count, const struct slot_set *slots)
{
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (slot_set_has(slots, s))
            slot_load_keep(count->model, s, SLOT_LOAD_NOT_TOLD, 0, 0, -1);
    count->answered += slot_set_count(slots);
    count->failed += slot_set_count(slots);
}

/* Slots missing from the answer are requested one by one: all of them, if the node doesn't support
 * the command. */
static void key_count_take_stats(struct counting *counting, const redisReply *reply)
{
    for (size_t i = 0; reply != NULL && reply->type == REDIS_REPLY_ARRAY && i < reply->elements;
        i++)
        key_count_take_stats_of(counting, reply->element[i]);
    if (counting->count->stats_only) {
        key_count_give_up(counting->count, counting->span);
        return;
    }
    slot_set_add_all(&counting->count->slots, counting->span);
}

/* Asks the slot's owner about it, and about the owner's other slots in the same span. */
static void key_count_ask_stats(struct model_key_count *count, unsigned first)
{
    char from[16], to[16];
    int owner = count->model->slots[first].owner;
    unsigned last = first / SPAN * SPAN + SPAN - 1;
    struct slot_set span = {};
    for (unsigned s = first; s <= last; s++) {
        if (slot_set_has(&count->spans, s) && count->model->slots[s].owner == owner) {
            slot_set_remove(&count->spans, s);
            slot_set_add(&span, s);
        }
    }
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("SLOT-STATS"), BYTES("SLOTSRANGE"),
        key_count_number(from, first), key_count_number(to, last) };
    if (key_count_can_ask(count, owner)) {
        key_count_send(count, owner, 0, first, key_count_take_stats, argv, 5)->span =
            memory_copy(&span, sizeof span);
    } else {
        key_count_give_up(count, &span);
    }
}

/* --- hidden keys --- */

static void key_count_take_hidden(struct counting *counting, const redisReply *reply)
{
    struct model_key_count *count = counting->count;
    int node = model_find_id(count->model, &counting->node);
    if (node != MODEL_NOBODY)
        hidden_keys_take(&count->hidden, counting->slot, reply, count->model->nodes[node]);
}

static void key_count_ask_hidden(struct model_key_count *count, const struct asked_node *asked)
{
    int node = model_find_id(count->model, &asked->id);
    if (!asked->all || !key_count_can_ask(count, node) ||
        !model_node_may_hide_keys(count->model->nodes[node]))
        return;
    for (unsigned i = 0; i < HIDDEN_KEYS_REQUESTS; i++)
        key_count_send(count, node, 0, i, key_count_take_hidden, hidden_keys_requests[i].argv,
            hidden_keys_requests[i].argc);
}

/* --- the whole count --- */

static bool key_count_take_first(struct slot_set *set, unsigned *slot)
{
    unsigned first = 0, last;
    if (!slot_set_next_range(set, &first, &last))
        return false;
    slot_set_remove(set, first);
    *slot = first;
    return true;
}

/* Requests to one node follow each other, so that many of them are written and read at once. */
static void key_count_ask_next_node(struct model_key_count *count)
{
    struct asked_node *next = &count->nodes[count->asked++];
    int node = model_find_id(count->model, &next->id);
    count->slots = count->unowned;
    if (next->all) {
        slot_set_add_range(&count->slots, 0, SLOT_COUNT - 1);
        if (node != MODEL_NOBODY) {
            count->model->nodes[node]->strays_at = client_now();
            count->model->nodes[node]->strays_unknown = false;
        }
    }
}

/* Asks for as many of these slots as fit into the window. */
static void key_count_ask_range(struct model_key_count *count, unsigned first, unsigned last)
{
    for (unsigned slot = first; slot <= last && count->waiting < WINDOW; slot++) {
        int node = count->nodes == NULL
                       ? count->model->slots[slot].owner
                       : model_find_id(count->model, &count->nodes[count->asked - 1].id);
        slot_set_remove(&count->slots, slot);
        key_count_ask_keys(count, node, slot);
    }
}

/* Replies count toward maxmemory, and those of SLOT-STATS are large. So a node that would evict keys
 * for them is asked for one span at a time. */
static bool key_count_may_ask_stats(const struct model_key_count *count, unsigned slot)
{
    enum { ALL_REPLIES_BYTES = 8 * 1024 * 1024 };
    int owner = count->model->slots[slot].owner;
    return count->waiting == 0 || owner == MODEL_NOBODY ||
           capacity_find_room(count->model->nodes[owner], ALL_REPLIES_BYTES, false) !=
               CAPACITY_EVICTS;
}

/* Sends the next requests. False: nothing is left to ask, or not now. */
static bool key_count_ask_next(struct model_key_count *count)
{
    unsigned slot = 0, last;
    if (key_count_take_first(&count->open, &slot))
        key_count_ask_open(count, slot);
    else if (slot_set_next_range(&count->spans, &slot, &last)) {
        if (!key_count_may_ask_stats(count, slot))
            return false;
        key_count_ask_stats(count, slot);
    } else if (slot_set_next_range(&count->slots, &slot, &last))
        key_count_ask_range(count, slot, last);
    else if (count->asked < count->node_count)
        key_count_ask_next_node(count);
    else if (count->compared < count->node_count && count->waiting == 0)
        key_count_ask_hidden(count, &count->nodes[count->compared++]);
    else if (count->sampling < SAMPLED_MAX && key_count_take_first(&count->unsampled, &slot))
        key_count_ask_names(count, slot);
    else
        return false;
    return true;
}

static void key_count_continue(evutil_socket_t fd, short what, void *context)
{
    struct model_key_count *count = context;
    while (count->waiting < WINDOW && key_count_ask_next(count)) {
    }
    if (count->waiting == 0) {
        void (*done)(void *, unsigned) = count->done;
        void *done_context = count->context;
        unsigned failed = count->failed;
        model_key_count_cancel(count);
        done(done_context, failed);
    }
}

static struct model_key_count *key_count_new(
    struct model *model, void (*done)(void *context, unsigned failed), void *context)
{
    struct model_key_count *count = memory_alloc_zeroed(1, sizeof *count);
    count->model = model;
    count->done = done;
    count->context = context;
    count->next = evtimer_new(client_base(model_poll_client(model)), key_count_continue, count);
    event_active(count->next, EV_TIMEOUT, 0);
    return count;
}

struct model_key_count *model_key_count_start(struct model *model, const struct slot_set *set,
    bool bytes, void (*done)(void *context, unsigned failed), void *context)
{
    struct model_key_count *count = key_count_new(model, done, context);
    count->spans = *set;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (slot_set_has(set, s) && open_slots_has(model, s))
            slot_set_add(&count->open, s);
    count->wanted = slot_set_count(set);
    count->bytes = bytes;
    return count;
}

struct model_key_count *model_key_count_start_loads(struct model *model, const struct slot_set *set,
    void (*done)(void *context, unsigned failed), void *context)
{
    struct model_key_count *count = key_count_new(model, done, context);
    count->spans = *set;
    count->wanted = slot_set_count(set);
    count->stats_only = true;
    return count;
}

void model_key_count_outdated(const struct model *model, const struct slot_set *slots, bool bytes,
    int64_t max_age_ms, struct slot_set *outdated)
{
    int64_t now = client_now();
    *outdated = (struct slot_set){};
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        bool known = model->slot_keys[s] != MODEL_KEYS_UNKNOWN &&
                     (!bytes || (model->slot_bytes[s] != MODEL_KEYS_UNKNOWN &&
                                    !slot_set_has(&model->slots_unmeasured, s)));
        if (slot_set_has(slots, s) && model->slots[s].owner != MODEL_NOBODY &&
            model->slots[s].served && (!known || now - model->slot_keys_at[s] > max_age_ms))
            slot_set_add(outdated, s);
    }
}

/* Slots that have no owner, or that their owner has lost. A cluster that has no slots yet has no
 * keys either. */
static void key_count_find_unowned(const struct model *model, struct slot_set *unowned)
{
    for (unsigned s = 0; model->covered > 0 && s < SLOT_COUNT; s++)
        if (model->slots[s].owner == MODEL_NOBODY || model->slots[s].denied)
            slot_set_add(unowned, s);
}

static int key_count_compare_nodes(const void *a, const void *b)
{
    const struct asked_node *one = a, *other = b;
    if (one->all != other->all)
        return one->all ? -1 : 1;
    return one->due < other->due ? -1 : one->due > other->due;
}

/* Whether the node is a replica that may have to take over, and would then delete its strays. */
static bool key_count_is_successor(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    return primary != MODEL_NOBODY && model_node_deletes_strays_if_promoted(node) &&
           (model_node_is_lost(model->nodes[primary]) || recovery_is_last_copy(model, index));
}

/* While keys are being added and deleted, a node's total and its per-slot counts are from different
 * moments. So a node that seems to have fewer keys than its slots may still have strays.
 *
 * Nodes take turns. Those with strays are checked sooner, since the keys may have been moved to
 * their owner, but not so often that the other nodes starve. */
struct model_key_count *model_key_count_start_elsewhere(
    struct model *model, size_t most, void (*done)(void *context, unsigned failed), void *context)
{
    struct model_key_count *count = key_count_new(model, done, context);
    count->nodes = memory_alloc((model->node_count + 1) * sizeof *count->nodes);
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        bool answers = (!node->replica || key_count_is_successor(model, (int)i)) && node->member &&
                       node->contact == MODEL_ANSWERED;
        bool differs = node->figures.keys != model_key_count_sum(model, &node->slots);
        if (!answers || !differs) {
            node->stray_count = 0;
            node->hidden_keys = 0;
            node->strays_unknown = node->hidden_keys_unknown = node->hidden_keys_postponed = false;
        }
        node->counted = (struct slot_set){};
        if (answers)
            count->nodes[count->node_count++] = (struct asked_node){ node->id, differs,
                node->strays_at - (node->stray_count > 0 ? STRAYS_AHEAD_MS : 0) };
    }
    qsort(count->nodes, count->node_count, sizeof *count->nodes, key_count_compare_nodes);
    key_count_find_unowned(model, &count->unowned);
    unsigned unowned = slot_set_count(&count->unowned);
    for (size_t i = 0; i < count->node_count; i++) {
        count->nodes[i].all &= i < most;
        count->wanted += count->nodes[i].all ? SLOT_COUNT : unowned;
    }
    return count;
}

struct model_key_count *model_key_count_start_at(struct model *model, const int *nodes,
    size_t node_count, void (*done)(void *context, unsigned failed), void *context)
{
    struct model_key_count *count = key_count_new(model, done, context);
    count->nodes = memory_alloc((node_count + 1) * sizeof *count->nodes);
    for (size_t i = 0; i < node_count; i++) {
        count->nodes[i] = (struct asked_node){ .id = model->nodes[nodes[i]]->id, .all = true };
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (model->slots[s].importing_at == nodes[i] &&
                model->slots[s].migrating_to == MODEL_NOBODY)
                slot_set_add(&count->open, s);
    }
    count->node_count = node_count;
    count->wanted = (unsigned)node_count * SLOT_COUNT;
    return count;
}

void model_key_count_cancel(struct model_key_count *count)
{
    if (count == NULL)
        return;
    while (count->first != NULL) {
        struct counting *counting = count->first;
        count->first = counting->next;
        client_request_forget(counting->request);
        key_count_free_request(counting);
    }
    connections_close(&count->databases);
    event_free(count->next);
    free(count->nodes);
    free(count);
}

void model_key_count_progress(
    const struct model_key_count *count, unsigned *wanted, unsigned *answered)
{
    *wanted = count->wanted;
    *answered = count->answered - count->sampling - slot_set_count(&count->unsampled);
}

int64_t model_key_count_sum(const struct model *model, const struct slot_set *set)
{
    int64_t keys = 0;
    unsigned first = 0, last;
    for (; slot_set_next_range(set, &first, &last); first = last + 1) {
        for (unsigned s = first; s <= last; s++) {
            if (model->slot_keys[s] == MODEL_KEYS_UNKNOWN)
                return -1;
            keys += model->slot_keys[s];
        }
    }
    return keys;
}
