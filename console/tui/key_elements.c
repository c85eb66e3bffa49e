/* The first elements are read at once, and more when the cursor reaches the last one. */
#include "console/tui/key_elements.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/slot.h"
#include "common/text.h"
#include "common/words.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/tui/app.h"
#include "console/tui/key_change.h"
#include "console/tui/key_page.h"
#include "console/tui/list.h"
#include "console/tui/page.h"
#include <ncurses.h>
#include <stdio.h>
#include <stdlib.h>

enum { ELEMENTS_READ_MAX = 10000, HEAD_ROWS = 2, INDEX_MAX = 24, CURSOR_MAX = 48 };

/* Texts belong to the pages, unless `own` has the memory. */
struct key_item {
    struct bytes name, text; /* without a name, it is identified by its index */
    char *own;
};

struct key_elements {
    struct tui *tui;
    const struct key_type *type;
    char *key; /* owned */
    size_t key_len;
    char facts[200], trouble[160];
    int64_t length;
    int page;
    struct client_node *node;
    redisReply **pages; /* owned; the answers */
    size_t page_count, page_capacity;
    struct key_item *items; /* owned */
    int count, capacity;
    char cursor[CURSOR_MAX]; /* where the next page begins, if that isn't an index */
    bool waits, complete;
    bool again;    /* the next answer replaces all earlier ones */
    bool to_start; /* and moves the cursor to its first row, which is new */
    struct list list;
};

static struct bytes key_elements_key(const struct key_elements *elements)
{
    return (struct bytes){ elements->key, elements->key_len };
}

/* The name by which commands refer to the element. */
static struct bytes key_elements_name(
    const struct key_elements *elements, int item, char index[INDEX_MAX])
{
    if (elements->items[item].name.data != NULL)
        return elements->items[item].name;
    return (struct bytes){ index, (size_t)snprintf(index, INDEX_MAX, "%d", item) };
}

/* --- The list --- */

static uint64_t key_elements_id(const void *items, int item)
{
    char index[INDEX_MAX];
    struct bytes name = key_elements_name(items, item, index);
    return list_id_add(0, name.data, name.len);
}

static void key_elements_write(struct bytes text, struct list_cell *cell)
{
    struct buffer quoted = {};
    struct bytes part = { text.data, text.len < LIST_TEXT_MAX ? text.len : LIST_TEXT_MAX };
    words_quote(&quoted, part);
    text_print(cell->text, sizeof cell->text, "%.*s", (int)quoted.len, quoted.data);
    buffer_free(&quoted);
}

static void key_elements_write_name(const void *items, int item, struct list_cell *cell)
{
    char index[INDEX_MAX];
    key_elements_write(key_elements_name(items, item, index), cell);
}

static void key_elements_copy_name(const void *items, int item, struct buffer *out)
{
    char index[INDEX_MAX];
    words_quote(out, key_elements_name(items, item, index));
}

static double key_elements_rank_index(const void *items, int item)
{
    return item;
}

static void key_elements_write_text(const void *items, int item, struct list_cell *cell)
{
    key_elements_write(((const struct key_elements *)items)->items[item].text, cell);
}

static void key_elements_copy_text(const void *items, int item, struct buffer *out)
{
    words_quote(out, ((const struct key_elements *)items)->items[item].text);
}

/* Its words are already quoted. */
static void key_elements_write_entry(const void *items, int item, struct list_cell *cell)
{
    struct bytes text = ((const struct key_elements *)items)->items[item].text;
    text_print(cell->text, sizeof cell->text, "%.*s", (int)text.len, text.data);
}

static void key_elements_copy_entry(const void *items, int item, struct buffer *out)
{
    struct bytes text = ((const struct key_elements *)items)->items[item].text;
    buffer_append(out, text.data, text.len);
}

static double key_elements_rank_text(const void *items, int item)
{
    struct bytes text = ((const struct key_elements *)items)->items[item].text;
    return text.data != NULL ? strtod(text.data, NULL) : 0; /* hiredis NUL-terminates it */
}

