//! Parses actions that users type, such as `crash n1`.

use std::collections::BTreeMap;

use rcsim_protocol::version::ServerFamily;
use serde_json::{Value, json};

use crate::diagnostic::{Diagnostics, Severity};
use crate::limits::LONGEST_DURATION;
use crate::model::{ActionKind, Aim, Entry, RestartChange, Scenario, Span, When};
use crate::read::Vocabulary;

/// The actions that can be typed as a word and node names, each with its aliases. The name of an action is its key in
/// a scenario file.
const TYPED_ACTIONS: [(ActionKind, &[&str]); 10] = [
    (ActionKind::Crash, &["kill"]),
    (ActionKind::Stop, &["terminate"]),
    (ActionKind::PowerOff, &["poweroff"]),
    (ActionKind::Pause, &["freeze", "suspend"]),
    (ActionKind::Resume, &["continue", "unpause", "unfreeze"]),
    (ActionKind::Restart, &["start", "revive"]),
    (ActionKind::Backup, &[]),
    (ActionKind::Partition, &["isolate", "disconnect"]),
    (ActionKind::Cut, &[]),
    (ActionKind::Heal, &["reconnect", "unpartition"]),
];

/// The keys of an entry that define its time.
const TIMES: [&str; 7] = ["at", "when", "every", "from", "to", "times", "after"];

/// The entries that one added entry stands for, such as the steps of a rollout.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Addition {
    /// The first has the id and the time of the added entry.
    pub entries: Vec<Entry>,
    /// The further changes of the `restart` entries among them, by id.
    pub restart_changes: BTreeMap<String, RestartChange>,
    /// The aims of those that have one, by id.
    pub aims: BTreeMap<String, Aim>,
}

/// Parses a line to a timeline entry without a time: `crash n1 n2`, `pause n1 for 10s`, `partition n1`,
/// `cut from n1 to n2`, `heal`, `redis-cli -h n1 PING`, or an entry as JSON. `None` for other lines. Node names are not
/// checked.
///
/// # Errors
/// The line looks like JSON or like a one-way cut, but is invalid.
pub fn typed_entry(line: &str) -> Result<Option<Value>, String> {
    let line = line.trim();
    if line.starts_with('{') {
        let entry: Value =
            serde_json::from_str(line).map_err(|error| format!("this is not JSON: {error}"))?;
        return match TIMES.iter().find(|key| entry.get(key).is_some()) {
            Some(key) => Err(format!("this action happens now: leave out \"{key}\"")),
            None => Ok(Some(entry)),
        };
    }
    let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
    let word = word.to_ascii_lowercase();
    match ServerFamily::of_tool(&word) {
        Some(ServerFamily::Redis) => return Ok(Some(json!({ "cli": rest, "as": "you" }))),
        Some(ServerFamily::Valkey) => {
            return Ok(Some(json!({ "cli": format!("{word} {rest}"), "as": "you" })));
        }
        None => {}
    }
    let (names, length) = names_and_length(rest);
    let is_word = |name: &str, word: &str| name.eq_ignore_ascii_case(word);
    let mut entry = match (typed_action(&word), &names[..]) {
        (Some(ActionKind::Heal), _) => return Ok(Some(json!({ "heal": true }))),
        (None, _) | (_, []) => return Ok(None),
        (Some(ActionKind::Cut), [from, senders @ .., last]) if is_word(from, "from") => {
            match senders.iter().position(|name| is_word(name, "to")).filter(|at| *at > 0) {
                Some(at) => {
                    let receivers = [&senders[at + 1..], &[*last]].concat();
                    json!({ "cut": { "from": senders[..at], "to": receivers } })
                }
                None => return Err("a one-way cut is written as: cut from n1 to n2".to_owned()),
            }
        }
        // `cut n1`, without a direction, is a released way to write `partition n1`.
        (Some(ActionKind::Partition | ActionKind::Cut), _) => json!({ "partition": [names, ["*"]] }),
        (Some(action), _) => json!({ action.word(): names }),
    };
    if let Some(length) = length {
        entry["for"] = length.into();
    }
    Ok(Some(entry))
}

