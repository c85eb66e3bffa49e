/* Patterns of commands, and the random words that fill them; see the header. */
#include "tests/support/random_commands.h"

#include "common/resp.h"
#include <stdio.h>
#include <string.h>

enum { KEYS = 24, WORDS_MAX = 24 };
#define COUNT(list) (sizeof(list) / sizeof(*(list)))

/* The patterns. A word of one lower-case letter stands for a random word; all others are sent as
 * they are. All keys of a command are in one slot.
 *
 *   k  the key of the command             d  a field of a hash, or a member
 *   j  another key of its slot            c  a score
 *   h  a hash                             u  an ID of a stream entry
 *   l  a list                             v  a value of up to 5000 bytes
 *   t  a set                              w  a value of up to 12 bytes
 *   z  a sorted set                       i  an integer, or nearly one
 *   r  a sorted set whose scores are 0    f  a floating-point number, or nearly one
 *   q  a stream                           o  an offset, or a count
 *   n  the offset of a bit                s  seconds from now, far in the future
 *   x  the value of a bit                 m  milliseconds from now, far in the future
 *   y  a type of BITFIELD                 a  a Unix time in seconds, far in the future
 *   e  a bad or extreme expiry            b  a Unix time in milliseconds, far in the future
 *                                         p  a Unix time in milliseconds, in the past
 *   g  a hash for Valkey's commands       _  a string for Valkey's commands
 *   :  an offset that is an integer */
