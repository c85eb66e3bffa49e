/* The cursors of SCAN and CLUSTERSCAN, and the slot that a pattern belongs to. */
#ifndef SERVER_COMMAND_SCAN_CURSOR_H
#define SERVER_COMMAND_SCAN_CURSOR_H

#include "common/buffer.h"
#include <stdint.h>

/* A position of a scan. Slots are scanned in ascending order, and each slot from position 0 up to
 * 2^32 (excluded). In the number that clients get, the bits from 32 on are the slot, and the lower
 * bits are the position. It is less than 2^46, so that clients can keep it in a double. 0 is the
 * start, and as the result of SCAN the end. */
struct scan_cursor {
    uint32_t slot; /* at most SLOT_COUNT, which is the end */
    uint32_t position;
};

uint64_t scan_cursor_pack(struct scan_cursor cursor);
/* Takes any number: one after the last slot becomes the end. */
struct scan_cursor scan_cursor_unpack(uint64_t number);
/* Parses decimal digits, with or without a sign (-1 is 2^64 - 1); an empty text is 0. False: the
 * text is anything else, or has more than 64 bits. */
bool scan_cursor_parse(struct bytes text, struct scan_cursor *cursor);

/* The cursor of CLUSTERSCAN is "origin-{tag}-position". The tag makes it hash to its slot, so that
 * clients send it to the node that serves this slot. A position means something only in the order
 * of one process; `origin` is a fingerprint of that order, or 0 at the start of a slot. "0" is the
 * end. Any thread. */
void scan_cursor_append_routed(struct buffer *out, struct scan_cursor cursor, uint32_t origin);
/* Parses such a cursor other than "0". A cursor from another origin becomes the start of its slot.
 * False: the text has another form. */
bool scan_cursor_parse_routed(struct bytes text, uint32_t origin, struct scan_cursor *cursor);

/* Whether all names that match the glob pattern belong to one slot: the pattern has a {tag} without
 * special characters before its end, or has no special characters at all. */
bool scan_pattern_slot(struct bytes pattern, unsigned *slot);

#endif
