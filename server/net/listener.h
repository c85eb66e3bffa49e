/* Listening sockets: each address of `bind` with `port` and with `tls-port`, and the Unix socket.
 * New clients are checked (protected mode, maxclients) and given to a worker; those of `tls-port`
 * after their handshake. */
#ifndef SERVER_NET_LISTENER_H
#define SERVER_NET_LISTENER_H

#include "common/error.h"
#include <event2/event.h>
#include <stdint.h>

/* Opens all sockets that the configuration names, in the event loop of worker 0. An error names the
 * address, the port and the reason. */
bool listener_open(struct event_base *base, struct error *error);
/* Closes the sockets, and removes the Unix socket's file. */
void listener_close(void);

uint64_t listener_rejected(void); /* clients refused by maxclients or protected mode */
void listener_reset_stats(void);  /* CONFIG RESETSTAT: makes it 0 */

#endif
