//! What nodes of later versions believe, save and send where that differs from 7.0.15. All of it was seen on real servers
//! (`cargo xtask lockstep`).

use std::sync::Arc;

use rcsim_node::{BusInput, Effect, Input};
use rcsim_observe::Event;
use rcsim_protocol::bus::{Body, Extensions, Header, Heartbeat, Message};
use rcsim_protocol::{Epoch, NodeFlags, NodeId, Reply, SlotSet, Version};

use super::accidents::slots;
use super::commands::plain_header;
use super::following::{from_master, stream};
use super::support::{Bench, IDS, LOCALHOST};

/// A PING of a member, with these claims.
fn ping(node: &mut Bench, from: usize, master: Option<usize>, epoch: u64, slots: SlotSet) {
    let header = Header {
        sender: node.member(from),
        master: master.map(|master| node.member(master)),
        flags: if master.is_some() { NodeFlags::SLAVE } else { NodeFlags::MASTER },
        config_epoch: Epoch(epoch),
        slots,
        extensions: true,
        ..plain_header(node)
    };
    node.receive(from, Message { header, body: Body::Ping(Heartbeat::default()) });
}

/// The line of CLUSTER NODES about a member: its flags, its master and its slots.
fn believed(node: &mut Bench, member: usize) -> String {
    let nodes = node.ask("CLUSTER NODES").to_string();
    let line = nodes.lines().find(|line| line.starts_with(IDS[member])).expect("a known node");
    let words: Vec<&str> = line.split(' ').collect();
    let master =
        IDS.iter().position(|id| *id == words[3]).map_or("-".to_owned(), |master| master.to_string());
    format!("{} {master} {}", words[2], words[8..].join(" ")).trim_end().to_owned()
}

#[test]
fn dv_25_published_messages_have_a_short_header_for_nodes_that_understand_it() {
    for (version, is_short) in [(Version::Redis8, false), (Version::Valkey81, true)] {
        let mut node = Bench::formed_as(0, version);
        node.ask("PUBLISH news hello");
        let sent: Vec<(bool, u32)> =
            node.sent().iter().map(|(_, message)| (message.header.is_short, message.wire_len())).collect();
        assert_eq!(sent, [(is_short, if is_short { 33 } else { 2273 }); 5], "{version}");
        // One that no longer says so gets whole headers again.
        ping(&mut node, 1, None, 2, slots(5461, 10922));
        node.ask("PUBLISH news hello");
        let short = node.sent().iter().filter(|(_, message)| message.header.is_short).count();
        assert_eq!(short, if is_short { 4 } else { 0 }, "{version}");
    }
}

#[test]
fn dv_25_a_short_message_is_delivered_but_must_not_be_the_first_one_on_a_link() {
    let mut node = Bench::formed_as(0, Version::Valkey91);
    let listener = node.connect(2);
    node.try_ask_as(listener, "SUBSCRIBE news");
    let nobody = node.registry.node(NodeId::NOBODY);
    let message = Message {
        header: Header::short(nobody),
        body: Body::Publish(b"news"[..].into(), b"hello"[..].into()),
    };
    node.receive(1, message.clone());
    assert_eq!(node.replies_to(listener)[0].to_string(), "[message news hello]");
    let link = node.node.accept_link(LOCALHOST, LOCALHOST, node.now_ms);
    node.input(Input::Bus(link, BusInput::Received(Arc::new(message))));
    assert!(node.replies_to(listener).is_empty());
    assert!(node.effects.iter().any(|effect| matches!(effect, Effect::Close(closed) if *closed == link)));
}

/// A heartbeat of Redis 8 with the secret of its cluster.
fn tell_secret(node: &mut Bench, secret: Option<NodeId>) {
    let extensions = Extensions { secret, ..Extensions::default() };
    let heartbeat = Heartbeat { extensions: Some(Box::new(extensions)), ..Heartbeat::default() };
    let header = Header { extensions: true, slots: slots(5461, 10922), ..plain_header(node) };
    node.receive(1, Message { header, body: Body::Pong(heartbeat) });
}

#[test]
fn dv_2_valkey_sends_clients_to_the_secret_of_redis_8() {
    let secret: NodeId = IDS[5].parse().expect("40 hex digits");
    let mut node = Bench::formed_as(0, Version::Valkey91);
    tell_secret(&mut node, Some(secret));
    let moved = format!("{secret}:22171");
    assert!(node.ask("CLUSTER NODES").to_string().contains(&format!("{} {moved}@32171", IDS[1])));
    assert!(node.ask("CLUSTER SLOTS").to_string().contains(&secret.to_string()));
    assert!(
        node.config().contains(&format!("{} 127.0.0.1:22171@32171,,client-ipv4={secret},tls-port=0", IDS[1]))
    );
    tell_secret(&mut node, None);
    assert!(!node.ask("CLUSTER NODES").to_string().contains(&moved), "as soon as it is not told any more");
}

