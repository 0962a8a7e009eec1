//! The gateway as clients see it, tested over real sockets on 127.0.0.1.

mod addresses;
mod command_faults;
mod connection_faults;
mod connects;
mod disconnects;
mod injected_replies;
mod limits;
mod lost_writes;
mod mapped_addresses;
mod membership;
#[path = "../../../../tests/support/patience.rs"]
mod patience;
mod situations;
mod snapshots;
mod stage;
mod warnings;

use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

use rcsim_gateway::{Gateway, GatewayError, Pace};
use rcsim_protocol::resp::ReplyDecoder;
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{ClientSpec, Scenario};

use patience::{PATIENCE, wait_for};

/// A client that waits for each reply.
struct TestClient {
    socket: TcpStream,
    decoder: ReplyDecoder,
}

impl TestClient {
    fn connect(port: u16) -> std::io::Result<TestClient> {
        let socket = TcpStream::connect(("127.0.0.1", port))?;
        socket.set_read_timeout(Some(PATIENCE))?;
        Ok(TestClient { socket, decoder: ReplyDecoder::default() })
    }

    fn send(&mut self, lines: &[&str]) {
        let mut bytes = Vec::new();
        lines.iter().for_each(|line| Command::new(line.split(' ')).write_resp(&mut bytes));
        self.socket.write_all(&bytes).expect("the gateway reads");
    }

    /// The next reply; `None` if the connection is closed.
    fn read_reply(&mut self) -> Option<Reply> {
        let mut bytes = [0; 4096];
        loop {
            if let Some(reply) = self.decoder.decode().expect("the gateway writes replies") {
                return Some(reply);
            }
            match self.socket.read(&mut bytes) {
                Ok(0) => return None,
                Err(error) if error.kind() == ErrorKind::ConnectionReset => return None,
                length => self.decoder.feed(&bytes[..length.expect("the gateway is there")]),
            }
        }
    }

    fn ask(&mut self, line: &str) -> String {
        self.ask_words(&line.split(' ').collect::<Vec<_>>())
    }

    /// Whether INFO has this line.
    fn has_info(&mut self, line: &str) -> bool {
        self.ask("INFO").lines().any(|other| other == line)
    }

    fn ask_words(&mut self, words: &[&str]) -> String {
        let mut bytes = Vec::new();
        Command::new(words).write_resp(&mut bytes);
        self.socket.write_all(&bytes).expect("the gateway reads");
        self.read_reply().map_or("closed".to_owned(), |reply| reply.to_string())
    }
}

/// Waits for the effect of an action on another connection.
fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    wait_for(|| holds().then_some(())).expect(what);
}

fn scenario() -> Scenario {
    let mut scenario = Scenario::named("for a client");
    scenario.cluster.settings.push(("cluster-node-timeout".to_owned(), "1000".to_owned()));
    scenario
}

/// Runs the gateway until the client function returns. Returns its result and the fingerprint of the cluster.
fn with_client<R: Send + 'static>(client: impl FnOnce(Vec<u16>) -> R + Send + 'static) -> (R, String) {
    serve(0, Pace::on_demand(), client)
}

/// The same on ports from `first` on. A test that closes ports for a while must not share its range with another test,
/// nor with the connections that a system opens (from 32768 on). The port for orders is the last one.
fn serve<R: Send + 'static>(
    first: u16,
    pace: Pace,
    client: impl FnOnce(Vec<u16>) -> R + Send + 'static,
) -> (R, String) {
    let opened = Gateway::open(&scenario(), 7, first, pace);
    let mut gateway = opened.unwrap_or_else(|error| panic!("{error}"));
    let mut ports: Vec<u16> = gateway.ports().map(|(_, port)| port).collect();
    ports.push(gateway.order_port());
    #[expect(clippy::disallowed_methods, reason = "the client is outside of the run")]
    let client = std::thread::spawn(move || client(ports));
    while !client.is_finished() {
        gateway.turn().expect("sockets work");
    }
    let result = client.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    (result, gateway.simulation().fingerprint())
}

