//! Why a FAIL flag is set without a proper quorum (S19), is not set (L3), or stays (L5, L2).

use rcsim_observe::{Event, EventKind, Place, Record};
use rcsim_protocol::{Change, Gather, NodeFlags, NodeIx};

use super::clocks::lost_ns;
use super::detector::{Detector, Mark, Scene, Violation, exemption, weakness};
use crate::facts::failure_flags::{SILENT, has_flag, overdue_ping_ns, putting_off_ping};
use crate::facts::group::in_contact_with;
use crate::facts::own_role::is_master;
use crate::facts::past_events::is_end;
use crate::liveness::detection::ExpectedFlag;
use crate::safety::founded_fail::Unfounded;

pub(super) const DETECTORS: &[Detector] = &[
    weakness(
        "X-7",
        &["S19"],
        "the node added the failed node from gossip that reported it down, and has not cleared that flag since",
        copied_flag,
    ),
    weakness(
        "X-8",
        &["S19"],
        "each missing report is from a master that became a replica or, in Valkey 9, lost its slots after it had \
         reported; until 2 node timeouts later",
        demoted_reporters,
    ),
    weakness(
        "FD-01",
        &["S19"],
        "masters without slots, which may include the node itself, make up for the missing reports",
        slotless_reporters,
    ),
    weakness(
        "X-9",
        &["S19"],
        "the node required only one report, and has not counted the masters since its start; until its first cron run \
         2 s after that start",
        size_of_the_start,
    ),
    weakness(
        "X-9",
        &["S19"],
        "the masters that the node did not count got their slots in the same event loop iteration",
        size_of_the_last_turn,
    ),
    weakness(
        "FD-02",
        &["L3"],
        "the only running master suspects the node; after Redis 7.0, it did so before its promotion, the last \
         change of its slots, or its first cron run 2 s after its last start",
        single_reporter,
    ),
    exemption(
        "missed-fail-message",
        &["L3"],
        "FAIL is sent only once, and an event kept each such message from this node; gossip has no time limit",
        missed_fail_message,
    ),
    weakness("X-28", &["L5"], LOST_PING, |violation, scene| {
        lost_ping(violation.places[0], violation.places[1], scene)
    }),
    weakness("X-28", &["L2"], LOST_PING, |violation, scene| {
        let place = violation.places[0];
        owners_keeping_down(place, scene).into_iter().find_map(|owner| lost_ping(place, owner, scene))
    }),
    weakness(
        "HS-07",
        &["L2"],
        "a master whose failure flag keeps the node down restarted at a new address, and no chain of known addresses \
         connects the two",
        lost_addresses,
    ),
    exemption(
        "ping-put-off",
        &["L5"],
        "another node has cleared its flag, and its gossip can put off the PING that would clear this one; for one \
         more heartbeat round",
        ping_put_off,
    ),
];

const LOST_PING: &str = "the PING to the flagged node is unanswered, and since it was sent a fault dropped a message \
    between the two, that node lost power, or a stall kept the link through a network fault; until the link is reopened";

fn copied_flag(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let Unfounded::Suspicion { subject, was_copied: true } = violation.detail()? else { return None };
    let is_addition = |it: &Event| matches!(it, Event::NodeAdded { node, .. } if node == subject);
    scene.newest(violation.places[0], is_addition).map(Mark::of)
}

fn demoted_reporters(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let Unfounded::Reports { subject, missing, slotless, replicas } = violation.detail()? else {
        return None;
    };
    let place = violation.places[0];
    let needs_slots = scene.world.node(place)?.series().has(Change::ReportsComeFromVoters);
    let demoted_masters: &[NodeIx] = if needs_slots { slotless } else { &[] };
    let former = replicas.iter().chain(demoted_masters);
    let ends: Vec<&Record> = former.filter_map(|it| end_as_reporter(place, *subject, *it, scene)).collect();
    if ends.len() < *missing {
        return None;
    }
    ends.first().map(|end| Mark::of(end))
}

fn slotless_reporters(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let Unfounded::Reports { subject, missing, slotless, replicas } = violation.detail()? else {
        return None;
    };
    let place = violation.places[0];
    let reporter = *slotless.first()?;
    let demoted = replicas.iter().filter_map(|it| end_as_reporter(place, *subject, *it, scene)).count();
    // The node's own report is the FAIL itself.
    let cause = report_of(place, *subject, reporter, scene).or_else(|| scene.records(place).next())?;
    (slotless.len() + demoted >= *missing).then(|| Mark::of(cause))
}

fn report_of(place: Place, subject: NodeIx, reporter: NodeIx, scene: Scene<'_>) -> Option<&Record> {
    scene.newest(place, |event| *event == Event::FailureReport { subject, reporter })
}

