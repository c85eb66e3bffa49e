/* Where possible, these checks ask the nodes instead of comparing version numbers, so that they stay
 * true for later versions of all three programs. */
#include "console/cli/rolling_to.h"

#include "common/rdb.h"
#include "console/client/reply.h"
#include <stdio.h>

#define ASK(cli, node, ...)                                                                        \
    cli_node_ask(cli, node, (struct bytes[]){ __VA_ARGS__ },                                       \
        sizeof((struct bytes[]){ __VA_ARGS__ }) / sizeof(struct bytes))

bool rolling_to_runs(const struct model *model, const struct node_id *node, const char *program)
{
    int index = model_find_id(model, node);
    return index != MODEL_NOBODY &&
           strncmp(model->nodes[index]->figures.version, program, strlen(program)) == 0;
}

static int rolling_to_fail_asking(struct cli *cli, const struct cli_node *node, const char *command)
{
    return cli_fail(cli, CLI_PROBLEM, "can't check %s, because %s failed: %s", node->name, command,
        node->error[0] != '\0' ? node->error : "unexpected reply");
}

/* Finds the next line of INFO that begins with the prefix. *name is the text from there to the
 * first ':' or ',', and *info becomes what follows it. */
static bool rolling_to_next_name(struct bytes *info, const char *prefix, struct bytes *name)
{
    const char *at = memmem(info->data, info->len, prefix, strlen(prefix));
    const char *end = info->data + info->len;
    if (at == NULL)
        return false;
    const char *start = at += strlen(prefix);
    while (at < end && *at != ':' && *at != ',')
        at++;
    *name = (struct bytes){ start, (size_t)(at - start) };
    *info = (struct bytes){ at, (size_t)(end - at) };
    return true;
}

static bool rolling_to_is_array(const redisReply *reply, size_t elements)
{
    return reply != NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements >= elements;
}

/* ---- What the new program doesn't support ---- */

/* An append-only file still has the commands that created deleted keys. */
#define REWRITE_ADVICE "If you delete these keys, also run: slotctl call BGREWRITEAOF"

static int rolling_to_check_type(
    struct cli *cli, struct cli_node *node, const char *type, const char *plural)
{
    char cursor[24] = "0";
    struct bytes text;
    do {
        if (!ASK(cli, node, BYTES("SCAN"), bytes_of(cursor), BYTES("COUNT"), BYTES("1000"),
                BYTES("TYPE"), bytes_of(type)) ||
            !rolling_to_is_array(node->reply, 2) || !reply_text(node->reply->element[0], &text))
            return rolling_to_fail_asking(cli, node, "SCAN");
        snprintf(cursor, sizeof cursor, "%.*s", BYTES_SHOWN(text, 20));
        const redisReply *keys = node->reply->element[1];
        if (rolling_to_is_array(keys, 1) && reply_text(keys->element[0], &text))
            return cli_fail(cli, CLI_PROBLEM,
                "%s has %s, such as the key \"%.*s\", and slotd can't load "
                "them. " REWRITE_ADVICE,
                node->name, plural, BYTES_SHOWN(text, 100));
    } while (strcmp(cursor, "0") != 0);
    return CLI_DONE;
}

int rolling_to_check_types(struct cli *cli, struct cli_node *node)
{
    struct bytes info, number;
    char version[MODEL_VERSION_MAX] = "";
    if (!ASK(cli, node, BYTES("INFO")) || !reply_text(node->reply, &info))
        return rolling_to_fail_asking(cli, node, "INFO");
    if (reply_field(info, "redis_version", &number))
        snprintf(version, sizeof version, "%.*s", BYTES_SHOWN(number, sizeof version - 1));
    static const char module[] = "\nmodule:name=vectorset,";
    int code = memmem(info.data, info.len, module, strlen(module)) != NULL
                   ? rolling_to_check_type(cli, node, "vectorset", "vector sets")
                   : CLI_DONE;
    return code == CLI_DONE && strverscmp(version, "8.8") >= 0
               ? rolling_to_check_type(cli, node, "array", "arrays")
               : code;
}

