/* What slots cost their nodes: processor time, and bytes from and to clients. Nodes with CLUSTER
 * SLOT-STATS count that where cluster-slot-stats-enabled is on. The load is the difference of two
 * readings. Of busy nodes there is also an estimate of the commands for each slot, from those that
 * load_sample.c has looked at. */
#ifndef CONSOLE_MODEL_SLOT_LOAD_H
#define CONSOLE_MODEL_SLOT_LOAD_H

#include "common/slot.h"
#include <stdint.h>

struct model;

enum slot_load_state {
    SLOT_LOAD_NOT_ASKED,
    SLOT_LOAD_NOT_TOLD, /* the node doesn't know CLUSTER SLOT-STATS, or doesn't answer it */
    SLOT_LOAD_OFF,      /* it doesn't count */
    SLOT_LOAD_COUNTED,
};

struct slot_load {
    enum slot_load_state state;
    int64_t at;               /* client_now() of the last reading, or of the last try */
    uint64_t cpu_us, traffic; /* counted until then; traffic: bytes in both directions */
    float cpu, bytes; /* microseconds and bytes per second between two readings; -1: not known */
    float commands;   /* a second, see slot_load_commands */
};

/* What is known about a slot. */
struct slot_load slot_load_of(const struct model *model, unsigned slot);
/* Keeps what a node has said about a slot: its counters, or the reason why there are none. */
void slot_load_keep(struct model *model, unsigned slot, enum slot_load_state state, uint64_t cpu_us,
    uint64_t traffic);
/* Keeps how many commands per second there are for a slot, by a sample. */
void slot_load_keep_commands(struct model *model, unsigned slot, double commands);
/* The same, as long as the slot's node is busy; -1: it isn't, or wasn't looked at yet. */
double slot_load_commands(const struct model *model, unsigned slot);
/* Of all slots that are served, those whose load was read more than max_age_ms ago; or more than
 * first_age_ms ago, if it isn't known yet. */
void slot_load_outdated(
    const struct model *model, int64_t max_age_ms, int64_t first_age_ms, struct slot_set *outdated);

#endif
