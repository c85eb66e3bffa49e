/* import --follow: keeps the cluster up to date with the source.
 *
 * slotctl is a replica of each primary of the source, but takes only the names of the changed keys
 * from the replication stream. It copies these keys again, in rounds. Repeating the commands would
 * be cheaper for large values, but would fail for commands that the cluster doesn't have, and for
 * those whose keys are in several slots. Copying is also safe to repeat, so the stream and the
 * first copy need no common starting point, and slots may move on both sides.
 *
 * A key is deleted here only if the stream has named it. If the source is flushed or its stream
 * ends, the import ends, because the cluster may have the last copy of the data then.
 *
 * A stray is a key on a node that doesn't own its slot, as after an interrupted move. It can become
 * accessible without a write, when that node gets the slot. So strays are read again at the end. */
#include "common/glob.h"
#include "common/memory.h"
#include "common/number.h"
#include "console/cli/cli_functions.h"
#include "console/cli/import.h"
#include "console/client/changed_keys.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include <event2/event.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <termios.h>
#include <unistd.h>

enum {
    PAUSE_MIN_MS = 100, /* between two rounds */
    PAUSE_MAX_MS = 2000,
    QUIET_MS = 1000,        /* without writes, before the import finishes */
    LOG_EVERY_MS = 10000,   /* where the output isn't a terminal */
    CHECK_EVERY_MS = 10000, /* whether the cluster has lost keys */
    NAMES_MAX = 1 << 30,    /* bytes of memory for the names of changed keys */
    DELETED_MAX = 1 << 28,  /* the same for deleted keys */
    NAME_OVERHEAD = 100,
};

struct follow_source {
    struct import_follow *follow;
    struct address address;
    struct changed_keys *feed; /* owned */
    json_t *changed;           /* owned; {"DATABASE": {"KEY": null}} */
    size_t changed_bytes;
    json_t *strays;  /* owned; like `changed`; some may have been deleted instead */
    json_t *deleted; /* owned; like `changed`; some may exist again */
    /* The slots of keys that it has named, and that were found through a redirect: in the current
     * and in the previous period of follow_age_redirects. */
    struct slot_set redirected[2];
};

/* A node of the cluster, as it was when it was first seen as a primary. */
struct follow_target {
    struct node_id id;
    char run_id[sizeof((struct model_node *)0)->run_id];
    int64_t evicted; /* keys */
    uint64_t epoch;  /* at the last check */
};

struct import_follow {
    struct import *import;
    struct follow_source *sources; /* owned */
    size_t source_count;
    struct follow_target *targets; /* owned */
    size_t target_count, target_capacity;
    size_t node_count;         /* of the cluster, at the last check */
    int64_t checked;           /* client_now() when they were last asked */
    struct slot_set unwatched; /* slots that one of them may have had before it was seen */
    struct slot_set forgotten; /* slots with a deleted key whose name was not kept */
    size_t changed_bytes;      /* of all sources */
    size_t deleted_bytes;      /* the same */
    size_t stray_bytes;        /* the same */
    json_t *libraries;      /* owned; {"NAME": null} of the deleted ones; NULL: none has changed */
    json_t *past_libraries; /* owned; the same for the changes that have been copied */
    struct cli_key_list written; /* by clients of the source, since this was last cleared */
    int64_t refused_before;      /* keys, by the first copy */
    struct event *signal;        /* owned */
    bool reads_input, finishing, awaits_script;
    int64_t shown;   /* client_now() of the last line */
    int64_t aged_at; /* client_now() when the current period of `redirected` began */
};

/* Adds a key to {"DATABASE": {"KEY": null}}. Returns the bytes that this has taken. */
static size_t follow_add_name(json_t *all, uint64_t database, struct bytes name)
{
    char number[NUMBER_TEXT_MAX + 1];
    number[number_format_unsigned(number, database)] = '\0';
    if (json_object_get(all, number) == NULL)
        json_object_set_new(all, number, json_object());
    json_t *names = json_object_get(all, number);
    if (json_object_getn(names, name.data, name.len) != NULL)
        return 0;
    json_object_setn_new_nocheck(names, name.data, name.len, json_null());
    return name.len + NAME_OVERHEAD;
}

