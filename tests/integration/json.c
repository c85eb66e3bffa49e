/* JSON documents in a server: the replies of the commands, and documents in snapshots, files,
 * replicas and moving slots. */
#include "tests/support/cluster.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

TestSuite(json, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

/* To keep the tables readable, ' stands for " in them. */
static const char *quote(const char *text)
{
    char *copy = scratch_printf("%s", text);
    for (char *at = copy; (at = strchr(at, '\''));)
        *at = '"';
    return copy;
}

/* Rows of a request and its reply. */
static void play(struct node *node, const char *const (*rows)[2])
{
    for (; rows[0][0]; rows++)
        client_check_text(
            rows[0][0], 0, quote(rows[0][1]), client_text(node_client(node), quote(rows[0][0])));
}

static const char *const commands[][2] = {
    { "JSON.SET d $.a 1", "-ERR new objects must be created at the root" },
    { "JSON.SET d $ 1 XX", "(nil)" },
    { "JSON.SET d $ {",
        "-ERR invalid JSON in argument 3: expected a name in double quotes at offset 1" },
    { "JSON.SET d $ {'a':1,'o':{'a':'é','l':[1,2.50]},'t':true}", "OK" },
    { "PEXPIREAT d 99999999999999", "1" },
    { "TYPE d", "ReJSON-RL" },
    { "OBJECT ENCODING d", "raw" },
    { "SCAN 0 TYPE ReJSON-RL COUNT 100000", "[0, [d]]" },
    { "GET d", "-WRONGTYPE*" },
    { "JSON.GET d $..a", "[1,'é']" },
    { "JSON.GET d ..a", "1" },
    { "JSON.GET d .x", "-ERR Path*" },
    { "JSON.GET d .a .t", "{'.a':1,'.t':true}" },
    { "JSON.GET d .a $.x", "{'.a':[1],'$.x':[]}" },
    { "JSON.GET d INDENT _ NEWLINE | SPACE ~ NOESCAPE o", "{|_'a':~'é',|_'l':~[|__1,|__2.50|_]|}" },
    { "JSON.GET none", "(nil)" },
    { "JSON.SET d $.a 2 NX", "(nil)" },
    { "JSON.SET d $.n 2 XX", "(nil)" },
    { "JSON.SET d $.x.y 2", "(nil)" },
    { "JSON.SET d $.o.l[2] 2", "-ERR array index out of range*" },
    { "JSON.SET d $.n 9223372036854775806 NX", "OK" },
    { "JSON.TYPE d $.*", "[integer, object, boolean, integer]" },
    { "JSON.NUMINCRBY d $.* 1", "[2,null,null,9223372036854775807]" },
    { "JSON.NUMINCRBY d n 1", "9.223372036854776e+18" },
    { "JSON.NUMMULTBY d $.* 1e300", "-ERR the result would overflow a double" },
    { "JSON.NUMMULTBY d a 1.5", "3.0" }, /* the failed command has not changed it */
    { "JSON.NUMINCRBY d t 1", "-WRONGTYPE*" },
    { "JSON.STRAPPEND d $..a 'a\\nlonger'", "[(nil), 10]" },
    { "JSON.STRLEN d o.a", "10" },
    { "JSON.TOGGLE d t", "false" },
    { "JSON.TOGGLE d $['t','a']", "[1, (nil)]" },
    { "JSON.ARRAPPEND d $..l [] 4", "[4]" },
    { "JSON.ARRINSERT d $.o..* 1 0", "-ERR index out of bounds*" },
    { "JSON.ARRINSERT d o.l -1 3", "5" },
    { "JSON.ARRINDEX d $.o.* 2.5", "[(nil), 1]" },
    { "JSON.ARRINDEX d o.l 4 0 -1", "-1" },
    { "JSON.ARRPOP d o.l 2", "[]" },
    { "JSON.ARRTRIM d $.o.l 1 -2", "[2]" },
    { "JSON.ARRLEN d o.l", "2" },
    { "JSON.RESP d o", "[{, a, éa\nlonger, l, [[, 2.50, 3]]" },
    { "JSON.OBJKEYS d $['o','a']", "[[a, l], (nil)]" },
    { "JSON.OBJLEN d", "4" },
    { "JSON.DEBUG MEMORY d $.o.l[0]", "[8]" },
    { "COPY d c", "1" },
    { "JSON.MERGE d $ {'o':{'a':null,'m':{'z':null}},'t':null}", "OK" },
    { "JSON.MERGE d $.n null", "OK" },
    { "JSON.MERGE d $.no.no null", "(nil)" },
    { "JSON.GET d", "{'a':3.0,'o':{'l':[2.50,3],'m':{}}}" },
    { "JSON.MGET c d none $.t", "[[true], [], (nil)]" },
    { "JSON.MSET d $.a 7 e $ {} none $.a 1", "-ERR new objects must be created at the root" },
    { "JSON.MGET d e a", "[3.0, (nil)]" },
    { "JSON.MSET e $ {} d $.a 7 e $.k [1,[2],3]", "OK" },
    { "JSON.DEL e $..[0,0,-1]", "3" },
    { "JSON.GET e", "{'k':[[]]}" },
    { "JSON.SET e $ {'a':1,'b':2,'c':3,'d':4,'e':5,'f':6}", "OK" },
    { "JSON.DEL e $['a','c','f']", "3" },
    { "JSON.GET e", "{'e':5,'b':2,'d':4}" }, /* the last member fills a gap, as in RedisJSON */
    { "JSON.CLEAR c $..*", "3" },
    { "JSON.GET c", "{'a':0,'o':{},'t':true,'n':0}" },
    { "JSON.FORGET c", "1" },
    { "JSON.DEL c", "0" },
    { "JSON.CLEAR c", "-ERR the key*" },
    { "SET s x", "OK" },
    { "JSON.SET s $ 1", "-WRONGTYPE*" },
    { "JSON.MSET e $ 1 s $ 1", "-WRONGTYPE*" },
    { "JSON.MSET e $.b [{},{'x':{}}] e $.b..*.y 1 e $.new 2 e $.* 3 e $ {} e $.z 4 s $ 1", "-WR*" },
    { "JSON.MSET e $.b [{},{}] e $.b[*].x {} e $..*.y 1 e $.new 2 e $.b[2] 3", "-ERR array ind*" },
    { "JSON.GET e", "{'e':5,'b':2,'d':4}" },
    { "JSON.MSET e $.b [{},{}] e $.b[*].x 1 e $.new 2", "OK" },
    { "JSON.MSET e $.b[*].y 'some long text' e $..x 0 e $.b[1] 0 e $.no.no 3", "-ERR*" },
    { "JSON.GET e", "{'e':5,'b':[{'x':1},{'x':1}],'d':4,'new':2}" },
    { "JSON.MSET e $.b 1 e $ {'a':1} e $.b 2", "OK" },
    { "JSON.GET e", "{'a':1,'b':2}" },
    { "JSON.SET e $ [[3.14159,2049,1e-9,65519],[2049],[0.12345,''],0.12345] FPHA fp16", "OK" },
    { "JSON.GET e", "[[3.14,2048.0,0.0,65500.0],[2049],[0.12345,''],0.12345]" },
    { "JSON.SET i $ [18446744073709551615,-0,65520] FPHA FP16", "OK" },
    { "DEL i", "1" },
    { "JSON.SET e $[0] [0.5,65520] FPHA FP16", "-ERR value out of range for FP16" },
    { "JSON.SET e $ {'v':[1.10,3.14159265358979,16777217]} FPHA FP32 XX", "OK" },
    { "JSON.SET e $.b [1.2345,-257,1e38] NX FPHA BF16", "OK" },
    { "JSON.SET e $.d [1.10,1.7976931348623157e308] FPHA FP64", "OK" },
    { "JSON.GET e", "{'v':[1.1,3.1415927,16777216.0],'b':[1.234,-256.0,1e+38],"
                    "'d':[1.1,1.7976931348623157e+308]}" },
    { "JSON.SET e $ [ FPHA FP32", "-ERR invalid JSON*" },
    { "JSON.SET e $ 1 FPHA FP8", "-ERR syntax error" },
    { "JSON.SET e $ 1 FPHA", "-ERR syntax error" },
    { "JSON.SET e $ 1 NX XX", "-ERR syntax error" },
    { "JSON.SET d $ {'a':[1,0.5]}", "OK" },
    { "PEXPIRETIME d", "99999999999999" },
    { "COMMAND GETKEYS JSON.MSET a $ 1 b $ 2", "[a, b]" },
    { "COMMAND GETKEYS JSON.MGET a b $", "[a, b]" },
    { "ACL SETUSER u +@json -@write ~*", "OK" },
    { "ACL DRYRUN u JSON.GET d", "OK" },
    { "ACL DRYRUN u JSON.DEL d", "User u has no permissions*" },
    {},
};

/* Scripts show the types of RESP3. */
static void expect_resp3(struct node *node, const char *expected, const char *arguments)
{
    node_expect(node, quote(expected), "EVAL %s 1 d",
        scratch_printf("redis.setresp(3) return cjson.encode(redis.call(%s))", arguments));
}

Test(json, commands_reach_the_replica_and_the_append_only_file)
{
    struct node *node = node_start("appendonly yes\nenable-debug-command yes\n");
    struct node *replica = node_start_replica(node, "");
    wait_until(20000, node_in_sync(replica, node));
    cr_expect(node_info_is(node, "json_used", "0"));
    play(node, commands);
    node_expect(node, "-ERR unknown subcommand 'x'. Try JSON.DEBUG HELP.", "JSON.DEBUG x");
    expect_resp3(node, "[2,{'double':1.5}]", "'JSON.NUMINCRBY', 'd', '$.a[*]', 1");
    expect_resp3(node, "[['array']]", "'JSON.TYPE', 'd', '$.a'");
    wait_until(20000, node_in_sync(replica, node));
    cr_expect(node_same_data(node, replica));
    cr_expect(node_info_is(replica, "json_used", "1"));
    const char *digest = node_text(node, "DEBUG DIGEST-VALUE d e");
    node_kill(node);
    node_restart(node);
    node_expect(node, digest, "DEBUG DIGEST-VALUE d e");
    node_expect(node, "[3]", "JSON.NUMINCRBY d $.a[0] 1");
    cr_expect_str_neq(node_text(node, "DEBUG DIGEST-VALUE d e"), digest);
}

Test(json, limits_and_payloads)
{
    /* As valkey-json writes it, without a checksum. */
    static const char payload[] =
        "\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x07{\"a\":1}\0\x0a\0"
        "\0\0\0\0\0\0\0\0";
    struct node *node = node_start("enable-debug-command yes\n");
    node_expect(node, "OK", "DEBUG SET-SKIP-CHECKSUM-VALIDATION 1");
    char damaged[sizeof(payload)];
    *strchr(memcpy(damaged, payload, sizeof(payload)), '}') = ']';
    node_expect(node, "-ERR Bad data format: invalid JSON document: expected ',' or '}'*",
        "RESTORE d 0 %b", damaged, sizeof(payload) - 1);
    cr_expect(node_info_is(node, "json_used", "0"));
    node_expect(node, "OK", "RESTORE d 0 %b", payload, sizeof(payload) - 1);
    cr_expect(node_info_is(node, "json_used", "1"));
    const redisReply *dump = client_command_kept(node_client(node), "DUMP d");
    cr_expect(dump->len == sizeof(payload) - 1 && memcmp(dump->str, payload, dump->len - 8) == 0);

    node_expect(node, "OK", "JSON.SET d $ [0]");
    /* The size is checked before the value is copied for each of 100,000 matches. */
    const char *wide = "[0,0,0,0,0,0,0,0,0,0]";
    for (const char *path = "$[*]"; strlen(path) < 14; path = scratch_printf("%s[*]", path))
        node_expect(node, "OK", "JSON.SET d %s %s", path, wide);
    node_expect(node, "-ERR the document would be larger than 500 MB",
        "JSON.SET d $[*][*][*][*][*] %s", scratch_printf("\"%060000d\"", 0));
    node_expect(node, "[0]", "JSON.GET d $[0][0][0][0][0]");
    const char *deep = "1";
    for (int i = 0; i < 127; i++)
        deep = scratch_printf("[%s]", deep);
    node_expect(node, "-ERR the document would have more than 128*", "JSON.SET d $[0][0] %s", deep);
    node_expect(node, "OK", "JSON.SET d $[0] %s", deep);
    node_expect(node, "OK", "DEBUG RELOAD");
    node_expect(node, deep, "JSON.GET d [0]");
}

Test(json, each_change_sends_one_event)
{
    static const char *const rows[][2] = { { "JSON.SET d $ {'n':1,'s':'','t':true,'l':[]}", "set" },
        { "JSON.GET d" }, { "JSON.SET d $.n 2 NX" }, { "JSON.NUMINCRBY d $.none 1" },
        { "JSON.DEL d $.none" }, { "JSON.ARRPOP d $.l" }, { "JSON.TOGGLE d n" },
        { "JSON.SET d $.n 2", "set" }, { "JSON.MSET d $.n 3 d $.m 4", "mset" },
        { "JSON.MERGE d $ {'k':1}", "merge" }, { "JSON.NUMINCRBY d $.* 1", "numincrby" },
        { "JSON.NUMMULTBY d n 2", "nummultby" }, { "JSON.STRAPPEND d s 'x'", "strappend" },
        { "JSON.TOGGLE d t", "toggle" }, { "JSON.ARRAPPEND d l 1 2 3", "arrappend" },
        { "JSON.ARRINSERT d l 0 0", "arrinsert" }, { "JSON.ARRPOP d l", "arrpop" },
        { "JSON.ARRTRIM d l 0 1", "arrtrim" }, { "JSON.CLEAR d l", "clear" },
        { "JSON.FORGET d $.n", "del" }, { "JSON.DEL d", "del" }, { "JSON.MSET d $ 1", "mset" } };
    struct node *node = node_start("notify-keyspace-events Kd\n");
    struct client *subscriber = client_open(node_port(node));
    client_expect(subscriber, "[subscribe*", "SUBSCRIBE __keyspace@0__:d");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        node_text(node, quote(rows[i][0]));
        if (rows[i][1])
            client_expect_next(
                subscriber, scratch_printf("[message, __keyspace@0__:d, json.%s]", rows[i][1]));
    }
    client_close(subscriber);
}

