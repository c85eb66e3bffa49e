/* Loads and saves users.
 *
 * Each line of an aclfile defines a user: "user NAME RULE ...". A file is loaded completely or not
 * at all: if it has errors, all of them are reported together and the users stay as they are. */
#include "server/acl/acl_file.h"

#include "common/memory.h"
#include "common/words.h"
#include "server/acl/acl_users.h"
#include "server/config/config.h"
#include "server/config/config_file.h"
#include "server/sys/log.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int acl_file_shown_length(struct bytes text)
{
    return (int)(text.len < 128 ? text.len : 128);
}

/* ---- The aclfile ---- */

/* Splits the line at spaces. `words` must have room for (line.len / 2 + 1) items. */
static size_t acl_file_split_words(struct bytes line, struct bytes *words)
{
    size_t count = 0;
    while (line.len > 0) {
        const char *end = memchr(line.data, ' ', line.len);
        size_t len = end ? (size_t)(end - line.data) : line.len;
        if (len > 0)
            words[count++] = (struct bytes){ line.data, len };
        line.data += len + (end ? 1 : 0);
        line.len -= len + (end ? 1 : 0);
    }
    return count;
}

/* The place in a file, for error messages. */
struct place {
    const char *path;
    unsigned line;
    struct buffer *errors;
};

static void acl_file_apply_rules(
    const struct place *place, struct acl_user *user, const struct bytes *words, size_t count)
{
    static const char unknown[] = "Unknown";
    struct buffer rule = {};
    struct error error;
    bool reported = false;
    for (size_t at = 0; at < count;) {
        bool unmatched;
        at = acl_rule_next(words, count, at, &rule, &unmatched);
        if (unmatched) {
            buffer_printf(place->errors, "%s:%u: Unmatched parenthesis in selector definition.",
                place->path, place->line);
            break;
        }
        if (rule.len == 0 || acl_user_apply(user, buffer_bytes(&rule), &error))
            continue;
        if (strncmp(error.text, unknown, sizeof(unknown) - 1) == 0)
            buffer_printf(place->errors, "%s:%u: Error in applying operation '%.*s': %s. ",
                place->path, place->line, acl_file_shown_length(buffer_bytes(&rule)), rule.data,
                error.text);
        else if (!reported)
            buffer_printf(place->errors, "%s:%u: %s. ", place->path, place->line, error.text);
        reported = reported || strncmp(error.text, unknown, sizeof(unknown) - 1) != 0;
    }
    buffer_free(&rule);
}

static void acl_file_parse_line(
    const struct place *place, struct bytes line, struct acl_loaded *loaded)
{
    struct bytes *words = memory_alloc((line.len / 2 + 1) * sizeof(*words));
    size_t count = acl_file_split_words(line, words);
    if (count < 2 || !bytes_equal(words[0], BYTES("user"))) {
        buffer_printf(place->errors,
            "%s:%u should start with user keyword followed by the username. ", place->path,
            place->line);
    } else if (acl_loaded_has(loaded, words[1])) {
        buffer_printf(place->errors, "WARNING: Duplicate user '%.*s' found on line %u. ",
            acl_file_shown_length(words[1]), words[1].data, place->line);
    } else if (!acl_user_is_valid_name(words[1])) {
        buffer_printf(place->errors, "'%s:%u: username '%.*s' contains invalid characters. ",
            place->path, place->line, acl_file_shown_length(words[1]), words[1].data);
    } else {
        acl_file_apply_rules(place, acl_loaded_add(loaded, words[1]), words + 2, count - 2);
    }
    free(words);
}

bool acl_file_parse(
    struct bytes text, const char *path, struct acl_loaded *loaded, struct buffer *errors)
{
    struct bytes line;
    size_t before = errors->len;
    struct place place = { path, 0, errors };
    while (config_file_next_line(&text, &line)) {
        place.line++;
        while (line.len > 0 && isspace((unsigned char)line.data[0])) {
            line.data++;
            line.len--;
        }
        while (line.len > 0 && isspace((unsigned char)line.data[line.len - 1]))
            line.len--;
        if (line.len > 0)
            acl_file_parse_line(&place, line, loaded);
    }
    return errors->len == before;
}

static bool acl_file_has_default_user(const struct acl_loaded *loaded)
{
    return acl_loaded_has(loaded, BYTES("default"));
}

