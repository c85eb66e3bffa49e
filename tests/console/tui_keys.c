/* Keys that are changed in the dashboard: in an editor, their expiry and their name; and that
 * nothing changes with --read-only. */
#include "tests/support/cluster.h"
#include "tests/support/dashboard.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <stdlib.h>

TestSuite(tui_keys, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static struct terminal *open_keys(
    struct cluster *cluster, const char *environment, const char *options, const char *found)
{
    struct terminal *terminal = terminal_start(
        100, 24, environment, "%s -p %d%s", console_path(), node_port(cluster->nodes[0]), options);
    terminal_wait(terminal, SHOW_MS, " OK ");
    press(terminal, "4", found);
    return terminal;
}

/* An editor that says how much text it received, and appends a line from its terminal. Other files
 * beside the text must go, too. */
static const char *make_editor(void)
{
    const char *editor = scratch_path("editor");
    file_write_text(editor, "#!/bin/sh\n"
                            "echo \"the editor has $(wc -c <\"$2\") bytes\"\n"
                            "read -r line\n"
                            "printf '\\033[H\\033[2J'\n" /* or the next wait sees this prompt */
                            "touch \"$2~\"\n"
                            "[ \"$line\" != fail ] && echo \"$line\" >>\"$2\"\n");
    cr_assert_eq(shell_run(SHOW_MS, NULL, "chmod +x %s && mkdir tmp", editor), 0);
    return scratch_printf(
        "VISUAL= EDITOR='%s -x' XDG_RUNTIME_DIR= TMPDIR=%s/tmp", editor, scratch_folder());
}

static void expect_no_files(void)
{
    const char *files;
    shell_run(SHOW_MS, &files, "ls -A tmp");
    cr_expect_str_eq(files, "", "these files are left");
}

Test(tui_keys, long_texts_are_changed_in_an_editor)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "text");
    node_expect(node, "OK", "SET text %02000d", 0);
    struct terminal *terminal = open_keys(cluster, make_editor(), "", "1 found");
    press(terminal, "e", "the editor has 2000 bytes");
    enter(terminal, "one", "instead of 2,000");
    node_expect(node, "2000", "STRLEN text");
    press(terminal, "Down Enter", "changed text");
    node_expect(node, "0one", "GETRANGE text 1999 -1"); /* without the last newline */

    /* Another client writes in the meantime: the user's text isn't lost. */
    press(terminal, "e", "the editor has 2003 bytes");
    node_expect(node, "2004", "APPEND text !");
    enter(terminal, "two", "instead of 2,003");
    press(terminal, "Down Enter", "a client has changed the key in the meantime");
    node_expect(node, "0one!", "GETRANGE text 1999 -1");
    press(terminal, "e", "the editor has 2006 bytes");
    enter(terminal, "", "A client has changed it since you started editing");
    press_away(terminal, "Enter", "Change a key"); /* the warning returns with the text */
    press(terminal, "e", "the editor has 2006 bytes");
    enter(terminal, "", "A client has changed it since you started editing");
    press(terminal, "Down Enter", "changed text");
    node_expect(node, "onetwo", "GETRANGE text 2000 -1");

    press(terminal, "e", "the editor has 2006 bytes");
    enter(terminal, "fail", "the editor exited with an error");
    node_expect(node, "onetwo", "GETRANGE text 2000 -1");
    expect_no_files();
    quit(terminal);
}

/* A new connection would have no WATCH. */
Test(tui_keys, nothing_is_changed_after_the_connection_was_closed)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "text");
    node_expect(node, "OK", "SET text %02000d", 0);
    struct terminal *terminal = open_keys(cluster, make_editor(), "", "1 found");
    press(terminal, "e", "the editor has 2000 bytes");
    enter(terminal, "one", "instead of 2,000");
    node_text(node, "CLIENT KILL TYPE normal");
    node_expect(node, "OK", "SET text theirs");
    press_away(terminal, "Down Enter", "Change a key");
    terminal_wait(terminal, SHOW_MS, "e reopens your text");
    node_expect(node, "theirs", "GET text");
    terminal_end(terminal);
}