Test(json, a_document_expires_on_the_primary_and_the_replica)
{
    struct node *node = node_start("notify-keyspace-events Kx\n");
    struct node *replica = node_start_replica(node, "");
    struct client *subscriber = client_open(node_port(node));
    client_expect(subscriber, "[subscribe*", "SUBSCRIBE __keyspace@0__:d");
    node_expect(node, "OK", "JSON.SET d $ [1]");
    node_expect(node, "1", "PEXPIREAT d 99999999999999");
    node_expect(node, "2", "JSON.ARRAPPEND d . 2");
    node_expect(node, "OK", "JSON.MSET d [0] 3");
    wait_until(20000, node_in_sync(replica, node));
    node_expect(replica, "99999999999999", "PEXPIRETIME d");
    node_expect(node, "1", "PEXPIRE d 20");
    client_expect_next(subscriber, "[message, __keyspace@0__:d, expired]");
    node_expect(node, "(nil)", "JSON.GET d");
    wait_until(20000, node_integer(replica, "DBSIZE") == 0);
    node_expect(node, "OK", "JSON.SET d $ [] NX");
    node_expect(node, "-1", "PTTL d");
    client_close(subscriber);
}

/* An array of this many zeros. */
static const char *zeros(int count)
{
    char *text = scratch_printf("[%0*d]", 2 * count - 1, 0);
    for (int i = 1; i < count; i++)
        text[2 * i] = ',';
    return text;
}

