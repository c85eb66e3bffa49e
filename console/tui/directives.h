/* The directives of all nodes, as items of a list: those that differ between nodes come first. The
 * items refer to the nodes' answers to CONFIG GET *, so they are valid until the next
 * node_query_run. */
#ifndef CONSOLE_TUI_DIRECTIVES_H
#define CONSOLE_TUI_DIRECTIVES_H

#include "common/bytes.h"
#include "console/tui/list.h"
#include "console/tui/node_query.h"

struct directive {
    const char *name;
    struct bytes value; /* of the first node that has it */
    int nodes;          /* that have the directive */
    int others;         /* that have it with another value than the first */
    bool second;        /* there is a usual name for the same directive */
    bool own, secret;   /* see config_change_is_own and secret_words_is_directive */
};

struct directives {
    struct directive *items; /* owned; by name, but see above */
    int count, capacity;
};

extern const char *const directives_query[NODE_QUERY_COMMANDS][NODE_QUERY_WORDS];
extern const struct list_kind directives_kind;

void directives_read(struct directives *directives, const struct node_query *answers);
/* The value at one node; false: it has no such directive, or hasn't answered. */
bool directives_value(const struct node_answer *node, const char *name, struct bytes *value);
/* How a value is shown: passwords aren't, and an empty one is "". */
struct bytes directives_shown(const struct directive *directive, struct bytes value);

#endif
