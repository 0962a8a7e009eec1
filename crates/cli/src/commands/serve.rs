//! `rcsim serve`: a simulated cluster for real clients. Events are printed as they happen, and commands can be typed.

pub(crate) mod compose_cluster;
mod output;
mod ports_file;
mod watchdog;

use std::collections::BTreeSet;
use std::io::{self, BufRead};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, TryRecvError, sync_channel};

use rcsim::Simulation;
use rcsim::internal::Internals;
use rcsim_gateway::{Gateway, OpenOptions, Pace, Warning};
use rcsim_observe::{Event, FaultLedger, Record, Verdict};
use rcsim_report::attributions::attributions_json;
use rcsim_report::escape::in_line;
use rcsim_report::fitted::live_legend;
use rcsim_report::json::finding;
use rcsim_report::ndjson::event_to_json;
use rcsim_report::unjudged::outcomes_json;
use rcsim_report::{Interest, VerdictText, narrate, narration, sentence};
use rcsim_scenario::{Scenario, Vocabulary};
use serde_json::{Value, json};

use crate::commands::explore::because;
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{ServeArguments, ServeFormat, StartDate};
use crate::input::input_line;
use crate::input::source::{self, ScenarioSource};
use crate::output::header;
use crate::output::terminal::{Ansi, Terminal};
use crate::{file_limit, interrupt};
use output::Output;
use ports_file::PortsFile;
use watchdog::Watchdog;