Test(json, memory_usage_follows_each_change_of_a_large_document)
{
    struct node *node = node_start("");
    node_expect(node, "OK", "JSON.SET d $ %s", zeros(5000));
    int64_t before = node_integer(node, "MEMORY USAGE d");
    cr_expect(before > 5000 * 8 && before < 5000 * 9, "%lld", (long long)before);
    node_expect(node, "OK", "JSON.SET d $[1234] %s", zeros(3000));
    int64_t inner = node_integer(node, "JSON.DEBUG MEMORY d [1234]");
    cr_expect_gt(inner, 3000 * 8);
    cr_expect_eq(node_integer(node, "MEMORY USAGE d"), before + inner - 8); /* without its word */
    node_expect(node, "OK", "JSON.SET d $[1234] 0");
    cr_expect_eq(node_integer(node, "MEMORY USAGE d"), before);
}

Test(json, the_limit_on_work_is_for_a_whole_request_of_a_client)
{
    const char *limit = "-ERR the path takes more than 20 million steps*";
    /* This path costs 12 million steps, and little time: a long name counts as many steps. */
    const char *path = scratch_printf("$.a[?(@.%032000d)]", 0);
    const char *set = scratch_printf("$[?(@[?(@.%032000d)] || @ == 0)]", 0);
    struct node *node = node_start("appendonly yes\n");
    node_expect(node, "OK", "JSON.SET d $ {\"a\":%s,\"n\":0}", zeros(6000));
    node_expect(node, "OK", "JSON.SET d $.a[*] {}");
    node_expect(node, "[]", "JSON.GET d %s", path);
    node_expect(node, limit, "JSON.GET d %s %s", path, path);
    node_expect(node, limit, "JSON.MGET d d %s", path);
    node_expect(node, "OK", "JSON.MSET d %s 0", set);
    node_expect(node, limit, "JSON.MSET d %s 0 d %s 1", set, set);
    node_expect(node, "[0]", "JSON.GET d $.n");
    node_expect(node, "[-1]", "JSON.ARRINDEX d $.a \"%060000d\"", 0);
    node_expect(node, limit, "JSON.ARRINDEX d $['a','a'] \"%060000d\"", 0);

    node_stop(node);
    FILE *file = fopen(node_path(node, "appendonlydir/appendonly.aof.1.incr.aof"), "a");
    cr_assert_not_null(file);
    fprintf(file, "*7\r\n$9\r\nJSON.MSET\r\n");
    for (int i = 0; i < 2; i++)
        fprintf(file, "$1\r\nd\r\n$%zu\r\n%s\r\n$1\r\n%d\r\n", strlen(set), set, i);
    fclose(file);
    node_restart(node);
    node_expect(node, "[1]", "JSON.GET d $.n");
}

