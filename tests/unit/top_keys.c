#include "server/stats/top_keys.h"

#include <criterion/criterion.h>
#include <string.h>

static uint64_t hash_of(uint64_t number)
{
    number *= UINT64_C(0x9e3779b97f4a7c15);
    return number ^ number >> 32;
}

Test(top_keys, frequent_keys_are_found_among_many_rare_ones_even_if_they_come_late)
{
    enum { ROUNDS = 40000 };
    struct top_keys tables[2] = {};
    struct top_keys_list list = {};
    for (uint64_t i = 0; i < ROUNDS; i++) {
        struct top_keys *table = &tables[i / 100 % 2];
        top_keys_add(table, hash_of(10 + i), BYTES("rare"), 10);
        if (i % 50 == 0)
            top_keys_add(table, hash_of(1), BYTES("early"), 10);
        if (i % 50 == 0 && i >= ROUNDS / 2)
            top_keys_add(table, hash_of(2), BYTES("late"), 10);
    }
    for (int i = 0; i < 2; i++) {
        top_keys_collect(&list, &tables[i]);
        top_keys_clear(&tables[i]);
    }
    top_keys_rank(&list, 3);
    cr_assert_eq(list.count, 3);
    cr_expect_str_eq(list.items[0].name, "early");
    cr_expect_eq(list.items[0].sum, ROUNDS / 5);
    cr_expect_str_eq(list.items[1].name, "late");
    cr_expect_eq(list.items[1].sum, ROUNDS / 10);
    cr_expect_eq(list.items[2].sum, 10);
    top_keys_free_list(&list);
}

Test(top_keys, long_names_are_cut)
{
    char name[2 * TOP_KEYS_NAME_MAX] = "";
    struct top_keys table = {};
    struct top_keys_list list = {};
    top_keys_add(&table, 0, (struct bytes){ name, sizeof(name) }, 1);
    top_keys_collect(&list, &table);
    cr_expect(list.count == 1 && list.items[0].name_len == TOP_KEYS_NAME_MAX);
    top_keys_free_list(&list);
    top_keys_clear(&table);
}
