//! Chores of the project: `cargo xtask <chore>`.
//!
//! | Module | Contents |
//! |---|---|
//! | `fidelity` | compares simulated failovers, partitions and traffic with the measurements of real servers |
//! | `differential` | compares replies of a node with those of a real server, command by command |
//! | `lockstep` | compares the cluster protocol with a server binary, turn by turn |
//! | `scenarios` | compares the results of the committed scenarios with model and server binaries |
//! | `differences` | the known differences of these two comparisons |
//! | `incidents` | tests `import logs` and `doctor` on incidents of server binaries |
//! | `lab` | the lab as one file that needs no server |
//! | `rules` | prints which rule is cited where |
//! | `bench` | runs the benchmark of the command |
//!
//! Some of these tasks execute several runs at the same time, each on a thread of its own.

mod bench;
mod differences;
mod differential;
mod fidelity;
mod incidents;
mod lab;
mod lockstep;
mod random;
mod rules;
mod scenarios;
mod threads;

use std::env;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use clap::{Parser, Subcommand};

/// Chores of the rcsim project.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask")]
struct XtaskArguments {
    #[command(subcommand)]
    chore: Chore,
}

#[derive(Debug, Subcommand)]
enum Chore {
    /// Compare the simulation with the measurements of real servers; fails if a pass mark is missed
    Fidelity(fidelity::FidelityArguments),
    /// Send random commands to a real redis-server 7.0.15 and to a simulated node; fails if a reply differs
    Differential(differential::DifferentialArguments),
    /// Give the model's cluster protocol the inputs of a server binary, turn by turn; fails if they differ
    Lockstep(lockstep::LockstepArguments),
    /// Run the committed scenarios with the model and with server binaries; fails if their results differ
    Scenarios(scenarios::ScenariosArguments),
    /// Break clusters of server binaries at random, and test `import logs` or `doctor` on them
    Incidents(incidents::IncidentArguments),
    /// Write the lab as one file, with the simulator inside: it needs no server
    Lab(lab::LabBuildArguments),
    /// Print which rule of docs/rules is cited where
    Rules {
        /// Print nothing; fail if a rule is neither cited nor excused, or if code cites a rule that does not exist
        #[arg(long)]
        check: bool,
    },
    /// Measure how fast simulated clusters run: `rcsim bench` with these arguments
    Bench {
        /// Arguments of `rcsim bench`
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
}

fn main() -> ExitCode {
    let done = match XtaskArguments::parse().chore {
        Chore::Fidelity(arguments) => fidelity::fidelity(&arguments),
        Chore::Differential(arguments) => differential::differential(&arguments),
        Chore::Lockstep(arguments) => lockstep::lockstep(&arguments),
        Chore::Scenarios(arguments) => scenarios::scenarios(&arguments),
        Chore::Incidents(arguments) => incidents::incidents(&arguments),
        Chore::Lab(arguments) => lab::lab(&arguments),
        Chore::Rules { check: true } => rules::check(),
        Chore::Rules { check: false } => {
            print!("{}", rules::table());
            Ok(())
        }
        Chore::Bench { arguments } => bench::bench(&arguments),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("error: {message}");
            ExitCode::FAILURE
        }
    }
}

/// The cargo that started this program, or else that of the `PATH`. The path that was known when this was compiled would
/// not do: started without rustup's choice of a toolchain, each dependency would ask for its own.
fn cargo() -> Command {
    Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

/// The folder of the workspace.
fn root() -> PathBuf {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    here.ancestors().nth(2).expect("the crate is two folders below the root").to_owned()
}

fn read_scenario(path: &Path) -> Result<rcsim_scenario::Scenario, String> {
    let text =
        std::fs::read_to_string(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    let name = path.display().to_string();
    rcsim_scenario::parse(&text, &name, &rcsim_runner::vocabulary()).map_err(|errors| errors.to_string())
}