/* JSON.MSET copies a shared object before it adds a member, and may do so for each of its keys. */
Test(json, mset_is_charged_for_the_containers_that_it_copies)
{
    /* This path leaves about 30,000 steps. */
    const char *path = scratch_printf("$[?(@[?(@.%053200d)] || @ == 0)]", 0);
    struct node *node = node_start("");
    node_expect(node, "OK", "JSON.MSET a $ {\"a\":%s,\"n\":0} large $ {}", zeros(6000));
    node_expect(node, "OK", "JSON.SET a $.a[*] {}");
    node_expect(node, "OK", "EVAL %s 1 large",
        "local t = {} for i = 1, 60000 do t['m' .. i] = 0 end "
        "return redis.call('JSON.SET', KEYS[1], '$', cjson.encode(t))");
    node_expect(node, "1", "COPY large copy");
    node_expect(node, "-ERR the path takes more than 20*", "JSON.MSET a %s 1 large $.new 1", path);
    node_expect(node, "60000", "JSON.OBJLEN large");
    node_expect(node, "1", "DEL copy");
    wait_until(10000, node_info_number(node, "lazyfree_pending_objects") == 0);
    node_expect(node, "OK", "JSON.MSET a %s 1 large $.new 1", path);
    /* A packed container is copied for each change. */
    node_expect(node, "OK", "JSON.MSET a $.n 0 packed $ %s", zeros(1000));
    node_expect(node, "OK", "JSON.SET packed $[*] %s", zeros(50));
    node_expect(node, "-ERR the path takes more*", "JSON.MSET a %s 1 packed $[*][0] 1", path);
    node_expect(node, "OK", "JSON.MSET packed $[*][0] 1");
}

