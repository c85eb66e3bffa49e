#include "server/command/zset_key.h"

#include "server/command/collection.h"
#include "server/config/config.h"

#include "common/memory.h"
#include <math.h>
#include <stdlib.h>

struct zset_limits zset_key_limits(void)
{
    return (struct zset_limits){ (size_t)config_number(CONFIG_ZSET_MAX_LISTPACK_ENTRIES),
        (size_t)config_number(CONFIG_ZSET_MAX_LISTPACK_VALUE) };
}

/* ---- Changes ---- */

struct zset zset_key_begin_change(struct call *call, struct key *key)
{
    key_will_change(call, key);
    return zset_from_entry(key->entry);
}

void zset_key_end_change(struct call *call, struct key *key, const struct zset *zset)
{
    collection_end_change(call, key, TYPE_ZSET, zset->encoding, zset->value);
}

void zset_key_delete_empty(struct call *call, struct key *key)
{
    struct zset zset = zset_from_entry(key->entry);
    if (zset_count(&zset) == 0)
        collection_delete(call, key);
}

size_t zset_key_store(struct call *call, int index, struct zset *result, const char *event)
{
    struct key key;
    struct entry *entry = NULL;
    size_t count = zset_count(result);
    key_write(call, index, &key);
    if (count > 0)
        entry = entry_create_value(
            key.name, TYPE_ZSET, result->encoding, result->value, ENTRY_NO_EXPIRY);
    else
        zset_free(result);
    collection_store_result(call, &key, entry, NOTIFY_ZSET, event);
    return count;
}

void zset_key_store_and_reply(struct call *call, int index, struct zset *result, const char *event)
{
    reply_integer(call->reply, (int64_t)zset_count(result));
    zset_key_store(call, index, result, event);
}

/* ---- Adding ---- */

/* False: ZINCRBY or ZADD INCR would make the score a NaN. The error is in the reply, and nothing
 * has changed, as INCR takes only one member. */
static bool zset_key_add_members(
    struct call *call, struct zset_addition *addition, struct zset *zset)
{
    struct zset_limits limits = zset_key_limits();
    if (addition->count > LISTPACK_FEW && (size_t)addition->count > limits.entries &&
        !(addition->conditions & ZSET_PRESENT))
        zset_enlarge(zset);
    for (int i = 0; i < addition->count; i++) {
        enum zset_outcome outcome = zset_add(zset, addition->members[i * addition->stride],
            addition->scores[i], addition->conditions, &limits, &addition->last_score);
        if (outcome == ZSET_NAN) {
            reply_error(call->reply, "resulting score is not a number (NaN)");
            return false;
        }
        addition->added += outcome == ZSET_ADDED;
        addition->changed += outcome == ZSET_CHANGED;
        addition->processed += outcome != ZSET_REFUSED;
    }
    return true;
}

static void zset_key_reply_added(struct call *call, const struct zset_addition *addition)
{
    size_t count = addition->added + (addition->changes ? addition->changed : 0);
    if (!(addition->conditions & ZSET_BY))
        reply_integer(call->reply, (int64_t)count);
    else if (addition->processed)
        reply_double(call->reply, addition->last_score);
    else
        reply_null(call->reply);
}

static void zset_key_add_to_new(struct call *call, struct zset_addition *addition, struct key *key)
{
    struct zset_limits limits = zset_key_limits();
    struct zset zset = zset_create(&limits, addition->members[0].len);
    zset_key_add_members(call, addition, &zset); /* cannot fail: there is no score yet to add to */
    key_set(call, key,
        entry_create_value(key->name, TYPE_ZSET, zset.encoding, zset.value, ENTRY_NO_EXPIRY));
    zset_key_reply_added(call, addition);
}

static void zset_key_add_to_existing(
    struct call *call, struct zset_addition *addition, struct key *key)
{
    struct zset zset = zset_key_begin_change(call, key);
    if (zset_key_add_members(call, addition, &zset))
        zset_key_reply_added(call, addition);
    entry_set_value(key->entry, zset.value);
    key->entry->encoding = zset.encoding;
    if (addition->added || addition->changed)
        key_did_change(call, key);
}

