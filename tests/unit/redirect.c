/* Redirects of clients while a slot moves to another node. The slot itself and the published view
 * of the cluster both say who serves it. For a moment they may differ. */
#include "server/dispatch/redirect.h"

#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "tests/support/lone_node.h"
#include <criterion/criterion.h>

#define ME "1111111111111111111111111111111111111111"
#define OTHER "2222222222222222222222222222222222222222"
#define NODES(mine, others)                                                                        \
    ME " 127.0.0.1:7001@17001 myself,master - 0 0 1 connected " mine "\n" OTHER                    \
       " 127.0.0.1:7002@17002 master - 0 0 2 connected " others "\n"                               \
       "vars currentEpoch 2 lastVoteEpoch 0\n"

enum { SLOT = 5 };

static struct store *store;
static struct session session;

static void begin(void)
{
    struct error error;
    cr_assert(config_load(NULL, 0, NULL, &error), "%s", error.text);
    store = store_create(1);
    session = (struct session){ .executor = executor_create(store, NULL), .reply.protocol = 2 };
}

static void end(void)
{
    reply_free(&session.reply);
    store_destroy(store);
}

TestSuite(redirect, .init = begin, .fini = end, .timeout = 10);

/* The reply to a request for a key that does not exist here. The slot is marked as migrating, and
 * the view is made from this nodes.conf. NULL: there is no redirect. */
static const char *reply_for_missing_key(const char *conf)
{
    struct cluster *cluster = lone_node_create(conf, 1000, 1000000);
    current_view_publish(cluster_view_create(cluster, NULL));
    cluster_free(cluster);
    struct slot *slot = store_slot(store, 0, SLOT);
    slot->serving = SLOT_MIGRATING;
    reply_cut(&session.reply, 0);
    if (redirect_is_served(&session, &session.reply,
            &(struct redirect){ .slot = slot, .key_count = 1, .missing = 1 }))
        return NULL;
    buffer_append(&session.reply.bytes, "", 1);
    return session.reply.bytes.data;
}

Test(redirect, ask_for_a_missing_key_of_a_migrating_slot)
{
    cr_expect_str_eq(reply_for_missing_key(NODES("0-100 [5->-" OTHER "]", "101-16383")),
        "-ASK 5 127.0.0.1:7002\r\n");
}

Test(redirect, moved_if_the_view_already_has_the_new_owner)
{
    cr_expect_str_eq(
        reply_for_missing_key(NODES("0-4 6-100", "5 101-16383")), "-MOVED 5 127.0.0.1:7002\r\n");
}

Test(redirect, none_if_the_view_does_not_know_of_the_move_yet)
{
    cr_expect_null(reply_for_missing_key(NODES("0-100", "101-16383")));
}
