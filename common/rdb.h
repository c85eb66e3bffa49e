/* RDB, the snapshot format of Redis: the numbers that writers and readers share. A file is:
 *
 *   "REDIS" and four digits    the version; since Valkey 9: "VALKEY" and three digits
 *   records                    a byte (an opcode, or the type of a key), then its data
 *   RDB_OPCODE_END
 *   CRC-64, 8 bytes            since version 5
 *
 * Integers after opcodes are little endian; lengths have an encoding of their own. Source: public
 * descriptions of the format, checked against files that redis-server 7.0.15 writes and reads.
 * Opcode 244 is Valkey 8's. */
#ifndef COMMON_RDB_H
#define COMMON_RDB_H

#include "common/bytes.h"
#include <stdint.h>

enum {
    RDB_VERSION = 10, /* slotd writes it if the data allows; Redis 7.0 and later read it */
    RDB_VERSION_FIELD_EXPIRY = 12, /* the first with hash fields that expire: Redis 7.4 */
    RDB_VERSION_IDMP = 13,         /* the first with idempotent IDs of streams: Redis 8.6 */
    RDB_VERSION_READ_MAX = 14,     /* the newest that slotd reads: Redis 8.8 */
    RDB_VERSION_VALKEY = 80,       /* that of Valkey 9; its types from 22 on differ from Redis's */
    RDB_VERSION_CHECKSUM = 5,      /* the first version with a checksum at its end */
    RDB_MAGIC_LEN = 5,
    RDB_HEADER_LEN = 9,
    RDB_KEY_RECORD_MIN = 3,          /* bytes of a key with its value: a type and two lengths */
    RDB_KEY_MAX = 512 * 1024 * 1024, /* bytes of a key */
    RDB_PAYLOAD_TAIL = 10, /* bytes after the value in a DUMP payload: version and checksum */
};

enum rdb_opcode {
    RDB_OPCODE_SLOT_IMPORT = 243,  /* a name, and ranges of slots; Valkey 9 */
    RDB_OPCODE_SLOT_INFO = 244,    /* three lengths: slot, keys, keys with an expiry; a hint */
    RDB_OPCODE_FUNCTION = 245,     /* a string: the code of a function library */
    RDB_OPCODE_OLD_FUNCTION = 246, /* the same in release candidates of 7.0 */
    RDB_OPCODE_MODULE_AUX = 247,   /* data of a module that belongs to no key */
    RDB_OPCODE_IDLE = 248,         /* a length: seconds since the key was used */
    RDB_OPCODE_FREQ = 249,         /* a byte: the key's LFU counter */
    RDB_OPCODE_AUX = 250,          /* two strings: a name, a value */
    RDB_OPCODE_SIZES = 251,        /* two lengths: keys, keys with an expiry; a hint */
    RDB_OPCODE_EXPIRY_MS = 252,    /* 8 bytes */
    RDB_OPCODE_EXPIRY_S = 253,     /* 4 bytes */
    RDB_OPCODE_DATABASE = 254,     /* a length */
    RDB_OPCODE_END = 255,
};

/* The type byte of a key: its type, and how its value is encoded. */
enum rdb_type {
    RDB_TYPE_STRING = 0,
    RDB_TYPE_LIST = 1,
    RDB_TYPE_SET = 2,
    RDB_TYPE_ZSET = 3, /* scores as text */
    RDB_TYPE_HASH = 4,
    RDB_TYPE_ZSET_2 = 5, /* scores as binary doubles */
    RDB_TYPE_MODULE = 7,
    RDB_TYPE_HASH_ZIPMAP = 9,
    RDB_TYPE_LIST_ZIPLIST = 10,
    RDB_TYPE_SET_INTSET = 11,
    RDB_TYPE_ZSET_ZIPLIST = 12,
    RDB_TYPE_HASH_ZIPLIST = 13,
    RDB_TYPE_LIST_QUICKLIST = 14, /* nodes are ziplists */
    RDB_TYPE_STREAM_LISTPACKS = 15,
    RDB_TYPE_HASH_LISTPACK = 16,
    RDB_TYPE_ZSET_LISTPACK = 17,
    RDB_TYPE_LIST_QUICKLIST_2 = 18, /* nodes are plain strings or listpacks */
    RDB_TYPE_STREAM_LISTPACKS_2 = 19,
    RDB_TYPE_SET_LISTPACK = 20,
    RDB_TYPE_STREAM_LISTPACKS_3 = 21,
    RDB_TYPE_HASH_VALKEY = 22, /* 22, 24 and 25: hashes with fields that expire */
    RDB_TYPE_HASH_EXPIRIES = 24,
    RDB_TYPE_HASH_LISTPACK_EXPIRIES = 25,
    RDB_TYPE_STREAM_LISTPACKS_4 = 26,
    RDB_TYPE_STREAM_LISTPACKS_5 = 27,
    RDB_TYPE_MAX = RDB_OPCODE_SLOT_IMPORT - 1
};

/* The first byte of a length. RDB_LENGTH_32 and _64: the length follows. Otherwise only the two top
 * bits count. */
enum {
    RDB_LENGTH_6 = 0x00,
    RDB_LENGTH_14 = 0x40,
    RDB_LENGTH_32 = 0x80,
    RDB_LENGTH_64 = 0x81,
    RDB_LENGTH_SPECIAL = 0xc0, /* not a length: the other six bits are the encoding of a string */
};

enum rdb_special { RDB_SPECIAL_INT8, RDB_SPECIAL_INT16, RDB_SPECIAL_INT32, RDB_SPECIAL_LZF };

enum { RDB_NO_EXPIRY = -1, RDB_NO_IDLE = -1, RDB_NO_FREQ = -1 };

/* What a record has before the value of a key. */
struct rdb_key {
    struct bytes name;
    int64_t expiry; /* Unix time in ms, or RDB_NO_EXPIRY */
    int64_t idle;   /* seconds, or RDB_NO_IDLE */
    int freq;       /* 0 to 255, or RDB_NO_FREQ */
    uint8_t type;   /* the type byte: says how the value that follows is encoded */
};

/* "list", "set", ... for a type byte; "unknown type" for one that Redis 8.0 and Valkey 9.1 don't
 * have. */
const char *rdb_type_name(uint8_t type);

#endif
