//! Why an election was won without a majority (S4), two were won in one epoch (S3), or a vote ignored a newer owner (S6).

use rcsim_observe::reason::{BindCause, PromotionCause, SlotMark};
use rcsim_observe::{Event, Record};
use rcsim_protocol::Epoch;

use super::last_move;
use crate::facts::counted_votes::{Uncounted, Vote, Win};
use crate::facts::past_events::is_end;
use crate::safety::legal_vote::NewerOwner;
use crate::weaknesses::detector::{Mark, Scene, Violation};
use crate::weaknesses::stale_flags::flag_outlives_owner;
use crate::weaknesses::tears::{self, Damage, Tear};

/// A reason for one vote too many, or one master too few.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Flaw {
    LateVote,
    Released,
    Forgotten,
    LeftWithReplica,
    File(Damage),
    ChangedElectorate,
    UnsavedVote,
    Takeover,
    Successor,
}

/// A flaw of this kind, if the flaws together account for every missing vote. Two true majorities need a shard that voted twice.
pub(super) fn flawed(kind: Flaw, violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let wins = violation.detail::<Vec<Win>>()?;
    let epoch = violation.epoch?;
    let mut flaws = Vec::new();
    for win in wins.iter().filter(|win| !win.has_majority()) {
        let missed: Vec<_> = win.uncounted.iter().filter_map(|it| why_uncounted(it, win, scene)).collect();
        if win.votes as usize + win.late_votes.len()
            <= (win.masters as usize).saturating_sub(missed.len()) / 2
        {
            return None;
        }
        flaws.extend(win.late_votes.iter().map(|vote| (Flaw::LateVote, Mark::of(vote))).chain(missed));
    }
    if flaws.is_empty() {
        let is_for_winner = |vote: &&Vote| wins.iter().any(|win| win.node == vote.candidate);
        let votes: Vec<&Vote> = scene.facts.counted_votes.of(epoch).iter().filter(is_for_winner).collect();
        for (index, second) in votes.iter().enumerate() {
            flaws.extend(votes[..index].iter().filter_map(|first| double_vote(first, second, epoch, scene)));
        }
    }
    flaws.into_iter().find(|(flaw, _)| *flaw == kind).map(|(_, mark)| mark.for_epoch(epoch))
}

fn why_uncounted(missing: &Uncounted, win: &Win, scene: Scene<'_>) -> Option<(Flaw, Mark)> {
    let moved_ns = missing.last_move.as_ref().map_or(0, |record| record.at_ns);
    let mut files = tears::files(scene, win.place);
    let torn = files.find(|(_, read)| {
        (moved_ns..=win.at_ns).contains(&read.at_ns) && read.damaged.contains(missing.slot)
    });
    if let Some(tear) = torn.and_then(|(loss, _)| Tear::of(loss)) {
        return Some((Flaw::File(tear.damage), tear.mark));
    }
    if let Some(record @ Record { event: Event::SlotsMoved { to: None, cause, .. }, .. }) = &missing.last_move
    {
        let flaw = match cause {
            BindCause::OwnerDemoted => Flaw::Released,
            BindCause::OwnerForgotten => Flaw::Forgotten,
            BindCause::Command => Flaw::ChangedElectorate,
            _ => return None,
        };
        return Some((flaw, Mark::of(record)));
    }
    // A master that the winner learns of in the turn of its win does not count yet (LP-2).
    let counts =
        |it: &&Record| it.at_ns < win.at_ns || !matches!(it.event, Event::RoleSeen { is_master: true, .. });
    let mut earlier = scene.records_until(win.place, win.at_ns).filter(counts);
    let role =
        earlier.find(|it| matches!(it.event, Event::RoleSeen { node, .. } if Some(node) == missing.listed));
    match role {
        Some(record @ Record { event: Event::RoleSeen { is_master: false, .. }, .. }) => {
            Some((Flaw::LeftWithReplica, Mark::of(record)))
        }
        _ => Some((Flaw::ChangedElectorate, Mark::of(newcomer(missing, win, scene)?))),
    }
}

