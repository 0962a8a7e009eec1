//! A fault that explains what the logs say, with its reasons and with the other explanations that fit.

use crate::incident::LoggedIncident;
use crate::reading::said::{Takeover, Trouble};
use crate::sync_loop::SyncLoop;

/// What broke, or was done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultKind {
    /// The process was gone from one moment to the next.
    Crash,
    /// Its host was gone, and nothing closed its connections.
    PowerOff,
    /// The process was asked to end.
    Stop,
    /// A process began again.
    Restart,
    /// A process began again without nodes.conf, and so as a new node.
    RestartAsNew,
    /// The others did not reach the node, and its log is missing.
    Unreachable,
    /// The process stood still.
    Pause,
    /// The nodes and all others did not reach each other.
    Partition,
    /// Two nodes did not reach each other.
    LinkCut,
    /// A replica lost the connection to its master, and nothing else happened.
    ReplicationCut,
    /// An operator asked a replica to take over.
    Failover(Takeover, FailoverOutcome),
    /// The disk failed or was slow.
    Disk(Trouble),
    /// A replica synced again and again, or tried to.
    SyncLoop(SyncLoop),
}

/// The result of a manual failover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailoverOutcome {
    /// The replica became the master.
    Promoted,
    /// It was given up.
    TimedOut,
    /// The logs do not show it.
    Unknown,
}

impl FaultKind {
    /// Whether its first trace comes about a node timeout after it.
    pub(crate) const fn is_noticed_late(self) -> bool {
        matches!(self, FaultKind::Unreachable | FaultKind::Pause | FaultKind::Partition | FaultKind::LinkCut)
    }

    /// Whether the process is gone afterwards.
    pub(crate) const fn ends_process(self) -> bool {
        matches!(self, FaultKind::Crash | FaultKind::Stop | FaultKind::PowerOff)
    }

    /// Whether it is a state that lasts until a recovery. A process that is gone has a restart instead.
    pub(crate) const fn is_lasting(self) -> bool {
        self.is_noticed_late()
            || matches!(self, FaultKind::ReplicationCut | FaultKind::Disk(_) | FaultKind::SyncLoop(_))
    }

    /// The word in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            FaultKind::Crash => "crash",
            FaultKind::PowerOff => "power-off",
            FaultKind::Stop => "stop",
            FaultKind::Restart | FaultKind::RestartAsNew => "restart",
            FaultKind::Unreachable => "unreachable",
            FaultKind::Pause => "pause",
            FaultKind::Partition => "partition",
            FaultKind::LinkCut => "link-cut",
            FaultKind::ReplicationCut => "replication-cut",
            FaultKind::Failover(Takeover::Agreed, _) => "failover",
            FaultKind::Failover(Takeover::Forced, _) => "failover-force",
            FaultKind::Failover(Takeover::Taken, _) => "failover-takeover",
            FaultKind::Disk(_) => "disk",
            FaultKind::SyncLoop(_) => "sync-loop",
        }
    }
}

/// How sure a fault is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Certainty {
    /// A log says it.
    Said,
    /// Nothing else fits well.
    Likely,
    /// Something else fits as well.
    Unsure,
}

impl Certainty {
    /// The word in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            Certainty::Said => "said",
            Certainty::Likely => "likely",
            Certainty::Unsure => "unsure",
        }
    }
}

/// A fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// When it began, by the common clock.
    pub at_ms: i64,
    /// By how much that may be wrong.
    pub within_ms: i64,
    /// When it was over, if a line shows that. The last error is no such line.
    pub until_ms: Option<i64>,
    /// When the scenario ends it although no line shows an end, because the logs would be different had it lasted.
    pub assumed_until_ms: Option<i64>,
    /// What it was.
    pub kind: FaultKind,
    /// Its nodes, as indexes of [`LoggedIncident::members`].
    pub nodes: Vec<usize>,
    /// The nodes on each side of a partition, the main side last; empty for any other fault.
    pub sides: Vec<Vec<usize>>,
    /// How sure it is.
    pub certainty: Certainty,
    /// What the logs say that it explains.
    pub because: Vec<String>,
    /// Other explanations that fit.
    pub or: Vec<&'static str>,
}

