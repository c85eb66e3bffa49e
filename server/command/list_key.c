#include "server/command/list_key.h"

#include "common/number.h"
#include "server/command/collection.h"
#include "server/config/config.h"
#include "server/request/command_rows.h"

struct list *list_key_create(void)
{
    return list_create(
        config_number(CONFIG_LIST_MAX_LISTPACK_SIZE), config_number(CONFIG_LIST_COMPRESS_DEPTH));
}

struct list *list_key_begin_change(struct call *call, struct key *key)
{
    key_will_change(call, key);
    return entry_value(key->entry);
}

void list_key_push(
    struct call *call, struct key *key, enum list_end end, const struct bytes *values, int count)
{
    struct list *list = key->entry ? list_key_begin_change(call, key) : list_key_create();
    for (int i = 0; i < count; i++)
        list_push(list, end, values[i]);
    if (key->entry) {
        key_did_change(call, key);
        block_signal(call, key);
    } else {
        key_set(call, key,
            entry_create_value(key->name, TYPE_LIST, ENCODING_QUICKLIST, list, ENTRY_NO_EXPIRY));
    }
}

void list_key_notify_push(struct call *call, struct key *key, enum list_end end)
{
    key_notify(call, key, NOTIFY_LIST, end == LIST_HEAD ? "lpush" : "rpush");
}

void list_key_end_removal(struct call *call, struct key *key, const char *event)
{
    bool empty = list_from_entry(key->entry)->count == 0;
    key_notify(call, key, NOTIFY_LIST, event);
    if (empty)
        collection_delete(call, key);
    else
        key_did_change(call, key);
}

void list_key_pop(struct call *call, struct key *key, enum list_end end, size_t count)
{
    struct list *list = list_key_begin_change(call, key);
    list_remove(list, end == LIST_HEAD ? 0 : list->count - count, count);
    call_count_changes(call, count);
    list_key_end_removal(call, key, end == LIST_HEAD ? "lpop" : "rpop");
}

bool list_key_parse_end(struct call *call, int index, enum list_end *end)
{
    *end = bytes_is(call->argv[index], "LEFT") ? LIST_HEAD : LIST_TAIL;
    if (*end == LIST_HEAD || bytes_is(call->argv[index], "RIGHT"))
        return true;
    call_error_syntax(call);
    return false;
}

const struct command_arg list_end_args[] = { TOKEN("left", "LEFT"), TOKEN("right", "RIGHT"), {} };

void list_key_reply_range(
    struct call *call, const struct list *list, size_t index, size_t count, int step)
{
    struct list_cursor cursor;
    char scratch[NUMBER_TEXT_MAX];
    reply_array(call->reply, count);
    if (count == 0)
        return;
    list_seek(&cursor, list, (int64_t)index);
    for (;;) {
        reply_bulk(call->reply, list_get(&cursor, scratch));
        if (--count == 0)
            break;
        if (step > 0)
            list_next(&cursor);
        else
            list_previous(&cursor);
    }
    list_cursor_end(&cursor);
}
