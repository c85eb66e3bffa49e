/* The keys of the whole cluster: as a tree, or the biggest of them as a list. They are read when
 * the view is first shown, and again on request: with SCAN on all primaries, never with KEYS. */
#include "console/tui/view_keys.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/model/format.h"
#include "console/model/key_scan.h"
#include "console/tui/app.h"
#include "console/tui/big_keys.h"
#include "console/tui/choice_dialog.h"
#include "console/tui/key_change.h"
#include "console/tui/key_page.h"
#include "console/tui/key_tree.h"
#include "console/tui/prompt.h"
#include "console/tui/views.h"
#include <ncurses.h>
#include <stdio.h>
#include <stdlib.h>

enum { FIRST_SORT = 1000, SORT_MS = 500 };

static const struct view_keys_expiry {
    const char *choice, *words;
    struct key_scan_expiry range;
} view_keys_expiries[] = {
    { "all", "", {} },
    { "those that never expire", "that never expire", { -1, -1 } },
    { "those that expire", "that expire", { 0, INT64_MAX } },
    { "within a minute", "that expire within a minute", { 0, 60000 } },
    { "within an hour", "that expire within an hour", { 0, 3600000 } },
    { "within a day", "that expire within a day", { 0, 86400000 } },
    { "in more than a day", "that expire in more than a day", { 86400001, INT64_MAX } },
};

struct view_keys {
    struct tui *tui;
    struct key_names *names;
    struct key_scan *scan;                 /* the last; NULL: there was none yet */
    char *pattern;                         /* owned; the pattern to scan for */
    const char *type;                      /* the type to scan for; "": all */
    const struct view_keys_expiry *expiry; /* of these keys; the first row: all */
    struct slot_set slots;                 /* of these keys */
    struct key_tree tree;
    struct list list;
    int sorted;           /* tree.answered when the list was last sorted by that */
    int64_t sorted_at;    /* client_now() */
    bool biggest;         /* the list of the biggest keys is shown, and not the tree */
    struct big_keys *big; /* NULL: not started yet, or the names have changed */
    struct key_tree big_tree;
    struct list big_list;
    struct key_page *page; /* the last that was asked for; NULL: none */
};

static void *view_keys_open(struct tui *tui)
{
    struct view_keys *view = memory_alloc_zeroed(1, sizeof *view);
    view->tui = tui;
    view->names = key_names_new();
    view->tree.names = view->names;
    view->type = "";
    view->expiry = view_keys_expiries;
    slot_set_add_range(&view->slots, 0, SLOT_COUNT - 1);
    view->pattern = memory_copy_text("*");
    list_init(&view->list, &key_tree_kind);
    list_init(&view->big_list, &key_tree_keys_kind);
    return view;
}

static void view_keys_close(struct tui *tui, void *state)
{
    struct view_keys *view = state;
    key_page_free(view->page);
    key_scan_free(view->scan);
    big_keys_free(view->big);
    key_tree_free(&view->tree);
    key_tree_free(&view->big_tree);
    key_names_free(view->names);
    free(view->pattern);
    list_free(&view->list);
    list_free(&view->big_list);
    free(view);
}

static void view_keys_read(struct view_keys *view)
{
    key_names_sort(view->names);
    key_tree_read(&view->tree, view->names);
    view->sorted = 0;
    list_update(&view->list, &view->tree, view->tree.count);
}

/* During the scan, the tree is rebuilt each time the number of keys has doubled, so that a million
 * keys cost little. */
static void view_keys_found(void *context)
{
    struct view_keys *view = context;
    size_t added = key_names_unsorted(view->names);
    bool ended = !key_scan_is_running(view->scan);
    if (ended || (added >= FIRST_SORT && added >= key_names_count(view->names)))
        view_keys_read(view);
    tui_redraw(view->tui);
}

/* --- The biggest keys --- */

static void view_keys_read_biggest(void *context)
{
    struct view_keys *view = context;
    if (view->big == NULL)
        return;
    big_keys_read(view->big, view->names, &view->big_tree);
    list_update(&view->big_list, &view->big_tree, view->big_tree.count);
    tui_redraw(view->tui);
}

