/* The event loop that all connections share. Everything in console/ runs in it, in one thread and
 * without locks. */
#ifndef CONSOLE_CLIENT_CLIENT_H
#define CONSOLE_CLIENT_CLIENT_H

#include "common/bytes.h"
#include "console/client/address_map.h"
#include "console/client/tls.h"
#include <stddef.h>
#include <stdint.h>

struct event_base;
struct client;

/* The name of connections in CLIENT LIST. Some have a suffix; see model/changes.h and
 * operation/step_move_others.c. */
#define CLIENT_NAME "slotctl"
/* Whether a name in CLIENT LIST is one that this or another slotctl gives to its connections. */
bool client_name_is_slotctl(struct bytes name);

enum {
    CLIENT_CONNECT_MS = 2000, /* default limits */
    CLIENT_REQUEST_MS = 5000,
    CLIENT_TEXT_MAX = 512, /* bytes of a user name or password, with the final zero */
};

/* Where slots move atomically, instead of with MIGRATE. */
enum client_move_method {
    CLIENT_MOVE_ATOMIC, /* wherever that is safe, see plan_method.h */
    CLIENT_MOVE_KEYS,   /* nowhere */
};

struct client_options {
    char user[CLIENT_TEXT_MAX];     /* empty: the default user */
    char password[CLIENT_TEXT_MAX]; /* empty: no AUTH */
    int64_t connect_ms;             /* limit for connecting and AUTH; 0: CLIENT_CONNECT_MS */
    int64_t request_ms;             /* limit of a request that names none; 0: CLIENT_REQUEST_MS */
    size_t answer_max;              /* bytes of one answer; 0: 64 MB */
    bool read_only;                 /* refuse commands that may change something */
    enum client_move_method move_method;
    int64_t move_rate; /* keys per second that slot moves may average; 0: no limit */
    bool offline;      /* make no connections: a recording is shown */
    struct tls_options tls;
    struct address_map map; /* where to connect instead of a node's address */
    /* The other connection options that slotctl was given, each preceded by a space: " @prod
     * --tls". Suggested commands include them. */
    char again[CLIENT_TEXT_MAX];
};

/* Copies the options. Ignores SIGPIPE for the whole process, and lets it open as many files as the
 * system allows. NULL: a file that the options name
 * can't be used, or the system has no way to wait for sockets. */
struct client *client_new(const struct client_options *options, struct error *error);
/* All connections must have been freed. Accepts NULL. */
void client_free(struct client *client);

const struct client_options *client_options(const struct client *client);
struct tls *client_tls(const struct client *client);   /* owned by the client; NULL: no TLS */
struct aliases *client_aliases(struct client *client); /* owned by the client; see alias.h */
enum { CLIENT_COMMAND_NODES = 3 };
/* The start of a command line that connects to this node in the same way: "slotctl --tls -h IP -p
 * PORT". client NULL: without such options. */
struct client_command {
    char text[CLIENT_TEXT_MAX + CLIENT_COMMAND_NODES * 60];
};
struct client_command client_command(const struct client *client, const struct address *address);
/* The same with up to CLIENT_COMMAND_NODES nodes, of which the first that answers is used:
 * "slotctl -h IP:PORT,IP:PORT". */
struct client_command client_command_any(
    const struct client *client, const struct address *addresses, size_t count);
/* The same for redis-cli, which asks for the password. Very long paths are shown as FILE. */
struct client_command client_redis_cli_command(const struct client *client, struct address address);
/* Whether connections are given names. This stops once a node denies it to our user, because every
 * attempt would appear in its ACL LOG. */
bool client_gives_names(const struct client *client);
void client_give_no_names(struct client *client);
/* For timers, signals and the terminal; owned by the client. */
struct event_base *client_base(const struct client *client);

/* Milliseconds: monotonic, and since 1970. */
int64_t client_now(void);
int64_t client_wall_clock(void);

/* Runs the loop until ready(context) is true. Returns false if limit_ms expires first (a negative
 * value means no limit) or client_interrupt is called. Must not be called from inside the loop. */
bool client_run_until(
    struct client *client, bool (*ready)(void *context), void *context, int64_t limit_ms);
/* The same without a condition. */
void client_run_for(struct client *client, int64_t ms);
/* Handles the events that are due, such as closed connections, without waiting for any. */
void client_run_pending(struct client *client);
/* Makes the running client_run_until return false. May be called from inside the loop. */
void client_interrupt(struct client *client);

#endif
