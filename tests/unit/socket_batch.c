/* Reads from many sockets and writes to them, with io_uring and with a system call for each. */
#include "server/net/socket_batch.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

TestSuite(socket_batch, .timeout = 20);

enum { PAIRS = 8 };

static int near_ends[PAIRS], far_ends[PAIRS]; /* of pairs of connected sockets */

static void open_pairs(void)
{
    for (int i = 0; i < PAIRS; i++) {
        int ends[2];
        cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
        near_ends[i] = ends[0];
        far_ends[i] = ends[1];
    }
}

static struct socket_operation operation_of(int fd, bool send, struct iovec *views, size_t count)
{
    return (struct socket_operation){ .fd = fd, .send = send, .views = views, .count = count };
}

/* Sends "some text " to the even ones, and "some text N" in two parts to the odd ones. */
static void send_to_all(struct socket_ring *ring)
{
    struct socket_operation operations[PAIRS];
    struct iovec views[PAIRS][2];
    char texts[PAIRS][2] = {};
    for (int i = 0; i < PAIRS; i++) {
        texts[i][0] = (char)('0' + i);
        views[i][0] = (struct iovec){ "some text ", 10 };
        views[i][1] = (struct iovec){ texts[i], 1 };
        operations[i] = operation_of(near_ends[i], true, views[i], 1 + (size_t)i % 2);
    }
    socket_batch_run(ring, operations, PAIRS);
    for (int i = 0; i < PAIRS; i++) {
        char text[32] = "";
        cr_assert_eq(operations[i].result, 10 + i % 2);
        cr_assert_eq(read(far_ends[i], text, sizeof(text) - 1), 10 + i % 2);
        cr_assert_eq(strncmp(text, "some text ", 10), 0);
        cr_assert_eq(text[10], i % 2 ? '0' + i : '\0');
    }
}

/* The first socket has received something, the second was closed by its other end, and the others
 * have nothing to read. */
static void receive_from_all(struct socket_ring *ring)
{
    struct socket_operation operations[PAIRS];
    struct iovec views[PAIRS];
    char texts[PAIRS][32] = { "" };
    cr_assert_eq(write(far_ends[0], "hello", 5), 5);
    close(far_ends[1]);
    for (int i = 0; i < PAIRS; i++) {
        views[i] = (struct iovec){ texts[i], sizeof(texts[i]) };
        operations[i] = operation_of(near_ends[i], false, &views[i], 1);
    }
    socket_batch_run(ring, operations, PAIRS);
    cr_assert_eq(operations[0].result, 5);
    cr_assert_str_eq(texts[0], "hello");
    cr_assert_eq(operations[1].result, 0);
    for (int i = 2; i < PAIRS; i++)
        cr_assert_eq(operations[i].result, -EAGAIN);
}

/* A socket takes as much as fits into its buffer, and then nothing (EAGAIN). If the other end is
 * closed, the result is EPIPE, and no SIGPIPE comes. */
static void send_to_full_and_closed_sockets(struct socket_ring *ring)
{
    static char large[4 * 1024 * 1024];
    struct iovec view = { large, sizeof(large) };
    close(far_ends[3]);
    for (int round = 0; round < 2; round++) {
        struct socket_operation operations[] = { operation_of(near_ends[2], true, &view, 1),
            operation_of(near_ends[3], true, &view, 1) };
        socket_batch_run(ring, operations, 2);
        if (round == 0)
            cr_assert(operations[0].result > 0 && operations[0].result < (ssize_t)sizeof(large));
        else
            cr_assert_eq(operations[0].result, -EAGAIN);
        cr_assert_eq(operations[1].result, -EPIPE);
    }
}

static void run_all(struct socket_ring *ring)
{
    open_pairs();
    send_to_all(ring);
    receive_from_all(ring);
    send_to_full_and_closed_sockets(ring);
}

Test(socket_batch, sends_and_receives_without_io_uring)
{
    run_all(NULL);
}

Test(socket_batch, sends_and_receives_with_io_uring)
{
    struct socket_ring *ring = socket_ring_open();
    if (!ring)
        cr_skip_test("this kernel offers no io_uring: %s", strerror(errno));
    run_all(ring);
    socket_ring_close(ring);
}
