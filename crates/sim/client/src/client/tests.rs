//! Tests of the client; the test code plays the nodes.

mod libraries;
mod unanswered;

use rcsim_observe::OperationKind;

use super::*;
use crate::exchange::ConnectionEnd;
use crate::policy::Moved;

const MS: u64 = 1_000_000;

struct ClientDriver {
    client: Client,
    now_ns: u64,
    effects: Vec<ClientEffect>,
}

fn address(port: u16) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, 1], port))
}

/// A CLUSTER SLOTS reply with one master that owns all slots.
fn all_slots(port: u16) -> Reply {
    let node = Reply::Array(vec![Reply::bulk("10.0.0.1"), Reply::Integer(i64::from(port))]);
    Reply::Array(vec![Reply::Array(vec![Reply::Integer(0), Reply::Integer(16383), node])])
}

impl ClientDriver {
    fn new(change: impl FnOnce(&mut ClientSetup)) -> ClientDriver {
        let mut setup = ClientSetup::new(0, "c1", vec![address(1), address(2)]);
        setup.load.read_ratio = (0, 1);
        change(&mut setup);
        ClientDriver { client: Client::new(setup), now_ns: 0, effects: Vec::new() }
    }

    fn input(&mut self, input: ClientEvent) -> Vec<ClientEffect> {
        self.client.handle(self.now_ns, input, &mut |_| 0, &mut self.effects);
        std::mem::take(&mut self.effects)
    }

    fn wake_after(&mut self, ns: u64) -> Vec<ClientEffect> {
        self.now_ns += ns;
        self.input(ClientEvent::Wake)
    }

    /// Runs a client up to its first operation: connection 0 to seed 1 is open, and `port` owns all slots.
    fn ready(change: impl FnOnce(&mut ClientSetup), port: u16) -> (ClientDriver, Vec<ClientEffect>) {
        let mut driver = ClientDriver::new(change);
        driver.input(ClientEvent::Start);
        driver.input(ClientEvent::Connected(0));
        let effects = driver.input(ClientEvent::Reply(0, all_slots(port)));
        (driver, effects)
    }
}

fn sent(effects: &[ClientEffect]) -> Vec<(u32, String)> {
    let send = |effect: &ClientEffect| match effect {
        ClientEffect::Send { conn, command } => Some((*conn, command.to_string())),
        _ => None,
    };
    effects.iter().filter_map(send).collect()
}

fn connects(effects: &[ClientEffect]) -> Vec<(u32, u16)> {
    let connect = |effect: &ClientEffect| match effect {
        ClientEffect::Connect { conn, address } => Some((*conn, address.port())),
        _ => None,
    };
    effects.iter().filter_map(connect).collect()
}

fn outcomes(effects: &[ClientEffect]) -> Vec<OperationOutcome> {
    let done = |effect: &ClientEffect| match effect {
        ClientEffect::Done { operation, .. } => Some(operation.outcome.clone()),
        _ => None,
    };
    effects.iter().filter_map(done).collect()
}

fn error(text: &str) -> Reply {
    Reply::error(text.to_owned())
}

#[test]
fn the_map_comes_from_the_first_seed_that_answers() {
    let mut driver = ClientDriver::new(|_| ());
    assert_eq!(connects(&driver.input(ClientEvent::Start)), [(0, 1)]);
    assert_eq!(connects(&driver.input(ClientEvent::Closed(0, ConnectionEnd::Reset))), [(1, 2)]);
    assert_eq!(sent(&driver.input(ClientEvent::Connected(1))), [(1, "CLUSTER SLOTS".to_owned())]);
    let effects = driver.input(ClientEvent::Reply(1, all_slots(2)));
    assert_eq!(sent(&effects), [(1, "SET c1:0 1".to_owned())]);
}

#[test]
fn a_silent_seed_is_left_after_the_time_limit() {
    let mut driver = ClientDriver::new(|_| ());
    assert!(driver.input(ClientEvent::Start).contains(&ClientEffect::Wake { at_ns: 1000 * MS }));
    let effects = driver.wake_after(1000 * MS);
    assert!(effects.contains(&ClientEffect::Close { conn: 0 }));
    assert_eq!(connects(&effects), [(1, 2)]);
}

