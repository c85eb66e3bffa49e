/* A console reads n views of n lines again and again, and almost nothing changes but the times. So
 * the text of a line without its times is looked up among the lines already known. Only new ones
 * are parsed, by common/topology.c. */
#include "console/model/view.h"
#include "common/memory.h"
#include "common/number.h"
#include <search.h>
#include <stdlib.h>

/* What lines say about a node, and their text without times. */
struct view_known {
    struct model_view_node node; /* first, so that pointers to both are interchangeable */
    size_t references;           /* of lines */
    struct bytes text;           /* owned */
};

static void
    *view_known_lines; /* of all views of the process: a tree of struct view_known (tsearch) */

static int view_compare_known(const void *a, const void *b)
{
    const struct bytes *one = &((const struct view_known *)a)->text,
                       *other = &((const struct view_known *)b)->text;
    if (one->len != other->len)
        return one->len < other->len ? -1 : 1;
    return memcmp(one->data, other->data, one->len);
}

static struct view_known *view_find_known(const struct buffer *text)
{
    struct view_known wanted = { .text = buffer_bytes(text) };
    struct view_known **found = tfind(&wanted, &view_known_lines, view_compare_known);
    return found != NULL ? *found : NULL;
}

static void view_copy_ranges(struct model_view_node *node, const struct slot_set *slots)
{
    struct model_view_range *ranges = NULL;
    size_t capacity = 0;
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        MEMORY_RESERVE(ranges, capacity, node->range_count + 1);
        ranges[node->range_count++] = (struct model_view_range){ (uint16_t)first, (uint16_t)last };
    }
    node->ranges = ranges;
}

static struct view_known *view_add_known(
    const struct buffer *text, const struct topology_node *from)
{
    struct view_known *known = memory_alloc_zeroed(1, sizeof *known);
    known->text = (struct bytes){ memory_copy(text->data, text->len), text->len };
    known->node = (struct model_view_node){ .id = from->id,
        .primary = from->primary,
        .address = from->address,
        .flags = from->flags,
        .config_epoch = from->config_epoch,
        .connected = from->connected };
    view_copy_ranges(&known->node, &from->slots);
    if (tsearch(known, &view_known_lines, view_compare_known) == NULL)
        memory_exhausted(0);
    return known;
}

static void view_release_known(const struct model_view_node *node)
{
    struct view_known *known = (struct view_known *)(uintptr_t)node;
    if (--known->references > 0)
        return;
    tdelete(known, &view_known_lines, view_compare_known);
    free((void *)(uintptr_t)known->node.ranges);
    free((void *)(uintptr_t)known->text.data);
    free(known);
}

/* --- Reading --- */

struct view_reader {
    struct model_view *view;
    size_t capacity;
    const struct model_view_node *self;
    struct buffer text; /* of one line, without times */
};

/* Indexes of the fields in a line. */
enum { PING_SENT = 4, PONG_RECEIVED, CONFIG_EPOCH, FIELDS };

/* Finds where fields begin, up to CONFIG_EPOCH. */
static bool view_find_fields(struct bytes line, const char *fields[FIELDS])
{
    const char *end = line.data + line.len;
    fields[0] = line.data;
    for (int i = 1; i < FIELDS; i++) {
        const char *before = fields[i - 1], *blank = memchr(before, ' ', (size_t)(end - before));
        if (blank == NULL)
            return false;
        fields[i] = blank + 1;
    }
    return true;
}

static bool view_read_pong(const char *const fields[FIELDS], int64_t *pong_received)
{
    struct bytes pong = { fields[PONG_RECEIVED],
        (size_t)(fields[CONFIG_EPOCH] - fields[PONG_RECEIVED] - 1) };
    return number_parse(pong, pong_received) && *pong_received >= 0;
}

