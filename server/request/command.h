/* The command table: one row for each command, in the file of its family. Dispatch, COMMAND INFO,
 * COMMAND DOCS, ACL categories and tests work from these rows. */
#ifndef SERVER_REQUEST_COMMAND_H
#define SERVER_REQUEST_COMMAND_H

#include "common/bytes.h"
#include "common/error.h"
#include <stdint.h>

struct call;
typedef void command_fn_t(struct call *call);

/* The first ones are Redis's, and shown by COMMAND INFO under the same names. */
enum command_flag {
    CMD_WRITE = 1 << 0,
    CMD_READONLY = 1 << 1,
    CMD_DENYOOM = 1 << 2,
    CMD_ADMIN = 1 << 3,
    CMD_PUBSUB = 1 << 4,
    CMD_NOSCRIPT = 1 << 5,
    CMD_BLOCKING = 1 << 6,
    CMD_LOADING = 1 << 7, /* may run while the data set is being loaded */
    CMD_STALE = 1 << 8,   /* may run on a replica that has no connection to its primary */
    CMD_SKIP_MONITOR = 1 << 9,
    CMD_SKIP_SLOWLOG = 1 << 10,
    CMD_ASKING = 1 << 11, /* is served in an importing slot without ASKING */
    CMD_FAST = 1 << 12,
    CMD_NO_AUTH = 1 << 13,
    CMD_MAY_REPLICATE = 1 << 14,
    CMD_NO_ASYNC_LOADING = 1 << 15,
    CMD_NO_MULTI = 1 << 16,
    CMD_NO_MANDATORY_KEYS = 1 << 17,
    CMD_ALLOW_BUSY = 1 << 18,
    CMD_MOVABLE_KEYS = 1 << 19,
    /* These are our own, and not shown. */
    CMD_ALL_SLOTS = 1 << 20,  /* goes over all slots, and locks them itself (KEYS, FLUSHALL) */
    CMD_IN_MULTI = 1 << 21,   /* runs at once within a transaction instead of being queued */
    CMD_EXEC = 1 << 23,       /* EXEC: may do what the queued commands may do */
    CMD_NEEDS_DISK = 1 << 24, /* is refused like a write while the disk fails */
    /* May reply later within a transaction, too: see exec_reply.h. Of a container: such subcommands
     * are run in their order, so that those in a client's pipeline need not wait for each other's
     * replies. */
    CMD_PARKS = 1 << 25,
    CMD_AFTER_PARKED = 1 << 26,     /* within a transaction, waits for such replies before it */
    CMD_WHILE_SUBSCRIBED = 1 << 27, /* may run for a subscriber that speaks RESP2 */
    CMD_KEEPS_ASKING = 1 << 28,     /* does not use up the ASKING before it */
    CMD_KEEPS_CACHING = 1 << 29, /* of a container: its subcommands don't use up CLIENT CACHING */
    CMD_MOVES_KEYS = 1 << 30, /* MIGRATE: runs in a moving slot whether the keys are there or not */
    CMD_REPLICATED = 1u << 31, /* writes nothing, but primaries send it: SELECT, MULTI, EXEC */
};

/* Where the keys of a request are: the key specifications of Redis 7. An array of them ends with a
 * row of zeroes. KEY_BEGIN_UNKNOWN with a keyword is ours: one key, after that word (SORT's
 * STORE). `options` in struct command defines where a keyword can appear; `index` is only what
 * COMMAND INFO shows. */
enum key_spec_flag {
    KEY_RO = 1 << 0,
    KEY_RW = 1 << 1,
    KEY_OW = 1 << 2,
    KEY_RM = 1 << 3,
    KEY_ACCESS = 1 << 4,
    KEY_UPDATE = 1 << 5,
    KEY_INSERT = 1 << 6,
    KEY_DELETE = 1 << 7,
    KEY_NOT_KEY = 1 << 8,
    KEY_INCOMPLETE = 1 << 9,
    KEY_VARIABLE_FLAGS = 1 << 10,
    /* Our own, and not shown. With KEY_NOT_KEY: only clients route by it; the command itself locks
     * slots and redirects. */
    KEY_CURSOR = 1 << 11,
};