const HELP: &str = "\
crash n1           kill n1; also: stop, power-off, pause, resume, restart
partition n1       block all traffic to and from n1, until you type heal
cut from n1 to n2  block the traffic in one direction only
failover n4        promote n4; also: rollout, reboot n1, reshard n1 n2 100, move-slot 5061 n2
add-node           add an empty master; also: add-node replica-of n1, add-shard, remove-node n4, remove-shard n1
lose-reply INCR    execute the next INCR, but drop its reply; also: inject-reply n1 2 -TRYAGAIN, kill-connections n1
seed any           open a further port that leads to any running node, or to the one that you name
activity           print the connections, commands and errors of your clients at each node
story              print what has happened, including the errors and lost writes of your clients
reset              replace the cluster by a new, empty one
q                  quit
redis-cli -h n4 CLUSTER FAILOVER                run redis-cli inside the simulation
{ \"slow\": { \"node\": \"n2\", \"loop\": \"80ms\" } }    any timeline entry of a scenario";

/// Reading of standard input pauses while this many lines wait.
const MOST_WAITING_LINES: usize = 16;

/// Runs the gateway until it is interrupted.
pub(crate) fn serve(arguments: &ServeArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if arguments.until_eof && arguments.scenario.as_deref() == Some("-") {
        let why = "with --until-eof the scenario cannot be read from standard input, because the end of that \
             input stops the server; name a file";
        return Err(CommandError::Message(why.to_owned()));
    }
    let source = match &arguments.scenario {
        Some(name) => source::find(Some(name))?,
        None => default(),
    };
    let vocabulary = Vocabulary { real_servers: arguments.bus, ..rcsim_runner::vocabulary() };
    let source = source::readable(source, &arguments.common.compose, terminal)?;
    let (mut scenario, seed) = source::scenario_with(&source, &arguments.common, &vocabulary, terminal)?;
    let watchdog = Watchdog::start(arguments.until_eof && !is_in_background(), terminal);
    if source.imported.is_some_and(|imported| imported.is_compose) {
        scenario = compose_cluster::formed(&scenario, seed).map_err(CommandError::Message)?;
        terminal.note(compose_cluster::NOTE);
    }
    let mut ports_file = PortsFile::new(arguments.ports_file.as_deref())?;
    let mut gateway = open(arguments, &scenario, seed)?;
    let mut output = Output::start(terminal, arguments.format == ServeFormat::Json);
    if output.is_json {
        output.line(&gateway.description());
    } else {
        let from = arguments.scenario.as_deref().unwrap_or("the default");
        output.result(welcome(&header::options(&scenario, from, seed, None), &gateway));
    }
    let typed = typed(watchdog.clone());
    let interrupted = interrupt::flag();
    let mut printed = Printed::default();
    let mut gravest = Verdict::Passed;
    while !interrupted.load(Ordering::Relaxed) {
        watchdog.note_turn();
        ports_file.write_when_ready(&gateway)?;
        gateway.turn().map_err(because)?;
        match typed.try_recv() {
            Ok(Ok(line)) if ["q", "quit", "exit"].contains(&line.trim()) => break,
            Ok(Ok(line)) => execute_line(&line, &mut gateway, &mut output),
            Ok(Err(why)) => output.error(why),
            // Its terminal cannot tell a process in the background that the input is over.
            Err(TryRecvError::Disconnected) if arguments.until_eof && !is_in_background() => break,
            // There is no input: continue until a signal arrives.
            Err(TryRecvError::Empty | TryRecvError::Disconnected) => {}
        }
        gateway.take_troubles().into_iter().for_each(|trouble| output.note(trouble));
        if let Some((mut ended, lost_writes)) = gateway.take_ended() {
            let news = ended.take_records();
            print_new(news, &ended, &mut printed, terminal.level, &mut output);
            gravest = gravest.max(judge(ended, lost_writes, &mut output));
            printed = Printed::default();
            if output.is_json {
                output.line(&gateway.description());
            }
        }
        let news = gateway.take_records();
        print_new(news, gateway.simulation(), &mut printed, terminal.level, &mut output);
    }
    watchdog.note_judging();
    print_last_notes(&mut gateway, &mut output);
    let lost_writes = gateway.lost_write_count();
    let verdict = gravest.max(judge(gateway.into_simulation(), lost_writes, &mut output));
    output.finish();
    Ok(Exit::Judged(verdict))
}

/// Adds the new faults, and renews those that these events name. A session may have had thousands of faults, so the cost
/// must not grow with their number.
fn update_faults(simulation: &Simulation, faults: &mut Vec<FaultLedger>, records: &[Record]) {
    let world = simulation.world();
    let known = faults.len();
    faults.extend((known..world.fault_ledger_count()).filter_map(|number| world.ledger(number)));

    let named = records.iter().filter_map(|record| match record.event {
        Event::FaultStarted { fault }
        | Event::FaultEnded { fault }
        | Event::ProgramAsked { fault }
        | Event::ProgramEnded { fault, .. } => Some(fault as usize),
        _ => None,
    });
    for number in named.filter(|number| *number < known).collect::<BTreeSet<usize>>() {
        if let Some(ledger) = world.ledger(number) {
            faults[number] = ledger;
        }
    }
}

/// Opens the ports of the cluster, with the speed and the date that the user has chosen.
fn open(arguments: &ServeArguments, scenario: &Scenario, seed: u64) -> Result<Gateway, CommandError> {
    let mut pace = Pace::times(arguments.speed);
    match arguments.date {
        Some(StartDate::Machine) => pace = pace.with_machine_date(),
        Some(date) => pace = pace.with_real_date(date == StartDate::Real),
        None => {}
    }
    file_limit::raise();
    let first = SocketAddr::new(arguments.bind, arguments.port);
    let options = OpenOptions { announcement: arguments.announce.clone(), ..OpenOptions::at(first, pace) };
    let mut gateway = Gateway::open_with(scenario, seed, options).map_err(because)?;
    if arguments.bus {
        gateway = gateway.with_bus().map_err(because)?;
    }
    Ok(gateway)
}

/// Tells the user at the end if real clients have lost writes, or have met no fault.
fn print_last_notes(gateway: &mut Gateway, output: &mut Output) {
    if let Some(first) = gateway.lost_writes().unwrap_or_default().first() {
        let key = String::from_utf8_lossy(&first.key);
        output.note(format!(
            "real clients have lost acknowledged writes; the first is {} {key}: {}",
            first.command, first.why
        ));
    }
    if gateway.warnings().contains(&Warning::NoFaultMet) {
        output.note(Warning::NoFaultMet.to_string());
    }
}

/// The default cluster as a scenario, so that `--set` can change it.
fn default() -> ScenarioSource {
    let text = rcsim_gateway::default_cluster().to_json();
    ScenarioSource {
        name: "the default".to_owned(),
        text,
        imported: None,
        defaults: Vec::new(),
        has_binaries: false,
    }
}

/// The addresses of the nodes, and how to use them.
fn welcome(options: &[(String, String)], gateway: &Gateway) -> String {
    // The end of the scenario does not end the cluster.
    let options = options.iter().filter(|(name, _)| name != "until");
    let options: String = options.map(|(name, value)| format!("{name:<9} {}\n", in_line(value))).collect();
    let nodes = gateway.node_addresses();
    let (ip, first) = nodes.first().map_or((gateway.ip(), 0), |(_, address)| (address.ip(), address.port()));
    let host = if ip == Ipv4Addr::LOCALHOST { String::new() } else { format!(" -h {ip}") };
    let nodes = nodes.iter().map(|(node, address)| format!("  {node:<6} {address}\n"));
    format!(
        "{options}\n{}\nredis-cli -c{host} -p {first}\nredis-cli{host} -p {} RCSIM crash n1\n\ntype ? to \
         list the faults that you can inject\n\n",
        nodes.collect::<String>(),
        gateway.order_port()
    )
}

/// Reads lines from standard input in a separate thread.
fn typed(watchdog: Watchdog) -> Receiver<Result<String, String>> {
    let (sender, typed) = sync_channel(MOST_WAITING_LINES);
    if !is_in_background() {
        #[expect(
            clippy::disallowed_methods,
            reason = "standard input can only be waited for; no run depends on it"
        )]
        std::thread::spawn(move || {
            let mut input = io::stdin().lock();
            loop {
                let line = match input_line::read(&mut input) {
                    Ok(Some(line)) => Ok(line),
                    Err(error) if error.kind() == io::ErrorKind::FileTooLarge => Err(error.to_string()),
                    Ok(None) | Err(_) => return watchdog.note_end_of_input(),
                };
                let has_rest = line.is_err();
                if sender.send(line).is_err() || (has_rest && input.skip_until(b'\n').is_err()) {
                    return;
                }
            }
        });
    }
    typed
}

