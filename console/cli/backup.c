/* backup: an RDB file of each shard, and a manifest.
 *
 * All shards are copied at the same time, each from a replica that is in sync if it has one. Then
 * the files are read back, which finds damage and counts the keys. If slots have moved in the
 * meantime, their keys may be in two files or in none, and the backup starts over. It also does if
 * the replication offset of a snapshot shows that it lacks writes from before the backup.
 *
 * Without repl-diskless-sync, Redis and Valkey save an RDB file and then send whichever file has
 * that name, which may by then be that of another node in the same directory. In that case the
 * backup starts over, too, with one shard at a time.
 *
 * Once a primary has failed, restarted or been replaced, a file may be the last copy of some keys.
 * From then on, no complete file is deleted. */
#include "common/memory.h"
#include "console/cli/backup_folder.h"
#include "console/cli/cli_interrupt.h"
#include "console/cli/cli_migrations.h"
#include "console/cli/cli_progress.h"
#include "console/cli/cli_rdb.h"
#include "console/cli/cli_replicas.h"
#include "console/client/client.h"
#include "console/client/full_sync.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/lost_keys.h"
#include "console/model/open_slots.h"
#include "console/model/recovery_text.h"
#include "console/model/replica_json.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum {
    SILENCE_MS = 60000,            /* give up on a node that is silent for this long */
    SYNC_BYTES = 32 * 1024 * 1024, /* written between two syncs to the disk */
    CATCH_UP_MS = 2000, /* how long replicas get to reach the offsets of their primaries */
    ATTEMPTS = 3,
    CHECK_KEYS = 1000, /* read between two clock checks */
};

/* One shard. The model may change while it is copied, so its indexes aren't kept. */
struct backup_shard {
    struct backup *backup;
    char letter[4], file[16];
    struct node_id primary, source;
    char source_name[64], version[MODEL_VERSION_MAX];
    struct address primary_address, source_address;
    bool from_replica;
    uint64_t epoch; /* of the primary, as are the two IDs */
    char run_id[NODE_ID_LEN + 1], replid[NODE_ID_LEN + 1];
    struct slot_set slots;
    int64_t expected;                 /* key count reported by the primary */
    int64_t migrations;               /* of the primary before the copy, see cli_migrations_count */
    struct cli_position min_position; /* that the snapshot must have reached */

    struct full_sync *sync;
    int fd;
    bool is_copied;  /* the file is complete */
    bool is_foreign; /* it was written by a server outside the shard */
    int64_t bytes, synced;
    int64_t keys, expiring, strays; /* strays: of slots that aren't the shard's */
    int unknown_type;               /* of values that can't be read back; 0: there are none */
    char digest[CLI_RDB_DIGEST_MAX];
    char moment[100];
};

struct backup {
    struct cli *cli;
    struct backup_folder folder;
    struct backup_shard *shards; /* owned */
    size_t count, waiting;       /* shards; those that haven't been copied yet */
    size_t queued;               /* those of them whose copy hasn't begun */
    bool is_serial;              /* shards are copied one at a time */
    json_t *replicas; /* owned; its keys are the IDs of the replicas when the attempt began */
    struct slot_set missing; /* the slots without an owner */
    time_t begun;
    int64_t started; /* client_now(): of the copy */
    struct cli_progress progress;
    struct cli_interrupt interrupt;
    struct error error; /* the first; empty: none */
    bool has_set_aside; /* the files of an attempt, see backup_end_attempt */
};

/* --- what is copied from where --- */

/* A replica that is connected may still lack keys, or follow an earlier process of its primary.
 * With another implementation of JSON, or none, the same commands may have given it other data.
 * The file of a newer server may have values that can't be restored into its primary. */
static int backup_choose_source(const struct model *model, int primary)
{
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    if (recovery.copy != RECOVERY_FULL_COPY)
        return primary;
    const struct model_node *replica = model->nodes[recovery.replica];
    bool synced = replica->health == MODEL_UP && replica->figures.link_up && !replica->syncs &&
                  strcmp(replica->figures.replid, model->nodes[primary]->figures.replid) == 0 &&
                  replica->lag >= 0 && replica->lag < MODEL_FAR_BEHIND_BYTES &&
                  replica->figures.json == model->nodes[primary]->figures.json &&
                  !replica->figures.has_rejected && replica->unsynced_by == 0 &&
                  !replica->has_diverged && !model_node_may_misplace_keys(replica) &&
                  model_node_reads_all(model->nodes[primary], replica);
    return synced ? recovery.replica : primary;
}

static void backup_set_source(struct backup_shard *copy, const struct model *model, int source)
{
    const struct model_node *node = model->nodes[source];
    copy->source = node->id;
    copy->source_address = node->address;
    copy->from_replica = !node_id_equal(&node->id, &copy->primary);
    snprintf(copy->version, sizeof copy->version, "%s", node->figures.version);
    model_node_name(model, source, copy->source_name, sizeof copy->source_name);
}

