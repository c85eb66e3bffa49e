/* Sends replies, and limits how many may wait. In the worker's thread, without locks. */
#ifndef SERVER_NET_OUTPUT_H
#define SERVER_NET_OUTPUT_H

#include <stdint.h>

struct connection;
struct worker;

/* Sends the replies of the connections on the worker's list `flush`. Connections that must wait for
 * the disk stay on the list: the worker is woken when the disk has made progress. */
void output_flush(struct worker *worker);
/* If the write lease was broken (write_lease_is_broken) since the journal was at the offset:
 * closes the client if it has written since then. It gets no reply, because it must not assume that
 * its writes succeeded. */
void output_close_writer(struct connection *connection, int64_t offset);
/* Sets the limit of the session's reply (reply.h) by the hard client-output-buffer-limit. To be
 * called before the connection's requests run. */
void output_set_limit(struct connection *connection);
/* Closes the client if its replies exceed client-output-buffer-limit, or 16 KB before it has
 * authenticated. Not for connections with a stream. */
void output_enforce_limit(struct connection *connection);
/* Frees the memory for replies if the client has sent nothing for some time. now: Unix time in
 * ms. */
void output_shrink_idle(struct connection *connection, int64_t now);
/* For an exit while workers are still running: no request that ends from now on gets a reply. Any
 * thread. */
void output_halt(void);

/* For DEBUG REPLYBUFFER; any thread. */
enum { OUTPUT_IDLE_MS = 5000, OUTPUT_NEVER_IDLE = -1 };
void output_set_idle_time(int64_t ms); /* after which output_shrink_idle frees memory */
void output_set_shrinking(bool on);    /* off: it does nothing */

#endif