static const struct command_pattern patterns[] = {
    { "GET k", .weight = 8 },
    { "SET k v", .weight = 8 },
    { "SET k i", .weight = 5 },
    { "SET k f", .weight = 3 },
    { "SET k v GET", .weight = 2 },
    { "SET k v NX", .weight = 2 },
    { "SET k v XX", .weight = 2 },
    { "SET k v NX GET", .weight = 1 },
    { "SET k v KEEPTTL", .weight = 2 },
    { "SET k v EX s", .weight = 2 },
    { "SET k v PX m NX", .weight = 1 },
    { "SET k v EXAT a", .weight = 1 },
    { "SET k v PXAT b XX GET", .weight = 1 },
    { "SET k v PXAT p", .weight = 1 },
    { "SETNX k v", .weight = 2 },
    { "SETEX k s v", .weight = 1 },
    { "PSETEX k m v", .weight = 1 },
    { "GETSET k v", .weight = 2 },
    { "GETDEL k", .weight = 2 },
    { "GETEX k", .weight = 1 },
    { "GETEX k PERSIST", .weight = 1 },
    { "GETEX k EX s", .weight = 1 },
    { "GETEX k PXAT b", .weight = 1 },
    { "GETEX k PXAT p", .weight = 1 },
    { "MGET k j j", .weight = 2 },
    { "MSET k v j w", .weight = 2 },
    { "MSETNX k v j w", .weight = 2 },
    { "MGET k k", .weight = 1 },
    { "INCR k", .weight = 4 },
    { "DECR k", .weight = 3 },
    { "INCRBY k i", .weight = 4 },
    { "DECRBY k i", .weight = 3 },
    { "INCRBYFLOAT k f", .weight = 3 },
    { "INCRBYFLOAT k i", .weight = 1 },
    { "APPEND k w", .weight = 4 },
    { "APPEND k i", .weight = 1 },
    { "STRLEN k", .weight = 3 },
    { "GETRANGE k o o", .weight = 3 },
    { "SUBSTR k o o", .weight = 1 },
    { "SETRANGE k o w", .weight = 3 },
    { "LCS k j", .weight = 1 },
    { "LCS k j LEN", .weight = 1 },
    { "LCS k j IDX WITHMATCHLEN MINMATCHLEN o", .weight = 1 },
    { "SETBIT k n x", .weight = 5 },
    { "GETBIT k n", .weight = 3 },
    { "BITCOUNT k", .weight = 2 },
    { "BITCOUNT k : :", .weight = 2 },
    { "BITCOUNT k : : BIT", .weight = 2 },
    { "BITPOS k x", .weight = 1 },
    { "BITPOS k x :", .weight = 1 },
    { "BITPOS k x : :", .weight = 1 },
    { "BITPOS k x : : BIT", .weight = 2 },
    { "BITOP AND k j j", .weight = 1 },
    { "BITOP OR k j j j", .weight = 1 },
    { "BITOP XOR j k j", .weight = 1 },
    { "BITOP NOT k j", .weight = 1 },
    { "BITFIELD k GET y n", .weight = 2 },
    { "BITFIELD_RO k GET y n GET y n", .weight = 2 },
    { "BITFIELD k SET y n i GET y n", .weight = 2 },
    { "BITFIELD k INCRBY y n i", .weight = 3 },
    { "BITFIELD k OVERFLOW SAT SET y n i INCRBY y n i", .weight = 2 },
    { "PFADD k w w", .weight = 3 },
    { "PFADD k w i o v w f", .weight = 3 },
    { "PFADD k", .weight = 1 },
    { "PFCOUNT k", .weight = 3 },
    { "PFCOUNT k j j", .weight = 2 },
    { "PFMERGE k j j", .weight = 2 },
    { "PFMERGE k", .weight = 1 },
    { "PFDEBUG DECODE k", .weight = 1 },
    { "EXISTS k j", .weight = 2 },
    { "DEL k", .weight = 2 },
    { "DEL k j", .weight = 1 },
    { "UNLINK k", .weight = 1 },
    { "TOUCH k j", .weight = 1 },
    { "TYPE k", .weight = 1 },
    { "RENAME k j", .weight = 2 },
    { "RENAMENX k j", .weight = 1 },
    { "COPY k j", .weight = 1 },
    { "COPY k j REPLACE", .weight = 2 },
    { "RENAME k k", .weight = 1 },
    { "MGET k w", .weight = 1 },
    { "OBJECT ENCODING k", .weight = 2 },
    { "EXPIRE k s", .weight = 2 },
    { "EXPIRE k s NX", .weight = 1 },
    { "EXPIRE k s XX", .weight = 1 },
    { "EXPIRE k s GT", .weight = 1 },
    { "EXPIRE k s LT", .weight = 1 },
    { "PEXPIRE k m", .weight = 1 },
    { "EXPIREAT k a", .weight = 1 },
    { "PEXPIREAT k b", .weight = 1 },
    { "PEXPIREAT k b GT", .weight = 1 },
    { "PEXPIREAT k p", .weight = 1 },
    { "EXPIRE k e", .weight = 1 },
    { "PERSIST k", .weight = 2 },
    { "TTL k", .weight = 1, .comparison = NORMALIZE_NEAR, .not_in_multi = true },
    { "PTTL k", .weight = 1, .comparison = NORMALIZE_NEAR, .not_in_multi = true },
    { "EXPIRETIME k", .weight = 1, .comparison = NORMALIZE_NEAR, .not_in_multi = true },
    { "PEXPIRETIME k", .weight = 1, .comparison = NORMALIZE_NEAR, .not_in_multi = true },
    { "MULTI", .weight = 2 },
    { "EXEC", .weight = 3 },
    { "DISCARD", .weight = 1 },
    { "WATCH k", .weight = 1 },
    { "UNWATCH", .weight = 1 },
    { "PING w", .weight = 1 },
    { "ECHO v", .weight = 1 },
    { "CLUSTER KEYSLOT v", .weight = 1 },
    { "CLUSTER COUNTKEYSINSLOT 0", .weight = 1 },
    { "NOSUCH k v", .weight = 1 },
    { "HSET h d v", .weight = 6 },
    { "HSET h d w d i d w", .weight = 4 },
    { "HMSET h d w d w", .weight = 1 },
    { "HSET k d v", .weight = 1 },
    { "HSETNX h d w", .weight = 2 },
    { "HGET h d", .weight = 4 },
    { "HMGET h d d d", .weight = 2 },
    { "HGETALL h", .weight = 2, .comparison = NORMALIZE_PAIRS, .not_in_multi = true },
    { "HKEYS h", .weight = 1, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "HVALS h", .weight = 1, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "HLEN h", .weight = 2 },
    { "HEXISTS h d", .weight = 2 },
    { "HSTRLEN h d", .weight = 1 },
    { "HDEL h d", .weight = 3 },
    { "HDEL h d d d d d d", .weight = 2 },
    { "HINCRBY h d i", .weight = 3 },
    { "HINCRBYFLOAT h d f", .weight = 3 },
    { "HRANDFIELD h 1000", .weight = 1, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "HSCAN h 0 COUNT 1000", .weight = 1, .comparison = NORMALIZE_DEEP, .not_in_multi = true },
    { "HSCAN h 0 MATCH *1* COUNT 1000", .weight = 1, .comparison = NORMALIZE_DEEP,
        .not_in_multi = true },
    { "OBJECT ENCODING h", .weight = 3 },
    { "DEL h", .weight = 1 },
    { "RENAME h h", .weight = 1 },
    { "COPY h h REPLACE", .weight = 1 },
    { "EXPIRE h s", .weight = 1 },
    { "TYPE h", .weight = 1 },
    { "XADD q u d w", .weight = 8 },
    { "XADD q u d i d w", .weight = 4 },
    { "XADD q MAXLEN o u d w", .weight = 1 },
    { "XADD q MAXLEN ~ 6 u d w", .weight = 2 },
    { "XADD q MINID u u d w", .weight = 1 },
    { "XADD q NOMKSTREAM u d d", .weight = 1 },
    { "XADD k u d w", .weight = 1 },
    { "XLEN q", .weight = 2 },
    { "XRANGE q - +", .weight = 2 },
    { "XRANGE q u u", .weight = 2 },
    { "XRANGE q u + COUNT o", .weight = 1 },
    { "XREVRANGE q + -", .weight = 2 },
    { "XREVRANGE q u u COUNT 3", .weight = 1 },
    { "XDEL q u", .weight = 5 },
    { "XDEL q u u u", .weight = 2 },
    { "XTRIM q MAXLEN 7", .weight = 1 },
    { "XTRIM q MAXLEN ~ 3", .weight = 1 },
    { "XTRIM q MINID u", .weight = 1 },
    { "XTRIM q MINID ~ u LIMIT 3", .weight = 1 },
    { "XSETID q u", .weight = 1 },
    { "XREAD COUNT 3 STREAMS q u", .weight = 2 },
    { "XREAD STREAMS q q u 0", .weight = 1 },
    { "XGROUP CREATE q g1 u MKSTREAM", .weight = 2 },
    { "XGROUP CREATE q g2 $", .weight = 1 },
    { "XGROUP CREATE q g2 u ENTRIESREAD 3", .weight = 1 },
    { "XGROUP SETID q g1 u", .weight = 1 },
    { "XGROUP SETID q g1 0", .weight = 1 },
    { "XGROUP DESTROY q g1", .weight = 1 },
    { "XGROUP DESTROY q g2", .weight = 1 },
    { "XGROUP DELCONSUMER q g1 c1", .weight = 1 },
    { "XREADGROUP GROUP g1 c1 COUNT 3 STREAMS q >", .weight = 4 },
    { "XREADGROUP GROUP g1 c2 STREAMS q >", .weight = 2 },
    { "XREADGROUP GROUP g2 c1 COUNT 2 NOACK STREAMS q >", .weight = 2 },
    { "XREADGROUP GROUP g1 c1 STREAMS q 0", .weight = 1 },
    { "XREADGROUP GROUP g1 c2 COUNT 2 STREAMS q u", .weight = 1 },
    { "XACK q g1 u u u", .weight = 4 },
    { "XACK q g2 u", .weight = 1 },
    { "XPENDING q g1", .weight = 2 },
    { "XCLAIM q g1 c1 0 u u u", .weight = 2 },
    { "XCLAIM q g1 c2 0 u JUSTID FORCE", .weight = 2 },
    { "XCLAIM q g1 c2 0 u RETRYCOUNT 3 LASTID u", .weight = 1 },
    { "XAUTOCLAIM q g1 c2 0 0 COUNT 3", .weight = 2 },
    { "XAUTOCLAIM q g1 c1 0 u JUSTID", .weight = 1 },
    { "XINFO STREAM q", .weight = 3 },
    { "SADD t d", .weight = 5 },
    { "SADD t d d d d", .weight = 4 },
    { "SADD k d", .weight = 1 },
    { "SADD h d", .weight = 1 },
    { "SREM t d", .weight = 3 },
    { "SREM t d d d d d d", .weight = 2 },
    { "SISMEMBER t d", .weight = 3 },
    { "SMISMEMBER t d d d", .weight = 1 },
    { "SCARD t", .weight = 2 },
    { "SMEMBERS t", .weight = 2, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "SMOVE t t d", .weight = 3 },
    { "SPOP t 1000", .weight = 1, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "SPOP t 0", .weight = 1 },
    { "SRANDMEMBER t 1000", .weight = 1, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "SINTER t t", .weight = 2, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "SINTER t t t", .weight = 1, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "SINTERCARD 2 t t", .weight = 1 },
    { "SINTERCARD 2 t t LIMIT o", .weight = 1 },
    { "SINTERSTORE t t t", .weight = 2 },
    { "SUNION t t", .weight = 1, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "SUNIONSTORE t t t", .weight = 2 },
    { "SUNIONSTORE t h t", .weight = 1 },
    { "SDIFF t t", .weight = 1, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "SDIFF t t t t", .weight = 1, .comparison = NORMALIZE_UNORDERED, .not_in_multi = true },
    { "SDIFFSTORE t t t", .weight = 1 },
    { "SDIFFSTORE t t t t t", .weight = 1 },
    { "SSCAN t 0 COUNT 1000", .weight = 1, .comparison = NORMALIZE_DEEP, .not_in_multi = true },
    { "OBJECT ENCODING t", .weight = 4 },
    { "DEL t", .weight = 1 },
    { "RENAME t t", .weight = 1 },
    { "COPY t t REPLACE", .weight = 1 },
    { "LPUSH l v", .weight = 4 },
    { "RPUSH l v w i f", .weight = 4 },
    { "LPUSH l w w w i d d", .weight = 4 },
    { "RPUSH l d d d d d d d d", .weight = 4 },
    { "RPUSH l v v", .weight = 2 },
    { "LPUSHX l w", .weight = 1 },
    { "RPUSHX l d i", .weight = 1 },
    { "LPUSH k w", .weight = 1 },
    { "LPOP l", .weight = 3 },
    { "RPOP l", .weight = 3 },
    { "LPOP l o", .weight = 1 },
    { "RPOP l o", .weight = 1 },
    { "LPOP k", .weight = 1 },
    { "LLEN l", .weight = 2 },
    { "LLEN k", .weight = 1 },
    { "LINDEX l o", .weight = 2 },
    { "LRANGE l o o", .weight = 2 },
    { "LRANGE l 0 -1", .weight = 1 },
    { "LSET l o v", .weight = 2 },
    { "LSET l o w", .weight = 2 },
    { "LINSERT l BEFORE d w", .weight = 2 },
    { "LINSERT l AFTER d v", .weight = 2 },
    { "LINSERT l w d w", .weight = 1 },
    { "LREM l o d", .weight = 2 },
    { "LREM l 0 i", .weight = 1 },
    { "LTRIM l o o", .weight = 1 },
    { "LTRIM l 1 -2", .weight = 1 },
    { "LTRIM l 0 60", .weight = 1 },
    { "LPOS l d", .weight = 2 },
    { "LPOS l d RANK o COUNT o", .weight = 1 },
    { "LPOS l d RANK -1 COUNT 0 MAXLEN o", .weight = 1 },
    { "LMOVE l l LEFT RIGHT", .weight = 2 },
    { "LMOVE l l RIGHT RIGHT", .weight = 1 },
    { "LMOVE l l LEFT w", .weight = 1 },
    { "LMOVE l k LEFT LEFT", .weight = 1 },
    { "RPOPLPUSH l l", .weight = 2 },
    { "LMPOP 2 l l LEFT", .weight = 1 },
    { "LMPOP 2 l l RIGHT COUNT o", .weight = 1 },
    { "LMPOP o l l LEFT", .weight = 1 },
    { "BLPOP l l 0.001", .weight = 1 },
    { "BRPOP l l 0.001", .weight = 1 },
    { "BLMOVE l l LEFT RIGHT 0.001", .weight = 1 },
    { "BRPOPLPUSH l l 0.001", .weight = 1 },
    { "BLMPOP 0.001 2 l l LEFT COUNT 2", .weight = 1 },
    { "SORT l ALPHA", .weight = 1 },
    { "SORT l", .weight = 1 },
    { "SORT l ALPHA LIMIT o o", .weight = 1 },
    { "SORT l ALPHA DESC STORE l", .weight = 1 },
    { "SORT l BY nosort LIMIT o o", .weight = 1 },
    { "SORT l BY nosort DESC STORE l", .weight = 1 },
    { "SORT t ALPHA", .weight = 1 },
    { "SORT t BY nosort STORE l", .weight = 1 },
    { "SORT_RO l ALPHA", .weight = 1 },
    { "OBJECT ENCODING l", .weight = 1 },
    { "DEL l", .weight = 1 },
    { "RENAME l l", .weight = 1 },
    { "COPY l l REPLACE", .weight = 2 },
    { "TYPE l", .weight = 1 },
    { "ZADD z c d", .weight = 6 },
    { "ZADD z c d c d c d", .weight = 4 },
    { "ZADD z NX c d", .weight = 1 },
    { "ZADD z XX CH c d c d", .weight = 2 },
    { "ZADD z GT CH c d", .weight = 1 },
    { "ZADD z LT c d c d", .weight = 1 },
    { "ZADD z INCR c d", .weight = 2 },
    { "ZADD z NX INCR c d", .weight = 1 },
    { "ZADD k c d", .weight = 1 },
    { "ZINCRBY z c d", .weight = 3 },
    { "ZREM z d", .weight = 3 },
    { "ZREM z d d d d d", .weight = 2 },
    { "ZCARD z", .weight = 1 },
    { "ZSCORE z d", .weight = 3 },
    { "ZMSCORE z d d d", .weight = 1 },
    { "ZRANK z d", .weight = 2 },
    { "ZREVRANK z d", .weight = 2 },
    { "ZCOUNT z c c", .weight = 2 },
    { "ZRANGE z o o", .weight = 2 },
    { "ZRANGE z o o WITHSCORES", .weight = 2 },
    { "ZRANGE z 0 -1 WITHSCORES", .weight = 2 },
    { "ZREVRANGE z o o WITHSCORES", .weight = 1 },
    { "ZRANGE z o o REV", .weight = 1 },
    { "ZRANGE z c c BYSCORE LIMIT o o", .weight = 1 },
    { "ZRANGEBYSCORE z c c WITHSCORES", .weight = 2 },
    { "ZRANGEBYSCORE z -inf c LIMIT o o", .weight = 1 },
    { "ZREVRANGEBYSCORE z c -inf WITHSCORES LIMIT o o", .weight = 1 },
    { "ZREMRANGEBYRANK z o o", .weight = 1 },
    { "ZREMRANGEBYSCORE z c c", .weight = 1 },
    { "ZADD r 0 d 0 d", .weight = 3 },
    { "ZLEXCOUNT r - +", .weight = 1 },
    { "ZLEXCOUNT r [m1 (m7", .weight = 1 },
    { "ZRANGEBYLEX r [1 [m5", .weight = 1 },
    { "ZREVRANGEBYLEX r [m7 (2 LIMIT o o", .weight = 1 },
    { "ZREMRANGEBYLEX r [1 (4", .weight = 1 },
    { "ZPOPMIN z", .weight = 1 },
    { "ZPOPMAX z", .weight = 1 },
    { "ZPOPMIN z o", .weight = 1 },
    { "ZMPOP 2 z z MIN", .weight = 1 },
    { "ZMPOP 1 z MAX COUNT o", .weight = 1 },
    { "BZPOPMIN z 0.001", .weight = 1, .not_in_multi = true },
    { "ZRANGESTORE z z o o", .weight = 1 },
    { "ZRANGESTORE z z c c BYSCORE", .weight = 1 },
    { "ZUNIONSTORE z 2 z z", .weight = 2 },
    { "ZUNIONSTORE z 3 z t z WEIGHTS 1 2 -0.5 AGGREGATE MAX", .weight = 2 },
    { "ZINTERSTORE z 2 z z AGGREGATE MIN", .weight = 1 },
    { "ZINTERSTORE z 2 z t", .weight = 1 },
    { "ZDIFFSTORE z 2 z z", .weight = 1 },
    { "ZUNION 2 z t WITHSCORES", .weight = 1 },
    { "ZINTER 2 z z WITHSCORES", .weight = 1 },
    { "ZDIFF 2 z t WITHSCORES", .weight = 1 },
    { "ZINTERCARD 2 z z LIMIT o", .weight = 1 },
    { "ZRANDMEMBER z 1000 WITHSCORES", .weight = 1 },
    { "ZSCAN z 0 COUNT 1000", .weight = 1, .comparison = NORMALIZE_DEEP, .not_in_multi = true },
    { "OBJECT ENCODING z", .weight = 4 },
    { "OBJECT ENCODING r", .weight = 1 },
    { "DEL z", .weight = 1 },
    { "RENAME z z", .weight = 1 },
    { "COPY z z REPLACE", .weight = 1 },
    { "EXPIRE z s", .weight = 1 },
    { "GEOADD z 13.36 38.11 d -70.5 c d", .weight = 2 },
    { "GEOPOS z d d", .weight = 1 },
    { "GEOHASH z d d", .weight = 1 },
    { "GEODIST z d d km", .weight = 1 },
    { "GEOSEARCH z FROMMEMBER d BYRADIUS 2000 km", .weight = 1 },
    { "EVAL return{redis.call('get',KEYS[1]),ARGV} 1 k v", .weight = 2 },
    { "EVAL return(redis.call('set',KEYS[1],ARGV[1])) 1 k v", .weight = 2 },
    { "EVAL return(redis.pcall('incrby',KEYS[1],ARGV[1])) 1 k i", .weight = 2 },
    { "EVAL redis.call('append',KEYS[1],ARGV[1])redis.call('incr',KEYS[2]) 2 k j w", .weight = 2 },
    { "EVAL return(redis.call('mget',unpack(KEYS))) 2 k j", .weight = 1 },
    { "EVAL redis.call('del',KEYS[1])return(redis.call('exists',unpack(KEYS))) 2 k j",
        .weight = 1 },
    { "EVAL_RO return(redis.call('strlen',KEYS[1])) 1 k", .weight = 1 },
    { "HSET g d w d i", .weight = 4, .of_valkey = true },
    { "HDEL g d d", .weight = 1, .of_valkey = true },
    { "HINCRBY g d i", .weight = 1, .of_valkey = true },
    { "HSETNX g d w", .weight = 1, .of_valkey = true },
    { "HLEN g", .weight = 1, .of_valkey = true },
    { "HGETALL g", .weight = 2, .comparison = NORMALIZE_PAIRS, .of_valkey = true },
    { "HSCAN g 0 COUNT 1000 NOVALUES", .weight = 1, .comparison = NORMALIZE_DEEP,
        .of_valkey = true },
    { "COPY g g REPLACE", .weight = 1, .of_valkey = true },
    { "RENAME g g", .weight = 1, .of_valkey = true },
    { "HEXPIRE g s FIELDS 2 d d", .weight = 1, .of_valkey = true },
    { "HPEXPIRE g m NX FIELDS 2 d d", .weight = 1, .of_valkey = true },
    { "HEXPIREAT g a XX FIELDS 2 d d", .weight = 1, .of_valkey = true },
    { "HPEXPIREAT g b GT FIELDS 2 d d", .weight = 1, .of_valkey = true },
    { "HPEXPIREAT g b LT FIELDS 2 d d", .weight = 1, .of_valkey = true },
    { "HPEXPIREAT g p FIELDS 1 d", .weight = 1, .of_valkey = true },
    { "HPERSIST g FIELDS 2 d d", .weight = 1, .of_valkey = true },
    { "HTTL g FIELDS 1 d", .weight = 1, .comparison = NORMALIZE_NEAR, .of_valkey = true },
    { "HPTTL g FIELDS 1 d", .weight = 1, .comparison = NORMALIZE_NEAR, .of_valkey = true },
    { "HEXPIRETIME g FIELDS 1 d", .weight = 1, .comparison = NORMALIZE_NEAR, .of_valkey = true },
    { "HPEXPIRETIME g FIELDS 1 d", .weight = 2, .comparison = NORMALIZE_NEAR, .of_valkey = true },
    { "HGETEX g FIELDS 2 d d", .weight = 1, .of_valkey = true },
    { "HGETEX g PXAT b FIELDS 2 d d", .weight = 1, .of_valkey = true },
    { "HGETEX g PXAT p FIELDS 1 d", .weight = 1, .of_valkey = true },
    { "HGETEX g PERSIST FIELDS 2 d d", .weight = 1, .of_valkey = true },
    { "HGETDEL g FIELDS 2 d d", .weight = 1, .of_valkey = true },
    { "HSETEX g EX s FIELDS 2 d w d w", .weight = 2, .of_valkey = true },
    { "HSETEX g FNX PXAT b FIELDS 1 d w", .weight = 1, .of_valkey = true },
    { "HSETEX g FXX KEEPTTL FIELDS 1 d w", .weight = 1, .of_valkey = true },
    { "HSETEX g FIELDS 1 d w", .weight = 1, .of_valkey = true },
    { "HSETEX g PXAT p FIELDS 1 d w", .weight = 1, .of_valkey = true },
    { "SET _ x", .weight = 1, .of_valkey = true },
    { "SET _ x IFEQ x", .weight = 1, .of_valkey = true },
    { "SET _ x IFEQ x GET EXAT a", .weight = 1, .of_valkey = true },
    { "DELIFEQ _ x", .weight = 1, .of_valkey = true },
    { "MSETEX 2 _ x _ x NX PXAT b", .weight = 1, .of_valkey = true },
    { "MSETEX 2 _ x _ x XX KEEPTTL", .weight = 1, .of_valkey = true },
    { "MGET _ _", .weight = 1, .of_valkey = true },
    { "PEXPIRETIME _", .weight = 1, .of_valkey = true },
    { "ZRANK r d WITHSCORE", .weight = 1, .of_valkey = true },
    { "ZSCAN r 0 COUNT 1000 NOSCORES", .weight = 1, .comparison = NORMALIZE_DEEP,
        .of_valkey = true },
};

