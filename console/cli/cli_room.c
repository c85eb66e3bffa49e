/* Each node has a budget: the memory that it had left when it was last asked. Keys are charged many
 * times what they are likely to need, and the node is asked again when the budget is spent. So a bad
 * estimate only costs round trips: a node with plenty of room is rarely asked, and one that is
 * nearly full is asked before every key. */
#include "console/cli/cli_room.h"

#include "common/memory.h"
#include "common/rdb_skip.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/capacity.h"
#include "console/model/clocks.h"
#include "console/model/format.h"
#include <stdlib.h>

enum {
    RESERVE = 256 * 1024, /* bytes that stay free, for the buffers of connections */
    KEY_BYTES = 64,       /* besides name and value */
    CHARGE = 16,          /* times the need of a key is taken from the budget */
    UNPACKING = 16,       /* times the need of a packed value: 2 bytes can become an entry of 64 */
    BUDGET_MS = 1000,     /* after this long, clients may have used the room */
};

struct cli_room_node {
    struct node_id id; /* empty: the address was not known at the beginning */
    struct address address;
    char name[64];
    int64_t evicted; /* its evicted_keys at the beginning; -1: not known */
    bool limited;    /* it could evict keys when it was last asked */
    int64_t budget;  /* bytes */
    int64_t asked;   /* client_now(); 0: not yet */
};

/* Without INFO, only the node's directives can show that it has no limit. */
bool cli_room_is_limited(const struct model_node *node)
{
    return (node->figures_at != 0 ? node->figures.memory_max > 0
                                  : setting_number(&node->settings, SETTING_MAXMEMORY, 1) > 0) &&
           strcmp(node->settings.values[SETTING_MAXMEMORY_POLICY], "noeviction") != 0;
}

/* --- the plan --- */

/* The node that gets the new keys of a slot. */
static int cli_room_receiver(const struct model_slot *slot)
{
    return slot->migrating_to != MODEL_NOBODY ? slot->migrating_to : slot->owner;
}

/* Returns whether the node would evict keys for these bytes. Sets `why` unless it has room. The
 * bytes are an estimate, which can be three times too high. */
static bool cli_room_would_evict(
    const struct cli_room *room, int index, int64_t bytes, bool exact, struct error *why)
{
    const struct model *model = room->cli->model;
    struct capacity_arrival arrival = { bytes, room->expiring, .is_upper_bound = !exact,
        .reserve = capacity_backlog_growth(model->nodes[index], bytes) };
    why->text[0] = '\0';
    if (bytes > 0 && model->nodes[index]->contact == MODEL_ANSWERED &&
        model->nodes[index]->figures_at == 0 && cli_room_is_limited(model->nodes[index])) {
        error_set(why, "%s refuses INFO, so it may evict keys without slotctl noticing",
            finding_node_name(model, index).text);
        return true;
    }
    return capacity_check_arrival(model->nodes[index], finding_node_name(model, index).text,
               arrival, why) == CAPACITY_EVICTS;
}

/* Sets *ms to how far the node's clock is ahead of this host's. False: that isn't known. */
static bool cli_room_read_clock(struct cli *cli, const struct model_node *node, int64_t *ms)
{
    *ms = node->clock_ahead;
    if (node->figures.clock_us > 0 || node->contact != MODEL_ANSWERED)
        return node->figures.clock_us > 0;
    struct error error;
    int64_t before = client_wall_clock(), clock;
    redisReply *reply = client_node_ask(
        cli_connection(cli, &node->address), &BYTES("TIME"), 1, cli_request_ms(cli), &error);
    bool is_known = reply_time(reply, &clock);
    freeReplyObject(reply);
    int64_t after = client_wall_clock(); /* the node has read its clock in between */
    if (is_known)
        *ms = clock > after ? clock - after : clock < before ? clock - before : 0;
    return is_known;
}

/* Expiry times are absolute, and the plan can't know all of them: they may be inside hashes, or be
 * set while `import --follow` runs. */
int cli_room_check_clocks(const struct cli_room *room)
{
    struct cli *cli = room->cli;
    struct format apart;
    for (int i = 0; i < (int)cli->model->node_count; i++) {
        const struct model_node *node = cli->model->nodes[i];
        int64_t ms;
        if (node->slot_count == 0 || !cli_room_read_clock(cli, node, &ms))
            continue;
        ms -= room->source_ahead;
        if (llabs(ms) <= CLOCKS_APART_MS)
            continue;
        cli_announce(cli,
            "warning: the clock of %s is %s %s that of %s, so keys may expire at the wrong time",
            finding_node_name(cli->model, i).text, format_duration(&apart, llabs(ms)),
            ms > 0 ? "ahead of" : "behind", room->source_ahead != 0 ? "the source" : "this host");
        if (room->accepted || cli->options.dry_run)
            break;
        return cli_fail(cli, CLI_PROBLEM,
            "nothing was written, because the clocks differ. Synchronize them, or add "
            "--accept-loss");
    }
    return CLI_DONE;
}