static void backup_add_shard(struct backup *backup, const struct model *model, int index)
{
    const struct model_shard *shard = &model->shards[index];
    const struct model_node *primary = model->nodes[shard->primary];
    struct backup_shard *copy = &backup->shards[backup->count++];
    *copy = (struct backup_shard){ .backup = backup,
        .primary = primary->id,
        .primary_address = primary->address,
        .epoch = primary->config_epoch,
        .slots = primary->slots,
        .expected = primary->figures.keys,
        .fd = -1 };
    memcpy(copy->run_id, primary->run_id, sizeof copy->run_id);
    memcpy(copy->replid, primary->figures.replid, sizeof copy->replid);
    snprintf(copy->letter, sizeof copy->letter, "%s", shard->letter);
    snprintf(copy->file, sizeof copy->file, "shard-%s.rdb", shard->letter);
    backup_set_source(copy, model, backup_choose_source(model, shard->primary));
}

/* Slots that are moving or disputed, or whose owner doesn't answer. False: the error says which. */
static bool backup_look_at_slots(struct backup *backup, const struct model *model)
{
    struct slot_set moving = {}, disputed = {}, lost = {};
    backup->missing = (struct slot_set){};
    if (!guard_check_one_cluster(model, &backup->error))
        return false;
    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        const struct model_slot *slot = &model->slots[i];
        if (slot->migrating_to != MODEL_NOBODY || slot->importing_at != MODEL_NOBODY)
            slot_set_add(&moving, i);
        if (slot->disputed)
            slot_set_add(&disputed, i);
        if (slot->owner == MODEL_NOBODY || !slot->served)
            slot_set_add(slot->owner == MODEL_NOBODY ? &backup->missing : &lost, i);
    }
    if (!slot_set_is_empty(&lost))
        return error_set(&backup->error,
            "%s: their primary doesn't answer, and a replica may lack its last writes: try again "
            "after slotctl wait ok succeeds",
            format_slots(&lost).text);
    if (!slot_set_is_empty(&moving))
        return error_set(&backup->error,
            "the move of %s hasn't ended, so keys are on two nodes; wait until the reshard "
            "finishes, or see slotctl fix",
            format_slots(&moving).text);
    return slot_set_is_empty(&disputed) ||
           error_set(&backup->error,
               "the nodes disagree about the owner of %s, which is normal for a moment after a "
               "failover or a move: try again after slotctl wait ok succeeds, or see slotctl check",
               format_slots(&disputed).text);
}

/* Whether the process that was the shard's primary still answers. */
static bool backup_primary_is_running(const struct backup_shard *shard, const struct model *model)
{
    int index = model_find_id(model, &shard->primary);
    return index != MODEL_NOBODY && model_node_responds(model->nodes[index]) &&
           strcmp(model->nodes[index]->run_id, shard->run_id) == 0;
}

static bool backup_has_same_primary(const struct backup_shard *shard, const struct model *model)
{
    return backup_primary_is_running(shard, model) &&
           model->nodes[model_find_id(model, &shard->primary)]->slot_count > 0;
}

static int64_t backup_count_migrations(const struct backup_shard *shard)
{
    struct cli *cli = shard->backup->cli;
    return cli_migrations_count(cli_connection(cli, &shard->primary_address), cli_request_ms(cli));
}

/* Records the primary's migration count, and then its replication position, so that every move is
 * either included in that position or detected by backup_shard_is_as_before. The primary becomes
 * the source if the replica is missing keys, or doesn't reach the position by the deadline, a
 * client_now(). */
static bool backup_check_source(struct backup_shard *copy, int64_t deadline)
{
    struct cli *cli = copy->backup->cli;
    copy->migrations = backup_count_migrations(copy);
    bool is_known = cli_replicas_ask_position(cli, &copy->primary_address, &copy->min_position);
    if (!copy->from_replica ||
        (is_known &&
            cli_replicas_await(cli, &copy->source_address, &copy->min_position, deadline) &&
            cli_replicas_count_missing(cli, &copy->source) == 0))
        return true;
    int primary = model_find_id(cli->model, &copy->primary);
    if (primary == MODEL_NOBODY)
        return error_set(
            &copy->backup->error, "the primary of shard %s has left the cluster", copy->letter);
    backup_set_source(copy, cli->model, primary);
    return true;
}

/* Whether the file was made before its primary failed, restarted or was replaced. Another attempt
 * could only have fewer keys. */
static bool backup_predates_primary_change(
    const struct backup_shard *shard, const struct model *model)
{
    return 2 * shard->keys >= shard->expected && !backup_has_same_primary(shard, model);
}

