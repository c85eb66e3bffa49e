/* Builds the selectors of a user from rules. Only for the files acl_*.c; see acl_user.h. */
#ifndef SERVER_ACL_ACL_SELECTOR_H
#define SERVER_ACL_ACL_SELECTOR_H

#include "server/acl/acl_user.h"

/* Starts a selector that allows no commands and no keys, all databases, and all channels if
 * acl-pubsub-default is allchannels. */
void acl_selector_init(struct acl_selector *selector);
void acl_selector_copy(struct acl_selector *to, const struct acl_selector *from);
void acl_selector_free(struct acl_selector *selector);
/* Applies one rule about commands, keys, channels or databases. False: the selector is unchanged
 * and *error is set. */
bool acl_selector_apply(struct acl_selector *selector, struct bytes rule, struct error *error);

/* Allows or denies all commands. */
void acl_selector_set_all(struct acl_selector *selector, bool allow);
/* Returns the categories of a command as bits. */
uint32_t acl_command_categories(unsigned id);
/* Whether the text has white space or zero bytes: it could not be saved in an aclfile. */
bool acl_selector_has_spaces(struct bytes text);
void acl_patterns_clear(struct acl_patterns *patterns);

#endif
