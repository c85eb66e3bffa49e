/* Counts error replies by their first word: ERR, WRONGTYPE, MOVED. */
#ifndef SERVER_STATS_ERRORSTATS_H
#define SERVER_STATS_ERRORSTATS_H

#include <stdint.h>

/* Counts one error. Any thread. The first 128 different words since the last reset and the
 * server's own are counted separately, all others together. */
void errorstats_count(const char *word);
/* Visits the words that were counted since the last reset, in alphabetical order. `visit` must not
 * count errors. */
void errorstats_each(void (*visit)(void *arg, const char *word, uint64_t count), void *arg);
void errorstats_reset(void);

#endif
