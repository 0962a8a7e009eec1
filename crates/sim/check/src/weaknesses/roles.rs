//! Why replicas form a cycle (S18), follow the wrong node (L6), or migrate wrongly (L8).

use rcsim_observe::reason::{BindCause, CannotFailover, Departure, PromotionCause, ReconfigureCause};
use rcsim_observe::{Event, EventKind, NodeView, Place, Record};
use rcsim_protocol::{Change, NodeFlags, NodeIx};

use super::detector::{Detector, Mark, Scene, Violation, exemption, weakness};
use super::tears::{self, Tear};
use crate::facts::failure_flags::{ORPHANED_FOR_NS, has_flag};
use crate::facts::own_role::master_of;
use crate::facts::slot_history::is_claim;
use crate::liveness::adoption::Misadoption;
use crate::liveness::peer_records::RecordedAsMaster;
use crate::liveness::roles::WrongRole;
use crate::safety::cycles::Replica;

pub(super) const DETECTORS: &[Detector] = &[
    weakness(
        "RM-04",
        &["S18", "L6"],
        "the replicas really replicate each other, and CLUSTER REPLICATE attached one of them to a node that was a \
         replica already",
        commanded_cycle,
    ),
    tears::detector!(Torn, &["S18", "L6"], LOST_PROMOTION, lost_promotion),
    tears::detector!(Lie, &["S18", "L6"], LOST_PROMOTION, lost_promotion),
    tears::detector!(Cut, &["S18", "L6"], LOST_PROMOTION, lost_promotion),
    tears::detector!(UnsyncedPromotion, &["S18", "L6"], LOST_PROMOTION, lost_promotion),
    exemption(
        "outdated-role",
        &["L14"],
        "the peer has become a replica of a master with a lower config epoch than the node knows for the peer, and Valkey \
         ignores such a role as outdated (DV-8); until the peer announces a high enough epoch",
        outdated_role,
    ),
    weakness(
        "X-5",
        &["L6"],
        "the replica saw that its master is a replica; until the next claim that changes its slot map",
        sub_replica,
    ),
    weakness(
        "SL-04",
        &["L6"],
        "a command gave the dead master a slot in the replica's view, which that master never claimed",
        unclaimed_slot,
    ),
    weakness(
        "X-22",
        &["L6"],
        "the replica mistook its master for a replica, and moved up to a master that had been replaced already",
        back_to_the_dead,
    ),
    weakness(
        "RM-07",
        &["L6"],
        "the node has `cluster-allow-replica-migration no`, and the claim that took its shard's last slot had other \
         slots too or, in Valkey, came from a node that it could not know to be of its shard",
        foreign_successor,
    ),
    weakness(
        "X-61",
        &["L6"],
        "a server binary lost its last slot to a claim, and in the same iteration a demoted master named it as its \
         successor; until it changes its role or gets a slot",
        |violation, scene| {
            if *violation.detail::<WrongRole>()? != WrongRole::Emptied {
                return None;
            }
            undone_demotion(violation.places[0], scene).map(|(loss, _)| Mark::of(loss))
        },
    ),
    weakness(
        "HS-04",
        &["L6"],
        "CLUSTER FORGET removed the successor of the dead master from the replica's table; until it is added again",
        forgotten_successor,
    ),
    exemption(
        "silent-successor",
        &["L6"],
        "the dead master keeps a slot in the replica's view, because the node that has taken it does not answer either",
        silent_successor,
    ),
    weakness(
        "RM-06",
        &["L6"],
        "the dead master has no slots in the replica's view, and no claim took the last one; in Valkey only if the \
         replica cannot be elected",
        |violation, scene| {
            let mark = slotless_master(violation, scene)?;
            if can_be_elected(violation.places[0], scene) { None } else { Some(mark) }
        },
    ),
    exemption(
        "election-without-slots",
        &["L6"],
        "a Valkey replica can replace its dead master without slots; for the time of a failover",
        pending_election,
    ),
    weakness(
        "X-17",
        &["L8"],
        "the replica that is selected to migrate does not answer, or its master is flagged FAIL",
        dead_candidate,
    ),
    weakness(
        "RM-02",
        &["L8"],
        "one of the two masters had just been promoted and had a replica, which the migrating one had not heard of",
        runaway_replica,
    ),
    exemption(
        "spare-again",
        &["L8"],
        "another replica of the first master came back or joined it, other than by a migration at the same time",
        spare_again,
    ),
];

