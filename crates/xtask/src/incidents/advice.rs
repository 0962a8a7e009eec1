//! Reads the text of doctor's answer as an operator would. Node names are doctor's own.

use rcsim_protocol::{Slot, SlotSet};

/// The indentation of a command.
const COMMAND: &str = "        ";

/// A repair of the answer.
pub(super) struct Repair {
    pub title: String,
    pub instructions: Vec<Instruction>,
}

/// A sentence in one line, and its commands.
pub(super) struct Instruction {
    pub text: String,
    pub commands: Vec<String>,
}

/// Each name of the answer with the beginning of its node ID.
pub(super) fn short_ids(answer: &str) -> Vec<(&str, &str)> {
    let rows = answer.lines().map(|line| line.strip_prefix("  ").unwrap_or_default().split_whitespace());
    let pairs = rows.filter_map(|mut words| words.next().zip(words.next()));
    pairs
        .filter(|(name, id)| {
            is_name(name) && id.len() == 8 && id.bytes().all(|digit| digit.is_ascii_hexdigit())
        })
        .collect()
}

/// The nodes of which the answer says that they refuse writes.
pub(super) fn refusing(answer: &str) -> Vec<String> {
    let items = answer.split("\n  * ").skip(1).map(|item| item.split("\n\n").next().unwrap_or(item));
    let items = items.map(|item| item.split_whitespace().collect::<Vec<_>>().join(" "));
    let claims =
        items.filter(|item| item.contains("so it refuses writes") || item.contains("holds back all writes"));
    claims.filter_map(|item| names(&item).first().map(|name| (*name).to_owned())).collect()
}

pub(super) fn repairs(answer: &str) -> Vec<Repair> {
    let parse = |section: &str| {
        let mut lines = section.lines();
        let title = lines.next()?.strip_prefix("repair ")?.to_owned();
        let mut instructions: Vec<Instruction> = Vec::new();
        for line in lines {
            match (line.strip_prefix(COMMAND), instructions.last_mut()) {
                (Some(command), Some(last)) => last.commands.push(command.to_owned()),
                (None, Some(last)) if line.starts_with("   ") => last.text += &format!(" {}", line.trim()),
                _ => instructions.push(Instruction { text: line.trim().to_owned(), commands: Vec::new() }),
            }
        }
        Some(Repair { title, instructions })
    };
    answer.split("\n\n").filter_map(parse).collect()
}

/// Whether a step says "Continue only if", and the output of its last command does not meet that condition.
pub(super) fn must_stop(step: &str, output: &str) -> bool {
    let number_after =
        |text: &str, words| text.split_once(words)?.1.split_whitespace().next()?.parse::<u16>().ok();
    let slots_after = |text: &str, words| {
        let list = text.split_once(words).and_then(|(_, rest)| rest.split('.').next());
        parse_slots(list.unwrap_or_default().trim_start_matches('s'))
    };
    let lines = [("prints \"master\"", "master"), ("prints just 0", "0")];
    lines.iter().any(|(phrase, line)| step.contains(phrase) && output.trim() != *line)
        || number_after(step, "only if at least ") > number_after(output, "cluster_slots_assigned:")
        || step.contains("only if no slot is open")
            && !slots_after(output, "are open:").without(&slots_after(step, "besides slot")).is_empty()
}

/// The node names in a text.
pub(super) fn names(text: &str) -> Vec<&str> {
    text.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| is_name(word)).collect()
}

fn is_name(word: &str) -> bool {
    word.strip_prefix('n').is_some_and(|number| number.parse::<u32>().is_ok())
}

