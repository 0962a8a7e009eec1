//! The bugs that are left in each version. The table of bugs says which versions have one, and its scenario is run
//! with nodes of each version. A run that does not show a bug proves no fix: it may need another timing there.

use std::collections::BTreeMap;

use rcsim_explore::cores;
use rcsim_explore::shown_bugs::{BugCase, shown_bugs};
use rcsim_protocol::Version;
use rcsim_report::table::{Align, table};
use rcsim_runner::{Bug, Demonstration, Presence};
use serde_json::{Value, json};

use super::seen;
use crate::exit::{CommandError, Exit};
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;
use crate::{interrupt, library};

pub(super) const VERSION_PATH: &str = "cluster.version";

/// For each bug that was run, by its id: whether it shows with each set of values.
type ShownBugs = BTreeMap<&'static str, Vec<bool>>;

/// Prints a table of all known weaknesses, with a column for each version.
pub(super) fn table_of_versions(is_json: bool, terminal: &Terminal) -> Result<Exit, CommandError> {
    let sets: Vec<Vec<(&str, &str)>> = versions().map(|name| vec![(VERSION_PATH, name)]).collect();
    let Some(shown) = run(&sets, terminal)? else { return interrupted(terminal) };
    if is_json {
        let all = rcsim_runner::bugs().map(|bug| object(bug, &shown)).collect();
        terminal.exact(&format!("{:#}\n", Value::Array(all)))?;
    } else {
        terminal.result(&version_table(&shown))?;
    }
    Ok(Exit::Done)
}

/// Prints the weaknesses that are left if these values of their scenarios are others: those that show, and those that
/// the version has although they do not show with that version alone.
pub(super) fn left_with(
    set: &[(String, String)],
    is_json: bool,
    terminal: &Terminal,
) -> Result<Exit, CommandError> {
    let set: Vec<(&str, &str)> = set.iter().map(|(path, value)| (path.as_str(), value.as_str())).collect();
    let named = set.iter().rfind(|(path, _)| *path == VERSION_PATH);
    let version = named.and_then(|(_, name)| Version::typed_or_stand_in(name.trim_matches('"')));
    if let Some(warning) = version.and_then(Version::stand_in_warning) {
        terminal.warning(&warning);
    }
    let name = version.map(|version| version.to_string());
    let mut sets = vec![set];
    if let Some(name) = &name
        && sets[0].len() > 1
    {
        sets.push(vec![(VERSION_PATH, name)]);
    }
    let Some(shown) = run(&sets, terminal)? else { return interrupted(terminal) };
    let left = weaknesses().filter(|bug| shown.get(bug.id).is_some_and(|shown| is_left(bug, version, shown)));
    let not_run: Vec<&str> = weaknesses().map(|bug| bug.id).filter(|id| !shown.contains_key(id)).collect();
    if is_json {
        let left = Value::from_iter(left.map(super::object));
        let object = json!({ "remaining": left, "tested": shown.len(), "not_tested": not_run });
        terminal.exact(&format!("{object:#}\n"))?;
        return Ok(Exit::Done);
    }
    let left: Vec<String> = left.map(super::overview).collect();
    terminal.result(&format!(
        "{}\n{} of the {} weaknesses that have a scenario remain\nnot tested, because they have no scenario: {}\n",
        left.concat(),
        left.len(),
        shown.len(),
        super::codes(&not_run)
    ))?;
    Ok(Exit::Done)
}

/// Whether a bug is left. `shown` begins with the run that has all values, and ends with the one that has only the version.
fn is_left(bug: &Bug, version: Option<Version>, shown: &[bool]) -> bool {
    let needs_another_timing =
        shown.last() == Some(&false) && version.is_some_and(|version| bug.is_in(version));
    shown[0] || needs_another_timing
}

/// The names of the versions that have a bug, or are suspected to.
pub(super) fn versions_with(bug: &Bug) -> Vec<String> {
    let named = |(version, name, _): &(Version, &str, &str)| match bug.presence_in(*version) {
        Presence::No | Presence::Later | Presence::NotSeen | Presence::NotTried => None,
        Presence::Yes => Some((*name).to_owned()),
        presence @ (Presence::Partly | Presence::Suspected) => Some(format!("{name} ({})", presence.word())),
    };
    Version::ALL.iter().filter_map(named).collect()
}

/// For each version, whether it has a bug: `yes`, `partly`, `suspected`, `no`, `not seen` or `not tried`.
pub(super) fn presence_object(bug: &Bug) -> Value {
    let entry = |(version, name, _): &(Version, &str, &str)| {
        ((*name).to_owned(), json!(bug.presence_in(*version).word()))
    };
    Value::Object(Version::ALL.iter().map(entry).collect())
}

