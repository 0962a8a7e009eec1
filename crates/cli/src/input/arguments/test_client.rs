//! Arguments of `rcsim test-client`.

use std::path::PathBuf;

use clap::builder::PossibleValuesParser;
use clap::{Args, ValueEnum};
use rcsim_client_suite::Workload;
use rcsim_client_suite::shipped::ADAPTERS;
use rcsim_gateway::Situation;
use rcsim_scenario::Span;

use super::{assignment, seed, span};

pub(super) const EXAMPLES: &str = "\
Examples:
  rcsim test-client --print-adapter redis-py > adapter.py
  rcsim test-client -- python adapter.py
  rcsim test-client --situation master-hangs --workload pipelines -- python adapter.py
  rcsim test-client --expect known.txt --html client.html -- node adapter.mjs
  rcsim test-client --seeds 200 -- ./adapter";

pub(super) const EXIT_CODES: &str = "\
Exit codes: 0 passed; 1 a test failed; 2 invalid arguments, or the adapter broke
the protocol; 5 a test was not judged; 70 a bug in rcsim.";

#[derive(Clone, Debug, Args)]
pub(crate) struct TestClientArguments {
    /// Only this situation, or these one after the other (master-crashes+slot-moves); repeatable
    #[arg(long = "situation", value_name = "NAME", value_parser = combination, value_delimiter = ',')]
    pub(crate) situations: Vec<Combination>,
    /// Only this workload; repeatable
    #[arg(long = "workload", value_name = "NAME", value_parser = Workload::named, value_delimiter = ',')]
    pub(crate) workloads: Vec<Workload>,
    /// Run this many random combinations of situations instead, and shrink those that fail
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub(crate) seeds: Option<u32>,
    /// The first of these seeds
    #[arg(long, value_parser = seed, default_value = "1", requires = "seeds")]
    pub(crate) seed: u64,
    /// A file of expected failures, which do not fail the run
    #[arg(long, value_name = "FILE")]
    pub(crate) expect: Option<PathBuf>,
    /// Write the failures of this run to a new file, for --expect
    #[arg(long, value_name = "FILE")]
    pub(crate) write_expected: Option<PathBuf>,
    /// The real time in which the client must work again once the cluster does
    #[arg(long, value_name = "TIME", value_parser = span, default_value = DEFAULT_LIMIT)]
    pub(crate) recover_within: Span,
    /// Change the cluster, such as cluster.version=valkey-9.1; repeatable
    #[arg(long, value_name = "PATH=VALUE", value_parser = assignment)]
    pub(crate) set: Vec<(String, String)>,
    /// Run this real redis-server or valkey-server binary on all nodes, instead of rcsim's model. Needs Linux
    #[arg(long, value_name = "PATH", value_hint = clap::ValueHint::ExecutablePath)]
    pub(crate) server: Option<String>,
    /// The number of tests at once, each with its own adapter process [default: 24; with --server 4]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=256))]
    pub(crate) jobs: Option<u16>,
    /// The output format: text, one JSON object, a JUnit file, or GitHub annotations
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TestClientFormat,
    /// Write the table and the stories to this file as a web page
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// List the situations, or those that --situation and --workload choose
    #[arg(long, conflicts_with_all = ["command", "print_adapter"])]
    pub(crate) list: bool,
    /// Print the source of the adapter for this library
    #[arg(
        long,
        value_name = "LIBRARY",
        value_parser = PossibleValuesParser::new(ADAPTERS.iter().map(|(name, _)| *name)),
        conflicts_with = "command"
    )]
    pub(crate) print_adapter: Option<String>,
    /// The command that starts the adapter
    #[arg(required_unless_present_any = ["list", "print_adapter"], last = true, value_name = "COMMAND")]
    pub(crate) command: Vec<String>,
}

/// The default of `--recover-within`.
pub(crate) const DEFAULT_LIMIT: &str = "10s";

/// Situations that follow each other.
#[derive(Clone, Debug)]
pub(crate) struct Combination(pub(crate) Vec<&'static Situation>);

/// The output format of the client suite.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum TestClientFormat {
    #[default]
    #[value(name = "text")]
    Human,
    Json,
    Junit,
    Github,
}

fn combination(text: &str) -> Result<Combination, String> {
    text.split('+').map(|name| Situation::named(name.trim())).collect::<Result<_, _>>().map(Combination)
}