#[test]
fn an_acknowledged_write_names_the_answering_node() {
    let (mut driver, _) = ClientDriver::ready(|_| (), 1);
    driver.now_ns = 3 * MS;
    let effects = driver.input(ClientEvent::Reply(0, Reply::ok()));
    let operation = Operation {
        client: 0,
        key: "c1:0".into(),
        kind: OperationKind::Set(1),
        invoked_ns: 0,
        ended_ns: 3 * MS,
        told_ns: 3 * MS,
        outcome: OperationOutcome::Written,
        answered_by: None,
        replicas: None,
        fsyncs: 0,
        is_fsynced_by_master: false,
        unanswered: false,
    };
    let done = ClientEffect::Done { operation, answered_by: Some(address(1)), failure: None };
    assert_eq!(effects[0], done);
    assert!(effects.contains(&ClientEffect::Wake { at_ns: 5 * MS }));
}

#[test]
fn a_write_under_way_is_unfinished_until_it_is_answered() {
    let (mut driver, _) = ClientDriver::ready(|_| (), 1);
    let under_way: Vec<Operation> = driver.client.unfinished(2 * MS).collect();
    let [operation] = under_way.as_slice() else { panic!("{under_way:?}") };
    assert_eq!((&operation.kind, &operation.outcome), (&OperationKind::Set(1), &OperationOutcome::Unknown));
    assert_eq!((operation.invoked_ns, operation.told_ns), (0, 2 * MS));
    driver.input(ClientEvent::Reply(0, Reply::ok()));
    assert_eq!(driver.client.unfinished(2 * MS).count(), 0);
}

#[test]
fn moved_is_followed_at_once_and_a_new_map_is_fetched_not_more_often_than_allowed() {
    let (mut driver, _) = ClientDriver::ready(|_| (), 1);
    let slot = rcsim_protocol::key_slot(b"c1:0");
    let effects = driver.input(ClientEvent::Reply(0, error(&format!("MOVED {slot} 10.0.0.1:3"))));
    assert_eq!(connects(&effects), [(1, 3)]);
    assert_eq!(driver.client.slot_map().owner(slot), Some(address(3)));
    assert_eq!(sent(&driver.input(ClientEvent::Connected(1))), [(1, "SET c1:0 1".to_owned())]);
    driver.input(ClientEvent::Reply(1, Reply::ok()));
    let refreshed = sent(&driver.wake_after(500 * MS));
    assert!(refreshed.contains(&(0, "CLUSTER SLOTS".to_owned())), "{refreshed:?}");
}

#[test]
fn rd_14_ask_is_followed_once_and_the_map_stays() {
    let (mut driver, _) = ClientDriver::ready(|_| (), 1);
    let slot = rcsim_protocol::key_slot(b"c1:0");
    driver.input(ClientEvent::Reply(0, error(&format!("ASK {slot} 10.0.0.1:3"))));
    let effects = driver.input(ClientEvent::Connected(1));
    assert_eq!(sent(&effects), [(1, "ASKING".to_owned()), (1, "SET c1:0 1".to_owned())]);
    assert_eq!(driver.client.slot_map().owner(slot), Some(address(1)));
    assert!(outcomes(&driver.input(ClientEvent::Reply(1, Reply::ok()))).is_empty());
    assert_eq!(outcomes(&driver.input(ClientEvent::Reply(1, Reply::ok()))), [OperationOutcome::Written]);
}

#[test]
fn redirections_in_a_circle_end() {
    let (mut driver, _) = ClientDriver::ready(|setup| setup.policy.redirects = 2, 1);
    let slot = rcsim_protocol::key_slot(b"c1:0");
    let moved = || error(&format!("MOVED {slot} 10.0.0.1:1"));
    assert!(outcomes(&driver.input(ClientEvent::Reply(0, moved()))).is_empty());
    assert!(outcomes(&driver.input(ClientEvent::Reply(0, moved()))).is_empty());
    let last = outcomes(&driver.input(ClientEvent::Reply(0, moved())));
    assert_eq!(last, [OperationOutcome::Failed("too many redirections".into())]);
}