static const struct list_column key_elements_fields[] = {
    { "field", LIST_FIT, .write = key_elements_write_name, .copy = key_elements_copy_name },
    { "value", LIST_REST, .write = key_elements_write_text, .copy = key_elements_copy_text },
    {},
};

static const struct list_column key_elements_items[] = {
    { "index", 6, .right = true, .write = key_elements_write_name,
        .rank = key_elements_rank_index },
    { "value", LIST_REST, .write = key_elements_write_text, .copy = key_elements_copy_text },
    {},
};

static const struct list_column key_elements_members[] = {
    { "member", LIST_REST, .write = key_elements_write_name, .copy = key_elements_copy_name },
    {},
};

static const struct list_column key_elements_scores[] = {
    { "score", LIST_FIT, .right = true, .down = true, .write = key_elements_write_text,
        .rank = key_elements_rank_text },
    { "member", LIST_REST, .write = key_elements_write_name, .copy = key_elements_copy_name },
    {},
};

static const struct list_column key_elements_entries[] = {
    { "id", LIST_FIT, .write = key_elements_write_name, .copy = key_elements_copy_name },
    { "fields and values", LIST_REST, .write = key_elements_write_entry,
        .copy = key_elements_copy_entry },
    {},
};

static const struct {
    const char *type;
    struct list_kind kind;
} key_elements_kinds[] = {
    { "hash", { .columns = key_elements_fields, .id = key_elements_id } },
    { "list", { .columns = key_elements_items, .id = key_elements_id } },
    { "set", { .columns = key_elements_members, .id = key_elements_id } },
    { "zset", { .columns = key_elements_scores, .id = key_elements_id } },
    { "stream", { .columns = key_elements_entries, .id = key_elements_id } },
};

static const struct list_kind *key_elements_find_kind(const struct key_type *type)
{
    size_t i = 0;
    while (strcmp(key_elements_kinds[i].type, type->name) != 0)
        i++;
    return &key_elements_kinds[i].kind;
}

/* --- Reading --- */

static void key_elements_clear(struct key_elements *elements)
{
    for (size_t i = 0; i < elements->page_count; i++)
        freeReplyObject(elements->pages[i]);
    for (int i = 0; i < elements->count; i++)
        free(elements->items[i].own);
    elements->page_count = 0;
    elements->count = 0;
    elements->again = false;
}

/* An entry of a stream is its ID, and a list of fields and values: these become one text. */
static void key_elements_take_entry(const redisReply *entry, struct key_item *item)
{
    struct buffer text = {};
    if (entry->type != REDIS_REPLY_ARRAY || entry->elements != 2)
        return;
    reply_text(entry->element[0], &item->name);
    key_type_write_entry(entry, &text);
    buffer_terminate(&text);
    item->own = text.data;
    item->text = buffer_bytes(&text);
}

static void key_elements_take(struct key_elements *elements, const redisReply *reply)
{
    const redisReply *page = reply;
    struct bytes cursor = BYTES("0");
    if (elements->type->scan && reply->elements == 2) {
        reply_text(reply->element[0], &cursor);
        page = reply->element[1];
    }
    snprintf(elements->cursor, CURSOR_MAX, "%.*s", BYTES_SHOWN(cursor, CURSOR_MAX - 1));
    int before = elements->count;
    for (size_t i = 0; page->type == REDIS_REPLY_ARRAY && i < page->elements; i++) {
        struct key_item item = { {}, {}, NULL };
        if (elements->type->newest_first)
            key_elements_take_entry(page->element[i], &item);
        else if (strcmp(elements->type->name, "list") == 0)
            reply_text(page->element[i], &item.text);
        else
            reply_text(page->element[i], &item.name);
        if (elements->type->pairs && i + 1 < page->elements)
            reply_text(page->element[++i], &item.text);
        MEMORY_RESERVE(elements->items, elements->capacity, elements->count + 1);
        elements->items[elements->count++] = item;
        if (elements->type->newest_first) /* the next page ends before this ID */
            snprintf(elements->cursor, CURSOR_MAX, "(%.*s", BYTES_SHOWN(item.name, CURSOR_MAX - 2));
    }
    elements->complete =
        elements->type->scan ? bytes_is(cursor, "0") : elements->count - before < elements->page;
}