/* --- what the streams report --- */

static void follow_on_key(void *context, uint64_t database, struct bytes name, bool deletes)
{
    struct follow_source *source = context;
    struct import_follow *follow = source->follow;
    struct import *import = follow->import;
    if (import->failure[0] != '\0' ||
        (import->databases.only >= 0 && database != (uint64_t)import->databases.only) ||
        (import->match != NULL && !glob_matches_key(bytes_of(import->match), name)))
        return;
    if (!deletes && follow->written.count == 0)
        cli_key_list_add(&follow->written, (unsigned)database, name);
    size_t bytes = follow_add_name(source->changed, database, name);
    source->changed_bytes += bytes;
    follow->changed_bytes += bytes;
    if (follow->changed_bytes > NAMES_MAX)
        import_keep_failure(
            import, "keys are changing on the source faster than they can be copied");
}

static void follow_on_functions(void *context, struct bytes deleted)
{
    struct import_follow *follow = ((struct follow_source *)context)->follow;
    if (follow->import->match != NULL)
        return;
    if (follow->libraries == NULL)
        follow->libraries = json_object();
    if (deleted.len > 0)
        json_object_setn_new_nocheck(follow->libraries, deleted.data, deleted.len, json_null());
}

static void follow_on_failure(void *context, const char *error)
{
    struct error failure;
    error_set(&failure, "the source can't be followed: %.300s", error);
    import_keep_failure(((struct follow_source *)context)->follow->import, failure.text);
}

/* --- one round --- */

static bool follow_has_failed(void *context)
{
    return ((struct import_follow *)context)->import->failure[0] != '\0';
}

/* A new primary may have executed writes that no stream has reported. */
static void follow_check_view(struct import_follow *follow, const struct address *viewer)
{
    struct import *import = follow->import;
    import_open_source(import, viewer, 0);
    import_find_primaries(import);
    for (size_t i = 0; i < import->serving_count; i++) {
        bool followed = false;
        for (size_t j = 0; j < follow->source_count; j++)
            followed |= address_equal(&follow->sources[j].address, &import->sources[i]);
        if (!followed)
            import_keep_failure(import, "the source has a new primary, whose writes are missing");
    }
}

/* A primary that is cut off from its cluster doesn't know that it has been replaced. So all are
 * asked before the end, and after an ASK redirect: only the ends of a move know of it. */
static void follow_check_primaries(struct import_follow *follow)
{
    size_t count = follow->finishing || follow->import->moving ? follow->source_count : 1;
    follow->import->moving = false;
    for (size_t i = 0; i < count && !follow_has_failed(follow); i++)
        follow_check_view(follow, &follow->sources[i].address);
}

static void follow_note_deletion(struct follow_source *source, uint64_t database, struct bytes name)
{
    struct import_follow *follow = source->follow;
    if (follow->deleted_bytes < DELETED_MAX)
        follow->deleted_bytes += follow_add_name(source->deleted, database, name);
    else
        slot_set_add(&follow->forgotten, slot_of_key(name));
}

static void follow_note_stray(struct follow_source *source, struct bytes name)
{
    struct import_follow *follow = source->follow;
    follow->stray_bytes += follow_add_name(source->strays, follow->import->from.number, name);
    if (follow->stray_bytes > NAMES_MAX)
        import_keep_failure(
            follow->import, "the source has too many keys on nodes that don't own their slots");
}

/* The target's stream may name a migrated key before the stream of its owner does. If the move is
 * abandoned in between, the key looks deleted, although it has become a stray. */
static void follow_suspect_stray(const struct follow_source *owner, struct bytes name)
{
    unsigned slot = slot_of_key(name);
    for (size_t i = 0; i < owner->follow->source_count; i++) {
        struct follow_source *other = &owner->follow->sources[i];
        if (other != owner && (slot_set_has(&other->redirected[0], slot) ||
                                  slot_set_has(&other->redirected[1], slot)))
            follow_note_stray(other, name);
    }
}

