/* A primary may be back before another node has taken its place, but without its data: it saves
 * nothing, or its disk was replaced. A replica that asked it for a synchronization would then
 * delete the last copy. So it first asks the primary what it has (INFO). If the primary's process
 * has started since this replica last had all its data, the answer depends on what it loaded:
 *
 *   a primary's data      It has everything.
 *   an append-only file   It lacks the writes of this replica that are past the end of the file.
 *   an RDB file           The same, if the file names a position in a stream that this replica
 *                         knows. Otherwise it may lack anything.
 *   nothing, or data of   It lacks everything.
 *   another shard
 *
 * If the primary has started just now, or no client has written to it since, this replica takes its
 * place. (A primary that has loaded no keys may have taken writes for some time, as long as they
 * are clearly less than what would be lost.) Otherwise both have data that the other one lacks: the
 * primary stays, and the replica saves a copy of its data.
 *
 * When in doubt, the replica also just saves a copy. It takes over from a primary with a shorter
 * append-only file only if that primary can't have begun another stream unnoticed: the replica was
 * connected, or found it stopped, until shortly before the start.
 *
 * An elected primary need not have all the data of the node that it replaces. It is only replaced
 * if it has no keys at all, and its files do not reach the last write that is here, or if it has
 * clearly fewer keys and they are provisional and of another origin (data_set.h). Provisional
 * data always originates from a primary that restarted empty, so it doesn't matter when this one
 * has started, or whether this node remembers the election. It is also replaced if it has just
 * restarted from an RDB file that predates its election, and so has only a prefix of this stream.
 *
 * After FLUSHALL the replica has no keys either, and a primary that has only been flushed has not
 * restarted. A flush that no replica has received is recorded in the primary's files, or shows as
 * an RDB file without keys at a position that includes every write of this replica.
 *
 * Function libraries are saved like keys. For their sake alone, a primary is replaced only if it
 * has fewer of them, and no keys.
 *
 * A primary that refuses INFO is only replaced if it is slotd and its snapshot is empty: see
 * lost_data_may_have_started_empty. A lower key count proves nothing, because keys expire.
 *
 * Apart from all this, keys are replaced without a copy only if the primary is shown to have every
 * write that is here: see lost_data_is_contained. Without permission for INFO nothing is shown. */
#include "server/replication/lost_data.h"

#include "common/number.h"
#include "common/resp.h"
#include "server/persistence/data_set.h"
#include "server/replication/handshake.h"
#include "server/script/libraries.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/type/json.h"
#include <ctype.h>
#include <stdio.h>
#include <sys/param.h>

enum {
    INFO_MAX = 16 * 1024 * 1024, /* bytes */
    CLEARLY_LESS = 90,           /* percent of the local keys */
    YOUNG_S = 1,                 /* uptime in whole seconds that counts as "just now" */
    RECENT_MS = 30 * 1000,       /* from the last contact with a primary to its restart */
    WATCHED_MS = 4000,           /* allows for one reconnection delay and a rounded uptime */
    AOF_KEY_MIN = 13, /* bytes that creating a key adds to an append-only file, as with MSET */
    EMPTY_AOF = 256,  /* bytes of an append-only file without commands, at most */
};

/* The last primary that answered INFO has no JSON. Written by the thread of primary_link.c. */
static atomic_bool primary_lacks_json;

bool lost_data_primary_lacks_documents(void)
{
    return json_was_used() && atomic_load(&primary_lacks_json);
}

static bool lost_data_is_clearly_less(uint64_t keys)
{
    uint64_t here = data_set_count_keys();
    return here > 0 && keys <= here / 100 * CLEARLY_LESS + here % 100 * CLEARLY_LESS / 100;
}

/* The value after "\nname:" up to the end of the line or a comma; empty if it is not there. */
static struct bytes lost_data_find(struct bytes info, const char *name)
{
    const char *at = memmem(info.data, info.len, name, strlen(name));
    if (!at)
        return (struct bytes){ "", 0 };
    at += strlen(name);
    size_t left = (size_t)(info.data + info.len - at), len = 0;
    while (len < left && at[len] != '\r' && at[len] != ',')
        len++;
    return (struct bytes){ at, len };
}

static int64_t lost_data_find_number(struct bytes info, const char *name)
{
    int64_t number;
    return number_parse(lost_data_find(info, name), &number) ? number : 0;
}

