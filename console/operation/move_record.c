/* If fewer keys are found than were sent, they may have expired, or clients have deleted them: then
 * the nodes say that keys have expired or were evicted, or that commands have run which delete
 * keys. Otherwise the keys are lost. That happens if the target lost a slot for a moment, which two
 * crossing moves can cause in Redis (step_move_crossing.c). If the target has restarted, or has
 * been replaced before a replica confirmed the keys, no explanation is accepted.
 *
 * Most commands delete at most one key, DEL and UNLINK keys of one slot, and only FLUSHALL and the
 * like more. So a few commands can't account for many missing keys or slots. Nodes count commands
 * for all slots together: on a node where clients delete many keys, a loss can hide behind them. */
#include "console/operation/move_record.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include <stdio.h>
#include <stdlib.h>

/* A slot counts as wiped if it had more than WIPED_SHARE keys, and at most 1/WIPED_SHARE remain. */
enum { WIPED_SHARE = 10 };

const struct bytes move_record_stats_command[MOVE_STATS_ARGC] = { { "INFO", 4 }, { "server", 6 },
    { "stats", 5 }, { "commandstats", 12 }, { "persistence", 11 } };

/* Parts of the names of commands that can delete a key. The commands that a script runs are counted
 * under their own names. */
static const char *const move_record_deleting[] = { "del", "unlink", "pop", "rem", "move", "rename",
    "flush", "trim", "expire", "getex", "hsetex", "interstore", "unionstore", "diffstore",
    "rangestore", "searchstore", "georadius", "sort", "bitop", "json.forget", "json.merge" };

/* Exceptions to the list above. These commands delete no keys: PEXPIRETIME, SORT_RO, subcommands
 * such as SCRIPT FLUSH, and stream commands, because an empty stream keeps its key. */
static const char *const move_record_harmless[] = { "expiretime", "_ro", "|", "xdel", "xackdel",
    "xtrim" };

/* Commands that can delete several keys, and in how many slots. */
static const struct {
    const char *name;
    int slots;
} move_record_deleting_many[] = { { "del", 1 }, { "unlink", 1 }, { "cluster|flushslot", 1 },
    { "flushall", SLOT_COUNT }, { "flushdb", SLOT_COUNT }, { "sflush", SLOT_COUNT } };

/* Keeps the sums of a node's counters from overflowing. */
static int64_t move_record_limit(int64_t counter)
{
    const int64_t most = INT64_C(1) << 44;
    return counter < 0 ? 0 : counter < most ? counter : most;
}

static int64_t move_record_field(struct bytes info, const char *name)
{
    return move_record_limit(reply_field_number(info, name, 0));
}

/* The commands of modules may be listed in upper case, as VREM is. */
static bool move_record_has_part(struct bytes name, const char *const *parts, size_t count)
{
    char text[128];
    snprintf(text, sizeof text, "%.*s", (int)name.len, name.data);
    for (size_t i = 0; i < count; i++)
        if (strcasestr(text, parts[i]) != NULL)
            return true;
    return false;
}

static void move_record_add_command(struct move_stats *stats, struct bytes name, int64_t calls)
{
    for (size_t i = 0; i < sizeof move_record_deleting_many / sizeof *move_record_deleting_many;
        i++) {
        if (bytes_is(name, move_record_deleting_many[i].name)) {
            stats->emptied += move_record_deleting_many[i].slots * calls;
            return;
        }
    }
    if (move_record_has_part(name, move_record_deleting,
            sizeof move_record_deleting / sizeof *move_record_deleting) &&
        !move_record_has_part(
            name, move_record_harmless, sizeof move_record_harmless / sizeof *move_record_harmless))
        stats->removed += calls;
}

/* Adds the lines like cmdstat_del:calls=3,... */
static void move_record_add_commands(struct move_stats *stats, const char *info)
{
    for (const char *at = info; (at = strstr(at, "\ncmdstat_")) != NULL;) {
        const char *name = at + strlen("\ncmdstat_");
        if ((at = strstr(name, ":calls=")) == NULL)
            break;
        move_record_add_command(stats, (struct bytes){ name, (size_t)(at - name) },
            move_record_limit(strtoll(at + strlen(":calls="), NULL, 10)));
    }
}

struct move_stats move_record_parse_stats(struct bytes info, bool is_source)
{
    struct bytes run_id;
    /* A key that expires within a MIGRATE stays at the source, and may be listed again. */
    struct move_stats stats = { .commands = move_record_field(info, "total_commands_processed"),
        .removed = (is_source ? 2 : 1) * move_record_field(info, "expired_keys") +
                   move_record_field(info, "expired_subkeys") +
                   move_record_field(info, "expired_fields"),
        .evicted = move_record_field(info, "evicted_keys") };
    move_record_add_commands(&stats, info.data);
    if (reply_field(info, "run_id", &run_id) && run_id.len == NODE_ID_LEN)
        memcpy(stats.run_id, run_id.data, NODE_ID_LEN);
    return stats;
}

