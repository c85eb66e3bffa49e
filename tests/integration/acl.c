/* ACL users in the aclfile and in redis.conf, across restarts, in replication, and when their rules
 * change while their clients are connected. */
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/wait.h>

TestSuite(acl, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

static struct node *prepare_with_aclfile(const char *text)
{
    struct node *node = node_prepare("");
    char *path = node_path(node, "users.acl");
    node_add_config(node, "aclfile %s\n", path);
    if (text)
        file_write_text(path, text);
    return node;
}

/* ---- The aclfile ---- */

Test(acl, aclfile_is_loaded_and_saved)
{
    struct node *node =
        prepare_with_aclfile("user one on >secret ~a* +get\n\n  user two (+set ~b*)  \n");
    const char *path = node_path(node, "users.acl");
    node_launch(node);
    node_expect(node, "[default, one, two]", "ACL USERS");
    struct client *client = client_open(node_port(node));
    client_expect(client, "OK", "AUTH one secret");
    client_expect(client, "(nil)", "GET a");
    client_expect(client, "-NOPERM *", "GET b");
    node_expect(node, "OK", "ACL SETUSER three on nopass +@read -get ~x %%R~y");
    node_expect(node, "OK", "ACL SETUSER default nopass ~* -debug");
    const char *before = node_text(node, "ACL LIST");
    node_expect(node, "OK", "ACL SAVE");
    cr_expect_not_null(strstr(file_read(path, NULL), "user three on nopass ~x %R~y "), "%s",
        file_read(path, NULL));
    node_expect(node, "1", "ACL DELUSER three");
    node_expect(node, "OK", "CLIENT SETNAME stays");
    node_expect(node, "OK", "ACL LOAD");
    node_expect(node, before, "ACL LIST");
    node_expect(node, "stays", "CLIENT GETNAME"); /* these connections stay */
    if (server_is_slotd()) {
        client_expect(client, "-NOPERM *", "GET b"); /* this one, too: its user is as before */
        node_expect(node, "OK", "ACL SETUSER one ~c*");
        before = node_text(node, "ACL LIST");
        node_expect(node, "OK", "ACL SAVE");
        node_expect(node, "OK", "ACL SETUSER one resetkeys");
        node_expect(node, "OK", "ACL LOAD");
    }
    const char *who; /* its connection is closed, and the next one is that of the default user */
    wait_until(5000, (who = client_try(client, "ACL WHOAMI")) && !strcmp(who, "default"));
    node_stop(node);
    node_restart(node);
    node_expect(node, before, "ACL LIST");
}

Test(acl, aclfile_with_errors_changes_nothing)
{
    struct node *node = prepare_with_aclfile("user one on\n");
    const char *path = node_path(node, "users.acl");
    node_launch(node);
    const char *before = node_text(node, "ACL LIST");
    file_write_text(path, "user x on nopass +@all ~*\nuser x off\nfoo\nuser y +nosuch +foo ~a b c\n"
                          "user z (+get\nuser\n");
    node_expect(node,
        scratch_printf(
            "-ERR WARNING: Duplicate user 'x' found on line 2. %s:3 should start with user keyword "
            "followed by the username. %s:4: Error in applying operation '+nosuch': Unknown "
            "command or category name in ACL. %s:4: Error in applying operation '+foo': Unknown "
            "command or category name in ACL. %s:4: Syntax error. %s:5: Unmatched parenthesis in "
            "selector definition.%s:6 should start with user keyword followed by the username. "
            "WARNING: ACL errors detected, no change to the previously active ACL rules was "
            "performed",
            path, path, path, path, path, path),
        "ACL LOAD");
    node_expect(node, before, "ACL LIST");
    unlink(path);
    node_expect(node,
        scratch_printf(
            "-ERR Error loading ACLs, opening file '%s': No such file or directory", path),
        "ACL LOAD");
    node_stop(node);
    cr_expect_not_null(strstr(node_expect_refusal(node, NULL), "users.acl"), "%s", node_log(node));
}

Test(acl, aclfile_excludes_user_lines_in_redis_conf)
{
    struct node *node = prepare_with_aclfile("user one on\n");
    node_add_config(node, "user two on\n");
    const char *log = node_expect_refusal(node, NULL);
    cr_expect_not_null(strstr(log, "Users are defined both"), "%s", log);
}

/* ---- The configuration ---- */

Test(acl, users_in_redis_conf_survive_rewrite_and_restart)
{
    struct node *node = node_prepare("user one on \">with space\" ~a* (+get ~b*) +set\n"
                                     "hz 20\n"
                                     "user default on nopass ~* &* +@all -debug\n");
    node_launch(node);
    node_expect(node, "OK", "AUTH one %s", "with space");
    node_expect(node, "OK", "SET a 1");
    node_expect(node, "-NOPERM *", "ACL LIST");
    client_break(node_client(node));
    /* redis-server writes quotes without escaping them, and then cannot read the line. */
    const char *quotes = server_is_slotd() ? "~\"q ~it's" : "~q";
    node_expect(node, "OK", scratch_printf("ACL SETUSER two on >p %s &c +@list", quotes));
    node_expect(node, "OK", "ACL SETUSER one -set");
    const char *before = node_text(node, "ACL LIST");
    node_expect(node, "OK", "CONFIG REWRITE");
    const char *text = file_read(node_path(node, "redis.conf"), NULL);
    cr_expect_not_null(strstr(text, "user two on"), "%s", text);
    cr_expect_not_null(strstr(text, "hz 20"), "%s", text);
    node_stop(node);
    node_restart(node);
    node_expect(node, before, "ACL LIST");
    node_expect(node, "2", "ACL DELUSER one two");
}

Test(acl, wrong_user_lines_prevent_the_start)
{
    static const char *const lines[] = { "user", "user a +nosuch", "user a (+get", "user a ~x y",
        "user a on\nuser a off" };
    for (size_t i = 0; i < sizeof(lines) / sizeof(*lines); i++) {
        struct node *node = node_prepare("%s\n", lines[i]);
        const char *log = node_expect_refusal(node, NULL);
        cr_expect_not_null(strstr(log, "user"), "%s: %s", lines[i], log);
    }
}

/* requirepass sets the default user's password, in redis.conf and with CONFIG SET. */
Test(acl, requirepass_is_the_default_users_password)
{
    struct node *node = node_start("requirepass secret\n");
    node_expect(node, "-NOAUTH *", "PING");
    node_expect(node, "OK", "AUTH secret");
    node_expect(node, "OK", "CONFIG SET requirepass other");
    wait_until(10000, !strcmp(node_text(node, "PING"), "PONG")); /* it stays authenticated */
    node_expect(node, "OK", "CONFIG REWRITE");
    node_stop(node);
    node_restart(node);
    client_break(node_client(node));
    node_expect(node, "-WRONGPASS *", "AUTH secret");
    node_expect(node, "OK", "AUTH default other");
    node_expect(node, "OK", "ACL SETUSER default >third");
    node_expect(node, "OK", "CONFIG REWRITE");
    node_stop(node);
    node_restart(node);
    client_break(node_client(node));
    node_expect(node, "OK", "AUTH third");
    node_expect(node, "OK", "AUTH other");
}

/* ---- The log ---- */

/* An entry of ACL LOG as text, without its last pairs, which depend on the time and the
 * connection. */
static const char *acl_log_entry(struct node *node, size_t index)
{
    redisReply *reply = client_command_kept(node_client(node), "ACL LOG");
    cr_assert(reply && reply->type == REDIS_REPLY_ARRAY && index < reply->elements);
    redisReply *entry = reply->element[index];
    cr_assert_eq(entry->elements, server_is_slotd() ? 20 : 14);
    cr_expect_str_eq(entry->element[10]->str, "age-seconds");
    cr_expect_str_eq(entry->element[12]->str, "client-info");
    cr_expect_not_null(strstr(entry->element[13]->str, " user="));
    const char *text = "";
    for (size_t i = 0; i < 10; i += 2)
        text = scratch_printf(
            "%s%s=%s ", text, entry->element[i]->str, reply_text(entry->element[i + 1]));
    return text;
}

Test(acl, acl_log_groups_equal_refusals)
{
    struct node *node = node_start("");
    struct client *client = client_open(node_port(node));
    node_expect(node, "OK", "ACL SETUSER t on nopass +set +multi +exec ~k* resetchannels");
    client_expect(client, "OK", "AUTH t x");
    client_expect(client, "-NOPERM *", "GETDEL a");
    client_expect(client, "-NOPERM *", "getdel b");
    client_expect(client, "-NOPERM *", "SET q 1");
    client_expect(client, "OK", "MULTI");
    client_expect(client, "-NOPERM *", "SET q 1");
    client_expect(client, "-EXECABORT *", "EXEC");
    client_expect(client, "-WRONGPASS *", "AUTH nosuch x");
    client_expect(client, "-WRONGPASS *", "auth nosuch x");
    client_expect(client, "-NOPERM *", "GETDEL a");
    cr_expect_str_eq(acl_log_entry(node, 0),
        "count=3 reason=command context=toplevel object=getdel username=t ");
    cr_expect_str_eq(acl_log_entry(node, 1),
        "count=1 reason=auth context=toplevel object=auth username=nosuch ");
    cr_expect_str_eq(acl_log_entry(node, 2),
        "count=1 reason=auth context=toplevel object=AUTH username=nosuch ");
    cr_expect_str_eq(
        acl_log_entry(node, 3), "count=1 reason=key context=multi object=q username=t ");
    cr_expect_str_eq(
        acl_log_entry(node, 4), "count=1 reason=key context=toplevel object=q username=t ");
    if (server_is_slotd()) {
        cr_expect_eq(node_info_number(node, "acl_access_denied_cmd"), 3);
        cr_expect_eq(node_info_number(node, "acl_access_denied_key"), 2);
        cr_expect_eq(node_info_number(node, "acl_access_denied_auth"), 2);
        cr_expect(strstr(node_text(node, "ACL LOG 1"), "entry-id, 0, timestamp-created, "));
        node_expect(node, "OK", "ACL SETUSER t +eval");
        client_expect(client, "-ERR *", "EVAL redis.call('time') 0");
        const char *newest = node_text(node, "ACL LOG 1");
        cr_expect(strstr(newest, " cmd=eval ") && strstr(newest, "entry-id, 5, "), "%s", newest);
    }
    /* Two long names that differ at the end only. */
    const char *key = scratch_printf("%05000d", 1);
    node_expect(node, "OK", "ACL LOG RESET");
    client_expect(client, "-NOPERM *", "SET %sa 1", key);
    client_expect(client, "-NOPERM *", "SET %sb 1", key);
    cr_expect_eq(client_command_kept(node_client(node), "ACL LOG")->elements, 2);
    client_expect(client, "-WRONGPASS *", "AUTH %sa x", key);
    client_expect(client, "-WRONGPASS *", "AUTH %sb x", key);
    cr_expect_eq(client_command_kept(node_client(node), "ACL LOG")->elements, 4);
    node_expect(node, "OK", "ACL LOG RESET");
    node_expect(node, "[]", "ACL LOG");
}

/* ---- Changes while clients are connected ---- */

enum { CLIENTS = 8, ROUNDS = 60 };

struct load {
    int port;
    atomic_bool stop;
    atomic_int served, denied, wrong;
};

static redisContext *log_in(const struct load *load)
{
    redisContext *context = redisConnect("127.0.0.1", load->port);
    redisReply *reply = context && !context->err ? redisCommand(context, "AUTH writer x") : NULL;
    bool logged_in = reply && reply->type == REDIS_REPLY_STATUS;
    freeReplyObject(reply);
    if (!logged_in && context)
        redisFree(context);
    return logged_in ? context : NULL;
}

/* Sends INCR all the time, and counts whether it is allowed. Connects again where its user was
 * deleted. */
static void *run_writer(void *arg)
{
    struct load *load = arg;
    redisContext *context = NULL;
    while (!atomic_load(&load->stop)) {
        if (!context && !(context = log_in(load)))
            continue; /* the user is deleted */
        redisReply *reply = redisCommand(context, "INCR k");
        if (reply && reply->type == REDIS_REPLY_INTEGER)
            atomic_fetch_add(&load->served, 1);
        else if (reply && strncmp(reply->str, "NOPERM", 6) == 0)
            atomic_fetch_add(&load->denied, 1);
        else if (reply)
            atomic_fetch_add(&load->wrong, 1);
        freeReplyObject(reply);
        if (context->err) {
            redisFree(context);
            context = NULL;
        }
    }
    if (context)
        redisFree(context);
    return NULL;
}

/* As soon as ACL SETUSER has replied, no client of any worker can use the old rules. */
Test(acl, changed_rules_apply_at_once)
{
    struct node *node = node_start("io-threads 4\n");
    struct load load = { .port = node_port(node) };
    struct client *clients[CLIENTS];
    pthread_t threads[CLIENTS];
    node_expect(node, "OK", "ACL SETUSER writer on nopass +@all ~*");
    node_expect(node, "OK", "ACL SETUSER t on nopass +get ~*");
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = client_open(node_port(node));
        client_expect(clients[i], "OK", "AUTH t x");
        pthread_create(&threads[i], NULL, run_writer, &load);
    }
    for (int round = 0; round < ROUNDS; round++) {
        node_expect(node, "OK", "ACL SETUSER t -get (+get ~only)");
        node_expect(node, "OK", "ACL SETUSER writer -incr");
        int64_t before = node_integer(node, "INCRBY k 0");
        for (int i = 0; i < CLIENTS; i++) {
            client_expect(clients[i], "-NOPERM *", "GET any");
            client_expect(clients[i], "(nil)", "GET only");
        }
        cr_assert_eq(node_integer(node, "INCRBY k 0"), before);
        node_expect(node, "OK", "ACL SETUSER t clearselectors +get");
        node_expect(node, "OK", "ACL SETUSER writer +incr");
        for (int i = 0; i < CLIENTS; i++)
            client_expect(clients[i], "(nil)", "GET any");
        if (round % 10 == 9) {
            node_expect(node, "1", "ACL DELUSER writer");
            before = node_integer(node, "INCRBY k 0");
            cr_assert_str_eq(node_text(node, "ACL LIST"), node_text(node, "ACL LIST"));
            cr_assert_eq(node_integer(node, "INCRBY k 0"), before);
            node_expect(node, "OK", "ACL SETUSER writer on nopass +@all ~*");
        }
    }
    atomic_store(&load.stop, true);
    for (int i = 0; i < CLIENTS; i++)
        pthread_join(threads[i], NULL);
    cr_expect_eq(atomic_load(&load.wrong), 0);
    cr_expect_gt(atomic_load(&load.served), 0);
    cr_expect_gt(atomic_load(&load.denied), 0);
}

