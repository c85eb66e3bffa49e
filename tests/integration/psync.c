/* The replication protocol, byte for byte: the test is a replica of the node. In psync_replica.c it
 * is the primary. */
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

TestSuite(psync, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

/* The replication ID and the offset in a FULLRESYNC. */
struct full_resync {
    char id[41];
    long long offset;
};

static struct raw *open_replica(struct node *primary)
{
    struct raw *raw = raw_open(node_port(primary));
    raw_expect(raw, "+OK\r\n", "REPLCONF listening-port 1"); /* nothing listens there */
    raw_expect(raw, "+OK\r\n", "REPLCONF capa eof capa psync2");
    return raw;
}

/* Reads the next line that is not empty; returns it without its CR LF. */
static const char *read_line(struct raw *raw, int limit_ms)
{
    struct buffer line = {};
    int64_t deadline = wait_deadline(limit_ms);
    char c = 0;
    while (line.len == 0 || c != '\n') {
        struct pollfd fd = { raw_fd(raw), POLLIN, 0 };
        cr_assert(now_ms() < deadline, "no line within %d ms", limit_ms);
        if (poll(&fd, 1, 100) <= 0)
            continue;
        cr_assert_eq(recv(raw_fd(raw), &c, 1, 0), 1, "the connection is closed");
        if (c != '\n' || line.len > 0)
            buffer_append_char(&line, c);
    }
    const char *text = scratch_printf("%.*s", (int)line.len - 2, line.data);
    buffer_free(&line);
    return text;
}

/* Reads exactly `len` bytes. */
static struct bytes read_bytes(struct raw *raw, size_t len, int limit_ms)
{
    char *data = scratch_printf("%*s", (int)len, "");
    size_t got = 0;
    int64_t deadline = wait_deadline(limit_ms);
    while (got < len) {
        struct pollfd fd = { raw_fd(raw), POLLIN, 0 };
        cr_assert(now_ms() < deadline, "%zu bytes of %zu within %d ms", got, len, limit_ms);
        if (poll(&fd, 1, 100) <= 0)
            continue;
        ssize_t more = recv(raw_fd(raw), data + got, len - got, 0);
        cr_assert_gt(more, 0, "the connection is closed");
        got += (size_t)more;
    }
    return (struct bytes){ data, len };
}

static struct full_resync parse_full_resync(const char *line)
{
    struct full_resync resync = { "", -1 };
    cr_assert_eq(sscanf(line, "+FULLRESYNC %40s %lld", resync.id, &resync.offset), 2, "%s", line);
    cr_assert_eq(strlen(resync.id), 40);
    return resync;
}

static bool is_online(struct node *primary)
{
    const char *replica = node_info(primary, "slave0");
    return replica != NULL && strstr(replica, "state=online") != NULL;
}

/* Does a full sync, up to the acknowledgement of the snapshot. There must be no other replica. */
static struct full_resync full_sync(struct node *primary, struct raw *raw)
{
    raw_send_text(raw, "PSYNC ? -1\r\n");
    struct full_resync resync = parse_full_resync(read_line(raw, 10000));
    const char *head = read_line(raw, 10000);
    cr_assert_eq(strncmp(head, "$EOF:", 5), 0, "%s", head);
    struct bytes got = read_bytes(raw, 9, 5000);
    cr_assert_eq(strncmp(got.data, "REDIS00", 7), 0);
    char last[40] = {};
    while (memcmp(last, head + 5, 40) != 0) {
        memmove(last, last + 1, 39);
        last[39] = read_bytes(raw, 1, 5000).data[0];
    }
    wait_until(5000, is_online(primary));
    raw_send_text(raw, scratch_printf("REPLCONF ACK %lld\r\n", resync.offset));
    return resync;
}

#define SELECT_0 "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n"
#define SET_K(value) "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n" value "\r\n"

static void expect_stream(struct raw *raw, const char *expected)
{
    struct bytes got = read_bytes(raw, strlen(expected), 10000);
    cr_assert(bytes_equal(got, bytes_of(expected)), "%s", raw_escape(got));
}

static struct node *start_primary(const char *config)
{
    return node_start("repl-diskless-sync-delay 0\nrepl-ping-replica-period 1000\n%s", config);
}

/* Discards what has arrived; returns whether there was anything. */
static bool drain(struct raw *raw)
{
    char bytes[4096];
    bool any = false;
    while (recv(raw_fd(raw), bytes, sizeof(bytes), MSG_DONTWAIT) > 0)
        any = true;
    return any;
}

/* A client that has the reply to a write finds the write at a replica that keeps up, too. The
 * clients belong to different workers, the replica to one of them. */
Test(psync, writes_are_sent_to_replicas_before_their_replies)
{
    enum { CLIENTS = 4 };
    struct node *primary = start_primary("io-threads 2\n");
    struct raw *replica = open_replica(primary), *clients[CLIENTS];
    full_sync(primary, replica);
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = raw_open(node_port(primary));
        raw_expect(clients[i], "+OK\r\n", "SET k first");
    }
    wait_until(5000, drain(replica));
    int tries = test_amount(2000, 400), late = 0;
    for (int i = 0; i < tries; i++) {
        raw_expect(clients[i % CLIENTS], ":1\r\n", scratch_printf("SADD s %d", i));
        if (!drain(replica)) {
            late++;
            wait_until(5000, drain(replica));
        }
    }
    /* the system may deliver a segment late where the machine is busy */
    cr_assert_leq(late, tries / 50, "%d of %d writes were sent after their replies", late, tries);
    for (int i = 0; i < CLIENTS; i++)
        raw_close(clients[i]);
    raw_close(replica);
}

