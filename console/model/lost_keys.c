/* Compares each new primary process with the previous one while slotctl is running.
 * lost_keys_compare.c does the same with what earlier runs have seen. */
#include "console/model/lost_keys.h"

#include "common/heartbeat.h"
#include "common/memory.h"
#include "common/text.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/lost_keys_evidence.h"
#include "console/model/recovery.h"
#include <math.h>
#include <string.h>
#include <sys/param.h>

enum {
    SLEPT_MS = 15000, /* no merge for this long: we were suspended and may have missed anything */
};

/* Indexed by shard number, which is never reused. */
struct model_shard_keys {
    char run_id[41];             /* of the primary's process; empty: not known yet */
    struct node_id primary;      /* the same */
    struct model_last_seen seen; /* its keys and offset, as last reported */
    int64_t seen_at;             /* client_now() */
    int64_t seen_wall;           /* the same in milliseconds since 1970 */
    bool is_outdated;            /* slotctl has been suspended since */
    int64_t expiring_hashes;
    /* The latest report of the replica with the highest offset. `keys` is 0 unless it shows that
     * clients have deleted keys since `seen`. */
    struct later_count {
        int64_t offset, keys, expires;
    } later;
    double expiry_rate; /* keys per ms, since its start */
    /* The shard's slots at the last two polls, newest first: a key count may predate a move. */
    struct polled_slots {
        unsigned count;
        bool are_open;
    } slots[2];
    struct node_id incomplete; /* a replica that has been seen to miss keys of this process */
    int64_t missed;            /* how many it was missing at the last poll */
    /* The last new process that had less data, and the loss as it first appeared: clients may add
     * other keys later. */
    char lacking_run_id[41];
    char first_lacking_run_id[41]; /* which other consoles may have reported */
    struct model_event loss;
    int64_t missing;       /* keys; 0: `loss` has its text already */
    int64_t added;         /* keys that the process has gained since then */
    int64_t missing_since; /* client_now() when the first such process was seen; 0: none was */
};

static struct model_shard_keys *lost_keys_of(struct model *model, unsigned number)
{
    size_t had = model->shard_keys_count;
    if (number >= had) {
        model->shard_keys =
            memory_resize(model->shard_keys, (number + 1) * sizeof *model->shard_keys);
        memset(&model->shard_keys[had], 0, (number + 1 - had) * sizeof *model->shard_keys);
        model->shard_keys_count = number + 1;
    }
    return &model->shard_keys[number];
}

struct model_event lost_keys_event(const struct node_id *primary, int64_t wall, bool certain)
{
    return (struct model_event){ .wall = wall,
        .kind = MODEL_EVENT_KEYS_LOST,
        .severity = certain ? MODEL_BAD : MODEL_NEUTRAL,
        .finding = "keys-lost",
        .node = *primary };
}

/* Whether the stream from the last answer up to this offset can have left so few keys, either by
 * deleting the others, or by a flush and new writes. */
static bool lost_keys_may_have_deleted(
    const struct model_shard_keys *had, int64_t offset, const struct model_figures *figures)
{
    int64_t bytes = offset - had->seen.offset;
    return bytes > 0 && !heartbeat_may_explain(bytes) && figures->evicted <= 0 &&
           bytes >= MODEL_KEY_BYTES * MIN(had->seen.keys - figures->keys, figures->keys);
}

/* Whether the new process has the old one's writes beyond its last answer, from its stream or its
 * files, so that it has also applied the clients' deletions, and has skipped no writes. */
static bool lost_keys_has_followed(
    const struct model_shard_keys *had, const struct model_node *primary)
{
    const struct model_figures *figures = &primary->figures;
    int64_t shared = lost_keys_shared_offset(&had->seen, primary);
    if (had->missing_since != 0 || model_node_has_skipped_writes(primary) ||
        node_id_equal(&had->incomplete, &primary->id))
        return false;
    if (!node_id_equal(&had->primary, &primary->id))
        return shared >= had->seen.offset && figures->offset > had->seen.offset;
    if (had->seen.replid[0] != '\0' && strcmp(figures->loaded_replid, had->seen.replid) == 0)
        shared = figures->loaded_offset;
    return lost_keys_may_have_deleted(had, shared, figures);
}

