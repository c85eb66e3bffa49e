/* Listpacks, compared with a plain array of strings under random changes; and their bytes, which
 * redis-server has dumped or which are damaged. */
#include "server/type/listpack.h"

#include "common/memory.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

enum { STRINGS_MAX = 64, STEPS = 20000 };

struct expected {
    char *text[STRINGS_MAX];
    size_t len[STRINGS_MAX];
    size_t count;
};

static void expected_insert(struct expected *expected, size_t at, struct bytes value)
{
    memmove(&expected->text[at + 1], &expected->text[at], (expected->count - at) * sizeof(char *));
    memmove(&expected->len[at + 1], &expected->len[at], (expected->count - at) * sizeof(size_t));
    expected->text[at] = memory_copy(value.data, value.len);
    expected->len[at] = value.len;
    expected->count++;
}

static void expected_remove(struct expected *expected, size_t at)
{
    free(expected->text[at]);
    expected->count--;
    memmove(&expected->text[at], &expected->text[at + 1], (expected->count - at) * sizeof(char *));
    memmove(&expected->len[at], &expected->len[at + 1], (expected->count - at) * sizeof(size_t));
}

static void expect_equal(const struct listpack *pack, const struct expected *expected)
{
    cr_assert(listpack_is_valid(listpack_bytes(pack)));
    cr_assert_eq(listpack_count(pack), expected->count);
    char scratch[NUMBER_TEXT_MAX];
    const unsigned char *at = listpack_first(pack);
    for (size_t i = 0; i < expected->count; i++, at = listpack_next(pack, at)) {
        struct bytes value = { expected->text[i], expected->len[i] };
        cr_assert_not_null(at);
        cr_assert(bytes_equal(listpack_get(at, scratch), value));
        cr_assert(listpack_is(at, value));
        cr_assert_eq(listpack_seek(pack, (long)i), at);
        cr_assert_eq(listpack_seek(pack, (long)i - (long)expected->count), at);
    }
    cr_assert_null(at);
    at = listpack_last(pack);
    for (size_t i = expected->count; i-- > 0; at = listpack_previous(pack, at))
        cr_assert(bytes_equal(
            listpack_get(at, scratch), ((struct bytes){ expected->text[i], expected->len[i] })));
    cr_assert_null(at);
}

/* Strings and integers of every width. */
static struct bytes random_element(unsigned *seed, char *memory)
{
    static const int64_t edges[] = { 0, 127, 128, -1, -4096, 4095, -4097, 4096, INT16_MIN,
        INT16_MAX, INT16_MAX + 1, -(1 << 23), (1 << 23) - 1, 1 << 23, INT32_MIN, INT32_MAX,
        (int64_t)INT32_MAX + 1, INT64_MIN, INT64_MAX };
    static const size_t lens[] = { 0, 1, 20, 21, 63, 64, 100, 125, 126, 127, 4095, 4096, 5000,
        17000 };
    if (rand_r(seed) % 2)
        return (struct bytes){ memory,
            number_format(
                memory, edges[(size_t)rand_r(seed) % (sizeof(edges) / sizeof(edges[0]))]) };
    size_t len = lens[(size_t)rand_r(seed) % (sizeof(lens) / sizeof(lens[0]))];
    memset(memory, 'a' + rand_r(seed) % 26, len);
    return (struct bytes){ memory, len };
}

Test(listpack, random_changes_give_the_same_as_a_plain_array)
{
    struct expected expected = {};
    struct listpack *pack = listpack_create();
    char *memory = memory_alloc(20000);
    unsigned seed = 7;
    const int steps = test_amount(STEPS, STEPS / 5);
    for (int step = 0; step < steps; step++) {
        struct bytes value = random_element(&seed, memory);
        size_t at = expected.count ? (size_t)rand_r(&seed) % expected.count : 0;
        const unsigned char *place = listpack_seek(pack, (long)at), *added;
        switch (rand_r(&seed) % 4) {
        case 0:
            if (expected.count + 1 < STRINGS_MAX) {
                pack = listpack_insert(pack, place, value, &added);
                cr_assert(listpack_is(added, value));
                expected_insert(&expected, at, value);
            }
            break;
        case 1:
            if (expected.count + 1 < STRINGS_MAX) {
                pack = listpack_append(pack, value);
                expected_insert(&expected, expected.count, value);
            }
            break;
        case 2:
            if (place) {
                pack = listpack_replace(pack, &place, value);
                cr_assert(listpack_is(place, value));
                expected_insert(&expected, at, value);
                expected_remove(&expected, at + 1);
            }
            break;
        default:
            for (size_t count = (size_t)rand_r(&seed) % 3; place && count > 0; count--) {
                pack = listpack_remove(pack, &place, 1);
                expected_remove(&expected, at);
                cr_assert_eq(place == NULL, at == expected.count);
            }
        }
        if (step % 16 == 0)
            expect_equal(pack, &expected);
    }
    expect_equal(pack, &expected);
    while (expected.count)
        expected_remove(&expected, 0);
    free(memory);
    listpack_free(pack);
}

