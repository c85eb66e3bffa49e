/* The hash of an element selects a register and has a rank: one more than the number of zero bits
 * that follow. A register keeps the highest rank. The distribution of the ranks gives the estimate
 * (Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", 2017). */
#include "server/type/hyperloglog.h"

#include "common/memory.h"
#include "server/type/hll_registers.h"
#include <endian.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

enum {
    DENSE = 0,
    SPARSE = 1,
    ENCODING_AT = 4,
    COUNT_AT = 8,
    INDEX_BITS = 14,
    RANK_BITS = 64 - INDEX_BITS,
    RANK_MAX = RANK_BITS + 1,
    REGISTER_BITS = 6,
    REGISTER_MAX = 63,
    SHORT_ZEROES_MAX = 64,
    SPARSE_VALUE_MAX = 32,
    SPARSE_VALUES_MAX = 4, /* in one run */
};

static inline unsigned char *hll_octets(const struct buffer *hll)
{
    return (unsigned char *)hll->data;
}

/* ---- The hash: MurmurHash64A with the format's seed ---- */

static inline uint64_t hll_read_64(const char *from)
{
    uint64_t value;
    memcpy(&value, from, sizeof(value));
    return le64toh(value);
}

static uint64_t hll_hash(struct bytes element)
{
    const uint64_t multiplier = UINT64_C(0xc6a4a7935bd1e995), seed = 0xadc83b19;
    uint64_t hash = seed ^ (element.len * multiplier);
    size_t at = 0;
    for (; at + 8 <= element.len; at += 8) {
        uint64_t word = hll_read_64(element.data + at) * multiplier;
        word = (word ^ word >> 47) * multiplier;
        hash = (hash ^ word) * multiplier;
    }
    if (at < element.len) {
        uint64_t rest = 0;
        for (size_t i = 0; at + i < element.len; i++)
            rest |= (uint64_t)(unsigned char)element.data[at + i] << (8 * i);
        hash = (hash ^ rest) * multiplier;
    }
    hash = (hash ^ hash >> 47) * multiplier;
    return hash ^ hash >> 47;
}

/* ---- The header ---- */

bool hll_is_valid(struct bytes bytes)
{
    if (bytes.len < HLL_HEADER || memcmp(bytes.data, "HYLL", 4) != 0)
        return false;
    unsigned char encoding = (unsigned char)bytes.data[ENCODING_AT];
    return encoding == SPARSE || (encoding == DENSE && bytes.len == HLL_DENSE_SIZE);
}

bool hll_is_dense(struct bytes bytes)
{
    return bytes.data[ENCODING_AT] == DENSE;
}

bool hll_cached(struct bytes hll, uint64_t *count)
{
    *count = hll_read_64(hll.data + COUNT_AT);
    return !(*count >> 63);
}

void hll_cache(char *hll, uint64_t count)
{
    for (int i = 0; i < 8; i++)
        hll[COUNT_AT + i] = (char)(count >> (8 * i));
}

void hll_forget_cached(char *hll)
{
    hll[COUNT_AT + 7] = (char)(hll[COUNT_AT + 7] | 0x80);
}

/* ---- Dense registers ---- */

/* A register begins in this byte and usually continues in the next. */
static unsigned hll_dense_get(const unsigned char *registers, unsigned index)
{
    size_t at = index * REGISTER_BITS / 8;
    unsigned shift = index * REGISTER_BITS % 8;
    unsigned pair = registers[at] | (shift > 2 ? (unsigned)registers[at + 1] << 8 : 0);
    return pair >> shift & REGISTER_MAX;
}

static void hll_dense_set(unsigned char *registers, unsigned index, unsigned value)
{
    size_t at = index * REGISTER_BITS / 8;
    unsigned shift = index * REGISTER_BITS % 8;
    registers[at] = (unsigned char)((registers[at] & ~(REGISTER_MAX << shift)) | value << shift);
    if (shift > 2)
        registers[at + 1] = (unsigned char)((registers[at + 1] & ~(REGISTER_MAX >> (8 - shift))) |
                                            value >> (8 - shift));
}

