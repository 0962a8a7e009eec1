//! A repair as instructions: first the read-only checks, then what it can destroy, then the steps and their result.

mod moves;
mod steps;

use std::collections::BTreeSet;

use rcsim_protocol::phrases::agreeing;
use rcsim_protocol::{Gather, SLOT_COUNT, SharedSort};

use crate::cluster_state::{ClusterState, KnownNode, Status};
use crate::commands::Commands;
use crate::hazards::{missing_facts, overruled_masters};
use crate::health::{Refusal, needs_replicas, refusals};
use crate::loss::Severity;
use crate::repair::Repair;
use crate::step::Step;
use crate::words::joined;

/// The use of a file with saved keys.
pub(crate) const COPY_BACK: &str = "If keys are missing after the repair, take them from this copy, as the manual's page \
                                    on doctor shows. Copying all its keys back also revives those that clients have \
                                    deleted since.";

/// A sentence and the commands that belong to it.
pub(crate) struct Instruction {
    pub(crate) text: String,
    pub(crate) commands: Vec<String>,
    pub(crate) purpose: Purpose,
}

/// What an instruction is for. The summary points to checks and dangers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Step,
    /// A step whose text goes on to name a danger.
    RiskyStep,
    /// Something to find out before the first step.
    Check,
    /// A warning that data may be lost.
    Danger,
}

impl Instruction {
    pub(crate) fn sentence(text: impl Into<String>) -> Instruction {
        Instruction::with_commands(text, Vec::new())
    }

    pub(crate) fn with_command(text: impl Into<String>, command: String) -> Instruction {
        Instruction::with_commands(text, vec![command])
    }

    pub(crate) fn with_commands(text: impl Into<String>, commands: Vec<String>) -> Instruction {
        Instruction { text: text.into(), commands, purpose: Purpose::Step }
    }

    pub(crate) fn danger(text: &str) -> Instruction {
        Instruction::sentence(format!("DANGER: {text}")).marked(Purpose::Danger)
    }

    pub(crate) fn marked(self, purpose: Purpose) -> Instruction {
        Instruction { purpose, ..self }
    }
}

/// Writes the instructions for one cluster.
#[derive(Clone, Copy)]
pub(crate) struct Adviser<'a>(pub(crate) &'a ClusterState);

