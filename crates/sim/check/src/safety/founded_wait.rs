//! S35: the replica of a failed master waits with its election only for a reason.
//!
//! Unlike L4, this is judged while faults are active, because it needs nothing from other nodes. The reason that the
//! replica gives is ignored. It is judged only if its data is certain to be young enough until the limit (EL-5).

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::{
    Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Reconfiguration, Record,
};
use rcsim_protocol::{NodeFlags, NodeIx};

use crate::facts::Facts;
use crate::facts::own_role::{is_master, is_told_not_to_elect, master_of};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S35",
    name: "no election only for a reason",
    kind: FindingKind::Safety,
    sentence: "A replica that has flagged its master FAIL asks for votes in time, if that master has slots, \
        failovers are allowed and its data is young enough. The limit is 2 s + 1 s per replica of that master + 0.5 s per \
        master with slots, counted from the FAIL or from the retry time of its last election.",
    rules: &["EL-1", "EL-2", "EL-5", "EL-6"],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::Replication),
        Observable::Event(EventKind::ElectionStarted),
        Observable::Event(EventKind::ElectionScheduled),
    ],
    events: &[
        EventKind::Fail,
        EventKind::FailReceived,
        EventKind::FailCleared,
        EventKind::ReplicationUp,
        EventKind::ElectionStarted,
        EventKind::Started,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::ClockJumped,
    ],
    examines: Examines::Events(&[EventKind::ElectionStarted]),
    scope: Scope::SingleNodes,
    effect: "a replica started no election although nothing kept it from one",
    evidence: Evidence::Last(&[&[EventKind::CannotFailover], &[EventKind::Fail, EventKind::FailReceived]]),
    section: "Refusing only for a reason",
    manual: MANUAL,
};

const MANUAL: &str = "\
A replica that has flagged its master FAIL asks for votes, unless that master has no slots, `cluster-replica-no-failover`
forbids it, or its data may be [too old](../rules/10-election.md#EL-5). The limit is **2 s, plus 1 s for each replica of that
master, plus 0.5 s for each master with slots**. It counts from the FAIL, or from the time at which the replica may retry
an earlier election. Unlike [L4](#L4), this also holds while faults are active, as long as the replica itself runs freely.";

const MS: i64 = 1_000_000;
/// Data ages are measured in whole seconds, so they can be this much too high, in ms (EL-3).
const ROUNDING_MS: i64 = 2000;

/// The time in which a replica must ask for votes.
#[derive(Clone, Copy)]
struct Wait {
    master: NodeIx,
    since_ns: u64,
    due_ns: u64,
}

#[derive(Clone, Default)]
pub(crate) struct FoundedWait {
    /// The replicas that have been linked to their present master, with no clock jump since.
    synced: BTreeSet<Place>,
    waits: LiteMap<Place, Wait>,
}

impl Invariant for FoundedWait {
    fn begin(&mut self, scene: Scene<'_>) {
        let linked = scene.all_running().filter(|(_, node)| node.replication_up());
        self.synced.extend(linked.map(|(place, _)| place));
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        match record.event {
            Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => {
                if self.synced.contains(&place)
                    && master_of(node) == Some(subject)
                    && let Some(wait) = Wait::of(place, node, subject, scene)
                {
                    self.waits.insert(place, wait);
                }
            }
            Event::FailCleared { subject, .. } => {
                if self.waits.get(&place).is_some_and(|wait| wait.master == subject) {
                    self.waits.remove(&place);
                }
            }
            Event::ReplicationUp { .. } => _ = self.synced.insert(place),
            Event::ElectionStarted { .. } => _ = self.waits.remove(&place),
            _ => {
                self.synced.remove(&place);
                self.waits.remove(&place);
            }
        }
    }

    fn observe_reconfiguration(&mut self, place: Place, what: Reconfiguration, _: Scene<'_>) {
        if what == Reconfiguration::Settings {
            self.waits.remove(&place);
        }
    }

    fn due_ns(&self, _: &Facts) -> Option<u64> {
        self.waits.values().map(|wait| wait.due_ns).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        self.waits.retain(|place, wait| {
            if wait.due_ns > scene.now_ns {
                return true;
            }
            if wait.was_in_vain(*place, scene) {
                wait.report(*place, scene, findings);
            }
            false
        });
    }
}

impl Wait {
    /// The wait that begins now; `None` if the replica may have a reason to start no election.
    fn of(place: Place, node: &dyn NodeView, master: NodeIx, scene: Scene<'_>) -> Option<Wait> {
        if !may_replace(node, master) {
            return None;
        }
        let settings = node.settings();
        let timeout_ms = settings.cluster_node_timeout;
        let virtual_ns = |unix_ms| scene.world.virtual_ns(place, unix_ms);
        let retry_ms = node.candidacy().map(|last| last.due_ms.saturating_add((4 * timeout_ms).max(4000)));
        let start_ns = retry_ms.map_or(0, virtual_ns).max(scene.now_ns.cast_signed());
        let ranks_ms = 1000 * node.replicas_of(master).len() + 500 * node.slot_owner_flags().len();
        let cron_ns = 5 * scene.facts.timing.cron_ns.cast_signed();
        let due_ns = start_ns.saturating_add((2000 + ranks_ms as i64) * MS + cron_ns);
        let factor = i64::from(settings.cluster_replica_validity_factor);
        let valid_ms = settings.repl_ping_replica_period * 1000 + timeout_ms * factor - ROUNDING_MS;
        if factor != 0 && virtual_ns(node.master_heard_ms()?.saturating_add(valid_ms)) < due_ns {
            return None;
        }
        Some(Wait { master, since_ns: scene.now_ns, due_ns: due_ns.cast_unsigned() })
    }

    /// Whether the replica has run freely all the time, and still has a master to replace.
    fn was_in_vain(self, place: Place, scene: Scene<'_>) -> bool {
        let Some(node) = scene.running(place) else { return false };
        let hindered_ns = scene.without_cron_until_ns(place).max(scene.world.disk_troubled_until_ns(place));
        let has_run = hindered_ns.max(scene.facts.awake_since(place)) <= self.since_ns;
        has_run && scene.world.clock_drift_ppm(place) == 0 && may_replace(node, self.master)
    }

    fn report(self, place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
        let text = format!(
            "{} has not asked for votes {} ms after it flagged its master {} as FAIL, although nothing keeps it from that.",
            scene.place_name(place),
            (scene.now_ns - self.since_ns) / 1_000_000,
            scene.name(self.master)
        );
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text));
    }
}

