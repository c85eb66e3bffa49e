/* The data set as a whole, keys and functions: reading it from files, and emptying it. All
 * functions except data_set_last_read block, lock one slot after another, and must be called
 * outside of turns by one thread at a time. */
#ifndef SERVER_PERSISTENCE_DATA_SET_H
#define SERVER_PERSISTENCE_DATA_SET_H

#include "common/node_id.h"
#include "server/journal/aof.h"
#include "server/store/store.h"

void data_set_open(struct store *store, struct journal *journal); /* call this first */

/* The slot migrations that are under way are a part of the data set: see migration/job_record.h. */
struct data_set_migrations {
    struct bytes (*describe)(void); /* for an RDB file; valid until the next call */
    void (*read)(struct bytes name, struct bytes value); /* gets each field of an RDB file */
    void (*forget)(void);                                /* the data set is being emptied */
    void (*start_as_replica)(void); /* a replica has loaded its files at startup */
};
/* Before any other thread runs. `migrations` must live as long as the process. */
void data_set_attach_migrations(const struct data_set_migrations *migrations);
struct bytes data_set_describe_migrations(void); /* while all turns are stopped */

enum data_set_expired {
    EXPIRED_KEPT,    /* keys that have expired are loaded, too, as a replica does */
    EXPIRED_DELETED, /* they are not loaded, and their DELs are written to the journal */
};
/* Reads an RDB file. replace: existing keys are replaced, and existing libraries stay; without it
 * either is an error. False: the error names the file, and the keys read so far stay. */
bool data_set_read_rdb(
    const char *path, enum data_set_expired expired, bool replace, struct error *error);
/* Whether the RDB file can be read: checks its first 16 MB without changing the data set, and with
 * `whole` also the structure, the types and the checksum of the rest. *keys: how many it has in the
 * databases that begin in the checked part. */
bool data_set_check_rdb(const char *path, bool whole, uint64_t *keys, struct error *error);
/* Reads the append-only file. *found: there is one. False: as above. */
bool data_set_read_aof(struct aof *aof, bool *found, struct error *error);
/* The field slotd-shard of the file that was read last, or NULL; and its field slotd-provisional.
 * In the thread that has read it. */
const char *data_set_named_shard(void);
struct node_id data_set_named_provisional(void);
int64_t data_set_named_time(void); /* likewise its field ctime, in Unix seconds; 0: it has none */
/* Makes current and future reads of RDB files fail promptly, because the process is exiting. Any
 * thread. */
void data_set_stop_reading(void);

/* The offset in its primary's stream up to which a replica is known to have the data set. -1: it
 * has never had all data of its shard, or does not have it any more: then it must not replace its
 * primary. After a restart the value comes from the files that were loaded. Any thread. */
int64_t data_set_synced_offset(void);
void data_set_set_synced_offset(int64_t offset);
/* This replica moves from the shard in effect to that of the newest view (current_view.h). The
 * offset becomes -1, unless the replica returns to the shard whose data it still has. In the bus
 * thread. */
void data_set_change_shard(const struct node_id *old_primary);
/* The replication offset at which the append-only file loaded at startup ends. -1: none was read,
 * or its base is from a server that doesn't record the offset. Any thread. */
int64_t data_set_aof_offset(void);
/* The replication ID of the stream that this offset belongs to. Empty: the file names none, or its
 * data has been replaced since. Any thread. */
struct data_set_stream {
    char id[JOURNAL_ID_LEN + 1];
};
struct data_set_stream data_set_aof_stream(void);
/* Where the last write of that file ends; the offset of its base if there is no
 * write after that. Any thread. */
int64_t data_set_aof_last_write(void);
/* Whether that file has a gap, a rewritten base of 0 bytes, or no sign of any write. Any thread. */
bool data_set_aof_may_be_truncated(void);
/* Whether the data and its replication offset are from another server's RDB file, and this node has
 * since neither had a stream from a primary nor served as one. Any thread. */
bool data_set_is_foreign(void);
void data_set_set_foreign(bool foreign);

/* The last moment, in Unix ms, at which this node is known to have had all data of its shard: when
 * it stopped being the primary, or when the files loaded at startup were written; 0:
 * never. A replica that has been connected since then has a more recent time. Any thread. */
int64_t data_set_current_ms(void);
/* The same time for a replica that is disconnected now; otherwise 0. Files record it, because their
 * modification time would make outdated data look recent. Any thread. */
int64_t data_set_contact_ms(void);
void data_set_set_contact_ms(int64_t unix_ms);
/* If a primary is flushed, but has had no replica since its start, its RDB files record the time of
 * the flush. A replica from before then can tell that its keys were deleted on purpose. Returns
 * this time, in Unix ms, for the file that was loaded last; 0: it has none. Any thread. */
int64_t data_set_flushed_ms(void);
/* This node is the primary, and serves clients. `serves` false: not any more. */
void data_set_set_serving(bool serves);

/* For this many seconds after a primary has restarted empty, its replica takes over even if clients
 * have written to the primary. */
enum { DATA_SET_EMPTY_YOUNG_S = 30 };

/* A primary that restarts without its data begins a new data set, while a replica may still have the
 * old one and take over. So the new data set is provisional: it is a complete copy of that
 * primary's data, but not of any other node's in the shard. RDB files record this, so it applies to
 * replicas that copy the data, too, and after restarts.
 *
 * Returns the ID of that primary; it is not set if the data isn't provisional. Any thread. */
struct node_id data_set_provisional(void);
/* A random ID that a provisional data set gets when it begins. All its copies keep it for good,
 * whereas they stop being provisional at different times. Not set for other data. Any thread. */
struct node_id data_set_origin(void);
/* The files have been loaded. A node that has slots, but not their data, begins a provisional data
 * set. */
void data_set_note_start(void);
/* This node has synchronized with `primary`. If the data was provisional for another node, it has
 * survived a failover, and no longer is. Any thread. */
void data_set_note_synced(const struct node_id *primary);
/* The data also stops being provisional when it has had keys and been in use for this long without
 * interruption. By then, no replica takes over by itself. */
enum { DATA_SET_PROVISIONAL_MS = 2 * DATA_SET_EMPTY_YOUNG_S * 1000 };
/* To be called periodically, by any thread. in_use: the cluster is up, and this node is a primary or
 * connected to its primary. now_ms: monotonic. */
void data_set_note_use(bool in_use, int64_t now_ms);

uint64_t data_set_count_keys(void);      /* in all databases; any thread */
unsigned data_set_count_databases(void); /* including empty ones; any thread */

/* Deletes all keys and functions without writing to the journal. Large values are freed in the
 * background. */
void data_set_empty(void);
/* The bytes that the current or last load has read. Any thread. */
int64_t data_set_loaded_bytes(void);
/* The replication offset of the data that it has read; 0: not known. Any thread. */
int64_t data_set_loading_offset(void);
/* Appends the fields of INFO that report the progress of loading. Any thread. */
void data_set_append_progress(struct buffer *out);

/* Statistics of the last RDB file that was read. Any thread. */
struct data_set_figures {
    uint64_t keys, expired; /* loaded; skipped because they had expired */
};
struct data_set_figures data_set_last_read(void);

#endif