/* A replica shows what clients have deleted after its primary last answered.
 * An empty one proves nothing: it may have begun a full sync. */
static void lost_keys_follow_deletions(
    const struct model *model, const struct model_shard *shard, struct model_shard_keys *had)
{
    for (unsigned m = 0; had->missing_since == 0 && m < shard->member_count; m++) {
        const struct model_node *member = model->nodes[shard->members[m]];
        const struct model_figures *its = &member->figures;
        if (!finding_has_figures(member) || !its->replica || its->loading || its->syncing ||
            strcmp(its->replid, had->seen.replid) != 0 || its->offset <= had->later.offset)
            continue;
        bool has_deleted = its->keys > 0 && its->keys < had->seen.keys &&
                           lost_keys_may_have_deleted(had, its->offset, its) &&
                           !model_node_has_skipped_writes(member) &&
                           !node_id_equal(&had->incomplete, &member->id);
        had->later = (struct later_count){ its->offset, has_deleted ? its->keys : 0, its->expires };
    }
}

/* How many of the keys that were seen a new process has counted as expired, at most. Its counters
 * may include other keys, such as those of an older file. */
static int64_t lost_keys_count_expired(
    const struct model_last_seen *seen, const struct model_figures *figures)
{
    double counted = figures->expired < 0
                         ? HUGE_VAL
                         : (double)figures->expired + fmax((double)figures->loaded_expired, 0);
    return (int64_t)fmin(counted, (double)seen->expires);
}

/* How many of those are plausible. With a mix of TTLs, the average says little about the short
 * ones, but the rate at which keys have been expiring does. */
static int64_t lost_keys_count_plausible(
    const struct model_shard_keys *had, const struct model_node *primary)
{
    int64_t ms = primary->figures_at - had->seen_at;
    double estimate = fmax((double)(had->seen.keys - recovery_count_unexpired(&had->seen, ms)),
        2 * had->expiry_rate * (double)ms);
    return (int64_t)fmin(estimate, (double)had->seen.expires);
}

/* Compares a new primary process with the previous one, and sets had->loss if it has less data. If
 * it started empty, all its keys are new. */
static bool lost_keys_find_loss(const struct model *model, const struct model_shard *shard,
    struct model_shard_keys *had, int64_t wall)
{
    const struct model_node *primary = model->nodes[shard->primary];
    const struct model_last_seen *seen = &had->seen;
    bool restarted = node_id_equal(&had->primary, &primary->id);
    bool is_refilled = restarted && recovery_started_empty(primary);
    int64_t kept = is_refilled ? 0 : primary->figures.keys;
    if (node_id_equal(&had->incomplete, &primary->id) && had->missed > 0 &&
        kept > seen->keys - had->missed)
        kept = seen->keys > had->missed ? seen->keys - had->missed : 0;
    int64_t few = kept == 0 ? 0 : seen->keys / FEW_OF > FEW ? seen->keys / FEW_OF : FEW;
    int64_t expired = is_refilled && primary->figures.loaded_expired <= 0
                          ? 0
                          : lost_keys_count_expired(seen, &primary->figures) + had->expiring_hashes;
    bool certain =
        seen->keys - expired - kept > few && (seen->keys > FEW || recovery_saves_nothing(primary));
    if (lost_keys_has_followed(had, primary))
        return false;
    had->missing = 0;
    if (!certain && seen->keys - lost_keys_count_plausible(had, primary) - kept <= few) {
        if (restarted)
            return lost_keys_find_rollback(model, shard->primary, seen, wall, &had->loss);
        if (!lost_keys_has_missed_many(seen, primary))
            return false;
        had->loss = lost_keys_describe_missed(model, shard->primary, seen, wall);
        return true;
    }
    had->loss = lost_keys_event(&primary->id, wall, certain);
    had->missing = seen->keys - kept;
    return true;
}

