/* The requests of script_mix.c. Words are separated by |, and the requests of a pipeline by a
 * newline. In a word,
 *   $t is one of a few hash tags, the same in the whole pipeline;
 *   $o is another hash tag;
 *   $e is the name of a new element;
 *   $n is how long a script takes, in ms;
 *   $c is the ID of some client;
 *   $b is a line break;
 * and the line $a stands for a command of `admin`. */

#define WAIT                                                                                       \
    "local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end "      \
    "local function wait(ms) local e = now() + ms repeat until now() >= e end "

#define LIBRARY                                                                                    \
    WAIT "redis.register_function('push', function(keys, args) wait(args[1]) "                     \
         "redis.call('rpush', keys[1], args[2]) wait(args[1]) return 1 end) "                      \
         "redis.register_function{function_name='look', flags={'no-writes'}, "                     \
         "callback=function(keys, args) wait(args[1]) return redis.call('llen', keys[1]) end}"

enum {
    POPS = 1,    /* its reply has elements that are nowhere else now */
    BLOCKS = 2,  /* it may wait for elements, or for time to pass */
    ALONE = 4,   /* only without a cluster */
    SCRIPT = 8,  /* it runs a script with a length */
    CLEARS = 16, /* it removes or hides elements */
};

struct row {
    const char *text;
    unsigned flags;
};

