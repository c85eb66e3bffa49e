/* Nodes and shards as text, so that they look the same in all views. */
#ifndef CONSOLE_TUI_NODE_TEXT_H
#define CONSOLE_TUI_NODE_TEXT_H

#include "console/model/model.h"
#include "console/tui/draw.h"

enum { NODE_TEXT_NAME_MAX = 64, NODE_TEXT_KEY_MAX = 64 };

/* Draws the shard's letter on the shard's colour, or a blank for -1. Returns the next free
 * column. */
int node_text_draw_letter(const struct model *model, struct area area, int row, int col, int shard);
struct style node_text_health_style(enum model_health health);
/* "up"; or "silent 12s", "failed 3m" and so on, with how long the node has been in that state.
 * Returns out. */
const char *node_text_health(const struct model_node *node, char *out, size_t size);
/* Whether the node's figures are so old that they are shown in grey. */
bool node_text_is_stale(const struct model_node *node);
/* A name by which the node can be found again after a merge: its ID, or its address if the ID isn't
 * known yet. */
const char *node_text_key(const struct model_node *node, char out[NODE_TEXT_KEY_MAX]);
int node_text_by_key(const struct model *model, const char *key); /* MODEL_NOBODY: it has left */
/* The IP address that all nodes share, or else the first node's address with its port. */
const char *node_text_cluster_name(const struct model *model, char *out, size_t size);

#endif
