//! S15: a restarted node has the same id and remembers its votes and epochs.
//!
//! Each start is compared with the node's [promise](crate::facts::promises). After an emptied disk or RESET HARD the
//! comparison starts again.

mod saved_views;

use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Record};

use crate::facts::promises::Forgotten;
use crate::invariant::{
    Clause, Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use saved_views::SavedViews;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S15",
    name: "restartability",
    kind: FindingKind::Safety,
    sentence: "After a crash at any moment, nodes.conf can be loaded, has the same node ID, and has \
        epochs at least as high as every vote that the node gave and every election that it won. \
        If only the process died, the node gets back the role, slot owners and open slots that it saved.",
    rules: &["NC-4", "NC-5", "NC-7", "NC-9", "LP-4"],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Fact(Fact::Epochs),
        Observable::Event(EventKind::ConfigSaved),
        Observable::Event(EventKind::VoteSent),
        Observable::Event(EventKind::IdentityChanged),
    ],
    events: &[
        EventKind::ConfigSaved,
        EventKind::ConfigEpochChanged,
        EventKind::SlotsMoved,
        EventKind::SlotClosed,
        EventKind::RoleSeen,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::NodeRemoved,
        EventKind::Paused,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Started,
        EventKind::Exited,
    ],
    examines: Examines::Events(&[
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::Started,
    ]),
    scope: Scope::SingleNodes,
    effect: "a node did not restart with its saved configuration",
    evidence: Evidence::Last(&[&[EventKind::Exited, EventKind::Started, EventKind::IdentityChanged]]),
    section: "Restarts and membership",
    manual: MANUAL,
};

const MANUAL: &str = "\
After a crash at any instant, a node can load its `nodes.conf` and keeps its ID. The epochs and the last vote in that
file are at least as high as those of every vote that it gave and every election that it won. If only the process was
killed, it also gets back the role, the slot owners, their config epochs and the open slots that it last saved, each
still migrating or importing as before. Of a slot with both marks, only the migrating one is saved. That part is checked
only for simulated nodes, and only if the last save was complete.

Unless the server itself wrote a bad file ([W-X-24](known-weaknesses.md#W-X-24), [W-X-57](known-weaknesses.md#W-X-57)),
damage counts as a known weakness only at the first start after a power loss that hit unsynced changes. A forgotten vote
must be missing on the disk too, and a refused file must be one that rcsim cannot parse either. Overwriting never
empties a file, so an empty one counts only if the disk lied, or if the server replaced it without an fsync
([W-X-58](known-weaknesses.md#W-X-58)).";

#[derive(Clone, Default)]
pub(crate) struct Restartability {
    saved_views: SavedViews,
}

impl Invariant for Restartability {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        let violation = |what: &str, case: &str| {
            Violation::new(&DESCRIPTION, vec![place], format!("{} {what}.", scene.place_name(place)))
                .in_case(case)
        };
        let forgot = |(what, case): Clause| {
            let case = format!("N restarted and has forgotten {case}.");
            violation(&format!("restarted and has forgotten {what}"), &case)
        };
        if let Some(what) = self.saved_views.observe(place, &record.event, scene) {
            findings.report(scene, forgot(what));
        }
        if let Event::Exited { why: ExitCause::ConfigCorrupt } = record.event {
            let case = "N cannot read its nodes.conf and does not come up.";
            let unreadable = violation("cannot read its nodes.conf and does not come up", case);
            findings.report(scene, unreadable.with(Forgotten::Everything));
        }
        let Event::Started { fresh, .. } = record.event else { return };
        let Some((node, promise)) = scene.world.node(place).zip(scene.facts.promises.due(place)) else {
            return;
        };
        if !promise.ids.contains(&node.me()) {
            let new = scene.world.id(node.me()).short();
            let old = scene.world.id(promise.ids[0]).short();
            let case = "N restarted with the node ID N, but had N before.";
            let renamed = violation(&format!("restarted with the node ID {new}, but had {old} before"), case);
            return findings.report(scene, renamed.with(Forgotten::Identity { is_empty: fresh }));
        }
        for vote in promise.lost_votes(node) {
            let lost = forgot((
                format!("its vote in epoch {vote}: lastVoteEpoch is {}", node.last_vote_epoch()),
                "its vote in epoch #: lastVoteEpoch is #",
            ));
            findings.report(scene, lost.in_epoch(vote).with(Forgotten::Vote));
        }
        if let Some(own) = promise.config_epoch.filter(|own| node.current_epoch() < *own) {
            let lost = forgot((
                format!("its own epoch {own}: currentEpoch is {}", node.current_epoch()),
                "its own epoch #: currentEpoch is #",
            ));
            findings.report(scene, lost.with(Forgotten::OwnEpoch));
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    /// The first node has saved that it is a master, and has voted in epoch 7.
    fn promised() -> CheckBench {
        let mut bench = CheckBench::new(3, 1);
        bench.world.places[0].node.last_vote_epoch = Epoch(7);
        bench.world.places[0].node.current_epoch = Epoch(7);
        bench.event(0, SAVED);
        bench.event(0, Event::VoteSent { epoch: Epoch(7) });
        bench
    }

    #[test]
    fn lp_4_what_was_promised_is_there_after_a_start() {
        let mut bench = promised();
        bench.crash(0);
        bench.restart(0);
        bench.event(0, Event::PoweredOff);
        bench.restart(0);
        assert_eq!(bench.broken("S15"), 0);
    }

    #[test]
    fn nc_5_a_new_identity_needs_an_empty_disk_or_a_reset() {
        let come_back = |emptied| {
            let mut bench = promised();
            bench.crash(0);
            bench.world.places[0].emptied = emptied;
            bench.rename(0, 77);
            bench.restart(0);
            bench.known("S15")
        };
        assert_eq!(come_back(0), [None]);
        assert_eq!(come_back(1), [None; 0]);
        let mut bench = promised();
        bench.event(0, Event::Exited { why: ExitCause::Shutdown });
        bench.world.places[0].emptied = 1;
        bench.rename(0, 77);
        bench.world.places[0].node.current_epoch = Epoch(0);
        bench.world.places[0].node.last_vote_epoch = Epoch(0);
        bench.event(0, SAVED);
        bench.restart(0);
        assert_eq!(bench.known("S15"), [None; 0], "a new node may save before it says that it is up");
        let mut bench = promised();
        bench.rename(0, 77);
        bench.event(0, Event::IdentityChanged { node: NodeIx(77) });
        bench.world.places[0].node.last_vote_epoch = Epoch::ZERO;
        bench.crash(0);
        bench.restart(0);
        assert_eq!(bench.broken("S15"), 0);
    }
}
