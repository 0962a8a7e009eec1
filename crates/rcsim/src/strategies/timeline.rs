//! Generates the timeline of a scenario.

use std::ops::RangeInclusive;

use proptest::collection::vec;
use proptest::prelude::*;
use rcsim_scenario::Scenario;

use super::fault_list::{BEGIN_MS, FaultList};
use super::random_action::{Kind, RandomAction, adapt_to_applications, random_action};
use super::{Family, HostFault};

/// Actions with the time between them, for a cluster of any size.
#[derive(Clone, Debug)]
pub struct Timeline {
    kinds: Vec<Kind>,
    actions: Vec<RandomAction>,
    /// The start of the range for the number of actions.
    fewest: usize,
    /// The hosts that the actions hit; empty if they hit nodes.
    hosts: Vec<String>,
    is_for_applications: bool,
}

/// Draws this many actions of these kinds. Shrinks to fewer, earlier, shorter and milder ones, and to the first kind.
///
/// # Panics
/// If `families` is empty.
pub fn timelines(
    families: &[Family],
    actions: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    timelines_of(families.iter().copied().map(Kind::Of).collect(), Vec::new(), actions)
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
        let kinds = chosen.into_iter().map(Kind::Of).collect();
        Timeline { kinds, actions, fewest, hosts: Vec::new(), is_for_applications: false }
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
    timelines_of(kinds.iter().map(|kind| kind.to_kind()).collect(), hosts, actions)
}

fn timelines_of(
    kinds: Vec<Kind>,
    hosts: Vec<String>,
    actions: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone {
    assert!(!kinds.is_empty(), "there must be at least one family");
    let fewest = *actions.start();
    vec(random_action(), actions).prop_map(move |actions| Timeline {
        kinds: kinds.clone(),
        actions,
        fewest,
        hosts: hosts.clone(),
        is_for_applications: false,
    })
}

impl Timeline {
    /// For `rcsim-tokio`: some faults outlast the node timeout, never end, or wait for a request.
    #[doc(hidden)]
    #[must_use]
    pub fn for_applications(self) -> Timeline {
        Timeline { is_for_applications: true, ..self }
    }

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
            action.fault(at_ms, &self.kinds, &self.hosts, scenario)
        });
        let mut faults = Vec::from_iter(faults);
        if self.is_for_applications {
            adapt_to_applications(&mut faults, &self.actions, scenario);
        }
        FaultList::new(faults, self.fewest)
    }
}