static void view_keys_forget_biggest(struct view_keys *view)
{
    big_keys_free(view->big);
    view->big = NULL;
    key_tree_clear(&view->big_tree, view->names);
    list_update(&view->big_list, &view->big_tree, 0);
}

/* Measures the keys of the group that the tree shows, when all have been found. */
static void view_keys_measure(struct view_keys *view)
{
    struct bytes prefix = buffer_bytes(&view->tree.prefix);
    if (view->big == NULL && view->scan != NULL && !key_scan_is_running(view->scan)) {
        size_t first = key_names_find(view->names, prefix);
        size_t end = key_names_end(view->names, first, prefix);
        view->big =
            big_keys_start(view->tui, view->names, first, end, view_keys_read_biggest, view);
    }
    if (view->big != NULL)
        big_keys_go_on(view->big);
}

static void view_keys_turn(struct tui *tui, void *state)
{
    struct view_keys *view = state;
    view->biggest = !view->biggest;
    if (view->biggest) /* perhaps of another group now */
        view_keys_forget_biggest(view);
}

static const char *view_keys_turn_word(struct tui *tui, void *state)
{
    return ((const struct view_keys *)state)->biggest ? "tree" : "biggest";
}

static bool view_keys_is_biggest(struct tui *tui, void *state)
{
    return ((const struct view_keys *)state)->biggest;
}

/* The tree whose list has the cursor. */
static struct key_tree *view_keys_tree(struct view_keys *view)
{
    return view->biggest ? &view->big_tree : &view->tree;
}

static void view_keys_scan(struct view_keys *view)
{
    view_keys_forget_biggest(view);
    key_scan_free(view->scan);
    key_names_clear(view->names);
    view->scan = NULL;
    view->scan = key_scan_start(view->tui->model, view->names, view->tui->database, &view->slots,
        view->pattern, view->type, view->expiry->words[0] != '\0' ? &view->expiry->range : NULL,
        view_keys_found, view);
    view_keys_read(view);
}

static struct list *view_keys_list(struct tui *tui, void *state)
{
    struct view_keys *view = state;
    if (view->scan == NULL && tui->model->covered > 0)
        view_keys_scan(view);
    return view->biggest ? &view->big_list : &view->list;
}

/* --- Drawing --- */

/* Whether the scan is limited to some slots. */
static bool view_keys_has_slots(struct tui *tui, void *state)
{
    return slot_set_count(&((const struct view_keys *)state)->slots) < SLOT_COUNT;
}

/* Whether there is a database other than 0 to choose or to leave. */
static bool view_keys_has_databases(struct tui *tui, void *state)
{
    bool has = tui->database != 0;
    for (size_t i = 0; i < tui->model->node_count; i++)
        has |= model_node_has_databases(tui->model->nodes[i]);
    return has;
}

/* How many keys the biggest are chosen from, or how many rows were sorted by the properties of
 * their keys; "" while nothing is measured. */
static const char *view_keys_write_measured(const struct view_keys *view, char *text, size_t size)
{
    struct format part, all;
    size_t measured = (size_t)view->tree.measured, total = (size_t)view->tree.count;
    text[0] = '\0';
    if (view->biggest ? view->big == NULL : !key_tree_sorts_by_facts(view->list.sort))
        return text;
    if (view->biggest)
        big_keys_progress(view->big, &measured, &total);
    format_count(&part, (int64_t)measured);
    if (measured < total)
        snprintf(text, size, "  %s of %s measured", part.text, format_count(&all, (int64_t)total));
    else
        snprintf(text, size, "  all %s measured", part.text);
    return text;
}

static const char *view_keys_trouble(const struct view_keys *view)
{
    const char *trouble = view->biggest && view->big != NULL ? big_keys_trouble(view->big) : "";
    if (trouble[0] == '\0')
        trouble = key_scan_trouble(view->scan);
    return trouble[0] != '\0' ? trouble : (view->biggest ? &view->big_tree : &view->tree)->trouble;
}

