/* The records are a list in one file, oldest first; config_change_last describes their members. */
#include "console/operation/config_change_record.h"

#include "common/number.h"
#include "console/client/client.h"
#include "console/client/secret_words.h"
#include "console/operation/state_file.h"
#include <limits.h>
#include <string.h>

enum { KEPT_MAX = 100 };

static const char config_change_file[] = "config";

/* Reads the records in order to change them, which keeps other consoles out until
 * config_change_close. NULL: they can't be read. */
static json_t *config_change_open(int *lock, struct error *error)
{
    enum { TRIES = 10 }; /* a record is worth a longer wait than the other files */
    *lock = -1;
    for (int i = 0; i < TRIES && *lock < 0; i++)
        *lock = state_file_lock();
    if (*lock >= 0)
        return state_file_read(config_change_file, error);
    char folder[PATH_MAX];
    if (state_file_path("", folder, sizeof folder, error) && state_file_make_folder(folder, error))
        error_set(error, "cannot lock %.200s: another slotctl may be stuck", folder);
    return NULL;
}

static void config_change_close(json_t *all, int lock)
{
    json_decref(all);
    state_file_unlock(lock);
}

/* Whether this part of the file is well formed; a user may have edited it. Passwords are null. */
static bool config_change_is_valid(const json_t *kept)
{
    const char *id;
    json_t *value, *values = json_object_get(kept, "values");
    json_object_foreach(values, id, value)
    {
        if (!json_is_string(value) && !json_is_null(value))
            return false;
    }
    return json_is_string(json_object_get(kept, "name"));
}

/* Whether it was a change of this directive (NULL: any) at one of these nodes. */
static bool config_change_is_of(
    const json_t *kept, const struct config_node *nodes, size_t count, const char *directive)
{
    if (!config_change_is_valid(kept) ||
        (directive != NULL &&
            strcmp(json_string_value(json_object_get(kept, "name")), directive) != 0))
        return false;
    for (size_t i = 0; i < count; i++)
        if (json_object_get(json_object_get(kept, "values"), nodes[i].id.text) != NULL)
            return true;
    return false;
}

json_t *config_change_last_of(
    const struct config_node *nodes, size_t count, const char *directive, struct error *error)
{
    json_t *all = state_file_read(config_change_file, error), *kept = NULL;
    if (all == NULL)
        return NULL;
    for (size_t i = json_array_size(all); i-- > 0 && kept == NULL;)
        if (config_change_is_of(json_array_get(all, i), nodes, count, directive))
            kept = json_incref(json_array_get(all, i));
    json_decref(all);
    if (kept == NULL) {
        error_set(error, "slotctl has no record of a change on these nodes%s%.100s",
            directive != NULL ? " to " : "", directive != NULL ? directive : "");
        return NULL;
    }
    const char *name = json_string_value(json_object_get(kept, "name"));
    if (secret_words_is_directive(name)) {
        error_set(error,
            "%.60s was changed last, but slotctl doesn't store passwords: set the old one "
            "yourself. config undo NAME undoes the last change to another directive",
            name);
        json_decref(kept);
        return NULL;
    }
    return kept;
}

json_t *config_change_last(const struct config_node *nodes, size_t count, struct error *error)
{
    return config_change_last_of(nodes, count, NULL, error);
}

/* The old values of the nodes being changed. */
static json_t *config_change_old_values(const struct config_change *change)
{
    json_t *values = json_object(), *old;
    const char *id;
    json_object_foreach(change->from, id, old)
    {
        if (json_object_get(change->to, id) != NULL)
            json_object_set_new(values, id,
                secret_words_is_directive(change->directive) ? json_null() : json_incref(old));
    }
    return values;
}

/* Where the nodes are before the change. */
static json_t *config_change_addresses(const struct config_change *change)
{
    json_t *addresses = json_object();
    char text[ADDRESS_TEXT_MAX];
    for (size_t i = 0; i < change->count; i++) {
        address_format(text, &change->nodes[i].address);
        if (json_object_get(change->undone, change->nodes[i].id.text) != NULL)
            json_object_set_new(addresses, change->nodes[i].id.text, json_string(text));
    }
    return addresses;
}

bool config_change_is_new_value(const struct config_change *change, const char *id)
{
    const char *has = json_string_value(json_object_get(change->from, id));
    const char *wanted = json_string_value(json_object_get(change->to, id));
    int64_t size, wanted_size;
    if (has == NULL || wanted == NULL)
        return false;
    return strcmp(has, wanted) == 0 ||
           (number_parse_size(bytes_of(has), &size) &&
               number_parse_size(bytes_of(wanted), &wanted_size) && size == wanted_size);
}

/* Takes the record of the last change of the directive out of the list, if that was an unfinished
 * attempt at this one: a second record would have the new value as the old one. NULL: it wasn't,
 * or a node has been given a third value since, which is the one that undo must restore. */
