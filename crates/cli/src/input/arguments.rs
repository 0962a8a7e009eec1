//! The command line arguments and their help. The doc comments are the help texts. `-h` is short; `--help` adds
//! examples.

mod catalogues;
mod headings;
mod help;
mod hints;
mod imports;
mod model_check;
mod programs;
mod questions;
mod review;
mod scenario_output;
mod servers;
mod sweeps;
mod test;
mod test_client;
mod values;
mod zones;

use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{ArgAction, Args, Parser, Subcommand, ValueEnum};
use rcsim_protocol::Rule;
use rcsim_runner::{BenchFault, KnownWeaknesses};
use rcsim_scenario::Span;

pub(crate) use catalogues::{
    BugsArguments, Catalogue, ListArguments, LookupArguments, RulesArguments, TableFormat,
};
pub(crate) use help::parse;
pub(crate) use imports::{FuzzerArguments, ImportKind, LogsArguments, LogsFormat, NodesArguments};
pub(crate) use model_check::ModelCheckArguments;
pub(crate) use programs::ProgramArguments;
pub(crate) use questions::{
    DiffArguments, ExplainArguments, GradeArguments, GradeFormat, LabArguments, LearnArguments, LessonFormat,
    Question, ServeArguments, ServeFormat, StartDate,
};
pub(crate) use review::ReviewArguments;
pub(crate) use scenario_output::ScenarioOutput;
pub(crate) use servers::{BuildArguments, ServerArguments, ServerChoice};
pub(crate) use sweeps::{
    AblateArguments, AblateFormat, CompareArguments, ExploreArguments, ExploreFormat, MergeArguments,
    PinArguments, ShrinkArguments,
};
pub(crate) use test::TestArguments;
pub(crate) use test_client::{DEFAULT_LIMIT, TestClientArguments, TestClientFormat};
pub(crate) use values::listed_values;
use values::{assignment, rule, seed, span, whole_seconds};
pub(crate) use zones::ZoneArguments;

const EXAMPLES: &str = "\
Examples:
  rcsim new failover                      write a scenario, failover.json
  rcsim explore failover.json --seeds 20  test it with many seeds
  rcsim run failover.json --seed 7        repeat the run of one seed
  rcsim learn 5                           follow an election, step by step
  rcsim lab                               break a live cluster in your browser
  rcsim test -- pytest                    find failover bugs with the tests that you have
  rcsim lookup L4                         explain a code from a report";

const RUN_EXAMPLES: &str = "\
Examples:
  rcsim run                                        run the default scenario, lessons/first-cluster
  rcsim run lessons/hello --seed 7
  rcsim run my.json --trace trace.ndjson           write every event to a file
  rcsim run my.json --trace run.pftrace            write a timeline for https://ui.perfetto.dev
  rcsim run my.json --trace run.pcapng             capture all network packets for Wireshark
  rcsim run my.json --history history.edn          write the client history for other checkers
  rcsim run lessons/kill-a-master --html run.html  save the run as an interactive web page
  rcsim run my.json -- python3 worker.py n1:6379   run your application in virtual time
  rcsim run my.json --twice                        check that the run is deterministic
  rcsim run my.json --server redis-server          run a real server binary in virtual time
  rcsim run my.json --server n1=./valkey-server    run a real binary on n1, and simulate the others
  rcsim run my.json --server redis-server --logs logs --debug-at 20s";

const CLI_EXAMPLES: &str = "\
Examples:
  rcsim cli lessons/hello -- --cluster check n1
  rcsim cli my.json --at 30s -- -h n4 CLUSTER NODES
  rcsim cli my.json --at 30s -- --cluster reshard n1 --cluster-from {id-of:n1} --cluster-to {id-of:n2} \
--cluster-slots 10 --cluster-yes";

const CLI_EXIT_CODES: &str = "\
Exit codes: the exit code of redis-cli; 2 invalid arguments or scenario; 6 redis-cli did not finish in time;
70 a bug in rcsim.";

const EXIT_CODES: &str = "\
Exit codes: 0 passed; 1 an invariant or expectation was violated; 2 invalid arguments or scenario;
3 the cluster did not recover in time; 4 two runs of the same input differed; 5 inconclusive;
6 a time or event limit ended the run early; 70 a bug in rcsim.
`rcsim lookup 5` explains an exit code.";

