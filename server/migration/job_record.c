/* On a node that does not run the job, an open export keeps its slots frozen. That has no effect
 * until the node becomes a primary, and then no write gets ahead of the job's thread. */
#include "server/migration/job_record.h"

#include "common/number.h"
#include "server/dispatch/busy_scripts.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/migrating_keys.h"
#include "server/journal/journal.h"
#include "server/persistence/data_set.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <stdlib.h>
#include <unistd.h>

/* ---- Arguments ---- */

bool job_record_parse_ranges(
    const struct bytes *argv, int argc, int *at, struct slot_set *slots, struct error *error)
{
    int64_t number;
    int begin = *at;
    for (; *at < argc && number_parse(argv[*at], &number); *at += 2) {
        unsigned first, last, other_first, other_last;
        if (!slot_parse(argv[*at], &first))
            return error_set(error, "Invalid or out of range slot");
        if (*at + 1 == argc)
            return error_set(error, "No end slot for final slot range");
        if (!slot_parse(argv[*at + 1], &last))
            return error_set(error, "Invalid or out of range slot");
        if (first > last)
            return error_set(
                error, "Start slot number %u is greater than end slot number %u.", first, last);
        bool overlaps = false;
        for (unsigned slot = first; slot <= last; slot++)
            overlaps = overlaps || slot_set_has(slots, slot);
        for (int i = begin; overlaps && i < *at; i += 2)
            if (slot_parse(argv[i], &other_first) && slot_parse(argv[i + 1], &other_last) &&
                first <= other_last && other_first <= last)
                return error_set(error, "Slot range %u-%u overlaps with previous range %u-%u.",
                    first, last, other_first, other_last);
        slot_set_add_range(slots, first, last);
    }
    return *at > begin || error_set(error, "No slot ranges specified");
}

bool job_record_parse(
    const struct bytes *argv, int argc, struct job_words *words, struct error *error)
{
    *words = (struct job_words){};
    for (int at = 0; at < argc;) {
        struct bytes word = argv[at++];
        struct node_id *id = bytes_is(word, "NAME")     ? &words->spec.name
                             : bytes_is(word, "SOURCE") ? &words->spec.source
                             : bytes_is(word, "TARGET") ? &words->spec.target
                                                        : NULL;
        struct bytes *text = bytes_is(word, "STATE")     ? &words->state
                             : bytes_is(word, "MESSAGE") ? &words->message
                                                         : NULL;
        if (bytes_is(word, "SLOTSRANGE") && slot_set_is_empty(&words->spec.slots)) {
            if (!job_record_parse_ranges(argv, argc, &at, &words->spec.slots, error))
                return false;
        } else if (text && at < argc) {
            *text = argv[at++];
        } else if (!id || at == argc || !node_id_parse(argv[at++], id)) {
            return error_set(error, "syntax error");
        }
    }
    return true;
}

/* ---- The flags of the slots ---- */

/* The job's slots and the list of jobs are locked. */
static void job_record_set_open(struct slot_job *job, struct slot **slots, size_t count, bool open)
{
    job->open = open;
    for (size_t i = 0; i < count; i++)
        if (!job->spec.is_export)
            store_set_hidden(slot_job_store(), slots[i], open);
        else if (!open || job->resumed)
            migrating_keys_set_frozen(slots[i], open);
}

/* ---- On a primary ---- */

static void job_record_journal(const char *const *words, const struct slot_set *slots)
{
    struct buffer command = {};
    slot_job_append_command(&command, words, slots);
    journal_append_raw(slot_job_journal(), JOURNAL_NO_DB, buffer_bytes(&command));
    buffer_free(&command);
}

bool job_record_open(struct slot_job *job, struct slot **slots, size_t count)
{
    const struct slot_job_spec *spec = &job->spec;
    const char *const grant[] = { "CAPA", "slotd-grant", "TARGET", spec->target.text, "NAME",
        spec->name.text, NULL };
    const char *const establish[] = { "ESTABLISH", "SOURCE", spec->source.text, "NAME",
        spec->name.text, NULL };
    slot_job_lock();
    job_record_set_open(job, slots, count, true);
    slot_job_unlock();
    job_record_journal(spec->is_export ? grant : establish, &spec->slots);
    return true;
}

bool job_record_complete(struct slot_job *job, struct slot **slots, size_t count)
{
    slot_job_lock();
    job->complete = true;
    slot_job_unlock();
    job_record_journal((const char *const[]){ "PAUSED", NULL }, NULL);
    return true;
}

