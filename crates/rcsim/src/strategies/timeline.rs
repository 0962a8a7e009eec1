//! Generates the timeline of a scenario.

use std::ops::RangeInclusive;

use proptest::collection::vec;
use proptest::prelude::*;
use rcsim_scenario::Scenario;

use super::fault_list::{BEGIN_MS, FaultList};
use super::random_action::{RandomAction, random_action};
use super::{Family, HostFault};

/// Actions with the time between them, for a cluster of any size.
#[derive(Clone, Debug)]
pub struct Timeline {
    families: Vec<Family>,
    actions: Vec<RandomAction>,
    /// The start of the range for the number of actions.
    fewest: usize,
    /// The hosts that the actions hit; empty if they hit nodes.
    hosts: Vec<String>,
}

/// Draws this many actions of these kinds. Shrinks to fewer, earlier, shorter and milder ones, and to the first kind.
///
/// # Panics
/// If `families` is empty.
pub fn timelines(
    families: &[Family],
    actions: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    assert!(!families.is_empty(), "there must be at least one family");
    let (families, fewest) = (families.to_vec(), *actions.start());
    vec(random_action(), actions).prop_map(move |actions| Timeline {
        families: families.clone(),
        actions,
        fewest,
        hosts: Vec::new(),
    })
}

/// Like [`timelines`], but leaves out some kinds at random ("swarm testing"): many failures only appear when no other
/// fault hides them.
///
/// # Panics
/// If `families` is empty.
pub fn swarms(
    families: &[Family],
    actions: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    assert!(!families.is_empty(), "there must be at least one family");
    let (families, fewest) = (families.to_vec(), *actions.start());
    (vec(any::<bool>(), families.len()), vec(random_action(), actions)).prop_map(move |(mask, actions)| {
        let chosen = families.iter().zip(mask).filter(|(_, is_in)| *is_in).map(|(family, _)| *family);
        let mut chosen: Vec<Family> = chosen.collect();
        if chosen.is_empty() {
            chosen.push(families[0]);
        }
        Timeline { families: chosen, actions, fewest, hosts: Vec::new() }
    })
}

/// Like [`timelines`], but each fault hits one of these hosts of the application.
///
/// # Panics
/// If `hosts` or `kinds` is empty.
pub fn host_timelines(
    hosts: &[&str],
    kinds: &[HostFault],
    actions: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    assert!(!hosts.is_empty(), "there must be at least one host");
    let hosts = Vec::from_iter(hosts.iter().map(|host| (*host).to_owned()));
    let families = Vec::from_iter(kinds.iter().map(|kind| kind.to_family()));
    timelines(&families, actions).prop_map(move |timeline| Timeline { hosts: hosts.clone(), ..timeline })
}

impl Timeline {
    /// The same timeline, which may shrink to no action at all.
    pub(super) fn optional(self) -> Timeline {
        Timeline { fewest: 0, ..self }
    }

    pub(super) fn declare_hosts(&self, scenario: &mut Scenario) {
        self.hosts.iter().for_each(|host| scenario.add_host(host));
    }

    /// Its faults in the cluster of this scenario.
    pub(super) fn faults(&self, scenario: &Scenario) -> FaultList {
        let mut at_ms = BEGIN_MS;
        let faults = self.actions.iter().map(|action| {
            at_ms += action.gap_ms;
            action.fault(at_ms, &self.families, &self.hosts, scenario)
        });
        FaultList::new(faults.collect(), self.fewest)
    }
}
