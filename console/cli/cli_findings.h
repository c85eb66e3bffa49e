/* Collects the findings for the commands that report or repair them. */
#ifndef CONSOLE_CLI_CLI_FINDINGS_H
#define CONSOLE_CLI_CLI_FINDINGS_H

#include "console/cli/cli_command.h"

/* Polls all nodes, counts the keys of all slots to find misplaced ones, and waits until every
 * finding has lasted long enough to count. The model's list is then ready to be shown. Returns NULL
 * and stores the error if no node answers. `monitor` enables the checks that need MONITOR,
 * which is announced unless `quiet`. */
struct model *cli_find_all(struct cli *cli, bool monitor, bool quiet);
/* What cli_find_all waits for, a few seconds at most: all findings of the model (`context`) have
 * lasted long enough, the other nodes have had time to notice the nodes that don't answer us, and
 * all busy nodes were examined before the last merge. */
bool cli_findings_have_settled(void *context);
/* Keeps polling while the verdict may be too good, because a finding comes and goes, has only
 * just appeared or ended, or because a shard may just have lost keys. Usually returns at once;
 * after 11 seconds at most. */
void cli_findings_confirm(struct cli *cli);
/* Returns the exit code for the verdict. With `quiet` and CLI_DONE, nothing will be printed, and
 * the command must return. */
int cli_findings_exit(struct cli *cli, bool quiet);

/* Prints a finding with its advice, as `check` does. */
void cli_findings_print(const struct cli *cli, const struct finding *finding);
/* For a command that has refused to restart or reset a node. If a primary is down, prints the
 * findings, which say what each node still has, and how to recover it. Polls the nodes again, which
 * invalidates indexes into the model. Does nothing with --json. */
void cli_findings_explain_outage(struct cli *cli);

#endif
