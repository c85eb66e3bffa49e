/* The registry of what modules add to INFO's sections. */
#include "server/request/info.h"

#include <stdlib.h>
#include <string.h>

enum { WRITERS_MAX = 64 };

static struct info_writer {
    const char *section;
    info_fn *write;
} info_writers[WRITERS_MAX]; /* filled in before any thread runs */
static size_t info_writer_count;

void info_register(const char *section, info_fn *write)
{
    if (info_writer_count == WRITERS_MAX)
        abort(); /* more modules register than before: enlarge the table */
    info_writers[info_writer_count++] = (struct info_writer){ section, write };
}

void info_append_registered(const char *section, struct buffer *out)
{
    for (size_t i = 0; i < info_writer_count; i++)
        if (strcmp(info_writers[i].section, section) == 0)
            info_writers[i].write(out);
}
