/* Counts the keys of the slots that the user is looking at. The results are in the model, see
 * console/model/key_count.h. */
#ifndef CONSOLE_TUI_KEY_COUNTER_H
#define CONSOLE_TUI_KEY_COUNTER_H

#include "common/slot.h"

struct key_counter;
struct node_id;
struct tui;

struct key_counter *key_counter_new(struct tui *tui);
void key_counter_free(struct key_counter *counter); /* before the model is freed; NULL is fine */
/* For views: counts the keys of these slots, and with `bytes` also measures their memory usage,
 * except where the last count is at most max_age_ms old. A failure is retried after some seconds. */
void key_counter_request(
    struct key_counter *counter, const struct slot_set *slots, bool bytes, int64_t max_age_ms);
/* For plans: the same with `bytes`, but a failure is retried at once. */
void key_counter_request_bytes(
    struct key_counter *counter, const struct slot_set *slots, int64_t max_age_ms);
/* Reads the load of all slots again (slot_load.h), where the last reading is old. */
void key_counter_request_loads(struct key_counter *counter);
/* Counts the keys of all slots, even on nodes that don't own them. Repairs need that. */
void key_counter_request_everywhere(struct key_counter *counter);
/* Counts the keys of all slots on this node. */
void key_counter_request_strays(struct key_counter *counter, const struct node_id *node);
/* Whether a count is running, how many slots it covers, and how many have been counted. */
bool key_counter_progress(const struct key_counter *counter, unsigned *asked, unsigned *answered);

#endif
