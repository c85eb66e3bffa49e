/* Stacks are reused: when a function has ended, its coroutine waits in a list of the
 * thread for the next one. Stacks are as large as those of threads. Linux gives them memory only
 * where they are used. */
#undef _FORTIFY_SOURCE /* its longjmp refuses to jump to another stack */
#include "server/sys/coroutine.h"

#include "common/memory.h"
#include <setjmp.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/common_interface_defs.h>
#include <sanitizer/lsan_interface.h>
#endif
#ifdef __SANITIZE_THREAD__
#include <sanitizer/tsan_interface.h>
#endif

enum {
    STACK_SIZE = 8 * 1024 * 1024, /* what main and the other threads have by default */
    STACK_HOT = 64 * 1024,        /* of it, what an unused coroutine keeps */
    UNUSED_MAX = 8,               /* unused coroutines of a thread that keep their stacks */
};

/* One side of a switch, as the sanitizers need it described. */
struct coroutine_side {
    jmp_buf place; /* where it resumes */
#ifdef __SANITIZE_ADDRESS__
    void *fake_stack;
    const void *bottom;
    size_t size;
#endif
#ifdef __SANITIZE_THREAD__
    void *fiber;
#endif
};

struct coroutine {
    struct coroutine_side inside, outside;
    void (*fn)(void *arg); /* NULL: it has ended */
    void *arg;
    char *stack;            /* the lowest page is a guard */
    bool is_new;            /* nothing has run on its stack yet */
    bool was_suspended;     /* since fn began */
    struct coroutine *next; /* in the list of unused ones */
};

static thread_local struct coroutine *coroutine_current; /* NULL: the thread's own stack */
static thread_local struct coroutine *coroutine_unused;
static thread_local unsigned coroutine_unused_count;

#ifdef __SANITIZE_ADDRESS__
static atomic_uint coroutine_suspended;

/* Called when the process ends. The leak sanitizer does not look at the variables of suspended
 * functions, and would report everything that they use as leaks. */
int __lsan_is_turned_off(void)
{
    return atomic_load(&coroutine_suspended) > 0;
}
#endif

/* ---- Switching ---- */

static void coroutine_leave(struct coroutine_side *from, struct coroutine_side *to)
{
#ifdef __SANITIZE_ADDRESS__
    __sanitizer_start_switch_fiber(&from->fake_stack, to->bottom, to->size);
#endif
#ifdef __SANITIZE_THREAD__
    from->fiber = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(to->fiber, 0);
#endif
}

static void coroutine_arrive(struct coroutine_side *here, struct coroutine_side *from)
{
#ifdef __SANITIZE_ADDRESS__
    __sanitizer_finish_switch_fiber(here->fake_stack, &from->bottom, &from->size);
#endif
}

static void coroutine_switch(struct coroutine_side *from, struct coroutine_side *to)
{
    if (_setjmp(from->place) == 0) {
        coroutine_leave(from, to);
        _longjmp(to->place, 1);
    }
    coroutine_arrive(from, to);
}

/* ---- Inside ---- */

/* Runs one function after the other, for the life of the stack. */
static void coroutine_main(void)
{
    struct coroutine *self = coroutine_current;
    coroutine_arrive(&self->inside, &self->outside);
    for (;;) {
        self->fn(self->arg);
        self->fn = NULL;
        coroutine_switch(&self->inside, &self->outside);
    }
}

struct coroutine *coroutine_self(void)
{
    return coroutine_current;
}

void coroutine_suspend(void)
{
    struct coroutine *self = coroutine_current;
    self->was_suspended = true;
#ifdef __SANITIZE_ADDRESS__
    atomic_fetch_add(&coroutine_suspended, 1);
#endif
    coroutine_switch(&self->inside, &self->outside);
#ifdef __SANITIZE_ADDRESS__
    atomic_fetch_sub(&coroutine_suspended, 1);
#endif
}

/* ---- Outside ---- */

/* NULL: no memory. */
static struct coroutine *coroutine_create(void)
{
    void *stack = mmap(NULL, STACK_SIZE, PROT_READ | PROT_WRITE,
        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
    if (stack == MAP_FAILED)
        return NULL;
    if (mprotect(stack, (size_t)sysconf(_SC_PAGESIZE), PROT_NONE) != 0) {
        munmap(stack, STACK_SIZE);
        return NULL;
    }
    struct coroutine *coroutine = memory_alloc_zeroed(1, sizeof(*coroutine));
    coroutine->stack = stack;
    coroutine->is_new = true;
#ifdef __SANITIZE_ADDRESS__
    coroutine->inside.bottom = coroutine->stack;
    coroutine->inside.size = STACK_SIZE;
    __lsan_ignore_object(coroutine); /* the list of unused ones ends with its thread */
#endif
#ifdef __SANITIZE_THREAD__
    coroutine->inside.fiber = __tsan_create_fiber(0);
#endif
    return coroutine;
}

static void coroutine_destroy(struct coroutine *coroutine)
{
#ifdef __SANITIZE_THREAD__
    __tsan_destroy_fiber(coroutine->inside.fiber);
#endif
    munmap(coroutine->stack, STACK_SIZE);
    free(coroutine);
}

/* The first time that a stack is used. */
static void coroutine_start(struct coroutine *coroutine)
{
    ucontext_t inside;
    getcontext(&inside);
    inside.uc_link = NULL;
    inside.uc_stack.ss_sp = coroutine->stack;
    inside.uc_stack.ss_size = STACK_SIZE;
    makecontext(&inside, coroutine_main, 0);
    if (_setjmp(coroutine->outside.place) == 0) {
        coroutine_leave(&coroutine->outside, &coroutine->inside);
        setcontext(&inside);
    }
    coroutine_arrive(&coroutine->outside, &coroutine->inside);
}

static void coroutine_keep(struct coroutine *coroutine)
{
    if (coroutine_unused_count == UNUSED_MAX) {
        coroutine_destroy(coroutine);
        return;
    }
    if (coroutine->was_suspended)
        madvise(coroutine->stack, STACK_SIZE - STACK_HOT, MADV_DONTNEED);
    coroutine->next = coroutine_unused;
    coroutine_unused = coroutine;
    coroutine_unused_count++;
}

bool coroutine_prepare(void)
{
    if (coroutine_unused)
        return true;
    coroutine_unused = coroutine_create();
    coroutine_unused_count = coroutine_unused != NULL;
    return coroutine_unused != NULL;
}

struct coroutine *coroutine_run(void (*fn)(void *arg), void *arg)
{
    struct coroutine *coroutine = coroutine_unused;
    bool is_new = coroutine->is_new;
    coroutine_unused = coroutine->next;
    coroutine_unused_count--;
    coroutine->is_new = false;
    coroutine->fn = fn;
    coroutine->arg = arg;
    coroutine->was_suspended = false;
    coroutine_current = coroutine;
    if (is_new)
        coroutine_start(coroutine);
    else
        coroutine_switch(&coroutine->outside, &coroutine->inside);
    coroutine_current = NULL;
    if (coroutine->fn)
        return coroutine;
    coroutine_keep(coroutine);
    return NULL;
}

bool coroutine_resume(struct coroutine *coroutine)
{
    coroutine_current = coroutine;
    coroutine_switch(&coroutine->outside, &coroutine->inside);
    coroutine_current = NULL;
    if (coroutine->fn)
        return true;
    coroutine_keep(coroutine);
    return false;
}
