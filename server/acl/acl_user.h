/* An ACL user: passwords, and selectors that say what the user may do. Users are built by rules
 * ("+get", "~k*", ">secret").
 *
 * Once a user is published (acl_users.h) it never changes. To change it, copy it, change the copy
 * and publish that.
 *
 * Commands are stored by their ids in the command table, which must exist before the first user. */
#ifndef SERVER_ACL_ACL_USER_H
#define SERVER_ACL_ACL_USER_H

#include "common/buffer.h"
#include "common/error.h"
#include <stdint.h>

enum { ACL_HASH_SIZE = 32 }; /* SHA-256 */

enum acl_user_flag {
    ACL_ON = 1,
    ACL_NOPASS = 2, /* any password is accepted */
    ACL_SANITIZE = 4,
    ACL_SKIP_SANITIZE = 8,
};

enum acl_selector_flag {
    ACL_ALL_COMMANDS = 1,
    ACL_ALL_KEYS = 2,
    ACL_ALL_CHANNELS = 4,
    ACL_FUTURE_COMMANDS = 8, /* new commands are allowed as well: the rules started with +@all */
    ACL_ALL_DATABASES = 16,
};

enum acl_access { ACL_READ = 1, ACL_WRITE = 2 };

struct acl_pattern {
    unsigned access; /* enum acl_access; 0 for channels and rules */
    size_t len;
    char *text; /* owned */
};

struct acl_patterns {
    struct acl_pattern *items; /* owned; in the order in which they were added */
    size_t count;
};

/* A rule such as +select|0: the command is allowed only with this first argument. */
struct acl_first_arg {
    unsigned command;
    char *text; /* owned */
};

struct acl_selector {
    unsigned flags;     /* enum acl_selector_flag */
    uint64_t *commands; /* owned; one bit for each command id */
    struct acl_first_arg *first_args;
    size_t first_arg_count;
    /* The rules about commands since the last +@all or -@all, such as "-@slow" and "+get", without
     * those that a later one has made irrelevant. */
    struct acl_patterns rules;
    struct acl_patterns keys, channels;
    unsigned *databases; /* owned; in ascending order, each once */
    size_t database_count;
};

struct acl_user {
    unsigned flags;                            /* enum acl_user_flag */
    unsigned char (*passwords)[ACL_HASH_SIZE]; /* owned */
    size_t password_count;
    struct acl_selector
        *selectors; /* owned; the first one always exists: rules without parentheses change it */
    size_t selector_count;
};

/* Creates a user that is off and may do nothing, except use channels as acl-pubsub-default says. */
struct acl_user *acl_user_create(void);
/* Creates the default user as it is without any configuration: on, without a password, and allowed
 * to do everything. */
struct acl_user *acl_user_create_default(void);
struct acl_user *acl_user_copy(const struct acl_user *user);
void acl_user_free(struct acl_user *user);
/* Whether users may have this name: it has no white space and no zero bytes. */
bool acl_user_is_valid_name(struct bytes name);

/* Applies one rule of ACL SETUSER. A selector "(+get ~k*)" is one rule. False: the user is
 * unchanged, and *error has the reason in Redis's words. */
bool acl_user_apply(struct acl_user *user, struct bytes rule, struct error *error);
/* Joins the words of the next rule: a selector may consist of several words ("(+get", "~k*)"). Puts
 * the rule that starts at words[at] into *rule and returns the index after it. *unmatched is set if
 * a selector has no closing parenthesis; *rule is then its first word. */
size_t acl_rule_next(
    const struct bytes *words, size_t count, size_t at, struct buffer *rule, bool *unmatched);
/* Applies all rules in `words` and stops at the first wrong one, which is then in *culprit. The
 * caller always frees *culprit. If a selector is not closed, no rule is applied. */
bool acl_user_apply_all(struct acl_user *user, const struct bytes *words, size_t count,
    struct buffer *culprit, bool *unmatched, struct error *error);

/* Writes the hash of a password, ACL_HASH_SIZE bytes, to `hash`. */
void acl_hash_password(struct bytes password, unsigned char *hash);
/* Whether the user accepts the password with this hash. The time does not depend on where two
 * hashes differ. */
bool acl_user_has_hash(const struct acl_user *user, const unsigned char *hash);
/* Whether one selector allows all commands, keys, channels and databases, so that requests need no
 * checks. */
bool acl_user_is_unrestricted(const struct acl_user *user);
static inline bool acl_selector_allows(const struct acl_selector *selector, unsigned id)
{
    return selector->commands[id / 64] >> id % 64 & 1;
}

/* --- The user as text: rules that build the same user. --- */

/* Appends all rules, for example "on nopass ~* &* +@all". */
void acl_user_describe(const struct acl_user *user, struct buffer *out);
/* Returns the name of the flag with this index, for ACL GETUSER and ACL LIST; NULL after the last
 * one. */
const char *acl_user_flag_name(const struct acl_user *user, unsigned index);
void acl_describe_commands(const struct acl_selector *selector, struct buffer *out);
void acl_describe_keys(const struct acl_selector *selector, struct buffer *out);
/* Appends the channel patterns, without "resetchannels". */
void acl_describe_channels(const struct acl_selector *selector, struct buffer *out);
/* Appends "alldbs", "db=0,1", or nothing if no database is allowed. */
void acl_describe_databases(const struct acl_selector *selector, struct buffer *out);
/* Appends the hash as 64 hexadecimal digits. */
void acl_describe_password(const unsigned char *hash, struct buffer *out);

#endif
