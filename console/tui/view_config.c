/* The directives of all nodes. They can be changed on all nodes or on one, and changes can be
 * undone: operation/config_change.h. */
#include "common/memory.h"
#include "console/client/read_only.h"
#include "console/client/secret_words.h"
#include "console/model/config_loss.h"
#include "console/model/format.h"
#include "console/model/poll.h"
#include "console/operation/config_change.h"
#include "console/tui/app.h"
#include "console/tui/choice_dialog.h"
#include "console/tui/directives.h"
#include "console/tui/page.h"
#include "console/tui/program.h"
#include "console/tui/prompt.h"
#include "console/tui/views.h"
#include <stdio.h>
#include <stdlib.h>

enum { ASK_MS = 5000, EVERYWHERE = 0, IN_FILES = 1, ONE_NODE = 2, VALUE_MAX = 500 };

struct view_config {
    struct tui *tui;
    struct node_query *answers;
    uint64_t changes; /* of the answers that the items were read from */
    struct directives directives;
    struct list list;
    struct config_change *change;  /* in progress; NULL: none */
    const char *result;            /* the message when that change has succeeded */
    struct config_loss shown_loss; /* in the last dialog */
};

static void *view_config_open(struct tui *tui)
{
    struct view_config *view = memory_alloc_zeroed(1, sizeof *view);
    view->tui = tui;
    view->answers = node_query_new(tui, directives_query, ASK_MS);
    list_init(&view->list, &directives_kind);
    return view;
}

static void view_config_close(struct tui *tui, void *state)
{
    struct view_config *view = state;
    config_change_free(view->change);
    list_free(&view->list);
    free(view->directives.items);
    node_query_free(view->answers);
    free(view);
}

static struct list *view_config_list(struct tui *tui, void *state)
{
    struct view_config *view = state;
    /* A change uses the connections of the query, which closes some when it runs. */
    if (view->change == NULL)
        node_query_run(view->answers);
    uint64_t changes = node_query_changes(view->answers);
    if (changes != view->changes) {
        view->changes = changes;
        directives_read(&view->directives, view->answers);
        list_update(&view->list, &view->directives, view->directives.count);
    }
    return &view->list;
}

static void view_config_draw(struct tui *tui, void *state, struct area area)
{
    struct view_config *view = state;
    struct list *list = view_config_list(tui, view);
    int errors = node_query_draw_errors(view->answers, area, area.rows - 1);
    list_draw(list, area_rows(area, 0, area.rows - errors));
}

/* The directive under the cursor; NULL: there is none. */
static const struct directive *view_config_current(struct tui *tui, struct view_config *view)
{
    int item = list_current(view_config_list(tui, view));
    return item >= 0 ? &view->directives.items[item] : NULL;
}

static void view_config_open_item(struct tui *tui, void *state)
{
    struct view_config *view = state;
    const struct directive *directive = view_config_current(tui, view);
    if (directive == NULL)
        return;
    struct page *page = page_new(directive->name);
    for (size_t i = 0; i < node_query_count(view->answers); i++) {
        const struct node_answer *node = node_query_at(view->answers, i);
        struct bytes value;
        if (!directives_value(node, directive->name, &value)) {
            page_add(page, ROLE_DIM, node->name, "%s",
                node->error[0] != '\0' ? node->error : "has no such directive");
            continue;
        }
        bool other = !bytes_equal(value, directive->value) && !directive->own;
        value = directives_shown(directive, value);
        page_add(page, other ? ROLE_WARN_TEXT : ROLE_DIM, node->name, "%.*s",
            BYTES_SHOWN(value, VALUE_MAX));
    }
    page_show(tui, page);
}

/* --- Changes --- */

/* The change that the user is asked to confirm. It is one allocation: the texts follow the
 * nodes. */
struct config_wish {
    const char *directive, *value;
    size_t count; /* of nodes that can be changed individually */
    struct node_id nodes[];
};

static void view_config_changed(void *context, const char *error)
{
    struct view_config *view = context;
    if (error != NULL)
        tui_show_message(view->tui, MODEL_BAD, "%s", error);
    else
        tui_show_message(view->tui, MODEL_GOOD, "%s", view->result);
    config_change_free(view->change);
    view->change = NULL;
    view->tui->changes_config = false;
    node_query_repeat(view->answers);
    model_poll_ask_settings(view->tui->live);
}

