//! The settings of a client: its slot map, its connections, its limits and its pauses.

use rcsim_protocol::Command;

/// The complete policy of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    /// Whose rules decide what follows a redirection, an error or a lost connection.
    pub library: Library,
    /// The source of the slot map.
    pub map: MapSource,
    /// How MOVED changes the slot map.
    pub moved: Moved,
    /// The interval of periodic map refreshes, in ns.
    pub refresh_every_ns: Option<u64>,
    /// The minimum time between two map refreshes, in ns.
    pub refresh_pause_ns: u64,
    /// Whether a refresh that is wanted during that time is dropped. Otherwise it is made afterwards.
    pub drops_early_refreshes: bool,
    /// Whether a refresh begins with the first node of the map, instead of a random one.
    pub asks_nodes_in_order: bool,
    /// With this timeout, in ns, the map is fetched over a connection of its own.
    pub map_timeout_ns: Option<u64>,
    /// How operations get their connections.
    pub connections: Connections,
    /// What happens to the connections of a node that a new map does not have; without a rule, nothing.
    pub removal: Option<Removal>,
    /// The maximum number of redirections for one operation.
    pub redirects: u32,
    /// The maximum number of retries after temporary errors, timeouts and broken connections.
    pub retries: u32,
    /// The pauses before retries.
    pub backoff: Backoff,
    /// The timeout for a connection, in ns.
    pub connect_timeout_ns: u64,
    /// The timeout for a reply, in ns. It closes the connection.
    pub timeout_ns: u64,
    /// A time limit for the whole operation, which leaves the connection alone.
    pub expiry: Option<Expiry>,
    /// Whether a write that was sent and not answered may be sent again. It may then take effect twice; otherwise its
    /// outcome is unknown.
    pub resends_writes: bool,
    /// Which nodes get reads.
    pub read_from: ReadFrom,
    /// How the client authenticates.
    pub auth_command: AuthCommand,
}

/// A client library. Each has its own rules for an operation that has met a setback.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Library {
    /// No library, but the advice of the Redis Cluster specification.
    Plain,
    /// `redis-cli -c`.
    RedisCli,
    /// redis-py.
    RedisPy,
    /// Jedis.
    Jedis,
    /// Lettuce.
    Lettuce,
    /// go-redis.
    GoRedis,
    /// ioredis.
    IoRedis,
    /// node-redis.
    NodeRedis,
    /// Valkey GLIDE.
    Glide,
}

/// The source of the slot map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MapSource {
    /// CLUSTER SLOTS (CM-7).
    Slots,
    /// CLUSTER NODES, which also lists the nodes that have failed.
    Nodes,
    /// No map: each operation goes to the node that the last redirection named.
    Redirections,
}

/// How MOVED changes the slot map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moved {
    /// Correct the slot, and fetch a new map after this many corrections (1: each time).
    Correct {
        /// The number of corrections.
        map_every: u32,
    },
    /// Fetch a new map, and use the old one until it arrives.
    Refresh,
    /// Do nothing; the next operation on the slot is redirected again.
    Ignore,
}

/// How operations get their connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Connections {
    /// All operations for a node share one, which the first of them opens.
    Shared,
    /// All operations for a node share one, which the client opens again by itself whenever it is lost.
    Kept(Reconnection),
    /// Each operation has one to itself.
    Pooled(PoolLimits),
}

/// How a client restores a lost connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reconnection {
    /// The pauses before its attempts.
    pub pauses: Backoff,
    /// Which of the attempts refresh the slot map.
    pub refresh: RefreshWhileDown,
    /// Whether operations for the node wait meanwhile. Otherwise they wait only for the first attempt.
    pub queues: bool,
}

/// Which attempts to reconnect refresh the slot map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefreshWhileDown {
    /// None of them.
    Never,
    /// The attempt with this number, from 1, and all later ones.
    FromAttempt(u32),
    /// The first attempt that comes this long after the loss or after the last such refresh, in ns.
    Every(u64),
}

/// The pool of connections to one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PoolLimits {
    /// The most connections.
    pub size: u32,
    /// How long an operation waits if all are in use, in ns; `None` if it does not wait.
    pub wait_ns: Option<u64>,
    /// With this, a failed dial is repeated, and a node is given up for a while when `size` operations have dialled it
    /// in vain.
    pub redials: Option<Redials>,
}

/// How a pool dials a node that does not accept connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Redials {
    /// The number of dials for one operation.
    pub dials: u32,
    /// The pause between them, in ns.
    pub pause_ns: u64,
    /// The pause between the dials that test a node which was given up, in ns.
    pub probe_pause_ns: u64,
    /// Whether an operation that has used up its dials refreshes the slot map, and does not dial that node again.
    /// Otherwise each of its attempts has all the dials.
    pub reroutes: bool,
}

/// The end of the connections to a node that has left the slot map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Removal {
    /// How long their operations may still wait, in ns.
    pub after_ns: u64,
    /// Whether a master that has become a replica counts as removed.
    pub includes_demoted: bool,
}

/// A time limit for an operation, from its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expiry {
    /// The limit, in ns.
    pub after_ns: u64,
    /// Whether it also ends an operation that was sent and waits for its reply.
    pub includes_sent: bool,
}

