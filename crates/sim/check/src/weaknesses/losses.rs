//! Explains lost writes (S10): the causes that Redis allows, and the weaknesses that lose writes without such a cause.

use rcsim_observe::reason::{BindCause, PromotionCause, SlotMigrationStage};
use rcsim_observe::{Event, LossCause, Place, Record};
use rcsim_protocol::{Slot, key_slot};

use super::detector::{Detector, Mark, Scene, Violation, exemption, weakness};
use super::stale_flags::is_by_flag;
use crate::facts::slot_history::Move;
use crate::facts::time_limits::WRITE_BACK_NS;
use crate::ledger::LostWrite;
use crate::safety::conserved_keys::UnreplicatedImport;

/// An exemption for each cause, from the event that the ledger has found. The weakness before them looks like such a cause.
macro_rules! detectors {
    ($first:expr, [$($cause:ident),+], $($weakness:expr),+) => {
        &[
            $first,
            $(exemption(LossCause::$cause.word(), &["S10"], LossCause::$cause.sentence(), |violation, _| {
                allowed(violation, LossCause::$cause)
            }),)+
            $($weakness),+
        ]
    };
}

pub(super) const DETECTORS: &[Detector] = detectors!(
    weakness(
        "X-75",
        &["S10"],
        "the write's master was replaced in an election that began more than two node timeouts after its FAIL, with a \
         forced vote of a master that saw it as up",
        retried_election,
    ),
    [
        ReplicationWindow,
        IsolatedMaster,
        LastWords,
        EpochWithoutConsent,
        StaleSuccessor,
        ForeignSuccessor,
        EmptySuccessor,
        OldSnapshot,
        Deleted,
        ForcedFailover,
        FullResync,
        NoCopyLeft,
        UnreadableSnapshot,
        AofPolicy,
        Migration,
        AbandonedMove,
        UnconfirmedMove,
        LateWrite,
        ExpiredEarly
    ],
    weakness(
        "AO-15",
        &["S10"],
        "the write was logged after a load that cut the append-only file, and the next load cut the file again",
        swallowed_by_transaction,
    ),
    weakness(
        "X-36",
        &["S10"],
        "the write went missing in an atomic import during which the target had too few good replicas",
        refused_import,
    ),
    weakness("X-36", &["S42"], "the target had too few good replicas during this import", |violation, _| {
        Some(Mark::of(&violation.detail::<UnreplicatedImport>()?.0).for_slot(violation.slot?))
    },),
    exemption(
        "evicted-import",
        &["S42"],
        "the target has evicted a key of that slot since it began to import the slot",
        evicted_import,
    ),
    weakness(
        "X-39",
        &["S10"],
        "the key was migrated to the node's master from a version that the node cannot read; until its next full sync",
        refused_key,
    ),
    weakness(
        "X-42",
        &["S10"],
        "a process died before it had to sync the write, and the host lost power after the next one had loaded it; \
         until a later write is due on the disk, the file is rewritten, or 30 s have passed",
        never_synced,
    ),
    weakness(
        "X-77",
        &["S10"],
        "the master confirmed the write's fsync, and its host lost power before appendfsync everysec had to sync it",
        power_loss_after_confirmation,
    ),
    weakness(
        "X-76",
        &["S10"],
        "the master confirmed the write's fsync only while it had a child, and its host lost power; until it confirms an \
         fsync without a child",
        confirmed_during_rewrite,
    ),
    weakness(
        "SL-01",
        &["S10"],
        "a master gave the slot to a claim that was not newer than its own, and deleted the key; until its next full sync",
        stolen_slot,
    )
);

