/* The load that slots put on their nodes: CPU time, and bytes from and to clients. Nodes with
 * CLUSTER SLOT-STATS track it if cluster-slot-stats-enabled is on. The load is the difference
 * between two readings. slotd also counts the commands. For busy nodes there is also an estimate
 * of the commands per slot, from the sample that load_sample.c takes. */
#ifndef CONSOLE_MODEL_SLOT_LOAD_H
#define CONSOLE_MODEL_SLOT_LOAD_H

#include "common/slot.h"
#include <stdint.h>

struct model;

enum slot_load_state {
    SLOT_LOAD_NOT_ASKED,
    SLOT_LOAD_NOT_TOLD, /* the node doesn't know CLUSTER SLOT-STATS, or doesn't answer it */
    SLOT_LOAD_OFF,      /* it doesn't track the load */
    SLOT_LOAD_COUNTED,
};

struct slot_load {
    enum slot_load_state state;
    int64_t at;               /* client_now() of the last reading, or of the last try */
    uint64_t cpu_us, traffic; /* counted until then; traffic: bytes in both directions */
    float cpu, bytes; /* microseconds and bytes per second between two readings; -1: not known */
    float commands;   /* per second, see slot_load_commands */
    int64_t calls;    /* commands counted until the last reading; -1: the node doesn't count them */
    float operations; /* commands per second between two readings; -1: not known */
};

/* What is known about a slot. */
struct slot_load slot_load_of(const struct model *model, unsigned slot);
/* Stores what a node has reported about a slot: its counters, or the reason why there are none. */
void slot_load_keep(struct model *model, unsigned slot, enum slot_load_state state, uint64_t cpu_us,
    uint64_t traffic, int64_t calls);
/* Stores a slot's commands per second, as estimated from a sample. */
void slot_load_keep_commands(struct model *model, unsigned slot, double commands);
/* Returns that rate while the slot's node is busy; -1: it isn't, or hasn't been sampled yet. */
double slot_load_commands(const struct model *model, unsigned slot);
/* Of all slots that are served, those whose load was read more than max_age_ms ago; or more than
 * first_age_ms ago, if it isn't known yet. */
void slot_load_outdated(
    const struct model *model, int64_t max_age_ms, int64_t first_age_ms, struct slot_set *outdated);

#endif
