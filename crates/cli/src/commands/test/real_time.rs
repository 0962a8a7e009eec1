//! Runs the command of `rcsim test --real-time` as an ordinary process, against a served cluster.

use std::io::Read;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, Sender};
use std::time::Duration;

use rcsim_app_test::{Abilities, Backend, Ending, Extent, Observed};
use rcsim_gateway::{Gateway, Pace};
use rcsim_observe::Verdict;
use rcsim_observe::summary::{ProgramEnd, ProgramRun, Said};
use rcsim_processes::ChildProcess;
use rcsim_report::escape::in_lines;
use rcsim_report::verdict_word;
use rcsim_scenario::Scenario;

use super::{GoOn, Venue, around_file, standalone};
use crate::commands::serve;
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{ProgramArguments, TestArguments};
use crate::input::source::ScenarioSource;
use crate::input::{placeholders, program_inputs, secrets, source};
use crate::output::terminal::Terminal;
use crate::stopwatch::Stopwatch;
use crate::{file_limit, interrupt};

/// How often the gateway looks whether the command has ended, and how long its last output may take after that.
const TURN: Duration = Duration::from_millis(10);
const OUTPUT_LIMIT: Duration = Duration::from_secs(1);
/// In bytes.
const MOST_OUTPUT: usize = 64 << 20;

pub(super) struct RealTime<'a> {
    arguments: &'a TestArguments,
    base: Scenario,
    /// The real port of the first node, unless any will do.
    port: Option<u16>,
    /// The length of the first run; 0 before its end.
    calm_ms: AtomicU64,
}

impl<'a> RealTime<'a> {
    pub(super) fn new(
        arguments: &'a TestArguments,
        built_in: Option<ScenarioSource>,
        terminal: &Terminal,
    ) -> Result<RealTime<'a>, CommandError> {
        let refuse = |why: &str| Err(CommandError::Message(why.to_owned()));
        if !arguments.servers.choices.is_empty() {
            return refuse(
                "--real-time serves simulated nodes, whose clocks can show your date; leave out --server",
            );
        }
        if arguments.standalone.is_some() && !standalone::is_alone(arguments) {
            return refuse(
                "--real-time serves a cluster or a standalone server, but not both; leave out --standalone, and start \
                 that server yourself",
            );
        }
        let port = arguments.program.port.or(arguments.standalone);
        if port.is_some() && arguments.parallel.is_given() && arguments.parallel.jobs() > 1 {
            return refuse(
                "only one run at a time can have the real ports of --port or --standalone; leave out --jobs",
            );
        }
        let common = &arguments.common;
        let source = match built_in {
            Some(source) => source,
            None => source::find(arguments.scenario.as_deref())?,
        };
        let source = source::readable(source, &common.compose, terminal)?;
        let (mut scenario, seed) = source::scenario(&source, common, terminal)?;
        if source.imported.is_some_and(|imported| imported.is_compose) {
            scenario = serve::compose_cluster::formed(&scenario, seed).map_err(CommandError::Message)?;
            terminal.note(serve::compose_cluster::NOTE);
        }
        program_inputs::protect_words(&arguments.program.words)?;
        secrets::hide_in_real_time(&scenario, &arguments.program)?;
        file_limit::raise();
        Ok(RealTime {
            arguments,
            base: Scenario { seed: Some(seed), ..scenario },
            port,
            calm_ms: AtomicU64::new(0),
        })
    }

    /// Serves the command until it ends, or has had `limit_ms`.
    fn serve(&self, gateway: &mut Gateway, limit_ms: u64, go_on: GoOn<'_>) -> Result<ProgramRun, String> {
        let program = &self.arguments.program;
        let replaced = secrets::placeholders();
        let mut words = program.words.clone();
        placeholders::pass_in_words(&mut words, &replaced);
        let nodes = Vec::from_iter(gateway.node_addresses().iter().map(|(_, address)| address.to_string()));
        let mut variables = vec![("RCSIM_NODES", nodes.join(","))];
        for name in &program.variables {
            variables
                .extend(placeholders::value_for_program(name, &replaced).map(|value| (name.as_str(), value)));
        }
        let variables = Vec::from_iter(variables.iter().map(|(name, value)| (*name, value.as_str())));
        let started = ChildProcess::start_with(&words[0], &words[1..], &variables);
        let (mut child, pipes) = started.map_err(|error| format!("cannot start {}: {error}", words[0]))?;
        let (sender, printed) = mpsc::channel();
        let watch = Stopwatch::start();
        drop(pipes.input);
        forward(pipes.output, false, sender.clone());
        forward(pipes.errors, true, sender);
        let now_ns = |gateway: &Gateway| gateway.simulation().now().as_nanos();
        let started_ns = now_ns(gateway);
        let mut output = Vec::new();
        while !child.has_exited() && watch.millis() < limit_ms as f64 && go_on() {
            gateway.turn_within(TURN).map_err(|error| error.to_string())?;
            output.extend(printed.try_iter().map(|said| Said { at_ns: now_ns(gateway), ..said }));
        }
        let has_exited = child.has_exited();
        let at_ns = now_ns(gateway);
        let end = child.end().map(|it| ProgramEnd { at_ns, status: it.code().unwrap_or(128) });
        // The status of a command that had to be killed says nothing.
        let ended = if has_exited { end } else { None };
        output.extend(
            std::iter::from_fn(|| printed.recv_timeout(OUTPUT_LIMIT).ok()).map(|said| Said { at_ns, ..said }),
        );
        let _ =
            self.calm_ms.compare_exchange(0, watch.millis() as u64 + 1, Ordering::Relaxed, Ordering::Relaxed);
        let line = rcsim_report::shell::command(&words);
        Ok(ProgramRun { id: "app".to_owned(), terminal: String::new(), line, started_ns, ended, output })
    }
}

