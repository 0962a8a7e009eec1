//! `scenarios`: runs each committed scenario with the model and with the binaries of its versions, and compares the
//! verdict, the findings and the expectations, which include the expected replies.
//!
//! One seed gives the two different timings. So results that differ count as equal if each side shows the other's result
//! with another seed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use rcsim_observe::summary::{Summary, Verdict};
use rcsim_process_api::Binary;
use rcsim_protocol::Version;
use rcsim_runner::{Keep, Options, Servers};
use rcsim_scenario::{Action, Scenario};

use crate::differences::{self, Case};
use crate::threads::map_on_threads;

/// The seeds with which the model may show a binary's result.
const MODEL_SEEDS: u64 = 50;

/// The arguments of `cargo xtask scenarios`.
#[derive(Debug, Args)]
pub(crate) struct ScenariosArguments {
    /// Compare only the scenarios whose names contain one of these texts
    names: Vec<String>,
    /// A server binary, for the nodes of its version; repeatable
    #[arg(long, value_name = "PATH", required = true)]
    server: Vec<PathBuf>,
    /// The seeds with which a binary may show the model's result
    #[arg(long, default_value_t = 40)]
    seeds: u64,
    /// Repeat each scenario's first run with the binaries, and fail if the fingerprint changes
    #[arg(long)]
    twice: bool,
    /// The number of runs at the same time; by default the number of processors
    #[arg(long)]
    jobs: Option<u16>,
}

