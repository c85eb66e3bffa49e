/* Whether a session's user may run a request. Checked when the request arrives, when EXEC runs it,
 * when a script calls it, and when it is tried again for a blocked client. A session without a user
 * (the primary's stream, a file being loaded) may do anything. Call these in the session's thread,
 * within a turn, and with the right number of arguments. */
#ifndef SERVER_DISPATCH_ACL_ACCESS_H
#define SERVER_DISPATCH_ACL_ACCESS_H

#include "server/acl/acl_log.h"
#include "server/acl/acl_users.h"

/* The permissions that a session had when its script or transaction began. They hold until its end,
 * so that an ACL SETUSER of another client cannot stop it halfway. */
struct acl_rights {
    const struct acl_user *user; /* NULL: unrestricted */
    struct acl_user *copy;       /* owned; NULL: `user` is valid only until the end of the turn */
};

static inline struct acl_rights acl_rights_of(const struct session *session)
{
    bool all = __builtin_expect(acl_session_is_unrestricted(session), 1);
    return (struct acl_rights){ .user = all ? NULL : acl_session_user(session) };
}
/* Before a suspension: makes them valid beyond this turn, until acl_rights_free. */
void acl_rights_keep(struct acl_rights *rights);
static inline void acl_rights_free(struct acl_rights *rights)
{
    if (rights->copy)
        acl_user_free(rights->copy);
    *rights = (struct acl_rights){};
}

/* The session of every call that has `in_script`. It has no account of its own. */
struct acl_script_session {
    struct session session;          /* must be first */
    const struct acl_rights *rights; /* of the script */
};

/* For dispatch. False: the error is in the reply. */
bool acl_allows_request(
    struct session *session, const struct command_entry *entry, const struct bytes *argv, int argc);
/* For EXEC, of a command that was allowed when it was queued. False: the error is in the reply. */
bool acl_allows_queued(struct session *session, const struct acl_rights *rights,
    const struct command_entry *entry, const struct bytes *argv, int argc);
/* For redis.call, with the session of the client that runs the script. Returns NULL, or the error
 * without a code. */
const char *acl_refuse_in_script(
    struct session *session, const struct acl_rights *rights, const struct call *nested);
/* For redis.acl_check_cmd: does not write to ACL LOG. */
bool acl_may_call(const struct session *session, const struct acl_rights *rights, unsigned database,
    const struct command_entry *entry, const struct bytes *argv, int argc);
/* For SORT with BY or GET: whether the user may read all keys. In a script or transaction, the
 * permissions at its start apply. */
bool acl_may_read_all(const struct call *call);

/* For AUTH and HELLO: gives the session this user. False: the attempt is in ACL LOG, and the error
 * is in the reply. */
bool acl_login(struct call *call, struct bytes name, struct bytes password);

#endif
