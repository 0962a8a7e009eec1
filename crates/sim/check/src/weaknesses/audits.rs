//! Why an audit or a drill fails on an unchanged server.

use rcsim_observe::audit::{AuditCheck, AuditStage};
use rcsim_observe::{Event, EventKind, Place, Record};
use rcsim_protocol::{Change, NodeFlags};

use super::detector::{Detector, Mark, Scene, Violation, exemption, weakness};
use super::roles::was_named_successor;
use crate::expected::{Dependence, FailedCheck, FailedStep, KnownCrash};
use crate::facts::own_role::{is_master, master_of};

pub(super) const DETECTORS: &[Detector] = &[
    weakness(
        "X-5",
        &["audit"],
        "a replica follows a replica, and only its config epoch differs, or CLUSTER SHARDS has at most one surplus \
         shard for each such replica; until it follows a master",
        chained_replica,
    ),
    weakness(
        "EP-09",
        &["audit"],
        "an old message made the node or its master a master without slots, only its config epoch differs, and no \
         table has a lower one than that master; until the master changes its role or gets a slot",
        lowered_epoch,
    ),
    weakness(
        "X-61",
        &["audit"],
        "an old message made the node a master without slots, and it replicated until the audit's restart; only for \
         the first restart after that message",
        ended_replication,
    ),
    exemption(
        "foreign-keys-deleted",
        &["audit"],
        "the audit has restarted a master whose release deletes its keys in other nodes' slots at a start (DV-15), \
         and its own keys are unchanged",
        deleted_foreign_keys,
    ),
    exemption(
        "known-crash",
        &["audit"],
        "a known weakness has crashed the node, or the master of a replica without a link; until it starts again, \
         and for the changes of a restart during which it was down",
        crash_in_audit,
    ),
    exemption(
        "known-crash",
        &["drill"],
        "a known weakness has crashed a node on which a generated step depends: the node that is asked, for roles \
         and data a member of its shard, for the cluster state any node; until it has had time to rejoin after its \
         next start, and in its shard for as long as a replica has replaced it",
        crash_in_drill,
    ),
];

/// A replica is listed with its master's config epoch, on which the nodes disagree if that master is a replica too. It can
/// also stay behind in its master's former shard (`left-shard`).
fn chained_replica(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    match violation.detail::<FailedCheck>()?.check {
        AuditCheck::EpochsDiffer(_) | AuditCheck::EpochChanged => start_of_chain(place, scene).map(Mark::of),
        AuditCheck::SurplusShards(count) if scene.had_change(place, scene.now_ns, Change::ShardIds) => {
            let mut chains = scene.facts.places().filter_map(|replica| start_of_chain(replica, scene));
            Some(Mark::of(chains.nth(count - 1)?).touching(place))
        }
        _ => None,
    }
}

/// The event since which a node follows a replica.
fn start_of_chain(place: Place, scene: Scene<'_>) -> Option<&Record> {
    let view = scene.running(place)?;
    let master = master_of(view)?;
    view.peer(master).filter(|seen| seen.flags.any(NodeFlags::SLAVE))?;
    scene.newest(place, |event| match *event {
        Event::RoleSeen { node, .. } | Event::Reconfigured { master: node, .. } => node == master,
        _ => false,
    })
}

/// Other nodes never lower the epoch that they have for a master.
fn lowered_epoch(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let view = scene.running(violation.places[0])?;
    let (home, master) = scene.find_running(master_of(view).unwrap_or(view.me()))?;
    let fits = match violation.detail::<FailedCheck>()?.check {
        AuditCheck::EpochsDiffer(lowest) => master.config_epoch() <= lowest,
        check => check == AuditCheck::EpochChanged,
    };
    if !fits {
        return None;
    }
    Some(Mark::of(late_promotion(home, scene)?).touching(violation.places[0]))
}