/* Commands whose effect the server chooses (SPOP, XADD *), and keys that expire during the test.
 * Two servers never give the same replies to them, but a primary and its replicas must end with the
 * same data. */
static const struct command_pattern unpredictable_patterns[] = {
    { "SPOP t", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "SPOP t 3", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "SRANDMEMBER t", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "HRANDFIELD h", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XADD q * d w d v", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XADD q MAXLEN ~ 50 * d w", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XADD q MAXLEN = 30 * d w", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XADD q NOMKSTREAM * d w", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XADD q MINID ~ u * d w", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XTRIM q MAXLEN ~ 10 LIMIT 5", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XREADGROUP GROUP g1 c1 COUNT 5 STREAMS q >", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XREADGROUP GROUP g2 c3 NOACK STREAMS q >", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XAUTOCLAIM q g1 c2 0 0 COUNT 10", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XCLAIM q g1 c9 0 u u IDLE 5000", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XGROUP CREATE q g1 0 MKSTREAM", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XGROUP CREATECONSUMER q g1 c5", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XREADGROUP GROUP g1 c1 BLOCK 20 STREAMS q >", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XDELEX q DELREF IDS 2 u u", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XDELEX q ACKED IDS 3 u u u", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XACKDEL q g1 IDS 2 u u", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XACKDEL q g1 ACKED IDS 3 u u u", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XTRIM q MAXLEN 2 ACKED", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XTRIM q DELREF MINID u", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XADD q ACKED MAXLEN ~ 4 u d w", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XADD q DELREF MAXLEN 6 * d w", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XADD q KEEPREF MAXLEN ~ 6 u d w", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "XREADGROUP GROUP g1 c3 COUNT 2 CLAIM 0 STREAMS q >", .weight = 2,
        .comparison = NORMALIZE_IGNORE },
    { "XREADGROUP GROUP g1 c2 CLAIM 100 NOACK STREAMS q >", .weight = 2,
        .comparison = NORMALIZE_IGNORE },
    { "XADD q IDMP x d * d w", .weight = 2, .comparison = NORMALIZE_IGNORE, .newest = true },
    { "XADD q IDMPAUTO x MAXLEN 8 * d x", .weight = 2, .comparison = NORMALIZE_IGNORE,
        .newest = true },
    { "XCFGSET q IDMP-MAXSIZE 3 IDMP-DURATION 1", .weight = 2, .comparison = NORMALIZE_IGNORE,
        .newest = true },
    { "SET k v PX 700", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "SET k v IFEQ v", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "SET k v IFNE v GET", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "SET k v IFNE v KEEPTTL", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "BITOP DIFF k j j j", .weight = 1, .comparison = NORMALIZE_IGNORE },
    { "BITOP DIFF1 k j j", .weight = 1, .comparison = NORMALIZE_IGNORE },
    { "BITOP ANDOR k k j j", .weight = 1, .comparison = NORMALIZE_IGNORE },
    { "BITOP ONE k j j j", .weight = 1, .comparison = NORMALIZE_IGNORE },
    { "DELIFEQ k v", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "HPEXPIRE h 500 FIELDS 2 d d", .weight = 2, .comparison = NORMALIZE_IGNORE, .newest = true },
    { "HPEXPIRE h 900 NX FIELDS 1 d", .weight = 2, .comparison = NORMALIZE_IGNORE, .newest = true },
    { "HEXPIREAT h a FIELDS 2 d d", .weight = 2, .comparison = NORMALIZE_IGNORE, .newest = true },
    { "HPEXPIRE h 0 FIELDS 1 d", .weight = 2, .comparison = NORMALIZE_IGNORE, .newest = true },
    { "HPEXPIREAT h b FIELDS 2 d d", .weight = 2, .comparison = NORMALIZE_IGNORE, .newest = true },
    { "HPERSIST h FIELDS 2 d d", .weight = 2, .comparison = NORMALIZE_IGNORE, .newest = true },
    { "HSETEX h PX 400 FIELDS 2 d w d w", .weight = 2, .comparison = NORMALIZE_IGNORE,
        .newest = true },
    { "HSETEX h KEEPTTL FIELDS 1 d w", .weight = 2, .comparison = NORMALIZE_IGNORE,
        .newest = true },
    { "HSETEX h FNX PX 300 FIELDS 1 d w", .weight = 2, .comparison = NORMALIZE_IGNORE,
        .newest = true },
    { "HGETEX h PX 600 FIELDS 2 d d", .weight = 2, .comparison = NORMALIZE_IGNORE, .newest = true },
    { "HGETDEL h FIELDS 2 d d", .weight = 2, .comparison = NORMALIZE_IGNORE, .newest = true },
    { "HGETEX h PERSIST FIELDS 1 d", .weight = 2, .comparison = NORMALIZE_IGNORE, .newest = true },
    { "DELEX k IFNE v", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "MSETEX 2 k v k v KEEPTTL", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "MSETEX 2 k v k v NX PX 700", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "PEXPIRE h 600", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "PEXPIRE z 500", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "PEXPIRE q 900", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "PEXPIRE l 800", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "PEXPIRE t 700", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "GETEX k PX 500", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "EXPIRE k 1", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "HINCRBYFLOAT h d 0.1", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "INCRBYFLOAT k 3.3", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "ZINCRBY z 0.1 d", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "BLPOP l l 0.02", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "BLMOVE l l LEFT RIGHT 0.02", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "BZPOPMIN z z 0.02", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "BZMPOP 0.02 2 z z MAX COUNT 2", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "BLMPOP 0.02 2 l l RIGHT COUNT 3", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "LMPOP 2 l l LEFT COUNT 3", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "ZMPOP 2 z z MAX COUNT 3", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "SORT t ALPHA STORE l", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "SORT z BY nosort STORE l", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "GEOSEARCHSTORE z z FROMLONLAT 10 40 BYRADIUS 5000 km", .weight = 2,
        .comparison = NORMALIZE_IGNORE },
    { "GEOSEARCHSTORE z z FROMLONLAT 10 40 BYRADIUS 5000 km STOREDIST", .weight = 2,
        .comparison = NORMALIZE_IGNORE },
    { "GEOSEARCHSTORE z z BYPOLYGON 3 -180 -85.0511287 -180 80 170 -85.0511287 STOREDIST",
        .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "COPY z h REPLACE", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "COPY q q REPLACE", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "COPY h z REPLACE", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "RENAME q q", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "RENAME t z", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "EVAL redis.call('spop',KEYS[1])redis.call('xadd',KEYS[2],'*','a',math.random()) 2 t q",
        .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "EVAL redis.call('zadd',KEYS[1],redis.call('time')[2],ARGV[1]) 1 z d", .weight = 2,
        .comparison = NORMALIZE_IGNORE },
    { "EVAL redis.call('set',KEYS[1],1,'px',300) 1 k", .weight = 2,
        .comparison = NORMALIZE_IGNORE },
    { "EVAL redis.call('expire',KEYS[1],1)return(redis.error_reply('x')) 1 z", .weight = 2,
        .comparison = NORMALIZE_IGNORE },
    { "HSET h d v d v d v d v", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "SADD t d d d d d d", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "RPUSH l v v v v", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "LTRIM l -40 -1", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "PUBLISH c w", .weight = 2, .comparison = NORMALIZE_IGNORE },
    { "DUMP k", .weight = 2, .comparison = NORMALIZE_IGNORE },
};

