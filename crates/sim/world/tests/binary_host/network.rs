//! Connections between binaries, and between a binary and the model.

use rcsim_process_api::{Input, Output, SocketError, SocketId};
use rcsim_protocol::bus::MessageKind;

use super::scripted_binary::{MS, ScriptedBinary, finish, listen, run, start};

const OPENED: SocketId = SocketId::Opened(1);
const ACCEPTED: SocketId = SocketId::Accepted(1);

fn connect_to_n2(port: u16) -> (u64, Output) {
    (100, Output::Connect(OPENED, ([10, 0, 0, 2], port).into()))
}

fn send(at_ms: u64, socket: SocketId, bytes: &[u8]) -> (u64, Output) {
    (at_ms, Output::Send(socket, bytes.to_vec()))
}

/// A cluster bus packet that has only a length and a type; the model cannot read it.
fn packet(kind: MessageKind) -> Vec<u8> {
    let mut packet = [&b"RCmb"[..], &2_256_u32.to_be_bytes(), &[0, 0, 0, 0, 0, kind as u8]].concat();
    packet.resize(2_256, 0);
    packet
}

#[test]
fn binaries_exchange_their_original_bytes_and_see_the_end_of_the_stream() {
    let n1 = ScriptedBinary::new([vec![connect_to_n2(6379), send(200, OPENED, b"\xffno RESP")]]);
    let n2 =
        ScriptedBinary::new([vec![listen(6379), send(300, ACCEPTED, b"?"), (300, Output::Close(ACCEPTED))]]);
    run(&[&n1, &n2], "");
    assert_eq!(n2.received(ACCEPTED), [b"\xffno RESP"]);
    assert_eq!(n1.received(OPENED), [b"?"]);
    assert_eq!(n1.time_of(|input| *input == Input::EndOfStream(OPENED)) / (10 * MS), 30);
}

#[test]
fn the_bytes_between_binaries_are_part_of_the_fingerprint() {
    let [one, other] = [b"a", b"b"].map(|bytes| {
        let n1 = ScriptedBinary::new([vec![connect_to_n2(6379), send(200, OPENED, bytes)]]);
        let mut engine = start(&[&n1, &ScriptedBinary::new([vec![listen(6379)]])], "", "");
        engine.run_until(rcsim_engine::Nanos::from_secs(1));
        engine.fingerprint()
    });
    assert_ne!(one, other);
}

#[test]
fn a_closed_port_refuses_and_a_fault_resets() {
    let reset = r#"{ "at": "1s", "network": { "between": ["n1", "n2"], "reset": true }, "for": "5ms" }"#;
    for (port, error, at_ms) in [(1, SocketError::Refused, 100), (6379, SocketError::Reset, 980)] {
        let n1 = ScriptedBinary::new([vec![connect_to_n2(port)]]);
        run(&[&n1, &ScriptedBinary::new([vec![listen(6379)]])], reset);
        assert!(n1.time_of(|input| *input == Input::Failed(OPENED, error)).abs_diff(at_ms * MS) < 25 * MS);
    }
}

#[test]
fn bus_packets_are_framed_so_that_a_fault_drops_only_its_type() {
    let bytes = [MessageKind::Ping, MessageKind::Fail, MessageKind::Pong].map(packet).concat();
    let (first, rest) = bytes.split_at(3_000);
    let n1 =
        ScriptedBinary::new([vec![connect_to_n2(16379), send(200, OPENED, first), send(300, OPENED, rest)]]);
    let n2 = ScriptedBinary::new([vec![listen(16379)]]);
    let drop = r#"{ "at": "1ms", "network": { "between": ["n1", "n2"], "drop": ["fail"] }, "for": "5s" }"#;
    let mut engine = start(&[&n1, &n2], "", &format!(r#", "timeline": [{drop}]"#));
    engine.parts().0.record_details(rcsim_observe::DetailKinds { packets: true, ..Default::default() });
    let mut world = finish(engine);
    assert_eq!(n2.received(ACCEPTED), [MessageKind::Ping, MessageKind::Pong].map(packet));
    let packets: Vec<_> = world.take_packets().iter().map(|it| (it.kind, it.arrives_ns.is_some())).collect();
    assert_eq!(packets, [(MessageKind::Ping, true), (MessageKind::Fail, false), (MessageKind::Pong, true)]);
    assert_eq!(world.message_count(), 3);
}

#[test]
fn a_send_buffer_gets_room_only_when_the_peer_has_taken_the_bytes() {
    let full = send(200, OPENED, &vec![0; 4 << 20]);
    let n1 = ScriptedBinary::new([vec![connect_to_n2(6379), full, (200, Output::SendBufferFull(OPENED))]]);
    run(&[&n1, &ScriptedBinary::new([vec![listen(6379)]])], r#"{ "at": "3s", "crash": "n2" }"#);
    let room_ns = n1.time_of(|input| matches!(input, Input::SendBufferRoom(OPENED, _)));
    assert!((2_900 * MS..3_100 * MS).contains(&room_ns), "{room_ns}");
}

#[test]
fn the_model_answers_a_command_that_a_binary_sends_in_pieces() {
    let pieces = [send(200, OPENED, b"*2\r\n$4\r\nECHO\r\n$2"), send(300, OPENED, b"\r\nhi\r\n")];
    let n1 = ScriptedBinary::new([[connect_to_n2(6379)].into_iter().chain(pieces).collect()]);
    run(&[&n1], "");
    assert_eq!(n1.received(OPENED), [b"$2\r\nhi\r\n"]);
}

#[test]
fn anything_that_the_model_cannot_take_ends_the_run_with_an_error() {
    for (port, bytes, cause) in [
        (16379, packet(MessageKind::Ping), "n2 runs the model of redis-8, which cannot read what"),
        (6379, b"CLUSTER SYNCSLOTS ESTABLISH\r\n".to_vec(), "an atomic slot migration between a binary and"),
    ] {
        let n1 = ScriptedBinary::new([vec![connect_to_n2(port), send(200, OPENED, &bytes)]]);
        let error = run(&[&n1], "").binaries().error().expect("the run fails").to_string();
        assert!(error.contains(cause), "{error}");
    }
}