Test(psync, the_stream_goes_on_after_debug_change_repl_id)
{
    struct node *primary = start_primary("enable-debug-command yes\n");
    struct raw *raw = open_replica(primary);
    full_sync(primary, raw);
    node_expect(primary, "OK", "DEBUG CHANGE-REPL-ID");
    node_expect(primary, "1", "INCR a");
    expect_stream(raw, SELECT_0 "*2\r\n$4\r\nINCR\r\n$1\r\na\r\n");
    raw_close(raw);
}

Test(psync, lazyfree_lazy_expire_sends_expired_keys_as_unlink)
{
    struct node *primary = start_primary("lazyfree-lazy-expire yes\n");
    struct raw *raw = open_replica(primary);
    node_expect(primary, "OK", "MSET a 1 b 1 c 1");
    full_sync(primary, raw);
    node_expect(primary, "1", "PEXPIREAT a 1");
    node_expect(primary, "1", "GETEX b PXAT 1");
    node_expect(primary, "1", "GETDEL c");
    expect_stream(raw, SELECT_0 "*2\r\n$6\r\nUNLINK\r\n$1\r\na\r\n*2\r\n$6\r\nUNLINK\r\n$1\r\nb\r\n"
                                "*2\r\n$3\r\nDEL\r\n$1\r\nc\r\n");
    raw_close(raw);
}

Test(psync, select_follows_multi_and_implicit_deletions_may_be_unlink)
{
    struct node *primary = start_primary("lazyfree-lazy-server-del yes\n");
    struct raw *raw = open_replica(primary);
    node_expect(primary, "1", "SADD a 1");
    node_expect(primary, "1", "SADD b 1");
    full_sync(primary, raw);
    node_expect(primary, "[1]", "EVAL %s 2 a b",
        "redis.call('spop', KEYS[1], 1) return redis.call('spop', KEYS[2], 1)");
    expect_stream(raw, "*1\r\n$5\r\nMULTI\r\n" SELECT_0 "*2\r\n$6\r\nUNLINK\r\n$1\r\na\r\n"
                       "*2\r\n$6\r\nUNLINK\r\n$1\r\nb\r\n*1\r\n$4\r\nEXEC\r\n");
    /* XCLAIM creates the consumer, so no XGROUP CREATECONSUMER precedes it. */
    node_expect(primary, "1-1", "XADD s 1-1 f v");
    node_expect(primary, "OK", "XGROUP CREATE s g 0");
    node_expect(primary, "[[s, *", "XREADGROUP GROUP g c STREAMS s >");
    const char *line;
    do
        line = read_line(raw, 10000);
    while (strcmp(line, "XCLAIM") != 0 && strcmp(line, "CREATECONSUMER") != 0);
    cr_expect_str_eq(line, "XCLAIM");
    raw_close(raw);
}

