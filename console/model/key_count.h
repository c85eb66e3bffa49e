/* Counts the keys of slots, and measures their bytes. The results are kept in the model: those of
 * a slot's owner in slot_keys and slot_bytes, and the keys that other nodes have in their
 * `strays` or `hidden_keys`. */
#ifndef CONSOLE_MODEL_KEY_COUNT_H
#define CONSOLE_MODEL_KEY_COUNT_H

#include "console/model/model.h"

enum { KEY_COUNT_SAMPLE = 16 }; /* keys per slot whose size is measured */

struct model_key_count;

/* For model_key_count_start_elsewhere once per minute: costs less than 1 % of a CPU. */
enum { MODEL_KEY_COUNT_NODES = 8 };

/* Starts counting the keys in all slots of the set, and with `bytes` also their memory usage, which
 * is sampled on nodes that don't report it. `done` is called once, later, from the loop, when the
 * count has already been freed. `failed` is the number of slots that could not be counted because
 * they have no owner or it doesn't answer. */
struct model_key_count *model_key_count_start(struct model *model, const struct slot_set *set,
    bool bytes, void (*done)(void *context, unsigned failed), void *context);
/* Reads the load of the slots (slot_load.h), and their key counts if the same answer has them. */
struct model_key_count *model_key_count_start_loads(struct model *model, const struct slot_set *set,
    void (*done)(void *context, unsigned failed), void *context);
/* Counts misplaced keys: on all reachable primaries for slots without an owner, and for all slots
 * on nodes whose number of keys differs from the last count of their slots. In a cluster with many
 * writes that can be every node, at 16384 requests each. So at most `most` nodes are checked
 * (SIZE_MAX for all), and the rest next time. Replicas of Valkey that may have to take over are
 * checked, too; they own no slots, so all their keys become strays. */
struct model_key_count *model_key_count_start_elsewhere(
    struct model *model, size_t most, void (*done)(void *context, unsigned failed), void *context);
/* Counts all slots on these nodes, given as indexes in the model. This also shows whether they have
 * leftovers (open_slots.h). */
struct model_key_count *model_key_count_start_at(struct model *model, const int *nodes,
    size_t node_count, void (*done)(void *context, unsigned failed), void *context);
/* Selects the slots that are served, and whose keys (with `bytes`, also their bytes) are unknown or
 * were counted more than max_age_ms ago. */
void model_key_count_outdated(const struct model *model, const struct slot_set *slots, bool bytes,
    int64_t max_age_ms, struct slot_set *outdated);
/* Stops and frees a count; `done` isn't called. Needed before model_free. NULL is fine. */
void model_key_count_cancel(struct model_key_count *count);
/* How many slots are to be counted, and how many have been. */
void model_key_count_progress(
    const struct model_key_count *count, unsigned *wanted, unsigned *answered);

/* The keys that the slots of the set had when they were last counted; -1 if any of them has never
 * been counted. */
int64_t model_key_count_sum(const struct model *model, const struct slot_set *set);

#endif
