#include "console/model/peer_console.h"

#include "common/number.h"
#include "console/client/reply.h"
#include <string.h>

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