/// The parts of a run's result that do not depend on times and counts.
#[derive(Debug, PartialEq, Eq)]
struct RunOutline {
    verdict: Verdict,
    /// The invariant of each finding, with its known weakness.
    findings: BTreeSet<(String, Option<&'static str>)>,
    expectations: Vec<Option<bool>>,
}

impl RunOutline {
    fn of(summary: &Summary) -> RunOutline {
        RunOutline {
            verdict: summary.verdict,
            findings: summary.findings.iter().map(|finding| (finding.id.clone(), finding.known_as)).collect(),
            expectations: summary.expectations.iter().map(|expectation| expectation.held()).collect(),
        }
    }
}

#[derive(Debug)]
enum Comparison {
    Equal,
    EqualOverSeeds,
    Differs(String),
    NotDeterministic,
    NotCompared(String),
}

/// Compares the scenarios; fails if one differs that is not listed, or if a listed one does not.
pub(crate) fn scenarios(arguments: &ScenariosArguments) -> Result<(), String> {
    let mut binaries = BTreeMap::new();
    for path in &arguments.server {
        let binary = rcsim_processes::open(path).map_err(|error| error.to_string())?;
        binaries.insert(rcsim_runner::closest_version(&*binary).model(), binary);
    }
    let is_wanted =
        |name: &String| arguments.names.is_empty() || arguments.names.iter().any(|it| name.contains(it));
    let chosen: Vec<_> = committed_scenarios()?.into_iter().filter(|(name, _)| is_wanted(name)).collect();
    let results = map_on_threads(arguments.jobs, &chosen, |(name, scenario)| {
        let comparison = compare(scenario, &binaries, arguments);
        let listed = differences::find(&Case::Scenario(name));
        let problem = match (&comparison, listed) {
            (Comparison::Differs(details), None) => Some(format!("differs:\n{details}")),
            (Comparison::NotDeterministic, _) => Some("gives two different runs for one seed".to_owned()),
            (Comparison::Equal | Comparison::EqualOverSeeds, Some(_)) => Some(differences::STALE.to_owned()),
            _ => None,
        };
        problem.iter().for_each(|problem| println!("{name} {problem}"));
        (comparison, problem.is_some())
    });
    let mut counts = BTreeMap::<&str, usize>::new();
    for (comparison, _) in &results {
        *counts.entry(comparison.label()).or_default() += 1;
    }
    counts.iter().for_each(|(label, count)| println!("{count:4} {label}"));
    match results.iter().filter(|(_, is_problem)| *is_problem).count() {
        0 if results.iter().all(|(it, _)| matches!(it, Comparison::NotCompared(_))) => {
            Err("no scenario was compared".to_owned())
        }
        0 => Ok(()),
        count => {
            Err(format!("{count} scenarios disagree with the list of differences, or are not deterministic"))
        }
    }
}

impl Comparison {
    fn label(&self) -> &str {
        match self {
            Comparison::Equal => "are equal with their own seed",
            Comparison::EqualOverSeeds => "are equal over several seeds",
            Comparison::Differs(_) => "differ",
            Comparison::NotDeterministic => "are not deterministic",
            Comparison::NotCompared(reason) => reason,
        }
    }
}

/// All scenarios of the repository, by their names such as `library/nemesis-3+3`.
pub(crate) fn committed_scenarios() -> Result<BTreeMap<String, Scenario>, String> {
    let list = |folder: &Path| -> Result<Vec<PathBuf>, String> {
        let paths = folder.read_dir().and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        paths.map_err(|error| format!("cannot list {}: {error}", folder.display()))
    };
    let top = crate::root().join("scenarios");
    let mut scenarios = BTreeMap::new();
    for folder in list(&top)?.into_iter().filter(|path| path.is_dir()) {
        for path in list(&folder)?.into_iter().filter(|path| path.extension().is_some_and(|it| it == "json"))
        {
            let name = path.strip_prefix(&top).expect("it is in the folder").with_extension("");
            scenarios.insert(name.display().to_string(), crate::read_scenario(&path)?);
        }
    }
    Ok(scenarios)
}

fn compare(
    scenario: &Scenario,
    binaries: &BTreeMap<Version, Arc<dyn Binary>>,
    arguments: &ScenariosArguments,
) -> Comparison {
    if !scenario.cluster.is_faithful() {
        return Comparison::NotCompared("switch a safeguard off, which only the model can".to_owned());
    }
    let mut servers = Servers::default();
    for version in versions_of(scenario) {
        let Some(binary) = binaries.get(&version) else {
            return Comparison::NotCompared(format!("need a binary of {version}"));
        };
        servers = servers.on_version(version, Arc::clone(binary));
    }
    let first = scenario.seed.unwrap_or(1);
    let options =
        |offset: u64| Options { keep: Keep::Nothing, ..Options::seeded(first.wrapping_add(offset)) };
    let run_model = |offset| rcsim_runner::run(scenario, &options(offset));
    let run_binary = |offset| {
        rcsim_runner::run_with_servers(scenario, &options(offset), &servers, &|| true, &mut ())
            .map(|run| run.0)
    };
    let (model, binary) = match run_binary(0) {
        Ok(binary) => (run_model(0), binary),
        Err(error) => return Comparison::Differs(format!("  the binary cannot run it: {error}")),
    };
    if arguments.twice && !run_binary(0).is_ok_and(|again| again.fingerprint == binary.fingerprint) {
        return Comparison::NotDeterministic;
    }
    let of_model = RunOutline::of(&model);
    let of_binary = RunOutline::of(&binary);
    if of_model == of_binary {
        return Comparison::Equal;
    }
    let model_shows_it = (1..MODEL_SEEDS).any(|offset| RunOutline::of(&run_model(offset)) == of_binary);
    if model_shows_it
        && (1..arguments.seeds)
            .any(|offset| run_binary(offset).is_ok_and(|run| RunOutline::of(&run) == of_model))
    {
        return Comparison::EqualOverSeeds;
    }
    let never =
        if model_shows_it { "the binary never has the model's" } else { "the model never has the binary's" };
    Comparison::Differs(format!("{}  {never} result", describe(&model, &binary)))
}

/// The versions that the scenario's nodes have at the start or after an upgrade.
fn versions_of(scenario: &Scenario) -> BTreeSet<Version> {
    let cluster = &scenario.cluster;
    let own =
        |name: &String| cluster.nodes.iter().find(|node| node.name == *name).and_then(|node| node.version);
    let upgrades = scenario.timeline.iter().filter_map(|entry| match entry.action {
        Action::Upgrade { version, .. } => Some(version),
        _ => None,
    });
    let drawn = scenario.nemesis.iter().flat_map(|nemesis| nemesis.versions.iter().copied());
    let names = scenario.node_names();
    names.iter().map(|name| own(name).unwrap_or(cluster.version)).chain(upgrades).chain(drawn).collect()
}

/// The lines that say how two runs differ.
fn describe(model: &Summary, binary: &Summary) -> String {
    let mut text = format!(
        "  verdict: {} with the model, {} with the binary\n",
        model.verdict.name(),
        binary.verdict.name()
    );
    for (side, one, other) in [("model", model, binary), ("binary", binary, model)] {
        let mut known = RunOutline::of(other).findings;
        for finding in one.findings.iter().filter(|finding| !finding.id.starts_with("expect")) {
            if known.insert((finding.id.clone(), finding.known_as)) {
                let weakness = finding.known_as.unwrap_or("no known weakness");
                text += &format!("  only the {side}: {} ({weakness}) {}\n", finding.id, finding.text);
            }
        }
    }
    for (one, other) in
        model.expectations.iter().zip(&binary.expectations).filter(|(one, other)| one.held() != other.held())
    {
        text += &format!("  {}\n    model: {}\n    binary: {}\n", one.text, one.seen, other.seen);
    }
    text
}
