/* The list is copied for each change, and the copy replaces it. So a Lua state can load and unload
 * libraries from its own copy, without the lock. */
#include "server/script/libraries.h"

#include "common/memory.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the list */
static struct libraries libraries_current;
static _Atomic uint64_t generation = 1; /* grows with each change */
static atomic_size_t library_count, function_count, memory;

static struct library *libraries_find(const struct libraries *list, struct bytes name)
{
    for (size_t i = 0; i < list->count; i++)
        if (bytes_equal(bytes_of(list->items[i]->name), name))
            return list->items[i];
    return NULL;
}

static void libraries_append(struct libraries *list, struct library *library)
{
    list->items = memory_resize(list->items, (list->count + 1) * sizeof(struct library *));
    list->items[list->count++] = library_hold(library);
}

static void libraries_remove(struct libraries *list, struct library *library)
{
    size_t i = 0;
    while (list->items[i] != library)
        i++;
    memmove(&list->items[i], &list->items[i + 1], (list->count - i - 1) * sizeof(struct library *));
    list->count--;
    library_release(library);
}

void libraries_free(struct libraries *list)
{
    for (size_t i = 0; i < list->count; i++)
        library_release(list->items[i]);
    free(list->items);
    *list = (struct libraries){ 0 };
}

static void libraries_copy_current(struct libraries *to)
{
    to->count = libraries_current.count;
    to->items = memory_alloc((to->count + 1) * sizeof(struct library *));
    for (size_t i = 0; i < to->count; i++)
        to->items[i] = library_hold(libraries_current.items[i]);
}

void libraries_copy(struct libraries *list)
{
    pthread_mutex_lock(&mutex);
    libraries_copy_current(list);
    pthread_mutex_unlock(&mutex);
}

/* Replaces the current list. The mutex is held. */
static void libraries_publish(struct libraries list)
{
    struct libraries old = libraries_current;
    libraries_current = list;
    size_t functions = 0, bytes = 0;
    for (size_t i = 0; i < list.count; i++) {
        functions += list.items[i]->count;
        bytes += library_memory(list.items[i]);
    }
    atomic_store(&library_count, list.count);
    atomic_store(&function_count, functions);
    atomic_store(&memory, bytes);
    atomic_fetch_add_explicit(&generation, 1, memory_order_release);
    libraries_free(&old);
}

static bool libraries_merge(
    struct libraries *list, struct library *library, bool replace, struct error *error)
{
    struct library *old = libraries_find(list, bytes_of(library->name));
    if (old && !replace)
        return error_set(error, "Library %s already exists", library->name);
    if (old)
        libraries_remove(list, old);
    for (size_t i = 0; i < list->count; i++) {
        for (size_t k = 0; k < library->count; k++)
            if (library_find_function(list->items[i], bytes_of(library->functions[k].name)))
                return error_set(error, "Function %s already exists", library->functions[k].name);
    }
    libraries_append(list, library);
    return true;
}

bool libraries_add(struct library *const *libraries, size_t count, enum libraries_policy policy,
    void (*done)(void *arg), void *arg, struct error *error)
{
    struct libraries list = { 0 };
    bool ok = true;
    pthread_mutex_lock(&mutex);
    if (policy != LIBRARIES_FLUSH)
        libraries_copy_current(&list);
    for (size_t i = 0; i < count && ok; i++)
        ok = libraries_merge(&list, libraries[i], policy == LIBRARIES_REPLACE, error);
    if (ok) {
        libraries_publish(list);
        if (done)
            done(arg);
    } else {
        libraries_free(&list);
    }
    pthread_mutex_unlock(&mutex);
    return ok;
}

bool libraries_delete(struct bytes name, void (*done)(void *arg), void *arg)
{
    pthread_mutex_lock(&mutex);
    struct library *library = libraries_find(&libraries_current, name);
    if (library) {
        struct libraries list;
        libraries_copy_current(&list);
        libraries_remove(&list, library);
        libraries_publish(list);
        done(arg);
    }
    pthread_mutex_unlock(&mutex);
    return library != NULL;
}

void libraries_flush(void (*done)(void *arg), void *arg)
{
    pthread_mutex_lock(&mutex);
    libraries_publish((struct libraries){ 0 });
    if (done)
        done(arg);
    pthread_mutex_unlock(&mutex);
}

bool libraries_has(struct bytes name)
{
    pthread_mutex_lock(&mutex);
    bool there = libraries_find(&libraries_current, name) != NULL;
    pthread_mutex_unlock(&mutex);
    return there;
}

/* Looks in all libraries of the list. NULL: none has the function. */
static struct library *libraries_find_owner(
    const struct libraries *list, struct bytes name, const struct library_function **function)
{
    for (size_t i = 0; i < list->count; i++)
        if ((*function = library_find_function(list->items[i], name)))
            return list->items[i];
    return NULL;
}

struct library *libraries_find_function(struct bytes name, const struct library_function **function)
{
    pthread_mutex_lock(&mutex);
    struct library *library = libraries_find_owner(&libraries_current, name, function);
    if (library)
        library_hold(library);
    pthread_mutex_unlock(&mutex);
    return library;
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

/* ---- Libraries in a Lua state ---- */

/* What struct vm has in `libraries`. A library is loaded when one of its functions is first called,
 * so no call waits for more than one. */
struct vm_libraries {
    struct libraries current; /* as of the generation of the state */
    struct libraries loaded;  /* some of them */
};

void libraries_unload(struct vm *vm)
{
    struct vm_libraries *own = vm->libraries;
    if (own) {
        libraries_free(&own->current);
        libraries_free(&own->loaded);
        free(own);
    }
    vm->libraries = NULL;
}

static bool libraries_contain(const struct libraries *list, const struct library *library)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i] == library)
            return true;
    return false;
}

/* Takes over the current list, and unloads what is no longer in it. */
static struct vm_libraries *libraries_update_vm(struct vm *vm)
{
    struct vm_libraries *own = vm->libraries;
    uint64_t now = atomic_load_explicit(&generation, memory_order_acquire);
    if (vm->generation == now)
        return own;
    if (!own) {
        vm->libraries = own = memory_alloc_zeroed(1, sizeof(*own));
        library_begin_loading(vm);
    }
    libraries_free(&own->current);
    pthread_mutex_lock(&mutex);
    libraries_copy_current(&own->current);
    vm->generation = atomic_load_explicit(&generation, memory_order_relaxed);
    pthread_mutex_unlock(&mutex);
    for (size_t i = own->loaded.count; i-- > 0;) {
        struct library *library = own->loaded.items[i];
        if (!libraries_contain(&own->current, library)) {
            library_unload(vm, library);
            libraries_remove(&own->loaded, library);
        }
    }
    return own;
}

bool libraries_push_function(struct vm *vm, struct bytes name, unsigned *flags)
{
    struct vm_libraries *own = libraries_update_vm(vm);
    const struct library_function *function;
    struct library *library = libraries_find_owner(&own->current, name, &function);
    if (!library)
        return false;
    *flags = function->flags;
    if (!libraries_contain(&own->loaded, library)) {
        library_load(vm, library);
        libraries_append(&own->loaded, library);
    }
    return library_push_function(vm, name);
}
