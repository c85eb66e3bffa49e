/* replay: prints the events of a recording, or the differences between two points in time. In a
 * terminal, main.c opens the dashboard on it if there are no options. */
#include "console/model/replay.h"
#include "console/cli/watch.h"
#include "console/client/client.h"
#include "console/model/comparison.h"
#include "console/model/format.h"

enum { REPLAY_SINCE, REPLAY_UNTIL, REPLAY_STEP_MS = 10000 };

struct replay_comparison {
    struct cli *cli;
    int64_t until;
    unsigned count;
};

static void replay_print_difference(void *context, const char *subject, const char *text)
{
    struct replay_comparison *comparison = context;
    comparison->count++;
    cli_print(comparison->cli, "%-9s  %s\n", subject, text);
    cli_print_line(
        comparison->cli, json_pack("{s:I,s:s,s:n,s:s,s:s}", "at", (json_int_t)comparison->until,
                             "kind", subject, "finding", "severity", "neutral", "text", text));
}

static int replay_compare(
    struct cli *cli, struct recording *recording, const char *const values[CLI_OPTIONS_MAX])
{
    int64_t end = recording_end(recording), since = recording_begin(recording), until = end;
    struct error error;
    struct format from, to;
    if (!comparison_read_span(values[REPLAY_SINCE], values[REPLAY_UNTIL], &since, &until, &error))
        return cli_fail(cli, CLI_USAGE, "%s", error.text);
    struct replay_comparison comparison = { cli, until, 0 };
    bool complete = comparison_of_recording(cli->client, recording, cli_model_unasked(cli), &since,
        &until, replay_print_difference, &comparison);
    cli_print(cli, "%s\n", comparison_caveat);
    cli_print(cli, "%s between %s and %s\n",
        !complete               ? "not everything could be compared"
        : comparison.count == 0 ? "no change was recorded"
                                : "these are the changes",
        format_day_clock(&from, since, end), format_day_clock(&to, until, end));
    return CLI_DONE;
}

static void replay_print_events(struct cli *cli, struct recording *recording)
{
    uint64_t printed = 0;
    struct replay *replay = replay_new(cli->client, recording, NULL);
    int64_t end = recording_end(recording);
    for (int64_t at = recording_begin(recording); at < end + REPLAY_STEP_MS; at += REPLAY_STEP_MS) {
        replay_go_to(replay, at);
        watch_print_events(cli, replay_model(replay), &printed);
    }
    replay_free(replay);
}

static int replay_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct error error;
    int code = CLI_DONE;
    struct recording *recording = recording_load(arguments->words[0], &error);
    if (recording == NULL)
        return cli_fail(cli, CLI_USAGE, "%s", error.text);
    cli->lines = true;
    if (arguments->values[REPLAY_SINCE] != NULL || arguments->values[REPLAY_UNTIL] != NULL)
        code = replay_compare(cli, recording, arguments->values);
    else
        replay_print_events(cli, recording);
    recording_free(recording);
    return code;
}

const struct cli_command replay_command = {
    .name = "replay",
    .usage = "FILE [--since TIME] [--until TIME]",
    .summary = "show a recording in the dashboard, or print its events",
    .description =
        "In a terminal, opens the recording in the dashboard: [ and ] move back and forward in "
        "time, and Space plays or pauses. In a script or with --json, prints the events, as watch "
        "does. --since and --until print the differences between two points in time: nodes, roles, "
        "slots, keys, settings, ACL users and findings. TIME is 02:00, or \"2026-12-23 02:00\" "
        "with a date.",
    .options = { [REPLAY_SINCE] = { "--since", "TIME",
                     "start of the comparison (default: the start of the recording)" },
        [REPLAY_UNTIL] = { "--until", "TIME",
            "end of the comparison (default: the end of the recording)" } },
    .examples = { { "slotctl replay friday.rec", "Shows the cluster as it was." },
        { "slotctl replay friday.rec --since 02:00", "Prints what has changed since 02:00." },
        { "slotctl --json replay friday.rec", "Prints each event as a line of JSON." } },
    .words_min = 1,
    .words_max = 1,
    .completion = "@files",
    .own_nodes = true,
    .fields = watch_fields,
    .lines = true,
    .opens_dashboard = true,
    .reads = true,
    .run = replay_run,
};