static void key_elements_on_page(void *context, struct client_answer *answer)
{
    struct key_elements *elements = context;
    elements->waits = false;
    elements->complete = true;
    if (answer->error != NULL) {
        text_print(elements->trouble, sizeof elements->trouble, "%s", key_answer_error(answer));
    } else if (answer->reply->type == REDIS_REPLY_ARRAY) {
        redisReply *reply = client_answer_take(answer);
        if (elements->again)
            key_elements_clear(elements);
        MEMORY_RESERVE(elements->pages, elements->page_capacity, elements->page_count + 1);
        elements->pages[elements->page_count++] = reply;
        key_elements_take(elements, reply);
    }
    list_update(&elements->list, elements, elements->count);
    if (elements->to_start)
        elements->list.scroll.cursor = elements->list.scroll.top = 0;
    elements->to_start = false;
    tui_redraw(elements->tui);
}

static void key_elements_ask(struct key_elements *elements)
{
    char first[INDEX_MAX], last[INDEX_MAX];
    const struct key_type *type = elements->type;
    bool by_index = !type->scan && !type->newest_first;
    int from = elements->again ? 0 : elements->count;
    snprintf(first, sizeof first, "%d", from);
    snprintf(last, sizeof last, "%d", (by_index ? from - 1 : 0) + elements->page);
    const char *start = type->newest_first ? "+" : first;
    struct key_values values = { .key = key_elements_key(elements),
        .at = by_index || elements->again ? start : elements->cursor,
        .last = last };
    struct bytes argv[KEY_ARGUMENTS];
    size_t argc = key_command_fill(&elements->type->read, &values, argv);
    elements->waits = true;
    client_node_send(elements->node, argv, argc, 0, key_elements_on_page, elements);
}

/* --- The page --- */

static void key_elements_draw(struct tui *tui, void *state, struct area area)
{
    struct key_elements *elements = state;
    struct list *list = &elements->list;
    struct format count, all;
    char name[200], facts[sizeof elements->facts + FORMAT_MAX + 20];
    struct list_cell cell;
    key_elements_write(key_elements_key(elements), &cell);
    snprintf(name, sizeof name, "%.199s", cell.text);
    draw_shortened(area, 0, 1, area.cols - 2, theme_style(ROLE_STRONG), name);
    int64_t length = elements->complete ? elements->count : elements->length;
    snprintf(facts, sizeof facts, "%s of %s %s  %s", elements->type->name,
        format_count(&all, length), length == 1 ? elements->type->element : elements->type->several,
        elements->facts);
    bool loading = elements->count == 0 && !elements->complete;
    draw_shortened(
        area, 1, 1, area.cols - 2, theme_style(ROLE_DIM), loading ? "loading..." : facts);
    bool at_end = list->scroll.cursor >= list->scroll.count - 1;
    if (at_end && !elements->waits && !elements->complete && elements->count < ELEMENTS_READ_MAX)
        key_elements_ask(elements);
    int more = (!elements->complete && !loading) || elements->trouble[0] != '\0';
    list_draw(list, area_rows(area, HEAD_ROWS, area.rows - HEAD_ROWS - more));
    if (elements->trouble[0] != '\0')
        draw_text(area, area.rows - 1, 1, theme_style(ROLE_BAD_TEXT), elements->trouble);
    else if (more)
        draw_format(area, area.rows - 1, 1, theme_style(ROLE_DIM), "%s of %s; %s",
            format_count(&count, elements->count), format_count(&all, elements->length),
            elements->count < ELEMENTS_READ_MAX ? "go to the last row to load more"
                                                : "the rest can't be shown");
}

static struct list *key_elements_list(struct tui *tui, void *state)
{
    return &((struct key_elements *)state)->list;
}

static void key_elements_close(struct tui *tui, void *state)
{
    struct key_elements *elements = state;
    key_change_end(tui);
    client_node_free(elements->node);
    key_elements_clear(elements);
    list_free(&elements->list);
    free(elements->pages);
    free(elements->items);
    free(elements->key);
    free(elements);
}

/* --- Keys --- */

