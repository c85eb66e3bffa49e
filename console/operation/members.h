/* Remembers the addresses of a cluster's nodes, to find one that the others have forgotten (CLUSTER
 * FORGET). No node lists it any more, but it may have the only copy of some keys.
 *
 * It also finds nodes that are running at addresses that the others don't know.
 *
 * Whatever listens at such an address gets the password, so as few as possible are tried. Nodes
 * that slotctl has removed, or last saw more than 30 days ago, are skipped. Once all slots are
 * covered and none is open, only watched nodes are kept: those that were last seen importing a
 * slot, and primaries that were seen with slots or keys after they had been forgotten. */
#ifndef CONSOLE_OPERATION_MEMBERS_H
#define CONSOLE_OPERATION_MEMBERS_H

struct members_search;
struct model;
struct node_id;

/* Adds the model's nodes to those that are remembered. Writes the file only if that changes it. */
void members_remember(const struct model *model);
/* Records whether the node is importing slots, in case it is forgotten before the next poll. */
void members_mark_importing(const struct node_id *id, bool importing);
/* Whether the node was last seen as the target of a move. Reads the file. */
bool members_was_importing(const struct model *model, const struct node_id *id);
/* Records that the node was removed on purpose, even if models still list it for a moment. */
void members_mark_removed(const struct node_id *id);
/* Asks the remembered nodes that the model lacks, which runs the loop for up to some seconds. Those
 * that are watched, or have slots without another owner, become seeds of the model. So do given or
 * former seeds at which an unreachable node answers. Returns whether there are any. */
bool members_find_forgotten(struct model *model);

/* The same for code that runs inside the loop. The model must outlive the search. */
struct members_search *members_search_start(struct model *model);
bool members_search_is_done(const struct members_search *search);
/* Adds the seeds that were found so far, and frees the search. Returns whether there are any. NULL
 * is fine. */
bool members_search_end(struct members_search *search);

#endif
