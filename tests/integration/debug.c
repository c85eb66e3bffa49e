/* DEBUG subcommands that crash or restart the process, and those that load the data again while
 * clients write. */
#include "tests/support/cluster.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/wait.h>

TestSuite(debug, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static const char config[] =
    "enable-debug-command yes\ncluster-enabled no\nappendonly yes\nio-threads 2\n";

static bool has_restarted(struct node *node, const char *id)
{
    const char *now = node_info(node, "run_id");
    return now && strcmp(now, id) != 0;
}

Test(debug, restart_and_crash_and_recover_keep_the_data)
{
    static const char *const words[] = { "DEBUG CRASH-AND-RECOVER 10", "DEBUG RESTART" };
    struct node *node = node_start("%s", config);
    for (size_t i = 0; i < 2; i++) {
        const char *id = scratch_printf("%s", node_info(node, "run_id"));
        node_expect(node, "OK", "SET k%d %s", (int)i, words[i]);
        node_expect(node, "[1, 0]", "WAITAOF 1 0 10000");
        node_try(node, words[i]);
        wait_until(20000, has_restarted(node, id));
        wait_until(20000, node_try(node, "GET k%d", (int)i) &&
                              strcmp(node_try(node, "GET k%d", (int)i), words[i]) == 0);
    }
    node_expect(node, words[0], "GET k0");
}

Test(debug, segfault_panic_and_assert_end_the_process)
{
    static const struct {
        const char *word;
        int signal;
    } words[] = { { "DEBUG SEGFAULT", SIGSEGV }, { "DEBUG PANIC", SIGABRT },
        { "DEBUG ASSERT", SIGABRT } };
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        struct node *node = node_start("%s", config);
        node_expect(node, "OK", "SET k v");
        cr_expect(node_try(node, words[i].word) == NULL);
        int status = node_wait_exit(node, 20000);
        cr_expect(WIFSIGNALED(status) && WTERMSIG(status) == words[i].signal, "%s: %x",
            words[i].word, status);
    }
}

struct load {
    pthread_t thread;
    int port;
    atomic_bool stop;
    long added;
    const char *wrong;
};

static void *run_counter(void *arg)
{
    struct load *load = arg;
    struct client *client = client_open(load->port);
    client_set_timeout(client, 60000);
    while (!atomic_load(&load->stop) && !load->wrong) {
        redisReply *reply = client_command(client, "INCR counter:%ld", load->added % 50);
        if (reply && reply->type == REDIS_REPLY_INTEGER)
            load->added++;
        else if (!reply || strncmp(reply->str, "LOADING", 7) != 0)
            load->wrong = reply ? "an error" : "no reply";
        if (reply)
            freeReplyObject(reply);
    }
    client_close(client);
    return NULL;
}

/* It continues where it left off: the stream of its primary waits meanwhile. */
Test(debug, replicas_can_reload_their_data)
{
    struct node *primary = node_start("");
    struct node *replica = node_start_replica(primary, "%s", config);
    for (int i = 0; i < 4; i++) {
        node_expect(primary, scratch_printf("%d", i + 1), "INCR k");
        wait_until(
            20000, node_in_sync(replica, primary) && node_integer(replica, "GET k") == i + 1);
        node_wait_aof_rewrite(replica);
        node_expect(replica, "OK", i % 2 ? "DEBUG LOADAOF" : "DEBUG RELOAD");
    }
    cr_expect_eq(node_info_number(primary, "sync_full"), 1);
    cr_expect_geq(node_info_number(replica, "total_forks"), 2);
    cr_expect(node_same_data(primary, replica));
}

static bool is_loading(struct node *node)
{
    return strncmp(node_text(node, "GET key:1"), "-LOADING", 8) == 0;
}

