#include "server/net/socket_batch.h"

#include "common/memory.h"
#include <errno.h>
#include <liburing.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

struct socket_ring {
    struct io_uring ring;
};

struct socket_ring *socket_ring_open(void)
{
    struct socket_ring *ring = memory_alloc(sizeof(*ring));
    /* An operation that fails does not stop the others; only this thread uses the ring. */
    unsigned flags = IORING_SETUP_SUBMIT_ALL | IORING_SETUP_SINGLE_ISSUER;
    int error = io_uring_queue_init(SOCKET_BATCH_MAX, &ring->ring, flags);
    if (error < 0) {
        free(ring);
        errno = -error;
        return NULL;
    }
    io_uring_register_ring_fd(&ring->ring); /* a little faster; not required */
    return ring;
}

void socket_ring_close(struct socket_ring *ring)
{
    if (ring)
        io_uring_queue_exit(&ring->ring);
    free(ring);
}

enum { FLAGS = MSG_DONTWAIT | MSG_NOSIGNAL };

static struct msghdr *socket_batch_message(struct socket_operation *operation)
{
    operation->message =
        (struct msghdr){ .msg_iov = operation->views, .msg_iovlen = operation->count };
    return &operation->message;
}

/* Makes the system calls directly: in a program with threads, glibc's functions are cancellation
 * points, which costs time. */
static void socket_batch_run_one(struct socket_operation *operation)
{
    const struct iovec *view = operation->views;
    ssize_t result;
    if (operation->count > 1)
        result = syscall(SYS_sendmsg, operation->fd, socket_batch_message(operation), FLAGS);
    else
        result = syscall(operation->send ? SYS_sendto : SYS_recvfrom, operation->fd, view->iov_base,
            view->iov_len, FLAGS, NULL, NULL);
    operation->result = result < 0 ? -errno : result;
}

static void socket_batch_submit(struct io_uring *ring, struct socket_operation *operation)
{
    struct io_uring_sqe *entry = io_uring_get_sqe(ring);
    const struct iovec *view = operation->views;
    if (operation->count > 1)
        io_uring_prep_sendmsg(entry, operation->fd, socket_batch_message(operation), FLAGS);
    else if (operation->send)
        io_uring_prep_send(entry, operation->fd, view->iov_base, view->iov_len, FLAGS);
    else
        io_uring_prep_recv(entry, operation->fd, view->iov_base, view->iov_len, FLAGS);
    io_uring_sqe_set_data(entry, operation);
}

void socket_batch_run(struct socket_ring *ring, struct socket_operation *operations, size_t count)
{
    if (!ring || count == 1) {
        for (size_t i = 0; i < count; i++)
            socket_batch_run_one(&operations[i]);
        return;
    }
    for (size_t i = 0; i < count; i++)
        socket_batch_submit(&ring->ring, &operations[i]);
    /* No operation blocks, so all are usually done after one call. After a signal, or if the kernel
     * is short of memory, the call may return earlier. */
    for (size_t done = 0; done < count;) {
        int error = io_uring_submit_and_wait(&ring->ring, (unsigned)(count - done));
        if (error < 0 && error != -EINTR && error != -EAGAIN && error != -EBUSY)
            /* a worker that loops here would serve no client, while its node seems alive */
            abort();
        unsigned head, seen = 0;
        struct io_uring_cqe *completion;
        io_uring_for_each_cqe(&ring->ring, head, completion)
        {
            struct socket_operation *operation = io_uring_cqe_get_data(completion);
            operation->result = completion->res;
            seen++;
        }
        io_uring_cq_advance(&ring->ring, seen);
        done += seen;
    }
}
