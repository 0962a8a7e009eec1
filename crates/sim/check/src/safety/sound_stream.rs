//! S28: a replica can parse and execute everything that its master sends.
//!
//! A replica only logs such an error, and its offset still follows its master's, so nothing else may show the damage.

use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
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
    examines: Examines::Replicas,
    scope: Scope::SingleNodes,
    effect: "a replica could not apply its master's replication stream",
    evidence: Evidence::Moment(&[EventKind::ReplicationError]),
    section: "Replication",
    manual: MANUAL,
};

const MANUAL: &str = "\
A replica can parse its master's stream, and no command in it fails ([RP-34](../rules/15-replication.md#RP-34)). A real
replica only logs such an error, usually with `== CRITICAL ==`, and keeps its master's offset. rcsim records the event
`replication-error`, but cannot judge a binary after `CONFIG SET loglevel nothing`.

With `replica-ignore-maxmemory no`, a replica may refuse writes for lack of memory (`replica-obeys-maxmemory`). A Valkey
replica may refuse a CLUSTER SETSLOT that names a node which it does not know as a master (`unknown-migration-partner`).
The error `Target node is not a master` names no node, so any master that the replica takes for a replica explains it.
A replica that lags can also get the command after that node has become a replica. So a demotion explains the error
too, if the master saw it after the replica's snapshot and at most `repl-timeout` before the error. If the replication
link came up within that time, the limit counts back from the loss of the previous link.

Keys that were lost on either node can explain the errors of a missing or surplus key, such as WRONGTYPE. Other errors
need an old value on the replica: a stream ID that is too small, BUSYGROUP, an overflow, or a value that is no number.
Only a loss on the master's side explains those, by [W-X-12](known-weaknesses.md#W-X-12), or by
[W-X-39](known-weaknesses.md#W-X-39) or [W-EL-04](known-weaknesses.md#W-EL-04) before its promotion. Keys that the
replica itself has refused, flushed or evicted do not.";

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
        let (failure, case) = match command.to_uppercase().as_str() {
            "" => ("apply the replication stream".to_owned(), "apply the replication stream".to_owned()),
            name => (format!("execute {name}"), format!("execute {name}")),
        };
        let text = format!("{} could not {failure} from its master: `{error}`.", scene.place_name(place));
        let case = format!("N could not {case} from its master: \"…\".");
        let places = [place].into_iter().chain(scene.places_of(*master)).collect();
        let mut violation = Violation::new(&DESCRIPTION, places, text).in_case(case).with(record.clone());
        violation.slot = *slot;
        findings.report(scene, violation);
    }
}
