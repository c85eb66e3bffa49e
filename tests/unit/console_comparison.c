/* What slotctl says about the differences between two moments. No node runs. */
#include "console/model/comparison.h"

#include "common/buffer.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/acl_users.h"
#include "console/model/build.h"
#include "console/model/recording.h"
#include "tests/support/fake_cluster.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct model *before, *after;
static struct buffer said;

static void setup(void)
{
    before = model_build_new();
    after = model_build_new();
}

static void teardown(void)
{
    model_build_free(before);
    model_build_free(after);
    buffer_free(&said);
}

TestSuite(console_comparison, .init = setup, .fini = teardown);

static void take(void *context, const char *subject, const char *text)
{
    buffer_printf(&said, "%s: %s\n", subject, text);
}

static void expect_said(const char *expected)
{
    cr_expect_eq(
        comparison_run(before, after, take, NULL), strstr(expected, "not compared") == NULL);
    buffer_terminate(&said);
    cr_expect_str_eq(said.data, expected);
}

/* All nodes have replied to CONFIG GET. */
static void create(struct model *model, const char *first, const char *third)
{
    fake_cluster_create(model, first, third);
    for (size_t i = 0; i < model->node_count; i++)
        buffer_append_text(&model->nodes[i]->other_settings, "databases 1\n");
}

Test(console_comparison, equal_models_have_no_difference)
{
    create(before, "0-5460", "10923-16383");
    create(after, "0-5460", "10923-16383");
    expect_said("");
}

/* At the start of a recording, even an old finding hasn't lasted long enough to count. */
Test(console_comparison, a_finding_that_does_not_count_yet_is_neither_new_nor_resolved)
{
    const char *open = scratch_printf("0-5460 [5->-%s]", fake_cluster_id(1));
    create(before, open, "10923-16383");
    create(after, open, "10923-16383");
    findings_free(&before->findings);
    findings_update(before, before->merged_at, before->merged_wall);
    cr_assert_null(fake_cluster_finding(before, "slots-open"));
    cr_assert_not_null(fake_cluster_finding(after, "slots-open"));
    expect_said("");

    model_build_free(after);
    after = model_build_new();
    create(after, "0-5460", "10923-16383");
    said.len = 0;
    expect_said("");
}

Test(console_comparison, a_pending_finding_that_went_on_to_count_is_resolved)
{
    const char *open = scratch_printf("0-5460 [5->-%s]", fake_cluster_id(1));
    create(before, open, "10923-16383");
    create(after, open, "10923-16383");
    findings_free(&before->findings);
    findings_update(before, before->merged_at, before->merged_wall);
    comparison_confirm_findings(before, after);
    cr_expect_not_null(fake_cluster_finding(before, "slots-open"));
}

static struct model_node *node_at(struct model *model, int port)
{
    return model->nodes[fake_cluster_find(model, port)];
}

Test(console_comparison, names_each_difference_once)
{
    create(before, "0-5460", "10923-16383");
    create(after, "0-99", "100-5460 10923-16383");
    for (int port = 7001; port <= 7003; port++) {
        setting_keep(&node_at(before, port)->settings, BYTES("maxmemory"), BYTES("100"));
        setting_keep(&node_at(after, port)->settings, BYTES("maxmemory"), BYTES("200"));
        setting_keep(&node_at(before, port)->settings, BYTES("masterauth"), BYTES("old"));
    }
    setting_keep(&node_at(after, 7002)->settings, BYTES("masterauth"), BYTES("new"));
    node_at(after, 7001)->figures.keys = node_at(after, 7004)->figures.keys = 6000;
    fake_cluster_silence(after, 7005);
    expect_said("nodes: 7005 is now silent (was up)\nnodes: not compared on 7005: no reply was "
                "recorded at the start or the end of the period, so changes to keys, settings and "
                "users may be missing, or may predate it\nslots: slots 100-5460 moved from 7001 to "
                "7003\nkeys: all shards: 6,000 keys (was 5,461)\nkeys: shard A: 6,000 keys (was "
                "5,461)\nsettings: maxmemory of 7001 is now \"200\" (was \"100\"); it also changed "
                "on 2 more\nsettings: masterauth of 7002 has changed\nfindings: new warning: "
                "replica 7005 can't be reached from here (Connection refused)\n");
}