/* Adds up the lines "db0:keys=10,..." of all databases. */
static uint64_t lost_data_find_keys(struct bytes info)
{
    uint64_t keys = 0;
    for (const char *at; (at = memmem(info.data, info.len, "\ndb", 3));) {
        info = (struct bytes){ at + 3, (size_t)(info.data + info.len - (at + 3)) };
        size_t digits = 0;
        while (digits < info.len && isdigit((unsigned char)info.data[digits]))
            digits++;
        struct bytes rest = { info.data + digits, info.len - digits };
        if (bytes_start_with(rest, BYTES(":keys=")))
            keys += (uint64_t)lost_data_find_number(rest, ":keys=");
    }
    return keys;
}

static bool lost_data_is_slotd(struct bytes info)
{
    return lost_data_find(info, "\nloaded_from:").len > 0;
}

static bool lost_data_has_json_module(struct bytes info)
{
    return lost_data_find(info, "\nmodule:name=json,").len > 0 ||
           lost_data_find(info, "\nmodule:name=ReJSON,").len > 0;
}

/* What the primary had when its process started. */
enum loaded { LOADED_NOTHING, LOADED_RDB, LOADED_AOF, LOADED_ALL };

/* What INFO of the primary says. */
struct lost_data_answer {
    int64_t uptime; /* seconds */
    int64_t served; /* uptime; or serving_seconds, for a slotd that started empty */
    uint64_t keys;
    enum loaded loaded;
    bool is_untouched;  /* no client has written since its start */
    bool has_restarted; /* since this node last had all data */
    bool was_flushed;   /* since this node last followed it, according to its files */
    bool was_watched;   /* see lost_data_was_watched */
    bool started_empty; /* it has loaded nothing, or an RDB file without keys */
    /* It has provisional data of another origin, and clearly fewer keys, and this node is not
     * known to have had a stream from this process. */
    bool has_other_origin;
    bool predates_election; /* see lost_data_predates_election */
    bool has_flushed_file;  /* see lost_data_has_flushed_file */
};

/* Whether Redis or Valkey has an append-only file without a base, whose commands are too short to
 * have created the keys that are here. With RDB preambles, no rewrite can have left it that way. */
static bool lost_data_may_have_new_aof(struct bytes info)
{
    int64_t size = lost_data_find_number(info, "\naof_current_size:");
    return !lost_data_is_slotd(info) && size > EMPTY_AOF &&
           lost_data_find_number(info, "\naof_base_size:") == 0 &&
           (uint64_t)size / AOF_KEY_MIN < data_set_count_keys();
}

/* For Redis and Valkey. They report a base size of 0 if they found no file, but also for an empty
 * base without an RDB preamble. Loaded commands count as changes. So unless the primary is known
 * to write preambles, a file that has grown counts as new only if its function libraries explain
 * all changes. */
static bool lost_data_has_loaded_aof(struct bytes info)
{
    int64_t libraries = lost_data_find_number(info, "\nnumber_of_libraries:");
    bool is_new = libraries > 0 && lost_data_find_keys(info) == 0 &&
                  lost_data_find_number(info, "\naof_base_size:") == 0 &&
                  lost_data_find_number(info, "\nrdb_saves:") == 0 &&
                  lost_data_find_number(info, "\nrdb_changes_since_last_save:") == libraries;
    return lost_data_find_number(info, "\naof_current_size:") > EMPTY_AOF && !is_new;
}

/* slotd reports this directly. An RDB file without keys, as after FLUSHALL, shows
 * only by the position that it names. A replica that is promoted without any data reports the
 * position 1. */
static enum loaded lost_data_find_loaded(struct bytes info, bool has_new_aof)
{
    struct bytes from = lost_data_find(info, "\nloaded_from:");
    if (from.len > 0)
        return bytes_is(from, "nothing") || bytes_is(from, "other") ? LOADED_NOTHING
               : bytes_is(from, "rdb")                              ? LOADED_RDB
               : bytes_is(from, "aof")                              ? LOADED_AOF
                                                                    : LOADED_ALL;
    if (!has_new_aof && lost_data_has_loaded_aof(info))
        return LOADED_ALL;
    bool has_file = lost_data_find_number(info, "\nrdb_last_load_keys_loaded:") > 0 ||
                    lost_data_find_number(info, "\nrdb_last_load_keys_expired:") > 0 ||
                    lost_data_find_number(info, "\nsecond_repl_offset:") > 1;
    return has_file ? LOADED_RDB : LOADED_NOTHING;
}