static bool backup_predates_change_of_its_primary(
    const struct backup *backup, const struct model *model, const struct model_node *replica)
{
    for (size_t i = 0; i < backup->count; i++)
        if (node_id_equal(&backup->shards[i].primary, &replica->primary))
            return backup_predates_primary_change(&backup->shards[i], model);
    return false;
}

/* A copy of a primary that has lost its data would look like a complete backup. */
static bool backup_look_at_replicas(struct backup *backup, const struct model *model)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        if (backup_predates_change_of_its_primary(backup, model, model->nodes[i]))
            continue;
        if (recovery_is_last_copy(model, i))
            return error_set(&backup->error,
                "%s, so a backup would lack data: see slotctl check, and try again afterwards",
                recovery_describe_last_copy(model, i).text);
        if (recovery_may_load_last_copy(model, i))
            return recovery_fail_loading(model, i, &backup->error);
        if (replica_json_is_only_copy(model, i))
            return error_set(&backup->error,
                "%s, so a backup would lack them. Run slotctl failover %s first; if nobody needs "
                "them, stop the replica",
                replica_json_describe_only_copy(model, i).text, finding_node_name(model, i).text);
        int primary = model_find_id(model, &model->nodes[i]->primary);
        if (recovery_risks_sync(model, i) && model_node_has_disk_error(model->nodes[primary]))
            return error_set(&backup->error, /* a successful save ends MISCONF */
                "replica %s may have writes that its primary lacks, and a backup could let it "
                "synchronize, which deletes them: see slotctl check",
                finding_node_name(model, i).text);
        if (recovery_risks_sync(model, i) || recovery_has_unknown_data(model, i))
            cli_announce(backup->cli,
                "warning: replica %s may have writes that its primary lacks; this backup won't "
                "include them. See slotctl check",
                finding_node_name(model, i).text);
    }
    return true;
}

/* A primary that hasn't been polled yet, because it is at maxclients or slotctl is out of file
 * descriptors; or NULL. Its run_id is unknown, so its first answer would look like a restart. */
static const struct model_node *backup_find_unseen_primary(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->slot_count > 0 && node->run_id[0] == '\0' &&
            (node->contact == MODEL_CLIENTS_FULL || node->contact == MODEL_NOT_ASKED))
            return node;
    }
    return NULL;
}

static bool backup_sees_all_primaries(void *model)
{
    return backup_find_unseen_primary(model) == NULL;
}

/* Uses the model as of the last poll. */
static bool backup_choose(struct backup *backup)
{
    const struct model *model = backup->cli->model;
    backup->count = 0;
    const struct model_node *unseen = backup_find_unseen_primary(model);
    if (unseen != NULL)
        return model_node_fail(unseen, &backup->error);
    if (!backup_look_at_slots(backup, model) || !backup_look_at_replicas(backup, model))
        return false;
    free(backup->shards);
    backup->shards = memory_alloc_zeroed(model->shard_count, sizeof *backup->shards);
    for (size_t i = 0; i < model->shard_count; i++)
        if (model->shards[i].slot_count > 0 && model->shards[i].primary != MODEL_NOBODY)
            backup_add_shard(backup, model, (int)i);
    json_object_clear(backup->replicas);
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->replica)
            json_object_set_new(backup->replicas, model->nodes[i]->id.text, json_true());
    int64_t deadline = client_now() + CATCH_UP_MS;
    for (size_t i = 0; i < backup->count; i++) {
        if (!backup_check_source(&backup->shards[i], deadline))
            return false;
        int source = model_find_id(model, &backup->shards[i].source);
        if (source != MODEL_NOBODY && !guard_check_backup(model, source, &backup->error))
            return false;
    }
    return backup->count > 0 || error_set(&backup->error, "no node in the cluster has slots");
}

static json_t *backup_node_to_json(const struct node_id *id, const struct address *address)
{
    char text[ADDRESS_TEXT_MAX];
    address_format(text, address);
    return json_pack("{s:s,s:s}", "id", id->text, "address", text);
}

/* What is known before it is copied. */
static json_t *backup_shard_to_json(const struct backup_shard *shard)
{
    struct buffer slots = {};
    format_ranges(&shard->slots, 0, &slots);
    json_t *json = json_pack("{s:s,s:s,s:s%,s:o,s:o,s:b,s:s}", "shard", shard->letter, "file",
        shard->file, "slots", slots.data, slots.len, "primary",
        backup_node_to_json(&shard->primary, &shard->primary_address), "source",
        backup_node_to_json(&shard->source, &shard->source_address), "from_replica",
        shard->from_replica, "server", shard->version);
    buffer_free(&slots);
    return json;
}

