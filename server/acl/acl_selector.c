/* A selector allows commands (one bit each), keys and channels (patterns). Its rules are applied
 * from left to right, and each one changes the result of those before. */
#include "server/acl/acl_selector.h"

#include "common/memory.h"
#include "common/text.h"
#include "server/acl/acl_databases.h"
#include "server/config/config.h"
#include "server/request/category.h"
#include "server/request/command.h"
#include "server/sys/log.h"
#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>

static size_t acl_selector_bitmap_words(void)
{
    return command_count() / 64 + 1;
}

/* The categories of each command, by command id. Filled once, because the check of databases reads
 * them for each request. */
static uint32_t *categories;
static pthread_once_t categories_once = PTHREAD_ONCE_INIT;

static void acl_selector_load_categories(void)
{
    categories = memory_alloc((command_count() + 1) * sizeof(*categories));
    for (unsigned id = 0; id < command_count(); id++)
        categories[id] = category_of(command_by_id(id)->command);
}

uint32_t acl_command_categories(unsigned id)
{
    pthread_once(&categories_once, acl_selector_load_categories);
    return categories[id];
}

/* ---- Patterns ---- */

void acl_patterns_clear(struct acl_patterns *patterns)
{
    for (size_t i = 0; i < patterns->count; i++)
        free(patterns->items[i].text);
    free(patterns->items);
    *patterns = (struct acl_patterns){};
}

static char *acl_selector_copy_text(struct bytes bytes)
{
    char *copy = memory_alloc(bytes.len + 1);
    if (bytes.len > 0)
        memcpy(copy, bytes.data, bytes.len);
    copy[bytes.len] = '\0';
    return copy;
}

/* Adds a pattern. If it exists already, its access is extended. */
static void acl_patterns_add(struct acl_patterns *patterns, unsigned access, struct bytes text)
{
    for (size_t i = 0; i < patterns->count; i++) {
        struct acl_pattern *pattern = &patterns->items[i];
        if (bytes_equal((struct bytes){ pattern->text, pattern->len }, text)) {
            pattern->access |= access;
            return;
        }
    }
    patterns->items =
        memory_resize(patterns->items, (patterns->count + 1) * sizeof(*patterns->items));
    patterns->items[patterns->count++] =
        (struct acl_pattern){ access, text.len, acl_selector_copy_text(text) };
}

static void acl_patterns_copy(struct acl_patterns *to, const struct acl_patterns *from)
{
    *to = (struct acl_patterns){};
    if (from->count == 0)
        return;
    to->items = memory_alloc(from->count * sizeof(*to->items));
    to->count = from->count;
    for (size_t i = 0; i < from->count; i++) {
        to->items[i] = from->items[i];
        to->items[i].text = memory_copy(from->items[i].text, from->items[i].len + 1);
    }
}

bool acl_selector_has_spaces(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (isspace((unsigned char)text.data[i]) || text.data[i] == '\0')
            return true;
    return false;
}

static struct bytes acl_selector_skip(struct bytes text, size_t len)
{
    return (struct bytes){ text.data + len, text.len - len };
}

/* ---- Create, copy, free ---- */

void acl_selector_init(struct acl_selector *selector)
{
    *selector = (struct acl_selector){ .flags = ACL_ALL_DATABASES };
    selector->commands = memory_alloc_zeroed(acl_selector_bitmap_words(), sizeof(uint64_t));
    if (config_is(CONFIG_ACL_PUBSUB_DEFAULT))
        selector->flags |= ACL_ALL_CHANNELS;
}

void acl_selector_copy(struct acl_selector *to, const struct acl_selector *from)
{
    *to = *from;
    to->commands = memory_copy(from->commands, acl_selector_bitmap_words() * sizeof(uint64_t));
    acl_patterns_copy(&to->rules, &from->rules);
    acl_patterns_copy(&to->keys, &from->keys);
    acl_patterns_copy(&to->channels, &from->channels);
    if (from->databases)
        to->databases = memory_copy(from->databases, from->database_count * sizeof(*to->databases));
    to->first_args = NULL;
    if (from->first_arg_count > 0)
        to->first_args = memory_alloc(from->first_arg_count * sizeof(*to->first_args));
    for (size_t i = 0; i < from->first_arg_count; i++) {
        to->first_args[i].command = from->first_args[i].command;
        to->first_args[i].text = memory_copy_text(from->first_args[i].text);
    }
}

