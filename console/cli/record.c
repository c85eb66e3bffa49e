/* record: writes everything that the nodes report about the cluster to a file, for slotctl
 * replay. */
#include "console/cli/cli_interrupt.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include "console/model/poll.h"
#include "console/model/recording.h"
#include <unistd.h>

enum { RECORD_POLL_MS = 1000, RECORD_KEPT = 1 << 20 };

static bool record_has_failed(void *context)
{
    return recording_trouble(context)[0] != '\0';
}

/* Until there is a signal, time runs out, or the disk is full. */
static int record_go_on(struct cli *cli, struct recording *recording, const char *path)
{
    struct cli_interrupt interrupt;
    struct format took;
    cli_interrupt_catch(&interrupt, cli);
    client_run_until(cli->client, record_has_failed, recording,
        cli->options.timeout_ms > 0 ? cli->options.timeout_ms : -1);
    cli_interrupt_release(&interrupt);
    cli_print(cli, "%s: %s of the cluster\n", path,
        format_duration(&took, recording_end(recording) - recording_begin(recording)));
    return record_has_failed(recording) ? cli_fail(cli, CLI_PROBLEM, "can't write %s: %s", path,
                                              recording_trouble(recording))
                                        : CLI_DONE;
}

static int record_run(struct cli *cli, const struct cli_arguments *arguments)
{
    const char *path = arguments->words[0];
    struct recording *recording = recording_new(RECORD_KEPT);
    struct error error;
    int code = CLI_DONE;
    cli->poll_ms = RECORD_POLL_MS;
    cli_set(cli, "file", json_string(path));
    if (cli->options.dry_run) {
        cli_print(cli, "would write to %s\n", path);
    } else if (!recording_write_to(recording, path, &error)) {
        code = cli_fail(cli, CLI_USAGE, "%s", error.text);
    } else {
        model_poll_record(cli_model_unasked(cli), recording);
        code = cli_model(cli) == NULL ? CLI_NO_CONNECTION : record_go_on(cli, recording, path);
        if (code == CLI_NO_CONNECTION)
            unlink(path);
        model_poll_record(cli->model, NULL);
    }
    recording_free(recording);
    return code;
}

static const struct cli_field record_fields[] = { { "file", "the recording" }, {} };

const struct cli_command record_command = {
    .name = "record",
    .usage = "FILE [--timeout SECONDS]",
    .summary = "record the state of the cluster, for replay",
    .description = "Records what each node reports about itself and the others, once per second, "
                   "until you press Ctrl-C or --timeout expires. The recording contains addresses, "
                   "statistics, nearly all directives, and the ACL users with their rules. It has "
                   "no keys or values, and only 8 bits of a checksum of each password. Only its "
                   "owner may read the file. One "
                   "hour of a six-node cluster takes about 10 MB.",
    .examples = { { "slotctl -p 7001 record friday.rec --timeout 3600", "Records for an hour." } },
    .words_min = 1,
    .words_max = 1,
    .completion = "@files",
    .fields = record_fields,
    .whole_timeout = true,
    .reads = true,
    .run = record_run,
};
