/* The names of the directives, and their values. */
#include "console/model/settings.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/text.h"
#include "common/words.h"
#include "console/client/reply.h"
#include "console/client/secret_words.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const setting_names[] = {
    [SETTING_NODE_TIMEOUT] = "cluster-node-timeout",
    [SETTING_FULL_COVERAGE] = "cluster-require-full-coverage",
    [SETTING_MIN_REPLICAS] = "min-replicas-to-write",
    [SETTING_MAXMEMORY] = "maxmemory",
    [SETTING_MAXMEMORY_POLICY] = "maxmemory-policy",
    [SETTING_APPENDONLY] = "appendonly",
    [SETTING_APPENDFSYNC] = "appendfsync",
    [SETTING_SAVE] = "save",
    [SETTING_STOP_WRITES] = "stop-writes-on-bgsave-error",
    [SETTING_READS_WHEN_DOWN] = "cluster-allow-reads-when-down",
    [SETTING_TIMEOUT] = "timeout",
    [SETTING_ENDPOINT_TYPE] = "cluster-preferred-endpoint-type",
    [SETTING_DATABASES] = "cluster-databases",
    [SETTING_VALIDITY_FACTOR] = "cluster-replica-validity-factor",
    [SETTING_REPLICA_MIGRATION] = "cluster-allow-replica-migration",
    [SETTING_MIGRATION_BARRIER] = "cluster-migration-barrier",
    [SETTING_REPLICA_IGNORES_MAXMEMORY] = "replica-ignore-maxmemory",
    [SETTING_SERVE_STALE] = "replica-serve-stale-data",
    [SETTING_PING_PERIOD] = "repl-ping-replica-period",
    [SETTING_DISKLESS_SYNC] = "repl-diskless-sync",
    [SETTING_DISKLESS_LOAD] = "repl-diskless-load",
    [SETTING_RDB_FORMAT] = "rdb-format",
    [SETTING_AOF_PREAMBLE] = "aof-use-rdb-preamble",
    [SETTING_ON_SIGTERM] = "shutdown-on-sigterm",
    [SETTING_SAVE_BEHAVIOR] = "cluster-config-save-behavior",
    [SETTING_ANNOUNCE_IP] = "cluster-announce-ip",
    [SETTING_PORT] = "port",
    [SETTING_TLS_PORT] = "tls-port",
    [SETTING_TLS_CLUSTER] = "tls-cluster",
    [SETTING_DIR] = "dir",
    [SETTING_RDB_FILE] = "dbfilename",
    [SETTING_AOF_DIR] = "appenddirname",
    [SETTING_AOF_FILE] = "appendfilename",
    [SETTING_NODES_FILE] = "cluster-config-file",
    [SETTING_PASSWORD] = "requirepass",
    [SETTING_PRIMARY_PASSWORD] = "masterauth",
    [SETTING_PRIMARY_USER] = "masteruser",
};

bool setting_is_secret(enum setting setting)
{
    return setting >= SETTING_PASSWORD;
}

/* FNV-1a. An empty value stays empty. */
static void setting_write_checksum(char *text, size_t size, struct bytes value)
{
    uint64_t sum = 0xcbf29ce484222325u;
    for (size_t i = 0; i < value.len; i++)
        sum = (sum ^ (unsigned char)value.data[i]) * 0x100000001b3u;
    text[0] = '\0';
    if (value.len > 0)
        snprintf(text, size, "%016" PRIx64, sum);
}

/* Returns the value if it has fewer than `size` bytes. Otherwise writes its start and a checksum of
 * all of it to `text`, and returns that. */
static struct bytes setting_shorten(char *text, size_t size, struct bytes value)
{
    char sum[17], end[40];
    if (value.len < size)
        return value;
    setting_write_checksum(sum, sizeof sum, value);
    size_t end_len = text_print(end, sizeof end, "... (checksum %s)", sum);
    size_t len = text_print(text, size - end_len, "%.*s", BYTES_SHOWN(value, size));
    memcpy(text + len, end, end_len + 1);
    return bytes_of(text);
}