static enum hll_outcome hll_dense_raise(unsigned char *registers, unsigned index, unsigned value)
{
    if (hll_dense_get(registers, index) >= value)
        return HLL_UNCHANGED;
    hll_dense_set(registers, index, value);
    return HLL_CHANGED;
}

/* ---- Sparse runs ---- */

struct hll_run {
    unsigned value;  /* of all its registers */
    unsigned length; /* registers */
    unsigned bytes;  /* of its encoding, 1 or 2 */
};

/* Reads a run. If the second byte of an encoding is missing at the end, it counts as zero. */
static struct hll_run hll_run_read(const unsigned char *at, const unsigned char *end)
{
    if (*at & 0x80)
        return (struct hll_run){ (*at >> 2 & 0x1f) + 1, (*at & 3) + 1, 1 };
    if (!(*at & 0x40))
        return (struct hll_run){ 0, (*at & 0x3f) + 1, 1 };
    unsigned low = at + 1 < end ? at[1] : 0;
    return (struct hll_run){ 0, ((*at & 0x3fu) << 8 | low) + 1, 2 };
}

static unsigned char *hll_put_zeroes(unsigned char *at, unsigned length)
{
    if (length > SHORT_ZEROES_MAX)
        *at++ = (unsigned char)(0x40 | (length - 1) >> 8);
    *at++ = (unsigned char)(length - 1);
    return at;
}

static unsigned char *hll_put_values(unsigned char *at, unsigned value, unsigned length)
{
    *at++ = (unsigned char)(0x80 | (value - 1) << 2 | (length - 1));
    return at;
}

static unsigned char *hll_put_run(unsigned char *at, unsigned value, unsigned length)
{
    if (length == 0)
        return at;
    return value == 0 ? hll_put_zeroes(at, length) : hll_put_values(at, value, length);
}

typedef void run_fn(void *arg, unsigned first, struct hll_run run);

/* Calls visit for each run with its first register. False: the runs do not have 16384 registers in
 * total; runs beyond that are not visited. */
static bool hll_for_each_run(struct bytes hll, run_fn *visit, void *arg)
{
    const unsigned char *at = (const unsigned char *)hll.data + HLL_HEADER;
    const unsigned char *end = (const unsigned char *)hll.data + hll.len;
    unsigned first = 0;
    while (at < end) {
        struct hll_run run = hll_run_read(at, end);
        if (run.length > HLL_REGISTERS - first)
            return false;
        visit(arg, first, run);
        first += run.length;
        at += run.bytes;
    }
    return first == HLL_REGISTERS;
}

static void hll_fill_dense(void *arg, unsigned first, struct hll_run run)
{
    unsigned char *registers = arg;
    for (unsigned i = 0; run.value > 0 && i < run.length; i++)
        hll_dense_set(registers, first + i, run.value);
}

enum hll_outcome hll_make_dense(struct buffer *hll)
{
    if (hll_is_dense(buffer_bytes(hll)))
        return HLL_UNCHANGED;
    unsigned char dense[HLL_DENSE_SIZE] = {};
    if (!hll_for_each_run(buffer_bytes(hll), hll_fill_dense, dense + HLL_HEADER))
        return HLL_CORRUPT;
    memcpy(dense, hll->data, HLL_HEADER);
    dense[ENCODING_AT] = DENSE;
    hll->len = 0;
    buffer_append(hll, dense, sizeof(dense));
    return HLL_CHANGED;
}

/* Merges neighbouring runs with the same value if the result fits into one run. Only looks at the
 * runs around a change. */
static void hll_merge_neighbours(struct buffer *hll, size_t from)
{
    enum { LOOKED_AT = 5 };
    size_t at = from;
    for (int looks = 0; looks < LOOKED_AT && at < hll->len; looks++) {
        const unsigned char *end = hll_octets(hll) + hll->len;
        struct hll_run run = hll_run_read(hll_octets(hll) + at, end);
        struct hll_run next = {};
        if (run.value > 0 && at + 1 < hll->len)
            next = hll_run_read(hll_octets(hll) + at + 1, end);
        if (next.value == 0 || next.value != run.value ||
            run.length + next.length > SPARSE_VALUES_MAX) {
            at += run.bytes;
            continue;
        }
        hll_put_values(hll_octets(hll) + at, run.value, run.length + next.length);
        memmove(hll->data + at + 1, hll->data + at + 2, hll->len - at - 2);
        hll->len--;
    }
}

