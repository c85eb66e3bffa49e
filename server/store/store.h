/* The key space: every database has 16384 slots, each with a lock, a hash table and a state of its
 * own.
 *
 * Locking rules: a thread holds one slot lock, or several that it took with store_lock_many.
 * Everything in struct slot and in its entries is read and written only under the slot's lock. */
#ifndef SERVER_STORE_STORE_H
#define SERVER_STORE_STORE_H

#include "common/slot.h"
#include "server/store/slot_lock.h"
#include "server/store/table.h"

/* Who serves the slot. The cluster writes it under the slot's lock; every command reads it under
 * that lock. */
enum slot_serving {
    SLOT_FOREIGN,   /* another node's, or no node's; 0, so that an unused slot needs no memory */
    SLOT_MINE,      /* mine; not looked at without a cluster */
    SLOT_MIGRATING, /* mine; requests for keys that are no longer here are redirected (ASK) */
    SLOT_IMPORTING, /* another node's; served to clients that send ASKING */
    SLOT_REPLICA,   /* my primary's; read by clients that send READONLY */
    /* The same as SLOT_MIGRATING and SLOT_IMPORTING for my primary, and for those clients. */
    SLOT_REPLICA_MIGRATING,
    SLOT_REPLICA_IMPORTING,
};

/* One cache line. Rarely needed state is behind pointers, which are NULL otherwise. */
struct slot {
    struct slot_lock lock;
    uint8_t serving; /* enum slot_serving */
    uint8_t walked;  /* the generation of the last snapshot that has finished this slot */
    bool migration_awaited : 1; /* a request waits until migrating_keys is 0 */
    bool frozen : 1;            /* all its keys count as migrating: see dispatch/migrating_keys.h */
    bool hidden : 1;            /* see store_set_hidden */
    uint8_t exported : 2;       /* enum slot_exported: see slot_export.h */
    struct table table;
    uint32_t expires;            /* entries with an expiry */
    uint32_t migrating_keys;     /* that MIGRATE is sending: see dispatch/migrating_keys.h */
    struct watch *watches;       /* keys under WATCH: see dispatch/watch.h */
    struct block_table *blocked; /* clients blocked on its keys: see dispatch/block.h */
} __attribute__((aligned(64)));

static inline bool store_slot_is_mine(enum slot_serving serving)
{
    return serving == SLOT_MINE || serving == SLOT_MIGRATING;
}

/* Whether the slot belongs to this node's primary. */
static inline bool store_slot_is_replicated(enum slot_serving serving)
{
    return serving == SLOT_REPLICA || serving == SLOT_REPLICA_MIGRATING;
}

/* Whether this node or its primary is migrating or importing the slot, respectively. */
static inline bool store_slot_is_leaving(enum slot_serving serving)
{
    return serving == SLOT_MIGRATING || serving == SLOT_REPLICA_MIGRATING;
}

static inline bool store_slot_is_arriving(enum slot_serving serving)
{
    return serving == SLOT_IMPORTING || serving == SLOT_REPLICA_IMPORTING;
}

struct store;

/* Creates `databases` times 16384 slots. They use memory only once they have been written to. */
struct store *store_create(unsigned databases);
/* Frees everything; no other thread may use the store any more. Not needed before the process
 * ends. */
void store_destroy(struct store *store);
unsigned store_databases(const struct store *store);
struct slot *store_slot(struct store *store, unsigned database, unsigned slot);
unsigned store_slot_database(const struct store *store, const struct slot *slot);
unsigned store_slot_number(const struct store *store, const struct slot *slot);

/* The hash of a key, with a random seed for each process. */
uint64_t store_hash(const struct store *store, struct bytes key);

/* Sorts slots of one store in ascending order, and removes duplicates; returns the new count. */
size_t store_sort_slots(struct slot **slots, size_t count);
/* Takes the locks of several slots of one store in ascending order. Sorts the array and removes
 * duplicates; returns the new count. The only way to hold more than one slot lock. */
size_t store_lock_many(struct slot **slots, size_t count);
void store_unlock_many(struct slot **slots, size_t count);
/* Like store_lock_many, but if one of the slots is held for long (slot_lock.h), returns that slot
 * with nothing locked. NULL: all are locked. */
