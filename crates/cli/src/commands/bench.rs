//! `rcsim bench`: measures the speed of simulated clusters on this machine.

mod table;

use rcsim_observe::EventKind;
use rcsim_runner::{BenchCluster, BenchFault, BenchRun, Keep, Options, Servers};
use rcsim_scenario::{Action, Entry, Scenario, Span, Target, When};

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{BenchArguments, ScenarioArguments};
use crate::input::servers::OpenBinaries;
use crate::input::source;
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;
use crate::stopwatch::{Stopwatch, thread_time};
use table::Printer;

/// The default cluster sizes without clients, and with clients.
const QUIET: &[u32] = &[6, 50, 200, 1000];
const LOADED: &[u32] = &[6];
/// The default cluster sizes for server binaries without clients.
const QUIET_BINARIES: &[u32] = &[6, 30];
/// The default cluster size and virtual seconds for the model with faults.
const FAULTY: &[u32] = &[200];
const FAULTY_SECONDS: u32 = 25;
/// A server binary runs this many times fewer virtual seconds than the model by default.
const BINARY_SLOWDOWN: u32 = 10;
/// The scenarios whose complete runs are measured with server binaries, and the number of seeds of each.
const WHOLE_RUNS: [(&str, u64); 2] = [("lessons/kill-a-master", 5), ("library/nemesis-3+3", 5)];
/// The number of seeds of [`plain_failover`].
const FAILOVER_SEEDS: u64 = 20;
/// Duration of the warm-up of a cluster with clients, in ms, so that they have their slot maps and connections. It also
/// keeps the start of server binaries out of the measurement.
const WARM_UP_MS: u64 = 200;
/// A terminal shows this text while a row is measured.
const PROGRESS: &str = "measuring";

/// Measures a cluster of each size, with or without clients, and prints a line for each.
pub(crate) fn bench(arguments: &BenchArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if cfg!(debug_assertions) {
        terminal
            .note("this build is not optimised; for meaningful figures use `cargo run --release -- bench`");
    }
    let binaries = OpenBinaries::open(&arguments.servers)?;
    let servers = binaries.servers_for(&Scenario::named("bench"))?;
    let printer = Printer { terminal, format: arguments.format };
    if !servers.is_empty() {
        printer.text(&format!("{}\n", rcsim_explore::BinaryRecord::describe(&binaries.records())))?;
    }
    match (arguments.faults.as_deref(), arguments.clients) {
        (Some([]), _) => with_faults(arguments, &BenchFault::ALL, &servers, printer)?,
        (Some(faults), _) => with_faults(arguments, faults, &servers, printer)?,
        (None, Some(clients)) => under_load(arguments, &servers, clients, printer)?,
        (None, None) => {
            quiet(arguments, &servers, printer)?;
            if arguments.nodes.is_none() && servers.is_empty() {
                printer.text("\n")?;
                with_faults(arguments, &BenchFault::ALL, &servers, printer)?;
            } else if arguments.nodes.is_none() {
                whole_runs(arguments.seed, &servers, printer)?;
            }
        }
    }
    Ok(Exit::Done)
}

/// Measures judged runs with their setup. The counts show how much more work the protocol itself does.
fn with_faults(
    arguments: &BenchArguments,
    faults: &[BenchFault],
    servers: &Servers,
    printer: Printer<'_>,
) -> Result<(), CommandError> {
    let row = |[nodes, fault, ms, factor, events, messages, reports, saves]: &[String; 8]| {
        format!(
            "{nodes:>6}  {fault:<15} {ms:>8} {factor:>7} {events:>10} {messages:>9} {reports:>10} {saves:>7}\n"
        )
    };
    // The processor time of binaries is not that of this thread.
    let (sizes, unit) = if servers.is_empty() { (FAULTY, "cpu ms") } else { (LOADED, "wall ms") };
    let names = ["nodes", "fault", unit, "x idle", "events", "messages", "reports", "saves"];
    let table = printer.table("faults", names, row)?;
    for &nodes in arguments.nodes.as_deref().unwrap_or(sizes) {
        let mut idle_ms = None;
        for fault in [BenchFault::Idle].iter().chain(faults) {
            let scenario = fault.scenario(nodes).map_err(|why| {
                CommandError::from_lines(&format!("--faults cannot be measured with --nodes {nodes}: {why}"))
            })?;
            let seconds = arguments.seconds.unwrap_or(FAULTY_SECONDS);
            let watch = Stopwatch::start();
            let before = thread_time();
            let run = Spinner::during(PROGRESS, printer.terminal, || {
                rcsim_runner::bench_scenario(&scenario, seconds, arguments.seed, servers)
            })?;
            let ms = if servers.is_empty() {
                (thread_time() - before).as_secs_f64() * 1000.0
            } else {
                watch.millis()
            };
            let count = |kind: EventKind| run.coverage.get(kind.name()).unwrap_or(&0).to_string();
            table.row(&[
                nodes.to_string(),
                fault.name().to_owned(),
                format!("{ms:.0}"),
                format!("{:.2}", ms / *idle_ms.get_or_insert(ms)),
                run.events.to_string(),
                run.messages.to_string(),
                count(EventKind::FailureReport),
                count(EventKind::ConfigSaved),
            ])?;
        }
    }
    Ok(())
}

