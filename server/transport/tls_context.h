/* The certificates, keys and settings of the tls-* directives, as OpenSSL contexts. New connections
 * use those that were loaded last; a connection keeps the ones with which it began. */
#ifndef SERVER_TRANSPORT_TLS_CONTEXT_H
#define SERVER_TRANSPORT_TLS_CONTEXT_H

#include "common/buffer.h"
#include "common/error.h"
#include <openssl/types.h>

/* Whether a directive switches TLS on for some kind of connection. Any thread. */
bool tls_context_is_needed(void);

/* Reads the files and puts them in force, together with the other directives. If TLS is not needed,
 * what was loaded stays, since CONFIG SET may still fail and switch it on again. False: nothing has
 * changed, and the error names the directive, the file and the cause. Call it before any thread
 * runs, or with config_change_lock held. */
bool tls_context_load(struct error *error);
/* Whether a file has changed since the last successful load. The same lock must be held. */
bool tls_context_files_changed(void);

/* Returns the state for a new connection, which the caller frees with SSL_free. NULL: nothing is
 * loaded. Any thread. */
SSL *tls_context_new_connection(bool outgoing);

/* Appends the serial numbers of the certificates and their remaining time for INFO. Any thread. */
void tls_context_append_info(struct buffer *out);

/* For messages: "/O=Example/CN=node1" with unprintable bytes escaped, "2027-01-31 12:00:00 UTC". */
struct tls_text {
    char text[128];
};
struct tls_text tls_context_name_text(const X509_NAME *name);
struct tls_text tls_context_time_text(const ASN1_TIME *time);

#endif
