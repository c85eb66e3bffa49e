/* One record at a time goes through these steps, and leaves them as soon as no key is missing, or
 * clients may have deleted the missing ones:
 *
 *   1. Poll the nodes, and count the keys of its slots at their current owners.
 *   2. Read the statistics of source and target, and of any other owner of slots that lack keys.
 *   3. Count all slots on the primaries involved, because a failover can leave keys behind.
 *   4. Poll again. The counts prove a loss only if no slot or key has moved since step 1.
 *
 * The record of a drain is kept until the drain is over, with the counts of its last comparison.
 * It is compared again before the last slot leaves, and whenever its target has changed. Any record
 * is also kept until its target has saved (move_unsaved.h). */
#include "console/operation/move_recount.h"
#include "common/crc64.h"
#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/key_count.h"
#include "console/model/open_slots.h"
#include "console/model/poll.h"
#include "console/model/recovery.h"
#include "console/operation/interrupted.h"
#include "console/operation/last_seen.h"
#include "console/operation/move_record.h"
#include "console/operation/move_unsaved.h"
#include "console/operation/plan_build.h"
#include "console/operation/state_file.h"
#include <event2/event.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    POLL_MS = 5,
    WATCH_MS = 500, /* how often failed nodes are looked for between passes */
    REPEAT_MS = 5000,
    BACKOFF_MS = 60000, /* after a pass that has counted keys */
    LIMIT_MS = 60000,
};

struct move_recount {
    struct model *model;
    struct event *timer; /* calls `next` when the model has completed `rounds` */
    void (*next)(struct move_recount *recount);
    uint64_t rounds;
    char cursor[MOVE_RECORD_NAME_SIZE];
    uint64_t nodes_digest;             /* at the start of the pass */
    int64_t next_pass_at;              /* client_now() */
    unsigned postponed;                /* records */
    bool has_counted;                  /* in this pass over the records */
    bool is_done;                      /* with a pass, and the next one has not begun */
    struct move_recount_source source; /* all zeroes: the moves of all sources are compared */
    struct error loss;                 /* the first that was found; empty: none */

    struct move_record_file *file; /* owned; NULL: the record has none */
    struct move_record record;
    bool is_partial; /* slots were left out of the record */
    struct move_shortfall shortfall;
    struct model_slot slots[SLOT_COUNT]; /* of the model in step 1 */
    int32_t slot_keys[SLOT_COUNT];       /* the same */
    uint64_t reorderings;                /* the same */
    int64_t counted_at;                  /* client_now() at the start of step 3 */
    struct model_key_count *count;       /* NULL: none is running */
    struct client_node *connection;      /* owned; to the node that is asked in step 2 */
    int asked;                           /* the ends, and then the nodes of the model */
    bool asks_successor;                 /* that node may have taken over from the source */
};

static void move_recount_open_next(struct move_recount *recount);

static void move_recount_later(
    struct move_recount *recount, int ms, void (*next)(struct move_recount *))
{
    recount->next = next;
    event_add(recount->timer, &(struct timeval){ ms / 1000, ms % 1000 * 1000 });
}

static void move_recount_on_timer(evutil_socket_t fd, short what, void *context)
{
    struct move_recount *recount = context;
    if (recount->model->rounds < recount->rounds)
        move_recount_later(recount, POLL_MS, recount->next);
    else
        recount->next(recount);
}

static void move_recount_poll(struct move_recount *recount, void (*next)(struct move_recount *))
{
    recount->rounds = model_poll_request_round(recount->model);
    move_recount_later(recount, POLL_MS, next);
}

static bool move_recount_has_source(const struct move_recount *recount)
{
    return recount->source.done != NULL;
}

static int move_recount_find(const struct move_recount *recount, enum move_end end)
{
    return model_find_id(recount->model, &recount->record.ids[end]);
}

/* The target, if it is the process that has received the keys; otherwise NULL. */
static const struct model_node *move_recount_find_same_target(const struct move_recount *recount)
{
    const char *run_id = recount->record.before[MOVE_TARGET].run_id;
    int target = move_recount_find(recount, MOVE_TARGET);
    const struct model_node *node = target != MODEL_NOBODY ? recount->model->nodes[target] : NULL;
    return node != NULL && run_id[0] != '\0' && strcmp(run_id, node->run_id) == 0 ? node : NULL;
}

