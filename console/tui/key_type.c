#include "console/tui/key_type.h"

#include "common/words.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/tui/document.h"

/* To remove a list element by index, it is set to a unique text, and then that text is removed. */
#define REMOVED "removed by slotctl 5d1f0c7be2964a8b"

static const struct key_type key_types[] = {
    { "hash", "field", "fields", "value", .read = { { "HSCAN", "KEY", "AT", "COUNT", "LAST" } },
        .scan = true, .pairs = true, .present = { { "HGET", "KEY", "ELEMENT" } },
        .expiry = { { "HPEXPIRETIME", "KEY", "FIELDS", "1", "ELEMENT" } },
        .change = { { { "HSET", "KEY", "ELEMENT", "TEXT" } },
            { { "HPEXPIREAT", "KEY", "EXPIRY", "FIELDS", "1", "ELEMENT" } } },
        .remove = { { { "HDEL", "KEY", "ELEMENT" } } }, .add = { { "HSETNX", "KEY", "ADDED" } },
        .added = "field value", .added_words = 2 },
    { "list", "item", "items", "value", .read = { { "LRANGE", "KEY", "AT", "LAST" } },
        .present = { { "LINDEX", "KEY", "ELEMENT" } },
        .change = { { { "LSET", "KEY", "ELEMENT", "TEXT" } } },
        .remove = { { { "LSET", "KEY", "ELEMENT", REMOVED } },
            { { "LREM", "KEY", "1", REMOVED } } },
        .add = { { "RPUSH", "KEY", "ADDED" } }, .added = "value, at the end of the list",
        .added_words = 1 },
    { "set", "member", "members", "member", .read = { { "SSCAN", "KEY", "AT", "COUNT", "LAST" } },
        .scan = true, .present = { { "SISMEMBER", "KEY", "ELEMENT" } },
        .taken = { { "SISMEMBER", "KEY", "TEXT" } },
        .change = { { { "SADD", "KEY", "TEXT" } }, { { "SREM", "KEY", "ELEMENT" } } },
        .remove = { { { "SREM", "KEY", "ELEMENT" } } }, .add = { { "SADD", "KEY", "ADDED" } },
        .added = "member", .added_words = 1 },
    { "zset", "member", "members", "score",
        .read = { { "ZRANGE", "KEY", "AT", "LAST", "WITHSCORES" } }, .pairs = true,
        .present = { { "ZSCORE", "KEY", "ELEMENT" } },
        .change = { { { "ZADD", "KEY", "XX", "TEXT", "ELEMENT" } } },
        .remove = { { { "ZREM", "KEY", "ELEMENT" } } }, .add = { { "ZADD", "KEY", "NX", "ADDED" } },
        .added = "score member", .added_words = 2 },
    { "stream", "entry", "entries", NULL,
        .read = { { "XREVRANGE", "KEY", "AT", "-", "COUNT", "LAST" } }, .newest_first = true,
        .present = { { "XRANGE", "KEY", "ELEMENT", "ELEMENT" } },
        .remove = { { { "XDEL", "KEY", "ELEMENT" } } },
        .add = { { "XADD", "KEY", "NOMKSTREAM", "*", "ADDED" } },
        .added = "field value [field value ...]", .added_words = 2 },
    /* ELEMENT is a path. The commands for a change come from document_compare; if one replaces the
     * root, a module may drop the expiry. */
    { DOCUMENT_TYPE, "value", "values", "JSON", .present = { { "JSON.GET", "KEY", "ELEMENT" } },
        .expiry = { { "PEXPIRETIME", "KEY" } }, .change = { { { "PEXPIREAT", "KEY", "EXPIRY" } } },
        .remove = { { { "JSON.DEL", "KEY", "ELEMENT" } } } },
};

const struct key_type *key_type_find(struct bytes name)
{
    for (size_t i = 0; i < sizeof key_types / sizeof *key_types; i++)
        if (bytes_is(name, key_types[i].name))
            return &key_types[i];
    return NULL;
}

const char *key_answer_error(const struct client_answer *answer)
{
    if (reply_error_is(answer->reply, "MOVED"))
        return "another node serves this key after a failover or a slot move: try again";
    if (reply_error_is(answer->reply, "ASK") || reply_error_is(answer->reply, "TRYAGAIN"))
        return "the slot of this key is being moved to another node: try again";
    return answer->error;
}

void key_type_write_entry(const redisReply *entry, struct buffer *out)
{
    struct bytes word;
    if (entry->type != REDIS_REPLY_ARRAY || entry->elements != 2)
        return;
    const redisReply *fields = entry->element[1];
    for (size_t i = 0; fields->type == REDIS_REPLY_ARRAY && i < fields->elements; i++) {
        buffer_append_text(out, i == 0 ? "" : i % 2 == 0 ? "  " : " ");
        if (reply_text(fields->element[i], &word))
            words_quote(out, word);
    }
}

size_t key_command_fill(const struct key_command *command, const struct key_values *values,
    struct bytes argv[KEY_ARGUMENTS])
{
    const struct {
        const char *word;
        struct bytes value;
    } places[] = { { "KEY", values->key }, { "ELEMENT", values->element }, { "TEXT", values->text },
        { "EXPIRY", values->expiry },
        { "AT", values->at != NULL ? bytes_of(values->at) : BYTES("") },
        { "LAST", values->last != NULL ? bytes_of(values->last) : BYTES("") } };
    size_t count = 0;
    for (size_t w = 0; w < KEY_WORDS && command->words[w] != NULL; w++) {
        const char *word = command->words[w];
        if (strcmp(word, "ADDED") == 0) {
            for (size_t i = 0; i < values->added_count; i++)
                argv[count++] = values->added[i];
            continue;
        }
        if (strcmp(word, "EXPIRY") == 0 && values->expiry.data == NULL)
            return 0;
        argv[count] = bytes_of(word);
        for (size_t i = 0; i < sizeof places / sizeof *places; i++)
            if (strcmp(word, places[i].word) == 0)
                argv[count] = places[i].value;
        count++;
    }
    return count;
}
