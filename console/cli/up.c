/* up: starts nodes on this machine and makes them a cluster. It first checks what is already
 * running, so running the command twice does no harm. */
#include "console/cli/up.h"
#include "common/text.h"
#include "console/cli/cli_plan.h"
#include "console/cli/create.h"
#include "console/cli/up_restart.h"
#include "console/cli/wait.h"
#include "console/client/client.h"
#include "console/client/shell_words.h"
#include "console/operation/last_seen.h"
#include "console/operation/local_copy.h"
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { UP_DIR, UP_NODES, UP_PORT, UP_REPLICAS, UP_SERVER };

enum {
    DEFAULT_NODES = 6,
    DEFAULT_PORT = 7001,
    DEFAULT_REPLICAS = 1,
    LAST_PORT = 65535 - ADDRESS_BUS_PORT_OFFSET
};

static bool up_read_number(
    struct cli *cli, const char *name, const char *text, int64_t min, int64_t max, int64_t *number)
{
    return text == NULL || cli_read_number(cli, name, text, min, max, number);
}

/* --port and --nodes must include all nodes of the folder, because these may be replicas that a
 * restart of the others would empty. */
static int up_choose_range(struct up *up, size_t existing, int64_t first)
{
    long long last = first + up->count - 1;
    if (last > LAST_PORT)
        return cli_fail(up->cli, CLI_USAGE,
            "--port: the last node would have port %lld, but the maximum is %d, because the "
            "cluster bus port is %d higher",
            last, LAST_PORT, ADDRESS_BUS_PORT_OFFSET);
    for (size_t i = 0; i < existing; i++)
        if (up->ports[i] < first || up->ports[i] > last)
            return cli_fail(up->cli, CLI_USAGE,
                "%.200s contains node %u, which is outside the port range %lld-%lld: omit --port "
                "and --nodes to start the existing nodes, or choose another --dir",
                up->dir, up->ports[i], (long long)first, last);
    for (int64_t i = 0; i < up->count; i++)
        up->ports[i] = (uint16_t)(first + i);
    return CLI_DONE;
}

/* Whether one of the folder's nodes has been a member of a cluster. */
static bool up_has_member(const struct up *up, size_t existing)
{
    size_t known = 0;
    for (size_t i = 0; i < existing && known < 2; i++) {
        struct topology topology = {};
        local_read_topology(up->dir, up->ports[i], &topology);
        known = topology.count;
        topology_free(&topology);
    }
    return known > 1;
}

/* Without --port and --nodes, the command applies to the nodes in the folder, if it has enough for
 * a cluster or what is left of one. */
static int up_read_options(struct up *up, const struct cli_arguments *arguments)
{
    struct cli *cli = up->cli;
    const char *const *values = arguments->values;
    struct error error;
    size_t existing;
    up->dir = values[UP_DIR];
    if (up->dir == NULL || up->dir[0] == '\0')
        return cli_fail(cli, CLI_USAGE, "up needs --dir DIR: the directory for the nodes' files");
    if (!local_list(up->dir, up->ports, &existing, &error))
        existing = 0;
    bool is_as_in_folder = values[UP_PORT] == NULL && values[UP_NODES] == NULL &&
                           (existing >= 3 || up_has_member(up, existing));
    int64_t first = existing > 0 ? up->ports[0] : DEFAULT_PORT;
    up->count = is_as_in_folder ? (int64_t)existing : DEFAULT_NODES;
    up->replicas = up->count < DEFAULT_NODES ? 0 : DEFAULT_REPLICAS;
    if (!up_read_number(cli, "--nodes", values[UP_NODES], 1, LOCAL_NODES_MAX, &up->count) ||
        !up_read_number(cli, "--port", values[UP_PORT], 1, LAST_PORT, &first) ||
        !up_read_number(cli, "--replicas", values[UP_REPLICAS], 0, 100, &up->replicas) ||
        (!is_as_in_folder && up_choose_range(up, existing, first) != CLI_DONE))
        return CLI_USAGE;
    up->adds_nodes = up->count > (int64_t)existing;
    long long least = 3 * (up->replicas + 1);
    if (up->count < least && (!is_as_in_folder || existing >= 3)) {
        return cli_fail(cli, CLI_USAGE,
            "%lld nodes with %lld replica%s per primary make fewer than 3 primaries: use at least "
            "--nodes %lld%s",
            (long long)up->count, (long long)up->replicas, up->replicas == 1 ? "" : "s", least,
            up->count >= 3 ? ", or fewer --replicas" : "");
    }
    return CLI_DONE;
}

