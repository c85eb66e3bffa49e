/* The seed nodes, which the user specifies. All other nodes are discovered through one of them. */
#ifndef CONSOLE_CLIENT_SEEDS_H
#define CONSOLE_CLIENT_SEEDS_H

#include "common/address.h"
#include "console/client/tls.h"

struct client;

enum { SEEDS_MAX = 16 };

struct seeds {
    struct address nodes[SEEDS_MAX]; /* port 0: none was given */
    size_t count;
    bool is_chosen;            /* the first one has answered, see seeds_choose */
    char names[TLS_NAMES_MAX]; /* their hosts as given, with spaces between them */
};

/* Reads HOST, HOST:PORT, V6 or [V6]:PORT. A host name that is too long for an address is
 * resolved. */
bool seeds_parse_node(struct bytes text, struct address *node, struct error *error);
/* Parses a comma-separated list, and replaces the seeds. */
bool seeds_parse(struct bytes text, struct seeds *seeds, struct error *error);
/* Contacts all seeds in parallel, and moves the first that knows other nodes to the front, or else
 * another that answers. Does nothing if there is only one, or if one has been chosen. Runs the
 * loop, so it must not be called from inside it. If none answers, returns false, and the error
 * lists the reason for each. */
bool seeds_choose(struct client *client, struct seeds *seeds, struct error *error);

#endif
