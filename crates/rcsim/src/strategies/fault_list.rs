//! The generated faults of a case, and their simpler variants.

use rcsim_observe::RunHarm;
use rcsim_protocol::SharedSort;
use rcsim_scenario::{Action, Entry, Scenario, Span, When, restart_after};

use super::Case;
use super::case::until_judged;
use super::random_action::Fault;
use super::recovery::backoff_ms;

/// The earliest time of a fault in ms. By then links and pings are as in a cluster that has run for a long time.
pub(super) const BEGIN_MS: u64 = 2_000;

/// Time for the clients after the last fault. Recovery is judged later still: the run continues until the time limits
/// of the invariants have passed.
pub(super) const QUIET_MS: u64 = 5_000;

/// Faults with their own times, so that one can go while the rest of the run stays. The default changes no case.
#[derive(Clone, Default)]
pub(super) struct FaultList {
    faults: Vec<Fault>,
    /// Shrinking keeps at least this many.
    fewest: usize,
    until_ms: u64,
}

impl FaultList {
    pub(super) fn new(faults: Vec<Fault>, fewest: usize) -> FaultList {
        let timed = || faults.iter().filter(|fault| !fault.has_trigger());
        let mut blocks = Vec::from_iter(timed().filter(|fault| fault.delays_retransmissions()));
        blocks.shared_sort_by_key(|fault| fault.start_ms());
        // TCP keeps backing off if the next fault begins before its retransmission.
        let (_, flowing_ms) = blocks.iter().fold((0, BEGIN_MS), |(since_ms, flowing_ms), fault| {
            let since_ms = if fault.start_ms() < flowing_ms { since_ms } else { fault.start_ms() };
            (since_ms, flowing_ms.max(fault.end_ms() + backoff_ms(fault.end_ms() - since_ms)))
        });
        let lengths = faults.iter().map(|fault| fault.end_ms() - fault.start_ms());
        let over_ms = timed().map(Fault::end_ms).chain(lengths).fold(flowing_ms, u64::max);
        let following = faults.iter().filter(|fault| fault.follows_another_fault());
        let late_ms = following.map(|fault| fault.end_ms() - fault.start_ms()).max().unwrap_or(0);
        FaultList { faults, fewest, until_ms: over_ms + late_ms + QUIET_MS }
    }

    pub(super) fn added_to(&self, Case { mut scenario, seed }: Case) -> Case {
        let mut timed = Vec::new();
        for fault in &self.faults {
            let mut actions = fault.actions(&scenario).into_iter();
            if let Some(trigger) = fault.trigger(&scenario)
                && let Some((start_ms, action)) = actions.next()
            {
                let entry = entry_in(&scenario, trigger, action);
                let restart = actions
                    .next()
                    .and_then(|(end_ms, _)| restart_after(&entry, Span::from_millis(end_ms - start_ms)));
                scenario.timeline.extend([entry].into_iter().chain(restart));
            }
            timed.extend(actions);
        }
        timed.shared_sort_by_key(|(at_ms, _)| *at_ms);
        for (at_ms, action) in timed {
            scenario.timeline.push(entry_in(&scenario, When::At(Span::from_millis(at_ms)), action));
        }
        // The user has asked for a reshard that is interrupted, and nobody repairs it.
        if self.faults.iter().any(Fault::interrupts_a_migration) {
            scenario.accept.push(RunHarm::OpenSlot.name().to_owned());
        }
        if scenario.until.as_millis() < self.until_ms {
            scenario.until = Span::from_millis(self.until_ms);
            scenario = until_judged(scenario);
        }
        let scenario = self.faults.iter().fold(scenario, |scenario, fault| fault.add_rollout(scenario));
        Case { scenario, seed }
    }

    /// Variants that are simpler or equal, those that save the most first. A fault always keeps its end.
    pub(super) fn simpler(&self) -> Vec<FaultList> {
        let with = |faults: Vec<Fault>| FaultList { faults, ..*self };
        let faults = &self.faults;
        let indexes = 0..self.faults.len();
        let mut all = Vec::from_iter(faults.iter().map(|fault| with(vec![fault.clone()])));
        all.extend(indexes.clone().map(|index| with([&faults[..index], &faults[index + 1..]].concat())));
        all.retain(|it| it.faults.len() >= self.fewest);
        all.extend(
            Some(FaultList::new(faults.clone(), self.fewest)).filter(|it| it.until_ms <= self.until_ms),
        );
        let idle_ms = faults.iter().map(|fault| fault.start_ms() - BEGIN_MS).min().unwrap_or(0);
        all.push(with(faults.iter().map(|fault| fault.earlier_by(idle_ms)).collect()));
        for index in indexes {
            let replaced = |fault| with([&faults[..index], &[fault], &faults[index + 1..]].concat());
            all.extend(faults[index].simpler().into_iter().map(replaced));
        }
        all
    }
}

/// An entry with an id that the scenario does not have yet.
fn entry_in(scenario: &Scenario, when: When, action: Action) -> Entry {
    let mut ids = (scenario.timeline.len() + 1..).map(|number| format!("{}-{number}", action.kind().word()));
    let id = ids.find(|id| scenario.timeline.iter().all(|entry| entry.id != *id));
    Entry::new(id.expect("there are more numbers than entries"), when, action).optional()
}
