//! Why a node's own votes, epochs or ID went back, or were not saved (S1, S2, S5, S15, S26), or why it cannot load its
//! nodes.conf (S15, S21).

use rcsim_observe::reason::{EpochCause, PromotionCause};
use rcsim_observe::{DiskTrouble, Event, EventKind, Record};
use rcsim_protocol::{Change, nodes_conf};

use super::detector::{Detector, Mark, Scene, Violation, weakness};
use super::tears::{self, Damage, Tear};
use crate::facts::past_events::is_end;
use crate::facts::power_losses::PowerLoss;
use crate::facts::promises::Forgotten;
use crate::safety::epochs::LoweredConfigEpoch;
use crate::safety::one_vote::FirstVote;
use crate::safety::saved_changes::UnsavedChange;

const SYNCED: Event = Event::ConfigSaved { fsync: true };
const LOST_VOTE: &str = "the file that the voter read after a power loss lacked its first vote in this epoch";
const DAMAGED: &str = "this is the first start after a power loss that hit an unsynced nodes.conf, and a forgotten vote \
    is missing on the disk too";

pub(super) const DETECTORS: &[Detector] = &[
    weakness(
        "X-20",
        &["S1", "S2", "S5", "S15"],
        "the vote in this epoch left before its save, and its process has not synced nodes.conf since",
        unsaved_vote,
    ),
    weakness("X-27", &["S2"], "the disk lied about the fsync that followed this vote", false_fsync),
    tears::detector!(Torn, &["S1"], LOST_VOTE, second_vote),
    tears::detector!(Lie, &["S1"], LOST_VOTE, second_vote),
    tears::detector!(Cut, &["S1"], LOST_VOTE, second_vote),
    weakness(
        "X-24",
        &["S15"],
        "the last Valkey process on this host saved nodes.conf while Redis 8 ran on another one",
        saved_secret,
    ),
    weakness(
        "NC-12",
        &["S15"],
        "no process has read the file since a power loss hit it unsynced, and rcsim cannot parse it either",
        |violation, scene| {
            let tear = damaged_file(violation, scene)?;
            if is_unreadable(violation) { tear.mark_if(Damage::Torn) } else { None }
        },
    ),
    // A file that is overwritten in place keeps its old length at least, so no tear empties it (NC-4).
    weakness("X-6", &["S5", "S15"], DAMAGED, |violation, scene| {
        let is_empty = violation.detail() == Some(&Forgotten::Identity { is_empty: true });
        if is_empty || is_unreadable(violation) {
            return None;
        }
        damaged_file(violation, scene)?.mark_if(Damage::Torn)
    }),
    tears::detector!(Lie, &["S5", "S15"], DAMAGED, damaged_file),
    tears::detector!(Cut, &["S5", "S15"], DAMAGED, damaged_file),
    weakness(
        "X-57",
        &["S15", "S21"],
        "the server refused its nodes.conf or died of SIGSEGV or SIGABRT in loading it, and the file gives a replica \
         another shard ID than its master",
        stale_shard_id,
    ),
    weakness(
        "EP-09",
        &["S5"],
        "in the same turn, the node read a message in which its former master follows it",
        late_message,
    ),
    weakness(
        "X-38",
        &["S26"],
        "the change came with a won election, which the node saved without an fsync",
        unsynced_promotion,
    ),
];

fn unsaved_vote(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let epoch = violation.epoch?;
    // Of two votes in one epoch, the first one was forgotten.
    let first_ns = violation.detail::<FirstVote>().map(|first| first.at_ns);
    let records = || scene.records(violation.places[0]);
    let unsaved = records()
        .find(|it| it.event == Event::VoteUnsaved { epoch } && it.at_ns <= first_ns.unwrap_or(u64::MAX))?;
    let mut later = records().rev().skip_while(|it| !std::ptr::eq(*it, unsaved));
    let fits = match later.find(|it| is_end(&it.event) || it.event == SYNCED) {
        Some(next) => violation.invariant.id != "S2" && is_end(&next.event) && first_ns <= Some(next.at_ns),
        None => violation.invariant.id == "S2",
    };
    fits.then(|| Mark::of(unsaved).for_epoch(epoch))
}

fn false_fsync(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let voter = violation.places[0];
    let epoch = violation.epoch?;
    let facts = scene.facts;
    let synced_ns = facts.journal.at(voter).find(|it| it.event == SYNCED)?.at_ns;
    let granted =
        scene.newest(voter, |it| matches!(*it, Event::VoteGranted { epoch: at, .. } if at == epoch))?;
    // A server binary shows a vote only after the save that has it.
    let from_ns = granted.at_ns.saturating_sub(facts.timing.round_trip_ns);
    let mut lies = facts.disk_faults.during(voter, DiskTrouble::Lies, from_ns, synced_ns);
    let lie = lies.next()?;
    if from_ns > synced_ns {
        return None;
    }
    Some(Mark::of(&lie.start).at_fault(voter, synced_ns).touching(voter).for_epoch(epoch))
}