/* Removes the allowed first arguments of a command, or of all commands if id is command_count(). */
static void acl_selector_remove_first_args(struct acl_selector *selector, unsigned id)
{
    size_t kept = 0;
    for (size_t i = 0; i < selector->first_arg_count; i++) {
        struct acl_first_arg *arg = &selector->first_args[i];
        if (id == command_count() || arg->command == id)
            free(arg->text);
        else
            selector->first_args[kept++] = *arg;
    }
    selector->first_arg_count = kept;
}

void acl_selector_free(struct acl_selector *selector)
{
    acl_patterns_clear(&selector->rules);
    acl_patterns_clear(&selector->keys);
    acl_patterns_clear(&selector->channels);
    acl_selector_remove_first_args(selector, command_count());
    free(selector->first_args);
    free(selector->commands);
    free(selector->databases);
}

/* ---- Commands ---- */

static void acl_selector_set_bit(struct acl_selector *selector, unsigned id, bool allow)
{
    uint64_t bit = UINT64_C(1) << id % 64;
    if (allow) {
        selector->commands[id / 64] |= bit;
    } else {
        selector->commands[id / 64] &= ~bit;
        selector->flags &= ~(unsigned)ACL_ALL_COMMANDS;
    }
}

/* The command table has a command's subcommands right after it. */
static void acl_selector_set_command(struct acl_selector *selector, unsigned id, bool allow)
{
    const struct command *command = command_by_id(id)->command;
    acl_selector_remove_first_args(selector, id);
    acl_selector_set_bit(selector, id, allow);
    for (unsigned sub = id + 1; sub < command_count(); sub++) {
        if (command_by_id(sub)->parent != command)
            break;
        acl_selector_set_bit(selector, sub, allow);
    }
}

void acl_selector_set_all(struct acl_selector *selector, bool allow)
{
    memset(selector->commands, allow ? 0xff : 0, acl_selector_bitmap_words() * sizeof(uint64_t));
    acl_selector_remove_first_args(selector, command_count());
    acl_patterns_clear(&selector->rules);
    if (allow)
        selector->flags |= ACL_ALL_COMMANDS | ACL_FUTURE_COMMANDS;
    else
        selector->flags &= ~(unsigned)(ACL_ALL_COMMANDS | ACL_FUTURE_COMMANDS);
}

static void acl_selector_set_category(struct acl_selector *selector, unsigned category, bool allow)
{
    for (unsigned id = 0; id < command_count(); id++)
        if (acl_command_categories(id) >> category & 1)
            acl_selector_set_command(selector, id, allow);
}

/* Finds a command by its full name, such as "config|get"; NULL: there is none. As in Redis, rules
 * use the names from before rename-command. */
static const struct command_entry *acl_selector_find_command(struct bytes name)
{
    if (name.len == 0 || acl_selector_has_spaces(name)) /* an aclfile couldn't hold such a rule */
        return NULL;
    const struct command_entry *entry = command_by_original_name(name);
    return entry != NULL ? entry : command_by_name(name);
}

static bool acl_selector_refuse_unknown(struct error *error)
{
    return error_set(error, "Unknown command or category name in ACL");
}

static bool acl_selector_refuse_syntax(struct error *error)
{
    return error_set(error, "Syntax error");
}

