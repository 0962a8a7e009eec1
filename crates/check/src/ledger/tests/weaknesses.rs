//! Tests of lost writes that a known weakness explains.

use rcsim_protocol::Version;

use super::*;

#[test]
fn w_x_39_explains_only_the_loss_of_a_key_that_was_migrated() {
    let known_as = |is_at_source: bool| {
        let mut desk = LedgerBench::new();
        let slot = key_slot(KEY.as_bytes());
        desk.world.everywhere(|view| view.version = Version::Redis8);
        desk.world.places[3].node.version = Version::Redis70;
        desk.world.places[1].node.keys.insert(slot, 1);
        desk.set(SECOND, 1);
        desk.holds(0, "1");
        if is_at_source {
            desk.holds(1, "1");
        }
        desk.event(2 * SECOND, 0, Event::KeyArrived { slot });
        desk.failed_over(3 * SECOND, (3, 0), ManualFailoverKind::Default, Epoch(9));
        desk.end(4 * SECOND);
        desk.ledger.findings().iter().map(|finding| finding.known_as).collect::<Vec<_>>()
    };
    assert_eq!(known_as(true), [Some(known::REFUSED_KEYS)]);
    assert_eq!(known_as(false), [None], "another key of the slot has arrived");
}
