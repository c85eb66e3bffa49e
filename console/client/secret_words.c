#include "console/client/secret_words.h"

#include "common/memory.h"
#include "common/number.h"
#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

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
    if (word.len == 0 || word.len >= sizeof name || memchr(word.data, '=', word.len) != NULL ||
        bytes_start_with(word, BYTES("--password-")))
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
    bool is_uri = word.len > 0 && memchr(word.data, '@', word.len) != NULL &&
                  memmem(word.data, word.len, "://", 3) != NULL;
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

/* Takes the next word off a shell command, ignoring its quotes. The word may be empty. */
static struct bytes secret_words_cut(struct bytes *script)
{
    size_t len = 0;
    while (len < script->len && strchr(" \t\n'\"", script->data[len]) == NULL)
        len++;
    struct bytes word = { script->data, len };
    size_t used = len + (len < script->len);
    *script = (struct bytes){ script->data + used, script->len - used };
    return word;
}

/* A word with blanks may be a command for a shell, in which >word is a redirection. */
static bool secret_words_is_in_script(struct bytes script)
{
    struct bytes before = BYTES("");
    while (script.len > 0) {
        struct bytes word = secret_words_cut(&script);
        if (word.len == 0)
            continue;
        if (secret_words_is_name(before) || bytes_is(before, "SETUSER") ||
            secret_words_is_joined(word) || secret_words_has_login(word))
            return true;
        before = word;
    }
    return false;
}

static bool secret_words_is_program(struct bytes word, const char *name)
{
    const char *slash = word.len > 0 ? memrchr(word.data, '/', word.len) : NULL;
    size_t folder = slash != NULL ? (size_t)(slash + 1 - word.data) : 0;
    return bytes_is((struct bytes){ word.data + folder, word.len - folder }, name);
}

/* The password of sshpass: -p WORD or -pWORD, perhaps after other options. */
static bool secret_words_is_of_sshpass(const struct bytes *words, size_t at)
{
    size_t first = at;
    while (first > 0 && bytes_start_with(words[first - 1], BYTES("-")))
        first--;
    return first > 0 && secret_words_is_program(words[first - 1], "sshpass") &&
           (bytes_is(words[at - 1], "-p") ||
               (words[at].len > 2 && bytes_start_with(words[at], BYTES("-p"))));
}

bool secret_words_is_hidden(const struct bytes *words, size_t at)
{
    struct bytes word = words[at];
    return secret_words_has(words, at) || secret_words_is_of_sshpass(words, at) ||
           secret_words_has_login(word) || secret_words_is_in_script(word);
}

/* --- commands that the user confirms --- */

/* Such a command should be shown in full. So the words that only look like the name of a password
 * are blanked out in a copy, to which the rules above are applied. For a program that isn't known,
 * those rules stay as they are. */

struct secret_scan {
    struct bytes before; /* the previous word */
    bool in_tool;        /* a known tool was named, and nothing since that may talk to a node */
    bool at_options;     /* only options have followed its name */
    bool has_rules;      /* ACL rules may follow, so no tool is recognized any more */
};

static bool secret_words_is_tool(struct bytes word)
{
    static const char *const tools[] = { "cp", "docker", "grep", "helm", "journalctl", "kubectl",
        "ls", "pgrep", "podman", "ps", "rsync", "scp", "service", "ssh", "systemctl", "tar",
        "tee" };
    for (size_t i = 0; i < sizeof tools / sizeof *tools; i++)
        if (secret_words_is_program(word, tools[i]))
            return true;
    return false;
}

/* Whether the word contains one of the parts, which are separated by spaces. Ignores case. */
static bool secret_words_contains(struct bytes word, const char *parts)
{
    for (struct bytes rest = bytes_of(parts); rest.len > 0;) {
        struct bytes part = bytes_cut(&rest, ' ');
        for (size_t i = 0; i + part.len <= word.len; i++)
            if (strncasecmp(word.data + i, part.data, part.len) == 0)
                return true;
    }
    return false;
}

static bool secret_words_is_harmless(const struct secret_scan *scan, struct bytes word)
{
    if (!scan->in_tool || secret_words_has_login(word))
        return false;
    if (bytes_start_with(word, BYTES("-a")))
        return scan->at_options;
    if (secret_words_contains(word, "authentication= authentications=")) /* options of ssh */
        return true;
    if (bytes_is(word, "auth")) /* as the value of an option, it isn't the command */
        return word.data[0] == 'a' && bytes_start_with(scan->before, BYTES("-")) &&
               !bytes_is(scan->before, "-c");
    /* A redirection, or the name of a host, user or service, such as compass or oauth. */
    return word.data[0] == '>' ||
           (secret_words_is_name(word) && word.data[0] != '-' && !bytes_is(word, "pass") &&
               !secret_words_contains(word,
                   "/ ; & | ( ` \\ passw passphrase -pass _pass sshpass requirepass masterauth "
                   "primaryauth"));
}

/* Blanks out the harmless words of one argument in `copy`, which has the same bytes. */
static void secret_words_blank(struct secret_scan *scan, struct bytes argument, char *copy)
{
    for (struct bytes rest = argument; rest.len > 0;) {
        struct bytes word = secret_words_cut(&rest);
        if (word.len == 0)
            continue;
        if (secret_words_is_harmless(scan, word))
            memset(copy + (word.data - argument.data), 'x', word.len);
        /* In "redis-cli -h docker -a word", docker is a host. In "sh -c", a program follows. */
        scan->has_rules |= bytes_is(word, "setuser") || bytes_is(word, "--user");
        if (scan->has_rules)
            scan->in_tool = false;
        else if (secret_words_is_tool(word) &&
                 (!bytes_start_with(scan->before, BYTES("-")) || bytes_is(scan->before, "-c")))
            scan->in_tool = scan->at_options = true;
        else if (secret_words_contains(word, "-cli slotctl setuser echo printf") ||
                 bytes_is(word, "config"))
            scan->in_tool = false;
        else if (word.data[0] != '-')
            scan->at_options = false;
        scan->before = word;
    }
}

bool secret_words_write(const struct bytes *words, size_t count,
    void (*quote)(struct buffer *out, struct bytes word), struct buffer *out)
{
    struct secret_scan scan = { .before = BYTES("") };
    struct bytes *blanked = memory_alloc(count * sizeof *blanked);
    bool any = false;
    for (size_t i = 0; i < count; i++) {
        char *copy = memory_copy(words[i].data, words[i].len);
        secret_words_blank(&scan, words[i], copy);
        blanked[i] = (struct bytes){ copy, words[i].len };
        bool hidden = secret_words_is_of_sshpass(words, i);
        bool is_option_of_sshpass = i > 0 && secret_words_is_program(words[i - 1], "sshpass") &&
                                    bytes_start_with(words[i], BYTES("-"));
        if (hidden) /* this password isn't the name of another one */
            memset(copy, 'x', words[i].len);
        else if (!is_option_of_sshpass)
            hidden = secret_words_is_hidden(blanked, i);
        buffer_append_text(out, i > 0 ? " " : "");
        quote(out, hidden ? BYTES(SECRET_WORDS_PLACEHOLDER) : words[i]);
        any |= hidden;
    }
    for (size_t i = 0; i < count; i++)
        free((char *)blanked[i].data);
    free(blanked);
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
