/* The replication protocol, byte for byte: the test is the primary of the node. */
#include "common/resp.h"
#include "common/words.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <linux/sockios.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

TestSuite(psync_replica, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

#define SELECT_0 "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n"
#define SET_K(value) "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n" value "\r\n"

static bool is_slotd(struct node *node)
{
    return strstr(node_program(node), "redis-server") == NULL;
}

struct fake_primary {
    int listener, fd, port;
    struct buffer input;
    struct resp_reader reader;
    size_t taken; /* the length of the last returned request, which is still in the input */
};

static struct fake_primary *fake_primary_open(void)
{
    struct fake_primary *fake = calloc(1, sizeof(*fake));
    cr_assert_not_null(fake);
    fake->fd = -1;
    fake->listener = raw_listen(&fake->port);
    return fake;
}

static void fake_primary_disconnect(struct fake_primary *fake)
{
    if (fake->fd >= 0)
        close(fake->fd);
    fake->fd = -1;
    fake->input.len = fake->taken = 0;
    resp_reader_reset(&fake->reader);
}

static void fake_primary_close(struct fake_primary *fake)
{
    fake_primary_disconnect(fake);
    close(fake->listener);
    buffer_free(&fake->input);
    resp_reader_free(&fake->reader);
    free(fake);
}

static bool fake_primary_accept(struct fake_primary *fake, int limit_ms)
{
    struct pollfd fd = { fake->listener, POLLIN, 0 };
    fake_primary_disconnect(fake);
    if (poll(&fd, 1, (int)wait_limit(limit_ms)) == 1)
        fake->fd = accept(fake->listener, NULL, NULL);
    return fake->fd >= 0;
}

static void fake_primary_send(struct fake_primary *fake, const void *data, size_t len)
{
    cr_assert_eq(send(fake->fd, data, len, MSG_NOSIGNAL), (ssize_t)len);
}

static void fake_primary_send_text(struct fake_primary *fake, const char *text)
{
    fake_primary_send(fake, text, strlen(text));
}

/* Reads the next request, and returns its words with spaces between them. NULL where the replica
 * has closed the connection or sends nothing. */
static const char *fake_primary_read_request(struct fake_primary *fake, int limit_ms)
{
    int64_t deadline = wait_deadline(limit_ms);
    buffer_consume(&fake->input, fake->taken);
    fake->taken = 0;
    for (;;) {
        enum resp_status status =
            resp_read(&fake->reader, fake->input.data, fake->input.len, &fake->taken);
        cr_assert_neq(status, RESP_ERROR);
        if (status == RESP_OK && fake->reader.argc == 0) { /* an empty line */
            buffer_consume(&fake->input, fake->taken);
            fake->taken = 0;
            continue;
        }
        if (status == RESP_OK)
            break;
        struct pollfd fd = { fake->fd, POLLIN, 0 };
        if (poll(&fd, 1, 50) > 0) {
            buffer_reserve(&fake->input, 4096);
            ssize_t got = recv(fake->fd, fake->input.data + fake->input.len, 4096, 0);
            if (got <= 0)
                return NULL;
            fake->input.len += (size_t)got;
        } else if (now_ms() >= deadline) {
            return NULL;
        }
    }
    const char *text = "";
    for (size_t i = 0; i < fake->reader.argc; i++) {
        struct bytes word = fake->reader.argv[i];
        text = scratch_printf("%s%s%.*s", text, i ? " " : "", (int)word.len, word.data);
    }
    return text;
}

/* Accepts the replica and answers its handshake up to PSYNC, which is returned. The replica may
 * have given up a connection before it is accepted: after REPLICAOF, or after its timeout. */
static const char *fake_primary_handshake(struct fake_primary *fake)
{
    for (int tries = 0; tries < 3; tries++) {
        cr_assert(fake_primary_accept(fake, 15000), "no replica connects");
        for (const char *request; (request = fake_primary_read_request(fake, 5000)) != NULL;) {
            if (strncmp(request, "PSYNC ", 6) == 0)
                return request;
            const char *reply = strcmp(request, "PING") == 0 ? "+PONG\r\n" : "+OK\r\n";
            send(fake->fd, reply, strlen(reply), MSG_NOSIGNAL);
        }
    }
    cr_assert_fail("the replica disconnects again and again");
    return NULL;
}

static void fake_primary_expect_ack(struct fake_primary *fake, long long offset)
{
    const char *wanted = scratch_printf("REPLCONF ACK %lld", offset), *got = NULL;
    int64_t deadline = wait_deadline(10000);
    do {
        got = fake_primary_read_request(fake, 3000);
        cr_assert_not_null(got, "no acknowledgement");
    } while (strcmp(got, wanted) != 0 && now_ms() < deadline);
    cr_assert_str_eq(got, wanted);
}

#define HISTORY_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define HISTORY_B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define MARK "mmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmm"
#define GETACK "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n"

static const char empty_rdb[] = "REDIS0010\xff\0\0\0\0\0\0\0"; /* 18 bytes */

/* Sends an empty snapshot, with its length before it, at offset 100 of history A. */
static void fake_primary_full_sync(struct fake_primary *fake)
{
    fake_primary_handshake(fake);
    fake_primary_send_text(fake, "\n+FULLRESYNC " HISTORY_A " 100\r\n\n\n$18\r\n");
    fake_primary_send(fake, empty_rdb, 18);
}

static struct node *start_replica_of(struct fake_primary *fake, const char *config)
{
    struct node *replica = node_start("%s", config);
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", fake->port);
    return replica;
}

static bool link_has_status(struct node *replica, const char *state)
{
    return strcmp(node_info(replica, "master_link_status"), state) == 0;
}

/* Without a backlog, its offset says nothing about its data. */
Test(psync_replica, former_primary_names_its_history_but_needs_a_backlog_to_continue)
{
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = node_start("%s", "");
    const char *request = scratch_printf("PSYNC %s 1", node_info(replica, "master_replid"));
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", fake->port);
    cr_expect_str_eq(fake_primary_handshake(fake), request);
    if (is_slotd(replica)) {
        fake_primary_send_text(fake, "+CONTINUE\r\n");
        cr_expect_str_eq(fake_primary_handshake(fake), "PSYNC ? -1");
    }
    fake_primary_close(fake);
}

/* Every byte comes alone. A transaction takes effect only when it is complete, and counts in the
 * offset only then. */
Test(psync_replica, stream_may_come_byte_by_byte)
{
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    fake_primary_full_sync(fake);
    wait_until(10000, link_has_status(replica, "up"));
    const char *begin = "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*1\r\n$5\r\nMULTI\r\n" SET_K("1");
    const char *end = "*3\r\n$3\r\nSET\r\n$1\r\nj\r\n$1\r\n2\r\n*1\r\n$4\r\nEXEC\r\n";
    for (const char *c = begin; *c; c++)
        fake_primary_send(fake, c, 1);
    wait_until(5000, node_info_number(replica, "slave_repl_offset") == 100 + 23);
    assert_for(300, strcmp(node_text(replica, "GET k"), "(nil)") == 0 &&
                        node_info_number(replica, "slave_repl_offset") == 100 + 23);
    for (const char *c = end; *c; c++)
        fake_primary_send(fake, c, 1);
    long long offset = 100 + (long long)(strlen(begin) + strlen(end));
    wait_until(5000, node_info_number(replica, "slave_repl_offset") == offset);
    node_expect(replica, "1", "GET k");
    node_expect(replica, "2", "GET j");
    fake_primary_expect_ack(fake, offset);
    fake_primary_close(fake);
}

/* The snapshot has no length but a mark at its end, and commands follow at once. REPLCONF GETACK is
 * answered without delay: ten times within five seconds, while other acknowledgements come once per
 * second. */
Test(psync_replica, snapshot_may_end_with_a_mark)
{
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    fake_primary_handshake(fake);
    fake_primary_send_text(fake, "+FULLRESYNC " HISTORY_A " 7\r\n$EOF:" MARK "\r\n");
    fake_primary_send(fake, empty_rdb, 10);
    fake_primary_send(fake, empty_rdb + 10, 8);
    fake_primary_send_text(fake, MARK);
    fake_primary_expect_ack(fake, 7);
    const char *stream = SELECT_0 SET_K("1");
    long long offset = 7 + (long long)strlen(stream);
    fake_primary_send_text(fake, stream);
    int64_t start = now_ms();
    for (int i = 0; i < 10; i++) {
        fake_primary_send_text(fake, GETACK);
        fake_primary_expect_ack(fake, offset += (long long)strlen(GETACK));
    }
    if (is_slotd(replica)) /* redis-server answers with the offset before the request */
        cr_expect_lt(now_ms() - start, wait_limit(5000));
    node_expect(replica, "1", "GET k");
    fake_primary_close(fake);
}

/* A redis-server may ignore the first acknowledgements after a full sync, and begins the stream
 * with a later one. So they come often until then, and after that once per second. */
Test(psync_replica, replica_acknowledges_often_until_the_stream_begins)
{
    enum { ACKS = 40 };
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    if (is_slotd(replica)) {
        fake_primary_full_sync(fake);
        fake_primary_expect_ack(fake, 100);
        int64_t start = now_ms();
        for (int i = 0; i < ACKS; i++)
            fake_primary_expect_ack(fake, 100);
        int64_t often = now_ms() - start;
        start = now_ms(); /* two of them are a second apart, whenever they are read */
        fake_primary_send_text(fake, SELECT_0);
        fake_primary_expect_ack(fake, 100 + (long long)strlen(SELECT_0));
        fake_primary_expect_ack(fake, 100 + (long long)strlen(SELECT_0));
        cr_expect_gt((now_ms() - start) * ACKS, often * 2);
    }
    fake_primary_close(fake);
}

/* Returns how many bytes they had. */
static long long fake_primary_send_sets(struct fake_primary *fake, int count)
{
    const char *set = scratch_printf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$10000\r\n%010000d\r\n", count);
    for (int i = 0; i < count; i++)
        fake_primary_send_text(fake, set);
    return count * (long long)strlen(set);
}

static bool is_all_received(const struct fake_primary *fake)
{
    int left;
    return ioctl(fake->fd, SIOCOUTQ, &left) == 0 && left == 0;
}

/* The primary ends while acknowledgements wait for it, so its kernel resets the connection. What it
 * has sent before is in the kernel of the replica. */
Test(psync_replica, replica_applies_what_a_dead_primary_has_sent)
{
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    fake_primary_full_sync(fake);
    fake_primary_send_text(fake, SELECT_0);
    long long offset = 100 + (long long)strlen(SELECT_0);
    offset += fake_primary_send_sets(fake, 3000); /* the kernel makes room for more bytes */
    wait_until(20000, node_info_number(replica, "slave_repl_offset") == offset);
    node_pause(replica);
    fake_primary_send_text(fake, GETACK);
    offset += (long long)strlen(GETACK) + fake_primary_send_sets(fake, 80);
    if (!wait_for(2000, is_all_received(fake)))
        cr_skip_test("the kernel has no room for the last writes");
    fake_primary_disconnect(fake);
    node_resume(replica);
    cr_expect_str_eq(
        fake_primary_handshake(fake), scratch_printf("PSYNC " HISTORY_A " %lld", offset + 1));
    fake_primary_close(fake);
}

/* The new connection continues with another replication ID, which the replica takes over. */
Test(psync_replica, replica_asks_for_what_it_has_missed)
{
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    fake_primary_full_sync(fake);
    fake_primary_send_text(
        fake, SELECT_0 SET_K("1") "*3\r\n$3\r\nSE"); /* an incomplete command does not count */
    long long known = 100 + (long long)strlen(SELECT_0 SET_K("1"));
    wait_until(5000, node_info_number(replica, "slave_repl_offset") == known);
    fake_primary_disconnect(fake);
    cr_expect_str_eq(
        fake_primary_handshake(fake), scratch_printf("PSYNC " HISTORY_A " %lld", known + 1));
    fake_primary_send_text(fake, "+CONTINUE " HISTORY_B "\r\n" SET_K("2"));
    wait_until(5000, strcmp(node_text(replica, "GET k"), "2") == 0);
    cr_expect_str_eq(node_info(replica, "master_replid"), HISTORY_B);
    cr_expect_str_eq(node_info(replica, "master_replid2"), HISTORY_A);
    cr_expect_eq(node_info_number(replica, "second_repl_offset"), known + 1);
    fake_primary_close(fake);
}

/* The replica can't run the command. It closes the connection, logs the reason, keeps its data, and
 * does not connect again by itself. */
Test(psync_replica, unknown_command_stops_replication)
{
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    if (is_slotd(replica)) {
        fake_primary_full_sync(fake);
        fake_primary_send_text(
            fake, SELECT_0 SET_K("1") "*2\r\n$7\r\nNOSUCHC\r\n$1\r\nk\r\n" SET_K("2"));
        wait_until(5000, node_info(replica, "master_link_failure") != NULL);
        cr_expect(link_has_status(replica, "down"));
        node_expect(replica, "1", "GET k");
        cr_expect_not_null(strstr(node_info(replica, "master_link_failure"), "NOSUCHC"));
        cr_expect(node_log_has(replica, "NOSUCHC"));
        cr_expect_eq(
            node_info_number(replica, "slave_repl_offset"), 100 + (int)strlen(SELECT_0 SET_K("1")));
        assert_for(2500, !fake_primary_accept(fake, 10)); /* it must not try again by itself */
        /* After REPLICAOF it continues where it stopped. */
        node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", fake->port);
        cr_expect_str_eq(fake_primary_handshake(fake),
            scratch_printf("PSYNC " HISTORY_A " %d", 101 + (int)strlen(SELECT_0 SET_K("1"))));
    }
    fake_primary_close(fake);
}

/* Sends the commands of a file, one in each line. Returns the number of bytes. */
static long long fake_primary_send_file(struct fake_primary *fake, const char *path)
{
    struct buffer stream = {};
    char *rest = file_read(path, NULL);
    cr_assert_not_null(rest, "%s is missing", path);
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        struct words words = {};
        if (*line == '#' || *line == '\0')
            continue;
        cr_assert(words_split(bytes_of(line), &words), "%s", line);
        resp_write_command(&stream, words.items, words.count);
        words_free(&words);
    }
    long long len = (long long)stream.len;
    fake_primary_send(fake, stream.data, stream.len);
    buffer_free(&stream);
    return len;
}

