//! Keys that stand for several variants of [`Action`].
//!
//! Released variants cannot get new fields, so `restart` with a `version`, and `network` with `messages` or `count`, are
//! variants of their own.

use rcsim_protocol::Version;
use rcsim_protocol::bus::MessageKind;

use super::{Action, Address, Bandwidth, DiskContents, Distribution, Ratio, Span, Target, Traffic};
use crate::keys::{Yes, object, optional, required, same, with_default};
use crate::table::{ENDS, KeyRule, ValueKind};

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
    }
}

same! {
    Action::Restart { who, disk, address } = Restarting { who, disk, address, version: None },
    Action::Upgrade { who, disk, address, version } = Restarting { who, disk, address, version: Some(version) },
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
