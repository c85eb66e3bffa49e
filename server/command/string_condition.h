/* Conditions of SET, MSETEX and DELEX: whether the key exists (NX, XX), and whether its value is
 * the given one (IFEQ, IFNE) or has the given digest (IFDEQ, IFDNE). A digest is what DIGEST
 * replies: XXH3 of the value, 64 bits, in 16 hexadecimal digits. */
#ifndef SERVER_COMMAND_STRING_CONDITION_H
#define SERVER_COMMAND_STRING_CONDITION_H

#include "server/dispatch/key.h"

enum string_condition_kind {
    STRING_ALWAYS,
    STRING_IF_ABSENT,
    STRING_IF_PRESENT,
    STRING_IF_EQUAL, /* this one and those after it look at the value */
    STRING_IF_NOT_EQUAL,
    STRING_IF_DIGEST,
    STRING_IF_OTHER_DIGEST,
};

struct string_condition {
    enum string_condition_kind kind;
    struct bytes operand; /* the value or the digest; in the request */
};

static inline bool string_condition_compares(const struct string_condition *condition)
{
    return condition->kind >= STRING_IF_EQUAL;
}

/* Whether it is the word of a condition that looks at the value. */
bool string_condition_is_comparison(struct bytes word);

/* Reads the condition at argv[at]. Returns how many arguments it has; 0 if there is none, -1 if its
 * operand is wrong: then the error is in the reply. */
int string_condition_parse(struct call *call, int at, struct string_condition *condition);

/* If the condition compares, the key must be a string or not exist. The caller holds its slot's
 * lock. */
bool string_condition_holds(const struct string_condition *condition, const struct key *key);

#endif
