/* SHA-1 digests: the examples of FIPS 180, and the cache of the last digests. */
#include "server/script/sha1.h"

#include "common/buffer.h"
#include <criterion/criterion.h>
#include <string.h>

Test(sha1, gives_the_digests_of_the_standard)
{
    static const struct {
        const char *text, *digest;
    } rows[] = { { "", "da39a3ee5e6b4b0d3255bfef95601890afd80709" },
        { "abc", "a9993e364706816aba3e25717850c26c9cd0d89d" },
        { "abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq",
            "84983e441c3bd26ebaae4aa1f95129e5e54670f1" } };
    char hex[SHA1_HEX + 1];
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        sha1_hex(bytes_of(rows[i].text), hex);
        cr_expect_str_eq(hex, rows[i].digest);
    }
    char thousand[1000]; /* the text is a million times "a" */
    struct buffer all = {};
    memset(thousand, 'a', sizeof(thousand));
    for (int i = 0; i < 1000; i++)
        buffer_append(&all, thousand, sizeof(thousand));
    sha1_hex(buffer_bytes(&all), hex);
    cr_expect_str_eq(hex, "34aa973cd4c4daa4f61eeb2bdbad27316534016f");
    buffer_free(&all);
}

/* Texts of all lengths, those that are too long for the cache included. Each text is asked for
 * twice; then others of the same length take its place. */
Test(sha1, the_cache_gives_the_same_digests)
{
    static char text[1100];
    char hex[SHA1_HEX + 1], cached[SHA1_HEX + 1];
    for (int round = 0; round < 4; round++) {
        memset(text, 'a' + round / 2, sizeof(text));
        for (size_t len = 0; len < sizeof(text); len += len < 20 || len > 990 ? 1 : 97) {
            struct bytes view = { text, len };
            sha1_hex(view, hex);
            sha1_hex_cached(view, cached);
            cr_assert_str_eq(cached, hex, "%zu bytes", len);
        }
    }
}
