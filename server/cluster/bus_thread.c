/* The bus thread. Everything that happens to the cluster (a message, a broken link, a tick, a
 * command) is an input: one call of the state machine (cluster.h). The inputs that come together in
 * one iteration of the event loop are a round. At its end the effects are carried out in their
 * order, so that a round costs one save of nodes.conf, one view and one PONG to all; then the
 * commands of the round are answered. An input with an urgent effect ends the round at once.
 *
 * When the state machine has a new revision, a new view is published, and the field `serving` of
 * the slots is brought up to date: before the view for slots that this node has gained, after the
 * view for those that it has lost. So a client is at worst redirected to the right node a moment
 * too early. While the cluster is down, both come before clients are served again: a primary that
 * comes back and has been replaced must not take a write for the slots that it has lost. */
#include "server/cluster/bus_thread.h"

#include "common/memory.h"
#include "server/cluster/bus.h"
#include "server/cluster/bus_resolver.h"
#include "server/cluster/cluster_settings.h"
#include "server/cluster/current_view.h"
#include "server/cluster/nodes_conf.h"
#include "server/cluster/publish_queue.h"
#include "server/cluster/saved_state.h"
#include "server/cluster/slot_serving.h"
#include "server/config/config.h"
#include "server/store/turn.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/mailbox.h"
#include "server/sys/thread.h"
#include <pthread.h>
#include <stdlib.h>
#include <sys/random.h>

enum {
    CHORES_MS = 950, /* a little less than a second, as ticks may come a little early */
    BACKLOG = 511,
    CLOCK_STEP_MS = 1000, /* a wall clock that differs more from the bus clock has been set */
};

/* Used by the bus thread, and before it runs by the main thread. */
static struct {
    struct store *store;
    const struct cluster_hooks *hooks;
    struct cluster *cluster; /* NULL without cluster-enabled */
    struct nodes_conf *conf;
    struct event_base *base;
    struct mailbox *mailbox;
    struct bus *bus;
    const struct cluster_view *view; /* the newest, which only this thread replaces; or NULL */
    int64_t unix_start, boot_start;
    struct event *tick;
    int tick_interval;   /* ms */
    int64_t chores_time; /* when a tick last ran the once-per-second work */
    pthread_t thread;
    bool reported_ok;          /* the cluster state last reported to the hooks */
    bool slots_outdated;       /* a slot's field could not be set: the next view tries again */
    struct slot_set undeleted; /* slots that were busy when their keys were to be deleted */
    bool follows;              /* the hooks were last told to follow a primary, not to lead */
    bool must_follow;          /* but could not do it yet: the primary at this address */
    struct address primary;
    struct node_id primary_id;
    enum primary_data primary_data;
    uint64_t primary_link; /* the last inbound link of a primary that the hooks were told of */
    bool has_stranger;     /* they were told that another node has the primary's address */
    bool must_empty;       /* not all keys are deleted yet; no slot is served until then */
    int64_t pause_until;   /* writes are to be paused, but could not be yet; 0: no */
    bool is_silent;        /* clients are not served: see bus_thread_watch_workers */
    bool has_saved;        /* nodes.conf was written at least once */
    bool has_unsaved_promotion;
    bool running, stopping;
    bool ending_round;               /* inputs that arrive now belong to the round that is ending */
    struct task *tasks, **last_task; /* have run in this round and are not answered yet */
    struct task *later, **last_later; /* run in this order at the next tick, or by `retry` */
    struct event *retry; /* soon after a message, which may be the answer that they wait for */
    atomic_size_t link_memory;    /* bytes; read by any thread */
    atomic_bool has_unsaved_conf; /* read by any thread */
} bus_thread;

/* Unix time that never goes backwards, and keeps advancing while the machine is suspended. */
static int64_t bus_thread_now(void)
{
    return bus_thread.unix_start + (clock_boot_ms() - bus_thread.boot_start);
}

/* ---- The view ---- */

static void bus_thread_set_slots(const struct cluster_view *view, bool gained)
{
    struct slot_set left = {};
    if (!slot_serving_set(view, gained, &left))
        bus_thread.slots_outdated = true;
    if (!slot_set_is_empty(&left))
        bus_thread.hooks->slots_left(&left);
}

