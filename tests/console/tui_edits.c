/* A change in the dashboard changes nothing else: the key has the same expiry afterwards, and the
 * same other elements with their own expiries. The names and values are random bytes.
 *
 * The test prints its seed: RANDOM_SEED=N makes the same keys and changes again. */
#include "common/buffer.h"
#include "common/words.h"
#include "tests/support/cluster.h"
#include "tests/support/dashboard.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

TestSuite(tui_edits, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

enum { ITEMS_MAX = 6, SECONDS = 5000 };

/* What is known of an element. Its name is "" in a string and in a list. */
struct item {
    struct bytes name, text;
    const char *expires; /* as HPEXPIRETIME reports it */
};

struct value {
    const char *type, *expires; /* of the key, as PEXPIRETIME reports it */
    struct bytes key;
    struct item items[ITEMS_MAX + 1]; /* one may be added */
    int count;
};

/* How elements are written and read. The arguments are the key, the name or the index, and the
 * text. */
static const struct kind {
    const char *type, *shown, *write, *read, *count;
    bool named, has_text;
} kinds[] = {
    { "string", NULL, "SET %b %b", "GET %b", "EXISTS %b", false, true },
    { "hash", "hash of", "HSET %b %b %b", "HGET %b %b", "HLEN %b", true, true },
    { "list", "list of", "RPUSH %b %b", "LINDEX %b %d", "LLEN %b", false, true },
    { "set", "set of", "SADD %b %b", "SISMEMBER %b %b", "SCARD %b", true, false },
    { "zset", "zset of", "ZADD %b %b %b", "ZSCORE %b %b", "ZCARD %b", true, true },
    { "stream", "stream of", "XADD %b * field %b", "XRANGE %b %b + COUNT 1", "XLEN %b", true,
        true },
};

static struct node *node;
static struct terminal *terminal;
static uint64_t random_state;
/* How a new text is entered, which depends on the old one. */
static enum { ANY_ROUTE, PASTED, QUOTED, EDITOR } route;

static size_t edits_random(size_t limit)
{
    random_state ^= random_state << 13;
    random_state ^= random_state >> 7;
    random_state ^= random_state << 17;
    return (size_t)(random_state >> 11) % limit;
}

/* Text, or bytes without a zero, or any bytes; of 0 to 100,000 bytes. */
static struct bytes random_bytes(bool text)
{
    static const size_t lengths[] = { 0, 1, 20, 150, 399, 400, 401, 510, 513, 5000, 100000 };
    size_t len = lengths[edits_random(sizeof lengths / sizeof *lengths)];
    size_t first = text ? 0 : edits_random(3), range = first == 0 ? 95 : 256 - (first == 1);
    char *bytes = scratch_printf("%*s", (int)len, "");
    for (size_t i = 0; i < len; i++)
        bytes[i] = (char)((first == 0 ? ' ' : first == 1 ? 1 : 0) + edits_random(range));
    return (struct bytes){ bytes, len };
}

/* A name or a text that exists before the change. */
static struct bytes old_bytes(void)
{
    if (route == ANY_ROUTE)
        return random_bytes(false);
    char *text = scratch_printf("old-%04zu", edits_random(10000));
    text[3] = route == QUOTED ? '\0' : route == EDITOR ? '\n' : '-';
    return (struct bytes){ text, 8 };
}

#define BINARY(text) (text).data, (text).len

static bool has_item(const struct value *value, struct bytes name)
{
    for (int i = 0; i < value->count; i++)
        if (bytes_equal(value->items[i].name, name))
            return true;
    return false;
}

static const char *field_expiry(const struct value *value, struct bytes field)
{
    return node_text(node, "HPEXPIRETIME %b FIELDS 1 %b", BINARY(value->key), BINARY(field));
}

static void add_item(struct value *value, const struct kind *kind)
{
    struct item *item = &value->items[value->count];
    *item = (struct item){ .name = old_bytes(), .text = old_bytes() };
    if (kind->named && has_item(value, item->name))
        return;
    if (strcmp(kind->type, "zset") == 0) {
        item->text = bytes_of(scratch_printf("%d", (int)edits_random(1000)));
        node_text(node, kind->write, BINARY(value->key), BINARY(item->text), BINARY(item->name));
    } else if (strcmp(kind->type, "stream") == 0) {
        item->name = bytes_of(node_text(node, kind->write, BINARY(value->key), BINARY(item->text)));
    } else if (kind->named) {
        node_text(node, kind->write, BINARY(value->key), BINARY(item->name), BINARY(item->text));
    } else {
        node_text(node, kind->write, BINARY(value->key), BINARY(item->text));
    }
    if (strcmp(kind->type, "hash") == 0) {
        if (edits_random(2) == 0)
            node_text(node, "HPEXPIRE %b %d FIELDS 1 %b", BINARY(value->key), SECONDS * 500,
                BINARY(item->name));
        item->expires = field_expiry(value, item->name);
    }
    value->count++;
}

static struct value make_value(const struct kind *kind, int number)
{
    struct bytes rest = old_bytes();
    char *name = scratch_printf("{a}%d|%*s", number, (int)rest.len, "");
    size_t len = strlen(name);
    struct value value = { .type = kind->type, .key = { name, len } };
    if (rest.len > 0)
        memcpy(name + len - rest.len, rest.data, rest.len);
    size_t count = kind->shown == NULL ? 1 : 1 + edits_random(ITEMS_MAX);
    while ((size_t)value.count < count)
        add_item(&value, kind);
    node_expect(node, "1", "EXPIRE %b %d", BINARY(value.key), SECONDS);
    value.expires = node_text(node, "PEXPIRETIME %b", BINARY(value.key));
    return value;
}

/* Whether the node has this text for the element; for a member of a set, whether it is there. */
static bool has_text(const struct value *value, const struct kind *kind, int i, struct bytes text)
{
    const struct item *item = &value->items[i];
    struct client *client = node_client(node);
    redisReply *reply =
        kind->named ? client_command(client, kind->read, BINARY(value->key), BINARY(item->name))
        : kind->shown != NULL ? client_command(client, kind->read, BINARY(value->key), i)
                              : client_command(client, kind->read, BINARY(value->key));
    cr_assert_not_null(reply);
    const redisReply *read = reply;
    if (reply->elements == 1) /* the first entry of a stream from this ID on */
        read = reply->element[0]->element[1]->element[1];
    bool same = kind->has_text ? read->type == REDIS_REPLY_STRING &&
                                     bytes_equal(text, (struct bytes){ read->str, read->len })
                               : reply->integer == 1;
    if (reply->elements == 1)
        same = same && bytes_is(item->name, reply->element[0]->element[0]->str);
    freeReplyObject(reply);
    return same;
}

/* At most one element may have changed, which has the new text now. Returns how many have. */
static int count_changed(const struct value *value, const struct kind *kind, struct bytes text)
{
    int changed = 0;
    for (int i = 0; i < value->count; i++) {
        const struct item *item = &value->items[i];
        if (!has_text(value, kind, i, item->text)) {
            cr_expect(!kind->has_text || has_text(value, kind, i, text), "%s: element %d is lost",
                value->type, i);
            changed++;
        }
        if (item->expires != NULL)
            cr_expect_str_eq(field_expiry(value, item->name), item->expires);
    }
    if (!kind->has_text && changed > 0)
        node_expect(node, "1", "SISMEMBER %b %b", BINARY(value->key), BINARY(text));
    node_expect(node, scratch_printf("%d", value->count), kind->count, BINARY(value->key));
    cr_expect_str_eq(node_text(node, "PEXPIRETIME %b", BINARY(value->key)), value->expires);
    return changed;
}

/* Gives the element under the cursor a new text: in the last line, or in the editor, which takes it
 * from a file. False: it can't be edited. */
static bool edit(struct bytes text)
{
    static const char question[] = "Leave it as it is", refused[] = "this value has NUL bytes";
    file_write(scratch_path("next"), text.data, text.len);
    terminal_press(terminal, "e");
    bool prompt = false;
    wait_until(SHOW_MS, (prompt = terminal_shows(terminal, "new value:") ||
                                  terminal_shows(terminal, "change it to:")) ||
                            terminal_shows(terminal, question) ||
                            terminal_shows(terminal, refused));
    if (terminal_shows(terminal, refused))
        return false;
    if (prompt) {
        terminal_press(terminal, "C-u");
        if (text.len > 0)
            terminal_paste(terminal, text.data, text.len);
        press(terminal, "Enter", question);
    }
    press_away(terminal, "Down Enter", question); /* which may say "unchanged" */
    terminal_wait(terminal, SHOW_MS, "changed");
    return true;
}

/* What the user enters to get these bytes. Editors add a line feed. */
static struct bytes entered(struct bytes text)
{
    struct buffer quoted = {};
    if (route == QUOTED) {
        buffer_append_char(&quoted, '"');
        for (size_t i = 0; i < text.len; i++)
            buffer_printf(&quoted, "\\x%02x", (unsigned char)text.data[i]);
        buffer_append_char(&quoted, '"');
        text = buffer_bytes(&quoted);
    }
    char *copy = scratch_printf("%*s\n", (int)text.len, "");
    memcpy(copy, text.data, text.len);
    buffer_free(&quoted);
    return (struct bytes){ copy, text.len + (route == EDITOR) };
}

static struct bytes printable_text(const struct kind *kind, int number)
{
    struct bytes text = random_bytes(true);
    if (strcmp(kind->type, "zset") == 0)
        return bytes_of(scratch_printf("%d", 1000 + number));
    return bytes_of(scratch_printf("%d %.*s", number, (int)text.len, text.data));
}

static void change_one(const struct kind *kind, int number, struct bytes text)
{
    struct value value = make_value(kind, number);
    press(terminal, "r", scratch_printf("{a}%d|", number));
    if (kind->shown != NULL) {
        press(terminal, "Enter", kind->shown);
        for (size_t down = edits_random((size_t)value.count); down > 0; down--)
            terminal_press(terminal, "Down");
    }
    bool changed = edit(entered(text));
    cr_assert(changed || route == ANY_ROUTE);
    cr_assert_eq(count_changed(&value, kind, text), changed, "%s %d:\n%s", kind->type, number,
        terminal_screen(terminal));
    if (kind->shown != NULL)
        press_away(terminal, "Escape", kind->shown);
    node_expect(node, "1", "DEL %b", BINARY(value.key));
}

/* --- other changes: each leaves in *value what the node must have afterwards --- */

static void confirm(struct bytes text, const char *result)
{
    terminal_press(terminal, "C-u");
    terminal_paste(terminal, text.data, text.len);
    press(terminal, "Enter", "Leave it as it is");
    press(terminal, "Down Enter", result);
}

static void rename_key(struct value *value, const struct kind *kind, int number)
{
    struct bytes rest = random_bytes(true);
    press(terminal, "R", "new name:");
    value->key = bytes_of(scratch_printf("{a}%d+%.*s", number, (int)rest.len, rest.data));
    confirm(value->key, "changed");
}

static void expire_key(struct value *value, const struct kind *kind, int number)
{
    press(terminal, "t", "expires in (");
    confirm(BYTES("2d"), "changed");
    cr_expect_gt(node_integer(node, "TTL %b", BINARY(value->key)), 24 * 3600);
    value->expires = node_text(node, "PEXPIRETIME %b", BINARY(value->key));
}

static void add_element(struct value *value, const struct kind *kind, int number)
{
    bool stream = strcmp(kind->type, "stream") == 0, zset = strcmp(kind->type, "zset") == 0;
    struct item item = { .text = zset ? BYTES("7") : random_bytes(false) };
    struct buffer line = {};
    do
        item.name = random_bytes(false);
    while (kind->named && has_item(value, item.name));
    words_quote(&line, stream ? BYTES("field") : zset || !kind->named ? item.text : item.name);
    if (kind->named && kind->has_text) {
        buffer_append_char(&line, ' ');
        words_quote(&line, zset ? item.name : item.text);
    }
    press(terminal, "a", " add:");
    confirm(buffer_bytes(&line), "added to");
    buffer_free(&line);
    if (stream) {
        redisReply *last =
            client_command(node_client(node), "XREVRANGE %b + - COUNT 1", BINARY(value->key));
        item.name = bytes_of(scratch_printf("%s", last->element[0]->element[0]->str));
        freeReplyObject(last);
    }
    value->items[value->count++] = item;
}

/* The first row is the first item of a list, and any element of other types. */
static void delete_element(struct value *value, const struct kind *kind, int number)
{
    int gone = 0;
    press(terminal, "d", "Leave it as it is");
    terminal_press(terminal, "Down Enter");
    value->count--;
    wait_until(SHOW_MS, node_integer(node, kind->count, BINARY(value->key)) == value->count);
    terminal_wait(terminal, SHOW_MS, scratch_printf("%s %d ", kind->shown, value->count));
    while (
        kind->named && gone < value->count && has_text(value, kind, gone, value->items[gone].text))
        gone++;
    memmove(&value->items[gone], &value->items[gone + 1],
        (size_t)(value->count - gone) * sizeof *value->items);
}

static void change_otherwise(const struct kind *kind, int number, size_t turn)
{
    static void (*const changes[])(struct value *, const struct kind *, int) = { rename_key,
        expire_key, add_element, delete_element };
    struct value value = make_value(kind, number);
    size_t change = turn % (kind->shown != NULL ? 4 : 2);
    while (change == 3 && value.count < 2)
        add_item(&value, kind);
    press(terminal, "r", scratch_printf("{a}%d|", number));
    if (change >= 2)
        press(terminal, "Enter", kind->shown);
    changes[change](&value, kind, number);
    cr_assert_eq(count_changed(&value, kind, BYTES("")), 0, "%s %d:\n%s", kind->type, number,
        terminal_screen(terminal));
    if (change >= 2)
        press_away(terminal, "Escape", kind->shown);
    node_expect(node, "1", "DEL %b", BINARY(value.key));
    node_expect(node, "0", "DBSIZE");
}

/* Opens the Keys view of an empty cluster, with an editor that takes its text from a file. */
static void open_dashboard(void)
{
    const char *seed = getenv("RANDOM_SEED"), *editor = scratch_path("editor");
    random_state = seed != NULL ? strtoull(seed, NULL, 10) : (uint64_t)now_us() * 2 + 1;
    fprintf(stderr, "RANDOM_SEED=%llu\n", (unsigned long long)random_state);
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    node = cluster_owner_of_key(cluster, "{a}");
    file_write_text(editor, scratch_printf("#!/bin/sh\ncat %s/next >\"$1\"\n", scratch_folder()));
    cr_assert_eq(shell_run(SHOW_MS, NULL, "chmod +x %s", editor), 0);
    terminal = terminal_start(100, 24, scratch_printf("VISUAL= EDITOR=%s", editor), "%s -p %d",
        console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, " OK ");
    press(terminal, "4", "0 found");
}

static void edits_change_nothing_else(void)
{
    open_dashboard();
    int rounds = test_amount(4, 1), number = 0;
    size_t first = edits_random(4);
    for (int round = 0; round < rounds; round++) {
        for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
            if (strcmp(kinds[i].type, "stream") != 0) { /* its entries can't be edited */
                number++;
                change_one(&kinds[i], number, printable_text(&kinds[i], number));
            }
            change_otherwise(&kinds[i], ++number, first + (size_t)round + i);
        }
    }
    quit(terminal);
}

