/* CLIENT LIST and CLIENT KILL. Each session belongs to a worker, so the workers go through their
 * own sessions one after another, while the calling client waits. If a client cannot wait, the
 * command is refused. */
#include "server/command/client.h"

#include "server/command/client_filter.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/client_info.h"
#include "server/replication/primary_socket.h"
#include "server/replication/replicas.h"
#include "server/stats/client_memory.h"

#include "common/memory.h"
#include <stdlib.h>
#include <string.h>

struct client_search {
    struct async_reply *async_reply;
    struct executor *executor;    /* of the calling session */
    struct client_filter *filter; /* owned */
    uint64_t me;                  /* the calling session */
    /* Both are set before the caller blocks, which gives it the flag b. */
    struct buffer my_line;
    bool matches_me;
    int64_t now;
    bool kills, by_address; /* by_address: CLIENT KILL address, which replies +OK or an error */
    size_t count;
    struct buffer text;
    struct client_line *lines; /* owned; of CLIENT LIST */
    size_t line_capacity;
};

/* A client's line in the text. */
struct client_line {
    uint64_t id;
    size_t at, len;
};

/* Adds the session's line; search->count has counted it. */
static void client_list_add_line(struct client_search *search, const struct session *session)
{
    size_t at = search->text.len;
    if (session->id == search->me)
        buffer_append(&search->text, search->my_line.data, search->my_line.len);
    else
        client_describe(&search->text, session, search->now);
    buffer_append_char(&search->text, '\n');
    MEMORY_RESERVE(search->lines, search->line_capacity, search->count);
    search->lines[search->count - 1] =
        (struct client_line){ session->id, at, search->text.len - at };
}

static void client_list_handle_session(void *arg, struct session *session)
{
    struct client_search *search = arg;
    if (session->id == search->me ? !search->matches_me
                                  : !client_filter_matches(search->filter, session, search->now))
        return;
    search->count++;
    if (!search->kills)
        client_list_add_line(search, session);
    else if (session->id == search->me)
        session->flags |= SESSION_CLOSE_AFTER_REPLY;
    else
        session->executor->close(session);
}

static int client_list_compare(const void *a, const void *b)
{
    const struct client_line *left = a, *right = b;
    return left->id < right->id ? -1 : left->id > right->id;
}

/* The workers have written their clients one after another; clients expect the oldest first. */
static void client_list_reply_lines(struct reply *reply, const struct client_search *search)
{
    struct buffer sorted = {};
    if (search->count > 0)
        qsort(search->lines, search->count, sizeof(search->lines[0]), client_list_compare);
    buffer_reserve(&sorted, search->text.len);
    for (size_t i = 0; i < search->count; i++)
        buffer_append(&sorted, search->text.data + search->lines[i].at, search->lines[i].len);
    reply_verbatim(reply, "txt", buffer_bytes(&sorted));
    buffer_free(&sorted);
}

static void client_list_reply(struct session *session, void *arg)
{
    struct client_search *search = arg;
    if (session && !search->kills)
        client_list_reply_lines(&session->reply, search);
    else if (session && search->by_address && search->count > 0)
        reply_ok(&session->reply);
    else if (session && search->by_address)
        reply_error(&session->reply, "No such client");
    else if (session)
        reply_integer(&session->reply, (int64_t)search->count);
    client_filter_free(search->filter);
    buffer_free(&search->text);
    buffer_free(&search->my_line);
    free(search->lines);
    free(search);
}

/* The connection to the primary belongs to no worker. It is not killed by filters that are meant
 * for clients and match it by chance, such as IDLE or NOT-USER. A transaction may have kept
 * writes of the primary waiting; they must not take effect once it has closed the connection. */
static void client_list_handle_primary(struct client_search *search, bool in_exec)
{
    struct primary_connection link;
    struct session session = { .executor = search->executor, .flags = SESSION_PRIMARY };
    if (!primary_socket_describe(&link))
        return;
    session.id = link.id;
    session.created_ms = link.since_ms;
    session.active_ms = search->now;
    session.reply.protocol = 2;
    memcpy(session.peer, link.peer, sizeof(link.peer));
    memcpy(session.local, link.local, sizeof(link.local));
    if (!client_filter_matches(search->filter, &session, search->now))
        return;
    if (!search->kills) {
        search->count++;
        client_list_add_line(search, &session);
    } else if (client_filter_is_specific(search->filter)) {
        search->count += primary_socket_break(link.peer, in_exec);
    }
}

static void client_list_finish(void *arg)
{
    struct client_search *search = arg;
    async_reply_finish(search->async_reply, client_list_reply, search);
}

static void client_list_scan(void *arg)
{
    struct client_search *search = arg;
    search->executor->scan_sessions(
        search->executor, client_list_handle_session, client_list_finish, search);
}

/* Whether the arguments are TYPE replica, and nothing else. */
static bool client_list_names_all_replicas(const struct call *call)
{
    return call->argc == 4 && bytes_is(call->argv[2], "type") &&
           (bytes_is(call->argv[3], "replica") || bytes_is(call->argv[3], "slave"));
}

static void client_list_start(struct call *call, bool kills)
{
    struct client_filter *filter = client_filter_parse(call, kills);
    if (!filter)
        return;
    if (!async_reply_is_possible(call)) {
        reply_error(call->reply, "CLIENT %s is not allowed in a script", kills ? "KILL" : "LIST");
        client_filter_free(filter);
        return;
    }
    if (!call->in_exec)
        call->session->last_command = call->entry->id + 1;
    call->session->active_ms = call->now;
    struct client_search *search = memory_alloc_zeroed(1, sizeof(*search));
    search->filter = filter;
    search->me = call->session->id;
    search->now = call->now;
    search->kills = kills;
    search->by_address = kills && call->argc == 3;
    search->matches_me = client_filter_matches(filter, call->session, call->now);
    client_describe(&search->my_line, call->session, call->now);
    search->async_reply = async_reply_begin(call);
    search->executor = call->executor;
    client_list_handle_primary(search, call->in_exec);
    if (kills && call->in_exec && client_list_names_all_replicas(call))
        replicas_stop_sending();         /* the workers close them only after the transaction */
    client_memory_evict(call->executor); /* clients above maxmemory-clients are not shown */
    if (!client_memory_wait(client_list_scan, search))
        client_list_scan(search);
}

void client_command_list(struct call *call)
{
    client_list_start(call, false);
}

void client_command_kill(struct call *call)
{
    client_list_start(call, true);
}
