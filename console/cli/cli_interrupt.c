#include "console/cli/cli_interrupt.h"

#include "console/client/client.h"
#include <event2/event.h>
#include <signal.h>

/* Both are written by the main thread or its signal handler only. */
static volatile sig_atomic_t cli_interrupt_arrived;
static void (*volatile cli_interrupt_forward)(int number); /* libevent's handler */

static void cli_interrupt_note(int number)
{
    cli_interrupt_arrived = 1;
    cli_interrupt_forward(number);
}

/* libevent drops a signal if its event is freed before the loop runs again, as after waiting for a
 * child. So the signal is noted before libevent's handler gets it. */
struct event *cli_interrupt_watch(struct cli *cli, int number,
    void (*on_signal)(int number, short what, void *context), void *context)
{
    struct event *event = evsignal_new(client_base(cli->client), number, on_signal, context);
    struct sigaction action;
    sigset_t blocked, before;
    if (number == SIGHUP && sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
        return event;
    sigemptyset(&blocked);
    sigaddset(&blocked, number);
    sigprocmask(SIG_BLOCK, &blocked, &before);
    if (event_add(event, NULL) == 0 && sigaction(number, NULL, &action) == 0 &&
        action.sa_handler != cli_interrupt_note) {
        cli_interrupt_forward = action.sa_handler;
        action.sa_handler = cli_interrupt_note;
        sigaction(number, &action, NULL);
    }
    sigprocmask(SIG_SETMASK, &before, NULL);
    return event;
}

bool cli_interrupt_has_arrived(void)
{
    return cli_interrupt_arrived != 0;
}

static void cli_interrupt_on_signal(evutil_socket_t number, short what, void *context)
{
    struct cli_interrupt *interrupt = context;
    interrupt->happened = true;
    client_interrupt(interrupt->client);
}

void cli_interrupt_catch(struct cli_interrupt *interrupt, struct cli *cli)
{
    static const int signals[] = { SIGINT, SIGTERM, SIGHUP };
    *interrupt = (struct cli_interrupt){ .client = cli->client };
    for (size_t i = 0; i < sizeof interrupt->events / sizeof *interrupt->events; i++)
        interrupt->events[i] =
            cli_interrupt_watch(cli, signals[i], cli_interrupt_on_signal, interrupt);
}

bool cli_interrupt_look(struct cli_interrupt *interrupt)
{
    event_base_loop(client_base(interrupt->client), EVLOOP_NONBLOCK);
    return interrupt->happened;
}

void cli_interrupt_release(struct cli_interrupt *interrupt)
{
    for (size_t i = 0; i < sizeof interrupt->events / sizeof *interrupt->events; i++)
        event_free(interrupt->events[i]);
}