/* slotd reports this directly. In other servers, a save clears the count of changes, and CONFIG
 * RESETSTAT the count of saves. What remains is the time of the last save. */
static bool lost_data_is_untouched(struct bytes info)
{
    struct bytes changes = lost_data_find(info, "\nchanges_since_load:");
    if (changes.len > 0)
        return bytes_is(changes, "0");
    if (lost_data_find_number(info, "\nrdb_changes_since_last_save:") != 0 ||
        lost_data_find_number(info, "\nrdb_saves:") != 0)
        return false;
    int64_t now = lost_data_find_number(info, "\nserver_time_usec:") / 1000000;
    int64_t started = now - lost_data_find_number(info, "\nuptime_in_seconds:");
    return now == 0 || lost_data_find_number(info, "\nrdb_last_save_time:") <= started + YOUNG_S;
}

/* Whether the primary lacks writes that this node has. */
enum lack { LACK_NO, LACK_PERHAPS, LACK_YES };

/* For a primary that has this node's stream up to the offset `end`. */
static enum lack lost_data_compare(const struct lost_data_question *question, int64_t end)
{
    if (question->written_offset > end || question->unseen_offset > end + LOST_DATA_CONTROL_BYTES)
        return LACK_YES;
    return question->unseen_offset > end ? LACK_PERHAPS : LACK_NO;
}

int64_t lost_data_guess_last_write(int64_t offset)
{
    return MAX(offset - LOST_DATA_CONTROL_BYTES, 1);
}

/* For a primary that has started with an append-only file. */
static enum lack lost_data_judge_aof(struct bytes info, const struct lost_data_question *question,
    const struct lost_data_answer *answer, bool is_recent)
{
    int64_t end = lost_data_find_number(info, "\nloaded_offset:");
    enum lack lack = end >= 0 ? lost_data_compare(question, end) : LACK_PERHAPS;
    bool was_empty = answer->keys == 0 && lost_data_find_number(info, "\nloaded_keys:") == 0;
    if (lack == LACK_YES && answer->keys == 0) /* the keys of an older file may have expired */
        return LACK_YES;
    /* Any deletion would have advanced the offset. */
    if (was_empty && (end == 0 || (lack != LACK_NO && end > 0)))
        return LACK_YES;
    /* This node has every command of the file, so the base that precedes them must be wrong. */
    if (was_empty && end > 0 && end <= question->have->offset && question->have->id[0] &&
        bytes_is(lost_data_find(info, "\nloaded_replid:"), question->have->id))
        return LACK_YES;
    /* Unless the file names this node's stream, its offset may only be a count of bytes. That is too
     * low if Redis or Valkey wrote them, because their files lack the PINGs. */
    struct bytes id = lost_data_find(info, "\nloaded_replid:");
    bool is_known = bytes_is(id, question->have->id) || bytes_is(id, question->loaded_id) ||
                    bytes_is(id, question->history->second_id);
    bool is_proven = (id.len > 0 && is_known) || lost_data_is_clearly_less(answer->keys);
    return lack == LACK_YES && !(is_recent && is_proven) ? LACK_PERHAPS : lack;
}

/* Whether the primary's RDB file names a position in this node's stream, or in its previous one. */
static bool lost_data_has_known_position(
    struct bytes info, const struct lost_data_question *question)
{
    const struct journal_history *history = question->history;
    struct bytes id = lost_data_find(info, "\nmaster_replid2:");
    return (question->have->id[0] && bytes_is(id, question->have->id)) ||
           (history->second_offset >= 0 && bytes_is(id, history->second_id) &&
               lost_data_find_number(info, "\nsecond_repl_offset:") <= history->second_offset);
}

static bool lost_data_has_empty_file(struct bytes info, const struct lost_data_answer *answer)
{
    return answer->loaded == LOADED_RDB && answer->started_empty &&
           lost_data_find_number(info, "\nrdb_last_load_keys_expired:") == 0;
}