static void follow_age_redirects(struct import_follow *follow)
{
    enum { PERIOD_MS = 30000 };
    if (client_now() - follow->aged_at < PERIOD_MS)
        return;
    follow->aged_at = client_now();
    for (size_t i = 0; i < follow->source_count; i++) {
        follow->sources[i].redirected[1] = follow->sources[i].redirected[0];
        follow->sources[i].redirected[0] = (struct slot_set){};
    }
}

/* Deletes the keys of the group that the source no longer has. A flush may have removed them after
 * the stream had named them, so the streams of the nodes that were asked are read to their end
 * first. */
static void follow_delete_gone(struct follow_source *source, uint64_t database, size_t count)
{
    struct import_follow *follow = source->follow;
    struct import *import = follow->import;
    bool any = false, elsewhere = false;
    for (size_t i = 0; i < count; i++) {
        any |= import->keys[i].gone;
        elsewhere |= import->keys[i].gone && import->keys[i].elsewhere;
    }
    for (size_t i = 0; any && i < follow->source_count && !follow_has_failed(follow); i++)
        if (elsewhere || &follow->sources[i] == source)
            changed_keys_catch_up(follow->sources[i].feed);
    for (size_t i = 0; i < count && !follow_has_failed(follow); i++) {
        if (import->keys[i].gone) {
            follow_note_deletion(source, database, import->keys[i].name);
            follow_suspect_stray(source, import->keys[i].name);
            cli_keys_delete(import->written, import->from.target, import->keys[i].name);
        }
    }
    if (!cli_keys_finish(import->written))
        import_keep_failure(import, import->written->failure);
}

static void follow_copy_database(
    struct follow_source *source, uint64_t number, json_t *names, bool deletes)
{
    struct import *import = source->follow->import;
    struct error error;
    import->from = *cli_databases_find(&import->databases, import->cli, number);
    if (!import->from.copied) {
        error_set(&error, "a client has written to database %llu, which this cluster doesn't have",
            (unsigned long long)number);
        import_keep_failure(import, error.text);
    }
    import_open_source(import, &source->address, (unsigned)number);
    for (void *at = json_object_iter(names); at != NULL && import->failure[0] == '\0';) {
        size_t count = 0;
        for (; at != NULL && count < IMPORT_GROUP_MAX; at = json_object_iter_next(names, at))
            import->keys[count++].name =
                (struct bytes){ json_object_iter_key(at), json_object_iter_key_len(at) };
        import_copy_group(import, count);
        if (deletes)
            follow_delete_gone(source, number, count);
    }
}

/* Frees the names. deletes: the keys that the source no longer has are deleted here. */
static void follow_copy_names(struct follow_source *source, json_t *all, bool deletes)
{
    const char *number;
    json_t *names;
    json_object_foreach(all, number, names)
    {
        follow_copy_database(source, strtoull(number, NULL, 10), names, deletes);
    }
    json_decref(all);
}

/* Afterwards the cluster has all writes that this primary had executed before the call. */
static void follow_copy_source(struct follow_source *source)
{
    int64_t offset = changed_keys_catch_up(source->feed);
    json_t *changed = source->changed;
    source->changed = json_object();
    source->follow->changed_bytes -= source->changed_bytes;
    source->changed_bytes = 0;
    follow_copy_names(source, changed, true);
    if (!follow_has_failed(source->follow))
        changed_keys_acknowledge(source->feed, offset);
}

/* A library that was deleted and loaded again is deleted and loaded here, too. */
static void follow_copy_functions(struct import_follow *follow)
{
    struct import *import = follow->import;
    json_t *deleted = follow->libraries;
    follow->libraries = NULL;
    import_read_functions(import);
    bool ok = !follow_has_failed(follow);
    for (void *at = json_object_iter(deleted); ok && at != NULL;
        at = json_object_iter_next(deleted, at))
        ok = cli_functions_delete(import->cli, bytes_of(json_object_iter_key(at)), import->written);
    json_object_update_new(deleted, follow->past_libraries);
    follow->past_libraries = deleted;
    cli_progress_end(import->cli);
    if (ok)
        cli_functions_load(import->cli, &import->functions, true, import->written, NULL);
}

