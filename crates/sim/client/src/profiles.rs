//! Policies that imitate well-known client libraries.
//!
//! Each has the defaults of one version of a library, as far as they decide which node is used and when. A name without
//! a version means the current one; `@` and a version means the last one with older defaults. The manual's page on
//! clients describes them, and `scripts/compare-profiles.py` compares them with the libraries.

use crate::policy::{
    AuthCommand, Backoff, Connections, Expiry, Jitter, Library, MapSource, Moved, Policy, PoolLimits,
    ReadFrom, Reconnection, Redials, RefreshWhileDown, Removal,
};

/// A named policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Profile {
    /// The profile's name in scenarios.
    pub name: &'static str,
    /// The policy.
    pub policy: Policy,
}

/// All profiles, in the order of the documentation.
pub fn profiles() -> &'static [Profile] {
    &PROFILES
}

/// The profile with this name.
pub fn profile(name: &str) -> Option<&'static Profile> {
    PROFILES.iter().find(|profile| profile.name == name)
}

static PROFILES: [Profile; 14] = [
    Profile { name: "plain", policy: PLAIN },
    Profile { name: "redis-cli", policy: REDIS_CLI },
    Profile { name: "redis-py", policy: REDIS_PY },
    Profile { name: "jedis", policy: JEDIS },
    Profile { name: "lettuce", policy: LETTUCE },
    Profile { name: "lettuce-adaptive", policy: Policy { refresh_every_ns: Some(60 * SECOND), ..LETTUCE } },
    Profile { name: "go-redis", policy: GO_REDIS },
    Profile { name: "ioredis", policy: IOREDIS },
    Profile { name: "node-redis", policy: NODE_REDIS },
    Profile { name: "valkey-glide", policy: GLIDE },
    Profile { name: "lettuce@6", policy: LETTUCE_6 },
    Profile { name: "redis-py@7", policy: REDIS_PY_7 },
    Profile { name: "go-redis@9.21", policy: GO_REDIS_9_21 },
    Profile { name: "go-redis@9.23", policy: GO_REDIS_9_23 },
];

const MS: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MS;
/// For libraries without a timeout: the connection ends when the operating system gives up.
const NO_TIMEOUT: u64 = 24 * 3_600 * SECOND;
const NO_PAUSE: Backoff = fixed(0);
const AT_ONCE: Removal = Removal { after_ns: 0, includes_demoted: false };

const fn fixed(pause_ns: u64) -> Backoff {
    Backoff { first_ns: pause_ns, longest_ns: pause_ns, jitter: Jitter::Added(0) }
}

/// A careful client according to the Redis Cluster specification. All other profiles state how they differ from it.
const PLAIN: Policy = Policy {
    library: Library::Plain,
    map: MapSource::Slots,
    moved: Moved::Correct { map_every: 1 },
    refresh_every_ns: None,
    refresh_pause_ns: 500 * MS,
    drops_early_refreshes: false,
    asks_nodes_in_order: false,
    map_timeout_ns: None,
    connections: Connections::Shared,
    removal: None,
    redirects: 16,
    retries: 5,
    backoff: Backoff { first_ns: 50 * MS, longest_ns: SECOND, jitter: Jitter::UpperHalf },
    connect_timeout_ns: SECOND,
    timeout_ns: SECOND,
    expiry: None,
    resends_writes: false,
    read_from: ReadFrom::Master,
    auth_command: AuthCommand::Auth,
};

/// redis-cli 7.0 with `-c`.
const REDIS_CLI: Policy = Policy {
    library: Library::RedisCli,
    map: MapSource::Redirections,
    moved: Moved::Ignore,
    retries: 0,
    backoff: NO_PAUSE,
    connect_timeout_ns: NO_TIMEOUT,
    timeout_ns: NO_TIMEOUT,
    ..PLAIN
};

