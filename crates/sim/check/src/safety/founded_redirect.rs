//! S36: a node redirects a client only for a reason in its own table.
//!
//! The node has decided at some time between the request and the arrival of the reply, so a redirection is judged only if
//! its table was the same all that time. The event of a change may still wait for a blocked process, so a redirection
//! without a reason is a mere suspect for some cron periods.

use litemap::LiteMap;
use rcsim_observe::outcome::Subject;
use rcsim_observe::{
    Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record, Redirection, RedirectionKind,
};
use rcsim_protocol::Slot;

use crate::facts::Facts;
use crate::facts::own_role::is_master;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S36",
    name: "redirected only for a reason",
    kind: FindingKind::Safety,
    sentence: "A node sends a simulated client MOVED only if its own table has another owner for the slot, and ASK \
        only if it has marked the slot as migrating. A master that imports the slot sends no MOVED after ASKING. \
        A request is left out if the node's slots or its role changed meanwhile.",
    rules: &["RD-8", "RD-9", "RD-11", "RD-14"],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Event(EventKind::SlotsMoved),
        Observable::Event(EventKind::SlotOpened),
        Observable::Event(EventKind::SlotClosed),
    ],
    events: &[
        EventKind::SlotsMoved,
        EventKind::SlotOpened,
        EventKind::SlotClosed,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::NodeRemoved,
        EventKind::IdentityChanged,
    ],
    examines: Examines::OwnCount(Subject::Replies),
    scope: Scope::SingleNodes,
    effect: "a node redirected a client without a reason",
    evidence: Evidence::OF_SLOTS,
    section: "Refusing only for a reason",
    manual: MANUAL,
};

