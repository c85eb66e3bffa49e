/* Nodes are the same if they have the same ID. */
#include "console/model/comparison.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/model/acl_users.h"
#include "console/model/finding.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/replay.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct comparison {
    const struct model *before, *after;
    comparison_take *take;
    void *context;
};

static void comparison_add(const struct comparison *comparison, const char *subject,
    const char *format, ...) __attribute__((format(printf, 3, 4)));

static void comparison_add(
    const struct comparison *comparison, const char *subject, const char *format, ...)
{
    char text[700];
    va_list args;
    va_start(args, format);
    text_vprint(text, sizeof text, format, args);
    va_end(args);
    comparison->take(comparison->context, subject, text);
}

/* --- nodes and roles --- */

static void comparison_of_node(const struct comparison *comparison, int old, int new)
{
    const struct model_node *before = comparison->before->nodes[old],
                            *after = comparison->after->nodes[new];
    struct finding_text name = finding_node_name(comparison->after, new);
    if (before->health != after->health)
        comparison_add(comparison, "nodes", "%s is now %s (was %s)", name.text,
            model_health_text(after->health), model_health_text(before->health));
    if (!address_equal(&before->address, &after->address))
        comparison_add(comparison, "nodes", "%s changed its address (was %s:%u)", name.text,
            before->address.ip, before->address.port);
    if (before->run_id[0] != '\0' && after->run_id[0] != '\0' &&
        strcmp(before->run_id, after->run_id) != 0)
        comparison_add(comparison, "nodes", "%s was restarted", name.text);
    if (before->figures.version[0] != '\0' && after->figures.version[0] != '\0' &&
        strcmp(before->figures.version, after->figures.version) != 0)
        comparison_add(comparison, "nodes", "%s now runs %s (was %s)", name.text,
            after->figures.version, before->figures.version);
}

static void comparison_of_nodes(const struct comparison *comparison)
{
    const struct model *before = comparison->before, *after = comparison->after;
    for (int i = 0; i < (int)after->node_count; i++) {
        int old = model_find_id(before, &after->nodes[i]->id);
        if (old == MODEL_NOBODY)
            comparison_add(comparison, "nodes", "%s is new", finding_node_name(after, i).text);
        else
            comparison_of_node(comparison, old, i);
    }
    for (int i = 0; i < (int)before->node_count; i++)
        if (model_find_id(after, &before->nodes[i]->id) == MODEL_NOBODY)
            comparison_add(
                comparison, "nodes", "%s has left the cluster", finding_node_name(before, i).text);
}

static void comparison_of_roles(const struct comparison *comparison)
{
    const struct model *after = comparison->after;
    for (int i = 0; i < (int)after->node_count; i++) {
        const struct model_node *node = after->nodes[i];
        int old = model_find_id(comparison->before, &node->id);
        const struct model_node *before =
            old != MODEL_NOBODY ? comparison->before->nodes[old] : node;
        if (before->replica && !node->replica)
            comparison_add(comparison, "roles", "%s is now a primary (was a replica)",
                finding_node_name(after, i).text);
        else if (node->replica &&
                 (!before->replica || !node_id_equal(&before->primary, &node->primary)))
            comparison_add(comparison, "roles", "%s is now a replica of %s (was %s)",
                finding_node_name(after, i).text,
                finding_node_name(after, model_find_id(after, &node->primary)).text,
                before->replica ? "a replica of another primary" : "a primary");
    }
}

/* --- slots and keys --- */

static struct node_id comparison_owner(const struct model *model, unsigned slot)
{
    int owner = model->slots[slot].owner;
    return owner != MODEL_NOBODY ? model->nodes[owner]->id : (struct node_id){ "" };
}

static struct finding_text comparison_owner_name(
    const struct model *model, const struct node_id *owner)
{
    struct finding_text nobody = { "no node" };
    return node_id_is_set(owner) ? finding_node_name(model, model_find_id(model, owner)) : nobody;
}

/* All slots that went from one node to another are one difference. */
static void comparison_of_slots(const struct comparison *comparison)
{
    struct slot_set listed = {};
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        struct node_id old = comparison_owner(comparison->before, s),
                       new = comparison_owner(comparison->after, s);
        struct slot_set moved = {};
        if (node_id_equal(&old, &new) || slot_set_has(&listed, s))
            continue;
        for (unsigned t = s; t < SLOT_COUNT; t++) {
            struct node_id from = comparison_owner(comparison->before, t),
                           to = comparison_owner(comparison->after, t);
            if (node_id_equal(&from, &old) && node_id_equal(&to, &new)) {
                slot_set_add(&moved, t);
                slot_set_add(&listed, t);
            }
        }
        comparison_add(comparison, "slots", "%s moved from %s to %s", format_slots(&moved).text,
            comparison_owner_name(comparison->before, &old).text,
            comparison_owner_name(comparison->after, &new).text);
    }
}