const ABOUT: &str = "\
rcsim simulates Redis Cluster and Valkey in one process, breaks the cluster, and tells you how long it
was down, which writes were lost, and why. Use it to test failover under random faults, to repeat a bug
from its seed, and to teach gossip and elections. Property tests in Rust use the crate `rcsim`.
Without a command, it runs a demo: six nodes form a cluster, and one master crashes.";

#[derive(Debug, Parser)]
#[command(name = "rcsim", version, about = ABOUT, before_long_help = EXAMPLES, after_help = EXIT_CODES)]
pub(crate) struct Arguments {
    /// When to use colour; auto respects NO_COLOR and CLICOLOR_FORCE
    #[arg(long, global = true, value_enum, default_value_t, value_name = "WHEN")]
    pub(crate) color: ColorMode,
    /// Show more details; -vv shows everything
    #[arg(short, long, global = true, action = ArgAction::Count)]
    pub(crate) verbose: u8,
    /// Only show problems and the verdict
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
    /// Run a scenario: print what happens, and check the invariants
    #[command(before_long_help = RUN_EXAMPLES, after_help = EXIT_CODES)]
    Run(RunArguments),
    /// Find failover bugs in your application: try each fault at each kind of its requests
    #[command(before_long_help = test::EXAMPLES, after_help = test::EXIT_CODES)]
    Test(TestArguments),
    /// Run a scenario with many seeds in parallel, and group the failures
    #[command(before_long_help = sweeps::EXPLORE_EXAMPLES, after_help = sweeps::EXPLORE_EXIT_CODES)]
    Explore(ExploreArguments),
    /// Reduce a failing scenario to a small one that fails in the same way
    #[command(before_long_help = sweeps::SHRINK_EXAMPLES, after_help = sweeps::SHRINK_EXIT_CODES)]
    Shrink(ShrinkArguments),
    /// Save a scenario that violates an invariant as a test that expects this violation
    Pin(PinArguments),
    /// Learn how Redis Cluster works, step by step
    #[command(before_long_help = questions::LEARN_EXAMPLES)]
    Learn(LearnArguments),
    /// Watch a live cluster in the browser, and inject faults with the mouse
    #[command(before_long_help = questions::LAB_EXAMPLES)]
    Lab(LabArguments),
    /// Grade the answers to an exercise
    #[command(before_long_help = questions::GRADE_EXAMPLES)]
    Grade(GradeArguments),
    /// Serve a simulated cluster on local ports, so that real clients can connect
    #[command(before_long_help = questions::SERVE_EXAMPLES)]
    Serve(ServeArguments),
    /// Test a client library through failovers, slot moves and outages
    #[command(before_long_help = test_client::EXAMPLES, after_help = test_client::EXIT_CODES)]
    TestClient(TestClientArguments),
    /// Explain why a run failed, or why an event did or did not happen
    #[command(before_long_help = questions::EXPLAIN_EXAMPLES)]
    Explain(ExplainArguments),
    /// Show where two runs diverge; to choose between settings, use `compare`
    #[command(before_long_help = questions::DIFF_EXAMPLES)]
    Diff(DiffArguments),
    /// Choose between settings or versions, by running the same seeds with each
    #[command(before_long_help = sweeps::COMPARE_EXAMPLES, after_help = sweeps::COMPARE_EXIT_CODES)]
    Compare(CompareArguments),
    /// Merge the results of `explore`, `test` or `compare` that were split with --shard
    #[command(after_help = sweeps::EXPLORE_EXIT_CODES)]
    Merge(MergeArguments),
    /// Create a scenario from a template
    #[command(before_long_help = NEW_EXAMPLES)]
    New(NewArguments),
    /// Find mistakes in scenario files without running them; `run` and `explore` test them
    Check(CheckArguments),
    /// Print the random faults that one seed picks, as a scenario
    Plan(PlanArguments),
    /// Run a scenario up to a given time, then run redis-cli against the cluster
    #[command(before_long_help = CLI_EXAMPLES, after_help = CLI_EXIT_CODES)]
    Cli(CallArguments),
    /// Switch off a safeguard of the protocol, and show what breaks
    #[command(before_long_help = sweeps::ABLATE_EXAMPLES)]
    Ablate(AblateArguments),
    /// Visit every state of an election in a small, fixed cluster
    #[command(before_long_help = model_check::EXAMPLES, after_help = model_check::EXIT_CODES)]
    ModelCheck(ModelCheckArguments),
    /// List the safeguards of the protocol, which can be switched off
    Rules(RulesArguments),
    /// List the built-in scenarios, events, faults, invariants or settings
    List(ListArguments),
    /// Explain a code or a term in rcsim's output, such as S10 or epoch, or search for a text
    #[command(before_long_help = catalogues::LOOKUP_EXAMPLES)]
    Lookup(LookupArguments),
    /// List the known bugs of Redis Cluster and Valkey, and how to reproduce them
    #[command(before_long_help = catalogues::BUGS_EXAMPLES)]
    Bugs(BugsArguments),
    /// Turn server logs, CLUSTER NODES, a compose file or a fuzzer file into a scenario
    Import {
        /// The kind of file
        #[command(subcommand)]
        what: ImportKind,
    },
    /// Print the JSON Schema of scenarios
    Schema,
    /// Find what can go wrong with your cluster, from its redis.conf or CLUSTER NODES, and what to change
    #[command(after_long_help = review::EXAMPLES)]
    Review(ReviewArguments),
    /// Diagnose a real cluster from its CLUSTER NODES output, and suggest repairs
    #[command(after_long_help = DOCTOR_EXAMPLES)]
    Doctor(DoctorArguments),
    /// Measure the speed of simulated clusters on this machine
    Bench(BenchArguments),
    /// Print the completion script for a shell
    Completions {
        /// The shell to generate the script for
        shell: clap_complete::Shell,
    },
    /// Print the manual page
    Man {
        /// Write the manual pages of all commands to this folder instead
        #[arg(short, long, value_name = "FOLDER")]
        out: Option<PathBuf>,
    },
}

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ScenarioArguments {
    /// The seed for all randomness: decimal or 0x…, underscores allowed [default: the scenario's seed, or 1]
    #[arg(long, value_parser = seed, env = "RCSIM_SEED")]
    pub(crate) seed: Option<u64>,
    /// Override a value of the scenario, such as until=2min or cluster-node-timeout=2s; repeatable
    #[arg(long, value_name = "PATH=VALUE", value_parser = assignment)]
    pub(crate) set: Vec<(String, String)>,
    /// Switch off a safeguard on all nodes, such as one-vote-per-epoch (see `rcsim rules`); repeatable
    #[arg(long, value_name = "SAFEGUARD", value_parser = rule, value_delimiter = ',')]
    pub(crate) without: Vec<Rule>,
    /// Also generate scenarios that trigger this known bug of server binaries, such as silent-bitfield, or all;
    /// repeatable
    #[arg(long, value_name = "BUG", value_delimiter = ',')]
    pub(crate) include_bug: Vec<String>,
    #[command(flatten)]
    pub(crate) compose: ComposeFileArguments,
}

