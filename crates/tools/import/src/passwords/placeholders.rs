//! Replaces the passwords of a scenario by `password-1`, `password-2` and so on, without changing its run.
//!
//! Equal passwords get the same placeholder, and the hash of an ACL rule becomes the hash of the placeholder. Each changed
//! script is run before and after: it must make the same calls, with the placeholder wherever the password was. If it does
//! not, the password stays everywhere, and a note says so.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::passwords::{
    Occurrence, find, is_distinctive, is_password_setting, looks_generated, occurrences, placeholder,
};
use rcsim_protocol::{Gather, SharedSort};
use rcsim_scenario::{Action, Scenario, Script};
use sha2::{Digest, Sha256};

use super::uses::Uses;

/// The size of all trial runs of scripts for one scenario, in MiB, after which passwords are no longer replaced.
const MOST_TRIED_MIB: usize = 8;
/// The bytes that a trial run, or a password, counts at least.
const TRIAL_BYTES: usize = 2_048;

/// Replaces the passwords of a scenario and of a command that is printed with it, and returns the placeholders and
/// the notes for the user. The passwords in `typed` stay, because the command line brings them into the run. Those in `words` are names too,
/// and are replaced only where they are used as passwords.
pub(crate) fn replace(
    scenario: &mut Scenario,
    command: &mut Option<String>,
    typed: &BTreeSet<String>,
    words: &BTreeSet<String>,
) -> (BTreeMap<String, String>, Vec<String>) {
    let whole = scenario.to_json();
    let nodes = &scenario.cluster.nodes;
    let names = nodes.iter().flat_map(|node| node.aliases.iter().chain([&node.name])).cloned().gather();
    let mut texts = Texts::of(scenario, names);
    let mut free = (1..).map(placeholder).filter(|name| !whole.contains(name));
    let mut replaced = BTreeMap::new();
    let mut kept = BTreeSet::new();
    let (hashes, passwords): (Vec<_>, Vec<_>) =
        texts.passwords().into_iter().partition(|it| texts.is_hash(it));
    let by_hash: BTreeMap<String, &String> =
        passwords.iter().map(|password| (hash(password), password)).gather();
    for password in passwords.iter().chain(&hashes) {
        let placeholder = match (texts.is_hash(password), by_hash.get(password)) {
            (true, Some(original)) => replaced.get(*original).map(|placeholder: &String| hash(placeholder)),
            (true, None) => free.next().map(|placeholder| hash(&placeholder)),
            (false, _) => free.next(),
        };
        let Some(placeholder) = placeholder else { continue };
        let result = match typed.contains(password) {
            true => Err("your command line uses it".to_owned()),
            false => texts.replace(password, &placeholder, words.contains(password)),
        };
        match result {
            Ok(()) => _ = replaced.insert(password.clone(), placeholder),
            Err(why) => _ = kept.insert(why),
        }
    }
    for (password, placeholder) in &replaced {
        command.iter_mut().for_each(|text| *text = spliced(text, &named(text, password), placeholder));
    }
    let is_visible =
        replaced.keys().any(|password| is_distinctive(password) && texts.has_other_meaning(password));
    let visible = is_visible
        .then(|| "a password is also the name of a user, a host or a key, and that name stays".to_owned());
    let done = match replaced.len() {
        0 => None,
        1 => Some(format!("the password is replaced by {}", replaced.values().cloned().collect::<String>())),
        count => Some(format!("{count} passwords are replaced by placeholders such as password-1")),
    };
    let done = done.map(|done| format!("{done}, so that scenario and reports can be shared"));
    let warnings = kept
        .into_iter()
        .map(|why| format!("a password is NOT replaced, because {why}: take care what you share"));
    let notes = done.into_iter().chain(visible).chain(warnings).collect();
    (replaced, notes)
}

pub(super) fn hash(password: &str) -> String {
    hex::encode(Sha256::digest(password))
}

/// The parts of a scenario that hold text of the user.
struct Texts<'s> {
    settings: Vec<&'s mut (String, String)>,
    scripts: Vec<UsedScript<'s>>,
    /// The names of nodes, which no script may lose.
    names: BTreeSet<String>,
    effort: Effort,
}

/// The bytes of scripts that were searched and tried.
#[derive(Default)]
struct Effort(usize);

impl Effort {
    /// Counts a text; `None` if that passes the limit.
    fn spend(&mut self, bytes: usize) -> Option<()> {
        self.0 += bytes;
        (self.0 <= MOST_TRIED_MIB << 20).then_some(())
    }
}

struct UsedScript<'s> {
    terminal: &'s str,
    script: &'s mut Script,
    uses: Uses,
}