static void comparison_of_sizes(const struct comparison *comparison, const char *where,
    int64_t old_keys, int64_t keys, int64_t old_memory, int64_t memory)
{
    struct format from, to;
    char sizes[80] = "";
    if (old_memory > 0 && memory > 0)
        snprintf(sizes, sizeof sizes, "; %s (was %s)", format_bytes(&to, memory),
            format_bytes(&from, old_memory));
    if (old_keys != keys)
        comparison_add(comparison, "keys", "%s: %s (was %s)%s", where, format_keys(&to, keys),
            format_count(&from, old_keys), sizes);
}

static void comparison_of_keys(const struct comparison *comparison)
{
    const struct model *before = comparison->before, *after = comparison->after;
    comparison_of_sizes(
        comparison, "all shards", before->keys, after->keys, before->memory, after->memory);
    for (size_t i = 0; i < after->shard_count; i++) {
        const struct model_shard *shard = &after->shards[i];
        char name[16];
        snprintf(name, sizeof name, "shard %s", shard->letter);
        for (size_t b = 0; b < before->shard_count; b++)
            if (before->shards[b].number == shard->number)
                comparison_of_sizes(comparison, name, before->shards[b].keys, shard->keys,
                    before->shards[b].memory, shard->memory);
    }
}

/* --- settings, users and findings --- */

static bool comparison_has_changed(
    const struct comparison *comparison, enum setting setting, int node, const char **from)
{
    const struct model_settings *now = &comparison->after->nodes[node]->settings;
    int old = model_find_id(comparison->before, &comparison->after->nodes[node]->id);
    if (old == MODEL_NOBODY)
        return false;
    const struct model_settings *before = &comparison->before->nodes[old]->settings;
    *from = before->values[setting];
    return before->known[setting] && now->known[setting] &&
           strcmp(before->values[setting], now->values[setting]) != 0;
}

/* One difference for each new value of a directive: usually it is changed everywhere. `listed` has
 * a flag for each node, which is set for those that this difference covers. */
static void comparison_of_setting(
    const struct comparison *comparison, enum setting setting, int first, bool *listed)
{
    const struct model *after = comparison->after;
    const char *from, *other, *to = after->nodes[first]->settings.values[setting];
    char values[2 * sizeof after->nodes[0]->settings.values[0] + 20] = "has changed", more[40] = "";
    unsigned others = 0;
    if (listed[first] || !comparison_has_changed(comparison, setting, first, &from))
        return;
    for (int i = first + 1; i < (int)after->node_count; i++) {
        if (strcmp(after->nodes[i]->settings.values[setting], to) == 0 &&
            comparison_has_changed(comparison, setting, i, &other)) {
            listed[i] = true;
            others++;
        }
    }
    if (!setting_is_secret(setting))
        text_print(values, sizeof values, "is now \"%s\" (was \"%s\")", to, from);
    if (others > 0)
        snprintf(more, sizeof more, "; it also changed on %u more", others);
    comparison_add(comparison, "settings", "%s of %s %s%s", setting_name(setting),
        finding_node_name(after, first).text, values, more);
}

static void comparison_of_settings(const struct comparison *comparison)
{
    for (enum setting s = 0; s < SETTING_COUNT; s++) {
        bool *listed = memory_alloc_zeroed(comparison->after->node_count + 1, sizeof *listed);
        for (int i = 0; i < (int)comparison->after->node_count; i++)
            comparison_of_setting(comparison, s, i, listed);
        free(listed);
    }
}

/* Takes the next of the lines "NAME VALUE". */
static bool comparison_next_setting(struct bytes *lines, struct bytes *name, struct bytes *value)
{
    const char *end = lines->len > 0 ? memchr(lines->data, '\n', lines->len) : NULL;
    const char *blank = end != NULL ? memchr(lines->data, ' ', (size_t)(end - lines->data)) : NULL;
    if (blank == NULL)
        return false;
    *name = (struct bytes){ lines->data, (size_t)(blank - lines->data) };
    *value = (struct bytes){ blank + 1, (size_t)(end - blank - 1) };
    *lines = (struct bytes){ end + 1, lines->len - (size_t)(end + 1 - lines->data) };
    return true;
}

