//! Derives the events about changes of role from the difference of two tables.

use rcsim_observe::Event;
use rcsim_observe::reason::{ManualFailoverKind, PromotionCause, ReconfigureCause};
use rcsim_protocol::bus::Body;
use rcsim_protocol::{NodeFlags, NodeIx};

use super::command::ClusterCommand;
use super::evidence::{EventSink, Evidence, Observation, Packet};
use super::membership::was_reset;
use super::statement::Statement;
use super::table::NodeTable;

/// Emits the changes of role of other nodes.
pub(super) fn emit_seen_roles(evidence: &Evidence<'_>, sink: &mut EventSink) {
    for entry in evidence.after.peers() {
        let node = entry.node;
        let master = entry.master;
        let is_master = entry.is_master();
        let before = evidence.before.get(node);
        // A new node has a role from the start, but its master is only learned from its own heartbeat.
        let was_master = before.map_or(is_master, |before| before.is_master());
        let has_new_master = master.is_some() && master != before.and_then(|before| before.master);
        // A run can read a node's claim as a master, and then an older packet that it had sent as a replica.
        let has_spoken_as_master = || {
            evidence
                .heartbeats()
                .any(|packet| packet.sender() == node && packet.message.header.master.is_none())
        };
        let has_gained_slots = before.is_some_and(|before| !entry.slots.without(&before.slots).is_empty());
        if !was_master && !is_master && has_gained_slots && has_spoken_as_master() {
            sink.emit(Event::RoleSeen { node, master: None, is_master: true, was_master: false });
            sink.emit(Event::RoleSeen { node, master, is_master: false, was_master: true });
        } else if was_master != is_master || has_new_master {
            sink.emit(Event::RoleSeen { node, master, is_master, was_master });
        }
    }
}

/// Emits the demotion of a master that has read a heartbeat which it had sent to itself as a replica (PK-7).
pub(super) fn emit_own_seen_role(evidence: &Evidence<'_>, sink: &mut EventSink) {
    let myself = evidence.after.myself();
    let node = myself.node;
    let master = myself.master;
    let says_so = |packet: &Packet| packet.sender() == node && packet.message.header.master == master;
    if evidence.before.myself().is_master() && master.is_some() && evidence.heartbeats().any(says_so) {
        sink.emit(Event::RoleSeen { node, master, is_master: false, was_master: true });
    }
}

/// Whether the server has begun a promotion or a reset, and not yet begun the save that ends it. If it blocks on another
/// file in between, its table is half changed.
pub(super) fn is_changing_role(observations: &[Observation], commands: &[ClusterCommand]) -> bool {
    let last_step = observations.iter().rev().find_map(|observation| match observation {
        Observation::Logged(
            Statement::ElectionWon | Statement::ManualFailoverRequested(ManualFailoverKind::Takeover),
        ) => Some(true),
        Observation::ConfigOpened | Observation::ConfigSaved { .. } => Some(false),
        _ => None,
    });
    last_step.unwrap_or_else(|| commands.contains(&ClusterCommand::Reset))
}

/// The cause of the node's promotion, if it was promoted in this run. A promotion that nothing else explains counts as an
/// election, so that its votes are checked.
pub(super) fn find_promotion(evidence: &Evidence<'_>, is_manual: bool) -> Option<PromotionCause> {
    let before = evidence.before.myself();
    let myself = evidence.after.myself();
    if !before.flags.any(NodeFlags::SLAVE) || !myself.is_master() {
        return None;
    }
    let election = if is_manual { PromotionCause::ManualFailover } else { PromotionCause::Election };
    let takeover = Statement::ManualFailoverRequested(ManualFailoverKind::Takeover);
    let names_me_as_master = |packet: &Packet| match &packet.message.body {
        Body::Update(update) => update.node == myself.node,
        _ => packet.message.header.master == Some(myself.node),
    };
    Some(if has_logged_win(evidence) {
        election
    } else if evidence.statements().any(|it| *it == takeover)
        || evidence.has_command(&ClusterCommand::Takeover)
    {
        PromotionCause::Takeover
    } else if was_reset(evidence) || evidence.after.peers().next().is_none() {
        PromotionCause::Reset
    } else if evidence.has_command(&ClusterCommand::LeaveMaster) {
        PromotionCause::LeftMaster
    } else if evidence.packets().any(names_me_as_master) {
        PromotionCause::Update
    } else {
        election
    })
}

pub(super) fn has_logged_win(evidence: &Evidence<'_>) -> bool {
    evidence.statements().any(|statement| *statement == Statement::ElectionWon)
}

pub(super) fn emit_promotion(cause: PromotionCause, evidence: &Evidence<'_>, sink: &mut EventSink) {
    let old_master = evidence.before.myself().master;
    let myself = evidence.after.myself();
    sink.emit(Event::Promoted {
        cause,
        old_master,
        epoch: myself.config_epoch,
        slots: myself.slots.len().into(),
    });
}

/// Whether the node has read CLUSTER REPLICATE with the master that it has now, which may be its old one.
pub(super) fn was_told_to_replicate(evidence: &Evidence<'_>) -> bool {
    let master = evidence.after.myself().master;
    master
        .is_some_and(|master| evidence.has_command(&ClusterCommand::Replicate(evidence.registry.id(master))))
}

/// Whether a replica has logged that it followed another node, and then moved up to that node's master (DV-10). That can
/// be the master that it had before, so that the tables show no change.
fn has_moved_on_and_up(evidence: &Evidence<'_>) -> bool {
    let mut moves = evidence.statements().rev().filter(|it| matches!(it, Statement::Reconfigured(_)));
    matches!(moves.next(), Some(Statement::Reconfigured(ReconfigureCause::SubReplica)))
        && moves.next().is_some()
}

/// Emits the event for a node that has a new master or has returned to its old one, and returns whether it did.
pub(super) fn emit_reconfiguration(evidence: &Evidence<'_>, sink: &mut EventSink) -> bool {
    let before = evidence.before.myself();
    let has_moved = |master: &NodeIx| before.master != Some(*master) || has_moved_on_and_up(evidence);
    let Some(master) = evidence.after.myself().master.filter(has_moved) else {
        return false;
    };
    let logged = evidence.statements().rev().find_map(|statement| match statement {
        Statement::Reconfigured(cause) => Some(*cause),
        _ => None,
    });
    let shard_master = before.master.unwrap_or(before.node);
    let has_slots = |table: &NodeTable| table.get(shard_master).is_some_and(|entry| entry.is_voter());
    let shown = if was_told_to_replicate(evidence) {
        Some(ReconfigureCause::Command)
    } else if has_slots(evidence.before) && !has_slots(evidence.after) {
        Some(ReconfigureCause::SlotsTaken)
    } else {
        None
    };
    let cause = logged.or(shown);
    let was_master = before.is_master();
    let is_certain = cause.is_some();
    let event = Event::Reconfigured { master, was_master, cause: cause.unwrap_or(ReconfigureCause::Command) };
    sink.emit_or_guess(event, is_certain);
    true
}
