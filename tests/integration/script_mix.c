/* Many clients send random requests at once: scripts of up to 300 ms, all blocking commands,
 * transactions with all kinds of commands, and administration. Some disconnect at any moment.
 *
 * Every element that is pushed has a name of its own. In the end each one must have been delivered
 * once, or be left once. Clients that disconnect only move elements between lists, so that none can
 * be on its way to them. No client may wait while many others run scripts on the same slot, and
 * nothing may be left of clients that have gone.
 *
 * Each run prints how many elements were delivered and left, and the longest wait of each kind of
 * request. A failure prints the seed. RANDOM_SEED=N repeats the requests, though not their timing,
 * and MIX_SECONDS=N makes each part take longer. */
#include "tests/support/choice.h"
#include "tests/support/client.h"
#include "tests/support/cluster.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <dirent.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/integration/script_mix.inc"

TestSuite(script_mix, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum {
    STEADY = 10, /* clients that read every reply */
    FICKLE = 6,  /* clients that disconnect at any moment, and are killed */
    PLAYERS = STEADY + FICKLE,
    ELEMENTS = 1 << 20, /* that a client can push */
    TAGS = 4,
    /* Of a pipeline: */
    LINES = 16,
    WORDS = 16,
    IN_REQUEST = 8, /* elements */

    REPLY_LIMIT_MS = 30000,
    MEMORY_MORE = 32 * 1024 * 1024, /* that a node may keep for the next clients, in bytes */
    LONG_MS = 10,
    OVERTAKEN_MAX = 4 * STEADY, /* scripts of LONG_MS on a slot while a client waits for it */
};

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

/* ---- Players ---- */

enum fate { REFUSED, MAYBE_PUSHED, PUSHED };

struct element {
    uint8_t fate;       /* enum fate; written by the player that pushes it */
    atomic_uchar found; /* how often it was delivered or left */
};

enum kind { KIND_PLAIN, KIND_SCRIPT, KIND_BLOCKING, KIND_ADMIN, KINDS };

struct player {
    struct mix *mix;
    struct node *node;
    pthread_t thread;
    uint64_t random;
    int number;
    struct client *client;
    _Atomic int64_t id; /* of the connection that others may disturb; 0: none */
    struct element *elements;
    int sent, checked;         /* elements */
    int64_t longest_ms[KINDS]; /* from sending a pipeline to its last reply */

    /* The pipeline that it sends. */
    const char *text;
    int tag, length;  /* of its scripts, in ms */
    int lines, multi; /* the line with MULTI; -1: none */
    int begun;        /* its first element */
    int element_lines[IN_REQUEST];
    bool is_echo[LINES]; /* with the number of the line */
    struct buffer words; /* each ends with a zero byte */
    const char *argv[WORDS];
    int argc;
};

struct mix {
    struct node *nodes[2]; /* the second one is a replica, or NULL */
    bool is_cluster;
    unsigned without; /* flags of requests that are not sent */
    bool may_break;   /* the node may close a connection */
    int64_t end_ms;
    struct player players[PLAYERS];
    atomic_int running;
    atomic_bool stop;
    atomic_int scripts[TAGS]; /* those of LONG_MS and more that have run, by their tags */
    pthread_mutex_t lock;     /* guards the failure */
    char failure[1000];
};

static void mix_fail(struct mix *mix, const char *text)
{
    pthread_mutex_lock(&mix->lock);
    if (!mix->failure[0])
        snprintf(mix->failure, sizeof(mix->failure), "%s", text);
    pthread_mutex_unlock(&mix->lock);
    atomic_store(&mix->stop, true);
}

static int draw(struct player *player, int count)
{
    player->random = player->random * 6364136223846793005u + 1442695040888963407u;
    return (int)((player->random >> 33) % (unsigned)count);
}

static const struct row *draw_row(struct player *player, const struct row *from, size_t count)
{
    const struct row *row;
    do
        row = &from[draw(player, (int)count)];
    while (row->flags & player->mix->without);
    return row;
}

static void draw_pipeline(struct player *player, const struct row *row)
{
    int kind = draw(player, 20);
    player->text = row->text;
    player->tag = draw(player, TAGS);
    player->length = draw(player, kind < 14 ? 4 : kind < 19 ? 40 : 300);
    player->lines = 0;
    player->multi = -1;
    player->begun = player->sent;
}

static void fill_in(struct player *player, char sign)
{
    struct buffer *words = &player->words;
    if (sign == 't') {
        buffer_printf(words, "%d", player->tag);
    } else if (sign == 'o') {
        buffer_printf(words, "%d", (player->tag + 1) % TAGS);
    } else if (sign == 'n') {
        buffer_printf(words, "%d", player->length);
    } else if (sign == 'b') {
        buffer_append_char(words, '\n');
    } else if (sign == 'c') {
        const struct player *other = &player->mix->players[draw(player, PLAYERS)];
        buffer_printf(words, "%lld", (long long)atomic_load(&other->id));
    } else {
        player->element_lines[player->sent - player->begun] = player->lines;
        buffer_printf(words, "e:%d:%d", player->number, player->sent++);
    }
}

/* Makes the words of the next request; returns what is after it, or NULL. */
static const char *make_request(struct player *player, const char *text)
{
    size_t starts[WORDS], len = strcspn(text, "\n");
    const char *end = text + len, *next = *end ? end + 1 : NULL;
    if (strncmp(text, "$a", 2) == 0) {
        text = draw_row(player, admin, COUNT(admin))->text;
        end = text + strlen(text);
    }
    struct buffer *words = &player->words;
    words->len = starts[0] = 0;
    player->argc = 1;
    for (; text < end; text++) {
        if (*text == '|') {
            buffer_append_char(words, 0);
            starts[player->argc++] = words->len;
        } else if (*text == '$' && text + 1 < end) {
            fill_in(player, *++text);
        } else {
            buffer_append_char(words, *text);
        }
    }
    buffer_append_char(words, 0);
    for (int i = 0; i < player->argc; i++)
        player->argv[i] = words->data + starts[i];
    if (strcmp(player->argv[0], "MULTI") == 0)
        player->multi = player->lines;
    player->is_echo[player->lines++] = strcmp(player->argv[0], "ECHO") == 0;
    return next;
}

/* ---- Clients that read every reply ---- */

/* Counts the elements in a reply. */
static void note_delivered(struct mix *mix, const redisReply *reply)
{
    int player, element;
    for (size_t i = 0; i < reply->elements; i++)
        note_delivered(mix, reply->element[i]);
    if (reply->type == REDIS_REPLY_STRING && sscanf(reply->str, "e:%d:%d", &player, &element) == 2)
        atomic_fetch_add(&mix->players[player].elements[element].found, 1);
}

/* Whether the requests that pushed the pipeline's elements have succeeded. */
static void note_pushed(struct player *player, redisReply *const *replies)
{
    for (int i = player->begun; i < player->sent; i++) {
        int line = player->element_lines[i - player->begun];
        const redisReply *reply = replies[line];
        if (player->multi >= 0 && line > player->multi) {
            const redisReply *exec = replies[player->lines - 1];
            int place = line - player->multi - 1;
            reply = exec->type == REDIS_REPLY_ARRAY ? exec->element[place] : exec;
        }
        bool refused = reply->type == REDIS_REPLY_ERROR || reply->type == REDIS_REPLY_NIL;
        player->elements[i].fate = refused ? REFUSED : PUSHED;
    }
}

static void note_wait(struct player *player, const struct row *row, int64_t ms)
{
    enum kind kind = row->flags & BLOCKS       ? KIND_BLOCKING
                     : strstr(row->text, "$a") ? KIND_ADMIN
                     : row->flags & SCRIPT     ? KIND_SCRIPT
                                               : KIND_PLAIN;
    if (ms > player->longest_ms[kind])
        player->longest_ms[kind] = ms;
}

/* Sends random requests and waits for the replies. False: there were none. */
static bool play_steadily(struct player *player)
{
    struct mix *mix = player->mix;
    const struct row *row = draw_row(player, rows, COUNT(rows));
    redisReply *replies[LINES] = { NULL };
    draw_pipeline(player, row);
    int scripts = atomic_load(&mix->scripts[player->tag]);
    int64_t start_ms = now_ms();
    for (const char *text = row->text; text;) {
        text = make_request(player, text);
        if (!client_queue_argv(player->client, player->argc, player->argv))
            break;
    }
    for (int i = player->begun; i < player->sent; i++)
        player->elements[i].fate = MAYBE_PUSHED;
    int count = 0;
    while (count < player->lines && (replies[count] = client_next_reply(player->client)))
        count++;
    bool complete = count == player->lines, refused = false;
    if (complete)
        note_pushed(player, replies);
    for (int i = 0; i < count; i++) {
        if (row->flags & POPS)
            note_delivered(mix, replies[i]);
        refused |= replies[i]->type == REDIS_REPLY_ERROR;
        if (player->is_echo[i] && atoi(replies[i]->str) != i)
            mix_fail(mix, scratch_printf("wrong order of replies: %s", row->text));
        freeReplyObject(replies[i]);
    }
    if (!complete)
        return false;
    note_wait(player, row, now_ms() - start_ms);
    scripts = atomic_load(&mix->scripts[player->tag]) - scripts;
    if (!(row->flags & BLOCKS) && scripts > OVERTAKEN_MAX)
        mix_fail(mix, scratch_printf("%d scripts ran before this: %s", scripts, row->text));
    /* Any number of scripts can be refused with BUSY or LOADING while another client waits. */
    if (row->flags & SCRIPT && player->length >= LONG_MS && !refused)
        atomic_fetch_add(&mix->scripts[player->tag], 1);
    return true;
}

static void run_steady(struct player *player)
{
    struct mix *mix = player->mix;
    while (!atomic_load(&mix->stop) && now_ms() < mix->end_ms) {
        if (!atomic_load(&player->id)) {
            redisReply *id = client_command(player->client, "CLIENT ID");
            atomic_store(&player->id, id ? id->integer : 0);
            if (id)
                freeReplyObject(id);
        }
        if (play_steadily(player))
            continue;
        const char *error = client_error(player->client);
        if (!mix->may_break || strstr(error, "temporarily unavailable"))
            mix_fail(mix, scratch_printf("no reply (%s) to: %s", error, player->text));
        atomic_store(&player->id, 0);
        if (!client_connect(player->client))
            return; /* the node has ended */
    }
}

/* ---- Clients that disconnect at any moment ---- */

/* Connects, and tells others the ID. */
static struct raw *open_fickle(struct player *player)
{
    struct raw *raw = raw_open(node_port(player->node));
    if (!raw || !raw_send_text(raw, "CLIENT ID\r\n"))
        return raw;
    struct bytes reply = raw_read_reply(raw, REPLY_LIMIT_MS);
    atomic_store(&player->id, reply.len > 0 ? strtoll(reply.data + 1, NULL, 10) : 0);
    return raw;
}

/* False: the node has ended. */
static bool play_fickly(struct player *player)
{
    const struct row *row = draw_row(player, farewells, COUNT(farewells));
    struct buffer requests = {};
    draw_pipeline(player, row);
    for (const char *text = row->text; text;) {
        text = make_request(player, text);
        buffer_printf(&requests, "*%d\r\n", player->argc);
        for (int i = 0; i < player->argc; i++)
            buffer_printf(&requests, "$%zu\r\n%s\r\n", strlen(player->argv[i]), player->argv[i]);
    }
    for (int i = player->begun; i < player->sent; i++)
        player->elements[i].fate = MAYBE_PUSHED;
    struct raw *raw = open_fickle(player);
    if (raw) {
        bool whole = draw(player, 4) > 0;
        raw_send(
            raw, requests.data, whole ? requests.len : (size_t)draw(player, (int)requests.len));
        if (draw(player, 2))
            raw_wait_closed(raw, draw(player, 50));
    }
    atomic_store(&player->id, 0);
    raw_close(raw);
    buffer_free(&requests);
    return raw != NULL;
}

/* A client begins to wait for a key and disconnects. When it has gone, an element comes: the next
 * one must get it. */
static void leave_before_push(struct player *player)
{
    struct client *client = player->client;
    struct raw *raw = open_fickle(player);
    int64_t id = atomic_exchange(&player->id, 0);
    char key[32];
    snprintf(key, sizeof(key), "{%d}own%d", draw(player, TAGS), player->number);
    if (!raw || !id) {
        raw_close(raw);
        return;
    }
    raw_send_text(raw, scratch_printf("BLPOP %s 0\r\n", key));
    if (draw(player, 2))
        raw_wait_closed(raw, draw(player, 50));
    raw_close(raw);
    const char *reply;
    int64_t deadline = wait_deadline(REPLY_LIMIT_MS);
    do
        reply = client_try(client, "CLIENT LIST ID %lld", (long long)id);
    while (reply && *reply && wait_pause(deadline));
    if (reply && *reply)
        mix_fail(player->mix, scratch_printf("a client that has gone is listed: %s", reply));
    do
        reply = client_try(client, "RPUSH %s x", key);
    while (reply && *reply == '-' && wait_pause(deadline));
    do
        reply = client_try(client, "LPOP %s", key);
    while (reply && *reply == '-' && wait_pause(deadline));
    if (!reply || strcmp(reply, "x") != 0)
        mix_fail(player->mix, scratch_printf("a client that has gone got an element (%s)", reply));
}

static void run_fickle(struct player *player)
{
    const struct mix *mix = player->mix;
    bool runs = true;
    while (runs && !atomic_load(&mix->stop) && now_ms() < mix->end_ms)
        if (mix->may_break || draw(player, 5) > 0)
            runs = play_fickly(player);
        else
            leave_before_push(player);
}

/* ---- A mix ---- */

static void *run_player(void *arg)
{
    struct player *player = arg;
    player->client = client_open(node_port(player->node));
    client_set_timeout(player->client, REPLY_LIMIT_MS);
    if (player->number < STEADY)
        run_steady(player);
    else
        run_fickle(player);
    atomic_store(&player->id, 0);
    client_close(player->client);
    atomic_fetch_sub(&player->mix->running, 1);
    return NULL;
}

static unsigned mix_seed(void)
{
    const char *seed = getenv("RANDOM_SEED");
    return seed ? (unsigned)strtoul(seed, NULL, 10) : (unsigned)now_us();
}

static struct mix *mix_create(struct node *node, struct node *replica, bool is_cluster)
{
    struct mix *mix = calloc(1, sizeof(*mix));
    unsigned seed = mix_seed();
    cr_assert_not_null(mix);
    fprintf(stderr, "RANDOM_SEED=%u\n", seed);
    mix->nodes[0] = node;
    mix->nodes[1] = replica;
    mix->is_cluster = is_cluster;
    pthread_mutex_init(&mix->lock, NULL);
    for (int i = 0; i < PLAYERS; i++) {
        struct player *player = &mix->players[i];
        player->mix = mix;
        player->node = replica && i % 2 == 1 ? replica : node;
        player->number = i;
        player->random = (uint64_t)seed * PLAYERS + (uint64_t)i;
        player->elements = calloc(ELEMENTS, sizeof(*player->elements));
        cr_assert_not_null(player->elements);
    }
    return mix;
}

static void mix_start(struct mix *mix, unsigned without)
{
    const char *seconds = getenv("MIX_SECONDS");
    int ms = seconds ? atoi(seconds) * 1000 : 1500;
    mix->without = without | (mix->is_cluster ? ALONE : 0);
    mix->end_ms = now_ms() + ms;
    atomic_store(&mix->running, PLAYERS);
    for (int i = 0; i < PLAYERS; i++)
        cr_assert_eq(
            pthread_create(&mix->players[i].thread, NULL, run_player, &mix->players[i]), 0);
}

/* Makes the second node a replica of the first one. False: a failover is still under way. */
static bool mix_set_roles(struct mix *mix)
{
    node_try(mix->nodes[0], "FAILOVER ABORT");
    node_try(mix->nodes[1], "FAILOVER ABORT");
    const char *leads = node_try(mix->nodes[0], "REPLICAOF NO ONE"),
               *follows =
                   node_try(mix->nodes[1], "REPLICAOF 127.0.0.1 %d", node_port(mix->nodes[0]));
    return leads && *leads == 'O' && follows && *follows == 'O';
}

/* An aborted failover may have been done already, and then both are primaries. */
static bool mix_settle_roles(struct mix *mix)
{
    return mix_set_roles(mix) && wait_for(2000, node_in_sync(mix->nodes[1], mix->nodes[0]));
}

static void mix_change_roles(struct mix *mix, int step)
{
    if (!mix->is_cluster && step % 4 == 2)
        node_try(mix->nodes[1], "REPLICAOF NO ONE");
    else if (!mix->is_cluster && step % 4 == 3)
        mix_set_roles(mix);
    else
        for (int i = 0; i < 2; i++) /* the primary refuses one command, the replica the other */
            node_try(mix->nodes[i], mix->is_cluster ? "CLUSTER FAILOVER" : "FAILOVER TIMEOUT 1000");
}

/* Disturbs the players until the time is up, and then ends their waits. */
static void mix_disturb(struct mix *mix)
{
    enum { ROLE_MS = 300 };
    int64_t role_ms = now_ms();
    for (int round = 0, step = 0; atomic_load(&mix->running) > 0; round++) {
        bool is_over = now_ms() > mix->end_ms || atomic_load(&mix->stop);
        for (int i = 0; i < PLAYERS; i++) {
            const struct player *player = &mix->players[i];
            int64_t id = atomic_load(&player->id);
            if (id && i >= STEADY)
                node_try(player->node, "CLIENT KILL ID %lld", (long long)id);
            else if (id && (is_over || round % 5 == 0))
                node_try(player->node, "CLIENT UNBLOCK %lld", (long long)id);
            usleep(2000); /* paces the faults; not a wait for a condition */
        }
        if (mix->nodes[1] && !is_over && now_ms() > role_ms) {
            mix_change_roles(mix, step++);
            role_ms = now_ms() + ROLE_MS;
        }
    }
}

static void mix_print_waits(const struct mix *mix)
{
    static const char *const names[KINDS] = { "plain commands", "scripts", "blocking commands",
        "administration" };
    for (int kind = 0; kind < KINDS; kind++) {
        int64_t longest = 0;
        for (int i = 0; i < PLAYERS; i++)
            if (mix->players[i].longest_ms[kind] > longest)
                longest = mix->players[i].longest_ms[kind];
        fprintf(stderr, "longest wait so far of %s: %lld ms\n", names[kind], (long long)longest);
    }
}

static void mix_join(struct mix *mix)
{
    for (int i = 0; i < PLAYERS; i++)
        pthread_join(mix->players[i].thread, NULL);
    mix_print_waits(mix);
    cr_assert(!mix->failure[0], "%s", mix->failure);
}

/* How often the elements that have not been checked yet were found. */
static int mix_count_found(const struct mix *mix)
{
    int found = 0;
    for (int i = 0; i < PLAYERS; i++)
        for (int k = mix->players[i].checked; k < mix->players[i].sent; k++)
            found += atomic_load(&mix->players[i].elements[k].found);
    return found;
}

static void note_left(struct mix *mix, const char *format, int tag)
{
    redisReply *reply = client_command(node_client(mix->nodes[0]), format, tag);
    cr_assert_not_null(reply);
    cr_assert_neq(reply->type, REDIS_REPLY_ERROR, "%s", reply->str);
    note_delivered(mix, reply);
    freeReplyObject(reply);
}

/* Each element must have been found once. Then the keys are removed. */
static void mix_check_elements(struct mix *mix)
{
    int pushed = 0, lost = 0, doubled = 0, invented = 0, delivered = mix_count_found(mix);
    for (int tag = 0; tag < TAGS; tag++) {
        note_left(mix, "LRANGE {%d}l 0 -1", tag);
        note_left(mix, "LRANGE {%d}m 0 -1", tag);
        note_left(mix, "ZRANGE {%d}z 0 -1", tag);
        note_left(mix, "XREADGROUP GROUP g c STREAMS {%d}s >", tag);
        node_text(mix->nodes[0], "DEL {%d}l {%d}m {%d}z", tag, tag, tag);
    }
    int left = mix_count_found(mix) - delivered;
    for (int i = 0; i < PLAYERS; i++) {
        struct player *player = &mix->players[i];
        for (; player->checked < player->sent; player->checked++) {
            const struct element *element = &player->elements[player->checked];
            int found = atomic_load(&element->found);
            pushed += element->fate == PUSHED;
            lost += element->fate == PUSHED && found == 0;
            doubled += found > 1;
            invented += element->fate == REFUSED && found > 0;
            if ((element->fate == PUSHED) != (found == 1) && element->fate != MAYBE_PUSHED)
                fprintf(stderr, "e:%d:%d: fate %d, found %d times\n", i, player->checked,
                    element->fate, found);
        }
    }
    fprintf(stderr, "elements: %d delivered, %d left, %d lost\n", delivered, left, lost);
    cr_expect(lost == 0 && doubled == 0 && invented == 0,
        "of %d elements, %d were lost, %d delivered twice; %d were pushed by refused requests",
        pushed, lost, doubled, invented);
}

static int count_descriptors(struct node *node)
{
    DIR *folder = opendir(scratch_printf("/proc/%d/fd", (int)node_pid(node)));
    int count = 0;
    cr_assert_not_null(folder);
    while (readdir(folder))
        count++;
    closedir(folder);
    return count;
}

/* All clients have gone, and so has what they waited for. A node opens some files when it first
 * needs them, and many connections have come and gone. */
static void check_nothing_is_left(struct node *node, int descriptors)
{
    enum { OTHER_FILES = 5 };
    wait_until(20000, node_info_is(node, "connected_clients", "1"));
    wait_until(20000, node_info_is(node, "blocked_clients", "0"));
    /* The script of a client that has gone may still be running. It must not cause BUSY. */
    wait_until(20000, strcmp(node_text(node, "CONFIG SET busy-reply-threshold 60000"), "OK") == 0);
    node_expect(node, "0", "PUBSUB NUMPAT");
    node_expect(node, "[]", "PUBSUB CHANNELS");
    node_expect(node, "[]", "PUBSUB SHARDCHANNELS");
    cr_expect(node_info_is(node, "tracking_clients", "0"));
    wait_until(20000, count_descriptors(node) <= descriptors + OTHER_FILES);
}

static void prepare_streams(struct node *node)
{
    for (int tag = 0; tag < TAGS; tag++)
        node_expect(node, "OK", "XGROUP CREATE {%d}s g 0 MKSTREAM", tag);
    node_expect(node, "mix", "FUNCTION LOAD REPLACE %s", "#!lua name=mix\n" LIBRARY);
}

/* However a node ends, no acknowledged write is lost. */
static void end_node(struct node *node, int way)
{
    static const char *const commands[] = { "SHUTDOWN", "SHUTDOWN NOSAVE" };
    if (way < 2) {
        while (node_try(node, commands[way])) /* refused while a script is busy */
            usleep(1000);
        cr_expect_eq(node_wait_exit(node, 20000), 0, "%s", commands[way]);
    } else if (way == 2) {
        cr_expect_eq(node_stop(node), 0);
    } else {
        node_kill(node);
    }
}

static void check_mix(struct node *node, bool is_cluster)
{
    prepare_streams(node);
    node_wait_aof_rewrite(node);
    int descriptors = count_descriptors(node);
    int64_t memory = node_info_number(node, "used_memory");
    struct mix *mix = mix_create(node, NULL, is_cluster);
    mix_start(mix, CLEARS);
    mix_disturb(mix);
    mix_join(mix);
    check_nothing_is_left(node, descriptors);
    mix_check_elements(mix);
    node_text(node, "FLUSHALL");
    wait_until(20000, node_info_number(node, "used_memory") < memory + MEMORY_MORE);
    prepare_streams(node);

    /* Now it ends under the load, and must have all data when it starts again. */
    int way = draw(&mix->players[0], 4);
    mix->may_break = true;
    mix_start(mix, POPS | BLOCKS | CLEARS);
    usleep(300 * 1000);
    end_node(node, way);
    mix_join(mix);
    node_restart(node);
    mix_check_elements(mix);
}

Test(script_mix, one_worker, VARIANT_TEST)
{
    check_mix(node_start("io-threads 1\nappendonly yes\nenable-debug-command yes\n"), false);
}

Test(script_mix, four_workers)
{
    check_mix(node_start("io-threads 4\nappendonly yes\nenable-debug-command yes\n"), false);
}

Test(script_mix, cluster, VARIANT_TEST)
{
    check_mix(node_start_owner("io-threads 2\nappendonly yes\nenable-debug-command yes\n"), true);
}

/* Only that all requests are answered, and that both nodes have the same data in the end. */
static void check_failovers(struct node *node, struct node *replica, bool is_cluster)
{
    prepare_streams(node);
    int descriptors = count_descriptors(node);
    struct mix *mix = mix_create(node, replica, is_cluster);
    mix->may_break = true;
    mix_start(mix, 0);
    mix_disturb(mix);
    mix_join(mix);
    node_try(node, "PING"); /* a player's last CLIENT KILL may have closed these connections */
    node_try(replica, "PING");
    wait_until(30000, is_cluster || mix_settle_roles(mix));
    node_expect(node, "OK", "CONFIG SET maxmemory 0"); /* no key is evicted from now on */
    node_expect(replica, "OK", "CONFIG SET maxmemory 0");
    check_nothing_is_left(node, descriptors);
    check_nothing_is_left(replica, descriptors);
    /* The last failover, or the script of a client that has gone, may still be under way. */
    wait_until(30000, (node_in_sync(node, replica) || node_in_sync(replica, node)) &&
                          node_same_data(node, replica));
}

Test(script_mix, failovers, VARIANT_TEST)
{
    struct node *node = node_start("io-threads 2\nenable-debug-command yes\n");
    struct node *replica = node_start_replica(node, "io-threads 2\nenable-debug-command yes\n");
    wait_until(20000, node_in_sync(replica, node));
    check_failovers(node, replica, false);
}

Test(script_mix, failovers_in_cluster, VARIANT_TEST)
{
    const struct cluster *cluster = cluster_start(1, 1, "io-threads 2\nenable-debug-command yes\n");
    check_failovers(cluster->nodes[0], cluster->nodes[1], true);
}