#[test]
fn rd_6_a_write_is_tried_again_after_an_error_reply_until_patience_ends() {
    let (mut driver, _) = ClientDriver::ready(|setup| setup.policy.retries = 1, 1);
    let down = || error("CLUSTERDOWN The cluster is down");
    assert!(outcomes(&driver.input(ClientEvent::Reply(0, down()))).is_empty());
    assert_eq!(sent(&driver.wake_after(25 * MS)), [(0, "SET c1:0 1".to_owned())]);
    let last = outcomes(&driver.input(ClientEvent::Reply(0, down())));
    assert_eq!(last, [OperationOutcome::Failed("CLUSTERDOWN The cluster is down".into())]);
}

#[test]
fn a_write_that_was_sent_and_not_answered_is_unknown() {
    let (mut driver, _) = ClientDriver::ready(|_| (), 1);
    assert_eq!(outcomes(&driver.wake_after(999 * MS)), []);
    let effects = driver.wake_after(MS);
    assert!(effects.contains(&ClientEffect::Close { conn: 0 }));
    assert_eq!(outcomes(&effects), [OperationOutcome::Unknown]);
    let (mut driver, _) = ClientDriver::ready(|_| (), 1);
    assert_eq!(
        outcomes(&driver.input(ClientEvent::Closed(0, ConnectionEnd::Reset))),
        [OperationOutcome::Unknown]
    );
}

#[test]
fn a_write_that_was_never_sent_and_a_read_are_tried_again() {
    let (mut driver, effects) = ClientDriver::ready(|_| (), 9);
    assert_eq!(connects(&effects), [(1, 9)]);
    assert_eq!(outcomes(&driver.input(ClientEvent::Closed(1, ConnectionEnd::Reset))), []);
    assert_eq!(connects(&driver.wake_after(25 * MS)), [(2, 9)]);

    let (mut driver, _) = ClientDriver::ready(|setup| setup.load.read_ratio = (1, 1), 1);
    assert_eq!(outcomes(&driver.input(ClientEvent::Closed(0, ConnectionEnd::Reset))), []);
    assert_eq!(connects(&driver.wake_after(25 * MS)), [(1, 1)]);
}

#[test]
fn lost_time_is_not_made_up_for() {
    let (mut driver, _) = ClientDriver::ready(|_| (), 1);
    driver.now_ns = 42 * MS;
    let effects = driver.input(ClientEvent::Reply(0, Reply::ok()));
    assert_eq!(sent(&effects), [(0, "SET c1:0 2".to_owned())]);
    let effects = driver.input(ClientEvent::Reply(0, Reply::ok()));
    assert_eq!(sent(&effects), []);
    assert!(effects.contains(&ClientEffect::Wake { at_ns: 47 * MS }));
}

#[test]
fn several_operations_may_be_under_way() {
    let (mut driver, _) = ClientDriver::ready(|setup| setup.pace.concurrency = 2, 1);
    assert_eq!(sent(&driver.wake_after(5 * MS)), [(0, "SET {c1:0}:spare:1 1".to_owned())]);
    assert_eq!(sent(&driver.wake_after(5 * MS)), []);
}

/// A CLUSTER SLOTS reply with one master that owns all slots, and its replica.
fn with_replica(master: u16, replica: u16) -> Reply {
    let node = |port: u16| Reply::Array(vec![Reply::bulk("10.0.0.1"), Reply::Integer(i64::from(port))]);
    Reply::Array(vec![Reply::Array(vec![
        Reply::Integer(0),
        Reply::Integer(16383),
        node(master),
        node(replica),
    ])])
}

#[test]
fn rd_10_reads_go_to_a_replica_over_a_connection_of_their_own() {
    let mut driver = ClientDriver::new(|setup| {
        setup.policy.read_from = ReadFrom::Replica;
        setup.load.read_ratio = (1, 1);
    });
    driver.input(ClientEvent::Start);
    driver.input(ClientEvent::Connected(0));
    let effects = driver.input(ClientEvent::Reply(0, with_replica(1, 4)));
    assert_eq!(connects(&effects), [(1, 4)]);
    let effects = driver.input(ClientEvent::Connected(1));
    assert_eq!(sent(&effects), [(1, "READONLY".to_owned()), (1, "GET c1:0".to_owned())]);
    assert!(outcomes(&driver.input(ClientEvent::Reply(1, Reply::ok()))).is_empty());
    assert_eq!(
        outcomes(&driver.input(ClientEvent::Reply(1, Reply::bulk("3")))),
        [OperationOutcome::Read(Some(3))]
    );
}