/* A value that is stored at many matches needs its memory at once, as it does after a reload. */
Test(json, each_match_gets_its_own_copy)
{
    enum { MATCHES = 100, LENGTH = 20000 };
    const char *text = scratch_printf("%0*d", LENGTH, 0);
    const char *const rows[][2] = { { "{}", "JSON.SET d $[*] [['%s']]" },
        { "{}", "JSON.SET d $[*].a '%s'" }, { "{}", "JSON.SET d $[*].%s 1" },
        { "{}", "JSON.MSET d $[*] {'%s':1}" }, { "{}", "JSON.MERGE d $[*] {'a':{'b':'%s'}}" },
        { "[]", "JSON.ARRAPPEND d $[*] 1 '%s'" }, { "[]", "JSON.ARRINSERT d $[*] 0 ['%s']" } };
    struct node *node = node_start("");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        node_expect(node, "OK", "FLUSHALL SYNC");
        node_expect(node, "OK", "JSON.SET d $ %s", zeros(MATCHES));
        node_expect(node, "OK", "JSON.SET d $[*] %s", rows[i][0]);
        int64_t before = node_info_number(node, "used_memory");
        cr_assert_neq(node_text(node, quote(rows[i][1]), text)[0], '-', "%s", rows[i][1]);
        int64_t growth = node_info_number(node, "used_memory") - before;
        cr_expect_gt(growth, MATCHES * LENGTH / 2, "%s", rows[i][1]);
    }
    node_expect(node, "OK", "JSON.SET d $ %s", zeros(5000));
    node_expect(node, "-ERR the path takes more than 20*", "JSON.SET d $[*] %s", zeros(5000));
    node_expect(node, "[0]", "JSON.GET d $[0]");
}

