/* Envelopes: compressed PINGs and PONGs, which slotd nodes send only to each other. */
#ifndef SERVER_CLUSTER_ENVELOPE_H
#define SERVER_CLUSTER_ENVELOPE_H

#include "common/buffer.h"
#include "common/error.h"

/* Replaces the one encoded message in the buffer by an envelope that contains it. A message that is
 * too long for an envelope stays as it is. */
void envelope_wrap(struct buffer *message);
/* If the bytes, which may be invalid, are an envelope: appends its content to `content`, which must
 * be empty, and makes *bytes a view of that. Other bytes stay as they are. False with an error if
 * the envelope is malformed. The caller frees `content` in any case. */
bool envelope_unwrap(struct bytes *bytes, struct buffer *content, struct error *error);
/* message_swap_ports() for a message that may be in an envelope. */
void envelope_swap_ports(char *data, size_t len);

#endif