/* xorshift64 */
static uint64_t random_number(struct random_commands *commands)
{
    commands->state ^= commands->state << 13;
    commands->state ^= commands->state >> 7;
    commands->state ^= commands->state << 17;
    return commands->state;
}

static uint64_t random_number_below(struct random_commands *commands, uint64_t limit)
{
    return (random_number(commands) >> 11) % limit;
}

static const char *const integers[] = { "0", "1", "-1", "7", "-42", "100", "65535", "65536", "-129",
    "2147483648", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "abc",
    "1.5", "007", "-0", "+5", "" };
static const char *const bad_expiries[] = { "0", "-1", "-9223372036854775808",
    "9223372036854775807", "9223372036854775", "1.5", "abc", "", "1e3", " 100" };
static const char *const floats[] = { "0.1", "-0.1", "1.5", "3.0e3", "1e10", "5.0e-5", "-2.25",
    "1e300", "123456789.123456789", "10", "nan", "inf", "x", "0.30000000000000004" };
static const char *const offsets[] = { "0", "1", "2", "5", "10", "31", "32", "63", "64", "100",
    "4000", "-1", "-2", "-5", "-100", "536870912", "9223372036854775807", "x" };

static const char *const bit_offsets[] = { "0", "1", "5", "7", "8", "13", "63", "64", "100", "359",
    "360", "#0", "#1", "#7", "4000", "8191", "40000", "-1", "x", "9223372036854775807", "" };