/// The name of the action that a typed word means, in any case: `crash` for `crash` and for `kill`.
pub fn action_word(word: &str) -> Option<&'static str> {
    typed_action(word).map(ActionKind::word)
}

/// The other words that can be typed for the action with this name.
pub fn action_aliases(name: &str) -> &'static [&'static str] {
    TYPED_ACTIONS.iter().find(|(action, _)| action.word() == name).map_or(&[], |(_, aliases)| aliases)
}

fn typed_action(word: &str) -> Option<ActionKind> {
    let word = word.to_ascii_lowercase();
    let found =
        TYPED_ACTIONS.iter().find(|(action, aliases)| action.word() == word || aliases.contains(&&*word));
    found.map(|(action, _)| *action)
}

/// The names in `n1, n2 and n3 for 10s`, and how long. `-9` is left out: people who type `kill` may add it.
fn names_and_length(text: &str) -> (Vec<&str>, Option<String>) {
    let mut words: Vec<&str> = text.split([' ', '\t', ',']).filter(|word| !word.is_empty()).collect();
    let start =
        words.iter().position(|word| word.eq_ignore_ascii_case("for")).filter(|at| at + 1 < words.len());
    let length = start.map(|start| words.split_off(start)[1..].join(" "));
    words.retain(|word| !["and", "-9"].contains(word));
    (words, length)
}

impl Scenario {
    /// Completes an entry from [`typed_entry`] with a time, and resolves its names in this scenario.
    ///
    /// # Errors
    /// The first error with its help, in one line.
    pub fn entry_at(&self, at: Span, mut entry: Value, vocabulary: &Vocabulary<'_>) -> Result<Entry, String> {
        entry["at"] = at.to_string().into();
        // The time may be after the end of the scenario, because an interactive run continues.
        let mut added =
            self.read_addition(&entry, self.until.max(at.saturating_add(Span::from_secs(1))), vocabulary)?;
        match added.entries.pop() {
            Some(entry)
                if added.entries.is_empty() && added.restart_changes.is_empty() && added.aims.is_empty() =>
            {
                Ok(entry)
            }
            _ => {
                Err("only a single, simple action is possible here; put this one into a scenario file"
                    .to_owned())
            }
        }
    }

    /// Reads an entry that is added while this scenario runs. It acts at `now`, unless it has a `when`.
    ///
    /// # Errors
    /// The first error with its help, in one line.
    pub fn addition_at(
        &self,
        now: Span,
        mut entry: Value,
        vocabulary: &Vocabulary<'_>,
    ) -> Result<Addition, String> {
        if entry.get("when").is_none() {
            entry["at"] = now.to_string().into();
        }
        self.read_addition(&entry, LONGEST_DURATION, vocabulary)
    }

    fn read_addition(
        &self,
        entry: &Value,
        until: Span,
        vocabulary: &Vocabulary<'_>,
    ) -> Result<Addition, String> {
        let mut whole = Scenario { until, ..self.clone() };
        // With the later end, a periodic entry could exceed the limit for its rounds.
        for other in &mut whole.timeline {
            if let When::Every { times, .. } = &mut other.when {
                *times = Some(1);
            }
        }
        let option = ("timeline.+", &*entry.to_string());
        let read = crate::parse_with(&whole.to_json(), "the scenario", vocabulary, &[option]);
        let mut whole = read.map_err(|wrong| first_error(&wrong))?;
        let mut restart_changes = whole.cluster.restart_changes;
        restart_changes.retain(|id, _| !self.cluster.restart_changes.contains_key(id));
        let mut aims = whole.cluster.aims;
        aims.retain(|id, _| !self.cluster.aims.contains_key(id));
        Ok(Addition { entries: whole.timeline.split_off(self.timeline.len()), restart_changes, aims })
    }
}

