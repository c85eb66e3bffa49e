/* The commands on single sets. SPOP, SRANDMEMBER and SSCAN are in set_random.c, unions and the like
 * in set_combine.c. How a set keeps its members is in server/type/set.h. */
#include "server/command/collection.h"
#include "server/command/set_key.h"

#include "server/request/command_rows.h"

/* ---- Changing ---- */

static void set_sadd(struct call *call)
{
    struct key key;
    bool wrong, exists = key_write_type(call, 1, TYPE_SET, &key, &wrong);
    if (wrong)
        return;
    int64_t added = 0;
    struct set_member member = set_member_of(call->argv[2]);
    struct set_limits limits = set_key_limits();
    struct set set = exists ? set_key_begin_change(call, &key) : set_create_for(&member, &limits);
    for (int i = 2; i < call->argc; i++) {
        if (i > 2)
            member = set_member_of(call->argv[i]);
        added += set_add(&set, &member, &limits);
    }
    if (added > 0) {
        set_key_end_change(call, &key, &set);
        call_count_changes(call, (size_t)added);
        key_notify(call, &key, NOTIFY_SET, "sadd");
    }
    reply_integer(call->reply, added);
}

static void set_srem(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t removed = 0;
    if (!key_write_type(call, 1, TYPE_SET, &key, &wrong)) {
        if (!wrong)
            reply_integer(call->reply, 0);
        return;
    }
    struct set set = set_key_begin_change(call, &key);
    for (int i = 2; i < call->argc && set_count(&set) > 0; i++) {
        struct set_member member = set_member_of(call->argv[i]);
        removed += set_remove(&set, &member);
    }
    if (removed > 0) {
        set_key_end_change(call, &key, &set);
        call_count_changes(call, (size_t)removed);
        key_notify(call, &key, NOTIFY_SET, "srem");
        if (set_count(&set) == 0)
            collection_delete(call, &key);
    }
    reply_integer(call->reply, removed);
}

/* Removes the member from the source of SMOVE. False: the source does not have it. */
static bool set_move_out(struct call *call, struct key *key, const struct set_member *member)
{
    struct set set = set_from_entry(key->entry);
    if (!set_has(&set, member))
        return false;
    set = set_key_begin_change(call, key);
    set_remove(&set, member);
    set_key_end_change(call, key, &set);
    call_count_changes(call, 1);
    key_notify(call, key, NOTIFY_SET, "srem");
    if (set_count(&set) == 0)
        collection_delete(call, key);
    return true;
}

static void set_smove(struct call *call)
{
    struct key from, to;
    bool wrong;
    struct set_member member = set_member_of(call->argv[3]);
    if (!key_write_type(call, 1, TYPE_SET, &from, &wrong)) {
        if (!wrong)
            reply_integer(call->reply, 0);
        return;
    }
    key_write_type(call, 2, TYPE_SET, &to, &wrong);
    if (wrong)
        return;
    key_write(call, 1, &from); /* looking up the second key may have moved the cell */
    if (bytes_equal(from.name, to.name)) {
        struct set set = set_from_entry(from.entry);
        reply_integer(call->reply, set_has(&set, &member));
        return;
    }
    if (!set_move_out(call, &from, &member)) {
        reply_integer(call->reply, 0);
        return;
    }
    bool exists = key_write(call, 2, &to);
    struct set_limits limits = set_key_limits();
    struct set set = exists ? set_key_begin_change(call, &to) : set_create_for(&member, &limits);
    if (set_add(&set, &member, &limits)) {
        set_key_end_change(call, &to, &set);
        call_count_changes(call, 1);
        key_notify(call, &to, NOTIFY_SET, "sadd");
    }
    reply_integer(call->reply, 1);
}

/* ---- Reading ---- */

static void set_sismember(struct call *call)
{
    struct key key;
    bool wrong, found = key_read_type(call, 1, TYPE_SET, &key, &wrong);
    if (wrong)
        return;
    if (found) {
        struct set set = set_from_entry(key.entry);
        struct set_member member = set_member_of(call->argv[2]);
        found = set_has(&set, &member);
    }
    reply_integer(call->reply, found);
}

