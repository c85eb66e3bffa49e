/* The grammar of paths:
 *
 *   steps      = { ("." | "..") (name | "*") | ["." | ".."] "[" selector { "," selector } "]" }
 *   selector   = string | "*" | integer | [integer] ":" [integer] [":" [integer]] | "?" or
 *   or         = and { "||" and }
 *   and        = condition { "&&" condition }
 *   condition  = "!" condition | "(" or ")" | operand [operator operand]
 *   operand    = "@" steps | "$" steps | string | number | "true" | "false" | "null"
 *
 * The functions that read a part return its node, or 0 after an error. Adding a node may move all
 * of them, so they keep indexes and no pointers. */
#include "server/json/path.h"

#include "common/memory.h"
#include "server/json/text.h"
#include <stdlib.h>

struct json_path_parser {
    struct json_path *path;
    struct bytes text;
    size_t at;
    unsigned nesting;
    struct error *error;
};

static uint32_t json_path_fail(struct json_path_parser *parser, const char *expected)
{
    error_set(parser->error, "expected %s at offset %zu", expected, parser->at);
    return 0;
}

/* The next byte; 0 at the end. */
static char json_path_peek(const struct json_path_parser *parser)
{
    return parser->at < parser->text.len ? parser->text.data[parser->at] : '\0';
}

static bool json_path_take(struct json_path_parser *parser, char c)
{
    bool found = json_path_peek(parser) == c;
    parser->at += found;
    return found;
}

static void json_path_skip_space(struct json_path_parser *parser)
{
    while (json_path_take(parser, ' ') || json_path_take(parser, '\t') ||
           json_path_take(parser, '\n') || json_path_take(parser, '\r'))
        ;
}

/* Skips space, and the token if it follows. */
static bool json_path_take_token(struct json_path_parser *parser, const char *token)
{
    json_path_skip_space(parser);
    struct bytes rest = { parser->text.data + parser->at, parser->text.len - parser->at };
    bool found = bytes_start_with(rest, bytes_of(token));
    parser->at += found ? strlen(token) : 0;
    return found;
}

static struct json_path_node *json_path_node(struct json_path_parser *parser, uint32_t index)
{
    return &parser->path->nodes[index];
}

static uint32_t json_path_add(
    struct json_path_parser *parser, enum json_path_kind kind, uint32_t child)
{
    struct json_path *path = parser->path;
    if (path->count == path->capacity) {
        bool is_first = path->nodes == path->few;
        path->capacity *= 2;
        path->nodes =
            memory_resize(is_first ? NULL : path->nodes, path->capacity * sizeof(*path->nodes));
        if (is_first)
            memcpy(path->nodes, path->few, sizeof(path->few));
    }
    path->nodes[path->count] = (struct json_path_node){ .kind = kind, .child = child };
    return path->count++;
}

static uint32_t json_path_read_literal(struct json_path_parser *parser, enum json_path_kind kind)
{
    struct json literal = json_parse_literal(parser->text, &parser->at, parser->error);
    if (json_is(literal, JSON_NONE))
        return 0;
    uint32_t node = json_path_add(parser, kind, 0);
    json_path_node(parser, node)->literal = literal;
    return node;
}

/* ---- Filters ---- */

static bool json_path_read_steps(struct json_path_parser *parser, uint32_t owner);
static uint32_t json_path_read_list(struct json_path_parser *parser, enum json_path_kind kind);

static uint32_t json_path_read_operand(struct json_path_parser *parser)
{
    bool is_current = json_path_take_token(parser, "@");
    if (!is_current && !json_path_take(parser, '$'))
        return json_path_read_literal(parser, JSON_PATH_LITERAL);
    uint32_t node = json_path_add(parser, is_current ? JSON_PATH_CURRENT : JSON_PATH_ROOT, 0);
    return json_path_read_steps(parser, node) ? node : 0;
}

