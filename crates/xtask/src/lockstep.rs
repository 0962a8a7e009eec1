//! `lockstep`: compares the model's cluster protocol with a real server, turn by turn.
//!
//! A scenario runs with the binary on all nodes. Afterwards the model gets the inputs and the random choices of each
//! process. After every iteration of the event loop both must have the same node table and the same master, and must have
//! opened and closed the same links, and sent, answered and saved the same.
//!
//! | module | contents |
//! |---|---|
//! | `generator` | random scenarios |
//! | `recorder`, `transcript` | the record of a real process |
//! | `choices` | the server's random choices |
//! | `replay` | the model's turns, and the comparison |
//! | `text` | packets and replies as comparable lines |

mod choices;
mod generator;
mod recorder;
mod replay;
mod text;
mod transcript;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};

use clap::Args;
use rcsim_observe::summary::Summary;
use rcsim_process_api::Binary;
use rcsim_protocol::settings::Release;
use rcsim_protocol::{Behaviour, RuleSet};
use rcsim_runner::{Options, ServerError, Servers};
use rcsim_scenario::Scenario;

use crate::differences::{self, Case};
use crate::threads::map_on_threads;
use recorder::RecordedBinary;
use transcript::Transcript;

/// The arguments of `cargo xtask lockstep`.
#[derive(Debug, Args)]
pub(crate) struct LockstepArguments {
    /// Scenario files; by default each seed gets a generated scenario with all faults and random commands
    scenarios: Vec<PathBuf>,
    /// The server binary
    #[arg(long, value_name = "PATH")]
    server: PathBuf,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The number of seeds for each scenario
    #[arg(long, default_value_t = 10)]
    seeds: u64,
    /// The number of runs at the same time; by default the number of processors
    #[arg(long)]
    jobs: Option<u16>,
}

/// The result of comparing one process.
#[derive(Debug, Default)]
struct ProcessComparison {
    host_name: String,
    counts: Counts,
    /// The reason why the comparison ended before the process did.
    stop: Option<Stop>,
    /// The time of `stop` on the process's wall clock, in ms since its start.
    at_ms: i64,
}

/// The numbers of things that were equal.
#[derive(Clone, Copy, Debug, Default)]
struct Counts {
    turns: u64,
    packets: u64,
    replies: u64,
    /// Writes of nodes.conf.
    saves: u64,
}

