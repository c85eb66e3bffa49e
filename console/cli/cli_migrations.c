#include "console/cli/cli_migrations.h"

#include "console/client/reply.h"
#include <stdlib.h>

int64_t cli_migrations_count(struct client_node *node, int64_t limit_ms)
{
    static const char *const lines[] = { "\ncmdstat_migrate:calls=",
        "\ncmdstat_restore-asking:calls=" };
    struct bytes argv[] = { BYTES("INFO"), BYTES("commandstats") }, info;
    struct error error;
    redisReply *reply = client_node_ask(node, argv, 2, limit_ms, &error);
    bool known = !reply_is_error(reply) && reply_text(reply, &info) && info.len > 0;
    int64_t calls = known ? 0 : -1;
    for (size_t i = 0; known && i < sizeof lines / sizeof *lines; i++) {
        const char *line = strstr(info.data, lines[i]);
        calls += line != NULL ? strtoll(line + strlen(lines[i]), NULL, 10) : 0;
    }
    freeReplyObject(reply);
    return calls;
}
