//! `fidelity`: simulates the faults of the reference measurements, and compares the figures.
//!
//! | module | contents |
//! |---|---|
//! | `case` | the faults as scenarios, and the figures of one run |
//! | `group_commit` | writes that share an fsync |
//! | `traffic` | bus messages of a quiet cluster |
//! | `reference` | the measurements of real servers |
//! | `sample` | quantiles, and the distance of two samples |
//! | `comparison` | one line of the table with its pass mark |
//! | `versions` | failovers of later versions |
//! | `print` | the lines as a table or as JSON |
//!
//! The simulation does not use the reference.

mod case;
mod comparison;
mod group_commit;
mod print;
mod reference;
mod sample;
mod traffic;
mod versions;

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use rcsim_protocol::Version;
use rcsim_runner::Servers;

use crate::threads::map_on_threads;
use rcsim_scenario::Span;

use case::{FaultCase, Figures, MeasuredFault};
use comparison::{FigureComparison, Mark};
use reference::Reference;
use sample::Sample;
use traffic::Size;

/// Runs of one size and node timeout for the traffic: its rates hardly differ between seeds.
const TRAFFIC_SEEDS: u64 = 4;

/// The most runs of fifteen server binaries: each takes seconds, and no more than 14 were measured.
const LARGE_CLUSTER_SEEDS: u64 = 20;

/// Options of the comparison.
#[derive(Debug, Args)]
pub(crate) struct FidelityArguments {
    /// Runs of each fault
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// Threads [default: one per processor]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// Node timeouts of the crashes, in ms; 1000 and 5000 were measured
    #[arg(long, value_delimiter = ',', default_values_t = [1000, 5000],
          value_parser = clap::value_parser!(u64).range(1..=600_000))]
    timeouts: Vec<u64>,
    /// Only the failovers of later versions
    #[arg(long)]
    versions: bool,
    /// Only the figures that the manual states, failovers after a crash and bus traffic, and with its bounds
    #[arg(long, conflicts_with_all = ["versions", "seeds"])]
    quick: bool,
    /// Run this server binary in virtual time instead of the model, against the failovers measured with its version
    #[arg(long, value_name = "PATH", conflicts_with_all = ["versions", "quick"])]
    server: Option<PathBuf>,
    /// A table, or one JSON object
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

/// How the comparison is printed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
enum Format {
    #[default]
    Table,
    Json,
}

/// Compares, prints, and fails if a pass mark is missed.
pub(crate) fn fidelity(arguments: &FidelityArguments) -> Result<(), String> {
    if let Some(path) = &arguments.server {
        return tell(arguments, &compare_binary(arguments, path)?);
    }
    let model = &CaseRunner { arguments, servers: Servers::default() };
    if arguments.versions {
        return tell(arguments, &versions::compare_versions(model, |_| true)?);
    }
    let mut lines = Vec::new();
    for timeout in &arguments.timeouts {
        lines.extend(crashes(model, *timeout)?);
    }
    if arguments.quick {
        lines.extend(traffic(arguments)?);
        tell(arguments, &lines)?;
        return check_readme_medians(&lines);
    }
    lines.extend(slow_timers(model)?);
    lines.extend(pauses(model)?);
    lines.extend(traffic(arguments)?);
    lines.extend(partitions(model)?);
    lines.extend(manual_failovers(model)?);
    lines.extend(kills_under_load(model)?);
    lines.push(group_commit::compare()?);
    lines.extend(versions::compare_versions(model, |_| true)?);
    tell(arguments, &lines)
}

/// Compares the failovers of a binary with the measurements of its version.
fn compare_binary(arguments: &FidelityArguments, path: &Path) -> Result<Vec<FigureComparison>, String> {
    let binary = rcsim_processes::open(path).map_err(|error| error.to_string())?;
    let version = rcsim_runner::closest_version(&*binary);
    let runner = &CaseRunner { arguments, servers: Servers::default().on_all_nodes(binary) };
    let mut lines = Vec::new();
    if version == Version::Redis70 {
        for timeout in &arguments.timeouts {
            lines.extend(crashes(runner, *timeout)?);
        }
        lines.extend(pauses(runner)?);
    }
    lines.extend(versions::compare_versions(runner, |measured| measured == version)?);
    if lines.is_empty() {
        return Err(format!("no failovers were measured with the version of {}", path.display()));
    }
    Ok(lines)
}

fn tell(arguments: &FidelityArguments, lines: &[FigureComparison]) -> Result<(), String> {
    match arguments.format {
        Format::Table => print!("{}", print::table(lines)),
        Format::Json => println!("{}", print::json(lines, arguments.seeds)),
    }
    match lines.iter().filter(|line| line.missed()).count() {
        0 => Ok(()),
        missed => Err(format!("{missed} pass marks were missed")),
    }
}

