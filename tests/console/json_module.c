/* JSON documents between slotd and Valkey with valkey-json, in both directions: files, replicas,
 * slot moves, and slotctl's import, backup and restore. JSON_MODULE is the path of the module,
 * which has no package. The tests at the end need no module: they build its files themselves. */
#include "common/buffer.h"
#include "common/crc64.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"

static const char *valkey, *with_module;

static void json_begin(void)
{
    nodes_begin();
    setenv("XDG_STATE_HOME", scratch_path("state"), 1);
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

/* ---- Files and payloads as the modules write them ---- */

static void append_length(struct buffer *out, uint64_t length)
{
    int bytes = length < 64 ? 1 : length <= UINT32_MAX ? 4 : 8;
    if (bytes > 1)
        buffer_append_char(out, (char)(bytes == 4 ? 0x80 : 0x81));
    while (bytes-- > 0)
        buffer_append_char(out, (char)(length >> 8 * bytes));
}

static void append_text(struct buffer *out, const char *text)
{
    append_length(out, strlen(text));
    buffer_append(out, text, strlen(text));
}

static void append_checksum(struct buffer *out)
{
    uint64_t sum = crc64(0, out->data, out->len);
    for (int i = 0; i < 8; i++)
        buffer_append_char(out, (char)(sum >> 8 * i));
}

/* The items of a value are followed by an end mark. */
static void append_value(struct buffer *out, int version, struct bytes items)
{
    append_length(out, UINT64_C(0x45e25238df912c00) + (uint64_t)version);
    buffer_append(out, items.data, items.len);
    buffer_append_char(out, 0);
}

/* As RedisJSON 1 writes it. Each item begins with 2 (an integer), 4 (a double) or 5 (a string). */
/* clang-format off */
#define MEMBER(name) "\2\x40\x80\5\1" name
static const char tree[] =
    "\2\x20\2\3"                                               /* an object with three members */
    MEMBER("s") "\2\2\5\4\"\n\0/"                              /* a string */
    MEMBER("o") "\2\x20\2\0"                                   /* an empty object */
    MEMBER("l") "\2\x40\x40\2\6"                               /* an array with six elements */
                "\2\1"                                         /* null */
                "\2\x10\5\xc0\1\2\x10\5\1" "0"                 /* true and false */
                "\2\x08\2\x81\xff\xff\xff\xff\xff\xff\xff\xfe" /* an integer */
                "\2\4\4\0\0\0\0\0\0\xf8\x3f"                   /* a double */
                "\2\2\5\xc0\7";                                /* a string of digits */
/* clang-format on */
static const char tree_text[] =
    "{\"s\":\"\\\"\\n\\u0000/\",\"o\":{},\"l\":[null,true,false,-2,1.5,\"7\"]}";

/* What RediSearch adds before the keys: no dictionaries, and no indexes. */
static const char search_data[] = "\xf7\x81\xb1\xc7\x6d\xca\x97\xb4\xd0\1\2\1\0"
                                  "\xf7\x81\x7e\xdf\xe2\x9d\xd7\xb1\xd0\x12\2\1\2\0";

/* The file has the usual documents as text, and `extra` as the key "extra". */
static void write_module_file(const char *path, int version, struct bytes extra)
{
    struct buffer file = {};
    buffer_append(&file, "REDIS0009", 9);
    buffer_append(&file, search_data, sizeof(search_data)); /* with its NUL, the end mark */
    buffer_append(&file, "\xfe\0", 2);
    for (int i = 0; i < DOCUMENTS; i++) {
        struct buffer items = {};
        for (int byte = -1; i == 0 && byte < 8; byte++)
            buffer_append_char(&file, (char)(byte < 0 ? 0xfc : EXPIRY >> 8 * byte));
        buffer_append_char(&file, 7);
        append_text(&file, scratch_printf("{d}%d", i));
        buffer_append_char(&items, 5);
        append_text(&items, document(i));
        append_value(&file, 3, buffer_bytes(&items));
        buffer_free(&items);
    }
    buffer_append_char(&file, 7);
    append_text(&file, "extra");
    append_value(&file, version, extra);
    buffer_append_char(&file, (char)0xff);
    append_checksum(&file);
    file_write(path, file.data, file.len);
    buffer_free(&file);
}

static void expect_module_file(struct node *node)
{
    node_expect(node, tree_text, "JSON.GET extra");
    node_expect(node, "1", "DEL extra");
    expect_documents(node);
}

Test(json_module, files_of_both_formats_are_loaded_restored_and_imported)
{
    const char *path = scratch_path("dump.rdb");
    write_module_file(path, 0, (struct bytes){ tree, sizeof(tree) - 1 });
    struct node *loaded = node_start("dir %s\n", scratch_folder());
    struct node *node = node_start_owner("%s", "");
    int port = node_port(node);
    cr_assert_eq(slotctl("-p %d restore %s --yes", port, path), 0, "%s", slotctl_output);
    expect_module_file(node);
    node_expect(node, "OK", "FLUSHALL");
    cr_assert_eq(
        slotctl("-p %d import %s --yes", port, node_address(loaded)), 0, "%s", slotctl_output);
    expect_module_file(node);

    node_expect(node, "OK", "FLUSHALL");
    write_module_file(path, 3,
        bytes_of(scratch_printf("\5\x41\x02%.129s%.129s",
            (char *)memset(scratch_printf("%129s", ""), '[', 129),
            (char *)memset(scratch_printf("%129s", ""), ']', 129))));
    cr_expect_eq(slotctl("-p %d restore %s --yes", port, path), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("at most 128 levels of nesting"), "%s", slotctl_output);
    cr_expect(!slotctl_printed("a module or"), "%s", slotctl_output);
}

static void expect_restore(struct node *node, const char *expected, int version, struct bytes items)
{
    struct buffer payload = {};
    buffer_append_char(&payload, 7);
    append_value(&payload, version, items);
    buffer_append(&payload, "\x09\0", 2);
    append_checksum(&payload);
    node_expect(node, expected, "RESTORE d 0 %b REPLACE", payload.data, payload.len);
    buffer_free(&payload);
}

Test(json_module, payloads_of_each_version_are_restored_or_refused_with_a_reason)
{
    const char *invalid = "-ERR Bad data format: invalid JSON document: ";
    const char *any = scratch_printf("%s*", invalid);
    struct node *node = node_start("%s", "");
    for (size_t len = 0; len < sizeof(tree) - 4; len++)
        expect_restore(node, any, 0, (struct bytes){ tree, len });
    expect_restore(
        node, any, 0, BYTES("\2\x40\x40\2\x80\xff\xff\xff\xff"));      /* no elements follow */
    expect_restore(node, any, 0, BYTES("\2\4\4\0\0\0\0\0\0\xf0\x7f")); /* infinity */
    expect_restore(node, any, 0, BYTES("\2\x10\5\1x"));                /* not a boolean */
    expect_restore(node, any, 0, BYTES("\2\x20\2\1\2\1"));             /* not a member */
    struct buffer deep = {};
    for (int i = 0; i < 100000; i++)
        buffer_append(&deep, "\2\x40\x40\2\1", 5);
    expect_restore(node, scratch_printf("%sexpected at most 128 levels of nesting", invalid), 0,
        buffer_bytes(&deep));
    buffer_free(&deep);
    for (int version = 1; version <= 4; version += version == 2 ? 2 : 1)
        expect_restore(node, scratch_printf("%sits format has version %d*", invalid, version),
            version, BYTES("\5\2[]"));
    cr_expect(node_info_is(node, "json_used", "0"));
    expect_restore(node, "OK", 0, (struct bytes){ tree, sizeof(tree) - 1 });
    node_expect(node, tree_text, "JSON.GET d");
    expect_restore(node, "OK", 3, BYTES("\5\xc0\7")); /* digits are stored as an integer */
    node_expect(node, "7", "JSON.GET d");
    expect_restore(node, "OK", 3, BYTES("\5\xc3\x09\x0d\2[1,\xe0\0\1\0]")); /* compressed */
    node_expect(node, "[1,1,1,1,1,1]", "JSON.GET d");
}

Test(json_module, a_node_without_documents_leaves_no_trace_of_json)
{
    struct node *node = node_start("%s", "");
    node_expect(node, "OK", "SET k v");
    node_expect(node, "(nil)", "JSON.GET none");
    node_expect(node, "(nil)", "JSON.SET none $ {} XX");
    node_expect(node, "OK", "SAVE");
    cr_expect(node_info_is(node, "json_used", "0"));
    node_expect(node_start_program("redis-server", "dir %s\n", node_folder(node)), "v", "GET k");
}