fn allowed(violation: &Violation, cause: LossCause) -> Option<Mark> {
    let LostWrite { loss, fate, .. } = violation.detail::<LostWrite>().filter(|it| it.fate.cause == cause)?;
    let mark = fate.event.as_deref().map(Mark::of).unwrap_or_else(|| {
        let event = Event::KeysChanged { slot: violation.slot, gone: 0, ends: false };
        let effect = Record { at_ns: loss.noticed_ns, place: Some(loss.owner), event };
        Mark { has_cause: false, ..Mark::of(&effect) }
    });
    Some(mark.for_slot(violation.slot?))
}

fn retried_election(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    use LossCause::{IsolatedMaster, LastWords, ReplicationWindow, StaleSuccessor};
    let LostWrite { loss, fate, .. } = violation.detail()?;
    if !matches!(fate.cause, ReplicationWindow | IsolatedMaster | LastWords | StaleSuccessor) {
        return None;
    }
    let mut past = scene.records_until(loss.owner, loss.noticed_ns);
    let promotion = past.find(|it| matches!(it.event, Event::Promoted { .. }))?;
    let Event::Promoted { cause: PromotionCause::Election, old_master: Some(master), epoch, .. } =
        promotion.event
    else {
        return None;
    };
    let request = past.find(|it| matches!(it.event, Event::ElectionStarted { .. }))?;
    let failure = past.find(
        |it| matches!(it.event, Event::Fail { subject, .. } | Event::FailReceived { subject, .. } if subject == master),
    )?;
    let timeout_ns = scene
        .world
        .node(loss.owner)?
        .settings()
        .cluster_node_timeout
        .unsigned_abs()
        .saturating_mul(1_000_000);
    let is_forced = |it: &Record| matches!(it.event, Event::VoteGranted { epoch: given, forced: true, master_failed: false, .. } if given == epoch);
    let is_meant = scene.world.place_of(master) == loss.acknowledged_by
        && (request.at_ns - failure.at_ns) / 2 > timeout_ns
        && scene.facts.journal.since(request.at_ns).any(is_forced);
    is_meant.then_some(Mark::of(request).for_slot(violation.slot?))
}

fn confirmed_during_rewrite(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    violation.detail::<LostWrite>().filter(|it| it.fate.is_confirmed_beside_child)?;
    power_loss_after_confirmation(violation, scene)
}

/// A write that was overdue on the disk even without WAITAOF has another cause than `UnkeptFsync`.
fn power_loss_after_confirmation(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let LostWrite { loss, .. } =
        violation.detail::<LostWrite>().filter(|it| it.fate.cause == LossCause::UnkeptFsync)?;
    // A killed process leaves its writes in the page cache, so only a power loss shows the missing fsync.
    let mut later = scene.records_since(loss.acknowledged_by?, loss.acknowledged_ns).rev();
    let end = later.find(|it| matches!(it.event, Event::PoweredOff | Event::AofRewritten { .. }))?;
    (end.event == Event::PoweredOff).then_some(Mark::of(end).for_slot(violation.slot?))
}

fn never_synced(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let fate = &violation.detail::<LostWrite>()?.fate;
    let place = fate.event.as_ref()?.place?;
    let killed_ns = fate.left_unsynced_ns?;
    let mut later = scene.records_since(place, killed_ns).rev();
    let load = later.find(|it| matches!(it.event, Event::DataLoaded { .. }))?;
    let power_loss = later.find(|it| it.event == Event::PoweredOff)?;
    (power_loss.at_ns <= killed_ns + WRITE_BACK_NS).then_some(Mark::of(load).for_slot(violation.slot?))
}

fn swallowed_by_transaction(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let LostWrite { loss, fate, .. } = violation.detail()?;
    let start = fate.event.as_ref().filter(|it| matches!(it.event, Event::Started { .. }))?;
    let records = || scene.records(start.place.unwrap_or(loss.owner));
    let is_load = |it: &&Record| matches!(it.event, Event::DataLoaded { .. });
    let has_cut = |it: &&Record| matches!(it.event, Event::DataLoaded { cut: 1.., .. });
    records().filter(is_load).rfind(|it| it.at_ns >= start.at_ns).filter(has_cut)?;
    let is_new_file = |it: &&Record| is_load(it) || matches!(it.event, Event::AofRewritten { .. });
    let torn = records().filter(is_new_file).find(|it| it.at_ns < start.at_ns).filter(has_cut)?;
    (torn.at_ns <= loss.acknowledged_ns).then(|| Mark::of(torn).touching(loss.owner))
}