static void follow_copy_changes(struct import_follow *follow)
{
    struct import *import = follow->import;
    for (size_t i = 0; i < follow->source_count && !follow_has_failed(follow); i++)
        follow_copy_source(&follow->sources[i]);
    follow_age_redirects(follow);
    if (follow->libraries != NULL && !follow_has_failed(follow))
        follow_copy_functions(follow);
    if (!follow_has_failed(follow))
        follow_check_primaries(follow);
    if (!cli_keys_look(import->written))
        import_keep_failure(import, import->written->failure);
}

/* Scans the source again between two rounds. slots NULL: all. */
static void follow_copy_again(struct import_follow *follow, const struct slot_set *slots)
{
    struct import *import = follow->import;
    import->changed = false;
    import->written->only = slots;
    import_check_sources(import);
    import_copy_sources(import, import->written);
    import->written->only = NULL;
    import->changed = true;
    if (import->outdated)
        import_keep_failure(
            import, "slots are being moved on the source: some keys may be missing");
}

/* --- strays --- */

void import_follow_note_redirect(struct import_follow *follow, struct bytes name, bool is_gone)
{
    for (size_t i = 0; i < follow->source_count; i++) {
        struct follow_source *source = &follow->sources[i];
        if (!address_equal(&source->address, client_node_address(follow->import->source)))
            continue;
        if (is_gone)
            follow_note_stray(source, name);
        else
            slot_set_add(&source->redirected[0], slot_of_key(name));
    }
}

/* Whether import->source still has the key. Unless it is importing the slot, it only tells whether
 * it has any key there. */
static bool follow_has_stray(struct import *import, struct bytes name)
{
    char slot[NUMBER_TEXT_MAX];
    struct bytes exists[] = { BYTES("EXISTS"), name }, count[] = { BYTES("CLUSTER"),
        BYTES("COUNTKEYSINSLOT"), { slot, number_format(slot, slot_of_key(name)) } };
    struct error error;
    freeReplyObject(client_node_ask(import->source, &BYTES("ASKING"), 1, 0, &error));
    redisReply *reply = client_node_ask(import->source, exists, 2, 0, &error);
    if (reply_error_is(reply, "MOVED")) {
        freeReplyObject(reply);
        reply = client_node_ask(import->source, count, 3, 0, &error);
    }
    bool has =
        reply_is_error(reply) ? !reply_error_is(reply, "ASK") : reply == NULL || reply->integer > 0;
    freeReplyObject(reply);
    return has;
}

static int64_t follow_count_strays(struct follow_source *source)
{
    struct import *import = source->follow->import;
    const char *number;
    json_t *names;
    int64_t count = 0;
    json_object_foreach(source->strays, number, names)
    {
        import_open_source(import, &source->address, (unsigned)strtoul(number, NULL, 10));
        for (void *at = json_object_iter(names); at != NULL && !follow_has_failed(source->follow);
            at = json_object_iter_next(names, at))
            count += follow_has_stray(
                import, (struct bytes){ json_object_iter_key(at), json_object_iter_key_len(at) });
    }
    return count;
}

/* Copies the strays that have become accessible, and counts the others. The names of hidden keys
 * aren't known, so if there were any, all keys are copied again. */
static void follow_copy_strays(struct import_follow *follow)
{
    struct import *import = follow->import;
    if (import->has_hidden)
        follow_copy_again(follow, NULL);
    int64_t strays = 0;
    follow->stray_bytes = 0;
    for (size_t i = 0; i < follow->source_count && !follow_has_failed(follow); i++) {
        json_t *names = follow->sources[i].strays;
        follow->sources[i].strays = json_object();
        follow_copy_names(&follow->sources[i], names, false);
        strays += follow_count_strays(&follow->sources[i]);
    }
    import->strays = strays + import_count_hidden_keys(import);
}

/* --- whether the cluster still has what was copied --- */

static struct follow_target *follow_find_target(
    struct import_follow *follow, const struct model_node *node)
{
    for (size_t i = 0; i < follow->target_count; i++)
        if (node_id_equal(&follow->targets[i].id, &node->id))
            return &follow->targets[i];
    return NULL;
}

