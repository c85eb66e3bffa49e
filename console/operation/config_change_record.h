/* The state of a change of a directive, and its record on this machine. Only config_change*.c use
 * this. */
#ifndef CONSOLE_OPERATION_CONFIG_CHANGE_RECORD_H
#define CONSOLE_OPERATION_CONFIG_CHANGE_RECORD_H

#include "console/operation/config_change.h"

enum config_phase { CHECKING, TESTING_DISKS, CHANGING, REVERTING, REWRITING };

struct config_change {
    char *directive;
    json_t *from, *to; /* owned */
    json_t *undone;    /* owned; the values that taking it back sets, as they are kept */
    struct config_node *nodes;
    size_t count;
    bool rewrite, undo;
    enum config_phase phase;
    size_t next; /* the node that is asked, or will be */
    struct client *client;
    int64_t started;     /* client_now() */
    struct event *timer; /* owned; repeats the request to the next node */
    /* One for each node, which stays open: a new one might need the new port or password. NULL:
     * none yet. */
    struct client_node **connections;
    const struct model *model;   /* see struct config_request */
    struct client_request *sent; /* the current request */
    struct client_request *read; /* the CONFIG GET that precedes it; NULL: none */
    struct client_node *trial;   /* owned; a new connection to the node that was just changed */
    bool continues;              /* an unfinished change, whose record it has taken over */
    char error[400];             /* empty: none so far */
    char unwritten[150];         /* the first of the nodes on which CONFIG REWRITE has failed */
    unsigned unwritten_count;
    bool half; /* a node may have kept the new value */
    void (*done)(void *context, const char *error);
    void *context;
};

/* Whether the node's value in `from` is the one in `to` already. Of the ways in which a node may
 * spell it differently, only sizes are recognized. */
bool config_change_is_new_value(const struct config_change *change, const char *id);
/* Records the old values before the first node is changed; sets `undone` and `continues`. */
bool config_change_keep(struct config_change *change, struct error *error);
/* Forgets a change that was taken back, or has failed. It is kept for the nodes that were left
 * out. */
bool config_change_forget(const struct config_change *change, struct error *error);
/* Records that the change is complete. If that can't be written, it can still be undone. */
void config_change_mark_finished(const struct config_change *change);
/* Replaces the old value of one node. If that can't be written, the record keeps the value that
 * the user has seen. */
void config_change_correct_old_value(struct config_change *change, const char *id, json_t *value);
/* CONFIG REWRITE has written all directives of the node, so undoing any of its changes must rewrite
 * the file, too. Otherwise, the change would be back after a restart. */
bool config_change_mark_rewritten(const struct config_node *node, struct error *error);

#endif
