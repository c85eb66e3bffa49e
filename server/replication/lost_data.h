/* Whether the primary has come back without data that this replica has. For the thread of
 * primary_link.c. */
#ifndef SERVER_REPLICATION_LOST_DATA_H
#define SERVER_REPLICATION_LOST_DATA_H

#include "server/journal/journal.h"
#include "server/replication/handshake.h"

enum {
    LOST_DATA_RUN_ID = 40,
    LOST_DATA_REPLACED_S = 10,      /* uptime by which a replica should have taken over */
    LOST_DATA_CONTROL_BYTES = 1024, /* of the stream, that may be control commands and not writes */
};

/* What this node has and the primary may lack. */
struct lost_data_question {
    const struct stream_position *have;    /* where this node can continue from */
    const struct journal_history *history; /* its earlier replication ID */
    /* The stream that its append-only file names; empty: none, or there have been writes since. */
    const char *loaded_id;
    int64_t written_offset; /* at which the last write from the stream ended; 0: there was none */
    /* Up to here the data came from a file or from clients, so any byte may be the last write. */
    int64_t unseen_offset;
    int64_t current_ms; /* when this node is last known to have had all data, in Unix ms */
    int64_t closed_ms;  /* when its last stream ended, in Unix ms; 0: it had none, or timed out */
    bool was_loading;   /* the primary was still loading its data a moment ago */
    bool has_diverged;  /* see journal_divergence */
    bool is_elected;    /* the primary was elected, so it need not have all of this data */
    /* The highest offset of a sibling that would lose an election against this node. 0: there is
     * none; INT64_MAX: a replica has announced no offset, as while it starts. */
    int64_t sibling_offset;
};

/* Processes of the primary, by their run_id. */
struct lost_data_processes {
    char asked[LOST_DATA_RUN_ID + 1];    /* that was asked last; empty: it refused INFO */
    char followed[LOST_DATA_RUN_ID + 1]; /* whose stream this node had last; empty: not known */
    /* The process that lacked data when it was asked. It still lacks that data, whatever clients
     * have written to it since. Empty: none. */
    char lacking[LOST_DATA_RUN_ID + 1];
    /* When `asked` and `followed` answered INFO, in Unix ms by the primary's clock. */
    int64_t asked_ms, followed_ms;
    /* The process that was asked last has documents or a JSON module, or has refused INFO. */
    bool may_have_json;
    /* That process has loaded the file of a FLUSHALL that this node has missed. Redis and Valkey
     * save it with the offset from before the flush, so a partial resynchronization would keep the
     * keys here. */
    bool has_missed_flush;
    /* That process was promoted after it had evicted keys or accepted writes as a replica, and this
     * node has its predecessor's stream. A partial resynchronization would leave the two different. */
    bool has_diverged;
    bool is_slotd;   /* the process that was asked last */
    bool is_replica; /* the process that was asked last has a primary of its own */
    int64_t offset;  /* its replication offset; valid if is_replica */
    /* Where the stream of its predecessor or of its RDB file ends; negative: not known. */
    int64_t promoted_offset;
    /* That process lacks data of this node, and clients have made at least this many changes on
     * it, which a takeover would discard. */
    int64_t new_changes;
    bool has_logged_refusal; /* of INFO */
};

enum lost_data {
    LOST_DATA_NONE,
    LOST_DATA_SOME,   /* this node should take its place */
    LOST_DATA_SERVES, /* clients have written to it for some time: an operator may replace it */
    LOST_DATA_LATE,   /* it may lack data, but stays the primary: only save a copy */
};

/* Asks the primary, before PSYNC. If it lacks data, `error` says so. Unless the result is
 * LOST_DATA_NONE, the data here must not be replaced before there is a copy of it.
 *
 * False: the connection is broken, with an error. */
bool lost_data_check(struct primary_socket *socket, const struct lost_data_question *question,
    struct lost_data_processes *processes, enum lost_data *lost, struct error *error);

/* For a primary that has refused INFO, and replied to PSYNC with a full resynchronization at
 * `answer`. True: it has lost its data if its snapshot is empty and was written by slotd. */
bool lost_data_may_have_started_empty(
    const struct lost_data_question *question, const struct stream_position *answer);

/* Where the last write probably ended, if the data came from a snapshot at this offset. */
int64_t lost_data_guess_last_write(int64_t offset);

/* Whether this node has had JSON documents, and its primary can't store any. Any thread. */
bool lost_data_primary_lacks_documents(void);

#endif