static bool job_record_close(struct slot_job *job, struct slot **slots, size_t count, bool success)
{
    slot_job_lock();
    bool was_open = job->open;
    struct error reason = job->reason;
    if (was_open)
        job_record_set_open(job, slots, count, false);
    slot_job_unlock();
    const char *const end[] = { "CAPA", "slotd-end", "NAME", job->spec.name.text, NULL };
    const char *const finish[] = { "FINISH", "STATE", success ? "SUCCESS" : "FAILED", "NAME",
        job->spec.name.text, "MESSAGE", success ? "" : reason.text, NULL };
    if (was_open)
        job_record_journal(job->spec.is_export ? end : finish, NULL);
    return true;
}

bool job_record_succeed(struct slot_job *job, struct slot **slots, size_t count)
{
    return job_record_close(job, slots, count, true);
}

bool job_record_fail(struct slot_job *job, struct slot **slots, size_t count)
{
    return job_record_close(job, slots, count, false);
}

/* ---- From a stream or a file ----
 *
 * `call` is the command of the stream. Without one, the thread is reading or emptying the data set,
 * and may wait for locks. These return false if the command has to be tried again. */

static bool job_record_lock(struct call *call, struct slot **slots, size_t count)
{
    enum { POLL_US = 1000 };
    while (!call && store_lock_many_unless_long(slots, &count) != NULL) {
        busy_script_end_readers(); /* while the node is loading, no client could kill them */
        usleep(POLL_US);
    }
    return !call || call->executor->run.holds_all_slots || call_lock_slots(call, slots, &count);
}

static void job_record_unlock(const struct call *call, struct slot **slots, size_t count)
{
    if (!call || !call->executor->run.holds_all_slots)
        store_unlock_many(slots, count);
}

/* Closes the job, and releases it. message: NULL if it has succeeded. */
static bool job_record_end(struct call *call, struct slot_job *job, const struct bytes *message)
{
    size_t count;
    struct slot **slots = slot_job_list_slots(&job->spec.slots, &count);
    bool locked = job_record_lock(call, slots, count);
    if (locked) {
        slot_job_lock();
        slot_job_stop_locked(job, "The data set was replaced");
        if (job->open)
            job_record_set_open(job, slots, count, false);
        if (!job->has_thread && job->state < JOB_SUCCESS) {
            job->state = message ? JOB_FAILED : JOB_SUCCESS;
            job->updated_ms = clock_unix_ms();
            job->unconfirmed =
                !message && !job->spec.is_export && call->session->flags & SESSION_PRIMARY;
            if (message)
                error_set(&job->reason, "%.*s", BYTES_SHOWN(*message, sizeof(job->reason)));
        }
        slot_job_unlock();
        job_record_unlock(call, slots, count);
        executor_retry_all(); /* scripts wait for frozen slots on a replica, too */
    }
    free(slots);
    slot_job_release(job);
    return locked;
}

/* Returns an open job, which the caller releases, with this name or one of these slots; or NULL. */
static struct slot_job *job_record_find(const struct slot_job_spec *spec)
{
    slot_job_lock();
    struct slot_job *job = slot_job_newest();
    while (job && !(job->open && (node_id_equal(&job->spec.name, &spec->name) ||
                                     slot_set_overlaps(&job->spec.slots, &spec->slots))))
        job = job->next;
    if (job)
        slot_job_hold(job);
    slot_job_unlock();
    return job;
}

static bool job_record_end_all(
    struct call *call, const struct slot_job_spec *spec, const struct bytes *message)
{
    struct slot_job *job;
    while ((job = job_record_find(spec)) != NULL)
        if (!job_record_end(call, job, message))
            return false;
    return true;
}

/* An older job for the same slots is over, even if the primary has not said so: it may be a server
 * that does not know these records. */
static bool job_record_begin(struct call *call, const struct slot_job_spec *spec, bool complete)
{
    if (!node_id_is_set(&spec->name) || slot_set_is_empty(&spec->slots))
        return true;
    if (!job_record_end_all(call, spec, &BYTES("Another migration of the slots has started")))
        return false;
    size_t count;
    struct slot **slots = slot_job_list_slots(&spec->slots, &count);
    bool locked = job_record_lock(call, slots, count);
    if (locked) {
        slot_job_lock();
        for (struct slot_job *older = slot_job_newest(); older; older = older->next)
            if (spec->is_export && slot_set_overlaps(&older->spec.slots, &spec->slots))
                older->unconfirmed = false; /* only the owner exports slots */
        struct slot_job *job = slot_job_add(spec, JOB_ON_PRIMARY);
        job->resumed = true;
        job->complete = complete;
        job_record_set_open(job, slots, count, true);
        slot_job_unlock();
        job_record_unlock(call, slots, count);
    }
    free(slots);
    return locked;
}

