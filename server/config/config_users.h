/* The `user` lines of redis.conf. The configuration only keeps them; the ACLs read and write them
 * (config_user_lines and config_on_rewrite in config.h). */
#ifndef SERVER_CONFIG_CONFIG_USERS_H
#define SERVER_CONFIG_CONFIG_USERS_H

#include "common/buffer.h"

void config_users_clear(void);
/* Keeps a line, for config_user_lines. */
void config_users_add_line(const struct bytes *words, size_t count);
/* Appends the lines for the users as they are now. False: no function is registered with
 * config_on_rewrite, and the lines in the file stay as they are. */
bool config_users_write(struct buffer *out);

#endif
