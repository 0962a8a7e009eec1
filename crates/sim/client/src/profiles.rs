//! Policies that resemble well-known client libraries.
//!
//! Each follows the public documentation and the defaults of one version of a library, as far as they decide which node
//! is used and when. It is an approximation, not the library. A name without a version means the current one; `@` and a
//! version means the last one with older defaults.

use crate::policy::{AuthCommand, Backoff, MapSource, Moved, Policy, ReadFrom};

/// A named policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Profile {
    /// The profile's name in scenarios.
    pub name: &'static str,
    /// The version of the library that it describes.
    pub version: &'static str,
    /// How the profile differs from others, in one sentence.
    pub doc: &'static str,
    /// The documentation on which it is based.
    pub source: &'static str,
    /// The policy.
    pub policy: Policy,
}

const MS: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MS;
/// For libraries without a timeout for replies: the connection ends when the operating system gives up.
const NO_TIMEOUT: u64 = 24 * 3_600 * SECOND;
/// For libraries that keep trying until a node can be reached.
const UNTIL_IT_WORKS: u32 = 1_000;

const fn doubling(first_ns: u64, longest_ns: u64) -> Backoff {
    Backoff::Doubling { first_ns, longest_ns }
}

/// A careful client according to the Redis Cluster specification. All other profiles state how they differ from it.
const PLAIN: Policy = Policy {
    map: MapSource::Slots,
    moved: Moved::Correct { map_every: 1 },
    refresh_every_ns: None,
    refresh_pause_ns: 500 * MS,
    refresh_on_error_ns: Some(0),
    redirects: 16,
    retries: 5,
    shares_attempts: false,
    passing: &["TRYAGAIN", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "NOREPLICAS", "BUSY"],
    backoff: doubling(50 * MS, SECOND),
    longer_after: &[],
    try_again_pause_ns: None,
    queues_per_node: false,
    connect_timeout_ns: SECOND,
    timeout_ns: SECOND,
    resends_reads: true,
    resends_writes: false,
    read_from: ReadFrom::Master,
    auth_command: AuthCommand::Auth,
};

/// Lettuce without topology refresh.
const LETTUCE: Policy = Policy {
    moved: Moved::Ignore,
    refresh_on_error_ns: None,
    redirects: 5,
    retries: 100,
    passing: &[],
    backoff: doubling(MS, 30 * SECOND),
    connect_timeout_ns: 10 * SECOND,
    timeout_ns: 60 * SECOND,
    resends_writes: true,
    auth_command: AuthCommand::Hello,
    ..PLAIN
};

/// Lettuce with adaptive topology refresh.
const LETTUCE_7: Policy =
    Policy { moved: Moved::Refresh, refresh_on_error_ns: Some(0), refresh_pause_ns: 5 * SECOND, ..LETTUCE };

/// The current go-redis.
const GO_REDIS: Policy = Policy {
    moved: Moved::Refresh,
    refresh_every_ns: Some(60 * SECOND),
    refresh_pause_ns: 200 * MS,
    redirects: 3,
    retries: 3,
    shares_attempts: true,
    passing: &["TRYAGAIN", "CLUSTERDOWN", "LOADING", "READONLY", "MASTERDOWN", "NOREPLICAS"],
    backoff: doubling(10 * MS, SECOND),
    longer_after: &[("connection refused", 400 * MS)],
    connect_timeout_ns: 5 * SECOND,
    timeout_ns: 5 * SECOND,
    resends_writes: true,
    auth_command: AuthCommand::Hello,
    ..PLAIN
};

