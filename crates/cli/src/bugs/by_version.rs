//! Which bugs are left in a version: the scenario of each is run with nodes of that version.

use std::collections::BTreeMap;

use rcsim_explore::cores;
use rcsim_explore::shown_bugs::{BugCase, shown_bugs};
use rcsim_protocol::Version;
use rcsim_report::table::{Align, table};
use rcsim_runner::{Bug, Demonstration, Presence};
use serde_json::{Value, json};

use crate::exit::{CommandError, Exit};
use crate::terminal::Terminal;
use crate::{interrupt, library};

/// For each bug that was run, by its id: whether it shows with each set of values.
type ShownBugs = BTreeMap<&'static str, Vec<bool>>;

/// Prints a table of all known weaknesses, with a column for each version.
pub(super) fn table_of_versions(is_json: bool, terminal: &Terminal) -> Result<Exit, CommandError> {
    let sets: Vec<Vec<(&str, &str)>> = versions().map(|name| vec![("cluster.version", name)]).collect();
    let Some(shown) = run(&sets)? else { return interrupted(terminal) };
    if is_json {
        let all = rcsim_runner::bugs().map(|bug| object(bug, &shown)).collect();
        terminal.exact(&format!("{:#}\n", Value::Array(all)))?;
    } else {
        terminal.result(&version_table(&shown))?;
    }
    Ok(Exit::Done)
}

/// Prints the weaknesses that still show if these values of their scenarios are others.
pub(super) fn left_with(set: &[(String, String)], terminal: &Terminal) -> Result<Exit, CommandError> {
    let set: Vec<(&str, &str)> = set.iter().map(|(path, value)| (path.as_str(), value.as_str())).collect();
    let Some(shown) = run(&[set])? else { return interrupted(terminal) };
    let left = weaknesses().filter(|bug| shown.get(bug.id).is_some_and(|shown| shown[0]));
    let left: Vec<String> = left.map(super::overview).collect();
    let not_run: Vec<&str> = weaknesses().map(|bug| bug.id).filter(|id| !shown.contains_key(id)).collect();
    terminal.result(&format!(
        "{}\n{} of {} weaknesses that a scenario shows are left\nnot run, for lack of a scenario: {}\n",
        left.concat(),
        left.len(),
        shown.len(),
        not_run.join(", ")
    ))?;
    Ok(Exit::Done)
}

fn versions() -> impl Iterator<Item = &'static str> {
    Version::ALL.iter().map(|(_, name, _)| *name)
}

fn weaknesses() -> impl Iterator<Item = &'static Bug> {
    rcsim_runner::bugs().filter(|bug| bug.presence != Presence::No)
}

/// The name of the scenario that tells whether a version has a bug, or why there is none.
fn scenario_of(bug: &Bug) -> Result<&'static str, &'static str> {
    match bug.shown {
        Demonstration::By(_) if bug.presence == Presence::No => {
            Err("it was cured before 7.0.15, and its scenario switches the cure off")
        }
        Demonstration::By(scenario) => Ok(scenario),
        Demonstration::Not(why) => Err(why),
    }
}

fn object(bug: &Bug, shown: &ShownBugs) -> Value {
    let marks = versions().zip(shown.get(bug.id).into_iter().flatten());
    json!({
        "id": bug.id,
        "title": bug.title,
        "shown-in": marks.filter(|(_, is_shown)| **is_shown).map(|(name, _)| name).collect::<Vec<_>>(),
        "cured": bug.cured,
        "not-run": scenario_of(bug).err(),
    })
}

fn version_table(shown: &ShownBugs) -> String {
    let head = ["bug"].into_iter().chain(versions()).chain(["cured in", ""]);
    let mut rows: Vec<Vec<String>> = vec![head.map(str::to_owned).collect()];
    for bug in weaknesses() {
        let marks = (0..Version::ALL.len()).map(|index| match shown.get(bug.id) {
            Some(shown) if shown[index] => "yes",
            Some(_) => "–",
            None => "not run",
        });
        // What follows a colon is an explanation, which `rcsim bugs ID` has.
        let cured = bug.cured.split_once(':').map_or(bug.cured, |(version, _)| version);
        rows.push([bug.id].into_iter().chain(marks).chain([cured, bug.title]).map(str::to_owned).collect());
    }
    format!(
        "{}\n\n\
         yes: the scenario of the bug shows it with nodes of this version\n\
         –: it does not: the version has a cure, or only another timing than this one run needs\n\
         not run: it has no scenario; `rcsim bugs ID` says why\n",
        table(&rows, &vec![Align::Left; rows[0].len()]).join("\n")
    )
}

/// Runs the scenario of each weakness with each set of values; `None` after Ctrl-C.
fn run(sets: &[Vec<(&str, &str)>]) -> Result<Option<ShownBugs>, CommandError> {
    let vocabulary = rcsim_runner::vocabulary();
    let mut cases = Vec::new();
    for bug in rcsim_runner::bugs() {
        let Some(embedded) = scenario_of(bug).ok().and_then(library::find) else { continue };
        for set in sets {
            let (scenario, errors) = rcsim_scenario::check(embedded.text, embedded.name, &vocabulary, set);
            let scenario = scenario.ok_or_else(|| CommandError::Message(errors.to_string()))?;
            cases.push(BugCase { bug, scenario });
        }
    }
    let mut shown = ShownBugs::new();
    for (case, shows) in cases.iter().zip(shown_bugs(&cases, cores(), interrupt::flag())) {
        let Some(shows) = shows else { return Ok(None) };
        shown.entry(case.bug.id).or_default().push(shows);
    }
    Ok(Some(shown))
}

fn interrupted(terminal: &Terminal) -> Result<Exit, CommandError> {
    terminal.interrupted("nothing is printed, because not every scenario has run");
    Ok(Exit::Interrupted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_scenario_that_is_run_switches_a_rule_off() {
        for name in rcsim_runner::bugs().filter_map(|bug| scenario_of(bug).ok()) {
            assert!(!library::find(name).expect("it is embedded").text.contains("\"without\""), "{name}");
        }
    }

    #[test]
    fn each_weakness_has_a_row_with_its_cure_even_without_a_scenario() {
        let shown = ShownBugs::from([("EL-07", vec![true, true, true, false, false, false])]);
        let text = version_table(&shown).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains("EL-07 yes yes yes – – – Valkey 8.0"), "{text}");
        assert!(text.contains("X-2 not run") && !text.contains("EL-01"), "{text}");
        let cured = object(rcsim_runner::bug("EL-01").expect("a bug"), &shown);
        assert!(cured["shown-in"] == json!([]) && cured["not-run"].is_string(), "{cured}");
    }
}
