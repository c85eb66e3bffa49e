/* Sends a request and runs the loop until its answer. */
#include "console/client/client.h"
#include "console/client/node.h"

struct asking {
    bool done;
    redisReply *reply;
    struct error *error;
};

static void node_ask_on_answer(void *context, struct client_answer *answer)
{
    struct asking *asking = context;
    asking->done = true;
    asking->reply = client_answer_take(answer);
    if (asking->reply == NULL)
        error_set(asking->error, "%s", answer->error);
}

static bool node_ask_is_done(void *context)
{
    return ((struct asking *)context)->done;
}

redisReply *client_node_ask(struct client_node *node, const struct bytes *argv, size_t argc,
    int64_t limit_ms, struct error *error)
{
    struct asking asking = { .error = error };
    struct client_request *request =
        client_node_send(node, argv, argc, limit_ms, node_ask_on_answer, &asking);
    if (!client_run_until(client_node_client(node), node_ask_is_done, &asking, -1)) {
        client_request_forget(request);
        error_set(error, "interrupted");
    }
    return asking.reply;
}

redisReply *client_node_query(struct client_node *node, const struct bytes *argv, size_t argc,
    int64_t limit_ms, struct error *error)
{
    enum { AT_ONCE_MS = 1000 }; /* a timeout isn't waited for twice */
    int64_t started = client_now();
    unsigned closed = client_node_count_closed(node);
    redisReply *reply = client_node_ask(node, argv, argc, limit_ms, error);
    return reply == NULL && client_node_count_closed(node) != closed &&
                   client_now() - started < AT_ONCE_MS
               ? client_node_ask(node, argv, argc, limit_ms, error)
               : reply;
}
