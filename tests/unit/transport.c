/* TLS between two transports in one process: short writes, split records and hostile bytes. */
#include "server/transport/transport.h"

#include "server/config/config.h"
#include "server/transport/tls_context.h"
#include "tests/support/pki.h"
#include "tests/support/wait.h"
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

static unsigned seed = 1;
static struct transport near, far; /* near has accepted the connection */

static size_t pick_below(size_t limit)
{
    return (size_t)rand_r(&seed) % limit;
}

static void load(const char *protocols)
{
    struct error error;
    signal(SIGPIPE, SIG_IGN);
    pki_begin();
    cr_assert(config_load(NULL, 0, NULL, &error));
    config_set_number(CONFIG_TLS_PORT, 1);
    config_set_text(CONFIG_TLS_CERT_FILE, pki_path("node"));
    config_set_text(CONFIG_TLS_KEY_FILE, pki_path("node"));
    config_set_text(CONFIG_TLS_CA_CERT_FILE, pki_path("ca"));
    config_set_text(CONFIG_TLS_PROTOCOLS, protocols);
    cr_assert(tls_context_load(&error), "%s", error.text);
}

static void open_sockets(void)
{
    int fds[2], small = 4096;
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    for (int i = 0; i < 2; i++)
        setsockopt(fds[i], SOL_SOCKET, SO_SNDBUF, &small, sizeof(small));
    near = (struct transport){ fds[0] };
    far = (struct transport){ fds[1] };
}

static void open_pair(void)
{
    struct error error = { "" };
    struct buffer ticket = {};
    enum transport_progress a = TRANSPORT_WANTS_READ, b = a;
    open_sockets();
    for (int i = 0; i < 20; i++) {
        a = a == TRANSPORT_READY ? a : transport_handshake(&far, TRANSPORT_CONNECT, &error);
        b = b == TRANSPORT_READY ? b : transport_handshake(&near, TRANSPORT_ACCEPT_CLIENT, &error);
    }
    cr_assert(a == TRANSPORT_READY && b == TRANSPORT_READY, "%s", error.text);
    cr_assert_eq(transport_read(&far, &ticket, 8192), -EAGAIN);
    buffer_free(&ticket);
}

static void close_pair(void)
{
    transport_close(&near);
    transport_close(&far);
}

static bool is_readable(const struct transport *transport)
{
    return poll(&(struct pollfd){ transport->fd, POLLIN }, 1, 0) == 1;
}

/* Offers up to 70 KB in three pieces, directly or as a batch does. */
static size_t write_some(const char *data, size_t left)
{
    size_t len = 1 + pick_below(pick_below(2) ? 3 : pick_below(2) ? 3000 : 70000);
    len = len < left ? len : left;
    size_t first = pick_below(len + 1), second = pick_below(len - first + 1);
    struct iovec records, views[] = { { (void *)data, first }, { (void *)(data + first), second },
        { (void *)(data + first + second), len - first - second } };
    ssize_t result;
    if (pick_below(2) && transport_encrypt(&near, views, 3, &records)) {
        result = send(near.fd, records.iov_base, records.iov_len, 0);
        result = transport_note_sent(&near, result < 0 ? -errno : result);
    } else {
        result = transport_writev(&near, views, 3);
    }
    cr_assert(result == -EAGAIN || (result > 0 && (size_t)result <= len), "%zd", result);
    return result > 0 ? (size_t)result : 0;
}

Test(transport, behaves_like_a_socket)
{
    static char data[600 * 1000];
    for (size_t i = 0; i < sizeof(data); i++)
        data[i] = (char)pick_below(256);
    load("");
    open_pair();
    struct buffer in = {};
    size_t written = 0, refused = 0;
    /* Reads only when poll says so, and writes only what was not counted. */
    while (written < sizeof(data) || is_readable(&far)) {
        if (written < sizeof(data) && pick_below(2)) {
            size_t more = write_some(data + written, sizeof(data) - written);
            written += more;
            refused += more == 0;
            cr_assert(more > 0 || transport_memory(&near) > 0);
        } else if (is_readable(&far)) {
            ssize_t got = transport_read(&far, &in, 1 + pick_below(pick_below(2) ? 7 : 5000));
            cr_assert(got > 0 || got == -EAGAIN, "%s", transport_strerror(&far, got));
        }
    }
    cr_assert_gt(refused, 0);
    cr_assert_eq(transport_memory(&near), 0);
    cr_assert(in.len == sizeof(data) && memcmp(in.data, data, sizeof(data)) == 0);
    buffer_free(&in);
    close_pair();
}

