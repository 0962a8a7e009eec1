//! Compares a node that may rest with one that is woken before every input.

use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_protocol::bus::{Body, Heartbeat};
use rcsim_protocol::{Behaviour, Command, Epoch, NodeIx, ReplicationId, Settings, Version};

use super::Rest;
use crate::cluster::fake::{
    Counter, MASTERS, Network, OFFSET, REPLICAS, SIBLING, START_MS, all_members, all_versions, formed_table,
    ip,
};
use crate::{
    BusInput, ClientInput, ConnectionId, Context, Effects, Formed, Input, LinkId, LongRunning, Node,
};
use Step::{Claim, FailOfMaster, ManualFailover, Publish, Run, Ticks, Vote};

/// One or more inputs of the node.
#[derive(Clone, Copy, Debug)]
enum Step {
    /// A client sends this command. An underscore stands for a space within an argument.
    Run(&'static str),
    /// The timer runs this many times.
    Ticks(usize),
    /// A FAIL message about the first master arrives.
    FailOfMaster,
    /// This master votes for the node.
    Vote(NodeIx),
    /// The sibling claims the first master's slots with a newer epoch.
    Claim,
    /// The sibling asks for a manual failover.
    ManualFailover,
    /// Another node forwards a message to the channel `b`.
    Publish,
}

/// Each story leaves work for a later tick or for the end of a turn. The key `b` belongs to the first master.
const STORIES: &[&[Step]] = &[
    // Twice, because a resting node does all its work once a second and could expire the key by luck.
    &[Run("SET b 1 PX 250"), Ticks(4), Run("DBSIZE"), Run("SET b 1 PX 250"), Ticks(4), Run("DBSIZE")],
    &[
        Run("HSET b f 1 g 1"),
        Run("HPEXPIRE b 250 FIELDS 1 f"),
        Ticks(4),
        Run("HLEN b"),
        Run("HPEXPIRE b 250 FIELDS 1 g"),
        Ticks(4),
        Run("DBSIZE"),
    ],
    &[Run("CONFIG SET save 2_1"), Run("SET b 1"), Ticks(40)],
    &[Run("CONFIG SET timeout 1"), Ticks(30)],
    &[Run("CLIENT PAUSE 1250 WRITE"), Ticks(13), Run("SET b 1"), Ticks(10)],
    &[Run("BLPOP b 1.25"), Ticks(20)],
    &[Run("SET b 1"), Run("WAIT 1 1250"), Ticks(20)],
    &[Run("BGSAVE"), Ticks(10), Run("BGREWRITEAOF"), Ticks(10)],
    &[Run("CONFIG SET appendonly yes"), Run("SET b 1"), Ticks(20)],
    &[Run("CONFIG SET hz 50"), Ticks(20), Run("INFO stats")],
    &[Run("CLUSTER FAILOVER FORCE"), Ticks(60)],
    &[Run("CLUSTER FAILOVER"), Ticks(60)],
    &[FailOfMaster, Ticks(12), Vote(MASTERS[1]), Vote(MASTERS[2]), Ticks(10), Run("INFO replication")],
    &[Run("SET b 1"), Run("SSUBSCRIBE b"), Ticks(5), Claim, Ticks(20)],
    &[ManualFailover, Ticks(5), Run("SET b 1"), Ticks(60)],
    &[Run("SUBSCRIBE b"), Ticks(5), Publish, Ticks(5)],
];

/// Turns a step into inputs. The fake network supplies the headers of the other members.
fn inputs(step: Step, peers: &mut Network, links: &[Option<LinkId>]) -> Vec<Input> {
    let (from, body) = match step {
        Run(line) => {
            let command = Command::new(line.split(' ').map(|word| word.replace('_', " ")));
            return vec![Input::Client(ConnectionId(1), ClientInput::Command(command))];
        }
        Ticks(count) => return vec![Input::Cron; count],
        FailOfMaster => (MASTERS[2], Body::Fail(MASTERS[0])),
        Vote(voter) => (voter, Body::AuthAck),
        Claim => (SIBLING, Body::Pong(Heartbeat::default())),
        ManualFailover => (SIBLING, Body::MfStart),
        Publish => (SIBLING, Body::Publish(b"b"[..].into(), b"news"[..].into())),
    };
    let mut message = peers.message(from, body);
    message.header.current_epoch = Epoch(4);
    if let Claim = step {
        (message.header.master, message.header.config_epoch) = (None, Epoch(4));
    }
    let link = links[from.index()].expect("the sender is another member");
    vec![Input::Bus(link, BusInput::Received(Arc::new(message)))]
}

/// Plays a story on the member `me`. Returns the effects of each input, and how many inputs found the node at rest.
fn play(story: &[Step], version: Version, me: NodeIx, may_rest: bool) -> (Vec<String>, usize) {
    let mut peers = Network::new(version);
    let chance = &mut Counter::default();
    let process = LongRunning {
        settings: Settings::default(),
        behaviour: Behaviour { version, ..Behaviour::default() },
        port: 6379,
        cport: 16_379,
        offset: OFFSET,
        replication_id: ReplicationId::from_random([1, 2, 3]),
    };
    let formed =
        Formed { process, me, table: formed_table(version, &mut peers.registry), current_epoch: Epoch(3) };
    let registry = &mut peers.registry;
    let effects = &mut Effects::new();
    let mut node = Node::formed(formed, &mut Context::new(START_MS, registry, chance, effects));
    let mut connect = |peer: NodeIx| {
        node.add_established_link_at_boot(peer, ip(peer), ip(me), false, START_MS);
        node.add_established_link_at_boot(peer, ip(peer), ip(me), true, START_MS)
    };
    let links: Vec<_> = all_members().map(|peer| (peer != me).then(|| connect(peer))).collect();
    if me == REPLICAS[0] {
        node.boot_with_master_link_up(SocketAddr::new(ip(MASTERS[0]), 6379));
    }
    let mut all =
        vec![Input::Client(ConnectionId(1), ClientInput::Opened { remote: ([10, 0, 1, 1], 40_000).into() })];
    all.extend([Ticks(10)].iter().chain(story).flat_map(|step| inputs(*step, &mut peers, &links)));
    let mut now_ms = START_MS;
    let mut rests = 0;
    let effects = all.into_iter().map(|input| {
        now_ms += 100;
        if !may_rest {
            node.wake();
        }
        rests += usize::from(matches!(node.event_loop.rest, Rest::Until(_)));
        let registry = &mut peers.registry;
        let effects = &mut Effects::new();
        node.handle(input, &mut Context::new(now_ms, registry, chance, effects));
        format!("{:?}", effects.as_slice())
    });
    (effects.collect(), rests)
}

#[test]
fn a_resting_node_has_the_same_effects_as_one_that_is_kept_awake() {
    for version in all_versions() {
        for (story, me) in STORIES.iter().flat_map(|story| [(story, MASTERS[0]), (story, REPLICAS[0])]) {
            let (effects, rests) = play(story, version, me, true);
            let (expected, _) = play(story, version, me, false);
            for (number, (effects, expected)) in effects.iter().zip(&expected).enumerate() {
                assert_eq!(effects, expected, "{version:?}, {me:?}, input {number} of {story:?}");
            }
            assert!(rests >= 9, "{version:?}: {me:?} rested only {rests} times in {story:?}");
        }
    }
}
