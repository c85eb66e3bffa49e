/* A hash table. It is searched only when a Lua state runs a script for the first time: then the
 * state keeps the compiled function, until a flush changes the generation.
 *
 * A script that can be evicted has a ticket, which names its row in `evictables`. With the ticket,
 * a state can tell without a lock whether the script is still cached, and note that it is used. */
#include "server/script/script_cache.h"

#include "common/memory.h"
#include "server/script/script_flags.h"
#include <lua5.1/lauxlib.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

struct cached {
    struct cached *next;
    char sha[SHA1_HEX];
    uint64_t ticket; /* 0: it is never evicted */
    size_t len;
    char body[];
};

struct evictable {
    struct cached *script;   /* NULL: the row is free */
    _Atomic uint64_t ticket; /* of that script, or 0; read without the mutex */
    /* Twice the value of `additions` when it was added; one more for a later use. So scripts that
     * run all the time write here only when another one is added. Written without the mutex. */
    _Atomic uint64_t used;
};

/* A ticket and the flags must fit into the 53 bits of a Lua number. */
#define SERIALS (UINT64_C(1) << 34)
enum { FLAG_BITS = 9 };
static_assert(SCRIPT_COMPATIBLE < 1 << FLAG_BITS, "FLAG_BITS must cover all script flags");

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards both tables */
static struct cached **places;
static size_t place_count; /* a power of two, or 0 */
static atomic_size_t count, memory;
static struct evictable evictables[SCRIPT_CACHE_EVICTABLE];
static _Atomic uint64_t generation = 1, additions, evicted;

uint64_t script_cache_generation(void)
{
    return atomic_load_explicit(&generation, memory_order_acquire);
}

size_t script_cache_count(void)
{
    return atomic_load(&count);
}

size_t script_cache_memory(void)
{
    return atomic_load(&memory);
}

uint64_t script_cache_evicted(void)
{
    return atomic_load(&evicted);
}

void script_cache_reset_evicted(void)
{
    atomic_store(&evicted, 0);
}

/* The value of a hexadecimal digit. Other characters give some value up to 15, too. */
static size_t script_cache_digit(char digit)
{
    return (size_t)(digit + (digit > '9' ? 9 : 0)) & 15;
}

/* Eight digits of the SHA1 are enough for a hash. */
static size_t script_cache_hash(const char *sha)
{
    size_t hash = 0;
    for (int i = 0; i < 8; i++)
        hash = hash << 4 | script_cache_digit(sha[i]);
    return hash;
}

static struct cached *script_cache_find(const char *sha)
{
    if (place_count == 0)
        return NULL;
    struct cached *script = places[script_cache_hash(sha) & (place_count - 1)];
    while (script && memcmp(script->sha, sha, SHA1_HEX) != 0)
        script = script->next;
    return script;
}

static void script_cache_grow(void)
{
    size_t new_count = place_count ? place_count * 2 : 64;
    struct cached **larger = memory_alloc_zeroed(new_count, sizeof(struct cached *));
    for (size_t i = 0; i < place_count; i++) {
        for (struct cached *script = places[i], *next; script; script = next) {
            next = script->next;
            struct cached **place = &larger[script_cache_hash(script->sha) & (new_count - 1)];
            script->next = *place;
            *place = script;
        }
    }
    free(places);
    places = larger;
    place_count = new_count;
}

/* ---- Eviction. The mutex is held, except in script_cache_touch. ---- */

static struct evictable *script_cache_evictable(uint64_t ticket)
{
    return &evictables[ticket % SCRIPT_CACHE_EVICTABLE];
}

/* Notes that a script is used. False: it has been evicted or loaded since it got the ticket. */
static bool script_cache_touch(uint64_t ticket)
{
    struct evictable *evictable = script_cache_evictable(ticket);
    if (atomic_load_explicit(&evictable->ticket, memory_order_relaxed) != ticket)
        return false;
    uint64_t now = 2 * atomic_load_explicit(&additions, memory_order_relaxed) + 1;
    if (atomic_load_explicit(&evictable->used, memory_order_relaxed) != now)
        atomic_store_explicit(&evictable->used, now, memory_order_relaxed);
    return true;
}

static void script_cache_return_ticket(struct cached *script)
{
    if (script->ticket == 0)
        return;
    struct evictable *evictable = script_cache_evictable(script->ticket);
    evictable->script = NULL;
    atomic_store(&evictable->ticket, 0);
    script->ticket = 0;
}

static void script_cache_evict(struct cached *script)
{
    struct cached **link = &places[script_cache_hash(script->sha) & (place_count - 1)];
    while (*link != script)
        link = &(*link)->next;
    *link = script->next;
    script_cache_return_ticket(script);
    atomic_fetch_sub(&count, 1);
    atomic_fetch_sub(&memory, sizeof(*script) + script->len);
    atomic_fetch_add(&evicted, 1);
    free(script);
}