static const char *const bits[] = { "0", "1", "1", "0", "1", "0", "1", "2", "-1", "x" };
static const char *const field_types[] = { "u1", "u4", "u8", "u13", "u32", "u63", "i1", "i5", "i8",
    "i16", "i33", "i64", "u64", "i0", "x8" };

#define ONE_OF(commands, list)                                                                     \
    (list)[random_number_below((commands), sizeof(list) / sizeof(*(list)))]

/* Text or binary bytes, of lengths around those at which an encoding changes. */
static void random_value(struct random_commands *commands, struct buffer *out, size_t max)
{
    static const size_t lengths[] = { 0, 1, 3, 7, 8, 11, 12, 20, 21, 43, 44, 45, 63, 64, 65, 255,
        256, 1000, 5000 };
    size_t len = ONE_OF(commands, lengths);
    len = len > max ? max : len;
    bool text = random_number_below(commands, 3) > 0;
    char start = (char)('a' + random_number_below(commands, 26));
    for (size_t i = 0; i < len; i++)
        buffer_append_char(out, text ? (char)('a' + (start + i * (i % 7)) % 26)
                                     : (char)random_number_below(commands, 256));
}

/* Few different ones, so that commands often find them; some are integers of all widths, and some
 * are too long for a listpack. */
static void random_member(struct random_commands *commands, struct buffer *out)
{
    static const char *const wide[] = { "32767", "32768", "-32769", "2147483648",
        "-9223372036854775808", "9223372036854775808", "", "007", "1.5" };
    uint64_t number = random_number_below(commands, 400);
    if (number < 280)
        buffer_printf(out, "%d", (int)number % 14 - 3);
    else if (number < 385)
        buffer_printf(out, "m%d", (int)number % 10);
    else if (number < 397)
        buffer_append_text(out, ONE_OF(commands, wide));
    else
        buffer_printf(out, "%0*d", 20 + (int)number % 2, 1);
}

