#include "server/command/sort_args.h"

#include "common/memory.h"
#include "common/slot.h"
#include "server/dispatch/acl_access.h"
#include "server/dispatch/dispatch.h"
#include <stdlib.h>

static bool sort_args_has_star(struct bytes pattern)
{
    return pattern.len > 0 && memchr(pattern.data, '*', pattern.len);
}

/* Whether all keys that the pattern names are in the slot of the sorted key: it must have a hash
 * tag that no element can change. */
static bool sort_args_is_in_slot(const struct call *call, struct bytes pattern)
{
    if (bytes_is(pattern, "#"))
        return true;
    const char *end = pattern.data + pattern.len;
    const char *open = pattern.len ? memchr(pattern.data, '{', pattern.len) : NULL;
    const char *close = open ? memchr(open, '}', (size_t)(end - open)) : NULL;
    return close && close > open + 1 &&
           !sort_args_has_star((struct bytes){ pattern.data, (size_t)(close - pattern.data) }) &&
           slot_of_key(pattern) == slot_of_key(call->argv[1]);
}

/* In a cluster, a command may use keys of one slot only. */
static bool sort_args_may_use(struct call *call, const char *option, struct bytes pattern)
{
    if (!dispatch_is_cluster() || sort_args_is_in_slot(call, pattern))
        return true;
    reply_error(call->reply,
        "%s option of SORT denied in Cluster mode when keys formed by the pattern may be in "
        "different slots.",
        option);
    return false;
}

/* A pattern may name any key, so the user must be allowed to read all keys. */
static bool sort_args_may_read_all(struct call *call, const char *option)
{
    if (acl_may_read_all(call))
        return true;
    reply_error(
        call->reply, "%s option of SORT denied due to insufficient ACL permissions.", option);
    return false;
}

static bool sort_args_parse_by(struct call *call, int index, struct sort_args *args)
{
    args->by = index;
    args->by_pattern = sort_args_has_star(call->argv[index]);
    if (!args->by_pattern) {
        args->unsorted = true; /* also if another BY with a * follows, as in redis-server */
        return true;
    }
    args->other_keys = true;
    return sort_args_may_use(call, "BY", call->argv[index]) && sort_args_may_read_all(call, "BY");
}

static bool sort_args_parse_get(struct call *call, int index, struct sort_args *args)
{
    if (!sort_args_may_use(call, "GET", call->argv[index]) || !sort_args_may_read_all(call, "GET"))
        return false;
    MEMORY_RESERVE(args->gets, args->get_capacity, args->get_count + 1);
    args->gets[args->get_count++] = index;
    args->other_keys = args->other_keys || sort_args_has_star(call->argv[index]);
    return true;
}

bool sort_args_parse(struct call *call, bool read_only, struct sort_args *args)
{
    *args = (struct sort_args){ .limit = -1 };
    for (int i = 2; i < call->argc; i++) {
        struct bytes word = call->argv[i];
        int left = call->argc - i - 1;
        if (bytes_is(word, "ASC") || bytes_is(word, "DESC")) {
            args->descending = bytes_is(word, "DESC");
        } else if (bytes_is(word, "ALPHA")) {
            args->alpha = true;
        } else if (bytes_is(word, "LIMIT") && left >= 2) {
            if (!call_integer(call, i + 1, &args->offset) ||
                !call_integer(call, i + 2, &args->limit))
                return false;
            i += 2;
        } else if (bytes_is(word, "STORE") && !read_only && left >= 1) {
            args->store = ++i;
        } else if (bytes_is(word, "BY") && left >= 1) {
            if (!sort_args_parse_by(call, ++i, args))
                return false;
        } else if (bytes_is(word, "GET") && left >= 1) {
            if (!sort_args_parse_get(call, ++i, args))
                return false;
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

void sort_args_free(struct sort_args *args)
{
    free(args->gets);
}
