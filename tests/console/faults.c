/* Nodes fail, and slotctl is killed, in the middle of each of its operations. Whatever happens, the
 * operation ends, and `slotctl resume` and `fix` restore the cluster: all slots are served, and
 * each key is there once, with its value.
 *
 * FAULT_ROUNDS=N does N random operations with random faults, from RANDOM_SEED. */
#include "common/slot.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_faults, .init = nodes_begin, .fini = nodes_end, .timeout = 36000);

enum { KEYS = 3000, PRIMARIES = 3, SHORT_MS = 3000, LONG_MS = 14000, END_MS = 90000 };

/* --- the cluster --- */

static struct cluster *cluster;
static struct node *spare; /* isn't in the cluster */
static struct node *other; /* a single server with the same keys */

/* With everysec, a redis-server that is killed loses writes that it had held back during a slow
 * fsync. */
static const char config[] =
    "cluster-enabled yes\ncluster-node-timeout 1500\nappendonly yes\nappendfsync no\n"
    "maxmemory-policy noeviction\n"
    "cluster-require-full-coverage no\ncluster-allow-replica-migration no\n";

static void start_other(void)
{
    other = node_start_program("redis-server", "appendonly yes\nappendfsync no\n");
    for (int i = 0; i < KEYS; i++)
        client_queue(node_client(other), "SET key:%d value-of-key:%d", i, i);
    client_expect_success(node_client(other), KEYS);
}

static const char *backup_folder(void)
{
    return scratch_path("backup");
}

static void start_cluster(void)
{
    start_other();
    cluster = cluster_start(PRIMARIES, 1, "%s", config + strlen("cluster-enabled yes\n"));
    spare = node_start("%s", config);
    cluster_fill(cluster, "key:", KEYS);
    slotctl_wait_clean(cluster);
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(cluster), backup_folder()), 0, "%s",
        slotctl_output);
}

/* The n-th primary; n wraps around. */
static struct node *primary(int n)
{
    struct node *found[32];
    int count = 0;
    for (int i = 0; i < cluster->count; i++)
        if (node_has_role(cluster->nodes[i], "master"))
            found[count++] = cluster->nodes[i];
    cr_assert_gt(count, 1);
    return found[n % count];
}

/* --- operations: each returns the arguments of slotctl --- */

struct roles {
    int n;                        /* which primary is the source */
    struct node *source, *target; /* what the operation works with most */
};

static const char *reshard(struct roles *roles)
{
    return scratch_printf("reshard --from %d --to %d --slots 400", node_port(roles->source),
        node_port(roles->target));
}

static const char *rebalance(struct roles *roles)
{
    return scratch_printf("rebalance --weight %d=0", node_port(roles->source));
}

static const char *rebalance_all(struct roles *roles)
{
    return "rebalance";
}

static const char *failover(struct roles *roles)
{
    struct node *replica = cluster_replica_of(cluster, roles->source);
    if (replica != NULL)
        roles->target = replica;
    return scratch_printf("failover %d", node_port(roles->source));
}

static const char *replace(struct roles *roles)
{
    roles->target = spare;
    return scratch_printf("replace %d %s", node_port(roles->source), node_address(spare));
}

static const char *rolling(struct roles *roles)
{
    return "rolling --no-restart --at primaries sleep 0.2";
}

static const char *config_set(struct roles *roles)
{
    return scratch_printf("config set maxmemory-samples %d", 5 + roles->n);
}

static const char *add(struct roles *roles)
{
    roles->target = spare;
    return scratch_printf("add %s --to %d", node_address(spare), node_port(roles->source));
}

static const char *remove_node(struct roles *roles)
{
    cr_assert_eq(
        slotctl("-p %d --yes %s", node_port(roles->source), add(roles)), 0, "%s", slotctl_output);
    return scratch_printf("remove %d", node_port(spare));
}

static void delete_all_keys(const struct roles *roles)
{
    cr_assert_eq(slotctl("-p %d --yes call --at primaries FLUSHALL", node_port(roles->source)), 0,
        "%s", slotctl_output);
}