/* The replica gets the stream, disconnects, and gets exactly the part that it has missed. */
Test(psync, replica_continues_after_a_break)
{
    struct node *primary = start_primary("");
    node_expect(primary, "OK", "SET before 1");
    struct raw *raw = open_replica(primary);
    struct full_resync resync = full_sync(primary, raw);
    node_expect(primary, "OK", "SET k 1");
    expect_stream(raw, SELECT_0 SET_K("1"));
    long long known = resync.offset + (long long)strlen(SELECT_0 SET_K("1"));
    raw_send_text(raw, scratch_printf("REPLCONF ACK %lld\r\n", known));
    /* A WAIT that comes before the acknowledgement would add a GETACK to the stream. */
    wait_until(5000, strstr(node_info(primary, "slave0"), scratch_printf("offset=%lld,", known)));
    cr_expect_eq(node_integer(primary, "WAIT 1 5000"), 1);
    raw_close(raw);
    node_expect(primary, "OK", "SET k 2");
    raw = open_replica(primary);
    raw_send_text(raw, scratch_printf("PSYNC %s %lld\r\n", resync.id, known + 1));
    cr_expect_str_eq(read_line(raw, 5000), scratch_printf("+CONTINUE %s", resync.id));
    expect_stream(raw, SET_K("2"));
    raw_close(raw);
    cr_expect_eq(node_info_number(primary, "sync_partial_ok"), 1);
}

/* The replica asks for another history, for an offset in the future, for one that has left the
 * backlog, and with wrong arguments. */
Test(psync, impossible_partial_sync_becomes_a_full_sync)
{
    struct node *primary = start_primary("repl-backlog-size 16kb\n");
    struct raw *raw = open_replica(primary);
    struct full_resync resync = full_sync(primary, raw);
    char *value = scratch_printf("%*s", 5000, "v");
    for (int i = 0; i < 60; i++)
        node_expect(primary, "OK", "SET k%d %s", i, value);
    raw_close(raw);
    const char *wishes[] = { scratch_printf("%040d %lld", 0, resync.offset + 1),
        scratch_printf("%s %lld", resync.id, resync.offset + 100000000),
        scratch_printf("%s %lld", resync.id, resync.offset + 1), scratch_printf("%s -5", resync.id),
        "? -1", "short 1" };
    for (size_t i = 0; i < sizeof(wishes) / sizeof(*wishes); i++) {
        raw = open_replica(primary);
        raw_send_text(raw, scratch_printf("PSYNC %s\r\n", wishes[i]));
        struct full_resync again = parse_full_resync(read_line(raw, 10000));
        cr_expect_str_eq(again.id, resync.id);
        raw_close(raw);
    }
    cr_expect_eq(node_info_number(primary, "sync_full"), 7);
    cr_expect_eq(node_info_number(primary, "sync_partial_err"), 5);
}

/* SYNC is the old form of PSYNC. With rdb-only the connection ends after the snapshot. */
Test(psync, sync_and_rdb_only_get_a_snapshot)
{
    struct node *primary = start_primary("");
    struct raw *raw = open_replica(primary);
    raw_send_text(raw, "SYNC\r\n");
    cr_expect_eq(strncmp(read_line(raw, 10000), "$EOF:", 5), 0);
    raw_close(raw);
    raw = open_replica(primary);
    raw_expect(raw, "+OK\r\n", "REPLCONF rdb-only 1");
    raw_send_text(raw, "PSYNC ? -1\r\n");
    parse_full_resync(read_line(raw, 10000));
    cr_expect(raw_wait_closed(raw, 10000));
    raw_close(raw);
}

/* A replica that has not said "capa eof" is told the length of the snapshot, and gets the stream
 * right after it without an acknowledgement. A write during the snapshot is in the stream only. */
Test(psync, snapshot_may_begin_with_its_length)
{
    struct node *primary = start_primary("");
    char *value = scratch_printf("%*s", 1000000, "v");
    for (int i = 0; i < 20; i++) /* more than is queued in memory */
        node_expect(primary, "OK", "SET k%d %s%d", i, value, i);
    static const char *const requests[] = { "SYNC\r\n", "PSYNC ? -1\r\n" };
    for (int i = 0; i < 2; i++) {
        struct raw *raw = raw_open(node_port(primary));
        raw_send_text(raw, requests[i]);
        if (i == 1)
            parse_full_resync(read_line(raw, 10000));
        const char *head = read_line(raw, 20000);
        long len = strtol(head + 1, NULL, 10);
        cr_assert(head[0] == '$' && len > 1000, "%s", head);
        struct bytes rdb = read_bytes(raw, (size_t)len, 20000);
        cr_expect_eq(strncmp(rdb.data, "REDIS00", 7), 0);
        cr_expect_eq((unsigned char)rdb.data[len - 9], 0xff); /* the end, then the checksum */
        node_expect(primary, "OK", "SET k v");
        expect_stream(raw, SELECT_0 SET_K("v"));
        cr_expect(is_online(primary));
        raw_close(raw);
        wait_until(10000, node_info_number(primary, "connected_slaves") == 0);
    }
    cr_expect_null(file_find(node_folder(primary), ".part"), "the temporary file is still there");
}

