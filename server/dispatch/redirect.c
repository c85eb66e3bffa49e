/* The checks come in Redis's order: is the slot served at all, is the cluster up, is the slot being
 * migrated or imported, may a replica read; otherwise MOVED. Who serves the slot is a field of the
 * slot, under the lock that the command runs under; addresses come from the published view of the
 * cluster. So for a script or transaction, nothing changes until it ends, however often the slot
 * moves meanwhile. */
#include "server/dispatch/redirect.h"

#include "server/cluster/current_view.h"
#include "server/cluster/endpoint.h"
#include "server/cluster/slot_serving.h"
#include "server/config/config.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/other_database.h"
#include "server/request/command_keys.h"
#include "server/request/condition.h"
#include <stdio.h>

unsigned redirect_client_kind(const struct session *session)
{
    return (session->tls ? VIEW_CLIENT_TLS : 0u) |
           (session->local[0] == '[' ? VIEW_CLIENT_IPV6 : 0u);
}

bool redirect_is_outdated(const struct session *session, const struct slot *slot)
{
    return condition_all() & CONDITION_SLOTS_OUTDATED &&
           !(session->flags & (SESSION_PRIMARY | SESSION_LOADER)) &&
           slot_serving_is_outdated(
               store_slot_number(session->executor->store, slot), slot->serving);
}

bool redirect_is_deposed(void)
{
    if (!dispatch_is_cluster() || condition_all() & CONDITION_REPLICA)
        return false;
    const struct cluster_view *view = current_view_hold();
    bool deposed = view && !(view->nodes[view->myself].flags & NODE_PRIMARY);
    current_view_release(view);
    return deposed;
}

static bool redirect_is_served_when_down(
    struct session *session, struct reply *reply, const struct redirect *redirect)
{
    if (redirect->flags & CMD_PUBSUB && config_is(CONFIG_CLUSTER_ALLOW_PUBSUBSHARD_WHEN_DOWN))
        return true;
    if (!config_is(CONFIG_CLUSTER_ALLOW_READS_WHEN_DOWN)) {
        reply_error(reply, "CLUSTERDOWN The cluster is down");
        return false;
    }
    if (redirect->flags & CMD_WRITE) {
        reply_error(reply, "CLUSTERDOWN The cluster is down and only accepts read commands");
        return false;
    }
    return true;
}

static bool redirect_reply(struct session *session, struct reply *reply, const char *kind,
    bool found, unsigned slot, const char *endpoint)
{
    counter_add(&session->executor->counters.redirected, 1);
    if (found)
        reply_error(reply, "%s %u %s", kind, slot, endpoint);
    else
        reply_error(reply, "CLUSTERDOWN Hash slot not served");
    return false;
}

void redirect_add_keys(struct redirect *redirect, struct store *store, unsigned database,
    int64_t now, const struct command *command, const struct bytes *argv, int argc)
{
    const struct slot *slot = store_slot(store, database, store_slot_number(store, redirect->slot));
    const struct slot *other = other_database_slot(store, command, argv, argc);
    redirect->between_databases |= other && store_slot_database(store, other) != database;
    struct command_keys keys;
    command_keys_find(&keys, command, argv, argc);
    for (int i = 0; i < keys.count; i++) {
        struct bytes key = argv[keys.positions[i]];
        table_cell *cell = store_find(slot, store_hash(store, key), key);
        redirect->missing += !cell || entry_is_expired(table_cell_entry(cell), now);
        if (!redirect->key.data)
            redirect->key = key;
        redirect->several =
            redirect->several || slot != redirect->slot || !bytes_equal(key, redirect->key);
    }
    command_keys_free(&keys);
}

/* The keys are not here, and the slot is being migrated: its target has them. But the published
 * view may be newer than the slot's field, and the migration over; or older, and not know of it
 * yet. */
static bool redirect_is_still_here(struct session *session, struct reply *reply, unsigned slot)
{
    char endpoint[ENDPOINT_MAX];
    if (endpoint_of_migration_target(slot, redirect_client_kind(session), endpoint))
        return redirect_reply(session, reply, "ASK", true, slot, endpoint);
    if (endpoint_of_slot_owner(slot, redirect_client_kind(session), endpoint))
        return redirect_reply(session, reply, "MOVED", true, slot, endpoint);
    return true;
}

