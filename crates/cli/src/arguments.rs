//! The command line arguments and their help. The doc comments are the help texts. `-h` is short; `--help` starts
//! with examples.

mod catalogues;
mod imports;
mod model_check;
mod questions;
mod servers;
mod sweeps;

use std::path::PathBuf;

use clap::{ArgAction, Args, Parser, Subcommand, ValueEnum};
use rcsim_protocol::Rule;
use rcsim_runner::KnownWeaknesses;
use rcsim_scenario::Span;

pub(crate) use catalogues::{BugsArguments, Catalogue, ListArguments, RulesArguments, TableFormat};
pub(crate) use imports::{FuzzerArguments, ImportKind, LogsArguments, LogsFormat, NodesArguments};
pub(crate) use model_check::ModelCheckArguments;
pub(crate) use questions::{
    DiffArguments, ExplainArguments, LabArguments, LearnArguments, LessonFormat, ServeArguments, ServeFormat,
    StartDate,
};
pub(crate) use servers::{ServerArguments, ServerChoice};
pub(crate) use sweeps::{
    AblateArguments, AblateFormat, CompareArguments, ExploreArguments, ExploreFormat, MergeArguments,
    PinArguments, ShrinkArguments,
};

const EXAMPLES: &str = "\
Examples:
  rcsim                                            a cluster is created, and a master of it killed
  rcsim learn                                      how Redis Cluster works, lesson by lesson
  rcsim lab                                        a live cluster in your browser: break it, ask why
  rcsim run lessons/hello -v                       an embedded scenario, with details
  rcsim run my.json --seed 0x51ed_270b             another seed, another run
  rcsim run my.json --set cluster.settings.cluster-node-timeout=2000
  rcsim run my.json --format json | jq .verdict    one object for programs
  rcsim explore library/nemesis-3+3 --seeds 1000   a thousand seeds on all cores
  rcsim run my.json --server ./valkey-server       real server binaries in virtual time, not the model
  rcsim shrink my.json --seed 7 --out small.json   a small scenario that shows the same
  rcsim explain small.json                         how it came about, step by step
  rcsim serve                                      a cluster for your own client, on port 7000 and up
  redis-cli CLUSTER NODES | rcsim doctor -         what is wrong with my cluster, and what helps?
  rcsim import logs n1.log n2.log n3.log           what happened last night?
  rcsim plan my.json --seed 7 > plan.json          the faults that seed 7 draws, as a scenario
  rcsim run docker-compose.yml                     the cluster of a compose file
  rcsim run cluster-chaos.yaml                     a scenario file of valkey-fuzzer
  rcsim check scenarios                            are all these files well formed?
  rcsim list events --explain vote-denied          what does this name mean?";

const RUN_EXAMPLES: &str = "\
Examples:
  rcsim run                                        the default scenario, lessons/first-cluster
  rcsim run lessons/hello --seed 7
  rcsim run my.json --trace trace.ndjson           every event into a file
  rcsim run my.json --trace run.pftrace            a timeline for https://ui.perfetto.dev
  rcsim run my.json --trace run.pcapng             all network packets, for Wireshark
  rcsim run my.json --history history.edn          what clients saw, for other checkers
  rcsim run lessons/kill-a-master --html run.html  the run as a page, to be leafed through
  rcsim run my.json --twice                        is the same input the same run?
  rcsim run my.json --server redis-server          real server binaries in virtual time, not the model
  rcsim run my.json --server n1=./valkey-server    one binary among models
  rcsim run my.json --server redis-server --logs logs --debug-at 20s";

const CLI_EXAMPLES: &str = "\
Examples:
  rcsim cli lessons/hello -- --cluster check n1
  rcsim cli my.json --at 30s -- -h n4 CLUSTER NODES
  rcsim cli my.json --at 30s -- --cluster reshard n1 --cluster-from {id-of:n1} --cluster-to {id-of:n2} \
