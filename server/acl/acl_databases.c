/* A request needs the selected database if it may read or write keys, and every database that it
 * names. A number that is not a database is not denied: the command replies with its own error. */
#include "server/acl/acl_databases.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/acl/acl_selector.h"
#include "server/request/category.h"
#include <limits.h>
#include <stdlib.h>

/* ---- Rules ---- */

void acl_databases_reset(struct acl_selector *selector)
{
    free(selector->databases);
    selector->databases = NULL;
    selector->database_count = 0;
    selector->flags &= ~(unsigned)ACL_ALL_DATABASES;
}

void acl_databases_allow_all(struct acl_selector *selector)
{
    acl_databases_reset(selector);
    selector->flags |= ACL_ALL_DATABASES;
}

static int acl_databases_compare(const void *a, const void *b)
{
    unsigned left = *(const unsigned *)a, right = *(const unsigned *)b;
    return left < right ? -1 : left > right;
}

/* Reads the number up to the next comma, and removes both from *list. */
static bool acl_databases_take(struct bytes *list, unsigned *database, struct error *error)
{
    const char *comma = memchr(list->data, ',', list->len);
    size_t len = comma ? (size_t)(comma - list->data) : list->len;
    int64_t number;
    if (!number_parse((struct bytes){ list->data, len }, &number) || len + 1 == list->len)
        return error_set(error, "Syntax error");
    if (number < 0 || number > INT_MAX)
        return error_set(error, "The provided database ID is out of range");
    *database = (unsigned)number;
    len += comma != NULL;
    *list = (struct bytes){ list->data + len, list->len - len };
    return true;
}

bool acl_databases_set(struct acl_selector *selector, struct bytes list, struct error *error)
{
    unsigned *databases = memory_alloc((list.len / 2 + 1) * sizeof(*databases));
    size_t count = 0;
    do {
        if (!acl_databases_take(&list, &databases[count++], error)) {
            free(databases);
            return false;
        }
    } while (list.len > 0);
    qsort(databases, count, sizeof(*databases), acl_databases_compare);
    acl_databases_reset(selector);
    selector->databases = databases;
    for (size_t i = 0; i < count; i++)
        if (i == 0 || databases[i] != databases[selector->database_count - 1])
            databases[selector->database_count++] = databases[i];
    return true;
}

/* ---- Requests ---- */

static bool acl_databases_has(const struct acl_selector *selector, unsigned database)
{
    return selector->database_count > 0 &&
           bsearch(&database, selector->databases, selector->database_count, sizeof(database),
               acl_databases_compare);
}

static bool acl_databases_deny_argument(
    const struct acl_selector *selector, const struct acl_request *request, int at)
{
    int64_t database;
    return at < request->argc && number_parse(request->argv[at], &database) && database >= 0 &&
           database < request->database_count && !acl_databases_has(selector, (unsigned)database);
}

static bool acl_databases_uses_selected(const struct command_entry *entry)
{
    const struct key_spec *keys = entry->command->keys;
    return category_uses_data(acl_command_categories(entry->id)) ||
           (keys && !(keys->flags & KEY_NOT_KEY));
}

bool acl_databases_allow(
    const struct acl_selector *selector, const struct acl_request *request, int *position)
{
    const struct command *command = request->entry->command;
    *position = 0;
    if (selector->flags & ACL_ALL_DATABASES)
        return true;
    switch ((enum database_use)command->database_use) {
    case DATABASE_ALL: /* the list is sorted and has no duplicates */
        return selector->database_count >= request->database_count &&
               selector->databases[request->database_count - 1] == request->database_count - 1;
    case DATABASE_SELECTED:
    case DATABASE_SWAPPED:
        for (int at = request->argc - 1; at > 0; at--)
            if (acl_databases_deny_argument(selector, request, at))
                *position = at;
        return *position == 0;
    case DATABASE_CURRENT:
        break;
    }
    int key, at = command->find_other_database
                      ? command->find_other_database(request->argv, request->argc, &key)
                      : 0;
    if (at > 0 && acl_databases_deny_argument(selector, request, at)) {
        *position = at;
        return false;
    }
    return !acl_databases_uses_selected(request->entry) ||
           acl_databases_has(selector, request->database);
}
