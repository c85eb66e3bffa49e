#include "console/cli/cli_progress.h"

#include "console/cli/cli_command.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include <stdio.h>
#include <unistd.h>

enum { SHOW_EVERY_MS = 200, RATE_AFTER_MS = 1000 /* any earlier, the rate is unreliable */ };

static const char *cli_progress_format(
    struct format *out, enum cli_progress_unit unit, int64_t amount)
{
    return unit == PROGRESS_BYTES ? format_bytes(out, amount) : format_count(out, amount);
}

void cli_progress_show(struct cli_progress *progress, const struct cli *cli, const char *what,
    enum cli_progress_unit unit, int64_t done, int64_t all)
{
    int64_t now = client_now(), took = now - progress->begun;
    struct format text;
    if (progress->begun == 0 || done < progress->last) {
        *progress = (struct cli_progress){ .begun = now, .begun_done = done };
        took = 0;
    }
    progress->last = done;
    if (!isatty(STDOUT_FILENO) || now - progress->shown < SHOW_EVERY_MS)
        return;
    progress->shown = now;
    cli_print(cli, "\r  %s: %s", what, cli_progress_format(&text, unit, done));
    if (all >= 0)
        cli_print(cli, " of %s", cli_progress_format(&text, unit, all));
    if (unit == PROGRESS_KEYS)
        cli_print(cli, " keys");
    if (took >= RATE_AFTER_MS && done > progress->begun_done) {
        double rate = (double)(done - progress->begun_done) * 1000 / (double)took;
        cli_print(cli, "  %s/s", cli_progress_format(&text, unit, (int64_t)rate));
        if (all > done)
            cli_print(cli, "  %s left",
                format_duration(&text, (int64_t)((double)(all - done) * 1000 / rate)));
    }
    cli_print(cli, "\033[K");
    fflush(stdout);
}

void cli_progress_end(const struct cli *cli)
{
    if (isatty(STDOUT_FILENO))
        cli_print(cli, "\r\033[K");
}
