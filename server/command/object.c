/* OBJECT: shows how the value of a key is stored, and how often it is used. */
#include "server/config/config.h"
#include "server/dispatch/key.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"
#include "server/store/access.h"

/* Finds the key. False: it does not exist, and the reply is null. */
static bool object_look(struct call *call, struct key *key)
{
    bool there = key_look_quietly(call, 2, key);
    if (!there)
        reply_null(call->reply);
    return there;
}

static void object_encoding(struct call *call)
{
    struct key key;
    if (object_look(call, &key))
        reply_bulk_text(call->reply, entry_encoding_name(key.entry));
}

/* OBJECT FREQ or IDLETIME works, depending on what maxmemory-policy measures: see access.h. */
static void object_freq(struct call *call)
{
    struct key key;
    if (!object_look(call, &key))
        return;
    if (access_is_lfu())
        reply_integer(call->reply, access_count(key.entry, call->now));
    else
        reply_error(call->reply,
            "An LFU maxmemory policy is not selected, access frequency not tracked. Please note "
            "that when switching between policies at runtime LRU and LFU data will take some time "
            "to adjust.");
}

static void object_idletime(struct call *call)
{
    struct key key;
    if (!object_look(call, &key))
        return;
    if (!access_is_lfu())
        reply_integer(call->reply, access_idle_seconds(key.entry, call->now));
    else
        reply_error(call->reply,
            "An LFU maxmemory policy is selected, idle time not tracked. Please note that when "
            "switching between policies at runtime LRU and LFU data will take some time to "
            "adjust.");
}

/* Values are not shared here, but clients expect this number for small integers, and 1 where Redis
 * needs an access time for each value. */
static void object_refcount(struct call *call)
{
    enum { SHARED_INTEGERS = 10000 };
    struct key key;
    if (!object_look(call, &key))
        return;
    bool separate = config_number(CONFIG_MAXMEMORY) > 0 &&
                    config_number(CONFIG_MAXMEMORY_POLICY) & (CONFIG_EVICT_LRU | CONFIG_EVICT_LFU);
    bool shared = !separate && key.entry->type == TYPE_STRING &&
                  key.entry->encoding == ENCODING_INT && entry_integer(key.entry) >= 0 &&
                  entry_integer(key.entry) < SHARED_INTEGERS;
    reply_integer(call->reply, shared ? INT32_MAX : 1);
}

#define OBJECT_ROW(name, run, since_text, summary_text)                                            \
    { name, run, 3, CMD_READONLY, KEYS(KEYS_AT(2, KEY_RO, 0)), .categories = "@keyspace",          \
        .group = "generic", .since = since_text, .complexity = "O(1)", .summary = summary_text,    \
        .tips = TIPS("nondeterministic_output"), .args = ARGS(KEY_ARG) }

static const struct command object_subcommands[] = {
    OBJECT_ROW("encoding", object_encoding, "2.2.3", "Returns the encoding of the value of a key"),
    OBJECT_ROW("freq", object_freq, "4.0.0",
        "Returns how often a key was accessed recently, on a logarithmic scale"),
    { "help", call_help, 2, CMD_LOADING | CMD_STALE, .categories = "@keyspace", .group = "generic",
        .since = "6.2.0", .complexity = "O(1)", .summary = "Lists the subcommands" },
    OBJECT_ROW(
        "idletime", object_idletime, "2.2.3", "Returns how many seconds ago a key was last used"),
    OBJECT_ROW(
        "refcount", object_refcount, "2.2.3", "Returns the reference count of the value of a key"),
    {}
};

const struct command object_commands[] = {
    { "object", NULL, -2, 0, .group = "generic", .since = "2.2.3",
        .complexity = "Depends on the subcommand",
        .summary = "Shows how values are stored and used", .subcommands = object_subcommands },
    {}
};