Test(tui_keys, a_declined_text_is_reopened_only_for_the_same_value)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-databases 4\n");
    struct node *node = cluster_owner_of_key(cluster, "a");
    node_expect(node, "2", "RPUSH a %0500d %0600d", 0, 0);
    node_expect(node, "1", "MOVE a 3");
    node_expect(node, "1", "RPUSH a %0500d", 0);
    struct terminal *terminal = open_keys(cluster, make_editor(), "", "1 found");
    terminal_wait(terminal, SHOW_MS, "in database 0");
    press(terminal, "Enter", "list of 1 item");
    press(terminal, "e", "the editor has 500 bytes");
    enter(terminal, "one", "503 bytes");
    press_away(terminal, "Enter", "Change a key");
    press_away(terminal, "Escape", "list of 1 item");
    press(terminal, "D", "database 3");
    press(terminal, "Down Enter", "in database 3");
    terminal_wait(terminal, SHOW_MS, "1 found");
    press(terminal, "Enter", "list of 2 items");
    press(terminal, "e", "the editor has 500 bytes");
    enter(terminal, "three", "505 bytes");
    press_away(terminal, "Enter", "Change a key");
    press(terminal, "d", "will be deleted");
    press(terminal, "Down Enter", "list of 1 item");
    press(terminal, "e", "the editor has 600 bytes");
    terminal_end(terminal);
}

/* The editor is sed, with the script that the user types. */
Test(tui_keys, json_documents_are_trees_and_only_changes_are_written)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "doc");
    const char *editor = scratch_path("editor");
    file_write_text(editor,
        "#!/bin/sh\necho 'the editor waits'; read -r line; printf '\\033[H\\033[2J'\n"
        "sed -i \"$line\" \"$1\"\n");
    cr_assert_eq(shell_run(SHOW_MS, NULL, "chmod +x %s", editor), 0);
    node_expect(node, "OK", "JSON.SET doc $ %s", "{\"price\":1.10,\"a b\":{\"tags\":[\"old\",7]}}");
    node_expect(node, "1", "EXPIRE doc 200000");
    const char *expires = node_text(node, "PEXPIRETIME doc");
    struct terminal *terminal =
        open_keys(cluster, scratch_printf("VISUAL= EDITOR=%s", editor), "", "1 found");
    press(terminal, "Enter", "- tags");
    press(terminal, "e", "the editor waits");
    enter(terminal, "s/7/7,/", "invalid JSON on line 7");
    press(terminal, "e", "the editor waits");
    enter(terminal, "s/7,/7,8/", "JSON.ARRAPPEND [\"a b\"].tags 8");
    press(terminal, "Down Enter", "[2]");
    press(terminal, "Down d", "value .price of doc will be deleted");
    node_expect(node, "{\"price\":1.10,\"a b\":{\"tags\":[\"old\",7,8]}}", "JSON.GET doc");
    press(terminal, "Down Enter", "deleted value");
    terminal_wait_gone(terminal, SHOW_MS, "1.10");
    node_expect(node, "[a b]", "JSON.OBJKEYS doc");
    press(terminal, "Home e", "the editor waits");
    enter(terminal, scratch_printf("s/\"tags/\"%070d\":1,&/", 0), "0... 1");
    press_away(terminal, "Enter", "Change a key");
    node_expect(node, expires, "PEXPIRETIME doc");
    node_expect(node, "OK", "JSON.SET doc reread 1");
    press(terminal, "r", "reread"); /* the expiry is shown before the text has been read */
    terminal_wait(terminal, SHOW_MS, "expires in");
    press(terminal, "Home Enter", "+ $");
    node_expect(node, "OK", "JSON.SET doc new 1");
    press(terminal, "d", "a client has changed this document");
    press_away(terminal, "Escape", "JSON document");
    press(terminal, "e", "this key is not a string");
    node_expect(node, "OK", "EVAL %s 1 doc",
        "return redis.call('JSON.SET', KEYS[1], '$', '\"' .. ('x'):rep(4096):rep(4097) .. '\"')");
    press(terminal, "Enter", "Documents above 16 MB");
    quit(terminal);
}

