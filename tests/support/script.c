#include "tests/support/script.h"
#include "common/number.h"
#include "common/resp.h"
#include "common/words.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/normalize.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>

/* A side is a server: the one under test, followed by one or two references. */
enum { TESTED = 0, FIRST_REFERENCE = 1, SIDES = 3 };
enum { CLIENTS = 10, VARIABLES = 64, DIFFERENCES = 200, REPLY_LIMIT_MS = 30000 };

struct variable {
    char name[32];
    struct bytes value[SIDES]; /* the value of each server; scratch text */
};

struct run {
    const char *path;
    int line;
    int protocol;
    int sides;
    const char *program[SIDES]; /* NULL: the server under test */
    bool with_valkey;
    struct node *node[SIDES];
    struct raw *client[SIDES][CLIENTS];
    int current; /* the connection that @client has chosen */
    struct variable variables[VARIABLES];
    int variable_count;
    int differences;
    const char *first; /* the first difference, as text */
};

/* The words with @ before a command. */
struct modifiers {
    struct normalize normalize;
    struct bytes save, until;
    bool silent, closed, raw, pushed;
    int replies; /* of @replies and @pushed; 0: neither */
};

static const char redis_server[] = "redis-server";

/* ---- Known differences ---- */

struct difference {
    char *pattern, *reason;
    bool as_valkey; /* the reply must be Valkey's, if that is among the references */
};
static struct difference known_differences[DIFFERENCES];
static int known_difference_count;

void script_load_differences(const char *path)
{
    char *text = file_read(path, NULL), *rest = NULL;
    cr_assert_not_null(text, "%s: no such file", path);
    known_difference_count = 0;
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
        line = strtok_r(NULL, "\n", &rest)) {
        char *bar = strstr(line, " | ");
        if (line[0] == '#' || line[0] == 0)
            continue;
        cr_assert(bar != NULL && known_difference_count < DIFFERENCES, "%s: no \" | reason\": %s",
            path, line);
        *bar = 0;
        bool as_valkey = strncmp(line, "valkey: ", 8) == 0;
        known_differences[known_difference_count++] =
            (struct difference){ line + (as_valkey ? 8 : 0), bar + 3, as_valkey };
    }
}

static bool script_difference_is_known(
    const struct run *run, const char *command, const struct bytes *replies)
{
    const char *reply = scratch_printf("reply %s", raw_escape(replies[FIRST_REFERENCE]));
    for (int i = 0; i < known_difference_count; i++) {
        const struct difference *known = &known_differences[i];
        bool of_reply = strncmp(known->pattern, "reply ", 6) == 0;
        if ((known->as_valkey && run->with_valkey) ||
            fnmatch(known->pattern, of_reply ? reply : command, 0) != 0)
            continue;
        fprintf(stderr, "known difference: %s: %s\n", command, known->reason);
        return true;
    }
    return false;
}

/* ---- Variables ---- */

static void script_set_variable(struct run *run, struct bytes name, const struct bytes *values)
{
    struct variable *variable = NULL;
    for (int i = 0; i < run->variable_count; i++)
        if (bytes_equal(bytes_of(run->variables[i].name), name))
            variable = &run->variables[i];
    if (variable == NULL) {
        cr_assert(run->variable_count < VARIABLES && name.len < sizeof(variable->name));
        variable = &run->variables[run->variable_count++];
        memcpy(variable->name, name.data, name.len);
        variable->name[name.len] = 0;
    }
    memcpy(variable->value, values, sizeof(variable->value));
}

