/* The part of a poll that reads the directives of settings.h and, for a recording, all other
 * directives and the ACL users. */
#ifndef CONSOLE_MODEL_PROBE_SETTINGS_H
#define CONSOLE_MODEL_PROBE_SETTINGS_H

#include <stdint.h>

struct model_probe;

/* Whether the poll that is starting has to read them: they are old, or the node has restarted. A
 * restart may have changed them, and they are needed to judge what the node has loaded. */
bool probe_has_old_settings(const struct model_probe *probe);
/* Adds the requests to the current poll. limit: milliseconds for each answer. */
void probe_ask_directives(struct model_probe *probe, int64_t limit);

#endif