static PROFILES: [Profile; 13] = [
    Profile {
        name: "plain",
        version: "",
        doc: "A careful generic client: it never resends a write that got no reply.",
        source: "the Redis Cluster specification, \"Clients first connection and handling of redirections\"",
        policy: PLAIN,
    },
    Profile {
        name: "redis-cli",
        version: "7.0",
        doc: "It has no slot map: it asks the node that answered last, follows MOVED and ASK, and \
            returns every other error to the caller.",
        source: "redis.io, \"Redis CLI\", option -c",
        policy: Policy {
            map: MapSource::Redirections,
            moved: Moved::Ignore,
            refresh_on_error_ns: None,
            retries: 1,
            passing: &[],
            backoff: doubling(MS, MS),
            connect_timeout_ns: 60 * SECOND,
            timeout_ns: 60 * SECOND,
            ..PLAIN
        },
    },
    Profile {
        name: "redis-py",
        version: "8.2",
        doc: "MOVED corrects one slot, and every fifth MOVED reloads the slot map. It retries 10 times, \
            reloading the map after a failure, and resends unanswered commands. LOADING and MASTERDOWN \
            reach the caller, and TRYAGAIN ends a command after 16 attempts in 0.4 s.",
        source: "redis-py documentation, \"Clustering\" and class RedisCluster: cluster_error_retry_attempts 10, \
                 reinitialize_steps 5, socket_timeout 5 s, RedisClusterRequestTTL 16",
        policy: Policy {
            moved: Moved::Correct { map_every: 5 },
            refresh_pause_ns: 0,
            retries: 10,
            redirects: 15,
            try_again_pause_ns: Some(50 * MS),
            passing: &["CLUSTERDOWN"],
            backoff: Backoff::Below(&[20 * MS, 40 * MS, 80 * MS, 160 * MS, 320 * MS, 640 * MS, SECOND]),
            longer_after: &[("CLUSTERDOWN", 250 * MS)],
            connect_timeout_ns: 5 * SECOND,
            timeout_ns: 5 * SECOND,
            resends_writes: true,
            auth_command: AuthCommand::Hello,
            ..PLAIN
        },
    },
    Profile {
        name: "jedis",
        version: "7",
        doc: "MOVED reloads the slot map. It makes 5 attempts, including redirections. After every \
            second broken connection in a row it backs off, first up to 1.1 s, then up to 10 s. \
            CLUSTERDOWN and TRYAGAIN reach the caller.",
        source: "Jedis documentation, class RedisClusterClient: maxAttempts 5, timeout 2000 ms, and its retries: \
                 maxTotalRetriesDuration 10 s",
        policy: Policy {
            moved: Moved::Refresh,
            refresh_pause_ns: 0,
            redirects: 4,
            retries: 4,
            shares_attempts: true,
            passing: &[],
            backoff: Backoff::Below(&[0, 10 * SECOND / 9, 0, 10 * SECOND]),
            connect_timeout_ns: 2 * SECOND,
            timeout_ns: 2 * SECOND,
            resends_writes: true,
            ..PLAIN
        },
    },
    Profile {
        name: "lettuce",
        version: "7",
        doc: "MOVED and failures reload the slot map, at most once in 5 s. It reconnects and resends \
            unanswered commands.",
        source: "Lettuce reference guide, \"Client options\": autoReconnect, maxRedirects 5, adaptive refresh triggers, \
                 all enabled since 7.0",
        policy: LETTUCE_7,
    },
    Profile {
        name: "lettuce-adaptive",
        version: "7",
        doc: "The same with periodic refresh (60 s), as its guide recommends for clusters that change.",
        source: "Lettuce reference guide, \"Client options\": enablePeriodicRefresh, enableAllAdaptiveRefreshTriggers",
        policy: Policy { refresh_every_ns: Some(60 * SECOND), ..LETTUCE_7 },
    },
    Profile {
        name: "go-redis",
        version: "9.22",
        doc: "MOVED and failures reload the slot map in the background. It makes 4 attempts, including \
            redirections, with a backoff of 10 ms to 1 s. It dials a node that refuses connections 5 \
            times.",
        source: "go-redis documentation, type ClusterOptions: MaxRedirects 3, MinRetryBackoff 10 ms, MaxRetryBackoff 1 s, \
                 ReadTimeout 5 s, ClusterStateReloadInterval 60 s, DialerRetries 5, DialerRetryTimeout 100 ms",
        policy: GO_REDIS,
    },
    Profile {
        name: "ioredis",
        version: "6.2",
        doc: "MOVED corrects the slot and reloads the slot map. It makes 17 attempts, including \
            redirections, 100 ms apart. It waits for a reply as long as the connection lasts, and \
            resends unanswered commands.",
        source: "ioredis README, \"Cluster\", and its ClusterOptions: maxRedirections 16, retryDelayOnFailover, \
                 retryDelayOnClusterDown and retryDelayOnTryAgain 100 ms, connectTimeout 10 s",
        policy: Policy {
            refresh_pause_ns: 0,
            redirects: 16,
            retries: 16,
            shares_attempts: true,
            passing: &["TRYAGAIN", "CLUSTERDOWN"],
            backoff: Backoff::Fixed(100 * MS),
            connect_timeout_ns: 10 * SECOND,
            timeout_ns: NO_TIMEOUT,
            resends_writes: true,
            auth_command: AuthCommand::Hello,
            ..PLAIN
        },
    },
    Profile {
        name: "node-redis",
        version: "6.4",
        doc: "MOVED reloads the slot map. Every other error reaches the caller, including a connection \
            that breaks before the reply. Unsent commands wait up to 5 s for their node, and never move \
            to another. While a node is unreachable, it reloads the map about every 6 s.",
        source: "node-redis documentation, \"Clustering\" and \"Client configuration\": maxCommandRedirections 16, \
                 reconnectStrategy, connectTimeout 5 s, topologyRefreshOnReconnectionAttemptStrategy 5 s, \
                 commandOptions.timeout 5 s",
        policy: Policy {
            moved: Moved::Refresh,
            refresh_pause_ns: 0,
            // The first attempt to reconnect after 5 s; they are about 2 s apart.
            refresh_on_error_ns: Some(6 * SECOND),
            queues_per_node: true,
            retries: UNTIL_IT_WORKS,
            passing: &[],
            backoff: doubling(50 * MS, 2 * SECOND),
            connect_timeout_ns: 5 * SECOND,
            timeout_ns: NO_TIMEOUT,
            resends_reads: false,
            auth_command: AuthCommand::Hello,
            ..PLAIN
        },
    },
    Profile {
        name: "valkey-glide",
        version: "2.5",
        doc: "MOVED corrects the slot and reloads the slot map, at most once in 15 s. A request times \
            out after 250 ms, before its first retry, so it only follows redirections.",
        source: "Valkey GLIDE documentation, ClusterClientConfiguration: requestTimeout 250 ms, connectionTimeout 2 s, \
                 periodic checks every 60 s",
        policy: Policy {
            refresh_every_ns: Some(60 * SECOND),
            refresh_pause_ns: 15 * SECOND,
            redirects: 3,
            retries: 0,
            passing: &[],
            connect_timeout_ns: 250 * MS,
            timeout_ns: 250 * MS,
            resends_reads: false,
            auth_command: AuthCommand::Hello,
            ..PLAIN
        },
    },
    Profile {
        name: "lettuce@6",
        version: "6",
        doc: "The defaults before 7.0: it never reloads the slot map, so every command on a moved slot \
            is redirected. It reconnects and resends unanswered commands.",
        source: "Lettuce reference guide, \"Client options\": autoReconnect, maxRedirects 5, topology refresh disabled",
        policy: LETTUCE,
    },
    Profile {
        name: "redis-py@7",
        version: "7.4",
        doc: "It retries 3 times without backoff, and has no connect or read timeout; otherwise like version 8.",
        source: "redis-py documentation, class RedisCluster: cluster_error_retry_attempts 3, socket_timeout None",
        policy: Policy {
            moved: Moved::Correct { map_every: 5 },
            refresh_pause_ns: 0,
            retries: 3,
            redirects: 15,
            try_again_pause_ns: Some(50 * MS),
            passing: &["CLUSTERDOWN"],
            backoff: Backoff::Below(&[0]),
            longer_after: &[("CLUSTERDOWN", 250 * MS)],
            connect_timeout_ns: NO_TIMEOUT,
            timeout_ns: NO_TIMEOUT,
            resends_writes: true,
            ..PLAIN
        },
    },
    Profile {
        name: "go-redis@9.21",
        version: "9.21",
        doc: "A backoff of 8 to 512 ms, a timeout of 3 s, and a slot map reload every 10 s; otherwise like 9.22. \
            It does not fit 9.14 and older, which dial only once.",
        source: "go-redis documentation, type ClusterOptions: MinRetryBackoff 8 ms, MaxRetryBackoff 512 ms, ReadTimeout \
                 3 s, ClusterStateReloadInterval 10 s",
        policy: Policy {
            refresh_every_ns: Some(10 * SECOND),
            backoff: doubling(8 * MS, 512 * MS),
            timeout_ns: 3 * SECOND,
            ..GO_REDIS
        },
    },
];

/// All profiles, in the order of the documentation.
pub fn profiles() -> &'static [Profile] {
    &PROFILES
}

/// The profile with this name.
pub fn profile(name: &str) -> Option<&'static Profile> {
    PROFILES.iter().find(|profile| profile.name == name)
}
