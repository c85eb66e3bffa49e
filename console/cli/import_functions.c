/* The function libraries of an import's source. A cluster doesn't propagate them between its
 * primaries, so each primary is asked. */
#include "console/cli/import.h"

#include "console/client/node.h"
#include "console/client/reply.h"

/* Adds an element of the reply to FUNCTION LIST. */
static void import_add_library(
    struct import *import, const struct address *source, const redisReply *library)
{
    struct bytes code = cli_functions_code(library);
    char address[ADDRESS_TEXT_MAX];
    if (cli_functions_add(&import->functions, code))
        return;
    struct bytes name = cli_functions_name(code);
    address_format(address, source);
    error_set(&import->uncopied,
        "the source's primaries have different versions of the function library %.*s: the version "
        "on %s is not copied",
        BYTES_SHOWN(name, 80), address);
    cli_announce(import->cli, "%s", import->uncopied.text);
}

/* The keys can still be copied. The import fails in the end if INFO shows that there are
 * libraries. */
static void import_note_unlisted(
    struct import *import, const struct address *source, const char *why)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("memory") }, info;
    struct error error;
    redisReply *reply =
        client_node_ask(cli_connection_database(&import->reader, source, 0), argv, 2, 0, &error);
    bool has_libraries = reply != NULL && reply_text(reply, &info) &&
                         reply_field_number(info, "number_of_libraries", 0) > 0;
    freeReplyObject(reply);
    if (import->old && !has_libraries && strstr(why, "unknown command") != NULL)
        return; /* functions were added in Redis 7.0 */
    error_set(&error, "the source's functions were not copied: %.200s", why);
    if (!import->functions_refused)
        cli_announce(import->cli, "%s", error.text);
    import->functions_refused = true;
    if (has_libraries)
        import->uncopied = error;
}

static void import_read_libraries(struct import *import, const struct address *source)
{
    struct bytes argv[] = { BYTES("FUNCTION"), BYTES("LIST"), BYTES("WITHCODE") };
    struct error error;
    redisReply *reply =
        client_node_ask(cli_connection_database(&import->reader, source, 0), argv, 3, 0, &error);
    if (reply_is_temporary(reply)) {
        if (reply != NULL)
            error_set(&error, "the source's functions can't be read: %.200s", reply->str);
        import_keep_failure(import, error.text);
        freeReplyObject(reply);
        return;
    }
    if (reply_is_error(reply))
        import_note_unlisted(import, source, reply->str);
    for (size_t i = 0; i < reply->elements; i++)
        import_add_library(import, source, reply->element[i]);
    freeReplyObject(reply);
}

void import_read_functions(struct import *import)
{
    cli_functions_free(&import->functions);
    import->uncopied.text[0] = '\0';
    if (import->match != NULL)
        return;
    size_t count = import->source_count, first = 0;
    while (first < count && !node_id_equal(&import->ids[first], &import->named))
        first++;
    for (size_t i = 0; i < count && import->failure[0] == '\0'; i++)
        import_read_libraries(import, &import->sources[(first + i) % count]);
}