static void key_elements_show_item(struct tui *tui, void *state)
{
    const struct key_elements *elements = state;
    int item = list_current(&elements->list);
    char index[INDEX_MAX];
    struct list_cell cell;
    if (item < 0)
        return;
    struct bytes name = key_elements_name(elements, item, index);
    key_elements_write(name, &cell);
    struct page *page = page_new(cell.text);
    key_page_add_text(
        page, elements->items[item].text.data != NULL ? elements->items[item].text : name);
    page_show(tui, page);
}

static void key_elements_changed(
    void *context, enum key_change_kind kind, struct bytes key, struct bytes text)
{
    struct key_elements *elements = context;
    elements->again = true;
    elements->length += (kind == KEY_ADD) - (kind == KEY_DELETE);
    elements->to_start = kind == KEY_ADD && elements->type->newest_first;
    key_elements_ask(elements);
}

static void key_elements_change(
    struct tui *tui, struct key_elements *elements, enum key_change_kind kind)
{
    int item = list_current(&elements->list);
    char index[INDEX_MAX];
    if (item < 0)
        return;
    struct bytes name = key_elements_name(elements, item, index), text = elements->items[item].text;
    key_change_start_element(tui, kind, key_elements_key(elements), elements->type, name,
        text.data != NULL ? text : name, key_elements_changed, elements);
}

static void key_elements_edit(struct tui *tui, void *state)
{
    const struct key_elements *elements = state;
    if (elements->type->text == NULL)
        tui_show_message(tui, MODEL_NEUTRAL,
            "stream entries can't be edited: a adds an entry, and d deletes this one");
    else
        key_elements_change(tui, state, KEY_EDIT);
}

static const char *key_elements_edit_word(struct tui *tui, void *state)
{
    return ((const struct key_elements *)state)->type->text != NULL ? "edit" : NULL;
}

static void key_elements_add(struct tui *tui, void *state)
{
    struct key_elements *elements = state;
    key_change_start_element(tui, KEY_ADD, key_elements_key(elements), elements->type, BYTES(""),
        BYTES(""), key_elements_changed, elements);
}

static void key_elements_delete(struct tui *tui, void *state)
{
    key_elements_change(tui, state, KEY_DELETE);
}

static void key_elements_leave(struct tui *tui, void *state)
{
    tui_close_dialog(tui);
}

static const struct binding key_elements_bindings[] = {
    { '\r', .word = "full text", .run = key_elements_show_item, .help = "shows the full text" },
    { 'e', .current_word = key_elements_edit_word, .run = key_elements_edit,
        .help = "changes the value, the score or the member; asks first" },
    { 'a', .word = "add", .run = key_elements_add, .help = "adds an element; asks first" },
    { 'd', .other_key = KEY_DC, .word = "delete", .run = key_elements_delete,
        .help = "deletes the element; asks first" },
    { KEY_ESCAPE, .word = "back", .run = key_elements_leave, .help = "back to the keys" },
    {},
};

static const struct view key_elements_view = {
    .name = "Elements",
    .close = key_elements_close,
    .draw = key_elements_draw,
    .list = key_elements_list,
    .bindings = key_elements_bindings,
};

void key_elements_open(struct tui *tui, struct bytes key, const struct key_type *type,
    const struct key_elements_facts *facts)
{
    int owner = tui->model->slots[slot_of_key(key)].owner;
    if (owner == MODEL_NOBODY)
        return;
    struct key_elements *elements = memory_alloc_zeroed(1, sizeof *elements);
    elements->tui = tui;
    elements->type = type;
    elements->key = memory_copy_as_text(key.data, key.len);
    elements->key_len = key.len;
    elements->length = facts->length;
    elements->page = facts->page;
    snprintf(elements->facts, sizeof elements->facts, "%s", facts->text);
    elements->node = client_node_new(tui->client, &tui->model->nodes[owner]->address);
    client_node_select(elements->node, tui->database);
    client_node_name(elements->node);
    list_init(&elements->list, key_elements_find_kind(type));
    elements->again = true;
    key_elements_ask(elements);
    tui_open_dialog(tui, &key_elements_view, elements);
}
