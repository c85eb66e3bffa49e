/* A manifest is a short list of files in the order base, history, increments. The parser is strict:
 * it must not guess which data is loaded and which is deleted. */
#include "server/journal/aof_manifest.h"
#include "common/memory.h"
#include "common/number.h"
#include "common/words.h"
#include <stdio.h>
#include <stdlib.h>

bool aof_name_is_plain(struct bytes name)
{
    return name.len > 0 && name.len <= AOF_NAME_MAX && !bytes_is(name, ".") &&
           !bytes_is(name, "..") && memchr(name.data, '/', name.len) == NULL &&
           memchr(name.data, '\0', name.len) == NULL;
}

void aof_manifest_free(struct aof_manifest *manifest)
{
    free(manifest->files);
    *manifest = (struct aof_manifest){};
}

void aof_manifest_copy(struct aof_manifest *to, const struct aof_manifest *from)
{
    *to = (struct aof_manifest){};
    if (from->count > 0) {
        to->files = memory_copy(from->files, from->count * sizeof *from->files);
        to->count = to->capacity = from->count;
    }
}

static int aof_manifest_rank(enum aof_file_type type)
{
    return type == AOF_BASE ? 0 : type == AOF_HISTORY ? 1 : 2;
}

/* Inserts the file after the others of its type. */
static struct aof_file *aof_manifest_insert(
    struct aof_manifest *manifest, const struct aof_file *file)
{
    MEMORY_RESERVE(manifest->files, manifest->capacity, manifest->count + 1);
    size_t at = 0;
    while (at < manifest->count &&
           aof_manifest_rank(manifest->files[at].type) <= aof_manifest_rank(file->type))
        at++;
    memmove(manifest->files + at + 1, manifest->files + at,
        (manifest->count - at) * sizeof *manifest->files);
    manifest->files[at] = *file;
    manifest->count++;
    return &manifest->files[at];
}

/* Sets one "key value" pair of a line in the file. */
static bool aof_manifest_parse_field(
    struct bytes key, struct bytes value, struct aof_file *file, struct error *error)
{
    if ((bytes_equal(key, BYTES("file")) && file->name[0] != '\0') ||
        (bytes_equal(key, BYTES("seq")) && file->seq != 0) ||
        (bytes_equal(key, BYTES("type")) && file->type != 0))
        return error_set(error, "Invalid AOF manifest file format: a field occurs twice");
    if (bytes_equal(key, BYTES("file"))) {
        if (!aof_name_is_plain(value))
            return error_set(
                error, "Invalid AOF manifest file format: the file name must not contain a path");
        memcpy(file->name, value.data, value.len);
        file->name[value.len] = '\0';
        return true;
    }
    if (bytes_equal(key, BYTES("seq"))) {
        if (!number_parse(value, &file->seq) || file->seq < 1 || file->seq > AOF_SEQ_MAX) {
            return error_set(error,
                "Invalid AOF manifest file format: seq must be an integer between 1 and %lld",
                (long long)AOF_SEQ_MAX);
        }
        return true;
    }
    if (bytes_equal(key, BYTES("type"))) {
        if (value.len != 1 || strchr("bhi", value.data[0]) == NULL)
            return error_set(error, "Unknown AOF file type: it must be b, h or i");
        file->type = (enum aof_file_type)value.data[0];
        return true;
    }
    return true; /* a field that a later version added */
}

static bool aof_manifest_parse_file(
    const struct words *words, struct aof_file *file, struct error *error)
{
    *file = (struct aof_file){};
    if (words->count < 6 || words->count % 2 != 0)
        return error_set(error,
            "Invalid AOF manifest file format: expected \"file NAME seq NUMBER type b|h|i\"");
    for (size_t i = 0; i < words->count; i += 2)
        if (!aof_manifest_parse_field(words->items[i], words->items[i + 1], file, error))
            return false;
    if (file->name[0] == '\0' || file->seq == 0 || file->type == 0)
        return error_set(error, "Invalid AOF manifest file format: file, seq or type is missing");
    return true;
}

/* Checks the file against those of the lines before it. */
static bool aof_manifest_check_order(
    const struct aof_manifest *manifest, const struct aof_file *file, struct error *error)
{
    for (size_t i = 0; i < manifest->count; i++) {
        const struct aof_file *other = &manifest->files[i];
        if (strcmp(other->name, file->name) == 0)
            return error_set(error, "Invalid AOF manifest file format: the file is listed twice");
        if (file->type == AOF_BASE && other->type == AOF_BASE)
            return error_set(error, "Found duplicate base file information");
        if (file->type == AOF_INCREMENT && other->type == AOF_INCREMENT && other->seq >= file->seq)
            return error_set(error, "Found a non-monotonic sequence number: each incremental file "
                                    "needs a higher seq than the one before");
    }
    return true;
}

static bool aof_manifest_parse_line(
    struct bytes line, struct aof_manifest *manifest, struct error *error)
{
    struct words words = {};
    struct aof_file file;
    if (line.len > AOF_MANIFEST_LINE_MAX)
        return error_set(error,
            "The AOF manifest file contains too long line: the maximum is %d bytes",
            AOF_MANIFEST_LINE_MAX);
    if (memchr(line.data, '\0', line.len) != NULL)
        return error_set(error, "Invalid AOF manifest file format: the line contains a NUL byte");
    if (!words_split(line, &words))
        return error_set(error, "Invalid AOF manifest file format: unbalanced quotes");
    bool good = aof_manifest_parse_file(&words, &file, error) &&
                aof_manifest_check_order(manifest, &file, error);
    if (good)
        aof_manifest_insert(manifest, &file);
    words_free(&words);
    return good;
}