static struct polled_slots lost_keys_poll_slots(
    const struct model *model, const struct model_shard *shard)
{
    return (struct polled_slots){ shard->slot_count,
        model->nodes[shard->primary]->view.move_count > 0 };
}

/* Whether the primary has restarted from files that may be newer than its last answer. */
static bool lost_keys_may_have_loaded_deletions(
    const struct model_shard_keys *had, const struct model_node *primary)
{
    return node_id_equal(&had->primary, &primary->id) && !recovery_saves_nothing(primary) &&
           primary->figures.evicted <= 0 &&
           (primary->figures.aof > MODEL_AOF_OFF || primary->figures.loaded_keys > 0) &&
           lost_keys_count_rolled_back(&had->seen, primary) == 0;
}

/* If slots were leaving the shard, the missing keys may have moved with them. The loss is then only
 * a warning, unless the shard has lost all its keys and kept at least half of its slots. */
struct model_event lost_keys_describe_pending(
    const struct model *model, const struct model_shard *shard)
{
    const struct model_shard_keys *had = &model->shard_keys[shard->number];
    const struct model_node *primary = model->nodes[shard->primary];
    struct model_event loss = had->loss;
    struct polled_slots then = had->slots[1], now = lost_keys_poll_slots(model, shard);
    struct format lost, all;
    loss.keys = had->missing;
    loss.seen_wall = had->seen_wall;
    memcpy(loss.run_id, had->first_lacking_run_id, sizeof loss.run_id);
    const char *doubt =
        loss.severity == MODEL_BAD ? "" : ", unless they had expired or been deleted";
    if (loss.severity == MODEL_BAD && lost_keys_may_have_loaded_deletions(had, primary))
        doubt = ", unless clients had just deleted them";
    if (had->missing > 0 && (now.count < then.count || now.are_open || then.are_open)) {
        doubt = ", unless they had just moved to other shards";
        if (had->missing < had->seen.keys || 2 * now.count < then.count)
            loss.severity = MODEL_NEUTRAL;
    }
    if (had->missing <= 0)
        return loss;
    text_print(loss.text, sizeof loss.text, "shard %s has lost %s of %s%s: %s %s", shard->letter,
        format_count(&lost, had->missing), format_keys(&all, had->seen.keys), doubt,
        finding_node_name(model, shard->primary).text,
        node_id_equal(&had->primary, &primary->id) ? "was restarted without them"
                                                   : "took over without them");
    lost_keys_name_silent_replica(model, shard->primary, &loss);
    return loss;
}