static const char *restore(struct roles *roles)
{
    delete_all_keys(roles);
    return scratch_printf("restore %s", backup_folder());
}

/* All keys are lost, and come from elsewhere. */
static const char *import(struct roles *roles)
{
    delete_all_keys(roles);
    roles->source = other;
    return scratch_printf("import %s", node_address(other));
}

enum {
    RESHARD,
    REBALANCE,
    EMPTY,
    FAILOVER,
    REPLACE,
    ROLLING,
    CONFIG_SET,
    ADD,
    REMOVE,
    IMPORT,
    RESTORE,
    OPERATIONS
};

static const struct {
    const char *(*line)(struct roles *roles);
    int lasts_ms; /* about */
} operations[OPERATIONS] = {
    [RESHARD] = { reshard, 1000 },
    [REBALANCE] = { rebalance_all, 2000 },
    [EMPTY] = { rebalance, 2000 },
    [FAILOVER] = { failover, 300 },
    [REPLACE] = { replace, 4000 },
    [ROLLING] = { rolling, 4000 },
    [CONFIG_SET] = { config_set, 50 },
    [ADD] = { add, 1000 },
    [REMOVE] = { remove_node, 500 },
    [IMPORT] = { import, 200 },
    [RESTORE] = { restore, 200 },
};

/* --- faults --- */

enum fault {
    KILL_SOURCE,
    KILL_TARGET,
    PAUSE_SOURCE,
    PAUSE_TARGET,
    FULL_TARGET,
    KILL_SLOTCTL,
    STOP_SLOTCTL,
    FAULTS
};

static const char *const fault_names[] = { "source killed", "target killed", "source paused",
    "target paused", "target's memory full", "slotctl killed", "slotctl interrupted" };

static void fail(enum fault fault, const struct roles *roles, pid_t slotctl_pid)
{
    switch (fault) {
    case KILL_SOURCE:
        node_kill(roles->source);
        break;
    case KILL_TARGET:
        node_kill(roles->target);
        break;
    case PAUSE_SOURCE:
        node_pause(roles->source);
        break;
    case PAUSE_TARGET:
        node_pause(roles->target);
        break;
    case FULL_TARGET:
        node_try(roles->target, "CONFIG SET maxmemory 1");
        break;
    case KILL_SLOTCTL:
        kill(slotctl_pid, SIGKILL);
        break;
    default:
        kill(slotctl_pid, SIGTERM);
    }
}

static void heal(enum fault fault, const struct roles *roles)
{
    if (fault == KILL_SOURCE || fault == KILL_TARGET)
        node_restart(fault == KILL_SOURCE ? roles->source : roles->target);
    else if (fault == PAUSE_SOURCE || fault == PAUSE_TARGET)
        node_resume(fault == PAUSE_SOURCE ? roles->source : roles->target);
    else if (fault == FULL_TARGET)
        node_expect(roles->target, "OK", "CONFIG SET maxmemory 0");
}

/* --- recovery --- */

/* Whether the node knows others. */
static bool is_member(struct node *node)
{
    const char *known = info_field(node_try(node, "CLUSTER INFO"), "cluster_known_nodes");
    return known != NULL && strcmp(known, "1") != 0;
}

/* A node that replaced another is in the cluster, and the other isn't. */
static void find_spare(void)
{
    for (int i = 0; i < cluster->count; i++) {
        struct node *node = cluster->nodes[i];
        if (!is_member(node) && is_member(spare)) {
            cluster->nodes[i] = spare;
            spare = node;
        }
    }
}

/* The port of a member that isn't one of these. */
static int other_port(const struct node *a, const struct node *b)
{
    for (int i = 0; i < cluster->count; i++)
        if (cluster->nodes[i] != a && cluster->nodes[i] != b && is_member(cluster->nodes[i]))
            return node_port(cluster->nodes[i]);
    cr_assert_fail("no node is in the cluster");
    return 0;
}

