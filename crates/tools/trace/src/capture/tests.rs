//! Small connections, written as a capture and read back with libraries.

use std::net::{Ipv4Addr, SocketAddr};

use etherparse::{SlicedPacket, TransportSlice};
use pcap_file::pcap::PcapReader;
use rcsim_observe::{WireAction, WireConnection, WireEvent};

use super::file::CaptureFile;
use super::tcp::TcpConnections;
use super::*;

const CLIENT: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 7);
const NODE: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);

fn event(at_ms: u64, generation: u32, by_opener: bool, action: WireAction) -> WireEvent {
    let connection = WireConnection {
        slot: 3,
        generation,
        opener: SocketAddr::new(CLIENT.into(), 40_000),
        acceptor: SocketAddr::new(NODE.into(), 6379),
    };
    WireEvent { at_ns: at_ms * 1_000_000, connection, by_opener, action }
}

/// The packets of these events as a line each, read back from the file: time, sender, flags, payload. Sequence numbers are
/// checked on the way: each packet goes on where the last one of its sender ended, and acknowledges no more than was sent.
fn packets(events: &[WireEvent]) -> Vec<String> {
    let mut bytes = Vec::new();
    let mut file = CaptureFile::begin(&mut bytes, TraceFormat::Pcap, &BTreeMap::new()).expect("a vector");
    let mut connections = TcpConnections::default();
    let mut sink = |packet: &tcp::TcpPacket<'_>| file.packet(packet);
    for event in events {
        connections.take(event, &mut sink).expect("a vector");
    }
    connections.acknowledge_until(u64::MAX, &mut sink).expect("a vector");
    drop(file);
    let mut reader = PcapReader::new(&bytes[..]).expect("a capture");
    let mut lines = Vec::new();
    let mut sent = BTreeMap::new();
    while let Some(packet) = reader.next_packet() {
        let packet = packet.expect("a packet");
        let sliced = SlicedPacket::from_ip(packet.data()).expect("an IP packet");
        let Some(TransportSlice::Tcp(tcp)) = &sliced.transport else { panic!("it is no TCP: {sliced:?}") };
        let from = tcp.source_port();
        let payload = tcp.payload();
        let known = *sent.entry(from).or_insert(tcp.sequence_number());
        let is_new = tcp.syn() || tcp.sequence_number() == known;
        let length = payload.len() as u32 + u32::from(tcp.syn()) + u32::from(tcp.fin());
        let next = tcp.sequence_number().wrapping_add(length);
        sent.insert(from, if is_new { next } else { known });
        if tcp.ack() && !tcp.rst() {
            let other = if from == 6379 { 40_000 } else { 6379 };
            let ahead = sent[&other].wrapping_sub(tcp.acknowledgment_number());
            assert!(ahead < 1 << 31, "bytes are acknowledged that were not sent");
        }
        let flags = [(tcp.syn(), "SYN"), (tcp.fin(), "FIN"), (tcp.rst(), "RST"), (tcp.ack(), "ACK")];
        let flags: Vec<&str> =
            flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| flag).collect();
        let again = if is_new { "" } else { " again" };
        let text = String::from_utf8_lossy(payload);
        let line = format!("{} {from} {}{again} {text}", packet.timestamp().as_millis(), flags.join(","));
        lines.push(line.trim_end().to_owned());
    }
    lines
}

fn send(text: &str) -> WireAction {
    WireAction::Send(text.as_bytes().to_vec())
}

#[test]
fn a_connection_has_its_handshake_and_acknowledges_what_arrived() {
    let events = [
        event(0, 0, true, WireAction::Syn),
        event(1, 0, false, WireAction::SynAck),
        event(2, 0, true, WireAction::Established),
        event(2, 0, true, send("PING")),
        event(3, 0, false, WireAction::Receive),
        event(4, 0, false, send("PONG")),
        event(5, 0, true, WireAction::Receive),
        event(90, 0, true, WireAction::Fin),
        event(91, 0, false, WireAction::Receive),
    ];
    assert_eq!(
        packets(&events),
        [
            "0 40000 SYN",
            "1 6379 SYN,ACK",
            "2 40000 ACK",
            "2 40000 ACK PING",
            "4 6379 ACK PONG",
            "45 40000 ACK",
            "90 40000 FIN,ACK",
            "91 6379 FIN,ACK",
            "91 40000 ACK",
        ]
    );
}

#[test]
fn what_is_cut_off_is_sent_again() {
    let events = [
        event(0, 0, true, send("a")),
        event(1, 0, true, send("b")),
        event(200, 0, true, WireAction::Retransmit { all: false }),
        event(600, 0, true, WireAction::Retransmit { all: true }),
        event(601, 0, false, WireAction::Receive),
        event(602, 0, false, WireAction::Receive),
    ];
    let sent = packets(&events).split_off(3);
    assert_eq!(
        sent,
        [
            "0 40000 ACK a",
            "1 40000 ACK b",
            "200 40000 ACK again a",
            "600 40000 ACK again a",
            "600 40000 ACK again b",
            "641 6379 ACK",
        ]
    );
}

#[test]
fn a_closed_port_refuses_and_the_next_connection_begins_anew() {
    let events = [
        event(0, 0, true, WireAction::Syn),
        event(1, 0, false, WireAction::Reset),
        event(5, 1, true, WireAction::Syn),
        event(6, 1, false, WireAction::SynAck),
    ];
    assert_eq!(packets(&events), ["0 40000 SYN", "1 6379 RST,ACK", "5 40000 SYN", "6 6379 SYN,ACK"]);
}
