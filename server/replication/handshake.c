/* PING, AUTH if there is a masterauth, REPLCONF, PSYNC. Each command waits for the reply to the one
 * before: handshakes are rare, and so an error says which command was refused. */
#include "server/replication/handshake.h"

#include "common/number.h"
#include "common/resp.h"
#include "server/config/config.h"
#include <stdio.h>
#include <stdlib.h>

struct talk {
    struct primary_socket *socket;
    char line[PRIMARY_LINE_MAX]; /* the last reply */
    struct error *error;
};

enum { WORDS_MAX = 8 };

/* Sends a command and reads the line of the reply. */
static bool handshake_ask_bytes(struct talk *talk, const struct bytes *argv, size_t argc)
{
    struct buffer request = {};
    resp_write_command(&request, argv, argc);
    bool ok = primary_socket_send(talk->socket, buffer_bytes(&request), talk->error);
    buffer_free(&request);
    return ok && primary_socket_read_line(talk->socket, talk->line, talk->error);
}

/* The same with texts, which end with NULL. */
static bool handshake_ask(struct talk *talk, const char *const *words)
{
    struct bytes argv[WORDS_MAX];
    size_t argc = 0;
    for (; words[argc]; argc++)
        argv[argc] = bytes_of(words[argc]);
    return handshake_ask_bytes(talk, argv, argc);
}
#define ASK(talk, ...) handshake_ask(talk, (const char *const[]){ __VA_ARGS__, NULL })

static bool handshake_starts_with(const char *line, const char *start)
{
    return strncmp(line, start, strlen(start)) == 0;
}

static bool handshake_ping(struct talk *talk, bool has_password)
{
    if (!ASK(talk, "PING"))
        return false;
    /* A primary whose disk has failed needs a replica that can take over. */
    if (talk->line[0] == '+' || handshake_starts_with(talk->line, "-MISCONF"))
        return true;
    bool wants_password = handshake_starts_with(talk->line, "-NOAUTH") ||
                          handshake_starts_with(talk->line, "-NOPERM") ||
                          handshake_starts_with(talk->line, "-ERR operation not permitted");
    if (wants_password && has_password)
        return true;
    return error_set(talk->error, "the primary replied to PING with %s%s", talk->line,
        wants_password ? " (set masterauth to the password of the primary)" : "");
}

static bool handshake_authenticate(struct talk *talk, struct bytes user, struct bytes password)
{
    if (password.len == 0)
        return true;
    struct bytes argv[] = { BYTES("AUTH"), user, password };
    if (user.len == 0)
        argv[1] = password;
    if (!handshake_ask_bytes(talk, argv, user.len > 0 ? 3 : 2))
        return false;
    return talk->line[0] == '+' ||
           error_set(talk->error, "Unable to AUTH to PRIMARY, check masteruser and masterauth: %s",
               resp_hide_arguments(talk->line));
}

static bool handshake_log_in(struct talk *talk)
{
    struct bytes user, password;
    user.data = config_password(CONFIG_MASTERUSER, &user.len);
    password.data = config_password(CONFIG_MASTERAUTH, &password.len);
    bool ok =
        handshake_ping(talk, password.len > 0) && handshake_authenticate(talk, user, password);
    free((char *)user.data);
    free((char *)password.data);
    return ok;
}

/* Errors are ignored: a primary that does not know an option can do without it. */
static bool handshake_introduce(struct talk *talk, bool offers_dual_channel)
{
    char port[NUMBER_TEXT_MAX];
    int64_t announced = config_number(CONFIG_REPLICA_ANNOUNCE_PORT);
    int64_t own = config_number(config_port_id(config_is(CONFIG_TLS_REPLICATION)));
    snprintf(port, sizeof(port), "%lld", (long long)(announced ? announced : own));
    if (!ASK(talk, "REPLCONF", "listening-port", port))
        return false;
    char *ip = config_text(CONFIG_REPLICA_ANNOUNCE_IP);
    bool ok = !ip[0] || ASK(talk, "REPLCONF", "ip-address", ip);
    free(ip);
    if (ok && offers_dual_channel)
        ok = ASK(talk, "REPLCONF", "capa", "dual-channel");
    /* Valkey 9 writes the snapshot in the newest format that the announced version supports. */
    return ok && ASK(talk, "REPLCONF", "capa", "eof", "capa", "psync2") &&
           ASK(talk, "REPLCONF", "version", "9.1.0");
}

/* "<id> <offset>" */
static bool handshake_parse_full_sync(const char *text, struct stream_position *answer)
{
    const char *space = strchr(text, ' ');
    if (!space || space - text != JOURNAL_ID_LEN ||
        !number_parse(bytes_of(space + 1), &answer->offset) || answer->offset < 0)
        return false;
    memcpy(answer->id, text, JOURNAL_ID_LEN);
    answer->id[JOURNAL_ID_LEN] = '\0';
    return true;
}

