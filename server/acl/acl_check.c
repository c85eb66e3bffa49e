#include "server/acl/acl_check.h"

#include "common/glob.h"
#include "server/acl/acl_databases.h"
#include "server/request/command_keys.h"
#include <stdlib.h>

/* ---- Commands ---- */

static bool acl_check_command(const struct acl_selector *selector,
    const struct command_entry *entry, const struct bytes *argv, int argc)
{
    if (selector->flags & ACL_ALL_COMMANDS || entry->command->flags & CMD_NO_AUTH ||
        acl_selector_allows(selector, entry->id))
        return true;
    for (size_t i = 0; argc > 1 && i < selector->first_arg_count; i++) {
        const struct acl_first_arg *arg = &selector->first_args[i];
        if (arg->command == entry->id && bytes_is(argv[1], arg->text))
            return true;
    }
    return false;
}

/* ---- Keys ---- */

static unsigned acl_check_access(unsigned flags)
{
    unsigned access = flags & KEY_ACCESS ? ACL_READ : 0;
    return access | (flags & (KEY_INSERT | KEY_DELETE | KEY_UPDATE) ? ACL_WRITE : 0);
}

static bool acl_check_key(const struct acl_selector *selector, struct bytes key, unsigned access)
{
    for (size_t i = 0; i < selector->keys.count; i++) {
        const struct acl_pattern *pattern = &selector->keys.items[i];
        if ((pattern->access & access) == access &&
            glob_matches((struct bytes){ pattern->text, pattern->len }, key, false))
            return true;
    }
    return false;
}

/* Returns the index of the first key argument that the selector denies, or 0. */
static int acl_check_find_denied_key(const struct acl_selector *selector,
    const struct command_entry *entry, const struct bytes *argv, int argc)
{
    const struct key_spec *spec = entry->command->keys;
    int denied = 0;
    if (selector->flags & ACL_ALL_KEYS || !spec)
        return 0;
    struct command_keys keys;
    command_keys_find(&keys, entry->command, argv, argc);
    if (keys.count <= 0) { /* no keys, or wrong arguments: the command reports the error */
        command_keys_free(&keys);
        return 0;
    }
    unsigned *flags = spec[1].begin ? command_keys_access(entry, argv, argc) : NULL;
    unsigned alone = flags ? 0 : command_keys_spec_access(spec, entry, argv, argc);
    for (int i = 0; i < keys.count && !denied; i++) {
        int at = keys.positions[i];
        if (!acl_check_key(selector, argv[at], acl_check_access(flags ? flags[at] : alone)))
            denied = at;
    }
    free(flags);
    command_keys_free(&keys);
    return denied;
}

/* ---- Channels ---- */

/* A subscription to a pattern is allowed only if the selector has exactly that pattern. */
static bool acl_check_selector_channel(
    const struct acl_selector *selector, struct bytes channel, bool is_pattern)
{
    if (selector->flags & ACL_ALL_CHANNELS)
        return true;
    for (size_t i = 0; i < selector->channels.count; i++) {
        const struct acl_pattern *pattern = &selector->channels.items[i];
        struct bytes text = { pattern->text, pattern->len };
        if (is_pattern ? bytes_equal(text, channel) : glob_matches(text, channel, false))
            return true;
    }
    return false;
}

/* Returns the index of the first channel argument that the selector denies, or 0. */
static int acl_check_find_denied_channel(const struct acl_selector *selector,
    const struct command_entry *entry, const struct bytes *argv, int argc)
{
    enum channel_args channels = entry->command->channels;
    if (channels == CHANNELS_NONE || selector->flags & ACL_ALL_CHANNELS)
        return 0;
    for (int i = 1; i < argc && (i == 1 || channels != CHANNELS_FIRST); i++)
        if (!acl_check_selector_channel(selector, argv[i], channels == CHANNELS_PATTERNS))
            return i;
    return 0;
}

bool acl_check_channel(const struct acl_user *user, struct bytes channel, bool is_pattern)
{
    for (size_t i = 0; i < user->selector_count; i++)
        if (acl_check_selector_channel(&user->selectors[i], channel, is_pattern))
            return true;
    return false;
}

/* ---- Requests ---- */

static enum acl_verdict acl_check_selector(
    const struct acl_selector *selector, const struct acl_request *request, int *position)
{
    const struct command_entry *entry = request->entry;
    const struct bytes *argv = request->argv;
    int argc = request->argc;
    if (!acl_databases_allow(selector, request, position))
        return ACL_DENIED_DATABASE;
    if (!acl_check_command(selector, entry, argv, argc))
        return ACL_DENIED_COMMAND;
    if ((*position = acl_check_find_denied_key(selector, entry, argv, argc)) > 0)
        return ACL_DENIED_KEY;
    if ((*position = acl_check_find_denied_channel(selector, entry, argv, argc)) > 0)
        return ACL_DENIED_CHANNEL;
    return ACL_ALLOWED;
}

enum acl_verdict acl_check(
    const struct acl_user *user, const struct acl_request *request, int *position)
{
    enum acl_verdict worst = ACL_DENIED_DATABASE;
    *position = 0;
    for (size_t i = 0; i < user->selector_count; i++) {
        int at;
        enum acl_verdict verdict = acl_check_selector(&user->selectors[i], request, &at);
        if (verdict == ACL_ALLOWED)
            return ACL_ALLOWED;
        if (verdict > worst || (verdict == worst && at > *position)) {
            worst = verdict;
            *position = at;
        }
    }
    return worst;
}

static bool acl_check_selector_reads_all(const struct acl_selector *selector)
{
    bool found = selector->flags & ACL_ALL_KEYS;
    for (size_t i = 0; i < selector->keys.count && !found; i++) {
        const struct acl_pattern *pattern = &selector->keys.items[i];
        found = pattern->access & ACL_READ && strcmp(pattern->text, "*") == 0;
    }
    return found;
}

bool acl_check_reads_all(const struct acl_user *user, const struct acl_request *request)
{
    for (size_t i = 0; i < user->selector_count; i++) {
        int at;
        const struct acl_selector *selector = &user->selectors[i];
        if (acl_check_selector_reads_all(selector) &&
            acl_check_selector(selector, request, &at) == ACL_ALLOWED)
            return true;
    }
    return false;
}
