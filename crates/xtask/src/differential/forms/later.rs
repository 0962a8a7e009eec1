//! The forms of commands and options that were added after Redis 7.0, by topic. Every version gets them: one that lacks
//! a command must refuse it as its server does. More words than in `forms` are replaced:
//!
//! | word | replaced by |
//! |---|---|
//! | `word`, `hash-of-word` | one of a few short strings; the DIGEST of such a string |
//! | `comparison` | IFEQ or IFNE |
//! | `operator` | an operator of BITOP |
//! | `weights` | a pattern of SORT |
//! | `policy` | KEEPREF, DELREF or ACKED |
//! | `filter` | a filter of CLIENT KILL and its value |
//! | `database` | the number of a database, which may not exist |
//! | `log-type` | a type of COMMANDLOG |

pub(in crate::differential) const STRINGS: &str = "
BITCOUNT key index
BITCOUNT key index value
BITOP operator key key
BITOP operator key key key
BITOP operator key key key key
BITPOS key 1 value
COMMAND GETKEYSANDFLAGS DELEX key
COMMAND GETKEYSANDFLAGS DELEX key comparison word
COMMAND GETKEYSANDFLAGS SET key word comparison word
COMMAND GETKEYS GET
DELEX key
DELEX key IFDEQ hash-of-word
DELEX key IFDNE hash-of-word
DELEX key comparison word
DELIFEQ key word
DIGEST key
EXPIRE key seconds
GETEX key PXAT at-ms
RPUSH key word
SET key value
SET key word
SET key word
SET key word EXAT 1 GET
SET key word PXAT 1
SET key word IFDEQ hash-of-word
SET key word IFDNE hash-of-word EX seconds
SET key word comparison word
SET key word comparison word GET
SET key word comparison word KEEPTTL
SET key word comparison word PXAT at-ms
SET key word comparison word comparison word
SET key word comparison word condition
SET key word condition comparison word
";

pub(in crate::differential) const DATABASES: &str = "
ACL DRYRUN some FLUSHALL
ACL DRYRUN some GET key
ACL SETUSER some on nopass ~* +@all db=0,2
ACL SETUSER some on nopass ~* +@all db=1
CLUSTER COUNTKEYSINSLOT 15891
CLUSTER SLOT-STATS SLOTSRANGE 15891 15891
COPY key key DB database
COPY key key DB database REPLACE
DBSIZE
DEBUG DIGEST
EVAL redis.call('select',ARGV[1]);return(redis.call('incr',KEYS[1])) 1 key database
EXEC
EXEC
FLUSHDB
GET key
MOVE key database
MOVE key database
MULTI
RPUSH key word
SELECT database
SELECT database
SELECT database
SET key word
SET key word
WATCH key
";

pub(in crate::differential) const COLLECTIONS: &str = "
CLUSTERSCAN 0
CLUSTERSCAN 0 SLOT 0 MATCH pattern
CLUSTERSCAN 0-{t}-0 COUNT 1000
CLUSTERSCAN 0-{t}-0 COUNT 1000 MATCH {t}w* TYPE string
CLUSTERSCAN x-{u}-5 COUNT 1000 SLOT index
GEOADD places geo-place field geo-place field
GEOSEARCH places BYPOLYGON 3 geo-place geo-place geo-place
GEOSEARCH places BYPOLYGON 4 10 30 20 30 20 40 -5 60 ASC WITHDIST
GEOSEARCHSTORE {t}o places BYPOLYGON 4 -170 -80 170 -80 170 85 -170 85 COUNT 2
HSCAN hash 0 NOVALUES
HSCAN hash 0 NOVALUES MATCH [a-c] COUNT 100
HSCAN hash 0 NOSCORES
HSET hash field number field number
HSET {t}wa f number
HSET {t}wb f word
MSET {t}w1 number {t}w2 number {t}wc word
RPUSH list field number
RPUSH list number number
SADD set number number
SCAN 0 NOVALUES
SET {t}w3 number
SORT list BY nosort DESC LIMIT index index
SORT list BY weights
SORT list BY weights ALPHA GET weights
SORT list BY weights DESC GET # GET weights
SORT list GET weights GET # STORE {t}o
SORT set BY nosort STORE {t}o
SORT set BY weights GET weights
SORT zset BY weights LIMIT index index
SORT_RO zset BY nosort GET weights
LRANGE {t}o 0 -1
SSCAN set 0 NOVALUES
ZADD zset score field score field
ZRANK zset field WITHSCORE
ZREVRANK zset field WITHSCORE
ZSCAN zset 0 COUNT 100 NOSCORES
ZSCAN zset 0 NOVALUES
";

