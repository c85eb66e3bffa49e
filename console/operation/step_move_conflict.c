/* MIGRATE has failed because the target has some of the keys already. The values are compared, one
 * key after the other.
 *
 * If they are equal, an interrupted MIGRATE has left the key at both ends: it had arrived, and
 * wasn't deleted yet. The copy that clients don't use is dropped. Usually that is the target's, and
 * the MIGRATE is sent again with REPLACE; but if only left-behind keys are moving, the target owns
 * the slot, and the source's copy is deleted.
 *
 * If they differ, only the user can say which value is right. If the user has allowed overwriting
 * the target's values, these keys are named, and the MIGRATE is sent again with REPLACE. If not,
 * all keys of the slot are compared, so that the user knows what would be overwritten. The move
 * goes on with the slot's other databases, which may have such keys too, and then ends.
 *
 * If the target has refused keys for another reason, the move ends, too. The error names no key,
 * but the refused ones are those that the source still has. */
#include "common/memory.h"
#include "common/number.h"
#include "common/rdb.h"
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/operation/operation_file.h"
#include "console/operation/step_move.h"
#include <stdio.h>
#include <stdlib.h>

enum {
    NAME_LIST_BYTES = 30, /* after which the error of a slot names no further key */
    NAMES_LOGGED = 200,
    NAME_SHOWN_BYTES = 30,
    NAME_LOGGED_BYTES = 120,
    LISTING_WORDS = 5,
    EXPIRY_SLACK_MS = 60000, /* MIGRATE sends a relative time, which the target may apply late */
};

/* How to read the contents of a value. */
struct move_listing {
    const char *words[LISTING_WORDS]; /* see step_conflict_ask_words */
    size_t width;    /* of the entries that have to be sorted; 0: the order is part of the value */
    bool has_scores; /* every second element is a number, which servers print differently */
};

static void step_conflict_compare_next(struct moving_slot *slot);
static void step_conflict_list_keys(struct moving_slot *slot);

static struct bytes step_conflict_key(const struct moving_slot *slot)
{
    return slot->argv[slot->argc - slot->keys + slot->compared];
}

/* Writes at most about `most` bytes. Keys may contain any bytes. */
static void step_conflict_write_name(struct bytes key, size_t most, struct buffer *out)
{
    size_t end = out->len + most, b = 0;
    buffer_append_char(out, '"');
    for (; b < key.len && out->len <= end; b++) {
        char c = key.data[b];
        if (c >= ' ' && c < 127 && c != '"' && c != '\\')
            buffer_append_char(out, c);
        else
            buffer_printf(out, "\\x%02x", (unsigned)(unsigned char)c);
    }
    buffer_append_text(out, b < key.len ? "...\"" : "\"");
}

static void step_conflict_name_key(struct moving_slot *slot)
{
    struct operation *operation = slot->operation;
    struct step_move *move = operation->move;
    struct bytes key = step_conflict_key(slot);
    struct buffer name = {};
    struct format text;
    const char *database = format_in_database(&text, slot->database);
    slot->conflicts++;
    slot->needs_select |= slot->database != 0;
    slot->unresolved += !operation->plan.replace;
    operation->whole->keys_overwritten += operation->plan.replace;
    if (!operation->plan.replace && slot->conflict.len < NAME_LIST_BYTES) {
        buffer_append_text(&slot->conflict, slot->named++ > 0 ? ", " : "");
        step_conflict_write_name(key, NAME_SHOWN_BYTES, &slot->conflict);
        buffer_append_text(&slot->conflict, database);
    }
    if (move->conflicts++ >= NAMES_LOGGED)
        return;
    step_conflict_write_name(key, NAME_LOGGED_BYTES, &name);
    step_log(operation, "slot %u: %s has a different value for %.*s%s%s", slot->number,
        step_node_name(operation, move->target), (int)name.len, name.data, database,
        operation->plan.replace ? ", which will be overwritten" : "");
    buffer_free(&name);
    if (move->conflicts == NAMES_LOGGED)
        step_log(operation, "further conflicting keys are counted, but not listed");
}

void step_move_log_conflicts(struct operation *operation)
{
    const struct step_move *move = operation->move;
    if (move->conflicts > NAMES_LOGGED)
        step_log(operation, "%s had different values for %u keys; the first %d are listed above",
            step_node_name(operation, move->target), move->conflicts, NAMES_LOGGED);
}