/// redis-py 8.2, class `RedisCluster`.
const REDIS_PY: Policy = Policy {
    library: Library::RedisPy,
    moved: Moved::Correct { map_every: 5 },
    refresh_pause_ns: 0,
    connections: Connections::Pooled(PoolLimits { size: 100, wait_ns: None, redials: None }),
    redirects: 15,
    retries: 10,
    backoff: Backoff { first_ns: 20 * MS, longest_ns: SECOND, jitter: Jitter::Whole(0) },
    connect_timeout_ns: 5 * SECOND,
    timeout_ns: 5 * SECOND,
    resends_writes: true,
    auth_command: AuthCommand::Hello,
    ..PLAIN
};

/// redis-py 7.4.
const REDIS_PY_7: Policy = Policy {
    asks_nodes_in_order: true,
    connections: Connections::Pooled(PoolLimits { size: u32::MAX, wait_ns: None, redials: None }),
    retries: 3,
    backoff: NO_PAUSE,
    connect_timeout_ns: NO_TIMEOUT,
    timeout_ns: NO_TIMEOUT,
    auth_command: AuthCommand::Auth,
    ..REDIS_PY
};

/// Jedis 8.1, class `RedisClusterClient`.
const JEDIS: Policy = Policy {
    library: Library::Jedis,
    moved: Moved::Refresh,
    refresh_pause_ns: 0,
    map_timeout_ns: Some(2 * SECOND),
    connections: Connections::Pooled(PoolLimits { size: 8, wait_ns: Some(NO_TIMEOUT), redials: None }),
    redirects: 4,
    retries: 4,
    connect_timeout_ns: 2 * SECOND,
    timeout_ns: 2 * SECOND,
    resends_writes: true,
    auth_command: AuthCommand::Hello,
    ..PLAIN
};

/// The jitter stands for the 100 ms between two ticks of Lettuce's timer.
const LETTUCE_RECONNECTION: Reconnection = Reconnection {
    pauses: Backoff { first_ns: MS, longest_ns: 30 * SECOND, jitter: Jitter::Added(100 * MS) },
    refresh: RefreshWhileDown::FromAttempt(5),
    queues: true,
};

/// Lettuce 7.7, whose defaults include all triggers of the adaptive topology refresh.
const LETTUCE: Policy = Policy {
    library: Library::Lettuce,
    map: MapSource::Nodes,
    moved: Moved::Refresh,
    refresh_pause_ns: 5 * SECOND,
    drops_early_refreshes: true,
    map_timeout_ns: Some(10 * SECOND),
    connections: Connections::Kept(LETTUCE_RECONNECTION),
    removal: Some(AT_ONCE),
    redirects: 5,
    retries: 100,
    backoff: NO_PAUSE,
    connect_timeout_ns: 10 * SECOND,
    timeout_ns: NO_TIMEOUT,
    expiry: Some(Expiry { after_ns: 60 * SECOND, includes_sent: true }),
    resends_writes: true,
    auth_command: AuthCommand::Hello,
    ..PLAIN
};

/// Lettuce 6.8, which never refreshes its topology by default.
const LETTUCE_6: Policy = Policy {
    moved: Moved::Ignore,
    connections: Connections::Kept(Reconnection { refresh: RefreshWhileDown::Never, ..LETTUCE_RECONNECTION }),
    ..LETTUCE
};

const GO_REDIS_REDIALS: Redials =
    Redials { dials: 5, pause_ns: 100 * MS, probe_pause_ns: SECOND, reroutes: true };

/// go-redis has five connections for each core, and the profile assumes two cores.
const GO_REDIS_POOL: PoolLimits =
    PoolLimits { size: 10, wait_ns: Some(6 * SECOND), redials: Some(GO_REDIS_REDIALS) };

