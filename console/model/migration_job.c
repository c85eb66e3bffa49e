#include "console/model/migration_job.h"

#include "console/client/reply.h"
#include "console/model/node.h"
#include <stdio.h>

enum { FAILURE_SHOWN_MS = 10 * 60 * 1000 };

enum migration_commands migration_job_commands(const struct model_figures *figures)
{
    char program[16];
    unsigned major, minor;
    if (sscanf(figures->version, "%15s %u.%u", program, &major, &minor) != 3)
        return MIGRATION_NONE;
    if (strcmp(program, "redis") == 0)
        return major > 8 || (major == 8 && minor >= 4) ? MIGRATION_REDIS : MIGRATION_NONE;
    return strcmp(program, "slotd") == 0 || major >= 9 ? MIGRATION_VALKEY : MIGRATION_NONE;
}

size_t migration_job_list_command(enum migration_commands commands, const struct bytes **argv)
{
    static const struct bytes valkey[] = { { "CLUSTER", 7 }, { "GETSLOTMIGRATIONS", 17 } };
    static const struct bytes redis[] = { { "CLUSTER", 7 }, { "MIGRATION", 9 }, { "STATUS", 6 },
        { "ALL", 3 } };
    *argv = commands == MIGRATION_REDIS ? redis : valkey;
    return commands == MIGRATION_REDIS ? 4 : 2;
}

/* The value of the field that has either name; NULL: there is none. */
static const redisReply *migration_job_field(
    const redisReply *map, const char *valkey, const char *redis)
{
    struct bytes name;
    for (size_t i = 0; i + 1 < map->elements; i += 2)
        if (reply_text(map->element[i], &name) && (bytes_is(name, valkey) || bytes_is(name, redis)))
            return map->element[i + 1];
    return NULL;
}

static struct bytes migration_job_text(const redisReply *map, const char *valkey, const char *redis)
{
    const redisReply *value = migration_job_field(map, valkey, redis);
    struct bytes text;
    return value != NULL && reply_text(value, &text) ? text : BYTES("");
}

static int64_t migration_job_number(const redisReply *map, const char *name)
{
    const redisReply *value = migration_job_field(map, name, name);
    bool is_sane = value != NULL && value->integer > 0 && value->integer < INT64_MAX / 2000;
    return is_sane ? value->integer : 0;
}

void migration_job_read(const redisReply *map, struct migration_job *job)
{
    struct bytes operation = migration_job_text(map, "operation", "operation");
    struct bytes state = migration_job_text(map, "state", "state");
    bool is_redis = migration_job_field(map, "retries", "retries") != NULL;
    *job = (struct migration_job){ .name = migration_job_text(map, "name", "id"),
        .target = migration_job_text(map, "target_node", "dest"),
        .message = migration_job_text(map, "message", "last_error"),
        .is_export = bytes_is(operation, "EXPORT") || bytes_is(operation, "migrate"),
        .has_succeeded = bytes_is(state, "success") || bytes_is(state, "completed"),
        .has_failed = bytes_is(state, "failed"),
        .retries = migration_job_number(map, "retries"),
        .updated_ms = is_redis ? migration_job_number(map, "start_time")
                               : migration_job_number(map, "last_update_time") * 1000 };
    slot_set_parse(migration_job_text(map, "slot_ranges", "slots"), &job->slots, NULL);
    job->runs = !job->has_succeeded && !bytes_is(state, "cancelled") &&
                !bytes_is(state, "canceled") && (!job->has_failed || (is_redis && !job->is_export));
}

static void migration_job_write_failure(const struct migration_job *job, struct buffer *out)
{
    buffer_printf(out, "cluster_slot_export_failure:%s",
        job->runs ? "the import is retried until CLUSTER MIGRATION CANCEL. " : "");
    for (size_t i = 0; i < job->message.len && !strchr("\r\n", job->message.data[i]); i++)
        buffer_append_char(out, job->message.data[i]);
    unsigned first = 0, last;
    slot_set_next_range(&job->slots, &first, &last);
    buffer_printf(out, "\r\nexport_failed_slot:%u\r\n", first);
}

/* The source of Redis may know nothing of an import that fails again and again. */
void migration_job_summarize(const redisReply *list, int64_t now_ms, struct buffer *out)
{
    struct migration_job job;
    unsigned slots = 0;
    bool is_newest = true;
    for (size_t i = 0; i < list->elements; i++) {
        migration_job_read(list->element[i], &job);
        bool repeats = !job.is_export && job.runs && job.has_failed;
        if (job.is_export && job.runs)
            slots += slot_set_count(&job.slots);
        if (!job.is_export && !repeats)
            continue;
        if (is_newest && job.has_failed && (repeats || now_ms - job.updated_ms < FAILURE_SHOWN_MS))
            migration_job_write_failure(&job, out);
        is_newest = false;
    }
    if (slots > 0)
        buffer_printf(out, "cluster_slots_exporting:%u\r\n", slots);
}
