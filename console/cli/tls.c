/* tls: switches TLS between the nodes of a running cluster on or off. */
#include "common/memory.h"
#include "common/number.h"
#include "console/cli/cli_nodes.h"
#include "console/cli/cli_plan.h"
#include "console/client/reply.h"
#include <stdlib.h>

enum { TLS_PORT_OFFSET };

/* The value of a directive in the node's reply to CONFIG GET. Its data is NULL if there is none. */
static struct bytes tls_directive(const struct cli_node *node, const char *directive)
{
    struct bytes name, value;
    for (size_t i = 0; i + 1 < node->reply->elements; i += 2)
        if (reply_text(node->reply->element[i], &name) && bytes_is(name, directive) &&
            reply_text(node->reply->element[i + 1], &value))
            return value;
    return (struct bytes){ NULL, 0 };
}

static unsigned tls_directive_port(const struct cli_node *node, const char *directive)
{
    uint64_t port;
    return number_parse_unsigned(tls_directive(node, directive), &port) ? (unsigned)port : 0;
}

static int tls_read_node(
    struct cli *cli, const struct cli_node *node, bool on, struct plan_tls_node *state)
{
    if (node->reply == NULL || node->error[0] != '\0')
        return cli_fail(cli, CLI_PROBLEM,
            "%s: %s; every node must take part, or it would be cut off from the others", node->name,
            node->error);
    if (tls_directive(node, "tls-cluster-transition").data == NULL)
        return cli_fail(cli, CLI_PROBLEM,
            "%s can't accept other nodes with and without TLS at the same time "
            "(tls-cluster-transition): only slotd can switch without downtime",
            node->name);
    *state = (struct plan_tls_node){ .id = node->id,
        .port = tls_directive_port(node, "port"),
        .tls_port = tls_directive_port(node, "tls-port"),
        .cluster = bytes_is(tls_directive(node, "tls-cluster"), "yes"),
        .replication = bytes_is(tls_directive(node, "tls-replication"), "yes"),
        .transition = bytes_is(tls_directive(node, "tls-cluster-transition"), "yes") };
    const char *missing = NULL;
    if (tls_directive(node, "tls-cert-file").len == 0)
        missing = "tls-cert-file";
    else if (tls_directive(node, "tls-key-file").len == 0)
        missing = "tls-key-file";
    else if (tls_directive(node, "tls-ca-cert-file").len == 0 &&
             tls_directive(node, "tls-ca-cert-dir").len == 0)
        missing = "tls-ca-cert-file";
    if (on && missing != NULL)
        return cli_fail(cli, CLI_PROBLEM,
            "%s has no %s: copy the file to every host, then run: %s config set %s PATH",
            node->name, missing, client_command(cli->client, &cli->options.seed).text, missing);
    /* Behind NAT, only the operator knows which external port maps to a new one. */
    const char *old = on ? "cluster-announce-port" : "cluster-announce-tls-port";
    const char *new = on ? "cluster-announce-tls-port" : "cluster-announce-port";
    if (tls_directive_port(node, old) != 0 && tls_directive_port(node, new) == 0)
        return cli_fail(cli, CLI_PROBLEM, "%s has %s: set its %s first", node->name, old, new);
    return CLI_DONE;
}

static bool tls_read_offset(struct cli *cli, const struct cli_arguments *arguments, int64_t *offset)
{
    const char *text = arguments->values[TLS_PORT_OFFSET];
    return text == NULL ||
           cli_read_number(cli, "--port-offset", text, -UINT16_MAX, UINT16_MAX, offset);
}

static int tls_check(struct cli *cli, const struct cli_arguments *arguments)
{
    const char *word = arguments->words[0];
    int64_t offset;
    if (strcmp(word, "on") != 0 && strcmp(word, "off") != 0)
        return cli_fail(cli, CLI_USAGE, "tls needs \"on\" or \"off\", not \"%.40s\"", word);
    return tls_read_offset(cli, arguments, &offset) ? CLI_DONE : CLI_USAGE;
}

static int tls_run(struct cli *cli, const struct cli_arguments *arguments)
{
    const struct bytes get[] = { BYTES("CONFIG"), BYTES("GET"), BYTES("port"), BYTES("tls-*"),
        BYTES("cluster-announce-*") };
    bool on = strcmp(arguments->words[0], "on") == 0;
    int64_t offset = PLAN_PORT_OFFSET;
    if (!tls_read_offset(cli, arguments, &offset))
        return CLI_USAGE;
    struct cli_nodes nodes = {};
    int code = cli_nodes_choose(cli, "", NULL, &nodes);
    if (code == CLI_DONE)
        cli_nodes_ask(cli, &nodes, get, sizeof get / sizeof *get);
    struct plan_tls_node *states = memory_alloc_zeroed(nodes.count + 1, sizeof *states);
    for (size_t i = 0; i < nodes.count && code == CLI_DONE; i++)
        code = tls_read_node(cli, &nodes.items[i], on, &states[i]);
    struct plan plan;
    struct error error;
    if (code == CLI_DONE)
        code = plan_tls(cli->model, states, nodes.count, on, (int)offset, &plan, &error)
                   ? cli_plan_run(cli, &plan)
                   : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    free(states);
    cli_nodes_free(&nodes);
    return code;
}

const struct cli_command tls_command = {
    .name = "tls",
    .usage = "on|off [--port-offset N]",
    .summary = "switch TLS between the nodes on or off, without downtime",
    .description =
        "Turns TLS on or off for the cluster bus and replication of a running slotd cluster, one "
        "node at a time. For \"on\", every node needs tls-cert-file, tls-key-file and "
        "tls-ca-cert-file first. If a node has no TLS port (or, for \"off\", no plain port), one "
        "is opened. The old ports stay open, so clients can move later. A node that can't reach "
        "the others after its change is switched back.",
    .options = { [TLS_PORT_OFFSET] = { "--port-offset", "N",
                     "offset between a node's plain port and its TLS port (default 1000)" } },
    .examples = { { "slotctl -p 7001 tls on", "Encrypts all traffic between the nodes. Each node "
                                              "accepts TLS clients on its port + 1000." } },
    .words_min = 1,
    .words_max = 1,
    .completion = "on|off",
    .plans = true,
    .check = tls_check,
    .run = tls_run,
};
