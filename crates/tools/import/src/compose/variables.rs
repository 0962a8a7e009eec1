//! The variables that a compose file can use: the user's environment first, then the `.env` files in their order.

use std::collections::BTreeMap;

use rcsim_scenario::TextRange;

use super::interpolate::Lookup;
use super::{Import, paths};

/// The variable that holds the name of the project.
pub(super) const PROJECT_NAME: &str = "COMPOSE_PROJECT_NAME";
/// Maximum number of variables that a message names.
const MOST_NAMED: usize = 50;
/// Maximum number of unset variables that the note of an error names.
const MOST_SUSPECTS: usize = 5;

/// The variables of env files, and the use that was made of all variables.
#[derive(Default)]
pub(super) struct Variables {
    /// The contents of env files; an earlier entry takes precedence.
    pub(super) layers: Vec<BTreeMap<String, String>>,
    /// Variables without a value, with their first place.
    unset: Vec<(String, TextRange)>,
    /// Variables whose values came from the user's environment.
    inherited: BTreeMap<String, String>,
}

impl Variables {
    /// All variables that were read, as `NAME='value'`.
    pub(super) fn assignments(&self) -> Vec<String> {
        self.layers
            .iter()
            .chain([&self.inherited])
            .flatten()
            .map(|(name, value)| format!("{name}='{value}'"))
            .collect()
    }
}

impl Lookup for Import<'_> {
    fn value(&mut self, name: &str) -> Option<String> {
        match name {
            // The project is read as if the command were given in its folder.
            "PWD" => return Some(paths::working_folder(self.surroundings)),
            PROJECT_NAME if !self.project_name.is_empty() => return Some(self.project_name.clone()),
            _ => (),
        }
        if let Some(value) = self.surroundings.variable(name) {
            self.variables.inherited.insert(name.to_owned(), value.clone());
            return Some(value);
        }
        self.variables.layers.iter().find_map(|layer| layer.get(name)).cloned()
    }

    fn record_unset(&mut self, name: &str, place: TextRange) {
        let unset = &mut self.variables.unset;
        if unset.len() < MOST_NAMED && unset.iter().all(|(other, _)| other != name) {
            unset.push((name.to_owned(), place));
            self.ignore(&format!("the variable {name}, which is not set"), place);
        }
    }
}

/// Names the variables that came from the environment and the unset ones as possible causes of an error.
pub(super) fn report(import: &mut Import<'_>) {
    let Variables { unset, inherited, .. } = std::mem::take(&mut import.variables);
    if !inherited.is_empty() {
        let names: Vec<&str> = inherited.keys().take(MOST_NAMED).map(String::as_str).collect();
        let more = if inherited.len() > MOST_NAMED { " and more" } else { "" };
        import.notes.push(format!("values taken from your environment: {}{more}", names.join(", ")));
    }

    // If an error shows an unset variable, the other variables belong to other services.
    let place_of = |name: &str| {
        ["$", "${"].iter().find_map(|sign| import.diagnostics.place_with(&format!("{sign}{name}")))
    };
    let shown: Vec<_> = unset.iter().filter_map(|(name, _)| Some((name.clone(), place_of(name)?))).collect();
    let suspects = if shown.is_empty() { unset } else { shown };
    let Some((first, place)) = suspects.first() else { return };
    let names: Vec<&str> = suspects.iter().take(MOST_SUSPECTS).map(|(name, _)| name.as_str()).collect();
    let subject = match suspects.len() {
        1 => format!("{first} is"),
        ..=MOST_SUSPECTS => format!("{} are", names.join(", ")),
        _ => format!("{} and more are", names.join(", ")),
    };
    let value = if first.to_ascii_uppercase().contains("IP") { "192.0.2.10" } else { "..." };
    let cause = format!(
        "{subject} not set, which Docker takes as empty; if that is the cause, write {first}={value} into .env"
    );
    import.possible_causes.push((*place, cause));
}
