//! Why a replica without its master's recent data was promoted (S11).

use rcsim_observe::reason::{ManualFailoverKind, PromotionCause, ReplicationDown};
use rcsim_observe::{Event, EventKind, Record};
use rcsim_protocol::Offset;

use crate::facts::own_role::master_of;
use crate::facts::past_events::has_flushed_data;
use crate::safety::sane_successor::{Succession, SuccessorData};
use crate::weaknesses::detector::{Mark, Scene, Violation};

pub(super) fn forced(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    forced_promotion(scene.records(violation.detail::<Succession>()?.successor))
}

/// The operator's request, if the first of these records is a forced promotion.
fn forced_promotion<'a>(mut records: impl Iterator<Item = &'a Record>) -> Option<Mark> {
    let promotion = records.next()?;
    let is_request = |record: &&Record| {
        use ManualFailoverKind::{Force, Takeover};
        matches!(record.event, Event::ManualFailoverRequested { kind: Force | Takeover })
    };
    match promotion.event {
        Event::Promoted { cause: PromotionCause::Takeover, .. } => Some(Mark::of(promotion)),
        Event::Promoted { cause: PromotionCause::ManualFailover, .. } => {
            records.find(is_request).map(Mark::of)
        }
        _ => None,
    }
}

/// Replication follows an address, not an ID.
pub(super) fn synced_with_new_identity(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let Succession { successor, old_master, .. } = succession(violation, SuccessorData::Foreign)?;
    let sync = scene.last_of(successor, &[EventKind::ReplicationUp])?;
    let Event::ReplicationUp { master, .. } = sync.event else { return None };
    let host = scene.world.place_of(old_master).filter(|host| scene.world.place_of(master) == Some(*host))?;
    let (cause, identity) = scene.records(host).find_map(|record| match record.event {
        Event::Started { node, .. } | Event::IdentityChanged { node } if record.at_ns <= sync.at_ns => {
            Some((record, node))
        }
        _ => None,
    })?;
    (identity != old_master).then(|| Mark::of(cause))
}

pub(super) fn moved(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let mut records = since_last_sync(succession(violation, SuccessorData::Foreign)?, scene);
    records.find(|record| matches!(record.event, Event::Reconfigured { .. })).map(Mark::of)
}

/// A replica that moves gives up its offset, so that it ranks last. It keeps the offset of a link that was already down
/// (DV-21).
pub(super) fn moved_without_advantage(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let mark = moved(violation, scene)?;
    let succession = *violation.detail::<Succession>()?;
    let offset = since_last_sync(succession, scene).find_map(|record| match record.event {
        Event::ElectionScheduled { offset, .. } => Some(offset),
        _ => None,
    });
    let had_link = since_last_sync(succession, scene).any(|record| {
        record.at_ns == mark.cause.at_ns
            && record.event == Event::ReplicationDown { why: ReplicationDown::Repointed }
    });
    let has_rival = scene.all_running().any(|(_, node)| master_of(node) == Some(succession.old_master));
    let may_win = offset == Some(Offset::ZERO) || !had_link || !has_rival;
    (may_win || has_followed_forced_master(succession, scene)).then_some(mark)
}

/// A replica that stays in its shard keeps its offset, even if its new master was promoted without the shard's data.
fn has_followed_forced_master(succession: Succession, scene: Scene<'_>) -> bool {
    let Some(master) = scene.world.place_of(succession.old_master) else { return false };
    let synced_ns = scene.last_of(succession.successor, &[EventKind::ReplicationUp]).map_or(0, |it| it.at_ns);
    let mut records =
        scene.records(master).skip_while(|it| !matches!(it.event, Event::Promoted { .. })).peekable();
    records.peek().is_some_and(|promotion| promotion.at_ns > synced_ns) && forced_promotion(records).is_some()
}

pub(super) fn unsynced(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let succession = succession(violation, SuccessorData::Missing)?;
    let has_no_limit =
        scene.world.node(succession.successor)?.settings().cluster_replica_validity_factor == 0;
    let cause = since_last_sync(succession, scene).find(|record| {
        has_flushed_data(record, scene.world)
            || matches!(record.event, Event::Started { .. } | Event::Reconfigured { was_master: true, .. })
    })?;
    (has_no_limit || matches!(cause.event, Event::SyncAborted { .. })).then(|| Mark::of(cause))
}

/// A replica counts the age of its data from the end of its link, however long that had been silent (EL-3).
pub(super) fn silence_forgotten(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    // The promotion itself ends a link that is still up.
    let is_end = |it: &&Record| matches!(it.event, Event::ReplicationDown { .. }) && it.at_ns < scene.now_ns;
    let end = since_last_sync(succession(violation, SuccessorData::Old)?, scene).find(is_end)?;
    Some(Mark::of(end).sized(end.at_ns.checked_sub(violation.miss?.since_ns)?))
}

fn succession(violation: &Violation, data: SuccessorData) -> Option<Succession> {
    violation.detail::<Succession>().copied().filter(|it| it.data == data)
}

/// The successor's records since its replication link last came up, newest first.
fn since_last_sync(succession: Succession, scene: Scene<'_>) -> impl Iterator<Item = &Record> {
    scene.records(succession.successor).take_while(|it| !matches!(it.event, Event::ReplicationUp { .. }))
}

#[cfg(test)]
mod tests {

    use crate::testing::*;

    const REPOINTED: Event = Event::ReplicationDown { why: ReplicationDown::Repointed };

