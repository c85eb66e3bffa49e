/* What replication IDs and offsets say about lost writes. For the lost_keys*.c files. */
#ifndef CONSOLE_MODEL_LOST_KEYS_EVIDENCE_H
#define CONSOLE_MODEL_LOST_KEYS_EVIDENCE_H

#include "console/model/model.h"

enum {
    FEW = 10,    /* this many keys may have been deleted between two polls */
    FEW_OF = 20, /* or one key in this many, if that is more */
};
enum { LOST_KEYS_SETTLE_MS = 5000 }; /* within this time, a replica with all data can take over */

/* Whether a replica was seen with the last copy, when this primary had already restarted. */
bool lost_keys_was_last_copy(const struct model_last_seen *seen, const struct model_node *node);
/* The bytes of writes that were seen, and that the node lacks. */
int64_t lost_keys_count_rolled_back(
    const struct model_last_seen *seen, const struct model_node *node);
/* Sets *loss if a primary has restarted with an older file. The number of keys may be the
 * same, as with streams. */
bool lost_keys_find_rollback(const struct model *model, int primary,
    const struct model_last_seen *seen, int64_t wall, struct model_event *loss);
/* The offset up to which the node has the replication history that was seen; -1: not known. */
int64_t lost_keys_shared_offset(const struct model_last_seen *seen, const struct model_node *node);
/* How many bytes of its predecessor's stream a successor has missed; 0: unknown, or only PINGs. */
int64_t lost_keys_count_missed(const struct model_last_seen *seen, const struct model_node *node);
/* Whether those could have changed more than a few keys. Key counts needn't show that. */
bool lost_keys_has_missed_many(const struct model_last_seen *seen, const struct model_node *node);
struct model_event lost_keys_describe_missed(
    const struct model *model, int primary, const struct model_last_seen *seen, int64_t wall);
/* Sets *loss if this successor is seen for the first time, and its failed predecessor had announced
 * a far higher offset on the cluster bus. Returns last_seen of that node, or NULL. */
const struct model_last_seen *lost_keys_find_announced(
    const struct model *model, int primary, struct model_event *loss);
/* Appends to the report that a replica of this primary may bring the keys back, if one can't be
 * asked. The report would stay after its takeover. */
void lost_keys_name_silent_replica(
    const struct model *model, int primary, struct model_event *loss);
/* Whether a primary of the node's shard is known to have restarted empty after the sighting, so
 * that all its keys are newer, even if failovers or further restarts have followed. */
bool lost_keys_has_started_over(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node);

#endif
