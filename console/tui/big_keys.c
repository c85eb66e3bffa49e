/* The names are visited with a fixed stride, wrapping around, which reaches each of them once. The
 * array of names is a copy, because the one in key_names changes when a key is deleted. */
#include "console/tui/big_keys.h"

#include "common/memory.h"
#include "common/slot.h"
#include "common/text.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/tui/app.h"
#include <stdlib.h>

enum {
    WINDOW = 16,      /* requests in flight per primary */
    SHOWN_MS = 3000,  /* it pauses this long after it was last shown */
    CHANGED_MS = 500, /* between two calls of `changed` */
};

struct big_key {
    struct bytes name;
    int64_t memory;
};

/* A request in flight. */
struct big_keys_question {
    struct big_keys_question *next, **previous;
    struct big_keys *keys;
    struct bytes name;
};

struct big_keys {
    struct tui *tui;
    struct bytes *names; /* owned; the texts belong to key_names */
    size_t total;
    size_t step, at; /* at: the next name */
    size_t asked, answered, failed;
    struct connections connections;
    struct big_keys_question *questions;  /* owned */
    struct big_key found[BIG_KEYS_SHOWN]; /* the biggest first */
    int count;
    int64_t shown_at, changed_at; /* client_now() */
    char trouble[160];
    void (*changed)(void *context);
    void *context;
};

static size_t big_keys_common_divisor(size_t a, size_t b)
{
    return b == 0 ? a : big_keys_common_divisor(b, a % b);
}

struct big_keys *big_keys_start(struct tui *tui, const struct key_names *names, size_t first,
    size_t end, void (*changed)(void *context), void *context)
{
    struct big_keys *keys = memory_alloc_zeroed(1, sizeof *keys);
    keys->tui = tui;
    keys->total = end - first;
    keys->names = memory_alloc((keys->total + 1) * sizeof *keys->names);
    for (size_t i = 0; i < keys->total; i++)
        keys->names[i] = key_names_at(names, first + i);
    keys->step = keys->total * 5 / 8 + 1;
    while (keys->total > 0 && big_keys_common_divisor(keys->step, keys->total) != 1)
        keys->step++;
    keys->changed = changed;
    keys->context = context;
    return keys;
}

static void big_keys_free_question(struct big_keys_question *question)
{
    *question->previous = question->next;
    if (question->next != NULL)
        question->next->previous = question->previous;
    free(question);
}

void big_keys_free(struct big_keys *keys)
{
    if (keys == NULL)
        return;
    connections_close(&keys->connections);
    while (keys->questions != NULL)
        big_keys_free_question(keys->questions);
    free(keys->names);
    free(keys);
}

static void big_keys_keep(struct big_keys *keys, struct bytes name, int64_t memory)
{
    int at = keys->count;
    if (at == BIG_KEYS_SHOWN && memory <= keys->found[at - 1].memory)
        return;
    at = at == BIG_KEYS_SHOWN ? at - 1 : keys->count++;
    for (; at > 0 && keys->found[at - 1].memory < memory; at--)
        keys->found[at] = keys->found[at - 1];
    keys->found[at] = (struct big_key){ name, memory };
}

static void big_keys_ask(struct big_keys *keys);

/* A key that is gone uses no memory, and its answer is nil. */
static void big_keys_on_answer(void *context, struct client_answer *answer)
{
    struct big_keys_question *question = context;
    struct big_keys *keys = question->keys;
    keys->answered++;
    if (answer->error != NULL) {
        keys->failed++;
        text_print(keys->trouble, sizeof keys->trouble, "%s", answer->error);
    } else if (answer->reply->type == REDIS_REPLY_INTEGER) {
        big_keys_keep(keys, question->name, answer->reply->integer);
    }
    big_keys_free_question(question);
    big_keys_ask(keys);
    if (keys->answered == keys->total || client_now() - keys->changed_at >= CHANGED_MS) {
        keys->changed_at = client_now();
        keys->changed(keys->context);
    }
}

static void big_keys_ask_next(struct big_keys *keys)
{
    struct bytes argv[] = { BYTES("MEMORY"), BYTES("USAGE"), keys->names[keys->at] };
    const struct model *model = keys->tui->live;
    int owner = model->slots[slot_of_key(argv[2])].owner;
    keys->at = (keys->at + keys->step) % keys->total;
    keys->asked++;
    if (owner == MODEL_NOBODY) {
        keys->answered++;
        keys->failed++;
        text_print(keys->trouble, sizeof keys->trouble, "no node serves their slots");
        return;
    }
    struct big_keys_question *question = memory_alloc(sizeof *question);
    *question = (struct big_keys_question){ keys->questions, &keys->questions, keys, argv[2] };
    if (keys->questions != NULL)
        keys->questions->previous = &question->next;
    keys->questions = question;
    model->nodes[owner]->own_requests++;
    client_node_send(connections_get_database(&keys->connections, keys->tui->client,
                         &model->nodes[owner]->address, keys->tui->database),
        argv, 3, 0, big_keys_on_answer, question);
}

static void big_keys_ask(struct big_keys *keys)
{
    size_t window = WINDOW * (keys->tui->model->shard_count + 1);
    while (client_now() - keys->shown_at < SHOWN_MS && keys->asked < keys->total &&
           keys->asked - keys->answered < window)
        big_keys_ask_next(keys);
}

void big_keys_go_on(struct big_keys *keys)
{
    keys->shown_at = client_now();
    big_keys_ask(keys);
}

/* Existing rows keep what is known about their keys. */
void big_keys_read(
    const struct big_keys *keys, const struct key_names *names, struct key_tree *tree)
{
    int before_count = tree->count;
    struct key_tree_row *before = memory_alloc((size_t)before_count * sizeof *before + 1);
    for (int i = 0; i < before_count; i++)
        before[i] = tree->rows[i];
    key_tree_clear(tree, names);
    for (int i = 0; i < keys->count; i++) {
        size_t name = key_names_find(names, keys->found[i].name);
        struct key_tree_row row = { .first = name, .count = 1, .ttl = -2 };
        if (name == key_names_count(names) ||
            !bytes_equal(key_names_at(names, name), keys->found[i].name))
            continue; /* it was deleted */
        for (int b = 0; b < before_count; b++)
            if (before[b].first == name && before[b].type[0] != '\0')
                row = before[b];
        row.memory = keys->found[i].memory;
        key_tree_add(tree, &row);
    }
    free(before);
}

void big_keys_progress(const struct big_keys *keys, size_t *measured, size_t *total)
{
    *measured = keys->answered - keys->failed;
    *total = keys->total;
}

const char *big_keys_trouble(const struct big_keys *keys)
{
    return keys->trouble;
}
