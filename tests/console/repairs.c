/* Everything that an interrupted move of slots can leave behind, including a move by redis-cli or
 * `redis-cli
 * --cluster fix`, is done to one cluster at once. `slotctl fix` repairs it and loses no key, also
 * when roles have changed in between, or when fix itself is killed or a node dies in the middle. */
#include "common/slot.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_repairs, .init = nodes_begin, .fini = nodes_end, .timeout = 600);

enum { KEYS = 9 /* of each slot */, PRIMARIES = 3 };

static struct cluster *cluster;

/* --- kinds of damage --- */

/* A slot with its owner and the two other primaries. */
struct place {
    const char *tag; /* of its keys: "{tag}:0" to "{tag}:8" */
    unsigned slot;
    struct node *owner, *target, *third;
};

static void import(const struct place *place, struct node *node)
{
    node_expect(node, "OK", "CLUSTER SETSLOT %u IMPORTING %s", place->slot, node_id(place->owner));
}

static void migrate_to(const struct place *place, struct node *node)
{
    node_expect(place->owner, "OK", "CLUSTER SETSLOT %u MIGRATING %s", place->slot, node_id(node));
}

/* Three of the nine keys are at this node, and nowhere else. */
static void put_keys(const struct place *place, struct node *node, int first)
{
    if (node != place->owner)
        import(place, node);
    for (int i = first; i < first + 3; i++) {
        node_expect(place->owner, "1", "DEL %s:%d", place->tag, i);
        if (node != place->owner)
            node_expect(node, "OK", "ASKING");
        node_expect(node, "OK", "SET %s:%d %d", place->tag, i, i);
    }
    if (node != place->owner)
        node_expect(node, "OK", "CLUSTER SETSLOT %u STABLE", place->slot);
}

static void only_migrates(const struct place *place)
{
    put_keys(place, place->target, 0);
    migrate_to(place, place->target);
}

static void only_imports(const struct place *place)
{
    put_keys(place, place->target, 0);
    import(place, place->target);
}

static void is_half_moved(const struct place *place)
{
    only_migrates(place);
    import(place, place->target);
}

static void is_imported_elsewhere(const struct place *place)
{
    put_keys(place, place->target, 0);
    put_keys(place, place->third, 3);
    migrate_to(place, place->target);
    import(place, place->third);
}

static void is_imported_twice(const struct place *place)
{
    put_keys(place, place->target, 0);
    put_keys(place, place->third, 3);
    import(place, place->target);
    import(place, place->third);
}

static void migrates_and_is_imported_twice(const struct place *place)
{
    is_imported_twice(place);
    migrate_to(place, place->third);
}

static void has_keys_elsewhere(const struct place *place)
{
    put_keys(place, place->target, 0);
    put_keys(place, place->third, 3);
}

static const struct {
    const char *name;
    void (*make)(const struct place *place);
    bool loses_owner; /* at the end, because then the cluster is down */
} damages[] = {
    { "only migrates", only_migrates, false },
    { "is only imported", only_imports, false },
    { "is half moved", is_half_moved, false },
    { "migrates, and is imported elsewhere", is_imported_elsewhere, false },
    { "is imported twice", is_imported_twice, false },
    { "migrates, and is imported twice", migrates_and_is_imported_twice, false },
    { "has keys elsewhere", has_keys_elsewhere, false },
    { "has no owner, and keys at three nodes", has_keys_elsewhere, true },
    { "has no owner, but migrates", only_migrates, true },
    { "has no owner, but is imported", only_imports, true },
    { "has no owner, but is half moved", is_half_moved, true },
    { "has no owner, but is imported twice", is_imported_twice, true },
};

enum { DAMAGES = sizeof damages / sizeof *damages };

/* --- making and checking them --- */

/* A tag for each kind of damage: "{0}" and so on. */
static struct place place_of(int damage)
{
    struct place place = { .tag = scratch_printf("{%d}", damage) };
    place.slot = slot_of_key(bytes_of(place.tag));
    place.owner = cluster_owner_of_slot(cluster, place.slot);
    for (int i = 0; i < cluster->count; i++) {
        struct node *node = cluster->nodes[i];
        if (node == place.owner || !node_has_role(node, "master"))
            continue;
        place.third = place.target != NULL ? node : place.third;
        place.target = place.target != NULL ? place.target : node;
    }
    return place;
}

static void damage_all(void)
{
    for (int d = 0; d < DAMAGES; d++) {
        struct place place = place_of(d);
        for (int i = 0; i < KEYS; i++)
            node_expect(place.owner, "OK", "SET %s:%d %d", place.tag, i, i);
        damages[d].make(&place);
    }
    for (int d = 0; d < DAMAGES; d++) {
        struct place place = place_of(d);
        if (damages[d].loses_owner)
            node_expect(place.owner, "OK", "CLUSTER DELSLOTS %u", place.slot);
    }
}

