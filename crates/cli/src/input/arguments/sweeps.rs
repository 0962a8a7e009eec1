//! Arguments of the commands that execute many runs.

use std::path::PathBuf;

use clap::builder::ArgPredicate;
use clap::{Args, ValueEnum};
use rcsim_explore::gate::SHRINK_RUNS;
use rcsim_explore::{Shard, cores};
use rcsim_protocol::Rule;
use rcsim_scenario::Span;

use super::ScenarioOutput;
use super::values::finding;
use super::{
    BuildArguments, KnownWeaknessMode, ProgramArguments, ScenarioArguments, ServerArguments, ServerChoice,
    TableFormat, assignment, rule, seed, span,
};

pub(super) const EXPLORE_EXAMPLES: &str = "\
Examples:
  rcsim explore library/nemesis-3+3 --seeds 1000
  rcsim explore my.json --budget 10m --seeds 1000000 --out found
  rcsim explore library/nemesis-3+3 --swarm        each seed uses only some fault types
  rcsim explore library/two-candidates-three-voters --exhaustive --depth 2
  rcsim explore my.json --server ./valkey-server   use a real binary; repeat this option with --resume
  rcsim explore --server ./patched --baseline ./base --seeds 100000 --budget 10m
  rcsim explore -- python3 worker.py n1:6379       test your application under random faults
  rcsim explore --resume found                     resume an interrupted search
  rcsim explore my.json --seeds 1000000 --shard 3/8 --out part-3
  rcsim merge part-* --out found                   merge the results of eight machines
  rcsim explore my.json --format json | jq '.findings[].signature'";

pub(super) const EXPLORE_EXIT_CODES: &str = "\
Exit codes: the exit code of the worst run; 6 if the --budget time ran out and no run failed;
70 if rcsim panicked in a run; 130 after Ctrl-C. With --baseline: 0 no regression, also if the
--budget time ran out; 1 a regression; 5 the patch changed no run; 6 undecided, such as a crash that
could not be confirmed.";

pub(super) const SHRINK_EXAMPLES: &str = "\
Examples:
  rcsim shrink found/failures/seed-17.json --out small.json
  rcsim shrink library/nemesis-3+3 --seed 17 --finding S11
  rcsim shrink found/failures/seed-17.json --server ./valkey-server
  rcsim shrink my.json --server ./patched --baseline ./base
  rcsim pin small.json --name EL-99-two-votes";

pub(super) const SHRINK_EXIT_CODES: &str = "\
Exit codes: 0 the scenario cannot be shrunk further, or --runs was reached; 2 invalid arguments or
scenario, or the run has no such finding; 130 after Ctrl-C, with the smallest scenario so far.";

pub(super) const ABLATE_EXAMPLES: &str = "\
Examples:
  rcsim ablate one-vote-per-epoch                  show what breaks without this safeguard
  rcsim ablate pfail-is-gossiped,gossip-grows      switch off two that back each other up
  rcsim ablate --mutations --format table          check that thirty deliberate bugs are detected
  rcsim ablate data-age --scenario my.json --seeds 200";

pub(super) const COMPARE_EXAMPLES: &str = "\
Examples:
  rcsim compare lessons/kill-a-master --vary cluster.version=redis-7.0,valkey-9.1
  rcsim compare my.json --vary cluster-node-timeout=1s,2s,5s --html compared.html
  rcsim compare my.json --vary cluster.version=redis-8,valkey-9.1 --out results.jsonl   can be resumed later
  rcsim compare my.json --vary server=base/valkey-server,patched/valkey-server          compare two builds
  rcsim compare my.json --vary server=model,redis-server                                check the model

To see where two single runs diverge, use `rcsim diff`.";

pub(super) const COMPARE_EXIT_CODES: &str = "\
Exit codes: 0 all runs finished, whether they passed or not; 2 invalid arguments or scenario;
130 after Ctrl-C, with a table of the finished runs.";

/// How much of the machine a command takes.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct Parallelism {
    /// The number of parallel runs [default: one for each core]
    #[arg(long, value_name = "J", value_parser = clap::value_parser!(u16).range(1..), env = "RCSIM_JOBS")]
    jobs: Option<u16>,
}

impl Parallelism {
    pub(crate) fn is_given(self) -> bool {
        self.jobs.is_some()
    }

    pub(crate) fn jobs(self) -> usize {
        self.jobs.map_or_else(cores, usize::from)
    }
}