static const struct row rows[] = {
    { "RPUSH|{$t}l|$e", 0 },
    { "LPUSH|{$t}l|$e|$e|$e", 0 },
    { "RPUSH|{$t}m|$e", 0 },
    { "ZADD|{$t}z|1|$e|2|$e", 0 },
    { "XADD|{$t}s|*|f|$e", 0 },
    { "LPOP|{$t}l", POPS },
    { "BLPOP|{$t}l|0", POPS | BLOCKS },
    { "BLPOP|{$t}l|{$t}m|0.05", POPS | BLOCKS },
    { "BLPOP|{$t}l|{$o}l|0.01", POPS | BLOCKS | ALONE },
    { "BRPOP|{$t}m|{$t}l|0.1", POPS | BLOCKS },
    { "BLMPOP|0.05|2|{$t}m|{$t}l|LEFT|COUNT|3", POPS | BLOCKS },
    { "BZPOPMIN|{$t}z|0", POPS | BLOCKS },
    { "BZPOPMAX|{$t}z|0.02", POPS | BLOCKS },
    { "BZMPOP|0.05|1|{$t}z|MIN|COUNT|2", POPS | BLOCKS },
    { "XREADGROUP|GROUP|g|c|COUNT|2|BLOCK|50|STREAMS|{$t}s|>", POPS | BLOCKS },
    { "XREAD|BLOCK|20|STREAMS|{$t}s|$", BLOCKS },
    { "BLMOVE|{$t}l|{$t}m|LEFT|RIGHT|0.1", BLOCKS },
    { "BLMOVE|{$t}l|{$o}m|LEFT|RIGHT|0", BLOCKS | ALONE },
    { "BRPOPLPUSH|{$t}m|{$t}l|0", BLOCKS },
    { "WAIT|1|20", BLOCKS },
    { "RPUSH|{$t}l|$e\nWAITAOF|1|0|0", BLOCKS },
    { "EVAL|" WAIT "wait(ARGV[1]) return redis.call('lpop', KEYS[1])|1|{$t}l|$n", POPS | SCRIPT },
    { "EVAL|" WAIT "redis.call('rpush', KEYS[1], ARGV[2]) wait(ARGV[1]) return 1|1|{$t}l|$n|$e",
        SCRIPT },
    { "EVAL|" WAIT "wait(ARGV[1]) redis.call('rpush', '{$t}m', ARGV[2]) return 1|0|$n|$e", SCRIPT },
    { "EVAL|" WAIT "wait(ARGV[1]) redis.call('rpoplpush', KEYS[1], KEYS[2]) wait(ARGV[1]) "
      "return 1|2|{$t}l|{$t}m|$n",
        SCRIPT },
    { "EVAL|" WAIT "redis.call('rpush', KEYS[1], ARGV[2]) wait(ARGV[1]) redis.call('rpush', "
      "KEYS[2], ARGV[3]) return 1|2|{$t}l|{$o}m|$n|$e|$e",
        SCRIPT | ALONE },
    { "EVAL|" WAIT "wait(ARGV[1]) return #redis.call('keys', '*')|0|$n", SCRIPT },
    { "EVAL|" WAIT "redis.call('scan', 0) wait(ARGV[1]) redis.call('select', 5) "
      "return redis.call('get', KEYS[1])|1|{$t}x|$n",
        SCRIPT | ALONE },
    { "EVAL|" WAIT "wait(ARGV[1]) for i = 1, 2 do pcall(redis.call, 'llen', '{$t}l') end "
      "return 1|0|$n",
        SCRIPT },
    { "EVAL_RO|" WAIT "wait(ARGV[1]) return redis.call('llen', KEYS[1])|1|{$t}l|$n", SCRIPT },
    { "EVAL|return redis.call('llen', KEYS[1])|1|{$t}l", 0 },
    { "EVAL|for i = 1, 400000 do end return redis.call('lpop', KEYS[1])|1|{$t}m", POPS },
    { "FCALL|push|1|{$t}l|$n|$e", SCRIPT },
    { "FCALL_RO|look|1|{$t}l|$n", SCRIPT },
    { "FUNCTION|LOAD|REPLACE|#!lua name=mix$b" LIBRARY, 0 },
    { "FUNCTION|LOAD|REPLACE|#!lua name=slow$bfor i = 1, 400000 do end "
      "redis.register_function('slow', function() end)",
        0 },
    { "MULTI\nRPUSH|{$t}l|$e\nEVAL|" WAIT "wait(ARGV[1]) return redis.call('lpop', "
      "KEYS[1])|1|{$t}l|$n\nLPOP|{$t}m\nEXEC",
        POPS | SCRIPT },
    { "MULTI\nBLPOP|{$t}l|0\nRPUSH|{$t}l|$e\nBZPOPMIN|{$t}z|0\nEXEC", POPS },
    { "WATCH|{$t}l\nMULTI\nRPUSH|{$t}l|$e\nEXEC", 0 },
    { "MULTI\n$a\nRPUSH|{$t}l|$e\n$a\nEXEC", 0 },
    { "MULTI\n$a\nFCALL|push|1|{$t}l|$n|$e\n$a\nEXEC", SCRIPT },
    { "MULTI\n$a\n$a\nDISCARD", 0 },
    { "WATCH|{$t}l\nUNWATCH", 0 },
    { "SET|{$t}x|1\nCOPY|{$t}x|{$t}y|REPLACE\nDEL|{$t}x\nRENAME|{$t}y|{$t}x", 0 },
    { "SET|{$t}x|1\nCOPY|{$t}x|{$t}y|DB|2|REPLACE\nMOVE|{$t}x|3", ALONE },
    { "GET|{$t}x", 0 },
    { "LLEN|{$t}l", 0 },
    { "SORT|{$t}l|BY|w*|LIMIT|0|1", ALONE },
    { "SORT|{$t}l|BY|nosort|STORE|{$t}sorted\nDEL|{$t}sorted", 0 },
    { "PING", 0 },
    { "ECHO|0\nEVAL|" WAIT
      "wait(ARGV[1]) return 1|1|{$t}l|$n\nECHO|2\nBLPOP|{$t}none|0.01\nECHO|4\n"
      "FCALL_RO|look|1|{$t}l|$n\nECHO|6",
        SCRIPT | BLOCKS },
    { "EVAL|redis.call('get', KEYS[1]) return string.rep('x', 500000)|1|{$t}x\nECHO|1", 0 },
    { "CLIENT|TRACKING|ON|REDIRECT|$c\nGET|{$t}x\nCLIENT|TRACKING|OFF", 0 },
    { "CLIENT|TRACKING|ON|REDIRECT|$c|BCAST\nSET|{$t}x|1\nCLIENT|TRACKING|OFF", 0 },
    { "SELECT|5\nSET|{$t}x|1\nFLUSHDB\nSELECT|0", ALONE },
    { "CLIENT|UNBLOCK|$c", 0 },
    { "CLIENT|UNBLOCK|$c|ERROR", 0 },
    { "SAVE", 0 },
    { "FLUSHALL", CLEARS },
    { "FLUSHALL|ASYNC", CLEARS },
    { "SWAPDB|0|1", CLEARS | ALONE },
    { "MULTI\nSET|{$t}x|1\nFLUSHALL\n$a\nEXEC", CLEARS },
    { "$a", 0 },
    { "$a", 0 },
    { "$a", 0 },
};

