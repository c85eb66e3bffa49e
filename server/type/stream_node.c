/* Checks listpacks of streams from files, which may come from an attacker. */
#include "server/type/stream_node.h"

/* Reads an integer and moves on. False: the element is missing or not an integer. */
static bool stream_node_check_integer(
    const struct listpack *pack, const unsigned char **at, int64_t *value)
{
    if (!*at || !listpack_get_integer(*at, value))
        return false;
    *at = listpack_next(pack, *at);
    return true;
}

static bool stream_node_check_count(
    const struct listpack *pack, const unsigned char **at, int64_t *value)
{
    return stream_node_check_integer(pack, at, value) && *value >= 0;
}

/* Skips `count` elements. False: there are fewer. */
static bool stream_node_check_skip(
    const struct listpack *pack, const unsigned char **at, int64_t count)
{
    for (; count > 0; count--) {
        if (!*at)
            return false;
        *at = listpack_next(pack, *at);
    }
    return true;
}

static bool stream_node_check_entry(const struct listpack *pack, const unsigned char **at,
    struct stream_id master, int64_t master_fields, struct stream_id *last, bool *deleted)
{
    int64_t flags, ms, seq, fields = master_fields, elements;
    if (!stream_node_check_count(pack, at, &flags) ||
        flags > (STREAM_ENTRY_DELETED | STREAM_ENTRY_SAME_FIELDS) ||
        !stream_node_check_integer(pack, at, &ms) || !stream_node_check_integer(pack, at, &seq))
        return false;
    bool same = flags & STREAM_ENTRY_SAME_FIELDS;
    if (!same && (!stream_node_check_count(pack, at, &fields) || fields > LISTPACK_BYTES_MAX))
        return false;
    if (!stream_node_check_skip(pack, at, same ? fields : 2 * fields) ||
        !stream_node_check_integer(pack, at, &elements))
        return false;
    struct stream_id id = stream_node_entry_id(master, ms, seq);
    *deleted = flags & STREAM_ENTRY_DELETED;
    bool ascending = *deleted || stream_id_compare(id, *last) > 0;
    if (!*deleted)
        *last = id;
    return ascending && elements == (same ? fields + 3 : 2 * fields + 4);
}

bool stream_node_check_pack(const struct listpack *pack, struct stream_id master, int64_t *entries)
{
    struct stream_id last = master;
    stream_id_decrease(&last);
    int64_t count, deleted, fields, zero, found = 0, gone = 0;
    const unsigned char *at = listpack_first(pack);
    if (!stream_node_check_count(pack, &at, &count) ||
        !stream_node_check_count(pack, &at, &deleted) ||
        !stream_node_check_count(pack, &at, &fields) || fields > LISTPACK_BYTES_MAX ||
        !stream_node_check_skip(pack, &at, fields) ||
        !stream_node_check_integer(pack, &at, &zero) || zero != 0)
        return false;
    while (at) {
        bool is_deleted;
        if (!stream_node_check_entry(pack, &at, master, fields, &last, &is_deleted))
            return false;
        found += !is_deleted;
        gone += is_deleted;
    }
    *entries = count;
    return found == count && gone == deleted;
}
