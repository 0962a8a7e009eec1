//! The DEBUG switches with which the server's own tests disturb the cluster bus.
//!
//! Rules: PK-5, DV-127.

use rcsim_protocol::bus::MessageKind;
use rcsim_protocol::{Change, Command, Reply};

use crate::cluster::Cluster;
use crate::text::arguments::{parse_switch, required_integer};

/// All switches are off when a process starts.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct DebugSwitches {
    pub(super) filter: PacketFilter,
    /// A packet that the filter drops also closes its link.
    pub(super) closes_link_on_drop: bool,
    pub(super) skips_random_ping: bool,
    /// The cron opens no links, repeats no MEET, and lets no handshake expire.
    pub(super) skips_reconnection: bool,
}

/// The incoming packets that are dropped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum PacketFilter {
    #[default]
    Off,
    Kind(MessageKind),
    All,
}

impl PacketFilter {
    pub(super) fn drops(self, kind: MessageKind) -> bool {
        self == PacketFilter::All || self == PacketFilter::Kind(kind)
    }
}

impl Cluster {
    /// Runs `DEBUG switch value`; returns false if this version has no such switch.
    pub(crate) fn set_debug_switch(&mut self, command: &Command) -> Result<bool, Reply> {
        let has_first = self.has(Change::DebugDisturbsBus);
        let has_all = self.has(Change::DebugStopsReconnects);
        if command.is(1, "drop-cluster-packet-filter") {
            self.debug.filter = match required_integer(command, 2)? {
                -2 if has_first => PacketFilter::All,
                number => {
                    let kind = u16::try_from(number).ok().and_then(MessageKind::from_number);
                    kind.map_or(PacketFilter::Off, PacketFilter::Kind)
                }
            };
        } else if has_first && command.is(1, "close-cluster-link-on-packet-drop") {
            self.debug.closes_link_on_drop = parse_switch(command, 2);
        } else if has_first && command.is(1, "disable-cluster-random-ping") {
            self.debug.skips_random_ping = parse_switch(command, 2);
        } else if has_all && command.is(1, "disable-cluster-reconnection") {
            self.debug.skips_reconnection = parse_switch(command, 2);
        } else {
            return Ok(false);
        }
        Ok(true)
    }
}
