//! Parses actions that users type, such as `crash n1`.

use std::fmt;

use rcsim_protocol::version::ServerFamily;
use serde_json::{Value, json};

use crate::diagnostic::{Diagnostics, Severity};
use crate::limits::LONGEST_DURATION;
use crate::model::{ActionKind, Entry, Origin, RestartChange, Scenario, Span, When};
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
    Ok(TypedAction::parse(line)?.map(|action| action.to_json()))
}

/// An action in words. Its nodes and its length are checked when a scenario reads it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TypedAction {
    /// `crash n1 n2 for 5s`. A partition cuts the nodes off from all other hosts.
    OnNodes {
        /// What happens to them.
        action: ActionKind,
        /// Names or other targets.
        nodes: Vec<String>,
        /// The words after `for`.
        length: Option<String>,
    },
    /// `cut from n1 to n2`.
    Cut {
        /// The senders.
        from: Vec<String>,
        /// The receivers.
        to: Vec<String>,
        /// The words after `for`.
        length: Option<String>,
    },
    /// `heal`.
    Heal,
    /// `redis-cli -h n1 PING`, with the arguments.
    Cli(ServerFamily, String),
}

impl TypedAction {
    /// `None` if the line is no action in words.
    ///
    /// # Errors
    /// The line looks like a one-way cut, but is invalid.
    pub fn parse(line: &str) -> Result<Option<TypedAction>, String> {
        let (word, rest) = line.trim().split_once(' ').unwrap_or((line.trim(), ""));
        if let Some(family) = ServerFamily::of_tool(&word.to_ascii_lowercase()) {
            return Ok(Some(TypedAction::Cli(family, rest.to_owned())));
        }
        let (nodes, length) = names_and_length(rest);
        Ok(Some(match (typed_action(word), &nodes[..]) {
            (Some(ActionKind::Heal), _) => TypedAction::Heal,
            (None, _) | (_, []) => return Ok(None),
            (Some(ActionKind::Cut), [from, names @ .., _]) if from.eq_ignore_ascii_case("from") => {
                let at = names.iter().position(|name| name.eq_ignore_ascii_case("to")).filter(|at| *at > 0);
                let at = at.ok_or("a one-way cut is written as: cut from n1 to n2")?;
                TypedAction::Cut { from: names[..at].to_vec(), to: nodes[at + 2..].to_vec(), length }
            }
            // `cut n1`, without a direction, is a released way to write `partition n1`.
            (Some(ActionKind::Cut), _) => {
                TypedAction::OnNodes { action: ActionKind::Partition, nodes, length }
            }
            (Some(action), _) => TypedAction::OnNodes { action, nodes, length },
        }))
    }

    /// Its timeline entry, without a time.
    pub fn to_json(&self) -> Value {
        let (mut entry, length) = match self {
            TypedAction::OnNodes { action: ActionKind::Partition, nodes, length } => {
                (json!({ "partition": [nodes, ["*"]] }), length)
            }
            TypedAction::OnNodes { action, nodes, length } => (json!({ action.word(): nodes }), length),
            TypedAction::Cut { from, to, length } => (json!({ "cut": { "from": from, "to": to } }), length),
            TypedAction::Heal => return json!({ "heal": true }),
            TypedAction::Cli(ServerFamily::Redis, arguments) => {
                return json!({ "cli": arguments, "as": "you" });
            }
            TypedAction::Cli(..) => return json!({ "cli": self.to_string(), "as": "you" }),
        };
        if let Some(length) = length {
            entry["for"] = length.as_str().into();
        }
        entry
    }

    /// The syntax and the effect of these actions, in lines.
    pub fn help() -> [String; 3] {
        let has_own_line =
            |it: &ActionKind| matches!(it, ActionKind::Partition | ActionKind::Cut | ActionKind::Heal);
        let words: Vec<&str> = typed_actions().filter(|it| !has_own_line(it)).map(ActionKind::word).collect();
        let partition = "blocks all traffic between these nodes and the other hosts; heal ends the partition";
        let cut = "drops the packets in this direction only; heal ends the cut";
        [
            format!("{} <node> …: acts on these nodes; restart starts a node that is down.", words.join("|")),
            format!("partition <node> …: {partition}."),
            format!("cut from <node> to <node>: {cut}."),
        ]
    }
}

impl fmt::Display for TypedAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (words, length) = match self {
            TypedAction::OnNodes { action, nodes, length } => {
                (format!("{} {}", action.word(), nodes.join(" ")), length)
            }
            TypedAction::Cut { from, to, length } => {
                (format!("cut from {} to {}", from.join(" "), to.join(" ")), length)
            }
            TypedAction::Heal => return f.write_str("heal"),
            TypedAction::Cli(ServerFamily::Redis, arguments) => return write!(f, "redis-cli {arguments}"),
            TypedAction::Cli(ServerFamily::Valkey, arguments) => return write!(f, "valkey-cli {arguments}"),
        };
        f.write_str(&words)?;
        length.iter().try_for_each(|length| write!(f, " for {length}"))
    }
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
    typed_actions().find(|action| action.word() == word || action_aliases(action.word()).contains(&&*word))
}

/// An action needs no row in [`TYPED_ACTIONS`] if its key takes nodes, as its example shows.
fn typed_actions() -> impl Iterator<Item = ActionKind> {
    let takes_nodes = |action: &ActionKind| {
        let example: Value = serde_json::from_str(action.help().example).expect("an example is JSON");
        example[action.word()].as_str().and_then(crate::parse_target).is_some()
    };
    let listed = TYPED_ACTIONS.map(|(action, _)| action);
    let others =
        ActionKind::ALL.into_iter().filter(move |action| !listed.contains(action)).filter(takes_nodes);
    listed.into_iter().chain(others)
}

/// The names in `n1, n2 and n3 for 10s`, and how long. `-9` is left out: people who type `kill` may add it.
fn names_and_length(text: &str) -> (Vec<String>, Option<String>) {
    let mut words: Vec<&str> = text.split([' ', '\t', ',']).filter(|word| !word.is_empty()).collect();
    let start =
        words.iter().position(|word| word.eq_ignore_ascii_case("for")).filter(|at| at + 1 < words.len());
    let length = start.map(|start| words.split_off(start)[1..].join(" "));
    words.retain(|word| !["and", "-9"].contains(word));
    (words.into_iter().map(str::to_owned).collect(), length)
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
        let is_simple =
            |entry: &Entry| entry.aim.is_none() && entry.restart_change == RestartChange::default();
        match added.pop() {
            Some(entry) if added.is_empty() && is_simple(&entry) => Ok(entry),
            _ => {
                Err("only a single, simple action is possible here; put this one into a scenario file"
                    .to_owned())
            }
        }
    }

    /// Reads an entry that is added while this scenario runs. It acts at `now`, unless it has a `when`. Returns the entries
    /// that it stands for, such as the steps of a rollout; the first has its id and its time.
    ///
    /// # Errors
    /// The first error with its help, in one line.
    pub fn addition_at(
        &self,
        now: Span,
        mut entry: Value,
        vocabulary: &Vocabulary<'_>,
    ) -> Result<Vec<Entry>, String> {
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
    ) -> Result<Vec<Entry>, String> {
        if entry.get(ActionKind::Exec.word()).is_some() {
            return Err(
                "\"exec\" runs a program of the machine, which only `rcsim run --allow-exec` and the like do"
                    .to_owned(),
            );
        }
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
        let mut added = whole.timeline.split_off(self.timeline.len());
        // Whoever adds an entry is a user, whatever the entry says.
        added.iter_mut().for_each(|entry| entry.origin = Origin::User);
        Ok(added)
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
