#include "server/transport/tls_failures.h"

#include "common/error.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/socket.h"
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

enum { QUIET_MS = 10000, WARNINGS_MAX = 16 };

static _Atomic uint64_t failures;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct warning {
    int64_t quiet_until; /* monotonic ms */
    struct error cause;
} warnings[WARNINGS_MAX]; /* guarded by mutex */

static bool tls_failures_may_warn(const char *what, const char *cause)
{
    int64_t now = clock_monotonic_ms();
    struct warning next = { now + QUIET_MS }, *unused = NULL;
    error_set(&next.cause, "%s %s", what, cause);
    bool repeats = false;
    pthread_mutex_lock(&mutex);
    for (struct warning *at = warnings; at < warnings + WARNINGS_MAX; at++)
        if (at->quiet_until <= now)
            unused = at;
        else
            repeats = repeats || strcmp(at->cause.text, next.cause.text) == 0;
    if (unused && !repeats)
        *unused = next;
    pthread_mutex_unlock(&mutex);
    return unused && !repeats;
}

void tls_failures_report(const char *what, int fd, const char *cause)
{
    struct sockaddr_storage address = {};
    socklen_t len = sizeof(address);
    char peer[64] = "(address unknown)";
    bool loopback;
    /* Unlike getpeername, this also works after the peer has reset the connection. It refuses a
     * length that is greater than the address. */
    if (getsockname(fd, (struct sockaddr *)&address, &len) == 0 && address.ss_family != AF_UNIX &&
        getsockopt(fd, SOL_SOCKET, SO_PEERNAME, &address, &len) == 0)
        socket_name(&address, peer, sizeof(peer), &loopback);
    atomic_fetch_add(&failures, 1);
    log_write(tls_failures_may_warn(what, cause) ? LOG_WARNING : LOG_VERBOSE,
        "TLS failed on %s %s: %s", what, peer, cause);
}

uint64_t tls_failures_count(void)
{
    return atomic_load(&failures);
}

void tls_failures_reset(void)
{
    atomic_store(&failures, 0);
}