#[test]
fn dv_2_the_smallest_secret_becomes_that_of_all_nodes_of_redis_8() {
    let mut node = Bench::formed_as(0, Version::Redis8);
    let told = |node: &mut Bench| {
        ping(node, 1, None, 2, slots(5461, 10922));
        let sent = node.sent().into_iter().find_map(|(_, message)| message.heartbeat().cloned());
        sent.and_then(|heartbeat| heartbeat.extensions).and_then(|extensions| extensions.secret)
    };
    let before = told(&mut node).expect("a secret");
    tell_secret(&mut node, Some(NodeId::from_bytes([b'z'; 40])));
    assert_eq!(told(&mut node), Some(before));
    tell_secret(&mut node, Some(NodeId::from_bytes([b'!'; 40])));
    assert_eq!(told(&mut node), Some(NodeId::from_bytes([b'!'; 40])));
}

#[test]
fn dv_8_a_demoted_master_names_its_successor() {
    let all = "5461-10922";
    for (version, epoch, old, successor) in [
        (Version::Redis70, 2, "slave 3", "slave 1"),
        (Version::Redis8, 7, "slave 3", "master - 5461-10922"),
        (Version::Redis8, 1, "slave 3 5461-10922", "slave 1"),
        (Version::Valkey81, 7, "slave 3 5461-10922", "master -"),
        (Version::Valkey91, 7, "slave 3", "master - 5461-10922"),
        (Version::Valkey91, 1, "master - 5461-10922", "slave 1"),
    ] {
        let mut node = Bench::formed_as(0, version);
        assert_eq!(believed(&mut node, 1), format!("master - {all}"));
        ping(&mut node, 1, Some(3), epoch, slots(5461, 10922));
        assert_eq!(
            (believed(&mut node, 1), believed(&mut node, 3)),
            (old.into(), successor.into()),
            "{version}"
        );
    }
}

/// The id of the shard of a member, in nodes.conf.
fn shard(node: &Bench, member: usize) -> String {
    let config = node.config();
    let line = config.lines().find(|line| line.starts_with(IDS[member])).expect("a known node");
    let shard = line.split_once("shard-id=").expect("a shard").1;
    shard.split([' ', ',']).next().expect("an id").to_owned()
}

#[test]
fn dv_77_replicas_in_a_ring_keep_their_shards() {
    for version in [Version::Valkey81, Version::Valkey90, Version::Valkey91] {
        // The result must not depend on how many nodes there are.
        for forgotten in [None, Some(5)] {
            let mut node = Bench::formed_as(0, version);
            if let Some(forgotten) = forgotten {
                node.ask(&format!("CLUSTER FORGET {}", IDS[forgotten]));
            }
            let other = NodeId::from_bytes([b'7'; 40]);
            let extensions = Extensions { shard: Some(other), ..Extensions::default() };
            let heartbeat = Heartbeat { extensions: Some(Box::new(extensions)), ..Heartbeat::default() };
            let header = Header { extensions: true, slots: slots(5461, 10922), ..plain_header(&node) };
            node.receive(1, Message { header, body: Body::Pong(heartbeat) });
            assert_ne!(shard(&node, 3), other.to_string(), "its replica has not heard of it");
            ping(&mut node, 1, Some(3), 7, SlotSet::empty());
            assert_eq!(believed(&mut node, 1), "slave 3", "{version}");
            assert_eq!(believed(&mut node, 3), "slave 1", "{version}");
            assert_eq!(shard(&node, 1), other.to_string(), "{version} without {forgotten:?}");
        }
    }
}

#[test]
fn dv_43_a_candidate_with_old_claims_is_told_their_owner() {
    for (version, is_told) in
        [(Version::Valkey81, false), (Version::Valkey90, true), (Version::Valkey91, true)]
    {
        let mut node = Bench::formed_as(0, version);
        let header = Header {
            sender: node.member(3),
            master: Some(node.member(1)),
            flags: NodeFlags::SLAVE,
            current_epoch: Epoch(9),
            config_epoch: Epoch(1),
            slots: slots(5461, 10922),
            force_ack: true,
            ..plain_header(&node)
        };
        node.receive(3, Message { header, body: Body::AuthRequest });
        let owner = node.member(1);
        let sent = node.sent();
        let told = sent
            .iter()
            .any(|(_, message)| matches!(&message.body, Body::Update(update) if update.node == owner));
        assert_eq!(told, is_told, "{version}");
    }
}

