/* What the store does for the source of a slot migration (migration/README.md).
 *
 * The export of a slot begins at one moment, with the slot locked in all databases. The target gets
 * the keys as they were at that moment, and then the effects of all later commands. The keys are
 * copied piece by piece, in the order of their hashes, while commands keep running. A command that
 * changes a key which has not been copied yet first sets the old value aside. */
#ifndef SERVER_STORE_SLOT_EXPORT_H
#define SERVER_STORE_SLOT_EXPORT_H

#include "common/buffer.h"
#include "common/error.h"
#include "server/store/store.h"
#include "server/sys/temporary.h"

/* The field `exported` of a slot. */
enum slot_exported {
    SLOT_NOT_EXPORTED,
    SLOT_EXPORT_COPYING,   /* old values are set aside, and effects are queued */
    SLOT_EXPORT_FOLLOWING, /* all keys have been copied; effects are queued */
};

/* The export of several slots, of which one at a time is being copied. It belongs to one thread. */
struct slot_export;

/* queue_max: bytes of effects that may wait to be taken. */
struct slot_export *slot_export_create(struct store *store, size_t queue_max);
void slot_export_free(struct slot_export *capture); /* all its slots have been ended */

/* Begins to copy the slot, which is locked in all databases. */
void slot_export_begin(struct slot_export *capture, unsigned number);
/* Ends the export of the slot, which is locked in all databases, at any stage. */
void slot_export_end(struct slot_export *capture, unsigned number);

/* These three are for a slot that is locked, and SLOT_EXPORT_COPYING. */

/* Whether an entry that has not been copied yet is still as it was at the beginning. */
bool slot_export_is_unchanged(
    const struct slot_export *capture, const struct slot *slot, const struct entry *entry);
/* The entries before this position of a scan (table_scan) have been copied. */
void slot_export_advance(struct slot_export *capture, const struct slot *slot, uint64_t position);
/* All entries have been copied. Returns the old values of those that were changed before, in a
 * table that the caller frees with lazy_free_exempted_table. *memory: their exemption. */
struct table slot_export_finish(
    struct slot_export *capture, struct slot *slot, struct temporary *memory);

/* Exchanges the queued effects and their exemption for the empty buffer and its own. They are RESP
 * commands, of which the first is a SELECT. Not while a slot is being copied, whose effects must
 * follow its keys. Needs no slot lock. False: effects are missing, so the export must be
 * aborted. */
bool slot_export_take_effects(struct slot_export *capture, struct buffer *effects,
    struct temporary *memory, struct error *error);

/* --- For code that changes a slot, with the slot locked. --- */

/* Queues the effect of a change if the slot is exported. */
void slot_export_effect(
    const struct store *store, const struct slot *slot, const struct bytes *argv, int argc);
/* For store.c. */
void slot_export_will_change(
    const struct store *store, const struct slot *slot, const struct entry *entry);
void slot_export_will_create(const struct store *store, const struct slot *slot, struct bytes key);
void slot_export_flushed(const struct store *store, const struct slot *slot);

#endif