const char *setting_name(enum setting setting)
{
    return setting_names[setting];
}

bool setting_usual_name(const char *name, char *usual, size_t size)
{
    static const char *const parts[][2] = { { "slave", "replica" }, { "ziplist", "listpack" },
        { "primaryauth", "masterauth" }, { "primaryuser", "masteruser" },
        { "lua-time-limit", "busy-reply-threshold" },
        { "commandlog-execution-slower-than", "slowlog-log-slower-than" },
        { "commandlog-slow-execution-max-len", "slowlog-max-len" } };
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        const char *found = strstr(name, parts[i][0]);
        if (found == NULL)
            continue;
        snprintf(usual, size, "%.*s%s%s", (int)(found - name), name, parts[i][1],
            found + strlen(parts[i][0]));
        return true;
    }
    return false;
}

void setting_forget(struct model_settings *settings, enum setting setting)
{
    settings->known[setting] = false;
    settings->values[setting][0] = '\0';
}

void setting_keep(struct model_settings *settings, struct bytes name, struct bytes value)
{
    for (unsigned s = 0; s < SETTING_COUNT; s++) {
        char *kept = settings->values[s], text[sizeof settings->values[s]];
        if (!bytes_is(name, setting_names[s]))
            continue;
        struct bytes shown = setting_shorten(text, sizeof text, value);
        if (setting_is_secret(s))
            setting_write_checksum(kept, sizeof text, value);
        else
            text_print(kept, sizeof text, "%.*s", (int)shown.len, shown.data);
        settings->known[s] = true;
    }
}

void setting_write_all(const struct model_settings *settings, struct buffer *out)
{
    enum { SECRET_DIGITS = 2 };
    for (unsigned s = 0; s < SETTING_COUNT; s++)
        if (settings->known[s])
            buffer_printf(out, "%s %.*s\n", setting_names[s],
                setting_is_secret(s) ? SECRET_DIGITS : (int)sizeof settings->values[s],
                settings->values[s]);
}

void setting_read_all(struct model_settings *settings, struct bytes text)
{
    const char *at = text.data, *end = text.data + text.len, *newline;
    memset(settings, 0, sizeof *settings);
    for (; at < end && (newline = memchr(at, '\n', (size_t)(end - at))) != NULL; at = newline + 1) {
        const char *blank = memchr(at, ' ', (size_t)(newline - at));
        if (blank != NULL)
            setting_keep(settings, (struct bytes){ at, (size_t)(blank - at) },
                (struct bytes){ blank + 1, (size_t)(newline - blank - 1) });
    }
}

/* replicaof changes with the role, which is compared anyway. */
static bool setting_is_other(const char *name)
{
    char usual[100];
    for (unsigned s = 0; s < SETTING_COUNT; s++)
        if (strcmp(name, setting_names[s]) == 0)
            return false;
    return strpbrk(name, " \n") == NULL && !secret_words_is_directive(name) &&
           !setting_usual_name(name, usual, sizeof usual) && strcmp(name, "replicaof") != 0;
}

static int setting_compare_names(const void *a, const void *b)
{
    return strcmp((**(redisReply * *const *)a)->str, (**(redisReply * *const *)b)->str);
}

/* Without the end of the line. */
static void setting_write_other(struct buffer *out, const char *name, struct bytes value)
{
    char text[1024 + 1];
    buffer_printf(out, "%s ", name);
    words_quote(out, setting_shorten(text, sizeof text, value));
}

void setting_write_others(const struct redisReply *reply, struct buffer *out)
{
    enum { OTHERS_MAX = 64 * 1024 };
    redisReply ***pairs = memory_alloc((reply->elements / 2 + 1) * sizeof *pairs);
    struct bytes name, value;
    size_t count = 0;
    for (size_t i = 0; i + 1 < reply->elements; i += 2)
        if (reply_text(reply->element[i], &name) && reply_text(reply->element[i + 1], &value) &&
            name.len < OTHERS_MAX / 16 && setting_is_other(name.data))
            pairs[count++] = &reply->element[i];
    qsort(pairs, count, sizeof *pairs, setting_compare_names);
    for (size_t i = 0; i < count && out->len < OTHERS_MAX * 3 / 4; i++) {
        setting_write_other(
            out, pairs[i][0]->str, (struct bytes){ pairs[i][1]->str, pairs[i][1]->len });
        buffer_append_char(out, '\n');
    }
    free(pairs);
}

