//! Keys that stand for several variants of [`Action`].
//!
//! `restart` with a `version`, and `network` with `messages` or `count`, are variants of their own.
//! `for` on a fault that ends a process, and the further changes of a restart, are only declared
//! here: `read/restart.rs` reads them. Likewise `aim.rs` reads `child`, `container`, `skip` and `skip-bytes`.

use rcsim_protocol::Version;
use rcsim_protocol::bus::MessageKind;

use super::{Action, Address, Bandwidth, DiskContents, Distribution, Ratio, Span, Target, Traffic};
use crate::keys::{DeclaredKey, Yes, object, optional, required, same, with_default};
use crate::table::{ENDS, KeyRule, NODE_NAME, NODES_AND_APPLICATIONS, NODES_AND_TERMINALS, ValueKind};

const fn away() -> DeclaredKey {
    optional("for", r#""6s""#).means(
        "The downtime before it restarts with the same disk and address. By default it stays down until a `restart`.",
    )
}

object! {
    /// A process dies.
    pub(super) struct Crashing = "crash" {
        /// Kills the process, like `kill -9`: its connections end, and the page cache survives.
        who: Target = required("crash", r#""n1""#).of(NODES_AND_TERMINALS),
        /// Kills only the forked child that is writing a snapshot or an append-only file, as the OOM killer may.
        child: bool = with_default("child", "false", "false"),
        /// Kills the whole container, as `docker kill` does, so that the node stays down despite its `restart-policy`.
        container: bool = with_default("container", "false", "false"),
        away: Option<Span> = away(),
    }
}

object! {
    /// A host dies.
    pub(super) struct PoweringOff = "power-off" {
        /// The host loses power: it drops all packets, and data that was not synced may be lost.
        who: Target = required("power-off", r#""n1""#),
        away: Option<Span> = away(),
    }
}

object! {
    /// A process ends by SIGTERM.
    pub(super) struct Stopping = "stop" {
        /// Sends SIGTERM: the process waits for its replicas, saves as configured, and exits.
        who: Target = required("stop", r#""all""#).of(NODES_AND_APPLICATIONS),
        /// How long it may take before it is killed.
        grace: Span = with_default("grace", r#""10s""#, r#""1s""#),
        away: Option<Span> = away(),
    }
}

/// Converts between an action and its keys, of which the action lacks `away`.
macro_rules! without_away {
    ($($keys:ident { $($field:ident),+ } = $variant:ident $fields:tt $(without $($flag:ident)+)?;)+) => {$(
        impl From<$keys> for Action {
            fn from($keys { $($field),+, .. }: $keys) -> Action {
                Action::$variant $fields
            }
        }

        impl From<Action> for $keys {
            fn from(action: Action) -> $keys {
                let Action::$variant $fields = action else { unreachable!("{action:?} has other keys") };
                $keys { $($field),+, away: None $($(, $flag: false)+)? }
            }
        }
    )+};
}

without_away! {
    Crashing { who } = Crash(who) without child container;
    PoweringOff { who } = PowerOff(who);
    Stopping { who, grace } = Stop { who, grace };
}

object! {
    /// A process starts again.
    #[derive(Debug)]
    pub(super) struct Restarting = "restart" {
        /// Starts a node that is down, or an application that was killed; a running one is left alone.
        who: Target = required("restart", r#""n1""#).of(NODES_AND_APPLICATIONS),
        /// The files that the new process finds.
        disk: DiskContents = with_default("disk", r#""kept""#, r#""empty""#),
        /// Where it listens.
        address: Address = with_default("address", r#""same""#, r#""new""#),
        /// The server version to start; by default the same as before.
        version: Option<Version> = optional("version", r#""valkey-9.1""#),
        /// Changed settings, which also apply after later restarts.
        settings: Vec<(String, String)> = with_default("settings", "{}", r#"{ "appendonly": "yes" }"#),
        /// Instead of `address`: it takes the address that the named node last gave up, or a new one if that is not
        /// free.
        old_address_of: Option<String> = optional("old-address-of", r#""n2""#).of(NODE_NAME),
    }
}

impl From<Restarting> for Action {
    fn from(Restarting { who, disk, address, version, .. }: Restarting) -> Action {
        match version {
            Some(version) => Action::Upgrade { who, disk, address, version },
            None => Action::Restart { who, disk, address },
        }
    }
}

impl From<Action> for Restarting {
    fn from(action: Action) -> Restarting {
        let (who, disk, address, version) = match action {
            Action::Restart { who, disk, address } => (who, disk, address, None),
            Action::Upgrade { who, disk, address, version } => (who, disk, address, Some(version)),
            other => unreachable!("{} has other keys", other.kind().word()),
        };
        Restarting { who, disk, address, version, settings: Vec::new(), old_address_of: None }
    }
}

object! {
    /// All network faults end.
    #[derive(Debug)]
    pub(super) struct Healing = "heal" {
        /// Ends all partitions, cuts and network faults.
        heal: Yes = required("heal", "true"),
    }
}

same! {
    Action::Heal {} = Healing { heal: Yes },
}

object! {
    /// A degraded link.
    #[derive(Debug)]
    pub(super) struct WorseLink = "network" {
        /// Degrades the links between two sets of hosts.
        network: LinkFault = required("network", r#"{ "between": ["n1", "*"], "loss": "1/20" }"#),
        /// How long it lasts. By default, a `heal` or `until` ends it.
        length: Option<Span> = optional("for", r#""6s""#),
    }
}

object! {
    /// The properties that a fault does not set stay as they are.
    #[derive(Debug)]
    struct LinkFault = "network fault" where [KeyRule::AtLeastOne(&["latency", "loss", "drop", "refuse", "reset", "bandwidth"]), KeyRule::Needs("skip", "count"), KeyRule::Needs("skip-bytes", "count")] {
        /// The two ends of the affected links.
        between: (Target, Target) = required("between", r#"["n1", "*"]"#).of(ValueKind::Pair(&ENDS)),
        /// The one-way latency of a TCP segment.
        latency: Option<Distribution> = optional("latency", r#""150ms""#),
        /// The share of TCP segments that are lost and retransmitted.
        loss: Option<Ratio> = optional("loss", r#""1/100""#),
        /// `latency` and `loss` apply only to these message types. Later messages on the same connection wait for a
        /// delayed one, as in TCP.
        only: Vec<Traffic> = with_default("messages", "[]", r#""fail""#),
        /// How many messages are delayed, lost or dropped at most; by default there is no limit.
        count: Option<u64> = optional("count", "1").of(ValueKind::Whole(1, u64::MAX)),
        /// With `count`: this many of the selected messages pass first. The fault then ends with the last message that
        /// it hits, so another entry can act at that moment with `end-of:ID`.
        skip: Option<u64> = optional("skip", "2").of(ValueKind::Whole(0, u64::MAX)),
        /// Like `skip`, but counts bytes, after those messages. Between server binaries, a replication link is hit at
        /// exactly this byte; otherwise the whole message that contains it is hit.
        skip_bytes: Option<u64> = optional("skip-bytes", "4096").of(ValueKind::Whole(0, u64::MAX)),
        /// Bus messages of these types are dropped.
        drop: Vec<MessageKind> = with_default("drop", "[]", r#""fail""#),
        /// New connections are refused.
        refuse: bool = with_default("refuse", "false", "true"),
        /// Established connections are reset once, when the fault begins. With `count`, each selected message is
        /// replaced by a reset of its own connection instead, and the fault ends with the last of them.
        reset: bool = with_default("reset", "false", "true"),
        /// The bandwidth in each direction.
        bandwidth: Option<Bandwidth> = optional("bandwidth", r#""64kB/s""#),
        /// The fault affects only the direction from the first end to the second.
        one_way: bool = with_default("one-way", "false", "true"),
    }
}

impl From<WorseLink> for Action {
    fn from(WorseLink { network, length }: WorseLink) -> Action {
        let LinkFault {
            between, latency, loss, only, count, drop, refuse, reset, bandwidth, one_way, ..
        } = network;
        if only.is_empty() && count.is_none() {
            return Action::Network {
                between,
                latency,
                loss,
                drop,
                refuse,
                reset,
                bandwidth,
                one_way,
                length,
            };
        }
        Action::Messages { between, only, count, latency, loss, drop, one_way, length }
    }
}

impl From<Action> for WorseLink {
    fn from(action: Action) -> WorseLink {
        let only = Vec::new();
        let count = None;
        let refuse = false;
        let reset = false;
        let bandwidth = None;
        let skip = None;
        let skip_bytes = None;
        let (network, length) = match action {
            Action::Network { between, latency, loss, drop, refuse, reset, bandwidth, one_way, length } => (
                LinkFault {
                    between,
                    latency,
                    loss,
                    only,
                    count,
                    skip,
                    skip_bytes,
                    drop,
                    refuse,
                    reset,
                    bandwidth,
                    one_way,
                },
                length,
            ),
            Action::Messages { between, only, count, latency, loss, drop, one_way, length } => (
                LinkFault {
                    between,
                    latency,
                    loss,
                    only,
                    count,
                    skip,
                    skip_bytes,
                    drop,
                    refuse,
                    reset,
                    bandwidth,
                    one_way,
                },
                length,
            ),
            other => unreachable!("{} has other keys", other.kind().word()),
        };
        WorseLink { network, length }
    }
}
