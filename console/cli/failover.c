/* failover: makes a replica the primary of its shard. */
#include "console/cli/cli_count.h"
#include "console/cli/cli_plan.h"
#include "console/operation/last_seen.h"
#include "console/operation/plan_failover.h"

enum { FAILOVER_FORCE, FAILOVER_TAKEOVER, FAILOVER_ACCEPT_LOSS };

static int failover_check(struct cli *cli, const struct cli_arguments *arguments)
{
    if (arguments->values[FAILOVER_FORCE] != NULL && arguments->values[FAILOVER_TAKEOVER] != NULL)
        return cli_fail(cli, CLI_USAGE, "--force and --takeover can't be used together");
    return CLI_DONE;
}

/* A refusal names only the first risk, but --accept-loss accepts all of them. */
static int failover_refuse(
    struct cli *cli, int node, enum plan_failover_mode mode, const struct error *why)
{
    struct plan plan;
    struct error ignored;
    if (mode == PLAN_FAILOVER_PLAIN || strstr(why->text, "--accept-loss") == NULL ||
        !plan_failover_lossy(cli->model, node, mode, RECOVERY_OLD_COPY, &plan, &ignored))
        return cli_fail(cli, CLI_PROBLEM, "%s", why->text);
    int code = cli_fail(cli, CLI_PROBLEM,
        "%s\nwarning: --accept-loss accepts all of the following; --dry-run shows the details. %s",
        why->text, plan_losses(&plan));
    plan_free(&plan);
    return code;
}

static int failover_run(struct cli *cli, const struct cli_arguments *arguments)
{
    bool force = arguments->values[FAILOVER_FORCE] != NULL;
    bool takeover = arguments->values[FAILOVER_TAKEOVER] != NULL;
    struct plan plan;
    struct error error;
    int node, code = cli_read_node(cli, arguments, &node);
    if (code == CLI_DONE && (force || takeover)) {
        cli_count_keys_of_successors(cli, node);
        code = cli_read_node(cli, arguments, &node); /* its index may have changed meanwhile */
    }
    if (code != CLI_DONE)
        return code;
    enum plan_failover_mode mode = takeover ? PLAN_FAILOVER_TAKEOVER
                                   : force  ? PLAN_FAILOVER_FORCE
                                            : PLAN_FAILOVER_PLAIN;
    bool possible =
        arguments->values[FAILOVER_ACCEPT_LOSS] != NULL
            ? plan_failover_lossy(cli->model, node, mode, RECOVERY_OLD_COPY, &plan, &error)
            : plan_failover(cli->model, node, mode, &plan, &error);
    if (possible && !plan_failover_check_consent(cli->model, &plan, &error)) {
        plan_free(&plan);
        possible = false;
    }
    if (!possible)
        return failover_refuse(cli, node, mode, &error);
    code = cli_plan_run(cli, &plan);
    /* Later writes, restarts and failovers could hide whether the new primary has all keys. */
    if (code == CLI_DONE)
        last_seen_update(cli->model, false);
    return code;
}

const struct cli_command failover_command = {
    .name = "failover",
    .usage = "NODE [--force|--takeover] [--accept-loss]",
    .summary = "make a replica the primary of its shard",
    .description =
        "NODE is the replica to promote, or a primary, in which case its most up-to-date replica "
        "is promoted; with --force or --takeover, that primary must be down. Without options, the "
        "replica first receives all writes from the primary, so nothing is lost. (A replica that "
        "lacks the JSON documents is refused; with another implementation of JSON, they may "
        "differ. A Valkey replica is refused if it would delete keys in the slots of other "
        "shards.) Use --force if the primary is down and no replica has taken over automatically: "
        "writes that had not reached the replica are lost. If the replica is outdated, you also "
        "need --accept-loss. --takeover is the last resort when most primaries are down: there is "
        "no vote, so two nodes may claim the same slots for a while.",
    .options = { [FAILOVER_FORCE] = { "--force", NULL, "don't wait for the primary" },
        [FAILOVER_TAKEOVER] = { "--takeover", NULL,
            "don't wait for a vote of the other primaries either" },
        [FAILOVER_ACCEPT_LOSS] = { "--accept-loss", NULL,
            "take over even if the replica is outdated or has skipped writes, if keys will be "
            "evicted or deleted, or if another shard may then elect an outdated replica" } },
    .examples = { { "slotctl -p 7001 failover 7001",
                      "Promotes a replica of the node on port 7001." },
        { "slotctl -p 7002 failover 7004 --force",
            "Promotes the replica on port 7004, whose primary is down." } },
    .words_min = 1,
    .words_max = 1,
    .plans = true,
    .check = failover_check,
    .run = failover_run,
};