Test(console_comparison, names_each_new_value_and_what_is_not_compared)
{
    create(before, "0-5460", "10923-16383");
    create(after, "0-5460", "10923-16383");
    for (int port = 7001; port <= 7003; port++) {
        struct model_node *old = node_at(before, port), *new = node_at(after, port);
        setting_keep(&old->settings, BYTES("maxmemory"), BYTES("1"));
        setting_keep(&new->settings, BYTES("maxmemory"), bytes_of(port == 7002 ? "3" : "2"));
        buffer_append_text(&old->other_settings, "hz 1\n");
        buffer_append_text(&new->other_settings, port == 7002 ? "hz 3\n" : "hz 2\n");
    }
    node_at(before, 7004)->other_settings.len = node_at(after, 7005)->other_settings.len = 0;
    node_at(before, 7003)->other_settings.len = 0;
    buffer_append_text(&node_at(before, 7004)->other_settings, SETTING_OTHERS_DENIED);
    buffer_append_text(&node_at(after, 7005)->other_settings, SETTING_OTHERS_DENIED);
    node_at(after, 7005)->figures_at = 0;
    expect_said("keys: not compared on 7005: there was no reply to INFO\n"
                "settings: maxmemory of 7001 is now \"2\" (was \"1\"); it also changed on 1 more\n"
                "settings: maxmemory of 7002 is now \"3\" (was \"1\")\n"
                "settings: hz of 7001 is now 2 (was 1)\n"
                "settings: hz of 7002 is now 3 (was 1)\n"
                "settings: not compared on 7003: there was no reply to CONFIG GET\n"
                "settings: not compared on 7004 and 1 more: this user may not run CONFIG GET\n");
}

/* The node's values of save and of proc-title-template are so many zeros, and this digit. */
static void give_long_values(struct model *model, int port, int zeros, int digit)
{
    char name[] = "proc-title-template", value[6000];
    size_t len = (size_t)snprintf(value, sizeof value, "%0*d", zeros + 1, digit);
    redisReply pair[] = { { .type = REDIS_REPLY_STRING, .str = name, .len = strlen(name) },
        { .type = REDIS_REPLY_STRING, .str = value, .len = len } };
    redisReply *elements[] = { &pair[0], &pair[1] };
    struct model_settings polled = {};
    struct buffer recorded = {};
    setting_keep(&polled, BYTES("save"), bytes_of(value));
    setting_write_all(&polled, &recorded);
    setting_read_all(&node_at(model, port)->settings, buffer_bytes(&recorded));
    setting_write_others(
        &(redisReply){ .type = REDIS_REPLY_ARRAY, .elements = 2, .element = elements },
        &node_at(model, port)->other_settings);
    cr_expect(
        setting_has(&polled, buffer_bytes(&node_at(model, port)->other_settings), name, value));
    buffer_free(&recorded);
}

Test(console_comparison, sees_changes_at_the_end_of_long_values)
{
    static const int zeros[] = { 60, 200, 200, 5000 };
    static const char *const parts[] = { "01\" (was \"0", "save of 7002 is now",
        "save of 7003 is now", "save of 7004 is now", "0... (checksum ",
        "template of 7002 is now ...00", "02 (was ...00", "03 (was ...00",
        "template of 7004 is now" };
    create(before, "0-5460", "10923-16383");
    create(after, "0-5460", "10923-16383");
    for (int i = 0; i < 4; i++) {
        give_long_values(before, 7001 + i, zeros[i], 0);
        give_long_values(after, 7001 + i, zeros[i], 1 + i);
    }
    comparison_run(before, after, take, NULL);
    buffer_terminate(&said);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        cr_expect_not_null(strstr(said.data, parts[i]), "%s is not in %s", parts[i], said.data);
}

/* The node replies to ACL LIST with these three lines. */
static void give_users(struct model *model, int port, char *one, char *two, char *three)
{
    char *texts[] = { one, two, three };
    redisReply lines[3], *elements[3],
        reply = { .type = REDIS_REPLY_ARRAY, .elements = 3, .element = elements };
    for (int i = 0; i < 3; i++) {
        lines[i] =
            (redisReply){ .type = REDIS_REPLY_STRING, .str = texts[i], .len = strlen(texts[i]) };
        elements[i] = &lines[i];
    }
    acl_users_write(&reply, &node_at(model, port)->users);
}

Test(console_comparison, names_changed_users_without_their_passwords)
{
    char denial[] = "NOPERM no permissions";
    redisReply denied = { .type = REDIS_REPLY_ERROR, .str = denial, .len = strlen(denial) };
    create(before, "0-5460", "10923-16383");
    create(after, "0-5460", "10923-16383");
    for (int port = 7001; port <= 7003; port++)
        give_users(before, port, "user ann on #30c952fa ~* -@all +get", "user bob off -@all",
            "user default on nopass +@all");
    for (int port = 7001; port <= 7002; port++)
        give_users(after, port, "user ann on #7a1b2c3d ~* -@all +getdel", "user cy on ~\xff +@all",
            "user default on nopass +@all");
    acl_users_write(&denied, &node_at(after, 7003)->users);
    const struct buffer *kept = &node_at(before, 7001)->users;
    cr_expect_null(memmem(kept->data, kept->len, "#30c", 4));
    expect_said("users: ann has changed on 7001 and 1 more: added (a password) +getdel; removed "
                "(a password) +get\nusers: cy is new on 7001 and 1 more: with on ~? +@all\n"
                "users: bob was deleted on 7001 and 1 more\n"
                "users: not compared on 7003: this user may not run ACL LIST\n");
}