static void acl_selector_add_first_arg(
    struct acl_selector *selector, unsigned id, struct bytes text)
{
    char *copy = acl_selector_copy_text(text);
    for (size_t i = 0; i < selector->first_arg_count; i++) {
        const struct acl_first_arg *arg = &selector->first_args[i];
        if (arg->command == id && strcasecmp(arg->text, copy) == 0) {
            free(copy);
            return;
        }
    }
    selector->first_args = memory_resize(
        selector->first_args, (selector->first_arg_count + 1) * sizeof(*selector->first_args));
    selector->first_args[selector->first_arg_count++] = (struct acl_first_arg){ id, copy };
}

/* +command|word: allows a subcommand or, if the command has no subcommands, a first argument. */
static bool acl_selector_allow_subcommand(
    struct acl_selector *selector, struct bytes name, struct error *error)
{
    const char *bar = memrchr(name.data, '|', name.len);
    struct bytes before = { name.data, (size_t)(bar - name.data) };
    struct bytes word = acl_selector_skip(name, before.len + 1);
    const struct command_entry *entry = acl_selector_find_command(before);
    if (!entry)
        return acl_selector_refuse_unknown(error);
    if (entry->parent)
        return error_set(error, "Allowing first-arg of a subcommand is not supported");
    if (word.len == 0)
        return acl_selector_refuse_syntax(error);
    if (!entry->command->subcommands) {
        if (acl_selector_has_spaces(word))
            return acl_selector_refuse_syntax(error); /* it could not be saved in an aclfile */
        log_write(LOG_WARNING,
            "ACL rule +%.*s: allowing a command by its first argument is deprecated",
            (int)(name.len < 128 ? name.len : 128), name.data);
        acl_selector_add_first_arg(selector, entry->id, word);
        return true;
    }
    entry = acl_selector_find_command(name);
    if (!entry)
        return acl_selector_refuse_unknown(error);
    acl_selector_set_command(selector, entry->id, true);
    return true;
}

static bool acl_selector_apply_command(
    struct acl_selector *selector, struct bytes rule, struct error *error)
{
    bool allow = rule.data[0] == '+';
    struct bytes name = acl_selector_skip(rule, 1);
    if (name.len > 0 && name.data[0] == '@') {
        int category = category_find(acl_selector_skip(name, 1));
        if (category < 0)
            return acl_selector_refuse_unknown(error);
        acl_selector_set_category(selector, (unsigned)category, allow);
        return true;
    }
    if (allow && name.len > 0 && memchr(name.data, '|', name.len))
        return acl_selector_allow_subcommand(selector, name, error);
    const struct command_entry *entry = acl_selector_find_command(name);
    if (!entry)
        return acl_selector_refuse_unknown(error);
    acl_selector_set_command(selector, entry->id, allow);
    return true;
}

/* Keeps a valid rule for describing the selector. It replaces those about the same category or
 * command, and about that command's subcommands. */
static void acl_selector_note_rule(struct acl_selector *selector, struct bytes rule)
{
    struct acl_patterns *rules = &selector->rules;
    size_t kept = 0;
    for (size_t i = 0; i < rules->count; i++) {
        struct acl_pattern old = rules->items[i];
        if (old.len >= rule.len && strncasecmp(old.text + 1, rule.data + 1, rule.len - 1) == 0 &&
            (old.len == rule.len ||
                (old.text[rule.len] == '|' && !memchr(rule.data, '|', rule.len))))
            free(old.text);
        else
            rules->items[kept++] = old;
    }
    rules->count = kept;
    acl_patterns_add(rules, 0, rule);
    text_to_lower(rules->items[kept].text);
}

/* ---- Keys and channels ---- */

/* ~pattern, %R~pattern, %W~pattern, %RW~pattern */
static bool acl_selector_apply_key_pattern(
    struct acl_selector *selector, struct bytes rule, struct error *error)
{
    unsigned access = rule.data[0] == '~' ? ACL_READ | ACL_WRITE : 0;
    size_t at = 1;
    if (selector->flags & ACL_ALL_KEYS)
        return error_set(error,
            "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does "
            "not have any effect. Try 'resetkeys' to start with an empty list of patterns");
    for (bool more = rule.data[0] == '%'; more && at < rule.len; at++) {
        unsigned letter = (unsigned)toupper((unsigned char)rule.data[at]);
        unsigned kind = letter == 'R' ? ACL_READ : letter == 'W' ? ACL_WRITE : 0;
        more = rule.data[at] != '~' || access == 0;
        if (more && (kind == 0 || access & kind))
            return acl_selector_refuse_syntax(error);
        access |= kind;
    }
    struct bytes text = acl_selector_skip(rule, at);
    if (access == 0 || acl_selector_has_spaces(text))
        return acl_selector_refuse_syntax(error);
    acl_patterns_add(&selector->keys, access, text);
    return true;
}

