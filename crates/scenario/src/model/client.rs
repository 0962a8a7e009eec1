//! The clients of a scenario.

use super::{Rate, Ratio, Span};
use crate::keys::{completed, object, optional, required, with_default, words};
use crate::table::{NAME, NODE_NAME, ValueKind};

object! {
    /// One cluster-aware client: it keeps a slot map, follows redirections, gives up and tries again.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct ClientSpec = "client" {
        /// Its name.
        pub name: String = required("name", r#""c1""#).of(NAME),
        /// What it sends.
        pub workload: Workload = with_default("workload", r#""registers""#, r#""counters""#),
        /// The client library that it imitates (`docs/clients.md`).
        pub profile: Profile = with_default("profile", r#""plain""#, r#""redis-py""#),
        /// How often it starts an operation; one that is due while another runs waits for its end.
        pub rate: Rate = with_default("rate", r#""200/s""#, r#""10/s""#),
        /// How its operations follow each other.
        pub pacing: Pacing = with_default("pacing", r#""paced""#, r#""open""#),
        /// How many operations may be under way at once; those that go to one node are pipelined.
        pub concurrency: u32 = with_default("concurrency", "1", "16").of(ValueKind::Whole(1, 100_000)),
        /// How many operations start at once.
        pub burst: u32 = with_default("burst", "1", "10").of(ValueKind::Whole(1, 10_000)),
        /// What its keys begin with; without it, its name. Clients with the same prefix share keys.
        pub prefix: Option<String> = optional("prefix", r#""shared""#).of(NAME),
        /// How many keys it uses.
        pub keys: u32 = with_default("keys", "100", "1000").of(ValueKind::Whole(1, 10_000_000)),
        /// How often each key is taken.
        pub spread: Spread = with_default("spread", r#""uniform""#, r#""hot""#),
        /// How many keys share one hash tag, and so one slot; operations on several keys take all of one tag.
        pub group: u32 = with_default("group", "1", "3").of(ValueKind::Whole(1, 10_000_000)),
        /// The share of reads; of a queue or a stream, that of its consumers.
        pub reads: Ratio = with_default("reads", r#""1/2""#, r#""90%""#),
        /// Which node it asks for reads; without it as its profile says.
        pub reads_from: Option<ReadsFrom> = optional("reads-from", r#""replica""#),
        /// How long sessions, hashes, windows of a rate limiter, cached values and locks live; how long an entry of a stream
        /// may be under way before another consumer takes it over.
        pub life: Span = with_default("life", r#""30s""#, r#""500ms""#),
        /// How long it takes to load what a cache does not have, or to work under a lock.
        pub load: Span = with_default("load", r#""10ms""#, r#""50ms""#),
        /// Writes are followed by WAIT.
        pub wait: Option<Wait> = optional("wait", r#"{ "replicas": 1, "timeout": "100ms" }"#),
        /// The password of the nodes (requirepass), sent first on every connection by AUTH or HELLO.
        pub password: Option<String> = optional("password", r#""secret""#),
        /// The node on whose side of a partition it stands, unless the partition names the client itself.
        pub near: Option<String> = optional("near", r#""n1""#).of(NODE_NAME),
        /// How long it waits for one reply; without it as its profile says (plain: 1s).
        pub timeout: Option<Span> = optional("timeout", r#""500ms""#),
        /// How often it tries again after a passing error or a broken connection; without it as its profile says (plain: 5).
        pub retries: Option<u32> = optional("retries", "16").of(ValueKind::Whole(0, 1_000)),
        /// How many redirections it follows for one operation; without it as its profile says (plain: 16).
        pub redirects: Option<u32> = optional("redirects", "16").of(ValueKind::Whole(0, 1_000)),
        /// The least pause between a reply and the next operation.
        pub think: Span = with_default("think", r#""0s""#, r#""10ms""#),
    }
}

object! {
    /// WAIT after each write.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct Wait = "wait" {
        /// How many replicas must have the write.
        pub replicas: u32 = required("replicas", "1").of(ValueKind::Whole(1, 1_000)),
        /// How long it waits at most.
        pub timeout: Span = with_default("timeout", r#""1s""#, r#""100ms""#),
    }
}

words! {
    /// The workload of a client.
    Workload {
        /// SET and GET of single keys, every written value unique
        Registers = "registers",
        /// INCR and GET
        Counters = "counters",
        /// RPUSH of unique elements, and LRANGE
        Lists = "lists",
        /// MSET and MGET of all keys of a hash tag
        MultiKey = "multi-key",
        /// MULTI ... EXEC around SET or GET of all keys of a hash tag
        Transactions = "transactions",
        /// SET with a time to live, and GET
        Sessions = "sessions",
        /// INCR per user and window, and EXPIRE after the first INCR
        RateLimiter = "rate-limiter",
        /// GET; what is missing is loaded and SET with a time to live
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
        /// SET with NX and a time to live, and a script that releases the lock
        Locks = "locks",
    }
}

words! {
    /// The client library that a client imitates.
    Profile {
        /// a careful client of no particular make
        Plain = "plain",
        /// `redis-cli -c`
        RedisCli = "redis-cli",
        /// redis-py 8, class RedisCluster
        RedisPy = "redis-py",
        /// Jedis 7, class RedisClusterClient
        Jedis = "jedis",
        /// Lettuce 7 as delivered, with adaptive topology refresh
        Lettuce = "lettuce",
        /// Lettuce 7 with periodic topology refresh as well
        LettuceAdaptive = "lettuce-adaptive",
        /// go-redis 9.22, type ClusterClient
        GoRedis = "go-redis",
        /// ioredis 6, class Cluster
        IoRedis = "ioredis",
        /// node-redis 6, createCluster
        NodeRedis = "node-redis",
        /// Valkey GLIDE 2, class GlideClusterClient
        ValkeyGlide = "valkey-glide",
        /// Lettuce 6 as delivered: no topology refresh
        Lettuce6 = "lettuce@6",
        /// redis-py 5 to 7
        RedisPy7 = "redis-py@7",
        /// go-redis 9 up to 9.21
        GoRedis921 = "go-redis@9.21",
    }
}

words! {
    /// When the operations of a client start.
    Pacing {
        /// one is due at every beat; time that was lost by waiting is not made up for
        Paced = "paced",
        /// the next starts when one has ended; the rate does not count
        Closed = "closed",
        /// one is due at every beat, and those that had to wait start as soon as they may
        Open = "open",
    }
}

words! {
    /// How often each key is taken.
    Spread {
        /// all equally often
        Uniform = "uniform",
        /// the first about as often as the next two together, as the next four ...
        Zipf = "zipf",
        /// nine of ten operations go to the first hundredth of the keys
        Hot = "hot",
    }
}

words! {
    /// Which nodes get the reads of a client.
    ReadsFrom {
        /// the master of the slot
        Master = "master",
        /// a replica of it, after READONLY
        Replica = "replica",
        /// any of them
        Any = "any",
    }
}

impl ClientSpec {
    /// A client with every default: 200 operations a second over 100 keys, half of them reads.
    pub fn named(name: &str) -> ClientSpec {
        ClientSpec { name: name.to_owned(), ..completed(r#"{ "name": "" }"#) }
    }
}
