/* The rows are views into the document's text, and are rebuilt when a container is opened or
 * closed. A row's id is a hash of its path, so the cursor and the open containers stay the same
 * when the document is read again. */
#include "console/tui/key_document.h"

#include "common/memory.h"
#include "common/slot.h"
#include "common/text.h"
#include "common/words.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/tui/app.h"
#include "console/tui/document.h"
#include "console/tui/key_change.h"
#include "console/tui/key_page.h"
#include "console/tui/list.h"
#include "console/tui/page.h"
#include <ncurses.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ROWS_MAX = 10000,
    HEAD_ROWS = 2,
    OPEN_BYTES = 2000, /* containers up to this size are open at first, and so is the root */
    LEVELS_MAX = 128,
};

struct key_document_row {
    struct document_child child;
    int parent, level; /* the root has -1 and 0 */
    size_t index;      /* among its parent's children */
    uint64_t id;
    bool is_open;
};

struct key_document {
    struct tui *tui;
    char *key; /* owned */
    size_t key_len;
    char facts[200], trouble[160];
    struct client_node *node;
    redisReply *expires;           /* owned; the last reply to PTTL; may be NULL */
    redisReply *reply;             /* owned; has the text; NULL: it hasn't been read */
    struct key_document_row *rows; /* owned */
    int count, capacity;
    struct key_document_choice {
        uint64_t id;
        bool is_open;
    } *choices; /* owned; the containers that the user has opened or closed */
    size_t choice_count, choice_capacity;
    struct list list;
};

static struct bytes key_document_key(const struct key_document *document)
{
    return (struct bytes){ document->key, document->key_len };
}

/* --- Rows --- */

static struct key_document_choice *key_document_find_choice(
    const struct key_document *document, uint64_t id)
{
    for (size_t i = 0; i < document->choice_count; i++)
        if (document->choices[i].id == id)
            return &document->choices[i];
    return NULL;
}

static bool key_document_can_open(const struct key_document_row *row)
{
    return document_is_container(row->child.value) && row->child.value.len > 2 &&
           row->level < LEVELS_MAX;
}

/* Adds the row, and those of its children if it is open. */
static void key_document_add_rows(struct key_document *document, struct key_document_row row)
{
    const struct key_document_choice *choice = key_document_find_choice(document, row.id);
    struct bytes value = row.child.value;
    row.is_open = key_document_can_open(&row) &&
                  (choice != NULL ? choice->is_open : row.level == 0 || value.len <= OPEN_BYTES);
    MEMORY_RESERVE(document->rows, document->capacity, document->count + 1);
    struct key_document_row next = { .parent = document->count, .level = row.level + 1 };
    document->rows[document->count++] = row;
    for (; row.is_open && document->count < ROWS_MAX && document_next_child(value, &next.child);
        next.index++) {
        next.id = next.child.name.len > 0
                      ? list_id_add(row.id, next.child.name.data, next.child.name.len)
                      : list_id_add(row.id, &next.index, sizeof next.index);
        key_document_add_rows(document, next);
    }
}

static void key_document_update(struct key_document *document)
{
    struct key_document_row root = { .parent = -1, .id = 1 };
    document->count = 0;
    if (reply_text(document->reply, &root.child.value))
        key_document_add_rows(document, root);
    list_update(&document->list, document, document->count);
}

static void key_document_append_path(const void *items, int item, struct buffer *out)
{
    const struct key_document_row *row = &((const struct key_document *)items)->rows[item];
    struct buffer path = {};
    if (row->parent < 0) {
        buffer_append_char(&path, '.');
    } else {
        key_document_append_path(items, row->parent, &path);
        document_append_step(&path, row->child.name, row->index);
    }
    buffer_append(out, path.data, path.len);
    buffer_free(&path);
}

static uint64_t key_document_id(const void *items, int item)
{
    return ((const struct key_document *)items)->rows[item].id;
}

static double key_document_rank(const void *items, int item)
{
    return item;
}

static void key_document_write_name(const void *items, int item, struct list_cell *cell)
{
    const struct key_document_row *row = &((const struct key_document *)items)->rows[item];
    struct bytes name = row->child.name;
    char index[32];
    if (name.len > 2)
        name = (struct bytes){ name.data + 1, name.len - 2 };
    else if (row->parent < 0)
        name = BYTES("$");
    else if (name.len == 0)
        name = (struct bytes){ index, (size_t)snprintf(index, sizeof index, "[%zu]", row->index) };
    const char *mark = row->is_open ? "-" : key_document_can_open(row) ? "+" : " ";
    text_print(cell->text, sizeof cell->text, "%*s%s %.*s", 2 * row->level, "", mark,
        BYTES_SHOWN(name, LIST_TEXT_MAX));
}

