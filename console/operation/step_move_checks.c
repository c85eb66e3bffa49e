/* Before Valkey or Redis gets a batch of an atomic move, the nodes are asked whether it would lose
 * data that MIGRATE keeps. If so, or if they don't answer, the step continues with MIGRATE. See
 * "How slots move" in console/commands.md, and plan_method.c for what the model knows already.
 *
 * After the batch, the source is asked whether it has received writes that can get lost.
 *
 * Both servers send streams as commands, without the pending entries whose messages were deleted.
 * So slots with streams are taken out of the batch, and move with MIGRATE after all others. */
#include "common/number.h"
#include "common/text.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/finding.h"
#include "console/model/format.h"
#include "console/model/hidden_keys.h"
#include "console/model/model.h"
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

/* The replies to DBSIZE and to CLUSTER SLOT-STATS. */
static void step_check_on_counts(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (!step_check_is_answered(operation, node, reply, error, "DBSIZE and CLUSTER SLOT-STATS"))
        return;
    if (reply->elements == 2 && reply->element[0]->type == REDIS_REPLY_INTEGER &&
        reply->element[0]->integer == hidden_keys_read_owned(reply->element[1]))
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

/* --- a source that is a replica lists the slots of its primary, and Redis would take those --- */

static void step_check_on_source_role(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes info, role;
    if (error == NULL && reply_text(reply, &info) && reply_field(info, "role", &role) &&
        bytes_is(role, "slave"))
        step_atomic_end_batch(operation, ATOMIC_AT_SOURCE, BYTES("that node has become a replica"));
    else
        step_check_continue(operation);
}

static void step_check_source_role(struct operation *operation)
{
    step_ask_words(operation, operation->move->source, step_check_on_source_role, NULL, "INFO",
        "replication", NULL);
}

/* --- Redis replaces the target's libraries, and ignores commands that fail there --- */

static void step_check_on_libraries(struct operation *operation, const char *refusal)
{
    if (operation->libraries.are_lacking)
        step_check_refuse(operation, operation->move->source,
            "would replace function libraries of the same name on the target");
    else
        step_check_continue(operation);
}

static void step_check_libraries(struct operation *operation)
{
    if (operation->libraries.are_lacking)
        step_check_on_libraries(operation, NULL);
    else
        step_libraries_copy(operation, step_check_on_libraries);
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

/* --- the disks of the target and its replicas: an import crashes a node that can't write to its
 * disk, and Valkey leaves arriving keys out of an AOF base that isn't in RDB format --- */

static void step_check_disks(struct operation *operation);

static void step_check_on_ping(void *context, struct client_answer *answer)
{
    struct operation *operation = context;
    operation->move->atomic.says_misconf = reply_error_is(answer->reply, "MISCONF");
}

/* Whether a reply to CONFIG GET has this value for the directive. */
static bool step_check_has_setting(const redisReply *reply, const char *name, const char *value)
{
    struct bytes text;
    for (size_t i = 0; i + 1 < reply->elements; i += 2)
        if (reply_text(reply->element[i], &text) && bytes_is(text, name))
            return reply_text(reply->element[i + 1], &text) && bytes_is(text, value);
    return false;
}

/* A replica that doesn't answer is no obstacle. */
static void step_check_on_settings(void *context, struct client_answer *answer)
{
    struct operation *operation = context;
    const struct move_atomic *atomic = &operation->move->atomic;
    char reason[200];
    if (operation->report.outcome != OPERATION_RUNNING)
        return;
    if (answer->reply == NULL && atomic->members == 1) {
        step_check_refuse(
            operation, operation->move->target, "didn't answer CONFIG GET: %.150s", answer->error);
        return;
    }
    bool omits_keys = operation->move->method.commands == MIGRATION_VALKEY &&
                      answer->reply != NULL &&
                      !step_check_has_setting(answer->reply, "appendonly", "no") &&
                      !step_check_has_setting(answer->reply, "aof-use-rdb-preamble", "yes");
    /* Redis completes an import even if it has answered NOREPLICAS to every key, and a replica can
     * fail at any time. */
    const struct model_node *target = step_node_in_model(operation, operation->move->target);
    bool may_drop_keys = operation->move->method.commands == MIGRATION_REDIS &&
                         atomic->members == 1 && target != NULL &&
                         target->figures.good_replicas >= 0;
    if (!atomic->says_misconf && !omits_keys && !may_drop_keys) {
        step_check_disks(operation);
        return;
    }
    text_print(reason, sizeof reason, "%s %s", atomic->member,
        atomic->says_misconf ? "can't write to its disk"
        : may_drop_keys      ? "has min-replicas-to-write set, so an atomic move could lose keys"
        : answer->error != NULL
            ? "refuses CONFIG GET, so its AOF may not have an RDB preamble"
            : "has an AOF without an RDB preamble, which can miss arriving keys");
    step_atomic_end_batch(operation, ATOMIC_UNSAFE, bytes_of(reason));
}

/* Asks the next node of the target's shard that isn't slotd. The plan has no connections to
 * replicas. */
static void step_check_disks(struct operation *operation)
{
    struct step_move *move = operation->move;
    const struct model *model = operation->options.model;
    const struct plan_node *target = &operation->plan.nodes[move->target];
    int64_t limit = operation->options.request_ms;
    while (move->atomic.members <= PLAN_REPLICAS_MAX) {
        unsigned i = move->atomic.members++;
        const struct node_id *id = i == 0 ? &target->id : &target->replicas[i - 1];
        int n = node_id_is_set(id) ? model_find_id(model, id) : MODEL_NOBODY;
        if (n == MODEL_NOBODY || model_node_is_slotd(model->nodes[n]) ||
            (i > 0 && model_node_is_lost(model->nodes[n])))
            continue;
        if (move->members[i] == NULL)
            move->members[i] = client_node_new(operation->client, &model->nodes[n]->address);
        text_print(move->atomic.member, sizeof move->atomic.member, "%s",
            finding_node_name(model, n).text);
        client_node_send_words(
            move->members[i], limit, step_check_on_ping, operation, "PING", NULL);
        client_node_send_words(move->members[i], limit, step_check_on_settings, operation, "CONFIG",
            "GET", "appendonly", "aof-use-rdb-preamble", NULL);
        return;
    }
    step_check_continue(operation);
}

/* --- writes that get lost while their slots are being copied: the source doesn't send MSETEX, a
 * Valkey source doesn't send the rest of a transaction after a script, and a Redis target can't make
 * a hash field persistent whose old expiry has passed meanwhile --- */

static const struct lossy_command {
    const char *name, *field; /* in INFO commandstats */
    bool with_redis, with_valkey;
    const char *writes; /* that get lost */
} lossy_commands[] = {
    { "MSETEX", "cmdstat_msetex", true, true, "with MSETEX" },
    { "HPERSIST", "cmdstat_hpersist", true, false, "with HPERSIST" },
    { "HGETEX", "cmdstat_hgetex", true, false, "with HGETEX" },
    { "EVAL", "cmdstat_eval", false, true, "after a script in a transaction" },
    { "EVALSHA", "cmdstat_evalsha", false, true, "after a script in a transaction" },
    { "EVAL_RO", "cmdstat_eval_ro", false, true, "after a script in a transaction" },
    { "EVALSHA_RO", "cmdstat_evalsha_ro", false, true, "after a script in a transaction" },
    { "FCALL", "cmdstat_fcall", false, true, "after a function in a transaction" },
    { "FCALL_RO", "cmdstat_fcall_ro", false, true, "after a function in a transaction" },
};

/* The first such command that a reply to INFO commandstats lists as executed; NULL: none. */
static const struct lossy_command *step_check_find_lossy(
    const struct operation *operation, struct bytes info)
{
    bool is_redis = operation->move->method.commands == MIGRATION_REDIS;
    struct bytes value;
    for (size_t i = 0; i < sizeof lossy_commands / sizeof *lossy_commands; i++) {
        const struct lossy_command *command = &lossy_commands[i];
        if ((is_redis ? command->with_redis : command->with_valkey) &&
            reply_field(info, command->field, &value) &&
            !bytes_start_with(value, BYTES("calls=0,")))
            return command;
    }
    return NULL;
}

static void step_check_on_writes(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes info;
    const struct lossy_command *command;
    bool is_known = error == NULL && reply_text(reply, &info);
    if (is_known)
        step_msetex_compare(operation, info);
    if (!is_known)
        step_check_refuse(operation, node, "didn't answer INFO commandstats: %.150s",
            error != NULL ? error : "unexpected reply");
    else if (!operation->move->failing &&
             (command = step_check_find_lossy(operation, info)) != NULL)
        step_check_refuse(operation, node,
            "has clients that use %s, and an atomic migration can lose writes %s", command->name,
            command->writes);
    else
        step_check_continue(operation);
}

static void step_check_writes(struct operation *operation)
{
    step_ask_words(operation, operation->move->source, step_check_on_writes, NULL, "INFO",
        "commandstats", NULL);
}

/* The source listed no such command before the batch, unless an earlier run has begun the job. */
static void step_check_on_moved(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct step_move *move = operation->move;
    struct bytes info;
    bool is_known = error == NULL && reply_text(reply, &info);
    const struct lossy_command *command = is_known ? step_check_find_lossy(operation, info) : NULL;
    if (is_known)
        step_msetex_compare(operation, info);
    if (!move->count.are_lost && (command != NULL || !is_known)) {
        text_print(move->failure, sizeof move->failure,
            "%s may have lost writes: an atomic migration can lose those made %s, and %s %s",
            format_slots(&move->atomic.moved).text,
            is_known ? command->writes : "with certain commands", step_node_name(operation, node),
            is_known ? "received such a command during the migration"
                     : "didn't report afterwards whether it had received any");
        move->failing = move->count.are_lost = true;
        move->failed_at = node;
        if (is_known)
            step_count_save_loss(operation, false, move->failure);
    }
    step_atomic_leave_batch(operation);
}

void step_check_moved(struct operation *operation)
{
    step_ask_words(operation, operation->move->source, step_check_on_moved, NULL, "INFO",
        "commandstats", NULL);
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
            step_count_set(operation, slot, 0);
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

/* --- a failover or a restart since the last batch ends the step, with any kind of server --- */

static void step_check_roles(struct operation *operation)
{
    operation->move->roles.known_at = 0;
    if (step_roles_are_known(operation))
        step_check_continue(operation);
}

/* --- the target may have to evict keys, see step_move_room.c --- */

static void step_check_room(struct operation *operation)
{
    const struct step_move *move = operation->move;
    struct error why;
    int64_t bytes = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        int64_t keys = move->atomic.keys > 0
                           ? (int64_t)move->count.record.keys[slot] /* just counted */
                           : operation->options.model->slot_keys[slot];
        if (slot_set_has(&move->atomic.batch, slot) && keys > 0)
            bytes += step_room_estimate(operation, slot, keys);
    }
    enum room_answer room = step_room_ask(operation, bytes, step_check_room, &why);
    if (room == ROOM_LACKING) {
        step_atomic_end_batch(operation, ATOMIC_AT_TARGET, bytes_of(why.text));
    } else if (room == ROOM_ENOUGH) {
        step_room_use(operation, bytes);
        step_check_continue(operation);
    }
}

/* --- the last batch may leave the source without slots --- */

static void step_check_last(struct operation *operation)
{
    struct slot_set rest = operation->move->left;
    slot_set_subtract(&rest, &operation->move->atomic.batch);
    if (!slot_set_is_empty(&rest) || step_last_may_leave(operation, NULL))
        step_check_continue(operation);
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
    { step_check_libraries, CHECK_REDIS },
    { step_check_commands, CHECK_ONCE | CHECK_REDIS },
    { step_check_modules, CHECK_ONCE | CHECK_REDIS },
    { step_check_disks, 0 },
    { step_check_strays, CHECK_TO_OTHER },
    { step_check_writes, CHECK_FROM_OTHER },
    { step_check_streams, CHECK_FROM_OTHER },
    { step_check_jobs, CHECK_WITH_VALKEY },
    { step_check_source_role, CHECK_REDIS },
    { step_check_room, 0 },
    { step_check_last, 0 },
    { step_check_roles, 0 },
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
