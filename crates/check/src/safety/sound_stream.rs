//! S28: a replica can parse and execute everything that its master sends.
//!
//! A replica only logs such an error, and its offset still follows its master's, so nothing else may show the damage.

use crate::invariant::{Cost, Findings, Invariant, InvariantInfo, Scene, Violation};
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Record};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S28",
    name: "sound replication stream",
    kind: FindingKind::Safety,
    sentence: "A replica can parse its master's replication stream, and no command in it fails. A server logs such \
        an error with `== CRITICAL ==`, or as a protocol error.",
    rules: &["RP-4", "RP-34"],
    cost: Cost::PerEvent,
    needs: &[Observable::Event(EventKind::ReplicationError)],
    events: &[EventKind::ReplicationError],
};

/// Reports each error. Its record is the detail of the violation.
#[derive(Clone, Default)]
pub(crate) struct SoundStream;

impl Invariant for SoundStream {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let (Event::ReplicationError { master, command, slot, error }, Some(place)) =
            (&record.event, record.place)
        else {
            return;
        };
        let failure = match command.to_uppercase().as_str() {
            "" => "apply the replication stream".to_owned(),
            name => format!("execute {name}"),
        };
        let text = format!("{} could not {failure} from its master: `{error}`.", scene.place_name(place));
        let places = [place].into_iter().chain(scene.places_of(*master)).collect();
        let mut violation = Violation::new(&DESCRIPTION, places, text).with(record.clone());
        violation.slot = *slot;
        findings.report(scene, violation);
    }
}