static struct config_node *view_config_nodes(const struct view_config *view, size_t *count)
{
    const struct model *model = view->tui->model;
    struct config_node *nodes = memory_alloc_zeroed(model->node_count + 1, sizeof *nodes);
    *count = 0;
    for (size_t i = 0; i < node_query_count(view->answers); i++) {
        const struct node_answer *answer = node_query_at(view->answers, i);
        int index = model_find_id(model, &answer->id);
        if (index == MODEL_NOBODY)
            continue;
        struct config_node *node = &nodes[(*count)++];
        node->id = answer->id;
        node->address = model->nodes[index]->address;
        node->address.bus_port = model->nodes[index]->announced.bus_port;
        node->connection = answer->connection;
        snprintf(node->name, sizeof node->name, "%s", answer->name);
    }
    return nodes;
}

static void view_config_start(struct view_config *view, struct config_request *request)
{
    struct error error;
    struct config_loss loss =
        config_loss_find(view->tui->model, request->directive, request->to, &view->shown_loss);
    if (loss.kinds != 0) {
        tui_show_message(
            view->tui, MODEL_BAD, "nothing was changed, because of a new risk: %s", loss.text);
        return;
    }
    struct config_node *nodes = view_config_nodes(view, &request->count);
    request->nodes = nodes;
    view->change =
        config_change_start(view->tui->client, request, view_config_changed, view, &error);
    view->tui->changes_config = view->change != NULL;
    view->result = request->undo                                   ? "undone"
                   : secret_words_is_directive(request->directive) ? "changed; this can't be undone"
                                                                   : "changed; u undoes it";
    if (view->change == NULL)
        tui_show_message(view->tui, MODEL_BAD, "%s", error.text);
    free(nodes);
}

/* The current values of a directive: {"ID of a node": "value"}. */
static json_t *view_config_values(const struct view_config *view, const char *directive)
{
    json_t *values = json_object();
    for (size_t i = 0; i < node_query_count(view->answers); i++) {
        const struct node_answer *node = node_query_at(view->answers, i);
        struct bytes value;
        if (directives_value(node, directive, &value))
            json_object_set_new(values, node->id.text, json_stringn(value.data, value.len));
    }
    return values;
}

static void view_config_set(struct tui *tui, void *context, int answer)
{
    const struct config_wish *wish = context;
    struct view_config *view = tui->views[VIEW_CONFIG].state;
    json_t *from = view_config_values(view, wish->directive), *to = json_object();
    for (size_t i = 0; i < wish->count; i++)
        if (answer < ONE_NODE || i == (size_t)(answer - ONE_NODE))
            json_object_set_new(to, wish->nodes[i].text, json_string(wish->value));
    view_config_start(view,
        &(struct config_request){
            .directive = wish->directive, .from = from, .to = to, .rewrite = answer == IN_FILES });
    json_decref(from);
    json_decref(to);
}

/* The risks of a change depend on other directives, too. */
static void view_config_watch(const struct tui *tui, struct choice_dialog *dialog, void *context)
{
    model_poll_ask_settings(tui->live);
}

static void view_config_warn(
    struct tui *tui, struct choice_dialog *dialog, const char *directive, const json_t *to)
{
    struct view_config *view = tui->views[VIEW_CONFIG].state;
    struct config_loss loss = config_loss_find(tui->model, directive, to, NULL);
    view->shown_loss = loss;
    choice_dialog_set_update(dialog, view_config_watch);
    if (loss.text[0] != '\0')
        choice_dialog_set_warning(dialog, "%s.", loss.text);
    if (config_change_note(directive) != NULL)
        choice_dialog_add_text(dialog, "Note: %s.", config_change_note(directive));
}

static void view_config_ask(struct tui *tui, void *context, const char *text)
{
    struct view_config *view = tui->views[VIEW_CONFIG].state;
    size_t count = node_query_count(view->answers);
    const char *directive = context;
    if (strcmp(text, "\"\"") == 0) /* as an empty value is shown */
        text = "";
    size_t nodes = count * sizeof(struct node_id), name = strlen(directive) + 1;
    struct config_wish *wish =
        memory_alloc_zeroed(1, sizeof *wish + nodes + name + strlen(text) + 1);
    char *texts = (char *)wish->nodes + nodes;
    struct choice_dialog *dialog = choice_dialog_new("Change a directive");
    wish->directive = strcpy(texts, directive);
    wish->value = strcpy(texts + name, text);
    choice_dialog_add_text(dialog, "%s %s", directive,
        text[0] == '\0'                        ? "\"\""
        : secret_words_is_directive(directive) ? "(not shown)"
                                               : text);
    if (secret_words_is_directive(directive))
        choice_dialog_add_text(dialog, "This can't be undone: slotctl doesn't store passwords.");
    choice_dialog_add_row(dialog, CHOICE_NOTHING, -1, "Don't change anything");
    choice_dialog_add_row(dialog, EVERYWHERE, -1, "Set it on all %zu nodes", count);
    choice_dialog_add_row(
        dialog, IN_FILES, -1, "Set it on all nodes, and in their configuration files");
    json_t *to = json_object();
    for (size_t i = 0; i < count; i++) {
        const struct node_answer *node = node_query_at(view->answers, i);
        wish->nodes[wish->count++] = node->id;
        json_object_set_new(to, node->id.text, json_string(text));
        choice_dialog_add_row(dialog, ONE_NODE + (int)i, -1, "Set it only on %s", node->name);
    }
    view_config_warn(tui, dialog, directive, to);
    json_decref(to);
    choice_dialog_open(tui, dialog, view_config_set, wish);
}

