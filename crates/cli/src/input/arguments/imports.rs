//! The arguments of `rcsim import`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use rcsim_logs::time::WrittenTime;
use rcsim_scenario::Span;

use super::ComposeArguments;
use super::ScenarioOutput;

/// The kinds of files that can be imported.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ImportKind {
    /// Convert a Docker Compose file, with the redis.conf files that it mounts, to a scenario
    Compose(ComposeArguments),
    /// Convert a valkey-fuzzer scenario file to an rcsim scenario
    Fuzzer(FuzzerArguments),
    /// Convert the CLUSTER NODES output of a real cluster to a scenario that starts in the same state
    Nodes(NodesArguments),
    /// Read the logs of a real cluster, infer the faults behind them, and write a scenario with these faults
    #[command(after_long_help = LOGS_EXAMPLES)]
    Logs(LogsArguments),
}

const LOGS_EXAMPLES: &str = "\
Examples:
  rcsim import logs n1.log n2.log n3.log           print what happened
  rcsim import logs *.log -o night.json            also write a scenario that replays it
  rcsim run night.json                             compare the simulation with the logs
  rcsim import logs *.log --from '22 Dec 2026 03:00:00' --to '22 Dec 2026 04:00:00'";

#[derive(Clone, Debug, Args)]
pub(crate) struct FuzzerArguments {
    /// The scenario file; `-` for standard input
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) out: ScenarioOutput,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct NodesArguments {
    /// Any input of `rcsim doctor`, such as CLUSTER NODES of one or several nodes; `-` for standard input
    #[arg(required = true)]
    pub(crate) files: Vec<String>,
    #[command(flatten)]
    pub(crate) zones: super::ZoneArguments,
    #[command(flatten)]
    pub(crate) out: ScenarioOutput,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct LogsArguments {
    /// Log files of redis-server or valkey-server, including rotated files; `-` for standard input
    #[arg(required = true)]
    pub(crate) files: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) out: ScenarioOutput,
    /// The output format
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: LogsFormat,
    /// The cluster's `cluster-node-timeout`, such as 15s [default: inferred from the logs, if possible]
    #[arg(long, value_name = "DURATION", value_parser = super::values::node_timeout)]
    pub(crate) node_timeout: Option<Span>,
    /// Ignore log lines before this time; write the time as the logs do
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub(crate) from: Option<WrittenTime>,
    /// Ignore log lines after this time
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub(crate) to: Option<WrittenTime>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogsFormat {
    /// Text
    #[default]
    #[value(name = "text")]
    Human,
    /// One JSON object: nodes, clocks, logged events, inferred faults with their evidence, and open questions
    Json,
}

fn time(text: &str) -> Result<WrittenTime, String> {
    rcsim_logs::time::moment(text).ok_or_else(|| {
        "write the time as the logs do: '22 Dec 2026 03:12:07', or 2026-12-22T03:12:07".to_owned()
    })
}