pub(in crate::differential) const STREAMS: &str = "
DUMP stream
XACK stream group entry
XACKDEL stream group IDS 2 entry entry
XACKDEL stream group policy IDS 3 entry entry entry
XADD stream new-entry a 1
XADD stream new-entry a 1
XADD stream new-entry a 1
XADD stream new-entry a 1
XADD stream policy MAXLEN 3 new-entry a 1
XADD stream MAXLEN ~ 2 policy new-entry a 1
XCFGSET stream IDMP-MAXSIZE index
XCFGSET stream IDMP-DURATION 1000 IDMP-MAXSIZE integer
XADD stream IDMP field word new-entry a 1
XIDMPRECORD stream \"\" word entry
DUMP {t}f
XADD {t}f 4102444800000-* a 1
XADD {t}f NOMKSTREAM IDMP group word * a 1
XADD {t}f NOMKSTREAM IDMPAUTO group * field word field word
XCFGSET {t}f IDMP-MAXSIZE index
XIDMPRECORD {t}f group word 4102444800000-1
XINFO STREAM {t}f
XAUTOCLAIM stream group consumer 0 0 COUNT 2
XCLAIM stream group consumer 0 entry entry
XDEL stream entry
XDELEX stream IDS 1 entry
XDELEX stream policy IDS 3 entry entry entry
XGROUP CREATE stream group 0 MKSTREAM
XGROUP CREATE stream group $ MKSTREAM
XGROUP DESTROY stream group
XGROUP SETID stream group entry
XINFO GROUPS stream
XINFO STREAM stream FULL
XPENDING stream group - + 10
XREAD COUNT 2 STREAMS stream +
XREAD BLOCK 0 STREAMS stream +
XREADGROUP GROUP group consumer CLAIM 0 COUNT 2 STREAMS stream >
XREADGROUP GROUP group consumer CLAIM 100000 NOACK STREAMS stream >
XREADGROUP GROUP group consumer COUNT 2 STREAMS stream >
XREADGROUP GROUP group consumer NOACK COUNT 1 STREAMS stream >
XREADGROUP GROUP group consumer STREAMS stream +
XREADGROUP GROUP group consumer STREAMS stream 0
XREADGROUP GROUP group consumer STREAMS stream >
XSETID stream entry
XTRIM stream MAXLEN 2 policy
XTRIM stream policy MINID entry
XTRIM stream policy MAXLEN ~ 1
XTRIM stream policy MINID ~ entry LIMIT 3
";

pub(in crate::differential) const USERS: &str = "
ACL CAT string
ACL CAT stream
ACL DRYRUN user DELEX key IFEQ word
ACL DRYRUN user HGETEX hash FIELDS 1 field
ACL DRYRUN user SET key word IFEQ word
ACL DRYRUN user CLIENT SETINFO LIB-NAME word
ACL GETUSER user
ACL LIST
ACL SETUSER user on nopass
ACL SETUSER user on nopass +@all rule
ACL SETUSER user rule rule
ACL SETUSER user later-rule
ACL SETUSER user later-rule later-rule
AUTH user word
AUTH default word
EVAL return(redis.pcall('get',KEYS[1])) 1 key
EXEC
GET other
MULTI
PUBLISH channel word
SET key word
SORT list BY weights
SORT list GET weights
";

pub(in crate::differential) const SERVER: &str = "
BGSAVE CANCEL
CLIENT CAPA value
CLIENT IMPORT-SOURCE OFF
CLIENT IMPORT-SOURCE value
CLIENT KILL ID 999999 999998
CLIENT KILL NAME word
CLIENT KILL NAME word filter
CLIENT KILL MAXAGE 1000 filter
CLIENT KILL LIB-NAME word filter
CLIENT LIST filter
CLIENT NO-TOUCH OFF
CLIENT NO-TOUCH value
CLIENT SETINFO LIB-NAME word
CLIENT SETINFO LIB-VER word
CLIENT SETINFO value value
CLIENT SETNAME word
CLUSTER CANCELSLOTMIGRATIONS
CLUSTER FLUSHSLOT 7629
CLUSTER GETSLOTMIGRATIONS
CLUSTER MYSHARDID
CLUSTER SLOT-STATS SLOTSRANGE index index
COMMANDLOG GET 0 log-type
COMMANDLOG HELP
COMMANDLOG LEN log-type
COMMANDLOG RESET log-type
HOTKEYS GET
HOTKEYS RESET
HOTKEYS START METRICS index word
HOTKEYS STOP
SCRIPT SHOW digest
TRIMSLOTS RANGES 1 7629 index
TRIMSLOTS RANGES index 7629 7629
TRIMSLOTS value 1 7629 7629
WAITAOF 0 0 0
WAITAOF 1 0 0
";

/// The words that replace a word of these forms; `None` if it is none of theirs. A blank separates two arguments.
pub(in crate::differential) fn replacements(word: &str) -> Option<&'static [&'static str]> {
    Some(match word {
        "word" => &["abc", "7", "b"],
        "hash-of-word" => &["78af5f94892f3950", "78AF5F94892F3950", "575a0b1c44d8843f", "1"],
        "comparison" => &["IFEQ", "IFEQ", "IFNE"],
        "operator" => &["DIFF", "DIFF1", "ANDOR", "ONE", "XOR"],
        "weights" => {
            &["{t}w*", "{t}w*", "{t}w*->f", "{t}w*->", "{t}w1", "w*", "{u}*", "{t*}", "*{t}", "?{t}*"]
        }
        "database" => &["0", "0", "1", "1", "2", "3", "-1"],
        "policy" => &["KEEPREF", "DELREF", "ACKED", "ACKED"],
        "log-type" => &["slow", "large-request", "LARGE-REPLY", "1"],
        "later-rule" => &[
            "+delex",
            "-hexpire",
            "+client|setinfo",
            "-client",
            "+client|id",
            "+select|0",
            "-select",
            "+@string",
            "-@write",
            "+commandlog|get",
            "%W~*",
            "%R~*",
            "alldbs",
            "resetdbs",
            "db=0",
            "db=2,1",
            "skip-sanitize-payload",
        ],
        "filter" => &[
            "CAPA r",
            "DB 0",
            "DB 1",
            "FLAGS N",
            "FLAGS q",
            "IDLE 1000",
            "IP 127.0.0.1",
            "LIB-VER abc",
            "MAXAGE 0",
            "NOT-CAPA r",
            "NOT-DB 0",
            "NOT-FLAGS N",
            "NOT-ID 999999",
            "NOT-IP 127.0.0.1",
            "NOT-LIB-NAME abc",
            "NOT-LIB-VER 7",
            "NOT-NAME b",
            "NOT-TYPE normal",
            "NOT-USER default",
            "SKIPME no",
            "TYPE primary",
            "USER default",
        ],
        _ => return None,
    })
}