fn ended_replication(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let failed = violation.detail::<FailedCheck>().filter(|it| it.check == AuditCheck::RoleChanged)?;
    let promotion = late_promotion(violation.places[0], scene)?;
    (next_start(violation.places[0], promotion.at_ns, scene)?.at_ns >= failed.restart_ns?)
        .then(|| Mark::of(promotion))
}

/// The last change of an empty master's role or slots, if a demoted master named it as its successor in that turn (DV-8).
fn late_promotion(place: Place, scene: Scene<'_>) -> Option<&Record> {
    let view = scene.running(place).filter(|view| is_master(*view))?;
    let me = view.me();
    let change = scene.newest(place, |event| match *event {
        Event::SlotsMoved { from, to, .. } => from == Some(me) || to == Some(me),
        Event::Promoted { .. } | Event::Reconfigured { .. } => true,
        _ => false,
    })?;
    (view.peer(me)?.slots.is_empty() && was_named_successor(place, me, change.at_ns, scene)).then_some(change)
}

fn deleted_foreign_keys(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let failed = violation.detail::<FailedCheck>().filter(|it| it.check == AuditCheck::ForeignKeysLost)?;
    let start = next_start(violation.places[0], failed.restart_ns?, scene)?;
    scene.had_change(violation.places[0], start.at_ns, Change::ForeignKeysAreDeleted).then(|| Mark::of(start))
}

fn crash_in_audit(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let FailedCheck { check, restart_ns, crashes } = violation.detail()?;
    let down_ns = match restart_ns {
        Some(restart_ns) if check.stage() == AuditStage::Durability => *restart_ns,
        _ => scene.now_ns,
    };
    let needed = match check {
        AuditCheck::LinkDown => scene.places_of(master_of(scene.running(place)?)),
        _ => violation.places.clone(),
    };
    let was_down =
        |it: &KnownCrash| next_start(it.place, it.exit.at_ns, scene).is_none_or(|it| it.at_ns > down_ns);
    let crash = crashes.iter().rfind(|crash| needed.contains(&crash.place) && was_down(crash))?;
    Some(Mark::of(&crash.exit).touching(place))
}

/// This detector runs at the end of the run, with the time of the step, so it reads only the journal.
fn crash_in_drill(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let FailedStep { dependence, crashes } = violation.detail()?;
    let timing = scene.facts.timing;
    let needs_shard = matches!(dependence, Dependence::Shards(_));
    crashes.iter().rev().filter(|crash| crash.exit.at_ns <= scene.now_ns).find_map(|crash| {
        let harmed = violation
            .places
            .iter()
            .find(|it| **it == crash.place || needs_shard && crash.shard.contains(it))?;
        let start = next_start(crash.place, crash.exit.at_ns, scene);
        let back_ns = start.map_or(u64::MAX, |it| it.at_ns + timing.pardon(true) + timing.heartbeats());
        let is_harmed = scene.now_ns <= back_ns || needs_shard && is_replaced(crash, back_ns, scene);
        is_harmed.then(|| Mark::of(&crash.exit).touching(*harmed))
    })
}

/// Whether a replica replaced the crashed node before it was back, and the node has not been promoted since.
fn is_replaced(crash: &KnownCrash, back_ns: u64, scene: Scene<'_>) -> bool {
    let records = scene.facts.journal.since(crash.exit.at_ns).filter(|it| it.at_ns <= scene.now_ns);
    let promotions = records.filter(|it| it.event.kind() == EventKind::Promoted);
    let dead = scene.facts.identity(crash.place);
    promotions.take_while(|it| it.place != Some(crash.place)).any(|it| {
        it.at_ns <= back_ns && matches!(it.event, Event::Promoted { old_master, .. } if old_master == dead)
    })
}

fn next_start(place: Place, since_ns: u64, scene: Scene<'_>) -> Option<&Record> {
    scene.records_since(place, since_ns).rfind(|it| it.event.kind() == EventKind::Started)
}

#[cfg(test)]
mod tests;