static enum hll_outcome hll_make_dense_and_raise(struct buffer *hll, unsigned index, unsigned value)
{
    if (hll_make_dense(hll) == HLL_CORRUPT)
        return HLL_CORRUPT;
    hll_dense_raise(hll_octets(hll) + HLL_HEADER, index, value);
    return HLL_CHANGED;
}

/* Replaces the `old` bytes at `at` by `codes`. */
static void hll_splice(
    struct buffer *hll, size_t at, size_t old, const unsigned char *codes, size_t count)
{
    buffer_reserve(hll, count);
    memmove(hll->data + at + count, hll->data + at + old, hll->len - at - old);
    memcpy(hll->data + at, codes, count);
    hll->len += count - old;
}

/* The registers of the eight runs at this offset, or 0 unless there are eight of one byte each. */
static unsigned hll_measure_eight_runs(const struct buffer *hll, size_t at)
{
    const uint64_t ones = 0x0101010101010101, even_bytes = 0x00ff00ff00ff00ff;
    if (at + 8 > hll->len)
        return 0;
    uint64_t codes = hll_read_64(hll->data + at), is_value = codes >> 7 & ones;
    if (codes >> 6 & ~is_value & ones)
        return 0;
    uint64_t lengths = (codes & (ones * 0x3f - is_value * 0x3c)) + ones;
    uint64_t pairs = (lengths & even_bytes) + (lengths >> 8 & even_bytes);
    return (unsigned)(pairs * 0x0001000100010001 >> 48);
}

/* Where a run begins, where the one before it begins, and its first register. */
struct hll_place {
    size_t at, before;
    unsigned first;
};

static const struct hll_place FIRST_RUN = { HLL_HEADER, HLL_HEADER, 0 };

/* Searches from the run *from on, and sets that to a run which the change does not move, so that
 * the search for a higher register can begin there. */
static enum hll_outcome hll_sparse_raise(
    struct buffer *hll, struct hll_place *from, unsigned index, unsigned value, size_t sparse_max)
{
    if (value > SPARSE_VALUE_MAX)
        return hll_make_dense_and_raise(hll, index, value);
    const unsigned char *end = hll_octets(hll) + hll->len;
    size_t at = from->at, before = from->before;
    unsigned first = from->first;
    struct hll_place previous = FIRST_RUN;
    struct hll_run run = {};
    while (at < hll->len) {
        unsigned eight = hll_measure_eight_runs(hll, at);
        if (eight > 0 && index >= first + eight) {
            previous = (struct hll_place){ at, before, first };
            before = at + 7;
            at += 8;
            first += eight;
            continue;
        }
        run = hll_run_read(hll_octets(hll) + at, end);
        if (index < first + run.length)
            break;
        previous = (struct hll_place){ at, before, first };
        before = at;
        at += run.bytes;
        first += run.length;
    }
    *from = previous;
    if (at + run.bytes > hll->len || run.length == 0)
        return HLL_CORRUPT;
    if (run.value >= value)
        return HLL_UNCHANGED;
    unsigned char codes[6], *put = codes;
    put = hll_put_run(put, run.value, index - first);
    put = hll_put_run(put, value, 1);
    put = hll_put_run(put, run.value, first + run.length - 1 - index);
    size_t count = (size_t)(put - codes);
    if (count > run.bytes && hll->len + count - run.bytes > sparse_max)
        return hll_make_dense_and_raise(hll, index, value);
    hll_splice(hll, at, run.bytes, codes, count);
    hll_merge_neighbours(hll, before);
    hll_forget_cached(hll->data);
    return HLL_CHANGED;
}

