//! S29: WAIT counts only replicas that have the write.
//!
//! Operations are seen a little after their end. So only a SET or an INCR is checked whose result the master still has:
//! a replica that has acknowledged it must have the same value. A node whose data may have been replaced since counts too.

use rcsim_observe::outcome::Subject;
use rcsim_observe::{
    Event, EventKind, Fact, FindingKind, Observable, Operation, OperationKind, OperationOutcome, Place,
};
use rcsim_protocol::key_slot;

use crate::facts::own_role::{is_master, master_of};
use crate::facts::past_events::is_end;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S29",
    name: "true WAIT count",
    kind: FindingKind::Safety,
    sentence: "When WAIT returns a number after a client's SET or INCR, at least that many replicas have the write.",
    rules: &["RP-14", "RP-24"],
    cost: Cost::PerEvent,
    needs: &[Observable::Fact(Fact::Keys)],
    events: &[],
    examines: Examines::OwnCount(Subject::Replies),
    scope: Scope::AllMembers,
    effect: "WAIT counted a replica that did not have the write",
    evidence: Evidence::Last(&[&[EventKind::ReplicationDown, EventKind::ReplicationUp, EventKind::Promoted]]),
    section: "Replication",
    manual: MANUAL,
};

const MANUAL: &str = "\
When WAIT returns a number after a client's SET or INCR, at least that many replicas have the write. rcsim looks shortly
after the reply, and only if the master still has that value. A node that has died, changed its role or synced since the
write is assumed to have had it. The exemption is `replica-obeys-maxmemory`.";

#[derive(Clone, Default)]
pub(crate) struct WaitCount {
    confirmations: u64,
}

impl Invariant for WaitCount {
    fn examined(&self) -> u64 {
        self.confirmations
    }

    fn observe_operations(
        &mut self,
        operations: &[Operation],
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        self.confirmations += operations.iter().filter(|it| it.replicas > Some(0)).count() as u64;
        for violation in operations.iter().filter_map(|operation| check(operation, scene)) {
            findings.report(scene, violation);
        }
    }
}

fn check(operation: &Operation, scene: Scene<'_>) -> Option<Violation> {
    let counted = operation.replicas.filter(|counted| *counted > 0)? as usize;
    let written = match (&operation.kind, &operation.outcome) {
        (OperationKind::Set(value), OperationOutcome::Written) => value.to_string(),
        (OperationKind::Increment, OperationOutcome::Counted(value)) => value.to_string(),
        _ => return None,
    };
    let master = operation.answered_by?;
    let key = operation.key.as_bytes();
    let value = scene.world.value(master, key).filter(|value| *value == written.as_bytes())?;
    let me = scene.world.node(master)?.me();
    let (replicas, others): (Vec<Place>, Vec<Place>) =
        (scene.facts.places().filter(|place| *place != master))
            .partition(|place| scene.world.node(*place).and_then(master_of) == Some(me));
    let may_have = |place: &&Place| {
        scene.world.value(**place, key).as_ref() == Some(&value)
            || may_have_lost_data(**place, operation.invoked_ns, scene)
    };
    let copies = replicas.iter().chain(&others).filter(may_have).take(counted).count();
    (copies < counted && !may_have_lost_data(master, operation.invoked_ns, scene)).then(|| {
        let name = scene.place_name(master);
        let key_name = &operation.key;
        let text = format!(
            "WAIT on {name} returned {counted} for a write to `{key_name}`, but only {copies} had it."
        );
        let case = "WAIT on N returned # for a write to \"…\", but only # had it.";
        let places = [master].into_iter().chain(replicas).collect();
        Violation::new(&DESCRIPTION, places, text).in_case(case).of_slot(key_slot(key)).of_key(key)
    })
}

/// Whether the data at a place may have been replaced since a time. The world is one step ahead of the facts.
fn may_have_lost_data(place: Place, since_ns: u64, scene: Scene<'_>) -> bool {
    let is_changing = match scene.world.node(place) {
        Some(node) => {
            let was_master = scene.facts.claims.of(place).map(|claim| claim.is_master);
            node.is_loading() || was_master != Some(is_master(node))
        }
        None => !scene.facts.silent.contains_key(&place),
    };
    let replaces_data = |event: &Event| match event {
        Event::ReplicationUp { full, .. } => *full,
        Event::Promoted { .. } | Event::Reconfigured { .. } => true,
        Event::SyncAborted { .. } | Event::KeyEvicted { .. } => true,
        _ => is_end(event),
    };
    is_changing || scene.records_since(place, since_ns).any(|record| replaces_data(&record.event))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn rp_24_each_counted_replica_has_the_value_unless_it_was_overwritten_or_the_replica_has_died_since() {
        for (at_master, at_replica, crash_s, broken) in [
            ("7", "7", None, 0),
            ("7", "6", None, 1),
            ("8", "6", None, 0),
            ("7", "6", Some(3), 0),
            ("7", "6", Some(1), 1),
        ] {
            let mut bench = CheckBench::new(3, 3);
            for (place, value) in [(0, at_master), (3, at_replica)] {
                bench.world.values.insert((Place(place), b"k".to_vec()), value.into());
            }
            if let Some(crash_s) = crash_s {
                bench.advance(crash_s * SECOND);
                bench.crash(3);
            }
            let write = operation((2 * SECOND, 3 * SECOND), OperationKind::Set(7), OperationOutcome::Written);
            let write = Operation { answered_by: Some(Place(0)), replicas: Some(1), ..write };
            bench.checks.observe_operations(&[write], &bench.world);
            assert_eq!(bench.broken_after(0, "S29"), broken, "{at_master} {at_replica} {crash_s:?}");
        }
    }
}
