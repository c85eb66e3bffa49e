#include "console/client/shell_words.h"

#include "common/text.h"
#include "common/words.h"
#include <ctype.h>

static bool shell_words_is_plain(struct bytes word)
{
    for (size_t i = 0; i < word.len; i++) {
        unsigned char c = (unsigned char)word.data[i];
        if (c >= 0x80 || (!isalnum(c) && memchr("_@%+=:,./-", c, 10) == NULL))
            return false;
    }
    return word.len > 0 && word.data[0] != '='; /* zsh expands =name */
}

static bool shell_words_is_printable(struct bytes word)
{
    for (size_t i = 0, len; i < word.len; i += len)
        if ((len = text_character_len(&word.data[i], word.len - i)) == 0)
            return false;
    return true;
}

/* A quote is written in octal, too, so the word stays whole in a shell that lacks $'...'. */
static void shell_words_escape(struct buffer *out, struct bytes word)
{
    buffer_append_text(out, "$'");
    for (size_t i = 0; i < word.len; i++) {
        unsigned char c = (unsigned char)word.data[i];
        if (c < ' ' || c > '~' || c == '\'' || c == '\\')
            buffer_printf(out, "\\%03o", c);
        else
            buffer_append_char(out, (char)c);
    }
    buffer_append_char(out, '\'');
}

void shell_words_quote(struct buffer *out, struct bytes word)
{
    if (shell_words_is_plain(word)) {
        buffer_append(out, word.data, word.len);
    } else if (!shell_words_is_printable(word)) {
        shell_words_escape(out, word);
    } else {
        buffer_append_char(out, '\'');
        for (size_t i = 0; i < word.len; i++)
            if (word.data[i] == '\'')
                buffer_append_text(out, "'\\''");
            else
                buffer_append_char(out, word.data[i]);
        buffer_append_char(out, '\'');
    }
}

bool shell_words_from_line(struct buffer *out, const char *line)
{
    struct words words;
    if (!words_split(bytes_of(line), &words))
        return false;
    for (size_t i = 0; i < words.count; i++) {
        buffer_append_char(out, ' ');
        shell_words_quote(out, words.items[i]);
    }
    words_free(&words);
    return true;
}