/* For a primary that has started with an RDB file. */
static enum lack lost_data_judge_rdb(struct bytes info, const struct lost_data_question *question,
    const struct lost_data_answer *answer, bool is_recent)
{
    int64_t offset = lost_data_find_number(info, "\nsecond_repl_offset:");
    enum lack lack = lost_data_compare(question, offset - 1);
    /* If the file had no keys, the bytes that follow it must have created those that are here. */
    if (lost_data_has_known_position(info, question))
        return lack == LACK_PERHAPS && lost_data_has_empty_file(info, answer) &&
                       data_set_count_keys() > 0
                   ? LACK_YES
                   : lack;
    /* After a gap in the contact, the file may only seem older. Redis and Valkey would delete its
     * keys after a takeover without saving them. */
    bool is_slotd = lost_data_is_slotd(info);
    if (!is_slotd && !answer->started_empty && !answer->was_watched)
        return LACK_PERHAPS;
    /* The offset stands still while a primary has no backlog, so an older file can have this one.
     * slotd records it even in a file without a position. */
    int64_t end = offset <= 0 && is_slotd ? lost_data_find_number(info, "\nmaster_repl_offset:") -
                                                LOST_DATA_CONTROL_BYTES
                                          : offset - 1;
    bool is_older = (offset > 0 && lack == LACK_YES) ||
                    (end <= MAX(question->have->offset, question->unseen_offset) &&
                        lost_data_is_clearly_less(answer->keys));
    return is_recent && is_older ? LACK_YES : LACK_PERHAPS;
}

/* When the primary's process started, in Unix ms. Redis shows whole seconds, which may be one more
 * than have passed. */
static int64_t lost_data_find_start(struct bytes info, const struct lost_data_answer *answer)
{
    int64_t ago = (answer->uptime > 0 ? answer->uptime - 1 : 0) * 1000;
    number_parse(lost_data_find(info, "\nloaded_ms_ago:"), &ago);
    return clock_unix_ms() - ago;
}

/* Whether this node had the stream until the primary stopped, and found it stopped until this start.
 * Any file that was saved during that stream would name a position in it. */
static bool lost_data_was_watched(struct bytes info, const struct lost_data_question *question,
    const struct lost_data_answer *answer)
{
    int64_t started = lost_data_find_start(info, answer);
    return question->closed_ms != 0 && started > question->closed_ms - YOUNG_S * 1000 &&
           started - MAX(question->closed_ms, question->current_ms) < WATCHED_MS;
}

static bool lost_data_has_restarted(struct bytes info, const struct lost_data_question *question,
    const struct lost_data_processes *processes, const struct lost_data_answer *answer)
{
    if (processes->followed[0])
        return strcmp(processes->asked, processes->followed) != 0;
    if ((answer->loaded == LOADED_NOTHING || (question->is_elected && answer->started_empty)) &&
        answer->is_untouched && answer->keys == 0)
        return true; /* this process has never had any data, whatever the files' times say */
    /* This node may have stayed a primary until long after the restart of its successor. A process
     * without an earlier replication ID is not the one that was promoted. */
    if (question->is_elected && answer->loaded == LOADED_NOTHING &&
        lost_data_find_number(info, "\nsecond_repl_offset:") < 0)
        return true;
    return lost_data_find_start(info, answer) >= question->current_ms;
}

/* The time of the flush is from the primary's clock. A replica that has restarted has no earlier
 * reading of that clock, so it compares how long ago the flush and its last contact were. */
static bool lost_data_was_flushed(struct bytes info, const struct lost_data_question *question,
    const struct lost_data_processes *processes)
{
    int64_t flushed = lost_data_find_number(info, "\nloaded_flush_time:");
    if (flushed <= 0 || flushed > processes->asked_ms)
        return false;
    return processes->followed[0]
               ? flushed > processes->followed_ms
               : processes->asked_ms - flushed < clock_unix_ms() - question->current_ms;
}

/* The offset up to which the primary has the stream with this replication ID; -1: it has none of
 * it. */
static int64_t lost_data_find_end(struct bytes info, const char *id)
{
    if (id[0] && bytes_is(lost_data_find(info, "\nmaster_replid:"), id))
        return lost_data_find_number(info, "\nmaster_repl_offset:");
    if (id[0] && bytes_is(lost_data_find(info, "\nmaster_replid2:"), id))
        return lost_data_find_number(info, "\nsecond_repl_offset:") - 1;
    if (id[0] && bytes_is(lost_data_find(info, "\nloaded_replid:"), id))
        return lost_data_find_number(info, "\nloaded_offset:");
    return -1;
}

