/* Counts that commands take as arguments. Each function replies with an error when it returns
 * false. */
#ifndef SERVER_COMMAND_COUNT_ARGS_H
#define SERVER_COMMAND_COUNT_ARGS_H

#include "server/request/call.h"

/* Reads argv[index] as a number of at least `min`. error: the reply for anything else. */
bool count_parse(struct call *call, int index, int64_t min, const char *error, int64_t *count);

/* --- LMPOP, ZMPOP and their blocking forms: numkeys key ... WHERE [COUNT count] --- */

struct count_pop_args {
    int first_key, key_count; /* arguments */
    bool from_end;            /* WHERE is the second of the two words */
    int64_t count;            /* at least 1 */
};

/* Reads the arguments from argv[index] on. start, end: the two words for WHERE. */
bool count_parse_pop(
    struct call *call, int index, const char *start, const char *end, struct count_pop_args *args);

/* --- HRANDFIELD, SRANDMEMBER and ZRANDMEMBER: key [count [OPTION]] --- */

/* Reads argv[2], a count from -INT64_MAX to INT64_MAX. A negative count asks for that many
 * elements, which may repeat. */
bool count_parse_random(struct call *call, int64_t *count);
/* Reads the count and, after it, the option if it was given (WITHVALUES, WITHSCORES). */
bool count_parse_random_with(
    struct call *call, const char *option, int64_t *count, bool *with_option);

/* A negative count may ask for a larger reply than any client can receive. Returns whether one more
 * element may be written. If not, the client's connection is going to be closed, and the command
 * should end. */
bool count_may_continue(struct call *call);

#endif
