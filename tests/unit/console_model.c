/* The model of a cluster that slotctl makes from the replies of its nodes. No node runs, and the
 * time is a variable. */
#include "console/model/build.h"
#include "console/model/disagreement.h"
#include "console/model/format.h"
#include "console/model/merge.h"
#include "console/model/probe_letters.h"
#include "console/model/refusals.h"
#include "console/model/shards.h"
#include "console/operation/shard_letters.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

enum { NODES = 4, FRESH_MS = 5000 };

/* a, b, c are primaries of 7001, 7002, 7003; d is a replica of a at 7004. */
static const char *const ids[NODES] = {
    "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
    "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb",
    "cccccccccccccccccccccccccccccccccccccccc",
    "dddddddddddddddddddddddddddddddddddddddd",
};

/* What the reply to CLUSTER NODES says about one node. */
struct node_line {
    const char *flags;
    int primary; /* -1: none */
    int epoch;
    const char *slots;
};

static const struct node_line healthy[NODES] = {
    { "master", -1, 1, "0-5460" },
    { "master", -1, 2, "5461-10922" },
    { "master", -1, 3, "10923-16383" },
    { "slave", 0, 1, "" },
};

static struct model *model;
static int64_t now;
static int64_t unix_now;

static void setup(void)
{
    model = model_build_new();
    now = 100000;
    unix_now = 1700000000000;
}

static void teardown(void)
{
    model_build_free(model);
}

TestSuite(console_model, .init = setup, .fini = teardown);

static int index_of(int node)
{
    struct node_id id;
    cr_assert(node_id_parse(bytes_of(ids[node]), &id));
    return model_find_id(model, &id);
}

static void add_given_address(int node)
{
    static const struct node_id none;
    struct address address = { .ip = "127.0.0.1", .port = (uint16_t)(7001 + node) };
    int added = model_build_add(model, &none, &address);
    model->nodes[added]->seed = true;
}

static void write_cluster_nodes(
    struct buffer *text, int viewer, const struct node_line *lines, int count)
{
    for (int i = 0; i < count; i++) {
        const char *address = strstr(lines[i].flags, "noaddr") != NULL
                                  ? ":0@0"
                                  : scratch_printf("127.0.0.1:%d@%d", 7001 + i, 17001 + i);
        buffer_printf(text, "%s %s %s%s %s 0 %lld %d connected%s%s\n", ids[i], address,
            i == viewer ? "myself," : "", lines[i].flags,
            lines[i].primary >= 0 ? ids[lines[i].primary] : "-",
            i == viewer ? 0LL : (long long)unix_now - 300, lines[i].epoch,
            lines[i].slots[0] != '\0' ? " " : "", lines[i].slots);
    }
}

/* The node at `index` of the model replies these lines, and that the cluster is ok. */
static void reply_at(int index, int viewer, const struct node_line *lines, int count)
{
    struct buffer text = {};
    write_cluster_nodes(&text, viewer, lines, count);
    cr_assert(model_build_view(model, index, buffer_bytes(&text), now, unix_now), "%s",
        model->nodes[index]->trouble);
    model_build_cluster_info(
        model, index, BYTES("cluster_state:ok\r\ncluster_current_epoch:7\r\n"));
    model->nodes[index]->heard_at = now;
    buffer_free(&text);
}

static void reply(int viewer, const struct node_line *lines)
{
    reply_at(index_of(viewer), viewer, lines, NODES);
}

static void merge(void)
{
    model_merge(model, now, unix_now, FRESH_MS, NULL);
}

/* All four nodes know each other and have replied once. */
static void make_healthy(void)
{
    add_given_address(0);
    reply_at(0, 0, healthy, NODES);
    merge();
    for (int i = 1; i < NODES; i++)
        reply(i, healthy);
    model->rounds = 1;
    merge();
}

/* Nothing is wrong but that two of the primaries have no replica. */
static void expect_well(void)
{
    for (size_t i = 0; i < model->findings.count; i++)
        if (model->findings.items[i]->severity != FINDING_NOTE)
            cr_assert_str_eq(model->findings.items[i]->row->name, "no-replica", "%s",
                model->findings.items[i]->text);
}

static bool has_event_with(enum model_event_kind kind, const char *part)
{
    const struct model_event *event;
    for (size_t ago = 0; (event = model_log_at(&model->log, ago)) != NULL; ago++)
        if (event->kind == kind && strstr(event->text, part) != NULL)
            return true;
    return false;
}

Test(console_model, one_view_makes_all_nodes_known)
{
    add_given_address(0);
    reply_at(0, 0, healthy, NODES);
    merge();
    cr_assert_eq(model->node_count, NODES);
    cr_assert_eq(model->covered, SLOT_COUNT);
    cr_assert_eq(model->verdict.level, MODEL_WAITING, "not all were asked yet");
}

/* 7004 has taken over from 7001 and has the highest slots now. A console that starts then must show
 * the same letters as one that has run since before. */
Test(console_model, letters_of_shards_depend_on_where_most_slots_are)
{
    static const struct node_line changed[NODES] = {
        { "slave", 2, 3, "" },
        { "master", -1, 2, "5461-10922" },
        { "master", -1, 3, "0-999 10923-16383" },
        { "master", -1, 9, "1000-5460" },
    };
    add_given_address(0);
    reply_at(0, 0, changed, NODES);
    merge();
    cr_assert_eq(model->shard_count, 3);
    cr_assert_eq(model->shards[0].primary, index_of(3));
    cr_assert_eq(model->shards[1].primary, index_of(1));
    cr_assert_eq(model->shards[2].primary, index_of(2));
}