#[test]
fn nodes_answer_and_send_their_clients_to_each_other() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        assert_eq!(n1.ask("PING"), "PONG");
        // The key's slot is 15495.
        let moved = format!("-MOVED 15495 127.0.0.1:{}", ports[2]);
        assert_eq!(n1.ask("SET a 1"), moved);
        let mut n3 = TestClient::connect(ports[2]).expect("n3 listens");
        assert_eq!((n3.ask("SET a 1"), n3.ask("GET a")), ("OK".to_owned(), "1".to_owned()));
        assert!(n1.ask("CLUSTER NODES").contains(&format!("127.0.0.1:{}@", ports[5])));
    });
}

#[test]
fn commands_need_not_wait_for_replies_and_hello_changes_the_protocol() {
    with_client(|ports| {
        let mut n3 = TestClient::connect(ports[2]).expect("n3 listens");
        n3.send(&["SET a 1", "GET a", "HELLO 3", "GET {a}b"]);
        let replies: Vec<Reply> = (0..4).filter_map(|_| n3.read_reply()).collect();
        assert!(matches!(replies[2], Reply::Map(_)), "{replies:?}");
        assert_eq!((&replies[0], &replies[3]), (&Reply::ok(), &Reply::Null));
        n3.send(&["RESET", "GET {a}b"]);
        n3.socket.write_all(b"*x\r\n").expect("the gateway reads");
        // After RESET the connection uses RESP2, in which a missing string is Null. The protocol error comes last.
        assert_eq!((n3.read_reply(), n3.read_reply()), (Some(Reply::simple("RESET")), Some(Reply::Null)));
        assert_eq!(
            n3.read_reply().map(|reply| reply.to_string()).as_deref(),
            Some("-ERR Protocol error: invalid multibulk length")
        );
        assert_eq!(n3.read_reply(), None);
    });
}

#[test]
fn a_client_breaks_the_cluster_and_sees_the_failover() {
    // Below the range from which the system takes ephemeral ports.
    serve(21_000 + (std::process::id() % 5_000) as u16, Pace::on_demand(), |ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        assert_eq!(n1.ask("SET {b} before"), "OK");
        assert_eq!(
            (n1.ask("WAIT 1 100"), n1.ask("RCSIM crash n9").contains("there is no node")),
            ("1".to_owned(), true)
        );
        let mut n4 = TestClient::connect(ports[3]).expect("n4 listens");
        assert_eq!((n4.ask("RCSIM crash n1"), n1.read_reply()), ("OK".to_owned(), None));
        assert_eq!(n4.ask("RCSIM ADVANCE 10s"), "OK");
        assert_eq!(n4.ask("GET {b}"), "before");
        assert_eq!(
            TestClient::connect(ports[0]).err().map(|error| error.kind()),
            Some(ErrorKind::ConnectionRefused)
        );
        assert_eq!(
            (n4.ask("RCSIM restart n1"), n4.ask("RCSIM ADVANCE 10s")),
            ("OK".to_owned(), "OK".to_owned())
        );
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens again");
        assert!(n1.ask("ROLE").starts_with("[slave"));
    });
}

#[test]
fn orders_have_a_port_that_outlives_all_nodes() {
    // A separate range, because all ports are closed for a while here too.
    serve(26_000 + (std::process::id() % 5_000) as u16, Pace::on_demand(), |ports| {
        let mut gateway = TestClient::connect(ports[5] + 1).expect("the gateway listens");
        assert!(matches!(
            {
                gateway.send(&["HELLO 3"]);
                gateway.read_reply()
            },
            Some(Reply::Map(_))
        ));
        assert_eq!(
            (gateway.ask("RCSIM crash all"), gateway.ask("PING")),
            ("OK".to_owned(), "PONG".to_owned())
        );
        assert!(TestClient::connect(ports[0]).is_err(), "n1 is dead");
        let again = "OK, but nothing has changed: n1 is down already";
        assert_eq!(gateway.ask("RCSIM crash n1"), again, "nobody dies twice");
        assert_eq!(
            (gateway.ask("RCSIM restart all"), gateway.ask("RCSIM ADVANCE 5s")),
            ("OK".to_owned(), "OK".to_owned())
        );
        assert_eq!(TestClient::connect(ports[0]).expect("n1 listens again").ask("PING"), "PONG");
        assert!(gateway.ask("GET a").starts_with("-ERR this is rcsim's control port"));
        assert!(gateway.ask("RCSIM { \"at\": \"9s\", \"heal\": true }").contains("leave out \"at\""));
    });
}