/// Options for compose files.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ComposeFileArguments {
    /// A compose file; repeat the option to merge several files, as with `docker compose -f`
    #[arg(short = 'f', long = "file", value_name = "FILE")]
    pub(crate) files: Vec<String>,
    /// Also start the compose services with this profile; repeatable
    #[arg(long, value_name = "NAME")]
    pub(crate) profile: Vec<String>,
    /// Create the cluster, if the compose file starts nodes but never joins them
    #[arg(long)]
    pub(crate) create: bool,
    /// Keep the real passwords of a scenario or a compose file, as `serve` and `cli` always do; otherwise they are
    /// replaced so that results can be shared
    #[arg(long = "keep-passwords")]
    pub(crate) keeps_passwords: bool,
    /// Whether the command keeps the real passwords in any case.
    #[arg(skip)]
    pub(crate) needs_passwords: bool,
    /// The variables of `--env`, if a program runs in real time beside the scenario.
    #[arg(skip)]
    pub(crate) real_time_variables: Option<Vec<String>>,
    /// Whether a program runs inside the simulation, which then also gets the servers without cluster mode.
    #[arg(skip)]
    pub(crate) needs_standalone_servers: bool,
    /// The values of `--set` and `--vary` as `path=value`: a password among them is not replaced.
    #[arg(skip)]
    pub(crate) changes: Vec<String>,
    /// If a compose file has several clusters, simulate the one that contains this service
    #[arg(long, value_name = "SERVICE")]
    pub(crate) cluster: Option<String>,
}

