#include "console/model/replay.h"

#include "common/memory.h"
#include "common/number.h"
#include "console/client/client.h"
#include "console/model/build.h"
#include "console/model/merge.h"
#include "console/model/shards.h"
#include <stdlib.h>

enum {
    BEFORE_MS = 180000, /* how much is read before the moment that is shown */
    NEAR_MS = 30000,    /* for a shorter step forward, reading just continues */
};

struct replay {
    struct model *model;
    struct recording *recording;
    struct recording_reader *reader;
    int64_t at;    /* 0: nowhere yet */
    int64_t fresh; /* for how many milliseconds answers counted as fresh in the last merge */
};

struct replay *replay_new(
    struct client *client, struct recording *recording, const struct model *live)
{
    struct replay *replay = memory_alloc_zeroed(1, sizeof *replay);
    replay->model = model_new(client, NULL, 0, NULL);
    replay->recording = recording;
    if (live != NULL)
        model_shards_copy_letters(replay->model, live);
    return replay;
}

void replay_free(struct replay *replay)
{
    if (replay == NULL)
        return;
    recording_reader_free(replay->reader);
    model_free(replay->model);
    free(replay);
}

struct model *replay_model(struct replay *replay)
{
    return replay->model;
}

/* The node at the address. It is added if the model doesn't know it yet. */
static int replay_find_node(struct model *model, const char *address)
{
    static const struct node_id unknown;
    struct address parsed;
    struct error error;
    if (!address_parse(bytes_of(address), &parsed, &error))
        return MODEL_NOBODY;
    int node = model_find_address(model, &parsed);
    if (node == MODEL_NOBODY && model->node_count < MODEL_NODES_MAX) {
        node = model_build_add(model, &unknown, &parsed);
        model->nodes[node]->seed = true;
    }
    return node;
}

/* The number before the first space. *rest: what follows it. */
static int64_t replay_number(struct bytes text, struct bytes *rest)
{
    const char *blank = text.len > 0 ? memchr(text.data, ' ', text.len) : NULL;
    struct bytes digits = { text.data, blank != NULL ? (size_t)(blank - text.data) : text.len };
    int64_t number = 0;
    number_parse(digits, &number);
    *rest = blank != NULL ? (struct bytes){ blank + 1, text.len - digits.len - 1 }
                          : (struct bytes){ "", 0 };
    return number;
}

static void replay_take_from_node(
    struct model *model, int node, const struct recording_entry *entry)
{
    struct bytes rest;
    char why[sizeof model->nodes[node]->trouble];
    int64_t contact;
    switch (entry->kind) {
    case RECORDING_PING:
        model->nodes[node]->latency_us = replay_number(entry->text, &rest);
        model->nodes[node]->says_misconf = bytes_is(rest, "MISCONF");
        break;
    case RECORDING_CLUSTER_NODES:
        model_build_view(model, node, entry->text, entry->wall, entry->wall);
        break;
    case RECORDING_CLUSTER_INFO:
        model_build_cluster_info(model, node, entry->text);
        break;
    case RECORDING_INFO:
        model_build_info(model, node, entry->text, entry->wall);
        break;
    case RECORDING_CLIENT_COMMANDS:
        model->nodes[node]->client_commands = replay_number(entry->text, &rest);
        break;
    case RECORDING_ANNOUNCED:
        model->nodes[node]->at_announced = (enum model_announced)replay_number(entry->text, &rest);
        break;
    case RECORDING_FOREIGN_KEYS:
        model->nodes[node]->has_foreign_keys = replay_number(entry->text, &rest) != 0;
        break;
    case RECORDING_SHARDS:
        model_shards_add_lost(model, entry->text);
        break;
    case RECORDING_SETTINGS:
        setting_read_all(&model->nodes[node]->settings, entry->text);
        break;
    case RECORDING_OTHER_SETTINGS:
        model->nodes[node]->other_settings.len = 0;
        buffer_append(&model->nodes[node]->other_settings, entry->text.data, entry->text.len);
        break;
    case RECORDING_USERS:
        model->nodes[node]->users.len = 0;
        buffer_append(&model->nodes[node]->users, entry->text.data, entry->text.len);
        break;
    case RECORDING_JOBS:
        model_build_jobs(&model->nodes[node]->figures, entry->text);
        break;
    case RECORDING_CONTACT:
        model_build_contact(model, node, entry->wall);
        break;
    case RECORDING_TROUBLE:
        contact = replay_number(entry->text, &rest);
        snprintf(why, sizeof why, "%.*s", BYTES_SHOWN(rest, sizeof why - 1));
        if (contact >= MODEL_CLIENTS_FULL && contact <= MODEL_OTHER_NODE)
            model_build_trouble(model, node, (enum model_contact)contact, why, entry->wall);
        break;
    default:
        break;
    }
}

static void replay_take(struct replay *replay, const struct recording_entry *entry)
{
    struct model *model = replay->model;
    struct bytes rest;
    if (entry->kind == RECORDING_MERGE) {
        replay->fresh = replay_number(entry->text, &rest);
        model_merge(model, entry->wall, entry->wall, replay->fresh, NULL);
    } else if (entry->kind == RECORDING_ROUND) {
        if (model->rounds++ == 0) /* there is no verdict before the first round */
            model_merge(model, entry->wall, entry->wall, replay->fresh, NULL);
        model_shards_sample(model);
    } else {
        int node = replay_find_node(model, entry->address);
        if (node != MODEL_NOBODY)
            replay_take_from_node(model, node, entry);
    }
}

int64_t replay_go_to(struct replay *replay, int64_t wall)
{
    struct recording_entry entry;
    int64_t begin = recording_begin(replay->recording), end = recording_end(replay->recording);
    wall = wall < begin ? begin : wall > end ? end : wall;
    if (replay->at == 0 || wall < replay->at || wall - replay->at > NEAR_MS) {
        recording_reader_free(replay->reader);
        replay->reader = recording_read_from(replay->recording, wall - BEFORE_MS);
        model_build_clear(replay->model);
    }
    while (recording_next(replay->reader, wall, &entry))
        replay_take(replay, &entry);
    /* Before all nodes have answered there is nothing to see. */
    while (replay->model->rounds == 0 && recording_next(replay->reader, end, &entry)) {
        replay_take(replay, &entry);
        wall = entry.wall;
    }
    return replay->at = wall;
}
