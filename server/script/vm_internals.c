/* The only file that uses private parts of Lua.
 *
 * It replaces luaS_newlstr, through which Lua creates every string, by means of the linker's option
 * --wrap (see LUA_LIBS in the Makefile).
 *
 * Lua keeps each string once, in a hash table. Its own function hashes at most 32 bytes of a
 * string, so long strings that differ only in an ID often have the same hash, and creating N of
 * them takes N * N steps. The replacement hashes all bytes.
 *
 * Lua's private headers are not installed, so the structures below repeat the first fields of those
 * in lobject.h and lstate.h. Lua 5.1.5 is the final release of 5.1. tests/unit/vm_internals.c checks
 * that the library agrees with them. */
#include "server/script/vm_internals.h"

#include <limits.h>
#include <stdint.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

static_assert(LUA_VERSION_NUM == 501, "this file depends on the internals of Lua 5.1");
#ifndef __clang__ /* which doesn't accept the comparison as a constant */
static_assert(__builtin_strcmp(LUA_RELEASE, "Lua 5.1.5") == 0,
    "check the structures against this Lua release");
#endif

/* Lua's TString. */
struct vm_string {
    struct vm_string *next; /* in its bucket */
    unsigned char type, color, keyword;
    unsigned hash;
    size_t len;
    char text[]; /* followed by a zero byte */
};

/* The beginning of Lua's global_State. */
struct vm_global_state {
    struct vm_string **buckets;
    uint32_t string_count;
    int bucket_count; /* a power of two */
    lua_Alloc allocate;
    void *allocate_arg;
    unsigned char current_white, collector_phase;
    int swept_buckets;
    void *collector_lists[6];
    char *scratch;
    size_t scratch_len, scratch_size;
    size_t collector_threshold, allocated; /* bytes */
};

/* The beginning of lua_State. */
struct vm_thread_state {
    void *next;
    unsigned char type, color, status;
    void *top, *base;
    struct vm_global_state *global;
};

/* The collector has two whites, one bit each, and exchanges them when it has marked all that is
 * reachable. An object of the other white is garbage that has not been freed yet. */
enum { WHITES = 3 };
enum { PHASE_PAUSE = 0 }; /* between two collections */

/* Private functions of Lua. Both raise an error if there is no memory. */
void *luaM_realloc_(lua_State *L, void *block, size_t old_size, size_t size);
void luaS_resize(lua_State *L, int bucket_count);

struct vm_string *vm_internals_intern(lua_State *L, const char *text, size_t len) __asm__(
    "__wrap_luaS_newlstr");

static struct vm_global_state *vm_internals_global(lua_State *L)
{
    return ((struct vm_thread_state *)L)->global;
}

size_t vm_internals_stop_collector(lua_State *L)
{
    size_t threshold = vm_internals_global(L)->collector_threshold;
    lua_gc(L, LUA_GCSTOP, 0);
    return threshold;
}

void vm_internals_resume_collector(lua_State *L, size_t threshold)
{
    vm_internals_global(L)->collector_threshold = threshold;
}

bool vm_internals_step_collector(lua_State *L)
{
    const struct vm_global_state *global = vm_internals_global(L);
    lua_pushliteral(L, ""); /* runs a step if one is due */
    lua_pop(L, 1);
    return global->collector_phase != PHASE_PAUSE &&
           global->allocated >= global->collector_threshold;
}

/* The hash determines the order in which `pairs` and cjson.encode visit the keys of a table. Short
 * strings keep Lua's formula, and so the order that they have in Redis. XXH3 is much faster. */
static unsigned vm_internals_hash(const char *text, size_t len)
{
    enum { SHORT = 64 };
    if (len > SHORT)
        return (unsigned)XXH3_64bits(text, len);
    unsigned hash = (unsigned)len;
    while (len > 0)
        hash ^= (hash << 5) + (hash >> 2) + (unsigned char)text[--len];
    return hash;
}

static struct vm_string **vm_internals_bucket(const struct vm_global_state *global, unsigned hash)
{
    return &global->buckets[hash & (unsigned)(global->bucket_count - 1)];
}

static struct vm_string *vm_internals_add_string(
    lua_State *L, struct vm_global_state *global, const char *text, size_t len, unsigned hash)
{
    struct vm_string *string = luaM_realloc_(L, NULL, 0, sizeof(*string) + len + 1);
    struct vm_string **bucket = vm_internals_bucket(global, hash);
    *string = (struct vm_string){ .next = *bucket,
        .type = LUA_TSTRING,
        .color = global->current_white & WHITES,
        .hash = hash,
        .len = len };
    memcpy(string->text, text, len);
    string->text[len] = '\0';
    *bucket = string;
    if (++global->string_count > (uint32_t)global->bucket_count &&
        global->bucket_count < INT_MAX / 2)
        luaS_resize(L, global->bucket_count * 2);
    return string;
}

struct vm_string *vm_internals_intern(lua_State *L, const char *text, size_t len)
{
    struct vm_global_state *global = vm_internals_global(L);
    if (len == 0)
        text = ""; /* it may be NULL */
    unsigned hash = vm_internals_hash(text, len);
    struct vm_string *string = *vm_internals_bucket(global, hash);
    while (string &&
           (string->hash != hash || string->len != len || memcmp(string->text, text, len) != 0))
        string = string->next;
    if (!string)
        return vm_internals_add_string(L, global, text, len, hash);
    if (string->color & ~global->current_white & WHITES)
        string->color ^= WHITES; /* it is in use again */
    return string;
}
