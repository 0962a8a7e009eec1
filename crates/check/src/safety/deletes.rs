//! S13: a master deletes keys because of a bus message only if the new owner has a greater epoch.
//!
//! The deletion follows the change of the owner in the same turn (SO-11), so the claims of a turn are kept until its
//! end. Resets and full synchronisations delete keys too, but not because of a claim.

use litemap::LiteMap;
use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S13",
    name: "destructive deletes",
    kind: FindingKind::Safety,
    sentence: "A cluster bus message makes a master delete the keys of a slot only if, in that master's \
        view, another node now owns the slot with a higher epoch, or has got it by atomic migration from that Valkey master.",
    rules: &["SO-2", "SO-11"],
    weaknesses: &[known::STALE_MARK],
    cost: Cost::PerEvent,
    needs: &[Observable::Event(EventKind::SlotsMoved), Observable::Event(EventKind::KeysDropped)],
    events: &[EventKind::SlotsMoved, EventKind::KeysDropped],
};

/// A claim that took slots from the node that received it.
#[derive(Clone, Copy)]
struct Taken {
    at_ns: u64,
    to: NodeIx,
    first: u16,
    mine: Epoch,
    theirs: Epoch,
    abandoned: bool,
}

/// Checks deletions.
#[derive(Clone, Default)]
pub(crate) struct Deletes {
    /// For each place, the smallest epoch that took slots from it at this instant.
    taken: LiteMap<Place, Taken>,
}

impl Invariant for Deletes {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::SlotsMoved {
                from: Some(from),
                to: Some(to),
                ref slots,
                first,
                from_epoch: mine,
                to_epoch: theirs,
                abandoned,
                cause: BindCause::Claim | BindCause::Update,
                ..
            } if scene.facts.identity(place) == Some(from)
                && !scene.facts.atomic_moves.has_granted(from, to, slots) =>
            {
                let taken = Taken { at_ns: record.at_ns, to, first, mine, theirs, abandoned };
                self.note(place, taken);
            }
            Event::KeysDropped { keys } => self.judge_deletion(place, keys, record.at_ns, scene, findings),
            _ => (),
        }
    }
}

impl Deletes {
    fn note(&mut self, place: Place, taken: Taken) {
        let before = self.taken.get(&place).filter(|before| before.at_ns == taken.at_ns);
        if before.is_none_or(|before| before.theirs <= before.mine || taken.theirs <= taken.mine) {
            self.taken.insert(place, taken);
        }
    }

    fn judge_deletion(
        &self,
        place: Place,
        keys: u64,
        at_ns: u64,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        let Some(taken) = self.taken.get(&place).filter(|taken| taken.at_ns == at_ns) else { return };
        if taken.theirs > taken.mine {
            return;
        }
        let text = format!(
            "{place}, at epoch {}, deleted {keys} keys because {} claimed slots from {} at epoch {}.",
            taken.mine,
            scene.name(taken.to),
            taken.first,
            taken.theirs,
            place = scene.place_name(place)
        );
        let places = scene.places_of([taken.to]).into_iter().chain([place]).collect();
        let known_as = scene.weakness_at(place, known::STALE_MARK).filter(|_| taken.abandoned);
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, moved};

    #[test]
    fn so_11_keys_go_for_a_greater_epoch_and_no_other() {
        let mut bench = CheckBench::new(3, 1);
        bench.event(0, moved(0, 2, 5, false));
        bench.event(0, Event::KeysDropped { keys: 3 });
        assert_eq!(bench.broken("S13"), 0);
        bench.advance(1);
        bench.event(0, moved(0, 2, 1, false));
        bench.event(0, Event::KeysDropped { keys: 3 });
        assert_eq!(bench.known("S13"), [None]);
    }

    #[test]
    fn so_3_a_mark_that_was_forgotten_lets_an_old_claim_delete() {
        let mut bench = CheckBench::new(3, 1);
        bench.event(0, moved(0, 2, 1, true));
        bench.event(0, Event::KeysDropped { keys: 3 });
        assert_eq!(bench.known("S13"), [Some(known::STALE_MARK)]);
    }

    #[test]
    fn ao_19_a_reset_deletes_keys_without_a_claim() {
        let mut bench = CheckBench::new(3, 1);
        bench.event(0, moved(0, 2, 1, true));
        bench.advance(1);
        bench.event(0, Event::KeysDropped { keys: 3 });
        bench.event(2, moved(0, 2, 1, true));
        bench.event(2, Event::KeysDropped { keys: 3 });
        assert_eq!(bench.broken("S13"), 0, "and neither is a claim on somebody else's slots");
    }
}
