/* TEST_DETECT_LEAKS=0 in the environment turns off the reports about memory leaks. */
#include "tests/support/sanitizer.h"
#include "common/buffer.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void sanitizer_set_environment(const char *folder)
{
    char options[1024];
    /* The default fake stacks (uar: use after return) of 11 MB per thread, and the search for
     * variables that two libraries define, would take a third of the CPU time of a short run. */
    snprintf(options, sizeof(options),
        "log_path=%s/sanitizer:exitcode=99:print_stacktrace=1:detect_stack_use_after_return=1:"
        "max_uar_stack_size_log=16:detect_odr_violation=0:quarantine_size_mb=16:"
        "verify_asan_link_order=0:detect_leaks=%s",
        folder, getenv("TEST_DETECT_LEAKS") != NULL ? getenv("TEST_DETECT_LEAKS") : "1");
    setenv("ASAN_OPTIONS", options, 1);
    setenv("LSAN_OPTIONS", "use_unaligned=1", 1); /* as the pointers in entries are */
    snprintf(
        options, sizeof(options), "log_path=%s/sanitizer:exitcode=99:print_stacktrace=1", folder);
    setenv("UBSAN_OPTIONS", options, 1);
    /* Without addr2line, clang's library would need the package llvm-19 to name functions. */
    snprintf(options, sizeof(options),
        "log_path=%s/sanitizer:exitcode=99:second_deadlock_stack=1:history_size=4:"
        "external_symbolizer_path=/usr/bin/addr2line",
        folder);
    setenv("TSAN_OPTIONS", options, 1);
}

const char *sanitizer_reports(const char *folder)
{
    DIR *open = opendir(folder);
    struct dirent *entry;
    struct buffer text = {};
    while (open != NULL && (entry = readdir(open)) != NULL) {
        if (strncmp(entry->d_name, "sanitizer.", 10) != 0)
            continue;
        const char *report = file_read(scratch_printf("%s/%s", folder, entry->d_name), NULL);
        if (report != NULL)
            buffer_append_text(&text, report);
    }
    if (open != NULL)
        closedir(open);
    const char *copy = text.len > 0 ? scratch_copy(text.data, text.len) : NULL;
    buffer_free(&text);
    return copy;
}
