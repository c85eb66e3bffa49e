/* How a replica judges a primary that has restarted. */
#include "server/replication/lost_data.h"

#include "server/persistence/data_set.h"
#include "server/replication/role.h"
#include "server/script/function.h"
#include "server/sys/clock.h"
#include "tests/support/scratch.h"
#include "tests/support/whole_store.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define STREAM "1111111111111111111111111111111111111111"
#define OTHER "2222222222222222222222222222222222222222"

static const struct stream_position have = { STREAM, 5000 };
static const struct journal_history history = { STREAM, "", -1 };
static struct lost_data_question question = {
    .have = &have, .history = &history, .loaded_id = "", .written_offset = 5000
};

static struct store *store;
static struct journal *journal;

/* The replica has a key, and was in sync until now. */
static void begin(void)
{
    store = store_create(1);
    whole_store_set_text(store, 0, "key", "value");
    data_set_open(store, journal = journal_create(1024));
    data_set_set_synced_offset(have.offset);
    question.current_ms = clock_unix_ms();
}

static void end(void)
{
    journal_destroy(journal);
    store_destroy(store);
}

TestSuite(lost_data, .init = begin, .fini = end, .timeout = 60);

static int64_t new_changes; /* according to the last judgment */

/* For a new process without keys, whose INFO has these lines, too. */
static enum lost_data judge_with(struct lost_data_processes processes, const char *lines)
{
    struct error error;
    enum lost_data lost;
    char info[512];
    int fds[2];
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    int len = snprintf(info, sizeof info, "# Server\r\nrun_id:new\r\n%s\r\n", lines);
    dprintf(fds[1], "$%d\r\n%s\r\n", len, info);
    struct primary_socket socket = {
        .transport.fd = fds[0], .wake = -1, .generation = role_generation()
    };
    cr_assert(lost_data_check(&socket, &question, &processes, &lost, &error));
    buffer_free(&socket.input);
    close(fds[0]);
    close(fds[1]);
    new_changes = processes.new_changes;
    return lost;
}

static enum lost_data judge(const char *lines)
{
    return judge_with((struct lost_data_processes){ .followed = "old" }, lines);
}

Test(lost_data, empty_rdb_file_of_redis_is_judged_by_its_position)
{
    cr_expect_eq(judge("second_repl_offset:-1"), LOST_DATA_SOME);
    cr_expect_eq(judge("master_replid2:" STREAM "\r\nsecond_repl_offset:1"), LOST_DATA_SOME);
    cr_expect_eq(judge("master_replid2:" STREAM "\r\nsecond_repl_offset:5042"), LOST_DATA_NONE);
    cr_expect_eq(judge("master_replid2:" STREAM "\r\nsecond_repl_offset:5001"), LOST_DATA_LATE);
    cr_expect_eq(judge("master_replid2:" OTHER "\r\nsecond_repl_offset:5042"), LOST_DATA_LATE);
}

Test(lost_data, replica_that_has_evicted_keys_replaces_only_an_empty_primary)
{
    static const char older[] = "master_replid2:" STREAM "\r\nsecond_repl_offset:1000\r\n"
                                "rdb_last_load_keys_loaded:2\r\ndb0:keys=2,expires=0";
    cr_expect_eq(judge(older), LOST_DATA_SOME);
    question.has_diverged = true;
    cr_expect_eq(judge(older), LOST_DATA_LATE);
    cr_expect_eq(judge("second_repl_offset:-1"), LOST_DATA_SOME, "an empty one is replaced");
}

Test(lost_data, a_successor_that_had_evicted_keys_is_not_known_to_have_all_writes)
{
    struct lost_data_processes same = { .followed = "new" };
    static const char ahead[] = "master_replid:" STREAM "\r\nmaster_repl_offset:6000\r\n";
    cr_expect_eq(judge_with(same, ahead), LOST_DATA_NONE);
    cr_expect_eq(
        judge_with(same, scratch_printf("%sevicted_keys_as_replica:1", ahead)), LOST_DATA_LATE);
}