/* A shard without slots has keys if it was the target of an interrupted move. */
static void backup_warn_of_slotless_keys(struct cli *cli)
{
    const struct model *model = cli->model;
    struct format keys;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        bool is_copy = primary != MODEL_NOBODY && finding_has_figures(model->nodes[primary]) &&
                       node->figures.link_up;
        if (finding_has_figures(node) && node->figures.keys > 0 && !is_copy &&
            (node->shard < 0 || model->shards[node->shard].slot_count == 0))
            cli_announce(cli,
                "warning: %s has %s, but its shard has no slots, so the backup doesn't include "
                "them. They may be the only copy: see slotctl check",
                finding_node_name(model, i).text, format_keys(&keys, node->figures.keys));
        else if (node->contact == MODEL_ANSWERED && node->figures_at == 0 && !node->replica &&
                 node->slot_count == 0)
            cli_announce(cli,
                "warning: %s has no slots and doesn't answer INFO. If it has keys, the backup "
                "doesn't include them: check its DBSIZE",
                finding_node_name(model, i).text);
    }
    if (model->lost_target.operation != 0)
        cli_announce(cli, "warning: %s. The backup doesn't include them",
            open_slots_describe_lost_target(model, &model->lost_target).text);
}

static void backup_print_plan(const struct backup *backup)
{
    json_t *shards = json_array();
    for (size_t i = 0; i < backup->count; i++) {
        const struct backup_shard *shard = &backup->shards[i];
        struct format keys;
        bool is_counted = shard->run_id[0] != '\0';
        cli_print(backup->cli, "  %s  %s, %s%s, from %s %s\n", shard->file,
            format_slots(&shard->slots).text, is_counted ? "about " : "",
            is_counted ? format_keys(&keys, shard->expected) : "an unknown number of keys",
            shard->from_replica ? "replica" : "primary", shard->source_name);
        json_array_append_new(shards, backup_shard_to_json(shard));
    }
    for (int i = 0; i < (int)backup->cli->model->node_count; i++)
        if (model_has_surplus(backup->cli->model, backup->cli->model->nodes[i]))
            cli_print(backup->cli, "  warning: %s, and the backup may lack them\n",
                recovery_describe_surplus(backup->cli->model, i).text);
    backup_warn_of_slotless_keys(backup->cli);
    for (unsigned i = 0; i < backup->cli->model->log.loss_count; i++)
        cli_announce(backup->cli, "warning: %s. Keep your earlier backups",
            backup->cli->model->log.losses[i].text);
    if (lost_keys_are_in_doubt(backup->cli->model))
        cli_announce(backup->cli, "warning: a primary is missing keys after a restart or failover. "
                                  "Keep your earlier backups, and see slotctl check");
    cli_set(backup->cli, "shards", shards);
    cli_set(backup->cli, "missing_slots", json_integer(slot_set_count(&backup->missing)));
    if (!slot_set_is_empty(&backup->missing))
        cli_print(backup->cli, "  not included, because they have no owner: %s\n",
            format_slots(&backup->missing).text);
}

/* --- copying --- */

static void backup_show_copied(struct backup *backup)
{
    char what[60];
    int64_t bytes = 0;
    for (size_t i = 0; i < backup->count; i++)
        bytes += backup->shards[i].bytes;
    snprintf(what, sizeof what, "%zu of %zu shards copied", backup->count - backup->waiting,
        backup->count);
    cli_progress_show(&backup->progress, backup->cli, what, PROGRESS_BYTES, bytes, -1);
}

static bool backup_take(void *context, struct bytes bytes, struct error *error)
{
    struct backup_shard *shard = context;
    while (bytes.len > 0) {
        ssize_t written = write(shard->fd, bytes.data, bytes.len);
        if (written < 0 && errno == EINTR)
            continue;
        if (written < 0)
            return error_set(error, "can't write %s/%s: %s", shard->backup->folder.path,
                shard->file, strerror(errno));
        bytes = (struct bytes){ bytes.data + written, bytes.len - (size_t)written };
        shard->bytes += written;
    }
    /* Syncs incrementally, so that no node has to wait long for us. */
    if (shard->bytes - shard->synced >= SYNC_BYTES) {
        if (fdatasync(shard->fd) != 0) /* Linux reports the error only once */
            return error_set(error, "can't write %s/%s: %s", shard->backup->folder.path,
                shard->file, strerror(errno));
        shard->synced = shard->bytes;
    }
    backup_show_copied(shard->backup);
    return true;
}

static void backup_on_copied(void *context, const char *error)
{
    struct backup_shard *shard = context;
    struct backup *backup = shard->backup;
    snprintf(shard->moment, sizeof shard->moment, "%s", full_sync_moment(shard->sync));
    struct error why;
    if (error == NULL) {
        shard->is_copied = backup_folder_keep_file(&backup->folder, shard->fd, shard->file, &why);
        shard->fd = -1;
    }
    if (!shard->is_copied && backup->error.text[0] == '\0')
        error_set(&backup->error, "%s", error != NULL ? error : why.text);
    backup->waiting--;
}