/* Two modules are built in: Lua in Valkey, and vector sets in Redis. */
static int rolling_to_check_modules(struct cli *cli, struct cli_node *node, bool primary)
{
    struct bytes info, name;
    if (!ASK(cli, node, BYTES("INFO"), BYTES("modules")) || !reply_text(node->reply, &info))
        return rolling_to_fail_asking(cli, node, "INFO");
    while (rolling_to_next_name(&info, "\nmodule:name=", &name))
        if (bytes_is(name, "ReJSON") || bytes_is(name, "json"))
            return cli_fail(cli, CLI_PROBLEM,
                "%s has loaded the module %.*s. slotd has JSON built in, but some commands behave "
                "differently, so a replica could differ from its primary. Copy the data to a new "
                "cluster instead: slotctl import --follow",
                node->name, BYTES_SHOWN(name, 60));
        else if (!bytes_is(name, "lua") && !bytes_is(name, "vectorset"))
            return cli_fail(cli, CLI_PROBLEM,
                "%s has loaded the module %.*s, and slotd supports neither modules nor their data. "
                "If you don't use the module, remove it from all nodes first",
                node->name, BYTES_SHOWN(name, 60));
    return primary ? rolling_to_check_types(cli, node) : CLI_DONE;
}

/* The command is missing in old versions, or has been renamed. */
static bool rolling_to_lacks_command(const struct cli_node *node)
{
    return strstr(node->error, "unknown command") != NULL;
}

/* The payload of FUNCTION DUMP ends with the RDB version, even if there are no functions. */
static int rolling_to_check_rdb_version(struct cli *cli, struct cli_node *node, const char *program)
{
    struct bytes payload;
    if (!ASK(cli, node, BYTES("FUNCTION"), BYTES("DUMP")) || !reply_text(node->reply, &payload) ||
        payload.len < RDB_PAYLOAD_TAIL)
        return rolling_to_lacks_command(node) ? CLI_DONE
                                              : rolling_to_fail_asking(cli, node, "FUNCTION DUMP");
    const uint8_t *tail = (const uint8_t *)payload.data + payload.len - RDB_PAYLOAD_TAIL;
    int version = tail[0] | tail[1] << 8;
    /* Since version 12, the formats of Redis and Valkey differ, and each rejects the other's. */
    const char *writer = version >= RDB_VERSION_VALKEY ? "valkey" : "redis";
    if (strcmp(program, "slotd") != 0)
        return version < RDB_VERSION_FIELD_EXPIRY || strcmp(program, writer) == 0
                   ? CLI_DONE
                   : cli_fail(cli, CLI_PROBLEM,
                         "%s writes RDB version %d, which %s rejects. Copy the data to a new "
                         "cluster with slotctl import --follow. If you have configured the new "
                         "program to accept this version, run rolling without --to",
                         node->name, version, program);
    if (version <= RDB_VERSION_READ_MAX || version == RDB_VERSION_VALKEY)
        return CLI_DONE;
    return cli_fail(cli, CLI_PROBLEM,
        "%s writes RDB version %d, and slotd " SLOTD_VERSION " reads versions up to %d, and %d. "
        "Use a newer slotd and slotctl",
        node->name, version, RDB_VERSION_READ_MAX, RDB_VERSION_VALKEY);
}

static int rolling_to_check_node(struct cli *cli, struct cli_node *node, const char *program)
{
    int index = model_find_id(cli->model, &node->id);
    const struct model_node *known = index != MODEL_NOBODY ? cli->model->nodes[index] : NULL;
    bool primary = known != NULL && known->slot_count > 0;
    if (primary && model_best_replica(cli->model, known) == MODEL_NOBODY)
        return cli_fail(cli, CLI_PROBLEM,
            "primary %s has no replica that could take over. Add one first: slotctl add HOST:PORT "
            "--to %s",
            node->name, node->name);
    if (known != NULL && strcmp(program, "valkey") == 0 && model_node_is_slotd(known) &&
        !model_version_reads_slotd("valkey 9.0", known, model_node_has_valkey_format(known)))
        return cli_fail(cli, CLI_PROBLEM,
            "%s has hashes with field expiry or streams with idempotent IDs, and writes them in a "
            "format that Valkey rejects. For Valkey 9, set rdb-format to valkey, which drops "
            "idempotent IDs, and rewrite the data files of all nodes",
            node->name);
    int code = rolling_to_check_rdb_version(cli, node, program);
    return code == CLI_DONE && strcmp(program, "slotd") == 0
               ? rolling_to_check_modules(cli, node, primary)
               : code;
}