/* Describes which keys the scan looks for. */
static void view_keys_write_kind(const struct view_keys *view, struct buffer *out)
{
    char prefix[200];
    text_print(prefix, sizeof prefix, "%.*s", BYTES_SHOWN(view->tree.prefix, sizeof prefix - 1));
    bool some_slots = view_keys_has_slots(NULL, (void *)view);
    buffer_append_text(out, prefix[0] != '\0' ? prefix : some_slots ? "keys" : "all keys");
    if (view_keys_has_databases(view->tui, NULL))
        buffer_printf(out, "  in database %u", view->tui->database);
    if (strcmp(view->pattern, "*") != 0)
        buffer_printf(out, "  matching %s", view->pattern);
    if (view->type[0] != '\0')
        buffer_printf(out, "  of type %s", view->type);
    if (view->expiry->words[0] != '\0')
        buffer_printf(out, "  %s", view->expiry->words);
    if (some_slots)
        buffer_printf(out, "  of %s", format_slots(&view->slots).text);
    buffer_terminate(out);
}

/* The position in the tree, and the progress of the scan. If the line is too short, the number of
 * keys found is dropped, and then the rest is truncated, but never a figure. */
static void view_keys_draw_place(const struct view_keys *view, struct area line)
{
    struct buffer kind = {};
    struct format part, count;
    char found[100], measured[100];
    size_t all = key_names_count(view->names) + key_names_unsorted(view->names);
    bool scans = key_scan_is_running(view->scan);
    snprintf(found, sizeof found, "  %s%s%s %s",
        view->tree.prefix.len > 0 ? format_count(&part, (int64_t)key_tree_count_keys(&view->tree))
                                  : "",
        view->tree.prefix.len > 0 ? " of " : "", format_count(&count, (int64_t)all),
        scans ? "so far" : "found");
    if (scans)
        snprintf(measured, sizeof measured, "  %u%%", key_scan_percent(view->scan));
    else
        view_keys_write_measured(view, measured, sizeof measured);
    view_keys_write_kind(view, &kind);
    int room = line.cols - 2 - draw_text_width(measured), width = draw_text_width(kind.data);
    if (!scans && measured[0] != '\0' && width + draw_text_width(found) > room)
        found[0] = '\0';
    room -= draw_text_width(found);
    draw_shortened(line, 0, 1, width < room ? width : room, theme_style(ROLE_STRONG), kind.data);
    int col = draw_format(
        line, 0, 1 + (width < room ? width : room), theme_style(ROLE_DIM), "%s%s", found, measured);
    if (!scans)
        draw_shortened(line, 0, col + 2, line.cols - col - 2, theme_style(ROLE_WARN_TEXT),
            view_keys_trouble(view));
    buffer_free(&kind);
}

/* If the tree is sorted by data from the owners, it is sorted again from time to time until they
 * have answered about all rows. */
static void view_keys_sort_all(struct view_keys *view)
{
    if (!key_tree_sorts_by_facts(view->list.sort) || view->sorted == view->tree.answered)
        return;
    if (view->tree.answered == view->tree.count || client_now() - view->sorted_at >= SORT_MS) {
        view->sorted = view->tree.answered;
        view->sorted_at = client_now();
        list_sort_again(&view->list);
    }
}

static void view_keys_draw(struct tui *tui, void *state, struct area area)
{
    struct view_keys *view = state;
    struct list *list = view_keys_list(tui, view);
    struct format count;
    struct key_tree *tree = view_keys_tree(view);
    int more = tree->hidden > 0;
    if (view->biggest)
        view_keys_measure(view);
    else
        view_keys_sort_all(view);
    view_keys_draw_place(view, area_rows(area, 0, 1));
    list_draw(list, area_rows(area, 1, area.rows - 1 - more));
    if (more)
        draw_format(area, area.rows - 1, 1, theme_style(ROLE_DIM),
            "%s more keys; m finds those that match a pattern",
            format_count(&count, (int64_t)tree->hidden));
    int shown = list->scroll.count - list->scroll.top;
    shown = shown < list->scroll.visible ? shown : list->scroll.visible;
    if (shown > 0)
        key_tree_ask(tree, tui, list->rows + list->scroll.top, shown);
    if (!view->biggest && key_tree_sorts_by_facts(list->sort))
        key_tree_ask_all(tree, tui);
}