/* Another node has been started at the address of 7003, a replica of 7004. */
Test(console_model, a_node_without_an_address_is_the_last)
{
    static const struct node_line changed[NODES] = {
        { "master", -1, 1, "0-5460" },
        { "master", -1, 2, "5461-10922" },
        { "slave,noaddr", 3, 9, "" },
        { "master", -1, 9, "10923-16383" },
    };
    add_given_address(0);
    reply_at(0, 0, changed, NODES);
    merge();
    cr_expect_eq(index_of(2), NODES - 1);
    cr_assert_eq(model->shard_count, 3);
    cr_expect_eq(
        model->shards[0].primary, index_of(0), "it doesn't give its shard the first place");
}

/* 7004 has taken over from 7001, which is down. */
Test(console_model, a_lost_primary_stays_in_its_shard)
{
    static const struct node_line changed[NODES] = {
        { "master,fail", -1, 1, "" },
        { "master", -1, 2, "5461-10922" },
        { "master", -1, 3, "10923-16383" },
        { "master", -1, 9, "0-5460" },
    };
    char lost[100];
    snprintf(lost, sizeof lost, "%s %s\n", ids[0], ids[3]);
    add_given_address(1);
    model_shards_add_lost(model, bytes_of(lost));
    reply_at(0, 1, changed, NODES);
    merge();
    merge();
    cr_assert_eq(model->shard_count, 3);
    cr_expect_eq(model->shards[0].primary, index_of(3));
    cr_expect_eq(model->shards[0].member_count, 1);
    cr_expect_eq(model->nodes[index_of(0)]->shard, 0);
    cr_expect_eq(model->shards[1].primary, index_of(1));

    struct model *past = model_build_new();
    model_shards_copy_letters(past, model);
    struct model *present = model;
    model = past;
    add_given_address(1);
    reply_at(0, 1, changed, NODES);
    merge();
    cr_expect_eq(model->shards[0].primary, index_of(3), "it has learned that from the other one");
    model = present;
    model_build_free(past);
}

/* Shard A has given its slots away, and its nodes have become replicas in shard C. */
Test(console_model, the_past_has_the_letter_of_a_dissolved_shard)
{
    static const struct node_line later[NODES] = { { "slave", 2, 4, "" },
        { "master", -1, 2, "5461-10922" }, { "master", -1, 4, "0-5460 10923-16383" },
        { "slave", 2, 4, "" } };
    make_healthy();
    for (int i = 0; i < NODES; i++)
        reply(i, later);
    merge();
    cr_assert_eq(model->shard_count, 2);
    struct model *present = model;
    model = model_build_new();
    model_shards_copy_letters(model, present);
    model_build_free(present);
    make_healthy();
    cr_assert_eq(model->shard_count, 3);
    for (int i = 0; i < 3; i++) {
        cr_expect_eq(model->shards[i].primary, index_of(i));
        cr_expect_str_eq(model->shards[i].letter, scratch_printf("%c", 'A' + i));
    }
}

Test(console_model, healthy_cluster_is_ok)
{
    make_healthy();
    expect_well();
    cr_assert_eq(model->served, SLOT_COUNT);
    cr_assert_eq(model->shard_count, 3);
    cr_assert_str_eq(model->shards[0].letter, "A");
    cr_assert_eq(model->shards[0].primary, index_of(0));
    cr_assert_eq(model->shards[0].member_count, 1);
    cr_assert_eq(model->shards[0].members[0], index_of(3));
    cr_assert_eq(model->nodes[index_of(2)]->slot_count, 5461);
    cr_assert_eq(model->slots[5461].owner, index_of(1));
}

static void restore_shard(unsigned number, const char *id)
{
    struct node_id member;
    cr_assert(node_id_parse(bytes_of(id), &member));
    model_shards_restore(
        model, &(struct model_saved_shard){ .number = number, .used = number + 1 }, &member, 1);
}

/* Among them one of another cluster, and a letter that two clusters had. */
Test(console_model, shards_get_the_letters_of_earlier_consoles)
{
    restore_shard(9, "ffffffffffffffffffffffffffffffffffffffff");
    restore_shard(5, ids[1]);
    restore_shard(5, ids[2]);
    restore_shard(2, ids[0]);
    merge(); /* no node has answered yet */
    make_healthy();
    cr_assert_eq(model->shard_count, 3);
    cr_expect_str_eq(model->shards[0].letter, "C");
    cr_expect_eq(model->shards[0].primary, index_of(0), );
    cr_expect_str_eq(model->shards[1].letter, "F");
    cr_expect_str_eq(model->shards[2].letter, "G");
}

static void all_reply(const struct node_line *lines)
{
    for (int i = 0; i < NODES; i++)
        reply(i, lines);
    merge();
}

static const char *letter_of(int node)
{
    return model->shards[model->nodes[index_of(node)]->shard].letter;
}

/* A new console asks 7001, which knows only the first `count` of these nodes. */
static void start_again(const struct node_line *lines, int count)
{
    model_build_free(model);
    model = model_build_new();
    shard_letters_recall(model);
    add_given_address(0);
    reply_at(0, 0, lines, count);
    merge();
}

