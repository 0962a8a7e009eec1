//! The results of a run, as plain data for reports and tests.

use std::collections::BTreeMap;
use std::fmt;

use rcsim_protocol::{Epoch, NodeId, NodeIx, Offset, SlotSet};

use crate::application::Application;
use crate::binaries::Unjudged;
use crate::circumstances::Circumstances;
use crate::client_failure::ClientFailure;
use crate::consistency::Consistency;
use crate::ending::Ending;
use crate::fault_ledger::FaultLedger;
use crate::finding::Finding;
use crate::history::Operation;
use crate::impact::Impact;
use crate::invariant_guide::{Evidence, InvariantGuide};
use crate::judgement::{InvariantOutcome, Judgement};
use crate::loss::Loss;
use crate::outcome::{Examined, ExpectationOutcome};
use crate::record::{Place, Record};

/// How a run is judged. The order is that of precedence: the last one that applies wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Verdict {
    /// What the scenario asks for was tested and held, and nothing is left broken that it does not expect.
    Passed,
    /// Nothing has failed, but the run has not earned a pass, for one of the reasons in [`Doubt`](crate::Doubt).
    Vacuous,
    /// A budget ran out before a verdict.
    Unknown,
    /// The cluster was healed and did not recover in time.
    Liveness,
    /// An invariant was violated, or an expectation of the scenario did not hold.
    Violated,
    /// The same input gave another fingerprint.
    Nondeterministic,
}

impl Verdict {
    /// The word in reports.
    pub const fn name(self) -> &'static str {
        match self {
            Verdict::Passed => "passed",
            Verdict::Vacuous => "vacuous",
            Verdict::Unknown => "unknown",
            Verdict::Liveness => "liveness",
            Verdict::Violated => "violated",
            Verdict::Nondeterministic => "nondeterministic",
        }
    }

    /// The exit code of the command (`docs/reference/exit-codes.md`).
    pub const fn exit_code(self) -> u8 {
        match self {
            Verdict::Passed => 0,
            Verdict::Violated => 1,
            Verdict::Liveness => 3,
            Verdict::Nondeterministic => 4,
            Verdict::Vacuous => 5,
            Verdict::Unknown => 6,
        }
    }
}

/// The results of a finished run. Later releases may add fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// The scenario's name.
    pub scenario: String,
    /// The seed.
    pub seed: u64,
    /// The verdict.
    pub verdict: Verdict,
    /// Fingerprint of everything that happened, as 32 hex digits.
    pub fingerprint: String,
    /// Virtual time that passed, in ns.
    pub sim_ns: u64,
    /// Events that the engine handled.
    pub events: u64,
    /// Bus messages that were sent.
    pub messages: u64,
    /// Broken promises, in order of time.
    pub findings: Vec<Finding>,
    /// One entry per fault of the scenario, in order.
    pub faults: Vec<FaultLedger>,
    /// How often each event happened, by name; names that did not happen are absent.
    pub coverage: BTreeMap<&'static str, u64>,
    /// The programs of the timeline that began, in the order of their beginning.
    pub programs: Vec<ProgramRun>,
    /// The results of all client operations.
    pub clients: ClientTotals,
    /// How much of what each client asked for was answered, in the order of the scenario.
    pub availability: Vec<Availability>,
    /// The failed operations of clients by reason, in order of time.
    pub client_failures: Vec<ClientFailure>,
    /// The lost writes, in the order of their acknowledgement.
    pub losses: Vec<Loss>,
    /// The acknowledged writes that an older write of their own client overwrote when it arrived late. No node did anything
    /// wrong, so they are not among the losses.
    pub late_writes: Vec<Loss>,
    /// The state at the end: unserved slots, since when, and why.
    pub ending: Ending,
    /// The consistency of the client history, if it was checked.
    pub consistency: Option<Consistency>,
    /// One entry per fault that took a serving master away, and per promotion without such a fault.
    pub failovers: Vec<Failover>,
    /// The nodes at the end.
    pub nodes: Vec<NodeSummary>,
    /// The expectations of the scenario and their results, in order.
    pub expectations: Vec<ExpectationResult>,
    /// All records, if the run was asked to keep them; else those kept for the story.
    pub records: Vec<Record>,
    /// Client operations, if the run was asked to keep them: those that ended, in that order, and then the writes that
    /// were under way.
    pub operations: Vec<Operation>,
    /// The names of the nodes and places in the records.
    pub names: Names,
    /// The invariants that were not judged, and the causes of the violations that do not count.
    pub judgement: Judgement,
    /// What the run cost its users.
    pub impact: Impact,
    /// The causes that no event shows.
    pub circumstances: Circumstances,
    /// The user's own programs and hosts, in the order of their first start.
    pub applications: Vec<Application>,
    /// The expectations that were not checked, with the reasons.
    pub unchecked: Vec<Unjudged>,
    /// Whether a limit or the user stopped the run before its end.
    pub is_aborted: bool,
    /// The largest number of replicas that WAIT has reported for a write; `None` if no write was acknowledged.
    pub best_confirmation: Option<u32>,
    /// What the reports need from the catalogue of invariants, which is in a crate that they do not use.
    pub catalogue: Vec<InvariantGuide>,
}