/* The expected replies are those of the primary at the end of the recording. */
Test(psync_replica, replica_applies_the_stream_of_redis_8_6)
{
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    if (is_slotd(replica)) {
        fake_primary_full_sync(fake);
        long long len = fake_primary_send_file(fake, "tests/interop/recorded/redis_8.6.stream");
        wait_until(10000, node_info_number(replica, "slave_repl_offset") == 100 + len);
        node_expect(replica, "7", "DBSIZE");
        node_expect(replica, "0", "EXISTS {a}leaves");
        node_expect(replica, "[4102444800000]", "HPEXPIRETIME {b}hash FIELDS 1 a");
        node_expect(replica, "[cd, v, v]", "MGET {b}x {b}m {b}string");
        node_expect(replica, "[610]", "BITFIELD_RO {b}bits GET u16 0");
        node_expect(
            replica, "[2, 99999999999999-0, 99999999999999-3, [[c, 2]]]", "XPENDING {b}s g");
        node_expect(replica, "4", "XLEN {b}s");
        cr_expect(
            strstr(node_text(replica, "XINFO STREAM {b}s"), "iids-added, 3, iids-duplicates, 1,"));
        cr_expect(strstr(node_text(replica, "XINFO STREAM {b}limits"), "idmp-maxsize, 7,"));
        /* After a failover, the producers' duplicates are still recognized. */
        node_expect(replica, "OK", "REPLICAOF NO ONE");
        node_expect(replica, "99999999999999-1", "XADD {b}s IDMPAUTO p * f v");
        node_expect(replica, "99999999999999-2", "XADD {b}s IDMP p a * f 2");
        node_expect(replica, "-ERR slotd accepts*", "TRIMSLOTS RANGES 1 0 16383");
        node_expect(replica, "7", "DBSIZE");
    }
    fake_primary_close(fake);
}