/* The others have forgotten 7004. One console doesn't find it, and the later ones do. */
Test(console_model, a_forgotten_primary_keeps_its_letter)
{
    static const struct node_line thirds[2][NODES] = {
        { { "master", -1, 1, "0-5460" }, { "master", -1, 2, "10923-16383" }, { "slave", 0, 1, "" },
            { "master", -1, 3, "5461-10922" } },
        { { "master", -1, 1, "0-5460" }, { "master", -1, 2, "10923-16383" }, { "slave", 3, 3, "" },
            { "master", -1, 3, "5461-10922" } },
    };
    for (int has_replica = 0; has_replica < 2; has_replica++) {
        setenv("XDG_STATE_HOME", scratch_printf("%s/%d", scratch_folder(), has_replica), 1);
        start_again(thirds[has_replica], NODES);
        shard_letters_remember(model);
        for (int run = has_replica; run < 3; run++) {
            start_again(thirds[has_replica], NODES - 1);
            if (run > 0) {
                add_given_address(3);
                reply_at((int)model->node_count - 1, 3, thirds[has_replica], NODES);
                merge();
                cr_expect_str_eq(letter_of(3), "B", "%s in run %d", letter_of(3), run);
            }
            cr_expect_eq(model_shards_used(model), 3);
            shard_letters_remember(model);
        }
    }
}

/* A new node is a primary for a moment. A console that starts later has not seen that. */
Test(console_model, a_shard_that_never_had_slots_uses_up_no_letter)
{
    struct node_line lines[NODES] = { { "master", -1, 1, "0-5460" },
        { "master", -1, 2, "5461-16383" }, { "master", -1, 0, "" } };
    add_given_address(2);
    reply_at(0, 2, lines, 3);
    merge();
    cr_assert_str_eq(letter_of(2), "C");
    lines[2] = (struct node_line){ "slave", 0, 1, "" };
    reply_at(index_of(2), 2, lines, 3);
    merge();
    lines[3] = (struct node_line){ "master", -1, 0, "" };
    reply(2, lines);
    merge();
    all_reply(lines);
    cr_expect_str_eq(letter_of(3), "C");
}

/* 7001 has come back with a new ID. It gets its slots in two steps, with a merge between them. */
Test(console_model, a_node_without_its_nodes_conf_returns_to_its_letter)
{
    static const char *const slots[] = { "5 100", "0-5460" };
    struct node_line lines[NODES];
    memcpy(lines, healthy, sizeof lines);
    lines[0].flags = "master,noaddr";
    add_given_address(1);
    reply_at(0, 1, lines, 3);
    merge();
    add_given_address(3);
    struct address address = { .ip = "127.0.0.1", .port = 7004 };
    for (int i = 0; i < 2; i++) {
        const char *view = scratch_printf(
            "%s 127.0.0.1:7004@17004 myself,master - 0 0 9 connected %s\n", ids[3], slots[i]);
        cr_assert(model_build_view(
            model, model_find_address(model, &address), bytes_of(view), now, unix_now));
        merge();
        cr_assert_gt(model->nodes[index_of(3)]->slot_count, 0);
    }
    cr_expect_str_eq(letter_of(3), "A");
    cr_expect_eq(model_shards_used(model), 3);
}

/* An earlier console has seen shards C and D, which have been dissolved since. */
Test(console_model, the_letter_of_a_dissolved_shard_is_not_used_again)
{
    struct node_id members[2];
    for (unsigned i = 0; i < 2; i++) {
        cr_assert(node_id_parse(bytes_of(ids[i]), &members[i]));
        model_shards_restore(
            model, &(struct model_saved_shard){ .number = i, .used = 4 }, &members[i], 1);
    }
    make_healthy();
    cr_expect_str_eq(letter_of(2), "E");
}

/* The primary of A has been replaced, and all of B. The first entry is of another cluster. */
Test(console_model, a_shard_whose_nodes_were_replaced_is_recognized_by_its_slots)
{
    static const struct node_id ours = { "1" }, other = { "2" }, gone = { "3" };
    struct node_id replica, kept;
    cr_assert(node_id_parse(bytes_of(ids[3]), &replica) && node_id_parse(bytes_of(ids[2]), &kept));
    model_shards_restore(model, &(struct model_saved_shard){ 7, 8, other, 8000 }, &gone, 1);
    model_shards_restore(model, &(struct model_saved_shard){ 0, 3, ours, 2730 }, &replica, 1);
    model_shards_restore(model, &(struct model_saved_shard){ 1, 3, ours, 8192 }, &gone, 1);
    model_shards_restore(model, &(struct model_saved_shard){ 2, 3, ours, 13653 }, &kept, 1);
    make_healthy();
    cr_expect_str_eq(letter_of(0), "A");
    cr_expect_str_eq(letter_of(1), "B");
    cr_expect_eq(model_shards_used(model), 3);
}

Test(console_model, letters_are_taken_from_a_console_that_knows_more)
{
    static const char *const ignored[] = { "3:0=cccccccc,1=bbbbbbbb", "9:5=aaaaaaaa,5=bbbbbbbb",
        "9:5=ffffffff", "9:99999=aaaaaaaa", "99999:5=aaaaaaaa", "9:-1=aaaaaaaa", "9:5=a", "9", "" };
    struct buffer name = {};
    make_healthy();
    cr_expect_not(probe_letters_are_announced(model));
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++) {
        probe_letters_take(model,
            bytes_of(scratch_printf("id=1 name=slotctl-letters:%s user=ops\n", ignored[i])), "ops");
        merge();
        cr_expect_str_eq(letter_of(0), "A", "%s", ignored[i]);
    }
    probe_letters_take(model,
        BYTES("id=1 name=slotctl-letters:5:1=cccccccc,3=dddddddd user=ops\n"
              "id=3 name=slotctl-letters:9:8=aaaaaaaa user=app\n"
              "id=2 name=slotctl-letters:4:0=cccccccc user=ops\n"),
        "ops");
    merge();
    cr_expect_str_eq(letter_of(0), "D");
    merge();
    cr_expect(probe_letters_are_announced(model));
    probe_letters_write(model, &name);
    cr_expect_str_eq(name.data, "slotctl-letters:6:1=cccccccc,3=aaaaaaaa,5=bbbbbbbb");
    buffer_free(&name);
}

