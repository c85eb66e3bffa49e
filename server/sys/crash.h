/* The report of a crash in the log (crash-log-enabled): the signal, the thread and its
 * backtrace. */
#ifndef SERVER_SYS_CRASH_H
#define SERVER_SYS_CRASH_H

/* Handles SIGSEGV, SIGBUS, SIGFPE, SIGILL and SIGABRT if crash-log-enabled is yes, and follows
 * CONFIG SET. SIGALRM only logs a backtrace. Before any thread. */
void crash_init(void);

#endif