#[test]
fn dv_22_a_replica_that_owns_a_slot_does_not_follow_an_empty_master_of_its_shard() {
    let mut node = Bench::formed_as(3, Version::Valkey90);
    node.ask("CONFIG SET cluster-allow-replica-migration no");
    ping(&mut node, 2, None, 7, slots(5461, 16383));
    node.ask("CLUSTER DELSLOTS 0");
    assert_eq!(node.ask("CLUSTER ADDSLOTS 0"), Reply::ok());
    let shard = shard(&node, 3).parse().ok();
    // Its first packet tells that it belongs to my shard.
    for _ in 0..2 {
        let heartbeat = Heartbeat {
            extensions: Some(Box::new(Extensions { shard, ..Extensions::default() })),
            ..Heartbeat::default()
        };
        let sender = node.member(0);
        let config_epoch = Epoch(9);
        let header = Header { sender, config_epoch, extensions: true, ..plain_header(&node) };
        node.receive(0, Message { header, body: Body::Ping(heartbeat) });
        assert!(!node.effects.iter().any(|effect| matches!(effect, Effect::Exit(_))));
    }
    assert_eq!(believed(&mut node, 3), "myself,slave 1 0");
}

#[test]
fn dv_2_a_stranger_gets_no_extensions_from_redis() {
    for version in [Version::Redis74, Version::Redis8] {
        let mut node = Bench::formed_as(0, version);
        let link = node.node.accept_link(LOCALHOST, LOCALHOST, node.now_ms);
        let sender = node.registry.node(NodeId::from_bytes([b'z'; 40]));
        let header = Header { sender, ..plain_header(&node) };
        let message = Message { header, body: Body::Ping(Heartbeat::default()) };
        node.input(Input::Bus(link, BusInput::Received(Arc::new(message))));
        assert_eq!(node.sent()[0].1.heartbeat().expect("a PONG").extensions, None, "{version}");
    }
}

#[test]
fn dv_48_valkey_asks_for_the_votes_of_a_manual_failover_in_the_turn_that_schedules_it() {
    for (version, is_prompt) in [(Version::Redis8, false), (Version::Valkey81, true)] {
        let mut node = Bench::formed_as(3, version);
        node.ask("CLUSTER FAILOVER");
        // One packet brings the offset of the paused master, and an epoch that is saved at the end of this turn.
        let header =
            Header { paused: true, config_epoch: Epoch(7), slots: slots(5461, 10922), ..plain_header(&node) };
        node.receive(1, Message { header, body: Body::Ping(Heartbeat::default()) });
        let steps = node.effects.iter().filter_map(|effect| match effect {
            Effect::Event(Event::ElectionScheduled { .. }) => Some("scheduled"),
            Effect::Event(Event::ElectionStarted { .. }) => Some("asked"),
            Effect::Event(Event::ConfigSaved { .. }) => Some("saved"),
            _ => None,
        });
        let expected = ["scheduled", if is_prompt { "asked" } else { "saved" }];
        assert_eq!(steps.take(2).collect::<Vec<_>>(), expected, "{version}");
    }
}

#[test]
fn dv_102_the_demotion_of_another_master_is_synced() {
    for (version, is_synced) in
        [(Version::Valkey81, false), (Version::Valkey90, true), (Version::Valkey91, true)]
    {
        let mut node = Bench::formed_as(0, version);
        ping(&mut node, 1, Some(2), 7, SlotSet::empty());
        assert_eq!(node.saved(), Some(is_synced), "{version}");
    }
}

#[test]
fn dv_10_a_replica_that_leaves_a_demoted_master_syncs_nodes_conf() {
    for version in [Version::Valkey81, Version::Valkey90, Version::Valkey91] {
        let mut replica = Bench::formed_as(3, version);
        ping(&mut replica, 1, Some(2), 7, SlotSet::empty());
        assert_eq!(replica.saved(), Some(true), "{version}");
        assert_eq!(believed(&mut replica, 3), "myself,slave 2", "{version}");
    }
}

