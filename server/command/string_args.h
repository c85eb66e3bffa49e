/* The options of SET, MSETEX and GETEX, above all those that say when the key expires. */
#ifndef SERVER_COMMAND_STRING_ARGS_H
#define SERVER_COMMAND_STRING_ARGS_H

#include "server/command/string_condition.h"

enum expiry_kind { EXPIRY_RELATIVE, EXPIRY_ABSOLUTE };

/* Converts a time given by a client to Unix time in ms. unit: 1000 for seconds, 1 for milliseconds.
 * False: the error is in the reply. */
bool string_parse_expiry(
    struct call *call, struct bytes text, int64_t unit, enum expiry_kind kind, int64_t *expiry);

struct string_args {
    struct string_condition condition;
    bool get;
    bool keep_ttl, persist;
    int time_at;      /* the index of the time after EX, PX, EXAT or PXAT; 0: there is none */
    int64_t unit;     /* of that time: 1000 for seconds, 1 for milliseconds */
    bool is_absolute; /* EXAT or PXAT */
};
enum string_args_of { STRING_ARGS_OF_SET, STRING_ARGS_OF_MSETEX, STRING_ARGS_OF_GETEX };

/* Reads the options from argv[first] on into *args, which the caller has cleared. False: the error
 * is in the reply. */
bool string_parse_args(
    struct call *call, int first, enum string_args_of of, struct string_args *args);
/* Says when the key expires by these options: Unix time in ms, or ENTRY_NO_EXPIRY. False: the error
 * is in the reply. */
bool string_parse_args_expiry(struct call *call, const struct string_args *args, int64_t *expiry);

#endif
