//! Tracks the messages that a latency fault has delayed. They still arrive after the fault has ended, so the cluster
//! cannot begin to recover before then.

use std::collections::BTreeSet;

use rcsim_observe::{Event, Record};
use rcsim_scenario::{Action, Scenario};

/// The latency faults of a scenario.
#[derive(Clone)]
pub(crate) struct LateMessages {
    /// The longest delay of each fault in ns, by the number that events give it.
    delays_ns: Vec<u64>,
    /// The numbers of the active faults.
    active: BTreeSet<u32>,
}

impl LateMessages {
    pub(crate) fn new(scenario: &Scenario) -> LateMessages {
        let delay_ns = |action: &Action| match action {
            Action::Network { latency: Some(latency), .. }
            | Action::Messages { latency: Some(latency), .. } => rcsim_world::longest_time_ns(latency),
            _ => 0,
        };
        // A `check` entry has no fault number.
        let faults = scenario.timeline.iter().filter(|entry| !matches!(entry.action, Action::Check(_)));
        LateMessages {
            delays_ns: faults.map(|entry| delay_ns(&entry.action)).collect(),
            active: BTreeSet::new(),
        }
    }

    /// If this record ends a latency fault, the time in ns by which its last message has arrived.
    pub(crate) fn observe(&mut self, record: &Record) -> Option<u64> {
        let delay_ns = |fault: u32| self.delays_ns.get(fault as usize).copied().filter(|delay| *delay > 0);
        let longest_ns = match record.event {
            Event::FaultStarted { fault } => {
                self.active.insert(fault);
                None
            }
            Event::FaultEnded { fault } => self.active.take(&fault).and_then(delay_ns),
            Event::Healed => std::mem::take(&mut self.active).into_iter().filter_map(delay_ns).max(),
            _ => None,
        };
        longest_ns.map(|delay_ns| record.at_ns.saturating_add(delay_ns))
    }
}