impl<'s> Texts<'s> {
    fn of(scenario: &'s mut Scenario, names: BTreeSet<String>) -> Texts<'s> {
        let own = scenario.cluster.nodes.iter_mut().flat_map(|node| &mut node.settings);
        let scripts = scenario.timeline.iter_mut().filter_map(|entry| match &mut entry.action {
            Action::Script { terminal, script, .. } => {
                Some(UsedScript { terminal, uses: Uses::of(script), script })
            }
            _ => None,
        });
        let settings = scenario.cluster.settings.iter_mut().chain(own).collect();
        Texts { settings, scripts: scripts.collect(), names, effort: Effort::default() }
    }

    /// All passwords, the longest first, since one may contain another.
    fn passwords(&self) -> Vec<String> {
        let mut all = Uses::default();
        for (name, value) in self.settings.iter().map(|setting| &**setting) {
            let words = if is_password_setting(name) { vec![value.clone()] } else { split_setting(value) };
            all.add(&[vec![name.clone()], words].concat());
        }
        for UsedScript { script, uses, .. } in &self.scripts {
            all.passwords.extend(uses.passwords.iter().cloned());
            // Parts of the script that did not run, and the secrets of other programs in the files that it reads.
            let found = find(&script.to_string()).into_iter();
            let found = found.filter(|found| found.evidence.is_sure() || looks_generated(&found.value));
            all.passwords.extend(found.map(|found| found.value).filter(|value| !is_code(value)));
        }
        let mut seen = BTreeSet::new();
        all.passwords.retain(|password| seen.insert(password.clone()));
        all.passwords.shared_sort_by_key(|password| std::cmp::Reverse(password.len()));
        all.passwords
    }

    /// Whether this is the hash in an ACL rule.
    fn is_hash(&self, text: &str) -> bool {
        let is_in = |other: &str| other.contains(&format!("#{text}")) || other.contains(&format!("!{text}"));
        text.len() == 64
            && (self.settings.iter().any(|setting| is_in(&setting.1))
                || self.scripts.iter().any(|used| is_in(&used.script.to_string())))
    }

    /// Whether the text of a password is also in the name of a host, a user, a file or a key.
    fn has_other_meaning(&self, password: &str) -> bool {
        let is_in_setting = |(name, value): &(String, String)| {
            !is_password_setting(name) && value.matches(password).count() > in_rules(value, password).len()
        };
        let is_in_script = |used: &UsedScript<'_>| {
            used.terminal.contains(password) || used.uses.words.iter().any(|word| word.contains(password))
        };
        self.names.iter().any(|name| name.contains(password))
            || self.settings.iter().any(|setting| is_in_setting(setting))
            || self.scripts.iter().any(is_in_script)
    }

    /// Replaces a password everywhere, or nowhere.
    fn replace(&mut self, password: &str, placeholder: &str, is_word: bool) -> Result<(), String> {
        let is_unique = !is_word && is_distinctive(password) && !self.has_other_meaning(password);
        let mut changed = Vec::new();
        self.effort.spend(TRIAL_BYTES).ok_or_else(too_many)?;
        for (index, used) in self.scripts.iter().enumerate() {
            let mut trial = PlaceholderSearch {
                used,
                text: used.script.to_string(),
                password,
                placeholder,
                effort: &mut self.effort,
            };
            let Some(new) = trial.find_replacement(is_unique) else {
                return Err(match self.effort.spend(0).is_none() {
                    true => too_many(),
                    false => {
                        format!("the script of {} would do something else with a placeholder", used.terminal)
                    }
                });
            };
            changed.push((index, new));
        }
        for (index, (script, uses)) in changed {
            (*self.scripts[index].script, self.scripts[index].uses) = (script, uses);
        }
        for (name, value) in self.settings.iter_mut().map(|setting| &mut **setting) {
            if !is_password_setting(name) {
                *value = spliced(value, &in_rules(value, password), placeholder);
            } else if value == password {
                placeholder.clone_into(value);
            }
        }
        Ok(())
    }
}

fn too_many() -> String {
    format!("the scripts are too long: the limit for trying them out is {MOST_TRIED_MIB} MiB")
}

/// The occurrences of a password, or of a hash, in the ACL rules of a setting.
fn in_rules(value: &str, password: &str) -> Vec<Occurrence> {
    let is_edge = |letter: Option<char>| letter.is_none_or(|letter| letter.is_whitespace() || letter == '"');
    let is_rule = |Occurrence { at, .. }: &Occurrence| {
        let before = value[..at.start].strip_suffix(['>', '<', '#', '!']);
        before.is_some_and(|before| is_edge(before.chars().next_back()))
            && is_edge(value[at.end..].chars().next())
    };
    occurrences(value, password).into_iter().filter(is_rule).collect()
}

fn split_setting(value: &str) -> Vec<String> {
    value.split_whitespace().map(|word| word.trim_matches('"').to_owned()).collect()
}

