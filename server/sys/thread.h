/* Each thread calls thread_enter when it begins: it sets the thread's name (for top, debuggers and
 * crash reports) and the CPUs on which threads of its kind may run (server_cpulist and similar
 * directives). */
#ifndef SERVER_SYS_THREAD_H
#define SERVER_SYS_THREAD_H

#include <sched.h>

enum thread_kind {
    THREAD_SERVER,      /* server_cpulist: workers, bus, replication, writing the AOF */
    THREAD_BACKGROUND,  /* bio_cpulist: fsyncs, freeing, jobs that may block */
    THREAD_SNAPSHOT,    /* bgsave_cpulist; if not set, as THREAD_SERVER */
    THREAD_AOF_REWRITE, /* aof_rewrite_cpulist; if not set, as THREAD_SERVER */
    THREAD_KINDS
};

/* Reads the directives. Before any thread. */
void thread_init(void);
/* To be called in the thread itself. name: at most 15 characters; NULL keeps the current one. A
 * thread that changes to work of another kind may call it again. */
void thread_enter(const char *name, enum thread_kind kind);

/* For a thread that does bulk work, between two pieces and with no lock held: yields the processor,
 * at most once in half a millisecond. Otherwise a thread that is woken on the same processor may
 * have to wait for a timer tick of the kernel, which is often 4 ms. */
void thread_yield_if_due(void);

/* Tells the processor that the caller waits for another thread in a short loop. */
static inline void thread_spin_pause(void)
{
#if defined(__x86_64__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("yield");
#endif
}

/* Parses "0-3,6", or with steps "0-7:2"; false if the text is not such a list. */
bool thread_parse_cpus(const char *text, cpu_set_t *cpus);

#endif
