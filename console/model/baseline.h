/* The state of the cluster on which a question to the user is based. The answer may come hours
 * later, and it is valid only if that state still holds. */
#ifndef CONSOLE_MODEL_BASELINE_H
#define CONSOLE_MODEL_BASELINE_H

#include "console/model/model.h"

struct baseline;

/* Records the members of the cluster with their roles, run IDs and directives, which of them
 * respond, and who owns, migrates or imports these slots (NULL: none). The caller frees the result
 * with free(). */
struct baseline *baseline_take(const struct model *model, const struct slot_set *slots);

/* Whether the same model still shows that state. If not, `change` describes one difference, as in
 * "7003 has restarted". Keys and other figures aren't compared, because they change constantly. */
bool baseline_holds(
    const struct baseline *baseline, const struct model *model, struct error *change);

#endif
