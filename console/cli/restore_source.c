/* A folder is recognised by its manifest: backup.json of slotctl, or nodes.json of redis-cli, which
 * lists the nodes of the cluster. The names of redis-cli's files end with the node's ID. Without a
 * manifest, all files whose names end with ".rdb" are used. */
#include "console/cli/restore_source.h"

#include "common/memory.h"
#include "common/node_id.h"
#include "common/number.h"
#include "common/path.h"
#include "console/cli/backup_folder.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILES_MAX = 10000 };

/* Without appendonly, the server would ignore the file. In cluster mode, it could join the cluster
 * with the ID of the original. */
const char restore_source_aof_advice[] =
    "To convert an append-only file, copy the whole appendonlydir (or the single appendonly.aof) "
    "into an empty directory DIR. Start slotd with --dir DIR --port PORT --appendonly yes "
    "--cluster-enabled no; add --appenddirname, --appendfilename and --databases if the defaults "
    "don't apply, and --rdb-format valkey to restore into Valkey 9. Check DBSIZE there, run SAVE, "
    "and restore DIR/dump.rdb. Use the original server only if slotd can't load the file, because "
    "Redis 8.4 and Valkey 9 can bring back deleted keys";

static struct restore_file *restore_source_add(
    struct restore_source *source, const char *folder, const char *name)
{
    source->files = memory_resize(source->files, (source->count + 1) * sizeof *source->files);
    struct restore_file *file = &source->files[source->count++];
    memset(file, 0, sizeof *file);
    snprintf(file->path, sizeof file->path, "%s%s%s", folder, folder[0] != '\0' ? "/" : "", name);
    return file;
}

/* *json: the file's contents; NULL: there is no such file. The caller owns it. */
static bool restore_source_read_json(
    const char *folder, const char *name, json_t **json, struct error *error)
{
    char path[PATH_MAX];
    json_error_t wrong;
    *json = NULL;
    snprintf(path, sizeof path, "%s/%s", folder, name);
    if (path_is_missing(path))
        return true;
    *json = json_load_file(path, 0, &wrong);
    return *json != NULL || error_set(error, "%s, line %d: %s", path, wrong.line, wrong.text);
}

/* --- backup.json --- */

static bool restore_source_read_shard(
    struct restore_source *source, const char *folder, const json_t *shard)
{
    const char *name = json_string_value(json_object_get(shard, "file"));
    const char *slots = json_string_value(json_object_get(shard, "slots"));
    const char *digest = json_string_value(json_object_get(shard, "sha256"));
    struct error error;
    if (name == NULL || strchr(name, '/') != NULL || slots == NULL || digest == NULL)
        return false;
    struct restore_file *file = restore_source_add(source, folder, name);
    file->has_slots = true;
    snprintf(file->digest, sizeof file->digest, "%s", digest);
    return slot_set_parse(bytes_of(slots), &file->slots, &error);
}

static bool restore_source_read_backup(
    struct restore_source *source, const char *folder, const json_t *backup, struct error *error)
{
    json_int_t version = json_integer_value(json_object_get(backup, "version"));
    const json_t *shards = json_object_get(backup, "shards"), *shard;
    size_t i;
    if (version > BACKUP_VERSION)
        return error_set(error,
            "%s/" BACKUP_DESCRIPTION
            " has version %d, but this slotctl reads version %d: use a newer slotctl",
            folder, (int)version, BACKUP_VERSION);
    bool ok = version > 0 && json_array_size(shards) > 0 && json_array_size(shards) < FILES_MAX;
    json_array_foreach(shards, i, shard)
    {
        ok = ok && restore_source_read_shard(source, folder, shard);
    }
    return ok || error_set(error,
                     "%s/" BACKUP_DESCRIPTION
                     " isn't a backup manifest; the RDB files can be restored one by one",
                     folder);
}

/* --- other folders --- */

static int restore_source_compare(const void *a, const void *b)
{
    return strcmp(((const struct restore_file *)a)->path, ((const struct restore_file *)b)->path);
}

static bool restore_source_has_suffix(const char *name, const char *suffix)
{
    const char *dot = strrchr(name, '.');
    return dot != NULL && dot != name && strcmp(dot, suffix) == 0;
}

/* Whether the directory has an append-only file, at most `depth` directories further down.
 * Sets *failure to errno if it can't tell. */
static bool restore_source_has_aof(int parent, const char *name, int depth, int *failure)
{
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
    const struct dirent *entry;
    bool found = false;
    if (folder == NULL) {
        if (errno != ENOENT && errno != ENOTDIR && strcmp(name, "lost+found") != 0)
            *failure = errno;
        if (fd >= 0)
            close(fd);
        return false;
    }
    while (!found && (entry = path_next_entry(folder, failure)) != NULL)
        found = restore_source_has_suffix(entry->d_name, ".aof") ||
                (depth > 0 && entry->d_name[0] != '.' &&
                    restore_source_has_aof(fd, entry->d_name, depth - 1, failure));
    closedir(folder);
    return found;
}

