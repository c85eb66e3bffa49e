/* The list of the dashboard's views: its order, its filter, and where the cursor stays when rows
 * change. */
#include "console/tui/clients.h"
#include "console/tui/list.h"
#include <criterion/criterion.h>
#include <ncurses.h>
#include <stdio.h>
#include <string.h>

/* The items are letters. */
static uint64_t letter_id(const void *items, int item)
{
    return (uint64_t)((const char *)items)[item];
}

static void letter_write(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%c", ((const char *)items)[item]);
}

static const struct list_column columns[] = { { "letter", 6, .write = letter_write }, {} };
static const struct list_kind kind = { .columns = columns, .id = letter_id, .marks = true };
static const struct list_kind log_kind = { .columns = columns, .id = letter_id, .keeps_top = true };

static struct list list;

static void show(const char *letters)
{
    list_update(&list, letters, (int)strlen(letters));
}

static void expect_rows(const char *expected)
{
    char rows[32] = "";
    for (int i = 0; i < list.scroll.count; i++)
        rows[i] = (char)list.rows[i].id;
    cr_expect_str_eq(rows, expected);
}

static char under_cursor(void)
{
    return (char)list.rows[list.scroll.cursor].id;
}

static void end(void)
{
    list_free(&list);
}

TestSuite(console_list, .fini = end);

Test(console_list, cursor_stays_on_its_item)
{
    list_init(&list, &kind);
    show("abcde");
    list_key(&list, KEY_DOWN);
    list_key(&list, KEY_DOWN);
    cr_expect_eq(under_cursor(), 'c');
    show("xyabcde");
    cr_expect_eq(under_cursor(), 'c');
    show("de");
    cr_expect_eq(list_current(&list), 1, "the cursor must be on a row that exists");
}

Test(console_list, cursor_of_a_log_stays_on_the_newest_until_it_is_moved)
{
    list_init(&list, &log_kind);
    show("cba");
    show("dcba");
    cr_expect_eq(under_cursor(), 'd');
    list_key(&list, KEY_DOWN);
    show("edcba");
    cr_expect_eq(under_cursor(), 'c');
    show("cedba"); /* as a directive does while the nodes differ */
    show("edcba");
    cr_expect_eq(under_cursor(), 'c');
}

Test(console_list, rows_move_only_when_there_are_new_ones)
{
    static char letters[] = "cab";
    list_init(&list, &kind);
    show(letters);
    expect_rows("cab");
    list_key(&list, 's');
    expect_rows("abc");
    show("bca");
    expect_rows("abc");
    show("bcda");
    expect_rows("abcd");
    list_key(&list, 's');
    expect_rows("bcda");
}

Test(console_list, filter_hides_rows_and_esc_shows_them)
{
    list_init(&list, &kind);
    show("abcA");
    list_filter(&list, "a");
    expect_rows("aA");
    list_key(&list, 'n');
    cr_expect_eq(under_cursor(), 'A');
    list_key(&list, 'n');
    cr_expect_eq(under_cursor(), 'a', "behind the last match comes the first");
    cr_expect(list_key(&list, 27));
    expect_rows("abcA");
    cr_expect_not(list_key(&list, 27), "there is nothing left to undo");
    cr_expect_not(list_key(&list, 'n'), "without a filter there is no next match");
}

Test(console_list, marks_stay_on_their_items)
{
    list_init(&list, &kind);
    show("abc");
    list_key(&list, ' ');
    show("cba");
    cr_expect(list_is_marked(&list, 'a'));
    cr_expect_not(list_is_marked(&list, 'b'));
    cr_expect(list_key(&list, 27));
    cr_expect_not(list_is_marked(&list, 'a'));
}

Test(console_list, the_clients_of_a_host_include_none_of_similar_hosts)
{
    static const struct node_answer node = { .name = "10.0.0.1:7001" };
    struct client_row rows[] = { { &node, .key = 'a', .address = BYTES("10.0.0.1:50000") },
        { &node, .key = 'b', .address = BYTES("10.0.0.12:50000") },
        { &node, .key = 'c', .address = BYTES("110.0.0.1:50000") },
        { &node, .key = 'd', .address = BYTES("10.0.0.2:50000") } };
    struct clients clients = { .items = rows, .count = 4 };
    list_init(&list, &clients_kind);
    list_update(&list, &clients, clients.count);
    list_filter_group(&list, "10.0.0.1");
    expect_rows("a");
    list_filter(&list, "10.0.0.1");
    expect_rows("abcd");
}
