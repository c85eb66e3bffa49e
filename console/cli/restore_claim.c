/* Two runs of the same restore with --replace must not overlap: the later one would start over, and
 * undo what clients have written since the first. The operation's file shows neither a run that is
 * still planning nor one on another machine. So each run names its connections to the primaries
 * after its command, and then looks for that name in CLIENT LIST. Two that start at the same instant
 * both give up. Neither can wait for the other's name to disappear, because that run may then have
 * finished. */
#include "common/crc64.h"
#include "console/cli/restore.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/peer_console.h"
#include <inttypes.h>

static void restore_claim_set_name(struct restore *restore, struct bytes name)
{
    struct bytes argv[] = { BYTES("CLIENT"), BYTES("SETNAME"), name };
    cli_nodes_ask(restore->cli, &restore->claim.nodes, argv, 3);
}

/* Finds another client whose name has the prefix. Its texts point into the nodes' replies. */
static bool restore_claim_find_other(
    struct restore *restore, const char *prefix, struct peer_console *other)
{
    struct restore_claim *claim = &restore->claim;
    struct bytes argv[] = { BYTES("CLIENT"), BYTES("LIST"), BYTES("TYPE"), BYTES("normal") }, list;
    cli_nodes_ask(restore->cli, &claim->nodes, argv, 4);
    for (size_t i = 0; i < claim->nodes.count; i++)
        if (reply_text(claim->nodes.items[i].reply, &list))
            while (peer_console_next(&list, prefix, "", other))
                if (!bytes_equal(other->name, buffer_bytes(&claim->name)))
                    return true;
    return false;
}

int restore_claim_take(struct restore *restore)
{
    struct cli *cli = restore->cli;
    struct restore_claim *claim = &restore->claim;
    if (!restore->replace || cli->options.dry_run)
        return CLI_DONE;
    int code = claim->nodes.count == 0 ? cli_nodes_choose_primaries(cli, &claim->nodes) : CLI_DONE;
    if (code != CLI_DONE)
        return code;
    struct buffer command = {};
    char prefix[sizeof CLIENT_NAME "-restores:0123456789abcdef:"];
    restore_write_command(restore, false, &command);
    snprintf(prefix, sizeof prefix, CLIENT_NAME "-restores:%016" PRIx64 ":",
        crc64(0, command.data, command.len));
    buffer_free(&command);
    claim->name.len = 0;
    buffer_printf(&claim->name, "%s%s", prefix, peer_console_own_name());
    restore_claim_set_name(restore, buffer_bytes(&claim->name));
    claim->is_named = false;
    for (size_t i = 0; i < claim->nodes.count; i++)
        claim->is_named |= claim->nodes.items[i].error[0] == '\0';

    struct peer_console other;
    if (!restore_claim_find_other(restore, prefix, &other))
        return CLI_DONE;
    struct bytes rest = { other.name.data + strlen(prefix), other.name.len - strlen(prefix) };
    struct bytes process = bytes_cut(&rest, '/');
    return cli_fail(cli, CLI_PROBLEM,
        "nothing was written, because this restore is already running, or waiting for "
        "confirmation, in another slotctl: %.*s, connected from %.*s\n"
        "if that process is gone, close its connections with CLIENT KILL",
        BYTES_SHOWN(process, 100), BYTES_SHOWN(other.address, 60));
}

int restore_claim_check(struct restore *restore)
{
    struct restore_claim *claim = &restore->claim;
    struct bytes name;
    if (!claim->is_named)
        return CLI_DONE;
    client_run_pending(restore->cli->client); /* notices closed connections */
    cli_nodes_ask(
        restore->cli, &claim->nodes, (struct bytes[]){ BYTES("CLIENT"), BYTES("GETNAME") }, 2);
    for (size_t i = 0; i < claim->nodes.count; i++) {
        const redisReply *reply = claim->nodes.items[i].reply;
        if (reply_is_error(reply) ||
            (reply_text(reply, &name) && bytes_equal(name, buffer_bytes(&claim->name))))
            return CLI_DONE;
    }
    return cli_fail(restore->cli, CLI_PROBLEM,
        "nothing was written, because the nodes closed the connections while slotctl waited for "
        "confirmation, so it can't tell whether someone else has run this restore meanwhile\n"
        "if nobody has, run the same command again");
}

void restore_claim_release(struct restore *restore)
{
    if (restore->claim.is_named) /* a batch may go on */
        restore_claim_set_name(restore, BYTES(CLIENT_NAME));
    cli_nodes_free(&restore->claim.nodes);
    buffer_free(&restore->claim.name);
}
