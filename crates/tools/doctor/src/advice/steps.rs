//! The numbered steps of a repair. Advice that several of them need is printed with the first.

use rcsim_protocol::SlotSet;
use rcsim_protocol::phrases::agreeing;
use rcsim_report::escape::in_line;

use super::{Adviser, COPY_BACK, Instruction, Purpose, overwritten_copies, saved_files};
use crate::cluster_state::Status;
use crate::commands::Commands;
use crate::lost_data::copy_step;
use crate::repair::Repair;
use crate::step::Step;
use crate::words::{joined, slots_text};

const PROMOTED: &str = "Continue only if the last command prints \"master\".";
const NOT_PROMOTED: &str = "Otherwise its log has the reason: repeat the step once, and if it fails again, start no node \
                            and run doctor again.";
const TWO_MASTERS: &str =
    "Never promote a replica while its master still serves clients: both nodes would accept writes.";

/// What to do in a step, and the advice that all steps of its kind share.
pub(super) struct StepText {
    pub(super) text: String,
    pub(super) advice: Vec<&'static str>,
}

impl Adviser<'_> {
    /// If a step overwrites files that may be the only copy of some data, the first step saves them.
    pub(super) fn steps(self, repair: &Repair) -> Vec<Instruction> {
        let endangered = overwritten_copies(self.0, repair);
        let saved = saved_files(self.0, repair);
        let mut instructions = Vec::new();
        if !saved.is_empty() {
            instructions.push(Instruction::sentence(format!("1. {}", copy_step(self.0, &saved))));
        }
        let mut given: Vec<(&str, usize)> = Vec::new();
        let first = instructions.len() + 1;
        for (index, step) in repair.steps.iter().enumerate() {
            let number = first + index;
            let StepText { mut text, advice } = self.step(step);
            let earlier = given.iter().find(|(known, _)| advice.contains(known)).map(|(_, number)| *number);
            for sentence in advice {
                if given.iter().all(|(known, _)| *known != sentence) {
                    text += &format!(" {sentence}");
                    given.push((sentence, number));
                }
            }
            if let Some(earlier) = earlier {
                text += &format!(" The advice in step {earlier} applies here too.");
            }
            let mut instruction = self.with_step_commands(text, step, index + 1 == repair.steps.len());
            if let Some(danger) = self.overwrites(step, &endangered) {
                instruction.text.insert_str(0, &danger);
                instruction.purpose = Purpose::RiskyStep;
            }
            instruction.text.insert_str(0, &format!("{number}. "));
            instructions.push(instruction);
            if matches!(step, Step::Start(_)) {
                instructions.extend(self.new_addresses());
            }
        }
        instructions
    }

    /// The warning with which a step begins if it starts one of the endangered nodes.
    fn overwrites(self, step: &Step, endangered: &[usize]) -> Option<String> {
        let Step::Start(nodes) = step else { return None };
        let nodes: Vec<usize> = nodes.iter().copied().filter(|node| endangered.contains(node)).collect();
        (!nodes.is_empty()).then(|| {
            format!(
                "DANGER: as {}, {} {} files, which may be the only copy of some data, so finish step 1 first. ",
                agreeing(nodes.len(), "a replica", "replicas"),
                self.0.names(&nodes),
                agreeing(nodes.len(), "overwrites its", "overwrite their"),
            )
        })
    }

    fn with_step_commands(self, mut text: String, step: &Step, is_last: bool) -> Instruction {
        let mut commands = Commands(self.0).of_step(step);
        let pause_s = step.pause(self.0).as_millis() / 1_000;
        let is_confirmed = matches!(step, Step::Force(_) | Step::Takeover(_) | Step::Wait(_));
        if pause_s > 0 && (!is_last || is_confirmed) {
            if commands.is_empty() && !is_confirmed {
                text += " Then wait until the FAIL flags are cleared.";
            }
            commands.push(format!("sleep {pause_s}"));
        }
        if let Step::Backup(nodes) = step {
            commands.extend(nodes.iter().flat_map(|node| Commands(self.0).backup(*node)));
        }
        commands.extend(self.confirmation(step));
        Instruction::with_commands(text, commands)
    }

    /// The command whose output tells the user whether to continue after a step.
    fn confirmation(self, step: &Step) -> Option<String> {
        let commands = Commands(self.0);
        let entry = self.0.entry_node().unwrap_or(0);
        Some(match step {
            Step::Force(node) | Step::Takeover(node) => commands.at(*node, "ROLE | head -n 1"),
            Step::CountSlots(_) => commands.at(entry, "CLUSTER INFO | grep cluster_slots_assigned"),
            Step::ListOpenSlots => {
                commands.manager(&format!("check {} | grep 'slots are open'", commands.host_and_port(entry)))
            }
            Step::Drain { source: sender, slots, .. } | Step::Return { holder: sender, slots, .. } => {
                commands.count_keys(*sender, slots)
            }
            _ => return None,
        })
    }

    fn step(self, step: &Step) -> StepText {
        let state = self.0;
        let text = match step {
            Step::Wait(_) => "Give the cluster time to recover by itself.".to_owned(),
            Step::Backup(nodes) => self.backup(nodes),
            Step::Reconnect => {
                "Let all nodes reach each other's client port and bus port, in both directions.".to_owned()
            }
            Step::BlockOldAddress { replica, master } => self.block_old_address(*replica, *master),
            Step::Unblock => "Allow the blocked connections again.".to_owned(),
            Step::Start(nodes) => self.start(nodes),
            Step::Meet(pairs) => self.meet(pairs),
            Step::Force(node) => {
                let text = format!("Have the masters elect {}{}. {PROMOTED}", state.name(*node), self.siblings(*node));
                return StepText { text, advice: vec![NOT_PROMOTED] };
            }
            Step::Takeover(node) => {
                let text =
                    format!("Promote {}{} without an election. {PROMOTED}", state.name(*node), self.siblings(*node));
                return StepText { text, advice: vec![NOT_PROMOTED, TWO_MASTERS] };
            }
            Step::Replicate(pairs) => {
                let pair = |(node, master): &(usize, usize)| {
                    format!("{} a replica of {}", state.name(*node), state.name(*master))
                };
                format!("Make {}.", joined(&pairs.iter().map(pair).collect::<Vec<_>>(), "and"))
            }
            Step::Forget(nodes) => format!("Make every node forget {}.", state.names(nodes)),
            Step::AddSlots(shares) => {
                let share =
                    |(node, slots): &(usize, _)| format!("{} to {}", slots_text(slots), state.name(*node));
                format!("Give {}.", joined(&shares.iter().map(share).collect::<Vec<_>>(), "and"))
            }
            Step::Assign { told, owner, slots } => {
                format!("Tell {} that {} owns {}.", state.name(*told), state.name(*owner), slots_text(slots))
            }
            Step::ListOpenSlots => {
                let open: SlotSet = state.open_slots.iter().map(|mark| mark.slot).collect();
                let known = if open.is_empty() { String::new() } else { format!(" besides {}", slots_text(&open)) };
                format!(
                    "Continue only if no slot is open{known}. Otherwise give doctor the CLUSTER NODES output of all \
                     masters, because the next step could delete keys of those slots."
                )
            }
            Step::CountSlots(least) => format!(
                "Continue only if at least {least} slots are assigned. Otherwise the next step would take the slots of \
                 a missing master and delete its keys: wait a minute, and run doctor again."
            ),
            Step::Fix { assigns: true } if state.may_hide_keys() => {
                "Give each slot without an owner to a master. On Redis 8, and in databases other than 0, this command may \
                 overlook the keys of a slot: give such slots to the master that has the keys first, with CLUSTER ADDSLOTS."
                    .to_owned()
            }
            Step::Fix { assigns: true } => {
                "Give each slot without an owner to the master that has keys in that slot, or else to any master."
                    .to_owned()
            }
            Step::Drain { source, target, slots } => return self.drain(*source, *target, slots),
            Step::Return { holder, owner, slots, undoes } => return self.return_keys(*holder, *owner, slots, *undoes),
            Step::Close { holder, slots } => format!("Close {} on {}.", slots_text(slots), state.name(*holder)),
            Step::Fix { assigns: false } => "Close the open slots.".to_owned(),
            Step::Create => "Create the cluster. The command refuses nodes that have keys.".to_owned(),
        };
        StepText { text, advice: Vec::new() }
    }

    fn block_old_address(self, replica: usize, master: usize) -> String {
        let replica = self.0.name(replica);
        let master = self.0.name(master);
        format!(
            "Block connections from {replica} to the old address of {master}, for example with a firewall rule. \
             The address is in {replica}'s nodes.conf, and another server listens there now. Without the block, \
             {replica} syncs with that server and deletes all its own keys."
        )
    }

    fn meet(self, pairs: &[(usize, usize)]) -> String {
        let state = self.0;
        let nodes: Vec<usize> = pairs.iter().map(|(_, node)| *node).collect();
        let names = state.names(&nodes);
        if nodes.iter().all(|node| state.nodes[*node].view.is_none()) && state.links.is_whole() {
            format!("If a CLUSTER RESET was run, join {names} to the cluster again.")
        } else if state.links.unknown.is_empty() {
            format!("Join {names} to the cluster. The bus ports must be open.")
        } else {
            format!(
                "Join {names} to the cluster. The bus ports must be open, and any CLUSTER FORGET must be at least a \
                 minute old."
            )
        }
    }

    fn backup(self, nodes: &[usize]) -> String {
        let (replicas, masters): (Vec<usize>, Vec<usize>) =
            nodes.iter().partition(|it| self.0.nodes[**it].is_replica);
        let stop = match masters.is_empty() {
            true => String::new(),
            false => format!(
                "Keep the network as it is, and stop all clients that write to {}. ",
                self.0.names(&masters)
            ),
        };
        let copy =
            if replicas.is_empty() { "" } else { " After SAVE, copy the file out of the node's folder." };
        format!(
            "{stop}Save the keys of {}.{copy} Continue only when you have every file; if a command fails, remove the \
             cause that it names, and repeat it. {COPY_BACK}",
            self.0.names(nodes)
        )
    }

    fn start(self, nodes: &[usize]) -> String {
        let place = |node: &usize| match &self.0.nodes[*node] {
            node if node.has_address() && node.status != Status::Replaced => {
                format!("{} ({}:{})", node.name, in_line(&node.host), node.port)
            }
            node => format!(
                "{} (at any free address; if it already runs elsewhere, CLUSTER MEET is enough)",
                node.name
            ),
        };
        format!(
            "Start {} again, with the old nodes.conf and data files. If a node turns out to be running, open its bus \
             port to the other nodes instead.",
            joined(&nodes.iter().map(place).collect::<Vec<_>>(), "and")
        )
    }

    /// A node that hears nobody cannot show whether the others have moved.
    fn new_addresses(self) -> Option<Instruction> {
        let entry = self.0.entry_node()?;
        if self.0.views.iter().any(|view| view.hears_others()) {
            return None;
        }
        Some(Instruction {
            text:
                "Or, if they already run at new addresses, as pods do after a restart, send CLUSTER MEET for \
             each one:"
                    .to_owned(),
            commands: vec![Commands(self.0).at(entry, "CLUSTER MEET NEW-IP NEW-PORT")],
            purpose: Purpose::Step,
        })
    }

    /// The choice among replicas is the user's if the input does not show their data.
    fn siblings(self, replica: usize) -> &'static str {
        let master = self.0.nodes[replica].master;
        let siblings = self.0.select(|node| node.runs() && node.master == master);
        match siblings.len() > 1 && siblings.iter().any(|node| self.0.keys(*node).is_none()) {
            true => " (or another replica of its master, if that one has more keys)",
            false => "",
        }
    }
}
