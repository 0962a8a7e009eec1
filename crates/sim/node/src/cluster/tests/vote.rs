//! The voter's checks (EL-14).

use rcsim_observe::Event;
use rcsim_observe::reason::VoteDenied;
use rcsim_protocol::bus::{Body, Message, MessageKind};
use rcsim_protocol::{Change, Epoch, NodeIx, Slot, Version};

use crate::cluster::fake::{MASTERS, Network, REPLICAS, SIBLING, TIMEOUT_MS, all_versions};
use crate::data::disk::DiskStep;
use crate::effect::Effect;

const VOTER: NodeIx = MASTERS[1];
const CANDIDATE: NodeIx = REPLICAS[0];

/// A network in which the voter flags the candidate's master as FAIL.
fn with_failed_master(version: Version) -> Network {
    let mut network = Network::new(version);
    network.announce_fail(VOTER, MASTERS[0]);
    network
}

fn request(network: &mut Network, candidate: NodeIx, epoch: u64) -> Message {
    let mut request = network.message(candidate, Body::AuthRequest);
    request.header.current_epoch = Epoch(epoch);
    request
}

/// The voter's decision. Checks that it sends a vote only if it grants one.
fn decide(network: &mut Network, voter: NodeIx, request: &Message) -> Result<Epoch, VoteDenied> {
    network[voter].effects.clear();
    let decision = network.send(voter, request).into_iter().find_map(|event| match event {
        Event::VoteGranted { epoch, .. } => Some(Ok(epoch)),
        Event::VoteDenied { why, .. } => Some(Err(why)),
        _ => None,
    });
    let decision = decision.expect("the voter decides");
    assert_eq!(network[voter].effects.iter().any(is_vote), decision.is_ok());
    decision
}

fn ask(network: &mut Network, candidate: NodeIx, epoch: u64) -> Result<Epoch, VoteDenied> {
    let request = request(network, candidate, epoch);
    decide(network, VOTER, &request)
}

fn is_vote(effect: &Effect) -> bool {
    matches!(effect, Effect::Send(_, message) if message.kind() == MessageKind::AuthAck)
}

#[test]
fn a_replica_does_not_vote_el_14_1() {
    for mut network in all_versions().map(Network::new) {
        network.announce_fail(REPLICAS[1], MASTERS[0]);
        let request = request(&mut network, CANDIDATE, 4);
        assert_eq!(decide(&mut network, REPLICAS[1], &request), Err(VoteDenied::NoVoter));
    }
}

#[test]
fn a_master_without_slots_does_not_vote_el_14_1() {
    for mut network in all_versions().map(with_failed_master) {
        network.command(VOTER, "FLUSHSLOTS").expect("it has no keys");
        assert_eq!(ask(&mut network, CANDIDATE, 4), Err(VoteDenied::NoVoter));
    }
}

#[test]
fn a_request_from_an_older_epoch_is_denied_el_14_2() {
    for mut network in all_versions().map(with_failed_master) {
        let denied = VoteDenied::OldEpoch { request: Epoch(2), current: Epoch(3) };
        assert_eq!(ask(&mut network, CANDIDATE, 2), Err(denied));
        assert_eq!(ask(&mut network, CANDIDATE, 3), Ok(Epoch(3)));
    }
}

#[test]
fn a_voter_has_one_vote_per_epoch_for_all_shards_el_14_3_el_17() {
    for mut network in all_versions().map(with_failed_master) {
        network.announce_fail(VOTER, MASTERS[2]);
        assert_eq!(ask(&mut network, CANDIDATE, 4), Ok(Epoch(4)));
        assert_eq!(ask(&mut network, REPLICAS[2], 4), Err(VoteDenied::AlreadyVoted { epoch: Epoch(4) }));
        assert_eq!(ask(&mut network, REPLICAS[2], 5), Ok(Epoch(5)));
    }
}

#[test]
fn a_master_gets_no_vote_el_14_4() {
    for mut network in all_versions().map(with_failed_master) {
        assert_eq!(ask(&mut network, MASTERS[2], 4), Err(VoteDenied::RequesterIsMaster));
    }
}

#[test]
fn a_healthy_master_is_replaced_only_by_a_forced_request_el_14_4() {
    for mut network in all_versions().map(Network::new) {
        let mut request = request(&mut network, CANDIDATE, 4);
        assert_eq!(decide(&mut network, VOTER, &request), Err(VoteDenied::MasterUp));
        request.header.force_ack = true;
        assert_eq!(decide(&mut network, VOTER, &request), Ok(Epoch(4)));
    }
}

#[test]
fn the_voter_trusts_its_own_table_about_the_candidates_master_el_15() {
    for mut network in all_versions().map(with_failed_master) {
        let mut request = request(&mut network, REPLICAS[2], 4);
        request.header.master = Some(MASTERS[0]);
        assert_eq!(decide(&mut network, VOTER, &request), Err(VoteDenied::MasterUp));
        network.command(VOTER, &format!("FORGET {}", network.registry.id(MASTERS[2]))).expect("it is known");
        assert_eq!(decide(&mut network, VOTER, &request), Err(VoteDenied::UnknownMaster));
    }
}

#[test]
fn a_second_vote_for_a_shard_waits_two_node_timeouts_el_14_5_dv_41() {
    for version in all_versions() {
        let mut network = with_failed_master(version);
        assert_eq!(ask(&mut network, CANDIDATE, 4), Ok(Epoch(4)));
        network.now_ms += 2 * TIMEOUT_MS - 1;
        let early = match version.has(Change::ShardsVoteAnyTime) {
            true => Ok(Epoch(5)),
            false => Err(VoteDenied::TooSoon { wait_ms: 1 }),
        };
        assert_eq!(ask(&mut network, SIBLING, 5), early, "{version:?}");
        network.now_ms += 1;
        assert_eq!(ask(&mut network, SIBLING, 6), Ok(Epoch(6)), "{version:?}");
    }
}

#[test]
fn a_claim_on_a_slot_with_a_newer_owner_is_denied_el_14_6() {
    for mut network in all_versions().map(with_failed_master) {
        let mut request = request(&mut network, CANDIDATE, 4);
        request.header.slots.insert(Slot::LAST);
        let denied = VoteDenied::SlotEpoch { slot: Slot::LAST, owner: Epoch(3), request: Epoch(1) };
        assert_eq!(decide(&mut network, VOTER, &request), Err(denied));
    }
}

#[test]
fn a_vote_is_synced_to_disk_before_it_is_sent_el_14_7_lp_4() {
    for mut network in all_versions().map(with_failed_master) {
        assert_eq!(ask(&mut network, CANDIDATE, 4), Ok(Epoch(4)));
        let is_sync = |step: &DiskStep| matches!(step, DiskStep::Fsync { .. });
        let mut before_vote = network[VOTER].effects.iter().take_while(|effect| !is_vote(effect));
        assert!(
            before_vote.any(|effect| matches!(effect, Effect::Disk(save) if save.steps.iter().any(is_sync)))
        );
    }
}
