//! Counts events for expectations.

use std::collections::BTreeMap;

use rcsim_observe::{EventKind, Place, Record, WorldView};
use rcsim_scenario::{Action, EventFilter, Expectation, Scenario, Target};
use rcsim_world::World;

/// Whether a record matches the filter.
pub(super) fn is_meant(wanted: &EventFilter, record: &Record, world: &World) -> bool {
    wanted.name == record.event.name()
        && (wanted.reason.is_none() || wanted.reason.as_deref() == record.event.reason())
        && is_one_of(wanted.node.as_ref(), record.place, world)
        && (wanted.about.is_none() || is_one_of(wanted.about.as_ref(), about(record, world), world))
}

/// The place of the other node that an event is about.
fn about(record: &Record, world: &World) -> Option<Place> {
    record.event.about().and_then(|node| world.at(record.at_ns).place_of(node))
}

fn is_one_of(target: Option<&Target>, place: Option<Place>, world: &World) -> bool {
    target.is_none_or(|target| place.is_some_and(|place| world.nodes_of_target(target).contains(&place)))
}

/// The properties by which events are counted separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Sighting {
    kind: EventKind,
    place: Option<Place>,
    about: Option<Place>,
    reason: Option<&'static str>,
}

/// The number of events so far, by their properties. A `check` resolves its targets when it acts, so it needs the
/// separate counts.
#[derive(Clone, Debug)]
pub(super) struct Sightings {
    times: BTreeMap<Sighting, u64>,
    /// The names of events for which a check needs the subject or the reason. For others, only name and place are
    /// stored.
    in_detail: Vec<String>,
    /// By kind, whether any check counts it.
    is_wanted: Vec<bool>,
}

impl Sightings {
    /// Creates empty counters for the checks of this scenario.
    pub(super) fn for_checks_of(scenario: &Scenario) -> Sightings {
        let checks = scenario.timeline.iter().filter_map(|entry| match &entry.action {
            Action::Check(expectations) => Some(expectations),
            _ => None,
        });
        let wanted = checks.flatten().filter_map(Expectation::events).map(|(wanted, _)| wanted);
        let names: Vec<String> = wanted.clone().map(|wanted| wanted.name).collect();
        let is_wanted = EventKind::ALL.iter().map(|kind| names.iter().any(|it| it == kind.name())).collect();
        let in_detail = wanted.filter(|wanted| !wanted.is_plain()).map(|wanted| wanted.name).collect();
        Sightings { times: BTreeMap::new(), in_detail, is_wanted }
    }

    pub(super) fn add(&mut self, record: &Record, world: &World) {
        if self.is_wanted.get(record.event.kind() as usize) != Some(&true) {
            return;
        }
        let name = record.event.name();
        let mut sighting =
            Sighting { kind: record.event.kind(), place: record.place, about: None, reason: None };
        if self.in_detail.iter().any(|wanted| wanted == name) {
            (sighting.about, sighting.reason) = (about(record, world), record.event.reason());
        }
        *self.times.entry(sighting).or_default() += 1;
    }

    /// The number of events that match the filter now.
    pub(super) fn count(&self, wanted: &EventFilter, world: &World) -> u64 {
        let [places, about] = [&wanted.node, &wanted.about]
            .map(|target| target.as_ref().map(|target| world.nodes_of_target(target)));
        let is_one_of = |places: &Option<Vec<Place>>, place: Option<Place>| {
            places.as_ref().is_none_or(|places| place.is_some_and(|place| places.contains(&place)))
        };
        let is_meant = |seen: &Sighting| {
            seen.kind.name() == wanted.name
                && (wanted.reason.is_none() || wanted.reason.as_deref() == seen.reason)
                && is_one_of(&places, seen.place)
                && is_one_of(&about, seen.about)
        };
        self.times.iter().filter(|(seen, _)| is_meant(seen)).map(|(_, times)| times).sum()
    }
}

#[cfg(test)]
mod tests {
    use crate::{Options, run, vocabulary};

    /// Evaluates these expectations after n1 has died and n4 has replaced it: at the end of the run, and by a check.
    fn held(expectations: &[&str]) -> (Vec<Option<bool>>, Vec<Option<bool>>) {
        let list = expectations.join(", ");
        let text = format!(
            r#"{{ "name": "x", "cluster": {{ "settings": {{ "cluster-node-timeout": "1s" }} }}, "until": "8s",
                 "timeline": [ {{ "at": "2s", "crash": "n1" }}, {{ "at": "7s", "check": [ {list} ] }} ],
                 "expect": [ {list} ] }}"#
        );
        let scenario = rcsim_scenario::parse(&text, "x.json", &vocabulary());
        let summary = run(&scenario.unwrap_or_else(|wrong| panic!("{wrong}")), &Options::seeded(1));
        let held: Vec<Option<bool>> = summary.expectations.iter().map(|result| result.held()).collect();
        let (whole, check) = held.split_at(expectations.len());
        (whole.to_vec(), check.to_vec())
    }

    #[test]
    fn events_are_chosen_by_whom_they_are_about_and_why_they_happened() {
        let expectations = [
            (r#"{ "event": "fail-received", "about": "n1" }"#, Some(true)),
            (r#"{ "event": "fail-received", "about": "n2" }"#, None),
            (r#"{ "never": "fail", "about": ["n2", "n3"] }"#, Some(true)),
            (r#"{ "never": "fail", "about": "n1" }"#, Some(false)),
            (r#"{ "event": "promoted", "about": "n1", "reason": "election", "count": 1 }"#, Some(true)),
            (r#"{ "event": "promoted", "reason": "takeover" }"#, None),
            (r#"{ "event": "vote-granted", "node": "n2", "about": "n4" }"#, Some(true)),
            (r#"{ "event": "vote-granted", "node": "n4", "about": "n2" }"#, None),
        ];
        let wanted = expectations.map(|(_, held)| held).to_vec();
        assert_eq!(held(&expectations.map(|(text, _)| text)), (wanted.clone(), wanted));
    }
}