/* Fields of hashes can expire on these servers. */
static void choose_server(const char *path)
{
    if (access(path, X_OK) != 0)
        cr_skip_test("there is no %s: `make deps` could not fetch it", path);
    setenv("SERVER", path, 1);
}

Test(tui_edits, change_nothing_else, SHORTENED_TEST)
{
    edits_change_nothing_else();
}

Test(tui_edits, change_nothing_else_in_redis, LONG_TEST)
{
    choose_server("build/peers/redis/server");
    edits_change_nothing_else();
}

Test(tui_edits, change_nothing_else_in_valkey, LONG_TEST)
{
    choose_server("build/peers/valkey/server");
    edits_change_nothing_else();
}

/* The prefix and random bytes. NUL can't be pasted, and terminals change pasted line endings. */
static struct bytes binary_text(const char *prefix, size_t len)
{
    size_t first = strlen(prefix);
    char *text = scratch_printf("%s%*s", prefix, (int)len, "");
    for (size_t i = first; i < first + len; i++)
        do
            text[i] = (char)edits_random(256);
        while (route == PASTED && (text[i] == '\0' || text[i] == '\r' || text[i] == '\n'));
    return (struct bytes){ text, first + len };
}

static void rename_to_binary(const struct kind *kind, int number, size_t len)
{
    struct value value = make_value(kind, number);
    press(terminal, "r", scratch_printf("{a}%d|", number));
    press(terminal, "R", "new name:");
    value.key = binary_text("{a}", len);
    confirm(entered(value.key), "changed");
    cr_assert_eq(count_changed(&value, kind, BYTES("")), 0);
    node_expect(node, "1", "DEL %b", BINARY(value.key));
    node_expect(node, "0", "DBSIZE");
}