static bool backup_is_copied(void *context)
{
    const struct backup *backup = context;
    return backup->waiting == backup->queued || backup->error.text[0] != '\0';
}

static bool backup_copy(struct backup *backup)
{
    struct cli *cli = backup->cli;
    int64_t silence = cli_request_ms(cli) > 0 ? cli_request_ms(cli) : SILENCE_MS;
    backup->waiting = backup->queued = backup->count;
    for (size_t i = 0; i < backup->count; i++) {
        struct backup_shard *shard = &backup->shards[i];
        shard->fd = backup_folder_open_file(&backup->folder, shard->file, &backup->error);
        if (shard->fd < 0)
            break;
        shard->sync = full_sync_start(cli->client, &shard->source_address, silence,
            &(struct full_sync_receiver){ backup_take, backup_on_copied, shard });
        if (--backup->queued == 0 || backup->is_serial)
            client_run_until(cli->client, backup_is_copied, backup, -1);
        if (backup->error.text[0] != '\0' || backup->interrupt.happened)
            break;
    }
    for (size_t i = 0; i < backup->count; i++) {
        struct backup_shard *shard = &backup->shards[i];
        full_sync_free(shard->sync);
        shard->sync = NULL;
        if (shard->fd >= 0)
            close(shard->fd);
        shard->fd = -1;
    }
    return backup->error.text[0] == '\0' && !backup->interrupt.happened;
}

/* --- reading back --- */

static void backup_count_key(struct backup_shard *shard, const struct rdb_key *key)
{
    shard->keys++;
    shard->expiring += key->expiry != RDB_NO_EXPIRY;
    shard->strays += !slot_set_has(&shard->slots, slot_of_key(key->name));
    if (shard->keys % CHECK_KEYS == 0)
        cli_interrupt_look(&shard->backup->interrupt);
}

static bool backup_read_back(struct backup_shard *shard)
{
    struct backup *backup = shard->backup;
    char path[PATH_MAX + sizeof shard->file];
    struct rdb_record record = {};
    struct cli_rdb file;
    snprintf(path, sizeof path, "%s/%s", backup->folder.path, shard->file);
    bool ok = cli_rdb_open(&file, path, true, &backup->error);
    while (ok && !backup->interrupt.happened &&
           (ok = cli_rdb_next(&file, &record, &backup->error)) && record.kind != RDB_RECORD_END) {
        if (record.kind != RDB_RECORD_KEY)
            continue;
        if (!rdb_knows_type(&file.reader, record.key.type)) {
            shard->unknown_type = record.key.type;
            shard->keys = shard->expected;
            ok = rdb_skip_to_end(&file.reader, &backup->error) ||
                 cli_rdb_fail(&file, &backup->error);
            continue;
        }
        backup_count_key(shard, &record.key);
        ok = rdb_skip_value(&file.reader, &record.key, &backup->error) ||
             cli_rdb_fail(&file, &backup->error);
        cli_progress_show(&backup->progress, backup->cli, "verifying", PROGRESS_BYTES,
            (int64_t)cli_rdb_position(&file), shard->bytes);
    }
    ok = ok && !backup->interrupt.happened && cli_rdb_digest(&file, shard->digest, &backup->error);
    /* The file for a replica always has a replication ID; that of a SAVE may have none. */
    shard->is_foreign = file.replid[0] == '\0' || strstr(shard->moment, file.replid) == NULL;
    cli_rdb_close(&file);
    return ok;
}

static bool backup_has_own_files(struct backup *backup)
{
    for (size_t i = 0; i < backup->count; i++) {
        if (backup->shards[i].is_foreign) {
            backup->is_serial = true;
            return error_set(&backup->error,
                "%s sent another node's RDB file, probably because both use the same dir "
                "and dbfilename (repl-diskless-sync yes avoids that)",
                backup->shards[i].source_name);
        }
    }
    return true;
}

/* --- changes during the copy --- */

/* The present owner of the shard's first slot, or MODEL_NOBODY. */
static int backup_find_owner(const struct backup_shard *shard, const struct model *model)
{
    unsigned first = 0, last;
    slot_set_next_range(&shard->slots, &first, &last);
    return model->slots[first].owner;
}

/* Whether the snapshot has all writes that the primary had when its source was chosen. A replica may
 * have been reset or reassigned since, and a primary restarted. Redis and Valkey also send a snapshot
 * that they had begun for an earlier request. A primary changes its replication ID when it gets its
 * first replica. */