/// Fails if a median differs by more than the manual states. Its bound for traffic is the pass mark itself.
fn check_readme_medians(lines: &[FigureComparison]) -> Result<(), String> {
    const FIGURES: [&str; 4] = ["pfail_first_ms", "fail_first_ms", "election_started_ms", "promoted_ms"];
    const TOLERANCE: f64 = 0.06;
    let is_off = |line: &&FigureComparison| {
        FIGURES.contains(&line.figure.as_str())
            && line.ratio().is_some_and(|ratio| (ratio - 1.0).abs() > TOLERANCE)
    };
    lines.iter().find(is_off).map_or(Ok(()), |line| {
        Err(format!("{}: {} differs by more than the 6 % that the manual states", line.title, line.figure))
    })
}

/// The stages of a failover after a fault, with what must hold of them.
const STAGES: [(&str, Mark); 7] = [
    ("pfail_first_ms", Mark::MedianAndShape),
    ("pfail_last_ms", Mark::None),
    ("fail_first_ms", Mark::MedianAndShape),
    ("fail_known_all_ms", Mark::Median),
    ("election_scheduled_ms", Mark::Median),
    ("election_started_ms", Mark::Median),
    ("promoted_ms", Mark::MedianAndShape),
];

/// Stages that the loopback device of the measurements distorts: compared with the runs in network namespaces only.
const DISTORTED_STAGES: [(&str, Mark); 2] =
    [("slots_reowned_all_ms", Mark::Median), ("state_ok_last_ms", Mark::Median)];

fn crashes(runner: &CaseRunner<'_>, node_timeout_ms: u64) -> Result<Vec<FigureComparison>, String> {
    let runs = runner.run_all_seeds(FaultCase::new(MeasuredFault::Kill9, node_timeout_ms))?;
    let title = format!("kill -9 of a master, NT {node_timeout_ms}");
    let nt = node_timeout_ms.to_string();
    let namespaces = Reference::read("failover_kill9_netns")?.only("node_timeout_ms", &nt);
    let mut lines = compare(&title, &STAGES, &runs, &lost_masters(&nt)?);
    lines.extend(compare(&title, &DISTORTED_STAGES, &runs, &namespaces));
    Ok(lines)
}

/// Up to the promotion it makes no difference whether the master was killed or stopped, so all runs are one sample: the
/// series of measurements differ more from each other than the simulation does from all of them.
fn lost_masters(node_timeout_ms: &str) -> Result<Reference, String> {
    let read = |name| Ok::<_, String>(Reference::read(name)?.only("node_timeout_ms", node_timeout_ms));
    Ok(read("failover_kill9")?.and(read("failover_kill9_netns")?).and(read("failover_sigstop")?))
}

/// A timer that runs once a second makes every stage late (LP-8).
fn slow_timers(runner: &CaseRunner<'_>) -> Result<Vec<FigureComparison>, String> {
    let figures =
        [("pfail_first_ms", Mark::Near), ("fail_first_ms", Mark::Near), ("promoted_ms", Mark::Near)];
    let runs = runner.run_all_seeds(FaultCase {
        hz: 1,
        start_together: true,
        ..FaultCase::new(MeasuredFault::Kill9, 1000)
    })?;
    let measured = Reference::read("failover_hz1")?;
    Ok(compare("kill -9 of a master, NT 1000, hz 1", &figures, &runs, &measured))
}

fn pauses(runner: &CaseRunner<'_>) -> Result<Vec<FigureComparison>, String> {
    let runs = runner.run_all_seeds(FaultCase::new(MeasuredFault::Sigstop, 1000))?;
    Ok(compare("SIGSTOP of a master, NT 1000", &STAGES, &runs, &lost_masters("1000")?))
}

fn partitions(runner: &CaseRunner<'_>) -> Result<Vec<FigureComparison>, String> {
    let figures = [
        ("min_pfail_first_ms", Mark::None),
        ("min_state_fail_ms", Mark::None),
        ("min_last_ok_ms", Mark::Range),
        ("min_acked_after_cut", Mark::Range),
        ("maj_pfail_first_ms", Mark::None),
        ("maj_fail_first_ms", Mark::None),
        ("promoted_ms", Mark::None),
        ("h_reconf_as_replica_ms", Mark::None),
        ("lost_acked_total", Mark::Range),
        // Writes under way at the cut: some tenths of a write at this latency, none over loopback.
        ("lost_acked_before_cut", Mark::None),
    ];
    let mut lines = Vec::new();
    for node_timeout_ms in [1000, 5000] {
        let measured = Reference::read("partition")?.only("node_timeout_ms", &node_timeout_ms.to_string());
        let heal = measured.sample("heal_ms");
        let [low, high] =
            [0.0, 1.0].map(|share| Span::from_millis(heal.quantile(share).unwrap_or(0.0) as u64));
        let fault = MeasuredFault::Partition(low, high);
        let runs = runner.run_all_seeds(FaultCase::new(fault, node_timeout_ms))?;
        let title = format!("a master cut off with its client, NT {node_timeout_ms}");
        lines.extend(compare(&title, &figures, &runs, &measured));
    }
    Ok(lines)
}

