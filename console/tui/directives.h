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
    int nodes;          /* how many have the directive */
    int others;         /* how many have a different value than the first */
    bool second;        /* it is an alias of another directive */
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
/* The value as it is displayed: passwords are hidden, and an empty value is "". */
struct bytes directives_shown(const struct directive *directive, struct bytes value);

#endif
