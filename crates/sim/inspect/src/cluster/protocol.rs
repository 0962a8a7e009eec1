//! Turns the evidence of one run into events, in the order in which the model would emit them.

use std::collections::BTreeSet;

use rcsim_observe::Event;
use rcsim_observe::reason::{EpochCause, PromotionCause};
use rcsim_process_api::BinaryProcess;
use rcsim_protocol::bus::Body;
use rcsim_protocol::{NodeFlags, NodeIx};

use super::config_file::ConfigFile;
use super::election::Elections;
use super::epochs::Epochs;
use super::evidence::{EventSink, Evidence, Observation, Packet};
use super::failure::Failures;
use super::links::Links;
use super::manual_failover::ManualFailover;
use super::membership::{self, Bans};
use super::slots::SlotMoves;
use super::state::ClusterState;
use super::statement::Statement;
use super::votes::Votes;
use super::{open_slots, roles};

/// The facts about a run that are not observations.
pub(super) struct Run<'a> {
    pub process: &'a dyn BinaryProcess,
    pub config_file: &'a ConfigFile,
    /// Whether the table was read again.
    pub has_new_table: bool,
    /// Whether the server has not yet read from the bus.
    pub is_starting: bool,
    /// Whether the run ended between two iterations of the event loop.
    pub is_polling: bool,
}

/// The state of the cluster protocol in one process, apart from the node table.
#[derive(Clone, Debug, Default)]
pub(super) struct Protocol {
    pub links: Links,
    pub bans: Bans,
    pub failures: Failures,
    pub state: ClusterState,
    pub epochs: Epochs,
    pub slot_moves: SlotMoves,
    pub votes: Votes,
    pub elections: Elections,
    manual_failover: ManualFailover,
    /// The nodes that have the flag MIGRATE_TO in the server's own gossip. CLUSTER NODES does not show that flag.
    migration_targets: BTreeSet<NodeIx>,
}

impl Protocol {
    pub(super) fn derive_events(&mut self, evidence: &Evidence<'_>, run: &Run<'_>, sink: &mut EventSink) {
        let completed_handshakes = match run.has_new_table {
            true => membership::emit_arrivals(evidence, &mut self.links, sink),
            false => Vec::new(),
        };
        self.bans.observe(evidence, sink);
        for observation in evidence.observations {
            self.observe(observation, evidence, run, sink);
        }
        if run.has_new_table {
            self.failures.compare_tables(evidence, &self.links, sink);
            self.compare_roles_and_slots(evidence, run.is_starting, sink);
            membership::emit_departures(evidence, &completed_handshakes, &mut self.links, sink);
            self.epochs.compare_ids(evidence, sink);
        }
        self.failures.emit_missing_quorums(evidence, sink);
        for observation in evidence.observations {
            self.state.observe(observation, evidence, sink);
        }
        if run.is_polling {
            self.elections.explain_inaction(self.manual_failover.is_ready(), evidence, run.process, sink);
        }
    }

    pub(super) fn is_migration_target(&self, node: NodeIx) -> bool {
        self.migration_targets.contains(&node)
    }

    fn observe(
        &mut self,
        observation: &Observation,
        evidence: &Evidence<'_>,
        run: &Run<'_>,
        sink: &mut EventSink,
    ) {
        self.failures.observe(observation, evidence, &self.links, sink);
        self.elections.observe(observation, self.manual_failover.explains_election(evidence), evidence, sink);
        self.epochs.observe(observation, evidence, sink);
        self.votes.observe(observation, evidence, &self.links, sink);
        match *observation {
            Observation::Sent(ref packet) if packet.message.body == Body::AuthAck => {
                let saved_vote = run.config_file.epochs().last_vote;
                self.votes.on_vote_sent(packet, saved_vote, &mut self.epochs, evidence, sink);
            }
            Observation::Sent(ref packet) => self.read_own_gossip(packet, evidence),
            Observation::ConfigSaved { is_synced } => sink.emit(Event::ConfigSaved { fsync: is_synced }),
            Observation::Logged(Statement::StaleClaim { sender, owner }) => {
                sink.emit(Event::StaleClaim {
                    sender,
                    owner,
                    answered: self.links.has_outbound_link(sender),
                });
            }
            Observation::Logged(ref statement) => self.manual_failover.observe(statement, evidence, sink),
            _ => (),
        }
    }

    fn read_own_gossip(&mut self, packet: &Packet, evidence: &Evidence<'_>) {
        for card in packet.gossip(evidence.registry) {
            if card.flags.any(NodeFlags::MIGRATE_TO) {
                self.migration_targets.insert(card.node);
            } else {
                self.migration_targets.remove(&card.node);
            }
        }
    }

    fn compare_roles_and_slots(&mut self, evidence: &Evidence<'_>, is_starting: bool, sink: &mut EventSink) {
        let promotion = roles::find_promotion(evidence, self.manual_failover.explains_election(evidence));
        let is_elected = matches!(promotion, Some(PromotionCause::Election | PromotionCause::ManualFailover));
        if is_elected && !roles::has_logged_win(evidence) {
            self.elections.emit_win(evidence, sink);
            let epoch = evidence.after.myself().config_epoch;
            if epoch != self.epochs.config {
                sink.emit(Event::ConfigEpochChanged { epoch, cause: EpochCause::Election });
            }
        }
        roles::emit_seen_roles(evidence, sink);
        roles::emit_own_seen_role(evidence, sink);
        self.slot_moves.compare_tables(evidence, is_starting, sink);
        open_slots::compare_tables(evidence, is_starting, sink);
        self.epochs.compare_tables(evidence, sink);
        if let Some(cause) = promotion {
            roles::emit_promotion(cause, evidence, sink);
        }
        // A replica may change its master and change back within one iteration.
        if roles::emit_reconfiguration(evidence, sink)
            || evidence.statements().any(|statement| matches!(statement, Statement::Reconfigured(_)))
            || roles::was_told_to_replicate(evidence)
            || promotion.is_some()
            || membership::was_reset(evidence)
        {
            self.manual_failover.end(sink);
        }
    }
}
