//! Collects the passwords of a scenario, and hides those of a file in its diagnostics.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use rcsim_protocol::passwords::{
    Evidence, Found, Passwords, find_in_words, is_distinctive, is_password_setting, is_placeholder,
    looks_generated,
};

use crate::{Action, Diagnostics, Scenario};

/// The keys, words and settings that a scenario can have.
static OWN_WORDS: LazyLock<String> = LazyLock::new(|| crate::schema_text().to_ascii_lowercase());

/// Puts stars in place of passwords, in messages and source lines. The passwords, which are returned, are those of the
/// sources and of `more` texts.
pub fn hide(diagnostics: &mut Diagnostics, more: &[String]) -> Passwords {
    let texts = diagnostics.accepted_texts().into_iter().chain(more.iter().map(String::as_str));
    let passwords = Passwords::of(texts);
    diagnostics.hide(&|text| passwords.starred(text));
    passwords
}

impl Scenario {
    /// The passwords of its settings, clients, commands and scripts. The arguments of `exec` are not searched, because
    /// they belong to a real program.
    pub fn passwords(&self) -> Passwords {
        let mut search = Search::default();
        let of_nodes = self.cluster.nodes.iter().flat_map(|node| &node.settings);
        let of_restarts = self.timeline.iter().flat_map(|entry| &entry.restart_change.settings);
        for (name, value) in self.cluster.settings.iter().chain(of_nodes).chain(of_restarts) {
            if is_password_setting(name) {
                search.add_sure(value);
            } else if name == "user" {
                search.add_text(&format!("user {value}"));
            }
        }
        for password in self.clients.iter().filter_map(|client| client.password.as_ref()) {
            search.add_sure(password);
        }
        for entry in &self.timeline {
            search.add_action(&entry.action);
        }
        let Search { mut passwords, sure } = search;
        passwords.values.retain(|value| !value.is_empty() && !is_placeholder(value));
        let is_word = |value: &&String| !sure.contains(*value) || self.has_other_use_for(value);
        passwords.words = passwords.values.iter().filter(is_word).cloned().collect();
        passwords
    }

    /// Whether a password is also part of a name or of one of our own words, such as `failover`.
    pub fn has_other_use_for(&self, password: &str) -> bool {
        // A number may also be a size or a value that a command increments.
        if !is_distinctive(password) || password.bytes().all(|byte| byte.is_ascii_digit()) {
            return true;
        }
        let is_wordlike = password.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b'-');
        let names = self.node_names().into_iter().chain(self.client_names());
        names.chain([self.cluster.version.to_string()]).any(|name| name.contains(password))
            || is_wordlike && OWN_WORDS.contains(&password.to_ascii_lowercase())
    }
}

#[derive(Default)]
struct Search {
    passwords: Passwords,
    /// The values that are certainly passwords. The others are hidden only where they were found.
    sure: BTreeSet<String>,
}

impl Search {
    fn add_action(&mut self, action: &Action) {
        match action {
            Action::Command { argv, .. } => {
                self.add_words(&Vec::from_iter(argv.iter().map(ToString::to_string)));
            }
            Action::Cli { line, typed, .. } => {
                self.add_line(&format!("redis-cli {line}"));
                typed.iter().for_each(|line| self.add_line(line));
            }
            Action::Session(session) => session.lines.iter().for_each(|line| self.add_line(line)),
            Action::Script { script, .. } => self.add_text(&script.to_string()),
            _ => {}
        }
    }

    fn add_line(&mut self, line: &str) {
        match shell_words::split(line) {
            Ok(words) => self.add_words(&words),
            Err(_) => self.add_text(line),
        }
    }

    fn add_words(&mut self, words: &[String]) {
        // Redis takes any other word as data, whatever it looks like.
        let sure = find_in_words(words).into_iter().filter(|(_, found)| found.evidence.is_sure());
        sure.for_each(|(_, found)| self.add(found));
    }

    fn add_text(&mut self, text: &str) {
        self.passwords.add_text(text).into_iter().for_each(|found| self.add(found));
    }

    fn add(&mut self, found: Found) {
        if found.evidence.is_sure() || found.evidence == Evidence::Name && looks_generated(&found.value) {
            self.add_sure(&found.value);
        } else {
            self.passwords.values.insert(found.value);
        }
    }

    fn add_sure(&mut self, password: &str) {
        self.passwords.values.insert(password.to_owned());
        self.sure.insert(password.to_owned());
    }
}
