/* A replica sends REPLCONF before PSYNC to say what it is and what it understands; and about once
 * per second afterwards to acknowledge an offset (ACK). */
#include "server/replication/replconf.h"

#include "common/number.h"
#include "server/config/config.h"
#include "server/replication/replica.h"
#include "server/replication/stream_hold.h"

static bool replconf_set_port(struct call *call, struct replica *replica, struct bytes value)
{
    int64_t port;
    if (!number_parse(value, &port)) {
        reply_error(call->reply, "value is not an integer or out of range");
        return false;
    }
    replica->port = (int)port;
    return true;
}

static bool replconf_set_ip(struct call *call, struct replica *replica, struct bytes value)
{
    if (value.len >= sizeof(replica->ip)) {
        reply_error(call->reply,
            "ERR REPLCONF ip-address provided by replica instance is too long: %zu bytes",
            value.len);
        return false;
    }
    for (size_t i = 0; i < value.len; i++) {
        unsigned char c = (unsigned char)value.data[i];
        if (c <= ' ' || c > '~' || c == ',' || c == '=') { /* it is printed in a line of INFO */
            reply_error(
                call->reply, "ERR REPLCONF ip-address must be an IP address or a host name");
            return false;
        }
    }
    memcpy(replica->ip, value.data, value.len);
    replica->ip[value.len] = '\0';
    return true;
}

static bool replconf_set_capability(struct call *call, struct replica *replica, struct bytes value)
{
    if (bytes_is(value, "eof"))
        replica->capabilities |= REPLICA_EOF;
    else if (bytes_is(value, "psync2"))
        replica->capabilities |= REPLICA_PSYNC2;
    else if (bytes_is(value, "dual-channel") &&
             config_is(CONFIG_DUAL_CHANNEL_REPLICATION_ENABLED) &&
             config_is(CONFIG_REPL_DISKLESS_SYNC))
        replica->capabilities |= REPLICA_DUAL_CHANNEL;
    return true; /* unknown capabilities are ignored */
}

static bool replconf_parse_flag(struct call *call, struct bytes value, bool *flag)
{
    int64_t on;
    if (!number_parse(value, &on) || on < 0 || on > 1) {
        reply_error(call->reply, "value is out of range, value must between 0 and 1");
        return false;
    }
    *flag = on;
    return true;
}

static bool replconf_set_rdb_only(struct call *call, struct replica *replica, struct bytes value)
{
    return replconf_parse_flag(call, value, &replica->rdb_only);
}

static bool replconf_set_rdb_channel(struct call *call, struct replica *replica, struct bytes value)
{
    return replconf_parse_flag(call, value, &replica->is_snapshot_channel);
}

static bool replconf_set_snapshot_client(
    struct call *call, struct replica *replica, struct bytes value)
{
    int64_t id;
    if (!number_parse(value, &id)) {
        reply_error(call->reply, "value is not an integer or out of range");
        return false;
    }
    if (!stream_hold_exists((uint64_t)id)) {
        reply_error(call->reply, "Unrecognized RDB client id %lld", (long long)id);
        return false;
    }
    replica->snapshot_client = (uint64_t)id;
    return true;
}

/* Valkey sends its version. `rdb-format` decides what it gets. */
static bool replconf_set_version(struct call *call, struct replica *replica, struct bytes value)
{
    return true;
}

/* Which parts of the data set the replica wants: "functions", or "" for none. */
static bool replconf_set_filter(struct call *call, struct replica *replica, struct bytes value)
{
    if (value.len > 0 && !bytes_is(value, "functions")) {
        reply_error(call->reply, "Unsupported rdb-filter-only option: %.*s",
            (int)(value.len < 64 ? value.len : 64), value.data);
        return false;
    }
    replica->no_keys = true;
    replica->no_functions = value.len == 0;
    return true;
}

static const struct {
    const char *name;
    bool (*set)(struct call *call, struct replica *replica, struct bytes value);
} replconf_options[] = {
    { "listening-port", replconf_set_port },
    { "ip-address", replconf_set_ip },
    { "capa", replconf_set_capability },
    { "rdb-only", replconf_set_rdb_only },
    { "rdb-channel", replconf_set_rdb_channel },
    { "set-rdb-client-id", replconf_set_snapshot_client },
    { "rdb-filter-only", replconf_set_filter },
    { "version", replconf_set_version },
};
enum { OPTIONS = sizeof(replconf_options) / sizeof(replconf_options[0]) };

/* ACK offset [FACK offset]; it has no reply, not even for a client that is not a replica. */
static void replconf_acknowledge(struct call *call)
{
    int64_t offset, fsynced = -1;
    if (call->argc > 4 && bytes_is(call->argv[3], "fack") && !number_parse(call->argv[4], &fsynced))
        fsynced = -1;
    if (call->session->flags & SESSION_REPLICA && number_parse(call->argv[2], &offset))
        replica_acknowledge(call->session->replica, offset, fsynced);
}

void replconf_run(struct call *call)
{
    if (call->argc % 2 == 0) {
        call_error_syntax(call);
        return;
    }
    for (int i = 1; i < call->argc; i += 2) {
        struct bytes name = call->argv[i], value = call->argv[i + 1];
        size_t option = 0;
        if (bytes_is(name, "ack") && i == 1) {
            replconf_acknowledge(call);
            return;
        }
        if (bytes_is(name, "getack") && i == 1)
            return; /* meant only for replicas, which see it in the stream (applier.c) */
        while (option < OPTIONS && !bytes_is(name, replconf_options[option].name))
            option++;
        if (option == OPTIONS) {
            reply_error(call->reply, "Unrecognized REPLCONF option: %.*s",
                (int)(name.len < 128 ? name.len : 128), name.data);
            return;
        }
        if (!call->session->connection) {
            reply_error(call->reply, "ERR REPLCONF is not allowed in a script");
            return;
        }
        if (call->session->flags & SESSION_REPLICA)
            return; /* other threads read these fields now, so they must not change */
        if (!replconf_options[option].set(call, replica_of(call->session), value))
            return;
    }
    reply_ok(call->reply);
}
