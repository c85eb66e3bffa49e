/* A finding is one thing that is wrong with the cluster. This header also has the helpers for the
 * files that define rows of the table (findings.h). */
#ifndef CONSOLE_MODEL_FINDING_H
#define CONSOLE_MODEL_FINDING_H

#include "common/address.h"
#include "common/bytes.h"
#include "common/node_id.h"
#include "common/slot.h"
#include "console/client/client.h"
#include "console/model/settings.h"
#include <stdint.h>

struct findings;
struct format;
struct model;
struct model_node;

/* A note needs no attention, a warning needs attention soon, and a problem affects clients. */
enum finding_severity { FINDING_NOTE, FINDING_WARNING, FINDING_PROBLEM };

/* A repair that `slotctl fix` and the dashboard can plan, see operation/plan_repair.c. */
enum finding_repair {
    REPAIR_NONE,
    REPAIR_FINISH_MOVE,    /* of the finding's slots */
    REPAIR_ASSIGN_SLOTS,   /* the finding's slots, to the nodes that have their keys */
    REPAIR_MOVE_KEYS,      /* of the finding's slots, from its node to their owners */
    REPAIR_REVEAL_KEYS,    /* the finding's node imports the slots in which it has hidden keys */
    REPAIR_SECOND_OWNER,   /* the finding's node gives its slots and their keys to another */
    REPAIR_FAILOVER,       /* the finding's node is the replica to promote without its primary */
    REPAIR_EPOCH,          /* repair_node gets a new config epoch, the highest */
    REPAIR_MEET,           /* the finding's node meets all others */
    REPAIR_UNPAUSE,        /* the finding's node unpauses its clients */
    REPAIR_KILL,           /* it kills its running script or function */
    REPAIR_SAVE,           /* it saves its data */
    REPAIR_MAXMEMORY,      /* it gets a higher maxmemory */
    REPAIR_MAXCLIENTS,     /* it gets a higher maxclients */
    REPAIR_CLIENT_BUFFERS, /* it gets a limit for the buffers of all clients */
    REPAIR_MIN_REPLICAS,   /* it accepts writes with the replicas that it has */
    REPAIR_SETTING,        /* all nodes get the same value of the finding's directive */
    REPAIR_TIMEOUT,        /* idle clients are closed */
    REPAIR_BACKLOG,        /* a larger backlog spares replicas full syncs */
    REPAIR_REPLICA,        /* the finding's node gets a replica from another shard */
    REPAIR_COPY,           /* it does a full sync from its primary */
    REPAIR_LOGIN,          /* it gets the password of its primary */
    REPAIR_LOAD,           /* slots are spread evenly */
    REPAIR_HOT_SLOT,       /* slots of the finding's node move away, but not the busiest */
};

/* Where the dashboard shows more about it. */
enum finding_place {
    FINDING_AT_NODE, /* the page of the finding's node */
    FINDING_IN_SLOTS,
    FINDING_IN_GOSSIP,
    FINDING_IN_KEYS,
    FINDING_IN_SLOW_LOG,
    FINDING_IN_CLIENTS,
    FINDING_IN_CONFIG,
};

/* A kind of finding: a row of the table. */
struct finding_row {
    const char *name; /* "open-slots": in JSON, and for `slotctl fix` */
    enum finding_severity severity;
    int64_t settle_ms; /* it counts only after this long: nodes need time to agree */
    /* Adds its findings. Those of earlier rows are already in the list, as possible causes. */
    void (*find)(
        const struct finding_row *row, const struct model *model, struct findings *findings);
    const char *clients; /* how it affects clients, without a full stop */
    enum finding_place place;
    bool limits_sight;  /* other findings may be missing because of it, so `status` shows it, too */
    bool needs_monitor; /* found only when the user has asked for hot keys, see load_sample.h */
    bool shown_by_status;       /* `status` shows it, although it is only a note */
    bool note_if_no_slots;      /* clients write nothing to a node without slots */
    bool compares_with_primary; /* it is resolved only if its node is a connected replica */
    bool is_announcement;       /* reports an announcement (changes.h), so it is never withheld */
};

