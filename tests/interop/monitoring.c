/* slotd has the fields of INFO and CLUSTER INFO, and the directives, of Redis 8 and Valkey 9.1.
 * tests/integration/info.c checks what the fields count. */
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include <fnmatch.h>
#include <string.h>

TestSuite(monitoring, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

/* Patterns for the fields that slotd doesn't have. */
static const char *const missing_names[] = {
    /* They depend on the commands that have been run. */
    "cmdstat_*", "latency_percentiles_*", "errorstat_*",
    /* Tools would take slotd for Valkey. */
    "valkey_version", "valkey_release_stage",
    /* They belong to mechanisms that slotd doesn't have. */
    "module", "clients_hz", "io_threaded_accept_processed", "io_threaded_freed_objects",
    "io_threaded_poll_processed", "slot_migration_fork_in_progress",
    "cluster_slot_migration_*active_trim_*",
    /* slotd doesn't measure these. */
    "io_threaded_total_prefetch_*", "mem_overhead_db_hashtable_rehashing", "mem_cluster_slot_*",
    "total_net_cluster_slot_*", "expired_keys_with_volatile_items_stale_perc"
};

static bool may_be_missing(const char *name)
{
    for (size_t i = 0; i < sizeof(missing_names) / sizeof(*missing_names); i++)
        if (fnmatch(missing_names[i], name, 0) == 0)
            return true;
    return false;
}

static void expect_fields(const char *ours, const char *theirs)
{
    int count = 0;
    for (const char *line = theirs; *line; line += strspn(line, "\r\n")) {
        const char *name = scratch_printf("%.*s", (int)strcspn(line, ":\r\n"), line);
        if (name[0] != '#' && !may_be_missing(name)) {
            cr_expect_not_null(info_field(ours, name), "the field %s is missing", name);
            count++;
        }
        line += strcspn(line, "\r\n");
    }
    cr_expect_gt(count, 10);
}

static void expect_directives(struct node *node, struct node *peer)
{
    const redisReply *all = client_command_kept(node_client(peer), "CONFIG GET *");
    cr_assert_gt(all->elements, 200);
    for (size_t i = 0; i < all->elements; i += 2) {
        const char *name = all->element[i]->str;
        const redisReply *one = client_command_kept(node_client(node), "CONFIG GET %s", name);
        cr_expect(one->elements == 2, "the directive %s is missing", name);
    }
}

/* version: the beginning of a line of INFO. Later versions have more names. */
static void compare_names(const char *peer_name, const char *version)
{
    if (!server_is_slotd())
        cr_skip_test("the server under test is not slotd");
    struct node *peer = node_start_program(node_find_peer(peer_name), "cluster-enabled yes\n");
    const char *info = node_text(peer, "INFO everything");
    if (strstr(info, version) == NULL)
        cr_skip_test("the other server has no %s", version);
    struct node *node = node_start("cluster-enabled yes\navailability-zone west\n");
    expect_fields(node_text(node, "INFO everything"), info);
    expect_fields(node_text(node, "CLUSTER INFO"), node_text(peer, "CLUSTER INFO"));
    expect_directives(node, peer);
}

Test(monitoring, has_the_names_of_valkey_9_1)
{
    compare_names("valkey", "valkey_version:9.1.");
}

Test(monitoring, has_the_names_of_redis_8_6)
{
    compare_names("redis-8.6", "redis_version:8.6.");
}