/// Which nodes get reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReadFrom {
    /// The master of the slot.
    #[default]
    Master,
    /// A replica, after READONLY on its connection; the master if no replica is known.
    Replica,
    /// Master or replicas, with equal probability.
    Any,
}

/// How the client authenticates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuthCommand {
    /// AUTH password.
    Auth,
    /// HELLO 3 AUTH default password.
    Hello,
}

/// Pauses that double with each failure, from `first_ns` up to `longest_ns`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    /// The length of the first pause without its jitter, in ns.
    pub first_ns: u64,
    /// The limit of the doubling, in ns.
    pub longest_ns: u64,
    /// What is random about a pause, so that clients that failed together do not retry together.
    pub jitter: Jitter,
}

/// The random part of a pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Jitter {
    /// Its upper half.
    UpperHalf,
    /// All of it. This time is added, in ns, and only then does the limit apply.
    Whole(u64),
    /// Up to this time is added, in ns.
    Added(u64),
}

impl Policy {
    /// Sets how long the client waits for a reply, as the library's own option does.
    pub fn set_timeout(&mut self, timeout_ns: u64) {
        if let Some(expiry) = &mut self.expiry {
            expiry.after_ns = timeout_ns;
        }
        if self.expiry.is_some_and(|expiry| expiry.includes_sent) {
            self.timeout_ns = self.timeout_ns.max(timeout_ns);
        } else {
            self.connect_timeout_ns = timeout_ns;
            self.timeout_ns = timeout_ns;
        }
    }

    /// Gives each operation a connection of its own, however many that takes.
    pub fn share_no_connection(&mut self) {
        self.connections = Connections::Pooled(PoolLimits { size: u32::MAX, wait_ns: None, redials: None });
    }

    /// How long an operation waits for a reply, in ns.
    pub fn reply_timeout_ns(&self) -> u64 {
        self.expiry.filter(|expiry| expiry.includes_sent).map_or(self.timeout_ns, |expiry| expiry.after_ns)
    }

    /// Whether the client keeps refreshing its slot map for as long as a node refuses connections.
    pub fn refreshes_on_error(&self) -> bool {
        match self.library {
            Library::RedisCli | Library::GoRedis => false,
            Library::Lettuce => self.moved != Moved::Ignore,
            _ => true,
        }
    }

    /// Whether an operation that has used up its dials looks for another node in a new slot map.
    pub(crate) fn reroutes_after_dials(&self) -> bool {
        let Connections::Pooled(limits) = self.connections else { return false };
        limits.redials.is_some_and(|redials| redials.reroutes)
    }

    /// Whether an operation waits for the node to which it was routed first, instead of being routed again.
    pub const fn queues_per_node(&self) -> bool {
        matches!(self.connections, Connections::Kept(Reconnection { queues: true, .. }))
    }
}

impl AuthCommand {
    /// The command for authentication, sent first on each connection.
    pub(crate) fn command(self, password: &str) -> Command {
        match self {
            AuthCommand::Auth => Command::new(["AUTH", password]),
            AuthCommand::Hello => Command::new(["HELLO", "3", "AUTH", "default", password]),
        }
    }
}

impl Backoff {
    /// The pause after this many earlier ones, in ns.
    pub(crate) fn pause_ns(self, earlier: u32, draw: &mut dyn FnMut(u32) -> u32) -> u64 {
        let doubled_ns = self.first_ns.saturating_mul(1 << earlier.min(16));
        let limited_ns = doubled_ns.min(self.longest_ns);
        match self.jitter {
            Jitter::UpperHalf => limited_ns / 2 + random_ns(limited_ns / 2, draw),
            Jitter::Whole(least_ns) => self.longest_ns.min(least_ns + random_ns(doubled_ns, draw)),
            Jitter::Added(most_ns) => limited_ns + random_ns(most_ns, draw),
        }
    }
}

/// A random time of at most `most_ns`, in whole microseconds.
pub(crate) fn random_ns(most_ns: u64, draw: &mut dyn FnMut(u32) -> u32) -> u64 {
    let bound_us = u32::try_from(most_ns / 1000 + 1).unwrap_or(u32::MAX);
    u64::from(draw(bound_us)) * 1000
}

#[cfg(test)]
mod tests {
    use crate::profile;

    /// The shortest and the longest pause of a profile after this many retries, in ms.
    fn range_ms(name: &str, retries: u32) -> [u64; 2] {
        let backoff = profile(name).expect("a profile").policy.backoff;
        [backoff.pause_ns(retries, &mut |_| 0), backoff.pause_ns(retries, &mut |below| below - 1)]
            .map(|ns| ns / 1_000_000)
    }

    #[test]
    fn pauses_double_up_to_their_limit() {
        let ranges = |name| [0, 1, 40].map(|retries| range_ms(name, retries));
        assert_eq!(ranges("plain"), [[25, 50], [50, 100], [500, 1000]]);
        assert_eq!(ranges("redis-py"), [[0, 20], [0, 40], [0, 1000]]);
        assert_eq!(ranges("go-redis"), [[10, 30], [10, 50], [10, 1000]]);
        assert_eq!(ranges("ioredis"), [[100, 100]; 3]);
    }
}