/* 17 MB of a value, and garbage after it. */
static void fake_primary_send_late_damage(struct fake_primary *fake)
{
    enum { VALUE = 17 << 20 };
    static const char begin[] = "REDIS0010\0\1k\x80\x01\x10\0\0"; /* the length is VALUE */
    char *snapshot = calloc(1, sizeof(begin) - 1 + VALUE + 8);
    memcpy(snapshot, begin, sizeof(begin) - 1);
    memset(snapshot + sizeof(begin) - 1 + VALUE, 'x', 8);
    fake_primary_send_text(fake, scratch_printf("$%zu\r\n", sizeof(begin) - 1 + VALUE + 8));
    fake_primary_send(fake, snapshot, sizeof(begin) - 1 + VALUE + 8);
    free(snapshot);
}

/* A protocol error, a command that fails, and a snapshot that is damaged far from its beginning:
 * the replica deletes its data and asks for a full sync. */
Test(psync_replica, damaged_data_causes_a_full_sync)
{
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    if (is_slotd(replica)) {
        fake_primary_full_sync(fake);
        wait_until(5000, link_has_status(replica, "up"));
        fake_primary_send_text(fake, "*x\r\n");
        cr_expect_str_eq(fake_primary_handshake(fake), "PSYNC ? -1");
        fake_primary_disconnect(fake);
        fake_primary_full_sync(fake);
        wait_until(5000, link_has_status(replica, "up"));
        fake_primary_send_text(fake, SELECT_0 SET_K("a") "*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n");
        fake_primary_full_sync(fake);
        wait_until(5000, link_has_status(replica, "up"));
        node_expect(replica, "(nil)", "GET k");
        fake_primary_send_text(fake, SELECT_0 SET_K("a"));
        wait_until(5000, strcmp(node_text(replica, "GET k"), "a") == 0);
        fake_primary_disconnect(fake);
        fake_primary_handshake(fake);
        fake_primary_send_text(fake, "+FULLRESYNC " HISTORY_B " 5\r\n");
        fake_primary_send_late_damage(fake);
        cr_expect_str_neq(fake_primary_handshake(fake), "PSYNC ? -1");
        node_expect(replica, "a", "GET k");
        /* A replica without keys checks only the beginning, and fails while it loads. */
        fake_primary_send_text(fake, "+CONTINUE\r\n*2\r\n$3\r\nDEL\r\n$1\r\nk\r\n");
        wait_until(5000, strcmp(node_text(replica, "DBSIZE"), "0") == 0);
        fake_primary_disconnect(fake);
        fake_primary_handshake(fake);
        fake_primary_send_text(fake, "+FULLRESYNC " HISTORY_B " 5\r\n");
        fake_primary_send_late_damage(fake);
        cr_expect_str_eq(fake_primary_handshake(fake), "PSYNC ? -1");
        node_expect(replica, "0", "DBSIZE");
        cr_expect(node_log_has(replica, "cannot load the snapshot"));
        cr_expect_not(file_exists(
            node_path(replica, scratch_printf("temp-full-sync-%d.rdb", node_port(replica)))));
    }
    fake_primary_close(fake);
}

