/* The state of the connection to the primary, as INFO, ROLE and the cluster see it. Functions may
 * be called by any thread unless a comment says otherwise. */
#ifndef SERVER_REPLICATION_PRIMARY_LINK_STATUS_H
#define SERVER_REPLICATION_PRIMARY_LINK_STATUS_H

#include "server/replication/replication.h"

/* Whether the primary has changed since this replica last had a stream. */
enum primary_link_succession {
    PRIMARY_LINK_SAME, /* or it hasn't changed since the start */
    PRIMARY_LINK_CHANGED,
    PRIMARY_LINK_ELECTED, /* the new primary has replaced the old one */
};

struct primary_link_status {
    enum replication_state state;
    int64_t last_io_ms;    /* clock_boot_ms() of the last byte from the primary; 0: none */
    int64_t down_since_ms; /* likewise; 0: it is up, or never was */
    bool ever_connected;
    /* Since it last connected, this replica has failed to apply a command, or to store or read a
     * snapshot. */
    bool has_refused_writes;
    enum primary_link_succession succession;
    uint64_t write_epoch; /* see struct cluster_replication */
    bool lost_data;       /* the primary has come back without data that this replica has */
    int64_t lost_data_ms; /* monotonic: when that was last checked */
    int64_t new_changes;  /* see struct lost_data_processes */
    bool info_refused;    /* by the primary, when this replica last connected */
    char failure[512];    /* why the connection is down; empty: no failure is known */
    /* The full sync that is under way: bytes of the snapshot (0: not known), bytes received, and
     * the clock_boot_ms() of the last ones. */
    int64_t sync_total, sync_read, sync_io_ms;
};
struct primary_link_status primary_link_status(void); /* a copy */

bool primary_link_is_up(void);
/* The present target is not tried any more, because another attempt would fail the same way. */
bool primary_link_has_given_up(void);
uint64_t primary_link_bytes_received(void);
void primary_link_reset_stats(void); /* CONFIG RESETSTAT: resets the byte count */
/* Whether the thread knows of bytes of the stream, perhaps still in the socket, that are not
 * applied yet. */
bool primary_link_is_behind(void);
/* Whether a script or DEBUG RELOAD has kept it behind, or it is applying the rest of a stream that
 * has ended. */
bool primary_link_is_held_up(void);
/* Bytes of the stream that this node has received but not applied yet. */
int64_t primary_link_unapplied(void);
/* The offset after which the applied stream has only control commands such as PING; 0: not known. */
int64_t primary_link_last_write(void);

/* ---- What changes it ----
 *
 * Each change belongs to a generation of the target (role.h). One that belongs to an older
 * generation than the status is ignored. */

/* There is a new target. replica: true if there is a primary to follow; otherwise this node is a
 * primary. */
void primary_link_status_reset(uint64_t generation, bool replica);

/* For the thread of primary_link.c. */
void primary_link_set_state(uint64_t generation, enum replication_state state);
void primary_link_set_lost_data(uint64_t generation, bool lost);
void primary_link_set_history(
    uint64_t generation, enum primary_link_succession succession, uint64_t write_epoch);
void primary_link_set_info(uint64_t generation, bool refused, int64_t new_changes);
void primary_link_note_refusal(uint64_t generation); /* see has_refused_writes */
void primary_link_set_failure(uint64_t generation, const char *text, bool given_up);
void primary_link_count_bytes(size_t received);
void primary_link_set_behind(bool behind);
void primary_link_set_held_up(void); /* until it is no longer behind */
void primary_link_set_unapplied(int64_t bytes);
void primary_link_set_last_write(int64_t offset);
void primary_link_set_sync_progress(int64_t total, int64_t read);

#endif