const LOST_PROMOTION: &str = "the master, or a member of the cycle, came back from a power loss as a replica, and has \
    not claimed its slots since";

/// The replica of a violation, and its master if that is dead.
fn dead_master<'a>(violation: &Violation, scene: Scene<'a>) -> Option<(Place, &'a dyn NodeView, NodeIx)> {
    let (WrongRole::FollowsReplaced(master) | WrongRole::FollowsGone(master)) = *violation.detail()? else {
        return None;
    };
    Some((violation.places[0], scene.running(violation.places[0])?, master))
}

/// The members of the cycle that a violation is about, if each follows the next in its own view.
fn real_cycle(violation: &Violation, scene: Scene<'_>) -> Option<Vec<Place>> {
    let mut node = match (violation.detail(), violation.detail()) {
        (Some(Replica(node)), _) | (_, Some(WrongRole::FollowsReplica(node))) => *node,
        _ => return None,
    };
    let mut members = Vec::new();
    loop {
        let (place, view) = scene.find_running(node)?;
        if members.contains(&place) {
            return (members[0] == place).then_some(members);
        }
        members.push(place);
        node = master_of(view)?;
    }
}

/// The command refuses a replica as the target, but only if the node knows that (CM-21).
fn commanded_cycle(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let command = real_cycle(violation, scene)?.into_iter().find_map(|place| {
        let record = scene.newest(place, |event| {
            matches!(event, Event::Reconfigured { cause, .. } if *cause != ReconfigureCause::SubReplica)
        })?;
        let Event::Reconfigured { master, cause: ReconfigureCause::Command, .. } = record.event else {
            return None;
        };
        let is_demotion = |event: &Event| {
            matches!(event, Event::Reconfigured { was_master: true, .. } | Event::Promoted { .. })
        };
        let demotion = scene.newest(scene.world.place_of(master)?, is_demotion);
        demotion.is_none_or(|it| it.at_ns <= record.at_ns).then_some(record)
    })?;
    Some(Mark::of(command).touching(violation.places[0]))
}

fn outdated_role(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (&[place, home], Some(RecordedAsMaster)) = (violation.places.as_slice(), violation.detail()) else {
        return None;
    };
    let viewer = scene.running(place).filter(|node| node.series().has(Change::StaleRolesAreIgnored))?;
    let peer = scene.running(home)?;
    let announced = peer.peer(peer.peer(peer.me())?.master?)?.config_epoch;
    let promotion =
        scene.newest(place, |event| matches!(*event, Event::RoleSeen { node, .. } if node == peer.me()))?;
    (announced < viewer.peer(peer.me())?.config_epoch).then(|| Mark::of(promotion).touching(home))
}

fn lost_promotion(violation: &Violation, scene: Scene<'_>) -> Option<Tear> {
    let place = violation.places[0];
    let suspects = real_cycle(violation, scene).or_else(|| {
        let WrongRole::FollowsReplica(master) = *violation.detail()? else { return None };
        // Valkey ignores a role with an older epoch than it knows (DV-8).
        let is_stuck =
            has_flag(place, master, NodeFlags::MASTER, scene) || sub_replica(violation, scene).is_some();
        is_stuck.then(|| scene.places_of([master]))
    })?;
    let tear = suspects.into_iter().find_map(|it| tears::lost_promotion(scene, it))?;
    Some(tear.map(|mark| mark.touching(place)))
}

/// Only a claim makes a replica move up, and only to a node that it knows (SO-10).
fn sub_replica(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (place, WrongRole::FollowsReplica(master)) = (violation.places[0], *violation.detail()?) else {
        return None;
    };
    let view = scene.running(place)?;
    let seen = view.peer(master).filter(|seen| seen.flags.any(NodeFlags::SLAVE))?;
    let can_move_up = seen.master.is_some_and(|leader| leader != view.me());
    let cause = scene.newest(place, |event| match *event {
        Event::RoleSeen { node, .. } => node == master,
        Event::Reconfigured { .. } => true,
        Event::SlotsMoved { cause, .. } => can_move_up && is_claim(cause),
        _ => false,
    })?;
    let is_claimed = matches!(cause.event, Event::SlotsMoved { .. });
    (!is_claimed && real_cycle(violation, scene).is_none()).then(|| Mark::of(cause))
}

