/* Asks what the key is, then how long its value is, and then for the beginning of the value: about
 * 64 KB of elements. So a value of a gigabyte costs no more than a small one. Elements that can be
 * changed are read and shown by key_elements.c. */
#include "console/tui/key_page.h"

#include "common/memory.h"
#include "common/slot.h"
#include "common/text.h"
#include "common/words.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/tui/app.h"
#include "console/tui/document.h"
#include "console/tui/key_document.h"
#include "console/tui/key_elements.h"
#include "console/tui/page.h"
#include <stdio.h>
#include <stdlib.h>

enum {
    PREVIEW_BYTES = 64 * 1024,
    ELEMENTS_MAX = 100,
    ELEMENT_MAX = 1024 * 1024, /* bytes: larger ones aren't read */
    ELEMENT_SHOWN = 150,
    LINE_SHOWN = 600,
    CHARACTER_MAX = 4, /* bytes in UTF-8 */
};

enum fact { FACT_TYPE, FACT_TTL, FACT_MEMORY, FACT_ENCODING, FACTS };

static const struct key_command key_page_questions[FACTS] = {
    [FACT_TYPE] = { { "TYPE", "KEY" } },
    [FACT_TTL] = { { "PTTL", "KEY" } },
    [FACT_MEMORY] = { { "MEMORY", "USAGE", "KEY" } },
    [FACT_ENCODING] = { { "OBJECT", "ENCODING", "KEY" } },
};

struct key_page_fact {
    struct key_page *page;
    redisReply *reply; /* owned; NULL: refused */
};

struct key_page {
    struct tui *tui;
    const struct binding *bindings;
    char *name; /* owned */
    size_t len;
    struct client_node *node;
    struct key_page_fact facts[FACTS];
    redisReply *length, *value;        /* owned */
    unsigned waiting;                  /* for answers about facts */
    const struct key_preview *preview; /* NULL: no preview of this type */
    char error[200];
};

/* How the beginning of a value is read. */
static const struct key_preview {
    const char *type, *element, *elements; /* what the length counts */
    struct key_command length, value;      /* without a value: see key_type.h */
} key_previews[] = {
    { "string", "byte", "bytes", { { "STRLEN", "KEY" } }, { { "GETRANGE", "KEY", "0", "8191" } } },
    { "list", "item", "items", { { "LLEN", "KEY" } }, { { NULL } } },
    { "hash", "field", "fields", { { "HLEN", "KEY" } }, { { NULL } } },
    { "set", "member", "members", { { "SCARD", "KEY" } }, { { NULL } } },
    { "zset", "member", "members", { { "ZCARD", "KEY" } }, { { NULL } } },
    { "stream", "entry", "entries", { { "XLEN", "KEY" } }, { { NULL } } },
};

void key_page_free(struct key_page *page)
{
    if (page == NULL)
        return;
    client_node_free(page->node);
    for (int i = 0; i < FACTS; i++)
        freeReplyObject(page->facts[i].reply);
    freeReplyObject(page->length);
    freeReplyObject(page->value);
    free(page->name);
    free(page);
}

struct bytes key_page_name(const struct key_page *page)
{
    return (struct bytes){ page->name, page->len };
}

/* --- The page --- */

/* A reply as one line: strings quoted where necessary, arrays in parentheses. */
static void key_page_write(struct buffer *out, const redisReply *reply)
{
    struct bytes text;
    if (reply_text(reply, &text)) {
        struct bytes shown = { text.data, text.len < ELEMENT_SHOWN ? text.len : ELEMENT_SHOWN };
        words_quote(out, shown);
        if (shown.len < text.len)
            buffer_printf(out, "... (%zu bytes)", text.len);
    } else if (reply->type == REDIS_REPLY_INTEGER) {
        buffer_printf(out, "%lld", reply->integer);
    }
    for (size_t i = 0; reply->type == REDIS_REPLY_ARRAY && i < reply->elements; i++) {
        buffer_append_text(out, i > 0 ? " " : "");
        key_page_write(out, reply->element[i]);
    }
}

/* The length of the beginning that consists of printable characters and line feeds. */
static size_t key_page_text_len(struct bytes text)
{
    size_t at = 0, len = 1;
    for (; at < text.len && len > 0; at += len)
        len = text.data[at] == '\n' ? 1 : text_character_len(text.data + at, text.len - at);
    return at;
}

void key_page_add_text(struct page *page, struct bytes text)
{
    struct buffer quoted = {};
    if (key_page_text_len(text) < text.len) {
        words_quote(&quoted, text);
        text = buffer_bytes(&quoted);
    }
    for (size_t at = 0; at < text.len;) {
        struct bytes line = { text.data + at, text.len - at };
        line.len = line.len < LINE_SHOWN ? line.len : LINE_SHOWN;
        const char *end = memchr(line.data, '\n', line.len);
        line.len = end != NULL ? (size_t)(end - line.data) : key_page_text_len(line);
        page_add(page, ROLE_TEXT, NULL, "%.*s", (int)line.len, line.data);
        at += line.len;
        at += at < text.len && text.data[at] == '\n';
    }
    buffer_free(&quoted);
}

