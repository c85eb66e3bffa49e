/* A log of what has happened in the cluster: failovers, moved slots, lost nodes, findings that
 * begin and end, and results of operations. It keeps the last MODEL_EVENTS_MAX events. */
#ifndef CONSOLE_MODEL_EVENT_H
#define CONSOLE_MODEL_EVENT_H

#include "common/node_id.h"
#include <stddef.h>
#include <stdint.h>

enum { MODEL_EVENTS_MAX = 1000, MODEL_EVENT_TEXT = 440, MODEL_LOSSES_MAX = 16 };

enum model_event_kind {
    MODEL_EVENT_NODE_NEW,
    MODEL_EVENT_NODE_GONE, /* forgotten by the cluster */
    MODEL_EVENT_NODE_LOST,
    MODEL_EVENT_NODE_BACK,
    MODEL_EVENT_NODE_SUSPECTED,
    MODEL_EVENT_FAILOVER,
    MODEL_EVENT_ROLE, /* a node has become a replica, or the replica of another primary */
    MODEL_EVENT_SLOTS,
    MODEL_EVENT_STATE,     /* the cluster is healthy again */
    MODEL_EVENT_FINDING,   /* a finding has begun or ended; see findings.h */
    MODEL_EVENT_OPERATION, /* an operation of this console has started or ended */
    MODEL_EVENT_KEYS_LOST, /* MODEL_NEUTRAL: possibly; MODEL_GOOD: earlier ones are dismissed */
};

enum model_severity { MODEL_GOOD, MODEL_NEUTRAL, MODEL_BAD };

struct model_event {
    uint64_t number; /* 1, 2, 3 ... in the order in which they were logged */
    int64_t wall;    /* milliseconds since 1970 */
    enum model_event_kind kind;
    enum model_severity severity;
    const char *finding; /* the name of its row in the table of findings; NULL: not a finding */
    struct node_id node; /* of a loss: the primary that lacks the keys, or the source of the move */
    int64_t seen_wall;   /* of a loss: when the keys were last seen; 0: unknown */
    char run_id[NODE_ID_LEN + 1]; /* with seen_wall: the primary's process that lacks them */
    int64_t keys;                 /* with seen_wall: how many are lost; 0: unknown */
    bool is_of_move;              /* the loss happened in a slot move */
    char text[MODEL_EVENT_TEXT];
};

/* All zeroes is an empty log. */
struct model_log {
    struct model_event *ring; /* owned; NULL before the first event */
    uint64_t total;           /* events ever logged */
    bool consequences;        /* also log findings that are caused by other findings */
    /* Key losses that no user has dismissed. If there are too many, the newest are dropped. */
    struct model_event losses[MODEL_LOSSES_MAX];
    unsigned loss_count;
    int64_t dismissed; /* time of the last dismissal, in milliseconds since 1970; 0: never */
};

/* Adds an event that happened at `wall`, milliseconds since 1970. */
void model_log_add(struct model_log *log, int64_t wall, enum model_event_kind kind,
    enum model_severity severity, const char *format, ...) __attribute__((format(printf, 5, 6)));
/* Adds a copy of an event, which gets a number of its own. */
void model_log_copy(struct model_log *log, const struct model_event *event);
/* The event `ago` places before the newest, which is 0. NULL: there is none, or it was
 * overwritten. */
const struct model_event *model_log_at(const struct model_log *log, size_t ago);
void model_log_free(struct model_log *log);
const char *model_event_kind_text(enum model_event_kind kind); /* "failover", ... */

#endif