fn unclaimed_slot(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (place, view, master) = dead_master(violation, scene)?;
    let claim = scene.facts.claims.of(scene.world.place_of(master)?)?;
    let unclaimed = view.peer(master)?.slots.without(&claim.slots);
    let command = scene.newest(place, |event| match event {
        Event::SlotsMoved { to, slots, cause: BindCause::Command, .. } => {
            *to == Some(master) && !slots.intersection(&unclaimed).is_empty()
        }
        _ => false,
    });
    command.map(Mark::of)
}

fn back_to_the_dead(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (place, _, master) = dead_master(violation, scene)?;
    let moved = scene
        .last_of(place, &[EventKind::Reconfigured])
        .filter(|it| matches!(it.event, Event::Reconfigured { cause: ReconfigureCause::SubReplica, .. }))?;
    successions(master, scene).any(|it| it.at_ns <= moved.at_ns).then(|| Mark::of(moved))
}

/// The promotions that have replaced a master, newest first.
fn successions(master: NodeIx, scene: Scene<'_>) -> impl Iterator<Item = &Record> {
    let records = scene.facts.journal.since(0);
    records.filter(
        move |it| matches!(it.event, Event::Promoted { old_master, .. } if old_master == Some(master)),
    )
}

/// Without replica migration, a node follows only the successor of its own shard (SO-9, DV-22).
fn foreign_successor(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let view = scene.running(violation.places[0])?;
    let owner = if *violation.detail::<WrongRole>()? == WrongRole::Emptied {
        view.me()
    } else {
        dead_master(violation, scene)?.2
    };
    let loss = scene
        .newest(place, |event| matches!(event, Event::SlotsMoved { from, .. } if *from == Some(owner)))?;
    let Event::SlotsMoved { to: Some(heir), ref slots, cause, .. } = loss.event else { return None };
    if view.settings().cluster_allow_replica_migration || !is_claim(cause) {
        return None;
    }
    let home = scene.world.place_of(heir)?;
    let is_foreign = if scene.series_at(place, loss.at_ns)?.has(Change::ShardsStayTogether) {
        has_other_shard_id(home, heir, owner, loss, scene)
    } else {
        let has_changed = |it: &Record| matches!(it.event, Event::SlotsMoved { from, .. } if from == Some(heir) && it.at_ns > loss.at_ns);
        scene.facts.claims.of(home)?.slots != slots.0
            || scene.records_since(place, loss.at_ns).any(has_changed)
    };
    is_foreign.then(|| Mark::of(loss))
}

/// Whether the node of `loss` had another shard ID for the heir than its own.
fn has_other_shard_id(home: Place, heir: NodeIx, owner: NodeIx, loss: &Record, scene: Scene<'_>) -> bool {
    let place = loss.place.unwrap_or(home);
    let earlier = |at: Place| scene.records_until(at, loss.at_ns);
    if !successions(owner, scene).any(|it| it.place == Some(home)) {
        return true;
    }
    let joined = earlier(home).find(|it| {
        matches!(
            it.event,
            Event::Reconfigured { cause: ReconfigureCause::Command | ReconfigureCause::Migration, .. }
        )
    });
    let has_seen = |joined: &Record| {
        let mut since = earlier(place).take_while(|it| it.at_ns >= joined.at_ns);
        since.any(|it| matches!(it.event, Event::RoleSeen { node, master: Some(_), .. } if node == heir))
    };
    // Each node invents the shard IDs that its nodes.conf or its peers lack, and a replica adopts its master's (DV-1).
    let synced_ns =
        earlier(home).find(|it| matches!(it.event, Event::ReplicationUp { .. })).map_or(0, |it| it.at_ns);
    let lacked_ids = |at: Place| {
        let versions = [synced_ns, loss.at_ns].map(|at_ns| scene.version_at(at, at_ns));
        versions.into_iter().flatten().any(|version| !version.has(Change::ShardIds))
    };
    joined.is_some_and(|it| !has_seen(it))
        || [place, home].into_iter().chain(scene.world.place_of(owner)).any(lacked_ids)
}

