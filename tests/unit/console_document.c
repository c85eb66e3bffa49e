/* JSON documents as text in the dashboard: indentation, and the commands for an edit. */
#include "console/client/node.h"
#include "console/tui/document.h"
#include "console/tui/key_type.h"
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
    struct buffer text = {};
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
    struct buffer text = {};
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
        { "{\"a\":{\"old\":1},\"b\":2}", "{\"a\":{\"new\":1},\"b\":2}",
            "SET .a.new :1;DEL .a.old :;" },
        { "{\"a\":1,\"b\":2,\"c\":3}", "{\"a\":0,\"b\":2,\"c\":4}", "SET .a :0;SET .c :4;" },
        { "[[0],2,3,4]", "[[1],4]", "SET [0][0] :1;DEL [2] :;DEL [1] :;" },
        { "[1,2,3,[4]]", "[2,9,3,[4,5],6]",
            "ARRINSERT . 2:9;ARRAPPEND [4] :5;ARRAPPEND . :6;DEL [0] :;" },
        { "[1,[2,3],4,5]", "[0,1,[3],4]", "ARRINSERT . 0:0;DEL [4] :;DEL [2][0] :;" },
        { "[0,0,0,0,0]", "[1,0,0,0,1]", "SET [0] :1;SET [4] :1;" },
        { "{}", "{\"\":[]}", "SET [\"\"] :[];" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        cr_expect_str_eq(commands_for(rows[i][0], rows[i][1]), rows[i][2]);
}

Test(console_document, a_container_with_very_many_changes_is_replaced)
{
    const char *old = "0", *new = "1";
    for (int i = 0; i < DOCUMENT_CHANGES_MAX; i++) {
        old = scratch_printf("%s,0", old);
        new = scratch_printf("%s,1", new);
    }
    cr_expect_str_eq(commands_for(scratch_printf("[[%s],2]", old), scratch_printf("[[%s],3]", new)),
        "SET [0] :[1,1,1,1,1,1,1,1,1,1;SET [1] :3;");
}

Test(console_document, a_path_that_is_too_long_is_not_used)
{
    cr_expect_str_eq(commands_for(scratch_printf("[{\"a\":1,\"%070000d\":1}]", 0), "[{\"a\":2}]"),
        "SET [0] :{\"a\":2};");
}

Test(console_document, a_long_run_of_deleted_or_inserted_elements_is_found)
{
    const char *first = "0", *rest = "70";
    for (int i = 1; i < 70; i++)
        first = scratch_printf("%s,%d", first, i);
    for (int i = 71; i < 300; i++)
        rest = scratch_printf("%s,%d", rest, i);
    struct bytes texts[] = { bytes_of(scratch_printf("[%s,%s,300]", first, rest)),
        bytes_of(scratch_printf("[%s,-1]", rest)) };
    for (int i = 0; i < 2; i++) {
        struct document_changes changes = document_compare(BYTES("."), texts[i], texts[1 - i]);
        cr_expect_eq(changes.count, 71);
        document_changes_free(&changes);
    }
}

/* An edit that is confirmed after a failover gets MOVED, although no slot is moving. */
Test(console_document, a_redirect_may_be_due_to_a_failover)
{
    char text[] = "MOVED 1 127.0.0.1:7002";
    redisReply reply = { .type = REDIS_REPLY_ERROR, .str = text, .len = sizeof text - 1 };
    struct client_answer answer = { .reply = &reply, .error = text };
    cr_expect_not_null(strstr(key_answer_error(&answer), "failover"));
}
