//! The commands that change a node's table or its links.

use std::str::FromStr;

use rcsim_protocol::{NodeId, Slot, SlotSet};

/// A command that the server has read. The server may have refused it, so it only explains changes that are observed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ClusterCommand {
    /// CLUSTER MEET.
    Meet {
        ip: String,
        port: u16,
    },
    Forget(NodeId),
    Reset,
    /// ADDSLOTS, DELSLOTS, their range forms, and FLUSHSLOTS.
    Assign(SlotSet),
    /// SETSLOT NODE.
    GiveSlot(Slot),
    /// SETSLOT MIGRATING or IMPORTING.
    OpenSlot(Slot),
    /// SETSLOT STABLE.
    CloseSlot(Slot),
    /// REPLICATE with a node ID.
    Replicate(NodeId),
    /// REPLICATE NO ONE.
    LeaveMaster,
    Takeover,
    /// CLUSTER FAILOVER, plain or with FORCE.
    Failover,
    BumpEpoch,
    SetConfigEpoch,
    /// DEBUG CLUSTERLINK KILL.
    KillLinks,
    /// DEBUG DROP-CLUSTER-PACKET-FILTER with a packet type; -1 stands for no type, and -2 for all types.
    DropPackets(i32),
}

impl ClusterCommand {
    /// Parses a command; `None` if it changes nothing in the cluster.
    pub(super) fn parse(words: &[Vec<u8>]) -> Option<ClusterCommand> {
        let words: Vec<String> =
            words.iter().map(|word| String::from_utf8_lossy(word).to_lowercase()).collect();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        Some(match words.as_slice() {
            ["cluster", "meet", ip, port, ..] => {
                Self::Meet { ip: (*ip).to_owned(), port: port.parse().ok()? }
            }
            ["cluster", "forget", id] => Self::Forget(NodeId::from_str(id).ok()?),
            ["cluster", "reset", ..] => Self::Reset,
            ["cluster", "addslots" | "delslots", slots @ ..] => {
                Self::Assign(slots.iter().map(|word| slot(word)).collect::<Option<_>>()?)
            }
            ["cluster", "addslotsrange" | "delslotsrange", ends @ ..] => Self::Assign(ranges(ends)?),
            ["cluster", "flushslots"] => Self::Assign(SlotSet::range(Slot::FIRST, Slot::LAST)),
            ["cluster", "setslot", number, "node", ..] => Self::GiveSlot(slot(number)?),
            ["cluster", "setslot", number, "stable", ..] => Self::CloseSlot(slot(number)?),
            ["cluster", "setslot", number, ..] => Self::OpenSlot(slot(number)?),
            ["cluster", "replicate", "no", "one"] => Self::LeaveMaster,
            ["cluster", "replicate", id] => Self::Replicate(NodeId::from_str(id).ok()?),
            ["cluster", "failover", "takeover"] => Self::Takeover,
            ["cluster", "failover", ..] => Self::Failover,
            ["cluster", "bumpepoch"] => Self::BumpEpoch,
            ["cluster", "set-config-epoch", _] => Self::SetConfigEpoch,
            ["debug", "clusterlink", "kill", ..] => Self::KillLinks,
            ["debug", "drop-cluster-packet-filter", kind] => Self::DropPackets(kind.parse().ok()?),
            _ => return None,
        })
    }

    /// Whether the command sets the owner of this slot.
    pub(super) fn assigns(&self, slot: Slot) -> bool {
        match self {
            Self::Assign(slots) => slots.contains(slot),
            Self::GiveSlot(given) => *given == slot,
            command => *command == Self::Reset,
        }
    }
}

fn slot(word: &str) -> Option<Slot> {
    Slot::new(word.parse().ok()?)
}

fn ranges(ends: &[&str]) -> Option<SlotSet> {
    let mut slots = SlotSet::empty();
    for [first, last] in ends.as_chunks::<2>().0 {
        slots.insert_range(slot(first)?, slot(last)?);
    }
    Some(slots)
}
