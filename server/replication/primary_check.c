/* lost_data.c decides whether the primary lacks data. This file keeps what is known about the
 * primary from one connection to the next, and decides how long the replica waits. */
#include "server/replication/primary_check.h"

#include "server/cluster/bus_thread.h"
#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/persistence/data_set.h"
#include "server/persistence/persistence.h"
#include "server/persistence/rdb_save.h"
#include "server/replication/handshake.h"
#include "server/replication/primary_link_status.h"
#include "server/request/condition.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"

enum {
    TAKE_OVER_MS = 60 * 1000, /* for a primary that has lost its data, at least */
    JUST_NOW_MS = 2000,
    BUS_NEWS_MS = 1000,       /* by then, a restarted primary has announced its slots */
    WATCH_GAP_MS = 30 * 1000, /* between two attempts that find the primary stopped, at most */
};

/* Asks the cluster's state machine at once whether this node should take over now. */
static void primary_check_election(struct cluster *cluster, int64_t now, void *arg)
{
    cluster_tick(cluster, now);
}

/* Long enough for a second election, which begins four node timeouts after the first. */
static int64_t primary_check_take_over_ms(void)
{
    int64_t two_elections = 6 * config_number(CONFIG_CLUSTER_NODE_TIMEOUT);
    return two_elections > TAKE_OVER_MS ? two_elections : TAKE_OVER_MS;
}

/* Whether the replica has waited long enough to take the primary's place. While there is no
 * majority, or a sibling with more data is loading, it could not have been elected. */
static bool primary_check_has_waited(struct primary_link *link, int64_t now)
{
    const struct cluster_view *view = current_view_hold();
    if (condition_all() & CONDITION_CLUSTER_DOWN || view->has_loading_sibling)
        link->doubted_ms = now;
    current_view_release(view);
    return now - link->doubted_ms >= primary_check_take_over_ms();
}

/* When the last bytes of the stream arrived, in Unix ms. */
static int64_t primary_check_received_ms(const struct primary_link *link)
{
    return clock_unix_ms() - (clock_monotonic_ms() - link->stream.received_ms);
}

int64_t primary_check_current_ms(const struct primary_link *link)
{
    int64_t current = data_set_current_ms();
    int64_t received = primary_check_received_ms(link);
    if (link->stream.received_ms && received > current)
        current = received;
    return link->stopped_ms > current ? link->stopped_ms : current;
}

void primary_check_note_closed(struct primary_link *link)
{
    int64_t silence = clock_monotonic_ms() - link->stream.received_ms;
    bool was_alive = silence < WATCH_GAP_MS && silence < primary_socket_timeout_ms();
    link->closed_ms = was_alive ? clock_unix_ms() : 0;
}

void primary_check_note_stopped(struct primary_link *link)
{
    int64_t now = clock_unix_ms();
    if (link->has_followed && now - primary_check_current_ms(link) < WATCH_GAP_MS)
        link->stopped_ms = now;
    link->had_empty_snapshot = false;
}

/* The journal has moved without the stream if this node has loaded files, or was a primary. */
static void primary_check_note_unseen(struct primary_link *link)
{
    struct journal *journal = link->stream.applier.executor->journal;
    int64_t offset = journal_offset(journal);
    if (offset == link->last.offset)
        return;
    link->stream.applier.written_offset = 0;
    bool is_known = offset == data_set_aof_offset();
    link->unseen_offset = is_known ? data_set_aof_last_write() : offset;
    primary_link_set_last_write(
        is_known ? link->unseen_offset : lost_data_guess_last_write(offset));
}

static void primary_check_log_doubt(enum lost_data lost, int64_t left_ms, const struct error *why)
{
    bool stands = lost == LOST_DATA_SOME && !config_is(CONFIG_CLUSTER_REPLICA_NO_FAILOVER);
    const char *advice = "cluster-replica-no-failover keeps it from taking over. To promote it";
    if (stands)
        advice = "If the majority of the primaries cannot vote";
    else if (lost == LOST_DATA_SERVES)
        advice = "It will not take over, because clients may have written to the primary since. It "
                 "will save a copy of its data and then synchronize. To keep its data and discard "
                 "those writes";
    log_write(LOG_WARNING,
        "To keep its data, this replica delays synchronization for %d seconds%s: %s. %s, run "
        "CLUSTER FAILOVER TAKEOVER on this replica, unless another one has a higher replication "
        "offset: see slotctl check",
        (int)(left_ms / 1000), stands ? " and tries to take over" : "", why->text, advice);
}