static bool lost_data_ends_by(const struct lost_data_question *question, int64_t end)
{
    return end >= 0 && lost_data_compare(question, end) == LACK_NO;
}

/* Whether slotd has removed or changed keys by itself while it was a replica. */
static bool lost_data_has_diverged(struct bytes info)
{
    return lost_data_find_number(info, "\nevicted_keys_as_replica:") > 0 ||
           lost_data_find_number(info, "\nclient_writes_as_replica:") > 0;
}

/* Whether the primary has every write that is here, because it has the same stream up to the last
 * one. */
static bool lost_data_is_contained(struct bytes info, const struct lost_data_question *question)
{
    const struct journal_history *history = question->history;
    if (lost_data_primary_lacks_documents())
        return false; /* it has skipped the JSON commands in the stream */
    if (lost_data_find_number(info, "\nunexpected_error_replies:") > 0)
        return false; /* as a replica, it has skipped other commands */
    if (lost_data_has_diverged(info))
        return false;
    int64_t earlier = lost_data_find_end(info, history->second_id);
    return lost_data_ends_by(question, lost_data_find_end(info, question->have->id)) ||
           lost_data_ends_by(question, lost_data_find_end(info, question->loaded_id)) ||
           (lost_data_ends_by(question, earlier) &&
               lost_data_ends_by(question, history->second_offset - 1));
}

/* Whether an elected slotd has restarted with only a prefix of this node's stream. A sibling that
 * has more than that prefix may have the writes since the election, and must not be outvoted. */
static bool lost_data_predates_election(struct bytes info,
    const struct lost_data_question *question, const struct lost_data_answer *answer)
{
    int64_t end = lost_data_find_number(info, "\nsecond_repl_offset:") - 1;
    bool is_known = lost_data_has_known_position(info, question) ||
                    (question->loaded_id[0] &&
                        bytes_is(lost_data_find(info, "\nmaster_replid2:"), question->loaded_id));
    return question->is_elected && bytes_is(lost_data_find(info, "\npromotions:"), "0") &&
           answer->loaded == LOADED_RDB && answer->is_untouched &&
           (answer->keys == 0 || answer->uptime <= LOST_DATA_REPLACED_S) && is_known &&
           lost_data_compare(question, end) == LACK_YES && question->sibling_offset <= end;
}

/* Whether the primary has started from an RDB file that was saved after this node's last write, and
 * has no keys. A promoted Redis replica whose first synchronization was empty reports the same, but
 * it has this node's keys, and was already running. */
static bool lost_data_has_flushed_file(struct bytes info, const struct lost_data_question *question,
    const struct lost_data_answer *answer)
{
    return answer->has_restarted && !question->is_elected &&
           lost_data_has_empty_file(info, answer) &&
           (lost_data_is_clearly_less(answer->keys) ||
               lost_data_find_start(info, answer) >= question->current_ms) &&
           lost_data_has_known_position(info, question) &&
           lost_data_ends_by(question, lost_data_find_number(info, "\nsecond_repl_offset:") - 1);
}

/* Whether the primary's process has started without data that this node has. */
static enum lack lost_data_find_lack(struct bytes info, const struct lost_data_question *question,
    const struct lost_data_answer *answer)
{
    int64_t started = lost_data_find_start(info, answer);
    const char *id = question->have->id;
    bool is_same = id[0] && bytes_is(lost_data_find(info, "\nmaster_replid:"), id);
    if (is_same || answer->has_flushed_file)
        return LACK_NO;
    if (answer->has_other_origin || answer->predates_election)
        return LACK_YES;
    if (!answer->has_restarted || answer->loaded == LOADED_ALL)
        return LACK_NO;
    int64_t end = answer->loaded == LOADED_AOF
                      ? lost_data_find_number(info, "\nloaded_offset:")
                      : lost_data_find_number(info, "\nsecond_repl_offset:") - 1;
    bool is_behind =
        answer->loaded == LOADED_NOTHING || end == 0 || !lost_data_ends_by(question, end);
    if (question->is_elected && answer->keys == 0 && answer->is_untouched && is_behind)
        return LACK_YES;
    bool is_recent = started - question->current_ms < RECENT_MS;
    enum lack lack = LACK_YES;
    if (answer->loaded == LOADED_AOF)
        lack = lost_data_judge_aof(info, question, answer, is_recent);
    else if (answer->loaded == LOADED_RDB)
        lack = lost_data_judge_rdb(info, question, answer, is_recent);
    return lack == LACK_YES && (question->is_elected || answer->was_flushed) ? LACK_PERHAPS : lack;
}

