//! Why a replica does not catch up with its master (L13).

use rcsim_observe::reason::{AddressSource, ReplicaDropped, ReplicationDown};
use rcsim_observe::{Event, EventKind, NodeView, Record};
use rcsim_protocol::Settings;

use crate::liveness::catch_up::Lag;
use crate::weaknesses::detector::{Mark, Scene, Violation};
use crate::weaknesses::roles::replicating_master;

/// Gossip changes the node table, but not the address that the replication link dials (GS-10, RP-31).
pub(super) fn address_from_gossip(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (lag, _, master) = ends(violation, scene)?;
    let last = scene.records(lag.replica).find(|record| match record.event {
        Event::AddressChanged { node, .. } => node == master.me(),
        Event::ReplicationUp { .. } | Event::Reconfigured { .. } | Event::Started { .. } => true,
        _ => false,
    })?;
    matches!(last.event, Event::AddressChanged { source: AddressSource::Gossip, .. }).then(|| Mark::of(last))
}

/// Two nodes that replicate each other both reply NOMASTERLINK, even if one of them calls itself a master (DV-8).
pub(super) fn hidden_cycle(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (lag, replica, _) = ends(violation, scene)?;
    let (promotion, followed) = replicating_master(lag.master, scene)?;
    (followed == replica.me()).then(|| Mark::of(promotion))
}

/// Only a successful fsync ends the MISCONF of a failed one, and MISCONF keeps out the writes that would cause it (AO-11).
pub(super) fn failed_fsync(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (lag, replica, master) = ends(violation, scene)?;
    replica
        .master_refusal()
        .filter(|error| error.starts_with("MISCONF") && error.contains("AOF file: Input/output"))?;
    let repaired_ns = scene.world.disk_troubled_until_ns(lag.master);
    // A restart ends the error, and a failed write is tried again. INFO shows a failed fsync as a failed write.
    let has_other_cause = scene.records(lag.master).find_map(|record| match record.event {
        Event::Started { .. } => Some(repaired_ns < record.at_ns),
        Event::AofError if !master.is_binary() => Some(true),
        Event::AofErrorOver => Some(false),
        _ => None,
    });
    let repair =
        scene.facts.journal.since(repaired_ns).rev().take_while(|it| it.at_ns == repaired_ns).find(|it| {
            matches!(it.event, Event::FaultStarted { .. } | Event::FaultEnded { .. } | Event::Healed)
        })?;
    (has_other_cause != Some(true))
        .then(|| Mark::of(repair).touching(lag.master).at_fault(lag.master, repaired_ns))
}

/// RB-3.
pub(super) fn failed_save(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (lag, replica, _) = ends(violation, scene)?;
    replica.master_refusal().filter(|error| error.starts_with("MISCONF") && error.contains("RDB"))?;
    let last =
        scene.last_of(lag.master, &[EventKind::RdbSaveFailed, EventKind::RdbSaved, EventKind::Started])?;
    (last.event == Event::RdbSaveFailed).then(|| Mark::of(last))
}

/// A refusal has no event, so the cause is the one after which the replica had to connect.
pub(super) fn denied(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (lag, replica, master) = ends(violation, scene)?;
    let error = replica.master_refusal()?;
    let own = replica.settings();
    let theirs = master.settings();
    let is_denied = if ["NOAUTH", "WRONGPASS", "ERR AUTH"].iter().any(|start| error.starts_with(start)) {
        !own.masteruser.is_empty() || theirs.requirepass.is_empty() || own.masterauth != theirs.requirepass
    } else {
        error.starts_with("NOPERM")
            || error.starts_with("ERR max number of clients")
                && theirs.maxclients < Settings::default().maxclients
            || error.starts_with("ERR unknown command") && !theirs.rename_command.is_empty()
    };
    let cause = scene
        .last_of(lag.replica, &[EventKind::ReplicationDown, EventKind::Reconfigured, EventKind::Started])?;
    is_denied.then(|| Mark::of(cause))
}

/// DV-68.
pub(super) fn unreadable_snapshot(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (lag, replica, master) = ends(violation, scene)?;
    let cause = scene
        .records_since(lag.replica, violation.miss?.since_ns)
        .find(|record| matches!(record.event, Event::SyncAborted { why: ReplicationDown::Unreadable, .. }))?;
    (!replica.version().syncs_from(master.version())).then(|| Mark::of(cause))
}

/// The master's event does not name the replica, so this replica must have lost a connection after it (RP-22).
pub(super) fn output_limit(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let lag = violation.detail::<Lag>()?;
    let since_ns = violation.miss?.since_ns;
    let loss = scene.last_of(lag.replica, &[EventKind::SyncAborted, EventKind::ReplicationDown])?;
    let is_drop = |record: &&Record| {
        record.at_ns <= loss.at_ns
            && matches!(record.event, Event::ReplicaDropped { why: ReplicaDropped::OutputLimit, .. })
    };
    scene.records_since(lag.master, since_ns).find(is_drop).map(Mark::of)
}

/// The lag, with the replica and its master.
fn ends<'a>(violation: &Violation, scene: Scene<'a>) -> Option<(Lag, &'a dyn NodeView, &'a dyn NodeView)> {
    let lag = *violation.detail::<Lag>()?;
    Some((lag, scene.running(lag.replica)?, scene.running(lag.master)?))
}

#[cfg(test)]
mod tests {

    use crate::testing::*;

