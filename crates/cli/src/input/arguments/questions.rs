//! Arguments of the commands `new`, `learn`, `serve`, `explain` and `diff`.

use std::net::IpAddr;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use rcsim_protocol::Rule;
use rcsim_scenario::Span;

use super::values::{event, finding};
use super::{
    KnownWeaknessMode, ProgramArguments, ScenarioArguments, ServerArguments, ServerChoice, TableFormat,
    assignment, rule, seed, span,
};

pub(super) const EXPLAIN_EXAMPLES: &str = "\
Examples:
  rcsim explain found/failures/seed-17.json        explain the worst thing that happened
  rcsim explain my.json --seed 7 --finding L4
  rcsim explain my.json --lost-writes
  rcsim explain lessons/kill-a-master --event promoted --node n4     why was n4 promoted?
  rcsim explain lessons/kill-a-master --event promoted --node n5     why was n5 not promoted?";

pub(super) const DIFF_EXAMPLES: &str = "\
Examples:
  rcsim diff before.json after.json
  rcsim diff my.json --other-without data-age      compare runs with and without a safeguard
  rcsim diff my.json --server base/valkey-server --other-server patched/valkey-server
  rcsim diff my.json --other-set cluster.settings.cluster-node-timeout=2000";

pub(super) const LEARN_EXAMPLES: &str = "\
Examples:
  rcsim learn                                      list the lessons
  rcsim learn 3                                    take lesson 3, step by step
  rcsim learn 3 | less                             read lesson 3 as plain text, with the answers
  rcsim learn 5 --seed 7 --set cluster.settings.cluster-node-timeout=1s";

#[derive(Clone, Debug, Args)]
pub(crate) struct LearnArguments {
    /// The number of a lesson, or a scenario file that has lesson steps [default: list the lessons]
    pub(crate) lesson: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    /// The output format: text (interactive in a terminal) or Markdown
    #[arg(long, value_enum, default_value_t, requires = "lesson")]
    pub(crate) format: LessonFormat,
    /// Wait for answers even if standard input is not a terminal
    #[arg(long, requires = "lesson")]
    pub(crate) ask: bool,
}

pub(super) const LAB_EXAMPLES: &str = "\
Examples:
  rcsim lab                                        open three masters with two replicas each
  rcsim lab lessons/kill-a-master                  open any scenario
  rcsim lab my.json --port 0                       use any free port";

#[derive(Clone, Debug, Args)]
pub(crate) struct LabArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios` [default: three
    /// masters with two replicas each]
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    /// The port to listen on, at 127.0.0.1; 0 picks a free port
    #[arg(long, default_value_t = 7080, value_name = "PORT")]
    pub(crate) port: u16,
    /// The URL of a hosted copy of the lab's HTML file. Links that you copy in the lab then point there, so that others
    /// can open them
    #[arg(long, value_name = "URL", value_parser = web_address)]
    pub(crate) share_url: Option<String>,
    /// Answer the requests of another `rcsim lab` on standard input
    #[arg(long, hide = true)]
    pub(crate) worker: bool,
}

pub(super) const GRADE_EXAMPLES: &str = "\
Examples:
  rcsim grade exercise.json ada.json bob.json          exits with 1 unless both are solutions
  rcsim grade exercise.json handed-in --format csv     a whole folder, for a gradebook
  rcsim grade 3 ada.json                               a built-in exercise";

#[derive(Clone, Debug, Args)]
pub(crate) struct GradeArguments {
    /// Your copy of the exercise, or the name or number of a built-in one
    pub(crate) exercise: String,
    /// Saved answers, files with a link of the lab, edited copies of the exercise, or folders of these
    #[arg(required = true)]
    pub(crate) answers: Vec<PathBuf>,
    /// The output format; each has one line for each answer
    #[arg(long, value_enum, default_value = "text")]
    pub(crate) format: GradeFormat,
}

/// The output format of grades.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum GradeFormat {
    #[value(name = "text")]
    Human,
    Json,
    Csv,
}

fn web_address(text: &str) -> Result<String, String> {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
    match rest.is_some_and(|rest| !rest.is_empty() && !rest.contains(char::is_whitespace)) {
        true => Ok(text.to_owned()),
        false => Err("give the full URL of the page, such as https://example.org/lab.html".to_owned()),
    }
}

pub(super) const SERVE_EXAMPLES: &str = "\
Examples:
  rcsim serve                                      serve six nodes on 127.0.0.1:7000 to 7005
  redis-cli -c -p 7000                             connect with any cluster client
  redis-cli -p 7006 RCSIM crash n1                 inject a fault through the control port
  rcsim serve my.json --port 30001 --speed 10      run ten times as fast as real time
  rcsim serve --port 0 --ports-file ports.json     for tests: pick free ports, and write them to a file";

#[derive(Clone, Debug, Args)]
pub(crate) struct ServeArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios` [default: three
    /// masters with a replica each]
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    /// The port of the first node; the other nodes use the next ports. 0 picks free ports. On macOS, AirPlay has 7000
    #[arg(long, default_value_t = 7000, value_name = "PORT")]
    pub(crate) port: u16,
    /// The local address that the nodes listen on. Anyone who can reach it can read data and inject faults
    #[arg(long, default_value = "127.0.0.1", value_name = "IP")]
    pub(crate) bind: IpAddr,
    /// The host, and the first port or all ports, to which the nodes send clients, for a container with mapped ports
    /// [default: the address of --bind; 127.0.0.1 for 0.0.0.0]
    #[arg(long, value_name = "HOST[:PORT,…]", conflicts_with = "bus")]
    pub(crate) announce: Option<rcsim_gateway::Announcement>,
    /// Virtual seconds per real second; 0: time passes only while a client waits for a reply
    #[arg(long, default_value_t = 1, value_name = "TIMES", value_parser = clap::value_parser!(u32).range(0..=10_000))]
    pub(crate) speed: u32,
    /// The start date of the nodes' clocks. `real`: this machine's date. `fixed`: always the same date, which makes
    /// runs alike. `machine`: like `real`, and keys expire by this machine's clock, however fast virtual time passes
    /// [default: real; fixed with --speed 0]
    #[arg(long, value_enum, value_name = "DATE")]
    pub(crate) date: Option<StartDate>,
    /// Write ports, roles and slots to this file as JSON, as soon as the cluster can be used
    #[arg(long, value_name = "FILE")]
    pub(crate) ports_file: Option<PathBuf>,
    /// Exit when standard input is closed. A test that holds the pipe then never leaves a cluster behind, even if it
    /// crashes
    #[arg(long)]
    pub(crate) until_eof: bool,
    /// Also open each node's cluster bus port (its port + 10000), so that real servers can MEET the nodes, vote with
    /// them and replicate them
    #[arg(long)]
    pub(crate) bus: bool,
    /// The output format: text, or JSON lines (first the nodes, then the events, then the verdict)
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
    #[value(name = "text")]
    Human,
    Json,
}

