/* A sample is a list of steps. Each step makes the timer fire when the next one can begin. */
#include "console/model/load_sample.h"

#include "common/memory.h"
#include "common/text.h"
#include "common/words.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/model/hot_keys.h"
#include "console/model/key_count.h"
#include "console/model/permission.h"
#include "console/model/poll.h"
#include "console/model/slot_load.h"
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum {
    PART_COMMANDS =
        250, /* a client may send a burst for one key: several parts show that it persists */
    PART_MS = 250,
    PAUSE_MS = 150,
    COMMANDS_MAX = 4 * PART_COMMANDS,
    COMMANDS_LEAST = 500, /* fewer are not significant */
    AGAIN_MS = 60000,
    MONITOR_MS = 60000, /* no longer than AGAIN_MS, so that MONITOR runs once per node */
    READING_MS = 500,   /* minimum time between two readings of the slot load */
    NAME_SIZE = 32,
    WORD_SIZE = 200,
    WORDS = 2,       /* after the name; for nearly all commands, one of them is the first key */
    LINE_SIZE = 600, /* the rest of a line isn't kept: values may be large */
    NAMES_MAX = 64,  /* different commands */
};

/* Words are quoted as in MONITOR's lines, without the quotes around them. */
struct load_command {
    char name[NAME_SIZE];
    char words[WORDS][WORD_SIZE];
    unsigned key; /* which of the words it is, from 1; 0: not known, or it has none */
};

struct load_sample {
    struct model *model;
    struct node_id id; /* of the node being sampled; empty: none */
    struct address address;
    unsigned step;
    int64_t monitor_until; /* client_now(); no HOTKEYS or MONITOR begins after that */
    struct event *timer;
    struct client_node *connection;  /* for MONITOR, and then for COMMAND INFO */
    struct model_key_count *reading; /* of the slot load */
    struct hot_keys *search;         /* with HOTKEYS */
    struct model_load found;         /* by the search; `at` is 0 if MONITOR is needed */
    struct load_command *commands;
    size_t count, part_end;
    char line[LINE_SIZE];
    size_t line_len;
    char names[NAMES_MAX][NAME_SIZE];
    size_t name_count;
};

static void load_sample_wait(struct load_sample *sample, int ms)
{
    struct timeval time = { 0, ms * 1000 };
    event_add(sample->timer, &time);
}

/* --- slot load, on nodes that track it --- */

static void load_sample_slots_read(void *context, unsigned failed)
{
    struct load_sample *sample = context;
    sample->reading = NULL;
    load_sample_wait(sample, 0);
}

static void load_sample_read_slots(struct load_sample *sample)
{
    struct slot_set slots;
    const struct model *model = sample->model;
    int node = model_find_id(model, &sample->id);
    slot_load_outdated(model, READING_MS, READING_MS, &slots);
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        enum slot_load_state state = slot_load_of(model, s).state;
        if (model->slots[s].owner != node || state == SLOT_LOAD_NOT_TOLD || state == SLOT_LOAD_OFF)
            slot_set_remove(&slots, s);
    }
    if (node == MODEL_NOBODY || slot_set_is_empty(&slots))
        load_sample_wait(sample, 0);
    else
        sample->reading =
            model_key_count_start_loads(sample->model, &slots, load_sample_slots_read, sample);
}

/* --- HOTKEYS --- */

static struct model_node *load_sample_node(const struct load_sample *sample)
{
    int node = model_find_id(sample->model, &sample->id);
    return node == MODEL_NOBODY ? NULL : sample->model->nodes[node];
}

static void load_sample_take_hot_keys(void *context, const struct hot_keys_result *result)
{
    struct load_sample *sample = context;
    struct model *model = sample->model;
    int node = model_find_id(model, &sample->id);
    if (result != NULL)
        sample->found = result->load;
    bool is_measured = result != NULL && result->load.obstacle[0] == '\0';
    for (unsigned s = 0; is_measured && node != MODEL_NOBODY && s < SLOT_COUNT; s++)
        if (model->slots[s].owner == node)
            slot_load_keep_commands(model, s, model->nodes[node]->ops * result->shares[s]);
    hot_keys_free(sample->search);
    sample->search = NULL;
    load_sample_wait(sample, 0);
}