/* Few different ones, so that members often have the same score. */
static void random_score(struct random_commands *commands, struct buffer *out)
{
    static const char *const odd[] = { "inf", "-inf", "0.1", "-0", "1e17", "4503599627370497",
        "1e-300", "0.30000000000000004", "nan", "x", "(3", "9223372036854775807" };
    if (random_number_below(commands, 12) == 0)
        buffer_append_text(out, ONE_OF(commands, odd));
    else
        buffer_printf(out, "%d%s", (int)random_number_below(commands, 30) - 5,
            random_number_below(commands, 3) ? "" : ".5");
}

static void random_word(
    struct random_commands *commands, const char *word, int key, struct buffer *out)
{
    static const char *const tags[] = { "{a}", "{a}", "{b}" };
    switch (word[1] == 0 ? word[0] : 0) {
    case 'k':
        buffer_printf(out, "%s%d", tags[key % 3], key);
        break;
    case 'j':
        buffer_printf(
            out, "%s%d", tags[key % 3], (int)random_number_below(commands, KEYS / 3) * 3 + key % 3);
        break;
    case 'c':
        random_score(commands, out);
        break;
    case '_':
    case 'g':
    case 'h':
    case 'l':
    case 't':
    case 'r':
    case 'z':
        buffer_printf(out, "%s%c%d", tags[key % 3], word[0], (int)random_number_below(commands, 4));
        break;
    case 'q':
        buffer_printf(out, "%sq%d", tags[key % 3], (int)random_number_below(commands, 4));
        break;
    case 'u': /* sometimes later than all before, so that XADD can succeed */
        commands->last_entry += random_number_below(commands, 8) == 0;
        buffer_printf(out, "%d-%d",
            (int)(commands->last_entry / 3 -
                  random_number_below(commands, 12) % (commands->last_entry / 3 + 1)),
            (int)random_number_below(commands, 3));
        break;
    case 'd':
        random_member(commands, out);
        break;
    case 'v':
        random_value(commands, out, 5000);
        break;
    case 'w':
        random_value(commands, out, 12);
        break;
    case 'i':
        buffer_append_text(out, ONE_OF(commands, integers));
        break;
    case 'f':
        buffer_append_text(out, ONE_OF(commands, floats));
        break;
    case 'o':
        buffer_append_text(out, ONE_OF(commands, offsets));
        break;
    case ':': /* all but the last one */
        buffer_append_text(out, offsets[random_number_below(commands, COUNT(offsets) - 1)]);
        break;
    case 'n':
        buffer_append_text(out, ONE_OF(commands, bit_offsets));
        break;
    case 'x':
        buffer_append_text(out, ONE_OF(commands, bits));
        break;
    case 'y':
        buffer_append_text(out, ONE_OF(commands, field_types));
        break;
    case 'e':
        buffer_append_text(out, ONE_OF(commands, bad_expiries));
        break;
    case 's':
        buffer_printf(out, "%llu",
            100000 + (unsigned long long)random_number_below(commands, 1000000) * 1000);
        break;
    case 'm':
        buffer_printf(out, "%llu",
            100000000 + (unsigned long long)random_number_below(commands, 1000000) * 1000000);
        break;
    case 'a':
        buffer_printf(
            out, "%llu", 4000000000 + (unsigned long long)random_number_below(commands, 1000000));
        break;
    case 'b':
        buffer_printf(out, "%llu",
            4000000000000 + (unsigned long long)random_number_below(commands, 1000000000));
        break;
    case 'p':
        buffer_printf(
            out, "%llu", 1 + (unsigned long long)random_number_below(commands, 1000000000));
        break;
    default:
        buffer_append_text(out, word);
    }
}

