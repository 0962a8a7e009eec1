//! Replicas that receive no writes or have open slots of their own, and keys that no client can reach.

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::phrases::counted;
use rcsim_protocol::{NodeId, Slot, SlotSet};
use rcsim_report::shell::posix;

use super::addresses::stale_master_address;
use super::{Fault, infos};
use crate::advice::{COPY_BACK, Instruction, Purpose};
use crate::cluster_state::ClusterState;
use crate::commands::Commands;
use crate::input::{ServerInfo, Silence};
use crate::step::Step;
use crate::words::{joined, slots_text};

/// Marks each foreign slot that has keys as importing, because only then does the server count them (DV-120).
const FIND_HIDDEN_KEYS: &str = "local found = {} for slot = 0, 16383 do \
    local function keys() return redis.call(\"CLUSTER\", \"COUNTKEYSINSLOT\", slot) end \
    if not string.find(ARGV[2], \" \" .. slot .. \" \") and keys() == 0 \
    and not redis.pcall(\"CLUSTER\", \"SETSLOT\", slot, \"IMPORTING\", ARGV[1]).err then \
    if keys() == 0 then redis.call(\"CLUSTER\", \"SETSLOT\", slot, \"STABLE\") else table.insert(found, slot) end \
    end end return found";

/// The master of a replica whose link is down, if it runs.
fn unlinked_master(state: &ClusterState, replica: usize) -> Option<usize> {
    let master = state.index_of(state.nodes[replica].master?).filter(|master| state.nodes[*master].runs())?;
    (state.info(replica)?.is_link_up == Some(false)).then_some(master)
}

/// The number of a replica's keys that are not in its master's slots, if they were counted.
fn keys_of_other_shards(state: &ClusterState, replica: usize) -> Option<u64> {
    Some(state.info(replica)?.foreign_keys()?.0)
}

/// Whether a replica may have keys that its running master lacks, and would drop them at its next sync. It does not if the
/// master is known to have as many, and has not restarted since their link broke.
pub(crate) fn may_have_only_copy(state: &ClusterState, replica: usize) -> bool {
    let Some(master) = unlinked_master(state, replica) else { return false };
    let Some(own) = state.keys(replica).filter(|keys| *keys > 0) else { return false };
    let down_s = state.info(replica).and_then(|info| u64::try_from(info.link_down_s?).ok());
    let uptime_s = state.info(master).and_then(|info| info.number("uptime_in_seconds"));
    let has_restarted = uptime_s.zip(down_s).is_some_and(|(uptime_s, down_s)| uptime_s <= down_s + 2);
    has_restarted
        || state.keys(master).is_none_or(|its| own > its)
        || keys_of_other_shards(state, replica) > Some(0)
}

pub(super) fn only_copies(state: &ClusterState) -> Vec<Fault> {
    let of_replica = |(replica, _)| {
        let master = unlinked_master(state, replica)?;
        if !may_have_only_copy(state, replica) {
            return None;
        }
        let keys = |node: usize| {
            state.keys(node).map_or("an unknown number".to_owned(), |it| counted(it as usize, "key"))
        };
        let foreign = keys_of_other_shards(state, replica).filter(|keys| *keys > 0).map(|keys| {
            format!(". {keys} of the replica's are in other slots than the master's: it seems to come from another shard")
        });
        let name = state.name(replica);
        let of_master = state.name(master);
        Some(Fault {
            text: format!(
                "the replication link of {name} is down, and it may have keys that its master lacks: {name} has {}, \
                 {of_master} has {}{}",
                keys(replica),
                keys(master),
                foreign.unwrap_or_default()
            ),
            remedy: vec![
                Instruction::danger(&format!(
                    "as soon as its link works, {name} deletes all its keys and copies those of {of_master}."
                )),
                Instruction {
                    text: format!(
                        "Before anything else, save the keys of {name}, and copy the file out of its folder."
                    ),
                    commands: Commands(state).backup(replica),
                    purpose: Purpose::Step,
                },
                choice_of_copy(state, replica, master),
            ],
        })
    };
    infos(state).filter_map(of_replica).collect()
}

/// A promotion is offered only for the node of the shard that has the most keys, and only if they are known to be of that
/// shard: a new master may delete all others.
fn choice_of_copy(state: &ClusterState, replica: usize, master: usize) -> Instruction {
    let name = state.name(replica);
    let of_master = state.name(master);
    let fullest =
        state.running_replicas(master).into_iter().rev().chain([master]).max_by_key(|it| state.keys(*it));
    let is_loading = state.nodes[master].silence == Some(Silence::Loading)
        || state.info(master).is_some_and(|info| info.number("loading") == Some(1));
    let is_fit = fullest == Some(replica)
        && (state.keys(master).is_some() || is_loading)
        && !state.nodes[master].slots.is_empty()
        && keys_of_other_shards(state, replica) == Some(0);
    let otherwise =
        format!("let the link come up; if it does not, the log of {name} has the cause. {COPY_BACK}");
    match is_fit {
        false => Instruction::sentence(format!("Then {otherwise}")),
        true => Instruction::with_command(
            format!(
                "Then, to keep the keys of {name}, promote it. DANGER: {of_master} then deletes its own keys, with all \
                 writes that {name} has not received, so save those or copy its data files first. To keep the keys of \
                 {of_master}, leave this command out, and {otherwise}"
            ),
            Commands(state).at(replica, "CLUSTER FAILOVER FORCE"),
        ).marked(Purpose::RiskyStep),
    }
}