/* Of a shard that has three nodes, one replica leaves: the spare node, if it isn't the primary. */
static void remove_spare(void)
{
    struct node *replica = is_member(spare) ? cluster_replica_of(cluster, spare) : NULL;
    for (int i = 0; i < cluster->count && replica != NULL; i++) {
        if (cluster->nodes[i] == replica) {
            cluster->nodes[i] = spare;
            spare = replica;
        }
    }
    if (is_member(spare))
        cr_expect_eq(slotctl("-p %d --yes remove %d", other_port(spare, NULL), node_port(spare)), 0,
            "%s", slotctl_output);
}

static bool has_slots(struct node *node)
{
    const char *line = cluster_nodes_line(node, node), *end = strstr(line, "connected");
    return end != NULL && strchr(end, ' ') != NULL;
}

/* A redis-server that was down while its slots went to several nodes comes back as a primary
 * without slots. */
static void make_replicas(void)
{
    for (int i = 0; i < cluster->count; i++) {
        struct node *primary = cluster->nodes[i];
        for (int k = 0; k < cluster->count && has_slots(primary); k++) {
            struct node *idle = cluster->nodes[k];
            if (cluster_replica_of(cluster, primary) == NULL && is_member(idle) &&
                node_has_role(idle, "master") && !has_slots(idle))
                slotctl("-p %d --yes add %s --to %d", node_port(primary), node_address(idle),
                    node_port(primary));
        }
    }
}

/* Replicas have as many keys as their primaries; otherwise the next failover loses some. */
static bool replicas_are_complete(void)
{
    for (int i = 0; i < cluster->count; i++) {
        struct node *primary = cluster->nodes[i];
        if (!node_has_role(primary, "master"))
            continue;
        struct node *replica = cluster_replica_of(cluster, primary);
        if (replica != NULL && node_integer(replica, "DBSIZE") != node_integer(primary, "DBSIZE"))
            return false;
    }
    return true;
}

/* Names a key that its owner lacks, and how many keys each node has in its slot. */
static const char *describe_loss(void)
{
    for (int i = 0; i < KEYS; i++) {
        const char *key = scratch_printf("key:%d", i);
        struct node *owner = cluster_owner_of_key(cluster, key);
        const char *exists = owner != NULL ? node_try(owner, "EXISTS %s", key) : NULL;
        if (exists == NULL || strcmp(exists, "1") == 0)
            continue;
        unsigned slot = slot_of_key(bytes_of(key));
        const char *text = scratch_printf("%d hasn't %s; in slot %u", node_port(owner), key, slot);
        for (int k = 0; k < cluster->count; k++) {
            struct node *node = cluster->nodes[k];
            text = scratch_printf("%s, %d has %s", text, node_port(node),
                node_try(node, "CLUSTER COUNTKEYSINSLOT %u", slot));
        }
        return text;
    }
    return "each owner has its keys";
}

static void bring_home(const char *what, const char *said)
{
    const char *log = "";
    for (int tries = 0; tries < 5; tries++) {
        int port = other_port(NULL, NULL);
        json_t *list = slotctl_json(0, "-p %d resume", port);
        json_t *entry = json_array_get(json_object_get(list, "operations"), 0);
        int number = (int)json_integer_value(json_object_get(entry, "number"));
        json_decref(list);
        int code = number > 0 ? slotctl("-p %d --yes resume %d", port, number) : 0;
        log = scratch_printf("%s\nresume %d: %d\n%s", log, number, code, slotctl_output);
        int fixed = slotctl("-p %d --yes fix", port);
        log = scratch_printf("%s\nfix: %d\n%s", log, fixed, slotctl_output);
        if (code == 0 && fixed == 0 && number == 0)
            break;
        make_replicas();
    }
    find_spare();
    remove_spare();
    int healthy = wait_for(30000, cluster_is_healthy(cluster));
    int wrong = healthy ? cluster_count_wrong(cluster, "key:", KEYS) : -1;
    int64_t keys = cluster_count_keys(cluster);
    bool complete = wait_for(5000, replicas_are_complete());
    if (!healthy || wrong != 0 || keys != KEYS || !complete)
        cr_assert_fail("%s: healthy %d, %d keys wrong, %lld keys in all, replicas complete %d; %s\n"
                       "it said:\n%s\nthen:%s\nnow:%s",
            what, healthy, wrong, (long long)keys, complete, describe_loss(), said, log,
            (slotctl("-p %d check", other_port(NULL, NULL)), slotctl_output));
}