/* Has to come before slots become this node's: it would refuse writes to them as a replica. False:
 * it can't be done yet.
 *
 * After CLUSTER RESET, the keys are deleted here, once the node is a primary. A replica would
 * go on applying the replication stream, and would not write the deletions to the AOF. */
static bool bus_thread_lead(void)
{
    bus_thread.must_follow = false;
    if (bus_thread.follows)
        bus_thread.follows = !bus_thread.hooks->lead();
    if (bus_thread.must_empty && !bus_thread.follows && !bus_thread.hooks->is_replica()) {
        struct slot_set all = {}, busy = {};
        slot_set_add_range(&all, 0, SLOT_COUNT - 1);
        bus_thread.hooks->delete_keys(&all, &busy);
        bus_thread.must_empty = !slot_set_is_empty(&busy);
    }
    return !bus_thread.follows && !bus_thread.must_empty;
}

/* Whether a script delays following a primary of another shard. */
static bool bus_thread_is_changing_shard(void)
{
    return bus_thread.must_follow && bus_thread.primary_data == PRIMARY_DATA_OTHER;
}

static int64_t bus_thread_to_boot_ms(int64_t time)
{
    return time - bus_thread.unix_start + bus_thread.boot_start;
}

static void bus_thread_try_to_follow(void)
{
    bus_thread.must_follow = !bus_thread.hooks->follow(
        &bus_thread.primary_id, &bus_thread.primary, bus_thread.primary_data);
}

static void bus_thread_try_to_pause(void)
{
    if (!bus_thread.hooks->pause(bus_thread.pause_until))
        return;
    bus_thread.pause_until = 0;
    cluster_writes_paused(bus_thread.cluster, true, bus_thread_now());
}

static void bus_thread_report_lease(void)
{
    int64_t end = cluster_lease_end(bus_thread.cluster);
    bus_thread.hooks->lease(
        end != INT64_MAX ? bus_thread_to_boot_ms(end) : end, !cluster_is_ok(bus_thread.cluster));
}

/* Has to come before a view that says "ok": a client that has read that must be served. */
static void bus_thread_report_state(void)
{
    bool ok = cluster_is_ok(bus_thread.cluster);
    if (ok && !bus_thread.reported_ok)
        bus_thread_report_lease(); /* no write may come in between */
    if (ok != bus_thread.reported_ok)
        bus_thread.hooks->state(ok, cluster_is_primary(bus_thread.cluster));
    bus_thread.reported_ok = ok;
}

static bool bus_thread_is_deposed(void)
{
    const struct cluster_view *last = bus_thread.view;
    return last && last->nodes[last->myself].flags & NODE_PRIMARY &&
           !cluster_is_primary(bus_thread.cluster);
}

static void bus_thread_report_primary_link(const struct cluster_view *view)
{
    uint16_t primary = view->nodes[view->myself].primary;
    bool has_stranger = primary != CLUSTER_NO_NODE && view->nodes[primary].flags & NODE_NO_ADDRESS;
    if (has_stranger && !bus_thread.has_stranger)
        bus_thread.hooks->primary_connected(0, false);
    bus_thread.has_stranger = has_stranger;
    for (size_t i = 0; primary != CLUSTER_NO_NODE && i < view->link_count; i++) {
        const struct cluster_view_link *link = &view->links[i];
        if (link->node != primary || !link->inbound || link->link == bus_thread.primary_link)
            continue;
        bus_thread.primary_link = link->link;
        bus_thread.hooks->primary_connected(view->nodes[primary].offset, link->is_restarted_peer);
    }
}

