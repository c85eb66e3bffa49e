/* Writes a user as ACL rules. Those about commands are written in the order in which they were
 * given, as in Redis 7.2 and Valkey. So "+@read" stays what it is when a later version has more
 * commands in that category. */
#include "server/acl/acl_user.h"

void acl_describe_commands(const struct acl_selector *selector, struct buffer *out)
{
    buffer_append_text(out, selector->flags & ACL_FUTURE_COMMANDS ? "+@all" : "-@all");
    for (size_t i = 0; i < selector->rules.count; i++)
        buffer_printf(out, " %s", selector->rules.items[i].text);
}

/* ---- Keys, channels and databases ---- */

static void acl_describe_append_space(struct buffer *out, size_t begin)
{
    if (out->len > begin)
        buffer_append_char(out, ' ');
}

void acl_describe_keys(const struct acl_selector *selector, struct buffer *out)
{
    static const char *const marks[] = { "~", "%R~", "%W~", "~" }; /* by enum acl_access */
    size_t begin = out->len;
    if (selector->flags & ACL_ALL_KEYS)
        buffer_append_text(out, "~*");
    for (size_t i = 0; i < selector->keys.count; i++) {
        const struct acl_pattern *pattern = &selector->keys.items[i];
        acl_describe_append_space(out, begin);
        buffer_append_text(out, marks[pattern->access]);
        buffer_append(out, pattern->text, pattern->len);
    }
}

void acl_describe_channels(const struct acl_selector *selector, struct buffer *out)
{
    size_t begin = out->len;
    if (selector->flags & ACL_ALL_CHANNELS)
        buffer_append_text(out, "&*");
    for (size_t i = 0; i < selector->channels.count; i++) {
        acl_describe_append_space(out, begin);
        buffer_append_char(out, '&');
        buffer_append(out, selector->channels.items[i].text, selector->channels.items[i].len);
    }
}

void acl_describe_databases(const struct acl_selector *selector, struct buffer *out)
{
    if (selector->flags & ACL_ALL_DATABASES)
        buffer_append_text(out, "alldbs");
    for (size_t i = 0; i < selector->database_count; i++)
        buffer_printf(out, "%s%u", i == 0 ? "db=" : ",", selector->databases[i]);
}

/* ---- Users ---- */

static void acl_describe_selector(const struct acl_selector *selector, struct buffer *out)
{
    size_t begin = out->len;
    acl_describe_keys(selector, out);
    acl_describe_append_space(out, begin);
    if (!(selector->flags & ACL_ALL_CHANNELS))
        buffer_append_text(out, selector->channels.count ? "resetchannels " : "resetchannels");
    acl_describe_channels(selector, out);
    if (!(selector->flags & ACL_ALL_DATABASES)) { /* omitted so that Redis can read the rules */
        buffer_append_text(out, selector->database_count > 0 ? " " : " resetdbs");
        acl_describe_databases(selector, out);
    }
    buffer_append_char(out, ' ');
    acl_describe_commands(selector, out);
}

const char *acl_user_flag_name(const struct acl_user *user, unsigned index)
{
    const char *const names[] = { user->flags & ACL_ON ? "on" : "off",
        user->flags & ACL_NOPASS ? "nopass" : NULL,
        user->flags & ACL_SKIP_SANITIZE ? "skip-sanitize-payload" : NULL,
        user->flags & ACL_SANITIZE ? "sanitize-payload" : NULL };
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        if (names[i] && index-- == 0)
            return names[i];
    return NULL;
}

void acl_describe_password(const unsigned char *hash, struct buffer *out)
{
    for (size_t i = 0; i < ACL_HASH_SIZE; i++)
        buffer_printf(out, "%02x", hash[i]);
}

void acl_user_describe(const struct acl_user *user, struct buffer *out)
{
    const char *flag;
    for (unsigned i = 0; (flag = acl_user_flag_name(user, i)) != NULL; i++)
        buffer_printf(out, "%s ", flag);
    for (size_t i = 0; i < user->password_count; i++) {
        buffer_append_char(out, '#');
        acl_describe_password(user->passwords[i], out);
        buffer_append_char(out, ' ');
    }
    acl_describe_selector(&user->selectors[0], out);
    for (size_t i = 1; i < user->selector_count; i++) {
        buffer_append_text(out, " (");
        acl_describe_selector(&user->selectors[i], out);
        buffer_append_char(out, ')');
    }
}
