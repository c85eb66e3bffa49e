/* `make bench-commands`: measures the CPU time of each request of tests/bench/commands.txt with
 * slotd and with Valkey, at two sizes, and lists those that cost slotd more or grow faster. The
 * time is that of all threads of the server, with the kernel's share. ONLY=text measures the
 * requests that contain the text. BENCH_ELEMENTS=N sets the smaller size; the other is ten times
 * that. */
#include "common/buffer.h"
#include "common/resp.h"
#include "tests/support/node.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

TestSuite(bench_commands, .init = nodes_begin, .fini = nodes_end, .timeout = 3600);

enum {
    ELEMENTS = 100,
    ROUNDS = 9,          /* the cheapest one counts */
    TRIES = 4,           /* of that many rounds, before a request is listed without a reason */
    ROUND_NS = 5000000,  /* a round has as many requests as Valkey executes in this time, */
    REQUESTS_MAX = 1024, /* but no more than this, */
    COPIES_MAX = 64,     /* or than this if each needs a copy of a key */
    PIPELINE = 32,
    LINE_MAX_BYTES = 512,
};

/* A cost that is this many times Valkey's, and rises this many times as much, "grows faster". */
static const double GROWTH_COST = 0.7, GROWTH_FACTOR = 2;

/* How each key of the requests is made. */
static const struct fixture {
    const char *name, *request;
    bool is_repeated; /* once for each element */
} fixtures[] = {
    { "string", "SET string $string" },
    { "string2", "SET string2 $string" },
    { "large", "SET large $large" },
    { "text", "SET text $text" },
    { "number", "SET number 1" },
    { "hash", "HSET hash $pairs" },
    { "timed", "HSET timed $pairs ; HEXPIRE timed 9999 FIELDS $n $members" },
    { "list", "RPUSH list $members" },
    { "twos", "RPUSH twos $twos" },
    { "digits", "RPUSH digits $integers" },
    { "set", "SADD set $members" },
    { "set2", "SADD set2 $others" },
    { "ints", "SADD ints $integers" },
    { "ints2", "SADD ints2 $integers" },
    { "zset", "ZADD zset $scored" },
    { "zset2", "ZADD zset2 $scored ; ZREMRANGEBYRANK zset2 0 $half" },
    { "lex", "ZADD lex $zeros" },
    { "geo", "GEOADD geo $places" },
    { "hll", "PFADD hll $members ; PFDEBUG TODENSE hll" },
    { "hll2", "PFADD hll2 $others ; PFDEBUG TODENSE hll2" },
    { "sparse", "PFADD sparse $members" },
    { "stream", "EVAL for\ti=1,ARGV[1]\tdo\tredis.call('xadd',KEYS[1],i,'f','v')end 1 stream $n ; "
                "XGROUP CREATE stream new 0 ; XGROUP CREATE stream read 0 ; "
                "XREADGROUP GROUP read c STREAMS stream >" },
    { "groups",
        "EVAL for\ti=1,ARGV[1]\tdo\tredis.call('xgroup','create',KEYS[1],'g'..i,0,"
        "'mkstream')redis.call('xgroup','createconsumer',KEYS[1],'g1','c'..i)end 1 groups $n" },
    { "last", "FUNCTION LOAD REPLACE $library ; FCALL last 0" },
    { "libraries", "FUNCTION LOAD $code ; FCALL $function 0", true },
    { "keys", "MSET $pairs" },
    { "tagged", "MSET $pairs ; MSET $tagged" },
    { "jobs", "RPUSH jobs $jobs" },
    { "wide", "HSET wide f $string" },
};

/* Words that stand for `size` items. In a format, the first number is the item's index and the
 * second a permutation of the indexes. */
static const struct series {
    const char *name, *format;
} all_series[] = {
    { "$members", "m%1$d" },
    { "$others", "m%1$d0" },
    { "$pairs", "m%1$d v%2$d" },
    { "$scored", "%2$d.%1$d1 m%1$d" },
    { "$zeros", "0 m%1$d" },
    { "$integers", "%1$d" },
    { "$tagged", "{t}%1$d v" },
    { "$jobs",
        "{\"class\":\"SendEmailWorker\",\"queue\":\"default\",\"args\":[1%1$05d],\"retry\":true,"
        "\"backtrace\":false,\"tags\":[\"mail\",\"transactional\"],\"locale\":\"en_US\","
        "\"template\":\"order_confirmation_v2\"}" },
    { "$twos", "a b a b a b a b a b" },
    { "$places", "13.%1$03d 52.%2$03d m%1$d" },
};

/* ---- Requests ---- */

/* Commands in RESP. */
struct commands {
    struct buffer bytes;
    size_t count;
};

struct command_words {
    struct buffer bytes;
    size_t count;
};

static void bench_add_word(struct command_words *words, struct bytes word)
{
    resp_write_bulk(&words->bytes, word);
    words->count++;
}

static void bench_add_series(struct command_words *words, const char *format, int size)
{
    for (int i = 0; i < size; i++) {
        char item[256], *rest = item;
        snprintf(item, sizeof(item), format, i, i * 37 % size);
        while (rest)
            bench_add_word(words, bytes_of(strsep(&rest, " ")));
    }
}