fn second_vote(violation: &Violation, scene: Scene<'_>) -> Option<Tear> {
    tears::lost_vote(scene, violation.places[0], violation.epoch?, violation.detail::<FirstVote>()?.at_ns)
}

/// The power loss after which this process is the first to read the file, or to fail at that.
fn damaged_file(violation: &Violation, scene: Scene<'_>) -> Option<Tear> {
    let forgotten = violation.detail::<Forgotten>()?;
    let has_this_damage = |loss: &&PowerLoss| match forgotten {
        Forgotten::Everything => loss.kept_vote.is_none(),
        Forgotten::Vote => loss.kept_vote < violation.epoch,
        Forgotten::OwnEpoch | Forgotten::Identity { .. } => true,
    };
    let losses = scene.facts.power_losses.at(violation.places[0]);
    losses
        .take_while(|loss| loss.read.as_ref().is_none_or(|read| read.at_ns == scene.now_ns))
        .filter(has_this_damage)
        .find_map(Tear::of)
}

/// Valkey takes the cluster secret in a heartbeat of Redis 8 for an address (DV-2, DV-83).
fn saved_secret(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let journal = &scene.facts.journal;
    let is_start = |record: &&Record| record.event.kind() == EventKind::Started;
    // Redis 7.0 proves nothing by its start: it keeps the field as a part of the host name (DV-63).
    let start =
        journal.at(place).filter(is_start).find(|it| scene.had_change(place, it.at_ns, Change::ShardIds));
    let start_ns = start.map_or(0, |it| it.at_ns);
    let death = journal.at(place).rfind(|it| it.at_ns >= start_ns && is_end(&it.event))?;
    let is_save = |it: &&Record| {
        it.event.kind() == EventKind::ConfigSaved && (start_ns..=death.at_ns).contains(&it.at_ns)
    };
    // The members of a formed cluster have heard from each other, and saved that.
    let save = journal.at(place).find(is_save).or(start.is_none().then_some(death))?;
    let starts = journal.since(start_ns).filter(is_start).map(|it| it.at_ns).filter(|ns| *ns <= save.at_ns);
    let has_secret =
        |at_ns| scene.facts.places().any(|other| scene.had_change(other, at_ns, Change::ClustersShareSecret));
    (is_unreadable(violation) && starts.chain([start_ns]).any(has_secret)).then(|| Mark::of(save))
}

fn stale_shard_id(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let has_failed = match violation.invariant.id {
        "S15" => is_unreadable(violation),
        // Valkey 8.1 panics over the file and aborts, unless it dies of SIGSEGV while it writes the report.
        _ => matches!(
            scene.world.crash_report(place)?.signature.as_str(),
            "SIGSEGV in clusterLoadConfig" | "SIGABRT in clusterLoadConfig"
        ),
    };
    // A file that rcsim cannot parse either has another flaw.
    let file =
        scene.world.stored_nodes_conf(place).filter(|file| has_failed && nodes_conf::parse(file).is_ok())?;
    let text = String::from_utf8_lossy(file);
    let lines = Vec::from_iter(text.lines().filter_map(shard_line));
    let differs =
        |&(_, master, shard): &(&str, &str, &str)| lines.iter().any(|it| it.0 == master && it.2 != shard);
    let save = scene.last_of(place, &[EventKind::ConfigSaved])?;
    lines.iter().any(differs).then(|| Mark::of(save).at_fault(place, scene.now_ns))
}

/// The node ID, the master's ID and the shard ID in a line of nodes.conf.
fn shard_line(line: &str) -> Option<(&str, &str, &str)> {
    let [id, address, _, master, ..] = Vec::from_iter(line.split(' '))[..] else { return None };
    Some((id, master, address.split(',').find_map(|field| field.strip_prefix("shard-id="))?))
}

fn late_message(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    violation.detail::<LoweredConfigEpoch>()?;
    let place = violation.places[0];
    let mut turn = scene.records_since(place, scene.now_ns);
    let message = turn.find(|it| match it.event {
        Event::RoleSeen { master, was_master, .. } => was_master && master == scene.facts.identity(place),
        Event::ConfigEpochChanged { cause, .. } => cause == EpochCause::LateMessage,
        _ => false,
    });
    message.map(Mark::of)
}

fn unsynced_promotion(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let change = violation.detail::<UnsavedChange>().filter(|change| change.needs_fsync)?;
    let mut records = scene.records_since(violation.places[0], change.at_ns).rev();
    let promotion = records.find(|it| {
        matches!(
            it.event,
            Event::Promoted { cause: PromotionCause::Election | PromotionCause::ManualFailover, .. }
        )
    })?;
    let is_written = records.any(|it| it.event == Event::ConfigSaved { fsync: false });
    (is_written && promotion.at_ns <= change.at_ns + scene.facts.timing.cron_ns).then(|| Mark::of(promotion))
}

fn is_unreadable(violation: &Violation) -> bool {
    violation.detail() == Some(&Forgotten::Everything)
}

#[cfg(test)]
mod tests;
