/* Other writes to a full disk: no existing data is lost, and the node continues when there is room
 * again. The append-only file itself is tested in acknowledged.c and persistence.c. */
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/small_disk.h"
#include "tests/support/wait.h"
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(full_disk, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

static void make_room(const char *disk)
{
    cr_assert_eq(unlink(scratch_printf("%s/filler", disk)), 0);
}

static void wait_until_writable(struct node *node)
{
    wait_until(20000, strcmp(node_text(node, "SET writable 1"), "OK") == 0);
}

static void kill_and_restart(struct node *node)
{
    node_kill(node);
    node_restart(node);
}

Test(full_disk, failed_rewrite_of_the_aof_stops_no_later_writes)
{
    const char *disk = small_disk_mount(2048);
    struct node *node = node_start("dir %s\nappendonly yes\nauto-aof-rewrite-percentage 0\n", disk);
    node_expect(node, "OK", "SET k 1");
    small_disk_fill(disk);
    node_expect(node, "Background append only file rewriting started", "BGREWRITEAOF");
    node_wait_aof_rewrite(node);
    make_room(disk);
    wait_until_writable(node);
    kill_and_restart(node);
    node_expect(node, "[1, 1]", "MGET k writable");
}

/* The write that finds no room is answered, too: with `always` its reply waits for the disk. */
Test(full_disk, client_in_flight_gets_its_error_at_once)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server exits");
    const char *disk = small_disk_mount(2048);
    struct node *node = node_start("dir %s\nappendonly yes\nappendfsync always\n", disk);
    node_expect(node, "OK", "SET k 1");
    bool at_once = false;
    for (int tries = 0; tries < 3 && !at_once; tries++) { /* the machine may be slow for a moment */
        small_disk_fill(disk);
        int64_t deadline = wait_deadline(1000);
        node_expect(node, "-MISCONF *", "SET k %s", scratch_printf("%20000s", "x"));
        at_once = now_ms() < deadline;
        make_room(disk);
        wait_until_writable(node);
    }
    cr_expect(at_once);
}

/* One error in place of two replies would make the client take each later reply for the wrong
 * request. */
Test(full_disk, an_error_for_several_replies_closes_the_connection)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server acknowledges writes that it would forget");
    const char *disk = small_disk_mount(2048);
    struct node *node = node_start("dir %s\nappendonly yes\n", disk);
    struct client *client = client_open(node_port(node));
    small_disk_fill(disk);
    client_queue(client, "PING");
    client_queue(client, "BLPOP q 0.1");
    client_queue(client, "SET k %s", scratch_printf("%9000s", "x"));
    client_expect_next(client, "PONG");
    client_expect_next(client, "-MISCONF *");
    cr_expect_null(client_try(client, "ECHO next"));
    client_close(client);
    make_room(disk);
}

/* The file has none of the data before its first rewrite has succeeded. */
Test(full_disk, writes_are_refused_while_a_new_aof_has_no_room)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server acknowledges writes that it would forget");
    const char *disk = small_disk_mount(2048);
    struct node *node = node_start("dir %s\n", disk);
    node_expect(node, "OK", "SET k 1");
    small_disk_fill(disk);
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    wait_until(10000, strcmp(node_text(node, "SET k 2"), "OK") != 0);
    node_expect(node, "-MISCONF *", "SET k 3");
    const char *value = node_text(node, "GET k");
    node_expect(node, "OK", "CONFIG REWRITE");
    make_room(disk);
    wait_until_writable(node);
    kill_and_restart(node);
    node_expect(node, scratch_printf("[%s, 1]", value), "MGET k writable");
}

/* The node must remember its votes and epochs, and would have to exit if it could not save them. */
Test(full_disk, cluster_goes_on_changing)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server exits");
    const char *disk = small_disk_mount(2048);
    struct node *node = node_start("dir %s\ncluster-enabled yes\n", disk);
    for (int slot = 0; slot < 2000; slot += 2) /* each has a place of its own in the file */
        client_queue(node_client(node), "CLUSTER ADDSLOTS %d", slot);
    client_expect_success(node_client(node), 1000);
    small_disk_fill(disk);
    for (int i = 0; i < 50; i++) {
        node_expect(node, "OK", "CLUSTER DELSLOTS %d", 2 * i);
        node_expect(node, "OK", "CLUSTER ADDSLOTS %d", 2 * i + 1);
    }
    node_expect(node, "BUMPED 1", "CLUSTER BUMPEPOCH");
    kill_and_restart(node);
    node_expect(node, "STILL 1", "CLUSTER BUMPEPOCH");
    cr_expect_eq(info_number(node_text(node, "CLUSTER INFO"), "cluster_slots_assigned"), 1000);
}

