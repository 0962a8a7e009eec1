//! The forms of commands on collections and on strings of bits. More words than in `forms` are replaced:
//!
//! | word | replaced by |
//! |---|---|
//! | `hash`, `set`, `zset`, `bits` | a key that mostly holds this type |
//! | `names` | one that mostly holds a sorted set whose scores are all 0 |
//! | `field`, `number` | one of a few names; a small whole number |
//! | `score`, `float`, `bound`, `lex` | a score, a number with a fraction, an end of a range of scores or of names |
//! | `places`, `log`, `list` | a key that mostly holds places, a HyperLogLog, or a list of numbers |
//! | `geo-place`, `radius` | longitude and latitude; how far a search goes |
//! | `stream`, `group`, `consumer` | a key that mostly holds a stream; its readers |
//! | `new-entry`, `entry` | the id of an entry that may be greater than all before; of any |
//! | `bit-type`, `bit-offset` | the type of a field of bits, and its place |

pub(in super::super) const COLLECTIONS: &str = "
BITCOUNT bits
BITCOUNT bits index index
BITCOUNT bits index index BIT
BITFIELD bits GET bit-type bit-offset SET bit-type bit-offset integer
BITFIELD bits INCRBY bit-type bit-offset index OVERFLOW SAT INCRBY bit-type bit-offset integer
BITFIELD bits OVERFLOW FAIL INCRBY bit-type bit-offset index SET bit-type bit-offset index
BITFIELD bits SET bit-type bit-offset index
BITFIELD_RO bits GET bit-type bit-offset
BITOP AND bits bits bits
BITOP NOT bits bits
BITOP OR bits bits key
BITOP XOR bits bits
BITOP XOR bits bits bits bits
BITPOS bits 0
BITPOS bits 0 index
BITPOS bits 0 index index
BITPOS bits 1
BITPOS bits 1 index index BIT
BLMOVE list list LEFT RIGHT 0
BLMPOP 0 2 list list LEFT COUNT index
BLPOP list list 0
BRPOP list -1
BRPOPLPUSH list list 0
BZMPOP 0 1 zset MAX
BZPOPMAX zset zset 0
BZPOPMIN zset 0
BZPOPMIN zset x
COPY hash hash
COPY key key DB 0 REPLACE
COPY key key DB 1
COPY set set REPLACE
COPY zset key
DEBUG DIGEST-VALUE hash set zset
DUMP hash
DUMP set
DUMP stream
DUMP zset
GEOADD places CH geo-place field
GEOADD places NX geo-place field geo-place field
GEOADD places geo-place field
GEOADD places geo-place field geo-place field geo-place field
GEODIST places field field
GEODIST places field field km
GEOHASH places field field
GEOPOS places field field
GEORADIUS places geo-place radius km
GEORADIUS places geo-place radius km STORE zset
GEORADIUS places geo-place radius km STOREDIST zset
GEORADIUS places geo-place radius km WITHDIST WITHCOORD WITHHASH ASC
GEORADIUS places geo-place radius mi COUNT 2 ANY
GEORADIUSBYMEMBER places field radius km DESC WITHDIST
GEORADIUSBYMEMBER_RO places field radius m COUNT 1
GEORADIUS_RO places geo-place radius ft
GEOSEARCH places FROMLONLAT geo-place BYBOX radius radius km
GEOSEARCH places FROMLONLAT geo-place BYRADIUS radius km ASC WITHDIST
GEOSEARCH places FROMMEMBER field BYBOX radius radius km DESC
GEOSEARCH places FROMMEMBER field BYRADIUS radius km
GEOSEARCHSTORE zset places FROMLONLAT geo-place BYRADIUS radius km
GEOSEARCHSTORE zset places FROMMEMBER field BYBOX radius radius km STOREDIST
GETBIT bits bit-offset
HDEL hash field
HDEL hash field field field
HEXISTS hash field
HGET hash field
HGETALL hash
HINCRBY hash field index
HINCRBY hash field integer
HINCRBYFLOAT hash field float
HKEYS hash
HLEN hash
HMGET hash field field
HMSET hash field value field value
HRANDFIELD hash
HRANDFIELD hash 100 WITHVALUES
HRANDFIELD hash index
HSCAN hash 0
HSCAN hash 0 MATCH [a-c] COUNT 100
HSET hash field integer field float
HSET hash field value
HSET hash field value field value field value
HSETNX hash field value
HSTRLEN hash field
HVALS hash
INCRBYFLOAT key float
LCS key key
LCS key key IDX WITHMATCHLEN
LCS key key LEN
LMPOP 1 list LEFT
LMPOP 2 list key RIGHT COUNT 2
LPUSH list integer
OBJECT ENCODING bits
OBJECT ENCODING hash
OBJECT ENCODING set
OBJECT ENCODING zset
PFADD log
PFADD log field
PFADD log field field value
PFADD log value integer
PFCOUNT log
PFCOUNT log log key
PFMERGE log log
PFMERGE log log log
RENAME hash hash
RENAME key key
RENAME set zset
RENAMENX key key
RPUSH list integer index float
RPUSH list value value
SADD set field
SADD set field field field
SADD set number
SADD set number number number
SADD set value
SADD {t}single a
SADD {t}single a
SCARD set
SDIFF set set
SDIFFSTORE set set set
SETBIT bits bit-offset 0
SETBIT bits bit-offset 1
SINTER set set
SINTERCARD 2 set set LIMIT index
SINTERSTORE set set set
SISMEMBER set number
SMEMBERS set
SMISMEMBER set field number
SMOVE set set field
SMOVE set set number
SORT key
SORT list ALPHA
SORT list LIMIT index index
SORT set ALPHA DESC LIMIT index 2
SORT set BY nosort
SORT set BY w_*
SORT set GET # GET #
SORT set STORE list
SORT zset ALPHA
SORT zset BY nosort DESC
SORT_RO list DESC
SPOP set 0
SPOP set 100
SPOP set -1
SPOP {t}single
SPOP {t}single index
SRANDMEMBER set
SRANDMEMBER set 100
SREM set field
SREM set number number
SSCAN set 0
SSCAN set 0 COUNT 100 MATCH [0-9]
SUNION set set
SUNIONSTORE set set set
TYPE hash
TYPE zset
XACK stream group entry entry
XADD stream MAXLEN 3 new-entry field value
XADD stream MAXLEN ~ 2 new-entry field value
XADD stream MINID 5 new-entry field value
XADD stream NOMKSTREAM new-entry field value
XADD stream new-entry a 1
XADD stream new-entry a 1
XADD stream new-entry a 1 b 2
XADD stream new-entry a 1 b 2
XADD stream new-entry field value field value
XAUTOCLAIM stream group consumer 0 0 COUNT 1 JUSTID
XAUTOCLAIM stream group consumer 0 entry
XCLAIM stream group consumer 0 entry
XCLAIM stream group consumer 0 entry FORCE LASTID entry
XCLAIM stream group consumer 0 entry FORCE RETRYCOUNT 3
XCLAIM stream group consumer 0 entry entry JUSTID
XCLAIM stream group consumer 100000 entry
XDEL stream entry
XDEL stream entry entry
XGROUP CREATE stream group $
XGROUP CREATE stream group 0
XGROUP CREATE stream group 0 MKSTREAM
XGROUP CREATE stream group entry ENTRIESREAD index
XGROUP CREATECONSUMER stream group consumer
XGROUP DELCONSUMER stream group consumer
XGROUP DESTROY stream group
XGROUP SETID stream group entry
XGROUP SETID stream group entry ENTRIESREAD 2
XINFO CONSUMERS stream group
XINFO GROUPS stream
XINFO STREAM stream
XINFO STREAM stream FULL
XLEN stream
XPENDING stream group
XPENDING stream group - + 10
XPENDING stream group - + 10 consumer
XPENDING stream group IDLE 0 entry + 1
XRANGE stream (entry entry COUNT 2
XRANGE stream - +
XRANGE stream entry entry
XREAD BLOCK 0 STREAMS stream $
XREAD COUNT 2 STREAMS stream stream 0 entry
XREAD STREAMS stream entry
XREADGROUP GROUP group consumer BLOCK 0 STREAMS stream >
XREADGROUP GROUP group consumer COUNT 2 STREAMS stream >
XREADGROUP GROUP group consumer NOACK STREAMS stream >
XREADGROUP GROUP group consumer STREAMS stream 0
XREADGROUP GROUP group consumer STREAMS stream >
XREADGROUP GROUP group consumer STREAMS stream >
XREADGROUP GROUP group consumer STREAMS stream entry
XREVRANGE stream + - COUNT 2
XREVRANGE stream entry entry
XSETID stream 500 ENTRIESADDED 30 MAXDELETEDID entry
XSETID stream entry
XTRIM stream MAXLEN 2
XTRIM stream MAXLEN ~ 2
XTRIM stream MINID entry
ZADD names 0 field 0 field 0 field
ZADD zset CH score field score field
ZADD zset GT score field
ZADD zset INCR score field
ZADD zset LT CH score field
ZADD zset NX score field
ZADD zset XX score field
ZADD zset score field
ZADD zset score field score field score field
ZADD zset score value
ZCARD zset
ZCOUNT zset bound bound
ZDIFF 2 zset zset WITHSCORES
ZDIFFSTORE zset 2 zset set
ZINCRBY zset float field
ZINTER 2 zset set WITHSCORES
ZINTER 2 zset zset WEIGHTS float score AGGREGATE MAX
ZINTERCARD 2 zset zset LIMIT index
ZINTERSTORE zset 2 zset zset
ZLEXCOUNT names lex lex
ZMPOP 2 zset zset MIN COUNT 2
ZMSCORE zset field field
ZPOPMAX zset
ZPOPMAX zset index
ZPOPMIN zset
ZPOPMIN zset 2
ZRANDMEMBER zset
ZRANDMEMBER zset 100 WITHSCORES
ZRANGE names lex lex BYLEX LIMIT index index
ZRANGE zset 0 -1 WITHSCORES
ZRANGE zset bound bound BYSCORE LIMIT index index WITHSCORES
ZRANGE zset bound bound BYSCORE REV
ZRANGE zset index index
ZRANGE zset index index REV WITHSCORES
ZRANGEBYLEX names lex lex
ZRANGEBYSCORE zset bound bound LIMIT index index
ZRANGEBYSCORE zset bound bound WITHSCORES
ZRANGESTORE zset zset bound bound BYSCORE
ZRANGESTORE zset zset index index
ZRANK zset field
ZREM zset field
ZREM zset field field field
ZREMRANGEBYLEX names lex lex
ZREMRANGEBYRANK zset index index
ZREMRANGEBYSCORE zset bound bound
ZREVRANGE zset index index WITHSCORES
ZREVRANGEBYLEX names lex lex
ZREVRANGEBYSCORE zset bound bound
ZREVRANK zset field
ZSCAN zset 0
ZSCORE zset field
ZUNION 2 zset set WITHSCORES
ZUNION 3 zset zset zset WEIGHTS float float score WITHSCORES
ZUNIONSTORE zset 2 set zset AGGREGATE MIN
ZUNIONSTORE zset 2 zset zset WEIGHTS score float
";
