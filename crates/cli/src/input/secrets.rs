//! Collects the secrets of a command, and hands them to the filter that all output passes.
//!
//! They are the passwords of its scenarios, the values of the variables that programs inherit, and the passwords in
//! programs' arguments and `env`. A password that the simulated nodes still have stays in saved scenarios, which need it.

use std::collections::BTreeSet;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use rcsim_protocol::passwords::{
    Evidence, Passwords, find_in_words, is_distinctive, is_password_name, is_password_setting,
    is_placeholder, occurrences,
};
use rcsim_report::secrets::{ArgumentPassword, MASK, Secrets, outgoing};
use rcsim_report::shell;
use rcsim_scenario::{Scenario, Variable};

use crate::exit::CommandError;
use crate::input::arguments::ProgramArguments;
use crate::input::placeholders::Placeholders;
use crate::input::program_inputs;
use crate::output::reproduction;

/// A shorter value of a variable may be in an argument by chance. In bytes.
const DISTINCTIVE_LENGTH: usize = 8;

/// The names and the words of rcsim's output. A secret that shares a word with them must not mask it everywhere.
static OWN_WORDS: LazyLock<String> = LazyLock::new(|| {
    let outcomes = "rcsim-failures/ wrong-result never-recovers wrong result never recovers";
    format!("{} {outcomes}", rcsim_scenario::schema_text())
});

static KNOWN: LazyLock<Mutex<Known>> = LazyLock::new(Mutex::default);

/// What the command has learnt so far. A comparison reads several scenarios.
#[derive(Default)]
struct Known {
    /// The names of the inherited variables.
    variables: BTreeSet<String>,
    passwords: Vec<ArgumentPassword>,
    node_passwords: BTreeSet<String>,
    /// The passwords of all scenarios, as they were written.
    of_scenarios: Passwords,
    /// Those of them that no longer occur in their scenario.
    replaced: BTreeSet<String>,
    /// The placeholders of the last scenario.
    placeholders: Placeholders,
    /// The text of all scenarios.
    scenarios: String,
}

/// Masks the passwords of `-- PROGRAM` from the start, because an error may quote it before there is a scenario.
pub(crate) fn hide_typed_passwords() -> Result<(), CommandError> {
    let words = typed_words();
    let start = words.iter().position(|word| word == "--").unwrap_or(words.len());
    let mut known = known();
    known.passwords = passwords_in(&words[start..]);
    // The URL of a real server may have been typed in place of a scenario.
    let urls = Vec::from_iter(words[..start].iter().filter(|word| is_url(word)).cloned());
    known.passwords.extend(passwords_in(&urls));
    if !known.passwords.is_empty() {
        outgoing::hide(known.secrets());
    }
    refuse_masks(&known.passwords)
}

/// The passwords anywhere on a command line that could not be parsed.
pub(crate) fn in_typed_words() -> Secrets {
    let mut secrets = Secrets::new(Vec::new());
    let words = typed_words();
    secrets.add_arguments(passwords_in(&words));
    // A word may also be a mistyped setting, such as `requirepass x`.
    secrets.add_passwords(&Passwords::of(words.iter().map(String::as_str)));
    secrets
}

/// Masks the passwords that a scenario had before it got its placeholders, in all later output.
pub(crate) fn hide_passwords(scenario: &Scenario, passwords: &Passwords, placeholders: Placeholders) {
    if passwords.values.is_empty() && placeholders.is_empty() {
        return;
    }
    let text = scenario.to_json();
    let mut known = known();
    known.of_scenarios.add(passwords);
    let is_gone = |password: &&String| is_distinctive(password) && occurrences(&text, password).is_empty();
    known.replaced.extend(placeholders.keys().filter(is_gone).cloned());
    known.placeholders = placeholders;
    known.scenarios += &text;
    outgoing::hide(known.secrets());
}

/// The placeholders of the scenario that was read last.
pub(crate) fn placeholders() -> Placeholders {
    known().placeholders.clone()
}

/// Masks the secrets of the scenario's programs in all later output.
pub(crate) fn hide(scenario: &Scenario) {
    if scenario.runs_programs() {
        learn(scenario, program_inputs::inherited(scenario), passwords_of(scenario));
    }
}

/// The same for a program that runs in real time, and so is not in the scenario.
pub(crate) fn hide_in_real_time(scenario: &Scenario, program: &ProgramArguments) -> Result<(), CommandError> {
    let mut passwords = passwords_in(&program.words);
    passwords.extend(inherited_passwords_in(&program.words, &program.variables));
    refuse_masks(&passwords)?;
    learn(scenario, program.variables.clone(), passwords);
    Ok(())
}

/// Refuses to run a program with the mask that a saved scenario or a printed command has in place of a password.
pub(crate) fn require_passwords(scenario: &Scenario) -> Result<(), CommandError> {
    refuse_masks(&passwords_of(scenario))
}

/// Whether the saved form of this scenario lacks a password, so that a repeat has to name the program again.
pub(crate) fn masks_program_of(scenario: &Scenario) -> bool {
    let of_nodes = node_passwords(scenario);
    passwords_of(scenario).iter().any(|password| !of_nodes.contains(&password.value))
}

/// The words of a program if its saved scenario lacks one of its passwords; otherwise none.
pub(crate) fn words_to_give_again(words: &[String]) -> Vec<String> {
    let line = shell::command(words);
    if outgoing::definition(&line).contains(MASK) { words.to_vec() } else { Vec::new() }
}

