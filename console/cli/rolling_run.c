/* The command may restart its node at any time, so no slotctl may promote that node until the
 * command has ended. Two things prevent that: the name that this process repeats with every poll
 * (model/changes.h), and the lock on the operation's file.
 *
 * The lock has to outlast a kill -9 of slotctl, because the command does. The command must not
 * inherit the lock, because a server that it starts would then hold it indefinitely. Instead, a
 * supervising process holds the lock, starts the command, and exits when the command does. */
#include "console/cli/rolling_run.h"

#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* What the supervising process writes to its pipe. */
struct rolling_result {
    int error, status;
};

static void rolling_run_reap(pid_t pid, int *status)
{
    while (waitpid(pid, status, 0) < 0 && errno == EINTR) {
    }
}

[[noreturn]] static void rolling_run_supervise(char **words, const sigset_t *mask, int pipe)
{
    struct rolling_result result = {};
    posix_spawnattr_t attributes;
    pid_t pid;
    prctl(PR_SET_NAME, "rolling"); /* so that it survives pkill slotctl */
    signal(SIGCHLD, SIG_DFL);      /* if it were ignored, the command's status would be lost */
    dup2(STDERR_FILENO, STDOUT_FILENO);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, mask);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    result.error = posix_spawnp(&pid, words[0], NULL, &attributes, words, environ);
    if (result.error == 0)
        rolling_run_reap(pid, &result.status);
    _exit(write(pipe, &result, sizeof result) != sizeof result);
}

static void rolling_run_on_end(evutil_socket_t fd, short what, void *context)
{
    *(bool *)context = true;
}

static bool rolling_run_has_ended(void *context)
{
    return *(bool *)context;
}

static struct rolling_result rolling_run_wait(struct client *client, pid_t supervisor, int pipe)
{
    struct rolling_result result = {};
    bool has_ended = false;
    int status = SIGKILL; /* as waitpid reports that signal */
    struct event *end =
        event_new(client_base(client), pipe, EV_READ, rolling_run_on_end, &has_ended);
    event_add(end, NULL);
    while (!client_run_until(client, rolling_run_has_ended, &has_ended, -1)) {
    }
    event_free(end);
    rolling_run_reap(supervisor, &status);
    if (read(pipe, &result, sizeof result) != sizeof result)
        result.status = status; /* the supervisor was killed */
    return result;
}

int rolling_run_command(struct client *client, char **words)
{
    sigset_t postponed, mask;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return -1;
    sigemptyset(&postponed);
    sigaddset(&postponed, SIGINT);
    sigaddset(&postponed, SIGTERM);
    sigaddset(&postponed, SIGHUP);
    sigprocmask(SIG_BLOCK, &postponed, &mask);
    pid_t supervisor = fork();
    if (supervisor == 0)
        rolling_run_supervise(words, &mask, ends[1]);
    struct rolling_result result = { .error = errno };
    close(ends[1]);
    if (supervisor > 0)
        result = rolling_run_wait(client, supervisor, ends[0]);
    close(ends[0]);
    sigprocmask(SIG_SETMASK, &mask, NULL);
    errno = result.error;
    return result.error == 0 ? result.status : -1;
}