static void expect_repaired(const char *when, const char *options)
{
    int port = cluster_first_port(cluster);
    cr_assert_eq(slotctl("-p %d fix --yes %s", port, options), 0, "%s: %s", when, slotctl_output);
    const char *said = slotctl_output;
    expect_clean(port);
    for (int d = 0; d < DAMAGES; d++) {
        struct place place = place_of(d);
        for (int i = 0; i < KEYS; i++) {
            const char *value = node_try(place.owner, "GET %s:%d", place.tag, i);
            cr_assert_str_eq(value, scratch_printf("%d", i), "%s: slot %u %s: key %d at %d is %s",
                when, place.slot, damages[d].name, i, node_port(place.owner), value);
        }
    }
    cr_expect_eq(
        cluster_count_keys(cluster), DAMAGES * KEYS, "%s: each key is there once: %s", when, said);
}

/* Each owner and each target hands over to its replica, after the damage was done. */
static void damage_is_repaired_after_failovers(void)
{
    cluster = cluster_start(PRIMARIES, 1, "");
    damage_all();
    for (int i = 0; i < PRIMARIES; i++) {
        struct node *replica = cluster_replica_of(cluster, cluster->nodes[i]);
        node_expect(replica, "OK", "CLUSTER FAILOVER");
        wait_until(20000, node_has_role(replica, "master"));
    }
    expect_repaired("after failovers", "");
}

TEST_BOTH(console_repairs, damage_is_repaired_after_failovers, LONG_TEST)

/* --- fix doesn't end --- */

/* A node dies, and comes back. */
static void restart_node(void)
{
    struct node *node = cluster->nodes[random() % cluster->count];
    node_kill(node);
    node_restart(node);
}

static bool has_begun(const char *output)
{
    return file_exists(output) && strstr(file_read(output, NULL), " s  ") != NULL;
}

/* Starts fix, and interrupts it when it has begun to change something: with a signal, or (0)
 * because a node dies. Returns whether it completed the repair anyway. */
static bool interrupt_fix(const char *options, int signal)
{
    const char *output = scratch_path("fix.out");
    useconds_t after_us = (useconds_t)(random() % 50000);
    int status;
    unlink(output);
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d fix --yes %s", cluster_first_port(cluster), options));
    wait_until(30000, has_begun(output) || slotctl_has_ended(pid));
    usleep(after_us); /* it may be anywhere then */
    if (signal != 0)
        kill(pid, signal);
    else
        restart_node();
    waitpid(pid, &status, 0);
    return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

/* FAULT_ROUNDS=N interrupts it N times, at moments from RANDOM_SEED. The stray keys of a slotd node
 * that has restarted are leftovers, which must be merged. */
static void interrupted_fix_continues(void)
{
    static const int signals[] = { SIGKILL, SIGINT, SIGKILL, SIGINT, 0 };
    enum { SIGNALS = sizeof signals / sizeof *signals };
    const char *rounds = getenv("FAULT_ROUNDS"), *seed = getenv("RANDOM_SEED");
    unsigned first = seed != NULL ? (unsigned)atoi(seed) : (unsigned)getpid();
    cluster = cluster_start(PRIMARIES, 0, "appendonly yes\nappendfsync no\n");
    damage_all();
    srandom(first);
    for (int i = 0; i < (rounds != NULL ? atoi(rounds) : SIGNALS); i++) {
        if (interrupt_fix("", signals[i % SIGNALS]) && rounds != NULL) {
            expect_repaired(scratch_printf("RANDOM_SEED=%u", first), "--merge all");
            damage_all();
        }
    }
    expect_repaired(scratch_printf("RANDOM_SEED=%u", first), "--merge all");
}

TEST_BOTH(console_repairs, interrupted_fix_continues, LONG_TEST)

/* --- a dead primary --- */

/* No replica has its keys. Its slots go to others only where the loss is accepted. */
static void slots_of_a_dead_primary_are_given_up(void)
{
    enum { ALL = 3000 };
    cluster = cluster_start(PRIMARIES, 0, "cluster-node-timeout 1000\n");
    struct node *dead = cluster->nodes[2];
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "key:", ALL);
    int64_t lost = node_integer(dead, "DBSIZE");
    node_kill(dead);
    wait_until(20000, cluster_sees(cluster->nodes[0], dead, "fail"));
    cr_expect_eq(slotctl("-p %d fix --yes", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("First start %d again", node_port(dead))), "%s",
        slotctl_output);
    cr_expect(slotctl_printed("--accept-loss 10922-16383"), "%s", slotctl_output);

    interrupt_fix("--accept-loss all", SIGKILL);
    interrupt_fix("--accept-loss all", SIGINT);
    slotctl("-p %d fix --yes --accept-loss all", port);
    cr_expect_eq(slotctl("-p %d remove %d --yes", port, node_port(dead)), 0, "%s", slotctl_output);
    cr_expect(slotctl("-p %d check", port) != 0 && slotctl_printed("has given up the keys"), "%s",
        slotctl_output);
    slotctl("-p %d check --dismiss", port);
    expect_clean(port);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", ALL), lost);
    cr_expect_eq(cluster_count_keys(cluster), ALL - lost);
}

TEST_BOTH(console_repairs, slots_of_a_dead_primary_are_given_up)
