//! Accidents of the cluster bus: a node that hears itself, addresses that are names, and states in which the process dies.
//! All of it was seen on a running 7.0.15.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use rcsim_node::{BusInput, Effect, Input};
use rcsim_observe::Event;
use rcsim_observe::reason::ExitCause;
use rcsim_protocol::bus::{Body, GossipEntry, Header, Heartbeat, Message};
use rcsim_protocol::{AddressIx, Card, Epoch, NodeFlags, NodeIx, Offset, Reply, Settings, Slot, SlotSet};

use super::commands::plain_header;
use super::support::{Bench, IDS};

const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// A message comes in on a new link.
fn receive(node: &mut Bench, sender: NodeIx, epoch: u64, slots: SlotSet, body: Body) {
    let header =
        Header { sender, config_epoch: Epoch(epoch), offset: Offset(0), slots, ..plain_header(node) };
    let link = node.node.accept_link(LOCALHOST, LOCALHOST, node.now_ms);
    node.input(Input::Bus(link, BusInput::Received(Arc::new(Message { header, body }))));
}

pub(super) fn slots(first: u16, last: u16) -> SlotSet {
    SlotSet::range(Slot::new(first).expect("a slot"), Slot::new(last).expect("a slot"))
}

/// With three masters two words are a majority: mine, and mine.
#[test]
fn gs_8_a_node_that_met_itself_takes_its_own_word_for_a_second_one() {
    let mut node = Bench::formed(0);
    let me = node.node.me();
    let suspect = node.member(1);
    while !node.node.observed().is_flagged(suspect, NodeFlags::PFAIL) {
        node.tick_after(100);
    }
    let card = Card { node: suspect, address: AddressIx::BLANK, flags: NodeFlags::MASTER | NodeFlags::PFAIL };
    let entry = GossipEntry { card: node.registry.card(card), ping_sent: 0, pong_received: 0 };
    let heartbeat = Heartbeat { gossip: [entry].into_iter().collect(), hostname: None, extensions: None };
    receive(&mut node, me, 1, slots(0, 5460), Body::Meet(heartbeat));
    assert!(node.told(&Event::Fail { subject: suspect, reports: 1, own_vote: true, needed: 2 }));
    assert_eq!(node.ask(&format!("CLUSTER COUNT-FAILURE-REPORTS {}", IDS[1])), Reply::Integer(1));
}

#[test]
fn so_9_a_replica_without_a_master_dies_when_a_node_claims_free_slots() {
    let config = format!(
        "{} 127.0.0.1:1@2 myself,slave - 0 0 1 connected\n{} 127.0.0.1:3@4 master - 0 0 2 connected 0-5\n",
        IDS[0], IDS[1]
    );
    let mut node = Bench::boot(Settings::default(), Some(config.as_bytes())).expect("a good file");
    let claimant = node.member(1);
    receive(&mut node, claimant, 2, slots(0, 5), Body::Ping(Heartbeat::default()));
    assert_eq!(node.exit(), None, "nothing new");
    receive(&mut node, claimant, 2, slots(0, 9), Body::Ping(Heartbeat::default()));
    assert_eq!(node.exit(), Some(ExitCause::ReplicaWithoutMaster));
}

#[test]
fn cm_21_a_replica_that_was_given_slots_dies_of_replicate() {
    let mut node = Bench::formed(3);
    node.ask("CLUSTER DELSLOTS 0");
    assert_eq!(node.ask("CLUSTER ADDSLOTS 0"), Reply::ok());
    node.try_ask(&format!("CLUSTER REPLICATE {}", IDS[0]));
    assert_eq!(node.exit(), Some(ExitCause::ReplicaWithSlots));
}

#[test]
fn cf_13_a_node_announces_any_text_and_is_reached_if_that_is_a_host() {
    let mut node = Bench::formed(0);
    node.ask("CONFIG SET cluster-announce-ip redis-1.example");
    assert!(node.config().contains(&format!("{} redis-1.example:22170@32170 myself", IDS[0])));
    node.ask(&format!("CONFIG SET cluster-announce-ip {}", "x".repeat(60)));
    assert!(node.config().contains(&format!("{} {}:22170@32170 myself", IDS[0], "x".repeat(45))), "46 bytes");

    let file = |host: &str| {
        let lines = format!(
            "{} :1@2 myself,master - 0 0 1 connected\n{} {host}:3@4 master - 0 0 2 connected\n",
            IDS[0], IDS[1]
        );
        let mut node = Bench::boot(Settings::default(), Some(lines.as_bytes())).expect("a good file");
        node.registry.set_host_names([("redis-2".to_owned(), IpAddr::V4(Ipv4Addr::new(10, 0, 0, 2)))].into());
        node.tick_after(100);
        let connect = |effect: &Effect| match effect {
            Effect::Connect(_, to) => Some(to.to_string()),
            _ => None,
        };
        node.effects.iter().find_map(connect)
    };
    assert_eq!((file("redis-2").as_deref(), file("redis-3")), (Some("10.0.0.2:4"), None));
}

#[test]
fn cm_18_ports_are_cut_down_to_32_bits_before_they_are_checked() {
    let mut node = Bench::boot(Settings::default(), None).expect("a new node");
    for port in ["70000", "60000", "0", "-5", "9223372036854775807"] {
        let text = format!("ERR Invalid node address specified: 127.0.0.1:{port}");
        assert_eq!(node.ask(&format!("CLUSTER MEET 127.0.0.1 {port}")), Reply::error(text));
    }
    assert_eq!(node.ask("CLUSTER MEET 127.0.0.1 4294974296"), Reply::ok());
    let shown = node.ask("CLUSTER NODES").to_string();
    let line =
        shown.lines().find(|line| line.contains("127.0.0.1:7000@17000 handshake")).expect("a handshake");
    let id = line.split(' ').next().expect("an id");
    assert_eq!(node.ask(&format!("CLUSTER REPLICAS {id}")), Reply::Array(vec![]), "CM-11");
}

#[test]
fn cm_8_a_node_without_an_address_is_shown_without_a_port() {
    let lines = format!(
        "{} :1@2 myself,master - 0 0 1 connected\n{} :0@0 master,noaddr - 0 0 2 disconnected 6-9\n",
        IDS[0], IDS[1]
    );
    let mut node = Bench::boot(Settings::default(), Some(lines.as_bytes())).expect("a good file");
    let shown = node.ask("CLUSTER SHARDS").to_string();
    let entry = format!("id={} ip= endpoint= role=master replication-offset=0 health=online", IDS[1]);
    assert!(shown.contains(&entry), "{shown}");
}

/// Found by the differential.
#[test]
fn a_waiting_reader_takes_the_id_of_xsetid_for_a_new_entry_when_a_group_is_destroyed() {
    let mut node = super::data::master();
    let reader = node.connect(5);
    node.ask("XGROUP CREATE s g $ MKSTREAM");
    assert_eq!(node.try_ask_as(reader, "XREAD BLOCK 0 STREAMS s $"), None);
    node.ask("XSETID s 500");
    assert_eq!(node.replies_to(reader), []);
    node.ask("XGROUP DESTROY s g");
    assert_eq!(node.replies_to(reader).iter().map(ToString::to_string).collect::<Vec<_>>(), ["[[s []]]"]);
}
