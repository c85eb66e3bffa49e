/* Lists, compared with plain arrays under random changes, with all ways to limit and compress their
 * chunks. Clones must not see later changes. */
#include "server/type/list.h"

#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

enum { ELEMENTS_MAX = 6000, CLONES = 3 };

/* The same list as an array of texts, which are never changed. */
struct expected {
    char *texts[ELEMENTS_MAX];
    size_t count;
};

struct list_and_expected {
    struct list *list;
    struct expected expected;
};

static uint64_t state;

static size_t draw_below(size_t limit)
{
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    return (size_t)((state >> 11) % limit);
}

/* The expected lists share their texts. All are freed at the end of a run. */
struct text {
    struct text *next;
    char data[];
};
static struct text *all_texts;

static char *new_text(size_t size)
{
    struct text *text = malloc(sizeof(*text) + size);
    text->next = all_texts;
    all_texts = text;
    return text->data;
}

static void free_texts(void)
{
    while (all_texts) {
        struct text *text = all_texts;
        all_texts = text->next;
        free(text);
    }
}

static char *random_text(void)
{
    static const size_t lengths[] = { 0, 1, 3, 10, 30, 63, 64, 100, 500, 4095, 4096, 9000 };
    size_t len = lengths[draw_below(draw_below(4) ? 8 : 12)];
    char *text = new_text(len + 30);
    if (draw_below(3) == 0) {
        snprintf(text, 30, "%lld", (long long)(state >> draw_below(64)) - 5000);
        return text;
    }
    memset(text, 'a' + (int)draw_below(3), len);
    text[len] = '\0';
    return text;
}

static void expect_equal(const struct list_and_expected *both)
{
    struct list_cursor cursor;
    char scratch[NUMBER_TEXT_MAX];
    const struct expected *expected = &both->expected;
    cr_assert_eq(both->list->count, expected->count, "%zu elements instead of %zu",
        both->list->count, expected->count);
    size_t i = 0;
    for (bool there = list_seek(&cursor, both->list, 0); there; there = list_next(&cursor), i++) {
        cr_assert_eq(cursor.index, i);
        cr_assert(
            bytes_equal(list_get(&cursor, scratch), bytes_of(expected->texts[i])), "at %zu", i);
    }
    list_cursor_end(&cursor);
    cr_assert_eq(i, expected->count);
    for (bool there = list_seek(&cursor, both->list, -1); there; there = list_previous(&cursor))
        cr_assert(bytes_equal(list_get(&cursor, scratch), bytes_of(expected->texts[--i])));
    list_cursor_end(&cursor);
    cr_assert_eq(i, 0);
    for (int n = 0; n < 20 && expected->count > 0; n++) {
        size_t index = draw_below(expected->count);
        cr_assert(list_seek(
            &cursor, both->list, (int64_t)index - (n % 2 ? (int64_t)expected->count : 0)));
        cr_assert(list_is(&cursor, bytes_of(expected->texts[index])));
        list_cursor_end(&cursor);
    }
    cr_assert(!list_seek(&cursor, both->list, (int64_t)expected->count));
    cr_assert(!list_seek(&cursor, both->list, -1 - (int64_t)expected->count));
}

static void expected_insert(struct expected *expected, size_t index, char *text)
{
    memmove(&expected->texts[index + 1], &expected->texts[index],
        (expected->count - index) * sizeof(*expected->texts));
    expected->texts[index] = text;
    expected->count++;
}

static void expected_remove(struct expected *expected, size_t index, size_t count)
{
    expected->count -= count;
    memmove(&expected->texts[index], &expected->texts[index + count],
        (expected->count - index) * sizeof(*expected->texts));
}

/* One random change. With `grow`, the list becomes longer more often than shorter. */
static void change_once(struct list_and_expected *both, bool grow)
{
    struct list *list = both->list = list_type.own(both->list, ENCODING_QUICKLIST);
    struct expected *expected = &both->expected;
    size_t count = expected->count, what = draw_below(20);
    if (count == 0 || (grow && what < 14 && count < ELEMENTS_MAX) || what < 6) {
        if (count >= ELEMENTS_MAX)
            return;
        char *text = random_text();
        bool head = draw_below(2) == 0;
        list_push(list, head ? LIST_HEAD : LIST_TAIL, bytes_of(text));
        expected_insert(expected, head ? 0 : count, text);
    } else if (what < 15 && count < ELEMENTS_MAX) {
        char *text = random_text();
        size_t index = draw_below(count);
        bool behind = draw_below(2) == 0;
        list_insert(list, index, behind, bytes_of(text));
        expected_insert(expected, index + behind, text);
    } else if (what < 17) {
        size_t index = draw_below(count);
        expected->texts[index] = random_text();
        list_replace(list, index, bytes_of(expected->texts[index]));
    } else {
        size_t most = draw_below(8) == 0 ? count : 3;
        size_t index = draw_below(3) == 0 ? 0 : draw_below(count), some = 1 + draw_below(most);
        some = some > count - index ? count - index : some;
        if (draw_below(3) == 0)
            index = count - some;
        list_remove(list, index, some);
        expected_remove(expected, index, some);
    }
}

