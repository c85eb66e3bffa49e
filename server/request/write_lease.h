/* The write lease of a primary in a cluster: the time until which it may accept client writes
 * (cluster/lease.h says why). The bus thread renews it, but after the process was stopped or the
 * machine suspended, a worker may run first. So each worker compares the time with the lease
 * itself, before it runs requests and before it sends replies. While the lease is expired, writes
 * wait (CONDITION_NO_LEASE).
 *
 * All times are those of clock_boot_ms, so that a step of the wall clock extends no lease. */
#ifndef SERVER_REQUEST_WRITE_LEASE_H
#define SERVER_REQUEST_WRITE_LEASE_H

#include <stdint.h>

/* In the bus thread. end: INT64_MAX if this node needs no lease. While the cluster is down, writes
 * are refused and need not wait. */
void write_lease_set(int64_t end, bool is_down);

/* Before a worker runs requests: makes writes wait if the lease is over. Any thread. */
void write_lease_check(void);
bool write_lease_is_over(void); /* any thread */

/* A number that changes when this node loses its slots, or finds the cluster down, after its lease
 * was over, and when the lease ends while the cluster is down. Any thread. */
unsigned write_lease_losses(void);
/* Whether writes that began when the number was `losses` may have run after the end of the lease,
 * so that they must not be acknowledged: another node may have been the primary by then. Any
 * thread. */
bool write_lease_is_broken(unsigned losses);

#endif