/* Writes the word with its variables replaced by their values. A $ without a variable stays. */
static void script_expand_variables(
    const struct run *run, int side, struct bytes word, struct buffer *out)
{
    for (size_t at = 0; at < word.len;) {
        const struct variable *best = NULL;
        size_t best_len = 0;
        for (int i = 0; word.data[at] == '$' && i < run->variable_count; i++) {
            const struct variable *variable = &run->variables[i];
            size_t len = strlen(variable->name);
            if (len > best_len && len < word.len - at &&
                memcmp(word.data + at + 1, variable->name, len) == 0) {
                best = variable;
                best_len = len;
            }
        }
        if (best == NULL) {
            buffer_append_char(out, word.data[at++]);
            continue;
        }
        at += 1 + best_len;
        bool other = at < word.len && word.data[at] == '~';
        at += other;
        struct bytes value = best->value[!other ? side : side == TESTED ? FIRST_REFERENCE : TESTED];
        buffer_append(out, value.data, value.len);
    }
}

/* Writes the reply with values that differ from those of the side `other` replaced by the
 * variables' names. */
static void script_replace_values(
    const struct run *run, int side, int other, struct bytes reply, struct buffer *out)
{
    for (size_t at = 0; at < reply.len;) {
        const struct variable *found = NULL;
        for (int i = 0; i < run->variable_count && found == NULL; i++) {
            struct bytes value = run->variables[i].value[side];
            if (value.len >= 5 && value.len <= reply.len - at &&
                !bytes_equal(value, run->variables[i].value[other]) &&
                memcmp(reply.data + at, value.data, value.len) == 0)
                found = &run->variables[i];
        }
        if (found != NULL) {
            buffer_printf(out, "<%s>", found->name);
            at += found->value[side].len;
        } else
            buffer_append_char(out, reply.data[at++]);
    }
}

/* The text of a reply without its type and length. */
static struct bytes script_reply_text(struct bytes reply)
{
    const char *end = memchr(reply.data, '\n', reply.len);
    size_t head = end != NULL ? (size_t)(end - reply.data) + 1 : 0;
    bool bulk = reply.len > head + 2 && (reply.data[0] == '$' || reply.data[0] == '=');
    struct bytes text = bulk ? (struct bytes){ reply.data + head, reply.len - head - 2 }
                             : (struct bytes){ reply.data + 1, head > 3 ? head - 3 : 0 };
    if (reply.data[0] == '=' && text.len >= 4)
        text = (struct bytes){ text.data + 4, text.len - 4 };
    return text;
}

/* ---- One line ---- */

static struct raw *script_connection(struct run *run, int side)
{
    struct raw **client = &run->client[side][run->current];
    if (*client != NULL)
        return *client;
    *client = raw_open(node_port(run->node[side]));
    cr_assert_not_null(*client, "%s refuses the connection", node_program(run->node[side]));
    if (run->protocol == 3) {
        raw_send_text(*client, "HELLO 3\r\n");
        raw_read_reply(*client, REPLY_LIMIT_MS);
    }
    return *client;
}

static void script_send_words(struct run *run, int side, const struct bytes *words, size_t count)
{
    struct buffer out = {}, word = {};
    resp_write_array(&out, count);
    for (size_t i = 0; i < count; i++) {
        word.len = 0;
        script_expand_variables(run, side, words[i], &word);
        resp_write_bulk(&out, buffer_bytes(&word));
    }
    raw_send(script_connection(run, side), out.data, out.len);
    buffer_free(&out);
    buffer_free(&word);
}

/* Sends the text after @raw, with \r \n \xHH replaced. */
static void script_send_raw(struct run *run, int side, struct bytes line)
{
    struct words words;
    const char *quoted = scratch_printf("\"%.*s\"", (int)line.len, line.data);
    cr_assert(words_split(bytes_of(quoted), &words) && words.count == 1, "%s:%d: @raw takes no \"",
        run->path, run->line);
    raw_send(script_connection(run, side), words.items[0].data, words.items[0].len);
    words_free(&words);
}

static void script_report_difference(struct run *run, const char *line, const struct bytes *replies)
{
    if (script_difference_is_known(run, line, replies))
        return;
    const char *text =
        scratch_printf("%s:%d (RESP%d): %s\n", run->path, run->line, run->protocol, line);
    for (int side = 0; side < run->sides; side++)
        text = scratch_printf(
            "%s  %-26s \"%s\"\n", text, node_program(run->node[side]), raw_escape(replies[side]));
    fputs(text, stderr);
    if (run->differences++ == 0)
        run->first = text;
}