Test(console_model, remembered_shards_keep_their_order)
{
    static const char *const offers[][2] = { { "4:0=cccccccc,1=bbbbbbbb,2=aaaaaaaa", "A" },
        { "6:3=cccccccc,4=bbbbbbbb,5=aaaaaaaa", "A" },
        { "4:1=bbbbbbbb,2=cccccccc,3=aaaaaaaa", "D" } };
    for (unsigned i = 0; i < 3; i++)
        restore_shard(i, ids[i]);
    make_healthy();
    for (size_t i = 0; i < sizeof offers / sizeof *offers; i++) {
        probe_letters_take(model,
            bytes_of(scratch_printf("name=slotctl-letters:%s user=ops\n", offers[i][0])), "ops");
        merge();
        cr_expect_str_eq(letter_of(0), offers[i][1], "%s", offers[i][0]);
    }
}

/* 7003 announces a wrong IP address. The others get its pings, so they never elect a replica.
 * One of them shows its attempt to connect as a link. */
Test(console_model, a_node_that_only_sends_has_a_wrong_address)
{
    make_healthy();
    for (int64_t age = 29000; age <= 31000; age += 2000) {
        for (int viewer = 0; viewer < 2; viewer++) {
            const char *text = "";
            for (int i = 0; i < 3; i++)
                text = scratch_printf("%s%s 127.0.0.1:%d@%d %smaster - 0 %lld %d %s %s\n", text,
                    ids[i], 7001 + i, 17001 + i, i == viewer ? "myself," : "",
                    (long long)(i == 2 ? unix_now - age : unix_now), i + 1,
                    i == 2 && viewer == 0 ? "disconnected" : "connected", healthy[i].slots);
            cr_assert(model_build_view(model, index_of(viewer), bytes_of(text), now, unix_now));
            setting_keep(&model->nodes[index_of(viewer)]->settings, BYTES("cluster-node-timeout"),
                BYTES("15000"));
        }
        for (int i = 2; i < NODES && index_of(i) != MODEL_NOBODY; i++)
            model_build_trouble(model, index_of(i), MODEL_NO_CONNECTION, "refused", now);
        merge();
        cr_expect_eq(strstr(model->verdict.text, "the address that it announces") != NULL,
            age > 30000, "%s", model->verdict.text);
    }
}

Test(console_model, the_highest_epoch_owns_a_disputed_slot)
{
    struct node_line stale[NODES];
    make_healthy();
    memcpy(stale, healthy, sizeof stale);
    struct node_line moved[NODES];
    memcpy(moved, healthy, sizeof moved);
    moved[0].slots = "1-5460";
    moved[2].slots = "0 10923-16383";
    moved[2].epoch = 8;
    reply(2, moved); /* the others don't know it yet */
    merge();
    cr_assert_eq(model->slots[0].owner, index_of(2));
    cr_assert_eq(model->disputed, 1);
    cr_assert(model->slots[0].disputed);
    expect_well();
    now += 6000;
    for (int i = 0; i < NODES; i++)
        reply(i, i == 2 ? moved : stale);
    merge();
    cr_assert_eq(model->verdict.level, MODEL_FAIL);
    cr_assert(strstr(model->verdict.text, "7001 claims slot 0, which 7003 owns") != NULL, "%s",
        model->verdict.text);
    for (int i = 0; i < NODES; i++)
        reply(i, moved);
    merge();
    cr_assert_eq(model->disputed, 0);
    expect_well();
}

static void expect_disagreements(size_t count, const char *const *texts)
{
    struct disagreement found[10];
    size_t all = disagreements_find(model, found, 10);
    cr_expect_eq(all, count);
    for (size_t i = 0; i < all && i < 10; i++)
        cr_expect_str_eq(found[i].text, i < count ? texts[i] : "");
}

/* 7003 has taken a slot, and 7002 has become a replica; 7004 has heard of neither. */
Test(console_model, tells_what_nodes_disagree_about)
{
    struct node_line changed[NODES];
    make_healthy();
    expect_disagreements(0, NULL);
    memcpy(changed, healthy, sizeof changed);
    changed[0].slots = "1-5460";
    changed[1] = (struct node_line){ "slave", 2, 8, "" };
    changed[2].slots = "0 5461-16383";
    changed[2].epoch = 8;
    for (int i = 0; i < 3; i++)
        reply(i, changed);
    merge();
    expect_disagreements(3, (const char *const[]){ "7004 assigns slot 0 to 7001 instead of 7003",
                                "7004 assigns slots 5461-10922 to 7002 instead of 7003",
                                "7004 reports epoch 3 for 7003, which has 8" });
    changed[2].slots = "0 5461-16000";
    reply(3, changed);
    model_build_cluster_info(
        model, index_of(3), BYTES("cluster_state:ok\r\ncluster_current_epoch:6\r\n"));
    merge();
    expect_disagreements(2, (const char *const[]){ "7004 sees no owner for slots 16001-16383",
                                "7004 is at epoch 6, but the cluster is at 7" });
}