/// The event at which an old message made a node a master that goes on replicating, and the master that it follows
/// (DV-8, DV-71). `None` if it has changed its role or restarted since.
pub(super) fn replicating_master(place: Place, scene: Scene<'_>) -> Option<(&Record, NodeIx)> {
    let me = scene.running(place)?.me();
    let (promotion, master) =
        promotion_by_message(place, me, scene).or_else(|| undone_demotion(place, scene))?;
    let has_restarted =
        scene.records_since(place, promotion.at_ns).any(|it| matches!(it.event, Event::Started { .. }));
    (!has_restarted).then_some((promotion, master))
}

/// A node's last change of role and its master until then, if a demoted master's message has promoted it without slots.
fn promotion_by_message(place: Place, me: NodeIx, scene: Scene<'_>) -> Option<(&Record, NodeIx)> {
    let mut roles = scene.records(place).filter(|it| {
        matches!(it.event, Event::Promoted { .. } | Event::Reconfigured { .. } | Event::Started { .. })
    });
    let promotion = roles.next()?;
    let Event::Promoted { cause: PromotionCause::Update, slots: 0, .. } = promotion.event else {
        return None;
    };
    let Event::Reconfigured { master, .. } = roles.next()?.event else { return None };
    was_named_successor(place, me, promotion.at_ns, scene).then_some((promotion, master))
}

/// The loss of a master's last slot and the new owner, if an old message has undone the demotion at once (DV-8). A binary
/// shows only the net change of an iteration, so there is no event for either change of role.
fn undone_demotion(place: Place, scene: Scene<'_>) -> Option<(&Record, NodeIx)> {
    let view = scene.running(place).filter(|view| view.is_binary())?;
    let me = view.me();
    let loss = scene.newest(place, |event| match *event {
        Event::SlotsMoved { from, to, .. } => from == Some(me) || to == Some(me),
        Event::Promoted { .. } | Event::Reconfigured { .. } => true,
        _ => false,
    })?;
    let Event::SlotsMoved { to: Some(heir), cause, .. } = loss.event else { return None };
    let is_emptied = heir != me && is_claim(cause) && view.peer(me)?.slots.is_empty();
    (is_emptied && was_named_successor(place, me, loss.at_ns, scene)).then_some((loss, heir))
}

/// Whether a node learned at this time that a master had become its replica.
pub(super) fn was_named_successor(place: Place, me: NodeIx, at_ns: u64, scene: Scene<'_>) -> bool {
    scene.records(place).filter(|it| it.at_ns == at_ns).any(
        |it| matches!(it.event, Event::RoleSeen { master: Some(named), was_master: true, .. } if named == me),
    )
}

fn forgotten_successor(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (place, view, master) = dead_master(violation, scene)?;
    let slots = view.peer(master)?.slots;
    let heirs = || scene.facts.claims.owning().filter(|(_, it)| !it.slots.intersection(&slots).is_empty());
    let is_successor = |node: NodeIx| view.peer(node).is_none() && heirs().any(|(_, it)| it.node == node);
    let is_removal =
        |it: &Event| matches!(*it, Event::NodeRemoved { node, why: Departure::Forget } if is_successor(node));
    scene.newest(place, is_removal).map(Mark::of)
}

/// A slot that no node claims at all is a violation of L11.
fn silent_successor(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (place, view, master) = dead_master(violation, scene)?;
    let slots = view.peer(master)?.slots;
    let death = slots.runs().into_iter().flat_map(|(first, last)| [first, last]).find_map(|slot| {
        scene.silence_of(scene.facts.claims.owner_of(slot).map_or(master, |(_, claim)| claim.node))
    })?;
    Some(Mark::of(death).touching(place))
}

/// Only a claim that takes the master's last slot makes a replica follow (SO-14).
fn slotless_master(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (place, view, master) = dead_master(violation, scene)?;
    let last = scene.newest(place, |event| match event {
        Event::SlotsMoved { from, .. } => *from == Some(master),
        _ => matches!(event, Event::Reconfigured { .. } | Event::PoweredOff),
    });
    let is_claimed =
        last.is_some_and(|it| matches!(it.event, Event::SlotsMoved { cause, .. } if is_claim(cause)));
    let mark = Mark::of(scene.silence_of(master).or(last)?).touching(place).at_fault(place, scene.now_ns);
    (!is_claimed && view.peer(master).is_none_or(|seen| seen.slots.is_empty())).then_some(mark)
}

