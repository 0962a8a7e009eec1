//! Failure detection: PFAIL, failure reports, FAIL, and clearing both flags.

use rcsim_observe::Event;
use rcsim_observe::reason::FailCleared;
use rcsim_protocol::bus::{Body, GossipEntry, Heartbeat};
use rcsim_protocol::{Card, Change, NodeFlags, NodeIx, Reply, Version};

use crate::cluster::fake::{MASTERS, Network, REPLICAS, TIMEOUT_MS, all_members, all_versions};

const SUBJECT: NodeIx = MASTERS[0];
const OBSERVER: NodeIx = MASTERS[1];
const REPORTER: NodeIx = MASTERS[2];

impl Network {
    /// Sends a PING whose gossip gives the subject these flags. Returns the receiver's events.
    fn gossip(&mut self, from: NodeIx, to: NodeIx, flags: NodeFlags) -> Vec<Event> {
        let address = self[to].cluster.address(SUBJECT);
        let card = self.registry.card(Card { node: SUBJECT, address, flags: flags | NodeFlags::MASTER });
        let gossip = [GossipEntry { card, ping_sent: 0, pong_received: 0 }].into_iter().collect();
        let ping = self.message(from, Body::Ping(Heartbeat { gossip, ..Heartbeat::default() }));
        self.send(to, &ping)
    }

    /// Sends a PONG on the receiver's outbound link. Returns the receiver's events.
    fn pong(&mut self, from: NodeIx, to: NodeIx) -> Vec<Event> {
        let link = self[to].cluster.view.peer(from).link().expect("the receiver has a link");
        let pong = self.message(from, Body::Pong(Heartbeat::default()));
        self.receive(to, link, &pong)
    }

    /// Makes the observer ping the subject, and lets `ms` pass without an answer.
    fn ping_in_vain(&mut self, observer: NodeIx, ms: i64) {
        self.turn(observer, |cluster, host, cx| cluster.send_ping(SUBJECT, host, cx));
        self.now_ms += ms;
    }

    /// The PFAIL and FAIL flags that the observer has for the subject.
    fn failure_flags(&self, observer: NodeIx) -> NodeFlags {
        self[observer].cluster.flags(SUBJECT) & (NodeFlags::PFAIL | NodeFlags::FAIL)
    }

    fn count_reports(&mut self) -> Reply {
        let line = format!("COUNT-FAILURE-REPORTS {}", self.registry.id(SUBJECT));
        self.command(OBSERVER, &line).expect("the subject is known")
    }
}

/// A network in which the observer flags the subject as PFAIL.
fn with_suspicion(version: Version, observer: NodeIx) -> Network {
    let mut network = Network::new(version);
    network.ping_in_vain(observer, TIMEOUT_MS + 1);
    network.cron(observer);
    assert_eq!(network.failure_flags(observer), NodeFlags::PFAIL);
    network
}

#[test]
fn any_node_sets_pfail_once_a_ping_is_older_than_the_node_timeout_fd_1() {
    for (version, observer) in
        all_versions().flat_map(|version| [(version, OBSERVER), (version, REPLICAS[1])])
    {
        let mut network = Network::new(version);
        network.ping_in_vain(observer, TIMEOUT_MS);
        network.cron(observer);
        assert_eq!(network.failure_flags(observer), NodeFlags::NONE);
        network.now_ms += 1;
        assert!(network.cron(observer).contains(&Event::Pfail { subject: SUBJECT }));
    }
}

#[test]
fn any_packet_from_a_node_delays_its_pfail_fd_2() {
    for mut network in all_versions().map(Network::new) {
        network.ping_in_vain(OBSERVER, TIMEOUT_MS);
        let ping = network.message(SUBJECT, Body::Ping(Heartbeat::default()));
        network.send(OBSERVER, &ping);
        network.now_ms += TIMEOUT_MS;
        network.cron(OBSERVER);
        assert_eq!(network.failure_flags(OBSERVER), NodeFlags::NONE);
    }
}

#[test]
fn only_a_pong_on_the_outbound_link_clears_pfail_fd_3() {
    for version in all_versions() {
        let mut network = with_suspicion(version, OBSERVER);
        for body in [Body::Ping(Heartbeat::default()), Body::Pong(Heartbeat::default())] {
            let inbound = network.message(SUBJECT, body);
            network.send(OBSERVER, &inbound);
            assert_eq!(network.failure_flags(OBSERVER), NodeFlags::PFAIL);
        }
        // The cron has closed the stale link, and now opens another.
        network.cron(OBSERVER);
        assert!(network.pong(SUBJECT, OBSERVER).contains(&Event::PfailCleared { subject: SUBJECT }));
    }
}

#[test]
fn a_failure_report_expires_after_two_node_timeouts_fd_4() {
    for version in all_versions() {
        let mut network = Network::new(version);
        network.gossip(REPORTER, OBSERVER, NodeFlags::PFAIL);
        // Some versions count from the next full second, and drop the report a millisecond earlier (DV-33).
        let rounding_ms = 999 - network.now_ms % 1000;
        network.now_ms +=
            2 * TIMEOUT_MS + if version.has(Change::ReportsEndOnSeconds) { rounding_ms } else { 0 };
        assert_eq!(network.count_reports(), Reply::Integer(1), "{version}");
        network.now_ms += 1;
        assert_eq!(network.count_reports(), Reply::Integer(0));
    }
}