/* Whether this node loses less by taking the primary's place than by copying its data. After its
 * own restart, it knows only from clocks that the primary has restarted, too. */
static bool lost_data_can_replace(const struct lost_data_question *question,
    const struct lost_data_processes *processes, const struct lost_data_answer *answer)
{
    if (question->has_diverged && answer->keys > 0 && !answer->started_empty &&
        !answer->has_other_origin)
        return false; /* the primary may have the last copy of keys that were removed here */
    if (!processes->followed[0] && !answer->predates_election &&
        !lost_data_is_clearly_less(answer->keys))
        return false;
    return answer->uptime <= YOUNG_S || question->was_loading || answer->is_untouched ||
           ((answer->started_empty || answer->has_other_origin) &&
               answer->served <= DATA_SET_EMPTY_YOUNG_S && lost_data_is_clearly_less(answer->keys));
}

/* A lower bound for the changes that clients have made on a restarted primary. Redis and Valkey reset
 * their count with every save, so the keys beyond those of its file count, too. Libraries that
 * clients may just have loaded again don't count. */
static int64_t lost_data_count_new_changes(struct bytes info, const struct lost_data_answer *answer)
{
    int64_t aof_size = lost_data_find_number(info, "\naof_current_size:");
    bool is_slotd = lost_data_is_slotd(info);
    if (!is_slotd && aof_size > 0 && aof_size <= EMPTY_AOF &&
        !lost_data_is_clearly_less(answer->keys))
        return 0; /* the file may have been loaded, and its commands count as changes */
    const char *changes_field =
        is_slotd ? "\nchanges_since_load:" : "\nrdb_changes_since_last_save:";
    const char *loaded_field = is_slotd ? "\nloaded_keys:" : "\nrdb_last_load_keys_loaded:";
    int64_t changes = MAX(lost_data_find_number(info, changes_field), 0);
    int64_t libraries = MAX(lost_data_find_number(info, "\nnumber_of_libraries:"), 0);
    int64_t keys = (int64_t)MIN(answer->keys, INT64_MAX);
    int64_t loaded = keys; /* Redis 6 doesn't report it */
    number_parse(lost_data_find(info, loaded_field), &loaded);
    int64_t added = answer->has_other_origin ? keys : keys - MAX(loaded, 0);
    changes = MAX(changes - MIN(libraries, (int64_t)libraries_count()), 0);
    if (!is_slotd && added < 0) /* Valkey and Redis 8 delete loaded keys of other shards' slots */
        changes += added;
    return MAX(changes, MAX(added, 0));
}