impl Summary {
    /// Whether a controller has changed the cluster.
    pub fn has_interventions(&self) -> bool {
        self.faults.iter().any(|it| !it.interventions.is_empty())
    }

    /// The invariants that were not judged, and the causes of the violations that do not count.
    pub fn judgement(&self) -> &Judgement {
        &self.judgement
    }

    /// The id and the outcome of each invariant, in the order of `rcsim list invariants`.
    pub fn invariant_outcomes(&self) -> Vec<(&'static str, InvariantOutcome)> {
        let judgement = self.judgement();
        let outcome = |id: &str, examined: Option<Examined>| {
            if self.findings.iter().any(|finding| finding.id == id) {
                InvariantOutcome::Violated
            } else if judgement.why_unjudged(id).is_some() {
                InvariantOutcome::NotJudged
            } else {
                examined.map_or(InvariantOutcome::NothingToCheck, InvariantOutcome::Held)
            }
        };
        judgement.invariants.iter().map(|&(id, examined)| (id, outcome(id, examined))).collect()
    }

    /// The application that has this number among the clients; `None` for a client of the scenario.
    pub fn application(&self, client: u32) -> Option<&Application> {
        self.applications.iter().find(|application| application.client == client)
    }

    /// Why more writes may be lost than [`Summary::losses`] lists; `None` if the list is complete.
    pub fn why_losses_are_unknown(&self) -> Option<&str> {
        self.impact.why_losses_are_unknown.as_deref()
    }

    /// A violation of this invariant, as a clause of the verdict.
    pub fn effect(&self, id: &str) -> &'static str {
        self.guide(id).map_or("an invariant was violated", |guide| guide.effect)
    }

    /// The evidence for a violation of this invariant.
    pub fn evidence(&self, id: &str) -> Option<Evidence> {
        self.guide(id).map(|guide| guide.evidence)
    }

    fn guide(&self, id: &str) -> Option<&InvariantGuide> {
        self.catalogue.iter().find(|guide| guide.id == id)
    }
}

/// The names of the nodes and places in the records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names {
    /// By interned number: the id, and the place where its process lives or lived.
    pub nodes: Vec<(NodeId, Option<Place>)>,
    /// When nodes got a new id during the run, in virtual ns.
    pub began_ns: BTreeMap<NodeIx, u64>,
    /// The time for which [`Names::node`] names the nodes, in virtual ns; without it, the end of the run.
    pub now_ns: Option<u64>,
    /// By place: its name in the scenario.
    pub places: Vec<String>,
    /// By number: the clients' names in the scenario, and then the hosts of applications.
    pub clients: Vec<String>,
    /// The servers without cluster mode. Only the names of a finished run have them.
    pub standalone_servers: Vec<Place>,
}

