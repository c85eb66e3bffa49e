/* Works on 64 bits at a time. Counting uses AVX2 and the popcnt instruction if the processor has
 * them. The loops that combine strings are simple enough for the compiler to vectorize. */
#include "server/type/bitmap.h"

#include <string.h>
#if defined(__x86_64__)
#include <immintrin.h>
#endif

enum { WORD = sizeof(uint64_t), WORD_BITS = 64 };

/* Loads 8 bytes; the first becomes the highest. */
static inline uint64_t bitmap_load_word(const char *from)
{
    uint64_t word;
    memcpy(&word, from, WORD);
    return __builtin_bswap64(word);
}

/* ---- Counting ---- */

static inline __attribute__((always_inline)) int64_t bitmap_count_words(struct bytes bytes)
{
    int64_t sums[4] = {};
    size_t i = 0;
    for (; i + 4 * WORD <= bytes.len; i += 4 * WORD) {
        uint64_t words[4];
        memcpy(words, bytes.data + i, sizeof(words));
        for (int k = 0; k < 4; k++)
            sums[k] += __builtin_popcountll(words[k]);
    }
    int64_t sum = sums[0] + sums[1] + sums[2] + sums[3];
    while (i < bytes.len) {
        size_t part = bytes.len - i < WORD ? bytes.len - i : WORD;
        uint64_t word = 0;
        memcpy(&word, bytes.data + i, part);
        sum += __builtin_popcountll(word);
        i += part;
    }
    return sum;
}

#if defined(__x86_64__)
#define BITMAP_HAS_POPCNT __builtin_cpu_supports("popcnt")
__attribute__((target("popcnt")))
#else
#define BITMAP_HAS_POPCNT true
#endif
static int64_t bitmap_count_with_popcnt(struct bytes bytes)
{
    return bitmap_count_words(bytes);
}

#if defined(__x86_64__)
/* Looks up the count of each half of a byte in a table, for 32 bytes at a time. A round has so few
 * steps that the sum for a byte can't overflow. */
__attribute__((target("avx2,popcnt"))) static int64_t bitmap_count_with_avx2(struct bytes bytes)
{
    enum { ROUND = 8 * sizeof(__m256i) };
    const __m256i half = _mm256_set1_epi8(15), zero = _mm256_setzero_si256();
    const __m256i counts =
        _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
    __m256i sums = zero;
    for (; bytes.len >= ROUND; bytes.data += ROUND, bytes.len -= ROUND) {
        __m256i round = zero;
        for (size_t i = 0; i < ROUND; i += sizeof(__m256i)) {
            __m256i x = _mm256_loadu_si256((const void *)(bytes.data + i));
            round = _mm256_add_epi8(round, _mm256_shuffle_epi8(counts, x & half));
            round =
                _mm256_add_epi8(round, _mm256_shuffle_epi8(counts, _mm256_srli_epi16(x, 4) & half));
        }
        sums += _mm256_sad_epu8(round, zero);
    }
    return sums[0] + sums[1] + sums[2] + sums[3] + bitmap_count_words(bytes);
}
#endif

int64_t bitmap_count(struct bytes bytes)
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2"))
        return bitmap_count_with_avx2(bytes);
#endif
    return BITMAP_HAS_POPCNT ? bitmap_count_with_popcnt(bytes) : bitmap_count_words(bytes);
}

/* The bits of the byte from its bit `first` to its bit `last`. */
static inline unsigned bitmap_byte_part(char byte, unsigned first, unsigned last)
{
    return (unsigned char)byte & (0xffu >> first) & (0xffu << (7 - last));
}

int64_t bitmap_count_range(struct bytes bytes, int64_t first, int64_t last)
{
    size_t from = (size_t)first / 8, to = (size_t)last / 8;
    unsigned low = first % 8, high = last % 8;
    if (from == to)
        return __builtin_popcount(bitmap_byte_part(bytes.data[from], low, high));
    return __builtin_popcount(bitmap_byte_part(bytes.data[from], low, 7)) +
           bitmap_count((struct bytes){ bytes.data + from + 1, to - from - 1 }) +
           __builtin_popcount(bitmap_byte_part(bytes.data[to], 0, high));
}

/* ---- Finding ---- */

/* The first byte at or after `at` that is not `skipped`; bytes.len if there is none. */
static size_t bitmap_skip_bytes(struct bytes bytes, size_t at, unsigned char skipped)
{
    uint64_t pattern = skipped ? UINT64_MAX : 0;
    while (at + WORD <= bytes.len && bitmap_load_word(bytes.data + at) == pattern)
        at += WORD;
    while (at < bytes.len && (unsigned char)bytes.data[at] == skipped)
        at++;
    return at;
}

int64_t bitmap_find(struct bytes bytes, int64_t first, int64_t last, bool bit)
{
    unsigned char skipped = bit ? 0 : 0xff;
    size_t at = (size_t)first / 8;
    bytes.len = (size_t)last / 8 + 1;
    unsigned wanted = ((unsigned char)bytes.data[at] ^ skipped) & (0xffu >> (first % 8));
    if (!wanted) {
        at = bitmap_skip_bytes(bytes, at + 1, skipped);
        if (at == bytes.len)
            return -1;
        wanted = (unsigned char)bytes.data[at] ^ skipped;
    }
    int64_t found = (int64_t)at * 8 + __builtin_clz(wanted) - 24;
    return found <= last ? found : -1;
}

/* ---- Joining ---- */

