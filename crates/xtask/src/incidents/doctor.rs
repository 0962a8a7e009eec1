//! Asks doctor about a broken cluster, carries out the first repair whose conditions hold, and counts the keys.

use std::collections::BTreeMap;

use rcsim::binaries::Servers;
use rcsim_doctor::{ClusterState, Input};
use rcsim_engine::{Stream, Streams};
use rcsim_observe::NodeStatus;
use rcsim_protocol::{SLOT_COUNT, SlotSet, key_slot};
use serde_json::json;

use super::advice::{self, Instruction, Repair};
use super::ailment::afflict;
use super::damage::{Keys, Patient};
use super::keep_file;
use super::staged::Staged;
use crate::random::pick;

/// The forms of input; 0 is the table of one node.
const ALL_TABLES: u32 = 1;
const COLLECTED: u32 = 2;

/// The result for one broken cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Score {
    NoRepairOffered,
    NoConditionHolds,
    /// The repair lost no keys, or only announced ones.
    Followed {
        lost_keys: bool,
        all_slots_served: bool,
    },
    LostUnannounced,
    /// A staged incident did not end with all keys and slots served.
    NotRestored,
    /// Doctor had the collected state, and found no fault, although a master refused a write.
    CalledWell,
    /// Doctor said that a master refuses writes, and it accepted one.
    FalseAlarm,
    /// The fault keeps a repair from being carried out, so only the diagnosis was judged.
    DiagnosisOnly,
}

pub(super) fn judge(servers: &Servers, seed: u64) -> Result<Score, String> {
    let random = &mut Streams::new(seed).stream("damage", &[]);
    let mut patient = Patient::start(servers, seed, None, random)?;
    let timeout_ms = patient.timeout.as_millis();
    for _ in 0..pick(random, &[0, 1, 1, 2, 2, 3, 3]) {
        patient.damage(random);
        patient.wait_ms(pick(random, &[10, 10, 3 * timeout_ms + 1_000]));
    }
    patient.wait_ms(random.between(2 * timeout_ms, 5 * timeout_ms + 2_000));
    patient.note_ids();
    let allows_repair = random.below(5) > 1 || afflict(&mut patient, random);
    let mut operator =
        Operator { patient, names: BTreeMap::new(), input: String::new(), answer: String::new() };
    let is_collected = operator.consult(random.below(4).min(COLLECTED), random);
    if let Some(score) = operator.wrong_diagnosis(is_collected) {
        return operator.keep_report(seed, &format!("{score:?}")).map(|()| score);
    }
    if !allows_repair {
        return Ok(Score::DiagnosisOnly);
    }
    let mut repairs = advice::repairs(&operator.answer);
    let running = operator.patient.running();
    let answers_ping = |name: &str| operator.nodes_in(name).iter().any(|node| running.contains(node));
    if repairs.first().is_some_and(|repair| repair.must_be_down().into_iter().any(answers_ping)) {
        operator.consult(ALL_TABLES, random);
        repairs = advice::repairs(&operator.answer);
    }
    let Some(repair) = repairs.iter().find(|repair| operator.can_follow(repair)) else {
        return Ok(if repairs.is_empty() { Score::NoRepairOffered } else { Score::NoConditionHolds });
    };
    let announced = operator.announced_losses(repair);
    let before = operator.keys_that_are_not_lost();
    let running = operator.patient.running().into_iter();
    let saved: Vec<(String, Keys)> =
        running.map(|node| (node.clone(), operator.patient.keys_of(&node))).collect();
    operator.follow(repair);
    operator.patient.wait_ms(3 * timeout_ms + 2_000);
    // A node whose disk is full exits when it must save its nodes.conf. Its files keep the keys that it had saved.
    for (node, keys) in saved {
        if operator.patient.ask(&node, "PING").is_empty() {
            operator.patient.disks.insert(node, keys);
        }
    }
    let lost: Keys = before.difference(&operator.keys_that_are_not_lost()).cloned().collect();
    operator.patient.cluster.check_servers().map_err(|error| format!("seed {seed}: {error}"))?;
    if lost.iter().all(|key| announced.contains(key_slot(key.as_bytes()))) {
        return Ok(Score::Followed {
            lost_keys: !lost.is_empty(),
            all_slots_served: operator.all_slots_served(),
        });
    }
    operator.keep_report(seed, &format!("repair {} lost {lost:?}", repair.title))?;
    Ok(Score::LostUnannounced)
}

