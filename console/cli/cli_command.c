/* The list of commands, and what their functions use. */
#include "console/cli/cli_command.h"
#include "common/memory.h"
#include "common/number.h"
#include "common/text.h"
#include "console/cli/cli_json.h"
#include "console/client/node.h"
#include "console/client/resolve.h"
#include "console/client/seeds.h"
#include "console/model/lost_keys.h"
#include "console/model/poll.h"
#include "console/operation/last_seen.h"
#include "console/operation/members.h"
#include "console/operation/move_recount.h"
#include "console/operation/shard_letters.h"
#include "console/operation/started.h"
#include <stdarg.h>
#include <stdio.h>

/* In the order in which help shows them. */
#define CLI_COMMANDS(COMMAND)                                                                      \
    COMMAND(status)                                                                                \
    COMMAND(check)                                                                                 \
    COMMAND(fix)                                                                                   \
    COMMAND(resume)                                                                                \
    COMMAND(create)                                                                                \
    COMMAND(add)                                                                                   \
    COMMAND(remove)                                                                                \
    COMMAND(replace)                                                                               \
    COMMAND(reshard)                                                                               \
    COMMAND(rebalance)                                                                             \
    COMMAND(failover)                                                                              \
    COMMAND(rolling)                                                                               \
    COMMAND(wait)                                                                                  \
    COMMAND(watch)                                                                                 \
    COMMAND(record)                                                                                \
    COMMAND(replay)                                                                                \
    COMMAND(exec)                                                                                  \
    COMMAND(call)                                                                                  \
    COMMAND(config)                                                                                \
    COMMAND(tls)                                                                                   \
    COMMAND(import)                                                                                \
    COMMAND(backup)                                                                                \
    COMMAND(restore)                                                                               \
    COMMAND(batch)                                                                                 \
    COMMAND(up)                                                                                    \
    COMMAND(down)

#define CLI_DECLARE(name) extern const struct cli_command name##_command;
CLI_COMMANDS(CLI_DECLARE)

#define CLI_POINT(name) &name##_command,
const struct cli_command *const cli_commands[] = { CLI_COMMANDS(CLI_POINT) NULL };

enum { POLL_MS = 200, WHOLE_MS = 60000 };

/* --- finding a command --- */

const struct cli_command *cli_command_named(const char *name)
{
    for (size_t i = 0; cli_commands[i] != NULL; i++)
        if (strcmp(cli_commands[i]->name, name) == 0)
            return cli_commands[i];
    return NULL;
}

/* The edit distance (Levenshtein) of two short words. */
static unsigned cli_command_distance(const char *a, const char *b)
{
    enum { LONGEST = 24 };
    unsigned row[LONGEST + 1];
    size_t a_len = strlen(a), b_len = strlen(b);
    if (a_len > LONGEST || b_len > LONGEST)
        return LONGEST;
    for (size_t j = 0; j <= b_len; j++)
        row[j] = (unsigned)j;
    for (size_t i = 1; i <= a_len; i++) {
        unsigned diagonal = row[0];
        row[0] = (unsigned)i;
        for (size_t j = 1; j <= b_len; j++) {
            unsigned above = row[j];
            unsigned best = diagonal + (a[i - 1] != b[j - 1]);
            best = above + 1 < best ? above + 1 : best;
            best = row[j - 1] + 1 < best ? row[j - 1] + 1 : best;
            diagonal = above;
            row[j] = best;
        }
    }
    return row[b_len];
}

const struct cli_command *cli_command_nearest(const char *name)
{
    const struct cli_command *nearest = NULL;
    size_t len = strlen(name);
    unsigned best = len <= 4 ? 2 : 3; /* with more typos, it is a different word */
    for (size_t i = 0; cli_commands[i] != NULL; i++) {
        bool is_start = len >= 2 && strncmp(cli_commands[i]->name, name, len) == 0;
        unsigned distance = is_start ? 0 : cli_command_distance(name, cli_commands[i]->name);
        if (distance < best) {
            best = distance;
            nearest = cli_commands[i];
        }
    }
    return nearest;
}

/* --- answers --- */

int cli_fail(struct cli *cli, enum cli_exit code, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    text_vprint_lines(cli->error, sizeof cli->error, format, args);
    va_end(args);
    return code;
}