static bool script_equals_reference(
    struct run *run, const struct modifiers *modifiers, const struct bytes *all, int reference)
{
    struct bytes replies[2] = { all[reference], all[TESTED] };
    struct buffer hidden[2] = {};
    if (modifiers->save.len > 0)
        return replies[0].len == 0 || replies[1].len == 0 ||
               replies[0].data[0] == replies[1].data[0];
    if (bytes_equal(replies[0], replies[1]) ||
        (run->program[reference] == redis_server &&
            normalize_equal_with_listpack(false, replies[0], replies[1])) ||
        normalize_equal(&modifiers->normalize, replies[0], replies[1]))
        return true;
    if (modifiers->normalize.kind != NORMALIZE_EXACT)
        return false;
    script_replace_values(run, reference, TESTED, replies[0], &hidden[0]);
    script_replace_values(run, TESTED, reference, replies[1], &hidden[1]);
    /* Lengths of bulks count the hidden bytes: where values were replaced, texts are compared. */
    bool changed = hidden[0].len != replies[0].len || hidden[1].len != replies[1].len;
    bool simple = replies[0].len > 0 && strchr("$=+", replies[0].data[0]) != NULL;
    bool equal;
    if (changed && simple)
        equal = hidden[0].len > 0 && hidden[1].len > 0 && hidden[0].data[0] == hidden[1].data[0] &&
                bytes_equal(script_reply_text(buffer_bytes(&hidden[0])),
                    script_reply_text(buffer_bytes(&hidden[1])));
    else
        equal = bytes_equal(buffer_bytes(&hidden[0]), buffer_bytes(&hidden[1]));
    buffer_free(&hidden[0]);
    buffer_free(&hidden[1]);
    return equal;
}

/* Where the references differ from each other, the reply of either is right. */
static bool script_replies_equal(
    struct run *run, const struct modifiers *modifiers, const struct bytes *replies)
{
    for (int side = FIRST_REFERENCE; side < run->sides; side++)
        if (script_equals_reference(run, modifiers, replies, side))
            return true;
    return false;
}

/* Reads a reply from the current client. The script can't continue without it: a reply that came
 * later would be taken for that of another line. */
static struct bytes script_read_reply(struct run *run, int side)
{
    struct bytes reply = raw_read_reply(script_connection(run, side), REPLY_LIMIT_MS);
    cr_assert(reply.len > 0 || raw_wait_closed(script_connection(run, side), 0),
        "%s:%d: no reply from %s", run->path, run->line, node_program(run->node[side]));
    return reply;
}

/* Repeats the command until its reply is the text of @until. Returns the last reply. */
static struct bytes script_repeat_until(struct run *run, int side,
    const struct modifiers *modifiers, const struct bytes *words, size_t count)
{
    const char *wanted =
        scratch_printf("%.*s\r\n", (int)modifiers->until.len, modifiers->until.data);
    int64_t deadline = wait_deadline(REPLY_LIMIT_MS);
    struct bytes reply;
    do {
        script_send_words(run, side, words, count);
        reply = script_read_reply(run, side);
    } while (!bytes_equal(reply, bytes_of(wanted)) && wait_pause(deadline));
    return reply;
}

/* All replies, and then "(closed)" or "(open)". */
static struct bytes script_read_until_closed(struct raw *raw, int limit_ms)
{
    struct buffer all = {};
    const char *end = raw_wait_closed(raw, limit_ms) ? "(closed)" : "(open)";
    for (struct bytes reply; (reply = raw_read_reply(raw, 0)).len > 0;)
        buffer_append(&all, reply.data, reply.len);
    buffer_append_text(&all, end);
    struct bytes copy = { scratch_copy(all.data, all.len), all.len };
    buffer_free(&all);
    return copy;
}

