/* Snapshots that are written to a file. */
#include "server/snapshot/snapshot_file.h"

#include "server/snapshot/rdb_file.h"
#include "server/snapshot/rdb_load.h"
#include "tests/support/scratch.h"
#include "tests/support/snapshot_setup.h"
#include "tests/support/whole_store.h"
#include <criterion/criterion.h>
#include <fcntl.h>
#include <unistd.h>

TestSuite(snapshot_file, .init = snapshot_setup_begin, .fini = snapshot_setup_end, .timeout = 60);

struct outcome {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool done, ok;
    char error[512];
};

static void note_outcome(void *context, const struct error *error)
{
    struct outcome *outcome = context;
    pthread_mutex_lock(&outcome->mutex);
    outcome->done = true;
    outcome->ok = !error;
    if (error)
        strcpy(outcome->error, error->text);
    pthread_cond_signal(&outcome->changed);
    pthread_mutex_unlock(&outcome->mutex);
}

static struct outcome save_snapshot(const char *path)
{
    struct outcome outcome = { PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, .ok = false };
    struct snapshot_file_options options = {
        .path = path, .aof_base = true, .done = note_outcome, .context = &outcome
    };
    snapshotter_request(snapshot_setup.snapshotter, snapshot_file_create(&options));
    pthread_mutex_lock(&outcome.mutex);
    while (!outcome.done)
        pthread_cond_wait(&outcome.changed, &outcome.mutex);
    pthread_mutex_unlock(&outcome.mutex);
    return outcome;
}

static void append_aux_field(void *context, struct bytes name, struct bytes value)
{
    buffer_printf(context, "%.*s=%.*s ", (int)name.len, name.data, (int)value.len, value.data);
}

Test(snapshot_file, has_the_data_and_the_replication_position)
{
    const char *path = scratch_path("dump.rdb");
    struct rdb_reader reader;
    struct rdb_load_result result;
    struct buffer aux = {};
    struct error error = { "" };
    snapshot_setup_fill(1000);
    struct outcome outcome = save_snapshot(path);
    cr_assert(outcome.ok, "%s", outcome.error);
    int fd = open(path, O_RDONLY);
    rdb_reader_init(
        &reader, &(struct rdb_reader_options){
                     .source = rdb_fd_source(&fd), .size = rdb_fd_size(fd), .verify = true });
    struct rdb_load_options options = { .aux = append_aux_field, .context = &aux };
    cr_assert(
        rdb_load(snapshot_setup.loaded, &reader, &options, &result, &error), "%s", error.text);
    rdb_reader_free(&reader);
    close(fd);
    cr_expect_eq(result.keys, 1000);
    cr_expect_eq(whole_store_differences(snapshot_setup.store, snapshot_setup.loaded), 0);
    buffer_terminate(&aux);
    cr_expect(strstr(aux.data, " used-mem=12345 repl-stream-db=-1 repl-id=0123456789abcdef0123456"
                               "789abcdef01234567 repl-offset=42 aof-base=1 ") != NULL,
        "%s", aux.data);
    buffer_free(&aux);
}

Test(snapshot_file, that_cannot_be_created_gives_the_reason)
{
    struct outcome outcome = save_snapshot("/proc/nonexistent/dump.rdb");
    cr_expect(!outcome.ok);
    cr_expect_str_eq(
        outcome.error, "cannot create /proc/nonexistent/dump.rdb.part: No such file or directory");
}