impl Adviser<'_> {
    /// A few words on what a repair does, with the conditions under which it is the right one.
    pub(crate) fn title(self, repair: &Repair) -> String {
        let state = self.0;
        let phrase = |step: &Step| match step {
            Step::Wait(_) => Some("wait".to_owned()),
            Step::BlockOldAddress { .. }
            | Step::Unblock
            | Step::CountSlots(_)
            | Step::ListOpenSlots
            | Step::Close { .. } => None,
            Step::Backup(nodes) => Some(format!("save the keys of {}", state.names(nodes))),
            Step::Return { undoes: true, .. } => Some("undo the migration".to_owned()),
            Step::Return { .. } => Some("move the keys to their owners".to_owned()),
            Step::Reconnect => Some("restore the network".to_owned()),
            Step::Start(nodes) => Some(format!("bring back {}", state.names(nodes))),
            Step::Meet(_) => Some("join the nodes with CLUSTER MEET".to_owned()),
            Step::Force(node) | Step::Takeover(node) => Some(format!("promote {}", state.name(*node))),
            Step::Replicate(_) => Some("assign replicas".to_owned()),
            Step::Forget(nodes) => Some(format!("forget {}", state.names(nodes))),
            Step::AddSlots(..) | Step::Assign { .. } | Step::Fix { assigns: true } => {
                Some("assign the slots".to_owned())
            }
            Step::Drain { .. } | Step::Fix { assigns: false } => Some("finish the migration".to_owned()),
            Step::Create => Some("create the cluster".to_owned()),
        };
        let mut phrases: Vec<String> = repair.steps.iter().filter_map(phrase).collect();
        phrases.dedup();
        let copies = state.lost_data().stopped_copies();
        let mut suspect = saved_files(state, repair);
        suspect.retain(|node| copies.contains(node));
        if !suspect.is_empty() {
            phrases.insert(0, format!("copy the files of {}", state.names(&suspect)));
        }
        match self.conditions(repair) {
            conditions if conditions.is_empty() => phrases.join(", "),
            conditions => format!("{} (only if {})", phrases.join(", "), joined(&conditions, "and")),
        }
    }

    fn conditions(self, repair: &Repair) -> Vec<String> {
        let state = self.0;
        let is_lost = |node: &usize| state.nodes[*node].status == Status::Replaced;
        let gone: Vec<usize> = forgotten(repair).into_iter().filter(|node| !is_lost(node)).collect();
        let sources: BTreeSet<usize> =
            repair.losses.iter().flat_map(|loss| loss.must_have_keys()).copied().gather();
        let (running, mut missing): (Vec<usize>, Vec<usize>) =
            sources.into_iter().partition(|it| state.nodes[*it].runs());
        let found: Vec<usize> = started(repair).filter(is_lost).collect();
        missing.retain(|node| !found.contains(node));
        let mut overruled = overruled_masters(state, &repair.steps);
        overruled.retain(|node| !gone.contains(node));
        let condition = |nodes: &[usize], one: &str, several: &str| {
            (!nodes.is_empty())
                .then(|| format!("{} {}", state.names(nodes), agreeing(nodes.len(), one, several)))
        };
        let conditions = [
            condition(&running, "has keys", "have keys"),
            condition(&missing, "has its data files", "have their data files"),
            condition(
                &found,
                "has its old nodes.conf and data files",
                "have their old nodes.conf and data files",
            ),
            condition(&overruled, "does not run", "do not run"),
            condition(&gone, "is gone for good", "are gone for good"),
            condition(&repair.refusing_nodes(state), "takes writes again", "take writes again"),
        ];
        conditions.into_iter().flatten().collect()
    }

    /// All instructions of a repair, in order.
    pub(crate) fn instructions(self, repair: &Repair) -> Vec<Instruction> {
        let mut instructions = self.checks(repair);
        instructions.extend(repair.hazards.iter().map(|text| Instruction::danger(&format!("{text}."))));
        for loss in &repair.losses {
            let text = format!("{}.", loss.text(self.0));
            instructions.push(match loss.severity(self.0) {
                Severity::LastWrites => Instruction::sentence(format!("Cost: {text}")),
                _ => Instruction::danger(&text),
            });
        }
        instructions.extend(self.steps(repair));
        instructions.push(Instruction::sentence(self.result(repair)));
        instructions
    }

    /// The read-only commands that show whether a repair destroys data, or rests on a wrong assumption.
    fn checks(self, repair: &Repair) -> Vec<Instruction> {
        let state = self.0;
        let owned = repair.losses.iter().filter(|loss| !loss.is_of_unowned_slots());
        let copies: BTreeSet<usize> = owned.flat_map(|loss| loss.copies.iter().copied()).gather();
        let (running, mut missing): (Vec<usize>, Vec<usize>) =
            copies.into_iter().partition(|it| state.nodes[*it].runs());
        let saved = saved_files(state, repair);
        let needed: Vec<usize> =
            repair.losses.iter().flat_map(|loss| loss.must_have_keys()).copied().collect();
        missing.retain(|node| !saved.contains(node) || needed.contains(node));
        let text = format!("Check first: count the keys of {}.", state.names(&running));
        let mut checks = Vec::from_iter(self.check_at(text, &running, "INFO keyspace"));
        checks.extend(self.checks_of_replicas(repair));
        checks.extend(self.checks_of_addresses());

        if repair.losses.iter().any(|loss| loss.is_of_unowned_slots()) {
            let masters = state.select(|node| node.runs() && !node.is_replica);
            let text =
                format!("Check first: count the keys outside their own slots on {}.", state.names(&masters));
            checks.extend(check(
                text,
                masters.iter().map(|master| Commands(state).stray_keys(*master)).collect(),
            ));
        }
        let is_unseen = |node: &KnownNode| {
            node.status == Status::Replaced && node.successor.is_none() && node.is_listed_as_owner
        };
        if let unseen @ [_, ..] = &state.select(is_unseen)[..] {
            checks.push(Instruction::sentence(format!(
                "Check first whether a server listens at the old address of {}: it may have all the keys. If so, stop, and \
                 give doctor its output too: `NODES=IP:PORT sh collect.sh …` adds it.",
                state.names(unseen)
            )).marked(Purpose::Check));
        }
        let mut resyncing = resyncing(state, repair);
        resyncing.retain(|node| !saved.contains(node));
        if !resyncing.is_empty() {
            checks.push(Instruction::sentence(format!(
                "Copy the data files of {} to a safe place first. A node that returns as a replica drops its data, on \
                 disk and in memory, and any key that only it has is lost.",
                state.names(&resyncing)
            )));
        }
        if !missing.is_empty() {
            checks.push(Instruction::sentence(format!(
                "Check first whether {} {} data files (dump.rdb, appendonlydir or appendonly.aof), and copy them to a \
                 safe place. Without data files, a node starts empty. It also forgets what only CONFIG SET has changed, \
                 and ignores its AOF unless its configuration has appendonly yes.",
                state.names(&missing),
                agreeing(missing.len(), "has", "have")
            )).marked(Purpose::Check));
        }
        checks
    }

    /// The checks for replicas that the repair promotes or overwrites, whose keys may be older or newer than assumed.
    fn checks_of_replicas(self, repair: &Repair) -> Vec<Instruction> {
        let state = self.0;
        let heirs: Vec<usize> = promoted(repair)
            .filter(|it| {
                state.nodes[*it].runs() && state.info(*it).is_none_or(|info| info.is_link_up.is_none())
            })
            .collect();
        let text = format!(
            "Check first for how many seconds {} had no replication link. At -1, or far more than the outage has \
             lasted, the master's files may be newer: stop, and give doctor the output of its collect script.",
            state.names(&heirs) + agreeing(heirs.len(), " has", " have")
        );
        let link = self.check_at(text, &heirs, "INFO replication | grep master_link");
        let overwritten: BTreeSet<usize> =
            repair.losses.iter().flat_map(|loss| loss.overwritten_replicas(state)).gather();
        let overwritten = Vec::from_iter(overwritten);
        let text = format!(
            "Save the keys of {} first, if there are any, and copy the file out of the node's folder: they may be newer \
             than the master's files. {COPY_BACK}",
            state.names(&overwritten)
        );
        let backups = overwritten.iter().flat_map(|node| Commands(state).backup(*node)).collect();
        link.into_iter().chain(check(text, backups)).collect()
    }

    /// The checks for nodes that did not answer, or that have another address now.
    fn checks_of_addresses(self) -> Vec<Instruction> {
        let state = self.0;
        let unsure =
            state.select(|node| matches!(node.status, Status::Silent | Status::Down) && node.has_address());
        let text = format!(
            "Check first whether {} still {}. If a node answers, stop, and give doctor its output too: behind a \
             partition it may have become a master, or taken writes.",
            state.names(&unsure),
            agreeing(unsure.len(), "runs", "run")
        );
        let ping = self.check_at(text, &unsure, "PING");
        let mut moved: Vec<usize> = state.links.misaddressed.iter().map(|(_, node)| *node).collect();
        moved.shared_sort();
        moved.dedup();
        let ids: Vec<String> = moved.iter().map(|node| state.id_start(*node)).collect();
        let text = format!(
            "Check first that the new addresses lead to the IDs that begin with {}.",
            joined(&ids, "and")
        );
        ping.into_iter().chain(self.check_at(text, &moved, "CLUSTER MYID")).collect()
    }

    /// A check that sends one command to each of these nodes; `None` if there are no nodes.
    fn check_at(self, text: String, nodes: &[usize], command: &str) -> Option<Instruction> {
        check(text, nodes.iter().map(|node| Commands(self.0).at(*node, command)).collect())
    }

    fn result(self, repair: &Repair) -> String {
        let state = self.0;
        let end = &repair.end;
        let names = |nodes: &BTreeSet<usize>| state.names(&nodes.iter().copied().collect::<Vec<_>>());
        let mut parts = vec![match end.unserved {
            0 => "all slots are served".to_owned(),
            unserved => format!("up to {unserved} of {SLOT_COUNT} slots are still not served"),
        }];
        let loses_nothing = repair.losses.is_empty() && repair.hazards.is_empty();
        let whose = if resyncing(state, repair).is_empty() { "" } else { " that the cluster has now" };
        let further = if state.lost_data().cause().is_some() { "further " } else { "" };
        let endangered = overwritten_copies(state, repair);
        if !endangered.is_empty() {
            parts.push(format!(
                "any data that only {} had are left only in your copy",
                state.names(&endangered)
            ));
        }
        parts.extend((loses_nothing && endangered.is_empty()).then(|| {
            match &missing_facts(state, &repair.steps)[..] {
                [] => format!("no {further}key is lost{whose}"),
                facts => {
                    format!(
                        "the simulation lost no key, but the input does not show {}",
                        facts.join(", nor ")
                    )
                }
            }
        }));
        parts.extend(self.remaining_refusals(repair));
        parts.extend(end.has_open_slots.then(|| "slots may stay open".to_owned()));
        parts.extend(end.has_disagreement.then(|| "the nodes may still disagree about slots".to_owned()));
        parts.extend(
            (!end.flagged.is_empty()).then(|| format!("{} may stay flagged as failing", names(&end.flagged))),
        );
        parts.extend(
            (!end.outside.is_empty())
                .then(|| format!("{} may stay unknown to some nodes", names(&end.outside))),
        );
        let bare = end.without_replica.len();
        parts.extend(match repair.most_without_replica {
            0 => None,
            most if most == bare => {
                Some(format!("{} {} no replica", names(&end.without_replica), agreeing(bare, "has", "have")))
            }
            most => {
                Some(format!("up to {most} of {} are left without a replica", names(&end.without_replica)))
            }
        });
        format!("Result: {}.", parts.join("; "))
    }

    /// The simulated nodes take all writes; the real ones may not.
    fn remaining_refusals(self, repair: &Repair) -> Vec<String> {
        let state = self.0;
        let is_master = |node: usize| {
            !state.nodes[node].slots.is_empty()
                || repair.end.without_replica.contains(&node)
                || promoted(repair).any(|it| it == node)
        };
        let mut refusing = Vec::new();
        let mut counting = Vec::new();
        for (node, info) in
            (0..state.nodes.len()).filter(|it| is_master(*it)).filter_map(|it| Some((it, state.info(it)?)))
        {
            let reasons = refusals(info);
            refusing.extend(reasons.iter().any(|it| *it != Refusal::TooFewReplicas).then_some(node));
            let may_lack =
                reasons.contains(&Refusal::TooFewReplicas) || repair.end.without_replica.contains(&node);
            counting.extend((needs_replicas(info) && may_lack).then_some(node));
        }
        let part = |nodes: &[usize], rest: &str| {
            (!nodes.is_empty())
                .then(|| format!("{} {} {rest}", state.names(nodes), agreeing(nodes.len(), "takes", "take")))
        };
        let parts = [
            part(&refusing, "no writes while a full memory, a failed save or a pause remains"),
            part(&counting, "writes only with as many replicas as min-replicas-to-write asks for"),
        ];
        parts.into_iter().flatten().collect()
    }

    /// Advice for a handshake that does not end. The other side is unknown, so nothing can be simulated.
    pub(crate) fn for_handshakes(self) -> Vec<Instruction> {
        let commands = Commands(self.0);
        let entry = self.0.entry_node().unwrap_or(0);
        let call =
            |command: &str| commands.manager(&format!("call {} {command}", commands.host_and_port(entry)));
        vec![
            Instruction::sentence(
                "If a node should be running at that address, open its bus port to all other nodes.",
            ),
            Instruction::with_command(
                "Otherwise some member still lists a dead node at that address, and spreads it by \
                 gossip. Find its id:",
                call("CLUSTER NODES | grep fail"),
            ),
            Instruction::with_command(
                "If that node has no slots, have all members forget it:",
                call("CLUSTER FORGET ID"),
            ),
        ]
    }

    /// Advice for a node that knows no other one. Its cluster is unknown, so nothing can be simulated.
    pub(crate) fn for_a_lone_node(self) -> Vec<Instruction> {
        let commands = Commands(self.0);
        let own = Commands(self.0).host_and_port(0);
        let name = self.0.name(0);
        let mut advice = vec![
            Instruction::with_command(
                format!("Check first: count the keys of {name}."),
                commands.at(0, "INFO keyspace"),
            )
            .marked(Purpose::Check),
        ];
        if self.0.is_uncreated() {
            advice.push(Instruction::with_command(
                "If the cluster does not exist yet, create it from at least three empty nodes.",
                commands.manager(&format!("create {own} NODE-2:PORT NODE-3:PORT")),
            ));
            advice.push(Instruction::with_command(
                format!("If {name} was a member and has lost its nodes.conf, add it again. This works only if it has no keys."),
                commands.manager(&format!("add-node {own} MEMBER:PORT --cluster-slave")),
            ));
        }
        advice.push(Instruction::sentence(
            "If there are other nodes, give doctor their output too: the safe repair depends on which node has the keys.",
        ));
        advice.push(Instruction::sentence(
            format!("Do not run `--cluster fix` on {name}, unless it is meant to be the only node: it would take all slots and \
             become a cluster of its own."),
        ));
        advice
    }
}