/* --- the end of a record --- */

static void move_recount_close(struct move_recount *recount, bool is_settled)
{
    move_record_close(recount->file, is_settled);
    recount->file = NULL;
    move_recount_later(recount, 0, move_recount_open_next);
}

/* A record that can't be counted stops a drain of its source. If its target has failed, it also
 * protects the files of the source's shard, which may have the last copy of the keys. A dismissal
 * lifts only a restriction that was already in force. A new count starts over. */
static void move_recount_postpone(struct move_recount *recount)
{
    struct move_record *record = &recount->record;
    const struct model_node *target = move_recount_find_same_target(recount);
    bool has_source = move_recount_has_source(recount);
    bool has_failed = target == NULL || model_node_is_lost(target);
    struct move_status status = record->status;
    if (status.refused_at == 0 ? has_source || has_failed
                               : has_source && !status.has_stopped_drain) {
        status.has_stopped_drain = has_source;
        status.refused_at = client_wall_clock();
        move_record_save_status(recount->file, record, status);
    }
    bool is_dismissed = has_source && record->status.refused_at < recount->model->log.dismissed;
    recount->postponed += !is_dismissed;
    move_recount_close(recount, false);
}

static void move_recount_end_with_loss(
    struct move_recount *recount, bool is_certain, const struct error *text)
{
    if (recount->loss.text[0] == '\0')
        recount->loss = *text;
    if (last_seen_save_move_loss(
            recount->model, &recount->record.ids[MOVE_SOURCE], is_certain, text->text))
        move_recount_close(recount, !recount->is_partial);
    else
        move_recount_postpone(recount);
}

/* The keys that the target has evicted without the user's consent. They may be from any slot. */
static int64_t move_recount_count_evictions(const struct move_recount *recount)
{
    const struct model_node *target = move_recount_find_same_target(recount);
    return target != NULL && !recount->record.may_evict
               ? target->figures.evicted - recount->record.before[MOVE_TARGET].evicted
               : 0;
}

/* The source, or its successor, if it has yet to give up its last slot in a drain. */
static int move_recount_find_drained(const struct move_recount *recount)
{
    return interrupted_find_drained(recount->model, &recount->record.ids[MOVE_SOURCE]);
}

/* The target, if the source has become its replica; otherwise NULL. */
static const struct model_node *move_recount_find_followed(const struct move_recount *recount)
{
    const struct model *model = recount->model;
    int source = move_recount_find(recount, MOVE_SOURCE),
        target = move_recount_find(recount, MOVE_TARGET);
    return source != MODEL_NOBODY && target != MODEL_NOBODY &&
                   plan_primary_of(model, source) == target
               ? model->nodes[target]
               : NULL;
}

/* If the emptied source follows the target, a drain lasts until some replica has the keys. */
static bool move_recount_is_drain_over(const struct move_recount *recount)
{
    const struct model_node *target = move_recount_find_followed(recount);
    int replica = target != NULL ? model_best_replica(recount->model, target) : MODEL_NOBODY;
    return move_recount_find_drained(recount) == MODEL_NOBODY &&
           (replica == MODEL_NOBODY || recount->model->nodes[replica]->figures.link_up);
}

/* Whether a replica that hangs or is disconnected could replace the target, and none is in sync. */
static bool move_recount_awaits_replica(const struct move_recount *recount)
{
    const struct model_node *target = move_recount_find_same_target(recount);
    bool any = false;
    for (size_t i = 0; target != NULL && i < recount->model->node_count; i++) {
        const struct model_node *node = recount->model->nodes[i];
        if (!node->replica || !node_id_equal(&node->primary, &target->id))
            continue;
        if (finding_has_figures(node) && node->figures.link_up)
            return false;
        any |= node->contact != MODEL_PORT_CLOSED;
    }
    return any;
}

static bool move_recount_is_settled(const struct move_recount *recount)
{
    return move_recount_is_drain_over(recount) && !move_recount_awaits_replica(recount) &&
           move_unsaved_find(recount->model, &recount->record).keys == 0;
}