static void bus_thread_publish_view(void)
{
    if (cluster_is_ok(bus_thread.cluster) && cluster_lease_end(bus_thread.cluster) != INT64_MAX)
        bus_thread_report_lease(); /* before the first write to newly acquired slots */
    bool has_role = !cluster_is_primary(bus_thread.cluster) || bus_thread_lead();
    struct cluster_view *view = cluster_view_create(bus_thread.cluster, bus_thread.view);
    int64_t step = clock_unix_ms() - bus_thread_now();
    if (llabs(step) > CLOCK_STEP_MS)
        cluster_view_shift_times(view, step);
    bool changed = !bus_thread.view || bus_thread.slots_outdated ||
                   !slot_serving_is_same(bus_thread.view, view);
    bool were_outdated = bus_thread.slots_outdated;
    bus_thread.slots_outdated = false;
    publish_queue_set_others(view->node_count > 1);
    bool was_down = !bus_thread.reported_ok;
    if (changed && has_role)
        bus_thread_set_slots(view, true);
    bus_thread.slots_outdated = bus_thread.slots_outdated || !has_role;
    if (changed && was_down)
        bus_thread_set_slots(view, false);
    if (cluster_is_primary(bus_thread.cluster)) /* a replaced primary keeps refusing writes */
        bus_thread.hooks->awaits_replica(cluster_awaits_replica(bus_thread.cluster));
    bus_thread_report_state();
    /* Has to come before the view: no script may begin in a slot whose field is outdated, and no
     * client may get what a script of a replaced primary has written. */
    bool are_outdated = bus_thread.slots_outdated || bus_thread_is_deposed();
    if (are_outdated && !were_outdated)
        bus_thread.hooks->slots_outdated(true);
    current_view_publish(view);
    bus_thread.view = view;
    if (changed && !was_down)
        bus_thread_set_slots(view, false);
    if (were_outdated || are_outdated || bus_thread.slots_outdated)
        bus_thread.hooks->slots_outdated(bus_thread.slots_outdated);
    bus_thread_report_primary_link(view);
}

static void bus_thread_publish_view_if_changed(void)
{
    if (!bus_thread.view || cluster_revision(bus_thread.cluster) != bus_thread.view->revision)
        bus_thread_publish_view();
}

/* ---- Effects ---- */

static bool bus_thread_write_conf(bool sync, struct error *error)
{
    struct buffer text = {};
    saved_state_write(bus_thread.cluster, &text);
    bool is_retry = bus_thread_has_unsaved_conf();
    bool ok = nodes_conf_save(bus_thread.conf, buffer_bytes(&text), sync || is_retry, error);
    buffer_free(&text);
    if (ok && is_retry) {
        log_write(LOG_WARNING, "The cluster configuration file has been saved");
        atomic_store(&bus_thread.has_unsaved_conf, false);
        bus_thread.has_unsaved_promotion = false;
    }
    bus_thread.has_saved |= ok;
    return ok;
}

/* The test comes first, because a failed write can leave the file in need of a sync. */
bool bus_thread_save_conf(struct error *error)
{
    return (nodes_conf_is_writable(bus_thread.conf, error) && bus_thread_write_conf(true, error)) ||
           error_prefix(error, "error saving the cluster node config");
}

bool bus_thread_has_unsaved_conf(void)
{
    return atomic_load(&bus_thread.has_unsaved_conf);
}

/* A node can't know that another copy of its keys will survive, so by default it exits only if this
 * is its first save. */
static void bus_thread_handle_unsaved(const struct error *error)
{
    if (bus_thread_has_unsaved_conf())
        return;
    log_write(LOG_WARNING, "%s", error->text);
    if (!bus_thread.has_saved ||
        config_number(CONFIG_CLUSTER_CONFIG_SAVE_BEHAVIOR) == CONFIG_SAVE_SYNC) {
        log_write(LOG_WARNING, "Exiting. Make sure that the cluster-config-file can be written, "
                               "then start the node again");
        _Exit(EXIT_FAILURE);
    }
    atomic_store(&bus_thread.has_unsaved_conf, true);
    log_write(LOG_WARNING, "Retrying once per second. If this node is restarted before the file is "
                           "saved, it will load an outdated cluster configuration");
}

/* Syncs the last save, or repeats it if it has failed. */
static bool bus_thread_flush_conf(struct error *error)
{
    return bus_thread_has_unsaved_conf() ? bus_thread_write_conf(true, error)
                                         : nodes_conf_sync(bus_thread.conf, error);
}

static void bus_thread_save(const struct cluster_effect *effect)
{
    struct error error;
    if (!bus_thread_write_conf(effect->sync, &error))
        bus_thread_handle_unsaved(&error);
}

static void bus_thread_connect(const struct cluster_effect *effect)
{
    bus_connect(bus_thread.bus, effect->link, &effect->address);
}

static void bus_thread_close_link(const struct cluster_effect *effect)
{
    bus_close(bus_thread.bus, effect->link);
}

static void bus_thread_send(const struct cluster_effect *effect)
{
    bus_send(bus_thread.bus, effect->link, effect->bytes);
}

static void bus_thread_slots_changed(const struct cluster_effect *effect)
{
    bus_thread_publish_view_if_changed();
}