/// Without those that a broken network or a master without slots explains.
pub(super) fn broken_links(state: &ClusterState) -> Vec<Fault> {
    let mut unlinked = Vec::new();
    let of_replica = |(replica, info): (usize, &ServerInfo)| {
        if let Some(fault) = stale_master_address(state, replica) {
            return Some(fault);
        }
        let master = unlinked_master(state, replica)?;
        if may_have_only_copy(state, replica) {
            return None;
        }
        let is_heard = state
            .view_of(replica)
            .is_some_and(|view| view.node(state.nodes[master].id).is_some_and(|it| view.hears(it)));
        if !is_heard || state.nodes[master].is_replica {
            return None;
        }
        unlinked.push(replica);
        let name = state.name(replica);
        let master = state.name(master);
        let text = match info.number("master_sync_in_progress") {
            Some(1) => format!(
                "{name} is in a full sync with {master}, and does not have its latest writes until that ends"
            ),
            _ => format!("the replication link of {name} is down: it gets no writes from {master}"),
        };
        Some(Fault { text, remedy: Vec::new() })
    };
    let mut faults: Vec<Fault> = infos(state).filter_map(of_replica).collect();
    if let Some(first) = faults.iter_mut().find(|fault| fault.remedy.is_empty()) {
        let remedy = format!(
            "If the link of {} stays down, the logs of the replica and its master have the cause: usually masterauth, a \
             closed client port, a snapshot that it cannot store or load, or full syncs that repl-timeout or \
             client-output-buffer-limit cut off. Do not promote the replica or restart its master before the link is up.",
            joined(&unlinked.iter().map(|node| state.name(*node).to_owned()).collect::<Vec<_>>(), "or")
        );
        let commands =
            unlinked.iter().map(|node| Commands(state).at(*node, "INFO replication | grep master_link"));
        first.remedy.push(Instruction::with_commands(remedy, commands.collect()));
    }
    faults
}

/// A replica of Valkey mirrors the open slots of its master (DV-12), and keeps its own marks when it is promoted.
pub(super) fn replica_marks(state: &ClusterState) -> Vec<Fault> {
    let of_replica = |replica: usize| {
        let master = state.index_of(state.nodes[replica].master?)?;
        let own = state.view_of(replica)?.me()?;
        let its = state.view_of(master)?.me()?;
        let kinds =
            [("importing", &own.importing, &its.importing), ("migrating", &own.migrating, &its.migrating)];
        let mut all = SlotSet::empty();
        let mut parts = Vec::new();
        for (word, own, its) in kinds {
            let slots = marked_slots(own).without(&marked_slots(its));
            parts.extend((!slots.is_empty()).then(|| format!("{} as {word}", slots_text(&slots))));
            all = all.union(&slots);
        }
        let name = state.name(replica);
        let of_master = state.name(master);
        let text = format!(
            "the replica {name} marks {}, and its master {of_master} does not. After a failover, that slot would be open",
            joined(&parts, "and")
        );
        let remedy = format!(
            "Unless a reshard is running, close the slot on {of_master}, which passes the command on to {name}. If the \
             mark stays, do not promote {name}."
        );
        let closing = all.without(&marked_slots(&its.importing)).without(&marked_slots(&its.migrating));
        let mut commands = Vec::new();
        if !closing.is_empty() {
            commands = Commands(state).of_step(&Step::Close { holder: master, slots: closing });
        }
        commands.push(Commands(state).at(replica, "CLUSTER NODES | grep myself"));
        (!all.is_empty()).then(|| Fault { text, remedy: vec![Instruction::with_commands(remedy, commands)] })
    };
    let has_marks = |line: &SavedNode| !line.importing.is_empty() || !line.migrating.is_empty();
    let marking = (0..state.nodes.len())
        .filter(|node| state.view_of(*node).and_then(|it| it.me()).is_some_and(has_marks));
    marking.filter_map(of_replica).collect()
}

fn marked_slots(marks: &[(Slot, NodeId)]) -> SlotSet {
    marks.iter().map(|(slot, _)| *slot).collect()
}

/// Keys outside a master's slots whose slots are unknown. Where they are known, a simulated repair moves them.
pub(super) fn hidden_keys(state: &ClusterState) -> Vec<Fault> {
    let masters = state.masters();
    let mut faults = Vec::new();
    for stray in state.stray_keys.iter().filter(|stray| stray.hidden > 0) {
        let name = state.name(stray.node);
        let danger = format!("{name} may delete these keys when it restarts, or is replaced by a replica.");
        let mut remedy = vec![Instruction::danger(&danger)];
        // The keys of slots without an owner appear when the repair gives these slots to the node.
        if let Some(other) = masters.iter().find(|it| **it != stray.node)
            && state.unowned_slots().is_empty()
        {
            let marks = state.open_slots.iter().filter(|mark| mark.node == stray.node);
            let open: String = marks.map(|mark| format!(" {} ", mark.slot.number())).collect();
            let words = ["EVAL", FIND_HIDDEN_KEYS, "0", &state.nodes[*other].id.to_string(), &open];
            remedy.push(Instruction::with_command(
                format!(
                    "This release shows the slots of such keys only while it imports them. Have {name} mark these slots \
                     as importing, which moves no key. Then collect again: doctor offers the repairs for the open slots."
                ),
                Commands(state).at(stray.node, &posix::command(&words)),
            ));
        }
        let keys = counted(stray.hidden as usize, "key");
        faults.push(Fault {
            text: format!("{name} has {keys} outside its own slots, where no client can reach them"),
            remedy,
        });
    }
    faults
}