int rolling_to_check_nodes(struct cli *cli, struct cli_nodes *nodes, const char *program)
{
    int code = CLI_DONE;
    for (int i = 0; i < (int)cli->model->node_count && strcmp(program, "redis") == 0; i++)
        if (model_node_has_databases(cli->model->nodes[i]))
            return cli_fail(cli, CLI_PROBLEM,
                "%s has keys in databases other than 0, which a Redis cluster doesn't support",
                finding_node_name(cli->model, i).text);
    char version[MODEL_VERSION_MAX];
    snprintf(version, sizeof version, "%s 8", program);
    for (int i = 0; i < (int)cli->model->node_count; i++)
        if (model_version_clashes(version, cli->model->nodes[i]->figures.version))
            return cli_fail(cli, CLI_PROBLEM,
                "%s runs %s. In a cluster with Redis 8 or later, Valkey corrupts its nodes.conf, "
                "and can't be restarted. Copy the data to a new cluster with slotctl import "
                "--follow instead",
                finding_node_name(cli->model, i).text, cli->model->nodes[i]->figures.version);
    for (size_t i = 0; i < nodes->count && code == CLI_DONE; i++)
        code = rolling_to_check_node(cli, &nodes->items[i], program);
    return code;
}

/* ---- The commands that clients use ---- */

/* The flags in a reply to COMMAND INFO for one command; NULL: the node doesn't have it. */
static const redisReply *rolling_to_flags(const redisReply *reply)
{
    return rolling_to_is_array(reply, 1) && rolling_to_is_array(reply->element[0], 3)
               ? reply->element[0]->element[2]
               : NULL;
}

/* Libraries and monitoring tools try other commands, and work without them. */
static bool rolling_to_uses_keys(const redisReply *flags)
{
    struct bytes flag;
    for (size_t i = 0; flags != NULL && i < flags->elements; i++)
        if (reply_text(flags->element[i], &flag) &&
            (bytes_is(flag, "write") || bytes_is(flag, "readonly")))
            return true;
    return false;
}

static int rolling_to_check_command(struct cli *cli, struct cli_node *old,
    struct cli_node *new_node, struct bytes name, const char *program)
{
    if (!ASK(cli, new_node, BYTES("COMMAND"), BYTES("INFO"), name))
        return rolling_to_fail_asking(cli, new_node, "COMMAND INFO");
    if (rolling_to_flags(new_node->reply) != NULL)
        return CLI_DONE;
    if (!ASK(cli, old, BYTES("COMMAND"), BYTES("INFO"), name))
        return rolling_to_fail_asking(cli, old, "COMMAND INFO");
    if (!rolling_to_uses_keys(rolling_to_flags(old->reply)))
        return CLI_DONE;
    return cli_fail(cli, CLI_PROBLEM,
        "%s has executed the command %.*s, which %s on %s doesn't have. If your clients no longer "
        "use it, reset the statistics: slotctl call CONFIG RESETSTAT",
        old->name, BYTES_SHOWN(name, 60), program, new_node->name);
}

static int rolling_to_compare_commands(
    struct cli *cli, struct cli_node *old, struct cli_node *new_node, const char *program)
{
    struct bytes info, name;
    struct buffer copy = {}; /* the next request frees the reply */
    int code = CLI_DONE;
    if (!ASK(cli, old, BYTES("INFO"), BYTES("commandstats")) || !reply_text(old->reply, &info))
        return rolling_to_fail_asking(cli, old, "INFO");
    buffer_append(&copy, info.data, info.len);
    info = buffer_bytes(&copy);
    while (code == CLI_DONE && info.len > 0 && rolling_to_next_name(&info, "\ncmdstat_", &name))
        code = rolling_to_check_command(cli, old, new_node, name, program);
    buffer_free(&copy);
    return code;
}

int rolling_to_check_commands(struct cli *cli, const char *program, bool *checked)
{
    struct cli_nodes nodes;
    struct cli_node *new_node = NULL;
    int code = cli_nodes_choose(cli, "--at", NULL, &nodes);
    for (size_t i = 0; code == CLI_DONE && i < nodes.count; i++)
        if (rolling_to_runs(cli->model, &nodes.items[i].id, program))
            new_node = &nodes.items[i];
    for (size_t i = 0; new_node != NULL && code == CLI_DONE && i < nodes.count; i++)
        if (!rolling_to_runs(cli->model, &nodes.items[i].id, program))
            code = rolling_to_compare_commands(cli, &nodes.items[i], new_node, program);
    *checked = new_node != NULL;
    cli_nodes_free(&nodes);
    return code;
}

bool rolling_to_is_slotd(const char *program)
{
    return program != NULL && strcmp(program, "slotd") == 0;
}
