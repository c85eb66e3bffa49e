/* Frees large values outside the slot's lock: a background thread frees what it is given. */
#ifndef SERVER_STORE_LAZY_H
#define SERVER_STORE_LAZY_H

#include "server/store/table.h"
#include "server/sys/temporary.h"

/* Frees at once what is cheap to free and gives the rest to the background thread, which starts
 * when it is first needed. */
void lazy_free_entry(struct entry *entry);
void lazy_free_table(struct table table);
/* The same, and takes over an exemption from maxmemory, which ends when the table is freed. */
void lazy_free_exempted_table(struct table table, struct temporary memory);

/* Estimates the number of allocations in a table's entries. Stops counting above `enough`. */
size_t lazy_effort(const struct table *table, size_t enough);

/* INFO's lazyfree_pending_objects and lazyfreed_objects. A thread that frees keys itself (FLUSHALL
 * SYNC) counts them as pending beforehand and as freed afterwards. */
void lazy_add_pending(size_t count);
void lazy_add_freed(size_t count);
size_t lazy_pending(void);
size_t lazy_freed(void);
void lazy_reset_freed(void); /* CONFIG RESETSTAT */

/* Whether what is still to be freed may make up for this excess over maxmemory. The size of tables
 * is unknown. Entries are exempted already, but may be twice as large as estimated. */
bool lazy_may_make_room(size_t bytes);

#endif
