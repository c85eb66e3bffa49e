/* The cursors of SCAN and CLUSTERSCAN as numbers and as text. */
#include "server/command/scan_cursor.h"

#include "common/glob.h"

#include "common/number.h"
#include "common/slot.h"
#include <pthread.h>
#include <stdckdint.h>
#include <stdio.h>

uint64_t scan_cursor_pack(struct scan_cursor cursor)
{
    return cursor.slot < SLOT_COUNT ? (uint64_t)cursor.slot << 32 | cursor.position : 0;
}

struct scan_cursor scan_cursor_unpack(uint64_t number)
{
    uint64_t slot = number >> 32;
    if (slot >= SLOT_COUNT)
        return (struct scan_cursor){ SLOT_COUNT, 0 };
    return (struct scan_cursor){ (uint32_t)slot, (uint32_t)number };
}

bool scan_cursor_parse(struct bytes text, struct scan_cursor *cursor)
{
    uint64_t number = 0;
    size_t at = text.len > 0 && (text.data[0] == '-' || text.data[0] == '+');
    if (at == text.len && at > 0)
        return false;
    for (size_t i = at; i < text.len; i++)
        if (text.data[i] < '0' || text.data[i] > '9' || ckd_mul(&number, number, 10) ||
            ckd_add(&number, number, (uint64_t)(text.data[i] - '0')))
            return false;
    *cursor = scan_cursor_unpack(at && text.data[0] == '-' ? -number : number);
    return true;
}

/* ---- CLUSTERSCAN ---- */

enum { TAG_MAX = 3 /* letters and digits; they reach every slot */, ORIGIN_SIZE = 9 };

static char scan_cursor_tags[SLOT_COUNT][TAG_MAX + 1]; /* written once, under scan_cursor_once */
static pthread_once_t scan_cursor_once = PTHREAD_ONCE_INIT;

/* Gives each slot the first of the shortest tags that hash to it. */
static void scan_cursor_find_tags(void)
{
    static const char digits[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    enum { BASE = sizeof(digits) - 1 };
    for (size_t len = 1, count = BASE; len <= TAG_MAX; len++, count *= BASE) {
        for (size_t number = 0; number < count; number++) {
            char tag[TAG_MAX];
            for (size_t i = len, rest = number; i-- > 0; rest /= BASE)
                tag[i] = digits[rest % BASE];
            char *known = scan_cursor_tags[crc16(tag, len) % SLOT_COUNT];
            if (!known[0])
                memcpy(known, tag, len);
        }
    }
}

static struct bytes scan_cursor_format_origin(char text[ORIGIN_SIZE], uint32_t origin)
{
    snprintf(text, ORIGIN_SIZE, "%06x", origin);
    return bytes_of(text);
}

void scan_cursor_append_routed(struct buffer *out, struct scan_cursor cursor, uint32_t origin)
{
    char text[ORIGIN_SIZE] = "0";
    if (cursor.slot >= SLOT_COUNT) {
        buffer_append_char(out, '0');
        return;
    }
    pthread_once(&scan_cursor_once, scan_cursor_find_tags);
    if (cursor.position > 0)
        scan_cursor_format_origin(text, origin);
    buffer_printf(out, "%s-{%s}-%u", text, scan_cursor_tags[cursor.slot], cursor.position);
}

bool scan_cursor_parse_routed(struct bytes text, uint32_t origin, struct scan_cursor *cursor)
{
    const char *open = text.len > 0 ? memmem(text.data, text.len, "-{", 2) : NULL;
    if (!open)
        return false;
    const char *end = text.data + text.len, *close = memmem(open, (size_t)(end - open), "}-", 2);
    uint64_t position;
    if (!close ||
        !number_parse_unsigned((struct bytes){ close + 2, (size_t)(end - close - 2) }, &position))
        return false;
    char own[ORIGIN_SIZE];
    bool is_own = position <= UINT32_MAX &&
                  bytes_equal((struct bytes){ text.data, (size_t)(open - text.data) },
                      scan_cursor_format_origin(own, origin));
    *cursor = (struct scan_cursor){ slot_of_key(text), is_own ? (uint32_t)position : 0 };
    return true;
}

bool scan_pattern_slot(struct bytes pattern, unsigned *slot)
{
    struct bytes plain = pattern, tag = slot_hash_tag(pattern);
    if (tag.len > 0)
        plain.len = (size_t)(tag.data + tag.len + 1 - pattern.data);
    if (glob_is_pattern(plain))
        return false;
    *slot = slot_of_key(plain);
    return true;
}
