/* The scripts that EVAL and SCRIPT LOAD have left, by their SHA-1 digests. */
#include "server/script/script_cache.h"

#include "server/script/script_flags.h"
#include "server/script/sha1.h"
#include "server/script/vm.h"
#include <criterion/criterion.h>
#include <stdio.h>

static bool starts_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

Test(script_cache, has_a_script_until_it_is_flushed)
{
    struct vm *vm = vm_create(VM_EVAL), *other = vm_create(VM_EVAL);
    char sha[SHA1_HEX + 1];
    struct error error;
    unsigned flags;
    struct bytes body = BYTES("#!lua flags=no-writes\nreturn 1"), none = { NULL, 0 };
    sha1_hex(body, sha);
    cr_expect_not(script_cache_push(vm, sha, none, &flags, &error));
    cr_expect_str_empty(error.text);
    cr_assert(script_cache_push(vm, sha, body, &flags, &error));
    cr_expect_eq(flags, SCRIPT_NO_WRITES);
    cr_expect(script_cache_has(sha));
    cr_expect_eq(script_cache_count(), 1);
    cr_assert(script_cache_push(other, sha, none, &flags, &error), "another Lua state has it, too");
    cr_expect_eq(flags, SCRIPT_NO_WRITES);
    uint64_t before = script_cache_generation();
    script_cache_flush();
    cr_expect(script_cache_generation() != before && !script_cache_has(sha));
    cr_expect_eq(script_cache_memory(), 0);
    cr_expect_not(script_cache_push(
        vm, "0123456789012345678901234567890123456789", BYTES("return ("), &flags, &error));
    cr_expect(starts_with(error.text, "Error compiling script"));
    vm_destroy(vm);
    vm_destroy(other);
}

enum way { BY_EVAL, BY_EVALSHA, BY_LOAD };

/* Uses the script "return NUMBER". False: it is not cached. */
static bool use_script(struct vm *vm, enum way way, int number)
{
    char sha[SHA1_HEX + 1], text[64];
    struct error error;
    unsigned flags;
    snprintf(text, sizeof(text), "return %d", number);
    struct bytes body = bytes_of(text), none = { NULL, 0 };
    sha1_hex(body, sha);
    if (way == BY_LOAD)
        return script_cache_load(vm, sha, body, &error);
    if (!script_cache_push(vm, sha, way == BY_EVAL ? body : none, &flags, &error))
        return false;
    cr_expect_eq(flags, SCRIPT_COMPATIBLE);
    cr_expect_eq(lua_gettop(vm->L), 1);
    lua_call(vm->L, 0, 1);
    cr_expect_eq(lua_tointeger(vm->L, -1), number);
    lua_settop(vm->L, 0);
    return true;
}

static int count_registry(struct vm *vm)
{
    int count = 0;
    for (lua_pushnil(vm->L); lua_next(vm->L, LUA_REGISTRYINDEX); lua_pop(vm->L, 1))
        count++;
    return count;
}

Test(script_cache, loaded_scripts_are_never_evicted)
{
    struct vm *vm = vm_create(VM_EVAL), *other = vm_create(VM_EVAL);
    cr_assert(use_script(vm, BY_EVAL, 0)); /* SCRIPT LOAD keeps this one, too */
    for (int i = 0; i < 1000; i++)
        cr_assert(use_script(vm, BY_LOAD, i));
    for (int i = 1; i < 2000; i++)
        cr_assert(use_script(other, BY_EVAL, i));
    cr_expect_eq(script_cache_count(), 1000 + SCRIPT_CACHE_EVICTABLE);
    for (int i = 0; i < 1000; i++)
        cr_expect(use_script(vm, BY_EVALSHA, i), "script %d", i);
    script_cache_flush();
    vm_destroy(vm);
    vm_destroy(other);
}

Test(script_cache, least_recently_used_script_is_evicted)
{
    struct vm *vm = vm_create(VM_EVAL), *other = vm_create(VM_EVAL);
    for (int i = 0; i < SCRIPT_CACHE_EVICTABLE; i++)
        cr_assert(use_script(vm, BY_EVAL, i));
    int entries = count_registry(vm);
    cr_assert(use_script(vm, BY_EVALSHA, 0));
    cr_assert(use_script(other, BY_EVALSHA, 1));
    cr_expect_eq(script_cache_evicted(), 0);
    cr_assert(use_script(other, BY_EVAL, SCRIPT_CACHE_EVICTABLE));
    cr_expect_eq(script_cache_evicted(), 1);
    cr_expect_not(use_script(vm, BY_EVALSHA, 2), "although this state has compiled it");
    cr_expect(use_script(vm, BY_EVALSHA, 0) && use_script(vm, BY_EVALSHA, 1));
    cr_expect(use_script(vm, BY_EVAL, 2) && use_script(other, BY_EVALSHA, 2));

    for (int i = 1000; i < 3000; i++)
        cr_assert(use_script(vm, BY_EVAL, i));
    cr_expect_eq(script_cache_count(), SCRIPT_CACHE_EVICTABLE);
    int recent = sizeof(vm->recent) / sizeof(*vm->recent);
    cr_expect_leq(count_registry(vm), entries + recent, "the state forgets evicted scripts, too");
    script_cache_flush();
    cr_expect_eq(script_cache_memory(), 0);
    vm_destroy(vm);
    vm_destroy(other);
}

Test(script_cache, script_that_has_begun_survives_its_eviction)
{
    struct vm *vm = vm_create(VM_EVAL), *other = vm_create(VM_EVAL);
    char sha[SHA1_HEX + 1];
    struct error error;
    unsigned flags;
    sha1_hex(BYTES("return 7"), sha);
    cr_assert(script_cache_push(vm, sha, BYTES("return 7"), &flags, &error));
    for (int i = 0; i < SCRIPT_CACHE_EVICTABLE; i++)
        cr_assert(use_script(other, BY_EVAL, 100 + i));
    cr_expect_not(script_cache_has(sha));
    lua_gc(vm->L, LUA_GCCOLLECT, 0);
    lua_call(vm->L, 0, 1);
    cr_expect_eq(lua_tointeger(vm->L, -1), 7);
    script_cache_flush();
    vm_destroy(vm);
    vm_destroy(other);
}
