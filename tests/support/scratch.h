/* Things that a test need not clean up: its own folder, and strings that live until the test's
 * process ends ("scratch text").
 *
 * The runner removes the folder however the test ends. Where a test failed, crashed or hung, the
 * runner first prints the ends of the logs in it; KEEP_SCRATCH=1 keeps the folder. For a skipped
 * test it prints the reason. */
#ifndef TESTS_SUPPORT_SCRATCH_H
#define TESTS_SUPPORT_SCRATCH_H

#include <stdarg.h>
#include <stddef.h>

/* The folder of the running test, below $TMPDIR or /tmp. The first call makes it. */
const char *scratch_folder(void);

/* The path of a file in that folder, as scratch text. */
char *scratch_path(const char *name);

/* These return scratch text, and may be called by any thread. */
char *scratch_printf(const char *format, ...) __attribute__((format(printf, 1, 2)));
char *scratch_vprintf(const char *format, va_list args);
char *scratch_copy(const void *data, size_t len); /* with a zero byte after it */

#endif
