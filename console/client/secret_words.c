#include "console/client/secret_words.h"

#include "common/number.h"
#include <ctype.h>

bool secret_words_is_directive(const char *directive)
{
    size_t len = strlen(directive);
    return strstr(directive, "pass") != NULL ||
           (len >= 4 && strcmp(directive + len - 4, "auth") == 0); /* also Valkey's primaryauth */
}

/* Whether a password follows. Servers take directives as options, too: --requirepass. Options such
 * as --password-file don't count: a file or a command follows them. */
static bool secret_words_is_name(struct bytes word)
{
    char name[64];
    if (word.len >= sizeof name || bytes_start_with(word, BYTES("--password-")))
        return false;
    if (bytes_start_with(word, BYTES("-")) && !bytes_start_with(word, BYTES("--")))
        return bytes_is(word, "-a");
    for (size_t i = 0; i < word.len; i++)
        name[i] = (char)tolower((unsigned char)word.data[i]);
    name[word.len] = '\0';
    return secret_words_is_directive(name);
}

/* Any word after the name may be a part of the password, because options can come in between, and
 * quotes can be missing: "config set masterauth --at 7001 two words". */
static bool secret_words_follows_directive(const struct bytes *words, size_t at)
{
    bool is_config = false;
    for (size_t i = 0; i < at; i++) {
        if (is_config && !bytes_start_with(words[i], BYTES("-")) && secret_words_is_name(words[i]))
            return !bytes_is(words[at], "--rewrite");
        is_config |= bytes_is(words[i], "config");
    }
    return false;
}

/* Whether one of the ACL rules in the word, which may be a selector, is a password or its hash. */
static bool secret_words_has_rule(struct bytes word)
{
    for (size_t i = 0; i + 1 < word.len; i++)
        if (memchr("><#!", word.data[i], 4) != NULL &&
            (i == 0 || word.data[i - 1] == '(' || word.data[i - 1] == ' '))
            return true;
    return false;
}

static bool secret_words_follows_setuser(const struct bytes *words, size_t at)
{
    for (size_t i = 0; i < at; i++)
        if (bytes_is(words[i], "SETUSER"))
            return true;
    return false;
}

bool secret_words_has(const struct bytes *words, size_t at)
{
    struct bytes word = words[at];
    bool is_uri = word.len > 0 && memmem(word.data, word.len, "://", 3) != NULL &&
                  memchr(word.data, '@', word.len) != NULL;
    bool is_rule = (word.len > 1 && memchr("><#!", word.data[0], 4) != NULL) || /* >word */
                   (secret_words_follows_setuser(words, at) && secret_words_has_rule(word));
    bool has_user = at > 1 && (bytes_is(words[at - 2], "AUTH") || bytes_is(words[at - 2], "AUTH2"));
    return is_uri || is_rule || has_user || secret_words_follows_directive(words, at) ||
           (at > 0 && secret_words_is_name(words[at - 1]));
}

/* A URI, or user:password@host. The @ of an address is followed by its bus port. */
static bool secret_words_is_login(struct bytes word)
{
    const char *at = memrchr(word.data, '@', word.len);
    uint64_t port;
    if (memmem(word.data, word.len, "://", 3) != NULL)
        return true;
    return at != NULL && memchr(word.data, ':', (size_t)(at - word.data)) != NULL &&
           !number_parse_unsigned(
               (struct bytes){ at + 1, word.len - (size_t)(at + 1 - word.data) }, &port);
}

/* A name and its password in one word: -aword, SLOTCTL_AUTH=word, "masterauth word". */
static bool secret_words_is_joined(struct bytes word)
{
    size_t len = 0;
    while (len < word.len && strchr("= ", word.data[len]) == NULL)
        len++;
    return (word.len > 2 && bytes_start_with(word, BYTES("-a"))) ||
           (len < word.len && secret_words_is_name((struct bytes){ word.data, len }));
}

static bool secret_words_has_login(struct bytes word)
{
    return word.len > 0 && memchr(word.data, '@', word.len) != NULL && secret_words_is_login(word);
}

/* A word with blanks may be a command for a shell, in which >word is a redirection. */
static bool secret_words_is_in_script(struct bytes script)
{
    struct bytes before = BYTES("");
    while (script.len > 0) {
        size_t len = 0;
        while (len < script.len && strchr(" \t\n'\"", script.data[len]) == NULL)
            len++;
        struct bytes word = { script.data, len };
        size_t used = len + (len < script.len);
        script = (struct bytes){ script.data + used, script.len - used };
        if (len == 0)
            continue;
        if (secret_words_is_name(before) || bytes_is(before, "SETUSER") ||
            secret_words_is_joined(word) || secret_words_has_login(word))
            return true;
        before = word;
    }
    return false;
}

