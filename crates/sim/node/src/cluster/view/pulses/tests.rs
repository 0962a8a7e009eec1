//! Checks that pulses behave like plain timestamps (ND-9, GS-9, CR-6).

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use rcsim_protocol::CardIx;
use rcsim_protocol::bus::{Gossip, GossipEntry};

use super::*;

const NOW: i64 = 1_795_348_832_000;
const HOUR: i64 = 3_600_000;
const ME: NodeIx = NodeIx(0);
const OTHER: NodeIx = NodeIx(1);
/// Enough nodes for more than two chunks of the cron's scan.
const NODES: u32 = 40;

fn pulses(now_ms: i64) -> Pulses {
    let mut pulses = Pulses::new(now_ms);
    for node in (0..NODES).map(NodeIx) {
        pulses.add_node(node);
        pulses.set_time(node, now_ms);
        pulses.mark_fast_path(node, || 0);
    }
    pulses
}

/// A gossip section with a node's short entry; empty if the node needs the slow path.
fn gossip_about(node: NodeIx, pulses: &Pulses) -> Gossip {
    let mut gossip = Gossip::default();
    gossip.restart(pulses.origin());
    gossip.push_short(1, pulses.compact_gossip_entries()(node).map(|entry| (entry, true)).into_iter());
    gossip
}

/// Gossips a PONG time of the other node to `pulses`, and returns whether the fast path handled the entry.
fn gossip_pong(pulses: &mut Pulses, time: i64, latest: i64, unheard: Option<NodeIx>) -> bool {
    let gossip = gossip_about(OTHER, &self::pulses(time));
    let mut entries = gossip.iter();
    assert_eq!(gossip.len(), 1);
    pulses.adopt_pong_times(&mut entries, latest, unheard);
    entries.next().is_none()
}

fn due(pulses: &mut Pulses, me: NodeIx, before: i64) -> Vec<NodeIx> {
    let mut found = Vec::new();
    if pulses.may_have_due_nodes(me, before) {
        pulses.find_due_nodes(me, before, &mut found);
    }
    found
}

#[test]
fn a_pulse_is_as_small_as_large_clusters_need_it() {
    assert_eq!(size_of::<Pulse>(), 1);
}

#[test]
fn gs_9_a_younger_time_is_adopted_if_it_is_not_of_the_future_and_no_ping_is_pending() {
    let mut pulses = pulses(NOW + 300);
    let latest = NOW + 1_500;
    for (time, is_plain) in
        [(NOW - 100 * HOUR, true), (NOW + 999, true), (NOW + 2_000, false), (2 * NOW, false)]
    {
        assert_eq!((gossip_pong(&mut pulses, time, latest, None), pulses.time(OTHER)), (is_plain, NOW + 300));
    }
    assert!(!gossip_pong(&mut pulses, NOW + 1_000, latest, Some(OTHER)) && pulses.time(OTHER) == NOW + 300);
    pulses.set_ping(OTHER, NOW + 400);
    assert!(gossip_pong(&mut pulses, NOW + 1_000, latest, None) && pulses.time(OTHER) == NOW + 300);
    pulses.set_ping(OTHER, 0);
    assert!(gossip_pong(&mut pulses, NOW + 1_200, latest, None) && pulses.time(OTHER) == NOW + 1_000);
    assert!(gossip_pong(&mut pulses, NOW + 7_200, i64::MAX, None) && pulses.time(OTHER) == NOW + 7_000);
    pulses.mark_watched(OTHER, true, 0);
    assert!(!gossip_pong(&mut pulses, NOW - HOUR, latest, None) && pulses.time(OTHER) == NOW + 7_000);
    pulses.remove_node(OTHER);
    assert!(!gossip_pong(&mut pulses, NOW, latest, None));
}

#[test]
fn cr_6_the_silent_and_the_marked_are_due_beginning_behind_myself() {
    let mut pulses = pulses(NOW + 1_000);
    let last = NodeIx(NODES - 1);
    pulses.set_time(OTHER, NOW + 7);
    assert_eq!(due(&mut pulses, ME, NOW + 7), []);
    assert_eq!(due(&mut pulses, ME, NOW + 8), [OTHER]);
    pulses.set_ping(OTHER, NOW + 9);
    pulses.mark_watched(last, true, 0);
    assert_eq!(due(&mut pulses, NodeIx(2), NOW), [last, OTHER]);
    pulses.remove_node(OTHER);
    assert_eq!((due(&mut pulses, last, NOW + 1_000), pulses.knows(OTHER)), (vec![], false));
}

/// Generates times in ms: nearby, at the limits of a pulse's range, far away, and outside gossip's range.
fn time() -> impl Strategy<Value = i64> {
    let around = |span: i64| (-span..span).prop_map(|offset| NOW + offset);
    prop_oneof![
        20 => around(3_000),
        20 => around(70_000),
        1 => around(10_000 * HOUR),
        1 => -5_000..5_000i64,
        1 => (-70_000..70_000i64).prop_map(|offset| (1000 << 32) + offset),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(18), ..ProptestConfig::default() })]

    #[test]
    fn nd_9_times_are_exact_however_far_apart(
        changes in prop::collection::vec((1..NODES, time(), prop::option::of(time()), 0..4u8, time()), 1..30),
    ) {
        let (mut pulses, mut records) = (pulses(NOW), vec![(NOW, 0, false); NODES as usize]);
        for (node, pong, ping, watch, before) in changes {
            let (node, ping, is_watched) = (NodeIx(node), ping.unwrap_or(0), watch == 0);
            records[node.index()] = (pong, ping, is_watched);
            pulses.set_time(node, pong);
            pulses.set_ping(node, ping);
            pulses.mark_watched(node, is_watched, ping);
            let due = due(&mut pulses, ME, before);
            for (node, &(pong, ping, is_watched)) in (0..).map(NodeIx).zip(&records).skip(1) {
                prop_assert_eq!(pulses.time(node), pong);
                prop_assert!(due.contains(&node) || (ping == 0 && pong >= before && !is_watched), "{node:?} is due");
                let entry = GossipEntry { card: CardIx::usual(node), ping_sent: seconds(ping), pong_received: seconds(pong) };
                prop_assert!(gossip_about(node, &pulses).iter().all(|short| short == entry && !is_watched));
                pulses.mark_fast_path(node, || ping);
            }
        }
    }
}
