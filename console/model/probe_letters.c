#include "console/model/probe_letters.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/model/peer_console.h"
#include "console/model/shards.h"
#include <stdio.h>
#include <stdlib.h>

enum { LETTERS_SHARDS_MAX = 200 };

static const char probe_letters_prefix[] = CLIENT_NAME "-letters:";

bool probe_letters_are_announced(const struct model *model)
{
    unsigned with_slots = 0;
    for (size_t i = 0; i < model->shard_count; i++)
        with_slots += model->shards[i].slot_count > 0;
    return with_slots > 0 && with_slots < model_shards_used(model) &&
           model->shard_count <= LETTERS_SHARDS_MAX;
}

void probe_letters_write(const struct model *model, struct buffer *out)
{
    const char *before = ":";
    buffer_printf(out, "%s%u", probe_letters_prefix, model_shards_used(model));
    for (size_t i = 0; i < model->shard_count; i++) {
        const struct model_shard *shard = &model->shards[i];
        if (shard->primary == MODEL_NOBODY)
            continue;
        buffer_printf(
            out, "%s%u=%.8s", before, shard->number, model->nodes[shard->primary]->id.text);
        before = ",";
    }
    buffer_terminate(out);
}

/* `text` follows the prefix. The numbers ascend, so no two shards get the same one. */
static void probe_letters_take_name(struct model *model, const char *text)
{
    struct model_shard_number numbers[LETTERS_SHARDS_MAX];
    size_t count = 0;
    unsigned used;
    int len;
    if (sscanf(text, "%5u%n", &used, &len) != 1 || used > MODEL_NODES_MAX)
        return;
    for (text += len; *text != '\0'; text += len, count++) {
        struct model_shard_number *one = &numbers[count];
        if (count == LETTERS_SHARDS_MAX ||
            sscanf(text, "%*1[:,]%5u=%8[0-9a-f]%n", &one->number, one->node, &len) != 2 ||
            one->number >= MODEL_NODES_MAX || (count > 0 && one->number <= one[-1].number))
            return;
    }
    model_shards_offer(model, used, numbers, count);
}

void probe_letters_take(struct model *model, struct bytes client_list, const char *user)
{
    struct peer_console peer;
    while (peer_console_next(&client_list, probe_letters_prefix, user, &peer)) {
        if (!peer.trusted)
            continue;
        char *text = memory_copy_as_text(peer.name.data, peer.name.len);
        probe_letters_take_name(model, text + sizeof probe_letters_prefix - 1);
        free(text);
    }
}
