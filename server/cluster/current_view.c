/* A list of the newest view and of the few older ones that a thread still holds. */
#include "server/cluster/current_view.h"

#include "common/memory.h"
#include <pthread.h>
#include <stdlib.h>

/* A view and the number of threads that hold it. Guarded by views.mutex. */
struct published {
    struct published *next;
    struct cluster_view *view;
    unsigned holders;
};

static struct {
    pthread_mutex_t mutex;
    struct published *first; /* the newest view; it is kept even if nobody holds it */
    struct node_id shard_in_effect;
} views = { .mutex = PTHREAD_MUTEX_INITIALIZER };

static void current_view_free_unheld(void)
{
    for (struct published **at = &views.first->next; *at;) {
        struct published *old = *at;
        if (old->holders > 0) {
            at = &old->next;
            continue;
        }
        *at = old->next;
        cluster_view_free(old->view);
        free(old);
    }
}

void current_view_publish(struct cluster_view *view)
{
    struct published *newest = memory_alloc(sizeof(*newest));
    *newest = (struct published){ NULL, view, 0 };
    pthread_mutex_lock(&views.mutex);
    newest->next = views.first;
    views.first = newest;
    current_view_free_unheld();
    pthread_mutex_unlock(&views.mutex);
}

const struct cluster_view *current_view_hold(void)
{
    const struct cluster_view *view = NULL;
    pthread_mutex_lock(&views.mutex);
    if (views.first) {
        views.first->holders++;
        view = views.first->view;
    }
    pthread_mutex_unlock(&views.mutex);
    return view;
}

void current_view_release(const struct cluster_view *view)
{
    if (!view)
        return;
    pthread_mutex_lock(&views.mutex);
    struct published *held = views.first;
    while (held->view != view)
        held = held->next;
    held->holders--;
    current_view_free_unheld();
    pthread_mutex_unlock(&views.mutex);
}

struct node_id current_view_shard_in_effect(void)
{
    pthread_mutex_lock(&views.mutex);
    struct node_id shard = views.shard_in_effect;
    pthread_mutex_unlock(&views.mutex);
    return shard;
}

void current_view_put_shard_into_effect(void)
{
    pthread_mutex_lock(&views.mutex);
    const struct cluster_view *view = views.first->view;
    views.shard_in_effect = view->nodes[view->myself].shard_id;
    pthread_mutex_unlock(&views.mutex);
}

bool current_view_delays_syncs(void)
{
    const struct cluster_view *view = current_view_hold();
    bool delays = view != NULL && view->delays_syncs;
    current_view_release(view);
    return delays;
}

bool current_view_leads_other_shard(const struct node_id *id)
{
    const struct cluster_view *view = current_view_hold();
    uint16_t node = view != NULL ? cluster_view_find(view, bytes_of(id->text)) : CLUSTER_NO_NODE;
    bool leads = node != CLUSTER_NO_NODE && view->nodes[node].slot_count > 0 &&
                 node != view->myself && node != view->nodes[view->myself].primary;
    current_view_release(view);
    return leads;
}