static void bus_thread_delete_keys(const struct cluster_effect *effect)
{
    bus_thread_publish_view_if_changed();
    bus_thread.hooks->delete_keys(effect->slots, &bus_thread.undeleted);
}

/* Retries deletions that a long script blocked. Leaves the keys of a slot that this node serves
 * again. On a replica the stream of its primary decides. */
static void bus_thread_delete_rest(void)
{
    struct slot_set slots = {};
    for (unsigned slot = 0; slot < SLOT_COUNT && !bus_thread.follows; slot++)
        if (slot_set_has(&bus_thread.undeleted, slot) &&
            !slot_serving_is_outdated(slot, SLOT_FOREIGN))
            slot_set_add(&slots, slot);
    bus_thread.undeleted = (struct slot_set){};
    bus_thread.hooks->delete_keys(&slots, &bus_thread.undeleted);
}

static void bus_thread_empty_data(const struct cluster_effect *effect)
{
    bus_thread_publish_view_if_changed();
    bus_thread.must_empty = true;
    bus_thread_publish_view(); /* see bus_thread_lead; tried again at each tick until it succeeds */
}

bool bus_thread_is_emptying(void)
{
    return bus_thread.must_empty;
}

static void bus_thread_follow(const struct cluster_effect *effect)
{
    bus_thread_publish_view_if_changed();
    bus_thread.must_empty = false; /* the new primary's data replaces the keys */
    bus_thread.follows = true;
    bus_thread.primary = effect->address;
    bus_thread.primary_id = effect->node;
    if (!bus_thread_is_changing_shard()) /* otherwise the keys are still the former shard's */
        bus_thread.primary_data = effect->data;
    bus_thread_try_to_follow();
}

static void bus_thread_lead_and_publish(const struct cluster_effect *effect)
{
    bus_thread.has_unsaved_promotion = bus_thread_has_unsaved_conf();
    bus_thread_lead();
    bus_thread_publish_view_if_changed();
}

static void bus_thread_pause(const struct cluster_effect *effect)
{
    bus_thread.pause_until = bus_thread_to_boot_ms(effect->until);
    bus_thread_try_to_pause();
}

static void bus_thread_unpause(const struct cluster_effect *effect)
{
    bus_thread_publish_view_if_changed(); /* clients that waited need the new owner */
    bus_thread.pause_until = 0;
    bus_thread.hooks->unpause();
}

static void bus_thread_state_changed(const struct cluster_effect *effect)
{
    bus_thread_publish_view_if_changed();
}

static void bus_thread_deliver_published(const struct cluster_effect *effect)
{
    bus_thread.hooks->publish(effect->sharded, effect->channel, effect->message);
}

static void bus_thread_log(const struct cluster_effect *effect)
{
    log_write(effect->level, "%s", effect->text);
}

static void (*const effect_table[])(const struct cluster_effect *effect) = {
    [CLUSTER_EFFECT_CONNECT] = bus_thread_connect,
    [CLUSTER_EFFECT_CLOSE] = bus_thread_close_link,
    [CLUSTER_EFFECT_SEND] = bus_thread_send,
    [CLUSTER_EFFECT_SAVE] = bus_thread_save,
    [CLUSTER_EFFECT_SLOTS] = bus_thread_slots_changed,
    [CLUSTER_EFFECT_DELETE_KEYS] = bus_thread_delete_keys,
    [CLUSTER_EFFECT_EMPTY_DATA] = bus_thread_empty_data,
    [CLUSTER_EFFECT_FOLLOW] = bus_thread_follow,
    [CLUSTER_EFFECT_LEAD] = bus_thread_lead_and_publish,
    [CLUSTER_EFFECT_PAUSE] = bus_thread_pause,
    [CLUSTER_EFFECT_UNPAUSE] = bus_thread_unpause,
    [CLUSTER_EFFECT_STATE] = bus_thread_state_changed,
    [CLUSTER_EFFECT_PUBLISH] = bus_thread_deliver_published,
    [CLUSTER_EFFECT_LOG] = bus_thread_log,
};

/* Returns whether there were any. */
static bool bus_thread_take_effects(void)
{
    struct cluster_effect effect;
    bool any = false;
    while (cluster_next_effect(bus_thread.cluster, &effect)) {
        effect_table[effect.kind](&effect);
        any = true;
    }
    return any;
}