/* One node gives a slot to the node with the highest epoch, which says that it hasn't got it. */
Test(console_model, a_node_that_denies_a_slot_is_not_its_owner)
{
    struct node_line wrong[NODES];
    make_healthy();
    memcpy(wrong, healthy, sizeof wrong);
    wrong[0].slots = "1-5460";
    wrong[2].slots = "0 10923-16383";
    reply(1, wrong);
    merge();
    cr_expect_eq(model->slots[0].owner, index_of(0));
    cr_expect(model->slots[0].disputed);
    cr_expect_not(model->slots[0].denied);
    cr_expect_eq(model->disputed, 1);
}

Test(console_model, moved_slots_become_one_event)
{
    struct node_line moved[NODES];
    make_healthy();
    memcpy(moved, healthy, sizeof moved);
    moved[0].slots = "100-5460";
    moved[2].slots = "0-99 10923-16383";
    moved[2].epoch = 8;
    for (int i = 0; i < NODES; i++)
        reply(i, moved);
    merge();
    cr_assert_not(has_event_with(MODEL_EVENT_SLOTS, ""), "more may follow");
    now += 2500;
    for (int i = 0; i < NODES; i++)
        reply(i, moved);
    merge();
    cr_assert(has_event_with(MODEL_EVENT_SLOTS, "100 slots moved from A 7001 to C 7003: 0-99"));
}

Test(console_model, failover_keeps_the_shard)
{
    static const struct node_line failed[NODES] = {
        { "master,fail", -1, 1, "0-5460" },
        { "master", -1, 2, "5461-10922" },
        { "master", -1, 3, "10923-16383" },
        { "slave", 0, 1, "" },
    };
    static const struct node_line taken[NODES] = {
        { "master,fail", -1, 1, "" },
        { "master", -1, 2, "5461-10922" },
        { "master", -1, 3, "10923-16383" },
        { "master", -1, 9, "0-5460" },
    };
    make_healthy();
    model_build_trouble(
        model, index_of(0), MODEL_NO_CONNECTION, "127.0.0.1:7001: Connection refused", now);
    for (int i = 1; i < NODES; i++)
        reply(i, failed);
    merge();
    cr_assert_eq(model->nodes[index_of(0)]->health, MODEL_FAILED);
    cr_assert_eq(model->verdict.level, MODEL_FAIL);
    cr_assert_eq(model->served, SLOT_COUNT - 5461);
    cr_assert(strstr(model->verdict.text, "slots 0-5460 are not served: 7001 is down") != NULL,
        "%s", model->verdict.text);
    cr_assert_str_eq(model->findings.items[0]->advice, "wait: 7004 will take over");
    cr_assert(has_event_with(MODEL_EVENT_NODE_LOST, "7001"));
    model->changes_known_at = now; /* other consoles haven't been asked about what is new later */
    now += 600;
    for (int i = 1; i < NODES; i++)
        reply(i, taken);
    merge();
    cr_assert_eq(model->shard_count, 3);
    cr_assert_str_eq(model->shards[0].letter, "A");
    cr_assert_eq(model->shards[0].primary, index_of(3));
    cr_assert_eq(model->nodes[index_of(0)]->shard, 0, "the old primary stays a member");
    cr_assert(
        has_event_with(MODEL_EVENT_FAILOVER, "7004 took over from 7001 (epoch 9) after 0.6 s"));
    cr_assert_eq(model->verdict.level, MODEL_WARNING);
    cr_assert_not_null(strstr(model->verdict.text, "7001 is down"), "%s", model->verdict.text);
    cr_assert_not(has_event_with(MODEL_EVENT_SLOTS, ""), "the slots stayed in their shard");
}

Test(console_model, slots_without_a_living_node_are_reported)
{
    static const struct node_line alone[3] = {
        { "master", -1, 1, "0-5460" },
        { "master", -1, 2, "5461-10922" },
        { "master", -1, 3, "10923-16383" },
    };
    add_given_address(0);
    reply_at(0, 0, alone, 3);
    merge();
    reply_at(index_of(1), 1, alone, 3);
    reply_at(index_of(2), 2, alone, 3);
    model->rounds = 1;
    model_build_trouble(model, index_of(1), MODEL_NO_CONNECTION, "no answer", now);
    merge();
    cr_assert_eq(model->nodes[index_of(1)]->health, MODEL_SILENT);
    now += 12000;
    reply_at(index_of(0), 0, alone, 3);
    reply_at(index_of(2), 2, alone, 3);
    merge();
    cr_assert_str_eq(model->verdict.text,
        "slots 5461-10922 are not served: 7002 can't be reached from here (no "
        "answer), and none of its replicas is reachable");
    cr_assert_str_eq(model->findings.items[0]->advice,
        "don't kill 7002 if it only hangs or is cut off: keys may exist only in its memory. If "
        "you can, get the unreachable node to answer again, and repeat slotctl check. Otherwise, "
        "start 7002 again "
        "after you have copied its directory (with appendonly yes if it was writing a complete "
        "append-only file, otherwise from its newest complete file): no "
        "other node is known to have its keys");
}

Test(console_model, a_moving_slot_is_a_warning)
{
    struct node_line source[NODES], target[NODES];
    char migrating[80], importing[80];
    make_healthy();
    memcpy(source, healthy, sizeof source);
    memcpy(target, healthy, sizeof target);
    snprintf(migrating, sizeof migrating, "0-5460 [77->-%s]", ids[2]);
    snprintf(importing, sizeof importing, "10923-16383 [77-<-%s]", ids[0]);
    source[0].slots = migrating;
    target[2].slots = importing;
    reply(0, source);
    reply(2, target);
    merge();
    cr_assert_eq(model->open, 1);
    cr_assert_eq(model->slots[77].owner, index_of(0));
    cr_assert_eq(model->slots[77].source, index_of(0));
    cr_assert_eq(model->slots[77].migrating_to, index_of(2));
    cr_assert_eq(model->slots[77].importing_at, index_of(2));
    expect_well(); /* it may be under way */
    now += 12000;
    reply(0, source);
    reply(1, healthy);
    reply(2, target);
    merge();
    cr_assert_eq(model->verdict.level, MODEL_WARNING);
    cr_assert(strstr(model->verdict.text, "slot 77 is open") != NULL, "%s", model->verdict.text);
}