Test(transport, reports_an_end_that_came_with_the_last_bytes)
{
    struct buffer in = {};
    load("");
    open_pair();
    int kept = dup(near.fd); /* so that only close_notify tells */
    cr_assert_eq(transport_write(&near, BYTES("last")), 4);
    transport_close(&near);
    cr_assert_eq(transport_read(&far, &in, 1000), 4);
    cr_assert(is_readable(&far));
    cr_assert_eq(transport_read(&far, &in, 1000), 0);
    close(kept);
    buffer_free(&in);
    close_pair();
}

enum { ROUNDS = 500 };

static void *write_rounds(void *arg)
{
    for (int sent = 0; sent < ROUNDS;)
        if (transport_write(&near, BYTES("x")) == 1)
            sent++;
        else
            poll(&(struct pollfd){ near.fd, POLLOUT }, 1, 10);
    return NULL;
}

Test(transport, one_thread_reads_while_another_writes)
{
    struct buffer there = {}, back = {};
    pthread_t writer;
    load("");
    open_pair();
    pthread_create(&writer, NULL, write_rounds, NULL);
    for (size_t echoed = 0; back.len < ROUNDS;) {
        poll((struct pollfd[]){ { far.fd, POLLIN }, { near.fd, POLLIN } }, 2, 10);
        ssize_t got = transport_read(&far, &there, 100);
        cr_assert(got > 0 || got == -EAGAIN);
        echoed += echoed < there.len && transport_write(&far, BYTES("y")) == 1;
        got = transport_read(&near, &back, 100);
        cr_assert(got > 0 || got == -EAGAIN);
    }
    pthread_join(writer, NULL);
    buffer_free(&there);
    buffer_free(&back);
    close_pair();
}

/* Takes what waits in the socket of `near` and sends it again, with a few bytes changed or cut
 * out. */
static void damage_input(void)
{
    char bytes[4096];
    ssize_t got = recv(near.fd, bytes, sizeof(bytes), 0);
    cr_assert_gt(got, 0);
    size_t len = (size_t)got, at = pick_below(pick_below(4) ? len : 5);
    if (pick_below(4))
        bytes[at] ^= (char)(1 + pick_below(255));
    else
        memmove(bytes + at, bytes + at + 1, --len - at);
    cr_assert_eq(send(far.fd, bytes, len, 0), (ssize_t)len);
}

static void fuzz_records(const char *protocols)
{
    load(protocols);
    int failures = 0;
    for (int round = 0; round < test_amount(40, 8); round++) {
        struct buffer in = {};
        open_pair();
        transport_write(&far, BYTES("SET a 1\r\n"));
        transport_write(&far, BYTES("SET b 2\r\n"));
        damage_input();
        shutdown(far.fd, SHUT_WR);
        ssize_t got;
        while ((got = transport_read(&near, &in, 1 + pick_below(100))) > 0 || got == -EAGAIN)
            ;
        failures += got == -EPROTO;
        /* Only the version in the header of a TLS 1.3 record may be ignored. */
        cr_assert(in.len % 9 == 0 && in.len <= 18 &&
                  (in.len == 0 || memcmp(in.data, "SET a 1\r\nSET b 2\r\n", in.len) == 0));
        cr_assert(got != -EPROTO || transport_write(&near, BYTES("+OK\r\n")) == -EPROTO);
        buffer_free(&in);
        close_pair();
    }
    cr_assert_gt(failures, 0);
}

Test(transport, delivers_nothing_of_a_damaged_record)
{
    fuzz_records("TLSv1.2");
    fuzz_records("TLSv1.3");
}

Test(transport, survives_damaged_handshakes)
{
    load("");
    int failures = 0;
    for (int round = 0; round < test_amount(100, 10); round++) {
        struct error error = { "" };
        open_sockets();
        transport_handshake(&far, TRANSPORT_CONNECT, &error);
        if (round % 4 == 0) { /* the second flight, with the certificate */
            transport_handshake(&near, TRANSPORT_ACCEPT_NODE, &error);
            transport_handshake(&far, TRANSPORT_CONNECT, &error);
        }
        damage_input();
        shutdown(far.fd, SHUT_WR);
        if (transport_handshake(&near, TRANSPORT_ACCEPT_NODE, &error) == TRANSPORT_FAILED) {
            cr_assert_str_not_empty(error.text);
            failures++;
        }
        close_pair();
    }
    cr_assert_gt(failures, 0);
}
