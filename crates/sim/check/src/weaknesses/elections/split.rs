//! Why two masters serve one slot (S9), or keep one epoch (L9).

use rcsim_observe::reason::{BindCause, EpochCause, PromotionCause};
use rcsim_observe::{Event, EventKind, NodeView, Place, Record};
use rcsim_protocol::{Change, Epoch, Slot};

use crate::facts::failure_flags::longest_relay_ns;
use crate::facts::past_events::{is_end, jump_ns};
use crate::facts::quorum::reaches_own_majority;
use crate::safety::double_service::Standoff;
use crate::weaknesses::detector::{Mark, Scene, Violation};

/// The two nodes of a violation of S9.
#[derive(Clone, Copy)]
struct Split<'a> {
    lower: Place,
    higher: Place,
    slot: Slot,
    has_same_epoch: bool,
    is_isolated: bool,
    scene: Scene<'a>,
}

pub(super) fn epoch_without_vote(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let split = Split::of(violation, scene).filter(|it| !it.has_same_epoch && it.is_apart())?;
    let cause = split.origin().filter(|it| is_by_command(it))?;
    reaches_own_majority(split.lower, scene, &|_| true).then(|| mark(cause))
}

pub(super) fn successor_out_of_reach(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let split =
        Split::of(violation, scene).filter(|it| !it.has_same_epoch && !it.is_isolated && it.is_apart())?;
    split.origin().map(mark)
}

/// When the two can communicate, they resolve the collision (EP-6).
pub(super) fn same_epoch(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let split = Split::of(violation, scene).filter(|it| it.has_same_epoch && it.is_apart())?;
    let is_collision =
        |it: &Record| matches!(it.event, Event::ConfigEpochChanged { cause: EpochCause::Collision, .. });
    let mut gains = [split.lower, split.higher].into_iter().filter_map(|place| split.gain(place));
    gains.find(|it| is_by_command(it) || is_collision(it)).map(mark)
}

pub(super) fn missed_takeover(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let split = Split::of(violation, scene).filter(|it| it.has_outdated_majority())?;
    let view = scene.running(split.lower)?;
    let claims = &scene.facts.claims;
    let missed = claims.true_owners().into_iter().filter(|place| {
        claims
            .of(*place)
            .is_some_and(|it| it.slots.iter().next().and_then(|slot| view.owner(slot)) != Some(it.node))
    });
    let mut promotions = missed.filter_map(|place| scene.last_of(place, &[EventKind::Promoted]));
    let cause = promotions.find(|it| is_by_command(it))?;
    Some(Mark::of(cause).touching(split.lower))
}

pub(super) fn counts_itself(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let split = Split::of(violation, scene).filter(|it| it.has_outdated_majority())?;
    Some(mark(split.origin()?).at_fault(split.lower, scene.now_ns))
}

/// A PONG time from a clock that is ahead puts the next PING off by the difference (GS-9).
pub(super) fn pong_from_the_future(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let split = Split::of(violation, scene).filter(|it| it.is_isolated)?;
    let timing = scene.facts.timing;
    let since_ns = violation.miss?.since_ns;
    let journal = &scene.facts.journal;
    // The times that a node stored before a jump back are ahead until its clock has caught up.
    let highest_error_ns = |place| {
        let back = journal.at(place).map(|it| (it.at_ns, jump_ns(it).min(0).unsigned_abs()));
        let felt = back.filter(|(at_ns, by_ns)| at_ns + by_ns + timing.ping_interval_ns >= since_ns);
        scene.world.clock_error_ns(place).saturating_add_unsigned(felt.map(|(_, by_ns)| by_ns).sum())
    };
    let own_jumps = || scene.records_since(split.lower, since_ns).map(jump_ns);
    let own_error_ns = scene.world.clock_error_ns(split.lower) - own_jumps().sum::<i64>();
    let longest_ns = longest_relay_ns(timing);
    // A clock that stays far ahead hides nothing: its owner suspects a node before that node's PONG time is acceptable.
    let is_believed = |place: &Place| {
        scene.world.clock_error_ns(*place) - own_error_ns <= (longest_ns + timing.suspicion()).cast_signed()
            || scene
                .records_since(*place, since_ns.saturating_sub(timing.suspicion()))
                .any(|it| jump_ns(it) != 0)
    };
    let others = scene.facts.places().filter(|place| *place != split.lower).filter(is_believed);
    let (error_ns, leader) = others.map(|place| (highest_error_ns(place), place)).max()?;
    let lead_ns = u64::try_from(error_ns - own_error_ns).ok().filter(|it| *it > 0)?;
    // The node's own jumps back during the limit add to the delay.
    let size_ns = lead_ns.min(longest_ns) + own_jumps().map(|it| it.min(0).unsigned_abs()).sum::<u64>();
    // A drift or an initial offset has no event, so the cause is then the successor's claim.
    let jump =
        journal.since(0).find(|it| jump_ns(it) != 0 && [Some(leader), Some(split.lower)].contains(&it.place));
    let cause = jump.or_else(|| split.origin())?;
    Some(Mark::of(cause).touching(split.lower).at_fault(split.lower, scene.now_ns).sized(size_ns))
}

