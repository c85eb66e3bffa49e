#include "server/command/string_key.h"

#include "common/number.h"
#include "server/dispatch/expire_cycle.h"

void string_reply_value(struct call *call, const struct key *key)
{
    if (key->entry->flags & ENTRY_OUT_OF_LINE) {
        reply_bulk_blob(call->reply, entry_value(key->entry));
        return;
    }
    char scratch[NUMBER_TEXT_MAX];
    reply_bulk(call->reply, entry_string(key->entry, scratch));
}

/* A large value is not copied if it can stay in the input buffer of the client's request. */
static struct entry *string_create_entry(
    struct call *call, struct bytes name, struct bytes value, int64_t expiry)
{
    bool may_stay = value.len > ENTRY_INLINE_MAX && !call->in_exec && call->session->connection;
    struct blob *blob = may_stay ? call->executor->take_argument(call->session, value) : NULL;
    return blob ? entry_create_raw(name, value, blob, expiry)
                : entry_create_string(name, value, expiry);
}

void string_put_value(struct call *call, struct key *key, struct bytes value, int64_t expiry)
{
    /* If the new value fits, it is written over the old one. */
    if (key->entry && expiry == ENTRY_NO_EXPIRY && !(key->entry->flags & ENTRY_EXPIRES)) {
        key_will_change(call, key);
        if (entry_overwrite_string(key->entry, value)) {
            key_did_change(call, key);
            return;
        }
    }
    key_set(call, key, string_create_entry(call, key->name, value, expiry));
}

void string_effect_set(
    struct call *call, struct bytes key, struct bytes value, int64_t expiry, bool keep_ttl)
{
    char when[NUMBER_TEXT_MAX];
    struct bytes argv[5] = { BYTES("SET"), key, value };
    int argc = 3;
    if (keep_ttl) {
        argv[argc++] = BYTES("KEEPTTL");
    } else if (expiry != ENTRY_NO_EXPIRY) {
        argv[argc++] = BYTES("PXAT");
        argv[argc++] = (struct bytes){ when, number_format(when, expiry) };
    }
    call_effect(call, argv, argc);
}

void string_delete_key(struct call *call, struct key *key, bool expired)
{
    counter_add(&call->executor->counters.expired_by_command, expired);
    key_delete(call, key);
    key_notify(call, key, NOTIFY_GENERIC, "del");
    call_effect(
        call, (struct bytes[]){ expired ? expire_cycle_command() : BYTES("DEL"), key->name }, 2);
}
