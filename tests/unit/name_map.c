/* The ordered map from names to pointers. */
#include "server/type/name_map.h"

#include <criterion/criterion.h>
#include <stdio.h>

enum { NAMES = 200000 }; /* with a sorted array, descending names took seconds */

static char values[NAMES];

static struct bytes name_of(size_t number)
{
    static char text[16];
    return (struct bytes){ text, (size_t)snprintf(text, sizeof(text), "%06zu", number) };
}

Test(name_map, names_that_arrive_in_descending_order_are_sorted)
{
    struct name_map map = {};
    size_t wrong = 0;
    for (size_t i = NAMES; i-- > 0;)
        name_map_add(&map, name_of(i), &values[i]);
    for (size_t i = 0; i < NAMES; i += 2)
        name_map_remove(&map, name_of(i));
    cr_assert_eq(name_map_count(&map), NAMES / 2);
    for (size_t i = 0; i < NAMES; i += 2)
        wrong += name_map_find(&map, name_of(i)) || name_map_at(&map, i / 2) != &values[i + 1] ||
                 name_map_find(&map, name_of(i + 1)) != &values[i + 1];
    struct name_map_cursor cursor = name_map_walk(&map);
    for (size_t i = 1; i < NAMES; i += 2)
        wrong += name_map_next(&cursor) != &values[i];
    cr_expect_null(name_map_next(&cursor));
    cr_expect_eq(wrong, 0);
    name_map_free(&map);
    cursor = name_map_walk(&map);
    cr_expect_null(name_map_next(&cursor));
    cr_expect_null(name_map_find(&map, name_of(1)));
}

Test(name_map, names_are_any_bytes)
{
    struct name_map map = {};
    const struct bytes sorted[] = { {}, BYTES("a"), BYTES("a\0"), BYTES("\xff") };
    for (size_t i = 4; i-- > 0;) {
        cr_assert_null(name_map_find(&map, sorted[i]));
        cr_assert(bytes_equal(name_map_add(&map, sorted[i], &values[i]), sorted[i]));
    }
    for (size_t i = 0; i < 4; i++)
        cr_expect(
            name_map_at(&map, i) == &values[i] && name_map_find(&map, sorted[i]) == &values[i]);
    name_map_free(&map);
}
