/* A node joins the cluster bus only after it has loaded its files, which can take minutes. When a
 * whole shard restarts, the node with the least data is therefore the first to be ready. To keep
 * that node from serving the slots, a loading node reports its replication offset and key count to the
 * members of its shard in nodes.conf. Those with less data wait for it (health.c, election.c).
 *
 * A notice must not count as a sign of life, or a loading primary would not be replaced. So it has
 * a connection of its own, and its header names no member. Other servers ignore such messages. */
#include "server/cluster/loading_notice.h"

#include "common/memory.h"
#include "server/cluster/bus.h"
#include "server/cluster/bus_resolver.h"
#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/sys/clock.h"
#include <stdlib.h>

enum {
    INTERVAL_MS = 200,
    RECONNECT_MS = 2000, /* nothing is answered, so a dead connection would go unnoticed */
};

struct recipient {
    struct address address;
    int64_t reconnect_ms; /* monotonic time at which its link is replaced */
};

/* Used only by the thread of the event loop. */
static struct {
    struct loading_progress (*progress)(void);
    struct bus *bus; /* NULL: no notices are sent */
    struct event *timer;
    struct node_id id;
    bool is_replica;
    struct recipient *recipients; /* owned; an index is also the ID of the link */
    size_t count;
} notice;

static void loading_notice_on_connected(void *arg, uint64_t link)
{
}

static void loading_notice_on_message(void *arg, uint64_t link, const void *data, size_t len)
{
}

static void loading_notice_on_lost(void *arg, uint64_t link)
{
    notice.recipients[link].reconnect_ms = 0;
}

static void loading_notice_send(struct loading_progress progress)
{
    struct message_loading loading = { notice.id, (uint64_t)progress.offset,
        (uint64_t)progress.bytes, progress.keys, notice.is_replica };
    int64_t now = clock_monotonic_ms();
    struct buffer message = {};
    message_encode_loading(&loading, &message);
    for (size_t i = 0; i < notice.count; i++) {
        struct recipient *recipient = &notice.recipients[i];
        struct address address = recipient->address;
        if (now >= recipient->reconnect_ms &&
            (address_is_ip(address.ip) ||
                bus_resolver_find(recipient->address.ip, NULL, address.ip))) {
            recipient->reconnect_ms = now + RECONNECT_MS;
            bus_close(notice.bus, i);
            bus_connect(notice.bus, i, &address);
        }
        bus_send(notice.bus, i, buffer_bytes(&message));
    }
    bus_flush(notice.bus);
    buffer_free(&message);
}

static void loading_notice_on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct loading_progress progress = notice.progress();
    if (progress.is_done)
        loading_notice_stop();
    else if (!notice.is_replica || !config_is(CONFIG_CLUSTER_REPLICA_NO_FAILOVER))
        loading_notice_send(progress);
}

static size_t loading_notice_primary_of(const struct cluster_view *view, size_t node)
{
    return view->nodes[node].primary != CLUSTER_NO_NODE ? view->nodes[node].primary : node;
}

/* A node that has missed a failover is recognized by its shard ID. */
static void loading_notice_read_shard(void)
{
    const struct cluster_view *view = current_view_hold();
    size_t primary = loading_notice_primary_of(view, view->myself);
    notice.id = view->nodes[view->myself].id;
    notice.is_replica = primary != view->myself;
    notice.recipients = memory_alloc_zeroed(view->node_count, sizeof *notice.recipients);
    for (size_t i = 0; i < view->node_count; i++)
        if (i != view->myself &&
            (loading_notice_primary_of(view, i) == primary ||
                node_id_equal(&view->nodes[i].shard_id, &view->nodes[view->myself].shard_id)))
            notice.recipients[notice.count++].address = view->nodes[i].address;
    current_view_release(view);
}

void loading_notice_start(struct event_base *base, struct loading_progress (*progress)(void))
{
    static const struct bus_handler handler = {
        .connected = loading_notice_on_connected,
        .refused = loading_notice_on_lost,
        .closed = loading_notice_on_lost,
        .broken = loading_notice_on_lost,
        .message = loading_notice_on_message,
    };
    if (!config_is(CONFIG_CLUSTER_ENABLED))
        return;
    loading_notice_read_shard();
    notice.progress = progress;
    notice.bus = bus_create(base, &handler);
    bus_set_tls(notice.bus, config_is(CONFIG_TLS_CLUSTER), false);
    notice.timer = event_new(base, -1, EV_PERSIST, loading_notice_on_timer, NULL);
    event_add(notice.timer, &(struct timeval){ 0, INTERVAL_MS * 1000 });
}

void loading_notice_stop(void)
{
    if (notice.bus == NULL)
        return;
    event_free(notice.timer);
    bus_destroy(notice.bus);
    free(notice.recipients);
    notice.bus = NULL;
}
