#include "tests/support/outage.h"

#include "console/model/build.h"
#include "console/model/recovery_text.h"
#include "console/operation/plan_failover.h"
#include "tests/support/fake_cluster.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>

void outage_expect_advice(struct model *model, const char *kind, const char *part)
{
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, kind)->advice;
    cr_expect_not_null(strstr(advice, part), "%s", advice);
}

void outage_expect_guard(struct model *model, struct guard_request request, const char *refusal)
{
    struct error error = { "" };
    request.node = fake_cluster_find(model, request.node);
    request.peer = fake_cluster_find(model, request.peer);
    cr_expect_eq(guard_permits(model, &request, &error), refusal == NULL, "%s", error.text);
    cr_expect(refusal == NULL || strstr(error.text, refusal) != NULL, "%s", error.text);
}

void outage_set_replica(struct model *model, int keys, const char *link)
{
    fake_cluster_say(model, 7005,
        scratch_printf("role:slave\r\nmaster_link_status:down\r\n%s\r\nslave_repl_offset:99"
                       "\r\ndb0:keys=%d,expires=0\r\n",
            link, keys));
}

const char *const outage_servers[] = { "slotd_version:0.1.0", "redis_version:8.0.2",
    "valkey_version:9.1.0" };

const struct outage_disk outage_disks[] = { { "", "no", 0 }, { "3600 1", "no", FILE_KEYS },
    { "", "yes", ALL }, { "", "no", FILE_KEYS } /* after SHUTDOWN SAVE */ };

const struct outage_copy outage_copies[] = {
    { ALL, 20, NULL, RECOVERY_FULL_COPY },
    { OLD, 900, NULL, RECOVERY_OLD_COPY },
    { 0, -1, NULL, RECOVERY_NO_COPY },
    /* Its primary was upgraded. It has deleted its keys, and can't load the new ones. */
    { 0, 900, "redis_version:6.2.0", RECOVERY_NO_COPY },
};

void outage_lose_primary(struct model **replaced, const char *server,
    const struct outage_disk *disk, const struct outage_copy *copy, int down, bool watched)
{
    model_build_free(*replaced);
    struct model *model = *replaced = model_build_new();
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    fake_cluster_say(model, 7001,
        scratch_printf("%s\r\nmaster_repl_offset:100\r\ndb0:keys=%d,expires=0\r\n", server, ALL));
    fake_cluster_say(model, 7004, "slotd_version:0.1.0\r\nrole:slave\r\n");
    fake_cluster_set_saving(model, 7004, "", "no");
    if (watched)
        fake_cluster_set_saving(model, 7001, disk->save, disk->appendonly);
    else
        primary->figures = (struct model_figures){};
    primary->figures_at = watched ? primary->figures_at : 0;
    fake_cluster_silence(model, 7004);
    for (int i = down - 1; i >= 0; i--)
        fake_cluster_silence(model, 7001 + i);
    outage_set_replica(model, copy->keys,
        scratch_printf("master_link_down_since_seconds:%d\r\n%s", copy->down_for,
            copy->server != NULL ? copy->server : server));
    model->nodes[fake_cluster_find(model, 7005)]->no_failover = true;
    findings_update(model, model->merged_at, model->merged_wall);
}

const char *outage_way_of(const char *advice)
{
    const char *backup = strstr(advice, "can later add missing keys");
    return backup != NULL ? strstr(backup, ". Then ") + strlen(". Then ") : advice;
}

bool outage_is_backed_up(const char *advice, int port)
{
    const char *start = strstr(advice, "repeat slotctl check. Otherwise, "),
               *warning = strstr(advice, "don't start 7001 yet: ");
    if (warning != NULL)
        start = strstr(warning, ". ");
    const char *name = strstr(start != NULL ? start : advice, scratch_printf(" %d", port));
    return name != NULL && name < outage_way_of(advice);
}

/* The primary's RDB file is never newer than the data of its replica. */
bool outage_starts_primary(const char *way, bool has_aof)
{
    return strstr(way, "start 7001 again") == way ||
           (has_aof && strstr(way, "if 7001 was writing an append-only file") == way);
}

/* Returns how many keys remain if an operator follows the advice. The append-only file was enabled
 * with CONFIG SET. */
static int outage_follow(
    const char *advice, const struct outage_disk *disk, const struct outage_copy *copy)
{
    bool has_aof = strcmp(disk->appendonly, "yes") == 0;
    const char *way = outage_way_of(advice);
    if (outage_starts_primary(way, has_aof))
        return !has_aof || strstr(way, "with appendonly yes") != NULL ? disk->keys : 0;
    cr_assert_not_null(strstr(way, "let 7005 take over"), "%s", advice);
    return outage_is_backed_up(advice, 7001) && disk->keys > copy->keys ? disk->keys : copy->keys;
}

void outage_expect_no_loss(
    struct model *model, const struct outage_disk *disk, const struct outage_copy *copy)
{
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    int most = copy->keys > disk->keys ? copy->keys : disk->keys;
    int primary = fake_cluster_find(model, 7001), replica = fake_cluster_find(model, 7005);
    struct plan plan;
    struct error error;
    cr_expect_eq(
        recovery_find(model, primary, MODEL_NOBODY).copy, copy->kind, "%s", finding->advice);
    cr_expect_eq(outage_follow(finding->advice, disk, copy), most, "%s", finding->advice);
    struct bytes rest = bytes_of(finding->advice), first = finding_cut_sentence(&rest);
    const char *start = scratch_printf("%.*s", (int)first.len, first.data);
    if (strstr(finding->advice, "take over before you start 7001 again") != NULL)
        cr_expect(strstr(start, "don't ") == start || strstr(start, "before you start 7001"),
            "the first sentence doesn't warn of a start: %s", finding->advice);
    bool fixes = plan_repair(model, finding, NULL, &plan, &error);
    if (fixes) {
        cr_expect_eq(copy->keys, most, "fix doesn't ask: %s", finding->advice);
        plan_free(&plan);
    }
    bool takes_over = plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error);
    cr_expect_eq(takes_over, copy->keys > 0, "%s", finding->advice);
    if (takes_over) {
        cr_expect_eq(plan_failover_check_consent(model, &plan, &error),
            fixes || copy->kind == RECOVERY_FULL_COPY, "%s", finding->advice);
        plan_free(&plan);
    }
}

void outage_expect_recovery_advice(struct model *model, const char *part, bool expected)
{
    int primary = fake_cluster_find(model, 7001);
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    char advice[sizeof(struct finding){}.advice];
    recovery_advise(model, primary, &recovery, "", advice, sizeof advice);
    cr_expect_eq(strstr(advice, part) != NULL, expected, "%s", advice);
}
