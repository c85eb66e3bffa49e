/* Before Valkey or Redis gets a batch of an atomic move, the nodes are asked whether it would lose
 * data that MIGRATE keeps. If so, or if they don't answer, the step continues with MIGRATE. See
 * "How slots move" in console/commands.md, and plan_method.c for what the model knows already.
 *
 * Both servers send streams as commands, without the pending entries whose messages were deleted.
 * So slots with streams are taken out of the batch, and move with MIGRATE after all others. */
#include "common/number.h"
#include "common/text.h"
#include "console/client/reply.h"
#include "console/operation/step_move.h"
#include <stdarg.h>
#include <stdio.h>

static void step_check_refuse(struct operation *operation, int node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The text continues a sentence that begins with the node's name. */
static void step_check_refuse(struct operation *operation, int node, const char *format, ...)
{
    char text[200], reason[300];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    text_print(reason, sizeof reason, "%s %s", step_node_name(operation, node), text);
    step_atomic_end_batch(operation, ATOMIC_UNSAFE, bytes_of(reason));
}

/* Whether the reply is an array. Otherwise the batch ends. */
static bool step_check_is_answered(struct operation *operation, int node, const redisReply *reply,
    const char *error, const char *command)
{
    if (error == NULL && reply->type == REDIS_REPLY_ARRAY)
        return true;
    step_check_refuse(operation, node, "didn't answer %s: %.150s", command,
        error != NULL ? error : "unexpected reply");
    return false;
}

/* --- keys that the target has in slots of others: Redis deletes them, and Valkey crashes --- */

static void step_check_on_queued(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
}

/* [keys, [[slot, ["key-count", keys, ...]], ...]] */
static void step_check_on_counts(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (!step_check_is_answered(operation, node, reply, error, "DBSIZE and CLUSTER SLOT-STATS"))
        return;
    bool is_whole = reply->elements == 2 && reply->element[0]->type == REDIS_REPLY_INTEGER;
    uint64_t owned = 0;
    for (size_t i = 0; is_whole && i < reply->element[1]->elements; i++) {
        const redisReply *row = reply->element[1]->element[i];
        if (row->elements >= 2 && row->element[1]->elements >= 2)
            owned += (uint64_t)row->element[1]->element[1]->integer;
    }
    if (is_whole && owned == (uint64_t)reply->element[0]->integer)
        step_check_continue(operation);
    else
        step_check_refuse(operation, node, "has keys in slots that it doesn't own");
}

/* Only DBSIZE counts such keys in Redis. The transaction keeps other clients' writes out. */
static void step_check_strays(struct operation *operation)
{
    static const struct bytes multi = { "MULTI", 5 }, size = { "DBSIZE", 6 }, exec = { "EXEC", 4 };
    static const struct bytes stats[] = { { "CLUSTER", 7 }, { "SLOT-STATS", 10 },
        { "SLOTSRANGE", 10 }, { "0", 1 }, { "16383", 5 } };
    int target = operation->move->target;
    int64_t limit = operation->options.request_ms;
    step_ask(operation, target, 1, limit, step_check_on_queued, NULL, &multi, 1);
    step_ask(operation, target, 1, limit, step_check_on_queued, NULL, &size, 1);
    step_ask(operation, target, 1, limit, step_check_on_queued, NULL, stats, 5);
    step_ask(operation, target, 1, limit, step_check_on_counts, NULL, &exec, 1);
}

/* --- Redis replaces the target's libraries, and ignores commands that fail there --- */

static void step_check_libraries(struct operation *operation)
{
    if (operation->libraries.are_lacking)
        step_check_refuse(operation, operation->move->source,
            "would replace function libraries of the same name on the target");
    else
        step_check_continue(operation);
}

static void step_check_on_commands(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (!step_check_is_answered(operation, node, reply, error, "COMMAND INFO"))
        return;
    for (size_t i = 0; i < reply->elements; i++) {
        if (reply->element[i]->type != REDIS_REPLY_ARRAY) {
            step_check_refuse(operation, node, "has renamed commands that an import needs");
            return;
        }
    }
    step_check_continue(operation);
}

static void step_check_commands(struct operation *operation)
{
    step_ask_words(operation, operation->move->target, step_check_on_commands, NULL, "COMMAND",
        "INFO", "restore", "set", "pexpireat", "hmset", "hpexpireat", "rpush", "sadd", "zadd",
        "del", "unlink", NULL);
}

/* The target's modules are noted first, and the source's are looked up among them. Each is
 * ["name", name, "ver", number, ...]. */
static void step_check_on_modules(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct step_move *move = operation->move;
    char *known = move->atomic.modules, entry[80];
    struct bytes name;
    if (!step_check_is_answered(operation, node, reply, error, "MODULE LIST"))
        return;
    for (size_t i = 0; i < reply->elements; i++) {
        const redisReply *module = reply->element[i];
        if (module->elements < 4 || !reply_text(module->element[1], &name))
            continue;
        snprintf(
            entry, sizeof entry, "(%.*s %lld)", BYTES_SHOWN(name, 40), module->element[3]->integer);
        if (node == move->target) {
            text_print(
                known + strlen(known), sizeof move->atomic.modules - strlen(known), "%s", entry);
        } else if (strstr(known, entry) == NULL) {
            step_check_refuse(operation, move->target, "lacks a module of the source %s", entry);
            return;
        }
    }
    if (node == move->target)
        step_ask_words(
            operation, move->source, step_check_on_modules, NULL, "MODULE", "LIST", NULL);
    else
        step_check_continue(operation);
}

static void step_check_modules(struct operation *operation)
{
    step_ask_words(
        operation, operation->move->target, step_check_on_modules, NULL, "MODULE", "LIST", NULL);
}

/* --- Valkey can lose keys if it exports slots while it imports others; Redis refuses to --- */

static void step_check_on_jobs(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct step_move *move = operation->move;
    bool is_source = node == move->source;
    struct migration_job job;
    if (!step_check_is_answered(operation, node, reply, error, "CLUSTER GETSLOTMIGRATIONS"))
        return;
    for (size_t i = 0; i < reply->elements; i++) {
        migration_job_read(reply->element[i], &job);
        if (job.runs && job.is_export != is_source) {
            char reason[200];
            text_print(reason, sizeof reason, "%s can't start the migration: %s",
                step_node_name(operation, node), step_move_in_migration);
            step_atomic_end_batch(operation, ATOMIC_AT_SOURCE, bytes_of(reason));
            return;
        }
    }
    if (is_source)
        step_ask_words(operation, move->target, step_check_on_jobs, NULL, "CLUSTER",
            "GETSLOTMIGRATIONS", NULL);
    else
        step_check_continue(operation);
}

static void step_check_jobs(struct operation *operation)
{
    step_ask_words(operation, operation->move->source, step_check_on_jobs, NULL, "CLUSTER",
        "GETSLOTMIGRATIONS", NULL);
}

/* --- streams --- */

static void step_check_scan(struct operation *operation, uint64_t cursor);

static void step_check_on_streams(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct step_move *move = operation->move;
    struct bytes text;
    uint64_t cursor;
    if (!step_check_is_answered(operation, node, reply, error, "SCAN"))
        return;
    if (reply->elements != 2 || !reply_text(reply->element[0], &text) ||
        !number_parse_unsigned(text, &cursor)) {
        step_check_refuse(operation, node, "didn't answer SCAN: unexpected reply");
        return;
    }
    for (size_t i = 0; i < reply->element[1]->elements; i++) {
        if (!reply_text(reply->element[1]->element[i], &text))
            continue;
        unsigned slot = slot_of_key(text);
        if (slot_set_has(&move->atomic.batch, slot)) {
            slot_set_add(&move->with_streams, slot);
            slot_set_remove(&move->atomic.batch, slot);
            step_count_set(&move->count, slot, 0);
        }
    }
    step_move_repeat_name(operation);
    if (cursor == 0 || operation->cancelling)
        step_check_continue(operation);
    else
        step_check_scan(operation, cursor);
}

/* Both servers scan their slots in ascending order, and keep the slot in the low 14 bits of the
 * cursor. So slots outside the batch can be skipped. */
static void step_check_scan(struct operation *operation, uint64_t cursor)
{
    unsigned at = (unsigned)(cursor % SLOT_COUNT), first = at, last;
    char text[24];
    if (!slot_set_next_range(&operation->move->atomic.batch, &first, &last)) {
        step_check_continue(operation);
        return;
    }
    snprintf(text, sizeof text, "%llu", (unsigned long long)(first == at ? cursor : first));
    step_ask_words(operation, operation->move->source, step_check_on_streams, NULL, "SCAN", text,
        "TYPE", "stream", "COUNT", "1000", NULL);
}

static void step_check_streams(struct operation *operation)
{
    step_check_scan(operation, 0);
}

/* --- all checks --- */

enum {
    CHECK_ONCE = 1,         /* before the first batch only */
    CHECK_FROM_OTHER = 2,   /* only if the source isn't slotd */
    CHECK_TO_OTHER = 4,     /* only if the target isn't */
    CHECK_REDIS = 8,        /* only between Redis nodes */
    CHECK_WITH_VALKEY = 16, /* only if one of the two is Valkey */
};

static const struct {
    void (*run)(struct operation *operation);
    unsigned when;
} step_checks[] = {
    { step_check_libraries, CHECK_ONCE | CHECK_REDIS },
    { step_check_commands, CHECK_ONCE | CHECK_REDIS },
    { step_check_modules, CHECK_ONCE | CHECK_REDIS },
    { step_check_strays, CHECK_ONCE | CHECK_TO_OTHER },
    { step_check_streams, CHECK_FROM_OTHER },
    { step_check_jobs, CHECK_WITH_VALKEY },
};

void step_check_continue(struct operation *operation)
{
    struct step_move *move = operation->move;
    const struct plan_method *method = &move->method;
    bool is_redis = method->commands == MIGRATION_REDIS;
    unsigned holds = (move->is_checked ? 0 : CHECK_ONCE) | (is_redis ? CHECK_REDIS : 0) |
                     (method->from_slotd ? 0 : CHECK_FROM_OTHER) |
                     (method->to_slotd ? 0 : CHECK_TO_OTHER) |
                     (is_redis || (method->from_slotd && method->to_slotd) ? 0 : CHECK_WITH_VALKEY);
    while (move->atomic.checks < sizeof step_checks / sizeof *step_checks) {
        unsigned i = move->atomic.checks++;
        if ((step_checks[i].when & ~holds) == 0) {
            step_checks[i].run(operation);
            return;
        }
    }
    move->is_checked = true;
    step_atomic_send_batch(operation);
}