int cli_add_problem(struct cli *cli, const char *format, ...)
{
    va_list args;
    const char *line = cli->error;
    for (const char *prefix = "warning: "; *line != '\0'; prefix = "    ") {
        size_t len = strcspn(line, "\n");
        cli_announce(cli, "%s%.*s", prefix, (int)len, line);
        line += len + (line[len] != '\0');
    }
    va_start(args, format);
    text_vprint_lines(cli->error, sizeof cli->error, format, args);
    va_end(args);
    return CLI_PROBLEM;
}

void cli_print(const struct cli *cli, const char *format, ...)
{
    if (!cli->options.json) {
        va_list args;
        va_start(args, format);
        vprintf(format, args);
        va_end(args);
    }
}

void cli_print_buffer(const struct cli *cli, const struct buffer *text)
{
    if (!cli->options.json && text->len > 0)
        fwrite(text->data, 1, text->len, stdout);
}

void cli_print_line(struct cli *cli, json_t *object)
{
    if (cli->options.json) {
        json_t *line = json_pack("{s:i}", "version", CLI_JSON_VERSION);
        json_object_update(line, object);
        cli_json_print(line, true);
        json_decref(line);
    }
    json_decref(object);
}

void cli_announce(struct cli *cli, const char *format, ...)
{
    struct buffer line = {};
    json_t *actions = json_object_get(cli->document, "actions");
    va_list args;
    va_start(args, format);
    buffer_vprintf(&line, format, args);
    va_end(args);
    cli_print(cli, "%.*s\n", (int)line.len, line.data);
    fflush(stdout); /* the command may be killed */
    if (actions == NULL) {
        actions = json_array();
        cli_set(cli, "actions", actions);
    }
    json_array_append_new(actions, json_stringn(line.data, line.len));
    buffer_free(&line);
}

void cli_set(struct cli *cli, const char *name, json_t *value)
{
    json_object_set_new(cli->document, name, value);
}

/* --- the cluster --- */

int64_t cli_request_ms(const struct cli *cli)
{
    return cli->command->whole_timeout ? 0 : cli->options.timeout_ms;
}

int64_t cli_whole_ms(const struct cli *cli)
{
    return cli->options.timeout_ms > 0 ? cli->options.timeout_ms : WHOLE_MS;
}

struct model *cli_model_unasked(struct cli *cli)
{
    if (cli->model == NULL) {
        struct model_options options = { .interval_ms = cli->poll_ms > 0 ? cli->poll_ms : POLL_MS,
            .limit_ms = cli_request_ms(cli) };
        cli->model = model_new(cli->client, &cli->options.seed, 1, &options);
        cli->model->given_seeds = cli->options.seeds;
        shard_letters_recall(cli->model);
    }
    return cli->model;
}

struct model *cli_model(struct cli *cli)
{
    struct error error;
    if (!model_poll_refresh(cli_model_unasked(cli), &error)) {
        cli_fail(cli, CLI_NO_CONNECTION, "%s", error.text);
        return NULL;
    }
    started_recall(cli->model);
    shard_letters_remember(cli->model);
    members_remember(cli->model);
    last_seen_update(cli->model, cli->command->reports_losses);
    return cli->model;
}

struct model *cli_model_with_forgotten(struct cli *cli)
{
    struct model *model = cli_model(cli);
    return model != NULL && members_find_forgotten(model) ? cli_model(cli) : model;
}

struct model *cli_model_with_losses(struct cli *cli)
{
    struct model *model = cli_model_with_forgotten(cli);
    if (model != NULL)
        move_recount_run(model);
    return model;
}

static bool cli_has_compared_keys(void *context)
{
    return !lost_keys_are_in_doubt(context);
}

void cli_remember_losses(struct cli *cli)
{
    enum { LIMIT_MS = 15000 };
    client_run_until(cli->client, cli_has_compared_keys, cli->model, LIMIT_MS);
    last_seen_update(cli->model, false);
}

int cli_check_losses(struct cli *cli, int64_t since)
{
    const struct model_log *log = &cli->model->log;
    struct error error;
    model_poll_refresh(cli->model, &error); /* the last poll may be older than a restart */
    cli_remember_losses(cli);
    for (unsigned i = 0; i < log->loss_count; i++)
        if (log->losses[i].wall >= since)
            return cli_fail(cli, CLI_PROBLEM, "%s; see slotctl check", log->losses[i].text);
    if (cli->model->saved_loss.wall > since) /* it may be too small for the key counts to show */
        return cli_fail(cli, CLI_PROBLEM, "%s; see slotctl check", cli->model->saved_loss.text);
    if (lost_keys_are_in_doubt(cli->model))
        return cli_fail(cli, CLI_PROBLEM,
            "a primary is missing keys after a restart or failover; see slotctl check");
    return CLI_DONE;
}