static int up_read(struct up *up, const struct cli_arguments *arguments)
{
    struct error error;
    int code = up_read_options(up, arguments);
    if (code != CLI_DONE)
        return code;
    struct buffer dir = {};
    shell_words_quote(&dir, bytes_of(up->dir));
    snprintf(up->down, sizeof up->down, "slotctl down --dir %.*s",
        BYTES_SHOWN(buffer_bytes(&dir), LOCAL_PATH_MAX));
    buffer_free(&dir);
    text_print(up->creating, sizeof up->creating, "%s/creating", up->dir);
    return local_find_server(up->dir, arguments->values[UP_SERVER], up->server, &error)
               ? CLI_DONE
               : cli_fail(up->cli, CLI_PROBLEM, "%s", error.text);
}

/* Whether the first node of the folder has no tls-port. */
static bool up_is_plain(const char *dir)
{
    uint16_t ports[LOCAL_NODES_MAX];
    size_t count;
    struct error error;
    return local_list(dir, ports, &count, &error) && count > 0 &&
           local_client_port(dir, ports[0], true) == 0;
}

int up_connect(struct cli *cli, const char *dir)
{
    struct tls_options tls = {};
    struct error error;
    if (!local_certificates_find(dir, &tls) || up_is_plain(dir) ||
        strcmp(tls.ca, client_options(cli->client)->tls.ca) == 0)
        return CLI_DONE;
    if (cli->in_file)
        return cli_fail(cli, CLI_USAGE,
            "the nodes in %.200s use TLS, and a line of a batch file can't change the connection",
            dir);
    cli_options_remember(&cli->options, "--cacert", tls.ca);
    cli_options_remember(&cli->options, "--cert", tls.cert);
    cli_options_remember(&cli->options, "--key", tls.key);
    struct client_options options = *client_options(cli->client);
    options.tls = cli->options.client.tls = tls;
    memcpy(options.again, cli->options.client.again, sizeof options.again);
    struct client *client = client_new(&options, &error);
    if (client == NULL)
        return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    client_free(cli->client); /* nothing has used it yet */
    cli->client = client;
    return CLI_DONE;
}

/* With --tls, a new folder gets certificates. */
static int up_prepare_tls(struct up *up)
{
    struct cli *cli = up->cli;
    const struct tls_options *given = &cli->options.client.tls;
    struct tls_options found;
    uint16_t ports[LOCAL_NODES_MAX];
    size_t count;
    struct error error;
    if (!given->on || local_certificates_find(up->dir, &found))
        return up_connect(cli, up->dir);
    if (given->ca[0] != '\0' || given->cert[0] != '\0')
        return cli_fail(cli, CLI_USAGE,
            "up creates its own certificates: use --tls without --cacert and --cert");
    if (local_list(up->dir, ports, &count, &error) && count > 0)
        return cli_fail(cli, CLI_USAGE,
            "the nodes in %.200s were created without --tls: choose another --dir, or see "
            "\"slotctl help tls\"",
            up->dir);
    cli_announce(cli, "create a CA and certificates in %s/" LOCAL_TLS_FOLDER, up->dir);
    if (!cli->options.dry_run && !local_certificates_create(up->dir, &error))
        return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    return up_connect(cli, up->dir);
}

static bool up_probe(struct up *up)
{
    for (int64_t i = 0; i < up->count; i++) {
        struct error error;
        uint16_t port = up->ports[i];
        uint16_t client_port =
            local_client_port(up->dir, port, client_options(up->cli->client)->tls.on);
        up->nodes[i] =
            (struct address){ .ip = "127.0.0.1", .port = client_port != 0 ? client_port : port };
        if (!local_probe(up->cli->client, up->dir, port, &up->running[i], &error) ||
            (!up->running[i] && !local_check_dir(up->dir, port, &error))) {
            cli_fail(up->cli, CLI_PROBLEM, "%s", error.text);
            return false;
        }
        up->stopped += !up->running[i];
    }
    return true;
}

/* Whether a node knows only itself. */
static bool up_is_alone(const struct model_node *node)
{
    return node->has_view && node->view.line_count == 1 &&
           model_view_own(&node->view)->range_count == 0;
}

/* Whether the nodes are a cluster, which is left as it is. A cluster that an interrupted run left
 * half created doesn't count. Without up's record of that run, it could also be one that has lost
 * its keys and a member. */
