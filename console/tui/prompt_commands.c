/* Each command is a function and a row in the table at the end. Help, completion and hints are made
 * from the rows. */
#include "console/tui/prompt_commands.h"

#include "common/words.h"
#include "console/client/client.h"
#include "console/client/read_only.h"
#include "console/model/lost_keys.h"
#include "console/model/poll.h"
#include "console/operation/last_seen.h"
#include "console/tui/action.h"
#include "console/tui/app.h"
#include "console/tui/events_page.h"
#include "console/tui/find.h"
#include "console/tui/list.h"
#include "console/tui/marked_slots.h"
#include "console/tui/page.h"
#include "console/tui/past.h"
#include "console/tui/program.h"
#include "console/tui/watched_node.h"
#include <stdio.h>
#include <stdlib.h>

enum { ARGUMENTS_MAX = 16, NAMES_SHOWN = 200 };

/* Joins all arguments with spaces. The caller frees the text. */
static char *prompt_join(const struct bytes *arguments, size_t count)
{
    struct buffer text = {};
    for (size_t i = 0; i < count; i++) {
        buffer_append_text(&text, i > 0 ? " " : "");
        buffer_append(&text, arguments[i].data, arguments[i].len);
    }
    buffer_terminate(&text);
    return text.data;
}

/* Reads ranges of slots, or the letter or a node of a shard, which stands for all its slots. */
static bool prompt_parse_slots(
    struct tui *tui, const struct bytes *arguments, size_t count, struct slot_set *set)
{
    struct error error;
    memset(set, 0, sizeof *set);
    int shard = count == 1 ? model_find_shard(tui->model, arguments[0], &error) : MODEL_NOBODY;
    unsigned slot = 0;
    if (shard != MODEL_NOBODY && !slot_parse(arguments[0], &slot)) {
        int primary = tui->model->shards[shard].primary;
        if (primary != MODEL_NOBODY)
            *set = tui->model->nodes[primary]->slots;
        return true;
    }
    char *text = prompt_join(arguments, count);
    bool good = slot_set_parse(bytes_of(text), set, &error);
    free(text);
    if (!good)
        tui_show_message(tui, MODEL_BAD, "%s", error.text);
    return good;
}

static void prompt_run_mark(struct tui *tui, const struct bytes *arguments, size_t count)
{
    struct slot_set set;
    if (prompt_parse_slots(tui, arguments, count, &set))
        marked_slots_add(tui, &set);
}

static void prompt_run_unmark(struct tui *tui, const struct bytes *arguments, size_t count)
{
    struct slot_set set;
    if (count == 0)
        marked_slots_clear(tui);
    else if (prompt_parse_slots(tui, arguments, count, &set))
        marked_slots_remove(tui, &set);
}

static void prompt_run_find(struct tui *tui, const struct bytes *arguments, size_t count)
{
    char *text = prompt_join(arguments, count);
    find_run(tui, text);
    free(text);
}

static void prompt_run_reshard(struct tui *tui, const struct bytes *arguments, size_t count)
{
    struct error error;
    int shard = ACTION_ASK_TARGET;
    if (count > 0) {
        shard = model_find_shard(tui->model, arguments[0], &error);
        if (shard == MODEL_NOBODY) {
            tui_show_message(tui, MODEL_BAD, "%s", error.text);
            return;
        }
    }
    action_reshard(tui, shard);
}

/* Whether the line is left to slotctl's own rebalance, which measures the load, and explains why an
 * option can't be repeated. */
static bool prompt_rebalance_needs_program(const struct bytes *arguments, size_t count)
{
    for (size_t i = 0; i + 1 < count; i += 2) {
        if (bytes_is(arguments[i], "--by") && bytes_is(arguments[i + 1], "load"))
            return true;
        for (size_t earlier = 0; earlier < i; earlier += 2)
            if (bytes_equal(arguments[earlier], arguments[i]))
                return true;
    }
    return false;
}

static void prompt_run_rebalance(struct tui *tui, const struct bytes *arguments, size_t count)
{
    static const char *const options[] = { "--by", "--weight", "--threshold" };
    char *values[3] = { NULL, NULL, NULL };
    struct plan_rebalance_request *request = NULL;
    struct error error;
    size_t option = 0;
    if (prompt_rebalance_needs_program(arguments, count)) {
        program_run(tui, arguments - 1, count + 1);
        return;
    }
    for (size_t i = 0; i < count && option < 3; i += 2) {
        for (option = 0; option < 3 && !bytes_is(arguments[i], options[option]);)
            option++;
        if (i + 1 == count)
            option = 3;
        if (option < 3)
            values[option] = prompt_join(&arguments[i + 1], 1);
    }
    if (option == 3)
        error_set(&error,
            "usage: rebalance [--by slots|keys|bytes|load] [--weight NODE=W,...] [--threshold "
            "PERCENT]");
    else
        request = plan_rebalance_read(tui->model, values[0], values[1], values[2], &error);
    if (request == NULL)
        tui_show_message(tui, MODEL_BAD, "%s", error.text);
    else
        action_rebalance(tui, request);
    for (size_t i = 0; i < 3; i++)
        free(values[i]);
}