fn manual_failovers(runner: &CaseRunner<'_>) -> Result<Vec<FigureComparison>, String> {
    let figures = [
        ("promoted_ms", Mark::None),
        ("old_master_reconf_ms", Mark::None),
        ("owner_seen_all_ms", Mark::None),
        ("write_pause_ms", Mark::None),
        ("lost_acked", Mark::NoMore),
    ];
    let runs = runner.run_all_seeds(FaultCase::new(MeasuredFault::ManualFailover, 2000))?;
    let measured = Reference::read("manual_failover_netns")?.only("node_timeout_ms", "2000");
    Ok(compare("CLUSTER FAILOVER under 500 writes/s, NT 2000", &figures, &runs, &measured))
}

fn kills_under_load(runner: &CaseRunner<'_>) -> Result<Vec<FigureComparison>, String> {
    let figures =
        [("unavailable_ms", Mark::Range), ("promoted_ms", Mark::Range), ("lost_acked", Mark::NoMore)];
    let runs = runner.run_all_seeds(FaultCase::new(MeasuredFault::Kill9UnderLoad, 2000))?;
    let measured = Reference::read("data_loss_kill9")?.only("node_timeout_ms", "2000");
    Ok(compare("kill -9 of a master under 500 writes/s, NT 2000", &figures, &runs, &measured))
}

fn traffic(arguments: &FidelityArguments) -> Result<Vec<FigureComparison>, String> {
    let reference = Reference::read("message_rates")?;
    let mut lines = Vec::new();
    for size in Size::ALL {
        for node_timeout_ms in [1000, 5000, 15000] {
            let seeds = TRAFFIC_SEEDS.min(arguments.seeds);
            let rates = on_threads(arguments, seeds, |seed| size.messages_per_second(node_timeout_ms, seed));
            let rows = reference.only("nodes", &size.nodes.to_string());
            let rows = rows.only("masters", &size.masters.to_string());
            let measured = rows.only("node_timeout_ms", &node_timeout_ms.to_string()).sample("sent_per_s");
            lines.push(FigureComparison {
                title: "bus messages per node and second".to_owned(),
                figure: format!("{} nodes, NT {node_timeout_ms}", size.nodes),
                simulated: Sample::new(rates),
                measured,
                mark: Mark::Mean,
            });
        }
    }
    Ok(lines)
}

fn compare(
    title: &str,
    figures: &[(&'static str, Mark)],
    runs: &[Figures],
    measured: &Reference,
) -> Vec<FigureComparison> {
    let of_runs =
        |figure: &str| Sample::new(runs.iter().filter_map(|run| run.get(figure).copied()).collect());
    let line = |(figure, mark): &(&'static str, Mark)| FigureComparison {
        title: title.to_owned(),
        figure: (*figure).to_owned(),
        simulated: of_runs(figure),
        measured: if measured.len() == 0 { Sample::default() } else { measured.sample(figure) },
        mark: *mark,
    };
    figures.iter().map(line).collect()
}

/// Runs fault cases with the model or with a binary.
struct CaseRunner<'a> {
    arguments: &'a FidelityArguments,
    servers: Servers,
}

impl CaseRunner<'_> {
    fn run_all_seeds(&self, case: FaultCase) -> Result<Vec<Figures>, String> {
        let seeds = match case.fault {
            MeasuredFault::Kill9Twice if !self.servers.is_empty() => {
                self.arguments.seeds.min(LARGE_CLUSTER_SEEDS)
            }
            _ => self.arguments.seeds,
        };
        let runs = on_threads(self.arguments, seeds, |seed| case.run(seed, &self.servers));
        runs.into_iter().collect::<Result<_, _>>().map_err(|error| error.to_string())
    }
}

/// Calls a function with the seeds from 1 on, on several threads, and returns the results in the order of the seeds.
fn on_threads<T: Send>(arguments: &FidelityArguments, seeds: u64, work: impl Fn(u64) -> T + Sync) -> Vec<T> {
    map_on_threads(arguments.jobs, &(1..=seeds).collect::<Vec<_>>(), |seed| work(*seed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_readme_has_a_tighter_bound_than_the_pass_marks() {
        let line = |simulated: f64| FigureComparison {
            title: "a crash".to_owned(),
            figure: "promoted_ms".to_owned(),
            simulated: Sample::new(vec![simulated]),
            measured: Sample::new(vec![1000.0]),
            mark: Mark::Median,
        };
        assert_eq!(check_readme_medians(&[line(1050.0), line(950.0)]), Ok(()));
        assert!(!line(1070.0).missed() && check_readme_medians(&[line(1070.0)]).is_err());
    }
}
