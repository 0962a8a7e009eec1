//! `rcsim bugs --server`: the known bugs that a server binary shows when it runs their scenarios.

use std::fmt::Write;

use rcsim_explore::BinaryRecord;
use rcsim_explore::bug_trial::{BugTrial, MODEL_SEEDS, TrialAnswer, run_trials};
use rcsim_protocol::Version;
use rcsim_protocol::phrases::counted_with_commas;
use rcsim_report::escape::in_line;
use rcsim_runner::{Bug, Demonstration, Presence, Servers};
use rcsim_scenario::{Action, Scenario};
use serde_json::{Value, json};

use super::by_version::VERSION_PATH;
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{
    BugsArguments, RunArguments, ScenarioArguments, ServerArguments, ServerChoice, TableFormat,
};
use crate::input::{servers, source};
use crate::interrupt;
use crate::output::progress::Spinner;
use crate::output::reproduction;
use crate::output::terminal::Terminal;

const WORDS: [&str; 3] = ["seen", "not seen", "cannot tell"];

/// A bug with the answer for the binary.
struct Row {
    bug: &'static Bug,
    answer: TrialAnswer,
    /// The run that the answer is based on; `None` if the bug's scenario was not run.
    run: Option<RunArguments>,
}

/// Runs the scenarios of these bugs with the binary, and prints an answer for each.
pub(super) fn try_bugs(
    path: &str,
    bugs: Vec<&'static Bug>,
    arguments: &BugsArguments,
    terminal: &Terminal,
) -> Result<Exit, CommandError> {
    let binary = servers::open(path)?;
    let version = rcsim_runner::closest_version(&*binary);
    let record = BinaryRecord::sorted(std::iter::once((None, binary.identity()))).remove(0);
    let mut rows = Vec::new();
    let mut trials = Vec::new();
    for bug in bugs {
        let (reason, run) = match prepare(bug, version, path, arguments.seeds) {
            Ok((trial, run)) => {
                trials.push(trial);
                ("interrupted".to_owned(), Some(run))
            }
            Err(reason) => (reason, None),
        };
        rows.push(Row { bug, answer: TrialAnswer::CannotTell(reason), run });
    }
    let spinner = Spinner::new("running the scenarios of the bugs", terminal);
    let mut done = 0;
    let servers = Servers::default().on_all_nodes(binary);
    run_trials(&trials, &servers, arguments.parallel.jobs(), interrupt::flag(), &mut |index, answer| {
        rows.iter_mut().find(|row| row.bug == trials[index].bug).expect("each trial has a row").answer =
            answer;
        done += 1;
        spinner.update(format!("{done} of {} bugs", trials.len()));
    });
    drop(spinner);
    match arguments.format {
        TableFormat::Human => terminal.result(&report(&record, version, &rows))?,
        TableFormat::Json => terminal.exact(&format!("{:#}\n", to_json(&record, version, &rows)))?,
    }
    if done < trials.len() {
        terminal.interrupted(&format!("{done} of {} bugs were tried", trials.len()));
        return Ok(Exit::Interrupted);
    }
    Ok(Exit::Done)
}

/// The trial of a bug and the arguments of its runs, or the reason why there is none.
fn prepare(
    bug: &'static Bug,
    version: Version,
    path: &str,
    least_seeds: u64,
) -> Result<(BugTrial, RunArguments), String> {
    let Demonstration::By(name) = bug.shown else { return Err("no scenario reproduces this bug".to_owned()) };
    let read = |set: &[(String, String)]| {
        let common = ScenarioArguments { set: set.to_vec(), ..ScenarioArguments::default() };
        let read = source::scenario(&source::embedded(name), &common, &Terminal::silent());
        read.map(|(scenario, _)| scenario).map_err(|_| format!("its scenario is not valid for {version}"))
    };
    let original = read(&[])?;
    if has_several_versions(&original) {
        return Err(format!("it needs two releases: run {name} with --server VERSION=PATH for each"));
    }
    let with_version = vec![(VERSION_PATH.to_owned(), version.to_string())];
    let set = [with_version.clone(), switch_rules_on(&original)].concat();
    let is_in_model = bug.is_in(version) || bug.presence() == Presence::No;
    let with_bug = if is_in_model { read(&with_version)? } else { original };
    let trial = BugTrial { bug, scenario: read(&set)?, with_bug, least_seeds };
    let run = RunArguments {
        scenario: Some(name.to_owned()),
        common: ScenarioArguments { set, ..ScenarioArguments::default() },
        servers: ServerArguments { choices: vec![ServerChoice { nodes: None, path: path.to_owned() }] },
        ..RunArguments::default()
    };
    Ok((trial, run))
}

pub(super) fn has_several_versions(scenario: &Scenario) -> bool {
    scenario.cluster.nodes.iter().any(|node| node.version.is_some())
        || scenario.timeline.iter().any(|entry| matches!(entry.action, Action::Upgrade { .. }))
}

/// The values of `--set` that remove every `without`. The scenario of a bug that was fixed long ago switches the fix off in
/// the model; a binary shows that bug only if it has lost the fix.
fn switch_rules_on(scenario: &Scenario) -> Vec<(String, String)> {
    let cluster = &scenario.cluster;
    let nodes = cluster.nodes.iter().enumerate().filter(|(_, node)| !node.without.is_empty());
    let paths = nodes.map(|(index, _)| format!("cluster.nodes.{index}.without"));
    let paths = paths.chain((!cluster.without.is_empty()).then(|| "cluster.without".to_owned()));
    paths.map(|path| (path, "[]".to_owned())).collect()
}