bool aof_manifest_parse(struct bytes text, struct aof_manifest *manifest, struct error *error)
{
    *manifest = (struct aof_manifest){};
    if (text.len > AOF_MANIFEST_MAX)
        return error_set(error, "the file is longer than %d bytes", AOF_MANIFEST_MAX);
    for (int number = 1; text.len > 0; number++) {
        const char *end = memchr(text.data, '\n', text.len);
        struct bytes line = { text.data, end == NULL ? text.len : (size_t)(end - text.data) };
        size_t skip = line.len + (end != NULL);
        if (end == NULL)
            error_set(error, "Invalid AOF manifest file format: the last line is incomplete");
        if (end == NULL ||
            (line.data[0] != '#' && !aof_manifest_parse_line(line, manifest, error))) {
            aof_manifest_free(manifest);
            return error_prefix(error, "line %d", number);
        }
        text.data += skip;
        text.len -= skip;
    }
    if (manifest->count == 0)
        return error_set(error, "Found an empty AOF manifest");
    return true;
}

void aof_manifest_write(const struct aof_manifest *manifest, struct buffer *out)
{
    for (size_t i = 0; i < manifest->count; i++) {
        const struct aof_file *file = &manifest->files[i];
        buffer_append_text(out, "file ");
        words_quote(out, bytes_of(file->name));
        buffer_printf(out, " seq %lld type %c\n", (long long)file->seq, (char)file->type);
    }
}

const struct aof_file *aof_manifest_base(const struct aof_manifest *manifest)
{
    return manifest->count > 0 && manifest->files[0].type == AOF_BASE ? &manifest->files[0] : NULL;
}

const struct aof_file *aof_manifest_last_increment(const struct aof_manifest *manifest)
{
    size_t count = manifest->count;
    return count > 0 && manifest->files[count - 1].type == AOF_INCREMENT
               ? &manifest->files[count - 1]
               : NULL;
}

/* The next unused seq of the type. Files of type history count, too: their names may still
 * exist. */
static int64_t aof_manifest_next_seq(const struct aof_manifest *manifest, enum aof_file_type type)
{
    int64_t highest = 0;
    for (size_t i = 0; i < manifest->count; i++) {
        const struct aof_file *file = &manifest->files[i];
        if ((file->type == type || file->type == AOF_HISTORY) && file->seq > highest)
            highest = file->seq;
    }
    return highest + 1;
}

bool aof_manifest_has_name(const struct aof_manifest *manifest, const char *name)
{
    for (size_t i = 0; i < manifest->count; i++)
        if (strcmp(manifest->files[i].name, name) == 0)
            return true;
    return false;
}

/* Gives the file the next seq, and a name that no other file has. */
static void aof_manifest_name_file(const struct aof_manifest *manifest, struct aof_file *file,
    const char *prefix, const char *suffix)
{
    file->seq = aof_manifest_next_seq(manifest, file->type);
    do {
        snprintf(file->name, sizeof file->name, "%s.%lld.%s", prefix, (long long)file->seq, suffix);
    } while (aof_manifest_has_name(manifest, file->name) && file->seq++ < AOF_SEQ_MAX);
}

/* Changes the type of the file to history, and moves it to its place. */
static void aof_manifest_retire(struct aof_manifest *manifest, size_t index)
{
    struct aof_file file = manifest->files[index];
    manifest->count--;
    memmove(manifest->files + index, manifest->files + index + 1,
        (manifest->count - index) * sizeof *manifest->files);
    file.type = AOF_HISTORY;
    aof_manifest_insert(manifest, &file);
}

const struct aof_file *aof_manifest_add_base(
    struct aof_manifest *manifest, const char *prefix, bool rdb)
{
    struct aof_file file = { .type = AOF_BASE };
    aof_manifest_name_file(manifest, &file, prefix, rdb ? "base.rdb" : "base.aof");
    if (aof_manifest_base(manifest) != NULL)
        aof_manifest_retire(manifest, 0);
    return aof_manifest_insert(manifest, &file);
}

const struct aof_file *aof_manifest_add_increment(struct aof_manifest *manifest, const char *prefix)
{
    struct aof_file file = { .type = AOF_INCREMENT };
    aof_manifest_name_file(manifest, &file, prefix, "incr.aof");
    return aof_manifest_insert(manifest, &file);
}

void aof_manifest_add_old_base(struct aof_manifest *manifest, const char *name)
{
    struct aof_file file = { .seq = 1, .type = AOF_BASE };
    snprintf(file.name, sizeof file.name, "%s", name);
    aof_manifest_insert(manifest, &file);
}

void aof_manifest_retire_increments(struct aof_manifest *manifest, int64_t seq)
{
    for (size_t i = 0; i < manifest->count;) {
        if (manifest->files[i].type == AOF_INCREMENT && manifest->files[i].seq < seq) {
            aof_manifest_retire(manifest, i);
            i = 0;
        } else {
            i++;
        }
    }
}

void aof_manifest_drop_history(struct aof_manifest *manifest)
{
    size_t kept = 0;
    for (size_t i = 0; i < manifest->count; i++)
        if (manifest->files[i].type != AOF_HISTORY)
            manifest->files[kept++] = manifest->files[i];
    manifest->count = kept;
}
