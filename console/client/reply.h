/* Reads replies of nodes. All functions check the type, and take NULL for no reply. */
#ifndef CONSOLE_CLIENT_REPLY_H
#define CONSOLE_CLIENT_REPLY_H

#include "common/bytes.h"
#include <hiredis/hiredis.h>
#include <stdint.h>

bool reply_is_ok(const redisReply *reply);                      /* +OK */
bool reply_is_error(const redisReply *reply);                   /* -... */
bool reply_error_is(const redisReply *reply, const char *code); /* the error's first word */
/* Whether a node has replied to CLUSTER SAVECONFIG that it couldn't write nodes.conf. */
bool reply_is_failed_save(const redisReply *reply);
/* Whether there is no reply, or BUSY or LOADING, so that the same request may succeed later. */
bool reply_is_temporary(const redisReply *reply);
/* If the text of an error says that a node can't read a dumped value, returns the reason, which only
 * slotd gives and is otherwise empty. For other errors, its data is NULL. */
struct bytes reply_bad_format_reason(struct bytes error);
/* The text of a string, status or error; false for anything else. */
bool reply_text(const redisReply *reply, struct bytes *text);
/* Finds "name:value" in a reply to INFO or CLUSTER INFO. Returns false if there is no such line. */
bool reply_field(struct bytes info, const char *name, struct bytes *value);
int64_t reply_field_number(struct bytes info, const char *name, int64_t otherwise);
/* How often a command was called, according to INFO commandstats; 0 if it isn't listed. The name is
 * in lower case, and `info` must be followed by a NUL byte. */
int64_t reply_command_calls(struct bytes info, const char *command);
/* Takes the next "name=value" off a line of CLIENT LIST, which has spaces between them; false at
 * the line's end. */
bool reply_next_client_field(struct bytes *line, struct bytes *name, struct bytes *value);

/* MOVED and ASK: "MOVED 3999 127.0.0.1:6381". */
struct reply_redirect {
    bool ask;
    unsigned slot;
    char host[256]; /* empty: that of the node that answered */
    uint16_t port;
};
bool reply_redirect_parse(const redisReply *reply, struct reply_redirect *redirect);
/* Reads the reply to TIME, as milliseconds since 1970. False: it is something else, or NULL. */
bool reply_time(const redisReply *reply, int64_t *ms);

#endif
