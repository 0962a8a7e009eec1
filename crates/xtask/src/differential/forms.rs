//! The forms of the random commands, one per line. Words in capitals are literal, the others are replaced:
//!
//! | word | replaced by |
//! |---|---|
//! | `key`, `other` | a key of one slot; of any |
//! | `value` | anything |
//! | `integer`, `index` | a whole number; a small one |
//! | `seconds`, `ms`, `at`, `at-ms` | a span or a time that is over, or far away |
//! | `pattern`, `channel` | a pattern of keys and channels; a channel |
//! | `payload` | what DUMP gives, damaged perhaps |
//! | `id` | the id of a node |
//! | `digest` | the SHA-1 of a script |
//! | `script`, `library`, `function` | the text of a script or a library, the name of a function |

mod administration;
mod collections;
mod fields;
pub(super) mod later;
mod scripts;

pub(super) use administration::{ADMINISTRATION, RULES, USERS};
pub(super) use collections::COLLECTIONS;
pub(super) use fields::EXPIRING_FIELDS;
pub(super) use scripts::{DIGESTS, FUNCTIONS, LIBRARIES, LIBRARY_NAMES, LIBRARY_PAYLOADS, SCRIPTS, TEXTS};

/// Commands on data.
pub(super) const DATA: &str = "
APPEND key value
DBSIZE
DECR key
DECRBY key integer
DEL key
DEL key key other
DUMP key
EXISTS key key key
EXPIRE key seconds
EXPIRE key seconds NX
EXPIRE key seconds XX
EXPIRE key seconds GT
EXPIRE key seconds LT
EXPIRE key seconds XX GT
EXPIRE key seconds NX XX
EXPIREAT key at
EXPIREAT key at GT
EXPIRETIME key
FLUSHALL
FLUSHALL SYNC
FLUSHDB ASYNC
GET key
GET other
GETDEL key
GETEX key
GETEX key EX seconds
GETEX key PX ms
GETEX key PERSIST
GETEX key PXAT at-ms
GETEX key EXAT at PERSIST
GETRANGE key index index
GETSET key value
INCR key
INCRBY key integer
KEYS pattern
LINDEX key index
LINSERT key BEFORE value value
LINSERT key AFTER value value
LLEN key
LMOVE key key LEFT RIGHT
LMOVE key key RIGHT LEFT
LMOVE key other LEFT LEFT
LPOP key
LPOP key index
LPOS key value
LPOS key value RANK index
LPOS key value COUNT index
LPOS key value RANK index COUNT index MAXLEN index
LPUSH key value
LPUSH key value value value
LPUSHX key value
LRANGE key index index
LRANGE key 0 -1
LREM key index value
LSET key index value
LTRIM key index index
MGET key key key
MGET key other
MOVE key index
MOVE key value
MSET key value key value
MSETNX key value key value
OBJECT ENCODING key
OBJECT REFCOUNT key
OBJECT IDLETIME key
OBJECT FREQ key
PERSIST key
PEXPIRE key ms
PEXPIRE key ms LT
PEXPIREAT key at-ms
PEXPIREAT key at-ms NX
PEXPIRETIME key
PSETEX key ms value
PTTL key
RANDOMKEY
RESTORE key 0 payload
RESTORE key 0 payload REPLACE
RESTORE key ms payload REPLACE
RESTORE key at-ms payload ABSTTL REPLACE
RESTORE key 0 payload IDLETIME index
RESTORE key 0 payload FREQ integer
RESTORE-ASKING key 0 payload
RPOP key
RPOP key index
RPOPLPUSH key key
RPUSH key value value
RPUSH key value
RPUSHX key value value
SCAN 0 COUNT 1000
SCAN 0 MATCH pattern COUNT 1000
SCAN 0 TYPE string COUNT 1000
SCAN 0 TYPE list COUNT 1000
SET key value
SET key value
SET key integer
SET key integer
SET other value
SET key value EX seconds
SET key value PX ms
SET key value EXAT at
SET key value PXAT at-ms
SET key value NX
SET key value XX
SET key value GET
SET key value XX GET
SET key value NX GET
SET key value KEEPTTL
SET key value NX EX seconds GET
SET key value EX seconds KEEPTTL
SET key value NX XX
SETEX key seconds value
SETNX key value
SETRANGE key index value
STRLEN key
SUBSTR key index index
SWAPDB index index
SWAPDB value 0
TOUCH key key
TTL key
TYPE key
UNLINK key key
";