/* The slots of the record that are open, or that the source's shard owns, perhaps again. */
static int32_t move_recount_count_unmoved(const struct move_recount *recount)
{
    const struct model *model = recount->model;
    int source = move_recount_find(recount, MOVE_SOURCE);
    int primary = source != MODEL_NOBODY ? plan_primary_of(model, source) : MODEL_NOBODY;
    if (move_recount_find_followed(recount) != NULL)
        primary = MODEL_NOBODY;
    int32_t count = 0;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        count += recount->record.keys[s] > 0 &&
                 (open_slots_has(model, s) || model->slots[s].owner == primary);
    return count;
}

/* The record of a later move has only the keys that are left at the source. So this one is kept
 * until its slots are closed, and until a source that is being drained has given up its last
 * slot. */
static void move_recount_end_complete(struct move_recount *recount)
{
    int64_t evicted = move_recount_count_evictions(recount);
    if (evicted > 0) {
        struct format keys;
        struct error text;
        error_set(&text, "%s has reached its maxmemory and evicted %s since the move from %s began",
            recount->record.names[MOVE_TARGET], format_keys(&keys, evicted),
            recount->record.names[MOVE_SOURCE]);
        move_recount_end_with_loss(recount, false, &text);
        return;
    }
    struct move_status status = recount->record.status;
    status.refused_at = 0;
    if (move_recount_has_source(recount)) { /* the move may still be running */
        move_record_save_status(recount->file, &recount->record, status);
        move_recount_close(recount, false);
        return;
    }
    const struct model *model = recount->model;
    bool any_open = false;
    status =
        (struct move_status){ .is_compared = true, .unmoved = move_recount_count_unmoved(recount) };
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        bool is_open = recount->record.keys[s] > 0 && open_slots_has(model, s);
        any_open |= is_open;
        if (slot_set_has(&recount->shortfall.slots, s)) {
            recount->record.keys[s] =
                (uint32_t)(recount->slot_keys[s] + (is_open ? model->open_keys[s] : 0));
            move_record_save_slot(recount->file, &recount->record, s);
        }
    }
    move_record_save_status(recount->file, &recount->record, status);
    move_recount_close(recount, !any_open && move_recount_is_settled(recount));
}

/* --- what the model says --- */

/* Other moves may still be working on the slots that stay with the source. */
static void move_recount_leave_out_staying(struct move_recount *recount)
{
    int source = model_find_id(recount->model, &recount->source.id);
    for (unsigned s = 0; source != MODEL_NOBODY && s < SLOT_COUNT; s++) {
        const struct model_slot *slot = &recount->model->slots[s];
        if (recount->record.keys[s] > 0 && slot->owner == source &&
            !slot_set_has(&recount->source.leaving, s)) {
            recount->record.keys[s] = 0;
            recount->is_partial = true;
        }
    }
}

/* An atomic migration continues without slotctl, and can lose keys until it ends. */
static bool move_recount_is_possible(const struct move_recount *recount)
{
    const struct model *model = recount->model;
    for (int end = 0; end < MOVE_ENDS && !move_recount_has_source(recount); end++) {
        int node = move_recount_find(recount, end);
        if (node != MODEL_NOBODY && model_node_is_migrating(model->nodes[node]))
            return false;
    }
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (recount->record.keys[s] > 0 && (!model->slots[s].served || model->slots[s].denied ||
                                               model->slots[s].second_owner != MODEL_NOBODY ||
                                               open_slots_lost_target(model, s) != MODEL_NOBODY))
            return false;
    return true;
}

/* Whether the node is a primary that can have some of the missing keys. */
static bool move_recount_is_involved(const struct move_recount *recount, int index)
{
    const struct model *model = recount->model;
    if (model->nodes[index]->replica || model_node_is_lost(model->nodes[index]))
        return false;
    for (int end = 0; end < MOVE_ENDS; end++) {
        int node = move_recount_find(recount, end);
        if (node == MODEL_NOBODY || model_node_is_lost(model->nodes[node]) ||
            plan_primary_of(model, node) == index)
            return true; /* the successor of a lost node isn't always known */
    }
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (slot_set_has(&recount->shortfall.slots, s) &&
            (model->slots[s].owner == index || open_slots_other_end(model, s) == index))
            return true;
    return false;
}

/* Redis hides the keys of slots that it neither owns nor imports. They can't be counted while it
 * imports any other slot. The last view of a lost node may show an import that has long ended. */
