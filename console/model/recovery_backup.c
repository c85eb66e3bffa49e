#include "console/model/recovery_backup.h"

#include "common/buffer.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/poll.h"
#include <string.h>

enum { NAMED_MAX = 8 }; /* nodes per enum recovery_place */

const char recovery_backup_replace_hint[] =
    " (if a copy has newer values, use --replace, which undoes later changes)";

/* A node that is loading its data refuses SAVE, but has that data in a file. */
static enum recovery_place recovery_backup_place_of(
    const struct model *model, const struct recovery_holder *holder)
{
    return holder->place == RECOVERY_IN_MEMORY && model_node_is_loading(model->nodes[holder->node])
               ? RECOVERY_ON_DISK
               : holder->place;
}

static const char recovery_backup_save_warning[] = "; copy its files before SAVE overwrites them";

const char *recovery_backup_warn_of_save(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    bool may_differ = recovery_may_have_newer_rdb(node) || node->figures.has_no_offset ||
                      !guard_check_save(model, index, NULL) || model_node_may_load_diskless(node);
    return may_differ ? recovery_backup_save_warning : "";
}

struct finding_text recovery_backup_command(
    const struct model *model, const struct model_node *node)
{
    struct finding_text text;
    text_print(text.text, sizeof text.text, "%s --rdb FILE",
        client_redis_cli_command(
            model->poll != NULL ? model_poll_client(model) : NULL, model_node_shown_address(node))
            .text);
    return text;
}

/* A clause for a replica whose keys may be impossible to restore on its primary; otherwise empty. */
static struct finding_text recovery_backup_warn_of_format(
    const struct model *model, const struct model_node *node)
{
    struct finding_text text = { "" };
    int index = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (index == MODEL_NOBODY)
        return text;
    const struct model_node *primary = model->nodes[index];
    const char *version = model_node_last_version(primary);
    if (!model_version_reads_node(version, node) || model_node_lacks_types(primary, node))
        text_print(text.text, sizeof text.text,
            "; %s runs %s and may reject them, so restoring them may require a primary with the "
            "replica's version",
            finding_node_name(model, index).text, version);
    return text;
}

/* What the user should know about the copy, in parentheses; or nothing. */
static void recovery_backup_add_details(
    struct buffer *out, const struct model *model, const struct recovery_holder *holder)
{
    const struct model_node *node = model->nodes[holder->node];
    int64_t last = recovery_last_known(node).keys;
    struct format keys;
    if (holder->place == RECOVERY_SET_ASIDE)
        buffer_printf(out, " (%.100s, with %s)", node->figures.copy_file,
            format_keys(&keys, node->figures.copy_keys));
    else if (model_node_is_loading(node))
        buffer_append_text(out, " (now, while it is still loading them)");
    else if (holder->place == RECOVERY_IN_MEMORY && node->figures_at != 0)
        buffer_printf(out, " (%s%s%s%s%s%s)", format_keys(&keys, node->figures.keys),
            holder->has_moved ? ", which its next synchronization will delete" : "",
            recovery_backup_warn_of_save(model, holder->node),
            model_node_has_disk_error(node) || node->has_unsaved_conf
                ? "; first block its connection to the primary, and then fix its disk errors"
                : "",
            strcmp(node->settings.values[SETTING_SERVE_STALE], "no") == 0
                ? "; SAVE requires replica-serve-stale-data yes"
                : "",
            recovery_backup_warn_of_format(model, node).text);
    else if (holder->place == RECOVERY_ON_DISK && recovery_disk_of(node) == RECOVERY_DISK_EMPTY)
        buffer_append_text(out, " (if it has an RDB file)");
    else if (holder->place == RECOVERY_ON_DISK && last > 0)
        buffer_printf(out, " (last seen with %s)", format_keys(&keys, last));
}

/* Adds the step for the nodes that have their copy in this place. */
static void recovery_backup_add_step(struct buffer *out, const struct model *model,
    const struct recovery_holder *holders, unsigned count, enum recovery_place place)
{
    static const struct {
        const char *start, *end_for_one, *end_for_several;
    } steps[] = {
        [RECOVERY_IN_MEMORY] = { "run SAVE on", " and copy its RDB file",
            ", and copy their RDB files" },
        [RECOVERY_ON_DISK] = { "copy the files of", "", "" },
        [RECOVERY_SET_ASIDE] = { "keep the file saved by former replica", "", "" },
    };
    unsigned total = 0, named = 0;
    for (unsigned h = 0; h < count; h++)
        total += recovery_backup_place_of(model, &holders[h]) == place;
    if (total == 0)
        return;
    buffer_printf(out, "%s%s", out->len > 0 ? ", and " : "", steps[place].start);
    for (unsigned h = 0; h < count && named < NAMED_MAX; h++) {
        if (recovery_backup_place_of(model, &holders[h]) != place)
            continue;
        named++;
        buffer_printf(out, "%s %s",
            named == 1       ? ""
            : named == total ? " and"
                             : ",",
            finding_node_name(model, holders[h].node).text);
        recovery_backup_add_details(out, model, &holders[h]);
    }
    if (total > named)
        buffer_append_text(out, " and the other nodes in the same state");
    buffer_append_text(out, total == 1 ? steps[place].end_for_one : steps[place].end_for_several);
}