/// What a trace must not contain. It repeats no run, so it also hides the values that are on the command line.
pub(crate) fn in_traces() -> Secrets {
    let mut secrets = outgoing::secrets();
    if !secrets.is_empty() {
        let known = known();
        secrets.add_values(&known.values());
        secrets.add_passwords(&known.of_scenarios);
    }
    secrets
}

impl Known {
    fn secrets(&self) -> Secrets {
        let mut secrets = Secrets::new(self.values());
        let passwords = self.passwords.iter().filter(|it| !self.node_passwords.contains(&it.value));
        secrets.add_arguments(passwords.cloned().collect());
        self.replaced.iter().for_each(|password| secrets.add_replaced(password));
        // The others are ordinary words, which the command that repeats a run may show. A report masks them itself.
        let mut unmistakable = Passwords::default();
        unmistakable.values.extend(self.of_scenarios.unmistakable().cloned());
        secrets.add_passwords(&unmistakable);
        let needed_to_repeat = format!("{}\n{}", reproduction::as_typed(), self.scenarios);
        let public = secrets.masked_definition(&needed_to_repeat).into_owned();
        secrets.allow_text(&public);
        if secrets.has_pieces() {
            secrets.allow_words(&OWN_WORDS);
        }
        secrets
    }

    fn values(&self) -> Vec<Vec<u8>> {
        self.variables.iter().filter_map(std::env::var_os).map(|it| it.into_encoded_bytes()).collect()
    }
}

fn learn(scenario: &Scenario, variables: Vec<String>, passwords: Vec<ArgumentPassword>) {
    let mut known = known();
    known.variables.extend(variables);
    for password in passwords {
        if !known.passwords.contains(&password) {
            known.passwords.push(password);
        }
    }
    known.node_passwords.extend(node_passwords(scenario));
    known.scenarios += &scenario.to_json();
    outgoing::hide(known.secrets());
}

fn refuse_masks(passwords: &[ArgumentPassword]) -> Result<(), CommandError> {
    if passwords.iter().all(|password| password.value != MASK) {
        return Ok(());
    }
    Err(CommandError::Message(format!(
        "the program has {MASK} in place of a password, which rcsim neither prints nor saves; give the program with \
         its password after `--`, and pass a variable of the scenario with --env"
    )))
}

fn passwords_of(scenario: &Scenario) -> Vec<ArgumentPassword> {
    let mut passwords = Vec::new();
    for (words, variables) in program_inputs::programs(scenario) {
        passwords.extend(passwords_in(&words));
        let mut inherited = Vec::new();
        for Variable { name, value } in variables {
            match value {
                Some(value) => passwords.extend(passwords_in(&[format!("{name}={value}")])),
                None => inherited.push(name),
            }
        }
        passwords.extend(inherited_passwords_in(&words, &inherited));
    }
    passwords
}

/// A password that is found here is masked in the command that repeats a run, and the user has to put it back. So a guess
/// does not count: a word such as `auth` may be the name of a test.
fn passwords_in(words: &[String]) -> Vec<ArgumentPassword> {
    let mut passwords = Vec::new();
    for (index, found) in find_in_words(words) {
        let word = &words[index];
        let value = &word[found.at.clone()];
        if found.evidence == Evidence::Guess || is_placeholder(value) {
            continue;
        }
        let in_word = word[..found.at.start].trim_end_matches([' ', '"', '\'']);
        let before = if in_word.is_empty() { &words[index - 1] } else { in_word };
        // Its last word is enough, and an earlier one may be another password, which a mask replaces.
        let before = before.rsplit([' ', '\n', '/', '&', '?']).next().unwrap_or(before);
        passwords.push(ArgumentPassword { before: before.to_owned(), value: value.to_owned() });
    }
    passwords
}

/// The values of variables such as `API_TOKEN` that the arguments have too. The value of another variable, such as
/// a folder, stays there.
fn inherited_passwords_in(words: &[String], variables: &[String]) -> Vec<ArgumentPassword> {
    let is_in_words = |text: &str| words.iter().any(|word| word.contains(text));
    let mut passwords = Vec::new();
    for name in variables.iter().filter(|name| is_password_name(name)) {
        match std::env::var(name) {
            Ok(value) if value.len() >= DISTINCTIVE_LENGTH && is_in_words(&value) => {
                passwords.push(ArgumentPassword { before: String::new(), value });
            }
            _ if is_in_words(MASK) => {
                passwords.push(ArgumentPassword { before: String::new(), value: MASK.to_owned() });
            }
            _ => {}
        }
    }
    passwords
}

fn node_passwords(scenario: &Scenario) -> BTreeSet<String> {
    let cluster = &scenario.cluster;
    let settings = cluster.settings.iter().chain(cluster.nodes.iter().flat_map(|node| &node.settings));
    settings.filter(|(name, _)| is_password_setting(name)).map(|(_, value)| value.clone()).collect()
}

fn is_url(word: &str) -> bool {
    word.split_once("://").is_some_and(|(scheme, _)| scheme.chars().all(|it| it.is_ascii_alphanumeric()))
}

fn typed_words() -> Vec<String> {
    std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect()
}

fn known() -> MutexGuard<'static, Known> {
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}