static bool backup_snapshot_is_current(const struct backup_shard *shard, const struct model *model)
{
    char id[NODE_ID_LEN + 1];
    long long offset;
    int index = backup_find_owner(shard, model);
    if (index == MODEL_NOBODY || sscanf(shard->moment, "%40s %lld", id, &offset) != 2)
        return false;
    const struct model_node *owner = model->nodes[index];
    bool has_owners_replid = strcmp(owner->figures.replid, id) == 0;
    bool is_primary = node_id_equal(&owner->id, &shard->primary);
    if (has_owners_replid && is_primary && strcmp(owner->run_id, shard->run_id) != 0)
        return false;
    if (strcmp(id, shard->min_position.replid) == 0 ||
        (has_owners_replid && strcmp(owner->figures.replid2, shard->min_position.replid) == 0))
        return offset >= shard->min_position.offset;
    return is_primary && !shard->from_replica;
}

/* A slot that was moved away and back leaves a higher epoch. A move that was rolled back shows only
 * in the statistics. A replica that has taken over continues the primary's replication history. */
static bool backup_shard_is_as_before(const struct backup_shard *shard, const struct model *model)
{
    if (backup_primary_is_running(shard, model) &&
        backup_count_migrations(shard) != shard->migrations)
        return false;
    int owner = backup_find_owner(shard, model);
    if (owner == MODEL_NOBODY ||
        memcmp(&model->nodes[owner]->slots, &shard->slots, sizeof shard->slots) != 0)
        return false;
    bool is_primary = node_id_equal(&model->nodes[owner]->id, &shard->primary);
    if (backup_has_same_primary(shard, model))
        return is_primary && model->nodes[owner]->config_epoch == shard->epoch;
    bool was_promoted =
        json_object_get(shard->backup->replicas, model->nodes[owner]->id.text) != NULL &&
        strcmp(model->nodes[owner]->figures.replid2, shard->replid) == 0;
    return backup_predates_primary_change(shard, model) && (is_primary || was_promoted);
}

static bool backup_is_consistent(struct backup *backup)
{
    const struct model *model = cli_model(backup->cli);
    if (model == NULL)
        return error_set(&backup->error, "%s", backup->cli->error);
    if (!backup_look_at_replicas(backup, model))
        return false;
    bool same = model->open == 0;
    for (size_t i = 0; i < backup->count; i++)
        same = same && backup_shard_is_as_before(&backup->shards[i], model);
    if (!same)
        return error_set(&backup->error,
            "the backup was aborted because keys could be missing: slots were moved while it ran, "
            "or a primary was replaced or restarted");
    for (size_t i = 0; i < backup->count; i++)
        if (!backup_snapshot_is_current(&backup->shards[i], model))
            return error_set(&backup->error,
                "the backup was aborted because keys could be missing: %s has sent an outdated "
                "snapshot, or has left its shard",
                backup->shards[i].source_name);
    return true;
}

/* --- the whole backup --- */

static void backup_add_result(const struct backup_shard *shard, json_t *json)
{
    json_t *result = json_pack("{s:s,s:I,s:s,s:I,s:I}", "replication", shard->moment, "bytes",
        (json_int_t)shard->bytes, "sha256", shard->digest, "keys", (json_int_t)shard->keys,
        "expiring", (json_int_t)shard->expiring);
    json_object_update(json, result);
    json_decref(result);
}

static json_t *backup_to_json(const struct backup *backup)
{
    char begun[32];
    struct tm utc;
    int64_t keys = 0;
    json_t *shards = json_array();
    for (size_t i = 0; i < backup->count; i++) {
        json_t *shard = backup_shard_to_json(&backup->shards[i]);
        backup_add_result(&backup->shards[i], shard);
        json_array_append_new(shards, shard);
        keys += backup->shards[i].keys;
    }
    strftime(begun, sizeof begun, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&backup->begun, &utc));
    return json_pack("{s:s,s:i,s:s,s:s,s:I,s:o}", "format", "slotctl backup", "version",
        BACKUP_VERSION, "slotctl", SLOTD_VERSION, "time", begun, "keys", (json_int_t)keys, "shards",
        shards);
}

static void backup_print_result(const struct backup *backup)
{
    struct format keys, bytes, took;
    int64_t sum = 0, size = 0, strays = 0;
    for (size_t i = 0; i < backup->count; i++) {
        sum += backup->shards[i].keys;
        size += backup->shards[i].bytes;
        strays += backup->shards[i].strays;
    }
    for (size_t i = 0; i < backup->count; i++)
        cli_print(backup->cli, "%s contains %s\n", backup->shards[i].file,
            format_keys(&keys, backup->shards[i].keys));
    cli_print(backup->cli, "saved %s from %zu shard%s in %s (%s, %s)\n", format_keys(&keys, sum),
        backup->count, backup->count == 1 ? "" : "s", backup->folder.path,
        format_bytes(&bytes, size), format_duration(&took, client_now() - backup->started));
    for (size_t i = 0; i < backup->count; i++)
        if (backup->shards[i].unknown_type != 0)
            cli_announce(backup->cli,
                "%s contains values of a type that slotctl doesn't know (%d). They were copied "
                "unchanged, but restore can't read this file: use it as the dump.rdb of a server "
                "of the same version (%s)",
                backup->shards[i].file, backup->shards[i].unknown_type, backup->shards[i].version);
    if (strays > 0)
        cli_print(backup->cli,
            "%s of them are on nodes that don't own their slots, so restore will skip them. Unless "
            "they are copies made by a running atomic migration, see slotctl check\n",
            format_count(&keys, strays));
}

