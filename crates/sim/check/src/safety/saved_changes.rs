//! S26: a node saves every change of roles, slots and config epochs in nodes.conf.
//!
//! Redis saves at the end of the iteration of its event loop, or of the next one. A missing save does harm only if the
//! process dies before another change is saved, so few runs would show it by its effects. The checker needs no deadline:
//! it looks at an unsaved change when the node has its next event, and at the end of the run.

use crate::facts::own_role::is_replica;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use litemap::LiteMap;
use rcsim_observe::reason::{
    AddressSource, BindCause, CloseCause, Departure, EpochCause, OpenCause, PromotionCause, ReconfigureCause,
};
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Place, Record};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S26",
    name: "changes are saved",
    kind: FindingKind::Safety,
    sentence: "A node saves nodes.conf within 3 cron periods + a round trip after a change of roles, slot \
        owners, open slots, members or its config epoch. It fsyncs the file after its promotion, after it has \
        taken a new config epoch, and after a claim has moved slots. The time starts again after a pause, a \
        stall or a load, and a disk fault extends it by its own delay.",
    rules: &["BS-4", "BS-6"],
    cost: Cost::PerEvent,
    needs: &[Observable::Event(EventKind::ConfigSaved)],
    events: &[
        EventKind::ConfigSaved,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::RoleSeen,
        EventKind::SlotsMoved,
        EventKind::SlotOpened,
        EventKind::SlotClosed,
        EventKind::ConfigEpochChanged,
        EventKind::HandshakeCompleted,
        EventKind::NodeRemoved,
        EventKind::AddressChanged,
        EventKind::ReplicationUp,
        EventKind::SyncAborted,
        EventKind::DataLoaded,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
    ],
    examines: Examines::Events(&[EventKind::ConfigSaved]),
    scope: Scope::SingleNodes,
    effect: "a node did not save a change in nodes.conf",
    evidence: Evidence::Last(&[&[EventKind::ConfigSaved]]),
    section: "Saved changes and promotions",
    manual: MANUAL,
};

const MANUAL: &str = "\
A node saves `nodes.conf` within three cron periods and a round trip after a change of roles, slot owners, open slots,
members or its own config epoch ([BS-6](../rules/04-handshake-and-cron.md#BS-6)). After a promotion, an epoch bump or
collision, or a claim that moves slots, the save includes an fsync. Valkey sometimes omits it for a promotion
([W-X-38](known-weaknesses.md#W-X-38)). Changes that real servers do not save, such as a node that gossip has added, are
not checked.

Time in which the process is paused, stalled or loading data does not count, and a disk fault extends the limit by the
delay that it can cause. For a server binary, a save shortly before the change counts too, because rcsim sees the change
only at the end of the event loop iteration.";

/// The kinds of saves; one with an fsync counts for both.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Save {
    Write,
    Fsync,
}

/// The oldest change that waits for a save. It is the detail of a violation.
#[derive(Clone, Copy)]
pub(crate) struct UnsavedChange {
    /// The change, in words that follow "after".
    what: &'static str,
    case: &'static str,
    pub(crate) at_ns: u64,
    pub(crate) needs_fsync: bool,
}

#[derive(Clone, Default)]
pub(crate) struct SavedChanges {
    unsaved: LiteMap<(Place, Save), UnsavedChange>,
    saved_ns: LiteMap<(Place, Save), u64>,
    /// When each node may last have been loading data, in ns. It saves nothing meanwhile (LP-9).
    loaded_ns: LiteMap<Place, u64>,
}

impl Invariant for SavedChanges {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                return self.unsaved.retain(|(at, _), _| *at != place);
            }
            Event::ReplicationUp { .. } | Event::SyncAborted { .. } | Event::DataLoaded { .. } => {
                self.loaded_ns.insert(place, record.at_ns);
                return;
            }
            _ => self.judge_place(place, scene, findings),
        }
        if let Event::ConfigSaved { fsync } = record.event {
            for save in [Save::Write, Save::Fsync].into_iter().filter(|save| fsync || *save == Save::Write) {
                self.unsaved.remove(&(place, save));
                self.saved_ns.insert((place, save), record.at_ns);
            }
        } else if let Some((save, what, case)) = required_save(&record.event)
            && !is_replicated_mark(record, scene)
            && !self.may_have_saved_first(place, save, scene)
        {
            let change = UnsavedChange { what, case, at_ns: record.at_ns, needs_fsync: save == Save::Fsync };
            self.unsaved.entry((place, save)).or_insert(change);
        }
    }

    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        scene.facts.places().for_each(|place| self.judge_place(place, scene, findings));
    }
}

impl SavedChanges {
    /// A server binary shows the changes of an iteration only at its end, and so after the save that has them.
    fn may_have_saved_first(&self, place: Place, save: Save, scene: Scene<'_>) -> bool {
        let step_ns = scene.facts.timing.cron_ns + scene.facts.timing.round_trip_ns;
        let is_this_iteration =
            |saved_ns: &u64| scene.world.stalled_until_ns(place).max(*saved_ns) + step_ns >= scene.now_ns;
        scene.world.node(place).is_some_and(|node| node.is_binary())
            && self.saved_ns.get(&(place, save)).is_some_and(is_this_iteration)
    }

