//! Turns violations into findings: the only step that decides whether a violation has a known cause.
//!
//! A mark explains a violation if the server at fault has the weakness, and the mark has not ended, shares a node, slot,
//! key or epoch with the violation, contradicts it in none of the last three, and is large enough. If the violation is a
//! state and the mark will end, the state is checked again at that end. If the run cannot wait that long, the
//! invariant is not judged. Nor is it if the journal has dropped records that might have changed the answer.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::{Attribution, Explanation, Finding, FindingFacts, Place};
use rcsim_protocol::{SharedSort, Slot, SlotSet};

use crate::bugs::bug;
use crate::catalogue::InvariantInfo;
use crate::expected::KnownCrash;
use crate::facts::time_limits::LONGEST_WAIT_NS;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};
use crate::weaknesses::{Mark, detectors, may_be_evidence};

/// A finding's invariant, weakness, places and crash.
type FindingKey = (&'static str, Option<&'static str>, Vec<Place>, Option<String>);

/// The findings of a run and their causes. A violation at the same places with the same explanation is reported once,
/// because a lasting one would fill the report.
#[derive(Clone, Default)]
pub(crate) struct Attributor {
    findings: Vec<Finding>,
    /// All attributions in their order, also those of exemptions, which have no finding.
    attributions: Vec<Attribution>,
    reported: BTreeSet<FindingKey>,
    waiting: Vec<Waiting>,
    /// The earliest deadline among them, in ns.
    due_ns: Option<u64>,
    known_crashes: Vec<KnownCrash>,
    received: u64,
    /// For an invariant, the first reason why it could be neither confirmed nor refuted.
    doubts: LiteMap<&'static str, String>,
    /// For an invariant, the first doubt that comes from a guessed or hidden event of a server binary.
    guesses: LiteMap<&'static str, String>,
}

/// A state that a mark explains until `due_ns`.
#[derive(Clone)]
struct Waiting {
    violation: Violation,
    explanation: Explanation,
    mark: Mark,
    noticed_ns: u64,
    due_ns: u64,
}

impl Findings for Attributor {
    fn report(&mut self, scene: Scene<'_>, violation: Violation) {
        if self.admit(&violation, scene) {
            self.attribute(violation, scene);
        }
    }

    fn report_slots(&mut self, scene: Scene<'_>, mut slots: SlotSet, violation: &dyn Fn(Slot) -> Violation) {
        while let Some(slot) = { slots.iter().next() } {
            let violation = violation(slot).of_slot(slot);
            if !self.admit(&violation, scene) {
                return;
            }
            let Some(explained) = self.attribute(violation, scene) else { return };
            slots = slots.without(&explained);
        }
    }

    fn not_judged(&mut self, invariant: &'static InvariantInfo, reason: String) {
        self.doubts.entry(invariant.id).or_insert(reason);
        self.received += 1;
    }

    fn count(&self) -> u64 {
        self.received
    }
}

impl Attributor {
    /// The findings since the last call.
    pub(crate) fn take_findings(&mut self) -> Vec<Finding> {
        std::mem::take(&mut self.findings)
    }

    pub(crate) fn attributions(&self) -> &[Attribution] {
        &self.attributions
    }

    pub(crate) fn known_crashes(&self) -> &[KnownCrash] {
        &self.known_crashes
    }

    /// Counts a violation only if it has a known cause. Any other is the caller's to report.
    pub(crate) fn report_if_known(&mut self, violation: Violation, scene: Scene<'_>) -> Option<Explanation> {
        let (explanation, mark) = explain(&violation, scene)?;
        self.add(violation, Some((explanation, mark)), scene.now_ns, scene);
        Some(explanation)
    }

    /// The reason why this invariant could be neither confirmed nor refuted, if there was one.
    pub(crate) fn doubt(&self, id: &str) -> Option<&str> {
        self.doubts.get(id).map(String::as_str)
    }

    /// The first possible violation of this invariant that rests on a guessed or hidden event.
    pub(crate) fn guess(&self, id: &str) -> Option<&str> {
        self.guesses.get(id).map(String::as_str)
    }

    /// The last end of a mark that explains a violation of this invariant, in ns.
    pub(crate) fn waits_until_ns(&self, id: &str) -> Option<u64> {
        self.waiting.iter().filter(|it| it.violation.invariant.id == id).map(|it| it.due_ns).max()
    }