/* As in Valkey, the client is refused when its command is tried again, and the data stays. */
Test(acl, blocked_clients_need_their_permissions_when_they_are_served)
{
    static const struct {
        const char *request, *rule, *write, *reason;
    } cases[] = {
        { "BLPOP k 0", "-blpop", "RPUSH k v", "command" },
        { "BZPOPMIN other k 0", "resetkeys", "ZADD k 1 v", "key" },
        { "BLMOVE k to LEFT LEFT 0", "resetkeys ~k", "RPUSH k v", "key" },
        { "XREAD BLOCK 0 STREAMS k $", "db=1", "XADD k * f v", "database" },
    };
    enum { CASES = sizeof(cases) / sizeof(*cases) };
    if (!server_is_slotd())
        cr_skip_test("Redis 7.0 serves such clients");
    struct node *node = node_start("io-threads 2\n");
    struct client *client = client_open(node_port(node)), *next = client_open(node_port(node));
    for (size_t i = 0; i < CASES; i++) {
        node_expect(node, "OK", "FLUSHALL");
        node_expect(node, "OK", "ACL LOG RESET");
        node_expect(node, "OK", "ACL SETUSER u reset on nopass +@all ~* alldbs");
        client_expect(client, "OK", "AUTH u x");
        cr_assert(client_queue(client, cases[i].request) && client_flush(client));
        wait_until(10000, node_info_is(node, "blocked_clients", "1"));
        cr_assert(client_queue(next, cases[i].request) && client_flush(next));
        wait_until(10000, node_info_is(node, "blocked_clients", "2"));
        node_expect(node, "OK", scratch_printf("ACL SETUSER u %s", cases[i].rule));
        node_text(node, cases[i].write);
        client_expect_next(client, "-NOPERM *");
        client_expect_success(next, 1);
        node_expect(node, scratch_printf("[[count, 1, reason, %s,*", cases[i].reason), "ACL LOG");
        wait_until(10000, node_info_is(node, "blocked_clients", "0"));
    }
    cr_expect(node_info_is(node, "errorstat_NOPERM", scratch_printf("count=%d", CASES)));
    cr_expect_eq(node_stop(node), 0);
}

