//! Tests of writes during migrations, and of nodes that were replaced or came back with other data.

use super::*;

#[test]
fn rd_8_a_key_of_an_open_slot_may_be_where_ask_leads_to() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.holds(1, "1");
    desk.world.places[0].node.migrating.insert(Slot::FIRST, node(1));
    assert_eq!(desk.end(9 * SECOND), [], "nobody is told that it is not there");
    desk.world.places[1].node.importing.insert(Slot::FIRST, node(0));
    assert_eq!(desk.end(9 * SECOND), []);
    desk.holds(1, "0");
    assert_eq!(desk.end(9 * SECOND).len(), 1, "the other end has it, and not with that value");
}

#[test]
fn rd_8_what_had_not_moved_is_lost_with_the_data_of_the_source() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.holds(0, "1");
    desk.open_slot(2 * SECOND);
    desk.event(3 * SECOND, 0, Event::Crashed);
    desk.world.values.clear();
    desk.event(4 * SECOND, 0, Event::Started { node: node(0), fresh: false });
    assert_eq!(desk.end(9 * SECOND), [(1, "empty-successor")]);
}

#[test]
fn mig_10_the_successor_of_the_source_lacks_the_keys_at_the_target() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.holds(0, "1");
    desk.open_import(2 * SECOND);
    desk.world.values.clear();
    desk.holds(1, "1");
    desk.event(3 * SECOND, 0, Event::Crashed);
    desk.promoted(8 * SECOND, PromotionCause::Election);
    assert_eq!(desk.end(9 * SECOND), [(1, "migration")]);
}

#[test]
fn mig_10_keys_at_the_successor_of_the_target_are_unreachable() {
    let end = |keeper: u32, last_master| {
        let mut desk = LedgerBench::new();
        desk.set(SECOND, 1);
        desk.open_slot(2 * SECOND);
        desk.holds(1, "1");
        desk.event(2 * SECOND, 1, Event::KeyArrived { slot: Slot::FIRST });
        desk.event(2 * SECOND, 0, Event::KeysMigrated { slot: Slot::FIRST, left: 1, stay: 0 });
        desk.holds(keeper, "1");
        desk.world.places[4].node.lead(node(4));
        desk.world.values.remove(&(Place(1), KEY.as_bytes().to_vec()));
        desk.event(3 * SECOND, 1, Event::Crashed);
        desk.event(4 * SECOND, 4, promoted(PromotionCause::Election, 1, 9));
        desk.world.places[0].node.migrating.clear();
        desk.event(5 * SECOND, 5, promoted(PromotionCause::Election, last_master, 9));
        desk.end(9 * SECOND)
    };
    assert_eq!(end(4, 2), [(1, "migration")]);
    assert_eq!(end(5, 2), [(1, "unknown")], "a master that has nothing to do with the move explains nothing");
}

#[test]
fn mig_10_a_target_that_was_replaced_and_starts_again_is_not_asked() {
    let end = |old_master| {
        let mut desk = LedgerBench::new();
        desk.set(SECOND, 1);
        desk.holds(0, "1");
        desk.open_slot(2 * SECOND);
        desk.world.values.clear();
        desk.holds(4, "1");
        desk.event(3 * SECOND, 1, Event::Crashed);
        desk.event(4 * SECOND, 4, promoted(PromotionCause::Election, old_master, 9));
        desk.event(5 * SECOND, 1, Event::Started { node: node(1), fresh: false });
        desk.ledger.losses().len()
    };
    assert_eq!(end(1), 0, "its successor has it, and it will hear of it");
    assert_eq!(end(2), 1);
}

#[test]
fn a_later_write_without_an_answer_that_comes_back_takes_the_loss_off() {
    let end = |survivor: &str| {
        let mut desk = LedgerBench::new();
        desk.set(SECOND, 1);
        desk.acknowledge(2 * SECOND, 0, OperationKind::Set(2), OperationOutcome::Unknown);
        desk.event(3 * SECOND, 0, Event::Started { node: node(0), fresh: false });
        let noticed = desk.ledger.losses().len();
        desk.holds(0, survivor);
        (noticed, desk.end(9 * SECOND).len())
    };
    assert_eq!(end("2"), (1, 0), "the key was somewhere else, and neither of the two was lost");
    assert_eq!(end("3"), (1, 1), "what was written since tells nothing");
}

#[test]
fn mg_5_what_a_migrate_took_away_is_missed_at_once_whatever_is_written_later() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.event(2 * SECOND, 0, Event::KeysMigrated { slot: Slot::FIRST, left: 0, stay: 1 });
    desk.set(3 * SECOND, 2);
    desk.holds(0, "2");
    assert_eq!(desk.end(9 * SECOND), [(1, "unknown")]);
}

#[test]
fn mf_8_a_write_that_a_forced_failover_lost_is_not_blamed_on_the_next_default_one() {
    let lost = |is_known_before: bool| {
        let mut desk = LedgerBench::new();
        if is_known_before {
            desk.set(SECOND, 1);
            desk.holds(3, "1");
        }
        desk.failed_over(2 * SECOND, (3, 0), ManualFailoverKind::Force, 9);
        if !is_known_before {
            // The old master acknowledged it, and the reply to WAIT came after the promotion.
            desk.set(2 * SECOND + 1, 1);
        }
        desk.event(3 * SECOND, 3, Event::FullResync { offset: Offset(0) });
        desk.event(3 * SECOND, 0, full_sync(3, 0));
        desk.failed_over(3 * SECOND, (0, 3), ManualFailoverKind::Default, 10);
        (desk.end(4 * SECOND), desk.findings().len())
    };
    assert_eq!(lost(false), (vec![(1, "forced-failover")], 0));
    assert_eq!(lost(true), (vec![(1, "manual-failover")], 1), "it had survived the first failover");
}

#[test]
fn lw_4_a_master_that_serves_again_proves_nothing_by_what_it_acknowledged_before() {
    let lost = |kind: OperationKind, outcome: OperationOutcome| {
        let mut desk = LedgerBench::new();
        desk.failed_over(2 * SECOND, (3, 0), ManualFailoverKind::Force, 9);
        // Both masters returned the same count, or removed the same element.
        desk.acknowledge(2 * SECOND + 1, 0, kind.clone(), outcome.clone());
        desk.acknowledge(2 * SECOND + 2, 3, kind, outcome);
        desk.holds(0, "1");
        desk.event(3 * SECOND, 3, Event::FullResync { offset: Offset(0) });
        desk.event(3 * SECOND, 0, full_sync(3, 0));
        desk.failed_over(3 * SECOND, (0, 3), ManualFailoverKind::Default, 10);
        (desk.end(4 * SECOND), desk.ledger.losses()[0].acknowledged_by)
    };
    let forced = |value| (vec![(value, "forced-failover")], Some(Place(0)));
    assert_eq!(lost(OperationKind::Increment, OperationOutcome::Counted(1)), forced(1));
    assert_eq!(lost(OperationKind::Pop, OperationOutcome::Read(Some(7))), forced(7));
}
