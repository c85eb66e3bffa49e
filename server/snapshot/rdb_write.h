/* Writes RDB: version 10, or with `rdb-format valkey` that of Valkey 9. A writer encodes values and
 * passes the bytes to a sink: a file, the queue of a replica's socket, or several at once. Without
 * a sink the bytes stay in `pending` (DUMP).
 *
 *   struct rdb_writer writer;
 *   rdb_writer_init(&writer, &(struct rdb_writer_options){ .sink = sink, .compress = true });
 *   rdb_write_preamble(&writer, &preamble);
 *   rdb_write_database(&writer, 0);
 *   rdb_write_key(&writer, &key);          the type byte is key.type
 *   rdb_write_string(&writer, value);      whatever the type needs
 *   ok = rdb_write_end(&writer, &error);
 *   rdb_writer_free(&writer);
 *
 * The functions that write return no errors: after a sink has failed they do nothing, and
 * rdb_writer_flush and rdb_write_end return false. They call the sink only when flush_at bytes or
 * more are pending. With flush_at SIZE_MAX only rdb_writer_flush calls it: so values can be encoded
 * under a slot's lock and written without it.
 *
 * A writer belongs to one thread. */
#ifndef SERVER_SNAPSHOT_RDB_WRITE_H
#define SERVER_SNAPSHOT_RDB_WRITE_H

#include "common/buffer.h"
#include "common/error.h"
#include "common/rdb.h"
#include "server/sys/temporary.h"

/* Takes all the bytes. If it returns false, with error set, writing ends. May block. */
struct rdb_sink {
    bool (*write)(void *context, struct bytes data, struct error *error);
    void *context;
};

enum { RDB_FLUSH_AT = 64 * 1024, RDB_COMPRESS_MIN = 20 };

struct rdb_writer_options {
    struct rdb_sink sink; /* .write is NULL: the bytes stay in `pending` */
    size_t flush_at;      /* bytes; 0 means RDB_FLUSH_AT */
    bool compress;        /* LZF for strings above RDB_COMPRESS_MIN bytes (rdbcompression) */
    bool checksum;        /* write a checksum (rdbchecksum); otherwise 0 */
};

/* Belongs to the caller of rdb_writer_init. The fields are private, except `pending`, which may be
 * read. */
struct rdb_writer {
    struct rdb_writer_options options;
    struct buffer pending; /* not yet passed to the sink */
    struct buffer squeeze; /* output of LZF */
    struct temporary pending_memory, squeeze_memory;
    uint64_t crc; /* of the bytes passed to the sink */
    bool valkey;  /* rdb-format, as it was at the beginning */
    bool failed;
    struct error error; /* if failed */
};

void rdb_writer_init(struct rdb_writer *writer, const struct rdb_writer_options *options);
void rdb_writer_free(struct rdb_writer *writer);
/* Passes the pending bytes to the sink. False: the sink has failed, now or earlier. */
bool rdb_writer_flush(struct rdb_writer *writer, struct error *error);

/* The fields that redis-server 7.0 writes after the header. */
struct rdb_preamble {
    int version;          /* of Redis's format; 0: RDB_VERSION */
    int64_t created;      /* Unix time in seconds */
    uint64_t used_memory; /* bytes */
    const char *repl_id;  /* 40 digits; NULL: no repl-* fields */
    int64_t repl_offset;
    int repl_database;    /* of the replication stream; -1: it begins with SELECT */
    bool is_own_position; /* field slotd-repl: no other server has skipped commands before it */
    bool keeps_offset;    /* repl_offset is written even without repl_id */
    int64_t contact_ms;   /* a disconnected replica: when it last had all data, in Unix ms; or 0 */
    int64_t flushed_ms;   /* field slotd-flushed (persistence/data_set.h); 0: none */
    /* Fields slotd-evictions and slotd-writes: see journal_divergence; 0: none. */
    int64_t own_evictions, own_writes;
    /* Field slotd-shard: the ID of the shard whose complete data this is; "": none, as on a replica
     * before its first full sync is complete; NULL: not in a cluster, no field. */
    const char *shard;
    const char *provisional; /* field slotd-provisional (persistence/data_set.h); NULL: none */
    const char *origin;      /* field slotd-origin (the same header); NULL: none */
    struct bytes migrations; /* field slotd-migrations (migration/job_record.h); empty: none */
    /* Field slotd-aof: "on" if the append-only file has this data, too, or "off". NULL: none. */
    const char *aof;
    bool aof_base;                 /* the file is the base of an AOF */
    const struct bytes *functions; /* the code of libraries */
    size_t function_count;
};

void rdb_write_preamble(struct rdb_writer *writer, const struct rdb_preamble *preamble);
void rdb_write_aux(struct rdb_writer *writer, const char *name, struct bytes value);
void rdb_write_database(struct rdb_writer *writer, unsigned database);
void rdb_write_sizes(struct rdb_writer *writer, uint64_t keys, uint64_t expires);
/* Writes expiry, idle time and frequency (if set), type byte and name. The value must follow. */
void rdb_write_key(struct rdb_writer *writer, const struct rdb_key *key);
/* Writes the end record and the checksum, and flushes. */
bool rdb_write_end(struct rdb_writer *writer, struct error *error);

/* --- The parts of values. --- */

void rdb_write_byte(struct rdb_writer *writer, uint8_t byte);
/* Writes the bytes as they are, without a length. */
void rdb_write_raw(struct rdb_writer *writer, struct bytes bytes);
void rdb_write_length(struct rdb_writer *writer, uint64_t length);
/* Writes a string: as an integer if it is one of at most 32 bits; compressed if the writer
 * compresses and that saves space. */
void rdb_write_string(struct rdb_writer *writer, struct bytes value);
/* Writes the same as rdb_write_string would for the decimal digits of value. */
void rdb_write_integer(struct rdb_writer *writer, int64_t value);

#endif