static enum lost_data lost_data_judge(struct bytes info, bool has_new_aof,
    const struct lost_data_question *question, struct lost_data_processes *processes,
    struct error *error)
{
    struct bytes process = lost_data_find(info, "\nrun_id:");
    struct lost_data_answer answer = {
        .uptime = lost_data_find_number(info, "\nuptime_in_seconds:"),
        .keys = lost_data_find_keys(info),
        .loaded = lost_data_find_loaded(info, has_new_aof),
        .is_untouched = lost_data_is_untouched(info),
    };
    snprintf(processes->asked, sizeof processes->asked, "%.*s", (int)process.len, process.data);
    processes->may_have_json =
        lost_data_find_number(info, "\njson_used:") != 0 || lost_data_has_json_module(info);
    processes->is_slotd = lost_data_is_slotd(info);
    processes->is_replica = bytes_is(lost_data_find(info, "\nrole:"), "slave");
    processes->has_diverged =
        lost_data_has_diverged(info) && !processes->is_replica &&
        bytes_is(lost_data_find(info, "\nmaster_replid2:"), question->have->id);
    processes->offset = lost_data_find_number(info, "\nmaster_repl_offset:");
    processes->promoted_offset = lost_data_find_number(info, "\nsecond_repl_offset:") - 1;
    atomic_store(&primary_lacks_json,
        lost_data_find(info, "\njson_used:").len == 0 && !lost_data_has_json_module(info));
    processes->asked_ms = lost_data_find_number(info, "\nserver_time_usec:") / 1000;
    answer.was_flushed = lost_data_was_flushed(info, question, processes);
    answer.was_watched = processes->followed[0] && lost_data_was_watched(info, question, &answer);
    answer.started_empty = answer.loaded == LOADED_NOTHING ||
                           (answer.loaded == LOADED_RDB &&
                               lost_data_find_number(info, "\nrdb_last_load_keys_loaded:") == 0);
    answer.has_restarted = lost_data_has_restarted(info, question, processes, &answer);
    struct bytes origin = lost_data_find(info, "\nprovisional_origin:");
    answer.served = answer.uptime;
    if (origin.len > 0 || bytes_is(lost_data_find(info, "\nloaded_keys:"), "0"))
        number_parse(lost_data_find(info, "\nserving_seconds:"), &answer.served);
    struct node_id own_origin = data_set_origin();
    answer.has_other_origin = (!processes->followed[0] || answer.has_restarted) && origin.len > 0 &&
                              !bytes_is(origin, own_origin.text) &&
                              lost_data_is_clearly_less(answer.keys);
    answer.predates_election = lost_data_predates_election(info, question, &answer);
    answer.has_flushed_file = lost_data_has_flushed_file(info, question, &answer);
    processes->has_missed_flush =
        answer.has_flushed_file && data_set_count_keys() > 0 &&
        lost_data_find_number(info, "\nsecond_repl_offset:") - 1 <= question->have->offset;
    bool was_shown = process.len > 0 && strcmp(processes->asked, processes->lacking) == 0;
    bool has_keys = data_set_count_keys() > 0;
    int64_t libraries = lost_data_find_number(info, "\nnumber_of_libraries:");
    bool has_data = has_keys || libraries < (int64_t)libraries_count();
    enum lack lack = was_shown ? LACK_YES : lost_data_find_lack(info, question, &answer);
    if (!has_data || data_set_synced_offset() < 0 || process.len == 0 || lack == LACK_NO) {
        processes->lacking[0] = '\0';
        /* This node's files may be a backup from before a FLUSHALL that the primary has executed.
         * Or the base of the primary's append-only file was replaced, which offsets don't show. */
        bool may_be_backup =
            (!processes->followed[0] || (answer.has_restarted && answer.loaded == LOADED_AOF)) &&
            lost_data_is_clearly_less(answer.keys);
        return (has_keys || libraries_count() > 0) &&
                       (may_be_backup || processes->has_missed_flush ||
                           !lost_data_is_contained(info, question))
                   ? LOST_DATA_LATE
                   : LOST_DATA_NONE;
    }
    if (lack == LACK_PERHAPS || (!has_keys && answer.keys > 0))
        return LOST_DATA_LATE;
    error_set(error,
        "the primary has restarted without writes that this replica has (keys: %llu there, %llu "
        "here; function libraries: %lld there, %zu here)",
        (unsigned long long)answer.keys, (unsigned long long)data_set_count_keys(),
        (long long)libraries, libraries_count());
    if (!was_shown && !lost_data_can_replace(question, processes, &answer))
        return LOST_DATA_LATE;
    memcpy(processes->lacking, processes->asked, sizeof processes->lacking);
    processes->new_changes = lost_data_count_new_changes(info, &answer);
    return answer.served > LOST_DATA_REPLACED_S && !answer.is_untouched ? LOST_DATA_SERVES
                                                                        : LOST_DATA_SOME;
}

/* A slotd that loads a file continues at the file's offset, and FLUSHALL and expiry advance it.
 * Redis and Valkey begin at 0 after loading an append-only file. After a long time without replicas,
 * no server's RDB file names an offset. */
bool lost_data_may_have_started_empty(
    const struct lost_data_question *question, const struct stream_position *answer)
{
    return data_set_synced_offset() >= 0 && data_set_count_keys() > 0 && answer->offset == 0 &&
           strcmp(question->have->id, answer->id) != 0 &&
           clock_unix_ms() - question->current_ms < RECENT_MS;
}

