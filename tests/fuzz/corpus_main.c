/* Runs a fuzz target without a fuzzer:
 *
 *     TARGET folder...              on all files of these folders, so `make test` finds it when an
 *                                   old fault comes back; the last file printed is the cause
 *     TARGET -t SECONDS folder...   and then on random changes of these files. Each input is first
 *                                   written to TARGET.last, which stays if the process crashes */
#include "tests/support/fuzz.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct input {
    uint8_t *data;
    size_t size;
};

static struct input *inputs; /* the files */
static size_t input_count;

static void *allocate(void *old, size_t size)
{
    void *data = realloc(old, size);
    if (data == NULL)
        abort();
    return data;
}

static bool run_file(const char *path)
{
    FILE *file = fopen(path, "rb");
    if (file == NULL) {
        fprintf(stderr, "%s: %s\n", path, strerror(errno));
        return false;
    }
    struct input input = {};
    size_t got;
    char piece[4096];
    while ((got = fread(piece, 1, sizeof(piece), file)) > 0) {
        input.data = allocate(input.data, input.size + got);
        memcpy(input.data + input.size, piece, got);
        input.size += got;
    }
    bool ok = ferror(file) == 0;
    fclose(file);
    printf("%s\n", path);
    fflush(stdout);
    if (ok)
        LLVMFuzzerTestOneInput(input.data, input.size);
    inputs = allocate(inputs, (input_count + 1) * sizeof(*inputs));
    inputs[input_count++] = input;
    return ok;
}

static bool run_folder(const char *folder)
{
    struct dirent **entries;
    int found = scandir(folder, &entries, NULL, alphasort);
    if (found < 0) {
        fprintf(stderr, "%s: %s\n", folder, strerror(errno));
        return false;
    }
    bool ok = true;
    for (int i = 0; i < found; i++) {
        if (entries[i]->d_name[0] != '.') {
            char path[4096];
            snprintf(path, sizeof(path), "%s/%s", folder, entries[i]->d_name);
            ok = run_file(path) && ok;
        }
        free(entries[i]);
    }
    free(entries);
    return ok;
}

/* ---- Random inputs ---- */

static size_t below(size_t limit)
{
    return limit > 0 ? (size_t)random() % limit : 0;
}

/* Replaces `removed` bytes at this position with others. */
static void splice(struct input *input, size_t at, size_t removed, const uint8_t *data, size_t size)
{
    struct input changed = { allocate(NULL, input->size - removed + size + 1),
        input->size - removed + size };
    memcpy(changed.data, input->data, at);
    memcpy(changed.data + at, data, size);
    memcpy(changed.data + at + size, input->data + at + removed, input->size - at - removed);
    free(input->data);
    *input = changed;
}

static struct input make_input(void)
{
    struct input from = inputs[below(input_count)],
                 input = { allocate(NULL, from.size + 1), from.size };
    if (from.size > 0)
        memcpy(input.data, from.data, from.size);
    for (size_t i = below(8) + 1; i > 0; i--) {
        struct input other = inputs[below(input_count)];
        size_t at = below(input.size + 1), rest = input.size - at, start = below(other.size);
        uint8_t byte = (uint8_t)random();
        switch (below(4)) {
        case 0:
            splice(&input, at, rest > 0, &byte, 1);
            break;
        case 1:
            splice(&input, at, 0, &byte, 1);
            break;
        case 2:
            splice(&input, at, below(rest < 16 ? rest + 1 : 16), &byte, 0);
            break;
        case 3: /* a piece of another file */
            splice(&input, at, 0, other.data + start, below(other.size - start + 1) % 64);
            break;
        }
    }
    input.data = allocate(input.data, input.size + (input.size == 0)); /* no spare bytes */
    return input;
}

static void run_random(const char *program, long seconds)
{
    char path[4096];
    size_t count = 0;
    const char *seed = getenv("RANDOM_SEED");
    time_t end = time(NULL) + seconds;
    srandom(seed ? (unsigned)atoi(seed) : (unsigned)time(NULL));
    snprintf(path, sizeof(path), "%s.last", program);
    for (; time(NULL) < end; count++) {
        struct input input = make_input();
        FILE *file = fopen(path, "wb");
        if (file == NULL || fwrite(input.data, 1, input.size, file) != input.size ||
            fclose(file) != 0) {
            fprintf(stderr, "%s: %s\n", path, strerror(errno));
            exit(2);
        }
        LLVMFuzzerTestOneInput(input.data, input.size);
        free(input.data);
    }
    remove(path);
    printf("%zu random inputs\n", count);
}

int main(int argc, char **argv)
{
    bool ok = true, random_too = argc > 3 && strcmp(argv[1], "-t") == 0;
    for (int i = random_too ? 3 : 1; i < argc; i++)
        ok = run_folder(argv[i]) && ok;
    if (input_count == 0) {
        fprintf(stderr, "usage: %s [-t seconds] folder...   (folders with at least one input)\n",
            argv[0]);
        return 2;
    }
    printf("%zu inputs\n", input_count);
    if (random_too)
        run_random(argv[0], atol(argv[2]));
    for (size_t i = 0; i < input_count; i++)
        free(inputs[i].data);
    free(inputs);
    return ok ? 0 : 1;
}