#[test]
fn orders_wait_for_the_replies_before_them() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        n1.send(&["ECHO a", "RCSIM TIME", "ECHO b", "RCSIM dance", "RCSIM ADVANCE 5min", "ECHO c"]);
        let replies: Vec<String> =
            (0..6).filter_map(|_| n1.read_reply()).map(|reply| reply.to_string()).collect();
        assert_eq!((&*replies[0], &*replies[2], &*replies[4], &*replies[5]), ("a", "b", "OK", "c"));
        assert!(
            replies[1].parse::<u64>().is_ok() && replies[3].starts_with("-ERR unknown order"),
            "{replies:?}"
        );
        assert!(n1.ask("RCSIM TIME").parse::<u64>().is_ok_and(|ms| ms >= 300_000));
    });
}

#[test]
fn a_half_closed_connection_gets_all_replies_and_a_closed_one_has_its_commands_executed() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        n1.send(&["SET {b}1 x", "GET {b}1"]);
        n1.socket.shutdown(Shutdown::Write).expect("it is open");
        assert_eq!(
            (n1.read_reply(), n1.read_reply(), n1.read_reply()),
            (Some(Reply::ok()), Some(Reply::bulk("x")), None)
        );
        for number in 0..20 {
            TestClient::connect(ports[0]).expect("n1 listens").send(&[&format!("SET {{b}}{number} y")]);
        }
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        let mut is_there = |number: u32| n1.ask(&format!("GET {{b}}{number}")) == "y";
        // The commands went over different connections, so they may arrive with a delay.
        eventually("all keys are set", || (0..20).all(&mut is_there));
    });
}

#[test]
fn a_subscriber_does_not_advance_time_on_demand() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        assert!(n1.ask("SUBSCRIBE news").contains("subscribe"));
        let mut n2 = TestClient::connect(ports[1]).expect("n2 listens");
        let before: u64 = n2.ask("RCSIM TIME").parse().expect("a number");
        std::thread::sleep(Duration::from_millis(200));
        let after: u64 = n2.ask("RCSIM TIME").parse().expect("a number");
        assert!(after - before < 100, "{before} to {after} ms");
        assert_eq!(n2.ask("PUBLISH news hello"), "0");
        assert_eq!(n2.ask("RCSIM ADVANCE 1s"), "OK");
        assert!(n1.read_reply().is_some_and(|message| message.to_string().contains("hello")));
    });
}

#[test]
fn real_clients_can_be_isolated_with_one_master() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        assert_eq!(
            // Lets the replica receive the write before the cut.
            (n1.ask("SET {b} 1"), n1.ask("RCSIM ADVANCE 100ms"), n1.ask("RCSIM partition n1 guests")),
            ("OK".to_owned(), "OK".to_owned(), "OK".to_owned())
        );
        assert_eq!((n1.ask("SET {b} 2"), n1.ask("RCSIM ADVANCE 5s")), ("OK".to_owned(), "OK".to_owned()));
        assert_eq!(n1.ask("GET {b}"), "-CLUSTERDOWN The cluster is down");
        assert_eq!((n1.ask("RCSIM heal"), n1.ask("RCSIM ADVANCE 5s")), ("OK".to_owned(), "OK".to_owned()));
        let mut n4 = TestClient::connect(ports[3]).expect("n4 listens");
        assert_eq!(n4.ask("GET {b}"), "1", "what n1 acknowledged alone is lost");
    });
}