/* Whether the writes after a snapshot arrive quickly in four of five rounds. */
static bool stream_follows_quickly(struct node *primary, struct node *replica)
{
    enum { ROUNDS = 100, WRITES = 5, SLOW_MS = 50 };
    int slow = 0;
    for (int i = 0; i < ROUNDS && slow < ROUNDS / 5; i++) {
        struct raw *raw = raw_open(node_port(replica));
        raw_send_text(raw, "SYNC\r\n");
        read_bytes(raw, (size_t)strtol(read_line(raw, 10000) + 1, NULL, 10), 10000);
        int64_t start = now_ms();
        for (int k = 0; k < WRITES; k++)
            node_expect(primary, "OK", "SET k v");
        for (int k = 0; k < WRITES; k++)
            cr_expect_gt(raw_read_reply(raw, 10000).len, 0);
        slow += now_ms() - start > SLOW_MS;
        raw_close(raw);
    }
    return slow < ROUNDS / 5;
}

/* The workers of a replica may have nothing else to do, so its own replicas must wake them. Without
 * that, the stream waits for the next tick, which comes after 100 ms or more. A busy machine delays
 * it as much, but not all the time. */
Test(psync, stream_follows_the_snapshot_at_once)
{
    struct node *primary = start_primary(""), *replica = node_start_replica(primary, "");
    wait_until(10000, node_in_sync(replica, primary));
    wait_until(30000, stream_follows_quickly(primary, replica));
}

Test(psync, snapshot_begins_when_enough_replicas_wait)
{
    struct node *primary =
        node_start("repl-diskless-sync-delay 3600\nrepl-diskless-sync-max-replicas 2\n");
    struct raw *first = open_replica(primary), *second = open_replica(primary);
    raw_send_text(first, "PSYNC ? -1\r\n");
    wait_until(5000, node_info(primary, "slave0"));
    raw_send_text(second, "PSYNC ? -1\r\n");
    parse_full_resync(read_line(first, 10000));
    parse_full_resync(read_line(second, 10000));
    cr_expect_leq(node_info_number(primary, "total_forks"), 1, "they share no snapshot");
    raw_close(first);
    raw_close(second);
}

/* Gets a whole snapshot on a second connection. Returns the client ID of that connection. */
static long long fetch_snapshot(struct node *primary, struct full_resync *resync)
{
    struct raw *raw = open_replica(primary);
    long long client_id;
    raw_expect(raw, "+OK\r\n", "REPLCONF rdb-only 1 rdb-channel 1");
    raw_send_text(raw, "SYNC\r\n");
    const char *line = read_line(raw, 10000);
    cr_assert_eq(sscanf(line, "$ENDOFF:%lld %40s 0 %lld", &resync->offset, resync->id, &client_id),
        3, "%s", line);
    cr_assert(raw_wait_closed(raw, 10000));
    raw_close(raw);
    return client_id;
}

/* The stream after the snapshot is kept although the backlog is smaller, but only up to the limit
 * of a replica. The replica's offset counts only when it has loaded the snapshot. */
