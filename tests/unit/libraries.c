/* The libraries that FUNCTION LOAD has registered. Each Lua state loads their functions when it
 * needs them. */
#include "server/script/libraries.h"

#include "server/script/vm.h"
#include "server/sys/clock.h"
#include <criterion/criterion.h>

#define LIBRARY(name, function)                                                                    \
    BYTES("#!lua name=" name "\nredis.register_function('" function "', function() end)")

Test(libraries, are_added_together_or_not_at_all)
{
    struct error error;
    struct library *a = library_create(LIBRARY("a", "f"), NULL, 0, false, &error);
    struct library *b = library_create(LIBRARY("b", "g"), NULL, 0, false, &error);
    struct library *clash = library_create(LIBRARY("c", "G"), NULL, 0, false, &error);
    cr_assert(a && b && clash);
    cr_assert(libraries_add(&a, 1, LIBRARIES_APPEND, NULL, NULL, &error));
    cr_expect_not(libraries_add(&a, 1, LIBRARIES_APPEND, NULL, NULL, &error));
    cr_expect_str_eq(error.text, "Library a already exists");
    struct library *both[] = { b, clash };
    cr_expect_not(libraries_add(both, 2, LIBRARIES_APPEND, NULL, NULL, &error));
    cr_expect_str_eq(error.text, "Function G already exists");
    cr_expect_eq(libraries_count(), 1);
    cr_assert(libraries_add(&b, 1, LIBRARIES_FLUSH, NULL, NULL, &error));
    cr_expect(libraries_has(BYTES("b")) && !libraries_has(BYTES("a")));
    libraries_flush(NULL, NULL);
    cr_expect(libraries_count() == 0 && libraries_function_count() == 0 && libraries_memory() == 0);
    library_release(a);
    library_release(b);
    library_release(clash);
}

Test(libraries, replaced_libraries_may_exchange_their_functions)
{
    struct error error;
    const struct bytes codes[] = { LIBRARY("a", "f"), LIBRARY("b", "g"), LIBRARY("a", "g"),
        LIBRARY("b", "f") };
    struct library *all[4];
    for (size_t i = 0; i < 4; i++)
        all[i] = library_create(codes[i], NULL, 0, true, &error);
    cr_assert(libraries_add(all, 2, LIBRARIES_APPEND, NULL, NULL, &error));
    cr_expect_not(libraries_add(all + 2, 1, LIBRARIES_REPLACE, NULL, NULL, &error));
    cr_expect_str_eq(error.text, "Function g already exists");
    cr_assert(libraries_add(all + 2, 2, LIBRARIES_REPLACE, NULL, NULL, &error));
    cr_expect(libraries_count() == 2 && libraries_function_count() == 2);
    const struct library_function *function;
    cr_assert_eq(libraries_find_function(BYTES("F"), &function), all[3]);
    library_release(all[3]);
    libraries_flush(NULL, NULL);
    for (size_t i = 0; i < 4; i++)
        library_release(all[i]);
}

Test(libraries, lua_states_see_new_replaced_and_deleted_functions)
{
    struct error error;
    struct vm *vm = vm_create(VM_FUNCTIONS);
    unsigned flags;
    struct library *library = library_create(LIBRARY("a", "F"), NULL, 0, false, &error);
    cr_expect_not(libraries_push_function(vm, BYTES("f"), &flags));
    cr_assert(libraries_add(&library, 1, LIBRARIES_APPEND, NULL, NULL, &error));
    cr_assert(libraries_push_function(vm, BYTES("f"), &flags));
    lua_settop(vm->L, 0);
    const struct library_function *function;
    cr_assert_eq(libraries_find_function(BYTES("f"), &function), library);
    cr_expect_str_eq(function->name, "F");
    library_release(library);
    library_release(library);
    library = library_create(LIBRARY("a", "other"), NULL, 0, true, &error);
    cr_assert(libraries_add(&library, 1, LIBRARIES_REPLACE, NULL, NULL, &error));
    cr_expect_not(libraries_push_function(vm, BYTES("f"), &flags));
    cr_expect(libraries_push_function(vm, BYTES("OTHER"), &flags));
    library_release(library);
    libraries_flush(NULL, NULL);
    cr_expect_not(libraries_push_function(vm, BYTES("other"), &flags));
    libraries_unload(vm);
    vm_destroy(vm);
}

Test(libraries, a_library_that_loads_too_long_is_stopped)
{
    struct error error;
    cr_expect_null(library_create(
        BYTES("#!lua name=a\nwhile true do pcall(function() while true do end end) end"), NULL, 50,
        false, &error));
    cr_expect(strstr(error.text, "FUNCTION LOAD timeout") || strstr(error.text, "pcall"));
    cr_expect_null(library_create(BYTES("#!lua name=a\nwhile true do end"), NULL,
        clock_monotonic_us() + 50000, false, &error));
    cr_expect(strstr(error.text, "FUNCTION LOAD timeout"));
}
