/* Libraries and functions are found by name in an index. One index has the current libraries. Each
 * Lua state has another for those that it has loaded, which it uses without the lock until a
 * library is removed. The state then finds what to unload in a ring of the latest removals. */
#include "server/script/libraries.h"

#include "common/memory.h"
#include "server/type/name_map.h"
#include <ctype.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

/* All zeroes is an empty index. */
struct library_index {
    struct name_map libraries; /* of struct library, each with a reference */
    struct name_map functions; /* of their struct library_function, by names in lower case */
    struct name_map addresses; /* of the same libraries, by the bytes of their addresses */
    size_t memory;             /* bytes of the libraries */
};

enum { REMOVALS_KEPT = 1024 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the next two */
static struct library_index libraries_current;
/* At [g % REMOVALS_KEPT], the address of the library whose removal ended the generation g. */
static uintptr_t libraries_removed[REMOVALS_KEPT];
/* Written while the mutex is held. */
static _Atomic uint64_t generation = 1; /* grows whenever a library is removed */
static atomic_size_t library_count, function_count, memory;

/* ---- An index ---- */

/* Returns the name in lower case, in the buffer. */
static struct bytes libraries_lower_name(struct buffer *lower, struct bytes name)
{
    lower->len = 0;
    buffer_append(lower, name.data, name.len);
    for (size_t i = 0; i < lower->len; i++)
        lower->data[i] = (char)tolower((unsigned char)lower->data[i]);
    return buffer_bytes(lower);
}

static struct bytes libraries_address_name(const uintptr_t *address)
{
    return (struct bytes){ (const char *)address, sizeof(*address) };
}

static struct library *libraries_index_find(const struct library_index *index, const char *name)
{
    return name_map_find(&index->libraries, bytes_of(name));
}

static const struct library_function *libraries_index_find_function(
    const struct library_index *index, struct bytes name)
{
    struct buffer lower = {};
    const struct library_function *function =
        name_map_find(&index->functions, libraries_lower_name(&lower, name));
    buffer_free(&lower);
    return function;
}

/* None of the library's names may be in the index yet. */
static void libraries_index_add(struct library_index *index, struct library *library)
{
    struct buffer lower = {};
    name_map_add(&index->libraries, bytes_of(library->name), library_hold(library));
    name_map_add(
        &index->addresses, libraries_address_name(&(uintptr_t){ (uintptr_t)library }), library);
    for (size_t i = 0; i < library->count; i++) {
        struct library_function *function = &library->functions[i];
        name_map_add(
            &index->functions, libraries_lower_name(&lower, bytes_of(function->name)), function);
    }
    buffer_free(&lower);
    index->memory += library_memory(library);
}

static void libraries_index_remove(struct library_index *index, struct library *library)
{
    struct buffer lower = {};
    name_map_remove(&index->libraries, bytes_of(library->name));
    name_map_remove(&index->addresses, libraries_address_name(&(uintptr_t){ (uintptr_t)library }));
    for (size_t i = 0; i < library->count; i++)
        name_map_remove(
            &index->functions, libraries_lower_name(&lower, bytes_of(library->functions[i].name)));
    buffer_free(&lower);
    index->memory -= library_memory(library);
    library_release(library);
}

static void libraries_index_clear(struct library_index *index)
{
    struct name_map_cursor cursor = name_map_walk(&index->libraries);
    for (struct library *library; (library = name_map_next(&cursor));)
        library_release(library);
    name_map_free(&index->libraries);
    name_map_free(&index->functions);
    name_map_free(&index->addresses);
    index->memory = 0;
}

/* Whether the library can be added to the index, once the libraries that are named in `replacing`
 * have been removed from it. replacing may be NULL. */
static bool libraries_index_admits(const struct library_index *index, const struct library *library,
    const struct library_index *replacing, struct error *error)
{
    if (!replacing && libraries_index_find(index, library->name))
        return error_set(error, "Library %s already exists", library->name);
    for (size_t i = 0; i < library->count; i++) {
        const char *name = library->functions[i].name;
        const struct library_function *old = libraries_index_find_function(index, bytes_of(name));
        if (old && !(replacing && libraries_index_find(replacing, old->library->name)))
            return error_set(error, "Function %s already exists", name);
    }
    return true;
}

/* ---- The current libraries ---- */

void libraries_free(struct libraries *list)
{
    for (size_t i = 0; i < list->count; i++)
        library_release(list->items[i]);
    free(list->items);
    *list = (struct libraries){};
}

void libraries_copy(struct libraries *list)
{
    pthread_mutex_lock(&mutex);
    list->count = name_map_count(&libraries_current.libraries);
    list->items = memory_alloc((list->count + 1) * sizeof(struct library *));
    struct name_map_cursor cursor = name_map_walk(&libraries_current.libraries);
    for (size_t i = 0; i < list->count; i++)
        list->items[i] = library_hold(name_map_next(&cursor));
    pthread_mutex_unlock(&mutex);
}

/* This and the next two functions need the mutex. False: there is no such library. */
static bool libraries_remove(struct bytes name)
{
    struct library *library = name_map_find(&libraries_current.libraries, name);
    if (!library)
        return false;
    libraries_removed[atomic_fetch_add(&generation, 1) % REMOVALS_KEPT] = (uintptr_t)library;
    libraries_index_remove(&libraries_current, library);
    return true;
}

static void libraries_remove_all(void)
{
    libraries_index_clear(&libraries_current);
    atomic_fetch_add(&generation, REMOVALS_KEPT + 1); /* no state may rely on the ring */
}

static void libraries_end_change(void (*done)(void *arg), void *arg)
{
    atomic_store(&library_count, name_map_count(&libraries_current.libraries));
    atomic_store(&function_count, name_map_count(&libraries_current.functions));
    atomic_store(&memory, libraries_current.memory);
    if (done)
        done(arg);
}

/* Whether the libraries agree with each other, and with the current ones that stay. The mutex is
 * held. */
static bool libraries_may_add(struct library *const *libraries, size_t count,
    enum libraries_policy policy, struct error *error)
{
    struct library_index added = {};
    bool ok = true;
    for (size_t i = 0; i < count && ok; i++) {
        ok = libraries_index_admits(&added, libraries[i], NULL, error);
        if (ok)
            libraries_index_add(&added, libraries[i]);
    }
    for (size_t i = 0; i < count && ok && policy != LIBRARIES_FLUSH; i++)
        ok = libraries_index_admits(
            &libraries_current, libraries[i], policy == LIBRARIES_REPLACE ? &added : NULL, error);
    libraries_index_clear(&added);
    return ok;
}

bool libraries_add(struct library *const *libraries, size_t count, enum libraries_policy policy,
    void (*done)(void *arg), void *arg, struct error *error)
{
    pthread_mutex_lock(&mutex);
    bool ok = libraries_may_add(libraries, count, policy, error);
    if (ok) {
        if (policy == LIBRARIES_FLUSH)
            libraries_remove_all();
        for (size_t i = 0; i < count; i++)
            libraries_remove(bytes_of(libraries[i]->name));
        for (size_t i = 0; i < count; i++)
            libraries_index_add(&libraries_current, libraries[i]);
        libraries_end_change(done, arg);
    }
    pthread_mutex_unlock(&mutex);
    return ok;
}

bool libraries_delete(struct bytes name, void (*done)(void *arg), void *arg)
{
    pthread_mutex_lock(&mutex);
    bool there = libraries_remove(name);
    if (there)
        libraries_end_change(done, arg);
    pthread_mutex_unlock(&mutex);
    return there;
}

void libraries_flush(void (*done)(void *arg), void *arg)
{
    pthread_mutex_lock(&mutex);
    libraries_remove_all();
    libraries_end_change(done, arg);
    pthread_mutex_unlock(&mutex);
}

bool libraries_has(struct bytes name)
{
    pthread_mutex_lock(&mutex);
    bool there = name_map_find(&libraries_current.libraries, name) != NULL;
    pthread_mutex_unlock(&mutex);
    return there;
}

/* libraries_find_function, which also returns the generation at that moment. */
static struct library *libraries_hold_owner(
    struct bytes name, const struct library_function **function, uint64_t *now)
{
    pthread_mutex_lock(&mutex);
    *function = libraries_index_find_function(&libraries_current, name);
    struct library *library = *function ? library_hold((*function)->library) : NULL;
    *now = atomic_load(&generation);
    pthread_mutex_unlock(&mutex);
    return library;
}

struct library *libraries_find_function(struct bytes name, const struct library_function **function)
{
    uint64_t now;
    return libraries_hold_owner(name, function, &now);
}

size_t libraries_count(void)
{
    return atomic_load(&library_count);
}

size_t libraries_function_count(void)
{
    return atomic_load(&function_count);
}

size_t libraries_memory(void)
{
    return atomic_load(&memory);
}

/* ---- Libraries in a Lua state ----
 *
 * A library is loaded when one of its functions is first called, so no call waits for more than
 * one. */

void libraries_unload(struct vm *vm)
{
    if (vm->libraries)
        libraries_index_clear(vm->libraries);
    free(vm->libraries);
    vm->libraries = NULL;
}

static bool libraries_is_current(const struct library *library)
{
    pthread_mutex_lock(&mutex);
    bool is_current = libraries_index_find(&libraries_current, library->name) == library;
    pthread_mutex_unlock(&mutex);
    return is_current;
}

static void libraries_unload_if_removed(struct vm *vm, struct library *library)
{
    if (library && !libraries_is_current(library)) {
        library_unload(vm, library);
        libraries_index_remove(vm->libraries, library);
    }
}

/* Finds the removal that ended a past generation. False: it is no longer in the ring. */
static bool libraries_find_removal(uint64_t ended, uintptr_t *address)
{
    pthread_mutex_lock(&mutex);
    bool is_kept = atomic_load(&generation) - ended <= REMOVALS_KEPT;
    *address = libraries_removed[ended % REMOVALS_KEPT];
    pthread_mutex_unlock(&mutex);
    return is_kept;
}

/* Unloads the libraries that had been removed by the generation `now`. */
static void libraries_update_vm(struct vm *vm, uint64_t now)
{
    const struct library_index *loaded = vm->libraries;
    uintptr_t address;
    for (; vm->generation < now && libraries_find_removal(vm->generation, &address);
        vm->generation++)
        libraries_unload_if_removed(
            vm, name_map_find(&loaded->addresses, libraries_address_name(&address)));
    if (vm->generation == now)
        return;
    vm->generation = now;
    for (size_t i = name_map_count(&loaded->libraries); i-- > 0;)
        libraries_unload_if_removed(vm, name_map_at(&loaded->libraries, i));
}

/* Loads the library that has the function. NULL: there is none. */
static const struct library_function *libraries_load_function(struct vm *vm, struct bytes name)
{
    const struct library_function *function;
    uint64_t now;
    struct library *library = libraries_hold_owner(name, &function, &now);
    if (!library)
        return NULL;
    libraries_update_vm(vm, now); /* it may have replaced a loaded one just now */
    library_load(vm, library);
    libraries_index_add(vm->libraries, library);
    library_release(library);
    return function;
}

bool libraries_push_function(struct vm *vm, struct bytes name, unsigned *flags)
{
    if (!vm->libraries) {
        vm->libraries = memory_alloc_zeroed(1, sizeof(struct library_index));
        library_begin_loading(vm);
    }
    libraries_update_vm(vm, atomic_load(&generation));
    const struct library_function *function = libraries_index_find_function(vm->libraries, name);
    if (!function && !(function = libraries_load_function(vm, name)))
        return false;
    *flags = function->flags;
    return library_push_function(vm, name);
}
