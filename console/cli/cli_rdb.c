#include "console/cli/cli_rdb.h"

#include "common/number.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static ssize_t cli_rdb_read(void *context, void *to, size_t len, struct error *error)
{
    struct cli_rdb *file = context;
    ssize_t got;
    do {
        got = read(file->fd, to, len);
    } while (got < 0 && errno == EINTR);
    if (got < 0)
        error_set(error, "can't be read: %s", strerror(errno));
    if (got > 0 && file->digest != NULL)
        EVP_DigestUpdate(file->digest, to, (size_t)got);
    return got;
}

bool cli_rdb_fail(const struct cli_rdb *file, struct error *error)
{
    return error_prefix(error, "%s", file->name);
}

bool cli_rdb_open(struct cli_rdb *file, const char *path, bool with_digest, struct error *error)
{
    struct stat info;
    const char *slash = strrchr(path, '/');
    *file = (struct cli_rdb){ .fd = -1 };
    snprintf(file->path, sizeof file->path, "%s", path);
    snprintf(file->name, sizeof file->name, "%.255s", slash != NULL ? slash + 1 : path);
    file->fd = open(path, O_RDONLY | O_CLOEXEC);
    file->open_error = file->fd < 0 ? errno : 0;
    if (file->fd < 0 || fstat(file->fd, &info) != 0)
        return error_set(error, "%s: %s", path, strerror(errno));
    file->size = (uint64_t)info.st_size;
    file->modified_ns =
        (int64_t)((uint64_t)info.st_mtim.tv_sec * 1000000000 + (uint64_t)info.st_mtim.tv_nsec);
    if (with_digest) {
        file->digest = EVP_MD_CTX_new();
        EVP_DigestInit_ex(file->digest, EVP_sha256(), NULL);
    }
    rdb_reader_init(&file->reader, &(struct rdb_reader_options){ .source = { cli_rdb_read, file },
                                       .size = file->size,
                                       .verify = true,
                                       .any_version = true });
    return rdb_read_header(&file->reader, error) || cli_rdb_fail(file, error);
}

void cli_rdb_close(struct cli_rdb *file)
{
    if (file->fd >= 0) {
        close(file->fd);
        rdb_reader_free(&file->reader);
        EVP_MD_CTX_free(file->digest);
    }
    file->fd = -1;
}

bool cli_rdb_next(struct cli_rdb *file, struct rdb_record *record, struct error *error)
{
    do {
        if (!rdb_read_record(&file->reader, record, error))
            return cli_rdb_fail(file, error);
        if (record->kind == RDB_RECORD_DATABASE)
            file->database = record->database;
        if (record->kind == RDB_RECORD_AUX && bytes_is(record->name, "repl-id"))
            snprintf(file->replid, sizeof file->replid, "%.*s",
                BYTES_SHOWN(record->value, sizeof file->replid - 1));
        if (record->kind == RDB_RECORD_AUX && bytes_is(record->name, "ctime"))
            number_parse(record->value, &file->saved_at);
        if (record->kind == RDB_RECORD_AUX &&
            (bytes_is(record->name, "aof-base") || bytes_is(record->name, "aof-preamble")))
            file->is_aof_base = bytes_is(record->value, "1");
    } while (record->kind < RDB_RECORD_FUNCTION);
    return true;
}

uint64_t cli_rdb_position(const struct cli_rdb *file)
{
    return rdb_reader_offset(&file->reader);
}

bool cli_rdb_digest(struct cli_rdb *file, char text[CLI_RDB_DIGEST_MAX], struct error *error)
{
    unsigned char digest[EVP_MAX_MD_SIZE];
    char rest[4096];
    unsigned len = 0;
    ssize_t got;
    while ((got = cli_rdb_read(file, rest, sizeof rest, error)) > 0) {
    }
    if (got < 0)
        return cli_rdb_fail(file, error);
    EVP_DigestFinal_ex(file->digest, digest, &len);
    for (unsigned i = 0; i < len; i++)
        snprintf(text + 2 * (size_t)i, 3, "%02x", digest[i]);
    return true;
}
