//! S13: a master deletes keys because of a bus message only if the new owner has a greater epoch.
//!
//! The deletion follows the change of the owner in the same turn (SO-11). Resets and full synchronisations delete keys
//! too, but not because of a claim. The first place of a violation is the master that deleted the keys.

use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Record};

use crate::facts::slot_history::{Dispute, histories};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S13",
    name: "destructive deletes",
    kind: FindingKind::Safety,
    sentence: "A cluster bus message makes a master delete the keys of a slot only if, in that master's \
        view, another node now owns the slot with a higher epoch, or has got it by atomic migration from that Valkey master.",
    rules: &["SO-2", "SO-11"],
    cost: Cost::PerEvent,
    needs: &[Observable::Event(EventKind::SlotsMoved), Observable::Event(EventKind::KeysDropped)],
    events: &[EventKind::KeysDropped],
    examines: Examines::Events(&[EventKind::KeysDropped]),
    scope: Scope::AllMembers,
    effect: "a master deleted keys without a valid reason",
    evidence: Evidence::Moment(&[EventKind::KeysDropped]),
    section: "Data",
    manual: MANUAL,
};

const MANUAL: &str = "\
A bus message makes a master delete the keys of a slot only if it sees a new owner with a higher epoch, or is a Valkey
master that has granted the slot in an atomic migration.";

#[derive(Clone, Default)]
pub(crate) struct Deletes;

impl Invariant for Deletes {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let (Some(place), Event::KeysDropped { keys }) = (record.place, &record.event) else { return };
        for event in scene.turn.earlier().rev().take_while(|it| it.kind() != EventKind::KeysDropped) {
            let Event::SlotsMoved {
                from,
                to: Some(to),
                ref slots,
                from_epoch,
                to_epoch,
                cause: BindCause::Claim | BindCause::Update,
                ..
            } = *event
            else {
                continue;
            };
            if from != scene.facts.identity(place) || to_epoch > from_epoch {
                continue;
            }
            for history in
                histories(slots.0.clone(), scene).iter().filter(|it| !it.is_granted(place, to, scene))
            {
                let text = format!(
                    "{}, at epoch {from_epoch}, deleted {keys} keys because {} claimed slots from {} at epoch {to_epoch}.",
                    scene.place_name(place),
                    scene.name(to),
                    history.slot
                );
                let case = "N, at epoch #, deleted # keys because N claimed slots from # at epoch #.";
                let places = [place].into_iter().chain(scene.places_of([to])).collect();
                let violation =
                    Violation::new(&DESCRIPTION, places, text).in_case(case).of_slot(history.slot);
                findings.report(scene, violation.with(Dispute::new(history, [place])));
            }
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    #[test]
    fn so_11_keys_of_own_slots_go_for_a_greater_epoch_and_no_other() {
        for (place, epoch, broken) in [(0, 5, 0), (0, 1, 1), (1, 1, 0)] {
            let mut bench = CheckBench::new(3, 1);
            bench.turn(Some(Place(place)), vec![moved(0, 2, epoch, false), Event::KeysDropped { keys: 3 }]);
            assert_eq!(bench.known("S13"), vec![None; broken]);
        }
    }

    #[test]
    fn ao_19_a_reset_deletes_keys_without_a_claim() {
        let mut bench = CheckBench::new(3, 1);
        bench.event(0, moved(0, 2, 1, true));
        bench.event(0, Event::KeysDropped { keys: 3 });
        assert_eq!(bench.broken("S13"), 0);
    }
}