impl Venue for RealTime<'_> {
    fn base(&self) -> &Scenario {
        &self.base
    }

    fn run(&self, scenario: &Scenario, _: Extent, go_on: GoOn<'_>) -> Result<Observed, String> {
        let seed = scenario.seed.unwrap_or(1);
        let port = self.port.unwrap_or(0);
        let opened = Gateway::open(scenario, seed, port, Pace::times(1).with_machine_date());
        let mut gateway = opened.map_err(|error| error.to_string())?;
        let limit_ms = match self.calm_ms.load(Ordering::Relaxed) {
            0 => self.arguments.budget.max(scenario.until).as_millis(),
            calm_ms => 2 * calm_ms + scenario.until.as_millis(),
        };
        let run = self.serve(&mut gateway, limit_ms, go_on)?;
        let ending = match run.ended {
            Some(ProgramEnd { status: 0, .. }) => Ending::Passed,
            Some(ProgramEnd { status, .. }) => Ending::of_status(status, run.shown()),
            None => Ending::Hangs(run.shown()),
        };
        let lost = gateway.lost_writes().unwrap_or_default();
        let lost_writes = lost.into_iter().map(|it| (it.key, it.at.as_nanos())).collect();
        let mut summary = gateway.into_summary_of(run);
        // Reports mask their values.
        summary.circumstances.inherited_variables.clone_from(&self.arguments.program.variables);
        Ok(Observed { scenario: scenario.clone(), summary, ending, lost_writes })
    }

    fn backend(&self) -> Backend {
        Backend::RealTime
    }

    fn abilities(&self, _: &Observed, _: GoOn<'_>) -> Abilities {
        Abilities {
            not_tried: vec!["killing or pausing the command, in real time".to_owned()],
            backend: self.backend(),
            killable: Vec::new(),
        }
    }

    fn repeat(&self) -> Vec<Option<String>> {
        let program = ProgramArguments { port: self.port, ..self.arguments.program.clone() };
        around_file(&["test", "--real-time"], program.to_words())
    }

    fn jobs(&self) -> usize {
        if self.arguments.parallel.is_given() { self.arguments.parallel.jobs() } else { 1 }
    }
}

/// `go test` repeats a pass from its cache, without running the tests or sending a request.
pub(super) fn switch_off_test_cache(words: &mut Vec<String>) {
    let is_go_test =
        matches!(&words[..], [go, test, ..] if go.rsplit('/').next() == Some("go") && test == "test");
    if is_go_test && !words.iter().any(|word| word.trim_start_matches('-').split('=').next() == Some("count"))
    {
        words.insert(2, "-count=1".to_owned());
    }
}

/// Runs the command once with the faults of a scenario that is no saved finding.
pub(super) fn replay(venue: &dyn Venue, terminal: &Terminal) -> Result<Exit, CommandError> {
    terminal.note("the scenario has faults, so the command runs once, with those");
    let interrupted = interrupt::flag();
    let go_on = || !interrupted.load(Ordering::Relaxed);
    let run = venue.run(venue.base(), Extent::Whole, &go_on).map_err(CommandError::Message)?;
    if !go_on() {
        terminal.interrupted("the command was killed");
        return Ok(Exit::Interrupted);
    }
    let (verdict, reason) = match run.ending {
        Ending::Failed(_) | Ending::ReturnedError(_) => (Verdict::Violated, "the command failed"),
        Ending::Hangs(_) => (Verdict::Violated, "the command did not end"),
        Ending::Passed if run.has_met_faults() => (Verdict::Passed, "the command met the faults, and passed"),
        Ending::Passed => (Verdict::Vacuous, "the command passed, but did not meet the faults"),
    };
    let output = run.summary.programs.last().map(ProgramRun::shown).unwrap_or_default();
    let output = rcsim_report::secrets::Secrets::of(&run.summary).masked(&output);
    let requests = rcsim_report::requests::around_fault(&run.summary, super::LAST_LINES).join("\n");
    let word = verdict_word(verdict);
    let code = verdict.exit_code();
    terminal.result(&in_lines(&format!(
        "{output}\n{requests}\n\nverdict: {word} (exit code {code}): {reason}\n"
    )))?;
    Ok(Exit::Judged(verdict))
}

#[expect(
    clippy::disallowed_methods,
    reason = "the command runs in real time, and must not block on a full pipe"
)]
fn forward(pipe: impl Read + Send + 'static, is_error: bool, to: Sender<Said>) {
    use std::io::BufRead;
    std::thread::spawn(move || {
        let mut pipe = std::io::BufReader::new(pipe);
        for line in pipe.by_ref().take(MOST_OUTPUT as u64).split(b'\n').map_while(Result::ok) {
            let line = String::from_utf8_lossy(line.strip_suffix(b"\r").unwrap_or(&line));
            let _ = to.send(Said { at_ns: 0, is_error, text: format!("{line}\n") });
        }
        std::io::copy(&mut pipe, &mut std::io::sink())
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn go_test_runs_without_its_cache_unless_it_has_a_count() {
        for (given, expected) in [
            ("/usr/bin/go test ./...", "/usr/bin/go test -count=1 ./..."),
            ("go test -count 3 .", "go test -count 3 ."),
            ("go run .", "go run ."),
        ] {
            let mut words = Vec::from_iter(given.split(' ').map(str::to_owned));
            switch_off_test_cache(&mut words);
            assert_eq!(words.join(" "), expected);
        }
    }
}
