/* The event loop, its default time limits, and the clocks. */
#include "console/client/client.h"
#include "common/memory.h"
#include "console/client/alias.h"
#include "console/client/shell_words.h"
#include <event2/event.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>

struct client {
    struct event_base *base;
    struct client_options options;
    struct tls *tls; /* NULL: no TLS */
    struct aliases aliases;
    bool interrupted;
    bool nameless; /* see client_gives_names */
};

/* Each node needs some connections, and the usual soft limit is 1024 files. */
static void client_raise_file_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}

struct client *client_new(const struct client_options *options, struct error *error)
{
    struct tls *tls = NULL;
    if (options->tls.on && (tls = client_tls_new(&options->tls, error)) == NULL)
        return NULL;
    struct event_base *base = event_base_new();
    if (base == NULL) {
        client_tls_free(tls);
        error_set(error, "libevent has no usable event backend on this system");
        return NULL;
    }
    signal(SIGPIPE, SIG_IGN);
    client_raise_file_limit();
    struct client *client = memory_alloc_zeroed(1, sizeof *client);
    client->tls = tls;
    client->base = base;
    client->options = *options;
    if (client->options.connect_ms <= 0)
        client->options.connect_ms = CLIENT_CONNECT_MS;
    if (client->options.request_ms <= 0)
        client->options.request_ms = CLIENT_REQUEST_MS;
    if (client->options.answer_max == 0)
        client->options.answer_max = 64 * 1024 * 1024;
    return client;
}

void client_free(struct client *client)
{
    if (client != NULL) {
        event_base_free(client->base);
        client_tls_free(client->tls);
        free(client->aliases.items);
        free(client);
    }
}

const struct client_options *client_options(const struct client *client)
{
    return &client->options;
}

struct aliases *client_aliases(struct client *client)
{
    return &client->aliases;
}

struct client_command client_command(const struct client *client, const struct address *address)
{
    struct client_command command;
    snprintf(command.text, sizeof command.text, "slotctl%s -h %s -p %u",
        client != NULL ? client->options.again : "", address->ip, address->port);
    return command;
}

struct client_command client_command_any(
    const struct client *client, const struct address *addresses, size_t count)
{
    struct client_command command;
    if (count == 1)
        return client_command(client, addresses);
    size_t size = sizeof command.text;
    size_t len = (size_t)snprintf(
        command.text, size, "slotctl%s -h ", client != NULL ? client->options.again : "");
    for (size_t i = 0; i < count; i++) {
        bool v6 = strchr(addresses[i].ip, ':') != NULL;
        len += (size_t)snprintf(command.text + len, size - len, "%s%s%s%s:%u", i > 0 ? "," : "",
            v6 ? "[" : "", addresses[i].ip, v6 ? "]" : "", addresses[i].port);
    }
    return command;
}

static void client_add_option(struct buffer *out, const char *name, const char *value)
{
    enum { SHOWN_MAX = 70 };
    if (value[0] == '\0')
        return;
    buffer_printf(out, " %s ", name);
    shell_words_quote(out, bytes_of(strlen(value) <= SHOWN_MAX ? value : "FILE"));
}

struct client_command client_redis_cli_command(const struct client *client, struct address address)
{
    static const struct client_options plain;
    const struct client_options *options = client != NULL ? &client->options : &plain;
    const struct tls_options *tls = &options->tls;
    struct buffer line = {};
    struct stat ca;
    buffer_printf(
        &line, "redis-cli%s%s", tls->on ? " --tls" : "", tls->insecure ? " --insecure" : "");
    client_add_option(&line,
        stat(tls->ca, &ca) == 0 && S_ISDIR(ca.st_mode) ? "--cacertdir" : "--cacert", tls->ca);
    client_add_option(&line, "--cert", tls->cert);
    client_add_option(&line, "--key", tls->key[0] != '\0' ? tls->key : tls->cert);
    client_add_option(&line, "--sni", tls->name);
    client_add_option(&line, "--user", options->user);
    address = address_map_find(&options->map, &address);
    struct client_command command;
    snprintf(command.text, sizeof command.text, "%.*s%s -h %s -p %u", (int)line.len, line.data,
        options->user[0] != '\0' || options->password[0] != '\0' ? " --askpass" : "", address.ip,
        address.port);
    buffer_free(&line);
    return command;
}

struct tls *client_tls(const struct client *client)
{
    return client->tls;
}

bool client_name_is_slotctl(struct bytes name)
{
    return bytes_equal(name, BYTES(CLIENT_NAME)) ||
           bytes_start_with(name, BYTES(CLIENT_NAME ":")) ||
           bytes_start_with(name, BYTES(CLIENT_NAME "-letters:")) ||
           bytes_start_with(name, BYTES(CLIENT_NAME "-writes:")) ||
           bytes_start_with(name, BYTES(CLIENT_NAME "-changes:"));
}

bool client_gives_names(const struct client *client)
{
    return !client->nameless;
}

void client_give_no_names(struct client *client)
{
    client->nameless = true;
}

struct event_base *client_base(const struct client *client)
{
    return client->base;
}

static int64_t client_read_clock(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t client_now(void)
{
    return client_read_clock(CLOCK_MONOTONIC);
}

int64_t client_wall_clock(void)
{
    return client_read_clock(CLOCK_REALTIME);
}

static void client_on_timer(evutil_socket_t fd, short what, void *context)
{
}

bool client_run_until(
    struct client *client, bool (*ready)(void *context), void *context, int64_t limit_ms)
{
    int64_t end = client_now() + limit_ms;
    struct event *timer = evtimer_new(client->base, client_on_timer, NULL);
    client->interrupted = false;
    bool done = false;
    while (!(done = ready(context)) && !client->interrupted) {
        int64_t left = limit_ms < 0 ? 60000 : end - client_now();
        if (left <= 0)
            break;
        struct timeval wait = { left / 1000, left % 1000 * 1000 };
        event_add(timer, &wait);
        event_base_loop(client->base, EVLOOP_ONCE);
    }
    event_free(timer);
    client->interrupted = false;
    return done;
}

static bool client_never(void *context)
{
    return false;
}

void client_run_for(struct client *client, int64_t ms)
{
    client_run_until(client, client_never, NULL, ms);
}

void client_run_pending(struct client *client)
{
    event_base_loop(client->base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
}

void client_interrupt(struct client *client)
{
    client->interrupted = true;
    event_base_loopbreak(client->base);
}
