/* Rebuilds the list of findings from the table, and compares it with the previous list. */
#include "console/model/findings.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/model/changes.h"
#include "console/model/findings_flapping.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/model.h"
#include "console/model/old_views.h"
#include "console/model/recovery_backup.h"
#include "console/model/recovery_text.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Replicas copy a primary that is started, so the order matters if one of them may have more on its
 * disk. This describes the shard whose primary saves the least. */
static void findings_advise_start(const struct model *model, char *text, size_t size)
{
    enum recovery_disk least = RECOVERY_DISK_FULL;
    text_print(text, size,
        "start the nodes, but first copy the files of any replicas: they may have writes that "
        "their primaries have lost in a crash");
    for (int i = 0; i < (int)model->node_count; i++) {
        if (model->nodes[i]->slot_count == 0)
            continue;
        struct recovery recovery = recovery_find(model, i, MODEL_NOBODY);
        if (recovery.lost_replica == MODEL_NOBODY || recovery.disk >= least)
            continue;
        least = recovery.disk;
        size_t len = text_print(text, size,
            "don't start all nodes at once, because replicas would replace their data with that of "
            "their primaries. Advice for each shard appears as soon as a node answers. Begin with "
            "shard %s: ",
            model->shards[model->nodes[i]->shard].letter);
        recovery_advise(model, i, &recovery, "", text + len, size - len);
    }
}

static void findings_find_silence(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (!model_node_is_lost(model->nodes[i]))
            return;
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY, "no node answers: %s",
        model->node_count > 0 ? model->nodes[0]->trouble : "no node is known");
    char start[sizeof finding->advice];
    findings_advise_start(model, start, sizeof start);
    if (model->node_count == 1) /* perhaps it is the only one that is down */
        finding_advise(finding,
            "try another node of the cluster; slotctl discovers the rest: slotctl -h HOST:PORT");
    else
        finding_advise(finding,
            "if clients can reach the cluster, check the network between this "
            "host and the nodes; otherwise %s",
            start);
}

/* Any repair could merge them, or move keys from one to the other. */
static void findings_find_two_clusters(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct guard_strangers strangers = guard_find_strangers(model);
    if (strangers.one == MODEL_NOBODY)
        return;
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY,
        "%s and %s are in two different clusters: if the clusters merge, keys will be lost",
        finding_node_name(model, strangers.one).text,
        finding_node_name(model, strangers.other).text);
    if (strangers.link == MODEL_NOBODY)
        finding_advise(finding, "start slotctl again with the nodes of only one cluster");
    else if (strangers.is_one_way)
        finding_advise(finding,
            "the cluster of %s lists nodes of the other cluster. Don't run CLUSTER MEET. To "
            "separate them, run CLUSTER FORGET for these nodes on every node of the first cluster. "
            "If the two used to be one cluster, back up the primaries of the first with redis-cli "
            "--rdb FILE, and restore the files into the second with slotctl restore FILE --missing",
            finding_node_name(model, strangers.link).text);
    else
        finding_advise(finding,
            "%s knows nodes of both, so don't run CLUSTER MEET on it. First %s. Then stop it, and "
            "start slotctl again",
            finding_node_name(model, strangers.link).text,
            recovery_backup_describe_memory(model, strangers.link).text);
}

/* While one of these holds, nothing else can be checked. */
static const struct finding_row findings_of_obstacles[] = {
    { "no-answer", FINDING_PROBLEM, 0, findings_find_silence,
        "if they are on this network, they can't reach any node either", FINDING_AT_NODE },
    { "two-clusters", FINDING_PROBLEM, 0, findings_find_two_clusters,
        "nothing, as long as the clusters remain separate", FINDING_IN_GOSSIP },
    { NULL },
};

static bool findings_is_obstacle(const struct finding *finding)
{
    return finding->row->find == findings_find_silence ||
           finding->row->find == findings_find_two_clusters;
}

/* The order in which kinds are checked. A cause has to be found before its effects. Among findings
 * of equal severity, earlier kinds are shown first. */
static const struct finding_row *const findings_tables[] = { findings_of_obstacles,
    findings_of_hidden_keys, findings_of_old_views, findings_of_slots, findings_of_misplaced_keys,
    findings_of_data, findings_of_nodes, findings_of_gossip, findings_of_certificates,
    findings_of_writes, findings_of_replicas, findings_of_clients, findings_of_limits,
    findings_of_settings, findings_of_reach, findings_of_migrations };

enum { FINDINGS_TABLES = sizeof findings_tables / sizeof *findings_tables };

bool findings_are_same(const struct finding *a, const struct finding *b)
{
    if (a->row != b->row || !node_id_equal(&a->node, &b->node) || a->setting != b->setting ||
        a->instance != b->instance)
        return false;
    return a->slots == NULL || b->slots == NULL || slot_set_overlaps(a->slots, b->slots);
}