bool zset_key_add(struct call *call, struct zset_addition *addition)
{
    struct key key;
    bool wrong;
    if (key_write_type(call, 1, TYPE_ZSET, &key, &wrong))
        zset_key_add_to_existing(call, addition, &key);
    else if (!wrong && addition->conditions & ZSET_PRESENT)
        zset_key_reply_added(call, addition);
    else if (!wrong)
        zset_key_add_to_new(call, addition, &key);
    call_count_changes(call, addition->added + addition->changed);
    bool changed = addition->added || addition->changed;
    if (changed)
        key_notify(call, &key, NOTIFY_ZSET, addition->conditions & ZSET_BY ? "zincr" : "zadd");
    return changed;
}

/* ---- Arguments ---- */

bool zset_parse_double(struct call *call, struct bytes text, const char *error, double *value)
{
    if (number_parse_double(text, value))
        return true;
    reply_error(call->reply, "%s", error ? error : "value is not a valid float");
    return false;
}

/* Reads one end of a range of scores as strtod does, because redis-server uses it: spaces before
 * the number and an empty text are allowed, numbers that are too large become infinite, and a zero
 * byte ends the text. *without: the end itself is excluded. */
static bool zset_parse_score_end(struct bytes text, double *value, bool *without)
{
    char local[256];
    char *copy = text.len < sizeof(local) ? local : memory_alloc(text.len + 1), *end;
    if (text.len > 0)
        memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    *without = copy[0] == '(';
    *value = strtod(copy + *without, &end);
    bool ok = *end == '\0' && !isnan(*value);
    if (copy != local)
        free(copy);
    return ok;
}

bool zset_parse_scores(
    struct call *call, struct bytes min, struct bytes max, struct zset_score_range *range)
{
    if (zset_parse_score_end(min, &range->min, &range->without_min) &&
        zset_parse_score_end(max, &range->max, &range->without_max))
        return true;
    reply_error(call->reply, "min or max is not a float");
    return false;
}

static bool zset_parse_member_end(struct bytes text, struct zset_lex_end *end)
{
    char first = text.len > 0 ? text.data[0] : '\0';
    end->without = first != '[';
    end->bytes = text;
    switch (first) {
    case '-':
    case '+':
        end->kind = first == '-' ? ZSET_LEX_LOWEST : ZSET_LEX_HIGHEST;
        return text.len == 1 || text.data[1] == '\0';
    case '(':
    case '[':
        end->kind = ZSET_LEX_BYTES;
        end->bytes.data++;
        end->bytes.len--;
        return true;
    default:
        return false;
    }
}

bool zset_parse_members(
    struct call *call, struct bytes min, struct bytes max, struct zset_lex_range *range)
{
    if (zset_parse_member_end(min, &range->min) && zset_parse_member_end(max, &range->max))
        return true;
    reply_error(call->reply, "min or max not valid string range item");
    return false;
}

/* ---- Replies ---- */

void zset_reply_header(struct reply *reply, size_t count, bool with_scores)
{
    reply_array(reply, with_scores && reply->protocol == 2 ? count * 2 : count);
}

void zset_reply_element(struct reply *reply, const struct zset_element *element, bool with_scores)
{
    if (with_scores && reply->protocol != 2)
        reply_array(reply, 2);
    reply_bulk(reply, element->member);
    if (with_scores)
        reply_double(reply, element->score);
}

void zset_reply_span(struct reply *reply, const struct zset *zset, struct zset_span span,
    bool reverse, bool with_scores)
{
    size_t count = span.end - span.first;
    struct zset_cursor cursor;
    struct zset_element element;
    zset_reply_header(reply, count, with_scores);
    if (count == 0)
        return;
    zset_walk(zset, reverse ? span.end - 1 : span.first, reverse, &cursor);
    cursor.skips_scores = !with_scores;
    for (size_t i = 0; i < count && zset_next(&cursor, &element); i++)
        zset_reply_element(reply, &element, with_scores);
}