static const char no_reply[] = "(none)";

/* Whether fewer replies came than the script asks for. */
static bool script_reply_is_missing(struct bytes replies)
{
    size_t len = sizeof(no_reply) - 1;
    return replies.len >= len && memcmp(replies.data + replies.len - len, no_reply, len) == 0;
}

/* The next `count` replies, one after the other. */
static struct bytes script_read_replies(struct raw *raw, int count)
{
    struct buffer all = {};
    for (int i = 0; i < count; i++) {
        struct bytes reply = raw_read_reply(raw, REPLY_LIMIT_MS);
        if (reply.len == 0)
            buffer_append_text(&all, no_reply);
        buffer_append(&all, reply.data, reply.len);
    }
    struct bytes copy = { scratch_copy(all.data, all.len), all.len };
    buffer_free(&all);
    return copy;
}

/* At the end of a script no reply may be left. Otherwise the script has compared replies with the
 * wrong lines. */
static void script_check_all_read(struct run *run)
{
    for (int side = 0; side < run->sides; side++) {
        struct raw *client = run->client[side][run->current];
        struct bytes left = client != NULL ? raw_read_reply(client, 2) : (struct bytes){ "", 0 };
        cr_assert(left.len == 0,
            "%s: the script did not read all that %s sent to client %d: \"%s\"", run->path,
            node_program(run->node[side]), run->current, raw_escape(left));
    }
}

static void script_close_client(struct run *run)
{
    for (int side = 0; side < run->sides; side++) {
        raw_close(run->client[side][run->current]);
        run->client[side][run->current] = NULL;
    }
}

static void script_run_command(struct run *run, const char *line, const struct modifiers *modifiers,
    const struct bytes *words, size_t count, struct bytes rest)
{
    struct bytes replies[SIDES] = { { "", 0 }, { "", 0 }, { "", 0 } };
    for (int side = 0; side < run->sides && modifiers->until.len == 0 && !modifiers->pushed; side++)
        if (modifiers->raw)
            script_send_raw(run, side, rest);
        else
            script_send_words(run, side, words, count);
    for (int side = 0; side < run->sides; side++)
        if (modifiers->until.len > 0)
            replies[side] = script_repeat_until(run, side, modifiers, words, count);
        else if (modifiers->closed) /* Valkey leaves some open, and one match is enough */
            replies[side] = script_read_until_closed(script_connection(run, side),
                side > FIRST_REFERENCE && bytes_equal(replies[TESTED], replies[FIRST_REFERENCE])
                    ? 0
                    : 5000);
        else if (modifiers->replies > 0)
            replies[side] = script_read_replies(script_connection(run, side), modifiers->replies);
        else if (!modifiers->silent)
            replies[side] = script_read_reply(run, side);
    if (modifiers->save.len > 0) {
        struct bytes values[SIDES] = {};
        for (int side = 0; side < run->sides; side++) {
            struct bytes text = script_reply_text(replies[side]);
            values[side] = (struct bytes){ scratch_copy(text.data, text.len), text.len };
        }
        script_set_variable(run, modifiers->save, values);
    }
    if (!script_replies_equal(run, modifiers, replies) || script_reply_is_missing(replies[TESTED]))
        script_report_difference(run, line, replies);
    if (modifiers->closed)
        script_close_client(run);
}

/* ---- The script ---- */

