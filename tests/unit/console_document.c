/* JSON documents as text in the dashboard: indentation, and the commands for an edit. */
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
    struct document_changes changes = document_compare(BYTES("."), bytes_of(old), bytes_of(new));
    for (size_t i = 0; i < changes.count; i++) {
        const struct document_change *change = &changes.items[i];
        buffer_printf(&text, "%s %.*s %s:%.*s;", change->command + strlen("JSON."),
            (int)change->path.len, change->path.data, change->index,
            BYTES_SHOWN(change->value, 20));
    }
    document_changes_free(&changes);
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
}

Test(console_document, only_differences_become_commands)
{
    static const char *const rows[][3] = {
        { "{\"a\":1,\"b\":2}", "{\"b\":2,\"a\":1}", "" },
        { "1", "[1]", "SET . :[1];" },
        { "{\"a\":{\"x\":\"},\",\"y\":1}}", "{\"a\":{\"x\":\"},\",\"y\":2}}", "SET .a.y :2;" },
        { "{\"a\":1}", "{\"\\u0061\":1,\"b c\":2}",
            "DEL .a :;SET [\"\\u0061\"] :1;SET [\"b c\"] :2;" },
        { "[1]", "[1,2,3]", "ARRAPPEND . :2;ARRAPPEND . :3;" },
        { "[1,4]", "[1,2,3,4]", "ARRINSERT . 1:2;ARRINSERT . 2:3;" },
        { "[[0],2,3,4]", "[[1],4]", "SET [0][0] :1;DEL [2] :;DEL [1] :;" },
        { "{}", "{\"\":[]}", "SET [\"\"] :[];" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        cr_expect_str_eq(commands_for(rows[i][0], rows[i][1]), rows[i][2]);
    const char *many = "0";
    for (int i = 0; i < 300; i++)
        many = scratch_printf("%s,0", many);
    cr_expect_str_eq(
        commands_for("[]", scratch_printf("[%s]", many)), "SET . :[0,0,0,0,0,0,0,0,0,0;");
}