/* The plan of a repair may be a reshard, but `fix` has no --replace. */
static void step_conflict_write_option(const struct moving_slot *slot, char *text, size_t size)
{
    const struct plan *plan = &slot->operation->plan;
    if (plan->finding[0] == '\0')
        text_print(text, size, "reshard with --range %u --replace", slot->number);
    else
        text_print(text, size, "--accept-loss %s%u",
            plan->eviction == PLAN_EVICTION_ACCEPTED ? "evictions," : "", slot->number);
}

void step_move_end_with_conflicts(struct moving_slot *slot)
{
    const struct operation *operation = slot->operation;
    const char *select = slot->needs_select ? "SELECT its database, then " : "";
    char text[sizeof slot->failure], more[40] = "", keep[330] = "", option[48];
    step_conflict_write_option(slot, option, sizeof option);
    if (slot->source_imports)
        text_print(keep, sizeof keep,
            ", although clients use them. After a failover, either value may be newer, so compare "
            "them. To keep the current values, run CLUSTER SETSLOT %u IMPORTING %s on %s, then "
            "%sASKING and DEL for each key",
            slot->number, operation->plan.nodes[operation->move->target].id.text,
            step_node_name(operation, operation->move->source), select);
    else
        text_print(keep, sizeof keep,
            ". After a restart or a failover, either value may be newer, so compare them. To keep "
            "the one on %s, %sDEL the key on %s",
            step_node_name(operation, operation->move->target), select,
            step_node_name(operation, operation->move->source));
    if (slot->unresolved > slot->named)
        snprintf(more, sizeof more, " and %u more", slot->unresolved - slot->named);
    text_print(text, sizeof text, "%s has different values for %.*s%s; %s overwrites them%s",
        step_node_name(operation, operation->move->target), (int)slot->conflict.len,
        slot->conflict.data, more, option, keep);
    step_move_slot_give_up(slot, text);
}

/* A MIGRATE that is sent again counts all of its keys. */
static void step_conflict_decide(struct moving_slot *slot)
{
    struct operation *operation = slot->operation;
    bool continues = slot->conflicts == 0 && (slot->source_imports || slot->listed);
    if (!slot->differs && !continues && (slot->conflicts == 0 || operation->plan.replace)) {
        step_move_slot_replace(slot);
        return;
    }
    slot->keys_moved += slot->arrived;
    operation->whole->keys_done += slot->arrived;
    slot->arrived = 0;
    if (slot->differs)
        step_conflict_list_keys(slot);
    else if (continues)
        step_move_slot_continue(slot);
    else
        step_move_next_database(slot);
}

/* --- comparing --- */

/* Sends a command with the key, which the node serves although the slot is open. words: the command
 * and the arguments after the key, ending with NULL. */
static void step_conflict_ask_words(
    struct moving_slot *slot, int node, const char *const *words, step_on_reply *on_reply)
{
    struct bytes asking = BYTES("ASKING"),
                 argv[LISTING_WORDS] = { bytes_of(words[0]), step_conflict_key(slot) };
    size_t argc = 2;
    for (; words[argc - 1] != NULL; argc++)
        argv[argc] = bytes_of(words[argc - 1]);
    step_move_slot_select(slot, node);
    step_move_slot_ask(slot, node, step_ignore_reply, &asking, 1);
    step_move_slot_ask(slot, node, on_reply, argv, argc);
}

static void step_conflict_ask(
    struct moving_slot *slot, int node, const char *command, step_on_reply *on_reply)
{
    step_conflict_ask_words(slot, node, (const char *[]){ command, NULL }, on_reply);
}

static void step_conflict_on_deleted(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (error != NULL) {
        step_move_slot_failed(slot, node, "DEL", error);
        return;
    }
    slot->compared++;
    step_conflict_compare_next(slot);
}