/* Reads the words with @ at the start of a line. Returns how many words belong to them. */
static size_t script_read_modifiers(
    struct run *run, const struct words *words, struct modifiers *modifiers)
{
    size_t at = 0;
    while (at < words->count && words->items[at].len > 1 && words->items[at].data[0] == '@') {
        struct bytes name = { words->items[at].data + 1, words->items[at].len - 1 };
        struct bytes argument =
            at + 1 < words->count ? words->items[at + 1] : (struct bytes){ "", 0 };
        bool takes_argument = false;
        if (bytes_is(name, "save") || bytes_is(name, "until")) {
            *(bytes_is(name, "save") ? &modifiers->save : &modifiers->until) = argument;
            takes_argument = true;
        } else if (bytes_is(name, "silent"))
            modifiers->silent = true;
        else if (bytes_is(name, "closed"))
            modifiers->closed = true;
        else if (bytes_is(name, "raw"))
            modifiers->raw = true;
        else if (bytes_is(name, "pushed") || bytes_is(name, "replies")) {
            int64_t count;
            cr_assert(number_parse(argument, &count) && count > 0 && count < 1000,
                "%s:%d: @%.*s takes a number", run->path, run->line, (int)name.len, name.data);
            modifiers->pushed = bytes_is(name, "pushed");
            modifiers->replies = (int)count;
            at += 2;
            continue;
        } else
            cr_assert(normalize_by_name(name, &modifiers->normalize.kind, &takes_argument),
                "%s:%d: no such modifier: @%.*s", run->path, run->line, (int)name.len, name.data);
        if (takes_argument && !bytes_is(name, "save") && !bytes_is(name, "until"))
            modifiers->normalize.argument = argument;
        at += takes_argument ? 2 : 1;
    }
    return at;
}

static void script_run_line(struct run *run, const char *line)
{
    struct modifiers modifiers = {};
    if (strncmp(line, "@raw ", 5) == 0 || strncmp(line, "@closed @raw ", 13) == 0) {
        modifiers.raw = true;
        modifiers.closed = line[1] == 'c';
        script_run_command(
            run, line, &modifiers, NULL, 0, bytes_of(line + (modifiers.closed ? 13 : 5)));
        return;
    }
    struct words words;
    cr_assert(
        words_split(bytes_of(line), &words), "%s:%d: unbalanced quotes", run->path, run->line);
    size_t skip = script_read_modifiers(run, &words, &modifiers);
    script_run_command(
        run, line, &modifiers, words.items + skip, words.count - skip, bytes_of(line));
    words_free(&words);
}

/* @reply */
static void script_run_reply(struct run *run)
{
    struct modifiers modifiers = {};
    struct bytes replies[SIDES];
    for (int side = 0; side < run->sides; side++)
        replies[side] = script_read_reply(run, side);
    if (!script_replies_equal(run, &modifiers, replies))
        script_report_difference(run, "@reply", replies);
}

static void script_choose_references(struct run *run, const char *text)
{
    run->sides = FIRST_REFERENCE;
    bool only_valkey = strstr(text, "\n@reference valkey\n") != NULL;
    if (only_valkey)
        node_find_peer("valkey"); /* skips the test if Valkey is missing */
    else
        run->program[run->sides++] = redis_server;
    const char *valkey = node_peer_or_null("valkey");
    run->with_valkey = valkey != NULL && (only_valkey || run->protocol == 3) &&
                       strstr(text, "\n@reference redis\n") == NULL;
    if (run->with_valkey)
        run->program[run->sides++] = valkey;
}

/* Returns the lines for the redis.conf of one side. */
static const char *script_read_config(const struct run *run, int side, const char *text)
{
    bool is_slotd = side == TESTED && server_is_slotd();
    bool is_newer = side == TESTED ? is_slotd : run->program[side] != redis_server;
    /* Redis 7.0 has no listpacks for sets. */
    const char *config = is_newer && run->program[FIRST_REFERENCE] == redis_server
                             ? "set-max-listpack-entries 0\n"
                             : "";
    for (const char *line = text; *line != 0;) {
        size_t len = strcspn(line, "\n"), at = strcspn(line, " \n") + 1;
        if (strncmp(line, "@config ", 8) == 0 ||
            (!is_slotd && strncmp(line, "@redis-config ", 14) == 0))
            config = scratch_printf("%s%.*s\n", config, (int)(len - at), line + at);
        line += len + (line[len] != 0);
    }
    return config;
}

