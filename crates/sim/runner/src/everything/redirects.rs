//! An episode that moves a slot step by step, and between the steps sends commands whose replies the specification
//! fixes: the value, MOVED, ASK, TRYAGAIN or CROSSSLOT (RD-2 … RD-15, MG-5, MIG-5).
//!
//! The expected replies come from a small model of the slot, which knows where each key is. That holds only without
//! faults and without other clients.

use super::actions::{cli, equals, fails_with};
use super::busy_slots::BusySlots;
use super::script::Script;

const KEY_COUNT: usize = 3;

/// The part of a master in the move.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Source,
    Target,
    Bystander,
}

/// The steps that are done.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Stable,
    Importing,
    Migrating,
    Moved,
}

/// The reply that a command must get.
enum Expected {
    Ok,
    Count(usize),
    /// An error that begins with this text.
    Error(&'static str),
}

/// The model of the first busy slot.
struct SlotModel {
    busy: BusySlots,
    stage: Stage,
    /// The master that has each key.
    holders: [Option<Role>; KEY_COUNT],
    /// The names of source, target and bystander.
    names: [String; 3],
}

pub(super) fn probed_move(script: &mut Script<'_, '_>) {
    let target = script.shard_other_than(0);
    let bystander = if target == 1 { 2 } else { 1 };
    let names = [0, target, bystander].map(|shard| script.master_of(shard));
    let mut slot =
        SlotModel { busy: script.setup.busy, stage: Stage::Stable, holders: [None; KEY_COUNT], names };
    for key in 0..script.dice.between(1, KEY_COUNT as u64) {
        slot.write(script, Role::Source, &[key as usize], false);
    }
    slot.probe(script);
    slot.set_slot(script, Role::Target, "IMPORTING", Role::Source, Expected::Ok);
    slot.stage = Stage::Importing;
    slot.probe(script);
    slot.set_slot(script, Role::Source, "MIGRATING", Role::Target, Expected::Ok);
    slot.stage = Stage::Migrating;
    // A key that has left is never written at the source again, so one pass moves all.
    for key in 0..KEY_COUNT {
        slot.probe(script);
        slot.migrate(script, key, Role::Target);
    }
    slot.probe(script);
    for role in [Role::Target, Role::Source] {
        slot.set_slot(script, role, "NODE", Role::Target, Expected::Ok);
    }
    slot.stage = Stage::Moved;
    slot.probe(script);
}

impl SlotModel {
    /// Sends a few random commands.
    fn probe(&mut self, script: &mut Script<'_, '_>) {
        for _ in 0..script.dice.between(1, 3) {
            let role =
                script.dice.pick(&[Role::Source, Role::Source, Role::Target, Role::Target, Role::Bystander]);
            let first = script.dice.between(0, KEY_COUNT as u64 - 1) as usize;
            let keys = [first, (first + 1) % KEY_COUNT];
            let keys = &keys[..script.dice.between(1, 2) as usize];
            let asking = role == Role::Target && script.dice.one_in(2);
            match script.dice.between(0, 9) {
                0..=4 => self.read(script, role, keys, asking),
                5 | 6 => self.write(script, role, keys, asking),
                7 => {
                    let line = format!("EXISTS {} {}", self.key_name(first), self.busy.key(1, "other"));
                    self.send(script, role, &line, Expected::Error("CROSSSLOT"));
                }
                8 => self.migrate(script, first, Role::Bystander),
                _ if self.holders.contains(&Some(Role::Source)) => {
                    self.set_slot(
                        script,
                        Role::Source,
                        "NODE",
                        Role::Target,
                        Expected::Error("ERR Can't assign"),
                    );
                }
                _ => (),
            }
        }
    }

    /// The error with which a master must refuse a command on these keys; `None` if it must serve the command.
    fn refusal(&self, role: Role, keys: &[usize], asking: bool) -> Option<&'static str> {
        let present = self.count(role, keys);
        match (role, self.stage) {
            (Role::Source, Stage::Stable | Stage::Importing) | (Role::Target, Stage::Moved) => None,
            (Role::Source, Stage::Migrating) if present == 0 => Some("ASK"),
            (Role::Source, Stage::Migrating) => (present < keys.len()).then_some("TRYAGAIN"),
            (Role::Target, Stage::Importing | Stage::Migrating) if asking => {
                (keys.len() > 1 && present < keys.len()).then_some("TRYAGAIN")
            }
            _ => Some("MOVED"),
        }
    }

