/* Paths, parsed: JSONPath, which begins with `$`, and the legacy syntax, which has the same steps
 * without the `$`. A path belongs to one thread. */
#ifndef SERVER_JSON_PATH_H
#define SERVER_JSON_PATH_H

#include "common/error.h"
#include "server/type/json.h"

enum {
    JSON_PATH_LEN_MAX = 64 * 1024, /* bytes */
    JSON_PATH_NESTING_MAX = 16,    /* filters, parentheses and negations within each other */
};

enum json_path_kind {
    /* Selectors. A step is one of them, or several that are linked by `sibling`. */
    JSON_PATH_NAME,
    JSON_PATH_INDEX, /* start */
    JSON_PATH_SLICE, /* start, stop, stride */
    JSON_PATH_WILDCARD,
    JSON_PATH_FILTER, /* child: its condition */
    /* Conditions. Their operands are `child` and its siblings. */
    JSON_PATH_OR,
    JSON_PATH_AND,
    JSON_PATH_NOT,
    JSON_PATH_EQUAL,
    JSON_PATH_LESS_OR_EQUAL,
    JSON_PATH_LESS,
    JSON_PATH_GREATER_OR_EQUAL,
    JSON_PATH_GREATER,
    JSON_PATH_MATCHES,
    /* Operands. As a condition, a path is true if it finds something. */
    JSON_PATH_CURRENT, /* `@`; child: the first step */
    JSON_PATH_ROOT,    /* `$`; child: the first step */
    JSON_PATH_LITERAL,
};

/* Nodes refer to each other by their index. 0 means none: that node is the path's own root. */
struct json_path_node {
    enum json_path_kind kind;
    bool descends; /* a step after `..` */
    uint32_t next; /* of a step: the step after it */
    uint32_t child, sibling;
    struct json literal; /* owned; also a name that had to be escaped or had quotes */
    union {
        struct bytes name; /* in the path's text, if `literal` is JSON_NONE */
        struct {
            int64_t start, stop, stride;
        };
    };
};

/* Must not be copied or moved. */
struct json_path {
    struct bytes text; /* the caller's */
    bool is_legacy;
    struct json_path_node *nodes; /* `few`, or owned */
    uint32_t count, capacity;
    uint32_t last; /* the last step; 0: the path is the root */
    struct json_path_node few[8];
};

/* Whether a path with this text has the legacy syntax. */
bool json_path_is_legacy(struct bytes text);
/* The text must stay valid until json_path_free. False: the path is invalid, and needs no
 * freeing. */
bool json_path_parse(struct json_path *path, struct bytes text, struct error *error);
void json_path_free(struct json_path *path);

/* The name of a JSON_PATH_NAME in its stored form (type/json.h). */
static inline struct bytes json_path_name(const struct json_path_node *node)
{
    return json_is(node->literal, JSON_NONE) ? node->name : json_text(&node->literal);
}

#endif