/// Of two masters, only the one with the smaller ID acts, and only if it has recorded the shared epoch for the other (EP-6).
/// Every pair must be stuck in this way.
pub(super) fn reset_replica(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let shared = violation.epoch?;
    let masters = || violation.places.iter().filter_map(|place| Some((*place, scene.running(*place)?)));
    let mut mark = None;
    for (place, master) in masters() {
        let id = scene.world.id(master.me());
        for (_, rival) in masters().filter(|(_, it)| scene.world.id(it.me()) < id) {
            let reset = scene.last_of(place, &[EventKind::Promoted])?;
            let Event::Promoted { cause: PromotionCause::Reset | PromotionCause::LeftMaster, epoch, .. } =
                reset.event
            else {
                return None;
            };
            // A replica announces its master's epoch (DV-7), and loses its own at a restart (EP-8).
            let may_differ = !rival.series().has(Change::EpochsComeFromMasters)
                || shared == Epoch(0) && scene.records_until(place, reset.at_ns).any(|it| is_end(&it.event));
            if epoch != shared || !may_differ || rival.peer(master.me())?.config_epoch <= shared {
                return None;
            }
            mark = Some(Mark::of(reset));
        }
    }
    mark
}

/// A simulated node has no event for the fall, so the cause is the epoch that it lost. A rival that remembers this epoch sees no
/// collision.
pub(super) fn unnoticed_fall(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let shared = violation.epoch?;
    violation.places.iter().find_map(|place| {
        let (record, lost) = scene.records(*place).find_map(|record| match record.event {
            Event::ConfigEpochChanged { epoch, cause } if cause != EpochCause::LateMessage => {
                Some((record, epoch))
            }
            _ => None,
        })?;
        let node = scene.facts.identity(*place)?;
        let mut seen = violation.places.iter().filter_map(|rival| scene.running(*rival)?.peer(node));
        (lost > shared && seen.any(|seen| seen.config_epoch > shared)).then(|| Mark::of(record))
    })
}

impl<'a> Split<'a> {
    fn of(violation: &Violation, scene: Scene<'a>) -> Option<Split<'a>> {
        let (&[lower, higher], claims) = (violation.places.as_slice(), &scene.facts.claims) else {
            return None;
        };
        let has_same_epoch = claims.of(lower)?.epoch == claims.of(higher)?.epoch;
        let is_isolated = violation.detail::<Standoff>()?.is_isolated;
        Some(Split { lower, higher, slot: violation.slot?, has_same_epoch, is_isolated, scene })
    }

    /// Whether the two masters are cut off from each other, or one has read no packet of the other for a heartbeat round.
    fn is_apart(self) -> bool {
        let Split { lower, higher, scene, .. } = self;
        let since_ns = scene.now_ns.cast_signed()
            - (scene.facts.timing.heartbeats() - scene.facts.timing.cron_ns).cast_signed();
        let hears = |place, other| {
            let read_ms = scene
                .running(place)
                .zip(scene.facts.identity(other))
                .and_then(|(it, other)| it.data_received_ms(other));
            read_ms.is_some_and(|read_ms| scene.world.virtual_ns(place, read_ms) >= since_ns)
        };
        !(scene.connected(lower, higher) && hears(lower, higher) && hears(higher, lower))
    }

    /// Whether the replaced master reaches a majority of the masters in its own table, none of which can tell it who has the slot.
    /// It ignores their UPDATE if it already knows the successor's epoch (PK-24).
    fn has_outdated_majority(self) -> bool {
        let Some(claim) = self.scene.facts.claims.of(self.higher) else { return false };
        let seen = self.scene.running(self.lower).and_then(|view| view.peer(claim.node));
        let ignores_updates = seen.is_some_and(|seen| seen.config_epoch >= claim.epoch);
        let cannot_tell = |ally: &dyn NodeView| ignores_updates || ally.owner(self.slot) != Some(claim.node);
        !self.has_same_epoch && self.is_apart() && reaches_own_majority(self.lower, self.scene, &cannot_tell)
    }

    /// The last event that gave a node the slot or a new epoch.
    fn gain(self, place: Place) -> Option<&'a Record> {
        self.scene.records(place).find(|record| match &record.event {
            Event::SlotsMoved { to, slots, .. } => {
                *to == self.scene.facts.identity(place) && slots.contains(self.slot)
            }
            event => matches!(event, Event::Promoted { .. } | Event::ConfigEpochChanged { .. }),
        })
    }

    /// The event behind the conflict: usually the successor's claim.
    fn origin(self) -> Option<&'a Record> {
        let assigned = self.gain(self.lower).filter(|it| matches!(it.event, Event::SlotsMoved { .. }));
        let newest = [assigned, self.gain(self.higher)].into_iter().flatten().max_by_key(|it| it.at_ns);
        newest.or_else(|| self.gain(self.lower))
    }
}

fn is_by_command(record: &Record) -> bool {
    matches!(
        record.event,
        Event::Promoted { cause: PromotionCause::Takeover, .. }
            | Event::ConfigEpochChanged { cause: EpochCause::Bump | EpochCause::Command, .. }
            | Event::SlotsMoved { cause: BindCause::Command | BindCause::Migration, .. }
    )
}

fn mark(cause: &Record) -> Mark {
    match &cause.event {
        Event::SlotsMoved { slots, .. } => Mark::of(cause).for_slots(slots.0.clone()),
        _ => Mark::of(cause),
    }
}