/* Returns how the node may have lost keys or deletions, or NULL. */
static const char *follow_find_loss(struct import_follow *follow, const struct model_node *node)
{
    const struct follow_target *target = follow_find_target(follow, node);
    if (target == NULL) /* a node is empty when it joins */
        return node->figures.loaded_keys > 0 && slot_set_overlaps(&node->slots, &follow->forgotten)
                   ? "has loaded keys from a file or a primary, and may have some that were deleted"
                   : NULL;
    if (strcmp(target->run_id, node->run_id) != 0)
        return "was restarted, and may have lost keys";
    return node->figures.evicted > target->evicted
               ? "has evicted keys, because its maxmemory is too low"
               : NULL;
}

/* Adds the new primaries to the targets. Slots that have passed through a new node, which may be a
 * replica by now, or through one that has failed, are on a node with a new epoch, or still open. */
static void follow_note_primaries(struct import_follow *follow, const struct model *model)
{
    struct slot_set moved = {};
    size_t known = follow->target_count, running = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        struct follow_target *target = follow_find_target(follow, node);
        running += target != NULL && !model_node_is_lost(node);
        if (node->replica || node->run_id[0] == '\0')
            continue;
        if (target == NULL || target->epoch != node->config_epoch)
            slot_set_add_all(&moved, &node->slots);
        for (size_t m = 0; m < node->view.move_count; m++)
            slot_set_add(&moved, node->view.moves[m].slot);
        if (target == NULL) {
            MEMORY_RESERVE(follow->targets, follow->target_capacity, follow->target_count + 1);
            target = &follow->targets[follow->target_count++];
            *target = (struct follow_target){ .id = node->id, .evicted = node->figures.evicted };
            memcpy(target->run_id, node->run_id, sizeof target->run_id);
        }
        target->epoch = node->config_epoch;
    }
    bool has_new = follow->target_count > known || model->node_count > follow->node_count;
    if (known > 0 && (has_new || running < known))
        slot_set_add_all(&follow->unwatched, &moved);
    follow->node_count = model->node_count;
}

static void follow_check_cluster(struct import_follow *follow)
{
    struct import *import = follow->import;
    const struct model *model = cli_model(import->cli);
    follow->checked = client_now();
    if (model == NULL)
        import_keep_failure(import, import->cli->error);
    for (size_t i = 0; model != NULL && i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const char *loss = follow_find_loss(follow, node);
        char where[ADDRESS_TEXT_MAX];
        struct error error;
        if (loss == NULL)
            continue;
        address_format(where, &node->address);
        error_set(&error, "%.100s in this cluster %s", where, loss);
        import_keep_failure(import, error.text);
    }
    if (model != NULL)
        follow_note_primaries(follow, model);
}

/* Those of the names that are in these slots. The caller owns the result. */
static json_t *follow_select_names(json_t *all, const struct slot_set *slots)
{
    json_t *selected = json_object(), *names;
    const char *number;
    json_object_foreach(all, number, names)
    {
        for (void *at = json_object_iter(names); at != NULL;
            at = json_object_iter_next(names, at)) {
            struct bytes name = { json_object_iter_key(at), json_object_iter_key_len(at) };
            if (slot_set_has(slots, slot_of_key(name)))
                follow_add_name(selected, strtoull(number, NULL, 10), name);
        }
    }
    return selected;
}

/* Repeats all changes to the libraries and these slots. The source is asked for each deleted key,
 * because it may have been created again. */
static void follow_repeat(struct import_follow *follow, const struct slot_set *slots)
{
    if (follow->past_libraries != NULL) {
        json_object_update_new(follow->past_libraries, follow->libraries);
        follow->libraries = json_copy(follow->past_libraries);
        follow_copy_functions(follow);
    }
    follow_copy_again(follow, slots);
    for (size_t i = 0; i < follow->source_count && !follow_has_failed(follow); i++) {
        struct follow_source *source = &follow->sources[i];
        follow_copy_names(source, follow_select_names(source->deleted, slots), true);
    }
}

/* A new primary may have been restarted without its keys before it was first seen. */
static void follow_watch_cluster(struct import_follow *follow)
{
    follow_check_cluster(follow);
    if (!follow_has_failed(follow) && !slot_set_is_empty(&follow->unwatched))
        follow_repeat(follow, &follow->unwatched);
    follow->unwatched = (struct slot_set){};
}

