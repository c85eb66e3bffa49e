/* Consoles pass information on in the names of their connections (changes.h, probe_letters.h).
 * Almost any client can choose its name, so a name is trusted only if the client is logged in as
 * the same user as the console that reads it.
 *
 * CLIENT LIST also shows the default user for clients that aren't logged in, and Redis 7.0 lets
 * them set a name with HELLO. A console of the default user therefore sends READONLY with such a
 * name: that command requires a login, and leaves a flag in CLIENT LIST. */
#ifndef CONSOLE_MODEL_PEER_CONSOLE_H
#define CONSOLE_MODEL_PEER_CONSOLE_H

#include "common/bytes.h"

/* A line of CLIENT LIST. The texts point into it. */
struct peer_console {
    struct bytes name, address, user;
    int64_t idle; /* seconds */
    bool trusted;
};

enum { PEER_CONSOLE_TOKEN_DIGITS = 8 };
/* "HOST:PROCESS/TOKEN". The token is random, because consoles in different containers can have the
 * same host name and PID. */
const char *peer_console_own_name(void);
/* Whether a console of this user has to send READONLY. "" is the default user. */
bool peer_console_needs_flag(const char *user);
/* Takes lines off `list` up to the next client whose name starts with `prefix`; false: there is
 * none. `user` is that of this console. */
bool peer_console_next(
    struct bytes *list, const char *prefix, const char *user, struct peer_console *peer);

#endif