static bool view_config_is_free(struct tui *tui, void *state)
{
    return ((const struct view_config *)state)->change == NULL;
}

static bool view_config_may_change(struct tui *tui)
{
    struct error error;
    bool permitted = read_only_permits(client_options(tui->client), &error);
    if (!permitted)
        tui_show_message(tui, MODEL_BAD, "%s", error.text);
    return permitted;
}

static bool view_config_is_secret(const char *text)
{
    return true;
}

static void view_config_edit(struct tui *tui, void *state)
{
    static const struct prompt_kind kind = { "new value: ", .run = view_config_ask };
    static const struct prompt_kind secret = { "new value: ", .is_secret = view_config_is_secret,
        .run = view_config_ask };
    const struct directive *directive = view_config_current(tui, state);
    if (directive == NULL || !view_config_may_change(tui))
        return;
    char *value = memory_copy_as_text(directive->value.data, directive->value.len);
    prompt_open(tui->prompt, directive->secret ? &secret : &kind, directive->secret ? "" : value,
        memory_copy_text(directive->name));
    free(value);
}

/* --- Undoing a change --- */

static json_t *view_config_last_change(struct view_config *view, struct error *error)
{
    size_t count;
    struct config_node *nodes = view_config_nodes(view, &count);
    json_t *last = config_change_last(nodes, count, error);
    free(nodes);
    return last;
}

/* The values that undoing the change would replace, in the form of view_config_values. */
static json_t *view_config_replaced(const struct view_config *view, const json_t *change)
{
    json_t *all = view_config_values(view, json_string_value(json_object_get(change, "name")));
    json_t *replaced = json_object(), *value;
    const char *id;
    json_object_foreach(all, id, value)
    {
        if (json_object_get(json_object_get(change, "values"), id) != NULL)
            json_object_set(replaced, id, value);
    }
    json_decref(all);
    return replaced;
}

static size_t view_config_count_value(json_t *values, const char *value)
{
    const char *id;
    json_t *other;
    size_t count = 0;
    json_object_foreach(values, id, other)
    {
        count += strcmp(value, json_string_value(other)) == 0;
    }
    return count;
}

/* A node may have answered only after the dialog was opened, so nodes aren't compared one by
 * one. */
static bool view_config_were_shown(json_t *values, json_t *shown)
{
    const char *id;
    json_t *value;
    json_object_foreach(values, id, value)
    {
        if (view_config_count_value(shown, json_string_value(value)) == 0)
            return false;
    }
    return true;
}

/* Adds the time of the last change, and each distinct value. If the values differ, each is shown
 * with the first node that has it. A single paragraph fits on the smallest screen. */
static void view_config_add_replaced(
    const struct view_config *view, struct choice_dialog *dialog, json_t *last, json_t *values)
{
    struct format moment;
    struct buffer text = {};
    json_t *listed = json_object();
    for (size_t i = 0; i < node_query_count(view->answers); i++) {
        const struct node_answer *node = node_query_at(view->answers, i);
        const char *value = json_string_value(json_object_get(values, node->id.text));
        if (value == NULL || json_object_get(listed, value) != NULL)
            continue;
        json_object_set_new(listed, value, json_true());
        size_t count = view_config_count_value(values, value);
        buffer_printf(
            &text, "%s%.200s", text.len > 0 ? "; " : "", value[0] != '\0' ? value : "\"\"");
        if (count < json_object_size(values))
            buffer_printf(&text, " on %s", node->name);
        if (count < json_object_size(values) && count > 1)
            buffer_printf(&text, " and %zu more", count - 1);
    }
    buffer_terminate(&text);
    choice_dialog_add_text(dialog, "%s was changed %s.\nIt is now %s.",
        json_string_value(json_object_get(last, "name")),
        format_moment(
            &moment, json_integer_value(json_object_get(last, "at")), client_wall_clock()),
        text.len > 0 ? text.data : "unknown");
    buffer_free(&text);
    json_decref(listed);
}

