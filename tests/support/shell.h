/* The programs that tests run: the server and the console under test, and shell commands. */
#ifndef TESTS_SUPPORT_SHELL_H
#define TESTS_SUPPORT_SHELL_H

/* These return absolute paths. The test fails where there is no such program. */
const char *server_path(void);              /* $SERVER, or build/slotd */
const char *console_path(void);             /* $CONSOLE, or build/slotctl */
const char *program_path(const char *name); /* a name without a slash is looked up in $PATH */
bool server_is_slotd(void); /* whether the server under test is slotd, not for example Redis */

/* Runs a command line with bash (with pipefail) in the test's folder, with empty standard input.
 * Returns the exit code; 128 + N where signal N ended it; 124 where it was killed after limit_ms.
 * *output becomes what it wrote to standard output and standard error; output may be NULL. */
int shell_run(int limit_ms, const char **output, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Replaces this process, a child, with the program, if the line is only its absolute path and plain
 * or single-quoted arguments. Otherwise returns. A shell costs as much as most programs it runs. */
void shell_exec_if_plain(const char *line);

#endif
