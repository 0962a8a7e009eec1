//! Tests of writes whose slot has no serving node at the end of the run.

use rcsim_observe::{BlindSpot, NoService};

use super::*;

impl LedgerBench {
    fn kill(&mut self, at_ns: u64, place: u32) {
        self.event(at_ns, place, Event::Crashed);
    }

    /// The writes that no client can read: their number, the reason, and the places that have them.
    fn unreachable(&self) -> Vec<(u64, NoService, Vec<u32>)> {
        let places = |places: &[Place]| places.iter().map(|place| place.0).collect();
        let groups = self.ledger.unreachable();
        groups.iter().map(|group| (group.writes, group.why, places(&group.copies))).collect()
    }

    fn stores(&mut self, place: u32, value: &str) {
        let disk = self.world.stored.entry(Place(place)).or_default();
        disk.insert(KEY.as_bytes().to_vec(), value.as_bytes().to_vec());
    }
}

#[test]
fn what_a_dead_owner_has_on_its_disk_is_unreachable_and_the_rest_is_lost() {
    let mut desk = LedgerBench::new();
    (1..=3).for_each(|value| desk.set(value * SECOND, value));
    desk.stores(0, "2");
    [3, 0].into_iter().for_each(|place| desk.kill(4 * SECOND, place));
    assert_eq!(desk.end(9 * SECOND), [(3, "no-copy-left")]);
    assert_eq!(
        desk.unreachable(),
        [(1, NoService::OwnerDown, vec![0])],
        "the first one was replaced by the second"
    );
    assert!(desk.findings().is_empty());
    desk.holds(0, "2");
    desk.event(10 * SECOND, 0, Event::Started { node: node(0), fresh: false });
    assert_eq!(desk.end(11 * SECOND).len(), 1);
    assert_eq!(desk.unreachable(), [], "it serves them again");
}

#[test]
fn a_replica_that_has_not_taken_over_keeps_what_it_has() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.set(2 * SECOND, 2);
    desk.holds(3, "1");
    desk.kill(3 * SECOND, 0);
    assert_eq!(desk.end(4 * SECOND), [(2, "no-copy-left")]);
    assert_eq!(desk.unreachable(), [(1, NoService::OwnerDown, vec![3])]);
}

#[test]
fn lw_8_a_new_process_in_the_place_of_a_master_wipes_the_copy_of_its_replica() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.holds(3, "1");
    desk.kill(2 * SECOND, 0);
    // A new node without slots runs there now.
    desk.world.places[0].node.release_slots();
    desk.event(3 * SECOND, 0, Event::Started { node: node(0), fresh: true });
    assert_eq!(desk.end(3 * SECOND), []);
    assert_eq!(desk.unreachable(), [(1, NoService::NoOwner, vec![3])]);
    desk.world.values.clear();
    let up = full_sync(0, 9);
    desk.event(4 * SECOND, 3, up);
    assert_eq!(desk.end(9 * SECOND), [(1, "full-resync")]);
    assert_eq!(desk.unreachable(), []);
}

#[test]
fn st_5_an_owner_that_sees_the_cluster_down_does_not_serve() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.holds(0, "1");
    desk.world.places[0].node.state_ok = false;
    assert_eq!(desk.end(9 * SECOND), []);
    assert_eq!(desk.unreachable(), [(1, NoService::ClusterDown, vec![0])]);
    desk.world.places[0].node.settings.cluster_allow_reads_when_down = true;
    assert_eq!(desk.end(9 * SECOND), []);
    assert_eq!(desk.unreachable(), []);
}

#[test]
fn rd_8_a_key_behind_an_ask_to_a_node_that_does_not_import_is_unreachable() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.holds(1, "1");
    desk.world.places[0].node.migrating.insert(Slot::FIRST, node(1));
    assert_eq!(desk.end(9 * SECOND), []);
    assert_eq!(desk.unreachable(), [(1, NoService::HalfMoved, vec![1])]);
    desk.world.places[1].node.importing.insert(Slot::FIRST, node(0));
    assert_eq!(desk.end(9 * SECOND), []);
    assert_eq!(desk.unreachable(), []);
}

#[test]
fn a_write_is_not_lost_while_a_disk_that_may_have_it_cannot_be_read() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    [3, 0].into_iter().for_each(|place| desk.kill(4 * SECOND, place));
    desk.world.unreadable_disks.push(Place(0));
    assert_eq!(desk.end(9 * SECOND), []);
    assert_eq!(desk.ledger.unreadable_disks().collect::<Vec<_>>(), [Place(0)]);
    desk.world.unreadable_disks.clear();
    assert_eq!(desk.end(9 * SECOND), [(1, "no-copy-left")]);
}

#[test]
fn an_unknown_eviction_counts_after_its_process_has_died() {
    for (blind_spots, losses) in [(vec![], 1), (vec![BlindSpot::event(EventKind::KeyEvicted, "")], 0)] {
        let mut desk = LedgerBench::new();
        desk.set(SECOND, 1);
        desk.kill(2 * SECOND, 3);
        desk.world.places[3].node.blind_spots = blind_spots;
        assert_eq!(desk.end(3 * SECOND).len(), losses);
    }
}

#[test]
fn a_missing_key_is_no_loss_if_the_keys_or_the_evictions_of_its_owner_are_unknown() {
    let hidden = [BlindSpot::fact(Fact::Keys, ""), BlindSpot::event(EventKind::KeyEvicted, "")];
    for (blind_spots, losses) in [(&hidden[..0], 1), (&hidden[..1], 0), (&hidden[1..], 0)] {
        let mut desk = LedgerBench::new();
        desk.set(SECOND, 1);
        desk.world.places[0].node.blind_spots = blind_spots.to_vec();
        assert_eq!(desk.end(2 * SECOND).len(), losses, "{blind_spots:?}");
    }
}
