/* What a new value of a directive could lose. */
#ifndef CONSOLE_MODEL_CONFIG_LOSS_H
#define CONSOLE_MODEL_CONFIG_LOSS_H

#include "console/model/finding.h"
#include "console/model/model.h"
#include <jansson.h>

/* Returns a warning if the values would make nodes evict keys, overwrite a file that may still
 * hold missing keys, or let a replica synchronize or take over with a loss; otherwise an empty
 * text. to: the new values, as strings by node ID. */
struct finding_text config_loss_describe(
    const struct model *model, const char *directive, const json_t *to);

#endif