Test(tui_keys, several_json_changes_are_written_and_a_refused_one_changes_nothing)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "doc");
    const char *editor = scratch_path("editor"), *deep = "1";
    const char *edited = scratch_path("edited");
    file_write_text(editor, scratch_printf("#!/bin/sh\ncp %s \"$1\"\n", edited));
    cr_assert_eq(shell_run(SHOW_MS, NULL, "chmod +x %s", editor), 0);
    node_expect(node, "OK", "JSON.SET doc $ %s", "{\"a\":1,\"l\":[1,2,3],\"z\":\"first\"}");
    struct terminal *terminal =
        open_keys(cluster, scratch_printf("VISUAL= EDITOR=%s", editor), "", "1 found");
    press(terminal, "Enter", "first");
    const char *const steps[][3] = {
        { "{\"a\":2,\"l\":[1,2,3],\"z\":\"second\"}", "JSON.SET .a 2", "second" },
        { "{\"a\":3,\"l\":[0,1,2],\"y\":\"third\"}", "JSON.DEL .l[3]", "third" },
    };
    for (int i = 0; i < 2; i++) {
        file_write_text(edited, steps[i][0]);
        press(terminal, "e", steps[i][1]);
        press_away(terminal, "Down Enter", "Change a key");
        terminal_wait(terminal, SHOW_MS, steps[i][2]);
        node_expect(node, steps[i][0], "JSON.GET doc");
    }
    /* valkey-json's JSON.MSET can skip a value without an error. */
    cr_expect_null(strstr(node_text(node, "INFO commandstats"), "json.mset"));
    cr_expect_not_null(strstr(node_text(node, "INFO commandstats"), "json.set:calls=5,"));
    for (int i = 0; i < 128; i++)
        deep = scratch_printf("[%s]", deep);
    file_write_text(edited, scratch_printf("{\"a\":4,\"l\":[9,0,1,2],\"moved\":%s}", deep));
    press(terminal, "e", "JSON.DEL .y");
    press(terminal, "Down Enter", "nothing was done: ERR the document would have more than 128");
    node_expect(node, steps[1][0], "JSON.GET doc");

    file_write_text(edited, "{\"l\":[],\"a\":3}"); /* reordered */
    press(terminal, "e", "This replaces arrays or objects.");
    press_away(terminal, "Escape", "Change a key");

    file_write_text(edited, "{\"a\":4,\"l\":[9,0,1,2]}");
    node_expect(node, "OK", "ACL SETUSER default -json.del");
    press(terminal, "e", "JSON.DEL .y");
    press(terminal, "Down Enter", "nothing was done, because you lack permission for JSON.DEL");
    node_expect(node, steps[1][0], "JSON.GET doc");

    /* After an error the document is read again, and the smallest screen shows all losses. */
    press(terminal, "e", "JSON.DEL .y");
    node_expect(node, "OK", "JSON.SET doc y %s", "\"theirs\"");
    press(terminal, "Down Enter", "theirs");
    press(terminal, "e", "JSON.DEL .y");
    terminal_resize(terminal, 40, 10);
    terminal_wait(terminal, SHOW_MS, "PgDn more");
    terminal_wait(terminal, SHOW_MS, "1 value will be deleted.");
    terminal_wait(terminal, SHOW_MS, "lost.");
}

Test(tui_keys, long_names_and_indentation_do_not_hide_what_happens)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    const char *key = scratch_printf("%0190d", 0), *deep = "0";
    for (int i = 0; i < 120; i++)
        deep = scratch_printf("[%s]", deep);
    const char *items = deep; /* 41 kB, but 5 MB with indentation */
    for (int i = 0; i < 170; i++)
        items = scratch_printf("%s,%s", items, deep);
    node_expect(cluster_owner_of_key(cluster, key), "OK", "JSON.SET %s $ %s", key,
        scratch_printf("{\"wide\":[%s]}", items));
    struct terminal *terminal = open_keys(cluster, "", "", "1 found");
    press(terminal, "Enter", "+ wide");
    press(terminal, "e", "with indentation, this value exceeds the editor's limit");
    press(terminal, "d", "Change a key");
    terminal_resize(terminal, 40, 10);
    terminal_wait(terminal, SHOW_MS, "PgDn more");
    terminal_wait(terminal, SHOW_MS, "This deletes the key.");
    terminal_end(terminal);
}

