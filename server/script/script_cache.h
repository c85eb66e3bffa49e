/* The script cache: the scripts of EVAL and SCRIPT LOAD by their SHA1, for all executors. Each
 * executor compiles what it runs. Scripts of SCRIPT LOAD stay until SCRIPT FLUSH. Of the others,
 * the least recently used one is evicted when there are too many. Any thread. */
#ifndef SERVER_SCRIPT_SCRIPT_CACHE_H
#define SERVER_SCRIPT_SCRIPT_CACHE_H

#include "server/script/sha1.h"
#include "server/script/vm.h"
#include <stdint.h>

enum { SCRIPT_CACHE_EVICTABLE = 500 }; /* scripts that only EVAL has added, at most */

/* Pushes the compiled script onto the stack of a VM_EVAL state. sha: in lower case. body: the text,
 * which is then cached; or data NULL if the script must already be in the cache. False: the script
 * is not cached if error is empty; otherwise it cannot be compiled, and error has the reason,
 * without the code ERR. A script that has been pushed stays valid if it is evicted. */
bool script_cache_push(struct vm *vm, const char sha[SHA1_HEX + 1], struct bytes body,
    unsigned *flags, struct error *error);
/* For SCRIPT LOAD: compiles the text, and caches it so that it is never evicted. False: as
 * above. */
bool script_cache_load(
    struct vm *vm, const char sha[SHA1_HEX + 1], struct bytes body, struct error *error);

bool script_cache_has(const char sha[SHA1_HEX + 1]);
/* Returns a copy of the script's text, which the caller frees, and points *body to it. NULL: the
 * script is not cached. */
char *script_cache_copy_body(const char sha[SHA1_HEX + 1], struct bytes *body);
/* What the flags of a cached script say about writes. */
enum request_writes script_cache_writes(const char sha[SHA1_HEX + 1]);
/* Deletes all scripts. Each Lua state is replaced when it is next used. */
void script_cache_flush(void);
/* A number that grows with every flush. */
uint64_t script_cache_generation(void);
size_t script_cache_count(void);
size_t script_cache_memory(void);    /* bytes */
uint64_t script_cache_evicted(void); /* scripts, since the start or the last reset */
void script_cache_reset_evicted(void);

#endif