static bool acl_selector_apply_channel_pattern(
    struct acl_selector *selector, struct bytes rule, struct error *error)
{
    struct bytes text = acl_selector_skip(rule, 1);
    if (selector->flags & ACL_ALL_CHANNELS)
        return error_set(error,
            "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and "
            "does not have any effect. Try 'resetchannels' to start with an empty list of "
            "channels");
    if (acl_selector_has_spaces(text))
        return acl_selector_refuse_syntax(error);
    acl_patterns_add(&selector->channels, 0, text);
    return true;
}

/* ---- Rules ---- */

static void acl_selector_allow_all_keys(struct acl_selector *selector)
{
    acl_patterns_clear(&selector->keys);
    selector->flags |= ACL_ALL_KEYS;
}

static void acl_selector_reset_keys(struct acl_selector *selector)
{
    acl_patterns_clear(&selector->keys);
    selector->flags &= ~(unsigned)ACL_ALL_KEYS;
}

static void acl_selector_allow_all_channels(struct acl_selector *selector)
{
    acl_patterns_clear(&selector->channels);
    selector->flags |= ACL_ALL_CHANNELS;
}

static void acl_selector_reset_channels(struct acl_selector *selector)
{
    acl_patterns_clear(&selector->channels);
    selector->flags &= ~(unsigned)ACL_ALL_CHANNELS;
}

static void acl_selector_allow_all_commands(struct acl_selector *selector)
{
    acl_selector_set_all(selector, true);
}

static void acl_selector_deny_all_commands(struct acl_selector *selector)
{
    acl_selector_set_all(selector, false);
}

static const struct {
    const char *word;
    void (*apply)(struct acl_selector *selector);
} acl_selector_words[] = {
    { "allkeys", acl_selector_allow_all_keys },
    { "~*", acl_selector_allow_all_keys },
    { "resetkeys", acl_selector_reset_keys },
    { "allchannels", acl_selector_allow_all_channels },
    { "&*", acl_selector_allow_all_channels },
    { "resetchannels", acl_selector_reset_channels },
    { "alldbs", acl_databases_allow_all },
    { "resetdbs", acl_databases_reset },
    { "allcommands", acl_selector_allow_all_commands },
    { "+@all", acl_selector_allow_all_commands },
    { "nocommands", acl_selector_deny_all_commands },
    { "-@all", acl_selector_deny_all_commands },
};

bool acl_selector_apply(struct acl_selector *selector, struct bytes rule, struct error *error)
{
    if (rule.len == 0)
        return true;
    for (size_t i = 0; i < sizeof(acl_selector_words) / sizeof(*acl_selector_words); i++) {
        if (bytes_is(rule, acl_selector_words[i].word)) {
            acl_selector_words[i].apply(selector);
            return true;
        }
    }
    if (rule.len >= 3 && bytes_is((struct bytes){ rule.data, 3 }, "db="))
        return acl_databases_set(selector, acl_selector_skip(rule, 3), error);
    switch (rule.data[0]) {
    case '+':
    case '-':
        if (!acl_selector_apply_command(selector, rule, error))
            return false;
        acl_selector_note_rule(selector, rule);
        return true;
    case '~':
    case '%':
        return acl_selector_apply_key_pattern(selector, rule, error);
    case '&':
        return acl_selector_apply_channel_pattern(selector, rule, error);
    default:
        return acl_selector_refuse_syntax(error);
    }
}
