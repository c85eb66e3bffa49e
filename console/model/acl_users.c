/* Every word of a line is followed by a space, so " WORD " finds a rule. Neither names nor rules
 * can contain spaces; a selector in parentheses counts as several words. */
#include "console/model/acl_users.h"

#include "common/text.h"
#include "common/words.h"
#include "console/client/reply.h"
#include "console/model/permission.h"
#include <string.h>

enum { USERS_BYTES_MAX = 64 * 1024, HASH_DIGITS = 2, DETAILS_MAX = 300, NAMES_MAX = 100 };

static void acl_users_write_line(struct bytes line, struct buffer *out)
{
    bytes_cut(&line, ' '); /* "user" */
    for (bool is_name = true; line.len > 0; is_name = false) {
        struct bytes word = bytes_cut(&line, ' ');
        if (!is_name && bytes_start_with(word, BYTES("#")) && word.len > 1 + HASH_DIGITS)
            word.len = 1 + HASH_DIGITS;
        for (size_t i = 0; i < word.len; i++)
            buffer_append_char(out, (unsigned char)word.data[i] < ' ' ? '?' : word.data[i]);
        buffer_append_char(out, ' ');
    }
    buffer_append_char(out, '\n');
}

void acl_users_write(const struct redisReply *reply, struct buffer *out)
{
    struct bytes line;
    if (permission_is_denial(reply))
        buffer_append_text(out, " this user may not run ACL LIST");
    for (size_t i = 0; reply != NULL && i < reply->elements; i++) {
        if (!reply_text(reply->element[i], &line))
            continue;
        if (out->len + line.len > USERS_BYTES_MAX) {
            out->len = 0;
            buffer_append_text(out, " their rules are longer than 64 KB");
            return;
        }
        acl_users_write_line(line, out);
    }
}

/* Takes the next line off `lines`. The rules begin and end with a space. */
static bool acl_users_next_user(struct bytes *lines, struct bytes *name, struct bytes *rules)
{
    if (lines->len == 0)
        return false;
    struct bytes line = bytes_cut(lines, '\n');
    const char *space = memchr(line.data, ' ', line.len);
    *name = (struct bytes){ line.data, space != NULL ? (size_t)(space - line.data) : line.len };
    *rules = (struct bytes){ line.data + name->len, line.len - name->len };
    return true;
}

static bool acl_users_find(struct bytes lines, struct bytes name, struct bytes *rules)
{
    struct bytes other;
    while (acl_users_next_user(&lines, &other, rules))
        if (bytes_equal(other, name))
            return true;
    return false;
}

/* Appends the title and the rules that `others` lacks, if there are any. */
static void acl_users_list_missing(
    struct bytes rules, struct bytes others, const char *title, struct buffer *out)
{
    struct buffer spaced = {};
    size_t start = out->len;
    while (rules.len > 0 && out->len <= DETAILS_MAX) {
        struct bytes rule = bytes_cut(&rules, ' ');
        spaced.len = 0;
        buffer_printf(&spaced, " %.*s ", (int)rule.len, rule.data);
        if (rule.len == 0 || memmem(others.data, others.len, spaced.data, spaced.len) != NULL)
            continue;
        if (out->len == start)
            buffer_printf(out, "%s%s", start > 0 ? "; " : "", title);
        if (rule.data[0] == '#')
            buffer_append_text(out, " (a password)");
        else
            buffer_append(out, spaced.data, spaced.len - 1);
    }
    buffer_free(&spaced);
}

static void acl_users_report(struct bytes name, const char *verb, struct bytes before,
    struct bytes after, acl_users_take *take, void *context)
{
    struct buffer rules = {};
    char what[130], details[DETAILS_MAX + 4];
    acl_users_list_missing(after, before, before.len > 0 ? "added" : "with", &rules);
    if (after.len > 0)
        acl_users_list_missing(before, after, "removed", &rules);
    if (after.len > 0 && rules.len == 0)
        buffer_append_text(&rules, "its rules were rearranged");
    buffer_terminate(&rules);
    text_print(
        what, sizeof what, "%.*s%s %s", BYTES_SHOWN(name, 100), name.len > 100 ? "..." : "", verb);
    text_print(details, sizeof details, "%.*s%s", DETAILS_MAX, rules.data,
        strlen(rules.data) > DETAILS_MAX ? "..." : "");
    take(context, what, details);
    buffer_free(&rules);
}

void acl_users_compare(struct bytes before, struct bytes after, acl_users_take *take, void *context)
{
    struct bytes name, rules, old;
    if (before.len == 0 || after.len == 0)
        return;
    if (before.data[0] == ' ' || after.data[0] == ' ') {
        struct bytes why = after.data[0] == ' ' ? after : before;
        char reason[100];
        text_print(reason, sizeof reason, "%.*s", BYTES_SHOWN(why, sizeof reason - 1));
        take(context, "not compared", reason + 1);
        return;
    }
    if (bytes_equal(before, after))
        return;
    for (struct bytes rest = after; acl_users_next_user(&rest, &name, &rules);)
        if (!acl_users_find(before, name, &old))
            acl_users_report(name, "is new", BYTES(""), rules, take, context);
        else if (!bytes_equal(old, rules))
            acl_users_report(name, "has changed", old, rules, take, context);
    for (struct bytes rest = before; acl_users_next_user(&rest, &name, &old);)
        if (!acl_users_find(after, name, &rules))
            acl_users_report(name, "was deleted", old, BYTES(""), take, context);
}

void acl_users_write_missing(struct bytes users, struct bytes others, struct buffer *out)
{
    struct bytes name, rules;
    size_t start = out->len;
    if (users.len == 0 || others.len == 0 || users.data[0] == ' ' || others.data[0] == ' ')
        return;
    while (acl_users_next_user(&users, &name, &rules)) {
        if (acl_users_find(others, name, &rules))
            continue;
        buffer_append_text(out, out->len > start ? ", " : "");
        if (out->len - start > NAMES_MAX) {
            buffer_append_text(out, "...");
            return;
        }
        words_quote(out, (struct bytes){ name.data, name.len < NAMES_MAX ? name.len : NAMES_MAX });
    }
}

/* Whether the rule allows or denies the command, which is in the categories of PSYNC. */
static bool acl_users_rule_covers(struct bytes rule, const char *command)
{
    static const char *const categories[] = { "@all", "@admin", "@dangerous", "@slow" };
    if (!bytes_start_with(rule, BYTES("+")) && !bytes_start_with(rule, BYTES("-")))
        return false;
    struct bytes name = { rule.data + 1, rule.len - 1 };
    for (size_t i = 0; i < sizeof categories / sizeof *categories; i++)
        if (bytes_is(name, categories[i]))
            return true;
    return bytes_is(name, command);
}

bool acl_users_deny_replication(struct bytes users, const char *name)
{
    struct bytes rules;
    bool psync = false, sync = false;
    if (users.len == 0 || users.data[0] == ' ')
        return false;
    if (!acl_users_find(users, bytes_of(name), &rules))
        return true;
    while (rules.len > 0) {
        struct bytes rule = bytes_cut(&rules, ' ');
        if (bytes_is(rule, "off"))
            return true;
        if (bytes_start_with(rule, BYTES("("))) /* a selector may allow it */
            return false;
        psync = acl_users_rule_covers(rule, "psync") ? rule.data[0] == '+' : psync;
        sync = acl_users_rule_covers(rule, "sync") ? rule.data[0] == '+' : sync;
    }
    return !psync && !sync;
}
