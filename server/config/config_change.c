/* CONFIG SET. A change is made completely or not at all, in three steps: all values are parsed; all
 * are put in force; all functions registered for these directives are called. If one of these
 * refuses its new value, the old values are restored and those called before are called again. */
#include "server/config/config_change.h"

#include "common/memory.h"
#include "server/config/config_ignored.h"
#include "server/config/config_type.h"
#include <pthread.h>
#include <stdlib.h>

enum { HOOKS_MAX = 128 };

/* Written before any thread runs. */
static struct hook {
    enum config_id id;
    config_apply_fn *apply;
} hooks[HOOKS_MAX];
static size_t hook_count;

static pthread_mutex_t change_mutex = PTHREAD_MUTEX_INITIALIZER; /* one change at a time */

void config_on_change(enum config_id id, config_apply_fn *apply)
{
    if (hook_count == HOOKS_MAX)
        abort(); /* a program with more hooks needs a larger table */
    hooks[hook_count++] = (struct hook){ id, apply };
}

/* One pair of a CONFIG SET in progress. */
struct change {
    const struct directive *row;
    struct config_value old, new; /* owned */
    bool stored;
};

static bool config_hook_matches(const struct hook *hook, const struct directive *row)
{
    unsigned values = row->type->numbers ? row->type->numbers : 1;
    return hook->id >= row->id && hook->id < row->id + values;
}

static bool config_has_hook(const struct directive *row)
{
    for (size_t i = 0; i < hook_count; i++)
        if (config_hook_matches(&hooks[i], row))
            return true;
    return false;
}

/* The row's own function is last, so that a value which a module refuses never takes effect: other
 * threads would notice even a short change of the working directory. error is NULL if an old value
 * is restored, which can't be refused. */
static bool config_notify(const struct directive *row, struct error *error)
{
    config_ignored_report(row);
    for (size_t i = 0; i < hook_count; i++)
        if (config_hook_matches(&hooks[i], row) && !hooks[i].apply(hooks[i].id, error) && error)
            return false;
    return !row->apply || row->apply(row, error);
}

/* Finds the row and parses the value; false with error, or with *outcome CONFIG_UNKNOWN. */
static bool config_prepare_change(struct change *changes, size_t index,
    const struct config_pair *pair, bool may_set_protected, enum config_outcome *outcome,
    struct error *error)
{
    struct change *change = &changes[index];
    const struct directive *row = change->row = directive_find(pair->name);
    *outcome = row ? CONFIG_REFUSED : CONFIG_UNKNOWN;
    if (!row)
        return false;
    if (row->flags & DIRECTIVE_IMMUTABLE)
        return error_set(error, "can't set immutable config");
    if (row->flags & DIRECTIVE_PROTECTED && !may_set_protected)
        return error_set(error, "can't set protected config");
    for (size_t i = 0; i < index; i++)
        if (changes[i].row == row)
            return error_set(error, "duplicate parameter");
    config_value_read(row, &change->old);
    config_value_read(row, &change->new);
    if (!directive_parse(row, &pair->value, 1, &change->new, error))
        return false;
    bool is_same = config_value_equal(row, &change->old, &change->new);
    if (row->flags & DIRECTIVE_REFUSED && !is_same)
        return error_set(error, "%s", config_ignored_reason(row));
    return !(row->flags & DIRECTIVE_NEEDS_HOOK) || config_has_hook(row) ||
           error_set(error, "can't set immutable config");
}

/* Restores the old values, and reruns the hooks that were called for the new ones. */
static void config_undo_changes(struct change *changes, size_t count, size_t told)
{
    for (size_t i = 0; i < count; i++)
        if (changes[i].stored)
            config_value_store(changes[i].row, &changes[i].old);
    for (size_t i = 0; i <= told && i < count; i++)
        if (changes[i].stored)
            config_notify(changes[i].row, NULL);
}

static enum config_outcome config_apply_changes(struct change *changes,
    const struct config_pair *pairs, size_t count, bool may_set_protected, size_t *culprit,
    struct error *error)
{
    enum config_outcome outcome;
    for (*culprit = 0; *culprit < count; ++*culprit)
        if (!config_prepare_change(
                changes, *culprit, &pairs[*culprit], may_set_protected, &outcome, error))
            return outcome;
    for (size_t i = 0; i < count; i++) {
        struct change *change = &changes[i];
        if (config_value_equal(change->row, &change->old, &change->new) &&
            !(change->row->flags & DIRECTIVE_RELOADS))
            continue;
        config_value_store(change->row, &change->new);
        change->stored = true;
    }
    for (*culprit = 0; *culprit < count; ++*culprit) {
        if (changes[*culprit].stored && !config_notify(changes[*culprit].row, error)) {
            config_undo_changes(changes, count, *culprit);
            return CONFIG_REFUSED;
        }
    }
    return CONFIG_CHANGED;
}

void config_change_lock(void)
{
    pthread_mutex_lock(&change_mutex);
}

void config_change_unlock(void)
{
    pthread_mutex_unlock(&change_mutex);
}

enum config_outcome config_change(const struct config_pair *pairs, size_t count,
    bool may_set_protected, size_t *culprit, struct error *error)
{
    struct change *changes = memory_alloc_zeroed(count, sizeof(*changes));
    pthread_mutex_lock(&change_mutex);
    enum config_outcome outcome =
        config_apply_changes(changes, pairs, count, may_set_protected, culprit, error);
    pthread_mutex_unlock(&change_mutex);
    for (size_t i = 0; i < count; i++) {
        config_value_free(&changes[i].old);
        config_value_free(&changes[i].new);
    }
    free(changes);
    return outcome;
}
