/* Coroutines: functions with a C stack of their own. Such a function can stop in the middle,
 * whatever it was called from, and resume later in the same thread.
 *
 * glibc's makecontext gives a function a stack; from then on _setjmp and _longjmp switch between
 * the stacks. Unlike swapcontext they make no system call, so that a switch takes a few
 * nanoseconds. (The coroutines of QEMU and of GNU Pth work in the same way.) */
#ifndef SERVER_SYS_COROUTINE_H
#define SERVER_SYS_COROUTINE_H

struct coroutine;

/* Makes sure that there is a stack for the next coroutine_run of this thread. False: there is no
 * memory, or no address space, for it. */
bool coroutine_prepare(void);
/* Begins to run fn(arg) on a stack of its own, in the calling thread. Returns NULL when it has
 * ended, or the coroutine if it has suspended itself. Only after coroutine_prepare. */
struct coroutine *coroutine_run(void (*fn)(void *arg), void *arg);
/* Resumes a suspended coroutine of this thread. False: it has ended, and is gone. Not to be
 * called in a coroutine. */
bool coroutine_resume(struct coroutine *coroutine);
/* The coroutine in which this is called; NULL: none. */
struct coroutine *coroutine_self(void);
/* Suspends the coroutine in which this is called: coroutine_run or coroutine_resume returns. */
void coroutine_suspend(void);

#endif