--cluster-slots 10 --cluster-yes";

const CLI_EXIT_CODES: &str = "\
Exit codes: that of redis-cli; 2 usage or scenario error, 6 it did not end in time, 70 a bug in rcsim.";

const EXIT_CODES: &str = "\
Exit codes: 0 all held, 1 violated, 2 usage or scenario error, 3 not recovered in time, 4 not deterministic, \
5 vacuous, 6 budget spent, 70 a bug in rcsim.";

/// Simulates Redis Cluster 7.0.15 deterministically, and injects faults
#[derive(Debug, Parser)]
#[command(name = "rcsim", version, before_long_help = EXAMPLES, after_help = EXIT_CODES)]
pub(crate) struct Arguments {
    /// When to use colour; auto respects NO_COLOR and CLICOLOR_FORCE
    #[arg(long, global = true, value_enum, default_value_t, value_name = "WHEN")]
    pub(crate) color: ColorMode,
    /// Show more details; twice: show everything
    #[arg(short, long, global = true, action = ArgAction::Count)]
    pub(crate) verbose: u8,
    /// Only show findings, missed expectations and the verdict
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Without a command, the default scenario is run
    #[command(subcommand)]
    pub(crate) command: Option<CliCommand>,
}

/// When to use colour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum ColorMode {
    #[default]
    Auto,
    Always,
    Never,
}

#[derive(Debug, Subcommand)]
pub(crate) enum CliCommand {
    /// Run a scenario and judge it
    #[command(before_long_help = RUN_EXAMPLES, after_help = EXIT_CODES)]
    Run(RunArguments),
    /// Run a scenario with many seeds in parallel, and group the findings
    #[command(before_long_help = sweeps::EXPLORE_EXAMPLES, after_help = sweeps::EXPLORE_EXIT_CODES)]
    Explore(ExploreArguments),
    /// Shrink a scenario that shows a finding
    #[command(before_long_help = sweeps::SHRINK_EXAMPLES, after_help = sweeps::SHRINK_EXIT_CODES)]
    Shrink(ShrinkArguments),
    /// Add a scenario that shows a finding to a folder of regression tests
    Pin(PinArguments),
    /// Learn how Redis Cluster works, step by step
    #[command(before_long_help = questions::LEARN_EXAMPLES)]
    Learn(LearnArguments),
    /// Watch a live cluster in the browser, and break it there
    #[command(before_long_help = questions::LAB_EXAMPLES)]
    Lab(LabArguments),
    /// Make a simulated cluster available to real clients, on ports of this machine
    #[command(before_long_help = questions::SERVE_EXAMPLES)]
    Serve(ServeArguments),
    /// Explain why an invariant was violated, or why something happened or did not happen
    #[command(before_long_help = questions::EXPLAIN_EXAMPLES)]
    Explain(ExplainArguments),
    /// Compare two runs: show the first difference and its effects
    #[command(before_long_help = questions::DIFF_EXAMPLES)]
    Diff(DiffArguments),
    /// Compare settings or versions: the same seeds with each of them, side by side
    #[command(before_long_help = sweeps::COMPARE_EXAMPLES, after_help = sweeps::COMPARE_EXIT_CODES)]
    Compare(CompareArguments),
    /// Merge the parts of a sweep or of a comparison
    #[command(after_help = sweeps::EXPLORE_EXIT_CODES)]
    Merge(MergeArguments),
    /// Validate scenario files without running them
    Check(CheckArguments),
    /// Print the random faults for a seed, as a scenario with explicit faults
    Plan(PlanArguments),
    /// Run a scenario up to a given time, and execute redis-cli there
    #[command(before_long_help = CLI_EXAMPLES, after_help = CLI_EXIT_CODES)]
    Cli(CallArguments),
    /// Show what breaks if a rule of the protocol is switched off
    #[command(before_long_help = sweeps::ABLATE_EXAMPLES)]
    Ablate(AblateArguments),
    /// Check the safety of a small election in every reachable state
    #[command(before_long_help = model_check::EXAMPLES, after_help = model_check::EXIT_CODES)]
    ModelCheck(ModelCheckArguments),
    /// Print the rules of the protocol that can be switched off
    Rules(RulesArguments),
    /// Print a list: scenarios, events, faults, invariants or settings
    List(ListArguments),
    /// Print the known bugs of Redis Cluster: whether 7.0.15 has them, and the scenario for each
    #[command(before_long_help = catalogues::BUGS_EXAMPLES)]
    Bugs(BugsArguments),
    /// Convert a file of another tool to a scenario
    Import {
        /// The kind of file
        #[command(subcommand)]
        what: ImportKind,
    },
    /// Print the JSON Schema of scenarios
    Schema,
    /// Say what is wrong with a real cluster, from its CLUSTER NODES, and what helps
    #[command(after_long_help = DOCTOR_EXAMPLES)]
    Doctor(DoctorArguments),
    /// Measure the speed of simulated clusters on this machine
    Bench(BenchArguments),
    /// Print the completion script for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Print the manual page
    Man {
        /// Write the manual pages of all commands to this folder instead
        #[arg(long, value_name = "FOLDER")]
        out: Option<PathBuf>,
    },
}

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ScenarioArguments {
    /// The seed: decimal or 0x…, underscores allowed [default: the scenario's, else 1]
    #[arg(long, value_parser = seed, env = "RCSIM_SEED")]
    pub(crate) seed: Option<u64>,
    /// Override a value of the scenario, such as cluster.settings.cluster-node-timeout=2000; repeatable
    #[arg(long, value_name = "PATH=VALUE", value_parser = assignment)]
    pub(crate) set: Vec<(String, String)>,
    /// Switch off a rule in all nodes, such as one-vote-per-epoch (see `rcsim rules`); repeatable
    #[arg(long, value_name = "RULE", value_parser = rule, value_delimiter = ',')]
    pub(crate) without: Vec<Rule>,
    #[command(flatten)]
    pub(crate) compose: ComposeFileArguments,
}

