/* redis://[user[:password]@]host[:port], or rediss:// for TLS. The user ends at the last @, because
 * a password may contain one. Without a colon, the part before the @ is the password, as in
 * redis-cli. Errors quote nothing: in a malformed URI, any part may be the password. */
#include "console/client/uri.h"

#include "common/number.h"
#include <stdio.h>
#include <string.h>

static bool uri_decode(struct bytes text, char *out, const char *what, struct error *error)
{
    size_t len = 0;
    for (size_t i = 0; i < text.len; i++) {
        char c = text.data[i];
        if (c == '%') {
            int high = i + 2 < text.len ? number_hex_digit(text.data[i + 1]) : -1;
            int low = i + 2 < text.len ? number_hex_digit(text.data[i + 2]) : -1;
            if (high < 0 || low < 0) {
                return error_set(error,
                    "the %s in the URI has a %% that is not followed by two hex digits; write a "
                    "literal percent sign as %%25",
                    what);
            }
            c = (char)(high * 16 + low);
            i += 2;
        }
        if (len + 1 >= CLIENT_TEXT_MAX || c == '\0') {
            return error_set(error,
                "the %s in the URI is longer than %d bytes or contains a NUL byte", what,
                CLIENT_TEXT_MAX - 1);
        }
        out[len++] = c;
    }
    out[len] = '\0';
    return true;
}

bool uri_parse(
    const char *text, struct bytes *nodes, struct client_options *options, struct error *error)
{
    static const char plain[] = "redis://", tls[] = "rediss://";
    bool has_tls = strncasecmp(text, tls, sizeof tls - 1) == 0;
    if (!has_tls && strncasecmp(text, plain, sizeof plain - 1) != 0) {
        return error_set(
            error, "a URI must have the form redis://[user:password@]host[:port] or rediss://...");
    }
    options->tls.on |= has_tls;
    struct bytes rest = bytes_of(text + (has_tls ? sizeof tls : sizeof plain) - 1);
    const char *slash = memchr(rest.data, '/', rest.len);
    const char *at = memrchr(rest.data, '@', rest.len);
    if (slash != NULL && (at == NULL || slash > at)) {
        struct bytes path = bytes_of(slash + 1);
        if (path.len > 0 && !bytes_is(path, "0"))
            return error_set(error, "the URI has a path other than /0; leave the database out");
        rest.len = (size_t)(slash - rest.data);
    }
    if (at != NULL) {
        struct bytes user = { rest.data, (size_t)(at - rest.data) };
        const char *colon = memchr(user.data, ':', user.len);
        struct bytes password = user;
        if (colon != NULL) {
            password = (struct bytes){ colon + 1, (size_t)(at - colon - 1) };
            user.len = (size_t)(colon - user.data);
        } else {
            user.len = 0;
        }
        if (!uri_decode(user, options->user, "user", error) ||
            !uri_decode(password, options->password, "password", error))
            return false;
        rest = (struct bytes){ at + 1, rest.len - (size_t)(at + 1 - rest.data) };
    }
    for (struct bytes list = rest; list.len > 0;) {
        struct bytes node = bytes_cut(&list, ',');
        if (node.len > 0 && node.data[0] != '[' &&
            memchr(node.data, ':', node.len) != memrchr(node.data, ':', node.len))
            return error_set(error,
                "the URI needs an @ after the password, and brackets around an IPv6 address");
    }
    *nodes = rest;
    return true;
}