Test(tui_keys, the_question_of_a_command_begins_with_its_warning)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *source = node_start("%s", "");
    node_expect(source, "OK", "SET a 1");
    struct terminal *terminal = open_keys(cluster, "", "", "0 found");
    press(terminal, ":", ":");
    enter(
        terminal, scratch_printf("import 127.0.0.1:%d --replace", node_port(source)), "Copy them?");
    terminal_resize(terminal, 40, 10);
    terminal_wait(terminal, SHOW_MS, "PgDn more");
    terminal_wait(terminal, SHOW_MS, "Warning: Existing keys and function");
    terminal_end(terminal);
}

Test(tui_keys, unsaved_text_does_not_reopen_on_another_element_of_a_json_array)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "doc");
    const char *editor = scratch_path("editor");
    file_write_text(editor,
        "#!/bin/sh\necho 'the editor waits'; read -r line; printf '\\033[H\\033[2J'\n"
        "sed -i \"$line\" \"$1\"\n");
    cr_assert_eq(shell_run(SHOW_MS, NULL, "chmod +x %s", editor), 0);
    node_expect(
        node, "OK", "JSON.SET doc $ %s", "[{\"r\":[1],\"n\":\"ann\"},{\"r\":[1],\"n\":\"bob\"}]");
    struct terminal *terminal =
        open_keys(cluster, scratch_printf("VISUAL= EDITOR=%s", editor), "", "1 found");
    press(terminal, "Enter", "bob");
    press(terminal, "Down Down e", "the editor waits");
    node_expect(node, "1", "JSON.DEL doc [0]");
    enter(terminal, "s/1/7/", "Change a key");
    press(terminal, "Down Enter", "in the meantime; if the element is");
    terminal_wait_gone(terminal, SHOW_MS, "ann");
    terminal_wait(terminal, SHOW_MS, "bob");
    press(terminal, "e", "the editor waits");
    enter(terminal, "s/7/8/", "nothing was changed");
    quit(terminal);
}

Test(tui_keys, an_element_that_has_shifted_in_a_json_array_is_not_changed)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "doc");
    const char *rest = "{\"l\":[{\"on\":[1],\"id\":\"second\"}]}";
    node_expect(node, "OK", "JSON.SET doc $ %s", rest);
    node_expect(node, "2", "JSON.ARRINSERT doc l 0 %s", "{\"on\":[1],\"id\":\"first\"}");
    struct terminal *terminal = open_keys(cluster, "", "", "1 found");
    press(terminal, "Enter", "second");
    node_expect(node, "1", "JSON.DEL doc l[0]");
    press(terminal, "Down Down Down Down d", "a client has changed or moved this array element");
    terminal_wait_gone(terminal, SHOW_MS, "first");
    node_expect(node, "2", "JSON.ARRINSERT doc l 0 %s", "{\"on\":[1],\"id\":\"third\"}");
    press(terminal, "e", "a client has changed or moved this array element");

    /* The array shifts while the question is shown. */
    terminal_wait(terminal, SHOW_MS, "third");
    press(terminal, "d", "will be deleted");
    node_expect(node, "1", "JSON.DEL doc l[0]");
    press(terminal, "Down Enter", "a client has changed the key in the meantime");
    node_expect(node, rest, "JSON.GET doc");

    /* Changes outside the element don't matter. */
    terminal_wait_gone(terminal, SHOW_MS, "third");
    node_expect(node, "2", "JSON.ARRAPPEND doc l 5");
    press(terminal, "d", "will be deleted");
    press(terminal, "Down Enter", "deleted value");
    node_expect(node, "{\"l\":[{\"on\":[],\"id\":\"second\"},5]}", "JSON.GET doc");

    /* The key leaves the node while the question is shown. */
    struct node *target = cluster->nodes[node == cluster->nodes[0]];
    int slot = (int)node_integer(node, "CLUSTER KEYSLOT doc");
    terminal_wait(terminal, SHOW_MS, "[]");
    press(terminal, "d", "will be deleted");
    node_expect(target, "OK", "CLUSTER SETSLOT %d IMPORTING %s", slot, node_id(node));
    node_expect(node, "OK", "CLUSTER SETSLOT %d MIGRATING %s", slot, node_id(target));
    node_expect(node, "OK", "MIGRATE 127.0.0.1 %d doc 0 30000", node_port(target));
    press(terminal, "Down Enter", "doc: the slot of this key is being moved");
    quit(terminal);
}

