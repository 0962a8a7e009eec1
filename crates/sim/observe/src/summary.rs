//! The results of a run, as plain data for reports and tests.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_protocol::{Epoch, NodeId, NodeIx, Offset, SlotSet};

use crate::action_kind::{ActionKind, ActionSubject};
use crate::changing_targets::ChangingTargets;
use crate::client_failure::ClientFailure;
use crate::consistency::Consistency;
use crate::ending::Ending;
use crate::finding::Finding;
use crate::history::Operation;
use crate::judgement::{InvariantOutcome, Judgement};
use crate::loss::Loss;
use crate::record::{Place, Record};

/// How a run is judged. The order is that of precedence: the last one that applies wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// All that was expected held.
    Passed,
    /// A fault had no effect, an expected event never happened, or no cluster was formed.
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

/// The results of a finished run.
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
}

impl Summary {
    /// The id and the outcome of each invariant, in the order of `rcsim list invariants`.
    pub fn invariant_outcomes(&self) -> Vec<(&'static str, InvariantOutcome)> {
        let judgement = self.judgement();
        let outcome = |id: &str| {
            if self.findings.iter().any(|finding| finding.id == id) {
                InvariantOutcome::Violated
            } else if judgement.why_unjudged(id).is_some() {
                InvariantOutcome::NotJudged
            } else {
                InvariantOutcome::Held
            }
        };
        judgement.invariants.iter().map(|id| (*id, outcome(id))).collect()
    }

    /// The same as the field `records`.
    pub fn event_records(&self) -> &[Record] {
        &self.records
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
    /// The targets of repeating timeline entries.
    #[doc(hidden)]
    pub targets: ChangingTargets,
    /// The released `Summary` cannot get a field, but this part of it can. Only the module `released` uses it.
    #[doc(hidden)]
    pub judgement: Option<Arc<Judgement>>,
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

    /// The name of a client in the scenario.
    pub fn client(&self, client: u32) -> String {
        self.clients.get(client as usize).cloned().unwrap_or_else(|| format!("client {client}"))
    }

    /// The name of a place in the scenario.
    pub fn place(&self, place: Place) -> String {
        self.places.get(place.index()).cloned().unwrap_or_else(|| place.to_string())
    }
}

/// The effects of a timeline entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultLedger {
    /// Its id in the scenario.
    pub id: String,
    /// The word that names its kind: `crash`, `partition` …
    pub kind: String,
    /// The names of its targets. If it repeats, those of all executions, or a network fault's first sides.
    pub targets: Vec<String>,
    /// The command or the command line of the program, or the messages that it concerns.
    pub says: Option<String>,
    /// When it began, in virtual ns; empty if it never did.
    pub started_ns: Vec<u64>,
    /// Whether it must have an effect for the run to mean anything.
    pub must_fire: bool,
    /// Its effects by name: messages cut, connections reset, writes lost …; zeros are left out.
    pub effect: BTreeMap<&'static str, u64>,
}

impl FaultLedger {
    /// The kind as a type; `None` only in a ledger that was built by hand with an unknown word.
    pub fn action_kind(&self) -> Option<ActionKind> {
        ActionKind::from_word(&self.kind)
    }

    /// The part of the world that the entry acts on.
    pub fn subject(&self) -> Option<ActionSubject> {
        self.action_kind().map(ActionKind::subject)
    }

    /// Whether it had any effect.
    pub fn fired(&self) -> bool {
        !self.started_ns.is_empty() && self.effect.values().any(|count| *count > 0)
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
    /// What took it away: the fault's word, `manual`, or else `election`. If a message alone promoted the winner,
    /// `votes` is `None`.
    pub cause: String,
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
    /// `master`, `replica`, `standalone` (without cluster mode), `down`, `paused` or `off`.
    pub role: &'static str,
    /// Its config epoch; as a replica its master's.
    pub config_epoch: Epoch,
    /// Slots that it owns in its own view.
    pub slots: SlotSet,
    /// `ok` or `fail` in its own view.
    pub state: &'static str,
    /// The name of its master, if it is a replica.
    pub master: Option<String>,
    /// How far it is in its replication stream, in bytes; `None` if no process runs.
    pub offset: Option<Offset>,
    /// How many bytes of its master's stream it does not have yet, if it is a replica, both run, and its data are from
    /// that stream.
    pub lag: Option<u64>,
}

/// An expectation of the scenario and its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpectationResult {
    /// It as a sentence.
    pub text: String,
    /// Whether it was satisfied; `None` if what it refers to never happened.
    pub held: Option<bool>,
    /// What happened instead, or when it was satisfied.
    pub seen: String,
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
