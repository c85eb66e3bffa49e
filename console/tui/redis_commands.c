/* Names come from COMMAND LIST, which Redis has had since 7.0, without those of subcommands;
 * details of one command at a time from COMMAND DOCS, and the last few are kept. */
#include "console/tui/redis_commands.h"

#include "common/memory.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/tui/app.h"
#include <stdio.h>
#include <stdlib.h>

enum { REDIS_NAMES_MAX = 1000, REDIS_DOCS = 8 };

struct doc_slot {
    char name[COMMAND_NAME_MAX];
    bool known; /* a node has described it */
    struct command_doc doc;
};

struct redis_commands {
    struct tui *tui;
    struct client_node *node;        /* owned; NULL: nothing was asked yet */
    char (*names)[COMMAND_NAME_MAX]; /* owned; REDIS_NAMES_MAX of them */
    size_t count;
    bool waits;            /* for an answer to COMMAND DOCS about the newest */
    struct doc_slot *docs; /* owned; REDIS_DOCS of them */
    unsigned newest;
};

struct redis_commands *redis_commands_new(struct tui *tui)
{
    struct redis_commands *commands = memory_alloc_zeroed(1, sizeof *commands);
    commands->tui = tui;
    return commands;
}

void redis_commands_free(struct redis_commands *commands)
{
    client_node_free(commands->node);
    free(commands->names);
    free(commands->docs);
    free(commands);
}

static void redis_commands_take_names(void *context, struct client_answer *answer)
{
    struct redis_commands *commands = context;
    const redisReply *reply = answer->reply;
    struct bytes text;
    if (answer->result != CLIENT_ANSWERED)
        return;
    commands->count = 0;
    for (size_t i = 0; i < reply->elements && commands->count < REDIS_NAMES_MAX; i++)
        if (reply_text(reply->element[i], &text) && memchr(text.data, '|', text.len) == NULL)
            commands->count += command_name_read(text, commands->names[commands->count]);
    tui_redraw(commands->tui);
}

void redis_commands_prepare(struct redis_commands *commands)
{
    const struct model *model = commands->tui->live;
    int node = model != NULL ? model_any_node(model) : MODEL_NOBODY;
    if (commands->count > 0 || node == MODEL_NOBODY)
        return;
    if (commands->node == NULL) {
        commands->names = memory_alloc_zeroed(REDIS_NAMES_MAX, sizeof *commands->names);
        commands->docs = memory_alloc_zeroed(REDIS_DOCS, sizeof *commands->docs);
        commands->node = client_node_new(commands->tui->client, &model->nodes[node]->address);
        client_node_name(commands->node);
    }
    client_node_set_address(commands->node, &model->nodes[node]->address);
    client_node_send_words(
        commands->node, 0, redis_commands_take_names, commands, "COMMAND", "LIST", NULL);
}

const char *redis_commands_name(const struct redis_commands *commands, size_t index)
{
    return index < commands->count ? commands->names[index] : NULL;
}

bool redis_commands_has(const struct redis_commands *commands, struct bytes name)
{
    for (size_t i = 0; i < commands->count; i++)
        if (bytes_is(name, commands->names[i]))
            return true;
    return false;
}

static void redis_commands_take_doc(void *context, struct client_answer *answer)
{
    struct redis_commands *commands = context;
    struct doc_slot *newest = &commands->docs[commands->newest];
    commands->waits = false;
    if (answer->result == CLIENT_ANSWERED)
        newest->known = command_doc_read(answer->reply, &newest->doc);
    else
        newest->name[0] = '\0'; /* will be requested again */
    tui_redraw(commands->tui);
}

const struct command_doc *redis_commands_doc(struct redis_commands *commands, const char *name)
{
    for (unsigned i = 0; commands->docs != NULL && i < REDIS_DOCS; i++)
        if (strcmp(commands->docs[i].name, name) == 0)
            return commands->docs[i].known ? &commands->docs[i].doc : NULL;
    if (commands->node == NULL || commands->waits)
        return NULL;
    commands->newest = (commands->newest + 1) % REDIS_DOCS;
    struct doc_slot *slot = &commands->docs[commands->newest];
    snprintf(slot->name, sizeof slot->name, "%s", name);
    slot->known = false;
    commands->waits = true;
    client_node_send_words(
        commands->node, 0, redis_commands_take_doc, commands, "COMMAND", "DOCS", name, NULL);
    return NULL;
}
