//! Asks doctor about a broken cluster, carries out the first repair whose conditions hold, and counts the keys.

use std::collections::BTreeMap;

use rcsim::binaries::Servers;
use rcsim_doctor::{ClusterState, Input};
use rcsim_engine::{Stream, Streams};
use rcsim_protocol::{SlotSet, key_slot};
use serde_json::json;

use super::advice::{self, Instruction, Repair};
use super::damage::{Keys, Patient};
use super::keep_file;
use crate::random::pick;

/// The result for one broken cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Score {
    NoRepairOffered,
    NoConditionHolds,
    NothingLost,
    LostAsAnnounced,
    LostUnannounced,
}

pub(super) fn judge(servers: &Servers, seed: u64) -> Result<Score, String> {
    let random = &mut Streams::new(seed).stream("damage", &[]);
    let mut patient = Patient::start(servers, seed, random)?;
    let timeout_ms = patient.timeout.as_millis();
    for _ in 0..pick(random, &[1, 2, 2, 3, 3]) {
        patient.damage(random);
        patient.wait_ms(pick(random, &[10, 10, 3 * timeout_ms + 1_000]));
    }
    patient.wait_ms(random.between(2 * timeout_ms, 5 * timeout_ms + 2_000));
    patient.note_ids();
    let (text, mut input) = (gather_input(&mut patient, random), Input::default());
    if input.add("cluster.txt", &text).is_err() {
        return Ok(Score::NoRepairOffered);
    }
    let answer = rcsim_doctor::report(&ClusterState::all_of(input));
    let real_name = |(name, id): (&str, &str)| {
        Some((name.to_owned(), patient.ids.iter().find(|(whole, _)| whole.starts_with(id))?.1.clone()))
    };
    let names = advice::short_ids(&answer).into_iter().filter_map(real_name).collect();
    let mut operator = Operator { patient, names };
    let repairs = advice::repairs(&answer);
    let Some(repair) = repairs.iter().find(|repair| operator.can_follow(repair)) else {
        return Ok(if repairs.is_empty() { Score::NoRepairOffered } else { Score::NoConditionHolds });
    };
    let (announced, before) = (operator.announced_losses(repair), operator.keys_that_are_not_lost());
    operator.follow(repair);
    operator.patient.wait_ms(3 * timeout_ms + 2_000);
    let lost: Keys = before.difference(&operator.keys_that_are_not_lost()).cloned().collect();
    operator.patient.cluster.check_servers().map_err(|error| format!("seed {seed}: {error}"))?;
    if lost.iter().all(|key| announced.contains(key_slot(key.as_bytes()))) {
        return Ok(if lost.is_empty() { Score::NothingLost } else { Score::LostAsAnnounced });
    }
    let report = format!("{text}\n{answer}\n{}\nlost: {lost:?}\n", operator.patient.history);
    let path = keep_file(&format!("doctor-{seed}"), "report.txt", &report)?;
    println!("seed {seed}: repair {} lost {} keys; see {}", repair.title, lost.len(), path.display());
    Ok(Score::LostUnannounced)
}

/// One node's table, the tables of all nodes, or the output of the collect script.
fn gather_input(patient: &mut Patient, random: &mut Stream) -> String {
    let running = patient.running();
    if running.is_empty() {
        return String::new();
    }
    let witness = pick(random, &running);
    match random.below(3) {
        0 => patient.ask(&witness, "CLUSTER NODES"),
        1 => running.iter().map(|node| patient.ask(node, "CLUSTER NODES") + "\n").collect(),
        _ => {
            let output = patient
                .run_script(&format!("set -- redis-cli -h {witness}\n{}", rcsim_doctor::COLLECT_SCRIPT));
            patient.history.truncate(patient.history.rfind("{\"sh\"").unwrap_or_default());
            patient.history += "the collect script\n";
            output
        }
    }
}

/// Somebody who follows the text exactly, and answers its checks truthfully.
struct Operator {
    patient: Patient,
    /// The node of each name in the answer.
    names: BTreeMap<String, String>,
}

impl Operator {
    fn nodes_in(&self, text: &str) -> Vec<String> {
        advice::names(text).into_iter().filter_map(|name| self.names.get(name)).cloned().collect()
    }

    fn has_data(&mut self, name: &str) -> bool {
        self.nodes_in(name).iter().any(|node| !self.patient.keys_of(node).is_empty())
    }

