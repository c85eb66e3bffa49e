/* A command that isn't in the list is assumed to write, so new commands are refused rather than
 * sent by mistake. */
#include "console/client/read_only.h"

#include "console/client/client.h"

/* Several words: this subcommand only, and not with RESET. Some commands that servers flag as
 * read-only are left out: PFCOUNT stores its result in the key, and the script of EVAL_RO,
 * EVALSHA_RO or FCALL_RO can run CLUSTER FLUSHSLOTS. */
static const char *const read_only_commands[] = { "ACL CAT", "ACL GETUSER", "ACL LIST", "ACL LOG",
    "ACL USERS", "ACL WHOAMI", "ASKING", "AUTH", "BITCOUNT", "BITFIELD_RO", "BITPOS",
    "CLIENT GETNAME", "CLIENT ID", "CLIENT INFO", "CLIENT LIST", "CLIENT SETNAME",
    "CLUSTER COUNT-FAILURE-REPORTS", "CLUSTER COUNTKEYSINSLOT", "CLUSTER GETKEYSINSLOT",
    "CLUSTER GETSLOTMIGRATIONS", "CLUSTER INFO", "CLUSTER KEYSLOT", "CLUSTER LINKS",
    "CLUSTER MIGRATION STATUS", "CLUSTER MYID", "CLUSTER MYSHARDID", "CLUSTER NODES",
    "CLUSTER REPLICAS", "CLUSTER SHARDS", "CLUSTER SLAVES", "CLUSTER SLOT-STATS", "CLUSTER SLOTS",
    "CLUSTERSCAN", "COMMAND", "COMMANDLOG GET", "COMMANDLOG LEN", "CONFIG GET", "DBSIZE", "DIGEST",
    "DUMP", "ECHO", "EXISTS", "EXPIRETIME", "FUNCTION DUMP", "FUNCTION LIST", "FUNCTION STATS",
    "GEODIST", "GEOHASH", "GEOPOS", "GEORADIUS_RO", "GEORADIUSBYMEMBER_RO", "GEOSEARCH", "GET",
    "GETBIT", "GETRANGE", "HELLO", "HEXISTS", "HEXPIRETIME", "HGET", "HGETALL", "HKEYS", "HLEN",
    "HMGET", "HOTKEYS GET", "HPEXPIRETIME", "HPTTL", "HRANDFIELD", "HSCAN", "HSTRLEN", "HTTL",
    "HVALS", "INFO", "JSON.ARRINDEX", "JSON.ARRLEN", "JSON.DEBUG", "JSON.GET", "JSON.MGET",
    "JSON.OBJKEYS", "JSON.OBJLEN", "JSON.RESP", "JSON.STRLEN", "JSON.TYPE", "KEYS", "LASTSAVE",
    "LATENCY DOCTOR", "LATENCY GRAPH", "LATENCY HISTOGRAM", "LATENCY HISTORY", "LATENCY LATEST",
    "LCS", "LINDEX", "LLEN", "LOLWUT", "LPOS", "LRANGE", "MEMORY DOCTOR", "MEMORY STATS",
    "MEMORY USAGE", "MGET", "MODULE LIST", "MONITOR", "OBJECT", "PEXPIRETIME", "PING", "PSYNC",
    "PTTL", "PUBSUB", "RANDOMKEY", "READONLY", "READWRITE", "REPLCONF", "ROLE", "SCAN", "SCARD",
    "SCRIPT EXISTS", "SDIFF", "SINTER", "SINTERCARD", "SISMEMBER", "SLOWLOG GET", "SLOWLOG LEN",
    "SMEMBERS", "SMISMEMBER", "SORT_RO", "SRANDMEMBER", "SSCAN", "STRLEN", "SUBSTR", "SUNION",
    "TIME", "TOUCH", "TTL", "TYPE", "XINFO", "XLEN", "XPENDING", "XRANGE", "XREAD", "XREVRANGE",
    "ZCARD", "ZCOUNT", "ZDIFF", "ZINTER", "ZINTERCARD", "ZLEXCOUNT", "ZMSCORE", "ZRANDMEMBER",
    "ZRANGE", "ZRANGEBYLEX", "ZRANGEBYSCORE", "ZRANK", "ZREVRANGE", "ZREVRANGEBYLEX",
    "ZREVRANGEBYSCORE", "ZREVRANK", "ZSCAN", "ZSCORE", "ZUNION" };

static bool read_only_is_word(struct bytes word, const char *text, size_t len)
{
    return word.len == len && strncasecmp(word.data, text, len) == 0;
}

static bool read_only_matches(const char *command, const struct bytes *argv, size_t argc)
{
    size_t count = 0;
    for (struct bytes words = bytes_of(command); words.len > 0; count++) {
        struct bytes word = bytes_cut(&words, ' ');
        if (count == argc || !read_only_is_word(argv[count], word.data, word.len))
            return false;
    }
    return count == 1 || count == argc || !read_only_is_word(argv[count], "RESET", 5);
}

bool read_only_allows(const struct bytes *argv, size_t argc)
{
    for (size_t i = 0; i < sizeof read_only_commands / sizeof *read_only_commands; i++)
        if (read_only_matches(read_only_commands[i], argv, argc))
            return true;
    return false;
}

bool read_only_permits(const struct client_options *options, struct error *error)
{
    return !options->read_only ||
           error_set(error, "nothing was changed: slotctl is in read-only mode (set by --read-only "
                            "or in its configuration file)");
}
