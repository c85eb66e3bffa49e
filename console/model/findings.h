/* Everything that is wrong with the cluster. One table has all kinds of findings, and no other code
 * decides what is a problem: the dashboard's first line, `check`, `fix` and `status` read the list
 * that is made from it at each merge (model->findings).
 *
 * The table's rows are in the files findings_*.c. */
#ifndef CONSOLE_MODEL_FINDINGS_H
#define CONSOLE_MODEL_FINDINGS_H

#include "console/model/finding.h"
#include <jansson.h>
#include <stddef.h>

/* Findings that take less than this long to count are those that `check` waits for. */
enum { FINDINGS_BRIEF_MS = 5500 };
/* A finding that is absent for at most this long may be flapping. */
enum { FINDINGS_GAP_MS = 2500 };
/* Nodes that have just started or joined need this long to connect to all others. */
enum { FINDINGS_GOSSIP_MS = 5000 };

struct findings {
    /* Owned. The most serious come first, each followed by the findings that it causes. The items
     * after the first `count` haven't lasted long enough yet, or can't be checked because no node
     * answers. */
    struct finding **items;
    size_t count, total, capacity;
    unsigned problems, warnings; /* excluding those caused by other findings */
    struct finding **ended;      /* owned; those that may be flapping, see findings_flapping.h */
    size_t ended_count, ended_capacity;
    bool skips_settling; /* set by the model's owner: findings that `check` waits for count now */
};

/* Each table ends with a row that has no name. */
extern const struct finding_row findings_of_nodes[], findings_of_gossip[],
    findings_of_certificates[], findings_of_reach[], findings_of_hidden_keys[],
    findings_of_old_views[], findings_of_slots[], findings_of_misplaced_keys[], findings_of_data[],
    findings_of_replicas[], findings_of_writes[], findings_of_clients[], findings_of_limits[],
    findings_of_settings[], findings_of_migrations[];

/* Runs every check in the table, and replaces the list. Part of the merge. Findings that were in
 * the list keep their `since`. The log gets an event for each that begins, changes its severity or
 * ends. */
void findings_update(struct model *model, int64_t now, int64_t wall);
void findings_free(struct findings *findings);
/* Whether both are about the same thing. While slots move one after another, each is open only for
 * a moment: it is the same finding only if the same slot stays open. */
bool findings_are_same(const struct finding *a, const struct finding *b);
/* The same finding in this list, whether or not it counts yet; NULL: there is none. */
const struct finding *findings_find(const struct findings *findings, const struct finding *finding);
/* Returns the row with this index, or NULL after the last. */
const struct finding_row *findings_row(unsigned index);
const char *findings_severity_text(enum finding_severity severity); /* "problem" */
/* An array without the findings that haven't lasted long enough. The caller owns it. */
json_t *findings_to_json(const struct findings *findings);

/* What to do about a node that announces a wrong address to clients. */
extern const char findings_announce_advice[];
/* Sets the advice for a primary at maxclients whose replica may lose writes once it can connect. */
void findings_advise_on_full_primary(
    struct finding *finding, const struct model *model, int primary);

#endif