enum key_begin { KEY_BEGIN_NONE, KEY_BEGIN_INDEX, KEY_BEGIN_KEYWORD, KEY_BEGIN_UNKNOWN };
enum key_find { KEY_FIND_RANGE, KEY_FIND_KEYNUM, KEY_FIND_UNKNOWN };

struct key_spec {
    enum key_begin begin;
    unsigned flags; /* enum key_spec_flag */
    int index;      /* BEGIN_INDEX: position */
    const char *keyword;
    enum key_find find;
    int last, step, limit; /* FIND_RANGE: last relative to the start (negative: from the end) */
    int count_at, first;   /* FIND_KEYNUM: both relative to the start; step as above */
    const char *notes;
};

/* An argument for COMMAND DOCS. An array of them ends with a row of zeroes. */
enum arg_type {
    ARG_END,
    ARG_STRING,
    ARG_INTEGER,
    ARG_DOUBLE,
    ARG_KEY,
    ARG_PATTERN,
    ARG_UNIX_TIME,
    ARG_PURE_TOKEN,
    ARG_ONEOF,
    ARG_BLOCK
};
enum arg_flag { ARG_OPTIONAL = 1, ARG_MULTIPLE = 2, ARG_MULTIPLE_TOKEN = 4 };

struct command_arg {
    const char *name;
    enum arg_type type;
    unsigned flags;
    const char *token;
    int key_spec; /* of ARG_KEY: index of its key specification */
    const char *since;
    const struct command_arg *args; /* of ARG_ONEOF and ARG_BLOCK */
};

struct command_history {
    const char *since, *change;
};

/* Arguments that must not be shown to clients that see the requests of others (SLOWLOG, MONITOR).
 * An array ends with a row of zeroes. */
struct secret_args {
    int first;           /* from this argument on, */
    const char *keyword; /* after this word; NULL: all of them */
    int count;           /* how many after the word */
    bool config;         /* alternating names and values: the values of secret directives */
};

/* An option with arguments, which may look like another option. An array ends with a row of
 * zeroes. */
struct option_args {
    const char *option;
    int count;
};

/* What a command does with databases other than that of its client. */
enum database_use {
    DATABASE_CURRENT,  /* nothing */
    DATABASE_SELECTED, /* argument 1 is the database of the commands after it: SELECT */
    DATABASE_SWAPPED,  /* exchanges all keys of two databases: SWAPDB */
    DATABASE_ALL,      /* changes all of them: FLUSHALL */
};

/* Which arguments are channels that the ACL user must be allowed to use. */
enum channel_args { CHANNELS_NONE, CHANNELS_FIRST, CHANNELS_ALL, CHANNELS_PATTERNS };

/* Whether a request changes data. Scripts say so with their flags. */
enum request_writes {
    REQUEST_MAY_WRITE, /* a script without flags */
    REQUEST_READS,     /* with the flag no-writes: it runs while writes are paused */
    REQUEST_WRITES,    /* without that flag: it is refused where writes are */
};