fn refused_import(violation: &Violation, _: Scene<'_>) -> Option<Mark> {
    let LostWrite { fate, unreplicated_imports, .. } = violation.detail()?;
    let end = fate.event.as_ref()?;
    if fate.cause != LossCause::CleanMigration {
        return None;
    }
    let Event::SlotsMoved { cause: BindCause::Migration, .. } = end.event else { return None };
    let is_its_start = |it: &&Record| {
        let Event::SlotMigration { slots, .. } = &it.event else { return false };
        it.place == end.place
            && it.at_ns <= end.at_ns
            && violation.slot.is_some_and(|slot| slots.contains(slot))
    };
    Some(Mark::of(unreplicated_imports.iter().map(|it| &**it).rfind(is_its_start)?).for_slot(violation.slot?))
}

fn evicted_import(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let slot = violation.slot?;
    let is_start = |it: &Record| matches!(&it.event, Event::SlotMigration { stage: SlotMigrationStage::Started, slots, .. } if slots.contains(slot));
    let mut since_start = scene.records(violation.places[0]).take_while(|it| !is_start(it));
    let eviction =
        since_start.find(|it| matches!(&it.event, Event::KeyEvicted { key } if key_slot(key) == slot))?;
    Some(Mark::of(eviction).for_slot(slot))
}

/// A master passes RESTORE on with the payload that it got, which has the RDB version of the key's source (DV-68).
fn refused_key(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let LostWrite { loss, first_write, .. } = violation.detail()?;
    let first_write = (*first_write)?;
    let source = first_write.by;
    let servers = &scene.facts.servers;
    let since_ns = last_full_sync_ns(loss.owner, scene).max(first_write.invoked_ns);
    let promotion = scene.records_until(loss.owner, scene.now_ns).find_map(|it| match it.event {
        Event::Promoted { old_master, .. } => Some((scene.world.place_of(old_master?)?, it.at_ns)),
        _ => None,
    });
    let (master, promoted_ns) = promotion.filter(|(master, _)| *master != source)?;
    let arrival = scene.facts.journal.since(since_ns).find(|it| {
        let versions = servers.version_at(loss.owner, it.at_ns).zip(servers.version_at(source, it.at_ns));
        matches!(it.event, Event::KeyArrived { slot } if Some(slot) == violation.slot)
            && it.place == Some(master)
            && it.at_ns <= promoted_ns
            && versions.is_some_and(|(replica, source)| !replica.reads_snapshots(source.snapshots()))
    })?;
    Some(Mark::of(arrival).at_fault(source, arrival.at_ns).for_key(violation.key.as_ref()?))
}

fn stolen_slot(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let LostWrite { loss, fate, .. } = violation.detail()?;
    let slot = violation.slot?;
    if let Some(theft) = fate.event.as_deref().filter(|event| is_theft(event, slot, scene)) {
        return Some(Mark::of(theft).for_slot(slot));
    }
    let is_promoted = fate.event.as_ref().is_some_and(|it| matches!(it.event, Event::Promoted { .. }));
    if !is_promoted {
        return None;
    }
    // As a replica the owner still lacked the keys, so the commands of its master had other effects there.
    let mut since_sync = scene.records_since(loss.owner, last_full_sync_ns(loss.owner, scene));
    let theft = since_sync.find(|it| it.at_ns <= scene.now_ns && is_theft(it, slot, scene))?;
    Some(Mark::of(theft).for_slot(slot))
}

