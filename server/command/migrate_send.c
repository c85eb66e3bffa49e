/* All requests are written before the replies are read, so one round trip is enough for any number
 * of keys. Only a change of the database needs another. */
#include "server/command/migrate_send.h"

#include "server/snapshot/rdb_payload.h"
#include "server/snapshot/rdb_value.h"
#include "server/sys/clock.h"

#include "common/number.h"
#include "common/resp.h"
#include "server/sys/temporary.h"
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

enum {
    CHUNK = 64 * 1024, /* bytes that are collected before they are written */
    REPLICA_MS = 1000, /* of one WAIT, at most */
    ROLE_MAX = 10000,  /* elements of a reply to ROLE */
    DAY_MS = 24 * 60 * 60 * 1000,
};

/* One attempt to send the keys. */
struct sending {
    const struct migrate_target *target;
    struct migrate_connection *connection;
    struct buffer out;
    struct temporary memory; /* of `out` */
    int unread;              /* replies to AUTH and SELECT */
    size_t answered;         /* replies to RESTORE that were read */
    bool refused;            /* the other node replied with an error, which is in `failure` */
    bool excluded;           /* that error was for AUTH or SELECT */
    size_t restored;         /* those of the replies that were +OK */
    bool confirmed;          /* a replica has the keys */
    char *failure;
    const char *doing; /* "writing" or "reading" */
    enum migrate_connection_status status;
};

static bool migrate_send_flush(struct sending *sending, size_t least)
{
    if (sending->out.len < least || sending->out.len == 0)
        return true;
    sending->doing = "writing";
    sending->status = migrate_connection_write(
        sending->connection, buffer_bytes(&sending->out), sending->target->timeout_ms);
    sending->out.len = 0;
    return sending->status == MIGRATE_CONNECTION_OK;
}

static void migrate_send_preamble(struct sending *sending)
{
    const struct migrate_target *target = sending->target;
    if (target->password.data) {
        struct bytes argv[3] = { BYTES("AUTH") };
        size_t argc = 1;
        if (target->user.data)
            argv[argc++] = target->user;
        argv[argc++] = target->password;
        resp_write_command(&sending->out, argv, argc);
        sending->unread++;
    }
    if (sending->connection->database != target->database) {
        char digits[NUMBER_TEXT_MAX];
        struct bytes number = { digits, number_format(digits, target->database) };
        resp_write_command(&sending->out, (struct bytes[]){ BYTES("SELECT"), number }, 2);
        sending->unread++;
    }
}

/* False: the key has expired and is not sent. */
static bool migrate_send_restore(struct sending *sending, const struct entry *entry)
{
    const struct migrate_target *target = sending->target;
    int64_t expiry = entry_expiry(entry), ttl = 0;
    if (expiry != ENTRY_NO_EXPIRY) {
        /* Redis and Valkey add their clock to the TTL, and drop the key if that overflows. */
        ttl = (expiry < INT64_MAX - DAY_MS ? expiry : INT64_MAX - DAY_MS) - clock_unix_ms();
        if (ttl < 0)
            return false;
        ttl = ttl > 0 ? ttl : 1; /* 0 would mean: no expiry */
    }
    char digits[NUMBER_TEXT_MAX];
    struct rdb_writer writer;
    rdb_value_write_payload(&writer, entry, target->compress);
    struct bytes argv[] = { target->asking ? BYTES("RESTORE-ASKING") : BYTES("RESTORE"),
        entry_key(entry), { digits, number_format(digits, ttl) }, rdb_payload_end(&writer),
        BYTES("REPLACE") };
    temporary_write_command(&sending->memory, &sending->out, argv, target->replace ? 5 : 4);
    rdb_writer_free(&writer);
    return true;
}

/* WAIT: the reply comes when this many replicas have the keys. ROLE: which replicas there are. */
static void migrate_send_ask_replicas(struct sending *sending, int64_t replicas)
{
    int half = sending->target->timeout_ms / 2, wait_ms = half < REPLICA_MS ? half : REPLICA_MS;
    char count[NUMBER_TEXT_MAX], timeout[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("WAIT"), { count, number_format(count, replicas) },
        { timeout, number_format(timeout, wait_ms > 0 ? wait_ms : 1) } };
    if (sending->connection->awaits_replica)
        resp_write_command(&sending->out, argv, 3);
    resp_write_command(&sending->out, (struct bytes[]){ BYTES("ROLE") }, 1);
}

static bool migrate_send_requests(struct sending *sending, struct migrate_item *items, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        items[i].asked = migrate_send_restore(sending, items[i].entry);
        if (!migrate_send_flush(sending, CHUNK))
            return false;
    }
    if (sending->target->replicated)
        migrate_send_ask_replicas(sending, 1);
    return migrate_send_flush(sending, 1);
}

/* line has MIGRATE_LINE_MAX bytes. */
static bool migrate_send_read_line(struct sending *sending, char *line)
{
    sending->doing = "reading";
    sending->status =
        migrate_connection_read_line(sending->connection, line, sending->target->timeout_ms);
    return sending->status == MIGRATE_CONNECTION_OK;
}

