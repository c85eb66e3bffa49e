/* Configuration files: a text is refused with an error, or it is loaded. After CONFIG REWRITE, the
 * file must give the same configuration. */
#include "server/config/config.h"
#include "tests/support/fuzz.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

static void collect(void *arg, const char *name, struct bytes value)
{
    buffer_append_text(arg, name);
    buffer_append_char(arg, '=');
    buffer_append(arg, value.data, value.len);
    buffer_append_char(arg, '\n');
}

static bool load(const char *path, struct buffer *values)
{
    struct error error = { "" };
    if (!config_load(path, 0, NULL, &error)) {
        fuzz_require(error.text[0] != '\0');
        return false;
    }
    config_each(NULL, collect, values);
    return true;
}

/* An include could read any file of this machine. */
static bool has_include(const uint8_t *data, size_t size)
{
    for (size_t i = 0; i + 7 <= size; i++)
        if (strncasecmp((const char *)data + i, "include", 7) == 0)
            return true;
    return false;
}

static void check(const char *path)
{
    struct buffer first = {}, second = {};
    struct error error;
    if (load(path, &first)) {
        fuzz_require(config_rewrite(false, &error) && load(path, &second));
        fuzz_require(bytes_equal(buffer_bytes(&first), buffer_bytes(&second)));
    }
    buffer_free(&first);
    buffer_free(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char folder[] = "/tmp/slotd-fuzz-XXXXXX";
    int before = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (has_include(data, size) || before < 0 || !mkdtemp(folder)) {
        close(before);
        return 0;
    }
    char path[sizeof(folder) + 8];
    snprintf(path, sizeof(path), "%s/conf", folder);
    FILE *file = fopen(path, "wb");
    fuzz_require(file && fwrite(data, 1, size, file) == size && fclose(file) == 0);
    check(path);
    fuzz_require(fchdir(before) == 0);
    close(before);
    unlink(path);
    rmdir(folder);
    return 0;
}
