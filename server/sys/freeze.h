/* DEBUG SLEEP: freezes the whole process, as tests of timeouts and failovers require. */
#ifndef SERVER_SYS_FREEZE_H
#define SERVER_SYS_FREEZE_H

#include <stdint.h>

/* Returns after `ns` nanoseconds, in which no other thread runs either (except those of the
 * append-only file, which block signals). */
void freeze_process(int64_t ns);

#endif
