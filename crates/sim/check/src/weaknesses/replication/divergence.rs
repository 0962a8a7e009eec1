//! Why the data of a replica differ from its master's (S14, S28, S29).
//!
//! The cause is an event that has changed the data of some of the nodes, but not of all. Data travel with full syncs and
//! snapshots, and the effect of the event travels with them.

use rcsim_observe::reason::{DataSource, PromotionCause, SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::{Change, SlotSet};

use crate::facts::past_events::has_flushed_data;
use crate::ledger::LostWrite;
use crate::safety::equal_data::Difference;
use crate::weaknesses::detector::{Mark, Scene, Violation};
use crate::weaknesses::roles::replicating_master;

const UNREADABLE_PAYLOAD: &str = "DUMP payload version";
/// Parts of the errors that a missing key causes.
const ERRORS_OF_MISSING_KEYS: [&str; 3] = ["NOGROUP", "no such key", "key to exist"];
/// Parts of the errors that a surplus key causes.
const ERRORS_OF_SURPLUS_KEYS: [&str; 2] = ["BUSYKEY", "WRONGTYPE"];
/// Parts of the errors that a value causes which the replica has kept and its master has lost.
const ERRORS_OF_OLD_VALUES: [&str; 7] = [
    "BUSYGROUP",
    "smaller than the target stream",
    "exhausted the last possible ID",
    "increment or decrement would overflow",
    "hash value is not",
    "resulting score is not a number",
    "scores can't be converted",
];
/// Other commands give this error for a bad argument.
const NO_INTEGER: &str = "value is not an integer";
const COUNTING_COMMANDS: [&str; 4] = ["incr", "decr", "incrby", "decrby"];
/// Parts of the two errors that a replica reports for an inline command in its stream.
const INLINE_ERRORS: [&str; 2] = ["invalid RESP", "inline protocol"];

/// A master passes RESTORE on with the payload that it got (DV-68).
pub(super) fn refused_keys(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let refusal = |record: &Record| {
        let Event::ReplicationError { master, slot, ref error, .. } = record.event else { return None };
        let master = scene.world.place_of(master?)?;
        if !error.contains(UNREADABLE_PAYLOAD) {
            return None;
        }
        let version = |place| scene.version_at(place, record.at_ns);
        if version(record.place?)?.reads_snapshots(version(master)?.snapshots()) {
            return None;
        }
        // The log of a binary does not name the key.
        let arrivals = scene.records(master).filter_map(|arrival| match arrival.event {
            Event::KeyArrived { slot } if arrival.at_ns <= record.at_ns => Some(slot),
            _ => None,
        });
        let slots = slot.map_or_else(|| arrivals.collect(), |slot| SlotSet::range(slot, slot));
        Some(Mark::of(record).at_fault(master, record.at_ns).for_slots(slots))
    };
    violation.detail().and_then(refusal).or_else(|| find_cause(violation, scene, &refusal))
}

/// Redis 7.0 does not propagate the deletion of lost slots (SO-11), and no version that of a reset (AO-19).
pub(super) fn dropped_keys(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    find_cause(violation, scene, &|record| match record.event {
        Event::Promoted { cause: PromotionCause::Reset | PromotionCause::LeftMaster, .. } => {
            Some(Mark::of(record))
        }
        Event::KeysDropped { .. } => {
            let version = scene.version_at(record.place?, record.at_ns)?;
            let lost = scene.slots_taken(record.place?, record.at_ns, |from| from.is_some());
            let is_cause = !version.has(Change::LostKeysArePropagated)
                && unnamed_key_may_be_in(&lost, record.at_ns, violation, scene);
            is_cause.then(|| Mark::of(record).for_slots(lost))
        }
        _ => None,
    })
}

/// The log of a binary does not name the key of a failed command. That key can be in these slots only if the replica's
/// master has owned or imported one of them since it was dropped. True for all other violations.
fn unnamed_key_may_be_in(slots: &SlotSet, dropped_ns: u64, violation: &Violation, scene: Scene<'_>) -> bool {
    let error = violation.detail::<Record>().map(|record| &record.event);
    let Some(Event::ReplicationError { master, slot: None, .. }) = error else { return true };
    let Some(master) = *master else { return false };
    let Some(place) = scene.world.place_of(master) else { return false };
    let overlaps = |other: &SlotSet| !slots.intersection(other).is_empty();
    let is_return = |record: &Record| match &record.event {
        Event::SlotsMoved { to, slots: moved, .. } => *to == Some(master) && overlaps(&moved.0),
        Event::SlotOpened { slot, mark: SlotMark::Importing, .. } => slots.contains(*slot),
        _ => started_import(record).is_some_and(overlaps),
    };
    let own_entry = scene.world.node(place).and_then(|node| node.peer(master));
    own_entry.is_some_and(|it| overlaps(&it.slots)) || scene.records_since(place, dropped_ns).any(is_return)
}

/// A replica keeps its offset when it deletes its data for a sync (RP-21).
pub(super) fn flushed_keys(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    find_cause(violation, scene, &|record| has_flushed_data(record, scene.world).then(|| Mark::of(record)))
}

/// The expiry timer goes by the role in the cluster (RP-32), so a master that still replicates deletes keys before its
/// own master does. Its statistics count these keys, but nothing names them. Simulated nodes keep them, and so do
/// releases that hide the slots of other shards (DV-120).
pub(super) fn expired_by_replicating_master(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let promotion = |place: Place, at_ns: u64| {
        let (record, _) = replicating_master(place, scene)?;
        let view = scene.running(place)?;
        let may_expire_keys = !view.series().has(Change::ForeignSlotsLookEmpty) && record.at_ns <= at_ns;
        (may_expire_keys && view.has_expired_keys()).then(|| Mark::of(record))
    };
    let first = *violation.places.first()?;
    if let Some(Event::ReplicationError { error, .. }) =
        violation.detail::<Record>().map(|record| &record.event)
    {
        let mark = promotion(first, scene.now_ns);
        return if is_caused_by_missing_key(error) { mark } else { None };
    }
    let first_ns = match violation.detail::<Difference>()? {
        Difference::InSlot => scene.now_ns,
        Difference::Somewhere(at_ns) => *at_ns,
        Difference::OutsideSlots => return None,
    };
    promotion(first, first_ns).or_else(|| promotion(*violation.places.get(1)?, scene.now_ns))
}

/// EV-8.
pub(super) fn out_of_memory(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let shortage = |record: &Record| {
        let is_short = match &record.event {
            Event::ReplicationError { error, .. } => {
                error.starts_with("OOM") || error.starts_with("EXECABORT")
            }
            event => matches!(event, Event::MaxmemoryReached { .. } | Event::KeyEvicted { .. }),
        };
        let node = scene.world.node(record.place?).filter(|node| is_short && node.replication_up())?;
        (node.settings().maxmemory > 0 && !node.settings().replica_ignore_maxmemory).then(|| Mark::of(record))
    };
    violation.detail().and_then(shortage).or_else(|| find_cause(violation, scene, &shortage))
}

/// The target of an atomic slot migration passes on only the last piece of the request that starts it (DV-58). A replica
/// takes that piece for an inline command, and never logs the import.
pub(super) fn cut_import_request(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    missed_import(violation.detail()?, scene)
}

/// A replica that has got a cut request applies nothing more, but can still be promoted.
pub(super) fn lost_after_cut_request(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let fate = &violation.detail::<LostWrite>()?.fate;
    let mut records = scene.records_until(fate.event.as_ref()?.place?, fate.garbled_ns?);
    let error = records.find(|it| matches!(it.event, Event::ReplicationError { .. }))?;
    Some(missed_import(error, scene)?.for_slot(violation.slot?))
}

/// The start of the import whose request has caused this error of a replica.
fn missed_import(record: &Record, scene: Scene<'_>) -> Option<Mark> {
    let Event::ReplicationError { master, error, .. } = &record.event else { return None };
    let replica = record.place?;
    let master = scene.world.place_of((*master)?)?;
    if !INLINE_ERRORS.iter().any(|part| error.contains(part)) {
        return None;
    }
    // The replica's stream begins at its last snapshot.
    let snapshot_ns = scene
        .records_until(replica, record.at_ns)
        .find(|it| matches!(it.event, Event::ReplicationUp { full: true, .. }))
        .and_then(|sync| {
            scene.records_until(master, sync.at_ns).find(|it| matches!(it.event, Event::FullResync { .. }))
        })
        .map_or(0, |snapshot| snapshot.at_ns);
    let is_earlier = |it: &&Record| it.at_ns <= record.at_ns;
    let is_missed = |start: &&Record| {
        started_import(start).is_some_and(|slots| {
            !scene
                .records_since(replica, start.at_ns)
                .filter(is_earlier)
                .any(|it| started_import(it) == Some(slots))
        })
    };
    // A master that has been promoted since did not pass the request on, but got it as a replica.
    let promotion =
        scene.records_until(master, record.at_ns).find(|it| matches!(it.event, Event::Promoted { .. }));
    scene
        .records_since(master, snapshot_ns.max(promotion.map_or(0, |it| it.at_ns)))
        .filter(is_earlier)
        .find(is_missed)
        .map(Mark::of)
}

/// The slots of the import, if the record is the start of one.
fn started_import(record: &Record) -> Option<&SlotSet> {
    match &record.event {
        Event::SlotMigration {
            mark: SlotMark::Importing, stage: SlotMigrationStage::Started, slots, ..
        } => Some(&slots.0),
        _ => None,
    }
}

fn is_caused_by_missing_key(error: &str) -> bool {
    ERRORS_OF_MISSING_KEYS.iter().any(|part| error.contains(part))
}

/// Whether a command has failed because of a value that the replica has, and not because it is malformed.
fn is_caused_by_old_value(command: &str, error: &str) -> bool {
    ERRORS_OF_OLD_VALUES.iter().any(|part| error.contains(part))
        || (COUNTING_COMMANDS.contains(&command) && error.contains(NO_INTEGER))
}

/// The newest event that `harm` recognises, that concerns the violation's slot, and that only some of its nodes have in
/// their history. Only a loss on the master's side leaves a replica with old values.
pub(super) fn find_cause(
    violation: &Violation,
    scene: Scene<'_>,
    harm: &dyn Fn(&Record) -> Option<Mark>,
) -> Option<Mark> {
    let mut needs_loss_of_master = false;
    let first_ns = match (violation.detail(), violation.detail::<Record>().map(|record| &record.event)) {
        (Some(Difference::Somewhere(at_ns)), _) => *at_ns,
        (_, Some(Event::ReplicationError { command, error, .. })) => {
            needs_loss_of_master = is_caused_by_old_value(command, error);
            let is_caused_by_key = is_caused_by_missing_key(error)
                || ERRORS_OF_SURPLUS_KEYS.iter().any(|part| error.contains(part));
            (needs_loss_of_master || is_caused_by_key).then_some(scene.now_ns)?
        }
        (None, _) if violation.slot.is_none() => return None,
        _ => scene.now_ns,
    };
    let times = std::iter::once(first_ns).chain(std::iter::repeat(scene.now_ns));
    let histories: Vec<Vec<&Record>> =
        violation.places.iter().zip(times).map(|(place, at_ns)| history(*place, at_ns, scene)).collect();
    let is_outside_slots = matches!(violation.detail(), Some(Difference::OutsideSlots));
    let reaches =
        |slots: &SlotSet| !is_outside_slots && violation.slot.is_none_or(|slot| slots.contains(slot));
    // The replica is the first place of its error.
    violation.places.iter().zip(&histories).skip(usize::from(needs_loss_of_master)).find_map(
        |(place, records)| {
            records.iter().find_map(|record| {
                let mark = harm(record).filter(|mark| mark.slots.as_ref().is_none_or(reaches))?;
                let is_shared =
                    histories.iter().all(|other| other.iter().any(|it| std::ptr::eq(*it, *record)));
                (!is_shared).then(|| mark.touching(*place))
            })
        },
    )
}

/// The records of the nodes that have held the data which a place had at a time, newest first.
fn history(place: Place, at_ns: u64, scene: Scene<'_>) -> Vec<&Record> {
    let mut holder = Some(place);
    let mut is_after_snapshot = false;
    let mut has_loaded = false;
    let mut records = Vec::new();
    for record in scene.facts.journal.since(0).skip_while(|record| record.at_ns > at_ns) {
        match record.event {
            _ if record.place != holder => (),
            Event::FullResync { .. } => is_after_snapshot = false,
            _ if is_after_snapshot => (),
            Event::ReplicationUp { full: true, master, .. } => {
                (holder, is_after_snapshot) = (scene.world.place_of(master), true);
            }
            // Only a snapshot restores the position in the stream (RB-4).
            Event::DataLoaded { from: DataSource::Snapshot, .. } => has_loaded = true,
            Event::Started { .. } if !std::mem::take(&mut has_loaded) => break,
            _ => records.push(record),
        }
    }
    records
}

#[cfg(test)]
pub(super) use tests::{differ, sync};

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    fn error(text: &str) -> Event {
        let master = Some(node(0));
        let slot = Some(Slot::FIRST);
        Event::ReplicationError { master, command: "restore".into(), slot, error: text.into() }
    }

    fn drop_first_slot(bench: &mut CheckBench) {
        bench.turn(Some(Place(0)), vec![moved(0, 1, 9, false), Event::KeysDropped { keys: 1 }]);
    }

    pub(crate) fn sync(bench: &mut CheckBench, replica: u32) {
        bench.event(0, Event::FullResync { offset: Offset(1) });
        bench.event(replica, full_sync(0, 1));
    }

    /// The findings of S14 after two nodes have marked a new offset, at which the second has more keys in these slots.
    pub(crate) fn differ(
        bench: &mut CheckBench,
        places: [u32; 2],
        slots: &[Slot],
    ) -> Vec<Option<&'static str>> {
        bench.advance(SECOND);
        let stream = ReplicationId([7; 5]);
        let offset = Offset(bench.world.now_ns.cast_signed());
        for (place, slots) in places.into_iter().zip([&[], slots]) {
            let view = &mut bench.world.places[place as usize].node;
            let data = DataDigest(slots.len() as u64);
            view.keys = slots.iter().map(|slot| (*slot, 1)).collect();
            view.data = Some(DataPoint { stream, offset, data });
            bench.event(place, Event::StreamMark { stream, offset, data });
        }
        bench.known("S14")
    }

    #[test]
    fn dv_58_an_import_explains_an_inline_command_only_if_the_replica_has_missed_its_start() {
        fn import(bench: &mut CheckBench, place: u32) {
            let mark = SlotMark::Importing;
            let stage = SlotMigrationStage::Started;
            let slots = rcsim_observe::MovedSlots(SlotSet::range(Slot::LAST, Slot::LAST));
            let first = Slot::LAST.number();
            bench.event(place, Event::SlotMigration { mark, other: node(2), slots, count: 1, first, stage });
            bench.advance(MS);
        }
        fn explain(version: Version, text: &str, history: fn(&mut CheckBench)) -> Vec<Option<&'static str>> {
            let mut bench = CheckBench::of_version(3, 3, version);
            history(&mut bench);
            let master = Some(node(0));
            let command = "".into();
            bench.event(3, Event::ReplicationError { master, command, slot: None, error: text.into() });
            bench.known("S28")
        }
        let valkey = Version::Valkey91;
        let inline = "invalid RESP";
        for text in [inline, "Protocol error (Master using the inline protocol. Desync?)"] {
            assert_eq!(explain(valkey, text, |bench| import(bench, 0)), [Some("X-60")]);
        }
        assert_eq!(explain(valkey, "Protocol error (invalid bulk length)", |bench| import(bench, 0)), [None]);
        assert_eq!(explain(Version::Redis8, inline, |bench| import(bench, 0)), [None]);
        assert_eq!(explain(valkey, inline, |bench| import(bench, 1)), [None]);
        let received = |bench: &mut CheckBench| {
            import(bench, 0);
            import(bench, 3);
        };
        assert_eq!(explain(valkey, inline, received), [None]);
        let promoted = |bench: &mut CheckBench| {
            import(bench, 0);
            let cause = PromotionCause::Election;
            let old_master = Some(node(3));
            bench.event(0, Event::Promoted { cause, old_master, epoch: rcsim_protocol::Epoch(9), slots: 1 });
        };
        assert_eq!(explain(valkey, inline, promoted), [None]);
        let synced = |bench: &mut CheckBench| {
            import(bench, 0);
            sync(bench, 3);
        };
        assert_eq!(explain(valkey, inline, synced), [None]);
    }

    #[test]
    fn so_11_a_dropped_slot_explains_only_itself_and_hides_no_later_difference() {
        let mut bench = CheckBench::new(3, 3);
        drop_first_slot(&mut bench);
        assert_eq!(differ(&mut bench, [0, 3], &[Slot::FIRST]), [Some("X-12")]);
        assert_eq!(differ(&mut bench, [0, 3], &[Slot::FIRST, Slot::LAST]), [Some("X-12"), None]);
        bench.event(3, error("BUSYKEY"));
        bench.event(3, error("ERR syntax error"));
        assert_eq!(bench.known("S28"), [Some("X-12"), None]);
    }

    #[test]
    fn so_11_a_drop_explains_the_errors_that_old_values_cause_until_a_full_sync() {
        fn explain(command: &str, text: &str, history: fn(&mut CheckBench)) -> Vec<Option<&'static str>> {
            let mut bench = CheckBench::new(3, 3);
            history(&mut bench);
            let master = Some(node(0));
            let command = command.into();
            bench.event(3, Event::ReplicationError { master, command, slot: None, error: text.into() });
            bench.known("S28")
        }
        let synced = |bench: &mut CheckBench| {
            drop_first_slot(bench);
            sync(bench, 3);
        };
        let no_integer = "value is not an integer or out of range";
        for (command, text) in [
            ("exec", "The ID specified in XADD is equal or smaller than the target stream top item"),
            ("xgroup|create", "BUSYGROUP Consumer Group name already exists"),
            ("hincrby", "hash value is not an integer"),
            ("incr", no_integer),
        ] {
            assert_eq!(explain(command, text, drop_first_slot), [Some("X-12")], "{text}");
            assert_eq!(explain(command, text, |_| ()), [None], "{text}");
            assert_eq!(explain(command, text, synced), [None], "{text}");
        }
        for (command, text) in [
            ("xadd", "The ID specified in XADD must be greater than 0-0"),
            ("pexpireat", no_integer),
            ("exec", no_integer),
        ] {
            assert_eq!(explain(command, text, drop_first_slot), [None], "{command}");
        }
    }

    /// The error of a binary, which has no slot.
    fn doubled_xadd() -> Event {
        let error = "The ID specified in XADD is equal or smaller than the target stream top item".into();
        Event::ReplicationError { master: Some(node(0)), command: "xadd".into(), slot: None, error }
    }

    #[test]
    fn so_11_a_drop_explains_an_error_without_a_slot_only_if_the_master_has_had_that_slot_again() {
        let opened = |slot, mark| Event::SlotOpened { slot, mark, other: node(1), cause: OpenCause::Command };
        let other_slot = slots_moved(moved_slots([9000]), (1, 9), (0, 10), BindCause::Claim, false);
        for (later, expected) in [
            (None, None),
            (Some((0, opened(Slot::FIRST, SlotMark::Importing))), Some("X-12")),
            (Some((0, opened(Slot::LAST, SlotMark::Importing))), None),
            (Some((2, opened(Slot::FIRST, SlotMark::Importing))), None),
            (Some((0, moved(1, 0, 10, false))), Some("X-12")),
            (Some((0, moved(1, 2, 10, false))), None),
            (Some((0, other_slot)), None),
        ] {
            let mut bench = CheckBench::new(3, 3);
            bench.event(0, opened(Slot::FIRST, SlotMark::Importing));
            bench.advance(MS);
            bench.world.places[0].node.peer_mut(node(0)).slots.remove(Slot::FIRST);
            drop_first_slot(&mut bench);
            bench.advance(MS);
            if let Some((place, event)) = &later {
                bench.event(*place, event.clone());
            }
            bench.event(3, doubled_xadd());
            assert_eq!(bench.known("S28"), [expected], "{later:?}");
        }
    }

    #[test]
    fn keys_that_only_the_replica_lacks_explain_no_error_of_an_old_value() {
        let flush = Event::SyncAborted { why: ReplicationDown::Lost, received: 10 };
        for (place, cause, expected) in [
            (3, error(UNREADABLE_PAYLOAD), None),
            (3, Event::KeyEvicted { key: b"k".as_slice().into() }, None),
            (3, flush.clone(), None),
            (0, flush, Some("EL-04")),
        ] {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[0].node.version = Version::Redis8;
            bench.restart(0);
            let settings = &mut bench.world.places[place as usize].node.settings;
            (settings.maxmemory, settings.replica_ignore_maxmemory) = (1, false);
            settings.repl_diskless_load = DisklessLoad::FlushDb;
            bench.event(place, cause.clone());
            bench.event(3, doubled_xadd());
            assert_eq!(bench.known("S28").last(), Some(&expected), "{cause:?}");
        }
    }

    #[test]
    fn a_full_sync_copies_a_drop_and_ends_the_difference_from_its_source() {
        let mut bench = CheckBench::new(3, 6);
        drop_first_slot(&mut bench);
        sync(&mut bench, 3);
        assert_eq!(differ(&mut bench, [3, 6], &[Slot::FIRST]), [Some("X-12")]);
        assert_eq!(differ(&mut bench, [0, 3], &[Slot::FIRST]), [Some("X-12"), None]);
    }

    #[test]
    fn rb_4_a_drop_outlasts_a_restart_only_in_a_snapshot() {
        for (from, expected) in [(DataSource::Snapshot, Some("X-12")), (DataSource::Log, None)] {
            let mut bench = CheckBench::new(3, 3);
            drop_first_slot(&mut bench);
            bench.restart(0);
            bench.event(0, Event::DataLoaded { from, keys: 0, cut: 0 });
            assert_eq!(differ(&mut bench, [0, 3], &[Slot::FIRST]), [expected]);
        }
    }

    #[test]
    fn dv_68_a_refused_key_explains_its_slot_if_the_replica_is_older() {
        for (version, expected) in [(Version::Redis8, Some("X-39")), (Version::Redis70, None)] {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[0].node.version = version;
            bench.restart(0);
            bench.event(3, error("ERR DUMP payload version or checksum are wrong"));
            assert_eq!(bench.known("S28"), [expected]);
            assert_eq!(differ(&mut bench, [3, 0], &[Slot::FIRST]), [expected]);
            assert_eq!(differ(&mut bench, [3, 0], &[Slot::FIRST, Slot::LAST]).last(), Some(&None));
        }
    }

    #[test]
    fn rp_21_a_flush_explains_all_slots_until_a_full_sync() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[3].node.settings.repl_diskless_load = DisklessLoad::FlushDb;
        bench.event(3, Event::SyncAborted { why: ReplicationDown::Lost, received: 10 });
        assert_eq!(differ(&mut bench, [3, 0], &[Slot::FIRST, Slot::LAST]), [Some("EL-04")]);
        ["BUSYKEY", "ERR syntax error"].into_iter().for_each(|text| bench.event(3, error(text)));
        assert_eq!(bench.known("S28"), [Some("EL-04"), None]);
        sync(&mut bench, 3);
        assert_eq!(differ(&mut bench, [3, 0], &[Slot::FIRST]), [Some("EL-04"), None]);
    }

    #[test]
    fn rp_32_a_binary_that_an_old_message_has_promoted_expires_keys_before_its_master() {
        // Node 3 follows node 0. Then node 2 announces that it replicates `named`.
        fn promote(version: Version, has_expired_keys: bool, named: u32) -> CheckBench {
            let mut bench = CheckBench::of_version(3, 3, version);
            bench.world.places[3].node.is_binary = true;
            bench.world.places[3].node.has_expired_keys = has_expired_keys;
            bench.event(3, demoted(0));
            bench.advance(MS);
            let cause = PromotionCause::Update;
            let old_master = Some(node(0));
            let promotion = Event::Promoted { cause, old_master, epoch: Epoch(2), slots: 0 };
            bench.turn(Some(Place(3)), vec![promotion, role_seen(2, Some(named))]);
            bench.advance(MS);
            bench
        }
        let affected = || promote(Version::Redis74, true, 3);
        let explain = |mut bench: CheckBench, places| differ(&mut bench, places, &[Slot::FIRST]);
        assert_eq!(explain(affected(), [3, 0]), [Some("X-61")]);
        assert_eq!(explain(affected(), [0, 3]), [Some("X-61")]);
        assert_eq!(explain(affected(), [4, 1]), [None], "other nodes differ");
        assert_eq!(explain(promote(Version::Redis74, true, 0), [3, 0]), [None], "another node is named");
        assert_eq!(explain(promote(Version::Redis74, false, 3), [3, 0]), [None], "no key has expired");
        assert_eq!(explain(promote(Version::Redis8, true, 3), [3, 0]), [None], "it skips the slot");
        for end in [demoted(0), Event::Started { node: node(3), fresh: false }] {
            let mut bench = affected();
            bench.event(3, end);
            assert_eq!(explain(bench, [3, 0]), [None]);
        }
        for (text, expected) in [("ERR no such key", Some("X-61")), ("BUSYKEY", None)] {
            let mut bench = affected();
            bench.event(3, error(text));
            assert_eq!(bench.known("S28"), [expected]);
        }
        let mut bench = affected();
        let stream = ReplicationId([7; 5]);
        let offset = Offset(9);
        for (place, data) in [(0, DataDigest(1)), (3, DataDigest(2))] {
            bench.world.places[place as usize].node.data = Some(DataPoint { stream, offset, data });
            bench.event(place, Event::StreamMark { stream, offset, data });
        }
        assert_eq!(bench.known("S14"), [None], "their functions differ");
    }

    #[test]
    fn ev_8_only_a_replica_that_obeys_maxmemory_may_run_out_of_it() {
        for (ignores, text, broken) in [(false, "OOM", 0), (true, "OOM", 1), (false, "ERR syntax error", 1)] {
            let mut bench = CheckBench::new(3, 3);
            let settings = &mut bench.world.places[3].node.settings;
            (settings.maxmemory, settings.replica_ignore_maxmemory) = (1, ignores);
            bench.event(3, error(text));
            assert_eq!((bench.broken("S28"), bench.exempted("S28").len()), (broken, 1 - broken));
        }
    }

    #[test]
    fn rp_24_a_cause_of_different_data_explains_a_wrong_count_only_in_its_own_shard() {
        for (name, event) in [
            ("X-12", None),
            ("X-39", Some(error(UNREADABLE_PAYLOAD))),
            ("EL-04", Some(Event::SyncAborted { why: ReplicationDown::Lost, received: 10 })),
            ("replica-obeys-maxmemory", Some(error("OOM"))),
        ] {
            let mut bench = CheckBench::new(3, 3);
            let settings = &mut bench.world.places[3].node.settings;
            (settings.maxmemory, settings.replica_ignore_maxmemory) = (1, false);
            settings.repl_diskless_load = DisklessLoad::FlushDb;
            if let Some(event) = event {
                bench.world.places[0].node.version = Version::Redis8;
                bench.restart(0);
                bench.event(3, event);
            } else {
                drop_first_slot(&mut bench);
            }
            bench.advance(SECOND);
            for master in [0, 1].map(Place) {
                let key = crate::ledger::tests::KEY;
                bench.world.values = [((master, key.into()), b"7".to_vec())].into();
                let write = operation((SECOND, SECOND), OperationKind::Set(7), OperationOutcome::Written);
                let write =
                    Operation { key: key.into(), answered_by: Some(master), replicas: Some(1), ..write };
                bench.checks.observe_operations(&[write], &bench.world);
            }
            bench.advance(0);
            let names = bench.exempted("S29").into_iter().map(Some).chain(bench.known("S29"));
            assert_eq!(Vec::from_iter(names), [Some(name), None]);
        }
    }
}