static const struct row admin[] = {
    { "ACL|SETUSER|guest|on|>word|~*|+@all", 0 },
    { "ACL|DELUSER|guest", 0 },
    { "ACL|LIST", 0 },
    { "BGREWRITEAOF", 0 },
    { "BGSAVE", 0 },
    { "BGSAVE|SCHEDULE", 0 },
    { "CLIENT|INFO", 0 },
    { "CLIENT|KILL|TYPE|master", 0 },
    { "CLIENT|KILL|TYPE|normal", CLEARS },
    { "CLIENT|KILL|TYPE|pubsub", 0 },
    { "CLIENT|KILL|TYPE|replica", 0 },
    { "CLIENT|LIST", 0 },
    { "CLIENT|NO-EVICT|ON", 0 },
    { "CLIENT|PAUSE|10|WRITE", 0 },
    { "CLIENT|PAUSE|10|ALL", 0 },
    { "CLIENT|UNPAUSE", 0 },
    { "CLIENT|SETNAME|mix", 0 },
    { "CLUSTER|INFO", 0 },
    { "CLUSTER|LINKS", 0 },
    { "CLUSTER|NODES", 0 },
    { "CLUSTER|SLOTS", 0 },
    { "CLUSTER|SLOT-STATS|SLOTSRANGE|0|9", 0 },
    { "COMMAND|COUNT", 0 },
    { "CONFIG|GET|*", 0 },
    { "CONFIG|RESETSTAT", 0 },
    { "CONFIG|REWRITE", 0 },
    { "CONFIG|SET|appendfsync|always", 0 },
    { "CONFIG|SET|appendfsync|everysec", 0 },
    { "CONFIG|SET|busy-reply-threshold|5000", 0 },
    { "CONFIG|SET|busy-reply-threshold|100", 0 },
    { "CONFIG|SET|maxmemory|0", 0 },
    { "CONFIG|SET|maxmemory|1mb|maxmemory-policy|allkeys-lru", CLEARS },
    { "CONFIG|SET|maxmemory-clients|300kb", CLEARS },
    { "CONFIG|SET|maxmemory-clients|0", CLEARS },
    { "CONFIG|SET|appendonly|yes", CLEARS },
    { "CONFIG|SET|appendonly|no", CLEARS },
    { "CONFIG|SET|save|1 1", 0 },
    { "CONFIG|SET|notify-keyspace-events|KEA", 0 },
    { "CONFIG|SET|notify-keyspace-events|", 0 },
    { "DBSIZE", 0 },
    { "DEBUG|RELOAD", 0 },
    { "DEBUG|SLEEP|0.01", 0 },
    { "FUNCTION|DUMP", 0 },
    { "FUNCTION|KILL", 0 },
    { "FUNCTION|LIST", 0 },
    { "FUNCTION|STATS", 0 },
    { "INFO|everything", 0 },
    { "KEYS|*", 0 },
    { "LATENCY|RESET", 0 },
    { "MEMORY|STATS", 0 },
    { "MEMORY|PURGE", 0 },
    { "OBJECT|ENCODING|{$t}l", 0 },
    { "PUBLISH|news|hello", 0 },
    { "PUBSUB|CHANNELS", 0 },
    { "RANDOMKEY", 0 },
    { "ROLE", 0 },
    { "SCAN|0|COUNT|100", 0 },
    { "SCRIPT|EXISTS|x", 0 },
    { "SCRIPT|FLUSH", 0 },
    { "SCRIPT|KILL", 0 },
    { "SCRIPT|LOAD|return 1", 0 },
    { "SLOWLOG|GET", 0 },
    { "SLOWLOG|RESET", 0 },
    { "SPUBLISH|{$t}news|hello", 0 },
    { "SWAPDB|2|3", ALONE },
    { "WAIT|0|0", 0 },
};

