#include "server/script/script_flags.h"

#include <string.h>

const struct script_flag_name script_flags_names[] = { { "no-writes", SCRIPT_NO_WRITES },
    { "allow-oom", SCRIPT_ALLOW_OOM }, { "allow-stale", SCRIPT_ALLOW_STALE },
    { "no-cluster", SCRIPT_NO_CLUSTER }, { "allow-cross-slot-keys", SCRIPT_ALLOW_CROSS_SLOT },
    { NULL, 0 } };

unsigned script_flags_find(struct bytes name)
{
    for (const struct script_flag_name *row = script_flags_names; row->name; row++)
        if (bytes_equal(name, bytes_of(row->name)))
            return row->flag;
    return 0;
}

/* Takes the text up to the next separator. False: nothing is left. */
static bool script_flags_take_word(struct bytes *text, char separator, struct bytes *piece)
{
    while (separator == ' ' && text->len > 0 && text->data[0] == ' ') {
        text->data++;
        text->len--;
    }
    if (text->len == 0)
        return false;
    *piece = bytes_cut(text, separator);
    return true;
}

static bool script_flags_read_list(struct bytes list, unsigned *flags, struct error *error)
{
    struct bytes name;
    while (script_flags_take_word(&list, ',', &name)) {
        unsigned flag = script_flags_find(name);
        if (!flag)
            return error_set(
                error, "Unexpected flag in script shebang: %.*s", (int)name.len, name.data);
        *flags |= flag;
    }
    return true;
}

bool script_flags_read(struct bytes body, unsigned *flags, size_t *start, struct error *error)
{
    *flags = SCRIPT_COMPATIBLE;
    *start = 0;
    if (!bytes_start_with(body, BYTES("#!")))
        return true;
    const char *end = memchr(body.data, '\n', body.len);
    if (!end)
        return error_set(error, "Invalid script shebang");
    *flags = 0;
    *start = (size_t)(end - body.data);
    struct bytes line = { body.data, *start }, word = { "", 0 };
    if (!script_flags_take_word(&line, ' ', &word) || !bytes_equal(word, BYTES("#!lua")))
        return error_set(
            error, "Unexpected engine in script shebang: %.*s", (int)word.len, word.data);
    while (script_flags_take_word(&line, ' ', &word)) {
        if (!bytes_start_with(word, BYTES("flags=")))
            return error_set(error, "Unknown lua shebang option: %.*s", (int)word.len, word.data);
        if (!script_flags_read_list((struct bytes){ word.data + 6, word.len - 6 }, flags, error))
            return false;
    }
    return true;
}

enum request_writes script_flags_writes(unsigned flags)
{
    if (flags & SCRIPT_NO_WRITES)
        return REQUEST_READS;
    return flags & SCRIPT_COMPATIBLE ? REQUEST_MAY_WRITE : REQUEST_WRITES;
}

enum request_writes script_flags_body_writes(struct bytes body)
{
    unsigned flags;
    size_t start;
    struct error ignored;
    return script_flags_read(body, &flags, &start, &ignored) ? script_flags_writes(flags)
                                                             : REQUEST_MAY_WRITE;
}
