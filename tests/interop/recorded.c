/* Commands that redis-server 7.0 does not have. Their replies are compared with those of a newer
 * server, which are recorded in tests/interop/recorded: in each file, an indented line after a
 * command is its reply. The first line names the server. RECORD=1 writes the replies of the server
 * under test to the files:
 *
 *   RECORD=1 SERVER=/path/to/redis-server build/tests/interop/recorded --filter recorded/NAME */
#include "common/buffer.h"
#include "common/words.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

TestSuite(recorded, .init = nodes_begin, .fini = nodes_end);

static const char *ask(struct client *client, const char *line)
{
    struct words words = {};
    const char *argv[64];
    size_t lens[64];
    cr_assert(words_split(bytes_of(line), &words) && words.count <= 64, "%s", line);
    for (size_t i = 0; i < words.count; i++) {
        argv[i] = words.items[i].data;
        lens[i] = words.items[i].len;
    }
    redisReply *reply = client_command_argv(client, (int)words.count, argv, lens);
    const char *text = reply_text(reply);
    cr_assert_not_null(text, "%s: no reply: %s", line, client_error(client));
    freeReplyObject(reply);
    words_free(&words);
    return text;
}

static void run_at(struct node *node, const char *path)
{
    struct buffer record = {};
    const char *command = "", *reply = "";
    char *rest = file_read(path, NULL);
    cr_assert_not_null(rest, "%s is missing", path);
    for (char *line; (line = strsep(&rest, "\n")) != NULL && (*line != '\0' || rest != NULL);) {
        if (*line == ' ') {
            cr_expect_str_eq(reply, line + 4, "%s: the reply to %s is\n%s\nand was\n%s", path,
                command, reply, line + 4);
            continue;
        }
        buffer_append_text(&record, line);
        buffer_append_char(&record, '\n');
        if (*line == '\0' || *line == '#')
            continue;
        command = line;
        reply = ask(node_client(node), line);
        buffer_append_text(&record, "    ");
        buffer_append_text(&record, reply);
        buffer_append_char(&record, '\n');
    }
    if (getenv("RECORD") != NULL)
        file_write(path, record.data, record.len);
    buffer_free(&record);
}

static void run(const char *path)
{
    run_at(node_start(""), path);
}

Test(recorded, string_conditions)
{
    run("tests/interop/recorded/string_conditions.txt");
}

Test(recorded, valkey_9)
{
    run("tests/interop/recorded/valkey_9.txt");
}

Test(recorded, doubles)
{
    run("tests/interop/recorded/doubles.txt");
}

Test(recorded, hash_expiry)
{
    run("tests/interop/recorded/hash_expiry.txt");
}

Test(recorded, client_filters)
{
    run("tests/interop/recorded/client_filters.txt");
}

Test(recorded, commandlog)
{
    run("tests/interop/recorded/commandlog.txt");
}

Test(recorded, slots)
{
    run_at(node_start_owner(""), "tests/interop/recorded/slots.txt");
}

Test(recorded, hotkeys)
{
    run_at(node_start_owner(""), "tests/interop/recorded/hotkeys.txt");
}

Test(recorded, bitop)
{
    run("tests/interop/recorded/bitop.txt");
}

Test(recorded, polygon)
{
    run("tests/interop/recorded/polygon.txt");
}

Test(recorded, stream_references)
{
    run("tests/interop/recorded/stream_references.txt");
}

Test(recorded, stream_claim)
{
    run("tests/interop/recorded/stream_claim.txt");
}

Test(recorded, stream_idmp)
{
    run("tests/interop/recorded/stream_idmp.txt");
}

Test(recorded, encodings)
{
    run("tests/interop/recorded/encodings.txt");
}

Test(recorded, stream_last)
{
    run("tests/interop/recorded/stream_last.txt");
}

Test(recorded, cluster_databases)
{
    run_at(
        node_start_owner("cluster-databases 4\n"), "tests/interop/recorded/cluster_databases.txt");
}

Test(recorded, acl_databases)
{
    run("tests/interop/recorded/acl_databases.txt");
}
