//! Compares the fast path for heartbeats (`routine`) with the full processing of a packet.

use rcsim_protocol::bus::{Body, Extensions, GossipEntry, Heartbeat, Message, MessageKind};
use rcsim_protocol::{AddressIx, Card, Epoch, NodeAddress, NodeFlags, NodeId, NodeIx, Offset, Slot};

use crate::cluster::debug::PacketFilter;
use crate::cluster::fake::{MASTERS, Network, REPLICAS, SIBLING, TIMEOUT_MS, all_members, all_versions, ip};

/// Makes a heartbeat, or its receiver, differ from a quiet cluster.
type Deviation = fn(&mut Message, &mut Network, NodeIx);

const DEVIATIONS: &[Deviation] = &[
    |_, _, _| {},
    |message, network, _| message.header = network.message(REPLICAS[2], Body::MfStart).header,
    |message, network, _| {
        message.header.address = network.registry.address(NodeAddress::new(ip(SIBLING), 7000))
    },
    |message, network, to| message.header.address = network[to].cluster.address(message.header.sender),
    |message, _, _| message.header.current_epoch = Epoch(4),
    |message, network, to| network[to].cluster.view.peer_mut(to).config_epoch = message.header.config_epoch,
    |message, _, _| message.header.config_epoch = Epoch(4),
    |message, _, _| message.header.offset = Offset(200),
    |message, _, _| _ = message.header.slots.insert(Slot::LAST),
    |message, _, _| message.header.master = None,
    |message, _, _| message.header.master = Some(MASTERS[2]),
    |message, _, _| message.header.flags |= NodeFlags::NOFAILOVER,
    |message, _, _| message.header.flags |= NodeFlags::MASTER_FAILED | NodeFlags::LIGHT_PUBLISH,
    |message, _, _| message.header.extensions ^= true,
    |message, _, _| message.body = Body::Meet(Heartbeat::default()),
    |message, network, to| {
        message.header.paused = true;
        _ = network.command(to, "FAILOVER");
    },
    |message, network, to| {
        let address = network[to].cluster.address(MASTERS[2]);
        let card = network.registry.card(Card { node: MASTERS[2], address, flags: NodeFlags::PFAIL });
        body(message).gossip = [GossipEntry { card, ping_sent: 0, pong_received: 0 }].into_iter().collect();
    },
    |message, _, _| body(message).hostname = Some("other".into()),
    |message, network, _| {
        let (id, forgotten) =
            (Some(NodeId::from_random([0, 0, 9])), vec![(network.registry.id(REPLICAS[2]), 60)]);
        body(message).extensions =
            Some(Box::new(Extensions { shard: id, forgotten, secret: id, names: None }));
    },
    |message, network, to| network[to].cluster.debug.filter = PacketFilter::Kind(message.kind()),
    |message, network, to| network[to].cluster.view.set_flags(message.header.sender, NodeFlags::PFAIL, true),
    |_, network, to| network[to].cluster.view.set_address(to, AddressIx::BLANK),
];

fn body(message: &mut Message) -> &mut Heartbeat {
    let kind = message.kind();
    message.body.reuse_as(kind)
}

/// Asserts that a member has the same state, effects and host calls in both networks.
fn assert_same(fast: &Network, full: &Network, node: NodeIx, case: &dyn std::fmt::Debug) {
    let fast = format!("{:?}", fast[node]);
    let full = format!("{:?}", full[node]);
    let same = fast.bytes().zip(full.bytes()).take_while(|(one, other)| one == other).count();
    let around = |text: &str| text[same.saturating_sub(200)..text.len().min(same + 200)].to_owned();
    assert_eq!(around(&fast), around(&full), "{case:?}");
}

/// Delivers a deviating heartbeat twice and then the usual one, and compares both paths wherever the fast one applies.
/// Returns the number of comparisons.
fn compare(
    quiet: &Network,
    (from, to): (NodeIx, NodeIx),
    kind: MessageKind,
    is_inbound: bool,
    deviation: usize,
) -> u32 {
    let mut fast = quiet.clone();
    let view = &fast[to].cluster.view;
    let link =
        if is_inbound { view.inbound_link(from) } else { view.peer(from).link() }.expect("a formed link");
    let mut usual = fast.message(from, Body::Ping(Heartbeat::default()));
    usual.body.reuse_as(kind);
    let mut deviating = usual.clone();
    DEVIATIONS[deviation](&mut deviating, &mut fast, to);
    for (round, message) in [&deviating, &deviating, &usual].into_iter().enumerate() {
        // The repetition only matters if the full processing had to learn the deviation first.
        if round == 1 && fast.fast_heartbeats > 0 {
            continue;
        }
        fast.now_ms += 10;
        let mut full = fast.clone();
        fast.receive(to, link, message);
        if fast.fast_heartbeats > full.fast_heartbeats {
            full.has_fast_path = false;
            full.receive(to, link, message);
            assert_same(&fast, &full, to, &(quiet[to].cluster.behaviour.version, deviation, to, message));
        }
    }
    fast.fast_heartbeats
}

#[test]
#[ignore = "slow"]
fn the_fast_path_gives_the_same_result_for_each_single_heartbeat() {
    let pairs = [(MASTERS[1], MASTERS[0]), (REPLICAS[0], MASTERS[0]), (MASTERS[0], REPLICAS[0])];
    let ways = [
        (MessageKind::Ping, true),
        (MessageKind::Ping, false),
        (MessageKind::Pong, true),
        (MessageKind::Pong, false),
    ];
    for version in all_versions() {
        let quiet = Network::new(version);
        let mut compared = 0;
        for deviation in 0..DEVIATIONS.len() {
            for (pair, (kind, is_inbound)) in pairs.into_iter().flat_map(|pair| ways.map(|way| (pair, way))) {
                compared += compare(&quiet, pair, kind, is_inbound, deviation);
            }
        }
        assert!(compared > 300, "{version:?}: only {compared} heartbeats took the fast path");
    }
}

#[test]
fn the_fast_path_gives_the_same_run_through_failovers() {
    for version in all_versions() {
        let [fast, full] = [true, false].map(|has_fast_path| {
            let mut network = Network::new(version);
            network.has_fast_path = has_fast_path;
            network[MASTERS[0]].is_stopped = true;
            network.run_for(3 * TIMEOUT_MS);
            network[MASTERS[0]].is_stopped = false;
            network.command(REPLICAS[1], "FAILOVER").expect("its master is healthy");
            network.run_for(TIMEOUT_MS);
            network.command(REPLICAS[2], "FAILOVER TAKEOVER").expect("it is a replica");
            network.run_for(TIMEOUT_MS);
            network
        });
        assert!(fast.fast_heartbeats > 200, "{version:?}: {}", fast.fast_heartbeats);
        all_members().for_each(|node| assert_same(&fast, &full, node, &(version, node)));
    }
}