/* Finds the node that an argument names. MODEL_NOBODY, with a message, if there is none. */
static int prompt_find_node(struct tui *tui, struct bytes name)
{
    struct error error;
    int node = model_find_node(tui->model, name, &error);
    if (node == MODEL_NOBODY)
        tui_show_message(tui, MODEL_BAD, "%s", error.text);
    return node;
}

static void prompt_run_add(struct tui *tui, const struct bytes *arguments, size_t count)
{
    struct address address;
    struct error error;
    int to = MODEL_NOBODY;
    if (count == 2 || (count == 3 && !bytes_is(arguments[1], "--to")))
        program_run(tui, arguments - 1, count + 1); /* several nodes */
    else if (!address_parse(arguments[0], &address, &error) || address.port == 0)
        tui_show_message(tui, MODEL_BAD, "the address must be HOST:PORT");
    else if (count < 3 || (to = prompt_find_node(tui, arguments[2])) != MODEL_NOBODY)
        action_add(tui, &address, to);
}

static void prompt_run_remove(struct tui *tui, const struct bytes *arguments, size_t count)
{
    int node = prompt_find_node(tui, arguments[0]);
    if (node != MODEL_NOBODY)
        action_remove(tui, node);
}

static void prompt_run_failover(struct tui *tui, const struct bytes *arguments, size_t count)
{
    struct error error;
    enum plan_failover_mode mode = PLAN_FAILOVER_PLAIN;
    if (count == 2 && bytes_is(arguments[1], "--force"))
        mode = PLAN_FAILOVER_FORCE;
    else if (count == 2 && bytes_is(arguments[1], "--takeover"))
        mode = PLAN_FAILOVER_TAKEOVER;
    else if (count == 2) {
        tui_show_message(tui, MODEL_BAD, "usage: failover SHARD|NODE [--force|--takeover]");
        return;
    }
    int shard = model_find_shard(tui->model, arguments[0], &error);
    int node = model_find_node(tui->model, arguments[0], &error);
    if (node != MODEL_NOBODY)
        action_failover_node(tui, node, mode);
    else if (shard != MODEL_NOBODY && mode == PLAN_FAILOVER_PLAIN)
        action_failover(tui, shard);
    else
        tui_show_message(tui, MODEL_BAD, "%s", error.text);
}

static void prompt_run_node(struct tui *tui, const struct bytes *arguments, size_t count)
{
    int node = prompt_find_node(tui, arguments[0]);
    if (node != MODEL_NOBODY)
        action_show_node(tui, node);
}

static void prompt_run_watch(struct tui *tui, const struct bytes *arguments, size_t count)
{
    struct address address;
    struct error error;
    if (!address_parse(arguments[0], &address, &error))
        tui_show_message(tui, MODEL_BAD, "%s", error.text);
    else if (tui->live == NULL)
        tui_show_message(tui, MODEL_BAD, "this is a recording: nodes can't be queried");
    else
        watched_node_add(tui->watched_node, &address);
}

static void prompt_run_filter(struct tui *tui, const struct bytes *arguments, size_t count)
{
    char *text = prompt_join(arguments, count);
    if (strlen(text) < LIST_FILTER_MAX)
        events_page_open(tui, text);
    else
        tui_show_message(
            tui, MODEL_BAD, "a filter can't be longer than %d bytes", LIST_FILTER_MAX - 1);
    free(text);
}

static void prompt_run_theme(struct tui *tui, const struct bytes *arguments, size_t count)
{
    char *name = prompt_join(arguments, 1), names[NAMES_SHOWN] = "";
    size_t len = 0;
    for (size_t i = 0; theme_name(i) != NULL && len < sizeof names; i++)
        len += (size_t)snprintf(
            names + len, sizeof names - len, "%s%s", i > 0 ? ", " : "", theme_name(i));
    if (!theme_choose(name))
        tui_show_message(tui, MODEL_BAD, "no theme named %.80s; available: %s", name, names);
    free(name);
}

static void prompt_run_cluster(struct tui *tui, const struct bytes *arguments, size_t count)
{
    char names[NAMES_SHOWN];
    struct prompt_candidates saved = {};
    const char *name;
    prompt_offer_clusters(tui, &saved);
    for (size_t at = 0; (name = prompt_candidates_next(&saved, &at)) != NULL;) {
        if (bytes_equal(bytes_of(name), arguments[0])) {
            action_switch(tui, name);
            prompt_candidates_free(&saved);
            return;
        }
    }
    prompt_candidates_list(&saved, names, sizeof names);
    prompt_candidates_free(&saved);
    tui_show_message(tui, MODEL_BAD, "~/.config/slotctl/config has no cluster [%.*s]%s%s",
        BYTES_SHOWN(arguments[0], SAVED_NAME_MAX),
        names[0] != '\0' ? "; available: " : "; man slotctl explains how to save one", names);
}

static void prompt_run_output(struct tui *tui, const struct bytes *arguments, size_t count)
{
    program_show_last(tui);
}