fn quiet(arguments: &BenchArguments, servers: &Servers, printer: Printer<'_>) -> Result<(), CommandError> {
    let names = ["nodes", "virtual s", "wall ms", "events", "messages", "events/s", "virtual s/s"];
    let table = printer.table("idle", names, line)?;
    let (sizes, slowdown) = if servers.is_empty() { (QUIET, 1) } else { (QUIET_BINARIES, BINARY_SLOWDOWN) };
    for &nodes in arguments.nodes.as_deref().unwrap_or(sizes) {
        let seconds = arguments.seconds.unwrap_or(default_seconds(nodes) / slowdown);
        let mut cluster = BenchCluster::with_servers(nodes, 0, arguments.seed, servers)?;
        if !servers.is_empty() {
            cluster.run(WARM_UP_MS);
        }
        let (run, wall_ms) = measure(&mut cluster, seconds, printer.terminal)?;
        table.row(&[
            nodes.to_string(),
            seconds.to_string(),
            format!("{wall_ms:.1}"),
            run.events.to_string(),
            run.messages.to_string(),
            per_second(run.events, wall_ms),
            format!("{:.1}", f64::from(seconds) / (wall_ms / 1000.0).max(1e-9)),
        ])?;
    }
    Ok(())
}

fn under_load(
    arguments: &BenchArguments,
    servers: &Servers,
    clients: u32,
    printer: Printer<'_>,
) -> Result<(), CommandError> {
    let names = ["nodes", "clients", "virtual s", "wall ms", "operations", "operations/s", "events/s"];
    let table = printer.table("clients", names, line)?;
    for &nodes in arguments.nodes.as_deref().unwrap_or(LOADED) {
        let mut cluster = BenchCluster::with_servers(nodes, clients, arguments.seed, servers)?;
        cluster.run(WARM_UP_MS);
        let seconds = arguments.seconds.unwrap_or(5);
        let (run, wall_ms) = measure(&mut cluster, seconds, printer.terminal)?;
        table.row(&[
            nodes.to_string(),
            clients.to_string(),
            seconds.to_string(),
            format!("{wall_ms:.1}"),
            run.operations.to_string(),
            per_second(run.operations, wall_ms),
            per_second(run.events, wall_ms),
        ])?;
    }
    Ok(())
}

/// Measures runs as a sweep makes them: with the start of all processes, the clients and the checkers.
fn whole_runs(first_seed: u64, servers: &Servers, printer: Printer<'_>) -> Result<(), CommandError> {
    let row = |[name, seeds, virtual_s, wall_ms, rate]: &[String; 5]| {
        format!("{name:<24}  {seeds:>5}  {virtual_s:>13}  {wall_ms:>11}  {rate:>7}\n")
    };
    printer.text("\n")?;
    let table =
        printer.table("runs", ["scenario", "seeds", "virtual s/run", "wall ms/run", "runs/s"], row)?;
    let mut cases = vec![("a failover, no clients", plain_failover(), FAILOVER_SEEDS)];
    for (name, seeds) in WHOLE_RUNS {
        let (scenario, _) =
            source::scenario(&source::embedded(name), &ScenarioArguments::default(), printer.terminal)?;
        cases.push((name, scenario, seeds));
    }
    for (name, scenario, seeds) in cases {
        let watch = Stopwatch::start();
        let mut sim_ns = 0;
        for seed in (0..seeds).map(|index| first_seed.wrapping_add(index)) {
            let options = Options { keep: Keep::Nothing, ..Options::seeded(seed) };
            sim_ns +=
                rcsim_runner::run_with_servers(&scenario, &options, servers, &|| true, &mut ())?.0.sim_ns;
        }
        let wall_ms = watch.millis() / seeds as f64;
        let virtual_s = (sim_ns / seeds / 1_000_000_000).to_string();
        let rate = format!("{:.2}", 1000.0 / wall_ms);
        table.row(&[name.to_owned(), seeds.to_string(), virtual_s, format!("{wall_ms:.1}"), rate])?;
    }
    Ok(())
}

/// Six nodes run for 30 s with a node timeout of 5 s, and a master is killed after 10 s.
fn plain_failover() -> Scenario {
    let mut scenario = Scenario::named("failover");
    scenario.cluster.settings = vec![("cluster-node-timeout".to_owned(), "5000".to_owned())];
    let when = When::At(Span::from_secs(10));
    let action = Action::Crash(Target::Node("n1".to_owned()));
    scenario.timeline.push(Entry::new("crash".to_owned(), when, action));
    scenario.until = Span::from_secs(30);
    scenario.set_end(rcsim_scenario::RunEnd::Until);
    scenario
}

fn measure(
    cluster: &mut BenchCluster,
    seconds: u32,
    terminal: &Terminal,
) -> Result<(BenchRun, f64), CommandError> {
    let _spinner = Spinner::new(PROGRESS, terminal);
    let watch = Stopwatch::start();
    let run = cluster.run(u64::from(seconds) * 1000);
    let wall_ms = watch.millis();
    cluster.server_error().map_or(Ok((run, wall_ms)), |error| Err(error.into()))
}

fn per_second(count: u64, wall_ms: f64) -> String {
    format!("{:.0}", count as f64 / (wall_ms / 1000.0).max(1e-9))
}

/// Long enough that the start does not matter, but at most a few real seconds.
const fn default_seconds(nodes: u32) -> u32 {
    match nodes {
        0..=10 => 3600,
        11..=60 => 600,
        61..=300 => 60,
        _ => 20,
    }
}

fn line(cells: &[String; 7]) -> String {
    let [nodes, second, third, fourth, fifth, sixth, last] = cells;
    format!("{nodes:>6}  {second:>9}  {third:>10}  {fourth:>11}  {fifth:>11}  {sixth:>12}  {last:>12}\n")
}
