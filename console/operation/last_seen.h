/* Remembers from one run of slotctl to the next what each node had when it last answered, and which
 * losses of keys nobody has dismissed yet. */
#ifndef CONSOLE_OPERATION_LAST_SEEN_H
#define CONSOLE_OPERATION_LAST_SEEN_H

#include <stdint.h>

struct error;
struct model;
struct node_id;
struct slot_set;

enum { LAST_SEEN_UPDATE_MS = 10000 }; /* between two updates by a console that keeps running */

/* Sets node->last_seen of the model's nodes, looks for keys that were lost since then, and saves
 * what the nodes have now, the model's losses and their dismissal. reports: the saved losses and
 * the lost target of an unfinished move also become findings at the next merge. Sets has_lost_keys
 * in either case. Writes the file only if it is out of date. False: it can't be written, so nothing
 * is remembered. */
bool last_seen_update(struct model *model, bool reports);
/* Adds a loss in a move from this source, and then works like last_seen_update with `reports`.
 * False: it wasn't saved, because the file can't be written or the list of losses is full. */
bool last_seen_save_move_loss(
    struct model *model, const struct node_id *source, bool is_certain, const char *text);
/* The same for the keys of slots that the user has chosen to reassign empty. Unless `were_seen`,
 * their number is extrapolated from other slots, and the report is only a warning. */
void last_seen_save_abandoned(
    struct model *model, const struct slot_set *slots, int64_t keys, bool were_seen);
/* The same for a possible loss in the shard of this node. */
void last_seen_save_warning(struct model *model, const struct node_id *node, const char *format,
    ...) __attribute__((format(printf, 3, 4)));
/* How many keys without an expiry the former members of the cluster had when they were last seen
 * with some of these slots; -1 if that isn't known. Returns 0 if their owner is back under a new ID
 * with its keys, so that these slots were empty. Reads the file. */
int64_t last_seen_count_forgotten(const struct model *model, const struct slot_set *slots);

/* Fails if the last update of this model could not read the file. */
bool last_seen_check_readable(const struct model *model, struct error *error);

#endif