/// Whether the last of these faults at a node, until this time, ended its process.
pub(crate) fn is_dead(known: &[Fault], node: usize, at_ms: i64) -> bool {
    let last = known.iter().filter(|fault| fault.nodes.contains(&node) && fault.at_ms <= at_ms);
    let last = last.max_by_key(|fault| fault.at_ms).map(|fault| fault.kind);
    last.is_some_and(FaultKind::ends_process)
}

impl Fault {
    /// A fault that a log names at this time.
    pub(crate) fn said(at_ms: i64, kind: FaultKind, node: usize, because: String) -> Fault {
        Fault {
            at_ms,
            within_ms: 0,
            until_ms: None,
            assumed_until_ms: None,
            kind,
            nodes: vec![node],
            sides: Vec::new(),
            certainty: Certainty::Said,
            because: vec![because],
            or: Vec::new(),
        }
    }

    /// Marks it as unsure, for this reason.
    pub(crate) fn doubt(&mut self, reason: String) {
        self.certainty = Certainty::Unsure;
        self.because.push(reason);
    }

    /// What happened, as a sentence without its time.
    pub fn text(&self, incident: &LoggedIncident) -> String {
        let nodes = list(incident, &self.nodes);
        let is = if self.nodes.len() > 1 { "were" } else { "was" };
        match self.kind {
            FaultKind::Crash if self.certainty == Certainty::Said => format!("{nodes} crashed"),
            FaultKind::Crash if self.nodes.iter().any(|node| incident.members[*node].is_poorly_known()) => {
                format!("{nodes} {is} down")
            }
            FaultKind::Crash => format!("{nodes} crashed or {is} killed"),
            FaultKind::RestartAsNew => format!("{nodes} restarted without nodes.conf, as a new node"),
            FaultKind::Unreachable => format!("{nodes} did not answer the other nodes"),
            FaultKind::PowerOff => format!("the host of {nodes} was down"),
            FaultKind::Stop => format!("{nodes} {is} stopped"),
            FaultKind::Restart => format!("{nodes} restarted"),
            FaultKind::Pause => format!("{nodes} froze"),
            FaultKind::Partition if self.sides.len() > 2 => {
                let sides: Vec<String> = self.sides.iter().map(|side| list(incident, side)).collect();
                format!("the network split into {} parts: {}", sides.len(), sides.join(" | "))
            }
            FaultKind::Partition => format!("{nodes} {is} cut off from the other nodes"),
            FaultKind::LinkCut => {
                format!("{nodes} lost contact with each other, but not with any other node")
            }
            FaultKind::ReplicationCut => format!("the replication link of {nodes} was interrupted"),
            FaultKind::Failover(how, outcome) => {
                let command = how.command().join(" ");
                match outcome {
                    FailoverOutcome::Promoted => format!("an operator made {nodes} the master: {command}"),
                    FailoverOutcome::TimedOut => {
                        format!("the manual failover to {nodes} timed out: {command}")
                    }
                    FailoverOutcome::Unknown => format!("{nodes} received {command}; rcsim found no result"),
                }
            }
            FaultKind::Disk(Trouble::SaveFailed) => format!("{nodes} could not save its data"),
            FaultKind::Disk(Trouble::AofFailed) => format!("{nodes} could not write its append-only file"),
            FaultKind::Disk(Trouble::FsyncFailed) => format!("{nodes} could not fsync its append-only file"),
            FaultKind::SyncLoop(sync_loop) => sync_loop.text(&nodes),
            FaultKind::Disk(Trouble::SlowDisk) => {
                format!("an fsync of the AOF of {nodes} took more than two seconds")
            }
        }
    }
}

/// Names of nodes as they stand in a sentence: `n1, n2 and n3`.
pub(crate) fn list(incident: &LoggedIncident, nodes: &[usize]) -> String {
    let names: Vec<String> = nodes.iter().map(|node| incident.members[*node].name.clone()).collect();
    rcsim_protocol::phrases::enumerated(&names, "and")
}
