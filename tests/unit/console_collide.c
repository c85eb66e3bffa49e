/* Which operations of several slotctl processes conflict with each other. */
#include "console/operation/operation_about.h"

#include <criterion/criterion.h>

/* An operation on slots 0-99 of a cluster that has these two nodes. */
static json_t *about_move(const char *source, const char *target)
{
    return json_pack("{s:s,s:[],s:[],s:{s:[],s:[]}}", "slots", "0-99", "changes", "uses", "nodes",
        source, target);
}

Test(console_collide, slots_of_another_cluster_do_not_matter)
{
    char what[160];
    json_t *running = about_move("a", "b"), *same = about_move("a", "c"),
           *other = about_move("x", "y");
    cr_assert_not_null(running);
    cr_expect(operation_about_collide(running, same, what, sizeof what));
    cr_expect_str_eq(what, "slots 0-99");
    cr_expect_not(operation_about_collide(running, other, what, sizeof what));
    json_decref(running);
    json_decref(same);
    json_decref(other);
}