static void load_sample_ask_hot_keys(struct load_sample *sample)
{
    if (client_now() >= sample->monitor_until)
        load_sample_wait(sample, 0);
    else
        sample->search = hot_keys_start(
            model_poll_client(sample->model), &sample->address, load_sample_take_hot_keys, sample);
}

/* --- MONITOR --- */

/* Takes the next "word" off the line. False: there is none, or it is cut off. */
static bool load_sample_take_word(const char **line, char *word, size_t size)
{
    const char *start = strchr(*line, '"');
    if (start == NULL)
        return false;
    const char *end = ++start;
    while (*end != '\0' && *end != '"')
        end += *end == '\\' && end[1] != '\0' ? 2 : 1;
    if (*end == '\0')
        return false;
    *line = end + 1;
    if ((size_t)(end - start) < size) {
        memcpy(word, start, (size_t)(end - start));
        word[end - start] = '\0';
    }
    return true;
}

/* "+1700000000.123456 [0 127.0.0.1:50000] "set" "key" "value"" */
static void load_sample_take_line(struct load_sample *sample)
{
    struct model_node *node;
    sample->line[sample->line_len] = '\0';
    sample->line_len = 0;
    bool denied = strncmp(sample->line, "-NOPERM", 7) == 0 ||
                  strncmp(sample->line, "-ERR unknown command", 20) == 0;
    if (denied && (node = load_sample_node(sample)) != NULL)
        permission_keep(node, PERMISSION_MONITOR, true);
    const char *line = strstr(sample->line, "] \"");
    if (line == NULL || sample->count >= sample->part_end)
        return;
    struct load_command *command = &sample->commands[sample->count];
    *command = (struct load_command){ .key = 0 };
    if (!load_sample_take_word(&line, command->name, sizeof command->name))
        return;
    for (int i = 0; i < WORDS && load_sample_take_word(&line, command->words[i], WORD_SIZE); i++) {
    }
    if (++sample->count == sample->part_end)
        load_sample_wait(sample, 0);
}

static void load_sample_take_bytes(void *context, struct bytes bytes)
{
    struct load_sample *sample = context;
    for (size_t i = 0; i < bytes.len; i++)
        if (bytes.data[i] == '\n')
            load_sample_take_line(sample);
        else if (sample->line_len < LINE_SIZE - 1 && bytes.data[i] != '\0')
            sample->line[sample->line_len++] = bytes.data[i];
}

static void load_sample_listen(struct load_sample *sample)
{
    struct bytes argv[] = { BYTES("MONITOR") };
    const struct model_node *node = load_sample_node(sample);
    if (node == NULL || sample->found.at != 0 || permission_is_refused(node, PERMISSION_MONITOR) ||
        client_now() >= sample->monitor_until) {
        load_sample_wait(sample, 0);
        return;
    }
    sample->part_end = sample->count + PART_COMMANDS;
    sample->line_len = 0;
    sample->connection = client_node_new(model_poll_client(sample->model), &sample->address);
    client_node_connect_once(sample->connection);
    client_node_stream(sample->connection, argv, 1, PART_MS, load_sample_take_bytes, NULL, sample);
    load_sample_wait(sample, PART_MS);
}

static void load_sample_pause(struct load_sample *sample)
{
    client_node_free(sample->connection);
    sample->connection = NULL;
    load_sample_wait(sample, sample->found.at != 0 ? 0 : PAUSE_MS);
}

/* --- which words are keys --- */

static void load_sample_find_keys(struct load_sample *sample, const char *name, long long first)
{
    for (size_t i = 0; first >= 1 && first <= WORDS && i < sample->count; i++) {
        struct load_command *command = &sample->commands[i];
        if (strcasecmp(command->name, name) == 0 && command->words[first - 1][0] != '\0')
            command->key = (unsigned)first;
    }
}