impl Repair {
    /// The conditions in the title: each node, and whether it must have data or else be gone for good.
    pub(super) fn conditions(&self) -> Vec<(&str, bool)> {
        let text = self.title.split_once("(only if ").map_or("", |(_, conditions)| conditions);
        let mut conditions = Vec::new();
        let mut named = Vec::new();
        for word in text.split([' ', ',']) {
            match word {
                "takes" | "take" | "does" | "do" => named.clear(),
                "has" | "have" | "is" | "are" => {
                    conditions.extend(named.drain(..).map(|name| (name, word.starts_with('h'))))
                }
                _ => named.extend(names(word)),
            }
        }
        conditions
    }

    /// The nodes of the condition "n1 and n2 take writes again", which is the last one.
    pub(super) fn must_take_writes(&self) -> Vec<&str> {
        let before = self
            .title
            .split_once("(only if ")
            .and_then(|(_, it)| it.split_once(" take"))
            .map_or("", |it| it.0);
        let words = before.rsplit([' ', ',']).filter(|word| !matches!(*word, "" | "and"));
        words.take_while(|word| is_name(word)).collect()
    }

    /// The nodes whose answer to PING means that doctor must be asked again.
    pub(super) fn must_be_down(&self) -> Vec<&str> {
        let checks = self.instructions.iter().filter(|it| {
            it.text.starts_with("Check first whether")
                && it.text.contains(" still run")
                && !it.commands.is_empty()
        });
        checks.flat_map(|check| names(&check.text)).collect()
    }

    /// The slots that each DANGER line names, with the nodes that must be empty for the loss to happen.
    pub(super) fn dangers(&self) -> impl Iterator<Item = (SlotSet, Vec<&str>)> {
        self.instructions.iter().filter_map(|instruction| {
            let text = instruction.text.strip_prefix("DANGER: ")?;
            // Every node saves before a damage, so this warning excuses nothing.
            if text.contains("even if a replica has them") {
                return None;
            }
            if text.starts_with("any keys") {
                return Some((SlotSet::range(Slot::FIRST, Slot::LAST), Vec::new()));
            }
            let (before, slots) = text.split_once(" slot")?;
            let if_empty = if before.starts_with("if ") { names(before) } else { Vec::new() };
            Some((parse_slots(slots.trim_start_matches('s')), if_empty))
        })
    }
}

/// The slot ranges at the start of a text. A list that doctor has shortened may mean any slot.
fn parse_slots(text: &str) -> SlotSet {
    let mut slots = SlotSet::empty();
    for word in text.split([' ', ',']).filter(|word| !matches!(*word, "" | "and")) {
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        match [first, last].map(|number| number.parse().ok().and_then(Slot::new)) {
            [Some(first), Some(last)] => slots.insert_range(first, last),
            _ if word == "more" => return SlotSet::range(Slot::FIRST, Slot::LAST),
            _ => break,
        }
    }
    slots
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANSWER: &str = "2 nodes, as seen by n2\n  n1   01010101  10.0.0.1:6379  master of 0-5460, failed\n\n\
        repair 1: promote n4 (only if n4 and n5 have keys and n1 is gone for good and n2 takes writes again)\n  \
        DANGER: if n4 is empty, all keys of slots 0-5460, 7000 are lost: n1 deletes any copy\n     that it has.\n  \
        1. Have the masters elect n4.\n        redis-cli CLUSTER FAILOVER FORCE\n        sleep 5\n\nafterwards\n";

    #[test]
    fn a_repair_has_its_conditions_dangers_and_commands() {
        assert_eq!(short_ids(ANSWER), [("n1", "01010101")]);
        let [repair] = &repairs(ANSWER)[..] else { panic!("one repair") };
        assert_eq!(repair.conditions(), [("n4", true), ("n5", true), ("n1", false)]);
        assert_eq!(repair.must_take_writes(), ["n2"]);
        let dangers: Vec<_> = repair.dangers().map(|(slots, if_empty)| (slots.len(), if_empty)).collect();
        assert_eq!(dangers, [(5462, vec!["n4"])]);
        assert_eq!(repair.instructions[1].commands, ["redis-cli CLUSTER FAILOVER FORCE", "sleep 5"]);
    }
}