/* Whether the shard has anything to take over: slots, or keys that MIGRATE has moved here for its
 * first slot. If it has not, this node must not remain a candidate, because it would be elected as
 * soon as the primary begins an import, and without the imported keys. */
static bool primary_check_is_replaceable(const struct primary_link *link)
{
    const struct store *store = link->stream.applier.executor->store;
    const struct cluster_view *view = current_view_hold();
    const struct cluster_view_node *primary = cluster_view_my_primary(view);
    bool has_slots = !primary || primary->slot_count > 0;
    bool imports = view->importing_from[0] != CLUSTER_NO_NODE ||
                   cluster_view_next_change(view->importing_from, 0) < SLOT_COUNT;
    current_view_release(view);
    bool has_keys = false;
    for (unsigned database = 0; database < store_databases(store); database++)
        has_keys |= store_visible_key_count(store, database) > 0;
    return has_slots || (imports && has_keys);
}

static bool primary_check_awaits_successor(void)
{
    const struct cluster_view *view = current_view_hold();
    bool awaits = view->awaits_successor;
    current_view_release(view);
    return awaits;
}

/* The primary lacks data, and `why` says so. is_new: this process was not known to. Returns whether
 * synchronization still has to wait. */
static bool primary_check_hold_back(
    struct primary_link *link, enum lost_data lost, bool is_new, const struct error *why)
{
    int64_t now = clock_monotonic_ms();
    if (link->doubted_ms == 0 || is_new) {
        link->doubted_ms = now;
        link->doubt = LOST_DATA_NONE;
    }
    if (!primary_check_is_replaceable(link)) {
        primary_link_set_lost_data(link->target.generation, false);
        return now - link->doubted_ms < BUS_NEWS_MS ||
               (primary_check_awaits_successor() && !primary_check_has_waited(link, now));
    }
    bool waits = !primary_check_has_waited(link, now);
    if (waits && lost != link->doubt)
        primary_check_log_doubt(lost, link->doubted_ms + primary_check_take_over_ms() - now, why);
    link->doubt = lost;
    primary_link_set_lost_data(link->target.generation, waits && lost == LOST_DATA_SOME);
    if (waits)
        bus_thread_post(primary_check_election, NULL, NULL);
    return waits;
}

/* Whether the offset that the primary announces on the bus shows that it has taken writes. */
static bool primary_check_is_primary_used(void)
{
    const struct cluster_view *view = current_view_hold();
    const struct cluster_view_node *primary = cluster_view_my_primary(view);
    bool is_used = primary && primary->offset > LOST_DATA_CONTROL_BYTES;
    current_view_release(view);
    return is_used;
}

bool primary_check_hold_back_without_info(struct primary_link *link, struct error *error)
{
    bool is_new = !link->had_empty_snapshot;
    bool serves = !is_new &&
                  clock_monotonic_ms() - link->doubted_ms > LOST_DATA_REPLACED_S * 1000 &&
                  primary_check_is_primary_used();
    link->had_empty_snapshot = true;
    error_set(error, "the primary has restarted without the %llu keys of this replica",
        (unsigned long long)data_set_count_keys());
    return primary_check_hold_back(link, serves ? LOST_DATA_SERVES : LOST_DATA_SOME, is_new, error);
}

enum identity { IDENTITY_PRIMARY, IDENTITY_STRANGER, IDENTITY_UNKNOWN };

