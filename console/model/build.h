/* Builds the model from the nodes' answers, without sockets or clocks, so that tests can do it with
 * any answers. poll.c calls these functions with the answers of real nodes.
 *
 * In this folder `now` is the time of client_now(), `wall` that of client_wall_clock(), and `node`
 * or `index` the position of a node in model->nodes. */
#ifndef CONSOLE_MODEL_BUILD_H
#define CONSOLE_MODEL_BUILD_H

#include "console/model/model.h"

/* Returns an empty model that polls no nodes. */
struct model *model_build_new(void);
void model_build_free(struct model *model); /* all but model->poll */
/* Empties the model, but keeps model->poll and the letters of the shards. */
void model_build_clear(struct model *model);

/* Adds a node at the end and returns its index. The caller has made sure that it isn't there yet.
 * The ID may be empty. The next merge sorts the nodes, which changes their indexes. */
int model_build_add(struct model *model, const struct node_id *id, const struct address *address);
/* Sorts model->by_id again, after an ID or an index has changed. */
void model_build_index(struct model *model);
/* Whether another node that answers has this one in its view. */
bool model_build_is_known_to_others(const struct model *model, int index);

/* Stores a node's answer to CLUSTER NODES. A node whose ID isn't known yet gets the ID that it
 * reports. False, with the reason in the node's `trouble`, if the text can't be parsed, or if a
 * different node than expected answers at this address. */
bool model_build_view(
    struct model *model, int index, struct bytes cluster_nodes, int64_t now, int64_t wall);
/* Stores a node's answer to CLUSTER INFO. */
void model_build_cluster_info(struct model *model, int index, struct bytes info);
/* Stores what slotd's INFO, or migration_job_summarize, says about atomic slot migrations. */
void model_build_jobs(struct model_figures *figures, struct bytes text);
/* Parses an answer to INFO. */
void model_build_figures(struct model_figures *figures, struct bytes info);
/* Keeps a node's answer to INFO, and computes its rates. */
void model_build_info(struct model *model, int index, struct bytes info, int64_t now);
/* Copies the lines of INFO that model_build_info reads, about a fifth of them. */
void model_build_cut_info(struct bytes info, struct buffer *out);
/* Stores the number of keys that remain in a slot on the node that is migrating it. */
void model_build_migration(struct model_node *node, unsigned slot, int64_t keys, int64_t now);
/* Notes that the node has answered, if only to say that it is loading. */
void model_build_contact(struct model *model, int index, int64_t now);
/* Stores an outcome of polling the node other than MODEL_ANSWERED, and the reason as a sentence. */
void model_build_trouble(
    struct model *model, int index, enum model_contact contact, const char *why, int64_t now);

#endif