static bool move_recount_may_hide_keys(const struct move_recount *recount, enum move_end end)
{
    int index = move_recount_find(recount, end);
    const struct model_node *node = index != MODEL_NOBODY ? recount->model->nodes[index] : NULL;
    if (node == NULL || model_node_is_lost(node) || !model_node_may_hide_keys(node))
        return false;
    struct slot_set visible = node->slots;
    bool is_importing = false;
    for (size_t i = 0; i < node->view.move_count; i++) {
        is_importing |= node->view.moves[i].importing;
        slot_set_add(&visible, node->view.moves[i].slot);
    }
    return is_importing && !slot_set_is_subset(&recount->shortfall.slots, &visible);
}

/* Whether the missing keys may be in a place that wasn't counted. */
static bool move_recount_is_incomplete(const struct move_recount *recount)
{
    const struct model *model = recount->model;
    for (int i = 0; i < (int)model->node_count; i++)
        if ((recovery_find_last_copy(model, i) != MODEL_NOBODY ||
                model->nodes[i]->hidden_keys_unknown ||
                model->nodes[i]->strays_at < recount->counted_at) &&
            move_recount_is_involved(recount, i))
            return true;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (slot_set_has(&recount->shortfall.slots, s) &&
            (model->slots[s].owner != recount->slots[s].owner ||
                model->slots[s].source != recount->slots[s].source ||
                (open_slots_has(model, s) && model->slot_keys[s] != recount->slot_keys[s])))
            return true;
    return recount->reorderings != model->reorderings ||
           move_recount_may_hide_keys(recount, MOVE_SOURCE) ||
           move_recount_may_hide_keys(recount, MOVE_TARGET) ||
           interrupted_find_lost_target(model).operation != 0;
}

static enum move_verdict move_recount_judge(const struct move_recount *recount, struct error *text)
{
    struct move_shortfall shortfall = recount->shortfall;
    int target = move_recount_find(recount, MOVE_TARGET);
    int source = move_recount_find(recount, MOVE_SOURCE);
    shortfall.has_new_epoch =
        source != MODEL_NOBODY && !recount->model->nodes[source]->replica &&
        recount->model->nodes[source]->config_epoch > recount->record.source_epoch;
    shortfall.has_restarted &= target != MODEL_NOBODY && !recount->model->nodes[target]->replica;
    shortfall.is_unconfirmed =
        interrupted_has_unconfirmed_keys(recount->model, &recount->record.ids[MOVE_TARGET]);
    if (shortfall.is_disowned) /* new keys may hide the loss in the other disowned slots */
        slot_set_add_all(&shortfall.slots, &recount->source.disowned);
    return move_record_judge(&recount->record, &shortfall, text);
}

/* --- the steps, last first --- */

/* Compares the slots that lacked keys again, with the keys on all primaries. */
static struct move_shortfall move_recount_compare_all(const struct move_recount *recount)
{
    const struct model *model = recount->model;
    struct move_shortfall shortfall = {};
    int64_t *strays = memory_alloc_zeroed(SLOT_COUNT, sizeof *strays);
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        for (size_t k = 0; !node->replica && k < node->stray_count; k++)
            if (!slot_set_has(&node->slots, node->strays[k].slot))
                strays[node->strays[k].slot] += node->strays[k].keys;
    }
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (slot_set_has(&recount->shortfall.slots, s))
            move_record_compare(&recount->record, s, model->slot_keys[s] + strays[s], &shortfall);
    free(strays);
    for (int i = 0; i < (int)model->node_count; i++) /* hidden keys may be in any of these slots */
        if (model->nodes[i]->hidden_keys > 0 && move_recount_is_involved(recount, i))
            shortfall.keys -= MIN(shortfall.keys, model->nodes[i]->hidden_keys);
    return shortfall;
}