static void bench_add_filler(struct command_words *words, size_t len)
{
    char *text = malloc(len);
    for (size_t i = 0; i < len; i++)
        text[i] = (char)('a' + i * i % 23);
    bench_add_word(words, (struct bytes){ text, len });
    free(text);
}

/* The words are explained in commands.txt. */
static void bench_expand(
    struct command_words *words, struct node *node, const char *word, int size, int serial)
{
    char text[128];
    for (size_t i = 0; i < sizeof(all_series) / sizeof(*all_series); i++)
        if (strcmp(word, all_series[i].name) == 0)
            return bench_add_series(words, all_series[i].format, size);
    size_t filler = !strcmp(word, "$text")     ? 1
                    : !strcmp(word, "$string") ? 100
                    : !strcmp(word, "$large")  ? 10000
                                               : 0;
    if (filler)
        return bench_add_filler(words, filler * (size_t)size);
    if (strncmp(word, "$dump@", 6) == 0) {
        redisReply *dump = client_command(node_client(node), "DUMP %s", word + 6);
        bench_add_word(words, (struct bytes){ dump->str, dump->len });
        return freeReplyObject(dump);
    }
    if (word[0] == '!')
        snprintf(text, sizeof(text), "%s:%d", word + 1, serial);
    else if (strcmp(word, "$library") == 0)
        snprintf(text, sizeof(text),
            "#!lua name=l\nlocal add,f=redis.register_function,function()end "
            "for i=2,%d do add('f'..i,f)end add('last',f)",
            size);
    else if (strcmp(word, "$code") == 0)
        snprintf(text, sizeof(text),
            "#!lua name=l%1$d\nredis.register_function('f%1$d',function()end)", serial % size);
    else if (strcmp(word, "$script") == 0)
        snprintf(text, sizeof(text), "return %d", serial);
    else if (strcmp(word, "$function") == 0)
        snprintf(text, sizeof(text), "f%d", serial % size);
    else if (strcmp(word, "$member") == 0)
        snprintf(text, sizeof(text), "m%d", size / 2);
    else if (strcmp(word, "$n") == 0 || strcmp(word, "$half") == 0)
        snprintf(text, sizeof(text), "%d", word[1] == 'n' ? size : size / 2);
    else
        return bench_add_word(words, bytes_of(word + (word[0] == '@')));
    bench_add_word(words, bytes_of(text));
}

static void bench_add_request(
    struct commands *commands, struct node *node, const char *request, int size, int serial)
{
    char line[LINE_MAX_BYTES], *rest = line;
    snprintf(line, sizeof(line), "%s ;", request);
    struct command_words words = {};
    while (rest) {
        const char *word = strsep(&rest, " ");
        if (strcmp(word, ";") != 0) {
            bench_expand(&words, node, word, size, serial);
            continue;
        }
        resp_write_array(&commands->bytes, words.count);
        buffer_append(&commands->bytes, words.bytes.data, words.bytes.len);
        commands->count++;
        words.bytes.len = words.count = 0;
    }
    buffer_free(&words.bytes);
}

/* ---- Measuring ---- */

struct server {
    struct node *node;
    redisContext *connection;
    clockid_t cpu;
};

static struct server bench_start(const char *program)
{
    struct server server = { node_start_program(program, "io-threads 1\n") };
    server.connection = redisConnect("127.0.0.1", node_port(server.node));
    cr_assert(server.connection && !server.connection->err);
    cr_assert_eq(clock_getcpuclockid(node_pid(server.node), &server.cpu), 0);
    return server;
}

/* In nanoseconds. The kernel adds a thread's time only at a tick or when it stops running, so this
 * gives the server a moment to go to sleep. */
static double bench_cpu_time(const struct server *server)
{
    struct timespec time;
    nanosleep(&(struct timespec){ .tv_nsec = 300000 }, NULL);
    clock_gettime(server->cpu, &time);
    return (double)time.tv_sec * 1e9 + (double)time.tv_nsec;
}

/* Runs the commands and frees them. */
static void bench_run(struct server *server, struct commands *commands, const char *request)
{
    redisAppendFormattedCommand(server->connection, commands->bytes.data, commands->bytes.len);
    for (size_t i = 0; i < commands->count; i++) {
        redisReply *reply;
        cr_assert_eq(redisGetReply(server->connection, (void **)&reply), REDIS_OK, "%s", request);
        cr_assert_neq(reply->type, REDIS_REPLY_ERROR, "%s: %s", request, reply->str);
        freeReplyObject(reply);
    }
    buffer_free(&commands->bytes);
    commands->count = 0;
}

static bool bench_names_key(const char *request, char sign, const char *name)
{
    size_t len = strlen(name);
    for (const char *at = request; (at = strchr(at, sign)); at++)
        if (strncmp(at + 1, name, len) == 0 && (at[len + 1] == ' ' || at[len + 1] == '\0'))
            return true;
    return false;
}

