/* The table of all users. An account is a name and its current user; a session points to the
 * account that it has authenticated as. Commands read the user without a lock: it never changes,
 * and it is freed only after every turn that could read it has ended. */
#ifndef SERVER_ACL_ACL_USERS_H
#define SERVER_ACL_ACL_USERS_H

#include "server/acl/acl_check.h"
#include "server/request/session.h"
#include "server/type/dict.h"

struct acl_account {
    /* Written with the mutex of the table held; read within a turn, or with the mutex held. */
    struct acl_user *_Atomic user;
    atomic_bool unrestricted; /* the user is unrestricted; changes together with `user` */
    atomic_bool deleted;      /* sessions that still have it must be closed */
    atomic_uint refs;         /* references: sessions, and the table until the account is deleted */
    char name[];              /* never changes */
};

/* Creates the default user, then loads the users of the configuration or the aclfile. False: the
 * process must not start, and *error has the reason. After command_table_init, before any thread
 * runs. */
bool acl_users_init(struct error *error);

/* --- Sessions. Call these in the thread of the session. --- */

/* For a new or reset client: sets the default user, and authenticates the session if that user
 * needs no password. */
void acl_session_begin(struct session *session);
/* Gives `copy` the account of `session`, until acl_session_end. */
void acl_session_copy(struct session *copy, const struct session *session);
void acl_session_end(struct session *session);
/* For AUTH: switches the session to the user if the password is right. */
bool acl_session_authenticate(struct session *session, struct bytes name, struct bytes password);
/* For a client whose certificate names a user: switches the session to that user, without a
 * password. False: the user does not exist or is disabled. */
bool acl_session_log_in(struct session *session, struct bytes name);
/* Whether the default user has the flag nopass. */
bool acl_default_is_nopass(void);
const char *acl_session_user_name(
    const struct session *session); /* "default" for a session without an account */
static inline bool acl_session_is_unrestricted(const struct session *session)
{
    return !session->account ||
           atomic_load_explicit(&session->account->unrestricted, memory_order_relaxed);
}
static inline bool acl_session_is_deleted(const struct session *session)
{
    return session->account && atomic_load(&session->account->deleted);
}
/* Returns the session's user, valid until the end of the turn. The session must have an account:
 * file loaders and the connection to the primary have none. */
static inline const struct acl_user *acl_session_user(const struct session *session)
{
    return atomic_load_explicit(&session->account->user, memory_order_acquire);
}
/* Whether the session must be closed, because its user was deleted or may no longer use a channel
 * that the session has subscribed to. In the session's thread, within a turn or outside. */
bool acl_session_must_close(const struct session *session);
/* Closes all sessions for which acl_session_must_close is true, except the one with this ID.
 * Returns at once. When they have been closed, a worker calls `done`, unless it is NULL. Any
 * thread. */
void acl_sessions_close_denied(uint64_t except, void (*done)(void *arg), void *arg);

/* --- Users by name. Any thread. Names contain no spaces and no zero bytes. --- */

bool acl_users_has(struct bytes name);
/* Returns a copy that the caller frees; NULL: there is no such user. */
struct acl_user *acl_users_copy(struct bytes name);
/* For ACL SETUSER: changes a user or creates one. Applies all rules or none. See acl_user_apply_all
 * for the parameters. *is_new: there was no such user. */
bool acl_users_set(struct bytes name, const struct bytes *words, size_t count, bool *is_new,
    struct buffer *culprit, bool *unmatched, struct error *error);
/* False: there is no such user, or it is the default user. */
bool acl_users_delete(struct bytes name);
/* Waits until all turns that began before this call have ended. After that no command runs that was
 * allowed by a replaced or deleted user. Not within a turn. */
void acl_users_wait_for_turns(void);
/* Visits all users in the order of their names. visit must not call functions of this header: the
 * table is locked. */
void acl_users_each(
    void (*visit)(void *arg, const char *name, const struct acl_user *user), void *arg);
/* Appends a line "user NAME RULES" for each user. */
void acl_users_write(struct buffer *out);

/* The users of a file before they replace the current ones. */
struct acl_loaded {
    struct acl_loaded_user {
        char *name;            /* owned */
        struct acl_user *user; /* owned */
    } *items;                  /* owned */
    size_t count;
    struct dict names; /* the extra bytes of each are its index in `items`, a size_t */
};
/* Returns the new user, which has no rules. The name must not be there yet. */
struct acl_user *acl_loaded_add(struct acl_loaded *loaded, struct bytes name);
bool acl_loaded_has(const struct acl_loaded *loaded, struct bytes name);
void acl_loaded_free(struct acl_loaded *loaded);
/* Replaces all users by those of `loaded`, which is emptied. Sessions of users that are the same as
 * before stay; all others, except those of the default user, must be closed. If `loaded` has no
 * default user, that user is reset to its defaults. */
void acl_users_replace(struct acl_loaded *loaded);

#endif