/// Commands about the connection, and about the server.
pub(super) const SERVICE: &str = "
ASKING
AUTH value
AUTH default value
AUTH value value
BGREWRITEAOF value
BGSAVE value
CLIENT GETNAME
CLIENT HELP
CLIENT ID
CLIENT INFO value
CLIENT KILL value
CLIENT KILL ID 999999
CLIENT KILL ID x
CLIENT KILL TYPE value
CLIENT KILL USER value
CLIENT KILL ADDR value SKIPME no
CLIENT LIST TYPE value
CLIENT LIST ID 999999
CLIENT LIST ID x
CLIENT NO-EVICT ON
CLIENT NO-EVICT value
CLIENT NOSUCH value
CLIENT PAUSE value NOSUCH
CLIENT PAUSE -1
CLIENT REPLY ON
CLIENT REPLY OFF
CLIENT REPLY SKIP
CLIENT REPLY value
CLIENT SETNAME value
CLIENT SETNAME name
CLIENT UNPAUSE
CLUSTER ADDSLOTS index
CLUSTER ADDSLOTS value
CLUSTER ADDSLOTSRANGE index index
CLUSTER ADDSLOTSRANGE index index index
CLUSTER COUNT-FAILURE-REPORTS id
CLUSTER COUNTKEYSINSLOT integer
CLUSTER COUNTKEYSINSLOT 7629
CLUSTER DELSLOTS value
CLUSTER DELSLOTS 17000
CLUSTER DELSLOTSRANGE 5 index
CLUSTER FAILOVER
CLUSTER FAILOVER value
CLUSTER FORGET id
CLUSTER GETKEYSINSLOT 7629 index
CLUSTER GETKEYSINSLOT value index
CLUSTER HELP
CLUSTER INFO
CLUSTER KEYSLOT value
CLUSTER KEYSLOT other
CLUSTER LINKS
CLUSTER MEET value value
CLUSTER MYID
CLUSTER NODES
CLUSTER NOSUCH value
CLUSTER REPLICAS id
CLUSTER REPLICATE id
CLUSTER RESET value
CLUSTER SET-CONFIG-EPOCH 0
CLUSTER SETSLOT index MIGRATING id
CLUSTER SETSLOT index IMPORTING id
CLUSTER SETSLOT index NODE id
CLUSTER SETSLOT index STABLE
CLUSTER SETSLOT value value
CLUSTER SHARDS
CLUSTER SLAVES id
CLUSTER SLOTS
COMMAND GETKEYS SET key value
COMMAND GETKEYS MSET key value other value
COMMAND GETKEYS MIGRATE h 1 key 0 1
COMMAND GETKEYS MIGRATE h 1 value 0 1 KEYS key other
COMMAND GETKEYS LMOVE key key LEFT RIGHT
COMMAND GETKEYS PING value
COMMAND GETKEYS NOSUCH value
COMMAND GETKEYSANDFLAGS SET key value GET
COMMAND GETKEYSANDFLAGS DEL key key
COMMAND HELP
COMMAND INFO GET SET NOSUCH
COMMAND INFO LMOVE EXEC CONFIG|GET
COMMAND NOSUCH
CONFIG GET maxmemory
CONFIG GET value
CONFIG GET repl-*
CONFIG GET appendfsync min-replicas-*
CONFIG HELP
CONFIG NOSUCH
CONFIG RESETSTAT value
CONFIG SET maxmemory
CONFIG SET nosuch value
CONFIG SET repl-timeout value
CONFIG SET appendfsync value
CONFIG SET cluster-node-timeout 15000
CONFIG SET port 1 port 2
DEBUG NOSUCH
DISCARD
ECHO value
HELLO
HELLO 4
HELLO value
HELLO 3 NOSUCH
HELLO 3 AUTH value value
INFO
INFO keyspace value
LASTSAVE
MIGRATE 127.0.0.1 1 key 0 100
MIGRATE 127.0.0.1 1 key value 100
MIGRATE 127.0.0.1 1 \"\" 0 100 KEYS key key
MIGRATE 127.0.0.1 1 key 0 100 KEYS key key
MIGRATE 127.0.0.1 1 key 0 100 NOSUCH
NOSUCH
NOSUCH value value
OBJECT HELP
OBJECT NOSUCH key
PING
PING value
PSYNC
READONLY
READWRITE
REPLCONF value
REPLCONF value value
REPLCONF ACK value
RESET
ROLE
SELECT 0
SELECT 1
SELECT value
SHUTDOWN NOSUCH
TIME
WAIT 0 0
WAIT value 0
WAIT 0 value
QUIT
";

/// Transactions.
pub(super) const TRANSACTION: &str = "
DISCARD
EXEC
EXEC
EXEC
EXEC
MULTI
MULTI
MULTI
MULTI
UNWATCH
WATCH key
WATCH key key
WATCH key other
";

/// Channels.
pub(super) const CHANNELS: &str = "
PSUBSCRIBE pattern
PUBLISH channel value
PUBLISH channel value
PUBSUB CHANNELS
PUBSUB CHANNELS pattern
PUBSUB HELP
PUBSUB NOSUCH
PUBSUB NUMPAT
PUBSUB NUMSUB channel channel
PUBSUB SHARDCHANNELS
PUBSUB SHARDNUMSUB key key
PUNSUBSCRIBE
PUNSUBSCRIBE pattern
SPUBLISH key value
SSUBSCRIBE key
SSUBSCRIBE key other
SUBSCRIBE channel
SUBSCRIBE channel channel
SUNSUBSCRIBE
SUNSUBSCRIBE key
UNSUBSCRIBE
UNSUBSCRIBE channel
";
