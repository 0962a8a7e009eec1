//! One node's table of the cluster, as it appears in the input.

use std::collections::BTreeSet;
use std::sync::Arc;

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{Epoch, Gather, NodeFlags, NodeId, SlotSet};

use crate::input::ServerInfo;
use crate::node_table::NodeTable;

/// The collect script names a node by this many digits of its ID where it lists offsets.
pub(crate) const ID_START: usize = 16;

/// The command or file that a view comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Source {
    /// `CLUSTER NODES`.
    #[default]
    Nodes,
    /// A nodes.conf: the table as it was last saved.
    File,
    /// `CLUSTER SHARDS`, which has no epochs, times, PFAIL flags or open slots.
    Shards,
    /// `redis-cli --cluster check`, which leaves out the nodes that it did not reach.
    Check,
}

/// The node table of one node, or the table that `redis-cli --cluster check` has put together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RecordedView {
    pub(crate) source: Source,
    /// One line for each node, without handshakes.
    pub(crate) nodes: NodeTable,
    /// The nodes whose link state is `disconnected`.
    pub(crate) disconnected: BTreeSet<NodeId>,
    /// The host names that nodes announce.
    pub(crate) host_names: std::collections::BTreeMap<NodeId, String>,
    /// The addresses of unfinished handshakes.
    pub(crate) handshakes: Vec<String>,
    /// `currentEpoch`, if the text has it.
    pub(crate) current_epoch: Epoch,
    /// `lastVoteEpoch`, if the text has it.
    pub(crate) last_vote_epoch: Epoch,
    /// The text shows that lines are missing, so the absence of a node or slot proves nothing.
    pub(crate) is_partial: bool,
    /// The cluster uses TLS and has no plain port.
    pub(crate) is_tls_only: bool,
    /// `--cluster check` found that the nodes disagree about slots; it does not say how.
    pub(crate) reports_disagreement: bool,
    /// `--cluster check` found slots without an owner.
    pub(crate) reports_uncovered: bool,
    /// The open slots that `--cluster check` has summed up.
    pub(crate) reported_open: SlotSet,
    /// The host and port at which the collect script reached the node.
    pub(crate) asked_at: Option<(String, u16)>,
    /// The addresses at which the collect script reached two processes with this node's ID.
    pub(crate) twins: Option<[(String, u16); 2]>,
    /// The shards of CLUSTER SHARDS: for each node the first [`ID_START`] digits of its ID, and its replication offset.
    pub(crate) shards: Arc<Vec<Vec<(String, u64)>>>,
    /// The node's INFO, CLUSTER INFO and settings.
    pub(crate) info: ServerInfo,
}

impl RecordedView {
    /// The line with the flag `myself`.
    pub(crate) fn me(&self) -> Option<&SavedNode> {
        self.nodes.own_line()
    }

    /// The line about a node.
    pub(crate) fn node(&self, id: NodeId) -> Option<&SavedNode> {
        self.nodes.line_of(id)
    }

    /// The slots that have an owner.
    pub(crate) fn assigned(&self) -> SlotSet {
        assigned(&self.nodes)
    }

    /// The time of the output in Unix ms, as far as it shows; 0 if it has no times.
    pub(crate) fn written_ms(&self) -> i64 {
        self.nodes.last_heartbeat_ms().max(self.info.now_ms).unwrap_or(0)
    }

    /// Whether the node of this line answers. A master that has returned keeps its FAIL flag for a while (FD-14), with no
    /// PING outstanding.
    pub(crate) fn hears(&self, line: &SavedNode) -> bool {
        if line.flags.any(NodeFlags::MYSELF) {
            return true;
        }
        // Links are also down while they are being opened, and a file is often saved just then.
        let is_overdue = || line.ping_sent != 0 && self.written_ms() - line.ping_sent >= OPENING_MS;
        let is_linked =
            self.source == Source::File || !(self.disconnected.contains(&line.id) && is_overdue());
        let is_back = self.source == Source::Nodes
            && line.ping_sent == 0
            && line.pong_received > 0
            && self.written_ms() - line.pong_received < RECENT_MS;
        let is_flagged = line.flags.any(NodeFlags::PFAIL) || (line.flags.any(NodeFlags::FAIL) && !is_back);
        is_linked && !is_flagged && !line.flags.any(NodeFlags::NOADDR)
    }

    /// Whether it hears any node but itself.
    pub(crate) fn hears_others(&self) -> bool {
        self.nodes.iter().any(|line| !line.flags.any(NodeFlags::MYSELF) && self.hears(line))
    }
}

/// A healthy node's last PONG is younger than this: half the default node timeout, and some slack.
const RECENT_MS: i64 = 10_000;
/// A link to a running node is open after this time.
const OPENING_MS: i64 = 1_000;

/// The slots that these lines give an owner.
pub(crate) fn assigned(lines: &[SavedNode]) -> SlotSet {
    lines.iter().fold(SlotSet::empty(), |all, line| all.union(&line.slots))
}

/// Whether every master that a line names has a line, as in all complete outputs.
pub(crate) fn names_only_listed_masters(lines: &[SavedNode]) -> bool {
    let ids: BTreeSet<NodeId> = lines.iter().map(|line| line.id).gather();
    lines.iter().filter_map(|line| line.master).all(|master| ids.contains(&master))
}

/// A line for a node of which a summary gives only the address and the role.
pub(crate) fn summary_line(id: NodeId, host: &str, port: u16, flags: NodeFlags) -> SavedNode {
    SavedNode {
        id,
        ip: host.to_owned(),
        port,
        cport: port.checked_add(rcsim_protocol::settings::BUS_PORT_DISTANCE).unwrap_or(0),
        hostname: None,
        flags,
        master: None,
        ping_sent: 0,
        pong_received: 0,
        config_epoch: Epoch::ZERO,
        slots: SlotSet::empty(),
        migrating: Vec::new(),
        importing: Vec::new(),
    }
}
