//! One entry of the timeline, and the entries that it can stand for.

use std::collections::BTreeMap;

use rcsim_protocol::{Gather, Version};

use super::{
    Action, ActionKind, Aim, AuditDemand, Expectation, Origin, PartOf, ProgramSpec, RestartChange, Scenario,
    Span, StepKind, Target, When,
};
use crate::read::restart_after;

/// One entry of the timeline. Later releases may add fields, so start with [`Entry::new`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its name in reports and in `"of"`: given, or made of the action's word and a number (`crash-1`). It is unique, and
    /// also names the entry's random stream, so that removing one entry leaves the random targets of the others alone.
    pub id: String,
    /// When it acts.
    pub when: When,
    /// What it does.
    pub action: Action,
    /// Whether the run is inconclusive if this entry has no effect.
    pub must_fire: bool,
    /// Who wrote it.
    pub origin: Origin,
    /// The entry that it is a step of.
    pub part_of: Option<PartOf>,
    /// The part of its target that it hits.
    pub aim: Option<Aim>,
    /// The further changes that it makes if it is a restart.
    pub restart_change: RestartChange,
}

impl Entry {
    /// A user's entry that must have an effect, like one in a file that has no further keys. Unlike that, it is not
    /// validated.
    pub fn new(id: String, when: When, action: Action) -> Entry {
        let restart_change = RestartChange::default();
        Entry {
            id,
            when,
            action,
            must_fire: true,
            origin: Origin::User,
            part_of: None,
            aim: None,
            restart_change,
        }
    }

    /// The same entry, which may have no effect.
    #[must_use]
    pub fn optional(self) -> Entry {
        Entry { must_fire: false, ..self }
    }

    /// One of the entries that this one stands for. It has the same origin, and must fire if this one must.
    pub(crate) fn step(&self, step: StepKind, id: String, when: When, action: Action) -> Entry {
        let part_of = Some(PartOf::new(&self.id, step));
        Entry {
            must_fire: self.must_fire,
            origin: self.origin.clone(),
            part_of,
            ..Entry::new(id, when, action)
        }
    }

    /// The entries for this fault with the key `for`. A fault that ends processes is followed by their restart.
    pub fn lasting(mut self, length: Span) -> Vec<Entry> {
        if let Some(own_length) = self.action.length_mut() {
            *own_length = Some(length);
            return vec![self];
        }
        let restart = restart_after(&self, length);
        std::iter::once(self).chain(restart).collect()
    }

    /// The id of the entry that it is part of, if it is such a step.
    pub fn parent_for(&self, step: StepKind) -> Option<&str> {
        self.part_of.as_ref()?.parent_for(step)
    }

    /// For the restart of a crash that repeats: how long after each crash it comes. `timeline` has both entries.
    pub fn delay_after_repeating_parent(&self, timeline: &[Entry]) -> Option<Span> {
        let id = self.parent_for(StepKind::Restart)?;
        let When::Every { from, .. } = &self.when else { return None };
        match &timeline.iter().find(|entry| entry.id == id)?.when {
            When::Every { from: earlier, .. } => {
                Some(Span::from_nanos(from.as_nanos().saturating_sub(earlier.as_nanos())))
            }
            _ => None,
        }
    }

    /// The kind of its action.
    pub const fn kind(&self) -> ActionKind {
        self.action.kind()
    }

    /// Whether this entry waits for the start or the end of the entry with this id.
    pub fn follows(&self, id: &str) -> bool {
        matches!(&self.when, When::Following { since, .. } if since.iter().any(|other| other.id == id))
    }

    /// The version that it starts, if it is a restart with a `version`.
    pub const fn version(&self) -> Option<Version> {
        if let Action::Upgrade { version, .. } = self.action { Some(version) } else { None }
    }

    /// The program that it starts, if any.
    pub fn program(&self) -> Option<ProgramSpec<'_>> {
        self.action.program()
    }

    /// What it demands, if it is an audit.
    pub const fn audit_demand(&self) -> Option<AuditDemand> {
        if let Action::Audit { demand, .. } = self.action { Some(demand) } else { None }
    }

    /// Its expectations, if it is a `check`. Such an entry has no fault number, ledger or events.
    pub fn checks(&self) -> Option<&[Expectation]> {
        if let Action::Check(expectations) = &self.action { Some(expectations) } else { None }
    }
}

impl Scenario {
    /// The timeline entries by their ids. A loop over the faults of a run needs this, because [`Scenario::entry`] searches
    /// the whole timeline.
    pub fn entries_by_id(&self) -> BTreeMap<&str, &Entry> {
        // Reversed, so that the first entry wins if a program has given an id twice.
        self.timeline.iter().rev().map(|entry| (entry.id.as_str(), entry)).gather()
    }

    /// The timeline entry with this id.
    pub fn entry(&self, id: &str) -> Option<&Entry> {
        self.timeline.iter().find(|entry| entry.id == id)
    }

    /// The `check` entries that mark the progress of its rollouts.
    pub fn rollout_marks(&self) -> impl Iterator<Item = &Entry> {
        self.timeline
            .iter()
            .filter(|entry| entry.checks().is_some() && entry.parent_for(StepKind::Rollout).is_some())
    }

    /// Whether no entry of the timeline is a user's.
    pub fn has_only_drawn_entries(&self) -> bool {
        self.timeline.iter().all(|entry| entry.origin.is_drawn())
    }

    /// Gives the timeline entries new ids, also where entries refer to each other. Expectations keep the old ids.
    pub fn rename_entries(&mut self, new_id: impl Fn(&str) -> String) {
        for entry in &mut self.timeline {
            entry.id = new_id(&entry.id);
            if let Some(part) = &mut entry.part_of {
                part.parent = new_id(&part.parent);
            }
            if let When::Following { since, .. } = &mut entry.when {
                since.iter_mut().for_each(|other| other.id = new_id(&other.id));
            }
            for target in entry.action.targets_mut() {
                if let Target::TargetsOf(id) = target {
                    *id = new_id(id);
                }
            }
        }
    }
}
