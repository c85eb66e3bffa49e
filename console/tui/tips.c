#include "console/tui/tips.h"

#include "console/tui/app.h"
#include "console/tui/past.h"
#include "console/tui/tasks.h"
#include <stdio.h>
#include <stdlib.h>

enum { TIPS = 3, TIPS_EVENT_ROWS = 2, TIPS_LABEL = 16 };

static const struct {
    const char *what, *how;
    const char *behind; /* the rest of `how`, after the name of a node; NULL: none is named */
    enum model_event_kind done; /* shows that the user has tried it */
    bool only_demo;             /* nobody should try it with data that matters */
} tips[TIPS] = {
    { "Move slots", "press 2, mark with Space and arrows, then r", NULL, MODEL_EVENT_SLOTS },
    { "Fail over", "f on a primary: its replica takes over", NULL, MODEL_EVENT_FAILOVER },
    { "Stop a node", ":call --at ", " shutdown nosave, then watch", MODEL_EVENT_NODE_LOST, true },
};

static bool tips_are_welcome(const struct tui *tui)
{
    const struct model *model = tui->model;
    if (tui->commands == NULL || past_is_shown(tui->past) || model->verdict.level != MODEL_OK ||
        model->shard_count == 0)
        return false;
    for (size_t i = 0; i < model->node_count; i++)
        if (strncmp(model->nodes[i]->address.ip, "127.", 4) != 0)
            return false;
    return true;
}

/* Whether this is the cluster of `make demo`, which names the port of a node. */
static bool tips_is_demo(const struct model *model)
{
    const char *port = getenv("SLOTCTL_DEMO_PORT");
    for (size_t i = 0; port != NULL && i < model->node_count; i++)
        if (strtol(port, NULL, 10) == model->nodes[i]->address.port)
            return true;
    return false;
}

static bool tips_has_happened(const struct tui *tui, enum model_event_kind kind)
{
    const struct model_log *log = &tui->model->log;
    const struct model_event *event;
    for (unsigned i = 0; kind == MODEL_EVENT_SLOTS && i < tasks_count(tui->tasks); i++)
        if (tasks_at(tui->tasks, i)->kind == PLAN_RESHARD) /* its slots aren't logged one by one */
            return true;
    for (size_t ago = 0; (event = model_log_at(log, ago)) != NULL; ago++)
        if (event->kind == kind)
            return true;
    return false;
}

/* The last primary: it isn't the one that the user has named to connect to. */
static const char *tips_victim(const struct model *model, char *name, size_t size)
{
    int primary = model->shards[model->shard_count - 1].primary;
    return primary != MODEL_NOBODY ? model_node_name(model, primary, name, size) : "NODE";
}

int tips_draw(struct tui *tui, struct area area)
{
    int left[TIPS], count = 0;
    char name[64];
    if (!tips_are_welcome(tui))
        return 0;
    for (int i = 0; i < TIPS; i++)
        if (!tips_has_happened(tui, tips[i].done) &&
            (!tips[i].only_demo || tips_is_demo(tui->model)))
            left[count++] = i;
    int rows = count > 0 ? count + 1 : 0;
    if (rows + TIPS_EVENT_ROWS > area.rows)
        return 0;
    struct area place = area_rows(area, area.rows - rows, rows);
    draw_text(place, 0, 1, theme_style(ROLE_STRONG), "Try it out");
    for (int i = 0; i < count; i++) {
        const char *behind = tips[left[i]].behind;
        draw_text(place, i + 1, 1, theme_style(ROLE_TEXT), tips[left[i]].what);
        draw_format(place, i + 1, TIPS_LABEL, theme_style(ROLE_DIM), "%s%s%s", tips[left[i]].how,
            behind != NULL ? tips_victim(tui->model, name, sizeof name) : "",
            behind != NULL ? behind : "");
    }
    return rows;
}