/* Runs an operation with a fault after some time, and restores the cluster. */
static void run_case(int operation, enum fault fault, int n, int after_ms, int lasts_ms)
{
    struct roles roles = { .n = n, .source = primary(n), .target = primary(n + 1) };
    const char *line = operations[operation].line(&roles);
    const char *what = scratch_printf("%s, %s after %d ms", line, fault_names[fault], after_ms);
    const char *output = scratch_path("output");
    int status = 0;
    unlink(output); /* of the last case */
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes %s", other_port(roles.source, roles.target), line));
    wait_for(20000, file_size(output) > 0 || slotctl_has_ended(pid));
    usleep((useconds_t)after_ms * 1000); /* times the fault; not a wait for a condition */
    fail(fault, &roles, pid);
    wait_at_most(
        lasts_ms, slotctl_has_ended(pid)); /* some operations wait until the node is back */
    heal(fault, &roles);
    if (!wait_for(END_MS, waitpid(pid, &status, WNOHANG) == pid)) {
        kill(pid, SIGKILL);
        shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "cat %s", output);
        cr_assert_fail("%s: slotctl doesn't end: %s", what, slotctl_output);
    }
    shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "cat %s", output);
    const char *said = slotctl_output;
    fprintf(stderr, "%s: status %x\n", what, status);
    if (getenv("FAULT_ROUNDS") != NULL)
        fprintf(stderr, "%s\n", said);
    bring_home(what, said);
}

/* Some cases that are quick, and show each fault. */
static const struct {
    int operation;
    enum fault fault;
    int after_ms;
} cases[] = {
    { RESHARD, KILL_SOURCE, 300 },
    { RESHARD, FULL_TARGET, 100 },
    { REBALANCE, KILL_SLOTCTL, 300 },
    { FAILOVER, PAUSE_SOURCE, 0 },
    { REPLACE, KILL_SLOTCTL, 600 },
    { ROLLING, STOP_SLOTCTL, 300 },
    { IMPORT, PAUSE_TARGET, 0 },
    { IMPORT, KILL_SOURCE, 20 },
    { RESTORE, PAUSE_TARGET, 0 },
    { ADD, KILL_TARGET, 0 },
};

static void operations_survive_faults(void)
{
    const char *rounds = getenv("FAULT_ROUNDS"), *seed = getenv("RANDOM_SEED");
    unsigned first = seed != NULL ? (unsigned)atoi(seed) : (unsigned)getpid();
    start_cluster();
    for (size_t i = 0; rounds == NULL && i < sizeof cases / sizeof *cases; i++)
        run_case(cases[i].operation, cases[i].fault, (int)i, cases[i].after_ms, SHORT_MS);
    if (rounds != NULL)
        fprintf(stderr, "RANDOM_SEED=%u\n", first);
    srandom(first);
    for (int i = 0; rounds != NULL && i < atoi(rounds); i++) {
        int operation = (int)(random() % OPERATIONS);
        int after = (int)(random() % (operations[operation].lasts_ms + 200));
        int lasts = random() % 2 == 0 ? SHORT_MS : LONG_MS; /* MIGRATE waits for 10 s */
        run_case(
            operation, (enum fault)(random() % FAULTS), (int)(random() % PRIMARIES), after, lasts);
    }
}

TEST_BOTH(console_faults, operations_survive_faults, LONG_TEST)