    fn count(&self, role: Role, keys: &[usize]) -> usize {
        keys.iter().filter(|key| self.holders[**key] == Some(role)).count()
    }

    /// After ASKING the command is sent twice, because ASKING counts only for the first.
    fn read(&self, script: &mut Script<'_, '_>, role: Role, keys: &[usize], asking: bool) {
        let line =
            keys.iter().fold("EXISTS".to_owned(), |line, key| format!("{line} {}", self.key_name(*key)));
        let expected = |asking| {
            self.refusal(role, keys, asking).map_or(Expected::Count(self.count(role, keys)), Expected::Error)
        };
        match asking {
            true => self.send_after_asking(script, role, &line, &[expected(true), expected(false)]),
            false => self.send(script, role, &line, expected(false)),
        }
    }

    fn write(&mut self, script: &mut Script<'_, '_>, role: Role, keys: &[usize], asking: bool) {
        // A client sends ASKING only if the source has redirected it.
        let asking = asking && self.refusal(Role::Source, keys, false) == Some("ASK");
        let line =
            keys.iter().fold("MSET".to_owned(), |line, key| format!("{line} {} 1", self.key_name(*key)));
        let refusal = self.refusal(role, keys, asking);
        let expected = refusal.map_or(Expected::Ok, Expected::Error);
        match asking {
            true => self.send_after_asking(script, role, &line, &[expected]),
            false => self.send(script, role, &line, expected),
        }
        if refusal.is_none() {
            keys.iter().for_each(|key| self.holders[*key] = Some(role));
        }
    }

    /// Sends a key of the source to another master. A master that does not import the slot refuses it, and it stays.
    fn migrate(&mut self, script: &mut Script<'_, '_>, key: usize, to: Role) {
        if self.holders[key] != Some(Role::Source) {
            return;
        }
        let name = &self.names[to as usize];
        let line = format!("MIGRATE ip-of:{name} port-of:{name} {} 0 1000", self.key_name(key));
        if to == Role::Target {
            self.send(script, Role::Source, &line, Expected::Ok);
            self.holders[key] = Some(to);
        } else {
            self.send(script, Role::Source, &line, Expected::Error("ERR Target instance replied with error"));
            self.read(script, Role::Source, &[key], false);
        }
    }

    fn set_slot(
        &self,
        script: &mut Script<'_, '_>,
        role: Role,
        action: &str,
        other: Role,
        expected: Expected,
    ) {
        let line =
            format!("CLUSTER SETSLOT {} {action} id-of:{}", self.busy.number(0), self.names[other as usize]);
        self.send(script, role, &line, expected);
    }

    fn send(&self, script: &mut Script<'_, '_>, role: Role, line: &str, expected: Expected) {
        let reply = match expected {
            Expected::Ok => equals("OK"),
            Expected::Count(count) => equals(count),
            Expected::Error(text) => fails_with(text),
        };
        script.command(&self.names[role as usize], line);
        script.expect_reply(reply);
        script.wait(50);
    }

    /// Sends ASKING, and then the command once for each expected reply, all on one connection.
    fn send_after_asking(&self, script: &mut Script<'_, '_>, role: Role, line: &str, expected: &[Expected]) {
        let printed = |expected: &Expected| match expected {
            Expected::Ok => "OK".to_owned(),
            Expected::Count(count) => format!("(integer) {count}"),
            Expected::Error(text) => format!("(error) {text}"),
        };
        let lines: Vec<String> =
            ["ASKING"].into_iter().chain(expected.iter().map(|_| line)).map(str::to_owned).collect();
        script.add(cli("cli".to_owned(), &format!("-h {}", self.names[role as usize]), lines.clone()));
        script.expect_result(None, [&Expected::Ok].into_iter().chain(expected).map(printed).collect());
        // Typing a line takes a second.
        script.wait(1000 * lines.len() as u64 + 1100);
    }

    fn key_name(&self, key: usize) -> String {
        self.busy.key(0, format_args!("probe-{key}"))
    }
}
