/* Findings, plans and guards for clusters whose nodes differ in their support for JSON. No node
 * runs. */
#include "console/model/findings.h"

#include "console/model/build.h"
#include "console/model/guard.h"
#include "console/model/recovery.h"
#include "console/model/spare.h"
#include "console/operation/plan.h"
#include "console/operation/plan_failover.h"
#include "tests/support/fake_cluster.h"
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

static struct model *model;

static void setup(void)
{
    model = model_build_new();
}

static void teardown(void)
{
    model_build_free(model);
}

TestSuite(console_findings_json, .init = setup, .fini = teardown);

Test(console_findings_json, a_replica_without_json_would_lose_documents)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int index = fake_cluster_find(model, 7004);
    struct model_node *replica = model->nodes[index];
    struct plan plan;
    struct error error;
    strcpy(replica->figures.version, "redis 7.0.15");
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "replica-without-json"));
    model->nodes[fake_cluster_find(model, 7001)]->figures.json_used = true;
    fake_cluster_update(model);
    cr_expect_not_null(fake_cluster_finding(model, "replica-without-json"));
    cr_assert(!plan_failover(model, index, PLAN_FAILOVER_PLAIN, &plan, &error));
    cr_expect_not_null(strstr(error.text, "JSON documents"), "%s", error.text);
    replica->figures.json = MODEL_JSON_REDIS;
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "replica-without-json"));
    replica->figures.has_rejected = true;
    fake_cluster_update(model);
    cr_expect_not_null(fake_cluster_finding(model, "replica-without-json"));
}

static int run_json(int port, enum model_json json)
{
    int index = fake_cluster_find(model, port);
    struct model_figures *figures = &model->nodes[index]->figures;
    strcpy(figures->version, json == MODEL_JSON_SLOTD ? "slotd 0.1.0" : "valkey 9.1.0");
    figures->json = json;
    fake_cluster_update(model);
    return index;
}

Test(console_findings_json, info_shows_the_implementation_of_json)
{
    static const char *const infos[] = {
        [MODEL_JSON_NONE] = "valkey_version:9.1.0\r\nmodule:name=lua,ver=1\r\n",
        [MODEL_JSON_SLOTD] = "redis_version:8.0.0\r\nslotd_version:0.1.0\r\n",
        [MODEL_JSON_VALKEY] = "valkey_version:9.1.0\r\nmodule:name=json,ver=10000\r\n",
        [MODEL_JSON_REDIS] = "redis_version:8.0.0\r\nmodule:name=ReJSON,ver=80000\r\n",
    };
    int index = fake_cluster_add(model, "127.0.0.1", 7001);
    for (unsigned json = 0; json < sizeof infos / sizeof *infos; json++) {
        model_build_info(model, index, bytes_of(infos[json]), 1000 + json);
        cr_expect_eq(model->nodes[index]->figures.json, json, "%s", infos[json]);
    }
}

static void expect_note(bool is_planned, struct plan *plan, const char *part)
{
    cr_assert(is_planned, "%s", part);
    cr_expect_not_null(strstr(plan->notes, part), "%s is not in: %s", part, plan->notes);
    plan_free(plan);
}

Test(console_findings_json, a_primary_with_a_json_module_may_have_documents)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    int primary = run_json(7001, MODEL_JSON_VALKEY), plain = run_json(7004, MODEL_JSON_NONE);
    int other = run_json(7005, MODEL_JSON_VALKEY);
    cr_expect_not_null(fake_cluster_finding(model, "replica-without-json"));
    cr_assert(!plan_failover(model, plain, PLAN_FAILOVER_PLAIN, &plan, &error));
    cr_expect_not_null(strstr(error.text, "may be lost"), "%s", error.text);
    model->nodes[plain]->figures.offset = model->nodes[other]->figures.offset + 1;
    expect_note(plan_failover(model, primary, PLAN_FAILOVER_PLAIN, &plan, &error), &plan,
        "are then redirected\n");
    expect_note(plan_remove(model, other, false, &plan, &error), &plan, "7004 has no JSON module");

    run_json(7005, MODEL_JSON_SLOTD);
    expect_note(plan_failover(model, primary, PLAN_FAILOVER_PLAIN, &plan, &error), &plan,
        "implement JSON differently");
    expect_note(plan_failover(model, other, PLAN_FAILOVER_FORCE, &plan, &error), &plan,
        "JSON documents may be lost or differ");

    struct plan_reshard_request request = { .to = primary, .slots = 10 };
    run_json(7002, MODEL_JSON_REDIS);
    expect_note(plan_reshard(model, &request, &plan, &error), &plan, "7004 has no JSON module");
}

