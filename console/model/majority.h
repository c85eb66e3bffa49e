/* While most primaries are down, no replica is elected. So recovering one shard, by a restart or a
 * takeover, also affects the others: as soon as the majority is back, their replicas are elected,
 * even those that lack keys. */
#ifndef CONSOLE_MODEL_MAJORITY_H
#define CONSOLE_MODEL_MAJORITY_H

#include "console/model/finding.h"
#include "console/model/model.h"
#include "console/model/recovery_backup.h"

/* The shards in which only the lack of votes prevents an election that could lose more than the
 * last writes. */
struct majority_risk {
    unsigned count;                /* 2: two or more */
    int primaries[2], replicas[2]; /* the replica is the one that would be elected */
};

struct majority_risk majority_find_risk(const struct model *model);
/* Whether replacing this primary would restore the majority while another shard is at risk.
 * accepted: slots whose loss doesn't count, or NULL. If so, sets `first`, which may be NULL, as
 * majority_advise does. */
bool majority_endangers_others(
    const struct model *model, int primary, const struct slot_set *accepted, struct error *first);
/* A warning if replacing this primary would let another shard elect a replica whose sibling is down,
 * so that the two can't be compared; otherwise the text is empty. */
struct finding_text majority_describe_unchecked(const struct model *model, int primary);
/* Sets `first` to what to do before this lost primary's shard is recovered, whichever step restores
 * the majority. False: no other shard is at risk. */
bool majority_advise(
    const struct model *model, const struct majority_risk *risk, int primary, struct error *first);
/* Sets `first` to what to do before this lost primary's shard is recovered, if a Redis or Valkey
 * replica could then migrate to another lost primary, and be elected with the wrong keys. */
bool majority_advise_on_migration(const struct model *model, int primary, struct error *first);
/* Whether the majority is about to elect a replica of this lost primary that lacks keys which may
 * exist elsewhere. */
bool majority_elects_outdated(const struct model *model, int primary);
/* If so, says how to keep those keys; otherwise the text is empty. */
struct recovery_backup majority_advise_on_election(const struct model *model, int primary);
/* Whether it is safe to run a repair on this node that can restore a vote, such as CLUSTER MEET or
 * SCRIPT KILL. If another shard could then elect a stale replica, the error says what to do. */
bool majority_permits_votes(const struct model *model, int node, struct error *error);

/* Whether most primaries don't answer. They may be on the other side of a partition. */
bool majority_is_lost(const struct model *model);
/* If so, an unreachable replica of this primary that they may have elected; or MODEL_NOBODY. */
int majority_find_cut_off_replica(const struct model *model, int primary);
/* What to do about that replica before another one takes over. */
struct finding_text majority_describe_rival(const struct model *model, int replica);

#endif