#[test]
fn with_time_on_demand_one_client_has_the_same_run_twice() {
    let session = |ports: Vec<u16>| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        (0..20).map(|number| n1.ask(&format!("SET {{b}} {number}"))).collect::<Vec<_>>()
    };
    // Ports are in every packet, but not in the fingerprint.
    assert_eq!(with_client(session), with_client(session));
}

#[test]
fn what_cannot_be_served_is_refused_with_a_reason() {
    let mut scenario = scenario();
    scenario.cluster.settings.push(("port".to_owned(), "6380".to_owned()));
    let refused = Gateway::open(&scenario, 1, 0, Pace::times(1)).expect_err("clients would be sent to 6380");
    assert!(matches!(&refused, GatewayError::OwnAddress { node } if node == "n1"), "{refused}");
    let mut named = Scenario::named("x");
    named.clients.push(ClientSpec::named("guests"));
    let refused = Gateway::open(&named, 1, 0, Pace::times(1)).expect_err("orders could mean either");
    assert!(matches!(refused, GatewayError::ReservedName { .. }), "{refused}");
    let refused = Gateway::open(&Scenario::named("x"), 1, 60_000, Pace::times(1)).expect_err("no room");
    assert!(refused.to_string().contains("too few ports"), "{refused}");
}

#[test]
fn clocks_start_at_the_date_of_this_machine_and_with_time_on_demand_at_a_fixed_one() {
    let ask = |ports: Vec<u16>| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        let now = std::time::UNIX_EPOCH.elapsed().expect("after 1970").as_secs();
        assert_eq!(n1.ask(&format!("SET {{b}} 1 EXAT {}", now + 60)), "OK");
        n1.ask("TTL {b}").parse::<i64>().expect("a number")
    };
    let (left_s, _) = serve(0, Pace::times(1), ask);
    assert!((30..=90).contains(&left_s), "{left_s} s");
    let (left_s, _) = serve(0, Pace::on_demand().with_real_date(true), ask);
    assert!((30..=90).contains(&left_s), "{left_s} s");
    let time = |ports: Vec<u16>| TestClient::connect(ports[0]).expect("n1 listens").ask("TIME");
    assert_eq!(with_client(time), with_client(time));
}

#[test]
fn a_stall_of_the_gateway_does_not_set_the_clocks_back() {
    let mut gateway = Gateway::open(&scenario(), 7, 0, Pace::times(1)).expect("ports are free");
    let date = || std::time::UNIX_EPOCH.elapsed().expect("after 1970");
    let start = date();
    gateway.turn().expect("sockets work");
    std::thread::sleep(Duration::from_millis(1_500));
    // A gateway that had skipped the stall would stay behind for ever.
    loop {
        let real = date().saturating_sub(start);
        gateway.turn().expect("sockets work");
        let simulated = Duration::from_nanos(gateway.simulation().now().as_nanos());
        if simulated >= real {
            break;
        }
        assert!(real < PATIENCE, "{simulated:?} were simulated in {real:?}");
    }
}

#[test]
fn a_command_after_a_silence_does_not_run_in_the_past() {
    let mut gateway = Gateway::open(&scenario(), 7, 0, Pace::times(1)).expect("ports are free");
    let port = gateway.ports().map(|(_, port)| port).next().expect("there are nodes");
    let mut n1 = TestClient::connect(port).expect("n1 listens");
    // The gateway turns only in here, so it finds the silence and the next command in the same turn.
    let mut ask = |line: &str| {
        n1.send(&[line]);
        n1.socket.set_nonblocking(true).expect("it is open");
        let is_answered = (0..10_000).any(|_| {
            gateway.turn().expect("sockets work");
            n1.socket.peek(&mut [0]).is_ok()
        });
        assert!(is_answered, "{line}");
        n1.socket.set_nonblocking(false).expect("it is open");
        n1.read_reply().expect("a reply").to_string()
    };
    assert_eq!(ask("PING"), "PONG");
    // On a busy machine, a turn may use up its time slice before it has simulated the silence.
    let has_expired = (0..20).any(|_| {
        assert_eq!(ask("SET {b} 1 PX 30"), "OK");
        std::thread::sleep(Duration::from_millis(45));
        ask("EXISTS {b}") == "0"
    });
    assert!(has_expired, "45 ms are longer than 30 ms");
}

