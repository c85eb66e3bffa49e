/* What slotctl knows of a node from INFO, and what it computes from several of them. */
#include "console/model/build.h"
#include "console/model/probe_commands.h"
#include "tests/support/fake_cluster.h"
#include <criterion/criterion.h>
#include <stdio.h>

/* Indexes in the model, and a time after that of fake_cluster_create. */
enum { PRIMARY = 0, OTHER = 1, REPLICA = 3, NOW = 100000 };

static struct model *model;

static void setup(void)
{
    model = model_build_new();
    fake_cluster_create(model, "0-5460", "10923-16383");
}

static void teardown(void)
{
    model_build_free(model);
}

TestSuite(console_figures, .init = setup, .fini = teardown);

Test(console_figures, rates_are_computed_between_polls)
{
    model_build_info(model, PRIMARY,
        BYTES("redis_version:7.0.15\r\nused_memory:1000\r\n"
              "total_commands_processed:500\r\ninstantaneous_ops_per_sec:12\r\n"
              "db0:keys=42,expires=1,avg_ttl=0\r\n"),
        NOW);
    cr_assert_eq(model->nodes[PRIMARY]->figures.keys, 42);
    cr_assert_float_eq(model->nodes[PRIMARY]->ops, 12, 0.001, "at first the value of INFO");
    cr_assert_eq(model->nodes[PRIMARY]->figures.clients, -1, "INFO does not have it");
    cr_assert_str_eq(model->nodes[PRIMARY]->figures.version, "redis 7.0.15");
    model_build_info(
        model, PRIMARY, BYTES("used_memory:1000\r\ntotal_commands_processed:2504\r\n"), NOW + 2000);
    cr_assert_float_eq(model->nodes[PRIMARY]->ops, 1000, 0.001, "four requests were slotctl's own");
    model_build_info(
        model, PRIMARY, BYTES("used_memory:1\r\ntotal_commands_processed:3\r\n"), NOW + 3000);
    cr_assert_float_eq(model->nodes[PRIMARY]->ops, 0, 0.001, "it was restarted");
}

static void set_command_count(int total, int64_t after)
{
    char info[80];
    snprintf(info, sizeof info, "used_memory:1\r\ntotal_commands_processed:%d\r\n", total);
    model_build_info(model, PRIMARY, bytes_of(info), NOW + after);
}

Test(console_figures, rates_leave_out_the_requests_of_slotctl)
{
    set_command_count(1000, 10000);
    set_command_count(1030, 10010);
    cr_assert_lt(model->nodes[PRIMARY]->ops, 100, "10 ms are too short for a rate");
    model->nodes[PRIMARY]->own_requests += 500; /* for counting keys */
    set_command_count(1000 + 500 + 8 + 1000, 11000);
    cr_assert_float_eq(
        model->nodes[PRIMARY]->ops, 1000, 0.001, "two polls and the counting of keys are left out");
    cr_assert_eq(model->nodes[PRIMARY]->own_requests, 0);
}

Test(console_figures, an_idle_replica_has_no_operations)
{
    struct model_node *node = model->nodes[REPLICA];
    for (int second = 0; second < 3; second++) {
        node->client_commands =
            100 + 4 * second + (second == 2); /* that command is its primary's PING */
        model_build_info(
            model, REPLICA, BYTES("used_memory:1\r\nrole:slave\r\n"), NOW + 1000 * second);
        cr_expect_float_eq(node->ops, 0, 0.001, "%f", node->ops);
    }
}

Test(console_figures, impossible_command_counts_are_unknown)
{
    struct probe_commands commands = { .writes = &(redisReply){ .type = REDIS_REPLY_ARRAY } };
    const char *const stats[] = { "cmdstat_get:calls=2\ncmdstat_ttl:calls=3\n",
        "cmdstat_get:calls=2\ncmdstat_ttl:calls=9223372036854775807\n", "cmdstat_get:calls=-9\n" };
    for (size_t i = 0; i < sizeof stats / sizeof *stats; i++)
        cr_expect_eq(probe_commands_count(&commands, bytes_of(stats[i])), i == 0 ? 5 : -1);
}

Test(console_figures, lag_is_the_distance_to_the_offset_of_the_primary)
{
    model_build_info(model, PRIMARY, BYTES("master_repl_offset:1000\r\n"), NOW);
    model_build_info(model, REPLICA,
        BYTES("master_link_status:up\r\nmaster_repl_offset:900\r\n"
              "slave_repl_offset:940\r\n"),
        NOW);
    fake_cluster_update(model);
    cr_assert_eq(model->nodes[REPLICA]->lag, 60);
    cr_assert_eq(model->nodes[PRIMARY]->lag, -1);
}

Test(console_figures, a_history_keeps_the_last_values)
{
    struct model_history history = { .count = 0 };
    cr_assert_eq(model_history_at(&history, 0), 0);
    for (int i = 1; i <= MODEL_HISTORY + 5; i++)
        model_history_add(&history, i);
    cr_assert_eq(model_history_at(&history, 0), MODEL_HISTORY + 5);
    cr_assert_eq(model_history_at(&history, MODEL_HISTORY - 1), 6);
    cr_assert_eq(model_history_at(&history, MODEL_HISTORY), 0);
}