static void step_conflict_on_listed(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (!step_move_is_key_list(reply)) {
        step_move_slot_failed(slot, node, "GETKEYSINSLOT", error);
        return;
    }
    if (reply->elements == MOVE_KEYS_MAX)
        step_log(
            operation, "slot %u: only its first %d keys are compared", slot->number, MOVE_KEYS_MAX);
    struct bytes *keys = memory_alloc((reply->elements + 1) * sizeof *keys);
    for (size_t i = 0; i < reply->elements; i++)
        keys[i] = (struct bytes){ reply->element[i]->str, reply->element[i]->len };
    free(slot->argv);
    slot->argv = step_copy_arguments(keys, reply->elements);
    slot->argc = slot->keys = reply->elements;
    free(keys);
    slot->compared = 0;
    step_conflict_compare_next(slot);
}

/* Continues with all keys that the source has of the slot. */
static void step_conflict_list_keys(struct moving_slot *slot)
{
    char most[16];
    snprintf(most, sizeof most, "%d", MOVE_KEYS_MAX);
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("GETKEYSINSLOT"), bytes_of(slot->text),
        bytes_of(most) };
    slot->listed = true;
    slot->differs = false;
    step_move_slot_select(slot, slot->operation->move->source);
    step_move_slot_ask(slot, slot->operation->move->source, step_conflict_on_listed, argv, 4);
}

/* A payload ends with the RDB version of its server. */
static struct bytes step_conflict_cut_tail(struct bytes payload)
{
    return (struct bytes){ payload.data,
        payload.len > RDB_PAYLOAD_TAIL ? payload.len - RDB_PAYLOAD_TAIL : payload.len };
}

static void step_conflict_take_result(struct moving_slot *slot, bool is_gone, bool same)
{
    struct operation *operation = slot->operation;
    if (same && slot->source_imports) {
        step_conflict_ask(slot, operation->move->source, "DEL", step_conflict_on_deleted);
        return;
    }
    if (is_gone)
        slot->arrived += !slot->listed;
    else if (!same && !slot->listed && !operation->plan.replace)
        slot->differs = true;
    else if (!same)
        step_conflict_name_key(slot);
    slot->compared++;
    step_conflict_compare_next(slot);
}

/* The reply to PTTL in milliseconds, INT64_MAX if the key doesn't expire, or -1 if it is gone. Ends
 * the slot, and returns false, if there is no such reply. */
static bool step_conflict_read_ttl(
    struct moving_slot *slot, int node, const redisReply *reply, const char *error, int64_t *ms)
{
    bool is_gone = reply != NULL && reply_error_is(reply, "ASK");
    if (!is_gone && (reply == NULL || reply->type != REDIS_REPLY_INTEGER)) {
        step_move_slot_failed(slot, node, "PTTL", error);
        return false;
    }
    *ms = is_gone || reply->integer < -1 ? -1 : reply->integer == -1 ? INT64_MAX : reply->integer;
    return true;
}

/* Copies with equal contents differ if the one that would be dropped expires much later. */
static void step_conflict_on_source_ttl(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    int64_t ms;
    if (!step_conflict_read_ttl(slot, node, reply, error, &ms))
        return;
    int64_t kept = slot->source_imports ? slot->ttl : ms,
            dropped = slot->source_imports ? ms : slot->ttl;
    bool is_endless = kept > INT64_MAX / 2; /* step_move_expiry.c may have lowered it */
    step_conflict_take_result(
        slot, ms < 0, ms >= 0 && (is_endless || dropped - EXPIRY_SLACK_MS <= kept));
}

static void step_conflict_on_target_ttl(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (step_conflict_read_ttl(slot, node, reply, error, &slot->ttl))
        step_conflict_ask(slot, operation->move->source, "PTTL", step_conflict_on_source_ttl);
}

static void step_conflict_take_contents(struct moving_slot *slot, bool is_gone, bool same)
{
    if (same)
        step_conflict_ask(slot, slot->operation->move->target, "PTTL", step_conflict_on_target_ttl);
    else
        step_conflict_take_result(slot, is_gone, false);
}

/* The encoding of a collection in a payload can differ between nodes, and so can the order of a set
 * or hash. NULL: the payload is of another type. The expiries of fields aren't compared. */
