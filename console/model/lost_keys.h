/* Detects when a shard has lost keys: its primary was restarted without them, or a replica without
 * them took over. Part of the merge. Such an event stays a finding until a user dismisses it. */
#ifndef CONSOLE_MODEL_LOST_KEYS_H
#define CONSOLE_MODEL_LOST_KEYS_H

#include "console/model/model.h"

struct model_shard_keys;

/* Compares the keys of all shards with those that their previous primary process had. Needs the
 * sums of the shards. Logs an event for each loss. */
void lost_keys_find(struct model *model, int64_t now, int64_t wall);
/* Whether this shard, or any shard, lacks keys that will be logged as lost unless a replica takes
 * over soon. */
bool lost_keys_is_in_doubt(const struct model *model, const struct model_shard *shard);
bool lost_keys_are_in_doubt(const struct model *model);
/* The keys that this shard is missing, but that aren't logged as lost yet. 0 if clients may have
 * deleted them. */
int64_t lost_keys_count_pending(const struct model *model, const struct model_shard *shard);
/* The event that will be logged for a shard that is in doubt and has a primary. */
struct model_event lost_keys_describe_pending(
    const struct model *model, const struct model_shard *shard);

enum lost_keys_result {
    LOST_KEYS_NONE,       /* or none that is distinguishable from deletions by clients */
    LOST_KEYS_UNDECIDED,  /* the comparison has to be repeated later */
    LOST_KEYS_MISSING,    /* the same, but keys are missing now */
    LOST_KEYS_ON_REPLICA, /* the missing keys are on a last copy, and are saved in its last_seen */
    LOST_KEYS_LOST,
};
static inline bool lost_keys_must_wait(enum lost_keys_result result)
{
    return result == LOST_KEYS_UNDECIDED || result == LOST_KEYS_MISSING;
}
/* When the node's figures arrived, in milliseconds since 1970. */
static inline int64_t lost_keys_polled_wall(
    const struct model *model, const struct model_node *node)
{
    return model->merged_wall - (model->merged_at - node->figures_at);
}
/* The lowest slot of the node; 0 if it has none. */
unsigned lost_keys_first_slot(const struct model_node *node);
/* The CRC-16 of the slot bitmap. */
unsigned lost_keys_crc_slots(const struct slot_set *slots);
/* Whether the node has the slots that were seen, judging by their number, the lowest one and their
 * CRC. */
bool lost_keys_has_same_slots(const struct model_last_seen *seen, const struct model_node *node);
/* The node whose slots are saved with this node's keys: its primary if that is lost and this is the
 * best replica, with all writes that were seen, or if this is the last copy; otherwise the node
 * itself. */
const struct model_node *lost_keys_find_slot_owner(const struct model *model, int index);
/* The keys and offsets of a node that answers. If it stands in for its primary in that way, its
 * average_ttl and unsaved_changes are estimates for that primary. */
struct model_last_seen lost_keys_summarize(const struct model *model, int index);
/* Compares what a primary has with last_seen of the node that had its slots, and of any last copy.
 * These may be of any age. For LOST_KEYS_LOST, sets *loss. known: the losses already found, which
 * aren't reported again. */
enum lost_keys_result lost_keys_compare(const struct model *model, int index,
    const struct model_event *known, unsigned known_count, struct model_event *loss);
/* Sets *loss if a primary has started empty since it was last seen, and has far fewer keys than the
 * other shards suggest. seen_keys: the shard's last count, or 0; a high one makes this needless. */
enum lost_keys_result lost_keys_find_empty_start(
    const struct model *model, int index, int64_t seen_keys, struct model_event *loss);
/* The event of a loss, without its text. certain: clients can't have deleted the keys. */
struct model_event lost_keys_event(const struct node_id *primary, int64_t wall, bool certain);
/* Whether one count of lost keys exceeds another by more than consoles usually differ. */
static inline bool lost_keys_are_more(int64_t keys, int64_t other)
{
    return keys - keys / 10 > other;
}
/* Dismisses all losses so far. */
void lost_keys_dismiss(struct model *model, int64_t wall);

#endif