/// The event since which a node cannot refresh its report, unless that report must have expired (FD-4).
fn end_as_reporter(place: Place, subject: NodeIx, reporter: NodeIx, scene: Scene<'_>) -> Option<&Record> {
    let end = scene.newest(place, |event| match *event {
        Event::RoleSeen { node, was_master, .. } => node == reporter && was_master,
        Event::SlotsMoved { from, .. } => from == Some(reporter),
        _ => false,
    })?;
    // Valkey 9 rounds the time of a report up to the next second (DV-33).
    let validity_ns = 2 * scene.facts.timing.node_timeout_ns + scene.facts.timing.second_ns;
    let is_valid = scene.now_ns - end.at_ns <= validity_ns.saturating_add(lost_ns(scene, place, end.at_ns));
    (is_valid && report_of(place, subject, reporter, scene)?.at_ns <= end.at_ns).then_some(end)
}

/// A master counts the masters only when the delay after its start has ended (ST-2, FD-9).
fn size_of_the_start(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let Unfounded::Quorum { needed: 1, .. } = violation.detail()? else { return None };
    let place = violation.places[0];
    let timing = scene.facts.timing;
    let start = scene.last_of(place, &[EventKind::Started, EventKind::StateOk])?;
    let boot = scene.last_of(place, &[EventKind::DataLoaded, EventKind::StateHeld]);
    let began_ns = boot.map_or(0, |it| it.at_ns).max(start.at_ns);
    let ended_ns = (began_ns + 2 * timing.second_ns).saturating_add(lost_ns(scene, place, began_ns));
    let cron_ns = ended_ns.max(scene.without_cron_until_ns(place)).max(scene.facts.awake_since(place));
    let until_ns = cron_ns.saturating_add(2 * timing.cron_ns + timing.round_trip_ns);
    (start.event != Event::StateOk).then(|| Mark::of(start).until(until_ns))
}

fn size_of_the_last_turn(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let Unfounded::Quorum { needed, size } = violation.detail()? else { return None };
    let gains = || {
        scene.records_since(violation.places[0], scene.now_ns).rev().filter_map(|record| match record.event {
            Event::SlotsMoved { to, .. } => Some((record, to?)),
            // A replica that kept its slots counts again as a master.
            Event::RoleSeen { node, is_master: true, .. } => Some((record, node)),
            _ => None,
        })
    };
    let gainers: std::collections::BTreeSet<NodeIx> = gains().map(|(_, node)| node).gather();
    let (cause, _) = gains().next()?;
    (size.saturating_sub(gainers.len() as u32) / 2 < *needed).then(|| Mark::of(cause))
}

/// Only a report makes a master check the quorum. Later versions also check it when they set PFAIL (DV-32).
fn single_reporter(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (&[place, dead], Some(ExpectedFlag::Failure)) = (violation.places.as_slice(), violation.detail())
    else {
        return None;
    };
    let is_master = |other: &Place| scene.running(*other).is_some_and(is_master);
    let masters: Vec<Place> = in_contact_with(place, scene).into_iter().filter(is_master).collect();
    let (&[only], subject) = (masters.as_slice(), scene.facts.identity(dead)?) else { return None };
    let suspicion = scene.newest(only, |event| *event == Event::Pfail { subject })?;
    let is_change = |it: &Record| matches!(it.event, Event::Promoted { .. } | Event::SlotsMoved { .. });
    // A new process takes its flags from nodes.conf, and first counts the masters at its first cron run after 2 s.
    let start = scene.last_of(only, &[EventKind::Started, EventKind::DataLoaded]);
    let uncounted_ns = 2 * scene.facts.timing.second_ns + 2 * scene.facts.timing.cron_ns;
    let has_not_checked = !scene.series_at(only, suspicion.at_ns)?.has(Change::OnlyVoterFailsAlone)
        || start.is_some_and(|it| suspicion.at_ns <= it.at_ns + uncounted_ns)
        || scene.records_since(only, suspicion.at_ns).any(is_change);
    (has_not_checked && has_flag(only, subject, NodeFlags::PFAIL, scene))
        .then(|| Mark::of(suspicion).touching(place))
}

/// Gossip mentions a node that is flagged FAIL only by chance, or never (GS-2, GS-5, FD-11).
fn missed_fail_message(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (&[place, dead], Some(ExpectedFlag::Failure)) = (violation.places.as_slice(), violation.detail())
    else {
        return None;
    };
    let subject = scene.facts.identity(dead)?;
    scene.facts.places().find(|other| has_flag(*other, subject, NodeFlags::FAIL, scene))?;
    let mut cause = None;
    for record in scene.facts.journal.since(0) {
        match record.event {
            Event::Fail { subject: it, .. } if it == subject => {
                let interrupted = interruption(record, place, subject, scene)?;
                cause = cause.or(Some(interrupted));
            }
            // The others still have their flag from an earlier silence.
            Event::FailCleared { subject: it, .. } if it == subject && record.place == Some(place) => {
                cause = cause.or(Some(record));
                break;
            }
            Event::IdMismatch { expected, .. } if expected == subject => cause = cause.or(Some(record)),
            _ => (),
        }
    }
    Some(Mark::of(cause?).touching(place))
}