static void prompt_run_dismiss(struct tui *tui, const struct bytes *arguments, size_t count)
{
    struct error error;
    if (tui->live == NULL)
        return;
    if (past_is_shown(tui->past)) { /* there may be newer reports than those on the screen */
        tui_show_message(
            tui, MODEL_BAD, "nothing was dismissed: press Esc to return to the present first");
        return;
    }
    if (!read_only_permits(client_options(tui->client), &error)) {
        tui_show_message(tui, MODEL_BAD, "%s", error.text);
        return;
    }
    lost_keys_dismiss(tui->live, client_wall_clock());
    if (!last_seen_update(tui->live, true))
        tui_show_message(tui, MODEL_BAD,
            "dismissed only in this dashboard: slotctl can't write to its state directory");
}

static void prompt_run_changes(struct tui *tui, const struct bytes *arguments, size_t count)
{
    char *time = prompt_join(arguments, count);
    past_compare(tui->past, time);
    free(time);
}

static void prompt_run_hot_keys(struct tui *tui, const struct bytes *arguments, size_t count)
{
    if (tui->live == NULL)
        return;
    model_poll_monitor(tui->live);
    tui_show_message(tui, MODEL_NEUTRAL, "%s", model_poll_monitor_notice);
}

static void prompt_run_help(struct tui *tui, const struct bytes *arguments, size_t count)
{
    action_help(tui);
}

static void prompt_run_quit(struct tui *tui, const struct bytes *arguments, size_t count)
{
    action_quit(tui);
}

const struct prompt_command prompt_commands[] = {
    { "mark", .usage = "SLOTS|SHARD",
        .summary = "marks slots (0-999,5000), or all slots of a shard", .words_min = 1,
        .words_max = ARGUMENTS_MAX, .run = prompt_run_mark },
    { "unmark", .usage = "[SLOTS|SHARD]",
        .summary = "unmarks slots; without arguments, all of them", .words_max = ARGUMENTS_MAX,
        .run = prompt_run_unmark },
    { "find", .usage = "SLOT|NODE|KEY", .summary = "moves the cursor there", .words_min = 1,
        .words_max = ARGUMENTS_MAX, .run = prompt_run_find },
    { "reshard", .usage = "[SHARD|NODE]", .summary = "moves the marked slots there", .words_max = 1,
        .run = prompt_run_reshard, .offer = prompt_offer_shards },
    { "rebalance",
        .usage = "[--by slots|keys|bytes|load] [--weight NODE=W,...] [--threshold PERCENT]",
        .summary = "balances the slots; a node with weight 0 gets none", .words_max = ARGUMENTS_MAX,
        .run = prompt_run_rebalance },
    { "add", .usage = "HOST:PORT [--to NODE]",
        .summary = "adds an empty node, as a replica of NODE or as a primary", .words_min = 1,
        .words_max = 3, .run = prompt_run_add },
    { "remove", .usage = "NODE", .summary = "removes a node without slots from the cluster",
        .words_min = 1, .words_max = 1, .run = prompt_run_remove, .offer = prompt_offer_nodes },
    { "failover", .usage = "SHARD|NODE [--force|--takeover]",
        .summary = "makes a replica the primary of its shard", .words_min = 1, .words_max = 2,
        .run = prompt_run_failover, .offer = prompt_offer_nodes },
    { "node", .usage = "NODE", .summary = "shows details of a node", .words_min = 1, .words_max = 1,
        .run = prompt_run_node, .offer = prompt_offer_nodes },
    { "watch", .usage = "HOST:PORT",
        .summary = "also shows this node, even if it is not in the cluster", .words_min = 1,
        .words_max = 1, .run = prompt_run_watch },
    { "filter", .usage = "[TEXT]", .summary = "shows only the events that contain the text",
        .words_max = ARGUMENTS_MAX, .run = prompt_run_filter },
    { "theme", .usage = "NAME", .summary = "changes the colours", .words_min = 1, .words_max = 1,
        .run = prompt_run_theme, .offer = prompt_offer_themes },
    { "cluster", .usage = "NAME",
        .summary = "switches to another cluster in ~/.config/slotctl/config", .words_min = 1,
        .words_max = 1, .run = prompt_run_cluster, .offer = prompt_offer_clusters },
    { "changes", .usage = "TIME",
        .summary = "shows what has changed since a time in the recording, such as 02:00",
        .words_min = 1, .words_max = 2, .run = prompt_run_changes },
    { "hot-keys", .usage = "",
        .summary = "finds the busiest keys: runs HOTKEYS or MONITOR briefly on busy primaries",
        .run = prompt_run_hot_keys },
    { "output", .usage = "", .summary = "shows the output of the last command again",
        .run = prompt_run_output },
    { "dismiss", .usage = "",
        .summary = "dismisses reports of lost keys, and stops protecting old data files",
        .run = prompt_run_dismiss },
    { "help", .usage = "", .summary = "shows all keys and commands", .run = prompt_run_help },
    { "quit", .usage = "", .summary = "quits the dashboard", .run = prompt_run_quit },
    {},
};
