/* Whether a replica takes over from a lost primary by itself. The other primaries elect one when
 * they have noticed that the node has failed. A forced failover loses writes that the replica
 * hasn't got, so it makes sense only after that election has had time to finish. */
#ifndef CONSOLE_MODEL_TAKEOVER_H
#define CONSOLE_MODEL_TAKEOVER_H

#include "console/model/model.h"

/* Whether a replica of this lost primary can be elected: it has slots, and most primaries answer
 * and know both it and one of its replicas. Primaries that don't answer may be healthy, and only
 * unreachable from here. */
bool takeover_can_be_elected(const struct model *model, const struct model_node *primary);
/* How many more primaries would have to vote for that; 0 or less: none. */
int takeover_count_missing_votes(const struct model *model, const struct model_node *primary);
/* Whether the viewer lists the replica as a primary, and ignores its messages. Valkey up to 9.1 does
 * so if a primary becomes a replica in its own shard with a lower config epoch. That happens after
 * CLUSTER RESET, unless the node has announced a new shard ID. */
bool takeover_ignores_replica(const struct model *model, int viewer,
    const struct model_node *replica, const struct model_node *primary);
/* False if the replica certainly doesn't start an election by itself. */
bool takeover_may_stand(const struct model_node *replica);
/* Whether it probably does: its data is also recent enough for cluster-replica-validity-factor. */
bool takeover_will_stand(const struct model *model, const struct model_node *replica);
/* Such a replica of this primary; MODEL_NOBODY: it has none. */
int takeover_find_candidate(const struct model *model, int primary);
/* Whether its connection has been idle for longer than repl-ping-replica-period. */
bool takeover_misses_pings(const struct model_node *replica);
/* How many milliseconds the node has been lost. If this console has never had an answer from it,
 * this is derived from the newest pong that another node has received. A node that doesn't answer
 * us is never lost for longer than since that pong. */
int64_t takeover_lost_for(const struct model *model, const struct model_node *node);
/* Whether a node that doesn't answer us may still be accepting writes: another node is connected to
 * it, doesn't suspect it, and has had a pong from it within the node timeout before `wall`. */
bool takeover_is_heard(const struct model *model, const struct model_node *node, int64_t wall);
/* Milliseconds until a replica of this lost primary should have been elected; 0: the time is up. */
int64_t takeover_time_left(const struct model *model, const struct model_node *primary);
/* Whether that time is up although most primaries answer. The primary doesn't answer us, and either
 * the other nodes report it as failed, or some suspect it and its replicas are disconnected. */
bool takeover_is_overdue(const struct model *model, const struct model_node *primary);

#endif