/// The event that kept the message of this FAIL from a place, or made that place lose the flag.
fn interruption<'a>(fail: &'a Record, place: Place, subject: NodeIx, scene: Scene<'a>) -> Option<&'a Record> {
    let sender = fail.place?;
    let sent_ns = fail.at_ns;
    let facts = scene.facts;
    let from = facts.identity(sender)?;
    let to = facts.identity(place)?;
    let is_link_change = |record: &&Record| match record.event {
        Event::LinkUp { peer } | Event::LinkDown { peer, .. } => peer == to,
        Event::NodeAdded { node, .. } | Event::NodeRemoved { node, .. } => node == to,
        Event::Started { .. } | Event::Paused => true,
        _ => is_end(&record.event),
    };
    let is_loss = |record: &&Record| match record.event {
        Event::NodeAdded { node, .. } | Event::HandshakeCompleted { node, .. } => {
            [from, subject].contains(&node)
        }
        Event::Started { .. } => true,
        _ => false,
    };
    let before = scene
        .records(sender)
        .filter(is_link_change)
        .find(|it| it.at_ns < sent_ns && it.event != Event::Paused);
    let arrived_ns = (sent_ns + facts.timing.suspicion()).max(facts.disturbances.retransmitted_ns());
    let are_strangers = [(sender, to), (place, from)]
        .into_iter()
        .any(|(at, node)| scene.world.node(at).is_some_and(|view| view.peer(node).is_none()));
    let is_held_up = overdue_ping_ns(sender, place, scene).is_some()
        || scene.world.last_drop_ns(sender, place).is_some_and(|at_ns| at_ns >= sent_ns);
    before
        .filter(|it| !matches!(it.event, Event::LinkUp { .. }))
        .or_else(|| {
            scene.records_since(sender, sent_ns).rfind(is_link_change).filter(|it| it.at_ns <= arrived_ns)
        })
        .or_else(|| scene.records_since(place, sent_ns).rfind(is_loss))
        .or_else(|| is_held_up.then(|| scene.fault_at(sent_ns)).flatten())
        .or(are_strangers.then_some(fail))
}

/// A node sends no other PING while it waits for a PONG, and keeps the link while the peer sends anything (CR-5, CR-6).
fn lost_ping(place: Place, peer: Place, scene: Scene<'_>) -> Option<Mark> {
    let world = scene.world;
    let node = scene.facts.identity(peer)?;
    // A new link starts with a new PING.
    let opened_ns =
        scene.newest(place, |event| *event == Event::LinkUp { peer: node }).map_or(0, |it| it.at_ns);
    let sent_ns =
        overdue_ping_ns(place, peer, scene)?.saturating_sub(lost_ns(scene, place, 0)).max(opened_ns);
    let dropped_ns = world.last_drop_ns(place, peer).max(world.last_drop_ns(peer, place));
    let mark = if let Some(dropped_ns) = dropped_ns.filter(|at_ns| *at_ns >= sent_ns) {
        Mark::of(scene.fault_at(dropped_ns)?)
    } else if let Some(loss) = scene.records_since(peer, sent_ns).rfind(|it| it.event == Event::PoweredOff) {
        Mark::of(loss)
    } else if world.stalled_until_ns(place).max(scene.facts.awake_since(place)) > sent_ns {
        // The node has not replaced the link in time, so the PING waits for the next retransmission.
        Mark::of(scene.fault_at(sent_ns)?).until(scene.facts.disturbances.retransmitted_ns())
    } else {
        return None;
    };
    Some(mark.touching(place).at_fault(place, scene.now_ns))
}

fn lost_addresses(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let cluster = in_contact_with(violation.places[0], scene);
    let start = owners_keeping_down(place, scene).into_iter().find_map(|owner| {
        let known = scene.running(place)?.peer(scene.running(owner)?.me())?;
        let is_lost = !cluster.contains(&owner) && !scene.world.has_address(owner, known.address);
        if is_lost { scene.last_of(owner, &[EventKind::Started]) } else { None }
    })?;
    Some(Mark::of(start).touching(place))
}

/// The masters with slots whose failure flags make a node see the cluster as down (ST-3, ST-4).
fn owners_keeping_down(place: Place, scene: Scene<'_>) -> Vec<Place> {
    let owners = scene.facts.claims.true_owners();
    let flagged = |flags: NodeFlags| -> Vec<Place> {
        let is_flagged =
            |it: &Place| scene.facts.identity(*it).is_some_and(|it| has_flag(place, it, flags, scene));
        owners.iter().copied().filter(is_flagged).collect()
    };
    let silent = flagged(SILENT);
    if owners.len() - silent.len() <= owners.len() / 2 {
        return silent;
    }
    let needs_all = scene.running(place).is_some_and(|node| node.settings().cluster_require_full_coverage);
    if needs_all { flagged(NodeFlags::FAIL) } else { Vec::new() }
}

fn ping_put_off(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let &[place, marked] = violation.places.as_slice() else { return None };
    let node = scene.facts.identity(marked)?;
    let is_cleared = |event: &Event| matches!(*event, Event::FailCleared { subject, .. } if subject == node);
    let cause =
        putting_off_ping(place, marked, scene).into_iter().find_map(|it| scene.newest(it, is_cleared))?;
    Some(Mark::of(cause).touching(place).sized(scene.facts.timing.heartbeats()))
}

#[cfg(test)]
mod tests;
