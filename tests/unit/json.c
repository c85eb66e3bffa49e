/* The values, text, paths and edits of JSON documents. */
#include "server/json/edit.h"
#include "server/json/text.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdio.h>

static struct error error;

static struct json parse(const char *text)
{
    struct json value = json_parse(bytes_of(text), NULL, &error);
    cr_assert(!json_is(value, JSON_NONE), "%s: %s", text, error.text);
    return value;
}

static const char *text_of(struct json value)
{
    struct buffer text = {};
    json_write_buffer(&text, value);
    const char *copy = scratch_printf("%.*s", (int)text.len, text.data);
    buffer_free(&text);
    return copy;
}

/* start, `count` times `middle`, end. */
static const char *repeat(const char *start, const char *middle, int count, const char *end)
{
    struct buffer text = {};
    for (int i = 0; i < count; i++)
        buffer_append_text(&text, middle);
    const char *copy = scratch_printf("%s%.*s%s", start, (int)text.len, text.data, end);
    buffer_free(&text);
    return copy;
}

/* The matches as an array, or the error. */
static const char *find(const char *document, const char *path_text, int64_t steps)
{
    struct json_path path;
    struct json_search search;
    if (!json_path_parse(&path, bytes_of(path_text), &error))
        return error.text;
    struct json root = parse(document), found = json_make_array(0);
    json_search_init(&search, steps, &error);
    bool ok = json_search_run(&search, &path, root, JSON_FIND_VALUES);
    for (size_t i = 0; ok && i < search.count; i++)
        json_splice(&found, i, 0, (struct json[]){ json_hold(search.matches[i].value) }, 1);
    const char *text = ok ? text_of(found) : error.text;
    json_search_free(&search);
    json_path_free(&path);
    json_release(found);
    json_release(root);
    return text;
}

