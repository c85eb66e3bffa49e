/* The runner of all test programs, in place of Criterion's.
 *
 * Criterion's runner starts the program again for each test, and reads the system's certificates
 * in each of these processes, which takes longer than most tests do. This runner forks the running
 * program instead. The functions that tests call in Criterion's library are defined here; the
 * linker takes them before those of the library. */
#include "tests/support/choice.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <criterion/hooks.h>
#include <criterion/new/assert.h>
#include <errno.h>
#include <fnmatch.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PASSED, FAILED, SKIPPED = 77 }; /* the exit codes of a test's process */
enum { JOBS_MAX = 64 };

/* The tests and suites that Criterion's macros have defined in this program. */
extern struct criterion_test *__start_cr_tst[], *__stop_cr_tst[];
extern struct criterion_suite *__start_cr_sts[] __attribute__((weak)),
    *__stop_cr_sts[] __attribute__((weak));

/* The functions of ReportHook(POST_FINI) and ReportHook(POST_ALL). No other hooks are called. */
extern f_report_hook __start_cr_pof[] __attribute__((weak)), __stop_cr_pof[] __attribute__((weak));
extern f_report_hook __start_cr_poa[] __attribute__((weak)), __stop_cr_poa[] __attribute__((weak));

/* In place of the library's. Its headers declare them as constants, so they have other names. */
const struct criterion_test *current_test __asm__("criterion_current_test");
const struct criterion_suite *current_suite __asm__("criterion_current_suite");

static _Atomic int result;
static jmp_buf test_ends;

/* ---- What a test calls ---- */

static void forked_report_failure(const char *file, size_t line, const char *message)
{
    fprintf(stderr, "[----] %s:%zu: Assertion Failed\n", file, line);
    if (message != NULL && message[0] != '\0')
        fprintf(stderr, "[----]   %s\n", message);
    result = FAILED;
}

void criterion_send_assert(struct criterion_assert_stats *stats)
{
    if (!stats->passed)
        forked_report_failure(stats->file, stats->line, stats->message);
}

void cri_asserts_passed_incr(void)
{
}

static void forked_report_conditions(const struct cri_assert_node *node)
{
    if (node->repr != NULL && !node->pass)
        fprintf(stderr, "[----]   %s\n", node->repr);
    for (size_t i = 0; i < node->nchild; i++)
        forked_report_conditions(&node->children[i]);
}

void cri_assert_node_send(const char *file, size_t line, struct cri_assert_node *tree)
{
    forked_report_failure(file, line, tree->message);
    forked_report_conditions(tree);
}

void criterion_continue_test(void)
{
}

void criterion_abort_test(void)
{
    if (gettid() != getpid()) /* a thread can't jump into another one */
        _exit(FAILED);
    longjmp(test_ends, 1);
}

void cr_log(enum criterion_severity severity, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    fputs("[----] ", stderr);
    vfprintf(stderr, format, args);
    fputc('\n', stderr);
    va_end(args);
}

void criterion_skip_test(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    fprintf(stderr, "[SKIP] %s::%s: ", current_test->category, current_test->name);
    vfprintf(stderr, format, args);
    fputc('\n', stderr);
    va_end(args);
    result = SKIPPED;
    longjmp(test_ends, 1);
}

/* ---- A test, in a process of its own ---- */

static void forked_call(void (*function)(void))
{
    if (function != NULL && setjmp(test_ends) == 0)
        function();
}

void criterion_internal_test_setup(void)
{
    if (current_suite->data != NULL)
        forked_call(current_suite->data->init);
    forked_call(current_test->data->init);
}

void criterion_internal_test_main(void (*function)(void))
{
    if (result == PASSED)
        forked_call(function);
}

void criterion_internal_test_teardown(void)
{
    forked_call(current_test->data->fini);
    if (current_suite->data != NULL)
        forked_call(current_suite->data->fini);
}

