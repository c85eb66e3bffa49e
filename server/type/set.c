/* An item of the dictionary is the member and nothing else, so that sets can share items. */
#include "server/type/set.h"

#include "common/memory.h"
#include "common/random.h"
#include "server/type/counted_dict.h"
#include <stdlib.h>

/* ---- The type's row ---- */

static void set_value_release(void *value, enum encoding encoding)
{
    if (encoding == ENCODING_INTSET)
        intset_release(value);
    else if (encoding == ENCODING_LISTPACK)
        listpack_free(value);
    else
        counted_dict_release(value);
}

static size_t set_value_memory(const void *value, enum encoding encoding)
{
    if (encoding == ENCODING_LISTPACK)
        return listpack_size(value);
    return encoding == ENCODING_INTSET ? intset_memory(value) : counted_dict_memory(value);
}

static void *set_value_share(void *value, enum encoding encoding)
{
    if (encoding == ENCODING_INTSET)
        return intset_hold(value);
    if (encoding == ENCODING_LISTPACK)
        return listpack_copy(value);
    return counted_dict_hold(value);
}

static void *set_value_own(void *value, enum encoding encoding)
{
    if (encoding == ENCODING_INTSET)
        return intset_own(value);
    return encoding == ENCODING_LISTPACK ? value : counted_dict_own(value);
}

static size_t set_value_effort(const void *value, enum encoding encoding)
{
    return encoding == ENCODING_HASHTABLE ? counted_dict_effort(value) : 1;
}

const struct type set_type = { "set", set_value_release, set_value_memory, set_value_share,
    set_value_own, set_value_effort };

/* ---- Creating and freeing ---- */

struct set set_create(void)
{
    return (struct set){ intset_create(), ENCODING_INTSET };
}

struct set set_create_for(const struct set_member *first, const struct set_limits *limits)
{
    if (first->is_integer)
        return set_create();
    if (limits->listpack_entries > 0 && first->text.len <= limits->listpack_value)
        return (struct set){ listpack_create(), ENCODING_LISTPACK };
    return set_create_table(0);
}

struct set set_create_table(size_t count)
{
    return (struct set){ counted_dict_create(0, count), ENCODING_HASHTABLE };
}

struct set set_from_intset(struct intset *integers)
{
    return (struct set){ integers, ENCODING_INTSET };
}

void set_free(struct set *set)
{
    set_value_release(set->value, set->encoding);
}

struct dict *set_dict(const struct set *set)
{
    return &((struct counted_dict *)set->value)->dict;
}

/* ---- Members ---- */

struct set_member set_member_of(struct bytes text)
{
    struct set_member member = { .text = text };
    member.is_integer = text.len > 0 && text.len <= 20 &&
                        (text.data[0] == '-' || (text.data[0] >= '0' && text.data[0] <= '9')) &&
                        number_parse(text, &member.integer);
    return member;
}

struct set_member set_item_member(const struct dict *dict, struct dict_item *item)
{
    struct set_member member = set_member_of(dict_key(dict, item));
    member.item = item;
    return member;
}

static struct set_member set_integer_member(int64_t integer, char *scratch)
{
    return (struct set_member){
        .text = { scratch, number_format(scratch, integer) }, .integer = integer, .is_integer = true
    };
}

static size_t set_item_size(size_t len)
{
    return sizeof(struct dict_item) + len;
}

size_t set_count(const struct set *set)
{
    if (set->encoding == ENCODING_LISTPACK)
        return listpack_count(set->value);
    return set->encoding == ENCODING_INTSET ? intset_count(set->value) : set_dict(set)->count;
}

static const unsigned char *set_find_packed(const struct set *set, const struct set_member *member)
{
    return listpack_find(set->value, listpack_first(set->value), member->text, 0);
}

bool set_has(const struct set *set, const struct set_member *member)
{
    if (set->encoding == ENCODING_INTSET)
        return member->is_integer && intset_has(set->value, member->integer);
    if (set->encoding == ENCODING_LISTPACK)
        return set_find_packed(set, member);
    return dict_find(set_dict(set), dict_hash(member->text), member->text);
}

static bool set_add_to_table(struct set *set, const struct set_member *member)
{
    struct dict *dict = set_dict(set);
    uint64_t hash = dict_hash(member->text);
    if (dict_find(dict, hash, member->text))
        return false;
    struct dict_item *item =
        member->item ? dict_item_hold(member->item) : dict_item_create(0, member->text, 0);
    dict_insert(dict, hash, item, set_item_size(member->text.len));
    return true;
}