#[derive(Clone, Debug, Args)]
pub(crate) struct CompareArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios`
    pub(crate) scenario: String,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// A scenario key and the values to compare, such as version=redis-7.0,valkey-9.1. Repeat the option to
    /// compare all combinations. To compare a server binary with the simulated server, write
    /// server=./valkey-server,model. With server.n1=… only the node n1 varies, and with server.valkey-9.1=… only the
    /// nodes of that version
    #[arg(long, value_name = "PATH=VALUE,VALUE", value_parser = assignment, required = true)]
    pub(crate) vary: Vec<(String, String)>,
    /// End all runs at this virtual time, such as 45s [default: the scenario's `until`]
    #[arg(long, value_name = "TIME", value_parser = span)]
    pub(crate) until: Option<Span>,
    /// The number of seeds for each combination, starting with --seed
    #[arg(long, value_name = "N", default_value = "100")]
    pub(crate) seeds: u64,
    #[command(flatten)]
    pub(crate) parallel: Parallelism,
    /// Run only this part of the seeds, such as 2/4; give each part its own --out file, and combine them with `rcsim merge`
    #[arg(long, value_name = "I/N")]
    pub(crate) shard: Option<Shard>,
    /// Save finished runs in this file; repeat the same command to resume
    #[arg(short, long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// Also write the comparison to this file as a web page with plots
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Whether known weaknesses of real servers fail a run
    #[arg(long, value_enum, default_value_t)]
    pub(crate) known_weaknesses: KnownWeaknessMode,
    /// The output format: text or one JSON object
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
    #[command(flatten)]
    pub(crate) program: ProgramArguments,
}

impl CompareArguments {
    /// The options of one combination: each varied value becomes a `--set` or a `--server`.
    pub(crate) fn of_variant(&self, values: &[(String, String)]) -> (ScenarioArguments, ServerArguments) {
        let mut common = self.common.clone();
        let mut servers = self.servers.clone();
        for (path, value) in values {
            match ServerChoice::of_varied(path, value) {
                None => common.set.push((path.clone(), value.clone())),
                Some(choice) if choice.is_model() => {}
                Some(choice) => servers.choices.push(choice),
            }
        }
        (common, servers)
    }
}

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ExploreArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios` [default:
    /// library/nemesis, which draws a new scenario for each seed]
    #[arg(conflicts_with = "resume")]
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// Test a patch: run each seed also on this unpatched binary, and fail only on what the --server binary adds
    #[arg(
        long,
        value_name = "PATH",
        value_parser = ServerChoice::parse_baseline,
        value_hint = clap::ValueHint::ExecutablePath,
        requires = "choices",
        conflicts_with_all = ["exhaustive", "known_weaknesses", "words", "allow_exec", "port"]
    )]
    pub(crate) baseline: Option<ServerChoice>,
    /// With --baseline: stop at the first confirmed regression
    #[arg(long, requires = "baseline")]
    pub(crate) fail_fast: bool,
    /// With --baseline: fail on any difference between the two builds, as for a refactoring
    #[arg(long, requires = "baseline", conflicts_with_all = ["resume", "exhaustive", "known_weaknesses", "words", "allow_exec", "port"])]
    pub(crate) require_same: bool,
    /// With --baseline: the number of smaller scenarios to try for each result; 0 switches shrinking off
    #[arg(long, value_name = "N", default_value_t = SHRINK_RUNS, requires = "baseline")]
    pub(crate) shrink_runs: u64,
    /// End all runs at this virtual time, such as 45s [default: the scenario's `until`]
    #[arg(long, value_name = "TIME", value_parser = span, conflicts_with_all = ["resume", "baseline", "exhaustive"])]
    pub(crate) until: Option<Span>,
    /// The number of seeds, starting with --seed; with PROGRAM the default is 20
    #[arg(long, value_name = "N", default_value = "1000", conflicts_with = "resume")]
    #[arg(default_value_if("words", ArgPredicate::IsPresent, "20"))]
    pub(crate) seeds: u64,
    #[command(flatten)]
    pub(crate) parallel: Parallelism,
    /// Start no more runs after this real time, such as 10m
    #[arg(long, value_name = "TIME", value_parser = span, env = "RCSIM_BUDGET")]
    pub(crate) budget: Option<Span>,
    /// Report which lines of this unified diff never ran in a --server that is built with --coverage; `-` is standard
    /// input
    #[arg(long, value_name = "FILE", conflicts_with = "exhaustive")]
    pub(crate) patch: Option<PathBuf>,
    /// Swarm testing: each seed uses a random subset of the scenario's random fault types
    #[arg(long, conflicts_with = "resume")]
    pub(crate) swarm: bool,
    /// Instead of trying seeds, try the possible message orders of one election systematically. To visit every state of
    /// a small, fixed cluster instead of running your scenario, use `rcsim model-check`
    #[arg(long, conflicts_with_all = ["seeds", "swarm", "shard", "resume", "words", "allow_exec", "port"])]
    pub(crate) exhaustive: bool,
    /// With --exhaustive: the maximum number of runs
    #[arg(long, value_name = "N", default_value = "100000", requires = "exhaustive")]
    pub(crate) runs: u64,
    /// With --exhaustive: the maximum number of disturbances in one run. A disturbance delays one message, timer or
    /// disk operation, or cuts the power of one host
    #[arg(long, value_name = "N", requires = "exhaustive")]
    pub(crate) depth: Option<usize>,
    /// Run only this part of the seeds, such as 2/4; `rcsim merge` merges the parts
    #[arg(long, value_name = "I/N", conflicts_with = "resume")]
    pub(crate) shard: Option<Shard>,
    /// Store results and failing scenarios in this folder
    #[arg(short, long, value_name = "FOLDER", conflicts_with = "resume")]
    pub(crate) out: Option<PathBuf>,
    /// With --out: if the folder has this sweep already, resume it; another sweep there is an error
    #[arg(long, requires = "out", conflicts_with_all = ["exhaustive", "resume"])]
    pub(crate) resume_if_same: bool,
    /// Resume the interrupted search whose results are in this folder
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["set", "without", "include_bug", "words", "port"])]
    pub(crate) resume: Option<PathBuf>,
    /// Also write the results to this file as a web page with plots
    #[arg(long, value_name = "FILE", conflicts_with = "exhaustive")]
    pub(crate) html: Option<PathBuf>,
    /// The output format: text, one JSON object, a JUnit file, or GitHub annotations
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: ExploreFormat,
    /// Whether known weaknesses of real servers fail a run
    #[arg(long, value_enum, default_value_t, value_name = "ANSWER", conflicts_with = "resume")]
    pub(crate) known_weaknesses: KnownWeaknessMode,
    /// Make a run inconclusive (exit code 5) if an invariant was not judged
    #[arg(long, conflicts_with = "resume")]
    pub(crate) require_judged: bool,
    #[command(flatten)]
    pub(crate) program: ProgramArguments,
}