const MANUAL: &str = "\
A node replies with MOVED only if its own table has another owner for the slot
([RD-11](../rules/14-migration-and-redirection.md#RD-11)), and with ASK only if it has marked the slot as migrating
([RD-8](../rules/14-migration-and-redirection.md#RD-8)). A master that imports the slot does not reply with MOVED after
ASKING, not even within a transaction ([RD-9](../rules/14-migration-and-redirection.md#RD-9),
[RD-14](../rules/14-migration-and-redirection.md#RD-14)).

Only the replies to simulated clients are judged. A request is left out if the node's slots or its role changed while it
was in flight, or if the process was paused or stalled. S36 does not check the address in the reply, whether the key of an
ASK is really missing, or whether a replica should have served a READONLY client.";

/// The cron periods for which a suspect waits for an event that explains it.
const CRON_PERIODS: u64 = 5;

/// A redirection for which the node's table showed no reason when it arrived.
#[derive(Clone, Copy)]
struct Suspect {
    redirection: Redirection,
    due_ns: u64,
}

#[derive(Clone, Default)]
pub(crate) struct FoundedRedirect {
    /// When the slots or the role last changed in each node's table, in ns.
    changed_ns: LiteMap<Place, u64>,
    /// One suspect for each node is enough, because a node is reported only once.
    suspects: LiteMap<Place, Suspect>,
    redirections: u64,
}

impl Invariant for FoundedRedirect {
    fn examined(&self) -> u64 {
        self.redirections
    }

    fn observe(&mut self, record: &Record, _: Scene<'_>, _: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        self.changed_ns.insert(place, record.at_ns);
        if self.suspects.get(&place).is_some_and(|it| may_concern(&record.event, it.redirection.slot)) {
            self.suspects.remove(&place);
        }
    }

    fn observe_redirection(&mut self, place: Place, redirection: Redirection, scene: Scene<'_>) -> bool {
        let has_changed = self.changed_ns.get(&place).is_some_and(|at_ns| *at_ns >= redirection.invoked_ns);
        // A real server that has joined the cluster has no place.
        if has_changed || place.0 >= scene.world.place_count() || self.suspects.contains_key(&place) {
            return false;
        }
        self.redirections += 1;
        if scene.running(place).is_none_or(|node| has_reason(node, redirection)) {
            return false;
        }
        let due_ns = scene.now_ns + CRON_PERIODS * scene.facts.timing.cron_ns;
        self.suspects.insert(place, Suspect { redirection, due_ns });
        true
    }

    fn due_ns(&self, _: &Facts) -> Option<u64> {
        self.suspects.values().map(|suspect| suspect.due_ns).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for (place, suspect) in self.suspects.clone() {
            if suspect.due_ns > scene.now_ns {
                continue;
            }
            self.suspects.remove(&place);
            if has_run_since(place, suspect.redirection.invoked_ns, scene) {
                findings.report(scene, violation(place, suspect.redirection, scene));
            }
        }
    }
}

/// Whether one of the checker's events may have changed how the node redirects requests for a slot.
fn may_concern(event: &Event, slot: Slot) -> bool {
    match event {
        Event::SlotsMoved { slots, .. } => slots.contains(slot),
        Event::SlotOpened { slot: marked, .. } | Event::SlotClosed { slot: marked, .. } => *marked == slot,
        _ => true,
    }
}

fn has_reason(node: &dyn NodeView, redirection: Redirection) -> bool {
    let slot = redirection.slot;
    let has_other_owner = || node.owner(slot).is_some_and(|owner| owner != node.me());
    let imports = || node.importing().iter().any(|(marked, _)| *marked == slot) && is_master(node);
    match redirection.kind {
        RedirectionKind::Moved => has_other_owner(),
        RedirectionKind::MovedAfterAsking => has_other_owner() && !imports(),
        RedirectionKind::Ask => node.migrating().iter().any(|(marked, _)| *marked == slot),
    }
}

/// Whether one process has run without a hindrance since a time, so that all its changes have had their events.
fn has_run_since(place: Place, since_ns: u64, scene: Scene<'_>) -> bool {
    let hindered_ns = scene.without_cron_until_ns(place).max(scene.world.disk_troubled_until_ns(place));
    scene.running(place).is_some() && hindered_ns.max(scene.facts.awake_since(place)) <= since_ns
}

fn violation(place: Place, redirection: Redirection, scene: Scene<'_>) -> Violation {
    let name = scene.place_name(place);
    let slot = redirection.slot;
    let (case, text) = match redirection.kind {
        RedirectionKind::Moved => {
            ("moved", format!("{name} replied with MOVED for slot {slot}, although it knows no other owner."))
        }
        RedirectionKind::MovedAfterAsking => (
            "moved-after-asking",
            format!(
                "{name} replied with MOVED for slot {slot} after ASKING, although it should serve the slot."
            ),
        ),
        RedirectionKind::Ask => (
            "ask",
            format!("{name} replied with ASK for slot {slot}, although it does not migrate the slot."),
        ),
    };
    Violation::new(&DESCRIPTION, vec![place], text).in_case(case).of_slot(slot)
}

#[cfg(test)]
mod tests {
    use rcsim_observe::RedirectionKind::{Ask, Moved, MovedAfterAsking};

    use super::*;
    use crate::testing::*;

    /// A cluster in which the node at a place redirects a request for the first slot, after `meanwhile`.
    fn redirected(place: u32, kind: RedirectionKind, meanwhile: fn(&mut CheckBench)) -> CheckBench {
        let mut bench = CheckBench::new(3, 1);
        bench.advance(SECOND);
        let redirection = Redirection { kind, slot: Slot::FIRST, invoked_ns: SECOND };
        bench.advance(MS);
        meanwhile(&mut bench);
        bench.checks.observe_redirection(Place(place), redirection, &bench.world);
        bench
    }

    fn violations(place: u32, kind: RedirectionKind, meanwhile: fn(&mut CheckBench)) -> usize {
        redirected(place, kind, meanwhile).broken_after(SECOND, "S36")
    }

    #[test]
    fn rd_11_moved_needs_another_owner() {
        assert_eq!(violations(0, Moved, |_| ()), 1);
        assert_eq!(violations(1, Moved, |_| ()), 0);
        assert_eq!(violations(1, Moved, |bench| _ = bench.world.places[1].node.unassign(node(0))), 1);
    }

    #[test]
    fn rd_8_ask_needs_a_migrating_mark() {
        let migrate = |bench: &mut CheckBench| {
            bench.world.places[0].node.migrating.insert(Slot::FIRST, node(1));
        };
        assert_eq!(violations(0, Ask, |_| ()), 1);
        assert_eq!(violations(0, Ask, migrate), 0);
    }

    #[test]
    fn rd_9_an_importing_master_serves_a_client_that_has_sent_asking() {
        let import = |bench: &mut CheckBench| {
            bench.world.places[1].node.importing.insert(Slot::FIRST, node(0));
        };
        assert_eq!(violations(1, MovedAfterAsking, import), 1);
        assert_eq!(violations(1, MovedAfterAsking, |_| ()), 0);
        assert_eq!(violations(1, Moved, import), 0);
    }

    #[test]
    fn a_reply_may_be_older_than_the_table() {
        assert_eq!(violations(0, Moved, |bench| bench.event(0, moved(1, 0, 9, false))), 0);
        assert_eq!(violations(0, Moved, |bench| bench.event(2, moved(1, 0, 9, false))), 1);
        assert_eq!(violations(0, Moved, |bench| bench.restart(0)), 0);
    }

    #[test]
    fn a_late_event_explains_only_its_own_slot() {
        for (slot, broken) in [(0, 0), (1, 1)] {
            let mut bench = redirected(0, Moved, |_| ());
            bench.advance(MS);
            bench.event(0, slots_moved(moved_slots([slot]), (1, 1), (0, 9), BindCause::Claim, false));
            assert_eq!(bench.broken_after(SECOND, "S36"), broken, "slot {slot}");
        }
    }
}