static void move_recount_conclude(struct move_recount *recount)
{
    struct error text;
    if (!move_recount_is_possible(recount) || move_recount_is_incomplete(recount)) {
        move_recount_postpone(recount);
        return;
    }
    struct move_shortfall second = move_recount_compare_all(recount);
    if (second.keys < recount->shortfall.keys) { /* the statistics don't cover later deletions */
        recount->shortfall.keys = second.keys;
        recount->shortfall.wiped = MIN(second.wiped, second.keys);
        recount->shortfall.slots = second.slots;
    }
    enum move_verdict verdict = move_recount_judge(recount, &text);
    if (verdict >= MOVE_MAYBE_LOST)
        move_recount_end_with_loss(recount, verdict == MOVE_LOST, &text);
    else if (move_recount_has_source(recount) && !recount->shortfall.is_disowned)
        move_recount_end_complete(recount);
    else
        move_recount_postpone(recount);
}

static void move_recount_on_all_keys(void *context, unsigned failed)
{
    struct move_recount *recount = context;
    recount->count = NULL;
    if (failed > 0)
        move_recount_postpone(recount);
    else
        move_recount_poll(recount, move_recount_conclude);
}

static void move_recount_count_all(struct move_recount *recount)
{
    struct model *model = recount->model;
    int *primaries = memory_alloc(model->node_count * sizeof *primaries);
    size_t count = 0;
    for (int i = 0; i < (int)model->node_count; i++)
        if (move_recount_is_involved(recount, i))
            primaries[count++] = i;
    recount->counted_at = client_now();
    recount->count =
        model_key_count_start_at(model, primaries, count, move_recount_on_all_keys, recount);
    free(primaries);
}

static void move_recount_ask_stats(struct move_recount *recount);

/* There are no earlier counters of a third node, so everything since its start counts. But the
 * successor of the source has received each MIGRATE as a DEL, and so has the source if it has
 * become a replica. After a comparison, its DELs can only concern the slots that it still had, or
 * has again. */
static void move_recount_on_stats(void *context, struct client_answer *answer)
{
    struct move_recount *recount = context;
    struct bytes info;
    if (answer->error != NULL || !reply_text(answer->reply, &info) ||
        (recount->asked >= MOVE_ENDS && recount->reorderings != recount->model->reorderings)) {
        move_recount_postpone(recount);
        return;
    }
    struct move_stats now = move_record_parse_stats(info, recount->asked == MOVE_SOURCE);
    const struct move_status *status = &recount->record.status;
    if (recount->asked == MOVE_SOURCE && status->is_compared)
        now.emptied =
            MIN(now.emptied, recount->record.before[MOVE_SOURCE].emptied +
                                 MAX(status->unmoved, move_recount_count_unmoved(recount)));
    if (recount->asked < MOVE_ENDS) {
        move_record_add_stats(&recount->record, recount->asked, &now, &recount->shortfall);
    } else {
        recount->shortfall.removed += now.removed + now.evicted;
        recount->shortfall.emptied += recount->asks_successor ? 0 : now.emptied;
        recount->shortfall.is_unknown = true;
    }
    recount->asked++;
    move_recount_ask_stats(recount);
}

static void move_recount_ask_stats(struct move_recount *recount)
{
    const struct model *model = recount->model;
    int target = move_recount_find(recount, MOVE_TARGET);
    int source = move_recount_find(recount, MOVE_SOURCE);
    for (; recount->asked < MOVE_ENDS + (int)model->node_count; recount->asked++) {
        bool is_end = recount->asked < MOVE_ENDS;
        int node = is_end ? move_recount_find(recount, recount->asked) : recount->asked - MOVE_ENDS;
        if (!is_end &&
            (node == target || node == source ||
                !slot_set_overlaps(&model->nodes[node]->slots, &recount->shortfall.slots)))
            continue;
        if (node == MODEL_NOBODY || model_node_is_lost(model->nodes[node])) {
            recount->shortfall.is_unknown = true;
            continue;
        }
        recount->asks_successor = source == MODEL_NOBODY ||
                                  model_node_is_lost(model->nodes[source]) ||
                                  plan_primary_of(model, source) == node;
        client_node_free(recount->connection);
        recount->connection =
            client_node_new(model_poll_client(model), &model->nodes[node]->address);
        client_node_send(recount->connection, move_record_stats_command, MOVE_STATS_ARGC, 0,
            move_recount_on_stats, recount);
        return;
    }
    if (move_recount_judge(recount, NULL) == MOVE_EXPLAINED)
        move_recount_end_complete(recount);
    else
        move_recount_count_all(recount);
}