/* ---- Replication ---- */

/* The replica logs in as masteruser. It runs the commands of its primary even where its own default
 * user may not run them. */
Test(acl, a_subscriber_is_gone_when_the_revocation_replies)
{
    struct node *node = node_start("io-threads 4\n");
    for (int i = 0; i < 200; i++) {
        node_expect(node, "OK", "ACL SETUSER reader on nopass &* +@all");
        struct client *reader = client_open(node_port(node));
        client_expect(reader, "OK", "AUTH reader any");
        client_expect(reader, "[subscribe, news, 1]", "SUBSCRIBE news");
        node_text(node, i % 2 ? "ACL DELUSER reader" : "ACL SETUSER reader resetchannels");
        cr_assert_eq(node_integer(node, "PUBLISH news secret"), 0);
        client_close(reader);
    }
}

Test(acl, replicated_commands_need_no_permission)
{
    struct node *primary = node_start("user default on >secret ~* &* +@all\n"
                                      "user replica on >r +psync +replconf +ping\n");
    struct node *replica = node_start("replicaof 127.0.0.1 %d\nmasteruser replica\nmasterauth r\n"
                                      "user default on nopass ~* +@all -set -incr\n",
        node_port(primary));
    node_expect(primary, "OK", "AUTH secret");
    wait_until(10000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "SET a 1");
    node_expect(primary, "2", "INCR a");
    wait_until(10000, !strcmp(node_try(replica, "GET a"), "2"));
    node_expect(replica, "-NOPERM *", "SET a 3");
}