static json_t *config_change_take_unfinished(const struct config_change *change, json_t *all)
{
    size_t i = json_array_size(all);
    const char *id;
    json_t *kept = NULL, *value;
    while (i > 0 && !config_change_is_of(json_array_get(all, i - 1), change->nodes, change->count,
                        change->directive))
        i--;
    if (i > 0)
        kept = json_array_get(all, i - 1);
    json_t *values = json_object_get(kept, "values");
    if (kept == NULL || json_object_size(values) != json_object_size(change->to))
        return NULL;
    json_object_foreach(values, id, value)
    {
        if (!json_equal(json_object_get(change->to, id), json_object_get(kept, "unfinished")))
            return NULL;
        if (!json_equal(json_object_get(change->from, id), value) &&
            !config_change_is_new_value(change, id))
            return NULL;
    }
    json_incref(kept);
    json_array_remove(all, i - 1);
    return kept;
}

bool config_change_keep(struct config_change *change, struct error *error)
{
    int lock;
    json_t *all = config_change_open(&lock, error);
    if (all == NULL) {
        state_file_unlock(lock);
        return false;
    }
    json_t *kept = config_change_take_unfinished(change, all);
    change->continues = kept != NULL;
    change->undone = change->continues ? json_incref(json_object_get(kept, "values"))
                                       : config_change_old_values(change);
    if (!change->continues)
        kept = json_pack("{s:I,s:s,s:O,s:o}", "at", (json_int_t)client_wall_clock(), "name",
            change->directive, "values", change->undone, "addresses",
            config_change_addresses(change));
    if (!secret_words_is_directive(change->directive))
        json_object_set(kept, "unfinished", json_object_iter_value(json_object_iter(change->to)));
    json_array_append_new(all, kept);
    while (json_array_size(all) > KEPT_MAX)
        json_array_remove(all, 0);
    bool written = state_file_write(config_change_file, all, error);
    config_change_close(all, lock);
    return written;
}

/* Whether each of these values is among the kept ones. */
static bool config_change_has_values(const json_t *kept, json_t *values)
{
    const char *id;
    json_t *value;
    json_object_foreach(values, id, value)
    {
        if (!json_equal(json_object_get(json_object_get(kept, "values"), id), value))
            return false;
    }
    return true;
}

/* The record of this change in the list, and its *index. NULL: there is none. */
static json_t *config_change_find(const struct config_change *change, json_t *all, size_t *index)
{
    for (*index = json_array_size(all); (*index)-- > 0;) {
        json_t *kept = json_array_get(all, *index);
        if (config_change_is_of(kept, change->nodes, change->count, change->directive) &&
            config_change_has_values(kept, change->undone))
            return kept;
    }
    return NULL;
}

bool config_change_forget(const struct config_change *change, struct error *error)
{
    size_t index;
    const char *id;
    int lock;
    json_t *all = config_change_open(&lock, error), *value;
    json_t *kept = config_change_find(change, all, &index);
    bool done = all != NULL;
    if (kept != NULL) {
        json_object_foreach(change->undone, id, value)
        {
            json_object_del(json_object_get(kept, "values"), id);
            json_object_del(json_object_get(kept, "addresses"), id);
        }
        if (json_object_size(json_object_get(kept, "values")) == 0)
            json_array_remove(all, index);
        done = state_file_write(config_change_file, all, error);
    }
    config_change_close(all, lock);
    return done;
}

void config_change_forget_unfinished(const char *directive, const json_t *values)
{
    struct error error;
    int lock;
    json_t *all = config_change_open(&lock, &error);
    for (size_t i = json_array_size(all); i-- > 0;) {
        const json_t *kept = json_array_get(all, i);
        if (config_change_is_valid(kept) && json_object_get(kept, "unfinished") != NULL &&
            !json_is_true(json_object_get(kept, "rewritten")) &&
            strcmp(json_string_value(json_object_get(kept, "name")), directive) == 0 &&
            json_equal(json_object_get(kept, "values"), values)) {
            json_array_remove(all, i);
            state_file_write(config_change_file, all, &error);
            break;
        }
    }
    config_change_close(all, lock);
}

void config_change_mark_finished(const struct config_change *change)
{
    struct error error;
    size_t index;
    int lock;
    json_t *all = config_change_open(&lock, &error);
    if (json_object_del(config_change_find(change, all, &index), "unfinished") == 0)
        state_file_write(config_change_file, all, &error);
    config_change_close(all, lock);
}

void config_change_correct_old_value(struct config_change *change, const char *id, json_t *value)
{
    struct error error;
    size_t index;
    int lock;
    json_t *all = config_change_open(&lock, &error);
    json_t *values = json_object_get(config_change_find(change, all, &index), "values");
    if (json_object_set(values, id, value) == 0 &&
        state_file_write(config_change_file, all, &error))
        json_object_set(change->undone, id, value);
    config_change_close(all, lock);
}

bool config_change_mark_rewritten(const struct config_node *node, struct error *error)
{
    int lock;
    json_t *all = config_change_open(&lock, error), *kept;
    bool changed = false;
    size_t i;
    json_array_foreach(all, i, kept)
    {
        if (config_change_is_of(kept, node, 1, NULL) &&
            !json_is_true(json_object_get(kept, "rewritten"))) {
            json_object_set_new(kept, "rewritten", json_true());
            changed = true;
        }
    }
    bool done = all != NULL && (!changed || state_file_write(config_change_file, all, error));
    config_change_close(all, lock);
    return done;
}