/// Whether the node is a replica that may start elections, and sees its master as a failed owner of slots (EL-2).
fn may_replace(node: &dyn NodeView, master: NodeIx) -> bool {
    let is_vacant =
        node.peer(master).is_some_and(|seen| seen.flags.any(NodeFlags::FAIL) && !seen.slots.is_empty());
    is_vacant && !is_master(node) && master_of(node) == Some(master) && !is_told_not_to_elect(node)
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Epoch;

    use super::*;
    use crate::testing::*;

    /// The violations if n4 flags its master n1 as FAIL after `prepare`, and then has this event.
    fn violations(prepare: fn(&mut FakeNode), afterwards: Option<Event>) -> usize {
        let mut bench = CheckBench::new(3, 1);
        bench.advance(SECOND);
        let replica = &mut bench.world.places[3].node;
        replica.master_heard_ms = Some(1000);
        replica.flag(node(0), NodeFlags::FAIL);
        prepare(replica);
        bench.event(3, Event::FailReceived { subject: node(0), from: node(1) });
        bench.turn(Some(Place(3)), Vec::from_iter(afterwards));
        bench.broken_after(10 * SECOND, "S35")
    }

    #[test]
    fn el_2_the_replica_of_a_failed_master_asks_for_votes() {
        assert_eq!(violations(|_| (), None), 1);
        assert_eq!(violations(|_| (), Some(Event::ElectionStarted { epoch: Epoch(7), manual: false })), 0);
    }

    #[test]
    fn el_5_old_data_or_a_setting_is_a_reason() {
        assert_eq!(violations(|replica| replica.master_heard_ms = Some(-200_000), None), 0);
        assert_eq!(
            violations(
                |replica| replica.settings.cluster_replica_no_failover =
                    rcsim_protocol::settings::NoFailover::Yes,
                None
            ),
            0
        );
    }
}