static bool restore_source_list(
    struct restore_source *source, const char *path, struct error *error)
{
    DIR *folder = opendir(path);
    const struct dirent *entry;
    if (folder == NULL)
        return error_set(error, "%s can't be read: %s", path, strerror(errno));
    int failure = 0;
    while ((entry = path_next_entry(folder, &failure)) != NULL && source->count < FILES_MAX)
        if (restore_source_has_suffix(entry->d_name, ".rdb"))
            restore_source_add(source, path, entry->d_name);
    closedir(folder);
    /* An RDB file beside an append-only file may be outdated, or only its base. */
    if (restore_source_has_aof(AT_FDCWD, path, 1, &failure))
        return error_set(error,
            "the directory contains an append-only file, so its RDB files may lack later "
            "writes. %s",
            restore_source_aof_advice);
    if (failure != 0)
        return error_set(error,
            "%s or one of its subdirectories can't be read (%s), so files could be overlooked; its "
            "RDB files can be restored one by one",
            path, strerror(failure));
    if (source->count == 0)
        return error_set(error, "%s has no RDB file (*.rdb)", path);
    qsort(source->files, source->count, sizeof *source->files, restore_source_compare);
    return true;
}

/* Adds the slots of a node's "migrating", which is {"SLOT": "NODE ID"}, that are moving to this ID;
 * NULL: to any. */
static bool restore_source_add_migrating(const json_t *node, const char *to, struct slot_set *open)
{
    json_t *moves = json_object_get(node, "migrating");
    for (void *at = json_object_iter(moves); at != NULL; at = json_object_iter_next(moves, at)) {
        const char *target = json_string_value(json_object_iter_value(at));
        uint64_t slot;
        if (target == NULL || !number_parse_unsigned(bytes_of(json_object_iter_key(at)), &slot) ||
            slot >= SLOT_COUNT)
            return false;
        if (to == NULL || strcmp(target, to) == 0)
            slot_set_add(open, (unsigned)slot);
    }
    return true;
}

/* A slot that is only importing doesn't count: no client was sent there, so its keys may be
 * outdated. */
static bool restore_source_find_open(
    const json_t *nodes, const json_t *node, const char *id, struct slot_set *open)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *source = json_array_get(nodes, i);
        if (!restore_source_add_migrating(source, source == node ? NULL : id, open))
            return false;
    }
    return true;
}

/* Finds the file of a node, and assigns its owned and open slots to the file. */
static bool restore_source_add_slots(
    struct restore_source *source, const json_t *nodes, const json_t *node, struct error *error)
{
    const char *id = json_string_value(json_object_get(node, "name"));
    const json_t *ranges = json_object_get(node, "slots"), *range;
    struct restore_file *file = NULL;
    struct slot_set open = {};
    size_t i;
    if (id != NULL && !restore_source_find_open(nodes, node, id, &open))
        return error_set(error, "nodes.json contains invalid slots");
    for (i = 0; i < source->count && id != NULL; i++)
        file = strstr(source->files[i].path, id) != NULL ? &source->files[i] : file;
    /* redis-cli copies only primaries, so the file of a replica is from an earlier backup. */
    bool is_replica = json_is_string(json_object_get(node, "replicate"));
    if (is_replica)
        open = (struct slot_set){};
    if (file == NULL)
        return id == NULL || (json_array_size(ranges) == 0 && slot_set_is_empty(&open)) ||
               error_set(error, "nodes.json lists node %.40s, but its file is missing", id);
    file->open = open;
    json_array_foreach(ranges, i, range)
    {
        json_int_t first = json_integer_value(json_array_get(range, 0));
        json_int_t last =
            json_array_size(range) == 1 ? first : json_integer_value(json_array_get(range, 1));
        if (first < 0 || last < first || last >= SLOT_COUNT)
            return error_set(error, "nodes.json contains invalid slots");
        slot_set_add_range(&file->slots, (unsigned)first, (unsigned)last);
    }
    return true;
}

static bool restore_source_read_folder(
    struct restore_source *source, const char *path, struct error *error)
{
    char unfinished[PATH_MAX];
    json_t *json;
    const json_t *node;
    size_t i;
    if (!restore_source_read_json(path, BACKUP_DESCRIPTION, &json, error))
        return false;
    if (json != NULL) {
        bool ok = restore_source_read_backup(source, path, json, error);
        json_decref(json);
        return ok;
    }
    snprintf(unfinished, sizeof unfinished, "%s/" BACKUP_UNFINISHED, path);
    if (!path_is_missing(unfinished)) {
        return error_set(error,
            "the backup in %s isn't complete: it was interrupted, or is still running; its RDB "
            "files can be restored one by one",
            path);
    }
    bool ok = restore_source_list(source, path, error) &&
              restore_source_read_json(path, "nodes.json", &json, error);
    for (i = 0; json != NULL && i < source->count; i++)
        source->files[i].has_slots = true; /* none, if the file is from an earlier backup */
    json_array_foreach(json, i, node)
    {
        ok = ok && restore_source_add_slots(source, json, node, error);
    }
    json_decref(json);
    return ok;
}

bool restore_source_find(struct restore_source *source, const char *path, struct error *error)
{
    struct stat info;
    *source = (struct restore_source){};
    if (strlen(path) + NAME_MAX >= PATH_MAX)
        return error_set(error, "the path is too long");
    if (stat(path, &info) != 0)
        return error_set(error, "%s: %s", path, strerror(errno));
    if (S_ISDIR(info.st_mode))
        return restore_source_read_folder(source, path, error);
    restore_source_add(source, "", path);
    return true;
}

void restore_source_free(struct restore_source *source)
{
    free(source->files);
    *source = (struct restore_source){};
}
