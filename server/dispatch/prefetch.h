/* Loads the memory that a window of requests will touch into the processor's cache, before they
 * run. Call the three one after the other, each for the whole window; requests are prepared. */
#ifndef SERVER_DISPATCH_PREFETCH_H
#define SERVER_DISPATCH_PREFETCH_H

#include "server/dispatch/dispatch.h"

/* The bucket of the slot's table that the first key is in. */
void prefetch_bucket(struct request *request);
/* The key's entry. Takes the slot's lock for a moment; does nothing if it is not free. */
void prefetch_entry(struct request *request);
/* What the lookup of a member of a large collection will touch, for commands whose row names
 * one. */
void prefetch_members(struct request *requests, size_t count);

#endif