/* Reads a reply; false: there is none. The first error is kept in `failure`. */
static bool migrate_send_read_reply(struct sending *sending, bool *success)
{
    char line[MIGRATE_LINE_MAX];
    if (!migrate_send_read_line(sending, line))
        return false;
    *success = line[0] == '+';
    if (!*success && !sending->refused) {
        sending->refused = true;
        snprintf(sending->failure, MIGRATE_FAILURE_MAX, "Target instance replied with error: %s",
            line[0] == '-' ? line + 1 : line);
    }
    return true;
}

/* Replication offsets from the reply to ROLE. It also lists tools that read the replication stream,
 * such as slotctl import --follow. They have port 0, and count for WAIT, but can't take over. */
struct role_offsets {
    int64_t written;           /* by the primary */
    int64_t acknowledged;      /* by the best of its replicas that aren't tools; -1: it has none */
    int64_t tool_acknowledged; /* by the best of the tools */
    int64_t tools;
};

static void migrate_send_add_replica(struct role_offsets *offsets, int64_t port, int64_t offset)
{
    int64_t *best = port == 0 ? &offsets->tool_acknowledged : &offsets->acknowledged;
    offsets->tools += port == 0;
    *best = offset > *best ? offset : *best;
}

/* A primary's reply is "master", its offset, and the host, port and offset of each replica as three
 * strings. A node that has become a replica counts as a broken connection. */
static bool migrate_send_read_role(struct sending *sending, struct role_offsets *offsets)
{
    char line[MIGRATE_LINE_MAX];
    int64_t strings = 0, port = 0, number;
    *offsets = (struct role_offsets){ .acknowledged = -1 };
    for (int64_t read = 0, all = 1; read < all; read++) {
        if (!migrate_send_read_line(sending, line))
            return false;
        char type = line[0];
        if (type == '$' && !migrate_send_read_line(sending, line))
            return false;
        bool is_number = type != '\0' && number_parse(bytes_of(line + (type != '$')), &number);
        if (type == '*' && is_number)
            all += number < ROLE_MAX ? number : ROLE_MAX;
        if (type == ':' && is_number)
            offsets->written = number;
        if (type == '$' && is_number && strings % 3 == 2)
            port = number;
        if (type == '$' && is_number && strings % 3 == 0)
            migrate_send_add_replica(offsets, port, number);
        strings += type == '$';
        if (all > ROLE_MAX || (read == 1 && strcmp(line, "slave") == 0)) {
            sending->status = MIGRATE_CONNECTION_BROKEN;
            return false;
        }
    }
    return true;
}

/* Waits until a replica of the other node has the keys. If the node refuses WAIT or ROLE, they are
 * as safe as with Redis.
 *
 * Silent replicas may be on the other side of a partition, and about to be elected. The wait ends
 * after `failover_ms`, or after one WAIT if they have never acknowledged an offset. Later keys on
 * this connection are sent without WAIT until a replica has reached `missed_offset`. */
static bool migrate_send_await_replica(struct sending *sending)
{
    struct migrate_connection *connection = sending->connection;
    int64_t end = clock_monotonic_ms() + sending->target->failover_ms;
    for (bool is_late = false;;) {
        char line[MIGRATE_LINE_MAX] = "";
        struct role_offsets offsets;
        int64_t reached = 0; /* the reply to WAIT */
        bool has_waited = connection->awaits_replica;
        if (has_waited && !migrate_send_read_line(sending, line))
            return false;
        if (line[0] == ':')
            number_parse(bytes_of(line + 1), &reached);
        sending->confirmed = reached > connection->tools; /* in case ROLE gets no reply */
        if (!migrate_send_read_role(sending, &offsets))
            return false;
        connection->tools = offsets.tools;
        /* If any replica has the keys, then the one with the highest offset does. */
        sending->confirmed = reached > offsets.tools ||
                             (reached > 0 && offsets.acknowledged >= offsets.tool_acknowledged);
        bool is_over = sending->confirmed || line[0] == '-' || sending->restored == 0;
        bool gives_up = has_waited && !is_over && (offsets.acknowledged == 0 || is_late);
        if (gives_up)
            connection->missed_offset = offsets.written;
        connection->awaits_replica = !gives_up && offsets.acknowledged >= connection->missed_offset;
        if (is_over || !connection->awaits_replica)
            return true;
        is_late = clock_monotonic_ms() > end; /* before asking: a reply may be old */
        migrate_send_ask_replicas(sending, 1 + offsets.tools);
        if (!migrate_send_flush(sending, 1))
            return false;
    }
}

static bool migrate_send_read_preamble(struct sending *sending)
{
    for (bool success; sending->unread > 0; sending->unread--) {
        if (!migrate_send_read_reply(sending, &success))
            return false;
        sending->excluded |= !success;
    }
    return true;
}

