/* Which nodes are asked for keys of slots that they don't own. None of them runs. */
#include "console/client/client.h"
#include "console/model/key_count.h"
#include "console/model/load_sample.h"
#include "tests/support/fake_cluster.h"
#include <criterion/criterion.h>

static struct client *client;
static struct model *model;

static void setup(void)
{
    struct error error;
    client = client_new(&(struct client_options){}, &error);
    cr_assert_not_null(client, "%s", error.text);
    model = model_new(client, NULL, 0, &(struct model_options){});
    fake_cluster_create(model, "0-5460", "10923-16383");
}

static void teardown(void)
{
    model_free(model);
    client_free(client);
}

TestSuite(console_key_count, .init = setup, .fini = teardown);

static void on_done(void *context, unsigned failed)
{
    *(bool *)context = true;
}

static bool is_done(void *context)
{
    return *(bool *)context;
}

/* Counts at one node, and returns its port. */
static int count_at_one(void)
{
    bool done = false;
    unsigned wanted, answered;
    int asked = 0;
    int64_t before = client_now();
    while (client_now() == before) {
    }
    struct model_key_count *count = model_key_count_start_elsewhere(model, 1, on_done, &done);
    model_key_count_progress(count, &wanted, &answered);
    cr_assert_eq(wanted, SLOT_COUNT);
    cr_assert(client_run_until(client, is_done, &done, 10000));
    for (int port = 7001; port <= 7003; port++) {
        if (model->nodes[fake_cluster_find(model, port)]->strays_at > before) {
            cr_assert_eq(asked, 0);
            asked = port;
        }
    }
    return asked;
}

Test(console_key_count, nodes_take_turns)
{
    bool asked[3] = { false };
    for (int i = 0; i < 3; i++)
        asked[count_at_one() - 7001] = true;
    cr_expect(asked[0] && asked[1] && asked[2]);
}

Test(console_key_count, a_node_with_keys_of_other_slots_is_asked_again_soon)
{
    int first = count_at_one();
    const struct model_node *node = model->nodes[fake_cluster_find(model, first)];
    fake_cluster_say_keys(model, first, first == 7001 ? 16000 : 0, 1);
    cr_expect_eq(count_at_one(), first);
    cr_expect_eq(count_at_one(), first);
    cr_expect_eq(node->stray_count, 1, "it hasn't answered, so they are still there");
}

Test(console_key_count, a_pause_in_the_load_does_not_repeat_a_requested_sample)
{
    struct model_node *node = model->nodes[fake_cluster_find(model, 7001)];
    struct load_sample *sample = load_sample_new(model);
    for (int requested = 0; requested < 2; requested++) {
        if (requested)
            load_sample_monitor(sample);
        node->load.at = client_now();
        node->ops = 0;
        load_sample_next(sample);
        node->ops = LOAD_SAMPLE_BUSY;
        cr_expect_eq(load_sample_is_due(node), !requested);
    }
    load_sample_free(sample);
}