#[test]
fn a_transaction_is_judged_by_exec_and_redirected_as_a_whole() {
    let (mut driver, effects) = ClientDriver::ready(
        |setup| {
            setup.load.work = crate::WorkloadKind::Transactions;
            (setup.load.group, setup.load.keys) = (2, 2);
        },
        1,
    );
    let said: Vec<String> = sent(&effects).into_iter().map(|(_, words)| words).collect();
    assert_eq!(said, ["MULTI", "SET {c1:0}:0 1", "SET {c1:0}:1 1", "EXEC"]);
    let slot = rcsim_protocol::key_slot(b"c1:0");
    driver.input(ClientEvent::Reply(0, Reply::ok()));
    for _ in 0..2 {
        driver.input(ClientEvent::Reply(0, error(&format!("MOVED {slot} 10.0.0.1:3"))));
    }
    let effects = driver.input(ClientEvent::Reply(0, error("EXECABORT Transaction discarded")));
    assert_eq!(connects(&effects), [(1, 3)]);
    assert_eq!(sent(&driver.input(ClientEvent::Connected(1))).len(), 4);
    for reply in [Reply::ok(), Reply::simple("QUEUED"), Reply::simple("QUEUED")] {
        assert!(outcomes(&driver.input(ClientEvent::Reply(1, reply))).is_empty());
    }
    let last = outcomes(&driver.input(ClientEvent::Reply(1, Reply::Array(vec![Reply::ok(), Reply::ok()]))));
    assert_eq!(
        last,
        [OperationOutcome::Parts([OperationOutcome::Written, OperationOutcome::Written].into())]
    );
}

#[test]
fn rp_24_wait_tells_how_many_replicas_have_the_write() {
    let (mut driver, effects) = ClientDriver::ready(|setup| setup.load.wait = Some((1, 100)), 1);
    assert_eq!(sent(&effects).len(), 2);
    driver.now_ns = MS;
    assert!(outcomes(&driver.input(ClientEvent::Reply(0, Reply::ok()))).is_empty());
    driver.now_ns = 3 * MS;
    let effects = driver.input(ClientEvent::Reply(0, Reply::Integer(1)));
    let ClientEffect::Done { operation, .. } = &effects[0] else { panic!("{effects:?}") };
    assert_eq!((&operation.outcome, operation.replicas), (&OperationOutcome::Written, Some(1)));
    assert_eq!((operation.told_ns, operation.ended_ns), (MS, 3 * MS));
}

#[test]
fn a_write_whose_wait_is_not_answered_is_acknowledged_all_the_same() {
    let (mut driver, _) = ClientDriver::ready(|setup| setup.load.wait = Some((1, 100)), 1);
    driver.input(ClientEvent::Reply(0, Reply::ok()));
    assert_eq!(
        outcomes(&driver.input(ClientEvent::Closed(0, ConnectionEnd::Reset))),
        [OperationOutcome::Written]
    );
}

#[test]
fn a_bold_client_sends_again_what_was_not_answered_and_cannot_be_sure_of_a_refusal() {
    let policy = || crate::profile("redis-py").expect("a profile").policy.clone();
    let (mut driver, _) = ClientDriver::ready(|setup| setup.policy = policy(), 1);
    assert!(outcomes(&driver.input(ClientEvent::Closed(0, ConnectionEnd::Reset))).is_empty());
    driver.wake_after(25 * MS);
    driver.input(ClientEvent::Connected(1));
    assert_eq!(connects(&driver.input(ClientEvent::Reply(1, all_slots(1)))), [(2, 1)]);
    let effects = driver.input(ClientEvent::Connected(2));
    assert!(sent(&effects).contains(&(2, "SET c1:0 1".to_owned())), "{effects:?}");
    assert_eq!(
        outcomes(&driver.input(ClientEvent::Reply(2, error("OOM too much")))),
        [OperationOutcome::Unknown]
    );
}