static void move_recount_on_keys(void *context, unsigned failed)
{
    struct move_recount *recount = context;
    const struct model *model = recount->model;
    recount->count = NULL;
    recount->shortfall = (struct move_shortfall){};
    recount->asked = 0;
    memcpy(recount->slot_keys, model->slot_keys, sizeof recount->slot_keys);
    for (unsigned s = 0; failed == 0 && s < SLOT_COUNT; s++) {
        if (recount->record.keys[s] == 0)
            continue;
        int64_t arrived = open_slots_has(model, s) ? model->open_keys[s] : 0;
        move_record_compare(
            &recount->record, s, model->slot_keys[s] + arrived, &recount->shortfall);
    }
    recount->shortfall.is_disowned =
        slot_set_overlaps(&recount->shortfall.slots, &recount->source.disowned);
    if (recount->shortfall.keys > 0)
        move_recount_ask_stats(recount);
    else if (failed == 0)
        move_recount_end_complete(recount);
    else
        move_recount_postpone(recount);
}

static void move_recount_count(struct move_recount *recount)
{
    struct slot_set slots = {};
    if (move_recount_has_source(recount))
        move_recount_leave_out_staying(recount);
    if (recount->source.may_evict && !recount->record.may_evict) {
        recount->record.may_evict = true;
        move_record_save_header(recount->file, &recount->record);
    }
    if (!move_recount_is_possible(recount)) {
        move_recount_postpone(recount);
        return;
    }
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (recount->record.keys[s] > 0)
            slot_set_add(&slots, s);
    memcpy(recount->slots, recount->model->slots, sizeof recount->slots);
    recount->reorderings = recount->model->reorderings;
    recount->has_counted = true;
    recount->count =
        model_key_count_start(recount->model, &slots, false, move_recount_on_keys, recount);
}

/* Changes when a node fails, returns or restarts. */
static uint64_t move_recount_digest_nodes(const struct model *model)
{
    uint64_t digest = 0;
    for (size_t i = 0; i < model->node_count; i++)
        if (!model_node_is_lost(model->nodes[i]))
            digest ^= crc64(0, model->nodes[i]->run_id, strlen(model->nodes[i]->run_id));
    return digest;
}

static void move_recount_begin_pass(struct move_recount *recount)
{
    recount->nodes_digest = move_recount_digest_nodes(recount->model);
    recount->cursor[0] = '\0';
    recount->postponed = 0;
    recount->is_done = recount->has_counted = false;
    move_recount_open_next(recount);
}

static void move_recount_await_pass(struct move_recount *recount)
{
    if (client_now() >= recount->next_pass_at ||
        move_recount_digest_nodes(recount->model) != recount->nodes_digest)
        move_recount_begin_pass(recount);
    else
        move_recount_later(recount, WATCH_MS, move_recount_await_pass);
}

/* A record that is neither postponed nor compared belongs to a move that is still running. */
static bool move_recount_endangers_keys(const struct move_recount *recount)
{
    const struct model *model = recount->model;
    const struct move_status *status = &recount->record.status;
    int target = move_recount_find(recount, MOVE_TARGET);
    bool is_lost = target != MODEL_NOBODY && model_node_is_lost(model->nodes[target]);
    if (status->refused_at == 0)
        return is_lost && !status->is_compared;
    return status->refused_at >= model->log.dismissed &&
           (is_lost || move_recount_find_same_target(recount) == NULL);
}

/* Sets has_sent_uncounted_keys. If the source has been removed, any node may be its successor.
 * Overwrites the current record. */
static void move_recount_protect_sources(struct move_recount *recount)
{
    struct model *model = recount->model;
    struct move_record_file *file;
    char cursor[MOVE_RECORD_NAME_SIZE] = "";
    for (size_t i = 0; i < model->node_count; i++)
        model->nodes[i]->has_sent_uncounted_keys = false;
    while ((file = move_record_open_next(model, true, cursor, &recount->record)) != NULL) {
        move_record_close(file, false);
        if (!move_recount_endangers_keys(recount))
            continue;
        int source = move_recount_find(recount, MOVE_SOURCE);
        for (int i = 0; i < (int)model->node_count; i++)
            model->nodes[i]->has_sent_uncounted_keys |= model_may_share_shard(model, i, source);
    }
}

