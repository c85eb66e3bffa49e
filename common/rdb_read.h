/* Reads RDB. A reader gets bytes from a source (a file, a socket, memory) and returns one record at
 * a time. The value of a key is then read with the functions at the end of this header, as slotd
 * does for each type (server/snapshot/rdb_value.h), or skipped (rdb_skip.h).
 *
 *   rdb_reader_init(&reader, &options);
 *   bool ok = rdb_read_header(&reader, &error);
 *   do {
 *       ok = ok && rdb_read_record(&reader, &record, &error);
 *       if (ok && record.kind == RDB_RECORD_KEY)
 *           ok = (entry = rdb_value_read(&reader, &record.key, &error)) != NULL;
 *   } while (ok && record.kind != RDB_RECORD_END);
 *   rdb_reader_free(&reader);
 *
 * The data may come from an attacker. A length never makes the reader allocate more memory than
 * data can follow (at most 88 times as much for LZF), so a wrong length is an error and not a huge
 * allocation. An error says at which byte it was found. After an error the reader can only be
 * freed, with one exception: rdb_refuse_empty.
 *
 * Some records are refused, because skipping them would lose data: function libraries of release
 * candidates of 7.0 (246), data of modules (247) unless any_version is set, unknown types. Slot
 * sizes (244) are only a hint and are skipped.
 *
 * A reader belongs to one thread. */
#ifndef COMMON_RDB_READ_H
#define COMMON_RDB_READ_H

#include "common/buffer.h"
#include "common/error.h"
#include "common/rdb.h"
#include <stdatomic.h>
#include <sys/types.h>

/* Reads at least 1 and at most len bytes to `to`. Returns their number, 0 at the end, or -1 with
 * error set. May block. */
struct rdb_source {
    ssize_t (*read)(void *context, void *to, size_t len, struct error *error);
    void *context;
};

enum { RDB_READ_AHEAD = 64 * 1024 };

/* The size of a source whose length is unknown (a socket). */
#define RDB_SIZE_UNKNOWN UINT64_MAX

struct rdb_reader_options {
    struct rdb_source source; /* .read is NULL: the data is in `memory` */
    struct bytes memory;
    uint64_t size; /* of the source, or RDB_SIZE_UNKNOWN; not used with memory */
    bool verify;   /* compare the checksum (rdbchecksum), unless it is 0 */
    /* The source is a file that contains nothing else. Unless the checksum was compared, data after
     * the end is an error: a damaged byte may have been taken for the end marker. */
    bool is_whole;
    /* For a program that only passes values through: also read files of versions above
     * RDB_VERSION_READ_MAX, and skip what modules have stored outside of keys. */
    bool any_version;
    /* Accept values with defects that redis-server 7.0 does not check for, if it is clear how to
     * fix them: see rdb_repair. */
    bool repair;
};

/* Belongs to the caller of rdb_reader_init; the fields are private. */
struct rdb_reader {
    struct rdb_reader_options options;
    const char *window; /* read and not yet consumed */
    size_t window_len;
    const char *summed;    /* the checksum covers all before this */
    struct buffer *kept;   /* gets the bytes that are consumed; NULL: they are not kept */
    const char *kept_from; /* in the window: the first byte not yet copied to `kept` */
    size_t kept_max;
    char *ahead;             /* RDB_READ_AHEAD bytes; NULL for memory */
    uint64_t offset;         /* bytes consumed */
    uint64_t crc;            /* of the bytes before `summed` */
    uint64_t skipped_memory; /* see rdb_skip_memory */
    int version;
    bool found_empty;     /* see rdb_refuse_empty */
    const char *repaired; /* see rdb_repair */
    struct buffer name;   /* of the record */
    struct buffer value;  /* of the last string read */
    struct buffer packed; /* a compressed string before it is expanded */
};