struct recovery_backup recovery_backup_describe(
    const struct model *model, const struct recovery_holder *holders, unsigned count)
{
    struct recovery_backup backup = { "" };
    struct buffer steps = {};
    for (enum recovery_place place = 0; place < RECOVERY_PLACES; place++)
        recovery_backup_add_step(&steps, model, holders, count, place);
    if (steps.len > 0)
        text_print(backup.text, sizeof backup.text,
            "%.*s, so that slotctl restore FILE --missing can later add missing keys",
            (int)steps.len, steps.data);
    buffer_free(&steps);
    return backup;
}

struct recovery_backup recovery_backup_describe_memory(const struct model *model, int node)
{
    return recovery_backup_describe(
        model, &(struct recovery_holder){ node, RECOVERY_IN_MEMORY, false }, 1);
}

/* The primary's files may be gone, or a power failure may have cut off their end. SAVE on an empty
 * replica could only overwrite a file that has more. */
static bool recovery_backup_needs_replica(
    const struct model *model, const struct recovery *recovery)
{
    if (recovery->copy == RECOVERY_NO_COPY)
        return false;
    const struct model_node *replica = model->nodes[recovery->replica];
    return (replica->figures_at == 0 || replica->figures.keys > 0) &&
           (!recovery->takes_over || recovery->disk == RECOVERY_DISK_UNKNOWN ||
               recovery->file_may_be_newer || recovery->lost_has_more);
}

/* It may have saved writes that no replica has received, above all if it was shut down cleanly. A
 * target of slot moves without slots of its own can become a replica when it starts. */
static bool recovery_backup_needs_primary(
    const struct model_node *primary, const struct recovery *recovery)
{
    if (recovery->lost_has_more && recovery->disk != RECOVERY_DISK_FULL)
        return true;
    return recovery->disk != RECOVERY_DISK_EMPTY &&
           (recovery->takes_over || primary->slot_count == 0);
}

struct recovery_backup recovery_backup_describe_all(
    const struct model *model, int primary, const struct recovery *recovery)
{
    struct recovery_holder holders[2 + RECOVERY_OTHERS_MAX];
    unsigned count = 0;
    if (recovery_backup_needs_replica(model, recovery))
        holders[count++] = (struct recovery_holder){ recovery->replica, RECOVERY_IN_MEMORY, false };
    if (recovery_backup_needs_primary(model->nodes[primary], recovery))
        holders[count++] = (struct recovery_holder){ primary, RECOVERY_ON_DISK, false };
    memcpy(holders + count, recovery->others, recovery->other_count * sizeof *holders);
    struct recovery_backup backup =
        recovery_backup_describe(model, holders, count + recovery->other_count);
    size_t len = strlen(backup.text);
    if (len > 0 && (recovery->diverged != NULL || (recovery->copy == RECOVERY_OLD_COPY &&
                                                      recovery->disk != RECOVERY_DISK_FULL)))
        len += text_print(
            backup.text + len, sizeof backup.text - len, "%s", recovery_backup_replace_hint);
    if (recovery->is_incomplete && recovery->takes_over && recovery->disk != RECOVERY_DISK_EMPTY)
        text_print(backup.text + len, sizeof backup.text - len,
            "; if %s takes over and refuses these keys, restore them after a failover back to %s",
            finding_node_name(model, recovery->replica).text,
            finding_node_name(model, primary).text);
    return backup;
}

/* If its INFO can't be read, it may have restarted unnoticed, unless it is only running a script. */
static bool recovery_backup_may_have_unloaded_rdb(const struct model_node *node)
{
    if (finding_has_figures(node))
        return recovery_may_have_unloaded_rdb(node);
    return model_node_responds(node) && node->contact != MODEL_SCRIPT_RUNS &&
           node->last_seen.saving != MODEL_SAVES_NOTHING;
}

/* Whether a replica of this primary has the last copy, or may have it if the primary's INFO can't be
 * read. */
static bool recovery_backup_may_have_lost_keys(const struct model *model, int primary)
{
    if (finding_has_figures(model->nodes[primary]))
        return recovery_find_last_copy(model, primary) != MODEL_NOBODY;
    return model_find_replica(model, primary, recovery_risks_sync) != MODEL_NOBODY;
}