static void key_page_add_value(const struct key_page *key, struct page *page)
{
    const redisReply *value = key->value;
    struct buffer line = {};
    struct bytes text;
    if (reply_text(value, &text)) {
        struct format more;
        size_t whole = key_page_text_len(text);
        if (key->length->integer > (long long)text.len && text.len - whole < CHARACTER_MAX)
            text.len = whole; /* the part that was read may end within a character */
        key_page_add_text(page, text);
        if (key->length->integer > (long long)text.len)
            page_add(page, ROLE_DIM, NULL, "... and %s more bytes",
                format_count(&more, key->length->integer - (long long)text.len));
    }
    for (size_t i = 0; value->type == REDIS_REPLY_ARRAY && i < value->elements; i++) {
        line.len = 0;
        key_page_write(&line, value->element[i]);
        buffer_terminate(&line);
        page_add(page, ROLE_TEXT, NULL, "%s", line.data);
    }
    buffer_free(&line);
}

static void key_page_add_facts(const struct key_page *key, struct page *page)
{
    struct bytes type = {}, encoding = BYTES("?");
    struct format memory, ttl, length;
    const redisReply *expires = key->facts[FACT_TTL].reply, *used = key->facts[FACT_MEMORY].reply;
    reply_text(key->facts[FACT_TYPE].reply, &type);
    reply_text(key->facts[FACT_ENCODING].reply, &encoding);
    page_add(page, ROLE_DIM, "type", "%.*s, encoding %.*s", BYTES_SHOWN(type, 40),
        BYTES_SHOWN(encoding, 40));
    if (key->length != NULL && key->length->type == REDIS_REPLY_INTEGER)
        page_add(page, ROLE_DIM, "length", "%s %s", format_count(&length, key->length->integer),
            key->length->integer == 1 ? key->preview->element : key->preview->elements);
    if (used != NULL && used->type == REDIS_REPLY_INTEGER)
        page_add(page, ROLE_DIM, "memory", "%s", format_bytes(&memory, used->integer));
    if (expires != NULL && expires->type == REDIS_REPLY_INTEGER)
        page_add(page, ROLE_DIM, "expires", "%s%s", expires->integer < 0 ? "never" : "in ",
            expires->integer < 0 ? "" : format_duration(&ttl, expires->integer));
}

/* Says why the value was not read. */
static void key_page_add_reason(const struct key_page *key, struct page *page)
{
    struct bytes type = {};
    reply_text(key->facts[FACT_TYPE].reply, &type);
    if (bytes_is(type, DOCUMENT_TYPE))
        page_add(page, ROLE_DIM, NULL,
            "Documents above %d MB aren't shown. Use JSON.GET with a path to read a part.",
            KEY_DOCUMENT_MAX >> 20);
    else if (key->length != NULL)
        page_add(page, ROLE_DIM, NULL, "Values whose %s average more than %d MB aren't shown.",
            key->preview->elements, ELEMENT_MAX >> 20);
    else if (key->preview != NULL)
        page_add(page, ROLE_DIM, NULL, "The value isn't shown, because its length can't be read.");
    else
        page_add(page, ROLE_DIM, NULL, "Values of this type can't be shown here.");
}

/* Whether the user is still waiting for it. */
static bool key_page_is_wanted(const struct key_page *page)
{
    return tui_top(page->tui) == &page->tui->views[VIEW_KEYS];
}

static void key_page_show(const struct key_page *key)
{
    struct tui *tui = key->tui;
    struct buffer name = {};
    char node[64];
    unsigned slot = slot_of_key((struct bytes){ key->name, key->len });
    if (!key_page_is_wanted(key))
        return;
    if (key->error[0] != '\0') {
        tui_show_message(tui, MODEL_BAD, "%s", key->error);
        return;
    }
    words_quote(&name, (struct bytes){ key->name, key->len });
    buffer_terminate(&name);
    struct page *page = page_new(name.data);
    buffer_free(&name);
    key_page_add_facts(key, page);
    page_add(page, ROLE_DIM, "slot", "%u on %s", slot,
        model_node_name(tui->model, tui->model->slots[slot].owner, node, sizeof node));
    page_add(page, ROLE_TEXT, NULL, " ");
    if (key->value != NULL)
        key_page_add_value(key, page);
    else
        key_page_add_reason(key, page);
    page_show_with(tui, page, key->bindings);
}

/* --- Requests --- */

/* last: the number of the last element that is wanted. */
static void key_page_ask(struct key_page *page, const struct key_command *command, int last,
    void (*done)(void *context, struct client_answer *answer), void *context)
{
    struct bytes argv[KEY_ARGUMENTS];
    char number[16];
    struct key_values values = { .key = { page->name, page->len }, .last = number };
    snprintf(number, sizeof number, "%d", last);
    size_t argc = key_command_fill(command, &values, argv);
    client_node_send(page->node, argv, argc, 0, done, context);
}

