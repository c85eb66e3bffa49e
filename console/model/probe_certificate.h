/* When the certificate of a polled node expires. A connection knows only the certificate that it
 * was opened with. So while that one is due for renewal, a second connection checks periodically
 * whether it has been renewed. The first connection stays open: if the certificate expires, the
 * node could not be polled on a new one. */
#ifndef CONSOLE_MODEL_PROBE_CERTIFICATE_H
#define CONSOLE_MODEL_PROBE_CERTIFICATE_H

#include <stdint.h>

struct client_node;

/* All zeroes at first. Must not move. */
struct probe_certificate {
    struct client_node *connection; /* owned; NULL: nothing is being looked up */
    int64_t first;                  /* expiry of the polled connection's certificate */
    int64_t end;                    /* expiry of the newest certificate seen */
    int64_t looked_at;              /* client_now() */
};

/* To be called with each poll. Returns seconds since 1970; 0: the node has shown no certificate. */
int64_t probe_certificate_end(
    struct probe_certificate *certificate, const struct client_node *polled);

#endif
