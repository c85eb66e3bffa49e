/* The user's file of named clusters: $XDG_CONFIG_HOME/slotctl/config, or ~/.config/slotctl/config.
 *
 *     # For all clusters:
 *     theme = light
 *     # For "slotctl @prod status", and ":cluster prod" in the dashboard:
 *     [prod]
 *     nodes = 10.0.0.1,10.0.0.2
 *     password-command = pass show redis/prod
 *
 * Others must not be able to change it. */
#ifndef CONSOLE_CLIENT_SAVED_H
#define CONSOLE_CLIENT_SAVED_H

#include "common/error.h"

enum { SAVED_NAME_MAX = 64, SAVED_CLUSTERS_MAX = 200 };

/* Calls `take` for each setting of a cluster; cluster NULL: for those before the first. Stops when
 * it returns false. The error has file and line. A file that doesn't exist is an error only if a
 * cluster is asked for. */
bool saved_read(const char *cluster,
    bool (*take)(void *context, const char *name, const char *value, struct error *error),
    void *context, struct error *error);

/* The names of the clusters. */
struct saved_names {
    char items[SAVED_CLUSTERS_MAX][SAVED_NAME_MAX];
    int count;
};
void saved_list(struct saved_names *names);

#endif