static bool up_is_cluster(const struct up *up, const struct model *model)
{
    size_t alone = 0;
    bool was_interrupted = access(up->creating, F_OK) == 0;
    if (was_interrupted)
        create_let_settle(up->cli, up->nodes, (size_t)up->count, (unsigned)up->replicas);
    for (size_t i = 0; i < model->node_count; i++)
        alone += up_is_alone(model->nodes[i]);
    return alone < model->node_count &&
           !(was_interrupted && plan_create_is_partly_made(
                                    model, up->nodes, (size_t)up->count, (unsigned)up->replicas));
}

static int up_create_cluster(struct up *up)
{
    struct cli *cli = up->cli;
    bool yes = cli->options.yes;
    int fd = open(up->creating, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    if (fd >= 0) /* otherwise only slotctl create can repeat an interrupted run */
        close(fd);
    cli->options.yes = true; /* this is exactly what the user asked for */
    int code = create_cluster(cli, up->nodes, (size_t)up->count, (unsigned)up->replicas);
    cli->options.yes = yes;
    if (code == CLI_DONE)
        unlink(up->creating);
    return code == CLI_DONE ? wait_until_cluster_is(cli, WAIT_SYNCED, cli_whole_ms(cli)) : code;
}

/* A node that was removed while it was down still knows the members. */
static bool up_is_outside(const struct model *model, int node)
{
    return up_is_alone(model->nodes[node]) || model_is_forgotten(model, node);
}

static int up_find_outsider(const struct model *model, uint16_t port)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->address.port == port && up_is_outside(model, i))
            return i;
    return MODEL_NOBODY;
}

/* Nodes outside the cluster are an error, unless they existed before and no member is missing, as
 * after slotctl remove. */
static int up_wait_for_cluster(struct up *up)
{
    struct cli *cli = up->cli;
    struct buffer alone = {};
    struct address member = cli->options.seed;
    bool is_error = up->adds_nodes, has_outsider = false;
    for (size_t i = cli->model->node_count; i-- > 0;) {
        const struct model_node *node = cli->model->nodes[i];
        is_error |= !model_node_responds(node);
        if (node->has_view && !up_is_outside(cli->model, (int)i))
            member = node->address;
    }
    for (int64_t i = 0; i < up->count; i++) {
        int n = up_find_outsider(cli->model, up->nodes[i].port);
        if (n == MODEL_NOBODY)
            continue;
        up->is_outside[i] = has_outsider = true;
        if (up_is_alone(cli->model->nodes[n]))
            buffer_printf(&alone, " 127.0.0.1:%u", up->nodes[i].port);
        else
            cli_announce(cli,
                "the other nodes have forgotten %u. If you have removed it, stop it, and move its "
                "directory out of %s. Otherwise, run %s check",
                up->ports[i], up->dir, client_command(cli->client, &up->nodes[i]).text);
    }
    int code = CLI_DONE;
    if (alone.len > 0 && is_error) {
        code = cli_fail(cli, CLI_PROBLEM,
            "a cluster already exists, but some of these nodes aren't in it. If one has lost its "
            "files, run slotctl check. Otherwise, to add them: %s add%.*s",
            client_command(cli->client, &member).text, BYTES_SHOWN(buffer_bytes(&alone), 500));
    } else if (alone.len > 0) {
        cli_announce(cli, "some of these nodes aren't in the cluster; to add them: %s add%.*s",
            client_command(cli->client, &member).text, BYTES_SHOWN(buffer_bytes(&alone), 500));
    }
    if (code == CLI_DONE && has_outsider && up_model(up, NULL) == NULL)
        code = CLI_NO_CONNECTION;
    buffer_free(&alone);
    return code == CLI_DONE ? wait_until_cluster_is(cli, WAIT_SYNCED, cli_whole_ms(cli)) : code;
}

static int up_start(struct up *up)
{
    struct cli *cli = up->cli;
    int64_t begun = client_wall_clock(); /* the first poll may already find a loss */
    int code = up_check_restarts(up);
    if (code != CLI_DONE)
        return code;
    if (up->stopped > 0)
        cli_announce(cli, "start %u node%s (%s) in %s; to stop all nodes there: %s", up->stopped,
            up->stopped == 1 ? "" : "s", up->server, up->dir, up->down);
    if (cli->options.dry_run) {
        cli_announce(cli,
            "and create a cluster with %lld replica%s per primary, unless they already form one",
            (long long)up->replicas, up->replicas == 1 ? "" : "s");
        return CLI_DONE;
    }
    bool may_lose = up->stopped > 0 && !local_copy_is_needless(up->dir);
    if ((may_lose && up_copy_files(up) != CLI_DONE) || !up_start_nodes(up))
        return CLI_PROBLEM;
    struct model *model = up_model(up, NULL);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    if (!up_is_cluster(up, model))
        return up_create_cluster(up);
    unlink(up->creating);
    code = up_wait_for_cluster(up);
    if (code == CLI_NO_CONNECTION)
        return code;
    /* Records the new replication IDs, and loads the saved losses for up_check_losses. */
    last_seen_update(cli->model, true);
    return may_lose ? up_check_losses(up, begun, code) : code;
}

