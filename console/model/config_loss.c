#include "console/model/config_loss.h"

#include "common/text.h"
#include "console/client/secret_words.h"
#include "console/model/capacity.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/recovery.h"
#include <string.h>

/* Adds the bytes to *total. */
static struct finding_text config_loss_describe_evictions(const struct model *model,
    const char *directive, const json_t *to, bool promoted, int64_t *total)
{
    struct finding_text text = { "" };
    struct format size;
    char others[40] = "";
    int64_t bytes = 0;
    int first = MODEL_NOBODY, count = 0;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const char *value = json_string_value(json_object_get(to, node->id.text));
        int64_t own =
            value != NULL ? capacity_to_evict_after_change(node, directive, value, promoted) : 0;
        if (own == CAPACITY_UNKNOWN) {
            text_print(text.text, sizeof text.text, "%s may evict keys: %s",
                finding_node_name(model, i).text,
                node->figures.loading ? "it is still loading its data"
                                      : "its memory use isn't known");
            return text;
        }
        if (own > 0 && count++ == 0)
            first = i;
        bytes += own;
    }
    *total += bytes;
    if (count > 1)
        text_print(others, sizeof others, " and %d other node%s", count - 1, count > 2 ? "s" : "");
    if (count > 0)
        text_print(text.text, sizeof text.text, "%s%s would evict up to %s of keys%s",
            finding_node_name(model, first).text, others, format_bytes(&size, bytes),
            promoted ? " after a failover" : ", which are lost");
    return text;
}

/* Whether the present value may be what makes the replicas of this primary fail to synchronize. */
static bool config_loss_affects_sync(const struct model *model, int primary, const char *directive)
{
    static const char *const prefixes[] = { "bind", "client-output-buffer-limit",
        "cluster-announce-", "dbfilename", "dir", "dual-channel-", "masteruser", "port",
        "primaryuser", "protected-mode", "rdb", "repl-", "tls-" };
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (strncmp(directive, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    if (strcmp(directive, "maxclients") == 0 || strcmp(directive, "timeout") == 0)
        return recovery_is_shielded_by_maxclients(model, primary);
    if (strcmp(directive, "save") == 0 || strcmp(directive, "stop-writes-on-bgsave-error") == 0 ||
        strcmp(directive, "appendonly") == 0)
        return model_node_has_disk_error(model->nodes[primary]); /* it answers MISCONF */
    return secret_words_is_directive(directive);
}

static bool config_loss_may_reconnect(
    const struct model *model, int replica, int primary, const char *directive, const json_t *to)
{
    return config_loss_affects_sync(model, primary, directive) &&
           (json_object_get(to, model->nodes[replica]->id.text) != NULL ||
               json_object_get(to, model->nodes[primary]->id.text) != NULL);
}

/* A replica may still have the last copy only because it can't synchronize. */
static struct finding_text config_loss_describe_sync(
    const struct model *model, const char *directive, const json_t *to)
{
    struct finding_text text = { "" };
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        if (recovery_risks_sync(model, i) &&
            config_loss_may_reconnect(model, i, primary, directive, to))
            text_print(text.text, sizeof text.text,
                "%s may then synchronize, which deletes any writes that its primary lacks; see "
                "slotctl check",
                finding_node_name(model, i).text);
    }
    return text;
}

/* These directives may be all that keeps an outdated replica from replacing a lost primary. */
static struct finding_text config_loss_describe_election(
    const struct model *model, const char *directive, const json_t *to)
{
    struct finding_text text = { "" };
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const char *value = json_string_value(json_object_get(to, node->id.text));
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        if (value == NULL || primary == MODEL_NOBODY || !model_node_is_lost(model->nodes[primary]))
            continue;
        bool may_permit =
            strstr(directive, "-validity-factor") != NULL ||
            strcmp(directive, "cluster-node-timeout") == 0 ||
            bytes_start_with(bytes_of(directive), BYTES("repl-ping-")) ||
            (strstr(directive, "-no-failover") != NULL && strcasecmp(value, "no") == 0);
        if (may_permit && recovery_find(model, primary, i).needs_consent)
            text_print(text.text, sizeof text.text,
                "%s may then be elected, although it lacks some of its shard's writes; "
                "see slotctl check",
                finding_node_name(model, i).text);
    }
    return text;
}

/* Whether the value may make the node replace a file that it didn't load, or end the protection of
 * guard_check_save. */
static bool config_loss_replaces_file(
    const struct model *model, int index, const char *directive, const char *value)
{
    const struct model_node *node = model->nodes[index];
    struct error error;
    if (strcmp(directive, "appendonly") == 0 && strcasecmp(value, "yes") == 0)
        return (node->has_lost_keys || node->has_pending_loss) && !model_node_is_slotd(node) &&
               node->figures.aof == MODEL_AOF_OFF;
    if (strcmp(directive, "appendonly") == 0 ||
        (strcmp(directive, "save") == 0 && value[0] != '\0'))
        return !guard_check_save(model, index, &error);
    return false;
}

