//! How a client reacts to redirections, errors, timeouts and an old slot map.

use rcsim_protocol::Command;

/// The source of the slot map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MapSource {
    /// CLUSTER SLOTS (CM-7).
    Slots,
    /// CLUSTER SHARDS.
    Shards,
    /// No map: each operation goes to the node that replied last, and follows redirections.
    Redirections,
}

/// How MOVED changes the slot map. The redirection itself is always followed at once.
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

impl AuthCommand {
    /// The command for authentication, sent first on each connection.
    pub(crate) fn command(self, password: &str) -> Command {
        match self {
            AuthCommand::Auth => Command::new(["AUTH", password]),
            AuthCommand::Hello => Command::new(["HELLO", "3", "AUTH", "default", password]),
        }
    }
}

/// The pauses before retries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Backoff {
    /// The pause doubles with each retry. Its upper half is random, so that clients that failed together do not retry
    /// together.
    Doubling {
        /// The longest pause before the first retry, in ns.
        first_ns: u64,
        /// The longest pause before any retry, in ns.
        longest_ns: u64,
    },
    /// Always this long, in ns.
    Fixed(u64),
    /// A random time below the limit of each retry, in ns; the last limit counts for all further ones.
    Below(&'static [u64]),
}

/// The complete policy of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    /// The source of the slot map.
    pub map: MapSource,
    /// How MOVED changes the slot map.
    pub moved: Moved,
    /// The interval of periodic map refreshes, in ns.
    pub refresh_every_ns: Option<u64>,
    /// The minimum time between two map refreshes, in ns.
    pub refresh_pause_ns: u64,
    /// How long after a broken connection or a temporary error to refresh the map, in ns; `None`: these cause none.
    pub refresh_on_error_ns: Option<u64>,
    /// The maximum number of redirections for one operation.
    pub redirects: u32,
    /// The maximum number of retries after temporary errors, timeouts and broken connections.
    pub retries: u32,
    /// Whether each redirection counts as a retry, and the other way round.
    pub shares_attempts: bool,
    /// The error codes that count as temporary. Any other error ends the operation.
    pub passing: &'static [&'static str],
    /// The pauses before retries.
    pub backoff: Backoff,
    /// Additional pauses after failures whose text starts like this, in ns.
    pub longer_after: &'static [(&'static str, u64)],
    /// With this, TRYAGAIN counts as a redirection instead of a retry, and causes no map refresh. In the second half of
    /// the redirections it is followed by this pause, in ns.
    pub try_again_pause_ns: Option<u64>,
    /// Whether an unsent operation stays in the queue of its node. It then fails when it is older than the timeout for a
    /// connection, or when the node leaves the slot map.
    pub queues_per_node: bool,
    /// The timeout for a connection, in ns.
    pub connect_timeout_ns: u64,
    /// The timeout for a reply, in ns.
    pub timeout_ns: u64,
    /// Whether to retry a read that was sent and not answered.
    pub resends_reads: bool,
    /// Whether to retry a write that was sent and not answered. It may then take effect twice; without a retry, its
    /// outcome is unknown.
    pub resends_writes: bool,
    /// Which nodes get reads.
    pub read_from: ReadFrom,
    /// How the client authenticates.
    pub auth_command: AuthCommand,
}

impl Policy {
    /// The pause before the next attempt, after this many retries and this failure.
    pub(crate) fn pause_ns(&self, retries: u32, why: &str, draw: &mut dyn FnMut(u32) -> u32) -> u64 {
        let us = |ns: u64| u32::try_from(ns / 1000).unwrap_or(u32::MAX - 1);
        let pause_us = match self.backoff {
            Backoff::Doubling { first_ns, longest_ns } => {
                let half_us = us(first_ns.saturating_mul(1 << retries.min(16)).min(longest_ns) / 2);
                u64::from(half_us) + u64::from(draw(half_us + 1))
            }
            Backoff::Fixed(pause_ns) => pause_ns / 1000,
            Backoff::Below(limits_ns) => {
                let limit_ns = limits_ns.get(retries as usize).or(limits_ns.last()).copied().unwrap_or(0);
                u64::from(draw(us(limit_ns) + 1))
            }
        };
        let longer = self.longer_after.iter().find(|(text, _)| why.starts_with(text));
        pause_us * 1000 + longer.map_or(0, |(_, longer_ns)| *longer_ns)
    }

    /// Whether an error with this code is temporary.
    pub(crate) fn passes(&self, code: &str) -> bool {
        self.passing.contains(&code)
    }
}

#[cfg(test)]
mod tests {
    use crate::profile;

    #[test]
    fn pauses_double_up_to_a_second() {
        let policy = profile("plain").expect("there is a plain profile").policy.clone();
        let longest = |retries| policy.pause_ns(retries, "", &mut |below| below - 1) / 1_000_000;
        assert_eq!([0, 1, 2, 9, 40].map(longest), [50, 100, 200, 1000, 1000]);
        assert_eq!(policy.pause_ns(0, "", &mut |_| 0), 25_000_000);
    }

    #[test]
    fn libraries_pause_as_their_sources_say() {
        let longest = |name: &str, retries, why: &str| {
            let policy = profile(name).expect("a profile").policy.clone();
            policy.pause_ns(retries, why, &mut |below| below - 1) / 1_000_000
        };
        assert_eq!([0, 1, 2, 3].map(|retries| longest("jedis", retries, "")), [0, 1111, 0, 10_000]);
        assert_eq!([0, 1, 9].map(|retries| longest("redis-py", retries, "")), [20, 40, 1000]);
        assert_eq!(longest("redis-py", 0, "CLUSTERDOWN The cluster is down"), 270);
        assert_eq!(longest("go-redis", 0, "connection refused"), 410);
        assert_eq!(profile("ioredis").expect("a profile").policy.pause_ns(3, "", &mut |_| 0), 100_000_000);
    }
}
