/* The listening sockets, before clients can reach them. */
#include "server/net/listener.h"

#include "server/config/config.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <dlfcn.h>
#include <event2/event.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

static mode_t mode_at_listen;

/* Overrides the C library's function in this program, and records the mode of the Unix socket. */
int listen(int fd, int backlog)
{
    struct sockaddr_un address;
    socklen_t len = sizeof(address);
    struct stat file;
    if (getsockname(fd, (struct sockaddr *)&address, &len) == 0 && address.sun_family == AF_UNIX &&
        stat(address.sun_path, &file) == 0)
        mode_at_listen = file.st_mode & 0777;
    int (*real)(int, int) = dlsym(RTLD_NEXT, "listen");
    return real(fd, backlog);
}

/* A Unix socket with "unixsocketperm 700" is never open to others, not even for a moment. */
Test(listener, unix_socket_has_its_mode_before_it_listens)
{
    struct error error = { "" };
    const char *path = scratch_path("socket");
    char *argv[] = { "--port", "0", "--unixsocket", (char *)path, "--unixsocketperm", "700" };
    cr_assert(config_load(NULL, 6, argv, &error), "%s", error.text);
    umask(0);
    struct event_base *base = event_base_new();
    cr_assert(listener_open(base, &error), "%s", error.text);
    cr_expect_eq(mode_at_listen, 0700, "the mode was %o", mode_at_listen);
    listener_close();
    event_base_free(base);
}