#[test]
fn a_reply_does_not_wait_for_the_simulated_network() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        assert_eq!(n1.ask("PING"), "PONG");
        let before: u64 = n1.ask("RCSIM TIME").parse().expect("a number");
        (0..500).for_each(|_| assert_eq!(n1.ask("PING"), "PONG"));
        let after: u64 = n1.ask("RCSIM TIME").parse().expect("a number");
        // With the latency of the scenario they would take 850 ms and more.
        assert!(after - before < 500, "500 replies took {} ms", after - before);
    });
}

#[test]
fn a_web_page_can_give_neither_commands_nor_orders() {
    with_client(|ports| {
        for port in [ports[0], ports[6]] {
            for request in ["POST / HTTP/1.1\r\nHost: x\r\n\r\n", "PING\r\nhost: x\r\n\r\n"] {
                let mut browser = TestClient::connect(port).expect("it listens");
                let body = "SET {b} 1\r\nRCSIM crash n2\r\n";
                browser.socket.write_all(format!("{request}{body}").as_bytes()).expect("it is open");
                assert_eq!(browser.read_reply(), None, "{request}");
            }
        }
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        assert_eq!(n1.ask("EXISTS {b}"), "0");
        assert_eq!(TestClient::connect(ports[1]).expect("n2 lives").ask("PING"), "PONG");
    });
}

#[test]
fn the_order_port_answers_what_client_libraries_ask_first() {
    with_client(|ports| {
        let mut orders = TestClient::connect(ports[6]).expect("the gateway listens");
        for (command, expected) in [
            ("CLIENT SETINFO LIB-NAME x", "OK"),
            ("CLIENT SETNAME x", "OK"),
            ("PING hello", "hello"),
            ("SELECT 0", "OK"),
            ("HELLO 4", "-NOPROTO unsupported protocol version"),
        ] {
            assert_eq!(orders.ask(command), expected, "{command}");
        }
        let info = orders.ask("INFO");
        assert!(info.contains("redis_version:") && info.contains("\r\nloading:0\r\n"), "{info}");
        assert!(orders.ask("CLIENT ID").parse::<u64>().is_ok());
        assert_eq!(orders.ask("QUIT"), "OK");
        assert_eq!(orders.read_reply(), None);
    });
}

#[test]
fn a_client_that_reads_late_gets_every_reply() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        let value = "x".repeat(10_000);
        assert_eq!(n1.ask(&format!("SET {{b}} {value}")), "OK");
        // As client libraries do it, the whole pipeline is sent before anything is read: 100 MB of replies, and more
        // commands than fit into the buffers of the socket.
        let padding = "y".repeat(900);
        let commands: Vec<String> = (0..10_000).map(|_| format!("MGET {{b}} {{b}}{padding}")).collect();
        let lines: Vec<&str> = commands.iter().map(String::as_str).collect();
        n1.send(&lines);
        for number in 0..10_000 {
            let reply = n1.read_reply();
            let is_right = matches!(&reply, Some(Reply::Array(items)) if items[0] == Reply::bulk(&value));
            assert!(is_right, "reply {number}");
        }
    });
}

#[test]
fn a_subscriber_that_never_reads_is_disconnected_and_the_others_served() {
    with_client(|ports| {
        let mut silent = TestClient::connect(ports[0]).expect("n1 listens");
        assert!(silent.ask("SUBSCRIBE news").contains("subscribe"));
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        let message = format!("PUBLISH news {}", "x".repeat(1_000_000));
        let heard = (0..60).map(|_| n1.ask(&message)).filter(|heard| heard == "1").count();
        assert!((32..59).contains(&heard), "{heard} MB were kept for it");
        assert_eq!(n1.ask("PING"), "PONG");
    });
}