/* Once a primary has changed, a temporary move of its slots or a restart before the snapshot can no
 * longer be detected. Returns whether the file of such a shard has fewer keys than expected. */
static bool backup_warn_of_changed_primaries(const struct backup *backup)
{
    bool lacks_keys = false;
    for (size_t i = 0; i < backup->count; i++) {
        const struct backup_shard *shard = &backup->shards[i];
        struct format keys, expected;
        if (backup_has_same_primary(shard, backup->cli->model))
            continue;
        cli_announce(backup->cli,
            "warning: the primary of shard %s has failed, restarted or been replaced during the "
            "backup, so slotctl can't verify that %s is complete. It has %s; the primary had %s",
            shard->letter, shard->file, format_keys(&keys, shard->keys),
            format_count(&expected, shard->expected));
        lacks_keys |= shard->keys < shard->expected;
    }
    return lacks_keys;
}

static bool backup_write(struct backup *backup)
{
    bool ok = backup_copy(backup);
    for (size_t i = 0; ok && i < backup->count; i++)
        ok = backup_read_back(&backup->shards[i]);
    cli_progress_end(backup->cli);
    return ok;
}

/* Removes the files of an attempt that has failed, unless a primary has changed. In that case all
 * files are kept, because keys of any shard may have moved to that primary. */
static void backup_end_attempt(struct backup *backup)
{
    bool has_files = false, is_intact = true;
    for (size_t i = 0; i < backup->count; i++)
        has_files |= backup->shards[i].is_copied;
    const struct model *model = has_files ? cli_model(backup->cli) : NULL;
    for (size_t i = 0; i < backup->count; i++)
        is_intact &= model != NULL && backup_has_same_primary(&backup->shards[i], model);
    if (has_files && !is_intact)
        backup->has_set_aside |= backup_folder_set_aside(&backup->folder);
    backup_folder_close(&backup->folder);
}

/* A backup that was killed may have left the last copy of keys that have been lost since. */
static bool backup_begin_attempt(struct backup *backup, const char *path)
{
    if (!backup_folder_begin(&backup->folder, path, &backup->error))
        return false;
    if (backup_folder_set_aside(&backup->folder))
        cli_announce(backup->cli,
            "note: the complete files of an interrupted backup were kept in %s "
            "(see " BACKUP_SET_ASIDE "*); delete them if no keys are missing",
            path);
    return backup_folder_clear(&backup->folder, &backup->error);
}

static bool backup_sees_failover(void *context)
{
    const struct backup *backup = context;
    const struct model *model = backup->cli->model;
    bool has_failed_over = false;
    for (size_t i = 0; i < backup->count; i++) {
        if (!backup_primary_is_running(&backup->shards[i], model))
            return false;
        has_failed_over |= !backup_has_same_primary(&backup->shards[i], model);
    }
    return has_failed_over && model->disputed == 0;
}

/* A planned failover closes the connections of the copy, possibly before any node reports the new
 * roles. No keys are lost, so the copy can be repeated. */
static bool backup_was_stopped_by_failover(struct backup *backup)
{
    return !backup->interrupt.happened && cli_model(backup->cli) != NULL &&
           client_run_until(backup->cli->client, backup_sees_failover, backup, CATCH_UP_MS) &&
           !backup->interrupt.happened;
}

/* False: the error says why there is no backup. */
static bool backup_try(struct backup *backup, const char *path, int attempts)
{
    while (backup_begin_attempt(backup, path)) {
        if (!backup_write(backup)) {
            if (!backup_was_stopped_by_failover(backup))
                break;
        } else if (backup_has_own_files(backup) && backup_is_consistent(backup)) {
            json_t *description = backup_to_json(backup);
            bool ok = backup_folder_finish(&backup->folder, description, &backup->error);
            json_object_update(backup->cli->document, description);
            json_decref(description);
            if (!ok)
                break;
            backup_folder_close(&backup->folder);
            return true;
        }
        if (--attempts == 0)
            break;
        cli_print(backup->cli, "%s; retrying:\n", backup->error.text);
        backup_end_attempt(backup);
        backup->error.text[0] = '\0';
        if (!backup_folder_check(path, &backup->error) || !backup_choose(backup))
            return false;
        backup_print_plan(backup);
    }
    backup_end_attempt(backup);
    return false;
}