/// go-redis 9.24, type `ClusterClient`.
const GO_REDIS: Policy = Policy {
    library: Library::GoRedis,
    moved: Moved::Refresh,
    refresh_every_ns: Some(60 * SECOND),
    refresh_pause_ns: 200 * MS,
    connections: Connections::Pooled(GO_REDIS_POOL),
    redirects: 3,
    retries: 3,
    backoff: Backoff { first_ns: 20 * MS, longest_ns: SECOND, jitter: Jitter::Whole(10 * MS) },
    connect_timeout_ns: 5 * SECOND,
    timeout_ns: 5 * SECOND,
    resends_writes: true,
    auth_command: AuthCommand::Hello,
    ..PLAIN
};

const GO_REDIS_9_23_POOL: PoolLimits =
    PoolLimits { redials: Some(Redials { reroutes: false, ..GO_REDIS_REDIALS }), ..GO_REDIS_POOL };

/// go-redis 9.22 and 9.23, in which a dead node never causes a refresh.
const GO_REDIS_9_23: Policy = Policy { connections: Connections::Pooled(GO_REDIS_9_23_POOL), ..GO_REDIS };

/// go-redis 9.21.
const GO_REDIS_9_21: Policy = Policy {
    refresh_every_ns: Some(10 * SECOND),
    connections: Connections::Pooled(PoolLimits { wait_ns: Some(4 * SECOND), ..GO_REDIS_9_23_POOL }),
    backoff: Backoff { first_ns: 16 * MS, longest_ns: 512 * MS, jitter: Jitter::Whole(8 * MS) },
    timeout_ns: 3 * SECOND,
    ..GO_REDIS
};

/// ioredis 6.2, class `Cluster`.
const IOREDIS: Policy = Policy {
    library: Library::IoRedis,
    refresh_pause_ns: 0,
    map_timeout_ns: Some(SECOND),
    removal: Some(Removal { after_ns: 2 * SECOND, includes_demoted: false }),
    retries: 16,
    backoff: fixed(100 * MS),
    connect_timeout_ns: 10 * SECOND,
    timeout_ns: NO_TIMEOUT,
    resends_writes: true,
    auth_command: AuthCommand::Hello,
    ..PLAIN
};

/// node-redis 6.4, `createCluster`.
const NODE_REDIS: Policy = Policy {
    library: Library::NodeRedis,
    moved: Moved::Refresh,
    refresh_pause_ns: 0,
    map_timeout_ns: Some(5 * SECOND),
    connections: Connections::Kept(Reconnection {
        pauses: Backoff { first_ns: 50 * MS, longest_ns: 2 * SECOND, jitter: Jitter::Added(200 * MS) },
        refresh: RefreshWhileDown::Every(5 * SECOND),
        queues: true,
    }),
    removal: Some(Removal { after_ns: 0, includes_demoted: true }),
    retries: 0,
    backoff: NO_PAUSE,
    connect_timeout_ns: 5 * SECOND,
    timeout_ns: NO_TIMEOUT,
    expiry: Some(Expiry { after_ns: 5 * SECOND, includes_sent: false }),
    auth_command: AuthCommand::Hello,
    ..PLAIN
};

/// Valkey GLIDE 2.7, class `GlideClusterClient`.
const GLIDE: Policy = Policy {
    library: Library::Glide,
    refresh_every_ns: Some(60 * SECOND),
    refresh_pause_ns: 15 * SECOND,
    drops_early_refreshes: true,
    map_timeout_ns: Some(250 * MS),
    connections: Connections::Kept(Reconnection {
        pauses: Backoff { first_ns: 100 * MS, longest_ns: 3_200 * MS, jitter: Jitter::Added(0) },
        refresh: RefreshWhileDown::Never,
        queues: false,
    }),
    removal: Some(AT_ONCE),
    redirects: 3,
    retries: 3,
    backoff: fixed(1_280 * MS),
    connect_timeout_ns: 2 * SECOND,
    // The library lets TCP give up after this time.
    timeout_ns: 5 * SECOND,
    expiry: Some(Expiry { after_ns: 250 * MS, includes_sent: true }),
    auth_command: AuthCommand::Hello,
    ..PLAIN
};