bool setting_has(
    const struct model_settings *settings, struct bytes others, const char *name, const char *value)
{
    char usual[100];
    if (setting_usual_name(name, usual, sizeof usual))
        name = usual;
    struct model_settings wanted = {};
    setting_keep(&wanted, bytes_of(name), bytes_of(value)); /* some are kept as checksums */
    for (unsigned s = 0; s < SETTING_COUNT; s++)
        if (wanted.known[s])
            return settings->known[s] && strcmp(settings->values[s], wanted.values[s]) == 0;
    struct buffer line = {};
    bool found = false;
    setting_write_other(&line, name, bytes_of(value));
    while (others.len > 0 && !found)
        found = bytes_equal(bytes_cut(&others, '\n'), buffer_bytes(&line));
    buffer_free(&line);
    return found;
}

int64_t setting_number(
    const struct model_settings *settings, enum setting setting, int64_t otherwise)
{
    int64_t number;
    return settings->known[setting] && number_parse(bytes_of(settings->values[setting]), &number)
               ? number
               : otherwise;
}

enum model_saving setting_saving(const struct model_settings *settings, bool has_aof)
{
    if (!settings->known[SETTING_SAVE] || !settings->known[SETTING_APPENDONLY])
        return MODEL_SAVES_UNKNOWN;
    if (has_aof && strcmp(settings->values[SETTING_APPENDONLY], "yes") == 0)
        return MODEL_SAVES_AOF;
    return settings->values[SETTING_SAVE][0] != '\0' ? MODEL_SAVES_RDB : MODEL_SAVES_NOTHING;
}

/* The default user may also have a password that isn't in requirepass, but in an ACL file. */
bool setting_has_wrong_password(const struct model_settings *own, const struct model_settings *its)
{
    return own->known[SETTING_PRIMARY_PASSWORD] && own->values[SETTING_PRIMARY_USER][0] == '\0' &&
           its->values[SETTING_PASSWORD][0] != '\0' &&
           strcmp(own->values[SETTING_PRIMARY_PASSWORD], its->values[SETTING_PASSWORD]) != 0;
}

bool setting_evicts_any_key(const struct model_settings *settings)
{
    return strncmp(settings->values[SETTING_MAXMEMORY_POLICY], "allkeys-", 8) == 0;
}

static bool setting_is_same(
    const struct model_settings *a, const struct model_settings *b, enum setting setting)
{
    return a->known[setting] && b->known[setting] &&
           strcmp(a->values[setting], b->values[setting]) == 0;
}

/* A node locks its cluster-config-file, so nodes with the same one must be in different containers. */
unsigned setting_find_shared_files(const struct model_settings *a, const struct model_settings *b)
{
    if (!setting_is_same(a, b, SETTING_DIR) || setting_is_same(a, b, SETTING_NODES_FILE))
        return 0;
    bool rdb = setting_is_same(a, b, SETTING_RDB_FILE);
    bool saves = rdb && setting_saving(a, false) == MODEL_SAVES_RDB &&
                 setting_saving(b, false) == MODEL_SAVES_RDB;
    bool aof = setting_saving(a, true) == MODEL_SAVES_AOF &&
               setting_saving(b, true) == MODEL_SAVES_AOF &&
               setting_is_same(a, b, SETTING_AOF_DIR) && setting_is_same(a, b, SETTING_AOF_FILE);
    return (rdb ? SETTING_SHARES_RDB : 0) | (saves ? SETTING_SHARES_SNAPSHOTS : 0) |
           (aof ? SETTING_SHARES_AOF : 0);
}
