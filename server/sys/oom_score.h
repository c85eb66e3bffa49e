/* Sets how likely the kernel is to kill this process when memory runs out. Of oom-score-adj-values
 * a primary has the first value and a replica the second. The third is for child processes of
 * Redis; slotd has none. */
#ifndef SERVER_SYS_OOM_SCORE_H
#define SERVER_SYS_OOM_SCORE_H

/* The values of oom-score-adj. */
enum oom_score_mode { OOM_SCORE_LEAVE, OOM_SCORE_RELATIVE, OOM_SCORE_ABSOLUTE };

/* Remembers the current score, sets the configured one, and follows CONFIG SET. Before any
 * thread. */
void oom_score_init(void);
/* The node has become a primary or a replica. Any thread. */
void oom_score_set_role(bool is_replica);

#endif
