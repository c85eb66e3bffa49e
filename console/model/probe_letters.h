/* How consoles on different machines agree on the letters of shards after one has been dissolved.
 * Nothing is stored in the cluster. A console that knows of such a shard names its connections
 * "slotctl-letters:USED:NUMBER=ID,NUMBER=ID", see model_shards_offer, and a console that starts
 * reads these names from CLIENT LIST of its first node. */
#ifndef CONSOLE_MODEL_PROBE_LETTERS_H
#define CONSOLE_MODEL_PROBE_LETTERS_H

#include "console/model/model.h"

/* Whether a console without our history might choose other letters because a shard has lost all its
 * slots. False for more than 200 shards, whose name would be too long. */
bool probe_letters_are_announced(const struct model *model);
/* Appends that name, with a final NUL. */
void probe_letters_write(const struct model *model, struct buffer *out);
/* Offers the model the letters in a reply to CLIENT LIST. Malformed names are ignored, and so
 * are clients that a console of this user doesn't trust (peer_console.h). */
void probe_letters_take(struct model *model, struct bytes client_list, const char *user);

#endif