/* Copies the line without its times, and reads the second of them. */
static bool view_cut_times(struct bytes line, struct buffer *text, int64_t *pong_received)
{
    const char *fields[FIELDS], *end = line.data + line.len;
    if (!view_find_fields(line, fields))
        return false;
    text->len = 0;
    buffer_append(text, line.data, (size_t)(fields[PING_SENT] - line.data));
    buffer_append(text, fields[CONFIG_EPOCH], (size_t)(end - fields[CONFIG_EPOCH]));
    return view_read_pong(fields, pong_received);
}

/* A node's own line has more than other nodes report about it: which slots are moving. Without
 * that, and without "myself", it is like their lines. A replica accepts CLUSTER ADDSLOTS, but never
 * claims these slots, so it doesn't own them. */
static void view_take_self(struct view_reader *reader, struct topology_node *node)
{
    struct model_view *view = reader->view;
    struct buffer line = {};
    int64_t pong;
    memcpy(view->hostname, node->hostname, sizeof view->hostname);
    view->moves = node->moves;
    view->move_count = node->move_count;
    node->moves = NULL;
    node->move_count = 0;
    node->flags &= ~(unsigned)NODE_MYSELF;
    if (node->flags & NODE_REPLICA)
        node->slots = (struct slot_set){};
    topology_write_node(&line, node, false);
    line.len--; /* its '\n' */
    view_cut_times(buffer_bytes(&line), &reader->text, &pong);
    buffer_free(&line);
}

/* The content of a line that is new, or is the node's own. NULL: there are two lines of its own. */
static struct view_known *view_know_node(struct view_reader *reader, struct topology_node *node)
{
    bool self = (node->flags & NODE_MYSELF) != 0;
    if (self && reader->self != NULL)
        return NULL;
    if (self)
        view_take_self(reader, node);
    struct view_known *known = view_find_known(&reader->text);
    if (known == NULL)
        known = view_add_known(&reader->text, node);
    if (self)
        reader->self = &known->node;
    return known;
}

/* Finds the content of the line from which reader->text was made. NULL: it is malformed. */
static struct view_known *view_know_line(struct view_reader *reader, struct bytes line)
{
    struct topology topology;
    struct error error;
    struct view_known *known = view_find_known(&reader->text);
    if (known != NULL || !topology_parse(line, &topology, &error))
        return known;
    if (topology.count == 1)
        known = view_know_node(reader, topology.nodes);
    topology_free(&topology);
    return known;
}

static bool view_read_line(struct view_reader *reader, struct bytes line)
{
    struct model_view *view = reader->view;
    int64_t pong_received;
    if (view->line_count == SLOT_COUNT || !view_cut_times(line, &reader->text, &pong_received))
        return false;
    struct view_known *known = view_know_line(reader, line);
    if (known == NULL)
        return false;
    known->references++;
    MEMORY_RESERVE(view->lines, reader->capacity, view->line_count + 1);
    view->lines[view->line_count++] = (struct model_view_line){ &known->node, pong_received };
    return true;
}

/* Takes the next line off the text, without its '\n'. False: there is none. */
static bool view_next_line(struct bytes *text, struct bytes *line)
{
    if (text->len == 0)
        return false;
    const char *newline = memchr(text->data, '\n', text->len);
    *line =
        (struct bytes){ text->data, newline != NULL ? (size_t)(newline - text->data) : text->len };
    size_t taken = line->len + (newline != NULL);
    *text = (struct bytes){ text->data + taken, text->len - taken };
    return true;
}

static bool view_read_lines(struct view_reader *reader, struct bytes text)
{
    struct bytes line;
    while (view_next_line(&text, &line))
        if (line.len > 0 && !view_read_line(reader, line))
            return false;
    return true;
}

static int view_compare_lines(const void *a, const void *b)
{
    return memcmp(((const struct model_view_line *)a)->node->id.text,
        ((const struct model_view_line *)b)->node->id.text, NODE_ID_LEN);
}

