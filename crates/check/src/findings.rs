//! Collects the findings of a run, without duplicates, and without those that rest on missing or guessed events.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{Finding, Place};
use rcsim_protocol::SharedSort;

use crate::catalogue::InvariantInfo;
use crate::invariant::Scene;

/// A violated invariant.
pub(crate) struct Violation {
    pub(crate) invariant: &'static InvariantInfo,
    /// The places involved, in any order.
    pub(crate) places: Vec<Place>,
    /// The expected and the actual state, for users.
    pub(crate) text: String,
    /// The known weakness that explains it, if any. It must be one of those that the invariant lists.
    pub(crate) known_as: Option<&'static str>,
}

/// Collects findings. The same violation at the same places for the same reason is reported once, because a lasting
/// violation would fill the report.
#[derive(Clone, Default)]
pub(crate) struct Findings {
    list: Vec<Finding>,
    told: BTreeSet<(&'static str, Option<&'static str>, Vec<Place>)>,
    told_texts: BTreeSet<String>,
    /// For an invariant, its first violation that could be neither confirmed nor refuted, as a clause.
    doubts: BTreeMap<&'static str, String>,
}

impl Findings {
    pub(crate) fn report(&mut self, scene: Scene<'_>, broken: Violation) {
        let Some(broken) = self.confirm(scene, broken) else { return };
        if self.told.insert((broken.invariant.id, broken.known_as, broken.places.clone())) {
            self.add(scene, broken);
        }
    }

    /// Like [`Findings::report`], for an invariant whose violations at one place differ by their texts.
    pub(crate) fn report_each_text(&mut self, scene: Scene<'_>, broken: Violation) {
        let Some(broken) = self.confirm(scene, broken) else { return };
        if self.told_texts.insert(broken.text.clone()) {
            self.add(scene, broken);
        }
    }

    pub(crate) fn take(&mut self) -> Vec<Finding> {
        std::mem::take(&mut self.list)
    }

    /// The reason why a possible violation of this invariant was not reported, if there was one.
    pub(crate) fn doubt(&self, id: &str) -> Option<&str> {
        self.doubts.get(id).map(String::as_str)
    }

    /// Drops a violation for which too little was observed, and a weakness that no server of the run has.
    fn confirm(&mut self, scene: Scene<'_>, mut broken: Violation) -> Option<Violation> {
        let (invariant, blind_spots) = (broken.invariant, &scene.facts.blind_spots);
        if invariant.is_about_all_members() && scene.world.has_real_members() {
            return None;
        }
        let among = (!invariant.is_about_all_members()).then_some(broken.places.as_slice());
        if blind_spots.obstacle(invariant.needs, among, scene.world).is_some() {
            return None;
        }
        if let Some(kind) = blind_spots.guessed_event(scene.now_ns) {
            let (ms, event, text) = (scene.now_ns / 1_000_000, kind.name(), &broken.text);
            let doubt = format!(
                "a possible violation at {ms} ms depends on an event that rcsim could \
                only infer ({event}): {text}"
            );
            self.doubts.entry(invariant.id).or_insert_with(|| doubt.trim_end_matches('.').to_owned());
            return None;
        }
        broken.known_as = broken.known_as.filter(|name| {
            invariant.weaknesses.contains(name) && scene.facts.servers.may_explain(name, invariant.id)
        });
        broken.places.shared_sort();
        broken.places.dedup();
        Some(broken)
    }

    fn add(&mut self, scene: Scene<'_>, Violation { invariant, places, text, known_as }: Violation) {
        let led_by = scene.facts.trail.leading_to(&places);
        let (id, kind) = (invariant.id.to_owned(), invariant.kind);
        self.list.push(Finding { id, kind, at_ns: scene.now_ns, places, text, known_as, led_by });
    }
}