/* The node of this replica's shard whose unloaded file a sync would replace; or MODEL_NOBODY. */
static int config_loss_find_synced_file(
    const struct model *model, int replica, const char *directive, const json_t *to)
{
    const struct model_node *node = model->nodes[replica];
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    struct error error;
    if (primary == MODEL_NOBODY || node->figures.link_up ||
        !config_loss_may_reconnect(model, replica, primary, directive, to))
        return MODEL_NOBODY;
    if (!guard_check_save(model, replica, &error))
        return replica;
    return guard_check_snapshot(model, primary, &error) ? MODEL_NOBODY : primary;
}

static struct finding_text config_loss_describe_files(
    const struct model *model, const char *directive, const json_t *to)
{
    struct finding_text text = { "" };
    for (int i = 0; i < (int)model->node_count; i++) {
        const char *value = json_string_value(json_object_get(to, model->nodes[i]->id.text));
        int holder = value != NULL && config_loss_replaces_file(model, i, directive, value)
                         ? i
                         : config_loss_find_synced_file(model, i, directive, to);
        if (holder != MODEL_NOBODY)
            text_print(text.text, sizeof text.text,
                "keys are missing, and older files may still have them. This change can make nodes "
                "such as %s overwrite those files, so first back up the data directory of each "
                "node in the affected shards",
                finding_node_name(model, holder).text);
    }
    return text;
}

static struct finding_text config_loss_describe_format(
    const struct model *model, const char *directive, const json_t *to)
{
    struct finding_text text = { "" };
    for (int i = 0; strcmp(directive, "rdb-format") == 0 && i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const char *value = json_string_value(json_object_get(to, node->primary.text));
        const char *version = model_node_last_version(node);
        int primary =
            node->replica && value != NULL ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        if (primary != MODEL_NOBODY && !model_version_reads_slotd(version, model->nodes[primary],
                                           strcasecmp(value, "valkey") == 0))
            text_print(text.text, sizeof text.text,
                "replica %s (%s) can't read that format, so its next full sync could leave it "
                "without keys",
                finding_node_name(model, i).text, version);
    }
    return text;
}

/* value: NULL if the node keeps its own. */
static struct model_settings config_loss_apply(
    const struct model_node *node, const char *directive, const char *value)
{
    struct model_settings settings = node->settings;
    if (value != NULL)
        setting_keep(&settings, bytes_of(directive),
            bytes_of(strcasecmp(value, "yes") == 0 ? "yes" : value));
    return settings;
}

/* Whether the two nodes would begin to share a data file. */
static bool config_loss_shares_file(const struct model_node *a, const struct model_node *b,
    const char *directive, const char *value_a, const char *value_b)
{
    bool may_share_dir = strcmp(directive, "dir") == 0 || strcmp(a->settings.values[SETTING_DIR],
                                                              b->settings.values[SETTING_DIR]) == 0;
    if (!may_share_dir || !model_node_shares_host(a, b))
        return false;
    struct model_settings new_a = config_loss_apply(a, directive, value_a),
                          new_b = config_loss_apply(b, directive, value_b);
    return (setting_find_shared_files(&new_a, &new_b) &
               ~setting_find_shared_files(&a->settings, &b->settings)) != 0;
}

bool config_loss_would_share_files(
    const struct model *model, const char *directive, const char *value)
{
    for (size_t a = 0; a < model->node_count; a++)
        for (size_t b = 0; b < a; b++)
            if (config_loss_shares_file(model->nodes[a], model->nodes[b], directive, value, value))
                return true;
    return false;
}

static struct finding_text config_loss_describe_sharing(
    const struct model *model, const char *directive, const json_t *to)
{
    struct finding_text text = { "" };
    struct model_node *const *nodes = model->nodes;
    for (int a = 0; a < (int)model->node_count && text.text[0] == '\0'; a++)
        for (int b = 0; b < a; b++)
            if (config_loss_shares_file(nodes[a], nodes[b], directive,
                    json_string_value(json_object_get(to, nodes[a]->id.text)),
                    json_string_value(json_object_get(to, nodes[b]->id.text))))
                text_print(text.text, sizeof text.text,
                    "%s and %s would write the same file in one directory, and overwrite each "
                    "other's data",
                    finding_node_name(model, b).text, finding_node_name(model, a).text);
    return text;
}

struct config_loss config_loss_find(const struct model *model, const char *directive,
    const json_t *to, const struct config_loss *known)
{
    enum { SLACK_BYTES = 1 << 20 };
    struct config_loss loss = {};
    struct finding_text later = { "" };
    struct finding_text now =
        config_loss_describe_evictions(model, directive, to, false, &loss.evicted);
    if (now.text[0] == '\0')
        later = config_loss_describe_evictions(model, directive, to, true, &loss.evicted);
    const struct finding_text texts[] = {
        config_loss_describe_sync(model, directive, to),
        config_loss_describe_election(model, directive, to),
        config_loss_describe_files(model, directive, to),
        config_loss_describe_format(model, directive, to),
        config_loss_describe_sharing(model, directive, to),
        now,
        later,
    };
    unsigned left_out =
        known != NULL && loss.evicted / 2 <= known->evicted + SLACK_BYTES ? known->kinds : 0;
    size_t len = 0;
    for (unsigned i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (texts[i].text[0] == '\0' || (left_out & 1U << i) != 0)
            continue;
        len += text_print(loss.text + len, sizeof loss.text - len, "%s%s",
            len > 0 ? ". Also, " : "", texts[i].text);
        loss.kinds |= 1U << i;
    }
    return loss;
}