fn first_error(wrong: &Diagnostics) -> String {
    let first = wrong.iter().find(|diagnostic| diagnostic.severity == Severity::Error);
    let first = first.expect("a scenario is refused with an error");
    match &first.help {
        Some(help) => format!("{}; {help}", first.message),
        None => first.message.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Action, Target};

    #[test]
    fn a_line_is_an_entry_or_nothing() {
        let lines = [
            ("crash n1 n2\n", Some(json!({ "crash": ["n1", "n2"] }))),
            ("PARTITION n1", Some(json!({ "partition": [["n1"], ["*"]] }))),
            ("redis-cli -h n1 PING", Some(json!({ "cli": "-h n1 PING", "as": "you" }))),
            ("valkey-cli PING", Some(json!({ "cli": "valkey-cli PING", "as": "you" }))),
            (r#"{ "heal": true }"#, Some(json!({ "heal": true }))),
            ("kill -9 n1", Some(json!({ "crash": ["n1"] }))),
            ("freeze n1, n2 and n3 for 10s", Some(json!({ "pause": ["n1", "n2", "n3"], "for": "10s" }))),
            ("cut n1 for 5s", Some(json!({ "partition": [["n1"], ["*"]], "for": "5s" }))),
            ("reconnect", Some(json!({ "heal": true }))),
            ("crash", None),
            ("what?", None),
        ];
        for (line, entry) in lines {
            assert_eq!(typed_entry(line), Ok(entry), "{line}");
        }
        assert!(
            typed_entry(r#"{ "at": "9s", "heal": true }"#).is_err_and(|why| why.contains("leave out \"at\""))
        );
        assert!(typed_entry("{ \"crash\": ").is_err_and(|why| why.contains("not JSON")));
    }

    fn typed_kind(line: &str) -> ActionKind {
        let entry = typed_entry(line).expect(line).expect(line);
        let entry = Scenario::named("x").entry_at(Span::from_secs(1), entry, &Vocabulary::default());
        entry.expect(line).action.kind()
    }

    #[test]
    fn a_typed_action_has_the_name_of_its_scenario_key_and_keeps_its_aliases() {
        for (action, aliases) in TYPED_ACTIONS {
            let nodes = if action == ActionKind::Cut { "from n1 to n2" } else { "n1" };
            for word in aliases.iter().copied().chain([action.word()]) {
                assert_eq!(typed_kind(&format!("{word} {nodes}")), action, "{word}");
            }
        }
        assert_eq!(typed_kind("cut n1"), ActionKind::Partition);
    }

    #[test]
    fn a_cut_has_senders_and_receivers() {
        let cut = json!({ "cut": { "from": ["n1", "n4"], "to": ["n2", "n3"] }, "for": "5s" });
        assert_eq!(typed_entry("CUT FROM n1 n4 TO n2, n3 for 5s"), Ok(Some(cut)));
        for line in ["cut from n1", "cut from n1 to", "cut from to n2"] {
            assert!(typed_entry(line).is_err_and(|why| why.ends_with("cut from n1 to n2")), "{line}");
        }
    }

    #[test]
    fn an_alias_in_a_file_is_answered_with_the_key() {
        let text = r#"{ "name": "x", "timeline": [{ "at": "1s", "kill": "n1" }] }"#;
        let errors = crate::parse(text, "x", &Vocabulary::default()).expect_err("kill is no key");
        assert!(errors.to_string().contains("did you mean \"crash\"?"), "{errors}");
    }

    #[test]
    fn names_are_those_of_the_scenario() {
        let mut scenario = Scenario::named("x");
        // The cluster would also cause a warning, but the error must be about the name.
        scenario.cluster.masters = 1;
        let at = Span::from_secs(100);
        let read = |line: &str| {
            let entry = typed_entry(line).expect("no JSON").expect("an entry");
            scenario.entry_at(at, entry, &Vocabulary::default())
        };
        let crash = read("crash n1").expect("n1 is there");
        assert_eq!((crash.when, crash.action), (When::At(at), Action::Crash(Target::Node("n1".to_owned()))));
        let refused = read("crash n9").expect_err("there is no n9");
        assert_eq!(refused, "there is no node or client \"n9\"; the nodes are n1 to n2");
    }
}
