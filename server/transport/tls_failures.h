/* Counts and logs TLS connections that fail. Anybody who reaches a port can cause failures, and a
 * node that is refused tries again ten times per second, so the log gets only a few. Any thread. */
#ifndef SERVER_TRANSPORT_TLS_FAILURES_H
#define SERVER_TRANSPORT_TLS_FAILURES_H

#include <stdint.h>

/* Logs "TLS failed on WHAT ADDRESS: CAUSE", where the address is that of the socket's peer. what:
 * "the connection of client", for example. Each cause is logged as a warning at most once per 10
 * seconds, and there are at most 16 warnings in that time; the other lines have the level
 * verbose. */
void tls_failures_report(const char *what, int fd, const char *cause);
uint64_t tls_failures_count(void);
void tls_failures_reset(void); /* for CONFIG RESETSTAT */

#endif