static void set_smismember(struct call *call)
{
    struct key key;
    bool wrong, exists = key_read_type(call, 1, TYPE_SET, &key, &wrong);
    if (wrong)
        return;
    struct set set = {};
    if (exists)
        set = set_from_entry(key.entry);
    reply_array(call->reply, (size_t)call->argc - 2);
    for (int i = 2; i < call->argc; i++) {
        struct set_member member = set_member_of(call->argv[i]);
        reply_integer(call->reply, exists && set_has(&set, &member));
    }
}

static void set_scard(struct call *call)
{
    struct key key;
    bool wrong;
    if (key_read_type(call, 1, TYPE_SET, &key, &wrong)) {
        struct set set = set_from_entry(key.entry);
        reply_integer(call->reply, (int64_t)set_count(&set));
    } else if (!wrong) {
        reply_integer(call->reply, 0);
    }
}

static void set_smembers(struct call *call)
{
    struct key key;
    bool wrong;
    if (key_read_type(call, 1, TYPE_SET, &key, &wrong)) {
        struct set set = set_from_entry(key.entry);
        reply_set(call->reply, set_count(&set));
        set_reply_members(call->reply, &set);
    } else if (!wrong) {
        reply_set(call->reply, 0);
    }
}

/* ---- The table ---- */

enum {
    READ = CMD_READONLY | CMD_FAST,
    WRITE = CMD_WRITE | CMD_FAST,
};

#define MEMBER_ARG ARG("member", ARG_STRING)

const struct command set_commands[] = {
    { "sadd", set_sadd, -3, WRITE | CMD_DENYOOM, KEYS(ONE_KEY(KEY_RW | KEY_INSERT)), .group = "set",
        .member = 2, .since = "1.0.0", .complexity = "O(N) for N given members",
        .summary = "Adds members to a set",
        .history = HISTORY({ "2.4.0", "Takes several members" }),
        .args = ARGS(KEY_ARG, ARG_MANY("member", ARG_STRING)) },
    { "scard", set_scard, 2, READ, KEYS(ONE_KEY(KEY_RO)), .group = "set", .since = "1.0.0",
        .complexity = "O(1)", .summary = "Counts the members of a set", .args = ARGS(KEY_ARG) },
    { "sismember", set_sismember, 3, READ, KEYS(ONE_KEY(KEY_RO)), .group = "set", .member = 2,
        .since = "1.0.0", .complexity = "O(1)", .summary = "Checks whether a set has a member",
        .args = ARGS(KEY_ARG, MEMBER_ARG) },
    { "smembers", set_smembers, 2, CMD_READONLY, keys_first_ro, .group = "set", .since = "1.0.0",
        .complexity = "O(N) with N members in the set", .summary = "Returns the whole set",
        .tips = TIPS("nondeterministic_output_order"), .args = ARGS(KEY_ARG) },
    { "smismember", set_smismember, -3, READ, keys_first_ro, .group = "set", .member = 2,
        .since = "6.2.0", .complexity = "O(N) for N given members",
        .summary = "Checks whether each of several members is in a set",
        .args = ARGS(KEY_ARG, ARG_MANY("member", ARG_STRING)) },
    { "smove", set_smove, 4, WRITE,
        KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE), KEYS_AT(2, KEY_RW | KEY_INSERT, 0)),
        .group = "set", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Removes a member from one set and adds it to another",
        .args = ARGS(ARG("source", ARG_KEY), { "destination", ARG_KEY, 0, NULL, 1, NULL, NULL },
            MEMBER_ARG) },
    { "srem", set_srem, -3, WRITE, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)), .group = "set", .member = 2,
        .since = "1.0.0", .complexity = "O(N) for N given members",
        .summary = "Removes members from a set",
        .history = HISTORY({ "2.4.0", "Takes several members" }),
        .args = ARGS(KEY_ARG, ARG_MANY("member", ARG_STRING)) },
    {}
};
