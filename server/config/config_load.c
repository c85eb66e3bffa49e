/* Loads the configuration at the start: lines of files, of standard input and of the command line,
 * all by the same rules. A later line replaces an earlier one; only `save` lines add up. The first
 * line with an error ends the loading, with a message that shows the line. */
#include "server/config/config_file.h"
#include "server/config/config_type.h"
#include "server/config/config_users.h"

#include "common/memory.h"
#include "common/words.h"
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { INCLUDE_DEPTH_MAX = 16, SHOWN_PATH = 150, SHOWN_LINE = 120 };

struct loader {
    bool save_seen; /* a save line has replaced the default */
    unsigned depth; /* of includes */
};

static char *file_path; /* absolute; written before any thread runs */

const char *config_path(void)
{
    return file_path ? file_path : "";
}

/* ---- Errors ---- */

/* Writes the whole message: a title, the place, the reason. It has several lines, which error_set
 * would join. */
static bool config_fail(struct error *error, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static bool config_fail(struct error *error, const char *format, ...)
{
    static const char title[] = "*** FATAL CONFIG FILE ERROR (slotd " SLOTD_VERSION ") ***\n";
    memcpy(error->text, title, sizeof(title));
    va_list args;
    va_start(args, format);
    vsnprintf(
        error->text + sizeof(title) - 1, sizeof(error->text) - sizeof(title) + 1, format, args);
    va_end(args);
    return false;
}

/* *error holds the reason, and becomes the whole message. */
static bool config_fail_at_line(
    struct error *error, const char *path, unsigned number, struct bytes line)
{
    struct error reason = *error;
    char where[SHOWN_PATH + 80];
    if (path)
        snprintf(where, sizeof(where), "Reading the configuration file %.*s, at line %u",
            SHOWN_PATH, path, number);
    else
        snprintf(
            where, sizeof(where), "Reading the command-line arguments, at directive %u", number);
    return config_fail(error, "%s\n>>> '%.*s%s'\n%.150s", where,
        (int)(line.len < SHOWN_LINE ? line.len : SHOWN_LINE), line.data,
        line.len > SHOWN_LINE ? "..." : "", reason.text);
}

static bool config_fail_at_file(struct error *error, const char *path, const char *reason)
{
    return config_fail(error, "Can't read the configuration file '%.200s': %.200s", path, reason);
}

/* ---- Lines ---- */

static bool config_load_text(
    struct loader *loader, const char *path, struct bytes text, struct error *error);

static bool config_load_file(struct loader *loader, const char *path, struct error *error)
{
    struct buffer text = {};
    struct error reason;
    bool done = config_file_read(path, &text, &reason)
                    ? config_load_text(loader, path, buffer_bytes(&text), error)
                    : config_fail_at_file(error, path, reason.text);
    buffer_free(&text);
    return done;
}

/* include PATH: a pattern may name several files, or none. *whole is set if error already holds a
 * whole message, from an included file. */
static bool config_load_include(
    struct loader *loader, const char *pattern, bool *whole, struct error *error)
{
    if (loader->depth == INCLUDE_DEPTH_MAX)
        return error_set(error,
            "include files are nested more than %d levels deep; do they include each other?",
            INCLUDE_DEPTH_MAX);
    glob_t found;
    int status = glob(pattern, GLOB_NOMAGIC, NULL, &found);
    if (status != 0 && status != GLOB_NOMATCH)
        return error_set(error, "cannot list the files to include: %s", strerror(errno));
    loader->depth++;
    bool done = true;
    for (size_t i = 0; status == 0 && done && i < found.gl_pathc; i++)
        done = config_load_file(loader, found.gl_pathv[i], error);
    loader->depth--;
    *whole = !done;
    if (status == 0)
        globfree(&found);
    return done;
}

/* The first `save` replaces the default, later ones add to it, an empty one clears. */
static void config_join_save_points(
    struct loader *loader, const struct directive *row, struct config_value *value)
{
    if (loader->save_seen && value->text[0]) {
        char *before = config_text(row->id);
        if (before[0]) {
            size_t size = strlen(before) + strlen(value->text) + 2;
            char *joined = memory_alloc(size);
            snprintf(joined, size, "%s %s", before, value->text);
            free(value->text);
            value->text = joined;
            value->len = size - 1;
        }
        free(before);
    }
    loader->save_seen = true;
}

/* Lines that do not set a value, such as rename-command, and the functions that handle them. */
static struct line_handler {
    const char *name;
    config_line_fn *handle;
} handlers[4];
static size_t handler_count;

void config_on_line(const char *name, config_line_fn *handle)
{
    if (handler_count < sizeof(handlers) / sizeof(*handlers))
        handlers[handler_count++] = (struct line_handler){ name, handle };
}

static config_line_fn *config_find_line_handler(struct bytes name)
{
    for (size_t i = 0; i < handler_count; i++)
        if (bytes_is(name, handlers[i].name))
            return handlers[i].handle;
    return NULL;
}

/* Directives from before Redis 7.0, which still accepts them in files and on the command line. They
 * have had no effect since. */
static bool config_is_obsolete(struct bytes name)
{
    return bytes_is(name, "list-max-ziplist-entries") || bytes_is(name, "list-max-ziplist-value") ||
           bytes_is(name, "lua-replicate-commands");
}

static bool config_load_directive(
    struct loader *loader, const struct bytes *words, size_t count, struct error *error)
{
    const struct directive *row = directive_find(words[0]);
    config_line_fn *handle = config_find_line_handler(words[0]);
    if (handle)
        return handle(words, count, error);
    if (bytes_is(words[0], "loadmodule"))
        return error_set(error, "slotd does not support modules. Remove this line");
    if (config_is_obsolete(words[0]))
        return count == 2 || error_set(error, "wrong number of arguments");
    if (!row)
        return error_set(error,
            "Bad directive or wrong number of arguments: slotd " SLOTD_VERSION
            " has no directive '%.*s'",
            (int)(words[0].len < 64 ? words[0].len : 64), words[0].data);
    if (count < 2 && !(row->flags & DIRECTIVE_WORDS))
        return error_set(error, "wrong number of arguments");
    struct config_value value;
    config_value_read(row, &value);
    if (!directive_parse(row, words + 1, count - 1, &value, error)) {
        config_value_free(&value);
        return false;
    }
    if (row->id == CONFIG_SAVE)
        config_join_save_points(loader, row, &value);
    config_value_store(row, &value);
    return !row->apply || row->apply(row, error);
}

static bool config_load_words(
    struct loader *loader, const struct words *words, bool *whole, struct error *error)
{
    if (bytes_is(words->items[0], "user")) {
        if (words->count < 2)
            return error_set(error, "wrong number of arguments");
        config_users_add_line(words->items, words->count);
        return true;
    }
    if (!bytes_is(words->items[0], "include"))
        return config_load_directive(loader, words->items, words->count, error);
    if (words->count != 2)
        return error_set(error, "wrong number of arguments");
    struct bytes pattern = words->items[1];
    char *copy = memory_alloc(pattern.len + 1);
    memcpy(copy, pattern.data, pattern.len);
    copy[pattern.len] = '\0';
    bool done = config_load_include(loader, copy, whole, error);
    free(copy);
    return done;
}

static bool config_load_line(
    struct loader *loader, struct bytes line, bool *whole, struct error *error)
{
    size_t start = 0;
    while (start < line.len && strchr(" \t\v\f\r", line.data[start]) && line.data[start])
        start++;
    if (start == line.len || line.data[start] == '#')
        return true;
    if (memchr(line.data, '\0', line.len))
        return error_set(error, "the line contains a NUL byte");
    struct words words;
    if (!words_split(line, &words))
        return error_set(error, "Unbalanced quotes in configuration line");
    bool done = words.count == 0 || config_load_words(loader, &words, whole, error);
    words_free(&words);
    return done;
}

/* path NULL: the text is the command line, with one line for each directive. */
static bool config_load_text(
    struct loader *loader, const char *path, struct bytes text, struct error *error)
{
    struct bytes line;
    for (unsigned number = 1; config_file_next_line(&text, &line); number++) {
        bool whole = false;
        if (!config_load_line(loader, line, &whole, error))
            return whole ? false : config_fail_at_line(error, path, number, line);
    }
    return true;
}

/* ---- The command line ---- */

static bool config_is_option(const char *arg)
{
    return arg[0] == '-' && arg[1] == '-';
}

static bool config_is_stdin(int argc, char **argv, int i)
{
    return strcmp(argv[i], "-") == 0 && (i == 0 || i == argc - 1);
}

/* All are quoted, so that an error message shows where one ends. */
static void config_quote_argument(const char *arg, struct buffer *lines)
{
    struct buffer word = {};
    words_quote(&word, bytes_of(arg));
    bool is_quoted = word.data[0] == '"';
    buffer_printf(lines, is_quoted ? " %.*s" : " \"%.*s\"", (int)word.len, word.data);
    buffer_free(&word);
}

/* "--name" begins a line. The next argument is its value, even if that begins with dashes. "--name
 * value" in one argument is a whole line. --save without a value means `save ""`. As in Redis, the
 * first directive may lack its dashes. */
static void config_arguments_to_lines(int argc, char **argv, struct buffer *lines)
{
    bool awaits_value = false;
    for (int i = 0; i < argc; i++) {
        if (config_is_stdin(argc, argv, i))
            continue;
        if (awaits_value || !config_is_option(argv[i])) {
            config_quote_argument(argv[i], lines);
            awaits_value = false;
            continue;
        }
        if (lines->len)
            buffer_append_char(lines, '\n');
        buffer_append_text(lines, argv[i] + 2);
        awaits_value = strpbrk(argv[i], " \t") == NULL;
        if (strcasecmp(argv[i], "--save") == 0 &&
            (i + 1 == argc || config_is_option(argv[i + 1]))) {
            buffer_append_text(lines, " \"\"");
            awaits_value = false;
        }
    }
}

static bool config_load_arguments(struct loader *loader, int argc, char **argv, struct error *error)
{
    struct buffer lines = {};
    config_arguments_to_lines(argc, argv, &lines);
    bool done = config_load_text(loader, NULL, buffer_bytes(&lines), error);
    buffer_free(&lines);
    return done;
}

static bool config_load_stdin(struct loader *loader, struct error *error)
{
    struct buffer text = {};
    struct error reason;
    bool done = config_file_read_descriptor(STDIN_FILENO, &text, &reason)
                    ? config_load_text(loader, "(standard input)", buffer_bytes(&text), error)
                    : config_fail_at_file(error, "(standard input)", reason.text);
    buffer_free(&text);
    return done;
}

/* Sets everything to its default. path is that of the configuration file, or "". */
static void config_reset(const char *path)
{
    for (const struct directive *row = config_directives; row->name; row++) {
        struct config_value value;
        directive_default(row, &value);
        config_value_store(row, &value);
        if (row->apply && row->id != CONFIG_DIR)
            row->apply(row, NULL);
    }
    config_users_clear();
    free(file_path);
    file_path = path[0] ? realpath(path, NULL) : NULL;
}

/* Checks for errors that arise only from a combination of directives. */
static bool config_check_combination(struct error *error)
{
    char *primary = config_text(CONFIG_REPLICAOF);
    bool replica = primary[0] != '\0';
    free(primary);
    if (!config_is(CONFIG_CLUSTER_ENABLED))
        return true;
    if (replica)
        return config_fail(error,
            "replicaof directive not allowed in cluster mode: use CLUSTER REPLICATE instead");
    int64_t port = config_number(config_port_id(config_is(CONFIG_TLS_CLUSTER)));
    if (config_number(CONFIG_CLUSTER_PORT) == 0 && port > 55535)
        return config_fail(error,
            "port %d is too high: the cluster bus listens on port + 10000. Choose a port up to "
            "55535, or set cluster-port",
            (int)port);
    return true;
}

bool config_load(const char *path, int argc, char **argv, struct error *error)
{
    struct loader loader = {};
    bool from_stdin = path && strcmp(path, "-") == 0;
    if (from_stdin)
        path = NULL;
    config_reset(path ? path : "");
    if (path && !config_load_file(&loader, path, error))
        return false;
    if (from_stdin && !config_load_stdin(&loader, error))
        return false;
    for (int i = 0; i < argc; i++)
        if (config_is_stdin(argc, argv, i) && !config_load_stdin(&loader, error))
            return false;
    if (!config_load_arguments(&loader, argc, argv, error))
        return false;
    char *dir = config_text(CONFIG_DIR);
    if (strcmp(dir, ".") == 0) {
        char *full = getcwd(NULL, 0);
        if (full)
            config_set_text(CONFIG_DIR, full);
        free(full);
    }
    free(dir);
    return config_check_combination(error);
}
