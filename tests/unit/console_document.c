/* JSON documents as text in the dashboard: indentation, and the command for an edit. */
#include "console/tui/document.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>

static const char *take_text(struct buffer *text)
{
    const char *copy = scratch_printf("%.*s", (int)text->len, text->len > 0 ? text->data : "");
    buffer_free(text);
    return copy;
}

static const char *commands_for(const char *old, const char *new)
{
    struct buffer text = { 0 };
    struct document_change change = document_compare(BYTES("."), bytes_of(old), bytes_of(new));
    if (change.command != NULL)
        buffer_printf(&text, "%s %.*s %s:%.*s;", change.command + strlen("JSON."),
            (int)change.path.len, change.path.data, change.index, BYTES_SHOWN(change.value, 20));
    buffer_free(&change.path);
    return take_text(&text);
}

Test(console_document, indenting_and_compacting_change_only_spaces)
{
    const char *compact = "{\"a, \\\"[\":[1.10,100000000000000000000,{}],\"b\":[]}";
    struct buffer text = { 0 };
    struct error error;
    document_indent(bytes_of(compact), &text);
    const char *indented = take_text(&text);
    cr_expect_str_eq(indented,
        "{\n  \"a, \\\"[\": [\n    1.10,\n    100000000000000000000,\n    {}\n"
        "  ],\n  \"b\": []\n}\n");
    cr_assert(document_compact(bytes_of(indented), &text, &error), "%s", error.text);
    cr_expect_str_eq(take_text(&text), compact);
    cr_expect(!document_compact(BYTES("[1\n2]"), &text, &error));
    cr_expect_not_null(strstr(error.text, "line 2"));
    compact = "{\"a\\u0000\":\"\\u0000\",\"a\":1,\"\\\\u0000\":2,\"\\\\uFFFF\":3}";
    cr_assert(document_compact(bytes_of(compact), &text, &error), "%s", error.text);
    cr_expect_str_eq(take_text(&text), compact);
    cr_expect(!document_compact(BYTES("{\"\\u0000\":1,\"\\u0000\":2}"), &text, &error));
}

Test(console_document, only_differences_become_commands)
{
    static const char *const rows[][3] = {
        { "{\"a\":1,\"b\":2}", "{\"a\":1,\"b\":2}", "" },
        { "[{\"a\":1,\"b\":2}]", "[{\"b\":2,\"a\":1}]", "SET [0] :{\"b\":2,\"a\":1};" },
        { "{\"a\":1,\"b\":2}", "{\"b\":2,\"a\":3}", "SET . :{\"b\":2,\"a\":3};" },
        { "{\"b\":1,\"a\":2}", "{\"b\":1,\"c\":3,\"a\":2}", "SET .c :3;" },
        { "1", "[1]", "SET . :[1];" },
        { "{\"a\":{\"x\":\"},\",\"y\":1}}", "{\"a\":{\"x\":\"},\",\"y\":2}}", "SET .a.y :2;" },
        { "{\"a\":1}", "{\"a\":1,\"b c\":2}", "SET [\"b c\"] :2;" },
        { "{\"a\":1}", "{\"a\":1,\"a/b\":2}", "SET . :{\"a\":1,\"a/b\":2};" },
        { "{\"a\":1,\"b\":2}", "{\"b\":2}", "DEL .a :;" },
        { "[1]", "[1,2]", "ARRAPPEND . :2;" },
        { "[1,4]", "[1,2,4]", "ARRINSERT . 1:2;" },
        { "[1,2,4]", "[1,4]", "DEL [1] :;" },
        { "[[0],2]", "[[1],2]", "SET [0][0] :1;" },
        /* Several differences: a second command could fail after the first has run. */
        { "{\"a\":{\"old\":1},\"b\":2}", "{\"a\":{\"new\":1},\"b\":2}", "SET .a :{\"new\":1};" },
        { "[[0],2,3,4]", "[[1],4]", "SET . :[[1],4];" },
        { "{}", "{\"\":[]}", "SET [\"\"] :[];" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        cr_expect_str_eq(commands_for(rows[i][0], rows[i][1]), rows[i][2]);
}