/// A warning excuses no loss here, because a repair without one exists.
pub(super) fn judge_staged(servers: &Servers, seed: u64, staged: Staged) -> Result<Score, String> {
    let random = &mut Streams::new(seed).stream("staged", &[]);
    let mut patient = Patient::start(servers, seed, Some(staged), random)?;
    let (witness, keys) = staged.stage(&mut patient, random);
    let input = patient.ask(&witness, "CLUSTER NODES");
    let mut operator = Operator { patient, names: BTreeMap::new(), input, answer: String::new() };
    operator.read_answer();
    if operator.answer.contains("change nothing yet: give doctor") {
        println!("seed {seed}: doctor asked for the other tables, and got them");
        operator.consult(ALL_TABLES, random);
    }
    if let Some(repair) = advice::repairs(&operator.answer).iter().find(|repair| operator.can_follow(repair))
    {
        operator.follow(repair);
    }
    operator.patient.wait_ms(3 * operator.patient.timeout.as_millis() + 2_000);
    let lost = keys.difference(&operator.keys_that_are_not_lost()).count();
    let is_open = operator.patient.running().iter().any(|node| {
        let table = operator.patient.ask(node, "CLUSTER NODES");
        table.lines().any(|line| line.contains("myself,master") && line.contains('['))
    });
    operator.patient.cluster.check_servers().map_err(|error| format!("seed {seed}: {error}"))?;
    let what = match lost {
        0 if is_open => "a slot stays open".to_owned(),
        0 if operator.all_slots_served() => {
            return Ok(Score::Followed { lost_keys: false, all_slots_served: true });
        }
        0 => "not all slots are served".to_owned(),
        _ => format!("{lost} of {} keys are lost", keys.len()),
    };
    operator.keep_report(seed, &what).map(|()| Score::NotRestored)
}