/* Documents that are never changed: one for each way in which a root is stored. */
static const char *const kinds[] = { "null", "true", "-1", "1.10", "-9223372036854775808", "''",
    "'a text with \\u0000, \\' and é'", "[]", "{}", "[[[[[[{'':[{}]}]]]]],1e3]" };

enum { DOCUMENTS = 40, KINDS = sizeof(kinds) / sizeof(*kinds) };

static void create_documents(struct node *node)
{
    const char *large = "";
    for (int i = 0; i < 50; i++)
        large = scratch_printf("%s'member %d':[%d.50,'text \\u0001 of é'],", large, i, i);
    for (int i = 0; i < DOCUMENTS; i++)
        node_expect(node, "OK", "JSON.SET {d}%d $ %s", i,
            quote(scratch_printf("{%s'n':%d,'o':{'list':[null,true],'text':''}}", large, i)));
    for (int i = 0; i < KINDS; i++)
        node_expect(node, "OK", "JSON.SET {d}%d $ %s", DOCUMENTS + i, quote(kinds[i]));
}

/* None of these changes gives the same result if it is applied twice. */
static void change_documents(struct node *node)
{
    for (int i = 0; i < DOCUMENTS; i++) {
        client_queue(node_client(node), "JSON.NUMINCRBY {d}%d $..[0,\"n\"] 0.1", i);
        client_queue(node_client(node), "JSON.ARRAPPEND {d}%d o.list {\"k\":[%d]}", i, i);
        client_queue(node_client(node), "JSON.STRAPPEND {d}%d o.text \"more\"", i);
    }
    client_expect_success(node_client(node), 3 * DOCUMENTS);
}

