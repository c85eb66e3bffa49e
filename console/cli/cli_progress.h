/* The progress of a command that copies a lot of data: one terminal line that is updated in place,
 * and that the dashboard shows in its Tasks view. Nothing is printed if the output isn't a
 * terminal. */
#ifndef CONSOLE_CLI_CLI_PROGRESS_H
#define CONSOLE_CLI_CLI_PROGRESS_H

#include <stdint.h>

struct cli;

/* All zeroes at the start. */
struct cli_progress {
    int64_t begun, shown;     /* client_now() */
    int64_t begun_done, last; /* what was done when it began, and at the last call */
};

enum cli_progress_unit { PROGRESS_BYTES, PROGRESS_KEYS };

/* Shows "what: 12 MB of 400 MB  8.0 MB/s  48 s left", at most five times per second. `all` is the
 * approximate total, or -1 if it is unknown. If `done` decreases, a new phase has begun. */
void cli_progress_show(struct cli_progress *progress, const struct cli *cli, const char *what,
    enum cli_progress_unit unit, int64_t done, int64_t all);
/* Clears the line. */
void cli_progress_end(const struct cli *cli);

#endif
