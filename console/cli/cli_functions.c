#include "console/cli/cli_functions.h"

#include "common/memory.h"
#include "console/cli/cli_nodes.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/capacity.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Whether the node's error has this text. Its `error` field would cut off a long name. */
static bool cli_functions_error_has(const struct cli_node *node, const char *text)
{
    return reply_is_error(node->reply) && strstr(node->reply->str, text) != NULL;
}

/* "Function ... already exists" is a failure: another library has a function of that name. */
static bool cli_functions_are_known(const struct cli_node *node)
{
    return cli_functions_error_has(node, "Library '") &&
           cli_functions_error_has(node, "already exists");
}

static bool cli_functions_have_conflict(const struct cli_nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (cli_functions_error_has(&nodes->items[i], "already exists") &&
            !cli_functions_are_known(&nodes->items[i]))
            return true;
    return false;
}

/* The servers accept name= in any case, and quotes around the name or the whole word. */
struct bytes cli_functions_name(struct bytes code)
{
    size_t line = 0, start = 0;
    while (line < code.len && code.data[line] != '\n')
        line++;
    while (start + 5 <= line && strncasecmp(code.data + start, "name=", 5) != 0)
        start++;
    start += 5;
    if (start > line)
        return (struct bytes){ code.data, line };
    start += start < line && (code.data[start] == '"' || code.data[start] == '\'');
    size_t end = start;
    while (end < line && !isspace((unsigned char)code.data[end]))
        end++;
    end -= end > start && (code.data[end - 1] == '"' || code.data[end - 1] == '\'');
    return (struct bytes){ code.data + start, end - start };
}

struct bytes cli_functions_code(const redisReply *library)
{
    struct bytes field, code = BYTES("");
    for (size_t i = 0; i + 1 < library->elements; i += 2)
        if (reply_text(library->element[i], &field) && bytes_is(field, "library_code"))
            reply_text(library->element[i + 1], &code);
    return code;
}

bool cli_functions_add(struct cli_functions *functions, struct bytes code)
{
    struct bytes name = cli_functions_name(code);
    for (size_t i = 0; i < functions->count; i++) {
        struct bytes kept = buffer_bytes(&functions->codes[i]);
        if (bytes_equal(cli_functions_name(kept), name))
            return bytes_equal(kept, code);
    }
    MEMORY_RESERVE(functions->codes, functions->capacity, functions->count + 1);
    functions->codes[functions->count] = (struct buffer){};
    buffer_append(&functions->codes[functions->count++], code.data, code.len);
    return true;
}

void cli_functions_free(struct cli_functions *functions)
{
    for (size_t i = 0; i < functions->count; i++)
        buffer_free(&functions->codes[i]);
    free(functions->codes);
    *functions = (struct cli_functions){};
}

/* Finds a primary with other code under the name of this library; NULL: there is none. Sets
 * *is_everywhere to whether all primaries have some version. */
static const struct cli_node *cli_functions_find_other_version(
    struct cli *cli, struct cli_nodes *nodes, struct bytes code, bool *is_everywhere)
{
    struct bytes name = cli_functions_name(code);
    struct bytes argv[] = { BYTES("FUNCTION"), BYTES("LIST"), BYTES("LIBRARYNAME"), name,
        BYTES("WITHCODE") };
    const struct cli_node *found = NULL;
    size_t having = 0;
    cli_nodes_ask(cli, nodes, argv, 5);
    for (size_t i = 0; i < nodes->count; i++) {
        const redisReply *reply = nodes->items[i].reply;
        for (size_t j = 0; reply != NULL && j < reply->elements; j++) {
            struct bytes other = cli_functions_code(reply->element[j]);
            if (!bytes_equal(cli_functions_name(other), name))
                continue;
            having++;
            if (!bytes_equal(other, code))
                found = &nodes->items[i];
        }
    }
    *is_everywhere = having == nodes->count;
    return found;
}