static void key_document_write_value(const void *items, int item, struct list_cell *cell)
{
    const struct key_document_row *row = &((const struct key_document *)items)->rows[item];
    struct bytes value = row->child.value;
    if (row->is_open) {
        value = value.data[0] == '{' ? BYTES("object") : BYTES("array");
        cell->style = theme_style(ROLE_DIM);
    }
    text_print(cell->text, sizeof cell->text, "%.*s", BYTES_SHOWN(value, LIST_TEXT_MAX));
}

static void key_document_copy_value(const void *items, int item, struct buffer *out)
{
    struct bytes value = ((const struct key_document *)items)->rows[item].child.value;
    buffer_append(out, value.data, value.len);
}

static const struct list_column key_document_columns[] = {
    { "name", LIST_FIT, .write = key_document_write_name, .copy = key_document_append_path,
        .rank = key_document_rank },
    { "value", LIST_REST, .write = key_document_write_value, .copy = key_document_copy_value,
        .rank = key_document_rank },
    {},
};

static const struct list_kind key_document_kind = { key_document_columns, key_document_id };

/* --- Reading --- */

static void key_document_on_text(void *context, struct client_answer *answer)
{
    struct key_document *document = context;
    const char *trouble = key_answer_error(answer);
    if (trouble == NULL) {
        freeReplyObject(document->reply);
        document->reply = client_answer_take(answer);
        key_document_update(document);
        trouble = document->count == 0 ? "this key no longer exists" : "";
    }
    text_print(document->trouble, sizeof document->trouble, "%s", trouble);
    tui_redraw(document->tui);
}

static void key_document_on_expiry(void *context, struct client_answer *answer)
{
    struct key_document *document = context;
    freeReplyObject(document->expires);
    document->expires = answer->error == NULL ? client_answer_take(answer) : NULL;
}

static void key_document_on_memory(void *context, struct client_answer *answer)
{
    struct key_document *document = context;
    struct bytes argv[] = { BYTES("JSON.GET"), key_document_key(document) };
    key_page_write_facts(document->tui, argv[1], answer->reply, document->expires, document->facts,
        sizeof document->facts);
    if (answer->reply == NULL || answer->reply->integer <= KEY_DOCUMENT_MAX)
        client_node_send(document->node, argv, 2, 0, key_document_on_text, document);
    else
        text_print(document->trouble, sizeof document->trouble,
            "the document has become too large to be read again");
    tui_redraw(document->tui);
}

static void key_document_read(struct tui *tui, void *state)
{
    struct key_document *document = state;
    struct bytes key = key_document_key(document);
    struct bytes expiry[] = { BYTES("PTTL"), key },
                 memory[] = { BYTES("MEMORY"), BYTES("USAGE"), key };
    int owner = tui->model->slots[slot_of_key(key)].owner;
    if (owner != MODEL_NOBODY) /* the slot may have moved */
        client_node_set_address(document->node, &tui->model->nodes[owner]->address);
    client_node_send(document->node, expiry, 2, 0, key_document_on_expiry, document);
    client_node_send(document->node, memory, 3, 0, key_document_on_memory, document);
}

/* --- The page --- */

static void key_document_draw(struct tui *tui, void *state, struct area area)
{
    struct key_document *document = state;
    struct buffer quoted = {};
    char line[sizeof document->facts + 20];
    words_quote(&quoted, key_document_key(document));
    text_print(line, sizeof line, "%.*s", (int)quoted.len, quoted.data);
    buffer_free(&quoted);
    draw_shortened(area, 0, 1, area.cols - 2, theme_style(ROLE_STRONG), line);
    snprintf(line, sizeof line, "JSON document  %s", document->facts);
    draw_shortened(area, 1, 1, area.cols - 2, theme_style(ROLE_DIM), line);
    bool note = document->trouble[0] != '\0' || document->count >= ROWS_MAX;
    list_draw(&document->list, area_rows(area, HEAD_ROWS, area.rows - HEAD_ROWS - note));
    if (document->trouble[0] != '\0')
        draw_text(area, area.rows - 1, 1, theme_style(ROLE_BAD_TEXT), document->trouble);
    else if (note)
        draw_text(area, area.rows - 1, 1, theme_style(ROLE_DIM),
            "only the first 10,000 rows are shown; close arrays or objects to see more");
}

static struct list *key_document_list(struct tui *tui, void *state)
{
    return &((struct key_document *)state)->list;
}

