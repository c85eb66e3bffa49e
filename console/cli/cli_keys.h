/* Writes keys to the nodes that own their slots, or checks whether they exist. Requests go to all
 * owners in parallel, and redirects are followed. */
#ifndef CONSOLE_CLI_CLI_KEYS_H
#define CONSOLE_CLI_CLI_KEYS_H

#include "console/cli/cli_interrupt.h"
#include "console/cli/cli_room.h"
#include <sys/queue.h>

struct cli_keys_request;

/* A group of keys: their number, and the names of the first few. */
struct cli_key_list {
    int64_t count;
    char names[200]; /* "a", "b", "c", ... */
};
/* The database is named unless it is 0, which also stands for function libraries. */
void cli_key_list_add(struct cli_key_list *list, unsigned database, struct bytes name);

#define CLI_KEYS_TOO_LARGE "the value is larger than the nodes accept"
#define CLI_KEYS_REFUSED_FIELD                                                                     \
    { "refused_keys", "the first 100,000 keys that were rejected or too large, if there are any: " \
                      "key (quoted as in redis-cli), database, reason" }
/* Adds a key that can't be written to the list, and prints it with the reason, which must be valid
 * UTF-8 without control characters. database: the one in this cluster. */
void cli_keys_report_refused(struct cli *cli, struct cli_key_list *list, unsigned database,
    struct bytes name, const char *why);

struct cli_keys {
    struct cli *cli;
    bool replace; /* overwrite existing keys; may change */
    /* If a key exists, it is listed with this reason, and counted as `skipped` instead of
     * `existing`. A string literal, or NULL; may change. */
    const char *skip_reason;
    int64_t skipped;
    struct slot_set rerouted;     /* slots for which a write got a redirect */
    bool is_sole_writer;          /* no clients write, so `replace` also applies to a repeat */
    bool may_have_old_values;     /* a repeat has skipped existing keys; see cli_keys_write_all */
    int64_t written, bytes;       /* bytes of their values */
    struct cli_key_list existing; /* that exist and were not overwritten */
    struct cli_key_list refused;  /* whose values a node doesn't accept */
    char refusal[300];            /* the message for the first of them */
    char failure[400];            /* why no more can be written; empty: all is well */
    bool has_gaps; /* a key was given to cli_keys_write, but may not have reached its node */
    const struct slot_set *only;     /* keys of other slots are left out; NULL: all are written */
    struct cli_interrupt *interrupt; /* of cli_keys_write_all */
    struct cli_room *room;           /* consulted before each write; NULL: none */

    size_t waiting, waiting_bytes; /* requests without an answer */
    STAILQ_HEAD(, cli_keys_request) redirected;
};

/* The arguments of RESTORE besides the value. */
struct cli_key_times {
    int64_t expiry; /* milliseconds since 1970; 0: none */
    int64_t idle;   /* seconds; -1: not known */
    int freq;       /* of LFU; -1: not known */
};

void cli_keys_init(struct cli_keys *keys, struct cli *cli, bool replace);
/* Sets keys->failure, unless there is an earlier one. */
void cli_keys_keep_failure(struct cli_keys *keys, const char *failure);
/* The timeout in milliseconds for a request of `len` bytes. */
int64_t cli_keys_limit(const struct cli_keys *keys, size_t len);
/* The owner of the key's slot; the seed if there is none. */
struct address cli_keys_find_owner(const struct cli *cli, struct bytes name);

/* Takes ownership of the payload and leaves an empty buffer. Blocks while too much data is in
 * flight. On failure, returns false and sets keys->failure. */
bool cli_keys_write(struct cli_keys *keys, unsigned database, struct bytes name,
    struct buffer *payload, const struct cli_key_times *times);
/* Bytes of the largest payload that all primaries accept. They close the connection if they get a
 * larger one. */
uint64_t cli_keys_find_largest(struct cli *cli);
/* Whether a key's name and payload together fit the limits that cli_keys_find_largest has read. */
bool cli_keys_name_fits(const struct cli *cli, struct bytes name, size_t payload_len);
/* Counts a key with too large a payload as refused. */
void cli_keys_refuse_large(
    struct cli_keys *keys, unsigned database, struct bytes name, uint64_t largest);
/* Deletes the key, and counts it as written. */
bool cli_keys_delete(struct cli_keys *keys, unsigned database, struct bytes name);
/* Adds the key to `existing` if it exists. */
bool cli_keys_look_for(struct cli_keys *keys, unsigned database, struct bytes name);
/* Adds the keys that were refused in a later pass. The message of the first refusal is kept. */
void cli_keys_add_refused(struct cli_keys *keys, const struct cli_keys *more);
/* Calls cli_add_problem, and names the keys whose values were refused. */
int cli_keys_fail_refused(struct cli *cli, const struct cli_keys *keys);
/* Waits for all outstanding replies. */
bool cli_keys_finish(struct cli_keys *keys);

/* Calls `write`, which must write every key for which cli_keys_wants is true, and call
 * cli_keys_look periodically. Then waits for all replies. A primary that restarts in the meantime,
 * or a replica that takes over, may lack keys, so `write` is then called again for the affected slots.
 * That repeat writes only missing keys, because clients may have changed the others. Returns false
 * and sets keys->failure if not all keys were written. */
bool cli_keys_write_all(
    struct cli_keys *keys, void (*write)(void *context, struct cli_keys *keys), void *context);
/* The error for a command with --replace after such a repeat. */
extern const char cli_keys_old_values[];
bool cli_keys_wants(const struct cli_keys *keys, struct bytes name);
/* Checks for replies and for Ctrl-C without blocking. Returns false and sets keys->failure if no
 * more keys can be written. */
bool cli_keys_look(struct cli_keys *keys);

/* Records for `slotctl resume` that keys are being written to this cluster, and the command that
 * continues the work; see operation_about_command. */
json_t *cli_keys_about(
    const struct cli *cli, const char *name, const char *summary, const char *line);

#endif
