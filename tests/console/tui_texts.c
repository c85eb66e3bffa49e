/* What the user types or pastes into the dashboard is taken as a whole, or refused with a message:
 * half a command, half a name or half a value does harm. */
#include "common/bytes.h"
#include "common/memory.h"
#include "tests/support/cluster.h"
#include "tests/support/dashboard.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <stdlib.h>
#include <string.h>

TestSuite(tui_texts, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static struct terminal *open_dashboard(const struct cluster *cluster)
{
    struct terminal *terminal =
        terminal_start(100, 24, "", "%s -p %d", console_path(), cluster_first_port(cluster));
    terminal_wait(terminal, SHOW_MS, " OK ");
    return terminal;
}

/* The letter, repeated this many times. The caller frees it. */
static char *repeat(char letter, size_t len)
{
    char *text = memory_alloc(len + 1);
    memset(text, letter, len);
    text[len] = '\0';
    return text;
}

/* The line is cut where its last word is the name of another key. */
Test(tui_texts, a_long_command_runs_as_a_whole)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "{u}");
    const char *first = scratch_printf("{u}:%s", repeat('p', 494));
    const char *line = scratch_printf("del %s {u}:1234", first);
    cr_assert_eq(strlen(line), 511);
    node_expect(node, "OK", "MSET %s 1 {u}:1 2 {u}:12 3 {u}:123 4 {u}:1234 5", first);
    struct terminal *terminal = open_dashboard(cluster);
    press(terminal, ":", ":");
    enter(terminal, line, "done");
    node_expect(node, "[(nil), 2, 3, 4, (nil)]", "MGET %s {u}:1 {u}:12 {u}:123 {u}:1234", first);
    press(terminal, "Escape :", ":");
    enter(terminal, "del \"{u}:1\\x002\"", "a command can't contain NUL bytes");
    node_expect(node, "2", "GET {u}:1");
    quit(terminal);
}

/* As with ssh to a host that lacks the locale of the terminal. */
Test(tui_texts, characters_are_typed_in_any_locale)
{
    static const char *const locales[] = { "LC_ALL=C", "LC_ALL=C.UTF-8" };
    struct node *node = node_start_owner("");
    for (int i = 0; i < 2; i++) {
        node_expect(node, "OK", "MSET {a}caf 1 {a}caf\xc3\xa9 2");
        struct terminal *terminal =
            terminal_start(100, 24, locales[i], "%s -p %d", console_path(), node_port(node));
        terminal_wait(terminal, SHOW_MS, "16384");
        press(terminal, ":", ":");
        enter(terminal, "del {a}caf\xc3\xa9", "done");
        node_expect(node, "[1, (nil)]", "MGET {a}caf {a}caf\xc3\xa9");
        terminal_end(terminal);
    }
}

/* Commands connect as the dashboard does, however its options were given and however long they
 * are. Other users see none of their words. */
Test(tui_texts, commands_have_the_options_of_the_dashboard)
{
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "ACL SETUSER ann on >word ~* +@all -command|list");
    struct terminal *terminal = terminal_start(
        100, 24, "", "%s -u redis://ann:word@127.0.0.1:%d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, ":", ":");
    enter(terminal, "--json ping", "there is no command \"--json\"");
    terminal_press(terminal, ":");
    enter(terminal, "-X ping", "there is no command \"-X\"");
    terminal_press(terminal, ":");
    enter(terminal, "acl whoami", "done");
    terminal_wait(terminal, SHOW_MS, "\"ann\"");
    press(terminal, "Escape :", ":");
    enter(terminal, "config set masterauth secret", "Change it?");
    const char *arguments;
    shell_run(SHOW_MS, &arguments,
        "f=$(grep -ls '^PPid:.%d$' /proc/[0-9]*/status); tr '\\0' ' ' <${f%%status}cmdline",
        terminal_process(terminal));
    cr_expect_str_eq(arguments, "slotctl --from-dashboard ");
    press(terminal, "Down Enter", "done");
    node_expect(node, "[masterauth, secret]", "CONFIG GET masterauth");
    press(terminal, "Escape :", ":");
    enter(terminal, "CONFG SET masterauth sesame", "exit code 1"); /* the error quotes it */
    press(terminal, "Escape 8", "Enter shows the error");
    cr_expect_not(terminal_shows(terminal, "sesame"), "%s", terminal_screen(terminal));
    cr_expect(terminal_shows(terminal, "config set masterauth *"), "%s", terminal_screen(terminal));
    terminal_end(terminal);
}

