/* Which acknowledged writes survive which fault, with which settings.
 *
 * Each test is a fault. A primary has a replica on another host (see hosts.h). Clients write to it
 * while the fault happens. When all nodes are back, each acknowledged write has to be there once.
 * Some faults happen while the clients' slot moves atomically from that primary, or to it.
 *
 * `make test` looks at the weakest settings that promise this, once. `make faults` sets
 * FAULT_ROUNDS: then all settings are tried, with redis-server as well, and a table is printed. */
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/hosts.h"
#include "tests/support/pushers.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/small_disk.h"
#include "tests/support/wait.h"
#include <criterion/hooks.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

TestSuite(guarantees, .init = nodes_begin, .fini = nodes_end, .timeout = 3600);

enum {
    NODE_TIMEOUT_MS = 1500,
    LIMIT_MS = 60000,
    CLIENTS = 8,
    DISK_KB = 16 * 1024,
    REPLICA = 3, /* of node 0 */
    SERVERS = 2,
    PARTNER = 1, /* the other end of a move */
    SLOT = 2874, /* of {b1} */
};

enum setting { ALWAYS, EVERYSEC, NO, WAIT, MIN_REPLICAS, SETTINGS };

static const struct {
    const char *name, *config;
    int replicas; /* that WAIT asks for after each write */
} settings[SETTINGS] = {
    [ALWAYS] = { "always", "appendfsync always\n", 0 },
    [EVERYSEC] = { "everysec", "appendfsync everysec\n", 0 },
    [NO] = { "no", "appendfsync no\n", 0 },
    [WAIT] = { "everysec, WAIT 1", "appendfsync everysec\n", 1 },
    [MIN_REPLICAS] = { "everysec, min-replicas-to-write 1",
        "appendfsync everysec\nmin-replicas-to-write 1\nmin-replicas-max-lag 1\n", 0 },
};

static const char *const servers[SERVERS] = { NULL, "redis-server" }; /* NULL: the one under test */

enum fault {
    KILL,
    KILL_ALL,
    HOST,
    ALL_HOSTS,
    PARTITION,
    DISK,
    PAUSE,
    EMPTY,
    UNSYNCED,
    MOST,
    SOURCE_KILL,
    SOURCE_PAUSE,
    SOURCE_PARTITION,
    TARGET_KILL,
    TARGET_PAUSE,
    TARGET_PARTITION,
    FAULTS
};

/* What node 0 is in a move that runs when the fault happens. */
enum role { NO_MOVE, SOURCE, TARGET };

/* ---- The faults ---- */

static void wait_for_takeover(struct cluster *cluster)
{
    wait_until(LIMIT_MS, node_has_role(hosts_node(cluster, REPLICA), "master"));
}

/* Whether the node takes no writes, for whatever reason. redis-server may have ended itself. */
static bool refuses_writes(struct node *node)
{
    const char *reply = node_try(node, "SET {b1} x");
    return reply == NULL || reply[0] == '-';
}

static void kill_primary(struct cluster *cluster)
{
    node_kill(hosts_node(cluster, 0));
    wait_for_takeover(cluster);
    node_launch(hosts_node(cluster, 0));
}

static void kill_all(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++)
        if (node_runs(cluster->nodes[i]))
            kill(node_pid(cluster->nodes[i]), SIGKILL);
    for (int i = 0; i < cluster->count; i++)
        if (node_pid(cluster->nodes[i]) != 0)
            node_wait_exit(cluster->nodes[i], LIMIT_MS);
}

static void start_all(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++)
        node_spawn(hosts_node(cluster, i), NULL);
    for (int i = 0; i < cluster->count; i++)
        node_wait_ready(hosts_node(cluster, i), LIMIT_MS);
}

static void kill_and_start_all(struct cluster *cluster)
{
    kill_all(cluster);
    start_all(cluster);
}

/* For synced_lengths.c, which is loaded into the servers that start after this. */
static void note_synced_lengths(void)
{
    const char *folder = scratch_path("synced");
    cr_assert_eq(shell_run(10000, NULL, "mkdir -p %s", folder), 0);
    setenv("SYNCED_LENGTHS", folder, 1);
    setenv("LD_PRELOAD", program_path("build/tests/synced_lengths.so"), 1);
}

