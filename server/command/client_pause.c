/* CLIENT PAUSE and UNPAUSE. A pause can only begin when no command is running. A worker must not
 * wait for that, so a background thread does. The calling client gets its reply when the pause has
 * begun; if it cannot wait, it gets the reply at once. */
#include "server/command/client.h"

#include "server/dispatch/async_reply.h"
#include "server/request/pause.h"
#include "server/sys/clock.h"
#include "server/sys/thread_pool.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdckdint.h>
#include <stdlib.h>

static atomic_uint
    unpauses; /* counts CLIENT UNPAUSE, which also cancels pauses that have not begun */

struct pause_order {
    unsigned unpauses; /* when it was given */
    bool writes_only;
    int64_t length_ms;               /* counted from its start, which scripts may delay */
    struct async_reply *async_reply; /* NULL: the client already has its reply */
};

static void client_pause_reply(struct session *session, void *arg)
{
    if (session)
        reply_ok(&session->reply);
    free(arg);
}

static void client_pause_begin(void *arg)
{
    enum { AGAIN_MS = 5 }; /* background threads are scarce, so none waits for scripts */
    struct pause_order *order = arg;
    int64_t until_ms;
    if (ckd_add(&until_ms, clock_boot_ms(), order->length_ms))
        until_ms = INT64_MAX;
    if (order->unpauses != atomic_load(&unpauses)) {
        pause_give_up(PAUSE_CLIENT);
    } else if (!pause_try_begin(PAUSE_CLIENT, order->writes_only, until_ms)) {
        thread_pool_run(AGAIN_MS, client_pause_begin, order);
        return;
    }
    if (order->async_reply)
        async_reply_finish(order->async_reply, client_pause_reply, order);
    else
        free(order);
}

void client_command_pause(struct call *call)
{
    int64_t timeout, until;
    bool writes_only = false;
    if (call->argc == 4 && bytes_is(call->argv[3], "write")) {
        writes_only = true;
    } else if (call->argc > 4) {
        call_error_arity(call);
        return;
    } else if (call->argc == 4 && !bytes_is(call->argv[3], "all")) {
        reply_error(call->reply, "CLIENT PAUSE mode must be WRITE or ALL");
        return;
    }
    if (!number_parse(call->argv[2], &timeout) || ckd_add(&until, timeout, call->now)) {
        reply_error(call->reply, "timeout is not an integer or out of range");
        return;
    }
    if (timeout < 0) {
        reply_error(call->reply, "timeout is negative");
        return;
    }
    if (!call->executor->post) {
        reply_error(call->reply, "CLIENT PAUSE is not allowed in a script");
        return;
    }
    struct pause_order *order = memory_alloc(sizeof(*order));
    *order = (struct pause_order){ atomic_load(&unpauses), writes_only, timeout, NULL };
    if (async_reply_is_possible(call))
        order->async_reply = async_reply_begin(call);
    else
        reply_ok(call->reply);
    thread_pool_run(0, client_pause_begin, order);
}

void client_command_unpause(struct call *call)
{
    atomic_fetch_add(&unpauses, 1);
    pause_end(PAUSE_CLIENT);
    reply_ok(call->reply);
}