bool redirect_is_served(
    struct session *session, struct reply *reply, const struct redirect *redirect)
{
    if (session->flags & (SESSION_PRIMARY | SESSION_LOADER | SESSION_IMPORT))
        return true;
    unsigned number = store_slot_number(session->executor->store, redirect->slot);
    unsigned serving = redirect->slot->serving;
    char endpoint[ENDPOINT_MAX];
    bool reads = session->flags & SESSION_READONLY && !(redirect->flags & (CMD_WRITE | CMD_PUBSUB));
    bool mine = store_slot_is_mine(serving);
    bool migrates = serving == SLOT_MIGRATING || (serving == SLOT_REPLICA_MIGRATING && reads);
    bool imports = (serving == SLOT_IMPORTING || (serving == SLOT_REPLICA_IMPORTING && reads)) &&
                   (session->flags & SESSION_ASKING || redirect->flags & CMD_ASKING);
    bool owned =
        mine || imports || endpoint_of_slot_owner(number, redirect_client_kind(session), endpoint);
    if (!owned && !store_slot_is_replicated(serving))
        return redirect_reply(session, reply, "CLUSTERDOWN", false, number, endpoint);
    if (condition_all() & CONDITION_CLUSTER_DOWN && !redirect->goes_on &&
        !redirect_is_served_when_down(session, reply, redirect))
        return false;
    /* After a failover, an atomic import may still be open. Aborting it will empty the slot. */
    if (imports && redirect->slot->hidden) {
        reply_error(reply, "TRYAGAIN An atomic import of this slot has not ended yet");
        return false;
    }
    if (redirect->moves_keys && (serving == SLOT_MIGRATING || serving == SLOT_IMPORTING))
        return true;
    /* The key's name in the other database may be at the other node. And the keys move database by
     * database, so it could be left behind in one that is done. */
    if (redirect->between_databases && (migrates || imports)) {
        reply_error(reply, "TRYAGAIN Multiple keys request during rehashing of slot");
        return false;
    }
    if (migrates && redirect->missing > 0) {
        if (redirect->missing < redirect->key_count) {
            reply_error(reply, "TRYAGAIN Multiple keys request during rehashing of slot");
            return false;
        }
        return redirect_is_still_here(session, reply, number);
    }
    if (mine)
        return true;
    if (imports) {
        if (redirect->several && redirect->missing > 0) {
            reply_error(reply, "TRYAGAIN Multiple keys request during rehashing of slot");
            return false;
        }
        return true;
    }
    if (store_slot_is_replicated(serving) &&
        (session->flags & SESSION_READONLY || redirect->flags & CMD_PUBSUB) &&
        !(redirect->flags & CMD_WRITE))
        return true;
    return redirect_reply(session, reply, "MOVED", owned, number, endpoint);
}

bool redirect_of_write(const struct call *call, char *text)
{
    char endpoint[ENDPOINT_MAX];
    if (!dispatch_is_cluster() || !call->slot)
        return false;
    unsigned slot = store_slot_number(call->store, call->slot);
    if (!endpoint_of_slot_owner(slot, redirect_client_kind(call->session), endpoint))
        return false;
    counter_add(&call->executor->counters.redirected, 1);
    snprintf(text, REDIRECT_TEXT_MAX, "MOVED %u %s", slot, endpoint);
    return true;
}

/* ---- Outside a cluster ---- */

static char redirect_primary_error[REDIRECT_TEXT_MAX]; /* written while all turns are stopped */

void redirect_set_primary(const char *host, int port)
{
    snprintf(redirect_primary_error, sizeof(redirect_primary_error), "REDIRECT %s:%d", host, port);
}

const char *redirect_to_primary(const struct session *session, unsigned flags)
{
    if (!(session->flags & SESSION_REDIRECTS) || !(condition_all() & CONDITION_REPLICA) ||
        config_is(CONFIG_CLUSTER_ENABLED))
        return NULL;
    unsigned redirected = session->flags & SESSION_READONLY ? CMD_WRITE : CMD_WRITE | CMD_READONLY;
    return flags & redirected ? redirect_primary_error : NULL;
}