#[derive(Debug)]
enum Stop {
    /// The model and the server differ in `subject`.
    Differs { subject: &'static str, details: String },
    /// The process has got this input, which the protocol cannot follow without the rest of a node.
    NotCompared(&'static str),
}

impl Stop {
    fn differs(subject: &'static str, details: String) -> Stop {
        Stop::Differs { subject, details }
    }

    fn with_context(self, context: impl FnOnce() -> String) -> Stop {
        match self {
            Stop::Differs { subject, details } => Stop::differs(subject, format!("{details}\n{}", context())),
            Stop::NotCompared(_) => self,
        }
    }
}

/// Compares all runs, and prints the first difference of each process, unless the run is listed as differing.
pub(crate) fn lockstep(arguments: &LockstepArguments) -> Result<(), String> {
    let binary = rcsim_processes::open(&arguments.server).map_err(|error| error.to_string())?;
    let server = format!("{} {}", binary.identity().product, binary.identity().release);
    let mut runs = Vec::new();
    for seed in arguments.seed..arguments.seed + arguments.seeds {
        let generated = arguments.scenarios.is_empty().then(|| write_generated_scenario(seed)).transpose()?;
        for path in arguments.scenarios.iter().cloned().chain(generated) {
            runs.push((crate::read_scenario(&path)?, path, seed));
        }
    }
    let results = map_on_threads(arguments.jobs, &runs, |(scenario, path, seed)| {
        let result = record_run(&binary, scenario, *seed)
            .map(|(transcripts, _)| compare_all(&*binary, &transcripts, RuleSet::default()));
        let case = Case::Turns { server: &server, seed: *seed };
        let is_listed = arguments.scenarios.is_empty() && differences::find(&case).is_some();
        let is_unexpected = result.as_ref().is_ok_and(|outcomes| differs(outcomes) != is_listed);
        match is_listed {
            false => print_run(path, *seed, &result),
            true if is_unexpected => println!("{server} seed {seed} {}\n", differences::STALE),
            true => {}
        }
        (result.ok(), is_unexpected)
    });
    let unexpected = results.iter().filter(|(_, is_unexpected)| *is_unexpected).count();
    let compared: Vec<_> = results.into_iter().filter_map(|(outcomes, _)| outcomes).collect();
    print_totals(&compared);
    match unexpected {
        0 if compared.is_empty() => Err("no run was compared".to_owned()),
        0 => Ok(()),
        _ => Err(format!("{unexpected} runs disagree with the list of differences")),
    }
}

fn differs(outcomes: &[ProcessComparison]) -> bool {
    outcomes.iter().any(|outcome| matches!(outcome.stop, Some(Stop::Differs { .. })))
}

/// Writes the generated scenario of a seed to a file, so that a difference can name it.
fn write_generated_scenario(seed: u64) -> Result<PathBuf, String> {
    let folder = crate::root().join("target/lockstep");
    let path = folder.join(format!("{seed}.json"));
    let text = format!("{:#}\n", generator::generate_scenario(seed));
    let written = std::fs::create_dir_all(&folder).and_then(|()| std::fs::write(&path, text));
    written.map_err(|error| format!("cannot write {}: {error}", path.display()))?;
    Ok(path)
}

/// Runs a scenario with the binary on all nodes, and returns the transcripts of its processes.
fn record_run(
    binary: &Arc<dyn Binary>,
    scenario: &Scenario,
    seed: u64,
) -> Result<(Vec<Transcript>, Summary), ServerError> {
    let (sender, receiver) = mpsc::channel();
    let recorded = RecordedBinary::new(Arc::clone(binary), move |transcript| _ = sender.send(transcript));
    let servers = Servers::default().on_all_nodes(Arc::new(recorded));
    let (summary, _) =
        rcsim_runner::run_with_servers(scenario, &Options::seeded(seed), &servers, &|| true, &mut ())?;
    Ok((receiver.try_iter().collect(), summary))
}

/// Compares each transcript with the model of the binary's version, `without` these safeguards.
fn compare_all(binary: &dyn Binary, transcripts: &[Transcript], without: RuleSet) -> Vec<ProcessComparison> {
    let behaviour = Behaviour { version: rcsim_runner::closest_version(binary), without };
    let release = Release::closest_to_server(&binary.identity().product, &binary.identity().release);
    transcripts.iter().map(|transcript| replay::compare(transcript, behaviour, release)).collect()
}

fn print_run(path: &Path, seed: u64, result: &Result<Vec<ProcessComparison>, ServerError>) {
    let run = format!("{} --seed {seed}", path.display());
    let Ok(outcomes) = result.as_ref().inspect_err(|error| println!("{run} cannot run: {error}\n")) else {
        return;
    };
    for ProcessComparison { host_name, at_ms, stop, .. } in outcomes {
        if let Some(Stop::Differs { subject, details }) = stop {
            println!("{run}: {host_name}, {at_ms} ms after its start, differs in {subject}: {details}\n");
        }
    }
}

fn print_totals(runs: &[Vec<ProcessComparison>]) {
    let outcomes = runs.iter().flatten();
    let total = |count: fn(Counts) -> u64| outcomes.clone().map(|it| count(it.counts)).sum::<u64>();
    let compared = runs.len();
    let differing = runs.iter().filter(|run| differs(run)).count();
    println!(
        "{} of {compared} runs agree: {} processes, {} turns, {} packets, {} replies, {} writes of nodes.conf",
        compared - differing,
        outcomes.clone().count(),
        total(|it| it.turns),
        total(|it| it.packets),
        total(|it| it.replies),
        total(|it| it.saves),
    );
    let mut cut_short = BTreeMap::<&str, u64>::new();
    for outcome in outcomes {
        if let Some(Stop::NotCompared(input)) = outcome.stop {
            *cut_short.entry(input).or_default() += 1;
        }
    }
    cut_short
        .iter()
        .for_each(|(input, count)| println!("{count} processes were compared only up to {input}"));
}

#[cfg(test)]
mod tests;