fn forgotten(repair: &Repair) -> Vec<usize> {
    let nodes = |step: &Step| if let Step::Forget(nodes) = step { nodes.clone() } else { Vec::new() };
    repair.steps.iter().flat_map(nodes).collect()
}

/// The nodes without slots that a repair starts, and whose files no loss mentions. Nothing shows what these files hold.
fn resyncing(state: &ClusterState, repair: &Repair) -> Vec<usize> {
    let is_mentioned =
        |node: &usize| repair.losses.iter().any(|it| !it.is_of_unowned_slots() && it.copies.contains(node));
    started(repair).filter(|node| state.nodes[*node].slots.is_empty() && !is_mentioned(node)).collect()
}

/// The nodes that a repair starts, and that may come back as replicas.
fn returning_as_replicas(state: &ClusterState, repair: &Repair) -> Vec<usize> {
    let waits = repair.steps.iter().any(|step| matches!(step, Step::Wait(_)));
    let is_replaced = |node: &usize| {
        state.nodes[*node].slots.is_empty()
            || is_overruled(state, repair, *node)
            || (waits && !state.running_replicas(*node).is_empty())
    };
    started(repair).filter(is_replaced).collect()
}

/// Whether the repair promotes a replica of this master.
fn is_overruled(state: &ClusterState, repair: &Repair, master: usize) -> bool {
    promoted(repair).any(|heir| state.nodes[heir].master == Some(state.nodes[master].id))
}

