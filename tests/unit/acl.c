/* ACL rules: how they are read and described, and which requests they allow. */
#include "server/acl/acl_check.h"
#include "server/acl/acl_file.h"
#include "server/acl/acl_users.h"
#include "server/command/command_list.h"
#include "server/config/config.h"
#include <criterion/criterion.h>

static void begin(void)
{
    struct error error;
    cr_assert(config_load(NULL, 0, NULL, &error), "%s", error.text);
    command_table_init(command_families);
}

TestSuite(acl, .init = begin, .timeout = 10);

enum { WORDS_MAX = 500 };

/* Splits at single spaces, and returns the number of words, which point into the text. */
static size_t split(const char *text, struct bytes words[WORDS_MAX])
{
    size_t count = 0;
    for (const char *at = text; *at;) {
        size_t len = strcspn(at, " ");
        cr_assert_lt(count, WORDS_MAX);
        words[count++] = (struct bytes){ at, len };
        at += len + (at[len] == ' ');
    }
    return count;
}

/* Applies all rules of the text. Returns false with the error of the first one that is refused. */
static bool apply(struct acl_user *user, const char *text, struct error *error)
{
    struct bytes words[WORDS_MAX];
    size_t count = split(text, words);
    struct buffer culprit;
    bool unmatched;
    bool done = acl_user_apply_all(user, words, count, &culprit, &unmatched, error);
    buffer_free(&culprit);
    return done;
}

static const char *describe(const struct acl_user *user)
{
    static struct buffer text;
    text.len = 0;
    acl_user_describe(user, &text);
    buffer_terminate(&text);
    return text.data;
}

static void expect_description(const char *rules, const char *expected)
{
    struct error error = { "" };
    struct acl_user *user = acl_user_create();
    cr_expect(apply(user, rules, &error), "%s: %s", rules, error.text);
    cr_expect_str_eq(describe(user), expected, "%s: got %s", rules, describe(user));
    acl_user_free(user);
}

Test(acl, descriptions_leave_out_rules_without_effect)
{
    expect_description("", "off resetchannels -@all");
    expect_description("on nopass ~* &* +@all", "on nopass ~* &* +@all");
    expect_description("~a %R~b %W~c %RW~d %W~b", "off ~a ~b %W~c ~d resetchannels -@all");
    expect_description("+@all -@all +get", "off resetchannels -@all +get");
    expect_description("+@all -get", "off resetchannels +@all -get");
    expect_description("+config -config|set", "off resetchannels -@all +config -config|set");
    expect_description("+@all -select +select|0", "off resetchannels +@all -select +select|0");
    expect_description("( +get ~k ) ()", "off resetchannels -@all (~k resetchannels -@all +get) "
                                         "(resetchannels -@all)");
    expect_description("+@hyperloglog", "off resetchannels -@all +@hyperloglog");
    expect_description("on >x ~a &b +get reset", "off resetchannels -@all");
}

static void expect_refused(const char *rules, const char *why)
{
    struct error error = { "" };
    struct acl_user *user = acl_user_create();
    cr_expect_not(apply(user, rules, &error), "%s", rules);
    cr_expect_not_null(strstr(error.text, why), "%s: %s", rules, error.text);
    acl_user_free(user);
}

Test(acl, wrong_rules_are_refused)
{
    static const char *const unknown[] = { "+", "-", "+nosuch", "+@", "+@nosuch", "-get|x", "+|",
        "+select|0|1", "+config|nosuch", "(+nosuch)" };
    static const char *const syntax[] = { "x", "%", "%~a", "%X~a", "%RR~a", "+get|", "(on)", ")" };
    for (size_t i = 0; i < sizeof(unknown) / sizeof(*unknown); i++)
        expect_refused(unknown[i], "Unknown command or category name in ACL");
    for (size_t i = 0; i < sizeof(syntax) / sizeof(*syntax); i++)
        expect_refused(syntax[i], "Syntax error");
    expect_refused("+config|get|x", "first-arg of a subcommand");
    expect_refused("~* ~a", "allkeys");
    expect_refused("&* &a", "allchannels");
    expect_refused("<x", "does not exist");
    expect_refused("#12", "exactly 64 characters");
    expect_refused("(+get ~k", "Unmatched parenthesis");
    expect_refused("on (", "Unmatched parenthesis");
    expect_refused("(+get ~k))", "can't end with ')'");
}

/* Each command is allowed in one description and forbidden in another. */
Test(acl, a_description_makes_an_equal_user)
{
    for (unsigned id = 0; id < command_count(); id++) {
        struct error error;
        struct acl_user *user = acl_user_create(), *again = acl_user_create();
        struct buffer rules = {};
        buffer_printf(&rules, "%s%s -%s +%s", id % 2 ? "+@all " : "",
            id % 3 ? "+@fast -@dangerous" : "-@write", command_by_id(id)->name,
            command_by_id((id * 7 + 1) % command_count())->name);
        buffer_terminate(&rules);
        cr_assert(apply(user, rules.data, &error), "%s: %s", rules.data, error.text);
        cr_assert(apply(again, describe(user), &error), "%s: %s", describe(user), error.text);
        for (unsigned i = 0; i < command_count(); i++)
            cr_assert_eq(acl_selector_allows(user->selectors, i),
                acl_selector_allows(again->selectors, i), "%s: %s", rules.data,
                command_by_id(i)->name);
        buffer_free(&rules);
        acl_user_free(user);
        acl_user_free(again);
    }
}

