/* The slots of the primary are counted in batches until they have a tenth of the keys. A few
 * prove nothing: slots may have moved between the two shards. A disconnected replica's keys don't
 * change, so this is done once per disconnection. The counts are of database 0, so a replica with
 * keys in others isn't asked. */
#include "console/model/probe_shard_keys.h"

#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/probe_record.h"
#include "console/model/probe_state.h"
#include <stdio.h>
#include <string.h>

enum { BATCH = 512, SHARE = 10 };

static void probe_shard_keys_set(struct model_probe *probe, bool foreign)
{
    if (foreign || probe->node->has_foreign_keys)
        probe_record_number(probe, RECORDING_FOREIGN_KEYS, foreign, "");
    probe->node->has_foreign_keys = foreign;
}

static void probe_shard_keys_take(void *context, struct client_answer *answer);

/* Returns false if no slot of the primary is left. */
static bool probe_shard_keys_send_batch(struct model_probe *probe)
{
    struct probe_shard_keys *count = &probe->shard_keys;
    for (; count->next_slot < SLOT_COUNT && count->waiting < BATCH; count->next_slot++) {
        char slot[16];
        if (!slot_set_has(&count->slots, count->next_slot))
            continue;
        snprintf(slot, sizeof slot, "%u", count->next_slot);
        count->waiting++;
        probe->waiting++;
        probe->node->own_requests++;
        client_node_send_words(probe->connection, probe->probing->limit_ms, probe_shard_keys_take,
            probe, "CLUSTER", "COUNTKEYSINSLOT", slot, NULL);
    }
    return count->waiting > 0;
}

static void probe_shard_keys_take(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct probe_shard_keys *count = &probe->shard_keys;
    bool is_number = answer->error == NULL && answer->reply->type == REDIS_REPLY_INTEGER;
    if (!is_number || answer->reply->integer >= count->missing)
        count->missing = 0;
    else if (answer->reply->integer > 0)
        count->missing -= answer->reply->integer;
    if (answer->result != CLIENT_ANSWERED)
        count->primary = (struct node_id){}; /* so the next poll tries again */
    if (--count->waiting == 0 && count->missing > 0 && !probe_shard_keys_send_batch(probe))
        probe_shard_keys_set(probe, true);
    probe_count_answer(probe, PERMISSION_COUNT_KEYS, answer);
}

void probe_shard_keys_ask(struct model_probe *probe)
{
    struct model_node *node = probe->node;
    const struct model_figures *figures = &node->figures;
    struct probe_shard_keys *count = &probe->shard_keys;
    if (!node->has_view || !figures->replica || figures->link_up || figures->loading ||
        figures->keys <= 0 || model_node_has_databases(node)) {
        count->primary = (struct node_id){};
        probe_shard_keys_set(probe, false);
        return;
    }
    const struct node_id *primary = &model_view_own(&node->view)->primary;
    bool is_counted =
        node_id_equal(&count->primary, primary) && strcmp(count->replid, figures->replid) == 0;
    probe_shard_keys_set(probe, is_counted && node->has_foreign_keys);
    if (is_counted)
        return;
    *count = (struct probe_shard_keys){ .primary = *primary,
        .missing = figures->keys / SHARE + 1,
        .slots = model_view_slots(&node->view, primary) };
    memcpy(count->replid, figures->replid, sizeof count->replid);
    probe_shard_keys_send_batch(probe);
}
