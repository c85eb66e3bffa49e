/* Requests go out at once on all connections, and one run of the event loop waits for the
 * answers. */
#include "console/cli/cli_nodes.h"
#include "common/memory.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include <stdio.h>
#include <stdlib.h>

struct cli_nodes_request {
    struct cli_nodes *nodes;
    struct cli_node *node;
};

static void cli_nodes_add(struct cli_nodes *nodes, const struct model *model, int index)
{
    struct cli_node *node = &nodes->items[nodes->count++];
    *node = (struct cli_node){ .id = model->nodes[index]->id,
        .address = model->nodes[index]->address,
        .is_elsewhere = model->nodes[index]->contact == MODEL_OTHER_NODE };
    model_node_name(model, index, node->name, sizeof node->name);
}

int cli_nodes_choose(
    struct cli *cli, const char *option, const char *which, struct cli_nodes *nodes)
{
    *nodes = (struct cli_nodes){};
    const struct model *model = cli_model(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    nodes->items = memory_alloc(model->node_count * sizeof *nodes->items);
    bool primaries = which != NULL && strcmp(which, "primaries") == 0;
    bool replicas = which != NULL && strcmp(which, "replicas") == 0;
    if (which == NULL || primaries || replicas) {
        for (int i = 0; i < (int)model->node_count; i++)
            if (which == NULL || model->nodes[i]->replica == replicas)
                cli_nodes_add(nodes, model, i);
    } else {
        int *indexes = memory_alloc(model->node_count * sizeof *indexes);
        size_t count = 0;
        bool found = cli_read_nodes(cli, model, option, which, indexes, &count);
        for (size_t i = 0; found && i < count; i++)
            cli_nodes_add(nodes, model, indexes[i]);
        free(indexes);
        if (!found)
            return CLI_USAGE;
    }
    return nodes->count > 0 ? CLI_DONE : cli_fail(cli, CLI_PROBLEM, "the cluster has no %s", which);
}

static void cli_nodes_forget_answer(struct cli_node *node)
{
    if (node->reply != NULL)
        freeReplyObject(node->reply);
    node->reply = NULL;
    node->error[0] = '\0';
}

int cli_nodes_choose_primaries(struct cli *cli, struct cli_nodes *nodes)
{
    int code = cli_nodes_choose(cli, "", "primaries", nodes);
    const struct model *model = cli->model;
    size_t count = 0;
    for (size_t i = 0; i < nodes->count; i++) {
        int index = model_find_id(model, &nodes->items[i].id);
        if (index != MODEL_NOBODY &&
            (model->nodes[index]->slot_count > 0 || !model_node_is_lost(model->nodes[index])))
            nodes->items[count++] = nodes->items[i];
    }
    nodes->count = count;
    return code;
}

void cli_nodes_free(struct cli_nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        cli_nodes_forget_answer(&nodes->items[i]);
    free(nodes->items);
    *nodes = (struct cli_nodes){};
}

static void cli_nodes_on_answer(void *context, struct client_answer *answer)
{
    struct cli_nodes_request *request = context;
    if (answer->error != NULL) /* the node is named anyway */
        text_print(request->node->error, sizeof request->node->error, "%s",
            answer->reply == NULL ? client_reason(answer->error) : answer->error);
    request->node->lost = answer->result == CLIENT_LOST;
    request->node->reply = client_answer_take(answer);
    request->nodes->waiting--;
}

static bool cli_nodes_have_answered(void *context)
{
    return ((struct cli_nodes *)context)->waiting == 0;
}

void cli_nodes_ask(struct cli *cli, struct cli_nodes *nodes, const struct bytes *argv, size_t argc)
{
    struct cli_nodes_request *requests = memory_alloc(nodes->count * sizeof *requests);
    nodes->waiting = nodes->count;
    for (size_t i = 0; i < nodes->count; i++) {
        struct cli_node *node = &nodes->items[i];
        cli_nodes_forget_answer(node);
        if (node->is_elsewhere) {
            text_print(node->error, sizeof node->error, "%s",
                "another node answers at its address, so nothing was sent");
            nodes->waiting--;
            continue;
        }
        requests[i] = (struct cli_nodes_request){ nodes, node };
        client_node_send(cli_connection(cli, &node->address), argv, argc, cli_request_ms(cli),
            cli_nodes_on_answer, &requests[i]);
    }
    /* Each request has its own time limit. */
    while (!client_run_until(cli->client, cli_nodes_have_answered, nodes, -1)) {
    }
    free(requests);
}

bool cli_node_ask(struct cli *cli, struct cli_node *node, const struct bytes *argv, size_t argc)
{
    struct cli_nodes one = { .items = node, .count = 1 };
    cli_nodes_ask(cli, &one, argv, argc);
    return node->error[0] == '\0';
}

bool cli_node_has_shut_down(struct cli *cli, struct cli_node *node)
{
    if (!node->lost)
        return false;
    struct client_node *connection = client_node_new(cli->client, &node->address);
    struct error error;
    redisReply *reply = client_node_ask(connection, &BYTES("PING"), 1, cli_request_ms(cli), &error);
    bool answers = reply != NULL;
    freeReplyObject(reply);
    client_node_free(connection);
    text_print(node->error, sizeof node->error, "%s",
        answers ? "the connection was closed, but a server still answers there: the shutdown is "
                  "pending or was aborted, or the node was restarted"
                : "");
    return !answers;
}

json_t *cli_node_to_json(const struct cli_node *node)
{
    char address[ADDRESS_TEXT_MAX];
    address_format(address, &node->address);
    return json_pack("{s:s,s:s}", "id", node->id.text, "address", address);
}

bool cli_nodes_include(const struct cli_nodes *nodes, const struct node_id *id)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (node_id_equal(&nodes->items[i].id, id))
            return true;
    return false;
}