/// The output format of a lesson.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum LessonFormat {
    #[default]
    #[value(name = "text")]
    Human,
    Markdown,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ExplainArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios`
    #[arg(required_unless_present = "words")]
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// End the run at this virtual time, such as 45s [default: the scenario's `until`]
    #[arg(long, value_name = "TIME", value_parser = span)]
    pub(crate) until: Option<Span>,
    /// The failure to explain, by its code from the report, such as S11 or 'L4 as EL-05' [default: the most serious
    /// failure; if there is none, the worst harm, or else the last promotion]
    #[arg(long, value_name = "ID", value_parser = finding, conflicts_with = "event")]
    pub(crate) finding: Option<String>,
    /// Explain how acknowledged writes were lost
    #[arg(long, conflicts_with_all = ["event", "finding"])]
    pub(crate) lost_writes: bool,
    /// Explain the last event with this name, or why it never happened; see `rcsim list events`
    #[arg(long, value_name = "NAME", value_parser = event)]
    pub(crate) event: Option<String>,
    /// With --event: only consider events on this node
    #[arg(long, value_name = "NAME", requires = "event")]
    pub(crate) node: Option<String>,
    /// With --event: only consider events up to this virtual time
    #[arg(long, value_name = "TIME", value_parser = span, requires = "event")]
    pub(crate) at: Option<Span>,
    /// The most reruns in the search for the cause, each without some faults or with another seed [default: by the size of the run]
    #[arg(long, value_name = "N", conflicts_with = "event")]
    pub(crate) reruns: Option<usize>,
    /// The output format: text or one JSON object
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
    /// Whether known weaknesses of real servers fail a run
    #[arg(long, value_enum, default_value_t, value_name = "ANSWER")]
    pub(crate) known_weaknesses: KnownWeaknessMode,
    #[command(flatten)]
    pub(crate) program: ProgramArguments,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct DiffArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios`
    pub(crate) scenario: String,
    /// The scenario of the second run [default: the same scenario]
    pub(crate) other: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// End both runs at this virtual time, such as 45s [default: the scenario's `until`]
    #[arg(long, value_name = "TIME", value_parser = span)]
    pub(crate) until: Option<Span>,
    /// Like --server, but for the second run only; repeatable
    #[arg(long = "other-server", value_name = "[NODES=]PATH", value_parser = ServerChoice::parse)]
    pub(crate) other_servers: Vec<ServerChoice>,
    /// The seed of the second run
    #[arg(long, value_name = "SEED", value_parser = seed)]
    pub(crate) other_seed: Option<u64>,
    /// Like --set, but for the second run only; repeatable
    #[arg(long, value_name = "PATH=VALUE", value_parser = assignment)]
    pub(crate) other_set: Vec<(String, String)>,
    /// Switch off this safeguard (see `rcsim rules`) in the second run only; repeatable
    #[arg(long, value_name = "SAFEGUARD", value_parser = rule, value_delimiter = ',')]
    pub(crate) other_without: Vec<Rule>,
    /// The output format: text or one JSON object
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
}

/// The questions that have a template.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Question {
    /// How long is the cluster down when a master dies, and what is lost?
    Failover,
    /// In which order should the nodes restart?
    #[value(alias = "rolling-restart")]
    Rollout,
    /// Does the cluster survive the loss of a zone?
    #[value(aliases = ["zones", "zone-loss"])]
    Zone,
    /// Which cluster-node-timeout should I choose?
    #[value(aliases = ["timeout", "node timeout", "node_timeout", "cluster-node-timeout"])]
    NodeTimeout,
    /// Can I upgrade without an outage?
    Upgrade,
    /// How large must my backlog and output buffers be?
    #[value(alias = "backlog")]
    Buffers,
    /// How long will the reshard take?
    #[value(alias = "rebalance")]
    Reshard,
}
