//! Arguments of `rcsim model-check`.

use std::ops::RangeInclusive;
use std::path::PathBuf;

use clap::Args;
use clap::builder::RangedI64ValueParser;
use rcsim_explore::model_check::Setup;
use rcsim_protocol::{Rule, Version};
use rcsim_scenario::Span;

use super::{KnownWeaknessMode, TableFormat, rule, span};

pub(super) const EXAMPLES: &str = "\
Examples:
  rcsim model-check                                   two candidates, three voters and one crash on Redis 8
  rcsim model-check --version valkey-9.1 --out found  keep the counterexamples as scenarios
  rcsim model-check --without one-vote-per-epoch      show why a safeguard is needed
  rcsim model-check --voters 2 --crashes 2 --no-queued-output

For an election in your own scenario, use `rcsim explore --exhaustive`. To find mistakes in a file, use `rcsim check`.";

pub(super) const EXIT_CODES: &str = "\
Exit codes: 0 the search found nothing, or only known Redis bugs; 1 the search found a new violation; 2 usage \
error; 5 no candidate can win; 6 the search stopped at a limit; 130 after Ctrl-C.";

#[derive(Clone, Debug, Args)]
pub(crate) struct ModelCheckArguments {
    /// The server version of all nodes; see `rcsim list versions`
    #[arg(long, value_name = "VERSION", value_parser = super::values::version, default_value = Version::default().name())]
    pub(crate) version: (Version, Option<String>),
    /// Switch off a safeguard in all nodes, such as one-vote-per-epoch (see `rcsim rules`); repeatable
    #[arg(long, value_name = "SAFEGUARD", value_parser = rule, value_delimiter = ',')]
    pub(crate) without: Vec<Rule>,
    /// The number of masters beside the failed master, from 2 to 4
    #[arg(long, value_name = "N", value_parser = within(Setup::VOTERS), default_value_t = Setup::default().voters)]
    pub(crate) voters: u8,
    /// The maximum number of elections that both candidates schedule together
    #[arg(long, value_name = "N", value_parser = within(Setup::ELECTIONS), default_value_t = Setup::default().elections)]
    pub(crate) elections: u8,
    /// The maximum number of crashes; a crashed node restarts from its nodes.conf
    #[arg(long, value_name = "N", value_parser = within(0..=8), default_value_t = Setup::default().crashes)]
    pub(crate) crashes: u8,
    /// The maximum number of heartbeats, beside the PONGs that the election itself causes
    #[arg(long, value_name = "N", value_parser = within(0..=8), default_value_t = Setup::default().heartbeats)]
    pub(crate) heartbeats: u8,
    /// Assume that no output is queued on a link when a message arrives, so that a vote is saved before it is sent
    #[arg(long)]
    pub(crate) no_queued_output: bool,
    /// Stop after about this many states; a state takes about 100 bytes of memory
    #[arg(long, value_name = "N", default_value = "50000000")]
    pub(crate) max_states: u64,
    /// Stop after this real time, such as 10m
    #[arg(long, value_name = "TIME", value_parser = span, env = "RCSIM_BUDGET")]
    pub(crate) budget: Option<Span>,
    /// Write each counterexample to this folder, as a scenario
    #[arg(short, long, value_name = "FOLDER")]
    pub(crate) out: Option<PathBuf>,
    /// The output format: a report or one JSON object
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
    /// Whether known Redis bugs fail the check
    #[arg(long, value_enum, default_value_t, value_name = "ANSWER")]
    pub(crate) known_weaknesses: KnownWeaknessMode,
}

fn within(range: RangeInclusive<u8>) -> RangedI64ValueParser<u8> {
    clap::value_parser!(u8).range(i64::from(*range.start())..=i64::from(*range.end()))
}