/* For each command: its name, arity, flags, and the position of its first key. */
static void load_sample_take_positions(void *context, struct client_answer *answer)
{
    struct load_sample *sample = context;
    const redisReply *reply = answer->reply;
    struct model_node *node = load_sample_node(sample);
    if (node != NULL)
        permission_keep(node, PERMISSION_KEY_POSITIONS, permission_is_denial(reply));
    for (size_t i = 0; answer->error == NULL && i < reply->elements && i < sample->name_count;
        i++) {
        const redisReply *command = reply->element[i];
        if (command->type == REDIS_REPLY_ARRAY && command->elements > 3 &&
            command->element[3]->type == REDIS_REPLY_INTEGER)
            load_sample_find_keys(sample, sample->names[i], command->element[3]->integer);
    }
    load_sample_wait(sample, 0);
}

static void load_sample_add_name(struct load_sample *sample, const char *name)
{
    for (size_t i = 0; i < sample->name_count; i++)
        if (strcasecmp(sample->names[i], name) == 0)
            return;
    if (sample->name_count < NAMES_MAX && name[0] != '\0')
        strcpy(sample->names[sample->name_count++], name);
}

static void load_sample_ask_positions(struct load_sample *sample)
{
    struct bytes argv[2 + NAMES_MAX] = { BYTES("COMMAND"), BYTES("INFO") };
    sample->name_count = 0;
    for (size_t i = 0; i < sample->count; i++)
        load_sample_add_name(sample, sample->commands[i].name);
    for (size_t i = 0; i < sample->name_count; i++)
        argv[2 + i] = bytes_of(sample->names[i]);
    if (sample->name_count == 0) {
        load_sample_wait(sample, 0);
        return;
    }
    sample->connection = client_node_new(model_poll_client(sample->model), &sample->address);
    client_node_send(
        sample->connection, argv, 2 + sample->name_count, 0, load_sample_take_positions, sample);
}

/* --- the result --- */

static const char *load_sample_key(const struct load_command *command)
{
    return command->key > 0 ? command->words[command->key - 1] : "";
}

/* Those without a key come first. */
static int load_sample_compare(const void *a, const void *b)
{
    return strcmp(load_sample_key(a), load_sample_key(b));
}

static unsigned load_sample_find_slot(const char *quoted_key)
{
    struct words words;
    char line[WORD_SIZE + 2];
    snprintf(line, sizeof line, "\"%s\"", quoted_key);
    unsigned slot =
        words_split(bytes_of(line), &words) && words.count > 0 ? slot_of_key(words.items[0]) : 0;
    words_free(&words);
    return slot;
}

/* of_slots: how many of the commands were for each slot. */
static void load_sample_keep_slots(const struct load_sample *sample, const unsigned *of_slots)
{
    struct model *model = sample->model;
    int node = model_find_id(model, &sample->id);
    for (unsigned s = 0; node != MODEL_NOBODY && s < SLOT_COUNT; s++)
        if (model->slots[s].owner == node)
            slot_load_keep_commands(
                model, s, model->nodes[node]->ops * of_slots[s] / (double)sample->count);
}

static struct model_load load_sample_evaluate(struct load_sample *sample)
{
    struct model_load load = { .at = client_now() };
    unsigned *of_slots = memory_alloc_zeroed(SLOT_COUNT, sizeof *of_slots);
    const struct load_command *commands = sample->commands;
    unsigned most = 0, most_of_slot = 0, count = (unsigned)sample->count;
    qsort(sample->commands, count, sizeof *commands, load_sample_compare);
    for (unsigned first = 0, end; first < count; first = end) {
        const char *key = load_sample_key(&commands[first]);
        for (end = first + 1; end < count && strcmp(key, load_sample_key(&commands[end])) == 0;)
            end++;
        if (key[0] == '\0')
            continue;
        unsigned slot = load_sample_find_slot(key);
        of_slots[slot] += end - first;
        if (of_slots[slot] > most_of_slot) {
            most_of_slot = of_slots[slot];
            load.slot = slot;
        }
        if (end - first > most) {
            most = end - first;
            load.key_slot = slot;
            text_print(load.key, sizeof load.key, "%s", key);
        }
    }
    if (count >= COMMANDS_LEAST) {
        load.key_percent = most * 100 / count;
        load.slot_percent = most_of_slot * 100 / count;
        load_sample_keep_slots(sample, of_slots);
    }
    free(of_slots);
    return load;
}