Test(console_model, nodes_may_have_different_opinions_of_a_node)
{
    struct node_line with_suspicion[NODES];
    int64_t age;
    make_healthy();
    memcpy(with_suspicion, healthy, sizeof with_suspicion);
    with_suspicion[1].flags = "master,fail?";
    reply(0, with_suspicion);
    merge();
    cr_assert_eq(model_opinion(model, index_of(0), index_of(1), &age), MODEL_THINKS_PFAIL);
    cr_assert_eq(age, 300);
    cr_assert_eq(model_opinion(model, index_of(2), index_of(1), &age), MODEL_THINKS_OK);
    cr_assert_eq(model_opinion(model, index_of(2), index_of(2), &age), MODEL_THINKS_SELF);
    cr_assert_eq(age, -1);
    cr_assert_eq(model->nodes[index_of(1)]->health, MODEL_SUSPECTED);
    expect_well(); /* one late answer is not a problem */
    now += 12000;
    for (int i = 0; i < NODES; i++)
        reply(i, i == 0 ? with_suspicion : healthy);
    merge();
    cr_assert_eq(model->verdict.level, MODEL_WARNING);
}

Test(console_model, forgotten_nodes_leave_the_model)
{
    make_healthy();
    for (int i = 0; i < 3; i++)
        reply_at(index_of(i), i, healthy, 3);
    model_build_trouble(model, index_of(3), MODEL_NO_CONNECTION, "gone", now);
    merge();
    cr_assert_eq(model->node_count, 3);
    cr_assert_eq(index_of(3), MODEL_NOBODY);
    cr_assert(has_event_with(MODEL_EVENT_NODE_GONE, "127.0.0.1:7004"));
}

Test(console_model, a_primary_that_becomes_a_replica_changes_its_shard)
{
    struct node_line lines[NODES];
    memcpy(lines, healthy, sizeof lines);
    lines[1].slots = "5461-16383";
    lines[2].slots = "";
    make_healthy();
    for (int i = 0; i < NODES; i++)
        reply(i, lines);
    merge();
    cr_assert_eq(model->shard_count, 3, "it is still a primary");
    lines[2] = (struct node_line){ "slave", 1, 2, "" };
    for (int i = 0; i < NODES; i++)
        reply(i, lines);
    merge();
    cr_assert_eq(model->shard_count, 2);
    cr_assert_eq(model->nodes[index_of(2)]->shard, model->nodes[index_of(1)]->shard);
}

/* The user has given its address. */
Test(console_model, a_node_outside_the_cluster_stays_until_it_is_dropped)
{
    static const struct node_id none;
    struct buffer text = {};
    struct address stranger = { .ip = "127.0.0.1", .port = 7000 };
    make_healthy();
    int index = model_build_add(model, &none, &stranger);
    model->nodes[index]->seed = true;
    buffer_append_text(&text, "eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee 127.0.0.1:7000@17000 "
                              "myself,master - 0 0 0 connected\n");
    cr_assert(model_build_view(model, index, buffer_bytes(&text), now, unix_now));
    model_build_cluster_info(model, index, BYTES("cluster_state:fail\r\n"));
    merge();
    cr_assert_eq(model->node_count, NODES + 1);
    expect_well();
    cr_expect_neq(model_any_node(model), model_find_address(model, &stranger));
    model_drop_seed(model, &stranger);
    merge();
    cr_assert_eq(model->node_count, NODES);
    cr_assert_not(has_event_with(MODEL_EVENT_NODE_GONE, "7000"), "it never was a member");
    buffer_free(&text);
}

/* As with slotctl replace, if the new node was a replica for a moment only. */
Test(console_model, a_new_node_takes_over_the_letter_with_the_slots)
{
    struct node_line lines[NODES];
    memcpy(lines, healthy, sizeof lines);
    lines[3] = (struct node_line){ "master", -1, 0, "" };
    add_given_address(0);
    reply_at(0, 0, lines, NODES);
    merge();
    for (int i = 1; i < NODES; i++)
        reply(i, lines);
    merge();
    cr_assert_str_eq(model->shards[model->nodes[index_of(3)]->shard].letter, "D");
    lines[0] = (struct node_line){ "slave", 3, 4, "" };
    lines[3] = (struct node_line){ "master", -1, 4, "0-5460" };
    for (int i = 0; i < NODES; i++)
        reply(i, lines);
    merge();
    cr_expect_str_eq(model->shards[model->nodes[index_of(3)]->shard].letter, "A");
    cr_expect_eq(model->shard_count, 3);
}

