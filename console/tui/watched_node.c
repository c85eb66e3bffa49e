#include "console/tui/watched_node.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/tui/app.h"
#include <stdlib.h>

struct watched_node {
    struct tui *tui;
    struct client_node *node; /* owned; the last that was asked; NULL: none */
};

struct watched_node *watched_node_new(struct tui *tui)
{
    struct watched_node *watched = memory_alloc_zeroed(1, sizeof *watched);
    watched->tui = tui;
    return watched;
}

void watched_node_free(struct watched_node *watched)
{
    client_node_free(watched->node);
    free(watched);
}

/* Whether the node knows others, and none of them is in the model. */
static bool watched_node_is_foreign(const struct model *model, struct bytes text)
{
    struct model_view view;
    struct error error;
    if (!model_view_parse(text, &view, &error))
        return false;
    bool foreign = view.line_count > 1;
    for (size_t i = 0; i < view.line_count; i++)
        foreign &= model_find_id(model, &view.lines[i].node->id) == MODEL_NOBODY;
    model_view_free(&view);
    return foreign;
}

static void watched_node_take(void *context, struct client_answer *answer)
{
    struct watched_node *watched = context;
    struct tui *tui = watched->tui;
    const struct address *address = client_node_address(watched->node);
    struct bytes text;
    if (answer->result != CLIENT_ANSWERED)
        tui_show_message(tui, MODEL_BAD, "%s", answer->error);
    else if (reply_text(answer->reply, &text) && watched_node_is_foreign(tui->live, text))
        tui_show_message(tui, MODEL_BAD, "%s:%u is in another cluster; to open it: %s", address->ip,
            address->port, client_command(tui->client, address).text);
    else
        model_add_seed(tui->live, address);
}

void watched_node_add(struct watched_node *watched, const struct address *address)
{
    client_node_free(watched->node);
    watched->node = client_node_new(watched->tui->client, address);
    client_node_send_words(watched->node, 0, watched_node_take, watched, "CLUSTER", "NODES", NULL);
}
