//! A timeline whose steps follow each other: each begins when the one before is over, however long that takes.

use rcsim_scenario::{Action, Awaited, Entry, Expectation, Predecessor, Span, State, Target, When};

/// The first step begins then, so that clients have written something.
const QUIET: Span = Span::from_secs(5);
/// The states that a validation waits for, and then checks.
const SOUND: [State; 3] = [State::ClusterOk, State::SlotsCovered, State::ReplicasAttached];

/// The times of a validation.
#[derive(Clone, Copy)]
pub(super) struct Validation {
    /// How long the cluster is left alone first.
    pub(super) wait: Span,
    /// How long it may take after that to reach the states.
    pub(super) timeout: Span,
    /// Whether the next step waits for the states without end.
    pub(super) blocks: bool,
}

impl Validation {
    pub(super) const DEFAULT: Validation =
        Validation { wait: Span::from_secs(5), timeout: Span::from_secs(30), blocks: false };
}

/// The timeline so far.
pub(super) struct Plan {
    pub(super) entries: Vec<Entry>,
    /// The entries that the next step follows.
    last: Vec<String>,
    /// Whether the next step also waits until the cluster is sound.
    blocks: bool,
    /// When the next step begins, if each wait is as short as usual.
    usual: Span,
    /// How long the last step may take at most, beyond what is usual.
    patience: Span,
    /// The same, for the step with the most patience, its validation included.
    longest: Span,
}

impl Plan {
    pub(super) fn new() -> Plan {
        Plan {
            entries: Vec::new(),
            last: Vec::new(),
            blocks: false,
            usual: QUIET,
            patience: Span::ZERO,
            longest: Span::ZERO,
        }
    }

    /// An entry that acts this long after the step before.
    pub(super) fn next(&self, after: Span) -> When {
        match (self.last.as_slice(), self.blocks) {
            ([], _) => When::At(QUIET.saturating_add(after)),
            (last, false) => since(last, after),
            (last, true) => When::Following {
                since: starts_of(last),
                awaits: Awaited::States { states: SOUND.to_vec(), node: None },
                within: None,
                after,
            },
        }
    }

    /// Adds an entry, which may turn out to have no effect if `is_open`.
    pub(super) fn add(&mut self, id: &str, when: When, action: Action, is_open: bool) {
        self.entries.push(Entry { must_fire: !is_open, ..Entry::new(id.to_owned(), when, action) });
    }

    /// Ends a step: the next one follows these entries. `usual` is how long it usually takes, `patience` how much longer it
    /// may take.
    pub(super) fn over(&mut self, last: Vec<String>, usual: Span, patience: Span) {
        self.last = last;
        self.usual = self.usual.saturating_add(usual);
        self.patience = patience;
        self.longest = self.longest.max(patience);
    }

    /// Validates the cluster after the last step: leaves it alone for a while, waits until the states are reached, and checks
    /// them.
    pub(super) fn validate(&mut self, id: &str, times: Validation, more: Vec<Expectation>) {
        let begin = format!("{id}-begins");
        self.add(&begin, since(&self.last, times.wait), Action::Check(Vec::new()), false);
        let when = When::Following {
            since: vec![Predecessor::start_of(begin)],
            awaits: Awaited::States { states: SOUND.to_vec(), node: None },
            within: Some(times.timeout),
            after: Span::ZERO,
        };
        let mut expectations: Vec<Expectation> =
            SOUND.iter().map(|state| Expectation::Now { state: *state, node: None }).collect();
        expectations.extend(more);
        self.add(id, when, Action::Check(expectations), false);
        self.over(vec![id.to_owned()], times.wait, self.patience.saturating_add(times.timeout));
        self.blocks = times.blocks;
    }

    /// When the run ends: late enough for one step that takes as long as it may.
    pub(super) fn until(&self) -> Span {
        let end = self.usual.saturating_add(self.longest).saturating_add(QUIET);
        Span::from_secs(end.as_nanos().div_ceil(Span::from_secs(1).as_nanos()))
    }
}

/// This long after these entries have acted.
pub(super) fn since(entries: &[String], after: Span) -> When {
    When::Following { since: starts_of(entries), awaits: Awaited::Nothing, within: None, after }
}

/// When these nodes are linked to their master again.
pub(super) fn linked(nodes: Target, entries: &[String], within: Span, after: Span) -> When {
    let awaits = Awaited::States { states: vec![State::ReplicasAttached], node: Some(nodes) };
    When::Following { since: starts_of(entries), awaits, within: Some(within), after }
}

/// When an event has happened at these nodes.
pub(super) fn seen(event: &str, node: Target, entry: &str, within: Span, after: Span) -> When {
    let event =
        rcsim_scenario::EventFilter { name: event.to_owned(), node: Some(node), about: None, reason: None };
    let awaits = Awaited::Event { event, nth: 1 };
    When::Following { since: vec![Predecessor::start_of(entry)], awaits, within: Some(within), after }
}

fn starts_of(entries: &[String]) -> Vec<Predecessor> {
    entries.iter().map(Predecessor::start_of).collect()
}