bool cli_functions_check_versions(
    struct cli *cli, const struct cli_functions *functions, struct error *error)
{
    struct cli_nodes nodes = {};
    bool ok = functions->count == 0 || cli_nodes_choose_primaries(cli, &nodes) == CLI_DONE ||
              error_set(error, "%s", cli->error);
    for (size_t i = 0; ok && i < functions->count; i++) {
        struct bytes code = buffer_bytes(&functions->codes[i]), name = cli_functions_name(code);
        const struct cli_node *other =
            cli_functions_find_other_version(cli, &nodes, code, &(bool){ false });
        if (other != NULL)
            ok = error_set(error,
                "%s has a different version of the function library %.*s; --replace overwrites it",
                other->name, BYTES_SHOWN(name, 80));
        for (size_t j = 0; ok && j < nodes.count; j++)
            if (reply_error_is(nodes.items[j].reply, "NOPERM"))
                ok = error_set(error,
                    "%s refuses FUNCTION LIST, so its function libraries can't be compared; "
                    "--replace overwrites them",
                    nodes.items[j].name);
    }
    cli_nodes_free(&nodes);
    return ok;
}

/* Sends a write to the primaries. If one has just been demoted, `nodes` are chosen again, and the
 * write is repeated on all of them. */
static void cli_functions_write(
    struct cli *cli, struct cli_nodes *nodes, const struct bytes *argv, size_t argc)
{
    enum { RETRIES = 10, RETRY_MS = 100 };
    for (int retries = 0;; retries++) {
        struct cli_nodes current = {};
        bool was_demoted = false;
        cli_nodes_ask(cli, nodes, argv, argc);
        for (size_t i = 0; i < nodes->count; i++)
            was_demoted |= reply_error_is(nodes->items[i].reply, "READONLY");
        if (!was_demoted || retries == RETRIES)
            return;
        client_run_for(cli->client, RETRY_MS);
        if (cli_nodes_choose_primaries(cli, &current) != CLI_DONE) {
            cli_nodes_free(&current);
            return;
        }
        cli_nodes_free(nodes);
        *nodes = current;
    }
}

/* A function may have moved to another library, which can be loaded only once the first one has
 * been replaced. Loads the libraries that succeed in some order, and reports nothing. */
static void cli_functions_load_in_any_order(
    struct cli *cli, struct cli_nodes *nodes, const struct cli_functions *functions)
{
    struct bytes argv[4] = { BYTES("FUNCTION"), BYTES("LOAD"), BYTES("REPLACE") };
    for (size_t before = SIZE_MAX, left = SIZE_MAX - 1; left > 0 && left < before;) {
        before = left;
        left = 0;
        for (size_t i = 0; i < functions->count; i++) {
            argv[3] = buffer_bytes(&functions->codes[i]);
            cli_nodes_ask(cli, nodes, argv, 4);
            left += cli_functions_have_conflict(nodes);
        }
    }
}

/* Sets keys->failure if a primary might evict keys for the libraries. */
static void cli_functions_check_room(
    const struct cli_functions *functions, const struct cli_nodes *nodes, struct cli_keys *keys)
{
    struct error why;
    size_t len = 0;
    for (size_t i = 0; i < functions->count; i++)
        len += functions->codes[i].len;
    for (size_t i = 0; i < nodes->count && keys->failure[0] == '\0'; i++) {
        const struct cli_node *node = &nodes->items[i];
        if (cli_room_is_watched(keys->room, model_find_id(keys->cli->model, &node->id)) &&
            !cli_room_ask(keys->room, &node->address, "the function libraries",
                capacity_for_libraries(len), &why))
            snprintf(keys->failure, sizeof keys->failure, "%.399s", why.text);
    }
    cli_room_forget_budgets(keys->room);
}