static void key_document_close(struct tui *tui, void *state)
{
    struct key_document *document = state;
    key_change_end(tui);
    client_node_free(document->node);
    freeReplyObject(document->expires);
    freeReplyObject(document->reply);
    list_free(&document->list);
    free(document->choices);
    free(document->rows);
    free(document->key);
    free(document);
}

/* --- Keys --- */

static void key_document_enter(struct tui *tui, void *state)
{
    struct key_document *document = state;
    int item = list_current(&document->list);
    if (item < 0)
        return;
    const struct key_document_row *row = &document->rows[item];
    if (!key_document_can_open(row)) {
        struct page *page = page_new("JSON value");
        key_page_add_text(page, row->child.value);
        page_show(tui, page);
        return;
    }
    struct key_document_choice *choice = key_document_find_choice(document, row->id);
    if (choice == NULL) {
        MEMORY_RESERVE(document->choices, document->choice_capacity, document->choice_count + 1);
        choice = &document->choices[document->choice_count++];
    }
    *choice = (struct key_document_choice){ row->id, !row->is_open };
    key_document_update(document);
}

static void key_document_changed(
    void *context, enum key_change_kind kind, struct bytes key, struct bytes text)
{
    struct key_document *document = context;
    key_document_read(document->tui, document);
}

/* The outermost array element that contains this row; -1: there is none. */
static int key_document_find_outer(const struct key_document *document, int item)
{
    int outer = -1;
    for (int at = document->rows[item].parent; at > 0; at = document->rows[at].parent)
        if (document->rows[at].child.name.len == 0)
            outer = at;
    return outer;
}

/* The result refers to `path`, which must be empty. It is empty for the item -1. */
static struct key_change_value key_document_value(
    const struct key_document *document, int item, struct buffer *path)
{
    if (item < 0)
        return (struct key_change_value){};
    key_document_append_path(document, item, path);
    return (struct key_change_value){ buffer_bytes(path), document->rows[item].child.value };
}

static void key_document_change(
    struct tui *tui, struct key_document *document, enum key_change_kind kind)
{
    int item = list_current(&document->list);
    struct buffer path = {}, outer_path = {};
    if (item < 0)
        return;
    struct key_change_value value = key_document_value(document, item, &path);
    struct key_change_value outer =
        key_document_value(document, key_document_find_outer(document, item), &outer_path);
    if (memmem(path.data, path.len, "\\u0000", 6) != NULL) /* valkey-json ends the name there */
        tui_show_message(tui, MODEL_BAD,
            "a member with \\u0000 in its path can't be changed here: servers may pick another "
            "one");
    else
        key_change_start_json(
            tui, kind, key_document_key(document), value, outer, key_document_changed, document);
    buffer_free(&outer_path);
    buffer_free(&path);
}

static void key_document_edit(struct tui *tui, void *state)
{
    key_document_change(tui, state, KEY_EDIT);
}

static void key_document_delete(struct tui *tui, void *state)
{
    key_document_change(tui, state, KEY_DELETE);
}

static void key_document_leave(struct tui *tui, void *state)
{
    tui_close_dialog(tui);
}

static const struct binding key_document_bindings[] = {
    { '\r', .word = "open", .run = key_document_enter,
        .help = "opens or closes an array or object; shows the full text of other values" },
    { 'e', .word = "edit", .run = key_document_edit,
        .help = "edits the value, arrays and objects in your editor; asks first" },
    { 'd', .other_key = KEY_DC, .word = "delete", .run = key_document_delete,
        .help = "deletes the value; asks first" },
    { 'r', .word = "read again", .run = key_document_read, .help = "reads the document again" },
    { KEY_ESCAPE, .word = "back", .run = key_document_leave, .help = "back to the keys" },
    {},
};

static const struct view key_document_view = {
    .name = "Document",
    .close = key_document_close,
    .draw = key_document_draw,
    .list = key_document_list,
    .bindings = key_document_bindings,
};

void key_document_open(struct tui *tui, struct bytes key)
{
    int owner = tui->model->slots[slot_of_key(key)].owner;
    if (owner == MODEL_NOBODY)
        return;
    struct key_document *document = memory_alloc_zeroed(1, sizeof *document);
    document->tui = tui;
    document->key = memory_copy_as_text(key.data, key.len);
    document->key_len = key.len;
    document->node = client_node_new(tui->client, &tui->model->nodes[owner]->address);
    client_node_select(document->node, tui->database);
    client_node_name(document->node);
    list_init(&document->list, &key_document_kind);
    key_document_read(tui, document);
    tui_open_dialog(tui, &key_document_view, document);
}