/* A primary whose slots a replica has taken over is still the same lost node. */
static bool findings_are_of_one_node(const struct finding *a, const struct finding *b)
{
    return a->explains && b->explains && node_id_is_set(&a->node) &&
           node_id_equal(&a->node, &b->node);
}

/* For a lost node, the finding dates from when the node was lost. */
static int64_t findings_begin(const struct model *model, const struct finding *finding, int64_t now)
{
    if (finding->since != 0)
        return finding->since < now ? finding->since : now;
    int node = finding->explains ? model_find_id(model, &finding->node) : MODEL_NOBODY;
    int64_t lost_at = node != MODEL_NOBODY ? model->nodes[node]->lost_at : 0;
    return lost_at != 0 && lost_at < now ? lost_at : now;
}

/* A finding whose cause has been resolved gets some time to clear, but only once: the cause may
 * come and go. */
static void findings_keep_since(
    const struct model *model, struct finding *finding, const struct findings *before, int64_t now)
{
    finding->since = findings_begin(model, finding, now);
    for (size_t i = 0; i < before->total; i++) {
        const struct finding *old = before->items[i];
        if (!findings_are_same(finding, old) && !findings_are_of_one_node(finding, old))
            continue;
        bool was_effect = old->cause != NULL && finding->cause == NULL;
        finding->flaps |= old->flaps || was_effect;
        if ((!was_effect || old->flaps) && old->since < finding->since)
            finding->since = old->since;
    }
    findings_flapping_resume(model, finding, now);
    if (before->skips_settling && finding->severity != FINDING_NOTE &&
        finding->row->settle_ms < FINDINGS_BRIEF_MS && !findings_flapping_may_be_move(finding) &&
        now - finding->since < finding->row->settle_ms)
        finding->since = now - finding->row->settle_ms;
}

static const struct finding *findings_root(const struct finding *finding)
{
    while (finding->cause != NULL)
        finding = finding->cause;
    return finding;
}

/* Whether the finding and all its causes have lasted long enough, and none is being worked on. */
static bool findings_has_settled(const struct finding *finding, int64_t now)
{
    for (; finding != NULL; finding = finding->cause)
        if (finding->under_way || now - finding->since < finding->row->settle_ms)
            return false;
    return true;
}

static int findings_compare(const void *a, const void *b, void *context)
{
    int64_t now = *(const int64_t *)context;
    const struct finding *one = *(struct finding *const *)a, *other = *(struct finding *const *)b;
    bool one_settled = findings_has_settled(one, now);
    if (one_settled != findings_has_settled(other, now))
        return one_settled ? -1 : 1;
    const struct finding *one_root = findings_root(one), *other_root = findings_root(other);
    if (one_root->severity != other_root->severity)
        return one_root->severity > other_root->severity ? -1 : 1;
    if (one_root != other_root)
        return one_root->order < other_root->order ? -1 : 1;
    if ((one->cause == NULL) != (other->cause == NULL))
        return one->cause == NULL ? -1 : 1;
    return one->order < other->order ? -1 : one->order > other->order;
}

static void findings_count(struct findings *findings, int64_t now)
{
    for (size_t i = 0; i < findings->total; i++) {
        const struct finding *finding = findings->items[i];
        if (!findings_has_settled(finding, now))
            break;
        findings->count++;
        findings->problems += finding->cause == NULL && finding->severity == FINDING_PROBLEM;
        findings->warnings += finding->cause == NULL && finding->severity == FINDING_WARNING;
    }
}

const struct finding *findings_find(const struct findings *findings, const struct finding *finding)
{
    for (size_t i = 0; i < findings->total; i++)
        if (findings_are_same(findings->items[i], finding))
            return findings->items[i];
    return NULL;
}

static void findings_log_one(struct model *model, const struct finding *finding,
    enum model_severity severity, int64_t wall, const char *before, const char *text)
{
    struct model_event event = { .wall = wall,
        .kind = MODEL_EVENT_FINDING,
        .severity = severity,
        .finding = finding->row->name };
    text_print(event.text, sizeof event.text, "%s%s", before, text);
    model_log_copy(&model->log, &event);
}

/* The event with which an earlier console logged the same finding, if nothing has improved since
 * (see tui/event_file.c). NULL: there is none. */
static const struct model_event *findings_logged_before(
    const struct model_log *log, const struct finding *finding)
{
    const struct model_event *event;
    for (size_t ago = 0; (event = model_log_at(log, ago)) != NULL && event->severity != MODEL_GOOD;
        ago++)
        if (event->kind == MODEL_EVENT_FINDING && strcmp(event->text, finding->text) == 0)
            return event;
    return NULL;
}