#[test]
fn without_a_map_the_node_that_redirected_last_is_asked() {
    let policy = || crate::profile("redis-cli").expect("a profile").policy.clone();
    let mut driver = ClientDriver::new(|setup| setup.policy = policy());
    assert_eq!(connects(&driver.input(ClientEvent::Start)), [(0, 1)]);
    assert_eq!(sent(&driver.input(ClientEvent::Connected(0))), [(0, "SET c1:0 1".to_owned())]);
    let slot = rcsim_protocol::key_slot(b"c1:0");
    driver.input(ClientEvent::Reply(0, error(&format!("MOVED {slot} 10.0.0.1:3"))));
    driver.input(ClientEvent::Connected(1));
    assert_eq!(outcomes(&driver.input(ClientEvent::Reply(1, Reply::ok()))), [OperationOutcome::Written]);
    assert_eq!(sent(&driver.wake_after(5 * MS)), [(1, "SET c1:0 2".to_owned())]);
    let down = error("CLUSTERDOWN The cluster is down");
    let told = [OperationOutcome::Failed("CLUSTERDOWN The cluster is down".into())];
    assert_eq!(outcomes(&driver.input(ClientEvent::Reply(1, down))), told);
}

#[test]
fn an_open_loop_makes_up_for_lost_time() {
    let (mut driver, _) = ClientDriver::ready(|setup| setup.pace.open = true, 1);
    driver.now_ns = 12 * MS;
    assert_eq!(sent(&driver.input(ClientEvent::Reply(0, Reply::ok()))).len(), 1);
    assert_eq!(sent(&driver.input(ClientEvent::Reply(0, Reply::ok()))).len(), 1);
    assert_eq!(sent(&driver.input(ClientEvent::Reply(0, Reply::ok()))).len(), 0);
}

#[test]
fn a_burst_is_pipelined_on_one_connection() {
    let change = |setup: &mut ClientSetup| (setup.pace.burst, setup.pace.concurrency) = (3, 8);
    let (mut driver, effects) = ClientDriver::ready(change, 1);
    assert_eq!(sent(&effects).len(), 3);
    assert_eq!(sent(&driver.wake_after(5 * MS)).len(), 3);
    assert_eq!(sent(&driver.wake_after(5 * MS)).len(), 2, "no more than may be under way");
}

#[test]
fn every_fifth_correction_of_redis_py_fetches_a_map() {
    let redis_py = crate::profile("redis-py").expect("a profile").policy.clone();
    let policy = crate::Policy { connections: crate::policy::Connections::Shared, ..redis_py };
    let (mut driver, _) = ClientDriver::ready(|setup| setup.policy = policy, 1);
    let slot = rcsim_protocol::key_slot(b"c1:0");
    let mut fetched = Vec::new();
    for _ in 0..5 {
        let effects = driver.input(ClientEvent::Reply(0, error(&format!("MOVED {slot} 10.0.0.1:1"))));
        fetched.push(sent(&effects).iter().any(|(_, words)| words == "CLUSTER SLOTS"));
    }
    assert_eq!(fetched, [false, false, false, false, true]);
}

#[test]
fn the_password_is_said_first_and_everything_waits_for_its_answer() {
    let with_password = |setup: &mut ClientSetup| setup.password = Some("secret".into());
    let mut driver = ClientDriver::new(with_password);
    driver.input(ClientEvent::Start);
    assert_eq!(sent(&driver.input(ClientEvent::Connected(0))), [(0, "AUTH secret".to_owned())]);
    let effects = driver.input(ClientEvent::Reply(0, Reply::ok()));
    assert_eq!(sent(&effects), [(0, "CLUSTER SLOTS".to_owned())]);
    let effects = driver.input(ClientEvent::Reply(0, all_slots(2)));
    assert_eq!(connects(&effects), [(1, 2)]);
    assert_eq!(sent(&driver.input(ClientEvent::Connected(1))), [(1, "AUTH secret".to_owned())]);
    let effects = driver.input(ClientEvent::Reply(1, Reply::ok()));
    assert_eq!(sent(&effects), [(1, "SET c1:0 1".to_owned())]);
    let mut driver = ClientDriver::new(|setup| {
        with_password(setup);
        setup.policy = crate::profile("go-redis").expect("there is one").policy.clone();
    });
    driver.input(ClientEvent::Start);
    assert_eq!(
        sent(&driver.input(ClientEvent::Connected(0))),
        [(0, "HELLO 3 AUTH default secret".to_owned())]
    );
}

