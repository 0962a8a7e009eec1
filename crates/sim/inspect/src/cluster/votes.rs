//! Derives the events of a voter.
//!
//! The log states a vote before it is sent. A vote that appears on the bus without a log line counts all the same.

use litemap::LiteMap;
use rcsim_observe::Event;
use rcsim_observe::reason::VoteDenied;
use rcsim_protocol::bus::Body;
use rcsim_protocol::{Epoch, NodeFlags, NodeIx};

use super::epochs::Epochs;
use super::evidence::{EventSink, Evidence, Observation, Packet};
use super::links::Links;
use super::statement::Statement;
use super::table::Entry;

/// A candidate's latest request.
#[derive(Clone, Copy, Debug)]
struct Request {
    epoch: Epoch,
    is_forced: bool,
    /// The candidate's master according to the request.
    master: Option<NodeIx>,
}

/// The requests and votes of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct Votes {
    requests: LiteMap<NodeIx, Request>,
    /// The votes that were granted and are not yet sent, oldest first: candidate and epoch.
    unsent: Vec<(NodeIx, Epoch)>,
    has_unlogged_vote: bool,
}

impl Votes {
    /// Whether the server has sent a vote without a known log line.
    pub(super) fn has_unlogged_vote(&self) -> bool {
        self.has_unlogged_vote
    }

    /// Follows the requests and the log lines about them.
    pub(super) fn observe(
        &mut self,
        observation: &Observation,
        evidence: &Evidence<'_>,
        links: &Links,
        sink: &mut EventSink,
    ) {
        match *observation {
            Observation::Read(ref packet) if packet.message.body == Body::AuthRequest => {
                self.read_request(packet, evidence, sink);
            }
            Observation::Logged(Statement::VoteDenied(candidate, why)) => {
                sink.emit(Event::VoteDenied { candidate, why });
            }
            Observation::Logged(Statement::VoteGranted(candidate, logged_epoch)) => {
                // `links` shows the end of the run, when the link that carried a vote may be closed already.
                let is_reached = |node: NodeIx| {
                    links.has_outbound_link(node) || sends_vote_after(observation, node, evidence)
                };
                let answered = is_reached(candidate);
                let epoch = self.emit_grant(candidate, logged_epoch, answered, evidence, sink);
                self.unsent.retain(|(earlier, _)| is_reached(*earlier));
                self.unsent.extend(answered.then_some((candidate, epoch)));
            }
            _ => (),
        }
    }

    /// Emits the events of a vote that leaves the process. `saved_vote` is `lastVoteEpoch` in nodes.conf.
    pub(super) fn on_vote_sent(
        &mut self,
        vote: &Packet,
        saved_vote: Epoch,
        epochs: &mut Epochs,
        evidence: &Evidence<'_>,
        sink: &mut EventSink,
    ) {
        let voter_epoch = vote.message.header.current_epoch;
        let position = self.unsent.iter().rposition(|(candidate, epoch)| {
            vote.peer.is_none_or(|peer| peer == *candidate) && *epoch <= voter_epoch
        });
        let epoch = match (position, vote.peer) {
            (Some(position), _) => self.unsent.remove(position).1,
            (None, Some(candidate)) => {
                self.has_unlogged_vote = true;
                epochs.last_vote = epochs.last_vote.max(voter_epoch);
                self.emit_grant(candidate, voter_epoch, true, evidence, sink)
            }
            (None, None) => voter_epoch,
        };
        // Only a vote that follows another packet on its link is the known exception (LP-10).
        let mut sent = evidence.observations.iter().filter_map(|it| match it {
            Observation::Sent(packet) if packet.socket == vote.socket => Some(packet),
            _ => None,
        });
        if saved_vote < epoch && sent.next().is_some_and(|first| !std::ptr::eq(first, vote)) {
            sink.emit(Event::VoteUnsaved { epoch });
        }
        sink.emit(Event::VoteSent { epoch });
    }