impl ComposeFileArguments {
    pub(crate) fn has_real_passwords(&self) -> bool {
        self.keeps_passwords || self.needs_passwords
    }
}

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct RunArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios`
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// End the run at this virtual time, such as 45s [default: the scenario's `until`]
    #[arg(long, value_name = "TIME", value_parser = span)]
    pub(crate) until: Option<Span>,
    /// The output format: text, one JSON object, one JSON line per event followed by the summary, a JUnit file, or
    /// GitHub annotations
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: RunFormat,
    /// Write a trace to this file; repeatable. The extension sets the format: .pftrace for Perfetto, .pcapng or .pcap
    /// for Wireshark, anything else for one JSON line per event followed by the summary
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Vec<PathBuf>,
    /// Write all client operations to this file: as EDN for Jepsen if it ends in .edn, otherwise as JSON lines, which
    /// have your program's requests too
    #[arg(long, value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,
    /// Print every request of your program with its reply, as text or with --format json
    #[arg(long)]
    pub(crate) requests: bool,
    /// Write the run to this file as an interactive web page
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Run twice, and check that both runs are identical
    #[arg(long)]
    pub(crate) twice: bool,
    /// Make the run inconclusive (exit code 5) if an invariant was not judged
    #[arg(long)]
    pub(crate) require_judged: bool,
    /// Whether known weaknesses of real servers fail the run
    #[arg(long, value_enum, default_value_t, value_name = "ANSWER")]
    pub(crate) known_weaknesses: KnownWeaknessMode,
    /// Use the same random subset of fault types that `rcsim explore --swarm` uses for this seed
    #[arg(long)]
    pub(crate) swarm: bool,
    /// Write the log, nodes.conf and data files of each server binary to this new or empty folder
    #[arg(long, value_name = "FOLDER", requires = "choices")]
    pub(crate) logs: Option<PathBuf>,
    /// Save the files that PROGRAM has written, such as junit.xml, in this folder
    #[arg(long, value_name = "FOLDER")]
    pub(crate) keep_files: Option<PathBuf>,
    /// Stop at this virtual time, print a gdb command for each server binary, and wait for Enter
    #[arg(long, value_name = "TIME", value_parser = span, requires = "choices")]
    pub(crate) debug_at: Option<Span>,
    #[command(flatten)]
    pub(crate) program: ProgramArguments,
}

/// How to treat findings that are known weaknesses of real servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum KnownWeaknessMode {
    /// Report known weaknesses, but do not fail the run
    #[default]
    Allow,
    /// Fail the run, unless the scenario allows that bug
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
    #[value(name = "text")]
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
    #[value(name = "text")]
    Human,
    Json,
    Junit,
    Github,
}

const NEW_EXAMPLES: &str = "\
Examples:
  rcsim new                                        list the questions
  rcsim new node-timeout                           write node-timeout.json
  rcsim new rollout my.json                        choose the name of the file";

#[derive(Clone, Debug, Args)]
pub(crate) struct NewArguments {
    /// The question [default: list them]
    #[arg(value_enum)]
    pub(crate) question: Option<Question>,
    /// The new file, or `-` for standard output. An existing file is never overwritten [default: QUESTION.json]
    pub(crate) file: Option<PathBuf>,
    /// The same as FILE
    #[arg(short, long, value_name = "FILE", conflicts_with = "file", requires = "question")]
    pub(crate) out: Option<PathBuf>,
}

const DOCTOR_EXAMPLES: &str = "\
Examples:
  redis-cli CLUSTER NODES | rcsim doctor -                 diagnose from one node's view
  rcsim doctor --collect > collect.sh                      get a script that queries all nodes
  sh collect.sh redis-cli -h 10.0.0.1 | rcsim doctor -     diagnose from all views: more reliable
  rcsim doctor cluster.txt --repair 2                      show the steps of the second repair";

#[derive(Clone, Debug, Args)]
pub(crate) struct DoctorArguments {
    /// Files with the output of the --collect script, CLUSTER NODES, CLUSTER SHARDS or `redis-cli --cluster check`, or
    /// a nodes.conf; `-` for standard input
    #[arg(required_unless_present = "collect")]
    pub(crate) files: Vec<String>,
    /// Print a read-only shell script that gathers the input from all nodes with your own redis-cli
    #[arg(long, conflicts_with = "files")]
    pub(crate) collect: bool,
    /// Show the checks, dangers and steps of this repair; the others have only their titles
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..), conflicts_with = "collect")]
    pub(crate) repair: Option<u16>,
    /// Show all repairs in full
    #[arg(long, conflicts_with_all = ["collect", "repair"])]
    pub(crate) all: bool,
    /// The output format: text, or one JSON object with all repairs
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ComposeArguments {
    /// The compose file, its folder, or `-` for standard input [default: the files of -f or COMPOSE_FILE, or else this folder]
    pub(crate) file: Option<String>,
    #[command(flatten)]
    pub(crate) out: ScenarioOutput,
    #[command(flatten)]
    pub(crate) compose: ComposeFileArguments,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct CheckArguments {
    /// Scenario or compose files, folders with .json files, `-` for standard input, or names from `rcsim list
    /// scenarios`
    #[arg(required = true)]
    pub(crate) paths: Vec<PathBuf>,
    /// The output format: one line per file, one JSON object, a JUnit file, or GitHub annotations
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: CheckFormat,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct PlanArguments {
    /// A file, `-` for standard input, or a name from `rcsim list scenarios`
    #[arg(required_unless_present = "words")]
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    /// Use the same random subset of fault types that `rcsim explore --swarm` uses for this seed
    #[arg(long)]
    pub(crate) swarm: bool,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// Draw only the settings that this binary knows too, as `rcsim explore --baseline` does
    #[arg(long, value_name = "PATH", value_parser = ServerChoice::parse_baseline, requires = "choices")]
    pub(crate) baseline: Option<ServerChoice>,
    #[command(flatten)]
    pub(crate) out: ScenarioOutput,
    #[command(flatten)]
    pub(crate) program: ProgramArguments,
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
    /// The arguments of redis-cli. Use node names as host names; {id-of:n1} is replaced by the node ID of n1
    #[arg(required = true, last = true, value_name = "ARGUMENT")]
    pub(crate) words: Vec<String>,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct BenchArguments {
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// The cluster sizes to measure, in nodes [default: 6,50,200,1000; with --server 6,30; with --clients 6; with --faults 200]
    #[arg(long, value_delimiter = ',', value_parser = clap::value_parser!(u32).range(1..=4000))]
    pub(crate) nodes: Option<Vec<u32>>,
    /// Add this many clients, each with 64 operations in progress
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub(crate) clients: Option<u32>,
    /// Measure only runs with these faults and all checkers, beside an idle one [default: all]
    #[arg(long, value_name = "FAULT", num_args = 0.., value_delimiter = ',', value_parser = bench_fault(), conflicts_with = "clients")]
    pub(crate) faults: Option<Vec<BenchFault>>,
    /// The virtual time to simulate for each size, such as 30 or 2min [default: fewer for larger clusters]
    #[arg(long, value_parser = whole_seconds)]
    pub(crate) seconds: Option<u32>,
    /// The seed for all randomness
    #[arg(long, value_parser = seed, default_value = "1")]
    pub(crate) seed: u64,
    /// The output format: tables, or one JSON line for each of their rows
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
}

fn bench_fault() -> impl TypedValueParser<Value = BenchFault> {
    PossibleValuesParser::new(BenchFault::ALL.map(BenchFault::name))
        .map(|name| BenchFault::ALL.into_iter().find(|it| it.name() == name).expect("a possible value"))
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
