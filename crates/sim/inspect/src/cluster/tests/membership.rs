//! The events of handshakes, links and nodes that leave the table.

use rcsim_observe::reason::{Arrival, Departure, LinkDown};

use super::*;

/// B is in a handshake with the temporary ID E.
fn meeting() -> Bench {
    let mut bench = Bench::member(B);
    let events = bench.command("CLUSTER MEET 10.0.0.5 6379").set(&["E handshake - 0"]).run();
    assert_eq!(events, [Event::NodeAdded { node: E, how: Arrival::Meet }]);
    bench.connect(E);
    bench
}

#[test]
fn a_handshake_ends_in_one_of_three_ways() {
    let end = |answering: Option<NodeIx>, table: &[&str]| {
        let mut bench = meeting();
        if let Some(node) = answering {
            let pong = bench.heartbeat(node, &[]);
            bench.read(E, &pong);
        }
        bench.set(table).run()
    };
    assert_eq!(end(Some(F), &["E", "F master - 0"]), [Event::HandshakeCompleted { temporary: E, node: F }]);
    assert_eq!(end(Some(A), &["E"]), [Event::NodeRemoved { node: E, why: Departure::AlreadyKnown }]);
    assert_eq!(end(None, &["E"]), [Event::NodeRemoved { node: E, why: Departure::HandshakeTimeout }]);
}

#[test]
fn the_end_of_a_handshake_is_not_guessed_if_packets_are_unreadable() {
    let mut bench = meeting();
    bench.output(Output::Send(link(E), b"a packet of another format".to_vec())).run();
    assert_eq!(bench.set(&["E", "F master - 0"]).wait(5000).run(), []);
    assert!(bench.is_blind_to(Observable::Event(EventKind::NodeRemoved)));
}

#[test]
fn a_receiver_is_blind_only_after_it_has_read_a_whole_packet_of_another_format() {
    let signature = 0;
    let version = 9;
    let kind = 13;
    for (changed_byte, unread, is_blind) in
        [(version, 0, true), (version, 1, false), (signature, 0, false), (kind, 0, false)]
    {
        let mut bench = meeting();
        let pong = bench.heartbeat(F, &[]);
        let mut bytes = encode(&pong, &bench.registry);
        bytes[changed_byte] = 99;
        bench.output(Output::Read(link(E), bytes.len() as u64 - unread));
        bench.server.push(Input::Data(link(E), bytes));
        let events = bench.set(&["E", "F master - 0"]).wait(5000).run();
        assert_eq!(
            bench.is_blind_to(Observable::Event(EventKind::NodeAdded)),
            is_blind,
            "byte {changed_byte}"
        );
        assert_eq!(
            events.contains(&Event::NodeAdded { node: F, how: Arrival::Gossip }),
            !is_blind,
            "{events:?}"
        );
    }
}

#[test]
fn a_handshake_completes_on_a_link_that_was_taken_for_an_entry_which_has_lost_its_address() {
    for (entry, is_completed) in [("D slave,noaddr A 1", true), ("D slave A 1", false)] {
        let mut bench = meeting();
        bench.set(&[entry]).wait(5000).run();
        let pong = bench.heartbeat(F, &[]);
        let events = bench.read(D, &pong).set(&["E", "F master - 0"]).wait(5000).run();
        assert_eq!(
            events.contains(&Event::HandshakeCompleted { temporary: E, node: F }),
            is_completed,
            "{events:?}"
        );
    }
}

#[test]
fn a_handshake_completes_on_a_link_that_was_taken_for_an_entry_which_is_gone() {
    let mut bench = meeting();
    bench.set(&["D"]).wait(5000).run();
    let pong = bench.heartbeat(F, &[]);
    let events = bench.read(D, &pong).set(&["E", "F master - 0"]).wait(5000).run();
    assert!(events.contains(&Event::HandshakeCompleted { temporary: E, node: F }), "{events:?}");
}

#[test]
fn the_sender_of_a_meet_is_added_before_the_nodes_of_its_gossip() {
    let mut bench = Bench::member(B);
    let meet = bench.message(F, 3, Body::Meet(Heartbeat::default()));
    let events = bench.read(A, &meet).set(&["E master - 0", "F handshake - 0"]).run();
    let added = |node, how| Event::NodeAdded { node, how };
    assert_eq!(events, [added(F, Arrival::MetBy), added(E, Arrival::Gossip)]);
}

#[test]
fn another_id_at_an_address_is_a_mismatch() {
    let mut bench = Bench::member(B);
    let pong = bench.heartbeat(F, &[]);
    let events = bench.read(D, &pong).output(Output::Close(link(D))).set(&["D slave,noaddr A 1"]).run();
    let link_down = Event::LinkDown { peer: D, why: LinkDown::IdMismatch };
    assert_eq!(events, [link_down, Event::IdMismatch { expected: D, got: F }]);
}

#[test]
fn of_two_links_to_one_address_the_one_that_stays_belongs_to_the_node_that_answers() {
    // E answers on both connections, and the server closes the one that it opened for F.
    for (kept, closed) in [(E, F), (F, E)] {
        for order in [[kept, closed], [closed, kept]] {
            let mut bench = Bench::member(B);
            bench.set(&["E slave A 1", "F slave A 1"]).wait(5000).run();
            bench.connect(E).connect(F).run();
            let pong = bench.heartbeat(E, &[]);
            for connection in order {
                bench.read(connection, &pong);
                if connection == closed {
                    bench.output(Output::Close(link(closed))).set(&["F slave,noaddr A 1"]).wait(5000);
                }
                bench.run();
            }
            let links = [E, F].map(|peer| bench.view().peer(peer).unwrap().link);
            assert_eq!(links, [true, false], "{kept:?} stays, in the order {order:?}");
            let events = bench.output(Output::Close(link(kept))).run();
            assert_eq!(events, [Event::LinkDown { peer: E, why: LinkDown::Stale }]);
        }
    }
}

#[test]
fn a_link_is_broken_only_if_the_other_end_ended_it() {
    let mut bench = Bench::member(B);
    bench.server.push(Input::EndOfStream(link(A)));
    let events = bench.output(Output::Close(link(A))).output(Output::Close(link(C))).run();
    let down = |peer, why| Event::LinkDown { peer, why };
    assert_eq!(events, [down(A, LinkDown::Broken), down(C, LinkDown::Stale)]);
    assert_eq!([A, D].map(|peer| bench.view().peer(peer).unwrap().link), [false, true]);
}

#[test]
fn gossip_about_a_forgotten_node_is_reported_while_the_ban_lasts() {
    let mut bench = Bench::member(B);
    let events = bench.command(&format!("CLUSTER FORGET {}", id(D))).set(&["D"]).run();
    assert_eq!(events, [Event::NodeRemoved { node: D, why: Departure::Forget }]);
    assert_eq!(bench.read_heartbeat(A, &[D]).run(), [Event::GossipBanned { node: D }]);
    assert_eq!(bench.wait(61_000).read_heartbeat(A, &[D]).run(), []);
}