Test(psync, dual_channel_sync_keeps_the_stream_until_it_is_requested, VARIANT_TEST)
{
    struct node *primary = start_primary("dual-channel-replication-enabled yes\nrepl-backlog-size "
                                         "16kb\nclient-output-buffer-limit replica 1mb 0 0\n");
    struct raw *raw = open_replica(primary);
    struct full_resync resync;
    raw_expect(raw, "+OK\r\n", "REPLCONF capa dual-channel");
    raw_expect(raw, "+DUALCHANNELSYNC\r\n", "PSYNC ? -1");
    long long client_id = fetch_snapshot(primary, &resync);
    node_expect(primary, "OK", "SET large %s", scratch_printf("%*s", 2000000, "v"));
    wait_until(10000, node_info_number(primary, "replicas_waiting_psync") == 0);
    raw_expect(raw, scratch_printf("-ERR Unrecognized RDB client id %lld\r\n", client_id),
        scratch_printf("REPLCONF set-rdb-client-id %lld", client_id));

    node_expect(primary, "OK", "FLUSHALL");
    client_id = fetch_snapshot(primary, &resync);
    node_expect(primary, "OK", "SET k 1");
    for (int i = 0; i < 4; i++)
        node_expect(primary, "OK", "SET large %s", scratch_printf("%*s", 100000, "v"));
    cr_expect_eq(node_info_number(primary, "replicas_waiting_psync"), 1);
    raw_expect(raw, "+OK\r\n", scratch_printf("REPLCONF set-rdb-client-id %lld", client_id));
    raw_send_text(raw, scratch_printf("PSYNC %s %lld\r\n", resync.id, resync.offset + 1));
    expect_stream(raw, scratch_printf("+CONTINUE %s\r\n" SELECT_0 SET_K("1"), resync.id));
    cr_expect_eq(node_info_number(primary, "replicas_waiting_psync"), 0);
    cr_expect_not_null(
        strstr(node_text(primary, "INFO replication"), "state=bg_transfer,offset=0,"));
    raw_send_text(raw, scratch_printf("REPLCONF ACK %lld\r\n", resync.offset));
    wait_until(10000, is_online(primary));
    raw_close(raw);
}

Test(psync, snapshot_begins_when_the_delay_is_lowered)
{
    struct node *primary = node_start("repl-diskless-sync-delay 3600\n");
    struct raw *raw = open_replica(primary);
    raw_send_text(raw, "PSYNC ? -1\r\n");
    wait_until(5000, node_info(primary, "slave0"));
    node_expect(primary, "OK", "CONFIG SET repl-diskless-sync-delay 0");
    parse_full_resync(read_line(raw, 10000));
    raw_close(raw);
}

Test(psync, wrong_replconf_options_are_refused)
{
    struct node *primary = start_primary("");
    struct raw *raw = raw_open(node_port(primary));
    raw_expect(raw, "+OK\r\n", "REPLCONF");
    raw_expect(raw, "-ERR syntax error\r\n", "REPLCONF capa");
    raw_expect(raw, "-ERR Unrecognized REPLCONF option: a\r\n", "REPLCONF a b");
    raw_expect(
        raw, "-ERR value is not an integer or out of range\r\n", "REPLCONF listening-port x");
    raw_expect(
        raw, "-ERR value is out of range, value must between 0 and 1\r\n", "REPLCONF rdb-only 2");
    raw_expect(raw, "-ERR Unsupported rdb-filter-only option: x\r\n", "REPLCONF rdb-filter-only x");
    raw_expect(raw,
        "-ERR REPLCONF ip-address provided by replica instance is too long: 300 bytes\r\n",
        scratch_printf("REPLCONF ip-address %0300d", 0));
    raw_expect(raw, "+OK\r\n", "REPLCONF capa other");
    raw_expect(raw, "+PONG\r\n", "PING");
    raw_close(raw);
}

/* It reaches client-output-buffer-limit. */
Test(psync, replica_that_never_reads_is_closed)
{
    struct node *primary =
        start_primary("client-output-buffer-limit replica 2mb 0 0\nrepl-backlog-size 64kb\n");
    struct raw *raw = open_replica(primary);
    full_sync(primary, raw);
    char *value = scratch_printf("%*s", 100000, "v");
    for (int i = 0; i < 400; i++)
        node_expect(primary, "OK", "SET k %s", value);
    wait_until(10000, node_info_number(primary, "connected_slaves") == 0);
    raw_close(raw);
}

/* The target never connects: the primary resumes after the timeout or FAILOVER ABORT, and accepts
 * writes again. */
Test(psync, failover_without_a_target_is_called_off)
{
    struct node *primary = start_primary("");
    struct raw *raw = open_replica(primary);
    full_sync(primary, raw);
    node_expect(primary, "OK", "SET k 1");
    node_expect(primary, "OK", "FAILOVER TIMEOUT 500");
    wait_until(10000, strcmp(node_info(primary, "master_failover_state"), "no-failover") == 0);
    node_expect(primary, "OK", "SET k 2");
    node_expect(primary, "OK", "FAILOVER TO 127.0.0.1 1 FORCE TIMEOUT 200");
    wait_until(
        10000, strcmp(node_info(primary, "master_failover_state"), "failover-in-progress") == 0);
    node_expect(primary, "-ERR FAILOVER already in progress.", "FAILOVER");
    node_expect(primary, "-ERR REPLICAOF not allowed while failing over.", "REPLICAOF NO ONE");
    struct raw *admin = raw_open(node_port(primary));
    raw_expect(admin, "+OK\r\n", "FAILOVER ABORT\r\nSET k 3");
    raw_expect_next(admin, "+OK\r\n");
    raw_close(admin);
    cr_expect_str_eq(node_info(primary, "role"), "master");
    raw_close(raw);
}

