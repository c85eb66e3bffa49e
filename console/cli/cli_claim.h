/* Keeps two runs of the same restore or import apart, even on different machines. The later one
 * would undo what clients have written since the other has finished. */
#ifndef CONSOLE_CLI_CLI_CLAIM_H
#define CONSOLE_CLI_CLI_CLAIM_H

#include "console/cli/cli_nodes.h"

/* Start with it zeroed. */
struct cli_claim {
    struct cli *cli;        /* NULL: nothing is claimed */
    const char *command;    /* "restore" or "import", for messages */
    struct cli_nodes nodes; /* that could be reached at the beginning */
    struct buffer name;     /* of the connections to them */
    size_t prefix_len;      /* of the part of the name that identifies the work */
    bool is_listed;         /* a node has shown this name in CLIENT LIST */
};

/* Announces the work to the nodes, and fails if another slotctl has announced the same `identity`.
 * It has no effect in a dry run, or without permission for CLIENT SETNAME and CLIENT LIST. Returns
 * an exit code. Call cli_claim_release in any case. */
int cli_claim_take(
    struct cli_claim *claim, struct cli *cli, const char *command, struct bytes identity);
/* The same again, after work during which the nodes may have closed idle connections. */
int cli_claim_renew(struct cli_claim *claim);
/* For use after a prompt: fails if the announcement has been lost. Returns an exit code. */
int cli_claim_check(struct cli_claim *claim);
void cli_claim_release(struct cli_claim *claim);

#endif