/* Gives the script a free row, or that of the least recently used script. */
static void script_cache_give_ticket(struct cached *script)
{
    struct evictable *row = evictables;
    for (size_t i = 1; i < SCRIPT_CACHE_EVICTABLE && row->script; i++)
        if (!evictables[i].script || atomic_load(&evictables[i].used) < atomic_load(&row->used))
            row = &evictables[i];
    if (row->script)
        script_cache_evict(row->script);
    uint64_t serial = atomic_fetch_add(&additions, 1) + 1;
    row->script = script;
    script->ticket = (serial % SERIALS + 1) * SCRIPT_CACHE_EVICTABLE + (uint64_t)(row - evictables);
    atomic_store(&row->used, 2 * serial);
    atomic_store(&row->ticket, script->ticket);
}

/* ---- Adding and finding ---- */

enum cache_use { CACHE_EVAL, CACHE_EVALSHA, CACHE_LOAD };

/* Returns the script's ticket. EVALSHA doesn't add a script that was deleted while it compiled it,
 * and gets a ticket that is never valid. */
static uint64_t script_cache_add(const char *sha, struct bytes body, enum cache_use use)
{
    bool keeps = use == CACHE_LOAD;
    pthread_mutex_lock(&mutex);
    struct cached *script = script_cache_find(sha);
    if (!script && use == CACHE_EVALSHA) {
        pthread_mutex_unlock(&mutex);
        return 1;
    }
    if (!script) {
        script = memory_alloc(sizeof(*script) + body.len);
        *script = (struct cached){ .len = body.len };
        memcpy(script->sha, sha, SHA1_HEX);
        if (body.len > 0)
            memcpy(script->body, body.data, body.len);
        if (!keeps)
            script_cache_give_ticket(script);
        if (atomic_load(&count) >= place_count)
            script_cache_grow();
        struct cached **place = &places[script_cache_hash(sha) & (place_count - 1)];
        script->next = *place;
        *place = script;
        atomic_fetch_add(&count, 1);
        atomic_fetch_add(&memory, sizeof(*script) + body.len);
    } else if (keeps) {
        script_cache_return_ticket(script);
    } else if (script->ticket != 0) {
        script_cache_touch(script->ticket);
    }
    uint64_t ticket = script->ticket;
    pthread_mutex_unlock(&mutex);
    return ticket;
}

bool script_cache_has(const char sha[SHA1_HEX + 1])
{
    pthread_mutex_lock(&mutex);
    bool there = script_cache_find(sha) != NULL;
    pthread_mutex_unlock(&mutex);
    return there;
}

enum request_writes script_cache_writes(const char sha[SHA1_HEX + 1])
{
    pthread_mutex_lock(&mutex);
    const struct cached *script = script_cache_find(sha);
    enum request_writes writes =
        script ? script_flags_body_writes((struct bytes){ script->body, script->len })
               : REQUEST_MAY_WRITE;
    pthread_mutex_unlock(&mutex);
    return writes;
}

char *script_cache_copy_body(const char sha[SHA1_HEX + 1], struct bytes *body)
{
    char *copy = NULL;
    pthread_mutex_lock(&mutex);
    const struct cached *script = script_cache_find(sha);
    if (script) {
        copy = memory_alloc(script->len + 1);
        memcpy(copy, script->body, script->len);
        *body = (struct bytes){ copy, script->len };
    }
    pthread_mutex_unlock(&mutex);
    return copy;
}

void script_cache_flush(void)
{
    pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < place_count; i++) {
        for (struct cached *script = places[i], *next; script; script = next) {
            next = script->next;
            script_cache_return_ticket(script);
            free(script);
        }
    }
    free(places);
    places = NULL;
    place_count = 0;
    atomic_store(&count, 0);
    atomic_store(&memory, 0);
    atomic_fetch_add_explicit(&generation, 1, memory_order_release);
    pthread_mutex_unlock(&mutex);
}

/* ---- In a Lua state ----
 *
 * Its registry has functions by SHA1, a note by function, and for each row of `evictables` the
 * SHA1 that the state has last compiled with a ticket of that row. A note is a number that has the
 * script's ticket and flags.
 *
 * Searching the registry takes a twentieth of the time of a short script. So the state remembers
 * what it found last, in one row of `recent` for each first digit of the SHA1. */

static struct vm_recent_script *script_cache_recent(struct vm *vm, const char *sha)
{
    return &vm->recent[script_cache_digit(sha[0])];
}

/* Notes that the script is used. False: the note is outdated. */
static bool script_cache_use_note(uint64_t note, unsigned *flags)
{
    uint64_t ticket = note >> FLAG_BITS;
    *flags = note & ((1u << FLAG_BITS) - 1);
    return ticket == 0 || script_cache_touch(ticket);
}

