/* The ACL users of a node as the model keeps them, and how they differ between nodes or moments. */
#ifndef CONSOLE_MODEL_ACL_USERS_H
#define CONSOLE_MODEL_ACL_USERS_H

#include "common/buffer.h"

struct redisReply;

/* Writes lines "NAME RULES" for a reply to ACL LIST. Only 8 bits of each password hash are written,
 * as for directives. If the node denies the command, or the lines exceed 64 KB, writes a space and
 * that reason instead. Writes nothing for NULL and for other errors. */
void acl_users_write(const struct redisReply *reply, struct buffer *out);

/* Called for each difference, with the two halves of a sentence: "ann has changed" and "added
 * +set". The second half may be empty. */
typedef void acl_users_take(void *context, const char *what, const char *details);
/* Compares two such texts. There is no difference if either is empty. */
void acl_users_compare(
    struct bytes before, struct bytes after, acl_users_take *take, void *context);
/* Appends the names of the users that `users` has and `others` lacks, up to about 100 bytes
 * of them. Appends nothing if either text has no users. */
void acl_users_write_missing(struct bytes users, struct bytes others, struct buffer *out);
/* Whether a replica that logs in as this user is certain to be refused. False if the text has no
 * users. */
bool acl_users_deny_replication(struct bytes users, const char *name);

#endif