fn versions() -> impl Iterator<Item = &'static str> {
    Version::ALL.iter().map(|(_, name, _)| *name)
}

fn weaknesses() -> impl Iterator<Item = &'static Bug> {
    rcsim_runner::bugs().filter(|bug| bug.is_weakness())
}

/// The name of the scenario that tells whether a version has a bug, or why there is none.
fn scenario_of(bug: &Bug) -> Result<&'static str, &'static str> {
    match bug.shown {
        Demonstration::By(_) if bug.presence() == Presence::No => {
            Err("it was fixed before Redis 7.0.15; its scenario switches the fix off")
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
        "cured": bug.fix,
        "not-run": scenario_of(bug).err(),
        "versions": presence_object(bug),
        "seen-on": bug.trials.seen(),
    })
}

fn version_table(shown: &ShownBugs) -> String {
    let head = ["bug"].into_iter().chain(versions()).chain(["fixed in", "seen on the real server", ""]);
    let mut rows: Vec<Vec<String>> = vec![head.map(str::to_owned).collect()];
    for bug in weaknesses() {
        let marks = Version::ALL.iter().map(|(version, ..)| {
            mark(bug.presence_in(*version), shown.get(bug.id).is_some_and(|shown| shown[version.index()]))
        });
        // What follows a colon is an explanation, which `rcsim lookup W-ID` has.
        let cured = bug.fix.split_once(':').map_or(bug.fix, |(version, _)| version);
        let code = bug.code();
        let seen = seen::describe(bug);
        rows.push(
            [code.as_str()]
                .into_iter()
                .chain(marks)
                .chain([cured, &seen, bug.title])
                .map(str::to_owned)
                .collect(),
        );
    }
    format!(
        "{}\n\nyes: this version has the bug\npartly: this version has a part of the bug; `rcsim bugs \
         ID` has the details\n–: this version does not have the bug, so it never excuses a finding \
         there\n*: not reproduced with this version: the bug has no scenario, or needs different \
         timing\nmodel only: seen in the simulation, but on none of these real servers: {}\n",
        table(&rows, &vec![Align::Left; rows[0].len()]).join("\n"),
        seen::tried()
    )
}

fn mark(presence: Presence, is_shown: bool) -> &'static str {
    match (presence, is_shown) {
        (Presence::Yes, true) => "yes",
        (Presence::Yes, false) => "yes*",
        (Presence::Partly, true) => "partly",
        (Presence::Partly, false) => "partly*",
        (Presence::Suspected, _) => "suspected",
        (Presence::No | Presence::Later | Presence::NotSeen | Presence::NotTried, _) => "–",
    }
}

/// Runs the scenario of each weakness with each set of values; `None` after Ctrl-C.
fn run(sets: &[Vec<(&str, &str)>], terminal: &Terminal) -> Result<Option<ShownBugs>, CommandError> {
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
    let _spinner = Spinner::new("running the scenarios of the bugs", terminal);
    let mut shown = ShownBugs::new();
    for (case, shows) in cases.iter().zip(shown_bugs(&cases, cores(), interrupt::flag())) {
        let Some(shows) = shows else { return Ok(None) };
        shown.entry(case.bug.id).or_default().push(shows);
    }
    Ok(Some(shown))
}

fn interrupted(terminal: &Terminal) -> Result<Exit, CommandError> {
    terminal.interrupted("no results are printed, because some scenarios have not run yet");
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
    fn a_version_is_not_called_free_of_a_bug_because_one_run_does_not_show_it() {
        let shown = ShownBugs::from([("X-13", vec![true, true, true, true, true, true, true, false, false])]);
        let text = version_table(&shown).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains("X-13 yes yes yes yes yes yes yes yes* – Valkey 9.2"), "{text}");
        let [late_vote, slotless] = ["X-13", "FD-01"].map(|id| rcsim_runner::bug(id).expect("a bug"));
        let latest = Some(Version::Valkey91);
        assert!(is_left(late_vote, latest, &[false]) && !is_left(slotless, latest, &[false]));
        assert!(!is_left(late_vote, latest, &[false, true]), "the other values have removed it");
    }

    #[test]
    fn each_weakness_has_a_row_with_its_cure_even_without_a_scenario() {
        let shown =
            ShownBugs::from([("EL-07", vec![true, true, true, true, true, false, false, false, false])]);
        let text = version_table(&shown).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains("EL-07 yes yes yes yes yes – – – – Valkey 8.0"), "{text}");
        assert!(text.contains("X-2 yes*") && !text.contains("EL-01"), "{text}");
        let cured = object(rcsim_runner::bug("EL-01").expect("a bug"), &shown);
        assert!(cured["shown-in"] == json!([]) && cured["not-run"].is_string(), "{cured}");
    }
}
