/* The table of all nodes, for a list: replicas under their primary, with bars that share one
 * scale. */
#ifndef CONSOLE_TUI_NODE_TABLE_H
#define CONSOLE_TUI_NODE_TABLE_H

#include "console/tui/list.h"

struct model;
struct model_node;

/* Figures that change with each poll. */
struct node_table_figures {
    double ops; /* per second */
    int64_t lag;
};

/* The items of the list. All zeroes at first; the caller frees `nodes`, `seen` and `figures`. */
struct node_table {
    const struct model *model;
    int *nodes; /* owned; indexes in the model, in the order of their shards */
    int count;
    int *seen; /* owned; by index in the model: how many other nodes report it as healthy */
    size_t seen_count;
    int viewers;                        /* nodes that answer, and so count in `seen` */
    uint64_t seen_change;               /* model->change when they were last counted */
    int64_t seen_at;                    /* client_now() of that */
    struct node_table_figures *figures; /* owned; by index in the model */
    size_t figures_count;
    int64_t figures_wall; /* model->merged_wall when they were taken */
    double most_ops;      /* the highest value in the graphs */
    int64_t most_memory;
    bool limited; /* all nodes have a limit for their memory */
    double usual_ops[2], usual_memory[2],
        usual_clients[2]; /* medians, of primaries and of replicas */
};

extern const struct list_kind node_table_kind;

/* Reads the model again. To be called before list_update. */
void node_table_update(struct node_table *table, const struct model *model);
/* The id of a node in the list. */
uint64_t node_table_id(const struct model_node *node);

#endif