/* A stranger has another ID than the primary, so its data need not belong to this shard. */
static bool primary_check_data(struct primary_link *link, const struct lost_data_question *question,
    enum identity identity, struct error *error)
{
    link->reload_sequence = persistence_reload_sequence();
    if (link->reload_sequence % 2 != 0)
        return error_set(error, "this replica is reloading its data");
    enum lost_data lost;
    char before[sizeof(link->processes.lacking)];
    memcpy(before, link->processes.lacking, sizeof(before));
    if (!lost_data_check(&link->socket, question, &link->processes, &lost, error))
        return false;
    primary_link_set_info(link->target.generation, !link->processes.asked[0],
        identity == IDENTITY_STRANGER || link->processes.is_replica ? 0
                                                                    : link->processes.new_changes);
    link->must_save = lost != LOST_DATA_NONE;
    /* Only the node that has replaced it can show whether this replica should take over. */
    if (link->must_save && link->processes.is_replica && config_is(CONFIG_CLUSTER_ENABLED))
        return error_set(error, "that node has become a replica, so this replica keeps its data "
                                "until it knows the new primary");
    if (link->had_empty_snapshot && !link->processes.asked[0])
        return !primary_check_hold_back_without_info(link, error);
    if (lost == LOST_DATA_NONE || lost == LOST_DATA_LATE || !config_is(CONFIG_CLUSTER_ENABLED)) {
        primary_link_set_lost_data(link->target.generation, false);
        return true;
    }
    return !primary_check_hold_back(
        link, lost, strcmp(before, link->processes.lacking) != 0, error);
}

/* In a cluster, another node may have taken the primary's address. A refusal of CLUSTER MYID counts
 * as the right ID. Any other result sets the error. */
static enum identity primary_check_identity(struct primary_link *link, struct error *error)
{
    static const char request[] = "*2\r\n$7\r\nCLUSTER\r\n$4\r\nMYID\r\n";
    const struct node_id *expected = &link->target.node;
    char line[PRIMARY_LINE_MAX];
    if (!node_id_is_set(expected))
        return IDENTITY_PRIMARY;
    if (!primary_socket_send(&link->socket, bytes_of(request), error) ||
        !primary_socket_read_line(&link->socket, line, error))
        return IDENTITY_UNKNOWN;
    if (handshake_is_temporary_error(line)) {
        error_set(error, "the primary replied to CLUSTER MYID with %s", line);
        return IDENTITY_UNKNOWN;
    }
    if (line[0] != '$' && !strstr(line, "cluster support disabled"))
        return IDENTITY_PRIMARY;
    if (line[0] == '$' && !primary_socket_read_line(&link->socket, line, error))
        return IDENTITY_UNKNOWN;
    if (strcmp(line, expected->text) == 0)
        return IDENTITY_PRIMARY;
    error_set(error,
        "the server at this address is not node %s, so this replica keeps its data. If the "
        "primary is gone, run slotctl check to see how to recover the shard",
        expected->text);
    return IDENTITY_STRANGER;
}

/* Whether the primary may still be running, according to its links on the cluster bus. If it has
 * crashed, the outbound link breaks with the next PING at the latest. An inbound link can outlast
 * its host, so it counts only if it is new, or while the outbound one is being reopened. */
static bool primary_check_is_on_bus(const struct primary_link *link)
{
    int64_t received = primary_check_received_ms(link);
    const struct cluster_view *view = current_view_hold();
    bool is_on_bus = false;
    for (size_t i = 0; i < view->link_count; i++) {
        const struct cluster_view_link *bus = &view->links[i];
        const struct cluster_view_node *node = &view->nodes[bus->node];
        bool is_overdue = node->ping_sent != 0 && clock_unix_ms() - node->ping_sent > BUS_NEWS_MS;
        if (node_id_equal(&node->id, &link->target.node))
            is_on_bus |= !bus->inbound || bus->created > received ||
                         (!is_overdue && !(node->flags & NODE_NO_ADDRESS));
    }
    current_view_release(view);
    return is_on_bus;
}

bool primary_check_seems_running(const struct primary_link *link)
{
    const struct cluster_view *view = current_view_hold();
    if (!view)
        return false;
    const struct cluster_view_node *primary = cluster_view_my_primary(view);
    bool is_only_suspected_here = primary && (primary->flags & NODE_PFAIL) &&
                                  !primary->has_crashed && primary->failure_reports == 0 &&
                                  view->ok;
    current_view_release(view);
    return is_only_suspected_here || primary_check_is_on_bus(link);
}