/* The dashboard was started with its address. */
Test(console_model, a_node_that_has_left_the_cluster_goes)
{
    static const struct node_line moved[NODES] = { { "master", -1, 1, "" },
        { "master", -1, 2, "5461-10922" }, { "master", -1, 3, "10923-16383" },
        { "master", -1, 4, "0-5460" } };
    make_healthy();
    for (int i = 0; i < NODES; i++)
        reply(i, moved);
    merge();
    reply_at(index_of(0), 0, moved, 1);
    merge();
    cr_assert_eq(model->node_count, NODES, "the others still know it");
    for (int i = 1; i < NODES; i++) {
        struct buffer text = {};
        write_cluster_nodes(&text, i, moved, NODES);
        buffer_consume(&text, strcspn(text.data, "\n") + 1);
        cr_assert(model_build_view(model, index_of(i), buffer_bytes(&text), now, unix_now));
        buffer_free(&text);
    }
    merge();
    cr_expect_eq(model->node_count, NODES - 1);
    cr_expect(has_event_with(MODEL_EVENT_NODE_GONE, "7001"));
}

Test(console_model, two_addresses_of_one_node_make_one_node)
{
    static const struct node_id none;
    struct address again = { .ip = "localhost", .port = 7001 };
    make_healthy();
    int second = model_build_add(model, &none, &again);
    model->nodes[second]->seed = true;
    reply_at(second, 0, healthy, NODES);
    merge();
    cr_assert_eq(model->node_count, NODES);
    cr_assert_neq(index_of(0), MODEL_NOBODY);
    cr_assert_not(has_event_with(MODEL_EVENT_NODE_GONE, ""));
}

Test(console_model, a_reply_of_another_node_is_refused)
{
    struct buffer text = {};
    make_healthy();
    buffer_append_text(&text,
        "eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee :7002@17002 myself,master - 0 0 0 "
        "connected\n");
    cr_assert_not(model_build_view(model, index_of(1), buffer_bytes(&text), now, unix_now));
    cr_assert(strstr(model->nodes[index_of(1)]->trouble, "another node (eeeeeeee)") != NULL);
    buffer_free(&text);
}

Test(console_model, a_malformed_reply_counts_as_none)
{
    make_healthy();
    cr_assert_not(model_build_view(model, index_of(1), BYTES("hello\n"), now, unix_now));
    merge();
    cr_assert_eq(model->nodes[index_of(1)]->health, MODEL_REFUSING);
    cr_assert_eq(model->covered, SLOT_COUNT, "the other nodes know its slots");
}

Test(console_model, slots_keep_their_owners_when_no_node_answers)
{
    make_healthy();
    for (int i = 0; i < NODES; i++)
        model_build_trouble(model, i, MODEL_NO_CONNECTION, "Connection refused", now);
    merge();
    cr_assert_eq(model->covered, SLOT_COUNT);
    cr_assert_eq(model->served, 0);
    cr_assert_eq(model->verdict.level, MODEL_FAIL);
    cr_assert(strstr(model->verdict.text, "no node answers") != NULL, "%s", model->verdict.text);
}

Test(console_model, nodes_are_found_by_address_port_and_id)
{
    struct error error;
    char name[64];
    make_healthy();
    cr_assert_eq(model_find_node(model, BYTES("127.0.0.1:7002"), &error), index_of(1));
    cr_assert_eq(model_find_node(model, BYTES(":7002"), &error), index_of(1));
    cr_assert_eq(model_find_node(model, BYTES("7002"), &error), index_of(1));
    cr_assert_eq(model_find_node(model, BYTES("localhost:7002"), &error), index_of(1));
    cr_assert_eq(model_find_node(model, BYTES("cc"), &error), index_of(2));
    cr_assert_eq(model_find_node(model, BYTES("CCCC"), &error), index_of(2));
    cr_assert_eq(model_find_node(model, BYTES("e"), &error), MODEL_NOBODY);
    cr_assert(strstr(error.text, "\"e\"") != NULL, "%s", error.text);
    cr_assert_eq(model_find_node(model, BYTES(""), &error), MODEL_NOBODY);
    cr_assert_eq(model_find_node(model, BYTES("c"), &error), MODEL_NOBODY, "this is a shard");
    cr_expect_str_eq(error.text, "C is a shard, but a node is required here: its primary is 7003");
    cr_assert_eq(model_find_shard(model, BYTES("b"), &error), 1);
    cr_assert_eq(model_find_shard(model, BYTES("7004"), &error), 0);
    cr_assert_str_eq(model_node_name(model, index_of(3), name, sizeof name), "7004");
    struct address other_host = { .ip = "10.0.0.9", .port = 7002 };
    static const struct node_id none;
    model_build_add(model, &none, &other_host);
    cr_assert_eq(model_find_node(model, BYTES("7002"), &error), MODEL_NOBODY,
        "two nodes have this port now");
    cr_assert(strstr(error.text, "matches 2 nodes") != NULL, "%s", error.text);
    cr_assert_eq(
        model_find_node(model, BYTES("10.0.0.9:7002"), &error), MODEL_NOBODY, "it has no ID");
    cr_assert_str_eq(model_node_name(model, index_of(3), name, sizeof name), "127.0.0.1:7004");
}

/* One entry of the ACL LOG: a client on the replica's host gave a wrong password. */
static const char wrong_login[] =
    "*1\r\n*10\r\n+reason\r\n+auth\r\n+object\r\n+AUTH\r\n+username\r\n+default\r\n"
    "+age-seconds\r\n+0.5\r\n+client-info\r\n+id=7 addr=127.0.0.1:50000 name=\r\n";