void lost_keys_find(struct model *model, int64_t now, int64_t wall)
{
    if (model->merged_at != 0 && now - model->merged_at > SLEPT_MS)
        for (size_t i = 0; i < model->shard_keys_count; i++)
            model->shard_keys[i].is_outdated = model->shard_keys[i].run_id[0] != '\0';
    for (size_t i = 0; i < model->shard_count; i++) {
        const struct model_shard *shard = &model->shards[i];
        const struct model_node *primary =
            shard->primary != MODEL_NOBODY ? model->nodes[shard->primary] : NULL;
        struct model_shard_keys *had = lost_keys_of(model, shard->number);
        lost_keys_follow_deletions(model, shard, had);
        if (primary == NULL || primary->contact != MODEL_ANSWERED || primary->figures_at == 0 ||
            primary->figures.loading || primary->figures.replica || primary->run_id[0] == '\0')
            continue;
        struct polled_slots slots = lost_keys_poll_slots(model, shard);
        bool same = had->run_id[0] == '\0' || strcmp(had->run_id, primary->run_id) == 0;
        if (!same && had->later.keys > 0) {
            had->seen.keys = had->later.keys;
            had->seen.expires = had->later.expires;
            had->later.keys = 0;
        }
        if (strcmp(had->lacking_run_id, primary->run_id) != 0) {
            /* Count the keys written between two restarts, unless the original count is back:
             * clients may then have rewritten the same keys. */
            if (node_id_equal(&had->primary, &primary->id) &&
                primary->figures.keys < had->seen.keys)
                had->seen.keys += had->added;
            had->added = 0;
        }
        if (!same && !had->is_outdated && shard->slot_count > 0 &&
            (strcmp(had->lacking_run_id, primary->run_id) == 0 ||
                lost_keys_find_loss(model, shard, had, wall))) {
            memcpy(had->lacking_run_id, primary->run_id, sizeof had->lacking_run_id);
            if (had->missing_since == 0)
                memcpy(
                    had->first_lacking_run_id, primary->run_id, sizeof had->first_lacking_run_id);
            if (had->missing_since == 0 || recovery_waits_for_replica(model, shard->primary))
                had->missing_since = now;
            had->added = MAX(primary->figures.keys - (had->seen.keys - had->missing), 0);
            if (now - had->missing_since < LOST_KEYS_SETTLE_MS)
                continue;
            struct model_event loss = lost_keys_describe_pending(model, shard);
            loss.wall = wall;
            model_log_copy(&model->log, &loss);
        }
        bool is_new_poll = had->seen_at != primary->figures_at;
        struct polled_slots last = is_new_poll ? slots : had->slots[0];
        struct polled_slots before =
            !same || had->run_id[0] == '\0' ? slots : had->slots[!is_new_poll];
        struct node_id incomplete = same ? had->incomplete : (struct node_id){ "" };
        int64_t missed = 0;
        for (unsigned m = 0; m < shard->member_count; m++) {
            const struct model_node *member = model->nodes[shard->members[m]];
            if (model_missing_keys(model, member) > FEW) {
                incomplete = member->id;
                missed = model_missing_keys(model, member);
            }
        }
        const struct model_figures *figures = &primary->figures;
        *had = (struct model_shard_keys){ .primary = primary->id,
            .incomplete = incomplete,
            .seen = recovery_last_known(primary),
            .missed = missed,
            .is_outdated = had->is_outdated && !is_new_poll,
            .seen_at = primary->figures_at,
            .seen_wall = wall - (now - primary->figures_at),
            .expiring_hashes = figures->expiring_hashes,
            .expiry_rate =
                figures->uptime > 0 ? (double)figures->expired / (double)figures->uptime / 1000 : 0,
            .slots = { last, before } };
        memcpy(had->run_id, primary->run_id, sizeof had->run_id);
    }
}

bool lost_keys_is_in_doubt(const struct model *model, const struct model_shard *shard)
{
    return shard->number < model->shard_keys_count &&
           model->shard_keys[shard->number].missing_since != 0;
}

bool lost_keys_are_in_doubt(const struct model *model)
{
    for (size_t i = 0; i < model->shard_count; i++)
        if (lost_keys_is_in_doubt(model, &model->shards[i]))
            return true;
    return false;
}

int64_t lost_keys_count_pending(const struct model *model, const struct model_shard *shard)
{
    if (shard->number >= model->shard_keys_count)
        return 0;
    const struct model_shard_keys *had = &model->shard_keys[shard->number];
    return had->missing_since != 0 && model->merged_at - had->missing_since < LOST_KEYS_SETTLE_MS &&
                   had->loss.severity == MODEL_BAD
               ? had->missing
               : 0;
}

void lost_keys_dismiss(struct model *model, int64_t wall)
{
    struct finding_text holders = guard_name_protected_nodes(model);
    model_log_add(&model->log, wall, MODEL_EVENT_KEYS_LOST, MODEL_GOOD,
        "lost keys: dismissed by a user%s%s",
        holders.text[0] != '\0' ? "; slotctl no longer protects the files of " : "", holders.text);
}
