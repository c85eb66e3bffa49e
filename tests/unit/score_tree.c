/* The tree that holds the members of a large sorted set in the order of their scores. What it does
 * as a part of a sorted set is tested in zset.c. */
#include "server/type/score_tree.h"

#include "common/number.h"
#include <criterion/criterion.h>
#include <stdio.h>

static struct bytes member_of(char *text, int number)
{
    return (struct bytes){ text, (size_t)sprintf(text, "m%05d", number) };
}

/* Items that arrive in order, ascending or descending, fill the nodes of the tree: it stays low.
 * Then all are removed, from both ends in turn. */
static void insert_seek_and_remove(bool descending)
{
    enum { COUNT = 100000 };
    struct score_tree tree = {};
    static struct dict_item *items[COUNT];
    struct score_tree_cursor cursor;
    for (int i = 0; i < COUNT; i++) {
        char text[NUMBER_TEXT_MAX];
        items[i] = dict_item_create(SCORED_ITEM_PREFIX, member_of(text, i), 0);
        score_tree_insert(&tree, (struct scored_item){ descending ? -i : i, items[i] });
    }
    cr_assert_leq(tree.height, 3, "%u", tree.height);
    for (int i = 0; i < COUNT; i += 997)
        cr_assert_eq(
            score_tree_seek(&tree, (size_t)(descending ? COUNT - 1 - i : i), &cursor)->item,
            items[i]);
    cr_assert_null(score_tree_seek(&tree, COUNT, &cursor));
    for (int i = 0; i < COUNT; i++) {
        int at = i % 2 ? COUNT - 1 - i / 2 : i / 2;
        score_tree_remove(&tree, (struct scored_item){ descending ? -at : at, items[at] });
        dict_item_release(items[at]);
    }
    cr_assert_eq(tree.count, 0);
    cr_assert_null(tree.root);
}

Test(score_tree, is_compact_after_inserts_in_ascending_order)
{
    insert_seek_and_remove(false);
}

Test(score_tree, is_compact_after_inserts_in_descending_order)
{
    insert_seek_and_remove(true);
}