/* ---- Making and adding ---- */

void hll_create(struct buffer *hll)
{
    unsigned char empty[HLL_HEADER + 2] = { 'H', 'Y', 'L', 'L', SPARSE };
    hll_put_zeroes(empty + HLL_HEADER, HLL_REGISTERS);
    buffer_append(hll, empty, sizeof(empty));
}

enum hll_outcome hll_add(struct buffer *hll, struct bytes element, size_t sparse_max)
{
    uint64_t hash = hll_hash(element);
    unsigned index = hash % HLL_REGISTERS;
    uint64_t rest = hash >> INDEX_BITS | UINT64_C(1) << RANK_BITS;
    unsigned value = (unsigned)__builtin_ctzll(rest) + 1;
    if (hll_is_dense(buffer_bytes(hll)))
        return hll_dense_raise(hll_octets(hll) + HLL_HEADER, index, value);
    struct hll_place from = FIRST_RUN;
    return hll_sparse_raise(hll, &from, index, value, sparse_max);
}

/* ---- Merging ---- */

static void hll_raise_run(void *arg, unsigned first, struct hll_run run)
{
    uint8_t *registers = arg;
    for (unsigned i = first; run.value > 0 && i < first + run.length; i++)
        if (registers[i] < run.value)
            registers[i] = (uint8_t)run.value;
}

bool hll_merge(uint8_t registers[HLL_REGISTERS], struct bytes hll)
{
    if (!hll_is_dense(hll))
        return hll_for_each_run(hll, hll_raise_run, registers);
    hll_registers_merge(registers, (const unsigned char *)hll.data + HLL_HEADER);
    return true;
}

bool hll_raise_all(struct buffer *hll, const uint8_t registers[HLL_REGISTERS], size_t sparse_max)
{
    struct hll_place from = FIRST_RUN;
    for (unsigned i = 0; i < HLL_REGISTERS; i++) {
        if (registers[i] == 0)
            continue;
        if (hll_is_dense(buffer_bytes(hll)))
            break;
        if (hll_sparse_raise(hll, &from, i, registers[i], sparse_max) == HLL_CORRUPT)
            return false;
    }
    if (hll_is_dense(buffer_bytes(hll)))
        hll_registers_pack(registers, hll_octets(hll) + HLL_HEADER);
    return true;
}

/* ---- Counting ---- */

/* How many registers have each value. */
struct hll_histogram {
    unsigned of[REGISTER_MAX + 1];
};

static double hll_sigma(double x)
{
    if (x == 1)
        return INFINITY;
    double before, weight = 1, sum = x;
    do {
        before = sum;
        x *= x;
        sum += x * weight;
        weight += weight;
    } while (before != sum);
    return sum;
}

static double hll_tau(double x)
{
    if (x == 0 || x == 1)
        return 0;
    double before, weight = 1, sum = 1 - x;
    do {
        before = sum;
        x = sqrt(x);
        weight *= 0.5;
        sum -= (1 - x) * (1 - x) * weight;
    } while (before != sum);
    return sum / 3;
}

static uint64_t hll_estimate(const struct hll_histogram *histogram)
{
    const double alpha = 0.721347520444481703680; /* 1 / (2 ln 2) */
    const double m = HLL_REGISTERS;
    double z = m * hll_tau((m - histogram->of[RANK_MAX]) / m);
    for (int value = RANK_BITS; value >= 1; value--)
        z = (z + histogram->of[value]) * 0.5;
    z += m * hll_sigma(histogram->of[0] / m);
    return (uint64_t)llroundl(alpha * m * m / z);
}

static void hll_count_run(void *arg, unsigned first, struct hll_run run)
{
    struct hll_histogram *histogram = arg;
    histogram->of[run.value] += run.length;
}

bool hll_count(struct bytes hll, uint64_t *count)
{
    if (hll_is_dense(hll)) {
        uint8_t registers[HLL_REGISTERS] = {};
        hll_merge(registers, hll);
        *count = hll_count_registers(registers);
        return true;
    }
    struct hll_histogram histogram = {};
    if (!hll_for_each_run(hll, hll_count_run, &histogram))
        return false;
    *count = hll_estimate(&histogram);
    return true;
}

