/* How many commands clients have sent to a replica. Its own totals also count the writes that come
 * from its primary. It refuses writes from clients, so subtracting all writes leaves the clients'
 * commands. */
#ifndef CONSOLE_MODEL_PROBE_COMMANDS_H
#define CONSOLE_MODEL_PROBE_COMMANDS_H

#include "common/bytes.h"
#include "console/client/node.h"

/* All zeroes at first. */
struct probe_commands {
    redisReply *writes; /* owned; the names of all commands that write; NULL: not known yet */
    bool refused;       /* the node doesn't list them: no permission, or a version before 7.0 */
};

/* Takes the node's answer to COMMAND LIST FILTERBY ACLCAT write. */
void probe_commands_take_writes(struct probe_commands *commands, struct client_answer *answer);
/* The count, from the reply to INFO commandstats; -1: not known, because `writes` isn't known or
 * the counts are impossible. */
int64_t probe_commands_count(const struct probe_commands *commands, struct bytes stats);
void probe_commands_free(struct probe_commands *commands);

#endif
