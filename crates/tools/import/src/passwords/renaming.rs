//! Gives the passwords of any scenario placeholders, before it runs. Its reports, traces, pages and saved files then
//! cannot contain them, and a saved file still repeats the run.
//!
//! A password is replaced in every text of the scenario or in none, so only one that means nothing else is fit for that.

use std::collections::BTreeMap;

use rcsim_protocol::SharedSort;
use rcsim_protocol::passwords::{Passwords, is_placeholder, occurrences, placeholder};
use rcsim_scenario::{Action, Scenario, Script, Vocabulary};
use serde_json::Value;

use super::placeholders::{hash, is_whole_word, spliced};
use super::uses::Uses;

/// The passwords of a scenario, and also those that only a trial run of its scripts reveals, as in `printf 'AUTH %s' …`.
pub fn passwords_in_use(scenario: &Scenario) -> Passwords {
    let mut passwords = scenario.passwords();
    for password in scripts(scenario).flat_map(|script| Uses::of(script).passwords) {
        if scenario.has_other_use_for(&password) {
            passwords.words.insert(password.clone());
        } else {
            passwords.words.remove(&password);
        }
        passwords.values.extend(Some(password).filter(|password| !is_placeholder(password)));
    }
    passwords
}

/// Replaces these passwords, and returns the placeholder of each. One stays if the scenario would do something else with a
/// placeholder, for example because a script builds it from parts.
pub fn rename_passwords(
    scenario: &mut Scenario,
    mut passwords: Vec<String>,
    vocabulary: &Vocabulary<'_>,
) -> BTreeMap<String, String> {
    let whole = scenario.to_json();
    let mut free = (1..).map(placeholder).filter(|name| !whole.contains(name));
    // The hash of a password that the scenario uses changes only together with that password.
    let hashes = Vec::from_iter(passwords_in_use(scenario).values.iter().map(|password| hash(password)));
    passwords.retain(|password| !hashes.contains(password));
    // One password may contain another.
    passwords.shared_sort_by_key(|password| std::cmp::Reverse(password.len()));

    let mut replaced = BTreeMap::new();
    for (password, name) in passwords.into_iter().zip(&mut free) {
        let is_hash = ['#', '!'].iter().any(|sign| whole.contains(&format!("{sign}{password}")));
        let renaming = Renaming { password, placeholder: if is_hash { hash(&name) } else { name } };
        if let Some(renamed) = renaming.of_scenario(scenario, vocabulary) {
            *scenario = renamed;
            replaced.insert(renaming.password, renaming.placeholder);
        }
    }
    replaced
}

struct Renaming {
    password: String,
    placeholder: String,
}

impl Renaming {
    fn of_scenario(&self, old: &Scenario, vocabulary: &Vocabulary<'_>) -> Option<Scenario> {
        let mut json = serde_json::from_str(&old.to_json()).expect("a scenario is written as JSON");
        self.change_texts(&mut json);
        let new = rcsim_scenario::parse(&json.to_string(), "", vocabulary).ok()?;
        let is_gone = !new.passwords().values.contains(&self.password);
        let calls_the_same = scripts(old).zip(scripts(&new)).all(|(old, new)| self.calls_the_same(old, new));
        (is_gone && calls_the_same).then_some(new)
    }

    fn change_texts(&self, json: &mut Value) {
        match json {
            Value::String(text) => *text = self.of_text(text),
            Value::Array(items) => items.iter_mut().for_each(|item| self.change_texts(item)),
            Value::Object(fields) => fields.values_mut().for_each(|field| self.change_texts(field)),
            _ => {}
        }
    }

    fn of_text(&self, text: &str) -> String {
        let text = text.replace(&hash(&self.password), &hash(&self.placeholder));
        let mut places = occurrences(&text, &self.password);
        places.retain(|place| is_whole_word(&text, place));
        spliced(&text, &places, &self.placeholder)
    }

    /// Whether the new script logs in with the placeholder, and does all else as before. An expectation may depend on a
    /// password that the script also prints or stores.
    fn calls_the_same(&self, old: &Script, new: &Script) -> bool {
        let [old, new] = [old, new].map(Uses::of);
        let passwords = old.passwords.iter().map(|password| self.of_text(password)).collect();
        new == Uses { passwords, ..old }
    }
}

fn scripts(scenario: &Scenario) -> impl Iterator<Item = &Script> {
    scenario.timeline.iter().filter_map(|entry| match &entry.action {
        Action::Script { script, .. } => Some(script),
        _ => None,
    })
}
