/* Random commands of all types, for tests that compare two servers. The commands depend on the seed
 * alone: the same seed gives the same commands. */
#ifndef TESTS_SUPPORT_RANDOM_COMMANDS_H
#define TESTS_SUPPORT_RANDOM_COMMANDS_H

#include "common/buffer.h"
#include "tests/support/normalize.h"
#include <stddef.h>
#include <stdint.h>

/* A generator of commands. Set `state` to the seed, which must not be 0. */
struct random_commands {
    uint64_t state;
    uint64_t last_entry;     /* the newest ID that streams were given */
    bool in_multi;           /* between MULTI and EXEC */
    bool with_unpredictable; /* also commands whose effect differs between servers: SPOP, XADD *,
                                keys that expire soon */
    bool with_newest;        /* also those that no redis-server 7.0 can replicate */
    bool with_valkey;        /* also commands of Valkey 9, on keys that no others use */
    bool is_compared;        /* the data must end up the same as in redis-server 7.0 */
};

struct command_pattern {
    const char *words;              /* random_commands.c explains the letters */
    int weight;                     /* how often it is chosen, compared with the others */
    enum normalize_kind comparison; /* how the replies of two servers are to be compared */
    bool newest;                    /* see with_newest */
    bool of_valkey;                 /* see with_valkey */
    bool not_in_multi;              /* its reply can't be compared inside that of EXEC */
};

/* Appends one command in RESP. A few commands have a word too many or too few. Returns the pattern
 * that the command was made from. */
const struct command_pattern *random_commands_append(
    struct random_commands *commands, struct buffer *out);
/* A number for the pattern, below RANDOM_COMMANDS_PATTERNS_MAX, to index arrays with. */
enum { RANDOM_COMMANDS_PATTERNS_MAX = 1000 };
size_t random_commands_pattern_index(const struct command_pattern *pattern);

#endif