/* The host has lost its memory: what was not synced is not in the file. */
static void lose_unsynced_writes(struct node *node)
{
    const char *output;
    int status = shell_run(10000, &output,
        "for file in %s/appendonlydir/*.incr.aof; do"
        "  length=$(cat \"$SYNCED_LENGTHS/${file//\\//%%}\" 2>/dev/null || echo 0);"
        "  truncate -s \"<$length\" $file || exit 1;"
        "done",
        node_folder(node));
    cr_assert_eq(status, 0, "%s", output);
}

static void lose_host(struct cluster *cluster)
{
    hosts_cut();
    node_kill(hosts_node(cluster, 0));
    lose_unsynced_writes(cluster->nodes[0]);
    wait_for_takeover(cluster);
    hosts_reboot_first();
    node_launch(hosts_node(cluster, 0));
}

static void lose_all_hosts(struct cluster *cluster)
{
    kill_all(cluster);
    for (int i = 0; i < cluster->count; i++)
        lose_unsynced_writes(cluster->nodes[i]);
    start_all(cluster);
}

static void cut_off_primary(struct cluster *cluster)
{
    hosts_cut();
    wait_for_takeover(cluster);
    /* the old primary must have stopped as well */
    wait_until(LIMIT_MS, refuses_writes(hosts_node(cluster, 0)));
    hosts_join();
}

/* The disk of the primary is full. Then all processes are killed, and it has to start from that
 * disk. */
static void fill_disk(struct cluster *cluster)
{
    const char *disk = node_text(hosts_node(cluster, 0), "CONFIG GET dir");
    disk = strchr(disk, '/');
    disk = scratch_printf("%.*s", (int)strcspn(disk, " ]\"\n"), disk);
    shell_run(10000, NULL, "cat /dev/zero >%s/ballast", disk);
    wait_until(LIMIT_MS, refuses_writes(hosts_node(cluster, 0)));
    kill_all(cluster);
    shell_run(10000, NULL, "rm %s/ballast", disk);
    start_all(cluster);
}

static void pause_primary(struct cluster *cluster)
{
    node_pause(hosts_node(cluster, 0));
    wait_for_takeover(cluster);
    node_resume(hosts_node(cluster, 0));
}

/* It is back before any node has noticed its absence, but on a new disk. */
static void empty_primary(struct cluster *cluster)
{
    struct node *primary = hosts_node(cluster, 0);
    node_kill(primary);
    folder_remove(node_path(primary, "appendonlydir"));
    node_launch(primary);
    wait_for(2 * NODE_TIMEOUT_MS, node_has_role(hosts_node(cluster, REPLICA), "master"));
}

/* The replica is a new one, and the primary is killed before the first synchronization. For that
 * replica no data is too old. */
static void kill_primary_of_new_replica(struct cluster *cluster)
{
    const char *id = node_id(hosts_node(cluster, 0));
    node_expect(hosts_node(cluster, 0), "OK", "CONFIG SET repl-diskless-sync-delay 1000");
    struct node *replica = hosts_node(cluster, REPLICA);
    node_expect(replica, "OK", "CLUSTER RESET");
    node_expect(replica, "OK", "CONFIG SET cluster-replica-validity-factor 0");
    node_expect(replica, "OK", "CLUSTER MEET %s %d", hosts_ip(1), node_port(cluster->nodes[1]));
    wait_until(LIMIT_MS, strcmp(node_text(replica, "CLUSTER REPLICATE %s", id), "OK") == 0);
    for (int i = 1; i < REPLICA; i++)
        wait_until(LIMIT_MS, strstr(node_text(hosts_node(cluster, i), "CLUSTER NODES"), " slave "));
    node_kill(hosts_node(cluster, 0));
    wait_at_most(4 * NODE_TIMEOUT_MS, node_has_role(hosts_node(cluster, REPLICA), "master"));
    node_launch(hosts_node(cluster, 0));
}

/* No node can elect the replica. An operator makes it take over before the primaries start
 * again, its own without any data. */
static void lose_most_primaries(struct cluster *cluster)
{
    node_kill(hosts_node(cluster, 1));
    node_kill(hosts_node(cluster, 0));
    folder_remove(node_path(hosts_node(cluster, 0), "appendonlydir"));
    struct node *replica = hosts_node(cluster, REPLICA);
    wait_until(LIMIT_MS, strstr(node_text(replica, "CLUSTER NODES"), "fail") != NULL);
    const char *output;
    shell_run(LIMIT_MS, &output, "'%s' -h %s -p %d --yes fix slots-not-served --accept-loss 0-5460",
        console_path(), hosts_ip(1), node_port(replica));
    cr_assert(node_has_role(hosts_node(cluster, REPLICA), "master"), "%s", output);
    node_launch(hosts_node(cluster, 0));
    node_launch(hosts_node(cluster, 1));
}

