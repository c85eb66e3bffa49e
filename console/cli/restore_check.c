/* Before anything is written, all files are read once: damage, keys that the cluster already has,
 * and values that are too large are then known in time. */
#include "common/crc64.h"
#include "common/glob.h"
#include "common/memory.h"
#include "console/cli/cli_functions.h"
#include "console/cli/restore.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

enum {
    LOOK_KEYS = 500, /* read between two checks for answers and signals */
};

void restore_show_progress(struct restore *restore, const char *what, int64_t bytes)
{
    cli_progress_show(
        &restore->progress, restore->cli, what, PROGRESS_BYTES, bytes, restore->files_bytes);
}

bool restore_wants(struct restore *restore, const struct restore_file *file,
    const struct cli_rdb *input, const struct rdb_key *key, int64_t **counter)
{
    struct cli_database *database =
        cli_databases_find(&restore->databases, restore->cli, input->database);
    *counter = NULL;
    if (restore->match.data != NULL && !glob_matches_key(restore->match, key->name))
        return false;
    unsigned slot = slot_of_key(key->name);
    if (file->has_slots && !slot_set_has(&file->slots, slot) && !slot_set_has(&file->open, slot))
        *counter = database->copied ? &restore->strays : NULL;
    else if (key->expiry != RDB_NO_EXPIRY && key->expiry <= restore->now)
        *counter = &restore->expired;
    else
        *counter = &database->keys;
    return *counter == &database->keys && database->copied;
}

bool restore_selects(struct restore *restore, const struct restore_file *file,
    const struct cli_rdb *input, const struct rdb_key *key)
{
    int64_t *counter;
    return restore_wants(restore, file, input, key, &counter) ||
           (counter == &restore->expired &&
               cli_databases_find(&restore->databases, restore->cli, input->database)->copied);
}

unsigned restore_database(struct restore *restore, const struct cli_rdb *input)
{
    return cli_databases_find(&restore->databases, restore->cli, input->database)->target;
}

/* Shards usually have the same libraries. Of different ones with one name, the first is kept. */
static void restore_add_function(
    struct restore *restore, const struct restore_file *file, struct bytes code)
{
    if (restore->match.data != NULL || cli_functions_add(&restore->functions, code))
        return;
    struct bytes name = cli_functions_name(code);
    cli_progress_end(restore->cli);
    restore->has_other_versions = true;
    cli_announce(restore->cli,
        "the files have different versions of the function library %.*s: the version in %s is not "
        "restored",
        BYTES_SHOWN(name, 80), file->path);
}

static void restore_add_module(struct restore *restore, struct bytes name)
{
    size_t len = strlen(restore->modules);
    if (memmem(restore->modules, len, name.data, name.len) == NULL)
        snprintf(restore->modules + len, sizeof restore->modules - len, "%s%.*s",
            len > 0 ? ", " : "", (int)name.len, name.data);
}

static void restore_note_slot(
    struct restore *restore, const struct restore_file *file, unsigned slot)
{
    size_t number = (size_t)(file - restore->source.files) + 1;
    if (restore->slot_files[slot] != 0 && restore->slot_files[slot] != number)
        slot_set_add(&restore->shared, slot);
    restore->slot_files[slot] = number;
}

/* Reads the value, too. */
static bool restore_check_key(struct restore *restore, const struct restore_file *file,
    struct cli_rdb *input, const struct rdb_key *key, struct error *error)
{
    int64_t *counter;
    unsigned database = restore_database(restore, input);
    uint64_t start = cli_rdb_position(input), memory = rdb_skip_memory(&input->reader);
    bool wanted = restore_wants(restore, file, input, key, &counter);
    if (!rdb_skip_value(&input->reader, key, error))
        return cli_rdb_fail(input, error);
    uint64_t len = cli_rdb_position(input) - start + 1 + RDB_PAYLOAD_TAIL;
    if (counter != NULL)
        ++*counter;
    if (wanted || counter == &restore->expired)
        restore_note_slot(restore, file, slot_of_key(key->name));
    if (!wanted)
        return true;
    if (len > restore->largest) {
        cli_keys_report_refused(
            restore->cli, &restore->too_large, database, key->name, CLI_KEYS_TOO_LARGE);
        return true;
    }
    memory = rdb_skip_memory(&input->reader) - memory + key->name.len;
    restore->room.bytes[slot_of_key(key->name)] += (int64_t)memory;
    restore->room.expiring |= key->expiry != RDB_NO_EXPIRY;
    if (database != 0 || restore->may_collide)
        cli_keys_look_for(&restore->there, database, key->name);
    return true;
}