struct unreadable_snapshot {
    const char *text;
    size_t len;      /* of the text; the rest of the snapshot is not sent */
    size_t all;      /* announced length */
    const char *why; /* in the log */
};

/* A newer version, other software, data of a module, damage: the replica finds out before it
 * deletes anything, keeps serving what it has, and tries again later. */
Test(psync_replica, unreadable_snapshot_keeps_the_old_data)
{
    static const struct unreadable_snapshot rows[] = {
        { "REDIS0099", 9, 1000000, "version REDIS0099" },
        { "VALKEY099", 9, 1000000, "version VALKEY099" },
        { "REDIS0010\xf7\x81\0\0\0\0\0\0\0\0", 19, 19, "module" },
        { "REDIS0010\x63\1k\1v\xff\0\0\0\0\0\0\0\0", 22, 22, "type" },
        { "REDIS0010bad", 12, 12, "cannot read the snapshot" },
    };
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    fake_primary_full_sync(fake);
    fake_primary_send_text(fake, SELECT_0 SET_K("1"));
    wait_until(5000, strcmp(node_text(replica, "GET k"), "1") == 0);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        fake_primary_disconnect(fake);
        node_expect(replica, "OK", "REPLICAOF NO ONE"); /* so that it tries again at once */
        node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", fake->port);
        fake_primary_handshake(fake);
        fake_primary_send_text(
            fake, scratch_printf("+FULLRESYNC " HISTORY_B " 5\r\n$%zu\r\n", rows[i].all));
        fake_primary_send(fake, rows[i].text, rows[i].len);
        wait_until(5000, node_log_has(replica, rows[i].why));
        node_expect(replica, "1", "GET k");
        cr_expect(link_has_status(replica, "down"));
    }
    fake_primary_full_sync(fake); /* the replica has reconnected */
    wait_until(5000, strcmp(node_text(replica, "GET k"), "(nil)") == 0);
    fake_primary_close(fake);
}

