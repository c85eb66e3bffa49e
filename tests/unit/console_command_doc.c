/* What the dashboard's command line makes of a node's reply to COMMAND DOCS. */
#include "common/buffer.h"
#include "console/model/command_doc.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

TestSuite(command_doc);

/* Writes the reply from a short form: "[name value ...]" for lists, words for texts. */
static void write_reply(struct buffer *out, const char **at)
{
    while (**at == ' ')
        ++*at;
    if (**at != '[') {
        size_t len = strcspn(*at, " []");
        buffer_printf(out, "$%zu\r\n%.*s\r\n", len, (int)len, *at);
        *at += len;
        return;
    }
    struct buffer items = {};
    int count = 0;
    for (++*at; **at != ']'; count++) {
        write_reply(&items, at);
        while (**at == ' ')
            ++*at;
    }
    ++*at;
    buffer_printf(out, "*%d\r\n", count);
    buffer_append(out, items.data, items.len);
    buffer_free(&items);
}

static bool read_doc(const char *text, struct command_doc *doc)
{
    struct buffer resp = {};
    redisReader *reader = redisReaderCreate();
    void *reply = NULL;
    write_reply(&resp, &text);
    redisReaderFeed(reader, resp.data, resp.len);
    cr_assert_eq(redisReaderGetReply(reader, &reply), REDIS_OK);
    cr_assert_not_null(reply);
    bool known = command_doc_read(reply, doc);
    freeReplyObject(reply);
    redisReaderFree(reader);
    buffer_free(&resp);
    return known;
}

Test(command_doc, arguments_read_as_in_the_documentation)
{
    struct command_doc doc;
    cr_assert(read_doc("[set [summary Sets group string arguments ["
                       "[name key type key] [name value type string]"
                       "[name condition type oneof flags [optional] arguments ["
                       "[name nx type pure-token token NX] [name xx type pure-token token XX]]]"
                       "[name seconds type integer token EX flags [optional]]"
                       "[name data type block flags [multiple] arguments ["
                       "[name field type string] [name v display_text value type string]]]"
                       "]]]",
        &doc));
    cr_expect_str_eq(doc.summary, "Sets");
    cr_assert_eq(doc.argument_count, 5);
    cr_expect_str_eq(doc.arguments[0].text, "key");
    cr_expect(doc.arguments[0].single);
    cr_expect_str_eq(doc.arguments[2].text, "[NX | XX]");
    cr_expect_not(doc.arguments[2].single);
    cr_expect_str_eq(doc.arguments[3].text, "[EX seconds]");
    cr_expect_str_eq(doc.arguments[4].text, "field value [field value ...]");
}

Test(command_doc, subcommands_have_short_names)
{
    struct command_doc doc;
    cr_assert(read_doc(
        "[config [summary x subcommands [config|get [summary y] config|se\033t [] config|set []]]]",
        &doc));
    cr_assert_eq(doc.subcommand_count, 2);
    cr_expect_str_eq(doc.subcommands[0], "get");
    cr_expect_str_eq(doc.subcommands[1], "set");
}

static void expect_printable(const char *text)
{
    for (; *text != '\0'; text++)
        cr_expect(*text >= ' ' && *text <= '~');
}

/* A node may say anything. */
Test(command_doc, hostile_replies_are_cut)
{
    struct command_doc doc;
    struct buffer text = {};
    cr_expect_not(read_doc("[]", &doc));
    cr_expect_not(read_doc("word", &doc));
    cr_expect_not(read_doc("[get word]", &doc));
    cr_expect(read_doc("[get [arguments word summary [] subcommands word]]", &doc));
    cr_expect(read_doc("[get [arguments [word [] [name] [name [] flags word type oneof]]]]", &doc));

    buffer_append_text(&text, "[get [summary \033P0;title\007 arguments [");
    for (int i = 0; i < 100; i++) {
        buffer_append_text(&text, "[type block flags [multiple optional] token ");
        for (int j = 0; j < 500; j++)
            buffer_append_text(&text, "\033x");
        buffer_append_text(&text, " arguments [[name y type oneof arguments [[name z]]]]]");
    }
    buffer_append_text(&text, "]]]");
    buffer_terminate(&text);
    cr_expect(read_doc(text.data, &doc));
    cr_expect_eq(doc.argument_count, COMMAND_ARGUMENTS_MAX);
    expect_printable(doc.summary);
    expect_printable(doc.arguments[0].text);
    buffer_free(&text);
}
