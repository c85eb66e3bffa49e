/* When certificates are loaded: at startup, by CONFIG SET, on SIGHUP and every
 * tls-auto-reload-interval. Also the TLS section of INFO. */
#ifndef SERVER_NET_TLS_RELOAD_H
#define SERVER_NET_TLS_RELOAD_H

#include "common/error.h"
#include <event2/event.h>

/* Loads the certificates, if TLS is on. base: the event loop of worker 0. Call it before any thread
 * runs, and before other modules register functions for the tls-* directives: when CONFIG SET calls
 * those, the certificates must be in force. */
bool tls_reload_open(struct event_base *base, struct error *error);

#endif
