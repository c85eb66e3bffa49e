/* Changes of a cluster: the plan is shown, confirmed and run. */
#ifndef CONSOLE_CLI_CLI_PLAN_H
#define CONSOLE_CLI_CLI_PLAN_H

#include "console/cli/cli_command.h"
#include "console/operation/operation.h"

/* Prints the plan; then, unless --dry-run was given, asks for confirmation and runs it. Frees the
 * plan. Returns the exit code. */
int cli_plan_run(struct cli *cli, struct plan *plan);

/* Fails if a node that a finished operation was to empty has received other slots meanwhile.
 * Returns the exit code. */
int cli_plan_check_emptied(struct cli *cli, const json_t *about);

/* Names the targets of earlier moves that have taken no snapshot, as of the last move_recount_run. */
void cli_plan_warn_of_unsaved(struct cli *cli);

/* Asks for confirmation at the terminal, unless --yes was given. Returns false and stores the error
 * if the answer is not yes, or if the cluster has changed meanwhile (baseline.h). */
bool cli_plan_confirm(struct cli *cli, const char *question);
/* The same, but unless `loss` is "", the line "Warning: LOSS" comes right before the question. The
 * dashboard shows that line at the top of its dialog. */
bool cli_plan_confirm_loss(struct cli *cli, const char *loss, const char *question);

/* Runs a command that consists of several plans, or of none, so that `slotctl resume` treats it as
 * one operation. Takes ownership of `about` (see operation_about_command). Returns the exit code of
 * `run`. */
int cli_plan_run_whole(struct cli *cli, json_t *about, int (*run)(void *context), void *context);
/* The outcome that `slotctl resume` lists for a command that has ended with this exit code. */
enum operation_outcome cli_plan_outcome(int code);
/* Sets the error for a confirmation that this change has invalidated. Returns false. */
bool cli_plan_fail_outdated(struct cli *cli, const char *change);

#endif
