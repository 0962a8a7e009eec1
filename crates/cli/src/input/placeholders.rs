//! Replaces a scenario's passwords by placeholders when it is read, so that no output can contain them.
//!
//! A user's program has to log in to the nodes. So beside a program, a password is replaced only if the program gets it
//! in a variable, which then has the placeholder too.

use std::collections::BTreeMap;

use rcsim_protocol::passwords::{
    Found, MASK, find, find_in_words, is_distinctive, is_password_name, is_placeholder,
};
use rcsim_scenario::{Action, Scenario, Variable, Vocabulary};

use crate::exit::CommandError;
use crate::input::arguments::ScenarioArguments;
use crate::input::source::{ScenarioSource, ShownWarnings};
use crate::input::{program_inputs, secrets};
use crate::output::terminal::Terminal;

/// The placeholder of each password that was replaced.
pub(crate) type Placeholders = BTreeMap<String, String>;

/// Replaces the passwords, unless the command needs the real ones, and masks them in all later output.
pub(crate) fn apply(
    scenario: &mut Scenario,
    source: &ScenarioSource,
    arguments: &ScenarioArguments,
    vocabulary: &Vocabulary<'_>,
    shown: &mut ShownWarnings,
    terminal: &Terminal,
) -> Result<(), CommandError> {
    let options = &arguments.compose;
    if options.needs_passwords {
        return Ok(());
    }
    // An import has tried its scripts already.
    let passwords = if source.imported.is_some() {
        scenario.passwords()
    } else {
        rcsim_import::passwords_in_use(scenario)
    };
    if passwords.values.contains(MASK) && arguments.set.iter().any(|(_, value)| value.contains(MASK)) {
        return Err(CommandError::Message(format!(
            "an option has {MASK} in place of a password, which rcsim does not print; put the password back"
        )));
    }

    let mut wanted = Vec::from_iter(passwords.unmistakable().cloned());
    let inherited = scenario.runs_programs().then(|| program_inputs::inherited(scenario));
    if let Some(variables) = inherited.as_ref().or(options.real_time_variables.as_ref()) {
        wanted.retain(|password| is_passed(variables, password));
    }
    // Students have to see the passwords of a lesson, and their answers contain its scenario.
    let is_public = source.is_embedded() || !scenario.lesson.is_empty() || scenario.exercise.is_some();
    let placeholders = match &source.imported {
        Some(imported) => imported.placeholders.clone(),
        None if options.keeps_passwords || is_public || wanted.is_empty() => Placeholders::new(),
        None => {
            let placeholders = rcsim_import::rename_passwords(scenario, wanted.clone(), vocabulary);
            let left = rcsim_import::passwords_in_use(scenario).values;
            let is_incomplete = wanted.iter().any(|password| left.contains(password));
            if shown.insert((String::new(), REPLACED.to_owned())) {
                if is_incomplete { terminal.warning(NOT_REPLACED) } else { terminal.note(REPLACED) }
            }
            placeholders
        }
    };
    pass_to_programs(scenario, &placeholders);
    secrets::hide_passwords(scenario, &passwords, placeholders);
    Ok(())
}

const REPLACED: &str =
    "passwords are replaced by placeholders such as password-1, so that results can be shared";
const NOT_REPLACED: &str = "a password is NOT replaced, because the scenario would do something else with a placeholder; \
                            reports hide it, but saved scenarios and pages contain it";

/// Whether a program gets this password in one of these variables.
pub(crate) fn is_passed(variables: &[String], password: &str) -> bool {
    let only = Placeholders::from([(password.to_owned(), String::new())]);
    variables.iter().any(|name| value_for_program(name, &only).is_some())
}

/// The value of a variable with its password's placeholder. It is `None` unless the value is such a password, or a Redis
/// URL with one: any other value is not ours to store.
pub(crate) fn value_for_program(name: &str, placeholders: &Placeholders) -> Option<String> {
    let mut value = std::env::var(name).ok()?;
    if let Some(placeholder) = placeholders.get(&value) {
        // With the password `redis`, the variable HOST=redis still names a host.
        return (is_password_name(name) || is_distinctive(&value)).then(|| placeholder.clone());
    }
    let found = in_redis_url(&value);
    if found.is_empty() {
        return None;
    }
    for password in found.into_iter().rev() {
        value.replace_range(password.at, placeholders.get(&password.value)?);
    }
    Some(value)
}

/// Whether a variable of a saved scenario has a value that [`value_for_program`] may have made.
pub(crate) fn has_placeholder(variable: &Variable) -> bool {
    variable.value.as_deref().is_some_and(|value| is_placeholder(&password_in(value)))
}

/// The passwords that these variables have in the environment, with their placeholders in a saved scenario.
pub(crate) fn in_saved_variables(variables: &[&Variable]) -> Placeholders {
    let pair = |variable: &&Variable| {
        let real = std::env::var(&variable.name).ok()?;
        Some((password_in(&real), password_in(variable.value.as_deref()?)))
    };
    variables.iter().filter_map(pair).collect()
}

/// The password of a Redis URL, or else the whole value.
fn password_in(value: &str) -> String {
    in_redis_url(value).pop().map_or_else(|| value.to_owned(), |found| found.value)
}

fn in_redis_url(value: &str) -> Vec<Found> {
    let is_url = ["redis://", "rediss://", "valkey://", "valkeys://"].iter().any(|it| value.starts_with(it));
    if is_url { find(value) } else { Vec::new() }
}

fn pass_to_programs(scenario: &mut Scenario, placeholders: &Placeholders) {
    if placeholders.is_empty() {
        return;
    }
    for entry in &mut scenario.timeline {
        let Action::Exec { words, variables, .. } = &mut entry.action else { continue };
        for variable in variables.iter_mut().filter(|variable| variable.value.is_none()) {
            variable.value = value_for_program(&variable.name, placeholders);
        }
        pass_in_words(words, placeholders);
    }
}

/// Gives a program's arguments the placeholders of their passwords.
pub(crate) fn pass_in_words(words: &mut [String], placeholders: &Placeholders) {
    for (index, found) in find_in_words(words).into_iter().rev() {
        if let Some(placeholder) = placeholders.get(&found.value) {
            words[index].replace_range(found.at, placeholder);
        }
    }
}
