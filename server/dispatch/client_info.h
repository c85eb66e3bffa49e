/* The line about a client in CLIENT LIST, CLIENT INFO and ACL LOG. */
#ifndef SERVER_DISPATCH_CLIENT_INFO_H
#define SERVER_DISPATCH_CLIENT_INFO_H

#include "common/buffer.h"
#include "server/request/session.h"

/* Appends the line, without a line end. In the session's thread. now: Unix time in ms. */
void client_describe(struct buffer *out, const struct session *session, int64_t now);
/* Appends the letters of its field `flags`. Like the next function, in the session's thread. */
void client_append_flags(struct buffer *out, const struct session *session);
/* The letters of its field `capa`; a constant. */
const char *client_capabilities(const struct session *session);

#endif