/* Whether the hooks have taken on the role that the newest view shows. */
static bool bus_thread_has_role(void)
{
    const struct cluster_view_node *primary = cluster_view_my_primary(bus_thread.view);
    if (cluster_is_primary(bus_thread.cluster))
        return !bus_thread.follows && !bus_thread.must_empty;
    return bus_thread.follows && !bus_thread.must_follow && primary != NULL &&
           node_id_equal(&bus_thread.primary_id, &primary->id);
}

static void bus_thread_carry_out_effects(void)
{
    bool any;
    do { /* writing may find a link broken, which is an input with new effects */
        any = bus_thread_take_effects();
        bus_flush(bus_thread.bus);
    } while (any);
    bus_thread_publish_view_if_changed();
    if (bus_thread_has_role())
        current_view_put_shard_into_effect();
    bus_thread_report_lease();
}

/* ---- Rounds ---- */

/* Only a tick makes the interval longer: otherwise the next one could be postponed indefinitely. */
static void bus_thread_set_tick(bool may_be_longer)
{
    if (!may_be_longer && bus_thread.tick_interval == CLUSTER_TICK)
        return;
    bool waits = bus_thread.slots_outdated || bus_thread.must_follow || bus_thread.pause_until ||
                 bus_thread.later || !slot_set_is_empty(&bus_thread.undeleted);
    int interval = waits ? CLUSTER_TICK : cluster_tick_interval(bus_thread.cluster);
    if (interval == bus_thread.tick_interval ||
        (interval > bus_thread.tick_interval && !may_be_longer))
        return;
    bus_thread.tick_interval = interval;
    event_add(bus_thread.tick, &(struct timeval){ interval / 1000, interval % 1000 * 1000 });
}

/* A function that another thread wants to have run here: see bus_thread_post(). */
struct task {
    struct task *next; /* in the list bus_thread.tasks */
    void (*fn)(struct cluster *cluster, int64_t now, void *arg);
    void (*done)(void *arg);
    void *arg;
};

static void bus_thread_finish_tasks(void)
{
    struct task *task = bus_thread.tasks;
    bus_thread.tasks = NULL;
    bus_thread.last_task = &bus_thread.tasks;
    while (task) {
        struct task *next = task->next;
        if (task->done)
            task->done(task->arg);
        free(task);
        task = next;
    }
}

static void bus_thread_end_round(void)
{
    bus_thread.ending_round = true;
    bus_thread_carry_out_effects();
    bus_thread.ending_round = false;
    bus_thread_finish_tasks();
    bus_thread_set_tick(false);
}

/* To be called after each input. */
static void bus_thread_end_input(void)
{
    if (!bus_thread.ending_round && cluster_is_urgent(bus_thread.cluster))
        bus_thread_end_round();
}

/* ---- Events of the bus ---- */

static uint64_t bus_thread_on_accepted(void *arg, const char *peer_ip, const char *local_ip)
{
    uint64_t link = cluster_link_accepted(bus_thread.cluster, peer_ip, local_ip, bus_thread_now());
    bus_thread_end_input();
    return link;
}

static void bus_thread_on_connected(void *arg, uint64_t link)
{
    cluster_link_connected(bus_thread.cluster, link, bus_thread_now());
    bus_thread_end_input();
}

static void bus_thread_on_refused(void *arg, uint64_t link)
{
    cluster_link_refused(bus_thread.cluster, link, bus_thread_now());
    bus_thread_end_input();
}

static void bus_thread_on_closed(void *arg, uint64_t link)
{
    cluster_link_closed(bus_thread.cluster, link, bus_thread_now());
    bus_thread_end_input();
}

static void bus_thread_on_broken(void *arg, uint64_t link)
{
    cluster_link_broken(bus_thread.cluster, link, bus_thread_now());
    bus_thread_end_input();
}

static void bus_thread_on_message(void *arg, uint64_t link, const void *data, size_t len)
{
    if (bus_thread.is_silent)
        return;
    cluster_receive(bus_thread.cluster, link, data, len, bus_thread_now());
    bus_thread_end_input();
    if (bus_thread.later && !evtimer_pending(bus_thread.retry, NULL))
        evtimer_add(bus_thread.retry, &(struct timeval){ .tv_usec = 1000 });
}