/* Combines the bytes of one more source with `to`, which has `len` bytes. */
static void bitmap_join_source(
    enum bitmap_operation operation, struct bytes source, char *restrict to, size_t len)
{
    const char *restrict from = source.data;
    switch (operation) {
    case BITMAP_AND:
    case BITMAP_ANDOR:
        for (size_t i = 0; i < source.len; i++)
            to[i] &= from[i];
        memset(to + source.len, 0, len - source.len);
        break;
    case BITMAP_OR:
        for (size_t i = 0; i < source.len; i++)
            to[i] |= from[i];
        break;
    case BITMAP_XOR:
        for (size_t i = 0; i < source.len; i++)
            to[i] ^= from[i];
        break;
    default: /* BITMAP_DIFF and BITMAP_DIFF1 */
        for (size_t i = 0; i < source.len; i++)
            to[i] &= (char)~from[i];
    }
}

/* Works in blocks, so that the bits that were seen so far need no allocation. */
static void bitmap_join_one(const struct bytes *sources, size_t count, char *out, size_t len)
{
    enum { BLOCK = 4096 };
    memset(out, 0, len);
    for (size_t at = 0; at < len; at += BLOCK) {
        char seen[BLOCK] = {}, *restrict once = out + at;
        for (size_t source = 0; source < count; source++) {
            size_t left = sources[source].len > at ? sources[source].len - at : 0;
            size_t part = left < BLOCK ? left : BLOCK;
            for (size_t i = 0; i < part; i++) {
                char bits = sources[source].data[at + i];
                once[i] = (char)((once[i] & ~bits) | (bits & ~seen[i]));
                seen[i] |= bits;
            }
        }
    }
}

void bitmap_join(enum bitmap_operation operation, const struct bytes *sources, size_t count,
    char *out, size_t len)
{
    if (operation == BITMAP_ONE) {
        bitmap_join_one(sources, count, out, len);
        return;
    }
    if (operation == BITMAP_DIFF1 || operation == BITMAP_ANDOR) {
        bitmap_join(BITMAP_OR, sources + 1, count - 1, out, len);
        bitmap_join_source(operation, sources[0], out, len);
        return;
    }
    if (sources[0].len > 0)
        memcpy(out, sources[0].data, sources[0].len);
    memset(out + sources[0].len, 0, len - sources[0].len);
    if (operation == BITMAP_NOT)
        for (size_t i = 0; i < len; i++)
            out[i] = (char)~out[i];
    for (size_t source = 1; source < count; source++)
        bitmap_join_source(operation, sources[source], out, len);
}

/* ---- Fields ---- */

typedef unsigned __int128 window; /* a field of 64 bits that begins within a byte covers nine */

enum { WINDOW_BYTES = 9, WINDOW_BITS = 72 };

static inline uint64_t bitmap_mask(unsigned bits)
{
    return bits == WORD_BITS ? UINT64_MAX : (UINT64_C(1) << bits) - 1;
}

static window bitmap_read_window(struct bytes bytes, size_t at)
{
    unsigned char raw[WINDOW_BYTES] = {};
    if (at < bytes.len)
        memcpy(raw, bytes.data + at, bytes.len - at < WINDOW_BYTES ? bytes.len - at : WINDOW_BYTES);
    window value = 0;
    for (int i = 0; i < WINDOW_BYTES; i++)
        value = value << 8 | raw[i];
    return value;
}

uint64_t bitmap_field_read(struct bytes bytes, uint64_t offset, unsigned bits, bool is_signed)
{
    unsigned shift = WINDOW_BITS - (unsigned)(offset % 8) - bits;
    uint64_t value = (uint64_t)(bitmap_read_window(bytes, offset / 8) >> shift) & bitmap_mask(bits);
    if (is_signed && value >> (bits - 1))
        value |= ~bitmap_mask(bits);
    return value;
}

void bitmap_field_write(char *data, size_t len, uint64_t offset, unsigned bits, uint64_t value)
{
    size_t at = offset / 8;
    unsigned shift = WINDOW_BITS - (unsigned)(offset % 8) - bits;
    window field = bitmap_read_window((struct bytes){ data, len }, at);
    field &= ~((window)bitmap_mask(bits) << shift);
    field |= (window)(value & bitmap_mask(bits)) << shift;
    size_t touched = (offset % 8 + bits + 7) / 8;
    for (size_t i = 0; i < touched && at + i < len; i++)
        data[at + i] = (char)(field >> (WINDOW_BITS - 8 - 8 * i));
}

bool bitmap_field_add(uint64_t value, int64_t by, unsigned bits, bool is_signed,
    enum bitmap_overflow overflow, uint64_t *sum)
{
    __int128 exact = (is_signed ? (__int128)(int64_t)value : (__int128)value) + by;
    __int128 max = is_signed ? (__int128)bitmap_mask(bits - 1) : (__int128)bitmap_mask(bits);
    __int128 min = is_signed ? -max - 1 : 0;
    bool fits = exact >= min && exact <= max;
    *sum = (uint64_t)exact;
    if (fits)
        return true;
    if (overflow == BITMAP_SATURATE) {
        /* Redis treats a value that is more than 63 bits below the maximum as an overflow
         * upwards. */
        bool above = exact > max ||
                     (is_signed && bits < WORD_BITS && max - (__int128)(int64_t)value > INT64_MAX);
        *sum = (uint64_t)(above ? max : min);
        return false;
    }
    *sum &= bitmap_mask(bits);
    if (is_signed && *sum >> (bits - 1))
        *sum |= ~bitmap_mask(bits);
    return false;
}