static void key_page_on_value(void *context, struct client_answer *answer)
{
    struct key_page *page = context;
    if (answer->error != NULL)
        text_print(page->error, sizeof page->error, "%s", key_answer_error(answer));
    else
        page->value = client_answer_take(answer);
    key_page_show(page);
}

/* How many elements are asked for; 0: they are too large. */
static int key_page_elements(const struct key_page *page)
{
    const redisReply *memory = page->facts[FACT_MEMORY].reply;
    if (memory == NULL || memory->type != REDIS_REPLY_INTEGER || page->length->integer == 0)
        return ELEMENTS_MAX;
    long long size = memory->integer / page->length->integer + 1;
    long long room = PREVIEW_BYTES / size;
    return size > ELEMENT_MAX ? 0 : room > ELEMENTS_MAX ? ELEMENTS_MAX : room > 0 ? (int)room : 1;
}

void key_page_write_facts(const struct tui *tui, struct bytes name, const redisReply *used,
    const redisReply *expires, char *out, size_t size)
{
    struct format memory, ttl;
    char node[64];
    unsigned slot = slot_of_key(name);
    bool ends = expires != NULL && expires->type == REDIS_REPLY_INTEGER && expires->integer >= 0;
    bool measured = used != NULL && used->type == REDIS_REPLY_INTEGER;
    snprintf(out, size, "%s  %s%s  slot %u on %s",
        format_bytes(&memory, measured ? used->integer : -1),
        ends ? "expires in " : "never expires", ends ? format_duration(&ttl, expires->integer) : "",
        slot, model_node_name(tui->model, tui->model->slots[slot].owner, node, sizeof node));
}

static void key_page_open_elements(const struct key_page *page, int count)
{
    struct tui *tui = page->tui;
    struct bytes name = { page->name, page->len }, type = {};
    char facts[200];
    if (!key_page_is_wanted(page))
        return;
    reply_text(page->facts[FACT_TYPE].reply, &type);
    if (bytes_is(type, DOCUMENT_TYPE)) {
        key_document_open(tui, name);
        return;
    }
    key_page_write_facts(tui, name, page->facts[FACT_MEMORY].reply, page->facts[FACT_TTL].reply,
        facts, sizeof facts);
    struct key_elements_facts known = { facts, page->length->integer, count };
    key_elements_open(tui, name, key_type_find(type), &known);
}

static void key_page_on_length(void *context, struct client_answer *answer)
{
    struct key_page *page = context;
    int count = 0;
    if (answer->error == NULL && answer->reply->type == REDIS_REPLY_INTEGER) {
        page->length = client_answer_take(answer);
        count = key_page_elements(page);
    }
    if (count > 0 && page->preview->value.words[0] == NULL)
        key_page_open_elements(page, count);
    else if (count > 0)
        key_page_ask(page, &page->preview->value, count - 1, key_page_on_value, page);
    else
        key_page_show(page);
}

static void key_page_on_fact(void *context, struct client_answer *answer)
{
    struct key_page_fact *fact = context;
    struct key_page *page = fact->page;
    struct bytes type = {};
    if (answer->error == NULL)
        fact->reply = client_answer_take(answer);
    else if (fact == &page->facts[FACT_TYPE])
        text_print(page->error, sizeof page->error, "%s", key_answer_error(answer));
    if (--page->waiting > 0)
        return;
    reply_text(page->facts[FACT_TYPE].reply, &type);
    for (size_t i = 0; i < sizeof key_previews / sizeof *key_previews; i++)
        if (bytes_is(type, key_previews[i].type))
            page->preview = &key_previews[i];
    if (bytes_is(type, "none"))
        text_print(page->error, sizeof page->error, "this key no longer exists");
    const redisReply *memory = page->facts[FACT_MEMORY].reply;
    if (page->preview != NULL)
        key_page_ask(page, &page->preview->length, 0, key_page_on_length, page);
    else if (bytes_is(type, DOCUMENT_TYPE) &&
             (memory == NULL || memory->integer <= KEY_DOCUMENT_MAX))
        key_page_open_elements(page, 0);
    else
        key_page_show(page);
}

struct key_page *key_page_open(struct tui *tui, struct bytes name, const struct binding *bindings)
{
    int owner = tui->model->slots[slot_of_key(name)].owner;
    if (owner == MODEL_NOBODY) {
        tui_show_message(tui, MODEL_BAD, "no node serves the slot of this key");
        return NULL;
    }
    struct key_page *page = memory_alloc_zeroed(1, sizeof *page);
    page->tui = tui;
    page->bindings = bindings;
    page->name = memory_copy_as_text(name.data, name.len);
    page->len = name.len;
    page->node = client_node_new(tui->client, &tui->model->nodes[owner]->address);
    client_node_select(page->node, tui->database);
    client_node_name(page->node);
    page->waiting = FACTS;
    for (int i = 0; i < FACTS; i++) {
        page->facts[i].page = page;
        key_page_ask(page, &key_page_questions[i], 0, key_page_on_fact, &page->facts[i]);
    }
    return page;
}
