/* The names and aliases of the directives, which are all in lower case, are sorted when they are
 * first needed. */
#include "server/config/config_table.h"

#include <pthread.h>
#include <stdlib.h>
#include <strings.h>

static pthread_once_t names_once = PTHREAD_ONCE_INIT; /* writes the two below */
static struct directive_name sorted_names[2 * DIRECTIVES_MAX + 1];
static size_t sorted_name_count;

static int directive_compare_names(const void *a, const void *b)
{
    const struct directive_name *one = a, *other = b;
    return strcmp(one->name, other->name);
}

static void directive_sort_names(void)
{
    for (const struct directive *row = config_directives; row->name; row++) {
        sorted_names[sorted_name_count++] = (struct directive_name){ row->name, row };
        if (row->alias)
            sorted_names[sorted_name_count++] = (struct directive_name){ row->alias, row };
    }
    qsort(sorted_names, sorted_name_count, sizeof(sorted_names[0]), directive_compare_names);
}

const struct directive_name *directive_names(void)
{
    pthread_once(&names_once, directive_sort_names);
    return sorted_names;
}

static int directive_compare_wanted(const void *key, const void *item)
{
    const struct bytes *wanted = key;
    const char *name = ((const struct directive_name *)item)->name;
    size_t len = strlen(name);
    int order = strncasecmp(wanted->data, name, wanted->len < len ? wanted->len : len);
    return order ? order : (wanted->len > len) - (wanted->len < len);
}

const struct directive_name *directive_find_name(struct bytes name)
{
    const struct directive_name *all = directive_names();
    if (name.len == 0)
        return NULL;
    return bsearch(&name, all, sorted_name_count, sizeof(all[0]), directive_compare_wanted);
}

const struct directive *directive_find(struct bytes name)
{
    const struct directive_name *found = directive_find_name(name);
    return found ? found->row : NULL;
}
