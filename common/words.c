/* Splits a line into words, by the rules of redis.conf, inline commands and redis-cli. A quote may
 * begin in the middle of a word; it must end with the word. A zero byte ends the line, as in Redis.
 *
 * No word is longer than its text in the line, so one allocation of the line's length holds all
 * words. */
#include "common/words.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/text.h"
#include <stdlib.h>

struct splitter {
    const char *at, *end;
    char *out;
};

/* The byte at distance `ahead` from the current one; 0 after the end of the line. */
static char words_peek(const struct splitter *splitter, size_t ahead)
{
    return (size_t)(splitter->end - splitter->at) > ahead ? splitter->at[ahead] : '\0';
}

static bool words_is_space(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* The letters after a backslash in "...", and the bytes they mean, in the same order. */
static const char escape_letters[] = "nrtba";
static const char escape_values[] = "\n\r\t\b\a";

/* Reads one byte inside "...", which may be written as an escape sequence. */
static void words_take_escaped(struct splitter *splitter)
{
    char c = words_peek(splitter, 0);
    size_t taken = 1;
    if (c == '\\' && words_peek(splitter, 1) != '\0') {
        int high = number_hex_digit(words_peek(splitter, 2)),
            low = number_hex_digit(words_peek(splitter, 3));
        c = words_peek(splitter, 1);
        taken = 2;
        const char *letter = strchr(escape_letters, c);
        if (c == 'x' && high >= 0 && low >= 0) {
            c = (char)(high << 4 | low);
            taken = 4;
        } else if (letter != NULL) {
            c = escape_values[letter - escape_letters];
        }
    }
    *splitter->out++ = c;
    splitter->at += taken;
}

/* Reads from after the opening quote to after the closing one. A space or the end of the line must
 * follow. */
static bool words_take_quoted(struct splitter *splitter, char quote)
{
    for (;;) {
        char c = words_peek(splitter, 0);
        if (c == '\0')
            return false;
        if (c == quote) {
            splitter->at++;
            return words_peek(splitter, 0) == '\0' || words_is_space(words_peek(splitter, 0));
        }
        if (quote == '"') {
            words_take_escaped(splitter);
        } else {
            if (c == '\\' && words_peek(splitter, 1) == '\'')
                c = *++splitter->at;
            *splitter->out++ = c;
            splitter->at++;
        }
    }
}

static bool words_take_word(struct splitter *splitter)
{
    for (;;) {
        char c = words_peek(splitter, 0);
        if (c == '\0' || c == ' ' || c == '\n' || c == '\r' || c == '\t')
            return true;
        splitter->at++;
        if (c == '"' || c == '\'')
            return words_take_quoted(splitter, c);
        *splitter->out++ = c;
    }
}

bool words_split(struct bytes line, struct words *words)
{
    *words = (struct words){ .text = memory_alloc(line.len) };
    if (line.len == 0)
        return true;
    struct splitter splitter = { line.data, line.data + line.len, words->text };
    size_t capacity = 0;
    for (;;) {
        while (words_is_space(words_peek(&splitter, 0)))
            splitter.at++;
        if (words_peek(&splitter, 0) == '\0')
            return true;
        const char *start = splitter.out;
        if (!words_take_word(&splitter)) {
            words_free(words);
            return false;
        }
        MEMORY_RESERVE(words->items, capacity, words->count + 1);
        words->items[words->count++] = (struct bytes){ start, (size_t)(splitter.out - start) };
    }
}

bool words_have_zero(const struct words *words)
{
    for (size_t i = 0; i < words->count; i++)
        if (memchr(words->items[i].data, '\0', words->items[i].len) != NULL)
            return true;
    return false;
}

void words_free(struct words *words)
{
    free(words->items);
    free(words->text);
    *words = (struct words){};
}

/* A # at the start must be quoted, too: in a file it would begin a comment. */
static bool words_need_quotes(struct bytes word)
{
    if (word.len == 0 || word.data[0] == '#')
        return true;
    for (size_t i = 0; i < word.len; i++) {
        char c = word.data[i];
        size_t len = text_character_len(&word.data[i], word.len - i);
        if (len == 0 || c == ' ' || c == '"' || c == '\'')
            return true;
        i += len - 1;
    }
    return false;
}

void words_quote(struct buffer *out, struct bytes word)
{
    if (!words_need_quotes(word)) {
        buffer_append(out, word.data, word.len);
        return;
    }
    buffer_append_char(out, '"');
    for (size_t i = 0; i < word.len; i++) {
        char c = word.data[i];
        size_t len = 0;
        const char *escape = c != '\0' ? strchr(escape_values, c) : NULL;
        if (c == '"' || c == '\\')
            buffer_printf(out, "\\%c", c);
        else if (escape != NULL)
            buffer_printf(out, "\\%c", escape_letters[escape - escape_values]);
        else if ((len = text_character_len(&word.data[i], word.len - i)) == 0)
            buffer_printf(out, "\\x%02x", (unsigned)(unsigned char)c);
        else
            buffer_append(out, &word.data[i], len);
        i += len > 0 ? len - 1 : 0;
    }
    buffer_append_char(out, '"');
}