/* Each route gets each length. The first four kinds are those in which any bytes can be edited. */
Test(tui_edits, new_values_and_names_may_be_binary, LONG_TEST)
{
    static const size_t lengths[] = { 0, 20, 513, 100000 };
    int number = 0;
    open_dashboard();
    for (route = PASTED; route <= EDITOR; route++) {
        for (size_t i = 0; i < 4; i++) {
            size_t len = lengths[(i + route) % 4];
            change_one(&kinds[i], ++number, binary_text("", len));
            if (route != EDITOR)
                rename_to_binary(&kinds[i + 2 * (route == QUOTED)], ++number, len);
        }
    }
    quit(terminal);
}

Test(tui_edits, the_tree_says_why_a_key_has_no_type)
{
    node = node_start_owner("");
    node_expect(node, "OK", "SET a value");
    node_expect(node, "OK", "ACL SETUSER default resetkeys ~public:*");
    terminal = terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, "4", "NOPERM");
    terminal_end(terminal);
}

/* Without MULTI, the entry would be deleted although an error is shown. */
Test(tui_edits, need_the_permission_for_transactions)
{
    node = node_start_owner("");
    node_expect(node, "1-1", "XADD a 1-1 field value");
    node_expect(node, "OK", "ACL SETUSER default -@transaction");
    terminal = terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, "4", "1 found");
    press(terminal, "Enter", "stream of 1 entry");
    press(terminal, "d", "NOPERM");
    node_expect(node, "1", "XLEN a");

    node_expect(node, "OK", "ACL SETUSER default +@all");
    press(terminal, "d", "Leave it");
    node_expect(node, "OK", "ACL SETUSER default -multi");
    press(terminal, "Down Enter", "a: NOPERM");
    node_expect(node, "1", "XLEN a");
    terminal_end(terminal);
}