Test(lost_data, new_keys_do_not_hide_a_flush_in_the_rdb_file_of_redis)
{
#define REFILLED                                                                                   \
    "db0:keys=1\r\nmaster_replid2:" STREAM "\r\nsecond_repl_offset:5001\r\nuptime_in_seconds:"
    question.current_ms -= 10000;
    cr_expect_eq(judge(REFILLED "5"), LOST_DATA_LATE);
    cr_expect_eq(judge(REFILLED "50"), LOST_DATA_NONE, "a promoted replica");
}

/* The replica has its keys from a snapshot, so it has seen none of the writes in the stream. */
Test(lost_data, empty_rdb_file_just_before_the_snapshot_of_the_replica_lacks_its_keys)
{
#define JUST_BEFORE                                                                                \
    "master_replid2:" STREAM "\r\nsecond_repl_offset:4901\r\nrdb_last_load_keys_loaded:"
    question.written_offset = 0;
    question.unseen_offset = 5000;
    cr_expect_eq(judge(JUST_BEFORE "0"), LOST_DATA_SOME);
    cr_expect_eq(judge(JUST_BEFORE "1"), LOST_DATA_LATE);
}

Test(lost_data, rdb_file_whose_keys_have_expired_counts_as_a_file)
{
    question.current_ms = 0;
    cr_expect_eq(judge("rdb_last_load_keys_expired:0"), LOST_DATA_SOME);
    cr_expect_eq(judge("rdb_last_load_keys_expired:1"), LOST_DATA_LATE);
}

/* A replica that has never synchronized reports this offset after its promotion. */
Test(lost_data, promotion_at_offset_0_is_no_sign_of_a_file)
{
    question.is_elected = true;
    question.current_ms = INT64_MAX;
    struct lost_data_processes restarted = {};
    cr_expect_eq(
        judge_with(restarted, "master_replid2:" OTHER "\r\nsecond_repl_offset:1"), LOST_DATA_SOME);
}

Test(lost_data, elected_primary_without_keys_stays_if_its_file_is_ahead)
{
#define AOF "loaded_from:aof\r\nchanges_since_load:0\r\nloaded_offset:"
    question.is_elected = true;
    cr_expect_eq(judge("master_replid2:" OTHER "\r\nsecond_repl_offset:1"), LOST_DATA_SOME);
    cr_expect_eq(judge("master_replid2:" OTHER "\r\nsecond_repl_offset:5042"), LOST_DATA_LATE);
    cr_expect_eq(judge(AOF "0"), LOST_DATA_SOME);
    cr_expect_eq(judge(AOF "5041"), LOST_DATA_LATE);
}

Test(lost_data, elected_primary_with_an_older_file_stays_if_a_sibling_may_have_more)
{
#define OLDER                                                                                      \
    "loaded_from:rdb\r\ndb0:keys=1\r\nmaster_replid2:" STREAM "\r\nsecond_repl_offset:101\r\n"
    question.is_elected = true;
    question.sibling_offset = 100;
    cr_expect_eq(judge(OLDER "promotions:0"), LOST_DATA_SOME);
    cr_expect_eq(judge(OLDER "promotions:1"), LOST_DATA_LATE);
    cr_expect_eq(judge(OLDER "promotions:0\r\nchanges_since_load:1"), LOST_DATA_LATE);
    question.sibling_offset = 101;
    cr_expect_eq(judge(OLDER "promotions:0"), LOST_DATA_LATE);
}

#define PROVISIONAL "loaded_from:primary\r\nprovisional_origin:" OTHER "\r\n"

/* The primary has been running for longer than this node's files are old. After its own restart,
 * this node doesn't know either whether that primary was elected. */