static void bus_thread_run_task(void *arg)
{
    struct task *task = arg;
    task->fn(bus_thread.cluster, bus_thread_now(), task->arg);
    *bus_thread.last_task = task;
    bus_thread.last_task = &task->next;
    bus_thread_end_input();
}

static void bus_thread_run_later_tasks(void)
{
    struct task *later = bus_thread.later;
    bus_thread.later = NULL;
    bus_thread.last_later = &bus_thread.later;
    while (later) {
        struct task *task = later;
        later = task->next;
        task->next = NULL;
        bus_thread_run_task(task);
    }
}

static void bus_thread_on_retry(evutil_socket_t fd, short what, void *arg)
{
    bus_thread_end_round();
    bus_thread_run_later_tasks();
}

/* Retries the work that had to wait for a long script. */
static void bus_thread_try_again(void)
{
    if (bus_thread.must_follow)
        bus_thread_try_to_follow();
    if (bus_thread.pause_until)
        bus_thread_try_to_pause();
    if (bus_thread.slots_outdated)
        bus_thread_publish_view();
    if (!slot_set_is_empty(&bus_thread.undeleted))
        bus_thread_delete_rest();
    bus_thread_run_later_tasks();
}

/* A worker that has been in one turn for the node timeout serves no clients. Other nodes can't
 * detect that, as the bus has a thread of its own. So this node neither answers nor sends anything
 * until the turn has ended, and a replica takes over. (Scripts yield every millisecond.) */
static void bus_thread_watch_workers(void)
{
    int64_t longest = turn_longest(clock_monotonic_ms());
    bool was_silent = bus_thread.is_silent;
    bus_thread.is_silent = longest > config_number(CONFIG_CLUSTER_NODE_TIMEOUT);
    if (bus_thread.is_silent && !was_silent)
        log_write(LOG_WARNING,
            "A command has blocked other clients for %lld ms, which is longer than "
            "cluster-node-timeout. This node will stop responding on the cluster bus, so that a "
            "replica can take over",
            (long long)longest);
    else if (was_silent && !bus_thread.is_silent)
        log_write(LOG_WARNING,
            "Clients are no longer blocked. This node is responding on the cluster bus again");
}

static void bus_thread_on_tick(evutil_socket_t fd, short what, void *arg)
{
    bus_thread_watch_workers();
    if (bus_thread.is_silent)
        return;
    cluster_tick(bus_thread.cluster, bus_thread_now());
    bus_thread_end_round();
    bus_thread_try_again();
    bus_thread_set_tick(true);
    if (bus_thread_now() - bus_thread.chores_time < CHORES_MS)
        return;
    bus_thread.chores_time = bus_thread_now();
    bus_thread_publish_view(); /* even if nothing has changed: for the times of pings and pongs */
    struct error error;
    if (!bus_thread_flush_conf(&error))
        bus_thread_handle_unsaved(&error);
    atomic_store(&bus_thread.link_memory, bus_memory(bus_thread.bus));
}

static struct task *bus_thread_create_task(
    void (*fn)(struct cluster *cluster, int64_t now, void *arg), void (*done)(void *arg), void *arg)
{
    struct task *task = memory_alloc(sizeof(*task));
    *task = (struct task){ NULL, fn, done, arg };
    return task;
}

void bus_thread_post(
    void (*fn)(struct cluster *cluster, int64_t now, void *arg), void (*done)(void *arg), void *arg)
{
    mailbox_post(bus_thread.mailbox, bus_thread_run_task, bus_thread_create_task(fn, done, arg));
}

void bus_thread_post_later(
    void (*fn)(struct cluster *cluster, int64_t now, void *arg), void (*done)(void *arg), void *arg)
{
    struct task *task = bus_thread_create_task(fn, done, arg);
    *bus_thread.last_later = task;
    bus_thread.last_later = &task->next;
}

static void bus_thread_message_published(void)
{
    bus_thread_take_effects();
}

static void bus_thread_publish_queued(struct cluster *cluster, int64_t now, void *arg)
{
    publish_queue_send(cluster, now, bus_thread_message_published);
}

void bus_thread_publish(bool sharded, struct bytes channel, struct bytes message)
{
    if (publish_queue_add(sharded, channel, message))
        bus_thread_post(bus_thread_publish_queued, NULL, NULL);
}

/* ---- Configuration ---- */