static void move_recount_end_pass(struct move_recount *recount)
{
    struct model *model = recount->model;
    recount->is_done = true;
    state_file_find_damaged(model->log.dismissed, model->damaged_file, sizeof model->damaged_file);
    if (move_recount_has_source(recount)) {
        struct error loss = recount->loss;
        recount->source.done(recount->source.context, loss.text[0] != '\0' ? loss.text : NULL,
            recount->postponed == 0 && model->damaged_file[0] == '\0');
        return;
    }
    model->has_uncounted_move = recount->postponed > 0;
    move_recount_protect_sources(recount);
    move_unsaved_update(model);
    recount->next_pass_at = client_now() + (recount->has_counted ? BACKOFF_MS : REPEAT_MS);
    move_recount_later(recount, WATCH_MS, move_recount_await_pass);
}

static bool move_recount_is_of_source(const struct move_recount *recount)
{
    if (node_id_equal(&recount->record.ids[MOVE_SOURCE], &recount->source.id))
        return true;
    int drained = move_recount_find_drained(recount); /* after a failover */
    return drained != MODEL_NOBODY && drained == model_find_id(recount->model, &recount->source.id);
}

/* Whether the keys had all arrived and haven't returned, and the target hasn't been restarted or
 * replaced since. */
static bool move_recount_is_up_to_date(const struct move_recount *recount)
{
    const struct model_node *target = move_recount_find_same_target(recount);
    const struct move_status *status = &recount->record.status;
    return status->is_compared && status->unmoved == 0 && status->refused_at == 0 &&
           move_recount_count_unmoved(recount) == 0 && target != NULL && !target->replica &&
           !model_node_is_lost(target);
}

static bool move_recount_read_next(struct move_recount *recount)
{
    struct move_recount_source *source = &recount->source;
    if (source->unsaved != NULL) {
        recount->record = *source->unsaved;
        source->unsaved = NULL;
        return true;
    }
    bool has_source = move_recount_has_source(recount);
    while ((recount->file = move_record_open_next(
                recount->model, has_source, recount->cursor, &recount->record)) != NULL) {
        if (!has_source || move_recount_is_of_source(recount))
            return true;
        move_record_close(recount->file, false);
    }
    return false;
}

static void move_recount_open_next(struct move_recount *recount)
{
    client_node_free(recount->connection);
    recount->connection = NULL;
    recount->is_partial = false;
    if (!move_recount_read_next(recount))
        move_recount_end_pass(recount);
    else if (!move_recount_has_source(recount) && move_recount_is_up_to_date(recount))
        move_recount_close(recount, move_recount_is_settled(recount));
    else if (move_recount_has_source(recount) || move_recount_is_possible(recount))
        move_recount_poll(recount, move_recount_count);
    else
        move_recount_postpone(recount);
}

/* --- starting and stopping --- */

struct move_recount *move_recount_start(struct model *model)
{
    struct move_recount *recount = memory_alloc_zeroed(1, sizeof *recount);
    recount->model = model;
    recount->rounds = 1;
    recount->timer =
        evtimer_new(client_base(model_poll_client(model)), move_recount_on_timer, recount);
    move_recount_later(recount, 0, move_recount_begin_pass);
    return recount;
}

struct move_recount *move_recount_start_source(
    struct model *model, const struct move_recount_source *source)
{
    struct move_recount *recount = move_recount_start(model);
    recount->source = *source;
    return recount;
}

void move_recount_run_soon(struct move_recount *recount)
{
    if (recount->is_done)
        move_recount_later(recount, 0, move_recount_begin_pass);
}

void move_recount_stop(struct move_recount *recount)
{
    if (recount == NULL)
        return;
    model_key_count_cancel(recount->count);
    client_node_free(recount->connection);
    move_record_close(recount->file, false);
    event_free(recount->timer);
    free(recount);
}

static bool move_recount_is_done(void *context)
{
    return ((const struct move_recount *)context)->is_done;
}

void move_recount_run(struct model *model)
{
    struct move_recount *recount = move_recount_start(model);
    client_run_until(model_poll_client(model), move_recount_is_done, recount, LIMIT_MS);
    model->has_uncounted_move |= !recount->is_done;
    if (!recount->is_done)
        move_recount_protect_sources(recount);
    move_recount_stop(recount);
}
