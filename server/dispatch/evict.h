/* maxmemory: evicts keys when memory is short, and refuses commands when no key may be evicted.
 *
 * Before each command a worker checks whether the node is within its limit, which costs a few
 * loads. If it is not, the worker evicts keys itself, under one slot lock at a time, for as long as
 * maxmemory-eviction-tenacity allows. Later commands, and a task that runs ten times per second,
 * continue the work. */
#ifndef SERVER_DISPATCH_EVICT_H
#define SERVER_DISPATCH_EVICT_H

#include "server/request/condition.h"
#include "server/request/executor.h"

/* The error of a refused command. */
#define EVICT_REFUSAL "OOM command not allowed when used memory > 'maxmemory'."

/* Follows the configuration, and registers for INFO and the regular task. Before any worker
 * runs. */
void evict_start(struct journal *journal);

/* Evicts keys if memory is over the limit. If it is and no key may be evicted, sets
 * run.out_of_memory: until the next command checks again, those with CMD_DENYOOM are refused, also
 * in scripts. In a turn; the caller has locked no slot. */
void evict_make_room(struct executor *executor);
static inline void evict_before_command(struct executor *executor)
{
    if (__builtin_expect(condition_all() & CONDITION_MAXMEMORY, 0))
        evict_make_room(executor);
    else
        executor->run.out_of_memory = false;
}

/* Whether memory was over the limit at the last check. Any thread. */
bool evict_is_under_way(void);

/* Whether this replica may be unable to hold its primary's data: it evicts keys by itself, or
 * exceeds maxmemory by more than 5%. The replica of a full cache is normally a little over its
 * limit. Any thread. */
bool evict_replica_lacks_memory(void);

/* Bytes of buffers for replicas and the AOF. They don't count toward maxmemory, because each
 * eviction makes them larger. Nor does the working memory of scripts: see memory_usage_exempt. */
size_t evict_not_counted(void);

#endif