Test(full_disk, failed_saves_leave_the_old_files)
{
    const char *disk = small_disk_mount(2048);
    const char *users = scratch_printf("%s/users.acl", disk);
    file_write_text(users, "user bob on nopass ~* +@all\n");
    struct node *node = node_start("dir %s\naclfile %s\n", disk, users);
    node_expect(node, "OK", "SET k 1");
    node_expect(node, "OK", "SAVE");
    small_disk_fill(disk);
    node_expect(node, "OK", "SET k 2");
    node_expect(node, "-ERR *", "SAVE");
    node_expect(node, "OK", "ACL SETUSER alice on");
    node_expect(node, "-ERR *", "ACL SAVE");
    kill_and_restart(node);
    node_expect(node, "1", "GET k");
    node_expect(node, "[bob, default]", "ACL USERS");
}

/* No save point would be reached: nothing changes while writes are refused. */
Test(full_disk, failed_save_stops_no_later_writes)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server refuses writes until somebody sends BGSAVE");
    const char *disk = small_disk_mount(2048);
    struct node *node = node_start("dir %s\nsave 3600 1\n", disk);
    small_disk_fill(disk);
    node_expect(node, "-ERR *", "SAVE"); /* only the client that asks for it is told */
    node_expect(node, "OK", "SET k 1");
    node_expect(node, "Background saving started", "BGSAVE");
    wait_until(10000, strcmp(node_text(node, "SET k 1"), "OK") != 0);
    node_expect(node, "-MISCONF *", "SET k 1");
    make_room(disk);
    wait_until_writable(node);
}

/* The replica keeps what it has until there is room for the snapshot. */
Test(full_disk, replica_is_synced_when_there_is_room)
{
    const char *disk = small_disk_mount(2048);
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start("dir %s\nappendonly yes\n", disk);
    node_expect(primary, "OK", "SET k new");
    node_expect(replica, "OK", "SET k old");
    small_disk_fill(disk);
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(10000, node_log_has(replica, "No space left on device"));
    node_expect(replica, "old", "GET k");
    make_room(disk);
    wait_until(20000, strcmp(node_text(replica, "GET k"), "new") == 0);
    wait_until(20000, node_log_has(replica, "AOF rewrite finished successfully"));
    kill_and_restart(replica);
    node_expect(replica, "new", "GET k");
}

/* The disk fills up when the replica is in sync, and has a complete append-only file. */
static struct node *start_replica_and_fill_disk(
    struct node *primary, const char *disk, const char *config)
{
    struct node *replica = node_start("dir %s\nappendonly yes\n%s", disk, config);
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    node_wait_aof_rewrite(replica);
    small_disk_fill(disk);
    return replica;
}

/* The primary keeps writing. What the replica's file lacks must not fill its memory, and is in
 * the file when there is room. */
Test(full_disk, replica_keeps_little_in_memory, VARIANT_TEST)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server exits, or keeps everything");
    const char *disk = small_disk_mount(2048), *value = scratch_printf("%1000000s", "x");
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = start_replica_and_fill_disk(primary, disk, "");
    for (int i = 0; i < 200; i++)
        node_expect(primary, "OK", "SET k %s", value);
    wait_until(20000, node_in_sync(replica, primary));
    wait_until(30000, node_info_number(replica, "used_memory") < 100 * 1000 * 1000);
    make_room(disk);
    node_expect(primary, "OK", "SET k last");
    wait_until(30000, strcmp(node_text(primary, "WAITAOF 0 1 1000"), "[0, 1]") == 0);
    kill_and_restart(replica);
    node_expect(replica, "last", "GET k");
}