    /// The next end of a mark, in ns.
    pub(crate) fn due_ns(&self) -> Option<u64> {
        self.due_ns
    }

    /// Checks the states whose marks have ended. One that persists needs another explanation, unless a new fault may have
    /// prolonged it.
    pub(crate) fn check_ended_marks(&mut self, scene: Scene<'_>) {
        let ended: Vec<Waiting> = self.waiting.extract_if(.., |it| it.due_ns <= scene.now_ns).collect();
        self.due_ns = self.waiting.iter().map(|waiting| waiting.due_ns).min();
        for Waiting { mut violation, explanation, mark, noticed_ns, .. } in ended {
            let disturbances = &scene.facts.disturbances;
            let is_undisturbed = disturbances.is_quiet() && disturbances.disturbed_ns() <= noticed_ns;
            let is_undisturbed = is_undisturbed || violation.is_due_despite_faults;
            if violation.check_again(scene) && is_undisturbed {
                violation.miss.iter_mut().for_each(|miss| miss.by_ns += scene.now_ns - noticed_ns);
                self.attribute(violation, scene);
            } else {
                self.add(violation, Some((explanation, mark)), noticed_ns, scene);
            }
        }
    }

    /// Ends the run: the marks that have not ended explain their violations. An exemption would hide its violation, so
    /// that invariant is not judged.
    pub(crate) fn finish(&mut self, scene: Scene<'_>) {
        self.due_ns = None;
        for Waiting { mut violation, explanation, mark, noticed_ns, .. } in std::mem::take(&mut self.waiting)
        {
            violation.check_again(scene);
            if let Explanation::Exemption(name) = explanation {
                self.not_judged(violation.invariant, format!("the run ended during an extra wait ({name})"));
            }
            self.add(violation, Some((explanation, mark)), noticed_ns, scene);
        }
    }

    /// Counts a violation, and returns whether the run has shown all that it rests on.
    fn admit(&mut self, violation: &Violation, scene: Scene<'_>) -> bool {
        self.received += 1;
        let invariant = violation.invariant;
        let blind_spots = &scene.facts.blind_spots;
        let among = (!invariant.is_about_all_members()).then_some(violation.places.as_slice());
        if among.is_none() && scene.world.has_real_members() {
            return false;
        }
        if let Some(obstacle) =
            blind_spots.refreshed(scene.world).obstacle(invariant.needs, among, scene.world)
        {
            self.guesses.entry(invariant.id).or_insert(obstacle);
            return false;
        }
        let Some(kind) = blind_spots.guessed_event(scene.now_ns) else { return true };
        let ms = scene.now_ns / 1_000_000;
        let event = kind.name();
        let text = violation.text.trim_end_matches('.');
        let doubt = format!(
            "a possible violation at {ms} ms depends on an event that rcsim could only infer ({event}): {text}"
        );
        self.guesses.entry(invariant.id).or_insert(doubt);
        false
    }

    /// Returns the slots of the mark that explains the violation, if that mark is limited to slots.
    fn attribute(&mut self, violation: Violation, scene: Scene<'_>) -> Option<SlotSet> {
        let found = explain(&violation, scene);
        // A dropped record may have been the cause, or have repaired the harm of the cause that was found.
        let since_ns = found.as_ref().map_or(0, |(_, mark)| mark.cause.at_ns);
        let mut dropped = scene.facts.journal.dropped_since(since_ns);
        if let Some(kind) = dropped.find(|kind| may_be_evidence(*kind, violation.invariant.id)) {
            let ms = scene.now_ns / 1_000_000;
            let event = kind.name();
            let text = violation.text.trim_end_matches('.');
            let doubt = format!(
                "the run had too many {event} events to keep, so the cause of a violation at {ms} ms is uncertain: {text}"
            );
            self.not_judged(violation.invariant, doubt);
            // Without an explanation it would fail the run.
            found.as_ref()?;
        }
        let slots = found.as_ref().and_then(|(_, mark)| mark.slots.clone());
        let due_ns = found.as_ref().and_then(|(_, mark)| end_ns(mark, &violation, scene.now_ns));
        match (found, due_ns) {
            (Some((explanation, mark)), Some(due_ns)) if due_ns - scene.now_ns <= LONGEST_WAIT_NS => {
                self.due_ns = Some(self.due_ns.map_or(due_ns, |it| it.min(due_ns)));
                self.waiting.push(Waiting { violation, explanation, mark, noticed_ns: scene.now_ns, due_ns });
            }
            (found, due_ns) => {
                if due_ns.is_some() {
                    let reason =
                        "a known cause delays it by more than ten minutes, and no run waits that long";
                    self.not_judged(violation.invariant, reason.to_owned());
                }
                self.add(violation, found, scene.now_ns, scene);
            }
        }
        slots
    }