    /// The explanation for the first replica, whose link stays down after these events.
    fn explain(change: fn(&mut FakeWorld), events: &[(u32, &Event)]) -> Option<&'static str> {
        let mut bench = CheckBench::new(3, 6);
        change(&mut bench.world);
        bench.restart(3);
        bench.world.places[3].node.replication_up = false;
        events.iter().for_each(|(place, event)| bench.event(*place, (*event).clone()));
        bench.advance(80 * SECOND);
        let names = bench.known("L13").into_iter().chain(bench.exempted("L13").into_iter().map(Some));
        let [name] = names.collect::<Vec<_>>()[..] else { panic!("one violation, not {:?}", bench.findings) };
        name
    }

    #[test]
    fn gs_10_gossip_explains_a_replica_that_last_heard_of_its_own_master_that_way() {
        let heard = |of, source| Event::AddressChanged { node: node(of), address: AddressIx::BLANK, source };
        let gossip = heard(0, AddressSource::Gossip);
        assert_eq!(explain(|_| (), &[(3, &gossip)]), Some("HS-06"));
        assert_eq!(explain(|world| world.places[3].node.version = Version::Valkey81, &[(3, &gossip)]), None);
        assert_eq!(explain(|_| (), &[(6, &gossip), (3, &heard(1, AddressSource::Gossip))]), None);
        assert_eq!(explain(|_| (), &[(3, &gossip), (3, &heard(0, AddressSource::Packet))]), None);
    }

    #[test]
    fn x_61_explains_only_the_replica_that_its_promoted_master_still_follows() {
        for (followed, restarts, expected) in [(3, false, Some("X-61")), (1, false, None), (3, true, None)] {
            let mut bench = CheckBench::of_version(3, 3, Version::Redis74);
            bench.restart(3);
            bench.world.places[3].node.replication_up = false;
            bench.event(0, demoted(followed));
            bench.advance(MS);
            let cause = PromotionCause::Update;
            let old_master = Some(node(followed));
            let promotion = Event::Promoted { cause, old_master, epoch: Epoch(1), slots: 0 };
            bench.turn(Some(Place(0)), vec![promotion, role_seen(3, Some(0))]);
            if restarts {
                bench.restart(0);
            }
            bench.advance(80 * SECOND);
            assert_eq!(bench.known("L13"), [expected], "{followed} {restarts}");
        }
    }

    #[test]
    fn a_denial_is_exempt_unless_the_password_is_right() {
        fn deny(world: &mut FakeWorld, password: &str) {
            world.places[0].node.settings.requirepass = "secret".into();
            world.places[3].node.settings.masterauth = password.into();
            world.places[3].node.master_refusal = Some("WRONGPASS");
        }
        assert_eq!(explain(|world| deny(world, "old"), &[]), Some("replication-denied"));
        assert_eq!(explain(|world| deny(world, "secret"), &[]), None);
    }

    #[test]
    fn too_many_clients_are_exempt_only_if_the_master_has_a_lowered_limit() {
        fn fill(world: &mut FakeWorld, limited: usize) {
            world.places[limited].node.settings.maxclients = 5;
            world.places[3].node.master_refusal = Some("ERR max number of clients reached");
        }
        assert_eq!(explain(|world| fill(world, 0), &[]), Some("replication-denied"));
        assert_eq!(explain(|world| fill(world, 3), &[]), None);
        assert_eq!(explain(|world| world.places[0].node.settings.maxclients = 5, &[]), None);
    }

    #[test]
    fn misconf_is_explained_by_a_disk_fault_or_a_failed_save_that_nothing_has_made_good() {
        const AOF: &str = "MISCONF AOF file: Input/output error";
        fn refuse(world: &mut FakeWorld, error: &'static str) {
            world.places[3].node.master_refusal = Some(error);
        }
        let repaired = (0, &Event::FaultEnded { fault: 0 });
        let failed = (0, &Event::RdbSaveFailed);
        assert_eq!(explain(|world| refuse(world, AOF), &[repaired]), Some("X-41"));
        assert_eq!(explain(|world| refuse(world, AOF), &[repaired, (0, &Event::AofError)]), None);
        assert_eq!(explain(|_| (), &[repaired, failed]), None);
        assert_eq!(explain(|world| refuse(world, "MISCONF RDB"), &[failed]), Some("failed-save"));
        assert_eq!(
            explain(|world| refuse(world, "MISCONF RDB"), &[failed, (0, &Event::RdbSaved { size: 1 })]),
            None
        );
    }

    #[test]
    fn dv_68_an_unreadable_snapshot_is_exempt_only_from_a_newer_master() {
        let aborted = [(3, &Event::SyncAborted { why: ReplicationDown::Unreadable, received: 9 })];
        assert_eq!(
            explain(|world| world.places[0].node.version = Version::Redis8, &aborted),
            Some("unreadable-snapshot")
        );
        assert_eq!(explain(|_| (), &aborted), None);
    }

    #[test]
    fn rp_22_an_output_limit_is_exempt_only_for_the_replica_that_it_hit() {
        let dropped = Event::ReplicaDropped { why: ReplicaDropped::OutputLimit, offset: Offset::ZERO };
        let aborted = Event::SyncAborted { why: ReplicationDown::Lost, received: 9 };
        assert_eq!(explain(|_| (), &[(0, &dropped), (3, &aborted)]), Some("replica-output-limit"));
        assert_eq!(explain(|_| (), &[(0, &dropped), (6, &aborted)]), None);
    }
}