static int random_sum_weights(const struct command_pattern *list, size_t count)
{
    int total = 0;
    for (size_t i = 0; i < count; i++)
        total += list[i].weight;
    return total;
}

static const struct command_pattern *random_pattern_at(const struct command_pattern *list, int at)
{
    while (at >= list->weight)
        at -= list++->weight;
    return list;
}

static bool random_pattern_is_allowed(
    const struct random_commands *commands, const struct command_pattern *pattern)
{
    if ((pattern->newest && !commands->with_newest) ||
        (pattern->of_valkey && !commands->with_valkey))
        return false;
    if (!commands->in_multi)
        return true;
    /* These abort the transaction in only one of Valkey and redis-server, whose data would differ
     * from then on. */
    bool aborts = pattern->of_valkey || strcmp(pattern->words, "MULTI") == 0 ||
                  strcmp(pattern->words, "WATCH k") == 0;
    return !pattern->not_in_multi && !(aborts && (commands->with_valkey || commands->is_compared));
}

static const struct command_pattern *random_pattern(struct random_commands *commands)
{
    int fixed = random_sum_weights(patterns, COUNT(patterns));
    int total = fixed + (commands->with_unpredictable ? random_sum_weights(unpredictable_patterns,
                                                            COUNT(unpredictable_patterns))
                                                      : 0);
    for (;;) {
        int at = (int)random_number_below(commands, (uint64_t)total);
        const struct command_pattern *pattern =
            at < fixed ? random_pattern_at(patterns, at)
                       : random_pattern_at(unpredictable_patterns, at - fixed);
        if (random_pattern_is_allowed(commands, pattern))
            return pattern;
    }
}