/// The event by which a master joined the winner's table or got the slot by a migration, unless the winner has heard that master
/// more than a heartbeat round later. Gossip names no slots (GS-2).
fn newcomer<'a>(missing: &Uncounted, win: &Win, scene: Scene<'a>) -> Option<&'a Record> {
    let master = missing.master;
    let home = scene.world.place_of(missing.master);
    let cause = scene.facts.journal.since(0).find(|record| match &record.event {
        Event::NodeAdded { node, .. } | Event::HandshakeCompleted { node, .. } => {
            record.place == Some(win.place) && *node == master
        }
        Event::SlotsMoved { to, slots, cause: BindCause::Command | BindCause::Migration, .. } => {
            record.place == home && *to == Some(master) && slots.contains(missing.slot)
        }
        _ => false,
    })?;
    let heard_ns =
        scene.world.node(win.place)?.data_received_ms(master).map(|it| scene.world.virtual_ns(win.place, it));
    (heard_ns <= Some((cause.at_ns + scene.facts.timing.heartbeats()).cast_signed())).then_some(cause)
}

/// Why two votes of one epoch stand for the same slots.
fn double_vote(first: &Vote, second: &Vote, epoch: Epoch, scene: Scene<'_>) -> Option<(Flaw, Mark)> {
    let mut earlier = scene.facts.journal.since(0).filter(|record| record.at_ns <= second.at_ns);
    if first.voter == second.voter {
        // The last thing that the voter did about its vote before it died.
        let own = scene.records_since(first.place, first.at_ns).filter(|it| it.at_ns <= second.at_ns);
        let mut before_death = own.skip_while(|it| !is_end(&it.event));
        let last = before_death
            .find(|it| matches!(it.event, Event::VoteUnsaved { .. } | Event::ConfigSaved { fsync: true }));
        return match last.filter(|it| it.event == Event::VoteUnsaved { epoch }) {
            Some(unsaved) => Some((Flaw::UnsavedVote, Mark::of(unsaved))),
            None => tears::lost_vote(scene, first.place, epoch, first.at_ns)
                .map(|it| (Flaw::File(it.damage), it.mark)),
        };
    }
    let slot = first.slots.intersection(&second.slots).iter().next()?;
    let gained = earlier.find(|record| {
        let voter =
            [first, second].into_iter().find(|it| record.place == Some(it.place) && record.at_ns <= it.at_ns);
        voter.is_some_and(|vote| match &record.event {
            Event::SlotsMoved { to, slots, .. } => *to == Some(vote.voter) && slots.contains(slot),
            event => matches!(event, Event::Promoted { .. }),
        })
    })?;
    match gained.event {
        Event::Promoted { cause: PromotionCause::Takeover, .. } => Some((Flaw::Takeover, Mark::of(gained))),
        Event::Promoted { .. } => Some((Flaw::Successor, Mark::of(gained))),
        _ => None,
    }
}

pub(super) fn second_win(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    // The newest record is the second win.
    let mut earlier = scene.records(*violation.places.first()?).skip(1);
    let last = earlier.find(|it| {
        matches!(it.event, Event::ElectionWon { .. } | Event::ElectionStarted { .. } | Event::Started { .. })
    })?;
    let Event::ElectionWon { epoch, .. } = last.event else { return None };
    Some(Mark::of(last).for_epoch(epoch))
}

/// The voter may have got the command first, and a packet without the claim after it (SO-3).
pub(super) fn unconfirmed_assignment(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let NewerOwner { voter, owner, .. } = violation.detail()?;
    let home = scene.world.place_of(*owner).filter(|home| home != voter)?;
    let (record, mut slots) = last_move(*voter, violation.slot?, scene)?;
    for earlier in scene.records(home) {
        if let Event::SlotOpened { slot, mark: SlotMark::Importing, .. } = earlier.event {
            slots.remove(slot);
        }
    }
    let until_ns = scene.facts.claims.of(home)?.since_ns + scene.facts.timing.heartbeats();
    matches!(record.event, Event::SlotsMoved { from: Some(_), cause: BindCause::Command, .. })
        .then(|| Mark::of(record).for_slots(slots).until(until_ns))
}

/// The older packet marks the slot as no longer claimed, and later packets that repeat the claim do not clear that mark.
pub(super) fn raced_move(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let NewerOwner { voter, raced, .. } = violation.detail()?;
    let (record, slots) = last_move(*voter, violation.slot?, scene)?;
    let is_inherited =
        matches!(record.event, Event::SlotsMoved { cause: BindCause::Command, abandoned: true, .. })
            && flag_outlives_owner(*voter, record.at_ns, scene);
    Some(Mark::of(record).for_slots(if is_inherited { slots } else { slots.intersection(raced) }))
}