bool acl_file_load(struct buffer *errors)
{
    char *path = config_text(CONFIG_ACLFILE);
    struct acl_loaded loaded = {};
    struct buffer text = {};
    struct error error;
    bool done = config_file_read(path, &text, &error);
    if (!done) {
        buffer_printf(errors, "Error loading ACLs, opening file '%s': %s", path, error.text);
    } else if (!acl_file_parse(buffer_bytes(&text), path, &loaded, errors)) {
        done = false;
        buffer_append_text(errors, "WARNING: ACL errors detected, no change to the previously "
                                   "active ACL rules was performed");
    } else {
        if (!acl_file_has_default_user(&loaded) && config_text_is_set(CONFIG_REQUIREPASS))
            log_write(LOG_WARNING,
                "The aclfile %s does not define the user \"default\": clients can connect without "
                "a password, and requirepass is ignored",
                path);
        acl_users_replace(&loaded);
    }
    acl_loaded_free(&loaded);
    buffer_free(&text);
    free(path);
    return done;
}

bool acl_file_save(struct error *error)
{
    struct buffer text = {};
    char *path = config_text(CONFIG_ACLFILE), *folder = NULL, *full = NULL;
    if (path[0] != '/' && (folder = getcwd(NULL, 0)) != NULL &&
        asprintf(&full, "%s/%s", folder, path) < 0)
        full = NULL;
    acl_users_write(&text);
    bool done = path[0] == '/' || full
                    ? config_file_replace(full ? full : path, buffer_bytes(&text), error)
                    : error_set(error, "the working directory has been deleted");
    buffer_free(&text);
    free(folder);
    free(full);
    free(path);
    return done;
}

/* ---- The configuration ---- */

/* Adds the user of one `user` line of the configuration. Its words are quoted as words_quote does
 * it. */
static bool acl_file_parse_config_line(
    struct acl_loaded *loaded, struct bytes line, struct error *error)
{
    struct words words;
    struct buffer culprit = {};
    bool unmatched;
    if (!words_split(line, &words) || words.count < 2)
        return error_set(error, "a user line must have a user name");
    struct bytes name = words.items[1];
    bool done = true;
    if (!acl_user_is_valid_name(name))
        done = error_set(error,
            "Error in user declaration '%.*s': usernames can't contain spaces or null characters",
            acl_file_shown_length(name), name.data);
    else if (acl_loaded_has(loaded, name))
        done = error_set(error,
            "Error in user declaration '%.*s': Duplicate user found. A user can only be defined "
            "once in config files",
            acl_file_shown_length(name), name.data);
    else if (!acl_user_apply_all(acl_loaded_add(loaded, name), words.items + 2, words.count - 2,
                 &culprit, &unmatched, error))
        done = error_prefix(error, "Error in user declaration '%.*s', rule '%.*s'",
            acl_file_shown_length(name), name.data, acl_file_shown_length(buffer_bytes(&culprit)),
            culprit.data);
    buffer_free(&culprit);
    words_free(&words);
    return done;
}

static bool acl_file_load_config_lines(struct bytes lines, struct error *error)
{
    struct acl_loaded loaded = {};
    struct bytes line;
    bool done = true;
    while (done && config_file_next_line(&lines, &line))
        done = acl_file_parse_config_line(&loaded, line, error);
    /* Without a `user default` line the default user keeps its password from requirepass. */
    struct acl_user *user =
        acl_file_has_default_user(&loaded) ? NULL : acl_users_copy(BYTES("default"));
    if (user) {
        acl_user_free(acl_loaded_add(&loaded, BYTES("default")));
        loaded.items[loaded.count - 1].user = user;
    }
    if (done)
        acl_users_replace(&loaded);
    acl_loaded_free(&loaded);
    return done;
}

bool acl_file_load_config(struct error *error)
{
    struct bytes lines = config_user_lines();
    if (!config_text_is_set(CONFIG_ACLFILE))
        return lines.len == 0 || acl_file_load_config_lines(lines, error);
    if (lines.len > 0)
        return error_set(error,
            "Users are defined both in the configuration file and in the aclfile. Remove "
            "the user lines or the aclfile directive from the configuration file");
    struct buffer errors = {};
    if (acl_file_load(&errors))
        return true;
    error_set(error, "Cannot load the aclfile: %.*s", (int)(errors.len < 400 ? errors.len : 400),
        errors.data);
    buffer_free(&errors);
    return false;
}