impl ExploreArguments {
    pub(crate) fn builds(&self) -> BuildArguments {
        BuildArguments { servers: self.servers.clone(), baseline: self.baseline.clone() }
    }

    /// The scenario of a sweep: the one that is named, none if compose files are given, else the default.
    pub(crate) fn scenario_name(&self) -> Option<&str> {
        let default = (self.common.compose.files.is_empty() && self.program.words.is_empty())
            .then_some(crate::library::EVERYTHING);
        self.scenario.as_deref().or(default)
    }
}

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct MergeArguments {
    /// The results to merge: the --out folders of `rcsim explore` or `rcsim test`, or the --out files of `rcsim compare`
    #[arg(required = true, value_name = "PATH")]
    pub(crate) parts: Vec<PathBuf>,
    /// The destination of the merged results: a folder for `explore` and `test`, a file for `compare`
    #[arg(short, long, required = true, value_name = "PATH")]
    pub(crate) out: PathBuf,
    /// Also write the merged sweep to this file as a web page with plots
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// The --server that `rcsim explore` was given. The binary is not run; its path only appears in the printed
    /// commands
    #[arg(long = "server", value_name = "[NODES=]PATH", value_parser = ServerChoice::parse)]
    pub(crate) servers: Vec<ServerChoice>,
    /// The --baseline that `rcsim explore` was given; it is not run either
    #[arg(long, value_name = "PATH", value_parser = ServerChoice::parse_baseline, requires = "servers")]
    pub(crate) baseline: Option<ServerChoice>,
    /// The output format: text, one JSON object, a JUnit file, or GitHub annotations
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: ExploreFormat,
    /// For `rcsim test`: a file of accepted findings
    #[arg(long, value_name = "FILE")]
    pub(crate) expect: Option<PathBuf>,
    /// For `rcsim test`: fail only for these findings, and not for missing runs
    #[arg(long, value_name = "OUTCOMES", value_parser = super::test::fail_on())]
    pub(crate) fail_on: Option<rcsim_app_test::FailOn>,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ShrinkArguments {
    /// A scenario or compose file, `-` for standard input, or a name from `rcsim list scenarios`
    #[arg(required_unless_present = "words")]
    pub(crate) scenario: Option<String>,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// Keep what the --server binary adds to this unpatched binary, and only scenarios that this one passes
    #[arg(
        long,
        value_name = "PATH",
        value_parser = ServerChoice::parse_baseline,
        value_hint = clap::ValueHint::ExecutablePath,
        requires = "choices",
        conflicts_with_all = ["known_weaknesses", "words", "allow_exec", "port"]
    )]
    pub(crate) baseline: Option<ServerChoice>,
    /// The failure that the small scenario must keep, by its code from the report, such as S11 or 'L4 as EL-05'
    /// [default: the most serious failure]
    #[arg(long, value_name = "ID", value_parser = finding)]
    pub(crate) finding: Option<String>,
    /// Also remove nodes, settings and clients, and accept another cause of the failure
    #[arg(long, conflicts_with = "baseline")]
    pub(crate) any_mechanism: bool,
    /// Stop shrinking after this many runs
    #[arg(long, value_name = "N", default_value = "5000")]
    pub(crate) runs: u64,
    #[command(flatten)]
    pub(crate) out: ScenarioOutput,
    /// Whether known weaknesses of real servers fail a run
    #[arg(long, value_enum, default_value_t, value_name = "ANSWER")]
    pub(crate) known_weaknesses: KnownWeaknessMode,
    #[command(flatten)]
    pub(crate) program: ProgramArguments,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct PinArguments {
    /// A scenario file, `-` for standard input, or a name from `rcsim list scenarios`
    pub(crate) scenario: String,
    #[command(flatten)]
    pub(crate) common: ScenarioArguments,
    #[command(flatten)]
    pub(crate) servers: ServerArguments,
    /// The name of the new file, without extension
    #[arg(long, value_name = "NAME", value_parser = file_name)]
    pub(crate) name: String,
    /// The violated invariant that the regression test expects, by its code from the report, such as S11 [default: the
    /// most serious violation]
    #[arg(long, value_name = "ID", value_parser = finding)]
    pub(crate) finding: Option<String>,
    /// The folder to save the regression test in
    #[arg(long, value_name = "FOLDER", default_value = "scenarios/regressions")]
    pub(crate) folder: PathBuf,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct AblateArguments {
    /// The safeguard to switch off, or several to switch off together [default: each safeguard of `rcsim rules` in
    /// turn]
    #[arg(value_name = "SAFEGUARD[,..]", value_parser = rule, value_delimiter = ',')]
    pub(crate) rules: Vec<Rule>,
    /// Instead of safeguards, test thirty deliberate protocol bugs that the invariants must detect
    #[arg(long, conflicts_with = "rules")]
    pub(crate) mutations: bool,
    /// Switch off each safeguard in turn, and measure how soon random scenarios produce a failure. Named
    /// safeguards are then switched off one at a time, not together
    #[arg(long, conflicts_with_all = ["mutations", "seeds", "out"])]
    pub(crate) blind: bool,
    /// The processor time that --blind spends on each safeguard [default: 5s]
    #[arg(long, value_name = "TIME", value_parser = span, requires = "blind")]
    pub(crate) budget: Option<Span>,
    /// Use this scenario instead of the built-in one that is known to need the safeguard
    #[arg(long, value_name = "SCENARIO")]
    pub(crate) scenario: Option<String>,
    /// The first seed
    #[arg(long, value_parser = seed, default_value = "1")]
    pub(crate) seed: u64,
    /// The number of seeds to run with each safeguard switched off
    #[arg(long, value_name = "N", default_value = "10")]
    pub(crate) seeds: u64,
    #[command(flatten)]
    pub(crate) parallel: Parallelism,
    #[command(flatten)]
    pub(crate) out: ScenarioOutput,
    /// The output format: text, table rows, or one JSON object per safeguard
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: AblateFormat,
}

/// The output format of a sweep.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum ExploreFormat {
    #[default]
    #[value(name = "text")]
    Human,
    Json,
    Junit,
    Github,
}

/// The output format of an ablation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum AblateFormat {
    #[default]
    #[value(name = "text")]
    Human,
    Table,
    Json,
}

/// Parses a file name that consists only of letters, digits, dots and hyphens.
fn file_name(text: &str) -> Result<String, String> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.+".contains(&byte);
    match !text.is_empty() && !text.starts_with('.') && text.bytes().all(is_plain) {
        true => Ok(text.to_owned()),
        false => Err("a name may contain only letters, digits, -, _, + and ., and must not begin with a dot"
            .to_owned()),
    }
}