static const struct move_listing *step_conflict_choose_listing(struct bytes payload)
{
    static const struct move_listing set = { { "SMEMBERS" }, 1 }, hash = { { "HGETALL" }, 2 },
                                     list = { { "LRANGE", "0", "-1" }, 0 },
                                     zset = { { "ZRANGE", "0", "-1", "WITHSCORES" }, 0, true };
    switch (payload.len > 0 ? (uint8_t)payload.data[0] : RDB_TYPE_STRING) {
    case RDB_TYPE_SET:
    case RDB_TYPE_SET_INTSET:
    case RDB_TYPE_SET_LISTPACK:
        return &set;
    case RDB_TYPE_HASH:
    case RDB_TYPE_HASH_LISTPACK:
    case RDB_TYPE_HASH_VALKEY:
    case RDB_TYPE_HASH_EXPIRIES:
    case RDB_TYPE_HASH_LISTPACK_EXPIRIES:
        return &hash;
    case RDB_TYPE_LIST_QUICKLIST_2:
        return &list;
    case RDB_TYPE_ZSET_2:
    case RDB_TYPE_ZSET_LISTPACK:
        return &zset;
    default:
        return NULL;
    }
}

static int step_conflict_compare_members(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

/* Writes the reply to that command in a form that can be compared. False: it isn't such a list. */
static bool step_conflict_write_contents(
    const redisReply *reply, const struct move_listing *listing, struct buffer *out)
{
    size_t width = listing->width;
    bool is_list =
        reply != NULL && reply->elements > 0 && (width == 0 || reply->elements % width == 0);
    struct bytes *texts = is_list ? memory_alloc(reply->elements * sizeof *texts) : NULL;
    for (size_t i = 0; is_list && i < reply->elements; i++)
        is_list = reply_text(reply->element[i], &texts[i]);
    if (is_list && width > 0)
        qsort(texts, reply->elements / width, width * sizeof *texts, step_conflict_compare_members);
    for (size_t i = 0; is_list && i < reply->elements; i++) {
        struct bytes text = texts[i];
        double score;
        if (listing->has_scores && i % 2 == 1 && number_parse_double(text, &score))
            text = (struct bytes){ (const char *)&score, sizeof score };
        buffer_append(out, &text.len, sizeof text.len);
        buffer_append(out, text.data, text.len);
    }
    free(texts);
    return is_list;
}

static void step_conflict_on_source_members(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    struct buffer members = {};
    bool same = step_conflict_write_contents(reply, slot->listing, &members) &&
                bytes_equal(buffer_bytes(&members), buffer_bytes(&slot->value));
    buffer_free(&members);
    step_conflict_take_contents(slot, reply != NULL && reply_error_is(reply, "ASK"), same);
}

static void step_conflict_on_target_members(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    slot->value.len = 0;
    if (step_conflict_write_contents(reply, slot->listing, &slot->value))
        step_conflict_ask_words(
            slot, operation->move->source, slot->listing->words, step_conflict_on_source_members);
    else
        step_conflict_take_result(slot, false, false);
}

static void step_conflict_on_source_value(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (reply != NULL && (reply->type == REDIS_REPLY_NIL || reply_error_is(reply, "ASK"))) {
        step_conflict_take_result(slot, true, false);
        return;
    }
    if (error != NULL || reply->type != REDIS_REPLY_STRING) {
        step_move_slot_failed(slot, node, "DUMP", error);
        return;
    }
    struct bytes own = step_conflict_cut_tail((struct bytes){ reply->str, reply->len }),
                 its = step_conflict_cut_tail(buffer_bytes(&slot->value));
    bool same = bytes_equal(own, its);
    slot->listing = step_conflict_choose_listing(own);
    if (!same && slot->listing != NULL && step_conflict_choose_listing(its) == slot->listing)
        step_conflict_ask_words(
            slot, operation->move->target, slot->listing->words, step_conflict_on_target_members);
    else
        step_conflict_take_contents(slot, false, same);
}

static void step_conflict_on_target_value(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (error != NULL) {
        step_move_slot_failed(slot, node, "DUMP", error);
    } else if (reply->type != REDIS_REPLY_STRING) {
        slot->compared++;
        step_conflict_compare_next(slot);
    } else {
        slot->value.len = 0;
        buffer_append(&slot->value, reply->str, reply->len);
        step_conflict_ask(slot, operation->move->source, "DUMP", step_conflict_on_source_value);
    }
}

static void step_conflict_compare_next(struct moving_slot *slot)
{
    if (slot->compared == slot->keys)
        step_conflict_decide(slot);
    else
        step_conflict_ask(
            slot, slot->operation->move->target, "DUMP", step_conflict_on_target_value);
}

void step_move_conflict(struct moving_slot *slot)
{
    slot->compared = 0;
    slot->arrived = 0;
    slot->listed = slot->differs = false;
    slot->conflicts = 0;
    step_conflict_compare_next(slot);
}

/* --- keys that the target has refused --- */

/* The target has refused the RDB version of the payloads. Clients may have created keys there, so
 * the slot can't just be closed. A failover must be avoided, too: a replica that doesn't know of the
 * move may delete these keys when it is promoted. */
static void step_conflict_advise_on_version(
    const struct operation *operation, char *text, size_t size)
{
    const char *source = step_node_name(operation, operation->move->source),
               *target = step_node_name(operation, operation->move->target);
    const struct model_node *known = step_node_in_model(operation, operation->move->source);
    if (known != NULL && model_node_has_valkey_format(known))
        snprintf(text, size,
            "%s can't read the data format of %s. To finish or undo the move, first run CONFIG SET "
            "rdb-format redis on %s; change it back after the move",
            target, source, source);
    else
        snprintf(text, size,
            "%s can't read the data format of %s. To finish or undo the move, first stop the "
            "target's replicas and then the target, each with SHUTDOWN SAVE. Start the target and "
            "then its replicas from their files, with a server that reads the data of both nodes: "
            "a newer version, or slotd",
            target, source);
}

/* Other errors, such as a wrong password or a lack of memory, aren't caused by these keys. */
static void step_conflict_end_refused(struct moving_slot *slot)
{
    const struct operation *operation = slot->operation;
    char text[sizeof slot->failure], more[40] = "";
    if (slot->conflicts > 1)
        snprintf(more, sizeof more, " and %u more", slot->conflicts - 1);
    struct bytes reason = reply_bad_format_reason(bytes_of(slot->failure));
    bool is_unreadable = slot->conflicts > 0 && reason.data != NULL;
    if (is_unreadable || strstr(slot->failure, "DUMP payload version") != NULL)
        operation_file_note_blocked(step_file(operation->whole));
    if (is_unreadable)
        text_print(text, sizeof text,
            "%s can't read the value of %.*s%s%s (%.110s). The move can't be finished or undone "
            "until you %s, or save such keys elsewhere and delete them",
            step_node_name(operation, operation->move->target), (int)slot->conflict.len,
            slot->conflict.data, more, format_in_database(&(struct format){ "" }, slot->database),
            reason.len > 0 ? reason.data : "Bad data format",
            reason.len > 0
                ? "change these values"
                : "make them readable (with a module, a newer server or another rdb-format)");
    else if (strstr(slot->failure, "DUMP payload version") != NULL)
        step_conflict_advise_on_version(operation, text, sizeof text);
    else if (strstr(slot->failure, "The write is in memory") != NULL) /* slotd's MISCONF reply */
        text_print(text, sizeof text,
            "%s has received keys, but can't write them to its append-only file. Repair its disk, "
            "and resume the move. Until then, these keys are on both nodes, so a key that a client "
            "deletes may reappear",
            step_node_name(operation, operation->move->target));
    else
        memcpy(text, slot->failure, sizeof text);
    step_move_slot_give_up(slot, text);
}

static void step_conflict_on_exists(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    bool is_redirect = reply != NULL && reply_error_is(reply, "ASK");
    if (!is_redirect && (reply == NULL || reply->type != REDIS_REPLY_INTEGER)) {
        slot->has_uncounted = true;
        step_conflict_end_refused(slot);
        return;
    }
    if (is_redirect || reply->integer == 0) {
        slot->keys_moved++;
        operation->whole->keys_done++;
    } else if (slot->conflicts++ == 0) {
        step_conflict_write_name(step_conflict_key(slot), NAME_LOGGED_BYTES, &slot->conflict);
    }
    if (++slot->compared == slot->keys)
        step_conflict_end_refused(slot);
    else
        step_conflict_ask(slot, node, "EXISTS", step_conflict_on_exists);
}

void step_move_refused(struct moving_slot *slot, const char *error)
{
    snprintf(slot->failure, sizeof slot->failure, "%s", error);
    slot->compared = 0;
    slot->conflicts = 0;
    slot->conflict.len = 0;
    step_conflict_ask(slot, slot->operation->move->source, "EXISTS", step_conflict_on_exists);
}
