/* What one node reports about all others: its CLUSTER NODES. In a cluster of n nodes there are n
 * views of n lines. Nodes mostly agree, so what they say about a node is kept once for all views
 * that say the same. */
#ifndef CONSOLE_MODEL_VIEW_H
#define CONSOLE_MODEL_VIEW_H

#include "common/slot.h"
#include "common/topology.h"

/* A range of slots; both are included. */
struct model_view_range {
    uint16_t first, last;
};

/* What a line says about its node, apart from times. It never changes, and equal lines share it:
 * two lines say the same if, and nearly always only if, their pointers are equal. */
struct model_view_node {
    struct node_id id;
    struct node_id primary; /* empty: none */
    struct address address;
    unsigned flags; /* of enum node_flag, without NODE_MYSELF: see model_view.self */
    uint64_t config_epoch;
    bool connected;
    const struct model_view_range *ranges; /* of slots that it owns */
    size_t range_count;
};

struct model_view_line {
    const struct model_view_node *node;
    int64_t pong_received; /* milliseconds since 1970; 0: never (or the node itself) */
    bool was_disconnected; /* in an earlier view, and there has been no pong since */
};

struct model_view {
    struct model_view_line *lines; /* owned; by ID */
    size_t line_count;
    struct topology_move *moves; /* owned; slots that the node itself migrates or imports */
    size_t move_count;
    size_t self;                     /* index of the line about the node itself */
    char hostname[ADDRESS_HOST_MAX]; /* its own; empty: none */
};

/* Reads an answer to CLUSTER NODES. On failure nothing is allocated. */
bool model_view_parse(struct bytes text, struct model_view *view, struct error *error);
void model_view_free(struct model_view *view); /* and zeroes it */
/* Sets was_disconnected in each line, from the same node's previous view, which may be zeroed. */
void model_view_track_links(struct model_view *view, const struct model_view *previous);
/* The slots that the view shows for that ID; none if the node doesn't know it. */
struct slot_set model_view_slots(const struct model_view *view, const struct node_id *id);
/* The line with that ID; NULL: the node doesn't know it. `guess`: the index where it probably is;
 * any number is fine. */
const struct model_view_line *model_view_find(
    const struct model_view *view, const struct node_id *id, size_t guess);
/* What the node says about itself. */
static inline const struct model_view_node *model_view_own(const struct model_view *view)
{
    return view->lines[view->self].node;
}
/* Whether the node itself migrates or imports the slot. */
bool model_view_has_move(const struct model_view *view, unsigned slot);
/* Copies an answer to CLUSTER NODES and sets all pongs from the last few seconds to the same time,
 * which is `wall` or a little later. */
void model_view_even_times(struct bytes text, int64_t wall, struct buffer *out);
/* Whether both say the same, apart from times. */
bool model_view_equal(const struct model_view *a, const struct model_view *b);

#endif
