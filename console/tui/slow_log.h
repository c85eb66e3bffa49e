/* What the nodes say about slow commands, as items of three lists: each entry of the slow logs,
 * each kind of command, and each latency event. The items refer to the nodes' answers, so they are
 * valid until the next node_query_run. */
#ifndef CONSOLE_TUI_SLOW_LOG_H
#define CONSOLE_TUI_SLOW_LOG_H

#include "console/tui/list.h"
#include "console/tui/node_query.h"

/* An entry of a node's SLOWLOG GET. */
struct slow_log_entry {
    const struct node_answer *node;
    int64_t id, at, took_us; /* `at` in seconds since 1970 */
    const redisReply *words; /* the command with its arguments, as far as the node has kept them */
    const char *client,
        *sender; /* the client's address, and the name that it gave itself; may be "" */
};

struct slow_log {
    struct slow_log_entry *items; /* owned; the newest first */
    int count, capacity;
};

struct slow_log_name {
    char text[32];
};

/* The name under which a command is summed up, in lower case. A subcommand ("config|get") counts
 * toward its command. These names are the groups of slow_log_kind. */
struct slow_log_name slow_log_command_name(struct bytes name);

/* All commands with one name. */
struct slow_log_command {
    struct slow_log_name name;
    int64_t slow, total_us, worst_us; /* from the slow logs */
    const char *node;                 /* that ran the slowest; NULL: none was slow */
    /* p50, p99 and p99.9 of all calls in microseconds, from the node where they are highest; 0: not
     * known, as before Redis 7. */
    double percentiles[3];
};

struct slow_log_commands {
    struct slow_log_command *items; /* owned */
    int count, capacity;
};

/* An event of a node's LATENCY LATEST. */
struct slow_log_event {
    const struct node_answer *node;
    const char *name;
    int64_t at, last_ms, worst_ms; /* `at` in seconds since 1970 */
};

struct slow_log_events {
    struct slow_log_event *items; /* owned; the newest first */
    int count, capacity;
};

enum {
    SLOW_LOG_BY_TOTAL = 2
}; /* the column of slow_log_commands_kind that it is sorted by at first */
extern const struct list_kind slow_log_kind, slow_log_commands_kind, slow_log_events_kind;

/* The commands of the query whose answers the functions below read. */
enum { SLOW_LOG_GET, SLOW_LOG_LATENCYSTATS, SLOW_LOG_LATEST };
extern const char *const slow_log_query[NODE_QUERY_COMMANDS][NODE_QUERY_WORDS];

/* Each rebuilds its items. */
void slow_log_read(struct slow_log *log, const struct node_query *answers);
void slow_log_read_commands(struct slow_log_commands *commands, const struct slow_log *log,
    const struct node_query *answers);
void slow_log_read_events(struct slow_log_events *events, const struct node_query *answers);

/* Appends the command with its arguments, quoted where necessary. */
void slow_log_write_command(const struct slow_log_entry *entry, struct buffer *out);

#endif