static void change_randomly(int64_t fill, int64_t compress, size_t plain_min, int steps)
{
    static struct list_and_expected lists[1 + CLONES];
    memset(lists, 0, sizeof(lists));
    atomic_store(&list_plain_min, plain_min);
    state = (uint64_t)(fill * 31 + compress * 7 + (int64_t)plain_min) * 2 + 88172645463325252u;
    for (int i = 0; i <= CLONES; i++)
        lists[i].list = list_create(fill, compress);
    for (int step = 0; step < steps; step++) {
        size_t which = draw_below(4) == 0 ? draw_below(1 + CLONES) : 0;
        change_once(&lists[which], step % 2000 < 1400);
        if (draw_below(200) == 0) { /* one becomes a clone of another */
            size_t from = draw_below(1 + CLONES), to = draw_below(1 + CLONES);
            struct list *clone = list_type.share(lists[from].list, ENCODING_QUICKLIST);
            list_type.release(lists[to].list, ENCODING_QUICKLIST);
            lists[to] = (struct list_and_expected){ clone, lists[from].expected };
        }
        if (step % 500 == 0)
            expect_equal(&lists[draw_below(1 + CLONES)]);
    }
    for (int i = 0; i <= CLONES; i++) {
        expect_equal(&lists[i]);
        cr_assert_geq(list_type.memory(lists[i].list, ENCODING_QUICKLIST), sizeof(struct list));
        list_type.release(lists[i].list, ENCODING_QUICKLIST);
    }
    atomic_store(&list_plain_min, LISTPACK_BYTES_MAX);
    free_texts();
}

Test(list, chunks_limited_by_size_keep_all_elements)
{
    change_randomly(-2, 0, LISTPACK_BYTES_MAX, 20000);
    change_randomly(-1, 0, LISTPACK_BYTES_MAX, 10000);
}

Test(list, chunks_limited_by_count_keep_all_elements)
{
    change_randomly(
        1, 0, LISTPACK_BYTES_MAX, 20000); /* one element per chunk: a tree of several levels */
    change_randomly(3, 0, LISTPACK_BYTES_MAX, 20000);
    change_randomly(128, 0, LISTPACK_BYTES_MAX, 10000);
    change_randomly(0, 0, LISTPACK_BYTES_MAX, 3000);
}

Test(list, compressed_chunks_keep_all_elements)
{
    change_randomly(3, 1, LISTPACK_BYTES_MAX, 8000);
    change_randomly(-1, 2, LISTPACK_BYTES_MAX, 8000);
    change_randomly(1, 5, LISTPACK_BYTES_MAX, 5000);
}

Test(list, large_elements_outside_chunks_are_kept)
{
    change_randomly(-2, 0, 100, 10000);
    change_randomly(2, 1, 50, 8000);
}

static void expect_removal(int64_t fill, int64_t compress, size_t most, enum list_end from)
{
    static struct list_and_expected both, clone;
    both = (struct list_and_expected){ .list = list_create(fill, compress) };
    for (size_t i = 0; i < 2500; i++) {
        char *text = i % 20 == 7 ? "b" : i % 20 == 13 ? "12" : "a";
        list_push(both.list, LIST_TAIL, bytes_of(text));
        expected_insert(&both.expected, i, text);
    }
    clone =
        (struct list_and_expected){ list_type.share(both.list, ENCODING_QUICKLIST), both.expected };
    both.list = list_type.own(both.list, ENCODING_QUICKLIST);
    size_t removed = 0;
    for (size_t i = 0; i < 2500 && removed < most; i++) {
        size_t index = from == LIST_HEAD ? i - removed : 2499 - i;
        if (both.expected.texts[index][0] == 'a') {
            expected_remove(&both.expected, index, 1);
            removed++;
        }
    }
    size_t first = from == LIST_HEAD ? 0 : both.list->count - 1;
    cr_assert_eq(list_remove_equal(both.list, BYTES("a"), most, from, first), removed);
    expect_equal(&both);
    expect_equal(&clone);
    list_release(both.list);
    list_release(clone.list);
}

Test(list, few_and_many_equal_elements_are_removed_from_either_end)
{
    for (enum list_end from = LIST_HEAD; from <= LIST_TAIL; from++) {
        expect_removal(-2, 0, 3, from);
        expect_removal(-2, 0, SIZE_MAX, from);
        expect_removal(64, 1, 2000, from);
        expect_removal(64, 1, 70, from);
        expect_removal(3, 0, 50, from);
    }
}

Test(list, any_element_of_a_large_list_is_found)
{
    const int count = test_amount(1000000, 100000);
    struct list *list = list_create(1, 0);
    char text[32];
    for (int i = 0; i < count; i++) {
        snprintf(text, sizeof(text), "%d", i);
        list_push(list, LIST_TAIL, bytes_of(text));
    }
    cr_assert_leq(list->height, 5);
    for (int n = 0; n < 1000; n++) {
        struct list_cursor cursor;
        int index = (int)((unsigned)n * 2654435761u % (unsigned)count);
        snprintf(text, sizeof(text), "%d", index);
        cr_assert(list_seek(&cursor, list, index) && list_is(&cursor, bytes_of(text)));
        list_cursor_end(&cursor);
    }
    list_remove(list, 10, count - 20);
    cr_assert_eq(list->count, 20);
    cr_assert_eq(list->chunks, 20);
    list_release(list);
}