/// Options for compose files.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ComposeFileArguments {
    /// A compose file, or another one to merge into it, as with `docker compose -f`; repeatable
    #[arg(short = 'f', long = "file", value_name = "FILE")]
    pub(crate) files: Vec<String>,
    /// Also start the compose services with this profile; repeatable
    #[arg(long, value_name = "NAME")]
    pub(crate) profile: Vec<String>,
    /// Create the cluster, for a compose file whose nodes are joined by hand
    #[arg(long)]
    pub(crate) create: bool,
    /// Keep the real passwords of a compose file, instead of placeholders that can be shared
    #[arg(long = "keep-passwords")]
    pub(crate) keeps_passwords: bool,
    /// The values of `--set` and `--vary` as `path=value`: a password among them is not replaced.
    #[arg(skip)]
    pub(crate) changes: Vec<String>,
    /// Simulate the cluster that has this service, if a compose file has several
    #[arg(long, value_name = "SERVICE")]
    pub(crate) cluster: Option<String>,
}

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct RunArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios`
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// End the run at this virtual time, such as 45s, instead of the end of the scenario
    #[arg(long, value_name = "TIME", value_parser = span)]
    pub(crate) until: Option<Span>,
    /// The output format: a story, one JSON object, one JSON object per event followed by the summary, or what
    /// continuous integration reads: a file of JUnit, or annotations of GitHub
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: RunFormat,
    /// Write the run to this file: for Perfetto if it ends in .pftrace, as a packet capture for Wireshark if it ends in
    /// .pcapng or .pcap, otherwise every event as a JSON line, followed by the summary; repeatable
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Vec<PathBuf>,
    /// Write all client operations to this file: as EDN for Jepsen if it ends in .edn, otherwise as JSON lines
    #[arg(long, value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,
    /// Write the run to this file as an interactive web page
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Run twice and compare the fingerprints
    #[arg(long)]
    pub(crate) twice: bool,
    /// Whether findings that real servers show as well count
    #[arg(long, value_enum, default_value_t, value_name = "ANSWER")]
    pub(crate) known_weaknesses: KnownWeaknessMode,
    /// Use only the kinds of faults that a sweep with --swarm would use for this seed
    #[arg(long)]
    pub(crate) swarm: bool,
    /// Write the log, nodes.conf and data files of each server binary to this new or empty folder
    #[arg(long, value_name = "FOLDER", requires = "choices")]
    pub(crate) logs: Option<PathBuf>,
    /// Stop at this virtual time, print a gdb command for each server binary, and wait for Enter
    #[arg(long, value_name = "TIME", value_parser = span, requires = "choices")]
    pub(crate) debug_at: Option<Span>,
}

/// How to treat findings that are known weaknesses of real servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum KnownWeaknessMode {
    /// They are listed and do not count
    #[default]
    Allow,
    /// They count, unless the scenario allows them
    Fail,
}

impl From<KnownWeaknessMode> for KnownWeaknesses {
    fn from(known: KnownWeaknessMode) -> KnownWeaknesses {
        match known {
            KnownWeaknessMode::Allow => KnownWeaknesses::Allow,
            KnownWeaknessMode::Fail => KnownWeaknesses::Fail,
        }
    }
}

/// The output format of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum RunFormat {
    #[default]
    Human,
    Json,
    Ndjson,
    Junit,
    Github,
}

/// The output format of a validation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum CheckFormat {
    #[default]
    Human,
    Junit,
    Github,
}

const DOCTOR_EXAMPLES: &str = "\
Examples:
  redis-cli CLUSTER NODES | rcsim doctor -                 from one node's table
  rcsim doctor --collect > collect.sh                      a script that asks all nodes
  sh collect.sh redis-cli -h 10.0.0.1 | rcsim doctor -     a surer answer, from its output";

#[derive(Clone, Debug, Args)]
pub(crate) struct DoctorArguments {
    /// Output of the collect script, CLUSTER NODES, CLUSTER SHARDS or `redis-cli --cluster check`, or nodes.conf; `-` for
    /// standard input
    #[arg(required_unless_present = "collect")]
    pub(crate) files: Vec<String>,
    /// Print a read-only shell script that gathers the input from all nodes with your own redis-cli
    #[arg(long, conflicts_with = "files")]
    pub(crate) collect: bool,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ComposeArguments {
    /// The compose file, or its folder [default: the files of -f or COMPOSE_FILE, or else this folder]
    pub(crate) file: Option<String>,
    /// Write the scenario to this file instead of printing it
    #[arg(short, long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) compose: ComposeFileArguments,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct CheckArguments {
    /// Files, or folders with .json files
    #[arg(required_unless_present = "explain")]
    pub(crate) paths: Vec<PathBuf>,
    /// The output format: the result of each file, a file of JUnit, or annotations of GitHub
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: CheckFormat,
    /// Say what a code such as RC0101 means, or what `all` of them do
    #[arg(long, value_name = "CODE")]
    pub(crate) explain: Option<String>,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct PlanArguments {
    /// A file, `-` for standard input, or a name from `rcsim list scenarios`
    pub(crate) scenario: String,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    /// Use only the kinds of faults that a sweep with --swarm would use for this seed
    #[arg(long)]
    pub(crate) swarm: bool,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct CallArguments {
    /// A file, `-` for standard input, or a name from `rcsim list scenarios`
    pub(crate) scenario: String,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// The virtual time at which to run redis-cli [default: the end of the scenario]
    #[arg(long, value_name = "TIME", value_parser = span)]
    pub(crate) at: Option<Span>,
    /// The time limit for redis-cli, in virtual time
    #[arg(long, value_name = "TIME", value_parser = span, default_value = "1h")]
    pub(crate) limit: Span,
    /// The arguments of redis-cli; node names are host names, {id-of:n1} is a node id
    #[arg(required = true, last = true, value_name = "ARGUMENT")]
    pub(crate) words: Vec<String>,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct BenchArguments {
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// Sizes of the clusters, in nodes [default: 6,50,200,1000; with --server 6,30; with clients 6]
    #[arg(long, value_delimiter = ',', value_parser = clap::value_parser!(u32).range(1..=4000))]
    pub(crate) nodes: Option<Vec<u32>>,
    /// Add this many clients, each with 64 operations in progress
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub(crate) clients: Option<u32>,
    /// Virtual seconds for each size [default: fewer for larger clusters]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) seconds: Option<u32>,
    /// The seed
    #[arg(long, value_parser = seed, default_value = "1")]
    pub(crate) seed: u64,
}

fn seed(text: &str) -> Result<u64, String> {
    let digits = text.replace('_', "");
    let number = match digits.strip_prefix("0x").or_else(|| digits.strip_prefix("0X")) {
        Some(hex) if !hex.starts_with('+') => u64::from_str_radix(hex, 16),
        _ if digits.starts_with('+') => "".parse(),
        _ => digits.parse(),
    };
    number
        .map_err(|_| "a seed is a number of 64 bits, decimal or with 0x, such as 7 or 0x51ed_270b".to_owned())
}

fn rule(name: &str) -> Result<Rule, String> {
    let unknown = || {
        let unknown = rcsim_scenario::unknown_rule(name);
        format!("{}; {}", unknown.message, unknown.help)
    };
    Rule::named(name).ok_or_else(unknown)
}

fn assignment(text: &str) -> Result<(String, String), String> {
    let (path, value) = text.split_once('=').ok_or("it is a path, = and a value, such as until=90s")?;
    Ok((path.to_owned(), value.to_owned()))
}

/// Parses a duration as in a scenario. Minutes may also be written as `m`, as in other tools.
fn span(text: &str) -> Result<Span, String> {
    let text = text.strip_suffix('m').map_or_else(|| text.to_owned(), |minutes| format!("{minutes}min"));
    text.parse().and_then(rcsim_scenario::limited_duration).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_is_well_formed() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn seeds_are_decimal_or_hexadecimal_with_underscores() {
        assert_eq!(seed("1_000"), Ok(1000));
        assert_eq!(seed("0x51ed_270b"), Ok(0x51ed_270b));
        assert_eq!(seed("18446744073709551615"), Ok(u64::MAX));
        for text in ["", "-1", "+1", "0x", "0x+1", "18446744073709551616", "seven"] {
            assert!(seed(text).is_err(), "{text}");
        }
    }

    #[test]
    fn ten_minutes_may_be_typed_in_two_ways() {
        assert_eq!((span("10m"), span("10min")), (Ok(Span::from_secs(600)), Ok(Span::from_secs(600))));
        assert_eq!(span("10ms"), Ok(Span::from_millis(10)));
        assert!(span("m").is_err());
    }

    #[test]
    fn nothing_typed_means_the_default_run() {
        let arguments = Arguments::try_parse_from(["rcsim"]).expect("no arguments are fine");
        assert!(arguments.command.is_none());
    }

    #[test]
    fn options_may_stand_behind_the_command_and_values_may_contain_equal_signs() {
        let typed = ["rcsim", "run", "x.json", "--set", "a.b=c=d", "-vv", "--until", "45s"];
        let arguments = Arguments::try_parse_from(typed).expect("a legal command line");
        assert_eq!(arguments.verbose, 2);
        let Some(CliCommand::Run(run)) = arguments.command else { panic!("run was typed") };
        assert_eq!(run.common.set, [("a.b".to_owned(), "c=d".to_owned())]);
        assert_eq!(run.until, Some(Span::from_secs(45)));
    }
}