    fn judge_place(&mut self, place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
        let facts = scene.facts;
        let limit_ns = 3 * facts.timing.cron_ns + facts.timing.round_trip_ns;
        for save in [Save::Write, Save::Fsync] {
            let Some(change) = self.unsaved.get(&(place, save)).copied() else { continue };
            let loaded_ns = self.loaded_ns.get(&place).copied().unwrap_or(0);
            let since_ns = [loaded_ns, facts.awake_since(place), scene.without_cron_until_ns(place)]
                .into_iter()
                .fold(change.at_ns, u64::max);
            let delay_ns =
                facts.disk_faults.delay(place, since_ns, limit_ns).map_or(0, |(delay_ns, _)| delay_ns);
            if scene.running(place).is_none()
                || scene.now_ns <= (since_ns + limit_ns).saturating_add(delay_ns)
            {
                continue;
            }
            self.unsaved.remove(&(place, save));
            let text = format!(
                "{} did not {} nodes.conf after {} at {} ms.",
                scene.place_name(place),
                if save == Save::Fsync { "fsync" } else { "save" },
                change.what,
                change.at_ns / 1_000_000
            );
            let omitted = if save == Save::Fsync { "fsync" } else { "save" };
            let case = format!("N did not {omitted} nodes.conf after {} at # ms.", change.case);
            findings
                .report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case(case).with(change));
        }
    }
}

/// A replica that gets open slots with the snapshot of its master does not save them (DV-12).
fn is_replicated_mark(record: &Record, scene: Scene<'_>) -> bool {
    record.event.kind() == EventKind::SlotOpened && scene.node_of(record).is_some_and(|it| is_replica(it.1))
}

/// The save that every server version makes after this event, and the change in words (BS-6).
/// The change is named twice: for the text, and for the case.
fn required_save(event: &Event) -> Option<(Save, &'static str, &'static str)> {
    Some(match *event {
        Event::Promoted {
            cause: PromotionCause::Election | PromotionCause::ManualFailover | PromotionCause::Takeover,
            ..
        } => (Save::Fsync, "its promotion", "its promotion"),
        Event::ConfigEpochChanged { cause: EpochCause::Bump | EpochCause::Collision, .. } => {
            (Save::Fsync, "it took a new config epoch", "it took a new config epoch")
        }
        Event::SlotsMoved { cause: BindCause::Claim | BindCause::Update, .. } => {
            (Save::Fsync, "it learned of a new slot owner", "it learned of a new slot owner")
        }
        Event::ConfigEpochChanged { cause: EpochCause::Command, .. } => {
            (Save::Write, "it got a config epoch", "it got a config epoch")
        }
        Event::SlotsMoved { cause: BindCause::Command, .. } => {
            (Save::Write, "a command changed a slot owner", "a command changed a slot owner")
        }
        Event::Reconfigured { cause: ReconfigureCause::SlotsTaken | ReconfigureCause::Command, .. } => {
            (Save::Write, "it got a new master", "it got a new master")
        }
        Event::RoleSeen { .. } => {
            (Save::Write, "it learned of another node's new role", "it learned of another node's new role")
        }
        Event::SlotOpened { cause: OpenCause::Command | OpenCause::Replicated, .. }
        | Event::SlotClosed {
            cause: CloseCause::Stable | CloseCause::Given | CloseCause::Assigned, ..
        } => (Save::Write, "CLUSTER SETSLOT", "CLUSTER SETSLOT"),
        Event::HandshakeCompleted { .. } => (Save::Write, "a handshake", "a handshake"),
        Event::NodeRemoved { why: Departure::Forget | Departure::Reset, .. } => {
            (Save::Write, "it removed a node", "it removed a node")
        }
        Event::AddressChanged { source: AddressSource::Packet, .. } => {
            (Save::Write, "a node's address changed", "a node's address changed")
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    fn violations(steps: impl FnOnce(&mut CheckBench)) -> usize {
        let mut bench = CheckBench::new(3, 1);
        bench.advance(SECOND);
        steps(&mut bench);
        bench.advance(5 * SECOND);
        bench.finish();
        bench.broken("S26")
    }

    #[test]
    fn bs_6_a_change_needs_a_save_soon_after_it() {
        let saved_after = |delay_ns| {
            violations(|bench| {
                bench.event(1, role_seen(3, None));
                bench.advance(delay_ns);
                bench.event(1, Event::ConfigSaved { fsync: false });
            })
        };
        assert_eq!((saved_after(SECOND / 10), saved_after(2 * SECOND)), (0, 1));
        assert_eq!(violations(|bench| bench.event(1, role_seen(3, None))), 1);
    }

    #[test]
    fn bs_6_a_promotion_needs_an_fsync() {
        for (fsync, expected) in [(true, 0), (false, 1)] {
            let found = violations(|bench| {
                bench.event(3, promoted(PromotionCause::Takeover, 0, 9));
                bench.event(3, Event::ConfigSaved { fsync });
            });
            assert_eq!(found, expected);
        }
    }

    #[test]
    fn a_process_that_cannot_run_need_not_save() {
        for end in [Event::Crashed, Event::Paused] {
            let found = violations(|bench| {
                bench.event(1, role_seen(3, None));
                bench.event(1, end);
            });
            assert_eq!(found, 0);
        }
    }

    #[test]
    fn only_a_binary_may_show_a_change_after_its_save() {
        for (is_binary, expected) in [(true, 0), (false, 1)] {
            let found = violations(|bench| {
                bench.world.places[1].node.is_binary = is_binary;
                bench.event(1, Event::ConfigSaved { fsync: false });
                bench.event(1, role_seen(3, None));
            });
            assert_eq!(found, expected);
        }
    }
}