Test(lost_data, provisional_data_of_another_origin_lacks_everything)
{
    static const char info[] = PROVISIONAL "uptime_in_seconds:20\r\nchanges_since_load:1";
    struct lost_data_processes restarted = {};
    cr_expect_eq(judge_with(restarted, info), LOST_DATA_SERVES);
    question.is_elected = true;
    cr_expect_eq(judge_with(restarted, info), LOST_DATA_SERVES);
    cr_expect_eq(judge_with(restarted, PROVISIONAL "uptime_in_seconds:99"), LOST_DATA_SOME);
    cr_expect_eq(judge_with(restarted, PROVISIONAL
                     "uptime_in_seconds:99\r\nserving_seconds:9\r\nchanges_since_load:1"),
        LOST_DATA_SOME);
    cr_expect_eq(judge_with(restarted, PROVISIONAL "db0:keys=1"), LOST_DATA_LATE);
}

Test(lost_data, flush_counts_only_if_it_is_newer_than_the_replica)
{
#define FILE_OF "loaded_from:rdb\r\nserver_time_usec:100000000\r\nloaded_flush_time:"
    struct lost_data_processes running = { .followed = "old", .followed_ms = 90000 },
                               restarted = {};
    question.current_ms -= 10000;
    cr_expect_eq(judge_with(running, FILE_OF "90000"), LOST_DATA_SOME);
    cr_expect_eq(judge_with(running, FILE_OF "90001"), LOST_DATA_LATE);
    cr_expect_eq(
        judge_with(running, FILE_OF "100001"), LOST_DATA_SOME); /* the clock was set back */
    cr_expect_eq(judge_with(restarted, FILE_OF "1"), LOST_DATA_SOME);
    cr_expect_eq(judge_with(restarted, FILE_OF "95000"), LOST_DATA_LATE);
    cr_expect_eq(judge_with(running, "loaded_from:aof\r\n" FILE_OF "90001"), LOST_DATA_LATE);
}

Test(lost_data, rdb_file_without_keys_is_no_better_than_none)
{
#define USED "loaded_from:rdb\r\nuptime_in_seconds:5\r\nchanges_since_load:1\r\n"
    cr_expect_eq(judge(USED "rdb_last_load_keys_loaded:0"), LOST_DATA_SOME);
    cr_expect_eq(judge(USED "rdb_last_load_keys_loaded:1"), LOST_DATA_LATE);
}

Test(lost_data, offset_of_provisional_data_proves_nothing)
{
    cr_expect_eq(judge(AOF "9000\r\nprovisional_origin:" OTHER), LOST_DATA_SOME);
}

Test(lost_data, library_in_a_new_append_only_file_of_redis_was_not_loaded)
{
#define GROWN "aof_current_size:5000\r\nnumber_of_libraries:1\r\nrdb_changes_since_last_save:"
    whole_store_set_text(store, 0, "second", "value");
    cr_expect_eq(judge(GROWN "1\r\naof_base_size:0"), LOST_DATA_SOME);
    cr_expect_eq(judge(GROWN "1\r\naof_base_size:89"), LOST_DATA_LATE);
    cr_expect_eq(judge(GROWN "615\r\naof_base_size:0"), LOST_DATA_LATE);
    cr_expect_eq(judge(GROWN "1\r\naof_base_size:0\r\ndb0:keys=1"), LOST_DATA_LATE);
}

Test(lost_data, file_without_keys_at_the_same_position_has_lost_its_base)
{
    cr_expect_eq(judge(AOF "5000\r\nloaded_replid:" STREAM), LOST_DATA_SOME);
    cr_expect_eq(judge(AOF "5018\r\nloaded_replid:" STREAM), LOST_DATA_LATE, "FLUSHALL");
}

Test(lost_data, older_append_only_file_whose_keys_have_expired_is_empty)
{
    question.current_ms = 0;
    cr_expect_eq(judge(AOF "100\r\nloaded_keys:1"), LOST_DATA_SOME);
}

Test(lost_data, save_is_no_write)
{
#define SAVED "loaded_from:nothing\r\nuptime_in_seconds:99\r\nrdb_saves:1\r\nchanges_since_load:"
    cr_expect_eq(judge(SAVED "0"), LOST_DATA_SOME);
    cr_expect_eq(judge(SAVED "1"), LOST_DATA_LATE);
}

