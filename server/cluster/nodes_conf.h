/* The file nodes.conf (cluster-config-file): read once, locked as long as the process runs,
 * replaced as a whole by each save. Its text is made by saved_state_write() and parsed by
 * common/topology.h. To be used by one thread at a time. */
#ifndef SERVER_CLUSTER_NODES_CONF_H
#define SERVER_CLUSTER_NODES_CONF_H

#include "common/topology.h"

struct nodes_conf;

/* Opens the file, or creates an empty one, and locks it against other processes (also
 * redis-server). NULL with an error if it is locked, or cannot be opened or created. */
struct nodes_conf *nodes_conf_open(const char *path, struct error *error);
/* Reads the file. *found: false if it is new or empty; then `topology` is not changed. A damaged
 * file is an error that names file and line; the file is left as it is. The caller frees the
 * topology. */
bool nodes_conf_load(
    struct nodes_conf *conf, struct topology *topology, bool *found, struct error *error);
/* Replaces the file. The text must end with a newline; spaces may be added before that. sync: it is
 * on the disk when this returns, and survives a power cut. Without that it survives the end of the
 * process, and nodes_conf_sync() has to follow. On failure the old file is as it was. */
bool nodes_conf_save(struct nodes_conf *conf, struct bytes text, bool sync, struct error *error);
/* Syncs the file if it was saved without that; to be called about once per second. May take
 * milliseconds. */
bool nodes_conf_sync(struct nodes_conf *conf, struct error *error);
/* Tests whether a file can be created and synced beside it, which may take milliseconds. A disk
 * that is only full counts as writable, because space is reserved. */
bool nodes_conf_is_writable(const struct nodes_conf *conf, struct error *error);
/* Closes and unlocks the file and frees `conf`; NULL is fine. */
void nodes_conf_close(struct nodes_conf *conf);

#endif