/* A value for a sentence that also has `other`. If either is too long, it is shown from shortly
 * before their first difference, with "..." for what is left out. */
static struct finding_text comparison_excerpt(struct bytes value, struct bytes other)
{
    enum { SHOWN = 120, LEAD = 40 };
    struct finding_text excerpt;
    size_t same = 0;
    while (same < value.len && same < other.len && value.data[same] == other.data[same])
        same++;
    size_t skipped =
        same > SHOWN - LEAD && (value.len > SHOWN || other.len > SHOWN) ? same - LEAD : 0;
    struct bytes rest = { value.data + skipped, value.len - skipped };
    text_print(excerpt.text, sizeof excerpt.text, "%s%.*s%s", skipped > 0 ? "..." : "",
        BYTES_SHOWN(rest, SHOWN), rest.len > SHOWN ? "..." : "");
    return excerpt;
}

/* Adds to {"NAME VALUE": [a sentence for each node]}. */
static void comparison_find_other_settings(
    const struct comparison *comparison, int node, json_t *changes)
{
    const struct model_node *after = comparison->after->nodes[node];
    int old = model_find_id(comparison->before, &after->id);
    struct bytes now = buffer_bytes(&after->other_settings), name, value, old_name, old_value;
    struct bytes before =
        old != MODEL_NOBODY ? buffer_bytes(&comparison->before->nodes[old]->other_settings) : now;
    if (bytes_equal(before, now))
        return;
    while (comparison_next_setting(&now, &name, &value)) {
        struct bytes rest = before;
        bool found = false;
        while (!found && comparison_next_setting(&rest, &old_name, &old_value))
            found = bytes_equal(name, old_name);
        before = found ? rest : before; /* both are sorted */
        if (!found || bytes_equal(value, old_value))
            continue;
        char text[600];
        size_t line_len = name.len + 1 + value.len;
        text_print(text, sizeof text, "%.*s of %s is now %s (was %s)", (int)name.len, name.data,
            finding_node_name(comparison->after, node).text,
            comparison_excerpt(value, old_value).text, comparison_excerpt(old_value, value).text);
        if (json_object_getn(changes, name.data, line_len) == NULL)
            json_object_setn_new_nocheck(changes, name.data, line_len, json_array());
        json_array_append_new(json_object_getn(changes, name.data, line_len), json_string(text));
    }
}

static void comparison_of_other_settings(const struct comparison *comparison)
{
    json_t *changes = json_object(), *texts;
    const char *name;
    for (int i = 0; i < (int)comparison->after->node_count; i++)
        comparison_find_other_settings(comparison, i, changes);
    json_object_foreach(changes, name, texts)
    {
        const char *first = json_string_value(json_array_get(texts, 0));
        if (json_array_size(texts) > 1)
            comparison_add(comparison, "settings", "%s; it also changed on %zu more", first,
                json_array_size(texts) - 1);
        else if (first != NULL)
            comparison_add(comparison, "settings", "%s", first);
    }
    json_decref(changes);
}

/* The differences of ACL users, as {"WHAT\nDETAILS": [the nodes that have it]}. */
struct comparison_users {
    json_t *changes;
    int node; /* that is being compared */
};

static void comparison_take_user(void *context, const char *what, const char *details)
{
    struct comparison_users *users = context;
    struct buffer key = {};
    buffer_printf(&key, "%s\n%s", what, details);
    buffer_terminate(&key);
    if (json_object_get(users->changes, key.data) == NULL)
        json_object_set_new_nocheck(users->changes, key.data, json_array());
    json_array_append_new(json_object_get(users->changes, key.data), json_integer(users->node));
    buffer_free(&key);
}

/* Returns whether the users of all nodes could be compared. */
static bool comparison_of_users(const struct comparison *comparison)
{
    const struct model *after = comparison->after;
    struct comparison_users users = { json_object(), 0 };
    const char *key;
    json_t *nodes;
    bool complete = true;
    for (; users.node < (int)after->node_count; users.node++) {
        const struct model_node *node = after->nodes[users.node];
        int old = model_find_id(comparison->before, &node->id);
        if (old != MODEL_NOBODY)
            acl_users_compare(buffer_bytes(&comparison->before->nodes[old]->users),
                buffer_bytes(&node->users), comparison_take_user, &users);
    }
    json_object_foreach(users.changes, key, nodes)
    {
        const char *details = strchr(key, '\n') + 1;
        int first = (int)json_integer_value(json_array_get(nodes, 0));
        char more[40] = "";
        complete &= !bytes_start_with(bytes_of(key), BYTES("not compared\n"));
        if (json_array_size(nodes) > 1)
            snprintf(more, sizeof more, " and %zu more", json_array_size(nodes) - 1);
        comparison_add(comparison, "users", "%.*s on %s%s%s%s", (int)(details - 1 - key), key,
            finding_node_name(after, first).text, more, details[0] != '\0' ? ": " : "", details);
    }
    json_decref(users.changes);
    return complete;
}

