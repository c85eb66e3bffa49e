/* Lines of words: the words of a line, quoted and split again, must be the same. */
#include "common/words.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct words first, second;
    if (!words_split((struct bytes){ (const char *)data, size }, &first))
        return 0;
    struct buffer line = {};
    for (size_t i = 0; i < first.count; i++) {
        words_quote(&line, first.items[i]);
        buffer_append_char(&line, ' ');
    }
    fuzz_require(words_split(buffer_bytes(&line), &second) && second.count == first.count);
    for (size_t i = 0; i < first.count; i++)
        fuzz_require(bytes_equal(first.items[i], second.items[i]));
    words_free(&first);
    words_free(&second);
    buffer_free(&line);
    return 0;
}