static void bus_thread_configure(struct cluster *cluster, int64_t now, void *arg)
{
    struct cluster_config config;
    cluster_settings_read(&config);
    bus_thread_take_effects(); /* their messages were made under the old tls-cluster */
    bus_set_tls(bus_thread.bus, config.tls, config_is(CONFIG_TLS_CLUSTER_TRANSITION));
    cluster_configure(cluster, &config, now);
}

static bool bus_thread_config_changed(enum config_id id, struct error *error)
{
    if (bus_thread.cluster)
        bus_thread_post(bus_thread_configure, NULL, NULL);
    return true;
}

/* ---- The state machine's questions: struct cluster_host ---- */

static void bus_thread_random(void *context, void *out, size_t len)
{
    if (getrandom(out, len, 0) != (ssize_t)len)
        abort();
}

static struct cluster_replication bus_thread_replication(void *context)
{
    if (bus_thread_is_changing_shard())
        return (struct cluster_replication){ .age = -1 };
    struct cluster_replication replication = bus_thread.hooks->replication();
    replication.has_unsaved_promotion = bus_thread.has_unsaved_promotion;
    return replication;
}

static size_t bus_thread_count_keys(void *context, unsigned number)
{
    struct store *store = bus_thread.store;
    if (store_lock_number_unless_long(store, number))
        return CLUSTER_KEYS_UNKNOWN;
    /* Clients may still write to the slot as if nothing had changed. */
    bool outdated = bus_thread.slots_outdated &&
                    slot_serving_is_outdated(number, store_slot(store, 0, number)->serving);
    size_t count = 0;
    for (unsigned database = 0; database < store_databases(store); database++) {
        const struct slot *slot = store_slot(store, database, number);
        /* The keys of an atomic slot migration are kept or deleted by its job. */
        count += slot->hidden || slot->frozen ? 0 : slot->table.used;
    }
    store_unlock_number(store, number);
    return outdated ? CLUSTER_KEYS_UNKNOWN : count;
}

/* A running transaction may have deleted the last key only for a moment. */
static bool bus_thread_finds_key(unsigned database)
{
    struct store *store = bus_thread.store;
    bool found = false;
    for (unsigned i = 0; !found && (i = store_next_filled(store, database, i)) < SLOT_COUNT; i++) {
        struct slot *slot = store_slot(store, database, i);
        if (!slot_lock_acquire_unless_long(&slot->lock))
            return true;
        found = slot->table.used > 0;
        store_note_if_empty(store, slot);
        slot_lock_release(&slot->lock);
    }
    return found;
}

/* A script that is writing counts as a key. */
static size_t bus_thread_count_all_keys(void *context)
{
    size_t count = turn_has_suspended_command();
    for (unsigned database = 0; database < store_databases(bus_thread.store); database++)
        count += (size_t)store_key_count(bus_thread.store, database);
    for (unsigned database = 0; count == 0 && database < store_databases(bus_thread.store);
        database++)
        count = bus_thread_finds_key(database);
    return count;
}

static bool bus_thread_can_save(void *context)
{
    return nodes_conf_is_writable(bus_thread.conf, NULL);
}

static bool bus_thread_save_has_failed(void *context)
{
    return bus_thread_has_unsaved_conf();
}

static bool bus_thread_has_replica(void *context, const char *ip, int port, bool online)
{
    char resolved[ADDRESS_IP_MAX];
    return bus_thread.hooks->has_replica(ip, port, online) ||
           (bus_resolver_recall(ip, resolved) &&
               bus_thread.hooks->has_replica(resolved, port, online));
}

static bool bus_thread_resolve(
    void *context, const char *name, bool is_handshake, const char *peer_ip, char *ip)
{
    return is_handshake ? bus_resolver_find_current(name, ip)
                        : bus_resolver_find(name, peer_ip, ip);
}

static const struct cluster_host host = { NULL, bus_thread_random, bus_thread_replication,
    bus_thread_count_keys, bus_thread_count_all_keys, bus_thread_can_save,
    bus_thread_save_has_failed, bus_thread_has_replica, bus_thread_resolve };

/* ---- Start and end ---- */

static bool bus_thread_load(bool *found, struct error *error)
{
    struct topology saved = {};
    if (!nodes_conf_load(bus_thread.conf, &saved, found, error))
        return false;
    struct cluster_config config;
    cluster_settings_read(&config);
    bus_thread.cluster =
        cluster_create(&config, &host, *found ? &saved : NULL, bus_thread_now(), error);
    topology_free(&saved);
    return bus_thread.cluster != NULL;
}

