//! The timeline as generators write it and as a run reads it.
//!
//! Unlike [`Scenario`], these types are not released and may grow.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use crate::model::{
    Action, ActionKind, Aim, AuditDemand, Edge, Entry, Expectation, Extension, Member, Origin, ProgramSpec,
    RequestFilter, RestartChange, Rollout, Scenario, Span, Target, When,
};
use crate::read::restart_after;
use crate::typed::Addition;

/// The decoded entries of a timeline, with the same indexes. Clones share them.
#[derive(Clone, Debug)]
pub struct Plan {
    entries: Arc<Vec<PlannedEntry>>,
    until: Span,
}

/// A timeline entry with all that belongs to it.
///
/// A generator starts with [`PlannedEntry::new`], and adds the result with [`Scenario::push_planned`]. The fields
/// `request`, `predecessors`, `kind` and `length` follow from the others, so it leaves them alone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedEntry {
    /// Its name in reports and references, which also names its random stream.
    pub id: String,
    /// Who wrote it.
    pub origin: Origin,
    /// When it acts.
    pub when: When,
    /// The requests that it waits for, with the number of the one that triggers it.
    pub request: Option<(RequestFilter, u32)>,
    /// The beginnings and ends that it waits for, each with the index of its entry.
    pub predecessors: Vec<(Edge, usize)>,
    /// The kind of its action, as the scenario spells it.
    pub kind: ActionKind,
    /// What it does.
    pub action: PlannedAction,
    /// How long its fault lasts, if that is given.
    pub length: Option<Span>,
    /// The part of its target that it hits.
    pub aim: Option<Aim>,
    /// The further changes that it makes if it is a restart.
    pub restart_change: RestartChange,
    /// Whether the run is inconclusive if it has no effect.
    pub must_fire: bool,
}

/// What an entry does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlannedAction {
    /// An action that means what its variant says: a `Command` is one Redis command.
    Basic(Action),
    /// Any other action.
    Extension(Extension),
}

impl Plan {
    /// Decodes the timeline of a scenario.
    pub fn of(scenario: &Scenario) -> Plan {
        Plan { entries: Arc::new(scenario.decode_entries(0)), until: scenario.until }
    }

    /// Appends entries to the plan and to its scenario, so that the scenario still reproduces the run.
    pub fn append(&mut self, addition: Addition, scenario: &mut Scenario) {
        let first = self.len();
        assert_eq!(scenario.timeline.len(), first, "the plan belongs to another scenario");
        scenario.append(addition);
        Arc::make_mut(&mut self.entries).extend(scenario.decode_entries(first));
    }

    /// The time after which no entry repeats.
    pub fn until(&self) -> Span {
        self.until
    }

    /// The entry with this id.
    pub fn entry(&self, id: &str) -> Option<&PlannedEntry> {
        self.iter().find(|entry| entry.id == id)
    }
}

impl Deref for Plan {
    type Target = [PlannedEntry];

    fn deref(&self) -> &[PlannedEntry] {
        &self.entries
    }
}

impl PlannedEntry {
    /// A user's entry that must have an effect, like one in a file that has no further keys.
    pub fn new(id: String, when: When, action: impl Into<Action>) -> PlannedEntry {
        PlannedEntry::from(Entry { id, when, action: action.into(), must_fire: true })
    }

    /// The entries for this fault with the key `for`. A fault that ends processes is followed by their restart.
    pub fn lasting(self, length: Span) -> Vec<PlannedEntry> {
        let mut fault = self.to_entry();
        let mut restart = None;
        match fault.action.length_mut() {
            Some(own_length) => *own_length = Some(length),
            None => restart = restart_after(&fault, length),
        }
        let restart = restart.map(|restart| self.step(restart));
        let fault = PlannedEntry { action: fault.action.decode(), length: fault.action.length(), ..self };
        std::iter::once(fault).chain(restart).collect()
    }

    /// The entries for a rollout of `nodes`, which are `members` of the cluster. This entry marks their start.
    pub fn rolling_out(self, rollout: &Rollout, nodes: Vec<String>, members: &[Member]) -> Vec<PlannedEntry> {
        let mut changes = BTreeMap::new();
        let steps = rollout.steps(self.to_entry(), nodes, members, &mut changes);
        let plan = |step: Entry| {
            let restart_change = changes.remove(&step.id).unwrap_or_default();
            PlannedEntry { restart_change, ..self.step(step) }
        };
        steps.into_iter().map(plan).collect()
    }

    /// One of the entries that this one stands for, which all have its origin.
    fn step(&self, step: Entry) -> PlannedEntry {
        PlannedEntry { origin: self.origin.clone(), ..step.into() }
    }

    /// The version that it starts, if it is a restart with a `version`.
    pub fn version(&self) -> Option<rcsim_protocol::Version> {
        if let Action::Upgrade { version, .. } = self.basic()? { Some(*version) } else { None }
    }

    /// Its action, unless that is an extension.
    pub fn basic(&self) -> Option<&Action> {
        if let PlannedAction::Basic(action) = &self.action { Some(action) } else { None }
    }

    /// The program that it starts, if any.
    pub fn program(&self) -> Option<ProgramSpec<'_>> {
        match &self.action {
            PlannedAction::Basic(action) => action.program(),
            PlannedAction::Extension(extension) => extension.program(),
        }
    }

    /// What it demands, if it is an audit.
    pub fn audit_demand(&self) -> Option<AuditDemand> {
        let PlannedAction::Extension(Extension::Audit { demand, .. }) = self.action else { return None };
        Some(demand)
    }

    /// Its expectations, if it is a `check`. Such an entry has no fault number, ledger or events.
    pub fn checks(&self) -> Option<&[Expectation]> {
        if let Action::Check(expectations) = self.basic()? { Some(expectations) } else { None }
    }

    /// The targets that its action names.
    pub fn targets(&self) -> Vec<&Target> {
        match &self.action {
            PlannedAction::Basic(action) => action.targets(),
            PlannedAction::Extension(extension) => extension.targets(),
        }
    }
}