/* Every field has a value that is unlike what a missing one gives. */
static const char whole_info[] =
    "# Server\r\nslotd_version:1.2.3\r\nredis_version:7.0.15\r\nredis_mode:cluster\r\n"
    "run_id:0123456789012345678901234567890123456789\r\nserver_time_usec:1700000000000000\r\n"
    "uptime_in_seconds:100\r\nuptime_in_days:0\r\n\r\n# Clients\r\nconnected_clients:21\r\n"
    "cluster_connections:19\r\nmaxclients:10000\r\nblocked_clients:1\r\n\r\n# "
    "Memory\r\nused_memory:22\r\n"
    "used_memory_human:22B\r\nused_memory_rss:23\r\nused_memory_peak:24\r\n"
    "used_memory_swapped:20\r\nused_memory_dataset:25\r\ntotal_system_memory:26\r\nmaxmemory:27\r\n"
    "maxmemory_policy:allkeys-lru\r\nmem_not_counted_for_evict:28\r\nmem_clients_slaves:29\r\n"
    "mem_clients_normal:30\r\n\r\n# Persistence\r\nloading:1\r\nloading_loaded_perc:33.50\r\n"
    "loading_eta_seconds:31\r\nrdb_changes_since_last_save:32\r\nrdb_last_save_time:33\r\n"
    "rdb_last_bgsave_status:err\r\naof_last_write_status:err\r\naof_delayed_fsync:34\r\n\r\n"
    "# Stats\r\ntotal_connections_received:35\r\ntotal_commands_processed:3600\r\n"
    "instantaneous_ops_per_sec:37\r\nrejected_connections:38\r\nsync_full:39\r\n"
    "expired_keys:51\r\nrdb_last_load_keys_expired:52\r\n"
    "migrate_cached_sockets:39\r\n"
    "evicted_keys:40\r\nevicted_keys_as_replica:3\r\nclient_writes_as_replica:2\r\nkeyspace_hits:"
    "41\r\nkeyspace_misses:"
    "42\r\npaused_actions:write\r\n"
    "busy_script:script\r\n\r\n# Replication\r\nrole:slave\r\nmaster_link_status:up\r\n"
    "master_last_io_seconds_ago:43\r\nmaster_sync_in_progress:1\r\nslave_repl_offset:44\r\n"
    "master_link_down_since_seconds:45\r\nmaster_link_failure:refused\r\nconnected_slaves:1\r\n"
    "min_slaves_good_slaves:1\r\nslave0:ip=127.0.0.1,port=7004,state=online,offset=40,lag=0\r\n"
    "repl_keys_margin:2\r\nmaster_repl_offset:46\r\nrepl_backlog_size:47\r\n\r\n# "
    "CPU\r\nused_cpu_sys:48.1\r\n\r\n"
    "# Keyspace\r\ndb0:keys=49,expires=50,avg_ttl=53,subexpiry=54";

/* Behind NAT, a primary may list a replica under the address of another node. */
Test(console_figures, lag_is_not_taken_from_the_entry_of_another_replica)
{
    struct model_node *replica = model->nodes[REPLICA];
    char entry[100], info[300];
    snprintf(entry, sizeof entry, "ip=%s,port=%u,state=online,offset=5,lag=0\r\n",
        replica->address.ip, replica->address.port);
    snprintf(info, sizeof info, "role:master\r\nslave0:%s", entry);
    model_build_info(model, OTHER, bytes_of(info), NOW);
    cr_expect_eq(replica->told_lag_at, 0);
    model_build_info(model, PRIMARY, bytes_of(info), NOW);
    cr_expect(replica->told_lag_at == NOW && !replica->is_listed_twice);
    snprintf(info, sizeof info, "role:master\r\nslave0:%sslave1:%s", entry, entry);
    model_build_info(model, PRIMARY, bytes_of(info), NOW);
    cr_expect(replica->is_listed_twice);
}

Test(console_figures, info_that_is_cut_says_the_same)
{
    struct buffer cut = {};
    model_build_cut_info(bytes_of(whole_info), &cut);
    cr_assert_lt(cut.len, sizeof whole_info - 100);
    struct model_node *whole = model->nodes[PRIMARY], *same = model->nodes[OTHER],
                      *replica = model->nodes[REPLICA];
    whole->client_commands = same->client_commands = 36; /* a replica reports them elsewhere */
    model_build_info(model, PRIMARY, bytes_of(whole_info), NOW);
    int64_t lag = replica->told_lag;
    replica->told_lag = -1;
    replica->primary = same->id;
    model_build_info(model, OTHER, buffer_bytes(&cut), NOW);
    cr_assert_eq(memcmp(&whole->figures, &same->figures, sizeof whole->figures), 0);
    cr_assert_eq(memcmp(&whole->settings, &same->settings, sizeof whole->settings), 0);
    cr_assert_str_eq(whole->run_id, same->run_id);
    cr_assert_float_eq(whole->ops, same->ops, 0.001);
    cr_assert_eq(replica->told_lag, lag);
    cr_assert_eq(whole->figures.expires, 50, "the last line has no end");
    for (const int64_t *number = &whole->figures.keys; number <= &whole->figures.clock_us; number++)
        cr_assert_gt(*number, 0, "figure %td isn't in the text", number - &whole->figures.keys);
    buffer_free(&cut);
}