size_t random_commands_pattern_index(const struct command_pattern *pattern)
{
    bool fixed = pattern >= patterns && pattern < patterns + COUNT(patterns);
    return (size_t)(fixed ? pattern - patterns
                          : pattern - unpredictable_patterns + (long)COUNT(patterns));
}

/* Without its last word, the count, the command would return a random member. */
static bool random_pattern_needs_count(const struct command_pattern *pattern)
{
    return pattern->comparison != NORMALIZE_IGNORE &&
           (strstr(pattern->words, "RAND") != NULL || strncmp(pattern->words, "SPOP", 4) == 0);
}

/* One more word is an error in Redis 7.0, but may be WITHSCORE, which slotd has from Redis 7.2. */
static bool random_pattern_takes_more(const struct command_pattern *pattern)
{
    return strstr(pattern->words, "RANK z") != NULL;
}

/* With a word too many or too few, slotd replies as Valkey does, and not as Redis 7.0. */
static bool random_pattern_is_exact(const struct command_pattern *pattern)
{
    return strncmp(pattern->words, "BITCOUNT", 8) == 0 ||
           strncmp(pattern->words, "BITPOS", 6) == 0 || strncmp(pattern->words, "XREAD", 5) == 0;
}

const struct command_pattern *random_commands_append(
    struct random_commands *commands, struct buffer *out)
{
    const struct command_pattern *pattern = random_pattern(commands);
    char words[128], *rest = NULL;
    struct buffer values[WORDS_MAX] = {};
    size_t count = 0;
    int key = (int)random_number_below(commands, KEYS);
    snprintf(words, sizeof(words), "%s", pattern->words);
    for (char *word = strtok_r(words, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest))
        random_word(commands, word, key, &values[count++]);
    uint64_t odd = random_pattern_is_exact(pattern) ? 2 : random_number_below(commands, 60);
    if (odd == 0 && !random_pattern_takes_more(pattern))
        random_word(commands, "w", key, &values[count++]);
    size_t sent = odd == 1 && count > 1 && !random_pattern_needs_count(pattern) ? count - 1 : count;
    resp_write_array(out, sent);
    for (size_t i = 0; i < sent; i++)
        resp_write_bulk(out, buffer_bytes(&values[i]));
    if (strcmp(pattern->words, "MULTI") == 0 && odd > 0)
        commands->in_multi = true;
    else if (strcmp(pattern->words, "EXEC") == 0 || strcmp(pattern->words, "DISCARD") == 0)
        commands->in_multi = odd == 0 && commands->in_multi;
    for (size_t i = 0; i < count; i++)
        buffer_free(&values[i]);
    return pattern;
}

static_assert(COUNT(patterns) + COUNT(unpredictable_patterns) < RANDOM_COMMANDS_PATTERNS_MAX,
    "raise RANDOM_COMMANDS_PATTERNS_MAX");