/* 7004 has no JSON, and 7005 runs slotd and has documents. Both have followed the same stream. */
static void create_unequal_replicas(int *plain, int *complete)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    *plain = run_json(7004, MODEL_JSON_NONE);
    *complete = run_json(7005, MODEL_JSON_SLOTD);
    for (int i = 0; i < 2; i++) {
        struct model_figures *figures = &model->nodes[i ? *complete : *plain]->figures;
        strcpy(figures->replid, "stream");
        figures->offset = 5000;
        figures->keys = 10;
        figures->expires = 0;
        figures->json_used = i;
    }
}

Test(console_findings_json, the_replica_with_the_documents_replaces_a_primary_that_never_answered)
{
    int plain, complete;
    create_unequal_replicas(&plain, &complete);
    int primary = fake_cluster_find(model, 7001);
    fake_cluster_silence(model, 7001);
    model->nodes[primary]->figures.version[0] = '\0';
    model->nodes[primary]->figures_at = 0;
    struct model_figures *own = &model->nodes[plain]->figures,
                         *its = &model->nodes[complete]->figures;
    own->link_up = its->link_up = false;
    own->link_down_for = its->link_down_for = 0;
    own->offset += 14;
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).replica, complete);
    cr_expect_eq(recovery_find(model, primary, plain).copy, RECOVERY_OLD_COPY);

    its->link_down_for = 100000; /* each has something that the other one lacks */
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).replica, complete);
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).others[0].node, plain);

    its->link_down_for = 0;
    its->json_used = false;
    own->offset = its->offset;
    its->keys = 1000;
    cr_expect_eq(model_best_replica(model, model->nodes[primary]), complete);
    cr_expect(recovery_has_more(model, primary, complete, plain));

    cr_expect_eq(recovery_find(model, primary, plain).copy, RECOVERY_FULL_COPY);
    own->has_rejected = true;
    cr_expect_eq(recovery_find(model, primary, plain).copy, RECOVERY_OLD_COPY);

    own->has_rejected = false; /* a module that is merely loaded doesn't make up for lost writes */
    run_json(7005, MODEL_JSON_VALKEY);
    own->offset = its->offset + 100000;
    own->keys = its->keys + 1000;
    cr_expect_eq(model_best_replica(model, model->nodes[primary]), plain);
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).replica, plain);
}

Test(console_findings_json, the_only_replica_with_the_documents_is_not_spare)
{
    int plain, complete;
    create_unequal_replicas(&plain, &complete);
    int other = run_json(7002, MODEL_JSON_SLOTD), primary = run_json(7001, MODEL_JSON_SLOTD);
    model->nodes[other]->figures.json_used = true;
    fake_cluster_set_saving(model, 7001, "", "yes"); /* or it would need its slotd replica anyway */
    cr_expect_eq(spare_find_replica(model, model->nodes[other]->shard), complete);
    run_json(7002, MODEL_JSON_NONE);
    model->nodes[other]->figures.json_used = false;
    strcpy(model->nodes[plain]->figures.version, "redis 7.0.15"); /* it can't follow Valkey */
    cr_expect_eq(spare_find_replica(model, model->nodes[other]->shard), MODEL_NOBODY);
    run_json(7002, MODEL_JSON_SLOTD);
    model->nodes[other]->figures.json_used = true;
    model->nodes[primary]->figures.json_used = true;
    cr_expect_eq(spare_find_replica(model, model->nodes[other]->shard), MODEL_NOBODY);

    run_json(7001, MODEL_JSON_NONE); /* as after an automatic failover */
    model->nodes[primary]->figures.json_used = false;
    model->nodes[complete]->figures.json_used = true;
    cr_expect_eq(spare_find_replica(model, model->nodes[other]->shard), MODEL_NOBODY);
}

static void expect_failover_advice(bool made, const struct error *error)
{
    cr_assert(!made);
    cr_expect_not_null(strstr(error->text, "Run slotctl failover 7005 first"), "%s", error->text);
}