static void lost_data_log_refusal(struct lost_data_processes *processes, const char *line)
{
    struct bytes reply = bytes_of(line);
    if (processes->has_logged_refusal ||
        !(bytes_start_with(reply, BYTES("-NOPERM")) || bytes_start_with(reply, BYTES("-ERR"))))
        return;
    processes->has_logged_refusal = true;
    log_write(LOG_WARNING,
        "The primary refuses INFO, so this replica cannot tell whether the primary has restarted "
        "with older data. Allow the command with ACL SETUSER NAME +info on the primary. The reply "
        "was: %s",
        line + 1);
}

/* Sends a command, and reads the first line of the reply. */
static bool lost_data_ask(struct primary_socket *socket, const struct bytes *argv, size_t argc,
    char line[PRIMARY_LINE_MAX], struct error *error)
{
    struct buffer request = {};
    resp_write_command(&request, argv, argc);
    bool ok = primary_socket_send(socket, buffer_bytes(&request), error) &&
              primary_socket_read_line(socket, line, error);
    buffer_free(&request);
    return ok;
}

/* Sets *has_preamble if the primary shows that it has aof-use-rdb-preamble yes. */
static bool lost_data_ask_preamble(
    struct primary_socket *socket, bool *has_preamble, struct error *error)
{
    enum { LINES = 4 }; /* of two bulk strings */
    char line[PRIMARY_LINE_MAX];
    bool ok = lost_data_ask(socket,
        (struct bytes[]){ BYTES("CONFIG"), BYTES("GET"), BYTES("aof-use-rdb-preamble") }, 3, line,
        error);
    bool has_value = ok && strcmp(line, "*2") == 0;
    for (int i = 0; has_value && ok && i < LINES; i++)
        ok = primary_socket_read_line(socket, line, error);
    *has_preamble = ok && strcmp(line, "yes") == 0;
    return ok;
}

bool lost_data_check(struct primary_socket *socket, const struct lost_data_question *question,
    struct lost_data_processes *processes, enum lost_data *lost, struct error *error)
{
    struct buffer *input = &socket->input;
    char line[PRIMARY_LINE_MAX];
    int64_t len;
    *lost = data_set_count_keys() > 0 || libraries_count() > 0 ? LOST_DATA_LATE : LOST_DATA_NONE;
    processes->may_have_json = true;
    processes->is_replica = processes->has_missed_flush = processes->has_diverged = false;
    processes->promoted_offset = -1;
    processes->new_changes = 0;
    processes->asked[0] = '\0';
    bool ok = lost_data_ask(socket, &BYTES("INFO"), 1, line, error);
    if (ok && handshake_is_temporary_error(line))
        return error_set(error, "the primary replied to INFO with %s", line);
    if (ok)
        lost_data_log_refusal(processes, line);
    if (!ok || line[0] != '$' || !number_parse(bytes_of(line + 1), &len))
        return ok;
    if (len < 0 || len > INFO_MAX)
        return error_set(error, "unexpected reply to INFO from the primary: %s", line);
    while (input->len < (size_t)len + 2) {
        switch (primary_socket_receive(
            socket, (size_t)len + 2 - input->len, PRIMARY_REPL_TIMEOUT, error)) {
        case PRIMARY_BROKEN:
            return false;
        case PRIMARY_NOTHING:
            return error_set(error, "the primary did not reply to INFO within %d ms (repl-timeout)",
                primary_socket_timeout_ms());
        case PRIMARY_GOT:
            break;
        }
    }
    struct buffer info = {};
    bool has_new_aof = false;
    buffer_append(&info, input->data, (size_t)len + 2);
    buffer_consume(input, info.len);
    /* primary_link_fail_handshake looks for "-LOADING" in the error. */
    if (lost_data_find_number(buffer_bytes(&info), "\nloading:") == 1)
        ok = error_set(error, "the primary is still loading its data (-LOADING)");
    else if (lost_data_may_have_new_aof(buffer_bytes(&info)))
        ok = lost_data_ask_preamble(socket, &has_new_aof, error);
    if (ok)
        *lost = lost_data_judge(buffer_bytes(&info), has_new_aof, question, processes, error);
    buffer_free(&info);
    return ok;
}