bool bus_thread_open(struct store *store, const struct cluster_hooks *hooks, struct error *error)
{
    bus_thread.store = store;
    slot_serving_open(store);
    bus_thread.hooks = hooks;
    bus_thread.last_task = &bus_thread.tasks;
    bus_thread.last_later = &bus_thread.later;
    bus_thread.unix_start = clock_unix_ms();
    bus_thread.boot_start = clock_boot_ms();
    cluster_settings_watch(bus_thread_config_changed);
    if (!config_is(CONFIG_CLUSTER_ENABLED))
        return true;
    char *path = config_text(CONFIG_CLUSTER_CONFIG_FILE);
    bus_thread.conf = nodes_conf_open(path, error);
    free(path);
    bool found;
    if (!bus_thread.conf || !bus_thread_load(&found, error))
        return false;
    bus_thread.base = event_base_new();
    bus_thread.mailbox = mailbox_create(bus_thread.base);
    bus_thread.bus = bus_create(
        bus_thread.base, &(struct bus_handler){ bus_thread_on_accepted, bus_thread_on_connected,
                             bus_thread_on_refused, bus_thread_on_closed, bus_thread_on_broken,
                             bus_thread_on_message, NULL });
    bus_set_tls(
        bus_thread.bus, config_is(CONFIG_TLS_CLUSTER), config_is(CONFIG_TLS_CLUSTER_TRANSITION));
    hooks->state(false, false);
    bus_thread_publish_view();
    current_view_put_shard_into_effect();
    if (!found)
        bus_thread_carry_out_effects(); /* its new ID must be on disk before others hear of it */
    return true;
}

void bus_thread_data_loaded(void)
{
    if (!bus_thread.cluster)
        return;
    cluster_data_loaded(bus_thread.cluster, bus_thread_now());
    cluster_verify_keys(bus_thread.cluster, bus_thread_now());
}

static void *bus_thread_run(void *arg)
{
    thread_enter("bus", THREAD_SERVER);
    bus_thread_end_round();
    while (!bus_thread.stopping) {
        event_base_loop(bus_thread.base, EVLOOP_ONCE);
        bus_thread_end_round();
    }
    struct error error;
    if (!bus_thread_flush_conf(&error))
        log_write(LOG_WARNING, "%s", error.text);
    return NULL;
}

bool bus_thread_start(struct error *error)
{
    if (!bus_thread.cluster)
        return true;
    char *bind = config_text(CONFIG_BIND);
    bool listens = bus_listen(bus_thread.bus, bind, cluster_settings_bus_port(), BACKLOG, error);
    free(bind);
    if (!listens)
        return false;
    bus_thread.tick = event_new(bus_thread.base, -1, EV_PERSIST, bus_thread_on_tick, NULL);
    bus_thread.retry = evtimer_new(bus_thread.base, bus_thread_on_retry, NULL);
    bus_thread_set_tick(true);
    if (pthread_create(&bus_thread.thread, NULL, bus_thread_run, NULL) != 0)
        return error_set(error, "cannot start the cluster bus thread: %m");
    bus_thread.running = true;
    return true;
}

static void bus_thread_request_stop(void *arg)
{
    bus_thread.stopping = true;
}

void bus_thread_stop(void)
{
    if (bus_thread.running) {
        mailbox_post(bus_thread.mailbox, bus_thread_request_stop, NULL);
        pthread_join(bus_thread.thread, NULL);
        bus_thread.running = false;
    }
    if (bus_thread.bus)
        bus_destroy(bus_thread.bus);
    bus_thread.bus = NULL;
    nodes_conf_close(bus_thread.conf);
    bus_thread.conf = NULL;
}

struct bus_thread_link bus_thread_link_state(uint64_t link)
{
    struct bus_thread_link state = {};
    state.unsent = bus_unsent(bus_thread.bus, link, &state.allocated, &state.is_writing);
    return state;
}

size_t bus_thread_link_memory(void)
{
    return atomic_load(&bus_thread.link_memory);
}

uint64_t bus_thread_links_closed(void)
{
    return bus_thread.bus ? bus_overflows(bus_thread.bus) : 0;
}
