/* What is cut off must be the beginning of a command, byte for byte. A damaged length can make a
 * command seem to continue past the end of the file, and cutting there would delete all commands
 * that follow: if another command begins in these bytes, the file is damaged. (A value that looks
 * like a command is mistaken for one; that case is also left to the operator.) */
#include "server/journal/aof_damage.h"

#include <string.h>

static const int64_t LENGTH_MAX = INT64_C(4) * 1024 * 1024 * 1024;

/* Reads "*3\r\n" or "$3\r\n". False: that is not what is there, nor the beginning of it. At the end
 * of the bytes, *at is `end`. */
static bool aof_damage_skip_length(const char **at, const char *end, char type, int64_t *length)
{
    const char *p = *at;
    *at = end;
    if (p < end && *p++ != type)
        return false;
    const char *digits = p;
    for (*length = 0; p < end && *p >= '0' && *p <= '9' && *length <= LENGTH_MAX; p++)
        *length = *length * 10 + (*p - '0');
    if (p < end && (p == digits || *p != '\r'))
        return false;
    if (end - p < 2)
        return true;
    *at = p + 2;
    return p[1] == '\n';
}

/* Whether the bytes could be the beginning of a command: they are well-formed as far as they go. */
static bool aof_damage_is_unfinished_command(struct bytes tail)
{
    const char *at = tail.data, *end = tail.data + tail.len;
    int64_t count = 0, length = 0;
    if (!aof_damage_skip_length(&at, end, '*', &count))
        return false;
    for (; at < end && count > 0; count--) {
        if (!aof_damage_skip_length(&at, end, '$', &length))
            return false;
        if (end - at <= length)
            return true;
        at += length;
        if (at[0] != '\r' || (end - at > 1 && at[1] != '\n'))
            return false;
        at += end - at > 1 ? 2 : 1;
    }
    return true;
}

static const char *aof_damage_skip_digits(const char *at, const char *end)
{
    while (at < end && *at >= '0' && *at <= '9')
        at++;
    return at;
}

/* Whether a command begins there, with "*3\r\n$"; or without the '\r', where line ends were
 * converted. */
static bool aof_damage_begins_command(const char *at, const char *end, bool *converted)
{
    const char *digits = at + 1;
    if (at >= end || *at != '*')
        return false;
    at = aof_damage_skip_digits(digits, end);
    *converted = at < end && *at == '\n';
    at += at < end && *at == '\r';
    return at > digits && end - at >= 2 && at[0] == '\n' && at[1] == '$';
}

const char *aof_damage_find(struct bytes tail)
{
    const char *end = tail.data + tail.len, *at = tail.data;
    bool converted;
    if (tail.len > 0 && tail.data[0] == '#') /* an annotation */
        return memchr(tail.data, '\0', tail.len)       ? "found zero bytes instead of a command"
               : memchr(tail.data, '\r', tail.len - 1) ? "a line ends with CR instead of CRLF"
               : memchr(tail.data, '$', tail.len)      ? "an annotation extends over commands"
                                                       : NULL;
    if (aof_damage_begins_command(at, end, &converted) && converted)
        return "the line endings were converted from CRLF to LF, perhaps by an editor or by git. "
               "Use the original file, or convert a copy back if no key or value contains a line "
               "feed";
    while ((at = memmem(at, (size_t)(end - at), "\n*", 2)) != NULL)
        if (aof_damage_begins_command(++at, end, &converted))
            return "a length is wrong";
    return aof_damage_is_unfinished_command(tail) ? NULL : "expected a command";
}

int64_t aof_damage_count_commands(struct bytes bytes)
{
    const char *end = bytes.data + bytes.len;
    int64_t count = 0;
    bool converted;
    for (const char *at = bytes.data; (at = memchr(at, '*', (size_t)(end - at))) != NULL; at++)
        count += aof_damage_begins_command(at, end, &converted);
    return count;
}