/* Copies the script from the registry to its row of `recent`. False: it is not there. */
static bool script_cache_make_recent(struct vm *vm, const char *sha)
{
    lua_State *L = vm->L;
    struct vm_recent_script *recent = script_cache_recent(vm, sha);
    lua_pushlstring(L, sha, SHA1_HEX);
    lua_rawget(L, LUA_REGISTRYINDEX);
    if (!lua_isfunction(L, -1)) {
        lua_pop(L, 1);
        return false;
    }
    lua_pushvalue(L, -1);
    lua_rawget(L, LUA_REGISTRYINDEX);
    recent->note = (uint64_t)lua_tonumber(L, -1);
    lua_pop(L, 1);
    memcpy(recent->sha, sha, SHA1_HEX);
    if (recent->ref)
        lua_rawseti(L, LUA_REGISTRYINDEX, recent->ref);
    else
        recent->ref = luaL_ref(L, LUA_REGISTRYINDEX);
    return true;
}

static bool script_cache_push_compiled(struct vm *vm, const char *sha, unsigned *flags)
{
    const struct vm_recent_script *recent = script_cache_recent(vm, sha);
    bool found = (recent->ref && memcmp(recent->sha, sha, SHA1_HEX) == 0 &&
                     script_cache_use_note(recent->note, flags)) ||
                 (script_cache_make_recent(vm, sha) && script_cache_use_note(recent->note, flags));
    if (found)
        lua_rawgeti(vm->L, LUA_REGISTRYINDEX, recent->ref);
    return found;
}

/* Pops a SHA1, or nil, and removes its function and note from the registry. */
static void script_cache_forget(lua_State *L)
{
    lua_pushvalue(L, -1);
    lua_rawget(L, LUA_REGISTRYINDEX);
    if (!lua_isfunction(L, -1)) {
        lua_pop(L, 2);
        return;
    }
    for (int i = 0; i < 2; i++) {
        lua_pushnil(L);
        lua_rawset(L, LUA_REGISTRYINDEX);
    }
}

/* Registers the function on top of the stack, which stays there. It replaces that of the script
 * that had the same row, so a state has no more evictable scripts than the cache. */
static void script_cache_remember(lua_State *L, const char *sha, uint64_t ticket, unsigned flags)
{
    lua_pushlstring(L, sha, SHA1_HEX);
    script_cache_forget(L);
    if (ticket != 0) {
        lua_pushlightuserdata(L, script_cache_evictable(ticket));
        lua_pushvalue(L, -1);
        lua_rawget(L, LUA_REGISTRYINDEX);
        script_cache_forget(L);
        lua_pushlstring(L, sha, SHA1_HEX);
        lua_rawset(L, LUA_REGISTRYINDEX);
    }
    lua_pushvalue(L, -1);
    lua_pushnumber(L, (lua_Number)(ticket << FLAG_BITS | flags));
    lua_rawset(L, LUA_REGISTRYINDEX);
    lua_pushlstring(L, sha, SHA1_HEX);
    lua_pushvalue(L, -2);
    lua_rawset(L, LUA_REGISTRYINDEX);
}

/* Pushes the compiled script, and adds it to the cache. */
static bool script_cache_compile(struct vm *vm, const char *sha, struct bytes body,
    enum cache_use use, unsigned *flags, struct error *error)
{
    size_t start;
    if (!script_flags_read(body, flags, &start, error))
        return false;
    struct bytes code = { body.data + start, body.len - start };
    if (!vm_compile(vm, code, "@user_script", error)) {
        struct error reason = *error;
        return error_set(error, "Error compiling script (new function): %s", reason.text);
    }
    script_cache_remember(vm->L, sha, script_cache_add(sha, body, use), *flags);
    return true;
}

bool script_cache_push(struct vm *vm, const char sha[SHA1_HEX + 1], struct bytes body,
    unsigned *flags, struct error *error)
{
    error->text[0] = '\0';
    if (script_cache_push_compiled(vm, sha, flags))
        return true;
    if (body.data)
        return script_cache_compile(vm, sha, body, CACHE_EVAL, flags, error);
    char *copy = script_cache_copy_body(sha, &body);
    bool ok = copy && script_cache_compile(vm, sha, body, CACHE_EVALSHA, flags, error);
    free(copy);
    return ok;
}

bool script_cache_load(
    struct vm *vm, const char sha[SHA1_HEX + 1], struct bytes body, struct error *error)
{
    unsigned flags;
    if (script_cache_push_compiled(vm, sha, &flags))
        script_cache_add(sha, body, CACHE_LOAD);
    else if (!script_cache_compile(vm, sha, body, CACHE_LOAD, &flags, error))
        return false;
    lua_pop(vm->L, 1);
    return true;
}
