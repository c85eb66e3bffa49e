/* A fault that comes and goes must not pass for a series of harmless moments. So a warning or a
 * problem that has ended is remembered for as long as it had lasted, FINDINGS_GAP_MS at most. If it
 * returns, it continues with its earlier duration, less the gap. It therefore counts sooner or
 * later if it is present most of the time. */
#ifndef CONSOLE_MODEL_FINDINGS_FLAPPING_H
#define CONSOLE_MODEL_FINDINGS_FLAPPING_H

#include "console/model/findings.h"

/* If this new finding has just ended in model->findings, moves its `since` back. */
void findings_flapping_resume(const struct model *model, struct finding *finding, int64_t now);
/* Moves the findings that are to be remembered from model->findings to found->ended. */
void findings_flapping_remember(struct model *model, struct findings *found, int64_t now);
/* Whether it is too early to accept the model's verdict: a more severe finding doesn't count yet,
 * or has only just ended. */
bool findings_flapping_leaves_doubt(const struct model *model);
/* Whether the finding is about slots, and may be just a moment of a move. During a reshard, there
 * is nearly always such a finding, but each time about other slots. */
bool findings_flapping_may_be_move(const struct finding *finding);

#endif