/* INFO is answered, and the configuration can be changed. */
Test(debug, clients_get_loading_while_the_data_is_loaded)
{
    struct node *node = node_start("%s", config);
    node_expect(node, "OK", "DEBUG POPULATE 100");
    node_text(node, "BGREWRITEAOF"); /* POPULATE does not write to the AOF */
    node_wait_aof_rewrite(node);
    struct client *client = client_open(node_port(node));
    client_set_timeout(client, 60000);
    for (int i = 0; i < 2; i++) {
        node_expect(node, "OK", "CONFIG SET key-load-delay 100000");
        cr_assert(client_queue(client, i ? "DEBUG LOADAOF" : "DEBUG RELOAD"));
        cr_assert(client_flush(client));
        wait_until(20000, is_loading(node));
        cr_expect(node_info_is(node, "loading", "1"));
        node_expect(node, "OK", "CONFIG SET key-load-delay 0");
        client_expect_success(client, 1);
        node_expect(node, "value:1", "GET key:1");
        node_wait_aof_rewrite(node);
    }
    client_close(client);
}

/* Writes before, between and after the reloads are all there. */
Test(debug, reload_and_loadaof_lose_no_write)
{
    struct node *node = node_start("%s", config);
    node_expect(node, "OK", "DEBUG POPULATE 5000");
    struct load load = { .port = node_port(node) };
    cr_assert_eq(pthread_create(&load.thread, NULL, run_counter, &load), 0);
    for (int i = 0; i < 6; i++) {
        node_expect(node, "OK", i % 2 ? "DEBUG LOADAOF" : "DEBUG RELOAD");
        if (i == 0)
            node_text(node, "BGREWRITEAOF"); /* POPULATE does not write to the AOF */
        node_wait_aof_rewrite(node);
    }
    atomic_store(&load.stop, true);
    pthread_join(load.thread, NULL);
    cr_expect_null(load.wrong, "a writer got %s", load.wrong);
    long sum = 0;
    for (int i = 0; i < 50; i++)
        sum += node_integer(node, "INCRBY counter:%d 0", i);
    cr_expect_eq(sum, load.added, "%ld INCRs, the sum is %ld", load.added, sum);
    node_expect(node, "value:4999", "GET key:4999");
}

Test(debug, aof_flush_sleep_holds_up_replies)
{
    enum { SLEEP_MS = 300 };
    struct node *node =
        node_start("appendonly yes\nappendfsync always\nenable-debug-command yes\n");
    node_expect(node, "OK", "DEBUG AOF-FLUSH-SLEEP %d", SLEEP_MS * 1000);
    int64_t start = now_ms();
    node_expect(node, "OK", "SET k v");
    cr_expect_geq(now_ms() - start, SLEEP_MS);
    node_expect(node, "OK", "DEBUG AOF-FLUSH-SLEEP 0");
}

static int64_t cluster_counter(struct node *node, const char *name)
{
    return info_number(node_text(node, "CLUSTER INFO"), name);
}

Test(debug, bus_messages_can_be_dropped_and_pings_made_frequent)
{
    struct cluster *cluster = cluster_start_nodes(
        2, 0, "enable-debug-command yes\nenable-debug-assert yes\ncluster-node-timeout 600000\n");
    struct node *one = cluster->nodes[0], *other = cluster->nodes[1];
    node_expect(other, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER 2");
    node_expect(other, "OK", "DEBUG CLOSE-CLUSTER-LINK-ON-PACKET-DROP 1");
    node_expect(one, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(other));
    wait_until(10000, cluster_counter(other, "cluster_stats_messages_meet_received") >= 2);
    cr_expect_eq(cluster_counter(other, "cluster_known_nodes"), 1);
    node_expect(other, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -1");
    wait_until(10000, cluster_sees(other, one, "master") && cluster_sees(one, other, "master"));

    /* Otherwise a node with this timeout sends at most one PING per second. */
    const char *pings = "cluster_stats_messages_ping_sent";
    node_expect(one, "OK", "CONFIG SET cluster-ping-interval 1");
    int64_t since = now_ms(), before = cluster_counter(one, pings);
    wait_until(10000, cluster_counter(one, pings) - before > 4 + (now_ms() - since) / 1000);
}
