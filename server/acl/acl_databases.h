/* The databases that a selector allows: the rules db=0,1, alldbs and resetdbs. Only for the files
 * acl_*.c; see acl_user.h. */
#ifndef SERVER_ACL_ACL_DATABASES_H
#define SERVER_ACL_ACL_DATABASES_H

#include "server/acl/acl_check.h"

void acl_databases_allow_all(struct acl_selector *selector);
void acl_databases_reset(struct acl_selector *selector);
/* Replaces the selector's databases by a list such as "0,1". They need not exist. False: the
 * selector is unchanged, and *error is set. */
bool acl_databases_set(struct acl_selector *selector, struct bytes list, struct error *error);
/* Whether the selector allows all databases that the request uses. If not, *position is the index
 * of the argument that names a denied one, or 0. */
bool acl_databases_allow(
    const struct acl_selector *selector, const struct acl_request *request, int *position);

#endif