static uint32_t json_path_read_comparison(struct json_path_parser *parser)
{
    static const struct {
        const char *token;
        enum json_path_kind kind;
    } operators[] = { { "==", JSON_PATH_EQUAL }, { "!=", JSON_PATH_EQUAL },
        { "<=", JSON_PATH_LESS_OR_EQUAL }, { "<", JSON_PATH_LESS },
        { ">=", JSON_PATH_GREATER_OR_EQUAL }, { ">", JSON_PATH_GREATER },
        { "=~", JSON_PATH_MATCHES } };
    uint32_t left = json_path_read_operand(parser);
    for (size_t i = 0; left && i < sizeof(operators) / sizeof(*operators); i++) {
        if (!json_path_take_token(parser, operators[i].token))
            continue;
        uint32_t right = json_path_read_operand(parser);
        if (!right)
            return 0;
        json_path_node(parser, left)->sibling = right;
        uint32_t node = json_path_add(parser, operators[i].kind, left);
        return operators[i].token[0] == '!' ? json_path_add(parser, JSON_PATH_NOT, node) : node;
    }
    if (left && json_path_node(parser, left)->kind == JSON_PATH_LITERAL)
        return json_path_fail(parser, "a comparison operator");
    return left;
}

static uint32_t json_path_read_condition(struct json_path_parser *parser)
{
    uint32_t node;
    if (++parser->nesting > JSON_PATH_NESTING_MAX)
        return json_path_fail(parser, "at most 16 levels of filters and parentheses");
    if (json_path_take_token(parser, "!")) {
        node = json_path_read_condition(parser);
        node = node ? json_path_add(parser, JSON_PATH_NOT, node) : 0;
    } else if (json_path_take(parser, '(')) {
        node = json_path_read_list(parser, JSON_PATH_OR);
        if (node && !json_path_take_token(parser, ")"))
            node = json_path_fail(parser, "')'");
    } else {
        node = json_path_read_comparison(parser);
    }
    parser->nesting--;
    return node;
}

/* kind: JSON_PATH_OR or JSON_PATH_AND. A list of one operand is that operand. */
static uint32_t json_path_read_list(struct json_path_parser *parser, enum json_path_kind kind)
{
    uint32_t first = 0, last = 0;
    do {
        uint32_t node = kind == JSON_PATH_OR ? json_path_read_list(parser, JSON_PATH_AND)
                                             : json_path_read_condition(parser);
        if (!node)
            return 0;
        *(last ? &json_path_node(parser, last)->sibling : &first) = node;
        last = node;
    } while (json_path_take_token(parser, kind == JSON_PATH_OR ? "||" : "&&"));
    return first == last ? first : json_path_add(parser, kind, first);
}

/* ---- Steps ---- */

/* False: there is no integer, and *value is unchanged. Integers beyond any array are clamped. */
static bool json_path_read_integer(struct json_path_parser *parser, int64_t *value)
{
    json_path_skip_space(parser);
    size_t start = parser->at;
    bool negative = json_path_take(parser, '-'), found = false;
    int64_t amount = 0;
    if (!negative)
        json_path_take(parser, '+');
    for (char c; (c = json_path_peek(parser)) >= '0' && c <= '9'; parser->at++) {
        amount = amount > UINT32_MAX ? amount : amount * 10 + (c - '0');
        found = true;
    }
    if (found)
        *value = negative ? -amount : amount;
    else
        parser->at = start;
    return found;
}

static uint32_t json_path_read_selector(struct json_path_parser *parser)
{
    if (json_path_take_token(parser, "*"))
        return json_path_add(parser, JSON_PATH_WILDCARD, 0);
    if (json_path_peek(parser) == '"' || json_path_peek(parser) == '\'')
        return json_path_read_literal(parser, JSON_PATH_NAME);
    if (json_path_take(parser, '?')) {
        uint32_t condition = json_path_read_list(parser, JSON_PATH_OR);
        return condition ? json_path_add(parser, JSON_PATH_FILTER, condition) : 0;
    }
    uint32_t index = json_path_add(parser, JSON_PATH_SLICE, 0);
    struct json_path_node *node = json_path_node(parser, index);
    node->start = 0;
    node->stop = UINT32_MAX;
    node->stride = 1;
    bool has_start = json_path_read_integer(parser, &node->start);
    if (!json_path_take_token(parser, ":")) {
        node->kind = JSON_PATH_INDEX;
        return has_start ? index
                         : json_path_fail(parser, "an index, a slice, a quoted name, '*' or '?'");
    }
    bool has_stop = json_path_read_integer(parser, &node->stop);
    if (json_path_take_token(parser, ":"))
        json_path_read_integer(parser, &node->stride);
    if (node->stride < 0) {
        node->start = has_start ? node->start : UINT32_MAX;
        node->stop = has_stop ? node->stop : -(int64_t)UINT32_MAX;
    }
    return node->stride ? index : json_path_fail(parser, "a step other than 0");
}

