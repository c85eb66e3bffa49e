/* JSON documents between slotd and Valkey with valkey-json, in both directions: files, replicas,
 * slot moves, and slotctl's import, backup and restore. JSON_MODULE is the path of the module,
 * which has no package. */
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"

static const char *valkey, *with_module;

static void json_begin(void)
{
    nodes_begin();
    setenv("XDG_STATE_HOME", scratch_printf("%s/state", scratch_folder()), 1);
}

TestSuite(json_module, .init = json_begin, .fini = nodes_end, .timeout = 120);

enum { LIMIT = 30000, SLOT = 11298 /* of {d} */ };

static const long long EXPIRY = 99999999999999;
static const char config[] = "repl-diskless-sync-delay 0\ncluster-allow-replica-migration no\n";

static void find_module(void)
{
    const char *module = getenv("JSON_MODULE");
    if (!module || !module[0])
        cr_skip_test("JSON_MODULE is not set to the path of valkey-json's libjson.so");
    valkey = node_find_peer("valkey");
    with_module = scratch_printf("%sloadmodule %s\n", config, module);
}

static struct node *start(bool is_valkey, const char *more)
{
    find_module();
    return node_start_program(
        is_valkey ? valkey : NULL, "%s%s", is_valkey ? with_module : config, more);
}

/* ---- The documents ---- */

static const char *const small[] = { "null", "true", "\"\"", "[]", "{}", "-9223372036854775808",
    "[0,1152921504606846976,9223372036854775807,1.10,-0.0,1e3,2.5E-300,0.1234567890123456789]",
    "\"\\\"\\\\\\b\\f\\n\\r\\t\\u0000\\u0001/ é € 😀\"",
    "{\"\":1,\"a.b\":{\"\\n\":[null,false]},\"a name of more than seven bytes\":\"ü\"}" };

enum { SMALL = sizeof(small) / sizeof(*small), DEEP = SMALL, LARGE, CHANGED, DOCUMENTS };

static const char *document(int index)
{
    const char *text = "1";
    if (index < SMALL)
        return small[index];
    if (index == CHANGED)
        return "{\"n\":3,\"list\":[1,{\"k\":\"v\"}],\"text\":\"ab\",\"new\":true}";
    if (index == DEEP) {
        for (int i = 0; i < 64; i++)
            text = scratch_printf("[{\"a\":%s}]", text);
        return text;
    }
    for (int i = 0; i < 200; i++)
        text = scratch_printf("[%d.50,\"%0100d\"],\"member %d\":%s", i, i, i, text);
    return scratch_printf("{\"first\":%s}", text);
}

static void create_documents(struct node *node)
{
    for (int i = 0; i < CHANGED; i++)
        node_expect(node, "OK", "JSON.SET {d}%d $ %s", i, document(i));
    node_expect(node, "1", "PEXPIREAT {d}0 %lld", EXPIRY);
    node_expect(node, "OK", "JSON.SET {d}%d $ %s", CHANGED,
        "{\"n\":1,\"list\":[1],\"text\":\"a\",\"old\":0}");
}

static void change_document(struct node *node)
{
    node_expect(node, "[3]", "JSON.NUMINCRBY {d}%d $.n 2", CHANGED);
    node_expect(node, "[2]", "JSON.ARRAPPEND {d}%d $.list {\"k\":\"v\"}", CHANGED);
    node_expect(node, "[2]", "JSON.STRAPPEND {d}%d $.text \"b\"", CHANGED);
    node_expect(node, "1", "JSON.DEL {d}%d $.old", CHANGED);
    node_expect(node, "OK", "JSON.SET {d}%d $.new true", CHANGED);
}

static void fill(struct node *node)
{
    create_documents(node);
    change_document(node);
}

