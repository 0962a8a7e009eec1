//! A member of a formed cluster, for unit tests that compare a short way with the long one.

use std::net::{IpAddr, SocketAddr};

use rcsim_protocol::{
    Behaviour, Epoch, NodeAddress, NodeId, NodeIx, Offset, Registry, ReplicationId, Settings, Slot, SlotSet,
};

use crate::cluster::formed::FormedMember;
use crate::{Chance, Context, Effects, Formed, LinkId, LongRunning, Node};

/// The time at which the cluster stands, in Unix ms.
const START_MS: i64 = 1_795_000_000_000;
/// Three masters, and their replicas in the same order.
pub(crate) const MEMBERS: usize = 6;

/// Numbers that are the same in each clone.
#[derive(Clone, Debug)]
struct Counter(u64);

impl Chance for Counter {
    fn below(&mut self, bound: u32) -> u32 {
        (self.bits() % u64::from(bound)) as u32
    }

    fn bits(&mut self) -> u64 {
        self.0 += 1;
        rcsim_protocol::key_hash::mix(self.0)
    }
}

/// A node with all that it is lent.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) node: Node,
    pub(crate) registry: Registry,
    pub(crate) now_ms: i64,
    /// All members, as they are when the cluster stands.
    pub(crate) members: Vec<FormedMember>,
    /// Its links, each with the member at the other end.
    pub(crate) links: Vec<(LinkId, NodeIx)>,
    chance: Counter,
}

impl Member {
    /// The member with this index.
    pub(crate) fn formed(index: usize, behaviour: Behaviour) -> Member {
        let (mut registry, mut chance, me) = (Registry::new(), Counter(0), NodeIx(index as u32));
        let members: Vec<FormedMember> =
            (0..MEMBERS).map(|it| member(it, behaviour, &mut registry)).collect();
        let process = LongRunning {
            settings: Settings::default(),
            behaviour,
            port: 6379,
            cport: 16_379,
            offset: Offset(100),
            replication_id: ReplicationId::from_random([1, 2, 3]),
        };
        let formed = Formed { process, me, table: members.clone().into(), current_epoch: Epoch(3) };
        let effects = &mut Effects::new();
        let mut node = Node::formed(
            formed,
            &mut Context { now_ms: START_MS, registry: &mut registry, chance: &mut chance, effects },
        );
        let others =
            (0..MEMBERS).filter(|other| *other != index).flat_map(|other| [(other, false), (other, true)]);
        let link = |(other, inbound)| {
            let peer = NodeIx(other as u32);
            (node.formed_link(peer, ip(other), ip(index), inbound, START_MS), peer)
        };
        let links = others.map(link).collect();
        if index >= 3 {
            node.formed_replication_to(SocketAddr::new(ip(index - 3), 6379));
        }
        Member { node, registry, now_ms: START_MS, members, links, chance }
    }

    /// Lets the node take a step; returns its effects as text.
    pub(crate) fn step(&mut self, step: impl FnOnce(&mut Node, &mut Context<'_>)) -> String {
        let (Member { node, registry, now_ms, chance, .. }, mut effects) = (self, Effects::new());
        step(node, &mut Context { now_ms: *now_ms, registry, chance, effects: &mut effects });
        effects.flush();
        format!("{:?}", effects.as_slice())
    }
}

fn ip(index: usize) -> IpAddr {
    IpAddr::from([10, 0, 0, 1 + index as u8])
}

fn member(index: usize, behaviour: Behaviour, registry: &mut Registry) -> FormedMember {
    let (shard, id) = (index as u16 % 3, |number: u64| NodeId::from_random([number, 0, 0]));
    let slot = |number: u16| Slot::new(number).unwrap_or(Slot::LAST);
    let slots = SlotSet::range(slot(shard * 6_000), slot(shard * 6_000 + 5_999));
    FormedMember {
        id: registry.node(id(1 + index as u64)),
        address: NodeAddress::new(ip(index), 6379),
        master: (index >= 3).then_some(NodeIx(shard.into())),
        version: behaviour.version,
        shard: id(10 + u64::from(shard)),
        config_epoch: Epoch(1 + u64::from(shard)),
        slots: if index < 3 { slots } else { SlotSet::empty() },
        pong_age_ms: 100,
    }
}