static uint32_t json_path_read_brackets(struct json_path_parser *parser)
{
    uint32_t first = 0, last = 0;
    do {
        uint32_t node = json_path_read_selector(parser);
        if (!node)
            return 0;
        *(last ? &json_path_node(parser, last)->sibling : &first) = node;
        last = node;
    } while (json_path_take_token(parser, ","));
    return json_path_take(parser, ']') ? first : json_path_fail(parser, "',' or ']'");
}

/* A name without quotes. In a filter it also ends at a space or an operator. */
static uint32_t json_path_read_name(struct json_path_parser *parser)
{
    struct bytes name = { parser->text.data + parser->at, 0 };
    bool needs_escapes = false;
    for (; parser->at < parser->text.len; parser->at++, name.len++) {
        char c = name.data[name.len];
        if (c == '.' || c == '[' || c == ']' || (parser->nesting && strchr(" \t\n\r()=!<>&|,", c)))
            break;
        needs_escapes |= (uint8_t)c < ' ' || c == '"' || c == '\\';
    }
    if (name.len == 0)
        return json_path_fail(parser, "a name");
    uint32_t node = json_path_add(parser, JSON_PATH_NAME, 0);
    json_path_node(parser, node)->name = name;
    if (needs_escapes)
        json_path_node(parser, node)->literal = json_escape(name);
    return node;
}

/* Reads steps as long as there are any, and makes them the child of `owner`. */
static bool json_path_read_steps(struct json_path_parser *parser, uint32_t owner)
{
    for (uint32_t last = 0;;) {
        bool is_start = parser->at == 0; /* a legacy path may begin without a dot */
        bool dot = json_path_take(parser, '.'), descends = dot && json_path_take(parser, '.');
        uint32_t step;
        if (json_path_take(parser, '['))
            step = json_path_read_brackets(parser);
        else if (!dot && !is_start)
            return true;
        else if (json_path_take(parser, '*'))
            step = json_path_add(parser, JSON_PATH_WILDCARD, 0);
        else
            step = json_path_read_name(parser);
        if (!step)
            return false;
        json_path_node(parser, step)->descends = descends;
        *(last ? &json_path_node(parser, last)->next : &json_path_node(parser, owner)->child) =
            step;
        last = step;
        if (owner == 0)
            parser->path->last = step;
    }
}

bool json_path_is_legacy(struct bytes text)
{
    return text.len == 0 || text.data[0] != '$' ||
           (text.len > 1 && text.data[1] != '.' && text.data[1] != '[');
}

bool json_path_parse(struct json_path *path, struct bytes text, struct error *error)
{
    if (text.len == 0 || text.len > JSON_PATH_LEN_MAX)
        return error_set(error, "expected between 1 and %d bytes", JSON_PATH_LEN_MAX);
    path->text = text;
    path->is_legacy = json_path_is_legacy(text);
    path->nodes = path->few;
    path->capacity = sizeof(path->few) / sizeof(*path->few);
    path->count = path->last = 0;
    struct json_path_parser parser = { path, text, !path->is_legacy, 0, error };
    json_path_add(&parser, JSON_PATH_ROOT, 0);
    if (bytes_equal(text, BYTES(".")) ||
        (json_path_read_steps(&parser, 0) &&
            (parser.at == text.len || json_path_fail(&parser, "'.' or '['"))))
        return true;
    json_path_free(path);
    return false;
}

void json_path_free(struct json_path *path)
{
    for (uint32_t i = 0; i < path->count; i++)
        if (!json_is(path->nodes[i].literal, JSON_NONE))
            json_release(path->nodes[i].literal);
    if (path->nodes != path->few)
        free(path->nodes);
}