/* A member is only renamed, and neither to an existing member nor to itself, which would delete
 * it. */
Test(tui_edits, members_are_never_merged)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    node = cluster_owner_of_key(cluster, "a");
    node_expect(node, "1", "SADD a red");
    node_expect(node, "1", "EXPIRE a 5000");
    terminal =
        terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(cluster->nodes[0]));
    terminal_wait(terminal, SHOW_MS, " OK ");
    press(terminal, "4", "1 found");
    press(terminal, "Enter", "set of 1 member");
    press(terminal, "e", "change it to: red");
    press(terminal, "Enter", "nothing was changed");
    press(terminal, "e", "change it to: red");
    terminal_press(terminal, "C-u");
    enter(terminal, "blue", "member red of a will get this member");
    press(terminal, "Down Enter", "changed member red of a");
    node_expect(node, "[blue]", "SMEMBERS a");
    cr_expect_gt(node_integer(node, "TTL a"), 4000);

    terminal_wait(terminal, SHOW_MS, " blue\n");
    node_expect(node, "1", "SADD a green");
    press(terminal, "e", "change it to: blue");
    terminal_press(terminal, "C-u");
    enter(terminal, "green", "this member already exists");
    press(terminal, "a", " add:");
    enter(terminal, "New York", "Use quotes around text with spaces"); /* not two members */
    node_expect(node, "2", "SCARD a");
    quit(terminal);
}

static void open_only_key(const char *title)
{
    terminal = terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, "4", "1 found");
    press(terminal, "Enter", title);
}

Test(tui_edits, the_question_shows_what_is_added)
{
    node = node_start_owner("");
    node_expect(node, "1", "RPUSH a first");
    open_only_key("list of 1 item");
    press(terminal, "a", "add: ");
    enter(terminal, "name=\"Bob\"", "a will get a new item:");
    terminal_wait(terminal, SHOW_MS, " name=Bob ");
    press(terminal, "Down Enter", "added to a");
    node_expect(node, "name=Bob", "LINDEX a 1");
    terminal_end(terminal);
}

Test(tui_edits, an_entry_of_a_recreated_stream_is_not_deleted)
{
    node = node_start_owner("");
    node_expect(node, "1-1", "XADD a 1-1 field old");
    open_only_key("field old");
    press(terminal, "d", "entry 1-1 of a will be deleted");
    node_expect(node, "1", "DEL a");
    node_expect(node, "1-1", "XADD a 1-1 field new");
    press(terminal, "Down Enter", "a client has deleted or replaced this entry");
    node_expect(node, "1", "XLEN a");
    terminal_end(terminal);
}
