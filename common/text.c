/* Source of the rules for UTF-8: RFC 3629, section 3. */
#include "common/text.h"

#include <ctype.h>
#include <stdint.h>
#include <stdio.h>

/* How many bytes follow the first one of a character; -1: the byte can't begin a character. */
static int text_following(unsigned char first)
{
    if (first < 0x80)
        return 0;
    if (first < 0xc0 || first >= 0xf8)
        return -1;
    return first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1;
}

size_t text_character_len(const char *text, size_t len)
{
    const unsigned char *c = (const unsigned char *)text;
    /* The lowest code point for each number of bytes that follow; U+0080 to U+009F are controls. */
    static const uint32_t lowest[] = { ' ', 0xa0, 0x800, 0x10000 };
    int more = text_following(c[0]);
    if (more < 0 || (size_t)more >= len)
        return 0;
    uint32_t code = more == 0 ? c[0] : c[0] & (0x3fU >> more);
    for (int i = 1; i <= more; i++) {
        if ((c[i] & 0xc0) != 0x80)
            return 0;
        code = code << 6 | (c[i] & 0x3f);
    }
    bool surrogate = code >= 0xd800 && code <= 0xdfff;
    return code >= lowest[more] && code <= 0x10ffff && code != 0x7f && !surrogate ? (size_t)more + 1
                                                                                  : 0;
}

/* Where a text that was cut at `len` has to end, so that its last character is whole. */
static size_t text_whole_len(const char *text, size_t len)
{
    size_t start = len;
    while (start > 0 && len - start < 3 && ((unsigned char)text[start - 1] & 0xc0) == 0x80)
        start--;
    return start > 0 && text_following((unsigned char)text[start - 1]) > (int)(len - start)
               ? start - 1
               : len;
}

/* `kept` is a control character that is not replaced; 0: none. */
static size_t text_write(char *text, size_t size, char kept, const char *format, va_list args)
{
    int printed = vsnprintf(text, size, format, args);
    size_t len = printed < 0 ? 0 : (size_t)printed;
    if (len >= size)
        len = text_whole_len(text, size - 1);
    text[len] = '\0';
    for (size_t at = 0; at < len;) {
        size_t character = text_character_len(text + at, len - at);
        if (character == 0 && text[at] != kept)
            text[at] = '?';
        at += character == 0 ? 1 : character;
    }
    return len;
}

size_t text_vprint(char *text, size_t size, const char *format, va_list args)
{
    return text_write(text, size, '\0', format, args);
}

size_t text_vprint_lines(char *text, size_t size, const char *format, va_list args)
{
    return text_write(text, size, '\n', format, args);
}

size_t text_print(char *text, size_t size, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    size_t len = text_vprint(text, size, format, args);
    va_end(args);
    return len;
}

char *text_to_lower(char *text)
{
    for (char *at = text; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    return text;
}