/* Replaces all keys, scripts and libraries with those that `count` such requests need. */
static void bench_prepare(struct server *server, const char *request, int size, int count)
{
    struct commands commands = {};
    bench_add_request(&commands, server->node,
        "FLUSHALL SYNC ; FUNCTION FLUSH SYNC ; SCRIPT FLUSH SYNC", size, 0);
    for (size_t i = 0; i < sizeof(fixtures) / sizeof(*fixtures); i++) {
        const char *name = fixtures[i].name;
        bool is_copied = bench_names_key(request, '!', name);
        if (!is_copied && !bench_names_key(request, '@', name))
            continue;
        for (int serial = 0; serial < (fixtures[i].is_repeated ? size : 1); serial++)
            bench_add_request(&commands, server->node, fixtures[i].request, size, serial);
        char copy[64];
        snprintf(copy, sizeof(copy), "COPY %s !%s", name, name);
        for (int serial = 0; is_copied && serial < count; serial++)
            bench_add_request(&commands, server->node, copy, size, serial);
    }
    bench_run(server, &commands, request);
}

/* The CPU time per request in nanoseconds. */
static double bench_measure(struct server *server, const char *request, int size, int count)
{
    bench_prepare(server, request, size, count);
    if (request[0] == '@')
        request = strchr(request, ' ') + 1;
    double before = bench_cpu_time(server);
    struct commands commands = {};
    for (int serial = 0; serial < count; serial++) {
        bench_add_request(&commands, server->node, request, size, serial);
        if (serial % PIPELINE == PIPELINE - 1 || serial == count - 1)
            bench_run(server, &commands, request);
    }
    return (bench_cpu_time(server) - before) / count;
}

struct costs {
    double slotd, valkey; /* nanoseconds per request */
};

/* least: the costs from earlier rounds. */
static struct costs bench_compare(
    struct server *slotd, struct server *valkey, const char *request, int size, struct costs least)
{
    int most = strchr(request, '!') ? COPIES_MAX : REQUESTS_MAX;
    for (int round = 0; round < ROUNDS; round++) {
        double fit = ROUND_NS / least.valkey;
        int count = fit < 2 ? 2 : fit > most ? most : (int)fit;
        double ours = bench_measure(slotd, request, size, count);
        double theirs = bench_measure(valkey, request, size, count);
        least.slotd = ours < least.slotd ? ours : least.slotd;
        least.valkey = theirs < least.valkey ? theirs : least.valkey;
    }
    return least;
}

static bool bench_is_worse(struct costs small, struct costs large)
{
    double low = small.slotd / small.valkey, high = large.slotd / large.valkey;
    return low > 1 || high > 1 || (high > GROWTH_COST && high > GROWTH_FACTOR * low);
}

Test(bench_commands, beside_valkey)
{
    struct server slotd = bench_start(NULL), valkey = bench_start(node_find_peer("valkey"));
    const char *only = getenv("ONLY"), *elements = getenv("BENCH_ELEMENTS");
    int size = elements ? atoi(elements) : ELEMENTS;
    cr_assert_geq(size, 10, "BENCH_ELEMENTS must be at least 10");
    FILE *file = fopen("tests/bench/commands.txt", "r");
    cr_assert(file, "tests/bench/commands.txt is missing: run this in the top folder");
    printf(
        "Microseconds of CPU time per request, with %d and with %d elements\n\n", size, 10 * size);
    printf("%-50s %8s %8s %5s   %8s %8s %5s\n", "", "slotd", "Valkey", "ratio", "slotd", "Valkey",
        "ratio");
    struct buffer worse = {};
    int measured = 0;
    for (char line[LINE_MAX_BYTES - 2]; fgets(line, sizeof(line), file);) {
        line[strcspn(line, "\n")] = '\0';
        char *reason = strstr(line, " # ");
        if (reason)
            *reason = '\0';
        if (line[0] == '#' || line[0] == '\0' || (only && !strstr(line, only)))
            continue;
        struct costs small = { 1e18, 1e18 }, large = small;
        int tries = reason ? 1 : TRIES;
        do {
            small = bench_compare(&slotd, &valkey, line, size, small);
            large = bench_compare(&slotd, &valkey, line, 10 * size, large);
        } while (--tries > 0 && bench_is_worse(small, large));
        double low = small.slotd / small.valkey, high = large.slotd / large.valkey;
        for (char *tab; (tab = strchr(line, '\t'));)
            *tab = ' ';
        printf("%-50.50s %8.2f %8.2f %5.2f   %8.2f %8.2f %5.2f\n", line, small.slotd / 1000,
            small.valkey / 1000, low, large.slotd / 1000, large.valkey / 1000, high);
        fflush(stdout);
        measured++;
        if (bench_is_worse(small, large))
            buffer_printf(
                &worse, "%-50.50s %5.2f %5.2f  %s\n", line, low, high, reason ? reason + 3 : "");
    }
    fclose(file);
    printf("\n%d requests were measured. %s\n%.*s", measured,
        worse.len ? "These cost slotd more than Valkey, or grow faster:"
                  : "None costs slotd more than Valkey, or grows faster.",
        (int)worse.len, worse.len ? worse.data : "");
    buffer_free(&worse);
}
