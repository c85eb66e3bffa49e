/* What a new value of a directive could lose. */
#ifndef CONSOLE_MODEL_CONFIG_LOSS_H
#define CONSOLE_MODEL_CONFIG_LOSS_H

#include "console/model/finding.h"
#include "console/model/model.h"
#include <jansson.h>

struct config_loss {
    unsigned kinds;  /* a bit for each kind of loss; 0: none is foreseen */
    int64_t evicted; /* bytes, on all nodes */
    char text[2 * sizeof(struct finding_text)]; /* a warning; or empty */
};

/* Finds out whether the values would make nodes evict keys, overwrite a file that may still hold
 * missing keys, share a data file, or let a replica synchronize or take over with a loss. to: the
 * new values, as strings by node ID. known: an earlier result, or NULL. Its kinds are left out,
 * unless the evictions have more than doubled. */
struct config_loss config_loss_find(const struct model *model, const char *directive,
    const json_t *to, const struct config_loss *known);
/* Whether nodes would begin to share a file if all had this value. */
bool config_loss_would_share_files(
    const struct model *model, const char *directive, const char *value);

#endif
