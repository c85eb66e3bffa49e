/* Hands each setting of the user's file to the option of that name. */
#include "console/cli/cli_config.h"

#include "console/client/saved.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATH_LENGTH = 4096 };

/* Calls the option with the value; "~/" at the start of a path is the home directory, as in a
 * shell. */
static bool cli_config_give(struct cli_options *options, const struct cli_option *option,
    const char *value, struct error *error)
{
    char path[PATH_LENGTH];
    const char *home = getenv("HOME");
    if (strcmp(option->value, "FILE") != 0 || strncmp(value, "~/", 2) != 0 || home == NULL)
        return option->take(options, value, error);
    if ((size_t)snprintf(path, sizeof path, "%s%s", home, value + 1) >= sizeof path)
        return error_set(error, "the path is longer than %zu bytes", sizeof path - 1);
    return option->take(options, path, error);
}

static bool cli_config_set(void *context, const char *name, const char *value, struct error *error)
{
    struct cli_options *options = context;
    const struct cli_option *option = cli_global_options;
    while (option->name != NULL && (option->setting == NULL || strcmp(option->setting, name) != 0))
        option++;
    if (option->name == NULL) /* further words may be a password with an equals sign */
        return error_set(error, "there is no setting \"%.*s\"; see man slotctl",
            (int)strcspn(name, " \t:"), name);
    if (value[0] == '\0')
        return error_set(error, "%s has no value", name);
    if (option->value != NULL)
        return cli_config_give(options, option, value, error);
    if (strcmp(value, "yes") != 0 && strcmp(value, "no") != 0)
        return error_set(error, "%s must be yes or no", name);
    return option->take(options, value, error);
}

bool cli_config_take(struct cli_options *options, const char *cluster, struct error *error)
{
    if (!saved_read(cluster, cli_config_set, options, error))
        return false;
    if (cluster != NULL)
        snprintf(options->cluster, sizeof options->cluster, "%s", cluster);
    return true;
}