/* Logs findings that are new, or have got better or worse. */
static void findings_log_new(struct model *model, const struct findings *before,
    const struct findings *after, int64_t now, int64_t wall)
{
    for (size_t i = 0; i < after->total; i++) {
        struct finding *finding = after->items[i];
        const struct finding *old = findings_find(before, finding);
        finding->logged = old != NULL ? old->logged : -1;
        finding->logged_at = old != NULL ? old->logged_at : 0;
        if (old != NULL)
            memcpy(finding->logged_text, old->logged_text, sizeof finding->logged_text);
        if (i >= after->count || finding->is_logged || finding->logged == (int)finding->severity ||
            (finding->cause != NULL && !model->log.consequences))
            continue;
        const struct model_event *event =
            finding->logged < 0 ? findings_logged_before(&model->log, finding) : NULL;
        finding->logged = (int)finding->severity;
        memcpy(finding->logged_text, finding->text, sizeof finding->logged_text);
        finding->logged_at = event != NULL ? event->wall : wall;
        if (event != NULL) {
            int64_t since = now - (wall - event->wall);
            finding->since = since < finding->since ? since : finding->since;
            continue;
        }
        findings_log_one(model, finding,
            finding->severity == FINDING_PROBLEM ? MODEL_BAD : MODEL_NEUTRAL, wall, "",
            finding->text);
    }
}

/* The verbs that the texts of findings use, and their past tense. Longer phrases come first. */
static const char *const findings_verbs[][2] = { { "will soon", "was about to" },
    { "doesn't have", "didn't have" }, { "is", "was" }, { "are", "were" }, { "has", "had" },
    { "have", "had" }, { "isn't", "wasn't" }, { "hasn't", "hadn't" }, { "haven't", "hadn't" },
    { "does", "did" }, { "doesn't", "didn't" }, { "do", "did" }, { "can", "could" },
    { "can't", "couldn't" }, { "accepts", "accepted" }, { "accounts", "accounted" },
    { "announce", "announced" }, { "announces", "announced" }, { "answers", "answered" },
    { "claims", "claimed" }, { "denies", "denied" }, { "deny", "denied" },
    { "differs", "differed" }, { "disagree", "disagreed" }, { "evicts", "evicted" },
    { "expires in", "was due to expire in" }, { "keeps", "kept" }, { "lists", "listed" },
    { "owns", "owned" }, { "refuses", "refused" }, { "rejects", "rejected" },
    { "responds", "responded" }, { "should be", "should have been" }, { "suspect", "suspected" },
    { "takes", "took" }, { "uses", "used" }, { "would lose", "would have lost" } };

/* Writes the text of a finding in the past tense. Quotations (in quotes or parentheses) are not
 * changed, and predictions at the end are left out. */
static void findings_write_past(const char *text, char *past, size_t size)
{
    static const char *const predictions[] = { ": if ", ": when ", ": clients reject ",
        ": clients can", ": keys expire ", ": commands for ", "; " };
    struct buffer out = {};
    for (const char *at = text; *at != '\0';) {
        const char *end = *at == '"' ? strchr(at + 1, '"') : *at == '(' ? strchr(at, ')') : NULL;
        size_t len = end != NULL ? (size_t)(end - at) + 1 : strcspn(at, " ,:;");
        const char *verb = NULL;
        bool predicts = false;
        for (size_t i = 0; i < sizeof predictions / sizeof *predictions; i++)
            predicts |= strncmp(at, predictions[i], strlen(predictions[i])) == 0;
        if (predicts)
            break;
        for (size_t i = 0; verb == NULL && i < sizeof findings_verbs / sizeof *findings_verbs;
            i++) {
            size_t verb_len = strlen(findings_verbs[i][0]);
            if (strncmp(at, findings_verbs[i][0], verb_len) == 0 && strchr(" ,:;", at[verb_len])) {
                verb = findings_verbs[i][1];
                len = verb_len;
            }
        }
        len += len == 0;
        buffer_append(&out, verb != NULL ? verb : at, verb != NULL ? strlen(verb) : len);
        at += len;
    }
    buffer_terminate(&out);
    text_print(past, size, "%s", out.data);
    buffer_free(&out);
}

/* Whether the finding may have ended only because it can no longer be checked. */
static bool findings_is_unverifiable(
    const struct model *model, const struct finding *finding, const struct model_node *node)
{
    if (model_node_is_lost(node) || !finding->row->compares_with_primary)
        return model_node_is_lost(node);
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    return primary == MODEL_NOBODY || model_node_is_lost(model->nodes[primary]) ||
           !node->figures.link_up;
}