#[test]
fn a_reporter_counts_once_and_can_withdraw_its_report_fd_4() {
    for mut network in all_versions().map(Network::new) {
        network.gossip(REPORTER, OBSERVER, NodeFlags::PFAIL);
        network.gossip(REPORTER, OBSERVER, NodeFlags::PFAIL);
        assert_eq!(network.count_reports(), Reply::Integer(1));
        network.gossip(REPORTER, OBSERVER, NodeFlags::NONE);
        assert_eq!(network.count_reports(), Reply::Integer(0));
    }
}

#[test]
fn the_gossip_of_a_replica_is_no_failure_report_fd_5() {
    for version in all_versions() {
        let mut network = with_suspicion(version, OBSERVER);
        network.gossip(REPLICAS[2], OBSERVER, NodeFlags::PFAIL);
        assert_eq!(network.count_reports(), Reply::Integer(0));
        assert_eq!(network.failure_flags(OBSERVER), NodeFlags::PFAIL);
    }
}

#[test]
fn a_majority_of_masters_sets_fail_and_broadcasts_it_fd_6_fd_11() {
    for version in all_versions() {
        let mut network = with_suspicion(version, OBSERVER);
        let fail = Event::Fail { subject: SUBJECT, reports: 1, own_vote: true, needed: 2 };
        assert!(network.gossip(REPORTER, OBSERVER, NodeFlags::PFAIL).contains(&fail));
        network[SUBJECT].is_stopped = true;
        network.deliver_all();
        for node in all_members().filter(|node| *node != SUBJECT) {
            assert_eq!(network.failure_flags(node), NodeFlags::FAIL, "{version:?} {node:?}");
        }
    }
}

#[test]
fn gossip_alone_does_not_set_fail_fd_6_fd_12() {
    for mut network in all_versions().map(Network::new) {
        network.gossip(OBSERVER, REPLICAS[1], NodeFlags::FAIL);
        network.gossip(REPORTER, REPLICAS[1], NodeFlags::FAIL);
        assert_eq!(network[REPLICAS[1]].cluster.reporters(SUBJECT), [OBSERVER, REPORTER]);
        assert_eq!(network.failure_flags(REPLICAS[1]), NodeFlags::NONE);
    }
}

#[test]
fn setting_pfail_counts_earlier_reports_only_in_some_versions_fd_8_dv_32() {
    for version in all_versions() {
        let mut network = Network::new(version);
        network.gossip(REPORTER, OBSERVER, NodeFlags::PFAIL);
        network.ping_in_vain(OBSERVER, TIMEOUT_MS + 1);
        network.cron(OBSERVER);
        let expected =
            if version.has(Change::EveryVoterCountsAtOnce) { NodeFlags::FAIL } else { NodeFlags::PFAIL };
        assert_eq!(network.failure_flags(OBSERVER), expected, "{version:?}");
    }
}

#[test]
fn a_replica_sets_fail_without_counting_itself_fd_10() {
    for version in all_versions() {
        let mut network = with_suspicion(version, REPLICAS[1]);
        let missing = Event::FailQuorumMissing { subject: SUBJECT, have: 1, needed: 2 };
        assert!(network.gossip(OBSERVER, REPLICAS[1], NodeFlags::PFAIL).contains(&missing));
        network.gossip(REPORTER, REPLICAS[1], NodeFlags::PFAIL);
        assert_eq!(network.failure_flags(REPLICAS[1]), NodeFlags::FAIL);
    }
}

#[test]
fn a_pong_clears_the_fail_flag_of_a_replica_at_once_fd_14() {
    for mut network in all_versions().map(Network::new) {
        network.announce_fail(OBSERVER, REPLICAS[0]);
        let cleared = Event::FailCleared { subject: REPLICAS[0], why: FailCleared::ReplicaReachable };
        assert!(network.pong(REPLICAS[0], OBSERVER).contains(&cleared));
    }
}

#[test]
fn a_master_with_slots_stays_failed_for_two_node_timeouts_fd_14() {
    for mut network in all_versions().map(Network::new) {
        network.announce_fail(OBSERVER, SUBJECT);
        network.now_ms += 2 * TIMEOUT_MS;
        network.pong(SUBJECT, OBSERVER);
        assert_eq!(network.failure_flags(OBSERVER), NodeFlags::FAIL);
        network.now_ms += 1;
        let cleared = Event::FailCleared { subject: SUBJECT, why: FailCleared::NobodyServesItsSlots };
        assert!(network.pong(SUBJECT, OBSERVER).contains(&cleared));
    }
}

#[test]
fn a_minority_of_masters_never_sets_fail_fd_17() {
    for mut network in all_versions().map(Network::new) {
        network[SUBJECT].is_stopped = true;
        network[REPORTER].is_stopped = true;
        network.run_for(4 * TIMEOUT_MS);
        for node in all_members().filter(|node| !network[*node].is_stopped) {
            assert_eq!(network.failure_flags(node), NodeFlags::PFAIL);
        }
    }
}
