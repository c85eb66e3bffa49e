/* How consoles tell each other which nodes they are restarting, adding or replacing, so that the
 * intermediate states of an operation cause no warnings. While a console changes nodes, its
 * connections to all nodes are named "slotctl-changes:HOST:PROCESS/TOKEN:IP:PORT,IP:PORT", with the
 * addresses that the nodes announce. Other consoles read CLIENT LIST when they have a finding about
 * a node. If a console dies, its connections close too. Only some clients are trusted
 * (peer_console.h), and for a limited time.
 *
 * A replica must not be promoted while it is about to be restarted. So `rolling` and a failover each
 * name a connection to that node first, and then look for the other's name in its CLIENT LIST: at
 * least one of them sees the other. Here all clients count, whatever their user is. */
#ifndef CONSOLE_MODEL_CHANGES_H
#define CONSOLE_MODEL_CHANGES_H

#include "console/model/model.h"

enum { CHANGES_MINUTES_MAX = 15 }; /* how long an announcement withholds a warning */

#define CHANGES_FAILOVER_NAME "slotctl-failover" /* of a connection to the replica to be promoted */

/* Announces from the next poll on that this console is changing these nodes. A count of 0 withdraws
 * the announcement. */
void changes_announce(struct model *model, const struct address *nodes, size_t count);
/* Whether connections should have the name in model->changing. */
bool changes_are_announced(const struct model *model, int64_t now);
/* Whether CLIENT LIST of this node should be read: there are new findings about nodes, and this
 * node has the fewest clients, preferably among the nodes without such a finding. */
bool changes_are_wanted(const struct model *model, const struct model_node *node, int64_t now);
/* Processes the reply. asked_at is the client_now() of the request; `user` is this console's. */
void changes_take(
    struct model *model, struct bytes client_list, const char *user, int64_t asked_at);
/* Whether this reply to CLIENT LIST shows no other console that is changing the node with this
 * announced address. */
bool changes_check_others(
    struct bytes client_list, const struct address *node, struct error *error);
/* Whether this reply to CLIENT LIST shows no console that is promoting the node that has sent it. */
bool changes_check_failover(struct bytes client_list, struct error *error);
/* Whether node->announcer, trusted or not, is still announcing a change. */
bool changes_have_announcer(const struct model *model, const struct model_node *node, int64_t now);
/* Whether the node's most recent start was caused by a console. */
bool changes_have_restarted(const struct model_node *node);
/* Whether another console is changing the finding's node, or that is not known yet. */
bool changes_explain(const struct model *model, const struct finding *finding, int64_t now);

#endif