/* Neighbouring registers are often equal. With a single histogram, each increment would wait for
 * the one before it. */
uint64_t hll_count_registers(const uint8_t registers[HLL_REGISTERS])
{
    enum { BLOCK = 8 };
    struct hll_histogram parts[BLOCK] = {};
    for (unsigned i = 0; i < HLL_REGISTERS; i += BLOCK)
        for (unsigned k = 0; k < BLOCK; k++)
            parts[k].of[registers[i + k] & REGISTER_MAX]++;
    for (unsigned k = 1; k < BLOCK; k++)
        for (unsigned value = 0; value <= REGISTER_MAX; value++)
            parts[0].of[value] += parts[k].of[value];
    return hll_estimate(&parts[0]);
}

/* ---- For debugging ---- */

bool hll_describe(struct bytes hll, struct buffer *out)
{
    if (hll.len > HLL_HEADER + 2 * HLL_REGISTERS)
        return false;
    const unsigned char *at = (const unsigned char *)hll.data + HLL_HEADER;
    const unsigned char *end = (const unsigned char *)hll.data + hll.len;
    while (at < end) {
        struct hll_run run = hll_run_read(at, end);
        if (out->len > 0)
            buffer_append_char(out, ' ');
        if (run.value > 0)
            buffer_printf(out, "v:%u,%u", run.value, run.length);
        else
            buffer_printf(out, "%c:%u", run.bytes == 1 ? 'z' : 'Z', run.length);
        at += run.bytes;
    }
    return true;
}

static const char *hll_test_registers(void)
{
    unsigned char registers[HLL_DENSE_SIZE - HLL_HEADER] = {};
    uint8_t wanted[HLL_REGISTERS] = {};
    uint64_t random = 88172645463325252u;
    for (int i = 0; i < 4 * HLL_REGISTERS; i++) {
        random ^= random << 13, random ^= random >> 7, random ^= random << 17;
        unsigned index = random % HLL_REGISTERS, value = random >> 40 & REGISTER_MAX;
        wanted[index] = (uint8_t)value;
        hll_dense_set(registers, index, value);
    }
    for (unsigned i = 0; i < HLL_REGISTERS; i++)
        if (hll_dense_get(registers, i) != wanted[i])
            return "a register does not hold the value written to it";
    return NULL;
}

/* The usual error is 0.8 %; five times that does not occur. */
static bool hll_is_near(uint64_t count, uint64_t truth)
{
    double allowed = 5 * 1.04 / sqrt(HLL_REGISTERS) * (double)truth + 1;
    return fabs((double)count - (double)truth) <= allowed;
}

static const char *hll_test_counts(struct buffer *sparse, struct buffer *dense)
{
    enum { ELEMENTS = 200000, SPARSE_MAX = 3000 };
    hll_create(sparse);
    hll_create(dense);
    hll_make_dense(dense);
    uint64_t next = 1;
    for (uint64_t i = 1; i <= ELEMENTS; i++) {
        struct bytes element = { (const char *)&i, sizeof(i) };
        if (hll_add(sparse, element, SPARSE_MAX) != hll_add(dense, element, SPARSE_MAX))
            return "the sparse and the dense form disagree about an element";
        if (i != next)
            continue;
        uint64_t counts[2];
        if (!hll_count(buffer_bytes(sparse), &counts[0]) ||
            !hll_count(buffer_bytes(dense), &counts[1]) || counts[0] != counts[1])
            return "the sparse and the dense form count differently";
        if (!hll_is_near(counts[0], i))
            return "the estimate is too far from the actual count";
        next *= 10;
    }
    return NULL;
}

const char *hll_self_test(void)
{
    struct buffer sparse = {}, dense = {};
    const char *wrong = hll_test_registers();
    if (!wrong)
        wrong = hll_test_counts(&sparse, &dense);
    buffer_free(&sparse);
    buffer_free(&dense);
    return wrong;
}