/* The slots, the weights and the search that are typed at the : prompt may be long, too. */
Test(tui_texts, a_long_list_of_slots_is_marked)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct terminal *terminal = open_dashboard(cluster);
    char slots[1000] = "mark 0";
    for (int slot = 2; slot < 400; slot += 2)
        sprintf(slots + strlen(slots), ",%d", slot);
    press(terminal, "2 :", ":");
    enter(terminal, slots, "200 slots");
    press(terminal, ":", "Tab completes");
    enter(terminal, "rebalance --weight A=0 --weight B=0", "exit code 2");
    terminal_wait(terminal, SHOW_MS, "--weight can be given only once");
    press_away(terminal, "Escape", "only once");
    quit(terminal);
}

Test(tui_texts, long_values_and_names_are_kept_whole)
{
    enum { LONG = 100000 };
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "{a}1");
    char *value = repeat('v', LONG), *name = repeat('n', LONG);
    node_expect(node, "OK", "SET {a}1 short EX 5000");
    memcpy(value, "first line\nsecond line\n", 23);
    memcpy(name, "{a}", 3);
    memcpy(value + LONG - 3, "end", 3);
    memcpy(name + LONG - 3, "end", 3);
    struct terminal *terminal = open_dashboard(cluster);
    press(terminal, "4", "1 found");
    press(terminal, "e", "new value: short");
    press_away(terminal, "C-u", "short");
    terminal_paste(terminal, value, LONG);
    terminal_wait(terminal, SHOW_MS, "vvvend");
    press(terminal, "Enter", "{a}1 will get this value");
    press(terminal, "Down Enter", "changed {a}1");
    cr_expect_str_eq(node_text(node, "GET {a}1"), value);

    press(terminal, "R", "new name: {a}1");
    terminal_press(terminal, "C-u");
    terminal_paste(terminal, name, LONG);
    terminal_wait(terminal, SHOW_MS, "nnnend");
    press(terminal, "Enter", "{a}1 will be renamed to");
    press(terminal, "Down Enter", "changed {a}1");
    node_expect(node, scratch_printf("%d", LONG), "STRLEN %s", name);
    press(terminal, "R", "nnnend");
    terminal_press(terminal, "BSpace");
    press(terminal, "Enter", " will be renamed to");
    press(terminal, "Down Enter", " changed");
    name[LONG - 1] = '\0';
    node_expect(node, scratch_printf("%d", LONG), "STRLEN %s", name);
    cr_expect_gt(node_integer(node, "TTL %s", name), 4000);
    quit(terminal);
    free(value);
    free(name);
}

/* A name that isn't text is typed in quotes. */
Test(tui_texts, names_with_bytes_that_are_no_text_change)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "{a}");
    static const char name[] = "{a}\0b\r\n\xff", other[] = "{a}\0b\r\n\xff!";
    node_expect(node, "OK", "SET %b 1", name, sizeof name - 1);
    node_expect(node, "OK", "SET {a} 2");
    struct terminal *terminal = open_dashboard(cluster);
    press(terminal, "4", "2 found");
    press(terminal, "G R", "new name: \"{a}\\x00b\\r\\n\\xff\"");
    terminal_press(terminal, "BSpace");
    enter(terminal, "!\"", "will be renamed to \"{a}\\x00b\\r\\n\\xff!\"");
    press(terminal, "Down Enter", "changed \"{a}\\x00b");
    node_expect(node, "1", "GET %b", other, sizeof other - 1);
    node_expect(node, "2", "GET {a}");
    node_expect(node, "2", "DBSIZE");
    quit(terminal);
}

/* What is too long for a line does nothing, even if Enter follows at once. Pasted text isn't taken
 * for keys. */
