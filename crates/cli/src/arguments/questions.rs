//! Arguments of the commands `learn`, `serve`, `explain` and `diff`.

use std::net::IpAddr;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use rcsim_observe::event_names;
use rcsim_protocol::Rule;
use rcsim_scenario::Span;

use super::{
    KnownWeaknessMode, ScenarioArguments, ServerArguments, ServerChoice, TableFormat, assignment, rule, seed,
    span,
};

pub(super) const EXPLAIN_EXAMPLES: &str = "\
Examples:
  rcsim explain found/failures/seed-17.json        how its gravest finding came about
  rcsim explain my.json --seed 7 --finding L4
  rcsim explain my.json --lost-writes
  rcsim explain lessons/kill-a-master --event promoted --node n4
  rcsim explain lessons/kill-a-master --event promoted --node n5     why not?";

pub(super) const DIFF_EXAMPLES: &str = "\
Examples:
  rcsim diff before.json after.json
  rcsim diff my.json --other-without data-age      what a rule changes
  rcsim diff my.json --server base/valkey-server --other-server patched/valkey-server
  rcsim diff my.json --other-set cluster.settings.cluster-node-timeout=2000";

pub(super) const LEARN_EXAMPLES: &str = "\
Examples:
  rcsim learn                                      what there is to learn
  rcsim learn 3                                    the third lesson, step by step
  rcsim learn 3 | less                             the same as a text, with the answers
  rcsim learn 5 --seed 7 --set cluster.settings.cluster-node-timeout=1s";

#[derive(Clone, Debug, Args)]
pub(crate) struct LearnArguments {
    /// The number of a lesson, or a scenario with steps [default: list the lessons]
    pub(crate) lesson: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    /// The output format: text, step by step at a terminal, or Markdown
    #[arg(long, value_enum, default_value_t, requires = "lesson")]
    pub(crate) format: LessonFormat,
    /// Wait for answers even if standard input is not a terminal
    #[arg(long, requires = "lesson")]
    pub(crate) ask: bool,
}

pub(super) const LAB_EXAMPLES: &str = "\
Examples:
  rcsim lab                                        three masters with two replicas each
  rcsim lab lessons/kill-a-master                  any scenario
  rcsim lab my.json --port 0                       on a port that is free";

#[derive(Clone, Debug, Args)]
pub(crate) struct LabArguments {
    /// A scenario or compose file, `-` for standard input, or a name that `rcsim list scenarios` shows [default: three
    /// masters with two replicas each]
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    /// The port on 127.0.0.1; 0: any that is free
    #[arg(long, default_value_t = 7080, value_name = "PORT")]
    pub(crate) port: u16,
    /// Copied links point at this hosted copy of the one-file lab, so that others can open them
    #[arg(long, value_name = "URL", value_parser = web_address)]
    pub(crate) share_url: Option<String>,
}

fn web_address(text: &str) -> Result<String, String> {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
    match rest.is_some_and(|rest| !rest.is_empty() && !rest.contains(char::is_whitespace)) {
        true => Ok(text.to_owned()),
        false => Err("give the whole address of the page, such as https://example.org/lab.html".to_owned()),
    }
}

pub(super) const SERVE_EXAMPLES: &str = "\
Examples:
  rcsim serve                                      six nodes on 127.0.0.1:7000 to 7005
  redis-cli -c -p 7000                             any client may use them, in any language
  redis-cli -p 7006 RCSIM crash n1                 and break them
  rcsim serve my.json --port 30001 --speed 10      ten virtual seconds in a real one
  rcsim serve --port 0 --ports-file ports.json     for a test: any free ports, and where they are";

