/* Finds the owner of each slot. Part of the merge. */
#ifndef CONSOLE_MODEL_SLOTS_H
#define CONSOLE_MODEL_SLOTS_H

#include "console/model/model.h"

/* Fills model->slots, all but `served`, from the usable views (see model_node_is_usable). */
void model_slots_find_owners(struct model *model, int64_t now, int64_t fresh_ms);
/* Gives each node the set of its slots, finds out which slots are served, and counts them. */
void model_slots_count(struct model *model);
/* Whether any node has reported slot owners yet. */
bool model_slots_are_known(const struct model *model);

#endif