void recovery_backup_advise_on_unloaded_rdb(
    struct finding *finding, const struct model *model, int primary)
{
    const struct model_node *node = model->nodes[primary];
    if (!recovery_backup_may_have_unloaded_rdb(node))
        return;
    char then[sizeof finding->advice];
    memcpy(then, finding->advice, sizeof then);
    size_t skipped = bytes_start_with(bytes_of(then), BYTES("first ")) ? strlen("first ") : 0;
    finding_advise(finding,
        "copy the RDB file of %s now, if there is one: it may contain the missing keys, because "
        "%s. Next, %s",
        finding_node_name(model, primary).text,
        finding_has_figures(node) ? "the node didn't load it at startup"
                                  : "the node may have restarted without loading it",
        then + skipped);
}

void recovery_backup_advise_first(struct finding *finding, const struct model *model, int primary)
{
    struct recovery_holder holders[RECOVERY_OTHERS_MAX];
    unsigned count = 0;
    bool may_take_over = false;
    for (int i = 0; i < (int)model->node_count && count < RECOVERY_OTHERS_MAX; i++) {
        const struct model_node *node = model->nodes[i];
        if ((primary != MODEL_NOBODY &&
                !node_id_equal(&node->primary, &model->nodes[primary]->id)) ||
            !recovery_risks_sync(model, i))
            continue;
        holders[count++] = (struct recovery_holder){ i, RECOVERY_IN_MEMORY, false };
        may_take_over |= model_node_is_slotd(node);
    }
    if (count == 0 || finding->advice[0] == '\0')
        return;
    char then[sizeof finding->advice];
    memcpy(then, finding->advice, sizeof then);
    finding_advise(finding,
        "first %s%s: a replica that reconnects deletes any writes that its primary lacks.%s "
        "Then %s",
        recovery_backup_describe(model, holders, count).text, recovery_backup_replace_hint,
        may_take_over
            ? " A slotd replica may take over instead, and the primary's newer writes are then "
              "lost. A slotd primary saves them to a file first; slotctl check shows its name."
            : "",
        then);
    for (int i = 0; i < (int)model->node_count; i++)
        if ((primary == MODEL_NOBODY || i == primary) &&
            recovery_backup_may_have_lost_keys(model, i))
            recovery_backup_advise_on_unloaded_rdb(finding, model, i);
}

/* Whether a running node of the finding's shard is known to use diskless loads. */
static bool recovery_backup_concerns_diskless_load(
    const struct model *model, const struct finding *finding)
{
    int about =
        node_id_is_set(&finding->node) ? model_find_id(model, &finding->node) : MODEL_NOBODY;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (finding_has_figures(node) && model_node_loads_diskless(node) &&
            (about == MODEL_NOBODY || node->shard == model->nodes[about]->shard))
            return true;
    }
    return false;
}

/* Advice to save or promote a replica in the finding's shard leads to a new RDB file there. */
static void recovery_backup_protect_replicas(const struct model *model, struct finding *finding)
{
    int about =
        node_id_is_set(&finding->node) ? model_find_id(model, &finding->node) : MODEL_NOBODY;
    if (about == MODEL_NOBODY || strstr(finding->advice, recovery_backup_save_warning) != NULL ||
        (strstr(finding->advice, "un SAVE") == NULL &&
            strstr(finding->advice, " failover ") == NULL))
        return;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && node->shard == model->nodes[about]->shard &&
            recovery_may_have_newer_rdb(node))
            recovery_backup_advise_on_unloaded_rdb(finding, model, i);
    }
}

void recovery_backup_protect_files(const struct model *model, struct findings *findings)
{
    struct finding_text holders = guard_name_protected_nodes(model);
    for (size_t i = 0; i < findings->total; i++) {
        struct finding *finding = findings->items[i];
        char advice[sizeof finding->advice];
        recovery_backup_protect_replicas(model, finding);
        if (strstr(finding->advice, "un SAVE") == NULL)
            continue;
        memcpy(advice, finding->advice, sizeof advice);
        if (strstr(advice, recovery_backup_save_warning) == NULL &&
            recovery_backup_concerns_diskless_load(model, finding))
            finding_advise(finding,
                "before any SAVE, copy the RDB file that it would overwrite, which may have other "
                "keys after a diskless load. Then %s",
                advice);
        memcpy(advice, finding->advice, sizeof advice);
        if (holders.text[0] != '\0')
            finding_advise(finding,
                "before any SAVE, copy the files of %s, which may have the last copy of moved "
                "keys. Then %s",
                holders.text, advice);
    }
}

void recovery_backup_advise_isolated(struct finding *finding, const struct model *model, int node)
{
    finding_advise(finding,
        "first %s: it may have writes that its shard lacks, and could lose them when it rejoins. "
        "Then make sure that the other nodes can connect to its cluster bus port",
        recovery_backup_describe_memory(model, node).text);
}
