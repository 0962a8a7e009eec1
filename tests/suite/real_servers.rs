//! Real servers in a simulated cluster: three masters are simulated, three replicas are real, and masters of both kinds die.
//!
//! `RCSIM_REAL_SERVER` names another server program than `redis-server`.

use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use rcsim_gateway::{BackgroundGateway, Gateway, Pace, default_cluster};
use rcsim_protocol::Version;

use crate::real_server::{RealServer, free_ports};

const NODE_TIMEOUT: &str = "2000";
/// For a test in which a process stands still: its links would be renewed after this time.
const LONG_NODE_TIMEOUT: &str = "600000";
/// Between two looks. A failover takes two or three node timeouts, a full synchronisation five seconds.
const PAUSE: Duration = Duration::from_millis(50);
const LOOKS: u32 = 1_000;

fn start_server(node_timeout: &str) -> RealServer {
    let server = RealServer::node(program(), free_ports(1), &["--cluster-node-timeout", node_timeout]);
    server.unwrap_or_else(|error| panic!("{error}"))
}

#[test]
fn counted_data_cannot_have_an_open_bus() {
    let scenario =
        rcsim::parse(r#"{ "name": "x", "data": { "bytes": "1MB", "keys": 10 } }"#).expect("it is valid");
    let refused = Gateway::open(&scenario, 1, 0, Pace::times(1)).and_then(Gateway::with_bus).err();
    assert!(refused.is_some_and(|error| error.to_string().contains("cannot replicate counted `data`")));
}

/// Three simulated masters that real servers can meet.
fn three_masters(settings: &[(&str, &str)]) -> BackgroundGateway {
    let mut scenario = default_cluster();
    scenario.cluster.replicas = 0;
    scenario.cluster.set_version(version_of(&program()));
    scenario.cluster.settings =
        settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let gateway = Gateway::open(&scenario, 1, 0, Pace::times(1)).and_then(Gateway::with_bus);
    gateway.and_then(Gateway::into_background).expect("some ports are free")
}

fn program() -> String {
    std::env::var("RCSIM_REAL_SERVER").unwrap_or_else(|_| "redis-server".to_owned())
}

/// The version that simulated nodes must have to read the data of this server, and it theirs.
fn version_of(program: &str) -> Version {
    let output = Command::new(program).arg("--version").output();
    let output = output.unwrap_or_else(|error| panic!("{program} does not start: {error}"));
    let text = String::from_utf8_lossy(&output.stdout).to_lowercase();
    let family = text.split(' ').next().expect("it says its name");
    let number = text.split("v=").nth(1).expect("it says its version");
    let names = Version::ALL.iter().map(|(version, name, _)| (*version, name.trim_start_matches(family)));
    let known = names.filter(|(_, name)| name.strip_prefix('-').is_some_and(|name| number.starts_with(name)));
    known.map(|(version, _)| version).next().unwrap_or_else(|| panic!("there is no profile for {text}"))
}

fn ask(port: u16, command: &str) -> String {
    let output =
        Command::new("redis-cli").args(["-c", "-p", &port.to_string()]).args(command.split(' ')).output();
    let output = output.expect("redis-cli is there: apt-get install redis-tools");
    String::from_utf8_lossy(&output.stdout).trim_end().to_owned()
}

fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    for _ in 0..LOOKS {
        if holds() {
            return;
        }
        sleep(PAUSE);
    }
    panic!("{what}: not within {:?}", PAUSE * LOOKS);
}

/// What INFO replication says about one thing.
fn replication(port: u16, field: &str) -> String {
    let info = ask(port, "INFO replication");
    let line = info.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
    line.unwrap_or_default().trim().to_owned()
}

fn has_whole_stream(replica: u16, master: u16) -> bool {
    replication(replica, "master_link_status") == "up"
        && replication(replica, "master_repl_offset") == replication(master, "master_repl_offset")
}

fn order(cluster: &BackgroundGateway, order: &str) {
    let answer = cluster.order(order).unwrap_or_else(|error| panic!("{error}"));
    assert!(answer.starts_with("OK"), "{order}: {answer}");
}