/* After a failure: adds to the error how to stop the nodes that were started. */
static void up_name_started(struct up *up, int code)
{
    unsigned count = 0;
    for (int64_t i = 0; i < up->count; i++) {
        struct error error;
        bool runs;
        count += !up->running[i] &&
                 local_probe(up->cli->client, up->dir, up->ports[i], &runs, &error) && runs;
    }
    char why[sizeof up->cli->error];
    memcpy(why, up->cli->error, sizeof why);
    if (count > 0)
        cli_fail(up->cli, code, "%s\n%u node%s started and still run%s; to stop all nodes: %s", why,
            count, count == 1 ? " was" : "s were", count == 1 ? "s" : "", up->down);
}

static int up_check(struct cli *cli, const struct cli_arguments *arguments)
{
    struct up up = { .cli = cli };
    return up_read_options(&up, arguments);
}

static int up_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct up up = { .cli = cli };
    int code = up_read(&up, arguments);
    if (code == CLI_DONE)
        code = up_prepare_tls(&up);
    if (code != CLI_DONE)
        return code;
    if (!up_probe(&up))
        return CLI_PROBLEM;
    code = up_start(&up);
    if (code != CLI_DONE)
        up_name_started(&up, code);
    else if (cli->options.client.tls.on && !cli->options.dry_run)
        cli_print(cli, "to connect: %s\n", client_command(cli->client, &up.nodes[0]).text);
    cli_set(cli, "started", json_integer(up.stopped));
    cli_set(cli, "running", json_integer(up.count - up.stopped));
    return code;
}

static const struct cli_field up_fields[] = {
    { "started", "number of nodes that weren't running" },
    { "running", "number of nodes that were already running" },
    { "waited_ms", "how long the replicas took to get in sync, in milliseconds" },
    {},
};

const struct cli_command up_command = {
    .name = "up",
    .usage = "--dir DIR [--nodes N] [--port P] [--replicas N] [--server PATH] [--tls]",
    .summary = "start nodes on this machine and create a cluster from them",
    .description =
        "Intended for tests and for trying things out. Each node keeps its configuration, log and "
        "data in DIR/PORT. Running nodes are left alone, and stopped nodes are restarted with "
        "their data. The range given by --port and --nodes must cover every node in DIR. The "
        "command returns when the replicas are in sync.\n"
        "A Redis or Valkey replica copies its primary, even one with fewer keys. So slotctl "
        "first copies the files of these servers to DIR/before-up-*, unless slotctl down has "
        "stopped a healthy cluster, and no file has changed since. It never deletes such a copy. "
        "slotctl refuses to start a primary that has no data file if a Redis or Valkey replica "
        "still has its keys. If any replica is already running and has keys, the primary is "
        "started only if it has an append-only file. Unless the nodes were stopped cleanly with "
        "slotctl down, the command then checks for lost keys, as slotctl check does, and compares "
        "the number of keys without an expiry on each replica that was already running. Apart "
        "from that comparison, it can miss older values, and the loss of less than half of a "
        "shard's keys.\n"
        "With --tls, the nodes of a new directory accept only TLS. A CA and certificates for the "
        "nodes and for clients are created in DIR/tls; later, up and down find them there.",
    .options = { [UP_DIR] = { "--dir", "DIR", "directory for the nodes' files" },
        [UP_NODES] = { "--nodes", "N", "number of nodes (default: as many as DIR has, or 6)" },
        [UP_PORT] = { "--port", "P",
            "port of the first node; the others use the following ports (default: as in DIR, or "
            "7001)" },
        [UP_REPLICAS] = { "--replicas", "N", "replicas per primary (default 1)" },
        [UP_SERVER] = { "--server", "PATH",
            "server executable (default: as in DIR, or the slotd next to slotctl); redis-server "
            "works too" } },
    .examples = { { "slotctl up --dir demo", "Starts six nodes on ports 7001 to 7006: three "
                                             "primaries with one replica each." },
        { "slotctl up --dir secure --tls", "Does the same with TLS, and prints how to connect." } },
    .whole_timeout = true,
    .own_nodes = true,
    .fields = up_fields,
    .plans = true,
    .check = up_check,
    .run = up_run,
};
