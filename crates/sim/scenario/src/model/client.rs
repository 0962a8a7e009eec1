//! The clients of a scenario.

use super::{Rate, Ratio, Span};
use crate::json::Json;
use crate::keys::{completed, object, optional, required, with_default, words};
use crate::table::{NAME, NODE_NAME, Need, ValueKind};

object! {
    /// A simulated cluster client, which follows redirections, times out and retries.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct ClientSpec = "client" {
        /// Its name in targets and reports.
        pub name: String = required("name", r#""c1""#).of(NAME),
        /// The commands that it sends.
        pub workload: Workload = with_default("workload", r#""registers""#, r#""counters""#),
        /// The library that it imitates.
        pub profile: Profile = with_default("profile", r#""plain""#, r#""redis-py""#),
        /// How often it starts an operation. `pacing` decides what happens to those that are due while it is busy.
        pub rate: Rate = with_default("rate", r#""200/s""#, r#""10/s""#),
        /// When it starts the next operation.
        pub pacing: Pacing = with_default("pacing", r#""steady""#, r#""open""#),
        /// The most operations in flight at once. By default a `steady` client has no limit; with another `pacing`, or
        /// with `think`, the default is 1.
        pub concurrency: Option<u32> = optional("concurrency", "16").of(ValueKind::Whole(1, 100_000)),
        /// How many operations it starts together.
        pub burst: u32 = with_default("burst", "1", "10").of(ValueKind::Whole(1, 10_000)),
        /// The start of its key names, by default its own name. Clients with the same prefix share their keys.
        pub prefix: Option<String> = optional("prefix", r#""shared""#).of(NAME),
        /// How many keys it uses.
        pub keys: u32 = with_default("keys", "100", "1000").of(ValueKind::Whole(1, 10_000_000)),
        /// How its operations are distributed over them.
        pub spread: Spread = with_default("spread", r#""uniform""#, r#""hot""#),
        /// How many keys share a hash tag, and so a slot. A multi-key operation uses all keys of one tag.
        pub group: u32 = with_default("group", "1", "3").of(ValueKind::Whole(1, 10_000_000)),
        /// The share of operations that read, or in a queue or a stream consume an entry.
        pub reads: Ratio = with_default("reads", r#""1/2""#, r#""90%""#),
        /// Where it sends its reads. The default depends on the profile.
        pub reads_from: Option<ReadsFrom> = optional("reads-from", r#""replica""#),
        /// The TTL of sessions, hashes, rate-limiter windows, cached values and locks. For a stream: how long an entry
        /// may be pending before another consumer claims it.
        pub life: Span = with_default("life", r#""30s""#, r#""500ms""#),
        /// How long it takes to load a value after a cache miss, or how long it holds a lock.
        pub load: Span = with_default("load", r#""10ms""#, r#""50ms""#),
        /// Sends WAIT after each write.
        pub wait: Option<Wait> = optional("wait", r#"{ "replicas": 1, "timeout": "100ms" }"#),
        /// Sends WAITAOF after each write instead. That needs `appendonly yes`, and Redis 7.2 or later.
        pub wait_aof: Option<WaitAof> = optional("wait-aof", r#"{ "replicas": 1, "timeout": "2s" }"#),
        /// The nodes' `requirepass`, sent with AUTH or HELLO on every new connection.
        pub password: Option<String> = optional("password", r#""secret""#),
        /// The node whose side it takes in a partition that does not name the client itself.
        pub near: Option<String> = optional("near", r#""n1""#).of(NODE_NAME),
        /// How long it waits for one reply. The default depends on the profile (`plain`: 1 s).
        pub timeout: Option<Span> = optional("timeout", r#""500ms""#),
        /// How often it retries after a temporary error or a broken connection. The default depends on the profile
        /// (`plain`: 5).
        pub retries: Option<u32> = optional("retries", "16").of(ValueKind::Whole(0, 1_000)),
        /// How many redirections it follows for one operation. The default depends on the profile (`plain`: 16).
        pub redirects: Option<u32> = optional("redirects", "16").of(ValueKind::Whole(0, 1_000)),
        /// The minimum pause between a reply and the next operation, unless `pacing` is `open`.
        pub think: Span = with_default("think", r#""0s""#, r#""10ms""#),
    }
}

object! {
    /// WAIT after each write.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct Wait = "wait" {
        /// How many replicas WAIT waits for.
        pub replicas: u32 = required("replicas", "1").of(ValueKind::Whole(1, 1_000)),
        /// How long it waits at most.
        pub timeout: Span = with_default("timeout", r#""1s""#, r#""100ms""#),
    }
}

object! {
    /// WAITAOF after each write. It always waits for the master's own fsync.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct WaitAof = "wait-aof" {
        /// For how many replicas it waits too.
        pub replicas: u32 = with_default("replicas", "0", "1").of(ValueKind::Whole(0, 1_000)),
        /// How long it waits at most.
        pub timeout: Span = with_default("timeout", r#""2s""#, r#""500ms""#),
    }
}

words! {
    /// The workload of a client.
    Workload {
        /// SET and GET of single keys; every written value is unique
        Registers = "registers",
        /// INCR and GET
        Counters = "counters",
        /// RPUSH of unique elements, and LRANGE
        Lists = "lists",
        /// MSET and MGET of all keys of a hash tag
        MultiKey = "multi-key",
        /// MULTI ... EXEC around SET or GET of all keys of a hash tag
        Transactions = "transactions",
        /// SET with a TTL, and GET
        Sessions = "sessions",
        /// INCR per user and window, and EXPIRE after the first INCR
        RateLimiter = "rate-limiter",
        /// GET; after a miss the value is loaded and SET with a TTL
        CacheAside = "cache-aside",
        /// SADD and SREM of unique members, and SMEMBERS
        Sets = "sets",
        /// HSET of a field with EXPIRE of the hash, and HGETALL
        Hashes = "hashes",
        /// ZADD and ZINCRBY of players, and ZRANGE
        Leaderboards = "leaderboards",
        /// XADD, and a consumer group with XREADGROUP, XACK and XAUTOCLAIM
        Streams = "streams",
        /// RPUSH of unique elements, and BLPOP
        Queues = "queues",
        /// SET with NX and a TTL, and a script that releases the lock
        Locks = "locks",
    }
}

words! {
    /// The client library that a client imitates.
    Profile {
        /// a careful generic client that imitates no particular library
        Plain = "plain",
        /// `redis-cli -c`
        RedisCli = "redis-cli",
        /// redis-py 8, class RedisCluster
        RedisPy = "redis-py",
        /// Jedis 8, class RedisClusterClient
        Jedis = "jedis",
        /// Lettuce 7 with its defaults, which include adaptive topology refresh
        Lettuce = "lettuce",
        /// Lettuce 7 with periodic topology refresh as well
        LettuceAdaptive = "lettuce-adaptive",
        /// go-redis 9.24, type ClusterClient
        GoRedis = "go-redis",
        /// ioredis 6, class Cluster
        IoRedis = "ioredis",
        /// node-redis 6, createCluster
        NodeRedis = "node-redis",
        /// Valkey GLIDE 2, class GlideClusterClient
        ValkeyGlide = "valkey-glide",
        /// Lettuce 6 with its defaults: no topology refresh
        Lettuce6 = "lettuce@6",
        /// redis-py 7
        RedisPy7 = "redis-py@7",
        /// go-redis 9.21
        GoRedis921 = "go-redis@9.21",
        /// go-redis 9.22 and 9.23
        GoRedis923 = "go-redis@9.23",
    }
}

words! {
    /// When the operations of a client start.
    Pacing {
        /// operations start at the given rate, however many are in flight, unless `concurrency` limits them
        Steady = "steady",
        /// operations start at the given rate, by default one at a time, and the client does not catch up after waiting
        Paced = "paced",
        /// each operation starts when the previous one ends; the rate is ignored
        Closed = "closed",
        /// operations are due at the given rate, and delayed ones start as soon as possible
        Open = "open",
    }
}

words! {
    /// How its operations are distributed over them.
    Spread {
        /// all keys are used equally often
        Uniform = "uniform",
        /// the first key is used about as often as the next two together, or the four after those, and so on
        Zipf = "zipf",
        /// 90% of the operations use the first 1% of the keys
        Hot = "hot",
    }
}

words! {
    /// Which nodes get the reads of a client.
    ReadsFrom {
        /// the master of the slot
        Master = "master",
        /// a replica of that master, after READONLY
        Replica = "replica",
        /// the master or any of its replicas
        Any = "any",
    }
}

impl ClientSpec {
    /// A client with every default: 200 operations a second over 100 keys, half of them reads.
    pub fn named(name: &str) -> ClientSpec {
        ClientSpec { name: name.to_owned(), ..completed(r#"{ "name": "" }"#) }
    }

    /// The arguments of its WAIT or its WAITAOF.
    pub fn any_wait(&self) -> Option<Wait> {
        self.wait_aof.map(|WaitAof { replicas, timeout }| Wait { replicas, timeout }).or(self.wait)
    }

    /// The hash tags of its keys, in order. A key without braces is its own tag.
    pub fn hash_tags(&self) -> impl Iterator<Item = String> {
        let prefix = self.prefix.as_ref().unwrap_or(&self.name);
        (0..self.keys.div_ceil(self.group.max(1))).map(move |number| format!("{prefix}:{number}"))
    }

    /// The most operations in flight at once; `None` if there is no limit.
    pub fn most_in_flight(&self) -> Option<u32> {
        let keeps_its_rate = self.pacing == Pacing::Steady && self.think == Span::ZERO;
        self.concurrency.or((!keeps_its_rate).then_some(1))
    }

    /// The client with the keys that have their defaults, so that a later release can change those.
    pub(super) fn write_in_full(&self) -> Json {
        let mut given = self.write_keys();
        let with_value =
            |key: &crate::table::Key| match (given.iter().position(|it| it.0 == key.name), key.need) {
                (Some(index), _) => Some(given.swap_remove(index)),
                (None, Need::Default(json)) => Some((key.name.to_owned(), Json::raw(json))),
                (None, _) => None,
            };
        Json::Object(ClientSpec::OBJECT.keys.iter().filter_map(with_value).collect())
    }
}

impl Profile {
    /// Whether it imitates a library with which it was not compared, and so only follows that library's source.
    pub const fn is_uncompared(self) -> bool {
        matches!(self, Profile::Lettuce | Profile::LettuceAdaptive | Profile::Lettuce6)
    }
}
