/* Sends the scripts in tests/interop/scripts to redis-server and to the server under test, in RESP2
 * and in RESP3. All replies must be equal. tests/support/script.h describes how a script can allow
 * differences in one line; tests/interop/differences.txt lists the intentional differences. */
#include "tests/support/choice.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/script.h"
#include <criterion/criterion.h>
#include <dirent.h>
#include <stdio.h>
#include <string.h>

TestSuite(differential, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

static void run_script(const char *name, int protocol)
{
    script_load_differences("tests/interop/differences.txt");
    script_run(scratch_printf("tests/interop/scripts/%s.txt", name), protocol);
}

static const char *const scripts[] = {
#define SCRIPT(name) #name,
#define SCRIPT_OF_RESP3 SCRIPT
#include "tests/interop/scripts.inc"
#undef SCRIPT
#undef SCRIPT_OF_RESP3
};

#define SCRIPT_TESTS(name, ...)                                                                    \
    Test(differential, name##_resp2)                                                               \
    {                                                                                              \
        run_script(#name, 2);                                                                      \
    }                                                                                              \
    Test(differential, name##_resp3 __VA_OPT__(, ) __VA_ARGS__)                                    \
    {                                                                                              \
        run_script(#name, 3);                                                                      \
    }
#define SCRIPT(name) SCRIPT_TESTS(name, LONG_TEST)
#define SCRIPT_OF_RESP3(name) SCRIPT_TESTS(name)
#include "tests/interop/scripts.inc"

/* A script that is not in scripts.inc would never run. */
Test(differential, scripts_inc_lists_all_scripts)
{
    DIR *folder = opendir("tests/interop/scripts");
    cr_assert_not_null(folder);
    for (struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        bool found = entry->d_name[0] == '.';
        for (size_t i = 0; i < sizeof(scripts) / sizeof(*scripts); i++)
            found = found || strcmp(entry->d_name, scratch_printf("%s.txt", scripts[i])) == 0;
        cr_expect(found, "%s is not in tests/interop/scripts.inc", entry->d_name);
    }
    closedir(folder);
}
