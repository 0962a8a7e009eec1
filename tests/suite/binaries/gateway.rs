//! Server binaries behind the gateway, as a real client sees them.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::sync::Arc;

use rcsim::Simulation;
use rcsim::binaries::Servers;
use rcsim_gateway::{Gateway, OpenOptions, Pace, default_cluster};
use rcsim_scenario::Scenario;

use super::binaries;

#[test]
#[ignore = "needs server binaries"]
fn binary_nodes_serve_real_clients_while_they_move_join_and_leave() {
    for path in binaries() {
        let servers = Servers::all(&path).unwrap();
        let start = move |scenario: &Scenario, seed| {
            Simulation::from_scenario_with(scenario, seed, &servers).map_err(|error| error.to_string())
        };
        let mut scenario = default_cluster();
        scenario.cluster.settings.push(("repl-diskless-sync-delay".to_owned(), "0".to_owned()));
        let first = "127.0.0.1:0".parse().unwrap();
        let options =
            OpenOptions { starter: Some(Arc::new(start)), ..OpenOptions::at(first, Pace::on_demand()) };
        let gateway = Gateway::open_with(&scenario, 1, options).unwrap();
        let cluster = gateway.into_background().unwrap();
        let play = |orders: &[&str]| orders.iter().for_each(|order| _ = cluster.order(order).unwrap());
        let address = |node: &str| cluster.node_addresses().into_iter().find(|it| it.0 == node).unwrap().1;
        let increment = |node: &str| {
            let mut socket = TcpStream::connect(address(node)).unwrap();
            let mut line = String::new();
            socket.write_all(b"INCR b\r\n").unwrap();
            BufReader::new(socket).read_line(&mut line).unwrap();
            line.trim_end().to_owned()
        };
        play(&["inject-reply n1 1 -TRYAGAIN", "lose-reply *"]);
        assert_eq!(["n1"; 3].map(increment), ["-TRYAGAIN", "", ":2"]);
        play(&["advance 100ms", "crash n1", "until promoted", r#"{ "restart": "n1", "address": "new" }"#]);
        play(&["advance 3s", "failover n1", "until converged"]);
        assert_eq!(["n1", "n2"].map(increment), [":3".to_owned(), format!("-MOVED 3300 {}", address("n1"))]);
        play(&["add-shard", "move-slot 3300 e1 half"]);
        assert_eq!(increment("n1"), format!("-ASK 3300 {}", address("e1")));
        play(&["move-slot 3300 e1", "remove-shard n1", "remove-shard e1", "remove-node n6"]);
        assert_eq!((increment("n2"), cluster.addresses().len()), (":4".to_owned(), 3));
        assert!(cluster.lost_writes().is_err(), "they are not tracked in binaries");
        play(&["reset"]);
        assert_eq!(increment("n1"), ":1");
        cluster.stop().unwrap().check_servers().unwrap();
    }
}