static int backup_do(struct backup *backup, const char *path)
{
    fflush(stdout); /* what is going to be done */
    cli_interrupt_catch(&backup->interrupt, backup->cli);
    backup->started = client_now();
    backup->begun = time(NULL);
    bool ok = backup_try(backup, path, ATTEMPTS);
    if (ok)
        backup_print_result(backup);
    bool lacks_keys = ok && backup_warn_of_changed_primaries(backup);
    cli_interrupt_release(&backup->interrupt);
    char kept[PATH_MAX + 300] = "";
    if (backup->has_set_aside)
        snprintf(kept, sizeof kept,
            "\na primary has failed, restarted or been replaced, so the files that were already "
            "complete may have the last copy of some keys. They were kept in %s "
            "(see " BACKUP_SET_ASIDE "*); slotctl restore FILE --missing restores keys from them",
            path);
    if (ok && !slot_set_is_empty(&backup->missing))
        return cli_fail(backup->cli, CLI_PROBLEM,
            "the backup in %s is incomplete: it lacks %s. No node owns them, but one that is down "
            "or was forgotten may have their keys; see slotctl check%s",
            path, format_slots(&backup->missing).text, kept);
    if (lacks_keys)
        return cli_fail(backup->cli, CLI_PROBLEM,
            "the backup in %s may be incomplete. Keep your earlier backups, run slotctl check, and "
            "make another one%s",
            path, kept);
    if (ok && backup->has_set_aside)
        return cli_fail(backup->cli, CLI_PROBLEM,
            "the backup in %s is complete, but an earlier attempt had failed%s", path, kept);
    if (ok)
        return CLI_DONE;
    return cli_fail(backup->cli, CLI_PROBLEM, "%s\nno backup was made in %s%s",
        backup->interrupt.happened ? "interrupted" : backup->error.text, path, kept);
}

static int backup_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct backup backup = { .cli = cli, .folder = { .fd = -1, .mark = -1 } };
    const char *path = arguments->words[0];
    if (!backup_folder_check(path, &backup.error))
        return cli_fail(cli, CLI_USAGE, "%s", backup.error.text);
    if (cli_model_with_losses(cli) == NULL)
        return CLI_NO_CONNECTION;
    if (!backup_sees_all_primaries(cli->model) &&
        client_run_until(cli->client, backup_sees_all_primaries, cli->model, CATCH_UP_MS) &&
        cli_model_with_losses(cli) == NULL)
        return CLI_NO_CONNECTION;
    if (lost_keys_are_in_doubt(cli->model)) /* an earlier line of a batch file has seen the keys */
        cli_remember_losses(cli);
    int code = CLI_DONE;
    backup.replicas = json_object();
    if (backup_choose(&backup)) {
        backup_print_plan(&backup);
        code = cli->options.dry_run ? CLI_DONE : backup_do(&backup, path);
    } else {
        code = cli_fail(cli, CLI_PROBLEM, "%s", backup.error.text);
    }
    free(backup.shards);
    json_decref(backup.replicas);
    return code;
}

static const struct cli_field backup_fields[] = {
    { "shards",
        "shard (its letter), file, slots, primary and source (id and address), from_replica, "
        "server (its version)" },
    { "missing_slots", "number of slots that have no owner, and so aren't in the backup" },
    {},
};

const struct cli_command backup_command = {
    .name = "backup",
    .usage = "DIR",
    .summary = "save the data of all shards as RDB files",
    .description =
        "Creates the directory DIR with one RDB file per shard and a manifest, backup.json. All "
        "shards are copied at the same time, from replicas that are in sync if there are any, "
        "unless they have another implementation of JSON than their primary, or none. Each "
        "file is a point-in-time snapshot, but the snapshots of two shards may be seconds apart. "
        "The user must be allowed to run PSYNC and REPLCONF.\n"
        "If slots move during the backup, a planned failover interrupts it, or a snapshot turns "
        "out to be outdated, slotctl starts over, up to three times. If some slots have no owner, "
        "the others are saved, and the exit code is 1. An existing backup is never overwritten. A "
        "directory without backup.json holds an incomplete backup; run the same command again to "
        "replace it. Its complete files are then kept in a subdirectory. Use slotctl restore DIR "
        "to load the keys into a cluster of any size.",
    .examples = { { "slotctl -p 7001 backup /backup/$(date +%F)",
        "Saves each day's backup in a separate directory." } },
    .words_min = 1,
    .words_max = 1,
    .completion = "@files",
    .fields = backup_fields,
    .reads = true,
    .reports_losses = true,
    .run = backup_run,
};
