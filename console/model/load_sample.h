/* Finds the key and the slot that cause most of a busy node's load. Slot statistics are read once
 * per minute from nodes that keep them. Keys are examined only on request, on one node at a time:
 * with HOTKEYS if the node has it (hot_keys.h), and otherwise with MONITOR. MONITOR slows the node
 * down and exposes user data, so it runs in four short bursts within about a second. */
#ifndef CONSOLE_MODEL_LOAD_SAMPLE_H
#define CONSOLE_MODEL_LOAD_SAMPLE_H

#include "console/model/node.h"

struct load_sample;
struct model;

enum { LOAD_SAMPLE_BUSY = 1000 /* operations per second at which a node is sampled */ };

struct load_sample *load_sample_new(struct model *model);
void load_sample_free(struct load_sample *sample); /* before the model; NULL is fine */
/* Runs HOTKEYS or MONITOR once on each busy primary, within the next minute. */
void load_sample_monitor(struct load_sample *sample);
/* Starts sampling the next node, if one is due and no other is being sampled. Must be called after
 * each round. */
void load_sample_next(struct load_sample *sample);
/* Whether the node is busy and has not been sampled yet. */
bool load_sample_is_due(const struct model_node *node);

#endif