static void script_start_servers(struct run *run, const char *text)
{
    bool cluster =
        strncmp(text, "@standalone\n", 12) != 0 && strstr(text, "\n@standalone\n") == NULL;
    for (int side = 0; side < run->sides; side++) {
        run->node[side] = node_prepare_program(run->program[side], "%s%s",
            cluster ? "cluster-enabled yes\ncluster-node-timeout 500\n" : "",
            script_read_config(run, side, text));
        node_spawn(run->node[side], NULL);
    }
    for (int side = 0; side < run->sides; side++) {
        struct node *node = run->node[side];
        node_wait_ready(node, 15000);
        node_text(node, "CLUSTER ADDSLOTSRANGE 0 16383");
    }
    for (int side = 0; cluster && side < run->sides; side++)
        wait_until(10000, strstr(node_text(run->node[side], "CLUSTER INFO"), "cluster_state:ok"));
    struct bytes port[SIDES] = {}, bus[SIDES] = {}, folder[SIDES] = {}, id[SIDES] = {};
    for (int side = 0; side < run->sides; side++) {
        port[side] = bytes_of(scratch_printf("%d", node_port(run->node[side])));
        bus[side] = bytes_of(scratch_printf("%d", node_port(run->node[side]) + 10000));
        folder[side] = bytes_of(node_folder(run->node[side]));
        if (cluster)
            id[side] = bytes_of(node_text(run->node[side], "CLUSTER MYID"));
    }
    script_set_variable(run, bytes_of("port"), port);
    script_set_variable(run, bytes_of("bus"), bus);
    script_set_variable(run, bytes_of("folder"), folder);
    if (cluster)
        script_set_variable(run, bytes_of("id"), id);
}

/* Runs a line that is not a command; false where it is one. *stop becomes true where the script
 * ends here. */
static bool script_run_directive(struct run *run, const char *line, bool *stop)
{
    int number;
    if (line[0] == 0 || line[0] == '#' || strncmp(line, "@config ", 8) == 0 ||
        strncmp(line, "@redis-config ", 14) == 0 || strcmp(line, "@standalone") == 0 ||
        strncmp(line, "@reference ", 11) == 0)
        return true;
    if (sscanf(line, "@client %d", &number) == 1) {
        cr_assert(
            number >= 0 && number < CLIENTS, "%s:%d: clients are 0 to 9", run->path, run->line);
        run->current = number;
        return true;
    }
    if (strcmp(line, "@reply") == 0) {
        script_run_reply(run);
        return true;
    }
    if (sscanf(line, "@blocked %d", &number) == 1) {
        for (int side = 0; side < run->sides; side++)
            node_wait_blocked(run->node[side], number);
        return true;
    }
    if (sscanf(line, "@resp %d", &number) == 1) {
        *stop = number != run->protocol;
        return true;
    }
    return false;
}

void script_run(const char *path, int protocol)
{
    struct run state = {}, *run = &state;
    const char *text = file_read(path, NULL);
    bool stop = false;
    cr_assert_not_null(text, "%s: no such file", path);
    run->path = path;
    run->protocol = protocol;
    script_choose_references(run, text);
    script_start_servers(run, text);
    for (const char *at = text; *at != 0 && !stop;) {
        size_t len = strcspn(at, "\n");
        const char *line = scratch_copy(at, len);
        run->line++;
        if (!script_run_directive(run, line, &stop))
            script_run_line(run, line);
        at += len + (at[len] != 0);
    }
    for (run->current = 0; run->current < CLIENTS; run->current++) {
        script_check_all_read(run);
        script_close_client(run);
    }
    for (int side = 0; side < run->sides; side++)
        if (node_runs(run->node[side]))
            node_kill(run->node[side]);
    cr_assert_eq(
        run->differences, 0, "%d replies differ, the first: %s", run->differences, run->first);
}