static bool cli_has_no_dangerous_claim(void *context)
{
    const struct model *model = context;
    bool claimed_twice = false, accepted = false;
    for (unsigned slot = 0; model->disputed > 0 && slot < SLOT_COUNT; slot++)
        claimed_twice |= model->slots[slot].second_owner != MODEL_NOBODY;
    for (size_t i = 0; i < model->node_count; i++)
        accepted |= model_node_keeps_unclaimed_slots(model->nodes[i]);
    return !claimed_twice || !accepted;
}

/* The replies of a poll disagree if a failover has taken place between them. */
static bool cli_agrees_on_roles(void *context)
{
    const struct model *model = context;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!finding_has_figures(node))
            continue;
        for (int from = 0; from < (int)model->node_count; from++) {
            const struct model_view_line *line = model_find_line(model, from, i);
            if (model->nodes[from]->contact == MODEL_ANSWERED && line != NULL &&
                ((line->node->flags & NODE_REPLICA) != 0) != node->figures.replica)
                return false;
        }
    }
    return true;
}

struct model *cli_model_for_moves(struct cli *cli)
{
    enum { CLAIM_MS = 5000, ROLES_MS = 2000 };
    struct model *model = cli_model_with_losses(cli);
    if (model != NULL && !cli_agrees_on_roles(model)) {
        client_run_until(cli->client, cli_agrees_on_roles, model, ROLES_MS);
        model = cli_model(cli);
    }
    if (model == NULL || cli_has_no_dangerous_claim(model))
        return model;
    client_run_until(cli->client, cli_has_no_dangerous_claim, model, CLAIM_MS);
    return cli_model(cli);
}

struct client_node *cli_connection(struct cli *cli, const struct address *address)
{
    return cli_connection_database(cli, address, 0);
}

struct client_node *cli_connection_database(
    struct cli *cli, const struct address *address, unsigned database)
{
    return connections_get_database(&cli->connections, cli->client, address, database);
}

/* --- reading arguments --- */

bool cli_read_number(
    struct cli *cli, const char *what, const char *text, int64_t min, int64_t max, int64_t *number)
{
    if (!number_parse(bytes_of(text), number) || *number < min || *number > max) {
        cli_fail(cli, CLI_USAGE, "%s must be a whole number from %lld to %lld, not \"%.60s\"", what,
            (long long)min, (long long)max, text);
        return false;
    }
    return true;
}

int cli_read_addresses(
    struct cli *cli, const struct cli_arguments *arguments, struct address *addresses)
{
    struct error error;
    for (int i = 0; i < arguments->count; i++) {
        struct bytes word = bytes_of(arguments->words[i]);
        bool found = address_parse(word, &addresses[i], &error);
        if (!found && word.len > ADDRESS_IP_MAX) { /* perhaps a long name, which is resolved */
            found = seeds_parse_node(word, &addresses[i], &error);
            if (!found)
                return cli_fail(cli, CLI_NO_CONNECTION, "%s", error.text);
        }
        if (!found || addresses[i].port == 0) {
            return cli_fail(cli, CLI_USAGE, "\"%.100s\" is not an address of the form HOST:PORT",
                arguments->words[i]);
        }
        if (!client_resolve(&addresses[i], &error))
            return cli_fail(cli, CLI_NO_CONNECTION, "%s", error.text);
    }
    return CLI_DONE;
}

int cli_read_node(struct cli *cli, const struct cli_arguments *arguments, int *node)
{
    struct error error;
    const struct model *model = cli_model_with_losses(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    *node = model_find_node(model, bytes_of(arguments->words[0]), &error);
    return *node != MODEL_NOBODY ? CLI_DONE : cli_fail(cli, CLI_USAGE, "%s", error.text);
}

bool cli_read_nodes(struct cli *cli, const struct model *model, const char *option,
    const char *text, int *nodes, size_t *count)
{
    struct error error;
    if (model_find_nodes(model, bytes_of(text), nodes, count, &error))
        return true;
    cli_fail(cli, CLI_USAGE, "%s: %s", option, error.text);
    return false;
}