Test(psync_replica, incomplete_snapshot_keeps_the_old_data)
{
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    fake_primary_full_sync(fake);
    fake_primary_send_text(fake, SELECT_0 SET_K("1"));
    wait_until(5000, strcmp(node_text(replica, "GET k"), "1") == 0);
    fake_primary_disconnect(fake);
    fake_primary_handshake(fake);
    fake_primary_send_text(fake, "+FULLRESYNC " HISTORY_B " 5\r\n$1000\r\nREDIS0010");
    fake_primary_disconnect(fake);
    fake_primary_handshake(fake);
    node_expect(replica, "1", "GET k");
    fake_primary_close(fake);
}

Test(psync_replica, silent_primary_is_left_after_repl_timeout)
{
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    fake_primary_full_sync(fake);
    fake_primary_expect_ack(fake, 100);
    node_expect(replica, "OK", "CONFIG SET repl-timeout 2");
    wait_until(10000, !link_has_status(replica, "up"));
    cr_expect_eq(strncmp(fake_primary_handshake(fake), "PSYNC " HISTORY_A, 46), 0);
    /* A new value applies to a handshake that is already waiting for a reply. */
    node_expect(replica, "OK", "CONFIG SET repl-timeout 100000");
    fake_primary_handshake(fake);
    node_expect(replica, "OK", "CONFIG SET repl-timeout 1");
    wait_until(10000, node_log_has(replica, "no answer within 1000 ms"));
    fake_primary_close(fake);
}

/* The replica tries again after each of these answers. */
Test(psync_replica, replica_tries_again_after_errors)
{
    static const char *const answers[] = { "-NOMASTERLINK Can't SYNC\r\n",
        "-LOADING Redis is loading\r\n", "-ERR no\r\n", "+FULLRESYNC short 1\r\n", "nonsense\r\n" };
    struct fake_primary *fake = fake_primary_open();
    struct node *replica = start_replica_of(fake, "");
    for (size_t i = 0; i < sizeof(answers) / sizeof(*answers); i++) {
        fake_primary_handshake(fake);
        fake_primary_send_text(fake, answers[i]);
        cr_expect(link_has_status(replica, "down"));
    }
    fake_primary_full_sync(fake);
    wait_until(5000, link_has_status(replica, "up"));
    fake_primary_close(fake);
}