#[test]
fn a_reset_gives_a_new_cluster() {
    serve(31_000 + (std::process::id() % 1_000) as u16, Pace::on_demand(), |ports| {
        let mut orders = TestClient::connect(ports[6]).expect("the gateway listens");
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        let before = orders.ask("RCSIM NODES");
        assert_eq!((n1.ask("SET {b} 1"), orders.ask("RCSIM crash n2")), ("OK".to_owned(), "OK".to_owned()));
        assert_eq!(orders.ask("RCSIM until promoted"), "OK");
        assert_ne!(orders.ask("RCSIM NODES"), before);
        assert_eq!(orders.ask("RCSIM reset"), "OK");
        assert_eq!(n1.read_reply(), None, "its connection is closed, as by a restart");
        assert_eq!(orders.ask("RCSIM NODES"), before);
        let mut n2 = TestClient::connect(ports[1]).expect("n2 listens again");
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        assert_eq!((n1.ask("EXISTS {b}"), n2.ask("PING")), ("0".to_owned(), "PONG".to_owned()));
        // A client that asks a node gets the answer before the connection ends.
        assert_eq!((n1.ask("RCSIM reset"), n1.read_reply()), ("OK".to_owned(), None));
    });
}

#[test]
fn a_client_waits_for_an_event_or_a_state() {
    serve(32_000 + (std::process::id() % 500) as u16, Pace::on_demand(), |ports| {
        let mut orders = TestClient::connect(ports[6]).expect("the gateway listens");
        assert_eq!(orders.ask("RCSIM until slots-covered within 1s"), "OK");
        assert_eq!(orders.ask("RCSIM crash master-of:{b}"), "OK");
        let early = orders.ask("RCSIM until slots-covered within 100ms");
        assert!(early.starts_with("-ERR slots-covered was not reached within 100ms: "), "{early}");
        assert_eq!(orders.ask("RCSIM until promoted"), "OK");
        assert_eq!(orders.ask("RCSIM until slots-covered"), "OK");
        let again =
            "-ERR promoted was not reached within 2s: it did not happen; an earlier promoted does not count";
        assert_eq!(orders.ask("RCSIM until promoted within 2s"), again, "this was another one");
        let mut n4 = TestClient::connect(ports[3]).expect("n4 listens");
        assert_eq!(n4.ask("SET {b} 1"), "OK");
        let nodes = orders.ask("RCSIM nodes");
        let n1 = format!("{{\"name\":\"n1\",\"host\":\"127.0.0.1\",\"port\":{},\"alive\":false", ports[0]);
        assert!(nodes.contains(&n1), "{nodes}");
        assert!(nodes.contains("\"role\":\"master\",\"master\":null,\"slots\":\"0-5460\""), "{nodes}");
        assert!(nodes.ends_with(&format!("\"order_port\":{}}}", ports[6])), "{nodes}");
    });
}

#[test]
fn a_client_asks_what_has_happened_since_the_last_reset() {
    // The owner of the gateway takes the events, or leaves them.
    for takes in [true, false] {
        let scenario = scenario();
        let mut gateway = Gateway::open(&scenario, 1, 0, Pace::on_demand()).expect("there are free ports");
        let port = gateway.order_port();
        #[expect(clippy::disallowed_methods, reason = "the client is outside of the run")]
        let client = std::thread::spawn(move || {
            let mut orders = TestClient::connect(port).expect("the gateway listens");
            assert_eq!(orders.ask("RCSIM crash n1"), "OK");
            assert_eq!(orders.ask("RCSIM until promoted"), "OK");
            let story = orders.ask("RCSIM story");
            let events = orders.ask("RCSIM events");
            assert_eq!(orders.ask("RCSIM reset"), "OK");
            (story, events, orders.ask("RCSIM events"))
        });
        let mut taken = Vec::new();
        while !client.is_finished() {
            gateway.turn().expect("it can poll");
            if takes {
                taken.extend(gateway.take_records());
            }
        }
        let (story, events, events_after_reset) = client.join().expect("its assertions hold");
        assert_eq!(taken.iter().any(|record| record.event.name() == "promoted"), takes);
        let at = |sentence: &str| story.find(sentence).unwrap_or_else(|| panic!("{sentence}: {story}"));
        assert!(at("is killed (kill -9)") < at("becomes master"), "{story}");
        assert_eq!(events.matches("\"event\":\"promoted\"").count(), 1, "{events}");
        assert!(events.starts_with("[{\"at_ms\":"), "{events}");
        assert!(!events_after_reset.contains("crashed"), "{events_after_reset}");
    }
}

