/* Function libraries belong to no slot. A move must neither lose one nor replace its code. */
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

TestSuite(console_libraries, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

static const char *library_returning(int value)
{
    return scratch_printf(
        "#!lua name=lib\nredis.register_function('f', function() return %d end)", value);
}

/* The source becomes a replica after the move, which has compared the libraries before it waits. */
static void expect_late_library_to_survive(bool conflicts)
{
    struct cluster *cluster = cluster_start_nodes(2, 0, "%s", "");
    struct node *target = cluster->nodes[0], *source = cluster->nodes[1];
    const char *output = scratch_path("reshard.out");
    int port = node_port(target), status;
    cluster_form_unevenly(cluster, 0);
    if (conflicts)
        node_expect(target, "lib", "FUNCTION LOAD %s", library_returning(1));
    node_expect(source, "OK", "CLIENT SETNAME slotctl:elsewhere:1:receives");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes rebalance --weight %d=0", port, node_port(source)));
    wait_until(20000, file_exists(output) && strstr(file_read(output, NULL), "waiting: "));
    node_expect(source, "lib", "FUNCTION LOAD %s", library_returning(2));
    node_expect(source, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    const char *text = file_read(output, NULL);
    cr_expect(conflicts ? status != 0 && strstr(text, "the code of lib differs") : status == 0,
        "%s", text);
    node_expect(conflicts ? source : target, "2", "FCALL f 0");
}

static void a_library_that_is_loaded_during_a_drain_is_copied(void)
{
    expect_late_library_to_survive(false);
}
TEST_BOTH(console_libraries, a_library_that_is_loaded_during_a_drain_is_copied, VARIANT_TEST)

Test(console_libraries, a_drain_stops_if_the_target_has_other_code_for_that_library, CASE_TEST)
{
    expect_late_library_to_survive(true);
}

/* An atomic migration of Redis would bring back the source's code. */
Test(console_libraries, a_library_that_is_replaced_on_a_redis_target_stays, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    setenv("SLOTCTL_MOVE_METHOD", "atomic", 1);
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *output = scratch_path("reshard.out");
    int port = node_port(target), status;
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "lib", "FUNCTION LOAD %s", library_returning(1));
    node_expect(source, "OK", "CLIENT SETNAME slotctl:elsewhere:1:receives");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes reshard --to %d --range 0-9", port, port));
    wait_until(20000, file_exists(output) && strstr(file_read(output, NULL), "waiting: "));
    node_expect(target, "lib", "FUNCTION LOAD REPLACE %s", library_returning(2));
    node_expect(source, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    const char *text = file_read(output, NULL);
    cr_expect(status == 0 && strstr(text, "would replace function libraries"), "%s", text);
    node_expect(target, "2", "FCALL f 0");
}

/* Another move could take the remaining slots at the same time. */
Test(console_libraries, the_highest_slot_stays_with_the_only_copy_of_a_library, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    int port = cluster_first_port(cluster);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "lib", "FUNCTION LOAD %s", library_returning(i));
    const char *reshard = scratch_printf("-p %d --yes reshard --to %d --range", port, port);
    cr_expect_eq(slotctl("%s 16382", reshard), 0, "%s", slotctl_output);
    cr_expect(slotctl("%s 16383", reshard) == 1 && slotctl_printed("its highest slot"), "%s",
        slotctl_output);
}

static void load_library(struct node *node, const char *name, const char *functions)
{
    const char *code = scratch_printf("#!lua name=%s\n", name);
    for (const char *f = functions; *f != '\0'; f++)
        code = scratch_printf(
            "%sredis.register_function('%c', function() return '%s' end)\n", code, *f, name);
    node_expect(node, name, "FUNCTION LOAD %s", code);
}

/* The order in which the libraries are read isn't known, so both directions are tried. */
Test(console_libraries, a_function_that_has_moved_to_another_library_is_imported, CASE_TEST)
{
    struct node *source = node_start(""), *target = node_start_owner("");
    load_library(source, "a", "f");
    load_library(source, "b", "g");
    for (int i = 0; i < 2; i++) {
        node_expect(target, "OK", "FUNCTION FLUSH");
        load_library(target, i == 0 ? "a" : "b", "fg");
        cr_expect_eq(
            slotctl("-p %d --yes import %s --replace", node_port(target), node_address(source)), 0,
            "%s", slotctl_output);
        node_expect(target, "a", "FCALL f 0");
        node_expect(target, "b", "FCALL g 0");
    }
}

Test(console_libraries, no_key_is_evicted_for_a_library, CASE_TEST)
{
    enum { CODE = 2000000, ROOM = 1000000, KEYS = 500 };
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1], *old = node_start("");
    const char *library = scratch_printf("%s --%0*d", library_returning(1), CODE, 0);
    const char *commands[] = { scratch_printf("reshard --to %d --range 0", node_port(target)),
        scratch_printf("import %s", node_address(old)),
        scratch_printf("restore %s", node_path(old, "dump.rdb")) };
    node_expect(source, "lib", "FUNCTION LOAD %s", library);
    node_expect(old, "lib", "FUNCTION LOAD %s", library);
    node_expect(old, "OK", "SAVE");
    cluster_fill(cluster, "{a}k", KEYS);
    node_expect(target, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(target, "used_memory") + ROOM);
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        cr_expect(slotctl("-p %d --yes %s", node_port(source), commands[i]) == 1 &&
                      slotctl_printed("might evict keys"),
            "%s", slotctl_output);
    cr_expect_eq(node_integer(target, "DBSIZE"), KEYS);
}

Test(console_libraries, an_import_loads_them_on_the_successor_of_a_demoted_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1], *old = node_start("");
    const char *output = scratch_path("output");
    int status;
    node_expect(old, "lib", "FUNCTION LOAD %s", library_returning(1));
    node_expect(primary, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes import %s", node_port(primary), node_address(old)));
    wait_until(30000, node_info_number(primary, "blocked_clients") > 0);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(primary, "slave"));
    node_expect(primary, "OK", "CLIENT UNPAUSE");
    waitpid(pid, &status, 0);
    cr_expect_eq(status, 0, "%s", file_read(output, NULL));
    node_expect(replica, "1", "FCALL f 0");
}