static enum handshake_result handshake_read_answer(struct talk *talk,
    const struct stream_position *have, bool failover, struct stream_position *answer)
{
    static const char full[] = "+FULLRESYNC ", on[] = "+CONTINUE";
    const char *line = talk->line;
    if (handshake_starts_with(line, full) && handshake_parse_full_sync(line + strlen(full), answer))
        return HANDSHAKE_FULL;
    if (strcmp(line, "+DUALCHANNELSYNC") == 0)
        return HANDSHAKE_DUAL_CHANNEL;
    if (handshake_starts_with(line, on) && have->id[0]) {
        const char *id = line + strlen(on);
        *answer = *have;
        if (id[0] == ' ' && strlen(id + 1) == JOURNAL_ID_LEN)
            memcpy(answer->id, id + 1, JOURNAL_ID_LEN);
        return HANDSHAKE_CONTINUE;
    }
    error_set(talk->error, "the primary replied to PSYNC with %s", line);
    return failover && line[0] == '-' ? HANDSHAKE_REFUSED : HANDSHAKE_FAILED;
}

bool handshake_is_temporary_error(const char *line)
{
    return line[0] == '-' && !handshake_starts_with(line, "-ERR") &&
           !handshake_starts_with(line, "-NOPERM");
}

bool handshake_begin(struct primary_socket *socket, bool offers_dual_channel, struct error *error)
{
    struct talk talk = { .socket = socket, .error = error };
    return handshake_log_in(&talk) && handshake_introduce(&talk, offers_dual_channel);
}

enum handshake_result handshake_synchronize(struct primary_socket *socket,
    const struct primary_target *target, const struct stream_position *have,
    struct stream_position *answer, struct error *error)
{
    struct talk talk = { .socket = socket, .error = error };
    bool known = have->id[0];
    char offset[NUMBER_TEXT_MAX];
    snprintf(offset, sizeof(offset), "%lld", known ? (long long)have->offset + 1 : -1LL);
    const char *id = known ? have->id : "?";
    bool answered = target->failover ? ASK(&talk, "PSYNC", id, offset, "FAILOVER")
                                     : ASK(&talk, "PSYNC", id, offset);
    return answered ? handshake_read_answer(&talk, have, target->failover, answer)
                    : HANDSHAKE_FAILED;
}

/* ---- Dual-channel sync ---- */

static bool handshake_expect_ok(const struct talk *talk, const char *request)
{
    return talk->line[0] == '+' ||
           error_set(talk->error, "the primary replied to %s with %s", request, talk->line);
}

/* "$ENDOFF:<offset> <id> <database> <client ID>". The snapshot names the database, too. */
static bool handshake_parse_snapshot_start(
    const char *line, struct stream_position *position, int64_t *client_id)
{
    static const char start[] = "$ENDOFF:";
    if (!handshake_starts_with(line, start))
        return false;
    const char *offset = line + strlen(start), *id = strchr(offset, ' ');
    if (!id || strcspn(id + 1, " ") != JOURNAL_ID_LEN)
        return false;
    snprintf(position->id, sizeof(position->id), "%.*s", JOURNAL_ID_LEN, id + 1);
    return number_parse((struct bytes){ offset, (size_t)(id - offset) }, &position->offset) &&
           position->offset >= 0 && position->offset < INT64_MAX &&
           number_parse(bytes_of(strrchr(id, ' ') + 1), client_id);
}

bool handshake_request_snapshot(struct primary_socket *socket, struct stream_position *position,
    int64_t *client_id, struct error *error)
{
    struct talk talk = { .socket = socket, .error = error };
    if (!handshake_begin(socket, true, error) ||
        !ASK(&talk, "REPLCONF", "rdb-only", "1", "rdb-channel", "1") ||
        !handshake_expect_ok(&talk, "REPLCONF rdb-channel") || !ASK(&talk, "SYNC"))
        return false;
    return handshake_parse_snapshot_start(talk.line, position, client_id) ||
           error_set(error, "the primary replied to SYNC with %s", talk.line);
}

bool handshake_name_snapshot(struct primary_socket *socket, int64_t client_id, struct error *error)
{
    struct talk talk = { .socket = socket, .error = error };
    char id[NUMBER_TEXT_MAX];
    snprintf(id, sizeof(id), "%lld", (long long)client_id);
    return ASK(&talk, "REPLCONF", "set-rdb-client-id", id) &&
           handshake_expect_ok(&talk, "REPLCONF set-rdb-client-id");
}

bool handshake_request_stream(
    struct primary_socket *socket, const struct stream_position *position, struct error *error)
{
    struct stream_position answer;
    enum handshake_result result =
        handshake_synchronize(socket, &(struct primary_target){}, position, &answer, error);
    if (result == HANDSHAKE_FAILED)
        return false;
    return (result == HANDSHAKE_CONTINUE && strcmp(answer.id, position->id) == 0) ||
           error_set(error, "the primary no longer has the stream that follows its snapshot");
}
