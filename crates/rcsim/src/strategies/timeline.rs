//! Generates the timeline of a scenario.

use std::ops::RangeInclusive;

use proptest::collection::vec;
use proptest::prelude::*;
use rcsim_protocol::SharedSort;
use rcsim_scenario::{Entry, Span, When};

use super::random_action::{RandomAction, random_action};
use super::{Family, Topology};

/// The time of the first action in ms. By then links and pings are as in a cluster that has run for a long time.
const BEGIN_MS: u64 = 2_000;

/// Actions with the time between them, for a cluster of any size.
#[derive(Clone, Debug)]
pub struct Timeline {
    families: Vec<Family>,
    actions: Vec<RandomAction>,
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
    let families = families.to_vec();
    vec(random_action(), actions).prop_map(move |actions| Timeline { families: families.clone(), actions })
}

/// Like [`timelines`], but leaves out some kinds at random ("swarm testing"): many failures only appear when no other
/// fault hides them. Shrinks to fewer kinds.
///
/// # Panics
/// If `families` is empty.
pub fn swarms(
    families: &[Family],
    actions: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    assert!(!families.is_empty(), "there must be at least one family");
    let families = families.to_vec();
    (vec(any::<bool>(), families.len()), vec(random_action(), actions)).prop_map(move |(mask, actions)| {
        let chosen = families.iter().zip(mask).filter(|(_, is_in)| *is_in).map(|(family, _)| *family);
        let mut chosen: Vec<Family> = chosen.collect();
        if chosen.is_empty() {
            chosen.push(families[0]);
        }
        Timeline { families: chosen, actions }
    })
}

impl Timeline {
    /// The timeline entries for this cluster in order of time, and the end of the last fault in ms.
    pub(super) fn entries(&self, topology: Topology) -> (Vec<Entry>, u64) {
        let (mut acts, mut at_ms, mut over_ms) = (Vec::new(), BEGIN_MS, BEGIN_MS);
        for random_action in &self.actions {
            at_ms += random_action.gap_ms;
            for (after_ms, action) in random_action.acts(&self.families, topology) {
                acts.push((at_ms + after_ms, action));
            }
            over_ms = over_ms.max(at_ms + random_action.length_ms);
        }
        acts.shared_sort_by_key(|(at_ms, _)| *at_ms);
        let entry = |(index, (at_ms, action)): (usize, (u64, rcsim_scenario::Action))| Entry {
            id: format!("{}-{}", action.kind().word(), index + 1),
            when: When::At(Span::from_millis(at_ms)),
            must_fire: false,
            action,
        };
        (acts.into_iter().enumerate().map(entry).collect(), over_ms)
    }
}
