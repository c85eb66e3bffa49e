/* Checks whether a user may run a request. */
#ifndef SERVER_ACL_ACL_CHECK_H
#define SERVER_ACL_ACL_CHECK_H

#include "server/acl/acl_user.h"
#include "server/request/command.h"

/* In ascending order of precedence: if several selectors deny a request, the highest reason is
 * reported. */
enum acl_verdict {
    ACL_ALLOWED,
    ACL_DENIED_DATABASE,
    ACL_DENIED_COMMAND,
    ACL_DENIED_KEY,
    ACL_DENIED_CHANNEL
};

/* The number of arguments must have been checked. */
struct acl_request {
    const struct command_entry *entry;
    const struct bytes *argv;
    int argc;
    unsigned database;       /* in which it runs */
    unsigned database_count; /* of the server; at least 1 */
};

/* Returns ACL_ALLOWED if one of the user's selectors allows the command and all its databases, keys
 * and channels. Otherwise *position is the index of the denied argument, or 0 if it is the command
 * or a database that the request doesn't name. */
enum acl_verdict acl_check(
    const struct acl_user *user, const struct acl_request *request, int *position);
/* Whether a selector allows the request and also reading every key. SORT needs this for BY and GET
 * patterns. */
bool acl_check_reads_all(const struct acl_user *user, const struct acl_request *request);
/* Whether the user may subscribe to the channel or, if is_pattern, to the pattern. */
bool acl_check_channel(const struct acl_user *user, struct bytes channel, bool is_pattern);

#endif
