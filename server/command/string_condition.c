/* DIGEST, DELEX and DELIFEQ, and the conditions that SET and MSETEX share with them. With these a
 * client changes a value only if no other client has changed it since it was read, without
 * WATCH. */
#define XXH_INLINE_ALL
#include "server/command/string_condition.h"

#include "server/command/string_key.h"
#include "server/request/command_rows.h"

#include "common/number.h"
#include <stdio.h>
#include <strings.h>
#include <xxhash.h>

enum { DIGEST_LEN = 16 };

static void string_make_digest(const struct key *key, char digest[DIGEST_LEN + 1])
{
    char scratch[NUMBER_TEXT_MAX];
    struct bytes value = entry_string(key->entry, scratch);
    snprintf(
        digest, DIGEST_LEN + 1, "%016llx", (unsigned long long)XXH3_64bits(value.data, value.len));
}

/* ---- Conditions ---- */

static const struct {
    const char *word;
    enum string_condition_kind kind;
} string_conditions[] = {
    { "NX", STRING_IF_ABSENT },
    { "XX", STRING_IF_PRESENT },
    { "IFEQ", STRING_IF_EQUAL },
    { "IFNE", STRING_IF_NOT_EQUAL },
    { "IFDEQ", STRING_IF_DIGEST },
    { "IFDNE", STRING_IF_OTHER_DIGEST },
};

static enum string_condition_kind string_find_condition(struct bytes word)
{
    for (size_t i = 0; i < sizeof(string_conditions) / sizeof(*string_conditions); i++)
        if (bytes_is(word, string_conditions[i].word))
            return string_conditions[i].kind;
    return STRING_ALWAYS;
}

bool string_condition_is_comparison(struct bytes word)
{
    return string_find_condition(word) >= STRING_IF_EQUAL;
}

int string_condition_parse(struct call *call, int at, struct string_condition *condition)
{
    struct string_condition found = { .kind = string_find_condition(call->argv[at]) };
    if (found.kind == STRING_ALWAYS)
        return 0;
    bool compares = string_condition_compares(&found);
    if (compares && at + 1 == call->argc) {
        call_error_syntax(call);
        return -1;
    }
    if (compares)
        found.operand = call->argv[at + 1];
    if (found.kind >= STRING_IF_DIGEST && found.operand.len != DIGEST_LEN) {
        reply_error(call->reply, "must be exactly 16 hexadecimal characters");
        return -1;
    }
    *condition = found;
    return compares ? 2 : 1;
}

bool string_condition_holds(const struct string_condition *condition, const struct key *key)
{
    char scratch[NUMBER_TEXT_MAX], digest[DIGEST_LEN + 1];
    bool exists = key->entry != NULL, is_equal;
    switch (condition->kind) {
    case STRING_ALWAYS:
        return true;
    case STRING_IF_ABSENT:
        return !exists;
    case STRING_IF_PRESENT:
        return exists;
    case STRING_IF_EQUAL:
    case STRING_IF_NOT_EQUAL:
        is_equal = exists && bytes_equal(entry_string(key->entry, scratch), condition->operand);
        return is_equal == (condition->kind == STRING_IF_EQUAL);
    case STRING_IF_DIGEST:
    case STRING_IF_OTHER_DIGEST:
        if (exists)
            string_make_digest(key, digest);
        is_equal = exists && strncasecmp(digest, condition->operand.data, DIGEST_LEN) == 0;
        return is_equal == (condition->kind == STRING_IF_DIGEST);
    }
    return false;
}

/* ---- Commands ---- */

static void string_digest(struct call *call)
{
    struct key key;
    bool wrong;
    char digest[DIGEST_LEN + 1];
    if (key_read_type(call, 1, TYPE_STRING, &key, &wrong)) {
        string_make_digest(&key, digest);
        reply_bulk(call->reply, bytes_of(digest));
    } else if (!wrong) {
        reply_null(call->reply);
    }
}

static void string_delete_if(
    struct call *call, struct key *key, const struct string_condition *condition)
{
    bool deletes = key->entry && string_condition_holds(condition, key);
    if (deletes)
        string_delete_key(call, key, false);
    reply_integer(call->reply, deletes);
}

static void string_delifeq(struct call *call)
{
    struct key key;
    bool wrong;
    key_write_type(call, 1, TYPE_STRING, &key, &wrong);
    if (!wrong)
        string_delete_if(call, &key, &(struct string_condition){ STRING_IF_EQUAL, call->argv[2] });
}

/* False: the error is in the reply. */
static bool string_parse_delex(struct call *call, struct string_condition *condition)
{
    if (call->argc == 2)
        return true;
    if (call->argc != 4) {
        call_error_arity(call);
        return false;
    }
    int used = string_condition_parse(call, 2, condition);
    if (used == 0 || used == 1)
        reply_error(call->reply, "Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    return used == 2;
}

static void string_delex(struct call *call)
{
    struct key key;
    struct string_condition condition = {};
    if (!string_parse_delex(call, &condition))
        return;
    key_write(call, 1, &key);
    if (key.entry && key.entry->type != TYPE_STRING && string_condition_compares(&condition))
        reply_error(call->reply, "Key should be of string type if conditions are specified");
    else
        string_delete_if(call, &key, &condition);
}

/* ---- The table ---- */

/* Only with a condition does DELEX read the key. */
static unsigned string_delex_key_flags(const struct bytes *argv, int argc)
{
    return argc > 2 ? KEY_RW | KEY_DELETE : KEY_RM | KEY_DELETE;
}

static const struct command_arg delex_args[] = { WITH("ifeq-value", ARG_STRING, "IFEQ"),
    WITH("ifne-value", ARG_STRING, "IFNE"), WITH("ifdeq-digest", ARG_INTEGER, "IFDEQ"),
    WITH("ifdne-digest", ARG_INTEGER, "IFDNE"), {} };

const struct command string_condition_commands[] = {
    { "delex", string_delex, -2, CMD_WRITE | CMD_FAST,
        KEYS(ONE_KEY(KEY_RW | KEY_DELETE | KEY_VARIABLE_FLAGS)), .group = "string",
        .since = "8.4.0", .complexity = "O(N) for a string of N bytes",
        .summary = "Deletes a key, if its value or the digest of its value is as given",
        .key_flags = string_delex_key_flags,
        .args = ARGS(KEY_ARG, CHOICE("condition", ARG_OPTIONAL, delex_args)) },
    { "delifeq", string_delifeq, 3, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RM | KEY_DELETE)),
        .group = "string", .since = "9.0.0", .complexity = "O(N) for a string of N bytes",
        .summary = "Deletes a key if its value is the given one",
        .args = ARGS(KEY_ARG, ARG("value", ARG_STRING)) },
    { "digest", string_digest, 2, CMD_READONLY | CMD_FAST, keys_first_ro, .group = "string",
        .since = "8.4.0", .complexity = "O(N) for a string of N bytes",
        .summary = "Returns the XXH3 hash of a string", .args = ARGS(KEY_ARG) },
    {}
};
