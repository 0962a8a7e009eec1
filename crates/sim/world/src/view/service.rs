//! Which masters the clients can use now. The report's time down and the library's invariants both rest on this.

use rcsim_devices::HostIx;
use rcsim_observe::{Place, Process, WorldView};
use rcsim_protocol::{NodeFlags, NodeIx, SlotSet};

use super::At;
use crate::io::{HostRole, host_of};

impl At<'_> {
    /// The slots that a running master claims. It may still be cut off, or refuse their requests.
    pub fn claimed_slots(self, place: Place) -> SlotSet {
        let node = if self.process(place) == Process::Running { self.node(place) } else { None };
        let master = node.and_then(|node| node.peer(node.me())).filter(|me| me.flags.any(NodeFlags::MASTER));
        master.map_or_else(SlotSet::empty, |me| me.slots)
    }

    /// A master that only some clients reach is cut off if it is on the side of the minority. On the other side, it is
    /// those clients that are cut off.
    pub fn is_cut_off(self, master: Place) -> bool {
        if !self.io.network.has_faults() {
            return false;
        }
        let directory = &self.io.directory;
        let mut clients = 0;
        let mut reached = 0;
        for host in directory.hosts().filter(|host| matches!(directory.role(*host), HostRole::Client(_))) {
            clients += 1;
            reached += u32::from(self.meets(master, host));
        }
        match reached {
            _ if clients == 0 => self.is_in_minority(master),
            0 => true,
            _ => reached < clients && self.is_in_minority(master),
        }
    }

    /// Whether the network separates a master from at least half of the masters with slots in its table.
    pub fn is_in_minority(self, master: Place) -> bool {
        let Some(node) = self.node(master) else { return false };
        let has_slots = |peer: &NodeIx| node.peer(*peer).is_some_and(|peer| !peer.slots.is_empty());
        let masters: Vec<NodeIx> = node.table().into_iter().filter(has_slots).collect();
        let is_met = |peer: &&NodeIx| {
            self.place_of(**peer).is_none_or(|place| place == master || self.meets(master, host_of(place)))
        };
        masters.iter().filter(is_met).count() <= masters.len() / 2
    }

    /// See [`WorldView::served_slots`].
    pub(super) fn slots_served_by(self, place: Place) -> SlotSet {
        let slots = self.claimed_slots(place);
        let refuses = self.refusals(place).last().is_some_and(|(_, refusals)| refusals.read.is_some());
        if slots.is_empty() || refuses || self.hosts[place].is_stalled(self.now) || self.is_cut_off(place) {
            return SlotSet::empty();
        }
        slots
    }

    /// Whether a host and a master can talk to each other.
    fn meets(self, master: Place, host: HostIx) -> bool {
        let network = &self.io.network;
        let own = host_of(master);
        // A master can dial another node, but no client.
        let is_client = matches!(self.io.directory.role(host), HostRole::Client(_));
        let is_rejected = network.is_rejected(host, own) && (is_client || network.is_rejected(own, host));
        !is_rejected && !network.is_cut(own, host) && !network.is_cut(host, own)
    }
}
