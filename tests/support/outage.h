/* Outages of the shard of 7001 in a fake cluster (fake_cluster.h), and checks of what slotctl then
 * advises and permits. A failed check fails the test. */
#ifndef TESTS_SUPPORT_OUTAGE_H
#define TESTS_SUPPORT_OUTAGE_H

#include "console/model/guard.h"
#include "console/model/recovery.h"

/* Keys: of the shard, of an outdated replica, and in the primary's RDB file. */
enum { ALL = 5461, OLD = 3000, FILE_KEYS = 4000 };

/* The primary's directives, and the keys in its files. */
struct outage_disk {
    const char *save, *appendonly;
    int keys;
};

/* What the replica has. */
struct outage_copy {
    int keys, down_for; /* seconds; -1: it was never connected */
    const char *server; /* NULL: that of its primary */
    enum recovery_copy kind;
};

/* The version line in INFO of slotd, Redis and Valkey. */
extern const char *const outage_servers[3];
/* Nothing, an RDB file, an append-only file, and an RDB file from SHUTDOWN SAVE. */
extern const struct outage_disk outage_disks[4];
/* In sync, outdated, never synchronized, and unable to synchronize. */
extern const struct outage_copy outage_copies[4];

/* Replaces the model with one in which 7001 is lost, with `down` primaries in all. 7005 is its only
 * replica that answers. watched: the console has seen 7001 before that. */
void outage_lose_primary(struct model **replaced, const char *server,
    const struct outage_disk *disk, const struct outage_copy *copy, int down, bool watched);
/* Makes 7005 report that it is disconnected. link: further lines of its INFO. */
void outage_set_replica(struct model *model, int keys, const char *link);

/* The part of the advice that follows the backups. */
const char *outage_way_of(const char *advice);
/* Whether that part begins with a restart of 7001. */
bool outage_starts_primary(const char *way, bool has_aof);
/* Whether the advice begins with a backup of this node. */
bool outage_is_backed_up(const char *advice, int port);

/* Updates the model. The advice of the first finding of this kind must contain the text. */
void outage_expect_advice(struct model *model, const char *kind, const char *part);
/* Whether the advice for recovering 7001 contains the text. */
void outage_expect_recovery_advice(struct model *model, const char *part, bool expected);
/* The request has ports instead of indexes. refusal: a part of the error; NULL: it is permitted. */
void outage_expect_guard(struct model *model, struct guard_request request, const char *refusal);
/* Neither the advice, nor fix, nor an unconfirmed takeover loses keys that a node still has. */
void outage_expect_no_loss(
    struct model *model, const struct outage_disk *disk, const struct outage_copy *copy);

#endif