    /// The explanation of the election of `winner` in place of the first master, after these events of its own.
    fn elect(bench: &mut CheckBench, winner: u32, events: &[&Event]) -> Option<&'static str> {
        events.iter().for_each(|event| bench.event(winner, (*event).clone()));
        bench.world.places[winner as usize].node.lead(node(winner));
        bench.event(winner, promoted(PromotionCause::Election, 0, 9));
        *bench.known("S11").first().expect("a finding")
    }

    #[test]
    fn a_move_explains_foreign_data_until_a_sync_and_in_valkey_only_without_an_unfair_offset() {
        let switch = repointed(0, ReconfigureCause::Command);
        let ran = |offset| Event::ElectionScheduled { delay_ms: 500, rank: 0, offset: Offset(offset) };
        let cases: [(_, &[&Event], _, _); 6] = [
            (Version::Redis70, &[&switch, &REPOINTED, &ran(9)], true, Some("EL-03")),
            (Version::Redis70, &[&switch, &full_sync(2, 0)], true, None),
            (Version::Valkey81, &[&switch, &REPOINTED, &ran(9)], true, None),
            (Version::Valkey81, &[&switch, &REPOINTED, &ran(9)], false, Some("X-25")),
            (Version::Valkey81, &[&switch, &REPOINTED, &ran(0)], true, Some("X-25")),
            (Version::Valkey81, &[&switch, &ran(9)], true, Some("X-25")),
        ];
        for (index, (version, events, has_rival, expected)) in cases.into_iter().enumerate() {
            let mut bench = CheckBench::of_version(3, 3, version);
            bench.crash(if has_rival { 5 } else { 3 });
            assert_eq!(elect(&mut bench, 4, events), expected, "case {index}");
        }
    }

    #[test]
    fn a_replica_may_keep_its_offset_only_under_a_master_that_was_forced_in() {
        let switch = repointed(0, ReconfigureCause::SlotsTaken);
        let ran = Event::ElectionScheduled { delay_ms: 500, rank: 0, offset: Offset(9) };
        for (cause, expected) in [(PromotionCause::Takeover, Some("X-25")), (PromotionCause::Election, None)]
        {
            let mut bench = CheckBench::of_version(3, 3, Version::Valkey81);
            bench.advance(MS);
            bench.event(0, promoted(cause, 3, 8));
            bench.event(4, switch.clone());
            [REPOINTED, ran.clone()].into_iter().for_each(|event| bench.event(4, event));
            bench.world.places[4].node.lead(node(4));
            bench.event(4, promoted(PromotionCause::Election, 0, 9));
            assert_eq!(bench.known("S11").last(), Some(&expected));
        }
    }

    #[test]
    fn missing_data_need_a_start_without_a_limit_or_a_flush() {
        let started = Event::Started { node: node(3), fresh: false };
        let crashed = Event::Crashed;
        let aborted = Event::SyncAborted { why: ReplicationDown::Lost, received: 10 };
        let cases: [(_, &[&Event], _); 4] = [
            (0, &[&crashed, &started], Some("EL-04")),
            (10, &[&crashed, &started], None),
            (10, &[&aborted], Some("EL-04")),
            (10, &[&aborted, &crashed, &started], None),
        ];
        for (factor, events, expected) in cases {
            let mut bench = CheckBench::new(3, 3);
            let settings = &mut bench.world.places[3].node.settings;
            (settings.cluster_replica_validity_factor, settings.repl_diskless_load) =
                (factor, DisklessLoad::FlushDb);
            assert_eq!(elect(&mut bench, 3, events), expected, "{events:?}");
        }
    }

    #[test]
    fn a_new_identity_explains_only_data_that_came_from_it() {
        for (source, expected) in [(0, Some("NC-02")), (1, None)] {
            let mut bench = CheckBench::new(3, 3);
            bench.crash(0);
            bench.rename(0, 77);
            bench.restart(0);
            assert_eq!(elect(&mut bench, 3, &[&full_sync(source, 0)]), expected);
        }
    }

    #[test]
    fn the_end_of_a_silent_link_explains_no_more_age_than_the_silence() {
        for (down_s, expected) in [(60, Some("X-40")), (70, None)] {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[3].node.master_heard_ms = Some(0);
            bench.advance(61 * SECOND);
            bench.event(3, Event::ReplicationDown { why: ReplicationDown::Timeout });
            bench.advance(down_s * SECOND);
            assert_eq!(elect(&mut bench, 3, &[&REPOINTED]), expected);
        }
    }

    #[test]
    fn a_forced_failover_is_exempt_and_a_later_election_is_not() {
        let request = Event::ManualFailoverRequested { kind: ManualFailoverKind::Force };
        let mut bench = CheckBench::new(3, 3);
        bench.event(4, request.clone());
        bench.event(4, promoted(PromotionCause::ManualFailover, 0, 8));
        assert_eq!((bench.broken("S11"), bench.exempted("S11")), (0, vec!["forced-failover"]));
        assert_eq!(elect(&mut bench, 5, &[&request]), None);
    }

    #[test]
    fn ck_1_a_jump_back_explains_no_more_age_than_its_size() {
        // The data is too old after 78 s.
        for (silent_s, expected) in [(82, Some("FD-07")), (84, None)] {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[3].node.master_heard_ms = Some(0);
            bench.advance(20 * SECOND);
            bench.event(3, Event::ClockJumped { by_ms: -5000 });
            bench.advance((silent_s - 20) * SECOND);
            assert_eq!(elect(&mut bench, 3, &[]), expected);
        }
    }
}
