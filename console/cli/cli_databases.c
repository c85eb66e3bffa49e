#include "console/cli/cli_databases.h"

#include "common/memory.h"
#include "common/number.h"
#include "console/cli/cli_nodes.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include <stdlib.h>

enum { DATABASE_MAX = 65535, SHOWN_MAX = 10 };

bool cli_databases_init(struct cli_databases *databases, struct cli *cli, const char *only)
{
    *databases = (struct cli_databases){ .only = -1 };
    return only == NULL ||
           cli_read_number(cli, "--from-database", only, 0, DATABASE_MAX, &databases->only);
}

void cli_databases_free(struct cli_databases *databases)
{
    free(databases->items);
    *databases = (struct cli_databases){};
}

/* Whether no node refuses to select it. A Valkey replica without the database would put its keys
 * into another one. */
static bool cli_databases_are_there(
    struct cli_databases *databases, struct cli *cli, uint64_t number)
{
    char text[NUMBER_TEXT_MAX];
    struct bytes select[] = { BYTES("SELECT"), { text, number_format_unsigned(text, number) } };
    struct cli_nodes nodes = {};
    bool there = number <= DATABASE_MAX && cli_nodes_choose(cli, "", NULL, &nodes) == CLI_DONE;
    cli_nodes_ask(cli, &nodes, select, 2);
    for (size_t i = 0; i < nodes.count; i++) {
        there &= reply_is_temporary(nodes.items[i].reply) || nodes.items[i].error[0] == '\0';
        databases->is_denied |= reply_error_is(nodes.items[i].reply, "NOPERM");
    }
    /* These connections are shared. One that can't return to database 0 must be closed, or that
     * database's keys would be written to the selected one. */
    select[1] = BYTES("0");
    cli_nodes_ask(cli, &nodes, select, 2);
    for (size_t i = 0; i < nodes.count; i++)
        if (reply_is_error(nodes.items[i].reply))
            client_node_abort(cli_connection(cli, &nodes.items[i].address), "has refused SELECT 0");
    cli_nodes_free(&nodes);
    return there;
}

struct cli_database *cli_databases_find(
    struct cli_databases *databases, struct cli *cli, uint64_t number)
{
    for (size_t i = 0; i < databases->count; i++)
        if (databases->items[i].number == number)
            return &databases->items[i];
    MEMORY_RESERVE(databases->items, databases->capacity, databases->count + 1);
    struct cli_database *database = &databases->items[databases->count++];
    *database = (struct cli_database){ .number = number };
    if (databases->only >= 0) {
        database->copied = number == (uint64_t)databases->only;
    } else {
        database->copied = number == 0 || cli_databases_are_there(databases, cli, number);
        database->missing = !database->copied;
        database->target = database->copied ? (unsigned)number : 0;
    }
    return database;
}

int64_t cli_databases_sum(const struct cli_databases *databases, bool copied)
{
    int64_t keys = 0;
    for (size_t i = 0; i < databases->count; i++)
        keys += databases->items[i].copied == copied ? databases->items[i].keys : 0;
    return keys;
}

int cli_databases_check(const struct cli_databases *databases, struct cli *cli)
{
    struct buffer list = {};
    size_t missing = 0;
    for (size_t i = 0; i < databases->count; i++) {
        const struct cli_database *database = &databases->items[i];
        struct format keys;
        if (!database->missing || database->keys == 0)
            continue;
        if (++missing <= SHOWN_MAX)
            buffer_printf(&list, "%s%s in database %llu", missing > 1 ? ", " : "",
                format_keys(&keys, database->keys), (unsigned long long)database->number);
    }
    if (missing > SHOWN_MAX)
        buffer_printf(&list, ", and more in %zu others", missing - SHOWN_MAX);
    int code = CLI_DONE;
    if (missing > 0)
        code = cli_fail(cli, CLI_PROBLEM,
            "nothing was written, because %s: %.*s\n"
            "--from-database N selects the keys of database N, and writes them to database 0",
            databases->is_denied ? "this user may not select these databases on every node (NOPERM)"
                                 : "not every node has these databases (cluster-databases)",
            (int)list.len, list.data);
    buffer_free(&list);
    return code;
}
