#include "server/persistence/file_shard.h"

#include "server/cluster/current_view.h"
#include "server/persistence/data_set.h"
#include "server/request/condition.h"
#include <pthread.h>
#include <stdio.h>

struct shard_field {
    bool exists;
    struct node_id shard; /* empty: not a shard's complete data */
    struct node_id provisional;
    bool has_loaded_keys;    /* the node has started with keys from this file */
    int64_t shard_joined_ms; /* the view's value when the file was loaded */
};

/* These two belong to the snapshotter's thread. */
static struct shard_field of_snapshot;
static struct node_id origin_of_snapshot;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the following */
static struct shard_field of_files[SHARD_FILES];

/* At the start, a replica takes on its role only after it has loaded its files. */
static bool file_shard_is_replica(void)
{
    const struct cluster_view *view = current_view_hold();
    bool is_replica = view && view->nodes[view->myself].flags & NODE_REPLICA;
    current_view_release(view);
    return is_replica || condition_all() & CONDITION_REPLICA;
}

static int64_t file_shard_joined_ms(void)
{
    const struct cluster_view *view = current_view_hold();
    int64_t joined = view ? view->shard_joined_ms : 0;
    current_view_release(view);
    return joined;
}

/* The ID is read first: a node that joins another shard has noted that it lacks the data before the
 * new ID is in effect. */
static struct shard_field file_shard_of_data(void)
{
    struct shard_field field = { .shard = current_view_shard_in_effect() };
    field.exists = node_id_is_set(&field.shard);
    field.provisional = data_set_provisional();
    if (data_set_synced_offset() < 0 && file_shard_is_replica())
        field.shard = (struct node_id){};
    return field;
}

static void file_shard_set(enum shard_file file, const struct shard_field *field)
{
    pthread_mutex_lock(&mutex);
    of_files[file] = *field;
    pthread_mutex_unlock(&mutex);
}

void file_shard_begin_snapshot(struct rdb_preamble *preamble)
{
    of_snapshot = file_shard_of_data();
    preamble->shard = of_snapshot.exists ? of_snapshot.shard.text : NULL;
    origin_of_snapshot = data_set_origin();
    preamble->origin = node_id_is_set(&origin_of_snapshot) ? origin_of_snapshot.text : NULL;
    preamble->provisional =
        node_id_is_set(&of_snapshot.provisional) ? of_snapshot.provisional.text : NULL;
}

void file_shard_note_written(enum shard_file file)
{
    file_shard_set(file, &of_snapshot);
}

void file_shard_note_loaded(enum shard_file file)
{
    const char *shard = data_set_named_shard();
    struct shard_field field = { .exists = shard != NULL,
        .provisional = data_set_named_provisional(),
        .has_loaded_keys = data_set_count_keys() > 0,
        .shard_joined_ms = file_shard_joined_ms() };
    snprintf(field.shard.text, sizeof field.shard.text, "%s", shard ? shard : "");
    file_shard_set(file, &field);
}

bool file_shard_is_outdated(enum shard_file file)
{
    struct shard_field data = file_shard_of_data();
    pthread_mutex_lock(&mutex);
    struct shard_field named = of_files[file];
    pthread_mutex_unlock(&mutex);
    if (!node_id_is_set(&data.shard))
        return false;
    /* A file without the field doesn't count if it is older than the node's last change of shard.
     * And provisional writes would be appended to an AOF that lacks the mark. */
    if (!named.exists && file == SHARD_FILE_RDB)
        return named.has_loaded_keys && named.shard_joined_ms != file_shard_joined_ms();
    if (!named.exists)
        return node_id_is_set(&data.provisional) || file_shard_joined_ms() > 0;
    return !node_id_equal(&named.shard, &data.shard) ||
           !node_id_equal(&named.provisional, &data.provisional);
}
