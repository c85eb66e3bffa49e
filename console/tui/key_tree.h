/* One level of the key tree, as list items: groups of keys with the same prefix up to the next
 * colon, and single keys. */
#ifndef CONSOLE_TUI_KEY_TREE_H
#define CONSOLE_TUI_KEY_TREE_H

#include "console/client/connections.h"
#include "console/model/key_names.h"
#include "console/tui/list.h"

struct key_tree_question;
struct tui;

enum { KEY_TREE_ROWS_MAX = 10000, KEY_TREE_SAMPLE = 20 };

struct key_tree_row {
    bool group;
    size_t first, count; /* its names */
    /* Requested when the row is shown: */
    bool asked;
    char type[12];    /* of a key; empty: not known yet */
    int64_t ttl;      /* of a key, milliseconds; -1: it doesn't expire, -2: not known */
    int64_t memory;   /* bytes, of a group estimated from samples; -1: not known */
    unsigned sampled; /* keys of a group measured so far; sampled_memory is their total */
    int64_t sampled_memory;
    unsigned waiting; /* answers outstanding */
};

struct key_tree {
    const struct key_names *names;
    struct buffer prefix;      /* what all keys of the level begin with */
    struct key_tree_row *rows; /* owned */
    int count, capacity;
    int answered;      /* rows about which the owners have answered, even with an error */
    int measured;      /* of these, rows whose memory is known */
    char trouble[200]; /* the last error received for a row; empty: none */
    int unasked;       /* all rows before this one were asked about */
    size_t hidden;     /* keys after the last row */
    unsigned number;   /* of the reading: answers about the rows of an earlier one are dropped */
    struct connections connections;
    struct key_tree_question *questions; /* owned; requests in flight */
    unsigned waiting;                    /* how many there are */
};

/* key_tree_keys_kind: for a tree that has only single keys. */
extern const struct list_kind key_tree_kind, key_tree_keys_kind;

/* key_tree_clear removes all rows, and key_tree_add adds one. */
void key_tree_clear(struct key_tree *tree, const struct key_names *names);
void key_tree_add(struct key_tree *tree, const struct key_tree_row *row);
/* Rebuilds the rows. */
void key_tree_read(struct key_tree *tree, const struct key_names *names);
/* How many keys the level has, including those in its groups. */
size_t key_tree_count_keys(const struct key_tree *tree);
/* The name of a key, or the prefix of a group. Valid until the names are sorted again. */
struct bytes key_tree_name(const struct key_tree *tree, int row);
/* Asks the owners for type, expiry and memory of these rows, if that hasn't been done. */
void key_tree_ask(struct key_tree *tree, struct tui *tui, const struct list_row *rows, int count);
/* Whether sorting by this column needs that data for all rows. key_tree_ask_all requests it, but
 * only for a few rows at a time, so it is called on every redraw. */
bool key_tree_sorts_by_facts(int column);
void key_tree_ask_all(struct key_tree *tree, struct tui *tui);
/* All zeroes is an empty tree. */
void key_tree_free(struct key_tree *tree);

#endif