int cli_room_announce(struct cli_room *room, double certain)
{
    struct cli *cli = room->cli;
    struct error why, refusal = { "" };
    bool is_unknown = false;
    int code = cli_room_check_clocks(room);
    if (code != CLI_DONE)
        return code;
    const struct model_node *unread = model_find_unread_primary(cli->model);
    if (unread != NULL)
        cli_announce(cli,
            "warning: %s doesn't answer INFO, so slotctl can't detect a restart, a flush, or keys "
            "missing from its replicas. Compare the key counts of all nodes afterwards, or connect "
            "as a user who may run INFO",
            finding_node_name(cli->model, model_find_id(cli->model, &unread->id)).text);
    json_decref(room->confirmed);
    room->confirmed = json_object();
    for (int i = 0; i < (int)cli->model->node_count; i++) {
        int64_t bytes = 0;
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
            bytes += cli_room_receiver(&cli->model->slots[slot]) == i ? room->bytes[slot] : 0;
        if (cli_room_would_evict(room, i, bytes, certain >= 1, &why) && !cli->options.yes)
            json_object_set_new(room->confirmed, cli->model->nodes[i]->id.text, json_true());
        if (why.text[0] != '\0')
            cli_announce(cli, "%s", why.text);
        struct error least;
        if (cli_room_would_evict(room, i, (int64_t)((double)bytes * certain), true, &least)) {
            refusal = why;
            is_unknown = cli->model->nodes[i]->figures_at == 0;
        }
    }
    if (refusal.text[0] == '\0' || room->accepted || !cli->options.yes || cli->options.dry_run)
        return CLI_DONE;
    return cli_fail(cli, CLI_PROBLEM,
        "nothing was written: %s. %s, add --accept-loss, or omit --yes and "
        "confirm the plan at the prompt",
        refusal.text, is_unknown ? "Allow this user to run INFO" : "Raise its maxmemory");
}

/* --- while keys are written --- */

/* The model's maxmemory-policy is read less often than INFO, and may be outdated. */
static bool cli_room_may_be_limited(const struct model_node *node)
{
    return node->figures.memory_max > 0 || cli_room_is_limited(node);
}

static bool cli_room_has_limits(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (cli_room_may_be_limited(model->nodes[i]))
            return true;
    return false;
}

void cli_room_begin(struct cli_room *room)
{
    const struct model *model = room->cli->model;
    if (cli_room_has_limits(model)) /* the plan's counts of evictions may be old */
        cli_model(room->cli);
    room->capacity = model->node_count + 1;
    room->nodes = memory_alloc_zeroed(room->capacity, sizeof *room->nodes);
    for (room->count = 0; room->count < model->node_count; room->count++) {
        const struct model_node *node = model->nodes[room->count];
        struct cli_room_node *own = &room->nodes[room->count];
        *own = (struct cli_room_node){ .id = node->id,
            .address = node->address,
            .evicted = node->figures_at != 0 ? node->figures.evicted : -1 };
        model_node_name(model, (int)room->count, own->name, sizeof own->name);
    }
}

static struct cli_room_node *cli_room_find(const struct cli_room *room, const struct node_id *id)
{
    for (size_t i = 0; i < room->count; i++)
        if (node_id_equal(&room->nodes[i].id, id))
            return &room->nodes[i];
    return NULL;
}

/* Adds the node if its address is new. The pointer is valid until the next call. */
static struct cli_room_node *cli_room_at(struct cli_room *room, const struct address *address)
{
    char name[ADDRESS_TEXT_MAX];
    for (size_t i = 0; i < room->count; i++)
        if (address_equal(&room->nodes[i].address, address))
            return &room->nodes[i];
    MEMORY_RESERVE(room->nodes, room->capacity, room->count + 1);
    struct cli_room_node *node = &room->nodes[room->count++];
    *node = (struct cli_room_node){ .address = *address, .evicted = -1 };
    address_format(name, address);
    text_print(node->name, sizeof node->name, "%s", name);
    return node;
}

bool cli_room_is_watched(const struct cli_room *room, int node)
{
    if (room == NULL || room->accepted)
        return false;
    const struct model *model = room->cli->model;
    if (node == MODEL_NOBODY)
        return cli_room_has_limits(model);
    return cli_room_may_be_limited(model->nodes[node]) &&
           json_object_get(room->confirmed, model->nodes[node]->id.text) == NULL;
}

