//! The generated faults of a case, and their simpler variants.

use rcsim_protocol::SharedSort;
use rcsim_scenario::{Entry, Span, When};

use super::Case;
use super::case::until_judged;
use super::random_action::Fault;

/// The earliest time of a fault in ms. By then links and pings are as in a cluster that has run for a long time.
pub(super) const BEGIN_MS: u64 = 2_000;

/// Time for the clients after the last fault. Recovery is judged later still: the run continues until the time limits
/// of the invariants have passed.
const QUIET_MS: u64 = 5_000;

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
        let over_ms = faults.iter().map(Fault::end_ms).fold(BEGIN_MS, u64::max);
        FaultList { faults, fewest, until_ms: over_ms + QUIET_MS }
    }

    pub(super) fn added_to(&self, Case { mut scenario, seed }: Case) -> Case {
        let mut actions = Vec::from_iter(self.faults.iter().flat_map(|fault| fault.actions(&scenario)));
        actions.shared_sort_by_key(|(at_ms, _)| *at_ms);
        for (at_ms, action) in actions {
            let mut ids =
                (scenario.timeline.len() + 1..).map(|number| format!("{}-{number}", action.kind().word()));
            let id = ids.find(|id| scenario.timeline.iter().all(|entry| entry.id != *id));
            let (id, when) =
                (id.expect("there are more numbers than entries"), When::At(Span::from_millis(at_ms)));
            scenario.timeline.push(Entry { id, when, must_fire: false, action });
        }
        if scenario.until.as_millis() < self.until_ms {
            scenario.until = Span::from_millis(self.until_ms);
            scenario = until_judged(scenario);
        }
        Case { scenario, seed }
    }

    /// Variants that are simpler or equal, those that save the most first. A fault always keeps its end.
    pub(super) fn simpler(&self) -> Vec<FaultList> {
        let with = |faults: Vec<Fault>| FaultList { faults, ..*self };
        let (faults, indexes) = (&self.faults, 0..self.faults.len());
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
