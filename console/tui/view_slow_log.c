/* Slow commands of all nodes: one by one, summed up by command, and what the nodes' latency
 * monitors have seen. */
#include "common/memory.h"
#include "console/model/format.h"
#include "console/tui/app.h"
#include "console/tui/page.h"
#include "console/tui/slow_log.h"
#include "console/tui/views.h"
#include <stdlib.h>

enum { ASK_MS = 2000 };

enum slow_log_page { PAGE_COMMANDS, PAGE_SUMS, PAGE_EVENTS, PAGE_COUNT };

static const struct {
    const char *title, *empty;
    const struct list_kind *kind;
} view_slow_log_pages[PAGE_COUNT] = {
    [PAGE_COMMANDS] = { "one by one",
        "The slow log is empty. slowlog-log-slower-than sets its threshold, in microseconds.",
        &slow_log_kind },
    [PAGE_SUMS] = { "by command", "The slow log is empty.", &slow_log_commands_kind },
    [PAGE_EVENTS] = { "latency events",
        "There are no latency events. latency-monitor-threshold sets the threshold, in "
        "milliseconds; 0 disables the monitor.",
        &slow_log_events_kind },
};

struct view_slow_log {
    enum slow_log_page page;
    struct node_query *answers;
    uint64_t changes; /* of the answers that the items were read from */
    struct slow_log log;
    struct slow_log_commands commands;
    struct slow_log_events events;
    struct list lists[PAGE_COUNT];
};

static void *view_slow_log_open(struct tui *tui)
{
    struct view_slow_log *view = memory_alloc_zeroed(1, sizeof *view);
    view->answers = node_query_new(tui, slow_log_query, ASK_MS);
    for (int i = 0; i < PAGE_COUNT; i++)
        list_init(&view->lists[i], view_slow_log_pages[i].kind);
    view->lists[PAGE_SUMS].sort = SLOW_LOG_BY_TOTAL;
    return view;
}

static void view_slow_log_close(struct tui *tui, void *state)
{
    struct view_slow_log *view = state;
    for (int i = 0; i < PAGE_COUNT; i++)
        list_free(&view->lists[i]);
    free(view->log.items);
    free(view->commands.items);
    free(view->events.items);
    node_query_free(view->answers);
    free(view);
}

static struct list *view_slow_log_list(struct tui *tui, void *state)
{
    struct view_slow_log *view = state;
    node_query_run(view->answers);
    uint64_t changes = node_query_changes(view->answers);
    if (changes != view->changes) {
        view->changes = changes;
        slow_log_read(&view->log, view->answers);
        slow_log_read_commands(&view->commands, &view->log, view->answers);
        slow_log_read_events(&view->events, view->answers);
        list_update(&view->lists[PAGE_COMMANDS], &view->log, view->log.count);
        list_update(&view->lists[PAGE_SUMS], &view->commands, view->commands.count);
        list_update(&view->lists[PAGE_EVENTS], &view->events, view->events.count);
    }
    return &view->lists[view->page];
}

static void view_slow_log_draw(struct tui *tui, void *state, struct area area)
{
    struct view_slow_log *view = state;
    struct list *list = view_slow_log_list(tui, view);
    int errors = node_query_draw_errors(view->answers, area, area.rows - 1);
    struct area place = area_rows(area, 0, area.rows - errors);
    list_draw(list, place);
    if (list->item_count == 0 && node_query_has_answers(view->answers))
        draw_wrapped(
            place, 2, 1, theme_style(ROLE_DIM), view_slow_log_pages[view->page].empty, true);
}

static void view_slow_log_turn(struct tui *tui, void *state)
{
    struct view_slow_log *view = state;
    view->page = (view->page + 1) % PAGE_COUNT;
}

static const char *view_slow_log_turn_word(struct tui *tui, void *state)
{
    const struct view_slow_log *view = state;
    return view_slow_log_pages[(view->page + 1) % PAGE_COUNT].title;
}

/* Shows a command with all its arguments; for a sum, shows its commands. */
static void view_slow_log_open_item(struct tui *tui, void *state)
{
    struct view_slow_log *view = state;
    struct list *list = view_slow_log_list(tui, view);
    int item = list_current(list);
    if (item < 0 || view->page == PAGE_EVENTS)
        return;
    if (view->page == PAGE_SUMS) {
        list_filter_group(&view->lists[PAGE_COMMANDS], view->commands.items[item].name.text);
        view->page = PAGE_COMMANDS;
        return;
    }
    const struct slow_log_entry *entry = &view->log.items[item];
    struct page *page = page_new("Slow command");
    struct format took, clock;
    struct buffer command = {};
    slow_log_write_command(entry, &command);
    buffer_terminate(&command);
    page_add(page, ROLE_DIM, "command", "%s", command.data);
    page_add(page, ROLE_DIM, "took", "%s", format_latency(&took, (double)entry->took_us));
    page_add(page, ROLE_DIM, "at", "%s", format_clock(&clock, entry->at * 1000));
    page_add(page, ROLE_DIM, "node", "%s", entry->node->name);
    page_add(page, ROLE_DIM, "client", "%s %s", entry->client, entry->sender);
    buffer_free(&command);
    page_show(tui, page);
}

static const struct binding view_slow_log_bindings[] = {
    { '\r', .word = "open", .run = view_slow_log_open_item,
        .help = "shows the full command, or the slow commands of that name" },
    { '\t', .word = "by command", .current_word = view_slow_log_turn_word,
        .run = view_slow_log_turn,
        .help = "switches between single commands, totals per command, and latency events" },
    {},
};

const struct view view_slow_log = {
    .name = "Slow log",
    .open = view_slow_log_open,
    .close = view_slow_log_close,
    .draw = view_slow_log_draw,
    .list = view_slow_log_list,
    .bindings = view_slow_log_bindings,
    .only_now = true,
};
