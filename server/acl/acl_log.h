/* The entries of ACL LOG: denied requests and failed logins, the newest first. Any thread. */
#ifndef SERVER_ACL_ACL_LOG_H
#define SERVER_ACL_ACL_LOG_H

#include "server/request/call.h"

enum acl_reason {
    ACL_REASON_COMMAND,
    ACL_REASON_KEY,
    ACL_REASON_CHANNEL,
    ACL_REASON_DATABASE,
    ACL_REASON_AUTH,
    ACL_REASON_CERTIFICATE
};
enum acl_context { ACL_TOPLEVEL, ACL_IN_MULTI, ACL_IN_SCRIPT };

/* Counts a denial and adds it to the log. A denial that equals an entry of the last minute is
 * counted in that entry. object: the command, key, channel or database that was denied. client:
 * its line in CLIENT LIST. Of each text at most 4096 bytes are kept. */
void acl_log_add(enum acl_reason reason, enum acl_context context, struct bytes object,
    struct bytes user, struct bytes client);
/* Replies with the newest `count` entries, for ACL LOG. */
void acl_log_reply(struct call *call, size_t count);
void acl_log_reset(void);
/* Registers the counters of denials in INFO; before any thread runs. */
void acl_log_init(void);
/* For CONFIG RESETSTAT. */
void acl_log_reset_counters(void);

#endif