struct finding {
    const struct finding_row *row;
    enum finding_severity severity;
    const char *clients;         /* replaces that of the row; NULL: it applies */
    struct node_id node;         /* the node concerned; empty: none, or not known yet */
    char name[64];               /* of that node; empty: none */
    struct slot_set *slots;      /* owned; NULL: it isn't about slots */
    const struct finding *cause; /* resolving that finding resolves this one; NULL: none */
    /* A finding that should be repaired first, because the repair of this one is only a workaround;
     * or NULL. It may be less severe than this one, so it is not a `cause`. */
    const struct finding *reason;
    bool explains;         /* its node doesn't work, which causes some later findings */
    int64_t since;         /* client_now() when it began if known, or when it was first found */
    int64_t ended_at;      /* client_now(); only in findings->ended */
    bool flaps;            /* it has ended and returned, or has outlasted a cause */
    bool once;             /* it describes a single moment, so no event reports its end */
    bool is_logged;        /* another event reports it */
    int logged;            /* the severity with which it was logged; -1: not logged */
    int64_t logged_at;     /* the time of that event, in milliseconds since 1970 */
    char logged_text[400]; /* of that event */
    unsigned order;        /* the order in which it was found */
    bool under_way;        /* it is being worked on, and counts only when that has ended */
    enum finding_repair repair;
    struct node_id repair_node; /* of the repair; empty: none */
    unsigned instance;    /* tells findings apart that have the same row, node, slots and setting */
    enum setting setting; /* the directive concerned; SETTING_COUNT: none */
    char text[400];       /* a sentence without a full stop */
    char advice[3072];    /* what to do; empty: no action is needed, or none is known */
};

/* Texts by value, for printf. */
struct finding_text {
    char text[400];
};

/* Adds a finding about a node (an index in the model, or MODEL_NOBODY). It stays valid until the
 * next update. */
struct finding *finding_add(struct findings *findings, const struct finding_row *row,
    const struct model *model, int node, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
void finding_set_slots(struct finding *finding, const struct slot_set *set); /* copies it */
/* Sets the advice to a sentence. */
void finding_advise(struct finding *finding, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Removes the first sentence from the advice, and returns it. Long advice is easier to follow if
 * each sentence begins a line. */
struct bytes finding_cut_sentence(struct bytes *advice);
/* Sets the repair, and sets the advice to the command that runs it. node: the repair's node, or
 * MODEL_NOBODY. Does nothing if no node can be reached. */
void finding_set_repair(
    struct finding *finding, const struct model *model, enum finding_repair repair, int node);
/* A node that commands can connect to, preferably a primary; NULL: no node answers. */
const struct model_node *finding_entry(const struct model *model);
/* The start of an advised command that connects to this node: "slotctl -h IP -p PORT". */
struct client_command finding_command(const struct model *model, const struct model_node *node);
/* The command that stops a busy node's script, "SCRIPT KILL" or "FUNCTION KILL": the node's error
 * names the right one. NULL: it names none. */
const char *finding_kill_command(const struct model_node *node);
/* Sets the repair, or advises the command if no other node answers. */
void finding_set_kill(
    struct finding *finding, const struct model *model, const struct model_node *node);
/* Whether the node answers and has reported its statistics. */
bool finding_has_figures(const struct model_node *node);
/* Bytes that count toward maxmemory. */
int64_t finding_counted_memory(const struct model_node *node);
/* Why it will refuse writes, and not evict keys, when its memory is full: "maxmemory-policy is
 * noeviction"; empty: it evicts keys, or its policy isn't known. */
struct finding_text finding_why_no_eviction(const struct model_node *node);
/* The slot that causes most of the node's load, and its share in percent; 0 if unknown. */
unsigned finding_hottest_slot(
    const struct model *model, const struct model_node *node, unsigned *slot);
/* How much one of the node's counters has grown within finding_window; 0 if unknown. */
int64_t finding_growth(const struct model_node *node, int64_t total, int64_t earlier);
const char *finding_window(struct format *out, const struct model_node *node); /* "20 s" */
/* The seconds until the node reaches maxclients, or -1 if its number of clients isn't rising. */
int64_t finding_clients_full_in(const struct model_node *node);
/* The first finding so far that explains other faults of this node, or of its links to other nodes;
 * NULL: none. */
const struct finding *finding_explaining(
    const struct findings *findings, const struct node_id *node);

/* Why a process that accepts connections may not answer: "it may be stopped, ..." */
extern const char finding_stuck_reasons[];
/* What to do about a node that can't be polled, see MODEL_NOT_ASKED. */
extern const char finding_not_asked_advice[];
/* A workaround until this primary can save again: "; until then, 7004 can take over: slotctl -h IP
 * -p PORT failover 7004". Empty if it has no replica that is in sync and can save. */
struct finding_text finding_save_elsewhere(
    const struct model *model, const struct model_node *primary);
/* For a replica for which model_cannot_load() is true: "7004 (redis 7.0.15) can't read ...". */
struct finding_text finding_describe_unreadable(const struct model *model, int replica);
/* What is wrong with a node, without its address in front. */
const char *finding_reason(const struct model_node *node);
struct finding_text finding_node_name(const struct model *model, int node);
/* Whether a node that other nodes report as failed came back only a moment ago. */
bool finding_has_just_returned(const struct model_node *node);
/* Why clients can't use a node, as the end of a sentence: "is down (Connection refused)". */
struct finding_text finding_node_state(const struct model_node *node);
/* A sentence about a node for which model_has_wrong_address is true. */
struct finding_text finding_wrong_address(const struct model *model, int index);

#endif