static bool restore_check_records(struct restore *restore, const struct restore_file *file,
    struct cli_rdb *input, int64_t *keys, struct error *error)
{
    struct rdb_record record;
    while (restore->there.failure[0] == '\0') {
        if (!cli_rdb_next(input, &record, error))
            return false;
        if (record.kind == RDB_RECORD_END)
            return true;
        if (record.kind == RDB_RECORD_FUNCTION)
            restore_add_function(restore, file, record.value);
        if (record.kind == RDB_RECORD_MODULE)
            restore_add_module(restore, record.name);
        if (record.kind != RDB_RECORD_KEY)
            continue;
        if (!restore_check_key(restore, file, input, &record.key, error))
            return false;
        if (++*keys % LOOK_KEYS == 0 && cli_interrupt_look(&restore->interrupt))
            snprintf(restore->there.failure, sizeof restore->there.failure, "interrupted");
    }
    return true;
}

/* The header isn't enough: a base that was also written for a replica has no mark. */
static bool restore_is_aof(const struct cli_rdb *input)
{
    struct bytes name = bytes_of(input->name);
    return input->is_aof_base || glob_matches(BYTES("*.base.rdb"), name, false) ||
           glob_matches(BYTES("*.aof"), name, false) ||
           glob_matches(BYTES("*.aof.manifest"), name, false);
}

/* When `redis-cli --rdb -` writes to a pipe, it leaves the delimiter of the transfer at the end. */
static bool restore_check_end(const struct cli_rdb *input, struct error *error)
{
    enum { DELIMITER_BYTES = 40 };
    uint64_t rest = input->size - cli_rdb_position(input);
    return rest == 0 || rest == DELIMITER_BYTES ||
           error_set(error, "%s: %llu bytes follow the end of the RDB data", input->name,
               (unsigned long long)rest);
}

static void restore_check_file(struct restore *restore, struct restore_file *file)
{
    struct cli_rdb input;
    struct error error;
    char digest[CLI_RDB_DIGEST_MAX];
    struct format count;
    int64_t keys = 0;
    bool ok = cli_rdb_open(&input, file->path, true, &error);
    if (input.fd < 0 && input.open_error != ENOENT) /* the file may well be intact */
        snprintf(restore->there.failure, sizeof restore->there.failure, "%.390s", error.text);
    ok = ok && restore_check_records(restore, file, &input, &keys, &error);
    if (ok && restore->there.failure[0] == '\0') {
        ok = cli_rdb_digest(&input, digest, &error);
        restore->checksum = crc64(restore->checksum, digest, ok ? strlen(digest) : 0);
        if (ok && file->digest[0] != '\0' && strcmp(digest, file->digest) != 0) {
            ok = error_set(&error,
                "%s: its SHA-256 checksum doesn't match: the file has changed since the backup was "
                "made",
                input.name);
        }
        ok = ok && restore_check_end(&input, &error);
    }
    if (restore_is_aof(&input)) {
        restore->has_aof = true;
        ok = error_set(&error,
            "%s: it is an append-only file or a part of one, so the writes since the last rewrite "
            "would be missing",
            input.name);
    }
    if (!ok) {
        buffer_printf(
            &restore->damage, "%s; %s can be read\n", error.text, format_keys(&count, keys));
        restore->checksum = crc64(restore->checksum, &keys, sizeof keys);
    }
    file->is_damaged = !ok;
    file->readable = keys;
    file->modified_ns = input.modified_ns;
    file->saved_at = input.saved_at;
    restore->files_bytes += (int64_t)input.size;
    cli_rdb_close(&input);
}

bool restore_check(struct restore *restore)
{
    cli_keys_init(&restore->there, restore->cli, false);
    restore->may_collide = model_may_have_keys(restore->cli->model);
    for (size_t i = 0; i < restore->source.count && restore->there.failure[0] == '\0'; i++)
        restore_check_file(restore, &restore->source.files[i]);
    restore->keys = cli_databases_sum(&restore->databases, true);
    if (cli_keys_finish(&restore->there))
        restore_find_duplicates(restore);
    return restore->there.failure[0] == '\0';
}