    fn can_follow(&mut self, repair: &Repair) -> bool {
        let started =
            repair.instructions.iter().flat_map(|instruction| self.nodes_in(started_nodes(instruction)));
        let can_start = started.into_iter().all(|node| !self.patient.gone.contains(&node));
        can_start
            && repair.conditions().into_iter().all(|(name, needs_data)| match needs_data {
                true => self.has_data(name),
                false => self.nodes_in(name).iter().all(|node| self.patient.gone.contains(node)),
            })
    }

    /// The slots of the DANGER lines that apply. Cost lines allow no loss here, because all writes were replicated and saved.
    fn announced_losses(&mut self, repair: &Repair) -> SlotSet {
        let applying =
            repair.dangers().filter(|(_, if_empty)| !if_empty.iter().any(|name| self.has_data(name)));
        applying.fold(SlotSet::empty(), |all, (slots, _)| all.union(&slots))
    }

    /// The keys that a client can read, and those that some node or disk has for a slot that no running master owns.
    fn keys_that_are_not_lost(&mut self) -> Keys {
        let mut found = Keys::new();
        for node in self.patient.nodes.clone() {
            let table = self.patient.ask(&node, "CLUSTER NODES");
            let keys = self.patient.keys_of(&node);
            let is_imported = |key: &str| {
                table.contains("myself,master")
                    && table.contains(&format!("[{}-<-", key_slot(key.as_bytes())))
            };
            let is_kept = |key: &String| {
                self.patient.owner_of(key).is_none_or(|owner| owner == node) || is_imported(key)
            };
            found.extend(keys.into_iter().filter(is_kept));
        }
        found
    }

    fn follow(&mut self, repair: &Repair) {
        let steps = repair.instructions.iter().skip_while(|instruction| !instruction.text.starts_with("1. "));
        let mut blocks = Vec::new();
        for instruction @ Instruction { text, commands } in steps {
            if text.contains(". Block connections from") {
                let block = json!({ "partition": self.nodes_in(text)[..2] });
                self.patient.act(block.clone());
                blocks.push(block);
            }
            let unblocks = text.contains(". Allow the blocked");
            if unblocks {
                blocks.clear();
            }
            let (running, down): (Vec<String>, _) = self
                .nodes_in(started_nodes(instruction))
                .into_iter()
                .partition(|node| self.patient.running().contains(node));
            down.iter().for_each(|node| self.patient.restart(node, "kept", "same"));
            if unblocks || !running.is_empty() || text.contains("Let all nodes reach") {
                self.patient.act(json!({ "heal": true }));
                blocks.iter().for_each(|block| self.patient.act(block.clone()));
            }
            let mut output = String::new();
            for command in
                commands.iter().flat_map(|command| self.fill_in_addresses(command)).collect::<Vec<_>>()
            {
                output = self.patient.run_script(&command);
                self.patient.history += &output;
            }
            if advice::must_stop(text, &output) {
                return;
            }
        }
    }

    /// Repeats a command with `NEW-IP` for each node that has a new address.
    fn fill_in_addresses(&self, command: &str) -> Vec<String> {
        if !command.contains("NEW-IP") {
            return vec![command.to_owned()];
        }
        let ip = |node| format!("$(getent hosts {node} | cut -d ' ' -f 1)");
        self.patient
            .moved
            .iter()
            .map(|node| command.replace("NEW-IP", &ip(node)).replace("NEW-PORT", "6379"))
            .collect()
    }
}

/// The part of a step that names the nodes to be started.
fn started_nodes(instruction: &Instruction) -> &str {
    let rest = instruction.text.split_once(". Start ").filter(|(number, _)| number.parse::<u32>().is_ok());
    rest.and_then(|(_, rest)| rest.split_once(" again,")).map_or("", |(nodes, _)| nodes)
}

pub(super) fn summarise(scores: &[Score]) -> Result<(), String> {
    let count = |score: Score| scores.iter().filter(|it| **it == score).count();
    for (score, text) in [
        (Score::NoRepairOffered, "doctor offered no repair"),
        (Score::NoConditionHolds, "the conditions of no repair held"),
        (Score::NothingLost, "the repair lost no key"),
        (Score::LostAsAnnounced, "the repair lost keys, as announced"),
        (Score::LostUnannounced, "the repair lost keys that it had not announced"),
    ] {
        println!("{:>5} of {}: {text}", count(score), scores.len());
    }
    match count(Score::LostUnannounced) {
        0 => Ok(()),
        lost => Err(format!("{lost} repairs lost more than doctor said")),
    }
}