static const struct fault_row {
    const char *name;
    void (*inject)(struct cluster *cluster); /* returns when all nodes run again */
    unsigned safe;      /* bits: the weakest settings with which slotd loses nothing */
    bool on_both_sides; /* there are clients on the primary's host, too */
    int run_ms;         /* for the table: how long clients write before the fault, at least */
    enum role role;
    bool is_slow; /* clients get errors for many seconds */
} faults[FAULTS] = {
    [KILL] = { "process killed", kill_primary, 1 << NO, false, 0 },
    [KILL_ALL] = { "all processes killed", kill_and_start_all, 1 << NO, false, 0 },
    [HOST] = { "host lost", lose_host, 1 << WAIT, false, 0 },
    /* longer than `everysec` may lose */
    [ALL_HOSTS] = { "all hosts lost", lose_all_hosts, 1 << ALWAYS, false, 4000 },
    [PARTITION] = { "partition", cut_off_primary, 1 << WAIT, true, 0 },
    [DISK] = { "disk full, then all processes killed", fill_disk, 1 << ALWAYS | 1 << NO, false, 0 },
    [PAUSE] = { "process paused", pause_primary, 1 << NO, false, 0 },
    [EMPTY] = { "primary returns empty", empty_primary, 1 << NO, false, 0 },
    [UNSYNCED] = { "replica never synchronized", kill_primary_of_new_replica, 1 << NO, false, 0,
        .is_slow = true },
    [MOST] = { "most primaries lost, then slotctl fix", lose_most_primaries, 1 << NO, false, 0,
        .is_slow = true },
    [SOURCE_KILL] = { "source of a move killed", kill_primary, 1 << NO, false, 0, SOURCE },
    [SOURCE_PAUSE] = { "source of a move paused", pause_primary, 1 << NO, false, 0, SOURCE },
    [SOURCE_PARTITION] = { "source of a move cut off", cut_off_primary, 1 << WAIT, true, 0,
        SOURCE },
    [TARGET_KILL] = { "target of a move killed", kill_primary, 1 << NO, false, 0, TARGET },
    [TARGET_PAUSE] = { "target of a move paused", pause_primary, 1 << NO, false, 0, TARGET },
    [TARGET_PARTITION] = { "target of a move cut off", cut_off_primary, 1 << WAIT, true, 0,
        TARGET },
};

/* ---- Moves ---- */

/* Without one, the partner would refuse writes with some settings. */
static void add_replica_of_partner(struct cluster *cluster, const char *config)
{
    struct node *partner = hosts_node(cluster, PARTNER);
    struct node *node = cluster->nodes[cluster->count++] = node_start(
        "bind 127.0.0.1 %s\nprotected-mode no\ncluster-enabled yes\ncluster-node-timeout %d\n%s",
        hosts_ip(1), NODE_TIMEOUT_MS, config);
    node_expect(node, "OK", "CLUSTER MEET %s %d", hosts_ip(1), node_port(partner));
    wait_until(
        LIMIT_MS, strcmp(node_text(node, "CLUSTER REPLICATE %s", node_id(partner)), "OK") == 0);
    wait_until(LIMIT_MS, node_info_is(node, "master_link_status", "up"));
    node_expect(node, "OK", "CONFIG SET cluster-replica-no-failover yes");
    hosts_wait_ok(cluster, LIMIT_MS);
}

/* The states of a source at which the faults of successive rounds happen, or a moment later. */
static const char *const states[] = { "snapshotting", "replicating", "waiting-to-pause",
    "failover-paused", "failover-granted", "success", "failed" };
enum { SNAPSHOTTING, PAUSED = 3, SUCCESS = 5 };

/* The index of the state of the newest job; -1: an earlier one. */
static int read_state(struct node *source)
{
    const char *state = strstr(node_text(source, "CLUSTER GETSLOTMIGRATIONS"), "state, ");
    for (int i = 0; state != NULL && i < (int)(sizeof(states) / sizeof(*states)); i++)
        if (strncmp(state + strlen("state, "), states[i], strlen(states[i])) == 0)
            return i;
    return -1;
}

