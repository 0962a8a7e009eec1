//! The arguments of `rcsim test`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use rcsim_app_test::FailOn;
use rcsim_explore::Shard;
use rcsim_scenario::Span;

use super::sweeps::Parallelism;
use super::{ExploreFormat, ProgramArguments, ScenarioArguments, ServerArguments, span};

pub(super) const EXAMPLES: &str = "\
Examples:
  rcsim test -- python3 wallet.py                  it finds the nodes as n1:6379 and in RCSIM_NODES
  rcsim test --port 7000 -- pytest                 the tests expect a cluster on localhost
  rcsim test --standalone -- pytest                they expect one Redis at localhost:6379
  rcsim test compose.yml -- npm test
  rcsim test --write-expected known.txt -- pytest  accept today's findings
  rcsim test --expect known.txt -- pytest          fail only for new ones
  rcsim test --fail-on wrong -- pytest             fail only for a bug, even if the budget runs out
  rcsim test --real-time --port 7000 -- go test    for what cannot run inside rcsim";

pub(super) const EXIT_CODES: &str = "\
Exit codes: 0 passed; 1 a bug: a wrong result, or it never recovers; 2 invalid arguments, or the command fails
without faults or sends no request; 4 a bug did not repeat; 5 no certain bug, but something to review, a test that ended
before its fault, a flaky one, or a need for what Redis does not guarantee; also if no run with a fault reached its end,
or a server that it uses got no fault; 6 the budget ran out without --fail-on, or a run could not be judged; 130 after Ctrl-C.";

#[derive(Clone, Debug, Args)]
#[command(mut_arg("words", |it| it.required(true)))]
pub(crate) struct TestArguments {
    /// A scenario or compose file without faults, or a saved finding to repeat
    /// [default: Redis 8, three masters with a replica each, node timeout 15s, or 2s with --real-time]
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// The real time for the whole search after the run without faults. Each fault is tried at each command first
    #[arg(long, value_name = "TIME", value_parser = span, default_value = "10min")]
    pub(crate) budget: Span,
    #[command(flatten)]
    pub(crate) parallel: Parallelism,
    /// Run the command outside the simulation, against ports on 127.0.0.1. It then uses your real files, variables and
    /// services, once for each fault and by default one run at a time
    #[arg(long)]
    pub(crate) real_time: bool,
    /// Test against one server without cluster mode, at localhost:6379 or this port. With --port or a file, it runs
    /// beside that cluster and gets no faults
    #[arg(long, value_name = "PORT", num_args = 0..=1, require_equals = true, default_missing_value = "6379",
          value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) standalone: Option<u16>,
    /// Run all later tests after each fault too, and add no options to a test runner
    #[arg(long)]
    pub(crate) whole_runs: bool,
    /// Start the command anew for each fault, instead of forking it at the request
    #[arg(long)]
    pub(crate) no_branches: bool,
    /// Fail only for these findings: bugs, also those for review, or all, even "gave up" and advice. An unfinished
    /// search can then pass
    #[arg(long, value_name = "OUTCOMES", value_parser = fail_on())]
    pub(crate) fail_on: Option<FailOn>,
    /// A file of accepted findings, which do not fail the search
    #[arg(long, value_name = "FILE")]
    pub(crate) expect: Option<PathBuf>,
    /// Write the findings to a new file, for --expect; with --resume, add them to that file
    #[arg(long, value_name = "FILE")]
    pub(crate) write_expected: Option<PathBuf>,
    /// Save the runs and the findings' scenarios in this folder [default: only the scenarios, in rcsim-failures]
    #[arg(short, long, value_name = "FOLDER")]
    pub(crate) out: Option<PathBuf>,
    /// Continue the search that had this --out; repeat its other arguments
    #[arg(long, value_name = "FOLDER", conflicts_with = "out")]
    pub(crate) resume: Option<PathBuf>,
    /// Make only this part of the runs, such as 2/4; give each part its own --out, and combine them with `rcsim merge`
    #[arg(long, value_name = "I/N")]
    pub(crate) shard: Option<Shard>,
    /// The output format: text, one JSON object, a JUnit file, or GitHub annotations
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: ExploreFormat,
    /// Also write the report to this file as a web page, and a replay of each finding to a folder beside it
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) program: ProgramArguments,
}

pub(super) fn fail_on() -> impl TypedValueParser<Value = FailOn> {
    PossibleValuesParser::new(FailOn::ALL.map(FailOn::word))
        .map(|word| FailOn::ALL.into_iter().find(|it| it.word() == word).expect("it is one of their words"))
}