/* A replica may have taken over in this cluster, and may lack writes. */
static void follow_repeat_slots(struct import_follow *follow, const struct slot_set *slots)
{
    struct import *import = follow->import;
    follow_check_cluster(follow);
    if (slot_set_overlaps(slots, &follow->forgotten))
        import_keep_failure(import, "a primary has been replaced or emptied, so this cluster may "
                                    "still have keys that were deleted");
    if (follow_has_failed(follow))
        return;
    import_look_at_moves(import);
    follow_repeat(follow, slots);
    if (import_look_at_moves(import))
        import_keep_failure(
            import, "slots are being moved on the source: some keys may be missing");
}

/* --- the user --- */

static void follow_on_signal(evutil_socket_t number, short what, void *context)
{
    ((struct import_follow *)context)->finishing = true;
}

/* A line of input is a request to finish. End of input isn't, because it is no decision by the
 * user. */
static void follow_read_input(struct import_follow *follow)
{
    char input[256];
    if (!follow->reads_input ||
        poll(&(struct pollfd){ .fd = STDIN_FILENO, .events = POLLIN }, 1, 0) <= 0)
        return;
    ssize_t len = read(STDIN_FILENO, input, sizeof input);
    follow->reads_input = len > 0;
    follow->finishing |= len > 0 && memchr(input, '\n', (size_t)len) != NULL;
}

static void follow_show(struct import_follow *follow, int64_t lag_ms)
{
    const struct cli_keys *keys = follow->import->written;
    const struct cli *cli = follow->import->cli;
    int64_t refused = follow->refused_before + keys->refused.count;
    bool terminal = isatty(STDOUT_FILENO);
    struct format count, lag;
    if (!terminal && follow->shown != 0 && client_now() - follow->shown < LOG_EVERY_MS)
        return;
    follow->shown = client_now();
    cli_print(cli, "%s  following: lag %s, %s changes copied", terminal ? "\r" : "",
        format_duration(&lag, lag_ms), format_count(&count, keys->written));
    if (refused > 0)
        cli_print(cli, ", %s REFUSED", format_count(&count, refused));
    if (follow->finishing && follow->written.count > 0)
        cli_print(cli, "; clients are still writing to %s", follow->written.names);
    else if (follow->awaits_script)
        cli_print(cli, "; a script is still running on the source");
    cli_print(cli, terminal ? "\033[K" : "\n");
    fflush(stdout);
}

/* --- all rounds --- */

/* slotd answers while a script runs, whose writes enter the stream only when it ends. */
static bool follow_has_running_script(struct import_follow *follow)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("clients") }, info;
    struct error ignored; /* the next round reconnects, or reports the error */
    bool runs = false;
    for (size_t i = 0; i < follow->source_count && !runs; i++) {
        import_open_source(follow->import, &follow->sources[i].address, 0);
        redisReply *reply = client_node_ask(follow->import->source, argv, 2, 0, &ignored);
        runs = reply == NULL ||
               (reply_text(reply, &info) && reply_field_number(info, "slow_scripts", 0) > 0);
        freeReplyObject(reply);
    }
    return runs;
}

static void follow_copy_until_finished(struct import_follow *follow)
{
    int64_t complete = 0; /* client_now() up to which the cluster has all writes */
    int64_t quiet = 0;    /* since when the user wants to finish and no client has written */
    for (;;) {
        int64_t begun = client_now();
        follow_read_input(follow);
        if (follow->finishing && quiet == 0) {
            quiet = begun;
            follow->shown = 0;
        }
        bool is_last = quiet != 0 && begun - quiet >= QUIET_MS;
        if (is_last) {
            follow->awaits_script = follow_has_running_script(follow);
            is_last = !follow->awaits_script;
        }
        follow_copy_changes(follow);
        if (is_last && follow->written.count == 0 && !follow_has_failed(follow)) {
            follow_watch_cluster(follow);
            follow_copy_strays(follow);
            follow_copy_changes(follow); /* that may have taken long */
        }
        if (!follow_has_failed(follow) && begun - follow->checked >= CHECK_EVERY_MS)
            follow_watch_cluster(follow);
        if (follow_has_failed(follow) || (is_last && follow->written.count == 0))
            return;
        follow_show(follow, client_now() - (complete != 0 ? complete : begun));
        complete = begun;
        if (quiet != 0 && follow->written.count > 0)
            quiet = client_now();
        follow->written = (struct cli_key_list){};
        /* A pause as long as the round leaves the source at least half of its time. */
        int64_t took = client_now() - begun;
        client_run_until(follow->import->client, follow_has_failed, follow,
            took < PAUSE_MIN_MS   ? PAUSE_MIN_MS
            : took > PAUSE_MAX_MS ? PAUSE_MAX_MS
                                  : took);
    }
}