impl Names {
    /// A name for reports: `n4`; `old n4` if the node there has another id at [`Names::now_ns`]; or the first characters
    /// of an id that belongs to no place.
    pub fn node(&self, node: NodeIx) -> String {
        match self.nodes.get(node.index()) {
            Some((_, Some(place))) => {
                if self.is_old(node, *place) {
                    format!("old {}", self.place(*place))
                } else {
                    self.place(*place)
                }
            }
            Some((id, None)) => id.short(),
            None => format!("{node:?}"),
        }
    }

    /// Whether the node at this place got another id later.
    fn is_old(&self, node: NodeIx, place: Place) -> bool {
        let later = (node.0 + 1..).zip(&self.nodes[node.index() + 1..]);
        let mut followers = later.filter(|(_, (_, other))| *other == Some(place));
        followers.any(|(later, _)| {
            let began_ns = self.began_ns.get(&NodeIx(later)).copied().unwrap_or(0);
            self.now_ns.is_none_or(|now_ns| began_ns <= now_ns)
        })
    }

    /// Whether a node has no cluster mode.
    pub fn is_standalone(&self, node: NodeIx) -> bool {
        let place = self.nodes.get(node.index()).and_then(|(_, place)| *place);
        place.is_some_and(|place| self.standalone_servers.contains(&place))
    }

    /// The name of a client in the scenario.
    pub fn client(&self, client: u32) -> String {
        if client == crate::Receipt::OWN_CLIENT {
            return "the test".to_owned();
        }
        self.clients.get(client as usize).cloned().unwrap_or_else(|| format!("client {client}"))
    }

    /// The name of a place in the scenario.
    pub fn place(&self, place: Place) -> String {
        self.places.get(place.index()).cloned().unwrap_or_else(|| place.to_string())
    }
}

/// A program of the timeline, with its output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramRun {
    /// The id of its entry in the scenario.
    pub id: String,
    /// The terminal that it ran on.
    pub terminal: String,
    /// The command line.
    pub line: String,
    /// When it began, in virtual ns.
    pub started_ns: u64,
    /// Its end, unless it was still running at the end of the run.
    pub ended: Option<ProgramEnd>,
    /// Its output, in order.
    pub output: Vec<Said>,
}

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProgramEnd {
    /// When, in virtual ns.
    pub at_ns: u64,
    /// The exit status; 137 if it was killed.
    pub status: i32,
}

/// Something that a program printed: not necessarily a whole line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Said {
    /// When, in virtual ns.
    pub at_ns: u64,
    /// Whether it went to standard error.
    pub is_error: bool,
    /// The text.
    pub text: String,
}

impl ProgramRun {
    /// Whether it creates a cluster with `redis-cli --cluster create`.
    pub fn is_creator(&self) -> bool {
        self.line.contains("--cluster create")
    }

    /// Whether it was to create a cluster, and was still running at the end.
    pub fn is_hanging_creator(&self) -> bool {
        self.is_creator() && self.ended.is_none()
    }

    /// Whether it still waits for the cluster that it creates. A script that only watches its cluster does not.
    pub fn waits_for_cluster(&self, ending: &Ending) -> bool {
        let is_complete = || ending.is_up() || self.shown().contains("slots covered");
        self.is_hanging_creator() && (self.waits_for_nodes_to_join() || !ending.has_served || !is_complete())
    }

    /// Whether its last redis-cli has sent CLUSTER MEET and has not seen the nodes agree.
    pub fn waits_for_nodes_to_join(&self) -> bool {
        let shown = self.shown();
        let since = shown.rsplit_once("Waiting for the cluster to join");
        since.is_some_and(|(_, rest)| !rest.contains(">>> "))
    }

    /// The reason why a script could not continue, such as an unhealthy container or a command that is not simulated.
    /// Such a script prints `rcsim: ` and the reason last, and exits with 125 as Docker does.
    pub fn obstacle(&self) -> Option<&str> {
        self.ended.filter(|end| end.status == 125)?;
        self.output.last()?.text.trim_end().strip_prefix("rcsim: ")
    }

