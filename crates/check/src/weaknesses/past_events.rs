//! Searches of the journal that several families of detectors share.

use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::NodeIx;

use super::detector::Scene;

/// The newest record of a place with such an event.
pub(super) fn newest<'a>(
    scene: Scene<'a>,
    place: Place,
    is_it: impl Fn(&Event) -> bool,
) -> Option<&'a Record> {
    scene.facts.journal.at(place).find(|record| is_it(&record.event))
}

/// The records of a place from a time on, oldest first.
pub(super) fn from_time(scene: Scene<'_>, place: Place, since_ns: u64) -> impl Iterator<Item = &Record> {
    scene.facts.journal.since(since_ns).rev().filter(move |record| record.place == Some(place))
}

/// Whether a process has ended with this event.
pub(super) fn is_end(event: &Event) -> bool {
    matches!(event, Event::Crashed | Event::PoweredOff | Event::Exited { .. })
}

/// The event since which a node does not answer: its process ended or was paused, or got another ID.
pub(super) fn silence_of(scene: Scene<'_>, node: NodeIx) -> Option<&Record> {
    let home = scene.world.place_of(node).filter(|_| scene.find_running(node).is_none())?;
    let is_return = |event: &Event| match event {
        Event::Started { node: it, .. } | Event::IdentityChanged { node: it } => *it == node,
        Event::Resumed => scene.facts.identity(home) == Some(node),
        _ => false,
    };
    let is_silence =
        |event: &Event| is_end(event) || matches!(event, Event::Paused | Event::IdentityChanged { .. });
    scene
        .facts
        .journal
        .at(home)
        .take_while(|it| !is_return(&it.event))
        .filter(|it| is_silence(&it.event))
        .last()
}

/// The start of the newest fault with a duration that was active at a time.
pub(super) fn fault_at(scene: Scene<'_>, at_ns: u64) -> Option<&Record> {
    let journal = &scene.facts.journal;
    let mut starts = journal.since(0).filter_map(|record| match record.event {
        Event::FaultStarted { fault } if record.at_ns <= at_ns => Some((record, fault)),
        _ => None,
    });
    let (start, _) = starts.find(|(start, fault)| {
        let is_its_end =
            |it: &&Record| it.event == Event::Healed || it.event == Event::FaultEnded { fault: *fault };
        journal.since(start.at_ns).rev().find(is_its_end).is_some_and(|end| end.at_ns >= at_ns)
    })?;
    Some(start)
}