Test(psync, a_load_disconnects_the_replicas_that_wait_for_a_snapshot)
{
    struct node *primary = start_primary("");
    struct node *middle = node_start_replica(primary, "repl-diskless-sync-delay 1000\n");
    node_expect(primary, "OK", "SET k v");
    wait_until(10000, node_in_sync(middle, primary));
    struct node *last = node_start("");
    node_expect(last, "OK", "REPLICAOF 127.0.0.1 %d", node_port(middle));
    wait_until(10000, node_info_number(middle, "sync_full") == 1);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_info_number(middle, "sync_full") == 2);
}

static void break_forced_failover(bool before_reply)
{
    struct node *primary = start_primary("");
    struct node *target = node_start_replica(primary, "repl-diskless-sync-delay 0\n");
    for (int i = 0; i < 100; i++)
        node_expect(primary, "100001", "SETRANGE k%d 100000 v", i);
    wait_until(10000, node_in_sync(target, primary));
    node_expect(target, "OK", "CONFIG SET rdbcompression no rdb-key-save-delay 200000");
    node_expect(target, "OK", "CONFIG SET repl-diskless-sync-delay %d", before_reply ? 1000 : 0);
    node_expect(target, "OK", "CLIENT PAUSE 100000 WRITE");
    node_expect(primary, "OK", "SET missed v");
    node_expect(primary, "OK", "FAILOVER TO 127.0.0.1 %d TIMEOUT 1 FORCE", node_port(target));
    wait_until(20000, before_reply ? node_info_number(target, "sync_full") == 1
                                   : node_info_number(primary, "master_sync_in_progress") == 1);
    node_expect(target, "1", "CLIENT KILL TYPE replica");
    node_expect(target, "OK", "CONFIG SET repl-diskless-sync-delay 0 rdb-key-save-delay 0");
    wait_until(20000, node_in_sync(primary, target));
}

Test(psync, a_forced_failover_outlasts_a_broken_full_sync)
{
    break_forced_failover(false);
    break_forced_failover(true);
}

Test(psync, a_promotion_first_applies_the_received_writes)
{
    struct node *primary = start_primary(""), *replica = node_start_replica(primary, "");
    wait_until(10000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CLIENT PAUSE 100000 WRITE");
    for (int i = 0; i < 1000; i++)
        node_expect(primary, "OK", "SET k%d v", i);
    wait_until(10000, node_info_number(replica, "slave_read_repl_offset") >=
                          node_info_number(primary, "master_repl_offset"));
    node_expect(replica, "OK", "CLIENT UNPAUSE");
    node_expect(replica, "OK", "REPLICAOF NO ONE");
    node_expect(replica, "1000", "DBSIZE");
}

Test(psync, a_stopping_replica_saves_the_last_writes_of_its_dead_primary)
{
    struct node *primary = start_primary(""),
                *replica = node_start_replica(primary, "save 3600 1\n");
    node_expect(primary, "OK", "MSET a 1 b 2");
    wait_until(10000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET rdb-key-save-delay 1000000");
    struct raw *admin = raw_open(node_port(replica));
    raw_send_text(admin, "SHUTDOWN\r\n");
    wait_until(10000, node_info_number(replica, "current_save_keys_total") > 0);
    node_expect(primary, "OK", "SET a 3");
    wait_until(10000, node_info_number(replica, "slave_read_repl_offset") >=
                          node_info_number(primary, "master_repl_offset"));
    node_kill(primary);
    cr_expect_eq(node_wait_exit(replica, 30000), 0);
    raw_close(admin);
    node_restart(replica);
    node_expect(replica, "3", "GET a");
}

Test(psync, failover_is_cancelled_if_the_target_restarts_with_older_data)
{
    struct node *primary = start_primary("repl-ping-replica-period 3600\n");
    struct node *replica = node_start_replica(primary, "%s", "");
    wait_until(10000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
    node_expect(primary, "OK", "SET k 1");
    node_expect(primary, "1", "WAIT 1 0");
    node_pause(replica);
    node_expect(primary, "OK", "FAILOVER");
    wait_until(10000, node_has_role(primary, "slave"));
    node_kill(replica);
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "1", "GET k");
}
