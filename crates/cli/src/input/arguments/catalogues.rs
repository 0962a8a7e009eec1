//! Arguments of the commands that print lists: rules, bugs, events and others.

use clap::{Args, ValueEnum};
use rcsim_protocol::Rule;

use super::rule;
use super::sweeps::Parallelism;

pub(super) const BUGS_EXAMPLES: &str = "\
Examples:
  rcsim bugs                                       list the bugs
  rcsim lookup W-EL-05                             describe one bug, and how to reproduce it
  rcsim bugs --server ./valkey-server              which known bugs does my build have?
  rcsim bugs W-EL-05 --server ./valkey-server      does my patch fix this bug?
  rcsim bugs --format json | jq '.[].scenario'";

pub(super) const LOOKUP_EXAMPLES: &str = "\
Examples:
  rcsim lookup                                     list the kinds of codes
  rcsim lookup S10 L4                              two invariants
  rcsim lookup EL-11                               both the rule and the known weakness with this code
  rcsim lookup W-X-20                              a known weakness
  rcsim lookup RC0207                              an error in a scenario file
  rcsim lookup rollout cluster-node-timeout        an action of a timeline, and a setting
  rcsim lookup 3                                   an exit code
  rcsim lookup epoch expect-1-late                 a term, and the ID of a finding
  rcsim lookup 'Failover auth denied'              search all texts, here for a server's log message";

#[derive(Clone, Debug, Args)]
pub(crate) struct LookupArguments {
    /// A code, an ID, a name or a term, in upper or lower case; anything else is searched for in their texts [default:
    /// list the kinds of codes]
    #[arg(value_name = "CODE")]
    pub(crate) codes: Vec<String>,
    /// The output format: text or one JSON array
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct RulesArguments {
    /// Only this safeguard; `rcsim lookup` explains one, too
    #[arg(value_parser = rule)]
    pub(crate) rule: Option<Rule>,
    /// The output format: a table or one JSON array
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ListArguments {
    /// The list to print [default: name the lists]
    #[arg(value_enum)]
    pub(crate) what: Option<Catalogue>,
    /// Only the entries that contain this word
    pub(crate) word: Option<String>,
    /// Show all entries. Without it, a terminal gets the most useful ones, and a pipe gets all
    #[arg(long)]
    pub(crate) all: bool,
    /// The output format: text, or one JSON array with all entries
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct BugsArguments {
    /// Only this bug, such as W-EL-05; `rcsim lookup` explains one, too
    pub(crate) id: Option<String>,
    /// Show which versions have each bug, and run its scenario with every version
    #[arg(long, conflicts_with_all = ["id", "set"])]
    pub(crate) versions: bool,
    /// Run each bug's scenario with this override, such as cluster.version=valkey-9.1, and list the bugs that remain;
    /// repeatable
    #[arg(long, value_name = "PATH=VALUE", value_parser = super::assignment, conflicts_with = "id")]
    pub(crate) set: Vec<(String, String)>,
    /// Run each bug's scenario with this redis-server or valkey-server binary, and report which bugs appear. Needs
    /// Linux
    #[arg(long, value_name = "PATH", conflicts_with_all = ["versions", "set"], value_hint = clap::ValueHint::ExecutablePath)]
    pub(crate) server: Option<String>,
    /// With --server: try at least this many seeds before reporting a bug as not seen; rare bugs get more seeds
    #[arg(long, value_name = "N", default_value = "3", requires = "server")]
    pub(crate) seeds: u64,
    #[command(flatten)]
    pub(crate) parallel: Parallelism,
    /// The output format: text or JSON
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
}

/// The output format of a table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum TableFormat {
    #[default]
    #[value(name = "text")]
    Human,
    Json,
}

/// The available lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Catalogue {
    /// The built-in scenarios
    #[value(alias = "scenario")]
    Scenarios,
    /// The events of a run: decisions, refusals and faults
    #[value(alias = "event")]
    Events,
    /// The faults and other actions that a scenario's timeline can contain
    #[value(alias = "fault")]
    Faults,
    /// The invariants that are checked in every run
    #[value(alias = "invariant")]
    Invariants,
    /// The supported directives of redis.conf
    #[value(alias = "setting")]
    Settings,
    /// The simulated server versions, and the release that each one models
    #[value(alias = "version")]
    Versions,
    /// The errors and warnings about input files
    #[value(alias = "error")]
    Errors,
}
