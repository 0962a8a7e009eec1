//! A gateway in the background with time on demand, for tests that give orders and look at the sockets afterwards.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use rcsim_gateway::{BackgroundGateway, Gateway, NodeActivity, Pace};
use rcsim_observe::Verdict;
use rcsim_scenario::Scenario;

use super::{PATIENCE, TestClient, scenario};

pub(super) struct Stage(pub(super) BackgroundGateway);

impl Stage {
    pub(super) fn new() -> Stage {
        Stage::of(&scenario())
    }

    pub(super) fn of(scenario: &Scenario) -> Stage {
        let gateway = Gateway::open(scenario, 7, 0, Pace::on_demand()).unwrap_or_else(|why| panic!("{why}"));
        Stage(gateway.into_background().expect("sockets work"))
    }

    #[track_caller]
    pub(super) fn order(&self, order: &str) -> String {
        self.0.order(order).unwrap_or_else(|why| panic!("{why}"))
    }

    /// Gives orders, each of which must return OK.
    #[track_caller]
    pub(super) fn play(&self, orders: &[&str]) {
        for order in orders {
            assert_eq!(self.order(order), "OK", "{order}");
        }
    }

    #[track_caller]
    pub(super) fn assert_refused(&self, order: &str, why: &str) {
        let refusal = self.0.order(order).expect_err(order).to_string();
        assert!(refusal.contains(why), "{refusal}");
    }

    pub(super) fn names(&self) -> String {
        self.0.node_addresses().into_iter().map(|(name, _)| name).collect::<Vec<_>>().join(" ")
    }

    pub(super) fn address(&self, node: &str) -> SocketAddr {
        self.0.node_addresses().into_iter().find(|(name, _)| name == node).expect("it exists").1
    }

    #[track_caller]
    pub(super) fn client(&self, node: &str) -> TestClient {
        TestClient::connect(self.address(node).port()).expect("it listens")
    }

    pub(super) fn activity(&self, node: &str) -> NodeActivity {
        self.0.activity().expect("it runs").into_iter().find(|it| it.node == node).expect("it has existed")
    }

    /// Checks that no write is lost, and that no invariant is violated after the cluster has had time to settle.
    #[track_caller]
    pub(super) fn assert_sound(self) {
        self.play(&["advance 10s", "until converged"]);
        assert_eq!(self.0.lost_writes().expect("they are known"), []);
        let summary = self.0.stop().expect("sockets work").into_summary();
        assert_eq!(summary.verdict, Verdict::Passed, "{}", rcsim::verdict_line(&summary));
    }
}

/// Checks what becomes of a connect; `None` is success. The kernel answers at once if it answers at all.
#[track_caller]
pub(super) fn assert_connect(address: SocketAddr, expected: Option<ErrorKind>) {
    let limit = if expected == Some(ErrorKind::TimedOut) { Duration::from_millis(30) } else { PATIENCE };
    assert_eq!(TcpStream::connect_timeout(&address, limit).err().map(|error| error.kind()), expected);
}

impl TestClient {
    /// Sends a pipeline, and returns its replies.
    pub(super) fn ask_all(&mut self, lines: &[&str]) -> Vec<String> {
        self.send(lines);
        lines.iter().map(|_| self.read_reply().map_or("closed".to_owned(), |it| it.to_string())).collect()
    }
}
