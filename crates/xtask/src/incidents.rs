//! `incidents`: tests `import logs` and `doctor` on incidents of real servers whose cause is known.
//!
//! Each seed is one incident, in virtual time. The servers take turns.
//!
//! | module | contents |
//! |---|---|
//! | `generated` | random faults, and the logs that the servers write |
//! | `logs` | compares the inferred faults with the real ones |
//! | `damage` | a cluster with keys, broken at random |
//! | `ailment` | faults that no node table shows |
//! | `staged` | incidents that one node's table shows only in part |
//! | `advice` | reads doctor's answer as an operator would |
//! | `doctor` | carries out the first repair, and counts the keys |

mod advice;
mod ailment;
mod damage;
mod doctor;
mod generated;
mod logs;
mod staged;

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use rcsim::binaries::Servers;

use crate::threads::map_on_threads;

/// The arguments of `cargo xtask incidents`.
#[derive(Debug, Args)]
pub(crate) struct IncidentArguments {
    /// The command to test
    tool: Tool,
    /// A server binary; repeatable
    #[arg(long = "server", value_name = "PATH", required = true)]
    servers: Vec<PathBuf>,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The number of incidents
    #[arg(long, default_value_t = 20)]
    seeds: u64,
    /// For doctor: stage this kind of incident instead of random damage, paste one node's table, and allow no loss
    #[arg(long, value_name = "KIND")]
    staged: Option<staged::Staged>,
    /// Read the logs that an earlier run with the same servers has left in target/incidents, where they exist
    #[arg(long)]
    reuse: bool,
    /// The number of runs at the same time; by default the number of processors
    #[arg(long)]
    jobs: Option<u16>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Tool {
    Logs,
    Doctor,
}

/// Runs the incidents, prints each wrong answer and the totals, and fails if a pass mark is missed.
pub(crate) fn incidents(arguments: &IncidentArguments) -> Result<(), String> {
    let open = |path| Servers::all(path).map(Servers::keeping_files).map_err(|error| error.to_string());
    let servers = arguments.servers.iter().map(open).collect::<Result<Vec<_>, _>>()?;
    let seeds: Vec<u64> = (arguments.seed..arguments.seed + arguments.seeds).collect();
    let server_of = |seed: u64| &servers[(seed % servers.len() as u64) as usize];
    match arguments.tool {
        Tool::Logs if arguments.staged.is_some() => Err("--staged is only for doctor".to_owned()),
        Tool::Logs => {
            let judge = |seed: &u64| logs::judge(server_of(*seed), *seed, arguments.reuse);
            logs::summarise(
                &map_on_threads(arguments.jobs, &seeds, judge).into_iter().collect::<Result<Vec<_>, _>>()?,
            )
        }
        Tool::Doctor => {
            let judge = |seed: &u64| match arguments.staged {
                Some(staged) => doctor::judge_staged(server_of(*seed), *seed, staged),
                None => doctor::judge(server_of(*seed), *seed),
            };
            doctor::summarise(
                &map_on_threads(arguments.jobs, &seeds, judge).into_iter().collect::<Result<Vec<_>, _>>()?,
            )
        }
    }
}

/// Writes a file that shows an incident, and returns its path.
fn keep_file(folder: &str, name: &str, text: &str) -> Result<PathBuf, String> {
    let (folder, path) = (folder_of(folder), folder_of(folder).join(name));
    let written = std::fs::create_dir_all(&folder).and_then(|()| std::fs::write(&path, text));
    written.map_err(|error| format!("cannot write {}: {error}", path.display()))?;
    Ok(path)
}

fn folder_of(name: &str) -> PathBuf {
    crate::root().join("target/incidents").join(name)
}

fn parse_scenario(json: &serde_json::Value) -> rcsim_scenario::Scenario {
    let parsed = rcsim_scenario::parse(&json.to_string(), "incident", &rcsim_runner::vocabulary());
    parsed.unwrap_or_else(|errors| panic!("the generated scenario is invalid: {errors}"))
}