/* Turns an intset into a listpack, or into a dictionary if it does not fit into one. */
static void set_leave_intset(struct set *set, const struct set_limits *limits)
{
    struct listpack *pack = listpack_create();
    struct set_iterator iterator = set_iterate(set);
    struct set_member member;
    bool fits = set_count(set) < limits->listpack_entries;
    while (fits && set_next(&iterator, &member)) {
        fits =
            member.text.len <= limits->listpack_value && listpack_has_room(pack, member.text.len);
        if (fits)
            pack = listpack_append_integer(pack, member.integer);
    }
    if (fits) {
        set_free(set);
        *set = (struct set){ pack, ENCODING_LISTPACK };
    } else {
        listpack_free(pack);
        set_make_table(set);
    }
}

/* The member must be new. */
static void set_add_to_pack(
    struct set *set, const struct set_member *member, const struct set_limits *limits)
{
    if (set_count(set) < limits->listpack_entries && member->text.len <= limits->listpack_value &&
        listpack_has_room(set->value, member->text.len)) {
        set->value = listpack_append(set->value, member->text);
        return;
    }
    set_make_table(set);
    set_add_to_table(set, member);
}

bool set_add(struct set *set, const struct set_member *member, const struct set_limits *limits)
{
    if (set->encoding == ENCODING_INTSET && !member->is_integer)
        set_leave_intset(set, limits);
    if (set->encoding == ENCODING_LISTPACK) {
        if (set_find_packed(set, member))
            return false;
        set_add_to_pack(set, member, limits);
        return true;
    }
    if (set->encoding == ENCODING_HASHTABLE)
        return set_add_to_table(set, member);
    bool added;
    set->value = intset_add(set->value, member->integer, &added);
    size_t count = intset_count(set->value);
    if (added && (count > limits->intset_entries || count > INTSET_COUNT_MAX))
        set_make_table(set);
    return added;
}

void set_add_new(struct set *set, const struct set_member *member, const struct set_limits *limits)
{
    if (set->encoding == ENCODING_LISTPACK)
        set_add_to_pack(set, member, limits);
    else
        set_add(set, member, limits);
}

bool set_remove(struct set *set, const struct set_member *member)
{
    if (set->encoding == ENCODING_INTSET) {
        bool removed = false;
        if (member->is_integer)
            set->value = intset_remove(set->value, member->integer, &removed);
        return removed;
    }
    if (set->encoding == ENCODING_LISTPACK) {
        const unsigned char *at = set_find_packed(set, member);
        if (!at)
            return false;
        set->value = listpack_remove(set->value, &at, 1);
        return true;
    }
    struct dict *dict = set_dict(set);
    struct dict_item *item = dict_remove(dict, dict_hash(member->text), member->text);
    if (!item)
        return false;
    dict_forget_size(dict, set_item_size(item->key_len));
    dict_item_release(item);
    return true;
}

void set_make_table(struct set *set)
{
    if (set->encoding == ENCODING_HASHTABLE)
        return;
    struct set table = set_create_table(set_count(set));
    struct set_iterator iterator = set_iterate(set);
    struct set_member member;
    while (set_next(&iterator, &member))
        set_add_to_table(&table, &member);
    set_free(set);
    *set = table;
}

struct set_member set_random(const struct set *set, char *scratch)
{
    if (set->encoding == ENCODING_INTSET)
        return set_integer_member(
            intset_at(set->value, random_below(intset_count(set->value))), scratch);
    if (set->encoding == ENCODING_LISTPACK)
        return set_member_of(
            listpack_get(listpack_seek(set->value, (long)random_below(set_count(set))), scratch));
    struct dict *dict = set_dict(set);
    return set_item_member(dict, dict_random(dict, random_next()));
}

/* ---- Iterating ---- */

struct set_iterator set_iterate(const struct set *set)
{
    if (set->encoding == ENCODING_HASHTABLE)
        return (struct set_iterator){ .items = dict_iterate(set_dict(set)) };
    if (set->encoding == ENCODING_LISTPACK)
        return (struct set_iterator){ .pack = set->value, .element = listpack_first(set->value) };
    return (struct set_iterator){ .integers = set->value };
}

bool set_next(struct set_iterator *iterator, struct set_member *member)
{
    if (iterator->pack) {
        if (!iterator->element)
            return false;
        *member = set_member_of(listpack_get(iterator->element, iterator->scratch));
        iterator->element = listpack_next(iterator->pack, iterator->element);
        return true;
    }
    if (!iterator->integers) {
        struct dict_item *item = dict_next(&iterator->items);
        if (item)
            *member = set_item_member(iterator->items.dict, item);
        return item;
    }
    if (iterator->at == intset_count(iterator->integers))
        return false;
    *member = set_integer_member(intset_at(iterator->integers, iterator->at++), iterator->scratch);
    return true;
}
