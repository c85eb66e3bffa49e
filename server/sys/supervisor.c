/* systemd listens on a datagram socket of the Unix domain, with a path or an abstract name ('@').
 * One datagram is one message, so no connection is kept open. Messages are for information only: if
 * one cannot be delivered, the server continues. */
#include "server/sys/supervisor.h"

#include "server/sys/log.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* Written before any thread runs. */
static enum supervisor supervisor;
static struct sockaddr_un notify = { .sun_family = AF_UNIX };
static socklen_t notify_len;

static bool supervisor_find_upstart(void)
{
    if (!getenv("UPSTART_JOB"))
        return false;
    unsetenv("UPSTART_JOB");
    return true;
}

static bool supervisor_find_systemd(void)
{
    const char *path = getenv("NOTIFY_SOCKET");
    if (!path || (path[0] != '/' && path[0] != '@') || !path[1])
        return false;
    size_t len = strlen(path);
    if (len >= sizeof(notify.sun_path)) {
        log_write(LOG_WARNING,
            "The socket path in the environment variable NOTIFY_SOCKET is too long: %s", path);
        return false;
    }
    memcpy(notify.sun_path, path, len + 1);
    notify_len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
    if (path[0] == '@')
        notify.sun_path[0] = '\0';
    unsetenv("NOTIFY_SOCKET");
    return true;
}

bool supervisor_detect(enum supervisor wanted)
{
    bool any = wanted == SUPERVISOR_AUTO;
    supervisor = SUPERVISOR_NONE;
    if ((any || wanted == SUPERVISOR_UPSTART) && supervisor_find_upstart())
        supervisor = SUPERVISOR_UPSTART;
    else if ((any || wanted == SUPERVISOR_SYSTEMD) && supervisor_find_systemd())
        supervisor = SUPERVISOR_SYSTEMD;
    if (supervisor != SUPERVISOR_NONE) {
        log_write(LOG_NOTICE, "Supervised by %s",
            supervisor == SUPERVISOR_UPSTART ? "upstart" : "systemd");
        supervisor_notify("STATUS=Loading");
    } else if (wanted == SUPERVISOR_UPSTART) {
        log_write(LOG_WARNING,
            "supervised is set to upstart, but the environment variable UPSTART_JOB is missing");
    } else if (wanted == SUPERVISOR_SYSTEMD) {
        log_write(LOG_WARNING,
            "supervised is set to systemd, but the environment variable NOTIFY_SOCKET is missing");
    }
    return supervisor != SUPERVISOR_NONE;
}

void supervisor_signal_upstart(void)
{
    if (supervisor == SUPERVISOR_UPSTART)
        raise(SIGSTOP);
}

void supervisor_notify(const char *lines)
{
    if (supervisor != SUPERVISOR_SYSTEMD)
        return;
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 ||
        sendto(fd, lines, strlen(lines), MSG_NOSIGNAL, (struct sockaddr *)&notify, notify_len) < 0)
        log_write(LOG_WARNING, "Cannot notify systemd of \"%s\": %s", lines, strerror(errno));
    if (fd >= 0)
        close(fd);
}