/// Whether the process is in the background (`rcsim serve &`), where reading from the terminal would stop it.
fn is_in_background() -> bool {
    #[cfg(unix)]
    if io::IsTerminal::is_terminal(&io::stdin()) {
        let in_front = rustix::termios::tcgetpgrp(io::stdin()).ok();
        return in_front != Some(rustix::process::getpgrp());
    }
    false
}

fn execute_line(line: &str, gateway: &mut Gateway, output: &mut Output) {
    match line.trim() {
        "" => {}
        "?" | "help" => output.result(format!("{HELP}\n")),
        "story" => output.result(gateway.story().into_iter().map(|line| format!("{line}\n")).collect()),
        query @ ("activity" | "situations") => match gateway.order(query) {
            Ok(json) => output.result(format!("{json}\n")),
            Err(error) => output.error(error.to_string()),
        },
        "reset" => match gateway.obstacle_to_reset() {
            Some(obstacle) => output.error(obstacle.to_owned()),
            None => gateway.reset(),
        },
        line => match gateway.act(line) {
            Ok(None) => {}
            Ok(Some(remark)) => output.note(remark),
            Err(why) => output.error(format!("{why}; type ? for help")),
        },
    }
}

/// The state of [`print_new`] for one cluster.
#[derive(Default)]
struct Printed {
    faults: Vec<FaultLedger>,
    /// The number of programs that were seen, and the indexes of those among them that still run.
    programs: usize,
    running: Vec<usize>,
    /// Whether the legend of the story was printed.
    has_legend: bool,
}

/// Prints new events, and the output of programs that have ended since the last call.
fn print_new(
    mut news: Vec<Record>,
    simulation: &Simulation,
    printed: &mut Printed,
    level: Option<Interest>,
    output: &mut Output,
) {
    // Clients know what they write; there may be hundreds of thousands of writes a second.
    news.retain(|record| {
        level == Some(Interest::Trace) || !matches!(record.event, Event::KeysChanged { .. })
    });
    if let Some(level) = level
        && !news.is_empty()
    {
        update_faults(simulation, &mut printed.faults, &news);
        let names = simulation.names();
        let faults = &printed.faults;
        if output.is_json {
            let told = news.iter().filter(|record| sentence(&record.event, &names, faults).interest <= level);
            told.for_each(|record| output.line(&event_to_json(record, &names, faults).to_string()));
        } else {
            let lines = narration::aligned(&narrate(&news, &names, faults, level), 3, &Ansi);
            if !lines.is_empty() {
                let legend = (!std::mem::replace(&mut printed.has_legend, true)).then(|| live_legend(&Ansi));
                output.result(legend.into_iter().chain(lines).map(|line| format!("{line}\n")).collect());
            }
        }
    }
    let programs = simulation.programs();
    printed.running.extend(std::mem::replace(&mut printed.programs, programs.len())..programs.len());
    for number in printed.running.extract_if(.., |number| programs[*number].ended.is_some()) {
        if !output.is_json {
            output.result(programs[number].shown());
        }
    }
}

/// Judges a run that has ended, and prints the verdict. Its summary lacks the `lost_writes` of real clients.
fn judge(simulation: Simulation, lost_writes: u64, output: &mut Output) -> Verdict {
    let run = simulation.into_summary();
    let text = VerdictText::of(&run);
    let reason = if run.verdict != Verdict::Passed { Some(&text.reason) } else { None };
    let lost = rcsim_report::verdict::lost_writes_in_words(lost_writes)
        .map(|lost| format!("of real clients, {lost}"));
    let clauses = reason.into_iter().chain(&lost).chain(&text.concerns);
    if output.is_json {
        let findings: Vec<Value> = run.findings.iter().map(|it| finding(it, &run.names)).collect();
        let verdict = run.verdict.name();
        let exit = run.verdict.exit_code();
        let remarks: Vec<String> = clauses.cloned().chain(text.details()).collect();
        let verdict = json!({
            "verdict": verdict,
            "exit": exit,
            "findings": findings,
            "remarks": remarks,
            "invariants": outcomes_json(&run),
            "attributions": attributions_json(&run),
        });
        output.line(&verdict.to_string());
        return run.verdict;
    }
    let broken = run.findings.iter().map(|finding| format!("{}: {}", finding.id, finding.text));
    let verdict = clauses
        .fold(format!("verdict: {}", rcsim_report::verdict_word(run.verdict)), |line, clause| {
            format!("{line}; {clause}")
        });
    let lines = broken.chain([verdict]).chain(text.details());
    output.result(lines.map(|line| format!("{}\n", in_line(&line))).collect());
    run.verdict
}
