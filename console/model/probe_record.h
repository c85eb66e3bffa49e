/* Adds the answers that a probe gets to the recording, if there is one. All texts are copied. */
#ifndef CONSOLE_MODEL_PROBE_RECORD_H
#define CONSOLE_MODEL_PROBE_RECORD_H

#include "console/model/recording.h"

struct model_probe;

/* Decides whether the poll that is starting is recorded. All polls are while there is space for an
 * hour of them, and changes in the cluster always are. settings: this poll asks for the
 * directives. */
void probe_choose_kept(struct model_probe *probe, bool settings);
/* Forces the current poll and its directives to be recorded, even if space is short. */
void probe_keep_settings(struct model_probe *probe);

/* These do nothing if the current poll isn't recorded. */
void probe_record(const struct model_probe *probe, enum recording_kind kind, struct bytes text);
/* The same with a number before the text. */
void probe_record_number(
    const struct model_probe *probe, enum recording_kind kind, int64_t number, const char *text);
/* The replies to CLUSTER NODES and INFO. If space is short, what a replay doesn't need is
 * removed. */
void probe_record_view(struct model_probe *probe, struct bytes text);
void probe_record_info(const struct model_probe *probe, struct bytes text);
/* The directives and users that the model has for the node. */
void probe_record_settings(const struct model_probe *probe);

#endif
