#include "server/migration/export_link.h"

#include "server/migration/job_connection.h"
#include "server/migration/job_record.h"
#include "server/sys/clock.h"
#include "server/sys/thread.h"

enum {
    ACK_EVERY_MS = 1000,
    SEND_AT = 64 * 1024,     /* bytes of output */
    OUTPUT_KEPT = 1 << 20,   /* bytes of memory for it */
    MESSAGE_MAX = 64 * 1024, /* bytes of a message from the target */
};

static int export_link_timeout_ms(const struct export_link *link)
{
    if (link->deadline_ms == 0)
        return job_connection_timeout_ms();
    int64_t ms = link->deadline_ms - clock_monotonic_ms();
    return ms < 1 ? 1 : (int)ms;
}

static bool export_link_report(struct export_link *link, enum migrate_connection_status status)
{
    if (status == MIGRATE_CONNECTION_TIMEOUT && link->deadline_ms != 0)
        return slot_job_fail(
            link->job, "Timed out waiting for the target while writes were paused");
    /* Valkey closes the connection without a reason if a command fails. */
    if (status == MIGRATE_CONNECTION_BROKEN && link->output.has_idmp && !link->wants_pause)
        return slot_job_fail(link->job,
            "Connection lost to target after a stream with idempotent IDs or XCFGSET "
            "settings was sent. Valkey cannot load such a stream.");
    return job_connection_fail(link->job, status);
}

static bool export_link_send(struct export_link *link)
{
    struct buffer *bytes = &link->output.bytes;
    enum migrate_connection_status status = migrate_connection_write(
        link->connection, buffer_bytes(bytes), export_link_timeout_ms(link));
    bytes->len = 0;
    if (bytes->capacity > OUTPUT_KEPT)
        temporary_free(&link->output.memory, bytes);
    return status == MIGRATE_CONNECTION_OK || export_link_report(link, status);
}

void export_link_say(struct export_link *link, const char *word)
{
    slot_job_append_command(&link->output.bytes, (const char *const[]){ word, NULL }, NULL);
}

/* ---- The target's messages ---- */

static bool export_link_handle(struct export_link *link, const struct bytes *argv, size_t argc)
{
    struct job_words words;
    bool is_valid = argc >= 3 && bytes_is(argv[0], "CLUSTER") && bytes_is(argv[1], "SYNCSLOTS");
    struct bytes verb = is_valid ? argv[2] : BYTES("");
    link->heard_ms = clock_monotonic_ms();
    if (bytes_is(verb, "ACK")) {
        atomic_store(&link->job->acked_ms, clock_unix_ms());
    } else if (bytes_is(verb, "REQUEST-PAUSE")) {
        link->wants_pause = true;
    } else if (bytes_is(verb, "REQUEST-FAILOVER") && link->deadline_ms != 0) {
        link->wants_slots = true;
    } else if (bytes_is(verb, "FINISH") &&
               job_record_parse(argv + 3, (int)argc - 3, &words, NULL) &&
               bytes_is(words.state, "FAILED")) {
        link->has_refused = true;
        return slot_job_fail(link->job, "%.*s", BYTES_SHOWN(words.message, 400));
    } else if (!bytes_is(verb, "CAPA")) {
        return slot_job_fail(link->job, "The target sent an unexpected message");
    }
    return true;
}

static bool export_link_parse(struct export_link *link)
{
    struct migrate_connection *connection = link->connection;
    const struct buffer *input = &connection->input;
    while (connection->read < input->len) {
        size_t used, left = input->len - connection->read;
        enum resp_status status =
            resp_read(&link->reader, input->data + connection->read, left, &used);
        if (status == RESP_MORE && left <= MESSAGE_MAX)
            break;
        if (status != RESP_OK)
            return slot_job_fail(link->job, "The target sent an invalid message");
        struct bytes line = { input->data + connection->read, used };
        if (bytes_start_with(line, BYTES("-"))) { /* MISCONF, instead of a message */
            line = (struct bytes){ line.data + 1, used > 3 ? used - 3 : 0 };
            return slot_job_fail(
                link->job, "The target reported an error: %.*s", BYTES_SHOWN(line, 400));
        }
        connection->read += used;
        if (!export_link_handle(link, link->reader.argv, link->reader.argc))
            return false;
    }
    return true;
}

bool export_link_exchange(struct export_link *link, int wait_ms)
{
    if (link->job->stopped)
        return false;
    if (clock_monotonic_ms() - link->acked_ms >= ACK_EVERY_MS) {
        export_link_say(link, "ACK");
        link->acked_ms = clock_monotonic_ms();
    }
    if (!export_link_send(link) || !export_link_parse(link))
        return false;
    enum migrate_connection_status status = migrate_connection_read_more(link->connection, wait_ms);
    if (!export_link_parse(link))
        return false;
    if (status == MIGRATE_CONNECTION_BROKEN)
        return export_link_report(link, status);
    int64_t now = clock_monotonic_ms();
    if (now - link->heard_ms > job_connection_timeout_ms() ||
        (link->deadline_ms != 0 && now > link->deadline_ms))
        return export_link_report(link, MIGRATE_CONNECTION_TIMEOUT);
    return true;
}

static bool export_link_drain(struct export_output *output)
{
    if (output->bytes.len < SEND_AT)
        return true;
    thread_yield_if_due();
    return export_link_exchange((struct export_link *)output, 0);
}

/* ---- Opening and closing ---- */

/* To a target that has asked for the slots, TARGET says that this is not a new job. */
static bool export_link_establish(struct export_link *link)
{
    const struct slot_job_spec *spec = &link->job->spec;
    struct buffer *command = &link->output.bytes;
    char line[MIGRATE_LINE_MAX];
    slot_job_set_state(link->job, JOB_ESTABLISHING);
    slot_job_append_command(command,
        (const char *const[]){ "ESTABLISH", "SOURCE", spec->source.text, "NAME", spec->name.text,
            spec->is_requested ? "TARGET" : NULL, spec->target.text, NULL },
        &spec->slots);
    bool ok = job_connection_ask(link->job, link->connection, buffer_bytes(command), line);
    command->len = 0;
    return ok && (line[0] == '+' ||
                     slot_job_fail(link->job, "Received error during handshake to target: %s",
                         resp_hide_arguments(line)));
}

bool export_link_open(struct export_link *link, struct slot_job *job)
{
    *link = (struct export_link){ .output.drain = export_link_drain, .job = job };
    link->reader.authenticated = true;
    link->connection = job_connection_open(job);
    if (!link->connection || !export_link_establish(link))
        return false;
    /* Tells a slotd that it may send FINISH here. Valkey ignores it. */
    slot_job_append_command(
        &link->output.bytes, (const char *const[]){ "CAPA", "slotd", NULL }, NULL);
    export_link_say(link, "ACK");
    link->heard_ms = link->acked_ms = clock_monotonic_ms();
    return export_link_exchange(link, 0);
}

void export_link_close(struct export_link *link)
{
    job_connection_close(link->job, link->connection);
    link->connection = NULL;
    resp_reader_free(&link->reader);
    temporary_free(&link->output.memory, &link->output.bytes);
}
