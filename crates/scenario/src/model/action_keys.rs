//! Keys that stand for several variants of [`Action`].
//!
//! Released variants cannot get new fields, so `restart` with a `version`, and `network` with `messages` or `count`, are
//! variants of their own. `for` on a fault that ends a process, and the further changes of a restart, are only declared
//! here: `read/restart.rs` reads them.

use rcsim_protocol::Version;
use rcsim_protocol::bus::MessageKind;

use super::{Action, Address, Bandwidth, DiskContents, Distribution, Ratio, Span, Target, Traffic};
use crate::keys::{DeclaredKey, Yes, object, optional, required, same, with_default};
use crate::table::{ENDS, KeyRule, NODE_NAME, NODES_AND_TERMINALS, ValueKind};

const fn away() -> DeclaredKey {
    optional("for", r#""6s""#).means(
        "How long the process is gone; then it starts again with its disk and its address. Without it, until a `restart`.",
    )
}

object! {
    /// A process dies.
    pub(super) struct Crashing = "crash" {
        /// The process dies as by `kill -9`: connections are reset, the page cache survives.
        who: Target = required("crash", r#""n1""#).of(NODES_AND_TERMINALS),
        away: Option<Span> = away(),
    }
}

object! {
    /// A host dies.
    pub(super) struct PoweringOff = "power-off" {
        /// The host dies: black hole, and what was not synced is lost.
        who: Target = required("power-off", r#""n1""#),
        away: Option<Span> = away(),
    }
}

object! {
    /// A process ends by SIGTERM.
    pub(super) struct Stopping = "stop" {
        /// SIGTERM: the process waits for its replicas, writes what it has to, and ends.
        who: Target = required("stop", r#""all""#),
        /// A process that is still there after this is killed.
        grace: Span = with_default("grace", r#""10s""#, r#""1s""#),
        away: Option<Span> = away(),
    }
}

/// Converts between an action and its keys, of which the action lacks `away`.
macro_rules! without_away {
    ($($keys:ident { $($field:ident),+ } = $variant:ident $fields:tt;)+) => {$(
        impl From<$keys> for Action {
            fn from($keys { $($field),+, .. }: $keys) -> Action {
                Action::$variant $fields
            }
        }

        impl From<Action> for $keys {
            fn from(action: Action) -> $keys {
                let Action::$variant $fields = action else { unreachable!("{action:?} has other keys") };
                $keys { $($field),+, away: None }
            }
        }
    )+};
}

without_away! {
    Crashing { who } = Crash(who);
    PoweringOff { who } = PowerOff(who);
    Stopping { who, grace } = Stop { who, grace };
}

object! {
    /// A process starts again.
    #[derive(Debug)]
    pub(super) struct Restarting = "restart" {
        /// The process starts again; one that runs is left alone.
        who: Target = required("restart", r#""n1""#),
        /// What the new process finds on its disk.
        disk: DiskContents = with_default("disk", r#""kept""#, r#""empty""#),
        /// Where it listens.
        address: Address = with_default("address", r#""same""#, r#""new""#),
        /// Its server version from now on. Without it, as before.
        version: Option<Version> = optional("version", r#""valkey-9.1""#),
        /// Settings that change from now on.
        settings: Vec<(String, String)> = with_default("settings", "{}", r#"{ "appendonly": "yes" }"#),
        /// Instead of `address`: it listens at the address that this node gave up last, if that is free; else at a new one.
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
    /// The network is whole again.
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
    /// A worse link.
    #[derive(Debug)]
    pub(super) struct WorseLink = "network" {
        /// Which links, and what is wrong with them.
        network: LinkFault = required("network", r#"{ "between": ["n1", "*"], "loss": "1/20" }"#),
        /// How long; without it, until a `heal` or the end of the run.
        length: Option<Span> = optional("for", r#""6s""#),
    }
}

object! {
    /// What is wrong with the links between two ends; what is not given stays as it is.
    #[derive(Debug)]
    struct LinkFault = "network fault" where [KeyRule::AtLeastOne(&["latency", "loss", "drop", "refuse", "reset", "bandwidth"])] {
        /// The two ends.
        between: (Target, Target) = required("between", r#"["n1", "*"]"#).of(ValueKind::Pair(&ENDS)),
        /// One-way time of a segment.
        latency: Option<Distribution> = optional("latency", r#""150ms""#),
        /// Share of segments that are lost and sent again.
        loss: Option<Ratio> = optional("loss", r#""1/100""#),
        /// Only these messages take the latency and the loss. What is sent behind a late one on the same connection waits for
        /// it.
        only: Vec<Traffic> = with_default("messages", "[]", r#""fail""#),
        /// How many messages at most take the latency, get lost or vanish; without it, all do.
        count: Option<u64> = optional("count", "1").of(ValueKind::Whole(1, u64::MAX)),
        /// Bus messages of these kinds vanish.
        drop: Vec<MessageKind> = with_default("drop", "[]", r#""fail""#),
        /// New connections are refused.
        refuse: bool = with_default("refuse", "false", "true"),
        /// Standing connections are reset once, at the beginning.
        reset: bool = with_default("reset", "false", "true"),
        /// What each direction carries.
        bandwidth: Option<Bandwidth> = optional("bandwidth", r#""64kB/s""#),
        /// Only the way from the first end to the second is meant.
        one_way: bool = with_default("one-way", "false", "true"),
    }
}

impl From<WorseLink> for Action {
    fn from(WorseLink { network, length }: WorseLink) -> Action {
        let LinkFault { between, latency, loss, only, count, drop, refuse, reset, bandwidth, one_way } =
            network;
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
        let (only, count, refuse, reset, bandwidth) = (Vec::new(), None, false, false, None);
        let (network, length) = match action {
            Action::Network { between, latency, loss, drop, refuse, reset, bandwidth, one_way, length } => (
                LinkFault { between, latency, loss, only, count, drop, refuse, reset, bandwidth, one_way },
                length,
            ),
            Action::Messages { between, only, count, latency, loss, drop, one_way, length } => (
                LinkFault { between, latency, loss, only, count, drop, refuse, reset, bandwidth, one_way },
                length,
            ),
            other => unreachable!("{} has other keys", other.kind().word()),
        };
        WorseLink { network, length }
    }
}
