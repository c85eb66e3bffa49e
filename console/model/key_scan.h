/* Scans the keys of all primaries in parallel. Each node has only one SCAN in flight, so that its
 * clients are hardly affected. */
#ifndef CONSOLE_MODEL_KEY_SCAN_H
#define CONSOLE_MODEL_KEY_SCAN_H

#include "console/model/key_names.h"
#include "console/model/model.h"

struct key_scan;

enum { KEY_SCAN_MAX = 2000000 }; /* names; the scan stops beyond this */

/* When keys expire: the lowest and highest PTTL to accept, in milliseconds; -1: never. */
struct key_scan_expiry {
    int64_t least, most;
};

/* Starts a scan, and adds what it finds to `names`: keys of these slots in one database. pattern:
 * as for KEYS. type: "hash" and so on; "": all. expiry NULL: all; otherwise the expiry of each
 * matching key is requested. All arguments are copied. `changed` is called after each answer to
 * SCAN. */
struct key_scan *key_scan_start(struct model *model, struct key_names *names, unsigned database,
    const struct slot_set *slots, const char *pattern, const char *type,
    const struct key_scan_expiry *expiry, void (*changed)(void *context), void *context);
void key_scan_free(struct key_scan *scan); /* stops it; NULL is fine */
bool key_scan_is_running(const struct key_scan *scan);
/* The approximate progress, in percent. */
unsigned key_scan_percent(const struct key_scan *scan);
/* Why not all keys were found: a node doesn't answer, or there are too many; "": no error. */
const char *key_scan_trouble(const struct key_scan *scan);

#endif