Test(json, text_is_written_in_one_form)
{
    static const char *const rows[][2] = {
        { " [ 1 ,\t{ \"a\" : null } ,\r\ntrue,false ] ", "[1,{\"a\":null},true,false]" },
        { "\"\\u00e9\\/\\u0022\\u000A\\u001F\\ud83d\\ude00\"", "\"é/\\\"\\n\\u001f😀\"" },
        { "{\"a\":1,\"b\":2,\"\\u0061\":[3]}", "{\"a\":[3],\"b\":2}" },
        { "[1.10,1e3,-0,100000000000000000000,-9223372036854775808,1152921504606846976]" },
        { "[9,10,-9,-10,999999999999999999,1000000000000000000,\"\",\"1234567\",\"12345678\",{},[]"
          "]" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct json value = parse(rows[i][0]);
        cr_expect_str_eq(text_of(value), rows[i][rows[i][1] ? 1 : 0]);
        json_release(value);
    }
}

Test(json, invalid_text_is_refused)
{
    const char *const rows[] = { "", " ", "01", ".5", "+1", "1.", "1e", "-", "1E400", "NaN", "tru",
        "[1,]", "[,]", "[1 2]", "{\"a\":1,}", "{a:1}", "{\"a\" 1}", "[\"long enough\",", "1 2",
        "'a'", "\"\\x\"", "\"\\ud83d\"", "\"\\ude00\"", "\"\\u12\"", "\"a\nb\"", "\"a", "\"\\",
        repeat("0.", "1", 999, ""), repeat(repeat("", "[", 129, ""), "]", 129, "") };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        cr_expect(json_is(json_parse(bytes_of(rows[i]), NULL, &error), JSON_NONE), "%s", rows[i]);
    json_release(parse(repeat(repeat("", "[", 128, ""), "]", 128, "")));
}

Test(json, paths_find_values_in_document_order)
{
    static const char document[] =
        "{\"n\":{\"a\":1,\"0\":2},\"a\":[10,20,30,40],\"q\\\"\":5,\"limit\":9,"
        "\"b\":[{\"p\":8.5,\"t\":\"Moby\"},{\"p\":12,\"t\":\"éa\",\"x\":null}]}";
    static const char *const rows[][2] = { { "$.n.a", "[1]" }, { "n.a", "[1]" },
        { ".['n'][\"a\"]", "[1]" }, { "$.n.0", "[2]" }, { "$.a.0", "[]" }, { "$.n[0]", "[]" },
        { "$.q\"", "[5]" }, { "$['q\"']", "[5]" }, { "$.n.*", "[1,2]" },
        { "$..a", "[[10,20,30,40],1]" }, { "$.a[-1]", "[40]" }, { "$.a[4]", "[]" },
        { "$.a[-5]", "[]" }, { "$.a[1, 1,0]", "[20,20,10]" }, { "$.a[1:3]", "[20,30]" },
        { "$.a[::2]", "[10,30]" }, { "$.a[-2:]", "[30,40]" }, { "$.a[::-1]", "[40,30,20,10]" },
        { "$.a[2:0:-1]", "[30,20]" }, { "$.a[:99999999999999999999999]", "[10,20,30,40]" },
        { "$.b[?(@.p<10)].t", "[\"Moby\"]" }, { "$.b[?(@.p > $.limit)].p", "[12]" },
        { "$.b[?(@.p==12.0)].p", "[12]" }, { "$.b[?(@.x)].p", "[12]" },
        { "$.b[?(!@.x)].p", "[8.5]" }, { "$.b[?@.x==null].p", "[12]" },
        { "$.b[?(@.t!='Moby')].p", "[12]" }, { "$.b[?(@.t>='Moby')].p", "[8.5,12]" },
        { "$.a[?(@==10||@>20&&@<=30)]", "[10,30]" }, { "$.a[?((@==10||@>20)&&@>10)]", "[30,40]" },
        { "$.b[?(@.t=~'(?i)^moby$')].p", "[8.5]" }, { "$.b[?(@.t=~'^.a')].p", "[12]" },
        { "$.a[?(@=~'1')]", "[]" }, { "$.n[?(@>1)]", "[2]" },
        { "$.", "expected a name at offset 2" }, { "$.a[1", "expected ',' or ']' at offset 5" },
        { "$.a]", "expected '.' or '[' at offset 3" },
        { "$[::0]", "expected a step other than 0 at offset 5" },
        { "$[?(1)]", "expected a comparison operator at offset 5" },
        { "$.b[?(@.t=~'(')]", "the regular expression is invalid: missing closing parenthesis" } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        const char *found = find(document, rows[i][0], JSON_STEPS_MAX);
        cr_expect_str_eq(found, rows[i][1], "%s: %s", rows[i][0], found);
    }
}

Test(json, expensive_paths_stop)
{
    const char *deep = repeat(repeat("", "[", 100, ""), "]", 100, "");
    const char *letters = repeat("[\"", "a", 60, "!\"]");
    cr_expect_not_null(strstr(find(deep, "$..*..*..*..*..*..*..x", 50000), "million steps"));
    cr_expect_not_null(strstr(find(deep, repeat("$", "[0,0]", 60, ".x"), 50000), "million steps"));
    cr_expect_not_null(strstr(find(deep, "$..[?($..[?($..[?($..x)])])]", 50000), "million steps"));
    cr_expect_not_null(strstr(find(letters, "$[?(@=~'^(a|aa)+$')]", 50000), "was stopped"));
    cr_expect_not_null(strstr(find(deep, repeat("$[?", "(", 999, ""), 50000), "at most 16 levels"));
}

/* Each of these needs few items of the pattern, which read much of the subject. */
Test(json, regular_expressions_are_charged_for_the_bytes_that_they_read)
{
    const char *letters = repeat("[\"", "a", 2000, "!\"]");
    const char *const patterns[] = { "a*+[0-9]", "a{2001}|[0-9]", "(?<=a{1000})a[0-9]",
        "^(a{999})a*?\\\\1[0-9]", "a{2001}(?#{)|[0-9]", repeat("^[", "a", 500, "]*+[0-9]") };
    for (size_t i = 0; i < sizeof(patterns) / sizeof(*patterns); i++) {
        const char *path = scratch_printf("$[?(@=~'%s')]", patterns[i]);
        cr_expect_not_null(strstr(find(letters, path, 50000), "was stopped"), "%s", path);
        cr_expect_str_eq(find(letters, path, JSON_STEPS_UNLIMITED), "[]", "%s", path);
    }
    cr_expect_str_eq(find(letters, "$[?(@=~'[a-z]{3}-[0-9]+')]", 50000), "[]");
    cr_expect_str_eq(find(letters, "$[?(@=~'^[a-z]+!$')]", 50000), letters);
    cr_expect_str_eq(find(letters, "$[?(@=~'[abcdefgh](?-i)')]", 50000), letters);
    cr_expect_not_null(strstr(find(letters, "$[?(@=~'\\\\X+')]", 50000), "not supported"));
}

static struct json name_of(int number)
{
    return json_make_name(bytes_of(scratch_printf("member %d", number)));
}

Test(json, large_objects_keep_their_index)
{
    enum { COUNT = 200 };
    struct json object = json_make_object(0);
    for (int i = 0; i < COUNT; i++)
        json_put(&object, name_of(i), json_make_integer(i));
    struct json shared = json_hold(object);
    const char *before = text_of(shared);
    for (unsigned round = 0, left = COUNT; left > 1; round++) {
        size_t first = round * 37 % (json_count(object) - 1);
        for (size_t position = first; position <= first + (round % 5 == 0); position++) {
            *json_open_child(&object, position) = JSON_NONE;
            json_close_child(object, position);
        }
        json_sweep(&object, first, first + 1);
        left -= 1 + (round % 5 == 0);
        cr_assert_eq(json_count(object), left);
        for (uint32_t i = 0; i < json_count(object); i++) {
            int64_t number;
            cr_assert_eq(json_find(object, json_text(json_name(object, i))), i);
            cr_assert(json_get_integer(*json_child(object, i), &number));
            cr_assert(bytes_is(
                json_text(json_name(object, i)), scratch_printf("member %d", (int)number)));
        }
    }
    struct json again = parse(text_of(object));
    cr_expect_eq(json_size(again), json_size(object));
    cr_expect_str_eq(text_of(shared), before);
    json_release(again);
    json_release(object);
    json_release(shared);
}

Test(json, a_change_copies_only_the_containers_on_its_way)
{
    const char *large = repeat("[", "0,", 100, "0]");
    const char *text = scratch_printf("{\"a\":{\"x\":[1],\"y\":%s},\"b\":[3]}", large);
    struct json root = parse(text), shared = json_hold(root);
    struct json patch = parse("{\"a\":{\"x\":null,\"z\":{\"k\":null}}}");
    json_merge(&root, patch);
    cr_expect_str_eq(text_of(root), scratch_printf("{\"a\":{\"y\":%s,\"z\":{}},\"b\":[3]}", large));
    cr_expect_str_eq(text_of(shared), text);
    cr_expect(json_is(*json_child(root, 1), *json_child(shared, 1)));
    cr_expect(
        json_is(*json_child(*json_child(root, 0), 0), *json_child(*json_child(shared, 0), 1)));
    json_release(patch);
    json_release(shared);
    json_release(root);
}

static bool toggle(struct json_edit *edit, struct json *value, struct json *result)
{
    *value = json_is(*value, JSON_TRUE) ? JSON_FALSE : JSON_TRUE;
    return true;
}

Test(json, edits_of_a_draft_copy_nothing)
{
    struct json root = parse(repeat("[", "true,", 100, "true]")), before = root;
    struct json_path path;
    struct json_search search;
    cr_assert(json_path_parse(&path, BYTES("$[0,1]"), &error));
    json_search_init(&search, 1000, &error);
    search.is_draft = true;
    cr_assert(json_search_run(&search, &path, root, JSON_FIND_PLACES));
    cr_assert(json_edit_run(&(struct json_edit){ toggle, NULL, JSON_KIND_ANY }, &search, &root));
    cr_expect(json_is(root, before));
    cr_expect_str_eq(text_of(root), repeat("[false,false,", "true,", 98, "true]"));
    json_search_free(&search);
    json_path_free(&path);
    json_release(root);
}

Test(json, frequent_names_are_shared)
{
    struct json array = parse(repeat("[", "{\"a long name\":\"a long value\"},", 3000, "{}]"));
    cr_expect(json_is(*json_name(*json_child(array, 5), 0), *json_name(*json_child(array, 6), 0)));
    size_t bytes = json_memory(array);
    cr_expect(bytes > 3000 * 48 && bytes < 3000 * 49, "%zu", bytes);
    json_release(array);
}

/* Each ID is the name in four objects in a row. Returns NULL unless a name was wrong. */
static void *parse_ids(void *failed)
{
    struct error unused;
    for (int i = 0; i < 4 * 50000; i++) {
        char name[16], text[32];
        snprintf(name, sizeof(name), "user:%d", 1000 + i / 4);
        snprintf(text, sizeof(text), "{\"%s\":1}", name);
        struct json object = json_parse(bytes_of(text), NULL, &unused);
        bool is_right = bytes_is(json_text(json_name(object, 0)), name);
        json_release(object);
        if (!is_right)
            return failed;
    }
    return NULL;
}

Test(json, ids_leave_room_for_frequent_names_and_shapes)
{
    pthread_t thread;
    void *failed;
    cr_assert_eq(pthread_create(&thread, NULL, parse_ids, &failed), 0);
    cr_expect_null(parse_ids(&failed));
    pthread_join(thread, &failed);
    cr_expect_null(failed);
    for (int kind = 0; kind < 20; kind++) {
        const char *text = scratch_printf("{\"quantity %d\":1,\"unit price %d\":2}", kind, kind);
        struct json array = parse(repeat("[", scratch_printf("%s,", text), 500, "0]"));
        cr_expect_eq(json_memory(*json_child(array, 499)), 8 + 2 * 8, "%s", text);
        json_release(array);
    }
}

/* Visits every value. Each container must know the memory of what is in it. */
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
    cr_assert_eq(((struct json_container *)json_node(value))->inner_bytes, bytes);
}