void move_record_compare(
    const struct move_record *record, unsigned slot, int64_t keys, struct move_shortfall *shortfall)
{
    if (keys < record->keys[slot]) {
        shortfall->keys += record->keys[slot] - keys;
        slot_set_add(&shortfall->slots, slot);
    }
    if (record->keys[slot] > WIPED_SHARE && keys <= record->keys[slot] / WIPED_SHARE)
        shortfall->wiped += record->keys[slot] - keys;
}

/* After a restart or CONFIG RESETSTAT, the counters are a lower bound. */
void move_record_add_stats(const struct move_record *record, enum move_end end,
    const struct move_stats *now, struct move_shortfall *shortfall)
{
    const struct move_stats *before = &record->before[end];
    bool is_known = before->run_id[0] != '\0' && now->run_id[0] != '\0';
    bool has_restarted = is_known && strcmp(before->run_id, now->run_id) != 0;
    shortfall->has_restarted |= has_restarted && end == MOVE_TARGET;
    if (!is_known || has_restarted || now->commands < before->commands ||
        now->removed < before->removed || now->emptied < before->emptied ||
        now->evicted < before->evicted) {
        shortfall->is_unknown = true;
        shortfall->removed += now->removed + now->evicted;
        shortfall->emptied += now->emptied;
    } else {
        shortfall->removed += now->removed - before->removed;
        shortfall->emptied += now->emptied - before->emptied;
        shortfall->evicted[end] = now->evicted - before->evicted;
    }
}

static bool move_record_is_explained(const struct move_shortfall *shortfall, int64_t evicted)
{
    int64_t removed = shortfall->removed + evicted;
    return removed >= shortfall->keys ||
           (shortfall->emptied > 0 &&
               shortfall->emptied + removed >= slot_set_count(&shortfall->slots));
}

/* A target that loses a slot deletes all its keys at once. So can one DEL, but that is the less
 * likely cause if the source has taken a new epoch, or if a node may have been replaced. */
static bool move_record_looks_wiped(const struct move_shortfall *shortfall, int64_t evicted)
{
    return (shortfall->has_new_epoch || shortfall->is_unknown) && shortfall->emptied < SLOT_COUNT &&
           shortfall->wiped > shortfall->removed + shortfall->emptied + evicted;
}

enum move_verdict move_record_judge(
    const struct move_record *record, const struct move_shortfall *shortfall, struct error *text)
{
    const char *source = record->names[MOVE_SOURCE], *target = record->names[MOVE_TARGET];
    int64_t evicted =
        shortfall->evicted[MOVE_SOURCE] + (record->may_evict ? shortfall->evicted[MOVE_TARGET] : 0);
    enum move_verdict verdict = MOVE_MAYBE_LOST;
    struct format keys;
    if (shortfall->keys == 0)
        return MOVE_COMPLETE;
    format_keys(&keys, shortfall->keys);
    if (shortfall->has_restarted) {
        error_set(text,
            "%s has restarted since the move began, and doesn't have all the keys that %s sent; "
            "they may also have expired or been deleted",
            target, source);
    } else if (shortfall->is_disowned || record->is_disowned) {
        error_set(text, "%s has given up slots that it had just received", target);
    } else if (shortfall->is_unconfirmed) {
        error_set(text,
            "%s was replaced before a replica had confirmed all the keys that %s sent; they may "
            "also have expired or been deleted",
            target, source);
    } else if (move_record_is_explained(shortfall, evicted) &&
               move_record_looks_wiped(shortfall, evicted)) {
        error_set(text,
            "most keys in a slot disappeared during the move from %s to %s. This is harmless only "
            "if clients deleted them",
            source, target);
    } else if (move_record_is_explained(shortfall, evicted)) {
        error_set(text, "%s has %s fewer than %s sent, in %s: %s", target, keys.text, source,
            format_slots(&shortfall->slots).text,
            evicted > 0
                ? "keys were evicted during the move, and others may have expired or been deleted"
                : "they probably expired or were deleted by clients during the move");
        return MOVE_EXPLAINED;
    } else if (!record->may_evict &&
               move_record_is_explained(shortfall, evicted + shortfall->evicted[MOVE_TARGET])) {
        error_set(text,
            "%s has reached its maxmemory and evicted keys since the move from %s began", target,
            source);
    } else if (record->was_taken) {
        error_set(text,
            "another program has assigned slots to %s, and their keys aren't there. Unless they "
            "had expired or been deleted, slotctl check shows whether %s still has them",
            target, source);
    } else if (shortfall->is_unknown) {
        error_set(text,
            "fewer keys were found than %s was moving to %s, and slotctl can't tell whether the "
            "others have expired or been deleted",
            source, target);
    } else {
        error_set(text,
            "fewer keys were found than %s was moving to %s, and deletions by clients don't "
            "explain the difference",
            source, target);
        verdict = MOVE_LOST;
    }
    error_prefix(text, "%s%s of %s %s lost", record->was_taken ? "at least " : "", keys.text,
        format_slots(&shortfall->slots).text,
        verdict == MOVE_MAYBE_LOST ? "may be"
        : shortfall->keys == 1     ? "is"
                                   : "are");
    return verdict;
}