/* The slots of 7001 stay, but those of other shards may move. */
static void expect_no_moves(void)
{
    struct plan plan;
    struct error error;
    int primary = fake_cluster_find(model, 7001), other = fake_cluster_find(model, 7002);
    struct plan_reshard_request request = {
        .from = &primary, .from_count = 1, .to = fake_cluster_find(model, 7003), .slots = 1
    };
    expect_failover_advice(plan_reshard(model, &request, &plan, &error), &error);
    expect_failover_advice(plan_remove(model, primary, false, &plan, &error), &error);
    struct plan_rebalance_request *drain = plan_rebalance_read(model, NULL, "7001=0", NULL, &error);
    cr_assert_not_null(drain, "%s", error.text);
    expect_failover_advice(plan_rebalance(model, drain, &plan, &error), &error);
    free(drain);
    request.from = &other;
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    plan_free(&plan);
}

static void expect_only_copy(int replica, int other)
{
    struct plan plan;
    struct error error;
    fake_cluster_update(model);
    cr_expect_not_null(fake_cluster_finding(model, "primary-without-json"));
    expect_no_moves();
    cr_assert(!guard_permits(model, &(struct guard_request){ GUARD_DISCARD, replica }, &error));
    cr_expect_not_null(strstr(error.text, "only copy of JSON"), "%s", error.text);
    cr_assert(!plan_failover(model, other, PLAN_FAILOVER_PLAIN, &plan, &error));
    cr_expect_not_null(strstr(error.text, "only copy of JSON"), "%s", error.text);
    cr_assert(plan_failover(model, replica, PLAN_FAILOVER_PLAIN, &plan, &error), "%s", error.text);
    plan_free(&plan);
}

Test(console_findings_json, documents_are_kept_from_a_node_without_json)
{
    int plain, complete;
    struct plan plan;
    struct error error;
    create_unequal_replicas(&plain, &complete);
    int empty = fake_cluster_add_empty(model, 6, "127.0.0.1", 7007);
    run_json(7007, MODEL_JSON_NONE);
    int primary = run_json(7001, MODEL_JSON_SLOTD);
    struct model_figures *figures = &model->nodes[primary]->figures;
    figures->json_used = true;
    cr_assert(!plan_add(model, &model->nodes[empty]->address, 1, primary, &plan, &error));
    cr_expect_not_null(strstr(error.text, "no JSON module"), "%s", error.text);

    run_json(7001, MODEL_JSON_NONE); /* as after an automatic failover */
    figures->json_used = false;
    figures->offset = 5000;
    figures->keys = 10; /* the counts show nothing */
    expect_only_copy(complete, plain);

    run_json(7001, MODEL_JSON_VALKEY); /* it has skipped a transaction that deleted keys */
    figures->has_rejected = true;
    figures->keys = 12;
    expect_only_copy(complete, plain);
    figures->has_rejected = false;
    figures->keys = 10;

    run_json(7001, MODEL_JSON_SLOTD); /* it has copied such a primary */
    cr_expect_null(fake_cluster_finding(model, "primary-without-json"));
    figures->keys = 9;
    expect_only_copy(complete, plain);

    run_json(7004, MODEL_JSON_SLOTD); /* the former primary, which has copied its successor */
    run_json(7001, MODEL_JSON_NONE);
    model->nodes[plain]->figures.json_used = true;
    model->nodes[plain]->figures.keys = 9;
    expect_only_copy(complete, plain);
}

Test(console_findings_json, plans_state_what_may_happen_to_documents)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    int primary = run_json(7001, MODEL_JSON_SLOTD), plain = run_json(7004, MODEL_JSON_NONE);
    model->nodes[plain]->figures.has_rejected = true;
    expect_note(
        plan_failover_lossy(model, plain, PLAN_FAILOVER_PLAIN, RECOVERY_OLD_COPY, &plan, &error),
        &plan, "may lack writes");

    run_json(7004, MODEL_JSON_SLOTD);
    run_json(7005, MODEL_JSON_SLOTD);
    run_json(7002, MODEL_JSON_VALKEY);
    model->nodes[plain]->figures.has_rejected = false;
    expect_note(plan_repair(model, fake_cluster_finding(model, "no-replica"), NULL, &plan, &error),
        &plan, "implement JSON differently");

    run_json(7003, MODEL_JSON_NONE);
    model->nodes[primary]->figures.json_used = true;
    struct plan_reshard_request request = { .to = primary, .slots = 2 * 5461 + 1 };
    expect_note(plan_reshard(model, &request, &plan, &error), &plan,
        "7003 has no JSON module, and may become a replica");

    model->nodes[primary]->figures_at = 0;
    model->nodes[primary]->contact = MODEL_CLIENTS_FULL;
    expect_note(
        plan_failover(model, plain, PLAN_FAILOVER_PLAIN, &plan, &error), &plan, "can't tell");
}