bool cli_functions_load(struct cli *cli, const struct cli_functions *functions, bool replace,
    struct cli_keys *keys, struct error *refusal)
{
    struct bytes argv[4] = { BYTES("FUNCTION"), BYTES("LOAD"), BYTES("REPLACE") };
    struct cli_nodes nodes = {};
    struct cli_key_list refused = {}, differing = {};
    size_t count = functions->count, argc = replace ? 3 : 2, known = 0, loaded = 0;
    bool may_reorder = replace;
    if (count > 0 && cli_nodes_choose_primaries(cli, &nodes) != CLI_DONE)
        snprintf(keys->failure, sizeof keys->failure, "%.399s", cli->error);
    cli_functions_check_room(functions, &nodes, keys);
    for (size_t i = 0; i < count && keys->failure[0] == '\0'; i++) {
        const struct cli_node *failed = NULL;
        bool there = false, is_everywhere = false;
        argv[argc] = buffer_bytes(&functions->codes[i]);
        if (refusal != NULL && !cli_keys_name_fits(cli, argv[argc], 0)) {
            cli_key_list_add(&refused, 0, cli_functions_name(argv[argc]));
            error_set(refusal,
                "function libraries refused: %s; the code is larger than the nodes accept, so "
                "raise proto-max-bulk-len and client-query-buffer-limit",
                refused.names);
            continue;
        }
        const struct cli_node *other =
            !replace && refusal != NULL
                ? cli_functions_find_other_version(cli, &nodes, argv[argc], &is_everywhere)
                : NULL;
        if (other != NULL && !is_everywhere) { /* a function's result would depend on the slot */
            cli_key_list_add(&refused, 0, cli_functions_name(argv[argc]));
            error_set(refusal,
                "function libraries refused: %s; %s has a different version, and other primaries "
                "have none: load the version that you want on all of them with FUNCTION LOAD "
                "REPLACE",
                refused.names, other->name);
            continue;
        }
        if (other != NULL)
            cli_key_list_add(&differing, 0, cli_functions_name(argv[argc]));
        cli_functions_write(cli, &nodes, argv, argc + 1);
        if (may_reorder && cli_functions_have_conflict(&nodes)) {
            may_reorder = false;
            cli_functions_load_in_any_order(cli, &nodes, functions);
            cli_functions_write(cli, &nodes, argv, argc + 1);
        }
        for (size_t j = 0; j < nodes.count; j++)
            if (cli_functions_are_known(&nodes.items[j]))
                there = true;
            else if (nodes.items[j].error[0] != '\0' && failed == NULL)
                failed = &nodes.items[j];
        if (failed == NULL) {
            ++*(there ? &known : &loaded);
        } else if (refusal != NULL && reply_is_error(failed->reply)) {
            cli_key_list_add(&refused, 0, cli_functions_name(argv[argc]));
            error_set(refusal, "function libraries refused: %s; %s: %.200s", refused.names,
                failed->name, failed->error);
        } else {
            snprintf(keys->failure, sizeof keys->failure,
                "%s: a function library can't be loaded: %.250s", failed->name, failed->error);
        }
    }
    cli_nodes_free(&nodes);
    cli_set(cli, "functions", json_integer((json_int_t)count));
    if (loaded + known + refused.count > 0)
        cli_print(cli, "function libraries: %zu restored, %zu already existed%s%s\n", loaded, known,
            refused.count > 0 ? "; refused: " : "", refused.names);
    if (differing.count > 0)
        cli_print(
            cli, "function libraries that differ and were not replaced: %s\n", differing.names);
    return keys->failure[0] == '\0';
}

bool cli_functions_delete(struct cli *cli, struct bytes name, struct cli_keys *keys)
{
    struct bytes argv[] = { BYTES("FUNCTION"), BYTES("DELETE"), name };
    struct cli_nodes nodes = {};
    if (cli_nodes_choose_primaries(cli, &nodes) == CLI_DONE)
        cli_functions_write(cli, &nodes, argv, 3);
    else
        snprintf(keys->failure, sizeof keys->failure, "%.399s", cli->error);
    for (size_t i = 0; i < nodes.count && keys->failure[0] == '\0'; i++) {
        const char *error = nodes.items[i].error;
        if (error[0] != '\0' && strstr(error, "Library not found") == NULL)
            snprintf(keys->failure, sizeof keys->failure,
                "%s: a function library can't be deleted: %.250s", nodes.items[i].name, error);
    }
    cli_nodes_free(&nodes);
    return keys->failure[0] == '\0';
}
