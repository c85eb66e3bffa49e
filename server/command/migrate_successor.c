#include "server/command/migrate_successor.h"

#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { WAIT_MAX_MS = 10 * 1000, POLL_US = 5000 };

struct node_id migrate_successor_find_target(unsigned slot)
{
    const struct cluster_view *view = current_view_hold();
    uint16_t target = view ? view->migrating_to[slot] : CLUSTER_NO_NODE;
    struct node_id id = { "" };
    for (size_t i = 0; target != CLUSTER_NO_NODE && i < view->node_count; i++)
        if (view->nodes[i].primary == target)
            id = view->nodes[target].id;
    current_view_release(view);
    return id;
}

/* False: no other node has become the target within `wait_ms`. The target's failover can interrupt
 * this node's lease, without which no keys are sent, so this also waits for the lease. */
static bool migrate_successor_await(const struct migrate_target *target, int wait_ms,
    const struct node_id *former, unsigned slot, struct cluster_view_node *successor)
{
    int64_t end = clock_monotonic_ms() + (wait_ms < WAIT_MAX_MS ? wait_ms : WAIT_MAX_MS);
    for (;;) {
        const struct cluster_view *view = current_view_hold();
        bool is_mine = view->owner[slot] == view->myself;
        bool is_migrating = view->migrating_to[slot] != CLUSTER_NO_NODE;
        if (is_migrating)
            *successor = view->nodes[view->migrating_to[slot]];
        current_view_release(view);
        bool is_replaced = is_migrating && !node_id_equal(&successor->id, former);
        if (!is_mine || !is_migrating || clock_monotonic_ms() >= end ||
            (is_replaced && !target->is_cancelled(target->cancel_arg)))
            return is_replaced;
        usleep(POLL_US);
    }
}

/* Moves the unconfirmed items to the front, and returns their number. */
static size_t migrate_successor_gather(struct migrate_item *items, size_t count)
{
    size_t gathered = 0;
    for (size_t i = 0; i < count; i++) {
        struct migrate_item item = items[i];
        if (!item.unconfirmed)
            continue;
        items[i] = items[gathered];
        items[gathered++] = item;
    }
    return gathered;
}

void migrate_successor_send(const struct migrate_target *target, const struct node_id *former,
    unsigned slot, struct migrate_item *items, size_t count, char *first_failure)
{
    struct cluster_view_node successor;
    count = migrate_successor_gather(items, count);
    if (count == 0 || !node_id_is_set(former) ||
        !migrate_successor_await(
            target, items[0].accepted ? 0 : target->timeout_ms, former, slot, &successor))
        return;
    for (size_t i = 0; i < count; i++)
        items[i].accepted = false;
    char port[8], failure[MIGRATE_FAILURE_MAX] = "";
    snprintf(
        port, sizeof(port), "%u", cluster_view_port(&successor, config_is(CONFIG_TLS_CLUSTER)));
    struct migrate_target again = *target;
    again.host = successor.address.ip;
    again.port = port;
    again.replace = true; /* only what this MIGRATE has restored */
    migrate_send(&again, items, count, failure);
    if (!first_failure[0])
        memcpy(first_failure, failure, sizeof(failure));
    log_write(LOG_NOTICE,
        "The target of a MIGRATE was replaced, so %zu keys were sent to its successor %s:%s: %s",
        count, again.host, port, failure[0] ? failure : "OK");
}