    fn add(
        &mut self,
        violation: Violation,
        found: Option<(Explanation, Mark)>,
        at_ns: u64,
        scene: Scene<'_>,
    ) {
        let Violation { invariant, mut places, text, case, effect, slot, key, crash, has_ended, .. } =
            violation;
        places.shared_sort();
        places.dedup();
        let attribution = found.map(|(explanation, mark)| {
            let mut attribution =
                Attribution::new(invariant.id, explanation, at_ns, places.clone(), mark.cause);
            attribution.has_cause = mark.has_cause;
            attribution
        });
        let known_as = match attribution.as_ref().map(|it| it.explanation) {
            None => None,
            Some(Explanation::Weakness(id)) => Some(id),
            Some(_) => return attribution.into_iter().for_each(|it| self.count_exemption(it)),
        };
        if known_as.is_some() && crash.is_some() {
            self.known_crashes.extend(KnownCrash::at(places[0], scene));
        }
        if self.reported.insert((invariant.id, known_as, places.clone(), crash.clone())) {
            let led_by = scene.facts.journal.leading_to(&places, at_ns);
            let id = invariant.id.to_owned();
            let kind = invariant.kind;
            let facts = FindingFacts {
                case,
                effect: Some(effect),
                slot,
                key,
                crash,
                has_ended,
                ..FindingFacts::default()
            };
            self.attributions.extend(attribution.clone());
            self.findings.push(Finding {
                id,
                kind,
                at_ns,
                places,
                text,
                known_as,
                led_by,
                facts,
                attribution,
            });
        }
    }

    fn count_exemption(&mut self, new: Attribution) {
        let is_same =
            |it: &&mut Attribution| (it.invariant, it.explanation) == (new.invariant, new.explanation);
        match self.attributions.iter_mut().find(is_same) {
            Some(first) => first.count += 1,
            None => self.attributions.push(new),
        }
    }
}

/// The first detector whose mark fits.
fn explain(violation: &Violation, scene: Scene<'_>) -> Option<(Explanation, Mark)> {
    detectors().filter(|detector| detector.invariants.contains(&violation.invariant.id)).find_map(
        |detector| {
            let mark = detector.find(violation, scene)?;
            (covers(&mark, violation, scene.now_ns) && is_in_version(detector.explanation, &mark, scene))
                .then_some((detector.explanation, mark))
        },
    )
}

fn covers(mark: &Mark, violation: &Violation, now_ns: u64) -> bool {
    // `None` if only one of the two names such an object.
    let objects = [
        mark.slots.as_ref().zip(violation.slot).map(|(slots, slot)| slots.contains(slot)),
        mark.key.as_ref().zip(violation.key.as_ref()).map(|(harmed, key)| harmed == key),
        mark.epoch.zip(violation.epoch).map(|(harmed, epoch)| harmed == epoch),
    ];
    let shares_a_node = mark.places.iter().any(|place| violation.places.contains(place));
    (shares_a_node || objects.contains(&Some(true)))
        && !objects.contains(&Some(false))
        && mark.until_ns.is_none_or(|until_ns| now_ns <= until_ns)
        && mark.size_ns.is_none_or(|size_ns| violation.miss.is_some_and(|miss| miss.by_ns <= size_ns))
}

fn is_in_version(explanation: Explanation, mark: &Mark, scene: Scene<'_>) -> bool {
    let Explanation::Weakness(id) = explanation else { return true };
    let series = mark.at_fault.and_then(|(place, at_ns)| scene.series_at(place, at_ns));
    bug(id).zip(series).is_some_and(|(bug, series)| bug.is_in(series))
}

/// The first moment at which a mark no longer explains a state, if there is one.
fn end_ns(mark: &Mark, violation: &Violation, now_ns: u64) -> Option<u64> {
    violation.persists.as_ref()?;
    let used_up_ns =
        mark.size_ns.zip(violation.miss).map(|(size, miss)| now_ns.saturating_add(size - miss.by_ns));
    Some(used_up_ns.into_iter().chain(mark.until_ns).min()?.saturating_add(1))
}