/* A finding that hasn't lasted long enough to count is there all the same. At the start of a
 * recording, that is true even of old ones. */
static bool comparison_has_finding(const struct model *model, const struct finding *finding)
{
    for (size_t i = 0; i < model->findings.count; i++) {
        const struct finding *other = model->findings.items[i];
        if (other->row == finding->row && other->setting == finding->setting &&
            node_id_equal(&other->node, &finding->node))
            return true;
    }
    return findings_find(&model->findings, finding) != NULL;
}

static void comparison_of_findings(const struct comparison *comparison)
{
    const struct findings *before = &comparison->before->findings,
                          *after = &comparison->after->findings;
    for (size_t i = 0; i < after->count; i++)
        if (after->items[i]->cause == NULL &&
            !comparison_has_finding(comparison->before, after->items[i]))
            comparison_add(comparison, "findings", "new %s: %s",
                findings_severity_text(after->items[i]->severity), after->items[i]->text);
    for (size_t i = 0; i < before->count; i++)
        if (before->items[i]->cause == NULL &&
            !comparison_has_finding(comparison->after, before->items[i]))
            comparison_add(comparison, "findings", "resolved: %s", before->items[i]->text);
}

/* --- what can't be compared --- */

static bool comparison_lacks_figures(const struct model_node *node)
{
    return node->contact == MODEL_ANSWERED && node->figures_at == 0;
}

static bool comparison_lacks_answer(const struct model_node *node)
{
    return node->contact != MODEL_ANSWERED;
}

static bool comparison_lacks_settings(const struct model_node *node)
{
    return node->contact == MODEL_ANSWERED && node->other_settings.len == 0;
}

static bool comparison_lacks_permission(const struct model_node *node)
{
    return bytes_is(buffer_bytes(&node->other_settings), SETTING_OTHERS_DENIED);
}

/* Names the nodes that lack something at one of the two times. Returns whether there are none. */
static bool comparison_check_known(const struct comparison *comparison, const char *subject,
    bool (*lacks)(const struct model_node *node), const char *reason)
{
    const struct model *before = comparison->before, *after = comparison->after;
    int first = MODEL_NOBODY;
    unsigned count = 0;
    char more[40] = "";
    for (int i = 0; i < (int)after->node_count; i++) {
        int old = model_find_id(before, &after->nodes[i]->id);
        if (old != MODEL_NOBODY && (lacks(before->nodes[old]) || lacks(after->nodes[i])) &&
            count++ == 0)
            first = i;
    }
    if (count > 1)
        snprintf(more, sizeof more, " and %u more", count - 1);
    if (count > 0)
        comparison_add(comparison, subject, "not compared on %s%s: %s",
            finding_node_name(after, first).text, more, reason);
    return count == 0;
}

/* --- the whole comparison --- */

bool comparison_run(
    const struct model *before, const struct model *after, comparison_take *take, void *context)
{
    struct comparison comparison = { before, after, take, context };
    comparison_of_nodes(&comparison);
    bool complete = comparison_check_known(&comparison, "nodes", comparison_lacks_answer,
        "no reply was recorded at the start or the end of the period, so changes to keys, settings "
        "and users may be missing, or may predate it");
    comparison_of_roles(&comparison);
    comparison_of_slots(&comparison);
    comparison_of_keys(&comparison);
    complete &= comparison_check_known(
        &comparison, "keys", comparison_lacks_figures, "there was no reply to INFO");
    comparison_of_settings(&comparison);
    comparison_of_other_settings(&comparison);
    complete &= comparison_check_known(
        &comparison, "settings", comparison_lacks_settings, "there was no reply to CONFIG GET");
    complete &= comparison_check_known(
        &comparison, "settings", comparison_lacks_permission, "this user may not run CONFIG GET");
    complete &= comparison_of_users(&comparison);
    comparison_of_findings(&comparison);
    return complete;
}

/* In a gap of the recording, a replay keeps showing the last answers. */
static void comparison_expire_answers(struct model *model, int64_t wall)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (wall > model->nodes[i]->fresh_until)
            model->nodes[i]->contact = MODEL_NOT_ASKED;
}

