/* Eight registers are converted at a time in a 64-bit word, or 32 with AVX2 if the processor has
 * it. The AVX2 code touches 4 bytes before and after its 24, so it leaves the last registers to the
 * other code. */
#include "server/type/hll_registers.h"

#include <endian.h>
#include <string.h>

enum { BLOCK = 8, BLOCK_BYTES = 6, WIDE = 32, WIDE_BYTES = 24 };

#if defined(__x86_64__)

#include <immintrin.h>

/* Each 32-bit lane gets three bytes, and spreads their four registers over its four bytes. */
__attribute__((target("avx2"))) static void hll_registers_merge_wide(
    uint8_t *registers, const unsigned char *dense)
{
    const __m256i order = _mm256_setr_epi8(4, 5, 6, -1, 7, 8, 9, -1, 10, 11, 12, -1, 13, 14, 15, -1,
        0, 1, 2, -1, 3, 4, 5, -1, 6, 7, 8, -1, 9, 10, 11, -1);
    for (unsigned i = 0; i < HLL_REGISTERS - WIDE; i += WIDE, dense += WIDE_BYTES) {
        __m256i x = _mm256_shuffle_epi8(_mm256_loadu_si256((const void *)(dense - 4)), order);
        x = (x & _mm256_set1_epi32(0xfff)) |
            (_mm256_slli_epi32(x, 4) & _mm256_set1_epi32(0xfff0000));
        x = (x & _mm256_set1_epi16(0x3f)) | (_mm256_slli_epi16(x, 2) & _mm256_set1_epi16(0x3f00));
        void *at = registers + i;
        _mm256_storeu_si256(at, _mm256_max_epu8(x, _mm256_loadu_si256(at)));
    }
}

/* The multiplications join two registers to 12 bits, and two of those to 24. */
__attribute__((target("avx2"))) static void hll_registers_pack_wide(
    const uint8_t *registers, unsigned char *dense)
{
    const __m256i order = _mm256_broadcastsi128_si256(
        _mm_setr_epi8(0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, -1, -1, -1, -1));
    for (unsigned i = 0; i < HLL_REGISTERS - WIDE; i += WIDE, dense += WIDE_BYTES) {
        __m256i x = _mm256_loadu_si256((const void *)(registers + i));
        x = _mm256_maddubs_epi16(x, _mm256_set1_epi16(1 << 6 << 8 | 1));
        x = _mm256_madd_epi16(x, _mm256_set1_epi32(1 << 12 << 16 | 1));
        x = _mm256_shuffle_epi8(x, order);
        _mm_storeu_si128((void *)dense, _mm256_castsi256_si128(x));
        _mm_storeu_si128((void *)(dense + WIDE_BYTES / 2), _mm256_extracti128_si256(x, 1));
    }
}

#endif

/* The 48 bits of eight registers are spread over a word by moving its upper half, then the upper
 * half of each half, and so on. */
void hll_registers_merge(uint8_t registers[HLL_REGISTERS], const unsigned char *dense)
{
    uint8_t own[HLL_REGISTERS];
    size_t first = 0;
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2")) {
        hll_registers_merge_wide(registers, dense);
        first = HLL_REGISTERS - WIDE;
    }
#endif
    for (size_t i = first; i < HLL_REGISTERS; i += BLOCK) {
        /* Begins two bytes early, in the header at first, so that nothing is read past the end. */
        uint64_t x;
        memcpy(&x, dense + i / BLOCK * BLOCK_BYTES - 2, sizeof(x));
        x = le64toh(x) >> 16;
        x = (x & 0x0000000000ffffff) | (x << 8 & 0x00ffffff00000000);
        x = (x & 0x00000fff00000fff) | (x << 4 & 0x0fff00000fff0000);
        x = (x & 0x003f003f003f003f) | (x << 2 & 0x3f003f003f003f00);
        x = htole64(x);
        memcpy(own + i, &x, BLOCK);
    }
    for (size_t i = first; i < HLL_REGISTERS; i++)
        registers[i] = own[i] > registers[i] ? own[i] : registers[i];
}

void hll_registers_pack(const uint8_t registers[HLL_REGISTERS], unsigned char *dense)
{
    size_t first = 0;
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2")) {
        hll_registers_pack_wide(registers, dense);
        first = HLL_REGISTERS - WIDE;
    }
#endif
    for (size_t i = first; i < HLL_REGISTERS; i += BLOCK) {
        uint64_t x;
        memcpy(&x, registers + i, sizeof(x));
        x = le64toh(x);
        x = (x & 0x003f003f003f003f) | (x >> 2 & 0x0fc00fc00fc00fc0);
        x = (x & 0x00000fff00000fff) | (x >> 4 & 0x00fff00000fff000);
        x = (x & 0x0000000000ffffff) | (x >> 8 & 0x0000ffffff000000);
        x = htole64(x);
        memcpy(dense + i / BLOCK * BLOCK_BYTES, &x, BLOCK_BYTES);
    }
}
