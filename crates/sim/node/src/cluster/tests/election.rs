//! The candidate: whether and when it starts an election, how it counts votes, and its promotion.

use std::net::SocketAddr;

use rcsim_observe::Event;
use rcsim_observe::reason::CannotFailover;
use rcsim_protocol::bus::{Body, Heartbeat};
use rcsim_protocol::{Change, Epoch, NodeIx, Offset, Settings, Slot, Version};

use crate::cluster::Resync;
use crate::cluster::fake::{
    Action, MASTERS, Network, OFFSET, REPLICAS, SIBLING, START_MS, TIMEOUT_MS, all_members, all_versions, ip,
};

const MASTER: NodeIx = MASTERS[0];
const CANDIDATE: NodeIx = REPLICAS[0];

impl Network {
    /// Tells the candidate that its master has failed, and runs its cron. Returns all its events.
    fn fail_master(&mut self) -> Vec<Event> {
        self.announce_fail(CANDIDATE, MASTER);
        self.cron(CANDIDATE);
        self.events(CANDIDATE)
    }

    /// Sends the candidate a PONG in which its sibling reports this offset.
    fn report_sibling_offset(&mut self, offset: Offset) {
        self[SIBLING].host.offset = offset;
        let pong = self.message(SIBLING, Body::Pong(Heartbeat::default()));
        self.send(CANDIDATE, &pong);
    }

    /// Sends the candidate a vote for this epoch.
    fn vote(&mut self, voter: NodeIx, epoch: u64) {
        let mut vote = self.message(voter, Body::AuthAck);
        vote.header.current_epoch = Epoch(epoch);
        self.send(CANDIDATE, &vote);
    }

    /// The start time of the candidate's election, in Unix ms, if it has scheduled one.
    fn election_start_ms(&self) -> Option<i64> {
        self[CANDIDATE].cluster.candidacy_view().map(|candidacy| candidacy.due_ms)
    }
}

/// A network in which the candidate has just asked for votes in epoch 4. The requests are not delivered.
fn in_election(version: Version) -> Network {
    let mut network = Network::new(version);
    network.fail_master();
    network.now_ms = network.election_start_ms().expect("an election is scheduled");
    assert!(network.cron(CANDIDATE).contains(&Event::ElectionStarted { epoch: Epoch(4), manual: false }));
    network
}

/// The fixed part of the election delay, in ms (EL-6, DV-36).
fn delay_unit_ms(version: Version) -> i64 {
    if version.has(Change::DelaysFollowTimeout) { TIMEOUT_MS / 30 } else { 500 }
}

#[test]
fn no_election_is_scheduled_while_the_master_is_healthy_el_2() {
    for mut network in all_versions().map(Network::new) {
        network.run_for(2 * TIMEOUT_MS);
        assert_eq!(network.election_start_ms(), None);
    }
}

#[test]
fn cluster_replica_no_failover_prevents_an_election_el_2() {
    for version in all_versions() {
        let mut network = Network::with_settings(version, |settings| {
            settings.cluster_replica_no_failover = rcsim_protocol::settings::NoFailover::Yes
        });
        assert!(network.fail_master().contains(&Event::CannotFailover { why: CannotFailover::NoFailover }));
        assert_eq!(network.election_start_ms(), None);
    }
}

#[test]
fn a_replica_with_stale_data_starts_no_election_el_3_el_5() {
    // The ping period of 10 s, ten node timeouts, and one more that is deducted from the age.
    let limit_s = 10 + 11 * TIMEOUT_MS / 1000;
    for version in all_versions() {
        for (factor, silence_s, is_allowed) in
            [(10, limit_s, true), (10, limit_s + 1, false), (0, 9_999, true)]
        {
            let configure = |settings: &mut Settings| settings.cluster_replica_validity_factor = factor;
            let mut network = Network::with_settings(version, configure);
            network[CANDIDATE].host.master_silence_s = silence_s;
            network.fail_master();
            assert_eq!(network.election_start_ms().is_some(), is_allowed, "{version:?}, {silence_s} s");
        }
    }
}

#[test]
fn each_sibling_with_a_greater_offset_delays_the_election_el_6_el_10() {
    for version in all_versions() {
        for (sibling_offset, rank) in [(Offset(OFFSET.0 - 1), 0), (OFFSET.plus(1), 1)] {
            let mut network = Network::new(version);
            network.report_sibling_offset(sibling_offset);
            network.fail_master();
            let delay_ms = network.election_start_ms().expect("an election is scheduled") - START_MS;
            assert_eq!(delay_ms / delay_unit_ms(version), 1 + 2 * rank, "{version:?}: {delay_ms} ms");
        }
    }
}