/* A node with lower limits for compact encodings converts such a value to a hash table. */
static bool cli_room_is_packed(struct bytes payload)
{
    static const uint8_t types[] = { RDB_TYPE_HASH_ZIPMAP, RDB_TYPE_SET_INTSET,
        RDB_TYPE_ZSET_ZIPLIST, RDB_TYPE_HASH_ZIPLIST, RDB_TYPE_HASH_LISTPACK,
        RDB_TYPE_ZSET_LISTPACK, RDB_TYPE_SET_LISTPACK, RDB_TYPE_HASH_LISTPACK_EXPIRIES };
    return payload.len > 0 && memchr(types, payload.data[0], sizeof types) != NULL;
}

/* Allocators round sizes up, hash tables double, and the request is in memory as well. */
int64_t cli_room_need(struct bytes name, struct bytes payload)
{
    uint64_t value = rdb_payload_memory(payload) * (cli_room_is_packed(payload) ? UNPACKING : 1);
    return 2 * (int64_t)(KEY_BYTES + name.len + value + payload.len);
}

bool cli_room_take(struct cli_room *room, const struct address *address, int64_t need)
{
    struct cli_room_node *node = cli_room_at(room, address);
    if ((node->limited && node->budget < CHARGE * need) || client_now() - node->asked > BUDGET_MS)
        return false;
    node->budget -= CHARGE * need;
    return true;
}

void cli_room_forget_budgets(struct cli_room *room)
{
    for (size_t i = 0; room != NULL && i < room->count; i++)
        room->nodes[i].asked = 0;
}

/* Sets the node's budget from its reply to INFO. */
static bool cli_room_read_info(struct cli_room_node *node, struct bytes info, const char *what,
    int64_t need, struct error *why)
{
    struct bytes policy;
    struct format size, needed;
    int64_t max = reply_field_number(info, "maxmemory", 0);
    int64_t left = max - reply_field_number(info, "used_memory", 0) +
                   reply_field_number(info, "mem_not_counted_for_evict", 0);
    int64_t evicted = reply_field_number(info, "evicted_keys", -1);
    if (node->evicted < 0)
        node->evicted = evicted;
    node->asked = client_now();
    node->limited = max > 0 && !(reply_field(info, "maxmemory_policy", &policy) &&
                                   bytes_is(policy, "noeviction"));
    node->budget = left - RESERVE - CHARGE * need;
    if (evicted > node->evicted)
        return error_set(why, "%s has evicted keys: raise its maxmemory", node->name);
    return !node->limited || left - RESERVE >= need ||
           error_set(why,
               "stopped, because %s has only %s left below its maxmemory, and might evict keys: "
               "writing %s is estimated to need up to %s. Raise the maxmemory, or add "
               "--accept-loss",
               node->name, format_bytes(&size, left > 0 ? left : 0), what,
               format_bytes(&needed, need + RESERVE));
}

bool cli_room_ask(struct cli_room *room, const struct address *address, const char *what,
    int64_t need, struct error *why)
{
    struct cli_room_node *node = cli_room_at(room, address);
    struct bytes argv[] = { BYTES("INFO") }, info;
    redisReply *reply = client_node_ask(
        cli_connection(room->cli, &node->address), argv, 1, cli_request_ms(room->cli), why);
    if (reply == NULL)
        return false;
    bool ok = !reply_is_error(reply) && reply_text(reply, &info)
                  ? cli_room_read_info(node, info, what, need, why)
                  : error_set(why, "%s refuses INFO, so its free memory isn't known", node->name);
    freeReplyObject(reply);
    return ok;
}

/* --- the result --- */

bool cli_room_report(struct cli_room *room, struct error *why)
{
    struct cli *cli = room->cli;
    struct format keys;
    int64_t total = 0;
    if (cli_room_has_limits(cli->model)) /* otherwise the last poll is recent enough */
        cli_model(cli);
    for (size_t i = 0; i < cli->model->node_count; i++) {
        const struct model_node *now = cli->model->nodes[i];
        const struct cli_room_node *node = cli_room_find(room, &now->id);
        int64_t before = node != NULL ? node->evicted : 0; /* NULL: added during the copy */
        if (before < 0 || now->figures.evicted <= before)
            continue;
        total += now->figures.evicted - before;
        cli_print(cli, "%s reached its maxmemory and evicted %s\n",
            finding_node_name(cli->model, (int)i).text,
            format_keys(&keys, now->figures.evicted - before));
    }
    cli_set(cli, "evicted", json_integer(total));
    return total == 0 ||
           error_set(why, "%s lost to eviction, which affects both existing and newly written keys",
               format_keys(&keys, total));
}

void cli_room_free(struct cli_room *room)
{
    json_decref(room->confirmed);
    free(room->nodes);
}