static void follow_write(void *context, struct cli_keys *keys)
{
    struct import_follow *follow = context;
    struct import *import = follow->import;
    const struct slot_set *repeated = keys->only;
    keys->only = NULL; /* the source may change any slot during a repeat */
    import->written = keys;
    import->changed = true;
    if (repeated != NULL)
        follow_repeat_slots(follow, repeated);
    if (!follow_has_failed(follow))
        follow_copy_until_finished(follow);
    import->changed = false;
}

void import_follow_run(struct import_follow *follow, struct cli_keys *total)
{
    struct cli *cli = follow->import->cli;
    struct cli_keys keys;
    struct format count;
    /* An Enter pressed during the first copy doesn't mean that the clients have been stopped. */
    if (follow->reads_input && tcgetpgrp(STDIN_FILENO) == getpgrp())
        tcflush(STDIN_FILENO, TCIFLUSH);
    cli_print(cli,
        "To switch over, stop the clients of the source, and then %s.\n"
        "Point them at this cluster only after the import has finished.\n",
        follow->reads_input && isatty(STDIN_FILENO) ? "press Enter" : "send SIGUSR1 to slotctl");
    follow->refused_before = total->refused.count;
    cli_keys_init(&keys, cli, true);
    keys.is_sole_writer = true;
    keys.room = &follow->import->room;
    if (!cli_keys_write_all(&keys, follow_write, follow))
        import_keep_failure(follow->import, keys.failure);
    if (!follow_has_failed(follow))
        follow_check_cluster(follow);
    cli_keys_add_refused(total, &keys);
    cli_progress_end(cli);
    cli_set(cli, "changes", json_integer(keys.written));
    cli_print(cli, "%s changes copied\n", format_count(&count, keys.written));
    if (!follow_has_failed(follow) && total->refused.count == 0 && follow->import->strays == 0 &&
        follow->import->uncopied.text[0] == '\0')
        cli_print(cli, "finished: the cluster has all writes from the source\n");
}

struct import_follow *import_follow_start(struct import *import)
{
    struct import_follow *follow = memory_alloc_zeroed(1, sizeof *follow);
    follow->import = import;
    follow->reads_input = !import->cli->in_file;
    follow->signal =
        evsignal_new(client_base(import->cli->client), SIGUSR1, follow_on_signal, follow);
    event_add(follow->signal, NULL);
    follow_check_cluster(follow);
    follow->sources = memory_alloc_zeroed(import->source_count, sizeof *follow->sources);
    while (follow->source_count < import->source_count && !follow_has_failed(follow)) {
        struct follow_source *source = &follow->sources[follow->source_count];
        source->follow = follow;
        source->address = import->sources[follow->source_count++];
        source->changed = json_object();
        source->strays = json_object();
        source->deleted = json_object();
        source->feed = changed_keys_start(import->client, &source->address,
            &(struct changed_keys_receiver){ follow_on_key, follow_on_functions, follow_on_failure,
                source, import->databases.only });
    }
    return follow;
}

void import_follow_free(struct import_follow *follow)
{
    if (follow == NULL)
        return;
    for (size_t i = 0; i < follow->source_count; i++) {
        changed_keys_free(follow->sources[i].feed);
        json_decref(follow->sources[i].changed);
        json_decref(follow->sources[i].strays);
        json_decref(follow->sources[i].deleted);
    }
    event_free(follow->signal);
    json_decref(follow->libraries);
    json_decref(follow->past_libraries);
    free(follow->sources);
    free(follow->targets);
    free(follow);
}