#[test]
fn a_rank_that_gets_worse_postpones_the_election_el_7() {
    for version in all_versions() {
        let mut network = Network::new(version);
        network.report_sibling_offset(Offset(OFFSET.0 - 1));
        network.fail_master();
        let postponed = network.election_start_ms().map(|start_ms| start_ms + 2 * delay_unit_ms(version));
        network.report_sibling_offset(OFFSET.plus(1));
        network.cron(CANDIDATE);
        assert_eq!(network.election_start_ms(), postponed, "{version:?}");
    }
}

#[test]
fn the_candidate_takes_a_new_epoch_at_the_start_time_and_not_before_el_8_el_9() {
    for mut network in all_versions().map(Network::new) {
        network.fail_master();
        let start_ms = network.election_start_ms().expect("an election is scheduled");
        for (now_ms, epoch) in [(start_ms - 1, 3), (start_ms, 4), (start_ms + 100, 4)] {
            network.now_ms = now_ms;
            network.cron(CANDIDATE);
            assert_eq!(network[CANDIDATE].cluster.current_epoch(), Epoch(epoch));
        }
    }
}

#[test]
fn a_majority_of_votes_promotes_the_candidate_el_11_el_18() {
    for mut network in all_versions().map(in_election) {
        network.vote(MASTERS[1], 4);
        assert!(!network[CANDIDATE].cluster.am_master());
        network.vote(MASTERS[2], 4);
        let winner = &network[CANDIDATE];
        assert!(winner.cluster.am_master());
        assert_eq!((winner.cluster.config_epoch(), winner.cluster.slot_count(CANDIDATE)), (Epoch(4), 6_000));
        assert_eq!(winner.host.actions, [Action::StopReplication]);
    }
}

#[test]
fn votes_of_replicas_and_of_older_epochs_do_not_count_el_23_pk_22() {
    for mut network in all_versions().map(in_election) {
        network.vote(REPLICAS[1], 4);
        network.vote(MASTERS[1], 3);
        assert_eq!(network[CANDIDATE].cluster.candidacy.votes, 0);
    }
}

#[test]
fn votes_count_for_two_node_timeouts_el_1_el_8() {
    for version in all_versions() {
        for (age_ms, wins) in [(2 * TIMEOUT_MS, true), (2 * TIMEOUT_MS + 1, false)] {
            let mut network = in_election(version);
            network.now_ms += age_ms;
            network.vote(MASTERS[1], 4);
            network.vote(MASTERS[2], 4);
            assert_eq!(network[CANDIDATE].cluster.am_master(), wins, "{version:?}");
        }
    }
}

#[test]
fn a_lost_election_is_retried_after_four_node_timeouts_with_no_votes_el_24() {
    for mut network in all_versions().map(in_election) {
        let first_ms = network.now_ms;
        network.vote(MASTERS[1], 4);
        network.now_ms += 4 * TIMEOUT_MS;
        network.cron(CANDIDATE);
        assert_eq!(network.election_start_ms(), Some(first_ms));
        network.now_ms += 1;
        network.cron(CANDIDATE);
        assert!(network.election_start_ms() > Some(network.now_ms));
        assert_eq!(network[CANDIDATE].cluster.candidacy.votes, 0);
    }
}

#[test]
fn the_best_replica_replaces_a_stopped_master_and_the_shard_follows_it_el_20() {
    for mut network in all_versions().map(Network::new) {
        network.report_sibling_offset(OFFSET.plus(1));
        network[MASTER].is_stopped = true;
        network.run_for(3 * TIMEOUT_MS);
        network[MASTER].is_stopped = false;
        network.run_for(TIMEOUT_MS);
        for node in all_members() {
            assert_eq!(network[node].cluster.owner_of(Slot::new(0).expect("a slot")), Some(SIBLING));
        }
        let winner = Some(SocketAddr::new(ip(SIBLING), 6379));
        assert_eq!(network[CANDIDATE].host.actions, [Action::SwitchMaster(winner, Resync::CachedMaster)]);
        assert_eq!(network[MASTER].host.actions, [Action::SwitchMaster(winner, Resync::OwnHistory)]);
    }
}

#[test]
fn a_manual_failover_pauses_writes_until_the_replica_has_caught_up_and_won_mf_8_mf_11() {
    for mut network in all_versions().map(Network::new) {
        network[MASTER].host.offset = OFFSET.plus(50);
        network.command(CANDIDATE, "FAILOVER").expect("its master is healthy");
        network.deliver_all();
        network.run_for(500);
        assert_eq!(network[MASTER].host.actions, [Action::PauseWrites { until_ms: START_MS + 10_000 }]);
        assert!(!network[CANDIDATE].cluster.am_master());
        network[CANDIDATE].host.offset = OFFSET.plus(50);
        network.run_for(500);
        assert!(network[CANDIDATE].cluster.am_master());
        assert_eq!(network[MASTER].host.actions.last(), Some(&Action::ResumeWrites));
    }
}