impl Row {
    const fn word(&self) -> &'static str {
        match self.answer {
            TrialAnswer::Seen { .. } => WORDS[0],
            TrialAnswer::NotSeen { .. } => WORDS[1],
            TrialAnswer::CannotTell(_) => WORDS[2],
        }
    }

    /// The command for the run that showed the bug, or else for the first run.
    fn command(&self) -> Option<String> {
        let run = self.run.as_ref()?;
        let seed = match self.answer {
            TrialAnswer::Seen { seed } => seed,
            _ => 1,
        };
        Some(reproduction::of_run(run, seed))
    }

    /// Whether the table of versions says that this version does not have the bug.
    fn should_be_absent(&self, version: Version) -> bool {
        self.bug.presence_in(version) == Presence::No
    }

    /// A remark if the answer is not the one that the table of versions has.
    fn surprise(&self, version: Version) -> Option<String> {
        match (&self.answer, self.bug.is_in(version)) {
            (TrialAnswer::Seen { .. }, false) => Some(format!("{version} is not known to have it")),
            (TrialAnswer::NotSeen { .. }, true) => Some(format!("{version} is known to have it")),
            _ => None,
        }
    }
}

fn report(binary: &BinaryRecord, version: Version, rows: &[Row]) -> String {
    let mut text = format!("{binary}; the closest simulated version is {version}\n\n");
    for row in rows {
        let evidence = match &row.answer {
            TrialAnswer::Seen { .. } => row.command().unwrap_or_default(),
            TrialAnswer::NotSeen { seeds, shown_by_model } => {
                format!(
                    "in {}; a simulated server that has the bug shows it in {shown_by_model} \
                     of {MODEL_SEEDS}",
                    counted_with_commas(*seeds, "seed")
                )
            }
            TrialAnswer::CannotTell(reason) => in_line(reason).into_owned(),
        };
        let id = row.bug.code();
        let word = row.word();
        let title = row.bug.title;
        writeln!(text, "{id:<7} {word:<12} {title}\n{:21}{evidence}", "").expect("text");
        if row.should_be_absent(version) {
            writeln!(text, "{:21}{version} should not have this bug", "").expect("text");
        }
    }
    let surprises: Vec<(&Row, String)> =
        rows.iter().filter_map(|row| Some((row, row.surprise(version)?))).collect();
    if !surprises.is_empty() {
        text.push_str("\nunexpected results; read these runs before you rely on them:\n");
    }
    for (row, surprise) in surprises {
        let command = row.command().unwrap_or_default();
        writeln!(text, "  {} was {}, but {surprise}\n    {command}", row.bug.code(), row.word())
            .expect("text");
    }
    let count = |word: &str| format!("{word}: {}", rows.iter().filter(|row| row.word() == word).count());
    format!(
        "{text}\n{}\n\"not seen\" does not prove a fix: different timing may still trigger the bug\n",
        WORDS.map(count).join(", ")
    )
}

fn to_json(binary: &BinaryRecord, version: Version, rows: &[Row]) -> Value {
    let object = |row: &Row| {
        let mut object = json!({
            "id": row.bug.id,
            "title": row.bug.title,
            "answer": row.word().replace(' ', "-"),
            "in-closest-version": row.bug.presence_in(version).word(),
            "unexpected": row.surprise(version).is_some(),
            "command": row.command(),
        });
        match &row.answer {
            TrialAnswer::Seen { seed } => object["seed"] = seed.to_string().into(),
            TrialAnswer::NotSeen { seeds, .. } => object["seeds"] = (*seeds).into(),
            TrialAnswer::CannotTell(reason) => object["reason"] = reason.as_str().into(),
        }
        object
    };
    json!({
        "binary": { "product": binary.product, "release": binary.release, "sha256": binary.sha256 },
        "closest-version": version.name(),
        "bugs": rows.iter().map(object).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_says_if_the_version_should_lack_the_bug() {
        let [path, product, release, sha256] = ["./server", "Valkey", "9.1.0", "00"].map(str::to_owned);
        let identity = rcsim_runner::Identity { path, product, release, sha256 };
        let binary = BinaryRecord::sorted(std::iter::once((None, &identity))).remove(0);
        // A fixed bug, a bug of the other family, and a bug that is left.
        for (id, presence) in [("EL-05", "no"), ("X-29", "no"), ("X-30", "yes")] {
            let bug = rcsim_runner::bug(id).expect("a known bug");
            let rows = [Row { bug, answer: TrialAnswer::NotSeen { seeds: 3, shown_by_model: 5 }, run: None }];
            let text = report(&binary, Version::Valkey91, &rows);
            assert_eq!(text.contains("valkey-9.1 should not have this bug"), presence == "no", "{text}");
            assert_eq!(to_json(&binary, Version::Valkey91, &rows)["bugs"][0]["in-closest-version"], presence);
        }
    }

    #[test]
    fn every_scenario_is_prepared_for_every_version_with_all_rules_on() {
        for version in Version::EXTREMES {
            for bug in rcsim_runner::bugs().filter(|bug| matches!(bug.shown, Demonstration::By(_))) {
                match prepare(bug, version, "./server", 3) {
                    Ok((trial, _)) => {
                        assert!(trial.scenario.cluster.is_faithful(), "{}", bug.id);
                        assert_eq!(trial.scenario.cluster.version, version, "{}", bug.id);
                    }
                    Err(reason) => {
                        assert!(reason.starts_with("it needs two releases"), "{}: {reason}", bug.id)
                    }
                }
            }
        }
    }
}
