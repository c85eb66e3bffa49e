/* Two runs of the same restore with --replace must not overlap: the later one would start over, and
 * undo what clients have written since the first. The operation's file shows neither a run that is
 * still planning nor one on another machine. So each run names its connections to the primaries
 * after its command, and then looks for that name in CLIENT LIST. Of two that see each other, the
 * one with the higher token gives up first. */
#include "common/crc64.h"
#include "console/cli/cli_nodes.h"
#include "console/cli/restore.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/peer_console.h"
#include <inttypes.h>
#include <stdio.h>

enum { LOOKS = 5, LOOK_AGAIN_MS = 200 }; /* the connections of a killed run need a moment to end */

static void restore_claim_set_name(struct cli *cli, struct cli_nodes *nodes, struct bytes name)
{
    cli_nodes_ask(cli, nodes, (struct bytes[]){ BYTES("CLIENT"), BYTES("SETNAME"), name }, 3);
}

static struct bytes restore_claim_token(struct bytes name)
{
    bytes_cut(&name, '/');
    return name;
}

/* Finds another client whose name has the prefix. Its texts point into the nodes' replies. */
static bool restore_claim_find_other(struct cli *cli, struct cli_nodes *nodes, const char *prefix,
    struct bytes own, struct peer_console *other)
{
    struct bytes argv[] = { BYTES("CLIENT"), BYTES("LIST"), BYTES("TYPE"), BYTES("normal") }, list;
    cli_nodes_ask(cli, nodes, argv, 4);
    for (size_t i = 0; i < nodes->count; i++)
        if (reply_text(nodes->items[i].reply, &list))
            while (peer_console_next(&list, prefix, "", other))
                if (!bytes_equal(other->name, own))
                    return true;
    return false;
}

static int restore_claim_check(
    struct cli *cli, struct cli_nodes *nodes, const char *prefix, struct bytes own)
{
    struct peer_console other;
    for (int look = 1; restore_claim_find_other(cli, nodes, prefix, own, &other); look++) {
        bool yields = bytes_compare(restore_claim_token(own), restore_claim_token(other.name)) > 0;
        struct bytes who = { other.name.data + strlen(prefix), other.name.len - strlen(prefix) };
        if (look >= (yields ? LOOKS : 2 * LOOKS))
            return cli_fail(cli, CLI_PROBLEM,
                "nothing was written, because this restore is already running, or waiting for "
                "confirmation, in another slotctl: %.*s, connected from %.*s\n"
                "if that process is gone, close its connections with CLIENT KILL",
                BYTES_SHOWN(bytes_cut(&who, '/'), 100), BYTES_SHOWN(other.address, 60));
        client_run_for(cli->client, LOOK_AGAIN_MS);
    }
    return CLI_DONE;
}

int restore_claim_run(struct restore *restore, int (*run)(struct restore *restore))
{
    struct cli *cli = restore->cli;
    if (!restore->replace || cli->options.dry_run)
        return run(restore);
    struct cli_nodes nodes = {};
    struct buffer command = {}, name = {};
    char prefix[sizeof CLIENT_NAME "-restores:0123456789abcdef:"];
    restore_write_command(restore, false, &command);
    snprintf(prefix, sizeof prefix, CLIENT_NAME "-restores:%016" PRIx64 ":",
        crc64(0, command.data, command.len));
    buffer_printf(&name, "%s%s", prefix, peer_console_own_name());
    int code = cli_nodes_choose_primaries(cli, &nodes);
    if (code == CLI_DONE) {
        restore_claim_set_name(cli, &nodes, buffer_bytes(&name));
        code = restore_claim_check(cli, &nodes, prefix, buffer_bytes(&name));
        if (code == CLI_DONE)
            code = run(restore);
        restore_claim_set_name(cli, &nodes, BYTES(CLIENT_NAME)); /* a batch may go on */
    }
    cli_nodes_free(&nodes);
    buffer_free(&command);
    buffer_free(&name);
    return code;
}