static void record_poll(struct recording *recording, int64_t wall)
{
    static const char address[] = "127.0.0.1:7001";
    recording_add(recording, RECORDING_CLUSTER_NODES, address, wall,
        BYTES("1111111111111111111111111111111111111111 127.0.0.1:7001@17001 myself,master - 0 0 "
              "1 connected 0-16383\n"));
    recording_add(recording, RECORDING_INFO, address, wall, BYTES("role:master\r\n"));
    recording_add(recording, RECORDING_OTHER_SETTINGS, address, wall, BYTES("hz 10\n"));
    recording_add(recording, RECORDING_MERGE, "", wall, BYTES("5000"));
    recording_add(recording, RECORDING_ROUND, "", wall, BYTES(""));
}

/* Nothing is recorded between seconds 2 and 20. */
Test(console_comparison, notices_a_gap_in_the_recording)
{
    static const struct {
        int since, until;
        bool complete;
    } rows[] = { { 0, 2, true }, { 0, 20, true }, { 1, 15, false }, { 15, 20, false } };
    const int64_t begin = 1700000000000;
    struct error error;
    struct client *client = client_new(&(struct client_options){}, &error);
    struct recording *recording = recording_new(0);
    for (int64_t second = 0; second <= 20; second += second == 2 ? 18 : 1)
        record_poll(recording, begin + second * 1000);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        int64_t since = begin + rows[i].since * 1000, until = begin + rows[i].until * 1000;
        cr_expect_eq(comparison_of_recording(client, recording, NULL, &since, &until, take, NULL),
            rows[i].complete, "row %zu", i);
    }
    recording_free(recording);
    client_free(client);
}

Test(console_comparison, reads_times)
{
    enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS };
    setenv("TZ", "UTC", 1);
    int64_t noon = (int64_t)1700049600 * 1000, wall; /* 2023-11-15 12:00 */
    struct error error;
    cr_assert(comparison_read_time("02:00", noon, &wall, &error));
    cr_expect_eq(wall, noon - 10 * HOUR_MS);
    cr_assert(comparison_read_time("12:01:00", noon, &wall, &error));
    cr_expect_eq(wall, noon + MINUTE_MS - 24 * HOUR_MS, "that was yesterday");
    cr_assert(comparison_read_time("2023-11-14 11:00", noon, &wall, &error));
    cr_expect_eq(wall, noon - 25 * HOUR_MS);
    cr_expect_not(comparison_read_time("02:00 or so", noon, &wall, &error));
    cr_expect_not(comparison_read_time("2023-02-30 11:00", noon, &wall, &error));
    cr_expect_not(comparison_read_time("2023-02-29 11:00:00", noon, &wall, &error));
    cr_expect(comparison_read_time("2020-02-29 11:00", noon, &wall, &error));
    cr_expect_not(comparison_read_time("", noon, &wall, &error));
}

/* The recording is from 11:00 to 12:00. */
Test(console_comparison, reads_spans)
{
    enum { HALF_MS = 30 * 60000 };
    setenv("TZ", "UTC", 1);
    int64_t noon = (int64_t)1700049600 * 1000, since = noon - 2 * HALF_MS, until = noon;
    struct error error;
    cr_assert(comparison_read_span("11:30", "12:30", &since, &until, &error));
    cr_expect_eq(since, noon - HALF_MS);
    cr_expect_eq(until, noon + HALF_MS, "that isn't yesterday");
    since = noon - 2 * HALF_MS;
    until = noon;
    cr_expect_not(comparison_read_span("2023-11-15 11:40", "11:20", &since, &until, &error));
    static const struct {
        const char *from;
        bool valid;
    } rows[] = { { "12:00:03", false }, { "2023-11-15 12:10", false }, { "02:00", true },
        { "23:50", true }, { "2023-11-14 12:01", true } };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        since = noon - 2 * HALF_MS;
        until = noon;
        cr_expect_eq(comparison_read_span(rows[i].from, "12:30", &since, &until, &error),
            rows[i].valid, "%s", rows[i].from);
    }
    until = noon + 14 * HALF_MS;
    since = until - HALF_MS;
    cr_expect(comparison_read_span("02:00", NULL, &since, &until, &error), "%s", error.text);
    cr_expect_eq(since, noon - 20 * HALF_MS, "at 19:00, that isn't tomorrow");
}
