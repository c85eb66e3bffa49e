/* Whether this node serves the keys of a request, or another one does: MOVED, ASK, TRYAGAIN,
 * CLUSTERDOWN. */
#ifndef SERVER_DISPATCH_REDIRECT_H
#define SERVER_DISPATCH_REDIRECT_H

#include "server/request/call.h"

/* The keys of one request or of a whole transaction. */
struct redirect {
    struct slot *slot; /* of the first one; locked. The others may be in other databases */
    unsigned flags;    /* enum command_flag: of all commands together; CMD_PUBSUB only for sharded
                          channels */
    bool moves_keys;   /* a command alone has CMD_MOVES_KEYS */
    bool goes_on;      /* a script that must continue, even if the cluster has failed by now */
    size_t key_count;
    /* Only while the slot is being migrated or imported: see redirect_add_keys. */
    size_t missing;         /* keys that do not exist here */
    bool several;           /* the keys are not all the same */
    struct bytes key;       /* the first one */
    bool between_databases; /* a command moves or copies a key to another database */
};

/* Whether this node serves the keys to the session; if not, the redirect or error is in the
 * reply. */
bool redirect_is_served(
    struct session *session, struct reply *reply, const struct redirect *redirect);

/* For a script that was admitted to a replica, and turns out to declare writes. Writes the error
 * MOVED to `text`, which has REDIRECT_TEXT_MAX bytes. False: it has no keys in a cluster. */
enum { REDIRECT_TEXT_MAX = 320 };
bool redirect_of_write(const struct call *call, char *text);

/* Which addresses the session is told: flags of enum cluster_view_client. */
unsigned redirect_client_kind(const struct session *session);

/* Whether the slot has an outdated serving state, because a long script holds it or has only just
 * released it. The client has to wait until it can be served or redirected. */
bool redirect_is_outdated(const struct session *session, const struct slot *slot);

/* Whether the cluster has made this node a replica, but the change of role still waits for a script
 * that has written. What the node writes now will be lost. */
bool redirect_is_deposed(void);

/* Looks for the keys of a request, which stay in place, and fills in what depends on them. The slot
 * must be locked in this database. */
void redirect_add_keys(struct redirect *redirect, struct store *store, unsigned database,
    int64_t now, const struct command *command, const struct bytes *argv, int argc);
/* Whether redirect_add_keys must be called. */
static inline bool redirect_counts_missing(const struct slot *slot)
{
    return store_slot_is_leaving(slot->serving) || store_slot_is_arriving(slot->serving);
}

/* ---- Outside a cluster: a replica sends clients to its primary (CLIENT CAPA redirect). ---- */

/* This node has become a replica of host:port. While all turns are stopped. */
void redirect_set_primary(const char *host, int port);
/* The error "REDIRECT host:port" for a command with these flags (enum command_flag), valid until
 * the end of the turn. NULL: the command is served here. Within a turn. */
const char *redirect_to_primary(const struct session *session, unsigned flags);

#endif