/* Returns when the job has reached the state. Most states last less than a millisecond. */
static void move_until(struct cluster *cluster, int from, int to, int state)
{
    const char *id = node_id(hosts_node(cluster, to));
    struct node *source = hosts_node(cluster, from);
    node_expect(
        source, "OK", "CONFIG SET rdb-key-save-delay %d", state == SNAPSHOTTING ? 20000 : 0);
    node_expect(source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE %d %d NODE %s", SLOT, SLOT, id);
    for (int64_t deadline = wait_deadline(LIMIT_MS); read_state(source) < state; usleep(50))
        cr_assert_lt(now_ms(), deadline);
}

/* The number of the only node that accepts writes to the slot, once no job runs and the other shard
 * has none of its keys except as leftovers; otherwise -1. Nodes 0 and 3 can both remain primaries:
 * see "What is missing" in server/migration/README.md. */
static int find_settled_owner(struct cluster *cluster)
{
    int owner = -1, owners = 0;
    bool has_keys[2] = { false };
    for (int i = 0; i < cluster->count; i++) {
        struct node *node = hosts_node(cluster, i);
        bool has_leftovers = strstr(node_text(node, "INFO cluster"), "cluster_leftover_slots");
        if (strstr(node_text(node, "INFO cluster"), "cluster_slots_") ||
            !strstr(node_text(node, "CLUSTER INFO"), "cluster_state:ok"))
            return -1;
        if (!refuses_writes(node)) {
            owner = i;
            owners++;
        }
        has_keys[i == 0 || i == REPLICA] |=
            !has_leftovers && strcmp(node_text(node, "DBSIZE"), "0") != 0;
    }
    return owners == 1 && has_keys[0] != has_keys[1] ? owner : -1;
}

static int await_owner(struct cluster *cluster)
{
    int owner;
    wait_until(LIMIT_MS, (owner = find_settled_owner(cluster)) >= 0);
    return owner;
}

/* Gives the slot to the source. A job may fail if the machine is busy. */
static void prepare_move(struct cluster *cluster, int source)
{
    for (int owner, tries = 0; (owner = await_owner(cluster)) != source; tries++) {
        cr_assert_lt(tries, 10);
        move_until(cluster, owner, source, SUCCESS);
    }
}

/* ---- Rounds ---- */

static bool makes_table(void)
{
    return getenv("FAULT_ROUNDS") != NULL;
}

/* The results of all tests are lines in this file, for the runner, whose child each test is. */
static const char *results_path(pid_t runner)
{
    static char path[256];
    const char *base = getenv("TMPDIR");
    snprintf(path, sizeof(path), "%s/slotd-faults.%d", base != NULL ? base : "/tmp", (int)runner);
    return path;
}

/* Clients on a host that write to a node: to node 0 or its replica, or to the partner. */
static struct pushers *start_clients(const struct fault_row *fault, struct cluster *cluster,
    int host, int node, enum setting setting)
{
    static int lists; /* a power failure can bring back those of the previous round */
    hosts_enter(host);
    struct pushers_options options = { .list = scratch_printf("{b1}:%d", lists++),
        .clients = CLIENTS,
        .pipeline = 8,
        .replicas = settings[setting].replicas,
        .pause_us = fault->is_slow && !makes_table() ? 10000 : 1000 };
    if (host == 1 && node == 0) {
        options.ip = hosts_ip(0);
        options.other_ip = hosts_ip(1);
        options.other_port = node_port(cluster->nodes[REPLICA]);
    }
    return pushers_start(cluster->nodes[node], &options);
}

static void add_result(struct pushers *pushers, struct node *primary, struct pushers_result *sum)
{
    struct pushers_result one = pushers_check(pushers, primary);
    sum->acknowledged += one.acknowledged;
    sum->lost += one.lost;
    sum->doubled += one.doubled;
    if (one.lost_ms > sum->lost_ms)
        sum->lost_ms = one.lost_ms;
    pushers_free(pushers);
}

/* Makes node 0 the primary again, and removes the lists. */
static void prepare_next_round(struct cluster *cluster)
{
    struct node *first = hosts_node(cluster, 0);
    while (!node_has_role(first, "master")) {
        node_try(first, "CLUSTER FAILOVER");
        wait_at_most(1000, node_has_role(first, "master")); /* a request may get lost */
    }
    hosts_wait_ok(cluster, LIMIT_MS);
    node_expect(hosts_node(cluster, 0), "OK", "FLUSHALL");
}

static void run_round(const struct fault_row *fault, struct cluster *cluster, enum setting setting,
    int round, struct pushers_result *sum)
{
    int source = fault->role == TARGET ? PARTNER : 0;
    if (fault->role != NO_MOVE)
        prepare_move(cluster, source);
    int64_t begun = now_ms();
    struct pushers *there = start_clients(fault, cluster, 1, 0, setting);
    struct pushers *here =
        fault->on_both_sides ? start_clients(fault, cluster, 0, 0, setting) : NULL;
    struct pushers *partner =
        fault->role != NO_MOVE ? start_clients(fault, cluster, 1, PARTNER, setting) : NULL;
    struct pushers *all[] = { there, here, partner };
    wait_until(LIMIT_MS, pushers_acknowledged(source == 0 ? there : partner) >= 500);
    wait_until(LIMIT_MS, source != 0 || here == NULL || pushers_acknowledged(here) >= 500);
    wait_until(LIMIT_MS, !makes_table() || now_ms() - begun >= fault->run_ms);
    if (fault->role != NO_MOVE)
        move_until(cluster, source, PARTNER - source, (PAUSED + round) % (SUCCESS + 1));
    fault->inject(cluster);
    if (fault->role == NO_MOVE)
        hosts_wait_ok(cluster, LIMIT_MS);
    int owner = fault->role != NO_MOVE                            ? await_owner(cluster)
                : node_has_role(hosts_node(cluster, 0), "master") ? 0
                                                                  : REPLICA;
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        if (all[i] != NULL)
            pushers_stop(all[i]);
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        if (all[i] != NULL)
            add_result(all[i], hosts_node(cluster, owner), sum);
}

static struct pushers_result run_cell(
    enum fault fault, enum setting setting, const char *server, int rounds)
{
    struct pushers_result sum = {};
    const char *config_0 = "";
    static const char *disk;
    if (fault == DISK) {
        if (disk == NULL)
            disk = small_disk_mount(DISK_KB);
        cr_assert_eq(shell_run(10000, NULL, "rm -rf %s/*", disk), 0);
        config_0 = scratch_printf("dir %s\ncluster-config-file %s/nodes-%s-%d.conf\n", disk,
            scratch_folder(), server != NULL ? server : "slotd", setting);
    }
    const char *config = scratch_printf(
        "appendonly yes\nauto-aof-rewrite-percentage 0\nrepl-diskless-sync-delay 0\n%s",
        settings[setting].config);
    struct cluster *cluster = NULL;
    bool moves = faults[fault].role != NO_MOVE;
    for (int round = 0; round < rounds; round++) {
        if (round > 0)
            (moves ? kill_all : prepare_next_round)(cluster);
        if (round == 0 || moves)
            cluster = hosts_start_cluster(server, server, NODE_TIMEOUT_MS, config, config_0);
        if (moves)
            add_replica_of_partner(cluster, config);
        run_round(&faults[fault], cluster, setting, round, &sum);
    }
    kill_all(cluster);
    return sum;
}

/* redis-server has no atomic moves. */
static int count_servers(enum fault fault)
{
    return faults[fault].role == NO_MOVE ? SERVERS : 1;
}

static void fill_row(enum fault fault, int rounds)
{
    long lost[SERVERS] = {};
    for (int server = 0; server < count_servers(fault); server++)
        for (enum setting setting = 0; setting < SETTINGS; setting++) {
            struct pushers_result sum = run_cell(fault, setting, servers[server], rounds);
            FILE *results = fopen(results_path(getppid()), "a");
            cr_assert_not_null(results);
            fprintf(results, "%d %d %d %ld %ld %ld %lld\n", fault, setting, server,
                sum.acknowledged, sum.lost, sum.doubled, (long long)sum.lost_ms);
            fclose(results);
            lost[server] += sum.lost;
        }
    /* The table in README.md. In a single round, redis-server may be lucky. */
    if (fault == EMPTY || fault == UNSYNCED || fault == MOST)
        cr_expect(lost[0] == 0 && (lost[1] > 0 || fault == MOST), "%s", faults[fault].name);
}

static void inject(enum fault fault)
{
    hosts_create();
    if (fault == HOST || fault == ALL_HOSTS)
        note_synced_lengths();
    if (makes_table()) {
        fill_row(fault, atoi(getenv("FAULT_ROUNDS")));
        return;
    }
    for (enum setting setting = 0; setting < SETTINGS; setting++) {
        if ((faults[fault].safe & 1u << setting) == 0)
            continue;
        struct pushers_result sum = run_cell(fault, setting, NULL, 1);
        cr_expect(sum.lost == 0 && sum.doubled == 0,
            "%s, appendfsync %s: of %ld acknowledged writes %ld are lost, %ld are there twice",
            faults[fault].name, settings[setting].name, sum.acknowledged, sum.lost, sum.doubled);
    }
}

Test(guarantees, process_killed)
{
    inject(KILL);
}
Test(guarantees, all_processes_killed, VARIANT_TEST)
{
    inject(KILL_ALL);
}
Test(guarantees, host_lost)
{
    inject(HOST);
}
Test(guarantees, all_hosts_lost, VARIANT_TEST)
{
    inject(ALL_HOSTS);
}
Test(guarantees, partition)
{
    inject(PARTITION);
}
Test(guarantees, disk_full, VARIANT_TEST)
{
    inject(DISK);
}
Test(guarantees, process_paused)
{
    inject(PAUSE);
}
Test(guarantees, primary_returns_empty)
{
    inject(EMPTY);
}
Test(guarantees, replica_never_synchronized, VARIANT_TEST)
{
    inject(UNSYNCED);
}
Test(guarantees, most_primaries_lost, VARIANT_TEST)
{
    inject(MOST);
}
Test(guarantees, source_of_a_move_killed, LONG_TEST)
{
    inject(SOURCE_KILL);
}
Test(guarantees, source_of_a_move_paused, LONG_TEST)
{
    inject(SOURCE_PAUSE);
}
Test(guarantees, source_of_a_move_cut_off, LONG_TEST)
{
    inject(SOURCE_PARTITION);
}
Test(guarantees, target_of_a_move_killed, LONG_TEST)
{
    inject(TARGET_KILL);
}
Test(guarantees, target_of_a_move_paused, LONG_TEST)
{
    inject(TARGET_PAUSE);
}
Test(guarantees, target_of_a_move_cut_off, LONG_TEST)
{
    inject(TARGET_PARTITION);
}

/* ---- The table ---- */

struct cell {
    long acknowledged, lost, doubled;
    long long lost_ms;
};

static void print_cell(const struct cell *cell)
{
    if (cell->acknowledged == 0)
        printf("?");
    else
        printf("%ld", cell->lost);
    if (cell->lost > 0)
        printf(" (%.1f s)", (double)(cell->lost_ms / 100 + 1) / 10);
    if (cell->doubled > 0)
        printf(", %ld doubled", cell->doubled);
}

static void print_table(struct cell cells[FAULTS][SETTINGS][SERVERS])
{
    printf(
        "\nLost of all acknowledged writes, with slotd / with redis-server. In brackets: the time "
        "in which\nthose of one fault were acknowledged, at most.\n\n| fault \\ appendfsync |");
    for (int i = 0; i < SETTINGS; i++)
        printf(" %s |", settings[i].name);
    printf("\n|---|---|---|---|---|---|\n");
    for (int fault = 0; fault < FAULTS; fault++) {
        printf("| %s |", faults[fault].name);
        for (int setting = 0; setting < SETTINGS; setting++) {
            for (int server = 0; server < count_servers(fault); server++) {
                printf(server == 0 ? " " : " / ");
                print_cell(&cells[fault][setting][server]);
            }
            printf(" |");
        }
        printf("\n");
    }
    fflush(stdout);
}

ReportHook(POST_ALL)(struct criterion_global_stats *stats)
{
    FILE *results = fopen(results_path(getpid()), "r");
    if (results == NULL)
        return;
    static struct cell cells[FAULTS][SETTINGS][SERVERS];
    struct cell cell;
    unsigned fault, setting, server;
    while (fscanf(results, "%u %u %u %ld %ld %ld %lld", &fault, &setting, &server,
               &cell.acknowledged, &cell.lost, &cell.doubled, &cell.lost_ms) == 7)
        if (fault < FAULTS && setting < SETTINGS && server < SERVERS)
            cells[fault][setting][server] = cell;
    fclose(results);
    unlink(results_path(getpid()));
    print_table(cells);
}