/// Lets a client do something a limited number of times, and then not until some time has passed.
const LIMITER: &str = "local times = redis.call('INCR', KEYS[1])
    if times == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
    return times <= tonumber(ARGV[2]) and 1 or 0";

#[test]
fn ordinary_programs_live_through_a_failover() {
    serve(20_000 + (std::process::id() % 900) as u16, Pace::on_demand(), |ports| {
        let connect = |node: usize| TestClient::connect(ports[node]).expect("the node listens");
        let mut master = connect(0);
        let mut replica = connect(3);
        let limited =
            |client: &mut TestClient| client.ask_words(&["EVAL", LIMITER, "1", "limit:{b}", "60000", "2"]);
        // Sessions in hashes, a limiter, a leaderboard, a queue in a stream, and one in a list that a client waits for.
        assert_eq!(master.ask("HSET session:{b} user alice cart 3"), "2");
        assert_eq!((limited(&mut master), limited(&mut master)), ("1".to_owned(), "1".to_owned()));
        assert_eq!(master.ask("ZADD board:{b} 10 alice 12 bob"), "2");
        assert_eq!(master.ask("XGROUP CREATE jobs:{b} workers $ MKSTREAM"), "OK");
        assert_eq!(master.ask("XADD jobs:{b} 1-1 do this"), "1-1");
        let read = "XREADGROUP GROUP workers w1 STREAMS jobs:{b} >";
        assert_eq!(master.ask(read), "[[jobs:{b} [[1-1 [do this]]]]]");
        let mut waiting = connect(0);
        waiting.send(&["BLPOP queue:{b} 0"]);
        assert_eq!(master.ask("WAIT 1 0"), "1");

        assert_eq!(replica.ask("CLUSTER FAILOVER"), "OK");
        assert_eq!(replica.ask("RCSIM ADVANCE 5s"), "OK");
        let told = waiting.read_reply().expect("an error").to_string();
        assert!(told.starts_with("-UNBLOCKED force unblock from blocking operation"), "{told}");
        assert_eq!(waiting.read_reply(), None);
        assert!(master.ask("HGET session:{b} user").starts_with("-MOVED "));

        assert_eq!(replica.ask("HGETALL session:{b}"), "[user alice cart 3]");
        assert_eq!(limited(&mut replica), "0", "the limit went with the failover");
        assert_eq!(replica.ask("ZINCRBY board:{b} 5 alice"), "15");
        assert_eq!(replica.ask("ZRANGE board:{b} 0 -1 REV WITHSCORES"), "[alice 15 bob 12]");
        let again = "XAUTOCLAIM jobs:{b} workers w2 0 0";
        assert_eq!(replica.ask(again), "[0-0 [[1-1 [do this]]] []]");
        assert_eq!(replica.ask("XACK jobs:{b} workers 1-1"), "1");
        let mut waiting = connect(3);
        waiting.send(&["BLPOP queue:{b} 0"]);
        assert_eq!(replica.ask("RPUSH queue:{b} job"), "1");
        assert_eq!(waiting.read_reply().map(|reply| reply.to_string()).as_deref(), Some("[queue:{b} job]"));
    });
}