#[test]
#[ignore = "needs a real server, and real time"]
fn real_and_simulated_masters_fail_and_are_replaced_by_each_other() {
    let cluster = three_masters(&[("cluster-node-timeout", NODE_TIMEOUT)]);
    let simulated: Vec<u16> = cluster.addresses().iter().map(|address| address.port()).collect();
    let mut real: Vec<RealServer> = (0..3).map(|_| start_server(NODE_TIMEOUT)).collect();
    for (server, master) in real.iter().zip(&simulated) {
        assert_eq!(ask(server.port, &format!("CLUSTER MEET 127.0.0.1 {master}")), "OK");
    }
    for (server, master) in real.iter().zip(&simulated) {
        let id = ask(*master, "CLUSTER MYID");
        wait_until("the server knows its master", || {
            ask(server.port, &format!("CLUSTER REPLICATE {id}")) == "OK"
        });
    }
    for number in 0..100 {
        assert_eq!(ask(simulated[0], &format!("SET key:{number} {number}")), "OK");
    }
    for (server, master) in real.iter().zip(&simulated) {
        wait_until("the replica has the data of its simulated master", || {
            has_whole_stream(server.port, *master)
        });
    }

    // Simulated masters die, and real replicas take over.
    for (index, name) in ["n1", "n2"].into_iter().enumerate() {
        order(&cluster, &format!("crash {name}"));
        wait_until("a real replica takes over", || replication(real[index].port, "role") == "master");
        order(&cluster, &format!("restart {name}"));
        let old = simulated[index];
        let new = real[index].port;
        wait_until("the old master has the data of its real successor", || has_whole_stream(old, new));
    }

    // Real masters die, and simulated replicas take over.
    for index in 0..2 {
        real[index].process.kill().expect("it runs");
        wait_until("a simulated replica takes over", || replication(simulated[index], "role") == "master");
    }

    // A partition acts on real servers, too: the last one is alone with its simulated master.
    let name = format!("real-{}", real[2].port);
    order(&cluster, &format!("partition {name}"));
    wait_until("the replica is marked", || ask(simulated[0], "CLUSTER NODES").contains("slave,fail"));
    order(&cluster, "heal");
    wait_until("it is back", || !ask(simulated[0], "CLUSTER NODES").contains("slave,fail"));

    wait_until("all slots are served", || ask(simulated[0], "CLUSTER INFO").contains("cluster_state:ok"));
    for number in 0..100 {
        assert_eq!(ask(simulated[0], &format!("GET key:{number}")), number.to_string());
    }
    let outcome = cluster.stop().expect("the sockets worked").finish();
    // Known weaknesses of real servers show here, too: how two nodes interleave is up to the machine.
    let new: Vec<_> = outcome.findings.iter().filter(|finding| finding.known_as.is_none()).collect();
    assert!(new.is_empty(), "{new:?}");
}

#[test]
#[ignore = "needs a real server, and real time"]
fn real_and_simulated_servers_lk_9_a_link_is_dropped_when_a_stopped_server_leaves_too_much_unread() {
    let limit = ("cluster-link-sendbuf-limit", "1mb");
    let cluster = three_masters(&[("cluster-node-timeout", LONG_NODE_TIMEOUT), limit]);
    let master = cluster.addresses()[0].port();
    let server = start_server(LONG_NODE_TIMEOUT);
    assert_eq!(ask(server.port, &format!("CLUSTER MEET 127.0.0.1 {master}")), "OK");
    wait_until("they know each other", || ask(server.port, "CLUSTER INFO").contains("cluster_known_nodes:4"));
    let signal = |name: &str| {
        let sent = Command::new("kill").args([name, &server.process.id().to_string()]).status();
        assert!(sent.expect("there is the command kill").success());
    };
    signal("-STOP");
    let publish = format!("PUBLISH news {}", "x".repeat(100_000));
    wait_until("its link is dropped", || {
        assert_eq!(ask(master, &publish), "0");
        !ask(master, "CLUSTER INFO").contains("total_cluster_links_buffer_limit_exceeded:0")
    });
    signal("-CONT");
    wait_until("its link is back", || !ask(master, "CLUSTER NODES").contains("disconnected"));
}