struct slot *store_lock_many_unless_long(struct slot **slots, size_t *count);
/* The same for the slot with this number in every database. In a cluster, these change their owner
 * together, and have the same value in `serving` whenever one of them is locked. */
struct slot *store_lock_number_unless_long(struct store *store, unsigned number);
void store_unlock_number(struct store *store, unsigned number);
/* The same for every slot of every database. False: one is held for long. */
bool store_lock_all_unless_long(struct store *store);
void store_unlock_all(struct store *store);

/* --- Entries. All under the slot's lock. --- */

/* For debug and sanitizer builds (SLOTD_CHECKS): from now on the functions below end the process if
 * the calling thread has not locked the slot. To be called before there are other threads; other
 * builds do nothing. */
void store_begin_checks(void);

table_cell *store_find(const struct slot *slot, uint64_t hash, struct bytes key);
/* table_scan, table_visit and table_random for the slot's table. */
uint64_t store_scan(
    const struct slot *slot, uint64_t position, size_t enough, table_visit_fn *visit, void *arg);
void store_visit(const struct slot *slot, table_visit_fn *visit, void *arg);
struct entry *store_random(const struct slot *slot, uint64_t random);
/* Adds an entry, whose key must not be there yet. The slot owns it from now on. Returns its
 * cell. */
table_cell *store_insert(
    struct store *store, struct slot *slot, uint64_t hash, struct entry *entry);
/* Replaces an entry by another one with the same key; frees the old one. */
void store_replace(struct store *store, struct slot *slot, table_cell *cell, struct entry *entry);
/* Removes an entry and frees it; a large value is freed by another thread (see lazy.h). */
void store_remove(struct store *store, struct slot *slot, uint64_t hash, table_cell *cell);
/* To be called before an entry's value or expiry is changed in place: a snapshot may need the old
 * one. */
void store_will_change(struct store *store, struct slot *slot, struct entry *entry);
/* Sets the expiry, or removes it (ENTRY_NO_EXPIRY). The entry may move: the cell then points to the
 * new place. */
void store_set_expiry(struct store *store, struct slot *slot, table_cell *cell, int64_t expiry);
/* Neither a key of the slot nor a field of a hash expires before this time (Unix ms). Needs no
 * lock. */
int64_t store_next_expiry(const struct store *store, const struct slot *slot);
/* For an incremental scan of all keys of a slot: first reset the time, then report the expiry of
 * each key that remains, or 0 if the scan stops early. Concurrent writes are taken into account,
 * too. store_expect_expiry needs no lock. */
void store_forget_expiries(struct store *store, const struct slot *slot);
void store_expect_expiry(struct store *store, const struct slot *slot, int64_t expiry);
/* To be called after a hash has been changed in place: see store_timed_hash_count. */
void store_recount_hash(struct store *store, struct slot *slot, struct entry *entry);
/* Whether the database has keys or fields that expire. Needs no lock; may be slightly out of
 * date. */
bool store_has_expiries(const struct store *store, unsigned database);
/* The same for one slot, under its lock. */
bool store_slot_has_expiries(const struct store *store, const struct slot *slot);
/* Takes the whole table out of the slot, which is empty afterwards. The caller frees the table
 * (lazy_free_table). */
struct table store_take_table(struct store *store, struct slot *slot);

/* Whether the database has had keys since store_note_flushed. No lock. */
bool store_database_is_used(const struct store *store, unsigned database);
/* Between these calls, a command that would use an unused database waits, so that FLUSHALL need not
 * lock its slots. No slot may be locked in between. */
void store_lock_unused(struct store *store);
void store_unlock_unused(struct store *store);
/* The database is empty, and the caller holds the locks of all its slots. Not in a transaction. */
void store_note_flushed(struct store *store, unsigned database);

/* SWAPDB: exchanges all keys of two databases. The caller holds the locks of all their slots. A
 * running snapshot still writes every key to the database that it was in when the snapshot
 * began. */
void store_swap_databases(struct store *store, unsigned one, unsigned other);

