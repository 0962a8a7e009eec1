//! A node's record in the table, split into frequently and rarely used fields.
//!
//! Rules: ND-1 … ND-20. The address, flags and PONG time, which gossip needs, are in the row and the pulse.

use std::sync::Arc;

use rcsim_protocol::bus::AnnouncedNames;
use rcsim_protocol::{Epoch, NodeId, NodeIx, Offset, SlotSet};

use crate::cluster::link::LinkId;
use crate::cluster::refusals::Ballot;

/// The fields that every message from a node uses, in one cache line (ND-1 … ND-20). Times are Unix ms on my clock.
#[derive(Clone, Debug)]
#[repr(C, align(64))]
pub struct Peer {
    /// The time of the last packet from the node (ND-10).
    pub(crate) data_received: i64,
    /// The time of the oldest unanswered PING; 0 if there is none (ND-8).
    pub(super) ping_sent: i64,
    /// The highest config epoch seen for the node (ND-4).
    pub(crate) config_epoch: Epoch,
    /// The node's last reported replication offset (ND-13).
    pub(crate) repl_offset: Offset,
    /// The slots that the node owns in my view (ND-5). Must agree with the slot table.
    pub(crate) slots: SlotSet,
    /// The outbound link (ND-17).
    pub(super) link: Option<LinkId>,
    /// The node's master, if it is a replica (ND-7).
    pub(crate) master: Option<NodeIx>,
    /// The rarely used fields; `None` while all have their defaults. The members of a formed cluster share them until
    /// one changes them.
    pub(super) details: Option<Arc<PeerDetails>>,
}

/// The rarely used fields of a node's record.
#[derive(Clone, Debug)]
pub struct PeerDetails {
    /// The creation time of the record; set only for handshakes (ND-1), and in versions that repeat a MEET (DV-9).
    pub(crate) ctime: i64,
    /// When the node's link to me was closed last; 0 if never. Set only in versions that repeat a MEET.
    pub(crate) inbound_lost_time: i64,
    /// When I last sent the node a MEET; 0 if never.
    pub(crate) meet_sent: i64,
    /// When I last tried to connect to the node; 0 if never. Set only in versions that limit the retry rate (DV-52).
    pub(crate) dial_time: i64,
    /// When FAIL was set (ND-11).
    pub(crate) fail_time: i64,
    /// On a master: when I last voted for one of its replicas (ND-12).
    pub(crate) voted_time: i64,
    /// This voter's answer in my last election. Set only in versions that count each voter once (DV-137).
    pub(crate) ballot: Ballot,
    /// The time since when this master has been orphaned; 0 if it is not (ND-14).
    pub(crate) orphaned_time: i64,
    /// This master's replicas (ND-6).
    pub(crate) replicas: Vec<NodeIx>,
    /// Whether a second line in nodes.conf gave one of them another master. It stays listed, as on a real server.
    pub(crate) has_stale_replica: bool,
    /// The node's announced hostname (ND-16). Change it only through `View::set_hostname`.
    pub(crate) hostname: Option<Arc<str>>,
    /// The node's client IP as Valkey reads it from a Redis 8 peer: in fact that peer's cluster secret (DV-2).
    pub(crate) client_ip: Option<NodeId>,
    /// The names that the node has announced, also those that my version ignores (DV-109).
    pub(crate) names: Option<Arc<AnnouncedNames>>,
}

/// The default details, used by all records that have none of their own.
static NEW: PeerDetails = PeerDetails {
    ctime: 0,
    inbound_lost_time: 0,
    meet_sent: 0,
    dial_time: 0,
    fail_time: 0,
    voted_time: 0,
    ballot: Ballot::Open,
    orphaned_time: 0,
    replicas: Vec::new(),
    has_stale_replica: false,
    hostname: None,
    client_ip: None,
    names: None,
};

impl PeerDetails {
    /// Default details with this list of replicas.
    pub(crate) fn with_replicas(replicas: Vec<NodeIx>) -> PeerDetails {
        PeerDetails { replicas, ..NEW.clone() }
    }
}

impl Peer {
    /// The time of the oldest unanswered PING, in Unix ms; 0 if there is none (ND-8).
    pub(crate) fn ping_sent(&self) -> i64 {
        self.ping_sent
    }

    /// The outbound link; it exists while still connecting (ND-17, LK-4).
    pub(crate) fn link(&self) -> Option<LinkId> {
        self.link
    }

    /// The rarely used fields of the record.
    pub(crate) fn details(&self) -> &PeerDetails {
        self.details.as_deref().unwrap_or(&NEW)
    }

    /// The rarely used fields, for writing. Copies them first if they are shared.
    pub(crate) fn details_mut(&mut self) -> &mut PeerDetails {
        Arc::make_mut(self.details.get_or_insert_with(|| Arc::new(NEW.clone())))
    }

    /// Replaces the rarely used fields with a copy that other nodes share.
    pub(crate) fn share_details(&mut self, details: &Arc<PeerDetails>) {
        self.details = Some(Arc::clone(details));
    }

    /// An empty record for a newly added node.
    pub(super) fn new() -> Peer {
        Peer {
            data_received: 0,
            ping_sent: 0,
            config_epoch: Epoch::ZERO,
            repl_offset: Offset::ZERO,
            slots: SlotSet::empty(),
            link: None,
            master: None,
            details: None,
        }
    }
}
