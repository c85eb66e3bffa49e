/* After an outage of all nodes, the first ones to be started know only what is in their nodes.conf.
 * If they were down earlier than the others, they have missed failovers and slot moves, and so has
 * any advice that is based on their views. Only what slotctl has last seen can show that. */
#ifndef CONSOLE_MODEL_OLD_VIEWS_H
#define CONSOLE_MODEL_OLD_VIEWS_H

#include "console/model/model.h"

/* A primary that is down, and was last seen in a configuration that the running nodes seem to have
 * missed; MODEL_NOBODY: there is none. */
int old_views_find_missed(const struct model *model);
/* A sentence about that primary. */
struct finding_text old_views_describe(const struct model *model, int missed);
/* Makes the advice of the other findings refer to views-outdated, if that is among them. */
void old_views_qualify_advice(const struct model *model, struct findings *findings);

#endif
