/* Who is connected to the nodes: one by one, or summed up by host. Connections can be closed. */
#include "common/memory.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/tui/app.h"
#include "console/tui/choice_dialog.h"
#include "console/tui/clients.h"
#include "console/tui/views.h"
#include <stdio.h>
#include <stdlib.h>

enum { ASK_MS = 2000, CLOSE = 1 };

struct view_clients {
    struct tui *tui;
    bool by_host;
    struct node_query *answers;
    uint64_t changes; /* of the answers that the items were read from */
    struct clients clients;
    struct client_hosts hosts;
    struct list list, host_list;
    /* Of the connections that the user closes: */
    size_t waiting, closed; /* still unanswered; closed */
    char error[160];        /* the last; empty: none */
};

static void *view_clients_open(struct tui *tui)
{
    struct view_clients *view = memory_alloc_zeroed(1, sizeof *view);
    view->tui = tui;
    view->answers = node_query_new(tui, clients_query, ASK_MS);
    list_init(&view->list, &clients_kind);
    list_init(&view->host_list, &client_hosts_kind);
    view->list.sort = CLIENTS_BY_TRAFFIC;
    view->host_list.sort = CLIENT_HOSTS_BY_COUNT;
    return view;
}

static void view_clients_close(struct tui *tui, void *state)
{
    struct view_clients *view = state;
    list_free(&view->list);
    list_free(&view->host_list);
    free(view->clients.items);
    free(view->hosts.items);
    node_query_free(view->answers);
    free(view);
}

/* The busiest stay at the top, until the user moves the cursor down or marks a row. */
static void view_clients_update(struct list *list, const void *items, int count, bool has_rates)
{
    list_update(list, items, count);
    if (has_rates && list->scroll.cursor == 0 && list->marked_count == 0)
        list_sort_again(list);
}

static struct list *view_clients_list(struct tui *tui, void *state)
{
    struct view_clients *view = state;
    node_query_run(view->answers);
    uint64_t changes = node_query_changes(view->answers);
    if (changes != view->changes) {
        bool had_rates = view->clients.has_rates;
        view->changes = changes;
        clients_read(&view->clients, view->answers);
        clients_sum(&view->hosts, &view->clients);
        if (!had_rates && view->clients.has_rates && view->host_list.sort == CLIENT_HOSTS_BY_COUNT)
            view->host_list.sort = CLIENT_HOSTS_BY_TRAFFIC;
        view_clients_update(
            &view->list, &view->clients, view->clients.count, view->clients.has_rates);
        view_clients_update(
            &view->host_list, &view->hosts, view->hosts.count, view->clients.has_rates);
    }
    return view->by_host ? &view->host_list : &view->list;
}

static void view_clients_draw(struct tui *tui, void *state, struct area area)
{
    struct view_clients *view = state;
    struct list *list = view_clients_list(tui, view);
    int errors = node_query_draw_errors(view->answers, area, area.rows - 1);
    list_draw(list, area_rows(area, 0, area.rows - errors));
}

static void view_clients_turn(struct tui *tui, void *state)
{
    struct view_clients *view = state;
    view->by_host = !view->by_host;
}

static const char *view_clients_turn_word(struct tui *tui, void *state)
{
    return ((const struct view_clients *)state)->by_host ? "one by one" : "by host";
}

/* From a host to its clients. */
static void view_clients_open_host(struct tui *tui, void *state)
{
    struct view_clients *view = state;
    int item = list_current(view_clients_list(tui, view));
    char host[LIST_FILTER_MAX];
    if (item < 0)
        return;
    snprintf(host, sizeof host, "%.*s", BYTES_SHOWN(view->hosts.items[item].host, sizeof host - 1));
    list_filter_group(&view->list, host);
    view->by_host = false;
}

static bool view_clients_is_by_host(struct tui *tui, void *state)
{
    return ((const struct view_clients *)state)->by_host;
}

/* --- Closing connections --- */

/* The connections that the user was asked about. */
struct closing {
    size_t count;
    struct {
        struct node_id node;
        uint64_t client;
    } items[];
};

