/* Polls all nodes repeatedly, and merges their answers into the model. */
#ifndef CONSOLE_MODEL_POLL_H
#define CONSOLE_MODEL_POLL_H

#include "console/model/model.h"

struct recording;

/* For model_new and model_free, which own the poll. */
struct model_poll *model_poll_new(
    struct client *client, struct model *model, const struct model_options *options);
void model_poll_free(struct model_poll *poll); /* while the model still has its nodes */

/* Starts polling. Does nothing if it has already started. */
void model_poll_start(struct model *model);
/* Polls all nodes now, without waiting for the interval, or for the pause after a refused
 * connection. A node with a poll in flight is polled again when that finishes. */
void model_poll_now(struct model *model);
/* The next poll of each node also asks for its directives (settings.h), because some were
 * changed. */
void model_poll_ask_settings(struct model *model);
/* The same, and from now on for all directives, as for a recording: see other_settings. */
void model_poll_ask_all_settings(struct model *model);
/* Polls all nodes now and begins a new round. Returns the value that model->rounds will have
 * reached when every node has answered a poll sent from now on, or has timed out. */
uint64_t model_poll_request_round(struct model *model);
/* For code without a loop of its own: runs the loop until such a round is complete. False if no
 * node answered; the error is that of the first node. */
bool model_poll_refresh(struct model *model, struct error *error);
/* The same, but waits only a second for nodes that are lost already, which could take the whole
 * time limit. New figures may not have been merged yet. False: it was interrupted. */
bool model_poll_refresh_reachable(struct model *model);

/* Adds all further answers to this recording, which must outlive the model. NULL stops
 * recording. */
void model_poll_record(struct model *model, struct recording *recording);

/* From now on, also samples the load of busy nodes, see load_sample.h. */
void model_poll_sample_load(struct model *model);
/* The same, once with HOTKEYS or MONITOR. Only for users who have asked for it;
 * model_poll_monitor_notice tells them what it does. */
void model_poll_monitor(struct model *model);
extern const char model_poll_monitor_notice[];

/* `changed` is called after each merge. There is one callback at a time; NULL removes it. */
void model_poll_watch(struct model *model, void (*changed)(void *context), void *context);

/* The connection on which a node is polled, for other short requests. The model owns it. NULL where
 * the index is out of range, or the node isn't polled. */
struct client_node *model_poll_connection(const struct model *model, int node);
struct client *model_poll_client(const struct model *model);

#endif