Test(tui_texts, a_text_that_cannot_be_taken_is_refused, VARIANT_TEST)
{
    enum { TOO_LONG = 1100000 };
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "a");
    char *text = repeat('x', TOO_LONG);
    node_expect(node, "OK", "SET a old");
    struct terminal *terminal = open_dashboard(cluster);
    press(terminal, "4", "1 found");
    terminal_paste(terminal, "d\n\033[B\nq", 7);
    terminal_wait(terminal, SHOW_MS, "text can be pasted only at a prompt");
    press(terminal, ":", ":");
    terminal_type(terminal, "del a ");
    terminal_paste(terminal, text, TOO_LONG);
    press(terminal, "Enter", "the input is too long");
    press_away(terminal, "C-u", "the input is too long");
    terminal_type(terminal, "del a");
    terminal_paste(terminal, "\ndel b", 6);
    press(terminal, "Enter", "several lines can't be pasted here");
    press_away(terminal, "Escape", "several lines");
    press(terminal, ": d e l Space C-@ a Enter", "a NUL byte can't be pasted");
    press_away(terminal, "Escape", "a NUL byte");
    press(terminal, ":", ":");
    terminal_type(terminal, "set a ");
    node_expect(node, "old", "GET a");
    terminal_paste(terminal, text, 200000); /* more than an argument of a process can have */
    press(terminal, "Enter", "done");
    press_away(terminal, "Escape", "done");
    node_expect(node, "200000", "STRLEN a");
    node_expect(node, "OK", "SET a old");
    press(terminal, "e", "new value: old");
    press_away(terminal, "C-u", "new value: old");
    text[1 << 20] = '\n'; /* the first byte too many, which looks like the end of the text */
    terminal_paste(terminal, text, TOO_LONG);
    press(terminal, "Enter", "the input is too long");
    press_away(terminal, "Escape", "the input is too long");
    press(terminal, "/", "shows only rows that contain this");
    terminal_paste(terminal, text, 1000);
    press(terminal, "Enter", "the input is too long");
    press(terminal, "Escape", " a ");
    quit(terminal);
    free(text);
}

Test(tui_texts, a_long_directive_is_set_whole)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct terminal *terminal = open_dashboard(cluster);
    char value[2000] = "1 1";
    for (int i = 2; i < 100; i++)
        sprintf(value + strlen(value), " %d %d", 10000 + i, i);
    press(terminal, "7 /", "shows only rows that contain this");
    enter(terminal, "save", "stop-writes-on-bgsave-error"); /* the last row, right after save */
    press(terminal, "G Up e", "new value:");
    enter(terminal, value, "Change a directive");
    press(terminal, "Down Enter", "changed; u undoes it");
    node_expect(cluster->nodes[1], scratch_printf("[save, %s]", value), "CONFIG GET save");
    terminal_wait(terminal, SHOW_MS, "1 1 10002 2"); /* the row has been read again */
    press(terminal, "e", "10099 99");
    terminal_press(terminal, "BSpace");
    press(terminal, "Enter", "Change a directive");
    press(terminal, "Down Enter", "changed; u undoes it");
    value[strlen(value) - 1] = '\0';
    node_expect(cluster->nodes[1], scratch_printf("[save, %s]", value), "CONFIG GET save");
    quit(terminal);
}

/* Also of texts that are too long for the list. */
Test(tui_texts, y_copies_the_whole_row)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "a");
    char *text = repeat('x', 1000);
    node_expect(node, "1", "HSET a field %s", text);
    struct terminal *terminal = open_dashboard(cluster);
    press(terminal, "4", "1 found");
    press(terminal, "Enter", "hash of 1 field");
    press(terminal, "y", "sent to the terminal");
    cr_expect_str_eq(terminal_clipboard(terminal), scratch_printf("field\t%s", text));
    press_away(terminal, "Escape", "hash of 1 field");
    press(terminal, ":", "Tab completes");
    enter(terminal, "hget a field", "done");
    terminal_press(terminal, "y");
    wait_until(SHOW_MS, terminal_clipboard(terminal)[0] == '"');
    cr_expect_str_eq(terminal_clipboard(terminal), scratch_printf("\"%s\"", text));
    terminal_end(terminal);
    free(text);
}

Test(tui_texts, output_that_is_cut_says_so, LONG_TEST)
{
    struct node *node = node_start_owner("");
    node_expect(node, "600001", "SETRANGE a 600000 x"); /* a NUL is printed as 4 bytes */
    struct terminal *terminal =
        terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, ":", "Tab completes");
    enter(terminal, "get a", "The beginning was dropped: the output exceeds 2 MB.");
    terminal_end(terminal);
}

Test(tui_texts, a_value_is_shown_as_text_or_in_quotes)
{
    const struct {
        struct bytes value;
        const char *shown;
    } rows[] = { { BYTES("a\0b"), "\n\n \"a\\x00b\"\n" }, { BYTES("a\n\nb"), "\n\n a\n\n b\n" },
        { BYTES("line\nab\xff"), "\n\n \"line\\nab\\xff\"\n" },
        /* The first 8,192 bytes end within a character. */
        { bytes_of(scratch_printf("one\ntwo\n%08183d\xc3\xa9", 0)), "\n\n one\n two\n 000" } };
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "SET key 1");
    struct terminal *terminal =
        terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, "4", "1 found");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        node_expect(node, "OK", "SET key %b", rows[i].value.data, rows[i].value.len);
        press(terminal, "Enter", rows[i].shown);
        press_away(terminal, "Escape", "string, encoding");
    }
    terminal_end(terminal);
}

