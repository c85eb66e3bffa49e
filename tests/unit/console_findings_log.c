/* How findings are logged: once when they begin, when they get worse, and when they are
 * resolved. */
#include "console/model/findings.h"

#include "console/model/build.h"
#include "tests/support/fake_cluster.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <fnmatch.h>

static struct model *model;

static void setup(void)
{
    model = model_build_new();
}

static void teardown(void)
{
    model_build_free(model);
}

TestSuite(console_findings_log, .init = setup, .fini = teardown);

/* How many events have this text, and nothing but "resolved after ...: " before it. */
static unsigned count_events(const char *text, bool over)
{
    const struct model_event *event;
    unsigned count = 0;
    const char *pattern = scratch_printf("%s%s*", over ? "resolved after *: " : "", text);
    for (size_t ago = 0; (event = model_log_at(&model->log, ago)) != NULL; ago++)
        count += fnmatch(pattern, event->text, 0) == 0;
    return count;
}

Test(console_findings_log, are_logged_when_they_begin_get_worse_and_end)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_settings *settings = &model->nodes[fake_cluster_find(model, 7002)]->settings,
                          *others = &model->nodes[fake_cluster_find(model, 7001)]->settings;
    setting_keep(others, BYTES("maxmemory"), BYTES("1"));
    setting_keep(others, BYTES("appendonly"), BYTES("no"));
    setting_keep(settings, BYTES("maxmemory"), BYTES("2"));
    fake_cluster_update(model);
    setting_keep(settings, BYTES("appendonly"), BYTES("yes"));
    fake_cluster_update(model);
    cr_expect_eq(count_events("maxmemory differs", false), 1);
    cr_expect_eq(count_events("appendonly differs", false), 1, "another directive of that node");
    setting_keep(settings, BYTES("maxmemory"), BYTES("1"));
    fake_cluster_update(model);
    cr_expect_eq(count_events("maxmemory differed", true), 1);
    cr_expect_eq(count_events("appendonly differed", true), 0);

    /* This finding causes others, which are logged only on request. */
    model->nodes[fake_cluster_find(model, 7004)]->figures.link_up = false;
    fake_cluster_silence(model, 7001);
    cr_expect_eq(count_events("slots 0-5460 are not served", false), 1);
    cr_expect_eq(count_events("replica 7004 is not connected", false), 0);
    model->log.consequences = true;
    fake_cluster_update(model);
    cr_expect_eq(count_events("replica 7004 is not connected", false), 1);

    /* While no node answers, it isn't known which findings are resolved. */
    for (int port = 7002; port <= 7005; port++)
        fake_cluster_silence(model, port);
    cr_expect_eq(count_events("no node answers", false), 1);
    cr_expect_eq(count_events("appendonly differed", true), 0);
    model_build_contact(model, fake_cluster_find(model, 7002), 1000);
    fake_cluster_update(model);
    cr_expect_eq(count_events("no node answered", true), 1);
    cr_expect_eq(count_events("appendonly differs", false), 1, "it isn't new");

    const char *info = "connected_clients:%d\r\nmaxclients:100\r\nrejected_connections:%d\r\n";
    int node = fake_cluster_find(model, 7002);
    model_build_info(model, node, bytes_of(scratch_printf(info, 95, 0)), 20000);
    model_build_info(model, node, bytes_of(scratch_printf(info, 95, 0)), 40000);
    fake_cluster_update(model);
    model_build_info(model, node, bytes_of(scratch_printf(info, 100, 7)), 60000);
    fake_cluster_update(model);
    cr_expect_eq(count_events("7002 will soon reject clients", false), 1);
    cr_expect_eq(count_events("7002 rejects clients", false), 1);
}

