#include "console/model/peer_console.h"

#include "common/number.h"
#include "console/client/reply.h"
#include <ctype.h>
#include <event2/util.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

const char *peer_console_own_name(void)
{
    static char name[100]; /* slotctl has a single thread */
    char host[64] = "";
    uint32_t token;
    if (name[0] != '\0')
        return name;
    gethostname(host, sizeof host - 1);
    for (char *c = host; *c != '\0'; c++)
        *c = (char)(isalnum((unsigned char)*c) || *c == '.' ? *c : '-');
    evutil_secure_rng_get_bytes(&token, sizeof token);
    snprintf(
        name, sizeof name, "%s:%d/%0*x", host, (int)getpid(), PEER_CONSOLE_TOKEN_DIGITS, token);
    return name;
}

bool peer_console_needs_flag(const char *user)
{
    return user[0] == '\0' || strcmp(user, "default") == 0;
}

static struct peer_console peer_console_read(struct bytes line, const char *user)
{
    struct peer_console peer = { .name = BYTES(""), .address = BYTES(""), .user = BYTES("") };
    struct bytes field, value;
    bool has_flag = false;
    while (reply_next_client_field(&line, &field, &value))
        if (bytes_is(field, "name"))
            peer.name = value;
        else if (bytes_is(field, "addr"))
            peer.address = value;
        else if (bytes_is(field, "user"))
            peer.user = value;
        else if (bytes_is(field, "idle"))
            number_parse(value, &peer.idle);
        else if (bytes_is(field, "flags"))
            has_flag = value.len > 0 && memchr(value.data, 'r', value.len) != NULL;
    peer.trusted = peer_console_needs_flag(user)
                       ? has_flag && bytes_equal(peer.user, BYTES("default"))
                       : bytes_equal(peer.user, bytes_of(user));
    return peer;
}

bool peer_console_next(
    struct bytes *list, const char *prefix, const char *user, struct peer_console *peer)
{
    while (list->len > 0) {
        *peer = peer_console_read(bytes_cut(list, '\n'), user);
        if (bytes_start_with(peer->name, bytes_of(prefix)))
            return true;
    }
    return false;
}