    /// All that it printed to standard output.
    pub fn standard_output(&self) -> String {
        self.output.iter().filter(|said| !said.is_error).map(|said| said.text.as_str()).collect()
    }

    /// All that it printed, as a terminal shows it.
    pub fn shown(&self) -> String {
        self.output.iter().map(|said| said.text.as_str()).collect()
    }
}

/// The results of all client operations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClientTotals {
    /// Operations that were acknowledged.
    pub ok: u64,
    /// Operations that were refused and had no effect.
    pub failed: u64,
    /// Operations that may or may not have had an effect.
    pub unknown: u64,
    /// Operations that had no answer for too long when the run ended, and those that were due while a client waited and
    /// were never sent. They are in none of the numbers above.
    pub unanswered: u64,
    /// Acknowledged writes that are neither there at the end nor overwritten by a later one.
    pub lost_acknowledged: u64,
    /// Acknowledged writes that exist at the end, but cannot be read because no node serves their slots.
    pub unreachable_acknowledged: u64,
    /// Reads that did not see a write which had been acknowledged before they were asked for, and is not lost.
    pub stale_reads: u64,
    /// How long ago, at most, the oldest write that a read did not see had been acknowledged, in ns.
    pub stalest_ns: u64,
}

/// How much of what a client asked for was answered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Availability {
    /// The client's name.
    pub client: String,
    /// Operations that were acknowledged.
    pub answered: u64,
    /// All operations that were due, those included that were never sent.
    pub operations: u64,
}

/// The stages of one failover: virtual ms since `down_at_ms`, which itself counts from the start of the run; `None` where a
/// stage was not reached.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Failover {
    /// The master that was lost or replaced, by name.
    pub master: String,
    /// What took it away. If a message alone promoted the winner, `votes` is `None`.
    pub cause: FailoverCause,
    /// When it was taken away.
    pub down_at_ms: Option<Millis>,
    /// First PFAIL at any other node.
    pub first_pfail_ms: Option<Millis>,
    /// First FAIL at any other node.
    pub first_fail_ms: Option<Millis>,
    /// FAIL at all other nodes that run.
    pub fail_known_by_all_ms: Option<Millis>,
    /// The winner's election got its date.
    pub election_scheduled_ms: Option<Millis>,
    /// The winner asked for votes.
    pub election_started_ms: Option<Millis>,
    /// The winner became a master.
    pub promoted_ms: Option<Millis>,
    /// All nodes that run have the winner as owner of the slots.
    pub slots_agreed_ms: Option<Millis>,
    /// All nodes that run have state ok.
    pub cluster_ok_ms: Option<Millis>,
    /// The old master serves its slots again, and no replica had replaced it.
    pub back_ms: Option<Millis>,
    /// The winner, by name.
    pub winner: Option<String>,
    /// Its config epoch.
    pub epoch: Option<Epoch>,
    /// Votes it counted.
    pub votes: Option<u32>,
}

impl Failover {
    /// Whether nothing is left to wait for: the slots are agreed on, and the cluster is up everywhere.
    pub const fn is_whole(&self) -> bool {
        self.slots_agreed_ms.is_some() && self.cluster_ok_ms.is_some()
    }
}

/// What took a master away.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FailoverCause {
    /// Its process was killed.
    Crash,
    /// Its host lost power.
    PowerOff,
    /// Its process was paused.
    Pause,
    /// It was told to shut down.
    Stop,
    /// Its process exited by itself.
    Exit,
    /// A partition or a cut separated it from the majority of masters.
    Partition,
    /// An operator asked for the failover.
    Manual,
    /// A replica took over although the master had none of these troubles.
    #[default]
    Election,
}

impl FailoverCause {
    /// The word in reports and in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            FailoverCause::Crash => "crash",
            FailoverCause::PowerOff => "power-off",
            FailoverCause::Pause => "pause",
            FailoverCause::Stop => "stop",
            FailoverCause::Exit => "exit",
            FailoverCause::Partition => "partition",
            FailoverCause::Manual => "manual",
            FailoverCause::Election => "election",
        }
    }
}

