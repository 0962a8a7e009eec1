//! What a timeline entry has done: when it acted, on which hosts, and with what effect.
//!
//! The executions of a repeating entry can overlap, and the event `fault-ended` does not say which of them has ended. So
//! code that reads a finished run takes the ends from here, and never pairs the events itself.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::action_kind::{ActionKind, ActionSubject};

/// The effects of a timeline entry. Later releases may add fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultLedger {
    /// Its id in the scenario.
    pub id: String,
    /// The entry that it is a step of.
    pub part_of: Option<PartOf>,
    /// Whether rcsim has generated the entry.
    pub is_drawn: bool,
    /// The kind of its action; `None` in the ledger that stands for a nemesis which drew no fault.
    pub kind: Option<ActionKind>,
    /// The command or the command line of the program, or the messages that it concerns.
    pub says: Option<String>,
    /// Whether it is a crash of the forked child, which leaves the server running.
    pub hits_child: bool,
    /// Whether it only reads keys or the state of nodes, and so can have caused nothing.
    pub only_reads: bool,
    /// The times that it acted, in order; empty if it never did.
    pub executions: Vec<FaultExecution>,
    /// Whether it must have an effect for the run to mean anything.
    pub must_fire: bool,
    /// Its effects by name: messages cut, connections reset, writes lost …; zeros are left out.
    pub effect: BTreeMap<&'static str, u64>,
    /// If it runs a controller, what that has done to the cluster, in order of time.
    pub interventions: Vec<Intervention>,
}

/// A controller's command that can change a node, or its order to stop or start one.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Intervention {
    /// When it was sent, in ns.
    pub at_ns: u64,
    /// The name of the node that got the command; `None` for an order.
    pub node: Option<String>,
    /// Its name with its subcommand, such as `CLUSTER FORGET`, or the first word of an order.
    pub verb: String,
    /// The whole of it, without passwords, and with names in place of node IDs.
    pub text: String,
}

impl Intervention {
    /// An intervention with these parts.
    pub fn new(at_ns: u64, node: Option<String>, verb: String, text: String) -> Intervention {
        Intervention { at_ns, node, verb, text }
    }
}

/// The entry that another one is a step of. Users choose ids, so only this says which entries belong together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartOf {
    /// The id of that entry. Shrinking or editing may have removed it from the timeline.
    pub parent: String,
    /// What the step does for it.
    pub step: StepKind,
}

/// What a step does for the entry that it is part of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepKind {
    /// It is the restart that `for` stands for on a fault that ends processes.
    Restart,
    /// It is a step of a rollout. The first one has the id of the rollout, and so is its own parent.
    Rollout,
    /// It stops the nodes that an order has removed from a served cluster, or marks that they have stopped.
    Removal,
}

impl PartOf {
    /// A step of the entry with this id.
    pub fn new(parent: &str, step: StepKind) -> PartOf {
        PartOf { parent: parent.to_owned(), step }
    }

    /// The id of the parent, if this is such a step.
    pub fn parent_for(&self, step: StepKind) -> Option<&str> {
        (self.step == step).then_some(&self.parent)
    }
}

/// One time that a timeline entry acted. Executions with the same hosts share their lists, because an entry may repeat
/// many thousand times.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultExecution {
    /// When it began, in virtual ns.
    pub start_ns: u64,
    /// When its fault or its program ended; `None` if that outlasted the run. An action without a length, such as a crash,
    /// ends as it begins.
    pub end_ns: Option<u64>,
    /// The names of the hosts that it selected.
    pub targets: Arc<[String]>,
    /// The same hosts by their side, if it is a fault of the network. A host on several sides is listed only on the first.
    pub sides: Arc<[Vec<String>]>,
    /// The traffic between those sides that it affects.
    pub direction: Direction,
    /// Why a fault in several steps has given up.
    pub obstacle: Option<String>,
}

/// The traffic between the sides of a network fault that the fault affects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Direction {
    /// All traffic between any two of the sides, as in a partition.
    #[default]
    Across,
    /// That from the first side to the second.
    OneWay,
    /// That between the two sides, in both directions.
    BothWays,
}

impl FaultLedger {
    /// The word for its kind: `crash`, `partition` …
    pub fn word(&self) -> &'static str {
        self.kind.map_or("nemesis", ActionKind::word)
    }

    /// The part of the world that the entry acts on.
    pub fn subject(&self) -> Option<ActionSubject> {
        self.kind.map(ActionKind::subject)
    }

    /// The id of the rollout that it is a step of.
    pub fn rollout(&self) -> Option<&str> {
        self.part_of.as_ref()?.parent_for(StepKind::Rollout)
    }

    /// Whether it had any effect.
    pub fn fired(&self) -> bool {
        !self.executions.is_empty() && self.effect.values().any(|count| *count > 0)
    }

    /// When each execution began, in virtual ns.
    pub fn starts_ns(&self) -> impl DoubleEndedIterator<Item = u64> {
        self.executions.iter().map(|execution| execution.start_ns)
    }

    /// When it began for the first time.
    pub fn first_start_ns(&self) -> Option<u64> {
        self.starts_ns().next()
    }

    /// When it began for the last time.
    pub fn last_start_ns(&self) -> Option<u64> {
        self.starts_ns().next_back()
    }

    /// Whether an execution began at exactly this time.
    pub fn started_at(&self, at_ns: u64) -> bool {
        self.execution_at(at_ns).is_some_and(|execution| execution.start_ns == at_ns)
    }

    /// The last execution that began up to this time.
    pub fn execution_at(&self, at_ns: u64) -> Option<&FaultExecution> {
        let begun = self.executions.partition_point(|execution| execution.start_ns <= at_ns);
        self.executions[..begun].last()
    }

    /// The hosts that any of its executions selected, each once.
    pub fn targets(&self) -> Vec<String> {
        let mut names = Vec::new();
        for name in self.executions.iter().flat_map(|execution| execution.targets.iter()) {
            if !names.contains(name) {
                names.push(name.clone());
            }
        }
        names
    }

    /// All executions as one, for a report that has a single line for the entry: the start and the sides of the first, the
    /// targets of all, the end of the last, and the latest obstacle.
    pub fn overall(&self) -> FaultExecution {
        let Some(first) = self.executions.first() else { return FaultExecution::default() };
        FaultExecution {
            end_ns: self.executions.last().and_then(|last| last.end_ns),
            targets: self.targets().into(),
            obstacle: self.executions.iter().rev().find_map(|execution| execution.obstacle.clone()),
            ..first.clone()
        }
    }
}

impl FaultExecution {
    /// Its targets as reports list them, with a sign between the sides: `n1`, `c1`, `|`, `n2`.
    pub fn labels(&self) -> Vec<String> {
        let sign = match self.direction {
            Direction::Across => "|",
            Direction::OneWay => "->",
            Direction::BothWays => "<->",
        };
        if self.sides.is_empty() { self.targets.to_vec() } else { self.sides.join(&sign.to_owned()) }
    }
}