Test(console_findings_log, about_a_replica_are_resolved_only_while_it_is_connected)
{
    const char *info =
        "role:%s\r\nmaster_link_status:up\r\nmaster_replid:a\r\nmaster_repl_offset:100\r\n"
        "slave_repl_offset:100\r\ndb0:keys=%d,expires=0\r\n";
    enum { SYNCHRONIZED, LINK_DOWN, PRIMARY_DOWN };
    for (int end = SYNCHRONIZED; end <= PRIMARY_DOWN; end++) {
        teardown();
        setup();
        fake_cluster_create(model, "0-5460", "10923-16383");
        fake_cluster_say(model, 7001, scratch_printf(info, "master", 600));
        fake_cluster_say(model, 7004, scratch_printf(info, "slave", 300));
        fake_cluster_update(model);
        cr_assert_eq(count_events("replica 7004 is missing", false), 1);
        if (end == SYNCHRONIZED)
            fake_cluster_say(model, 7004, scratch_printf(info, "slave", 600));
        else if (end == LINK_DOWN)
            model->nodes[fake_cluster_find(model, 7004)]->figures.link_up = false;
        else
            fake_cluster_silence(model, 7001);
        fake_cluster_update(model);
        cr_expect_null(fake_cluster_finding(model, "replica-incomplete"));
        cr_expect_eq(count_events("replica 7004 was missing", true), end == SYNCHRONIZED);
    }
}

Test(console_findings_log, end_with_the_words_with_which_they_began)
{
    const char *text = "replica 7005 is down (Connection refused)";
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_report_failed(model, 7005, true);
    fake_cluster_silence(model, 7005);
    cr_expect_eq(count_events(text, false), 1);
    model_build_contact(model, fake_cluster_find(model, 7005), model->merged_at + 1000);
    fake_cluster_update(model);
    cr_assert_not_null(strstr(fake_cluster_finding(model, "node-down")->text, "is back"));
    fake_cluster_report_failed(model, 7005, false);
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "node-down"));
    cr_expect_eq(count_events("replica 7005 was down (Connection refused)", true), 1);
}

Test(console_findings_log, end_in_the_past_tense)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7001);
    model_build_contact(model, fake_cluster_find(model, 7001), model->merged_at + 1000);
    fake_cluster_update(model);
    cr_expect_eq(count_events("slots 0-5460 were not served: 7001 couldn't be reached", true), 1);
}

/* A restart is never reported as resolved, however long the node has run since. */
Test(console_findings_log, a_restart_has_no_end)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (size_t i = 0; i < model->node_count; i++)
        model->nodes[i]->figures.uptime = i == 0 ? 7 : 100000;
    fake_cluster_update(model);
    cr_expect_eq(count_events("7001 was started 7 s ago", false), 1);
    model->nodes[0]->figures.uptime = 1000;
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "node-restarted"));
    cr_expect_eq(count_events("7001 was started", true), 0);
}

/* As if the console had just been started, and had read these events of an earlier one. */
static void start_again_with_event(int64_t wall, const char *text)
{
    model_log_free(&model->log);
    findings_free(&model->findings);
    model->verdict.level = MODEL_WAITING;
    model_log_add(&model->log, wall, MODEL_EVENT_FINDING, MODEL_NEUTRAL, "%s", text);
}

Test(console_findings_log, go_on_after_a_new_start)
{
    enum { AGE_MS = 90000 };
    fake_cluster_create(model, "0-5460", "10923-16383");
    const char *text =
        "7002 has no working replica: if it fails, its 5462 slots become unavailable";
    cr_expect_eq(count_events(text, false), 1);
    int64_t wall = model->merged_wall, now = model->merged_at;
    start_again_with_event(wall - AGE_MS, text);
    fake_cluster_update(model);
    cr_expect_eq(count_events(text, false), 1, "it isn't new");
    const struct finding *finding = fake_cluster_finding(model, "no-replica");
    cr_assert_not_null(finding);
    cr_expect_eq(finding->since - now, -AGE_MS);
    cr_expect_eq(finding->logged_at, wall - AGE_MS);

    /* Something has improved since then, so this finding may have been resolved, too. */
    start_again_with_event(wall - AGE_MS, text);
    model_log_add(&model->log, wall - AGE_MS + 1, MODEL_EVENT_STATE, MODEL_GOOD, "OK again");
    fake_cluster_update(model);
    cr_expect_eq(count_events(text, false), 2);
}