Test(listpack, bytes_are_those_of_redis)
{
    /* The payload of RPUSH l a 1 -1 5000 hello, behind the quicklist's head. */
    static const char bytes[] = "\x1a\x00\x00\x00\x05\x00\x81"
                                "a\x02\x01\x01\xdf\xff\x02\xf1\x88\x13\x03\x85hello\x06\xff";
    cr_assert(listpack_is_valid((struct bytes){ bytes, sizeof(bytes) - 1 }));
    struct listpack *pack = listpack_create();
    static const char *const words[] = { "a", "1", "-1", "5000", "hello" };
    for (size_t i = 0; i < 5; i++)
        pack = listpack_append(pack, bytes_of(words[i]));
    cr_assert(bytes_equal(listpack_bytes(pack), ((struct bytes){ bytes, sizeof(bytes) - 1 })));
    listpack_free(pack);
}

Test(listpack, find_skips_and_remove_reaches_the_end)
{
    struct listpack *pack = listpack_create();
    for (int i = 0; i < 10; i++)
        pack = listpack_append_integer(pack, i);
    for (int i = 0; i < 10; i++)
        pack = listpack_append(pack, BYTES("x"));
    const unsigned char *first = listpack_first(pack);
    cr_assert_eq(listpack_find(pack, first, BYTES("4"), 1), listpack_seek(pack, 4));
    cr_assert_null(listpack_find(pack, first, BYTES("5"), 1)); /* at an odd place */
    cr_assert_null(listpack_find(pack, first, BYTES("04"), 0));
    cr_assert_eq(listpack_count(pack), 20);
    cr_assert_eq(listpack_find(pack, listpack_first(pack), BYTES("x"), 0), listpack_seek(pack, 10));
    const unsigned char *at = listpack_seek(pack, 5);
    pack = listpack_remove(pack, &at, 100);
    cr_assert_null(at);
    cr_assert_eq(listpack_count(pack), 5);
    listpack_free(pack);
}

Test(listpack, may_have_more_elements_than_the_header_can_count)
{
    /* Most are written directly: with valgrind, each append copies the whole listpack. */
    enum { HEADER = 6, FIRST = 65500 };
    static char bytes[HEADER + 2 * FIRST + 1];
    memset(bytes, 1, sizeof(bytes)); /* the integer 1 and its length */
    bytes[sizeof(bytes) - 1] = '\xff';
    listpack_set_header((struct listpack *)bytes, sizeof(bytes), FIRST);
    struct listpack *pack = listpack_from((struct bytes){ bytes, sizeof(bytes) });
    for (int i = FIRST; i < 66000; i++)
        pack = listpack_append_integer(pack, 1);
    cr_assert_eq(listpack_count(pack), 66000);
    cr_assert(listpack_is_valid(listpack_bytes(pack)));
    const unsigned char *at = listpack_seek(pack, 100);
    pack = listpack_remove(pack, &at, 6000);
    cr_assert_eq(listpack_count(pack), 60000);
    cr_assert_not_null(listpack_seek(pack, 59999));
    cr_assert_null(listpack_seek(pack, 60000));
    listpack_free(pack);
}

/* Every byte gets every value in turn, and the listpack is cut at every length. Nothing may be read
 * beyond its end (the address sanitizer checks this). */
Test(listpack, damaged_bytes_are_refused_or_can_be_walked)
{
    struct listpack *pack = listpack_create();
    char memory[200];
    memset(memory, 'z', sizeof(memory));
    pack = listpack_append(pack, BYTES("short"));
    pack = listpack_append(pack, (struct bytes){ memory, sizeof(memory) });
    pack = listpack_append_integer(pack, 123456789012);
    pack = listpack_append_integer(pack, -70000);
    size_t size = listpack_size(pack);
    for (size_t i = 0; i < size * 256; i++) {
        char *bad = memory_copy(pack->bytes, size);
        bad[i / 256] = (char)(i % 256);
        if (listpack_is_valid((struct bytes){ bad, size })) {
            struct listpack *walked = listpack_from((struct bytes){ bad, size });
            size_t count = 0;
            for (const unsigned char *at = listpack_first(walked); at;
                at = listpack_next(walked, at))
                count++;
            cr_assert_eq(count, listpack_count(walked));
            listpack_free(walked);
        }
        free(bad);
    }
    for (size_t len = 0; len < size; len++) {
        char *piece = memory_copy(pack->bytes, len);
        cr_assert_not(listpack_is_valid((struct bytes){ piece, len }));
        free(piece);
    }
    listpack_free(pack);
}
