/* The state of the thread of primary_link.c, and its checks of a primary before any data is
 * replaced. For that thread only. */
#ifndef SERVER_REPLICATION_PRIMARY_CHECK_H
#define SERVER_REPLICATION_PRIMARY_CHECK_H

#include "server/persistence/data_set.h"
#include "server/replication/full_sync.h"
#include "server/replication/lost_data.h"
#include "server/replication/primary_link_status.h"
#include "server/replication/primary_stream.h"
#include "server/replication/role.h"

struct primary_link {
    struct primary_target target;
    struct primary_socket socket;
    struct primary_stream stream;
    struct stream_position last; /* where the last connection ended; id empty: there was none */
    int64_t connected_ms;        /* monotonic: when the stream began; 0: it has not */
    int64_t lost_ms;             /* monotonic: when the last stream ended, or the primary was set */
    int64_t loading_ms;    /* monotonic: when the primary last answered with -LOADING; 0: never */
    int64_t doubted_ms;    /* monotonic: since when the primary lacks data; 0: it does not */
    int64_t stopped_ms;    /* Unix: until when the primary is known to have taken no more writes */
    int64_t closed_ms;     /* see struct lost_data_question */
    int64_t unseen_offset; /* see struct lost_data_question */
    struct lost_data_processes processes; /* of this target */
    enum lost_data doubt;                 /* what was last logged since `doubted_ms` */
    uint64_t reload_sequence;             /* see struct full_sync_guard */
    bool must_save;                       /* the primary may lack data that is here */
    bool had_empty_snapshot;              /* the present process has sent one without keys */
    bool is_sync_denied;                  /* SYNC was refused: use one connection for now */
    bool has_followed;                    /* there has been a stream from this target */
    bool has_changed_shard;               /* and has had no stream since */
    enum primary_link_succession succession;
    int failed_loads; /* consecutive snapshots that could not be loaded */
    /* The process that got PSYNC FAILOVER as a replica, if any; its reply may have been lost. */
    char promoted[LOST_DATA_RUN_ID + 1];
    char logged[sizeof(((struct error *)0)->text)]; /* the last failure in the log */
};

/* Whether the primary may be accepting writes although it refuses this node's connections: either
 * it has a link on the cluster bus, or only this node suspects it, without having seen it crash.
 * False outside a cluster. */
bool primary_check_seems_running(const struct primary_link *link);
/* The connection that carried the stream has ended. */
void primary_check_note_closed(struct primary_link *link);
/* The primary refuses connections, or is loading. The data here stays current as long as that
 * lasts. */
void primary_check_note_stopped(struct primary_link *link);
/* When this node is last known to have had all data, in Unix ms. */
int64_t primary_check_current_ms(const struct primary_link *link);
/* The primary refuses INFO, and its snapshot has shown the loss. It is not asked for another one
 * during the wait. Returns whether the wait continues. */
bool primary_check_hold_back_without_info(struct primary_link *link, struct error *error);
/* In a cluster a replica replaces a primary that has lost its data (election.c), or an operator
 * does it. So it keeps its data for as long as that may take, and does not synchronize. It never
 * synchronizes with another node at the primary's address. */
bool primary_check_may_sync(
    struct primary_link *link, const struct lost_data_question *question, struct error *error);
/* `history` and `loaded` are filled in, and must live as long as the result. */
struct lost_data_question primary_check_make_question(struct primary_link *link,
    const struct stream_position *have, struct journal_history *history,
    struct data_set_stream *loaded);
struct full_sync_guard primary_check_make_guard(const struct primary_link *link,
    const struct lost_data_question *question, const struct stream_position *answer);

#endif