static void findings_log_over(struct model *model, const struct findings *before,
    const struct findings *after, int64_t now, int64_t wall)
{
    struct format age;
    for (size_t i = 0; i < before->total; i++) {
        const struct finding *finding = before->items[i];
        if (finding->logged < 0 || finding->once || findings_find(after, finding) != NULL)
            continue;
        int node =
            node_id_is_set(&finding->node) ? model_find_id(model, &finding->node) : MODEL_NOBODY;
        if (finding->severity != FINDING_PROBLEM && !finding->explains && node != MODEL_NOBODY &&
            findings_is_unverifiable(model, finding, model->nodes[node]))
            continue;
        char over[40], past[sizeof finding->logged_text];
        snprintf(over, sizeof over,
            "resolved after %.20s: ", format_duration(&age, now - finding->since));
        findings_write_past(finding->logged_text, past, sizeof past);
        findings_log_one(model, finding, MODEL_GOOD, wall, over, past);
    }
}

/* Appends the previous findings to the new ones, except an obstacle, which has been found again. */
static void findings_keep(struct findings *findings, struct findings *before)
{
    size_t left = 0;
    for (size_t i = 0; i < before->total; i++) {
        if (findings_is_obstacle(before->items[i])) {
            before->items[left++] = before->items[i];
        } else {
            MEMORY_RESERVE(findings->items, findings->capacity, findings->total + 1);
            findings->items[findings->total++] = before->items[i];
        }
    }
    before->total = left;
}

static void findings_look_for_all(const struct model *model, struct findings *findings)
{
    for (size_t t = 0; t < FINDINGS_TABLES; t++) {
        for (const struct finding_row *row = findings_tables[t]; row->name != NULL; row++)
            row->find(row, model, findings);
        if (findings_tables[t] == findings_of_obstacles && findings->total > 0)
            return;
    }
}

void findings_update(struct model *model, int64_t now, int64_t wall)
{
    struct findings found = { .skips_settling = model->findings.skips_settling };
    if (model->rounds == 0)
        return; /* not all nodes have been polled yet */
    findings_look_for_all(model, &found);
    recovery_backup_protect_files(model, &found);
    old_views_qualify_advice(model, &found);
    for (size_t i = 0; i < found.total; i++) {
        findings_keep_since(model, found.items[i], &model->findings, now);
        found.items[i]->under_way |= changes_explain(model, found.items[i], now);
    }
    if (found.total > 0)
        qsort_r(found.items, found.total, sizeof *found.items, findings_compare, &now);
    findings_count(&found, now);
    findings_log_new(model, &model->findings, &found, now, wall);
    if (found.count > 0 && findings_is_obstacle(found.items[0]))
        findings_keep(&found, &model->findings); /* it is unknown whether they are resolved */
    findings_log_over(model, &model->findings, &found, now, wall);
    findings_flapping_remember(model, &found, now);
    findings_free(&model->findings);
    model->findings = found;
}

static void findings_free_items(struct finding **items, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(items[i]->slots);
        free(items[i]);
    }
    free(items);
}

void findings_free(struct findings *findings)
{
    findings_free_items(findings->items, findings->total);
    findings_free_items(findings->ended, findings->ended_count);
    *findings = (struct findings){};
}

const struct finding_row *findings_row(unsigned index)
{
    for (unsigned t = 0; t < FINDINGS_TABLES; t++)
        for (const struct finding_row *row = findings_tables[t]; row->name != NULL; row++)
            if (index-- == 0)
                return row;
    return NULL;
}

const char *findings_severity_text(enum finding_severity severity)
{
    static const char *const texts[] = {
        [FINDING_NOTE] = "note",
        [FINDING_WARNING] = "warning",
        [FINDING_PROBLEM] = "problem",
    };
    return texts[severity];
}

static json_t *finding_to_json(const struct finding *finding)
{
    json_t *object = json_pack("{s:s,s:s,s:s}", "kind", finding->row->name, "severity",
        findings_severity_text(finding->severity), "text", finding->text);
    if (finding->name[0] != '\0')
        json_object_set_new(object, "node", json_string(finding->name));
    if (finding->slots != NULL) {
        struct buffer ranges = {};
        format_ranges(finding->slots, 0, &ranges);
        json_object_set_new(object, "slots", json_stringn(ranges.data, ranges.len));
        buffer_free(&ranges);
    }
    json_object_set_new(object, "cause",
        finding->cause != NULL ? json_string(finding->cause->row->name) : json_null());
    json_object_set_new(
        object, "repair", finding->advice[0] != '\0' ? json_string(finding->advice) : json_null());
    return object;
}

json_t *findings_to_json(const struct findings *findings)
{
    json_t *array = json_array();
    for (size_t i = 0; i < findings->count; i++)
        json_array_append_new(array, finding_to_json(findings->items[i]));
    return array;
}