struct command {
    const char *name;            /* lower case; of a subcommand, without its container's */
    command_fn_t *run;           /* NULL: does nothing without a subcommand */
    int arity;                   /* argument count, including the name; negative: a minimum */
    unsigned flags;              /* enum command_flag */
    const struct key_spec *keys; /* NULL: no keys */
    const char *categories;      /* ACL categories that flags and group don't imply: "@dangerous" */
    const char *group;           /* of COMMAND DOCS: "string", "generic", "transactions" ... */
    const char *since;
    const char *summary;
    const char *complexity;
    const char *const *tips; /* ends with NULL */
    const struct command_arg *args;
    const struct command_history *history; /* ends with a row of zeroes */
    const char *deprecated_since, *replaced_by;
    const struct command *subcommands; /* ends with a row of zeroes */
    uint8_t member; /* the argument that names a member of the key's collection, to be prefetched;
                             0: none */
    uint8_t database_use; /* enum database_use */
    uint8_t channels;     /* enum channel_args */
    bool runs_script;     /* uses one of the worker's Lua states */
    bool changes_scripts; /* replaces or deletes scripts or functions that others call */
    bool walks_database;  /* with CMD_ALL_SLOTS: only reads those of the selected database */
    bool is_internal;     /* for other servers and for developers: "syscmd" in COMMAND DOCS */
    bool is_local;        /* is never redirected, whoever serves its slot: SUNSUBSCRIBE */
    bool from_replica;    /* has no reply after PSYNC, so a replica may send it then */
    const struct secret_args *secrets; /* NULL: none */
    /* For keys that follow an option: the first position at which an option can appear, and the
     * other options that take arguments. Dispatch finds the keys with these, so they must match the
     * command's parser. */
    int first_option;
    const struct option_args *options; /* NULL: none */
    /* For a key whose specification has KEY_VARIABLE_FLAGS: the flags that hold for this
     * request. */
    unsigned (*key_flags)(const struct bytes *argv, int argc);
    /* For a command that may also use a key of another database (MOVE, COPY): returns the
     * position of the argument that names that database, or 0 if this request has none. Sets *key
     * to the position of the key's name. */
    int (*find_other_database)(const struct bytes *argv, int argc, int *key);
    /* For a command with CMD_MAY_REPLICATE: what this request says about itself. NULL: every
     * request may change something. */
    enum request_writes (*writes)(const struct bytes *argv, int argc);
};

/* The command's flags as they are for this request. */
static inline unsigned command_request_flags(
    const struct command *command, const struct bytes *argv, int argc)
{
    switch (command->writes ? command->writes(argv, argc) : REQUEST_MAY_WRITE) {
    case REQUEST_MAY_WRITE:
        break;
    case REQUEST_READS:
        return command->flags & ~(unsigned)CMD_MAY_REPLICATE;
    case REQUEST_WRITES:
        return command->flags | CMD_WRITE;
    }
    return command->flags;
}

/* The usual places of keys: one at 1; all from 1 to the end; every second one from 1; the first
 * two ... Each with the access flags of the name. Defined in command_keys.c; a family defines what
 * only it needs. */
extern const struct key_spec keys_first_ro[], keys_first_rw_update[], keys_first_ow[],
    keys_first_rm[], keys_all_ro[], keys_all_rm[], keys_pairs_ow[];

/* A command in the table: its row, its container, and a number for statistics. */
struct command_entry {
    const struct command *command;
    const struct command *parent; /* of a subcommand; otherwise NULL */
    unsigned id;                  /* 0 .. command_count() - 1 */
    unsigned name_len;
    bool may_suspend;   /* may run long, or have to wait partway through: see suspension.h */
    char name[56];      /* "get", "client|kill" */
    const char *called; /* the name that clients use, owned if it is not `name`; NULL: disabled */
};

/* Whether the command's arity allows this many arguments, including its name. */
static inline bool command_takes(const struct command *command, int argc)
{
    return command->arity > 0 ? argc == command->arity : argc >= -command->arity;
}

/* Registers the commands of these tables. `families` ends with NULL. Once, before any other thread
 * runs. */
void command_table_init(const struct command *const *families);
/* The directive rename-command NAME NEW: clients use the new name from now on; an empty one
 * disables the command. Journal and files keep the old name (command_lookup_original). Before any
 * thread. */
bool command_rename(const struct bytes *words, size_t count, struct error *error);
unsigned command_count(void);
const struct command_entry *command_by_id(unsigned id);
/* Finds the command of a request; of a container, the subcommand that the second argument names.
 * NULL: unknown; *container is set if only the subcommand is. */
const struct command_entry *command_lookup(
    const struct bytes *argv, int argc, const struct command_entry **container);
/* The same for requests from the journal or a file, which may use original command names: falls
 * back to those if no client could use the name. */
const struct command_entry *command_lookup_original(
    const struct bytes *argv, int argc, const struct command_entry **container);
/* The command of this name, as COMMAND INFO writes it: "get" or "config|get". NULL: there is
 * none. */
const struct command_entry *command_by_name(struct bytes name);
/* The same by the name that it had before any rename-command. */
const struct command_entry *command_by_original_name(struct bytes name);

#endif
