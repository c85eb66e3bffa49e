/* Reads from many sockets, or writes to them, with one system call if the kernel has io_uring. For
 * small requests the system calls are a large part of the total cost. All operations are complete
 * when the call returns; libevent still finds out which sockets are ready. */
#ifndef SERVER_NET_SOCKET_BATCH_H
#define SERVER_NET_SOCKET_BATCH_H

#include <stddef.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <sys/uio.h>

enum { SOCKET_BATCH_MAX = 64 }; /* operations of one call */

/* A recv or a send that does not wait. */
struct socket_operation {
    int fd;
    bool send;
    struct iovec *views; /* the memory to receive into or to send; a recv has one view */
    size_t count;
    ssize_t result;        /* bytes; 0: the other side has closed; negative: -errno */
    struct msghdr message; /* for socket_batch_run */
};

struct socket_ring; /* used only by the thread that opened it */

/* NULL with errno if the kernel lacks the io_uring of Linux 6.0 or later, or does not permit it. */
struct socket_ring *socket_ring_open(void);
void socket_ring_close(struct socket_ring *ring); /* NULL is allowed */

/* Does all operations, at most SOCKET_BATCH_MAX. Never raises SIGPIPE. Without a ring (NULL) each
 * one is a system call. */
void socket_batch_run(struct socket_ring *ring, struct socket_operation *operations, size_t count);

#endif
