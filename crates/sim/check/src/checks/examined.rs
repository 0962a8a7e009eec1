//! Counts what each invariant has examined, so that none passes in a run that never tested it.

use std::collections::BTreeMap;

use rcsim_observe::outcome::{Examined, Subject};

use super::Checks;
use crate::catalogue::{Examines, InvariantInfo};

/// What a run had for the invariants to examine.
#[derive(Clone, Copy, Debug)]
pub struct RunTotals<'a> {
    /// The number of nodes.
    pub nodes: u64,
    /// The number of replicas.
    pub replicas: u64,
    /// The acknowledged writes whose loss would be noticed.
    pub writes: u64,
    /// How often each event has happened, by name.
    pub events: &'a BTreeMap<&'static str, u64>,
}

impl Checks {
    /// What an invariant has examined so far; `None` if it had nothing to check.
    pub fn examined(&self, invariant: &InvariantInfo, totals: RunTotals<'_>) -> Option<Examined> {
        match invariant.examines {
            Examines::Nodes => Examined::of(totals.nodes, Subject::Nodes),
            Examines::Replicas => Examined::of(totals.replicas, Subject::Replicas),
            Examines::Writes => Examined::of(totals.writes, Subject::Writes),
            Examines::Events(kinds) => {
                let count = kinds.iter().filter_map(|kind| totals.events.get(kind.name())).sum();
                Examined::of(count, Subject::Events)
            }
            Examines::OwnCount(subject) => {
                let checker = self.invariants.iter().find(|it| it.description().id == invariant.id)?;
                Examined::of(checker.examined(), subject)
            }
        }
    }
}
