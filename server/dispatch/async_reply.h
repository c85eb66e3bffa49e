/* Asynchronous replies: a command begins something that another thread finishes, and its client
 * gets the reply then. Meanwhile the session is parked: it takes no further commands.
 *
 * Within a transaction only commands whose row says so (CMD_PARKS) may do this: see
 * exec_reply.h. */
#ifndef SERVER_DISPATCH_ASYNC_REPLY_H
#define SERVER_DISPATCH_ASYNC_REPLY_H

#include "server/request/call.h"

struct async_reply;

/* Whether the command may reply later: not in a script, nor where nothing reads the reply (the
 * stream of this node's primary, a file that is replayed). */
bool async_reply_is_possible(const struct call *call);
/* Parks the call's session. The handle is good for one reply, from any thread, and is freed with
 * it. If the session is gone by then, the reply is dropped. */
struct async_reply *async_reply_begin(struct call *call);
/* The same for a command that may wait for a long time, for example for a key, a replica or the
 * disk. Until the reply, the client counts in INFO's blocked_clients. */
struct async_reply *async_reply_block(struct call *call);
/* Ends the wait without a reply: the session has gone. In its worker. */
void async_reply_drop(struct async_reply *async_reply);
/* Ends the wait. finish(session, arg) runs in the session's worker and writes session->reply; if
 * the session is gone, it is called with NULL, to free arg. */
void async_reply_finish(
    struct async_reply *async_reply, void (*finish)(struct session *session, void *arg), void *arg);
/* The same from the thread of `here`, in which a command for the session is under way
 * (push_serve_reply). The session gets the reply and the messages of that command in their order.
 * Not within a transaction. */
void async_reply_finish_in_order(struct async_reply *async_reply, struct executor *here,
    void (*finish)(struct session *session, void *arg), void *arg);
/* Ends the wait with a reply that is already encoded as RESP; takes over the buffer. */
void async_reply_send(struct async_reply *async_reply, struct buffer resp);
/* Ends the wait with +OK, or with the error if there is one (NULL: none). */
void async_reply_send_result(struct async_reply *async_reply, const struct error *error);

/* Runs a function that may take long in a background thread, and sends its reply. If
 * the command can't reply later, the function runs at once. */
void async_reply_run(struct call *call, void (*run)(struct reply *reply));

/* The number of replies that are outstanding, and of those from async_reply_block(). Any thread. */
size_t async_reply_count(void);
size_t async_reply_count_blocked(void);

#endif
