/* Which node owns which slot, and which slots of this node are migrating or importing. Private to
 * server/cluster. */
#ifndef SERVER_CLUSTER_OWNERSHIP_H
#define SERVER_CLUSTER_OWNERSHIP_H

#include "server/cluster/node.h"

struct cluster;

/* Changes are counted for each page of slots, so that what has not changed need not be copied. */
enum { SLOT_PAGE = 256, SLOT_PAGES = SLOT_COUNT / SLOT_PAGE };

struct ownership {
    struct cluster_node *owner[SLOT_COUNT];          /* NULL: no owner */
    struct cluster_node *migrating_to[SLOT_COUNT];   /* NULL: not migrating */
    struct cluster_node *importing_from[SLOT_COUNT]; /* NULL: not importing */
    uint64_t changes;                                /* counts the changes of these three */
    uint64_t page_changes[SLOT_PAGES];               /* `changes` after the last one in the page */
    struct cluster_node *granted_to[SLOT_COUNT];     /* by an unsettled atomic migration; or NULL */
    /* From whom, and when, this shard's primary has last taken the slot; NULL once it leaves again. */
    struct cluster_node *imported_from[SLOT_COUNT];
    int64_t imported_time[SLOT_COUNT];
    struct slot_set unclaimed; /* slots that their owner no longer claims in its messages */
    struct slot_set uncounted; /* slots that may have keys here: see ownership_tick() */
    struct slot_set leftovers; /* whose keys here may be outdated: see ownership.c */
    struct slot_set departed;  /* slots that have left this replica's shard, but have keys here */
    uint64_t rival_epoch;      /* see ownership_resume_defense(); 0: none */
    uint64_t postponed_epoch;  /* a rival_epoch that waits for the next tick; 0: none */
    unsigned assigned;         /* slots with an owner */
    unsigned moves;            /* slots that are migrating or importing */
};

/* Both change nothing if the slot is in that state already. */
void ownership_assign(struct cluster *cluster, unsigned slot, struct cluster_node *owner);
void ownership_clear(struct cluster *cluster, unsigned slot);
void ownership_clear_all_of(struct cluster *cluster, struct cluster_node *node);
/* The node's slots without the unclaimed ones: what messages may say that it owns. */
void ownership_get_claims(
    const struct cluster *cluster, const struct cluster_node *node, struct slot_set *claims);

/* NULL ends the migration or the import of the slot. */
void ownership_set_migrating(struct cluster *cluster, unsigned slot, struct cluster_node *to);
void ownership_set_importing(struct cluster *cluster, unsigned slot, struct cluster_node *from);
void ownership_set_leftover(struct cluster *cluster, unsigned slot, bool is_leftover);
/* ownership_clear for CLUSTER DELSLOTS. If another node may have served this node's slot meanwhile,
 * its keys here become leftovers. */
void ownership_release(struct cluster *cluster, unsigned slot);
/* After a takeover, marks the slots as leftovers in which this node has keys, but which it neither
 * owns nor imports. If it had synchronized with the old primary, only departed slots are marked:
 * other keys may be the only copy, as in an unfinished import. */
void ownership_mark_foreign_keys(struct cluster *cluster, bool was_in_sync);
/* After a takeover from a primary that has loaded an older file, closes the slots that are importing
 * only because of the keys in that file. */
void ownership_close_empty_leftovers(struct cluster *cluster);
void ownership_end_all_moves(struct cluster *cluster); /* and forgets all leftovers */

/* The node is about to be forgotten: its slots lose their owner, moves from and to it end. */
void ownership_remove_node(struct cluster *cluster, struct cluster_node *node);

/* `claimer` says that it owns `claimed` with this config epoch. It gets the slots for which the
 * claim is the newest. May make this node a replica of the claimer. */
void ownership_apply_claims(struct cluster *cluster, struct cluster_node *claimer, uint64_t epoch,
    const struct slot_set *claimed);
/* This node has imported the slot from `source`, and owns it now. Until the source knows that, it
 * keeps claiming the slot, perhaps with a newer epoch. Such a claim takes nothing from this node:
 * see ownership.c. */
void ownership_taken(struct cluster *cluster, struct cluster_node *source, unsigned slot);
/* A header of the source says which slots it claims: none if it is a replica now. */
void ownership_read_release(struct cluster *cluster, struct cluster_node *source, uint64_t epoch,
    const struct slot_set *claimed);
/* This node answers a newer claim to such a slot with a new epoch. If that had to wait for
 * epoch_prepare(), this tries again. */
void ownership_resume_defense(struct cluster *cluster);
/* A replica of the source has replaced it, and may claim the same slots. */
void ownership_pass_taken(const struct cluster_node *source, struct cluster_node *successor);
/* Sends an UPDATE to the sender, on this link (NULL: nothing), about each node that is a newer
 * owner of slots that it claims. */
void ownership_correct_sender(struct cluster *cluster, struct cluster_node *sender,
    const struct cluster_link *link, uint64_t epoch, const struct slot_set *claimed);

/* The end of an import may be lost in a power cut (nodes_conf.c). The others still know who has the
 * slot: the first function sends an UPDATE about the sender to the sender itself, on this link, if
 * it no longer claims all of the known slots. This process must have heard it claim them with its
 * present epoch: a new epoch is saved with all slots, so a slot that is missing then was given
 * away. The second function receives that UPDATE. redis-server ignores it. */
void ownership_remind_sender(struct cluster *cluster, const struct cluster_node *sender,
    const struct cluster_link *link, const struct slot_set *known, const struct slot_set *claimed);
void ownership_reminded(struct cluster *cluster, uint64_t epoch, const struct slot_set *slots);

/* A primary may fail when it has just received a slot, and only some nodes have heard of that. So a
 * node that votes for a replica of it first sends the replica an UPDATE if the replica doesn't know
 * all of the primary's slots. The second function receives that, and takes no slot away from the
 * primary. */
void ownership_tell_candidate(struct cluster *cluster, const struct cluster_node *primary,
    const struct cluster_link *link, const struct slot_set *claimed);
void ownership_add_claims(struct cluster *cluster, struct cluster_node *primary, uint64_t epoch,
    const struct slot_set *slots);
/* Marks all slots of the node as unclaimed, see ownership.c. */
void ownership_unclaim_all_of(struct cluster *cluster, const struct cluster_node *primary);

/* See cluster_verify_keys() in cluster.h. */
void ownership_verify_keys(struct cluster *cluster);
/* Counts the keys of the slots for which the host has answered CLUSTER_KEYS_UNKNOWN. Such a slot is
 * importing afterwards only if it has keys. A slot without keys is no longer a leftover. */
void ownership_tick(struct cluster *cluster);

/* Whether this node, whose shard has no slots left, can become a replica in another shard without
 * losing keys: it has none, and none are on their way to it. */
bool ownership_may_leave_shard(const struct cluster *cluster);

/* Whether this node may take a slot that it imports now. May send PINGs: see epoch_prepare(). */
bool ownership_may_end_import(struct cluster *cluster, unsigned slot);
/* Takes the slot once that is allowed, with a config epoch that makes all nodes accept it. */
void ownership_end_import(struct cluster *cluster, unsigned slot);

#endif
