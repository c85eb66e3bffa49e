/* Tells an append-only file that is damaged from one whose last write was interrupted. */
#ifndef SERVER_JOURNAL_AOF_DAMAGE_H
#define SERVER_JOURNAL_AOF_DAMAGE_H

#include "common/bytes.h"
#include <stdint.h>

/* tail: from the end of the last complete command to the end of the file. Returns why this is not
 * just an unfinished command; NULL: it is one. */
const char *aof_damage_find(struct bytes tail);

/* Counts the places at which a command begins, in bytes that may be damaged anywhere. Values that
 * look like commands count, too. */
int64_t aof_damage_count_commands(struct bytes bytes);

#endif
