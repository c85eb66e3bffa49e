/* Changes a directive at several nodes: at all of them or at none. The old values are kept on this
 * machine first, so a change can be taken back, also after an interruption. A change after
 * which a new connection can't poll a node is rolled back, because it couldn't be undone later. A
 * change of requirepass fails unless its old value is the only password of the default user. */
#ifndef CONSOLE_OPERATION_CONFIG_CHANGE_H
#define CONSOLE_OPERATION_CONFIG_CHANGE_H

#include "common/address.h"
#include "common/error.h"
#include "common/node_id.h"
#include <jansson.h>

struct client;
struct client_node;
struct config_change;
struct model;

struct config_node {
    struct node_id id;
    struct address address; /* with the bus port, if that is known */
    char name[64];          /* short, as the model's */
    /* An open connection, which works even if the node accepts no new one. It must outlive the
     * change. NULL: the change connects itself. */
    struct client_node *connection;
};

/* What is to be done. Everything is copied. At least one of the nodes has a value in `to`. */
struct config_request {
    const char *directive;
    const json_t *from,
        *to; /* {"ID of a node": "value"}; a node without one in `to` stays as it is */
    const struct config_node *nodes; /* those that are changed, and perhaps others */
    size_t count;
    /* For maxclients: a node that takes no more clients can be reached only over the model's
     * connection. It must outlive the change. NULL: there is none. */
    const struct model *model;
    bool rewrite; /* then CONFIG REWRITE, so that the value outlives a restart */
    bool undo;    /* `to` is from config_change_last, which is forgotten when it is done */
};

/* Refuses one value for several nodes that have different ones on purpose, and one that gives a
 * node the address of another: neither could be reached any more. */
bool config_change_check(const struct config_request *request, struct error *error);
/* Starts; NULL: the change is refused, or the old values can't be kept. Nothing is changed then.
 * `done` is called once, from the loop; error: why the nodes have their old values, or one of them
 * doesn't, or why the record for undo is out of date; NULL: all is done. It may free the change. */
struct config_change *config_change_start(struct client *client,
    const struct config_request *request, void (*done)(void *context, const char *error),
    void *context, struct error *error);
/* When it is done: whether it has failed, and all nodes have their old values. */
bool config_change_is_undone(const struct config_change *change);
/* Stops where it is. NULL is fine. */
void config_change_free(struct config_change *change);

/* The newest change of any of these nodes that hasn't been taken back: {"at": milliseconds since
 * 1970, "name": ..., "values": {"ID of a node": "value"}, "addresses": {"ID": "ip:port" before the
 * change}, "rewritten": true if a configuration file has the new value, "unfinished": the new
 * value if the change failed halfway or was interrupted}, which the caller owns. NULL:
 * there is none, it can't be read, or it was a change of a password; the error says which. */
json_t *config_change_last(const struct config_node *nodes, size_t count, struct error *error);
/* The same for one directive. */
json_t *config_change_last_of(
    const struct config_node *nodes, size_t count, const char *directive, struct error *error);
/* Forgets the unfinished change with these old values, which someone has restored by other means.
 * It is kept if a configuration file may have the new value, or if the records can't be written. */
void config_change_forget_unfinished(const char *directive, const json_t *values);

/* What a user should know before changing the directive, in lower case; NULL: nothing. */
const char *config_change_note(const char *directive);
/* Whether nodes have different values on purpose: their addresses, ports and files. */
bool config_change_is_own(const char *directive);

#endif
