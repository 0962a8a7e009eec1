//! The timeline as a run reads it. Unlike [`Scenario`], these types are not released and may grow.

use std::ops::Deref;
use std::sync::Arc;

use rcsim_protocol::Model;

use crate::model::{
    Action, ActionKind, Aim, AuditDemand, Edge, Expectation, Extension, Origin, ProgramSpec, RequestFilter,
    RestartChange, Scenario, Span, Target, When,
};
use crate::typed::Addition;

/// The decoded entries of a timeline, with the same indexes. Clones share them.
#[derive(Clone, Debug)]
pub struct Plan {
    entries: Arc<Vec<PlannedEntry>>,
    until: Span,
}

/// A timeline entry with all that belongs to it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
    /// The model that it starts, if it is a restart with a `version`.
    pub model: Option<Model>,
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