/* The keys, and the keys with an expiry, of a database. Need no lock; may be slightly out of
 * date. */
int64_t store_key_count(const struct store *store, unsigned database);
int64_t store_expires_count(const struct store *store, unsigned database);
/* The same for its hashes with fields that expire. */
int64_t store_timed_hash_count(const struct store *store, unsigned database);
/* store_key_count and store_expires_count without the keys of hidden slots. */
int64_t store_visible_key_count(const struct store *store, unsigned database);
int64_t store_visible_expires_count(const struct store *store, unsigned database);
/* Hides the keys of a slot that is being imported, or shows them again. Under the slot's lock.
 * Hidden keys are stored, changed and saved like all others, but clients can neither list nor count
 * them, and they are not evicted. */
void store_set_hidden(struct store *store, struct slot *slot, bool hidden);
static inline uint32_t store_visible_keys(const struct slot *slot)
{
    return slot->hidden ? 0 : slot->table.used;
}
/* The first slot from this one on that may have visible keys; SLOT_COUNT: none. Needs no lock. A
 * slot still counts after its last key was removed, because a transaction may be about to add that
 * key again. */
unsigned store_next_filled(const struct store *store, unsigned database, unsigned slot);
/* Lets store_next_filled skip the slot if it is empty. Under its lock, and not in a transaction or
 * a script. */
void store_note_if_empty(struct store *store, const struct slot *slot);
/* The first slot from this one on that has keys with an expiry, which may be hidden. No lock. */
unsigned store_next_expiring(const struct store *store, unsigned database, unsigned slot);
/* Draws a slot and a rank. If the caller accepts only a rank below store_visible_keys, every key of
 * the database has the same chance. False: nothing was drawn. Needs no lock. */
bool store_draw_slot(const struct store *store, unsigned database, unsigned *slot, uint64_t *rank);
/* A slot that has lost keys is drawn as often as before, until this function or, if it is empty,
 * store_note_if_empty is called. After that, more than half of its ranks are accepted. Under its
 * lock. */
void store_note_size(struct store *store, const struct slot *slot);

/* --- Snapshots: the state at one moment, while writes continue. ---
 *
 * store_snapshot_begin is called while all turns are stopped (turn.h). It starts a new generation.
 * Each entry has the number of a generation:
 *
 *   entry created since then              gets the new number
 *   entry that the walk has written       gets the new number from the walk (under the slot's lock)
 *   entry with an older number            not in the snapshot yet
 *
 * The walk goes through all slots of all databases. When it has finished a slot, it sets
 * slot->walked to the new number, too.
 *
 * Before a command changes or removes an entry with an older number in a slot that is not finished,
 * store.c passes the entry to `preserve`, under the slot's lock. preserve copies what it needs
 * (large values with type_of()->share) and returns quickly. A table that is taken out of such a
 * slot as a whole is passed to preserve_table instead, which owns it from then on, and writes its
 * entries that have older numbers. */
struct store_snapshot {
    void (*preserve)(void *arg, unsigned database, unsigned slot, const struct entry *entry);
    void (*preserve_table)(void *arg, unsigned database, unsigned slot, struct table table);
    void *arg;
};
/* `snapshot` belongs to the caller and must live until store_snapshot_end. */
void store_snapshot_begin(struct store *store, const struct store_snapshot *snapshot);
/* To be called when all slots have been walked, or while all turns are stopped. */
void store_snapshot_end(struct store *store);
/* The generation of the newest snapshot; 0 before the first one, and never afterwards. */
uint8_t store_generation(const struct store *store);
/* The database that the old entries of this database were in when the newest snapshot began:
 * another one after SWAPDB. Needs the lock of any slot of this database. */
unsigned store_snapshot_origin(const struct store *store, unsigned database);
/* How many times databases have been swapped. If the number changes during a walk, entries may have
 * moved to where the walk has already been. */
uint64_t store_swap_count(const struct store *store);
/* Identifies the keys of a database: a swap exchanges the numbers of its two. Any thread. */
unsigned store_database_id(const struct store *store, unsigned database);

#endif