/* --- Moving in the tree --- */

/* Shows the level of the tree's prefix. */
static void view_keys_enter(struct view_keys *view)
{
    view->list.filter[0] = '\0';
    view_keys_read(view);
    view->list.scroll.cursor = view->list.scroll.top = 0;
}

static const struct binding view_keys_page_bindings[6];

static void view_keys_open_item(struct tui *tui, void *state)
{
    struct view_keys *view = state;
    int item = list_current(view_keys_list(tui, view));
    if (item < 0)
        return;
    struct key_tree *tree = view_keys_tree(view);
    struct bytes name = key_tree_name(tree, item);
    if (tree->rows[item].group) {
        view->tree.prefix.len = 0;
        buffer_append(&view->tree.prefix, name.data, name.len);
        view_keys_enter(view);
        return;
    }
    key_page_free(view->page);
    view->page = key_page_open(tui, name, view_keys_page_bindings);
}

static bool view_keys_is_inside(struct tui *tui, void *state)
{
    const struct view_keys *view = state;
    return !view->biggest && view->tree.prefix.len > 0 && view->list.filter[0] == '\0';
}

/* Goes one level up, and puts the cursor on the group that was just left. */
static void view_keys_leave(struct tui *tui, void *state)
{
    struct view_keys *view = state;
    struct buffer *prefix = &view->tree.prefix;
    uint64_t from = list_id_add(1, prefix->data, prefix->len);
    prefix->len--;
    while (prefix->len > 0 && prefix->data[prefix->len - 1] != ':')
        prefix->len--;
    view_keys_enter(view);
    list_go_to(&view->list, from);
}

/* --- Finding other keys --- */

static void view_keys_match(struct tui *tui, void *context, const char *text)
{
    struct view_keys *view = tui->views[VIEW_KEYS].state;
    bool whole = text[0] != '\0' && strpbrk(text, "*?[") == NULL;
    struct buffer pattern = {};
    buffer_printf(&pattern, whole ? "*%s*" : "%s", text[0] != '\0' ? text : "*");
    buffer_terminate(&pattern);
    free(view->pattern);
    view->pattern = pattern.data;
    view->tree.prefix.len = 0;
    view_keys_scan(view);
}

void view_keys_show_slots(struct tui *tui, const struct slot_set *slots)
{
    struct view_keys *view = tui->views[VIEW_KEYS].state;
    view->slots = *slots;
    view->tree.prefix.len = 0;
    view->biggest = false;
    tui_show_view(tui, VIEW_KEYS);
    view_keys_scan(view);
}

static void view_keys_leave_slots(struct tui *tui, void *state)
{
    struct slot_set all = {};
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    view_keys_show_slots(tui, &all);
}

static void view_keys_ask_pattern(struct tui *tui, void *state)
{
    static const struct prompt_kind kind = { "key pattern: ", .run = view_keys_match };
    const struct view_keys *view = state;
    prompt_open(tui->prompt, &kind, strcmp(view->pattern, "*") == 0 ? "" : view->pattern, NULL);
}

static const char *const view_keys_types[] = { "", "string", "list", "hash", "set", "zset",
    "stream", "ReJSON-RL" };

static void view_keys_take_type(struct tui *tui, void *context, int answer)
{
    struct view_keys *view = tui->views[VIEW_KEYS].state;
    view->type = view_keys_types[answer];
    view_keys_scan(view);
}

static void view_keys_ask_type(struct tui *tui, void *state)
{
    struct choice_dialog *dialog = choice_dialog_new("Filter keys by type");
    for (size_t i = 0; i < sizeof view_keys_types / sizeof *view_keys_types; i++)
        choice_dialog_add_row(dialog, (int)i, -1, "%s", i == 0 ? "all" : view_keys_types[i]);
    choice_dialog_open(tui, dialog, view_keys_take_type, NULL);
}

