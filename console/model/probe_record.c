#include "console/model/probe_record.h"

#include "console/client/client.h"
#include "console/model/build.h"
#include "console/model/probe_state.h"
#include <stdio.h>

enum { SETTINGS_KEPT_MS = 120000 /* between two recorded sets of directives, see replay.c */ };

void probe_choose_kept(struct model_probe *probe, bool settings)
{
    const struct probing *probing = probe->probing;
    int64_t now = probe->started;
    if (probing->recording == NULL)
        return;
    int64_t spacing = recording_spacing(probing->recording, probing->model->node_count);
    bool directives = settings && (spacing == 0 || probe->settings_kept_at == 0 ||
                                      now - probe->settings_kept_at >= SETTINGS_KEPT_MS);
    probe->kept = directives || probe->kept_at == 0 || now - probe->kept_at >= spacing;
    if (probe->kept)
        probe->kept_at = now;
    if (directives)
        probe->settings_kept_at = now;
}

static bool probe_is_recorded(const struct model_probe *probe)
{
    return probe->probing->recording != NULL &&
           (probe->kept || probe->probing->model->cluster_changed);
}

void probe_record(const struct model_probe *probe, enum recording_kind kind, struct bytes text)
{
    char address[ADDRESS_TEXT_MAX];
    if (!probe_is_recorded(probe))
        return;
    address_format(address, &probe->node->address);
    recording_add(probe->probing->recording, kind, address, client_wall_clock(), text);
}

void probe_record_number(
    const struct model_probe *probe, enum recording_kind kind, int64_t number, const char *text)
{
    char all[500];
    snprintf(all, sizeof all, "%lld%s%.400s", (long long)number, text[0] != '\0' ? " " : "", text);
    probe_record(probe, kind, bytes_of(all));
}

static bool probe_has_lost_node(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->contact >= MODEL_NO_ANSWER)
            return true;
    return false;
}

/* Pong times matter only for nodes that don't answer. If all nodes answer and space is short, the
 * times are made equal, so that the views of all nodes compress well. */
void probe_record_view(struct model_probe *probe, struct bytes text)
{
    const struct probing *probing = probe->probing;
    struct buffer even = {};
    if (!probe_is_recorded(probe))
        return;
    if (recording_spacing(probing->recording, probing->model->node_count) > 0 &&
        !probe_has_lost_node(probing->model)) {
        model_view_even_times(text, client_wall_clock(), &even);
        text = buffer_bytes(&even);
    }
    probe_record(probe, RECORDING_CLUSTER_NODES, text);
    buffer_free(&even);
}

/* If space is short, only what the model reads is kept. */
void probe_record_info(const struct model_probe *probe, struct bytes text)
{
    const struct probing *probing = probe->probing;
    struct buffer cut = {};
    if (!probe_is_recorded(probe))
        return;
    if (recording_spacing(probing->recording, probing->model->node_count) > 0) {
        model_build_cut_info(text, &cut);
        text = buffer_bytes(&cut);
    }
    probe_record(probe, RECORDING_INFO, text);
    buffer_free(&cut);
}

void probe_record_settings(const struct model_probe *probe)
{
    struct buffer text = {};
    setting_write_all(&probe->node->settings, &text);
    probe_record(probe, RECORDING_SETTINGS, buffer_bytes(&text));
    if (probe->node->other_settings.len > 0)
        probe_record(probe, RECORDING_OTHER_SETTINGS, buffer_bytes(&probe->node->other_settings));
    if (probe->node->users.len > 0)
        probe_record(probe, RECORDING_USERS, buffer_bytes(&probe->node->users));
    buffer_free(&text);
}

void probe_keep_settings(struct model_probe *probe)
{
    probe->kept = true;
    probe->settings_kept_at = probe->started;
}
