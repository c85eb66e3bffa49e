/* After an outage of all nodes, the first ones to be started know only what is in their nodes.conf.
 * If they were down earlier than the others, they have missed failovers and slot moves, and so has
 * any advice that is based on their views. Only what slotctl has last seen can show that. */
#ifndef CONSOLE_MODEL_OLD_VIEWS_H
#define CONSOLE_MODEL_OLD_VIEWS_H

#include "console/model/model.h"

/* A node that is down, and was last seen in a configuration that the running nodes seem to have
 * missed; MODEL_NOBODY: there is none. */
int old_views_find_missed(const struct model *model);
/* A sentence about that node. */
struct finding_text old_views_describe(const struct model *model, int missed);
/* Fails if a takeover by this replica would claim slots that have moved to another shard. Redis and
 * Valkey may not learn of such a move while the new owner is down. */
bool old_views_check_replica(const struct model *model, int replica, struct error *error);
/* Fails if the slots that are listed for this shard may belong to another one that is down. */
bool old_views_check_claim(const struct model *model, int shard, struct error *error);
/* Makes the advice of the other findings refer to views-outdated, if that is among them. */
void old_views_qualify_advice(const struct model *model, struct findings *findings);

#endif
