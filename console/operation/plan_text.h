/* How plans are shown. Each kind of operation has a row of type `struct plan_texts` at the end of
 * its file (plan_create.c ...). */
#ifndef CONSOLE_OPERATION_PLAN_TEXT_H
#define CONSOLE_OPERATION_PLAN_TEXT_H

#include "console/operation/plan.h"

struct plan_texts {
    const char *name; /* of the operation, in JSON */
    /* What plan_write_summary and plan_write_command write, see plan.h. */
    void (*write_summary)(const struct plan *plan, struct buffer *out);
    void (*write_command)(const struct plan *plan, struct buffer *out);
};

extern const struct plan_texts plan_create_texts, plan_add_texts, plan_remove_texts,
    plan_reshard_texts, plan_rebalance_texts, plan_failover_texts, plan_repair_texts,
    plan_tls_texts;

/* Writes the node's shard and name: "A 7001". */
void plan_text_write_node(const struct plan *plan, int node, struct buffer *out);
/* Writes " (40 keys, about 3 kB)"; nothing if they aren't known. */
void plan_text_write_keys(int64_t keys, int64_t bytes, struct buffer *out);
/* Writes a number in the plan's measure: "40 keys", "3 kB". */
void plan_text_write_load(const struct plan *plan, int64_t load, struct buffer *out);

#endif
