//! Why a manual failover passed its gate at another offset (S20), or did not end in time (L7).

use rcsim_observe::reason::{Departure, PromotionCause, SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, EventKind, Record};
use rcsim_protocol::Change;

use crate::facts::past_events::jump_ns;
use crate::safety::manual_gate::{Mismatch, Unsynced};
use crate::weaknesses::detector::{Mark, Scene, Violation};

pub(super) fn own_commands(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let Mismatch { announced, reached, landmarks, .. } = violation.detail()?;
    let (cause, _) = landmarks.iter().find(|(record, offset)| {
        let change = match record.event {
            Event::KeysDropped { .. } => Change::LostKeysArePropagated,
            Event::SlotMigration { .. } | Event::SlotMigrationFailed { .. } => Change::TargetsFetchSlots,
            _ => return false,
        };
        let has_change = record.place.is_some_and(|place| scene.had_change(place, record.at_ns, change));
        announced < reached && reached <= offset && has_change
    })?;
    Some(Mark::of(cause))
}

/// A target passes its source's stream on to its replicas. A pause holds back the writes in it, but not a SELECT (DV-58).
pub(super) fn imported_select(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    const SELECT_BYTES: i64 = b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n".len() as i64;
    let Mismatch { announced, reached, landmarks, .. } = violation.detail()?;
    let is_step =
        |it: &&Record| matches!(it.event, Event::SlotMigration { .. } | Event::SlotMigrationFailed { .. });
    let step = landmarks.iter().map(|(record, _)| record).find(is_step)?;
    let is_importing = matches!(step.event, Event::SlotMigration { mark: SlotMark::Importing, stage, .. }
        if stage != SlotMigrationStage::Succeeded);
    let passes_it_on = scene.had_change(step.place?, step.at_ns, Change::SlotsMoveWhole);
    (is_importing && passes_it_on && reached.0 - announced.0 == SELECT_BYTES).then(|| Mark::of(step))
}

pub(super) fn master_gave_up(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let pause = pause(violation)?;
    let Mismatch { announced, reached, .. } = violation.detail()?;
    // A replica falls behind the offset only by a full sync after it has reached it.
    let mut own = scene.records_since(*violation.places.last()?, pause.at_ns);
    if reached < announced && !own.any(|it| it.event == Event::ManualFailoverCaughtUp { offset: *announced })
    {
        return None;
    }
    let end = scene.records_since(pause.place?, pause.at_ns + 1).rfind(|record| match record.event {
        Event::Reconfigured { was_master, .. } => was_master,
        Event::NodeRemoved { why, .. } => why == Departure::Reset,
        _ => matches!(record.event, Event::ManualFailoverTimedOut | Event::Started { .. }),
    });
    end.map(Mark::of)
}

/// The PONG that announces such a promotion still has the PAUSED bit (EL-18).
pub(super) fn stale_pause(violation: &Violation, _: Scene<'_>) -> Option<Mark> {
    let source = violation.detail::<Mismatch>()?.source.as_ref()?;
    matches!(
        source.event,
        Event::Promoted { cause: PromotionCause::ManualFailover | PromotionCause::Takeover, .. }
    )
    .then(|| Mark::of(source))
}

pub(super) fn offset_zero(violation: &Violation, _: Scene<'_>) -> Option<Mark> {
    violation.detail().map(|Unsynced(announcement)| Mark::of(announcement))
}

/// The pause ends at once if its end is before the cached time, which only a cron or a command refreshes (CK-2).
pub(super) fn stale_cached_time(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let pause = pause(violation)?;
    let timing = scene.facts.timing;
    let master = pause.place?;
    scene.series_at(master, pause.at_ns).filter(|it| !it.has(Change::TimeIsCachedEachTurn))?;
    let jump = scene.records_until(master, pause.at_ns).find(|it| jump_ns(it) < 0)?;
    let cached_ns = jump.at_ns.max(scene.facts.awake_since(master)).max(scene.without_cron_until_ns(master));
    let is_stale = pause.at_ns <= cached_ns + 2 * timing.cron_ns;
    (is_stale && jump_ns(jump).unsigned_abs() + 2 * timing.cron_ns >= 2 * timing.manual_failover_ns)
        .then(|| Mark::of(jump))
}

pub(super) fn second_request(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let master = *violation.places.first()?;
    let since_ns = violation.miss?.since_ns;
    let last = scene.last_of(master, &[EventKind::ManualFailoverPaused])?;
    (last.at_ns > since_ns).then(|| Mark::of(last).sized(last.at_ns - since_ns))
}

/// The pause whose offset the replica got.
fn pause(violation: &Violation) -> Option<&Record> {
    let source = violation.detail::<Mismatch>()?.source.as_ref();
    source.filter(|it| matches!(it.event, Event::ManualFailoverPaused { .. }))
}