static void load_sample_stop(struct load_sample *sample)
{
    model_key_count_cancel(sample->reading);
    hot_keys_free(sample->search);
    client_node_free(sample->connection);
    free(sample->commands);
    sample->search = NULL;
    sample->reading = NULL;
    sample->connection = NULL;
    sample->commands = NULL;
    sample->id = (struct node_id){ "" };
    event_del(sample->timer);
}

static void load_sample_end(struct load_sample *sample)
{
    struct model_node *node = load_sample_node(sample);
    if (node != NULL) {
        node->load = sample->found.at != 0 ? sample->found : load_sample_evaluate(sample);
        node->load.at = client_now();
    }
    load_sample_stop(sample);
    load_sample_next(sample);
}

static void (*const load_sample_steps[])(struct load_sample *sample) = { load_sample_read_slots,
    load_sample_ask_hot_keys, load_sample_listen, load_sample_pause, load_sample_listen,
    load_sample_pause, load_sample_listen, load_sample_pause, load_sample_listen, load_sample_pause,
    load_sample_ask_positions, load_sample_read_slots, load_sample_end };

static void load_sample_timer_fired(evutil_socket_t fd, short what, void *context)
{
    struct load_sample *sample = context;
    load_sample_steps[sample->step++](sample);
}

/* --- which node --- */

bool load_sample_is_due(const struct model_node *node)
{
    return node->contact == MODEL_ANSWERED && node->slot_count > 0 &&
           node->ops >= LOAD_SAMPLE_BUSY && node->load.at == 0;
}

void load_sample_next(struct load_sample *sample)
{
    const struct model_node *next = NULL;
    for (size_t i = 0; i < sample->model->node_count; i++) {
        struct model_node *node = sample->model->nodes[i];
        /* The workload may be different after a pause. But a request allows only one sample. */
        if (node->ops < LOAD_SAMPLE_BUSY && client_now() >= sample->monitor_until)
            node->load.at = 0;
        bool again = node->load.at != 0 && client_now() - node->load.at > AGAIN_MS;
        /* Its first rate may reflect only our own requests. */
        if ((load_sample_is_due(node) || again) && node->ops_history.count > 0 &&
            (next == NULL || node->ops > next->ops))
            next = node;
    }
    if (node_id_is_set(&sample->id) || next == NULL)
        return;
    sample->id = next->id;
    sample->address = next->address;
    sample->step = 0;
    sample->found.at = 0;
    sample->count = 0;
    sample->commands = memory_alloc_zeroed(COMMANDS_MAX, sizeof *sample->commands);
    load_sample_wait(sample, 0);
}

void load_sample_monitor(struct load_sample *sample)
{
    if (sample->search == NULL) /* otherwise it would leave its session on the node */
        load_sample_stop(sample);
    sample->monitor_until = client_now() + MONITOR_MS;
    for (size_t i = 0; i < sample->model->node_count; i++) {
        sample->model->nodes[i]->load.at = 0;
        permission_keep(sample->model->nodes[i], PERMISSION_MONITOR, false);
    }
}

struct load_sample *load_sample_new(struct model *model)
{
    struct load_sample *sample = memory_alloc_zeroed(1, sizeof *sample);
    sample->model = model;
    sample->timer =
        evtimer_new(client_base(model_poll_client(model)), load_sample_timer_fired, sample);
    return sample;
}

void load_sample_free(struct load_sample *sample)
{
    if (sample == NULL)
        return;
    load_sample_stop(sample);
    event_free(sample->timer);
    free(sample);
}
