/* The handler may interrupt any code, which may hold locks or have damaged the heap. So it only
 * uses memory on the stack and write(2). backtrace_symbols_fd allocates nothing, and a first call
 * of backtrace at the start loads the library that it needs. Then the signal has its normal effect:
 * a core file, or the report of a sanitizer. */
#include "server/sys/crash.h"

#include "server/config/config.h"
#include "server/sys/log.h"

#include <errno.h>
#include <execinfo.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { CALLS_MAX = 100, LINE_MAX_BYTES = 256, THREAD_NAME_MAX = 16 };

static const struct {
    int number;
    const char *name;
} signals[] = { { SIGSEGV, "SIGSEGV" }, { SIGBUS, "SIGBUS" }, { SIGFPE, "SIGFPE" },
    { SIGILL, "SIGILL" }, { SIGABRT, "SIGABRT" } };
enum { SIGNALS = sizeof(signals) / sizeof(signals[0]) };

static struct sigaction before[SIGNALS]; /* written before any thread runs */
static atomic_flag is_reporting = ATOMIC_FLAG_INIT;

/* ---- A line, without the C library ---- */

struct line {
    char text[LINE_MAX_BYTES];
    size_t len;
};

static void crash_add_text(struct line *line, const char *text)
{
    while (*text && line->len < sizeof(line->text) - 1)
        line->text[line->len++] = *text++;
    line->text[line->len] = '\0';
}

static void crash_add_number(struct line *line, uintptr_t number, unsigned base)
{
    char digits[sizeof(number) * 8 + 1];
    size_t at = sizeof(digits) - 1;
    digits[at] = '\0';
    do {
        digits[--at] = "0123456789abcdef"[number % base];
        number /= base;
    } while (number > 0);
    crash_add_text(line, digits + at);
}

static void crash_log_signal(int index, const siginfo_t *info)
{
    struct line line = { .len = 0 };
    char thread[THREAD_NAME_MAX] = "";
    prctl(PR_GET_NAME, thread);
    crash_add_text(&line, "slotd " SLOTD_VERSION ", process ");
    crash_add_number(&line, (uintptr_t)getpid(), 10);
    crash_add_text(&line, ", thread ");
    crash_add_text(&line, thread);
    crash_add_text(&line, ": crashed by signal ");
    crash_add_number(&line, (uintptr_t)signals[index].number, 10);
    crash_add_text(&line, " (");
    crash_add_text(&line, signals[index].name);
    crash_add_text(&line, ")");
    if (info->si_code > 0) {
        crash_add_text(&line, " at address 0x");
        crash_add_number(&line, (uintptr_t)info->si_addr, 16);
    } else {
        crash_add_text(&line, ", sent by process ");
        crash_add_number(&line, (uintptr_t)info->si_pid, 10);
    }
    log_from_signal(line.text);
}

static void crash_log_calls(void)
{
    void *calls[CALLS_MAX];
    log_from_signal("STACK TRACE, most recent call first (addr2line -fe PROGRAM OFFSET shows "
                    "the source lines):");
    backtrace_symbols_fd(calls, backtrace(calls, CALLS_MAX), log_descriptor());
}

/* Operators send SIGALRM to Valkey for stack traces, so it must not end the process. */
static void crash_on_alarm(int number)
{
    int saved = errno;
    log_from_signal(
        "Received SIGALRM. Logging the stack trace of one thread; use gdb for the others");
    crash_log_calls();
    errno = saved;
}

static void crash_on_signal(int number, siginfo_t *info, void *context)
{
    int index = 0;
    while (index < SIGNALS - 1 && signals[index].number != number)
        index++;
    sigaction(number, &before[index], NULL);
    /* Only the first crash is reported: others, in other threads, are usually its consequences. */
    if (!atomic_flag_test_and_set(&is_reporting)) {
        log_from_signal("=== CRASH REPORT START ===");
        crash_log_signal(index, info);
        crash_log_calls();
        log_from_signal("=== CRASH REPORT END ===");
    }
    raise(number); /* blocked now, so it arrives when the handler returns */
}

static bool crash_apply_config(enum config_id id, struct error *error)
{
    struct sigaction action = { .sa_sigaction = crash_on_signal, .sa_flags = SA_SIGINFO };
    sigemptyset(&action.sa_mask);
    for (int i = 0; i < SIGNALS; i++)
        sigaction(signals[i].number, config_is(id) ? &action : &before[i], NULL);
    return true;
}

void crash_init(void)
{
    void *calls[1];
    backtrace(calls, 1);
    sigaction(
        SIGALRM, &(struct sigaction){ .sa_handler = crash_on_alarm, .sa_flags = SA_RESTART }, NULL);
    for (int i = 0; i < SIGNALS; i++)
        sigaction(signals[i].number, NULL, &before[i]);
    config_on_change(CONFIG_CRASH_LOG_ENABLED, crash_apply_config);
    crash_apply_config(CONFIG_CRASH_LOG_ENABLED, NULL);
}