static void view_keys_take_expiry(struct tui *tui, void *context, int answer)
{
    struct view_keys *view = tui->views[VIEW_KEYS].state;
    view->expiry = &view_keys_expiries[answer];
    view_keys_scan(view);
}

static void view_keys_ask_expiry(struct tui *tui, void *state)
{
    struct choice_dialog *dialog = choice_dialog_new("Filter keys by expiry");
    for (size_t i = 0; i < sizeof view_keys_expiries / sizeof *view_keys_expiries; i++)
        choice_dialog_add_row(dialog, (int)i, -1, "%s", view_keys_expiries[i].choice);
    choice_dialog_open(tui, dialog, view_keys_take_expiry, NULL);
}

static void view_keys_take_database(struct tui *tui, void *context, int answer)
{
    struct view_keys *view = tui->views[VIEW_KEYS].state;
    tui->database = (unsigned)answer;
    view->tree.prefix.len = 0;
    view_keys_scan(view);
}

/* The lowest database above `last` in which a node has keys; -1: there is none. */
static int view_keys_next_database(const struct model *model, int last)
{
    int next = -1;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_figures *figures = &model->nodes[i]->figures;
        for (unsigned d = 0; d < figures->database_count && d < MODEL_DATABASES_MAX; d++) {
            int database = (int)figures->databases[d];
            if (database > last && (next < 0 || database < next))
                next = database;
        }
    }
    return next;
}

static void view_keys_ask_database(struct tui *tui, void *state)
{
    struct choice_dialog *dialog = choice_dialog_new("Select a database");
    bool is_cut = false;
    for (size_t i = 0; i < tui->model->node_count; i++)
        is_cut |= tui->model->nodes[i]->figures.database_count > MODEL_DATABASES_MAX;
    if (is_cut)
        choice_dialog_add_text(dialog,
            "Only the first %d databases with keys of each node are listed.", MODEL_DATABASES_MAX);
    for (int database = 0; database >= 0; database = view_keys_next_database(tui->model, database))
        choice_dialog_add_row(dialog, database, -1, "database %d", database);
    choice_dialog_open(tui, dialog, view_keys_take_database, NULL);
}

static void view_keys_repeat(struct tui *tui, void *state)
{
    view_keys_scan(state);
}

/* --- Changing --- */

static void view_keys_changed(
    void *context, enum key_change_kind kind, struct bytes key, struct bytes text)
{
    struct view_keys *view = context;
    if (kind == KEY_DELETE || kind == KEY_RENAME)
        key_names_remove(view->names, key);
    if (kind == KEY_RENAME)
        key_names_add(view->names, text);
    view_keys_read(view);
    view_keys_read_biggest(view);
}

static bool view_keys_is_on_key(struct tui *tui, void *state)
{
    struct view_keys *view = state;
    int item = list_current(view_keys_list(tui, view));
    return item >= 0 && !view_keys_tree(view)->rows[item].group;
}

static void view_keys_change(struct tui *tui, struct view_keys *view, enum key_change_kind kind)
{
    int item = list_current(view_keys_list(tui, view));
    key_change_start(tui, kind, key_tree_name(view_keys_tree(view), item), view_keys_changed, view);
}

static void view_keys_delete(struct tui *tui, void *state)
{
    view_keys_change(tui, state, KEY_DELETE);
}

static void view_keys_rename(struct tui *tui, void *state)
{
    view_keys_change(tui, state, KEY_RENAME);
}

static void view_keys_expire(struct tui *tui, void *state)
{
    view_keys_change(tui, state, KEY_EXPIRE);
}

static void view_keys_edit(struct tui *tui, void *state)
{
    view_keys_change(tui, state, KEY_EDIT);
}

/* --- Keys of the page that shows a string --- */

static void view_keys_leave_page(struct tui *tui, void *page)
{
    tui_close_dialog(tui);
}

/* Changes the key that is shown. The cursor may be on another one by now, if more were found. */
static void view_keys_change_shown(struct tui *tui, enum key_change_kind kind)
{
    struct view_keys *view = tui->views[VIEW_KEYS].state;
    tui_close_dialog(tui);
    key_change_start(tui, kind, key_page_name(view->page), view_keys_changed, view);
}