    fn read_request(&mut self, packet: &Packet, evidence: &Evidence<'_>, sink: &mut EventSink) {
        let candidate = packet.sender();
        let header = &packet.message.header;
        let request =
            Request { epoch: header.current_epoch, is_forced: header.force_ack, master: header.master };
        self.requests.insert(candidate, request);
        let is_answered = evidence.statements().any(|statement| {
            matches!(statement, Statement::VoteGranted(node, _) | Statement::VoteDenied(node, _) if *node == candidate)
        });
        // A node without a vote logs nothing (EL-14.1).
        if !is_answered
            && evidence.knows(candidate)
            && !evidence.was_or_is(evidence.after.me(), Entry::is_voter)
        {
            sink.emit(Event::VoteDenied { candidate, why: VoteDenied::NoVoter });
        }
    }

    /// Emits the event of a granted vote, and returns the epoch of the request.
    fn emit_grant(
        &self,
        candidate: NodeIx,
        voter_epoch: Epoch,
        answered: bool,
        evidence: &Evidence<'_>,
        sink: &mut EventSink,
    ) -> Epoch {
        let request = self.requests.get(&candidate);
        let (epoch, forced) =
            request.map_or((voter_epoch, false), |request| (request.epoch, request.is_forced));
        let known_master =
            [evidence.after, evidence.before].into_iter().find_map(|table| table.get(candidate)?.master);
        let master = known_master.or(request.and_then(|request| request.master)).unwrap_or(candidate);
        let master_failed = evidence.was_or_is(master, |entry| entry.flags.any(NodeFlags::FAIL));
        // Checkers compare the vote with the view after the run, which a later packet of the run may have changed.
        let mut later = evidence
            .packets()
            .rev()
            .take_while(|packet| packet.message.body != Body::AuthRequest || packet.sender() != candidate);
        let has_new_claim = |entry: &Entry| {
            evidence.before.get(entry.node).is_some_and(|before| {
                (before.is_master(), before.config_epoch) != (entry.is_master(), entry.config_epoch)
            })
        };
        let have_claims_changed = evidence.after.peers().any(has_new_claim);
        let is_uncertain = later
            .any(|packet| have_claims_changed || packet.message.header.current_epoch > voter_epoch)
            || was_demoted_before_request(candidate, evidence)
            || evidence.after.hides_an_owners_epoch()
            || master_failed != evidence.after.is_flagged(master, NodeFlags::FAIL)
            || evidence.before.myself().is_voter() != evidence.after.myself().is_voter();
        let event = Event::VoteGranted { candidate, master, epoch, forced, master_failed, answered };
        sink.emit_or_guess(event, request.is_some() && !is_uncertain && !self.has_unlogged_vote);
        epoch
    }
}

/// Whether the server learned in this run, before it read the request, that the candidate is no longer a master. The
/// event of that change follows the vote, because it comes from the difference of the tables.
fn was_demoted_before_request(candidate: NodeIx, evidence: &Evidence<'_>) -> bool {
    let last_heartbeat = evidence
        .packets()
        .rev()
        .filter(|packet| packet.sender() == candidate)
        .skip_while(|packet| packet.message.body != Body::AuthRequest)
        .find(|packet| packet.message.heartbeat().is_some());
    evidence.before.get(candidate).is_some_and(Entry::is_master)
        && last_heartbeat.is_some_and(|packet| packet.message.header.master.is_some())
}

/// Whether the server sends a vote to the candidate in this run, after that observation.
fn sends_vote_after(observation: &Observation, candidate: NodeIx, evidence: &Evidence<'_>) -> bool {
    evidence.observations.iter().skip_while(|it| !std::ptr::eq(*it, observation)).any(|it| {
        matches!(it, Observation::Sent(packet) if packet.message.body == Body::AuthAck && packet.peer == Some(candidate))
    })
}