/// One node's table, the tables of all nodes, or the output of the collect script.
fn gather_input(patient: &mut Patient, form: u32, random: &mut Stream) -> String {
    let running = patient.running();
    if running.is_empty() {
        return String::new();
    }
    let witness = pick(random, &running);
    match form {
        0 => patient.ask(&witness, "CLUSTER NODES"),
        ALL_TABLES => running.iter().map(|node| patient.ask(node, "CLUSTER NODES") + "\n").collect(),
        _ => {
            let output = patient.run_script(&format!(
                "EVEN_IF_FULL=yes; set -- redis-cli -h {witness}\n{}",
                rcsim_doctor::COLLECT_SCRIPT
            ));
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
    input: String,
    /// Empty if doctor has refused the input.
    answer: String,
}

impl Operator {
    /// Asks doctor. Returns whether it got the output of the collect script.
    fn consult(&mut self, form: u32, random: &mut Stream) -> bool {
        self.input = gather_input(&mut self.patient, form, random);
        self.read_answer();
        form == COLLECTED
    }

    fn read_answer(&mut self) {
        let mut input = Input::default();
        let answer = input
            .add("cluster.txt", &self.input)
            .map(|()| rcsim_doctor::report(&ClusterState::all_of(input)));
        self.answer = answer.unwrap_or_default();
        let real_name = |(name, id): (&str, &str)| {
            Some((
                name.to_owned(),
                self.patient.ids.iter().find(|(whole, _)| whole.starts_with(id))?.1.clone(),
            ))
        };
        self.names = advice::short_ids(&self.answer).into_iter().filter_map(real_name).collect();
    }

    /// Holds the answer against a write to each master.
    fn wrong_diagnosis(&mut self, is_collected: bool) -> Option<Score> {
        let accepts = self.patient.try_writes();
        let blamed = advice::refusing(&self.answer);
        if blamed.iter().flat_map(|name| self.nodes_in(name)).any(|node| accepts.get(&node) == Some(&true)) {
            return Some(Score::FalseAlarm);
        }
        // A node that the cluster does not list is none of doctor's business.
        let refuses = self.names.values().any(|node| accepts.get(node) == Some(&false));
        let is_called_well = self.answer.contains("nothing is wrong")
            && (is_collected || !self.answer.contains("writes may still fail"));
        (refuses && is_called_well).then_some(Score::CalledWell)
    }

    fn keep_report(&self, seed: u64, what: &str) -> Result<(), String> {
        let report = format!("{}\n{}\n{}\n{what}\n", self.input, self.answer, self.patient.history);
        let path = keep_file(&format!("doctor-{seed}"), "report.txt", &report)?;
        println!("seed {seed}: {what}; see {}", path.display());
        Ok(())
    }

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
        let accepts = self.patient.try_writes();
        let needed = repair.must_take_writes().into_iter().flat_map(|name| self.nodes_in(name));
        let can_move = needed.into_iter().all(|node| accepts.get(&node) == Some(&true));
        can_start
            && can_move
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
            let is_up = table.contains("myself,master")
                && self.patient.ask(&node, "CLUSTER INFO").contains("state:ok");
            let is_imported = |key: &str| {
                table.contains("myself,master")
                    && table.contains(&format!("[{}-<-", key_slot(key.as_bytes())))
            };
            // Behind a partition, clients may read from a master that another one has replaced.
            let own = self
                .patient
                .cluster
                .nodes()
                .into_iter()
                .find(|it| it.name == node && is_up)
                .map(|it| it.slots);
            let is_served =
                |key: &str| own.as_ref().is_some_and(|slots| slots.contains(key_slot(key.as_bytes())));
            let is_kept = |key: &String| {
                self.patient.owner_of(key).is_none_or(|owner| owner == node)
                    || is_imported(key)
                    || is_served(key)
            };
            found.extend(keys.into_iter().filter(is_kept));
        }
        found
    }

    /// Whether every slot has a running master that considers the cluster up.
    fn all_slots_served(&mut self) -> bool {
        let mut served = SlotSet::empty();
        for node in self.patient.cluster.nodes() {
            if node.role == NodeStatus::Master
                && self.patient.ask(&node.name, "CLUSTER INFO").contains("state:ok")
            {
                served = served.union(&node.slots);
            }
        }
        served.len() == SLOT_COUNT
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
            // The simulated redis-cli has no --rdb. A backup does not count as keeping a key.
            for command in commands
                .iter()
                .filter(|command| !command.contains("--rdb"))
                .flat_map(|command| self.fill_in_addresses(command))
                .collect::<Vec<_>>()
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
    let is_step = instruction.text.split_once(". ").is_some_and(|(number, _)| number.parse::<u32>().is_ok());
    match instruction.text.split_once(". Start ") {
        Some((_, rest)) if is_step => rest.split_once(" again,").map_or("", |(nodes, _)| nodes),
        _ => "",
    }
}

pub(super) fn summarise(scores: &[Score]) -> Result<(), String> {
    let count = |score: Score| scores.iter().filter(|it| **it == score).count();
    let followed = |lost_keys, all_slots_served| count(Score::Followed { lost_keys, all_slots_served });
    for (number, text) in [
        (count(Score::NoRepairOffered), "doctor offered no repair"),
        (count(Score::NoConditionHolds), "the conditions of no repair held"),
        (followed(false, true) + followed(false, false), "the repair lost no key"),
        (followed(true, true) + followed(true, false), "the repair lost keys, as announced"),
        (followed(false, true) + followed(true, true), "after one of these repairs, all slots were served"),
        (count(Score::LostUnannounced), "the repair lost keys that it had not announced"),
        (count(Score::NotRestored), "a staged incident ended with lost keys, or with open or unserved slots"),
        (count(Score::DiagnosisOnly), "only the diagnosis could be judged, and it was not wrong"),
        (count(Score::CalledWell), "doctor found no fault, but a master refused a write"),
        (count(Score::FalseAlarm), "doctor said that a master refuses writes, but it accepted one"),
    ] {
        println!("{number:>5} of {}: {text}", scores.len());
    }
    match [Score::LostUnannounced, Score::NotRestored, Score::CalledWell, Score::FalseAlarm]
        .map(count)
        .iter()
        .sum::<usize>()
    {
        0 => Ok(()),
        wrong => Err(format!("{wrong} answers of doctor were wrong")),
    }
}
