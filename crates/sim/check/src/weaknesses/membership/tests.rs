//! Tests the detectors of membership from both sides.

use crate::testing::*;

type History = fn(&mut CheckBench);

const HANDSHAKE: NodeIx = NodeIx(50);

/// The weaknesses and exemptions after this history, if the second node lists the first, which does not list it. The
/// first node knows the third one only if it `is_told`.
fn explanations(version: Version, is_told: bool, until_s: u64, history: History) -> Vec<&'static str> {
    let mut bench = CheckBench::of_version(3, 0, version);
    bench.world.places[0].node.peers.remove(&node(1));
    if !is_told {
        bench.world.places[0].node.peers.remove(&node(2));
        bench.world.places[2].node.peers.remove(&node(0));
    }
    history(&mut bench);
    bench.advance(until_s * SECOND);
    let lister = bench.world.places[2].node.peers[&node(1)].clone();
    bench.world.places[0].node.peers.insert(node(1), lister);
    bench.advance(200 * SECOND);
    let known = bench.known("L10").into_iter().map(|it| it.unwrap_or("unexplained"));
    known.chain(bench.exempted("L10")).collect()
}

fn remove(bench: &mut CheckBench, place: u32, removed: u32, why: Departure) {
    bench.event(place, Event::NodeRemoved { node: node(removed), why });
}

/// The second node meets the first.
fn meet(bench: &mut CheckBench, meanwhile: &[(u32, Event)]) {
    bench.event(1, Event::NodeAdded { node: HANDSHAKE, how: Arrival::Meet });
    meanwhile.iter().for_each(|(place, event)| bench.event(*place, event.clone()));
    bench.event(1, Event::HandshakeCompleted { temporary: HANDSHAKE, node: node(0) });
}

fn power_loss_after(bench: &mut CheckBench, fsync: bool) {
    let added = Event::HandshakeCompleted { temporary: NodeIx(51), node: node(1) };
    meet(bench, &[(0, added), (0, Event::ConfigSaved { fsync }), (0, Event::PoweredOff)]);
    bench.restart(0);
}

fn introducer_dies(bench: &mut CheckBench, after_s: u64) {
    bench.event(2, Event::HandshakeCompleted { temporary: HANDSHAKE, node: node(0) });
    bench.advance(after_s * SECOND);
    bench.crash(2);
}

#[test]
fn a_broken_introduction_explains_only_a_node_that_no_peer_can_tell() {
    let cases: [(History, _); 5] = [
        (|bench| remove(bench, 0, 1, Departure::Forget), "HS-04"),
        (|bench| remove(bench, 0, 1, Departure::Reset), "reset"),
        (|bench| meet(bench, &[(1, Event::LinkDown { peer: HANDSHAKE, why: LinkDown::Broken })]), "HS-02"),
        (|bench| power_loss_after(bench, false), "HS-02"),
        (
            |bench| {
                bench.world.moved.insert(Place(0));
                bench.restart(0);
            },
            "lost-address",
        ),
    ];
    for (history, expected) in cases {
        assert_eq!(explanations(Version::Redis70, false, 100, history), [expected]);
        assert_eq!(explanations(Version::Redis70, true, 100, history), ["unexplained"], "{expected}");
    }
}

#[test]
fn an_event_that_broke_no_introduction_between_the_two_sides_explains_nothing() {
    let cases: [History; 6] = [
        |bench| remove(bench, 0, 77, Departure::Forget),
        |bench| remove(bench, 2, 0, Departure::Reset),
        |bench| meet(bench, &[]),
        |bench| meet(bench, &[(1, Event::LinkDown { peer: node(2), why: LinkDown::Broken })]),
        |bench| power_loss_after(bench, true),
        |bench| bench.crash(2),
    ];
    for (index, history) in cases.into_iter().enumerate() {
        assert_eq!(explanations(Version::Redis70, false, 100, history), ["unexplained"], "case {index}");
    }
}

#[test]
fn a_removal_at_a_third_node_explains_only_the_peers_of_that_node() {
    for (why, name) in [(Departure::Forget, "HS-04"), (Departure::Reset, "reset")] {
        for is_peer in [true, false] {
            let mut bench = CheckBench::new(3, 0);
            let strangers = [(0, 1), (2, 1), (0, 2), (2, 0)];
            for (place, other) in &strangers[..if is_peer { 2 } else { 4 }] {
                bench.world.places[*place].node.peers.remove(&node(*other));
            }
            remove(&mut bench, 2, 1, why);
            bench.advance(200 * SECOND);
            let (explained, left): (Vec<_>, Vec<_>) =
                bench.known("L10").into_iter().partition(Option::is_some);
            assert!(explained.into_iter().flatten().chain(bench.exempted("L10")).any(|it| it == name));
            assert_eq!(left.len(), usize::from(!is_peer), "{name}");
        }
    }
}

#[test]
fn an_introducer_explains_only_if_it_died_before_it_had_time_to_gossip() {
    assert_eq!(explanations(Version::Redis70, false, 100, |bench| introducer_dies(bench, 1)), ["HS-02"]);
    assert!(
        !explanations(Version::Redis70, false, 100, |bench| introducer_dies(bench, 60)).contains(&"HS-02")
    );
}

#[test]
fn gs_14_a_ban_and_dv_9_a_repeated_meet_explain_a_limited_time() {
    for (until_s, expected) in [(62, "HS-04"), (70, "unexplained")] {
        let forget: History = |bench| remove(bench, 0, 1, Departure::Forget);
        assert_eq!(explanations(Version::Redis70, true, until_s, forget), [expected]);
    }
    for (until_s, expected) in [(30, "meet-is-repeated"), (60, "unexplained")] {
        assert_eq!(explanations(Version::Valkey91, false, until_s, |bench| meet(bench, &[])), [expected]);
    }
}

#[test]
fn dv_9_a_release_that_repeats_a_lost_meet_is_excused_only_for_the_other_half_handshakes() {
    fn run_valkey_8_0(bench: &mut CheckBench) -> &mut CheckBench {
        bench.world.places[1].node.series = Some(rcsim_protocol::Series::of_server("Valkey", "8.0.1"));
        bench.restart(1);
        bench
    }
    const BREAK: Event = Event::LinkDown { peer: HANDSHAKE, why: LinkDown::Broken };
    let cases: [(History, _); 2] = [
        (|bench| power_loss_after(run_valkey_8_0(bench), false), "HS-02"),
        (|bench| meet(run_valkey_8_0(bench), &[(1, BREAK)]), "unexplained"),
    ];
    for (history, expected) in cases {
        assert_eq!(explanations(Version::Valkey81, false, 100, history), [expected]);
    }
}