#[test]
fn a_wrong_password_ends_what_waited_for_the_connection() {
    let mut driver = ClientDriver::new(|setup| {
        setup.password = Some("wrong".into());
        setup.policy = crate::profile("redis-cli").expect("there is one").policy.clone();
    });
    assert_eq!(connects(&driver.input(ClientEvent::Start)), [(0, 1)]);
    driver.input(ClientEvent::Connected(0));
    let effects = driver.input(ClientEvent::Reply(0, error("WRONGPASS invalid")));
    assert!(effects.contains(&ClientEffect::Close { conn: 0 }), "{effects:?}");
    assert_eq!(
        outcomes(&effects),
        [OperationOutcome::Failed("WRONGPASS invalid".into())],
        "it was never sent"
    );
    let mut driver = ClientDriver::new(|setup| setup.password = Some("wrong".into()));
    driver.input(ClientEvent::Start);
    driver.input(ClientEvent::Connected(0));
    let effects = driver.input(ClientEvent::Reply(0, error("WRONGPASS invalid")));
    assert_eq!(connects(&effects), [(1, 2)], "the next seed is asked for the map");
}

#[test]
fn a_command_that_may_block_has_a_connection_of_its_own_and_is_not_sent_again() {
    let change = |setup: &mut ClientSetup| {
        setup.policy = crate::profile("redis-py").expect("a profile").policy.clone();
        (setup.load.work, setup.load.read_ratio) = (crate::WorkloadKind::Queues, (1, 1));
        setup.pace.concurrency = 2;
    };
    let mut driver = ClientDriver::new(change);
    driver.input(ClientEvent::Start);
    driver.input(ClientEvent::Connected(0));
    let effects = driver.input(ClientEvent::Reply(0, all_slots(1)));
    assert_eq!(connects(&effects), [(1, 1)], "not that of the map");
    assert_eq!(sent(&driver.input(ClientEvent::Connected(1))), [(1, "BLPOP c1:0 1".to_owned())]);
    assert_eq!(connects(&driver.wake_after(5 * MS)), [(2, 1)], "the next one does not wait behind it");
    assert_eq!(
        outcomes(&driver.wake_after(5_500 * MS)),
        [],
        "the timeout of 5 s begins when BLPOP should end"
    );
    let lost = driver.input(ClientEvent::Closed(1, ConnectionEnd::Reset));
    assert_eq!(outcomes(&lost), [OperationOutcome::Unknown]);
}

#[test]
fn redirections_of_jedis_are_tries() {
    let jedis = || crate::profile("jedis").expect("a profile").policy.clone();
    // Without a new map, whose reply would be among the others.
    let policy = || crate::Policy { moved: Moved::Ignore, map_timeout_ns: None, ..jedis() };
    let (mut driver, _) = ClientDriver::ready(|setup| setup.policy = policy(), 1);
    let slot = rcsim_protocol::key_slot(b"c1:0");
    let mut moved = || driver.input(ClientEvent::Reply(0, error(&format!("MOVED {slot} 10.0.0.1:1"))));
    let ended: Vec<bool> = (0..9).map(|_| !outcomes(&moved()).is_empty()).collect();
    assert_eq!(ended.iter().position(|ended| *ended), Some(4), "the fifth try is the last: {ended:?}");
}

fn with_profile(name: &str, port: u16) -> ClientDriver {
    let policy = crate::profile(name).expect("a profile").policy.clone();
    ClientDriver::ready(|setup| setup.policy = policy, port).0
}

#[test]
fn redis_py_makes_sixteen_attempts_in_400_ms_after_tryagain() {
    for name in ["redis-py", "redis-py@7"] {
        let mut driver = with_profile(name, 1);
        let last = (1..30).find(|_| {
            let mut effects = driver.input(ClientEvent::Reply(0, error("TRYAGAIN")));
            while sent(&effects).is_empty() && outcomes(&effects).is_empty() {
                effects = driver.wake_after(MS);
            }
            outcomes(&effects) == [OperationOutcome::Failed("TRYAGAIN".into())]
        });
        assert_eq!((last, driver.now_ns), (Some(16), 400 * MS), "{name}");
    }
}