static void view_keys_edit_page(struct tui *tui, void *page)
{
    view_keys_change_shown(tui, KEY_EDIT);
}

static void view_keys_expire_page(struct tui *tui, void *page)
{
    view_keys_change_shown(tui, KEY_EXPIRE);
}

static void view_keys_rename_page(struct tui *tui, void *page)
{
    view_keys_change_shown(tui, KEY_RENAME);
}

static void view_keys_delete_page(struct tui *tui, void *page)
{
    view_keys_change_shown(tui, KEY_DELETE);
}

static const struct binding view_keys_page_bindings[6] = {
    { 'e', .word = "edit", .run = view_keys_edit_page,
        .help = "edits the value, in your editor if it is long; asks first" },
    { 't', .word = "expiry", .run = view_keys_expire_page,
        .help = "sets the key's expiry; asks first" },
    { 'R', .word = "rename", .run = view_keys_rename_page, .help = "renames the key; asks first" },
    { 'd', .other_key = KEY_DC, .word = "delete", .run = view_keys_delete_page,
        .help = "deletes the key; asks first" },
    { KEY_ESCAPE, .other_key = '\r', .word = "back", .run = view_keys_leave_page,
        .help = "back to the keys" },
    {},
};

/* The whole name, even within a group. */
static void view_keys_copy(struct tui *tui, void *state, struct buffer *out)
{
    struct view_keys *view = state;
    int item = list_current(view_keys_list(tui, view));
    if (item < 0)
        return;
    struct bytes name = key_tree_name(view_keys_tree(view), item);
    buffer_append(out, name.data, name.len);
}

static const struct binding view_keys_bindings[] = {
    { '\r', .other_key = KEY_RIGHT, .word = "open", .run = view_keys_open_item,
        .help = "opens the group, or shows the key and its value, whose elements can be edited" },
    { KEY_ESCAPE, .other_key = KEY_LEFT, .word = "up", .run = view_keys_leave,
        .is_available = view_keys_is_inside, .help = "leaves the group" },
    { KEY_ESCAPE, .run = view_keys_turn, .is_available = view_keys_is_biggest },
    { KEY_ESCAPE, .word = "all slots", .run = view_keys_leave_slots,
        .is_available = view_keys_has_slots, .help = "scans the keys of all slots again" },
    { '\t', .word = "biggest", .current_word = view_keys_turn_word, .run = view_keys_turn,
        .help = "switches between the biggest keys of the group and the tree" },
    { 'm', .word = "match", .run = view_keys_ask_pattern,
        .help = "finds keys by pattern, on all nodes" },
    { 'D', .word = "database", .run = view_keys_ask_database,
        .is_available = view_keys_has_databases, .help = "shows the keys of another database" },
    { 'T', .word = "type", .run = view_keys_ask_type, .help = "finds only keys of one type" },
    { 'E', .run = view_keys_ask_expiry, .help = "finds keys by expiry time" },
    { 'r', .run = view_keys_repeat, .help = "scans the keys again" },
    { 'e', .word = "edit", .run = view_keys_edit, .is_available = view_keys_is_on_key,
        .help = "edits a string value, in your editor if it is long; asks first" },
    { 't', .word = "expiry", .run = view_keys_expire, .is_available = view_keys_is_on_key,
        .help = "sets the key's expiry; asks first" },
    { 'R', .run = view_keys_rename, .is_available = view_keys_is_on_key,
        .help = "renames the key; asks first" },
    { 'd', .other_key = KEY_DC, .word = "delete", .run = view_keys_delete,
        .is_available = view_keys_is_on_key, .help = "deletes the key; asks first" },
    {},
};

const struct view view_keys = {
    .name = "Keys",
    .open = view_keys_open,
    .close = view_keys_close,
    .draw = view_keys_draw,
    .list = view_keys_list,
    .copy = view_keys_copy,
    .bindings = view_keys_bindings,
    .only_now = true,
};