/* context: what the user has confirmed, as JSON text: [the change, the values that were shown]. */
static void view_config_undo(struct tui *tui, void *context, int answer)
{
    struct view_config *view = tui->views[VIEW_CONFIG].state;
    struct error error;
    json_t *last = view_config_last_change(view, &error);
    if (last == NULL) {
        tui_show_message(tui, MODEL_BAD, "%s", error.text);
        return;
    }
    json_t *confirmed = json_loads(context, 0, NULL);
    json_t *replaced = view_config_replaced(view, last);
    const char *obstacle = !json_equal(last, json_array_get(confirmed, 0))
                               ? "this is no longer the last change; press u to see it"
                           : !view_config_were_shown(replaced, json_array_get(confirmed, 1))
                               ? "the value has changed in the meantime; press u to see it"
                               : NULL;
    json_decref(replaced);
    json_decref(confirmed);
    if (obstacle != NULL) {
        tui_show_message(tui, MODEL_BAD, "nothing was undone: %s", obstacle);
        json_decref(last);
        return;
    }
    const char *name = json_string_value(json_object_get(last, "name"));
    json_t *from = view_config_values(view, name);
    view_config_start(view, &(struct config_request){ .directive = name,
                                .from = from,
                                .to = json_object_get(last, "values"),
                                .rewrite = json_is_true(json_object_get(last, "rewritten")),
                                .undo = true });
    json_decref(from);
    json_decref(last);
}

/* Whether a node announces a different address than before the change. */
static bool view_config_has_moved(const struct model *model, const json_t *change)
{
    char now[ADDRESS_TEXT_MAX];
    for (size_t i = 0; i < model->node_count; i++) {
        const json_t *before =
            json_object_get(json_object_get(change, "addresses"), model->nodes[i]->id.text);
        address_format(now, &model->nodes[i]->address);
        if (json_is_string(before) && strcmp(json_string_value(before), now) != 0)
            return true;
    }
    return false;
}

static void view_config_ask_to_undo(struct tui *tui, void *state)
{
    struct view_config *view = state;
    struct error error;
    if (!view_config_may_change(tui))
        return;
    json_t *last = view_config_last_change(view, &error), *value;
    const char *id, *first = NULL;
    bool same = true;
    if (last == NULL) {
        tui_show_message(tui, MODEL_NEUTRAL, "%s", error.text);
        return;
    }
    if (view_config_has_moved(tui->model, last)) { /* the command tries the old address */
        program_run(tui, (struct bytes[]){ BYTES("config"), BYTES("undo") }, 2);
        json_decref(last);
        return;
    }
    json_object_foreach(json_object_get(last, "values"), id, value)
    {
        first = first == NULL ? json_string_value(value) : first;
        same = same && strcmp(first, json_string_value(value)) == 0;
    }
    struct choice_dialog *dialog = choice_dialog_new("Undo a change");
    json_t *shown = json_pack("[o,o]", last, view_config_replaced(view, last));
    view_config_add_replaced(view, dialog, last, json_array_get(shown, 1));
    view_config_warn(tui, dialog, json_string_value(json_object_get(last, "name")),
        json_object_get(last, "values"));
    node_query_repeat(view->answers); /* the values shown may be seconds old */
    if (json_is_true(json_object_get(last, "rewritten")))
        choice_dialog_add_text(dialog, "The configuration files are rewritten, too.");
    choice_dialog_add_row(dialog, CHOICE_NOTHING, -1, "Don't change anything");
    choice_dialog_add_row(dialog, EVERYWHERE, -1, "Restore the old value%s%.200s",
        same ? ": " : "s",
        !same              ? ""
        : first[0] != '\0' ? first
                           : "\"\"");
    choice_dialog_open(tui, dialog, view_config_undo, json_dumps(shown, 0));
    json_decref(shown);
}

static const struct binding view_config_bindings[] = {
    { '\r', .word = "nodes", .run = view_config_open_item, .help = "shows the value on each node" },
    { 'e', .word = "edit", .run = view_config_edit, .is_available = view_config_is_free,
        .help = "sets the directive on all nodes, or on one; asks first" },
    { 'u', .word = "undo", .run = view_config_ask_to_undo, .is_available = view_config_is_free,
        .help = "undoes the last change" },
    {},
};

const struct view view_config = {
    .name = "Config",
    .open = view_config_open,
    .close = view_config_close,
    .draw = view_config_draw,
    .list = view_config_list,
    .bindings = view_config_bindings,
    .only_now = true,
};
