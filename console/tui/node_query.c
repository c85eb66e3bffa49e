#include "console/tui/node_query.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/tui/app.h"
#include <stdio.h>
#include <stdlib.h>

struct node_query {
    struct tui *tui;
    const char *const (*commands)[NODE_QUERY_WORDS];
    int64_t interval;
    struct node_answer **answers; /* owned, as is each answer */
    size_t count, capacity;
    uint64_t changes;
};

struct node_query *node_query_new(struct tui *tui,
    const char *const commands[NODE_QUERY_COMMANDS][NODE_QUERY_WORDS], int64_t interval_ms)
{
    struct node_query *query = memory_alloc_zeroed(1, sizeof *query);
    query->tui = tui;
    query->commands = commands;
    query->interval = interval_ms;
    return query;
}

static void node_query_drop(struct node_query *query, size_t index)
{
    struct node_answer *answer = query->answers[index];
    client_node_free(answer->connection);
    for (int i = 0; i < NODE_QUERY_COMMANDS; i++)
        freeReplyObject(answer->questions[i].reply);
    free(answer);
    query->answers[index] = query->answers[--query->count];
    query->changes++;
}

void node_query_free(struct node_query *query)
{
    while (query->count > 0)
        node_query_drop(query, query->count - 1);
    free(query->answers);
    free(query);
}

static void node_query_answered(void *context, struct client_answer *reply)
{
    struct node_question *question = context;
    struct node_answer *answer = question->answer;
    question->waits = false;
    answer->query->changes++;
    if (reply->result == CLIENT_ANSWERED && !reply_is_error(reply->reply)) {
        freeReplyObject(question->reply);
        question->reply = client_answer_take(reply);
        question->answered_at = client_now();
    } else {
        text_print(answer->error, sizeof answer->error, "%s",
            reply->error != NULL ? reply->error : "no answer");
    }
    tui_redraw(answer->query->tui);
}

static void node_query_ask(struct node_answer *answer)
{
    const char *const(*commands)[NODE_QUERY_WORDS] = answer->query->commands;
    answer->asked_at = client_now();
    answer->error[0] = '\0';
    for (int i = 0; i < NODE_QUERY_COMMANDS && commands[i][0] != NULL; i++) {
        struct node_question *question = &answer->questions[i];
        struct bytes argv[NODE_QUERY_WORDS];
        size_t argc = 0;
        while (argc < NODE_QUERY_WORDS && commands[i][argc] != NULL) {
            argv[argc] = bytes_of(commands[i][argc]);
            argc++;
        }
        question->answer = answer;
        question->waits = true;
        client_node_send(answer->connection, argv, argc, 0, node_query_answered, question);
    }
}

static bool node_query_waits(const struct node_answer *answer)
{
    for (int i = 0; i < NODE_QUERY_COMMANDS; i++)
        if (answer->questions[i].waits)
            return true;
    return false;
}

static struct node_answer *node_query_find(const struct node_query *query, const struct node_id *id)
{
    for (size_t i = 0; i < query->count; i++)
        if (node_id_equal(&query->answers[i]->id, id))
            return query->answers[i];
    return NULL;
}

static struct node_answer *node_query_add(struct node_query *query, const struct model_node *node)
{
    struct node_answer *answer = memory_alloc_zeroed(1, sizeof *answer);
    MEMORY_RESERVE(query->answers, query->capacity, query->count + 1);
    query->answers[query->count++] = answer;
    answer->query = query;
    answer->id = node->id;
    answer->connection = client_node_new(query->tui->client, &node->address);
    client_node_name(answer->connection);
    return answer;
}

void node_query_run(struct node_query *query)
{
    const struct model *model = query->tui->model;
    int64_t now = client_now();
    for (size_t i = query->count; i-- > 0;)
        if (model_find_id(model, &query->answers[i]->id) == MODEL_NOBODY)
            node_query_drop(query, i);
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node_id_is_set(&node->id))
            continue;
        struct node_answer *answer = node_query_find(query, &node->id);
        if (answer == NULL)
            answer = node_query_add(query, node);
        model_node_name(model, (int)i, answer->name, sizeof answer->name);
        if (node_query_waits(answer) ||
            (answer->asked_at != 0 && now - answer->asked_at < query->interval))
            continue;
        client_node_set_address(answer->connection, &node->address);
        node_query_ask(answer);
    }
}

uint64_t node_query_changes(const struct node_query *query)
{
    return query->changes;
}

void node_query_repeat(struct node_query *query)
{
    for (size_t i = 0; i < query->count; i++)
        if (!node_query_waits(query->answers[i]))
            node_query_ask(query->answers[i]);
}

size_t node_query_count(const struct node_query *query)
{
    return query->count;
}

const struct node_answer *node_query_at(const struct node_query *query, size_t index)
{
    return query->answers[index];
}

struct client_node *node_query_connection(
    const struct node_query *query, const struct node_id *node)
{
    const struct node_answer *answer = node_query_find(query, node);
    return answer != NULL ? answer->connection : NULL;
}

bool node_query_has_answers(const struct node_query *query)
{
    for (size_t i = 0; i < query->count; i++)
        if (query->answers[i]->questions[0].reply != NULL)
            return true;
    return false;
}

int node_query_draw_errors(const struct node_query *query, struct area area, int row)
{
    const struct node_answer *first = NULL;
    size_t failed = 0;
    for (size_t i = 0; i < query->count; i++) {
        if (query->answers[i]->error[0] == '\0')
            continue;
        first = first == NULL ? query->answers[i] : first;
        failed++;
    }
    if (failed == 0)
        return 0;
    char text[sizeof first->error + 80];
    text_print(
        text, sizeof text, "no data from %zu of %zu nodes: %s", failed, query->count, first->error);
    draw_shortened(area, row, 1, area.cols - 1, theme_style(ROLE_WARN_TEXT), text);
    return 1;
}