/* A node with another ID may be the primary after the loss of its disk. But the primary may also be
 * running elsewhere, or return with its files. So only a replica that was in sync until recently
 * tries to take over, whatever cluster-replica-validity-factor says. */
bool primary_check_may_sync(
    struct primary_link *link, const struct lost_data_question *question, struct error *error)
{
    enum identity identity = primary_check_identity(link, error);
    if (identity != IDENTITY_STRANGER)
        return identity == IDENTITY_PRIMARY && primary_check_data(link, question, identity, error);
    if (primary_check_is_on_bus(link))
        primary_link_set_lost_data(link->target.generation, false);
    else if (link->has_followed &&
             (link->doubted_ms != 0 || clock_unix_ms() - question->current_ms < WATCH_GAP_MS))
        primary_check_data(link, question, identity, error);
    return false;
}

/* A sibling may still be listed under the former primary of the shard. */
static int64_t primary_check_find_sibling_offset(const struct node_id *primary, int64_t below)
{
    const struct cluster_view *view = current_view_hold();
    uint64_t highest = 0;
    for (size_t i = 0; view && i < view->node_count; i++) {
        const struct cluster_view_node *node = &view->nodes[i],
                                       *myself = &view->nodes[view->myself];
        bool is_sibling =
            node != myself && !node_id_equal(&node->id, primary) &&
            (node->primary == myself->primary || node_id_equal(&node->shard_id, &myself->shard_id));
        if (!is_sibling || node->flags & NODE_FAIL)
            continue;
        if (node->offset == 0 && !(node->flags & NODE_PRIMARY))
            highest = INT64_MAX;
        bool loses = node->offset < (uint64_t)below ||
                     (node->offset > (uint64_t)below && node->flags & NODE_NO_FAILOVER);
        if (loses && node->offset > highest)
            highest = node->offset;
    }
    current_view_release(view);
    return (int64_t)highest;
}

struct lost_data_question primary_check_make_question(struct primary_link *link,
    const struct stream_position *have, struct journal_history *history,
    struct data_set_stream *loaded)
{
    struct journal *journal = link->stream.applier.executor->journal;
    primary_check_note_unseen(link);
    *history = journal_history(journal);
    *loaded = data_set_aof_stream();
    /* The offset doesn't advance while the append-only file is off and there are no replicas. */
    bool is_as_loaded = journal_offset(journal) == data_set_aof_offset() &&
                        rdb_save_figures().changes_since_load == 0;
    return (struct lost_data_question){ .have = have,
        .history = history,
        .loaded_id = is_as_loaded ? loaded->id : "",
        .written_offset = link->stream.applier.written_offset,
        .unseen_offset = link->unseen_offset,
        .current_ms = primary_check_current_ms(link),
        .closed_ms = link->closed_ms,
        .was_loading = link->loading_ms && clock_monotonic_ms() - link->loading_ms < JUST_NOW_MS,
        .has_diverged = journal_has_diverged(journal),
        .sibling_offset =
            primary_check_find_sibling_offset(&link->target.node, journal_offset(journal)),
        .is_elected = link->target.data == PRIMARY_DATA_ELECTED && !link->has_followed };
}

struct full_sync_guard primary_check_make_guard(const struct primary_link *link,
    const struct lost_data_question *question, const struct stream_position *answer)
{
    struct full_sync_guard guard = { .must_save = link->must_save,
        .reload_sequence = link->reload_sequence };
    if (!link->processes.asked[0] && strcmp(question->have->id, answer->id) == 0 &&
        question->have->offset <= answer->offset)
        guard.must_save = false; /* INFO was refused, but the primary has the same stream */
    if (config_is(CONFIG_CLUSTER_ENABLED) && !link->processes.asked[0] && !link->had_empty_snapshot)
        guard.refuses_empty = lost_data_may_have_started_empty(question, answer);
    return guard;
}