Test(console_model, a_replica_without_a_password_gave_no_wrong_one)
{
    static const char *const passwords[] = { "", "secret" };
    make_healthy();
    struct model_node *replica = model->nodes[index_of(3)];
    replica->figures.replica = true;
    setting_keep(&replica->settings, BYTES("masteruser"), BYTES(""));
    for (int i = 0; i < 2; i++) {
        void *log = NULL;
        redisReader *reader = redisReaderCreate();
        redisReaderFeed(reader, wrong_login, sizeof wrong_login - 1);
        cr_assert_eq(redisReaderGetReply(reader, &log), REDIS_OK);
        cr_assert_not_null(log);
        setting_keep(&replica->settings, BYTES("masterauth"), bytes_of(passwords[i]));
        refusals_take(model, model->nodes[index_of(0)], log);
        cr_expect_str_eq(
            replica->refusal, passwords[i][0] != '\0' ? "WRONGPASS for the user default" : "");
        freeReplyObject(log);
        redisReaderFree(reader);
    }
}

Test(console_model, events_are_sorted_by_their_time)
{
    model_log_add(&model->log, 100, MODEL_EVENT_STATE, MODEL_NEUTRAL, "first");
    model_log_add(&model->log, 300, MODEL_EVENT_STATE, MODEL_NEUTRAL, "third");
    model_log_add(&model->log, 200, MODEL_EVENT_SLOTS, MODEL_NEUTRAL, "second");
    static const char *const texts[] = { "third", "second", "first" };
    static const uint64_t numbers[] = { 2, 3, 1 };
    for (size_t ago = 0; ago < 3; ago++) {
        const struct model_event *event = model_log_at(&model->log, ago);
        cr_assert_str_eq(event->text, texts[ago]);
        cr_assert_eq(event->number, numbers[ago]);
    }
}

Test(console_model, the_log_keeps_the_last_events)
{
    for (int i = 0; i < MODEL_EVENTS_MAX + 10; i++)
        model_log_add(&model->log, unix_now, MODEL_EVENT_OPERATION, MODEL_NEUTRAL, "event %d", i);
    cr_assert_eq(model->log.total, MODEL_EVENTS_MAX + 10);
    cr_assert_str_eq(model_log_at(&model->log, 0)->text, "event 1009");
    cr_assert_str_eq(model_log_at(&model->log, MODEL_EVENTS_MAX - 1)->text, "event 10");
    cr_assert_null(model_log_at(&model->log, MODEL_EVENTS_MAX));
}

Test(console_model, durations_are_short_texts)
{
    static const struct {
        int64_t ms;
        const char *text;
    } cases[] = {
        { -5, "0.0 s" },
        { 38, "38 ms" },
        { 600, "0.6 s" },
        { 12900, "12 s" },
        { 200000, "3 min 20 s" },
        { 7500000, "2 h 5 min" },
        { 367200000, "4 d 6 h" },
    };
    struct format out;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        cr_assert_str_eq(format_duration(&out, cases[i].ms), cases[i].text);
}

/* Times alone don't count as a change: they are new in every reply. */
Test(console_model, a_reply_changes_the_cluster_only_if_it_says_something_new)
{
    struct node_line failing[NODES];
    make_healthy();
    cr_assert_not(model->cluster_changed);
    unix_now += 1000;
    for (int i = 0; i < NODES; i++)
        reply(i, healthy);
    cr_assert_not(model->cluster_changed);
    memcpy(failing, healthy, sizeof failing);
    failing[2].flags = "master,fail?";
    reply(1, failing);
    cr_assert(model->cluster_changed);
    merge();
    cr_assert_not(model->cluster_changed);
    cr_assert_eq(model->nodes[index_of(2)]->health, MODEL_SUSPECTED);
    cr_assert_not(model->nodes[index_of(2)]->outdated);
    failing[3] = (struct node_line){ "master", -1, 9, "0-5460" };
    reply(1, failing);
    cr_assert(model->nodes[index_of(3)]->outdated, "it has taken over, and can tell more");
    cr_assert_not(model->nodes[index_of(0)]->outdated);
    model_build_trouble(model, index_of(2), MODEL_NO_CONNECTION, "refused", now);
    cr_assert(model->cluster_changed);
}

Test(console_model, a_malformed_view_is_explained)
{
#define LINE(digit, flags)                                                                         \
    digit "00000000000000000000000000000000000000 :1@2 " flags " - 0 0 1 connected\n"
    static const struct {
        const char *text, *why;
    } cases[] = {
        { LINE("a0", "myself,master") LINE("b0", "myself,master"),
            "line 2: more than one node has the flag" },
        { LINE("a0", "myself,master") LINE("a0", "slave"), "is listed twice" },
        { LINE("a0", "master"), "no line about the node itself" },
        { "", "no line about the node itself" },
        { LINE("a0", "myself,master") "b0", "line 2: node ID" },
    };
#undef LINE
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct model_view view;
        struct error error;
        cr_assert_not(model_view_parse(bytes_of(cases[i].text), &view, &error));
        cr_assert_not_null(strstr(error.text, cases[i].why), "%s", error.text);
    }
}

Test(console_model, a_node_that_reports_its_old_ip_is_known_by_the_new_one)
{
    make_healthy();
    for (int i = 0; i < NODES; i++) {
        struct buffer text = {};
        write_cluster_nodes(&text, i, healthy, NODES);
        memcpy(memmem(text.data, text.len, "127.0.0.1:7004", 14),
            i == 3 ? "10.0.0.11" : "10.0.0.22", 9);
        cr_assert(model_build_view(model, index_of(i), buffer_bytes(&text), now, unix_now));
        buffer_free(&text);
    }
    merge();
    struct address own = model_node_own_address(model->nodes[index_of(3)]);
    cr_expect_str_eq(own.ip, "10.0.0.22");
    cr_expect_str_eq(model->nodes[index_of(3)]->announced.ip, "10.0.0.11");
}