/// Whether a text that was found in a script is rather a part of its code than a value.
fn is_code(text: &str) -> bool {
    text.contains(['$', '`', '\\', '"', '\'', ';', '|', '(', ')', '<', '>'])
        || text.contains("&&")
        || text.starts_with('%')
}

/// The search for a version of one script without one password.
struct PlaceholderSearch<'a, 's> {
    used: &'a UsedScript<'s>,
    text: String,
    password: &'a str,
    placeholder: &'a str,
    effort: &'a mut Effort,
}

impl PlaceholderSearch<'_, '_> {
    fn find_replacement(&mut self, is_unique: bool) -> Option<(Script, Uses)> {
        self.effort.spend(self.text.len())?;
        let all = occurrences(&self.text, self.password);
        if all.is_empty() {
            let is_used = self.used.uses.passwords.iter().any(|used| used == self.password);
            return (!is_used).then(|| (self.used.script.clone(), self.used.uses.clone()));
        }
        if let Some(new) =
            is_unique.then(|| self.try_out(&all)).flatten().filter(|(_, uses)| self.is_same_but_for_it(uses))
        {
            return Some(new);
        }
        // The password is also an ordinary word. Usually the words before it tell where it is a password.
        let named = named(&self.text, self.password);
        // A script that reads a password back may compare it with any occurrence.
        let is_read = |pair: &[String]| pair[0].eq_ignore_ascii_case("get") && is_password_setting(&pair[1]);
        if self.used.uses.words.windows(2).any(is_read)
            && all.iter().filter(|it| is_whole_word(&self.text, it)).count() > named.len()
        {
            return None;
        }
        if let Some(new) = self.try_out(&named).filter(|(_, uses)| self.is_same_but_for_it(uses)) {
            return Some(new);
        }
        // Otherwise an occurrence is replaced if it changes nothing but passwords, and either does change one or is named.
        let starts: BTreeSet<usize> = named.iter().map(|it| it.at.start).gather();
        let mut chosen = Vec::new();
        for occurrence in all.into_iter().filter(|it| is_whole_word(&self.text, it)).collect::<Vec<_>>() {
            self.effort.spend(0)?;
            let Some((_, uses)) = self.try_out(std::slice::from_ref(&occurrence)) else { continue };
            let old = &self.used.uses.passwords;
            let new = &uses.passwords;
            let fits = |(old, new): (&String, &String)| {
                old == new || old == self.password && new == self.placeholder
            };
            let is_harmless =
                uses.words == self.used.uses.words && old.len() == new.len() && old.iter().zip(new).all(fits);
            if is_harmless && (old != new || starts.contains(&occurrence.at.start)) {
                chosen.push(occurrence);
            }
        }
        self.try_out(&chosen).filter(|(_, uses)| self.is_same_but_for_it(uses))
    }

    fn try_out(&mut self, chosen: &[Occurrence]) -> Option<(Script, Uses)> {
        self.effort.spend(self.text.len().max(TRIAL_BYTES))?;
        let script = Script::new(&spliced(&self.text, chosen, self.placeholder)).ok()?;
        let uses = Uses::of(&script);
        Some((script, uses))
    }

    /// Whether the script makes the same calls as before, with the placeholder in place of the password.
    fn is_same_but_for_it(&self, uses: &Uses) -> bool {
        let old = &self.used.uses;
        let expected =
            old.passwords.iter().map(|old| if old == self.password { self.placeholder } else { old });
        uses.passwords.iter().map(String::as_str).eq(expected) && uses.words == old.words
    }
}

/// The occurrences of a password that the words before them mark as one.
fn named(text: &str, password: &str) -> Vec<Occurrence> {
    let starts: BTreeSet<usize> = find(text).iter().map(|found| found.at.start).gather();
    let is_named = |it: &Occurrence| starts.contains(&it.at.start) && is_whole_word(text, it);
    occurrences(text, password).into_iter().filter(is_named).collect()
}

pub(super) fn is_whole_word(text: &str, Occurrence { at, .. }: &Occurrence) -> bool {
    let is_letter = |letter: char| letter.is_alphanumeric() || "_.-".contains(letter);
    let before = &text[..at.start];
    (!before.ends_with(is_letter) || before.ends_with(":-") || before.ends_with("\\n"))
        // A full stop ends a sentence, unless more of a name follows.
        && !text[at.end..].trim_start_matches('.').starts_with(is_letter)
}

pub(super) fn spliced(text: &str, occurrences: &[Occurrence], placeholder: &str) -> String {
    let mut result = String::new();
    let mut end = 0;
    for Occurrence { at, quotes } in occurrences {
        result.extend([&text[end..at.start], placeholder, quotes]);
        end = at.end;
    }
    result + &text[end..]
}