/* PAUSED names no job. Wrongly marking an import as complete only delays its deletion. */
static void job_record_complete_all(void)
{
    slot_job_lock();
    for (struct slot_job *job = slot_job_newest(); job; job = job->next)
        job->complete = job->complete || (job->open && !job->has_thread);
    slot_job_unlock();
}

static bool job_record_apply_words(struct call *call)
{
    struct job_words words;
    struct bytes verb = call->argv[2];
    int at = 3;
    if (bytes_is(verb, "CAPA") && call->argc > at)
        verb = call->argv[at++];
    if (!job_record_parse(call->argv + at, call->argc - at, &words, NULL))
        return true;
    words.spec.is_export = bytes_is(verb, "slotd-grant");
    if (bytes_is(verb, "ESTABLISH") || words.spec.is_export)
        return job_record_begin(call, &words.spec, false);
    if (bytes_is(verb, "FINISH") || bytes_is(verb, "slotd-end"))
        return job_record_end_all(
            call, &words.spec, bytes_is(words.state, "FAILED") ? &words.message : NULL);
    if (bytes_is(verb, "PAUSED"))
        job_record_complete_all();
    return true;
}

/* Outside a cluster nothing would ever end a job, so there are none. All other commands, such as
 * those of Redis 8.4, need no action. */
void job_record_apply(struct call *call)
{
    if (!dispatch_is_cluster() || job_record_apply_words(call))
        reply_ok(call->reply);
}

/* ---- RDB files ---- */

static struct bytes job_record_describe(void)
{
    static struct buffer text; /* of the snapshot thread */
    text.len = 0;
    slot_job_lock();
    for (const struct slot_job *job = slot_job_newest(); job; job = job->next) {
        const struct slot_job_spec *spec = &job->spec;
        const struct node_id *peer = spec->is_export ? &spec->target : &spec->source;
        if (!job->open)
            continue;
        const char *kind = spec->is_export ? "export" : job->complete ? "complete" : "import";
        buffer_printf(
            &text, "%s %s %s ", kind, spec->name.text, node_id_is_set(peer) ? peer->text : "-");
        slot_job_append_ranges(&text, &spec->slots);
        buffer_append_char(&text, '\n');
    }
    slot_job_unlock();
    return buffer_bytes(&text);
}

static void job_record_read_line(struct bytes line)
{
    struct bytes kind = bytes_cut(&line, ' ');
    struct slot_job_spec spec = { .is_export = bytes_is(kind, "export") };
    node_id_parse(bytes_cut(&line, ' '), &spec.name);
    node_id_parse(bytes_cut(&line, ' '), spec.is_export ? &spec.target : &spec.source);
    if (slot_set_parse(line, &spec.slots, NULL))
        job_record_begin(NULL, &spec, bytes_is(kind, "complete"));
}

/* slot-import is how common/rdb_read.c passes on Valkey's record, which doesn't say how far the
 * import has progressed. */
static void job_record_read_field(struct bytes name, struct bytes value)
{
    struct slot_job_spec spec = {};
    if (bytes_is(name, "slot-import") && node_id_parse(bytes_cut(&value, ' '), &spec.name) &&
        slot_set_parse(value, &spec.slots, NULL))
        job_record_begin(NULL, &spec, true);
    while (bytes_is(name, "slotd-migrations") && value.len > 0)
        job_record_read_line(bytes_cut(&value, '\n'));
}

static void job_record_forget_all(void)
{
    struct slot_job_spec all = {};
    slot_set_add_range(&all.slots, 0, SLOT_COUNT - 1);
    slot_job_stop_all(&all.slots, "The data set was replaced");
    job_record_end_all(NULL, &all, &BYTES("The data set was replaced"));
}

/* The files don't say under which primary a job began. */
static void job_record_abandon_all(void)
{
    slot_job_lock();
    for (struct slot_job *job = slot_job_newest(); job; job = job->next)
        job->abandoned = job->open;
    slot_job_unlock();
}

void job_record_init(void)
{
    static const struct data_set_migrations functions = { job_record_describe,
        job_record_read_field, job_record_forget_all, job_record_abandon_all };
    if (dispatch_is_cluster())
        data_set_attach_migrations(&functions);
}