#[derive(Clone, Debug, Args)]
pub(crate) struct ServeArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios` [default: three
    /// masters with a replica each]
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    /// The port of the first node; the others follow. 0: any free ports
    #[arg(long, default_value_t = 7000, value_name = "PORT")]
    pub(crate) port: u16,
    /// The address of this machine at which the nodes listen. Any host that reaches it can read data and give orders
    #[arg(long, default_value = "127.0.0.1", value_name = "IP")]
    pub(crate) bind: IpAddr,
    /// Virtual seconds per real second; 0: time passes only while a client waits for a reply
    #[arg(long, default_value_t = 1, value_name = "TIMES", value_parser = clap::value_parser!(u32).range(0..=10_000))]
    pub(crate) speed: u32,
    /// The date at which the clocks of the nodes start: that of this machine, or a fixed one, which makes runs alike.
    /// With `machine`, keys always expire by this machine's clock, however fast virtual time passes
    /// [default: real; with --speed 0 fixed]
    #[arg(long, value_enum, value_name = "DATE")]
    pub(crate) date: Option<StartDate>,
    /// Write ports, roles and slots to this file as JSON, as soon as the cluster can be used
    #[arg(long, value_name = "FILE")]
    pub(crate) ports_file: Option<PathBuf>,
    /// End when standard input does. If that is a pipe of a test, no cluster outlives the test, however it ends
    #[arg(long)]
    pub(crate) until_eof: bool,
    /// Open the cluster bus of each node as well, 10000 above its port: real servers can MEET the nodes, vote with them and
    /// replicate them
    #[arg(long)]
    pub(crate) bus: bool,
    /// The output format: for users; or lines of JSON, first the nodes, then events, last the verdict
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) format: ServeFormat,
}

/// The date at which the clocks of simulated nodes start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum StartDate {
    Real,
    Fixed,
    Machine,
}

/// The output format of `rcsim serve`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum ServeFormat {
    #[default]
    Human,
    Json,
}

/// The output format of a lesson.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum LessonFormat {
    #[default]
    Human,
    Markdown,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ExplainArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios`
    pub(crate) scenario: String,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// The finding, such as S11 or 'L4 as EL-05' [default: the most serious one; without findings the lost writes,
    /// or else the last promotion]
    #[arg(long, value_name = "ID", conflicts_with = "event")]
    pub(crate) finding: Option<String>,
    /// Explain how acknowledged writes were lost instead
    #[arg(long, conflicts_with_all = ["event", "finding"])]
    pub(crate) lost_writes: bool,
    /// Explain the last event with this name instead; see `rcsim list events`
    #[arg(long, value_name = "NAME", value_parser = event)]
    pub(crate) event: Option<String>,
    /// Only at this node
    #[arg(long, value_name = "NAME", requires = "event")]
    pub(crate) node: Option<String>,
    /// Only events up to this virtual time
    #[arg(long, value_name = "TIME", value_parser = span, requires = "event")]
    pub(crate) at: Option<Span>,
    /// The output format: text or one JSON object
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
    /// Whether findings that real servers show as well count
    #[arg(long, value_enum, default_value_t, value_name = "ANSWER")]
    pub(crate) known_weaknesses: KnownWeaknessMode,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct DiffArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios`
    pub(crate) scenario: String,
    /// The other scenario [default: the same one]
    pub(crate) other: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// A server binary for the other run only, written like --server; repeatable
    #[arg(long = "other-server", value_name = "[NODES=]PATH", value_parser = ServerChoice::parse)]
    pub(crate) other_servers: Vec<ServerChoice>,
    /// The seed of the other run
    #[arg(long, value_name = "SEED", value_parser = seed)]
    pub(crate) other_seed: Option<u64>,
    /// Override a value in the other run only; repeatable
    #[arg(long, value_name = "PATH=VALUE", value_parser = assignment)]
    pub(crate) other_set: Vec<(String, String)>,
    /// Switch off a rule in the other run only; repeatable
    #[arg(long, value_name = "RULE", value_parser = rule, value_delimiter = ',')]
    pub(crate) other_without: Vec<Rule>,
    /// The output format: text or one JSON object
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
}

fn event(name: &str) -> Result<String, String> {
    let names = event_names().iter().copied();
    match names.clone().any(|known| known == name) {
        true => Ok(name.to_owned()),
        false => Err(match rcsim_scenario::nearest(name, names) {
            Some(near) => format!("there is no such event; did you mean {near}?"),
            None => "there is no such event; `rcsim list events` shows all".to_owned(),
        }),
    }
}