static void forked_select_test(const struct criterion_test *test)
{
    static const struct criterion_suite none;
    current_test = test;
    current_suite = &none;
    for (struct criterion_suite **at = __start_cr_sts; at < __stop_cr_sts; at++)
        if (*at != NULL && strcmp((*at)->name, test->category) == 0)
            current_suite = *at;
}

static unsigned forked_time_limit(void)
{
    const struct criterion_test_extra_data *suite = current_suite->data;
    double limit = current_test->data->timeout;
    if (limit == 0 && suite != NULL)
        limit = suite->timeout;
    return (unsigned)test_time_limit(limit);
}

/* ---- The runner ---- */

/* A test that is running. */
struct job {
    pid_t pid;
    struct criterion_test *test;
};

static struct job jobs[JOBS_MAX];
static int job_count, passed, failed;

static void forked_call_hooks(f_report_hook *first, f_report_hook *end, void *stats)
{
    for (f_report_hook *hook = first; hook < end; hook++)
        if (*hook != NULL)
            (*hook)(stats);
}

static void forked_start_test(struct criterion_test *test)
{
    fflush(NULL);
    pid_t pid = fork();
    if (pid < 0) {
        perror("fork");
        exit(2);
    }
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        setsid(); /* the programs under test must not find the user's terminal */
        forked_select_test(test);
        alarm(forked_time_limit());
        test->test();
        exit(result);
    }
    jobs[job_count++] = (struct job){ pid, test };
}

static void forked_count_result(struct criterion_test *test, int status)
{
    bool good =
        WIFEXITED(status) && (WEXITSTATUS(status) == PASSED || WEXITSTATUS(status) == SKIPPED);
    struct criterion_test_stats stats = { .test = test,
        .test_status = good ? CR_STATUS_PASSED : CR_STATUS_FAILED };
    forked_call_hooks(__start_cr_pof, __stop_cr_pof, &stats);
    if (good) {
        passed += WEXITSTATUS(status) == PASSED;
        return;
    }
    failed++;
    fprintf(stderr, "[FAIL] %s::%s: ", test->category, test->name);
    if (!WIFSIGNALED(status))
        fprintf(stderr, "status %d\n", WEXITSTATUS(status));
    else
        fprintf(stderr, "%s\n",
            WTERMSIG(status) == SIGALRM ? "timed out" : strsignal(WTERMSIG(status)));
}

/* Waits until at most `most` tests are running. */
static void forked_wait(int most)
{
    while (job_count > most) {
        int status;
        pid_t pid = wait(&status);
        if (pid < 0 && errno != EINTR) {
            perror("wait");
            exit(2);
        }
        for (int i = 0; i < job_count; i++) {
            if (jobs[i].pid == pid) {
                forked_count_result(jobs[i].test, status);
                jobs[i] = jobs[--job_count];
            }
        }
    }
}

int main(int argc, char **argv)
{
    const char *filter = "*";
    bool list = false;
    int at_once = 1;
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--filter") == 0 && i + 1 < argc) {
            filter = argv[++i];
        } else if (strcmp(argv[i], "--list") == 0) {
            list = true;
        } else if (sscanf(argv[i], "-j%d", &at_once) != 1 || at_once < 1 || at_once > JOBS_MAX) {
            fprintf(stderr, "usage: %s [--filter SUITE/TEST] [--list] [-j1 to -j%d]\n", argv[0],
                JOBS_MAX);
            return 2;
        }
    }
    for (struct criterion_test **test = __start_cr_tst; test < __stop_cr_tst; test++) {
        if (*test == NULL || fnmatch(filter, (*test)->data->identifier_, FNM_EXTMATCH) != 0 ||
            !choice_has(*test))
            continue;
        if (list) {
            puts((*test)->data->identifier_);
            continue;
        }
        forked_start_test(*test);
        forked_wait(at_once - 1);
    }
    if (list)
        return 0;
    forked_wait(0);
    forked_call_hooks(__start_cr_poa, __stop_cr_poa, NULL);
    fprintf(stderr, "[====] Synthesis: Tested: %d | Passing: %d | Failing: %d\n", passed + failed,
        passed, failed);
    return failed > 0;
}