/* Such a group was taken for a key, and what was done to it was done to a key of that name. */
Test(tui_texts, groups_with_long_names_open)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "{a}");
    char *group = repeat('g', 1000);
    node_expect(node, "OK", "MSET {a}%s:first 1 {a}%s:second 2", group, group);
    struct terminal *terminal = open_dashboard(cluster);
    press(terminal, "4", "2 found");
    press(terminal, "Enter", " second ");
    press(terminal, "Escape", "ggg");
    press(terminal, "m", "key pattern:");
    enter(terminal, scratch_printf("%s:f", group), "1 found");
    quit(terminal);
    free(group);
}

Test(tui_texts, passwords_are_in_no_list_and_no_question)
{
    static const char *const lines[] = { "CONFIG GET masterauth", "call config get masterau*" };
    struct node *node = node_start_owner("masterauth sesame\n");
    struct terminal *terminal =
        terminal_start(160, 24, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    for (int i = 0; i < 2; i++) {
        press(terminal, ":", ":");
        enter(terminal, lines[i], "sesame");
        press_away(terminal, "Escape", "sesame");
    }
    press(terminal, "8", "Enter shows the output");
    cr_expect_not(terminal_shows(terminal, "sesame"), "%s", terminal_screen(terminal));
    press(terminal, ":", "Tab completes");
    enter(terminal, "AUTH ann \"sesame", "unbalanced quotes");
    press(terminal, ":", "Tab completes");
    enter(terminal, "AUTH ann sesame", "exit code 1");
    press_away(terminal, "Escape", "exit code 1");
    press(terminal, ": Up Z", "call config get masterau*Z");
    press_away(terminal, "Escape", "masterau*Z");
    press(terminal, "7", "acl-pubsub-default");
    press(terminal, "/", "shows only rows that contain this");
    enter(terminal, "masterauth", "(not shown)");
    press(terminal, "e", "new value:");
    enter(terminal, "simsim", "Change a directive");
    cr_expect_not(terminal_shows(terminal, "simsim"), "%s", terminal_screen(terminal));
    press_away(terminal, "Enter", "Change a directive");
    press(terminal, "e Up x", "new value: x");
    terminal_press(terminal, "C-u");
    enter(terminal, "\"\"", "This can't be undone"); /* as an empty value is shown */
    press(terminal, "Down Enter", "changed; this can't be undone");
    redisReply *reply = client_command(node_client(node), "CONFIG GET masterauth");
    cr_expect_str_eq(reply->element[1]->str, "");
    freeReplyObject(reply);
    terminal_end(terminal);
}

/* What is typed between these marks arrives as it is, whereas terminal_paste turns LF into CR. */
static void paste_exactly(struct terminal *terminal, const char *text)
{
    terminal_type(terminal, scratch_printf("\033[200~%s\033[201~", text));
}

Test(tui_texts, pasted_bytes_are_kept_or_the_prompt_says_so)
{
    static const struct {
        const char *sent, *shown, *value;
    } rows[] = { { "a\023\021\003\032\034b-end", "-end", "a\023\021\003\032\034b-end" },
        { "a\r\nb\rc-end", "-end", "a\r\nb\rc-end" },
        { "a\rb", "line endings pasted as LF", "a\nb" },
        { "a\r\n", "trailing newline dropped", "a" } };
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "SET text 1");
    struct terminal *terminal =
        terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, "4", "1 found");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        node_expect(node, "OK", "SET text 1");
        press(terminal, "e", "new value: 1");
        press_away(terminal, "C-u", "new value: 1");
        paste_exactly(terminal, rows[i].sent);
        terminal_wait(terminal, SHOW_MS, rows[i].shown);
        press(terminal, "Enter", "Leave it as it is");
        press(terminal, "Down Enter", "changed text");
        node_expect(node, rows[i].value, "GET text");
    }
    pid_t pid = terminal_process(terminal);
    terminal_press(terminal, "C-c");
    wait_until(SHOW_MS, terminal_process(terminal) != pid);
    terminal_end(terminal);
}