/// Those of them whose files may be the only copy of some data. A failover that has to be forced is not taken to be clean.
fn overwritten_copies(state: &ClusterState, repair: &Repair) -> Vec<usize> {
    let copies = state.lost_data().stopped_copies();
    let mut nodes = returning_as_replicas(state, repair);
    nodes.retain(|node| {
        let is_unverified = !state.nodes[*node].slots.is_empty() && state.last_report(*node).offset.is_none();
        copies.contains(node)
            || is_unverified
            || is_overruled(state, repair, *node)
            || follows_stopped_master(state, repair, *node)
    });
    nodes
}

/// Whether a stopped replica will copy another node while its own master is down too. Nothing shows whose files are the newest.
fn follows_stopped_master(state: &ClusterState, repair: &Repair, replica: usize) -> bool {
    let master = state.nodes[replica].master.and_then(|id| state.index_of(id));
    let is_down = |master: usize| !state.nodes[master].runs() && !state.nodes[master].slots.is_empty();
    master.is_some_and(is_down) && promoted(repair).all(|heir| heir != replica)
}

/// A check with these commands; `None` if there are none.
fn check(text: String, commands: Vec<String>) -> Option<Instruction> {
    (!commands.is_empty()).then_some(Instruction { text, commands, purpose: Purpose::Check })
}

/// The nodes whose files the first step saves. Even after a clean failover, no offset shows a master's very last writes.
fn saved_files(state: &ClusterState, repair: &Repair) -> Vec<usize> {
    let endangered = overwritten_copies(state, repair);
    let mut nodes = returning_as_replicas(state, repair);
    nodes.retain(|node| endangered.contains(node) || !state.nodes[*node].is_replica);
    nodes
}

fn promoted(repair: &Repair) -> impl Iterator<Item = usize> {
    repair.steps.iter().filter_map(|step| match step {
        Step::Force(node) | Step::Takeover(node) => Some(*node),
        _ => None,
    })
}

pub(crate) fn started(repair: &Repair) -> impl Iterator<Item = usize> {
    repair
        .steps
        .iter()
        .flat_map(|step| if let Step::Start(nodes) = step { nodes.clone() } else { Vec::new() })
}
