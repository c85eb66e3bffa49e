/* For tests that damage a cluster and check what `slotctl check` finds. */
#ifndef TESTS_SUPPORT_EXPECT_FINDING_H
#define TESTS_SUPPORT_EXPECT_FINDING_H

#include "tests/support/slotctl.h"

enum { FINDING_LIMIT_MS = 60000 };

/* Waits until check, asked at this port, has this finding; see slotctl_finds. */
#define expect_found(port, kind, severity, part)                                                   \
    cr_expect(wait_for(FINDING_LIMIT_MS,                                                           \
                  slotctl_finds(scratch_printf("-p %d", port), kind, severity, part)),             \
        "%s: %s: %s", kind, part, slotctl_output)

/* The same for a finding about each of two nodes: one of slotd, one of redis-server. An
 * intermittent finding need not appear for both at once. */
#define expect_found_at(port, kind, severity, nodes, part)                                         \
    do {                                                                                           \
        unsigned seen = 0;                                                                         \
        cr_expect(wait_for(FINDING_LIMIT_MS,                                                       \
                      expect_finding_look(port, kind, severity, nodes, part, &seen)),              \
            "%s: %s: %s", kind, part, slotctl_output);                                             \
    } while (0)
/* Runs one check, and sets bit i of `seen` if it has the finding about node i of two. Returns
 * whether both are set. */
bool expect_finding_look(int port, const char *kind, const char *severity,
    struct node *const *nodes, const char *part, unsigned *seen);

/* Waits until there is no finding of this kind, for notes. */
#define expect_over(port, kind)                                                                    \
    cr_expect(wait_for(FINDING_LIMIT_MS,                                                           \
                  slotctl("-p %d check --json", port) != 3 && !slotctl_printed("\"" kind "\"")),   \
        "%s", slotctl_output)

/* Waits until no finding is left but notes. */
#define expect_clean(port)                                                                         \
    cr_expect(wait_for(FINDING_LIMIT_MS, slotctl("-p %d check", port) == 0), "%s", slotctl_output)

const char *node_port_text(struct node *node);

/* Writes a key to a node that doesn't own its slot, as an interrupted move can leave it. */
void leave_key(struct node *node, struct node *owner, const char *key, const char *value);

#endif
