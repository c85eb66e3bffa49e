/* Finds keys that are in more than one file, as with the files of a primary and of its replica.
 * Nothing in the files tells reliably which value is right: a stale replica may have saved last.
 *
 * Files of different shards have no slot in common. So the files are read again only if some have,
 * and only for the keys of those slots a hash is kept. */
#include "common/crc64.h"
#include "common/memory.h"
#include "console/cli/restore.h"
#include "console/model/format.h"
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { LOOK_KEYS = 500 }; /* read between two checks for signals */

struct restore_name {
    uint64_t hash; /* of database and name */
    size_t file;   /* index */
};

struct restore_names {
    struct restore_name *items; /* owned */
    size_t count, capacity;
};

static int restore_compare_names(const void *a, const void *b)
{
    const struct restore_name *x = a, *y = b;
    if (x->hash != y->hash)
        return x->hash < y->hash ? -1 : 1;
    return (x->file > y->file) - (x->file < y->file);
}

/* An expired key counts, too: the other file would bring it back. */
static void restore_collect_names(
    struct restore *restore, size_t index, struct restore_names *names)
{
    struct restore_file *file = &restore->source.files[index];
    struct cli_rdb input;
    struct rdb_record record;
    struct error error; /* restore_check has reported damage */
    int64_t keys = 0;
    bool ok = cli_rdb_open(&input, file->path, false, &error);
    while (ok && cli_rdb_next(&input, &record, &error) && record.kind != RDB_RECORD_END) {
        if (record.kind != RDB_RECORD_KEY)
            continue;
        struct bytes name = record.key.name;
        if (restore_selects(restore, file, &input, &record.key) &&
            slot_set_has(&restore->shared, slot_of_key(name))) {
            uint64_t seed = crc64(UINT64_MAX, &input.database, sizeof input.database);
            MEMORY_RESERVE(names->items, names->capacity, names->count + 1);
            names->items[names->count++] =
                (struct restore_name){ crc64(seed, name.data, name.len), index };
        }
        ok = rdb_skip_value(&input.reader, &record.key, &error) &&
             (++keys % LOOK_KEYS != 0 || !cli_interrupt_look(&restore->interrupt));
    }
    cli_rdb_close(&input);
}

void restore_find_duplicates(struct restore *restore)
{
    struct restore_names names = {};
    if (slot_set_is_empty(&restore->shared))
        return;
    for (size_t i = 0; i < restore->source.count && !restore->interrupt.happened; i++)
        restore_collect_names(restore, i, &names);
    if (restore->interrupt.happened)
        snprintf(restore->there.failure, sizeof restore->there.failure, "interrupted");
    else if (names.count > 0)
        qsort(names.items, names.count, sizeof *names.items, restore_compare_names);
    for (size_t i = 0, end; i < names.count; i = end) {
        for (end = i + 1; end < names.count && names.items[end].hash == names.items[i].hash;)
            end++;
        if (names.items[i].file == names.items[end - 1].file)
            continue;
        restore->duplicates++;
        for (size_t j = i; j < end; j++)
            restore->source.files[names.items[j].file].has_duplicates = true;
    }
    free(names.items);
}

int restore_fail_duplicates(const struct restore *restore)
{
    struct buffer list = {};
    struct format count;
    for (size_t i = 0; i < restore->source.count; i++) {
        const struct restore_file *file = &restore->source.files[i];
        struct format when;
        if (!file->has_duplicates)
            continue;
        buffer_printf(&list, "\n  %s", strrchr(file->path, '/') + 1);
        if (file->saved_at > 0)
            buffer_printf(&list, ", saved at %s", format_utc(&when, file->saved_at));
    }
    int code = cli_fail(restore->cli, CLI_PROBLEM,
        "nothing was written, because %s %s in more than one of these files:%.*s\n"
        "keep one file per shard in the directory, or restore the files one by one with --missing, "
        "the most recent data first",
        format_keys(&count, restore->duplicates), restore->duplicates == 1 ? "is" : "are",
        BYTES_SHOWN(buffer_bytes(&list), 700));
    buffer_free(&list);
    return code;
}
