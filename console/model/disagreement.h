/* Finds nodes whose view of another node is wrong: its slots, its role or its epoch. This is normal
 * for a moment after each change, until gossip has spread it. */
#ifndef CONSOLE_MODEL_DISAGREEMENT_H
#define CONSOLE_MODEL_DISAGREEMENT_H

#include "console/model/model.h"

struct disagreement {
    int from, about; /* node indexes; equal if it is about the whole cluster */
    char text[240];  /* a sentence */
};

/* Looks at the last answers of all nodes that answer. Writes the first `most` disagreements, and
 * returns how many there are. */
size_t disagreements_find(const struct model *model, struct disagreement *found, size_t most);

#endif
