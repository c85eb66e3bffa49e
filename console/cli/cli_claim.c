/* An operation's file shows neither a run that is still planning nor one on another machine. So each
 * run names its connections after its work, and then looks for that name in CLIENT LIST. Replicas
 * are included, because roles may change. Two runs that start at the same instant both give up.
 * Neither can wait for the other's name to disappear, because that run may then have finished. */
#include "console/cli/cli_claim.h"

#include "common/crc64.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/peer_console.h"
#include <inttypes.h>

#define CLAIM_PREFIX CLIENT_NAME "-writes:"

/* Sets is_listed, and fails if another client has announced the same work. */
static int cli_claim_look(struct cli_claim *claim)
{
    struct bytes argv[] = { BYTES("CLIENT"), BYTES("LIST"), BYTES("TYPE"), BYTES("normal") }, list;
    struct bytes own = buffer_bytes(&claim->name), prefix = { own.data, claim->prefix_len };
    struct peer_console peer;
    cli_nodes_ask(claim->cli, &claim->nodes, argv, 4);
    claim->is_listed = false;
    for (size_t i = 0; i < claim->nodes.count; i++) {
        if (!reply_text(claim->nodes.items[i].reply, &list))
            continue;
        while (peer_console_next(&list, CLAIM_PREFIX, "", &peer)) {
            if (bytes_equal(peer.name, own)) {
                claim->is_listed = true;
            } else if (bytes_start_with(peer.name, prefix)) {
                struct bytes rest = { peer.name.data + prefix.len, peer.name.len - prefix.len };
                struct bytes process = bytes_cut(&rest, '/');
                return cli_fail(claim->cli, CLI_PROBLEM,
                    "nothing was written, because this %s is already running, or waiting for "
                    "confirmation, in another slotctl: %.*s, connected from %.*s\n"
                    "if both runs started at the same moment, both may have stopped, so try again. "
                    "If that process no longer exists, close its connections with CLIENT KILL",
                    claim->command, BYTES_SHOWN(process, 100), BYTES_SHOWN(peer.address, 60));
            }
        }
    }
    return CLI_DONE;
}

int cli_claim_take(
    struct cli_claim *claim, struct cli *cli, const char *command, struct bytes identity)
{
    if (cli->options.dry_run)
        return CLI_DONE;
    int code = cli_nodes_choose(cli, "", NULL, &claim->nodes);
    if (code != CLI_DONE)
        return code;
    size_t count = 0;
    for (size_t i = 0; i < claim->nodes.count; i++) /* in the order of the model */
        if (cli->model->nodes[i]->contact == MODEL_ANSWERED)
            claim->nodes.items[count++] = claim->nodes.items[i];
    claim->nodes.count = count;
    claim->cli = cli;
    claim->command = command;
    buffer_printf(&claim->name, CLAIM_PREFIX "%s-%016" PRIx64 ":", command,
        crc64(0, identity.data, identity.len));
    claim->prefix_len = claim->name.len;
    buffer_append_text(&claim->name, peer_console_own_name());
    return cli_claim_renew(claim);
}

int cli_claim_renew(struct cli_claim *claim)
{
    if (claim->cli == NULL)
        return CLI_DONE;
    struct bytes argv[] = { BYTES("CLIENT"), BYTES("SETNAME"), buffer_bytes(&claim->name) };
    client_run_pending(claim->cli->client); /* notices closed connections */
    cli_nodes_ask(claim->cli, &claim->nodes, argv, 3);
    return cli_claim_look(claim);
}

int cli_claim_check(struct cli_claim *claim)
{
    if (!claim->is_listed)
        return CLI_DONE;
    client_run_pending(claim->cli->client);
    int code = cli_claim_look(claim);
    if (code != CLI_DONE || claim->is_listed)
        return code;
    return cli_fail(claim->cli, CLI_PROBLEM,
        "nothing was written, because the nodes closed the connections while slotctl waited for "
        "confirmation, so it can't tell whether someone else has run this %s meanwhile\n"
        "if not, run the same command again",
        claim->command);
}

/* A batch may go on with other commands. Renaming the connections would wait for failed nodes. */
void cli_claim_release(struct cli_claim *claim)
{
    if (claim->cli != NULL)
        connections_close(&claim->cli->connections);
    cli_nodes_free(&claim->nodes);
    buffer_free(&claim->name);
}