static void view_clients_closed(void *context, struct client_answer *answer)
{
    struct view_clients *view = context;
    if (answer->error != NULL)
        snprintf(view->error, sizeof view->error, "%.159s", answer->error);
    else if (answer->reply->type == REDIS_REPLY_INTEGER)
        view->closed += (size_t)answer->reply->integer;
    if (--view->waiting > 0)
        return;
    if (view->error[0] != '\0')
        tui_show_message(view->tui, MODEL_BAD, "%s", view->error);
    else
        tui_show_message(view->tui, MODEL_NEUTRAL, "%zu connection%s closed", view->closed,
            view->closed == 1 ? "" : "s");
    node_query_repeat(view->answers);
}

static void view_clients_close_all(struct tui *tui, void *context, int answer)
{
    const struct closing *closing = context;
    struct view_clients *view = tui->views[VIEW_CLIENTS].state;
    view->waiting = view->closed = 0;
    view->error[0] = '\0';
    for (size_t i = 0; i < closing->count; i++) {
        struct client_node *node = node_query_connection(view->answers, &closing->items[i].node);
        char id[24];
        if (node == NULL)
            continue;
        snprintf(id, sizeof id, "%llu", (unsigned long long)closing->items[i].client);
        view->waiting++;
        client_node_send_words(
            node, 0, view_clients_closed, view, "CLIENT", "KILL", "ID", id, NULL);
    }
}

/* Whether the key applies to this client: it applies to all clients of the host under the cursor;
 * otherwise to the marked ones, or if none is marked, to the one under the cursor. */
static bool view_clients_is_chosen(const struct view_clients *view, int client, int current)
{
    const struct client_row *row = &view->clients.items[client];
    if (view->by_host)
        return bytes_equal(clients_host(row), view->hosts.items[current].host);
    return view->list.marked_count > 0
               ? list_is_marked(&view->list, clients_kind.id(&view->clients, client))
               : client == current;
}

static void view_clients_ask_to_close(struct tui *tui, void *state)
{
    struct view_clients *view = state;
    int current = list_current(view_clients_list(tui, view));
    if (current < 0)
        return;
    struct closing *closing =
        memory_alloc(sizeof *closing + (size_t)view->clients.count * sizeof *closing->items);
    struct bytes address = {};
    closing->count = 0;
    int count = view->by_host ? view->clients.count : view->list.scroll.count;
    for (int row = 0; row < count; row++) {
        int i = view->by_host ? row : view->list.rows[row].item; /* never one that is hidden */
        if (!view_clients_is_chosen(view, i, current))
            continue;
        closing->items[closing->count].node = view->clients.items[i].node->id;
        closing->items[closing->count++].client = view->clients.items[i].id;
        address = view->clients.items[i].address;
    }
    if (closing->count == 0) {
        free(closing);
        tui_show_message(tui, MODEL_BAD, "nothing was done: no marked connection is in the list");
        return;
    }
    struct choice_dialog *dialog = choice_dialog_new("Close connections");
    if (closing->count == 1)
        choice_dialog_add_text(
            dialog, "The node will close its connection to %.*s.", BYTES_SHOWN(address, 100));
    else
        choice_dialog_add_text(dialog, "The nodes will close %zu connections.", closing->count);
    choice_dialog_add_text(dialog, "Most clients reconnect immediately.");
    choice_dialog_add_row(dialog, CHOICE_NOTHING, -1, "Leave them open");
    choice_dialog_add_row(dialog, CLOSE, -1, "Close");
    choice_dialog_open(tui, dialog, view_clients_close_all, closing);
}

static const struct binding view_clients_bindings[] = {
    { '\r', .word = "clients", .run = view_clients_open_host,
        .is_available = view_clients_is_by_host, .help = "shows the clients of the host" },
    { '\t', .word = "by host", .current_word = view_clients_turn_word, .run = view_clients_turn,
        .help = "shows clients one by one, or grouped by host" },
    { 'K', .word = "kill", .run = view_clients_ask_to_close,
        .help = "closes the connection, all marked ones, or all from the host; asks first" },
    {},
};

const struct view view_clients = {
    .name = "Clients",
    .open = view_clients_open,
    .close = view_clients_close,
    .draw = view_clients_draw,
    .list = view_clients_list,
    .bindings = view_clients_bindings,
    .only_now = true,
};