static bool migrate_send_read_replies(
    struct sending *sending, struct migrate_item *items, size_t count)
{
    if (!migrate_send_read_preamble(sending))
        return false;
    for (size_t i = 0; i < count; i++) {
        bool restored;
        if (!items[i].asked)
            continue;
        if (!migrate_send_read_reply(sending, &restored))
            return false;
        sending->answered++;
        items[i].accepted = restored && !sending->excluded;
        sending->restored += items[i].accepted;
    }
    return !sending->target->replicated || migrate_send_await_replica(sending);
}

static void migrate_send_fail(struct sending *sending, const char *what)
{
    if (!sending->refused)
        snprintf(sending->failure, MIGRATE_FAILURE_MAX, "IOERR error or timeout %s", what);
}

/* A node that gets a value above its proto-max-bulk-len replies with an error, and closes the
 * connection. It has restored the keys before that value, so its replies are read even then. */
static bool migrate_send_exchange(struct sending *sending, struct migrate_item *items, size_t count)
{
    migrate_send_preamble(sending);
    /* If SELECT failed, keys sent along with it would be restored into another database. */
    if (MAX(sending->connection->database, 0) != sending->target->database) {
        if (!migrate_send_flush(sending, 1) || !migrate_send_read_preamble(sending))
            return false;
        if (sending->excluded)
            return true;
    }
    if (migrate_send_requests(sending, items, count))
        return migrate_send_read_replies(sending, items, count);
    if (sending->status == MIGRATE_CONNECTION_BROKEN) {
        migrate_send_read_replies(sending, items, count);
        sending->doing = "writing";
    }
    return false;
}

/* *again: nothing was answered and there was no timeout, so a retry may help: the other node may
 * have closed a cached connection. */
static enum migrate_result migrate_send_attempt(
    struct sending *sending, struct migrate_item *items, size_t count, bool *again)
{
    const struct migrate_target *target = sending->target;
    *again = false;
    sending->connection =
        migrate_connection_open(target->host, target->port, target->timeout_ms, &sending->status);
    if (!sending->connection) {
        migrate_send_fail(sending, sending->status == MIGRATE_CONNECTION_TIMEOUT
                                       ? "connecting to the client"
                                       : "writing to target instance");
        return MIGRATE_BROKEN;
    }
    sending->connection->is_cancelled = target->is_cancelled;
    sending->connection->cancel_arg = target->cancel_arg;
    bool done = migrate_send_exchange(sending, items, count);
    temporary_free(&sending->memory, &sending->out);
    for (size_t i = 0; i < count; i++)
        items[i].unconfirmed = items[i].accepted && target->replicated && !sending->confirmed;
    /* The next MIGRATE must not inherit a user who may lack permissions. */
    if (done && (sending->excluded || (sending->refused && target->password.data != NULL))) {
        migrate_connection_close(sending->connection);
        return sending->excluded ? MIGRATE_BROKEN : MIGRATE_REFUSED;
    }
    if (done) {
        sending->connection->database = target->database;
        migrate_connection_keep(sending->connection);
        return sending->refused ? MIGRATE_REFUSED : MIGRATE_SENT;
    }
    migrate_connection_abort(sending->connection);
    /* The other node may have failed before its replica got the keys. */
    for (size_t i = 0; i < count; i++)
        items[i].accepted &= !items[i].unconfirmed;
    *again = sending->status != MIGRATE_CONNECTION_TIMEOUT && sending->answered == 0 &&
             !sending->refused;
    char what[64];
    snprintf(what, sizeof(what), "%s to target instance", sending->doing);
    migrate_send_fail(sending, what);
    return MIGRATE_BROKEN;
}

/* After a protocol error, no replica could confirm the keys that had been restored until then. They
 * are sent once more on their own, so that they needn't stay on both nodes. That error was the
 * first, so none of them replaces a key that the other node had before. */
static enum migrate_result migrate_send_confirm(
    const struct migrate_target *target, struct migrate_item *items, size_t count)
{
    struct migrate_target replacing = *target;
    char failure[MIGRATE_FAILURE_MAX];
    struct sending sending = { .target = &replacing, .failure = failure };
    bool again;
    replacing.replace = true;
    while (count > 0 && !items[count - 1].unconfirmed)
        count--;
    return count > 0 && migrate_send_attempt(&sending, items, count, &again) == MIGRATE_BROKEN
               ? MIGRATE_BROKEN
               : MIGRATE_REFUSED;
}

enum migrate_result migrate_send(
    const struct migrate_target *target, struct migrate_item *items, size_t count, char *failure)
{
    bool again = true;
    enum migrate_result result = MIGRATE_BROKEN;
    for (int tries = 0; tries < 2 && again; tries++) {
        struct sending sending = { .target = target, .failure = failure };
        failure[0] = '\0'; /* of the first attempt */
        result = migrate_send_attempt(&sending, items, count, &again);
    }
    if (result == MIGRATE_BROKEN && strstr(failure, "ERR Protocol error") != NULL)
        return migrate_send_confirm(target, items, count);
    return result;
}