Test(full_disk, shutdown_needs_an_append_only_file_with_the_data, CASE_TEST)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server exits without the data");
    const char *disk = small_disk_mount(2048);
    struct node *node = node_start("dir %s\nshutdown-timeout 1\nrdbcompression no\n", disk);
    node_expect(node, "3000001", "SETRANGE k 3000000 x");
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    wait_until(20000, node_info_is(node, "aof_last_bgrewrite_status", "err"));
    node_expect(node, "-ERR Errors trying to SHUTDOWN*", "SHUTDOWN");
    small_disk_resize(disk, 10000);
    node_expect(node, "OK", "CONFIG SET shutdown-timeout 30");
    node_try(node, "SHUTDOWN");
    cr_assert_eq(node_wait_exit(node, 40000), 0);
    node_add_config(node, "appendonly yes\n");
    node_restart(node);
    node_expect(node, "3000001", "STRLEN k");
}

Test(full_disk, a_replica_does_not_shut_down_without_the_writes_that_it_has_confirmed, CASE_TEST)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server exits when its disk is full");
    const char *disk = small_disk_mount(2048);
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = start_replica_and_fill_disk(primary, disk, "shutdown-timeout 1\n");
    node_expect(primary, "OK", "SET k %s", scratch_printf("%100000s", "x"));
    wait_until(20000, node_info_is(replica, "aof_last_write_status", "err"));
    node_expect(replica, "-ERR Errors trying to SHUTDOWN*", "SHUTDOWN");
    make_room(disk);
    wait_until(20000, node_info_is(replica, "aof_last_write_status", "ok"));
    cr_assert_eq(node_stop(replica), 0);
    node_restart(replica);
    node_expect(replica, "100000", "STRLEN k");
}

Test(full_disk, a_cluster_node_starts_without_room_for_a_new_nodes_conf, CASE_TEST)
{
    const char *disk = small_disk_mount(1000);
    struct node *node = node_start_owner("cluster-config-file %s/nodes.conf\n", disk);
    const char *id = node_id(node);
    node_kill(node);
    small_disk_fill(disk);
    node_restart(node);
    cr_expect_str_eq(node_id(node), id);
}

/* Another process takes all room that becomes free. */
Test(full_disk, a_large_nodes_conf_grows_on_a_full_disk, CASE_TEST)
{
    const char *disk = small_disk_mount(1000);
    struct node *node = node_start_owner("cluster-config-file %s/nodes.conf\n", disk);
    for (unsigned slot = 1; slot < 6000; slot += 2) { /* each adds 5 bytes */
        if (slot > 2000 && slot % 100 == 1)
            small_disk_fill(disk);
        if (slot == 4001) {
            node_kill(node);
            node_restart(node);
        }
        node_expect(node, "OK", "CLUSTER DELSLOTS %u", slot);
    }
    node_expect(node, "OK", "CLUSTER SAVECONFIG");
    node_kill(node);
    node_restart(node);
    cr_expect_str_eq(
        info_field(node_text(node, "CLUSTER INFO"), "cluster_slots_assigned"), "13384");
}

Test(full_disk, a_node_that_cannot_save_nodes_conf_keeps_the_last_copy, CASE_TEST)
{
    struct node *node = node_start_owner("cluster-require-full-coverage no\n");
    const char *temporary = node_path(node, "nodes.conf.tmp");
    node_expect(node, "OK", "SET k v");
    cr_assert(mkdir(temporary, 0700) == 0 && unlink(node_path(node, "nodes.conf")) == 0);
    cr_expect(strstr(node_text(node, "CLUSTER SAVECONFIG"), "error saving"));
    node_expect(node, "OK", "CLUSTER DELSLOTS 1 2");
    node_expect(node, "OK", "CONFIG SET cluster-config-save-behavior sync"); /* not in effect yet */
    node_expect(node, "OK", "CLUSTER ADDSLOTS 2");
    cr_expect(strstr(node_text(node, "CLUSTER INFO"), "save_status:err"));
    node_expect(node, "v", "SET k w GET");
    cr_assert_eq(rmdir(temporary), 0);
    wait_until(20000, strstr(node_text(node, "CLUSTER INFO"), "save_status:err") == NULL);
    cr_expect(strstr(file_read(node_path(node, "nodes.conf"), NULL), " 0 2-16383"));
    cr_assert(mkdir(temporary, 0700) == 0 && unlink(node_path(node, "nodes.conf")) == 0);
    struct raw *raw = raw_open(node_port(node));
    raw_send_text(raw, "CLUSTER ADDSLOTS 1\r\n");
    cr_expect_eq(node_wait_exit(node, 20000), W_EXITCODE(1, 0));
    raw_close(raw);
}
