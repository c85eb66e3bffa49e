/* The command FAILOVER, for servers without a cluster: a primary hands over to one of its replicas
 * and loses no write. Functions may be called by any thread. */
#ifndef SERVER_REPLICATION_FAILOVER_H
#define SERVER_REPLICATION_FAILOVER_H

#include "server/request/call.h"

void failover_open(void); /* before the workers run */
void failover_run(struct call *call);

bool failover_is_on(void);
const char *failover_state(void); /* the word for INFO */

/* This node has connected to the target as its replica: the target is the primary now, or refuses
 * to be. For the thread of primary_link.c; they do nothing if no failover is under way. */
void failover_succeeded(void);
void failover_refused(const char *reason);
/* For the same thread: the target is still a replica, and has this offset. False: it has restarted
 * with older data, and the failover has been cancelled. */
bool failover_check_target(int64_t offset, struct error *error);

#endif