enum rdb_record_kind {
    RDB_RECORD_AUX,      /* name, value */
    RDB_RECORD_DATABASE, /* database */
    /* keys, expires: a hint that may be wrong. Not more keys than can follow, if the size of the
     * source is known. */
    RDB_RECORD_SIZES,
    RDB_RECORD_FUNCTION, /* value: the code of a library of functions */
    /* name: a module that has data outside of keys. Without any_version, only empty records of
     * RediSearch are accepted. */
    RDB_RECORD_MODULE,
    RDB_RECORD_KEY, /* key; its value must be read next */
    RDB_RECORD_END, /* the checksum was read and, with `verify`, is right */
};

struct rdb_record {
    enum rdb_record_kind kind;
    struct bytes name, value; /* valid until the next record */
    uint64_t database;        /* not checked: may be more than there are */
    uint64_t keys, expires;
    struct rdb_key key; /* name is valid until the next record */
};

void rdb_reader_init(struct rdb_reader *reader, const struct rdb_reader_options *options);
void rdb_reader_free(struct rdb_reader *reader);

/* Reads the version: one that slotd can read, or any with any_version. */
bool rdb_read_header(struct rdb_reader *reader, struct error *error);
bool rdb_read_record(struct rdb_reader *reader, struct rdb_record *record, struct error *error);

/* Prefixes the error with its context: key "X" (list), whose value begins at byte N.
 * Returns false. */
bool rdb_blame_key(struct bytes name, uint8_t type, uint64_t offset, struct error *error);
/* Sets the error for a key whose type is unknown or a module's; its value comes next. Returns
 * false. */
bool rdb_refuse_type(struct rdb_reader *reader, const struct rdb_key *key, struct error *error);
/* Sets the error for a value of the module type with this ID. Returns false. */
bool rdb_refuse_module(uint64_t id, struct error *error);
/* Sets the error for a collection without members. Its bytes have been read, so the reader can
 * continue with the next record: rdb_reader_found_empty distinguishes this from other errors. */
bool rdb_refuse_empty(struct rdb_reader *reader, struct error *error);
bool rdb_reader_found_empty(const struct rdb_reader *reader);

/* For a value that can be repaired. With `repair`: true, and the caller must do it. Otherwise
 * false, with error set. what: a constant string. */
bool rdb_repair(struct rdb_reader *reader, const char *what, struct error *error);
/* What was wrong with the last value that was read; NULL: nothing. */
const char *rdb_reader_repaired(const struct rdb_reader *reader);

/* Bytes consumed: at the end of a file the length of its RDB part (in an AOF, RESP may follow). */
uint64_t rdb_reader_offset(const struct rdb_reader *reader);

/* --- The parts of values. --- */

bool rdb_read_byte(struct rdb_reader *reader, uint8_t *byte, struct error *error);
/* Copies the next len bytes as they are. */
bool rdb_read_raw(struct rdb_reader *reader, void *to, size_t len, struct error *error);
bool rdb_read_length(struct rdb_reader *reader, uint64_t *length, struct error *error);
/* value is valid until the next read of any kind. An integer is returned as its digits. */
bool rdb_read_string(struct rdb_reader *reader, struct bytes *value, struct error *error);

bool rdb_skip_bytes(struct rdb_reader *reader, uint64_t len, struct error *error);
bool rdb_skip_string(struct rdb_reader *reader, struct error *error); /* without expanding it */
/* Skips the data that a module has written after its ID. */
bool rdb_skip_module(struct rdb_reader *reader, struct error *error);

/* From now on, the bytes that are read or skipped are also appended to `kept`, as they are in the
 * source, until it has `most`. rdb_reader_keep(reader, NULL, 0) ends this; only then is `kept`
 * complete. */
void rdb_reader_keep(struct rdb_reader *reader, struct buffer *kept, size_t most);

/* DEBUG SET-SKIP-CHECKSUM-VALIDATION: wrong checksums of files and payloads are accepted. */
extern atomic_bool rdb_skips_checksums;

#endif