Test(lost_data, function_libraries_are_data_but_do_not_outweigh_keys)
{
    data_set_empty();
    cr_assert(function_load_library(
        BYTES("#!lua name=l\nredis.register_function('f', function() end)"), NULL));
    cr_expect_eq(judge("number_of_libraries:0"), LOST_DATA_SOME);
    cr_expect_eq(judge("number_of_libraries:1"), LOST_DATA_LATE); /* its code may be older */
    cr_expect_eq(judge("db0:keys=1"), LOST_DATA_LATE);
    cr_expect_eq(judge("master_replid:" STREAM "\r\nmaster_repl_offset:5042"), LOST_DATA_NONE);
    data_set_empty();
}

Test(lost_data, without_info_only_offset_zero_soon_after_the_last_contact_shows_a_loss)
{
    cr_expect(lost_data_may_have_started_empty(&question, &(struct stream_position){ OTHER, 0 }));
    cr_expect_not(
        lost_data_may_have_started_empty(&question, &(struct stream_position){ OTHER, 4986 }));
    question.current_ms = 0;
    cr_expect_not(
        lost_data_may_have_started_empty(&question, &(struct stream_position){ OTHER, 0 }));
}

Test(lost_data, data_stays_provisional_until_it_has_been_in_use_for_a_minute)
{
    char path[] = "/tmp/slotd-provisional-XXXXXX";
    static const char file[] = "REDIS0009\xfa\x11slotd-provisional\x28" OTHER "\xff\0\0\0\0\0\0\0";
    struct error error;
    int fd = mkstemp(path);
    cr_assert_eq(write(fd, file, sizeof(file)), sizeof(file));
    close(fd);
    data_set_empty();
    bool is_read = data_set_read_rdb(path, EXPIRED_KEPT, false, &error);
    unlink(path);
    cr_assert(is_read, "%s", error.text);

    const int64_t minute = DATA_SET_PROVISIONAL_MS;
    data_set_note_use(true, 1 * minute); /* it has no keys */
    whole_store_set_text(store, 0, "key", "value");
    data_set_note_use(true, 2 * minute);
    data_set_note_use(false, 3 * minute);
    data_set_note_use(true, 4 * minute);
    data_set_note_use(true, 5 * minute - 1);
    struct node_id primary = data_set_provisional();
    cr_expect_str_eq(primary.text, OTHER);
    data_set_note_use(true, 5 * minute);
    primary = data_set_provisional();
    cr_expect_str_eq(primary.text, "");
}

Test(lost_data, only_writes_since_the_restart_count_as_new)
{
    static const struct {
        const char *lines;
        int64_t changes;
    } cases[] = {
        { "rdb_last_load_keys_loaded:0\r\ndb0:keys=2", 2 },
        { "db0:keys=2", 0 },
        { "master_replid2:" STREAM "\r\nsecond_repl_offset:9\r\nrdb_last_load_keys_loaded:8\r\n"
          "rdb_changes_since_last_save:3\r\ndb0:keys=5",
            0 },
        { "rdb_changes_since_last_save:7\r\ndb0:keys=2", 7 },
        { "rdb_saves:1", 0 }, /* for the full synchronization of a sibling */
        { "aof_current_size:90\r\nrdb_changes_since_last_save:2", 2 },
        { "aof_current_size:90\r\nrdb_changes_since_last_save:2\r\ndb0:keys=2", 0 },
        { "master_replid2:" STREAM
          "\r\nsecond_repl_offset:9\r\nrdb_last_load_keys_loaded:3\r\nrdb_saves:1\r\ndb0:keys=5",
            2 },
        { "loaded_from:nothing\r\nchanges_since_load:0\r\nrdb_changes_since_last_save:3", 0 },
        { "loaded_from:nothing\r\nchanges_since_load:3", 3 },
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        cr_expect_eq(judge(cases[i].lines), LOST_DATA_SOME, "%s", cases[i].lines);
        cr_expect_eq(new_changes, cases[i].changes, "%s", cases[i].lines);
    }
}
