/* Sends the same commands to all nodes periodically while a view needs the replies, and keeps the
 * latest ones. It uses separate connections, so that a long reply doesn't delay the model's
 * polling. */
#ifndef CONSOLE_TUI_NODE_QUERY_H
#define CONSOLE_TUI_NODE_QUERY_H

#include "console/tui/node_text.h"
#include <hiredis/hiredis.h>

struct client_node;
struct node_answer;
struct node_query;
struct tui;

enum { NODE_QUERY_COMMANDS = 3, NODE_QUERY_WORDS = 4 };

/* A command in flight to a node. */
struct node_question {
    struct node_answer *answer;
    redisReply *reply;   /* owned; the last that wasn't an error; NULL: none yet */
    int64_t answered_at; /* client_now() of that */
    bool waits;          /* for an answer */
};

/* What one node has answered. */
struct node_answer {
    struct node_query *query;
    struct node_id id;
    char name[NODE_TEXT_NAME_MAX];
    struct node_question questions[NODE_QUERY_COMMANDS]; /* one for each command */
    int64_t asked_at;                                    /* client_now(); 0: not yet */
    char error[160]; /* why the last query failed or was refused; empty: it answered all commands */
    struct client_node *connection; /* owned */
};

/* commands: NUL-terminated words, with NULL after the last; they must stay valid. A command without
 * words ends the list if there are fewer than NODE_QUERY_COMMANDS. */
struct node_query *node_query_new(struct tui *tui,
    const char *const commands[NODE_QUERY_COMMANDS][NODE_QUERY_WORDS], int64_t interval_ms);
void node_query_free(struct node_query *query);
/* Queries the nodes whose interval has passed. Called whenever the view is drawn. */
void node_query_run(struct node_query *query);
/* A number that changes when there are new replies or nodes have left. Pointers into the earlier
 * replies are invalid then. That can happen in any turn of the event loop. */
uint64_t node_query_changes(const struct node_query *query);
/* Asks all nodes now. */
void node_query_repeat(struct node_query *query);
/* All nodes that have been asked. Valid until the next node_query_run. */
size_t node_query_count(const struct node_query *query);
const struct node_answer *node_query_at(const struct node_query *query, size_t index);
/* The connection to that node, for other commands about what it answered; NULL: it has left. */
struct client_node *node_query_connection(
    const struct node_query *query, const struct node_id *node);
/* Whether any node has answered yet. */
bool node_query_has_answers(const struct node_query *query);
/* Draws a line about the nodes that have not answered. Returns how many rows that took: 0 or 1. */
int node_query_draw_errors(const struct node_query *query, struct area area, int row);

#endif
