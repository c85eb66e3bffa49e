#include "console/model/probe_commands.h"

#include "console/client/reply.h"
#include <stdlib.h>

/* These come from the primary, too: a script's writes are replicated as a transaction. */
static const char *const probe_commands_of_stream[] = { "multi", "exec", "select", "replconf" };

void probe_commands_take_writes(struct probe_commands *commands, struct client_answer *answer)
{
    if (answer->result != CLIENT_ANSWERED)
        return;
    commands->refused = answer->reply->type != REDIS_REPLY_ARRAY;
    if (commands->refused)
        return;
    probe_commands_free(commands);
    commands->writes = client_answer_take(answer);
}

static bool probe_commands_comes_from_primary(
    const struct probe_commands *commands, struct bytes name)
{
    struct bytes write;
    for (size_t i = 0; i < sizeof probe_commands_of_stream / sizeof *probe_commands_of_stream; i++)
        if (bytes_is(name, probe_commands_of_stream[i]))
            return true;
    for (size_t i = 0; i < commands->writes->elements; i++)
        if (reply_text(commands->writes->element[i], &write) && bytes_equal(name, write))
            return true;
    return false;
}

/* The text has lines like "cmdstat_config|get:calls=3,usec=25,...". */
int64_t probe_commands_count(const struct probe_commands *commands, struct bytes stats)
{
    static const char before[] = "cmdstat_", behind[] = ":calls=";
    int64_t count = 0;
    if (commands->writes == NULL)
        return -1;
    for (const char *end = stats.data + stats.len, *line = stats.data, *next; line < end;
        line = next) {
        const char *stop = memchr(line, '\n', (size_t)(end - line));
        next = stop != NULL ? stop + 1 : end;
        struct bytes all = { line, (size_t)(next - line) };
        const char *calls = memmem(line, all.len, behind, sizeof behind - 1);
        if (!bytes_start_with(all, BYTES(before)) || calls == NULL)
            continue;
        struct bytes name = { line + sizeof before - 1,
            (size_t)(calls - line) - (sizeof before - 1) };
        if (probe_commands_comes_from_primary(commands, name))
            continue;
        int64_t more = strtoll(calls + sizeof behind - 1, NULL, 10);
        if (more < 0 || more > INT64_MAX / 2 - count) /* leaves room for computing rates */
            return -1;
        count += more;
    }
    return count;
}

void probe_commands_free(struct probe_commands *commands)
{
    freeReplyObject(commands->writes);
    commands->writes = NULL;
}