static const char *all_documents(struct node *node)
{
    const char *text = "";
    for (int i = 0; i < DOCUMENTS; i++)
        text = scratch_printf("%s%s", text, node_text(node, "JSON.GET {d}%d", i));
    for (int i = 0; i < KINDS; i++) {
        const redisReply *reply =
            client_command_kept(node_client(node), "JSON.GET {d}%d", DOCUMENTS + i);
        cr_expect_str_eq(reply->str, quote(kinds[i]));
    }
    return text;
}

Test(json, a_snapshot_has_the_documents_of_its_beginning)
{
    struct node *node = node_start("rdb-key-save-delay 100000\n");
    create_documents(node);
    const char *before = all_documents(node);
    node_expect(node, "Background*", "BGSAVE");
    wait_until(20000, node_info_number(node, "current_save_keys_processed") > 0);
    cr_expect_eq(node_info_number(node, "current_save_keys_total"), DOCUMENTS + KINDS);
    change_documents(node);
    node_expect(node, "1", "JSON.DEL {d}0 $.o");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 0");
    wait_until(30000, node_info_is(node, "rdb_bgsave_in_progress", "0"));
    node_kill(node);
    node_restart(node);
    cr_expect(strcmp(all_documents(node), before) == 0);
}

Test(json, documents_survive_an_atomic_slot_migration)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 15000\n");
    struct node *source = cluster_owner_of_key(cluster, "{d}");
    struct node *target = cluster->nodes[source == cluster->nodes[0]];
    int slot = (int)node_integer(source, "CLUSTER KEYSLOT {d}");
    create_documents(source);
    change_documents(source);
    const char *expected = all_documents(source);
    node_expect(
        source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE %d %d NODE %s", slot, slot, node_id(target));
    wait_until(30000, strcmp(node_text(target, "EXISTS {d}0"), "1") == 0);
    cr_expect(strcmp(all_documents(target), expected) == 0);
}

Test(json, documents_survive_full_sync_slot_move_and_failover)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 15000\n");
    struct node *source = cluster_owner_of_key(cluster, "{d}");
    struct node *target = cluster->nodes[source == cluster->nodes[0]];
    struct node *replica = cluster_add_node(cluster, NULL);
    int slot = (int)node_integer(source, "CLUSTER KEYSLOT {d}");
    create_documents(source);
    change_documents(source);
    const char *expected = all_documents(source);

    node_expect(target, "OK", "CLUSTER SETSLOT %d IMPORTING %s", slot, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %d MIGRATING %s", slot, node_id(target));
    for (int i = 0; i < DOCUMENTS + KINDS; i++)
        node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {d}%d 0 30000", node_port(target), i);
    node_expect(target, "OK", "CLUSTER SETSLOT %d NODE %s", slot, node_id(target));
    node_expect(source, "OK", "CLUSTER SETSLOT %d NODE %s", slot, node_id(target));
    cr_expect(strcmp(all_documents(target), expected) == 0);

    cluster_meet_node(cluster, replica);
    wait_until(
        20000, strcmp(node_text(replica, "CLUSTER REPLICATE %s", node_id(target)), "OK") == 0);
    change_documents(target);
    cluster_wait_ok(cluster, 30000);
    wait_until(20000, node_in_sync(replica, target));
    int64_t offset = node_info_number(target, "master_repl_offset");
    change_documents(target);
    expected = all_documents(target);
    cr_expect_lt(node_info_number(target, "master_repl_offset") - offset, (int64_t)strlen(expected),
        "the replica must receive the changes, not the documents");
    wait_until(20000, node_in_sync(replica, target));
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, strcmp(node_text(replica, "EXISTS {d}0"), "1") == 0);
    cr_expect(strcmp(all_documents(replica), expected) == 0);
}
