#include "console/cli/cli_migrations.h"

#include "console/client/reply.h"

int64_t cli_migrations_count(struct client_node *node, int64_t limit_ms)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("commandstats") }, info;
    struct error error;
    redisReply *reply = client_node_query(node, argv, 2, limit_ms, &error);
    bool known = !reply_is_error(reply) && reply_text(reply, &info) && info.len > 0;
    int64_t calls =
        known ? reply_command_calls(info, "migrate") + reply_command_calls(info, "restore-asking")
              : -1;
    freeReplyObject(reply);
    return calls;
}