/* Short ones are typed in quotes; for others, no command is suggested that would drop the expiry. */
Test(tui_keys, bytes_that_are_no_text_change)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "bytes");
    node_expect(node, "OK", "SET bytes one");
    node_expect(node, "7", "SETRANGE bytes 4 two");
    struct terminal *terminal = open_keys(cluster, "", "", "1 found");
    press(terminal, "e", "new value: \"one\\x00two\"");
    terminal_press(terminal, "BSpace");
    enter(terminal, "!\\x00\"", "bytes will get this value");
    press(terminal, "Down Enter", "changed bytes");
    node_expect(node, "9", "STRLEN bytes");
    node_expect(node, "!", "GETRANGE bytes 7 7");

    node_expect(node, "1001", "SETRANGE bytes 1000 x");
    press(terminal, "e",
        "this value has NUL bytes, which editors don't preserve, and is too long to be typed");
    node_expect(node, "5000001", "SETRANGE bytes 5000000 x");
    press(
        terminal, "e", "this value exceeds the editor's limit of 4 MB, so it can't be edited here");
    quit(terminal);
}

Test(tui_keys, expiry_and_name_change)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "{a}1");
    node_expect(node, "OK", "SET {a}1 value");
    struct terminal *terminal = open_keys(cluster, "", "", "1 found");
    press(terminal, "t", "expires in (90, 15m, 2h, 7d; empty for never)");
    enter(terminal, "soon", "\"soon\" is not a valid duration");
    press(terminal, "t", "expires in (90, 15m, 2h, 7d; empty for never)");
    enter(terminal, "2h", "{a}1 will expire in 2 h");
    press(terminal, "Down Enter", "changed {a}1");
    int64_t left = atoll(node_text(node, "TTL {a}1"));
    cr_expect(left > 7000 && left <= 7200, "%lld s are left", (long long)left);
    press(terminal, "t", "expires in (90, 15m, 2h, 7d; empty for never)");
    press(terminal, "Enter", "{a}1 will never expire");
    press(terminal, "Down Enter", "changed {a}1");
    node_expect(node, "-1", "TTL {a}1");

    press(terminal, "R", "new name: {a}1");
    terminal_press(terminal, "C-u");
    enter(terminal, "b", "that name hashes to another slot");
    node_expect(node, "OK", "SET {a}2 taken");
    press(terminal, "R", "new name: {a}1");
    terminal_press(terminal, "C-u");
    enter(terminal, "{a}2", "{a}1 will be renamed to {a}2");
    press(terminal, "Down Enter", "a key with the new name already exists");
    press(terminal, "R", "new name: {a}1");
    terminal_press(terminal, "C-u");
    enter(terminal, "{a}3", "{a}1 will be renamed to {a}3");
    press(terminal, "Down Enter", "changed {a}1");
    terminal_wait(terminal, SHOW_MS, " {a}3 ");
    node_expect(node, "value", "GET {a}3");
    node_expect(node, "taken", "GET {a}2");
    quit(terminal);
}