#[test]
fn dv_125_a_new_hostname_is_saved() {
    for (version, saved) in
        [(Version::Redis70, None), (Version::Redis74, Some(false)), (Version::Valkey91, Some(false))]
    {
        let mut node = Bench::formed_as(0, version);
        node.ask("CONFIG SET cluster-announce-hostname db-1");
        assert_eq!(node.saved(), saved, "{version}");
    }
}

#[test]
fn dv_30_slot_stats_of_redis_counts_only_keys_while_the_other_counters_are_on() {
    let mut node = Bench::formed_as(0, Version::Redis8);
    assert_eq!(node.ask("CONFIG SET cluster-slot-stats-enabled yes"), Reply::ok());
    assert!(node.ask("CLUSTER SLOT-STATS SLOTSRANGE 0 0").to_string().contains("key-count"));
    assert!(node.ask("CLUSTER SLOT-STATS ORDERBY cpu-usec").to_string().contains("simulat"));
}

#[test]
fn dv_30_slot_stats_of_valkey_counts_the_bytes_of_a_slot_until_its_owner_changes() {
    let mut node = Bench::formed_as(0, Version::Valkey91);
    let bytes = |node: &mut Bench| {
        let text = node.ask("CLUSTER SLOT-STATS SLOTSRANGE 5061 5061").to_string();
        let numbers = text.split(|letter: char| !letter.is_ascii_digit()).filter(|word| !word.is_empty());
        numbers.skip(3).collect::<Vec<_>>().join(" ")
    };
    node.ask("CONFIG SET cluster-slot-stats-enabled yes");
    node.ask("GET bar");
    assert_eq!(bytes(&mut node), "22 5");
    for command in ["MULTI", "GET bar", "EXEC"] {
        node.ask(command);
    }
    assert_eq!(bytes(&mut node), "73 14");
    node.ask("CLUSTER DELSLOTS 5061");
    node.ask("CLUSTER ADDSLOTS 5061");
    assert_eq!(bytes(&mut node), "0 0");
}

#[test]
fn dv_30_a_replica_counts_the_commands_of_its_master_for_their_slot() {
    let mut replica = Bench::formed_as(5, Version::Valkey91);
    replica.ask("CONFIG SET cluster-slot-stats-enabled yes");
    from_master(&mut replica, stream(&["SET bar v"]));
    let stats = replica.ask("CLUSTER SLOT-STATS SLOTSRANGE 5061 5061").to_string();
    let numbers = stats.split(|letter: char| !letter.is_ascii_digit()).filter(|word| !word.is_empty());
    assert_eq!(numbers.collect::<Vec<_>>(), ["5061", "1", "0", "29", "0"], "{stats}");
}

#[test]
fn dv_127_debug_drops_all_packets_closes_their_links_and_keeps_links_closed() {
    let mut node = Bench::formed_with(0, Version::Valkey91, |_| {});
    for switch in [
        "DROP-CLUSTER-PACKET-FILTER -2",
        "CLOSE-CLUSTER-LINK-ON-PACKET-DROP 1",
        "DISABLE-CLUSTER-RECONNECTION 1",
    ] {
        assert_eq!(node.ask(&format!("DEBUG {switch}")), Reply::ok());
    }
    ping(&mut node, 1, None, 2, slots(5461, 10922));
    assert!(node.sent().is_empty() && node.effects.iter().any(|effect| matches!(effect, Effect::Close(_))));
    let connects = |node: &mut Bench| {
        node.tick_after(100);
        node.effects.iter().any(|effect| matches!(effect, Effect::Connect(..)))
    };
    node.ask(&format!("DEBUG CLUSTERLINK KILL TO {}", IDS[1]));
    assert!(!connects(&mut node));
    node.ask("DEBUG DISABLE-CLUSTER-RECONNECTION 0");
    assert!(connects(&mut node));
    assert!(Bench::formed_as(0, Version::Redis8).ask("DEBUG DISABLE-CLUSTER-RECONNECTION 1").is_error());
}

#[test]
fn dv_127_valkey_9_refuses_to_kill_the_links_to_itself() {
    let refusal = Reply::err("Cannot free cluster link(s) to myself");
    for (version, direction, expected) in [
        (Version::Valkey90, "ALL", &refusal),
        (Version::Valkey91, "TO", &refusal),
        (Version::Valkey91, "sideways", &refusal),
        (Version::Redis74, "FROM", &Reply::ok()),
        (Version::Redis8, "ALL", &Reply::ok()),
    ] {
        let reply =
            Bench::formed_as(0, version).ask(&format!("DEBUG CLUSTERLINK KILL {direction} {}", IDS[0]));
        assert_eq!(&reply, expected, "{version}");
    }
}
