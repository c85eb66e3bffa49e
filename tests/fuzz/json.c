/* JSON documents and paths. An input is a document, a line break and a path. The document must be
 * the same after it was written and parsed again; edits at the path must keep the sizes and indexes
 * of containers right, and must not change a copy that shares them. */
#include "server/json/edit.h"
#include "server/json/text.h"
#include "tests/support/fuzz.h"

enum { STEPS = 20000 };

static void check_indexes(struct json value)
{
    for (uint32_t i = 0; json_is_container(value) && i < json_count(value); i++) {
        if (json_kind(value) == JSON_KIND_OBJECT)
            fuzz_require(json_find(value, json_text(json_name(value, i))) == i);
        check_indexes(*json_child(value, i));
    }
}

static void check_memory(struct json value)
{
    if (!json_is_container(value) || json_is_packed(value))
        return;
    size_t bytes = 0;
    for (uint32_t i = 0; i < json_count(value); i++) {
        check_memory(*json_child(value, i));
        bytes += json_memory(*json_child(value, i));
        bytes += json_tag(value) == JSON_TAG_OBJECT ? json_memory(*json_name(value, i)) : 0;
    }
    fuzz_require(bytes == ((struct json_container *)json_node(value))->inner_bytes);
}

/* The formatted text doesn't depend on the stored sizes of containers; the compact one does. */
static void check_document(struct json root)
{
    struct buffer compact = {}, formatted = {};
    struct error error;
    json_write_buffer(&compact, root);
    fuzz_require(json_write_formatted(&formatted, root, &(struct json_format){}));
    fuzz_require(bytes_equal(buffer_bytes(&compact), buffer_bytes(&formatted)));
    struct json again = json_parse(buffer_bytes(&compact), NULL, &error);
    fuzz_require(json_is_equal(root, again, true) && json_size(again) == compact.len);
    check_indexes(root);
    check_memory(root);
    json_release(again);
    buffer_free(&compact);
    buffer_free(&formatted);
}

static bool remove_value(struct json_edit *edit, struct json *value, struct json *result)
{
    *result = *value;
    *value = JSON_NONE;
    return true;
}

/* Fails at `false`, so that edits are also undone. */
static bool grow_value(struct json_edit *edit, struct json *value, struct json *result)
{
    const struct json *patch = edit->arg;
    if (json_is(*value, JSON_FALSE) || !json_edit_allows(edit, json_size(*patch) + 2, 3))
        return false;
    if (json_kind(*value) == JSON_KIND_STRING)
        json_append_text(value, BYTES("\\n\\u0001"));
    else if (json_kind(*value) == JSON_KIND_ARRAY)
        json_splice(value, 0, json_count(*value) / 2, (struct json[]){ json_hold(*patch) }, 1);
    else
        json_merge(value, *patch);
    return true;
}

static void check_edit(struct json_edit edit, const struct json_path *path, struct json *root)
{
    struct error error;
    struct json_search search;
    struct buffer before = {}, after = {};
    struct json shared = json_size(*root) % 2 ? json_hold(*root) : JSON_NONE;
    json_write_buffer(&before, *root);
    json_search_init(&search, STEPS, &error);
    bool ok = json_search_run(&search, path, *root, JSON_FIND_PLACES) &&
              json_edit_run(&edit, &search, root);
    json_search_free(&search);
    if (!ok || !json_is(shared, JSON_NONE)) {
        json_write_buffer(&after, ok ? shared : *root);
        fuzz_require(bytes_equal(buffer_bytes(&before), buffer_bytes(&after)));
    }
    if (!json_is(*root, JSON_NONE))
        check_document(*root);
    json_release(shared);
    buffer_free(&before);
    buffer_free(&after);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data, *end = size ? memrchr(text, '\n', size) : NULL;
    size_t len = end ? (size_t)(end - text) : size;
    struct error error;
    struct json_path path;
    struct json root = json_parse((struct bytes){ text, len }, NULL, &error);
    struct json patch =
        json_parse(BYTES("{\"a\":null,\"b\":{\"long name\":1},\"k7\":null}"), NULL, NULL);
    if (json_is(root, JSON_NONE))
        root = json_hold(patch);
    check_document(root);
    if (end && json_path_parse(&path, (struct bytes){ end + 1, size - len - 1 }, &error)) {
        check_edit((struct json_edit){ grow_value, &patch, JSON_KIND_ANY }, &path, &root);
        check_edit((struct json_edit){ remove_value, NULL, JSON_KIND_ANY, true }, &path, &root);
        json_path_free(&path);
    }
    json_release(root);
    json_release(patch);
    return 0;
}