/* A command would change the key of the same name in database 0. */
Test(tui_keys, commands_are_refused_in_another_database)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-databases 4\n");
    struct node *node = cluster_owner_of_key(cluster, "a");
    node_expect(node, "OK", "SET a three");
    node_expect(node, "1", "MOVE a 3");
    node_expect(node, "OK", "SET a zero");
    struct terminal *terminal = open_keys(cluster, "", "", "in database 0");
    press(terminal, "D", "database 3");
    press(terminal, "Down Enter", "in database 3");
    static const char *const lines[] = { "DEL a", "exec del a", "call --yes flushdb",
        "batch file" };
    for (int i = 0; i < 4; i++) {
        press_away(terminal, ":", "nothing was done");
        enter(terminal, lines[i], "nothing was done: commands run in database 0");
    }
    node_expect(node, "zero", "GET a");
    quit(terminal);
}

/* The message is cleared again, so that it can't be mistaken for the next one. */
static void expect_read_only(struct terminal *terminal, const char *keys)
{
    press(terminal, keys, "slotctl is in read-only mode");
    press_away(terminal, "g", "slotctl is in read-only mode");
}

/* Esc is ignored if it arrives before the page is drawn, and q asks first while a command runs. */
static void expect_command_is_refused(
    struct terminal *terminal, const char *line, const char *title)
{
    press(terminal, ":", "Tab completes");
    enter(terminal, line, "exit code");
    cr_expect(terminal_shows(terminal, title) && terminal_shows(terminal, "read-only mode"), "%s",
        terminal_screen(terminal));
    press_away(terminal, "Escape", "exit code");
    terminal_wait_gone(terminal, SHOW_MS, "read-only mode");
}

Test(tui_keys, nothing_changes_with_read_only)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", "");
    struct node *node = cluster_owner_of_key(cluster, "a"),
                *first = cluster_owner_of_slot(cluster, 0);
    node_expect(node, "OK", "SET a value");
    struct terminal *terminal = open_keys(cluster, "", " --read-only", "1 found");
    static const char *const keys[] = { "e", "t", "R", "d" };
    for (int i = 0; i < 4; i++)
        expect_read_only(terminal, keys[i]);
    expect_command_is_refused(terminal, "set a other", "set a other");
    expect_command_is_refused(terminal, "acl setuser ann >word", "acl setuser ann *");
    expect_read_only(terminal, "1 g f"); /* at once, without a plan */
    expect_read_only(terminal, "2 r");
    press(terminal, "7", "acl-pubsub-default");
    expect_read_only(terminal, "e");
    node_expect(node, "value", "GET a");
    cr_expect_eq(cluster_owner_of_slot(cluster, 0), first);
    quit(terminal);
    const char *files;
    shell_run(SHOW_MS, &files, "ls slotctl/config.json slotctl/operations/* 2>/dev/null");
    cr_expect_str_empty(files, "nothing is left to be taken back or finished: %s", files);
}

/* Like vim, the editor ends the last line as the other lines end. */
Test(tui_keys, an_editor_adds_no_line_end)
{
    static const struct {
        const char *before, *saved, *after;
    } rows[] = { { "a\r\nb", "X\r\nb\r\n", "X\r\nb" }, { "a\r\nb\r", "X\r\nb\r\r\n", "X\r\nb\r" },
        { "a\r\nb\r", "X\r\nb\r\n", "X\r\nb\r" }, { "a\r\nb\r\n", "X\r\nb\r\n", "X\r\nb\r\n" } };
    struct node *node = node_start_owner("");
    const char *saved = scratch_path("saved");
    node_expect(node, "OK", "SET text 1");
    struct terminal *terminal = terminal_start(100, 24, scratch_printf("VISUAL='cp %s'", saved),
        "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, "4", "1 found");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        node_expect(node, "OK", "SET text %s", rows[i].before);
        file_write_text(saved, rows[i].saved);
        press(terminal, "e", "Leave it as it is");
        press(terminal, "Down Enter", "changed text");
        node_expect(node, rows[i].after, "GET text");
    }
    quit(terminal);
}