static bool has_password(const struct acl_user *user, struct bytes password)
{
    unsigned char hash[ACL_HASH_SIZE];
    acl_hash_password(password, hash);
    return acl_user_has_hash(user, hash);
}

Test(acl, passwords_are_added_removed_and_compared)
{
    struct error error;
    struct acl_user *user = acl_user_create();
    cr_expect_not(has_password(user, BYTES("")));
    cr_assert(apply(user, ">one >two", &error));
    cr_expect(has_password(user, BYTES("one")));
    cr_expect(has_password(user, BYTES("two")));
    cr_expect_not(has_password(user, BYTES("on")));
    cr_expect_not(has_password(user, BYTES("one\0")));
    cr_assert(apply(user, "<one", &error));
    cr_expect_not(has_password(user, BYTES("one")));
    cr_assert(apply(user, "nopass", &error));
    cr_expect(has_password(user, BYTES("anything")));
    acl_user_free(user);
}

static enum acl_verdict check_request(const struct acl_user *user, const char *request)
{
    struct bytes argv[WORDS_MAX];
    int argc = (int)split(request, argv), position;
    const struct command_entry *container, *entry = command_lookup(argv, argc, &container);
    cr_assert_not_null(entry, "%s", request);
    return acl_check(user, &(struct acl_request){ entry, argv, argc, 0, 16 }, &position);
}

Test(acl, requests_are_allowed_or_denied)
{
    static const struct {
        const char *request;
        enum acl_verdict verdict;
    } requests[] = {
        { "get k1", ACL_ALLOWED },
        { "get r1", ACL_ALLOWED },
        { "get w1", ACL_DENIED_KEY },
        { "get x", ACL_DENIED_KEY },
        { "set w1 x", ACL_ALLOWED },
        { "set w1 x get", ACL_DENIED_KEY },
        { "set r1 x", ACL_DENIED_KEY },
        { "copy r1 w1", ACL_ALLOWED },
        { "copy w1 r1", ACL_DENIED_KEY },
        { "mget k1 r1 w1", ACL_DENIED_KEY },
        { "select 0", ACL_ALLOWED },
        { "select 1", ACL_DENIED_COMMAND },
        { "config get x", ACL_DENIED_COMMAND },
        { "auth x", ACL_ALLOWED },
        { "incr s1", ACL_ALLOWED },
        { "incr k1", ACL_DENIED_KEY },
        { "publish news x", ACL_ALLOWED },
        { "publish x news", ACL_DENIED_CHANNEL },
        { "subscribe news n", ACL_DENIED_CHANNEL },
        { "psubscribe n*", ACL_DENIED_CHANNEL },
        { "psubscribe ne*", ACL_ALLOWED },
        { "unsubscribe x", ACL_ALLOWED },
    };
    struct error error;
    struct acl_user *user = acl_user_create();
    cr_assert(apply(user,
                  "+get +set +copy +mget +select|0 ~k* %R~r* %W~w* (+incr ~s*) &ne* "
                  "+publish +subscribe +psubscribe +unsubscribe",
                  &error),
        "%s", error.text);
    for (size_t i = 0; i < sizeof(requests) / sizeof(*requests); i++)
        cr_expect_eq(check_request(user, requests[i].request), requests[i].verdict, "%s",
            requests[i].request);
    cr_expect_not(acl_user_is_unrestricted(user));
    cr_assert(apply(user, "(+@all ~* &*)", &error));
    cr_expect(acl_user_is_unrestricted(user));
    acl_user_free(user);
}

Test(acl, all_errors_of_a_file_are_reported_with_their_lines)
{
    struct acl_loaded loaded = {};
    struct buffer errors = {};
    cr_expect(acl_file_parse(
        BYTES("user a on\r\n\n \t user b (+get ~x)\nuser c"), "f", &loaded, &errors));
    cr_expect_eq(loaded.count, 3);
    acl_loaded_free(&loaded);
    cr_expect_not(acl_file_parse(BYTES("user a on\nuser\nuser a\nx\n"), "f", &loaded, &errors));
    buffer_terminate(&errors);
    cr_expect_not_null(strstr(errors.data, "f:2 should start"), "%s", errors.data);
    cr_expect_not_null(strstr(errors.data, "Duplicate user 'a' found on line 3"));
    cr_expect_not_null(strstr(errors.data, "f:4 should start"));
    acl_loaded_free(&loaded);
    buffer_free(&errors);
}
