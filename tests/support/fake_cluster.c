#include "tests/support/fake_cluster.h"

#include "common/memory.h"
#include "console/model/build.h"
#include "console/model/merge.h"
#include <criterion/criterion.h>
#include <stdio.h>

const char *fake_cluster_id(int node)
{
    static char ids[FAKE_NODES_MAX][NODE_ID_LEN + 1];
    snprintf(ids[node], sizeof ids[node], "%040x", 0xa00 + node);
    return ids[node];
}

int fake_cluster_add(struct model *model, const char *ip, int port)
{
    static const struct node_id none;
    struct address address = { .port = (uint16_t)port };
    snprintf(address.ip, sizeof address.ip, "%s", ip);
    int index = model_build_add(model, &none, &address);
    model->nodes[index]->seed = true;
    return index;
}

/* Gives the model a node's replies to CLUSTER NODES and INFO. */
static void fake_cluster_reply(
    struct model *model, int index, const char *cluster_nodes, const char *info)
{
    cr_assert(model_build_view(model, index, bytes_of(cluster_nodes), 1000, 1700000000000), "%s",
        model->nodes[index]->trouble);
    model_build_cluster_info(model, index, BYTES("cluster_state:ok\r\n"));
    model_build_info(model, index, bytes_of(info), 1000);
}

int fake_cluster_add_empty(struct model *model, int node, const char *ip, int port)
{
    char line[200];
    int index = fake_cluster_add(model, ip, port);
    snprintf(line, sizeof line, "%s :%d@%d myself,master - 0 0 0 connected\n",
        fake_cluster_id(node), port, port + 10000);
    fake_cluster_reply(model, index, line, "used_memory:1\r\n");
    return index;
}

void fake_cluster_update(struct model *model)
{
    enum { LATER_MS = 20000, FRESH_MS = 60000 };
    model->rounds = 1;
    model_merge(model, 1000, 1700000000000, FRESH_MS, NULL);
    model_merge(model, 1000 + LATER_MS, 1700000000000 + LATER_MS, FRESH_MS, NULL);
}

const struct finding *fake_cluster_finding(const struct model *model, const char *kind)
{
    for (size_t i = 0; i < model->findings.count; i++)
        if (strcmp(model->findings.items[i]->row->name, kind) == 0)
            return model->findings.items[i];
    return NULL;
}

void fake_cluster_silence(struct model *model, int port)
{
    model_build_trouble(model, fake_cluster_find(model, port), MODEL_PORT_CLOSED,
        "127.0.0.1: Connection refused", 1000);
    fake_cluster_update(model);
}

void fake_cluster_kill(struct model *model, int port)
{
    int index = fake_cluster_find(model, port);
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_view_line *line = i != index ? model_find_line(model, i, index) : NULL;
        if (line != NULL)
            ((struct model_view_node *)(uintptr_t)line->node)->connected = false;
    }
    fake_cluster_silence(model, port);
}

void fake_cluster_report_failed(struct model *model, int port, bool failed)
{
    const struct model_view_line *line =
        model_find_line(model, fake_cluster_find(model, 7003), fake_cluster_find(model, port));
    struct model_view_node *node = (struct model_view_node *)(uintptr_t)line->node;
    node->flags = failed ? node->flags | NODE_FAIL : node->flags & ~(unsigned)NODE_FAIL;
}

void fake_cluster_say(struct model *model, int port, const char *info)
{
    model_build_info(model, fake_cluster_find(model, port), bytes_of(info), 1000);
}

void fake_cluster_set_saving(
    struct model *model, int port, const char *save, const char *appendonly)
{
    struct model_settings *settings = &model->nodes[fake_cluster_find(model, port)]->settings;
    setting_keep(settings, BYTES("save"), bytes_of(save));
    setting_keep(settings, BYTES("appendonly"), bytes_of(appendonly));
}

void fake_cluster_say_keys(struct model *model, int port, unsigned slot, int32_t keys)
{
    struct model_node *node = model->nodes[fake_cluster_find(model, port)];
    node->strays = memory_copy(&(struct model_stray){ (uint16_t)slot, keys }, sizeof *node->strays);
    node->stray_count = node->stray_capacity = 1;
    slot_set_add(&node->counted, slot);
}

void fake_cluster_create(struct model *model, const char *slots_7001, const char *slots_7003)
{
    static const char *const roles[] = { "master", "master", "master", "slave", "slave" };
    const char *slots[] = { slots_7001, "5461-10922", slots_7003, "", "" };
    static const char *const infos[] = {
        "master_repl_offset:100\r\nused_memory_dataset:5461000\r\ndb0:keys=5461,expires=0\r\n",
        "master_repl_offset:100\r\n",
        "master_repl_offset:100\r\n",
        "master_link_status:up\r\nslave_repl_offset:90\r\ndb0:keys=5461,expires=0\r\n",
        "master_link_status:up\r\nslave_repl_offset:99\r\ndb0:keys=5461,expires=0\r\n",
    };
    for (int viewer = 0; viewer < 5; viewer++) {
        struct buffer text = {};
        for (int i = 0; i < 5; i++) {
            bool own = i == viewer;
            const char *bracket = strchr(slots[i], '[');
            int shown = own || bracket == NULL ? (int)strlen(slots[i]) : (int)(bracket - slots[i]);
            while (shown > 0 && slots[i][shown - 1] == ' ')
                shown--;
            buffer_printf(&text, "%s 127.0.0.1:%d@%d %s%s %s 0 1700000000000 %d connected%s%.*s\n",
                fake_cluster_id(i), 7001 + i, 17001 + i, own ? "myself," : "", roles[i],
                i >= 3 ? fake_cluster_id(0) : "-", i >= 3 ? 1 : i + 1, shown > 0 ? " " : "", shown,
                slots[i]);
        }
        buffer_terminate(&text);
        fake_cluster_reply(
            model, fake_cluster_add(model, "127.0.0.1", 7001 + viewer), text.data, infos[viewer]);
        buffer_free(&text);
    }
    fake_cluster_update(model);
    cr_assert_eq(model->node_count, 5);
}

int fake_cluster_find(struct model *model, int port)
{
    struct error error;
    char name[8];
    snprintf(name, sizeof name, "%d", port);
    return model_find_node(model, bytes_of(name), &error);
}