Test(json, memory_is_exact_after_every_kind_of_change)
{
    const char *pairs = repeat("[", "[1],", 20000, "[1]]"), *name = repeat("", "n", 100, "");
    struct json root = parse(repeat("[", "\"a long string\",", 2000, scratch_printf("%s]", pairs)));
    cr_expect_gt(json_memory(root), 2000 * (8 + 21) + 20001 * (8 + 16));
    const char *patches[] = { "{\"a\":{\"b\":\"a long string\",\"c\":[[1]]}}",
        scratch_printf("{\"a\":{\"%s\":%s}}", name, pairs), "{\"a\":{\"c\":1,\"d\":[]}}",
        scratch_printf("{\"a\":{\"b\":\"%01000d\",\"%s\":null}}", 0, name) };
    for (size_t i = 0; i < sizeof(patches) / sizeof(*patches); i++) {
        struct json patch = parse(patches[i]), snapshot = i % 2 ? json_hold(root) : JSON_NONE;
        json_merge(json_open_child(&root, 0), patch);
        json_close_child(root, 0);
        json_append_text(json_open_child(&root, 1), bytes_of(name));
        json_close_child(root, 1);
        json_splice(&root, 2, 450, &patch, 1);
        check_memory(root);
        check_memory(snapshot);
        json_release(snapshot);
    }
    struct json copy = json_copy(root);
    check_memory(copy);
    json_release(copy);
    json_release(root);
}

Test(json, small_containers_stay_packed_until_they_grow)
{
    const char *text = "{\"id\":1,\"description\":\"some long text\",\"tags\":[\"a\",\"b\"]}";
    for (int i = 0; i < 2; i++)
        json_release(parse(text)); /* names and shapes are shared once they have been seen again */
    struct json root = parse(text);
    cr_expect_eq(json_memory(root), (8 + 3 * 8) + (8 + 16) + (8 + 2 * 8));
    struct json description = json_hold(*json_child(root, 1)),
                tags = json_hold(*json_child(root, 2));
    for (int count = 3; count < 100; count++) {
        json_splice(json_open_child(&root, 2), 0, 0, &JSON_NULL, 1);
        json_close_child(root, 2);
        json_pack(&root);
        cr_assert_eq(json_is_packed(root), count <= 56, "%d", count);
        cr_assert_eq(json_is_packed(*json_child(root, 2)), count <= 63, "%d", count);
        cr_assert_eq(json_size(root), strlen(text_of(root)));
    }
    json_release(root);
    cr_expect_str_eq(text_of(description), "\"some long text\"");
    cr_expect_str_eq(text_of(tags), "[\"a\",\"b\"]");
    json_release(description);
    json_release(tags);
}