static void expect_documents(struct node *node)
{
    cr_assert_eq(node_integer(node, "DBSIZE"), DOCUMENTS);
    /* MIGRATE sends the time that is left, so the expiry moves by the time of the transfer. */
    cr_expect_lt(llabs(node_integer(node, "PEXPIRETIME {d}0") - EXPIRY), LIMIT);
    for (int i = 0; i < DOCUMENTS; i++) {
        const redisReply *reply = client_command_kept(node_client(node), "JSON.GET {d}%d", i);
        cr_expect_str_eq(reply->str, document(i));
    }
}

/* ---- The ways from one server to the other ---- */

/* slotd writes the file that Valkey reads, and Valkey then writes one for slotd. */
Test(json_module, each_reads_the_rdb_file_of_the_other, LONG_TEST)
{
    struct node *from = start(false, "");
    const char *same_folder = scratch_printf("dir %s\n", node_folder(from));
    fill(from);
    for (int is_valkey = 1; is_valkey >= 0; is_valkey--) {
        node_expect(from, "OK", "SAVE");
        from = start(is_valkey, same_folder);
        expect_documents(from);
    }
}

Test(json_module, each_is_a_replica_of_the_other, LONG_TEST)
{
    for (int is_valkey = 0; is_valkey < 2; is_valkey++) {
        struct node *primary = start(is_valkey, ""), *replica = start(!is_valkey, "");
        create_documents(primary);
        node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
        wait_until(LIMIT, node_in_sync(replica, primary));
        change_document(primary);
        wait_until(LIMIT, node_in_sync(replica, primary));
        expect_documents(replica);
        cr_expect_eq(node_info_number(primary, "sync_full"), 1);
    }
}

/* Valkey refuses atomic migrations while valkey-json is loaded. */
Test(json_module, a_replica_with_the_other_implementation_is_no_source_of_a_backup, LONG_TEST)
{
    const char *member = "cluster-enabled yes\n";
    struct node *primary = start(false, member), *replica = start(true, member);
    node_expect(primary, "OK", "CLUSTER ADDSLOTSRANGE 0 16383");
    int port = node_port(primary);
    cr_assert_eq(slotctl("-p %d add %s --to %d --yes", port, node_address(replica), port), 0, "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d backup %s/copy", port, scratch_folder()), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("from primary"), "%s", slotctl_output);
}

Test(json_module, slots_move_there_and_back, LONG_TEST)
{
    struct node *other = start(true, "cluster-enabled yes\n");
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 15000\n%s", config);
    cluster->nodes[cluster->count++] = other;
    cluster_meet_node(cluster, other);
    struct node *owner = cluster_owner_of_slot(cluster, SLOT);
    fill(owner);
    for (int move = 0; move < 2; move++) {
        struct node *target = move == 0 ? other : owner;
        cr_assert_eq(slotctl("-p %d reshard --to %d --range %d --yes", node_port(owner),
                         node_port(target), SLOT),
            0, "%s", slotctl_output);
        expect_documents(target);
    }
}

static struct node *start_owner(bool is_valkey)
{
    struct node *node = start(is_valkey, "cluster-enabled yes\n");
    node_expect(node, "OK", "CLUSTER ADDSLOTSRANGE 0 16383");
    wait_until(LIMIT, strstr(node_text(node, "CLUSTER INFO"), "cluster_state:ok"));
    return node;
}

Test(json_module, slotctl_imports_and_restores, LONG_TEST)
{
    struct node *nodes[] = { start_owner(false), start_owner(true) };
    for (int i = 0; i < 2; i++) {
        struct node *from = nodes[i], *to = nodes[!i];
        const char *backup = scratch_printf("%s/backup%d", scratch_folder(), i);
        node_expect(to, "OK", "FLUSHALL");
        fill(from);
        cr_assert_eq(slotctl("-p %d import %s --yes", node_port(to), node_address(from)), 0, "%s",
            slotctl_output);
        expect_documents(to);
        node_expect(to, "OK", "FLUSHALL");
        cr_assert_eq(slotctl("-p %d backup %s", node_port(from), backup), 0, "%s", slotctl_output);
        cr_assert_eq(
            slotctl("-p %d restore %s --yes", node_port(to), backup), 0, "%s", slotctl_output);
        expect_documents(to);
    }
}
