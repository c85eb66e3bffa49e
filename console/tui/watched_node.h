/* Adds a node that the user wants to see even if the cluster doesn't know it (:watch). */
#ifndef CONSOLE_TUI_WATCHED_NODE_H
#define CONSOLE_TUI_WATCHED_NODE_H

#include "common/address.h"

struct tui;
struct watched_node;

struct watched_node *watched_node_new(struct tui *tui);
void watched_node_free(struct watched_node *watched);
/* Identifies the node, and then adds it to the model. Nodes of another cluster are refused: the two
 * clusters would look like one whose nodes disagree, and a repair would damage them. */
void watched_node_add(struct watched_node *watched, const struct address *address);

#endif
