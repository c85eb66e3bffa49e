/* What all fuzz targets need. The fuzzer calls LLVMFuzzerTestOneInput with input after input, and
 * counts it as a failure when the process crashes. */
#ifndef TESTS_SUPPORT_FUZZ_H
#define TESTS_SUPPORT_FUZZ_H

#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Ends the process if the condition is false. It must hold for every input. */
static inline void fuzz_require(bool condition)
{
    if (!condition)
        abort();
}

#endif