/// Whether a replica can replace its dead master without slots. Valkey can, by an ordinary election (DV-20).
fn can_be_elected(place: Place, scene: Scene<'_>) -> bool {
    let Some(view) = scene.running(place) else { return false };
    let refusal = scene.last_of(place, &[EventKind::CannotFailover, EventKind::Reconfigured]);
    let refuses_election = refusal.is_some_and(|it| {
        matches!(
            it.event,
            Event::CannotFailover {
                why: CannotFailover::DataAge { .. } | CannotFailover::NoFailover | CannotFailover::NoData
            }
        )
    });
    view.series().has(Change::SlotlessMasterReplaced)
        && !refuses_election
        && master_of(view).is_some_and(|master| {
            has_flag(place, master, NodeFlags::FAIL, scene) && can_get_majority(place, master, scene)
        })
}

/// Whether a replica exchanges packets with a majority of the true owners. Those that CLUSTER FORGET has left without its
/// master do not count until they learn of it again, because they refuse their votes (EL-14, DV-3).
fn can_get_majority(place: Place, master: NodeIx, scene: Scene<'_>) -> bool {
    let is_removal =
        |it: &Event| matches!(*it, Event::NodeRemoved { node, why: Departure::Forget } if node == master);
    let can_vote = |voter: Place| {
        let Some(view) = scene.running(voter) else { return false };
        let has_forgotten = view.peer(master).is_none() && scene.newest(voter, is_removal).is_some();
        scene.connected(place, voter) && !has_forgotten
    };
    let owners = scene.facts.claims.true_owners();
    owners.iter().filter(|it| can_vote(**it)).count() > owners.len() / 2
}

fn pending_election(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let candidates = scene.all_running().filter(|(place, _)| can_be_elected(*place, scene)).count() as u64;
    let size_ns = scene.facts.timing.failover(candidates, candidates.checked_sub(1)?);
    Some(slotless_master(violation, scene)?.sized(size_ns))
}

fn dead_candidate(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (place, Misadoption::Missing { candidate }) = (violation.places[0], violation.detail()?) else {
        return None;
    };
    let cause = scene.silence_of(*candidate).or_else(|| {
        let master = scene.running(place)?.peer(*candidate)?.master?;
        if !has_flag(place, master, NodeFlags::FAIL, scene) {
            return None;
        }
        let failure = scene.newest(place, |event| match *event {
            Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => subject == master,
            _ => false,
        });
        failure.or_else(|| scene.silence_of(master))
    })?;
    Some(Mark::of(cause).touching(place).at_fault(place, scene.now_ns))
}

fn runaway_replica(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (place, Misadoption::Repeated { moves }) = (violation.places[0], violation.detail()?) else {
        return None;
    };
    // The replicas of a new master need a heartbeat round to announce themselves; after that it must be orphaned for 5 s.
    let unheard_ns = ORPHANED_FOR_NS + scene.facts.timing.heartbeats();
    let promotion = moves.iter().find_map(|&(moved_ns, master)| {
        let records = || {
            scene.facts.journal.since(moved_ns.saturating_sub(unheard_ns)).filter(|it| it.at_ns < moved_ns)
        };
        records().find(|it| matches!(it.event, Event::Reconfigured { master: to, .. } if to == master))?;
        records()
            .find(|it| it.place == scene.world.place_of(master) && matches!(it.event, Event::Promoted { .. }))
    })?;
    Some(Mark::of(promotion).touching(place).at_fault(place, scene.now_ns))
}

fn spare_again(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (place, &Misadoption::Repeated { moves: [(moved_ns, first), _] }) =
        (violation.places[0], violation.detail()?)
    else {
        return None;
    };
    let view = scene.world.node(place)?;
    let timing = scene.facts.timing;
    let is_rival = |sibling: NodeIx| {
        let home = scene.world.place_of(sibling);
        home.and_then(|home| scene.last_of(home, &[EventKind::Reconfigured])).is_some_and(|it| {
            matches!(it.event, Event::Reconfigured { cause: ReconfigureCause::Migration, .. })
                && it.at_ns.abs_diff(moved_ns) <= 2 * timing.cron_ns + timing.round_trip_ns
        })
    };
    let cause = scene.records_since(place, moved_ns).rfind(|record| match record.event {
        Event::FailCleared { subject, .. } => {
            view.peer(subject).is_some_and(|seen| seen.master == Some(first))
        }
        Event::RoleSeen { node, master, .. } => master == Some(first) && !is_rival(node),
        _ => false,
    });
    cause.map(Mark::of)
}

#[cfg(test)]
mod tests;