/* Sorts the lines. False: two are about the same node. */
static bool view_sort_lines(struct model_view *view, const struct model_view_node *self)
{
    if (view->line_count > 0)
        qsort(view->lines, view->line_count, sizeof *view->lines, view_compare_lines);
    view->self = view->line_count;
    for (size_t i = 0; i < view->line_count; i++) {
        if (i > 0 && view_compare_lines(&view->lines[i - 1], &view->lines[i]) == 0)
            return false;
        if (view->lines[i].node == self)
            view->self = i;
    }
    return true;
}

bool model_view_parse(struct bytes text, struct model_view *view, struct error *error)
{
    struct view_reader reader = { .view = view };
    struct topology topology;
    *view = (struct model_view){};
    bool ok = view_read_lines(&reader, text) && view_sort_lines(view, reader.self);
    buffer_free(&reader.text);
    if (ok && view->self < view->line_count)
        return true;
    model_view_free(view);
    /* This finds the same fault, and says what it is. */
    if (!topology_parse(text, &topology, error))
        return false;
    topology_free(&topology);
    return error_set(error, "CLUSTER NODES has no line about the node itself");
}

void model_view_free(struct model_view *view)
{
    for (size_t i = 0; i < view->line_count; i++)
        view_release_known(view->lines[i].node);
    free(view->lines);
    free(view->moves);
    *view = (struct model_view){};
}

void model_view_even_times(struct bytes text, int64_t wall, struct buffer *out)
{
    enum { STEP_MS = 10000 };
    struct bytes line;
    while (view_next_line(&text, &line)) {
        const char *fields[FIELDS], *end = line.data + line.len;
        int64_t pong;
        if (view_find_fields(line, fields) && view_read_pong(fields, &pong) &&
            wall - pong < STEP_MS) {
            buffer_append(out, line.data, (size_t)(fields[PING_SENT] - line.data));
            buffer_printf(out, "0 %lld ", (long long)(wall / STEP_MS + 1) * STEP_MS);
            line = (struct bytes){ fields[CONFIG_EPOCH], (size_t)(end - fields[CONFIG_EPOCH]) };
        }
        buffer_append(out, line.data, line.len);
        buffer_append_char(out, '\n');
    }
}

/* --- Asking --- */

const struct model_view_line *model_view_find(
    const struct model_view *view, const struct node_id *id, size_t guess)
{
    size_t low = 0, high = view->line_count;
    if (guess < high && node_id_equal(&view->lines[guess].node->id, id))
        return &view->lines[guess];
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = strcmp(view->lines[middle].node->id.text, id->text);
        if (order == 0)
            return &view->lines[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

bool model_view_equal(const struct model_view *a, const struct model_view *b)
{
    if (a->line_count != b->line_count || a->self != b->self || a->move_count != b->move_count)
        return false;
    for (size_t i = 0; i < a->line_count; i++)
        if (a->lines[i].node != b->lines[i].node)
            return false;
    return a->move_count == 0 || memcmp(a->moves, b->moves, a->move_count * sizeof *a->moves) == 0;
}

void model_view_track_links(struct model_view *view, const struct model_view *previous)
{
    for (size_t i = 0; i < view->line_count && previous->line_count > 0; i++) {
        struct model_view_line *line = &view->lines[i];
        const struct model_view_line *old = model_view_find(previous, &line->node->id, i);
        line->was_disconnected = old != NULL && old->pong_received == line->pong_received &&
                                 (old->was_disconnected || !old->node->connected);
    }
}

bool model_view_has_move(const struct model_view *view, unsigned slot)
{
    for (size_t i = 0; i < view->move_count; i++)
        if (view->moves[i].slot == slot)
            return true;
    return false;
}

struct slot_set model_view_slots(const struct model_view *view, const struct node_id *id)
{
    struct slot_set slots = {};
    const struct model_view_line *line = model_view_find(view, id, 0);
    for (size_t i = 0; line != NULL && i < line->node->range_count; i++)
        slot_set_add_range(&slots, line->node->ranges[i].first, line->node->ranges[i].last);
    return slots;
}