bool secret_words_is_hidden(const struct bytes *words, size_t at)
{
    bool of_sshpass = at > 1 && bytes_is(words[at - 2], "sshpass") && bytes_is(words[at - 1], "-p");
    struct bytes word = words[at];
    return secret_words_has(words, at) || of_sshpass || secret_words_has_login(word) ||
           secret_words_is_in_script(word);
}

bool secret_words_write(const struct bytes *words, size_t count,
    void (*quote)(struct buffer *out, struct bytes word), struct buffer *out)
{
    bool any = false;
    for (size_t i = 0; i < count; i++) {
        bool hidden = secret_words_is_hidden(words, i);
        buffer_append_text(out, i > 0 ? " " : "");
        quote(out, hidden ? BYTES(SECRET_WORDS_PLACEHOLDER) : words[i]);
        any |= hidden;
    }
    return any;
}

/* --- error messages --- */

/* Messages truncate long words, but never cut a path or name to fewer than this many bytes. */
enum { SHOWN_LEAST = 60 };

/* The length of the piece of the word at `text`, in front of the quote that ends it; 0: there is
 * none. A list is quoted in pieces, and a long word is cut, perhaps together with that quote. */
static size_t secret_words_find_quoted(const char *text, char quote, struct bytes word)
{
    size_t found = 0;
    if (bytes_start_with(word, bytes_of(text)))
        return strlen(text);
    for (const char *end = strchr(text, quote);
         end != NULL && memmem(word.data, word.len, text, (size_t)(end - text)) != NULL;
         end = strchr(end + 1, quote))
        found = (size_t)(end - text);
    return found;
}

/* The same without quotes, as messages name files. The @ of a saved cluster is left out there. */
static size_t secret_words_find_bare(const char *text, struct bytes word)
{
    size_t start = word.data[0] == '@', len = 0;
    while (start + len < word.len && text[len] != '\0' && text[len] == word.data[start + len])
        len++;
    return start + len == word.len || len >= SHOWN_LEAST ? len : 0;
}

/* A plain password is only hidden in quotes, because it may be a word of the sentence as well.
 * An ACL rule is hidden anywhere: servers join the words of a selector before they quote it. */
static void secret_words_hide_word(char *message, struct bytes word, bool is_login)
{
    bool anywhere = is_login || secret_words_has_rule(word);
    for (char *at = message; *at != '\0'; at++) {
        size_t len = at > message && strchr("\"'`", at[-1]) != NULL
                         ? secret_words_find_quoted(at, at[-1], word)
                         : 0;
        if (len == 0 && anywhere)
            len = secret_words_find_bare(at, word);
        if (len > 0) {
            *at = '*';
            memmove(at + 1, at + len, strlen(at + len) + 1);
        }
    }
}

void secret_words_hide(char *message, const struct bytes *words, size_t count)
{
    for (size_t i = 0; message[0] != '\0' && i < count; i++) {
        bool is_login = secret_words_is_login(words[i]);
        bool lacks_quotes = i > 1 && bytes_is(words[i - 2], "-a"); /* -a two words */
        if (is_login || lacks_quotes || secret_words_is_joined(words[i]) ||
            secret_words_has(words, i))
            secret_words_hide_word(message, words[i], is_login);
    }
}

/* --- requests --- */

/* Beyond these limits, requests have only keys and values, and searching them would slow down an
 * import or a reshard. */
enum { REQUEST_WORDS_MAX = 256, REQUEST_WORD_MAX = 16384 };

void secret_words_collect(const struct bytes *words, size_t count, struct buffer *secrets)
{
    for (size_t i = 0; i < count && i < REQUEST_WORDS_MAX; i++) {
        if (words[i].len > REQUEST_WORD_MAX || !secret_words_has(words, i))
            continue;
        for (size_t at = 0; at < words[i].len; at++) { /* an error is one line */
            char c = words[i].data[at];
            buffer_append_char(secrets, (char)(c == '\r' || c == '\n' ? ' ' : c));
        }
        buffer_append_char(secrets, '\0');
    }
}

void secret_words_hide_collected(char *message, struct bytes secrets)
{
    while (secrets.len > 0) {
        struct bytes word = bytes_cut(&secrets, '\0');
        if (word.len > 0)
            secret_words_hide_word(message, word, false);
    }
}
