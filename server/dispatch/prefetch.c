/* Successive requests for the same key, which are common for a large collection, look the key up
 * and lock its slot only once. */
#include "server/dispatch/prefetch.h"
#include "server/type/dict.h"

void prefetch_bucket(struct request *request)
{
    if (request->slot && !request->repeats)
        table_prefetch_bucket(&request->slot->table, request->hash);
}

void prefetch_entry(struct request *request)
{
    if (request->slot && !request->repeats && slot_lock_try(&request->slot->lock)) {
        table_prefetch_entry(&request->slot->table, request->hash);
        slot_lock_release(&request->slot->lock);
    }
}

/* The key that was looked up last. Its slot is locked while `slot` is set. */
struct look {
    struct slot *slot;
    struct bytes key;
    const struct dict *dict; /* NULL: the value has none, or the key does not exist */
};

static void prefetch_unlock(struct look *look)
{
    if (look->slot)
        slot_lock_release(&look->slot->lock);
    look->slot = NULL;
}

/* The dictionary of the request's collection; NULL if it has none, or the slot is locked. */
static const struct dict *prefetch_find_dict(struct look *look, const struct request *request)
{
    struct bytes key = request->argv[request->first_key];
    if (look->slot == request->slot && bytes_equal(look->key, key))
        return look->dict;
    prefetch_unlock(look);
    if (!slot_lock_try(&request->slot->lock))
        return NULL;
    table_cell *cell = store_find(request->slot, request->hash, key);
    const struct entry *entry = cell ? table_cell_entry(cell) : NULL;
    look->slot = request->slot;
    look->key = key;
    look->dict = entry && entry->flags & ENTRY_OUT_OF_LINE
                     ? type_dict(entry->type, entry->encoding, entry_value(entry))
                     : NULL;
    return look->dict;
}

/* Whether there is a member to prefetch for the request. */
static bool prefetch_begin_member(struct look *look, struct request *request)
{
    unsigned member = request->slot ? request->entry->command->member : 0;
    if (member == 0 || (int)member >= request->argc || !prefetch_find_dict(look, request))
        return false;
    request->member_hash = dict_hash(request->argv[member]);
    return true;
}

void prefetch_members(struct request *requests, size_t count)
{
    struct look look = {};
    size_t members = 0;
    for (size_t i = 0; i < count; i++) {
        requests[i].has_member = prefetch_begin_member(&look, &requests[i]);
        if (requests[i].has_member)
            dict_prefetch(look.dict, requests[i].member_hash, 0);
        members += requests[i].has_member;
    }
    for (unsigned step = 1; members > 0 && step < DICT_PREFETCH_STEPS; step++) {
        for (size_t i = 0; i < count; i++) {
            const struct dict *dict =
                requests[i].has_member ? prefetch_find_dict(&look, &requests[i]) : NULL;
            if (dict)
                dict_prefetch(dict, requests[i].member_hash, step);
        }
    }
    prefetch_unlock(&look);
}