impl fmt::Display for FailoverCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.word())
    }
}

/// Virtual time in thousandths of a millisecond, kept exact; shown as milliseconds with three decimals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Millis(pub u64);

impl Millis {
    /// From virtual nanoseconds.
    pub const fn from_ns(ns: u64) -> Millis {
        Millis(ns / 1000)
    }
}

/// A node at the end of the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSummary {
    /// Its name in the scenario.
    pub name: String,
    /// Its role, or why it has none.
    pub role: NodeStatus,
    /// Its config epoch; as a replica its master's.
    pub config_epoch: Epoch,
    /// Slots that it owns in its own view.
    pub slots: SlotSet,
    /// The cluster's state in its own view.
    pub state: ClusterState,
    /// The name of its master, if it is a replica.
    pub master: Option<String>,
    /// How far it is in its replication stream, in bytes; `None` if no process runs.
    pub offset: Option<Offset>,
    /// How many bytes of its master's stream it does not have yet, if it is a replica, both run, and its data are from
    /// that stream.
    pub lag: Option<u64>,
}

/// The role of a node, or why it has none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeStatus {
    /// It runs as a master.
    Master,
    /// It runs as a replica.
    Replica,
    /// It runs without cluster mode.
    Standalone,
    /// It has no process.
    Down,
    /// Its process is paused.
    Paused,
    /// Its host has no power.
    Off,
    /// It is a real server whose role is not known.
    Unreachable,
}

impl NodeStatus {
    /// The word in reports and in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            NodeStatus::Master => "master",
            NodeStatus::Replica => "replica",
            NodeStatus::Standalone => "standalone",
            NodeStatus::Down => "down",
            NodeStatus::Paused => "paused",
            NodeStatus::Off => "off",
            NodeStatus::Unreachable => "unreachable",
        }
    }

    /// Whether it is a node of a cluster whose process runs.
    pub const fn is_active(self) -> bool {
        matches!(self, NodeStatus::Master | NodeStatus::Replica)
    }
}

impl fmt::Display for NodeStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.word())
    }
}

/// What a node reports as `cluster_state`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterState {
    /// It serves requests.
    Ok,
    /// It refuses them, or has no process.
    Fail,
}

impl ClusterState {
    /// The word in reports and in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            ClusterState::Ok => "ok",
            ClusterState::Fail => "fail",
        }
    }
}

impl fmt::Display for ClusterState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.word())
    }
}

/// An expectation of the scenario and its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpectationResult {
    /// It as a sentence.
    pub text: String,
    /// Its result, with the evidence.
    pub outcome: ExpectationOutcome,
    /// What happened instead, or when it was satisfied.
    pub seen: String,
}

impl ExpectationResult {
    /// Whether it was met; `None` if it had nothing to check, or was cut short.
    pub const fn held(&self) -> Option<bool> {
        self.outcome.held()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_that_another_one_followed_is_old() {
        let at = |place| (NodeId::from_random([0; 3]), Some(Place(place)));
        let names = Names {
            nodes: vec![at(0), at(1), at(0)],
            places: vec!["n1".to_owned(), "n2".to_owned()],
            ..Names::default()
        };
        let told: Vec<String> = (0..3).map(|node| names.node(NodeIx(node))).collect();
        assert_eq!(told, ["old n1", "n2", "n1"]);
    }

    #[test]
    fn an_identity_is_old_only_when_the_other_one_has_begun() {
        let at = |place| (NodeId::from_random([0; 3]), Some(Place(place)));
        let mut names = Names {
            nodes: vec![at(0), at(0)],
            began_ns: BTreeMap::from([(NodeIx(1), 50)]),
            places: vec!["n1".to_owned()],
            ..Names::default()
        };
        let told = [Some(49), Some(50), None].map(|now_ns| {
            names.now_ns = now_ns;
            names.node(NodeIx(0))
        });
        assert_eq!(told, ["n1", "old n1", "old n1"]);
    }
}