/* What a client sends that does not read all replies. */
static const struct row farewells[] = {
    { "BLMOVE|{$t}l|{$t}m|LEFT|RIGHT|0", 0 },
    { "BRPOPLPUSH|{$t}m|{$t}l|0", 0 },
    { "BLPOP|{$t}empty|0", 0 },
    { "BZPOPMIN|{$t}empty|{$t}none|0", 0 },
    { "XREAD|BLOCK|0|STREAMS|{$t}s|$", 0 },
    { "WAIT|1|0", 0 },
    { "RPUSH|{$t}l|$e\nWAITAOF|1|1|0", 0 },
    { "RPUSH|{$t}l|$e\nRPUSH|{$t}m|$e\nGET|{$t}x\nBLMOVE|{$t}l|{$t}m|LEFT|RIGHT|0\nPING\nPING", 0 },
    { "MULTI\nRPUSH|{$t}l|$e", 0 },
    { "MULTI\n$a\nRPUSH|{$t}l|$e\n$a\nEXEC", 0 },
    { "WATCH|{$t}l|{$t}m\nMULTI\n$a\nRPUSH|{$t}l|$e\nEXEC\nPING", 0 },
    { "MULTI\nSUBSCRIBE|news\n$a\nFCALL|push|1|{$t}l|$n|$e\nEXEC", 0 },
    { "EVAL|" WAIT "redis.call('rpush', KEYS[1], ARGV[2]) wait(ARGV[1]) return 1|1|{$t}l|$n|$e",
        0 },
    { "EVAL|" WAIT "wait(ARGV[1]) return #redis.call('keys', '*')|0|$n", 0 },
    { "EVAL_RO|" WAIT "wait(ARGV[1]) return 1|1|{$t}l|$n\nRPUSH|{$t}l|$e", 0 },
    { "FCALL|push|1|{$t}l|$n|$e\nRPUSH|{$t}l|$e", 0 },
    { "SUBSCRIBE|news|__redis__:invalidate", 0 },
    { "PSUBSCRIBE|*", 0 },
    { "SSUBSCRIBE|{$t}news", 0 },
    { "MONITOR", 0 },
    { "SYNC", 0 },
    { "PSYNC|?|-1", 0 },
    { "CLIENT|REPLY|OFF\nEVAL|" WAIT "wait(ARGV[1]) return 1|1|{$t}l|$n\nCLIENT|REPLY|ON", 0 },
    { "ACL|SETUSER|guest|on|>word|~*|&*|+@all\nAUTH|guest|word\nEVAL|" WAIT
      "redis.call('rpush', KEYS[1], ARGV[2]) wait(ARGV[1]) return 1|1|{$t}l|$n|$e\nSUBSCRIBE|news",
        0 },
    { "HELLO|3\nCLIENT|TRACKING|ON\nGET|{$t}x", 0 },
    { "HELLO|3\nCLIENT|TRACKING|ON|BCAST\nSUBSCRIBE|news", 0 },
    { "CLIENT|PAUSE|20|WRITE\nRPUSH|{$t}l|$e", 0 },
    { "KEYS|*\nINFO\nCLIENT|LIST", 0 },
    { "$a\n$a\n$a", 0 },
    { "QUIT", 0 },
};