const char comparison_caveat[] =
    "Settings and users are read every 30 seconds, so their latest changes may be missing.";

void comparison_confirm_findings(struct model *model, const struct model *later)
{
    struct findings *findings = &model->findings;
    for (size_t i = findings->count; i < findings->total; i++) {
        struct finding *pending = findings->items[i];
        const struct finding *found = findings_find(&later->findings, pending);
        for (size_t n = 0; n < later->findings.count; n++) {
            if (later->findings.items[n] != found)
                continue;
            findings->items[i] = findings->items[findings->count];
            findings->items[findings->count++] = pending;
        }
    }
}

bool comparison_of_recording(struct client *client, struct recording *recording,
    const struct model *letters, int64_t *since, int64_t *until, comparison_take *take,
    void *context)
{
    struct replay *before = replay_new(client, recording, letters);
    *since = replay_go_to(before, *since);
    struct replay *after = replay_new(client, recording, replay_model(before));
    int64_t settled = *since + FINDINGS_BRIEF_MS + 1000;
    replay_go_to(after, settled < *until ? settled : *until);
    comparison_confirm_findings(replay_model(before), replay_model(after));
    *until = replay_go_to(after, *until);
    comparison_expire_answers(replay_model(before), *since);
    comparison_expire_answers(replay_model(after), *until);
    bool complete = comparison_run(replay_model(before), replay_model(after), take, context);
    replay_free(after);
    replay_free(before);
    return complete;
}

/* strptime accepts 31 days in every month. */
static bool comparison_is_real_date(const struct tm *time)
{
    struct tm date = { .tm_year = time->tm_year, .tm_mon = time->tm_mon, .tm_mday = time->tm_mday };
    timegm(&date);
    return date.tm_mday == time->tm_mday;
}

bool comparison_read_time(const char *text, int64_t latest, int64_t *wall, struct error *error)
{
    static const struct {
        const char *format;
        bool date;
    } forms[] = { { "%Y-%m-%d %H:%M:%S", true }, { "%Y-%m-%d %H:%M", true }, { "%H:%M:%S", false },
        { "%H:%M", false } };
    time_t now = (time_t)(latest / 1000);
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        struct tm time;
        localtime_r(&now, &time);
        time.tm_sec = 0;
        const char *end = strptime(text, forms[i].format, &time);
        if (end == NULL || *end != '\0')
            continue;
        if (!comparison_is_real_date(&time))
            return error_set(
                error, "\"%.40s\" is not a valid date: the month has fewer days", text);
        time.tm_isdst = -1;
        *wall = (int64_t)mktime(&time) * 1000;
        if (!forms[i].date && *wall > latest) {
            time.tm_mday--;
            time.tm_isdst = -1;
            *wall = (int64_t)mktime(&time) * 1000;
        }
        return true;
    }
    return error_set(
        error, "\"%.40s\" is not a valid time; use 02:00, or 2026-12-23 02:00 with a date", text);
}

static bool comparison_is_same_day(int64_t wall, int64_t other_wall)
{
    struct tm one, other;
    localtime_r(&(time_t){ wall / 1000 }, &one);
    localtime_r(&(time_t){ other_wall / 1000 }, &other);
    return one.tm_year == other.tm_year && one.tm_yday == other.tm_yday;
}

bool comparison_read_span(
    const char *from, const char *to, int64_t *since, int64_t *until, struct error *error)
{
    enum { DAY_MS = 24 * 3600 * 1000 };
    int64_t begin = *since, end = *until;
    if (to != NULL && !comparison_read_time(to, end, until, error))
        return false;
    if (to != NULL && *until < begin) /* without a date, use the next such time, after the end */
        comparison_read_time(to, end + DAY_MS, until, error);
    if (*until < begin)
        return error_set(error, "the recording begins after %.40s", to);
    end = *until < end ? *until : end;
    if (from == NULL)
        return true;
    if (!comparison_read_time(from, end, since, error))
        return false;
    int64_t next; /* without a date: the same time on the next day, which is after the end */
    comparison_read_time(from, end + DAY_MS, &next, error);
    bool means_next =
        next > end && next - end < begin - *since && comparison_is_same_day(next, end);
    struct format last;
    if (*since > end || means_next)
        return error_set(error, "the comparison ends at %s, before %.40s%s",
            format_day_clock(&last, end, client_wall_clock()), from,
            means_next ? "; for an earlier day, add the date" : "");
    return true;
}