/// Whether a master gives its own slot to a claim that is not newer, because the slot is marked as abandoned (SO-3).
fn is_theft(record: &Record, slot: Slot, scene: Scene<'_>) -> bool {
    matches!(&record.event, Event::SlotsMoved { slots, .. } if slots.contains(slot))
        && Move::of(record, scene).is_some_and(|it| it.loser.is_some() && is_by_flag(&it, scene))
}

/// When a node last copied all data of a master before the loss was noticed, in ns; 0 if it never did.
fn last_full_sync_ns(place: Place, scene: Scene<'_>) -> u64 {
    let is_sync = |it: &&Record| matches!(it.event, Event::ReplicationUp { full: true, .. });
    scene.records_until(place, scene.now_ns).find(is_sync).map_or(0, |sync| sync.at_ns)
}

#[cfg(test)]
mod tests {

    use crate::ledger::tests::{KEY, LedgerBench};
    use crate::testing::*;

    fn known_as(mut desk: LedgerBench) -> Vec<Option<&'static str>> {
        desk.end(60 * SECOND);
        desk.judge().0.iter().map(|finding| finding.known_as).collect()
    }

    #[test]
    fn w_ao_15_explains_only_the_writes_after_the_torn_transaction() {
        let run = |written_s: u64| {
            let mut desk = LedgerBench::logging(AppendFsync::Always);
            for at_s in [1, 3, 7, 9] {
                if at_s == written_s {
                    desk.set(at_s * SECOND, 1);
                    desk.holds(0, "1");
                } else if at_s % 6 == 3 {
                    desk.world.values.retain(|_, _| at_s < 9);
                    desk.restart(at_s * SECOND, Event::Crashed);
                    let loaded = Event::DataLoaded { from: DataSource::Log, keys: 1, cut: 9 };
                    desk.event((at_s + 1) * SECOND, 0, loaded);
                }
            }
            known_as(desk)
        };
        assert_eq!([7, 1].map(run), [[Some("AO-15")], [None]]);
    }

    #[test]
    fn w_x_42_explains_only_a_loaded_write_that_nothing_has_synced() {
        // The write is that of second 2. The process ends, and the next one may write another key.
        for (end, end_s, written_s, off_s, expected) in [
            (Event::Crashed, 3, None, 20, Some("X-42")),
            (Event::Crashed, 3, Some(19), 20, Some("X-42")),
            (Event::Crashed, 3, Some(10), 20, None),
            (Event::Crashed, 3, None, 40, None),
            (Event::Crashed, 5, None, 20, None),
            (Event::PoweredOff, 3, None, 20, None),
            (Event::Exited { why: ExitCause::Shutdown }, 3, None, 20, None),
        ] {
            let mut desk = LedgerBench::logging(AppendFsync::EverySec);
            desk.set(2 * SECOND, 1);
            desk.holds(0, "1");
            desk.restart(end_s * SECOND, end);
            desk.event((end_s + 1) * SECOND, 0, Event::DataLoaded { from: DataSource::Log, keys: 1, cut: 0 });
            written_s.inspect(|at_s| desk.set_other_key(at_s * SECOND));
            desk.world.values.retain(|(_, key), _| key != KEY.as_bytes());
            desk.restart(off_s * SECOND, Event::PoweredOff);
            assert_eq!(known_as(desk), [expected], "{end_s} {written_s:?} {off_s}");
        }
    }

    #[test]
    fn w_x_75_explains_only_a_loss_to_a_late_election_with_a_forced_vote() {
        // The write of second 2 never reaches the replica, which alone would be no finding.
        for (version, election_s, forced, expected) in [
            (Version::Valkey91, 20, true, vec![Some("X-75")]),
            (Version::Valkey91, 4, true, vec![]),
            (Version::Valkey91, 20, false, vec![]),
            (Version::Redis8, 20, true, vec![]),
        ] {
            let mut desk = LedgerBench::with(|it| it.version = version);
            desk.set(2 * SECOND, 1);
            desk.holds(0, "1");
            desk.event(3 * SECOND, 3, Event::FailReceived { subject: node(0), from: node(1) });
            desk.event(election_s * SECOND, 3, Event::ElectionStarted { epoch: Epoch(9), manual: false });
            let candidate = node(3);
            let master = node(0);
            let vote = Event::VoteGranted {
                candidate,
                master,
                epoch: Epoch(9),
                forced,
                master_failed: false,
                answered: true,
            };
            desk.event(election_s * SECOND, 1, vote);
            desk.promoted(election_s * SECOND, PromotionCause::Election);
            assert_eq!(known_as(desk), expected, "{version} {election_s} {forced}");
        }
    }

    #[test]
    fn w_x_76_explains_only_a_confirmation_beside_a_child_that_a_power_loss_has_broken() {
        for (is_by_master, has_child, end, expected) in [
            (true, true, Event::PoweredOff, vec![Some("X-76")]),
            (true, false, Event::PoweredOff, vec![None]),
            (true, true, Event::Crashed, vec![None]),
            (false, false, Event::PoweredOff, vec![]),
        ] {
            let mut desk = LedgerBench::with(|it| {
                (it.version, it.settings.appendonly, it.has_saving_child) = (Version::Redis8, true, has_child)
            });
            desk.set_fsynced(10 * SECOND, 1, is_by_master);
            desk.restart(11 * SECOND, end.clone());
            assert_eq!(known_as(desk), expected, "{is_by_master} {has_child} {end:?}");
        }
    }

    #[test]
    fn w_x_77_explains_only_a_power_loss_before_the_fsync_was_due() {
        for (end_s, end, expected) in
            [(11, Event::PoweredOff, Some("X-77")), (11, Event::Crashed, None), (20, Event::PoweredOff, None)]
        {
            let mut desk =
                LedgerBench::with(|it| (it.version, it.settings.appendonly) = (Version::Valkey91, true));
            desk.set_fsynced(10 * SECOND, 1, true);
            desk.restart(end_s * SECOND, end);
            assert_eq!(known_as(desk), [expected], "{end_s}");
        }
    }

    #[test]
    fn w_x_36_explains_only_an_import_during_which_replicas_were_lacking() {
        let run = |is_lacking_meanwhile: bool| {
            let mut desk = LedgerBench::with(|it| {
                (it.version, it.settings.min_replicas_to_write) = (Version::Redis8, 1)
            });
            desk.set(SECOND, 1);
            desk.world.places[4].node.replication_up = false;
            desk.event(SECOND, 4, Event::StateOk);
            desk.world.places[4].node.replication_up = !is_lacking_meanwhile;
            desk.import_whole(2 * SECOND, SlotMigrationStage::Started);
            desk.assign(3 * SECOND, BindCause::Migration);
            known_as(desk)
        };
        assert_eq!([true, false].map(run), [[Some("X-36")], [None]]);
    }

    #[test]
    fn w_x_39_explains_only_a_key_that_was_migrated_since_the_last_full_sync() {
        let run = |(first_writer, has_synced): (u32, bool)| {
            let mut desk = LedgerBench::with(|it| {
                it.version = if it.me == node(3) { Version::Redis70 } else { Version::Redis8 }
            });
            desk.set_at(SECOND, first_writer, 1);
            desk.holds(0, "1");
            desk.event(2 * SECOND, 0, Event::KeyArrived { slot: key_slot(KEY.as_bytes()) });
            desk.replicate();
            if has_synced {
                desk.event(3 * SECOND, 3, full_sync(0, 1));
            }
            desk.promoted(4 * SECOND, PromotionCause::Election);
            known_as(desk)
        };
        assert_eq!([(1, false), (0, false), (1, true)].map(run), [[Some("X-39")], [None], [None]]);
    }

    #[test]
    fn w_x_60_explains_only_the_writes_between_a_cut_import_request_and_the_next_sync() {
        // The error is that of second 3. A loss in the replication window is no finding.
        for (import_s, written_s, sync_s, expected) in [
            (2, 5, 0, vec![Some("X-60")]),
            (0, 5, 0, vec![None]),
            (4, 5, 0, vec![None]),
            (2, 1, 0, vec![]),
            (2, 5, 4, vec![]),
        ] {
            let mut desk = LedgerBench::with(|it| it.version = Version::Valkey91);
            for at_s in 1..=5_u64 {
                let at_ns = at_s * SECOND;
                if at_s == import_s {
                    let mark = SlotMark::Importing;
                    let stage = SlotMigrationStage::Started;
                    let other = node(2);
                    let first = Slot::LAST.number();
                    let slots = moved_slots([first]);
                    desk.event(at_ns, 0, Event::SlotMigration { mark, other, slots, count: 1, first, stage });
                } else if at_s == written_s {
                    desk.set(at_ns, 1);
                    desk.holds(0, "1");
                } else if at_s == sync_s {
                    desk.event(at_ns, 3, full_sync(0, 0));
                } else if at_s == 3 {
                    let master = Some(node(0));
                    let command = "".into();
                    let error = "invalid RESP".into();
                    desk.event(at_ns, 3, Event::ReplicationError { master, command, slot: None, error });
                }
            }
            desk.event(6 * SECOND, 0, Event::Crashed);
            desk.promoted(8 * SECOND, PromotionCause::Election);
            assert_eq!(known_as(desk), expected, "{import_s} {written_s} {sync_s}");
        }
    }

    #[test]
    fn rp_34_a_protocol_error_ends_the_replication_window_but_an_unknown_command_does_not() {
        for (text, expected) in
            [("Protocol error (invalid bulk length)", vec![None]), ("unknown command 'x'", vec![])]
        {
            let mut desk = LedgerBench::with(|it| it.version = Version::Valkey91);
            let master = Some(node(0));
            let command = "".into();
            let error = text.into();
            desk.event(3 * SECOND, 3, Event::ReplicationError { master, command, slot: None, error });
            desk.set(5 * SECOND, 1);
            desk.holds(0, "1");
            desk.event(6 * SECOND, 0, Event::Crashed);
            desk.promoted(8 * SECOND, PromotionCause::Election);
            assert_eq!(known_as(desk), expected, "{text}");
        }
    }

    #[test]
    fn w_sl_01_explains_only_the_writes_that_the_theft_deleted() {
        let run = |(written_s, is_abandoned): (u64, bool)| {
            let mut desk = LedgerBench::new();
            desk.set(written_s * SECOND, 1);
            desk.holds(0, "1");
            desk.event(2 * SECOND, 0, moved(0, 1, 1, is_abandoned));
            desk.world.values.clear();
            desk.assign(3 * SECOND, BindCause::Command);
            if written_s > 3 {
                desk.set_at(written_s * SECOND, 1, 2);
            }
            known_as(desk).pop()
        };
        assert_eq!(
            [(1, true), (1, false), (4, true)].map(run),
            [Some(Some("SL-01")), Some(None), Some(None)]
        );
    }

    #[test]
    fn w_sl_01_explains_a_successor_only_if_it_was_robbed_since_its_last_full_sync() {
        let run = |(robbed, has_synced): (u32, bool)| {
            let mut desk = LedgerBench::new();
            desk.event(SECOND, robbed, moved(robbed, 1, 1, true));
            if has_synced {
                desk.event(2 * SECOND, 3, full_sync(0, 0));
            }
            desk.set(3 * SECOND, 1);
            desk.holds(0, "1");
            desk.replicate();
            desk.promoted(4 * SECOND, PromotionCause::Election);
            known_as(desk)
        };
        assert_eq!([(3, false), (4, false), (3, true)].map(run), [[Some("SL-01")], [None], [None]]);
    }
}
