/* What the bit commands share. */
#ifndef SERVER_COMMAND_BITMAP_H
#define SERVER_COMMAND_BITMAP_H

#include "server/request/call.h"

/* Parses argv[index] as the offset of a bit, which must lie within the largest possible string.
 * unit: the number of bits that "#1" stands for; 0: that form is not allowed. False: the error is
 * in the reply. */
bool bitmap_parse_offset(struct call *call, int index, unsigned unit, int64_t *offset);

#endif
