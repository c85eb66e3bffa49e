/* The filters of CLIENT LIST and CLIENT KILL, which select connections by their properties. */
#ifndef SERVER_COMMAND_CLIENT_FILTER_H
#define SERVER_COMMAND_CLIENT_FILTER_H

#include "server/request/call.h"

/* Immutable once created, so any thread may read it. */
struct client_filter;

/* Parses the filters from argv[2] on, for the client of the call. kills: for CLIENT KILL, which
 * skips that client unless SKIPME says otherwise, and which also takes a single address. The caller
 * frees the result. NULL: the error is in the reply. */
struct client_filter *client_filter_parse(struct call *call, bool kills);
void client_filter_free(struct client_filter *filter);

/* Whether all filters accept the session. now: Unix time in ms. In the session's thread. */
bool client_filter_matches(
    const struct client_filter *filter, const struct session *session, int64_t now);
/* Whether any filter explicitly selects the connection to the primary when it matches: a filter on
 * its type, its flag M, an address or an ID. */
bool client_filter_is_specific(const struct client_filter *filter);

#endif
