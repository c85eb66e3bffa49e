#include "console/operation/secret_words.h"

#include "console/model/settings.h"
#include <ctype.h>
#include <strings.h>

/* Whether a password follows. The names of options that begin with --password don't count: a file or
 * a command follows them. */
static bool secret_words_is_name(struct bytes word)
{
    char name[64];
    if (word.len >= sizeof name || (word.len > 0 && word.data[0] == '-'))
        return bytes_is(word, "-a");
    for (size_t i = 0; i < word.len; i++)
        name[i] = (char)tolower((unsigned char)word.data[i]);
    name[word.len] = '\0';
    return setting_name_is_secret(name);
}

static bool secret_words_is(struct bytes word, const char *text)
{
    return word.len == strlen(text) && strncasecmp(word.data, text, word.len) == 0;
}

/* Any word after the name may be a part of the password, because options can stand in between, and
 * quotes can be missing: "config set masterauth --at 7001 two words". */
static bool secret_words_follows_directive(const struct bytes *words, size_t at)
{
    bool is_config = false;
    for (size_t i = 0; i < at; i++) {
        if (is_config && !bytes_is(words[i], "-a") && secret_words_is_name(words[i]))
            return !bytes_is(words[at], "--rewrite");
        is_config |= secret_words_is(words[i], "config");
    }
    return false;
}

bool secret_words_has(const struct bytes *words, size_t at)
{
    struct bytes word = words[at];
    bool is_uri =
        memmem(word.data, word.len, "://", 3) != NULL && memchr(word.data, '@', word.len) != NULL;
    bool is_rule = word.len > 1 && strchr("><#!", word.data[0]) != NULL; /* ACL SETUSER ann >word */
    bool has_user = at > 1 && (secret_words_is(words[at - 2], "AUTH") ||
                                  secret_words_is(words[at - 2], "AUTH2"));
    return is_uri || is_rule || has_user || secret_words_follows_directive(words, at) ||
           (at > 0 && secret_words_is_name(words[at - 1]));
}
