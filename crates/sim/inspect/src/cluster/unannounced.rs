//! Finds the changes of a node's own role or config epoch that it does not announce at once (DV-44).
//!
//! The next regular heartbeat repairs a forgotten broadcast, so no invariant notices it unless the node dies first.

use litemap::LiteMap;
use rcsim_observe::binaries::OmissionKind;
use rcsim_protocol::{Epoch, NodeIx};

use super::evidence::Observation;
use super::links::Links;
use super::table::{NodeTable, SILENT};

/// The time for the broadcast, from the end of the iteration with the change, in ns.
const GRACE_NS: u64 = 10_000_000;

/// A replica's heartbeat has its master's epoch, which is not its own to announce.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Master(Epoch),
    ReplicaOf(NodeIx),
}

impl Role {
    fn new(master: Option<NodeIx>, config_epoch: Epoch) -> Role {
        master.map_or(Role::Master(config_epoch), Role::ReplicaOf)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Announcements {
    /// The role in the last heartbeat to each peer.
    told: LiteMap<NodeIx, Role>,
    role: Option<Role>,
    /// The last change, until it is judged, and its monotonic time.
    change: Option<(OmissionKind, u64)>,
}

impl Announcements {
    pub(super) fn observe(&mut self, observation: &Observation) {
        if let Observation::Sent(packet) = observation
            && let (Some(peer), Some(_)) = (packet.peer, packet.message.heartbeat())
        {
            let header = &packet.message.header;
            self.told.insert(peer, Role::new(header.master, header.config_epoch));
        }
    }

    /// Called between two iterations of the event loop. Only peers that have a working link and are not suspected must be told.
    pub(super) fn check(
        &mut self,
        table: &NodeTable,
        links: &Links,
        now_ns: u64,
    ) -> Option<(OmissionKind, String)> {
        let role = Role::new(table.myself().master, table.myself().config_epoch);
        if let Some(old) = self.role.replace(role).filter(|old| *old != role) {
            let kind = match (old, role) {
                (Role::Master(_), Role::Master(_)) => OmissionKind::UnannouncedEpoch,
                _ => OmissionKind::UnannouncedRole,
            };
            self.change = Some((kind, now_ns));
        }
        let (kind, _) = self.change.take_if(|(_, at_ns)| now_ns >= *at_ns + GRACE_NS)?;
        let reachable = table.peers().filter(|it| links.can_send_to(it.node) && !it.flags.any(SILENT));
        let outdated =
            reachable.filter(|it| self.told.get(&it.node).is_some_and(|told| *told != role)).count();
        let news = match role {
            Role::Master(Epoch(epoch)) => format!("it is a master with config epoch {epoch}"),
            Role::ReplicaOf(_) => "it has a new master".to_owned(),
        };
        (outdated > 0).then(|| (kind, format!("had not told {outdated} of its peers that {news}")))
    }
}
